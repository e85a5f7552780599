//! What both simulators do with their schedules.
//!
//! * [`text`]: the written form of a schedule, which does not depend on the generator
//! * [`known`]: the list in `tests/known_failures.txt`
//! * [`search`]: runs seeds, and sorts their failures by cause
//! * [`enumeration`]: runs every ordinary incident, and every pair of them

#![allow(dead_code, reason = "each simulator uses only part of this")]

pub mod enumeration;
pub mod known;
pub mod search;
pub mod text;

use std::collections::BTreeSet;
use std::fmt::Display;
use std::str::FromStr;
use std::sync::Mutex;

/// A violated invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// One word that names the invariant.
    pub violation: String,
    /// One line that says what happened, and when.
    pub summary: String,
    /// The last events, and the state of the nodes.
    pub report: String,
}

/// A site, and the faults that happen to it. It prints as a text from which it can be read again.
pub trait Schedule: Clone + Display + FromStr<Err = String> + Send + Sync {
    /// The name of the simulator in the list of known failures.
    const SIMULATOR: &str;
    /// The ingredients that cannot be removed from a schedule. A known failure only requires their presence.
    const FIXED: &[&str] = &[];
    /// Which checks could have failed in a run.
    type Evidence: Send;

    fn generate(seed: u64) -> Self;

    fn run(&self) -> Result<Self::Evidence, Failure>;

    /// The same site and faults, with other delays of packets and scripts. Variation 0 changes nothing.
    fn varied(&self, variation: u64) -> Self;

    /// One word for each kind of fault in the schedule, and for each optional feature of its site.
    fn ingredients(&self) -> BTreeSet<String>;

    /// The schedule without one of its ingredients.
    fn without(&self, ingredient: &str) -> Self;

    /// A simpler schedule for which `fails` still holds.
    fn shrunk(&self, fails: &mut dyn FnMut(&Self) -> bool) -> Self;
}

/// The value of an environment variable, if it is set.
pub fn variable(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name} must be a number")))
}

/// Does the `work` for each item on all CPUs, and passes the results to `collect` as they arrive.
fn parallel<T, R>(items: impl Iterator<Item = T> + Send, work: impl Fn(T) -> R + Sync, collect: impl FnMut(R) + Send) {
    let items = Mutex::new(items);
    let collect = Mutex::new(collect);
    let next = || items.lock().unwrap().next();
    let threads = std::thread::available_parallelism().map_or(1, |n| n.get());
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some(item) = next() {
                    let result = work(item);
                    collect.lock().unwrap()(result);
                }
            });
        }
    });
}
