//! Connects the quorum protocol of heartbeat to the DC and to the agents of this node. The rules are in
//! [`crate::protection`].

use super::changes::Submitter;
use super::local_executor::Out;
use super::messages;
use super::shutdown::Shutdown;
use super::{Action, Controller};
use crate::cib::Version;
use crate::fencing::machine::{self as fencing, Requester};
use crate::fencing::{Order, edits};
use crate::membership::{Event, View};
use crate::policy::plan::UNFENCE;
use crate::policy::{history, migration_log, resets, unpack};
use crate::protection::{
    Activity, CANNOT_START, Mode, Permit, Protection, SURVIVORS, has_failed_to_stop, may_be_running,
};
use crate::protocol::Attribute;
use crate::transition::history::{Node, attributes_of};
use crate::transition::operation::Operation;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::quorum::{Standing, UNPLANNED_STOP};
use ha_base::status::{Problem, ProblemKind, Reported};
use ha_base::time::{Duration, Instant, Wall};
use std::collections::{BTreeMap, BTreeSet};

/// A grant takes one exchange of heartbeats, unless a node has been lost. The DC then plans again.
const GRANT_WITHIN: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct Quorum {
    pub protection: Protection,
    /// The mode that was last passed to the DC and the membership.
    mode: Option<Mode>,
    /// The values of [`CANNOT_START`] and [`SURVIVORS`] that have been published in this view.
    published: Option<[Option<&'static str>; 2]>,
    /// Starts that are waiting for a grant, each until it is rejected.
    waiting: Vec<(Operation, Instant)>,
    /// The resources that may be running here. One whose history has been cleared stays until it has been probed.
    active: BTreeSet<String>,
    /// The resources that are migrating to this node. They can arrive without any operation here.
    incoming: BTreeSet<String>,
    /// A new crmd has lost the records of migrations. It has them again once every node is accounted for.
    assumed_incoming: BTreeSet<String>,
    unmanaged: BTreeSet<String>,
    /// `None` after a change of the configuration.
    configured: Option<Configured>,
    /// The targets of the fencing actions that a device is working on, by transition and action.
    fencing: BTreeMap<(u64, usize), String>,
    /// For each resource whose last stop was unplanned, when that was ordered, and its timeout.
    urgent_stops: BTreeMap<String, (Wall, Duration)>,
}

#[derive(Debug)]
struct Configured {
    /// The version of the CIB that this was read from.
    version: Version,
    /// The primitives other than fencing devices, and whether each is managed on this node.
    services: BTreeMap<String, bool>,
    devices: BTreeSet<String>,
    migratable: BTreeSet<String>,
    is_in_maintenance: bool,
    is_standby: bool,
    has_device: bool,
}

impl Quorum {
    pub fn configuration_changed(&mut self) {
        self.configured = None;
    }

    /// A deleted resource is known only from its history, which may reach the CIB later than the configuration.
    fn is_outdated(&self, configured: &Configured, current: Version) -> bool {
        let is_known = |id: &str| configured.services.contains_key(id) || configured.devices.contains(id);
        configured.version != current && !self.active.union(&self.incoming).all(|id| is_known(plain(id)))
    }
}

/// The id of a resource without the number of its instance.
fn plain(id: &str) -> &str {
    id.split(':').next().unwrap_or(id)
}

impl Controller {
    pub(super) fn take_standing(&mut self, standing: Option<Standing>) {
        let is_first = self.quorum.protection.standing().is_none() && !self.has_joined;
        self.quorum.protection.set_standing(standing);
        if is_first && self.quorum.protection.standing().is_some_and(|standing| standing.runs) {
            // An earlier crmd has left resources running, and lrmd may not know them either.
            let configured = self.configured();
            self.quorum.active = configured.services.into_keys().collect();
            self.quorum.assumed_incoming = configured.migratable;
            self.local.assume_running(&self.quorum.active);
        }
    }

    fn configured(&self) -> Configured {
        let cib = self.membership.cib();
        let mut input = unpack::unpack(cib, self.now.wall);
        history::read(cib, &mut input);
        let me = input.node(self.me.as_str()).map(|index| &input.nodes[index]);
        let is_in_maintenance = input.settings.maintenance || me.is_some_and(|node| node.maintenance);
        let mut services = BTreeMap::new();
        let mut migratable = BTreeSet::new();
        let mut devices = BTreeSet::new();
        for index in input.resources.indices() {
            let Some(primitive) = input.primitive(index) else {
                continue;
            };
            let resource = &input.resources[index];
            if primitive.class == "stonith" {
                devices.insert(resource.plain.clone());
                continue;
            }
            let is_kept_orphan = resource.orphan && !input.settings.stop_orphans;
            let is_managed = resource.managed && !is_kept_orphan && !is_in_maintenance;
            services.insert(resource.plain.clone(), is_managed);
            if input.may_migrate(index) {
                migratable.insert(resource.plain.clone());
            }
        }
        Configured {
            version: cib.version(),
            has_device: input.settings.stonith && !devices.is_empty(),
            services,
            devices,
            migratable,
            is_in_maintenance,
            is_standby: me.is_some_and(|node| node.standby),
        }
    }

    /// Acts on a change of what the quorum protocol allows the DC to plan.
    pub(super) fn follow_quorum_mode(&mut self) {
        let mode = self.quorum.protection.mode();
        let before = std::mem::replace(&mut self.quorum.mode, mode);
        if before == mode {
            return;
        }
        if mode == Some(Mode::SelfFence) {
            self.isolate();
        } else if before == Some(Mode::SelfFence) && self.fence.reaction.is_none() {
            self.feed(Event::Rejoin);
        }
        if before.is_some() != mode.is_some() && self.planning.dc.is_some() {
            self.write_properties();
        }
        self.abort_transition("quorum has changed");
        if mode == Some(Mode::SelfFence) {
            self.with_dc(|dc, now, _| dc.hurry(now));
        }
    }

    /// Tells the policy whether this node may start resources, and whether it can be spared. A new view may have lost
    /// the attributes.
    pub(super) fn publish_standing(&mut self) {
        let protection = &self.quorum.protection;
        let cannot_start = protection.lack();
        let survivors = match protection.survivors() {
            Some(survivors) if self.has_failed_stop() => Some(survivors.as_str()),
            _ => None,
        };
        let values = [cannot_start, survivors];
        if !self.is_active() || self.quorum.published == Some(values) {
            return;
        }
        let [old_cannot_start, old_survivors] = self.quorum.published.unwrap_or_default();
        self.quorum.published = Some(values);
        self.publish_quorum_attribute(CANNOT_START, cannot_start, old_cannot_start);
        self.publish_quorum_attribute(SURVIVORS, survivors, old_survivors);
    }

    /// Whether this node's history contains a failed stop.
    fn has_failed_stop(&self) -> bool {
        let states = &self.cib().status().children;
        states
            .iter()
            .any(|state| state.id() == self.uuid && has_failed_to_stop(state))
    }

    fn publish_quorum_attribute(&mut self, name: &str, value: Option<&str>, previous: Option<&str>) {
        let me = self.me.to_string();
        let node = Node {
            id: &self.uuid,
            uname: &me,
        };
        let is_written = attributes_of(self.cib(), node).contains_key(name);
        if value.is_some() || previous.is_some() || is_written {
            let attribute = Attribute {
                name: name.to_owned(),
                value: value.map(str::to_owned),
                ..Attribute::default()
            };
            self.write_attribute(&me, &attribute, Submitter::Internal);
        }
    }

    /// Obeys the DC's order to self-fence. The resources that have failed to stop are recorded first.
    pub(super) fn obey_fencing_order(&mut self) {
        let cib = self.membership.cib();
        let mut input = unpack::unpack(cib, self.now.wall);
        let state = history::read(cib, &mut input);
        let me = input.node(self.me.as_str());
        let first_stuck = state.stuck.iter().find(|(_, node)| Some(*node) == me);
        let edits = me.map_or(Vec::new(), |me| resets::record_all(&input, &state.stuck, me));
        let reason = match first_stuck {
            Some((resource, _)) => format!("{} cannot be stopped", input.resources[*resource].plain),
            None => "the resource manager has ordered its fencing".to_owned(),
        };
        if edits.is_empty() {
            self.quorum.protection.condemn(reason);
        } else {
            self.submit(edits, Submitter::Culprits { reason });
        }
    }

    /// The nodes outside the partition that the quorum protocol has not fenced.
    pub fn unreachable(&self) -> Vec<String> {
        self.quorum.protection.unreachable()
    }

    /// The peers whose version is too old for a mixed cluster.
    pub fn outdated_nodes(&self) -> Vec<NodeName> {
        self.membership.outdated_nodes().cloned().collect()
    }

    /// The stops in progress whose failure would reset this node.
    pub fn urgent_stops(&self) -> Vec<Reported> {
        let running = (self.quorum.urgent_stops.iter()).filter(|(rsc, _)| self.local.is_stopping(rsc));
        let describe = |(rsc, (since, limit)): (&String, &(Wall, Duration))| {
            let text = format!(
                "resource {rsc} is being stopped after a fault; this node is reset if that fails, or takes more than {} s",
                limit.as_secs()
            );
            Problem::warning(ProblemKind::ServiceFailing, format!("{rsc} stop"), text).reported(Some(since.0))
        };
        running.map(describe).collect()
    }

    /// Runs the starts that have been granted, and tells heartbeat what may be running here and what is still waiting.
    pub(super) fn obtain_grant(&mut self) {
        if self.quorum.protection.permit() != Permit::Wait {
            for (operation, _) in std::mem::take(&mut self.quorum.waiting) {
                self.run_if_permitted(operation);
            }
        }
        // The DC would record a timeout as a failure of the resource.
        let now = self.now.mono;
        self.cancel_waiting(|_, until| now >= until);
        if self.quorum.protection.standing().is_some() && self.local.has_met_lrmd() {
            self.report_holdings();
        }
    }

    fn follow_configuration(&mut self) -> Configured {
        let configured = self.configured();
        let unmanaged: BTreeSet<String> = configured
            .services
            .iter()
            .filter(|(_, is_managed)| !**is_managed)
            .map(|(id, _)| id.clone())
            .collect();
        if !unmanaged.is_subset(&self.quorum.unmanaged) {
            self.quorum.protection.resource_became_unmanaged(self.now.mono);
        }
        self.quorum.unmanaged = unmanaged;
        configured
    }

    /// Call this before a history is cleared, or its last result would be missed.
    pub(super) fn note_active(&mut self) {
        let active = &mut self.quorum.active;
        let mut stopped = Vec::new();
        for history in self.local.histories() {
            match may_be_running(history) {
                Some(true) if !active.contains(history.id()) => {
                    active.insert(history.id().to_owned());
                }
                // The protocol may have come into force during this stop.
                None if self.local.is_stopping(history.id()) => {
                    active.insert(history.id().to_owned());
                }
                Some(false) => stopped.extend(active.take(history.id())),
                Some(true) | None => {}
            }
        }
        self.local.assume_stopped(&stopped);
    }

    fn report_holdings(&mut self) {
        self.note_active();
        self.note_incoming();
        let configured = match self.quorum.configured.take() {
            Some(configured) if !self.quorum.is_outdated(&configured, self.cib().version()) => configured,
            Some(_) | None => self.follow_configuration(),
        };
        let activity = self.local_activity(&configured);
        let is_eager = !configured.is_standby && self.shutdown == Shutdown::No;
        let has_claims = !self.quorum.waiting.is_empty();
        self.quorum.configured = Some(configured);
        let protection = &mut self.quorum.protection;
        if let Some(holdings) = protection.update(self.now.mono, activity, has_claims, is_eager) {
            self.out.push(Action::Holdings(holdings.clone()));
        }
    }

    fn note_incoming(&mut self) {
        let quorum = &mut self.quorum;
        if quorum.protection.mode() == Some(Mode::Full) {
            quorum.assumed_incoming.clear();
        }
        // An isolated node cannot know that the source has stopped sending, so its self-fencing ends with a reset.
        if quorum.protection.is_self_fencing() {
            quorum.incoming.append(&mut quorum.assumed_incoming);
        } else {
            quorum.incoming.clone_from(&quorum.assumed_incoming);
        }
        let recorded = migration_log::incoming(self.membership.cib(), self.me.as_str());
        quorum.incoming.extend(recorded.map(str::to_owned));
        if quorum.protection.is_self_fencing()
            && let Some(id) = quorum.incoming.first()
        {
            quorum
                .protection
                .condemn(format!("it has lost its quorum lease while {id} may be migrating here"));
        }
    }

    fn local_activity(&self, configured: &Configured) -> Activity {
        // Whatever is active is held, because the other nodes may not know that it has become unmanaged.
        let mut has_managed = self.local.is_starting();
        let mut has_unmanaged = false;
        for id in self.quorum.active.union(&self.quorum.incoming) {
            if let Some(&is_managed) = configured.services.get(plain(id)) {
                has_managed |= is_managed;
                has_unmanaged |= !is_managed;
            }
        }

        let protection = &self.quorum.protection;
        let is_shutting_down = self.shutdown != Shutdown::No;
        let is_stopping = is_shutting_down || protection.is_self_fencing();
        let is_in_transition = self.planning.dc.as_ref().is_some_and(|dc| !dc.is_idle());
        // Between the stop and the start of a restart, the node must not appear empty.
        let is_restarting = protection.runs() && is_in_transition && !is_stopping;
        let leaves_unmanaged = configured.is_in_maintenance || is_shutting_down;

        if has_unmanaged && leaves_unmanaged && !has_managed {
            Activity::Unmanaged
        } else if has_unmanaged {
            Activity::PartlyUnmanaged
        } else if has_managed || is_restarting {
            Activity::Resources
        } else {
            Activity::Nothing
        }
    }

    /// Rejects the selected starts that are waiting for a grant.
    fn cancel_waiting(&mut self, is_selected: impl Fn(&Operation, Instant) -> bool) {
        let selected: Vec<_> = self
            .quorum
            .waiting
            .extract_if(.., |(operation, until)| is_selected(operation, *until))
            .collect();
        for (operation, _) in selected {
            let reply = self.local.reject(&operation);
            self.executor_result(Out::Reply(reply));
        }
    }

    /// A stop that the clients are waiting for does not get a long timeout if a reset would end it sooner.
    fn limit_urgent_stop(&mut self, operation: &mut Operation) -> Option<()> {
        if operation.name != "stop" {
            return None;
        }
        self.quorum.urgent_stops.remove(&operation.rsc);
        let protection = &self.quorum.protection;
        let stop_within = Duration::from_millis(protection.standing()?.stop_within_ms);
        let limit = UNPLANNED_STOP.max(stop_within).min(operation.timeout);
        let survivors = protection.survivors()?;
        let cib = self.membership.cib();
        // Reading the whole CIB for every stop would slow down the shutdown of a large cluster.
        let mut states = cib.status().children_named("node_state");
        states.find(|state| state.get("uname") == Some(self.me.as_str()) && resets::shows_fault(state))?;
        let mut input = unpack::unpack(cib, self.now.wall);
        let state = history::read(cib, &mut input);
        let me = input.node(self.me.as_str())?;
        let mut running = state.on.keys().filter(|(_, node)| *node == me);
        let place = running.find(|(r, _)| input.resources[*r].plain == plain(&operation.rsc))?;
        if resets::is_urgent_stop(&input, &state, *place, survivors) {
            log::info!(
                "{}: its stop is unplanned, so this node is reset unless it succeeds within {} s",
                operation.rsc,
                limit.as_secs()
            );
            (self.quorum.urgent_stops).insert(operation.rsc.clone(), (self.now.wall, limit));
            operation.timeout = limit;
            let millis = limit.as_millis().to_string();
            operation.params.insert("CRM_meta_timeout".to_owned(), millis);
        }
        Some(())
    }

    pub(super) fn run_if_permitted(&mut self, mut operation: Operation) {
        self.limit_urgent_stop(&mut operation);
        // The DC has given up on any earlier order for the resource.
        if operation.name == "stop" || operation.name == "demote" {
            self.cancel_waiting(|earlier, _| earlier.rsc == operation.rsc);
        }
        let cib = self.membership.cib();
        // Otherwise a probe would hide a failure that the DC has yet to learn of.
        if self.changes.is_writing_history() && self.local.was_planned_blind(cib, &operation) {
            let reply = self.local.reject(&operation);
            self.enqueue(vec![Out::ReplyAfterHistory(reply)]);
            return;
        }
        let needs_permit = operation.may_start() && operation.class != "stonith";
        let outs = match self.quorum.protection.permit() {
            // An order that arrives before the view is active was planned without the histories of the new members.
            Permit::Wait if needs_permit && !self.is_active() => vec![Out::Reply(self.local.reject(&operation))],
            Permit::Wait if needs_permit => {
                if !self.quorum.waiting.iter().any(|(other, _)| other.key == operation.key) {
                    self.quorum.waiting.push((operation, self.now.mono + GRANT_WITHIN));
                }
                Vec::new()
            }
            Permit::Cancel if needs_permit => vec![Out::Reply(self.local.reject(&operation))],
            _ => self.local.run(self.now.wall, cib, operation),
        };
        self.enqueue(outs);
    }

    pub(super) fn quorum_view_changed(&mut self, view: &View) {
        self.quorum.protection.set_view(self.now.mono, view);
        self.quorum.fencing.clear();
        self.quorum.published = None;
        self.withdraw(|why| matches!(why, Submitter::SelfFenced { .. }));
        // The DC of the new view gives its own orders.
        self.cancel_waiting(|_, _| true);
    }

    /// Carries out a fencing action of the DC's transition.
    pub(super) fn fence_for_transition(&mut self, number: u64, id: usize, order: Order) {
        let requester = Requester::Transition { number, id };
        if self.quorum.mode.is_none() && order.action != UNFENCE {
            self.record_failed_stops(&order.node);
        }
        if self.quorum.mode.is_none() || order.action == UNFENCE {
            return self.feed_fencer(fencing::Event::Request(requester, order));
        }
        let Ok(node) = order.node.parse::<NodeName>() else {
            return self.action_over(number, id, false);
        };
        if self.membership.members().contains(&node) {
            // It is recorded as fenced by a later transition, once it has left the view and its promises have expired.
            self.tell(&node, Message::new(messages::SELF_FENCE));
            return self.action_over(number, id, false);
        }
        let has_expired = self
            .quorum
            .protection
            .standing()
            .is_some_and(|standing| standing.is_fenced(node.as_str()));
        self.quorum.fencing.insert((number, id), order.node.clone());
        if has_expired && self.configured().has_device {
            self.feed_fencer(fencing::Event::Request(requester, order));
        } else {
            self.fencing_over(number, id, false);
        }
    }

    /// A node that is fenced by the quorum protocol counts as fenced even if no device has succeeded.
    pub(super) fn fencing_over(&mut self, number: u64, id: usize, succeeded: bool) {
        match self.quorum.fencing.remove(&(number, id)) {
            Some(node) if !succeeded && self.quorum.protection.mode() == Some(Mode::Full) => {
                log::info!("node {node}: fenced by the quorum protocol");
                let edits = edits::fenced(self.membership.cib(), &node);
                self.submit(
                    edits,
                    Submitter::SelfFenced {
                        number,
                        id,
                        node: node.clone(),
                    },
                );
                self.unlock(&node);
            }
            Some(_) | None => self.fencing_recorded(number, id, succeeded),
        }
    }
}
