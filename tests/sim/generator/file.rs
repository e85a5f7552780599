//! Random haresources files as sites have them, and the edits that administrators make to them.

use super::Dice;
use crate::model::drbd;
use crate::model::layout::{OWN_MOUNT, is_known_storage, is_storage};
use crate::model::machine::script_of;
use crate::model::plan::is_address;
use ha_heartbeat_model::messaging::random::Random;
use std::fmt;

/// The service that may be on several lines.
pub const SHARED: &str = "nfs";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    pub node: usize,
    pub resources: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct File {
    pub lines: Vec<Line>,
}

/// The lines of one service. Most are a single line, with the address first as hb_setup writes it.
fn service_lines(random: &mut Random, node: usize, address: &str, storage: &[&str], service: &str) -> Vec<Line> {
    let mut resources: Vec<&str> = storage.iter().copied().chain([service]).collect();
    match random.below(10) {
        0..=5 => resources.insert(0, address),
        6 | 7 => resources.push(address),
        _ => {}
    }
    let breaks = random.pick(&[0, 0, 0, 50, 80]);
    let mut lines: Vec<Line> = Vec::new();
    for resource in resources.into_iter().map(str::to_owned) {
        match lines.last_mut() {
            Some(line) if !random.chance(breaks) => line.resources.push(resource),
            _ => lines.push(Line {
                node,
                resources: vec![resource],
            }),
        }
    }
    lines
}

impl File {
    /// The model of heartbeat 3.0.6 has no DRBD, and 3.0.6 stops a shared service together with any of its lines.
    pub fn random(random: &mut Random, nodes: usize, has_old_node: bool) -> Self {
        let storage: &[&str] = match random.below(20) {
            0..=5 if nodes == 2 && !has_old_node => &[drbd::RESOURCE, "Filesystem::a"],
            0..=2 => &["LVM", "Filesystem::a"],
            3..=13 => &["Filesystem::a"],
            14..=16 => &[OWN_MOUNT],
            _ => &[],
        };
        let mut services = vec![service_lines(random, 0, "10.0.0.1", storage, "db")];
        for (address, volume, service, percent) in [("10.0.0.2", "ZFS", "web", 55), ("10.0.0.3", "Raid1", "app", 15)] {
            if random.chance(percent) {
                let storage = if random.chance(20) { vec![volume] } else { Vec::new() };
                let lines = service_lines(random, 0, address, &storage, service);
                services.insert(random.index(services.len() + 1), lines);
            }
        }
        for (node, address, service) in [(1, "10.0.0.4", "mail"), (2, "10.0.0.5", "files")] {
            if node < nodes && random.chance(35) {
                services.push(service_lines(random, node, address, &[], service));
            }
        }
        let mut file = Self {
            lines: services.concat(),
        };
        file.add_extras(random, !has_old_node);
        file
    }

    /// Lines without services, which need no watchdog.
    pub fn of_addresses(random: &mut Random, nodes: usize) -> Self {
        let line = |number| Line {
            node: if number == 1 { 0 } else { random.index(nodes) },
            resources: vec![format!("10.0.0.{number}")],
        };
        Self {
            lines: (1..=3).map(line).collect(),
        }
    }

    fn add_extras(&mut self, random: &mut Random, may_share: bool) {
        let count = self.lines.len();
        for (extra, percent) in [("10.9.0.1", 15), ("MailTo", 8)] {
            if random.chance(percent) {
                self.lines[random.index(count)].resources.insert(1, extra.to_owned());
            }
        }
        if count > 1 && random.chance(15) && may_share {
            let first = random.index(count - 1);
            let mut sharing = self.clone();
            for at in [first, first + 1 + random.index(count - 1 - first)] {
                sharing.lines[at].resources.push(SHARED.to_owned());
            }
            if !sharing.is_circular() {
                *self = sharing;
            }
        }
    }

    pub fn resources(&self) -> impl Iterator<Item = &str> {
        self.lines.iter().flat_map(|line| &line.resources).map(String::as_str)
    }

    pub fn has_known_storage(&self) -> bool {
        self.resources().any(is_known_storage)
    }

    pub fn has_family(&self) -> bool {
        let has_sibling = |(at, line): (usize, &Line)| self.lines[..at].iter().any(|earlier| earlier.node == line.node);
        self.lines.iter().enumerate().any(has_sibling)
    }

    /// No line is empty or begins with a resource that is listed again.
    pub fn is_valid(&self, nodes: usize) -> bool {
        let is_unique = |key: &String| self.resources().filter(|resource| resource == key).count() == 1;
        let is_valid = |line: &Line| line.node < nodes && line.resources.first().is_some_and(is_unique);
        !self.lines.is_empty() && self.lines.iter().all(is_valid)
    }

    /// Whether some storage needs the shared service, whose later line needs that storage. No order of the starts can satisfy
    /// such a file.
    fn is_circular(&self) -> bool {
        let is_sharing = |line: &Line| line.resources.iter().any(|resource| resource == SHARED);
        let (Some(first), Some(last)) = (
            self.lines.iter().position(is_sharing),
            self.lines.iter().rposition(is_sharing),
        ) else {
            return false;
        };
        let has_address = |line: &Line| line.resources.iter().any(|resource| is_address(resource));
        let needs_first = |line: &&Line| {
            line.node == self.lines[first].node && !(has_address(line) && has_address(&self.lines[first]))
        };
        let behind = self.lines[first]
            .resources
            .iter()
            .skip_while(|resource| *resource != SHARED);
        let between = self.lines[first..last].iter().skip(1).filter(needs_first);
        let mut followers = behind.chain(between.flat_map(|line| &line.resources));
        first < last && followers.any(|resource| is_storage(resource))
    }

    /// The file after one edit. `serial` makes the new names unique.
    pub fn edited(&self, random: &mut Random, nodes: usize, serial: usize) -> Self {
        loop {
            let mut file = self.clone();
            file.edit(random, nodes, serial);
            file.lines.retain(|line| !line.resources.is_empty());
            if file.is_valid(nodes) && !file.is_circular() && file != *self {
                return file;
            }
        }
    }

    fn edit(&mut self, random: &mut Random, nodes: usize, serial: usize) {
        let address = format!("10.0.1.{serial}");
        let addition = if serial == 1 && random.chance(30) {
            "iscsi".to_owned()
        } else {
            format!("new{serial}")
        };
        let count = self.lines.len();
        let number = random.index(count);
        let line = &mut self.lines[number];
        let at = random.index(line.resources.len());
        // The model of DRBD knows one name, and a shared service has to be spelled the same on all its lines.
        if line.resources.iter().any(|r| r == drbd::RESOURCE) && random.chance(50)
            || [drbd::RESOURCE, SHARED].contains(&&*line.resources[at])
        {
            return line.resources.push(addition);
        }
        match random.below(10) {
            0 => line.resources.insert(at, addition),
            1 => line.resources.push(addition),
            2 => line.resources.insert(at, address),
            3 => {
                let (node, resources) = (line.node, vec![addition]);
                self.lines.insert(number + random.index(2), Line { node, resources });
            }
            4 => drop(line.resources.remove(at)),
            5 if !line.resources.iter().any(|r| r == drbd::RESOURCE) => line.resources.clear(),
            6 => line.node = random.index(nodes),
            7 => {
                let moved = line.resources.remove(at);
                self.lines[random.index(count)].resources.push(moved);
            }
            _ if is_address(&line.resources[at]) => line.resources[at] = address,
            8 => line.resources[at] = format!("{}::other{serial}", script_of(&line.resources[at])),
            _ => line.resources[at] += "::option",
        }
    }
}

impl fmt::Display for File {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for line in &self.lines {
            writeln!(f, "n{} {}", line.node + 1, line.resources.join(" "))?;
        }
        Ok(())
    }
}
