//! The node table: autojoin, hb_addnode and hb_delnode, weights, sites, uuids, and their saved state.
//!
//! Every node in ha.cf is always a member. Other nodes join
//!
//! * automatically, if ha.cf has `autojoin other` or `any` (haresources is then empty): an authentic message is
//!   sufficient, unless the node was deleted with hb_delnode;
//! * through hb_addnode on one node, which must reach all live nodes. With `autojoin none`, such a node stays until the
//!   next start or reload that does not find it in ha.cf. Otherwise it is saved.
//!
//! A live node that a reload does not find in ha.cf is *retiring*. It stays a member until it has no groups, because
//! they would otherwise be started a second time.
//!
//! This module performs no I/O. [`Messaging::take_table`] returns the text for the caller to write.

use super::layer::{ClusterEvent, Messaging};
use super::node::{Link, Node, NodeStatus};
use ha_base::ids::NodeName;
use ha_base::msg::{Message, fields};
use ha_base::record;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::Autojoin;
use ha_conf::ha_cf::NodeKind;
use ha_conf::hostcache::{self, Entry, MAX_NODES, Remembered, uuid_text};
use ha_conf::lives::{self, Life};
use log::Level;

/// Our extension to `repnodes`: the nodes added by hb_addnode, which are not in any ha.cf.
pub(super) const JOINED: &str = "hb_joined";
const WEIGHT: &str = "weight";
const SITE: &str = "site";

/// How far the saved sequence numbers of live peers may lag. A peer's death is saved immediately, so a replay is
/// possible only if *both* nodes died within this interval, and it makes the peer appear alive for at most this long.
pub(super) const LIVES_EVERY: Duration = Duration::from_secs(600);

/// The contents to write to hostcache, delhostcache and hb_peers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Table {
    pub nodes: String,
    pub deleted: String,
    pub peers: String,
    /// See [`Remembered::joined`].
    pub joined: Vec<NodeName>,
}

record!(for struct Table { nodes, deleted, peers, joined });

/// The commands handled here, as values of `t` in the FIFO and on the wire.
pub const COMMANDS: [&str; 4] = ["addnode", "delnode", "setweight", "setsite"];

impl Messaging {
    /// Restores the saved state. Call it once, before the first heartbeat.
    pub(super) fn recall(&mut self, now: Now, remembered: &Remembered, resumed: bool) {
        for entry in remembered.deleted.iter().take(MAX_NODES) {
            match self.member(&entry.name) {
                // The configuration overrides the deletion, unless this daemon is resuming from a previous process.
                Some(i) if resumed && entry.name != self.me => {
                    self.nodes.remove(i);
                    self.deleted.push(entry.clone());
                }
                Some(_) => {
                    log::warn!(
                        "node {} was deleted with hb_delnode, but remains a node because it is in ha.cf; \
                         remove it there, or run hb_addnode",
                        entry.name
                    );
                    self.table_changed = true;
                }
                None => self.deleted.push(entry.clone()),
            }
        }
        let keeps = self.cf.autojoin != Autojoin::None || resumed;
        for entry in &remembered.nodes {
            let known = self.member(&entry.name);
            let gone = self.deleted.iter().any(|d| d.name == entry.name);
            let i = match known {
                Some(i) => i,
                None if keeps && !gone && self.index(&entry.name).is_none() && self.nodes.len() < MAX_NODES => {
                    let joined = self.cf.autojoin != Autojoin::None || remembered.joined.contains(&entry.name);
                    if joined {
                        log::info!("node {}: joined earlier; restored from hostcache", entry.name);
                    }
                    self.push_node(now.mono, entry.name.clone(), joined);
                    self.nodes.len() - 1
                }
                None => {
                    self.table_changed = true;
                    continue;
                }
            };
            let node = &mut self.nodes[i];
            node.weight = entry.weight;
            node.site = entry.site.clone();
            if node.name != self.me {
                node.uuid = entry.uuid;
            }
        }
        for life in &remembered.peers {
            if !life.generation.is_possible(now.wall.0) {
                log::warn!(
                    "hb_peers: node {}: generation {} is more than 100 years in the future; discarded",
                    life.name,
                    life.generation
                );
                continue;
            }
            // Entries for nodes that are no longer in ha.cf are dropped with the next change.
            if let Some(i) = self.member(&life.name).filter(|_| life.name != self.me) {
                self.nodes[i].past = Some((life.generation, life.seq));
            }
        }
        if let Some(me) = self.index(&self.me) {
            let uuid = Some(self.uuid);
            self.table_changed |= self.nodes[me].uuid != uuid || remembered.nodes.len() != self.nodes.len();
            self.nodes[me].uuid = uuid;
        }
    }

    /// The index of a cluster node. Ping nodes are excluded.
    fn member(&self, name: &NodeName) -> Option<usize> {
        self.index(name).filter(|i| !self.nodes[*i].is_ping())
    }

    fn push_node(&mut self, now: Instant, name: NodeName, joined: bool) {
        let digit = self.random.below(10);
        let mut node = Node::new(name, NodeKind::Normal, now, self.cf.deadtime, digit);
        let media = self.media.iter().filter(|m| m.ping.is_none());
        node.links = media.map(|m| (m.link.clone(), Link::Dead)).collect();
        node.joined = joined;
        self.events.push_back(ClusterEvent::Joined {
            node: node.name.clone(),
        });
        self.nodes.push(node);
        self.table_changed = true;
    }

    /// Adds a node at run time. It counts as dead until its first message, so nothing waits for it.
    fn add(&mut self, now: Instant, name: NodeName, why: &str) {
        log::info!("node {name}: Adding new node[{name}] to configuration: {why}");
        self.deleted.retain(|d| d.name != name);
        self.push_node(now, name, true);
        if let Some(node) = self.nodes.last_mut() {
            node.status = NodeStatus::Dead;
        }
    }

    fn delete(&mut self, name: &NodeName, why: &str) {
        let Some(i) = self.index(name) else { return };
        log::info!("node {name}: deleted: {why}");
        let node = self.nodes.remove(i);
        if self.deleted.len() >= MAX_NODES {
            self.deleted.remove(0);
        }
        self.deleted.push(entry_of(&node));
        self.table_changed = true;
        self.events.push_back(ClusterEvent::Left { node: name.clone() });
    }

    /// The members that are neither in ha.cf nor were added at run time.
    pub fn retiring(&self) -> impl Iterator<Item = &NodeName> {
        let is_listed = |node: &Node| self.cf.nodes.iter().any(|spec| spec.name == node.name);
        // The nodes in ha.cf come first.
        let last = self.nodes.iter().rev().take_while(move |node| !is_listed(node));
        last.filter(|node| !node.joined).map(|node| &node.name)
    }

    /// Removes a node that is no longer in ha.cf.
    pub fn retire(&mut self, name: NodeName) {
        log::info!("node {name}: no longer in ha.cf");
        self.nodes.retain(|node| node.name != name);
        self.table_changed = true;
        self.events.push_back(ClusterEvent::Left { node: name });
    }

    /// Handles an authentic message from an unknown node. Returns true if the node was added.
    pub(super) fn join(&mut self, now: Now, src: &NodeName) -> bool {
        let no = if self.cf.autojoin == Autojoin::None {
            "ha.cf has no such node line; if another cluster shares this network, give it a different key or port"
        } else if self.deleted.iter().any(|d| d.name == *src) {
            "it was deleted with hb_delnode; use hb_addnode to add it again"
        } else if self.nodes.len() >= MAX_NODES {
            "the cluster already has 100 nodes"
        } else {
            self.add(now.mono, src.clone(), "it sent a heartbeat, and autojoin is enabled");
            return true;
        };
        self.counters
            .complain(now.mono, Level::Error, "bad_packets_unknown_node", || {
                format!("bad node [{src}] in message: {no}; dropped")
            });
        false
    }

    /// Records the uuid of node `i`, and reports it if it cannot be right.
    pub(super) fn note_uuid(&mut self, now: Now, i: usize, uuid: [u8; 16]) {
        if self.nodes[i].uuid == Some(uuid) {
            return;
        }
        let name = self.nodes[i].name.clone();
        if let Some(other) = self.nodes.iter().find(|n| n.name != name && n.uuid == Some(uuid)) {
            let other = other.name.clone();
            self.counters.complain(now.mono, Level::Error, "uuid_used_twice", || {
                format!(
                    "node {name} has the uuid of node {other} ({}), so it may be a clone. Stop heartbeat on one of \
                     the two, remove its hb_uuid, and start it again",
                    uuid_text(&uuid)
                )
            });
        }
        if let Some(old) = self.nodes[i].uuid {
            log::warn!(
                "nodename {name} uuid changed to {} (it was {}): its hb_uuid was lost, or another machine has its name now",
                uuid_text(&uuid),
                uuid_text(&old)
            );
        }
        self.nodes[i].uuid = Some(uuid);
        self.table_changed = true;
    }

    /// Checks whether a message that is not newer than node `i`'s known generation comes from a different machine.
    pub(super) fn name_used_twice(&self, i: usize, uuid: Option<[u8; 16]>) -> Option<String> {
        let (ours, theirs) = (self.nodes[i].uuid?, uuid?);
        (ours != theirs).then(|| two_machines(&self.nodes[i].name, &ours, &theirs))
    }

    /// Runs a local hb_addnode, hb_delnode, hb_setweight or hb_setsite command and broadcasts it. The error gives the
    /// reason for a refusal.
    pub fn node_command(&mut self, now: Now, message: &Message) -> Result<String, String> {
        let outcome = match message.kind() {
            "addnode" | "delnode" if self.has_voters() => {
                return Err(
                    "with `witness` or `quorum on`, every node is a voter; edit the node lines in ha.cf and run \
                            ha_propagate, as hb_operations(7) describes"
                        .to_owned(),
                );
            }
            "addnode" => self.command_add(now, message)?,
            "delnode" => self.command_delete(message)?,
            _ => self.apply_mark(message)?,
        };
        let mut told = Message::new(message.kind());
        for name in [fields::NODELIST, fields::NODE, WEIGHT, SITE] {
            if let Some(value) = message.get(name) {
                told.set(name, value);
            }
        }
        self.send(now, told);
        Ok(outcome)
    }

    fn silent(&self, but: &[NodeName]) -> Option<&Node> {
        let gone = |n: &&Node| {
            !n.is_ping() && n.name != self.me && !but.contains(&n.name) && (n.is_dead() || n.heard.is_none())
        };
        self.nodes.iter().find(gone)
    }

    fn command_add(&mut self, now: Now, message: &Message) -> Result<String, String> {
        let names = names(message)?;
        if let Some(known) = names.iter().find(|n| self.index(n).is_some()) {
            return Err(format!("node {known} is already in the cluster"));
        }
        if self.nodes.len() + names.len() > MAX_NODES {
            return Err(format!("a cluster has at most {MAX_NODES} nodes"));
        }
        // A node that missed the command would not see the new node's resources.
        if let Some(n) = self.silent(&[]) {
            return Err(format!(
                "node {} would miss the change; start heartbeat there first, or delete it with hb_delnode",
                n.name
            ));
        }
        for name in &names {
            self.add(now.mono, name.clone(), "hb_addnode");
        }
        let list = list(&names);
        Ok(match self.cf.autojoin {
            Autojoin::None => format!(
                "added {list}; ha.cf has `autojoin none`, so also add the node line to ha.cf on all nodes, or the \
                 next start or reload will drop the node"
            ),
            Autojoin::Other | Autojoin::Any => format!("added {list}"),
        })
    }

    fn command_delete(&mut self, message: &Message) -> Result<String, String> {
        let names = names(message)?;
        for name in &names {
            self.may_delete(name)?;
        }
        if let Some(n) = self.silent(&names) {
            return Err(format!(
                "deletion failed. We don't have all required nodes alive ({} is dead): it would miss the change",
                n.name
            ));
        }
        let configured: Vec<_> = names
            .iter()
            .filter(|n| self.cf.normal_nodes().any(|c| c == *n))
            .collect();
        let more = match configured.is_empty() {
            true => String::new(),
            false => {
                "; also remove it from ha.cf on all nodes, or the next start or reload will add it again".to_owned()
            }
        };
        let text = format!("deleted {}{more}", list(&names));
        for name in &names {
            self.delete(name, "hb_delnode");
        }
        Ok(text)
    }

    fn may_delete(&self, name: &NodeName) -> Result<(), String> {
        match self.member(name) {
            None => Err(format!("unknown node {name}")),
            Some(_) if *name == self.me => Err(format!("deletion failed: node {name} is this node")),
            Some(i) if !self.nodes[i].is_dead() => Err(format!(
                "deletion failed: node {name} is not dead; stop heartbeat there first"
            )),
            Some(_) if self.pinned.contains(name) => Err(format!(
                "deletion failed: haresources assigns resources to node {name}; change it on all nodes first"
            )),
            Some(_) => Ok(()),
        }
    }

    /// Applies setweight or setsite.
    fn apply_mark(&mut self, message: &Message) -> Result<String, String> {
        let name: NodeName = message
            .get(fields::NODE)
            .unwrap_or("")
            .parse()
            .map_err(|e: ha_base::ids::BadName| e.to_string())?;
        let what = if message.kind() == "setweight" { WEIGHT } else { SITE };
        let Some(i) = self.member(&name) else {
            return Err(format!("set {what} to non-existing node {name}"));
        };
        let value = message.get(what).unwrap_or("").trim();
        if what == WEIGHT {
            let weight = value
                .parse()
                .map_err(|_| format!("\"{}\" is not a weight (expected an integer)", value.escape_debug()))?;
            self.nodes[i].weight = weight;
        } else {
            if let Some(why) = hostcache::site_error(value) {
                return Err(why);
            }
            self.nodes[i].site = value.to_owned();
        }
        self.table_changed = true;
        Ok(format!("node {name}: {what} {value}"))
    }

    /// Applies one of these commands as broadcast by another node.
    pub(super) fn take_node_command(&mut self, now: Now, from: &NodeName, message: &Message) {
        let bad = match (message.kind(), names(message)) {
            ("addnode", Ok(names)) => {
                for name in names {
                    if self.index(&name).is_none() && self.nodes.len() < MAX_NODES {
                        self.add(now.mono, name, &format!("hb_addnode on {from}"));
                    }
                }
                None
            }
            ("delnode", Ok(names)) => names.iter().find_map(|name| match self.may_delete(name) {
                Ok(()) => {
                    self.delete(name, &format!("hb_delnode on {from}"));
                    None
                }
                Err(_) if self.index(name).is_none() => None,
                Err(why) => Some(why),
            }),
            ("addnode" | "delnode", Err(why)) => Some(why),
            _ => self.apply_mark(message).err(),
        };
        if let Some(why) = bad {
            self.counters.complain(now.mono, Level::Warn, "bad_node_commands", || {
                format!(
                    "node {from}: its {} was not applied on this node: {why}",
                    message.kind()
                )
            });
        }
    }

    /// Learns from `repnodes` which nodes were added or deleted while this node was down.
    pub(super) fn catch_up(&mut self, now: Now, from: &NodeName, message: &Message) {
        let list = |field| -> Vec<NodeName> {
            let text = message.get(field).unwrap_or("");
            text.split_ascii_whitespace()
                .filter_map(|w| w.parse().ok())
                .take(MAX_NODES)
                .collect()
        };
        let joins = self.cf.autojoin != Autojoin::None;
        for name in list(fields::DELNODELIST) {
            let ours = self.index(&name).is_some_and(|i| self.nodes[i].joined);
            if joins && ours && name != *from && self.may_delete_unheard(&name) {
                self.delete(&name, &format!("reported by {from}"));
            }
        }
        for name in list(if joins { fields::NODELIST } else { JOINED }) {
            let deleted = self.deleted.iter().any(|d| d.name == name);
            if self.index(&name).is_none() && !deleted && self.nodes.len() < MAX_NODES {
                self.add(now.mono, name, &format!("listed by {from}"));
            }
        }
    }

    /// A node may be deleted if it is dead, or has not been seen since we started.
    fn may_delete_unheard(&self, name: &NodeName) -> bool {
        let silent = |i: usize| self.nodes[i].is_dead() || self.nodes[i].heard.is_none();
        *name != self.me && !self.pinned.contains(name) && self.index(name).is_some_and(silent)
    }

    pub(super) fn deleted_names(&self) -> String {
        match self.deleted.is_empty() {
            true => " ".to_owned(),
            false => self.deleted.iter().map(|d| format!("{} ", d.name)).collect(),
        }
    }

    /// The nodes that are not in ha.cf, for `repnodes`.
    pub(super) fn joined_names(&self) -> String {
        self.nodes
            .iter()
            .filter(|n| n.joined)
            .map(|n| format!("{} ", n.name))
            .collect()
    }

    /// Sets the preferred nodes of haresources, which cannot be deleted.
    pub fn set_pinned(&mut self, pinned: Vec<NodeName>) {
        self.pinned = pinned;
    }

    /// The table to write to disk, if it has changed or the periodic save is due.
    pub fn take_table(&mut self, now: Instant) -> Option<Table> {
        let lives = std::mem::take(&mut self.lives_changed) || now >= self.lives_due;
        if !std::mem::take(&mut self.table_changed) && !lives {
            return None;
        }
        self.lives_due = now + LIVES_EVERY;
        Some(self.table())
    }

    pub fn table(&self) -> Table {
        let members = || self.nodes.iter().filter(|n| !n.is_ping());
        let nodes: Vec<Entry> = members().map(entry_of).collect();
        let life = |n: &Node| {
            let (generation, seq) = n.heard_up_to().filter(|_| n.name != self.me)?;
            Some(Life {
                name: n.name.clone(),
                generation,
                seq,
            })
        };
        let peers: Vec<Life> = members().filter_map(life).collect();
        Table {
            nodes: hostcache::print(&nodes),
            deleted: hostcache::print(&self.deleted),
            peers: lives::print(&peers),
            joined: members().filter(|n| n.joined).map(|n| n.name.clone()).collect(),
        }
    }

    /// After a reload, marks every node in ha.cf as configured, and no longer as joined or deleted.
    pub(super) fn mark_configured(&mut self) {
        for i in 0..self.nodes.len() {
            let name = self.nodes[i].name.clone();
            self.nodes[i].joined &= !self.cf.normal_nodes().any(|n| *n == name);
            let before = self.deleted.len();
            self.deleted.retain(|d| d.name != name);
            self.table_changed |= before != self.deleted.len();
        }
    }
}

fn entry_of(node: &Node) -> Entry {
    Entry {
        name: node.name.clone(),
        uuid: node.uuid,
        weight: node.weight,
        site: node.site.clone(),
    }
}

fn names(message: &Message) -> Result<Vec<NodeName>, String> {
    let mut names: Vec<NodeName> = Vec::new();
    for word in message.get(fields::NODELIST).unwrap_or("").split_ascii_whitespace() {
        let name = word.parse().map_err(|e: ha_base::ids::BadName| e.to_string())?;
        if !names.contains(&name) {
            names.push(name);
        }
        if names.len() > MAX_NODES {
            return Err(format!("a cluster has at most {MAX_NODES} nodes"));
        }
    }
    match names.is_empty() {
        true => Err("no node specified".to_owned()),
        false => Ok(names),
    }
}

fn list(names: &[NodeName]) -> String {
    let names: Vec<&str> = names.iter().map(NodeName::as_str).collect();
    match names.len() {
        1 => format!("node {}", names[0]),
        _ => format!("nodes {}", names.join(", ")),
    }
}

fn two_machines(name: &NodeName, one: &[u8; 16], other: &[u8; 16]) -> String {
    format!(
        "node {name}: two machines are using this name, with the uuids {} and {}; give each node a unique name",
        uuid_text(one),
        uuid_text(other)
    )
}
