//! The quorum of two nodes that can fence each other.

use crate::cluster::Cluster;
use crate::execution::single;
use crate::schedule::Step::{self, *};
use crate::schedule::Who::*;
use crate::site::Site;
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

#[test]
fn the_survivor_takes_over_only_if_both_nodes_can_be_fenced() {
    let mut one_device = site();
    one_device.objects[0] = "primitive st stonith:fence_sim params pcmk_host_list=node0".to_owned();
    let disabled = site().with_properties(&[("stonith-enabled", "false")]);
    for (site, expected) in [(site(), &[1][..]), (one_device, &[]), (disabled, &[])] {
        let mut cluster = Cluster::running(site, 1).unwrap();
        assert_eq!(follow(&mut cluster, &[Destroy(Node(0))]), expected);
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

#[test]
fn a_node_that_boots_alone_waits_until_its_peer_is_confirmed_to_be_down() {
    let mut cluster = Cluster::running(site(), 1).unwrap();
    assert_eq!(follow(&mut cluster, &[Destroy(Node(1)), Reset(Node(0))]), []);
    let edits = edits::fenced(cluster.controller(0).unwrap().cib(), "node1");
    cluster.observer.acquainted.insert(0);
    let origin = Default::default();
    cluster.ask(0, ToolRequest::Apply { edits, origin });
    assert_eq!(follow(&mut cluster, &[Heal]), [0]);
    assert_eq!(follow(&mut cluster, &[KillCrmd(Node(0), 50)]), [0]);
    assert_eq!(follow(&mut cluster, &[Reboot(Node(0))]), []);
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
