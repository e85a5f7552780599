//! How two partitions find each other between heartbeats. A replayed probe can only trigger a heartbeat.

use super::*;

const SLOW: &str = "keepalive 2\ndeadtime 10\ninitdead 10\nauto_failback on\nbcast eth0\nserial /dev/ttyS0\nnode a b\n";

/// `a` and `b` were connected, and have declared each other dead by 20 s.
fn apart() -> (Messaging, Messaging) {
    let make = |me: &str| Messaging::new(at(0), &settings(me, SLOW, 1));
    let (mut a, mut b) = (make("a"), make("b"));
    exchange(at(0), &mut a, &mut b);
    for messaging in [&mut a, &mut b] {
        for ms in [2000, 4000, 6000, 8000, 10_000, 12_000, 14_000, 16_000, 18_000, 20_000] {
            messaging.turn(at(ms));
            messaging.timer(at(ms));
        }
        sent(messaging);
        events(messaging);
    }
    (a, b)
}

fn kinds(packets: &[(MediumId, Arc<[u8]>)]) -> Vec<(usize, String)> {
    let keys = keys("auth 1\n1 sha1 secret\n");
    packets
        .iter()
        .map(|(medium, bytes)| (medium.0, auth::open(bytes, &keys).unwrap().kind().to_owned()))
        .collect()
}

#[test]
fn while_a_node_is_dead_it_is_asked_ten_times_per_keepalive_and_not_over_serial_lines() {
    let (mut a, _) = apart();
    assert_eq!(a.deadline(), Instant::from_millis(20_200));
    let mut probes = 0;
    for ms in (20_200..22_000).step_by(200) {
        a.turn(at(ms));
        a.timer(at(ms));
        let probe = kinds(&sent(&mut a));
        assert_eq!(probe, [(0, "NS_hb_knock".to_owned())]);
        probes += 1;
    }
    assert_eq!(probes, 9);
    a.timer(at(22_000));
    assert_eq!(
        kinds(&sent(&mut a)),
        [(0, "status".to_owned()), (1, "status".to_owned())]
    );
}

#[test]
fn no_probes_are_sent_while_all_nodes_are_alive_or_in_hb3_mode() {
    let mut a = messaging("a", 1);
    a.receive(at(10), M, &heartbeat(3, 1));
    a.timer(at(10));
    assert_eq!(a.deadline(), Instant::from_millis(100), "the next heartbeat");

    let mut hb3 = messaging("a", 1).without_probing();
    for ms in (100..=1000).step_by(100) {
        hb3.timer(at(ms));
    }
    assert!(hb3.nodes()[1].is_dead());
    assert_eq!(hb3.deadline(), Instant::from_millis(1100), "the next heartbeat");
}

#[test]
fn a_node_that_acknowledges_like_hb3_is_not_probed() {
    for (life, probes) in [(None, true), (Some(""), false), (Some("1"), true)] {
        let (mut a, mut b) = (messaging("a", 1), messaging("b", 3));
        exchange(at(10), &mut a, &mut b);
        a.receive(at(20), M, &heartbeat(3, 100));
        if let Some(life) = life {
            let mut fields = vec![("dest", "a"), ("ackseq", "1")];
            fields.extend(Some(("hb_life", life)).filter(|_| !life.is_empty()));
            a.receive(at(30), M, &packet(3, 0, "NS_ackmsg", &fields));
        }
        a.timer(at(900));
        assert!(a.nodes()[1].is_dead());
        sent(&mut a);
        let due = a.deadline();
        a.timer(Now { mono: due, ..at(950) });
        let probed = kinds(&sent(&mut a)).iter().any(|(_, kind)| kind == "NS_hb_knock");
        assert_eq!(probed, probes, "{life:?}");
    }
}

#[test]
fn a_probe_is_answered_with_a_heartbeat_that_both_accept() {
    let (mut a, mut b) = apart();
    a.timer(at(20_200));
    for (medium, bytes) in sent(&mut a) {
        b.receive(at(20_200), medium, &bytes);
    }
    let still: Vec<NodeStatus> = statuses(&mut b, "a");
    assert_eq!(still, [], "a probe alone revives no node");
    for (medium, bytes) in sent(&mut b) {
        a.receive(at(20_200), medium, &bytes);
    }
    assert_eq!(statuses(&mut a, "b"), [NodeStatus::Active]);
}

#[test]
fn answers_to_replayed_probes_are_rate_limited_and_only_for_dead_nodes() {
    let (mut a, _) = apart();
    let probe = packet(1, 0, "NS_hb_knock", &[]);
    let mut heartbeats = 0;
    for ms in 20_001..21_000 {
        a.receive(at(ms), M, &probe);
        heartbeats += kinds(&sent(&mut a))
            .iter()
            .filter(|(m, k)| *m == 0 && k == "status")
            .count();
    }
    assert_eq!(heartbeats, 4, "one in 200 ms");
    assert!(a.nodes()[1].is_dead());

    let mut alive = messaging("a", 1);
    alive.receive(at(60), M, &heartbeat(3, 1));
    sent(&mut alive);
    alive.receive(at(90), M, &packet(3, 0, "NS_hb_knock", &[("hb_unheard", "a")]));
    assert_eq!(kinds(&sent(&mut alive)), [(0, "NS_ackmsg".to_owned())]);
}

#[test]
fn only_a_node_that_is_named_acknowledges_a_probe() {
    for (names, answers) in [("a", 1), ("c a", 1), ("c", 0)] {
        let mut a = messaging("a", 1);
        a.receive(at(60), M, &heartbeat(3, 1));
        sent(&mut a);
        a.receive(at(90), M, &packet(3, 0, "NS_hb_knock", &[("hb_unheard", names)]));
        assert_eq!(sent(&mut a).len(), answers, "{names}");
    }
}

#[test]
fn many_live_nodes_share_the_probing() {
    let keys = keys("auth 1\n1 sha1 secret\n");
    // The number of live nodes, and the probes that one of them sends between two heartbeats.
    for (nodes, probes) in [(2, 9), (4, 9), (5, 4), (12, 3), (31, 1), (60, 1)] {
        let peers: Vec<String> = (1..nodes).map(|n| format!("n{n}")).collect();
        let cf = format!(
            "keepalive 2\ndeadtime 10\ninitdead 10\nbcast eth0\nnode a dead {}\n",
            peers.join(" ")
        );
        let mut a = Messaging::new(at(0), &settings("a", &cf, 1));
        let mut probed = 0;
        for ms in (0..22_000).step_by(100) {
            a.turn(at(ms));
            for peer in peers.iter().filter(|_| ms % 2000 == 0) {
                let fields = [("st", "active"), ("dt", "2710"), ("protocol", "1")];
                let heartbeat = message(peer, 3, 1 + ms / 2000, at(ms).wall.0, "status", &fields);
                a.receive(at(ms), M, &auth::seal_netstring(&heartbeat, &keys, true));
            }
            a.timer(at(ms));
            let kinds = kinds(&sent(&mut a));
            probed += kinds.iter().filter(|(_, k)| ms > 20_000 && k == "NS_hb_knock").count();
        }
        assert_eq!(probed, probes, "{nodes}");
    }
}
