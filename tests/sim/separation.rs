//! A database stays with its storage when a command, an edit or a split brain has divided its family.

use crate::dependencies::{
    KNOWN_STORAGE, TWO_LINES, config, expect_together, move_away, move_by_name, set_unstartable, with_files,
};
use crate::model::plan::GroupLine;
use crate::model::{Config, Fault, Sim};
use crate::retries::expect;
use crate::unheard::{run, settled};
use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_base::time::Duration;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::Set;

#[track_caller]
fn expect_uninterrupted(sim: &mut Sim, node: usize, storage: &str) {
    for _ in 0..300 {
        run(sim, 100);
        assert!(sim.has_copy(node, "db"), "{}", sim.report("the database was stopped"));
    }
    expect_together(sim, 0, storage);
}

/// The disk was still reserved by the frozen node, so the second node could not start it.
#[test]
fn after_a_split_brain_the_node_with_the_disk_keeps_the_database() {
    let config = Config {
        auto_failback: "off",
        strict: false,
        ..config(&TWO_LINES)
    };
    let mut sim = settled(1, config);
    sim.set_unstartable(1, Some("disk"));
    sim.fault(Fault::Freeze(0));
    run(&mut sim, 200_000);
    assert!(!sim.has_copy(1, "db"));
    sim.fault(Fault::Thaw(0));
    expect_uninterrupted(&mut sim, 0, "disk");
}

#[test]
fn a_node_whose_master_has_hung_during_a_takeover_keeps_no_database_without_its_disk() {
    let layouts: [&[GroupLine]; 2] = [
        &[(0, &["10.0.0.1", "disk"]), (0, &["10.0.0.2", "db"])],
        &[(0, &["10.0.0.1", "Filesystem"]), (0, &["10.0.0.2", "db"])],
    ];
    for lines in layouts {
        let config = Config {
            auto_failback: "off",
            strict: false,
            ..config(lines)
        };
        let mut sim = settled(1, config);
        sim.fault(Fault::MasterStalls(1));
        sim.fault(Fault::Freeze(0));
        run(&mut sim, 26_000);
        sim.fault(Fault::Thaw(0));
        run(&mut sim, 2000);
        sim.fault(Fault::MasterResumes(1));
        expect_together(&mut sim, 30, lines[0].1[1]);
    }
}

#[test]
fn a_new_database_starts_beside_its_storage_if_the_first_line_has_been_moved_away() {
    for first in ["10.0.0.1", "web"] {
        let old = format!("n1 {first}\nn1 Filesystem\n");
        let mut sim = with_files(2, &[&old, &format!("{old}n1 db\n")]);
        move_away(&mut sim, first);
        expect(&mut sim, 10, first, &[1]);
        sim.fault(Fault::Reload(1));
        expect_together(&mut sim, 30, "Filesystem");
    }
}

#[test]
fn a_database_is_retried_beside_its_storage_if_the_first_line_has_been_moved_away() {
    let lines: [GroupLine; 3] = [(0, &["10.0.0.1"]), (0, &["Filesystem"]), (0, &["db"])];
    let config = Config {
        auto_failback: "off",
        ..config(&lines)
    };
    let mut sim = Sim::started(1, config);
    set_unstartable(&mut sim, Some("db"));
    run(&mut sim, 200_000);
    let node = sim.serving("Filesystem")[0];
    move_by_name(&mut sim, node, "standby", "10.0.0.1");
    expect(&mut sim, 10, "10.0.0.1", &[1 - node]);
    set_unstartable(&mut sim, None);
    expect_together(&mut sim, 400, "Filesystem");
}

#[test]
fn a_named_move_takes_storage_only_to_a_node_that_can_run_its_database() {
    for (nodes, expected) in [(2, 0), (3, 2)] {
        let config = Config {
            nodes,
            ..config(&KNOWN_STORAGE)
        };
        let mut sim = settled(1, config);
        sim.set_unstartable(1, Some("db"));
        sim.fault(Fault::Takeover(1, Set::ALL));
        expect(&mut sim, 60, "db", &[0]);
        move_away(&mut sim, "db");
        for _ in 0..300 {
            run(&mut sim, 100);
            assert!(
                !sim.has_copy(1, "Filesystem"),
                "{}",
                sim.report("the storage has left its database")
            );
        }
        expect(&mut sim, 0, "Filesystem", &[expected]);
        expect(&mut sim, 0, "db", &[expected]);
    }
}

#[test]
fn a_database_that_an_edit_has_put_after_storage_on_another_node_moves_there_for_its_restart() {
    let files = [
        "n1 Filesystem\nn2 10.0.0.1 db::old\n",
        "n1 Filesystem\nn1 10.0.0.1 db::new\n",
    ];
    let config = Config {
        auto_failback: "off",
        files: files.map(str::to_owned).to_vec(),
        ..config(&[])
    };
    let mut sim = Sim::started(1, config);
    expect(&mut sim, 30, "db::old", &[1]);
    sim.fault(Fault::Reload(1));
    expect(&mut sim, 30, "db::new", &[0]);
}

#[test]
fn storage_that_an_edit_has_left_on_two_nodes_comes_together_for_a_new_service() {
    let files = [
        "n1 LVM\nn2 Raid1\nn1 db\n",
        "n1 LVM\nn1 Raid1\nn1 db\n",
        "n1 LVM\nn1 Raid1\nn1 db web\n",
    ];
    let mut sim = with_files(2, &files);
    sim.fault(Fault::Reload(1));
    expect(&mut sim, 30, "Raid1", &[1]);
    sim.fault(Fault::Reload(2));
    expect_together(&mut sim, 10, "Raid1");
    expect(&mut sim, 0, "web", &[0]);
}

fn split(sim: &mut Sim) {
    for (from, to) in [(0, 1), (1, 0)] {
        sim.fault(Fault::Cut { net: None, from, to });
    }
}

fn heal(sim: &mut Sim) {
    for (from, to) in [(0, 1), (1, 0)] {
        sim.fault(Fault::Reconnect { net: None, from, to });
    }
}

/// Partitions two nodes. The database must keep running on `keeper` when they meet again.
fn split_and_heal(sim: &mut Sim, keeper: usize) {
    split(sim);
    run(sim, 100_000);
    heal(sim);
    expect_uninterrupted(sim, keeper, "Filesystem");
}

#[test]
fn after_a_split_brain_an_earlier_service_does_not_take_the_storage_with_it() {
    let config = Config {
        auto_failback: "off",
        strict: false,
        ..config(&[(0, &["web", "10.0.0.1"]), (0, &["Filesystem", "db", "10.0.0.2"])])
    };
    let mut sim = settled(1, config);
    move_away(&mut sim, "web");
    expect(&mut sim, 10, "web", &[1]);
    split_and_heal(&mut sim, 0);
}

#[test]
fn after_a_split_brain_a_preferred_node_with_half_of_the_storage_yields() {
    let config = Config {
        strict: false,
        ..config(&[(0, &["LVM"]), (0, &["Filesystem"]), (0, &["db"])])
    };
    let mut sim = settled(1, config);
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 10, "db", &[1]);
    sim.set_unstartable(0, Some("Filesystem"));
    split_and_heal(&mut sim, 1);
}

#[test]
fn after_a_split_brain_a_node_that_cannot_stop_a_line_keeps_the_whole_family_unless_it_has_unmounted() {
    let names = ["10.0.0.1", "drbddisk", "Filesystem", "db", "10.0.0.2"];
    let lines: [GroupLine; 5] = [
        (0, &["10.0.0.1"]),
        (0, &["drbddisk"]),
        (0, &["Filesystem"]),
        (0, &["db"]),
        (0, &["10.0.0.2"]),
    ];
    for auto_failback in ["off", "on"] {
        for stuck in ["drbddisk", "Filesystem", "db"] {
            let config = Config {
                auto_failback,
                strict: false,
                ..config(&lines)
            };
            let mut sim = settled(1, config);
            split(&mut sim);
            run(&mut sim, 100_000);
            sim.set_unstoppable(1, Some(stuck));
            heal(&mut sim);
            run(&mut sim, 120_000);
            for name in names {
                let is_on_n1 = stuck == "drbddisk";
                let expected = [is_on_n1, !is_on_n1 || name == stuck];
                let problem = format!("{stuck} is stuck on n2, and {name} is in the wrong place");
                let copies = [0, 1].map(|node| sim.has_copy(node, name));
                assert_eq!(copies, expected, "{}", sim.report(&problem));
            }
            sim.set_unstoppable(1, None);
            sim.fault(Fault::Standby(1, Set::ALL));
            run(&mut sim, 60_000);
            for name in names {
                expect(&mut sim, 0, name, &[0]);
            }
        }
    }
}

#[test]
fn an_undone_move_starts_the_storage_and_the_later_lines_again() {
    let plain: [GroupLine; 3] = [(0, &["drbddisk", "Filesystem"]), (0, &["db"]), (0, &["10.0.0.1"])];
    let with_service: [GroupLine; 2] = [(0, &["drbddisk", "Filesystem", "web"]), (0, &["db"])];
    #[rustfmt::skip]
    let table: [(&[GroupLine], _, _); 5] = [
        // lines        stuck         has status
        (&plain,        "drbddisk",   true),
        (&plain,        "Filesystem", true),
        (&plain,        "Filesystem", false),
        (&with_service, "drbddisk",   true),
        (&with_service, "web",        true),
    ];
    for (lines, stuck, has_status) in table {
        let config = Config {
            strict: false,
            ..config(lines)
        };
        let mut sim = settled(1, config);
        sim.set_unstoppable(0, Some(stuck));
        sim.fault(Fault::Standby(0, Set::ALL));
        run(&mut sim, 3000);
        if !has_status {
            sim.fault(Fault::StatusFails(0));
        }
        expect(&mut sim, 300, "db", &[0]);
        sim.fault(Fault::StatusRecovers(0));
        sim.set_unstoppable(0, None);
        sim.fault(Fault::Standby(0, Set::ALL));
        expect(&mut sim, 60, "db", &[1]);
        expect_together(&mut sim, 0, "Filesystem");
    }
}

/// Heartbeat 3.0.6 accepts no move from a node on which a line is waiting to start.
#[test]
fn an_address_after_blocked_storage_does_not_prevent_a_move_to_heartbeat_3() {
    let config = Config {
        strict: false,
        hb3: &[1],
        ..config(&[(0, &["LVM", "Filesystem"]), (0, &["db"]), (0, &["10.0.0.1"])])
    };
    let mut sim = settled(1, config);
    expect(&mut sim, 60, "db", &[0]);
    sim.set_unstoppable(0, Some("LVM"));
    sim.fault(Fault::Standby(0, Set::ALL));
    expect(&mut sim, 60, "db", &[0]);
    sim.set_unstoppable(0, None);
    let message = Message::new("ask_resources")
        .with(fields::INFO, "me")
        .with(fields::RSC_HOLD, "all")
        .with(field::REQID, "1");
    sim.event(0, Event::Local { message });
    expect(&mut sim, 15, "db", &[1]);
}

#[test]
fn a_queued_start_of_other_storage_does_not_win_a_conflict() {
    let config = Config {
        auto_failback: "off",
        strict: false,
        script: (Duration::from_secs(2), Duration::from_secs(2)),
        ..config(&[(0, &["LVM", "Filesystem", "db"]), (0, &["Raid1"])])
    };
    let mut sim = Sim::started(1, config);
    set_unstartable(&mut sim, Some("Raid1"));
    run(&mut sim, 400_000);
    let owner = sim.serving("db")[0];
    split(&mut sim);
    while !sim.has_copy(1 - owner, "LVM") {
        run(&mut sim, 100);
    }
    heal(&mut sim);
    run(&mut sim, 5000);
    // Afterwards, the failed line takes the family to the other node once, as any failed line does.
    assert!(sim.has_copy(owner, "db"), "{}", sim.report("the database was stopped"));
    assert!(!sim.has_copy(1 - owner, "Filesystem"));
}
