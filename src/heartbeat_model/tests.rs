//! Tests the events that connected clients receive.

use super::*;
use ha_base::ids::Generation;
use ha_base::msg::request;
use ha_base::time::Wall;
use ha_conf::Haresources;
use ha_conf::{authkeys, ha_cf};
use std::path::Path;

const CF: &str =
    "keepalive 100ms\ndeadtime 500ms\nauto_failback on\nlogfacility none\nnode a b\nping 10.0.0.9\nbcast eth0\n";
const TARGET: MediumId = MediumId(0);

fn at(ms: u64) -> Now {
    Now {
        mono: Instant::from_millis(ms),
        wall: Wall(1_000_000 + ms / 1000),
    }
}

fn events(actions: Vec<Action>) -> Vec<String> {
    let shown = |a: Action| match a {
        Action::Reply { message, .. } => {
            let fields = message.fields().iter();
            // The timestamp is irrelevant.
            let words = fields
                .filter(|f| f.name != "ts")
                .map(|f| format!("{}={}", f.name, message.get(&f.name).unwrap_or("")));
            Some(words.collect::<Vec<_>>().join(" "))
        }
        _ => None,
    };
    actions
        .into_iter()
        .filter_map(shown)
        .filter(|t| t.contains("10.0.0.9"))
        .collect()
}

fn start(cf: &str) -> (Daemon, Vec<Action>) {
    let me: NodeName = "a".parse().unwrap();
    let settings = Settings {
        quorum: Default::default(),
        cf: ha_cf::parse(Path::new("ha.cf"), cf, &me).value.expect("a good file"),
        me,
        uuid: [1; 16],
        generation: Generation(1),
        haresources: Haresources::default(),
        keys: authkeys::parse(Path::new("authkeys"), "auth 1\n1 crc\n")
            .value
            .expect("a good file"),
        seed: 1,
        is_replacement: false,
        groups: Default::default(),
        remembered: Default::default(),
    };
    Daemon::new(at(0), settings)
}

fn subscribe(daemon: &mut Daemon, now: Now, client: ClientId, mask: &str) {
    let who = Identity { uid: 0, gid: 0 };
    for message in [request::of("signon"), request::of("setfilter").with("fmask", mask)] {
        let message = message.with("from_id", format!("7{}", client.0));
        let _ = daemon.handle(now, Event::Request { client, who, message });
    }
}

#[test]
fn repeated_claims_reach_only_new_clients_and_those_that_ask_for_heartbeats() {
    let (mut daemon, _) =
        start("keepalive 100ms\ndeadtime 500ms\ninitdead 1\nauto_failback on\nnode a b\nbcast eth0\n");
    let mut ms = 0;
    // Returns the recipients of the claims in the next 6 s.
    let mut run = |daemon: &mut Daemon| {
        let mut recipients = Vec::new();
        for _ in 0..60 {
            ms += 100;
            for action in daemon.handle(at(ms), Event::Timer) {
                if let Action::Reply { client, message } = action
                    && message.kind() == "resource"
                {
                    recipients.push(client.0);
                }
            }
        }
        (at(ms), recipients)
    };
    run(&mut daemon);
    let (now, _) = run(&mut daemon);
    subscribe(&mut daemon, now, ClientId(1), "1");
    assert_eq!(run(&mut daemon).1, [1]);
    let (now, recipients) = run(&mut daemon);
    assert!(recipients.is_empty(), "{recipients:?}");
    // The client cannot be assumed to have the same claims after another message of that node.
    let message = Message::new("other");
    let _ = daemon.handle(now, Event::Local { message });
    let (now, recipients) = run(&mut daemon);
    assert_eq!(recipients, [1]);
    subscribe(&mut daemon, now, ClientId(2), "3");
    assert_eq!(run(&mut daemon).1, [1, 2, 2, 2]);
}

#[test]
fn a_client_is_notified_when_a_ping_node_dies_and_when_it_returns() {
    let (mut daemon, actions) = start(CF);
    let question = actions.iter().rev().find_map(|a| match a {
        Action::Send { medium: TARGET, bytes } => Some(bytes.to_vec()),
        _ => None,
    });
    let question = question.expect("it is asked");
    subscribe(&mut daemon, at(0), ClientId(1), "1");
    let answer = |bytes: &[u8]| Event::Received {
        medium: TARGET,
        bytes: bytes.to_vec(),
    };
    let back = [
        "ifstat node=10.0.0.9 ifname=10.0.0.9 st=up",
        "NS_st st=ping info=ping src=10.0.0.9",
    ];
    assert_eq!(
        events(daemon.handle(at(1), answer(&question))),
        back.map(|t| format!("t={t}"))
    );
    assert_eq!(events(daemon.handle(at(2), answer(&question))), [""; 0], "no news");
    let mut heard = Vec::new();
    for ms in (100..700).step_by(100) {
        heard.extend(events(daemon.handle(at(ms), Event::Timer)));
    }
    let dead = [
        "ifstat node=10.0.0.9 ifname=10.0.0.9 st=dead",
        "status seq=1 src=10.0.0.9 st=dead info=ping",
    ];
    assert_eq!(heard, dead.map(|t| format!("t={t}")));
    assert_eq!(daemon.status(at(700)).nodes[2].since_ms, 100);
    assert_eq!(
        events(daemon.handle(at(701), answer(&question))),
        back.map(|t| format!("t={t}"))
    );
}
