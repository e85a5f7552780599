//! The processes that test writes to file systems, and those that probe disks. A process that is stuck in the kernel cannot
//! be killed, so its target gets no other until it has ended.

use crate::checks::disks::Written;
use ha_base::time::{Duration, Instant};
use ha_checks::failure::Failure;
use ha_sys::block::{BLOCK, Device};
use ha_sys::poll::Want;
use ha_sys::process::spawn_own;
use ha_sys::program::{End, Program};
use std::io::{self, ErrorKind};
use std::path::Path;

/// The environment variable that makes hb_monitor a writer. Its value is the directory.
const DIRECTORY: &str = "HA_MONITOR_WRITE";
/// The same for a probe, with the device file.
const DISK: &str = "HA_MONITOR_PROBE";
/// A working disk completes a probe within this time.
const PROBE_TAKES: Duration = Duration::from_millis(900);

#[derive(Debug)]
struct Writer {
    directory: String,
    process: Program,
    /// The checks that are waiting for its result.
    checks: Vec<usize>,
}

#[derive(Debug)]
struct Probe {
    disk: String,
    process: Program,
    began: Instant,
}

#[derive(Debug, Default)]
pub(super) struct Writers {
    running: Vec<Writer>,
    unstarted: Vec<usize>,
    probes: Vec<Probe>,
}

/// If this process is a writer or a probe, does its work and returns its exit status, which is an error number.
pub fn write_if_asked() -> Option<u8> {
    let result = match std::env::var_os(DISK) {
        Some(disk) => probe(Path::new(&disk)),
        None => {
            let directory = std::env::var_os(DIRECTORY)?;
            // Several nodes may have the file system mounted.
            let name = format!(".heartbeat-{}", ha_sys::files::host_name().unwrap_or_default());
            ha_sys::disk::write_durably(Path::new(&directory), &name)
        }
    };
    let number = |e: io::Error| e.raw_os_error().and_then(|number| number.try_into().ok());
    Some(result.map_or_else(|e| number(e).unwrap_or(u8::MAX), |()| 0))
}

/// Neither request passes through the file system, so a frozen one does not delay them.
fn probe(disk: &Path) -> io::Result<()> {
    let device = Device::open(disk)?;
    device.read(0, BLOCK)?;
    device.flush()
}

fn spawn(title: &str, variable: &'static str, target: &str) -> io::Result<Program> {
    Program::own(spawn_own(title, &[(variable, target.to_owned())], &[], true)?)
}

fn result(ended: End) -> Written {
    let error = match ended {
        End::Code(0) => return Written::Done,
        End::Code(number) => io::Error::from_raw_os_error(number),
        End::Signal(_) | End::Skipped => return Written::Unknown,
    };
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => Written::NoSpace,
        _ if ha_sys::disk::is_write_fault(&error) => Written::Refused(Failure::from(error).to_string()),
        _ => Written::Unknown,
    }
}

impl Writers {
    pub fn begin(&mut self, check: usize, directory: String) {
        if let Some(writer) = self.running.iter_mut().find(|writer| writer.directory == directory) {
            return writer.checks.push(check);
        }
        match spawn("hb_monitor: write check", DIRECTORY, &directory) {
            Ok(process) => self.running.push(Writer {
                directory,
                process,
                checks: vec![check],
            }),
            Err(_) => self.unstarted.push(check),
        }
    }

    /// Several lines may share a disk, so a probe that has only just begun does not count.
    pub fn is_probe_late(&self, now: Instant, disk: &str) -> bool {
        (self.probes.iter()).any(|probe| probe.disk == disk && now - probe.began >= PROBE_TAKES)
    }

    /// Only the duration of a probe matters.
    pub fn probe(&mut self, began: Instant, disk: String) {
        if self.probes.iter().all(|probe| probe.disk != disk)
            && let Ok(process) = spawn("hb_monitor: disk probe", DISK, &disk)
        {
            self.probes.push(Probe { disk, process, began });
        }
    }

    /// A process that no check needs is killed, because it would keep its file system from being unmounted.
    pub fn cancel(&mut self, is_cancelled: impl Fn(usize) -> bool) {
        self.unstarted.retain(|check| !is_cancelled(*check));
        for writer in &mut self.running {
            writer.checks.retain(|check| !is_cancelled(*check));
            if writer.checks.is_empty() {
                writer.process.kill();
            }
        }
    }

    pub fn wants(&self) -> impl Iterator<Item = Want<'_>> {
        let writers = self.running.iter().map(|writer| &writer.process);
        let all = writers.chain(self.probes.iter().map(|probe| &probe.process));
        all.map(|process| Want::read(process.fd()))
    }

    pub fn take_results(&mut self) -> Vec<(usize, Written)> {
        self.probes.retain_mut(|probe| probe.process.ended(false).is_none());
        let mut results: Vec<_> = self
            .unstarted
            .drain(..)
            .map(|check| (check, Written::Unknown))
            .collect();
        self.running.retain_mut(|writer| {
            let Some(written) = writer.process.ended(false).map(result) else {
                return true;
            };
            results.extend(writer.checks.iter().map(|check| (*check, written.clone())));
            false
        });
        results
    }
}
