//! Resource scripts, as the master runs them. A script outlives the daemon that asked for it, and the next daemon's
//! scripts for the same group wait until it has ended.

use super::{Sim, What};
use crate::model::trace::Line;
use ha_base::ids::{JobId, ResourceName};
use ha_base::time::Duration;
use ha_conf::GroupSpec;
use ha_heartbeat::Event;
use ha_scripts::job::{Command, Exit, Verb};

/// The time that an aborted script takes to end.
const ABORTED_AFTER: Duration = Duration::from_millis(10);

impl Sim {
    pub(super) fn order_script(&mut self, node: usize, job: JobId, command: Command) {
        let machine = &self.machines[node];
        let groups = &self.files[&machine.variant].1.groups;
        let is_in_the_way = |other| may_share_a_group(groups, &command.resource.name, other);
        if machine.disowned_scripts().any(is_in_the_way) {
            self.machines[node].delayed.push((job, command));
        } else {
            self.begin_script(node, job, command);
        }
    }

    pub(super) fn abort_script(&mut self, node: usize, job: JobId) {
        if let Some(number) = self.machines[node].abort(job) {
            self.push(self.now + ABORTED_AFTER, What::ScriptEnds { node, number });
        }
    }

    fn begin_script(&mut self, node: usize, job: JobId, command: Command) {
        if let Some(why) = self.watch.script(node, &self.machines[node], &command)
            && !self.machines[node].hb3
        {
            self.broken(why);
        }
        self.starts += u64::from(command.verb == Verb::Start);
        self.stops += u64::from(command.verb == Verb::Stop);
        self.numbers += 1;
        let number = self.numbers;
        let m = &mut self.machines[node];
        let started = (command.verb == Verb::Start).then(|| command.resource.name.clone());
        let end = m.begin(number, job, command, self.now, &self.config, &mut self.random);
        if let Some(name) = started {
            self.set_lease(node, &name);
        }
        self.push(end, What::ScriptEnds { node, number });
        self.watch.changed();
    }

    pub(super) fn end_script(&mut self, node: usize, number: u64) {
        let Some((script, outcome)) = self.machines[node].end(number, self.now, &mut self.random) else {
            return;
        };
        let (name, verb) = (&script.command.resource.name, script.command.verb);
        let line = Line::Ended(name.clone(), verb, outcome.exit.clone());
        self.trace.add(self.now, Some(node), line);
        if verb == Verb::Start && outcome.exit == Exit::Code(0) {
            self.set_lease(node, name);
        }
        self.watch.script_ended(&script.command, &outcome);
        self.watch.changed();
        match script.job {
            Some(job) => self.handle(node, Event::JobEnded { job, outcome }),
            None => {
                for (job, command) in std::mem::take(&mut self.machines[node].delayed) {
                    self.order_script(node, job, command);
                }
            }
        }
    }
}

/// A resource that haresources does not list may belong to any group.
fn may_share_a_group(groups: &[GroupSpec], a: &ResourceName, b: &ResourceName) -> bool {
    let has = |group: &GroupSpec, name: &ResourceName| group.resources.iter().any(|r| r.name == *name);
    let is_listed = |name| groups.iter().any(|g| has(g, name));
    !is_listed(a) || !is_listed(b) || groups.iter().any(|g| has(g, a) && has(g, b))
}
