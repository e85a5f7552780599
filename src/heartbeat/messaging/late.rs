//! A node whose beat is late is asked for another one, twenty times a deadtime. So lost packets alone kill nobody.
//!
//! The question is a knock that names the last beat that was heard. A node answers with a beat if it has sent a newer one.
//! Only that beat is believed. A recorded question draws one beat in a twentieth of deadtime at most, and none once the beat
//! that it names is old. Heartbeat 3.0.6 is not asked.

use super::knock;
use super::layer::{ClusterEvent, Messaging};
use super::node::Node;
use crate::base::ids::Seq;
use crate::base::msg::Message;
use crate::base::time::{Duration, Instant, Now};
use crate::conf::lease::ASKED_BEFORE;

/// Field of a knock: `NODE GENERATION NUMBER` of the last beat of each late node.
pub(super) const LATE: &str = "hb_late";
const A_DEADTIME: u32 = 20;
const AT_LEAST: Duration = Duration::from_millis(4);

impl Messaging {
    fn between_questions(&self) -> Duration {
        (self.cf.deadtime / A_DEADTIME).max(AT_LEAST)
    }

    /// The last beat of a living peer.
    fn heard(&self, node: &Node) -> Option<Instant> {
        node.heard
            .filter(|_| node.name != self.me && !node.is_ping() && !node.is_dead())
    }

    fn question_due(&self, node: &Node) -> Instant {
        match self
            .heard(node)
            .filter(|_| node.ours == Some(true) && !self.knocking.never)
        {
            Some(heard) => (heard + self.cf.keepalive * 5 / 4).max(self.knocking.asked + self.between_questions()),
            None => Instant::NEVER,
        }
    }

    fn overdue_at(&self, node: &Node) -> Instant {
        match self.heard(node).filter(|_| !node.overdue && !self.knocking.never) {
            Some(heard) => heard + node.dt.saturating_sub(ASKED_BEFORE).max(node.dt * 3 / 4),
            None => Instant::NEVER,
        }
    }

    pub(super) fn late_due(&self, node: &Node) -> Instant {
        self.question_due(node).min(self.overdue_at(node))
    }

    pub(super) fn ask_late_nodes(&mut self, now: Now) {
        let late = self.nodes.iter().filter(|n| now.mono >= self.question_due(n));
        let words = |n: &Node| Some(format!("{} {:x} {:x}", n.name, n.generation?.0, n.last_beat.0));
        let late: Vec<String> = late.filter_map(words).collect();
        if !late.is_empty() {
            self.knocking.asked = now.mono;
            self.send_aside(now, Message::new(knock::KIND).with(LATE, late.join(" ")));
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
        let is_mine = |of: &&[&str]| self.me.as_str() == of[0] && number(of[1]) == Some(self.generation.0);
        let heard = words.chunks_exact(3).find(is_mine).and_then(|of| number(of[2]));
        let missed = heard.is_some_and(|heard| (self.lately.before..self.knocking.beat).contains(&Seq(heard)));
        // Two questions may come a millisecond nearer to each other than they were sent.
        let rested = now.mono + Duration::from_millis(1) >= self.last_beat + self.between_questions();
        if missed && rested && !self.knocking.never {
            self.counters.add("beats_asked_for");
            self.beat(now);
        }
    }
}
