//! The file that lists the clients, so that a daemon that starts after all its processes were killed does not start
//! second copies.

use crate::supervisor::clients::{Client, Process, State};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::ClientLine;
use ha_sys::{files, program};
use std::fs;
use std::io;

/// The delay between SIGTERM and SIGKILL for a client that is no longer in ha.cf. heartbeat 3.0.6 waits an hour.
const UNKNOWN_PATIENCE: Duration = Duration::from_secs(10);

/// One line for each running client.
pub fn print<'a>(clients: impl Iterator<Item = &'a Client>) -> String {
    let line = |c: &Client| {
        let (Process { pid, started }, began) = (c.process()?, c.since.as_millis());
        Some(format!(
            "{pid} {started} {began} {} {} {}\n",
            c.restarts, c.fast, c.line
        ))
    };
    clients.filter_map(line).collect()
}

/// Version 0.2.0 also lists the clients that it no longer restarts, with pid 0. A start gives them another chance.
fn parse(text: &str) -> Option<Client> {
    let mut words = text.split(' ');
    let mut number = || words.next()?.parse::<u64>().ok();
    let (pid, started, began, restarts, fast) = (number()?, number()?, number()?, number()?, number()?);
    let pid = u32::try_from(pid).ok().filter(|pid| *pid != 0)?;
    let line = ClientLine {
        failfast: words.next()? == "failfast",
        user: words.next()?.to_owned(),
        program: words.next()?.into(),
        args: words.map(str::to_owned).collect(),
        line: 0,
        patience: UNKNOWN_PATIENCE,
    };
    Some(Client {
        state: State::Running {
            process: Process { pid, started },
        },
        restarts,
        fast: u32::try_from(fast).ok()?,
        ..Client::new(Instant::from_millis(began), line)
    })
}

/// The first line identifies the boot that the pids belong to.
pub fn write(lines: &str) -> io::Result<()> {
    let text = format!("{}\n{lines}", program::boot());
    files::put_legacy(&paths::respawned(), text.as_bytes(), 0o600)
}

/// Returns the listed clients that are still running.
pub fn read() -> Vec<Client> {
    let text = fs::read_to_string(paths::respawned()).unwrap_or_default();
    let mut lines = text.lines();
    if lines.next() != Some(&program::boot()) {
        return Vec::new();
    }
    let is_alive = |process: Process| program::Program::adopt(process.pid, process.started).is_some();
    lines
        .filter_map(parse)
        .filter(|client| client.process().is_some_and(is_alive))
        .collect()
}

pub fn remove() {
    let _ = fs::remove_file(paths::respawned());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_the_released_format_is_read_and_written_unchanged() {
        for line in [
            "77 123456 9 3 2 respawn hacluster /usr/lib/heartbeat/ipfail -x y",
            "78 5 0 0 0 failfast root:root /bin/x",
        ] {
            assert_eq!(print(parse(line).iter()), format!("{line}\n"));
        }
        for ignored in [
            "",
            "1 2 3 4 5",
            "x 2 3 4 5 respawn root /x",
            "99999999999 2 3 4 5 respawn root /x",
            "0 0 3 4 5 respawn root /x",
        ] {
            assert_eq!(parse(ignored), None, "{ignored}");
        }
    }
}
