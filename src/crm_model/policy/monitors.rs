//! Recurring monitors: which of them start, and which are cancelled.

use super::graph::{Act, IMPLIES_THEN, Kind, RUNNABLE};
use super::history::fail_count;
use super::input::{NodeIndex, Operation, ResourceIndex, Role, Verb};
use super::managed::is_blocked;
use super::steps::Steps;
use crate::cib::Score;
use ha_base::time::Duration;

impl Steps<'_> {
    /// Schedules exactly the recurring monitors that are configured for the resource's next role.
    pub fn monitors(&mut self, r: ResourceIndex) {
        let (input, state) = (self.input, self.state);
        let Some(primitive) = input.primitive(r) else { return };
        let rsc = &input.resources[r];
        for n in state.running_on(r) {
            let here = &state.on[&(r, n)];
            if here.changed || here.reloads || !here.changed_monitors.is_empty() {
                self.clear_failures(r, n);
            }
            self.cancel(r, n);
        }
        self.monitors_of_stopped(r);
        let Some(n) = self.places.node[r] else { return };
        let node = &input.nodes[n];
        let role = self.places.role[r];
        let blocked = is_blocked(input, state, r);
        if role == Role::Stopped || rsc.orphan || rsc.maintenance || node.maintenance || blocked {
            return;
        }
        // A resource that is only stopped because it was multiply active has no start.
        let Some(start) = self.graph.find(r, Kind::Do(Verb::Start), n) else {
            return;
        };
        let promote = self.graph.find(r, Kind::Do(Verb::Promote), n);
        let demotes = self.graph.of(r, Verb::Demote);
        let reload = self.graph.find(r, Kind::Reload, n);
        let reloads = reload.is_some_and(|a| !self.graph.acts[a].optional);
        let here = state.on.get(&(r, n));
        // Maintenance has interrupted its migration, so a monitor would report a failure on the node that it has left.
        if here.is_some_and(|h| h.sent.is_some()) && !self.graph.acts[start].managed {
            return;
        }
        for op in primitive.operations.iter().filter(|o| recurs(o) && fits(o, role)) {
            let key = ("monitor".to_owned(), op.interval);
            let known = here.is_some_and(|h| h.recurring.contains(&key) && !h.changed_monitors.contains(&key));
            let mut act = Act::new(Kind::Monitor(op.interval), Some(r), Some(n));
            act.optional = known && self.graph.acts[start].optional && !reloads;
            act.runnable = node.online && !node.unclean;
            let act = self.graph.add(act);
            if let Some(reload) = reload {
                self.graph.edge(reload, act, 0);
            }
            // An unmanaged resource keeps running regardless of the resources that it is ordered after.
            let tied = self.graph.acts[start].managed || !self.graph.acts[start].runnable;
            self.graph
                .edge(start, act, if tied { IMPLIES_THEN | RUNNABLE } else { 0 });
            if let Some(promote) = promote.filter(|_| role == Role::Master) {
                self.graph.edge(promote, act, RUNNABLE);
            }
            for demote in demotes.iter().filter(|_| role != Role::Master) {
                let bits = if self.graph.acts[*demote].managed { RUNNABLE } else { 0 };
                self.graph.edge(*demote, act, bits);
            }
        }
    }

    /// A monitor with role=Stopped runs where the resource should be inactive, and is cancelled where it will start.
    fn monitors_of_stopped(&mut self, r: ResourceIndex) {
        let (input, state) = (self.input, self.state);
        let Some(primitive) = input.primitive(r) else { return };
        let of_stopped = |o: &&Operation| recurs(o) && o.role == Some(Role::Stopped);
        let rsc = &input.resources[r];
        if is_blocked(input, state, r) || rsc.orphan || rsc.maintenance {
            return;
        }
        for op in primitive.operations.iter().filter(of_stopped) {
            for (n, node) in input.nodes.indexed() {
                if !node.online || node.ping || node.pending || node.unclean || node.maintenance {
                    continue;
                }
                let key = ("monitor".to_owned(), op.interval);
                let here = state.on.get(&(r, n));
                let known = here.is_some_and(|h| h.recurring.contains(&key) && !h.changed_monitors.contains(&key));
                if self.places.node[r] == Some(n) && self.places.role[r] != Role::Stopped {
                    let mut act = Act::new(Kind::Cancel(op.interval), Some(r), Some(n));
                    act.optional = !known;
                    let cancel = self.graph.add(act);
                    for start in self.graph.of(r, Verb::Start) {
                        self.graph.edge(cancel, start, 0);
                    }
                    continue;
                }
                let mut act = Act::new(Kind::Monitor(op.interval), Some(r), Some(n));
                let stop = self.graph.find(r, Kind::Do(Verb::Stop), n);
                let stops = stop.is_some_and(|s| !self.graph.acts[s].optional);
                act.optional = known && !stops;
                let monitor = self.graph.add(act);
                let stop = stop.filter(|s| self.graph.acts[*s].managed);
                for before in stop.into_iter().chain(self.graph.find(r, Kind::Probe, n)) {
                    self.graph.edge(before, monitor, RUNNABLE);
                }
            }
        }
    }

    /// Cancels active monitors that are no longer wanted.
    fn cancel(&mut self, r: ResourceIndex, n: NodeIndex) {
        let (input, state) = (self.input, self.state);
        let (rsc, node) = (&input.resources[r], &input.nodes[n]);
        let (Some(here), Some(primitive)) = (state.on.get(&(r, n)), input.primitive(r)) else {
            return;
        };
        if !node.online || node.pending || node.unclean || rsc.orphan {
            return;
        }
        let tended = node.is_maintained();
        let start = self.graph.find(r, Kind::Do(Verb::Start), n);
        let restarts = start.is_some_and(|s| {
            (!self.graph.acts[s].optional || here.unfit && here.failed) && self.graph.acts[s].runnable
        });
        let stays = self.places.node[r] == Some(n);
        let role = self.places.role[r];
        for (_, interval) in here.recurring.iter().filter(|(op, _)| op == "monitor") {
            let configured = primitive
                .operations
                .iter()
                .find(|o| recurs(o) && o.interval == *interval);
            let placed = self.places.node[r].is_some();
            let cancelled = placed
                && match configured {
                    _ if rsc.maintenance || node.maintenance => tended,
                    None => input.settings.cancel_orphan_actions && tended,
                    // Its recovery may be blocked, and without the monitor its failure would expire.
                    Some(_) if here.failed && here.role == Role::Master => false,
                    // A restart cancels all monitors anyway.
                    Some(op) => stays && role != Role::Stopped && !fits(op, role) && !restarts && !here.blocked,
                };
            if !cancelled {
                continue;
            }
            if configured.is_none() {
                self.clear_failures(r, n);
            }
            let act = Act::required(Kind::Cancel(*interval), Some(r), Some(n));
            let cancel = self.graph.add(act);
            if configured.is_none() || rsc.maintenance || node.maintenance {
                for stop in self.graph.of(r, Verb::Stop) {
                    self.graph.edge(stop, cancel, 0);
                }
                continue;
            }
            // A monitor of the old role would report the role change as a failure.
            for verb in [Verb::Promote, Verb::Demote] {
                for later in self.graph.of(r, verb) {
                    self.graph.edge(cancel, later, 0);
                }
            }
        }
    }

    /// Clears the failures that occurred under a previous definition.
    fn clear_failures(&mut self, r: ResourceIndex, n: NodeIndex) {
        let lost = self.input.nodes[n].unclean;
        let tended = self.places.managed(self.input, self.state, r) && !self.input.is_surplus(r) && !lost;
        if tended && fail_count(self.input, &self.input.resources[r].plain, n).0 > Score::ZERO {
            let act = Act::required(Kind::ClearFailCount, Some(r), Some(n));
            self.graph.add(act);
        }
    }
}

fn recurs(op: &Operation) -> bool {
    op.name == "monitor" && op.interval > Duration::ZERO && op.enabled
}

fn fits(op: &Operation, role: Role) -> bool {
    match op.role {
        None => matches!(role, Role::Started | Role::Slave),
        Some(Role::Started) => role == Role::Started || role == Role::Slave,
        Some(Role::Slave) => role == Role::Slave,
        Some(Role::Master) => role == Role::Master,
        Some(Role::Stopped) => false,
    }
}
