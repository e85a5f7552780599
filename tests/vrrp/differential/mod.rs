//! Runs Debian's keepalived and hb_vrrp with the same generated configuration and the same events, and compares
//! addresses, routes, rules, sysctls, packet filtering, adverts, announcements, states, the calls of scripts and the
//! order of notifications after each event.
//!
//! `HA_TEST_SEED` is the first seed, and `HA_TEST_COUNT` the number of configurations.

mod commands;
mod differences;
mod generate;
mod observe;
mod peer;

use crate::pair::{Program, keepalived};
use generate::Event;
use ha::vrrp::conf::{self, Site};
use observe::Subject;
use peer::Peer;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The number of configurations that run at a time. They mostly wait.
const AT_ONCE: u64 = 32;
/// The time for which both daemons are watched at least, because the absence of a reaction cannot be polled for. It
/// covers two runs of a script, and with a peer also the master down interval.
const WATCH: Duration = Duration::from_millis(3500);
const WATCH_WITH_PEER: Duration = Duration::from_millis(6500);
/// The time within which they must agree.
const AGREE_WITHIN: Duration = Duration::from_secs(20);

struct Comparison {
    /// keepalived, then hb_vrrp.
    subjects: [Subject; 2],
    text: String,
    peer: Option<Peer>,
}

impl Comparison {
    fn apply(&mut self, event: &Event) {
        self.subjects.iter_mut().for_each(Subject::begin_step);
        let command = match event {
            Event::Shell(command) => command,
            Event::Reload(text) => {
                self.text.clone_from(text);
                self.subjects.iter().for_each(|s| s.host.write("keepalived.conf", text));
                "kill -HUP $pid"
            }
            Event::Peer(priority) => {
                let site = Site {
                    id: "here",
                    include: &mut |_, _| Vec::new(),
                };
                let first = conf::parse("k".as_ref(), &self.text, site).0.instances.remove(0);
                let hosts = self.subjects.each_ref().map(|s| s.plugs.clone());
                self.peer = priority.map(|priority| Peer::start(hosts, first, priority));
                return;
            }
            Event::Restart(signal) => return self.subjects.iter_mut().for_each(|s| s.restart(signal)),
            Event::Stop => "kill $pid",
        };
        self.subjects.iter().for_each(|s| drop(s.host.shell(command)));
    }

    /// A file that passes keepalived's test must pass ours, unless one of its commands cannot run.
    fn compare_tests(&self) -> Result<(), String> {
        match self.subjects.each_ref().map(Subject::test) {
            [(true, _), (false, said)] if !said.contains(": not run") => Err(format!("only hb_vrrp fails -t: {said}")),
            _ => Ok(()),
        }
    }

    /// Waits for `time`, and records adverts.
    fn watch(&mut self, time: Duration) {
        let until = Instant::now() + time;
        while Instant::now() < until {
            std::thread::sleep(Duration::from_millis(500));
            self.subjects.iter_mut().for_each(Subject::capture);
        }
    }

    /// Waits until both daemons have settled in the same state, or returns how they differ.
    fn compare(&mut self, after: Option<&Event>) -> Result<(), String> {
        let must_run = !matches!(after, Some(Event::Stop));
        self.watch(if self.peer.is_some() { WATCH_WITH_PEER } else { WATCH });
        let until = Instant::now() + AGREE_WITHIN;
        loop {
            let is_late = Instant::now() >= until;
            let mut seen = self.subjects.each_ref().map(Subject::states);
            let is_backup = |line: &String| line.ends_with("State BACKUP");
            let has_settled = seen[0].is_empty() != must_run && (self.peer.is_some() || !seen[0].iter().any(is_backup));
            if is_late || has_settled && seen[0] == seen[1] {
                for (n, lines) in seen.iter_mut().enumerate() {
                    lines.extend(self.subjects[n].facts(matches!(after, Some(Event::Reload(_)))));
                }
                let [theirs, ours] = differences::normalize_both(seen, &self.subjects[0].host.read("log"));
                if has_settled && theirs == ours {
                    return Ok(());
                } else if is_late {
                    let settled = if has_settled {
                        ""
                    } else {
                        "keepalived has not settled\n"
                    };
                    return Err(format!(
                        "{settled}{}{}",
                        only("keepalived", &theirs, &ours),
                        only("hb_vrrp", &ours, &theirs)
                    ));
                }
                self.watch(Duration::from_secs(1));
            }
            self.watch(Duration::from_secs(1));
        }
    }
}

/// Formats the lines that occur more often in `all` than in `other`.
fn only(who: &str, all: &[String], other: &[String]) -> String {
    let count = |lines: &[String], line| lines.iter().filter(|l| *l == line).count();
    let surplus = all.iter().filter(|line| count(all, *line) > count(other, *line));
    surplus.map(|line| format!("only {who}: {line}\n")).collect()
}

/// Returns a report if the daemons differ.
fn run(seed: u64) -> Option<String> {
    let (text, events) = generate::scenario(seed);
    let mut both = Comparison {
        subjects: [
            Subject::start(Program::Keepalived, &text)?,
            Subject::start(Program::Ours, &text)?,
        ],
        text,
        peer: None,
    };
    let mut history = "start".to_owned();
    let result = both.compare(None).and_then(|()| both.compare_tests()).and_then(|()| {
        events.iter().try_for_each(|event| {
            history += &match event {
                Event::Reload(_) => ", reload".to_owned(),
                other => format!(", {other:?}"),
            };
            both.apply(event);
            both.compare(Some(event))
        })
    });
    let [theirs, ours] = [0, 1].map(|n| both.subjects[n].host.read("log"));
    let (difference, text) = (result.err()?, both.text);
    Some(format!(
        "seed {seed} after {history}:\n{difference}\n{text}\n{theirs}\n{ours}"
    ))
}

/// A stalled machine can disturb either daemon, so only a difference that can be reproduced counts.
fn run_twice(seed: u64) -> Option<String> {
    let Some(first) = run(seed) else {
        println!("no difference with seed {seed}");
        return None;
    };
    println!("repeating {}", first.split("\n\n").next().unwrap_or(""));
    run(seed)
}

#[test]
fn generated_configurations_behave_as_with_keepalived() {
    if let Err(why) = keepalived() {
        return println!("SKIPPED: comparing hb_vrrp with keepalived: {why}");
    }
    let number = |name, default| std::env::var(name).map_or(default, |n: String| n.parse().expect("a number"));
    let (first, count): (u64, u64) = (number("HA_TEST_SEED", 0), number("HA_TEST_COUNT", 16));
    let (next, failed) = (AtomicU64::new(first), Mutex::new(Vec::new()));
    let seeds = || std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed)).take_while(|n| *n < first + count);
    std::thread::scope(|s| {
        for _ in 0..AT_ONCE.min(count) {
            s.spawn(|| {
                for (seed, report) in seeds().filter_map(|seed| Some((seed, run_twice(seed)?))) {
                    println!("{report}");
                    failed.lock().expect("no panic").push(seed);
                }
            });
            std::thread::sleep(Duration::from_millis(200));
        }
    });
    let failed = failed.into_inner().expect("no panic");
    assert!(
        failed.is_empty(),
        "{} of {count} configurations differ: seeds {failed:?}",
        failed.len()
    );
}
