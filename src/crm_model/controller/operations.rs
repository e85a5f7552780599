//! Connects the executor to lrmd, the CIB and the DC.

use super::changes::Submitter;
use super::local_executor::Out;
use super::{Action, Controller, Work};
use crate::agents::protocol::LrmEvent;
use crate::membership::Event;

impl Controller {
    pub(super) fn enqueue(&mut self, results: Vec<Out>) {
        self.queue.extend(results.into_iter().map(Work::Executor));
    }

    pub(super) fn executor_result(&mut self, out: Out) {
        match out {
            Out::Lrm(request) => self.out.push(Action::Lrm(request)),
            Out::Alert(alert) => self.out.push(Action::Alert(alert)),
            Out::Write(edits) => self.submit_history(edits),
            Out::Reply(reply) => {
                if let Some(dc) = self.membership.dc().cloned() {
                    self.tell(&dc, reply.to_message());
                }
            }
            Out::ReplyAfterHistory(reply) => {
                if let Some(to) = self.membership.dc().cloned() {
                    self.submit(Vec::new(), Submitter::Order { to, reply });
                }
            }
            Out::Meta { id, xml } => self.described(id, xml),
            Out::Fenced { id, result } => self.device_done(id, result),
        }
    }

    pub(super) fn lrm_event(&mut self, event: LrmEvent) {
        if let Some(event) = self.screen_for_losses(event) {
            self.pass_to_executor(event);
        }
    }

    pub(super) fn pass_to_executor(&mut self, event: LrmEvent) {
        let had_met = self.local.has_met_lrmd();
        let results = self.local.handle(self.now.wall, self.membership.cib(), event);
        self.enqueue(results);
        if !had_met && self.local.has_met_lrmd() {
            self.report_history();
        }
    }

    /// Replaces this node's history in the CIB with the executor's.
    pub(super) fn report_history(&mut self) {
        let lrm = self.local.history();
        self.feed(Event::History { lrm });
    }

    pub(super) fn probe_again(&mut self, rsc: &str) {
        self.losses.forget(rsc);
        let results = self.local.forget(self.now.wall, self.membership.cib(), rsc, false);
        self.enqueue(results);
    }
}
