//! Replay protection, also across restarts of either node.

use super::*;
use ha_conf::lives::Life;

fn life(generation: u64, seq: u64) -> Life {
    Life {
        name: "b".parse().unwrap(),
        generation: Generation(generation),
        seq: ha_base::ids::Seq(seq),
    }
}

/// A restarted node `a` that has saved these numbers for `b`.
fn restarted(past: Life) -> Messaging {
    let mut settings = settings("a", CF, 2);
    settings.remembered.peers = vec![past];
    Messaging::new(at(0), &settings)
}

fn status(messaging: &Messaging) -> NodeStatus {
    messaging
        .nodes()
        .iter()
        .find(|n| n.name == *"b")
        .expect("in ha.cf")
        .status
}

#[test]
fn what_was_heard_before_a_restart_is_old_after_it() {
    #[rustfmt::skip]
    let table = [
        // generation  number         accepted  counted as
        (4,            u64::MAX / 2,  false,    "bad_packets_replayed"),
        (5,            1,             false,    "stale_packets"),
        (5,            99,            false,    "stale_packets"),
        (5,            100,           false,    "stale_packets"),
        (5,            101,           true,     ""),
        (5,            9000,          true,     ""),
        (6,            1,             true,     ""),
    ];
    for (generation, seq, believed, cause) in table {
        let mut a = restarted(life(5, 100));
        a.receive(at(1), M, &heartbeat(generation, seq));
        let case = format!("{generation} {seq}");
        let want = if believed { NodeStatus::Active } else { NodeStatus::Init };
        assert_eq!(status(&a), want, "{case}");
        for name in ["bad_packets_replayed", "stale_packets"] {
            assert_eq!(count(&a, name), u64::from(name == cause), "{case}: {name}");
        }
        // Messages between the saved number and the first one received are not requested.
        sent(&mut a);
        a.timer(at(400));
        assert_eq!(count(&a, "retransmission_requests_sent"), 0, "{case}");
        // A stale packet never changes the saved state.
        let mut text = format!("b\t{generation}\t{seq}\n");
        if !believed {
            text = "b\t5\t100\n".to_owned();
        }
        assert_eq!(a.table().peers, text, "{case}");
    }
}

#[test]
fn a_dead_peer_stays_dead_after_our_restart_whatever_is_replayed() {
    let mut a = restarted(life(5, 100));
    for (i, generation) in [3, 4, 5].iter().cycle().take(300).enumerate() {
        let now = at(10 * i as u64);
        a.receive(now, M, &heartbeat(*generation, (i % 101) as u64));
        a.timer(now);
    }
    assert_eq!(status(&a), NodeStatus::Dead);
    assert_eq!(count(&a, "deaths"), 1);
    assert!(a.nodes().iter().all(|n| n.name != *"b" || n.heard.is_none()));
    // The real node returns.
    a.receive(at(3000), M, &heartbeat(6, 1));
    assert_eq!(status(&a), NodeStatus::Active);
    assert_eq!(a.table().peers, "b\t6\t1\n");
}

#[test]
fn a_new_generation_and_a_death_are_saved_immediately_and_sequence_numbers_periodically() {
    let mut a = messaging("a", 1);
    let peers = |a: &mut Messaging, ms| a.take_table(at(ms).mono).map(|t| t.peers);
    let _ = peers(&mut a, 0);
    assert_eq!(peers(&mut a, 1), None);
    a.receive(at(2), M, &heartbeat(5, 7));
    assert_eq!(peers(&mut a, 2).as_deref(), Some("b\t5\t7\n"));
    a.receive(at(100), M, &heartbeat(5, 8));
    assert_eq!(peers(&mut a, 100), None);
    assert_eq!(peers(&mut a, 600_001), None);
    assert_eq!(peers(&mut a, 600_002).as_deref(), Some("b\t5\t8\n"));
    assert_eq!(peers(&mut a, 600_003), None);
    a.receive(at(600_100), M, &heartbeat(5, 9));
    a.timer(at(600_599));
    assert_eq!(peers(&mut a, 600_599), None);
    a.timer(at(600_600));
    assert_eq!(status(&a), NodeStatus::Dead);
    assert_eq!(peers(&mut a, 600_600).as_deref(), Some("b\t5\t9\n"));
    a.receive(at(601_000), M, &heartbeat(6, 1));
    assert_eq!(peers(&mut a, 601_000).as_deref(), Some("b\t6\t1\n"));
}

#[test]
fn an_acknowledgement_of_an_earlier_generation_frees_nothing() {
    let mut a = messaging("a", 9);
    a.receive(at(1), M, &heartbeat(5, 1));
    for n in 0..20 {
        a.send(at(2 + n), Message::new("x"));
    }
    let acked = |a: &Messaging| a.nodes().iter().find(|n| n.name == *"b").map(|n| n.acked.0);
    let before = acked(&a);
    let ack = |more: &[(&str, &str)]| {
        let fields = [&[("dest", "a"), ("ackseq", "10")], more].concat();
        packet(5, 0, "NS_ackmsg", &fields)
    };
    a.receive(at(50), M, &ack(&[("hb_life", "8")]));
    assert_eq!((acked(&a), count(&a, "stale_packets")), (before, 1));
    // An acknowledgement counts if it names this generation or, like those of heartbeat 3.0.6, names none.
    a.receive(at(51), M, &ack(&[("hb_life", "9")]));
    assert_eq!(acked(&a), Some(0x10));
    let mut b = messaging("a", 9);
    b.receive(at(1), M, &heartbeat(5, 1));
    for n in 0..20 {
        b.send(at(2 + n), Message::new("x"));
    }
    b.receive(at(51), M, &ack(&[]));
    assert_eq!(acked(&b), Some(0x10));
}

/// No later generation could follow such a one, so accepting it would lock the node out permanently.
#[test]
fn a_generation_far_beyond_the_clock_is_dropped_and_one_that_was_remembered_is_forgotten() {
    const HIGHEST: u64 = 1_000_000 + 100 * 366 * 86_400;
    for (generation, believed) in [(HIGHEST, true), (HIGHEST + 1, false), (u64::MAX, false)] {
        let mut a = messaging("a", 1);
        a.receive(at(1), M, &heartbeat(generation, 1));
        assert_eq!(status(&a) == NodeStatus::Active, believed, "{generation}");
        assert_eq!(count(&a, "bad_packets_impossible_generation"), u64::from(!believed));
        if believed {
            continue;
        }
        a.receive(at(2), M, &heartbeat(5, 1));
        assert_eq!(status(&a), NodeStatus::Active, "the true one, after {generation}");

        let mut a = restarted(life(generation, 1));
        a.receive(at(1), M, &heartbeat(5, 1));
        assert_eq!(status(&a), NodeStatus::Active, "{generation} was in hb_peers");
        assert_eq!(a.table().peers, "b\t5\t1\n");
    }
    // The node's own hb_generation may be that high, if it was set as an earlier version's log advised.
    assert_eq!(
        Generation::after(Some(Generation(u64::MAX)), 1_000_000),
        Generation(1_000_000)
    );
    assert_eq!(
        Generation::after(Some(Generation(HIGHEST)), 1_000_000),
        Generation(HIGHEST + 1)
    );
}

/// A heartbeat from `b` whose timestamp is `second` seconds after our start time.
fn heartbeat_of(seq: u64, second: i64) -> Vec<u8> {
    let ts = 1_000_000u64.saturating_add_signed(second);
    let heartbeat = message("b", 5, seq, ts, "status", &[("st", "active"), ("protocol", "1")]);
    auth::seal_netstring(&heartbeat, &keys("auth 1\n1 sha1 secret\n"), true)
}

/// A node that received from `b` for three seconds and then nothing for ten, while an attacker beyond the partition
/// recorded b's packets.
fn cut_off(ahead: i64) -> Messaging {
    let mut a = messaging("a", 1);
    for ms in (100..=13_000).step_by(100) {
        if ms <= 3000 {
            a.receive(at(ms), M, &heartbeat_of(ms / 100, ms as i64 / 1000 + ahead));
        }
        a.turn(at(ms));
        a.timer(at(ms));
    }
    assert_eq!(status(&a), NodeStatus::Dead);
    events(&mut a);
    a
}

#[test]
fn packets_recorded_across_a_partition_do_not_revive_a_dead_node() {
    for ahead in [0, 500, -500] {
        let mut a = cut_off(ahead);
        for n in 0..32 {
            for ms in (0..1000).step_by(100) {
                a.turn(at(13_000 + 1000 * n + ms));
                a.timer(at(13_000 + 1000 * n + ms));
            }
            a.receive(at(13_900 + 1000 * n), M, &heartbeat_of(31 + n, 3 + n as i64 + ahead));
            assert_eq!(status(&a), NodeStatus::Dead, "packet {n}, its clock is {ahead} s ahead");
        }
        assert_eq!(count(&a, "stale_packets"), 32);
        // The real node returns, with a clock that has advanced.
        a.receive(at(45_000), M, &heartbeat_of(400, 45 + ahead));
        assert_eq!(status(&a), NodeStatus::Active, "its clock is {ahead} s ahead");
    }
}

/// The clock of a virtual machine stops while the machine is paused.
#[test]
fn a_node_whose_clock_fell_behind_is_accepted_once_it_acknowledges_a_current_message() {
    let mut a = cut_off(0);
    let acknowledges = |a: &mut Messaging, ms, seq: u64| {
        let fields = [("dest", "a"), ("ackseq", &format!("{seq:x}")[..]), ("hb_life", "1")];
        a.receive(at(ms), M, &packet(5, 0, "NS_ackmsg", &fields));
    };
    let newest = a.history.newest().0;
    // An acknowledgement of a message from before the pause may be a replay.
    for (ms, acked, lives) in [(13_010, 40, false), (13_020, newest + 1, false), (13_030, newest, true)] {
        acknowledges(&mut a, ms, acked);
        a.receive(at(ms), M, &heartbeat_of(31 + ms % 100, 4));
        assert_eq!(status(&a) == NodeStatus::Active, lives, "{acked} of {newest}");
    }
}

/// A node answers a probe so that it can be distinguished from a replay.
#[test]
fn a_probe_of_a_node_that_is_heard_is_answered_with_an_acknowledgement() {
    let mut a = messaging("a", 1);
    a.receive(at(10), M, &heartbeat(3, 7));
    sent(&mut a);
    let mut acknowledged = 0;
    for ms in 60..160 {
        a.receive(at(ms), M, &packet(3, 0, "NS_hb_knock", &[("hb_unheard", "a")]));
        for (_, bytes) in sent(&mut a) {
            let message = auth::open(&bytes, &keys("auth 1\n1 sha1 secret\n")).expect("its own");
            assert_eq!((message.kind(), message.get("ackseq")), ("NS_ackmsg", Some("7")));
            acknowledged += 1;
        }
    }
    assert_eq!(acknowledged, 2, "once in 50 ms");
}

/// A sender repeats its last message unasked, and the receiver may read another medium's later packets first.
#[test]
fn a_repetition_of_a_mediums_newest_packet_is_a_duplicate_and_not_stale() {
    let cf = CF.replace("bcast eth0", "bcast eth0 eth1");
    let keys = keys("auth 1\n1 sha1 secret\n");
    for is_netstring in [true, false] {
        let mut a = Messaging::new(at(0), &settings("a", &cf, 1));
        let mut receive = |medium, seq| {
            let message = message("b", 5, seq, 1_000_000, "status", &[("st", "active")]);
            let packet = match is_netstring {
                true => auth::seal_netstring(&message, &keys, true),
                false => auth::seal_classic(&message, &keys),
            };
            a.receive(at(1), MediumId(medium), &packet);
            count(&a, "stale_packets")
        };
        let arrivals = [(0, 7), (1, 7), (0, 7), (0, 8), (1, 7), (1, 8), (1, 7)];
        assert_eq!(
            arrivals.map(|(medium, seq)| receive(medium, seq)),
            [0, 0, 0, 0, 0, 0, 1]
        );
    }
}
