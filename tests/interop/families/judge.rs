//! Compares the journals of both versions for one cell, which is one event on one site.

use super::journal::{Journal, View};
use super::run::Event;
use super::site::{Kind, Service, Site};
use std::collections::BTreeSet;

/// How many seconds longer a client may wait than with heartbeat 3.0.6.
const MARGIN: f64 = 2.0;

#[derive(Default, Debug)]
pub struct Verdict {
    /// One row of measurements for each service.
    pub rows: Vec<String>,
    /// The unsafe starts of heartbeat 3.0.6. Such a service is not compared.
    pub exceptions: BTreeSet<String>,
    /// `SERVICE wait`, `SERVICE restarts`, `SERVICE unserved`, or an unsafe start here, which nothing excuses.
    pub misses: BTreeSet<String>,
}

/// Each resource that ran on both nodes or was started without its storage, and a description.
fn unsafe_starts(site: &Site, journal: &Journal) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for resource in site.resources() {
        let name = &resource.name;
        let is_exclusive = matches!(resource.kind, Kind::Storage | Kind::Process) && !site.runs_on_both(name);
        if is_exclusive && journal.ran_twice(name) {
            found.push((name.clone(), format!("{name} ran on both nodes")));
        }
    }
    for service in site.services() {
        if journal.view(&service).lacked_storage {
            let text = format!("{} was started without {}", service.core, service.storage.join(", "));
            found.push((service.core, text));
        }
    }
    found
}

/// The respects in which our client is worse off.
fn shortfalls(event: &Event, service: &Service, ours: View, theirs: View) -> Vec<&'static str> {
    let destination = event.destination(service);
    let mut found = Vec::new();
    if theirs.servers[destination] && !ours.servers[destination] {
        found.push("unserved");
    } else if ours.wait > theirs.wait + MARGIN {
        found.push("wait");
    }
    if ours.restarts > theirs.restarts {
        found.push("restarts");
    }
    found
}

fn describe(view: View) -> String {
    let place = match view.servers {
        [false, false] => "down",
        [true, false] => "node1",
        [false, true] => "node2",
        [true, true] => "both",
    };
    format!("{:4.1} s, restarts {}, {place:5}", view.wait, view.restarts)
}

pub fn judge(site: &Site, event: &Event, ours: &Journal, theirs: &Journal) -> Verdict {
    let mut verdict = Verdict::default();
    let excuses = unsafe_starts(site, theirs);
    for service in site.services() {
        let label = &service.label;
        let our_view = ours.view(&service);
        let their_view = theirs.view(&service);
        let mut worse = shortfalls(event, &service, our_view, their_view);
        let mut row = format!("{label:9} {} | 3.0.6: {}", describe(our_view), describe(their_view));
        if !worse.is_empty() && excuses.iter().any(|(name, _)| *name == service.core) {
            row += &format!(" | excused: {}", worse.join(", "));
            worse.clear();
        }
        // With nothing broken, every service must arrive, whatever 3.0.6 does.
        if !matches!(event, Event::Broken(_)) && !our_view.servers[event.destination(&service)] {
            worse.push("unserved");
        }
        verdict.rows.push(row);
        verdict
            .misses
            .extend(worse.iter().map(|what| format!("{label} {what}")));
    }
    verdict.exceptions = excuses.into_iter().map(|(_, text)| text).collect();
    for (_, text) in unsafe_starts(site, ours) {
        verdict.misses.insert(text);
    }
    verdict
}

#[test]
fn only_an_unsafe_start_by_hb3_excuses_a_miss() {
    let sites = super::site::parse("[site]\nnode1 FS0 db(FS0)\n");
    let journal = |changes: &str| {
        let text = String::from("0 node1 FS0 up,0 node1 db up,0 node1 power off,");
        let changes = changes
            .split(',')
            .map(|change| change.replacen(' ', " node2 ", 1) + ",");
        Journal::parse(&(text + &changes.collect::<String>()).replace(',', "\n"), 0.0, 20.0)
    };
    let prompt = "1 FS0 up,2 db starting,3 db up";
    let early = "1 db starting,2 FS0 up,3 db up";
    let late = "1 FS0 up,2 db starting,6 db up";
    #[rustfmt::skip]
    let table = [
        // ours                                3.0.6   misses                        exceptions
        ("1 FS0 up,5 db up",                   prompt, "",                           0),
        (late,                                 prompt, "db wait",                    0),
        (late,                                 early,  "",                           1),
        (early,                                early,  "db was started without FS0", 1),
        ("1 FS0 up,2 db up,3 db down,4 db up", prompt, "db restarts",                0),
        ("1 FS0 up",                           early,  "db unserved",                1),
    ];
    for (ours, theirs, misses, exceptions) in table {
        let verdict = judge(&sites[0], &Event::PowerFailure, &journal(ours), &journal(theirs));
        assert_eq!(Vec::from_iter(verdict.misses).join(","), misses, "{ours}");
        assert_eq!(verdict.exceptions.len(), exceptions, "{ours}");
    }
}
