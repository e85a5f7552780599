//! Connects the fencing machine to lrmd, the CIB, the other crmds and the tools.

use super::changes::Submitter;
use super::{Controller, Work};
use crate::agents::protocol::{Fencing, Request};
use crate::alerts::Alert;
use crate::fencing::machine::{Action, Event, Fencer, Reaction, Requester};
use crate::membership;
use crate::membership::Settings;
use crate::policy::{history, locks, resets, unpack};
use ha_base::ids::NodeName;
use ha_base::time::{Instant, Now};
use std::collections::BTreeMap;

#[derive(Debug)]
pub(super) struct Fence {
    pub machine: Fencer,
    /// The machine's id for each request to lrmd.
    asked: BTreeMap<u64, u64>,
    /// The requests that are waiting for the connection to lrmd, each with the end of its timeout.
    unsent: Vec<(Instant, Fencing)>,
    /// Set once this node has learned that it was fenced.
    pub reaction: Option<Reaction>,
}

impl Fence {
    pub fn new(now: Now, me: NodeName, settings: &Settings, seed: u64) -> Self {
        Self {
            machine: Fencer::new(now, me, settings.keepalive, settings.deadtime, seed),
            asked: BTreeMap::new(),
            unsent: Vec::new(),
            reaction: None,
        }
    }

    pub fn deadline(&self) -> Instant {
        let timeouts = self.unsent.iter().map(|(until, _)| *until);
        timeouts.fold(self.machine.deadline(), Instant::min)
    }
}

impl Controller {
    pub(super) fn feed_fencer(&mut self, event: Event) {
        let actions = self.fence.machine.handle(self.now, self.membership.cib(), event);
        self.queue.extend(actions.into_iter().map(Work::Fencing));
    }

    pub(super) fn fencing_action(&mut self, action: Action) {
        match action {
            Action::Send { to, message } => self.send(to.as_ref(), message),
            Action::Ask(request) => self.ask_device(request),
            Action::Cancel { id } => self.cancel_device(id),
            Action::Record { id, edits } => self.submit(edits, Submitter::Fencing { id }),
            Action::Withdraw { id } => self.withdraw(|why| matches!(why, Submitter::Fencing { id: own } if *own == id)),
            Action::Unlock(node) => self.unlock(&node),
            Action::Answer { to, good } => match to {
                Requester::Transition { number, id } => self.fencing_over(number, id, good),
                Requester::Tool(id) => self.request_done(id, good),
            },
            Action::Ended(fenced) => self.out.push(super::Action::Alert(Alert::of_fencing(&fenced))),
            Action::React(reaction) => self.react(reaction),
        }
    }

    pub(super) fn unlock(&mut self, node: &str) {
        let input = unpack::unpack(self.membership.cib(), self.now.wall);
        let Some(node) = input.node(node) else { return };
        let edits = locks::release_all(&input, node);
        if !edits.is_empty() {
            self.submit(edits, Submitter::Internal);
        }
    }

    /// Called before a device fences a node. The fencing does not wait for the record.
    pub(super) fn record_failed_stops(&mut self, node: &str) {
        let cib = self.membership.cib();
        let mut input = unpack::unpack(cib, self.now.wall);
        let state = history::read(cib, &mut input);
        let Some(node) = input.node(node) else { return };
        let edits = resets::record_all(&input, &state.not_stopped, node);
        if !edits.is_empty() {
            self.submit(edits, Submitter::Internal);
        }
    }

    fn ask_device(&mut self, request: Fencing) {
        self.fence.unsent.push((self.now.mono + request.timeout, request));
        self.send_device_requests();
    }

    /// lrmd is restarted if it dies, so a request waits for it until its own timeout.
    pub(super) fn send_device_requests(&mut self) {
        let now = self.now.mono;
        for (until, request) in std::mem::take(&mut self.fence.unsent) {
            let timeout = until - now;
            if let Some((id, out)) = self.local.fence(Fencing {
                timeout,
                ..request.clone()
            }) {
                self.fence.asked.insert(id, request.id);
                self.executor_result(out);
            } else if now < until {
                self.fence.unsent.push((until, request));
            } else {
                self.fail_device_request(request.id, "lrmd is not running");
            }
        }
    }

    fn fail_device_request(&mut self, id: u64, why: &str) {
        let result = Err(why.to_owned());
        self.feed_fencer(Event::Answered { id, result });
    }

    fn cancel_device(&mut self, own: u64) {
        if let Some(at) = self.fence.unsent.iter().position(|(_, request)| request.id == own) {
            self.fence.unsent.remove(at);
            self.fail_device_request(own, "cancelled");
        }
        if let Some((&id, _)) = self.fence.asked.iter().find(|(_, asked)| **asked == own) {
            self.out.push(super::Action::Lrm(Request::CancelFencing { id }));
        }
    }

    pub(super) fn device_done(&mut self, id: u64, result: Result<String, String>) {
        if let Some(id) = self.fence.asked.remove(&id) {
            self.feed_fencer(Event::Answered { id, result });
        }
    }

    fn react(&mut self, reaction: Reaction) {
        self.fence.reaction = Some(reaction);
        if reaction == Reaction::Panic {
            log::error!("CRIT: this node was fenced but is still running; resetting it (fence-reaction=panic)");
            return self.out.push(super::Action::Exit(Some(reaction)));
        }
        log::error!(
            "CRIT: this node was fenced but is still running; stopping its resources and leaving the cluster. \
             Check the fence device, then restart heartbeat"
        );
        self.isolate();
        self.begin_shutdown();
    }

    /// Makes this node its own DC, so that it can stop everything without the others.
    pub(super) fn isolate(&mut self) {
        self.feed(membership::Event::Isolate);
        // The DC may already have deleted this node's history.
        self.report_history();
    }
}
