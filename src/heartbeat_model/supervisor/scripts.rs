//! Holds back the scripts of a new core while a script of an earlier core or master is running for the same group. Two
//! scripts of a group never run concurrently, and `status` is meaningless during an unfinished start.

use ha_base::ids::{JobId, ResourceName};
use ha_conf::{GroupSpec, haresources};
use ha_scripts::job::Command;
use std::path::Path;

#[derive(Debug, Default)]
pub(super) struct ScriptOrder {
    /// The resources for which such scripts are running.
    disowned: Vec<ResourceName>,
    /// The lines of haresources. They are parsed only while there are such scripts.
    groups: Vec<GroupSpec>,
    waiting: Vec<(JobId, Command)>,
}

impl ScriptOrder {
    pub fn add(&mut self, job: JobId, command: Command) {
        self.waiting.push((job, command));
    }

    /// Discards the requests of a core that has died.
    pub fn forget(&mut self) {
        self.waiting.clear();
    }

    pub fn set_disowned(&mut self, resources: Vec<ResourceName>, file: &str) {
        if resources != self.disowned {
            self.disowned = resources;
            self.set_file(file);
        }
    }

    pub fn set_file(&mut self, text: &str) {
        let text = if self.disowned.is_empty() { "" } else { text };
        let parsed = haresources::parse(Path::new("haresources"), text, &[]);
        self.groups = parsed.value.map_or_else(Vec::new, |file| file.groups);
    }

    /// Removes and returns the scripts that may run now.
    pub fn take_ready(&mut self) -> impl Iterator<Item = (JobId, Command)> {
        let (groups, disowned) = (&self.groups, &self.disowned);
        self.waiting.extract_if(.., move |(_, command)| {
            let name = &command.resource.name;
            !disowned.iter().any(|other| may_share_a_group(groups, name, other))
        })
    }
}

/// A resource that is no longer in haresources may belong to any group.
fn may_share_a_group(groups: &[GroupSpec], a: &ResourceName, b: &ResourceName) -> bool {
    let has = |group: &GroupSpec, name: &ResourceName| group.resources.iter().any(|r| r.name == *name);
    let is_listed = |name| groups.iter().any(|g| has(g, name));
    !is_listed(a) || !is_listed(b) || groups.iter().any(|g| has(g, a) && has(g, b))
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Duration;
    use ha_scripts::job::Verb;

    #[test]
    fn a_script_waits_only_for_the_scripts_that_may_belong_to_its_group() {
        const FILE: &str = "a disk db\na web\n";
        #[rustfmt::skip]
        let table: [(&[&str], &[&str]); 5] = [
            // disowned     what may run of disk, web and gone
            (&[],           &["disk", "web", "gone"]),
            (&["db"],       &["web"]),
            (&["web"],      &["disk"]),
            (&["db", "web"], &[]),
            (&["gone"],     &[]),
        ];
        let all = haresources::parse(Path::new("f"), "a disk web gone", &[])
            .value
            .unwrap();
        for (disowned, want) in table {
            let mut order = ScriptOrder::default();
            order.set_disowned(disowned.iter().map(|name| name.parse().unwrap()).collect(), FILE);
            for resource in all.groups[0].resources.iter().cloned() {
                let (verb, limit) = (Verb::Status, Duration::ZERO);
                order.add(JobId(1), Command::new(resource, verb, limit));
            }
            let ready: Vec<String> = order.take_ready().map(|(_, c)| c.resource.name.to_string()).collect();
            assert_eq!(ready, want, "{disowned:?}");
            order.set_disowned(Vec::new(), FILE);
            assert_eq!(order.take_ready().count(), 3 - want.len(), "{disowned:?}");
        }
    }
}
