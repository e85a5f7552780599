//! A haresources file with storage and dependent lines, and the small edits that administrators make to it.

use crate::model::layout::{is_known_storage, is_storage};
use crate::model::machine::script_of;
use crate::model::plan::is_address;
use ha_heartbeat_model::messaging::random::Random;
use std::fmt;

/// The lines of the first node.
const FAMILIES: [&[&str]; 6] = [
    &["10.0.0.1 disk::old db::old"],
    &["disk::old db::old 10.0.0.1", "10.0.0.2 web::old"],
    &["disk::old", "10.0.0.1 db::old"],
    &["disk::old", "10.0.0.1 db::old", "10.0.0.2 web::old"],
    &["10.0.0.1", "disk::old", "db::old"],
    &["10.0.0.1 db::old", "10.0.0.2 web::old"],
];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Line {
    pub node: usize,
    pub resources: Vec<String>,
}

impl Line {
    fn new(node: usize, text: &str) -> Self {
        let resources = text.split(' ').map(str::to_owned).collect();
        Self { node, resources }
    }

    pub fn key(&self) -> &str {
        &self.resources[0]
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct File {
    pub lines: Vec<Line>,
}

pub fn index(random: &mut Random, length: usize) -> usize {
    random.below(length as u64) as usize
}

impl File {
    pub fn random(random: &mut Random) -> Self {
        let disk = ["disk", "Filesystem"][index(random, 2)];
        let family = FAMILIES[index(random, FAMILIES.len())];
        let mut lines: Vec<Line> = family
            .iter()
            .map(|text| Line::new(0, &text.replace("disk", disk)))
            .collect();
        lines.push(Line::new(1, "10.0.0.3 mail::old"));
        Self { lines }
    }

    /// Changes, adds or removes one resource or line. `serial` makes the new names unique.
    pub fn edit(&mut self, random: &mut Random, serial: usize) {
        let address = format!("10.0.1.{serial}");
        let service = if self.resources().any(is_storage) || serial > 1 {
            format!("new{serial}::old")
        } else {
            "Filesystem::old".to_owned()
        };
        let count = self.lines.len();
        let number = index(random, count);
        let line = &mut self.lines[number];
        let node = line.node;
        let at = index(random, line.resources.len());
        match random.below(9) {
            0 => line.resources.insert(at, service),
            1 => line.resources.push(service),
            2 => line.resources.insert(at, address),
            3 => self.lines.insert(number + index(random, 2), Line::new(node, &service)),
            4 if line.resources.len() > 1 => drop(line.resources.remove(at)),
            5 if count > 2 => drop(self.lines.remove(number)),
            _ if is_address(&line.resources[at]) => line.resources[at] = address,
            6 => line.resources[at] = format!("{}::other{serial}", script_of(&line.resources[at])),
            _ => line.resources[at] += "::option",
        }
    }

    pub fn resources(&self) -> impl Iterator<Item = &str> {
        self.lines.iter().flat_map(|line| &line.resources).map(String::as_str)
    }

    /// The resource and the services that it may rely on, each with the name of its group.
    fn foundation<'a>(&'a self, resource: &str) -> Vec<(&'a str, &'a str)> {
        let Some(own) = self
            .lines
            .iter()
            .find(|line| line.resources.iter().any(|r| r == resource))
        else {
            return Vec::new();
        };
        let mut found = Vec::new();
        for line in self.lines.iter().filter(|line| line.node == own.node) {
            for other in &line.resources {
                if other == resource {
                    found.push((line.key(), other.as_str()));
                    return found;
                }
                if !is_address(other) && !is_address(resource) {
                    found.push((line.key(), other.as_str()));
                }
            }
        }
        found
    }

    /// Whether haresources(5) lets the change to the `new` file stop one of this file's resources.
    pub fn is_affected(&self, new: &Self, resource: &str) -> bool {
        self.foundation(resource) != new.foundation(resource)
    }

    /// The devices of the known storage that the services of a line may rely on.
    pub fn volumes(&self, line: &Line) -> Vec<String> {
        let all = line.resources.iter().flat_map(|resource| self.foundation(resource));
        let storage = all.filter(|(_, resource)| is_known_storage(resource));
        storage.map(|(_, resource)| resource.replace("::option", "")).collect()
    }

    /// The lines that the change to the `new` file neither changes nor restarts.
    pub fn untouched<'a>(&'a self, new: &Self) -> Vec<&'a Line> {
        let kept = self.lines.iter().filter(|line| new.lines.contains(line));
        kept.filter(|line| !line.resources.iter().any(|r| self.is_affected(new, r)))
            .collect()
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
