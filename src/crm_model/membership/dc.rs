//! The DC's role in a view: it chooses one member's CIB, distributes it, and then commits changes in sequence.

use super::candidate_cib::{self, Candidate};
use super::change::{Change, ChangeId, check_sum, fingerprint, is_sum_due};
use super::fragments::For;
use super::machine::Membership;
use super::mark::epochs;
use super::member::{AGAIN, copy_text, read_copy};
use super::node_state::{self, Seen};
use super::quorum::Quorum;
use super::types::{Action, Committed, Refused};
use crate::cib::{Cib, Edit, Element, Reach, Version};
use ha_base::ids::NodeName;
use ha_base::msg::{Message, Value};
use ha_base::time::Instant;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

/// The limits on unacknowledged commits, in number and in bytes. Further changes wait.
const WINDOW: usize = 64;
const WINDOW_BYTES: usize = 256 * 1024;
/// The number of commits resent at once to a member that has not acknowledged them. Heartbeat recovers from network
/// loss; this recovers what was lost when a process died.
const MOST_AGAIN: usize = 4;
/// The number of changes buffered per node while an earlier one is missing.
const HELD: usize = super::member::ON_THE_WAY;

type Outcome = Result<Committed, Refused>;

#[derive(Debug)]
enum Stage {
    /// Waiting for every member to report its CIB.
    Collecting,
    /// Fetching the chosen CIB from another member.
    Fetching { from: usize },
    /// The members are adopting and storing the chosen CIB. `synced` holds those that have finished, with the reports
    /// of newcomers.
    Giving {
        message: Message,
        synced: BTreeMap<usize, Option<Element>>,
    },
    /// The view is active and accepts changes.
    Open,
}

/// The outcome of a change.
#[derive(Debug)]
struct Settled {
    /// All members must acknowledge this commit before the sender gets its reply.
    after: u64,
    /// Enough members must have stored that commit, or the change is reported as failed.
    on_disk: bool,
    outcome: Outcome,
}

/// The changes of one node, in submission order.
#[derive(Debug, Default)]
struct Lane {
    next: u64,
    held: BTreeMap<u64, Change>,
    /// Results of changes, kept until the sender has received them. Each has the number of the commit that must be
    /// acknowledged first.
    results: BTreeMap<u64, Settled>,
}

impl Lane {
    /// Passes on the held changes that are next in order. `of` is any change of this lane.
    fn advance(&mut self, of: &ChangeId, waiting: &mut VecDeque<(ChangeId, Change)>) {
        while let Some(change) = self.held.remove(&self.next) {
            waiting.push_back((
                ChangeId {
                    number: self.next,
                    ..of.clone()
                },
                change,
            ));
            self.next = self.next.saturating_add(1);
        }
    }
}

#[derive(Debug)]
struct Logged {
    n: u64,
    message: Message,
    /// The text, if it is too long for the message.
    body: Option<String>,
}

#[derive(Debug)]
pub(super) struct Coordinator {
    stage: Stage,
    candidates: BTreeMap<usize, Candidate>,
    round: u64,
    n: u64,
    log: VecDeque<Logged>,
    acked: BTreeMap<usize, u64>,
    /// For each member, the commit up to which it has stored everything on disk.
    written: BTreeMap<usize, u64>,
    /// Members that could not write the CIB of this round.
    unwritten: BTreeSet<usize>,
    /// The last commit before the view became active.
    opened: u64,
    /// Results that are waiting for all members to acknowledge the given commit.
    answers: VecDeque<(u64, ChangeId)>,
    lanes: BTreeMap<(NodeName, u64), Lane>,
    waiting: VecDeque<(ChangeId, Change)>,
    /// The number of the first commit. The view is active once all members have acknowledged it and have
    /// delivered their earlier changes.
    first: Option<u64>,
    /// The last commit that recorded a node as down.
    recorded_down: u64,
    kept: Vec<String>,
    again_at: Instant,
}

impl Coordinator {
    pub fn new(now: Instant) -> Self {
        Self {
            stage: Stage::Collecting,
            candidates: BTreeMap::new(),
            round: 0,
            n: 0,
            log: VecDeque::new(),
            acked: BTreeMap::new(),
            written: BTreeMap::new(),
            unwritten: BTreeSet::new(),
            opened: 0,
            answers: VecDeque::new(),
            lanes: BTreeMap::new(),
            waiting: VecDeque::new(),
            first: None,
            recorded_down: 0,
            kept: vec![],
            again_at: now + AGAIN,
        }
    }

    fn is_open(&self) -> bool {
        matches!(self.stage, Stage::Open)
    }

    fn committed(&self) -> u64 {
        self.acked.values().copied().min().unwrap_or(0)
    }

    /// The time of the next retransmission.
    pub fn deadline(&self) -> Instant {
        if self.is_open() && self.log.is_empty() && self.first.is_none() {
            return Instant::NEVER;
        }
        self.again_at
    }

    pub fn body_of(&self, n: u64) -> Option<&str> {
        self.log.iter().find(|l| l.n == n)?.body.as_deref()
    }
}

impl Membership {
    fn coordinator(&mut self) -> Option<&mut Coordinator> {
        self.view.as_mut()?.coordinator.as_mut()
    }

    /// Whether this DC has recorded a node as down, and not all members have acknowledged that. They may have dropped
    /// this DC and formed a partition with that node, so the record must not be acted on yet.
    pub fn has_unconfirmed_fencing(&self) -> bool {
        let coordinator = self.view.as_ref().and_then(|view| view.coordinator.as_ref());
        coordinator.is_some_and(|c| c.committed() < c.recorded_down)
    }

    pub(super) fn on_claim(&mut self, now: Instant, from: usize, message: &Message) {
        let Some(candidate) = Candidate::read(message) else {
            return;
        };
        let Some(view) = &mut self.view else { return };
        let Some(coordinator) = &mut view.coordinator else {
            return;
        };
        match &coordinator.stage {
            Stage::Collecting => {}
            // The member missed our message.
            Stage::Giving { message, .. } => {
                let message = message.clone();
                return self.post(from, message);
            }
            Stage::Fetching { .. } | Stage::Open => return,
        }
        coordinator.candidates.insert(from, candidate);
        if !view.members.iter().all(|n| coordinator.candidates.contains_key(n)) {
            return;
        }
        let dc = view.dc;
        let candidates = coordinator.candidates.iter().map(|(n, c)| (*n, c));
        let winner = candidate_cib::winner(candidates, dc).expect("every member has sent a claim");
        if coordinator.candidates[&winner].fingerprint == coordinator.candidates[&dc].fingerprint {
            self.give(now, winner, None);
        } else {
            coordinator.stage = Stage::Fetching { from: winner };
            self.pull(now, winner, "mine".to_owned(), 0, For::Winner);
        }
    }

    /// The chosen CIB has arrived from the member that had it.
    pub(super) fn on_winner(&mut self, now: Instant, text: &str) {
        let Some(Stage::Fetching { from }) = self.coordinator().map(|c| &c.stage) else {
            return;
        };
        let from = *from;
        self.give(now, from, Some(text));
    }

    /// Adopts the chosen CIB and starts distributing it to all members.
    fn give(&mut self, now: Instant, winner: usize, text: Option<&str>) {
        let Some(coordinator) = self.coordinator() else { return };
        let candidates: Vec<Candidate> = coordinator.candidates.values().cloned().collect();
        let best = coordinator.candidates[&winner].clone();
        if let Some(text) = text {
            let Some((cib, recent)) = read_copy(text) else {
                let from = self.nodes.name(winner).clone();
                self.say(
                    log::Level::Error,
                    format!("the CIB of {from} cannot be read; waiting for a new view"),
                );
                return;
            };
            self.gave_way = self.put_in_place(cib, recent, best.lineage);
        }
        let view_mark = self.mark.view.max(best.mark.view);
        self.mark = best.mark.clone();
        self.mark.view = candidates.iter().map(|c| c.mark.view).fold(view_mark, u64::max);
        // A CIB committed with quorum may have a lower version than one changed without quorum, but versions must never
        // decrease.
        let highest = candidates.iter().map(|c| epochs(c.version)).max().unwrap_or_default();
        if highest > epochs(self.cib.version()) {
            self.cib.set_version(Version {
                admin_epoch: highest.0,
                epoch: highest.1.saturating_add(1),
                num_updates: 0,
            });
        }
        self.begin_round(now, best.lineage, |_, candidate| {
            candidate.lineage.is_none() || candidate.lineage != best.lineage
        });
    }

    /// Distributes this node's CIB to all members. `reports` selects the members whose history it lacks.
    fn begin_round(&mut self, now: Instant, lineage: Option<u64>, reports: impl Fn(usize, &Candidate) -> bool) {
        let text = copy_text(&self.cib, &self.recent);
        let Some(view) = &self.view else { return };
        if view.quorum == Quorum::Exclusive {
            self.mark.view = self.mark.view.max(view.number);
            if !self.mark.covers(&self.cib) {
                self.mark.commit = (view.number, view.coordinator.as_ref().map_or(0, |c| c.n));
                self.mark.version = epochs(self.cib.version());
            }
        }
        self.mark.remember(&self.recent);
        let Some(coordinator) = self.coordinator() else { return };
        coordinator.round += 1;
        coordinator.unwritten.clear();
        let (round, n) = (coordinator.round, coordinator.n);
        let reporters: Vec<usize> = coordinator
            .candidates
            .iter()
            .filter(|(n, c)| reports(**n, c))
            .map(|(n, _)| *n)
            .collect();
        let mut message = self
            .message("crm-sync")
            .with("round", round.to_string())
            .with("n", n.to_string())
            .with("version", self.cib.version().to_string())
            .with("fingerprint", fingerprint(&self.cib, &self.recent))
            .with("size", text.len().to_string())
            .with("mark", self.mark.to_text());
        if let Some(lineage) = lineage {
            message.set("lineage", Value::hex(lineage));
        }
        for reporter in reporters {
            message.push("report", Value::from(self.nodes.name(reporter).as_str()));
        }
        let Some(view) = &mut self.view else { return };
        view.member.served = Some(text);
        let Some(coordinator) = &mut view.coordinator else {
            return;
        };
        coordinator.again_at = now + AGAIN;
        coordinator.log.clear();
        coordinator.stage = Stage::Giving {
            message: message.clone(),
            synced: BTreeMap::new(),
        };
        self.post_all(message);
    }

    pub(super) fn on_synced(&mut self, now: Instant, from: usize, message: &Message) {
        let round = message.dec("round");
        let Some(coordinator) = self.coordinator() else { return };
        if round != Some(coordinator.round) {
            return;
        }
        let Stage::Giving { synced, .. } = &coordinator.stage else {
            // The first commit is in transit or lost, and will be resent from the log.
            return;
        };
        if synced.contains_key(&from) {
            return;
        }
        if message.get("disk") == Some("0") {
            coordinator.unwritten.insert(from);
        }
        if let Some(kept) = message.get("kept") {
            let kept = kept.to_owned();
            self.note_kept(from, &kept);
        }
        if message.get("size").is_none() {
            return self.one_more_synced(now, from, None);
        }
        match message.get("xml") {
            Some(text) => {
                let report = Element::parse(text).ok();
                self.one_more_synced(now, from, report);
            }
            None => self.fetch(now, from, message, For::Report),
        }
    }

    fn note_kept(&mut self, from: usize, kept: &str) {
        let Some((version, file)) = kept.split_once(' ') else {
            return;
        };
        let (name, now) = (self.nodes.name(from), self.cib.version());
        let text = format!(
            "the CIB of node {name}, version {version}, was replaced by the cluster's, version {now}; node {name} \
             saved the old one as {file}"
        );
        if let Some(coordinator) = self.coordinator().filter(|c| !c.kept.contains(&text)) {
            coordinator.kept.push(text);
        }
    }

    pub(super) fn one_more_synced(&mut self, now: Instant, from: usize, report: Option<Element>) {
        let Some(view) = &mut self.view else { return };
        let Some(coordinator) = &mut view.coordinator else {
            return;
        };
        let Stage::Giving { synced, .. } = &mut coordinator.stage else {
            return;
        };
        synced.insert(from, report);
        if !view.members.iter().all(|n| synced.contains_key(n)) {
            return;
        }
        let reports = std::mem::take(synced);
        coordinator.stage = Stage::Open;
        coordinator.opened = coordinator.n;
        coordinator.acked = view.members.iter().map(|n| (*n, coordinator.n)).collect();
        let on_disk = |n: &usize| !coordinator.unwritten.contains(n);
        coordinator.written = view
            .members
            .iter()
            .filter(|n| on_disk(n))
            .map(|n| (*n, coordinator.n))
            .collect();
        coordinator.again_at = now + AGAIN;
        let members = view.members.clone();
        let dc = view.dc;
        let mut claims = coordinator.candidates.values().map(|candidate| candidate.down.clone());
        let first_claim = claims.next().unwrap_or_default();
        let mut down_for_all = claims.fold(first_claim, |common, claim| &common & &claim);
        // What a minority writes can outlast a merge with a member that knows better. One of two nodes has no such peer.
        if !self.has_quorum() && self.nodes.count() > 2 {
            down_for_all.clear();
        }
        let Some(coordinator) = self.coordinator() else { return };
        let disks = coordinator.written.len();
        let durable = disks >= self.disks_needed();
        if let Some(view) = &mut self.view {
            view.durable = durable;
        }
        if !durable {
            self.say(
                log::Level::Error,
                "too few disks are writable; configuration changes will be lost if the nodes stop now",
            );
        }
        let seen: Vec<Seen> = (0..self.nodes.count())
            .filter_map(|n| {
                Some(Seen {
                    name: self.nodes.name(n).to_string(),
                    uuid: self.nodes.uuid(n)?.to_owned(),
                    member: members.contains(&n),
                    alive: self.nodes.is_alive(n),
                    left: self.nodes.has_left(n),
                    is_down_for_all: down_for_all.contains(self.nodes.name(n)),
                    report: reports.get(&n).cloned().flatten(),
                })
            })
            .collect();
        let change = Change {
            edits: node_state::edits(&self.cib, &seen),
            seen: Some((self.has_quorum(), self.nodes.uuid(dc).unwrap_or_default().to_owned())),
            ..Change::default()
        };
        self.commit(change, None, true);
        self.release();
    }

    /// Applies a change and sends it to the members. A change that has no effect is not sent, and is answered after the
    /// preceding commits.
    fn commit(&mut self, change: Change, id: Option<ChangeId>, first: bool) {
        let (before, down_before) = (self.cib.version(), node_state::down(&self.cib));
        let made = change.make(&mut self.cib);
        let durable = self.view.as_ref().is_none_or(|v| v.durable);
        let after = self.cib.version();
        let records_down = !node_state::down(&self.cib).is_subset(&down_before);
        let has_quorum_changed = (records_down || made == Ok(true)) && self.review_quorum();
        let quorum = self.quorum() == Quorum::Exclusive;
        let Some(coordinator) = self.coordinator() else { return };
        let outcome = match &made {
            Ok(_) => Ok(Committed { version: after, quorum }),
            Err(refusal) => Err(Refused::from(refusal.clone())),
        };
        let configuration = match made {
            Ok(configuration) if first || after != before => configuration,
            Ok(_) | Err(_) => {
                let n = coordinator.n;
                if let Some(id) = id {
                    coordinator.settle(id, n, false, outcome);
                } else if let Err(refused) = outcome {
                    self.say(
                        log::Level::Error,
                        format!("the state of the nodes could not be written: {refused}"),
                    );
                }
                // Without its first commit, a view does not become active, so nothing is planned from it.
                return;
            }
        };
        coordinator.n += 1;
        let (n, round) = (coordinator.n, coordinator.round);
        if first {
            coordinator.first = Some(n);
        }
        if records_down {
            coordinator.recorded_down = n;
        }
        let kept = std::mem::take(&mut coordinator.kept);
        if let Some(id) = id.clone() {
            coordinator.settle(id, n, configuration, outcome);
        }
        self.note_made(n, id.clone(), configuration);
        let mut message = self
            .message("crm-commit")
            .with("round", round.to_string())
            .with("n", n.to_string())
            .with("version", after.to_string());
        change.write_to(&mut message);
        if configuration || is_sum_due(&self.cib) {
            message.set("sum", check_sum(&self.cib, configuration));
        }
        if let Some(id) = &id {
            id.write_to(&mut message);
        }
        if first {
            message.set("first", "1");
            message.set("durable", if durable { "1" } else { "0" });
            for text in kept {
                message.push("kept", Value::from(text));
            }
        }
        let text = change.text();
        let blob = format!("c{n}");
        let body = Self::put_body(&mut message, &text, &blob).then_some(text);
        self.post_others(&message);
        if let Some(text) = &body {
            self.send_parts(None, &blob, text);
        }
        if let Some(coordinator) = self.coordinator() {
            coordinator.log.push_back(Logged {
                n,
                message: message.clone(),
                body,
            });
        }
        self.made(n, configuration, Reach::of(&change.edits));
        if first {
            self.first_commit_made(&message);
        }
        self.acknowledge(false);
        if has_quorum_changed {
            self.publish_quorum();
        }
    }

    /// Records that a lone node has gained or lost quorum. A view that is not open yet does so in its first commit.
    pub(super) fn publish_quorum(&mut self) {
        let word = if self.has_quorum() { "with" } else { "WITHOUT" };
        self.say(log::Level::Info, format!("this node continues alone, {word} quorum"));
        if self.coordinator().is_some_and(|c| c.is_open()) {
            let seen = Some((self.has_quorum(), self.uuid.clone()));
            self.commit(
                Change {
                    seen,
                    ..Change::default()
                },
                None,
                false,
            );
        }
    }

    pub(super) fn on_ack(&mut self, now: Instant, from: usize, message: &Message) {
        let (Some(n), round) = (message.dec("n"), message.dec("round")) else {
            return;
        };
        let Some(coordinator) = self.coordinator() else { return };
        if round != Some(coordinator.round) || !coordinator.is_open() || n > coordinator.n {
            return;
        }
        let written = coordinator.written.entry(from).or_insert(0);
        *written = message.dec("disk").unwrap_or(0).max(*written);
        let opened = coordinator.opened;
        let disks = coordinator.written.values().filter(|w| **w >= opened.max(1)).count();
        if let Some(acked) = coordinator.acked.get_mut(&from).filter(|a| **a < n) {
            *acked = n;
            coordinator.again_at = now + AGAIN;
            self.release();
        }
        if self.view.as_ref().is_some_and(|v| !v.durable) && disks >= self.disks_needed() {
            self.say(log::Level::Info, "enough disks are writable again");
            self.begin_round(now, self.lineage, |_, _| false);
        }
    }

    /// A member's CIB differs from the DC's: all members get a new copy.
    pub(super) fn on_resync(&mut self, now: Instant, from: usize) {
        if !self.coordinator().is_some_and(|c| c.is_open()) {
            return;
        }
        let name = self.nodes.name(from).clone();
        self.say(
            log::Level::Warn,
            format!("node {name}: its CIB differs from the DC's; sending a full copy"),
        );
        self.begin_round(now, self.lineage, |_, _| false);
    }

    /// Answers the changes that all members have acknowledged, and commits those that were waiting for the window.
    fn release(&mut self) {
        let mut told = vec![];
        let Some(coordinator) = self.coordinator() else { return };
        if !coordinator.is_open() {
            return;
        }
        let committed = coordinator.committed();
        while coordinator.log.front().is_some_and(|l| l.n <= committed) {
            coordinator.log.pop_front();
        }
        while coordinator.answers.front().is_some_and(|(n, _)| *n <= committed) {
            told.extend(coordinator.answers.pop_front().map(|(_, id)| id));
        }
        for id in told {
            self.tell_outcome(&id);
        }
        self.pump();
    }

    /// Lets the DC begin its work in a new view.
    pub(super) fn activate_as_dc(&mut self) {
        // A member that cannot deliver them in the time that heartbeat allows it must not prevent a failover.
        let is_overdue = self
            .view
            .as_ref()
            .is_some_and(|v| self.now >= v.since + self.settings.deadtime);
        if !is_overdue && !self.has_earlier_changes() {
            return;
        }
        let Some(coordinator) = self.coordinator() else { return };
        let committed = coordinator.committed();
        if coordinator.first.take_if(|n| *n <= committed).is_some() {
            let start_from = self.start_from();
            self.out.push(Action::Active { start_from });
        }
    }

    /// Whether the changes that the members had submitted before this view have been applied. They may record operations
    /// that the previous DC has ordered.
    fn has_earlier_changes(&self) -> bool {
        let Some(view) = &self.view else { return false };
        let Some(coordinator) = view.coordinator.as_ref().filter(|c| c.first.is_some()) else {
            return false;
        };
        coordinator.candidates.iter().all(|(n, candidate)| {
            let Some(last) = candidate.unanswered else { return true };
            let is_theirs = |node: &NodeName| node == self.nodes.name(*n);
            coordinator
                .lanes
                .iter()
                .any(|((node, _), lane)| is_theirs(node) && lane.next > last)
                && !coordinator
                    .waiting
                    .iter()
                    .any(|(id, _)| is_theirs(&id.node) && id.number <= last)
        })
    }

    fn tell_outcome(&mut self, id: &ChangeId) {
        let needed = self.disks_needed();
        let Some(coordinator) = self.coordinator() else { return };
        let lane = coordinator.lanes.get(&(id.node.clone(), id.life));
        let Some(settled) = lane.and_then(|l| l.results.get(&id.number)) else {
            return;
        };
        let (mut outcome, after) = (settled.outcome.clone(), settled.after);
        if settled.on_disk && outcome.is_ok() {
            let members = coordinator.acked.keys();
            let missing = members.filter(|m| coordinator.written.get(m).is_none_or(|w| *w < after));
            let missing: Vec<usize> = missing.copied().collect();
            if coordinator.acked.len() - missing.len() < needed {
                outcome = Err(self.not_on_disk(&missing));
            }
        }
        let mut message = self.message("crm-done");
        id.write_to(&mut message);
        match outcome {
            Ok(Committed { version, quorum }) => {
                message.set("version", version.to_string());
                message.set("quorum", if quorum { "1" } else { "0" });
            }
            Err(Refused { code, text }) => {
                message.set("code", code.to_string());
                message.set("text", text);
            }
        }
        if let Some(to) = self.nodes.find(&id.node) {
            self.post(to, message);
        }
    }

    fn not_on_disk(&self, missing: &[usize]) -> Refused {
        let names: Vec<&str> = missing.iter().map(|n| self.nodes.name(*n).as_str()).collect();
        let names = names.join(", ");
        Refused {
            code: Refused::NOT_ON_DISK,
            text: format!(
                "the change is in effect, but {names} could not write it to disk, so it will be \
                 lost if the nodes stop now. \
                     Free some disk space; the write is retried automatically"
            ),
        }
    }

    pub(super) fn on_submit(&mut self, now: Instant, from: usize, message: &Message) {
        let (Some(id), Some(first)) = (ChangeId::of(message), message.dec("first")) else {
            return;
        };
        let Some(coordinator) = self.coordinator() else { return };
        if !coordinator.is_open() {
            return;
        }
        let committed = coordinator.committed();
        let lane = coordinator.lanes.entry((id.node.clone(), id.life)).or_default();
        lane.next = lane.next.max(first);
        lane.results = lane.results.split_off(&first);
        // The member no longer sends the changes that the held ones were waiting for.
        lane.held = lane.held.split_off(&lane.next);
        lane.advance(&id, &mut coordinator.waiting);
        self.pump();
        let Some(coordinator) = self.coordinator() else { return };
        let lane = coordinator.lanes.entry((id.node.clone(), id.life)).or_default();
        if id.number < lane.next {
            if lane.results.get(&id.number).is_some_and(|s| s.after <= committed) {
                self.tell_outcome(&id);
            }
            return;
        }
        if lane.held.contains_key(&id.number) || lane.held.len() >= HELD {
            return;
        }
        match message.get("xml") {
            Some(text) => {
                let change = Change::read(message, text);
                self.submitted(id, change.map_err(|e| e.to_string()));
            }
            None => {
                let why = For::Submit {
                    id,
                    message: Box::new(message.clone()),
                };
                self.fetch(now, from, message, why);
            }
        }
        self.release();
    }

    /// Handles a change whose text has arrived completely.
    pub(super) fn submitted(&mut self, id: ChangeId, change: Result<Change, String>) {
        let Some(coordinator) = self.coordinator() else { return };
        if !coordinator.is_open() {
            return;
        }
        let n = coordinator.n;
        let lane = coordinator.lanes.entry((id.node.clone(), id.life)).or_default();
        if id.number < lane.next {
            return;
        }
        match change {
            Ok(change) => {
                lane.held.insert(id.number, change);
            }
            Err(why) => {
                // An empty placeholder keeps the sequence intact.
                lane.held.insert(id.number, Change::default());
                let refused = Refused {
                    code: Refused::UNREADABLE,
                    text: format!("the change cannot be read: {why}"),
                };
                let settled = Settled {
                    after: n,
                    on_disk: false,
                    outcome: Err(refused),
                };
                lane.results.insert(id.number, settled);
            }
        }
        lane.advance(&id, &mut coordinator.waiting);
        self.pump();
    }

    /// Commits waiting changes while the window has room.
    fn pump(&mut self) {
        loop {
            let Some(coordinator) = self.coordinator() else { return };
            let bytes: usize = coordinator
                .log
                .iter()
                .filter_map(|l| Some(l.body.as_ref()?.len()))
                .sum();
            if !coordinator.is_open() || coordinator.log.len() >= WINDOW || bytes >= WINDOW_BYTES {
                return;
            }
            let Some((id, change)) = coordinator.waiting.pop_front() else {
                return;
            };
            // An earlier DC may have committed it already.
            let quorum = self.quorum() == Quorum::Exclusive;
            let before = self.recent.find(&id).map(|done| (done.version, done.configuration));
            // Repeating a status change out of order would undo the later one.
            let is_of_status = || change.edits.iter().all(Edit::is_of_status);
            let overtaken = || self.recent.successor(&id).filter(|_| is_of_status());
            let before = before.or_else(|| overtaken().map(|done| (done.version, false)));
            let Some(coordinator) = self.coordinator() else { return };
            match before {
                Some((version, configuration)) => {
                    let n = coordinator.n;
                    coordinator.settle(id, n, configuration, Ok(Committed { version, quorum }));
                }
                None => match self.keep_own_facts(change) {
                    Ok(change) => {
                        self.commit(change, Some(id), false);
                        self.restore_members();
                    }
                    Err(refused) => {
                        let Some(coordinator) = self.coordinator() else { return };
                        coordinator.settle(id, coordinator.n, false, Err(refused));
                    }
                },
            }
            self.tell_idle();
        }
    }

    /// The edits that recreate what a CIB lacks of the members. The policy would assume that such a node runs nothing.
    pub(super) fn missing_members(&self, cib: &Cib) -> Vec<Edit> {
        let seen = |&n: &usize| {
            let uuid = self.nodes.uuid(n).filter(|uuid| node_state::is_missing(cib, uuid))?;
            Some(Seen {
                name: self.nodes.name(n).to_string(),
                uuid: uuid.to_owned(),
                member: true,
                alive: true,
                left: false,
                is_down_for_all: false,
                report: None,
            })
        };
        let missing: Vec<Seen> = self.view.iter().flat_map(|v| &v.members).filter_map(seen).collect();
        node_state::edits(cib, &missing)
    }

    fn restore_members(&mut self) {
        let edits = self.missing_members(&self.cib);
        if !edits.is_empty() {
            self.commit(
                Change {
                    edits,
                    ..Change::default()
                },
                None,
                false,
            );
        }
    }

    /// Sends the answers that need no further acknowledgement.
    fn tell_idle(&mut self) {
        let mut told = vec![];
        let Some(coordinator) = self.coordinator() else { return };
        let committed = coordinator.committed();
        while coordinator.answers.front().is_some_and(|(n, _)| *n <= committed) {
            told.extend(coordinator.answers.pop_front().map(|(_, id)| id));
        }
        for id in told {
            self.tell_outcome(&id);
        }
    }

    pub(super) fn repeat_as_dc(&mut self, now: Instant) {
        let Some(view) = &mut self.view else { return };
        let Some(coordinator) = &mut view.coordinator else {
            return;
        };
        if now < coordinator.again_at {
            return;
        }
        coordinator.again_at = now + AGAIN;
        let mut again: Vec<(usize, Message)> = vec![];
        match &coordinator.stage {
            Stage::Collecting | Stage::Fetching { .. } => {}
            Stage::Giving { message, synced } => {
                let missing = view.members.iter().filter(|n| !synced.contains_key(n));
                again.extend(missing.map(|n| (*n, message.clone())));
            }
            Stage::Open => {
                for (member, acked) in &coordinator.acked {
                    let missing = coordinator.log.iter().filter(|l| l.n > *acked).take(MOST_AGAIN);
                    again.extend(missing.map(|l| (*member, l.message.clone())));
                }
            }
        }
        let me = self.nodes.me();
        for (to, message) in again {
            // This node needs no retransmission: its own disk write will complete.
            if to != me || message.kind() == "crm-sync" {
                self.post(to, message);
            }
        }
    }

    /// The earliest time at which resources that lost nodes may still be running can be started.
    fn start_from(&self) -> Instant {
        let Some(view) = &self.view else { return self.now };
        let Some(coordinator) = &view.coordinator else {
            return self.now;
        };
        let outside = |n: &usize| !view.members.contains(n) && !self.nodes.has_left(*n);
        let kept_quorum = coordinator.candidates.values().all(|c| c.quorum);
        let mut from = view.since;
        for n in (0..self.nodes.count()).filter(outside) {
            let name = self.nodes.name(n);
            let together = coordinator.candidates.values().filter_map(|c| {
                let (_, ago) = c.apart.iter().find(|(node, _)| node == name)?;
                Some(view.since.as_millis().saturating_sub(ago.as_millis() as u64))
            });
            let together = Instant::from_millis(together.max().unwrap_or(view.since.as_millis()));
            // A node that notices its own loss of quorum does so within one keepalive interval of us.
            let gone = if (kept_quorum || !self.has_quorum()) && !self.nodes.is_headless(self.now, n) {
                together + self.settings.keepalive
            } else {
                together + self.settings.deadtime + self.settings.stop_margin
            };
            from = from.max(gone);
        }
        from
    }
}

impl Coordinator {
    fn settle(&mut self, id: ChangeId, after: u64, on_disk: bool, outcome: Outcome) {
        let lane = self.lanes.entry((id.node.clone(), id.life)).or_default();
        lane.results.entry(id.number).or_insert(Settled {
            after,
            on_disk,
            outcome,
        });
        self.answers.push_back((after, id));
    }
}
