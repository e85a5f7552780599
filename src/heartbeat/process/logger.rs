//! heartbeat's use of [`log_pipe`]: the line format, the destinations from ha.cf, and the journal and problem list.

use super::file_faults::FileFaults;
use super::log_problems;
use crate::journal;
use ha_base::ids::NodeName;
use ha_base::problem::Effect;
use ha_conf::HaCf;
use ha_ipc::log_pipe::{self, FAULTS, NewPlaces, Observer, Places};
use std::io;
use std::os::fd::OwnedFd;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Sends the log lines of this process into `pipe`: `Nov 21 08:18:36 n1 heartbeat: [21]: info: TEXT`.
pub fn init(me: &NodeName, pipe: OwnedFd, debug: u8, also_stderr: bool) {
    let me = me.clone();
    log_pipe::init(pipe, debug, also_stderr, move |level, text| {
        format!(
            "{me} heartbeat: [{}]: {}",
            std::process::id(),
            log_pipe::word(level, text)
        )
    });
}

/// The log destinations that ha.cf asks for.
pub fn places(cf: &HaCf) -> Places {
    let has_file = cf.logfile.is_some() || cf.debugfile.is_some();
    Places {
        logfile: cf.logfile.clone(),
        debugfile: cf.debugfile.clone(),
        facility: match &cf.logfacility {
            Some(facility) => Some(facility.clone()),
            // In 3.0.6, an ha.cf without a log destination means the logging daemon. Use syslog, which every machine
            // has.
            None if !has_file => Some("daemon".to_owned()),
            None if cf.parameters.iter().any(|(name, _)| name == "logfacility") => None,
            // Administrators also look for errors in the journal.
            None => Some(FAULTS.to_owned()),
        },
    }
}

struct Recorder(Arc<FileFaults>);

impl Observer for Recorder {
    fn line(&self, millis: u64, text: &str) {
        journal::take(millis, text);
    }

    fn problem(&self, effect: Effect<'_>, text: &str) {
        log_problems::take(effect, text);
    }

    fn journal_only(&self, millis: u64, text: &str) {
        journal::take(millis, text);
    }

    fn written(&self, file: &Path, result: &io::Result<()>) {
        self.0.note(file, result);
    }

    fn settle(&self, limit: Duration) {
        journal::settle(limit);
    }
}

/// Creates the pipe and starts the master's writer thread.
pub fn start_writer(cf: &HaCf, faults: Arc<FileFaults>) -> io::Result<(OwnedFd, NewPlaces)> {
    log_pipe::start_writer(places(cf), Arc::new(Recorder(faults)))
}

/// Starts copying log lines to the journal and the problem list. The master also works without them.
pub fn start_readers(problems: Vec<ha_base::raised::Row>) {
    if let Err(e) = log_problems::start(problems).and_then(|()| journal::start()) {
        log::error!("cannot write the journal ({e}); hb_report will have no log lines from this node");
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::ha_cf;

    #[test]
    fn a_log_file_does_not_keep_faults_from_syslog() {
        #[rustfmt::skip]
        let table = [
            ("",                                 Some("daemon")),
            ("logfile /log",                     Some(FAULTS)),
            ("debugfile /log",                   Some(FAULTS)),
            ("logfile /log\nlogfacility local0", Some("local0")),
            ("logfile /log\nlogfacility none",   None),
        ];
        for (text, facility) in table {
            let whole = format!("{text}\nbcast eth0\nnode a b\n");
            let cf = ha_cf::parse(Path::new("ha.cf"), &whole, &"a".parse().unwrap())
                .value
                .unwrap();
            assert_eq!(places(&cf).facility.as_deref(), facility, "{text}");
        }
    }
}
