//! A site's own script may mount a disk, and have neither a `stop` nor a `status` that reports a failure to unmount it. A peer
//! would then mount that disk too. The mount table therefore answers for such a script.
//!
//! A disk belongs to each script that was starting when it appeared, and counts against the last of them to stop.

use ha_base::ids::JobId;
use ha_base::sorted::{Map, Set};
use ha_base::{paths, text};
use ha_conf::ResourceSpec;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use ha_scripts::mount_point::{self, Disk};
use ha_scripts::status::{BROKEN, has_reliable_status};
use std::fs;
use std::path::PathBuf;

#[derive(Default)]
pub(super) struct OwnMounts {
    /// The running scripts, each with the disks that were mounted before it.
    jobs: Map<JobId, (Command, Vec<Disk>)>,
    /// The resources whose last stop has left a disk mounted.
    unstopped: Set<String>,
    /// The directories that other resources mount, perhaps at the same time.
    foreign: Set<PathBuf>,
}

/// It lists the directories that the resource has mounted, also for the next master.
fn record(resource: &ResourceSpec) -> PathBuf {
    paths::own_mounts().join(text::digest(resource.name.as_str()))
}

impl OwnMounts {
    pub fn begin(&mut self, job: JobId, command: &Command) {
        if has_reliable_status(&command.resource) {
            self.foreign.extend(command.resource.directory().map(PathBuf::from));
            return;
        }
        let before = match command.verb {
            Verb::Start => mount_point::disks(),
            Verb::Stop | Verb::Status => Vec::new(),
        };
        self.jobs.insert(job, (command.clone(), before));
    }

    pub fn end(&mut self, job: JobId, outcome: &mut Outcome) {
        let Some((Command { resource, verb, .. }, before)) = self.jobs.remove(&job) else {
            return;
        };
        let name = resource.name.to_string();
        match verb {
            Verb::Start => {
                self.unstopped.remove(&name);
                self.note_new_disks(&resource, &before);
            }
            Verb::Stop => {
                let mounted = unshared(&resource).pop();
                let is_own = paths::resource_d().join(&resource.script).exists();
                if let Some(directory) = mounted.as_ref().filter(|_| is_own && outcome.exit == Exit::Code(0)) {
                    outcome.exit = Exit::Code(1);
                    outcome.output += &format!("{directory} is still mounted\n");
                }
                if mounted.is_some() && outcome.exit != Exit::Code(0) {
                    self.unstopped.insert(name);
                } else {
                    self.unstopped.remove(&name);
                    // Most scripts have no record.
                    let _ = fs::remove_file(record(&resource));
                }
            }
            Verb::Status if self.unstopped.contains(&name) => {
                if let Some(directory) = still_mounted(&resource).first() {
                    outcome.exit = Exit::Code(BROKEN);
                    outcome.output = format!("{directory} is still mounted\n");
                    log::warn!("resource {name}: its stop has failed, and {directory} is still mounted");
                }
            }
            Verb::Status => {}
        }
    }

    fn note_new_disks(&self, resource: &ResourceSpec, before: &[Disk]) {
        let is_new =
            |disk: &Disk| before.iter().all(|old| old.device != disk.device) && !self.foreign.contains(&disk.point);
        let mut directories = still_mounted(resource);
        let new = mount_point::disks().into_iter().filter(is_new);
        directories.extend(new.map(|disk| disk.point.display().to_string()));
        let written = match directories.is_empty() {
            true => fs::remove_file(record(resource)).or(Ok(())),
            false => fs::create_dir_all(paths::own_mounts())
                .and_then(|()| fs::write(record(resource), directories.join("\n"))),
        };
        if let Err(e) = written {
            log::warn!("resource {}: its mounts cannot be recorded: {e}", resource.name);
        }
    }
}

fn still_mounted(resource: &ResourceSpec) -> Vec<String> {
    let Ok(recorded) = fs::read_to_string(record(resource)) else {
        return Vec::new();
    };
    let points = mount_point::disks()
        .into_iter()
        .map(|disk| disk.point.display().to_string());
    points
        .filter(|point| recorded.lines().any(|line| line == point))
        .collect()
}

/// Those of its disks that belong to no other resource.
fn unshared(resource: &ResourceSpec) -> Vec<String> {
    let mut directories = still_mounted(resource);
    let records = fs::read_dir(paths::own_mounts()).into_iter().flatten().flatten();
    for other in records.filter(|entry| entry.path() != record(resource)) {
        let theirs = fs::read_to_string(other.path()).unwrap_or_default();
        directories.retain(|directory| theirs.lines().all(|line| line != directory));
    }
    directories
}
