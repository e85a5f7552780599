//! Examines the mirrors that hb_setup has made: which services use them, and whether any data is somewhere else.

use super::tools::output_of;
use ha_conf::haresources::Role;
use ha_conf::service_files::Kind;
use ha_conf::{Haresources, ResourceSpec, mirror, saved};
use ha_scripts::mount_point::{self, MountPoint};
use std::fs;
use std::path::{Component, Path, PathBuf};

/// It is halved for each link that leads to another one.
const MAX_LINKS: u32 = 40;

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
    let resources = lines.flat_map(|group| &group.resources);
    resources
        .filter(|resource| Role::of(resource) == Role::Service)
        .filter_map(service_name)
        .collect()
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

/// Describes each directory in which a mirrored database would keep data that a failover leaves behind.
pub(super) fn unmirrored_data(groups: &Haresources) -> Vec<String> {
    let real = |directory: &Path| resolve(directory, MAX_LINKS);
    let local: Vec<PathBuf> = super::service_files::listed()
        .excluded
        .iter()
        .map(|path| real(path))
        .collect();
    let shared: Vec<PathBuf> = file_systems(groups).map(Path::new).map(real).collect();
    let mounted = mount_point::all().unwrap_or_default();
    let is_allowed = |directory: &PathBuf| {
        // Another file system may be mounted inside a mirror.
        let above = shared
            .iter()
            .chain(&mounted)
            .filter(|point| directory.starts_with(point));
        above.max().is_some_and(|nearest| shared.contains(nearest))
            || local.iter().any(|path| directory.starts_with(path))
    };
    let mut all: Vec<String> = in_use(groups).into_iter().filter_map(covered_server).collect();
    for service in services(groups) {
        let directories = match Kind::of(service) {
            Kind::PostgreSql => postgresql_directories(service),
            Kind::MariaDb => mariadb_directories(),
            Kind::Nfs | Kind::Other => Vec::new(),
        };
        let mut resolved = directories.iter().map(|directory| real(directory));
        if let Some(outside) = resolved.find(|directory| !is_allowed(directory)) {
            all.push(format!(
                "{service} keeps data in {}, which is not on the mirror, so a failover would leave it behind; move it, or see service-files(5)",
                outside.display()
            ));
        }
    }
    all
}

/// A server may have been starting at the very moment of the mount, when nothing could tell it from other processes.
fn covered_server(mirror: &str) -> Option<String> {
    let point = MountPoint::find(Path::new(mirror))
        .ok()
        .filter(MountPoint::is_covered)?;
    let server = point.users().ok()?.into_iter().find(|user| user.is_server())?;
    Some(format!(
        "{server} is using the files beneath {mirror}, which are not on the mirror; stop it, and check its data"
    ))
}

/// Follows symbolic links, even if their targets exist only while a mirror is mounted.
fn resolve(path: &Path, links_left: u32) -> PathBuf {
    let mut resolved = PathBuf::new();
    for component in path.components() {
        let next = resolved.join(component);
        resolved = match fs::read_link(&next) {
            _ if component == Component::ParentDir => resolved.parent().unwrap_or(&resolved).to_owned(),
            Ok(target) if links_left > 0 => resolve(&resolved.join(target), links_left / 2),
            Ok(_) | Err(_) => next,
        };
    }
    resolved
}

/// The data directories of the Debian clusters that the service starts, with their write-ahead logs and tablespaces.
fn postgresql_directories(service: &str) -> Vec<PathBuf> {
    let mut all = Vec::new();
    for directory in entries(Path::new("/etc/postgresql")).flat_map(|version| entries(&version.path())) {
        let path = directory.path();
        let names: Vec<&str> = path.iter().filter_map(|name| name.to_str()).collect();
        let [.., version, cluster] = names[..] else { continue };
        let is_started = match service.split_once('@') {
            Some((_, instance)) => instance == format!("{version}-{cluster}"),
            None => starts_automatically(&path),
        };
        if !is_started {
            continue;
        }
        let setting = output_of(
            "/usr/bin/pg_conftool",
            &["--short", version, cluster, "show", "data_directory"],
        );
        if let Some(data) = setting
            .map(|text| PathBuf::from(text.trim()))
            .filter(|data| data.is_absolute())
        {
            all.extend([data.clone(), data.join("pg_wal")]);
            all.extend(entries(&data.join("pg_tblspc")).map(|entry| entry.path()));
        }
    }
    all
}

fn starts_automatically(cluster: &Path) -> bool {
    let text = fs::read_to_string(cluster.join("start.conf")).unwrap_or_default();
    super::edits::statements(&text)
        .next()
        .is_none_or(|words| words[0] == "auto")
}

fn mariadb_directories() -> Vec<PathBuf> {
    let Some(options) = output_of(
        "/usr/bin/my_print_defaults",
        &["mysqld", "server", "mariadb", "mariadbd"],
    ) else {
        return Vec::new();
    };
    let value = |name: &str| {
        let mut pairs = options
            .lines()
            .rev()
            .filter_map(|line| line.strip_prefix("--")?.split_once('='));
        pairs
            .find(|(option, _)| option.replace('-', "_") == name)
            .map(|(_, value)| value)
    };
    let data = Path::new(value("datadir").unwrap_or("/var/lib/mysql"));
    let others = [
        "innodb_data_home_dir",
        "innodb_log_group_home_dir",
        "innodb_undo_directory",
    ]
    .map(value);
    let others = others.into_iter().flatten().map(|path| data.join(path));
    std::iter::once(data.to_owned()).chain(others).collect()
}
