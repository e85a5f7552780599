//! An entry in a resource's operation history, and the classification of its result.

use super::record::LAST_FAILURE;
use crate::agents::status::{DEGRADED, DEGRADED_MASTER};
use crate::cib::Element;
use ha_base::time::{Duration, Wall};

/// A history entry. Missing attributes are 0 or empty.
#[derive(Clone, Debug, Default)]
pub struct Entry {
    /// The record of the last failure. The record stays after the monitor is cancelled or succeeds again.
    pub is_last_failure: bool,
    pub operation: String,
    pub interval: Duration,
    pub call: i64,
    pub rc: i32,
    pub status: i32,
    pub expected: i32,
    pub at: Wall,
    pub took: Duration,
    pub reason: String,
    /// The source and target nodes of a migration.
    pub source: Option<String>,
    pub target: Option<String>,
    pub(super) digest: Option<String>,
    /// The names of the private parameters, and the digest of all others.
    pub(super) secure_params: Option<String>,
    pub(super) secure_digest: Option<String>,
    pub(super) force_restart: Option<String>,
    pub(super) restart_digest: Option<String>,
}

pub const PENDING: i32 = -1;
pub(super) use ha_scripts::status::{FAILED_PROMOTED as FAILED_MASTER, NOT_RUNNING, PROMOTED as MASTER};
/// The execution status of an agent that could not be executed.
pub(super) const NOT_INSTALLED: i32 = 7;

impl Entry {
    pub fn read(e: &Element) -> Self {
        let ms = |value: &str| Duration::from_millis(value.parse().unwrap_or(0));
        let mut entry = Self::default();
        // There are thousands of entries with a dozen attributes each, so read them in one pass.
        for (name, value) in &e.attributes {
            let text = || value.to_owned();
            match name {
                "id" => entry.is_last_failure = value.ends_with(LAST_FAILURE),
                "operation" => entry.operation = text(),
                "interval" => entry.interval = ms(value),
                "call-id" => entry.call = value.parse().unwrap_or(0),
                "rc-code" => entry.rc = value.parse().unwrap_or(0),
                "op-status" => entry.status = value.parse().unwrap_or(0),
                // ACTION:TRANSITION:EXPECTED-RC:UUID
                "transition-key" => {
                    entry.expected = value.split(':').nth(2).and_then(|v| v.parse().ok()).unwrap_or(0);
                }
                "last-rc-change" => entry.at = Wall(value.parse().unwrap_or(0)),
                "exec-time" => entry.took = ms(value),
                "exit-reason" => entry.reason = text(),
                "migrate_source" => entry.source = Some(text()),
                "migrate_target" => entry.target = Some(text()),
                "op-digest" => entry.digest = Some(text()),
                "op-secure-params" => entry.secure_params = Some(text()),
                "op-secure-digest" => entry.secure_digest = Some(text()),
                "op-force-restart" => entry.force_restart = Some(text()),
                "op-restart-digest" => entry.restart_digest = Some(text()),
                _ => {}
            }
        }
        entry
    }

    /// The agent's exit code, with the degraded codes (190, and 191 for a master) mapped to running.
    pub(super) fn found(&self) -> i32 {
        match self.rc {
            DEGRADED => 0,
            DEGRADED_MASTER => MASTER,
            rc => rc,
        }
    }

    pub fn is_probe(&self) -> bool {
        self.operation == "monitor" && self.interval.is_zero()
    }
}

/// The classification of a result.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    Pending,
    Good,
    Soft,
    /// Do not retry on this node.
    Hard,
    /// Do not retry on any node.
    Fatal,
}

pub(super) fn outcome(e: &Entry) -> Outcome {
    let recurring = !e.interval.is_zero();
    if e.status == PENDING {
        return Outcome::Pending;
    }
    // The agent was killed, timed out or was lost, so its exit code is meaningless.
    if ![0, 4, 5, 6, 7].contains(&e.status) {
        return if e.status == 3 && !recurring {
            Outcome::Hard
        } else {
            Outcome::Soft
        };
    }
    match e.found() {
        rc if rc == e.expected => Outcome::Good,
        0 | NOT_RUNNING | MASTER if e.is_probe() => Outcome::Good,
        2 | 4 | 5 => Outcome::Hard,
        3 if !recurring => Outcome::Hard,
        6 => Outcome::Fatal,
        _ => Outcome::Soft,
    }
}
