//! Differences between the files on disk and those that the running daemon has loaded.

use super::{Files, Loaded, Texts, addresses, dependencies, machine, pauses, quorum, read};
use ha_base::ids::{NodeName, ResourceName};
use ha_base::sorted::{self, Map, Set};
use ha_base::{paths, secret};
use ha_conf::haresources::{self, Entry};
use ha_conf::{Complaint, GroupSpec, HaCf, Haresources, ResourceSpec, Severity};
use ha_ipc::pid_file;
use ha_scripts::mount_point;
use std::fmt;
use std::path::{Path, PathBuf};

pub use ha_conf::saved::statements;

/// One effect of an edit of haresources. Groups are named by their first resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change<'a> {
    Added {
        resource: &'a ResourceName,
        group: &'a ResourceName,
    },
    Removed {
        resource: &'a ResourceName,
        group: &'a ResourceName,
    },
    Moved {
        resource: &'a ResourceName,
        from: &'a ResourceName,
        to: &'a ResourceName,
    },
    /// It depends on a resource that is stopped or started.
    Restarted {
        resource: &'a ResourceName,
        group: &'a ResourceName,
    },
    PreferredNode(&'a GroupSpec),
    Reordered(&'a GroupSpec),
}

impl Change<'_> {
    /// The group of the new file that is affected.
    pub fn group(&self) -> &ResourceName {
        match self {
            Self::Added { group, .. }
            | Self::Removed { group, .. }
            | Self::Moved { to: group, .. }
            | Self::Restarted { group, .. } => group,
            Self::PreferredNode(group) | Self::Reordered(group) => group.key(),
        }
    }
}

impl fmt::Display for Change<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = match self {
            Self::Added { resource, group } if resource == group => format!("start {resource} (new group)"),
            Self::Added { resource, group } => format!("start {resource} in group {group}"),
            Self::Removed { resource, group } if resource == group => format!("stop {resource}"),
            Self::Removed { resource, group } => format!("stop {resource} in group {group}"),
            Self::Moved { resource, from, to } => {
                format!("stop {resource} in group {from}, then start it in group {to}")
            }
            Self::Restarted { resource, group } => format!("restart {resource} in group {group}"),
            Self::PreferredNode(group) => format!("prefer node {} for group {}", group.node, group.key()),
            Self::Reordered(group) => format!("change the order of the resources in group {}", group.key()),
        };
        write!(f, "{}", secret::hide(&text).escape_debug())
    }
}

/// The keys of the groups that contain each resource.
fn groups_by_resource(file: &Haresources) -> Map<&ResourceName, Vec<&ResourceName>> {
    let mut all: Map<_, Vec<_>> = Map::new();
    for group in &file.groups {
        for resource in &group.resources {
            all.entry(&resource.name).or_default().push(group.key());
        }
    }
    all
}

pub fn changes<'a>(old: &'a Haresources, new: &'a Haresources) -> Vec<Change<'a>> {
    let (before, after) = (groups_by_resource(old), groups_by_resource(new));
    let only_in = |a: &Map<_, Vec<&'a ResourceName>>, b: &Map<_, Vec<_>>, resource: &'a ResourceName| {
        let keys = a.get(resource).into_iter().flatten().copied();
        keys.filter(|key| !b.get(resource).is_some_and(|keys| keys.contains(key)))
            .collect::<Vec<_>>()
    };
    let mut changes = Vec::new();
    for group in &old.groups {
        for resource in group.resources.iter().rev().map(|r| &r.name) {
            if only_in(&before, &after, resource).contains(&group.key())
                && only_in(&after, &before, resource).is_empty()
            {
                let group = group.key();
                changes.push(Change::Removed { resource, group });
            }
        }
    }
    let old_groups: Map<_, _> = old.groups.iter().map(|g| (g.key(), g)).collect();
    for group in &new.groups {
        let to = group.key();
        for resource in group.resources.iter().map(|r| &r.name) {
            if only_in(&after, &before, resource).contains(&to) {
                changes.push(match only_in(&before, &after, resource).first() {
                    Some(from) => Change::Moved { resource, from, to },
                    None => Change::Added { resource, group: to },
                });
            }
        }
        let Some(previous) = old_groups.get(to) else { continue };
        if previous.node != group.node {
            changes.push(Change::PreferredNode(group));
        }
        let kept = previous.resources.iter().filter(|r| group.resources.contains(r));
        if !kept.eq(group.resources.iter().filter(|r| previous.resources.contains(r))) {
            changes.push(Change::Reordered(group));
        }
    }
    changes
}

/// The [`changes`], and the restarts that they cause.
pub fn effects<'a>(old: &'a Haresources, new: &'a Haresources, cf: Option<&HaCf>) -> Vec<Change<'a>> {
    let rules = cf.map(HaCf::line_rules).unwrap_or_default();
    let mut effects = changes(old, new);
    let mut restarted = Set::new();
    for (file, other) in [(new, old), (old, new)] {
        let other = groups_by_resource(other);
        let entries = haresources::dependencies(&file.groups, &rules);
        let stays = |entry: &Entry| {
            let keys = other.get(&entry.resource.name);
            keys.is_some_and(|keys| keys.contains(&file.groups[entry.line].key()))
        };
        let staying: Set<&ResourceName> = entries
            .iter()
            .filter(|entry| stays(entry))
            .map(|entry| &entry.resource.name)
            .collect();
        let mut in_order: Vec<&Entry> = entries.iter().collect();
        sorted::sort_by_key(&mut in_order, |entry| entry.rank);
        // A resource on several lines is stopped for all of them.
        let mut stopped = Set::new();
        for entry in in_order {
            let is_stopped = |need: &usize| stopped.contains(&entries[*need].resource.name);
            if !staying.contains(&entry.resource.name) || entry.needs.iter().any(is_stopped) {
                stopped.insert(&entry.resource.name);
            }
        }
        for entry in entries
            .iter()
            .filter(|entry| stays(entry) && stopped.contains(&entry.resource.name))
        {
            let group = file.groups[entry.line].key();
            let resource = &entry.resource.name;
            if restarted.insert((group, resource)) {
                effects.push(Change::Restarted { resource, group });
            }
        }
    }
    effects
}

/// Why a reload is refused. `old` is the file of the running daemon, and `marks` is the text of its marks.
pub fn refusal(old: &Haresources, marks: &str, new: &Loaded) -> Option<Complaint> {
    let (file, cf) = new.haresources.as_ref().zip(new.cf.as_ref())?;
    let is_edited = haresources::digest(old) != haresources::digest(file);
    let circle = dependencies::circle(&paths::haresources(), file, &cf.line_rules()).filter(|_| is_edited);
    let circle = circle.map(|warning| Complaint {
        severity: Severity::Error,
        message: "a reload cannot apply circular dependencies".to_owned(),
        ..warning
    });
    circle
        .or_else(|| addresses::taken_from_a_node(cf, old, file))
        .or_else(|| pauses::refusal(old, marks, new))
}

/// The same for a command, which reads the daemon's files.
pub fn expected_refusal(new: &Loaded) -> Option<Complaint> {
    let marks = std::fs::read_to_string(paths::marks()).unwrap_or_default();
    refusal(&loaded_haresources()?, &marks, new)
}

fn parse(file: &Path) -> Option<Haresources> {
    parse_text(&read::text(file, "haresources", &mut Vec::new())?)
}

pub fn parse_text(text: &str) -> Option<Haresources> {
    haresources::parse(&paths::haresources(), text, &[]).value
}

/// An edited haresources that could be loaded while the other files stay as they are.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Usable {
    pub text: String,
    /// See [`HaCf::has_only_addresses`].
    pub has_only_addresses: bool,
    /// See [`crate::EditedFile::mounted`].
    pub mounted: Vec<ResourceName>,
}

fn mounted(file: &Haresources) -> Vec<ResourceName> {
    let points = mount_point::all().unwrap_or_default();
    let is_mounted = |resource: &&ResourceSpec| resource.directory().is_some_and(|path| points.contains(&path.into()));
    let resources = file.groups.iter().flat_map(|line| &line.resources);
    resources
        .filter(is_mounted)
        .map(|resource| resource.name.clone())
        .collect()
}

pub fn usable_haresources(loaded: &Texts, cf: &HaCf) -> Option<Usable> {
    let file = paths::haresources();
    let text = read::text(&file, "haresources", &mut Vec::new())?;
    if cf.crm || text == loaded.haresources {
        return None;
    }
    let nodes: Vec<NodeName> = cf.normal_nodes().cloned().collect();
    let parsed = haresources::parse(&file, &text, &nodes);
    let groups = parsed.value?;
    let mut complaints = parsed.complaints;
    let sizes = [&loaded.ha_cf, &text, &loaded.authkeys].map(|text| (file.as_path(), text.len()));
    read::together(sizes, &mut complaints);
    machine::haresources(&file, &groups, &mut complaints);
    quorum::witness_address(&file, cf, &groups, &mut complaints);
    let has_only_addresses = quorum::has_only_addresses(cf, &groups);
    quorum::watchdog_line(
        &file,
        &HaCf {
            has_only_addresses,
            ..cf.clone()
        },
        &mut complaints,
    );
    let has_errors = complaints.iter().any(|complaint| complaint.severity == Severity::Error)
        || dependencies::circle(&file, &groups, &cf.line_rules()).is_some()
        || addresses::taken_from_a_node(cf, &parse_text(&loaded.haresources)?, &groups).is_some();
    let is_emptied = groups.groups.is_empty() && !haresources::says_none(&text);
    if has_errors || is_emptied || cf.autojoin_conflict(&groups).is_some() {
        return None;
    }
    Some(Usable {
        mounted: mounted(&groups),
        text,
        has_only_addresses,
    })
}

/// Takes a haresources of another shape out of the files of a reload, and puts the `running` one in its place. The nodes
/// load a new shape together.
pub fn hold_back(running: &Texts, texts: &mut Texts, cf: &mut HaCf) -> Option<Usable> {
    let (old, new) = (parse_text(&running.haresources)?, parse_text(&texts.haresources)?);
    if cf.crm || cf.autojoin_conflict(&old).is_some() || haresources::shape(&old) == haresources::shape(&new) {
        return None;
    }
    let has_only_addresses = quorum::has_only_addresses(cf, &old);
    Some(Usable {
        mounted: mounted(&new),
        text: std::mem::replace(&mut texts.haresources, running.haresources.clone()),
        has_only_addresses: std::mem::replace(&mut cf.has_only_addresses, has_only_addresses),
    })
}

/// The haresources of the running daemon. Only root can read the copy.
pub fn loaded_haresources() -> Option<Haresources> {
    parse(&paths::loaded_haresources())
}

/// All files as the running daemon has loaded them. Only root can read them.
pub fn loaded_texts() -> Option<Texts> {
    Texts::from_json(&std::fs::read_to_string(paths::loaded_files()).ok()?)
}

/// The copy of the haresources that the running daemon has loaded, if there is one.
pub fn loaded_copy() -> Option<PathBuf> {
    Some(paths::loaded_haresources()).filter(|copy| copy.exists() && pid_file::running().is_some())
}

/// The file that has the groups in effect. That is haresources itself if the caller cannot read the daemon's copy.
pub fn haresources_in_effect() -> PathBuf {
    (loaded_copy().filter(|copy| std::fs::File::open(copy).is_ok())).unwrap_or_else(paths::haresources)
}

/// Whether haresources has been edited in a way that a reload would act on.
pub fn haresources_is_edited() -> bool {
    let files = loaded_haresources().zip(parse(&paths::haresources()));
    files.is_some_and(|(old, new)| !changes(&old, &new).is_empty())
}

/// The files that differ from `loaded` in more than comments and whitespace.
pub fn edited_files(loaded: &Texts, crm: bool) -> Vec<PathBuf> {
    let files = Files::installed();
    let mut all = vec![(files.ha_cf, &loaded.ha_cf), (files.authkeys, &loaded.authkeys)];
    all.extend((!crm).then_some((files.haresources, &loaded.haresources)));
    all.extend((!loaded.witness_key.is_empty()).then_some((paths::witness_key(), &loaded.witness_key)));
    all.retain(|(file, loaded)| {
        let text = read::text(file, "", &mut Vec::new()).unwrap_or_default();
        !statements(&text).eq(statements(loaded))
    });
    all.into_iter().map(|(file, _)| file).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_is_described_resource_by_resource() {
        #[rustfmt::skip]
        let table: [(&str, &str, &[&str]); 13] = [
            ("a LVM nfs 10.0.0.1", "a LVM nfs 10.0.0.1\na ZFS nfs 10.0.0.2",
                &["start ZFS (new group)", "start nfs in group ZFS", "start 10.0.0.2 in group ZFS", "restart nfs in group LVM"]),
            ("a 10.0.0.1 web\na 10.0.0.2 db", "a 10.0.0.2 db", &["stop web in group 10.0.0.1", "stop 10.0.0.1"]),
            ("a ip MailTo db",     "a ip db",          &["stop MailTo in group ip"]),
            ("a ip db",            "a ip fs db",       &["start fs in group ip", "restart db in group ip"]),
            ("a LVM\na db\nb web", "a db\nb web",      &["stop LVM", "restart db in group db"]),
            ("a ip web",           "a  ip web # same", &[]),
            ("a ip web",           "a ip web db",      &["start db in group ip"]),
            ("a ip web db",        "a ip web",         &["stop db in group ip"]),
            ("a ip web",           "b ip web",         &["prefer node b for group ip"]),
            ("a ip web db",        "a ip db web",      &["change the order of the resources in group ip"]),
            ("a ip web\nb ip2 web", "a ip web\nb ip2",  &["stop web in group ip2"]),
            ("a ip web",           "a ip2 web",
                &["stop ip", "start ip2 (new group)", "stop web in group ip, then start it in group ip2"]),
            ("a ip web db",        "a ip web\nb ip2 db",
                &["start ip2 (new group)", "stop db in group ip, then start it in group ip2"]),
        ];
        for (old, new, want) in table {
            let [old, new] = [old, new].map(|text| haresources::parse(Path::new("f"), text, &[]).value.unwrap());
            let got: Vec<String> = effects(&old, &new, None).iter().map(Change::to_string).collect();
            assert_eq!(got, want);
        }
    }

    #[test]
    fn comments_and_whitespace_are_not_edits() {
        assert!(statements("node a  b\n").eq(statements("# new\n\n node a\tb # both\r\n")));
        assert!(!statements("1 sha1 a#b\n").eq(statements("1 sha1 a#c\n")));
    }
}
