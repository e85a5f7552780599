//! Whether the source of a resynchronization may have missed its end. DRBD would then promote it without the handler.
//!
//! The source has seen the end if the connection has outlasted it, or if it has since agreed to a promotion of this node. Until
//! then, a file has the time at which this disk was last seen as the target, because the daemon may be restarted meanwhile.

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
    if state == State::Target {
        // Without the file, the daemon still has the source's stance.
        let _ = files::put_note(&note, ha_sys::now().as_millis().to_string().as_bytes(), 0o644);
        return true;
    }
    let Some(seen_at) = files::read_note(&note).ok().and_then(|text| text.parse().ok()) else {
        return false;
    };
    let has_lasted = state.is_connected() && ha_sys::now() >= Instant::from_millis(seen_at) + NOTICED_WITHIN;
    !(has_lasted && fs::remove_file(note).is_ok())
}

fn is_in_sync(name: &DrbdName, rows: &[Row]) -> bool {
    replica::summarize(name.as_str(), rows).state == State::InSync
}

/// Whether a promotion that begins now would end a doubt.
pub fn awaits_confirmation(name: &DrbdName) -> bool {
    let is_secondary_in_sync =
        |rows: Vec<Row>| is_in_sync(name, &rows) && !replica::summarize(name.as_str(), &rows).primary;
    paths::drbd_target(name.as_str()).exists() && inspect::rows_of(name).is_ok_and(is_secondary_in_sync)
}

/// Takes the state after such a promotion.
pub fn confirm(name: &DrbdName, rows: &[Row]) {
    if is_in_sync(name, rows) {
        // If the file remains, the doubt ends with time.
        let _ = fs::remove_file(paths::drbd_target(name.as_str()));
    }
}
