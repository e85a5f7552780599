//! The lines of haresources, and what their resources need. The invariants use this instead of the daemon's own reading.
//!
//! Addresses and notifications need nothing, and nothing needs them. For all other resources:
//!
//! 1. A resource needs those before it on its line.
//! 2. Two lines of a family that each have an address are separate services. The later one needs only the known storage of
//!    the earlier one, and not even that if it has known storage of its own.
//! 3. If either line has no address, the later one needs the known storage and the site's own scripts of the earlier one. It
//!    merely follows the rest. The model has only one DRBD device, no nested mounts, and no instances of its own script.
//! 4. A resource on several lines needs what precedes it on each of them.

use super::machine::{instance, script_of};
use ha_base::ids::{NodeName, ResourceName};
use ha_conf::{Haresources, ResourceSpec};
use std::collections::BTreeMap;
use std::rc::Rc;

/// A mount script of the site. It is the only script in resource.d.
pub const OWN_MOUNT: &str = "disk";
const KNOWN_STORAGE: [&str; 6] = ["Filesystem", "LVM", "Raid1", "ZFS", "drbddisk", "iscsi"];
const NOTIFICATIONS: [&str; 2] = ["MailTo", "SendArp"];

pub fn is_known_storage(resource: &str) -> bool {
    KNOWN_STORAGE.contains(&script_of(resource))
}

pub fn is_storage(resource: &str) -> bool {
    script_of(resource) == OWN_MOUNT || is_known_storage(resource)
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    Address,
    Notification,
    KnownStorage,
    OwnMount,
    Service,
}

impl Role {
    fn of(resource: &ResourceSpec) -> Self {
        let script = script_of(resource.name.as_str());
        if resource.address().is_some() {
            Self::Address
        } else if NOTIFICATIONS.contains(&script) {
            Self::Notification
        } else if is_known_storage(script) {
            Self::KnownStorage
        } else if script == OWN_MOUNT {
            Self::OwnMount
        } else {
            Self::Service
        }
    }

    fn has_dependencies(self) -> bool {
        !matches!(self, Self::Address | Self::Notification)
    }

    pub fn is_storage(self) -> bool {
        matches!(self, Self::KnownStorage | Self::OwnMount)
    }
}

/// A resource on a line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub name: ResourceName,
    /// The name under which a machine has it.
    pub instance: ResourceName,
    pub role: Role,
    /// The first resource of its line.
    pub key: ResourceName,
    /// Another line has it too.
    pub is_shared: bool,
}

#[derive(Debug)]
pub struct Line {
    /// The same number for the same key, in every version of the file.
    pub id: usize,
    pub preferred: usize,
    pub members: Vec<Member>,
    /// What its members need from the earlier lines.
    pub needs: Vec<Member>,
    /// The positions of the lines that it needs, directly or not.
    pub providers: Vec<usize>,
    /// The positions of the lines that run on one node with it, including itself.
    pub family: Rc<[usize]>,
}

impl Line {
    pub fn key(&self) -> &ResourceName {
        &self.members[0].key
    }

    pub fn has(&self, role: Role) -> bool {
        self.members.iter().any(|member| member.role == role)
    }

    pub fn has_dependencies(&self) -> bool {
        self.members.iter().any(|member| member.role.has_dependencies())
    }

    /// The members that show where the line is. A shared one may be there for another line.
    pub fn own_members(&self) -> impl Iterator<Item = &Member> {
        self.members.iter().filter(|member| !member.is_shared)
    }

    pub fn member(&self, name: &ResourceName) -> Option<&Member> {
        self.members.iter().find(|member| member.name == *name)
    }

    /// What one of its members needs, in the order of the file.
    pub fn needs_of<'a>(&'a self, user: &'a Member) -> impl Iterator<Item = &'a Member> {
        let before = self.members.iter().take_while(move |member| member.name != user.name);
        // What follows a shared resource on an earlier line needs that resource, and not the reverse.
        let earlier = self.needs.chunk_by(|a, b| a.key == b.key);
        let earlier = earlier.flat_map(move |line| line.iter().take_while(move |member| member.name != user.name));
        let all = earlier.chain(before);
        all.filter(|member| user.role.has_dependencies() && member.role.has_dependencies() && member.name != user.name)
    }

    /// What this line needs from an earlier line of its family.
    fn needs_from<'a>(&self, earlier: &'a Self) -> impl Iterator<Item = &'a Member> + use<'a> {
        let is_separate = self.has(Role::Address) && earlier.has(Role::Address);
        let has_own_storage = self.has(Role::KnownStorage);
        earlier.members.iter().filter(move |member| match member.role {
            Role::Address | Role::Notification | Role::Service => false,
            Role::KnownStorage => !(is_separate && has_own_storage),
            Role::OwnMount => !is_separate,
        })
    }
}

/// One version of the file.
#[derive(Debug)]
pub struct Layout {
    pub lines: Vec<Line>,
    /// The positions of the lines that have each resource.
    positions: BTreeMap<ResourceName, Vec<usize>>,
}

impl Layout {
    fn new(
        file: &Haresources,
        nodes: &[NodeName],
        is_independent: bool,
        ids: &mut BTreeMap<ResourceName, usize>,
    ) -> Self {
        let mut positions: BTreeMap<ResourceName, Vec<usize>> = BTreeMap::new();
        let mut families = vec![Vec::new(); nodes.len()];
        let preferred = |node: &NodeName| nodes.iter().position(|name| name == node).expect("a listed node");
        for (position, group) in file.groups.iter().enumerate() {
            families[preferred(&group.node)].push(position);
            for resource in &group.resources {
                positions.entry(resource.name.clone()).or_default().push(position);
            }
        }
        let families: Vec<Rc<[usize]>> = families.into_iter().map(Rc::from).collect();
        let mut lines: Vec<Line> = Vec::new();
        for (position, group) in file.groups.iter().enumerate() {
            let member = |resource: &ResourceSpec| Member {
                name: resource.name.clone(),
                instance: instance(&resource.name),
                role: Role::of(resource),
                key: group.key().clone(),
                is_shared: positions[&resource.name].len() > 1,
            };
            let next_id = ids.len();
            let mut line = Line {
                id: *ids.entry(group.key().clone()).or_insert(next_id),
                preferred: preferred(&group.node),
                members: group.resources.iter().map(member).collect(),
                needs: Vec::new(),
                providers: Vec::new(),
                family: if is_independent {
                    Rc::from([position])
                } else {
                    Rc::clone(&families[preferred(&group.node)])
                },
            };
            if line.has_dependencies() {
                add_needs(&mut line, &lines);
            }
            lines.push(line);
        }
        Self { lines, positions }
    }

    /// The lines that have a resource, each with its member.
    pub fn find<'a>(&'a self, name: &'a ResourceName) -> impl Iterator<Item = (&'a Line, &'a Member)> {
        let lines = self
            .positions
            .get(name)
            .into_iter()
            .flatten()
            .map(|at| &self.lines[*at]);
        lines.filter_map(move |line| Some((line, line.member(name)?)))
    }

    pub fn members(&self) -> impl Iterator<Item = (&Line, &Member)> {
        self.lines
            .iter()
            .flat_map(|line| line.members.iter().map(move |member| (line, member)))
    }

    pub fn family<'a>(&'a self, line: &'a Line) -> impl Iterator<Item = &'a Line> + Clone {
        line.family.iter().map(|at| &self.lines[*at])
    }

    pub fn providers<'a>(&'a self, line: &'a Line) -> impl Iterator<Item = &'a Line> + Clone {
        line.providers.iter().map(|at| &self.lines[*at])
    }

    /// The lines that need this one, directly or not.
    pub fn dependents<'a>(&'a self, line: &'a Line) -> impl Iterator<Item = &'a Line> + Clone {
        self.family(line)
            .filter(move |other| self.providers(other).any(|provider| provider.id == line.id))
    }

    /// The other lines on which something precedes this member, or a resource that it needs.
    pub fn sharers<'a>(&'a self, line: &'a Line, user: &'a Member) -> impl Iterator<Item = &'a Line> {
        let shared = line.needs_of(user).chain([user]).filter(|member| member.is_shared);
        let others = shared.flat_map(|member| self.find(&member.name));
        let others =
            others.filter(move |(other, member)| other.id != line.id && other.needs_of(member).next().is_some());
        others.map(|(other, _)| other)
    }

    /// The lines without a service whose addresses may lead to the storage of this one, because that has none.
    pub fn addresses_of<'a>(&'a self, line: &'a Line) -> impl Iterator<Item = &'a Line> {
        let has_none = line.has(Role::KnownStorage) && !line.has(Role::Address);
        let later = self.family(line).skip_while(move |other| other.id != line.id);
        later.filter(move |other| has_none && !other.has_dependencies())
    }

    /// The lines that a chain of dependencies ties to this one, including itself.
    pub fn tied_to<'a>(&'a self, line: &'a Line) -> Vec<&'a Line> {
        let mut tied = vec![line];
        let mut next = 0;
        while let Some(line) = tied.get(next).copied() {
            for other in self.providers(line).chain(self.dependents(line)) {
                if !tied.iter().any(|known| known.id == other.id) {
                    tied.push(other);
                }
            }
            next += 1;
        }
        tied
    }

    /// Whether a resource has the same line and needs the same resources in another version.
    pub fn agrees_on(&self, other: &Self, name: &ResourceName) -> bool {
        self.foundation(name) == other.foundation(name)
    }

    /// The same, whichever node the lines prefer.
    pub fn has_same_needs(&self, other: &Self, name: &ResourceName) -> bool {
        let without_node = |(_, key, name)| (key, name);
        let ours = self.foundation(name).into_iter().map(without_node);
        ours.eq(other.foundation(name).into_iter().map(without_node))
    }

    fn foundation<'a>(&'a self, name: &'a ResourceName) -> Vec<(usize, &'a ResourceName, &'a ResourceName)> {
        let mut found = Vec::new();
        for (line, member) in self.find(name) {
            let before_storage = self.providers(line).flat_map(|provider| {
                let last_storage = provider
                    .members
                    .iter()
                    .rfind(|member| member.role == Role::KnownStorage);
                last_storage.into_iter().flat_map(|storage| provider.needs_of(storage))
            });
            let indirect = self
                .providers(line)
                .flat_map(|provider| &provider.needs)
                .chain(before_storage);
            let indirect = indirect.filter(|_| member.role.has_dependencies());
            for member in indirect.chain(line.needs_of(member)).chain([member]) {
                found.push((line.preferred, &member.key, &member.name));
            }
        }
        found
    }
}

fn add_needs(line: &mut Line, earlier_lines: &[Line]) {
    for at in Rc::clone(&line.family).iter().filter(|at| **at < earlier_lines.len()) {
        let earlier = &earlier_lines[*at];
        let needs: Vec<Member> = line.needs_from(earlier).cloned().collect();
        if !needs.is_empty() {
            line.providers.extend(earlier.providers.iter().chain([at]));
            line.needs.extend(needs);
        }
    }
    line.providers.sort_unstable();
    line.providers.dedup();
}

/// All versions of the file in one run.
#[derive(Debug, Default)]
pub struct Layouts {
    pub versions: Vec<Layout>,
    texts: Vec<String>,
    ids: BTreeMap<ResourceName, usize>,
}

impl Layouts {
    pub fn new<'a>(
        files: impl Iterator<Item = (String, &'a Haresources)>,
        nodes: &[NodeName],
        is_independent: bool,
    ) -> Self {
        let mut layouts = Self::default();
        for (text, file) in files {
            layouts.add(&text, file, nodes, is_independent);
        }
        layouts
    }

    /// A version that is added during the run must have no new keys.
    pub fn add(&mut self, text: &str, file: &Haresources, nodes: &[NodeName], is_independent: bool) {
        if !self.texts.iter().any(|known| known == text) {
            self.versions
                .push(Layout::new(file, nodes, is_independent, &mut self.ids));
            self.texts.push(text.to_owned());
        }
    }

    /// The number of different keys.
    pub fn line_count(&self) -> usize {
        self.ids.len()
    }

    pub fn version_of(&self, text: &str) -> usize {
        let found = self.texts.iter().position(|known| known == text);
        found.expect("the file has been added")
    }

    /// The scripts that need this storage in some version.
    pub fn users_of(&self, storage: &str) -> Vec<&str> {
        let needs_it = |(line, user): &(&Line, &Member)| {
            line.needs_of(user)
                .any(|needed| script_of(needed.name.as_str()) == storage)
        };
        let users = self.versions.iter().flat_map(Layout::members).filter(needs_it);
        let mut scripts: Vec<&str> = users.map(|(_, user)| script_of(user.name.as_str())).collect();
        scripts.sort_unstable();
        scripts.dedup();
        scripts
    }
}
