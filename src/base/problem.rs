//! Problems that are raised and cleared by log records. The record's target says what it means for the status, so the
//! wording of a message has no effect on it.
//!
//! An error without one of these targets is an [`EVENT`].
//!
//! # Sources of log messages
//!
//! A message includes its remedy, unless that is obvious. It begins with an unbroken string literal,
//! so `grep -rn 'standby request' src` finds its source. This table is an index by subject. Paths are relative to
//! `src`, and a bare file name is in the same directory as the file before it.
//!
//! | Files | Subjects |
//! |---|---|
//! | `heartbeat_model/messaging/layer.rs`, `links.rs`, `receive.rs`, `heartbeats.rs`, `restored.rs`, `table.rs`, `membership.rs` | dead nodes and links; restarts and packet loss; joins, generations and UUIDs; `Comm_now_up()` |
//! | `heartbeat_model/messaging/quorum.rs`, `heartbeat/process/master/quorum.rs`, `witness/run.rs` | quorum leases and self-fencing; resets; hb_witness |
//! | `heartbeat_model/groups/group.rs`, `shutdown.rs`, `repair.rs`, `readiness.rs`, `carrier.rs` | acquiring, releasing and restoring a group; releasing all groups; refused repairs; readiness |
//! | `heartbeat_model/groups/group/progress.rs`, `stopping.rs`, `change.rs` | script results; failed stops; reloaded resources |
//! | `heartbeat_model/groups/commands.rs`, `heartbeat_model/groups/moves/mod.rs`, `giving.rs`, `taking.rs` | administrator commands; planned moves (`standby: ...`) |
//! | `heartbeat_model/groups/events.rs`, `orphans.rs`, `fencing.rs`, `heartbeat_model/groups/fencing/devices.rs` | failover; fencing and STONITH devices |
//! | `heartbeat_model/groups/inquiry.rs`, `lookout.rs`, `duplicates.rs`, `lease.rs`, `heartbeat/process/lease.rs`, `address/keeper/mod.rs` | address conflicts; leases |
//! | `heartbeat_model/groups/messages.rs`, `files.rs`, `cut_off.rs`, `tickle.rs`, `heartbeat_model/groups/hb3/timing.rs` | reports from peers; resuming from suspend; client connections; 3.0.6 peers |
//! | `heartbeat/process/master/begin.rs`, `reload.rs`, `orders.rs` | startup; reload; `resource ADDRESS start: ...` |
//! | `heartbeat_model/supervisor/mod.rs`, `clients.rs`, `heartbeat/process/master/children.rs`, `clients.rs` | shutdown; dead and hung processes; `respawn` programs |
//! | `heartbeat/process/core.rs`, `heartbeat/process/core/ports.rs`, `heartbeat/process/lookout/mod.rs` | `core: ...`; flooded links; `lookout: ...` |
//! | `heartbeat/process/watchdog.rs`, `state.rs`, `node_files.rs` | the watchdog; corrupt state files |
//! | `heartbeat_model/api/mod.rs`, `ipc/server.rs`, `command.rs`, `place.rs` | rejected client requests; FIFOs |
//! | `heartbeat/monitor/mod.rs`, `heartbeat_model/checks.rs`, `heartbeat_model/ipfail/mod.rs`, `heartbeat/tools/manager.rs` | hb_monitor; ipfail; ResourceManager |
//! | `scripts/runner.rs`, `time_limit.rs`, `left.rs` | `resource NAME start: ...`; timeouts; scripts inherited from a previous process |
//! | `crm_model/controller/local_executor.rs`, `results.rs`, `changes.rs`, `planning.rs`, `dc.rs`, `fence.rs`, `shutdown.rs`, `crm/crmd/mod.rs`, `disk.rs`, `links.rs` | crmd: agent results; elections; transitions; fencing; CIB files; shutdown; dead interfaces |
//! | `crm_model/fencing/operations.rs`, `attempt.rs`, `requests.rs` | fencing by the crm; device results; delegation to other members |
//! | `crm/lrmd/mod.rs`, `devices.rs` | lrmd and its STONITH devices |
//! | `drbd/dopd/machine.rs`, `drbd/dopd/run/drbdadm.rs` | dopd and its calls to drbdadm |
//! | `vrrp/machine/mod.rs`, `receive.rs`, `vrrp/run/daemon.rs`, `worker.rs`, `addresses.rs` | hb_vrrp: instance states; startup and shutdown; reload; addresses and leases |
//! | `vrrp/run/tracked.rs`, `commands.rs`, `real_servers.rs`, `balancer.rs` | hb_vrrp: `VRRP_Script(...)`; `notify` commands; real servers; IPVS errors |

use crate::words;

/// The target of a warning or error about something that happened once. The status shows it for a few minutes.
pub const EVENT: &str = "problem event";
/// The target of an error whose cause the status derives from the daemon's state. That state must last until the
/// cause is gone or an administrator has dealt with it.
pub const IN_STATE: &str = "problem state";

words! {
    /// A condition that lasts until it is cleared.
    pub enum Condition {
        ReloadRefused = "reload_refused",
        /// A setting that puts the service at risk.
        Configuration = "configuration",
        ForgottenGroup = "forgotten_group",
        Watchdog = "watchdog",
        UnlistedSource = "unlisted_source",
        NoHeir = "no_heir",
        NoPingNodes = "no_ping_nodes",
        InvalidChecks = "invalid_checks",
        UselessCheck = "useless_check",
        UnknownParameter = "unknown_parameter",
        /// A peer uses another UDP port.
        OtherPort = "other_port",
        /// A VRRP master cannot add one of its addresses.
        AddressNotSet = "address_not_set",
        NoLeases = "no_leases",
        /// Never raised. Clearing it removes every [`EVENT`].
        Events = "events",
    }
}

impl Condition {
    /// Returns the target of the log record that reports this condition of `object`, which may be empty.
    pub fn raise(self, object: &str) -> String {
        format!("problem raise {} {object}", self.as_str())
    }

    /// Ends this condition for `object`, or for all objects if it is empty.
    pub fn clear(self, object: &str) {
        log::info!(target: &format!("problem clear {} {object}", self.as_str()), "");
    }
}

/// The meaning of a log record for the status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Effect<'a> {
    Event,
    Raise(Condition, &'a str),
    /// The record is not a log message.
    Clear(Condition, &'a str),
}

/// Whether the target is one of this module's.
pub fn is_target(target: &str) -> bool {
    target.starts_with("problem ")
}

impl<'a> Effect<'a> {
    pub fn of(level: log::Level, target: &'a str) -> Option<Self> {
        match target.splitn(4, ' ').collect::<Vec<_>>()[..] {
            _ if target == IN_STATE => None,
            ["problem", "raise", word, object] => {
                Some(Condition::parse(word).map_or(Self::Event, |c| Self::Raise(c, object)))
            }
            ["problem", "clear", word, object] => Condition::parse(word).map(|c| Self::Clear(c, object)),
            _ => (target == EVENT || level == log::Level::Error).then_some(Self::Event),
        }
    }

    pub fn is_clear(level: log::Level, target: &str) -> bool {
        matches!(Effect::of(level, target), Some(Effect::Clear(..)))
    }
}

/// Whether two messages differ only in counts and times. Digits in names and addresses are significant.
pub fn are_alike(a: &str, b: &str) -> bool {
    fn words(text: &str) -> impl Iterator<Item = &str> {
        let is_number = |word: &str| word.trim_matches(['(', ')', ',', ';', ':']).parse::<f64>().is_ok();
        text.split(' ').filter(move |word| !is_number(word))
    }
    words(a).eq(words(b))
}
