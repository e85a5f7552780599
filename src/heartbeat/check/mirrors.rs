//! Examines the mirrors that hb_setup has made: which services use them, and whether they hide any files.

use ha_conf::haresources::Role;
use ha_conf::{GroupSpec, Haresources, ResourceSpec, mirror, saved};
use ha_scripts::mount_point::MountPoint;
use std::fs;
use std::path::Path;

/// The mount points of all mirrors that this node has a resource file for.
pub fn mount_points() -> Vec<String> {
    let texts = (0..mirror::NUMBERS).filter_map(|number| fs::read(mirror::path(number)).ok());
    let mount_point = |bytes: Vec<u8>| Some(mirror::parse(&saved::decode(&bytes))?.0.to_owned());
    texts.filter_map(mount_point).collect()
}

/// The directories of the file systems in haresources.
pub(super) fn file_systems(groups: &Haresources) -> impl Iterator<Item = &str> {
    let resources = groups.groups.iter().flat_map(|group| &group.resources);
    resources.filter_map(ResourceSpec::mount_point)
}

/// Those of them that are mirrors.
pub fn in_use(groups: &Haresources) -> Vec<&str> {
    let mut all: Vec<&str> = file_systems(groups).collect();
    if !all.is_empty() {
        let mirrors = mount_points();
        all.retain(|directory| mirrors.iter().any(|mirror| mirror == directory));
    }
    all
}

/// The names of the services that are on a line with a mirror.
pub(super) fn services(groups: &Haresources) -> Vec<&str> {
    let mirrors = in_use(groups);
    let is_mirror = |resource: &ResourceSpec| resource.mount_point().is_some_and(|point| mirrors.contains(&point));
    let lines = groups
        .groups
        .iter()
        .filter(|group| group.resources.iter().any(is_mirror));
    lines.flat_map(services_of).collect()
}

pub(super) fn services_of(line: &GroupSpec) -> impl Iterator<Item = &str> {
    let services = line
        .resources
        .iter()
        .filter(|resource| Role::of(resource) == Role::Service);
    services.filter_map(service_name)
}

fn service_name(resource: &ResourceSpec) -> Option<&str> {
    match (resource.script.as_str(), &resource.args[..]) {
        ("systemd", [unit]) => Some(unit.trim_end_matches(".service")),
        ("OCF", _) => None,
        (script, _) => script.rsplit('/').next(),
    }
}

/// Whether there are files beneath a mount point. Names with a dot do not count, because it may be a home directory.
pub fn has_hidden_files(directory: &Path) -> bool {
    let beneath = MountPoint::find(directory).and_then(|point| point.beneath());
    beneath.is_ok_and(|beneath| has_files(&beneath.path))
}

pub(super) fn with_hidden_files(groups: &Haresources) -> Vec<String> {
    let mirrors = in_use(groups).into_iter();
    mirrors
        .filter(|point| has_hidden_files(Path::new(point)))
        .map(str::to_owned)
        .collect()
}

fn entries(directory: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(directory).into_iter().flatten().flatten()
}

fn has_files(directory: &Path) -> bool {
    let mut visible = entries(directory).filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."));
    visible.any(|entry| {
        entry
            .file_type()
            .is_ok_and(|kind| kind.is_file() || (kind.is_dir() && has_files(&entry.path())))
    })
}
