//! The dead man's switch: the kernel keeps the addresses of held groups only while the master process renews them, and
//! the master renews them only when this node sends a heartbeat.
//!
//! A renewal is requested with a heartbeat, at most four times per lease. The master replies with the state of each
//! address. A missing address is treated as lost, as if the lookout process had reported it (see `lookout`).
//!
//! A node whose groups are starting or stopping asks for renewals even without an address, so that it notices a hung master.
//! Like a peer, the master may be silent for a deadtime. That is safe, because this node still claims its groups. After
//! that it counts as hung, and unable to renew or stop anything:
//!
//! * Under the quorum protocol, the node self-fences, so a node with resources asks for renewals even without an address.
//! * With a fencing device, a node that also has a service or a pending start sends nothing until the master replies, so
//!   its peers fence it.
//! * Otherwise it withdraws its claims, and the peers may take the groups as soon as the leases must have expired.

use crate::groups::state::cluster::{Cluster, GroupOrder};
use crate::groups::state::group::{ADDRESS_SCRIPTS, Group};
use crate::groups::state::master::reply_limit;
use crate::groups::state::task::Task;
use crate::messaging::quorum::record::Record;
use ha_base::ids::ResourceName;
use ha_base::msg::Message;
use ha_base::msg::request::{self, field};
use ha_base::sorted::{Map, Set};
use ha_base::time::{Duration, Instant, Now};
use ha_conf::lease::{KERNEL_LATE, Lease};
use std::collections::VecDeque;
use std::net::IpAddr;

pub use crate::groups::state::task::Leased;

/// Without leases, the delay before the master checks a missing address again.
const OFF_AGAIN: Duration = Duration::from_secs(1);

/// The kernel rounds the age of an address up by as much as this.
const KERNEL_EARLY: Duration = Duration::from_millis(50);

/// The state of an address, as found by the master process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Found {
    Renewed,
    /// The address is missing.
    Gone,
    /// The address is permanent, because something else added it.
    Permanent,
}

ha_base::record!(for enum Found { Renewed, Gone, Permanent });

#[derive(Debug)]
struct Request {
    number: u64,
    at: Instant,
    /// When the master counts as hung.
    due: Instant,
    /// The addresses whose start the renewal may overtake.
    busy: Set<String>,
}

#[derive(Debug, Default)]
pub(crate) struct Leases {
    /// `None` when `vip_lease` is off.
    length: Option<Lease>,
    /// The number of the last renewal.
    number: u64,
    asked_at: Option<Instant>,
    was_shortened: bool,
    /// When the last answered renewal was requested, or when there was last nothing to renew.
    renewed_at: Instant,
    /// The renewals that the master has not answered yet, oldest first. Any other reply is outdated.
    unanswered: VecDeque<Request>,
    /// The last known state of the held addresses.
    found: Map<Leased, Found>,
    /// The groups that have been logged as unable to have a lease.
    without: Vec<ResourceName>,
    /// The master is hung, and this node is silent in order to be fenced.
    pub awaits_fencing: bool,
    /// The last renewal found an address without a lease.
    pub has_permanent: bool,
}

/// Whether the group has an OCF agent that manages an address. Such agents do not support leases.
fn has_other_address(group: &Group) -> bool {
    // `OCF::AGENT`, `OCF::PROVIDER:AGENT`
    let is_for_address = |agent: &String| agent.rsplit(':').next().is_some_and(|a| ADDRESS_SCRIPTS.contains(&a));
    (group.resources()).any(|r| r.script == "OCF" && r.args.first().is_some_and(is_for_address))
}

impl Leases {
    /// Called when a heartbeat is sent. A node that receives it may rely on our addresses for another deadtime.
    /// `of_clients` are the addresses that were added for clients rather than groups.
    pub fn renew(&mut self, cluster: &mut Cluster, now: Now, of_clients: &[IpAddr], record: &Record) {
        let pause = self.length.map_or(OFF_AGAIN, |length| length.served() / 4);
        // A lifetime that the quorum lease has cut short may not last for another pause.
        let due = self.was_shortened || self.asked_at.is_none_or(|at| now.mono - at >= pause);
        if !due {
            return;
        }
        let renewing = self.length.is_some();
        if renewing {
            self.say_without(cluster);
        }
        let addresses: Vec<Leased> = cluster
            .groups
            .iter()
            .flat_map(Group::addresses_up)
            .map(Leased::group)
            .chain(of_clients.iter().map(|&ip| Leased::Client { ip }))
            .collect();
        if addresses.is_empty() {
            self.renewed_at = now.mono;
        }
        let asked: Set<&Leased> = addresses.iter().collect();
        self.found.retain(|address, _| asked.contains(address));
        // Tell the master once that no addresses remain, so that it discards their leases and removes them from the
        // lease filter.
        let is_last = self.asked_at.is_some() && renewing;
        // Without leases, have the master remove any lease that remains from before a reload.
        let settled = |a: &Leased| self.found.get(a).is_some_and(|f| *f != Found::Gone);
        let is_at_work = |group: &Group| renewing && group.is_busy() && !group.is_abandoned();
        let is_watched = cluster.standing.as_ref().is_some_and(|standing| standing.runs)
            || cluster
                .groups
                .iter()
                .any(|group| group.is_claimed_again() || is_at_work(group));
        if !is_watched && (addresses.is_empty() && !is_last || !renewing && addresses.iter().all(settled)) {
            return self.forget_renewals();
        }
        let full = self.length.map_or(Duration::ZERO, |length| length.lifetime);
        let allowed = record.address_lifetime(now.mono, full);
        self.was_shortened = allowed < full && !addresses.is_empty();
        if renewing && allowed.is_zero() && !addresses.is_empty() {
            return;
        }
        // The master counts the lifetime from this time.
        let at = Instant::from_millis(now.mono.as_millis().saturating_sub((full - allowed).as_millis() as u64));
        let due = if renewing || is_watched {
            now.mono + reply_limit(cluster.deadtime)
        } else {
            Instant::NEVER
        };
        let number = self.number + 1;
        self.number = number;
        self.asked_at = Some(now.mono).filter(|_| !addresses.is_empty());
        let busy = cluster.groups.iter().filter(|g| g.is_busy());
        let busy = busy.flat_map(Group::addresses_up).map(str::to_owned).collect();
        self.unanswered.push_back(Request { number, at, due, busy });
        cluster.task(Task::Renew { number, at, addresses });
    }

    /// Whether this node has addresses whose leases depend on its heartbeats.
    pub fn renews(&self) -> bool {
        self.length.is_some() && self.asked_at.is_some()
    }

    pub fn length(&self) -> Option<Lease> {
        self.length
    }

    /// Whether all our addresses would expire if this daemon stopped sending heartbeats.
    pub fn cover_all(&self) -> bool {
        self.length.is_some() && !self.found.values().any(|f| *f == Found::Permanent)
    }

    fn is_permanent(&self, address: &str) -> bool {
        self.found.get(&Leased::group(address)) == Some(&Found::Permanent)
    }

    /// Removes our addresses, except permanent ones that something else has added.
    pub fn drop_addresses(&mut self, cluster: &mut Cluster) {
        let is_ours = |address: &&str| !(self.length.is_some() && self.is_permanent(address));
        let of_groups = cluster
            .groups
            .iter()
            .flat_map(Group::addresses_maybe_up)
            .filter(is_ours);
        let of_clients = self.found.iter().filter_map(|pair| match pair {
            (Leased::Client { ip }, Found::Renewed) => Some(ip.to_string()),
            _ => None,
        });
        let addresses: Vec<String> = of_groups.map(str::to_owned).chain(of_clients).collect();
        if !addresses.is_empty() {
            self.forget_renewals();
            self.found.clear();
            cluster.task(Task::Drop { addresses });
        }
    }

    /// Makes these client addresses permanent, so that they survive heartbeat.
    pub fn keep(&mut self, cluster: &mut Cluster, permanent: &[IpAddr]) {
        if permanent.is_empty() {
            return;
        }
        self.number += 1;
        let (number, addresses) = (self.number, permanent.to_vec());
        cluster.task(Task::Keep { number, addresses });
    }

    /// Handles the master's reply to a renewal. Returns the addresses that the groups have lost.
    pub fn answered(&mut self, cluster: &mut Cluster, number: u64, found: Vec<(Leased, Found)>) -> Vec<String> {
        let mut lost = Vec::new();
        self.awaits_fencing = false;
        if found
            .iter()
            .any(|(address, found)| *found == Found::Gone || self.found.get(address) != Some(found))
        {
            cluster.touch();
        }
        self.unanswered.retain(|request| request.number >= number);
        let is_expected = self.unanswered.front().is_some_and(|request| request.number == number);
        let Some(request) = is_expected.then(|| self.unanswered.pop_front()).flatten() else {
            return lost;
        };
        let renewing = self.length.is_some();
        self.has_permanent = found.iter().any(|(_, found)| *found == Found::Permanent);
        let age = cluster.clock.now() - std::mem::replace(&mut self.renewed_at, request.at);
        let has_expired = self.length.is_some_and(|length| age + KERNEL_EARLY >= length.served());
        for (leased, found) in found {
            let before = self.found.insert(leased.clone(), found);
            let address = match leased {
                Leased::Group { address } => address,
                Leased::Client { ip } => {
                    if found == Found::Gone && before != Some(Found::Gone) {
                        let gone = Message::new(request::ADDRESS_GONE)
                            .with(field::TEXT, ip.to_string())
                            .with(field::EXPIRED, if has_expired { "1" } else { "0" });
                        cluster.orders.push(GroupOrder::Tell(gone));
                    }
                    continue;
                }
            };
            match found {
                Found::Renewed => {}
                Found::Gone if request.busy.contains(&address) => {}
                Found::Gone => lost.push(address),
                Found::Permanent if !renewing || before == Some(Found::Permanent) => {}
                Found::Permanent => log::warn!(
                    "address {address} has no lease, because it was added manually or by a script without lease \
                     support; it will remain if heartbeat is killed"
                ),
            }
        }
        lost
    }

    /// The time at which the master counts as hung.
    pub(crate) fn answer_due(&self) -> Instant {
        self.unanswered.front().map_or(Instant::NEVER, |request| request.due)
    }

    /// Gives up waiting if the master's reply is overdue. Returns the time by which the addresses will have expired.
    pub fn give_up_if_overdue(&mut self, now: Now, deadtime: Duration) -> Option<Instant> {
        if now.mono < self.answer_due() {
            return None;
        }
        let last = self.asked_at.filter(|_| self.length.is_some());
        self.forget_renewals();
        let length = self.length.map_or(Duration::ZERO, |length| length.lifetime);
        if last.is_some() {
            log::error!(
                "CRIT: the master process has not renewed this node's addresses for {} ms; its resources are lost, and \
                 other nodes may take them over once the kernel has removed the addresses",
                reply_limit(deadtime).as_millis()
            );
        }
        Some(last.unwrap_or(now.mono) + length + KERNEL_LATE)
    }

    /// If the master's reply is overdue, this node awaits fencing until any reply arrives.
    pub fn await_fencing_if_overdue(&mut self, now: Now, deadtime: Duration) {
        if now.mono < self.answer_due() {
            return;
        }
        self.unanswered.clear();
        if !self.awaits_fencing {
            log::error!(
                "CRIT: the master process has not responded for {} ms, so no service can be stopped; suspending \
                 heartbeats until it responds or another node fences this one",
                reply_limit(deadtime).as_millis()
            );
        }
        self.awaits_fencing = true;
    }

    /// Ignores the replies to all earlier renewals.
    pub(crate) fn forget_renewals(&mut self) {
        self.awaits_fencing = false;
        self.unanswered.clear();
        self.asked_at = None;
    }

    pub(crate) fn configure(&mut self, length: Option<Lease>) {
        if length != self.length {
            self.forget_renewals();
            self.found.clear();
        }
        self.length = length;
    }

    /// Logs, once per group, that its agent adds a permanent address.
    fn say_without(&mut self, cluster: &Cluster) {
        for group in cluster.groups.iter().filter(|g| g.is_running() && has_other_address(g)) {
            if !self.without.contains(group.key()) {
                log::warn!(
                    "group {}: its OCF agent adds the address without a lease, so it will remain if heartbeat is \
                     killed. Use IPaddr::ADDRESS to give it a lease",
                    group.key()
                );
                self.without.push(group.key().clone());
            }
        }
        let groups = &cluster.groups;
        self.without.retain(|key| groups.iter().any(|g| g.key() == key));
    }

    /// The lease of a locally running group's addresses, or zero if any of them has none.
    pub(crate) fn of(&self, group: &Group) -> Option<Duration> {
        let has_address = has_other_address(group) || group.addresses_up().next().is_some();
        if !has_address || !group.is_running() {
            return None;
        }
        let lost = has_other_address(group) || group.addresses_up().any(|a| self.is_permanent(a));
        Some(self.length.filter(|_| !lost).map_or(Duration::ZERO, |l| l.lifetime))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::Groups;
    use crate::groups::lookout::AddressEvent;
    use crate::groups::state::task::AddressRequest;
    use crate::messaging::{ClusterEvent, NodeStatus};
    use ha_base::ids::NodeName;
    use ha_base::time::Wall;
    use ha_conf::{ha_cf, haresources};
    use ha_scripts::job::{Exit, Outcome, Verb};
    use std::path::Path;

    /// Node a in a cluster of a and b, with a 4 s lease that is renewed every second. Node a is active and b is absent.
    struct Node {
        groups: Groups,
        now: Now,
    }

    fn at(ms: u64) -> Now {
        Now {
            mono: Instant::from_millis(ms),
            wall: Wall(1_000_000 + ms / 1000),
        }
    }

    impl Node {
        fn with(cf: &str, lines: &str) -> Self {
            let [me, other]: [NodeName; 2] = ["a", "b"].map(|n| n.parse().unwrap());
            let text = format!("keepalive 500ms\nauto_failback on\nnode a b\nbcast eth0\n{cf}");
            let mut cf = ha_cf::parse(Path::new("ha.cf"), &text, &me).value.expect("a good file");
            cf.has_lease_filter = true;
            let groups = haresources::parse(Path::new("haresources"), lines, &[me.clone(), other]);
            let groups = groups.value.expect("good groups");
            let mut node = Self {
                groups: Groups::new(at(0), me.clone(), &cf, groups, false, Default::default()),
                now: at(0),
            };
            let (addresses, down) = (Vec::new(), Vec::new());
            node.groups.observed(
                at(0),
                AddressEvent::Stranded {
                    addresses,
                    down,
                    bare: Vec::new(),
                },
            );
            let active = ClusterEvent::Status {
                node: me,
                status: NodeStatus::Active,
            };
            node.groups.up(at(0), &active);
            node.settle();
            node
        }

        /// Executes orders until none remain; scripts finish immediately. Returns the other orders as text.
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
                            if command.resource.script == "hangs" && command.verb == Verb::Start {
                                continue;
                            }
                            let outcome = Outcome {
                                exit: Exit::Code(0),
                                output: "stopped".into(),
                                took: Duration::ZERO,
                            };
                            self.groups.job_ended(self.now, job, &outcome);
                        }
                        GroupOrder::Do(Task::Renew { number, addresses, .. }) => {
                            let word = |leased: &Leased| match leased {
                                Leased::Group { address } => address.clone(),
                                Leased::Client { ip } => format!("lend {ip}"),
                            };
                            let addresses: Vec<String> = addresses.iter().map(word).collect();
                            words.push(format!("renew {number} {}", addresses.join(" ")));
                        }
                        GroupOrder::Do(Task::Keep { number, addresses }) => {
                            words.push(format!("keep {number} {addresses:?}"));
                        }
                        GroupOrder::Do(Task::Drop { addresses }) => words.push(format!("drop {}", addresses.join(" "))),
                        // No host answers.
                        GroupOrder::Do(Task::Lookout {
                            ask: AddressRequest::Whether { number, .. },
                        }) => {
                            let answers = Vec::new();
                            self.groups
                                .observed(self.now, AddressEvent::Answered { number, answers });
                        }
                        GroupOrder::Send(_)
                        | GroupOrder::SendAside(_)
                        | GroupOrder::Tell(_)
                        | GroupOrder::Do(
                            Task::Lookout { .. }
                            | Task::Fence { .. }
                            | Task::Survey { .. }
                            | Task::Remember { .. }
                            | Task::LoadEdit { .. }
                            | Task::Identify { .. }
                            | Task::Compare { .. }
                            | Task::Replace { .. }
                            | Task::Abort { .. }
                            | Task::Ping
                            | Task::Reset,
                        )
                        | GroupOrder::Stopped => {}
                    }
                }
            }
        }

        fn heartbeat(&mut self, ms: u64) -> Vec<String> {
            self.now = at(ms);
            self.groups.heartbeat(self.now, &[], &Default::default());
            self.settle()
        }

        fn answer(&mut self, number: u64, found: &[(&str, Found)]) -> Vec<String> {
            let found = found.iter().map(|(a, f)| (Leased::group(a), *f)).collect();
            self.groups.renewed(self.now, number, found);
            self.settle()
        }

        fn check(&mut self, ms: u64) -> Vec<String> {
            self.now = at(ms);
            self.groups.check_leases(self.now);
            self.settle()
        }

        fn claim(&self, i: usize) -> String {
            crate::groups::tests::fixtures::word(&self.groups.cluster.groups[i]).to_owned()
        }
    }

    const ONE: &str = "a 10.0.0.1\n";

    #[test]
    fn a_lease_is_whole_seconds_and_ends_before_deadtime_does() {
        #[rustfmt::skip]
        let table = [
            // keepalive deadtime  more               lease
            ("500ms",    "5",      "",                Some(4)),
            ("500ms",    "5500ms", "",                Some(4)),
            ("500ms",    "5999ms", "",                Some(4)),
            ("100ms",    "2",      "",                Some(1)),
            ("100ms",    "1999ms", "",                None),
            ("1",        "3",      "",                Some(2)),
            ("1001ms",   "3",      "",                None),
            ("500ms",    "5",      "vip_lease off\n", None),
            ("500ms",    "5",      "vip_lease on\n",  Some(4)),
        ];
        let me = "a".parse().unwrap();
        for (keepalive, deadtime, more, want) in table {
            let text = format!("keepalive {keepalive}\ndeadtime {deadtime}\nnode a b\nbcast eth0\n{more}");
            let cf = ha_cf::parse(Path::new("ha.cf"), &text, &me).value.expect("good");
            assert_eq!(cf.lease().map(|l| l.lifetime), want.map(Duration::from_secs), "{text}");
        }
    }

    #[test]
    fn addresses_are_renewed_with_the_first_heartbeat_and_then_four_times_a_lease() {
        let mut a = Node::with("deadtime 5\n", ONE);
        assert_eq!(a.heartbeat(100), ["renew 1 10.0.0.1"]);
        assert_eq!(a.heartbeat(1_099), [""; 0], "one below");
        assert_eq!(a.heartbeat(1_100), ["renew 2 10.0.0.1"]);
        assert_eq!(a.heartbeat(2_101), ["renew 3 10.0.0.1"]);
    }

    #[test]
    fn addresses_that_are_or_may_be_up_are_renewed() {
        #[rustfmt::skip]
        let table = [
            // haresources                                    asked for
            ("a 10.0.0.1 web 10.0.0.2\n",                      "renew 1 10.0.0.1 10.0.0.2"),
            ("a 10.0.0.1/24/eth0 10.0.0.9\n",                  "renew 1 10.0.0.1/24/eth0 10.0.0.9"),
            ("a IPaddr2::10.0.0.1 IPv6addr::2001:db8:0:0:0:0:0:1/64\n", "renew 1 10.0.0.1 2001:db8:0:0:0:0:0:1/64"),
            ("a 10.0.0.1\na 10.0.0.2\n",                       "renew 1 10.0.0.1 10.0.0.2"),
            // The start of `hangs` never finishes, so the resources before it are up and those after it are not.
            ("a 10.0.0.1 hangs 10.0.0.2\n",                    "renew 1 10.0.0.1"),
        ];
        for (lines, want) in table {
            assert_eq!(Node::with("deadtime 5\n", lines).heartbeat(100), [want], "{lines}");
        }
        assert_eq!(Node::with("deadtime 5\n", "a web\n").heartbeat(100), [""; 0]);
    }

    #[test]
    fn an_address_that_is_gone_is_set_again_only_while_its_group_runs() {
        let mut a = Node::with("deadtime 5\n", "a 10.0.0.1 web 10.0.0.2\n");
        a.heartbeat(100);
        let both = [("10.0.0.1", Found::Renewed), ("10.0.0.2", Found::Gone)];
        assert_eq!(a.answer(1, &both), ["start 10.0.0.2"]);
        assert_eq!(a.claim(0), "running");
        a.heartbeat(1_100);
        assert_eq!(a.answer(2, &[("10.0.0.7", Found::Gone)]), [""; 0], "not ours");
        let mut a = Node::with("deadtime 5\n", "a 10.0.0.1 hangs 10.0.0.2\n");
        a.heartbeat(100);
        assert_eq!(a.answer(1, &[("10.0.0.1", Found::Gone)]), [""; 0], "it is starting");
    }

    #[test]
    fn a_master_without_an_answer_for_a_deadtime_loses_the_groups() {
        for (deadtime, limit) in [(1_200, 2_000), (2_000, 2_000), (3_000, 3_000), (5_000, 5_000)] {
            let mut a = Node::with(&format!("deadtime {deadtime}ms\n"), ONE);
            a.heartbeat(100);
            a.heartbeat(1_100);
            assert_eq!(a.check(99 + limit), [""; 0], "deadtime {deadtime}");
            assert_eq!(a.claim(0), "running");
            assert_eq!(a.check(100 + limit), ["stop 10.0.0.1"], "deadtime {deadtime}");
            assert_eq!(a.claim(0), "failed", "the stop script finished immediately");
        }

        let mut a = Node::with("deadtime 5\n", ONE);
        a.heartbeat(100);
        a.heartbeat(1_100);
        a.answer(2, &[("10.0.0.1", Found::Renewed)]);
        assert_eq!(a.check(5_100), [""; 0], "the answer to the second was one to the first");
        assert_eq!(a.check(60_000), [""; 0], "nothing is due when nothing was asked");
    }

    #[test]
    fn an_address_that_expired_while_the_master_stalled_is_restored_without_a_restart() {
        let mut a = Node::with("deadtime 2\n", ONE);
        for ms in [100, 600, 1_100, 1_600] {
            a.heartbeat(ms);
            assert_eq!(a.check(ms), [""; 0], "{ms}");
        }
        assert_eq!(a.answer(4, &[("10.0.0.1", Found::Gone)]), ["start 10.0.0.1"]);
        assert_eq!(a.check(60_000), [""; 0]);
        assert_eq!(a.claim(0), "running");
    }

    /// The stop script is blocked, waiting for the unresponsive master process.
    #[test]
    fn a_lost_group_is_offered_to_others_when_the_kernel_must_have_dropped_its_addresses() {
        let mut a = Node::with("deadtime 5\n", ONE);
        a.heartbeat(100);
        a.heartbeat(1_100);
        a.now = at(5_100);
        a.groups.check_leases(a.now);
        a.groups.settle(a.now, &|_| true);
        a.groups.take_orders();
        for (ms, word) in [(5_100, "stopping"), (6_099, "stopping"), (6_100, "failed")] {
            // Last renewed at 1.1 s. Add 4 s for the lease, and 1 s because the kernel may expire it late.
            a.groups.settle(at(ms), &|_| true);
            assert_eq!(a.claim(0), word, "{ms}");
        }
    }

    #[test]
    fn replies_from_before_a_pause_are_ignored_and_addresses_are_removed_immediately() {
        let mut a = Node::with("deadtime 5\n", ONE);
        a.heartbeat(100);
        a.now = at(20_000);
        let asleep = Duration::from_secs(19);
        a.groups.up(a.now, &ClusterEvent::Woke { asleep });
        assert_eq!(a.settle(), ["drop 10.0.0.1"]);
        assert_eq!(a.answer(1, &[("10.0.0.1", Found::Gone)]), [""; 0]);
        assert_eq!(a.heartbeat(20_001), [""; 0], "nothing is renewed before all was heard");
        assert!(a.groups.must_catch_up());
        a.groups.caught_up(at(20_001));
        assert!(!a.groups.must_catch_up());
        for (ms, want) in [(24_999, &[][..]), (25_000, &["start 10.0.0.1"][..])] {
            a.now = at(ms);
            assert_eq!(a.settle(), want, "b is not heard: one deadtime; {ms}");
        }
        assert_eq!(a.heartbeat(25_100), ["renew 2 10.0.0.1"]);
        assert_eq!(a.answer(2, &[("10.0.0.1", Found::Gone)]), ["start 10.0.0.1"]);
    }

    #[test]
    fn addresses_of_clients_get_leases_and_a_missing_one_is_reported_once() {
        let ip: IpAddr = "10.0.0.9".parse().unwrap();
        let mut a = Node::with("deadtime 5\n", ONE);
        a.now = at(100);
        a.groups.heartbeat(a.now, &[ip], &Default::default());
        assert_eq!(a.settle(), ["renew 1 10.0.0.1 lend 10.0.0.9"]);
        let told = |a: &mut Node, found: Found| {
            a.now.mono += Duration::from_secs(1);
            a.groups.heartbeat(a.now, &[ip], &Default::default());
            let found = vec![(Leased::Client { ip }, found)];
            a.groups.renewed(a.now, a.groups.leases.number, found);
            let orders = a.groups.take_orders().into_iter();
            orders
                .filter(|o| matches!(o, GroupOrder::Tell(m) if m.get(field::TEXT) == Some("10.0.0.9")))
                .count()
        };
        let news = [Found::Renewed, Found::Gone, Found::Gone, Found::Renewed, Found::Gone];
        assert_eq!(news.map(|f| told(&mut a, f)), [0, 1, 0, 0, 1]);
        told(&mut a, Found::Renewed);
        a.groups.leases.drop_addresses(&mut a.groups.cluster);
        assert_eq!(a.settle(), ["drop 10.0.0.1 10.0.0.9"]);
        a.groups.keep(&[ip]);
        assert_eq!(a.settle(), ["keep 8 [10.0.0.9]"]);
    }

    #[test]
    fn an_address_that_is_missing_at_its_first_renewal_has_not_expired() {
        let ip = "10.0.0.9".parse().unwrap();
        let mut a = Node::with("deadtime 5\n", "");
        a.heartbeat(60_000);
        a.groups.heartbeat(at(60_500), &[ip], &Default::default());
        a.groups.renewed(
            at(60_500),
            a.groups.leases.number,
            vec![(Leased::Client { ip }, Found::Gone)],
        );
        let orders = a.groups.take_orders();
        assert!(
            orders
                .iter()
                .any(|o| matches!(o, GroupOrder::Tell(m) if m.get(field::EXPIRED) == Some("0")))
        );
    }

    #[test]
    fn a_permanent_address_survives_a_pause_and_does_not_count_as_a_lease() {
        let lease = |a: &Node| a.groups.leases.of(&a.groups.cluster.groups[0]).map(|d| d.as_secs());
        let mut a = Node::with("deadtime 5\n", ONE);
        assert_eq!(lease(&a), Some(4));
        a.heartbeat(100);
        a.answer(1, &[("10.0.0.1", Found::Permanent)]);
        assert_eq!(lease(&a), Some(0));
        let asleep = Duration::from_secs(19);
        a.now = at(20_000);
        a.groups.up(a.now, &ClusterEvent::Woke { asleep });
        assert_eq!(a.settle(), [""; 0]);
        assert_eq!(lease(&Node::with("deadtime 5\nvip_lease off\n", ONE)), Some(0));
        assert_eq!(lease(&Node::with("deadtime 5\n", "a web\n")), None);
        for agent in ["IPaddr2", "heartbeat:IPaddr2"] {
            let line = format!("a OCF::{agent}::ip=10.0.0.1\n");
            assert_eq!(
                lease(&Node::with("deadtime 5\n", &line)),
                Some(0),
                "{agent} adds a permanent address"
            );
        }
        assert_eq!(lease(&Node::with("deadtime 5\n", "a OCF::Dummy\n")), None);
    }

    #[test]
    fn without_leases_an_address_is_looked_at_until_it_is_known_to_be_there() {
        let mut a = Node::with("deadtime 5\nvip_lease off\n", ONE);
        assert_eq!(a.heartbeat(100), ["renew 1 10.0.0.1"]);
        assert_eq!(a.check(60_000), [""; 0], "no node is lost");
        a.answer(1, &[("10.0.0.1", Found::Gone)]);
        assert_eq!(a.heartbeat(61_100), ["renew 2 10.0.0.1"]);
        a.answer(2, &[("10.0.0.1", Found::Permanent)]);
        assert_eq!(a.heartbeat(63_000), [""; 0]);
    }
}
