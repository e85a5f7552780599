//! `drbdctl survey`, with which the daemon queries its resources and brings them up.

use super::programs::{Fault, QUESTION};
use super::{disk, inspect, resync, settings};
use crate::dopd::DrbdName;
use crate::replica;
use ha_base::paths;
use ha_base::status::drbd::{ALL, Replica, State};
use ha_sys::files;
use std::collections::{BTreeMap, BTreeSet};

/// Both lists are arguments of drbddisk.
pub fn run(names: &[String], to_bring_up: &[String], with_settings: bool) -> Result<Vec<Replica>, Fault> {
    if is_rehearsal() {
        return Ok(Vec::new());
    }
    let mut errors = bring_up(expand(to_bring_up)?)?;
    let rows = inspect::rows()?;
    let mut replicas = Vec::new();
    for name in expand(names)? {
        let rows = inspect::select(&rows, &name);
        let mut replica = replica::summarize(name.as_str(), &rows);
        replica.alone &= !inspect::is_unproven(&rows);
        replica.was_target = resync::follow(&name, replica.state);
        if replica.state == State::Down {
            match inspect::look_up(&name, QUESTION) {
                Ok(true) => replica.error = errors.remove(&name),
                Ok(false) | Err(Fault::Missing(_)) => replica.state = State::Undefined,
                Err(fault) => replica.error = Some(fault.to_string()),
            }
        }
        replicas.push(replica);
    }
    if with_settings {
        settings::add_to(&mut replicas);
    }
    Ok(replicas)
}

/// For `heartbeat -t`. Nothing is said about resources that cannot be queried.
pub fn advice(names: &[String], has_quorum: bool) -> Vec<String> {
    if is_rehearsal() {
        return Vec::new();
    }
    expand(names)
        .and_then(|resources| settings::advice(&resources, has_quorum))
        .unwrap_or_default()
}

/// The nodes of a lab share the kernel with their host, whose devices they must leave alone.
fn is_rehearsal() -> bool {
    files::read_plain(&paths::resource_d().join("drbddisk"), 4096).is_ok_and(|text| text.contains(paths::LAB_STUB))
}

/// Invalid names are omitted, because drbddisk reports them.
fn expand(names: &[String]) -> Result<BTreeSet<DrbdName>, Fault> {
    let mut expanded: BTreeSet<DrbdName> = names.iter().filter_map(|name| name.parse().ok()).collect();
    if names.iter().any(|name| name == ALL) {
        match inspect::resources(QUESTION) {
            Ok(configured) => expanded.extend(configured),
            Err(_) => expanded.extend(inspect::rows()?.iter().filter_map(|row| row.resource.parse().ok())),
        }
    }
    Ok(expanded)
}

/// Returns the reasons for the failures. A resource that is up is not touched, because it may have been disconnected on purpose.
fn bring_up(names: BTreeSet<DrbdName>) -> Result<BTreeMap<DrbdName, String>, Fault> {
    let mut errors = BTreeMap::new();
    let mut started = Vec::new();
    for name in names {
        if !inspect::rows_of(&name)?.is_empty() {
            continue;
        }
        match disk::bring_up(&name) {
            Ok(()) => started.push(name),
            Err(fault) => drop(errors.insert(name, fault.to_string())),
        }
    }
    if !started.is_empty() {
        disk::await_peers(&started)?;
    }
    Ok(errors)
}
