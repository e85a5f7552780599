//! What depends on what in haresources. A dependency is what restarts a running service, or keeps one down. The order of
//! the file does neither.
//!
//! Addresses and notifications have no dependencies in either direction. For all other resources of a family:
//!
//! 1. A resource depends on those before it on its line.
//! 2. Two lines are separate services if each has an address, or if each begins with drbddisk and ends with a service. The later one
//!    depends only on the storage of the earlier one, and not even on that if it has storage of its own.
//! 3. Otherwise, the later one depends on all of the earlier one.
//! 4. A resource on several lines depends on what precedes it on each of them. It has an [`Entry`] for each line.

use super::{GroupSpec, ResourceSpec};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::{Map, Set};

/// Scripts that add an address, or announce one.
const ADDRESS_SCRIPTS: [&str; 4] = ["IPaddr", "IPaddr2", "IPv6addr", "SendArp"];
const NOTIFICATION_SCRIPTS: [&str; 6] = ["AudibleAlarm", "Delay", "IPsrcaddr", "MailTo", "WinPopup", "portblock"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    Address,
    /// This includes the other supplied scripts that neither use storage nor serve clients.
    Notification,
    Storage,
    /// Any other script. It may provide storage too.
    Service,
}

impl Role {
    pub fn of(resource: &ResourceSpec) -> Self {
        let script = resource.script.as_str();
        if ADDRESS_SCRIPTS.contains(&script) || resource.address().is_some() {
            Self::Address
        } else if NOTIFICATION_SCRIPTS.contains(&script) {
            Self::Notification
        } else if resource.is_storage() {
            Self::Storage
        } else {
            Self::Service
        }
    }

    pub fn has_dependencies(self) -> bool {
        matches!(self, Self::Storage | Self::Service)
    }
}

/// A resource on one line. Other entries are named by their position in the result of [`dependencies`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Entry<'a> {
    /// The position of its line among all lines.
    pub line: usize,
    pub resource: &'a ResourceSpec,
    pub role: Role,
    /// Its place in the order of its family's starts. That is the order of the file, except that a resource on several
    /// lines follows everything that it depends on.
    pub rank: usize,
    pub needs: Vec<usize>,
    /// For an address or a notification that begins a line: what has to be up on earlier lines before the line is begun.
    /// An address would otherwise lead clients to a service that lacks its storage.
    pub awaits: Vec<usize>,
}

/// The entries of all lines, in the order of the file. A resource that is repeated on its line has only one.
pub fn dependencies(lines: &[GroupSpec], are_independent: bool) -> Vec<Entry<'_>> {
    let mut entries = Vec::new();
    let mut families: Map<(&NodeName, usize), Family> = Map::new();
    for (number, line) in lines.iter().enumerate() {
        let own = if are_independent { number } else { 0 };
        let family = families.entry((&line.node, own)).or_default();
        family.add_line(&mut entries, number, line);
    }
    for family in families.values() {
        if family.has_shared_resource(&entries) {
            rank_shared_resources(&mut entries, &family.entries);
        }
        add_waits(&mut entries, family);
    }
    entries
}

#[derive(Default)]
struct Family {
    entries: Vec<usize>,
    /// The entries that others can depend on, and the shapes of their lines.
    providers: Vec<(usize, Shape)>,
}

/// What shows whether a line is a service of its own.
#[derive(Clone, Copy)]
struct Shape {
    has_address: bool,
    is_self_contained: bool,
}

impl GroupSpec {
    /// Whether the line begins with a DRBD device, and ends with a service. Other storage may be built on that of another line.
    pub fn is_self_contained(&self) -> bool {
        let with_dependencies = || {
            self.resources
                .iter()
                .filter(|resource| Role::of(resource).has_dependencies())
        };
        with_dependencies()
            .next()
            .is_some_and(|first| first.drbd_resource().is_some())
            && with_dependencies()
                .next_back()
                .is_some_and(|last| Role::of(last) == Role::Service)
    }
}

impl Family {
    fn add_line<'a>(&mut self, entries: &mut Vec<Entry<'a>>, number: usize, line: &'a GroupSpec) {
        let shape = Shape {
            has_address: line.has_address(),
            is_self_contained: line.is_self_contained(),
        };
        let has_storage = line.resources.iter().any(ResourceSpec::is_storage);
        let mut needs = Vec::new();
        for &(provider, earlier) in &self.providers {
            let is_separate =
                (shape.has_address && earlier.has_address) || (shape.is_self_contained && earlier.is_self_contained);
            if !is_separate || (entries[provider].role == Role::Storage && !has_storage) {
                needs.push(provider);
            }
        }
        for (position, resource) in line.resources.iter().enumerate() {
            if line.resources[..position].contains(resource) {
                continue;
            }
            let id = entries.len();
            let mut entry = Entry {
                line: number,
                resource,
                role: Role::of(resource),
                rank: id,
                needs: Vec::new(),
                awaits: Vec::new(),
            };
            if entry.role.has_dependencies() {
                entry.needs.clone_from(&needs);
                needs.push(id);
                self.providers.push((id, shape));
            }
            self.entries.push(id);
            entries.push(entry);
        }
    }

    fn has_shared_resource(&self, entries: &[Entry]) -> bool {
        let mut seen = Set::new();
        let mut names = self.providers.iter().map(|(id, _)| &entries[*id].resource.name);
        names.any(|name| !seen.insert(name))
    }
}

/// A resource of a family that is waiting for its rank.
#[derive(Default)]
struct Unranked {
    entries: Vec<usize>,
    /// How many of its dependencies and its predecessors on a line have no rank yet.
    unranked_needs: usize,
    /// The same, but without the services of other lines.
    unranked_essentials: usize,
    /// The resources that count this one, and whether it is essential to them.
    followers: Vec<(usize, bool)>,
}

/// Ranks every resource after its dependencies. Rule 4 can make them circular, as in `FS0 nfs` / `FS1 nfs`, where FS1 would
/// also depend on nfs. The dependencies on the services of other lines are then dropped first.
fn rank_shared_resources(entries: &mut [Entry], family: &[usize]) {
    let mut resources: Vec<Unranked> = Vec::new();
    let mut shared: Map<&ResourceName, usize> = Map::new();
    let mut resource_of: Map<usize, usize> = Map::new();
    for &id in family {
        let entry = &entries[id];
        let mut at = resources.len();
        if entry.role.has_dependencies() {
            at = *shared.entry(&entry.resource.name).or_insert(at);
        }
        if at == resources.len() {
            resources.push(Unranked::default());
        }
        resources[at].entries.push(id);
        resource_of.insert(id, at);
        let predecessor = id.checked_sub(1).filter(|earlier| entries[*earlier].line == entry.line);
        for need in entry.needs.iter().copied().chain(predecessor) {
            let provider = *resource_of.get(&need).expect("a need precedes its user");
            let is_essential = entries[need].line == entry.line || entries[need].role == Role::Storage;
            if provider != at {
                resources[provider].followers.push((at, is_essential));
                resources[at].unranked_needs += 1;
                resources[at].unranked_essentials += usize::from(is_essential);
            }
        }
    }
    let mut waiting: Vec<usize> = (0..resources.len()).collect();
    let mut ranks = family.iter();
    while !waiting.is_empty() {
        let ready = waiting.iter().position(|at| resources[*at].unranked_needs == 0);
        let nearly_ready = || waiting.iter().position(|at| resources[*at].unranked_essentials == 0);
        let at = waiting.remove(ready.or_else(nearly_ready).unwrap_or(0));
        for (id, rank) in resources[at].entries.iter().zip(&mut ranks) {
            entries[*id].rank = *rank;
        }
        for (follower, is_essential) in std::mem::take(&mut resources[at].followers) {
            resources[follower].unranked_needs -= 1;
            resources[follower].unranked_essentials -= usize::from(is_essential);
        }
    }
    for &id in family {
        let mut needs = std::mem::take(&mut entries[id].needs);
        needs.retain(|need| entries[*need].rank < entries[id].rank && entries[*need].resource != entries[id].resource);
        entries[id].needs = needs;
    }
}

/// A line begins when its first service could. A line without one may belong to any storage that has no address of its own.
fn add_waits(entries: &mut [Entry], family: &Family) {
    let mut unaddressed_storage = Vec::new();
    for &(id, shape) in &family.providers {
        if entries[id].role == Role::Storage && !shape.has_address {
            unaddressed_storage.push(id);
        }
    }
    for &id in &family.entries {
        let line = entries[id].line;
        let begins_line = id == 0 || entries[id - 1].line != line;
        if !begins_line || entries[id].role.has_dependencies() {
            continue;
        }
        let mut on_line = entries[id..].iter().take_while(|entry| entry.line == line);
        entries[id].awaits = match on_line.find(|entry| entry.role.has_dependencies()) {
            Some(first) => first.needs.clone(),
            None => unaddressed_storage
                .iter()
                .copied()
                .filter(|other| *other < id)
                .collect(),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &str) -> Vec<GroupSpec> {
        let text = text.replace('V', "10.0.0.1").replace('W', "10.0.0.2");
        let text = text.replace("FS", "Filesystem::");
        let file: String = text.split(" / ").map(|line| format!("a {line}\n")).collect();
        super::super::parse("f".as_ref(), &file, &[]).value.unwrap().groups
    }

    fn name(entry: &Entry) -> String {
        let name = entry.resource.name.as_str().replace("Filesystem::", "FS");
        name.replace("10.0.0.1", "V").replace("10.0.0.2", "W")
    }

    /// What each entry needs or awaits on other lines.
    fn across_lines(entries: &[Entry], list: for<'a> fn(&'a Entry) -> &'a [usize]) -> String {
        let mut found = Vec::new();
        for entry in entries {
            let others = list(entry).iter().map(|id| &entries[*id]);
            let names: Vec<String> = others.filter(|other| other.line != entry.line).map(name).collect();
            if !names.is_empty() {
                found.push(format!("{}: {}", name(entry), names.join(" ")));
            }
        }
        found.join("; ")
    }

    #[test]
    fn a_line_depends_on_an_earlier_one_only_by_the_rules() {
        #[rustfmt::skip]
        let table = [
            // file                                       needs                     awaits
            ("V web / W db",                              "",                       ""),
            ("V web / W FS0 db",                          "",                       ""),
            ("drbddisk::r0 FS0 V / drbddisk::r1 FS1 W",   "",                       ""),
            ("V FS0 db / W web",                          "web: FS0",               "W: FS0"),
            ("V FS0 db / app",                            "app: FS0 db",            ""),
            ("FS0 / V db",                                "db: FS0",                "V: FS0"),
            ("mymount / V db",                            "db: mymount",            "V: mymount"),
            ("drbddisk::r0 vm0 / drbddisk::r1 vm1",       "",                       ""),
            ("drbddisk::r0 / drbddisk::r1 db",            "drbddisk::r1: drbddisk::r0; db: drbddisk::r0", ""),
            ("V FS0 db / FS1 app",                        "FS1: FS0 db; app: FS0 db", ""),
            ("MailTo::root / V db MailTo::dba",           "",                       ""),
            ("FS0 db / V",                                "",                       "V: FS0"),
            ("V FS0 db / W",                              "",                       ""),
            ("FS0 nfs / FS1 nfs",                         "FS1: FS0; nfs: FS0",     ""),
            ("V FS0 web / app / W FS0 db",                "app: FS0 web; db: app",  ""),
        ];
        for (file, needs, awaits) in table {
            let lines = lines(file);
            let entries = dependencies(&lines, false);
            assert_eq!(across_lines(&entries, |entry| &entry.needs), needs, "{file}");
            assert_eq!(across_lines(&entries, |entry| &entry.awaits), awaits, "{file}");
            assert_eq!(across_lines(&dependencies(&lines, true), |entry| &entry.needs), "");
        }
    }

    #[test]
    fn a_resource_on_several_lines_follows_what_precedes_it_on_each() {
        for (file, order) in [
            ("V web / W db", "V web W db"),
            ("FS0 target V / FS1 target W", "FS0 FS1 target target V W"),
            ("FS0 lockd nfs / FS1 lockd nfs", "FS0 FS1 lockd lockd nfs nfs"),
            ("V a b / W b a", "V W a a b b"),
        ] {
            let lines = lines(file);
            let mut entries = dependencies(&lines, false);
            for entry in &entries {
                assert!(
                    entry.needs.iter().all(|need| entries[*need].rank < entry.rank),
                    "{file}"
                );
            }
            entries.sort_by_key(|entry| entry.rank);
            assert_eq!(entries.iter().map(name).collect::<Vec<_>>().join(" "), order);
        }
    }
}
