//! The quorum of two nodes without a witness.

use crate::cluster::Cluster;
use crate::execution::single;
use crate::site::{Site, node_name, node_of};
use crate::step::Step::{self, *};
use crate::step::Who::*;
use crate::world::Role;
use ha_crm_model::controller::ToolRequest;
use ha_crm_model::fencing::edits;

/// `fs` runs on node0, which also wins a fencing race.
fn site() -> Site {
    let mut site = single("fs").with_preferences(&[("fs", 0, 50)]);
    site.properties.remove("no-quorum-policy");
    site.objects[0] += " pcmk_delay_base=\"node0:10s;node1:0\"";
    site
}

/// Takes the steps five minutes apart, and returns where the resource runs.
fn follow(cluster: &mut Cluster, steps: &[Step]) -> Vec<usize> {
    for step in steps {
        cluster.take(*step);
        cluster.run_until(300_000, |_| false);
    }
    assert_eq!(cluster.world.violation, None);
    cluster.world.nodes_of("fs", Role::Running)
}

fn with_one_device() -> Site {
    let mut site = site();
    site.objects[0] = "primitive st stonith:fence_sim params pcmk_host_list=node0".to_owned();
    site
}

fn without_fencing() -> Site {
    site().with_properties(&[("stonith-enabled", "false")])
}

/// Records what `stonith_admin --confirm` does on `node`.
fn confirm_peer_is_down(cluster: &mut Cluster, node: usize) {
    let edits = edits::fenced(cluster.controller(node).unwrap().cib(), &node_name(1 - node));
    cluster.observer.acquainted.insert(node);
    let origin = Default::default();
    cluster.ask(node, ToolRequest::Apply { edits, origin });
}

#[test]
fn the_survivor_takes_over_only_if_both_nodes_can_be_fenced_or_the_loss_is_confirmed() {
    for (site, expected) in [(site(), &[1][..]), (with_one_device(), &[]), (without_fencing(), &[])] {
        let mut cluster = Cluster::running(site, 1).unwrap();
        assert_eq!(follow(&mut cluster, &[Destroy(Node(0))]), expected);
        confirm_peer_is_down(&mut cluster, 1);
        assert_eq!(follow(&mut cluster, &[Heal]), [1]);
    }
}

#[test]
fn a_clean_shutdown_costs_no_quorum_but_a_node_that_boots_alone_has_none() {
    for site in [site(), with_one_device(), without_fencing()] {
        for (leaver, survivor) in [(0, 1), (1, 0)] {
            let mut cluster = Cluster::running(site.clone(), 1).unwrap();
            cluster.kept_off.insert(leaver);
            let steps = [Reboot(Node(leaver)), KillCrmd(Node(survivor), 50)];
            assert_eq!(follow(&mut cluster, &steps), [survivor]);
            assert_eq!(
                cluster.world.outages.len(),
                survivor,
                "only the owner's shutdown stops it"
            );
            assert_eq!(follow(&mut cluster, &[Reboot(Node(survivor))]), []);
        }
    }
}

#[test]
fn a_new_crmd_does_not_fence_a_node_that_is_known_to_be_down() {
    for nodes in [2, 3] {
        for (departure, fencings) in [(Reboot(Node(1)), 0), (Destroy(Node(1)), 1)] {
            let site = Site::new(nodes).with_resources(&[("fs", "restart", "")]);
            let mut cluster = Cluster::running(site, 1).unwrap();
            cluster.kept_off.insert(1);
            follow(&mut cluster, &[departure]);
            assert_eq!(std::mem::take(&mut cluster.observer.fenced).len(), fencings);
            assert_eq!(follow(&mut cluster, &[KillEveryCrmd, KillEveryCrmd]).len(), 1);
            assert!(cluster.observer.fenced.is_empty(), "{nodes} nodes, {departure:?}");
        }
    }
}

/// Node0 is cut off while node2 returns, and still believes that node2 is down when its crmd starts again.
#[test]
fn a_node_is_fenced_unless_every_new_crmd_knows_that_it_is_down() {
    for seed in 0..4 {
        let site = Site::new(3)
            .with_resources(&[("fs", "restart", "")])
            .with_preferences(&[("fs", 2, 50)])
            .with_properties(&[("no-quorum-policy", "freeze")]);
        let mut cluster = Cluster::running(site, seed).unwrap();
        crate::start_tracing();
        follow(&mut cluster, &[Destroy(Node(2))]);
        cluster.device_failures = u64::MAX;
        follow(
            &mut cluster,
            &[Isolate(Node(0)), Return, Isolate(Node(2)), KillEveryCrmd],
        );
        cluster.device_failures = 0;
        cluster.observer.fenced.clear();
        cluster.take(KillEveryCrmd);
        cluster.take(Reconnect);
        follow(&mut cluster, &[Isolate(Node(2))]);
        assert!(cluster.observer.fenced.contains(&2), "seed {seed}");
    }
}

#[test]
fn a_fencing_request_waits_for_lrmd() {
    for seed in 0..20 {
        let mut cluster = Cluster::running(single("fs"), seed).unwrap();
        cluster.take(KillCrmd(Node(0), 20_000));
        assert_eq!(follow(&mut cluster, &[Destroy(Node(1))]), [0]);
        let history = cluster.controller(0).unwrap().fencing_history();
        assert_eq!(history.len(), 1, "seed {seed}: {history:?}");
    }
}

#[test]
fn a_lone_node_keeps_its_resources() {
    for step in [
        Heal,
        KillCrmd(Node(0), 50),
        Disable("st", true),
        Switch("stonith-enabled", false),
    ] {
        let mut cluster = Cluster::running(site(), 1).unwrap();
        cluster.kept_off.insert(1);
        assert_eq!(follow(&mut cluster, &[Reboot(Node(1)), step]), [0], "{step:?}");
        assert_eq!(cluster.world.outages, [""; 0], "{step:?}");
    }
}

#[test]
fn a_lasting_cut_causes_one_fencing() {
    for cut in [Isolate(Node(0)), Cut(Node(0), 1), Cut(Node(1), 0)] {
        for seed in 0..3 {
            let mut cluster = Cluster::running(site(), seed).unwrap();
            assert_eq!(follow(&mut cluster, &[cut]), [0], "{cut:?}");
            assert_eq!(cluster.world.powered.len(), 2, "the fenced node has booted");
            assert_eq!(follow(&mut cluster, &[Heal]), [0], "{cut:?}");
            assert_eq!(cluster.fenced, [1], "{cut:?}");
            assert_eq!(cluster.world.outages, [""; 0], "{cut:?}");
        }
    }
}

/// Cuts the network, and asserts that the loser has not called its device 900 ms after the winner.
fn assert_wins(cluster: &mut Cluster, winner: usize, case: &str) {
    cluster.take(Isolate(Node(0)));
    assert!(cluster.run_until(60_000, |c| !c.fencing_nodes().is_empty()), "{case}");
    let is_contested = cluster.run_until(900, |c| c.fencing_nodes().contains(&(1 - winner)));
    assert!(!is_contested, "{case}");
}

fn dc_of(cluster: &Cluster) -> usize {
    node_of(cluster.controller(0).unwrap().cluster().dc.as_ref().unwrap())
}

#[test]
fn the_dc_wins_a_fencing_race_unless_the_configuration_decides() {
    let owned_by = |node| single("fs").with_preferences(&[("fs", node, 50)]);
    let with_delay = |delay: &str| {
        let mut site = owned_by(1);
        site.objects[0] += &format!(" pcmk_delay_base={delay}");
        site
    };
    let by_priority = [("priority-fencing-delay", "2s")];
    let important_on = |node| {
        Site::new(2)
            .with_resources(&[("fs", "restart", "priority=1")])
            .with_preferences(&[("fs", node, 50)])
            .with_properties(&by_priority)
    };
    #[rustfmt::skip]
    let table = [
        ("node0 is the owner",           owned_by(0),                               None),
        ("node1 is the owner",           owned_by(1),                               None),
        ("equal delays",                 with_delay("5s"),                          None),
        ("no priorities",                owned_by(1).with_properties(&by_priority), None),
        ("a delay for node0",            with_delay("\"node0:2s;node1:0\""),        Some(0)),
        ("a delay for node1",            with_delay("\"node0:0;node1:2s\""),        Some(1)),
        ("a higher priority on node0",   important_on(0),                           Some(0)),
        ("a higher priority on node1",   important_on(1),                           Some(1)),
    ];
    for (case, site, winner) in table {
        for seed in 0..5 {
            let mut cluster = Cluster::running(site.clone(), seed).unwrap();
            let winner = winner.unwrap_or(dc_of(&cluster));
            assert_wins(&mut cluster, winner, &format!("{case}, seed {seed}"));
        }
    }
}

#[test]
fn the_head_start_passes_to_a_new_dc() {
    let mut cluster = Cluster::running(single("fs"), 1).unwrap();
    let first = dc_of(&cluster);
    follow(&mut cluster, &[Reboot(Dc)]);
    assert_eq!(dc_of(&cluster), 1 - first);
    assert_wins(&mut cluster, 1 - first, "after a reboot");
}

#[test]
fn a_node_that_boots_alone_waits_until_its_peer_is_confirmed_to_be_down() {
    let mut cluster = Cluster::running(site(), 1).unwrap();
    assert_eq!(follow(&mut cluster, &[Destroy(Node(1)), Reset(Node(0))]), []);
    confirm_peer_is_down(&mut cluster, 0);
    assert_eq!(follow(&mut cluster, &[Heal]), [0]);
    assert_eq!(follow(&mut cluster, &[KillCrmd(Node(0), 50)]), [0]);
    assert_eq!(follow(&mut cluster, &[Reboot(Node(0))]), []);
}

#[test]
fn the_status_in_a_restored_backup_says_nothing_about_the_peer() {
    for site in [site(), without_fencing()] {
        let mut cluster = Cluster::running(site, 1).unwrap();
        cluster.kept_off.insert(1);
        follow(&mut cluster, &[Reboot(Node(1))]);
        let backup = cluster.controller(0).unwrap().cib().clone();
        cluster.restart_with(&backup);
        assert_eq!(follow(&mut cluster, &[Isolate(Node(0))]), []);
    }
}

#[test]
fn a_node_that_leaves_without_stopping_its_resources_is_not_down() {
    for site in [site(), without_fencing()] {
        let site = site.with_properties(&[("shutdown-escalation", "2min")]);
        let mut cluster = Cluster::running(site, 1).unwrap();
        cluster.kept_off.insert(0);
        cluster.device_failures = u64::MAX;
        cluster.take(StopsFail("fs", Some(Node(0)), None));
        assert_eq!(follow(&mut cluster, &[Reboot(Node(0))]), []);
        assert_eq!(follow(&mut cluster, &[KillEveryCrmd]), []);
    }
}

#[test]
fn a_broken_device_can_be_disabled_or_deleted_without_an_outage() {
    let lose = Destroy(Node(1));
    for steps in [
        [lose, Disable("st", true)],
        [Disable("st", true), lose],
        [lose, Delete("st")],
    ] {
        let mut cluster = Cluster::running(site(), 1).unwrap();
        cluster.device_failures = u64::MAX;
        assert_eq!(follow(&mut cluster, &steps), [0], "{steps:?}");
        assert!(cluster.controller(0).unwrap().cluster().quorum, "{steps:?}");
    }
}

#[test]
fn nodes_that_resume_after_a_common_pause_fence_nothing() {
    let mut site = single("fs");
    site.properties.remove("no-quorum-policy");
    for (seed, pause) in (0..20).zip((4500..).step_by(200)) {
        let mut cluster = Cluster::running(site.clone(), seed).unwrap();
        cluster.take(StallCrmd(Node(0), pause));
        follow(&mut cluster, &[StallCrmd(Node(1), pause + 100)]);
        assert_eq!(cluster.fenced, [], "{pause}");
        assert_eq!(cluster.world.outages, [""; 0], "{pause}");
    }
}

#[test]
fn an_expired_address_is_restored_while_the_peer_cannot_be_fenced() {
    let site = site()
        .with_resources(&[("ip", "restart", "")])
        .with_preferences(&[("ip", 0, 50)]);
    let mut cluster = Cluster::running(site, 1).unwrap();
    cluster.device_failures = u64::MAX;
    follow(&mut cluster, &[Destroy(Node(1)), Expire]);
    assert_eq!(cluster.world.nodes_of("ip", Role::Running), [0]);
}
