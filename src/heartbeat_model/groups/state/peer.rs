//! This node's view of a peer's groups.

use super::disks::PeerDisks;
use super::fitness::Fitness;
use super::hb3::{Ability, Dialect};
use super::inspection::Inspection;
use super::peer_file::PeerFile;
use super::resource_id::ResourceId;
use super::service_files;
use ha_base::ids::{Generation, NodeName, ResourceName, Seq};
use ha_base::sorted::{Map, Set};
use ha_base::time::{Instant, Wall};
use std::borrow::Cow;

/// A node's report about one group. `Failed` is not a claim, and means that the node could not start the group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClaimState {
    Starting,
    Running,
    Stopping,
    /// A stop script failed, and the resource may still be running.
    Blocked,
    /// The group is reserved for this node, and no other node takes it.
    Moving(NodeName),
    Failed,
}

impl ClaimState {
    /// The name used in messages.
    pub fn word(&self) -> Cow<'static, str> {
        match self {
            Self::Starting => "starting".into(),
            Self::Running => "running".into(),
            Self::Stopping => "stopping".into(),
            Self::Blocked => "blocked".into(),
            Self::Moving(to) => format!("moving={to}").into(),
            Self::Failed => "failed".into(),
        }
    }
}

/// Whose heartbeats a node reports receiving.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Hears {
    /// It receives this node's heartbeats, or has not had time to yet.
    Us,
    OthersOnly,
    NoNode,
}

/// A claim, and when it was first made. The time is the claimer's wall clock, so both sides compare the same two
/// numbers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Claim {
    pub state: ClaimState,
    pub stamp: u64,
}

impl Claim {
    /// The claimer has released it for another node.
    pub fn is_moving(&self) -> bool {
        matches!(self.state, ClaimState::Moving(_))
    }

    pub fn is_for(&self, node: &NodeName) -> bool {
        matches!(&self.state, ClaimState::Moving(to) if to == node)
    }

    /// The claimer has the group, or may have it.
    pub fn holds(&self) -> bool {
        match self.state {
            ClaimState::Starting | ClaimState::Running | ClaimState::Stopping | ClaimState::Blocked => true,
            ClaimState::Moving(_) | ClaimState::Failed => false,
        }
    }
}

pub type Claims = Map<ResourceName, Claim>;

/// Formats `KEY STATE STAMP` for each group, in key order, separated by spaces.
pub fn write_claims<'a>(claims: impl Iterator<Item = (&'a ResourceName, Cow<'a, Claim>)>) -> String {
    let sorted: Map<_, _> = claims.collect();
    let words: Vec<String> = sorted
        .iter()
        .map(|(key, claim)| format!("{key} {} {:x}", claim.state.word(), claim.stamp))
        .collect();
    words.join(" ")
}

/// Returns `None` if the list is malformed.
pub fn read_claims(text: &str) -> Option<Claims> {
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    let mut claims = Claims::new();
    for triple in words.chunks(3) {
        let [key, state, stamp] = triple else { return None };
        let state = match *state {
            "starting" => ClaimState::Starting,
            "running" => ClaimState::Running,
            "stopping" => ClaimState::Stopping,
            "blocked" => ClaimState::Blocked,
            "failed" => ClaimState::Failed,
            other => ClaimState::Moving(other.strip_prefix("moving=")?.parse().ok()?),
        };
        claims.insert(
            key.parse().ok()?,
            Claim {
                state,
                stamp: u64::from_str_radix(stamp, 16).ok()?,
            },
        );
    }
    Some(claims)
}

#[derive(Debug)]
pub struct Peer {
    pub name: NodeName,
    pub alive: bool,
    /// The node's status is `active`, so it may be given groups.
    pub active: bool,
    /// The node has reported its groups since it started or returned.
    pub has_reported: bool,
    /// When the wait for its report began.
    pub silent_since: Instant,
    pub dialect: Dialect,
    /// The node uses fencing, and is not receiving our heartbeats.
    pub may_fence_us: bool,
    /// The quorum protocol does not allow the node to start anything.
    pub is_barred: bool,
    /// [`crate::groups::ownership::maintenance::apply`] derives this from our marks.
    pub is_in_standby: bool,
    /// The digests of its marks, if its version has any.
    pub marks: Option<String>,
    /// See [`super::common_settings`].
    pub settings: String,
    pub inspection: Inspection,
    /// See [`crate::groups::configuration::comparison`].
    pub compared: Option<u64>,
    pub service_files: service_files::Tree,
    pub disks: PeerDisks,
    /// When it was last declared dead.
    pub died_at: Option<Wall>,
    /// When it completed a clean shutdown, unless it has started again.
    pub stopped_at: Option<Wall>,
    pub hears: Hears,
    /// ipfail has found that it reaches fewer ping nodes than this node.
    pub has_fewer_ping_nodes: bool,
    /// The MAC addresses with which it answers for virtual IPs, if it answers only while it sends heartbeats.
    pub leased_at: Vec<String>,
    /// One of its messages is missing, and may still be retransmitted.
    pub has_gap: bool,
    /// An update to its claims was missed.
    pub incomplete: bool,
    /// The node is stopping, or has released everything.
    pub leaving: bool,
    /// It is about to reset itself for a failed stop.
    pub is_resetting: bool,
    /// The node has just joined, and the groups that prefer it should fail back (`auto_failback on`).
    pub failback_due: bool,
    pub newest: (Generation, Seq),
    /// When `newest` was received.
    pub newest_at: Instant,
    /// When it last responded after it had been declared dead.
    pub returned_at: Option<Instant>,
    /// The generation of its last daemon that sent claims.
    pub claimed_in: Option<Generation>,
    /// The same moment on its own clock, which also dates its claims.
    pub its_time: u64,
    /// We have asked the node to repeat its claims as a sign of life, and it has not done so yet.
    pub is_probed: bool,
    /// When it last did.
    pub answered_at: Option<Instant>,
    pub claims: Claims,
    /// The groups that it is not ready for. Its claims list them as failed.
    pub unready: Set<ResourceName>,
    /// Its fitness where its claims do not imply that. `None` for heartbeat 3.0.6, which does not retry in turn.
    pub fitness: Option<Map<ResourceName, Fitness>>,
    pub reasons: Vec<super::health::Reason>,
    /// See [`crate::groups::ownership::strays`].
    pub strays: Set<ResourceId>,
    pub occupied: Set<ResourceId>,
    /// The text of `claims`, so that unchanged text is not parsed again.
    pub claims_text: Option<String>,
    /// No move is in progress on the node.
    pub stable: bool,
    pub file: PeerFile,
}

impl Peer {
    pub fn new(name: NodeName) -> Self {
        Self {
            name,
            alive: false,
            active: false,
            has_reported: false,
            silent_since: Instant::default(),
            returned_at: None,
            claimed_in: None,
            dialect: Dialect::default(),
            may_fence_us: false,
            is_barred: false,
            is_in_standby: false,
            marks: None,
            settings: String::new(),
            inspection: Inspection::default(),
            compared: None,
            service_files: Default::default(),
            disks: PeerDisks::default(),
            died_at: None,
            stopped_at: None,
            hears: Hears::Us,
            has_fewer_ping_nodes: false,
            leased_at: Vec::new(),
            has_gap: false,
            incomplete: false,
            leaving: false,
            is_resetting: false,
            failback_due: false,
            newest: (Generation(0), Seq(0)),
            newest_at: Instant::default(),
            its_time: 0,
            is_probed: false,
            answered_at: None,
            claims: Claims::new(),
            unready: Set::new(),
            fitness: None,
            reasons: Vec::new(),
            strays: Set::new(),
            occupied: Set::new(),
            claims_text: None,
            stable: false,
            file: PeerFile::default(),
        }
    }

    pub fn can(&self, ability: Ability) -> bool {
        self.dialect.can(ability)
    }

    pub fn forget_claims(&mut self) {
        self.claims.clear();
        self.incomplete = false;
        self.unready.clear();
        self.fitness = None;
        self.reasons.clear();
        self.strays.clear();
        self.occupied.clear();
        self.is_resetting = false;
        self.inspection = Inspection::default();
        self.service_files = Default::default();
        self.claims_text = None;
    }

    /// An isolated node reserves for itself what it has released. While it receives nothing, it is not ready for those groups.
    pub fn void_own_reservations(&mut self) {
        for (key, claim) in self.claims.iter_mut().filter(|(_, claim)| claim.is_for(&self.name)) {
            claim.state = ClaimState::Failed;
            self.unready.insert(key.clone());
            self.claims_text = None;
        }
    }

    pub fn holds(&self, key: &ResourceName) -> bool {
        self.claims.get(key).is_some_and(Claim::holds)
    }

    /// Whether the node holds the group, or has released it for a node that has not taken it yet.
    pub fn holds_or_gives(&self, key: &ResourceName) -> bool {
        self.claims.get(key).is_some_and(|c| c.holds() || c.is_moving())
    }

    pub fn failed(&self, key: &ResourceName) -> bool {
        self.claims.get(key).is_some_and(|c| c.state == ClaimState::Failed)
    }

    /// The stamp of the group's failure on the node, unless the node is merely not ready for it.
    pub fn failure(&self, key: &ResourceName) -> Option<u64> {
        let claim = self.claims.get(key).filter(|c| c.state == ClaimState::Failed)?;
        (self.alive && !self.unready.contains(key)).then_some(claim.stamp)
    }

    /// The node may be given groups.
    pub fn can_serve(&self) -> bool {
        self.is_able() && !self.is_in_standby
    }

    /// The same, if it were not in standby.
    pub fn is_able(&self) -> bool {
        self.alive && self.active && !self.leaving && !self.is_barred
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn claims_read_back_as_written() {
        let mut claims = Claims::new();
        let states = [
            ClaimState::Starting,
            ClaimState::Running,
            ClaimState::Stopping,
            ClaimState::Blocked,
            ClaimState::Moving("n2".parse().unwrap()),
            ClaimState::Failed,
        ];
        for (i, state) in states.into_iter().enumerate() {
            claims.insert(
                format!("IPaddr::10.0.0.{i}").parse().unwrap(),
                Claim {
                    state,
                    stamp: i as u64 * 1000,
                },
            );
        }
        assert_eq!(
            read_claims(&write_claims(claims.iter().map(|(k, c)| (k, Cow::Borrowed(c))))),
            Some(claims)
        );
        assert_eq!(read_claims(""), Some(Claims::new()));
        for bad in ["a", "a running", "a flying 1", "a running xyz", "a moving= 1"] {
            assert_eq!(read_claims(bad), None, "{bad}");
        }
    }

    proptest! {
        #[test]
        fn any_text_is_read_without_panic(text in ".*") {
            let _ = read_claims(&text);
        }
    }
}
