//! Lines of haresources with the same preferred node, judged by the calls of their scripts.

use crate::cluster::{Cluster, Setup, VIP};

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
    assert!(
        check.contains("mail depends on disk (line 1), www (line 2)\n"),
        "{check}"
    );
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
