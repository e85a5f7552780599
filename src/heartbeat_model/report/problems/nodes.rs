//! The problems of nodes, and of the links between them.

use crate::report::problems::Found;
use ha_base::status::{FencingState, LinkState, Node, NodeKind, NodeState, Problem, ProblemKind as Kind, Status};

/// A link that loses this share of a node's packets is reported.
const LOSSY_PERCENT: u64 = 5;
/// Fewer packets than this say nothing about loss.
const LOSS_OF: u64 = 20;

/// A node that is starting is reported after `patience` milliseconds.
pub(super) fn membership(status: &Status, patience: u64, found: &mut Found) {
    status.members().for_each(|n| standby(status, n, found));
    status.nodes.iter().for_each(|n| node(status, n, patience, found));
    status.nodes.iter().for_each(|n| fencing(status, n, found));
    status.members().for_each(|n| links(status, n, found));
    media(status, found);
}

/// What would go wrong in a failover.
pub(super) fn readiness(status: &Status, found: &mut Found) {
    for node in status.members() {
        // A fault has no name, but its text follows from the node's files alone.
        for fault in &node.faults {
            let text = format!("node {} is not ready for a failover: {fault}", node.name);
            found.add(Problem::warning(Kind::NotReady, ha_base::text::digest(fault), text).on(&node.name));
        }
    }
    status.members().for_each(|n| mirrors(n, found));
    status.members().for_each(|n| differences(status, n, found));
}

fn mirrors(node: &Node, found: &mut Found) {
    let name = &node.name;
    for why in &node.unmirrored {
        let problem = Problem::bad(Kind::Configuration, "unmirrored data", format!("node {name}: {why}"));
        found.add(problem.on(name).urgent());
    }
    for directory in &node.hidden_files {
        let text = format!(
            "node {name} has files beneath the mount point {directory}, which are not mirrored, and which a stray start \
             could serve"
        );
        let problem = Problem::warning(Kind::Configuration, directory, text).on(name);
        found.add(problem.remedy(format!("run hb_setup --put-aside on {name}")));
    }
}

fn differences(status: &Status, node: &Node, found: &mut Found) {
    const PROPAGATE: &str = "run ha_propagate on the node with the correct files";
    let differ = |files: &str, texts: &[String]| {
        let object = format!("different {files}");
        (!texts.is_empty()).then(|| Problem::warning(Kind::Configuration, object, texts.join("; ")).on(&node.name))
    };
    let settings = [&node.settings_differ[..], &node.scripts_differ].concat();
    let all = [
        node.is_outdated.then(|| Problem::outdated(&node.name)),
        differ("haresources", &node.haresources_differ).map(|p| {
            p.remedy(format!(
                "{PROPAGATE}; until then, a move needs --force and takes all groups"
            ))
        }),
        node.lacks_edit.then(|| {
            let text = format!("a reload is waiting for node {} to get the new haresources", node.name);
            Problem::warning(Kind::Configuration, "new haresources", text)
                .on(&node.name)
                .remedy(if node.is_running() {
                    PROPAGATE
                } else {
                    "to go ahead without it, run heartbeat -r again"
                })
        }),
        differ("service files", &node.service_files_differ).map(|problem| match could_lose_data(status) {
            true => problem.urgent(),
            false => problem,
        }),
        differ("packaged scripts", &node.packaged_scripts_differ),
        differ("settings", &settings).map(|p| p.remedy(PROPAGATE)),
    ];
    all.into_iter().flatten().for_each(|problem| found.add(problem));
}

/// Whether a service could fail over to a node that has other settings for its data.
fn could_lose_data(status: &Status) -> bool {
    super::resources(status).any(|resource| resource.is_storage())
        && status.members().all(|node| node.standby.is_none())
}

fn standby(status: &Status, node: &Node, found: &mut Found) {
    let Some(at) = node.standby else { return };
    let name = &node.name;
    let effect = match status.groups.iter().find(|group| group.owners.contains(name)) {
        Some(group) => format!(", but keeps {} until another node has taken it", group.key),
        None => format!(": it takes no groups until hb_maintenance online {name}"),
    };
    let problem = Problem::warning(Kind::Maintenance, "", format!("node {name} is in standby{effect}"));
    found.add(problem.on(name).since(status.ago(at)));
}

fn node(status: &Status, node: &Node, patience: u64, found: &mut Found) {
    let name = &node.name;
    let is_unheard = node.ever_heard == Some(false);
    // Each of two nodes with one UUID may take what is meant for the other.
    if let Some(other) = &node.same_uuid_as {
        let text = format!("node {name} has the uuid of node {other}: one of them is a COPY of the other machine");
        let problem = Problem::bad(Kind::Node, "uuid", text).on(name).urgent();
        found.add(problem.remedy("stop heartbeat on the copy, remove its hb_uuid, and start it again"));
    }
    if let Some(at) = node.stopped {
        let text = format!("node {name} was stopped; it cannot take over until heartbeat is started there");
        let problem = Problem::new(!status.is_in_standby(node), Kind::NodeStopped, "", text);
        return found.add(problem.on(name).since(status.ago(at)));
    }
    let problem = match (node.kind, node.status) {
        (NodeKind::Ping, NodeState::Dead) => {
            let text = format!("ping node {name} is not responding");
            Problem::bad(Kind::Network, format!("ping {name}"), text).on(&status.node)
        }
        (NodeKind::Ping, _) | (_, NodeState::Active) => return,
        (_, NodeState::Dead) if is_unheard => {
            let text = format!("node {name} is DEAD: no heartbeat received since startup");
            Problem::bad(Kind::Node, "", text)
                .on(name)
                .remedy("check that heartbeat is running there, and that the UDP ports match and are open")
        }
        (_, NodeState::Dead) => Problem::bad(Kind::NodeDead, "", format!("node {name} is DEAD")).on(name),
        // The headline says that this node is waiting for it.
        _ if is_unheard && !status.active => return,
        _ if *name == status.node || node.since_ms < patience => return,
        (_, state) => Problem::warning(Kind::Node, "", format!("node {name} is starting ({state})")).on(name),
    };
    found.add(problem.since(node.since_ms));
}

fn fencing(status: &Status, node: &Node, found: &mut Found) {
    let Some(fencing) = &node.fencing else { return };
    let name = &node.name;
    let last = &fencing.last;
    let unfenced = |text: String| Problem::bad(Kind::Fencing, name, text).since(node.since_ms);
    let with_remedy = |problem| fencing.todo.iter().fold(problem, Problem::remedy);
    let problem = match fencing.state {
        FencingState::Needed if status.available().next().is_none() => unfenced(format!(
            "node {name} is not being fenced, because this node is in standby"
        )),
        FencingState::Needed | FencingState::Running => with_remedy(unfenced(format!(
            "FENCING of {name} is in progress; its resources will be taken over afterwards"
        ))),
        FencingState::Failed => with_remedy(unfenced(format!(
            "FENCING of {name} failed {} times, retrying; its resources cannot be taken over yet: {last}",
            fencing.failures
        ))),
        FencingState::Ready if !last.is_empty() => {
            let text = format!("the fencing device for {name} is unhealthy: {last}");
            Problem::warning(Kind::Fencing, name, text)
        }
        FencingState::Ready | FencingState::Done | FencingState::Unneeded => return,
    };
    found.add(problem.on(&status.node));
}

/// A dead node or a broken medium is one problem, not one more for each of its links.
fn links(status: &Status, node: &Node, found: &mut Found) {
    let name = &node.name;
    if !node.is_running() || *name == status.node || (!status.active && node.ever_heard == Some(false)) {
        return;
    }
    for link in &node.links {
        let of = &link.name;
        let missed = link.packets_missed;
        let expected = link.packets_expected;
        let problem = match link.status {
            LinkState::Dead if status.media.iter().any(|m| m.link == *of && m.broken.is_some()) => continue,
            LinkState::Dead => {
                Problem::bad(Kind::Network, of, format!("link {of} to node {name} is DEAD")).since(link.since_ms)
            }
            LinkState::Up if expected >= LOSS_OF && missed * 100 >= expected * LOSSY_PERCENT => {
                let text = format!("link {of} from node {name} is losing packets: {missed} of the last {expected}");
                Problem::warning(Kind::Network, of, text)
            }
            LinkState::Up => continue,
        };
        found.add(problem.on(name));
    }
}

fn media(status: &Status, found: &mut Found) {
    for medium in &status.media {
        let Some(why) = &medium.broken else { continue };
        let name = format!("{} {}", medium.kind, medium.link);
        let mut transitions = status.transitions.iter().rev();
        let last = transitions.find(|t| t.kind == crate::transitions::Kind::Medium.as_str() && t.subject == name);
        let since = last.filter(|t| t.bad).map(|t| status.ago(t.time));
        let problem = Problem::bad(Kind::Network, &name, format!("medium {name} is BROKEN: {why}"));
        found.add(problem.on(&status.node).since(since));
    }
}
