//! Values for the tests of single parts.

use crate::groups::execution::scripts::ScriptQueue;
use crate::groups::execution::sequencer;
use crate::groups::report;
use crate::groups::state::cluster::{Cluster, Phase};
use crate::groups::state::group::{Circumstances, Done, Group, find_dependencies};
use crate::groups::state::hb3::Dialect;
use crate::groups::state::obstacle::Permit;
use crate::groups::state::peer::read_claims;
use ha_base::ids::NodeName;
use ha_base::time::{Duration, Instant, Now, Wall};
use ha_conf::{HaCf, Haresources, ResourceSpec, ha_cf, haresources};
use ha_scripts::job::{Exit, Outcome};

pub fn at(ms: u64) -> Now {
    Now {
        mono: Instant::from_millis(ms),
        wall: Wall(ms / 1000),
    }
}

pub fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

pub fn outcome(exit: Exit, output: &str) -> Outcome {
    let (output, took) = (output.to_owned(), Duration::ZERO);
    Outcome { exit, output, took }
}

pub fn ha_cf(more: &str) -> HaCf {
    let text = format!("keepalive 500ms\ndeadtime 5\nauto_failback on\nnode a b\nbcast eth0\n{more}");
    ha_cf::parse("ha.cf".as_ref(), &text, &node("a")).value.unwrap()
}

pub fn file(text: &str) -> Haresources {
    haresources::parse("haresources".as_ref(), text, &[]).value.unwrap()
}

pub fn resources(words: &str) -> Vec<ResourceSpec> {
    file(&format!("a {words}\n")).groups.remove(0).resources
}

/// Node a at time 0, with these lines. Node b is active, and has reported that it holds nothing.
pub fn cluster(lines: &str) -> Cluster {
    let mut cluster = Cluster::new(at(0), node("a"), &ha_cf(""));
    let group = |spec| Group::new(spec, at(0).mono);
    cluster.groups = file(lines).groups.into_iter().map(group).collect();
    cluster.make_index();
    cluster.phase = Phase::Serving;
    let b = cluster.peers.get_mut(&node("b")).unwrap();
    (b.alive, b.active, b.has_reported, b.dialect) = (true, true, true, Dialect::CLAIMS);
    cluster
}

/// The state of the group on this node, as the status shows it.
pub fn word(group: &Group) -> &'static str {
    group.claim().as_ref().map(report::state).unwrap_or_default().as_str()
}

/// Sets the claims of node b, such as `web running 1`.
pub fn b_claims(cluster: &mut Cluster, claims: &str) {
    cluster.peers.get_mut(&node("b")).unwrap().claims = read_claims(claims).unwrap();
}

/// Starts group `i` with scripts that succeed.
pub fn run(cluster: &mut Cluster, i: usize) {
    let (group, scripts) = (&mut cluster.groups[i], &mut cluster.scripts);
    group.acquire(Permit::unchecked(), scripts, "test");
    while group.is_busy() {
        advance(group, scripts);
        group.job_ended(scripts, &outcome(Exit::Code(0), "running"), Circumstances::default());
    }
    scripts.orders.clear();
}

/// Takes the sequencer's next step for a group that has no siblings, behind a gate whose only rule is the grant.
pub fn advance(group: &mut Group, scripts: &mut ScriptQueue) -> Option<Done> {
    let graph = find_dependencies(std::slice::from_mut(group), true, &Default::default());
    let decisions = sequencer::decide(&graph, &[group.as_line()], &|_| false);
    for step in decisions.steps {
        group.take_step(scripts, step, Some(Permit::unchecked()));
    }
    if decisions.released.is_empty() {
        group.end_start(scripts.now.mono)
    } else {
        Some(group.end_release(scripts.now))
    }
}
