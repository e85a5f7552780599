//! Forwards a client program's log to heartbeat's log. Lines are buffered until [`flush`] sends them to the daemon.
//!
//! A program started by `respawn` runs as a user that cannot write to the log files, and its stderr is /dev/null.

use super::client::{Client, ClientError};
use ha_base::msg::Message;
use ha_base::problem::{self, Effect};
use ha_base::time::Duration;
use ha_sys::mailbox::Mailbox;
use log::{Level, LevelFilter, Log, Metadata, Record};
use std::collections::VecDeque;
use std::fmt::Display;
use std::io::IsTerminal;

/// The buffer size. While the daemon is unresponsive, only the newest lines are kept.
const MAX_LINES: usize = 200;
/// How long an exiting program waits for its last lines to be delivered.
const LAST_LINES_WITHIN: Duration = Duration::from_secs(1);
const NAP: Duration = Duration::from_millis(10);

struct Relay {
    lines: Mailbox<VecDeque<Message>>,
    /// Whether the program was started manually, in which case lines also go to the terminal.
    manual: bool,
}

static RELAY: std::sync::OnceLock<Relay> = std::sync::OnceLock::new();

impl Log for Relay {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.level() <= Level::Info
    }

    fn log(&self, record: &Record<'_>) {
        if !self.enabled(record.metadata()) {
            return;
        }
        let text = record.args().to_string();
        if self.manual && !Effect::is_clear(record.level(), record.target()) {
            eprintln!("{text}");
        }
        self.put(Client::line(record.level(), &problem::target_of(record), &text));
    }

    fn flush(&self) {}
}

impl Relay {
    fn put(&self, line: Message) {
        self.lines.update(|lines| {
            if lines.len() >= MAX_LINES {
                lines.pop_front();
            }
            lines.push_back(line);
        });
    }
}

/// Installs the logger. The program must call this once.
pub fn init() {
    let relay = RELAY.get_or_init(|| Relay {
        lines: Mailbox::default(),
        manual: std::io::stderr().is_terminal(),
    });
    if log::set_logger(relay).is_ok() {
        log::set_max_level(LevelFilter::Info);
    }
}

/// Waits up to `limit` for a line to be buffered. This is for a dedicated logging thread.
pub fn wait_for_lines(limit: Duration) {
    if let Some(relay) = RELAY.get() {
        relay.lines.wait_while(limit, |lines| lines.is_empty());
    }
}

/// Waits briefly for another thread to deliver the remaining lines.
pub fn settle() {
    let until = ha_sys::now() + LAST_LINES_WITHIN;
    while RELAY.get().is_some_and(|r| !r.lines.lock().is_empty()) && ha_sys::now() < until {
        std::thread::sleep(NAP);
    }
}

/// Reports why the program `name` is exiting, on stderr and in heartbeat's log.
pub fn last_words(name: &str, why: &dyn Display) {
    eprintln!("{name}: {why}");
    let Some(relay) = RELAY.get() else { return };
    relay.put(Client::line(Level::Error, "", &format!("exiting: {why}")));
    match Client::sign_on(name, LAST_LINES_WITHIN) {
        // Ignore errors, because heartbeat may also be exiting.
        Ok(mut client) => drop(flush(&mut client).and_then(|()| client.signoff())),
        // lrmd's logging thread is already signed on, and delivers the lines.
        Err(ClientError::NameTaken(_)) => settle(),
        Err(_) => {}
    }
}

/// Sends the buffered lines to the daemon. Lines stay buffered while the daemon is not reading.
pub fn flush(client: &mut Client) -> Result<(), ClientError> {
    let Some(relay) = RELAY.get() else { return Ok(()) };
    client.push()?;
    while client.behind().is_none() {
        let line = relay.lines.lock().pop_front();
        let Some(line) = line else { break };
        client.tell(&line)?;
    }
    Ok(())
}
