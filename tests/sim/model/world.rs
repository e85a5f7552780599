//! The true state of the machines and networks, as the invariants see it. No daemon's opinion is used here.

use super::machine::Machine;
use super::net::Net;
use super::plan::{Config, QuorumEdit, is_address, is_on_side_link};
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::Quorum;
use ha_heartbeat_model::groups::marks;

#[derive(Clone, Copy, Debug)]
pub struct World<'a> {
    pub now: Instant,
    pub config: &'a Config,
    pub machines: &'a [Machine],
    pub net: &'a Net,
}

impl World<'_> {
    pub fn nodes(&self) -> std::ops::Range<usize> {
        0..self.machines.len()
    }

    /// Whether the node's daemon works, and the node has no reason to consider itself isolated.
    pub fn is_able(&self, node: usize) -> bool {
        let (m, net) = (&self.machines[node], self.net);
        let is_cut_off =
            net.unplugged[node] || (self.config.ping && (net.is_broken(0, node) || net.ping_loss[node] > 0));
        m.listens() && m.active && !is_cut_off && self.is_voter(node)
    }

    /// How many of the addresses among these resources have no link on the node, and how many addresses there are.
    pub fn dark_addresses(&self, node: usize, resources: &[ResourceName]) -> (usize, usize) {
        let addresses = || resources.iter().filter(|r| is_address(r.as_str()));
        let is_dark = |address: &&ResourceName| match is_on_side_link(address.as_str()) {
            true => self.net.side_unplugged[node],
            false => self.net.unplugged[node],
        };
        (addresses().filter(is_dark).count(), addresses().count())
    }

    /// Whether a third host can show that the node is cut off on the first network, which the clients use.
    pub fn has_lost_network(&self, node: usize) -> bool {
        let net = self.net;
        let is_heard = |peer: usize| {
            let has_link = !net.is_broken(0, peer) && !net.is_broken(0, node) && !net.path(0, peer, node).cut;
            peer != node && self.machines[peer].listens() && has_link
        };
        let lacks_third_host = self.config.nodes > 2 || (self.config.quorum && net.witness_loss(node).is_none());
        let has_peer = self.nodes().any(|peer| peer != node && self.machines[peer].listens());
        net.nets() > 1 && lacks_third_host && has_peer && !self.nodes().any(is_heard)
    }

    /// Whether the node's file of marks has it in standby.
    pub fn is_in_standby(&self, node: usize) -> bool {
        let standbys = &self.machines[node].marks.standby;
        !standbys.is_empty() && marks::since(standbys, &Config::node_name(node)).is_some()
    }

    /// Whether the node's file of marks has a pause for the group with this resource.
    pub fn is_paused(&self, node: usize, resource: &ResourceName) -> bool {
        let pauses = &self.machines[node].marks.paused;
        let mut lines = self.config.groups.iter().map(|(_, line)| line);
        lines.any(|line| line.contains(&resource.as_str()) && marks::since(pauses, line[0]).is_some())
    }

    /// Whether the node's haresources omits the group. A master that dies during a reload keeps the previous file.
    pub fn has_removed(&self, node: usize, group: usize) -> bool {
        if group + 1 < self.config.groups.len() {
            return false;
        }
        let machine = &self.machines[node];
        let key = self.config.groups[group].1[0];
        let loaded = machine
            .master
            .as_ref()
            .map(|master| &master.supervisor.checkpoint().configuration);
        machine.variant % 3 == 1 || loaded.is_some_and(|files| !files.texts.haresources.contains(key))
    }

    /// The quorum settings that the first node has stored. No edit removes that node.
    pub fn stored_settings(&self) -> Option<&Quorum> {
        let agreement = self.machines[0].quorum.agreement.as_ref()?;
        Some(&agreement.terms.settings)
    }

    /// The longest fencing delay that a running node has stored.
    pub fn fencing_delay(&self) -> Option<Duration> {
        let running = self.machines.iter().filter(|machine| machine.daemon.is_some());
        let agreements = running.filter_map(|machine| machine.quorum.agreement.as_ref());
        agreements.map(|agreement| agreement.terms.settings.delay).max()
    }

    /// The longest deadtime in any node's ha.cf or in the stored settings.
    pub fn deadtime(&self) -> Duration {
        let configured = self.machines.iter().map(|m| self.config.timers(m.settings).1);
        let stored = self.stored_settings().map(|settings| settings.lease);
        configured.chain(stored).max().unwrap_or_default()
    }

    pub fn is_voter(&self, node: usize) -> bool {
        match self.stored_settings() {
            Some(settings) if settings.nodes.len() < self.machines.len() => settings
                .nodes
                .iter()
                .any(|name| name.as_str() == Config::node_name(node)),
            Some(_) | None => true,
        }
    }

    /// Whether all voters have the same quorum settings in ha.cf, and have stored the same completed change.
    fn is_agreed(&self) -> bool {
        let first = &self.machines[0];
        // One of two nodes cannot add the first service alone.
        let has_contact = || {
            self.machines.iter().all(|machine| machine.listens())
                && self.net.best_loss(0, 1).and(self.net.best_loss(1, 0)).is_some()
        };
        let wants_watchdog = |node: usize| {
            let machine = &self.machines[node];
            machine.quorum.record.is_for_addresses && !self.config.has_only_addresses(machine.variant)
        };
        if self.config.nodes == 2 && self.nodes().any(wants_watchdog) && !has_contact() {
            return false;
        }
        let removed = self.config.omitted_node(first.settings);
        if self.nodes().any(|node| self.is_voter(node) == (removed == Some(node))) {
            return false;
        }
        self.nodes().filter(|node| self.is_voter(*node)).all(|node| {
            let machine = &self.machines[node];
            let is_complete = match (&machine.quorum.agreement, &first.quorum.agreement) {
                (Some(ours), Some(theirs)) => ours == theirs && ours.change.is_none(),
                (Some(only), None) | (None, Some(only)) => only.change.is_none(),
                (None, None) => true,
            };
            is_complete && machine.settings == first.settings && machine.settings != QuorumEdit::Off
        })
    }

    /// Whether a majority of the voters is active and fully connected without loss, and no other node can get a vote.
    /// A node that is joining this majority does not count for or against it.
    pub fn has_clear_majority(&self) -> bool {
        let net = self.net;
        let voters: Vec<usize> = self.nodes().filter(|node| self.is_voter(*node)).collect();
        let mut heard = voters.clone();
        heard.retain(|node| self.machines[*node].listens() && !net.is_mute(*node));
        let mut active = heard.clone();
        active.retain(|node| self.machines[*node].active);
        let has_votes = match active[..] {
            [only] if voters.len() == 2 => net.witness_loss(only) == Some(0) && !self.machines[only].quorum.is_marked,
            _ => active.len() * 2 > voters.len(),
        };
        let is_connected = heard
            .iter()
            .all(|a| !net.unplugged[*a] && heard.iter().all(|b| a == b || net.best_loss(*a, *b) == Some(0)));
        has_votes && is_connected && self.is_agreed()
    }
}

/// The resources of each group that every variant of haresources has.
pub fn groups(config: &Config) -> impl Iterator<Item = Vec<ResourceName>> {
    let names = |line: &[&str]| line.iter().map(|r| r.parse().expect("a resource of ours")).collect();
    config.groups.iter().map(move |(_, line)| names(line))
}
