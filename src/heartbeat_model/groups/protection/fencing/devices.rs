//! STONITH devices: which nodes they reset, the order in which they are tried, and their results.

use super::{ASK_WITHIN, CHECK_EVERY, Device, Due, Fencing, REMIND, RESET_WITHIN, RETRY, State, Step, reason};
use crate::groups::state::cluster::{Cluster, GroupOrder};
use crate::groups::state::task::Task;
use ha_base::ids::NodeName;
use ha_base::problem::EVENT;
use ha_base::problem::IN_STATE;
use ha_base::time::Instant;
use ha_conf::FenceKind;
use ha_scripts::job::{Exit, FenceCommand, FenceVerb, Outcome};

impl Fencing {
    pub(in crate::groups) fn follow_quorum(&mut self, cluster: &Cluster) {
        let is_on = cluster.standing.is_some();
        if std::mem::replace(&mut self.is_self_fencing, is_on) == is_on {
            return;
        }
        for node in self.nodes.values_mut() {
            if let State::Due(Due {
                step: Step::Pause(until),
                ..
            }) = &mut node.state
            {
                *until = cluster.clock.now();
            }
        }
    }

    /// Tries the devices once the node has self-fenced.
    pub(super) fn await_self_fencing(&mut self, cluster: &mut Cluster, name: &NodeName) {
        let has_self_fenced = cluster.has_self_fenced(name);
        let state = self.nodes.get_mut(name).map(|node| &mut node.state);
        if let Some(State::Due(Due {
            step: Step::Pause(until),
            ..
        })) = state
        {
            *until = Instant::NEVER;
            if has_self_fenced {
                self.try_from(cluster, name, 0);
            }
        }
    }

    pub(super) fn ask_devices(&mut self, cluster: &mut Cluster) {
        let mut orders = Vec::new();
        for (i, device) in self.devices.iter_mut().enumerate() {
            if device.job.is_some() {
                continue;
            }
            let verb = if device.hosts.is_none() && cluster.clock.has_passed(device.ask_at) {
                FenceVerb::Hosts
            } else if device.hosts.is_some() && cluster.clock.has_passed(device.inspect) {
                FenceVerb::Status
            } else {
                continue;
            };
            let job = cluster.scripts.new_job();
            device.job = Some((job, verb));
            let command = FenceCommand {
                device: i,
                title: device.spec.title(),
                verb,
                node: None,
                limit: ASK_WITHIN,
            };
            orders.push(GroupOrder::Do(Task::Fence { job, command }));
        }
        cluster.orders.extend(orders);
    }

    pub(super) fn remind(&mut self, cluster: &Cluster, name: &NodeName) {
        let now = cluster.clock.now();
        let people = self.asks_people(name);
        let Some(node) = self.nodes.get_mut(name) else {
            return;
        };
        let State::Due(due) = &mut node.state else { return };
        if !cluster.clock.has_passed(due.remind_at) {
            return;
        }
        due.remind_at = now + REMIND;
        if people {
            log::error!(target: IN_STATE, "CRIT: OPERATOR INTERVENTION REQUIRED to reset {name}.");
            log::error!(target: IN_STATE, "CRIT: Run \"meatclient -c {name}\" AFTER power-cycling the machine.");
        } else if node.failures > 0 {
            log::error!(
                target: IN_STATE, "CRIT: node {name}: still not fenced after {} attempts in {} s, and its groups are \
                 down: {}; retrying. If the node is powered off, run \"meatclient -c {name}\"",
                node.failures,
                (now - due.since).as_secs(),
                node.last
            );
        }
    }

    /// Requests the reset from the first capable device, starting at index `first`.
    pub(super) fn try_from(&mut self, cluster: &mut Cluster, name: &NodeName, first: usize) {
        let now = cluster.clock.now();
        let can = |d: &Device| d.spec.kind != FenceKind::Meatware && d.covers(name) == Some(true);
        let devices = &self.devices;
        let next = (first..devices.len()).find(|i| can(&devices[*i]));
        let title = next.map(|i| devices[i].spec.title());
        if next.is_none() && cluster.has_self_fenced(name) {
            return self.fenced(cluster, name, "the quorum protocol", false);
        }
        let Some(node) = self.nodes.get_mut(name) else {
            return;
        };
        let State::Due(due) = &mut node.state else { return };
        let (Some(device), Some(title)) = (next, title) else {
            due.step = Step::Pause(now + RETRY);
            return;
        };
        let job = cluster.scripts.new_job();
        due.step = Step::Running { job, device };
        if node.failures == 0 {
            log::info!("Resetting node {name} with [{title}]");
        }
        let command = FenceCommand {
            device,
            title,
            verb: FenceVerb::Reset,
            node: Some(name.clone()),
            limit: RESET_WITHIN,
        };
        cluster.task(Task::Fence { job, command });
    }

    pub(super) fn device_answered(&mut self, cluster: &Cluster, i: usize, outcome: &Outcome) {
        let now = cluster.clock.now();
        let device = &mut self.devices[i];
        let title = device.spec.title();
        let Some((_, verb)) = device.job.take() else { return };
        let fault = (outcome.exit != Exit::Code(0)).then(|| reason(outcome));
        // An unchanged result has already been logged.
        let news = device.fault != fault;
        match (&fault, verb) {
            (None, FenceVerb::Hosts) => {
                let hosts: Vec<String> = outcome.output.split_ascii_whitespace().map(str::to_owned).collect();
                log::info!("STONITH device {title}: can reset {}", hosts.join(", "));
                device.hosts = Some(hosts);
                for node in self.nodes.values_mut() {
                    if let State::Due(Due {
                        step: Step::Pause(until),
                        ..
                    }) = &mut node.state
                    {
                        *until = now;
                    }
                }
                let missing: Vec<&NodeName> = self.nodes.keys().filter(|n| self.covers(n) == Some(false)).collect();
                for name in missing {
                    log::warn!(target: EVENT, "node {name}: no STONITH device on this node can reset it; its groups will be taken over without fencing. \
                         Add a stonith_host line for it");
                }
            }
            (None, _) => {
                if news {
                    log::info!("STONITH device {title} is healthy again");
                }
                device.inspect = now + CHECK_EVERY;
            }
            (Some(why), _) => {
                if news {
                    log::error!(target: IN_STATE, "STONITH status operation failed. ({title}: {why})");
                }
                device.ask_at = now + RETRY;
                device.inspect = now + if device.hosts.is_some() { CHECK_EVERY } else { RETRY };
            }
        }
        self.devices[i].fault = fault;
    }
}
