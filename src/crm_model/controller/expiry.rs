//! Addresses that have disappeared from this node.
//!
//! An address that another process has removed is a failure of its resource. One whose lease has expired during a stall
//! is added again, as soon as the other nodes have shown that this node is still a member. Its dependents keep running.

use super::changes::Submitter;
use super::{Action, Controller};
use crate::agents::operation::RESTORE;
use crate::agents::protocol::{LrmEvent, Request};
use crate::agents::{Finished, Status};
use crate::policy::plan::Task;
use crate::policy::{history, managed, unpack};
use crate::protection::{Mode, Permit};
use crate::protocol::Attribute;
use crate::transition::Operation;
use ha_base::time::{Duration, Instant};
use ha_scripts::status::{NOT_RUNNING, OK};
use std::collections::BTreeMap;

/// After a stall, a monitor and the renewal of the lease are both overdue. Heartbeat reports the cause within this time.
const EXPLAINED_WITHIN: Duration = Duration::from_secs(1);
/// A transient attribute. Its change is answered only if every member still accepts this node's changes.
const EXPIRED: &str = "#address-expired";

#[derive(Debug)]
enum Loss {
    /// A monitor has missed the address. Its result is held back.
    Unexplained {
        result: Box<Finished>,
        until: Instant,
    },
    /// The lease has expired while the view was changing. The quorum protocol has kept the other nodes from taking over,
    /// so the confirmation is sought again in the next view, if there is one by this time.
    Deferred {
        until: Instant,
    },
    /// The lease has expired, and the change with this id is on its way to the other members.
    Confirming(u64),
    /// Only the quorum protocol's grant may be missing.
    Confirmed,
    Restoring,
}

#[derive(Debug)]
pub(super) struct Losses {
    by_resource: BTreeMap<String, Loss>,
    deadtime: Duration,
    /// After a long stall, heartbeat listens for its peers until this time before it renews any lease.
    renewals_from: Instant,
}

impl Losses {
    pub fn new(deadtime: Duration) -> Self {
        Self {
            by_resource: BTreeMap::new(),
            deadtime,
            renewals_from: Instant::default(),
        }
    }

    /// Notes the times of two consecutive events.
    pub fn follow_clock(&mut self, before: Instant, now: Instant) {
        if now - before > self.deadtime / 2 {
            self.renewals_from = now + self.deadtime;
        }
    }

    pub fn deadline(&self) -> Instant {
        let until = |loss: &Loss| match loss {
            Loss::Unexplained { until, .. } | Loss::Deferred { until } => *until,
            Loss::Confirming(_) | Loss::Confirmed | Loss::Restoring => Instant::NEVER,
        };
        self.by_resource.values().map(until).min().unwrap_or(Instant::NEVER)
    }

    /// The resource is going to be probed.
    pub fn forget(&mut self, rsc: &str) {
        self.by_resource.remove(rsc);
    }
}

impl Controller {
    fn holds_address(&self, rsc: &str) -> bool {
        self.local.addresses().values().any(|holder| holder == rsc) && !self.local.is_stopping(rsc)
    }

    /// Returns the event unless the executor must not see it yet.
    pub(super) fn screen_for_losses(&mut self, event: LrmEvent) -> Option<LrmEvent> {
        match &event {
            LrmEvent::Gone => self.losses.by_resource.clear(),
            LrmEvent::Result(result) if result.op == RESTORE => self.restore_ended(result),
            LrmEvent::Result(result) if self.misses_address(result) => {
                let loss = Loss::Unexplained {
                    result: Box::new(result.clone()),
                    until: self.now.mono.max(self.losses.renewals_from) + EXPLAINED_WITHIN,
                };
                self.losses.by_resource.entry(result.rsc.clone()).or_insert(loss);
                return None;
            }
            LrmEvent::Result(result) => self.release_result(&result.rsc),
            _ => {}
        }
        Some(event)
    }

    fn misses_address(&self, result: &Finished) -> bool {
        let is_routine = !result.interval.is_zero() && !self.local.is_awaited(&result.key);
        is_routine && result.status == Status::Done && result.rc == NOT_RUNNING && self.holds_address(&result.rsc)
    }

    /// Records the monitor's result that has been held back, if there is one.
    fn release_result(&mut self, rsc: &str) {
        if let Some(Loss::Unexplained { result, .. }) = self.losses.by_resource.get(rsc) {
            let event = LrmEvent::Result((**result).clone());
            self.losses.forget(rsc);
            self.pass_to_executor(event);
        }
    }

    pub(super) fn address_lost(&mut self, rsc: &str, has_expired: bool) {
        if self.local.is_stopping(rsc) {
            return;
        }
        if has_expired {
            log::warn!("{rsc}: its address has disappeared, because the lease expired while this node was stalled");
        } else {
            log::warn!("{rsc}: its address has disappeared; another process has removed it");
        }
        if has_expired && !self.local.has_failed(rsc) && !self.is_active() {
            self.defer_or_probe(rsc);
        } else if !self.is_active() {
            // The resource may be elsewhere by now, so the next DC probes for it.
            self.probe_again(rsc);
        } else if !has_expired || self.local.has_failed(rsc) {
            self.release_result(rsc);
            self.fail_address(rsc, "its address disappeared");
        } else {
            self.seek_confirmation(rsc);
        }
    }

    fn seek_confirmation(&mut self, rsc: &str) {
        let id = self.next_id();
        self.losses.by_resource.insert(rsc.to_owned(), Loss::Confirming(id));
        let attribute = Attribute {
            name: EXPIRED.to_owned(),
            value: Some(format!("{}.{id}", self.now.wall.0)),
            ..Attribute::default()
        };
        let rsc = rsc.to_owned();
        self.write_attribute(&self.me.to_string(), &attribute, Submitter::Expiry { rsc, id });
    }

    fn defer_or_probe(&mut self, rsc: &str) {
        if self
            .quorum
            .protection
            .mode()
            .is_some_and(|mode| mode != Mode::SelfFence)
        {
            let until = self.now.mono + self.losses.deadtime;
            self.losses.by_resource.insert(rsc.to_owned(), Loss::Deferred { until });
        } else {
            self.probe_again(rsc);
        }
    }

    /// lrmd keeps the history, which must outlast this process.
    fn fail_address(&mut self, rsc: &str, reason: &str) {
        self.local.disown_address(rsc);
        self.out.push(Action::Lrm(Request::Fail {
            rsc: rsc.to_owned(),
            reason: reason.to_owned(),
        }));
    }

    pub(super) fn expiry_answered(&mut self, rsc: String, id: u64, good: bool) {
        if !matches!(self.losses.by_resource.get(&rsc), Some(Loss::Confirming(own)) if *own == id) {
            return;
        }
        // A partition without quorum must first have dealt with the nodes that it has lost.
        if good && (self.membership.has_quorum() || self.planning.was_idle) {
            self.losses.by_resource.insert(rsc, Loss::Confirmed);
        } else {
            self.defer_or_probe(&rsc);
        }
    }

    /// Call this when a view has become active.
    pub(super) fn resume_restores(&mut self) {
        for rsc in self.losses.by_resource.keys().cloned().collect::<Vec<_>>() {
            if matches!(self.losses.by_resource[&rsc], Loss::Deferred { .. }) {
                self.seek_confirmation(&rsc);
            }
        }
    }

    /// After a change of the view, no confirmation is valid.
    pub(super) fn abandon_restores(&mut self) {
        for rsc in self.losses.by_resource.keys().cloned().collect::<Vec<_>>() {
            if matches!(self.losses.by_resource[&rsc], Loss::Confirming(_) | Loss::Confirmed) {
                self.defer_or_probe(&rsc);
            }
        }
    }

    pub(super) fn advance_losses(&mut self) {
        for rsc in self.losses.by_resource.keys().cloned().collect::<Vec<_>>() {
            match self.losses.by_resource[&rsc] {
                _ if !self.holds_address(&rsc) => self.losses.forget(&rsc),
                Loss::Unexplained { until, .. } if self.now.mono >= until => self.release_result(&rsc),
                Loss::Confirmed => self.restore(rsc),
                Loss::Deferred { until } if self.now.mono >= until => self.probe_again(&rsc),
                Loss::Unexplained { .. } | Loss::Deferred { .. } | Loss::Confirming(_) | Loss::Restoring => {}
            }
        }
    }

    fn restore(&mut self, rsc: String) {
        let Some(mut operation) = self.start_in_place(&rsc) else {
            return self.probe_again(&rsc);
        };
        if self.quorum.protection.permit() != Permit::Start {
            return;
        }
        operation.name = RESTORE.to_owned();
        self.losses.by_resource.insert(rsc, Loss::Restoring);
        let results = self.local.run(self.now.wall, self.membership.cib(), operation);
        self.enqueue(results);
    }

    /// The start of a resource, if it is managed and the cluster has it on this node alone.
    fn start_in_place(&mut self, rsc: &str) -> Option<Operation> {
        let cib = self.membership.cib();
        let mut input = unpack::unpack(cib, self.now.wall);
        let state = history::read(cib, &mut input);
        let me = input.node(self.me.as_str())?;
        let mut instances = input.resources.indices().filter(|r| input.resources[*r].plain == rsc);
        let r = instances.find(|r| state.running_on(*r) == [me] && !managed::is_left_alone(&input, &state, *r))?;
        Operation::of(&input, &Default::default(), r, me, &Task::Start, self.local.own_key(OK))
    }

    fn restore_ended(&mut self, result: &Finished) {
        if self.losses.by_resource.remove(&result.rsc).is_none() {
            return;
        }
        if result.status == Status::Done && result.rc == OK {
            log::info!("{}: its address has been restored", result.rsc);
        } else {
            self.fail_address(&result.rsc, "its address expired, and could not be added again");
        }
    }
}
