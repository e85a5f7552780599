//! A daemon's state for tests: n1 (this node), n2 (dead, one of two links), a ping node, one group and one broken medium.

use crate::api::Context;
use crate::messaging::{NodeStatus, node};
use crate::report::{counted, problems::problems};
use ha_base::json::Counts;
use ha_base::status::*;
use ha_base::time::{Duration, Instant};
use ha_conf::{Accounts, ApiAuth, AutoFailback, HaCf, ha_cf};

fn node(name: &str, kind: NodeKind, status: NodeState, links: &[(&str, LinkState)]) -> Node {
    let link = |&(name, status): &(&str, LinkState)| Link {
        name: name.into(),
        status,
        since_ms: 7_200_000,
        ..Link::default()
    };
    Node {
        name: name.into(),
        kind,
        status,
        links: links.iter().map(link).collect(),
        ever_heard: Some(true),
        ..Node::default()
    }
}

/// The problems are derived after the change.
pub fn sample(change: impl FnOnce(&mut Status)) -> Status {
    let links = [("eth0", LinkState::Up), ("/dev/ttyS0", LinkState::Dead)];
    let mut n2 = node("n2", NodeKind::Normal, NodeState::Dead, &links);
    (n2.since_ms, n2.late_beats, n2.longest_interval_ms) = (65_000, 3, 1234);
    (n2.links[0].packets_expected, n2.links[0].packets_missed) = (100, 6);
    n2.haresources_differ = vec!["has a group \"web\" that we have not".into()];
    let medium = |kind: &str, link: &str, broken: Option<&str>| Medium {
        kind: kind.into(),
        link: link.into(),
        broken: broken.map(str::to_owned),
    };
    let transition = |time, kind: &str, subject: &str, text: &str, bad| Transition {
        time,
        kind: kind.into(),
        subject: subject.into(),
        text: text.into(),
        bad,
        owner: None,
    };
    let mut status = Status {
        version: "9.9".into(),
        time: 1_763_707_400,
        node: "n1".into(),
        active: true,
        rsc_hold: "local".into(),
        auto_failback: "on".into(),
        independent_groups: false,
        keepalive_ms: 1000,
        deadtime_ms: 5000,
        nodes: vec![
            node("n1", NodeKind::Normal, NodeState::Active, &links[..1]),
            n2,
            node(
                "10.0.0.254",
                NodeKind::Ping,
                NodeState::Ping,
                &[("10.0.0.254", LinkState::Up)],
            ),
        ],
        media: vec![
            medium("bcast", "eth0", None),
            medium("serial", "/dev/ttyS0", Some("no such device")),
        ],
        groups: vec![Group {
            key: "IPaddr::10.0.0.1".into(),
            resources: vec!["IPaddr::10.0.0.1".into(), "httpd".into()],
            preferred: "n1".into(),
            here: GroupState::Running,
            lease_s: Some(3),
            owners: vec!["n1".into()],
            owner_since: Some(1_763_700_000),
            failed: vec![Failure {
                node: "n2".into(),
                time: 1_763_701_000,
                ..Failure::default()
            }],
            owner_state: Some(GroupState::Running),
            since_ms: (2 * 3600 + 4 * 60) * 1000,
            last: "started".into(),
            ..Group::default()
        }],
        clients: vec![Program {
            user: "hacluster".into(),
            command: "/usr/lib/heartbeat/ipfail".into(),
            state: ProgramState::Running,
            pid: 77,
            since_ms: 61_000,
            restarts: 2,
            ..Program::default()
        }],
        counters: Counts(counted::all([("takeovers".to_owned(), 2)].into_iter())),
        transitions: vec![
            transition(1_763_700_001, "group", "IPaddr::10.0.0.1", "runs here", false),
            transition(1_763_707_335, "node", "n2", "is dead", true),
        ],
        ..Status::default()
    };
    change(&mut status);
    status.problems = problems(&status);
    status
}

fn cf() -> HaCf {
    let s = Duration::from_secs;
    HaCf {
        quorum: None,
        nodes: Vec::new(),
        media: Vec::new(),
        keepalive: s(1),
        deadtime: s(5),
        warntime: s(3),
        initdead: s(12),
        deadping: s(5),
        max_rexmit_delay: Duration::from_millis(250),
        hopfudge: 1,
        auto_failback: AutoFailback::On,
        msgfmt_netstring: false,
        logfile: None,
        debugfile: None,
        logfacility: Some("local0".to_owned()),
        syslogmsgfmt: true,
        debug: 0,
        realtime: true,
        rtprio: 1,
        autojoin: Default::default(),
        autojoin_line: 0,
        crm: false,
        uuid_from_name: false,
        resource_timeout: s(60),
        vip_lease: true,
        if_answered: Default::default(),
        has_lease_filter: false,
        has_only_addresses: false,
        own_scripts: Vec::new(),
        isolated_takeover: true,
        serves_without_carrier: false,
        tickle: false,
        independent_groups: false,
        watchdog: None,
        clients: Vec::new(),
        apiauth: [("anon", "1000"), ("ipfail", "hacluster"), ("pair", "1000")]
            .map(|(client, user)| ApiAuth {
                client: client.to_owned(),
                users: vec!["0".to_owned(), user.to_owned()],
                groups: Vec::new(),
                line: 3,
            })
            .to_vec(),
        accounts: Accounts::read("user hacluster 103\n"),
        fencing: Vec::new(),
        has_fencing: false,
        fencing_has_delay: false,
        env: Vec::new(),
        parameters: vec![
            ("crm".to_owned(), "false".to_owned()),
            ("deadtime".to_owned(), "5".to_owned()),
        ],
    }
}

fn member(name: &str, kind: ha_cf::NodeKind, status: NodeStatus, links: &[(&str, node::Link)]) -> node::Node {
    let mut node = node::Node::new(name.parse().unwrap(), kind, Instant::default(), Duration::ZERO, 0);
    node.uuid = (kind == ha_cf::NodeKind::Normal).then_some([7; 16]);
    node.links = links
        .iter()
        .map(|(name, link)| (name.parse().unwrap(), *link))
        .collect();
    node.status = status;
    node
}

/// The same nodes for the client API, with these states of n1 and n2.
pub fn with_nodes([n1, n2]: [NodeStatus; 2], test: impl FnOnce(&Context<'_>)) {
    let heard = Instant::default();
    let links = [("eth0", node::Link::Up { heard }), ("/dev/ttyS0", node::Link::Dead)];
    let nodes = [
        member("n1", ha_cf::NodeKind::Normal, n1, &links[..1]),
        member("n2", ha_cf::NodeKind::Normal, n2, &links),
        member(
            "10.0.0.254",
            ha_cf::NodeKind::Ping,
            NodeStatus::Ping,
            &[("10.0.0.254", links[0].1)],
        ),
    ];
    test(&Context {
        me: &nodes[0].name,
        cf: &cf(),
        nodes: &nodes,
        rsc_hold: "local",
        rscstatus: "all",
    });
}
