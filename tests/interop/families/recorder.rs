//! Adds to a lab's journal what the scripts cannot write: the nodes' addresses, and the loss of a node.

use super::journal::Journal;
use super::scripts::REBOOTING;
use super::site::{ADDRESSES, NODES};
use ha::lab::{Lab, handle};
use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

const EVERY: Duration = Duration::from_millis(50);

/// The clock of the journal, which a script can read without starting a process.
pub fn now() -> f64 {
    let text = fs::read_to_string("/proc/uptime").expect("the uptime");
    text.split(' ').next().expect("a word").parse().expect("seconds")
}

struct Nodes {
    file: File,
    /// The init process of each node that is powered on.
    keepers: [Option<u32>; 2],
    has_address: [[bool; ADDRESSES.len()]; 2],
}

impl Nodes {
    fn note(&mut self, node: usize, resource: &str, change: &str) {
        let line = format!("{} {} {resource} {change}\n", now(), NODES[node]);
        self.file.write_all(line.as_bytes()).expect("written");
    }

    fn note_loss(&mut self, node: usize, change: &str) {
        self.keepers[node] = None;
        self.has_address[node].fill(false);
        self.note(node, "power", change);
    }

    fn sample(&mut self, node: usize) {
        let Some(keeper) = self.keepers[node] else { return };
        if fs::exists(format!("/proc/{keeper}/root{REBOOTING}")).unwrap_or(false) {
            return self.note_loss(node, "reset");
        }
        let routes = fs::read_to_string(format!("/proc/{keeper}/net/fib_trie")).unwrap_or_default();
        for (i, (name, address)) in ADDRESSES.iter().enumerate() {
            let is_up = routes.contains(&format!("-- {address}\n"));
            if is_up != self.has_address[node][i] {
                self.has_address[node][i] = is_up;
                self.note(node, name, if is_up { "up" } else { "down" });
            }
        }
    }
}

/// Records until it is dropped.
pub struct Recorder {
    path: PathBuf,
    nodes: Arc<Mutex<Nodes>>,
}

impl Recorder {
    pub fn start(lab: &Lab) -> Self {
        let path = lab.plan.directory.join("journal");
        let nodes = Arc::new(Mutex::new(Nodes {
            file: File::options().create(true).append(true).open(&path).expect("a file"),
            keepers: [None; 2],
            has_address: Default::default(),
        }));
        let shared = Arc::downgrade(&nodes);
        thread::spawn(move || {
            while let Some(nodes) = shared.upgrade() {
                for node in 0..2 {
                    nodes.lock().expect("no panic").sample(node);
                }
                thread::sleep(EVERY);
            }
        });
        Self { path, nodes }
    }

    pub fn power_on(&self, lab: &Lab, node: usize) {
        lab.power_on(NODES[node]).expect("on");
        let keeper = handle::keeper_of(&lab.plan, NODES[node]).expect("the node is on");
        self.nodes.lock().expect("no panic").keepers[node] = Some(keeper);
    }

    pub fn power_off(&self, lab: &Lab, node: usize) {
        self.nodes.lock().expect("no panic").note_loss(node, "off");
        lab.power_off(NODES[node]).expect("off");
    }

    pub fn since(&self, begin: f64) -> Journal {
        let text = fs::read_to_string(&self.path).expect("the journal");
        Journal::parse(&text, begin, now())
    }
}
