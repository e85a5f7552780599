//! The processes that test writes to file systems. A process that is stuck in the kernel cannot be killed, so a directory
//! gets no other until it has ended.

use crate::checks::disks::Written;
use ha_checks::failure::Failure;
use ha_sys::child::{self, Child, Ended};
use ha_sys::poll::Want;
use std::io::{self, ErrorKind};
use std::path::Path;

/// The environment variable that makes hb_monitor a writer. Its value is the directory.
const DIRECTORY: &str = "HA_MONITOR_WRITE";

#[derive(Debug)]
struct Writer {
    directory: String,
    process: Child,
    /// The checks that are waiting for its result.
    checks: Vec<usize>,
}

#[derive(Debug, Default)]
pub(super) struct Writers {
    running: Vec<Writer>,
    unstarted: Vec<usize>,
}

/// If this process is a writer, does its work and returns its exit status, which is an error number.
pub fn write_if_asked() -> Option<u8> {
    let directory = std::env::var_os(DIRECTORY)?;
    // Several nodes may have the file system mounted.
    let name = format!(".heartbeat-{}", ha_sys::files::host_name().unwrap_or_default());
    Some(match ha_sys::disk::write_durably(Path::new(&directory), &name) {
        Ok(()) => 0,
        Err(e) => e
            .raw_os_error()
            .and_then(|number| number.try_into().ok())
            .unwrap_or(u8::MAX),
    })
}

fn result(ended: Ended) -> Written {
    let error = match ended {
        Ended::Code(0) => return Written::Done,
        Ended::Code(number) => io::Error::from_raw_os_error(number),
        Ended::Signal(_) => return Written::Unknown,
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
        let env = [(DIRECTORY.to_owned(), directory.clone())];
        match child::spawn(Path::new("/proc/self/exe"), &[], &env) {
            Ok((process, _)) => self.running.push(Writer {
                directory,
                process,
                checks: vec![check],
            }),
            Err(_) => self.unstarted.push(check),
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
        self.running.iter().map(|writer| Want::read(writer.process.fd()))
    }

    pub fn take_results(&mut self) -> Vec<(usize, Written)> {
        let mut results: Vec<_> = self
            .unstarted
            .drain(..)
            .map(|check| (check, Written::Unknown))
            .collect();
        self.running.retain_mut(|writer| {
            let written = match writer.process.reap() {
                Ok(None) => return true,
                Ok(Some(ended)) => result(ended),
                Err(_) => Written::Unknown,
            };
            results.extend(writer.checks.iter().map(|check| (*check, written.clone())));
            false
        });
        results
    }
}
