//! Reactions to status changes: recording the start and end of problems in the journal, and searching for dead nodes.

use crate::groups::lookout::AddressRequest;
use crate::report::problems::problems;
use crate::view::{NodeView, View};
use ha_base::problem::are_alike;
use ha_base::status::{ProblemKind, Status};
use ha_base::time::Duration;
use ha_conf::MediumKind;
use ha_conf::ha_cf::NodeKind;
use ha_ipc::log_pipe::JOURNAL_ONLY;

/// A node that was alive before is searched for only well after the failover.
const SEARCH_AFTER: Duration = Duration::from_secs(10);
/// Only this many of the worst problems are recorded, so that moving hundreds of groups does not fill the log pipe.
const MOST_NOTED: usize = 32;

/// The problems that the journal records as open.
#[derive(Debug, Default)]
pub struct Noted(Vec<String>);

impl Noted {
    pub fn follow(&mut self, mut status: Status) {
        // An outage is not resolved when its obstacle changes.
        if status.groups.iter_mut().filter_map(|g| g.obstacle.take()).count() > 0 {
            status.problems = problems(&status);
        }
        let unlogged = status.problems.iter().filter(|p| p.kind != ProblemKind::Logged);
        let texts: Vec<&str> = unlogged.map(|p| p.text.as_str()).collect();
        for over in self
            .0
            .extract_if(.., |old| !texts.iter().any(|text| are_alike(old, text)))
        {
            log::info!(target: JOURNAL_ONLY, "resolved: {over}");
        }
        for text in texts {
            if self.0.len() < MOST_NOTED && !self.0.iter().any(|old| are_alike(old, text)) {
                log::info!(target: JOURNAL_ONLY, "PROBLEM: {text}");
                self.0.push(text.to_owned());
            }
        }
    }
}

/// A request for the lookout process, if a node may be sending to another port.
pub fn search(view: &View<'_>) -> Option<AddressRequest> {
    let is_missed = |n: &&NodeView| {
        let is_due = match n.ever_heard {
            true => n.status == "dead" && n.since >= SEARCH_AFTER,
            false => n.status == "dead" || n.since >= view.cf.deadtime,
        };
        is_due && n.kind == NodeKind::Normal && n.name != *view.me
    };
    let nodes: Vec<_> = view.nodes.iter().filter(is_missed).map(|n| n.name.clone()).collect();
    let udp = view
        .cf
        .media
        .iter()
        .filter(|m| !matches!(m.kind, MediumKind::Serial { .. } | MediumKind::Ping { .. }));
    let ports = udp.map(|m| m.port.into()).collect();
    (!nodes.is_empty()).then_some(AddressRequest::Search { nodes, ports })
}
