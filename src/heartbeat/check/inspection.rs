//! The part of `heartbeat -t` that decides whether a failover to this node would work.

use super::{
    Texts, machine, mirrors, monitors, packaged_scripts, resources, service_files, site_scripts, unmirrored, uuids,
};
use crate::groups::inspection::{Inspection, Script};
use ha_base::ids::NodeName;
use ha_base::{paths, secret};
use ha_conf::{Severity, haresources};
use ha_scripts::agent::Agent;
use ha_scripts::surroundings::Surroundings;

/// The UUIDs of the `devices` are read too.
pub fn run(me: &NodeName, texts: &Texts, devices: &[String]) -> Inspection {
    texts.learn_secrets();
    let mut inspection = Inspection {
        uuids: devices.iter().map(|device| uuids::read(device)).collect(),
        ..Inspection::default()
    };
    for fault in faults(me, texts) {
        let fault = secret::scrub(&fault);
        if !inspection.faults.contains(&fault) {
            inspection.faults.push(fault);
        }
    }
    let found = site_scripts::find();
    inspection.scripts = scripts(&found);
    inspection.edited = Some(
        packaged_scripts::edited(&found)
            .into_iter()
            .map(edited_script)
            .collect(),
    );
    let groups = texts.groups(texts.parse_ha_cf(me).is_some_and(|cf| cf.crm));
    inspection.hidden = mirrors::with_hidden_files(&groups);
    inspection.unmirrored = unmirrored::find(&groups);
    let errors = service_files::complaints(&groups)
        .into_iter()
        .filter(|c| c.severity == Severity::Error);
    inspection.faults.extend(errors.map(|error| error.to_string()));
    inspection.shortened()
}

fn edited_script(name: String) -> Script {
    Script {
        digest: site_scripts::digest(&paths::config().join(&name)).unwrap_or_default(),
        name,
        is_used: false,
    }
}

fn scripts(found: &site_scripts::Found) -> Vec<Script> {
    let read =
        |name| String::from_utf8_lossy(&std::fs::read(paths::config().join(name)).unwrap_or_default()).into_owned();
    let texts: Vec<(&String, String)> = found.own.iter().map(|name| (name, read(name))).collect();
    let mut scripts = Vec::new();
    for name in found.own.iter().chain(&found.foreign).chain(&found.too_large) {
        let ending = format!("/{}", name.rsplit('/').next().unwrap_or(name));
        let is_used = texts
            .iter()
            .any(|(other, text)| *other != name && text.contains(&ending));
        let mut script = Script {
            name: name.clone(),
            digest: String::new(),
            is_used,
        };
        if found.own.contains(name) {
            script.digest = site_scripts::digest(&paths::config().join(name)).unwrap_or_default();
        } else if !is_used {
            continue;
        }
        scripts.push(script);
    }
    scripts
}

/// crmd keeps the list of the agents that this node needs.
fn missing_agents() -> Vec<String> {
    let list = std::fs::read_to_string(paths::crm_agents()).unwrap_or_default();
    let here = Surroundings::here();
    let agents = list.lines().filter_map(|line| line.parse::<Agent>().ok());
    agents
        .filter_map(|agent| Some(format!("{agent}: {}", here.fault(&agent)?)))
        .collect()
}

fn faults(me: &NodeName, texts: &Texts) -> Vec<String> {
    let Some(mut cf) = texts.parse_ha_cf(me) else {
        return Vec::new();
    };
    // The daemon knows the state of its media.
    cf.media.clear();
    let mut faults = Vec::from_iter(machine::missing_watchdog(&cf));
    let mut complaints = Vec::new();
    machine::ha_cf(&paths::ha_cf(), &cf, &mut complaints);
    if !cf.crm
        && let Some(groups) = haresources::parse(&paths::haresources(), &texts.haresources, &[]).value
    {
        faults.extend(resources::faults(&groups));
        faults.extend(monitors::missing_programs(&cf, &groups));
    }
    if cf.crm {
        faults.extend(missing_agents());
    }
    faults.extend(cf.clients.iter().filter_map(machine::missing_hook));
    faults.extend(
        complaints
            .into_iter()
            .filter(|c| c.severity == Severity::Error)
            .map(|c| c.message),
    );
    faults
}
