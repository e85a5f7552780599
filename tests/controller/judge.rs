//! What must hold once the cluster has come to rest. [`crate::world`] checks what must hold at every moment.

mod coverage;
mod harm;
mod limits;
mod observer;
mod partition;
mod progress;
mod symptoms;

pub use coverage::{Check, Coverage};
pub use limits::Disturbance;
pub use observer::Observer;

use crate::cluster::Cluster;
use crate::cluster::voting::Voter;
use crate::site::{AMPLE, CLONES, MONITOR_SECONDS, Rule, Setting, Site, node_of};
use crate::step::{Step, Who};
use crate::violation::Violation;
use crate::world::Role;
use ha_crm_model::policy::input::Role as Shown;
use ha_crm_model::policy::{history, unpack};
use std::collections::BTreeMap;

/// A cluster is at rest after this many milliseconds without an event. By then, every monitor has run.
const AT_REST: u64 = 2 * MONITOR_SECONDS * 1000 + 2000;
/// Longer than the escalation of a shutdown.
const LONGEST: u64 = 40 * 60 * 1000;

/// Runs a schedule, repairs everything, and judges the result.
pub fn run(site: &Site, seed: u64, schedule: &[(u64, Step)]) -> Result<(), Violation> {
    let mut cluster = Cluster::running(site.clone(), seed)?;
    crate::start_tracing();
    cluster.judge(schedule)
}

impl Cluster {
    pub fn judge(&mut self, schedule: &[(u64, Step)]) -> Result<(), Violation> {
        self.observer.is_on = true;
        let mut taken = Vec::new();
        let unrepaired = schedule.strip_suffix(&[(0, Step::End)]);
        for part in unrepaired.unwrap_or(schedule).split(|(_, step)| *step == Step::Rest) {
            self.follow(part);
            taken.extend(part.iter().map(|(_, step)| *step));
            self.rest()?;
            self.count_progress(taken.last() == Some(&Step::Reconnect));
            self.count_harm(taken.last() == Some(&Step::Return));
            self.check_causes(&taken)?;
        }
        if unrepaired.is_some() {
            return Ok(());
        }
        let result = self.recover();
        self.check_resets(&taken)?;
        result?;
        let (judged, faults) = (&mut self.observer.judged, &self.world.faults);
        judged.insert(Check::Safety);
        judged.extend(faults.has_stop_failed.then_some(Check::LastingStopFailure));
        judged.extend((!faults.timed_out.is_empty()).then_some(Check::Timeout));
        Ok(())
    }

    /// A quiet period. Nothing is repaired until every service that can run is running.
    pub fn rest(&mut self) -> Result<(), Violation> {
        self.settle()?;
        if !self.observer.progress.is_pending() {
            return Ok(());
        }
        let is_done = self.run_until(LONGEST, |c| !c.observer.progress.is_pending());
        if !is_done {
            self.world.violate(Violation::NeverAtRest);
        }
        self.settle()
    }

    /// An outage, a fencing or a reset needs a step that can cause one.
    fn check_causes(&mut self, steps: &[Step]) -> Result<(), Violation> {
        // Without stickiness, the policy is free to rebalance while a history is missing.
        let may_stop = self.site.stickiness == 0 || steps.iter().any(|step| step.may_stop());
        if !may_stop && let Some(outage) = self.world.outages.first() {
            return Err(Violation::OutageWithoutFault(outage.clone()));
        }
        if !steps.iter().any(|step| step.may_fence()) {
            if self.site.has_device() {
                self.observer.judged.insert(Check::NoFencing);
            }
            if let Some(node) = self.fenced.first() {
                return Err(Violation::FencedWithoutCause(*node));
            }
        }
        self.check_resets(steps)
    }

    fn check_resets(&mut self, steps: &[Step]) -> Result<(), Violation> {
        let Some(stop_within) = self.site.stop_within else {
            return Ok(());
        };
        // A destroyed node may have taken the survivor's lease with it.
        if self.observer.has_lost_quorum && stop_within != AMPLE || steps.iter().any(|step| step.may_reset(&self.site))
        {
            return Ok(());
        }
        self.observer.judged.insert(Check::NoReset);
        match self.self_resets.first() {
            Some(node) => Err(Violation::ResetWithoutCause(*node)),
            None => Ok(()),
        }
    }

    /// A cluster that has loaded its configuration and started all resources.
    pub fn running(site: Site, seed: u64) -> Result<Self, Violation> {
        let mut cluster = Self::new(site, seed);
        cluster.start()?;
        Ok(cluster)
    }

    /// Loads the configuration into a new cluster, and waits until all resources are running.
    pub fn start(&mut self) -> Result<(), Violation> {
        self.run_until(15_000, |_| false);
        self.take(Step::Restore);
        self.settle()?;
        self.check_running()?;
        self.world.outages.clear();
        Ok(())
    }

    /// Runs until nothing happens any more. A cluster that is cut apart or incomplete need not come to rest.
    pub fn settle(&mut self) -> Result<(), Violation> {
        let is_whole = !self.is_any_link_cut() && self.world.powered.len() + self.kept_off.len() == self.site.nodes;
        let limit = if is_whole { LONGEST } else { 6 * AT_REST };
        // The fencing delay passes without an event.
        let delay = self.site.stop_within.map_or(0, |seconds| (seconds + 20) * 1000);
        let quiet = |c: &Self| {
            AT_REST
                + if c.voters.iter().any(Voter::is_waiting) {
                    delay
                } else {
                    0
                }
        };
        let has_settled = self.run_until(limit + delay, |c| {
            c.now > c.last_event_at + quiet(c) && !c.is_shutting_down() && !c.is_agent_hanging()
        });
        match self.world.violation.clone() {
            Some(violation) => Err(violation),
            None if is_whole && !has_settled => Err(Violation::NeverAtRest),
            None => Ok(()),
        }
    }

    /// Boots the nodes that are off until all stay up.
    fn boot_all(&mut self) -> Result<(), Violation> {
        for _ in 0..=self.site.nodes {
            (0..self.site.nodes).for_each(|node| self.boot(node));
            self.settle()?;
            if self.world.powered.len() + self.kept_off.len() == self.site.nodes {
                return Ok(());
            }
        }
        Err(Violation::EndlessFencing)
    }

    /// Ends all faults and undoes the operator's changes. Everything must then run, at the latest after a cleanup.
    pub fn recover(&mut self) -> Result<(), Violation> {
        self.device_failures = 0;
        self.world.faults.repair();
        self.take(Step::Heal);
        self.revive_all();
        if !self.destroyed.is_empty() {
            self.take(Step::Return);
        }
        if self.site.stop_within.is_some() {
            self.kept_off.clear();
            self.voters.iter_mut().for_each(|voter| voter.lacks_watchdog = false);
            self.take(Step::SetEverywhere(Setting::Original));
            self.boot_all()?;
        }
        // One node may stay dead if the others can do without it.
        let is_dispensable = self.site.nodes > 3 || self.site.nodes == 3 && self.site.rules.len() < 2;
        let dead = (0..self.site.nodes).find(|node| !self.world.powered.contains(node));
        self.boot_all_but(dead.filter(|_| is_dispensable && !self.site.has("shutdown-lock", "true")))?;
        self.take(Step::RestoreAll);
        self.boot_all()?;
        if self.world.has_failures {
            self.check_status(false)?;
            self.take(Step::Cleanup);
            self.boot_all()?;
        }
        if let Some(node) = self.contested_lock() {
            self.take(Step::Refresh(Some(Who::Node(node))));
            self.boot_all()?;
        }
        self.check_status(true)?;
        if let Some(place) = self.world.doomed.first() {
            return Err(Violation::SurvivesSelfFencing(place.clone()));
        }
        self.check_running()?;
        match (0..self.site.nodes).find(|node| self.waiting_tools(*node) > 0) {
            Some(node) => Err(Violation::ToolUnanswered(node)),
            None => Ok(()),
        }
    }

    /// The node to which a shutdown lock ties a resource, if a rival is running there. The operator must release it.
    fn contested_lock(&self) -> Option<usize> {
        let mut pairs = self.site.rules.iter().flat_map(|rule| match *rule {
            Rule::Apart(one, other) => vec![(one, other), (other, one)],
            _ => Vec::new(),
        });
        pairs.find_map(|(rsc, rival)| {
            let node = *self.world.nodes_of(rival, Role::Running).first()?;
            let lock = format!("nodes-uuid-{node}-shutdown-lock-{rsc}");
            let mut entries = self.controller(node)?.cib().section("nodes")?.walk();
            entries.any(|entry| entry.id() == lock).then_some(node)
        })
    }

    fn boot_all_but(&mut self, node: Option<usize>) -> Result<(), Violation> {
        self.kept_off.extend(node);
        self.boot_all()
    }

    /// What a node's CIB shows for each resource on each online node: its role, and whether it has failed or is blocked.
    fn shown(&self, on: usize) -> BTreeMap<(String, usize), (Role, bool, bool)> {
        let Some(controller) = self.controller(on) else {
            return BTreeMap::new();
        };
        let mut input = unpack::unpack(controller.cib(), self.clock(on).wall);
        let state = history::read(controller.cib(), &mut input);
        let active = state
            .on
            .iter()
            .filter(|((_, n), here)| input.nodes[*n].online && here.role != Shown::Stopped);
        active
            .map(|((r, n), here)| {
                let role = if here.role == Shown::Master {
                    Role::Promoted
                } else {
                    Role::Running
                };
                let place = (input.resources[*r].plain.clone(), node_of(&input.nodes[*n].uname));
                (place, (role, here.failed, here.blocked))
            })
            .collect()
    }

    /// Notes the failures that block a resource, unless this step is a reason to lift the block.
    pub fn note_blocks(&mut self, step: Step) {
        let is_at_rest = self.now > self.last_event_at + 5000;
        if !step.keeps_blocks() {
            return self.world.blocked.clear();
        }
        if !is_at_rest {
            return;
        }
        for node in 0..self.site.nodes {
            let blocked = self
                .shown(node)
                .into_iter()
                .filter(|((_, on), (.., blocked))| *on == node && *blocked);
            let places = blocked.map(|(place, _)| place).filter(|(rsc, _)| self.site.blocks(rsc));
            self.world.blocked.extend(places);
        }
        if !self.world.blocked.is_empty() {
            self.observer.judged.insert(Check::Block);
        }
    }

    /// Every node shows the resources where they are. Before a cleanup, a copy that is shown as failed may be in any
    /// state, and so may a machine whose migration a blocked resource may have left unfinished.
    fn check_status(&self, is_clean: bool) -> Result<(), Violation> {
        for &on in &self.world.powered {
            let shown = self.shown(on);
            let is_blocked = shown.values().any(|(.., blocked)| *blocked);
            let checked = self
                .site
                .resources
                .iter()
                .filter(|rsc| is_clean || !is_blocked || !rsc.starts_with("vm"));
            for (rsc, &node) in checked.flat_map(|rsc| self.world.powered.iter().map(move |n| (rsc, n))) {
                let stopped = (Role::Stopped, false, false);
                let (role, failed, _) = shown.get(&((*rsc).to_owned(), node)).copied().unwrap_or(stopped);
                let really = self.world.role(rsc, node);
                if failed && is_clean || !failed && role != really {
                    return Err(Violation::WrongStatus {
                        on,
                        place: (rsc.to_string(), node),
                        shown: role,
                        is_shown_failed: failed,
                        real: really,
                    });
                }
            }
        }
        Ok(())
    }

    /// Every resource runs, and every constraint holds.
    pub fn check_running(&self) -> Result<(), Violation> {
        let nodes = |rsc| self.world.nodes_of(rsc, Role::Running);
        for rsc in &self.site.resources {
            let wanted = if CLONES.contains(rsc) {
                self.world.powered.len()
            } else {
                1
            };
            if nodes(rsc).len() != wanted {
                return Err(Violation::MissingAfterRepair { rsc, nodes: nodes(rsc) });
            }
        }
        for rule in &self.site.rules {
            let holds = match *rule {
                Rule::Needs(rsc, on) => nodes(on).contains(&nodes(rsc)[0]),
                Rule::NeedsPromoted(rsc, on) => self.world.nodes_of(on, Role::Promoted) == nodes(rsc),
                Rule::Apart(one, other) => nodes(one) != nodes(other),
                Rule::Banned(rsc, node) => nodes(rsc) != [node],
                Rule::After(..) => true,
            };
            if !holds {
                return Err(Violation::BrokenRule(*rule));
            }
        }
        Ok(())
    }
}
