//! A member's role in a view: it reports its CIB, adopts the chosen one, and then applies the DC's commits in order.

use super::candidate_cib::Candidate;
use super::change::{Change, ChangeId, Done, Recent, check_sum, fingerprint};
use super::fragments::For;
use super::machine::Membership;
use super::mark::{Mark, epochs};
use super::quorum::Quorum;
use super::types::Action;
use crate::cib::{Cib, Element, Reach};
use ha_base::msg::{Message, Value};
use ha_base::time::{Duration, Instant};
use std::collections::{BTreeMap, VecDeque};

/// The maximum number of unanswered changes that one node may have at the DC.
pub(super) const ON_THE_WAY: usize = 16;
/// The retransmission interval for unanswered messages.
pub(super) const AGAIN: Duration = Duration::from_millis(500);
/// The number of commits buffered while an earlier one is missing. It exceeds the DC's window.
const EARLY: usize = 128;
/// The maximum delay of the acknowledgement of a history entry.
const ACK_WITHIN: Duration = Duration::from_millis(100);

/// A member's progress in its view.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    /// The member has reported its CIB.
    Claimed,
    /// The DC has chosen a CIB; its text is being fetched.
    Copying { round: u64 },
    /// The chosen CIB has arrived and is being written to disk.
    Storing { round: u64 },
    /// The chosen CIB is on disk, and the DC has been told. `said` is resent until the first commit arrives.
    Synced { round: u64, said: Message },
    /// The first commit has been applied, so every member's history is in the CIB.
    Following { round: u64 },
}

#[derive(Debug)]
pub(super) struct Member {
    pub stage: Stage,
    /// This node's report, which is resent until the DC answers.
    pub candidate: Message,
    /// The DC's message about the chosen CIB, while its text is being fetched.
    sync: Option<Message>,
    /// The number of the last applied commit.
    pub applied: u64,
    /// Configuration commits that are not on disk yet, with their tokens.
    storing: VecDeque<(u64, u64)>,
    stored_for: Option<u64>,
    /// The last acknowledgement sent to the DC: the commits settled here, and those on disk here.
    acked: (u64, u64),
    /// When the delayed acknowledgement is due.
    pub ack_at: Instant,
    inbox: BTreeMap<u64, (Message, Option<String>)>,
    pub again_at: Instant,
    /// This node's CIB as text, for nodes that fetch it.
    pub served: Option<String>,
    pub report: Option<String>,
}

impl Member {
    pub fn new(candidate: Message, now: Instant) -> Self {
        Self {
            stage: Stage::Claimed,
            candidate,
            sync: None,
            applied: 0,
            storing: VecDeque::new(),
            stored_for: None,
            acked: (0, 0),
            ack_at: Instant::NEVER,
            inbox: BTreeMap::new(),
            again_at: now + AGAIN,
            served: None,
            report: None,
        }
    }

    fn round(&self) -> u64 {
        match &self.stage {
            Stage::Claimed => 0,
            Stage::Copying { round }
            | Stage::Storing { round }
            | Stage::Synced { round, .. }
            | Stage::Following { round } => *round,
        }
    }

    pub fn is_following(&self) -> bool {
        matches!(self.stage, Stage::Following { .. })
    }
}

/// The CIB and the recent changes as one text.
pub(super) fn copy_text(cib: &Cib, recent: &Recent) -> String {
    Element::new("copy")
        .holding(recent.to_element())
        .holding(cib.root().clone())
        .to_bare()
}

pub(super) fn read_copy(text: &str) -> Option<(Cib, Recent)> {
    let mut copy = Element::parse(text).ok()?;
    let cib = copy.children.pop()?;
    let recent = Recent::from_element(copy.child("recent")?);
    Some((Cib::exact_copy(cib)?, recent))
}

impl Membership {
    /// Handles the DC's message that names the chosen CIB.
    pub(super) fn on_sync(&mut self, now: Instant, message: Message) {
        let Some(round) = message.dec("round") else { return };
        let Some(view) = &mut self.view else { return };
        let member = &mut view.member;
        if round <= member.round() {
            // The DC has not received our answer.
            if let Stage::Synced { round: ours, said } = &member.stage
                && *ours == round
            {
                let said = said.clone();
                self.tell_dc(said);
            }
            return;
        }
        // The copy includes any commits that are still incomplete.
        self.fetches.retain(|_, f| !f.is_of_commit());
        let size = message.dec("size").unwrap_or(0);
        let wanted = message.get("fingerprint").unwrap_or_default().to_owned();
        member.stage = Stage::Copying { round };
        member.inbox.clear();
        member.storing.clear();
        member.sync = Some(message);
        let dc = view.dc;
        if dc == self.nodes.me() || wanted == fingerprint(&self.cib, &self.recent) {
            self.adopt(now, None);
        } else {
            self.pull(now, dc, format!("copy{round}"), size, For::Copy);
        }
    }

    /// Adopts the chosen CIB. `copy` is `None` if this node already has it.
    pub(super) fn adopt(&mut self, now: Instant, copy: Option<String>) {
        let Some(view) = &mut self.view else { return };
        let Some(sync) = view.member.sync.take() else { return };
        let round = view.member.round();
        let id = view.id;
        let mark = sync.get("mark").and_then(Mark::parse);
        let copied = copy.map(|text| read_copy(&text));
        let (Some(mark), false) = (mark, matches!(copied, Some(None))) else {
            view.member.stage = Stage::Claimed;
            return self.say(
                log::Level::Error,
                "the DC's copy of the CIB cannot be read; asking again",
            );
        };
        let mut kept = None;
        if let Some(Some((cib, recent))) = copied {
            kept = self.put_in_place(cib, recent, sync.hex("lineage"));
        }
        self.mark = mark;
        self.lineage = Some(id);
        self.complete = false;
        let Some(view) = &mut self.view else { return };
        view.member.applied = sync.dec("n").unwrap_or(0);
        view.member.acked = (view.member.applied, view.member.applied);
        if view.coordinator.is_none() {
            view.member.served = None;
        }
        let me = self.nodes.name(self.nodes.me()).as_str();
        let reports = sync
            .fields()
            .iter()
            .any(|f| f.name == "report" && f.value == Value::from(me));
        let mut said = self.message("crm-synced").with("round", round.to_string());
        if let Some(kept) = kept.or(self.gave_way.take()) {
            said.set("kept", kept);
        }
        if reports {
            let text = self.own_report().to_bare();
            Self::put_body(&mut said, &text, &format!("report{round}"));
            if let Some(view) = &mut self.view {
                view.member.report = Some(text);
            }
        }
        let token = self.store_if_new();
        let Some(view) = &mut self.view else { return };
        view.member.sync = Some(said);
        view.member.stage = Stage::Storing { round };
        view.member.stored_for = token;
        let applied = view.member.applied;
        view.member.storing.extend(token.map(|t| (applied, t)));
        if token.is_none_or(|t| t <= self.failed) {
            self.synced(now);
        }
    }

    /// Replaces this node's CIB. If the old configuration differs, it is saved, and its version and file name are
    /// returned.
    pub(super) fn put_in_place(&mut self, cib: Cib, recent: Recent, lineage: Option<u64>) -> Option<String> {
        let old = std::mem::replace(&mut self.cib, cib);
        self.recent = recent;
        let configuration = old.configuration() != self.cib.configuration();
        self.out.push(Action::CibChanged {
            configuration,
            reach: Reach::All,
        });
        // Two CIBs from the same view differ only by commits that were never confirmed to their senders.
        let related = lineage.is_some() && lineage == self.lineage;
        if !configuration || related || old.has_configuration_of(&self.cib) || epochs(old.version()) == (0, 0) {
            return None;
        }
        let me = self.nodes.name(self.nodes.me());
        let digest = crate::cib::document::digest(&old.stored());
        let name = format!("cib-{me}-{}-{}.xml", old.version(), &digest[..8]);
        let kept = format!("{} {name}", old.version());
        self.out.push(Action::KeepAside {
            name,
            cib: Box::new(old),
        });
        Some(kept)
    }

    pub(super) fn own_report(&self) -> Element {
        match &self.own {
            Some(report) => report.clone(),
            None => super::node_state::report(&self.cib, &self.uuid, self.history.as_ref(), false),
        }
    }

    /// Tells the DC whether the chosen CIB was written to this node's disk.
    fn synced(&mut self, now: Instant) {
        let Some(view) = &mut self.view else { return };
        let Some(mut said) = view.member.sync.take() else {
            return;
        };
        let round = view.member.round();
        if !view.member.storing.is_empty() {
            said.set("disk", "0");
            view.member.acked.1 = 0;
        }
        view.member.stage = Stage::Synced {
            round,
            said: said.clone(),
        };
        view.member.again_at = now + AGAIN;
        let (dc, report) = (view.dc, view.member.report.clone());
        let blob = said.get("blob").map(str::to_owned);
        self.tell_dc(said);
        if let (Some(blob), Some(report)) = (blob, report) {
            self.send_parts(Some(dc), &blob, &report);
        }
    }

    /// Handles a completed or failed disk write.
    pub(super) fn on_stored(&mut self, now: Instant) {
        let (written, settled) = (self.written, self.written.max(self.failed));
        let Some(view) = &mut self.view else { return };
        let member = &mut view.member;
        while member.storing.front().is_some_and(|(_, t)| *t <= written) {
            member.storing.pop_front();
        }
        if matches!(member.stage, Stage::Storing { .. }) && member.stored_for.is_some_and(|t| t <= settled) {
            self.synced(now);
        }
        self.acknowledge(false);
    }

    pub(super) fn on_commit(&mut self, now: Instant, message: Message) {
        let Some(n) = message.dec("n") else { return };
        let Some(view) = &mut self.view else { return };
        let member = &mut view.member;
        if message.dec("round") != Some(member.round())
            || !matches!(member.stage, Stage::Synced { .. } | Stage::Following { .. })
        {
            return;
        }
        if n <= member.applied {
            self.acknowledge(true);
            return;
        }
        if member.inbox.contains_key(&n) || member.inbox.len() >= EARLY {
            return;
        }
        let inline = message.get("xml").map(str::to_owned);
        let dc = view.dc;
        member.inbox.insert(n, (message.clone(), inline.clone()));
        if inline.is_none() {
            self.fetch(now, dc, &message, For::Commit { n });
        }
        self.follow();
    }

    pub(super) fn on_commit_body(&mut self, n: u64, text: String) {
        if let Some(entry) = self.view.as_mut().and_then(|v| v.member.inbox.get_mut(&n)) {
            entry.1 = Some(text);
        }
        self.follow();
    }

    /// Applies all commits that are complete and next in order.
    fn follow(&mut self) {
        let mut only_histories = true;
        loop {
            let Some(view) = &mut self.view else { return };
            let member = &mut view.member;
            let whole = member
                .inbox
                .first_entry()
                .filter(|e| Some(*e.key()) == member.applied.checked_add(1) && e.get().1.is_some());
            let Some((n, (message, text))) = whole.map(|e| e.remove_entry()) else {
                break;
            };
            let Some((configuration, reach)) = self.make_theirs(n, &message, &text.unwrap_or_default()) else {
                let ask = self.message("crm-resync");
                self.tell_dc(ask);
                return;
            };
            only_histories &= reach != Reach::All && message.get("first").is_none();
            self.made(n, configuration, reach);
            if message.get("first").is_some() {
                self.first_commit_made(&message);
            }
        }
        if !(only_histories && self.put_off_ack()) {
            self.acknowledge(false);
        }
    }

    /// Delays the acknowledgement of history entries, which the DC does not wait for. Every node reads all
    /// acknowledgements, so larger views batch more entries. Returns false once the batch is full.
    fn put_off_ack(&mut self) -> bool {
        let Some(view) = &mut self.view else { return false };
        let together = view.members.len().min(ON_THE_WAY) / 2;
        view.member.ack_at = view.member.ack_at.min(self.now + ACK_WITHIN);
        view.member.applied.saturating_sub(view.member.acked.0) < together as u64
    }

    /// Applies a commit from the DC. Returns `None` if the result differs from the DC's.
    fn make_theirs(&mut self, n: u64, message: &Message, text: &str) -> Option<(bool, Reach)> {
        if message.get("first").is_some()
            && let Some(view) = &mut self.view
        {
            view.durable = message.get("durable") != Some("0");
        }
        let wanted = message.get("version")?.parse().ok()?;
        let change = Change::read(message, text).ok()?;
        let configuration = change.make(&mut self.cib).ok()?;
        if self.cib.version() != wanted {
            return None;
        }
        if message
            .get("sum")
            .is_some_and(|sum| sum != check_sum(&self.cib, configuration))
        {
            return None;
        }
        self.note_made(n, ChangeId::of(message), configuration);
        Some((configuration, Reach::of(&change.edits)))
    }

    /// Records a change immediately after it was applied, on the DC and on every member.
    pub(super) fn note_made(&mut self, n: u64, id: Option<ChangeId>, configuration: bool) {
        if let Some(id) = id {
            self.recent.push(Done {
                id,
                version: self.cib.version(),
                configuration,
            });
        }
        let Some(view) = self.view.as_ref().filter(|_| configuration) else {
            return;
        };
        if view.quorum == Quorum::Exclusive && view.durable {
            self.mark.commit = (view.number, n);
            self.mark.version = epochs(self.cib.version());
        }
        self.mark.remember(&self.recent);
    }

    /// Notes that commit `n` has been applied to this node's CIB. It is on disk once its token is confirmed.
    pub(super) fn made(&mut self, n: u64, configuration: bool, reach: Reach) {
        self.out.push(Action::CibChanged { configuration, reach });
        let token = configuration.then(|| self.store());
        let Some(view) = &mut self.view else { return };
        view.member.applied = n;
        view.member.storing.extend(token.map(|t| (n, t)));
    }

    pub(super) fn first_commit_made(&mut self, message: &Message) {
        let Some(view) = &mut self.view else { return };
        let round = view.member.round();
        view.member.stage = Stage::Following { round };
        view.member.report = None;
        view.member.served = None;
        self.own = None;
        self.active = true;
        self.complete = true;
        for field in message.fields().iter().filter(|f| f.name == "kept") {
            if let Value::Text(bytes) = &field.value {
                let text = String::from_utf8_lossy(bytes).into_owned();
                self.say(log::Level::Warn, text);
            }
        }
        if self.view.as_ref().is_some_and(|v| v.dc != self.nodes.me()) {
            self.out.push(Action::Active { start_from: self.now });
        }
    }

    /// Acknowledges all settled commits: those applied in memory and, for the configuration, whose disk write has
    /// succeeded or failed. `disk` gives the commit up to which everything is on disk.
    pub(super) fn acknowledge(&mut self, again: bool) {
        let failed = self.failed;
        let Some(view) = &mut self.view else { return };
        let member = &mut view.member;
        member.ack_at = Instant::NEVER;
        if !matches!(member.stage, Stage::Synced { .. } | Stage::Following { .. }) {
            return;
        }
        let before = |entry: Option<&(u64, u64)>| entry.map_or(member.applied, |(n, _)| n.saturating_sub(1));
        let settled = before(member.storing.iter().find(|(_, token)| *token > failed));
        let written = before(member.storing.front());
        if settled > member.acked.0 || written > member.acked.1 || again {
            member.acked = (settled, written);
            let ack = self
                .message("crm-ack")
                .with("round", self.round().to_string())
                .with("n", settled.to_string())
                .with("disk", written.to_string());
            self.tell_dc(ack);
        }
    }

    fn round(&self) -> u64 {
        self.view.as_ref().map_or(0, |v| v.member.round())
    }

    /// Resends unanswered messages.
    pub(super) fn repeat_as_member(&mut self, now: Instant) {
        if self.view.as_ref().is_some_and(|v| now >= v.member.ack_at) {
            self.acknowledge(false);
        }
        let Some(view) = &mut self.view else { return };
        if now < view.member.again_at {
            return;
        }
        view.member.again_at = now + AGAIN;
        match &view.member.stage {
            Stage::Claimed => {
                let candidate = view.member.candidate.clone();
                self.tell_dc(candidate);
            }
            Stage::Synced { said, .. } => {
                let said = said.clone();
                self.tell_dc(said);
            }
            Stage::Copying { .. } | Stage::Storing { .. } | Stage::Following { .. } => {}
        }
    }

    pub(super) fn candidate(&self, now: Instant, members: &[usize]) -> Candidate {
        let apart = (0..self.nodes.count()).filter(|n| !members.contains(n));
        let apart = apart.map(|n| {
            let name = self.nodes.name(n).clone();
            let last = self.together.get(&name).copied().unwrap_or(self.started);
            (name, now - last)
        });
        Candidate {
            version: self.cib.version(),
            mark: self.mark.clone(),
            fingerprint: fingerprint(&self.cib, &self.recent),
            lineage: self.lineage.filter(|_| self.complete),
            quorum: self.had_quorum,
            unanswered: self.pending.back().map(|p| p.number),
            apart: apart.collect(),
            down: self.down_nodes(members),
        }
    }
}
