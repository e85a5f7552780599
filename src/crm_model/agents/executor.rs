//! Schedules agent operations. Operations run sequentially per resource and concurrently across resources. A recurring
//! operation is due one interval after it finished, and runs if nothing else is queued for the resource. Only changes
//! in its result are reported.
//!
//! An operation that ends a role cancels the resource's recurring operations. A request never interrupts a running
//! operation, which either completes or times out.

use super::operation::{Finished, Known, LrmOrder, RESTORE, Status, ends_monitors, identifies_instance, own};
use super::protocol::Report;
use super::status::UNKNOWN;
use agenda::Agenda;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Instant, Now};
use ha_scripts::status::{OK, PROMOTED};
use resource::{Call, Recurring, Resource, Work};
use std::collections::BTreeMap;

mod agenda;
mod resource;

/// An lrmd that has not handled its events for this long is killed and replaced. It runs no monitors meanwhile, and
/// nothing else would notice that.
pub const LONGEST_STALL: Duration = Duration::from_secs(60);
/// Twice the size of the largest cluster measured.
const MOST_RESOURCES: usize = 10_000;
/// Per resource. A transition requests one operation at a time.
const MOST_WAITING: usize = 64;
const MOST_RECURRING: usize = 16;
/// Limits on concurrent processes. Hung monitors must leave room for other operations.
const MOST_RUNNING: usize = 128;
const MOST_RECURRING_RUNNING: usize = 32;
/// The pause before an inconclusive check is repeated.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// Resources per reply.
const PAGE_SIZE: usize = 32;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    Order(LrmOrder),
    Cancel {
        rsc: String,
        op: String,
        interval: Duration,
    },
    Forget {
        rsc: String,
    },
    /// The resource has failed, as found by something other than its agent.
    Fail {
        rsc: String,
        reason: String,
    },
    /// A process of the resource has ended, so its monitor is due.
    Exited {
        rsc: String,
    },
    /// The job started by [`Action::Run`] has finished.
    Ended {
        job: JobId,
        ended: Ended,
    },
    /// An agent started by a previous lrmd is still working on the resource. Nothing else runs until it exits.
    Left {
        rsc: String,
    },
    LeftOver {
        rsc: String,
    },
    Timer,
    /// Start no further operations.
    Stop,
}

/// How an operation ended.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Ended {
    pub rc: i32,
    pub status: Option<Status>,
    pub took: Duration,
    pub output: String,
    pub reason: String,
    /// The parameters whose change requires a restart, if the agent can reload the others.
    pub restart: Option<Vec<String>>,
    /// The agent or its commands could not run, for lack of processes, memory or descriptors.
    pub was_hindered: bool,
    /// A recurring operation keeps its previous result, if it has one.
    pub is_withheld: bool,
}

impl Ended {
    /// Whether a check has found out nothing about its service.
    pub fn is_inconclusive(&self) -> bool {
        self.was_hindered && ![OK, PROMOTED].contains(&self.rc)
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    Run {
        job: JobId,
        order: LrmOrder,
    },
    /// Reply to the requesting client.
    Answer(Report),
    /// Broadcast to all clients.
    Tell(Report),
}

#[derive(Debug, Default)]
pub struct Executor {
    resources: BTreeMap<String, Resource>,
    /// Resources blocked by agents of a previous lrmd.
    held: BTreeMap<String, usize>,
    jobs: BTreeMap<JobId, String>,
    agenda: Agenda,
    recurring_now: usize,
    calls: u64,
    last_job: u64,
    stopping: bool,
}

impl Executor {
    pub fn handle(&mut self, now: Now, event: Event) -> Vec<Action> {
        let mut out = Vec::new();
        let affected = match &event {
            Event::Order(LrmOrder { rsc, .. }) | Event::Cancel { rsc, .. } | Event::Forget { rsc } => Some(rsc.clone()),
            Event::Left { rsc } | Event::LeftOver { rsc } | Event::Fail { rsc, .. } => Some(rsc.clone()),
            Event::Exited { rsc } => Some(rsc.clone()),
            Event::Ended { job, .. } => self.jobs.get(job).cloned(),
            Event::Timer | Event::Stop => None,
        };
        match event {
            Event::Order(order) => self.order(now, order, &mut out),
            Event::Cancel { rsc, op, interval } => self.cancel(now, &rsc, &op, interval, &mut out),
            Event::Forget { rsc } => self.forget(now, &rsc, &mut out),
            Event::Fail { rsc, reason } => {
                self.calls += 1;
                if let Some(resource) = self.resources.get_mut(&rsc) {
                    resource.fail(now, self.calls, reason, &mut out);
                }
            }
            Event::Exited { rsc } => {
                if let Some(resource) = self.resources.get_mut(&rsc) {
                    resource.monitor_now(now.mono);
                }
            }
            Event::Ended { job, ended } => self.ended(now, job, ended, &mut out),
            Event::Left { rsc } => *self.held.entry(rsc).or_default() += 1,
            Event::LeftOver { rsc } => {
                if let Some(count) = self.held.get_mut(&rsc) {
                    *count -= 1;
                    if *count == 0 {
                        self.held.remove(&rsc);
                    }
                }
            }
            Event::Timer => {}
            Event::Stop => self.stopping = true,
        }
        if let Some(rsc) = affected {
            self.schedule(&rsc);
        }
        self.begin(now, &mut out);
        out
    }

    /// Updates the agenda after a change to one resource.
    fn schedule(&mut self, rsc: &str) {
        let idle = self.resources.get(rsc);
        let idle = idle.filter(|r| r.running.is_none() && !self.held.contains_key(rsc));
        let once = idle.and_then(|r| r.waiting.iter().map(|c| c.due).min());
        let again = idle.and_then(|r| r.recurring.iter().map(|a| a.call.due).min());
        self.agenda.set(rsc, once, again);
    }

    /// When the next [`Event::Timer`] is due.
    pub fn deadline(&self) -> Instant {
        if self.stopping || self.jobs.len() >= MOST_RUNNING {
            return Instant::NEVER;
        }
        self.agenda.deadline(self.recurring_now < MOST_RECURRING_RUNNING)
    }

    /// The number of running operations.
    pub fn running(&self) -> usize {
        self.jobs.len()
    }

    /// The next batch of resources following `after`, and whether more remain.
    pub fn known(&self, after: Option<&str>) -> (Vec<Known>, bool) {
        let after = after.map_or(std::ops::Bound::Unbounded, std::ops::Bound::Excluded);
        let mut remainder = self.resources.range::<str, _>((after, std::ops::Bound::Unbounded));
        let known = remainder
            .by_ref()
            .take(PAGE_SIZE)
            .map(|(rsc, r)| r.known(rsc))
            .collect();
        (known, remainder.next().is_some())
    }

    fn order(&mut self, now: Now, order: LrmOrder, out: &mut Vec<Action>) {
        if let Err(why) = self.room_for(&order) {
            return out.push(Action::Answer(Report::Refused { id: order.id, why }));
        }
        self.calls += 1;
        let id = self.calls;
        out.push(Action::Answer(Report::Pending {
            id: order.id,
            call_id: id,
        }));
        let resource = self
            .resources
            .entry(order.rsc.clone())
            .or_insert_with(|| Resource::new(&order.agent));
        resource.agent.clone_from(&order.agent);
        resource.forgotten = false;
        if ends_monitors(&order.op) {
            resource.end_recurring(now, |_| true, out);
        }
        if identifies_instance(&order.op, order.interval) {
            resource.params = Some(own(&order.params));
        }
        let call = Call {
            due: now.mono + order.start_delay,
            expires: now.mono + order.start_delay + order.limit(),
            order,
            id,
        };
        if call.order.interval.is_zero() {
            return resource.waiting.push_back(call);
        }
        // A repeated request replaces the parameters, and its first result is reported.
        let (op, interval) = (&call.order.op, call.order.interval);
        let same = resource.recurring.iter_mut().find(|r| r.is(op, interval));
        match same {
            Some(same) => *same = Recurring { call, last: None },
            None => resource.recurring.push(Recurring { call, last: None }),
        }
    }

    fn room_for(&self, order: &LrmOrder) -> Result<(), String> {
        if self.stopping {
            return Err("lrmd is shutting down".to_owned());
        }
        match self.resources.get(&order.rsc) {
            None if self.resources.len() >= MOST_RESOURCES => {
                Err(format!("{MOST_RESOURCES} resources are already registered"))
            }
            Some(r) if r.waiting.len() >= MOST_WAITING => {
                Err(format!("{MOST_WAITING} operations are already queued for it"))
            }
            Some(r) if !order.interval.is_zero() && r.recurring.len() >= MOST_RECURRING => {
                Err(format!("{MOST_RECURRING} recurring operations already exist for it"))
            }
            Some(_) | None => Ok(()),
        }
    }

    fn cancel(&mut self, now: Now, rsc: &str, op: &str, interval: Duration, out: &mut Vec<Action>) {
        let resource = self.resources.get_mut(rsc);
        let ended = resource.map_or(0, |r| r.end_recurring(now, |again| again.is(op, interval), out));
        if ended == 0 {
            // Report the cancellation anyway, so that no client waits for a nonexistent operation.
            let nothing = Finished {
                rsc: rsc.to_owned(),
                op: op.to_owned(),
                interval,
                call_id: 0,
                rc: UNKNOWN,
                status: Status::Cancelled,
                exec_time: Duration::ZERO,
                queue_time: Duration::ZERO,
                rc_change: now.wall,
                output: String::new(),
                reason: String::new(),
                key: String::new(),
                digest: String::new(),
                restart: None,
                moved: None,
            };
            out.push(Action::Tell(Report::Result(nothing)));
        }
    }

    fn forget(&mut self, now: Now, rsc: &str, out: &mut Vec<Action>) {
        let Some(resource) = self.resources.get_mut(rsc) else {
            return;
        };
        resource.end_recurring(now, |_| true, out);
        for call in resource.waiting.drain(..) {
            out.push(Action::Tell(Report::Result(call.cancelled(now, None))));
        }
        resource.last = None;
        resource.earlier = None;
        resource.failure = None;
        if resource.running.is_some() {
            resource.forgotten = true;
        } else {
            self.resources.remove(rsc);
        }
    }

    fn ended(&mut self, now: Now, job: JobId, ended: Ended, out: &mut Vec<Action>) {
        let Some(rsc) = self.jobs.remove(&job) else {
            return;
        };
        let Some(resource) = self.resources.get_mut(&rsc) else {
            return;
        };
        let Some(running) = resource.running.take().filter(|r| r.job == job) else {
            return;
        };
        match running.work {
            Work::Once(mut call)
                if call.order.is_probe()
                    && ended.is_inconclusive()
                    && now.mono < call.expires
                    && !resource.forgotten =>
            {
                call.due = now.mono + RETRY_AFTER;
                resource.waiting.push_front(call);
            }
            Work::Once(call) => {
                if call.order.op == RESTORE {
                    resource.recheck(now.mono);
                }
                let finished = call.finished(ended, running.queued, running.wall);
                resource.keep(&finished);
                out.push(Action::Tell(Report::Result(finished)));
            }
            Work::Again(_, _, Some(cancelled)) => {
                self.recurring_now -= 1;
                let last = cancelled.last.as_ref();
                out.push(Action::Tell(Report::Result(cancelled.call.cancelled(now, last))));
            }
            Work::Again(op, interval, None) => {
                self.recurring_now -= 1;
                resource.again(now.mono, &op, interval, &running.wall, running.queued, ended, out);
            }
        }
        if resource.forgotten {
            self.resources.remove(&rsc);
        }
    }

    /// Starts eligible operations: one-shot before recurring, the most overdue first.
    fn begin(&mut self, now: Now, out: &mut Vec<Action>) {
        if self.stopping {
            return;
        }
        while self.jobs.len() < MOST_RUNNING {
            let may_recur = self.recurring_now < MOST_RECURRING_RUNNING;
            let Some((rsc, recurs)) = self.agenda.take(now.mono, may_recur) else {
                return;
            };
            let Some(resource) = self.resources.get_mut(&rsc) else {
                continue;
            };
            self.last_job += 1;
            let job = JobId(self.last_job);
            if let Some(mut order) = resource.take_up(now, job, recurs) {
                if order.op == RESTORE {
                    order.op = "start".to_owned();
                }
                self.recurring_now += usize::from(recurs);
                self.jobs.insert(job, rsc);
                out.push(Action::Run { job, order });
            }
        }
    }
}

/// The name of an operation in log messages.
pub fn title(order: &LrmOrder) -> String {
    match order.interval.as_millis() {
        0 => format!("resource {} {}", order.rsc, order.op),
        ms => format!("resource {} {} every {ms} ms", order.rsc, order.op),
    }
}

#[cfg(test)]
mod tests;
