//! Lasting defects of scripts, and the faults of data disks that cause them.

use super::machine::script_of;
use ha_base::ids::ResourceName;
use ha_scripts::job::Verb;

/// A script that fails or hangs has no effect on its resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Defect {
    StartFails,
    StopFails,
    StopHangs,
    /// The stop succeeds after three quarters of its timeout.
    StopIsSlow,
    /// Every action hangs, and the resource answers no client.
    Hangs,
    /// The script has no `status`, and its `start` fails if the resource is running.
    HasNoStatus,
}

impl Defect {
    pub fn affects(self, verb: Verb) -> bool {
        match self {
            Self::StartFails => verb == Verb::Start,
            Self::StopFails | Self::StopHangs | Self::StopIsSlow => verb == Verb::Stop,
            Self::Hangs => true,
            Self::HasNoStatus => false,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DiskFault {
    /// The mount is gone, and cannot be made again. Its services end, and could start on the empty mount point.
    Fails,
    /// Everything that touches the disk hangs.
    Hangs,
    /// Its services end, and cannot be started on any node, because all have the same data.
    IsFull,
}

/// The defects of one machine. They survive a reboot.
#[derive(Debug, Default)]
pub struct Defects(Vec<(String, Defect)>);

impl Defects {
    /// `resource` is a resource, or a script with any arguments. Defects that overlap end one by one.
    pub fn set(&mut self, resource: &str, defect: Defect, is_present: bool) {
        let entry = (resource.to_owned(), defect);
        if is_present {
            self.0.push(entry);
        } else if let Some(at) = self.0.iter().position(|other| *other == entry) {
            self.0.remove(at);
        }
    }

    /// Gives this defect to one resource at most.
    pub fn set_only(&mut self, resource: Option<&str>, defect: Defect) {
        self.0.retain(|(_, other)| *other != defect);
        self.0.extend(resource.map(|resource| (resource.to_owned(), defect)));
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }

    pub fn of<'a>(&'a self, resource: &'a ResourceName) -> impl Iterator<Item = Defect> + 'a {
        let matches = |name: &str| name == resource.as_str() || name == script_of(resource.as_str());
        self.0
            .iter()
            .filter(move |(name, _)| matches(name))
            .map(|(_, defect)| *defect)
    }

    pub fn has(&self, resource: &ResourceName, defects: &[Defect]) -> bool {
        self.of(resource).any(|defect| defects.contains(&defect))
    }
}
