//! Derives the list of problems from a status, with the worst first.

mod other_modes;
mod protection;
mod replication;

use ha_base::sorted;
use ha_base::status::{
    Failure, FencingState, Group, GroupState, LinkState, Node, NodeKind, NodeState, Problem, ProblemKind as Kind,
    ProgramState, Reported, Severity, Status,
};

/// A link that loses this share of a node's packets is reported.
const LOSSY_PERCENT: u64 = 5;
/// Fewer packets than this say nothing about loss.
const LOSS_OF: u64 = 20;
/// A node that is still starting after this many deadtimes is reported.
const LONG_START: u64 = 4;

#[derive(Debug, Default)]
struct Found(Vec<Problem>);

impl Found {
    fn add(&mut self, bad: bool, kind: Kind, text: String, since_ms: Option<u64>) {
        let severity = if bad { Severity::Bad } else { Severity::Warning };
        self.0.push(Problem {
            severity,
            text,
            since_ms,
            kind,
        });
    }

    fn bad(&mut self, kind: Kind, text: String, since_ms: Option<u64>) {
        self.add(true, kind, text, since_ms);
    }

    fn warning(&mut self, kind: Kind, text: String, since_ms: Option<u64>) {
        self.add(false, kind, text, since_ms);
    }

    fn reported<'a>(&mut self, status: &Status, all: impl IntoIterator<Item = &'a Reported>) {
        for r in all {
            let since = r.since.map(|at| status.ago(at));
            self.add(r.bad, r.kind, format!("{}: {}", r.client, r.text), since);
        }
    }
}

/// Problems of equal severity are listed with causes before their effects.
pub fn problems(status: &Status) -> Vec<Problem> {
    let mut found = Found::default();
    let patience = status.deadtime_ms.saturating_mul(LONG_START);
    // A closed port or a wrong key is urgent if it explains a dead node.
    let has_dead_node = status
        .members()
        .any(|node| node.status == NodeState::Dead && node.stopped.is_none());
    for notice in &status.noticed {
        found.add(
            notice.bad || has_dead_node,
            Kind::Other,
            notice.text.clone(),
            notice.since_ms,
        );
    }
    protection::quorum(status, &mut found);
    status.groups.iter().for_each(|g| group(status, g, &mut found));
    for incident in status.split_brains.iter().filter(|s| !s.acknowledged) {
        let text = format!("split brain: {incident}; check the data, then run hb_maintenance acknowledge");
        found.bad(Kind::SplitBrain, text, Some(status.ago(incident.since)));
    }
    status.members().for_each(|n| standby(status, n, &mut found));
    status.nodes.iter().for_each(|n| node(status, n, patience, &mut found));
    status.nodes.iter().for_each(|n| fencing(status, n, &mut found));
    status.members().for_each(|n| links(status, n, &mut found));
    media(status, &mut found);
    replication::drbd(status, &mut found);
    programs(status, &mut found);
    for fault in &status.file_faults {
        found.bad(Kind::Disk, fault.clone(), None);
    }
    for node in status.members() {
        for fault in &node.faults {
            found.warning(
                Kind::NotReady,
                format!("node {} is not ready for a failover: {fault}", node.name),
                None,
            );
        }
    }
    status.members().for_each(|n| mirrors(n, &mut found));
    for node in &status.nodes {
        let lists = [
            &node.haresources_differ,
            &node.service_files_differ,
            &node.packaged_scripts_differ,
        ];
        for difference in lists.into_iter().flatten() {
            found.warning(Kind::Configuration, difference.clone(), None);
        }
    }
    for difference in status
        .nodes
        .iter()
        .flat_map(|node| node.settings_differ.iter().chain(&node.scripts_differ))
    {
        let text = format!("{difference}; run ha_propagate on the node with the correct files");
        found.warning(Kind::Configuration, text, None);
    }
    // The crm counts only nodes, so its own lack of quorum says nothing about the resources.
    let is_enforced = status.quorum.as_ref().is_some_and(|quorum| quorum.enforced);
    let applies = |r: &&Reported| !(is_enforced && r.kind == Kind::NoQuorum);
    found.reported(status, status.reported.iter().filter(applies));
    other_modes::crm(status, patience, &mut found);
    other_modes::vrrp(status, &mut found);
    sorted::sort_by_key(&mut found.0, |p| p.severity);
    found.0
}

fn mirrors(node: &Node, found: &mut Found) {
    let name = &node.name;
    for why in &node.unmirrored {
        found.bad(Kind::Configuration, format!("node {name}: {why}"), None);
    }
    for directory in &node.hidden_files {
        let text = format!(
            "node {name} has files beneath the mount point {directory}, which are not mirrored, and which a stray start \
             could serve; run hb_setup --put-aside on {name}"
        );
        found.warning(Kind::Configuration, text, None);
    }
}

/// The problems, with texts that stay the same while they last. An outage is not resolved when its obstacle changes.
pub fn steady(mut status: Status) -> Vec<Problem> {
    let mut has_changed = status.groups.iter_mut().filter_map(|g| g.obstacle.take()).count() > 0;
    let replicas = status.nodes.iter_mut().flat_map(|node| &mut node.drbd);
    for done in replicas.flat_map(|replica| &mut replica.done_permille) {
        *done = 0;
        has_changed = true;
    }
    if has_changed {
        return problems(&status);
    }
    status.problems
}

fn group(status: &Status, group: &Group, found: &mut Found) {
    let (key, since) = (&group.key, group.unserved_ms.or(Some(group.since_ms)));
    match &group.owners[..] {
        // Until this node is active, it does not know the owners.
        [] if !status.active => {}
        [] if !status.unreachable.is_empty() => {
            let nodes = status.unreachable.join(" or ");
            let text = format!("resource {key} may be running on {nodes}, which is unreachable");
            found.bad(Kind::ServiceUnknown, text, since);
        }
        [] => found.bad(
            Kind::ServiceDown,
            format!(
                "resource {key} is NOT RUNNING on any node{}",
                because(group.obstacle.as_deref())
            ),
            since,
        ),
        [owner] => owned(status, group, owner, found),
        several => {
            let text = format!("resource {key} is running on SEVERAL nodes: {}", several.join(", "));
            found.bad(Kind::ServiceDuplicated, text, Some(group.since_ms));
        }
    }
    if let Some(at) = group.paused {
        let text =
            format!("resource {key} is paused: it is neither checked nor repaired until hb_maintenance resume {key}");
        found.warning(Kind::Maintenance, text, Some(status.ago(at)));
    }
    for failure in &group.failed {
        let kind = if failure.unready {
            Kind::NotReady
        } else {
            Kind::RecordedFailure
        };
        found.warning(kind, failed_on(status, group, failure), Some(status.ago(failure.time)));
    }
}

fn because(why: Option<&str>) -> String {
    why.map_or(String::new(), |why| format!(": {why}"))
}

fn state_on(owner: &str, status: &Status, group: &Group) -> GroupState {
    match owner == status.node {
        true => group.here,
        false => group.owner_state.unwrap_or(GroupState::Running),
    }
}

fn owned(status: &Status, group: &Group, owner: &str, found: &mut Found) {
    let (key, is_here) = (&group.key, owner == status.node);
    let state = state_on(owner, status, group);
    let why = because(group.trouble.as_ref().and_then(|t| t.why.as_deref()));
    let waits = because(group.obstacle.as_deref());
    let since = group.trouble.as_ref().map(|t| status.ago(t.time)).or(group.unserved_ms);
    let remedy = group.obstacle.as_ref().map(|obstacle| format!("; {obstacle}"));
    let remedy = remedy.unwrap_or_default();
    match state {
        GroupState::Blocked => found.bad(
            Kind::ServiceBlocked,
            format!("resource {key} is stuck on {owner}{why}{remedy}"),
            since,
        ),
        _ if group.trouble.is_some() => {
            let is_starting = group.trouble.as_ref().is_some_and(|trouble| trouble.unready);
            let words = if is_starting { "NOT AVAILABLE" } else { "NOT WORKING" };
            let text = format!("resource {key} is {words} on {owner}{why}{remedy}");
            found.bad(Kind::ServiceFailing, text, since);
        }
        GroupState::Running => {}
        // Clients cannot tell a slow start or stop from an outage.
        _ if since.is_some_and(|ms| ms >= status.deadtime_ms) && status.active => {
            let text = format!("resource {key} is NOT AVAILABLE: it is still {state} on {owner}{waits}");
            found.bad(Kind::ServiceInTransition, text, since);
        }
        _ if is_here => {
            let text = format!("resource {key} is {state} on {owner}{waits}");
            found.warning(Kind::ServiceInTransition, text, Some(group.since_ms));
        }
        _ => {}
    }
}

/// Names the owner first, because a failure on one node is not an outage while another node runs the group.
fn failed_on(status: &Status, group: &Group, failure: &Failure) -> String {
    let (key, node) = (&group.key, &failure.node);
    let why = failure.why.clone().unwrap_or_else(|| format!("see the log of {node}"));
    let served = match &group.owners[..] {
        [owner] if group.trouble.is_none() => match state_on(owner, status, group) {
            state @ (GroupState::Running | GroupState::Starting) => format!("is {state} on {owner}, but "),
            _ => String::new(),
        },
        _ => String::new(),
    };
    match failure.unready {
        true => format!("{key} {served}could not run on {node}: {why}"),
        false => format!("{key} {served}failed on {node}: {why}; run hb_takeover on {node} to retry"),
    }
}

fn programs(status: &Status, found: &mut Found) {
    for program in &status.clients {
        let (command, last, since) = (&program.command, &program.last, Some(program.since_ms));
        match program.state {
            ProgramState::GivenUp => {
                let text = format!("program {command} is no longer restarted: {last}; fix it, then reload heartbeat");
                found.bad(Kind::Program, text, since);
            }
            // Before its first start, nothing is wrong.
            ProgramState::Waiting if !last.is_empty() => {
                let text = format!("program {command} keeps exiting: {last}; restarting it, see the log for the cause");
                found.warning(Kind::Program, text, since);
            }
            ProgramState::Waiting | ProgramState::Running | ProgramState::Done | ProgramState::Stopped => {}
        }
    }
}

fn standby(status: &Status, node: &Node, found: &mut Found) {
    let (name, Some(at)) = (&node.name, node.standby) else {
        return;
    };
    let effect = match status.groups.iter().find(|group| group.owners.contains(name)) {
        Some(group) => format!(", but keeps {} until another node has taken it", group.key),
        None => format!(": it takes no groups until hb_maintenance online {name}"),
    };
    found.warning(
        Kind::Maintenance,
        format!("node {name} is in standby{effect}"),
        Some(status.ago(at)),
    );
}

fn node(status: &Status, node: &Node, patience: u64, found: &mut Found) {
    let (name, since, is_unheard) = (&node.name, Some(node.since_ms), node.ever_heard == Some(false));
    // Each of two nodes with one UUID may take what is meant for the other.
    if let Some(other) = &node.same_uuid_as {
        let text = format!(
            "node {name} has the uuid of node {other}: one of them is a COPY of the other machine; stop heartbeat on the \
             copy, remove its hb_uuid, and start it again"
        );
        found.bad(Kind::Node, text, None);
    }
    if let Some(at) = node.stopped {
        let text = format!("node {name} was stopped; it cannot take over until heartbeat is started there");
        return found.add(
            !status.is_in_standby(node),
            Kind::NodeStopped,
            text,
            Some(status.ago(at)),
        );
    }
    match (node.kind, node.status) {
        (NodeKind::Ping, NodeState::Dead) => {
            found.bad(Kind::Network, format!("ping node {name} is not responding"), since)
        }
        (NodeKind::Ping, _) | (_, NodeState::Active) => {}
        (_, NodeState::Dead) if is_unheard => {
            let text = format!(
                "node {name} is DEAD: no heartbeat received since startup; check that heartbeat is running there, \
                 and that the UDP ports match and are open"
            );
            found.bad(Kind::Node, text, since);
        }
        (_, NodeState::Dead) => found.bad(Kind::NodeDead, format!("node {name} is DEAD"), since),
        // The headline says that this node is waiting for it.
        _ if is_unheard && !status.active => {}
        _ if *name == status.node || node.since_ms < patience => {}
        (_, state) => found.warning(Kind::Node, format!("node {name} is starting ({state})"), since),
    }
}

fn fencing(status: &Status, node: &Node, found: &mut Found) {
    let Some(fencing) = &node.fencing else { return };
    let (name, last, since) = (&node.name, &fencing.last, Some(node.since_ms));
    let todo = fencing.todo.as_ref().map_or(String::new(), |todo| format!("; {todo}"));
    match fencing.state {
        FencingState::Needed if status.available().next().is_none() => {
            let text = format!("node {name} is not being fenced, because this node is in standby");
            found.bad(Kind::Fencing, text, since);
        }
        FencingState::Needed | FencingState::Running => {
            let text = format!("FENCING of {name} is in progress; its resources will be taken over afterwards{todo}");
            found.bad(Kind::Fencing, text, since);
        }
        FencingState::Failed => {
            let text = format!(
                "FENCING of {name} failed {} times, retrying; its resources cannot be taken over yet: {last}{todo}",
                fencing.failures
            );
            found.bad(Kind::Fencing, text, since);
        }
        FencingState::Ready if !last.is_empty() => {
            found.warning(
                Kind::Fencing,
                format!("the fencing device for {name} is unhealthy: {last}"),
                None,
            );
        }
        FencingState::Ready | FencingState::Done | FencingState::Unneeded => {}
    }
}

/// A dead node or a broken medium is one problem, not one more for each of its links.
fn links(status: &Status, node: &Node, found: &mut Found) {
    let name = &node.name;
    if !node.is_running() || *name == status.node || (!status.active && node.ever_heard == Some(false)) {
        return;
    }
    for link in &node.links {
        let (of, missed, expected) = (&link.name, link.packets_missed, link.packets_expected);
        match link.status {
            LinkState::Dead if status.media.iter().any(|m| m.link == *of && m.broken.is_some()) => {}
            LinkState::Dead => found.bad(
                Kind::Network,
                format!("link {of} to node {name} is DEAD"),
                Some(link.since_ms),
            ),
            LinkState::Up if expected >= LOSS_OF && missed * 100 >= expected * LOSSY_PERCENT => {
                let text = format!("link {of} from node {name} is losing packets: {missed} of the last {expected}");
                found.warning(Kind::Network, text, None);
            }
            LinkState::Up => {}
        }
    }
}

fn media(status: &Status, found: &mut Found) {
    for medium in &status.media {
        let Some(why) = &medium.broken else { continue };
        let name = format!("{} {}", medium.kind, medium.link);
        let mut transitions = status.transitions.iter().rev();
        let last = transitions.find(|t| t.kind == crate::transitions::Kind::Medium.as_str() && t.subject == name);
        let since = last.filter(|t| t.bad).map(|t| status.ago(t.time));
        found.bad(Kind::Network, format!("medium {name} is BROKEN: {why}"), since);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::sample;
    use ha_base::status::Notice;

    fn texts(change: impl FnOnce(&mut Status)) -> Vec<String> {
        let found = sample(change).problems.into_iter();
        found.map(|p| format!("{}: {}", p.severity.as_str(), p.text)).collect()
    }

    fn calm(status: &mut Status) {
        status.nodes[1].status = NodeState::Active;
        status.nodes[1].links.pop();
        status.nodes[1].links[0].packets_missed = 4;
        status.nodes[1].haresources_differ.clear();
        status.media[1].broken = None;
        status.groups[0].failed.clear();
    }

    fn trouble(status: &mut Status, node: &str, why: &str) {
        status.groups[0].trouble = Some(Failure {
            node: node.into(),
            time: status.time,
            why: Some(why.to_owned()),
            unready: false,
        });
    }

    fn on_peer(status: &mut Status, state: GroupState, seconds: u64) {
        let group = &mut status.groups[0];
        (group.owners, group.owner_state) = (vec!["n2".into()], Some(state));
        group.unserved_ms = Some(seconds * 1000);
    }

    #[test]
    fn each_problem_is_reported_once() {
        type Change = fn(&mut Status);
        #[rustfmt::skip]
        let table: &[(Change, &[&str])] = &[
            (|_| {}, &[]),
            (|v| v.nodes[1].status = NodeState::Dead, &["bad: node n2 is DEAD"]),
            (|v| { v.nodes[1].status = NodeState::Dead; v.nodes[1].ever_heard = Some(false); },
                &["bad: node n2 is DEAD: no heartbeat received since startup; check that heartbeat is running there, \
                   and that the UDP ports match and are open"]),
            (|v| v.nodes[1].status = NodeState::Up, &["warning: node n2 is starting (up)"]),
            (|v| { v.nodes[1].status = NodeState::Up; v.nodes[1].since_ms = 19_000; }, &[]),
            (|v| { v.nodes[1].status = NodeState::Init; v.nodes[1].ever_heard = Some(false); v.active = false; }, &[]),
            (|v| v.noticed.push(Notice { text: "link eth0: no carrier".into(), bad: true, since_ms: None }),
                &["bad: link eth0: no carrier"]),
            (|v| v.nodes[2].status = NodeState::Dead, &["bad: ping node 10.0.0.254 is not responding"]),
            (|v| v.nodes[1].links[0].status = LinkState::Dead, &["bad: link eth0 to node n2 is DEAD"]),
            (|v| v.nodes[0].links[0].status = LinkState::Dead, &[]),
            (|v| { v.nodes[1].status = NodeState::Dead; v.nodes[1].links[0].status = LinkState::Dead; }, &["bad: node n2 is DEAD"]),
            (|v| { v.media[0].broken = Some("gone".into()); v.nodes[1].links[0].status = LinkState::Dead; },
                &["bad: medium bcast eth0 is BROKEN: gone"]),
            (|v| v.nodes[1].links[0].packets_missed = 5,
                &["warning: link eth0 from node n2 is losing packets: 5 of the last 100"]),
            (|v| v.groups[0].owners.clear(), &["bad: resource IPaddr::10.0.0.1 is NOT RUNNING on any node"]),
            (|v| { v.groups[0].owners.clear(); v.groups[0].obstacle = Some("heartbeat is stopping".into()); },
             &["bad: resource IPaddr::10.0.0.1 is NOT RUNNING on any node: heartbeat is stopping"]),
            (|v| { v.groups[0].owners.clear(); v.active = false; }, &[]),
            (|v| v.groups[0].owners.push("n2".into()),
                &["bad: resource IPaddr::10.0.0.1 is running on SEVERAL nodes: n1, n2"]),
            (|v| v.reported.push(Reported { client: "crmd".into(), text: "the disk is full".into(), bad: true, ..Reported::default() }),
                &["bad: crmd: the disk is full"]),
            (|v| { v.groups[0].here = GroupState::Blocked; trouble(v, "n1", "web cannot be stopped"); },
                &["bad: resource IPaddr::10.0.0.1 is stuck on n1: web cannot be stopped"]),
            (|v| v.groups[0].here = GroupState::Starting, &["warning: resource IPaddr::10.0.0.1 is starting on n1"]),
            (|v| { on_peer(v, GroupState::Running, 0); trouble(v, "n2", "status: exit code 3"); },
                &["bad: resource IPaddr::10.0.0.1 is NOT WORKING on n2: status: exit code 3"]),
            (|v| { trouble(v, "n1", "start of db failed"); v.groups[0].obstacle = Some("a retry would stop app".into()); },
                &["bad: resource IPaddr::10.0.0.1 is NOT WORKING on n1: start of db failed; a retry would stop app"]),
            (|v| on_peer(v, GroupState::Blocked, 0), &["bad: resource IPaddr::10.0.0.1 is stuck on n2"]),
            (|v| on_peer(v, GroupState::Stopping, 4), &[]),
            (|v| on_peer(v, GroupState::Stopping, 5),
                &["bad: resource IPaddr::10.0.0.1 is NOT AVAILABLE: it is still stopping on n2"]),
            (|v| v.clients[0].state = ProgramState::Waiting, &[]),
            (|v| { v.clients[0].state = ProgramState::Waiting; v.clients[0].last = "exited with return code 1".into(); },
                &["warning: program /usr/lib/heartbeat/ipfail keeps exiting: exited with return code 1; restarting \
                   it, see the log for the cause"]),
            (|v| v.nodes[1].same_uuid_as = Some("n1".into()),
                &["bad: node n2 has the uuid of node n1: one of them is a COPY of the other machine; stop heartbeat on the \
                   copy, remove its hb_uuid, and start it again"]),
            (|v| v.file_faults = vec!["/run is on a disk that is full".to_owned()], &["bad: /run is on a disk that is full"]),
            (|v| v.nodes[1].haresources_differ.push("haresources:3: node n2 does not have \"x\"".into()),
                &["warning: haresources:3: node n2 does not have \"x\""]),
        ];
        for (i, (change, want)) in table.iter().enumerate() {
            let got = texts(|status| {
                calm(status);
                change(status);
            });
            assert_eq!(got, *want, "row {i}");
        }
    }

    #[test]
    fn a_failure_of_one_node_is_no_outage_and_the_owner_is_named_first() {
        let got = texts(|status| {
            let failed = status.groups[0].failed.clone();
            calm(status);
            status.groups[0].failed = failed;
        });
        assert_eq!(
            got,
            [
                "warning: IPaddr::10.0.0.1 is running on n1, but failed on n2: see the log of n2; run hb_takeover on n2 to \
                 retry"
            ]
        );
    }

    #[test]
    fn a_recorded_failure_reports_the_actual_state_on_the_new_owner() {
        for (state, start) in [
            (GroupState::Running, "is running on n2, but failed"),
            (GroupState::Starting, "is starting on n2, but failed"),
            (GroupState::Blocked, "failed"),
        ] {
            let got = texts(|status| {
                let failed = status.groups[0].failed.clone();
                calm(status);
                on_peer(status, state, 0);
                status.groups[0].failed = failed;
            });
            let start = format!("warning: IPaddr::10.0.0.1 {start} on ");
            assert!(got.iter().any(|text| text.starts_with(&start)), "{got:?}");
        }
    }

    #[test]
    fn the_worst_comes_first() {
        let got = texts(|status| status.nodes[1].status = NodeState::Up);
        assert!(
            got[0].starts_with("bad: medium") || got[0].starts_with("bad: link"),
            "{got:?}"
        );
        assert!(got.last().unwrap().starts_with("warning: "), "{got:?}");
    }
}
