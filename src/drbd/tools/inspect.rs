//! Queries the state and users of the local DRBD devices.
//!
//! Only the kernel can prove that a resource is down: the module is not loaded, or a complete listing lacks the resource.
//! Anything else is an error, which is returned after the query has been repeated until the operation's timeout.

use super::programs::{self, Fault, QUESTION};
use crate::account::{Account, Mounted, Volume, unescaped};
use crate::configured;
use crate::dopd::DrbdName;
use crate::generations::Generations;
use crate::promotion::last_reason;
use crate::{Connection, Row, events, proc_file, replica};
use ha_base::ids::NodeName;
use ha_base::time::Duration;
use ha_sys::files;
use std::fs;
use std::io::{self, Read};
use std::path::Path;

const PROC: &str = "/proc/drbd";
/// The maximum number of processes and devices listed as users of a device.
const MOST_HOLDERS: usize = 4;

fn proc_drbd() -> io::Result<String> {
    let mut text = String::new();
    let file = fs::File::open(PROC)?;
    file.take(proc_file::LONGEST as u64).read_to_string(&mut text)?;
    Ok(text)
}

/// Whether the DRBD module is, or may be, loaded.
pub fn is_loaded() -> bool {
    Path::new(PROC).try_exists().unwrap_or(true)
}

/// Returns one row for each device and peer in the kernel, or none if the module is not loaded.
pub fn rows() -> Result<Vec<Row>, Fault> {
    programs::ask(|limit| {
        let text = match proc_drbd() {
            Ok(text) => text,
            Err(e) if e.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
            Err(e) => return Err(Fault::NoResult(PROC.to_owned(), e.to_string())),
        };
        match (from_events(&proc_file::rows(&text), limit), proc_file::listing(&text)) {
            (Ok(rows), _) => Ok(rows),
            // Tools older than 8.4.6 do not support events2.
            (Err(fault), Some(rows)) => named(rows, limit).ok_or(fault),
            (Err(Fault::Missing(_)), None) if has_no_devices() => Ok(Vec::new()),
            (Err(fault), None) => Err(fault),
        }
    })
}

fn from_events(of_proc: &[Row], limit: Duration) -> Result<Vec<Row>, Fault> {
    let text = programs::good("drbdsetup", &["events2", "--now", "--statistics"], limit)?;
    let incomplete = || Fault::NoResult("drbdsetup events2".to_owned(), "incomplete output".to_owned());
    let mut rows = events::rows(&text).ok_or_else(incomplete)?;
    // Add the fields that only /proc/drbd provides.
    for row in &mut rows {
        if let Some(other) = of_proc.iter().find(|o| o.minor == row.minor && row.minor.is_some()) {
            row.protocol = other.protocol;
            row.flags.clone_from(&other.flags);
            // The two sources were read at different times, so merge the progress only if they agree.
            if other.connection == row.connection {
                row.out_of_sync_kib = other.out_of_sync_kib.or(row.out_of_sync_kib);
                row.progress = other.progress.clone().or(row.progress.take());
                // The events omit the peer's disk in this state.
                if row.connection == Connection::StandAlone {
                    row.peer_disk = other.peer_disk;
                }
            }
        }
    }
    Ok(rows)
}

/// Whether the kernel lists no DRBD block device.
fn has_no_devices() -> bool {
    let is_other =
        |entry: io::Result<fs::DirEntry>| entry.is_ok_and(|e| !e.file_name().to_string_lossy().starts_with("drbd"));
    fs::read_dir("/sys/block").is_ok_and(|mut entries| entries.all(is_other))
}

/// Fills in resource names from drbd.conf, by minor number. Returns `None` if a device remains without a name, because
/// it could belong to any resource.
fn named(mut rows: Vec<Row>, limit: Duration) -> Option<Vec<Row>> {
    if rows.is_empty() {
        return Some(rows);
    }
    for resource in resources(limit).ok()? {
        for (volume, minor) in volumes(&resource, limit).ok()? {
            if let Some(row) = rows.iter_mut().find(|r| r.minor == Some(minor)) {
                row.resource = resource.to_string();
                row.volume = volume;
            }
        }
    }
    rows.iter().all(|r| !r.resource.is_empty()).then_some(rows)
}

/// Repeats a query about drbd.conf, but fails immediately if drbdadm is not installed.
fn ask_drbdadm<T>(query: impl FnMut(Duration) -> Result<T, Fault>) -> Result<T, Fault> {
    programs::find("drbdadm")?;
    programs::ask(query)
}

/// Runs a drbdadm command that always prints something about a resource.
fn about(resource: &DrbdName, command: &str, limit: Duration) -> Result<String, Fault> {
    let text = programs::good("drbdadm", &[command, resource.as_str()], limit)?;
    match text.trim().is_empty() {
        true => Err(Fault::NoResult(
            format!("drbdadm {command} {resource}"),
            "no output".to_owned(),
        )),
        false => Ok(text),
    }
}

/// Returns the resources that drbd.conf defines for this host. An empty result proves nothing, because it looks the
/// same as a drbdadm that failed silently.
pub fn configured() -> Result<Vec<DrbdName>, Fault> {
    ask_drbdadm(resources)
}

/// The same with a single attempt.
pub fn resources(limit: Duration) -> Result<Vec<DrbdName>, Fault> {
    let text = programs::good("drbdadm", &["sh-resources"], limit)?;
    Ok(configured::resources(&text))
}

/// Whether drbd.conf defines the resource for this host.
pub fn is_defined(resource: &DrbdName) -> Result<bool, Fault> {
    ask_drbdadm(|limit| look_up(resource, limit))
}

/// The same with a single attempt.
pub fn look_up(resource: &DrbdName, limit: Duration) -> Result<bool, Fault> {
    let ran = programs::run("drbdadm", &["sh-dev", resource.as_str()], limit)?;
    if ran.good() && !ran.text.trim().is_empty() {
        Ok(true)
    } else if !ran.good() && configured::says_undefined(&ran.text) {
        Ok(false)
    } else {
        Err(Fault::Refused(
            format!("drbdadm sh-dev {resource}"),
            ran.code,
            last_reason(&ran.text),
        ))
    }
}

/// Returns the number and minor of each of the resource's volumes in drbd.conf.
fn volumes(resource: &DrbdName, limit: Duration) -> Result<Vec<(u32, u32)>, Fault> {
    let ask = |command| about(resource, command, limit);
    Ok(configured::volumes(&ask("sh-minor")?, &ask("dump-xml")?))
}

/// Returns the rows of one resource, or none if it is not up.
pub fn rows_of(resource: &DrbdName) -> Result<Vec<Row>, Fault> {
    Ok(select(&rows()?, resource))
}

/// Like drbdadm, this accepts `minor-N` as a name.
pub fn select(rows: &[Row], resource: &DrbdName) -> Vec<Row> {
    let minor = resource.as_str().strip_prefix("minor-").and_then(|n| n.parse().ok());
    let is_selected = |row: &&Row| row.resource == resource.as_str() || minor.is_some() && row.minor == minor;
    rows.iter().filter(is_selected).cloned().collect()
}

/// Returns the rows of all resources, including those that are configured but down.
pub fn all() -> Result<Vec<Row>, Fault> {
    let mut rows = rows()?;
    for name in configured()? {
        if !rows.iter().any(|r| r.resource == name.as_str()) {
            rows.extend(
                ask_drbdadm(|limit| volumes(&name, limit))?
                    .into_iter()
                    .map(|(volume, minor)| Row::unconfigured(name.as_str(), volume, Some(minor))),
            );
        }
    }
    rows.sort_by_key(|r| (r.minor, r.peer.clone()));
    Ok(rows)
}

/// Adds information from outside DRBD: mounts, other users and the size.
pub fn with_users(row: Row) -> Volume {
    let minor = row.minor.filter(|_| row.is_configured());
    let mounted = minor.and_then(mounted);
    let held_by = match (minor, &mounted) {
        (Some(minor), None) => holders(minor),
        _ => String::new(),
    };
    let size_kib = minor.and_then(|m| {
        let sectors = fs::read_to_string(format!("/sys/block/drbd{m}/size")).ok()?;
        sectors.trim().parse::<u64>().ok().map(|s| s / 2)
    });
    Volume {
        row,
        generations: None,
        size_kib,
        mounted,
        held_by,
    }
}

/// Builds this node's report on a resource. Fails if there are several peers, because a report describes only one.
pub fn account(node: &NodeName, resource: &DrbdName) -> Result<Account, Fault> {
    let mut volumes: Vec<Volume> = Vec::new();
    for row in rows_of(resource)? {
        if volumes.iter().any(|v| v.row.volume == row.volume) {
            let why = "more than two nodes are not supported; use drbdadm";
            return Err(Fault::NoResult(resource.to_string(), why.to_owned()));
        }
        let mut volume = with_users(row);
        volume.generations = generations(&volume.row)?;
        volumes.push(volume);
    }
    Ok(Account {
        node: node.clone(),
        resource: resource.clone(),
        volumes,
    })
}

fn generations(row: &Row) -> Result<Option<Generations>, Fault> {
    let which = format!("{}/{}", row.resource, row.volume);
    let told = programs::run("drbdadm", &["get-gi", &which], QUESTION)?;
    Ok(told.text.lines().find_map(|line| line.parse().ok()))
}

/// Whether the disk is connected to a diskless peer, and has not been in use since that peer last had a disk.
pub fn is_unproven(rows: &[Row]) -> bool {
    let has_own_writes = |row: &Row| generations(row).is_ok_and(|found| found.is_some_and(|ids| ids.bitmap != 0));
    replica::is_uncompared(rows) && !rows.iter().any(has_own_writes)
}

/// Returns the device's mount points, most recent first.
pub fn places(minor: u32) -> Vec<(String, String)> {
    let device = device_number(minor);
    let text = fs::read_to_string("/proc/self/mountinfo").unwrap_or_default();
    let mut places: Vec<(String, String)> = text.lines().filter_map(|l| mount(l, &device)).collect();
    places.reverse();
    places
}

/// Returns the device number as `MAJOR:MINOR`. DRBD's major number is 147.
fn device_number(minor: u32) -> String {
    let told = fs::read_to_string(format!("/sys/block/drbd{minor}/dev")).unwrap_or_default();
    match told.trim() {
        "" => format!("147:{minor}"),
        number => number.to_owned(),
    }
}

/// Parses a mountinfo line such as `30 1 147:0 / /mnt rw,relatime - ext4 /dev/drbd0 rw`.
fn mount(line: &str, device: &str) -> Option<(String, String)> {
    let (before, after) = line.split_once(" - ")?;
    let mut words = before.split(' ').skip(2);
    let (number, _, place) = (words.next()?, words.next()?, words.next()?);
    let kind = after.split(' ').next()?;
    (number == device).then(|| (unescaped(place), kind.to_owned()))
}

fn mounted(minor: u32) -> Option<Mounted> {
    let (place, kind) = places(minor).pop()?;
    let (size_kib, used_kib) = files::space(Path::new(&place)).unwrap_or_default();
    Some(Mounted {
        place,
        kind,
        size_kib,
        used_kib,
    })
}

/// Lists the device's users from /proc and /sys: swap, stacked devices and processes. Empty if the device is not open.
fn holders(minor: u32) -> String {
    let device = format!("/dev/drbd{minor}");
    let mut all = Vec::new();
    let swaps = fs::read_to_string("/proc/swaps").unwrap_or_default();
    if swaps
        .lines()
        .any(|l| l.split_whitespace().next() == Some(device.as_str()))
    {
        all.push("swap".to_owned());
    }
    let above = fs::read_dir(format!("/sys/block/drbd{minor}/holders"))
        .into_iter()
        .flatten()
        .flatten();
    all.extend(above.map(|e| e.file_name().to_string_lossy().into_owned()));
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten();
    for process in processes {
        let Some(pid) = process.file_name().to_str().and_then(|n| n.parse::<u32>().ok()) else {
            continue;
        };
        let Ok(open) = fs::read_dir(process.path().join("fd")) else {
            continue;
        };
        if open
            .flatten()
            .any(|fd| fs::read_link(fd.path()).is_ok_and(|to| to == Path::new(&device)))
        {
            let name = fs::read_to_string(process.path().join("comm")).unwrap_or_default();
            all.push(format!("{} ({pid})", name.trim()));
        }
        if all.len() >= MOST_HOLDERS {
            break;
        }
    }
    all.join(", ")
}

/// Describes what has the device open, including mounts, for a log message.
pub fn users(minor: u32) -> String {
    let places: Vec<String> = places(minor)
        .into_iter()
        .map(|(p, _)| format!("mounted on {p}"))
        .collect();
    let all = [places.join(", "), holders(minor)]
        .into_iter()
        .filter(|t| !t.is_empty());
    all.collect::<Vec<_>>().join(", ")
}

/// Returns the hosts in the resource's `on NAME {` sections in drbd.conf.
pub fn hosts(resource: &DrbdName) -> Result<Vec<String>, Fault> {
    Ok(hosts_of(&ask_drbdadm(|limit| about(resource, "dump", limit))?))
}

fn hosts_of(dump: &str) -> Vec<String> {
    let names = dump
        .lines()
        .filter_map(|l| l.trim().strip_prefix("on ")?.strip_suffix('{'));
    names
        .flat_map(|n| n.split_whitespace())
        .map(|n| n.trim_matches('"').to_ascii_lowercase())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mounts_by_the_number_of_the_device() {
        let line = "30 1 147:0 / /mnt/my\\040data rw,relatime shared:1 - ext4 /dev/drbd0 rw";
        assert_eq!(mount(line, "147:0"), Some(("/mnt/my data".into(), "ext4".into())));
        assert_eq!(mount(line, "147:1"), None);
        assert_eq!(mount("rubbish", "147:0"), None);
    }

    #[test]
    fn hosts_are_read_from_the_dump() {
        let dump = "# resource r0 on node1: not ignored, not stacked\nresource r0 {\n    on node1 {\n        address x;\n    }\n    on \"Node2\" {\n    }\n    net {\n    }\n}\n";
        assert_eq!(hosts_of(dump), ["node1", "node2"]);
    }
}
