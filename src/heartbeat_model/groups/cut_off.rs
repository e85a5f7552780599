//! What a node that is cut off ([`super::contact`]) does with the groups that it holds.
//!
//! After a stall, or while it is unplugged, it *withdraws*: it removes its addresses, and asks the peers for their groups
//! again. Its claims date from the time that it resumed, so with `auto_failback off`, a peer that took over has the older
//! claim. A daemon that replaces one that had sent no heartbeat for a deadtime counts as stalled.
//!
//! If it is isolated when it loses its last peer, it releases its groups, because that peer is probably taking them over.
//! It takes back those that are free when it is in contact again.

use super::cables::Cables;
use super::cluster::{Cluster, Phase};
use super::contact::{Contact, CutOff, Isolation};
use super::fencing::Fencing;
use super::group::{ADDRESS_SCRIPTS, Group};
use super::lease::Leases;
use super::place::NextOwner;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant};
use ha_conf::HaCf;

/// Evidence that arrives within this time after the last peer was declared dead belongs to the same event.
const SAME_EVENT: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct IsolationPolicy {
    /// The evidence that counts under `isolated_takeover`.
    counts: Isolation,
    release_until: Instant,
    /// The groups that this node held when it lost a peer. Those that it took from that peer are not released.
    held: Vec<ResourceName>,
}

impl IsolationPolicy {
    pub fn configure(&mut self, cf: &HaCf) {
        self.counts = Isolation {
            no_ping: !cf.isolated_takeover,
            no_carrier: !cf.serves_without_carrier,
        };
    }

    pub fn counted(&self, cluster: &Cluster, evidence: Isolation) -> Isolation {
        Isolation {
            no_ping: evidence.no_ping && self.counts.no_ping,
            no_carrier: evidence.no_carrier && self.counts.no_carrier && cluster.order.len() > 1,
        }
    }

    /// A peer that could have taken over has died.
    pub fn peer_died(&mut self, cluster: &Cluster) {
        self.release_until = cluster.clock.now() + cluster.deadtime.min(SAME_EVENT);
        let held = cluster.groups.iter().filter(|g| g.is_wanted_here());
        self.held = held.map(|g| g.key().clone()).collect();
    }

    pub fn release(&self, cluster: &mut Cluster, contact: &Contact, fencing: &Fencing) {
        let Some(cause) = contact.isolation() else { return };
        // With fencing, the other side resets this node before it starts anything.
        if cluster.clock.has_passed(self.release_until)
            || cluster.phase != Phase::Serving
            || cluster.has_live_peer()
            || fencing.unheard(cluster).is_some()
        {
            return;
        }
        // Withdrawn addresses are restored faster than a start would add them.
        let has_no_addresses = contact.withdrawal().is_some();
        let is_running = |g: &Group| {
            let mut scripts = g.resources().map(|r| r.script.as_str());
            g.is_wanted_here()
                && self.held.contains(g.key())
                && !(has_no_addresses && scripts.all(|script| ADDRESS_SCRIPTS.contains(&script)))
        };
        for group in cluster.groups.iter_mut().filter(|g| is_running(g)) {
            group.release(&mut cluster.scripts, &cause.to_string());
            group.place.next_owner = Some(NextOwner::ThisNode);
            group.place.wants_failback = group.spec.node == cluster.me;
        }
    }
}

pub(super) fn stalled(cluster: &mut Cluster, contact: &mut Contact, leases: &mut Leases, asleep: Duration) {
    leases.forget_renewals();
    if cluster.order.len() < 2 {
        return;
    }
    log::warn!(
        "node {}: resumed after {} ms; its groups may have failed over, so waiting for the peers before serving them again",
        cluster.me,
        asleep.as_millis()
    );
    contact.stalled(cluster.clock.now(), cluster.deadtime);
    withdraw(cluster, leases);
}

fn is_unplugged(cluster: &Cluster, cables: &Cables) -> bool {
    cables.are_unplugged() && !cluster.has_live_peer()
}

/// Called after a peer has died. If we are unplugged, clients cannot reach our addresses, and the peers have taken
/// them over unless they fence first.
pub(super) fn withdraw_if_unplugged(
    cluster: &mut Cluster,
    contact: &mut Contact,
    leases: &mut Leases,
    cables: &Cables,
    fencing: &Fencing,
) {
    let holds = cluster.groups.iter().any(|g| g.addresses_up().next().is_some());
    if cluster.phase == Phase::Serving
        && holds
        && is_unplugged(cluster, cables)
        && fencing.unheard(cluster).is_none()
        && contact.withdrawal().is_none()
    {
        log::info!(
            "node {}: no peer is reachable, and the interfaces are down or unplugged; removing the addresses until the link returns",
            cluster.me
        );
        contact.unplugged();
        withdraw(cluster, leases);
    }
}

pub(super) fn check_cable(cluster: &mut Cluster, contact: &mut Contact, leases: &mut Leases, cables: &Cables) {
    if contact.withdrawal() == Some(CutOff::Unplugged) && !is_unplugged(cluster, cables) {
        contact.plugged_in(cluster.clock.now(), cluster.deadtime);
        withdraw(cluster, leases);
    }
}

fn withdraw(cluster: &mut Cluster, leases: &mut Leases) {
    leases.drop_addresses(cluster);
    for group in &mut cluster.groups {
        group.renew_claim(cluster.clock.wall());
    }
    cluster.ask_again(|_| true);
}

pub(super) fn must_stay_withdrawn(cluster: &Cluster, contact: &Contact) -> bool {
    let all_reported = cluster.peers.values().all(|p| p.alive && p.has_reported);
    contact.must_wait(&cluster.clock, all_reported)
}

/// Restores and announces the addresses of the groups that no other node claims.
pub(super) fn serve_again(cluster: &mut Cluster, contact: &mut Contact) {
    if !contact.resume() {
        return;
    }
    log::info!(
        "node {}: resumed; serving the groups that no other node has",
        cluster.me
    );
    for group in cluster.groups.iter_mut().filter(|g| !g.place.contested) {
        group.announce(&mut cluster.scripts);
    }
}
