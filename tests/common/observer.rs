//! Observes a lab from outside, to decide whether an expired wait is a timeout or a violation.
//!
//! A test that times out never reaches its final assertions, so a retry could hide a split brain. The observer does not
//! know what a test intends: a test that causes a split brain on purpose is never retried after that point.

#![allow(dead_code, reason = "each test program uses a part of this module")]

use crate::wait;
use ha::lab::{Lab, Watcher};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

#[derive(Debug, Default)]
struct Record {
    watchers: Vec<(Ipv4Addr, Weak<Watcher>)>,
    /// The violations seen by watchers that have been dropped, and during waits that then succeeded.
    past: Vec<String>,
    /// The nodes on which the last successful wait found each address or service.
    places: BTreeMap<String, Vec<String>>,
}

#[derive(Clone, Debug, Default)]
pub struct Observer(Arc<Mutex<Record>>);

/// A watcher whose findings remain available to the observer after it is dropped.
#[derive(Debug)]
pub struct Watch {
    address: Ipv4Addr,
    watcher: Arc<Watcher>,
    observer: Observer,
}

impl std::ops::Deref for Watch {
    type Target = Watcher;

    fn deref(&self) -> &Watcher {
        &self.watcher
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        let found = two_owners(self.address, &self.watcher);
        self.observer.record().past.extend(found);
    }
}

impl Observer {
    fn record(&self) -> MutexGuard<'_, Record> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn watch(&self, lab: &Lab, address: Ipv4Addr) -> Watch {
        let watcher = Arc::new(lab.watch(address).expect("the client watches"));
        self.record().watchers.push((address, Arc::downgrade(&watcher)));
        Watch {
            address,
            watcher,
            observer: self.clone(),
        }
    }

    /// Polls until `thing` is on exactly the `expected` nodes. `find` returns `None` if it cannot tell.
    ///
    /// If the wait expires, returns the violations seen during it. A node that is not expected may have `thing` only
    /// if the previous wait found it there, and it must not share `thing` with its successor.
    pub fn wait_for_place(
        &self,
        thing: &str,
        expected: &[&str],
        (bound, longest_pause): (Duration, Duration),
        mut find: impl FnMut() -> Option<Vec<String>>,
    ) -> Result<(), Vec<String>> {
        let before = self.record().places.get(thing).cloned().unwrap_or_default();
        let mut violations = BTreeSet::new();
        let found = wait::poll(bound, longest_pause, || {
            let nodes = find()?;
            for node in &nodes {
                if !expected.contains(&node.as_str()) && !before.contains(node) {
                    violations.insert(format!("{node} acquired {thing} instead of {expected:?}"));
                }
            }
            if nodes.len() > expected.len().max(before.len()).max(1) {
                violations.insert(format!("{nodes:?} had {thing} at the same time"));
            }
            (nodes == expected).then_some(nodes)
        });
        let Some(nodes) = found else {
            return Err(Vec::from_iter(violations));
        };
        let mut record = self.record();
        // Without an earlier wait, it is not known where `thing` was allowed to be.
        if record.places.insert(thing.to_owned(), nodes).is_some() {
            record.past.extend(violations);
        }
        Ok(())
    }

    /// The evidence that two nodes have or had the same address or service.
    pub fn violations(&self, lab: &Lab) -> Vec<String> {
        let (mut found, watchers) = {
            let record = self.record();
            (record.past.clone(), record.watchers.clone())
        };
        for (address, watcher) in watchers {
            if let Some(watcher) = watcher.upgrade() {
                watcher.settle();
                found.extend(two_owners(address, &watcher));
            }
        }
        found.extend(two_writers(&lab.plan.directory));
        found.extend(two_holders(lab).unwrap_or_else(|e| vec![format!("cannot inspect the nodes: {e}")]));
        found
    }
}

fn two_owners(address: Ipv4Addr, watcher: &Watcher) -> Option<String> {
    let first = watcher.doubles(0).into_iter().next()?;
    Some(format!("{:?} answered for {address} at the same time", first.owners))
}

/// Reports the nodes other than `expected` that have acquired the watched address after `since`.
pub fn wrong_owners(watcher: &Watcher, expected: &str, since: u64) -> Vec<String> {
    let timeline = watcher.timeline();
    let (earlier, later) = timeline
        .spans()
        .split_at(timeline.spans().partition_point(|span| span.from <= since));
    let mut before = earlier.last().map_or(&[][..], |span| &span.owners);
    let mut wrong = BTreeSet::new();
    // An unanswered probe does not end an ownership, because a slow machine also causes those.
    for span in later.iter().filter(|span| !span.owners.is_empty()) {
        wrong.extend(span.owners.iter().filter(|n| *n != expected && !before.contains(n)));
        before = &span.owners;
    }
    let describe = |node| format!("{node} acquired the address instead of {expected}");
    wrong.into_iter().map(describe).collect()
}

fn file_names(directory: &Path) -> impl Iterator<Item = String> {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().into_string().ok())
}

/// Checks the shared files of `lab/writers.rs`. Two instances overlap if one writes again after the other has begun.
fn two_writers(directory: &Path) -> Vec<String> {
    let overlap = |name: String| {
        let text = fs::read_to_string(directory.join(&name)).ok()?;
        let fields = text.lines().map(|line| Vec::from_iter(line.split(' ')));
        let mut turns: Vec<(&str, &str)> = fields.filter_map(|f| Some((*f.first()?, *f.get(2)?))).collect();
        turns.dedup();
        let again = (1..turns.len()).find(|n| turns[..*n].contains(&turns[*n]))?;
        let (first, second) = (turns[again].0, turns[again - 1].0);
        Some(format!("{first} and {second} wrote to {name} at the same time"))
    };
    let files = file_names(directory).filter(|name| name.ends_with(".writes"));
    files.filter_map(overlap).collect()
}

/// Reports the addresses, and the state files of test services, that are present on more than one node.
fn two_holders(lab: &Lab) -> std::io::Result<Vec<String>> {
    let status = lab.ask("status")?;
    let has_power = |node: &&str| {
        let states = ["on", "frozen"].map(|state| format!("node {node} {state}"));
        status.lines().any(|line| states.iter().any(|state| state == line))
    };
    let mut holders: BTreeMap<String, BTreeSet<&str>> = BTreeMap::new();
    for node in lab.plan.cluster().filter(has_power) {
        let output = lab.exec(node, &["ip", "-o", "address", "show", "scope", "global"])?;
        if !output.status.success() {
            return Err(std::io::Error::other(format!("{node}: {output:?}")));
        }
        let text = String::from_utf8_lossy(&output.stdout);
        let address = |line: &str| Some(line.split_whitespace().nth(3)?.split('/').next()?.to_owned());
        let run = lab.files(node).run();
        let agents = run.join("resource-agents");
        let services = file_names(&run)
            .chain(file_names(&agents))
            .filter(|name| name.ends_with(".started") || name.starts_with("Dummy-"));
        for thing in text.lines().filter_map(address).chain(services) {
            holders.entry(thing).or_default().insert(node);
        }
    }
    holders.retain(|_, nodes| nodes.len() > 1);
    let describe = |(thing, nodes)| format!("{nodes:?} have {thing} at the same time");
    Ok(holders.into_iter().map(describe).collect())
}
