//! Keeps a resource from running twice while the nodes have different haresources files, as they do during an edit.
//!
//! * After a node has loaded a file, it acts on changed lines only when its peers have confirmed that they know about it.
//! * A resource is not started while a peer holds it in another group.
//! * A new resource waits for all that have been dropped; see [`super::additions`].
//! * If no node holds it, the node with its family starts it, or else the nodes with the most recently reloaded file.
//!
//! A resource that one file lists in two groups is meant to run in both, and is exempt.

use super::additions::Additions;
use super::edit::{EDITED, Edit};
use super::storage::{self, STORAGE};
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::families;
use crate::groups::state::group::Group;
use crate::groups::state::hb3::Ability;
use crate::groups::state::layout::{Layout, ResourceId};
use crate::groups::state::obstacle::Obstacle;
use crate::groups::state::peer::{Claim, ClaimState, Hears, Peer};
use crate::groups::state::peer_file::{PeerFile, has_other_file};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::Message;
use ha_base::problem::IN_STATE;
use ha_base::secret;
use ha_base::sorted::Map;
use ha_base::time::Instant;
use ha_conf::haresources::{digest, line_digests};
use ha_conf::{Haresources, ResourceSpec};

/// Extension field: the digest of the sender's haresources.
pub(crate) const DIGEST: &str = "hb_digest";
/// Extension field: a short digest of each haresources line, separated by spaces.
pub(crate) const LINES: &str = "hb_lines";
/// Extension field: the sender's rank, followed by `NODE=DIGEST` for each peer's file as the sender knows it.
const FILES: &str = "hb_files";
/// Extension field: the sender's [`Layout`].
pub(crate) const LAYOUT: &str = "hb_layout";
/// Digits of a digest in [`FILES`].
const SHORT_DIGEST: usize = 8;
/// Optional fields are omitted if they would make the message longer than this.
pub(crate) const MAX_MESSAGE: usize = 60_000;

/// A compact summary of this node's haresources, which the peers compare with their own.
#[derive(Debug, Default)]
pub(crate) struct Digests {
    file: String,
    /// One digest per line.
    lines: Vec<(usize, String)>,
}

impl Digests {
    pub fn of(haresources: &Haresources) -> Self {
        Self {
            file: digest(haresources),
            lines: line_digests(haresources),
        }
    }
}

/// This node's side of the exchange.
#[derive(Debug, Default)]
pub(crate) struct Files {
    /// The number and the digest of each line.
    lines: Vec<(usize, String)>,
    layout: Layout,
    additions: Additions,
    edit: Option<Edit>,
    /// Orders the files by age: when this one was reloaded, in seconds, but always after any file known at that time. A
    /// start says nothing about the age, so the node that most lines prefer then has the highest rank.
    rank: u64,
    /// Counts the changes of everything that [`Files::add_to`] sends.
    revision: u64,
    /// A reload is not complete, or the files differ.
    unsettled: bool,
}

impl Files {
    /// Call this when the groups have been given their lines.
    pub(crate) fn load(&mut self, cluster: &mut Cluster, digests: Digests) {
        let old = std::mem::replace(&mut cluster.digest, digests.file);
        self.lines = digests.lines;
        self.edit = self.edit.take().and_then(|edit| Edit::of(cluster, edit.file));
        // A resource that could not be added is tried again, even if the file is the same.
        self.unsettled = true;
        // Their files are compared again with their next messages.
        cluster.peers.values_mut().for_each(|peer| peer.digest = None);
        if old == cluster.digest {
            return;
        }
        let newest = cluster.peers.values().map(|p| p.file.rank).fold(self.rank, u64::max);
        self.rank = match old.is_empty() {
            true => {
                1 + cluster
                    .groups
                    .iter()
                    .filter(|g| cluster.is_local(g) && !g.removed)
                    .count() as u64
            }
            false => cluster.clock.wall().0.max(newest.saturating_add(1)),
        };
        for peer in cluster.peers.values_mut().filter(|p| p.can(Ability::ShareState)) {
            peer.file.unconfirmed = Some(cluster.clock.now());
            // It has sent no layout, because our files were the same.
            if old == peer.file.digest {
                peer.file.layout.listed.clone_from(&self.layout.listed);
            }
        }
        self.layout = Layout::of(&cluster.groups);
        if old.is_empty() {
            self.additions.begin(&self.layout.listed);
        }
        self.additions.note_file(&self.layout.listed);
        self.revision += 1;
    }

    pub(crate) fn set_edit(&mut self, edit: Option<Edit>) {
        let digest_of = |edit: &Option<Edit>| edit.as_ref().map(|edit| edit.digest.clone());
        if digest_of(&self.edit) != digest_of(&edit) {
            self.edit = edit;
            self.revision += 1;
            self.unsettled = true;
        }
    }

    pub(crate) fn edit(&self) -> Option<&Edit> {
        self.edit.as_ref()
    }

    pub(crate) fn edit_mut(&mut self) -> Option<&mut Edit> {
        self.edit.as_mut()
    }

    pub(crate) fn revision(&self) -> u64 {
        self.revision
    }

    pub(crate) fn is_unsettled(&self) -> bool {
        self.unsettled
    }

    pub(crate) fn unsettle(&mut self) {
        self.unsettled = true;
    }

    /// Determines whether the reload is complete. `confirmed` means that no peer's confirmation is outstanding.
    pub(crate) fn review(&mut self, cluster: &Cluster, confirmed: bool) {
        let is_changing = |p: &Peer| {
            let is_awaited = cluster.expects_report(p) && !cluster.is_known(p);
            has_other_file(cluster, p) || (p.alive && (is_awaited || !p.file.layout.outgoing.is_empty()))
        };
        self.unsettled = !confirmed
            || cluster
                .groups
                .iter()
                .any(|g| g.change().is_pending() || g.held_back.is_some())
            || cluster.peers.values().any(is_changing);
        if !self.unsettled {
            self.additions.note_agreement(&self.layout.listed);
        }
    }

    /// Whether a peer's file differs only in the order of lines that prefer different nodes, which has no effect.
    fn has_same_families(&self, cluster: &Cluster, lines: &str) -> bool {
        let theirs: Vec<&str> = lines.split_ascii_whitespace().collect();
        if theirs.len() != self.lines.len() {
            return false;
        }
        let positions: Map<&str, usize> = theirs.into_iter().zip(0..).collect();
        let position = |line: &Group| positions.get(self.of_line(line.spec.line)?.as_str());
        cluster.families.iter().all(|family| {
            let found: Option<Vec<&usize>> = families::members(cluster, family).map(position).collect();
            found.is_some_and(|found| found.is_sorted())
        })
    }

    /// Logs, once, the lines of haresources that the peer does not have.
    pub fn compare(&mut self, cluster: &mut Cluster, from: &NodeName, message: &Message) {
        let (Some(digest), Some(lines)) = (message.get(DIGEST), message.get(LINES)) else {
            return;
        };
        let is_equivalent = digest != cluster.digest && self.has_same_families(cluster, lines);
        let digest = if is_equivalent {
            cluster.digest.clone()
        } else {
            digest.to_owned()
        };
        let digest = digest.as_str();
        self.read_peer_file(cluster, from, digest, lines, message);
        let Some(peer) = cluster.peers.get_mut(from) else {
            return;
        };
        if peer.digest.as_deref() == Some(digest) {
            return;
        }
        let before = peer.digest.replace(digest.to_owned()).is_some() || !peer.differs.is_empty();
        peer.differs.clear();
        if digest == cluster.digest {
            if before {
                log::info!("haresources: matches node {from}'s copy again");
            }
            return;
        }
        let theirs: Vec<&str> = lines.split_ascii_whitespace().collect();
        let line_text = |line: usize| {
            let group = cluster.groups.iter().find(|g| g.spec.line == line);
            group.map(|g| g.spec.canonical()).unwrap_or_default()
        };
        for (line, digest) in &self.lines {
            if !theirs.contains(&digest.as_str()) {
                peer.differs.push(format!(
                    "haresources:{line}: node {from} does not have \"{}\"",
                    line_text(*line)
                ));
            }
        }
        if peer.differs.is_empty() {
            let more = theirs.len().saturating_sub(self.lines.len());
            peer.differs.push(match more {
                0 => format!("haresources: node {from} has the same lines in a different order"),
                n => format!(
                    "haresources: node {from} has {} than this node",
                    ha_base::text::count(n, "more line")
                ),
            });
        }
        log::error!(target: IN_STATE, "haresources: differs from the copy on node {from}; \
            run `ha_propagate haresources` on the node with the correct file");
        for line in &peer.differs {
            log::error!(target: IN_STATE, "{line}");
        }
    }

    /// To be called when a group may have lost resources or disappeared.
    pub(crate) fn update_layout(&mut self, cluster: &mut Cluster) {
        if !self.layout.outgoing.is_empty() {
            let layout = Layout::of(&cluster.groups);
            self.revision += u64::from(layout != self.layout);
            self.layout = layout;
        }
        for peer in cluster.peers.values_mut().filter(|peer| peer.alive) {
            let listed = &peer.file.layout.listed;
            peer.file.has_dropped = listed.groups_beyond(&self.layout.listed).next().is_some();
            if !listed.is_empty() {
                self.additions.note_file(listed);
            }
        }
        self.additions.set_dropped(self.dropped(cluster));
    }

    /// The groups in which a node runs a resource that our file lacks, or is entitled to start one.
    fn dropped(&self, cluster: &Cluster) -> Vec<(ResourceName, Obstacle)> {
        let ours = &self.layout.listed;
        let mut dropped = Vec::new();
        let mut stopping: Vec<&ResourceName> = self.layout.outgoing.groups_beyond(ours).collect();
        for peer in cluster.peers.values().filter(|peer| peer.alive) {
            let theirs = &peer.file.layout;
            let has = |key: &ResourceName| {
                let claim = peer.claims.get(key);
                claim.is_some_and(|claim| claim.holds() || (claim.is_moving() && !claim.is_for(&cluster.me)))
            };
            for key in theirs.listed.groups_beyond(ours) {
                if has(key) || self.leaves_start_to(cluster, peer, key) {
                    let why = format!(
                        "it may overlap with group {} on node {}, which has a different haresources",
                        secret::hide(key.as_str()),
                        peer.name
                    );
                    dropped.push((key.clone(), Obstacle::FileConflict(why)));
                }
            }
            stopping.extend(theirs.outgoing.groups_beyond(ours).filter(|key| has(key)));
        }
        dropped.extend(stopping.into_iter().map(|key| (key.clone(), Obstacle::Reloading)));
        dropped
    }

    /// Whether something that our file adds has to wait until another node has reloaded.
    pub(crate) fn awaits_other_node(&self) -> bool {
        self.additions.await_other_node(&self.layout.listed)
    }

    pub(crate) fn is_added(&self, resource: &ResourceSpec) -> bool {
        self.unsettled && self.additions.is_added(ResourceId::of(resource))
    }

    /// Whether the peer's file has the group's line, exactly as ours has it.
    pub(crate) fn is_line_on(&self, peer: &Peer, group: &Group) -> bool {
        self.of_line(group.spec.line)
            .is_none_or(|digest| peer.file.lines.contains(digest))
    }

    fn of_line(&self, line: usize) -> Option<&String> {
        let at = self.lines.binary_search_by_key(&line, |(line, _)| *line).ok()?;
        Some(&self.lines[at].1)
    }

    /// The value of [`LINES`].
    pub(crate) fn line_digests(&self) -> String {
        let lines: Vec<&str> = self.lines.iter().map(|(_, digest)| digest.as_str()).collect();
        lines.join(" ")
    }

    /// Adds our layout to a message if a peer needs it. `used` is the size of its other large fields.
    pub(crate) fn add_to(&self, cluster: &Cluster, message: &mut Message, mut used: usize) {
        if let Some(edit) = &self.edit {
            message.set(EDITED, edit.digest.as_str());
        }
        if self.layout.outgoing.is_empty() && !cluster.peers.values().any(|p| has_other_file(cluster, p)) {
            return;
        }
        let known = cluster.peers.values().filter(|p| p.alive && p.can(Ability::ShareState));
        let known: String = known
            .map(|p| format!(" {}", confirmation(&p.name, &p.file.digest)))
            .collect();
        let storage = storage::write(cluster);
        if !storage.is_empty() && used + known.len() + storage.len() <= MAX_MESSAGE {
            used += storage.len();
            message.set(STORAGE, storage);
        }
        let layout = self.layout.write();
        if used + known.len() + layout.len() <= MAX_MESSAGE {
            message.set(LAYOUT, layout);
        }
        if used + known.len() <= MAX_MESSAGE {
            message.set(FILES, format!("{:x}{known}", self.rank));
        }
    }

    /// Reads the information about the sender's file from a message.
    fn read_peer_file(&mut self, cluster: &mut Cluster, from: &NodeName, digest: &str, lines: &str, message: &Message) {
        let Some(peer) = cluster.peers.get_mut(from) else {
            return;
        };
        let (file, same) = (&mut peer.file, digest == cluster.digest);
        if file.digest != digest {
            // The peer is waiting for our confirmation, unless this is its first message and the files are the same.
            self.revision += u64::from(!same || !file.digest.is_empty());
            *file = PeerFile {
                digest: digest.to_owned(),
                lines: lines.split_ascii_whitespace().map(str::to_owned).collect(),
                unconfirmed: Some(cluster.clock.now()),
                was_out_of_contact: file.was_out_of_contact,
                out_of_contact_at: file.out_of_contact_at,
                ..PeerFile::default()
            };
        }
        file.edit = message.get(EDITED).map(str::to_owned);
        let confirmed = match message.get(FILES) {
            None => same,
            Some(files) => {
                let mut words = files.split_ascii_whitespace();
                file.rank = words.next().and_then(|w| u64::from_str_radix(w, 16).ok()).unwrap_or(0);
                let ours = confirmation(&cluster.me, &cluster.digest);
                words.any(|word| word == ours)
            }
        };
        if confirmed {
            file.unconfirmed = None;
        }
        match message.get(LAYOUT).and_then(Layout::read) {
            Some(layout) => file.layout = layout,
            None if same => file.layout = Layout::default(),
            None => {}
        }
        // Nodes with the same file must have the same rank.
        if same && file.rank > self.rank {
            self.rank = file.rank;
            self.revision += 1;
        }
        self.unsettled |= !same || !file.layout.outgoing.is_empty();
        if !same {
            storage::read(cluster, from, message.get(STORAGE).unwrap_or_default());
        }
    }

    /// The peers whose confirmation we are waiting for.
    pub(crate) fn unconfirmed_peers<'a>(&self, cluster: &'a Cluster) -> impl Iterator<Item = &'a Peer> {
        let waits = |p: &&Peer| confirmed_by(cluster, p).is_some_and(|at| !cluster.clock.has_passed(at));
        cluster.peers.values().filter(waits)
    }

    /// Returns what keeps these resources from being started as part of `group`.
    pub(crate) fn obstacle<'a>(
        &self,
        cluster: &Cluster,
        group: &Group,
        resources: impl Iterator<Item = &'a ResourceSpec>,
    ) -> Option<Obstacle> {
        if let Some((owner, storage)) = storage::missing(cluster, group) {
            if self.edit.as_ref().is_some_and(|edit| edit.digest == owner.file.digest) {
                return Some(Obstacle::Reloading);
            }
            return Some(Obstacle::FileConflict(format!(
                "its haresources lacks {storage}, which node {} had for the group; add that and reload, or do without it \
                 with hb_takeover --force",
                owner.name
            )));
        }
        let lacks_line = |p: &Peer| !self.is_line_on(p, group);
        // The edit may have changed the family of an unchanged line, and with it the node that starts that line.
        let has_siblings = families::family_of(cluster, group).len() > 1;
        let mut transient = self
            .unconfirmed_peers(cluster)
            .any(|p| group.edited || has_siblings || lacks_line(p));
        transient |= cluster
            .peers
            .values()
            .any(|p| is_description_awaited(cluster, p) && lacks_line(p));
        // The two lines may prefer different nodes, each of which would start the group.
        let (key, key_id) = (group.key(), ResourceId::of(&group.spec.resources[0]));
        let redefines = |p: &&Peer| {
            self.leaves_start_to(cluster, p, key) && lacks_line(p) && p.file.layout.listed.contains(key_id, key)
        };
        let is_moving = |p: &Peer| p.alive && p.claims.get(key).is_some_and(Claim::is_moving);
        if let Some(peer) = cluster.peers.values().find(redefines)
            && !cluster.peers.values().any(is_moving)
        {
            let why = format!(
                "node {} has a newer haresources with a different line for it",
                peer.name
            );
            return Some(Obstacle::FileConflict(why));
        }
        let mut of_addition = None;
        for resource in resources {
            let id = ResourceId::of(resource);
            of_addition = of_addition.or(self.additions.obstacle(group, id));
            transient |= self.layout.outgoing.groups_of(id).next().is_some();
            for peer in cluster.peers.values().filter(|p| p.alive) {
                let Some(other) = self.rival(cluster, peer, group.key(), id) else {
                    continue;
                };
                if has_other_file(cluster, peer) {
                    return Some(Obstacle::FileConflict(format!(
                        "{} is in group {other} on node {}, which has a different haresources",
                        secret::hide(resource.name.as_str()),
                        peer.name
                    )));
                }
                transient = true;
            }
        }
        if of_addition.is_none()
            && let Some(host) = self.host_with_other_line(cluster, group)
        {
            return Some(Obstacle::FileConflict(format!(
                "the other groups of its preferred node are on node {}, which has a different haresources",
                host.name
            )));
        }
        of_addition.cloned().or(transient.then_some(Obstacle::Reloading))
    }

    /// The peer that has the family of an unowned line, and has the line in another form. It starts its own form as soon as
    /// this node reports the conflict.
    fn host_with_other_line<'a>(&self, cluster: &'a Cluster, group: &Group) -> Option<&'a Peer> {
        if !group.is_stopped() || cluster.peers.values().any(|p| p.alive && p.holds_or_gives(group.key())) {
            return None;
        }
        let has_other_form = |peer: &&Peer| {
            has_other_file(cluster, peer)
                && !self.is_line_on(peer, group)
                && (lists(cluster, peer, group) || has_regrouped(cluster, peer, group))
        };
        let family = families::family_of(cluster, group);
        let lines = || families::members(cluster, &family);
        let is_host = |peer: &&Peer| lines().any(|line| peer.holds(line.key()) && self.is_line_on(peer, line));
        let host = cluster.peers.values().filter(has_other_form).find(is_host)?;
        if lines().all(Group::is_stopped) {
            Some(host)
        } else {
            None
        }
    }

    /// Another group in which `peer` runs a resource of our group `key`, or is entitled to start it.
    fn rival<'a>(
        &self,
        cluster: &Cluster,
        peer: &'a Peer,
        key: &ResourceName,
        id: ResourceId,
    ) -> Option<&'a ResourceName> {
        let theirs = &peer.file.layout;
        let is_rival = |other: &&ResourceName| !self.layout.listed.contains(id, other);
        let has = |other: &ResourceName| peer.holds_or_gives(other);
        let mut listed = theirs.listed.groups_of(id).filter(is_rival);
        let mut outgoing = theirs.outgoing.groups_of(id).filter(is_rival);
        outgoing.find(|other| has(other)).or_else(|| {
            listed.find(|other| {
                !theirs.listed.contains(id, key) && (has(other) || self.leaves_start_to(cluster, peer, other))
            })
        })
    }

    /// The state of a peer's group that has this resource, but has another name than `key`.
    pub(crate) fn state_in_other_group<'a>(
        &self,
        cluster: &Cluster,
        peer: &'a Peer,
        key: &ResourceName,
        resource: &ResourceSpec,
    ) -> Option<&'a ClaimState> {
        let other = self.rival(cluster, peer, key, ResourceId::of(resource))?;
        peer.claims.get(other).map(|claim| &claim.state)
    }

    pub(crate) fn is_newer_on(&self, cluster: &Cluster, peer: &Peer) -> bool {
        (peer.file.rank, &peer.file.digest) > (self.rank, &cluster.digest)
    }

    /// True if no node holds the group `key`, and it is for `peer` to start it, because its file is newer than ours.
    fn leaves_start_to(&self, cluster: &Cluster, peer: &Peer, key: &ResourceName) -> bool {
        has_other_file(cluster, peer)
            && self.is_newer_on(cluster, peer)
            && cluster.will_serve(peer)
            && !peer.failed(key)
            && !is_held(cluster, key)
    }
}

pub(crate) fn note_contact(cluster: &mut Cluster, is_withdrawn: bool) {
    // A new core has not heard its peers yet, but they have not missed it unless it is late.
    if cluster.phase == Phase::Waiting && !is_withdrawn {
        return;
    }
    for peer in cluster.peers.values_mut() {
        let has_same_file =
            peer.has_reported && peer.file.digest == cluster.digest && peer.file.layout.outgoing.is_empty();
        let is_in_contact = peer.alive && peer.hears == Hears::Us && !is_withdrawn;
        peer.file.was_out_of_contact = !is_in_contact || (peer.file.was_out_of_contact && !has_same_file);
        if !is_in_contact {
            peer.file.out_of_contact_at = Some(cluster.clock.now());
        }
    }
}

/// Whether the peer holds groups of another file, and has had no time to describe them. It does so only when it hears
/// that our file differs.
fn is_description_awaited(cluster: &Cluster, peer: &Peer) -> bool {
    let is_recent = |at| !cluster.clock.has_passed(at + cluster.patience());
    has_other_file(cluster, peer)
        && peer.file.layout.listed.is_empty()
        && peer.claims.values().any(Claim::holds)
        && peer.file.out_of_contact_at.is_some_and(is_recent)
}

/// Whether the peer may have started a resource of ours under another file, without knowing that it is running here.
pub(crate) fn may_overlap(peer: &Peer) -> bool {
    peer.alive && peer.file.was_out_of_contact
}

/// Whether the peer's haresources has the group.
pub(crate) fn lists(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let first = ResourceId::of(&group.spec.resources[0]);
    !has_other_file(cluster, peer) || peer.file.layout.listed.contains(first, group.key())
}

/// Whether a planned move of the group has to wait for a reload, because the peer would not start it, or would start its
/// services without their storage. A peer that has our file on disk loads it for the move.
pub(crate) fn keeps_away(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    if !has_other_file(cluster, peer) || peer.file.has(&cluster.digest) {
        return false;
    }
    let listed = &peer.file.layout.listed;
    let lacks_storage = group
        .resources()
        .any(|r| r.is_storage() && !listed.has(ResourceId::of(r)));
    // What the peer has instead is taken to be the same storage with other arguments.
    has_regrouped(cluster, peer, group) || (lacks_storage && !listed.is_empty() && !peer.file.has_dropped)
}

/// True if a peer's file lacks the group, but may have its resources in another form. Waiting for that peer to start
/// the group would leave the resources down.
pub(crate) fn has_regrouped(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    if !has_other_file(cluster, peer) {
        return false;
    }
    let listed = &peer.file.layout.listed;
    let mut ids = group.resources().map(ResourceId::of);
    let has_group = listed.contains(ResourceId::of(&group.spec.resources[0]), group.key());
    !has_group && (peer.file.has_dropped || ids.any(|id| listed.has(id)))
}

/// True if a peer's file has none of the group's resources.
pub(crate) fn lacks_group(cluster: &Cluster, peer: &Peer, group: &Group) -> bool {
    let (listed, mut ids) = (&peer.file.layout.listed, group.resources().map(ResourceId::of));
    has_other_file(cluster, peer) && ids.all(|id| listed.groups_of(id).next().is_none())
}

fn confirmation(node: &NodeName, digest: &str) -> String {
    format!("{node}={}", digest.get(..SHORT_DIGEST).unwrap_or(digest))
}

pub(crate) fn is_held(cluster: &Cluster, key: &ResourceName) -> bool {
    let here = cluster
        .group_index(Some(key.as_str()))
        .is_some_and(|i| !cluster.groups[i].is_stopped());
    here || cluster.peers.values().any(|p| p.alive && p.holds(key))
}

/// When the wait for a peer's confirmation ends.
fn confirmed_by(cluster: &Cluster, peer: &Peer) -> Option<Instant> {
    let since = peer
        .file
        .unconfirmed
        .filter(|_| peer.alive && peer.can(Ability::ShareState))?;
    Some(since.max(cluster.serving_since) + cluster.patience())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    /// The files of a node that reloaded these lines at this time, with the message that it sends to a different peer.
    fn loaded(lines: &str, ms: u64) -> (Cluster, Files, Message) {
        let (mut cluster, mut files) = (cluster(lines), Files::default());
        cluster.digest = "an earlier file".to_owned();
        cluster.set_time(at(ms));
        files.load(&mut cluster, Digests::of(&file(lines)));
        let message = Message::new("resource")
            .with(DIGEST, cluster.digest.as_str())
            .with(LINES, files.line_digests())
            .with(LAYOUT, files.layout.write())
            .with(FILES, format!("{:x}", files.rank));
        (cluster, files, message)
    }

    #[test]
    fn a_resource_is_not_started_while_a_peer_has_it_in_another_group_or_may_start_it() {
        #[rustfmt::skip]
        let table = [
            // the file of b      loaded at  claims of b      conflict
            ("a web db\n",        9_000,     "",              false),
            ("a web\nb db\n",     1_000,     "",              false),
            ("a web\nb db\n",     1_000,     "db running 1",  true),
            ("b db\n",            9_000,     "",              true),
            ("b db\n",            9_000,     "db failed 1",   false),
            ("b web db\n",        9_000,     "",              true),
        ];
        for (row, (theirs, ms, claims, is_conflict)) in table.into_iter().enumerate() {
            let (mut cluster, mut files, _) = loaded("a web db\n", 5_000);
            b_claims(&mut cluster, claims);
            files.compare(&mut cluster, &node("b"), &loaded(theirs, ms).2);
            // The wait for a confirmation is over.
            cluster.set_time(at(60_000));
            let group = &cluster.groups[0];
            let obstacle = files.obstacle(&cluster, group, group.resources());
            assert_eq!(
                obstacle.map(|o| matches!(o, Obstacle::FileConflict(_))),
                is_conflict.then_some(true),
                "row {row}"
            );
        }
    }
}
