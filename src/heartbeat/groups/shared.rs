//! Resources that haresources lists in several groups. Such a resource keeps running while any of these groups is on the
//! node, and its `stop` never overlaps with another of its scripts.

use super::manager::Groups;
use ha_base::ids::{JobId, ResourceName};
use ha_base::sorted::{Map, Set};
use ha_base::time::Duration;
use ha_scripts::job::{Command, Exit, Outcome, Verb};

#[derive(Debug, Default)]
pub(super) struct SharedResources {
    names: Set<ResourceName>,
    /// The scripts of these resources that have been ordered and have not ended.
    running: Map<JobId, (ResourceName, Verb)>,
    /// The scripts that are waiting for those, oldest first.
    waiting: Vec<(JobId, Command)>,
}

impl SharedResources {
    pub fn job_ended(&mut self, job: JobId) {
        self.running.remove(&job);
    }

    fn must_wait(&self, command: &Command) -> bool {
        let mut same = self.running.values().filter(|(name, _)| *name == command.resource.name);
        same.any(|(_, verb)| *verb == Verb::Stop || command.verb == Verb::Stop)
    }
}

impl Groups {
    pub(super) fn find_shared_resources(&mut self) {
        let mut seen = Set::new();
        self.shared.names.clear();
        for group in &self.groups {
            let resources = group.resources().chain(group.listed_resources());
            for name in resources.map(|r| &r.name).collect::<Set<_>>() {
                if !seen.insert(name) {
                    self.shared.names.insert(name.clone());
                }
            }
        }
    }

    /// Delays or skips the ordered scripts of shared resources. Returns true if it skipped one, which advances its group.
    pub(super) fn order_shared_scripts(&mut self) -> bool {
        let shared = &mut self.shared;
        if shared.names.is_empty() && shared.waiting.is_empty() {
            return false;
        }
        let is_new = |(job, command): &mut (JobId, Command)| {
            shared.names.contains(&command.resource.name) && !shared.running.contains_key(job)
        };
        let new: Vec<_> = self.scripts.orders.extract_if(.., is_new).collect();
        let mut skipped = false;
        for (job, command) in std::mem::take(&mut self.shared.waiting).into_iter().chain(new) {
            if self.shared.must_wait(&command) {
                self.shared.waiting.push((job, command));
            } else if let Some(user) = self.other_user(job, &command) {
                log::info!(
                    "resource {}: not stopped, because group {user} still uses it",
                    command.resource.name
                );
                let outcome = Outcome {
                    exit: Exit::Code(0),
                    output: String::new(),
                    took: Duration::ZERO,
                };
                self.job_ended(self.scripts.now, job, &outcome);
                skipped = true;
            } else {
                self.shared
                    .running
                    .insert(job, (command.resource.name.clone(), command.verb));
                self.scripts.orders.push((job, command));
            }
        }
        skipped
    }

    /// For a `stop` that is not part of a restart: the key of another group that needs the resource.
    fn other_user(&self, job: JobId, command: &Command) -> Option<&ResourceName> {
        if command.verb != Verb::Stop || self.groups.iter().any(|g| g.waits_for(job) && g.is_restarting()) {
            return None;
        }
        let mut others = self.groups.iter().filter(|g| !g.waits_for(job));
        others.find(|g| g.uses(&command.resource.name)).map(|g| g.key())
    }
}
