//! The ordinary sites and incidents of [`crate::schedules::enumeration`], with haresources.

use crate::generator::Schedule;
use crate::generator::incident::Incident as Timed;
use crate::generator::menu::FIRST_INCIDENT;
use crate::generator::site::Feature;
use crate::generator::{Ending, ending};
use crate::model::defect::{Defect, DiskFault};
use crate::model::machine::script_of;
use crate::model::plan::{ALL_KILLED, Victim};
use crate::model::{Fault, Sim};
use crate::schedules::enumeration::{self, Incident, Kind, Layout, Moments, Ordinary, Protection, Site};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::groups::Set;

/// A fault that is repaired lasts this long. By then, the cluster has dealt with the loss of a node.
const REPAIRED_AFTER: Duration = Duration::from_secs(30);
/// The precision with which the beginning of a reaction is found.
const TICK: Duration = Duration::from_millis(10);

/// The lines of haresources.
fn lines(site: Site) -> &'static [&'static str] {
    match (site.layout, site.nodes, site.networks) {
        (Layout::Address, ..) => &["n1 10.0.0.1"],
        (Layout::Service, ..) => &["n1 10.0.0.1 db"],
        (Layout::Database, 2, _) => &["n1 10.0.0.1 drbddisk::r0 Filesystem::a db"],
        (Layout::Database, ..) => &["n1 10.0.0.1 LVM Filesystem::a db"],
        (Layout::ServiceOnEachNode, ..) => &["n1 10.0.0.1 db", "n2 10.0.0.2 web"],
        (Layout::SeveralLines, _, 1) => &["n1 10.0.0.1 Filesystem::a db", "n1 app"],
        (Layout::SeveralLines, ..) => &["n1 10.0.0.1", "n1 Filesystem::a", "n1 db"],
        (Layout::SharedDaemon, _, 1) => &["n1 10.0.0.1 Filesystem::a nfs", "n1 10.0.0.2 ZFS nfs"],
        (Layout::SharedDaemon, ..) => &["n1 10.0.0.1 Filesystem::a nfs", "n2 10.0.0.2 ZFS nfs"],
    }
}

/// The edit gives the database an argument, or else adds an address.
fn edited(line: &str) -> String {
    if line.ends_with(" db") {
        return format!("{line}::new");
    }
    if line.ends_with("10.0.0.1") || line.ends_with(" nfs") {
        return line.replace("10.0.0.1", "10.0.0.1 10.0.1.1");
    }
    line.to_owned()
}

fn quiet_schedule(site: Site) -> Schedule {
    let mut text = format!("nodes {}\n", site.nodes);
    for line in lines(site) {
        text += &format!("line {line}\n");
    }
    text += "edit\n";
    for line in lines(site) {
        text += &format!("line {}\n", edited(line));
    }
    let mut schedule: Schedule = text.parse().expect("the site is valid");
    schedule.ending = Ending::Probes;
    let features = [
        (Feature::SetupTimers, true),
        (Feature::DefaultTimeout, true),
        (Feature::Monitors, true),
        (Feature::SecondNetwork, site.networks == 2),
        (Feature::Failback, site.fails_back),
        (Feature::Device, site.protection == Protection::Devices),
        (
            Feature::Quorum,
            matches!(site.protection, Protection::Witness | Protection::Quorum),
        ),
        (Feature::DrbdFencing, true),
    ];
    for (feature, is_present) in features {
        if is_present {
            schedule.site.features.insert(feature);
        }
    }
    schedule.site.drop_useless_features();
    schedule
}

/// The line that has the site's main service, and the script of that.
fn service(site: Site) -> Option<(usize, String)> {
    let mut last_words = lines(site).iter().filter_map(|line| line.rsplit(' ').next());
    let group = last_words.position(|word| ["db", "nfs"].contains(&word))?;
    let script = lines(site)[group].rsplit(' ').next()?;
    Some((group, script_of(script).to_owned()))
}

/// `None` if the site lacks what the incident would affect.
fn faults(site: Site, incident: Incident) -> Option<Vec<Fault>> {
    let node = incident.node;
    let group = service(site).map_or(0, |(group, _)| group);
    let script = service(site).map(|(_, script)| script);
    let defect = |defect| {
        Some(Fault::Defect {
            node,
            script: script.clone()?,
            defect,
            is_present: true,
        })
    };
    let disk_fault = |fault| {
        let has_disk = lines(site).iter().any(|line| line.contains("Filesystem"));
        has_disk.then(|| Fault::DataDisk {
            node,
            script: "Filesystem".to_owned(),
            fault,
            is_present: true,
        })
    };
    let filter = |outbound| Fault::Filter {
        node,
        outbound,
        is_cut: true,
    };
    let lost_address = |node| Fault::AddressDeleted {
        node,
        group,
        seen: true,
    };
    Some(match incident.kind {
        Kind::PowerFailure => vec![Fault::Breakdown(node)],
        Kind::Shutdown => vec![Fault::Stop(node)],
        Kind::PulledCable => vec![Fault::Unplug(node)],
        Kind::DeadSwitchPort => vec![filter(false), filter(true)],
        Kind::KilledDaemon if incident.is_repaired => vec![Fault::Kill {
            node,
            victim: Victim::Master,
            steps: 0,
        }],
        Kind::KilledDaemon => vec![Fault::DaemonDies {
            node,
            back_after: ALL_KILLED,
        }],
        Kind::StalledDaemon => vec![Fault::MasterStalls(node)],
        Kind::FrozenNode => vec![Fault::Freeze(node)],
        Kind::StartFails => vec![defect(Defect::StartFails)?, Fault::DiesOn { node, script: script? }],
        Kind::StopFails => vec![defect(Defect::StopFails)?],
        Kind::DiskHangs => vec![disk_fault(DiskFault::Hangs)?],
        Kind::DiskFails => vec![disk_fault(DiskFault::Fails)?],
        Kind::DiskFillsUp => vec![disk_fault(DiskFault::IsFull)?],
        Kind::Standby => vec![Fault::EnterStandby { by: node, node }],
        Kind::Move => vec![Fault::Standby(node, Set::ALL)],
        Kind::WitnessLoss if site.protection == Protection::Witness => vec![Fault::WitnessOff],
        Kind::WitnessLoss => return None,
        Kind::Crash => match script {
            Some(script) => vec![Fault::Dies { script }],
            None => (0..site.nodes).map(lost_address).collect(),
        },
        Kind::Pause => vec![Fault::Pause { by: 0, group }],
        Kind::Edit => vec![Fault::Reload(1)],
    })
}

fn timed(site: Site, incident: Incident, at: Instant) -> Option<Timed> {
    let mut timed = Timed {
        at,
        lasting: None,
        faults: faults(site, incident)?,
    };
    if incident.is_repaired && timed.has_end() {
        timed.lasting = Some(REPAIRED_AFTER);
    }
    Some(timed)
}

/// The number of starts, stops and resets so far.
fn reactions(sim: &Sim) -> u64 {
    sim.starts() + sim.stops() + sim.resets()
}

impl Ordinary for Schedule {
    fn single(site: Site, incident: Incident) -> Option<Self> {
        let mut schedule = quiet_schedule(site);
        schedule.incidents.push(timed(site, incident, FIRST_INCIDENT)?);
        Some(schedule)
    }

    /// The reaction begins with the first start, stop or reset. If there is none, the nodes are still waiting for deadtime.
    fn moments(&self) -> Moments {
        let mut sim = self.prepare(|_| ());
        sim.findings.seeks_worse = true;
        let end = FIRST_INCIDENT + REPAIRED_AFTER;
        let mut reacting = sim.config.deadtime / 2;
        // A violation is reported by the single incident.
        let _ = sim.run_until(FIRST_INCIDENT - TICK);
        let before = reactions(&sim);
        while sim.now() < end && sim.run_for(TICK).is_ok() {
            if reactions(&sim) > before {
                reacting = sim.now() - FIRST_INCIDENT + TICK;
                break;
            }
        }
        let _ = sim.run_until(end).and_then(|()| ending::settle(&mut sim));
        Moments {
            reacting,
            settled: sim.now() - FIRST_INCIDENT,
        }
    }

    fn followed_by(&self, site: Site, second: Incident, after: Duration) -> Option<Self> {
        let first = &self.incidents[0];
        let timed = timed(site, second, first.at + after)?;
        let is_in_force = first.has_end() && first.lasting.is_none_or(|lasting| after <= lasting);
        let is_off = first.lasting.is_none() && first.faults == [Fault::Breakdown(second.node)];
        if (is_in_force && timed.faults == first.faults) || (is_off && second.kind.is_of_one_node()) {
            return None;
        }
        let mut schedule = self.clone();
        schedule.incidents.push(timed);
        Some(schedule)
    }
}

#[test]
fn every_single_incident_is_survived() {
    enumeration::run_singles::<Schedule>();
}

#[test]
fn a_sample_of_the_pairs_is_survived() {
    enumeration::run_pairs::<Schedule>(1200);
}

#[test]
#[ignore = "long: every pair of ordinary incidents"]
fn every_pair_of_incidents_is_survived() {
    enumeration::run_pairs::<Schedule>(1);
}
