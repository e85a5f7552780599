//! How one node reacts to reports from its lookout process. The other node is simulated by scripted messages.

use crate::groups::addresses::tickle::KIND;
use crate::groups::lookout::AddressEvent;
use crate::groups::protection::lease::Found;
use crate::groups::state::task::{AddressRequest, Leased, Task};
use crate::groups::{GroupOrder, Groups};
use crate::messaging::{ClusterEvent, NodeStatus};
use ha_base::ids::{Generation, JobId, NodeName, Seq};
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_base::wire::Mac;
use ha_conf::{HaCf, Haresources, ha_cf, haresources};
use ha_scripts::job::{Exit, FenceVerb, Outcome};
use std::path::Path;
use std::sync::Arc;

const STRANGER: Mac = Mac([2, 0xba, 0xd, 0, 0, 1]);

/// Node a in a cluster of a and b, with `b 10.0.0.1` and `a 10.0.0.2` in haresources. Scripts finish immediately.
struct Node {
    groups: Groups,
    now: Now,
    seq: u64,
    /// The fencing job in progress.
    reset: Option<JobId>,
}

/// The configuration, with extra ha.cf lines such as `takeover_if_vip_answers`.
fn files(more: &str) -> (HaCf, Haresources) {
    let [me, other]: [NodeName; 2] = ["a", "b"].map(|n| n.parse().unwrap());
    let text = format!("keepalive 500ms\ndeadtime 5\nauto_failback on\nnode a b\nbcast eth0\nvip_lease off\n{more}");
    let cf = ha_cf::parse(Path::new("ha.cf"), &text, &me).value.expect("a good file");
    let lines = "b 10.0.0.1 web\na 10.0.0.2\n";
    let groups = haresources::parse(Path::new("haresources"), lines, &[me, other]);
    (cf, groups.value.expect("good groups"))
}

fn good(output: &str) -> Outcome {
    Outcome {
        exit: Exit::Code(0),
        output: output.into(),
        took: Duration::ZERO,
    }
}

fn at(ms: u64) -> Now {
    Now {
        mono: Instant::from_millis(ms),
        wall: Wall(1_000_000 + ms / 1000),
    }
}

fn b() -> NodeName {
    "b".parse().unwrap()
}

impl Node {
    /// Both nodes are active, and b runs its own group.
    fn with_peer_b(cf: &str) -> Self {
        let (cf, haresources) = files(cf);
        let mut node = Self {
            groups: Groups::new(at(0), "a".parse().unwrap(), &cf, haresources, false, Default::default()),
            now: at(0),
            seq: 0,
            reset: None,
        };
        let (addresses, down) = (Vec::new(), Vec::new());
        node.groups.observed(
            node.now,
            AddressEvent::Stranded {
                addresses,
                down,
                bare: Vec::new(),
            },
        );
        node.status("b", NodeStatus::Active);
        node.b_has("10.0.0.1 running f4240");
        node.status("a", NodeStatus::Active);
        node.settle();
        node
    }

    fn status(&mut self, node: &str, status: NodeStatus) {
        let node = node.parse().unwrap();
        self.groups.up(self.now, &ClusterEvent::Status { node, status });
    }

    fn b_says(&mut self, message: Message) {
        self.seq += 1;
        let up = ClusterEvent::Message {
            from: b(),
            generation: Generation(1),
            seq: Seq(self.seq),
            message: Arc::new(message),
        };
        self.groups.up(self.now, &up);
    }

    fn b_has(&mut self, claims: &str) {
        let message = Message::new("resource").with("isstable", "1").with("rsc_hold", "local");
        self.b_says(message.with("hb_groups", claims));
    }

    fn b_tells(&mut self, n: usize, parts: usize, list: &str) {
        let message = Message::new(KIND)
            .with("hb_part", n.to_string())
            .with("hb_parts", parts.to_string());
        let message = message.with("hb_conns", list);
        self.groups.up(self.now, &ClusterEvent::Aside { from: b(), message });
        self.settle();
    }

    fn b_dies(&mut self) -> Vec<String> {
        self.status("b", NodeStatus::Dead);
        self.settle()
    }

    /// The request to the lookout process, as text.
    fn lookout(&mut self, ask: AddressRequest) -> Option<String> {
        match ask {
            AddressRequest::Watch { .. } => None,
            AddressRequest::Whether { number, addresses } => {
                // During this node's own startup, before b dies, no other host answers for the address.
                if number == 1 {
                    let answers = Vec::new();
                    self.groups
                        .observed(self.now, AddressEvent::Answered { number, answers });
                }
                Some(format!("ask {number} {}", addresses.join(" ")))
            }
            AddressRequest::Announce { addresses } => Some(format!("announce {}", addresses.join(" "))),
            AddressRequest::Search { .. } => unreachable!("the status asks for it, not the groups"),
            AddressRequest::Tickle { connections } => {
                let ends = connections.iter().map(|(ours, theirs)| format!("{ours}={theirs}"));
                Some(format!("tickle {}", ends.collect::<Vec<_>>().join(" ")))
            }
        }
    }

    /// Executes orders until none remain, and returns them as text.
    fn settle(&mut self) -> Vec<String> {
        let mut words = Vec::new();
        loop {
            self.groups.settle(self.now, &|_| true);
            let orders = self.groups.take_orders();
            if orders.is_empty() {
                return words;
            }
            for order in orders {
                match order {
                    GroupOrder::Do(Task::Run { job, command }) => {
                        words.push(format!("{} {}", command.verb.as_str(), command.resource.name));
                        self.groups.job_ended(self.now, job, &good("stopped"));
                    }
                    GroupOrder::Do(Task::Ping) => self.groups.master_replied(self.now),
                    GroupOrder::Do(Task::Lookout { ask }) => words.extend(self.lookout(ask)),
                    GroupOrder::Send(message) if message.kind() == "ask_resources" => words.push("gives".into()),
                    GroupOrder::Do(Task::Fence { job, command }) => {
                        if command.verb == FenceVerb::Reset {
                            words.push(format!("reset {}", command.node.expect("a reset names its node")));
                            self.reset = Some(job);
                        } else {
                            self.groups.job_ended(self.now, job, &good("a b\n"));
                        }
                    }
                    GroupOrder::Send(_)
                    | GroupOrder::SendAside(_)
                    | GroupOrder::Tell(_)
                    | GroupOrder::Do(
                        Task::Renew { .. }
                        | Task::Keep { .. }
                        | Task::Survey { .. }
                        | Task::Drop { .. }
                        | Task::Remember { .. }
                        | Task::LoadEdit { .. }
                        | Task::Identify { .. }
                        | Task::Compare { .. }
                        | Task::Replace { .. }
                        | Task::Abort { .. }
                        | Task::Reset,
                    )
                    | GroupOrder::Stopped => {}
                }
            }
        }
    }

    /// The fencing device has succeeded or failed.
    fn reset_ends(&mut self, exit: Exit) -> Vec<String> {
        let outcome = Outcome { exit, ..good("") };
        let job = self.reset.take().expect("a reset is under way");
        self.groups.job_ended(self.now, job, &outcome);
        self.settle()
    }

    fn go(&mut self, ms: u64) -> Vec<String> {
        self.now = at(ms);
        self.settle()
    }

    fn sees(&mut self, seen: AddressEvent) -> Vec<String> {
        self.groups.observed(self.now, seen);
        self.settle()
    }

    fn answered(&mut self, number: u64, by: &[Mac]) -> Vec<String> {
        let answers = by.iter().map(|mac| ("10.0.0.1".to_owned(), *mac)).collect();
        self.sees(AddressEvent::Answered { number, answers })
    }

    fn lost(&mut self) -> Vec<String> {
        let address = "10.0.0.2".to_owned();
        self.sees(AddressEvent::Lost { address })
    }

    /// The master process checks for the address and finds it missing.
    fn found_gone(&mut self) -> Vec<String> {
        let found = vec![(Leased::group("10.0.0.2"), Found::Gone)];
        self.groups.heartbeat(self.now, &[], &Default::default());
        self.groups.take_orders();
        self.groups.renewed(self.now, 1, found);
        self.settle()
    }

    fn foreign(&mut self) -> Vec<String> {
        self.sees(AddressEvent::Foreign {
            address: "10.0.0.2".into(),
            mac: STRANGER,
            interface: "eth0".into(),
            times: 3,
        })
    }

    fn count(&self, name: &str) -> u64 {
        crate::groups::report::counts(&self.groups)
            .find(|(n, _)| *n == name)
            .expect("it is one")
            .1
    }
}

const TAKEN: [&str; 3] = ["start 10.0.0.1", "status web", "start web"];

#[test]
fn addresses_of_a_dead_node_are_probed_and_then_taken_over() {
    let mut a = Node::with_peer_b("");
    assert_eq!(a.b_dies(), ["ask 2 10.0.0.1"]);
    assert_eq!(a.go(8), [""; 0]);
    assert_eq!(a.answered(1, &[]), [""; 0], "an answer to an older question");
    assert_eq!(a.answered(2, &[]), TAKEN);
    assert_eq!(a.count("answered_takeovers"), 0);
}

#[test]
fn a_lookout_that_does_not_answer_is_not_waited_for() {
    let mut a = Node::with_peer_b("");
    a.b_dies();
    assert_eq!(a.go(499), [""; 0]);
    assert_eq!(a.groups.deadline(), Instant::from_millis(500));
    assert_eq!(a.go(500), TAKEN);
}

#[test]
fn an_address_in_use_is_taken_over_with_an_alert_or_not_at_all() {
    let mut a = Node::with_peer_b("");
    a.b_dies();
    assert_eq!(a.answered(2, &[STRANGER]), TAKEN);
    assert_eq!(a.count("answered_takeovers"), 1);

    let mut a = Node::with_peer_b("takeover_if_vip_answers off\n");
    a.b_dies();
    assert_eq!(a.answered(2, &[STRANGER]), [""; 0]);
    assert_eq!(a.go(999), [""; 0]);
    assert_eq!(a.go(1_000), ["ask 3 10.0.0.1"], "once a second");
    assert_eq!(a.answered(3, &[STRANGER]), [""; 0]);
    assert_eq!(a.go(2_000), ["ask 4 10.0.0.1"]);
    assert_eq!(a.answered(4, &[]), TAKEN);
    assert_eq!(a.count("answered_takeovers"), 0);

    let mut a = Node::with_peer_b("takeover_if_vip_answers on\n");
    assert_eq!(a.b_dies(), TAKEN, "no probe is sent");
}

#[test]
fn a_dead_node_whose_address_answers_is_fenced_first_if_fencing_has_become_possible() {
    const DEVICE: &str = "stonith_host * external/tester a b\n";
    for (policy, fenced) in [("", true), ("takeover_if_vip_answers off\n", false)] {
        // Node b dies while no device can fence it, so a takeover is pending. A device is then configured.
        let mut a = Node::with_peer_b(policy);
        assert_eq!(a.b_dies(), ["ask 2 10.0.0.1"]);
        let (cf, haresources) = files(&format!("{policy}{DEVICE}"));
        a.groups.reload(a.now, &cf, haresources);
        assert_eq!(a.settle(), [""; 0], "{policy}");
        let want: &[&str] = if fenced { &["reset b"] } else { &[] };
        assert_eq!(a.answered(2, &[STRANGER]), want, "{policy}");
        if !fenced {
            continue;
        }
        // Nothing is started until fencing succeeds, whatever the device reports before that.
        assert_eq!(a.go(10), [""; 0]);
        assert_eq!(a.reset_ends(Exit::Code(1)), [""; 0]);
        let again = a.go(5_010);
        assert_eq!(again, ["reset b"], "the device is tried again");
        // Node b is finally off. The address is probed again, because the reply may have come from another host.
        assert_eq!(a.reset_ends(Exit::Code(0)), ["ask 3 10.0.0.1"]);
        assert_eq!(a.answered(3, &[]), TAKEN);
        assert_eq!(a.count("answered_takeovers"), 0);
    }
}

#[test]
fn a_reply_after_fencing_is_from_another_host_and_the_address_is_taken_over_with_an_alert() {
    let mut a = Node::with_peer_b("stonith_host * external/tester a b\n");
    assert_eq!(a.b_dies(), ["reset b"], "it had the group");
    assert_eq!(a.reset_ends(Exit::Code(0)), ["ask 2 10.0.0.1"]);
    assert_eq!(a.answered(2, &[STRANGER]), TAKEN);
    assert_eq!(a.count("answered_takeovers"), 1);
}

#[test]
fn an_address_that_its_owner_released_is_not_probed() {
    let mut a = Node::with_peer_b("");
    a.b_has("10.0.0.1 moving=a f4240");
    assert_eq!(a.settle(), TAKEN, "handed over");
    let mut a = Node::with_peer_b("");
    a.b_has("10.0.0.1 failed f4240");
    assert_eq!(a.settle(), TAKEN, "it could not be started there");
}

#[test]
fn an_isolated_node_takes_over_nothing_until_it_is_reconnected() {
    for (more, waits) in [("", true), ("isolated_takeover on\n", false)] {
        let mut a = Node::with_peer_b(&format!("ping 10.0.0.9\n{more}"));
        a.groups.set_isolation(a.now, Some(a.now.mono), false);
        a.go(5000);
        let ordered = a.b_dies();
        assert_eq!(ordered == ["stop 10.0.0.2"], waits, "{ordered:?}");
        a.groups.set_isolation(a.now, None, false);
        assert_eq!(a.settle(), [""; 0], "the peer has time to report");
        assert_eq!(
            a.go(7000).iter().any(|order| order.starts_with("ask")),
            waits,
            "the router answers"
        );
    }
}

#[test]
fn an_address_that_was_taken_away_is_set_again_and_after_six_times_given_away() {
    let mut a = Node::with_peer_b("");
    for n in 1..=5 {
        assert_eq!(a.lost(), ["start 10.0.0.2"], "{n}");
    }
    assert_eq!((a.count("addresses_lost"), a.count("addresses_restored")), (5, 5));
    let sixth = a.lost();
    assert!(
        sixth.contains(&"gives".to_owned()) && sixth.contains(&"start 10.0.0.2".to_owned()),
        "{sixth:?}"
    );
    // A loss is forgotten after a minute.
    let mut a = Node::with_peer_b("");
    for n in 0..12 {
        a.now = at(15_000 * n);
        a.b_has("10.0.0.1 running f4240");
        a.settle();
        assert_eq!(a.lost(), ["start 10.0.0.2"], "{n}");
    }
}

#[test]
fn resources_after_a_lost_address_are_restarted_if_they_stopped_too() {
    let mut a = Node::with_peer_b("takeover_if_vip_answers on\n");
    a.b_dies();
    let address = "10.0.0.1".to_owned();
    let ordered = a.sees(AddressEvent::Lost { address });
    assert_eq!(ordered, ["start 10.0.0.1", "status web", "start web"]);
}

#[test]
fn a_lost_address_waits_for_the_peers_reports_however_it_was_detected() {
    for by_master in [false, true] {
        let mut a = Node::with_peer_b("");
        a.groups.up(a.now, &ClusterEvent::Returned { node: b() });
        let immediate = if by_master { a.found_gone() } else { a.lost() };
        assert_eq!(immediate, [""; 0], "b may have it; by the master: {by_master}");
        a.b_has("10.0.0.1 running f4240");
        assert!(a.settle().contains(&"start 10.0.0.2".to_owned()), "{by_master}");
        assert_eq!(a.count("addresses_lost"), 1, "{by_master}");
    }
    // Heartbeat 3.0.6 in legacy mode never reports its holdings, so the wait is no longer than for an orphaned group.
    let mut a = Node::with_peer_b("");
    a.groups.up(a.now, &ClusterEvent::Returned { node: b() });
    a.lost();
    assert_eq!(a.go(6_999), [""; 0]);
    assert_eq!(a.groups.deadline(), Instant::from_millis(7_000));
    assert!(a.go(7_000).contains(&"start 10.0.0.2".to_owned()));
}

#[test]
fn without_a_peer_an_address_conflict_is_answered_once_a_second() {
    let mut a = Node::with_peer_b("");
    a.b_dies();
    a.answered(2, &[]);
    let mut set = 0;
    for ms in (10..=10_000).step_by(10) {
        set += a.go(ms).len();
        set += a.lost().len();
    }
    assert!((14..=18).contains(&set), "{set}");
}

#[test]
fn a_lost_address_is_restored_although_a_message_of_the_peer_is_missing() {
    let mut a = Node::with_peer_b("");
    let address = "10.0.0.2".to_owned();
    a.groups.observed(a.now, AddressEvent::Lost { address });
    a.groups.settle(a.now, &|_| false);
    let is_script = |order: &GroupOrder| matches!(order, GroupOrder::Do(Task::Run { .. }));
    assert!(a.groups.take_orders().iter().any(is_script));
}

#[test]
fn a_false_claim_is_answered_only_by_a_node_that_is_sure() {
    let mut a = Node::with_peer_b("");
    assert_eq!(a.foreign(), ["announce 10.0.0.2"]);
    assert_eq!(a.count("foreign_announcements"), 3);
    // The peer is back after a partition and may also hold the address, so this node waits for its report first.
    a.groups.up(a.now, &ClusterEvent::Returned { node: b() });
    assert_eq!(a.foreign(), [""; 0]);
    a.b_has("10.0.0.1 running f4240");
    assert_eq!(a.settle(), ["announce 10.0.0.2"], "because it was away");
    assert_eq!(a.foreign(), ["announce 10.0.0.2"]);
    let interface = "eth0".to_owned();
    assert_eq!(a.sees(AddressEvent::LinkUp { interface }), ["announce 10.0.0.2"]);
}

#[test]
fn only_clients_of_addresses_that_are_taken_over_are_woken() {
    let good = "10.0.0.1:80=10.0.0.7:4000";
    #[rustfmt::skip]
    let table = [
        // part, parts, list                                       woken
        (0, 1, good.to_owned(),                                     Some(good)),
        (0, 4, good.to_owned(),                                     Some(good)),
        (0, 0, good.to_owned(),                                     None),
        (4, 4, good.to_owned(),                                     None),
        (0, 5, good.to_owned(),                                     None),
        (0, usize::MAX, good.to_owned(),                            None),
        (0, 1, "10.0.0.3:80=10.0.0.7:4000".to_owned(),              None),
        (0, 1, "10.0.0.2:80=10.0.0.7:4000".to_owned(),              None),
        (0, 1, "10.0.0.1:80=10.0.0.1:4000".to_owned(),              None),
        (0, 1, format!("10.0.0.9:22=10.0.0.7:4000 {good} nonsense"), Some(good)),
    ];
    for (n, parts, list, woken) in table {
        let mut a = Node::with_peer_b("tickle on\n");
        a.b_tells(n, parts, &list);
        a.b_dies();
        let ordered = a.answered(2, &[]);
        let tickled = ordered.iter().find_map(|o| o.strip_prefix("tickle "));
        assert_eq!(tickled, woken, "{n} of {parts}: {list}");
    }
    let mut a = Node::with_peer_b("");
    a.b_tells(0, 1, good);
    a.b_dies();
    assert_eq!(a.answered(2, &[]), TAKEN, "tickle is off");
}
