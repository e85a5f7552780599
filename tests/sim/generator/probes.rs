//! The end of an ordinary schedule, which shows whether the cluster can still do its job. The lasting faults stay in force.
//!
//! 1. The administrator moves everything off the node that serves the first line.
//! 2. The main service fails on its node, and cannot be started there again.
//!
//! The usual invariants judge both. In addition, the move must be carried out if it is sure to succeed. If no other node
//! is able to take over, the status must have said so beforehand.

use super::ending::settle;
use crate::model::defect::Defect;
use crate::model::demand::{Demand, can_take};
use crate::model::layout::Role;
use crate::model::machine::{Machine, script_of};
use crate::model::{Config, Fault, Invariant, Sim};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;

/// A check that hangs shows nothing before its timeout.
const NOTICED_WITHIN: Duration = Duration::from_secs(60);
/// The usual time of a move.
const MOVED_WITHIN: Duration = Duration::from_secs(1);

pub fn run(sim: &mut Sim) -> Result<(), String> {
    settle(sim)?;
    for probe in [planned_move, irreparable_service] {
        if sim.findings.first_tolerated.is_none() {
            check_status(sim)?;
            probe(sim)?;
        }
    }
    Ok(())
}

/// The node whose daemon is serving the first line.
fn owner(sim: &mut Sim) -> Option<usize> {
    sim.observe(|_, world| {
        let is_owner = |node: &usize| {
            let machine = &world.machines[*node];
            machine.listens() && machine.serves(&world.layout(*node).lines[0])
        };
        world.nodes().find(is_owner)
    })
}

fn check_status(sim: &mut Sim) -> Result<(), String> {
    if unreported_problem(sim).is_some() {
        sim.run_for(NOTICED_WITHIN)?;
    }
    if let Some(what) = unreported_problem(sim) {
        sim.found(Invariant::SilentStatus.violated(what));
    }
    Ok(())
}

/// A node must report a problem if a line is down, or if no other node could take over.
fn unreported_problem(sim: &mut Sim) -> Option<String> {
    for node in 0..sim.config.nodes {
        let why = sim.observe(|_, world| {
            let machine = &world.machines[node];
            let mut lines = world.layout(node).lines.iter();
            let mut others = world.nodes().filter(|other| *other != node);
            if !machine.listens() || !machine.active {
                None
            } else if !lines.all(|line| world.machines.iter().any(|any| any.serves(line))) {
                Some("a line is down")
            } else if machine.occupied().next().is_some() && !others.any(|other| can_take(world, other)) {
                Some("no other node could take over")
            } else {
                None
            }
        });
        if let Some(why) = why
            && sim.status(node).problems.is_empty()
        {
            return Some(format!(
                "{} reports no problem, although {why}",
                Config::node_name(node)
            ));
        }
    }
    None
}

fn planned_move(sim: &mut Sim) -> Result<(), String> {
    let Some(owner) = owner(sim) else { return Ok(()) };
    let is_sure = sim.observe(|watch, world| {
        let layout = world.layout(owner);
        let demand = Demand {
            world,
            history: &watch.history,
            layout,
            line: &layout.lines[0],
        };
        world.nodes().any(|taker| demand.is_sure_to_move(owner, taker))
    });
    // A node that cannot start a line is found only by trying it.
    let is_defective = |machine: &&Machine| !machine.defects.is_empty();
    let attempts = 1 + if is_sure {
        sim.machines.iter().filter(is_defective).count()
    } else {
        0
    };
    for _ in 0..attempts {
        sim.fault(Fault::Standby(owner, Set::ALL));
        // A later event, such as a reset that a device has delayed, may bring the line back.
        sim.run_for(MOVED_WITHIN)?;
        let has_moved = self::owner(sim).is_some_and(|node| node != owner);
        settle(sim)?;
        if has_moved || self::owner(sim) != Some(owner) {
            return Ok(());
        }
    }
    if is_sure {
        let what = format!("{} has not carried out a move", Config::node_name(owner));
        sim.found(Invariant::Immovable.violated(what));
    }
    Ok(())
}

fn irreparable_service(sim: &mut Sim) -> Result<(), String> {
    let Some(node) = owner(sim) else { return Ok(()) };
    let (role, name) = sim.observe(|_, world| {
        let mut members = world.layout(node).members().map(|(_, member)| member);
        let first = members.next().expect("no file is empty");
        let member = members.find(|member| member.role == Role::Service).unwrap_or(first);
        (member.role, member.name.to_string())
    });
    let script = script_of(&name).to_owned();
    sim.fault(Fault::Defect {
        node,
        script: script.clone(),
        defect: Defect::StartFails,
        is_present: true,
    });
    sim.fault(match role {
        Role::Address => Fault::AddressDeleted {
            node,
            group: 0,
            seen: true,
        },
        _ => Fault::DiesOn { node, script },
    });
    settle(sim)
}
