//! A disk hangs in a cluster with the protection and the checks of hb_setup. Without the check, each case would wait for `resource_timeout`.

use crate::cluster::{Cluster, Setup, skipped};
use crate::scripts::disks::Controller;
use crate::witness::{status, was_reset};
use std::time::{Duration, Instant};

const NODES: [&str; 2] = ["a", "b"];
/// Like a database, it flushes a block when it starts and stops.
const SERVICE: &str = r#"#!/bin/sh
flush() { dd if=/dev/zero of=/run/data/log count=1 conv=fsync,notrunc status=none; }
case $1 in
start) flush && touch /run/up ;;
stop) if [ -e /run/up ]; then flush; fi; rm -f /run/up ;;
status) if [ -e /run/up ]; then echo running; else echo stopped; exit 3; fi ;;
esac
"#;
/// Far less than `resource_timeout`.
const PATIENCE: Duration = Duration::from_secs(150);

#[derive(Clone, Copy, PartialEq, Debug)]
enum Case {
    Running,
    /// Writes complete, and flushes do not.
    Flush,
    Crash,
    /// The file system has a line of its own.
    CrashOnSibling,
    Move,
    Shutdown,
    /// A check script has to be loaded from that disk.
    Script,
}

fn serves(c: &Cluster, node: &str) -> bool {
    c.shell(node, "test -e /run/up").code == Some(0)
}

fn hang(case: Case) -> Option<()> {
    let name = format!("hang-{}", case as u8);
    let controller = Controller::new(&name)?;
    let cache = (case == Case::Flush)
        .then(|| controller.cache(&format!("{name}-cache")))
        .flatten();
    let disk = cache.as_ref().unwrap_or(&controller).disk()?;
    let filesystem = format!("Filesystem::{}::/run/data::ext4", disk.device);
    let setup = Setup {
        nodes: NODES.to_vec(),
        deadtime: "5",
        more: "witness w\nstop_within 6\nrespawn root /usr/lib/heartbeat/hb_monitor\n".to_owned(),
        haresources: match case {
            Case::CrashOnSibling => format!("a {filesystem}\na 10.77.0.100 db\n"),
            _ => format!("a 10.77.0.100 {filesystem} db\n"),
        },
        ..Setup::failback("off")
    };
    let c = setup.make(&name)?;
    for node in NODES {
        c.lab.script(node, "ha.d/resource.d/db", SERVICE).expect("a script");
        c.lab.write(node, "ha.d/monitors", "* status\n").expect("written");
        c.start(node);
    }
    c.wait("a is serving", || serves(&c, "a"));
    c.wait("the protection is in force", || {
        NODES
            .iter()
            .all(|node| status(&c, node).quorum.is_some_and(|q| q.in_force && q.lease))
    });
    if case == Case::Script {
        let install =
            "printf '#!/bin/sh\\ntouch /run/checked\\n' >/run/data/check; chmod +x /run/data/check; sync -f /run/data
             echo '10.77.0.100 script every=5s /run/data/check' >>/etc/ha.d/monitors
             until [ -e /run/checked ]; do sleep 0.1; done";
        c.shell("a", install).good("the check");
    }
    let (stall, began) = (controller.stall(), Instant::now());
    let incident = match case {
        Case::Running | Case::Flush => ":",
        Case::Crash | Case::CrashOnSibling => "rm /run/up",
        Case::Move => "hb_standby all >/dev/null 2>&1 &",
        Case::Shutdown => "heartbeat -k >/dev/null 2>&1 &",
        Case::Script => "while sleep 1; do dd if=/run/data/check iflag=nocache count=0; done >/dev/null 2>&1 &",
    };
    c.shell("a", incident).good("the incident");
    c.wait_within(PATIENCE, &format!("a has gone: {case:?}"), || {
        c.log("b").contains("node a: is dead")
    });
    assert!(!serves(&c, "b"));
    // The nodes share the disk, and the lab cannot complete the reset while processes are waiting for it.
    drop(stall);
    c.wait("a is reset", || was_reset(&c, "a"));
    c.wait("b is serving", || serves(&c, "b"));
    println!("{case:?}: b served after {} s", began.elapsed().as_secs());
    assert!(c.log("a").contains("has stopped completing writes"), "{}", c.log("a"));
    Some(())
}

#[test]
#[ignore = "long: its disks stall for a minute, which the checks of other tests would take for load"]
fn a_hung_disk_fails_over_whatever_its_group_is_doing() {
    use Case::{Crash, CrashOnSibling, Flush, Move, Running, Script, Shutdown};
    if !ha::sys::process::is_root() {
        return skipped("tests with hung disks: they need root");
    }
    crate::wait::in_parallel(
        [Running, Flush, Crash, CrashOnSibling, Move, Shutdown, Script],
        |case| {
            hang(case);
        },
    );
}
