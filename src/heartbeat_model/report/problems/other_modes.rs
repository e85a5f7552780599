//! The problems that follow from the reports of crmd and hb_vrrp.

use super::{Found, because};
use ha_base::status::vrrp::{Instance, RealServer, State, Switch};
use ha_base::status::{NodeState, Problem, ProblemKind as Kind, Status};

/// crmd reports the problems of resources itself. These are the ones that it cannot report.
pub(super) fn crm(status: &Status, patience: u64, found: &mut Found) {
    let Some(crm) = &status.crm else { return };
    let paused: Vec<&str> = crm.resources.iter().filter(|r| r.paused).map(|r| &*r.id).collect();
    if crm.maintenance {
        let text = "maintenance mode is on: failures are neither detected nor recovered";
        found.add(Problem::warning(Kind::Maintenance, "crm", text));
    } else if !paused.is_empty() {
        let text = format!(
            "paused, and neither checked nor repaired until hb_maintenance resume: {}",
            paused.join(", ")
        );
        found.add(Problem::warning(Kind::Maintenance, "crm", text));
    }
    let (standby, available): (Vec<_>, Vec<_>) = crm.nodes.iter().filter(|n| n.online).partition(|n| n.standby);
    if available.len() < 2 {
        for name in standby.iter().map(|node| &node.name) {
            let text = format!("no failover target: node {name} is in standby");
            let problem = Problem::warning(Kind::Maintenance, "", text).on(name);
            found.add(problem.remedy(format!("run crm node online {name} when it is ready")));
        }
    }
    let settled = status
        .members()
        .filter(|n| n.status == NodeState::Active && n.stopped.is_none() && n.since_ms >= patience);
    for name in settled.map(|node| &node.name) {
        let is_online = crm.nodes.iter().any(|n| n.online && n.name.eq_ignore_ascii_case(name));
        if crm.dc.is_none() && *name == status.node {
            let problem = Problem::bad(Kind::Program, "crm", "the resource manager is not working on this node");
            found.add(problem.on(name).remedy("see the messages of crmd in the log"));
        } else if crm.dc.is_some() && !is_online {
            let text = format!("node {name} is up, but cannot run resources: it is not in the crm's partition");
            found.add(Problem::bad(Kind::Node, "crm", text).on(name));
        }
    }
}

pub(super) fn vrrp(status: &Status, found: &mut Found) {
    let Some(daemon) = &status.vrrp_daemon else {
        return;
    };
    let mut all = Vec::new();
    if !daemon.running {
        let text = "hb_vrrp is not running: it has been killed or suspended";
        return found.add(Problem::bad(Kind::VrrpStopped, "", text).on(&status.node));
    }
    if status.is_in_vrrp_standby() {
        let problem = Problem::warning(
            Kind::Maintenance,
            "vrrp",
            "VRRP failover is off: this host is in standby",
        );
        all.push(problem.remedy("run hb_maintenance online --vrrp when it is ready"));
    }
    for i in status.vrrp.iter().flatten() {
        let last = daemon.transitions.iter().rev().find(|t| t.subject == i.name);
        instance(i, last.map(|t| status.ago(t.time)), &mut all);
    }
    let virtual_servers = daemon
        .real_servers
        .chunk_by(|a, b| a.virtual_server == b.virtual_server);
    virtual_servers.for_each(|servers| virtual_server(servers, &mut all));
    all.into_iter().for_each(|problem| found.add(problem.on(&status.node)));
    found.reported(status, &daemon.reported);
}

/// `since` is the time since its last change of state.
fn instance(i: &Instance, since: Option<u64>, all: &mut Vec<Problem>) {
    let name = &i.name;
    match i.state {
        State::Fault => {
            let why = i.fault.as_deref().unwrap_or("a member of its sync group has failed");
            let text = format!("VRRP instance {name} is in FAULT state: {why}");
            all.push(Problem::bad(Kind::VrrpFault, name, text).since(since));
        }
        State::Init | State::Backup if i.master.is_none() => {
            // Otherwise, this host is about to take over.
            let is_bad = i.switch == Switch::Maintenance && i.state == State::Backup;
            let text = format!("VRRP instance {name} has no known master");
            all.push(Problem::new(is_bad, Kind::VrrpNoMaster, name, text));
        }
        State::Init | State::Backup | State::Master => {}
    }
    let switched = match i.switch {
        Switch::None | Switch::Maintenance => None,
        Switch::Leaving | Switch::Standby => Some(("is in standby", "hb_takeover")),
        Switch::Takeover => Some(("has a raised priority after hb_takeover", "hb_standby")),
    };
    if let Some((state, command)) = switched {
        let problem = Problem::warning(Kind::VrrpSwitched, name, format!("VRRP instance {name} {state}"));
        all.push(problem.remedy(format!("undo with {command} failback")));
    }
    let script = i
        .failing
        .first()
        .map(|script| format!("its script {script} is failing"));
    let process = (i.missing.first()).map(|process| format!("its process {process} has too few or too many instances"));
    match (script.or(process), i.state) {
        (Some(cause), State::Master) => {
            let text = format!("VRRP instance {name} is master, but {cause}");
            all.push(Problem::bad(Kind::ServiceFailing, name, text));
        }
        // It is only a warning, because such a script may fail on purpose until the host is master.
        (Some(cause), State::Backup) => {
            let text = format!("VRRP instance {name} is not ready for a failover: {cause}");
            all.push(Problem::warning(Kind::NotReady, name, text));
        }
        _ => {}
    }
    if let Some(why) = &i.refused {
        let text = format!("VRRP instance {name} is rejecting the adverts of another router: {why}");
        // Unless this host follows a master, both routers hold the addresses.
        all.push(Problem::new(i.state == State::Master, Kind::VrrpAdverts, name, text));
    }
}

fn virtual_server(servers: &[RealServer], all: &mut Vec<Problem>) {
    let name = &servers[0].virtual_server;
    let down: Vec<&RealServer> = servers.iter().filter(|s| s.up == Some(false)).collect();
    if down.len() == servers.len() {
        let text = format!("virtual server {name} is DOWN: all its real servers have failed");
        all.push(Problem::bad(Kind::RealServer, name, text));
    } else if !servers[0].quorum && !down.is_empty() {
        all.push(Problem::bad(
            Kind::RealServer,
            name,
            format!("virtual server {name} has lost its quorum"),
        ));
    }
    for RealServer { address, why, .. } in down {
        let text = format!("real server {address} of {name} is down{}", because(why.as_deref()));
        all.push(Problem::warning(Kind::RealServer, format!("{name} {address}"), text));
    }
}
