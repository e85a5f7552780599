//! A service follows what it depends on, and an edit stops before it starts. [`crate::model::storage`] judges every script of these runs.

use crate::edits::pair;
use crate::model::plan::{GroupLine, MONITORS, Victim};
use crate::model::{Config, Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::maintenance::Verb;
use ha_heartbeat_model::groups::{Set, by_name};

const ONE_LINE: [GroupLine; 1] = [(0, &["10.0.0.1", "disk", "db"])];
pub const TWO_LINES: [GroupLine; 2] = [(0, &["disk"]), (0, &["10.0.0.1", "db"])];
pub const KNOWN_STORAGE: [GroupLine; 2] = [(0, &["Filesystem"]), (0, &["10.0.0.1", "db"])];
const MOUNT_OPTION: [&str; 2] = ["n1 disk::a\nn1 10.0.0.1 db\n", "n1 disk::a::noatime\nn1 10.0.0.1 db\n"];

pub fn move_away(sim: &mut Sim, name: &str) {
    move_by_name(sim, 0, "standby", name);
}

pub fn move_by_name(sim: &mut Sim, node: usize, direction: &str, name: &str) {
    let message = Message::new(by_name::MOVE)
        .with(fields::INFO, direction)
        .with(fields::RSC_HOLD, "all")
        .with(by_name::GROUPS, name);
    sim.event(node, Event::Local { message });
}

pub fn config(groups: &[GroupLine]) -> Config {
    Config {
        groups: groups.to_vec(),
        strict: true,
        script: (Duration::from_millis(200), Duration::from_millis(200)),
        ..Config::slow(2)
    }
}

pub fn set_unstartable(sim: &mut Sim, resource: Option<&str>) {
    for node in 0..2 {
        sim.set_unstartable(node, resource);
    }
}

#[track_caller]
pub fn expect_together(sim: &mut Sim, seconds: u64, storage: &str) {
    run(sim, seconds * 1000);
    let nodes = sim.serving(storage);
    assert_eq!(nodes.len(), 1, "{}", sim.report(storage));
    expect(sim, 0, "db", &nodes);
}

#[test]
fn a_database_that_was_started_at_boot_is_stopped_before_its_disk_is_mounted() {
    for lines in [&ONE_LINE[..], &TWO_LINES] {
        let mut sim = settled(1, config(lines));
        sim.start_manually(1, "db");
        sim.fault(Fault::PowerOff(0));
        for _ in 0..300 {
            run(&mut sim, 100);
            if sim.running_on("disk") == [1] {
                break;
            }
        }
        assert!(!sim.has_copy(1, "db"));
        expect_together(&mut sim, 5, "disk");
    }
}

#[test]
fn a_late_disk_ends_up_beneath_its_database() {
    for seconds in [6, 20, 40] {
        let mut sim = Sim::started(1, config(&TWO_LINES));
        set_unstartable(&mut sim, Some("disk"));
        expect(&mut sim, seconds, "db", &[]);
        set_unstartable(&mut sim, None);
        expect_together(&mut sim, 60, "disk");
    }
}

#[test]
fn later_lines_wait_for_a_line_that_ends_with_known_storage() {
    for repaired in 0..2 {
        let mut sim = Sim::started(
            1,
            config(&[(0, &["Filesystem", "MailTo"]), (0, &["db"]), (0, &["10.0.0.1"])]),
        );
        set_unstartable(&mut sim, Some("Filesystem"));
        for _ in 0..1000 {
            expect(&mut sim, 1, "db", &[]);
        }
        sim.set_unstartable(repaired, None);
        expect_together(&mut sim, 310, "Filesystem");
    }
}

#[test]
fn an_address_waits_for_the_retry_of_an_earlier_service_only_if_storage_does() {
    let cases: [(&[GroupLine], &[usize]); 4] = [
        (&[(0, &["web"]), (0, &["10.0.0.1"])], &[1]),
        (&[(0, &["web"]), (0, &["db"]), (0, &["10.0.0.1"])], &[1]),
        (&[(0, &["web"]), (0, &["Filesystem", "db"]), (0, &["10.0.0.1"])], &[1]),
        (&[(0, &["web", "Filesystem"]), (0, &["10.0.0.1"])], &[]),
    ];
    for (lines, expected) in cases {
        let mut sim = settled(1, config(lines));
        sim.set_unstartable(1, Some("web"));
        sim.fault(Fault::PowerOff(0));
        let deadtime = sim.config.deadtime.as_secs();
        expect(&mut sim, deadtime + 3, "10.0.0.1", expected);
        expect(&mut sim, 30, "10.0.0.1", expected);
    }
}

#[test]
fn the_family_fails_back_whole_if_a_standby_ends_during_its_move() {
    for millis in (100..2000).step_by(200) {
        let mut sim = settled(1, config(&TWO_LINES));
        sim.fault(Fault::EnterStandby { by: 0, node: 0 });
        run(&mut sim, millis);
        sim.fault(Fault::LeaveStandby { by: 0, node: 0 });
        expect_together(&mut sim, 30, "disk");
    }
}

#[test]
fn the_family_returns_if_a_standby_is_undone_because_a_line_has_failed() {
    for broken in ["disk", "db"] {
        let config = Config {
            auto_failback: "off",
            ..config(&TWO_LINES)
        };
        let mut sim = settled(1, config);
        sim.set_unstartable(1, Some(broken));
        sim.fault(Fault::EnterStandby { by: 0, node: 0 });
        expect(&mut sim, 4, "db", &[]);
        sim.fault(Fault::LeaveStandby { by: 0, node: 0 });
        expect_together(&mut sim, 5, "disk");
    }
}

#[test]
fn a_repair_restarts_the_later_lines_and_then_moves_the_family() {
    for (group, resource) in [(0, "disk"), (1, "db")] {
        let config = Config {
            monitors: MONITORS,
            ..config(&TWO_LINES)
        };
        let mut sim = settled(1, config);
        sim.fault(Fault::Crash { group });
        expect(&mut sim, 120, resource, &[0]);
        sim.set_unstartable(0, Some(resource));
        sim.fault(Fault::Crash { group });
        expect_together(&mut sim, 30, "disk");
    }
}

#[test]
fn a_reload_restarts_a_database_for_the_disk_that_it_inserts() {
    for new in ["n1 10.0.0.1 disk db\n", "n1 disk\nn1 10.0.0.1 db\n"] {
        let mut sim = pair(&["n1 10.0.0.1 db\n", new], "");
        sim.fault(Fault::Reload(1));
        expect_together(&mut sim, 15, "disk");
    }
}

#[test]
fn a_new_mount_option_is_applied_in_place_whichever_node_reloads_first() {
    for rest in ["n1 10.0.0.1 db\n", "n2 10.0.0.1 db\n"] {
        for first in 0..2 {
            let mut sim = pair(
                &[&format!("n1 disk::a\n{rest}"), &format!("n1 disk::a::noatime\n{rest}")],
                "",
            );
            sim.fault(Fault::Standby(0, Set::ALL));
            run(&mut sim, 20_000);
            for node in [first, 1 - first] {
                sim.fault(Fault::ReloadOne(node, 1));
                expect(&mut sim, 20, "disk::a", &[1]);
                expect(&mut sim, 0, "db", &[1]);
            }
        }
    }
}

#[test]
fn the_family_moves_and_fails_over_while_only_the_standby_has_the_new_mount_option() {
    for fault in [Fault::PowerOff(0), Fault::Stop(0), Fault::Standby(0, Set::ALL)] {
        let mut sim = pair(&MOUNT_OPTION, "");
        sim.fault(Fault::ReloadOne(1, 1));
        run(&mut sim, 10_000);
        sim.fault(fault);
        expect_together(&mut sim, 25, "disk::a");
    }
}

#[test]
fn a_named_move_keeps_known_storage_and_its_services_together() {
    for name in ["Filesystem", "db"] {
        let mut sim = settled(1, config(&KNOWN_STORAGE));
        move_away(&mut sim, name);
        expect(&mut sim, 10, "Filesystem", &[1]);
        expect(&mut sim, 0, "db", &[1]);
    }
}

#[test]
fn a_named_move_that_would_stop_a_paused_line_is_refused() {
    let mut sim = settled(1, config(&TWO_LINES));
    sim.fault(Fault::Pause { by: 0, group: 1 });
    run(&mut sim, 100);
    move_away(&mut sim, "disk");
    expect(&mut sim, 10, "db", &[0]);
}

#[test]
fn a_resume_or_a_repair_starts_no_service_on_a_file_system_that_was_unmounted_during_a_pause() {
    for (group, monitors) in [(1, ""), (0, MONITORS)] {
        let mut sim = settled(
            1,
            Config {
                monitors,
                ..config(&KNOWN_STORAGE)
            },
        );
        sim.fault(Fault::Pause { by: 0, group });
        sim.lose_resource(0, "db");
        sim.lose_resource(0, "Filesystem");
        expect(&mut sim, 20, "db", &[]);
        sim.fault(Fault::Resume { by: 0, group });
        expect_together(&mut sim, 10, "Filesystem");
    }
}

#[test]
fn resumed_storage_is_started_only_if_the_paused_database_has_been_stopped_too() {
    for (lines, storage) in [(TWO_LINES, "disk"), (KNOWN_STORAGE, "Filesystem")] {
        for is_stopped in [false, true] {
            let mut sim = settled(1, config(&lines));
            (0..2).for_each(|group| sim.fault(Fault::Pause { by: 0, group }));
            run(&mut sim, 1000);
            if is_stopped {
                sim.lose_resource(0, "db");
            }
            sim.lose_resource(0, storage);
            sim.fault(Fault::Resume { by: 0, group: 0 });
            expect(&mut sim, 10, storage, if is_stopped { &[0] } else { &[] });
            assert_eq!(sim.has_copy(0, "db"), !is_stopped);
            sim.fault(Fault::Resume { by: 0, group: 1 });
            expect_together(&mut sim, 10, storage);
        }
    }
}

#[test]
fn a_service_is_not_down_while_a_separate_one_is_slow_to_stop() {
    let mut sim = settled(1, config(&[(0, &["10.0.0.1", "db"]), (0, &["10.0.0.2", "web"])]));
    sim.set_stop_time(0, Duration::from_secs(5));
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 4, "web", &[0]);
    expect(&mut sim, 30, "web", &[1]);
}

#[test]
fn a_database_stays_down_until_its_lost_file_system_is_back() {
    for fault in [Fault::ClearFailures, Fault::Pause { by: 0, group: 0 }] {
        let config = Config {
            monitors: MONITORS,
            ..config(&KNOWN_STORAGE)
        };
        let mut sim = settled(1, config);
        sim.fault(Fault::PowerOff(1));
        sim.set_unstartable(0, Some("Filesystem"));
        run(&mut sim, 20_000);
        sim.fault(Fault::Crash { group: 0 });
        run(&mut sim, 20_000);
        sim.fault(fault);
        for _ in 0..30 {
            expect(&mut sim, 1, "db", &[]);
        }
        sim.set_unstartable(0, None);
        sim.fault(Fault::Resume { by: 0, group: 0 });
        expect_together(&mut sim, 120, "Filesystem");
    }
}

#[test]
fn a_line_that_is_paused_while_it_waits_for_its_storage_stays_down() {
    let mut sim = Sim::started(1, config(&KNOWN_STORAGE));
    set_unstartable(&mut sim, Some("Filesystem"));
    run(&mut sim, 200_000);
    sim.fault(Fault::Pause { by: 0, group: 1 });
    set_unstartable(&mut sim, None);
    expect(&mut sim, 400, "db", &[]);
    sim.fault(Fault::Resume { by: 0, group: 1 });
    expect_together(&mut sim, 10, "Filesystem");
}

#[test]
fn a_database_is_restarted_only_once_for_two_inserted_resources() {
    let mut sim = pair(&["n1 10.0.0.1 db\n", "n1 10.0.0.1 drbddisk disk db\n"], "");
    let stops = sim.stops();
    sim.fault(Fault::Reload(1));
    expect_together(&mut sim, 20, "disk");
    assert_eq!(sim.stops(), stops + 1);
}

#[test]
fn a_service_that_another_group_uses_is_not_interrupted() {
    let mut sim = pair(
        &["n1 10.0.0.1 one nfs\n", "n1 10.0.0.1 one nfs\nn2 10.0.0.2 two nfs\n"],
        "",
    );
    sim.fault(Fault::PowerOff(1));
    let stops = sim.stops();
    let starts = sim.starts();
    sim.fault(Fault::Reload(1));
    expect(&mut sim, 30, "two", &[0]);
    assert_eq!((sim.stops(), sim.starts()), (stops, starts + 2));
}

#[test]
fn a_database_does_not_restart_without_an_inserted_file_system_that_cannot_be_mounted() {
    let mut sim = pair(&["n1 10.0.0.1 db\n", "n1 10.0.0.1 Filesystem db\n"], "");
    set_unstartable(&mut sim, Some("Filesystem"));
    sim.fault(Fault::Reload(1));
    expect(&mut sim, 60, "db", &[]);
    sim.fault(Fault::Reload(0));
    run(&mut sim, 15_000);
    assert_eq!(sim.serving("db").len(), 1, "{}", sim.report("db"));
}

#[test]
fn a_rolling_restart_starts_no_paused_group_that_is_down_even_if_it_renames_the_group() {
    let one_line = "n1 10.0.0.1 Filesystem db\nn2 10.0.0.3 web\n";
    let renamed = "n1 10.0.0.2 Filesystem db\nn2 10.0.0.4 web\n";
    let two_lines = "n1 Filesystem\nn1 10.0.0.1 db\nn2 10.0.0.3 web\n";
    for files in [[one_line, one_line], [one_line, renamed], [two_lines, two_lines]] {
        for order in [[0, 1], [1, 0]] {
            let mut sim = pair(&files, "");
            set_unstartable(&mut sim, Some("Filesystem"));
            sim.fault(Fault::Standby(0, Set::ALL));
            run(&mut sim, 200_000);
            sim.maintain(0, Verb::Pause, "db");
            run(&mut sim, 20_000);
            for node in order {
                sim.fault(Fault::Stop(node));
                sim.fault(Fault::Edit(node, 1));
                run(&mut sim, 30_000);
                sim.set_unstartable(node, None);
                sim.fault(Fault::Start(node));
                expect(&mut sim, 60, "db", &[]);
            }
            assert_eq!(sim.serving("web").len(), 1, "{}", sim.report("web"));
            sim.maintain(0, Verb::Resume, "db");
            expect_together(&mut sim, 20, "Filesystem");
            let owner = sim.serving("db")[0];
            sim.fault(Fault::Standby(owner, Set::ALL));
            expect(&mut sim, 30, "db", &[1 - owner]);
        }
    }
}

pub fn with_files(nodes: usize, files: &[&str]) -> Sim {
    let files = files.iter().map(|file| (*file).to_owned()).collect();
    let mut sim = Sim::started(
        1,
        Config {
            nodes,
            files,
            ..config(&[])
        },
    );
    run(&mut sim, 30_000);
    sim
}

#[test]
fn the_family_is_served_if_its_node_gives_it_up_during_a_reload() {
    let kill = Fault::Kill {
        node: 0,
        victim: Victim::Core,
        steps: 0,
    };
    for fault in [Fault::Standby(0, Set::ALL), Fault::Stop(0), Fault::PowerOff(0), kill] {
        for (nodes, millis) in [(2, 0), (2, 100), (3, 0), (3, 5000)] {
            let mut sim = with_files(nodes, &MOUNT_OPTION);
            // n2 keeps the old file.
            for node in (0..nodes).step_by(2) {
                sim.fault(Fault::ReloadOne(node, 1));
            }
            run(&mut sim, millis);
            sim.fault(fault.clone());
            expect_together(&mut sim, 30, "disk::a");
        }
    }
}

#[test]
fn a_reload_during_a_takeover_starts_no_database_before_the_old_disk() {
    for millis in (600..1600).step_by(50) {
        let mut sim = with_files(2, &MOUNT_OPTION);
        sim.fault(Fault::Stop(0));
        run(&mut sim, millis);
        sim.fault(Fault::ReloadOne(1, 1));
        expect_together(&mut sim, 30, "disk::a");
    }
}

#[test]
fn a_node_that_returns_with_the_old_file_gets_its_family_back_after_its_reload() {
    let mut sim = with_files(2, &MOUNT_OPTION);
    for fault in [Fault::Stop(0), Fault::ReloadOne(1, 1), Fault::Start(0)] {
        sim.fault(fault);
        expect(&mut sim, 20, "db", &[1]);
    }
    sim.fault(Fault::ReloadOne(0, 1));
    expect(&mut sim, 20, "db", &[0]);
}

#[test]
fn a_node_that_was_unplugged_does_not_take_back_a_database_without_its_disk() {
    let mut sim = settled(
        1,
        Config {
            auto_failback: "off",
            ping: true,
            strict: false,
            ..config(&[(0, &["10.0.0.2", "Filesystem"]), (0, &["10.0.0.1", "db"])])
        },
    );
    sim.set_unstartable(1, Some("db"));
    sim.fault(Fault::Unplug(0));
    run(&mut sim, 60_000);
    sim.fault(Fault::Plug(0));
    expect_together(&mut sim, 60, "Filesystem");
}

#[test]
fn a_line_is_not_accepted_from_a_leaving_node_while_its_disk_has_failed_here() {
    for lines in [
        &KNOWN_STORAGE,
        &[(0, &["10.0.0.2", "Filesystem"][..]), (0, &["db"][..])],
    ] {
        let mut sim = settled(1, config(lines));
        sim.set_unstartable(1, Some("Filesystem"));
        sim.fault(Fault::Standby(0, Set::ALL));
        expect(&mut sim, 60, "db", &[0]);
        sim.set_unstartable(1, None);
        sim.fault(Fault::Stop(0));
        expect(&mut sim, 10, "db", &[1]);
    }
}

#[test]
fn no_planned_move_goes_to_a_node_whose_file_lacks_the_new_disk() {
    for new in ["n1 10.0.0.1 Filesystem db\n", "n1 Filesystem\nn1 10.0.0.1 db\n"] {
        let mut sim = with_files(2, &["n1 10.0.0.1 db\n", new]);
        for fault in [
            Fault::Stop(0),
            Fault::ReloadOne(1, 1),
            Fault::Start(0),
            Fault::Standby(1, Set::ALL),
        ] {
            sim.fault(fault);
            expect(&mut sim, 20, "db", &[1]);
        }
        sim.fault(Fault::ReloadOne(0, 1));
        expect(&mut sim, 20, "Filesystem", &[0]);
    }
}

#[test]
fn two_survivors_with_different_files_do_not_split_the_family_when_they_get_quorum() {
    for millis in (0..2000).step_by(100) {
        let config = Config {
            nodes: 3,
            quorum: true,
            files: MOUNT_OPTION.map(str::to_owned).to_vec(),
            ..config(&[])
        };
        let mut sim = Sim::started(millis, config);
        run(&mut sim, 40_000);
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 21_000);
        sim.fault(Fault::ReloadOne(1, 1));
        run(&mut sim, 42);
        sim.fault(Fault::Breakdown(1));
        run(&mut sim, 2000 + millis);
        sim.fault(Fault::ReloadOne(2, 1));
        expect_together(&mut sim, 60, "disk::a");
    }
}

#[test]
fn an_addition_that_awaits_its_turn_is_cancelled_by_a_move() {
    let files = ["n1 disk\nn1 10.0.0.1 db\n", "n1 disk cache\nn1 10.0.0.1 db mail\n"];
    for millis in (0..3000).step_by(100) {
        let config = Config {
            auto_failback: "off",
            files: files.map(str::to_owned).to_vec(),
            ..config(&[])
        };
        let mut sim = settled(1, config);
        sim.fault(Fault::Reload(1));
        run(&mut sim, millis);
        sim.fault(Fault::Standby(0, Set::ALL));
        expect(&mut sim, 20, "mail", &[1]);
    }
}
