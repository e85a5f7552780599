//! The ordinary sites as CIBs, and their incidents as steps.
//!
//! A repair includes the cleanup with which an administrator would end it, because a failed start bans a resource until then.

use crate::case::Case;
use crate::feature::Feature;
use crate::schedules::enumeration::{self, Incident, Kind, Layout, Moments, Ordinary, Protection, Site};
use crate::site::Part;
use crate::step::Step::{self, *};
use crate::step::{Steps, Who};
use std::time::Duration;

/// The most events by which an incident follows another to which the cluster is reacting.
const REACTION: u64 = 60;

/// In seconds. Most stops fit into this, and the others end with a reset.
const STOP_WITHIN: u64 = 20;

/// What a layout consists of.
struct Resources {
    primitives: &'static [&'static str],
    parts: &'static [Part],
    /// The last resource of each family. The first family prefers the first node, and so on.
    families: &'static [&'static str],
    service: &'static str,
    storage: Option<&'static str>,
}

#[rustfmt::skip]
fn resources(site: Site) -> Resources {
    use Part::*;
    let (primitives, parts, families, service, storage): (&[_], &[_], &[_], _, _) = match (site.layout, site.nodes) {
        (Layout::Address, _)           => (&["ip"],                             &[],                          &["ip"],                 "ip",  None),
        (Layout::Service, _)           => (&["ip", "app"],                      &[Service],                   &["app"],                "app", None),
        (Layout::Database, 2)          => (&["db", "web", "ip"],                &[Database, DatabaseAddress], &["web"],                "web", Some("db")),
        (Layout::Database, _)          => (&["fs", "ip", "app"],                &[Group],                     &["app"],                "app", Some("fs")),
        (Layout::ServiceOnEachNode, 2) => (&["ip", "app", "web"],               &[Service],                   &["app", "web"],         "app", None),
        (Layout::ServiceOnEachNode, _) => (&["ip", "app", "web", "mail"],       &[Service],                   &["app", "web", "mail"], "app", None),
        (Layout::SeveralLines, _)      => (&["fs", "ip", "app"],                &[Chain],                     &["app"],                "app", Some("fs")),
        (Layout::SharedDaemon, _)      => (&["disk", "fs", "ip", "fs2", "ip2"], &[Targets],                   &["ip", "ip2"],          "ip",  Some("fs")),
    };
    Resources { primitives, parts, families, service, storage }
}

fn features(site: Site) -> Vec<Feature> {
    let resources = resources(site);
    let mut features = Vec::new();
    if site.protection == Protection::None {
        let properties = [("no-quorum-policy", "ignore"), ("stonith-enabled", "false")];
        features.extend(properties.map(|(name, value)| Feature::Property { name, value }));
    }
    for &rsc in resources.primitives {
        features.push(Feature::Resource {
            rsc,
            on_fail: "restart",
            meta: "migration-threshold=3",
        });
    }
    features.extend(resources.parts.iter().copied().map(Feature::Part));
    for (node, &rsc) in resources.families.iter().enumerate() {
        features.push(Feature::Prefer { rsc, node, score: 100 });
    }
    features.push(Feature::Stickiness(if site.fails_back { 1 } else { 1000 }));
    features.push(Feature::NeedsStorage);
    if matches!(site.protection, Protection::Witness | Protection::Quorum) {
        features.push(Feature::QuorumProtocol {
            stop_within: STOP_WITHIN,
            keeps_device: false,
        });
    }
    features
}

/// The steps with which an incident begins, and those that repair it. `None` if the site cannot have it.
fn steps(site: Site, incident: Incident) -> Option<(Vec<Step>, Vec<Step>)> {
    let Resources {
        families,
        service,
        storage,
        ..
    } = resources(site);
    let node = Who::Node(incident.node);
    let broken = |rsc, on| (vec![Break(rsc, on)], vec![Repair(rsc, "start", on), Cleanup]);
    let has_third_voter = site.nodes > 2 || site.protection == Protection::Witness;
    Some(match incident.kind {
        Kind::PowerFailure => (vec![Destroy(node)], vec![PowerOn(node)]),
        Kind::Shutdown if incident.is_repaired => (vec![Reboot(node)], vec![]),
        Kind::Shutdown => (vec![Shutdown(node)], vec![]),
        Kind::PulledCable if site.networks == 1 => (vec![Isolate(node), Unplug(node)], vec![PlugIn(node)]),
        Kind::PulledCable => (vec![Unplug(node)], vec![PlugIn(node)]),
        Kind::DeadSwitchPort if site.networks == 1 => (vec![Isolate(node)], vec![PlugIn(node)]),
        // With a second network, crmd either takes this for a pulled cable, or lacks the third host to detect it.
        Kind::DeadSwitchPort => return None,
        Kind::KilledDaemon if incident.is_repaired => (vec![KillCrmd(node, 50)], vec![]),
        Kind::KilledDaemon => (vec![KillDaemon(node)], vec![]),
        Kind::StalledDaemon if incident.is_repaired => (vec![StallLrmd(node, 30_000)], vec![]),
        Kind::StalledDaemon => (vec![StallLrmd(node, u64::MAX)], vec![]),
        Kind::FrozenNode => (vec![Freeze(node)], vec![Thaw(node)]),
        Kind::StartFails => broken(service, Some(node)),
        Kind::StopFails => (
            vec![StopsFail(service, Some(node), None)],
            vec![Repair(service, "stop", Some(node)), Cleanup],
        ),
        Kind::DiskHangs => {
            let rsc = storage?;
            (
                vec![DiskHangs(rsc, node)],
                vec![Repair(rsc, "disk", Some(node)), Cleanup],
            )
        }
        Kind::DiskFails => broken(storage?, Some(node)),
        Kind::Standby => (vec![Standby(node, true)], vec![Standby(node, false)]),
        Kind::Move => (families.iter().map(|rsc| MoveFrom(rsc, node)).collect(), vec![]),
        Kind::WitnessLoss if site.protection == Protection::Witness => (vec![WitnessOff], vec![WitnessOn]),
        Kind::WitnessLoss => return None,
        Kind::Crash => (vec![Crash(service)], vec![]),
        // The data follows the service, which therefore starts on no node.
        Kind::DiskFillsUp => storage.map(|_| broken(service, None))?,
        // The crm has two ways to pause a service, and each site uses one.
        Kind::Pause if has_third_voter => (vec![Unmanage(service, true)], vec![Unmanage(service, false)]),
        Kind::Pause => (
            vec![Switch("maintenance-mode", true)],
            vec![Switch("maintenance-mode", false)],
        ),
        Kind::Edit => (vec![ChangeParameter(service)], vec![]),
    })
}

/// The steps, followed by a quiet period.
fn period(steps: Vec<Step>) -> Steps {
    let rest = (!steps.is_empty()).then_some(Rest);
    steps.into_iter().chain(rest).map(|step| (0, step)).collect()
}

fn timeline(site: Site, incident: Incident) -> Option<Steps> {
    let (beginning, repair) = steps(site, incident)?;
    let mut timeline = period(beginning);
    if incident.is_repaired {
        timeline.extend(period(repair));
    }
    Some(timeline)
}

/// Whether the cluster can still do its job.
fn final_tests(site: Site) -> [(u64, Step); 4] {
    let service = resources(site).service;
    [(0, TestMove(service)), (0, Rest), (0, TestFailover(service)), (0, End)]
}

/// A number that depends on all of the text.
fn checksum(text: &str) -> u64 {
    let mix = |sum: u64, byte: u8| (sum.rotate_left(23) ^ u64::from(byte)).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    text.bytes().fold(0, mix) >> 40
}

/// Each of two incidents may last or be repaired. For each site, pair and moment, only one of those combinations is run,
/// because all of them would take hours. `first` is the first step of the first incident.
fn is_chosen(site: Site, first: Step, is_first_repaired: bool, second: Incident, after: Duration) -> bool {
    let choice = checksum(&format!("{site} {first} {:?} {} {after:?}", second.kind, second.node));
    let fits = |beginning: Step, is_repaired: bool, bit: u64| {
        let has_one_form = matches!(
            beginning,
            Shutdown(_)
                | Reboot(_)
                | KillDaemon(_)
                | KillCrmd(..)
                | StallLrmd(..)
                | MoveFrom(..)
                | Crash(_)
                | ChangeParameter(_)
        );
        has_one_form || is_repaired == (choice & bit != 0)
    };
    let fits_second = |(beginning, _): (Vec<Step>, _)| fits(beginning[0], second.is_repaired, 2);
    fits(first, is_first_repaired, 1) && steps(site, second).is_some_and(fits_second)
}

impl Ordinary for Case {
    fn single(site: Site, incident: Incident) -> Option<Self> {
        let mut case = Self {
            nodes: site.nodes,
            seed: 0,
            features: features(site),
            steps: timeline(site, incident)?,
        };
        case.steps.extend(final_tests(site));
        case.seed = checksum(&case.to_string());
        Some(case)
    }

    /// A schedule counts events and quiet periods rather than time, so these only tell the two moments apart.
    fn moments(&self) -> Moments {
        Moments {
            reacting: Duration::ZERO,
            settled: Duration::MAX,
        }
    }

    fn followed_by(&self, site: Site, second: Incident, after: Duration) -> Option<Self> {
        let mut case = self.clone();
        case.steps.truncate(case.steps.len() - final_tests(site).len());
        let mut later = timeline(site, second)?;
        let is_reacting = after.is_zero();
        let end_of_beginning = |steps: &Steps| steps.iter().position(|(_, step)| *step == Rest);
        let first_end = end_of_beginning(&case.steps)?;
        let is_first_repaired = first_end + 1 < case.steps.len();
        let is_in_force = is_reacting || !is_first_repaired;
        let node = Who::Node(second.node);
        let first = case.steps[0].1;
        let is_off = first == Destroy(node) || (first == Shutdown(node) && !is_reacting);
        let is_impossible = is_in_force && is_off && second.kind.is_of_one_node();
        if is_impossible || !is_chosen(site, first, is_first_repaired, second, after) {
            return None;
        }
        if is_reacting {
            let repair = later.split_off(end_of_beginning(&later)? + 1);
            later[0].0 = 1 + (self.seed + second.kind as u64 * 7 + second.node as u64) % REACTION;
            case.steps.splice(first_end..=first_end, later);
            case.steps.extend(repair);
        } else {
            case.steps.extend(later);
        }
        case.steps.extend(final_tests(site));
        case.seed = checksum(&case.to_string());
        Some(case)
    }
}

#[test]
fn every_single_incident_is_survived() {
    enumeration::run_singles::<Case>();
}

#[test]
fn a_sample_of_the_pairs_is_survived() {
    enumeration::run_pairs::<Case>(600);
}

#[test]
#[ignore = "long: runs every pair of ordinary incidents"]
fn every_pair_of_incidents_is_survived() {
    enumeration::run_pairs::<Case>(1);
}
