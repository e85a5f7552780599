//! One pass through the fencing levels of a node, until all devices of one level have succeeded.

use super::levels::{self, Levels, Step};
use super::race;
use crate::agents::protocol::{Fencing, How};
use crate::cib::{Cib, words};
use crate::policy::unpack;
use ha_base::time::{Duration, Instant, Now};
use std::collections::VecDeque;

/// The default of `stonith-timeout`.
const USUAL_LIMIT: Duration = Duration::from_secs(60);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Progress {
    Ask(Fencing),
    /// The device's delay begins now.
    Delay(Duration),
    Wait,
    Succeeded,
    Failed(String),
    Cancelled,
}

#[derive(Debug)]
pub(super) struct Attempt {
    node: String,
    timeout: Duration,
    levels: Levels,
    /// The rest of the current level. The first step is running or comes next.
    steps: VecDeque<Step>,
    random: u64,
    /// Added to the delay of the first device that controls the node.
    extra_delay: Duration,
    /// The delay of the current step has begun.
    is_delayed: bool,
    not_before: Instant,
    /// When the current step was first tried, and the number of tries.
    tried: (Instant, u32),
    /// The id of the running request.
    asked: Option<u64>,
    /// A device has been told to switch the node.
    pub has_acted: bool,
    /// One has done so.
    has_switched: bool,
    /// The node has rejoined, so nothing follows a failure.
    is_cancelled: bool,
    has_succeeded: bool,
    failure: String,
}

impl Attempt {
    pub fn new(
        now: Now,
        cib: &Cib,
        executor: &str,
        node: &str,
        how: How,
        head_start: Option<Duration>,
        random: u64,
    ) -> Self {
        let mut input = unpack::unpack(cib, now.wall).seen_from(executor);
        let mut complaints = Vec::new();
        let levels = levels::of(cib, &input, node, how, &mut complaints);
        for complaint in complaints {
            log::error!("fencing node {node}: {complaint}");
        }
        let timeout = cib.property("stonith-timeout").and_then(words::interval);
        Self {
            node: node.to_owned(),
            timeout: timeout.unwrap_or(USUAL_LIMIT),
            levels,
            steps: VecDeque::new(),
            random,
            extra_delay: race::extra_delay(cib, &mut input, node, head_start),
            is_delayed: false,
            not_before: now.mono,
            tried: (now.mono, 0),
            asked: None,
            has_acted: false,
            is_cancelled: false,
            has_switched: false,
            has_succeeded: false,
            failure: "no suitable device".to_owned(),
        }
    }

    pub fn deadline(&self) -> Instant {
        if self.asked.is_some() {
            Instant::NEVER
        } else {
            self.not_before
        }
    }

    /// What to do next. A request gets the id `id`.
    pub fn advance(&mut self, now: Instant, id: u64) -> Progress {
        if self.has_succeeded {
            return Progress::Succeeded;
        }
        if now < self.deadline() {
            return Progress::Wait;
        }
        if self.is_cancelled {
            return Progress::Cancelled;
        }
        while self.steps.is_empty() {
            let Some(level) = self.levels.pop_front() else {
                return Progress::Failed(self.failure.clone());
            };
            self.steps = level.into();
        }
        let Step { device, how, .. } = self.steps[0].clone();
        if matches!(how, How::Off | How::Reboot) && !std::mem::replace(&mut self.is_delayed, true) {
            let delay = device.delay(&self.node, self.random) + std::mem::take(&mut self.extra_delay);
            if !delay.is_zero() {
                self.not_before = now + delay;
                return Progress::Delay(delay);
            }
        }
        self.tried = (if self.tried.1 == 0 { now } else { self.tried.0 }, self.tried.1 + 1);
        self.asked = Some(id);
        self.has_acted |= how != How::Hosts;
        let (limit, _) = device.limits(how, self.timeout);
        Progress::Ask(Fencing {
            id,
            rsc: device.rsc,
            agent: device.agent,
            params: device.params,
            how,
            node: Some(self.node.clone()),
            timeout: (self.tried.0 + limit) - now,
        })
    }

    /// Returns the request whose agent is to be ended. A level that switches several devices off and on again is completed.
    pub fn cancel(&mut self) -> Option<u64> {
        let is_only_step = self.steps.len() == 1 && self.steps[0].how != How::On;
        if !is_only_step || self.has_switched || self.is_cancelled {
            return None;
        }
        self.is_cancelled = true;
        self.asked
    }

    /// Handles the result of a request. Results of other attempts are ignored.
    pub fn answered(&mut self, now: Instant, id: u64, result: &Result<String, String>) {
        if self.asked.take_if(|asked| *asked == id).is_none() {
            return;
        }
        let Some(step) = self.steps.front() else { return };
        let (limit, tries) = step.device.limits(step.how, self.timeout);
        let is_listed = |hosts: &str| {
            hosts
                .split_whitespace()
                .any(|host| host.eq_ignore_ascii_case(&self.node))
        };
        self.has_switched |= result.is_ok() && step.how != How::Hosts;
        if let Err(why) = result
            && !self.is_cancelled
        {
            log::error!("fencing node {}: {why}", self.node);
            // The failure of a device that was told to act is the more useful reason.
            if step.how != How::Hosts || !self.has_acted {
                self.failure.clone_from(why);
            }
        }
        match result {
            Ok(hosts) if step.how == How::Hosts && !is_listed(hosts) => self.steps.clear(),
            Err(_) if !step.may_fail && self.tried.1 < tries && now < self.tried.0 + limit => return,
            Err(_) if !step.may_fail => self.steps.clear(),
            Ok(_) | Err(_) => {
                self.steps.pop_front();
                self.has_succeeded = self.steps.is_empty();
            }
        }
        (self.tried.1, self.is_delayed) = (0, false);
    }
}
