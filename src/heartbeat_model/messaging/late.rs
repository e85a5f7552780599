//! A node whose heartbeat is late is probed twenty times per deadtime, so that packet loss alone does not cause a
//! failover.
//!
//! The probe names the last heartbeat received. The node answers with a heartbeat if it has sent a newer one, and only
//! that heartbeat counts as a sign of life. A replayed probe triggers at most one answer per twentieth of deadtime, and
//! none once the heartbeat that it names is old. Nodes with heartbeat 3.0.6 are not probed.
//!
//! All nodes receive the answer. In a large cluster each node waits for a different time, and sends no probe if another
//! node has already sent one. A replayed probe has that effect only while the heartbeat that it names is the newest.

use super::layer::{ClusterEvent, Messaging};
use super::node::Node;
use super::probe;
use ha_base::ids::{Generation, Seq};
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::lease::ASKED_BEFORE;

/// Probe field: `NODE GENERATION NUMBER` of the last heartbeat from each late node.
pub(super) const LATE: &str = "hb_late";
const A_DEADTIME: u32 = 20;
const AT_LEAST: Duration = Duration::from_millis(4);

impl Messaging {
    fn between_questions(&self) -> Duration {
        (self.cf.deadtime / A_DEADTIME).max(AT_LEAST)
    }

    /// The time of a live peer's last heartbeat.
    fn heard(&self, node: &Node) -> Option<Instant> {
        node.heard
            .filter(|_| node.name != self.me && !node.is_ping() && !node.is_dead())
    }

    fn late_from(&self, heard: Instant) -> Instant {
        heard + self.cf.keepalive * 5 / 4
    }

    /// In a large cluster, delays our probe of node `i` beyond `from`, so that nodes listed earlier in ha.cf probe
    /// first.
    fn leave_to_others(&mut self, i: usize, from: Instant) {
        if self.are_many() {
            let place = self.index(&self.me).unwrap_or(0);
            self.nodes[i].left_to_others =
                from + self.between_questions() * place as u32 / (self.nodes.len() as u32 * 2);
        }
    }

    pub(super) fn heartbeat_came(&mut self, i: usize, at: Instant, seq: Seq) {
        let node = &mut self.nodes[i];
        (node.last_heartbeat, node.overdue) = (node.last_heartbeat.max(seq), false);
        self.leave_to_others(i, self.late_from(at));
    }

    fn question_due(&self, node: &Node) -> Instant {
        match self
            .heard(node)
            .filter(|_| node.ours == Some(true) && !self.probing.never)
        {
            Some(heard) => self
                .late_from(heard)
                .max(self.probing.asked + self.between_questions())
                .max(node.left_to_others),
            None => Instant::NEVER,
        }
    }

    fn overdue_at(&self, node: &Node) -> Instant {
        match self.heard(node).filter(|_| !node.overdue && !self.probing.never) {
            Some(heard) => heard + node.dt.saturating_sub(ASKED_BEFORE).max(node.dt * 3 / 4),
            None => Instant::NEVER,
        }
    }

    pub(super) fn late_due(&self, node: &Node) -> Instant {
        self.question_due(node).min(self.overdue_at(node))
    }

    pub(super) fn ask_late_nodes(&mut self, now: Now) {
        let late = self.nodes.iter().filter(|n| now.mono >= self.question_due(n));
        let words = |n: &Node| Some(format!("{} {:x} {:x}", n.name, n.generation?.0, n.last_heartbeat.0));
        let late: Vec<String> = late.filter_map(words).collect();
        if !late.is_empty() {
            self.probing.asked = now.mono;
            self.send_aside(now, Message::new(probe::KIND).with(LATE, late.join(" ")));
        }
        for i in 0..self.nodes.len() {
            if now.mono >= self.overdue_at(&self.nodes[i]) {
                self.nodes[i].overdue = true;
                let node = self.nodes[i].name.clone();
                self.events.push_back(ClusterEvent::Overdue { node });
            }
        }
    }

    pub(super) fn answer_late(&mut self, now: Now, late: &str) {
        let words: Vec<&str> = late.split_ascii_whitespace().collect();
        let number = |word: &str| u64::from_str_radix(word, 16).ok();
        for of in words.chunks_exact(3) {
            let (Some(generation), Some(heard)) = (number(of[1]).map(Generation), number(of[2]).map(Seq)) else {
                continue;
            };
            let misses_too =
                |n: &Node| n.name == *of[0] && (n.generation, n.last_heartbeat) == (Some(generation), heard);
            if self.me == *of[0] && generation == self.generation {
                self.heartbeat_again(now, heard);
            } else if let Some(i) = self.nodes.iter().position(misses_too) {
                self.leave_to_others(i, now.mono + self.between_questions());
            }
        }
    }

    /// Sends an extra heartbeat for a node whose last received heartbeat from us was `heard`.
    fn heartbeat_again(&mut self, now: Now, heard: Seq) {
        let missed = (self.recent.before..self.probing.heartbeat).contains(&heard);
        // Two probes may arrive a millisecond closer together than they were sent.
        let rested = now.mono + Duration::from_millis(1) >= self.last_heartbeat + self.between_questions();
        if missed && rested && !self.probing.never {
            self.counters.add("beats_asked_for");
            self.heartbeat(now);
        }
    }
}
