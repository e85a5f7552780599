//! Tests two ipfail instances together, with a slow network and partners that start late.

use super::*;
use proptest::prelude::*;

const HEARTBEAT: Duration = Duration::from_secs(1);
const DEADPING: Duration = Duration::from_secs(5);

fn at(ms: u64) -> Instant {
    Instant::from_millis(ms)
}

fn settings(fails_back: bool) -> Settings {
    Settings {
        keepalive: HEARTBEAT,
        deadping: DEADPING,
        fails_back,
    }
}

/// Two nodes, the groups of both, and messages that take 50 ms.
struct Pair {
    now: Instant,
    nodes: [Ipfail; 2],
    /// Which node holds the groups that prefer node 0, node 1.
    owner: [usize; 2],
    moves: usize,
    mail: Vec<(Instant, usize, Event)>,
}

impl Pair {
    fn new(fails_back: bool, pings: usize) -> Self {
        let mut pair = Self {
            now: at(0),
            nodes: [Ipfail::new(settings(fails_back)), Ipfail::new(settings(fails_back))],
            owner: [0, 1],
            moves: 0,
            mail: Vec::new(),
        };
        for node in 0..2 {
            pair.event(node, pair.holds(node));
            pair.event(node, Event::Pings(pings));
            pair.event(1 - node, Event::Partner { online: true });
        }
        pair.run(10_000);
        pair
    }

    fn holds(&self, node: usize) -> Event {
        let set = Set {
            local: self.owner[node] == node,
            foreign: self.owner[1 - node] == node,
        };
        Event::Holds { set, moving: false }
    }

    fn event(&mut self, node: usize, event: Event) {
        for action in self.nodes[node].handle(self.now, event) {
            let other = 1 - node;
            let event = match action {
                Action::Tell(n) => Event::Told(n),
                Action::TellWorse => Event::Worse,
                Action::TellEqual => Event::Equal,
                Action::GiveUp(set) => {
                    for group in 0..2 {
                        if self.owner[group] == node && set.holds(group == node) {
                            self.owner[group] = other;
                            self.moves += 1;
                        }
                    }
                    for n in [node, other] {
                        let holds = self.holds(n);
                        self.mail.push((self.now, n, holds));
                    }
                    continue;
                }
            };
            self.mail.push((self.now + Duration::from_millis(50), other, event));
        }
    }

    fn run(&mut self, ms: u64) {
        let end = self.now + Duration::from_millis(ms);
        loop {
            let mail = self.mail.iter().map(|m| m.0).min().unwrap_or(Instant::NEVER);
            let timer = self.nodes[0].deadline().min(self.nodes[1].deadline());
            let next = mail.min(timer);
            if next > end {
                break;
            }
            assert!(next >= self.now || timer >= self.now, "a deadline in the past spins");
            self.now = self.now.max(next);
            if mail <= self.now {
                let i = self.mail.iter().position(|m| m.0 == mail).unwrap();
                let (_, node, event) = self.mail.remove(i);
                self.event(node, event);
            } else {
                for node in 0..2 {
                    if self.nodes[node].deadline() <= self.now {
                        self.event(node, Event::Timer);
                        assert!(self.nodes[node].deadline() > self.now, "a timer that stays due spins");
                    }
                }
            }
        }
        self.now = end;
    }
}

#[test]
fn s2_13_resources_go_to_the_node_that_reaches_more_ping_nodes() {
    for fails_back in [false, true] {
        let mut pair = Pair::new(fails_back, 2);
        pair.event(0, Event::Pings(1));
        pair.run(2900);
        assert_eq!(pair.owner, [0, 1], "not before it has settled");
        pair.run(1000);
        assert_eq!(pair.owner, [1, 1]);
        // The ping node returns. The groups fail back if failback is on, and there is at most one more move.
        pair.event(0, Event::Pings(2));
        pair.run(60_000);
        assert_eq!(pair.owner, if fails_back { [0, 1] } else { [1, 1] });
        assert_eq!(pair.moves, 1 + usize::from(fails_back));
    }
}

#[test]
fn s2_13_a_ping_node_that_both_lose_moves_nothing() {
    for late in [0, 10, 900, 1900, 2800] {
        let mut pair = Pair::new(true, 1);
        pair.event(0, Event::Pings(0));
        pair.run(late);
        pair.event(1, Event::Pings(0));
        pair.run(100_000);
        pair.event(1, Event::Pings(1));
        pair.run(late);
        pair.event(0, Event::Pings(1));
        pair.run(100_000);
        assert_eq!((pair.owner, pair.moves), ([0, 1], 0), "{late} ms apart");
    }
}

#[test]
fn a_manual_move_does_not_fail_back() {
    let mut pair = Pair::new(true, 1);
    pair.owner = [1, 1];
    for node in 0..2 {
        pair.event(node, pair.holds(node));
    }
    pair.event(0, Event::Pings(0));
    pair.run(20_000);
    pair.event(0, Event::Pings(1));
    pair.run(100_000);
    assert_eq!((pair.owner, pair.moves), ([1, 1], 0));
}

#[test]
fn without_the_partners_count_nothing_is_moved() {
    let mut pair = Pair::new(true, 1);
    pair.event(0, Event::Partner { online: false });
    pair.mail.clear();
    pair.event(0, Event::Pings(0));
    pair.mail.clear();
    pair.run(100_000);
    assert_eq!(pair.moves, 0);
}

#[test]
fn a_ping_node_that_comes_and_goes_moves_less_and_less() {
    let mut pair = Pair::new(true, 1);
    for _ in 0..60 {
        pair.event(0, Event::Pings(0));
        pair.run(30_000);
        pair.event(0, Event::Pings(1));
        pair.run(30_000);
    }
    // Following every flap for an hour would take 120 moves.
    assert!(pair.moves <= 7, "{} moves", pair.moves);
    pair.run(700_000);
    assert_eq!(pair.owner, [0, 1], "and is at home when it is quiet again");
}

#[test]
fn a_partner_that_uses_only_hb3_messages_is_understood() {
    let mut ours = Ipfail::new(settings(true));
    let hold = Event::Holds {
        set: Set::LOCAL,
        moving: false,
    };
    ours.handle(at(0), hold);
    assert_eq!(ours.handle(at(0), Event::Pings(0)), []);
    assert_eq!(ours.handle(at(1), Event::Partner { online: true }), [Action::Tell(0)]);
    // The partner's reply to our count when it reaches more ping nodes.
    assert_eq!(ours.handle(at(2), Event::Worse), []);
    assert_eq!(ours.deadline(), at(3002));
    assert_eq!(ours.handle(at(3002), Event::Timer), [Action::GiveUp(Set::ALL)]);
    // The partner has lost its ping node in the meantime.
    assert_eq!(ours.handle(at(3500), Event::Equal), []);
    assert_eq!(ours.handle(at(3500), Event::Told(0)), [Action::TellEqual]);
    assert_eq!(ours.handle(at(3600), Event::Pings(1)), [Action::Tell(1)]);
    assert_eq!(ours.handle(at(3700), Event::Told(0)), [Action::TellWorse]);
}

/// The seconds at which a node with the lower count asks for a move during one hour, if each request leads to `events`.
fn times_of_requests(events: &[Event]) -> Vec<u64> {
    let mut ours = Ipfail::new(settings(false));
    let hold = Event::Holds {
        set: Set::ALL,
        moving: false,
    };
    ours.handle(at(0), hold);
    ours.handle(at(0), Event::Pings(0));
    assert_eq!(ours.handle(at(0), Event::Told(1)), [Action::Tell(0)]);
    ours.handle(at(0), Event::Worse);
    let mut asked = Vec::new();
    let mut now = at(0);
    while now < at(3_600_000) {
        now = ours.deadline();
        for action in ours.handle(now, Event::Timer) {
            match action {
                Action::GiveUp(_) => {
                    asked.push(now.as_millis() / 1000);
                    for event in events {
                        assert_eq!(ours.handle(now, *event), []);
                    }
                }
                Action::Tell(_) => assert_eq!(ours.handle(now, Event::Worse), []),
                Action::TellWorse | Action::TellEqual => panic!("{action:?}"),
            }
        }
    }
    asked
}

#[test]
fn a_refused_move_is_requested_regularly() {
    assert_eq!(times_of_requests(&[])[..5], [3, 33, 63, 93, 123]);
}

#[test]
fn a_move_that_is_undone_is_requested_less_and_less() {
    let asked = times_of_requests(&[true, false].map(|moving| Event::Holds { set: Set::ALL, moving }));
    assert_eq!(asked[..5], [3, 33, 93, 213, 453]);
    assert!(asked.len() < 12, "{asked:?}");
}

#[test]
fn a_partner_that_does_not_answer_any_more_moves_nothing() {
    let mut ours = Ipfail::new(settings(true));
    let hold = Event::Holds {
        set: Set::ALL,
        moving: false,
    };
    ours.handle(at(0), hold);
    ours.handle(at(0), Event::Pings(2));
    ours.handle(at(1), Event::Told(2));
    ours.handle(at(2), Event::Pings(1));
    assert!(ours.deadline() > at(20_000), "only to tell it again");
    for now in [5_000, 20_000, 40_000] {
        assert!(!ours.handle(at(now), Event::Timer).contains(&Action::GiveUp(Set::ALL)));
    }
    assert_eq!(ours.handle(at(40_001), Event::Told(2)), [Action::Tell(1)]);
    assert_eq!(ours.handle(at(40_002), Event::Worse), [Action::GiveUp(Set::ALL)]);
}

proptest! {
    /// After any sequence of ping node failures and recoveries, each group ends up on one node: the better connected
    /// one, if they differ.
    #[test]
    fn placement_always_converges(steps in proptest::collection::vec((0..2usize, 0..3usize, 0..20_000u64), 0..40), home: bool) {
        let mut pair = Pair::new(home, 2);
        for &(node, pings, ms) in &steps {
            pair.event(node, Event::Pings(pings));
            pair.run(ms);
        }
        pair.run(1_300_000);
        let moves = pair.moves;
        let [a, b] = [pair.nodes[0].mine.unwrap(), pair.nodes[1].mine.unwrap()];
        match a.cmp(&b) {
            Ordering::Less => prop_assert_eq!(pair.owner, [1, 1]),
            Ordering::Greater => prop_assert_eq!(pair.owner, [0, 0]),
            Ordering::Equal => {}
        }
        pair.run(3_600_000);
        prop_assert_eq!(pair.moves, moves);
    }
}
