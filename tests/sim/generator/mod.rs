//! The generator of random schedules. A schedule is a site and its incidents, written out in full:
//!
//! ```text
//! seed 17
//! nodes 2
//! features Failback Monitors
//! line n1 10.0.0.1 Filesystem::a db
//! at 40s for 20s: Defect node=n1 script=db defect=StopFails is_present=true
//! at 41.5s: Standby node=n1 set=all
//! at 90s and on: PowerOff node=n2
//! ```
//!
//! * `site`, `file`: the cluster, and its haresources with the edits
//! * `incident`, `notation`: a fault with its end, and how both are written
//! * `menu`: the kinds of incident, whose weights are drawn for each seed
//! * `ending`: the quiet periods after the last incident
//! * `probes`: another ending, which a schedule selects with the line `ending Probes`
//! * `shrink`: simpler schedules

pub mod ending;
mod file;
pub mod incident;
pub mod menu;
pub mod notation;
mod probes;
mod shrink;
pub mod site;

use self::incident::Incident;
use self::menu::Menu;
use self::site::{Feature, Site};
use crate::model::drbd::Drbd;
use crate::model::evidence::Evidence;
use crate::model::{Config, Fault, Invariant, Plan, Sim};
use crate::schedules::{self, Failure};
use crate::written_form;
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::messaging::random::Random;
use std::collections::BTreeSet;
use std::fmt;
use std::panic::{self, AssertUnwindSafe};
use std::str::FromStr;

/// Random choices.
pub trait Dice {
    fn chance(&mut self, percent: u64) -> bool;
    fn index(&mut self, length: usize) -> usize;

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.index(items.len())].clone()
    }
}

impl Dice for Random {
    fn chance(&mut self, percent: u64) -> bool {
        self.below(100) < percent
    }

    fn index(&mut self, length: usize) -> usize {
        self.below(length as u64) as usize
    }
}

/// What follows the last incident.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    Repair,
    Probes,
}

written_form!(Ending: Repair, Probes);

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Schedule {
    /// It decides the delays of packets and scripts, and the last fault of the [`ending`].
    pub seed: u64,
    pub site: Site,
    pub incidents: Vec<Incident>,
    pub ending: Ending,
}

impl Schedule {
    fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.incidents.iter().flat_map(|incident| &incident.faults)
    }

    fn config(&self) -> Config {
        let mut config = self.site.config();
        let is_protected = config.quorum || !config.fencing.is_empty();
        config.strict = config.hb3.is_empty() && (is_protected || !self.faults().any(incident::may_hide_a_live_node));
        let edits_quorum = |fault: &Fault| matches!(fault, Fault::Settings { .. });
        let accepts_loss = |fault: &Fault| matches!(fault, Fault::ForcedMove { .. } | Fault::Override { .. });
        config.must_keep_rows = config.quorum && !self.faults().any(|fault| edits_quorum(fault) || accepts_loss(fault));
        // The invariant on leases knows only one deadtime.
        config.has_leases = !self.faults().any(edits_quorum);
        config
    }

    /// The cluster, with the faults and the ends that have a time.
    pub fn prepare(&self, change: impl FnOnce(&mut Config)) -> Sim {
        let mut config = self.config();
        change(&mut config);
        let mut random = Random::new(self.seed ^ 0x57a27);
        let boots = (0..self.site.nodes).map(|node| (Instant::from_millis(random.below(4) * 1000), Fault::Start(node)));
        let mut faults: Vec<_> = boots
            .chain(self.incidents.iter().flat_map(Incident::timed_faults))
            .collect();
        faults.sort_by_key(|(at, _)| *at);
        let mut sim = Sim::new(self.seed, Plan::new(config, faults));
        if self.site.has(Feature::DrbdFencing) {
            sim.enable_drbd_fencing();
        } else if self.site.has_drbd() {
            sim.drbd = Some(Drbd::default());
        }
        sim
    }

    /// Runs the incidents and the [`ending`] with a modified configuration.
    pub fn simulate(&self, change: impl FnOnce(&mut Config)) -> (Sim, Result<(), Failure>) {
        let mut sim = self.prepare(change);
        sim.findings.seeks_worse = true;
        let last = self
            .incidents
            .iter()
            .flat_map(Incident::timed_faults)
            .map(|(at, _)| at)
            .max();
        let remaining = self.incidents.iter().flat_map(Incident::untimed_ends).collect();
        let run = || {
            sim.run_until(last.unwrap_or_default().max(menu::FIRST_INCIDENT))?;
            match self.ending {
                Ending::Repair => ending::run(&mut sim, self.seed, remaining),
                Ending::Probes => probes::run(&mut sim),
            }
        };
        // The findings have the reason for any other early end.
        if panic::catch_unwind(AssertUnwindSafe(run)).is_err() {
            sim.found(Invariant::Conduct.violated("a panic".to_owned()));
        }
        let finding = sim.findings.fatal.as_ref().or(sim.findings.first_tolerated.as_ref());
        let failure = finding.map(|finding| Failure {
            violation: finding.violation.invariant.to_string(),
            summary: format!("{}, at {} ms", finding.violation.what, finding.at.as_millis()),
            report: finding.report.clone(),
        });
        (sim, failure.map_or(Ok(()), Err))
    }
}

impl schedules::Schedule for Schedule {
    const SIMULATOR: &str = "haresources";
    type Evidence = Evidence;

    fn generate(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x5e_ed0f_91a5);
        let site = Site::random(&mut random);
        let menu = Menu::random(&mut random, &site);
        let count = 2 + random.index(9);
        let every = Duration::from_secs(random.pick(&[3, 10, 10, 25, 60]));
        let incidents = menu
            .incidents(&mut random, &site, every)
            .take(count)
            .flatten()
            .collect();
        Self {
            seed,
            site,
            incidents,
            ending: Ending::Repair,
        }
    }

    fn run(&self) -> Result<Evidence, Failure> {
        let (sim, result) = self.simulate(|_| ());
        result.map(|()| sim.watch.evidence)
    }

    fn varied(&self, variation: u64) -> Self {
        Self {
            seed: self.seed + variation,
            ..self.clone()
        }
    }

    fn ingredients(&self) -> BTreeSet<String> {
        let faults = self.faults().map(incident::ingredient);
        faults.chain(self.site.ingredients()).collect()
    }

    fn without(&self, ingredient: &str) -> Self {
        shrink::without(self, ingredient)
    }

    fn shrunk(&self, fails: &mut dyn FnMut(&Self) -> bool) -> Self {
        shrink::shrunk(self, fails)
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {}\n{}", self.seed, self.site)?;
        if self.ending != Ending::Repair {
            writeln!(f, "ending {}", self.ending)?;
        }
        self.incidents.iter().try_for_each(|incident| writeln!(f, "{incident}"))
    }
}

impl FromStr for Schedule {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut schedule = Self {
            seed: 1,
            site: Site::default(),
            incidents: Vec::new(),
            ending: Ending::Repair,
        };
        for line in text.lines().map(str::trim).filter(|line| !line.is_empty()) {
            let result = match line.split_once(' ') {
                Some(("seed", seed)) => seed
                    .parse()
                    .map(|seed| schedule.seed = seed)
                    .map_err(|_| "invalid seed".to_owned()),
                Some(("ending", word)) => word.parse().map(|ending| schedule.ending = ending),
                Some(("at", _)) => line.parse().map(|incident| schedule.incidents.push(incident)),
                Some(_) | None => schedule.site.read(line),
            };
            result.map_err(|why| format!("\"{line}\": {why}"))?;
        }
        if schedule.site.is_valid() {
            Ok(schedule)
        } else {
            Err("the site is invalid".to_owned())
        }
    }
}
