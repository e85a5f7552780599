//! Connects the quorum protocol of heartbeat to the DC and to the agents of this node. The rules are in
//! [`crate::protection`].

use super::changes::Submitter;
use super::local_executor::Out;
use super::messages;
use super::shutdown::Shutdown;
use super::{Action, Controller};
use crate::fencing::machine::{self as fencing, Requester};
use crate::fencing::{Order, edits};
use crate::membership::{Event, View};
use crate::policy::plan::UNFENCE;
use crate::policy::{history, migration_log, resets, unpack};
use crate::protection::{
    Activity, CANNOT_START, Mode, Permit, Protection, SURVIVORS, Survivors, has_failed_to_stop, may_be_running,
};
use crate::protocol::Attribute;
use crate::transition::history::{Node, attributes_of};
use crate::transition::operation::Operation;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::quorum::Standing;
use ha_base::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

/// A grant takes one exchange of heartbeats, unless a node has been lost. The DC then plans again.
const GRANT_WITHIN: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(super) struct Quorum {
    pub protection: Protection,
    /// The mode that the DC and the membership have been told.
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
}

#[derive(Debug)]
struct Configured {
    /// The primitives other than fencing devices, and whether each is managed on this node.
    services: BTreeMap<String, bool>,
    migratable: BTreeSet<String>,
    is_in_maintenance: bool,
    is_standby: bool,
    has_device: bool,
}

impl Quorum {
    pub fn configuration_changed(&mut self) {
        self.configured = None;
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
        let me = input.node(self.me.as_str()).map(|n| &input.nodes[n]);
        let is_device = |r| input.primitive(r).is_some_and(|p| p.class == "stonith");
        let is_in_maintenance = input.settings.maintenance || me.is_some_and(|n| n.maintenance);
        let service = |r| {
            let rsc = &input.resources[r];
            let is_kept = rsc.orphan && !input.settings.stop_orphans;
            (rsc.plain.clone(), rsc.managed && !is_kept && !is_in_maintenance)
        };
        let is_service = |r: &_| input.primitive(*r).is_some() && !is_device(*r);
        let services = || input.resources.indices().filter(is_service);
        let migratable = services().filter(|r| input.may_migrate(*r));
        Configured {
            services: services().map(service).collect(),
            migratable: migratable.map(|r| input.resources[r].plain.clone()).collect(),
            is_in_maintenance,
            is_standby: me.is_some_and(|n| n.standby),
            has_device: input.settings.stonith && input.resources.indices().any(is_device),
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
    }

    /// Tells the policy whether this node may start resources, and whether it can be spared. A new view may have lost
    /// the attributes.
    pub(super) fn publish_standing(&mut self) {
        let protection = &self.quorum.protection;
        let mut own = self
            .cib()
            .status()
            .children
            .iter()
            .filter(|state| state.id() == self.uuid);
        let survivors = (protection.survivors()).filter(|_| own.any(has_failed_to_stop));
        let values = [protection.lack(), survivors.map(Survivors::as_str)];
        if !self.is_active() || self.quorum.published == Some(values) {
            return;
        }
        let before = self.quorum.published.replace(values).unwrap_or_default();
        let (uuid, me) = (self.uuid.clone(), self.me.to_string());
        for ((name, value), before) in [CANNOT_START, SURVIVORS].into_iter().zip(values).zip(before) {
            let is_written = attributes_of(self.cib(), Node { id: &uuid, uname: &me }).contains_key(name);
            if value.is_some() || before.is_some() || is_written {
                let attribute = Attribute {
                    name: name.to_owned(),
                    value: value.map(str::to_owned),
                    ..Attribute::default()
                };
                self.write_attribute(&me, &attribute, Submitter::Internal);
            }
        }
    }

    /// Obeys the DC's order to self-fence. The resources that have failed to stop are recorded first.
    pub(super) fn obey_fencing_order(&mut self) {
        let cib = self.membership.cib();
        let mut input = unpack::unpack(cib, self.now.wall);
        let (state, me) = (history::read(cib, &mut input), input.node(self.me.as_str()));
        let stuck = state.stuck.iter().filter(|(_, n)| Some(*n) == me);
        let ids: Vec<&str> = stuck.map(|(r, _)| &*input.resources[*r].plain).collect();
        let (Some(me), [first, ..]) = (me, &ids[..]) else {
            return (self.quorum.protection).condemn("the resource manager has ordered its fencing".to_owned());
        };
        let new = ids
            .iter()
            .filter(|id| !resets::culprits(&input, me).any(|known| known == **id));
        let reason = format!("{first} cannot be stopped");
        match new.map(|id| resets::record(&input, me, id)).collect::<Vec<_>>() {
            edits if edits.is_empty() => self.quorum.protection.condemn(reason),
            edits => self.submit(edits, Submitter::Culprits { reason }),
        }
    }

    /// The nodes outside the partition that the quorum protocol has not fenced.
    pub fn unreachable(&self) -> Vec<String> {
        self.quorum.protection.unreachable()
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
            self.tell_holdings();
        }
    }

    fn follow_configuration(&mut self) -> Configured {
        let configured = self.configured();
        let unmanaged = configured.services.iter().filter(|(_, is_managed)| !**is_managed);
        let before = std::mem::replace(
            &mut self.quorum.unmanaged,
            unmanaged.map(|(id, _)| id.clone()).collect(),
        );
        if !self.quorum.unmanaged.is_subset(&before) {
            self.quorum.protection.resource_became_unmanaged(self.now.mono);
        }
        configured
    }

    /// Call this before a history is cleared, or its last result would be missed.
    pub(super) fn note_active(&mut self) {
        let (active, mut stopped) = (&mut self.quorum.active, Vec::new());
        for history in self.local.histories() {
            match may_be_running(history) {
                Some(true) if !active.contains(history.id()) => drop(active.insert(history.id().to_owned())),
                Some(false) => stopped.extend(active.take(history.id())),
                Some(true) | None => {}
            }
        }
        self.local.assume_stopped(&stopped);
    }

    fn tell_holdings(&mut self) {
        let configured = self
            .quorum
            .configured
            .take()
            .unwrap_or_else(|| self.follow_configuration());
        self.note_active();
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
        (quorum.incoming).extend(migration_log::incoming(self.membership.cib(), self.me.as_str()).map(str::to_owned));
        // Between the stop and the start of a restart, the node must not appear empty.
        let is_restarting = quorum.protection.runs()
            && self.planning.dc.as_ref().is_some_and(|dc| !dc.is_idle())
            && self.shutdown == Shutdown::No
            && !quorum.protection.is_self_fencing();
        // Whatever is active is held, because the other nodes may not know that it has become unmanaged.
        let managed = || {
            quorum
                .active
                .union(&quorum.incoming)
                .filter_map(|id| configured.services.get(plain(id)))
        };
        let leaves_them = configured.is_in_maintenance || self.shutdown != Shutdown::No;
        let has_managed = self.local.is_starting() || managed().any(|is_managed| *is_managed);
        let activity = match managed().any(|is_managed| !*is_managed) {
            true if leaves_them && !has_managed => Activity::Unmanaged,
            true => Activity::PartlyUnmanaged,
            false if has_managed || is_restarting => Activity::Resources,
            false => Activity::Nothing,
        };
        let is_eager = !configured.is_standby && self.shutdown == Shutdown::No;
        quorum.configured = Some(configured);
        let holdings = quorum
            .protection
            .update(self.now.mono, activity, !quorum.waiting.is_empty(), is_eager);
        self.out.extend(holdings.cloned().map(Action::Holdings));
    }

    /// Rejects the selected starts that are waiting for a grant.
    fn cancel_waiting(&mut self, is_selected: impl Fn(&Operation, Instant) -> bool) {
        let selected = self.quorum.waiting.extract_if(.., |(o, until)| is_selected(o, *until));
        for (operation, _) in selected.collect::<Vec<_>>() {
            let reply = self.local.reject(&operation);
            self.executor_result(Out::Reply(reply));
        }
    }

    pub(super) fn run_if_permitted(&mut self, operation: Operation) {
        // The DC has given up on any earlier order for the resource.
        if operation.name == "stop" || operation.name == "demote" {
            self.cancel_waiting(|earlier, _| earlier.rsc == operation.rsc);
        }
        let needs_permit = operation.may_start() && operation.class != "stonith";
        let (wall, cib) = (self.now.wall, self.membership.cib());
        let outs = match self.quorum.protection.permit() {
            // Otherwise a probe would hide a failure that the DC has yet to learn of.
            _ if self.changes.is_writing_history() && self.local.was_planned_blind(cib, &operation) => {
                vec![Out::ReplyAfterHistory(self.local.reject(&operation))]
            }
            Permit::Wait if needs_permit => {
                if !self.quorum.waiting.iter().any(|(other, _)| other.key == operation.key) {
                    self.quorum.waiting.push((operation, self.now.mono + GRANT_WITHIN));
                }
                Vec::new()
            }
            Permit::Cancel if needs_permit => vec![Out::Reply(self.local.reject(&operation))],
            _ => self.local.run(wall, cib, operation),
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
            .is_some_and(|s| s.is_fenced(node.as_str()));
        self.quorum.fencing.insert((number, id), order.node.clone());
        match has_expired && self.configured().has_device {
            true => self.feed_fencer(fencing::Event::Request(requester, order)),
            false => self.fencing_over(number, id, false),
        }
    }

    /// A node that is fenced by the quorum protocol counts as fenced even if no device has succeeded.
    pub(super) fn fencing_over(&mut self, number: u64, id: usize, good: bool) {
        match self.quorum.fencing.remove(&(number, id)) {
            Some(node) if !good && self.quorum.protection.mode() == Some(Mode::Full) => {
                log::info!("node {node}: fenced by the quorum protocol");
                let edits = edits::fenced(self.membership.cib(), &node);
                self.submit(edits, Submitter::SelfFenced { number, id, node });
            }
            Some(_) | None => self.action_over(number, id, good),
        }
    }
}
