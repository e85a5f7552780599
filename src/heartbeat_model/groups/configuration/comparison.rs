//! A command that moves groups waits until every node has read its services' files again, because it may follow an edit at once.
//!
//! The comparisons are numbered. A node that sees a higher number than its own reads its files, and reports that number together
//! with the new digests.

use crate::groups::state::cluster::Cluster;
use crate::groups::state::peer::Peer;
use crate::groups::state::task::Task;
use ha_base::ids::NodeName;
use ha_base::msg::Message;
use ha_base::time::{Duration, Instant};

/// Extension field: the numbers of the last comparison that was requested, and of the last that the sender has completed.
const COMPARED: &str = "hb_compared";
/// A move must still be possible if a disk hangs. This is shorter than the timeout of the commands.
const COMMAND_WAITS: Duration = Duration::from_secs(4);
/// Further commands are judged by the last comparison.
const MAX_WAITING: usize = 64;

#[derive(Debug)]
struct Waiting {
    command: Message,
    number: u64,
    until: Instant,
}

#[derive(Debug, Default)]
pub(crate) struct Comparisons {
    requested: u64,
    completed: u64,
    waiting: Vec<Waiting>,
}

impl Comparisons {
    /// Returns the command if it does not have to wait.
    pub fn defer(&mut self, cluster: &mut Cluster, command: Message) -> Option<Message> {
        if cluster.service_files.is_empty() || self.waiting.len() == MAX_WAITING {
            return Some(command);
        }
        let number = self.requested.saturating_add(1);
        self.request(cluster, number);
        let until = cluster.clock.now() + COMMAND_WAITS;
        self.waiting.push(Waiting { command, number, until });
        None
    }

    fn request(&mut self, cluster: &mut Cluster, number: u64) {
        self.requested = number;
        cluster.task(Task::Compare { number });
    }

    pub fn complete(&mut self, number: u64) {
        // A reading may have been requested by the previous core.
        self.completed = self.completed.max(number.min(self.requested));
    }

    pub fn take_due(&mut self, cluster: &Cluster) -> Vec<Message> {
        let is_due = |waiting: &mut Waiting| {
            let is_behind = |peer: &Peer| peer.alive && peer.compared.is_some_and(|number| number < waiting.number);
            (self.completed >= waiting.number && !cluster.peers.values().any(is_behind))
                || cluster.clock.has_passed(waiting.until)
        };
        let due = self.waiting.extract_if(.., is_due);
        due.map(|waiting| waiting.command).collect()
    }

    /// The claims are sent whenever this changes.
    pub fn numbers(&self) -> (u64, u64) {
        (self.requested, self.completed)
    }

    pub fn add_to(&self, cluster: &Cluster, claims: &mut Message) {
        if !cluster.service_files.is_empty() {
            claims.set(COMPARED, format!("{} {}", self.requested, self.completed));
        }
    }

    pub fn read(&mut self, cluster: &mut Cluster, from: &NodeName, claims: &Message) {
        let words = claims.get(COMPARED).unwrap_or_default().split(' ');
        let mut numbers = words.map(|word| word.parse::<u64>().ok());
        if let Some(number) = numbers.next().flatten().filter(|number| *number > self.requested) {
            self.request(cluster, number);
        }
        if let Some(peer) = cluster.peers.get_mut(from) {
            peer.compared = numbers.next().flatten();
        }
    }
}
