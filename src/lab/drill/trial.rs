//! One lab of a drill: its start, one fault, and the observation that follows.

use super::blueprint::Blueprint;
use super::cluster::{Cluster, Kind, Manager, SERIAL};
use super::faults::Fault;
use super::history::{self, Change, Event, Outcome, REACHABLE, State};
use super::report::{shown, some_of};
use super::{client, stubs};
use crate::handle::{Inside, Lab};
use crate::plan::Plan;
use crate::{events, witness};
use ha_base::text;
use std::process::{Command, Stdio};
use std::thread::sleep;
use std::time::Duration;
use std::{fs, io};

const POLL: Duration = Duration::from_millis(250);
/// A cluster has settled if nothing has changed for this long. By then, hb_monitor has begun its checks.
const SETTLED: Duration = Duration::from_secs(6);
/// The time that a start may take in addition to the cluster's reaction. It covers the election of a DC.
const START: Duration = Duration::from_secs(40);

#[derive(Debug)]
pub struct Trial<'a> {
    cluster: &'a Cluster,
    // Declared before the lab, so that it is dropped while its network still exists.
    _client: Inside,
    lab: Lab,
}

impl<'a> Trial<'a> {
    /// Creates a lab, and starts the cluster software on all nodes.
    pub fn start(cluster: &'a Cluster, blueprint: &Blueprint, name: &str) -> io::Result<Self> {
        let lab = blueprint.build(name)?;
        for part in &cluster.parts {
            if let Kind::Unmanaged { nodes, .. } = &part.kind {
                for node in nodes {
                    fs::write(lab.files(node).run().join(stubs::state_file(&part.name)), "")?;
                    events::record(&lab.plan.directory, node, Change::Started, &part.name)?;
                }
            }
        }
        let client = start_client(&lab.plan, cluster)?;
        for node in &cluster.nodes {
            let output = lab.start(node)?;
            if !output.status.success() {
                let said = String::from_utf8_lossy(&output.stderr);
                return Err(io::Error::other(format!(
                    "cannot start {node} in the lab: {}",
                    said.trim_end()
                )));
            }
        }
        Ok(Self {
            cluster,
            _client: client,
            lab,
        })
    }

    /// Returns the events, and the time up to which they are complete.
    fn events(&self) -> io::Result<(Vec<Event>, Duration)> {
        let now = events::now() - client::LAG;
        Ok((events::read(&self.lab.plan.directory)?, now))
    }

    /// Waits until everything has started. If it does not, no verdict would mean anything.
    pub fn settle(&self) -> io::Result<State> {
        let limit = events::now() + START + self.cluster.reaction;
        loop {
            sleep(POLL);
            let (events, now) = self.events()?;
            let state = State::after(&events);
            let is_quiet = events.last().is_some_and(|event| event.at + SETTLED < now);
            let wrong = self
                .cluster
                .parts
                .iter()
                .filter(|part| state.is_down(part) || state.is_twice(part));
            let names: Vec<String> = wrong.map(|part| shown(&part.name)).collect();
            if names.is_empty() && (is_quiet || now > limit) {
                return Ok(state);
            }
            if now > limit {
                return Err(self.failed_start(&names));
            }
        }
    }

    fn failed_start(&self, names: &[String]) -> io::Error {
        let node = &self.cluster.nodes[0];
        let status = self
            .lab
            .exec(node, &["cl_status", "status"])
            .map(|output| output.stdout);
        io::Error::other(format!(
            "even without a fault, this is down or runs twice in the lab: {}\nThe status on {node} is:\n{}",
            some_of(names),
            text::lines(String::from_utf8_lossy(&status.unwrap_or_default()).trim_end())
        ))
    }

    pub fn run(&self, fault: &Fault) -> io::Result<Outcome> {
        let from = events::now();
        self.inject(fault)?;
        let injected = events::now();
        loop {
            sleep(POLL);
            let (events, now) = self.events()?;
            let outcome = history::replay(&self.cluster.parts, &events, from, now);
            let elapsed = now.saturating_sub(injected);
            let last_change = events.last().map_or(injected, |event| event.at.max(injected));
            let has_recovered = outcome.still_down.is_empty() && last_change + SETTLED < now;
            if (has_recovered && elapsed > fault.least_observation(self.cluster))
                || elapsed > fault.patience(self.cluster) + SETTLED
            {
                return Ok(outcome);
            }
        }
    }

    /// Returns when a temporary fault has ended.
    fn inject(&self, fault: &Fault) -> io::Result<()> {
        let lab = &self.lab;
        match fault {
            Fault::Power(node) => {
                fs::write(stubs::unplugged(&lab.plan.directory, node), "")?;
                lab.power_off(node)
            }
            Fault::Link { node, link } => self.cut(node, "*", &[link]),
            Fault::Isolation(node) => self.cut(node, "*", &["*", SERIAL]),
            Fault::Partition(node) => {
                let mut peers = self.cluster.nodes.iter().filter(|peer| *peer != node);
                peers.try_for_each(|peer| self.cut(node, peer, &["*", SERIAL]))
            }
            Fault::Switch(link) => {
                lab.set_switch(link, false)?;
                sleep(fault.duration(self.cluster));
                lab.set_switch(link, true)
            }
            Fault::Pause(node) => {
                lab.freeze(node)?;
                // The kernel of a paused machine does not answer either.
                self.cut(node, "*", &["*"])?;
                sleep(fault.duration(self.cluster));
                lab.heal()?;
                // The node may have been reset.
                let _ = lab.thaw(node);
                Ok(())
            }
            Fault::Kill(node) => lab.kill(node),
            Fault::Crash { node, service } => self.crash(node, service),
            Fault::Witness => lab.power_off(witness::NAME),
            Fault::Move(node) => {
                let command: &[&str] = match self.cluster.manager {
                    Manager::Haresources => &["hb_standby"],
                    Manager::Crm => &["crm", "node", "standby"],
                    Manager::Vrrp => &["hb_standby", "--vrrp"],
                };
                // A refusal shows in the outcome.
                lab.exec(node, command).map(drop)
            }
        }
    }

    fn cut(&self, a: &str, b: &str, links: &[&str]) -> io::Result<()> {
        for link in links {
            self.lab.fault(a, b, link, 100)?;
            self.lab.fault(b, a, link, 100)?;
        }
        Ok(())
    }

    fn crash(&self, node: &str, service: &str) -> io::Result<()> {
        let run = self.lab.files(node).run();
        let role = stubs::promoted(service);
        events::record(&self.lab.plan.directory, node, Change::Crashed, service)?;
        events::record(&self.lab.plan.directory, node, Change::Stopped, &role)?;
        // Most services have no role.
        let _ = fs::remove_file(run.join(stubs::state_file(&role)));
        fs::remove_file(run.join(stubs::state_file(service)))
    }
}

fn start_client(plan: &Plan, cluster: &Cluster) -> io::Result<Inside> {
    let mut command = Command::new(&plan.program);
    command.args(["__client", "--"]).arg(&plan.directory);
    for node in cluster.nodes.iter().filter_map(|name| plan.node(name)) {
        let link = &node.links[0];
        command.args([&link.name, &link.addresses[0].0.to_string(), REACHABLE]);
    }
    for part in &cluster.parts {
        if let Kind::Address { link } = &part.kind {
            command.args([link, &part.name, &part.name]);
        }
    }
    let child = command.stdin(Stdio::piped()).spawn()?;
    Ok(Inside { child })
}
