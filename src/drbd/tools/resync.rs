//! Whether the source of a resynchronization may have missed its end. DRBD would then promote it without the handler.
//!
//! The source has seen the end if the connection has outlasted it, or if it has since agreed to a promotion of this node. Until
//! then, a file records the doubt, because the daemon may be restarted meanwhile. It has the time at which the end was first seen.

use super::inspect;
use crate::dopd::DrbdName;
use crate::{Row, replica};
use ha_base::paths;
use ha_base::status::drbd::{NOTICED_WITHIN, State};
use ha_base::time::Instant;
use ha_sys::files;
use std::fs;

/// Takes the result of a survey, and returns true while the source is in doubt.
pub fn follow(name: &DrbdName, state: State) -> bool {
    let note = paths::drbd_target(name.as_str());
    // Without the file, the daemon still has the source's stance.
    let write = |text: &str| drop(files::put_note(&note, text.as_bytes(), 0o644));
    if state == State::Target {
        write("");
    } else if state.is_connected()
        && let Ok(text) = files::read_note(&note)
    {
        match text.parse().map(Instant::from_millis) {
            Ok(ended_at) if ha_sys::now() >= ended_at + NOTICED_WITHIN => forget(name),
            Ok(_) => {}
            Err(_) => write(&ha_sys::now().as_millis().to_string()),
        }
    }
    is_in_doubt(name)
}

pub fn is_in_doubt(name: &DrbdName) -> bool {
    paths::drbd_target(name.as_str()).exists()
}

fn forget(name: &DrbdName) {
    // The next survey tries again.
    let _ = fs::remove_file(paths::drbd_target(name.as_str()));
}

fn is_in_sync(name: &DrbdName, rows: &[Row]) -> bool {
    replica::summarize(name.as_str(), rows).state == State::InSync
}

/// Whether a promotion that begins now would end a doubt.
pub fn awaits_confirmation(name: &DrbdName) -> bool {
    let is_secondary_in_sync =
        |rows: Vec<Row>| is_in_sync(name, &rows) && !replica::summarize(name.as_str(), &rows).primary;
    is_in_doubt(name) && inspect::rows_of(name).is_ok_and(is_secondary_in_sync)
}

/// Takes the state after such a promotion.
pub fn confirm(name: &DrbdName, rows: &[Row]) {
    if is_in_sync(name, rows) {
        forget(name);
    }
}
