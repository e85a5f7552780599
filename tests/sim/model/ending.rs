//! The end of a random schedule. Its incidents follow each other too closely for the time limits to expire, so four
//! *quiet periods* follow, in which nothing new happens for as long as a limit is running:
//!
//! 1. The faults that are in force remain.
//! 2. They end, but nothing is cleaned up or reloaded.
//! 3. A node that has a group is lost, and stays away.
//! 4. That node returns.
//!
//! Only then does the administrator repair everything.

use super::cluster::Sim;
use super::draft::Kind;
use super::evidence::Check;
use super::incident::CALM;
use super::plan::{Config, Fault, QuorumEdit};
use super::world;
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::messaging::random::Random;

const STEP: Duration = Duration::from_secs(5);
/// This exceeds every limit. Only the first period may reach it, because nodes that are cut apart keep fencing each other.
const MAX_QUIET: Duration = Duration::from_secs(1200);
/// How long to wait for the causes of earlier stops to expire.
const MAX_EXCUSED: Duration = Duration::from_secs(180);

/// `postponed` are the remaining faults of the incidents, which are mostly their ends.
pub fn run(sim: &mut Sim, seed: u64, kind: Kind, postponed: Vec<Fault>) -> Result<(), String> {
    let mut random = Random::new(seed ^ 0xe0d);
    // A node starts nothing while a message is missing, and that is nearly always so if most packets are lost.
    if sim.net.path(0, 0, 1).loss > 50 {
        sim.fault(CALM);
    }
    quiet_period(sim, Vec::new())?;
    quiet_period(sim, postponed)?;
    bring_back_nodes(sim)?;
    let group = random.below(2) as usize;
    let node = sim.owners(group).first().copied().unwrap_or(0);
    lose_and_return(sim, node, kind, &mut random)?;
    // A failback may have excused every stop, or the survivor may be running 3.0.6.
    if !sim.evidence().judged.contains(&Check::NoHarmOnReturn) {
        lose_and_return(sim, (node + 1) % sim.config.nodes, kind, &mut random)?;
    }
    repair(sim)
}

/// The checks that could have failed in one quiet period.
struct Judged {
    progress: bool,
    no_harm: bool,
}

fn quiet_period(sim: &mut Sim, faults: Vec<Fault>) -> Result<Judged, String> {
    let begin = sim.now();
    let recoveries = sim.watch.progress.recoveries;
    let has_faults = !faults.is_empty();
    for fault in faults {
        sim.fault(fault);
    }
    // By then, the nodes have noticed the faults, and addresses have expired.
    let deadtime = sim.observe(|_, world| world.deadtime());
    sim.run_for(deadtime * 2 + STEP)?;
    while sim.watch.progress.is_pending() && sim.now() < begin + MAX_QUIET {
        sim.run_for(STEP)?;
    }
    if has_faults && sim.watch.progress.is_pending() {
        return Err(sim.report("a group stays down, because its time limit is restarted again and again"));
    }
    let judged = Judged {
        progress: sim.watch.progress.recoveries > recoveries,
        no_harm: has_faults && is_unexcused(sim, begin),
    };
    note(sim, Check::Progress, judged.progress);
    note(sim, Check::NoHarm, judged.no_harm);
    Ok(judged)
}

fn is_unexcused(sim: &mut Sim, since: Instant) -> bool {
    sim.observe(|watch, world| watch.harm.is_judged_since(world, since))
}

fn note(sim: &mut Sim, check: Check, is_judged: bool) {
    if is_judged {
        sim.note_judged(check);
    }
}

/// Starts the nodes that are still down or in standby, and copies an edit of the quorum settings to all of them.
fn bring_back_nodes(sim: &mut Sim) -> Result<(), String> {
    // Only the first node ever turns the protocol off.
    let edit = sim.machines[1].settings;
    let mut faults = leave_standbys(sim);
    for (node, machine) in sim.machines.iter().enumerate() {
        if machine.settings != edit {
            faults.push(Fault::Settings {
                node,
                edit,
                reloads: true,
            });
        }
        if machine.daemon.is_none() {
            faults.push(Fault::Return(node));
        }
    }
    if !faults.is_empty() {
        quiet_period(sim, faults)?;
    }
    Ok(())
}

fn leave_standbys(sim: &mut Sim) -> Vec<Fault> {
    sim.observe(|_, world| {
        let nodes = world.nodes().filter(|node| world.is_in_standby(*node));
        nodes.map(|node| Fault::LeaveStandby { by: node, node }).collect()
    })
}

fn lose_and_return(sim: &mut Sim, node: usize, kind: Kind, random: &mut Random) -> Result<(), String> {
    let (loss, comeback) = loss_of(node, &sim.config, kind, random);
    let lost_at = sim.now();
    if quiet_period(sim, loss)?.progress {
        let has_witness = sim.observe(|_, world| world.stored_settings().map(|settings| settings.witness.is_some()));
        note(sim, Check::Takeover, true);
        note(
            sim,
            Check::TakeoverAfterFencing,
            sim.watch.progress.has_fenced_since(lost_at),
        );
        note(sim, Check::TakeoverWithWitness, has_witness == Some(true));
        note(sim, Check::TakeoverWithQuorum, has_witness == Some(false));
        note(
            sim,
            Check::TakeoverAfterQuorumEdit,
            sim.machines[0].settings != QuorumEdit::Original,
        );
    }
    let latest = sim.now() + MAX_EXCUSED;
    while !is_unexcused(sim, sim.now()) && sim.now() < latest {
        sim.run_for(STEP)?;
    }
    let judged = quiet_period(sim, comeback)?;
    note(sim, Check::NoHarmOnReturn, judged.no_harm);
    Ok(())
}

/// The faults that take a node out of service, and those that bring it back.
fn loss_of(node: usize, config: &Config, kind: Kind, random: &mut Random) -> (Vec<Fault>, Vec<Fault>) {
    let has_standby = config.hb3.is_empty() && config.auto_failback != "legacy";
    let choices = if kind == Kind::Planned { 2 } else { 8 };
    match random.below(choices) {
        0 if has_standby => (
            vec![Fault::EnterStandby { by: node, node }],
            vec![Fault::LeaveStandby { by: node, node }],
        ),
        0 | 1 => (vec![Fault::Stop(node)], vec![Fault::Return(node)]),
        2 if config.hb3.is_empty() => (vec![Fault::Freeze(node)], vec![Fault::Thaw(node)]),
        3 | 4 if config.quorum => (0..config.nets)
            .map(|net| (Fault::MediumBreaks { net, node }, Fault::MediumRecovers { net, node }))
            .unzip(),
        _ => (vec![Fault::Breakdown(node)], vec![Fault::Return(node)]),
    }
}

fn repair(sim: &mut Sim) -> Result<(), String> {
    let end = sim.now() + sim.config.settles_within();
    sim.fault(Fault::Repair);
    // Once all nodes are back, their marks can be ended.
    sim.run_for(sim.config.resource_timeout * 2)?;
    let mut faults = leave_standbys(sim);
    for (group, resources) in world::groups(&sim.config).enumerate() {
        if let Some(by) = sim
            .machines
            .iter()
            .position(|m| m.listens() && m.has_paused(&resources[0]))
        {
            faults.push(Fault::Resume { by, group });
        }
    }
    // A node may still have been shutting down.
    faults.extend((0..sim.config.nodes).map(Fault::Start));
    for fault in faults {
        sim.fault(fault);
    }
    // The failures of a paused group are kept until it has been resumed.
    sim.at(sim.now() + STEP, Fault::ClearFailures);
    sim.run_until(end)?;
    sim.check_settled()
}
