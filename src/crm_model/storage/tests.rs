use super::corosync::Corosync;
use super::dlm::{NodeFailure, membership_length};
use super::hazards::{Heartbeat, Host, hazards};
use crate::cib::Cib;
use crate::fencing::{Fenced, State};
use crate::language::draft::{Draft, Mode};
use crate::status::view::View;
use ha_base::time::{Duration, Wall};
use proptest::prelude::*;

const COROSYNC: &str = "# two hosts\ntotem {\n token: 3000\n}\nquorum {\n two_node: 1\n}\nnodelist {\n\
    node {\n ring0_addr: 10.0.0.1\n name: a\n nodeid: 7\n}\nnode {\n name: b\n ring0_addr: 10.0.0.2\n nodeid: 3\n}\n}\n";
const CRM: &str = "node a\nnode b\nprimitive dlm ocf:pacemaker:controld\nclone locks dlm\n\
    primitive fs Filesystem params fstype=ocfs2\n\
    primitive st stonith:fence_x params pcmk_host_list=\"a b\" pcmk_delay_base=a:5s\nproperty no-quorum-policy=ignore\n";
const DLM_CONF: &str = "#enable_fencing=0\nlog_debug=1\n";
const O2CB: &str = "O2CB_IDLE_TIMEOUT_MS=30000\n";

fn matched(mut corosync: Corosync, nodes: &[&str]) -> Corosync {
    let nodes: Vec<String> = nodes.iter().map(|node| (*node).to_owned()).collect();
    corosync.match_names(&nodes, &|node, address| {
        node == "b" && address.to_string() == "10.0.0.2"
    });
    corosync
}

/// Replacements in the texts above.
type Edits<'a> = &'a [(&'a str, &'a str)];

fn found(edits: Edits<'_>) -> Vec<String> {
    let edited = |text: &str| {
        edits
            .iter()
            .fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
    };
    let mut draft = Draft::new(Cib::empty());
    draft.load(&edited(CRM), Mode::Update).unwrap();
    let cib = draft.cib();
    let view = View::new(&cib, Wall(0));
    let corosync = Corosync::from_conf(&edited(COROSYNC)).map_err(|(line, why)| format!("{line}: {why}"));
    let host = Host {
        heartbeat: Heartbeat {
            nodes: vec!["a".into(), "b".into()],
            deadtime: Duration::from_secs(10),
            quorum_delay: view.input.settings.is_protected.then_some(Duration::from_secs(45)),
        },
        corosync: corosync.map(|corosync| matched(corosync, &["a", "b"])),
        dlm_conf: edited(DLM_CONF),
        is_dlm_started_at_boot: edited("disabled") == "enabled",
        helper: "/ours".into(),
        o2cb: ("o2cb".into(), edited(O2CB)),
    };
    hazards(&view, Some(&host))
}

#[test]
fn each_dangerous_setting_is_reported_once_with_its_remedy() {
    const DELAY: &str = "pcmk_delay_base=a:5s";
    let o2cb = ("ocf:pacemaker:controld", "lsb:o2cb");
    let witness = (
        "no-quorum-policy=ignore",
        "have-watchdog=true cluster-infrastructure=Heartbeat",
    );
    let no_fencing = ("property", "property stonith-enabled=false");
    let priority = ("property", "property priority-fencing-delay=5s");
    let two_devices = "pcmk_host_list=a delay=5\nprimitive st2 stonith:fence_x params pcmk_host_list=b";
    #[rustfmt::skip]
    let table: &[(Edits<'_>, &str)] = &[
        (&[],                                                        ""),
        (&[("controld", "Dummy"), ("ocfs2", "ext4"), no_fencing],    ""),
        (&[no_fencing],                                              "set stonith-enabled=true"),
        (&[("\"a b\"", "a")],                                        "a fence device for b"),
        (&[(DELAY, "meta target-role=Stopped")],                     "a fence device for a"),
        (&[("stonith:fence_x", "Dummy"), witness],                   "a fence device for a"),
        (&[witness],                                                 ""),
        (&[(DELAY, "")],                                             "pcmk_delay_base=\"a:15s;b:0\""),
        (&[(DELAY, "pcmk_delay_base=5s")],                           "pcmk_delay_base="),
        (&[(DELAY, ""), priority],                                   "pcmk_delay_base="),
        (&[(DELAY, "pcmk_delay_max=20")],                            ""),
        (&[(DELAY, ""), ("pcmk_host_list=\"a b\"", two_devices)],    ""),
        (&[("token: 3000", "token: 5000")],                          "11000 ms (token + consensus)"),
        (&[("token: 3000", "consensus: 7000")],                      "10000 ms (token + consensus)"),
        (&[("token: 3000", "token: 3s")],                            "3: expected a number"),
        (&[("totem {", "totem")],                                    "2: expected \"NAME {\""),
        (&[("two_node: 1", "two_node: 0")],                          "add \"two_node: 1\""),
        (&[("two_node: 1", "device {\nmodel: net\n}")],              ""),
        (&[("name: b", "name: c")],                                  "corosync.conf (a c) and ha.cf (a b)"),
        (&[("name: b", "name: a")],                                  "corosync.conf (a a)"),
        (&[("name: b", "name: B.example.org")],                      ""),
        (&[("name: b", "")],                                         ""),
        (&[("name: a", "")],                                         "corosync.conf (10.0.0.1 b)"),
        (&[("#enable", "enable")],                                   "remove enable_fencing=0"),
        (&[("controld", "controld params args=\"-q 0 -f 0\"")],      "-f 0 from the args"),
        (&[("disabled", "enabled")],                                 "fence_all /ours"),
        (&[("ocf:pacemaker:controld", "systemd:dlm")],               "fence_all /ours"),
        (&[("log_debug=1", "fence_all /usr/sbin/dlm_stonith")],      "fence_all /ours"),
        (&[("log_debug=1", "fence_all /ours"), ("disabled", "enabled")], ""),
        (&[("log_debug=1", "fence_all /bin/true")],                  "fence_all /ours"),
        (&[("log_debug=1", "fence_all /usr/sbin/fence_x")],          ""),
        (&[("controld", "Dummy"), ("disabled", "enabled")],          "fence_all /ours"),
        (&[("a:5s", "a:1ms")],                                       "pcmk_delay_base="),
        (&[(DELAY, "pcmk_delay_max=3s")],                            "pcmk_delay_base="),
        (&[("nodeid: 3", "")],                                       "name and nodeid"),
        (&[("a:5s", "a:25s\nprimitive o lsb:o2cb")],                 "O2CB_IDLE_TIMEOUT_MS"),
        (&[("a:5s", "a:25s\nprimitive o ocf:ocfs2:o2cb")],           ""),
        (&[o2cb],                                                    ""),
        (&[o2cb, no_fencing],                                        "OCFS2 has no fencing"),
        (&[o2cb, (DELAY, ""), priority],                             ""),
        (&[o2cb, ("a:5s", "a:25s")],                                 "O2CB_IDLE_TIMEOUT_MS to more than 45000"),
        (&[o2cb, ("a:5s", "a:25s"), ("=30000", "=")],                "idle timeout of 30000 ms"),
        (&[o2cb, ("a:5s", "a:25s"), ("=30000", "=\"60000\" # ms")],  ""),
        (&[o2cb, witness, no_fencing],                               "more than 45000"),
    ];
    for (edits, want) in table {
        let found = found(edits);
        assert_eq!(found.len(), usize::from(!want.is_empty()), "{edits:?}: {found:?}");
        assert!(found.concat().contains(want), "{edits:?}: {found:?}");
    }
}

#[test]
fn an_id_maps_to_one_node_or_to_none() {
    let keys = "nodelist.local_node_pos (u32) = 0\nnodelist.node.0.name (str) = a\nnodelist.node.0.nodeid (u32) = 7\n\
        nodelist.node.0.ring0_addr (str) = 10.0.0.1\nnodelist.node.1.nodeid (u32) = 3\n\
        nodelist.node.1.ring0_addr (str) = 10.0.0.2\nnodelist.node.2.name (str) = c.one\nnodelist.node.2.nodeid (u32) = 1\n\
        nodelist.node.3.name (str) = c.two\nnodelist.node.3.nodeid (u32) = 2\ntotem.token (u32) = 1000\n";
    let corosync = matched(Corosync::from_keys(keys), &["a.one", "b", "c"]);
    assert_eq!(
        [7, 3, 1, 0].map(|id| corosync.name_of(id)),
        [Some("a.one"), Some("b"), None, None]
    );
    assert_eq!(corosync.detection_time(), Duration::from_millis(2300 + 2760));
    assert_eq!(
        matched(Corosync::from_keys(keys), &["a.one", "a.two"]).name_of(7),
        Some("a")
    );
}

#[test]
fn only_a_fencing_for_this_failure_counts() {
    #[rustfmt::skip]
    let table = [
        // joined  node action    at    client    is a resource, counts
        (0,        "B", "reboot", 1005, "crmd",   false, true),
        (0,        "b", "off",    992,  "crmd",   true,  true),
        (0,        "b", "off",    900,  "crmd",   true,  false),
        (495,      "b", "off",    992,  "crmd",   true,  false),
        (495,      "b", "off",    1005, "crmd",   true,  false),
        (470,      "b", "off",    992,  "crmd",   true,  true),
        (503,      "b", "off",    999,  "crmd",   true,  false),
        (0,        "b", "off",    4000, "crmd",   true,  false),
        (0,        "b", "on",     1005, "crmd",   true,  false),
        (0,        "a", "off",    1005, "crmd",   true,  false),
        (0,        "b", "reboot", 1005, "quorum", true,  true),
        (0,        "b", "reboot", 1005, "quorum", false, false),
    ];
    for row @ (joined, node, action, at, client, is_dlm_a_resource, counts) in table {
        let status = format!("node 21 M add 1 rem 0 fail 0\nnode 2 X add {joined} rem 500 fail 500 fence 0 at 0 0\n");
        let failure = NodeFailure {
            node: "b",
            noticed: Wall(1000),
            detection_time: Duration::from_secs(7),
            membership_length: membership_length(&status, 2).unwrap_or_default(),
            is_dlm_a_resource,
        };
        for state in [State::Good, State::Pending, State::Failed(String::new())] {
            let want = counts && state == State::Good;
            let entry = Fenced {
                node: node.into(),
                life: None,
                action: action.into(),
                by: "a".into(),
                number: (at - 20) * 1000,
                client: client.into(),
                at: Wall(at),
                state,
            };
            assert_eq!(failure.is_fenced_by(&entry, Wall(1010)), want, "{row:?}");
            let ahead = Fenced {
                number: 9_000_000,
                ..entry
            };
            assert_eq!(
                failure.is_fenced_by(&ahead, Wall(1010)),
                want && client == "quorum",
                "{row:?}"
            );
        }
    }
}

proptest! {
    #[test]
    fn no_text_makes_the_parsers_panic(text in r"(nodelist|node|totem|token|name|4294967295| \{\n|\}\n|: |\n|\.| = |\PC){0,40}") {
        for corosync in Corosync::from_conf(&text).into_iter().chain([Corosync::from_keys(&text)]) {
            prop_assert!(!corosync.detection_time().is_zero());
        }
    }
}
