//! Every ordinary incident at every ordinary site, alone and in ordered pairs. No failure is accepted here.
//!
//! This module lists the sites and the incidents. Each simulator turns them into schedules by implementing [`Ordinary`].

use super::{Failure, Schedule, known, parallel, variable};
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::{Duration, Instant};

/// What the cluster serves.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Layout {
    Address,
    Service,
    /// On DRBD with two nodes, and on a shared disk with three.
    Database,
    ServiceOnEachNode,
    /// One service with a disk, written as two or three lines or groups.
    SeveralLines,
    /// Two targets, each with an address and a disk, that share a daemon.
    SharedDaemon,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Protection {
    Witness,
    Quorum,
    Devices,
    None,
}

/// A cluster with the timers and checks that hb_setup writes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Site {
    pub layout: Layout,
    pub protection: Protection,
    pub nodes: usize,
    pub networks: usize,
    pub fails_back: bool,
}

const LAYOUTS: [Layout; 6] = [
    Layout::Address,
    Layout::Service,
    Layout::Database,
    Layout::ServiceOnEachNode,
    Layout::SeveralLines,
    Layout::SharedDaemon,
];
const PROTECTIONS: [Protection; 4] = [
    Protection::Witness,
    Protection::Quorum,
    Protection::Devices,
    Protection::None,
];

/// Each layout with each protection. The other settings alternate, so that every two settings meet.
pub fn sites() -> Vec<Site> {
    let mut sites = Vec::new();
    for (row, layout) in LAYOUTS.into_iter().enumerate() {
        for (column, protection) in PROTECTIONS.into_iter().enumerate() {
            let has_third_node =
                protection == Protection::Quorum || (protection == Protection::Devices && row % 3 == 1);
            sites.push(Site {
                layout,
                protection,
                nodes: if has_third_node { 3 } else { 2 },
                networks: 1 + (row + column) % 2,
                fails_back: (row + column) / 2 % 2 == 1,
            });
        }
    }
    sites
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Kind {
    PowerFailure,
    /// If it is repaired, it is a reboot.
    Shutdown,
    /// The node loses its carrier on the clients' network.
    PulledCable,
    /// The node keeps that carrier, but no packet passes.
    DeadSwitchPort,
    /// If it lasts, every process of the daemon is killed. Otherwise the daemon replaces one that is killed.
    KilledDaemon,
    /// The process that runs the scripts is blocked.
    StalledDaemon,
    FrozenNode,
    /// The service cannot start on the node, and crashes if it is running there.
    StartFails,
    StopFails,
    DiskHangs,
    DiskFails,
    Standby,
    /// The administrator moves everything off the node.
    Move,
    WitnessLoss,
    /// The service crashes once, wherever it is running.
    Crash,
    DiskFillsUp,
    Pause,
    /// The configuration is changed on all nodes.
    Edit,
}

/// Each kind, whether it happens to one node, and whether it can be repaired.
#[rustfmt::skip]
const KINDS: [(Kind, bool, bool); 18] = {
    use Kind::*;
    [
        (PowerFailure, true, true), (Shutdown, true, true), (PulledCable, true, true), (DeadSwitchPort, true, true),
        (KilledDaemon, true, true), (StalledDaemon, true, true), (FrozenNode, true, true), (StartFails, true, true),
        (StopFails, true, true), (DiskHangs, true, true), (DiskFails, true, true), (Standby, true, true), (Move, true, false),
        (WitnessLoss, false, true), (Crash, false, false), (DiskFillsUp, false, true), (Pause, false, true), (Edit, false, false),
    ]
};

impl Kind {
    pub fn is_of_one_node(self) -> bool {
        KINDS
            .iter()
            .any(|(kind, is_of_one_node, _)| *kind == self && *is_of_one_node)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Incident {
    pub kind: Kind,
    /// The first node is 0. It is also given for the kinds that concern the whole cluster.
    pub node: usize,
    /// It ends after the cluster has reacted. Otherwise it lasts until the end of the schedule.
    pub is_repaired: bool,
}

fn incidents(site: Site) -> Vec<Incident> {
    let mut incidents = Vec::new();
    for (kind, is_of_one_node, can_be_repaired) in KINDS {
        for node in 0..if is_of_one_node { site.nodes } else { 1 } {
            for is_repaired in [false, true] {
                if can_be_repaired || !is_repaired {
                    incidents.push(Incident {
                        kind,
                        node,
                        is_repaired,
                    });
                }
            }
        }
    }
    incidents
}

/// When a second incident comes, counted from the beginning of the first.
#[derive(Clone, Copy, Debug)]
pub struct Moments {
    pub reacting: Duration,
    pub settled: Duration,
}

/// A simulator's schedules for ordinary incidents. Each of them ends by testing whether the cluster can still move a service
/// and fail it over.
pub trait Ordinary: Schedule {
    /// `None` if the site cannot have that incident.
    fn single(site: Site, incident: Incident) -> Option<Self>;

    /// The moments that follow the incident of a schedule from [`Self::single`].
    fn moments(&self) -> Moments;

    /// Such a schedule with a second incident. `None` if that cannot happen, as on a node that is powered off.
    fn followed_by(&self, site: Site, second: Incident, after: Duration) -> Option<Self>;
}

struct Case<S> {
    site: Site,
    /// The incidents in words, without their nodes.
    kinds: String,
    title: String,
    schedule: S,
}

fn singles<S: Ordinary>() -> impl Iterator<Item = Case<S>> + Send {
    let all = sites()
        .into_iter()
        .flat_map(|site| incidents(site).into_iter().map(move |incident| (site, incident)));
    all.filter_map(|(site, incident)| {
        Some(Case {
            site,
            kinds: format!("{:?}", incident.kind),
            title: format!("{site}: {incident}"),
            schedule: S::single(site, incident)?,
        })
    })
}

/// The pairs that begin with a single incident, and whose titles are chosen.
fn pairs_after<S: Ordinary>(first: &Case<S>, is_chosen: impl Fn(&str) -> bool) -> Vec<Case<S>> {
    let site = first.site;
    let moments = LazyCell::new(|| first.schedule.moments());
    let mut pairs = Vec::new();
    for second in incidents(site) {
        for moment in ["reacting", "settled"] {
            let title = format!("{}, {moment}, {second}", first.title);
            if !is_chosen(&title) {
                continue;
            }
            let after = if moment == "reacting" {
                moments.reacting
            } else {
                moments.settled
            };
            if let Some(schedule) = first.schedule.followed_by(site, second, after) {
                let kinds = format!("{}, then {:?}", first.kinds, second.kind);
                pairs.push(Case {
                    site,
                    kinds,
                    title,
                    schedule,
                });
            }
        }
    }
    pairs
}

/// `SIM_ONLY` selects the cases whose titles contain each of its parts, which are separated by commas.
fn is_selected(title: &str) -> bool {
    let only = std::env::var("SIM_ONLY").unwrap_or_default();
    only.split(',').all(|part| title.contains(part))
}

/// Runs every incident alone, and panics if one of them is not survived.
pub fn run_singles<S: Ordinary>() {
    run(
        "single incidents",
        singles::<S>().filter(|case| is_selected(&case.title)),
    );
}

/// The same for one in `one_in` of the pairs. The choice depends only on the title of each pair.
pub fn run_pairs<S: Ordinary>(one_in: u64) {
    let one_in = variable("SIM_ONE_IN").unwrap_or(one_in);
    let is_chosen = |title: &str| {
        let hash = |sum: u64, byte: u8| (sum.rotate_left(23) ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        (title.bytes().fold(0, hash) >> 16).is_multiple_of(one_in) && is_selected(title)
    };
    run(
        "pairs of incidents",
        singles::<S>().flat_map(|first| pairs_after(&first, is_chosen)),
    );
}

/// The failures that have the same violation and the same kinds of incident.
struct Group {
    count: usize,
    sites: BTreeSet<Site>,
    example: String,
}

fn run<S: Ordinary>(what: &str, cases: impl Iterator<Item = Case<S>> + Send) {
    let began = Instant::now();
    let mut count = 0;
    let mut sites = BTreeSet::new();
    let mut groups: BTreeMap<String, Group> = BTreeMap::new();
    let judge = |case: Case<S>| (case.schedule.run().err(), case);
    parallel(cases, judge, |(failure, case)| {
        count += 1;
        sites.insert(case.site);
        if let Some(failure) = failure {
            let path = save(&case, &failure);
            let key = format!("{} after {}", failure.violation, case.kinds);
            let group = groups.entry(key).or_insert_with(|| Group {
                count: 0,
                sites: BTreeSet::new(),
                example: format!("{path}: {}", failure.summary),
            });
            group.count += 1;
            group.sites.insert(case.site);
        }
    });
    for (key, group) in &groups {
        let sites = group.sites.len();
        println!(
            "FAILED: {key}: {} at {sites} sites, such as {}",
            group.count, group.example
        );
    }
    let failed: usize = groups.values().map(|group| group.count).sum();
    println!(
        "ENUMERATED: {}: {count} {what} at {} sites, {failed} failed, in {} s",
        S::SIMULATOR,
        sites.len(),
        began.elapsed().as_secs()
    );
    assert!(count > 0, "no case is selected");
    assert_eq!(failed, 0, "tests/known_failures.txt says how to replay these files");
}

/// Returns the path of the file.
fn save<S: Schedule>(case: &Case<S>, failure: &Failure) -> String {
    let words: Vec<&str> = case
        .title
        .split([' ', ',', ':'])
        .filter(|word| !word.is_empty())
        .collect();
    let name = format!("{}-{}", S::SIMULATOR, words.join("-"));
    known::save("target/ordinary", &name, &[], &case.schedule, failure);
    format!("target/ordinary/{name}")
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} {:?}", self.layout, self.protection)
    }
}

impl fmt::Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let end = if self.is_repaired { " repaired" } else { "" };
        write!(f, "{:?} n{}{end}", self.kind, self.node + 1)
    }
}

#[test]
fn every_two_settings_meet_at_some_site() {
    let settings = |site: &Site| {
        [
            format!("{:?}", site.layout),
            format!("{:?}", site.protection),
            site.networks.to_string(),
            site.fails_back.to_string(),
        ]
    };
    let all: Vec<[String; 4]> = sites().iter().map(settings).collect();
    let values = |at: usize| all.iter().map(|site| &site[at]).collect::<BTreeSet<_>>().len();
    for first in 0..4 {
        for second in 0..first {
            let met: BTreeSet<_> = all.iter().map(|site| (&site[first], &site[second])).collect();
            assert_eq!(met.len(), values(first) * values(second), "{met:?}");
        }
    }
}
