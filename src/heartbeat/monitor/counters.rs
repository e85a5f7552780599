//! Reads the kernel's counters of CPU and disk activity. None of these files waits for a disk.

use crate::checks::disks::{Device, LocalDisk, Requests, View};
use crate::checks::load::{DiskCounters, Sample};
use ha_base::sorted::Map;
use std::fs;
use std::path::{Path, PathBuf};

/// Positions among the counters of a disk; see the kernel's iostats.rst.
const READS: usize = 0;
const READ_MS: usize = 3;
const WRITES: usize = 4;
const WRITE_MS: usize = 7;
const IN_FLIGHT: usize = 8;
const BUSY_MS: usize = 9;
/// The position of the last column in /proc/stat that is not a part of another.
const STOLEN: usize = 7;

fn read(path: impl AsRef<Path>) -> String {
    fs::read_to_string(path).unwrap_or_default()
}

fn numbers<'a>(words: impl Iterator<Item = &'a str>) -> Vec<u64> {
    words.map_while(|word| word.parse().ok()).collect()
}

pub(super) fn load() -> Sample {
    let cpus = std::thread::available_parallelism().map_or(1, |count| count.get() as u64);
    parse_load(&read("/proc/stat"), &read("/proc/diskstats"), cpus)
}

fn parse_load(stat: &str, diskstats: &str, cpus: u64) -> Sample {
    let row = |name| {
        let rest = stat.lines().find_map(|line| line.strip_prefix(name));
        numbers(rest.unwrap_or_default().split_ascii_whitespace())
    };
    let ticks = row("cpu ");
    let mut disks = Map::new();
    for line in diskstats.lines() {
        let mut words = line.split_ascii_whitespace().skip(2);
        if let (Some(name), counters) = (words.next(), numbers(words))
            && counters.len() > BUSY_MS
        {
            let disk = DiskCounters {
                requests: counters[READS] + counters[WRITES],
                request_ms: counters[READ_MS] + counters[WRITE_MS],
                in_flight: counters[IN_FLIGHT],
                busy_ms: counters[BUSY_MS],
            };
            disks.insert(name.to_owned(), disk);
        }
    }
    Sample {
        // The count includes this process.
        runnable: row("procs_running ").first().map_or(0, |count| count.saturating_sub(1)),
        cpus,
        ticks: ticks.iter().take(STOLEN + 1).sum(),
        stolen_ticks: ticks.get(STOLEN).copied().unwrap_or(0),
        disks,
    }
}

pub(super) fn view(device: &Device) -> View {
    let numbers = match device {
        Device::Mounted(number) => Some((number.major, number.minor)),
        Device::Path(path) => ha_sys::block::numbers(Path::new(path)),
    };
    let directory = numbers.and_then(|(major, minor)| fs::canonicalize(format!("/sys/dev/block/{major}:{minor}")).ok());
    directory.map(|directory| view_of(&directory)).unwrap_or_default()
}

/// `device` is a directory in /sys, as are the other paths below.
fn view_of(device: &Path) -> View {
    let mirrors = mirrors(device);
    let disks = match mirrors.is_empty() {
        true => vec![device.to_owned()],
        false => mirrors.iter().flat_map(|mirror| lower_devices(mirror)).collect(),
    };
    let disks: Vec<LocalDisk> = disks.iter().filter_map(|disk| state(disk)).collect();
    let shown = disks.iter().find(|disk| disk.writes.are_pending).or(disks.first());
    let total = |kind: fn(&LocalDisk) -> Requests| Requests {
        completed: disks.iter().map(|disk| kind(disk).completed).sum(),
        are_pending: disks.iter().any(|disk| kind(disk).are_pending),
    };
    View {
        disk: shown.map(|disk| LocalDisk {
            name: disk.name.clone(),
            reads: total(|disk| disk.reads),
            writes: total(|disk| disk.writes),
        }),
        is_mirrored: !mirrors.is_empty(),
        is_mirror_busy: mirrors
            .iter()
            .filter_map(|mirror| state(mirror))
            .any(|mirror| mirror.writes.are_pending),
    }
}

fn name(device: &Path) -> String {
    device.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

fn lower_devices(device: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(device.join("slaves")).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).collect()
}

/// The lowest DRBD devices of the stack.
fn mirrors(device: &Path) -> Vec<PathBuf> {
    let lower: Vec<PathBuf> = lower_devices(device).iter().flat_map(|lower| mirrors(lower)).collect();
    match lower.is_empty() && name(device).starts_with("drbd") {
        true => vec![device.to_owned()],
        false => lower,
    }
}

fn state(device: &Path) -> Option<LocalDisk> {
    let counters = numbers(read(device.join("stat")).split_ascii_whitespace());
    let [pending_reads, pending_writes] = numbers(read(device.join("inflight")).split_ascii_whitespace())[..] else {
        return None;
    };
    // The device mapper does not count the requests that it holds back.
    let is_suspended = read(device.join("dm/suspended")).trim() == "1";
    Some(LocalDisk {
        name: name(device),
        reads: Requests {
            completed: *counters.get(READS)?,
            are_pending: pending_reads > 0,
        },
        writes: Requests {
            completed: *counters.get(WRITES)?,
            are_pending: pending_writes > 0 || is_suspended,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_disk_below_drbd_is_found_with_its_pending_requests() {
        let top = std::env::temp_dir().join(format!("ha-counters-{}", std::process::id()));
        let mirror = top.join("slaves/drbd0");
        let disk = mirror.join("slaves/dm-1");
        fs::create_dir_all(disk.join("dm")).unwrap();
        for device in [&top, &mirror, &disk] {
            fs::write(device.join("stat"), "1 2 3 4 5 6 7 8 9 10 11").unwrap();
            fs::write(device.join("inflight"), "0 1").unwrap();
        }
        for (inflight, suspended, are_pending) in [("9 0", "0", false), ("0 1", "0", true), ("0 0", "1", true)] {
            fs::write(disk.join("inflight"), inflight).unwrap();
            fs::write(disk.join("dm/suspended"), suspended).unwrap();
            let expected = View {
                disk: Some(LocalDisk {
                    name: "dm-1".to_owned(),
                    reads: Requests {
                        completed: 1,
                        are_pending: inflight == "9 0",
                    },
                    writes: Requests {
                        completed: 5,
                        are_pending,
                    },
                }),
                is_mirrored: true,
                is_mirror_busy: true,
            };
            assert_eq!(view_of(&top), expected, "{inflight}, {suspended}");
        }
        fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn the_columns_are_those_of_the_kernel() {
        let stat = "cpu  1 2 3 4 5 6 7 8 9 10\ncpu0 1 2\nprocs_running 5\n";
        let sample = parse_load(stat, " 254 0 vda 1 2 3 4 5 6 7 8 9 10 11\n 8 1 short 1 2\n", 2);
        let disk = DiskCounters {
            requests: 6,
            request_ms: 12,
            in_flight: 9,
            busy_ms: 10,
        };
        let expected = Sample {
            runnable: 4,
            cpus: 2,
            ticks: 36,
            stolen_ticks: 8,
            disks: [("vda".to_owned(), disk)].into_iter().collect(),
        };
        assert_eq!(sample, expected);
        assert!(load().ticks > 0);
    }
}
