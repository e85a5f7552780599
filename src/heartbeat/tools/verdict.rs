//! Short answers of cl_status: the list of problems for a monitoring system, and why heartbeat does not run.

use super::host_status::HostStatus;
use super::table::clean;
use crate::check::refusals;
use ha_base::status::Severity;
use ha_base::time::Duration;
use ha_base::{paths, secret};
use ha_ipc::client::ClientError;
use ha_sys::process;
use std::path::Path;

/// Exit codes of monitoring plugins, and their words.
const OK: (u8, &str) = (0, "OK");
const WARNING: (u8, &str) = (1, "WARNING");
const CRITICAL: (u8, &str) = (2, "CRITICAL");
pub const UNKNOWN: (u8, &str) = (3, "UNKNOWN");

/// The verdict and the worst problem in the first line, then the others.
pub fn check(state: &Path, timeout: Duration, out: &mut String) -> u8 {
    let HostStatus { status, error } = HostStatus::read(state, timeout);
    let lines: Vec<String> = status.problems.iter().map(|p| clean(&p.text)).collect();
    let ((code, word), text) = match (error, status.problems.first().map(|worst| worst.severity)) {
        (Some(e @ (ClientError::NotPermitted(_) | ClientError::Refused { .. })), _) => (UNKNOWN, e.to_string()),
        (Some(e), _) => (CRITICAL, e.to_string()),
        (None, Some(Severity::Bad)) => (CRITICAL, lines.join("\n")),
        (None, Some(Severity::Warning)) => (WARNING, lines.join("\n")),
        (None, None) if status.active => (OK, "all is well".to_owned()),
        (None, None) => (OK, "starting".to_owned()),
    };
    // What follows a bar would be taken for figures.
    *out += &format!("{word}: {}\n", text.replace('|', "/"));
    code
}

pub fn usage_error(text: &str, out: &mut String) -> u8 {
    let (code, word) = UNKNOWN;
    *out += &format!(
        "{word}: {}\n",
        clean(text.lines().next().unwrap_or_default()).replace('|', "/")
    );
    code
}

/// Lines to follow "is not running". Only root can read all files, and they say nothing of a heartbeat in another place.
pub fn why_not_running(state: &Path) -> String {
    if !process::is_root() || state != paths::state() || !paths::config().is_dir() {
        return String::new();
    }
    let lines = refusals::of_start().into_iter();
    lines.map(|why| format!("\n! {}", clean(&secret::hide(&why)))).collect()
}
