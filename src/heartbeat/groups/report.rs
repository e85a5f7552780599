//! External views of the groups: in heartbeat 3.0.6's terms, and for `cl_status`.

use super::fencing::Fencing;
use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::manager::Groups;
use super::peer::ClaimState;
use super::{holdings, reload};
use crate::view::{FailedView, GroupView, Notice};
use ha_base::ids::NodeName;
use ha_base::status::GroupState;
use ha_base::time::{Instant, Now, Wall};

/// Counters of group events on this node.
#[derive(Debug, Default)]
pub(super) struct Counts {
    pub(super) acquisitions: u64,
    pub(super) takeovers: u64,
    pub(super) releases: u64,
    pub(super) failures: u64,
    pub(super) restarts: u64,
    pub(super) addresses_lost: u64,
    pub(super) addresses_restored: u64,
    pub(super) foreign_announcements: u64,
    /// Groups that were taken over although another host answered.
    pub(super) answered_takeovers: u64,
}

/// The word for `cl_status rscstatus`.
pub fn hold_word(groups: &Groups) -> &'static str {
    holdings::word(&groups.cluster, &groups.moves)
}

pub fn counts(groups: &Groups) -> impl Iterator<Item = (&'static str, u64)> {
    [
        ("acquisitions", groups.counts.acquisitions),
        ("takeovers", groups.counts.takeovers),
        ("releases", groups.counts.releases),
        ("failures", groups.counts.failures),
        ("restarts", groups.counts.restarts),
        ("addresses_lost", groups.counts.addresses_lost),
        ("addresses_restored", groups.counts.addresses_restored),
        ("foreign_announcements", groups.counts.foreign_announcements),
        ("answered_takeovers", groups.counts.answered_takeovers),
    ]
    .into_iter()
}

pub fn fencing(groups: &Groups) -> &Fencing {
    &groups.fencing
}

pub fn notices(groups: &Groups, now: Instant) -> Vec<Notice> {
    // For a stopped group, the readiness reason reports a faulty interface instead.
    let held = groups.cluster.groups.iter().flat_map(Group::addresses_set);
    let mut notices = groups.cables.notices(now, held);
    notices.extend(groups.duplicates.notices(now));
    notices.extend(groups.strays.notices(&groups.cluster, now));
    notices.extend(reload::unapplied_lines(&groups.cluster, &groups.files));
    notices
}

pub fn peer_differs(groups: &Groups, node: &NodeName) -> Vec<String> {
    groups
        .cluster
        .peers
        .get(node)
        .map(|p| p.differs.clone())
        .unwrap_or_default()
}

pub fn view(groups: &Groups, now: Now) -> Vec<GroupView> {
    groups
        .cluster
        .groups
        .iter()
        .map(|g| {
            let mut owners: Vec<NodeName> = groups
                .cluster
                .peers
                .values()
                .filter(|p| p.alive && p.holds(g.key()))
                .map(|p| p.name.clone())
                .collect();
            if g.claim().is_some_and(|c| c.holds()) {
                owners.insert(0, groups.cluster.me.clone());
            }
            GroupView {
                key: g.key().clone(),
                resources: g.resources().map(|r| r.name.clone()).collect(),
                preferred: g.spec.node.clone(),
                here: g.word(),
                owned_since: owned_since(groups, g, owners.first(), now),
                failed: failed(groups, g),
                owner_state: owners.first().map(|owner| state_on(groups, g, owner)),
                trouble: trouble(groups, g),
                lease: groups.leases.of(g),
                lease_filter: groups
                    .leases
                    .of(g)
                    .filter(|l| !l.is_zero())
                    .and_then(|_| groups.leases.length()?.lease_filter),
                obstacle: obstacle(groups, g).map(|obstacle| obstacle.to_string()),
                owners,
                since: now.mono - g.since,
                unserved: g.place.unserved.map(|since| now.mono - since),
                last: g.last_event().clone(),
            }
        })
        .collect()
}

/// Why this node is not starting a group that no live node runs, or is not continuing to start its own.
fn obstacle(groups: &Groups, group: &Group) -> Option<Obstacle> {
    let intent = match group.is_stopped() || group.is_leftover() {
        true if groups.cluster.peers.values().any(|p| p.alive && p.holds(group.key())) => return None,
        true if groups.cluster.giver_of(group).is_some() => Intent::Handover,
        true => Intent::Orphan,
        false if group.awaits_permit() => Intent::Script,
        false => return None,
    };
    let obstacle = gate::permit(groups, group, intent).err()?;
    Some(groups.inquiries.shown(group.key(), obstacle))
}

fn state_on(groups: &Groups, group: &Group, owner: &NodeName) -> GroupState {
    let claim = match groups.cluster.peers.get(owner) {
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

fn trouble(groups: &Groups, group: &Group) -> Option<FailedView> {
    let view = |node: &NodeName, at, why: &String| FailedView {
        node: node.clone(),
        at,
        why: Some(why.clone()),
        unready: false,
    };
    let here = group
        .trouble
        .as_ref()
        .map(|t| view(&groups.cluster.me, t.since, &t.why));
    let mut owners = groups
        .cluster
        .peers
        .values()
        .filter(|p| p.alive && p.holds(group.key()));
    here.or_else(|| {
        owners.find_map(|p| {
            let reason = p.reason(group)?;
            Some(view(&p.name, Wall(reason.failing?), &reason.why))
        })
    })
}

fn owned_since(groups: &Groups, group: &Group, owner: Option<&NodeName>, now: Now) -> Option<Wall> {
    let owner = owner?;
    let claim = match groups.cluster.peers.get(owner) {
        None => group.claim(),
        Some(peer) => peer.claims.get(group.key()).cloned(),
    };
    // A peer whose clock is ahead must not put the time in the future.
    claim.map(|c| Wall(c.stamp.min(now.wall.0)))
}

/// The nodes that could not start the group, this node first.
fn failed(groups: &Groups, group: &Group) -> Vec<FailedView> {
    let here = group.failures.current().map(|failure| FailedView {
        node: groups.cluster.me.clone(),
        at: failure.at.wall,
        why: Some(failure.why.clone()),
        unready: false,
    });
    let unready = group.unready.as_ref().filter(|_| here.is_none() && group.is_stopped());
    let unready = unready.map(|u| FailedView {
        node: groups.cluster.me.clone(),
        at: u.since,
        why: Some(u.why().to_owned()),
        unready: true,
    });
    let there = groups
        .cluster
        .peers
        .values()
        .filter(|p| p.alive && p.failed(group.key()));
    let there = there.map(|p| FailedView {
        node: p.name.clone(),
        at: Wall(p.claims.get(group.key()).map_or(0, |c| c.stamp)),
        why: p.reason(group).map(|reason| reason.why.clone()),
        unready: p.unready.contains(group.key()),
    });
    here.into_iter().chain(unready).chain(there).collect()
}
