//! How the settings in ha.cf come into force. `tests/witness/change.pml` is the model.
//!
//! A node obeys its [`Agreement`], whatever ha.cf says. A node is *present* unless it is certain to start nothing.
//!
//! 1. When all present nodes want the same new settings, each stores them as its goal. The others become its *parties*,
//!    and its promises to them do not expire. It votes for no other node, because a reboot would undo its next step.
//! 2. When its parties have stored that goal, a node obeys it.
//! 3. When its parties have voted under the new settings, the change is complete.
//!
//! The protocol is switched off in one step, when no present node wants it. A node that has never had a lease has no
//! agreement. It obeys ha.cf, unless a peer is running without the protocol.

use super::Quorum;
use super::agreement::{Agreement, Change, Terms};
use ha_base::ids::NodeName;
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};

/// The heartbeat field with `WANTED GOAL`. It is omitted while both are the settings in force.
pub(in crate::messaging) const FIELD: &str = "hb_change";
/// The checksum that stands for no protocol.
const OFF: u64 = 0;
/// The interval at which an agreement is sent to the disk until it has been stored.
const STORE_EVERY: Duration = Duration::from_secs(2);

/// The checksums of a node's settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Position {
    in_force: u64,
    wanted: u64,
    goal: u64,
}

/// Parses the word at `index` of a heartbeat field.
fn parse_checksum(field: Option<&str>, index: usize) -> Option<u64> {
    let word = field?.split(' ').nth(index)?;
    u64::from_str_radix(word, 16).ok()
}

impl Position {
    /// Reads the two fields of a heartbeat.
    pub fn read(ballot: Option<&str>, change: Option<&str>) -> Self {
        let in_force = parse_checksum(ballot, 0).unwrap_or(OFF);
        Self {
            in_force,
            wanted: parse_checksum(change, 0).unwrap_or(in_force),
            goal: parse_checksum(change, 1).unwrap_or(in_force),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// This is answered with [`Negotiation::stored`].
    Store(Option<Box<Agreement>>),
    Obey(Option<Box<Terms>>),
}

impl Step {
    /// Stores the settings that `quorum` obeys.
    fn store(quorum: &Quorum, change: Option<Change>) -> Self {
        let unreliable = if change.is_none() {
            quorum.unreliable().cloned().collect()
        } else {
            Vec::new()
        };
        Self::Store(Some(Box::new(Agreement {
            terms: quorum.terms().clone(),
            change,
            unreliable,
        })))
    }
}

#[derive(Debug, Default)]
pub struct Negotiation {
    /// The settings in ha.cf.
    pub wanted: Option<Terms>,
    agreement: Option<Agreement>,
    /// The agreement that is being written, and when the request is repeated.
    storing: Option<(Option<Box<Agreement>>, Instant)>,
    /// Each node's last position, and until when the node counts as alive.
    positions: Map<NodeName, (Position, Instant)>,
}

fn checksum(terms: Option<&Terms>) -> u64 {
    terms.map_or(OFF, |terms| terms.checksum)
}

fn update_unreliable(agreement: &Agreement, quorum: &Quorum) -> Option<Step> {
    if agreement.change.is_some() || quorum.unreliable().eq(&agreement.unreliable) {
        return None;
    }
    Some(Step::store(quorum, None))
}

impl Negotiation {
    pub fn new(agreement: Option<Agreement>) -> Self {
        Self {
            agreement,
            ..Self::default()
        }
    }

    pub fn agreement(&self) -> Option<&Agreement> {
        self.agreement.as_ref()
    }

    /// Whether settings for addresses are on disk, or on their way there.
    pub fn has_address_terms(&self) -> bool {
        let pending = self.storing.iter().filter_map(|(agreement, _)| agreement.as_deref());
        pending.chain(&self.agreement).any(|agreement| {
            agreement.terms.settings.is_for_addresses() || agreement.goal().settings.is_for_addresses()
        })
    }

    /// This node's [`FIELD`].
    pub fn field(&self, quorum: Option<&Quorum>) -> Option<String> {
        let in_force = checksum(quorum.map(Quorum::terms));
        let wanted = checksum(self.wanted.as_ref());
        let goal = self.agreement().map_or(in_force, |agreement| agreement.goal().checksum);
        if wanted == in_force && goal == in_force {
            return None;
        }
        Some(format!("{wanted:x} {goal:x}"))
    }

    pub fn hear(&mut self, node: &NodeName, position: Position, until: Instant) {
        if let Some(known) = self.positions.get_mut(node) {
            *known = (position, until);
        } else {
            self.positions.insert(node.clone(), (position, until));
        }
    }

    fn live(&self, now: Instant, node: &NodeName) -> Option<Position> {
        let (position, until) = self.positions.get(node)?;
        if now < *until { Some(*position) } else { None }
    }

    pub fn is_alive(&self, now: Instant, node: &NodeName) -> bool {
        self.live(now, node).is_some()
    }

    /// Whether the node is alive, and obeys settings other than `terms`.
    pub fn differs(&self, now: Instant, node: &NodeName, terms: &Terms) -> bool {
        self.live(now, node)
            .is_some_and(|position| position.in_force != terms.checksum)
    }

    /// Whether the node is alive and has the same settings in ha.cf.
    pub fn wants_the_same(&self, now: Instant, node: &NodeName) -> bool {
        self.live(now, node)
            .is_some_and(|position| position.wanted == checksum(self.wanted.as_ref()))
    }

    /// The nodes that were last heard without the protocol, and without these settings in ha.cf.
    pub fn dissenters(&self) -> impl Iterator<Item = &NodeName> {
        self.wanted
            .iter()
            .flat_map(|wanted| &wanted.settings.nodes)
            .filter(move |node| self.dissents(node))
    }

    fn dissents(&self, node: &NodeName) -> bool {
        let Some((position, _)) = self.positions.get(node) else {
            return false;
        };
        position.in_force == OFF && position.wanted != checksum(self.wanted.as_ref())
    }

    /// Whether enough nodes are ready for a lease under `terms`, without a witness that has never been tried.
    fn has_majority(&self, now: Instant, terms: &Terms, is_ready: impl Fn(Position) -> bool) -> bool {
        let nodes = &terms.settings.nodes;
        let others = nodes.iter().filter(|node| self.live(now, node).is_some_and(&is_ready));
        others.count() >= nodes.len() / 2
    }

    /// Returns the next step, if there is one. `quorum` obeys the settings that are in force.
    pub fn step(&mut self, now: Instant, quorum: Option<&Quorum>) -> Option<Step> {
        let step = self.next_step(now, quorum)?;
        if let Step::Store(agreement) = &step {
            self.storing = Some((agreement.clone(), now + STORE_EVERY));
        }
        Some(step)
    }

    fn next_step(&self, now: Instant, quorum: Option<&Quorum>) -> Option<Step> {
        if let Some((agreement, retry_at)) = &self.storing {
            if now < *retry_at {
                return None;
            }
            return Some(Step::Store(agreement.clone()));
        }
        if quorum.is_some_and(Quorum::is_self_fencing) {
            return None;
        }
        if let Some(agreement) = &self.agreement
            && let Some(quorum) = quorum
        {
            self.finish(now, agreement, quorum)
                .or_else(|| self.begin(now, agreement, quorum))
                .or_else(|| update_unreliable(agreement, quorum))
        } else {
            self.follow_ha_cf(now, quorum)
        }
    }

    fn follow_ha_cf(&self, now: Instant, quorum: Option<&Quorum>) -> Option<Step> {
        let has_dissenters = self.dissenters().next().is_some();
        let terms = if has_dissenters { None } else { self.wanted.as_ref() };
        if terms != quorum.map(Quorum::terms) {
            return Some(Step::Obey(terms.cloned().map(Box::new)));
        }
        let quorum = quorum?;
        if !quorum.has_lease(now) {
            return None;
        }
        Some(Step::store(quorum, None))
    }

    /// Rule 1.
    fn begin(&self, now: Instant, agreement: &Agreement, quorum: &Quorum) -> Option<Step> {
        let wanted = self.wanted.as_ref();
        if wanted == Some(agreement.goal()) || !quorum.present(now).all(|node| self.wants_the_same(now, node)) {
            return None;
        }
        let Some(terms) = wanted else {
            return Some(Step::Store(None));
        };
        if !quorum.keeps_waiver(terms) && !self.has_majority(now, terms, |position| position.wanted == terms.checksum) {
            return None;
        }
        // A party is present until it is known to start nothing, so an earlier change loses none of its parties.
        let change = Change {
            terms: terms.clone(),
            parties: quorum.present(now).cloned().collect(),
        };
        Some(Step::store(quorum, Some(change)))
    }

    /// Rules 2 and 3.
    fn finish(&self, now: Instant, agreement: &Agreement, quorum: &Quorum) -> Option<Step> {
        let Change { terms, parties } = agreement.change.as_ref()?;
        if terms == quorum.terms() {
            if !quorum.parties_have_voted(now) {
                return None;
            }
            return Some(Step::store(quorum, None));
        }
        for node in quorum.present(now) {
            let has_stored = self
                .live(now, node)
                .is_some_and(|position| position.goal == terms.checksum);
            if parties.contains(node) && !has_stored {
                return None;
            }
        }
        if !quorum.keeps_waiver(terms) && !self.has_majority(now, terms, |position| position.goal == terms.checksum) {
            return None;
        }
        Some(Step::Obey(Some(Box::new(terms.clone()))))
    }

    /// Returns false unless this is the answer to the last [`Step::Store`].
    pub fn stored(&mut self, agreement: Option<Box<Agreement>>) -> bool {
        let is_awaited = self.storing.as_ref().is_some_and(|(pending, _)| *pending == agreement);
        if is_awaited {
            self.storing = None;
            self.agreement = agreement.map(|agreement| *agreement);
        }
        is_awaited
    }

    pub fn deadline(&self) -> Instant {
        self.storing.as_ref().map_or(Instant::NEVER, |(_, retry_at)| *retry_at)
    }
}
