//! Probes: a node that counts as dead is asked several times per keepalive interval whether it is receiving from us
//! again.
//!
//! After a partition heals, both sides keep running everything until one receives a heartbeat from the other. A probe
//! arrives sooner. It has no sequence number and can be replayed, so its effect is limited. A node that considers the
//! sender dead sends a heartbeat immediately, which is verified like any other. A node that the probe names, and that
//! is receiving from the sender, acknowledges the sender's newest message, which proves that it is alive now. Heartbeat
//! 3.0.6 drops probes, so its nodes are not probed.

use super::layer::Messaging;
use super::node::Node;
use ha_base::ids::Seq;
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant, Now};

pub(super) const KIND: &str = "NS_hb_knock";
/// Probe field: the nodes from which the sender receives nothing.
pub(super) const UNHEARD: &str = "hb_unheard";
/// The number of probes per keepalive interval, provided that they are `AT_LEAST` apart.
const A_HEARTBEAT: u32 = 10;
const AT_LEAST: Duration = Duration::from_millis(50);
/// With more live nodes than this, each probes less often, but at least once per keepalive interval. Every node has to
/// read the probes of all others.
const AT_FULL_RATE: usize = 4;

/// Whether and when this node has probed.
#[derive(Debug, Default)]
pub(super) struct Probing {
    pub never: bool,
    /// When late nodes were last probed.
    pub asked: Instant,
    /// The sequence number of our last heartbeat.
    pub heartbeat: Seq,
    last: Instant,
    /// When a probe was last answered with an acknowledgement.
    answered: Instant,
}

/// Our sequence numbers at two recent times, for distinguishing a fresh acknowledgement from a replayed one.
#[derive(Debug, Default)]
pub(super) struct RecentSends {
    since: Instant,
    /// The newest number at `since`.
    newest: Seq,
    /// The newest number one period before that. A node that acknowledges a higher one was alive a moment ago.
    pub before: Seq,
}

impl Messaging {
    /// Disables probing, to behave like heartbeat 3.0.6.
    pub fn without_probing(mut self) -> Self {
        self.probing.never = true;
        self
    }

    /// When the next probe is due. A heartbeat serves as a probe and postpones it.
    pub(super) fn probe_due(&self) -> Instant {
        let hears = |n: &Node| n.is_dead() && !n.is_ping() && n.ours != Some(false);
        match !self.probing.never && self.nodes.iter().any(hears) {
            true => self.last_heartbeat.max(self.probing.last) + self.between_own_probes(),
            false => Instant::NEVER,
        }
    }

    fn live_nodes(&self) -> usize {
        self.nodes.iter().filter(|n| !n.is_dead() && !n.is_ping()).count()
    }

    pub(super) fn are_many(&self) -> bool {
        self.live_nodes() > AT_FULL_RATE
    }

    /// Postpones probing when a node is declared dead. All nodes do that at once, and many probes would delay the
    /// takeover.
    pub(super) fn put_probe_off(&mut self, now: Instant) {
        if self.are_many() {
            self.probing.last = now;
        }
    }

    fn between_own_probes(&self) -> Duration {
        let shared = self.between_probes() * self.live_nodes().div_ceil(AT_FULL_RATE) as u32;
        shared.min(self.cf.keepalive * 3 / 5).max(self.between_probes())
    }

    pub(super) fn probe(&mut self, now: Now) {
        self.probing.last = now.mono;
        let dead = self.nodes.iter().filter(|n| n.is_dead() && !n.is_ping());
        let names: Vec<&str> = dead.map(|n| n.name.as_str()).collect();
        self.send_aside(now, Message::new(KIND).with(UNHEARD, names.join(" ")));
    }

    /// The maximum transit time of a message, allowing for clocks with a resolution of one second.
    pub(super) fn patience(&self) -> Duration {
        self.cf.deadtime + Duration::from_secs(2)
    }

    /// Call this with every heartbeat.
    pub(super) fn note_recent(&mut self, now: Instant) {
        if now - self.recent.since >= self.patience() {
            self.recent = RecentSends {
                since: now,
                newest: self.history.newest(),
                before: self.recent.newest,
            };
        }
    }

    fn note_probe(&mut self, now: Now, who: usize) {
        let window = self.patience();
        let first = self.nodes[who].probed.filter(|(_, last)| now.mono - *last < window);
        self.nodes[who].probed = Some((first.map_or(now.mono, |(first, _)| first), now.mono));
    }

    /// Answers a probe: with an immediate heartbeat if the sender counts as dead, and otherwise with an
    /// acknowledgement. `names` lists the probed nodes.
    pub(super) fn answer_probe(&mut self, now: Now, who: usize, names: &str) {
        let is_named = names.split_ascii_whitespace().any(|name| self.me == *name);
        if is_named {
            self.note_probe(now, who);
        }
        let rested = now.mono - self.last_heartbeat >= self.between_probes();
        if self.nodes[who].is_dead() && rested && !self.probing.never {
            self.heartbeat(now);
        }
        let answers = is_named && !self.nodes[who].is_dead();
        if let Some(newest) = self.nodes[who].window.gap_free().filter(|_| answers) {
            self.show_life(now, who, newest);
        }
    }

    /// Proves that this node is alive by acknowledging a number that `who` has just used, which no replay can do.
    pub(super) fn show_life(&mut self, now: Now, who: usize, newest: Seq) {
        if now.mono - self.probing.answered >= self.between_probes() && !self.probing.never {
            self.probing.answered = now.mono;
            let message = self.acknowledgement(who, newest.0);
            self.send_aside(now, message);
        }
    }

    fn between_probes(&self) -> Duration {
        (self.cf.keepalive / A_HEARTBEAT).max(AT_LEAST)
    }
}
