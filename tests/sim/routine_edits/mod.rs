//! Small edits of a site with dependent lines. A line may be paused during an edit, and an [`Incident`] may begin and end
//! before, between or after the reloads. The invariants judge safety, and this module adds:
//!
//! * *Progress*: every unchanged line is served at the end of the incident. Afterwards exactly the new file is served, with each
//!   family on one node.
//! * *No harm*: without an incident, a resource is stopped only if the edit affects it, and an unchanged one stays on its node.
//! * *Pause*: a service that was stopped during a pause stays down until the resume, unless its group moves.
//!
//! `SIM_COUNT` and `SIM_FIRST` select other seeds.

mod file;

use self::file::{File, Line, index};
use crate::edits::{judge_seeds, shuffled};
use crate::model::evidence::Check;
use crate::model::layout::is_storage;
use crate::model::machine::{instance, script_of};
use crate::model::plan::{MONITORS, Victim, is_address};
use crate::model::{Config, Fault, Sim};
use ha_base::time::Duration;
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::groups::maintenance::Verb;
use ha_heartbeat_model::messaging::random::Random;

const EDITS: usize = 2;
/// The time for a reload, a move or the return of a node.
const SETTLED_WITHIN: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Incident {
    None,
    /// One process is killed.
    Kill,
    Move,
    Shutdown,
    Breakdown,
}

impl Incident {
    fn random(random: &mut Random) -> Self {
        let others = [Self::Kill, Self::Move, Self::Shutdown, Self::Breakdown];
        others.get(index(random, 8)).copied().unwrap_or(Self::None)
    }

    fn may_move_groups(self, config: &Config) -> bool {
        match self {
            Self::None => false,
            // The peers see the node join again.
            Self::Kill => config.auto_failback == "on",
            Self::Move | Self::Shutdown | Self::Breakdown => true,
        }
    }

    fn fault(self, random: &mut Random, node: usize) -> Option<Fault> {
        match self {
            Self::None => None,
            Self::Kill => Some(Fault::Kill {
                node,
                victim: Victim::ALL[index(random, 3)],
                steps: 0,
            }),
            Self::Move => Some(Fault::Standby(node, Set::ALL)),
            Self::Shutdown => Some(Fault::Stop(node)),
            Self::Breakdown => Some(Fault::Breakdown(node)),
        }
    }
}

/// The time until a lost node counts as fenced. A device may need a minute for each of three requests.
fn takeover_time(config: &Config) -> Duration {
    if config.quorum {
        Duration::from_secs(40)
    } else if config.fencing.is_empty() {
        config.deadtime
    } else {
        Duration::from_secs(180)
    }
}

fn wait_briefly(sim: &mut Sim, random: &mut Random) -> Result<(), String> {
    let longest = [1, 100, 3000, 15_000][index(random, 4)];
    sim.run_for(Duration::from_millis(random.below(longest)))
}

fn instance_of(resource: &str) -> String {
    instance(&resource.parse().unwrap()).to_string()
}

fn server(sim: &Sim, resource: &str) -> Result<usize, String> {
    match sim.serving(&instance_of(resource))[..] {
        [node] => Ok(node),
        _ => Err(sim.report(&format!("{resource} is not served"))),
    }
}

/// The change from one file to the next.
struct Edit<'a> {
    old: &'a File,
    new: &'a File,
    variant: usize,
    incident: Incident,
    /// The service that is paused and stopped manually.
    paused: Option<&'a str>,
}

impl<'a> Edit<'a> {
    fn random(sim: &Sim, random: &mut Random, files: &'a [File], variant: usize) -> Self {
        let old = &files[variant - 1];
        let new = &files[variant];
        // The master refuses an edit that affects a paused group.
        let is_unaffected = |line: &&Line| line.resources.iter().all(|r| sim.keeps_needs(variant, r));
        let resources = old
            .untouched(new)
            .into_iter()
            .filter(is_unaffected)
            .flat_map(|line| &line.resources);
        let services: Vec<&String> = resources.filter(|r| !is_address(r) && !is_storage(r)).collect();
        let paused = services.get(index(random, services.len() + 1)).map(|r| r.as_str());
        Self {
            old,
            new,
            variant,
            incident: Incident::random(random),
            paused,
        }
    }

    fn run(&self, sim: &mut Sim, random: &mut Random) -> Result<(), String> {
        let mut before = Vec::new();
        for resource in self.old.resources() {
            before.push((resource, server(sim, resource)?, sim.stops_of(script_of(resource))));
        }
        if let Some(service) = self.paused {
            sim.maintain(index(random, sim.config.nodes), Verb::Pause, service);
            sim.run_for(Duration::from_secs(1))?;
            sim.lose_resource(server(sim, service)?, &instance_of(service));
        }
        self.reload_all(sim, random)?;
        if !self.incident.may_move_groups(&sim.config) {
            for (resource, node, stops) in before {
                self.check_harm(sim, resource, node, stops)?;
            }
        }
        if let Some(service) = self.paused {
            sim.maintain(index(random, sim.config.nodes), Verb::Resume, service);
            sim.run_for(SETTLED_WITHIN)?;
        }
        self.check_applied(sim)
    }

    fn reload_all(&self, sim: &mut Sim, random: &mut Random) -> Result<(), String> {
        let nodes = shuffled(random, (0..sim.config.nodes).collect());
        let struck = index(random, nodes.len());
        let begins_at = index(random, nodes.len() + 1);
        let ends_at = begins_at + index(random, nodes.len() + 1 - begins_at);
        for turn in 0..=nodes.len() {
            if turn == begins_at {
                self.begin_incident(sim, random, struck)?;
            }
            if turn == ends_at {
                self.end_incident(sim, random, struck)?;
            }
            if let Some(node) = nodes.get(turn) {
                sim.fault(Fault::ReloadOne(*node, self.variant));
                wait_briefly(sim, random)?;
            }
        }
        sim.run_for(SETTLED_WITHIN)
    }

    fn begin_incident(&self, sim: &mut Sim, random: &mut Random, node: usize) -> Result<(), String> {
        if let Some(fault) = self.incident.fault(random, node) {
            sim.fault(fault);
        }
        wait_briefly(sim, random)
    }

    fn end_incident(&self, sim: &mut Sim, random: &mut Random, node: usize) -> Result<(), String> {
        let is_lost = matches!(self.incident, Incident::Shutdown | Incident::Breakdown);
        if is_lost {
            sim.run_for(takeover_time(&sim.config))?;
        }
        sim.run_for(SETTLED_WITHIN)?;
        // A node must not start a line without the storage that its owner had.
        let is_unchanged =
            |line: &&Line| self.new.lines.contains(line) && self.old.volumes(line) == self.new.volumes(line);
        for line in self.old.lines.iter().filter(is_unchanged) {
            for resource in line.resources.iter().filter(|r| self.paused != Some(r.as_str())) {
                server(sim, resource)?;
                sim.note_judged(Check::Progress);
            }
        }
        if is_lost {
            sim.fault(Fault::Return(node));
            wait_briefly(sim, random)?;
        }
        Ok(())
    }

    /// `node` and `stops` are from before the edit.
    fn check_harm(&self, sim: &mut Sim, resource: &str, node: usize, stops: u64) -> Result<(), String> {
        if self.paused == Some(resource) {
            if !sim.instances_of(script_of(resource)).is_empty() {
                return Err(sim.report(&format!("{resource} was started although it is paused")));
            }
            sim.note_judged(Check::Pause);
            return Ok(());
        }
        // A deleted resource may move to a node that still lists it.
        if !self.new.resources().any(|new| script_of(new) == script_of(resource)) {
            return Ok(());
        }
        let stops = sim.stops_of(script_of(resource)) - stops;
        let is_affected = self.old.is_affected(self.new, resource);
        // A new process repeats what its predecessor has not completed.
        let is_repeated = is_affected && self.incident == Incident::Kill;
        if stops > u64::from(is_affected) && !is_repeated {
            return Err(sim.report(&format!("{resource} was stopped too often: {stops}")));
        }
        if !is_affected && server(sim, resource)? != node {
            return Err(sim.report(&format!("{resource} has moved")));
        }
        sim.note_judged(Check::NoHarm);
        Ok(())
    }

    fn check_applied(&self, sim: &Sim) -> Result<(), String> {
        for line in &self.new.lines {
            let first = self.new.lines.iter().find(|first| first.node == line.node).unwrap();
            for resource in &line.resources {
                if server(sim, resource)? != server(sim, first.key())? {
                    return Err(sim.report(&format!("{resource} is running apart from {}", first.key())));
                }
            }
        }
        for old in self.old.resources().map(instance_of) {
            let is_listed = self.new.resources().any(|new| instance_of(new) == old);
            if !is_listed && !sim.running_on(&old).is_empty() {
                return Err(sim.report(&format!("{old} is left running")));
            }
        }
        Ok(())
    }
}

fn run(sim: &mut Sim, random: &mut Random, files: &[File]) -> Result<(), String> {
    sim.run_for(SETTLED_WITHIN * 2)?;
    if random.below(2) == 0 {
        sim.fault(Fault::Standby(0, Set::ALL));
        sim.run_for(SETTLED_WITHIN)?;
    }
    for variant in 1..files.len() {
        Edit::random(sim, random, files, variant).run(sim, random)?;
    }
    Ok(())
}

fn simulate(seed: u64) -> (Sim, Result<(), String>) {
    let mut random = Random::new(seed);
    let mut files = vec![File::random(&mut random)];
    for serial in 1..=EDITS {
        let mut file = files[serial - 1].clone();
        file.edit(&mut random, serial);
        files.push(file);
    }
    let protection = random.below(4);
    let config = Config {
        auto_failback: ["on", "off"][index(&mut random, 2)],
        groups: Vec::new(),
        strict: true,
        files: files.iter().map(File::to_string).collect(),
        script: (Duration::from_millis(5), Duration::from_millis(400)),
        monitors: ["", MONITORS][index(&mut random, 2)],
        quorum: protection == 0,
        fencing: if protection == 1 { "external/sim" } else { "" },
        ..Config::slow([2, 2, 2, 3][index(&mut random, 4)])
    };
    let mut sim = Sim::started(seed, config);
    let result = run(&mut sim, &mut random, &files);
    (sim, result)
}

#[test]
fn small_edits_keep_safety_progress_and_no_harm() {
    judge_seeds("routine edits", 200, simulate);
}
