//! The command that a problem names ends that problem, and disturbs no other service.

use crate::cluster::{Cluster, Setup};
use crate::crm::TWO;
use crate::witness::status;
use ha::base::status::Problem;

const SERVICE: &str = r#"#!/bin/sh
name=${0##*/}
test -e "/run/no-$1-$name" && exit 1
case $1 in
start) echo start >>"/run/starts-$name"; touch "/run/up-$name" ;;
stop) rm -f "/run/up-$name" ;;
status) if [ -e "/run/up-$name" ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;
const GROUPS: &str = "node1 10.77.0.100 web\nnode2 10.77.0.101 dns\n";
const CRASH_TWICE: &str = "rm /run/up-web; until [ -e /run/up-web ]; do sleep 0.1; done; sleep 1; rm /run/up-web";

/// The problem is known by some of its words, and is read on `node`.
struct Case {
    cause: &'static [(&'static str, &'static str)],
    node: &'static str,
    words: &'static str,
}

#[rustfmt::skip]
const CASES: [Case; 9] = [
    Case {
        cause: &[("node2", "echo 'node1 10.77.0.102 log' >>/etc/ha.d/haresources"),
                 ("node1", "echo 'node1 10.77.0.102 log' >>/etc/ha.d/haresources; heartbeat -r; touch /run/no-start-web; rm /run/up-web")],
        node: "node2",
        words: "is running on node2, but failed on node1",
    },
    Case { cause: &[("node1", "touch /run/no-start-web; rm /run/up-web")], node: "node2", words: "but failed on node1" },
    Case { cause: &[("node2", "hb_maintenance standby"), ("node1", CRASH_TWICE)], node: "node1", words: "next attempt is in" },
    Case { cause: &[("node2", "hb_maintenance standby"), ("node1", CRASH_TWICE)], node: "node2", words: "next attempt is in" },
    Case {
        cause: &[("node2", "touch /run/no-start-web"), ("node1", "touch /run/no-start-web; rm /run/up-web; sleep 20")],
        node: "node1",
        words: "next attempt is in",
    },
    Case { cause: &[("node1", "touch /run/no-stop-web; hb_standby")], node: "node1", words: "stays on this node" },
    Case { cause: &[("node1", "hb_maintenance pause web; rm /run/up-web")], node: "node2", words: "is paused" },
    Case { cause: &[("node2", "hb_maintenance standby")], node: "node1", words: "is in standby" },
    Case {
        cause: &[("node2", "sed -i 's/web/web log/' /etc/ha.d/haresources"),
                 ("node1", "sed -i 's/web/web log/' /etc/ha.d/haresources; touch /run/no-start-log; heartbeat -r")],
        node: "node1",
        words: "is not fully applied",
    },
];

/// The last command in the text, and the node that it names.
fn command(problem: &Problem) -> (String, Option<String>) {
    let text = &problem.text[problem.text.rfind("hb_").expect("a command")..];
    let (command, node) = text.split_once(" on ").unwrap_or((text, ""));
    (command.to_owned(), node.split_whitespace().next().map(str::to_owned))
}

fn starts_of_dns(c: &Cluster) -> [String; 2] {
    TWO.map(|node| c.shell(node, "cat /run/starts-dns").out)
}

#[test]
fn each_remedy_ends_its_problem_and_restarts_nothing_else() {
    crate::wait::in_parallel(CASES.iter().enumerate(), |(row, case)| {
        let setup = Setup {
            nodes: TWO.to_vec(),
            deadtime: "5",
            more: "respawn root /usr/lib/heartbeat/hb_monitor\n".to_owned(),
            haresources: GROUPS.to_owned(),
            ..Setup::failback("off")
        };
        let Some(c) = setup.make(&format!("remedy-{row}")) else {
            return;
        };
        for node in TWO {
            for name in ["web", "dns", "log"] {
                c.lab
                    .script(node, &format!("ha.d/resource.d/{name}"), SERVICE)
                    .expect("a script");
            }
            let monitors = "* status every=500ms\n* repair restarts=1 grace=200ms\n";
            c.lab.write(node, "ha.d/monitors", monitors).expect("written");
            c.start(node);
        }
        c.all_active(&TWO);
        c.wait("both services are running", || {
            c.owners("node1", "10.77.0.101") == ["node2"] && c.shell("node1", "test -e /run/up-web").code == Some(0)
        });
        c.stable(&TWO);
        case.cause.iter().for_each(|(node, script)| drop(c.shell(node, script)));
        let find = || (status(&c, case.node).problems.into_iter()).find(|problem| problem.text.contains(case.words));
        let mut found = None;
        c.wait(&format!("row {row}: {}", case.words), || {
            found = find();
            found.is_some()
        });
        let (command, node) = command(&found.expect("the problem"));
        let before = starts_of_dns(&c);
        TWO.iter().for_each(|node| drop(c.shell(node, "rm -f /run/no-*")));
        c.shell(node.as_deref().unwrap_or(case.node), &command).good(&command);
        c.wait(&format!("row {row}: {command} ends the problem"), || {
            find().is_none()
                && TWO
                    .iter()
                    .any(|node| c.shell(node, "test -e /run/up-web").code == Some(0))
        });
        let problems = status(&c, case.node).problems;
        assert!(
            problems.iter().all(|problem| !problem.text.contains("apart")),
            "{problems:?}"
        );
        assert_eq!(starts_of_dns(&c), before, "row {row}: {command}");
    });
}
