//! Questions about a finished run. They are answered from packets, scripts and faults, not from a daemon's own state.

use crate::model::Fault;
use crate::model::trace::{Line, Trace, decode};
use ha_base::msg::{Message, fields};
use ha_scripts::job::Verb;
use std::ops::Range;

/// A message, with the time at which it was sent or received.
pub struct Packet {
    pub at: u64,
    node: usize,
    message: Message,
}

impl Packet {
    pub fn get(&self, name: &str) -> &str {
        self.message.get(name).unwrap_or_default()
    }

    pub fn number(&self, name: &str) -> u64 {
        self.message.hex(name).unwrap_or_default()
    }

    pub fn is(&self, kind: &str) -> bool {
        self.message.kind() == kind
    }

    /// Whether this is the given step of a planned move: `me`, `other` or `done`.
    pub fn is_move(&self, step: &str) -> bool {
        self.is("ask_resources") && self.get(fields::INFO) == step
    }

    /// Whether this is a `resource` message with the given `info`.
    pub fn reports(&self, info: &str) -> bool {
        self.is("resource") && self.get(fields::INFO) == info
    }

    pub fn is_active_heartbeat(&self) -> bool {
        self.is("status") && self.get(fields::STATUS) == "active"
    }

    /// The sender's claims, if the message lists them.
    pub fn claims(&self) -> Option<&str> {
        self.message.get("hb_groups")
    }
}

/// What happened from the time of the first fault.
pub struct History<'a> {
    zero: u64,
    trace: &'a Trace,
    sent: Vec<Packet>,
    received: Vec<Packet>,
}

impl<'a> History<'a> {
    pub fn since(zero: u64, trace: &'a Trace) -> Self {
        let (mut sent, mut received) = (Vec::new(), Vec::new());
        for entry in trace.entries().filter(|entry| entry.at.as_millis() >= zero) {
            let (list, bytes) = match &entry.line {
                Line::Sent(_, bytes) => (&mut sent, bytes),
                Line::Received(bytes) => (&mut received, bytes),
                _ => continue,
            };
            list.push(Packet {
                at: entry.at.as_millis(),
                node: entry.node.expect("only nodes have packets"),
                message: decode(bytes).expect("the simulator damages no packets"),
            });
        }
        Self {
            zero,
            trace,
            sent,
            received,
        }
    }

    fn times(&self, node: Option<usize>, which: impl Fn(&Line) -> bool) -> impl Iterator<Item = u64> {
        let entries = self.trace.entries().filter(move |e| e.node == node && which(&e.line));
        entries.map(|e| e.at.as_millis()).filter(|at| *at >= self.zero)
    }

    /// When the fault occurred last.
    pub fn time_of(&self, fault: &Fault) -> u64 {
        let times = self.times(None, |line| matches!(line, Line::Fault(f) if f == fault));
        times.last().expect("the test has this fault")
    }

    /// When a daemon started on the node.
    pub fn starts(&self, node: usize) -> impl Iterator<Item = u64> {
        self.times(Some(node), |line| matches!(line, Line::Started))
    }

    pub fn fencings(&self, node: usize) -> impl Iterator<Item = u64> {
        self.times(Some(node), |line| matches!(line, Line::Fenced))
    }

    /// When the node's daemon asked for this script.
    pub fn scripts(&self, node: usize, resource: &str, verb: Verb) -> impl Iterator<Item = u64> {
        let is_it = move |line: &Line| matches!(line, Line::Run(r, v, _) if r.as_str() == resource && *v == verb);
        self.times(Some(node), is_it)
    }

    pub fn script_ends(&self, node: usize, resource: &str, verb: Verb) -> impl Iterator<Item = u64> {
        let is_it = move |line: &Line| matches!(line, Line::Ended(r, v, _) if r.as_str() == resource && *v == verb);
        self.times(Some(node), is_it)
    }

    /// Whether the resource may have been active on the node just before this time.
    pub fn has(&self, node: usize, resource: &str, at: u64) -> bool {
        let earlier = self.trace.entries().take_while(|e| e.at.as_millis() < at);
        let states = earlier.filter_map(|entry| match &entry.line {
            Line::Occupies(names) if entry.node == Some(node) => Some(names),
            _ => None,
        });
        states
            .last()
            .is_some_and(|names| names.iter().any(|n| n.as_str() == resource))
    }

    pub fn sent(&self, node: usize) -> impl Iterator<Item = &Packet> {
        self.sent.iter().filter(move |packet| packet.node == node)
    }

    pub fn received(&self, node: usize, from: usize) -> impl Iterator<Item = &Packet> {
        let source = format!("n{}", from + 1);
        let all = self.received.iter();
        all.filter(move |packet| packet.node == node && packet.get(fields::SRC) == source)
    }

    pub fn hears(&self, node: usize, from: usize, during: Range<u64>) -> bool {
        self.received(node, from).any(|packet| during.contains(&packet.at))
    }

    /// The periods of at least `length` in which the node received nothing from the other, and which then ended.
    pub fn silences(&self, node: usize, from: usize, length: u64) -> Vec<Range<u64>> {
        let mut last = self.zero;
        let gaps = self
            .received(node, from)
            .map(|p| std::mem::replace(&mut last, p.at)..p.at);
        gaps.filter(|gap| gap.end - gap.start >= length).collect()
    }
}

/// The time of the first such packet at or after `since`.
pub fn first<'a>(
    mut packets: impl Iterator<Item = &'a Packet>,
    since: u64,
    which: impl Fn(&Packet) -> bool,
) -> Option<u64> {
    Some(packets.find(|packet| packet.at >= since && which(packet))?.at)
}
