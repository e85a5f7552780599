//! Groups whose service interface is down, has no carrier, or has lost the node's own address.
//!
//! The node is not ready for such a group. If it holds the group, it hands it over once another node has been fitter for
//! deadtime and still responds. Siblings are judged as if they were one line, and are handed over together. After the link has returned, the automatic failback waits longer with each flap.

use super::moves::Moves;
use super::{handover, repair};
use crate::groups::protection::fencing::Fencing;
use crate::groups::selection::replication::lag;
use crate::groups::selection::{candidates, siblings};
use crate::groups::state::cables::Cables;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::contact::Contact;
use crate::groups::state::disks::Lag;
use crate::groups::state::families;
use crate::groups::state::fitness::Fitness;
use crate::groups::state::group::{Group, Motive};
use crate::groups::state::hb3::Ability;
use crate::groups::state::peer::Peer;
use crate::groups::state::readiness::{self, Cause};
use crate::groups::state::say::names;
use ha_base::ids::NodeName;
use ha_base::link_health::{LISTEN_FOR, Link, SETTLE, Usage};
use ha_base::time::Instant;

pub(crate) fn check(cluster: &mut Cluster, cables: &Cables, contact: &Contact, fencing: &Fencing, moves: &mut Moves) {
    for f in 0..cluster.families.len() {
        let family = cluster.families[f].clone();
        let damage = assess(cluster, cables, &family);
        for &i in family.iter() {
            record(cluster, i, damage.as_ref(), moves.is_under_way());
        }
        if let Some(damage) = damage {
            let may_move = contact.withdrawal().is_none() && fencing.obstacle(cluster).is_none();
            hand_over_when_due(cluster, moves, &family, may_move, &damage);
        }
    }
}

/// The link faults of a family, apart from interfaces that its scripts may still set up.
struct Damage {
    why: String,
    fitness: Fitness,
    /// One of the groups that are running here has no link at all.
    has_dark_group: bool,
    accepted_lag: Lag,
}

fn assess(cluster: &mut Cluster, cables: &Cables, family: &[usize]) -> Option<Damage> {
    let groups = || families::members(cluster, family);
    let is_unused = groups().all(Group::is_stopped);
    let quiet_from = groups().fold(Instant::default(), |latest, g| match g.is_stopped() {
        true => latest.max(g.since + SETTLE),
        false if g.is_idle() || g.is_restoring() => latest,
        false => Instant::NEVER,
    });
    let (mut first_fault, mut dark, mut has_dark_group) = (None, 0, false);
    for &i in family {
        let fault = cables.fault(cluster.groups[i].addresses());
        let link = match &fault {
            // IPaddr sets an interface up if the address names it.
            Some(f) if f.is_down && (f.is_named || !begins_with_address(&cluster.groups[family[0]])) => {
                Link::NotSetUp(f.since)
            }
            Some(f) => Link::Dead(f.since),
            None if cables.are_known() => Link::Working,
            None => Link::Unknown,
        };
        let group = &mut cluster.groups[i];
        let is_running = group.is_running();
        if group.carrier.health.is_fault(
            link,
            Usage {
                is_unused,
                is_running,
                quiet_from,
            },
        ) {
            let own = cables.count_dark(group.addresses());
            dark += own;
            has_dark_group |= is_running && own == group.addresses().count();
            first_fault = first_fault.or(fault);
        }
    }
    let fault = first_fault?;
    // Clients may go on writing through a bare interface.
    let is_bare = |address| {
        cables
            .fault(std::iter::once(address))
            .is_some_and(|fault| fault.is_bare)
    };
    let is_reachable = families::members(cluster, family)
        .flat_map(Group::addresses)
        .any(is_bare);
    let accepted_lag = if has_dark_group && !is_reachable {
        lag::after_network_loss(
            cluster,
            families::members(cluster, family),
            Some(cables.onset(&fault, cluster.deadtime)),
        )
    } else {
        Lag::Dependent
    };
    Some(Damage {
        why: fault.to_string(),
        accepted_lag,
        fitness: Fitness::of_links(
            dark,
            families::members(cluster, family).flat_map(Group::addresses).count(),
        ),
        has_dark_group,
    })
}

fn begins_with_address(group: &Group) -> bool {
    group.spec.resources.first().is_some_and(|r| r.address().is_some())
}

fn record(cluster: &mut Cluster, i: usize, damage: Option<&Damage>, is_move_under_way: bool) {
    let (now, group) = (cluster.clock.now(), &mut cluster.groups[i]);
    let (is_stopped, is_running, carrier) = (group.is_stopped(), group.is_running(), &mut group.carrier);
    let Some(Damage { why, fitness, .. }) = damage else {
        if carrier.health.recover(now, cluster.deadtime) {
            (carrier.fitness, carrier.accepted, carrier.hand_over_at) = (Fitness::Ready, Fitness::Ready, None);
            readiness::clear(cluster, i, Cause::Link, LISTEN_FOR);
        }
        return;
    };
    carrier.health.fail(now);
    if std::mem::replace(&mut carrier.fitness, *fitness) != *fitness && is_running {
        group.failures.forget_retries_if_quiet(now);
        group.failures.end_pause(now);
    }
    let is_expected = !is_stopped || is_move_under_way;
    carrier.accepted = carrier
        .accepted
        .min(if is_expected { *fitness } else { Fitness::Ready });
    readiness::set(cluster, i, Cause::Link, why);
}

fn hand_over_when_due(cluster: &mut Cluster, moves: &mut Moves, family: &[usize], may_move: bool, damage: &Damage) {
    let held: Vec<usize> = (family.iter().copied().filter(|i| cluster.groups[*i].is_wanted_here())).collect();
    let groups: Vec<&Group> = families::members(cluster, &held).collect();
    let can_move = may_move
        && groups.iter().any(|g| g.is_running())
        && !siblings::is_stuck(cluster, groups[0])
        && (groups.iter()).all(|g| g.carrier.fitness > g.carrier.accepted && !moves.takes_away(g.key()));
    let to = can_move
        .then(|| fitter_node(cluster, &groups, damage))
        .flatten()
        .map(|peer| peer.name.clone());
    let earlier = groups.iter().find_map(|g| g.carrier.hand_over_at);
    let due = to
        .as_ref()
        .map(|_| earlier.unwrap_or(cluster.clock.now() + cluster.deadtime));
    for i in family {
        let group = &mut cluster.groups[*i];
        group.carrier.hand_over_at = due.filter(|_| group.is_wanted_here());
    }
    if let Some(to) = to
        && due.is_some_and(|due| cluster.clock.has_passed(due))
        && has_cleared_failures(cluster, &held, &to)
    {
        hand_over(cluster, moves, &held, to, damage);
    }
}

/// A node where a group has failed is worth the risk if a retry is due, and a group has no link here. It is compared again
/// when it has cleared its failures.
fn fitter_node<'a>(cluster: &'a Cluster, groups: &[&Group], damage: &Damage) -> Option<&'a Peer> {
    // Siblings that still have a link are not moved again and again.
    let is_harmless = groups.len() == 1 || damage.fitness == Fitness::Dark;
    let is_due =
        |g: &Group| g.failures.is_retry_due(&cluster.clock) && (is_harmless || !g.failures.has_retried_twice());
    candidates::best(cluster, groups, damage.accepted_lag, |peer, fitness| {
        let mut failed = groups.iter().filter(|g| peer.failure(g.key()).is_some()).peekable();
        let is_fitter = match failed.peek() {
            None => fitness < damage.fitness,
            Some(_) => {
                let may_try = peer.fitness.is_some() && failed.all(|g| is_due(g));
                may_try && damage.has_dark_group && fitness < Fitness::Dark
            }
        };
        is_fitter && cluster.is_informed_by(peer)
    })
}

/// Asks the node to do so, unless it has no failure of these lines.
fn has_cleared_failures(cluster: &mut Cluster, held: &[usize], to: &NodeName) -> bool {
    let Some(peer) = cluster.peers.get(to) else {
        return false;
    };
    let has_failed = |i: &usize| peer.failure(cluster.groups[*i].key()).is_some();
    let failed: Vec<usize> = held.iter().copied().filter(has_failed).collect();
    if !failed.is_empty() && !peer.is_probed {
        failed.iter().for_each(|i| repair::ask_to_retry(cluster, *i, to));
        cluster.probe(to);
    }
    failed.is_empty()
}

fn hand_over(cluster: &mut Cluster, moves: &mut Moves, held: &[usize], to: NodeName, damage: &Damage) {
    let why = &damage.why;
    let keys: Vec<_> = families::members(cluster, held).map(|g| g.key().clone()).collect();
    let report = format!("group {}: {why}; moving the group to node {to}", names(&keys));
    if cluster.peers.get(&to).is_some_and(|p| !p.can(Ability::ReadClaims)) {
        moves.give(cluster, keys, Some(to), damage.accepted_lag, why);
    } else if handover::release_for(cluster, held, &to, Motive::Fault, why) {
        held.iter()
            .for_each(|i| cluster.groups[*i].place.departure.accepted_lag = damage.accepted_lag);
    } else {
        return;
    }
    log::warn!("{report}");
    held.iter().for_each(|i| cluster.groups[*i].carrier.hand_over_at = None);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn newer_data_is_never_abandoned_for_a_bare_interface() {
        for (is_bare, expected) in [(false, Lag::Older), (true, Lag::Dependent)] {
            let mut cluster = cluster("a 10.0.0.1 drbddisk::r0 db\n");
            let mut cables = Cables::default();
            let bare = is_bare.then(|| "eth0".to_owned()).into_iter().collect();
            cables.set_stranded(at(0).mono, vec![("10.0.0.1".into(), "eth0".into())], Vec::new(), bare);
            run(&mut cluster, 0);
            let accepted = assess(&mut cluster, &cables, &[0]).map(|damage| damage.accepted_lag);
            assert_eq!(accepted, Some(expected), "bare: {is_bare}");
        }
    }

    #[test]
    fn an_interface_that_a_sibling_may_still_set_up_is_no_fault() {
        const ADDRESS: &str = "10.0.0.2/24/eth2";
        for (is_down, started, expected) in [
            (true, 1, None),
            (true, 2, Some(Fitness::Degraded(1))),
            (false, 1, Some(Fitness::Degraded(1))),
        ] {
            let (mut cluster, mut cables) = (cluster(&format!("a 10.0.0.1 web\na {ADDRESS}\n")), Cables::default());
            let down = is_down.then(|| "eth2".to_owned()).into_iter().collect();
            cables.set_stranded(at(0).mono, vec![(ADDRESS.into(), "eth2".into())], down, Vec::new());
            (0..started).for_each(|i| run(&mut cluster, i));
            let fitness = assess(&mut cluster, &cables, &[0, 1]).map(|damage| damage.fitness);
            assert_eq!(fitness, expected, "down: {is_down}, {started} started");
        }
    }
}
