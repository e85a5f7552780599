//! The kinds of incident. Each seed draws its own weights, and most of them are zero. A schedule thus repeats a few kinds
//! often enough for them to overlap, and any kind can meet any other.

use super::Dice;
use super::incident::Incident;
use super::site::{Feature, Site};
use crate::model::defect::{Defect, DiskFault};
use crate::model::layout::is_storage;
use crate::model::machine::script_of;
use crate::model::plan::{ALL_KILLED, Fault, QuorumEdit, Victim, is_address};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

/// The nodes have started by then.
pub const FIRST_INCIDENT: Instant = Instant::from_millis(30_000);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Cut,
    Partition,
    RandomCuts,
    Weather,
    MediumBreaks,
    Unplug,
    Filter,
    SideLink,
    PingLoss,
    WitnessOff,
    WitnessCut,
    Replication,
    PowerOff,
    Freeze,
    DaemonDies,
    Kill,
    MasterStalls,
    Overload,
    ClockStep,
    StateDiskFails,
    FlakyScripts,
    StartFails,
    StopFails,
    StopIsSlow,
    DataDisk,
    Dies,
    Sick,
    AddressDeleted,
    Shutdown,
    MoveSet,
    Evacuation,
    MoveByName,
    EnterStandby,
    Pause,
    Reload,
    ClearFailures,
    QuorumEdit,
    Override,
}

/// Each kind, with its chance to be on a seed's menu. What ordinary sites meet is more likely.
#[rustfmt::skip]
const CHANCES: [(Kind, u64); 38] = {
    use Kind::*;
    [
        (Cut, 12), (Partition, 15), (RandomCuts, 5), (Weather, 12), (MediumBreaks, 5), (Unplug, 15), (Filter, 15),
        (SideLink, 50), (PingLoss, 30), (WitnessOff, 12), (WitnessCut, 20), (Replication, 25),
        (PowerOff, 30), (Freeze, 8), (DaemonDies, 10), (Kill, 15), (MasterStalls, 5), (Overload, 8), (ClockStep, 4),
        (StateDiskFails, 4), (FlakyScripts, 5), (StartFails, 18), (StopFails, 35), (StopIsSlow, 6), (DataDisk, 18), (Dies, 18),
        (Sick, 8), (AddressDeleted, 5), (Shutdown, 18), (MoveSet, 28), (MoveByName, 18), (EnterStandby, 12), (Pause, 22),
        (Reload, 18), (ClearFailures, 5), (QuorumEdit, 15), (Override, 5), (Evacuation, 5),
    ]
};

/// The kinds that make a node run scripts.
#[rustfmt::skip]
const PROVOCATIONS: [Kind; 19] = {
    use Kind::*;
    [
        Evacuation, Evacuation, MoveSet, MoveByName, Shutdown, Shutdown, EnterStandby, Unplug, Unplug, Filter, Filter, Partition,
        Dies, Dies, Dies, PowerOff, Kill, DaemonDies, AddressDeleted,
    ]
};

impl Kind {
    /// Heartbeat 3.0.6 has no marks, and its processes and its failing scripts are not modelled.
    fn spares_old_nodes(self) -> bool {
        use Kind::*;
        matches!(
            self,
            DaemonDies | Kill | MasterStalls | Overload | StartFails | StopFails | StopIsSlow | AddressDeleted
        )
    }

    fn suits(self, site: &Site) -> bool {
        let is_mixed = site.old_node().is_some();
        match self {
            Self::SideLink => site.has_script("10.9.0.1"),
            Self::PingLoss => site.has(Feature::Ping),
            Self::WitnessOff | Self::WitnessCut => site.has(Feature::Quorum) && site.nodes == 2,
            Self::QuorumEdit | Self::Override => site.has(Feature::Quorum),
            Self::Replication => site.has_drbd(),
            Self::DataDisk => !is_mixed && !scripts(site, is_data_disk).is_empty(),
            Self::Dies => !is_mixed && !scripts(site, can_die).is_empty(),
            Self::EnterStandby | Self::Pause => !is_mixed,
            _ => true,
        }
    }
}

/// The model of DRBD has faults of its own.
fn can_die(resource: &str) -> bool {
    !is_address(resource) && script_of(resource) != "drbddisk"
}

fn is_data_disk(resource: &str) -> bool {
    is_storage(resource) && can_die(resource)
}

/// The selected scripts, once for each file that has them.
fn scripts(site: &Site, is_selected: impl Fn(&str) -> bool) -> Vec<String> {
    let resources = site.files.iter().flat_map(|file| file.resources());
    resources
        .filter(|r| is_selected(r))
        .map(|r| script_of(r).to_owned())
        .collect()
}

#[derive(Debug)]
pub struct Menu {
    /// Each kind appears as often as its weight says.
    pub kinds: Vec<Kind>,
    /// The chance, in percent, that a fault lasts until the ending.
    pub permanence: u64,
}

impl Menu {
    pub fn random(random: &mut Random, site: &Site) -> Self {
        let mut kinds = Vec::new();
        while kinds.is_empty() {
            for (kind, percent) in CHANCES {
                if kind.suits(site) && random.chance(percent) {
                    kinds.extend(vec![kind; 1 + random.index(3)]);
                }
            }
        }
        let permanence = random.pick(&[0, 15, 15, 40]);
        Self { kinds, permanence }
    }

    /// An endless series, with one item per `every` on average. An item has the incidents of one event.
    pub fn incidents<'a>(
        &'a self,
        random: &'a mut Random,
        site: &'a Site,
        every: Duration,
    ) -> impl Iterator<Item = Vec<Incident>> + 'a {
        let mut at = FIRST_INCIDENT;
        let deadtime = site.config().deadtime.as_millis() as u64;
        std::iter::repeat_with(move || {
            let longest_gap = random.pick(&[5, 400, 3000, 0, 0, 0, 0, 0]);
            let longest_gap = if longest_gap == 0 {
                3 * every.as_millis() as u64
            } else {
                longest_gap
            };
            at += Duration::from_millis(random.below(longest_gap));
            let (shortest, spread) = random.pick(&[
                (0, 2000),
                (0, deadtime),
                (deadtime - 500, 1000),
                (0, 4 * deadtime),
                (0, 15 * deadtime),
            ]);
            let lasting = Duration::from_millis(shortest + random.below(spread));
            let kind = random.pick(&self.kinds);
            // The first node has most of the resources.
            let mut node = if random.chance(30) { 0 } else { random.index(site.nodes) };
            if kind.spares_old_nodes() && site.old_node() == Some(node) {
                node = 1 - node;
            }
            let mut event = Event {
                at,
                lasting: (!random.chance(self.permanence)).then_some(lasting),
                node,
                other: (node + 1 + random.index(site.nodes - 1)) % site.nodes,
                group: random.index(site.files[0].lines.len()),
                incidents: Vec::new(),
                site,
                random,
            };
            event.draw(kind);
            event.incidents
        })
    }
}

/// The choices that all kinds share, and the incidents that result.
struct Event<'a> {
    random: &'a mut Random,
    site: &'a Site,
    at: Instant,
    lasting: Option<Duration>,
    node: usize,
    other: usize,
    group: usize,
    incidents: Vec<Incident>,
}

impl Event<'_> {
    fn add(&mut self, faults: impl IntoIterator<Item = Fault>) {
        let mut incident = Incident {
            at: self.at,
            lasting: self.lasting,
            faults: faults.into_iter().collect(),
        };
        if !incident.has_end() {
            incident.lasting = None;
        }
        if !incident.faults.is_empty() {
            self.incidents.push(incident);
        }
    }

    fn add_later(&mut self, longest_millis: u64, fault: Fault) {
        self.at += Duration::from_millis(self.random.below(longest_millis));
        self.add([fault]);
    }

    /// This node, or sometimes all nodes that run our daemon.
    fn some_nodes(&mut self, percent_all: u64) -> Vec<usize> {
        if self.random.chance(percent_all) {
            (0..self.site.nodes)
                .filter(|node| self.site.old_node() != Some(*node))
                .collect()
        } else {
            vec![self.node]
        }
    }

    /// Both directions of a path, or sometimes one.
    fn directions(&mut self) -> Vec<bool> {
        self.random
            .pick(&[vec![false, true], vec![false, true], vec![false], vec![true]])
    }

    fn cut(&mut self, mut is_cut: impl FnMut(&mut Random, usize, usize) -> bool) {
        let has_choice = self.site.has(Feature::SecondNetwork) && self.random.chance(50);
        let net = has_choice.then(|| self.random.index(2));
        let nodes = self.site.nodes;
        let pairs = (0..nodes * nodes).map(|i| (i / nodes, i % nodes));
        let cuts = pairs.filter(|(from, to)| from != to && is_cut(self.random, *from, *to));
        let faults: Vec<Fault> = cuts.map(|(from, to)| Fault::Cut { net, from, to }).collect();
        self.add(faults);
    }

    fn defect(&mut self, defect: Defect, percent_all: u64) {
        let file = &self.site.files[if self.random.chance(80) {
            0
        } else {
            self.random.index(self.site.files.len())
        }];
        let resources = file
            .lines
            .iter()
            .flat_map(|line| line.resources.iter().map(|resource| (line.node, resource)));
        let services: Vec<_> = resources.filter(|(_, resource)| !is_address(resource)).collect();
        if services.is_empty() {
            return;
        }
        let (preferred, resource) = self.random.pick(&services);
        let script = script_of(resource).to_owned();
        // A stop is most likely to run where the line prefers to be.
        if defect != Defect::StartFails && self.site.old_node() != Some(preferred) && self.random.chance(70) {
            self.other = if self.other == preferred { self.node } else { self.other };
            self.node = preferred;
        }
        let nodes = self.some_nodes(percent_all);
        self.add(nodes.into_iter().map(|node| Fault::Defect {
            node,
            script: script.clone(),
            defect,
            is_present: true,
        }));
        // A start is most likely to run when another node gives up the line.
        if defect == Defect::StartFails && self.random.chance(70) {
            std::mem::swap(&mut self.node, &mut self.other);
        }
        self.provoke();
    }

    /// A defect, a crash or a pause may show only when something happens to its node, so a few further incidents usually follow there.
    fn provoke(&mut self) {
        let lasting = self.lasting;
        for _ in 0..self.random.pick(&[0, 1, 1, 1, 2, 2, 3]) {
            self.at += Duration::from_millis(self.random.below(4000));
            self.lasting = lasting.filter(|_| self.random.chance(60));
            self.group = self.random.index(self.site.files[0].lines.len());
            let kind = self.random.pick(&PROVOCATIONS);
            if kind.suits(self.site) && self.site.old_node() != Some(self.node) {
                self.draw(kind);
            }
        }
    }

    fn draw(&mut self, kind: Kind) {
        let Self { node, other, group, .. } = *self;
        let (is_cut, is_present) = (true, true);
        match kind {
            Kind::Cut => {
                let is_mutual = self.random.chance(50);
                self.cut(|_, from, to| (from, to) == (node, other) || (is_mutual && (to, from) == (node, other)));
            }
            Kind::Partition => {
                let side = if self.random.chance(50) {
                    1 << node
                } else {
                    1 + self.random.below((1 << self.site.nodes) - 2)
                };
                self.cut(|_, from, to| (side >> from) & 1 != (side >> to) & 1);
            }
            Kind::RandomCuts => self.cut(|random, _, _| random.chance(33)),
            Kind::Weather => {
                let weather = Fault::Weather {
                    loss: self.random.pick(&[0, 1, 5, 10, 20, 40, 70]),
                    repeats: self.random.pick(&[0, 10]),
                    delay: Duration::from_millis(self.random.below(30)),
                    jitter: Duration::from_millis(self.random.pick(&[0, 5, 100])),
                };
                self.add([weather]);
            }
            Kind::MediumBreaks => {
                let net = self
                    .random
                    .index(1 + usize::from(self.site.has(Feature::SecondNetwork)));
                self.add([Fault::MediumBreaks { net, node }]);
            }
            Kind::Unplug => {
                let nodes = self.some_nodes(25);
                self.add(nodes.into_iter().map(Fault::Unplug));
            }
            Kind::Filter => {
                let directions = self.directions();
                self.add(
                    directions
                        .into_iter()
                        .map(|outbound| Fault::Filter { node, outbound, is_cut }),
                );
            }
            Kind::SideLink => {
                let nodes = self.some_nodes(33);
                self.add(nodes.into_iter().map(|node| Fault::SideLink { node, is_dark: true }));
            }
            Kind::PingLoss => {
                let loss = self.random.pick(&[40, 100]);
                self.add([Fault::PingLoss { node, loss }]);
            }
            Kind::WitnessOff => self.add([Fault::WitnessOff]),
            Kind::WitnessCut => {
                let directions = self.directions();
                self.add(
                    directions
                        .into_iter()
                        .map(|requests| Fault::WitnessCut { node, requests, is_cut }),
                );
            }
            Kind::Replication => self.add([Fault::Replication { is_cut }]),
            Kind::PowerOff => {
                let nodes = self.some_nodes(12);
                self.add(nodes.into_iter().map(Fault::PowerOff));
            }
            Kind::Freeze => self.add([Fault::Freeze(node)]),
            Kind::DaemonDies => {
                let slow = self.lasting.unwrap_or(ALL_KILLED);
                let back_after = self.random.pick(&[Duration::from_millis(200), slow, ALL_KILLED]);
                self.add([Fault::DaemonDies { node, back_after }]);
            }
            Kind::Kill => {
                let victim = self.random.pick(&Victim::ALL);
                let steps = if self.random.chance(30) {
                    0
                } else {
                    self.random.below(30)
                };
                self.add([Fault::Kill { node, victim, steps }]);
            }
            Kind::MasterStalls => self.add([Fault::MasterStalls(node)]),
            Kind::Overload => {
                let fault = self.random.pick(&[Fault::StatusFails(node), Fault::ForksFail(node)]);
                self.add([fault]);
            }
            Kind::ClockStep => {
                let seconds = self.random.pick(&[5, 3600, 86_400 * 400]) * self.random.pick(&[1, -1]);
                self.add([Fault::ClockStep { node, seconds }]);
            }
            Kind::StateDiskFails => self.add([Fault::DiskFails(node)]),
            Kind::FlakyScripts => {
                let start_fails = self.random.pick(&[100, 1000]);
                let stop_fails = self.random.pick(&[0, 200]);
                self.add([Fault::Scripts {
                    start_fails,
                    stop_fails,
                }]);
            }
            Kind::StartFails => self.defect(Defect::StartFails, 35),
            Kind::StopFails => {
                let defect = self
                    .random
                    .pick(&[Defect::StopFails, Defect::StopFails, Defect::StopHangs]);
                let lasting = self.lasting.filter(|_| self.random.chance(70));
                let shortest = Duration::from_secs(self.random.pick(&[15, 45, 45]));
                self.lasting = lasting.map(|lasting| lasting + shortest);
                self.defect(defect, 15);
            }
            Kind::StopIsSlow => self.defect(Defect::StopIsSlow, 50),
            Kind::DataDisk => {
                let script = self.random.pick(&scripts(self.site, is_data_disk));
                let fault =
                    self.random
                        .pick(&[DiskFault::Fails, DiskFault::Fails, DiskFault::Hangs, DiskFault::IsFull]);
                self.add([Fault::DataDisk {
                    node,
                    script,
                    fault,
                    is_present,
                }]);
                self.provoke();
            }
            Kind::Dies => {
                let mut scripts = scripts(self.site, can_die);
                // Services end more often than mounts do.
                if self.random.chance(70) && !scripts.iter().all(|script| is_storage(script)) {
                    scripts.retain(|script| !is_storage(script));
                }
                let script = self.random.pick(&scripts);
                self.add([Fault::Dies { script }]);
                self.provoke();
            }
            Kind::Sick => {
                let restarts = self.random.below(3) as u32;
                for _ in 0..1 + self.random.below(4) {
                    let node = self.random.pick(&[node, node, other]);
                    self.add_later(1500, Fault::Sick { node, group, restarts });
                }
            }
            Kind::AddressDeleted => self.add([Fault::AddressDeleted {
                node,
                group,
                seen: true,
            }]),
            Kind::Shutdown => {
                self.lasting = self.lasting.map(|lasting| lasting + Duration::from_secs(1));
                self.add([Fault::Stop(node)]);
            }
            Kind::MoveSet => self.move_sets(),
            Kind::Evacuation => self.add([Fault::Standby(node, Set::ALL)]),
            Kind::MoveByName => {
                let takes = self.random.chance(50);
                let fault = if self.random.chance(25) {
                    Fault::ForcedMove { node, group, takes }
                } else {
                    Fault::Move { node, group, takes }
                };
                self.add([fault]);
            }
            Kind::EnterStandby => {
                let by = self.random.pick(&[node, other]);
                self.add([Fault::EnterStandby { by, node }]);
            }
            Kind::Pause => {
                self.lasting = self.lasting.map(|lasting| lasting + Duration::from_secs(20));
                self.add([Fault::Pause { by: node, group }]);
                if self.random.chance(50) {
                    self.add_later(6000, Fault::ManualStop { group });
                }
                self.node = self.site.files[0].lines[group].node;
                self.other = (self.node + 1) % self.site.nodes;
                self.provoke();
            }
            Kind::Reload => {
                let variant = self.random.pick(&[0, 1, 1, 1, 2, 2, 3, 4]);
                let on_disk = (0..self.site.nodes).map(|node| Fault::Edit(node, variant));
                match self.random.below(6) {
                    0 => self.add([Fault::ReloadOne(node, variant)]),
                    1 => self.add([Fault::Edit(node, variant)]),
                    2 => self.add(on_disk),
                    3 => self.add(on_disk.chain([Fault::ReloadOne(node, variant)])),
                    _ => self.add([Fault::Reload(variant)]),
                }
            }
            Kind::ClearFailures => self.add([Fault::ClearFailures]),
            Kind::QuorumEdit => self.edit_quorum(),
            Kind::Override => self.add([Fault::Override { by: node, node: other }]),
        }
    }

    /// One command, or two that cross.
    fn move_sets(&mut self) {
        let is_takeover = self.random.chance(50);
        for node in [self.node, self.other]
            .into_iter()
            .take(self.random.pick(&[1, 1, 1, 2]))
        {
            let set = self.random.pick(&[Set::ALL, Set::ALL, Set::LOCAL, Set::FOREIGN]);
            let fault = if is_takeover {
                Fault::Takeover(node, set)
            } else {
                Fault::Standby(node, set)
            };
            self.add_later(300, fault);
        }
    }

    fn edit_quorum(&mut self) {
        use QuorumEdit::*;
        let mut edits = vec![Original, HalfDeadtime, SlowTimers, LongStop, OtherKey, Off];
        // haresources must not name a node that is removed.
        let mut lines = self.site.files.iter().flat_map(|file| &file.lines);
        if self.site.nodes > 2 && lines.all(|line| line.node == 0) {
            edits.extend([
                WithoutLastNode,
                LastNodeAsReplacement,
                WithoutLastNode,
                LastNodeAsReplacement,
            ]);
        }
        let edit = self.random.pick(&edits);
        // If every node turned the protocol off, the protection would end.
        let nodes = if edit == Off { vec![0] } else { self.some_nodes(75) };
        let spread = self.random.pick(&[1, 8, 1500]);
        for node in nodes {
            let reloads = self.random.chance(85);
            self.add_later(spread, Fault::Settings { node, edit, reloads });
            if !reloads {
                let restart = self.random.pick(&[Fault::Stop(node), Fault::PowerOff(node)]);
                self.add([restart]);
            }
        }
        // Only a fault within milliseconds meets an unfinished change, and only a long one shows what that allows.
        if self.random.chance(50) {
            self.at += Duration::from_millis(self.random.below(4));
            self.lasting = self.lasting.map(|lasting| lasting + Duration::from_secs(80));
            let kind = self
                .random
                .pick(&[Kind::Partition, Kind::Partition, Kind::PowerOff, Kind::Kill]);
            self.draw(kind);
        }
    }
}
