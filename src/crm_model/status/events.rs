//! The operations that have finished between two versions of the CIB, for the external agent of `crm_mon -E`.

use super::summary::lrm_resources;
use super::words;
use crate::cib::Cib;
use crate::policy::history::{Entry, PENDING};
use ha_scripts::status::NOT_RUNNING;
use std::collections::BTreeSet;

/// The environment of one call of the agent.
pub type Event = [(&'static str, String); 7];

#[derive(Debug, Default)]
pub struct Events {
    /// The node, resource, call number and result of each known operation. `None` before the first CIB.
    seen: Option<BTreeSet<(String, String, i64, i32)>>,
}

impl Events {
    /// Returns the new operations, oldest first. Like Pacemaker, it omits probes that find a resource stopped.
    pub fn since_last(&mut self, cib: &Cib) -> Vec<Event> {
        let (mut now, mut events) = (BTreeSet::new(), Vec::new());
        for state in cib.status().children_named("node_state") {
            let node = state.get("uname").unwrap_or(state.id());
            for history in lrm_resources(state) {
                let entries = history.children_named("lrm_rsc_op").map(Entry::read);
                for e in entries.filter(|e| e.status != PENDING) {
                    let key = (node.to_owned(), history.id().to_owned(), e.call, e.rc);
                    let is_new = self.seen.as_ref().is_some_and(|seen| !seen.contains(&key));
                    if now.insert(key) && is_new && (e.rc, e.expected) != (NOT_RUNNING, NOT_RUNNING) {
                        events.push(((e.at, e.call), event(node, history.id(), &e)));
                    }
                }
            }
        }
        self.seen = Some(now);
        events.sort_by_key(|(order, _)| *order);
        events.into_iter().map(|(_, event)| event).collect()
    }
}

fn event(node: &str, resource: &str, e: &Entry) -> Event {
    let description = match (e.status, e.rc == e.expected) {
        (0, true) => "OK",
        (0, false) => words::rc(e.rc),
        (status, _) => words::status(status),
    };
    [
        ("CRM_notify_node", node.to_owned()),
        ("CRM_notify_rsc", resource.to_owned()),
        ("CRM_notify_task", e.operation.clone()),
        ("CRM_notify_desc", description.to_owned()),
        ("CRM_notify_rc", e.rc.to_string()),
        ("CRM_notify_target_rc", e.expected.to_string()),
        ("CRM_notify_status", e.status.to_string()),
    ]
}
