//! Summarizes the volumes and peers of a resource for the daemon.

use super::row::Row;
use super::words::{Connection, Disk, Role};
use ha_base::status::drbd::{Replica, State};

pub fn summarize(resource: &str, rows: &[Row]) -> Replica {
    // A diskless client, such as a tiebreaker, has no copy of the data.
    let mut mirrors: Vec<&Row> = rows.iter().filter(|row| !row.peer_client).collect();
    if mirrors.is_empty() {
        mirrors.extend(rows);
    }
    let Some(worst) = mirrors.iter().min_by_key(|row| state(row)) else {
        return Replica::new(resource, State::Down);
    };
    let state_towards = |peer: &str| {
        mirrors
            .iter()
            .filter(|row| row.peer == peer)
            .map(|row| state(row))
            .min()
    };
    let best = mirrors.iter().filter_map(|row| state_towards(&row.peer)).max();
    let mut replica = Replica::new(resource, best.unwrap_or_default());
    if replica.state == State::InSync && state(worst) != State::InSync {
        replica.state = State::Partial;
    }
    replica.primary = rows.iter().any(|row| row.role == Role::Primary);
    replica.alone = mirrors.iter().any(|row| is_alone(row));
    replica.superseded = mirrors.iter().all(|row| is_superseded(row));
    replica.frozen = replica.primary && mirrors.iter().any(|row| row.suspended && !row.connection.is_up());
    replica.differs = mirrors.iter().any(|row| differs(row));
    replica.connection = worst.connection.to_string();
    replica.disk = rows.iter().map(|row| row.disk).fold(worst.disk, Disk::min).to_string();
    let syncing = mirrors.iter().filter(|row| row.connection.is_sync());
    replica.done_permille = syncing
        .map(|row| row.progress.as_ref().map_or(0, |p| p.done.into()))
        .min();
    replica
}

/// DRBD has compared the data with nothing if its peer is diskless, unless one of them is primary.
pub fn is_uncompared(rows: &[Row]) -> bool {
    let has_primary = rows
        .iter()
        .any(|row| row.role == Role::Primary || row.peer_role == Role::Primary);
    let has_diskless_peer =
        |row: &Row| row.connection.is_up() && !row.peer_client && row.peer_disk < Disk::Inconsistent;
    !has_primary && rows.iter().any(has_diskless_peer)
}

/// Whether the disk may get writes that the peer's does not, without a call of the fence-peer handler.
fn is_alone(row: &Row) -> bool {
    let is_writing = row.role == Role::Primary && !row.connection.is_up() && !row.suspended;
    row.disk == Disk::UpToDate && (row.peer_disk <= Disk::Outdated || is_writing)
}

/// Without a primary, the peer's disk may be older than the one that has failed; see [`is_uncompared`].
fn is_superseded(row: &Row) -> bool {
    let has_primary = row.role == Role::Primary || row.peer_role == Role::Primary;
    has_primary && row.connection.is_up() && row.disk == Disk::Diskless && row.peer_disk == Disk::UpToDate
}

/// Only a verification marks blocks as out of sync without changing the state of the connection.
fn differs(row: &Row) -> bool {
    state(row) == State::InSync && row.out_of_sync_kib.is_some_and(|kib| kib > 0)
}

/// Whether the resource only receives the writes of a primary peer.
pub fn is_standby(rows: &[Row]) -> bool {
    rows.iter().all(|row| row.role == Role::Secondary) && rows.iter().any(|row| row.peer_role == Role::Primary)
}

fn state(row: &Row) -> State {
    if row.connection <= Connection::Disconnecting {
        State::StandAlone
    } else if !row.connection.is_up() || row.peer_disk == Disk::DUnknown {
        State::Connecting
    } else if row.disk != Disk::UpToDate && !row.client {
        State::Target
    } else if row.peer_disk != Disk::UpToDate || row.connection.is_sync() {
        State::Source
    } else {
        State::InSync
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `PEER CONNECTION DISK PEER-DISK`
    fn row(text: &str) -> Row {
        let words: Vec<&str> = text.split(' ').collect();
        Row {
            peer: words[0].to_owned(),
            peer_client: words[0] == "client",
            connection: Connection::parse(words[1]).unwrap(),
            disk: Disk::parse(words[2]).unwrap(),
            peer_disk: Disk::parse(words[3]).unwrap(),
            ..Row::unconfigured("r0", 0, Some(0))
        }
    }

    #[test]
    fn a_handshake_is_not_a_connection() {
        let dump = "exists resource name:r0 role:Secondary\nexists connection name:r0 connection:Connected role:Unknown\n\
                    exists device name:r0 volume:0 minor:0 disk:UpToDate\n\
                    exists peer-device name:r0 volume:0 replication:Off peer-disk:DUnknown\nexists -\n";
        let replica = summarize("r0", &crate::events::rows(dump).unwrap());
        assert_eq!(
            (replica.state, &*replica.connection),
            (State::Connecting, "WFReportParams")
        );
    }

    #[test]
    fn a_disk_is_alone_if_drbd_would_write_to_it_without_asking() {
        #[rustfmt::skip]
        let table = [
            // state                                 primary suspended  alone  frozen
            ("a Connected UpToDate UpToDate",        true,   true,      false, false),
            ("a Connected UpToDate Diskless",        true,   false,     true,  false),
            ("a SyncSource UpToDate Inconsistent",   false,  false,     true,  false),
            ("a SyncTarget Inconsistent UpToDate",   true,   false,     false, false),
            ("a WFConnection UpToDate DUnknown",     false,  false,     false, false),
            ("a WFConnection UpToDate DUnknown",     true,   true,      false, true),
            ("a WFConnection UpToDate DUnknown",     true,   false,     true,  false),
            ("a StandAlone UpToDate Outdated",       false,  false,     true,  false),
            ("a WFConnection Inconsistent Outdated", false,  false,     false, false),
        ];
        for (text, is_primary, suspended, alone, frozen) in table {
            let role = if is_primary { Role::Primary } else { Role::Secondary };
            let replica = summarize(
                "r0",
                &[Row {
                    role,
                    suspended,
                    ..row(text)
                }],
            );
            assert_eq!((replica.alone, replica.frozen), (alone, frozen), "{text} {role}");
        }
    }

    #[test]
    fn a_failed_disk_is_superseded_only_by_one_that_is_being_served() {
        use Role::{Primary, Secondary};
        #[rustfmt::skip]
        let table = [
            ("a Connected Diskless UpToDate",      Primary,   Secondary, true),
            ("a Connected Diskless UpToDate",      Secondary, Primary,   true),
            ("a Connected Diskless UpToDate",      Secondary, Secondary, false),
            ("a Connected Diskless Inconsistent",  Primary,   Secondary, false),
            ("a WFConnection Diskless DUnknown",   Primary,   Secondary, false),
            ("a SyncTarget Inconsistent UpToDate", Primary,   Secondary, false),
        ];
        for (text, role, peer_role, expected) in table {
            let row = Row {
                role,
                peer_role,
                ..row(text)
            };
            assert_eq!(summarize("r0", &[row]).superseded, expected, "{text} {role}");
        }
    }

    #[test]
    fn disks_differ_if_blocks_are_out_of_sync_and_will_not_be_copied() {
        for (text, kib, differs) in [
            ("a Connected UpToDate UpToDate", 0, false),
            ("a Connected UpToDate UpToDate", 4, true),
            ("a VerifyS UpToDate UpToDate", 4, true),
            ("a SyncSource UpToDate Inconsistent", 4, false),
            ("a WFConnection UpToDate Outdated", 4, false),
        ] {
            let row = Row {
                out_of_sync_kib: Some(kib),
                ..row(text)
            };
            assert_eq!(summarize("r0", &[row]).differs, differs, "{text} {kib}");
        }
    }

    #[test]
    fn the_worst_volume_and_the_best_peer_decide() {
        const GOOD: &str = "a Connected UpToDate UpToDate";
        #[rustfmt::skip]
        let table: [(&[&str], State, bool); 11] = [
            (&[],                                              State::Down,       false),
            (&[GOOD],                                          State::InSync,     false),
            (&["a VerifyS UpToDate UpToDate"],                 State::InSync,     false),
            (&["a StandAlone UpToDate DUnknown"],              State::StandAlone, false),
            (&["a NetworkFailure UpToDate DUnknown"],          State::Connecting, false),
            (&["a Connected UpToDate Diskless"],               State::Source,     false),
            (&["a Connected Diskless UpToDate"],               State::Target,     false),
            (&["a PausedSyncT Inconsistent UpToDate"],         State::Target,     true),
            (&[GOOD, "a SyncSource UpToDate Inconsistent"],    State::Source,     true),
            (&[GOOD, "b WFConnection UpToDate DUnknown"],      State::Partial,    false),
            (&[GOOD, "client WFConnection UpToDate DUnknown"], State::InSync,     false),
        ];
        for (lines, state, has_progress) in table {
            let rows: Vec<Row> = lines.iter().copied().map(row).collect();
            let replica = summarize("r0", &rows);
            assert_eq!(
                (replica.state, replica.done_permille.is_some()),
                (state, has_progress),
                "{lines:?}"
            );
        }
    }
}
