//! Sends the text of the status file to the master, soon after a change and with a heartbeat every ten seconds.

use super::link::ToMaster;
use super::say;
use super::status_causes;
use crate::Daemon;
use crate::groups::Task;
use crate::report::status::{lasting, to_json};
use ha_base::json::Json;
use ha_base::time::{Duration, Instant};
use ha_sys::pair::End;

/// The maximum delay before a change reaches the file.
const CHECK_EVERY: Duration = Duration::from_secs(1);
/// The interval between updates without a change, which keeps the file's figures fresh.
const TELL_EVERY: Duration = Duration::from_secs(10);
/// The maximum size of the text, which fits comfortably in a message to the master.
const MAX: usize = ha_sys::pair::MAX - 1024;

#[derive(Debug, Default)]
pub struct StatusReport {
    sent: Option<Json>,
    /// The time of the last check, and the change and heartbeat counts at that time.
    checked: Instant,
    news: u64,
    heartbeats: u64,
    again: Instant,
    too_long: bool,
    /// Problems can change with time alone, so they are checked even without news.
    has_problems: bool,
}

impl StatusReport {
    /// When to check next. There is no deadline while nothing changes, because figures wait for the next heartbeat.
    pub fn deadline(&self, daemon: &Daemon) -> Instant {
        match daemon.news() == self.news {
            true => Instant::NEVER,
            false => self.checked + CHECK_EVERY,
        }
    }

    /// Call this in every turn. A master that is not reading gets the newest state when it resumes.
    pub fn tell(&mut self, now: Instant, daemon: &mut Daemon, master: &mut End) {
        let heartbeat = daemon.heartbeats() != self.heartbeats;
        self.heartbeats = daemon.heartbeats();
        let is_stale = now >= self.again || (self.has_problems && now >= self.checked + CHECK_EVERY);
        if now < self.deadline(daemon) && !(heartbeat && is_stale) {
            return;
        }
        self.checked = now;
        if master.wants_write() {
            return;
        }
        // The master has the same priority, and may be waiting for this CPU to add an address.
        std::thread::yield_now();
        self.news = daemon.news();
        let status = daemon.status(ha_sys::clock());
        let search = status_causes::search(&status, daemon.cf());
        self.has_problems = !status.problems.is_empty();
        let json = to_json(&status);
        status_causes::record(&daemon.note_status(now, &status));
        let state = lasting(&json);
        if self.sent.as_ref() == Some(&state) && now < self.again {
            return;
        }
        let text = json.to_string();
        if text.len() > MAX {
            if !self.too_long {
                log::warn!("the status is too large for the status file ({} bytes)", text.len());
            }
            self.too_long = true;
            self.again = now + TELL_EVERY;
            return;
        }
        say::to_master(master, &ToMaster::Status { text });
        if let Some(ask) = search {
            let task = Task::Lookout { ask };
            say::to_master(master, &ToMaster::Do { task });
        }
        self.sent = Some(state);
        self.again = now + TELL_EVERY;
    }
}
