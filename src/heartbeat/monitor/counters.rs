//! Reads the kernel's counters of CPU, memory and disk activity. None of these files waits for a disk.

use crate::checks::disks::Device;
use crate::checks::load::{DiskCounters, Pressure, Sample};
use crate::checks::progress::{LocalDisk, Requests, View};
use ha_base::sorted::Map;
use std::fs;
use std::path::{Path, PathBuf};

/// Positions among the counters of a disk; see the kernel's iostats.rst.
const READS: usize = 0;
const READ_MS: usize = 3;
const WRITES: usize = 4;
const SECTORS_WRITTEN: usize = 6;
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

/// `units` has the control groups of the units, by their checks.
pub(super) fn load(units: &Map<usize, Vec<String>>) -> Sample {
    let cpus = std::thread::available_parallelism().map_or(1, |count| count.get() as u64);
    let mut sample = parse_load(&read("/proc/stat"), &read("/proc/diskstats"), cpus);
    sample
        .pressures
        .extend(pressure(None, "/proc/pressure/memory".to_owned()));
    for (check, groups) in units.iter() {
        let files = (groups.iter()).flat_map(|group| ["cpu", "memory"].map(|kind| format!("{group}/{kind}.pressure")));
        sample
            .pressures
            .extend(files.filter_map(|file| pressure(Some(*check), file)));
    }
    sample
}

/// The directory of a process's control group.
pub(super) fn control_group(pid: u32) -> Option<String> {
    let text = read(format!("/proc/{pid}/cgroup"));
    let path = text.lines().find_map(|line| line.strip_prefix("0::"))?;
    Some(format!("/sys/fs/cgroup{path}"))
}

fn pressure(unit: Option<usize>, source: String) -> Option<Pressure> {
    let text = read(&source);
    let (_, total) = text
        .lines()
        .find(|line| line.starts_with("full "))?
        .split_once("total=")?;
    Some(Pressure {
        unit,
        source,
        stalled_us: total.parse().ok()?,
    })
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
        pressures: Vec::new(),
    }
}

/// Also returns the device files of the disks that the view is about.
pub(super) fn view(device: &Device) -> (View, Vec<String>) {
    let numbers = match device {
        Device::Mounted(number) => Some((number.major, number.minor)),
        Device::Path(path) => ha_sys::block::numbers(Path::new(path)),
    };
    let directory = numbers.and_then(|(major, minor)| fs::canonicalize(format!("/sys/dev/block/{major}:{minor}")).ok());
    directory
        .map(|directory| view_of(&directory, || read("/proc/drbd")))
        .unwrap_or_default()
}

/// `device` is a directory in /sys, as are the other paths below.
fn view_of(device: &Path, proc_drbd: impl Fn() -> String) -> (View, Vec<String>) {
    let mirrors = mirrors(device);
    let disks = match mirrors.is_empty() {
        true => vec![device.to_owned()],
        false => mirrors.iter().flat_map(|mirror| lower_devices(mirror)).collect(),
    };
    let disks: Vec<LocalDisk> = disks.iter().map(|disk| state(disk)).collect();
    let shown = disks.iter().find(|disk| disk.writes.are_pending).or(disks.first());
    let of_mirrors = mirrors
        .iter()
        .filter_map(|mirror| local_requests(&proc_drbd(), &name(mirror)));
    let view = View {
        disk: shown.map(|disk| LocalDisk {
            name: disk.name.clone(),
            reads: total(disks.iter().map(|disk| disk.reads)),
            writes: total(disks.iter().map(|disk| disk.writes)),
            of_mirror: total(of_mirrors),
        }),
        is_mirrored: !mirrors.is_empty(),
        is_mirror_busy: mirrors.iter().any(|mirror| state(mirror).writes.are_pending),
        is_probe_pending: false,
    };
    let files = disks.iter().map(|disk| format!("/dev/{}", disk.name.replace('!', "/")));
    (view, files.collect())
}

fn total(all: impl Iterator<Item = Requests>) -> Requests {
    all.fold(Requests::default(), |sum, requests| Requests {
        completed: sum.completed + requests.completed,
        are_pending: sum.are_pending || requests.are_pending,
    })
}

/// The requests of a DRBD device to its own disk. `lo` also counts those that are queued behind writes that the peer has yet
/// to confirm, which `pe` counts.
fn local_requests(proc_drbd: &str, device: &str) -> Option<Requests> {
    let heading = format!("{}: cs:", device.strip_prefix("drbd")?);
    let mut lines = proc_drbd
        .lines()
        .skip_while(|line| !line.trim_start().starts_with(&heading));
    let statistics = lines.nth(1)?;
    let count = |name: &str| {
        let mut words = statistics.split_ascii_whitespace();
        words.find_map(|word| word.strip_prefix(name)?.parse::<u64>().ok())
    };
    Some(Requests {
        completed: count("dw:")? + count("dr:")?,
        are_pending: count("lo:")? > 0 && count("pe:")? == 0,
    })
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

fn state(device: &Path) -> LocalDisk {
    let counters = numbers(read(device.join("stat")).split_ascii_whitespace());
    let pending = numbers(read(device.join("inflight")).split_ascii_whitespace());
    let count = |all: &[u64], at: usize| all.get(at).copied().unwrap_or(0);
    // The device mapper does not count the requests that it holds back.
    let is_suspended = read(device.join("dm/suspended")).trim() == "1";
    LocalDisk {
        name: name(device),
        reads: Requests {
            completed: count(&counters, READS),
            are_pending: count(&pending, 0) > 0,
        },
        writes: Requests {
            // The number of writes would include the flushes of the probe.
            completed: count(&counters, SECTORS_WRITTEN),
            are_pending: count(&pending, 1) > 0 || is_suspended,
        },
        of_mirror: Requests::default(),
    }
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
                        completed: 7,
                        are_pending,
                    },
                    of_mirror: Requests::default(),
                }),
                is_mirrored: true,
                is_mirror_busy: true,
                is_probe_pending: false,
            };
            let files = vec!["/dev/dm-1".to_owned()];
            assert_eq!(view_of(&top, String::new), (expected, files), "{inflight}, {suspended}");
        }
        fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn drbd_blames_its_own_disk_only_if_the_peer_owes_nothing() {
        let device = |minor, lo, pe| {
            format!(
                "{minor:2}: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n    \
                 ns:8 nr:0 dw:8 dr:4 al:1 bm:0 lo:{lo} pe:{pe} ua:0 ap:1 ep:1 wo:f oos:0\n"
            )
        };
        let text = [
            "version: 8.4.11\n",
            &device(0, 0, 0),
            &device(1, 2, 0),
            &device(11, 2, 1),
        ]
        .concat();
        for (name, expected) in [
            ("drbd0", Some(false)),
            ("drbd1", Some(true)),
            ("drbd11", Some(false)),
            ("drbd2", None),
        ] {
            let found = local_requests(&text, name).map(|requests| (requests.completed, requests.are_pending));
            assert_eq!(found, expected.map(|are_pending| (12, are_pending)), "{name}");
        }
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
            pressures: Vec::new(),
        };
        assert_eq!(sample, expected);
        assert!(load(&Map::new()).ticks > 0);
    }
}
