//! No reset, repair or outage that protects nothing.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::stays;
use crate::ordinary_days::site::{NODES, configure_group};
use crate::witness::{
    LONG, Mode, WITNESS, assert_turns, assert_undisturbed, break_stop, in_both_modes, started, status, wait_problem,
    was_reset, writer,
};
use ha::lab::Watcher;
use nix::fcntl::{FcntlArg, fcntl};
use nix::libc;
use std::fs::File;
use std::time::Duration;

in_both_modes!(
    the_vote_of_the_peer_cancels_the_reset,
    a_frozen_node_without_resources_is_not_reset,
    nodes_that_shut_down_together_let_the_owner_stop,
    an_owner_that_has_lost_the_clients_network_hands_over,
    a_cancelled_fencing_ends_its_agent,
    a_repair_waits_for_dpkg,
    a_confirmation_that_would_not_work_names_the_override,
);

/// Two nodes with two links, for a group of the virtual IP and `db`.
fn pair(test: &str, mode: Mode, more: &str) -> Option<Cluster> {
    let (suffix, crm, haresources) = match mode {
        Mode::Haresources => ("h", "", format!("a {VIP} db\n")),
        Mode::Crm => ("c", "crm on\n", String::new()),
    };
    let setup = Setup {
        nodes: NODES.to_vec(),
        media: "bcast eth0 eth1\n".to_owned(),
        more: format!("{crm}{more}"),
        haresources,
        ..Setup::failback("off")
    };
    let c = setup.make(&format!("needless-{test}-{suffix}"))?;
    c.change_ha_cf("initdead 1500ms", "initdead 20");
    c.writer("db");
    Some(c)
}

fn start(c: &Cluster, mode: Mode, crm_lines: &str) {
    NODES.iter().for_each(|node| c.start(node));
    c.all_active(&NODES);
    if mode == Mode::Crm {
        configure_group(c, &["db"], "1s", crm_lines);
    }
    c.wait_writers("db", &["a"]);
}

fn has_file(c: &Cluster, node: &str, name: &str) -> bool {
    c.lab.files(node).run().join(name).exists()
}

fn the_vote_of_the_peer_cancels_the_reset(mode: Mode) {
    let Some(c) = started("cancel", mode, &NODES) else {
        return;
    };
    break_stop(&c, "a", "touch /run/stopping; sleep 8; touch /run/stopped");
    c.lab.cut_node("a").expect("cut");
    c.wait("the stop begins", || has_file(&c, "a", "stopping"));
    c.lab.heal().expect("heal");
    c.wait("the stop ends", || {
        assert!(!was_reset(&c, "a"), "{}", c.lab.logs());
        has_file(&c, "a", "stopped")
    });
    let restarted = ha::sys::clock::wall_millis() + 2000;
    c.wait("the service runs again", || {
        c.writes("db").last().is_some_and(|(_, at)| *at > restarted)
    });
    assert!(c.turns("db").len() <= 2, "{}", c.lab.logs());
}

fn a_frozen_node_without_resources_is_not_reset(mode: Mode) {
    let Some(c) = started("idle", mode, &NODES) else { return };
    let before = writer(&c, "a", "db");
    c.lab.freeze("b").expect("freeze");
    stays("b is not reset", LONG / 2, || !was_reset(&c, "b"));
    c.lab.thaw("b").expect("thaw");
    assert_undisturbed(&c, &before);
    c.lab.power_off("a").expect("off");
    assert_turns(&c, &["a", "b"]);
    c.lab.freeze("b").expect("freeze");
    c.wait("the new owner is reset", || was_reset(&c, "b"));
}

fn nodes_that_shut_down_together_let_the_owner_stop(mode: Mode) {
    let Some(c) = started("together", mode, &["a", "b", "c"]) else {
        return;
    };
    break_stop(&c, "a", "sleep 10");
    for mut command in ["b", "c", "a"].map(|node| c.spawn(node, &["heartbeat", "-k", "--force"])) {
        assert!(command.wait().expect("it ends").success(), "{}", c.lab.logs());
    }
    assert!(!was_reset(&c, "a"), "{}", c.lab.logs());
    c.wait_writers("db", &[]);
}

fn an_owner_that_has_lost_the_clients_network_hands_over(mode: Mode) {
    let Some(c) = pair("network", mode, "witness w\n") else {
        return;
    };
    start(&c, mode, "");
    let watcher = c.watch(VIP);
    c.lab.fault("a", "*", "eth0", 100).expect("cut");
    c.lab.fault("*", "a", "eth0", 100).expect("cut");
    c.wait_owner(&watcher, "b", Watcher::now());
    assert_turns(&c, &["a", "b"]);
    assert!(!was_reset(&c, "a"));
}

/// The device is reachable only when /run/reachable exists.
const PLUGIN: &str = r#"#!/bin/sh
case $1 in
getconfignames) echo hostlist ;;
gethosts) echo a; echo b ;;
getinfo-xml) echo '<parameters><parameter name="hostlist"/></parameters>' ;;
reset) touch /run/asked; until [ -e /run/reachable ]; do sleep 0.1; done; touch /run/reset ;;
esac
"#;

fn a_cancelled_fencing_ends_its_agent(mode: Mode) {
    let device = if mode == Mode::Haresources {
        "stonith_host * external/lan a b\n"
    } else {
        ""
    };
    let Some(c) = pair("agent", mode, device) else { return };
    for node in NODES {
        c.shell(node, "mkdir $HA_STONITHDIR").good("mkdir");
        c.lab.script(node, "stonith/lan", PLUGIN).expect("a plugin");
    }
    start(&c, mode, "primitive lan stonith:external/lan params hostlist=a,b");
    let before = writer(&c, "a", "db");
    c.lab.cut_node("b").expect("cut");
    c.wait("b runs the agent", || has_file(&c, "b", "asked"));
    c.lab.heal().expect("heal");
    c.wait_log("b", "ending the fence agent");
    assert_undisturbed(&c, &before);
    for node in NODES {
        c.shell(node, "touch /run/reachable").good("touch");
    }
    stays("no node is reset", Duration::from_secs(3), || {
        !NODES.iter().any(|node| has_file(&c, node, "reset"))
    });
    assert_undisturbed(&c, &before);
}

/// Installs a package into an empty database. Its script stops the service, and then waits for /run/go.
const UPGRADE: &str = r#"set -e; mount -t tmpfs tmpfs /var/lib/dpkg; mkdir /var/lib/dpkg/updates /var/lib/dpkg/info
mkdir -p /run/package/DEBIAN; cd /run/package/DEBIAN
printf 'Package: db\nVersion: 2\nArchitecture: all\nMaintainer: none\nDescription: a test\n' >control
printf '#!/bin/sh\n$HA_DIR/resource.d/db stop\nuntil [ -e /run/go ]; do sleep 0.1; done\n' >preinst
chmod 755 . preinst; dpkg-deb -b .. /run/db.deb; dpkg -i /run/db.deb"#;

fn monitored_pair(test: &str, mode: Mode) -> Option<Cluster> {
    let c = pair(test, mode, "")?;
    if mode == Mode::Haresources {
        c.monitor_status();
        for node in NODES {
            c.lab
                .write(node, "ha.d/monitors", "* status every=500ms\n* repair grace=100ms\n")
                .expect("written");
        }
    }
    start(&c, mode, "property stonith-enabled=false");
    Some(c)
}

/// The nodes of a lab see the files of its host, including dpkg's locks.
#[test]
fn a_repair_does_not_wait_for_the_dpkg_of_the_labs_host() {
    let Some(c) = monitored_pair("host-dpkg", Mode::Haresources) else {
        return;
    };
    c.shell("a", "mkdir /run/dpkg && mount --bind /run/dpkg /var/lib/dpkg")
        .good("mount");
    let lock = File::create(c.lab.files("a").run().join("dpkg/lock")).expect("created");
    let whole_file = libc::flock {
        l_type: libc::F_WRLCK as _,
        l_whence: 0,
        l_start: 0,
        l_len: 0,
        l_pid: 0,
    };
    fcntl(&lock, FcntlArg::F_SETLK(&whole_file)).expect("locked");
    c.shell("a", "$HA_DIR/resource.d/db stop").good("stop");
    let written = c.writes("db").len();
    c.wait("the service is repaired", || c.writes("db").len() > written + 1);
}

fn a_repair_waits_for_dpkg(mode: Mode) {
    let Some(c) = monitored_pair("dpkg", mode) else { return };
    let mut dpkg = c.spawn("a", &["sh", "-c", UPGRADE]);
    wait_problem(&c, "a", "waiting for the package manager (dpkg)");
    assert_eq!(c.shell("a", "cl_status check").code, Some(2));
    c.wait_writers("db", &[]);
    let written = c.writes("db").len();
    stays("the service stays down", Duration::from_secs(3), || {
        c.writes("db").len() == written
    });
    c.shell("a", "touch /run/go").good("touch");
    assert!(dpkg.wait().expect("it ends").success());
    assert_turns(&c, &["a"]);
    c.wait("the status forgets the wait", || {
        !status(&c, "a")
            .problems
            .iter()
            .any(|problem| problem.text.contains("dpkg"))
    });
}

fn a_confirmation_that_would_not_work_names_the_override(mode: Mode) {
    let Some(c) = started("confirm", mode, &NODES) else {
        return;
    };
    c.lab.power_off(WITNESS).expect("off");
    c.lab.power_off("a").expect("off");
    wait_problem(&c, "b", "NO QUORUM");
    let commands: &[&str] = match mode {
        Mode::Haresources => &["mach_down a"],
        Mode::Crm => &["stonith_admin --confirm a", "crm -F node clearstate a"],
    };
    for command in commands {
        // At first, the crm may still regard the node as a member.
        c.wait("the command names the override", || {
            let said = c.shell("b", command);
            assert_ne!(said.code, Some(0), "{command}");
            said.err.contains("meatclient -c a")
        });
    }
    c.shell("b", "meatclient -w -c a").good("meatclient");
    assert_turns(&c, &["a", "b"]);
}

#[test]
fn addresses_alone_need_no_watchdog_until_a_service_is_added() {
    let Some(c) = pair("addresses", Mode::Haresources, "witness w\n") else {
        return;
    };
    let write_line = |line: &str| {
        for node in NODES {
            c.lab
                .write(node, "ha.d/haresources", &format!("a {VIP} {line}\n"))
                .expect("written");
        }
    };
    c.change_ha_cf("deadtime 1500ms", "deadtime 3");
    c.change_ha_cf("\nwatchdog", "\n#watchdog");
    write_line("");
    let watcher = c.watch(VIP);
    NODES.iter().for_each(|node| c.start(node));
    c.wait_owner(&watcher, "a", 0);
    c.stable(&NODES);
    c.lab.freeze("a").expect("freeze");
    c.wait_owner(&watcher, "b", Watcher::now());
    c.lab.thaw("a").expect("thaw");
    c.all_active(&NODES);
    assert_eq!(watcher.doubles(0), []);

    write_line("db");
    let refused = c.run("b", &["heartbeat", "-r"]);
    assert!(
        refused.code != Some(0) && refused.err.contains("requires a watchdog"),
        "{refused:?}"
    );
    c.change_ha_cf("#watchdog", "watchdog");
    c.lab.cut_node("a").expect("cut");
    c.wait("a is dead", || c.node_status("b", "a") == "dead");
    let refused = c.run("b", &["heartbeat", "-r"]);
    assert!(
        refused.code != Some(0) && refused.err.contains("meatclient -c a"),
        "{refused:?}"
    );
    c.lab.heal().expect("heal");
    c.all_active(&NODES);
    for node in NODES {
        c.reload(node).good("reload");
    }
    assert_turns(&c, &["b"]);
    c.lab.freeze("b").expect("freeze");
    assert_turns(&c, &["b", "a"]);
    assert!(was_reset(&c, "b"));
}

#[test]
fn the_last_of_500_groups_is_checked_and_repaired() {
    let lines: String = (0..500)
        .map(|n| format!("a 10.78.{}.{}/16/eth0 flag::{n}\n", n / 250, 1 + n % 250))
        .collect();
    let setup = Setup {
        nodes: vec!["a"],
        deadtime: "5",
        more: "independent_groups on\n".to_owned(),
        ..Setup::haresources(&lines)
    };
    let Some(c) = setup.make("needless-500") else { return };
    let script = "#!/bin/sh\ncase $2 in\nstart) echo >/run/flag$1 ;;\nstop) : >/run/flag$1 ;;\n\
        status) if [ -s /run/flag$1 ]; then echo running; else echo stopped; exit 3; fi ;;\nesac\n";
    c.lab.script("a", "ha.d/resource.d/flag", script).expect("a script");
    c.monitor_status();
    c.start("a");
    c.wait_within(LONG * 9, "all groups start", || {
        (0..500).all(|n| has_file(&c, "a", &format!("flag{n}")))
    });
    c.shell("a", "rm /run/flag499").good("rm");
    c.wait_within(LONG * 9, "the service is repaired", || has_file(&c, "a", "flag499"));
}

#[test]
fn a_node_sends_no_heartbeats_to_itself_and_its_own_link_stays_up() {
    let setup = Setup {
        media: "ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n".to_owned(),
        ..Setup::default()
    };
    let Some(c) = setup.started("needless-ucast") else {
        return;
    };
    let rule = "nft 'table ip t { chain o { type filter hook output priority 0; ip daddr 10.77.0.1 udp dport 694 counter; }; }'";
    let counted = c
        .shell("hello", &format!("{rule} && sleep 2 && nft list table ip t"))
        .good("nft");
    assert!(counted.contains("packets 0 "), "{counted}");
    assert_eq!(c.shell("hello", "cl_status hblinkstatus hello eth0").out, "up\n");
}
