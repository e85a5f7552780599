//! Simpler schedules: with fewer incidents, features, nodes, lines and resources, and with shorter faults.

use super::Schedule;
use super::file::File;
use super::incident::ingredient;
use super::site::{FAMILY, Feature, SCRIPTS, THIRD_NODE};
use crate::model::Fault;
use crate::model::machine::script_of;
use crate::model::plan::QuorumEdit;
use crate::schedules::Schedule as _;
use ha_base::time::Duration;

/// The line of the first file that a fault names.
fn group_of(fault: &mut Fault) -> Option<&mut usize> {
    use Fault::*;
    match fault {
        Pause { group, .. }
        | Resume { group, .. }
        | ManualStop { group }
        | Sick { group, .. }
        | Crash { group }
        | Unstartable { group, .. }
        | Move { group, .. }
        | ForcedMove { group, .. }
        | Request { group, .. }
        | AddressDeleted { group, .. } => Some(group),
        _ => None,
    }
}

/// Whether a fault needs a node with this number or a higher one.
fn needs_node(fault: &Fault, node: usize) -> bool {
    use Fault::*;
    match *fault {
        Settings {
            edit: QuorumEdit::WithoutLastNode | QuorumEdit::LastNodeAsReplacement,
            ..
        } => true,
        Cut { from: a, to: b, .. } | EnterStandby { by: a, node: b } | Override { by: a, node: b } => a.max(b) >= node,
        Unplug(a) | Freeze(a) | PowerOff(a) | Breakdown(a) | MasterStalls(a) | StatusFails(a) | ForksFail(a)
        | Stop(a) | DiskFails(a) => a >= node,
        Standby(a, _) | Takeover(a, _) | ReloadOne(a, _) | Edit(a, _) | Pause { by: a, .. } => a >= node,
        MediumBreaks { node: a, .. }
        | Filter { node: a, .. }
        | SideLink { node: a, .. }
        | PingLoss { node: a, .. }
        | WitnessCut { node: a, .. }
        | DaemonDies { node: a, .. }
        | Kill { node: a, .. }
        | Sick { node: a, .. }
        | Defect { node: a, .. }
        | DiesOn { node: a, .. }
        | DataDisk { node: a, .. }
        | Move { node: a, .. }
        | ForcedMove { node: a, .. }
        | AddressDeleted { node: a, .. }
        | Settings { node: a, .. }
        | ClockStep { node: a, .. } => a >= node,
        _ => false,
    }
}

impl Schedule {
    fn retain_faults(&mut self, mut keeps: impl FnMut(&mut Fault) -> bool) {
        for incident in &mut self.incidents {
            incident.faults.retain_mut(&mut keeps);
        }
        self.incidents.retain(|incident| !incident.faults.is_empty());
    }

    fn keep_nodes(&mut self, nodes: usize) {
        self.site.nodes = nodes;
        self.retain_faults(|fault| !needs_node(fault, nodes));
        for line in self.site.files.iter_mut().flat_map(|file| &mut file.lines) {
            line.node = line.node.min(nodes - 1);
        }
    }

    /// Removes a script from all files. A line that has nothing else goes too, along with the faults that name it.
    fn remove_script(&mut self, script: &str) {
        for line in self.site.files.iter_mut().flat_map(|file| &mut file.lines) {
            line.resources.retain(|resource| script_of(resource) != script);
        }
        let is_empty: Vec<bool> = self.site.files[0]
            .lines
            .iter()
            .map(|line| line.resources.is_empty())
            .collect();
        self.retain_faults(|fault| {
            let Some(group) = group_of(fault) else { return true };
            let is_kept = !is_empty[*group];
            *group -= is_empty[..*group].iter().filter(|is_empty| **is_empty).count();
            is_kept
        });
        for file in &mut self.site.files {
            file.lines.retain(|line| !line.resources.is_empty());
        }
    }

    /// Removes what the other changes have made meaningless.
    fn tidy(mut self) -> Self {
        self.site.drop_useless_features();
        let is_edit = |fault: &Fault| matches!(fault, Fault::Reload(_) | Fault::ReloadOne(..) | Fault::Edit(..));
        if !self.faults().any(is_edit) {
            self.site.files.truncate(1);
        }
        let has_second_network = self.site.has(Feature::SecondNetwork);
        let has_quorum = self.site.has(Feature::Quorum);
        self.retain_faults(|fault| match fault {
            Fault::Cut { net: Some(1), .. } | Fault::MediumBreaks { net: 1, .. } => has_second_network,
            Fault::Settings { .. } | Fault::Override { .. } => has_quorum,
            _ => true,
        });
        self
    }
}

/// The result is the same schedule if no valid site remains.
pub fn without(schedule: &Schedule, name: &str) -> Schedule {
    let mut rest = schedule.clone();
    rest.retain_faults(|fault| ingredient(fault) != name);
    rest.site.features.retain(|feature| feature.name() != name);
    if name == THIRD_NODE {
        rest.keep_nodes(2);
    } else if name == FAMILY {
        rest.site
            .features
            .retain(|feature| ![Feature::OldFirstNode, Feature::OldSecondNode].contains(feature));
        rest.site.features.insert(Feature::Independent);
    } else if let Some((_, script)) = SCRIPTS.iter().find(|(word, _)| *word == name) {
        rest.remove_script(script);
    }
    if rest.site.is_valid() {
        rest.tidy()
    } else {
        schedule.clone()
    }
}

/// Every schedule that is simpler by one step, with the largest steps first.
fn simplifications(schedule: &Schedule) -> Vec<Schedule> {
    let mut found = Vec::new();
    let mut add = |change: &dyn Fn(&mut Schedule)| {
        let mut simpler = schedule.clone();
        change(&mut simpler);
        found.extend(simpler.site.is_valid().then(|| simpler.tidy()));
    };
    for name in schedule.ingredients().iter().filter(|name| *name != FAMILY) {
        add(&|simpler| *simpler = without(schedule, name));
    }
    for i in (0..schedule.incidents.len()).rev() {
        add(&|simpler| drop(simpler.incidents.remove(i)));
    }
    if schedule.site.nodes > 3 {
        add(&|simpler| simpler.keep_nodes(3));
    }
    let mut scripts: Vec<&str> = schedule
        .site
        .files
        .iter()
        .flat_map(File::resources)
        .map(script_of)
        .collect();
    scripts.sort_unstable();
    scripts.dedup();
    for script in scripts {
        add(&|simpler| simpler.remove_script(script));
    }
    for version in 1..schedule.site.files.len() {
        add(&|simpler| simpler.site.files[version] = simpler.site.files[0].clone());
    }
    if schedule.site.files.iter().all(|file| *file == schedule.site.files[0]) {
        add(&|simpler| simpler.site.files.truncate(1));
    }
    for (i, incident) in schedule.incidents.iter().enumerate() {
        for j in (0..incident.faults.len()).filter(|_| incident.faults.len() > 1) {
            add(&|simpler| drop(simpler.incidents[i].faults.remove(j)));
        }
        if let Some(lasting) = incident.lasting.filter(|lasting| *lasting >= Duration::from_secs(4)) {
            add(&|simpler| simpler.incidents[i].lasting = Some(Duration::from_secs(lasting.as_secs() / 2)));
        }
    }
    found.retain(|simpler| simpler != schedule);
    found
}

pub fn shrunk(schedule: &Schedule, fails: &mut dyn FnMut(&Schedule) -> bool) -> Schedule {
    let mut best = schedule.clone();
    loop {
        let before = best.clone();
        // After a success, the steps before this one have been tried already. The next round repeats them.
        let mut next = 0;
        while let Some(simpler) = simplifications(&best).into_iter().nth(next) {
            if fails(&simpler) {
                best = simpler;
            } else {
                next += 1;
            }
        }
        if best == before {
            return best;
        }
    }
}
