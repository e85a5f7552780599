//! What the next boot learns about a reset: its reason, and the groups that have caused one.

use super::quorum::{has_booted, put_or_remove};
use crate::process::state_writer::StateWriter;
use ha_base::ids::ResourceName;
use ha_base::paths;
use ha_base::problem::EVENT;
use ha_sys::files;

const LONGEST_LIST: u64 = 1024 * 1024;

/// What the next boot would be told.
pub(super) enum Note {
    /// heartbeat has shut down cleanly, or the quorum protocol is off.
    Nothing,
    WatchdogIsArmed,
    SelfFencing(String),
}

pub(super) fn leave(state_writer: &StateWriter, note: Note) {
    let file = paths::self_fenced();
    let content = match note {
        Note::Nothing => None,
        Note::WatchdogIsArmed => Some(String::new()),
        Note::SelfFencing(reason) => Some(format!("{reason}\n")),
    };
    state_writer.write("self-fencing", file.clone(), move || {
        // On a frozen file system, even a change that has no effect blocks.
        match files::read_note(&file).ok() == content {
            true => Ok(()),
            false => put_or_remove(&file, content.clone(), 0o600),
        }
    });
}

/// Why this machine was reset while self-fencing, if that is why it has just booted. Call this before the lease file is
/// created.
pub(super) fn take_reason() -> Option<String> {
    let text = has_booted().then(|| files::read_note(&paths::self_fenced()).ok())??;
    let _ = std::fs::remove_file(paths::self_fenced());
    let why = ha_base::text::line(text.trim()).into_owned();
    if why.is_empty() {
        log::warn!(
            target: EVENT,
            "this node has booted without a clean shutdown: its watchdog fired because heartbeat was dead or hung, or it was fenced, crashed or lost power"
        );
        return None;
    }
    log::warn!("this node was reset while self-fencing because {why}");
    Some(why)
}

pub(super) fn culprits() -> Vec<ResourceName> {
    let text = files::read_plain(&paths::reset_for(), LONGEST_LIST).unwrap_or_default();
    text.lines().filter_map(|line| line.parse().ok()).collect()
}

/// A full disk often causes a failed stop, so the file has to exist before it is needed.
pub(super) fn reserve_room(state_writer: &StateWriter) {
    state_writer.write("room for resets", paths::reset_for(), || {
        match paths::reset_for().exists() {
            true => Ok(()),
            false => files::put_legacy(&paths::reset_for(), b"", 0o600),
        }
    });
}

pub(super) fn store_culprits(state_writer: &StateWriter, culprits: &[ResourceName]) {
    let text: String = culprits.iter().map(|key| format!("{key}\n")).collect();
    let file = paths::reset_for();
    state_writer.write("resets", file.clone(), move || {
        files::put_legacy(&file, text.as_bytes(), 0o600)
    });
}
