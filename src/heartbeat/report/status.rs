//! Converts the daemon's view to the [`Status`] that `getstatus` returns and the status file contains.

use super::problems::problems;
use crate::view::{ClientView, FailedView, GroupView, NodeView, View};
use ha_base::json::{Counts, Json, Typed};
use ha_base::secret;
use ha_base::status::{self, FencingState, GroupState, LinkState, NodeState, ProgramState, Status};
use ha_base::time::Duration;
use ha_conf::AutoFailback;
use ha_conf::ha_cf::NodeKind;

fn millis(d: Duration) -> u64 {
    u64::try_from(d.as_millis()).unwrap_or(u64::MAX)
}

fn names(all: &[impl ToString]) -> Vec<String> {
    all.iter().map(ToString::to_string).collect()
}

pub fn node_kind(kind: NodeKind) -> status::NodeKind {
    match kind {
        NodeKind::Normal => status::NodeKind::Normal,
        NodeKind::Ping => status::NodeKind::Ping,
    }
}

pub fn link_state(up: bool) -> LinkState {
    if up { LinkState::Up } else { LinkState::Dead }
}

pub fn of(view: &View<'_>, version: &str) -> Status {
    let failback = match view.cf.auto_failback {
        AutoFailback::On => "on",
        AutoFailback::Off => "off",
        AutoFailback::Legacy => "legacy",
    };
    let media = view.media.iter().map(|m| status::Medium {
        kind: m.kind.to_owned(),
        link: m.link.to_string(),
        broken: m.broken.clone(),
    });
    let noticed = view.noticed.iter().map(|n| status::Notice {
        text: n.text.clone(),
        bad: n.bad,
        since_ms: n.since.map(millis),
    });
    let transitions = view.transitions.iter().map(|t| status::Transition {
        time: t.at.0,
        kind: t.kind.as_str().to_owned(),
        subject: t.subject.clone(),
        text: t.text.clone(),
        bad: t.bad,
        owner: t.owner.as_ref().map(ToString::to_string),
    });
    let mut status = Status {
        version: version.to_owned(),
        time: view.time.0,
        node: view.me.to_string(),
        active: view.active,
        rsc_hold: view.rsc_hold.to_owned(),
        auto_failback: failback.to_owned(),
        keepalive_ms: millis(view.cf.keepalive),
        deadtime_ms: millis(view.cf.deadtime),
        nodes: view.nodes.iter().map(node).collect(),
        media: media.collect(),
        groups: view.groups.iter().map(group).collect(),
        clients: view.clients.iter().map(program).collect(),
        reported: view.reported.clone(),
        noticed: noticed.collect(),
        awaited: view.awaited.as_ref().map(|awaited| status::Awaited {
            nodes: names(&awaited.nodes),
            at_most_ms: millis(awaited.at_most),
        }),
        counters: Counts(view.counters.clone()),
        file_faults: view.file_faults.to_vec(),
        transitions: transitions.collect(),
        crm: view.cf.crm.then(|| view.crm.as_deref().cloned().unwrap_or_default()),
        quorum: view.quorum.clone(),
        ..Status::default()
    };
    status.problems = problems(&status);
    status
}

/// The JSON of a status, with secrets hidden. The members of modes that are not in use are omitted.
pub fn to_json(status: &Status) -> Json {
    let mut json = without_secrets(status.to_json(), "");
    if let Json::Object(members) = &mut json {
        members.retain(|(name, value)| *value != Json::Null || name == "awaited");
    }
    json
}

/// The members that may quote a script.
const PROSE: [&str; 5] = ["text", "why", "reason", "last", "obstacle"];

/// Parameters in haresources and on `respawn` lines may be passwords, and any local user may ask for the status.
fn without_secrets(json: Json, name: &str) -> Json {
    match json {
        Json::Text(text) if PROSE.contains(&name) => Json::Text(secret::scrub(&text)),
        Json::Text(text) => Json::Text(secret::hide(&text).into_owned()),
        Json::List(items) => Json::List(items.into_iter().map(|item| without_secrets(item, name)).collect()),
        Json::Object(members) => {
            let members = members.into_iter();
            Json::Object(
                members
                    .map(|(name, value)| (name.clone(), without_secrets(value, &name)))
                    .collect(),
            )
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => json,
    }
}

/// The members that hold only durations, counts or times. States that differ only in these are considered equal.
const PASSING: [&str; 13] = [
    "fenced_in_ms",
    "time",
    "since_ms",
    "unserved_ms",
    "at_most_ms",
    "late_beats",
    "longest_interval_ms",
    "packets_expected",
    "packets_missed",
    "counters",
    "owner_since",
    "problems",
    "transitions",
];

/// The state without the figures that change with every heartbeat.
pub fn lasting(json: &Json) -> Json {
    match json {
        Json::Object(members) => {
            let stays = |name: &str| !PASSING.contains(&name);
            let members = members.iter().filter(|(name, _)| stays(name));
            Json::Object(members.map(|(name, value)| (name.clone(), lasting(value))).collect())
        }
        Json::List(items) => Json::List(items.iter().map(lasting).collect()),
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::Text(_) => json.clone(),
    }
}

fn node(node: &NodeView) -> status::Node {
    let links = node.links.iter().map(|link| status::Link {
        name: link.name.to_string(),
        status: link_state(link.up),
        since_ms: millis(link.since),
        packets_expected: link.loss.expected,
        packets_missed: link.loss.missed,
    });
    status::Node {
        name: node.name.to_string(),
        kind: node_kind(node.kind),
        status: NodeState::parse(node.status).unwrap_or_default(),
        same_uuid_as: node.same_uuid_as.as_ref().map(ToString::to_string),
        since_ms: millis(node.since),
        ever_heard: Some(node.ever_heard),
        late_beats: node.late_beats,
        longest_interval_ms: millis(node.longest_interval),
        packets_expected: node.loss.expected,
        packets_missed: node.loss.missed,
        links: links.collect(),
        haresources_differ: node.haresources_differ.clone(),
        fencing: node.fencing.as_ref().map(|fencing| status::Fencing {
            state: FencingState::parse(fencing.state).unwrap_or_default(),
            failures: fencing.failures.into(),
            last: fencing.last.clone(),
            todo: fencing.todo.clone(),
        }),
    }
}

fn failure(failed: &FailedView) -> status::Failure {
    status::Failure {
        node: failed.node.to_string(),
        time: failed.at.0,
        why: failed.why.clone(),
        unready: failed.unready,
    }
}

fn group(group: &GroupView) -> status::Group {
    status::Group {
        key: group.key.to_string(),
        resources: names(&group.resources),
        preferred: group.preferred.to_string(),
        here: GroupState::parse(group.here).unwrap_or_default(),
        owners: names(&group.owners),
        owner_since: group.owned_since.map(|at| at.0),
        since_ms: millis(group.since),
        unserved_ms: group.unserved.map(millis),
        last: group.last.clone(),
        lease_s: group.lease.map(|l| l.as_secs()),
        gate_ms: group.lease_filter.map(millis),
        failed: group.failed.iter().map(failure).collect(),
        owner_state: group.owner_state,
        trouble: group.trouble.as_ref().map(failure),
        obstacle: group.obstacle.clone(),
    }
}

fn program(client: &ClientView) -> status::Program {
    let report = &client.report;
    status::Program {
        command: report.command.clone(),
        user: report.user.clone(),
        failfast: report.failfast,
        state: ProgramState::parse(&report.state).unwrap_or_default(),
        pid: report.pid.into(),
        since_ms: millis(client.since),
        restarts: report.restarts,
        last: report.last.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::tests::with_view;

    #[test]
    fn the_json_has_everything() {
        with_view(|view| {
            let json = to_json(&of(view, "9.9"));
            assert_eq!(Json::parse(&json.to_string()).unwrap(), json);
            assert_eq!(Status::from_json(&json), of(view, "9.9"));
            assert_eq!(json.get("nodes").items().len(), 3);
            let link = &json.get("nodes").items()[1].get("links").items()[0];
            assert_eq!(link.get("status").text(), "up");
            assert_eq!(link.get("packets_missed").number(), 6);
            assert_eq!(json.get("media").items()[1].get("broken").text(), "no such device");
            let group = &json.get("groups").items()[0];
            assert_eq!(group.get("owners").items()[0].text(), "n1");
            assert_eq!(group.get("owner_since").number(), 1_763_700_000);
            assert_eq!(group.get("failed").items()[0].get("node").text(), "n2");
            assert_eq!(json.get("counters").get("takeovers").number(), 2);
            assert_eq!(json.get("transitions").items().len(), 2);
            assert!(!json.get("problems").items().is_empty());
        });
    }

    #[test]
    fn passwords_in_haresources_are_hidden() {
        with_view(|view| {
            let mut view = crate::api::tests::copy(view);
            let resource = "OCF::heartbeat:X::user=me::password=S3cret";
            view.groups[0].key = resource.parse().unwrap();
            view.groups[0].resources = vec![view.groups[0].key.clone()];
            view.groups[0].last = "failed: passwd=\"S3cret\" is wrong".to_owned();
            view.groups[0].owners.clear();
            view.nodes[1].haresources_differ = vec![format!("node n2 does not have \"{resource}\"")];
            view.clients[0].report.command = "/usr/bin/watch --token=S3cret".to_owned();
            let text = to_json(&of(&view, "9.9")).to_string();
            assert!(text.contains("user=me::password=***"), "{text}");
            assert!(!text.contains("S3cret"), "{text}");
        });
    }

    #[test]
    fn volatile_values_do_not_change_the_state() {
        with_view(|view| {
            let before = to_json(&of(view, "9.9"));
            let mut text = before.to_string();
            for (old, new) in [
                ("\"late_beats\":3", "\"late_beats\":4"),
                ("\"since_ms\":65000", "\"since_ms\":66000"),
            ] {
                assert!(text.contains(old), "{old}");
                text = text.replace(old, new);
            }
            assert_eq!(lasting(&Json::parse(&text).unwrap()), lasting(&before));
            let dead = Json::parse(&text.replace("\"dead\"", "\"active\"")).unwrap();
            assert_ne!(lasting(&dead), lasting(&before));
        });
    }
}
