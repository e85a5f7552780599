//! Lines of haresources with the same preferred node, judged by the calls of their scripts.

use crate::cluster::{Cluster, Setup, VIP};
use std::time::Duration;

const NODES: [&str; 2] = ["hello", "web"];
const SIDE_LINK: &str = "ip link del vlan7; ip link add vlan7 up type veth peer name far; ip link set far up";

/// All scripts write to one journal. `disk` is slow, and so is the stop of `www`.
fn started(test: &str, more: &str) -> Option<Cluster> {
    let setup = Setup {
        haresources: format!("hello disk\nhello {VIP} www\nhello 10.88.0.5/24/vlan7\n"),
        media: "bcast eth1\n".into(),
        more: more.into(),
        ..Setup::failback("off")
    };
    let c = setup.make(test)?;
    let journal = c.lab.plan.directory.join("journal");
    for (name, slow) in [("disk", "start"), ("www", "stop"), ("mail", "none")] {
        let note = format!("echo $(uname -n) {name} $verb >>{}", journal.display());
        let extra = format!("[ $verb != {slow} ] || sleep 1; [ $verb = status ] || {note}");
        c.recorder_in("ha.d/resource.d", name, &extra);
    }
    for node in NODES {
        c.shell(node, SIDE_LINK).good("the side link");
        c.start(node);
    }
    c.all_active(&NODES);
    Some(c)
}

/// Waits for as many calls as are expected, and compares them.
#[track_caller]
fn expect_calls(c: &Cluster, expected: &[&str]) {
    let journal = c.lab.plan.directory.join("journal");
    let read = || std::fs::read_to_string(&journal).unwrap_or_default();
    c.wait(&format!("{expected:?}"), || read().lines().count() >= expected.len());
    c.stable(&NODES);
    assert_eq!(read().lines().collect::<Vec<_>>(), expected, "{}", c.lab.logs());
    std::fs::remove_file(&journal).expect("removed");
}

fn is_said_to_be_apart(c: &Cluster) -> bool {
    c.run("hello", &["cl_status", "status"]).out.contains("running apart")
}

#[test]
fn they_start_in_order_stop_in_reverse_and_move_together() {
    let Some(c) = started("siblings", "") else { return };
    expect_calls(&c, &["hello disk start", "hello www start"]);
    c.shell("hello", "ip link set far down").good("ip");
    expect_calls(
        &c,
        &["hello www stop", "hello disk stop", "web disk start", "web www start"],
    );
    c.wait_owner(&c.watch(VIP), "web", 0);
    c.shell("hello", "ip link set far up").good("ip");

    let file = format!("hello disk\nhello {VIP} www\nhello 10.88.0.5/24/vlan7\nhello mail\n");
    for node in NODES {
        c.lab.write(node, "ha.d/haresources", &file).expect("written");
        c.reload(node).good("reload");
    }
    expect_calls(&c, &["web mail start"]);
    assert!(!is_said_to_be_apart(&c));
    c.wait("hello is ready", || {
        !c.run("web", &["hb_standby", "--dry-run"]).out.contains("would stay")
    });
    let check = c.run("web", &["heartbeat", "-t"]).out;
    assert!(check.contains("mail needs disk (line 1), www (line 2)\n"), "{check}");
    let plan = c.run("web", &["hb_standby", "--dry-run", "disk"]).out;
    assert!(
        plan.ends_with("services that would restart: disk, www, mail\n"),
        "{plan}"
    );
    let refused = c.run("web", &["hb_standby", "mail"]);
    assert!(
        refused.err.contains(&format!("it depends on disk, {VIP}")),
        "{refused:?}"
    );
    let moved = c.run("web", &["hb_standby", "--force", "mail"]);
    assert!(moved.out.starts_with("services that will restart: mail\n"), "{moved:?}");
    moved.good("hb_standby");
    expect_calls(&c, &["web mail stop", "hello mail start"]);
    assert!(is_said_to_be_apart(&c));
}

#[test]
fn independent_groups_start_in_parallel_and_move_alone() {
    let Some(c) = started("independent", "independent_groups on\n") else {
        return;
    };
    expect_calls(&c, &["hello www start", "hello disk start"]);
    c.shell("hello", "ip link set far down").good("ip");
    c.wait("the side address moves", || {
        c.shell("web", "ip -o address").out.contains("10.88.0.5")
    });
    c.wait_owner(&c.watch(VIP), "hello", 0);
    assert!(!is_said_to_be_apart(&c));
}

/// The site's own scripts are in resource.d, and the others are init scripts. A start fails while /run/no-NAME exists.
fn with_scripts(test: &str, haresources: &str, own: &[&str], init: &[&str]) -> Option<Cluster> {
    let setup = Setup {
        haresources: haresources.to_owned(),
        ..Setup::failback("off")
    };
    let c = setup.make(test)?;
    for (directory, names) in [("ha.d/resource.d", own), ("init.d", init)] {
        for name in names {
            let script = format!(
                "#!/bin/sh\nfor verb; do :; done\nfile=/run/up-{name}${{2:+-$1}}\ncase $verb in\n\
                 start) [ ! -e /run/no-{name} ] && echo >>$file-starts && touch $file ;;\nstop) rm -f $file ;;\n\
                 status) if [ -e $file ]; then echo running; else echo stopped; exit 3; fi ;;\nesac\n"
            );
            for node in NODES {
                c.lab
                    .script(node, &format!("{directory}/{name}"), &script)
                    .expect("a script");
            }
        }
    }
    NODES.iter().for_each(|node| c.start(node));
    c.all_active(&NODES);
    c.stable(&NODES);
    Some(c)
}

fn is_up(c: &Cluster, node: &str, name: &str) -> bool {
    c.shell(node, &format!("[ -e /run/up-{name} ]")).code == Some(0)
}

fn starts(c: &Cluster, node: &str, name: &str) -> usize {
    c.shell(node, &format!("cat /run/up-{name}-starts")).out.lines().count()
}

#[test]
fn a_broken_init_script_is_retried_beside_a_later_line_but_an_own_script_keeps_it_down() {
    let file = format!("hello {VIP} firewall\nhello vpn\nhello dhcpd\nhello mymount\nhello db\n");
    let Some(c) = with_scripts("order", &file, &["mymount"], &["firewall", "vpn", "dhcpd", "db"]) else {
        return;
    };
    let check = c.run("web", &["heartbeat", "-t"]).out;
    let sentence = "db needs mymount (line 4); it merely follows firewall (line 1), vpn (line 2), dhcpd (line 3)\n";
    assert!(check.contains(sentence), "{check}");
    c.shell("web", "touch /run/no-vpn /run/no-mymount").good("touch");
    c.lab.power_off("hello").expect("off");
    c.wait("dhcpd starts", || is_up(&c, "web", "dhcpd"));
    c.wait("both have failed twice", || c.counter("web", "failures") >= 4);
    assert!(!is_up(&c, "web", "db"));
    c.shell("web", "rm /run/no-vpn /run/no-mymount").good("rm");
    c.wait_within(Duration::from_secs(40), "the retries succeed", || {
        is_up(&c, "web", "vpn") && is_up(&c, "web", "db")
    });
    assert_eq!([starts(&c, "web", "dhcpd"), starts(&c, "web", "db")], [1, 1]);
}

#[test]
fn deleting_the_line_of_one_guest_restarts_no_other() {
    let file = "hello mymount\nhello kvm::a\nhello kvm::b\n";
    let Some(c) = with_scripts("guests", file, &["mymount", "kvm"], &[]) else {
        return;
    };
    c.wait("the guests start", || is_up(&c, "hello", "kvm-b"));
    for node in NODES {
        let edited = file.replace("hello kvm::a\n", "");
        c.lab.write(node, "ha.d/haresources", &edited).expect("written");
        c.reload(node).good("reload");
    }
    c.wait("the first guest stops", || !is_up(&c, "hello", "kvm-a"));
    c.stable(&NODES);
    assert!(is_up(&c, "hello", "kvm-b"));
    assert_eq!(starts(&c, "hello", "kvm-b"), 1);
}

#[test]
fn a_service_is_restarted_when_a_reload_removes_the_own_script_that_it_needs() {
    let file = format!("hello mymount\nhello {VIP} db\n");
    let Some(c) = with_scripts("unmount", &file, &["mymount"], &["db"]) else {
        return;
    };
    c.wait("db starts", || is_up(&c, "hello", "db"));
    for node in NODES {
        let edited = file.replace("hello mymount\n", "");
        c.lab.write(node, "ha.d/haresources", &edited).expect("written");
        c.reload(node).good("reload");
    }
    c.wait("db is restarted", || starts(&c, "hello", "db") == 2);
    assert!(!is_up(&c, "hello", "mymount"));
}

#[test]
fn a_reload_refuses_storage_after_a_shared_service() {
    let file = format!("hello {VIP} nfs\nhello ZFS nfs\n");
    let Some(c) = with_scripts("circle", &file, &["ZFS", "iscsi"], &["nfs"]) else {
        return;
    };
    c.wait("nfs starts", || is_up(&c, "hello", "nfs"));
    let edited = file.replacen("nfs", "nfs iscsi", 1);
    c.lab.write("hello", "ha.d/haresources", &edited).expect("written");
    for option in ["-t", "-r"] {
        let said = c.run("hello", &["heartbeat", option]);
        assert!(
            said.code != Some(0) && said.err.contains("list all storage before it"),
            "{said:?}"
        );
    }
    c.shell("hello", "kill -HUP $(cat /run/heartbeat.pid)").good("kill");
    c.wait_log("hello", "a reload cannot apply circular dependencies");
    assert_eq!([starts(&c, "hello", "ZFS"), starts(&c, "hello", "iscsi")], [1, 0]);
}
