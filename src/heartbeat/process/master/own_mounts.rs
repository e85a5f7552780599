//! A site's own script may mount a disk, and have neither a `stop` nor a `status` that reports a failure to unmount it. A peer
//! would then mount that disk too. The mount table therefore answers for such a script.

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
    /// The resources whose last stop has failed.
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
            Verb::Stop if outcome.exit == Exit::Code(0) => match left_mounted(&resource) {
                Some(directory) => {
                    outcome.exit = Exit::Code(1);
                    outcome.output += &format!("{directory} is still mounted\n");
                    self.unstopped.insert(name);
                }
                None => drop(self.unstopped.remove(&name)),
            },
            Verb::Stop => drop(self.unstopped.insert(name)),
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

/// Something else may have mounted a disk while the script was starting. A successful stop is therefore doubted only if the
/// script uses umount, and it or its arguments name the directory.
fn left_mounted(resource: &ResourceSpec) -> Option<String> {
    still_mounted(resource).into_iter().find(|directory| {
        let places = [paths::resource_d(), paths::init_d()];
        let script = places
            .iter()
            .find_map(|place| fs::read(place.join(&resource.script)).ok());
        let text = format!(
            "{} {}",
            resource.name,
            String::from_utf8_lossy(&script.unwrap_or_default())
        );
        let mut words = text.split(|c: char| !c.is_alphanumeric() && !"/._-".contains(c));
        text.contains("umount") && words.any(|word| word.trim_end_matches('/') == directory)
    })
}
