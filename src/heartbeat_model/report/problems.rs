//! Derives the list of problems from a status, with the worst first. No two of them have the same key.

mod groups;
mod nodes;
mod other_modes;
mod protection;
mod replication;
#[cfg(test)]
mod tests;

pub use protection::WATCHDOG;

use ha_base::sorted::{self, Map};
use ha_base::status::{NodeState, Problem, ProblemKind as Kind, ProgramState, Reported, Status};
use ha_conf::{ResourceSpec, haresources};

/// A node that is still starting after this many deadtimes is reported.
const LONG_START: u64 = 4;

#[derive(Debug, Default)]
struct Found {
    problems: Vec<Problem>,
    positions: Map<String, usize>,
}

impl Found {
    /// A finding with a known key becomes a further detail of that problem.
    fn add(&mut self, problem: Problem) {
        let Some(position) = self.positions.get(&problem.key) else {
            self.positions.insert(problem.key.clone(), self.problems.len());
            return self.problems.push(problem);
        };
        let known = &mut self.problems[*position];
        known.text = format!("{}; {}", known.text, problem.text);
        known.severity = known.severity.min(problem.severity);
        known.urgent |= problem.urgent;
        known.since_ms = known.since_ms.max(problem.since_ms);
        known.remedy = problem.remedy.or(known.remedy.take());
    }

    /// Whether a peer's problem is known already. Each node may report a fact of the whole cluster as its own.
    fn has(&self, theirs: &Reported) -> bool {
        self.problems.iter().any(|ours| {
            let is_same = ours.node == theirs.node || ours.text.starts_with(&theirs.text);
            ours.kind == theirs.kind && ours.object == theirs.object && is_same
        })
    }

    fn reported<'a>(&mut self, status: &Status, all: impl IntoIterator<Item = &'a Reported>) {
        for r in all {
            let object = object_or_digest(&r.object, &r.text);
            let mut problem = Problem::new(r.bad, r.kind, object, format!("{}: {}", r.client, r.text));
            problem.remedy = r.remedy.clone();
            problem.group = r.group.clone();
            problem.urgent = r.urgent;
            // A service and its data may move to another node.
            let is_local = !r.kind.is_outage() && r.group.is_none();
            if let Some(node) = r.node.as_ref().or(is_local.then_some(&status.node)) {
                problem = problem.on(node);
            }
            self.add(problem.since(r.since.map(|at| status.ago(at))));
        }
    }
}

/// The resources in haresources.
fn resources(status: &Status) -> impl Iterator<Item = ResourceSpec> {
    let words = status.groups.iter().flat_map(|group| &group.resources);
    let with_arguments = words.filter(|word| word.contains("::") && !word.starts_with("IPaddr"));
    with_arguments.filter_map(|word| haresources::resource(word).ok())
}

/// A problem without an object is identified by its text.
fn object_or_digest(object: &str, text: &str) -> String {
    match object {
        "" => ha_base::text::digest(text),
        _ => object.to_owned(),
    }
}

/// Problems of equal severity are listed with causes before their effects.
pub fn problems(status: &Status) -> Vec<Problem> {
    let mut found = Found::default();
    let patience = status.deadtime_ms.saturating_mul(LONG_START);
    notices(status, &mut found);
    protection::quorum(status, &mut found);
    protection::shared_disk(status, &mut found);
    status.groups.iter().for_each(|g| groups::group(status, g, &mut found));
    for incident in status.split_brains.iter().filter(|s| !s.acknowledged) {
        let problem = Problem::bad(Kind::SplitBrain, incident.since, format!("split brain: {incident}"))
            .remedy("check the data, then run hb_maintenance acknowledge");
        found.add(problem.since(status.ago(incident.since)));
    }
    nodes::membership(status, patience, &mut found);
    replication::drbd(status, &mut found);
    programs(status, &mut found);
    for fault in &status.file_faults {
        found.add(Problem::bad(Kind::Disk, "state", fault).on(&status.node));
    }
    nodes::readiness(status, &mut found);
    // The crm counts only nodes, so its own lack of quorum says nothing about the resources.
    let is_enforced = status.quorum.as_ref().is_some_and(|quorum| quorum.enforced);
    let applies = |r: &&Reported| !(is_enforced && r.kind == Kind::NoQuorum);
    found.reported(status, status.reported.iter().filter(applies));
    other_modes::crm(status, patience, &mut found);
    other_modes::vrrp(status, &mut found);
    for observed in status.members().flat_map(|node| &node.observed) {
        if !found.has(observed) {
            let text = observed.text.replace("this node", "that node");
            found.reported(
                status,
                [&Reported {
                    text,
                    ..observed.clone()
                }],
            );
        }
    }
    sorted::sort_by_key(&mut found.problems, |p| p.severity);
    found.problems
}

fn notices(status: &Status, found: &mut Found) {
    let has_dead_node = status
        .members()
        .any(|node| node.status == NodeState::Dead && node.stopped.is_none());
    for notice in &status.noticed {
        // A closed port or a wrong key is serious if it explains a dead node.
        let is_bad = notice.bad || (has_dead_node && notice.kind == Kind::Network);
        let mut problem = Problem::new(
            is_bad,
            notice.kind,
            object_or_digest(&notice.object, &notice.text),
            &notice.text,
        );
        problem.remedy = notice.remedy.clone();
        let node = notice.node.as_ref().unwrap_or(&status.node);
        found.add(problem.on(node).since(notice.since_ms));
    }
}

fn because(why: Option<&str>) -> String {
    why.map_or(String::new(), |why| format!(": {why}"))
}

fn programs(status: &Status, found: &mut Found) {
    for program in &status.clients {
        let command = &program.command;
        let last = &program.last;
        let problem = match program.state {
            ProgramState::GivenUp => {
                let text = format!("program {command} is no longer restarted: {last}");
                Problem::bad(Kind::Program, command, text).remedy("fix it, then reload heartbeat")
            }
            // Before its first start, nothing is wrong.
            ProgramState::Waiting if !last.is_empty() => {
                let text = format!("program {command} keeps exiting: {last}");
                Problem::warning(Kind::Program, command, text).remedy("restarting it, see the log for the cause")
            }
            ProgramState::Waiting | ProgramState::Running | ProgramState::Done | ProgramState::Stopped => continue,
        };
        found.add(problem.on(&status.node).since(program.since_ms));
    }
}
