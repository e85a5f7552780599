//! The end of a schedule. Its incidents may follow each other too closely for the time limits to expire, so *quiet periods*
//! follow, in which nothing new happens for as long as a limit is running:
//!
//! 1. The faults that are in force remain.
//! 2. The networks are healed, and all other faults remain.
//! 3. Those end too, but nothing is cleaned up or reloaded.
//! 4. A node that has a group is lost, and stays away.
//! 5. That node returns.
//! 6. If every period so far has given a reason to stop each group, a node without the group is lost and returns.
//!
//! Only then does the administrator repair everything.

use super::incident::heals_network;
use crate::model::evidence::Check;
use crate::model::plan::QuorumEdit;
use crate::model::{Config, Fault, Invariant, Sim};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::groups::maintenance::Verb;
use ha_heartbeat_model::messaging::random::Random;

const STEP: Duration = Duration::from_secs(5);
/// The time for which the retries of a failed line are watched, because they may harm other lines.
const RETRIES: Duration = Duration::from_secs(40);
/// This exceeds every limit. Only the first period may reach it, because nodes that are cut apart keep fencing each other.
const MAX_QUIET: Duration = Duration::from_secs(1200);
/// How long to wait for the causes of earlier stops to expire.
const MAX_EXCUSED: Duration = Duration::from_secs(180);

/// `ends` are those of the faults that are still in force. An error means that a violation has ended the run.
pub fn run(sim: &mut Sim, seed: u64, ends: Vec<Fault>) -> Result<(), String> {
    let mut random = Random::new(seed ^ 0xe0d);
    let (of_networks, others): (Vec<Fault>, Vec<Fault>) = ends.into_iter().partition(heals_network);
    quiet_period(sim, Vec::new())?;
    for ends in [of_networks, others] {
        if !ends.is_empty() {
            quiet_period(sim, ends)?;
        }
    }
    bring_back_nodes(sim)?;
    if sim.findings.first_tolerated.is_some() {
        return Ok(());
    }
    let group = random.below(sim.layouts.versions[0].lines.len() as u64) as usize;
    let node = sim.owners(group).first().copied().unwrap_or(0);
    lose_and_return(sim, node, &mut random)?;
    if !sim.watch.evidence.judged.contains(&Check::NoHarm) {
        outlast_reasons(sim)?;
        let bystander = (0..sim.config.nodes).find(|node| !sim.owners(group).contains(node));
        lose_and_return(sim, bystander.unwrap_or(0), &mut random)?;
    }
    repair(sim)
}

/// Waits until the cluster has dealt with what has happened. That includes the lease of a lost node, before whose end nothing
/// may be started, a node's initdead, a request to a fencing device, and a script that is still hanging although its cause has
/// ended.
pub fn settle(sim: &mut Sim) -> Result<(), String> {
    let begin = sim.now();
    quiet_period(sim, Vec::new())?;
    let has_lost_node = sim.observe(|_, world| world.nodes().any(|node| !world.is_able(node)));
    if let Some(delay) = sim.watch.progress.fencing_delay
        && has_lost_node
    {
        sim.run_until(sim.now().max(begin + delay + STEP))?;
    }
    let has_old_script = |sim: &Sim| {
        let mut repaired = sim.machines.iter().filter(|machine| machine.defects.is_empty());
        repaired.any(|machine| machine.has_slow_script(sim.now(), &sim.config))
    };
    let is_joining = |sim: &Sim| sim.machines.iter().any(|machine| machine.listens() && !machine.active);
    let joined_by = begin + sim.config.initdead * 2;
    while is_joining(sim) && sim.now() < joined_by {
        quiet_period(sim, Vec::new())?;
    }
    while (has_old_script(sim) || sim.now() < sim.device_busy_until + sim.config.deadtime * 2)
        && sim.now() < begin + MAX_QUIET
    {
        quiet_period(sim, Vec::new())?;
    }
    Ok(())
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
    if sim.watch.history.has_failing_line() {
        sim.run_for(RETRIES)?;
    }
    while is_pending(sim) && sim.now() < begin + MAX_QUIET {
        sim.run_for(STEP)?;
    }
    if has_faults && is_pending(sim) {
        let what = "a group stays down, because its time limit is restarted again and again";
        sim.found(Invariant::Unserved.violated(what.to_owned()));
    }
    let judged = Judged {
        progress: sim.watch.progress.recoveries > recoveries,
        no_harm: is_unexcused(sim, begin),
    };
    note(sim, Check::Progress, judged.progress);
    note(sim, Check::NoHarm, judged.no_harm);
    Ok(judged)
}

/// A limit that has been exceeded once need not be waited for again.
fn is_pending(sim: &Sim) -> bool {
    sim.watch.progress.is_pending() && sim.findings.first_tolerated.is_none()
}

fn is_unexcused(sim: &mut Sim, since: Instant) -> bool {
    sim.observe(|watch, world| watch.harm.is_judged_since(world, &watch.history, since))
}

/// Waits until some group has no reason to be stopped.
fn outlast_reasons(sim: &mut Sim) -> Result<(), String> {
    let latest = sim.now() + MAX_EXCUSED;
    while !is_unexcused(sim, sim.now()) && sim.now() < latest {
        sim.run_for(STEP)?;
    }
    Ok(())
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

fn lose_and_return(sim: &mut Sim, node: usize, random: &mut Random) -> Result<(), String> {
    let (loss, comeback) = loss_of(node, &sim.config, random);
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
    outlast_reasons(sim)?;
    let judged = quiet_period(sim, comeback)?;
    note(sim, Check::NoHarmOnReturn, judged.no_harm);
    Ok(())
}

/// The faults that take a node out of service, and those that bring it back.
fn loss_of(node: usize, config: &Config, random: &mut Random) -> (Vec<Fault>, Vec<Fault>) {
    let has_standby = config.hb3.is_empty() && config.auto_failback != "legacy";
    let may_freeze = config.hb3.is_empty() && (!config.strict || config.quorum || !config.fencing.is_empty());
    match random.below(8) {
        0 if has_standby => (
            vec![Fault::EnterStandby { by: node, node }],
            vec![Fault::LeaveStandby { by: node, node }],
        ),
        0 | 1 => (vec![Fault::Stop(node)], vec![Fault::Return(node)]),
        2 if may_freeze => (vec![Fault::Freeze(node)], vec![Fault::Thaw(node)]),
        3 | 4 if config.quorum => (0..config.nets)
            .map(|net| (Fault::MediumBreaks { net, node }, Fault::MediumRecovers { net, node }))
            .unzip(),
        _ => (vec![Fault::Breakdown(node)], vec![Fault::Return(node)]),
    }
}

fn repair(sim: &mut Sim) -> Result<(), String> {
    sim.fault(Fault::Scripts {
        start_fails: 0,
        stop_fails: 0,
    });
    sim.run_for(STEP)?;
    let latest = sim.now() + sim.config.resource_timeout;
    while sim.now() < latest && !sim.observe(|_, world| world.is_idle()) {
        sim.run_for(STEP)?;
    }
    // No script hangs any more, so the remaining waits need not allow for that.
    sim.config.resource_timeout = STEP * 2;
    let latest = sim.now() + sim.config.settles_within();
    sim.fault(Fault::Repair);
    // Once all nodes are back, their marks can be ended.
    sim.run_for(sim.config.resource_timeout * 3)?;
    end_pauses(sim);
    // A node may still have been shutting down. A pause has kept the failures of its group, and may have prevented a reload.
    let mut faults = leave_standbys(sim);
    faults.extend((0..sim.config.nodes).map(Fault::Start));
    for fault in faults {
        sim.fault(fault);
    }
    sim.at(sim.now() + STEP, Fault::Reload(0));
    sim.at(sim.now() + STEP, Fault::ClearFailures);
    sim.run_for(STEP * 6)?;
    while sim.now() < latest && (sim.why_unsettled().is_some() || is_pending(sim)) {
        sim.run_for(STEP)?;
    }
    if let Some(what) = sim.why_unsettled() {
        sim.found(Invariant::Unsettled.violated(what));
    }
    Ok(())
}

fn end_pauses(sim: &mut Sim) {
    for node in 0..sim.config.nodes {
        for pause in sim.machines[node].marks.paused.clone().iter().filter(|pause| pause.on) {
            sim.maintain(node, Verb::Resume, &pause.name);
        }
    }
}
