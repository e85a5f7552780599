//! Builds the daemon's [`Status`] from its parts.

use super::counted;
use super::open::Changes;
use super::problems::problems;
use crate::api::answers::VERSION;
use crate::groups::{Groups, report};
use crate::messaging::node::{Link, Node};
use crate::messaging::{Messaging, NodeStatus};
use crate::transitions::Transition;
use crate::{ClientReport, Daemon};
use ha_base::ids::{LinkName, NodeName};
use ha_base::json::Counts;
use ha_base::sorted;
use ha_base::status::{self, LinkState, NodeKind, NodeState, Problem, ProblemKind, Status, millis};
use ha_base::time::{Instant, Now};
use ha_conf::{AutoFailback, ha_cf};

impl Daemon {
    pub fn status(&self, now: Now) -> Status {
        let (messaging, groups, cf) = (&self.messaging, &self.groups, self.messaging.cf());
        let media = messaging.media().map(|(kind, link, broken)| status::Medium {
            kind: kind.to_owned(),
            link: link.to_string(),
            broken: broken.map(str::to_owned),
        });
        let counters = messaging.counters().list().chain(report::counts(groups));
        let noticed = [
            links_without_carrier(messaging, groups, now.mono),
            messaging.evidence(now.mono),
            self.monitor_watch.problem().into_iter().collect(),
            report::notices(groups, now.mono),
            messaging.retiring().map(retiring).collect(),
        ];
        let mut status = Status {
            version: VERSION.to_owned(),
            time: now.wall.0,
            node: messaging.me().to_string(),
            active: self.is_active(),
            rsc_hold: report::hold_word(groups).to_owned(),
            auto_failback: match cf.auto_failback {
                AutoFailback::On => "on",
                AutoFailback::Off => "off",
                AutoFailback::Legacy => "legacy",
            }
            .to_owned(),
            independent_groups: cf.independent_groups,
            keepalive_ms: millis(cf.keepalive),
            deadtime_ms: millis(cf.deadtime),
            nodes: (messaging.nodes().iter().map(|n| node(messaging, groups, n, now.mono))).collect(),
            media: media.collect(),
            groups: report::groups(groups, now),
            monitors: report::monitors_digest(groups),
            split_brains: report::split_brains(groups),
            clients: self.programs.iter().map(|p| program(p, now.mono)).collect(),
            reported: self.clients.reported(),
            noticed: noticed.into_iter().flatten().map(Problem::notice).collect(),
            awaited: messaging.awaited(now.mono),
            counters: Counts(counted::all(counters.map(|(name, n)| (name.to_owned(), n)))),
            file_faults: self.file_faults.clone(),
            transitions: self.transitions.list().into_iter().map(transition).collect(),
            outages: self.outages.list.clone(),
            crm: (cf.crm).then(|| self.clients.crm(now.mono).as_deref().cloned().unwrap_or_default()),
            quorum: messaging.quorum_status(now.mono),
            ..Status::default()
        };
        status.unreachable = unreachable(&status);
        self.findings.add_to(&mut status, now);
        super::states::fill(&mut status);
        status.protection = super::protection::of(&status);
        status.problems = problems(&status);
        self.open_problems.add_start_times(now.mono, &mut status.problems);
        status
    }

    /// Takes the current status, and returns the problems that have begun or ended since the last call.
    pub fn note_status(&mut self, now: Instant, status: &Status) -> Changes {
        self.groups.set_problems_field(&super::shared::field(status));
        self.outages.follow(status);
        self.open_problems.follow(now, &status.problems)
    }
}

fn unreachable(status: &Status) -> Vec<String> {
    use status::FencingState::{Failed, Needed, Running};
    let is_unfenced = |node: &&status::Node| match status.quorum.as_ref().filter(|quorum| quorum.enforced) {
        Some(quorum) => quorum.awaited.iter().any(|awaited| awaited.node == node.name),
        None => (node.fencing.as_ref()).is_some_and(|fencing| matches!(fencing.state, Needed | Running | Failed)),
    };
    let dead = status.members().filter(|node| node.status == NodeState::Dead);
    dead.filter(is_unfenced).map(|node| node.name.clone()).collect()
}

pub fn node_kind(kind: ha_cf::NodeKind) -> NodeKind {
    match kind {
        ha_cf::NodeKind::Normal => NodeKind::Normal,
        ha_cf::NodeKind::Ping => NodeKind::Ping,
    }
}

pub fn link_state(link: Link) -> LinkState {
    match link {
        Link::Dead => LinkState::Dead,
        Link::Up { .. } => LinkState::Up,
    }
}

fn node(messaging: &Messaging, groups: &Groups, node: &Node, now: Instant) -> status::Node {
    let links = node.links.iter().map(|(name, link)| {
        let figures = node.figures.get(name);
        let loss = figures.map(|f| f.tally.loss(now)).unwrap_or_default();
        status::Link {
            name: name.to_string(),
            status: link_state(*link),
            since_ms: figures.map_or(0, |f| millis(now - f.since)),
            packets_expected: loss.expected,
            packets_missed: loss.missed,
        }
    });
    // Of two nodes with the same uuid, the later one refers to the earlier one.
    let mut earlier = messaging.nodes().iter().take_while(|n| n.name != node.name);
    let original = earlier.find(|n| n.uuid.is_some() && n.uuid == node.uuid);
    let loss = node.tally.loss(now);
    status::Node {
        name: node.name.to_string(),
        kind: node_kind(node.kind),
        status: match node.status {
            NodeStatus::Init => NodeState::Init,
            NodeStatus::Up => NodeState::Up,
            NodeStatus::Active => NodeState::Active,
            NodeStatus::Dead => NodeState::Dead,
            NodeStatus::Ping => NodeState::Ping,
        },
        same_uuid_as: original.map(|n| n.name.to_string()),
        since_ms: millis(now - node.since),
        ever_heard: Some(node.heard.is_some()),
        late_beats: node.late_beats,
        longest_interval_ms: millis(node.longest_interval),
        packets_expected: loss.expected,
        packets_missed: loss.missed,
        links: links.collect(),
        ..report::node(groups, &node.name)
    }
}

fn program(report: &ClientReport, now: Instant) -> status::Program {
    status::Program {
        command: report.command.clone(),
        user: report.user.clone(),
        failfast: report.failfast,
        state: report.state,
        pid: report.pid.into(),
        since_ms: millis(now - report.since),
        restarts: report.restarts,
        last: report.last.clone(),
    }
}

fn transition(transition: Transition) -> status::Transition {
    status::Transition {
        time: transition.at.0,
        kind: transition.kind.as_str().to_owned(),
        subject: transition.subject,
        text: transition.text,
        bad: transition.bad,
        owner: transition.owner.as_ref().map(ToString::to_string),
    }
}

fn links_without_carrier(messaging: &Messaging, groups: &Groups, now: Instant) -> Vec<Problem> {
    let mut links: Vec<&LinkName> = messaging.media().map(|(_, link, _)| link).collect();
    sorted::sort(&mut links);
    links.dedup();
    let notice = |link: &LinkName| {
        let duration = groups.cables().without_carrier_for(link.as_str(), now)?;
        let text = format!("link {link}: the interface has no carrier");
        let problem = Problem::bad(ProblemKind::Network, format!("{link} carrier"), text);
        Some(problem.remedy("check the cable and the switch").since(millis(duration)))
    };
    links.into_iter().filter_map(notice).collect()
}

fn retiring(node: &NodeName) -> Problem {
    let text = format!("node {node} is no longer in ha.cf, but stays a member while it has groups");
    Problem::warning(ProblemKind::Other, format!("{node} retirement"), text).remedy("stop heartbeat there")
}
