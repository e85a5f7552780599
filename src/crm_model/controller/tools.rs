//! Requests of tools, and those among them that wait for other crmds or for lrmd.

use super::changes::{Submitter, node_name};
use super::cleanup_report::CleanupReport;
use super::messages::{self, Reply};
use super::{Action, Controller, Tool, ToolRequest};
use crate::acl::Acl;
use crate::cib::{Edit, Element};
use crate::fencing::machine::{self as fencing, Requester};
use crate::fencing::{Fenced, Order};
use crate::policy::plan::UNFENCE;
use crate::protocol::{Answer, code};
use ha_base::ids::{ClientId, NodeName};
use ha_base::msg::Message;

/// The limit on unanswered requests of one tool. Our tools have one at a time.
const MOST_WAITING: usize = 64;

/// What a request is waiting for.
#[derive(Debug)]
pub(super) enum Wait {
    Cleanup(CleanupReport),
    /// The DC's answer to the query with this id.
    Idle(u64),
    /// lrmd's answer to the query with this id.
    Meta(u64),
    Fence {
        id: u64,
        node: String,
    },
}

#[derive(Debug, Default)]
pub(super) struct Waiting(Vec<(Tool, Wait)>);

impl Waiting {
    pub fn add(&mut self, tool: Tool, wait: Wait) {
        self.0.push((tool, wait));
    }

    pub fn forget(&mut self, client: ClientId) {
        self.0.retain(|(tool, _)| tool.client != client);
    }
}

pub(super) fn refused(code: u8, text: impl Into<String>) -> Answer {
    let text = text.into();
    Answer::Refused { code, text }
}

impl Controller {
    pub(super) fn answer(&mut self, tool: Tool, answer: Answer) {
        self.out.push(Action::Answer { tool, answer });
    }

    /// Answers the waiting requests for which `answer` returns something.
    fn answer_waiting(&mut self, mut answer: impl FnMut(&mut Wait) -> Option<Answer>) {
        self.tools.0.retain_mut(|(tool, wait)| {
            let Some(answer) = answer(wait) else { return true };
            self.out.push(Action::Answer { tool: *tool, answer });
            false
        });
    }

    pub(super) fn request(&mut self, tool: Tool, acl: Option<&Acl>, request: ToolRequest) {
        if let Err(refusal) = self.accept(tool, acl, request) {
            self.answer(tool, refusal);
        }
    }

    fn accept(&mut self, tool: Tool, acl: Option<&Acl>, request: ToolRequest) -> Result<(), Answer> {
        let waiting = self
            .tools
            .0
            .iter()
            .filter(|(other, _)| other.client == tool.client)
            .count();
        if waiting >= MOST_WAITING {
            return Err(refused(
                code::UNAVAILABLE,
                format!("{waiting} requests from this client are already pending"),
            ));
        }
        match request {
            ToolRequest::Apply { edits, origin } => {
                self.submit_as(self.permit(acl, edits)?, origin, Submitter::Apply(tool))
            }
            ToolRequest::Cleanup { rsc, node, only_failed } => {
                self.clean(tool, acl, rsc.as_deref(), node.as_deref(), only_failed)?;
            }
            ToolRequest::Fail { rsc, node } => {
                self.submit(self.permit(acl, self.failure(&rsc, &node)?)?, Submitter::Tool(tool));
            }
            ToolRequest::Attribute(attribute) => self.set_attribute(tool, acl, attribute)?,
            ToolRequest::Unwritten { name } => self.answer(tool, self.unwritten(acl, &name)),
            ToolRequest::Fence(_) | ToolRequest::Confirmed { .. } if acl.is_some() => {
                return Err(Answer::denied("users restricted by ACLs cannot fence nodes"));
            }
            ToolRequest::Fence(order) => self.fence_for_tool(tool, order)?,
            ToolRequest::Confirmed { node } if self.quorum.protection.needs_override(&node) => {
                let why = format!(
                    "the quorum protocol is still waiting for {node}, and only the emergency override ends that; if {node} \
                     is powered off and will stay off, run meatclient -c {node} on each remaining node"
                );
                return Err(refused(code::UNSAFE, why));
            }
            ToolRequest::Confirmed { node } => {
                let client = crate::fencing::BY_CONFIRMATION.to_owned();
                self.feed_fencer(fencing::Event::Confirmed { node, client });
                self.answer(tool, Answer::Done(String::new()));
            }
            ToolRequest::Fenced { forget } => {
                if let Some(node) = forget {
                    self.feed_fencer(fencing::Event::Forget(node));
                }
                let all = self.fence.machine.history().iter().map(Fenced::to_element);
                self.answer(
                    tool,
                    Answer::Done(Element::new("fence_history").holding_all(all).to_bare()),
                );
            }
            ToolRequest::Idle => {
                let id = self.next_id();
                self.tools.add(tool, Wait::Idle(id));
                self.query_idle(id);
            }
            ToolRequest::Meta(agent) => {
                let absent = || refused(code::UNAVAILABLE, "lrmd is not running on this node");
                let (id, out) = self.local.meta(agent).ok_or_else(absent)?;
                self.tools.add(tool, Wait::Meta(id));
                self.executor_result(out);
            }
            ToolRequest::NodeRemove { node } => {
                self.submit(self.permit(acl, self.removal(&node)?)?, Submitter::Apply(tool))
            }
        }
        Ok(())
    }

    /// The edits as they are to be made, or the answer that refuses them.
    pub(super) fn permit(&self, acl: Option<&Acl>, edits: Vec<Edit>) -> Result<Vec<Edit>, Answer> {
        match acl {
            None => Ok(edits),
            Some(acl) => acl.permit(self.cib(), edits).map_err(|why| Answer::denied(&why)),
        }
    }

    /// Has a node fenced by the first member that can.
    fn fence_for_tool(&mut self, tool: Tool, order: Order) -> Result<(), Answer> {
        let members = self.membership.members();
        if members.is_empty() {
            return Err(refused(
                code::UNAVAILABLE,
                "this node has not joined a partition yet; try again shortly",
            ));
        }
        let node = node_name(self.cib(), &order.node)
            .ok_or_else(|| refused(code::NO_SUCH_OBJECT, format!("node {}: no such node", order.node)))?;
        let is_another = |n: &NodeName| !n.as_str().eq_ignore_ascii_case(&node);
        if order.action != UNFENCE && !members.iter().any(is_another) {
            return Err(refused(code::UNAVAILABLE, format!("no other node can fence {node}")));
        }
        let id = self.next_id();
        self.tools.add(tool, Wait::Fence { id, node: node.clone() });
        self.feed_fencer(fencing::Event::Request(Requester::Tool(id), Order { node, ..order }));
        Ok(())
    }

    fn query_idle(&mut self, id: u64) {
        if let Some(dc) = self.membership.dc().cloned() {
            self.tell(&dc, Message::new(messages::IDLE).with("id", id.to_string()));
        }
    }

    pub(super) fn repeat_idle_queries(&mut self) {
        let id = |(_, wait): &(Tool, Wait)| if let Wait::Idle(id) = wait { Some(*id) } else { None };
        for id in self.tools.0.iter().filter_map(id).collect::<Vec<_>>() {
            self.query_idle(id);
        }
    }

    /// Handles the DC's answer that the cluster is idle.
    pub(super) fn idled(&mut self, id: u64) {
        self.answer_waiting(|wait| matches!(wait, Wait::Idle(own) if *own == id).then(|| Answer::Done(String::new())));
    }

    /// Handles lrmd's answer to a meta-data query.
    pub(super) fn described(&mut self, id: u64, xml: Result<String, String>) {
        let mut answer = Some(xml.map_or_else(|why| refused(code::ERROR, why), Answer::Done));
        self.answer_waiting(|wait| answer.take_if(|_| matches!(wait, Wait::Meta(own) if *own == id)));
    }

    /// Handles the result of a fencing request, or of one order of a cleanup.
    pub(super) fn request_done(&mut self, order: u64, good: bool) {
        self.answer_waiting(|wait| match wait {
            Wait::Fence { id, .. } if *id == order && good => Some(Answer::Done(String::new())),
            Wait::Fence { id, node } if *id == order => Some(refused(
                code::ERROR,
                format!("could not confirm that node {node} was fenced; see crm_mon and the log"),
            )),
            _ => None,
        });
        let refusal = "the change to the CIB was refused; see the log, and try again";
        self.cleaned(order, if good { Ok(()) } else { Err(refusal) });
    }

    fn cleaned(&mut self, order: u64, result: Result<(), &'static str>) {
        self.answer_waiting(|wait| {
            let Wait::Cleanup(report) = wait else { return None };
            report.record(order, result);
            report.answer()
        });
    }

    /// Repeats the orders of cleanups. An order for a node that has left the partition fails.
    pub(super) fn repeat_cleanups(&mut self) {
        let members = self.membership.members();
        let mut open = Vec::new();
        for (_, wait) in &self.tools.0 {
            if let Wait::Cleanup(report) = wait {
                open.extend(report.open_orders());
            }
        }
        for (id, node, order) in open {
            if members.iter().any(|m| m.as_str().eq_ignore_ascii_case(&node)) {
                self.send_order(&node, &order, &Reply::to_tool(id));
            } else {
                self.cleaned(id, Err("the node has left the partition"));
            }
        }
    }
}
