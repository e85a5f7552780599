//! The names of exit statuses, operations and roles in Pacemaker 1.1 or, where noted, 2.1.

use crate::policy::history::Entry;
use crate::policy::history::OnNode;
use crate::policy::input::{Input, Primitive, ResourceIndex, Role};

/// What an agent's exit status means.
pub fn rc(rc: i32) -> &'static str {
    match rc {
        0 => "ok",
        1 => "unknown error",
        2 => "invalid parameter",
        3 => "unimplemented feature",
        4 => "insufficient privileges",
        5 => "not installed",
        6 => "not configured",
        7 => "not running",
        8 => "master",
        9 => "master (failed)",
        193 => "pending",
        _ => "unknown exec error",
    }
}

/// The execution status of an operation, as opposed to the agent's exit status.
pub fn status(status: i32) -> &'static str {
    match status {
        -1 => "pending",
        0 => "complete",
        1 => "Cancelled",
        2 => "Timed Out",
        3 => "NOT SUPPORTED",
        4..=6 => "Error",
        7 => "Not installed",
        _ => "UNKNOWN!",
    }
}

/// A member of a master/slave set is shown as `Slave` instead of `Started`.
pub fn role(input: &Input, r: ResourceIndex, role: Role) -> &'static str {
    match role {
        Role::Stopped => "Stopped",
        Role::Master => "Master",
        Role::Started | Role::Slave if input.is_promotable(r) => "Slave",
        Role::Started | Role::Slave => "Started",
    }
}

/// The word for the role change that is pending on any of these nodes.
pub fn changing_role<'a>(mut places: impl Iterator<Item = &'a OnNode>) -> Option<&'static str> {
    places.find_map(|here| match here.pending.as_deref()? {
        "start" => Some("Starting"),
        "stop" => Some("Stopping"),
        "promote" => Some("Promoting"),
        "demote" => Some("Demoting"),
        _ => None,
    })
}

/// `ocf::heartbeat:IPaddr`, `lsb:httpd`.
pub fn agent(primitive: &Primitive) -> String {
    match &*primitive.provider {
        "" => format!("{}:{}", primitive.class, primitive.kind),
        provider => format!("{}::{provider}:{}", primitive.class, primitive.kind),
    }
}

/// A non-recurring `monitor` is shown as `probe`.
pub fn operation(entry: &Entry) -> &str {
    if entry.is_probe() { "probe" } else { &entry.operation }
}

/// Like [`rc`], with the names of Pacemaker 2.1.
pub fn modern_rc(code: i32) -> &'static str {
    match code {
        1 => "error",
        8 => "promoted",
        9 => "promoted (failed)",
        _ => rc(code),
    }
}

/// A role in Pacemaker 2.1.
pub fn modern_role(role: &str) -> &str {
    match role {
        "Master" => "Promoted",
        "Slave" => "Unpromoted",
        other => other,
    }
}
