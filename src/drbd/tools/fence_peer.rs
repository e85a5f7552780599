//! `drbdctl fence-peer`, the handler that DRBD calls before it uses a disk without its peer. The daemon decides.

use super::daemon::Daemon;
use super::recover::pause;
use super::{inspect, resync, settings};
use crate::dopd::{DrbdName, Outcome};
use crate::{Disk, Role, Row, replica};
use ha_base::status::drbd::{HANDLER_TEST, Verdict};
use ha_base::time::Duration;
use ha_sys::now;

const REPEAT_AFTER: Duration = Duration::from_millis(200);
/// DRBD calls the handler up to four times for one promotion.
const PROMOTION_WAITS: Duration = Duration::from_secs(5);

/// With this status, the kernel itself refuses a disk that is no longer up to date.
const GRANTED: Outcome = Outcome::Unreachable;

/// Returns the exit status for DRBD, or the reason for a refusal.
pub fn run(resource: &DrbdName) -> Result<Outcome, String> {
    let mut daemon = Daemon::default();
    let rows = inspect::rows_of(resource).map_err(|fault| fault.to_string());
    match rows {
        _ if resource.as_str() == HANDLER_TEST => rows.map(|_| Outcome::Outdated),
        Ok(rows) if !is_primary(&rows) => promote(&mut daemon, resource, &rows),
        Ok(_) | Err(_) => thaw(&mut daemon, resource),
    }
}

fn is_primary(rows: &[Row]) -> bool {
    rows.iter().any(|row| row.role == Role::Primary)
}

fn promote(daemon: &mut Daemon, resource: &DrbdName, rows: &[Row]) -> Result<Outcome, String> {
    if rows.is_empty() || rows.iter().any(|row| row.disk != Disk::UpToDate) {
        return Err("the disk is not known to be up to date".to_owned());
    }
    let deadline = now() + PROMOTION_WAITS;
    while now() < deadline {
        match daemon.may_continue_alone(resource, Role::Secondary)? {
            Verdict::Granted => return Ok(GRANTED),
            Verdict::Refused => break,
            Verdict::Pending => pause(REPEAT_AFTER),
        }
    }
    Err("heartbeat does not allow a promotion without the peer; see cl_status status".to_owned())
}

/// DRBD does not call the handler again for a frozen primary, so no error ends this. Even the daemon may come back.
fn thaw(daemon: &mut Daemon, resource: &DrbdName) -> Result<Outcome, String> {
    loop {
        if let Ok(rows) = inspect::rows_of(resource) {
            let lacks_peer = |row: &Row| !row.connection.is_up() && row.peer_disk == Disk::DUnknown;
            if !is_primary(&rows) || !rows.iter().any(lacks_peer) {
                return Err("it is no longer waiting for its peer".to_owned());
            }
            // A new daemon learns of a doubt from its first survey.
            let is_informed = !resync::is_in_doubt(resource) || daemon.replica(resource).unwrap_or_default().was_target;
            if is_informed && daemon.may_continue_alone(resource, Role::Primary) == Ok(Verdict::Granted) {
                return Ok(GRANTED);
            }
        }
        pause(REPEAT_AFTER);
    }
}

/// For the crm's agent: whether the daemon objects to a promotion. Its last survey may predate the state in `rows`.
pub fn is_barred(resource: &DrbdName, rows: &[Row]) -> bool {
    let current = replica::summarize(resource.as_str(), rows);
    if current.state.is_connected() && !current.is_diskless() && !replica::is_uncompared(rows) {
        return false;
    }
    let surveyed = Daemon::default().replica(resource).unwrap_or_default();
    if inspect::is_unproven(rows) && surveyed.state != current.state {
        // No handler would stop this promotion.
        return settings::is_fenced(resource.as_str());
    }
    surveyed.barred.is_some()
}
