//! Queries for tests and reports: owners, counters, and whether the cluster has settled.

use super::Sim;
use crate::model::evidence::{Check, Evidence};
use crate::model::machine::script_of;
use crate::model::program::Program;
use ha_base::ids::ResourceName;
use ha_base::status::Status;
use ha_heartbeat_model::Daemon;

impl Sim {
    pub fn evidence(&self) -> &Evidence {
        &self.watch.evidence
    }

    /// A test has made a check of its own that could have failed.
    pub fn note_judged(&mut self, check: Check) {
        self.watch.evidence.judged.insert(check);
    }

    /// How often the nodes have written their state files.
    pub fn saves(&self) -> u64 {
        self.saves
    }

    /// The resources of each node, both in reality and as each daemon sees them.
    pub fn state(&self) -> String {
        let mut text = String::new();
        for (i, m) in self.machines.iter().enumerate() {
            let up: Vec<&ResourceName> = m.occupied().collect();
            text += &format!(
                "\n{}: powered {} frozen {} variant {} scripts {} up {up:?}",
                self.names[i],
                m.powered,
                m.frozen,
                m.file,
                m.scripts.len()
            );
            if let Some(hb3) = m.daemon.as_ref().and_then(Program::hb3) {
                text += &format!("\n    {}: {hb3}", hb3.rscstatus());
            }
            if let Some(d) = m.ours() {
                let status = d.status(self.clock(i));
                let nodes: Vec<String> = status
                    .nodes
                    .iter()
                    .map(|n| format!("{} {}", n.name, n.status))
                    .collect();
                text += &format!(
                    "\n    {}; hold {}; wake {}",
                    nodes.join(", "),
                    status.rsc_hold,
                    m.wake.as_millis()
                );
                for g in status.groups {
                    text += &format!(
                        "\n    {} prefers {}: {} owners {:?} ({}) {}",
                        g.key,
                        g.preferred,
                        g.here,
                        g.owners,
                        g.last,
                        g.obstacle.unwrap_or_default()
                    );
                }
            }
        }
        text
    }

    /// A failure report with the last steps and the state of every node.
    pub fn report(&self, why: &str) -> String {
        let mut text = format!("seed {} at {} ms: {why}\n", self.seed, self.now.as_millis());
        text += &self.trace.tail().join("\n");
        text += &self.state();
        text
    }

    /// The daemon of a node, or `None` for a 3.0.6 node.
    pub fn daemon(&self, node: usize) -> Option<&Daemon> {
        self.machines[node].ours()
    }

    /// The status of a node whose daemon is running.
    pub fn status(&self, node: usize) -> Status {
        self.daemon(node).expect("it is running").status(self.clock(node))
    }

    /// The output of `cl_status rscstatus` on a 3.0.6 node.
    pub fn rscstatus_of_hb3(&self, node: usize) -> Option<&'static str> {
        Some(self.machines[node].daemon.as_ref()?.hb3()?.rscstatus())
    }

    /// How often a node has acquired a group since its daemon started.
    pub fn acquisitions(&self, node: usize) -> u64 {
        self.counter(node, "acquisitions")
    }

    /// The value of a daemon's counter, or 0 if the daemon is not running.
    pub fn counter(&self, node: usize, name: &str) -> u64 {
        let status = self.machines[node].ours().map(|d| d.status(self.clock(node)));
        let counters = status.map(|v| v.counters.0).unwrap_or_default();
        counters.iter().find(|(n, _)| n == name).map_or(0, |(_, n)| *n)
    }

    /// The number of requests to STONITH devices from all nodes.
    pub fn fencings(&self) -> u64 {
        self.fencings
    }

    /// How often a node has probed whether another host answers for an address.
    pub fn inquiries(&self) -> usize {
        self.inquiries
    }

    /// The number of start scripts that have run on all nodes.
    pub fn starts(&self) -> u64 {
        self.starts
    }

    /// The nodes on which the first resource of a group is, or may be, up.
    pub fn owners(&self, group: usize) -> Vec<usize> {
        let key = &self.layouts.versions[0].lines[group].members[0].instance;
        let nodes = 0..self.machines.len();
        nodes.filter(|node| self.machines[*node].occupies(key)).collect()
    }

    /// The nodes on which a resource is, or may be, running.
    pub fn running_on(&self, resource: &str) -> Vec<usize> {
        let key: ResourceName = resource.parse().expect("a resource of ours");
        (0..self.machines.len())
            .filter(|i| self.machines[*i].occupies(&key))
            .collect()
    }

    /// The instances of a script that are, or may be, running on any node.
    pub fn instances_of(&self, script: &str) -> Vec<ResourceName> {
        let all = self.machines.iter().flat_map(|machine| machine.occupied());
        all.filter(|name| script_of(name.as_str()) == script).cloned().collect()
    }

    /// The nodes on which a client would find a resource working.
    pub fn serving(&self, resource: &str) -> Vec<usize> {
        let name: ResourceName = resource.parse().expect("a resource of ours");
        (0..self.machines.len())
            .filter(|i| self.machines[*i].runs(&name))
            .collect()
    }

    /// Checks that every group has exactly one owner, that no resource is active anywhere else, that all running
    /// daemons agree, and that no move is in progress.
    pub fn check_settled(&self) -> Result<(), String> {
        self.why_unsettled().map_or(Ok(()), |why| Err(self.report(&why)))
    }

    pub fn why_unsettled(&self) -> Option<String> {
        let running: Vec<usize> = (0..self.machines.len())
            .filter(|i| self.machines[*i].listens())
            .collect();
        let version = running.first().map_or(0, |node| self.machines[*node].loaded);
        for line in &self.layouts.versions[version].lines {
            let (name, key) = (line.key().clone(), line.key().as_str());
            let owners: Vec<usize> = (0..self.machines.len())
                .filter(|i| self.machines[*i].occupies(&line.members[0].instance))
                .collect();
            if owners.is_empty() && self.machines.iter().any(|m| m.is_stuck_with(&name)) {
                continue;
            }
            let [owner] = owners[..] else {
                return Some(format!("group {key} has the owners {owners:?}, not exactly one"));
            };
            for &i in &running {
                if let Some(why) = self.hb3_is_wrong(i, &name, owner) {
                    return Some(why);
                }
                let Some(daemon) = self.machines[i].ours() else {
                    continue;
                };
                let status = daemon.status(self.clock(i));
                if status.rsc_hold == "transition" {
                    return Some(format!("{} is still in transition", self.names[i]));
                }
                let seen = status.groups.iter().find(|v| v.key == *key).map(|v| v.owners.clone());
                // In legacy mode a 3.0.6 node never announces that it holds a group.
                let silent = self.config.auto_failback == "legacy" && self.machines[owner].hb3;
                if !silent && seen.as_deref() != Some(&[self.names[owner].to_string()]) {
                    let why = format!(
                        "{} says that {key} is at {seen:?}, but it is at {}",
                        self.names[i], self.names[owner]
                    );
                    return Some(why);
                }
            }
        }
        running.iter().find_map(|node| self.leftover(*node))
    }

    /// Describes an active resource of a node that belongs to no group which the node has.
    fn leftover(&self, node: usize) -> Option<String> {
        let machine = &self.machines[node];
        let lines = self.layouts.versions[machine.loaded].lines.iter();
        let held = lines.filter(|line| machine.occupies(&line.members[0].instance));
        let members = held.flat_map(|line| &line.members);
        let name = machine
            .occupied()
            .find(|name| !members.clone().any(|member| member.instance == **name))?;
        Some(format!("{name} is left running on {}", self.names[node]))
    }

    /// Checks what a 3.0.6 node claims about itself. It reports nothing about other nodes.
    pub(super) fn hb3_is_wrong(&self, node: usize, key: &ResourceName, owner: usize) -> Option<String> {
        let hb3 = self.machines[node].daemon.as_ref()?.hb3()?;
        if !hb3.is_stable() && !hb3.is_stuck() {
            return Some(format!("{} is still in transition", self.names[node]));
        }
        (hb3.claims(key)? != (node == owner)).then(|| {
            format!(
                "{} says {}, but {key} is at {}",
                self.names[node],
                hb3.rscstatus(),
                self.names[owner]
            )
        })
    }
}
