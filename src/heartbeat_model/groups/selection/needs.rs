//! What the dependencies between lines mean for their ownership. The [`crate::groups::execution::sequencer`] starts nothing without what it
//! depends on. This module keeps a line from waiting here for something that is not going to come.

use crate::groups::execution::member::Member;
use crate::groups::execution::sequencer::Wait;
use crate::groups::execution::sequencer::graph::Item;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::families;
use crate::groups::state::group::{Group, Provider};
use crate::groups::state::place::Candidate;
use ha_base::ids::ResourceName;
use ha_conf::ResourceSpec;
use ha_conf::haresources::Role;

/// The earlier lines that the group needs, except those that `--force` has waived.
fn providers<'a>(cluster: &'a Cluster, group: &'a Group) -> impl Iterator<Item = (&'a Group, &'a Provider)> {
    let lines = group.providers.iter();
    let lines = lines.map(|provider| (&cluster.groups[provider.line], provider));
    lines.filter(|(line, _)| !group.place.waived.contains(line.key()))
}

fn runs_on_peer(cluster: &Cluster, line: &Group) -> bool {
    cluster.peers.values().any(|peer| peer.runs(line))
}

/// Whether another node has the line, or is to start it.
fn is_elsewhere(cluster: &Cluster, line: &Group) -> bool {
    if !line.is_stopped() || line.place.is_reserved_for(&cluster.me) {
        return false;
    }
    let is_for_peer = matches!(&line.place.candidate, Candidate::Node(node) if *node != cluster.me);
    is_for_peer || cluster.peers.values().any(|peer| peer.alive && peer.holds(line.key()))
}

/// Line `i` has failed. Once a service that it shares with its siblings is running, no retry may stop that, so it waits for
/// one quick retry.
pub(crate) fn hurry_for_shared_service(cluster: &mut Cluster, i: usize) {
    let graph = &cluster.graph;
    let family = families::family_of(cluster, &cluster.groups[i]);
    let is_on_sibling = |twin: &Item| twin.line.is_some_and(|line| line != i && family.contains(&line));
    let is_shared = |id: usize| graph.items[id].role == Role::Service && graph.twins(id).any(is_on_sibling);
    if graph.of_line(i).any(is_shared) {
        cluster.groups[i].failures.hurry_first_retry();
    }
}

/// Whether a shared service has to wait for that retry.
pub(crate) fn delays_shared_service(cluster: &Cluster, line: &Group) -> bool {
    let is_retry_near = line.is_stopped() && line.has_failed() && line.failures.awaits_hurried_retry(&cluster.clock);
    !line.place.is_new && (line.is_giving_up() || is_retry_near)
}

/// Whether a failure of the line keeps down what needs this part of it.
fn has_failed_for(cluster: &Cluster, line: &Group, need: &Provider) -> bool {
    if !line.is_stopped() {
        return line.members().up_to(&need.up_to).any(Member::is_missing);
    }
    let is_missing = line.has_failed() || line.is_kept_down() || line.place.missing_line.is_some();
    is_missing && !runs_on_peer(cluster, line)
}

/// Records the failed line for which each line stays down.
pub(crate) fn note_failures(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let failed = providers(cluster, &cluster.groups[i]).find(|(line, need)| has_failed_for(cluster, line, need));
        cluster.groups[i].place.missing_line = failed.map(|(line, _)| line.key().clone());
    }
}

/// The earlier line that the group needs, and that is not going to be on this node. A line of addresses that is placed here
/// although a peer is running the storage has been separated on purpose.
pub(crate) fn missing_line<'a>(cluster: &'a Cluster, group: &'a Group) -> Option<&'a ResourceName> {
    let is_absent = |(line, need): &(&Group, &Provider)| {
        let is_separated = need.is_for_addresses && group.is_stopped() && runs_on_peer(cluster, line);
        is_elsewhere(cluster, line) && !is_separated
    };
    let absent = || providers(cluster, group).find(is_absent).map(|(line, _)| line.key());
    group.place.missing_line.as_ref().or_else(absent)
}

/// Group `i` is about to be acquired.
pub(crate) fn accept_separation(cluster: &mut Cluster, i: usize) {
    let separated = providers(cluster, &cluster.groups[i]);
    let separated = separated.filter(|(line, need)| need.is_for_addresses && runs_on_peer(cluster, line));
    let keys: Vec<ResourceName> = separated.map(|(line, _)| line.key().clone()).collect();
    cluster.groups[i].place.waived.extend(keys);
}

/// A command with `--force` brings these lines here. They may start without the lines that stay behind.
pub(crate) fn waive(cluster: &mut Cluster, keys: &[ResourceName]) {
    for i in 0..cluster.groups.len() {
        if keys.contains(cluster.groups[i].key()) {
            let lines = providers(cluster, &cluster.groups[i]).map(|(line, _)| line.key());
            let waived: Vec<ResourceName> = lines.filter(|key| !keys.contains(key)).cloned().collect();
            cluster.groups[i].place.waived.extend(waived);
        }
    }
}

/// A waiver lasts while its line is on this node, and the other one is not. Call this only between moves.
pub(crate) fn end_waivers(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let mut waived = std::mem::take(&mut cluster.groups[i].place.waived);
        waived.retain(|key| !cluster.groups[i].is_stopped() && !cluster.group(key).is_some_and(Group::is_running));
        cluster.groups[i].place.waived = waived;
    }
}

/// Releases the lines that are waiting for one that is not going to be here.
/// If an edit has left the storage of a family on several nodes, it joins the first as soon as a service is waiting for
/// all of it.
pub(crate) fn release_stranded_lines(cluster: &mut Cluster) {
    for i in 0..cluster.groups.len() {
        let group = &cluster.groups[i];
        if group.providers.is_empty() || !group.is_wanted_here() {
            continue;
        }
        let is_waiting = matches!(group.wait, Some(Wait::Dependency(_)));
        if (is_waiting || is_awaited_storage(cluster, i))
            && let Some(key) = missing_line(cluster, group)
        {
            let why = format!("it needs group {key}");
            cluster.groups[i].release(&mut cluster.scripts, &why);
            cluster.decline_handover(i);
        }
    }
}

fn is_awaited_storage(cluster: &Cluster, i: usize) -> bool {
    let group = &cluster.groups[i];
    let awaits_it = |line: &Group| {
        let is_unowned = line.is_stopped() && matches!(line.place.candidate, Candidate::Node(_));
        is_unowned && line.providers.iter().any(|provider| provider.line == i)
    };
    group.ends_with_storage() && group.is_idle() && !group.is_paused && cluster.groups[i..].iter().any(awaits_it)
}

/// Adds the lines that need these, and all that the added lines need. The first `named` keys bring along only the lines that
/// end with storage for them.
pub(crate) fn add_tied_lines(cluster: &Cluster, keys: &mut Vec<ResourceName>, named: usize) {
    let mut next = 0;
    while let Some(key) = keys.get(next).cloned() {
        let needs_it = |line: &&Group| providers(cluster, line).any(|(provider, _)| *provider.key() == key);
        let needed = cluster
            .group(&key)
            .into_iter()
            .flat_map(|line| providers(cluster, line));
        let needed =
            needed.filter(|(line, need)| !need.is_for_addresses && (next >= named || line.ends_with_storage()));
        for line in cluster
            .groups
            .iter()
            .filter(needs_it)
            .chain(needed.map(|(line, _)| line))
        {
            if !keys.contains(line.key()) {
                keys.push(line.key().clone());
            }
        }
        next += 1;
    }
}

/// Whether another line needs something that group `i` has up, or prevents its release because it cannot be
/// stopped. The group had then better stay although it has failed.
pub(crate) fn is_needed(cluster: &Cluster, i: usize) -> bool {
    let group = &cluster.groups[i];
    let up = group.members().all().iter().filter(|member| member.is_settled());
    let mut users = users(cluster, group, up.map(|member| &member.spec));
    let is_stuck_on_it = |line: &Group| {
        let has_failed_to_stop = line.is_blocked() || (line.undone.is_some() && line.is_wanted_here());
        has_failed_to_stop && line.providers.iter().any(|provider| provider.line == i)
    };
    users.any(|(line, member)| line.key() != group.key() && member.is_working())
        || is_provider(cluster, i)
        || cluster.groups.iter().any(is_stuck_on_it)
}

/// A paused line that stays on this node, and that would be stopped with these lines.
pub(crate) fn paused_dependent<'a>(cluster: &'a Cluster, lines: &[&'a Group]) -> Option<&'a Group> {
    let stays =
        |other: &Group| other.is_frozen() && other.is_paused && lines.iter().all(|line| line.key() != other.key());
    if !cluster.groups.iter().any(stays) {
        return None;
    }
    let is_kept = |resource: &ResourceSpec| {
        cluster
            .groups
            .iter()
            .any(|other| stays(other) && other.uses(&resource.name))
    };
    let stopped = |line: &&'a Group| dependents(cluster, line, line.resources().filter(|resource| !is_kept(resource)));
    lines.iter().flat_map(stopped).find(|other| stays(other))
}

/// Whether group `i` has everything up that another line needs from it, and that line may still be started here.
fn is_provider(cluster: &Cluster, i: usize) -> bool {
    let members = cluster.groups[i].members();
    let is_met = |need: &Provider| need.line == i && members.up_to(&need.up_to).all(Member::is_settled);
    let needs_it = |line: &Group| line.providers.iter().any(is_met);
    let may_run_here = |line: &Group| {
        line.is_wanted_here() || (line.is_stopped() && !line.is_kept_down() && !is_elsewhere(cluster, line))
    };
    cluster.groups.iter().any(|line| needs_it(line) && may_run_here(line))
}

/// The resources that depend on these resources of the group, directly or not, each with its line.
fn users<'a, 'b>(
    cluster: &'a Cluster,
    group: &Group,
    resources: impl Iterator<Item = &'b ResourceSpec>,
) -> impl Iterator<Item = (&'a Group, &'a Member)> {
    let graph = &cluster.graph;
    let line = cluster.group_index(Some(group.key().as_str()));
    let roots = resources.filter_map(|resource| graph.find(line?, &resource.name));
    graph
        .users_of(roots.collect(), |_, _| true)
        .into_iter()
        .filter_map(move |id| {
            let item = &graph.items[id];
            let line = &cluster.groups[item.line?];
            let at = line.members().position(&item.resource.name)?;
            Some((line, &line.members().all()[at]))
        })
}

/// The other lines whose services would be stopped with these resources of the group. Those of a paused line may have been
/// started manually.
pub(crate) fn dependents<'a, 'b>(
    cluster: &'a Cluster,
    group: &'a Group,
    resources: impl Iterator<Item = &'b ResourceSpec>,
) -> impl Iterator<Item = &'a Group> {
    let serving = users(cluster, group, resources).filter(|(line, member)| member.may_serve() || line.is_kept_down());
    serving.map(|(line, _)| line).filter(|line| line.key() != group.key())
}

/// Whether the stop of these resources of the group would interrupt a running service, on its own line or on another.
pub(crate) fn have_working_user<'a>(
    cluster: &Cluster,
    group: &Group,
    resources: impl Iterator<Item = &'a ResourceSpec>,
) -> bool {
    let mut users = users(cluster, group, resources);
    users.any(|(line, member)| member.is_working() && line.listed_resources().contains(&member.spec))
}

/// A blocked line is left running when a resource that it depends on is restarted, unless it would lose its storage.
fn is_left_running(line: &Group, restarts_storage: bool) -> bool {
    line.is_blocked() && !line.is_paused && !restarts_storage
}

/// The other lines that a restart of the group from this position would have to stop.
pub(crate) fn interrupted_by_restart<'a>(
    cluster: &'a Cluster,
    group: &'a Group,
    from: usize,
) -> impl Iterator<Item = &'a Group> {
    let restarts_storage = group.resources().skip(from).any(ResourceSpec::is_storage);
    dependents(cluster, group, group.resources().skip(from))
        .filter(move |line| !is_left_running(line, restarts_storage))
}

/// A running service that an attempt to start these resources of the group would stop. Only a service that is on another
/// line too, or that `--force` has started, runs without what it needs.
pub(crate) fn disturbed_by_retry<'a, 'b>(
    cluster: &'a Cluster,
    group: &Group,
    resources: impl Iterator<Item = &'b ResourceSpec>,
) -> Option<&'a ResourceName> {
    let family = families::family_of(cluster, group);
    let is_up = |resource: &ResourceSpec| {
        let mut others = cluster.groups.iter().filter(|line| line.key() != group.key());
        others.any(|line| line.uses(&resource.name))
    };
    let down: Vec<&ResourceSpec> = resources.filter(|resource| !is_up(resource)).collect();
    let restarts_storage = down.iter().any(|resource| resource.is_storage());
    let is_sibling = |line: &Group| families::members(cluster, &family).any(|sibling| sibling.key() == line.key());
    let is_disturbed = |(line, member): &(&Group, &Member)| {
        let is_running = member.is_working() || line.is_blocked() || line.is_kept_down();
        let is_for_other_family = |other: &Group| other.uses(&member.spec.name) && !is_sibling(other);
        let is_stopped_for_it = is_running && !is_left_running(line, restarts_storage);
        is_stopped_for_it && is_sibling(line) && !cluster.groups.iter().any(is_for_other_family)
    };
    let (_, member) = users(cluster, group, down.into_iter()).find(is_disturbed)?;
    Some(&member.spec.name)
}
