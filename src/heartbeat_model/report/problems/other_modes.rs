//! The problems that follow from the reports of crmd and hb_vrrp.

use super::Found;
use ha_base::status::vrrp::{State, Switch};
use ha_base::status::{NodeState, ProblemKind as Kind, Status};

/// crmd reports the problems of resources itself. These are the ones that it cannot report.
pub(super) fn crm(status: &Status, patience: u64, found: &mut Found) {
    let Some(crm) = &status.crm else { return };
    if crm.maintenance {
        let text = "maintenance mode is on: failures are neither detected nor recovered";
        found.warning(Kind::Maintenance, text.to_owned(), None);
    }
    let paused: Vec<&str> = crm.resources.iter().filter(|r| r.paused).map(|r| &*r.id).collect();
    if !paused.is_empty() && !crm.maintenance {
        let text = format!(
            "paused, and neither checked nor repaired until hb_maintenance resume: {}",
            paused.join(", ")
        );
        found.warning(Kind::Maintenance, text, None);
    }
    let (standby, available): (Vec<_>, Vec<_>) = crm.nodes.iter().filter(|n| n.online).partition(|n| n.standby);
    if available.len() < 2 {
        for name in standby.iter().map(|node| &node.name) {
            let text =
                format!("no failover target: node {name} is in standby; run crm node online {name} when it is ready");
            found.warning(Kind::Maintenance, text, None);
        }
    }
    let settled = status
        .members()
        .filter(|n| n.status == NodeState::Active && n.stopped.is_none() && n.since_ms >= patience);
    for node in settled {
        let is_online = crm
            .nodes
            .iter()
            .any(|n| n.online && n.name.eq_ignore_ascii_case(&node.name));
        match (&crm.dc, node.name == status.node) {
            (None, true) => {
                let text = "the resource manager is not working on this node; see the messages of crmd in the log";
                found.bad(Kind::Program, text.to_owned(), None);
            }
            (Some(_), _) if !is_online => {
                let text = format!(
                    "node {} is up, but cannot run resources: it is not in the crm's partition",
                    node.name
                );
                found.bad(Kind::Node, text, None);
            }
            _ => {}
        }
    }
}

pub(super) fn vrrp(status: &Status, found: &mut Found) {
    let Some(daemon) = &status.vrrp_daemon else {
        return;
    };
    if !daemon.running {
        let text = "hb_vrrp is not running: it has been killed or suspended";
        return found.bad(Kind::VrrpStopped, text.to_owned(), None);
    }
    if status.vrrp.iter().flatten().any(|i| i.switch == Switch::Maintenance) {
        let text = "VRRP failover is off: this host is in standby; run hb_maintenance online --vrrp when it is ready";
        found.warning(Kind::Maintenance, text.to_owned(), None);
    }
    for i in status.vrrp.iter().flatten() {
        let last = daemon.transitions.iter().rev().find(|t| t.subject == i.name);
        let (name, since) = (&i.name, last.map(|t| status.ago(t.time)));
        match i.state {
            State::Fault => {
                let why = i.fault.as_deref().unwrap_or("a member of its sync group has failed");
                found.bad(
                    Kind::VrrpFault,
                    format!("VRRP instance {name} is in FAULT state: {why}"),
                    since,
                );
            }
            State::Init | State::Backup if i.master.is_none() => {
                // Otherwise, this host is about to take over.
                found.add(
                    i.switch == Switch::Maintenance && i.state == State::Backup,
                    Kind::VrrpNoMaster,
                    format!("VRRP instance {name} has no known master"),
                    since,
                );
            }
            State::Init | State::Backup | State::Master => {}
        }
        let switched = match i.switch {
            Switch::None | Switch::Maintenance => None,
            Switch::Leaving | Switch::Standby => Some("is in standby; undo with hb_takeover failback"),
            Switch::Takeover => Some("has a raised priority after hb_takeover; undo with hb_standby failback"),
        };
        if let Some(text) = switched {
            found.warning(Kind::VrrpSwitched, format!("VRRP instance {name} {text}"), None);
        }
        // On a backup, such a script may fail on purpose, to steer the election.
        if let (Some(script), State::Master) = (i.failing.first(), i.state) {
            let text = format!("VRRP instance {name} is master, but its script {script} is failing");
            found.bad(Kind::ServiceFailing, text, None);
        }
        if let Some(why) = &i.refused {
            let text = format!("VRRP instance {name} is rejecting the adverts of another router: {why}");
            // Unless this host follows a master, both routers hold the addresses.
            found.add(i.state == State::Master, Kind::VrrpAdverts, text, None);
        }
    }
    for servers in daemon
        .real_servers
        .chunk_by(|a, b| a.virtual_server == b.virtual_server)
    {
        let (name, down) = (
            &servers[0].virtual_server,
            servers.iter().filter(|s| s.up == Some(false)),
        );
        if down.clone().count() == servers.len() {
            found.bad(
                Kind::RealServer,
                format!("virtual server {name} is DOWN: all its real servers have failed"),
                None,
            );
        } else if !servers[0].quorum && down.clone().next().is_some() {
            found.bad(
                Kind::RealServer,
                format!("virtual server {name} has lost its quorum"),
                None,
            );
        }
        for server in down {
            let why = server.why.as_ref().map_or(String::new(), |why| format!(": {why}"));
            found.warning(
                Kind::RealServer,
                format!("real server {} of {name} is down{why}", server.address),
                None,
            );
        }
    }
    found.reported(status, &daemon.reported);
}
