//! One node's groups, with a scripted 3.0.6 peer and scripts that finish immediately.

use crate::groups::*;
use crate::messaging::{ClusterEvent, NodeStatus};
use ha_base::ids::{Generation, NodeName, Seq};
use ha_base::msg::{Message, fields};
use ha_base::status::GroupState;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::{HaCf, Haresources, ha_cf, haresources};
use ha_scripts::job::{Exit, Outcome, Verb};
use std::path::Path;
use std::sync::Arc;

pub struct Bed {
    pub groups: Groups,
    pub now: Now,
    pub seq: u64,
    /// The resource whose start script fails.
    pub fails: Option<&'static str>,
    pub cannot_stop: Option<&'static str>,
    pub stopped: bool,
}

pub fn name(text: &str) -> NodeName {
    text.parse().expect("a name")
}

pub fn files(auto_failback: &str, lines: &str) -> (HaCf, Haresources) {
    let text = format!(
        "keepalive 500ms\ndeadtime 2\ninitdead 10\nauto_failback {auto_failback}\nlogfacility none\nnode a b\nbcast eth0\n"
    );
    let cf = ha_cf::parse(Path::new("ha.cf"), &text, &name("a"));
    let lines = haresources::parse(Path::new("haresources"), lines, &[name("a"), name("b")]);
    (cf.value.expect("a good file"), lines.value.expect("a good file"))
}

impl Bed {
    /// Both nodes have just become active, `b` first. Node `b` runs heartbeat 3.0.6.
    pub fn new(auto_failback: &str) -> Self {
        let (me, names) = (name("a"), [name("a"), name("b")]);
        let (cf, lines) = files(auto_failback, "a web\nb mail\n");
        let now = Now {
            mono: Instant::from_millis(1_000_000),
            wall: Wall(1_700_000_000),
        };
        let mut bed = Self {
            groups: Groups::new(now, me, &cf, lines, false, Default::default()),
            now,
            seq: 0,
            fails: None,
            cannot_stop: None,
            stopped: false,
        };
        for status in [NodeStatus::Up, NodeStatus::Active] {
            for node in names.iter().rev().cloned() {
                bed.up(&ClusterEvent::Status { node, status });
            }
        }
        bed
    }

    pub fn up(&mut self, up: &ClusterEvent) -> Vec<String> {
        self.groups.up(self.now, up);
        self.step()
    }

    /// Runs until no orders remain; scripts finish immediately. Returns the messages to `b` and the scripts that ran.
    pub fn step(&mut self) -> Vec<String> {
        let mut seen = Vec::new();
        for _ in 0..100 {
            self.groups.settle(self.now, &|_| true);
            let orders = self.groups.take_orders();
            if orders.is_empty() {
                return seen;
            }
            for order in orders {
                match order {
                    GroupOrder::Send(message) => seen.extend(said(&message)),
                    GroupOrder::Do(Task::Run { job, command }) => {
                        let script = format!("{} {}", command.resource.name, command.verb.as_str());
                        let resource = Some(command.resource.name.as_str());
                        let is_stuck = self.cannot_stop == resource;
                        let failed = (command.verb == Verb::Start && self.fails == resource)
                            || (command.verb == Verb::Stop && is_stuck);
                        if command.verb != Verb::Status {
                            seen.push(script);
                        }
                        let outcome = Outcome {
                            exit: Exit::Code(i32::from(failed)),
                            output: if is_stuck { "running" } else { "stopped" }.into(),
                            took: Duration::ZERO,
                        };
                        self.groups.job_ended(self.now, job, &outcome);
                    }
                    GroupOrder::Do(Task::Ping) => self.groups.master_replied(self.now),
                    GroupOrder::Stopped => self.stopped = true,
                    GroupOrder::Tell(_) | GroupOrder::SendAside(_) | GroupOrder::Do(_) => {}
                }
            }
        }
        panic!("it orders things without end: {seen:?}");
    }

    /// Advances the time, and fires the timer when it is due.
    pub fn wait(&mut self, time: Duration) -> Vec<String> {
        let end = self.now.mono + time;
        let mut seen = Vec::new();
        loop {
            let due = self.groups.deadline().max(self.now.mono + Duration::from_millis(1));
            self.now.mono = due.min(end);
            seen.extend(self.step());
            if due >= end {
                return seen;
            }
        }
    }

    /// Delivers a message from `b`. Like any message from 3.0.6, it carries no claims.
    pub fn hear(&mut self, message: Message) -> Vec<String> {
        self.seq += 1;
        self.up(&ClusterEvent::Message {
            from: name("b"),
            generation: Generation(1),
            seq: Seq(self.seq),
            message: Arc::new(message),
        })
    }

    /// `t=resource`: what `b` holds from its own point of view, and whether it is stable.
    pub fn holds(&mut self, set: &str, stable: bool, info: &str) -> Vec<String> {
        let mut message = Message::new("resource")
            .with(fields::RSC_HOLD, set)
            .with(fields::RTYPE, "full")
            .with(fields::ISSTABLE, if stable { "1" } else { "0" });
        if !info.is_empty() {
            message.set(fields::INFO, info);
        }
        self.hear(message)
    }

    pub fn ask(&mut self, set: &str, info: &str) -> Vec<String> {
        self.hear(
            Message::new("ask_resources")
                .with(fields::RSC_HOLD, set)
                .with(fields::INFO, info),
        )
    }

    /// A command entered on this node.
    pub fn command(&mut self, kind: &str, set: &str) -> Vec<String> {
        let message = Message::new(kind)
            .with(fields::RSC_HOLD, set)
            .with(fields::INFO, "me")
            .with("reqid", "1");
        assert!(self.groups.local(self.now, message).is_none());
        self.step()
    }

    pub fn dies(&mut self) -> Vec<String> {
        let (node, status) = (name("b"), NodeStatus::Dead);
        self.up(&ClusterEvent::Status { node, status })
    }

    pub fn is_stable(&self) -> bool {
        report::hold_word(&self.groups) != "transition"
    }

    /// The groups that are running on this node.
    pub fn here(&self) -> Vec<String> {
        let groups = report::groups(&self.groups, self.now);
        let running = groups.iter().filter(|v| v.here == GroupState::Running);
        running.map(|v| v.key.clone()).collect()
    }

    /// Both nodes are stable, and each group is on its preferred node.
    pub fn home(auto_failback: &str) -> Self {
        let mut bed = Self::new(auto_failback);
        bed.hear(Message::new("starting"));
        bed.holds("local", true, "");
        bed.holds("local", true, "req_our_resources()");
        assert_eq!(bed.here(), ["web"]);
        bed.wait(Duration::from_secs(10));
        bed
    }

    /// Both nodes are stable, and this node holds every group.
    pub fn all_here(auto_failback: &str) -> Self {
        let mut bed = Self::home(auto_failback);
        bed.hear(Message::new("shutdone").with("st", "dead"));
        bed.dies();
        assert_eq!(bed.here(), ["web", "mail"]);
        bed
    }
}

/// A short form of a message. Repeated reports of our holdings are omitted.
fn said(message: &Message) -> Option<String> {
    let word = |field| message.get(field).unwrap_or("-").to_owned();
    match message.kind() {
        "ask_resources" | "hb_takeover" => Some(format!(
            "> {} {} {}",
            message.kind(),
            word(fields::RSC_HOLD),
            word(fields::INFO)
        )),
        "resource" | "hb_claims" => None,
        kind => Some(format!("> {kind}")),
    }
}
