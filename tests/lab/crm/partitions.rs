//! S3: three nodes and every way to partition them.

use crate::crm::{Crm, THREE, stays, vip};
use std::time::Duration;

pub type Pair = (&'static str, &'static str);
type Partitions = &'static [&'static [&'static str]];

/// The pairs that are cut, and the resulting partitions. The first partition has quorum if it has at least two members.
/// If only one pair is cut, the third node relays.
pub const CUTS: [(&[Pair], Partitions); 7] = [
    (&[("node1", "node3")], &[&THREE]),
    (&[("node1", "node2")], &[&THREE]),
    (&[("node2", "node3")], &[&THREE]),
    (
        &[("node1", "node3"), ("node1", "node2")],
        &[&["node2", "node3"], &["node1"]],
    ),
    (
        &[("node1", "node2"), ("node2", "node3")],
        &[&["node1", "node3"], &["node2"]],
    ),
    (
        &[("node1", "node3"), ("node2", "node3")],
        &[&["node1", "node2"], &["node3"]],
    ),
    (
        &[("node1", "node2"), ("node2", "node3"), ("node1", "node3")],
        &[&["node1"], &["node2"], &["node3"]],
    ),
];

/// The directions in which a pair is cut.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Way {
    Both,
    /// From the first node to the second.
    There,
    Back,
}

/// The pairs that are cut, with their directions, and the resulting partitions.
#[derive(Clone, Debug)]
pub struct Cut {
    pub pairs: Vec<(Pair, Way)>,
    pub partitions: Partitions,
}

impl Cut {
    /// Cuts all pairs in both directions, or each pair in the one direction that its bit in `ways` selects.
    pub fn of(kind: usize, ways: Option<usize>) -> Self {
        let (pairs, mut partitions) = CUTS[kind];
        let way = |i: usize| match ways.map(|w| w >> i & 1) {
            None => Way::Both,
            Some(0) => Way::There,
            Some(_) => Way::Back,
        };
        let pairs: Vec<(Pair, Way)> = pairs.iter().enumerate().map(|(i, p)| (*p, way(i))).collect();
        // A node that still reaches one neighbor and hears the other gets both directions relayed.
        let sender = |((a, b), way): &(Pair, Way)| if *way == Way::There { *a } else { *b };
        let receiver = |((a, b), way): &(Pair, Way)| if *way == Way::There { *b } else { *a };
        if let (Some(_), [x, y]) = (ways, &pairs[..])
            && sender(x) != sender(y)
            && receiver(x) != receiver(y)
        {
            partitions = &[&THREE];
        }
        Self { pairs, partitions }
    }

    /// For example, `1>3 1-2` means that packets from node1 to node3 are lost, as are all packets between node1 and
    /// node2.
    pub fn name(&self) -> String {
        let short = |n: &str| n.trim_start_matches("node").to_owned();
        let one = |((a, b), way): &(Pair, Way)| match way {
            Way::Both => format!("{}-{}", short(a), short(b)),
            Way::There => format!("{}>{}", short(a), short(b)),
            Way::Back => format!("{}>{}", short(b), short(a)),
        };
        self.pairs.iter().map(one).collect::<Vec<_>>().join(" ")
    }

    pub fn make(&self, crm: &Crm) {
        for ((a, b), way) in &self.pairs {
            match way {
                Way::Both => crm.c.lab.cut(a, b),
                Way::There => crm.c.lab.cut_one_way(a, b),
                Way::Back => crm.c.lab.cut_one_way(b, a),
            }
            .expect("cut");
        }
    }

    /// The partition that a node ends up in.
    pub fn partition_of(&self, node: &str) -> &'static [&'static str] {
        let mut all = self.partitions.iter();
        all.find(|p| p.contains(&node)).expect("every node is in one of them")
    }

    pub fn is_seen(&self, crm: &Crm) -> bool {
        self.partitions.iter().all(|p| crm.is_partition(p, p.len() > 1))
    }

    /// Whether exactly one node of the partition with quorum has the address. If no partition has quorum, no node may
    /// have it.
    pub fn is_obeyed(&self, holders: &[&str]) -> bool {
        match self.partitions[0].len() > 1 {
            true => holders.len() == 1 && self.partitions[0].contains(&holders[0]),
            false => holders.is_empty(),
        }
    }
}

#[test]
fn s3_01_three_nodes_are_one_partition_with_one_dc() {
    let Some(crm) = Crm::started("s3-01", &THREE) else {
        return;
    };
    for node in THREE {
        assert_eq!(crm.dc(node).as_deref(), Some("node3"));
    }
    crm.create("node2", "resources", &[&vip()]);
    crm.wait_holders(&["node1"]);
    crm.wait_idle("node1");
}

/// Steps S3.2 to S3.5 of the scenario.
#[test]
fn s3_02_to_s3_05_successive_cuts_and_recovery() {
    let Some(crm) = Crm::started("s3-02", &THREE) else {
        return;
    };
    crm.create("node2", "resources", &[&vip()]);
    crm.wait_holders(&["node1"]);
    crm.wait_idle("node1");
    let cut = |a: &str, b: &str| crm.c.lab.cut(a, b).expect("cut");
    // S3.2
    cut("node1", "node3");
    stays("node2 relays", Duration::from_secs(3), || {
        crm.is_partition(&THREE, true) && crm.holders() == ["node1"]
    });
    // S3.3
    cut("node1", "node2");
    crm.wait_partition(&["node1"], false);
    crm.wait_partition(&["node2", "node3"], true);
    crm.wait_holders(&["node2"]);
    // S3.4
    cut("node2", "node3");
    for node in THREE {
        crm.wait_partition(&[node], false);
    }
    crm.wait_holders(&[]);
    stays("nothing runs without quorum", Duration::from_secs(3), || {
        crm.holders().is_empty()
    });
    // S3.5
    crm.c.lab.heal().expect("healed");
    crm.wait_partition(&THREE, true);
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    crm.wait_idle("node1");
    assert_eq!(crm.holders().len(), 1);
}

/// Applies the cuts in succession, without letting the cluster recover in between.
fn cuts_in_a_row(test: &str, cuts: &[Cut], stable: Duration) {
    let Some(crm) = Crm::started(test, &THREE) else { return };
    crm.create("node2", "resources", &[&vip()]);
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    for cut in cuts {
        let what = cut.name();
        crm.c.lab.heal().expect("healed");
        cut.make(&crm);
        crm.c.wait(&format!("cut {what}: the partitions"), || cut.is_seen(&crm));
        crm.c
            .wait(&format!("cut {what}: the address"), || cut.is_obeyed(&crm.holders()));
        stays(&format!("cut {what}: it stays so"), stable, || {
            cut.is_seen(&crm) && cut.is_obeyed(&crm.holders())
        });
    }
    crm.c.lab.heal().expect("healed");
    crm.wait_partition(&THREE, true);
    crm.c.wait("one node has the address", || crm.holders().len() == 1);
    crm.wait_idle("node1");
    assert_eq!(crm.holders().len(), 1);
}

#[test]
fn s3_pairs_cut_both_ways_end_in_the_same_partitions_and_the_address_obeys_quorum() {
    let cuts: Vec<Cut> = (0..CUTS.len()).map(|kind| Cut::of(kind, None)).collect();
    cuts_in_a_row("s3-both-ways", &cuts, Duration::from_secs(1));
}

#[test]
fn s3_pairs_cut_one_way_end_in_the_same_partitions_and_the_address_obeys_quorum() {
    let cuts: Vec<Cut> = (0..CUTS.len()).map(|kind| Cut::of(kind, Some(kind % 3))).collect();
    cuts_in_a_row("s3-one-way", &cuts, Duration::from_secs(1));
}

#[test]
fn s3_a_one_way_cut_stays_as_it_is() {
    cuts_in_a_row("s3-stays", &[Cut::of(0, Some(0))], Duration::from_secs(10));
}
