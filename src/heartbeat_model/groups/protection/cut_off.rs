//! What a node that is cut off ([`crate::groups::state::contact`]) does with the groups that it holds.
//!
//! After a stall, or while it is unplugged, it *withdraws*: it removes its addresses, and asks the peers for their groups
//! again. Its claims date from the time that it resumed, so with `auto_failback off`, a peer that took over has the older
//! claim. A daemon that replaces one that had sent no heartbeat for a deadtime counts as stalled.
//!
//! If it has lost its last peer and its network together, it releases its groups, because that peer is probably taking
//! them over. That needs stronger evidence than postponing a start does: the isolation must have begun with the peer's
//! silence, and must have lasted. The node takes back the groups that are free when it is in contact again.

use super::fencing::Fencing;
use super::lease::Leases;
use crate::groups::state::cables::Cables;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::contact::{Contact, CutOff, Isolation};
use crate::groups::state::group::{ADDRESS_SCRIPTS, Group};
use crate::groups::state::place::NextOwner;
use ha_base::ids::ResourceName;
use ha_base::time::{Duration, Instant, Wall};
use ha_conf::{HaCf, ResourceSpec};

/// The kernel reports a lost carrier up to this late.
const CARRIER_LATE: Duration = Duration::from_secs(1);
/// A shorter loss of the carrier stops nothing, unless deadtime is very short.
const CARRIER_BLIP: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(crate) struct IsolationPolicy {
    /// The evidence that counts under `isolated_takeover`.
    counts: Isolation,
    deadping: Duration,
    /// A ping node that has replied later than this after a peer's last heartbeat was not lost together with that peer.
    same_event: Duration,
    last_echo: Option<Instant>,
    no_carrier_since: Option<Instant>,
    /// When a peer that could take over was declared dead, which is a deadtime after its last heartbeat.
    died_at: Instant,
    /// The groups that this node held then. Those that it took from that peer are not released.
    held: Vec<ResourceName>,
}

impl IsolationPolicy {
    pub fn configure(&mut self, cf: &HaCf) {
        self.counts = Isolation {
            no_ping: !cf.isolated_takeover,
            no_carrier: !cf.serves_without_carrier,
        };
        (self.deadping, self.same_event) = (cf.deadping, (cf.keepalive * 3).min(cf.deadtime / 2));
    }

    /// Records the evidence that counts, and returns it.
    pub fn weigh(
        &mut self,
        cluster: &Cluster,
        now: Instant,
        last_echo: Option<Instant>,
        no_carrier: bool,
    ) -> Isolation {
        let no_carrier = no_carrier && self.counts.no_carrier && cluster.order.len() > 1;
        self.no_carrier_since = self.no_carrier_since.or(Some(now)).filter(|_| no_carrier);
        self.last_echo = last_echo.filter(|_| self.counts.no_ping);
        let no_ping = self.last_echo.is_some();
        Isolation { no_ping, no_carrier }
    }

    /// A peer has been declared dead. One in standby takes nothing over, unless an administrator ends the standby. That
    /// risk is accepted for storage only if its group is paused.
    pub fn peer_died(&mut self, cluster: &Cluster, is_in_standby: bool) {
        let held = cluster.groups.iter().filter(|g| g.is_wanted_here());
        let risks_data = |group: &Group| !group.is_paused && group.resources().any(ResourceSpec::is_storage);
        if is_in_standby && !held.clone().any(risks_data) {
            return;
        }
        self.died_at = cluster.clock.now();
        self.held = held.map(|g| g.key().clone()).collect();
    }

    /// The evidence that is strong enough to stop a running service.
    fn proof(&self, cluster: &Cluster) -> Option<CutOff> {
        let (clock, deadtime) = (&cluster.clock, cluster.deadtime);
        let no_ping = (self.last_echo)
            .is_some_and(|at| at + deadtime <= self.died_at + self.same_event && clock.has_passed(at + self.deadping));
        // No client can reach this node, so it is enough that the carrier was lost before the peer could take over.
        let no_carrier = (self.no_carrier_since).is_some_and(|at| {
            at <= self.died_at + CARRIER_LATE && clock.has_passed(at + CARRIER_BLIP.min(deadtime / 2))
        });
        (no_ping.then_some(CutOff::NoPing)).or(no_carrier.then_some(CutOff::NoCarrier))
    }

    pub fn release(&mut self, cluster: &mut Cluster, contact: &Contact, fencing: &Fencing) {
        // After a failed stop, a node that is stopping may serve for a long time yet.
        let may_serve = matches!(cluster.phase, Phase::Serving | Phase::Stopping);
        // With fencing, the other side resets this node before it starts anything.
        if !may_serve || cluster.has_live_peer() || fencing.unheard(cluster).is_some() {
            return;
        }
        let Some(cause) = self.proof(cluster) else { return };
        let held = std::mem::take(&mut self.held);
        // Withdrawn addresses are restored faster than a start would add them.
        let has_no_addresses = contact.withdrawal().is_some();
        let is_running = |g: &Group| {
            let mut scripts = g.resources().map(|r| r.script.as_str());
            g.is_wanted_here()
                && held.contains(g.key())
                && !(has_no_addresses && scripts.all(|script| ADDRESS_SCRIPTS.contains(&script)))
        };
        for group in cluster.groups.iter_mut().filter(|g| is_running(g)) {
            group.release(&mut cluster.scripts, &cause.to_string());
            group.place.departure.next_owner = Some(NextOwner::ThisNode);
        }
    }
}

pub(crate) fn stalled(cluster: &mut Cluster, contact: &mut Contact, leases: &mut Leases, asleep: Duration) {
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
    withdraw(cluster, leases, cluster.clock.wall());
}

fn is_unplugged(cluster: &Cluster, cables: &Cables) -> bool {
    cables.are_unplugged() && !cluster.has_live_peer()
}

/// Called after a peer has died. If we are unplugged, clients cannot reach our addresses, and the peers have taken
/// them over unless they fence first.
pub(crate) fn withdraw_if_unplugged(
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
        // A peer may receive these claims before this node has noticed that the link is back.
        withdraw(cluster, leases, Wall(u64::MAX));
    }
}

/// A carrier alone is no proof of contact, because the switch port may still be blocked.
pub(crate) fn check_cable(cluster: &mut Cluster, contact: &mut Contact, leases: &mut Leases, cables: &Cables) {
    if contact.withdrawal() == Some(CutOff::Unplugged)
        && !is_unplugged(cluster, cables)
        && contact.isolation().is_none()
    {
        contact.plugged_in(cluster.clock.now(), cluster.deadtime);
        withdraw(cluster, leases, cluster.clock.wall());
    }
}

fn withdraw(cluster: &mut Cluster, leases: &mut Leases, claims_from: Wall) {
    cluster.disks.was_absent(cluster.clock.now());
    leases.drop_addresses(cluster);
    for group in cluster.groups.iter_mut().filter(|g| !g.is_stopped()) {
        group.renew_claim(claims_from);
    }
    cluster.ask_again(|_| true);
}

pub(crate) fn must_stay_withdrawn(cluster: &Cluster, contact: &Contact) -> bool {
    let all_reported = cluster.peers.values().all(|p| p.alive && p.has_reported);
    contact.must_wait(&cluster.clock, all_reported)
}

/// Restores the addresses of the groups that no other node claims, and checks their services.
pub(crate) fn serve_again(cluster: &mut Cluster, contact: &mut Contact) {
    if !contact.resume() {
        return;
    }
    log::info!(
        "node {}: resumed; serving the groups that no other node has",
        cluster.me
    );
    for group in cluster.groups.iter_mut().filter(|g| !g.place.contested) {
        group.reclaim(&mut cluster.scripts);
    }
}
