//! Expected failures. Each test passes for as long as its fault exists, and names the issue that will fix it. The fix
//! deletes the [`KnownFault`], so that the random schedules fail on it, and turns the test into an ordinary one.

use crate::edits::pair;
use crate::model::evidence::KnownFault;
use crate::model::plan::GroupLine;
use crate::model::{Config, Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

const TWO_LINES: [GroupLine; 2] = [(0, &["disk"]), (0, &["10.0.0.1", "db"])];

fn config(groups: &[GroupLine]) -> Config {
    Config {
        groups: groups.to_vec(),
        script: (Duration::from_secs(1), Duration::from_secs(1)),
        ..Config::slow(2)
    }
}

#[track_caller]
fn expect_fault(sim: &mut Sim, fault: KnownFault) {
    assert!(sim.evidence().known_faults.is_empty());
    run(sim, 120_000);
    assert!(
        sim.evidence().known_faults.contains(&fault),
        "{fault:?} no longer occurs"
    );
}

#[test]
fn issue_82_a_database_starts_although_the_disk_on_an_earlier_line_has_failed() {
    let mut sim = Sim::started(1, config(&TWO_LINES));
    for node in 0..2 {
        sim.set_unstartable(node, Some("disk"));
    }
    expect_fault(&mut sim, KnownFault::SeparatedLines);
}

#[test]
fn issue_82_the_disk_fails_back_alone_if_a_standby_ends_during_its_move() {
    let mut sim = settled(1, config(&TWO_LINES));
    sim.fault(Fault::EnterStandby { by: 0, node: 0 });
    run(&mut sim, 500);
    sim.fault(Fault::LeaveStandby { by: 0, node: 0 });
    expect_fault(&mut sim, KnownFault::SeparatedLines);
}

#[test]
fn issue_82_a_reload_mounts_a_disk_beneath_a_running_database() {
    let mut sim = pair(&["n1 10.0.0.1 db\n", "n1 10.0.0.1 disk db\n"], "");
    sim.fault(Fault::Reload(1));
    expect_fault(&mut sim, KnownFault::EditedStorage);
}

#[test]
fn issue_82_a_new_option_mounts_a_disk_on_both_nodes() {
    let mut sim = pair(&["n1 disk::a\n", "n1 disk::a::noatime\n"], "");
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 10, "disk::a", &[1]);
    sim.fault(Fault::ReloadOne(0, 1));
    expect_fault(&mut sim, KnownFault::EditedArguments);
    assert_eq!(sim.serving("disk::a"), [0, 1]);
}

#[test]
fn issue_82_a_paused_group_that_is_down_is_retried() {
    let mut sim = Sim::started(1, config(&[(0, &["10.0.0.1", "disk", "db"])]));
    for node in 0..2 {
        sim.set_unstartable(node, Some("db"));
    }
    run(&mut sim, 5_000);
    sim.fault(Fault::Pause { by: 0, group: 0 });
    expect_fault(&mut sim, KnownFault::RetryDuringPause);
}

#[test]
fn issue_82_a_new_address_ends_a_pause() {
    let mut sim = pair(&["n1 10.0.0.1 db\n", "n1 10.0.0.2 db\n"], "");
    crate::maintenance::command(&mut sim, 0, "pause", "db");
    sim.lose_resource(0, "db");
    expect(&mut sim, 30, "db", &[]);
    sim.fault(Fault::Reload(1));
    expect(&mut sim, 30, "db", &[0]);
}

#[test]
fn issue_82_a_service_stays_down_if_its_status_cannot_be_run_when_its_pause_ends() {
    let mut sim = settled(1, config(&[(0, &["10.0.0.1", "db"])]));
    sim.fault(Fault::Pause { by: 0, group: 0 });
    sim.fault(Fault::ManualStop { group: 0 });
    sim.fault(Fault::ForksFail(0));
    sim.fault(Fault::Resume { by: 0, group: 0 });
    sim.at(sim.now() + Duration::from_secs(5), Fault::ForksRecover(0));
    expect_fault(&mut sim, KnownFault::ResumeWithoutStatus);
    assert_eq!(sim.serving("db"), []);
}
