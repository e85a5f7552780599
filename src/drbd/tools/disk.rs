//! The haresources script `drbddisk [RESOURCE] {start|stop|status}`. `start` promotes this node to primary, and `stop`
//! demotes it to secondary. It never discards data.

use super::programs::{self, CHANGE, Fault};
use super::{inspect, resync};
use crate::dopd::DrbdName;
use crate::promotion::{self, ATTEMPTS, STOP_ATTEMPTS, Verdict};
use crate::{Connection, Role, Row, replica};
use ha_base::time::Duration;
use ha_sys::poll::wait;
use std::collections::BTreeSet;
use std::io::Write;

pub const USAGE: &str = "\
Usage: drbddisk [RESOURCE] {start|stop|status}

Make this node primary (start) or secondary (stop) for a DRBD resource. The
default is every resource in drbd.conf.

Options:
  -h, --help     Print help
      --version  Print version
";

/// The delay between attempts, as in the drbd-utils script.
const PAUSE: Duration = Duration::from_secs(1);
/// How long a device that was just brought up may wait for its peer before promotion. The peer may have newer data.
const FIND_PEER: Duration = Duration::from_secs(5);
const CHECK: Duration = Duration::from_millis(200);

/// `status` exits with 0 if running, 3 if stopped, and 4 if the state is unknown.
const STOPPED: u8 = 3;
const UNKNOWN: u8 = ha_scripts::status::UNKNOWN as u8;
/// This contains "running", so that a caller that reads only the output does not take the resource to be stopped.
const MAY_BE_RUNNING: &str = "cannot determine status, may be running (Unknown)";

/// The operation failed, and the reason has already been printed.
#[derive(Debug)]
pub struct Refused;

fn sleep(time: Duration) {
    // With no descriptors, this simply sleeps.
    let _ = wait(&[], ha_sys::now() + time);
}

/// Runs the program and returns its exit status. As with a script, all messages go to `out`.
pub fn run(args: &[String], out: &mut dyn Write) -> u8 {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let (name, verb) = match words[..] {
        ["-h" | "--help"] => return u8::from(out.write_all(USAGE.as_bytes()).is_err()),
        [verb @ ("start" | "stop" | "status")] => ("all", verb),
        [name, verb @ ("start" | "stop" | "status")] => (name, verb),
        [_, _, .., verb @ ("start" | "stop" | "status")] => {
            let why = "more than one resource given; use drbddisk::RESOURCE for each";
            return wrong_arguments(verb, why, out);
        }
        _ => {
            let _ = out.write_all(USAGE.as_bytes());
            return 1;
        }
    };
    let resources = match (name, name.parse::<DrbdName>()) {
        ("all", _) => match all(verb) {
            Ok(resources) => resources,
            Err(fault) if verb == "status" => return unknown(&fault, out),
            Err(fault) => {
                say(out, &format!("ERROR: {fault}"));
                return 1;
            }
        },
        (_, Ok(name)) => vec![name],
        (_, Err(_)) if verb == "stop" && !inspect::is_loaded() => return 0,
        (_, Err(e)) => return wrong_arguments(verb, &e.to_string(), out),
    };
    // Process every resource even after a failure.
    let each = resources.iter().map(|r| match verb {
        "start" => u8::from(start(r, ATTEMPTS, out).is_err()),
        "stop" => u8::from(stop(r, STOP_ATTEMPTS, out).is_err()),
        _ => status(r, out),
    });
    let codes: Vec<u8> = each.collect();
    match (verb, codes.iter().max()) {
        ("status", None) => {
            say(out, "stopped (Unconfigured)");
            STOPPED
        }
        // If only some resources are primary, the set is neither running nor stopped.
        ("status", Some(&STOPPED)) if codes.contains(&0) => ha_scripts::status::BROKEN as u8,
        (_, worst) => worst.copied().unwrap_or(0),
    }
}

/// Returns the resources to use if none is named. Only the kernel can prove that nothing is running, so `stop` and
/// `status` use its list if nothing is primary or drbdadm lists nothing.
fn all(verb: &str) -> Result<Vec<DrbdName>, Fault> {
    if verb == "start" {
        let none = || Fault::NoResult("drbdadm sh-resources".to_owned(), "no resources listed".to_owned());
        return Some(inspect::configured()?)
            .filter(|names| !names.is_empty())
            .ok_or_else(none);
    }
    let rows = inspect::rows()?;
    let mut names = if is_primary(&rows) {
        inspect::configured()?
    } else {
        Vec::new()
    };
    if names.is_empty() {
        names.extend(rows.iter().filter_map(|r| r.resource.parse().ok()));
        names.dedup();
    }
    Ok(names)
}

fn is_primary(rows: &[Row]) -> bool {
    rows.iter().any(|r| r.role == Role::Primary)
}

/// These arguments can never have been started. `status` must report "stopped", or a failing stop would block the
/// group.
fn wrong_arguments(verb: &str, why: &str, out: &mut dyn Write) -> u8 {
    if verb == "status" {
        say(out, "stopped");
    }
    say(out, &format!("ERROR: {why}"));
    if verb == "status" { STOPPED } else { 1 }
}

fn say(out: &mut dyn Write, line: &str) {
    // Ignore errors, because the reader may have gone.
    let _ = writeln!(out, "{line}");
}

/// Promotes this node to primary. On failure, prints the reason and returns `Err`.
pub fn start(resource: &DrbdName, attempts: u32, out: &mut dyn Write) -> Result<(), Refused> {
    let error = |out: &mut dyn Write, why: &str| {
        say(out, &format!("ERROR: resource {resource}: {why}"));
        Err(Refused)
    };
    let mut brought_up = false;
    let mut made = 0;
    loop {
        made += 1;
        let follows_resync = resync::awaits_confirmation(resource);
        let ran = match programs::run("drbdadm", &["primary", resource.as_str()], CHANGE) {
            Ok(ran) => ran,
            Err(fault) => return error(out, &fault.to_string()),
        };
        let rows = match inspect::rows_of(resource) {
            Ok(rows) => rows,
            Err(fault) => return error(out, &fault.to_string()),
        };
        let worst = rows.iter().min_by_key(|r| r.disk);
        let why = match promotion::after_primary(ran.code, &ran.text, worst) {
            Verdict::Done => {
                if follows_resync {
                    resync::confirm(resource, &rows);
                }
                tell_of_peer(resource, &rows, out);
                return Ok(());
            }
            Verdict::GiveUp(why) => return error(out, &why),
            Verdict::BringUp if brought_up => return error(out, &promotion::last_reason(&ran.text)),
            Verdict::BringUp => {
                brought_up = true;
                // This does not count as an attempt, because the resource was not up.
                made -= 1;
                say(out, &format!("INFO: resource {resource}: not up; bringing it up"));
                if let Err(fault) = bring_up(resource).and_then(|()| await_peers(std::slice::from_ref(resource))) {
                    return error(out, &fault.to_string());
                }
                continue;
            }
            Verdict::Again(why) => why,
        };
        if made >= attempts {
            return error(out, &format!("cannot become primary (attempts: {made}): {why}"));
        }
        say(
            out,
            &format!("INFO: resource {resource}: {why}; attempt {made} of {attempts}"),
        );
        sleep(PAUSE);
    }
}

fn tell_of_peer(resource: &DrbdName, rows: &[Row], out: &mut dyn Write) {
    let mut with_disks = rows.iter().filter(|r| !r.peer_client).map(|r| r.connection);
    match with_disks.find(|c| !c.is_up()) {
        Some(c) => say(
            out,
            &format!("WARNING: resource {resource}: primary, {c}: the peer's disk state is unknown"),
        ),
        None => say(out, &format!("INFO: resource {resource}: primary")),
    }
}

/// A failed attempt is undone. The backing device may appear later, and only a resource that is down is brought up again.
pub fn bring_up(resource: &DrbdName) -> Result<(), Fault> {
    let result = programs::good("drbdadm", &["adjust", resource.as_str()], CHANGE);
    if result.is_err()
        && inspect::rows_of(resource)?
            .iter()
            .any(|row| row.role == Role::Secondary)
    {
        programs::run("drbdadm", &["down", resource.as_str()], CHANGE)?;
    }
    result.map(drop)
}

/// Prepares for a shutdown of the machine. A primary whose peer just disappears cannot complete a write until a timeout.
/// Other resources stay up, because a peer that has yet to be promoted needs the connection.
pub fn leave_primaries() -> Result<(), Fault> {
    let rows = inspect::rows()?;
    let names: BTreeSet<DrbdName> = rows.iter().filter_map(|row| row.resource.parse().ok()).collect();
    let mut result = Ok(());
    for name in names
        .iter()
        .filter(|name| replica::is_standby(&inspect::select(&rows, name)))
    {
        result = result.and(programs::good("drbdadm", &["down", name.as_str()], CHANGE).map(drop));
    }
    result
}

/// Waits briefly for the peers to connect.
pub fn await_peers(resources: &[DrbdName]) -> Result<(), Fault> {
    let until = ha_sys::now() + FIND_PEER;
    while ha_sys::now() < until {
        let all = inspect::rows()?;
        let mut rows = resources.iter().flat_map(|resource| inspect::select(&all, resource));
        if rows.all(|row| row.connection.is_up() || row.connection == Connection::StandAlone) {
            break;
        }
        sleep(CHECK);
    }
    Ok(())
}

/// Demotes this node to secondary. The kernel's state decides the result, not the exit status of drbdadm.
pub fn stop(resource: &DrbdName, attempts: u32, out: &mut dyn Write) -> Result<(), Refused> {
    demote(resource, attempts, out).map_err(|why| {
        say(out, &format!("ERROR: resource {resource}: {why}"));
        Refused
    })
}

fn demote(resource: &DrbdName, attempts: u32, out: &mut dyn Write) -> Result<(), String> {
    let query = || inspect::rows_of(resource).map_err(|e| e.to_string());
    if !is_primary(&query()?) {
        return Ok(());
    }
    let mut made = 0;
    loop {
        made += 1;
        let ran = programs::run("drbdadm", &["secondary", resource.as_str()], CHANGE).map_err(|e| e.to_string())?;
        let rows = query()?;
        if !is_primary(&rows) {
            return Ok(());
        }
        let why = match (promotion::last_reason(&ran.text), users(&rows)) {
            (why, who) if who.is_empty() => why,
            (why, who) => format!("{why}: {who}"),
        };
        if made >= attempts {
            return Err(format!("cannot become secondary (attempts: {made}): {why}"));
        }
        say(
            out,
            &format!("INFO: resource {resource}: {why}; attempt {made} of {attempts}"),
        );
        sleep(PAUSE);
    }
}

/// Describes what has the devices open, including mounts.
fn users(rows: &[Row]) -> String {
    let mut minors: Vec<u32> = rows.iter().filter_map(|r| r.minor).collect();
    minors.dedup();
    let all = minors.into_iter().map(inspect::users).filter(|t| !t.is_empty());
    all.collect::<Vec<_>>().join(", ")
}

fn status(resource: &DrbdName, out: &mut dyn Write) -> u8 {
    let (text, code) = match inspect::rows_of(resource) {
        Ok(rows) if is_primary(&rows) => ("running (Primary)", 0),
        Ok(rows) if rows.is_empty() => ("stopped (Unconfigured)", STOPPED),
        Ok(_) => ("stopped (Secondary)", STOPPED),
        Err(fault) => return unknown(&fault, out),
    };
    say(out, text);
    code
}

fn unknown(fault: &Fault, out: &mut dyn Write) -> u8 {
    say(out, MAY_BE_RUNNING);
    say(out, &format!("ERROR: {fault}"));
    UNKNOWN
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_scripts::status::says_stopped;

    #[test]
    fn a_resource_that_can_never_start_is_refused_and_counts_as_stopped() {
        for arguments in ["r0 r1", "r0;r1"] {
            let ran = |verb: &str| {
                let words: Vec<String> = arguments.split(' ').chain([verb]).map(str::to_owned).collect();
                let mut out = Vec::new();
                (run(&words, &mut out), String::from_utf8(out).unwrap())
            };
            let (code, said) = ran("start");
            assert!(code == 1 && said.starts_with("ERROR: "), "{arguments}: {said}");
            let (code, said) = ran("status");
            assert!(
                code == STOPPED && says_stopped(code.into(), &said),
                "{arguments}: {said}"
            );
        }
    }
}
