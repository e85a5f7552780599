//! Per-resource state: queued, running and recurring operations, and retained results.

use super::{Action, Ended, RETRY_AFTER};
use crate::agents::operation::{
    Finished, Known, LrmOrder, Pending, RESTORE, Status, leaves_role_open, restate_failed_reload, route, shows_master,
};
use crate::agents::protocol::Report;
use crate::agents::status::UNKNOWN;
use crate::transition::operation::RELOAD;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_scripts::agent::Agent;
use ha_scripts::status::{FAILED, NOT_RUNNING};
use std::collections::{BTreeMap, VecDeque};

/// Bytes of output retained for a crmd that reconnects.
pub(super) const KEPT_OUTPUT: usize = 256;

/// If a monitor reports a shortage for longer than this, the shortage may be the service's own, and counts as its failure.
const MAX_SHORTAGE: Duration = Duration::from_secs(60);

/// An accepted request.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) order: LrmOrder,
    pub(super) id: u64,
    /// The earliest start time.
    pub(super) due: Instant,
    /// An inconclusive check is disregarded until this time.
    pub(super) expires: Instant,
}

#[derive(Debug)]
pub(super) struct Recurring {
    pub(super) call: Call,
    pub(super) last: Option<Finished>,
}

#[derive(Debug)]
pub(super) enum Work {
    Once(Call),
    /// A recurring operation, identified by name and interval. The last field holds it if it was cancelled while
    /// running.
    Again(String, Duration, Option<Box<Recurring>>),
}

#[derive(Debug)]
pub(super) struct Running {
    pub(super) job: JobId,
    pub(super) work: Work,
    pub(super) queued: Duration,
    pub(super) wall: Wall,
}

#[derive(Debug)]
pub(super) struct Resource {
    pub(super) agent: Agent,
    /// See [`Known::params`].
    pub(super) params: Option<BTreeMap<String, String>>,
    pub(super) waiting: VecDeque<Call>,
    pub(super) recurring: Vec<Recurring>,
    pub(super) running: Option<Running>,
    pub(super) last: Option<Finished>,
    /// A result before `last` that still matters; see [`Known::history`].
    pub(super) earlier: Option<Finished>,
    pub(super) failure: Option<Finished>,
    /// Drop the resource once it is idle.
    pub(super) forgotten: bool,
}

impl Resource {
    pub(super) fn new(agent: &Agent) -> Self {
        Self {
            agent: agent.clone(),
            params: None,
            waiting: VecDeque::new(),
            recurring: Vec::new(),
            running: None,
            last: None,
            earlier: None,
            failure: None,
            forgotten: false,
        }
    }

    /// Marks the due operation as running and returns it.
    pub(super) fn take_up(&mut self, now: Now, job: JobId, recurs: bool) -> Option<LrmOrder> {
        let due = |due: Instant| due <= now.mono;
        let (work, order, since) = if recurs {
            let ready = self.recurring.iter().filter(|r| due(r.call.due));
            let call = &ready.min_by_key(|r| r.call.due)?.call;
            let work = Work::Again(call.order.op.clone(), call.order.interval, None);
            (work, call.order.clone(), call.due)
        } else {
            let at = self.waiting.iter().position(|c| due(c.due))?;
            let call = self.waiting.remove(at)?;
            let (order, since) = (call.order.clone(), call.due);
            (Work::Once(call), order, since)
        };
        self.running = Some(Running {
            job,
            work,
            queued: now.mono - since,
            wall: now.wall,
        });
        Some(order)
    }

    /// Cancels the matching recurring operations and returns their number. A running one is reported when it finishes.
    pub(super) fn end_recurring(
        &mut self,
        now: Now,
        which: impl Fn(&Recurring) -> bool,
        out: &mut Vec<Action>,
    ) -> usize {
        let mut ended = 0;
        for again in self.recurring.extract_if(.., |r| which(r)) {
            ended += 1;
            if let Some(running) = &mut self.running
                && let Work::Again(op, interval, cancelled @ None) = &mut running.work
                && again.is(op, *interval)
            {
                *cancelled = Some(Box::new(again));
                continue;
            }
            out.push(Action::Tell(Report::Result(
                again.call.cancelled(now, again.last.as_ref()),
            )));
        }
        ended
    }

    #[allow(clippy::too_many_arguments)]
    pub(super) fn again(
        &mut self,
        now: Instant,
        op: &str,
        interval: Duration,
        wall: &Wall,
        queued: Duration,
        ended: Ended,
        out: &mut Vec<Action>,
    ) {
        let Some(again) = self.recurring.iter_mut().find(|r| r.is(op, interval)) else {
            return;
        };
        again.call.due = now + interval;
        if ended.is_withheld && again.last.is_some() {
            return;
        }
        // No recovery could run either while the agent cannot even be started. But the DC waits for a first result.
        let is_unstartable = ended.status == Some(Status::Failed) && again.last.is_some();
        if ended.is_inconclusive() && (now < again.call.expires || is_unstartable) {
            if again.last.is_none() {
                again.call.due = now + RETRY_AFTER;
            }
            return;
        }
        again.call.expires = again.call.due + MAX_SHORTAGE;
        let mut finished = again.call.finished(ended, queued, *wall);
        let same = again
            .last
            .as_ref()
            .filter(|l| (l.rc, l.status) == (finished.rc, finished.status));
        if let Some(before) = same {
            finished.rc_change = before.rc_change;
            again.last = Some(kept(&finished));
            return;
        }
        again.last = Some(kept(&finished));
        if is_failure(&finished) {
            self.failure = Some(kept(&finished));
        }
        out.push(Action::Tell(Report::Result(finished)));
    }

    /// Takes a failure that was detected elsewhere as the result of the most frequent monitor, so that the monitor does
    /// not report it again. Without a monitor, it is a result of its own with the id `call_id`.
    pub(super) fn fail(&mut self, now: Now, call_id: u64, reason: String, out: &mut Vec<Action>) {
        if self.known("").pending.iter().any(Pending::changes_state) {
            // The result of that operation is newer.
            return;
        }
        let intervals = self.recurring.iter().map(|again| again.call.order.interval);
        if let Some(interval) = intervals.min() {
            let ended = Ended {
                rc: NOT_RUNNING,
                reason,
                ..Ended::default()
            };
            self.again(now.mono, "monitor", interval, &now.wall, Duration::ZERO, ended, out);
        } else if let Some(last) = self.last.clone() {
            let (op, key) = ("asyncmon".to_owned(), "0:0:0:lrmd".to_owned());
            let (rc, status, rc_change) = (FAILED, Status::Done, now.wall);
            let finished = Finished {
                op,
                key,
                call_id,
                rc,
                status,
                rc_change,
                reason,
                ..last
            };
            self.keep(&finished);
            out.push(Action::Tell(Report::Result(finished)));
        }
    }

    /// Withdraws the results of the monitors that have missed an expired address, and runs them again.
    pub(super) fn recheck(&mut self, now: Instant) {
        for again in &mut self.recurring {
            if let Some(missed) = again.last.take_if(|last| last.rc == NOT_RUNNING) {
                self.failure.take_if(|failure| failure.call_id == missed.call_id);
                again.call.due = now;
            }
        }
    }

    /// Makes the most frequent monitor due. A second one would count the same failure again.
    pub(super) fn monitor_now(&mut self, now: Instant) {
        if let Some(again) = self.recurring.iter_mut().min_by_key(|again| again.call.order.interval) {
            again.call.due = again.call.due.min(now);
        }
    }

    pub(super) fn keep(&mut self, finished: &Finished) {
        // A notification about another instance does not reflect the state of this one.
        if finished.op == "notify" || finished.op == RESTORE || self.forgotten {
            return;
        }
        let mut result = kept(finished);
        // A reload does not reveal the role, so it must not hide a promotion.
        if finished.op == RELOAD {
            let is_master = self.last.as_ref().map(|last| shows_master(&last.op, last.rc));
            match (is_failure(finished), is_master) {
                (false, None) => return,
                (false, Some(true)) => result.op = "promote".to_owned(),
                (false, Some(false)) => {}
                (true, _) => restate_failed_reload(&mut result.rc, &mut result.reason, is_master == Some(true)),
            }
        }
        if is_failure(finished) {
            self.failure = Some(result.clone());
        }
        let before = self.last.replace(result);
        self.earlier = match (&*finished.op, before) {
            ("demote", before) => before,
            ("stop", Some(before)) if is_failure(finished) && before.op == "stop" => self.earlier.take(),
            ("stop", Some(before)) if is_failure(finished) && leaves_role_open(&before.op, before.rc) => Some(before),
            _ => None,
        };
    }

    pub(super) fn known(&self, rsc: &str) -> Known {
        let failure = self.failure.as_ref().filter(|f| {
            let told = |other: &Finished| other.call_id == f.call_id && other.rc == f.rc && other.status == f.status;
            !self
                .last
                .iter()
                .chain(&self.earlier)
                .chain(self.recurring.iter().filter_map(|r| r.last.as_ref()))
                .any(told)
        });
        let again = self.recurring.iter().filter_map(|r| r.last.as_ref());
        let history = self
            .last
            .iter()
            .chain(&self.earlier)
            .chain(failure)
            .chain(again)
            .cloned()
            .collect();
        let now = self.running.iter().filter_map(|r| match &r.work {
            Work::Once(call) => Some(call),
            Work::Again(..) => None,
        });
        let first = self.recurring.iter().filter(|r| r.last.is_none()).map(|r| &r.call);
        let pending = now.chain(&self.waiting).chain(first).map(Call::pending).collect();
        Known {
            rsc: rsc.to_owned(),
            agent: self.agent.clone(),
            history,
            pending,
            params: self.params.clone(),
        }
    }
}

impl Recurring {
    pub(super) fn is(&self, op: &str, interval: Duration) -> bool {
        self.call.order.op == op && self.call.order.interval == interval
    }
}

impl Call {
    pub(super) fn pending(&self) -> Pending {
        Pending {
            op: self.order.op.clone(),
            interval: self.order.interval,
            call_id: self.id,
            key: self.order.key.clone(),
            digest: self.order.digest(),
            moved: route(&self.order.params),
        }
    }

    pub(super) fn finished(&self, ended: Ended, queued: Duration, wall: Wall) -> Finished {
        let order = &self.order;
        let restart = ended.restart.map(|names| {
            let digest = order.restart_digest(&names);
            (
                format!(" {} ", names.iter().map(|n| format!(" {n} ")).collect::<String>()),
                digest,
            )
        });
        Finished {
            rsc: order.rsc.clone(),
            op: order.op.clone(),
            interval: order.interval,
            call_id: self.id,
            rc: ended.rc,
            status: ended.status.unwrap_or(Status::Done),
            exec_time: ended.took,
            queue_time: queued,
            rc_change: wall,
            output: ended.output,
            reason: ended.reason,
            key: order.key.clone(),
            digest: order.digest(),
            restart,
            moved: route(&order.params),
        }
    }

    pub(super) fn cancelled(&self, now: Now, last: Option<&Finished>) -> Finished {
        let ended = Ended {
            rc: last.map_or(UNKNOWN, |l| l.rc),
            status: Some(Status::Cancelled),
            ..Ended::default()
        };
        self.finished(ended, Duration::ZERO, now.wall)
    }
}

/// Whether the result differs from the one that the request expected.
pub(super) fn is_failure(finished: &Finished) -> bool {
    let expected = finished
        .key
        .split(':')
        .nth(2)
        .and_then(|rc| rc.parse().ok())
        .unwrap_or(0);
    finished.status != Status::Done || finished.rc != expected
}

pub(super) fn kept(finished: &Finished) -> Finished {
    let excess = finished.output.len().saturating_sub(KEPT_OUTPUT);
    let from = (excess..).find(|at| finished.output.is_char_boundary(*at));
    Finished {
        output: finished.output[from.unwrap_or(0)..].to_owned(),
        ..finished.clone()
    }
}
