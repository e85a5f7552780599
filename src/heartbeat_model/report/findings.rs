//! Problems that the daemon only displays and does not act on: log entries, nodes with a different resource manager,
//! and what the peers have observed.

use super::shared;
use crate::messaging::ClusterEvent;
use ha_base::problem::Condition;
use ha_base::raised::{Row, Subject};
use ha_base::sorted::Map;
use ha_base::status::{Node, NodeState, Problem, ProblemKind, Reported, Status, millis};
use ha_base::time::Now;

/// The prefix of a log entry.
const LOG: &str = "log";

#[derive(Debug, Default)]
pub struct Findings {
    pub logged: Vec<Row>,
    /// The configuration files that have been edited since they were loaded.
    pub edited: Vec<String>,
    /// Whether each node uses haresources, according to its last message.
    has_groups: Map<String, bool>,
    observed: Map<String, Vec<Reported>>,
}

impl Findings {
    pub fn note(&mut self, event: &ClusterEvent) {
        if let ClusterEvent::Message { from, message, .. } = event
            && message.kind() != "status"
            && let Some(lines) = message.get("hb_lines")
        {
            self.has_groups.insert(from.to_string(), !lines.trim().is_empty());
        }
        match event {
            ClusterEvent::Message { from, message, .. } => {
                let problems = shared::read(from.as_str(), message);
                self.observed.extend(problems.map(|all| (from.to_string(), all)));
            }
            ClusterEvent::Restarted { node } | ClusterEvent::Left { node } => {
                drop(self.observed.remove(&node.to_string()))
            }
            _ => {}
        }
    }

    pub fn add_to(&self, status: &mut Status, now: Now) {
        self.other_managers(status);
        for node in &mut status.nodes {
            if node.is_running() && node.name != status.node {
                node.observed = self.observed.get(&node.name).cloned().unwrap_or_default();
            }
        }
        let is_waiting = status.nodes.iter().any(|node| node.lacks_edit);
        for file in self
            .edited
            .iter()
            .filter(|file| !is_waiting || !file.ends_with("haresources"))
        {
            let problem = Problem::warning(
                ProblemKind::Configuration,
                file,
                format!("{file} has been edited but not reloaded"),
            )
            .remedy("run ha_propagate, or heartbeat -r on each node");
            status.reported.push(Reported {
                client: "heartbeat".to_owned(),
                ..problem.reported(None)
            });
        }
        for row in self.logged.iter().filter(|row| now.mono < row.until) {
            let Subject(Condition::OtherPort, name) = &row.subject else {
                status.reported.push(row.reported(LOG, now));
                continue;
            };
            // This explains why the node is silent, and ends when it responds.
            let is_heard = |n: &Node| n.name == *name && n.ever_heard == Some(true) && n.status != NodeState::Dead;
            if !status.nodes.iter().any(is_heard) {
                let problem = Problem::warning(ProblemKind::Network, "port", &row.text).on(name);
                status
                    .noticed
                    .insert(0, problem.since(millis(now.mono - row.since)).notice());
            }
        }
    }

    fn other_managers(&self, status: &mut Status) {
        for node in status
            .nodes
            .iter()
            .filter(|n| n.status != NodeState::Dead && n.name != status.node)
        {
            let what = match self.has_groups.get(&node.name) {
                Some(true) if status.crm.is_some() => "uses haresources, but this node has `crm on`",
                Some(false) if !status.groups.is_empty() => {
                    "has `crm on` or an empty haresources, but this node has groups"
                }
                Some(_) | None => continue,
            };
            let problem = Problem::bad(ProblemKind::Other, "manager", format!("node {}: {what}", node.name));
            let problem = problem.on(&node.name).remedy("use the same files on all nodes");
            status.noticed.push(problem.notice());
        }
    }
}
