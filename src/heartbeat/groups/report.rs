//! External views of the groups: in heartbeat 3.0.6's terms, and for `cl_status`.

use super::cables::Cables;
use super::fencing::Fencing;
use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::hb3::Ability;
use super::holdings;
use super::manager::Groups;
use super::peer::{ClaimState, Peer};
use crate::view::{FailedView, GroupView, Notice};
use ha_base::ids::NodeName;
use ha_base::status::GroupState;
use ha_base::time::{Instant, Now, Wall};

impl Groups {
    /// The word for `cl_status rscstatus`.
    pub fn hold_word(&self) -> &'static str {
        holdings::word(&self.cluster, &self.moves)
    }

    pub fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> {
        [
            ("acquisitions", self.counts.acquisitions),
            ("takeovers", self.counts.takeovers),
            ("releases", self.counts.releases),
            ("failures", self.counts.failures),
            ("restarts", self.counts.restarts),
            ("addresses_lost", self.counts.addresses_lost),
            ("addresses_restored", self.counts.addresses_restored),
            ("foreign_announcements", self.counts.foreign_announcements),
            ("answered_takeovers", self.counts.answered_takeovers),
        ]
        .into_iter()
    }

    pub fn fencing(&self) -> &Fencing {
        &self.fencing
    }

    pub fn cables(&self) -> &Cables {
        &self.cables
    }

    pub fn notices(&self, now: Instant) -> Vec<Notice> {
        // For a stopped group, the readiness reason reports a faulty interface instead.
        let held = self.cluster.groups.iter().flat_map(Group::addresses_set);
        let mut notices = self.cables.notices(now, held);
        notices.extend(self.duplicates.notices(now));
        notices.extend(self.strays.notices(&self.cluster, now));
        notices.extend(self.unapplied_lines());
        notices
    }

    pub fn peer_differs(&self, node: &NodeName) -> Vec<String> {
        self.cluster
            .peers
            .get(node)
            .map(|p| p.differs.clone())
            .unwrap_or_default()
    }

    pub fn view(&self, now: Now) -> Vec<GroupView> {
        self.cluster
            .groups
            .iter()
            .map(|g| {
                let mut owners: Vec<NodeName> = self
                    .cluster
                    .peers
                    .values()
                    .filter(|p| p.alive && p.holds(g.key()))
                    .map(|p| p.name.clone())
                    .collect();
                if g.claim().is_some_and(|c| c.holds()) {
                    owners.insert(0, self.cluster.me.clone());
                }
                GroupView {
                    key: g.key().clone(),
                    resources: g.resources().map(|r| r.name.clone()).collect(),
                    preferred: g.spec.node.clone(),
                    here: g.word(),
                    owned_since: self.owned_since(g, owners.first(), now),
                    failed: self.failed(g),
                    owner_state: owners.first().map(|owner| self.state_on(g, owner)),
                    trouble: self.trouble(g),
                    lease: self.leases.of(g),
                    lease_filter: self
                        .leases
                        .of(g)
                        .filter(|l| !l.is_zero())
                        .and_then(|_| self.leases.length()?.lease_filter),
                    obstacle: self.obstacle(g).map(|obstacle| obstacle.to_string()),
                    owners,
                    since: now.mono - g.since,
                    unserved: g.place.unserved.map(|since| now.mono - since),
                    last: g.last_event().clone(),
                }
            })
            .collect()
    }

    /// Why this node is not starting a group that no live node runs, or is not continuing to start its own.
    fn obstacle(&self, group: &Group) -> Option<Obstacle> {
        let intent = match group.is_stopped() || group.is_leftover() {
            true if self.cluster.peers.values().any(|p| p.alive && p.holds(group.key())) => return None,
            true if self.cluster.giver_of(group).is_some() => Intent::Handover,
            true => Intent::Orphan,
            false if group.awaits_permit() => Intent::Script,
            false => return None,
        };
        let obstacle = gate::permit(self, group, intent).err()?;
        Some(self.inquiries.shown(group.key(), obstacle))
    }

    /// An attempt to start an unserved group does not count as serving it.
    pub(super) fn note_unserved(&mut self) {
        let now = self.cluster.clock.now();
        let (mut elsewhere, mut unreported) = (Vec::new(), Vec::new());
        for group in &mut self.cluster.groups {
            let runs_there = |p: &Peer| {
                let starts = p
                    .claims
                    .get(group.key())
                    .is_some_and(|c| c.state == ClaimState::Starting);
                p.alive && p.holds(group.key()) && !starts
            };
            let server = match group.is_running() {
                true => Some(self.cluster.me.clone()),
                false => self
                    .cluster
                    .peers
                    .values()
                    .find(|p| runs_there(p))
                    .map(|p| p.name.clone()),
            };
            let is_served = group.is_running() || self.cluster.peers.values().any(|p| p.runs(group));
            group.place.unserved = group.place.unserved.or(Some(now)).filter(|_| !is_served);
            // Local events are recorded separately.
            if let Some(other) = server
                .as_ref()
                .filter(|s| **s != self.cluster.me && group.place.server.as_ref() != Some(s))
            {
                // A peer that sends claims has already reported it.
                if self
                    .cluster
                    .peers
                    .get(other)
                    .is_some_and(|p| !p.can(Ability::SendClaims))
                {
                    unreported.push((group.key().clone(), other.clone()));
                }
                elsewhere.push(group.key().clone());
            }
            if server.is_some() {
                group.place.server = server;
            }
        }
        unreported
            .iter()
            .for_each(|(key, node)| self.cluster.note_owner(key, node));
        elsewhere
            .into_iter()
            .for_each(|key| self.strays.schedule(&self.cluster, key));
    }

    fn state_on(&self, group: &Group, owner: &NodeName) -> GroupState {
        let claim = match self.cluster.peers.get(owner) {
            None => group.claim(),
            Some(peer) => peer.claims.get(group.key()).cloned(),
        };
        match claim.map(|claim| claim.state) {
            Some(ClaimState::Starting) => GroupState::Starting,
            Some(ClaimState::Running) => GroupState::Running,
            Some(ClaimState::Stopping) => GroupState::Stopping,
            Some(ClaimState::Blocked) => GroupState::Blocked,
            Some(ClaimState::Failed) => GroupState::Failed,
            Some(ClaimState::Moving(_)) | None => GroupState::Stopped,
        }
    }

    fn trouble(&self, group: &Group) -> Option<FailedView> {
        let view = |node: &NodeName, at, why: &String| FailedView {
            node: node.clone(),
            at,
            why: Some(why.clone()),
            unready: false,
        };
        let here = group.trouble.as_ref().map(|t| view(&self.cluster.me, t.since, &t.why));
        let mut owners = self.cluster.peers.values().filter(|p| p.alive && p.holds(group.key()));
        here.or_else(|| {
            owners.find_map(|p| {
                let reason = p.reason(group)?;
                Some(view(&p.name, Wall(reason.failing?), &reason.why))
            })
        })
    }

    fn owned_since(&self, group: &Group, owner: Option<&NodeName>, now: Now) -> Option<Wall> {
        let owner = owner?;
        let claim = match self.cluster.peers.get(owner) {
            None => group.claim(),
            Some(peer) => peer.claims.get(group.key()).cloned(),
        };
        // A peer whose clock is ahead must not put the time in the future.
        claim.map(|c| Wall(c.stamp.min(now.wall.0)))
    }

    /// The nodes that could not start the group, this node first.
    fn failed(&self, group: &Group) -> Vec<FailedView> {
        let here = group.failures.current().map(|failure| FailedView {
            node: self.cluster.me.clone(),
            at: failure.at.wall,
            why: Some(failure.why.clone()),
            unready: false,
        });
        let unready = group.unready.as_ref().filter(|_| here.is_none() && group.is_stopped());
        let unready = unready.map(|u| FailedView {
            node: self.cluster.me.clone(),
            at: u.since,
            why: Some(u.why().to_owned()),
            unready: true,
        });
        let there = self.cluster.peers.values().filter(|p| p.alive && p.failed(group.key()));
        let there = there.map(|p| FailedView {
            node: p.name.clone(),
            at: Wall(p.claims.get(group.key()).map_or(0, |c| c.stamp)),
            why: p.reason(group).map(|reason| reason.why.clone()),
            unready: p.unready.contains(group.key()),
        });
        here.into_iter().chain(unready).chain(there).collect()
    }
}
