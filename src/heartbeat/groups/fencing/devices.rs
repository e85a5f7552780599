//! STONITH devices: which nodes they reset, the order in which they are tried, and their results.

use super::{ASK_WITHIN, CHECK_EVERY, Device, Due, REMIND, RESET_WITHIN, RETRY, State, Step, reason};
use crate::groups::manager::{GroupOrder, Groups};
use crate::groups::task::Task;
use ha_base::ids::{JobId, NodeName};
use ha_base::problem::EVENT;
use ha_base::problem::IN_STATE;
use ha_base::time::Instant;
use ha_conf::FenceKind;
use ha_scripts::job::{Exit, FenceCommand, FenceVerb, Outcome};

impl Groups {
    pub(in crate::groups) fn set_self_fencing(&mut self, is_on: bool) {
        if std::mem::replace(&mut self.fencing.is_self_fencing, is_on) == is_on {
            return;
        }
        for node in self.fencing.nodes.values_mut() {
            if let State::Due(Due {
                step: Step::Pause(until),
                ..
            }) = &mut node.state
            {
                *until = self.clock.now();
            }
        }
    }

    /// Tries the devices once the node has self-fenced.
    pub(super) fn await_self_fencing(&mut self, name: &NodeName) {
        let has_self_fenced = self.has_self_fenced(name);
        let state = self.fencing.nodes.get_mut(name).map(|node| &mut node.state);
        if let Some(State::Due(Due {
            step: Step::Pause(until),
            ..
        })) = state
        {
            *until = Instant::NEVER;
            if has_self_fenced {
                self.try_from(name, 0);
            }
        }
    }

    pub(super) fn ask_devices(&mut self) {
        let mut orders = Vec::new();
        for (i, device) in self.fencing.devices.iter_mut().enumerate() {
            if device.job.is_some() {
                continue;
            }
            let verb = if device.hosts.is_none() && self.clock.has_passed(device.ask_at) {
                FenceVerb::Hosts
            } else if device.hosts.is_some() && self.clock.has_passed(device.inspect) {
                FenceVerb::Status
            } else {
                continue;
            };
            self.scripts.next_job += 1;
            let job = JobId(self.scripts.next_job);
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
        self.orders.extend(orders);
    }

    pub(super) fn remind(&mut self, name: &NodeName) {
        let now = self.clock.now();
        let people = self.fencing.asks_people(name);
        let Some(node) = self.fencing.nodes.get_mut(name) else {
            return;
        };
        let State::Due(due) = &mut node.state else { return };
        if !self.clock.has_passed(due.remind_at) {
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
    pub(super) fn try_from(&mut self, name: &NodeName, first: usize) {
        let now = self.clock.now();
        let can = |d: &Device| d.spec.kind != FenceKind::Meatware && d.covers(name) == Some(true);
        let devices = &self.fencing.devices;
        let next = (first..devices.len()).find(|i| can(&devices[*i]));
        let title = next.map(|i| devices[i].spec.title());
        if next.is_none() && self.has_self_fenced(name) {
            return self.fenced(name, "the quorum protocol", false);
        }
        let Some(node) = self.fencing.nodes.get_mut(name) else {
            return;
        };
        let State::Due(due) = &mut node.state else { return };
        let (Some(device), Some(title)) = (next, title) else {
            due.step = Step::Pause(now + RETRY);
            return;
        };
        self.scripts.next_job += 1;
        let job = JobId(self.scripts.next_job);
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
        self.orders.push(GroupOrder::Do(Task::Fence { job, command }));
    }

    pub(super) fn device_answered(&mut self, i: usize, outcome: &Outcome) {
        let now = self.clock.now();
        let device = &mut self.fencing.devices[i];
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
                for node in self.fencing.nodes.values_mut() {
                    if let State::Due(Due {
                        step: Step::Pause(until),
                        ..
                    }) = &mut node.state
                    {
                        *until = now;
                    }
                }
                let missing: Vec<&NodeName> = self
                    .fencing
                    .nodes
                    .keys()
                    .filter(|n| self.fencing.covers(n) == Some(false))
                    .collect();
                for name in missing {
                    log::warn!(target: EVENT, "node {name}: no STONITH device on this node can reset it; its groups will be taken over without fencing");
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
        self.fencing.devices[i].fault = fault;
    }
}
