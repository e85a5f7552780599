//! Requests to fence a node. Each is offered to the members in turn, because not every member can reach the devices.

use super::machine::{Action, Fencer, Requester};
use super::messages::{FenceMessage, Order, Ticket};
use super::{Fenced, State};
use crate::membership::View;
use crate::policy::plan::UNFENCE;
use ha_base::ids::NodeName;
use ha_base::time::{Duration, Instant};
use std::collections::VecDeque;

/// A member must report the start of the operation within this time.
const BEGINS_WITHIN: Duration = Duration::from_secs(5);
/// A node that was fenced may still be a member for this many seconds.
const RECENT: u64 = 60;

#[derive(Debug)]
pub(super) struct Request {
    requester: Requester,
    order: Order,
    ticket: Ticket,
    /// The member that currently has the order.
    executor: NodeName,
    begin_by: Instant,
    /// The members to try next.
    others: VecDeque<NodeName>,
}

impl Request {
    pub fn deadline(&self) -> Instant {
        self.begin_by
    }
}

impl Fencer {
    pub(super) fn request(&mut self, requester: Requester, order: Order) {
        let executors = self.executors(requester, &order);
        self.offer(requester, order, executors);
    }

    /// The members that may carry out an order, best first.
    fn executors(&self, requester: Requester, order: &Order) -> VecDeque<NodeName> {
        let target = self.member(&order.node);
        if self.is_fenced {
            return VecDeque::new();
        }
        // Some devices can unfence only the node on which they run.
        if let Some(target) = target.filter(|_| order.action == UNFENCE) {
            return VecDeque::from([target.clone()]);
        }
        let is_going_down = |node: &NodeName| {
            let is_recent = |f: &Fenced| self.now.wall.0 < f.at.0 + RECENT && !matches!(f.state, State::Failed(_));
            *node != self.me && self.fencings_of(node).any(is_recent)
        };
        // A member that is fencing the target, or has yet to record its success, adds the order to that operation.
        let name = order.node.parse::<NodeName>().ok();
        let attempts = name.iter().flat_map(|name| self.fencings_of(name));
        let latest = attempts
            .filter(|f| f.state == State::Pending || (f.is_off() && f.life.is_some()))
            .last();
        let busy = latest.and_then(|f| self.member(&f.by)).into_iter();
        let mut executors = VecDeque::new();
        for node in busy.chain(self.dc()).chain([&self.me]).chain(self.members()) {
            if Some(node) != target && !executors.contains(node) && !is_going_down(node) {
                executors.push_back(node.clone());
            }
        }
        // As a last resort, the DC fences itself.
        if target == Some(&self.me) && matches!(requester, Requester::Transition { .. }) {
            executors.push_back(self.me.clone());
        }
        executors
    }

    fn offer(&mut self, requester: Requester, order: Order, mut others: VecDeque<NodeName>) {
        let Some(executor) = others.pop_front() else {
            let (to, good) = (requester, false);
            return self.out.push(Action::Answer { to, good });
        };
        let transition = match requester {
            Requester::Transition { number, .. } => number,
            Requester::Tool(_) => 0,
        };
        let ticket = Ticket::new(transition, self.next_id());
        if executor != self.me {
            log::info!(
                "node {}: asking node {executor} to fence it ({})",
                order.node,
                order.action
            );
        }
        self.send(Some(&executor), FenceMessage::Order(order.clone(), ticket.clone()));
        self.requests.push(Request {
            requester,
            order,
            ticket,
            executor,
            begin_by: self.now.mono + BEGINS_WITHIN,
            others,
        });
    }

    pub(super) fn executor_has_begun(&mut self, fenced: &Fenced) {
        let is_it = |r: &&mut Request| r.executor.as_str() == fenced.by && r.order.node == fenced.node;
        for request in self
            .requests
            .iter_mut()
            .filter(is_it)
            .filter(|_| fenced.state == State::Pending)
        {
            request.begin_by = Instant::NEVER;
        }
    }

    pub(super) fn executor_replied(&mut self, from: &NodeName, ticket: &Ticket, good: bool) {
        let Some(at) = self
            .requests
            .iter()
            .position(|r| r.ticket == *ticket && r.executor == *from)
        else {
            return;
        };
        let request = self.requests.remove(at);
        match good {
            true => self.out.push(Action::Answer {
                to: request.requester,
                good,
            }),
            false => self.offer(request.requester, request.order, request.others),
        }
    }

    pub(super) fn expire_requests(&mut self) {
        while let Some(at) = self.requests.iter().position(|r| self.now.mono >= r.begin_by) {
            let request = self.requests.remove(at);
            let (by, node) = (&request.executor, &request.order.node);
            log::error!("node {by} was asked to fence node {node}, but has not reported a result");
            self.offer(request.requester, request.order, request.others);
        }
    }

    /// After a view change, a request may be obsolete, so no further member is tried. The nodes in `gone` will not
    /// reply.
    pub(super) fn review_requests(&mut self, view: &View, gone: &[&NodeName]) {
        let is_dc = view.dc == self.me;
        self.requests
            .retain(|r| is_dc || matches!(r.requester, Requester::Tool(_)));
        for request in &mut self.requests {
            request.others.clear();
            if gone.contains(&&request.executor) {
                request.begin_by = self.now.mono;
            }
        }
    }
}
