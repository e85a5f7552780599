//! What the invariants leave open after a failed stop: whether a node is reset, which one serves, and how often a service is
//! interrupted.

use crate::generator::Schedule;
use crate::model::Sim;
use ha_base::time::{Duration, Instant};
use ha_conf::Repair;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::repair;

const NO_NODE: [usize; 0] = [];

/// Runs a schedule until this second. In it, `busy NODE SCRIPT` makes a stop fail from 40 s on.
#[track_caller]
fn run(until: u64, schedule: &str) -> Sim {
    let expand = |line: &str| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["busy", node, script] => {
            format!("at 40s and on: Defect node={node} script={script} defect=StopFails is_present=true\n")
        }
        _ => format!("{}\n", line.trim()),
    };
    let schedule: Schedule = schedule.lines().map(expand).collect::<String>().parse().unwrap();
    let mut sim = schedule.prepare(|_| {});
    sim.run_until(Instant::from_millis(until * 1000)).unwrap();
    sim
}

#[track_caller]
fn assert_served_without_reset(sim: &Sim, resource: &str, node: usize) {
    assert_eq!(
        (sim.serving(resource), sim.resets()),
        (vec![node], 0),
        "{}",
        sim.state()
    );
}

#[test]
fn a_service_that_obeys_an_undone_stop_later_is_started_again() {
    let sim = run(
        80,
        "line n1 10.0.0.1 db
         busy n1 db
         at 41s: Standby node=n1 set=all
         at 70s: Dies script=db",
    );
    assert_served_without_reset(&sim, "db", 0);
}

#[test]
fn a_stuck_shutdown_hands_over_no_line_that_shares_a_service_with_the_stuck_one() {
    for lines in [
        "line n1 10.0.0.1 db nfs\nline n1 10.0.0.2 db",
        "line n1 10.0.0.2 db\nline n1 10.0.0.1 db nfs",
        "line n1 10.0.0.1 web nfs\nline n1 10.0.0.2 db web\nline n1 10.0.0.3 db",
    ] {
        let sim = run(100, &format!("{lines}\nbusy n1 nfs\nat 50s and on: Stop node=n1"));
        assert!(!sim.serving("db").contains(&1), "{}", sim.state());
        assert_served_without_reset(&sim, "nfs", 0);
    }
}

#[test]
fn a_necessary_release_continues_when_the_service_obeys_its_stop_later() {
    let site = "features SecondNetwork
                line n1 10.0.0.1 db web
                line n1 10.0.0.2
                busy n1 db";
    for cause in ["Stop", "Unplug"] {
        for end in (52..100).step_by(4) {
            let schedule = format!("{site}\nat 41s and on: {cause} node=n1\nat {end}s: Dies script=db");
            assert_served_without_reset(&run(end + 18, &schedule), "db", 1);
        }
    }
}

#[test]
fn a_node_that_is_unplugged_during_a_stuck_shutdown_leaves_its_services_to_the_peer() {
    let failed_repair = "at 95s for 20s: Defect node=n1 script=db defect=StartFails is_present=true
                         at 100s: Sick node=n1 group=0 restarts=1";
    for earlier in ["", failed_repair] {
        let schedule = format!(
            "line n1 10.0.0.1 db
             line n1 10.0.0.2 mail
             busy n1 mail
             at 41s and on: Stop node=n1
             {earlier}
             at 102s for 200s: Unplug node=n1"
        );
        for second in [200, 500] {
            let sim = run(second, &schedule);
            for resource in ["db", "10.0.0.1"] {
                assert_eq!(sim.serving(resource), [1], "{resource} at {second} s: {schedule}");
            }
        }
    }
}

#[test]
fn the_status_says_whether_a_service_that_has_stopped_late_is_down() {
    let schedule = "line n1 10.9.0.1 db
                    busy n1 db
                    at 41s for 100s: SideLink node=n1 is_dark=true
                    at 55s and on: PowerOff node=n2
                    at 72s: Dies script=db";
    for (second, is_down) in [(120, true), (200, false)] {
        let sim = run(second, schedule);
        let status = sim.state();
        assert_eq!(sim.serving("db").is_empty(), is_down, "{status}");
        assert_eq!(
            status.contains("db has stopped late, and stays down"),
            is_down,
            "{status}"
        );
        assert!(!status.contains("still running"), "{status}");
    }
}

#[test]
fn a_service_that_has_stopped_late_is_started_again_when_its_link_is_back() {
    for end in [72, 130] {
        let schedule = format!(
            "features SecondNetwork
             line n1 10.0.0.1 db
             line n1 10.0.0.2 mail
             busy n1 db
             at 41s for 60s: Unplug node=n1
             at 65s and on: PowerOff node=n2
             at {end}s: Dies script=db"
        );
        let (before, after) = (run(65, &schedule), run(140, &schedule));
        assert_served_without_reset(&after, "db", 0);
        assert_eq!(after.stops_of("mail"), before.stops_of("mail"), "{end} s");
    }
}

#[test]
fn a_check_that_hangs_after_an_undone_stop_does_not_prevent_a_repair() {
    let sim = run(
        150,
        "features Quorum Monitors DefaultTimeout
         line n1 10.0.0.1 db web
         at 40s for 20s: Defect node=n1 script=db defect=StopFails is_present=true
         at 41s: Standby node=n1 set=all
         at 70s and on: Defect node=n1 script=db defect=Hangs is_present=true",
    );
    assert_eq!(sim.serving("db"), [1], "{}", sim.state());
}

#[test]
fn a_line_that_is_spared_for_a_failed_sibling_still_moves_for_a_fault_of_its_own() {
    let sim = run(
        1630,
        "features Monitors SecondNetwork
         line n1 10.0.0.1 Filesystem db
         line n1 10.0.0.2 web
         at 40s for 1560s: Defect node=n1 script=Filesystem defect=StopFails is_present=true
         at 40s and on: Defect node=n1 script=web defect=StartFails is_present=true
         at 41s: Dies script=web
         at 1601s and on: Unplug node=n1",
    );
    assert_served_without_reset(&sim, "db", 1);
}

#[test]
fn a_stop_that_hangs_is_limited_if_ipfail_has_asked_for_the_move() {
    let sim = run(
        140,
        "features Device DefaultTimeout SecondNetwork Ping Ipfail
         line n1 10.0.0.1 db
         at 40s and on: Defect node=n1 script=db defect=StopHangs is_present=true
         at 41s and on: PingLoss node=n1 loss=100",
    );
    assert_eq!(sim.serving("db"), [1], "{}", sim.state());
}

#[test]
fn a_node_serves_while_its_shutdown_waits_for_a_busy_mount() {
    let schedule = "line n1 10.0.0.1 Filesystem db
                    at 40s for 70s: Defect node=n1 script=Filesystem defect=StopFails is_present=true
                    at 41s and on: Stop node=n1";
    assert_served_without_reset(&run(105, schedule), "db", 0);
    assert_served_without_reset(&run(140, schedule), "db", 1);
}

#[test]
fn the_clients_do_not_reach_a_stuck_service_that_has_lost_its_storage() {
    let sim = run(
        55,
        "features Monitors
         line n1 10.0.0.1 Filesystem db
         busy n1 db
         at 41s: Dies script=Filesystem",
    );
    assert_eq!(sim.serving("10.0.0.1"), NO_NODE, "{}", sim.state());
}

#[test]
fn the_clients_reach_a_stuck_service_again_if_its_storage_is_still_there() {
    let mut sim = run(41, "line n1 10.0.0.1 Filesystem db\nbusy n1 db");
    let (key, storage) = ("10.0.0.1".parse().unwrap(), &sim.instances_of("Filesystem")[0]);
    let message = repair::request(&key, storage, &Repair::default(), "it was slow");
    sim.event(0, Event::Local { message });
    sim.run_for(Duration::from_secs(30)).unwrap();
    assert_served_without_reset(&sim, "10.0.0.1", 0);
}

#[test]
fn a_node_that_has_yielded_is_no_rival_when_its_stop_succeeds() {
    let schedule = "features SlowScripts
                    line n1 10.0.0.1 disk LVM Filesystem db
                    at 40s for 40s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1
                    at 40s for 100s: Defect node=n2 script=LVM defect=StopFails is_present=true";
    let starts = |until| run(until, schedule).starts();
    assert_eq!(starts(170), starts(139), "the owner has announced its address again");
}

#[test]
fn the_winner_of_a_split_brain_is_repaired_although_the_loser_is_stuck() {
    let sim = run(
        170,
        "features Monitors
         line n1 10.0.0.1 LVM Filesystem db
         at 40s for 40s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1
         busy n2 LVM
         at 150s: Dies script=db",
    );
    assert_served_without_reset(&sim, "db", 0);
    assert_served_without_reset(&sim, "10.0.0.1", 0);
}

#[test]
fn attempts_to_fail_over_interrupt_a_working_sibling_ever_more_rarely() {
    let schedule = "features Monitors
                    line n1 10.0.0.1 Filesystem db
                    line n1 10.0.0.2 web
                    busy n1 Filesystem
                    at 40s and on: Defect node=n1 script=web defect=StartFails is_present=true
                    at 41s: Dies script=web";
    let stops_of_db = |until| run(until, schedule).stops_of("db");
    assert_eq!(stops_of_db(2100), stops_of_db(1300));
}

#[test]
fn a_node_is_not_reset_in_vain() {
    let cases = [
        // It has the only current data of another group.
        "features Device Monitors
         line n1 10.0.0.2 app
         line n2 drbddisk::r0 Filesystem::a db 10.0.0.1
         at 30s: Standby node=n2 set=all
         at 35s and on: Replication is_cut=true
         busy n1 app
         at 51s: Sick node=n1 group=0 restarts=1",
        // The peer has failed to start the storage.
        "features Quorum Monitors
         line n1 Filesystem::a
         line n1 10.0.0.1 db
         line n1 10.0.0.2 web
         at 30s and on: Defect node=n2 script=Filesystem defect=StartFails is_present=true
         at 31s: Standby node=n1 set=all
         busy n1 web
         at 71s: Sick node=n1 group=2 restarts=1",
        // The administrator has paused the group to work on it.
        "features Device Monitors
         line n1 10.0.0.1 Filesystem db
         at 30s for 70s: Stop node=n2
         busy n1 db
         at 41s: Sick node=n1 group=0 restarts=1
         at 80s and on: Pause by=n1 group=0",
        // The stop was only for an addition to another line.
        "features Quorum
         line n1 10.0.0.1 db
         line n1 app
         edit
         line n1 10.0.0.1 db new1
         line n1 app
         busy n1 app
         at 41s: Reload variant=1",
        // The core is replaced during a move.
        "features Quorum
         line n1 10.0.0.1 Filesystem db
         busy n1 Filesystem
         at 41s: Standby node=n1 set=all
         at 45s: Kill node=n1 victim=Core steps=0",
    ];
    let was_reset = |case: &&str| {
        let sim = run(150, case);
        (sim.serving("db"), sim.resets()) != (vec![0], 0)
    };
    assert_eq!(Vec::from_iter(cases.into_iter().filter(was_reset)), [""; 0]);
}

#[test]
fn a_node_is_reset_again_after_the_group_has_worked_there() {
    let sim = run(
        360,
        "features Quorum Monitors
         line n1 10.0.0.1 db
         at 40s for 60s: Defect node=n1 script=db defect=StopFails is_present=true
         at 41s: Sick node=n1 group=0 restarts=0
         at 130s for 50s: PowerOff node=n2
         at 299s and on: Defect node=n1 script=db defect=StopFails is_present=true
         at 300s: Sick node=n1 group=0 restarts=0",
    );
    assert_eq!((sim.serving("db"), sim.resets()), (vec![1], 2), "{}", sim.state());
}

#[test]
fn a_move_of_storage_that_hangs_is_not_undone() {
    let sim = run(
        125,
        "features Quorum
         line n1 10.0.0.1 Filesystem db
         at 40s and on: Defect node=n1 script=Filesystem defect=Hangs is_present=true
         at 41s: Standby node=n1 set=all",
    );
    assert_eq!(sim.serving("db"), [1], "{}", sim.state());
}

#[test]
fn a_hung_disk_fails_over_within_ninety_seconds_whatever_its_group_is_doing() {
    let layouts = [
        "line n1 10.0.0.1 Filesystem db",
        "line n1 Filesystem\nline n1 10.0.0.1 db",
    ];
    for layout in layouts {
        for incident in [
            "",
            "at 50s: Dies script=db",
            "at 41s: Standby node=n1 set=all",
            "at 53s: Standby node=n1 set=all",
            "at 41s: Stop node=n1",
        ] {
            let schedule = format!(
                "features SetupTimers DefaultTimeout Monitors Quorum
                 {layout}
                 at 40s and on: DataDisk node=n1 script=Filesystem fault=Hangs is_present=true
                 {incident}"
            );
            let sim = run(130, &schedule);
            assert_eq!(
                (sim.serving("db"), sim.resets()),
                (vec![1], 1),
                "{schedule}\n{}",
                sim.state()
            );
        }
    }
}

#[test]
fn a_working_service_may_stop_slowly_if_no_setting_limits_that() {
    let sim = run(
        280,
        "features Device DefaultTimeout Monitors
         line n1 10.0.0.1 Filesystem db
         line n1 10.0.0.2 web
         at 40s and on: Defect node=n1 script=db defect=StopIsSlow is_present=true
         at 40s and on: Defect node=n1 script=web defect=StartFails is_present=true
         at 41s: Dies script=web",
    );
    assert_served_without_reset(&sim, "db", 1);
}

#[test]
fn a_shutdown_gets_the_whole_timeout_after_a_failback_has_timed_out() {
    let sim = run(
        480,
        "features Quorum DefaultTimeout Failback
         line n1 10.0.0.1 db
         at 40s for 40s: Stop node=n1
         at 50s and on: Defect node=n2 script=db defect=StopHangs is_present=true
         at 200s and on: Stop node=n2",
    );
    assert_served_without_reset(&sim, "db", 1);
}

#[test]
fn of_two_nodes_with_a_fencing_device_and_a_failed_stop_only_one_is_reset() {
    for ms in (37_000..47_000).step_by(450) {
        let schedule = format!(
            "features Device Monitors
             line n1 10.0.0.1 db
             line n2 10.0.0.2 web
             at 30s and on: Defect node=n1 script=db defect=StopFails is_present=true
             at 30s and on: Defect node=n2 script=web defect=StopFails is_present=true
             at 42s: Sick node=n1 group=0 restarts=1
             at {}.{:03}s: Sick node=n2 group=1 restarts=1",
            ms / 1000,
            ms % 1000
        );
        let mut sim = run(45, &schedule);
        while sim.now() < Instant::from_millis(58_000) {
            sim.run_for(Duration::from_millis(200)).unwrap();
            assert!(sim.daemon(0).or(sim.daemon(1)).is_some(), "{ms} ms{}", sim.state());
        }
        assert_ne!(sim.resets(), 0, "{ms} ms");
    }
}
