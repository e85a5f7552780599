//! Status changes requested by tools: resource `cleanup` and `refresh`, manually injected failures, and node removal.

use super::Controller;
use super::Tool;
use super::changes::{Submitter, node_id};
use super::cleanup_report::CleanupReport;
use super::messages::Reply;
use super::tools::{Wait, refused};
use crate::acl::Acl;
use crate::cib::{Edit, Element, Score};
use crate::policy::history::{self, fail_count};
use crate::policy::input::Input;
use crate::policy::record::Record;
use crate::policy::{locks, resets, unpack};
use crate::protocol::{Answer, code};
use crate::transition::history as status;
use std::collections::BTreeSet;

/// The agent exit status for a failed resource.
const GENERIC: i32 = 1;

impl Controller {
    fn input(&self) -> Input {
        let mut input = unpack::unpack(self.membership.cib(), self.now.wall);
        history::read(self.membership.cib(), &mut input);
        input
    }

    /// Clears the history and failures of resources. With `only_failed`, only on the nodes where they have failed.
    pub(super) fn clean(
        &mut self,
        tool: Tool,
        acl: Option<&Acl>,
        rsc: Option<&str>,
        node: Option<&str>,
        only_failed: bool,
    ) -> Result<(), Answer> {
        let input = self.input();
        let wanted: BTreeSet<String> = match rsc {
            Some(id) => match input.resource(id) {
                Some(r) => input
                    .primitives(r)
                    .iter()
                    .map(|p| input.resources[*p].plain.clone())
                    .collect(),
                None => return Err(refused(code::NO_SUCH_OBJECT, format!("{id}: no such resource"))),
            },
            None => {
                let primitives = input.resources.indices().filter(|r| input.primitive(*r).is_some());
                primitives.map(|r| input.resources[r].plain.clone()).collect()
            }
        };
        if let Some(node) = node.filter(|n| input.node(n).is_none()) {
            return Err(refused(code::NO_SUCH_OBJECT, format!("{node}: no such node")));
        }
        let members = self.membership.members();
        let (mut parts, mut edits) = (Vec::new(), Vec::new());
        // The changes that the nodes will make when they receive the request.
        let mut theirs = Vec::new();
        for (n, on) in input.nodes.indexed() {
            if node.is_some_and(|name| input.node(name) != Some(n)) || on.ping {
                continue;
            }
            for plain in &wanted {
                let failed = || fail_count(&input, plain, n).0 != Score::ZERO || self.has_failed(&on.id, plain);
                let is_member = members.iter().any(|m| m.as_str().eq_ignore_ascii_case(&on.uname));
                let unlocks = node.is_some() && !only_failed && locks::is_written(&input, plain, n);
                edits.extend(unlocks.then(|| locks::edit(&input, plain, n, false)));
                if !unlocks && !failed() && (only_failed || !self.has_history(&on.id, plain)) {
                    continue;
                }
                let of = status::Node {
                    id: &on.id,
                    uname: &on.uname,
                };
                let mut forgotten = status::forgotten(of, plain);
                forgotten.extend(status::clear_counts(&on.id, &on.transient, plain));
                parts.push((plain, &on.uname, is_member));
                if is_member {
                    theirs.extend(forgotten);
                } else {
                    edits.extend(forgotten);
                }
            }
        }
        self.permit(acl, edits.iter().cloned().chain(theirs).collect())?;
        let nodes = self.membership.cib().section("nodes");
        let selected = (input.nodes.indices()).filter(|n| node.is_none_or(|name| input.node(name) == Some(*n)));
        let culprits = selected.flat_map(|n| resets::culprits(&input, n).map(move |id| (n, id)));
        let forgotten: Vec<Edit> = (culprits.filter(|(_, id)| rsc.is_none() || wanted.contains(*id)))
            .filter_map(|(n, id)| Some(resets::forget(nodes?, &input.nodes[n].id, id)))
            .flatten()
            .collect();
        if !forgotten.is_empty() {
            self.permit(acl, forgotten.clone())?;
            self.submit(forgotten, Submitter::Internal);
        }
        let (written, mut report) = (self.next_id(), CleanupReport::default());
        for (rsc, node, is_member) in parts {
            let id = if is_member { self.next_id() } else { written };
            report.add(id, rsc, node, is_member);
        }
        if let Some(answer) = report.answer() {
            self.answer(tool, answer);
            return Ok(());
        }
        let orders: Vec<_> = report.open_orders().collect();
        self.tools.add(tool, Wait::Cleanup(report));
        if !edits.is_empty() {
            let (to, reply) = (self.me.clone(), Reply::to_tool(written));
            self.submit(edits, Submitter::Order { to, reply });
        }
        for (id, node, order) in orders {
            self.send_order(&node, &order, &Reply::to_tool(id));
        }
        Ok(())
    }

    fn lines(&self, node_id: &str, rsc: &str) -> Vec<&Element> {
        let node = status::Node { id: node_id, uname: "" };
        status::lines_of(self.membership.cib(), node, rsc).collect()
    }

    fn has_history(&self, node_id: &str, rsc: &str) -> bool {
        !self.lines(node_id, rsc).is_empty()
    }

    fn has_failed(&self, node_id: &str, rsc: &str) -> bool {
        let id = status::last_failure_id(rsc);
        self.lines(node_id, rsc).iter().any(|l| l.id() == id)
    }

    /// Records a failure of the resource, as a failed monitor would.
    pub(super) fn failure(&self, rsc: &str, node: &str) -> Result<Vec<Edit>, Answer> {
        let input = self.input();
        let missing = |what: &str, name: &str| refused(code::NO_SUCH_OBJECT, format!("{name}: no such {what}"));
        let n = input.node(node).ok_or_else(|| missing("node", node))?;
        let r = input.resource(rsc).ok_or_else(|| missing("resource", rsc))?;
        let Some(primitive) = input.primitive(r) else {
            return Err(refused(
                code::USAGE,
                format!("{rsc}: not a primitive; specify one of its members"),
            ));
        };
        let (resource, on) = (&input.resources[r], &input.nodes[n]);
        let lines = self.lines(&on.id, &resource.plain);
        let calls = lines.iter().filter_map(|l| l.get("call-id")?.parse::<i64>().ok());
        let call = calls.max().unwrap_or(0).saturating_add(1);
        // The monitor with the shortest interval.
        let monitors = primitive
            .operations
            .iter()
            .filter(|o| o.name == "monitor" && !o.interval.is_zero());
        let monitor = monitors.min_by_key(|o| o.interval);
        let record = Record {
            rsc: resource.plain.clone(),
            class: primitive.class.clone(),
            provider: primitive.provider.clone(),
            kind: primitive.kind.clone(),
            operation: if monitor.is_some() { "monitor" } else { "asyncmon" }.to_owned(),
            interval: monitor.map(|m| m.interval).unwrap_or_default(),
            call,
            rc: GENERIC,
            at: self.now.wall,
            reason: "marked as failed by crm_resource".to_owned(),
            key: format!("0:0:0:{}", self.uuid),
            digest: history::op_digest(&input, primitive.params_on(n), monitor, monitor.is_some()),
            ..Record::default()
        };
        let of = status::Node {
            id: &on.id,
            uname: &on.uname,
        };
        Ok(status::over(self.membership.cib(), of, &record))
    }

    pub(super) fn removal(&self, node: &str) -> Result<Vec<Edit>, Answer> {
        let members = self.membership.members();
        if members.iter().any(|m| m.as_str().eq_ignore_ascii_case(node)) {
            let text = format!("node {node} is still in the partition; stop heartbeat there first");
            return Err(refused(code::UNSAFE, text));
        }
        let Some(id) = node_id(self.cib(), node) else {
            return Err(refused(code::NO_SUCH_OBJECT, format!("node {node}: no such node")));
        };
        let delete = |section: &str, name: &str| Edit::Delete {
            section: section.to_owned(),
            xml: Element::new(name).with("id", &id),
        };
        Ok(vec![delete("nodes", "node"), delete("status", "node_state")])
    }
}
