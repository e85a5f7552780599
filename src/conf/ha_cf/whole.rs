//! Checks that need the whole file: consistency between values, the local node's entry, and the order of lines.

use super::draft::Draft;
use super::whole_line::CLIENT_PATIENCE;
use super::{AutoFailback, Autojoin, ClientLine, HaCf, MediumKind, MediumSpec, NodeKind, NodeSpec, fencing};
use crate::hostcache::MAX_NODES;
use crate::{Complaints, access};
use ha_base::ids::NodeName;
use ha_base::time::Duration;

/// The network may take this long to come up after a boot. heartbeat 3.0.6 also warns about a shorter initdead.
const SHORT_INITDEAD: Duration = Duration::from_secs(10);
/// Timers of this length were probably meant as milliseconds.
const LONG_DEADTIME: Duration = Duration::from_secs(500);
const LONG_INITDEAD: Duration = Duration::from_secs(5000);

/// How long to wait for crmd, which exits after stopping its node's resources. Its own `shutdown-escalation` timeout
/// expires first.
const CRMD_PATIENCE: Duration = Duration::from_secs(30 * 60);

pub(super) fn finish(mut draft: Draft, me: &NodeName, bad: &mut Complaints) -> HaCf {
    times(&mut draft, bad);
    joining(&mut draft, me);
    nodes(&draft, me, bad);
    media(&draft, bad);
    failback(&mut draft, bad);
    logs(&draft, bad);
    takeovers(&mut draft, bad);
    draft.cf.quorum = super::quorum::finish(&draft, bad);
    let mut cf = draft.cf;
    if cf.crm {
        let line = draft.seen.get("crm").or(draft.seen.get("pacemaker"));
        cf.clients.extend(crm(line.copied().unwrap_or(0)));
    }
    cf.apiauth = access::with_defaults(std::mem::take(&mut cf.apiauth));
    cf.has_fencing = !draft.fencing.is_empty();
    cf.fencing_has_delay = fencing::has_delay(&draft.fencing);
    cf.fencing = fencing::devices(draft.fencing, me, bad);
    cf.parameters = draft.parameters.into_iter().collect();
    cf
}

/// Returns implicit `respawn` lines for the crm daemons. They come after all other lines, so they are stopped first.
fn crm(line: usize) -> impl Iterator<Item = ClientLine> {
    let program = move |(user, path, patience): (&str, &str, Duration)| ClientLine {
        failfast: false,
        user: user.to_owned(),
        program: path.into(),
        args: Vec::new(),
        line,
        patience,
    };
    let all = [
        ("root", "/usr/lib/heartbeat/lrmd", CLIENT_PATIENCE),
        (access::OWN_USER, "/usr/lib/heartbeat/crmd", CRMD_PATIENCE),
    ];
    all.into_iter().map(program)
}

/// Sets the default for `isolated_takeover`. With ping nodes, a node that can reach nothing assumes that it is
/// isolated.
fn takeovers(draft: &mut Draft, bad: &mut Complaints) {
    let pings = draft.cf.nodes.iter().any(|n| n.kind == NodeKind::Ping);
    draft.cf.isolated_takeover = draft.isolated_takeover.unwrap_or(!pings);
    draft.cf.serves_without_carrier = draft.isolated_takeover == Some(true);
    if draft.isolated_takeover == Some(false) && !pings {
        bad.warn(
            draft.seen.get("isolated_takeover").copied().unwrap_or(0),
            "isolated_takeover off has no effect without ping nodes; add `ping ADDRESS`, for example with the router's address"
                .to_owned(),
        );
    }
    let word = if draft.cf.isolated_takeover { "on" } else { "off" };
    let shown = draft.parameters.entry("isolated_takeover".to_owned());
    shown.or_insert_with(|| word.to_owned());
    if draft.cf.tickle && draft.cf.media.iter().all(|m| m.is_serial() || m.is_ping()) {
        bad.warn(
            draft.seen.get("tickle").copied().unwrap_or(0),
            "tickle: the connection list is not sent over serial lines, and no other medium is configured".to_owned(),
        );
    }
}

fn written(t: Duration) -> String {
    format!("{}ms", t.as_millis())
}

/// The heartbeat 3.0.6 default: deadtime if that is over 10 s, 12 s if it is under 6 s, and twice deadtime otherwise.
fn default_initdead(deadtime: Duration) -> Duration {
    if deadtime > Duration::from_secs(10) {
        deadtime
    } else if deadtime < Duration::from_secs(6) {
        Duration::from_secs(12)
    } else {
        deadtime * 2
    }
}

fn times(draft: &mut Draft, bad: &mut Complaints) {
    let (keepalive, deadtime) = (draft.cf.keepalive, draft.cf.deadtime);
    draft.cf.warntime = draft.warntime.unwrap_or(deadtime / 2);
    draft.cf.initdead = draft.initdead.unwrap_or_else(|| default_initdead(deadtime));
    draft.cf.deadping = draft.deadping.unwrap_or(deadtime);
    let computed = [
        ("warntime", draft.cf.warntime),
        ("initdead", draft.cf.initdead),
        ("deadping", draft.cf.deadping),
    ];
    for (name, value) in computed {
        draft
            .parameters
            .entry(name.to_owned())
            .or_insert_with(|| written(value));
    }
    let draft = &*draft;
    let known = |names: &[&str]| names.iter().all(|n| !draft.refused.contains(n));
    let line = |names: &[&str]| names.iter().find_map(|n| draft.seen.get(n)).copied().unwrap_or(0);
    let (warntime, initdead, deadping) = (draft.cf.warntime, draft.cf.initdead, draft.cf.deadping);
    if known(&["keepalive", "deadtime"]) && deadtime <= keepalive * 2 {
        bad.error(
            line(&["deadtime", "keepalive"]),
            format!(
                "deadtime: {} is too short for a keepalive of {}: one lost heartbeat would cause a failover; use more than {}",
                written(deadtime),
                written(keepalive),
                written(keepalive * 2)
            ),
        );
    }
    if draft.deadping.is_some() && known(&["keepalive", "deadping"]) && deadping <= keepalive * 2 {
        bad.error(
            line(&["deadping"]),
            format!(
                "deadping: {} is too short for a keepalive of {}; use more than {}",
                written(deadping),
                written(keepalive),
                written(keepalive * 2)
            ),
        );
    }
    if known(&["initdead", "deadtime"]) && initdead < deadtime {
        bad.error(
            line(&["initdead"]),
            format!(
                "initdead: {} is shorter than deadtime ({}); use at least deadtime, preferably twice that",
                written(initdead),
                written(deadtime)
            ),
        );
    } else if draft.initdead.is_some() && known(&["initdead"]) && initdead < SHORT_INITDEAD {
        bad.warn(
            line(&["initdead"]),
            format!(
                "initdead: {} is short: if the network is slow to come up after a boot, this node will take over its \
                 peer's resources; use at least 10",
                written(initdead)
            ),
        );
    }
    for (name, time, most) in [
        ("deadtime", deadtime, LONG_DEADTIME),
        ("deadping", deadping, LONG_DEADTIME),
        ("initdead", initdead, LONG_INITDEAD),
    ] {
        if line(&[name]) > 0 && known(&[name]) && time >= most {
            let minutes = time.as_secs() / 60;
            let number = draft
                .parameters
                .get(name)
                .map_or("", |word| word.trim_end_matches(char::is_alphabetic));
            let message = format!(
                "{name}: a takeover would have to wait {minutes} minutes; if you meant milliseconds, write {number}ms"
            );
            bad.warn(line(&[name]), message);
        }
    }
    if draft.warntime.is_some() && known(&["warntime", "deadtime"]) && warntime >= deadtime {
        bad.warn(
            line(&["warntime"]),
            format!(
                "warntime: {} is not below deadtime ({}), so late heartbeats are never reported; use about half of deadtime",
                written(warntime),
                written(deadtime)
            ),
        );
    } else if draft.warntime.is_some() && known(&["warntime", "keepalive"]) && warntime <= keepalive {
        bad.warn(
            line(&["warntime"]),
            format!(
                "warntime: {} is not above keepalive ({}), so every heartbeat would be late; increase it",
                written(warntime),
                written(keepalive)
            ),
        );
    }
}

/// With `autojoin any`, adds the local node if it has no `node` line.
fn joining(draft: &mut Draft, me: &NodeName) {
    draft.cf.autojoin_line = draft.seen.get("autojoin").copied().unwrap_or(0);
    if draft.cf.autojoin == Autojoin::Any && !draft.cf.nodes.iter().any(|n| n.name == *me) {
        draft.cf.nodes.push(NodeSpec {
            name: me.clone(),
            kind: NodeKind::Normal,
            line: 0,
        });
    }
}

fn nodes(draft: &Draft, me: &NodeName, bad: &mut Complaints) {
    let normal: Vec<&NodeName> = draft.cf.normal_nodes().collect();
    if normal.is_empty() {
        if !draft.refused.contains("node") {
            bad.error(
                0,
                format!("no nodes are configured; add `node {me}` and a node line for the peer"),
            );
        }
        return;
    }
    if normal.len() > MAX_NODES {
        bad.error(
            0,
            format!("{} nodes are configured, but the maximum is {MAX_NODES}", normal.len()),
        );
    }
    if normal.contains(&me) {
        return;
    }
    let names: Vec<&str> = normal.iter().map(|n| n.as_str()).collect();
    let short = |name: &str| name.split('.').next().unwrap_or(name).to_owned();
    let hint = match normal.iter().find(|n| short(n.as_str()) == short(me.as_str())) {
        Some(near) => format!("{near} and {me} are different names; "),
        None => String::new(),
    };
    let line = draft
        .cf
        .nodes
        .iter()
        .find(|n| n.kind == NodeKind::Normal)
        .map_or(0, |n| n.line);
    bad.error(
        line,
        format!(
            "this node is called {me} (uname -n), but the file lists {}; {hint}add `node {me}`, or put the \
             configured name in /etc/ha.d/nodeinfo",
            names.join(", ").escape_debug()
        ),
    );
}

fn media(draft: &Draft, bad: &mut Complaints) {
    let kinds = ["bcast", "udp", "ucast", "mcast", "ucast6", "mcast6", "serial"];
    if draft.cf.media.iter().all(MediumSpec::is_ping) && kinds.iter().all(|k| !draft.refused.contains(k)) {
        let text = if draft.foreign_medium {
            "no supported medium is configured; add a line such as `bcast eth0`, `ucast eth0 ADDRESS` or `serial /dev/ttyS0`"
        } else {
            "no medium is configured; add a line such as `bcast eth0`, `ucast eth0 ADDRESS` or `serial /dev/ttyS0`"
        };
        bad.error(0, text);
    }
    // As in heartbeat 3.0.6, these values apply only to later lines. Warn if that affects a medium.
    for medium in &draft.cf.media {
        let (name, now, then) = match medium.kind {
            MediumKind::Serial { baud, .. } => ("baud", draft.baud, baud),
            MediumKind::Mcast { .. } | MediumKind::Mcast6 { .. } | MediumKind::Ping { .. } => continue,
            MediumKind::Bcast { .. } | MediumKind::Ucast { .. } | MediumKind::Ucast6 { .. } => {
                ("udpport", u32::from(draft.port), u32::from(medium.port))
            }
        };
        if now == then || draft.refused.contains(name) {
            continue;
        }
        let line = draft.seen.get(name).copied().unwrap_or(0);
        bad.risk(
            medium.line,
            format!(
                "{} {}: uses {name} {then}, because `{name} {now}` comes later (line {line}); move that line above this one",
                medium.medium(),
                medium.link()
            ),
        );
    }
}

fn failback(draft: &mut Draft, bad: &mut Complaints) {
    let auto = draft.seen.get("auto_failback").copied();
    if let (Some(nice), Some(&line)) = (draft.nice_failback, draft.seen.get("nice_failback")) {
        let (mode, word) = if nice {
            (AutoFailback::Off, "off")
        } else {
            (AutoFailback::Legacy, "legacy")
        };
        match auto {
            Some(other) => bad.warn(
                line,
                format!("nice_failback: obsolete, and overridden by auto_failback on line {other}; remove this line"),
            ),
            None => {
                draft.cf.auto_failback = mode;
                draft.parameters.insert("auto_failback".to_owned(), word.to_owned());
                bad.warn(
                    line,
                    format!(
                        "nice_failback: obsolete; replace it with `auto_failback {word}`, which is assumed here \
                         (heartbeat 3.0.6 would assume legacy)"
                    ),
                );
            }
        }
    } else if auto.is_none()
        && !draft.cf.crm
        && !draft.refused.contains("auto_failback")
        && !draft.refused.contains("nice_failback")
    {
        bad.warn(
            0,
            "auto_failback is not set, so legacy is used; set `auto_failback on` (groups fail back when their \
             preferred node returns) or `auto_failback off` (groups stay where they are)",
        );
    }
}

fn logs(draft: &Draft, bad: &mut Complaints) {
    let cf = &draft.cf;
    let refused = ["logfile", "debugfile", "logfacility"]
        .iter()
        .any(|n| draft.refused.contains(n));
    if refused || cf.logfile.is_some() || cf.debugfile.is_some() || cf.logfacility.is_some() {
        return;
    }
    if draft.use_logd == Some(false) {
        bad.error(
            draft.seen.get("use_logd").copied().unwrap_or(0),
            "use_logd: off, and no other log is configured; add `logfacility local0` or `logfile /var/log/ha-log`",
        );
    }
}
