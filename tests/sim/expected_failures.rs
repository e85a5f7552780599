//! Faults of the daemon that are known and not yet fixed. Each test names the issue that will fix its fault, and fails
//! as soon as the fault is gone. It then becomes a regression test.
//!
//! All of them have one cause: a new daemon inherits only the keys of its predecessor's groups, so it never stops a
//! resource that its own haresources does not list in those groups. Random schedules tolerate that through
//! [`Config::excuses_abandoned`], which must be deleted together with the last test here.

use crate::model::plan::ALL_KILLED;
use crate::model::{Config, Fault, Sim};
use ha_base::time::Duration;

const REPLACED: Duration = Duration::from_millis(5);

/// Runs the faults a second apart, on two settled nodes whose scripts take four seconds.
fn run(files: [&str; 2], faults: &[Fault]) -> Result<(), String> {
    let config = Config {
        auto_failback: "off",
        groups: Vec::new(),
        files: files.map(str::to_owned).into(),
        script: (Duration::from_secs(4), Duration::from_secs(4)),
        ..Config::slow(2)
    };
    let mut sim = Sim::started(1, config);
    sim.run_for(Duration::from_secs(90))?;
    for fault in faults {
        sim.fault(fault.clone());
        sim.run_for(Duration::from_secs(1))?;
    }
    sim.run_for(Duration::from_secs(300))?;
    sim.check_settled()
}

#[track_caller]
fn expect_failure(issue: u32, violation: &str, files: [&str; 2], faults: &[Fault]) {
    match run(files, faults) {
        Ok(()) => panic!("this fault of issue {issue} is fixed: turn the test into a regression test"),
        Err(why) => assert!(
            why.lines().next().is_some_and(|line| line.ends_with(violation)),
            "{why}"
        ),
    }
}

fn dies(back_after: Duration) -> Fault {
    Fault::DaemonDies { node: 0, back_after }
}

#[test]
fn a_core_that_dies_during_a_reload_leaves_a_moved_service_on_both_nodes() {
    let files = ["n1 10.0.0.1 web db cache\n", "n1 10.0.0.1 web\nn2 db\n"];
    let faults = [Fault::Reload(1), dies(REPLACED)];
    expect_failure(52, "db is running on n1 and n2 at once", files, &faults);
}

#[test]
fn a_core_that_dies_during_a_reload_never_stops_a_removed_service() {
    let files = ["n1 10.0.0.1 web db cache\n", "n1 10.0.0.1 web\n"];
    let faults = [Fault::Reload(1), dies(REPLACED)];
    expect_failure(52, "db is left running on n1", files, &faults);
}

#[test]
fn a_core_that_dies_during_a_reload_never_stops_a_removed_group() {
    let files = ["n1 10.0.0.1 web\nn1 db cache\n", "n1 10.0.0.1 web\n"];
    let faults = [Fault::Reload(1), dies(REPLACED)];
    expect_failure(52, "db is left running on n1", files, &faults);
}

#[test]
fn a_killed_daemon_never_stops_a_service_that_was_removed_before_its_restart() {
    let files = ["n1 10.0.0.1 web db\n", "n1 10.0.0.1 web\n"];
    let faults = [dies(ALL_KILLED), Fault::Reload(1), Fault::Start(0)];
    expect_failure(52, "db is left running on n1", files, &faults);
}
