//! The record of one lab, with a line `SECONDS NODE RESOURCE CHANGE` for each change, and what it means for a client.

use super::site::{NODES, Service};
use std::collections::BTreeMap;
use std::fmt;

#[derive(Clone, Debug)]
struct Entry {
    seconds: f64,
    node: usize,
    resource: String,
    change: String,
}

/// The resources that exist on each node, and whether each is up rather than starting or stopping.
#[derive(Default)]
struct State([BTreeMap<String, bool>; 2]);

impl State {
    fn apply(&mut self, entry: &Entry) {
        let resources = &mut self.0[entry.node];
        match entry.change.as_str() {
            "up" => drop(resources.insert(entry.resource.clone(), true)),
            "starting" | "stopping" => drop(resources.insert(entry.resource.clone(), false)),
            "down" | "failed" | "killed" => drop(resources.remove(&entry.resource)),
            "off" | "reset" => resources.clear(),
            "busy" => {}
            other => panic!("unknown change in the journal: {other}"),
        }
    }

    fn are_up(&self, node: usize, names: &[String]) -> bool {
        names.iter().all(|name| self.0[node].get(name) == Some(&true))
    }

    fn servers(&self, service: &Service) -> [bool; 2] {
        [0, 1].map(|node| self.are_up(node, &service.parts))
    }
}

/// What the client of one service has seen.
#[derive(Clone, Copy, Default, PartialEq, Debug)]
pub struct View {
    /// The seconds for which no node served it.
    pub wait: f64,
    /// How often it was stopped after it had served. A reset by the node itself counts, but a power failure does not.
    pub restarts: usize,
    pub lacked_storage: bool,
    /// The nodes that serve it in the end.
    pub servers: [bool; 2],
}

/// A journal from the boot until `end`. Only the time after `begin` is judged.
#[derive(Clone, Debug)]
pub struct Journal {
    entries: Vec<Entry>,
    begin: f64,
    end: f64,
}

impl Journal {
    pub fn parse(text: &str, begin: f64, end: f64) -> Self {
        let mut entries = Vec::new();
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            let words: Vec<&str> = line.split_whitespace().collect();
            entries.push(Entry {
                seconds: words[0].parse().expect("a time"),
                node: NODES.iter().position(|node| *node == words[1]).expect("a node"),
                resource: words[2].to_owned(),
                change: words[3].to_owned(),
            });
        }
        Self { entries, begin, end }
    }

    /// The seconds since the last change.
    pub fn quiet_time(&self) -> f64 {
        self.end - self.entries.last().map_or(self.begin, |entry| entry.seconds)
    }

    /// Whether the resource was on both nodes at once.
    pub fn ran_twice(&self, name: &str) -> bool {
        let mut state = State::default();
        self.entries.iter().any(|entry| {
            state.apply(entry);
            entry.seconds >= self.begin && state.0.iter().all(|resources| resources.contains_key(name))
        })
    }

    pub fn view(&self, service: &Service) -> View {
        let mut state = State::default();
        let mut view = View::default();
        let mut counted_until = self.begin;
        // These describe the current process on each node.
        let mut has_served = [false; 2];
        let mut began_without_storage = [false; 2];
        for entry in &self.entries {
            let node = entry.node;
            let is_judged = entry.seconds >= self.begin;
            if entry.seconds > counted_until {
                if !view.servers.contains(&true) {
                    view.wait += entry.seconds - counted_until;
                }
                counted_until = entry.seconds;
            }
            state.apply(entry);
            view.servers = state.servers(service);
            has_served[node] |= view.servers[node];
            if entry.resource == service.core && entry.change == "starting" {
                began_without_storage[node] = is_judged && !state.are_up(node, &service.storage);
            }
            if has_served[node] && state.0[node].get(&service.core) != Some(&true) {
                has_served[node] = false;
                view.restarts += usize::from(is_judged && entry.change != "off");
            }
            // A shared process may run for its other lines, so it needs this storage only once it answers at this address.
            let answers = state.0[node].get(&service.core) == Some(&true) && state.are_up(node, &service.addresses);
            view.lacked_storage |= began_without_storage[node] && (answers || !service.is_shared);
        }
        if !view.servers.contains(&true) {
            view.wait += self.end - counted_until;
        }
        view
    }
}

impl fmt::Display for Journal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for entry in self.entries.iter().filter(|entry| entry.seconds >= self.begin) {
            let seconds = entry.seconds - self.begin;
            let node = NODES[entry.node];
            writeln!(f, "    {seconds:5.1} {node} {} {}", entry.resource, entry.change)?;
        }
        Ok(())
    }
}

#[test]
fn a_view_follows_the_journal() {
    let sites = super::site::parse("[site]\nnode1 FS0 db(FS0) V\n");
    let service = &sites[0].services()[0];
    #[rustfmt::skip]
    let table = [
        // changes after node1 has begun to serve                                 wait, restarts, no storage, twice
        ("",                                                                       (0.0, 0, false, false)),
        ("2 node1 power off",                                                      (8.0, 0, false, false)),
        ("2 node1 power reset",                                                    (8.0, 1, false, false)),
        ("2 node1 db stopping,3 node1 db down,4 node1 db starting,5 node1 db up",  (3.0, 1, false, false)),
        ("2 node1 FS0 down,4 node1 FS0 up",                                        (2.0, 0, false, false)),
        ("2 node1 V down,3 node2 V up",                                            (8.0, 0, false, false)),
        ("2 node1 power off,3 node2 db starting,4 node2 db failed",                (8.0, 0, true,  false)),
        ("2 node1 power off,3 node2 db up,4 node2 db killed",                      (8.0, 0, false, false)),
        ("2 node1 db stopping,3 node2 FS0 up,3 node2 db starting",                 (8.0, 1, false, true)),
    ];
    for (changes, expected) in table {
        let text = format!("0 node1 FS0 up,0 node1 db up,0 node1 V up,{changes},").replace(",,", ",");
        let journal = Journal::parse(&text.replace(',', "\n"), 1.0, 10.0);
        let view = journal.view(service);
        let found = (view.wait, view.restarts, view.lacked_storage, journal.ran_twice("db"));
        assert_eq!(found, expected, "{changes}");
    }
}
