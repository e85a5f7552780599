//! Schedules that once failed, in the written form of the [`crate::generator`].

use crate::generator::Schedule;
use crate::schedules::Schedule as _;

const VARIATIONS: u64 = 3;

#[track_caller]
fn passes(text: &str) {
    let schedule: Schedule = text.parse().unwrap();
    for variation in 0..VARIATIONS {
        if let Err(failure) = schedule.varied(variation).run() {
            panic!("{}\n{schedule}", failure.report);
        }
    }
}

/// For a schedule that also meets a known failure. Only a violation that endangers data is reported in its place.
#[track_caller]
fn endangers_no_data(text: &str) {
    let schedule: Schedule = text.parse().unwrap();
    for variation in 0..VARIATIONS {
        let (sim, _) = schedule.varied(variation).simulate(|_| ());
        if let Some(finding) = sim.findings.fatal {
            panic!("{}\n{schedule}", finding.report);
        }
    }
}

/// Each paragraph of the file has the name of a former known failure in brackets, followed by its schedule.
#[test]
fn the_fixed_failures_pass() {
    let mut failures = Vec::new();
    for paragraph in include_str!("fixed.txt").split("\n\n") {
        let (name, text) = paragraph.split_once('\n').unwrap();
        let schedule: Schedule = text.parse().unwrap();
        for variation in 0..VARIATIONS {
            if let Err(failure) = schedule.varied(variation).run() {
                failures.push(format!("{name}, variation {variation}: {}", failure.summary));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn paused_storage_stays_up_while_an_earlier_line_is_started_or_restarted() {
    let site = "
        features Monitors SlowScripts
        line n1 10.0.0.1 web
        line n1 Filesystem
        line n1 db";
    endangers_no_data(&format!(
        "{site}
        at 40s: Move node=n1 group=0 takes=false
        at 200s and on: Pause by=n1 group=1
        at 210s and on: PowerOff node=n2"
    ));
    endangers_no_data(&format!(
        "{site}
        at 40s and on: Pause by=n1 group=1
        at 45s: Dies script=web
        at 50s: AddressDeleted node=n1 group=0 seen=true"
    ));
    for millis in (0..1000).step_by(100) {
        endangers_no_data(&format!(
            "{site}
            at 40s: Sick node=n1 group=0 restarts=1
            at 40.{millis:03}s and on: Pause by=n1 group=1"
        ));
    }
}

#[test]
fn a_new_core_starts_no_service_after_its_mount_has_failed() {
    for fault in [
        "Kill node=n1 victim=Core steps=0",
        "Kill node=n1 victim=Master steps=0",
        "DaemonDies node=n1 back_after=100000s",
    ] {
        passes(&format!(
            "line n1 Filesystem
            line n1 10.0.0.1 db
            at 40s and on: PowerOff node=n2
            at 60s and on: DataDisk node=n1 script=Filesystem fault=Fails is_present=true
            at 61s for 1s: {fault}"
        ));
    }
}

#[test]
fn a_lost_mount_is_noticed_before_any_restart_of_its_service() {
    let files = [
        "line n1 10.0.0.1 Filesystem db",
        "line n1 Filesystem\nline n1 10.0.0.1 db",
        "line n1 Filesystem web\nline n1 10.0.0.1 db",
    ];
    for file in files {
        let group = file.lines().count() - 1;
        let restarts = [
            format!("Sick node=n1 group={group} restarts=1"),
            format!("AddressDeleted node=n1 group={group} seen=true"),
            "Reload variant=1".to_owned(),
        ];
        for restart in restarts {
            endangers_no_data(&format!(
                "{file}\nedit\n{file} app
                at 40s: Dies script=Filesystem; Dies script=db
                at 41s: {restart}"
            ));
        }
    }
}

#[test]
fn a_later_line_waits_for_the_storage_of_a_line_whose_service_cannot_start() {
    endangers_no_data(
        "line n1 10.0.0.1 Filesystem db
        line n1 app
        at 40s and on: Defect node=n2 script=db defect=StartFails is_present=true
        at 41s and on: PowerOff node=n1",
    );
}

#[test]
fn a_named_move_separates_a_service_from_its_storage_only_by_force() {
    for command in ["Move", "ForcedMove"] {
        for (node, takes) in [("n1", false), ("n2", true)] {
            for group in 0..2 {
                let text = format!(
                    "line n1 10.0.0.1 Filesystem db
                    line n1 app
                    at 40s: {command} node={node} group={group} takes={takes}"
                );
                let mut sim = text.parse::<Schedule>().unwrap().prepare(|_| ());
                crate::unheard::run(&mut sim, 100_000);
                let expected = match (group, command) {
                    (0, _) => [vec![1], vec![1]],
                    (_, "ForcedMove") => [vec![0], vec![1]],
                    _ => [vec![0], vec![0]],
                };
                assert_eq!(
                    [sim.serving("db"), sim.serving("app")],
                    expected,
                    "{}",
                    sim.report(&text)
                );
                passes(&text);
            }
        }
    }
}

#[test]
fn two_copies_that_could_not_be_stopped_after_a_split_brain_do_not_remain() {
    endangers_no_data(
        "line n1 db
        at 40s for 100s: Defect node=n1 script=db defect=StopFails is_present=true
        at 40s for 100s: Defect node=n2 script=db defect=StopFails is_present=true
        at 41s for 40s: Filter node=n2 outbound=false is_cut=true",
    );
}

#[test]
fn a_service_whose_group_was_renamed_on_one_node_ends_up_on_one_node_after_a_split_brain() {
    for node in ["n1", "n2"] {
        endangers_no_data(&format!(
            "line n1 db\nedit\nline n1 10.0.0.1 db
            at 40s for 100s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1
            at 80s: ReloadOne node={node} variant=1"
        ));
        endangers_no_data(&format!(
            "line n1 Filesystem::a db\nedit\nline n1 Filesystem::b db
            at 40s: ReloadOne node={node} variant=1
            at 60s for 30s: Freeze node=n1"
        ));
        endangers_no_data(&format!(
            "line n2 10.0.0.1 Filesystem db\nedit\nline n2 10.0.0.2 Filesystem db
            at 40s: ReloadOne node={node} variant=1
            at 60s for 60s: Cut net=all from=n2 to=n1"
        ));
    }
}

#[test]
fn a_renamed_copy_ends_if_the_peer_has_yet_another_file_or_cannot_yield() {
    let split = "line n1 db\nedit\nline n1 10.0.0.1 db\nedit\nline n1 10.0.0.2 db
        at 40s for 150s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1";
    for incidents in [
        "at 70s: ReloadOne node=n1 variant=1\nat 90s: ReloadOne node=n2 variant=2",
        "at 60s: Stop node=n2\nat 70s: Edit node=n2 variant=1\nat 80s: Start node=n2",
        "at 80s: ReloadOne node=n2 variant=1\nat 120s and on: Defect node=n2 script=db defect=StopFails is_present=true",
    ] {
        endangers_no_data(&format!("{split}\n{incidents}"));
    }
    endangers_no_data(
        "line n1 web\nedit\nline n1 web::option
        at 34s and on: Defect node=n1 script=web defect=StopFails is_present=true
        at 34.424s: Reload variant=1
        at 35.29s and on: Cut net=all from=n1 to=n2",
    );
    endangers_no_data(
        "line n1 Filesystem::a\nedit\nline n1 new1 Filesystem::a
        at 78s for 63s: Defect node=n1 script=Filesystem defect=StopFails is_present=true
        at 82s and on: Cut net=all from=n1 to=n2
        at 119s: Reload variant=1",
    );
    let one_way = "line n1 10.0.0.1 Filesystem db\nedit\nline n1 10.0.0.2 Filesystem db
        at 40s: ReloadOne node=n2 variant=1
        at 60s for 100s: Cut net=all from=n1 to=n2
        at 130s: Expect node=n2 script=db";
    let mut sim = one_way.parse::<Schedule>().unwrap().prepare(|_| ());
    crate::unheard::run(&mut sim, 140_000);
}

#[test]
fn a_named_move_takes_no_paused_line_along() {
    passes(
        "line n1 10.0.0.1 Filesystem db\nline n1 ZFS app
        at 30s and on: Pause by=n1 group=1
        at 40s: Move node=n1 group=0 takes=false
        at 60s: Expect node=n1 script=app",
    );
    passes(
        "line n1 10.0.0.1 Filesystem db\nline n1 10.0.0.2 ZFS web\nline n1 app
        at 30s and on: Pause by=n1 group=0
        at 40s: Move node=n1 group=1 takes=false
        at 60s: Expect node=n1 script=db",
    );
}

/// With this seed, n2 has the heartbeats of both peers and the failure of n1 before it gets the claims of n3.
#[test]
fn a_booting_node_waits_for_the_claims_of_every_peer_in_legacy_mode() {
    passes(
        "seed 13
        nodes 3
        features Legacy Monitors
        line n1 10.0.0.1 db
        at 30s for 12s: Defect node=n1 script=db defect=StartFails is_present=true; Dies script=db
        at 50.767s for 21s: Breakdown node=n2",
    );
}

#[test]
fn the_storage_of_a_blocked_line_is_checked_before_a_later_line_starts_again() {
    endangers_no_data(
        "line n1 Filesystem web
        line n1 db
        at 40s for 30s: Defect node=n1 script=web defect=StopFails is_present=true; Standby node=n1 set=all
        at 43s: Dies script=Filesystem",
    );
}

#[test]
fn storage_without_a_status_action_does_not_keep_a_service_from_restarting() {
    for (group, script) in [(0, "db"), (1, "web")] {
        let text = format!(
            "line n1 10.0.0.1 LVM Filesystem db
            line n1 10.0.0.2 web
            at 30s and on: Defect node=n1 script=LVM defect=HasNoStatus is_present=true
            at 40s: Sick node=n1 group={group} restarts=1
            at 45s: Expect node=n1 script={script}"
        );
        let mut sim = text.parse::<Schedule>().unwrap().prepare(|_| ());
        crate::unheard::run(&mut sim, 50_000);
    }
}

/// With this seed, the service and its mount are lost while the second line is starting.
#[test]
fn a_shared_service_that_has_died_is_not_started_by_its_second_line_without_a_check() {
    endangers_no_data(
        "seed 2002238
        features SecondNetwork VerySlowScripts
        line n1 Filesystem::a nfs
        line n1 10.0.0.2 web nfs
        at 52.147s for 23.95s: Stop node=n1
        at 59.159s for 19.773s: Filter node=n1 outbound=false is_cut=true
        at 79.763s: Dies script=nfs
        at 82.289s: Dies script=Filesystem",
    );
}

/// The stop of a service that has died removes what it has left behind, such as its children and its lock.
#[test]
fn a_new_core_stops_a_dead_service_before_it_starts_the_replacement() {
    endangers_no_data(
        "seed 2018177
        features Legacy
        line n1 10.0.0.2 web
        line n1 db
        edit
        line n1 10.0.0.2 web::option
        line n1 db
        at 33.045s: Dies script=web
        at 35.417s: DaemonDies node=n1 back_after=61.378s
        at 46.158s: ReloadOne node=n1 variant=1
        at 49.034s: Dies script=db",
    );
}

/// The failed stop resets n1. It boots with the new file while n2 cannot hear it, so n2 does not describe the old one.
#[test]
fn a_booting_node_starts_no_changed_line_before_a_peer_that_did_not_hear_it_has_answered() {
    endangers_no_data(
        "seed 2019397
        features Quorum
        line n1 disk
        line n1 web
        line n2 mail
        edit
        line n1 disk
        line n1 web
        line n2 mail::other1
        at 42.118s: ReloadOne node=n1 variant=1
        at 42.538s and on: Defect node=n1 script=disk defect=StopFails is_present=true
        at 43.153s and on: Filter node=n1 outbound=true is_cut=true",
    );
}

#[test]
fn survivors_with_different_files_do_not_both_replace_a_dead_owner() {
    for seed in 1..=6 {
        passes(&format!(
            "seed {seed}
            nodes 3
            features Quorum
            line n2 mail
            edit
            line n2 mail::option
            at 50s: ReloadOne node=n1 variant=1
            at 100s for 100s: PowerOff node=n2"
        ));
    }
}

#[test]
fn a_deaf_peer_with_another_file_stops_no_line_that_both_files_have() {
    for reloads in ["node=n1 variant=1; ReloadOne node=n2 variant=1", "node=n3 variant=1"] {
        let text = format!(
            "nodes 3
            features Ping
            line n1 10.0.0.1 web
            line n1 mail
            line n3 10.0.0.2 db
            edit
            line n1 10.0.0.1 web
            line n1 mail
            line n3 10.0.0.2 db app
            at 38s and on: Defect node=n3 script=db defect=StopFails is_present=true
            at 40s for 500s: Filter node=n3 outbound=false is_cut=true
            at 60s: ReloadOne {reloads}
            at 150s: Expect node=n1 script=web"
        );
        let mut sim = text.parse::<Schedule>().unwrap().prepare(|_| ());
        crate::unheard::run(&mut sim, 160_000);
    }
}

#[test]
fn a_service_that_a_reload_could_not_stop_does_not_stay_beside_its_replacement() {
    for service in ["db", "db::option"] {
        endangers_no_data(&format!(
            "line n1 10.0.0.1 db
            line n2 10.0.0.2 web
            edit
            line n1 10.0.0.1
            line n2 10.0.0.2 web {service}
            at 34s and on: Defect node=n1 script=db defect=StopFails is_present=true
            at 35s: Reload variant=1
            at 60s for 60s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1"
        ));
    }
}

#[test]
fn a_failed_removal_does_not_keep_interrupting_a_later_line() {
    for rest in ["", "app"] {
        for fault in [
            "at 45s for 30s: Stop node=n2",
            "at 60s: Kill node=n1 victim=Core steps=0",
        ] {
            let text = format!(
                "features Failback
                line n1 10.0.0.1 nfs {rest}
                line n1 10.0.0.3 mail
                line n2 10.0.0.2 nfs web
                edit
                line n1 10.0.0.1 {rest}
                line n1 10.0.0.3 mail
                line n2 10.0.0.2 nfs web
                at 34s for 400s: Defect node=n1 script=nfs defect=StopFails is_present=true
                at 35s: Reload variant=1
                {fault}"
            );
            let mut sim = text.parse::<Schedule>().unwrap().prepare(|_| ());
            crate::unheard::run(&mut sim, 120_000);
            let stops = sim.stops_of("mail");
            crate::unheard::run(&mut sim, 200_000);
            assert_eq!(sim.stops_of("mail"), stops, "{text}");
        }
    }
}

#[test]
fn a_new_core_keeps_a_shared_service_that_a_peer_is_dropping() {
    passes(
        "line n1 10.0.0.1 db nfs
        line n2 10.0.0.2 nfs web
        edit
        line n1 10.0.0.1 db
        line n2 10.0.0.2 nfs web
        at 35s: ReloadOne node=n2 variant=1
        at 50s: Kill node=n2 victim=Core steps=0
        at 70s: ReloadOne node=n1 variant=1
        at 100s: Expect node=n2 script=web",
    );
}

#[test]
fn a_new_core_retries_the_stop_of_a_replaced_service() {
    endangers_no_data(
        "line n1 web
        edit
        line n1 web::option
        at 34s for 150s: Defect node=n1 script=web defect=StopFails is_present=true
        at 35s: Reload variant=1
        at 60s for 60s: Cut net=all from=n1 to=n2; Cut net=all from=n2 to=n1
        at 100s: Kill node=n1 victim=Core steps=0",
    );
}

#[test]
fn a_named_move_does_not_take_along_a_paused_line_of_the_same_service() {
    for (paused, named) in [(0, 1), (1, 0)] {
        passes(&format!(
            "line n1 Filesystem
            line n1 10.0.0.1 db
            at 30s and on: Pause by=n1 group={paused}
            at 40s: Move node=n1 group={named} takes=false
            at 60s: Expect node=n1 script=db"
        ));
    }
}

#[test]
fn a_core_that_was_replaced_late_ends_a_second_copy_under_another_name() {
    passes(
        "nodes 3
        line n1 10.0.0.1 web db
        edit
        line n1 10.0.0.1 web
        line n2 10.0.0.2 db
        at 98.105s: DaemonDies node=n1 back_after=30s
        at 115s: ReloadOne node=n2 variant=1; ReloadOne node=n3 variant=1
        at 160s: Expect node=n1 script=db",
    );
}

#[test]
fn services_that_a_resumed_master_has_yet_to_stop_are_claimed_again() {
    for stall in [15, 30] {
        endangers_no_data(&format!(
            "line n1 10.0.0.1 db
            line n1 10.0.0.2 web
            at 36s and on: Defect node=n1 script=web defect=StopFails is_present=true
            at 45s for {stall}s: MasterStalls node=n1"
        ));
    }
}

#[test]
fn a_master_that_stalls_again_while_it_stops_its_services_loses_them_again() {
    passes(
        "features SlowScripts
        line n1 10.0.0.1 Filesystem db
        at 45s for 14s: MasterStalls node=n1
        at 59.3s and on: MasterStalls node=n1
        at 100s: Expect node=n2 script=10.0.0.1",
    );
}

/// The start that restores the address waits in the stalled master, and runs after n2 has taken over.
#[test]
fn an_address_that_a_resumed_master_adds_again_is_not_renewed() {
    let text = "line n1 10.0.0.1 db
        at 36s for 90s: Defect node=n1 script=db defect=StopHangs is_present=true
        at 45s for 30s: MasterStalls node=n1
        at 45.1s: AddressDeleted node=n1 group=0 seen=true
        at 90s: Expect node=n2 script=10.0.0.1";
    let mut sim = text.parse::<Schedule>().unwrap().prepare(|_| ());
    crate::unheard::run(&mut sim, 95_000);
}

#[test]
fn an_addition_that_is_taken_back_before_its_turn_is_not_started() {
    passes(
        "seed 7000392
        nodes 3
        line n3 files
        line n3 10.0.0.5
        edit
        line n3 iscsi files
        line n3 10.0.0.5 app
        at 50s: Reload variant=1
        at 50.388s: Reload variant=0",
    );
}
