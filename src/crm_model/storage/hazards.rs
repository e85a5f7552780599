//! The settings that are dangerous with a cluster file system, for crm_verify and the status.

use super::corosync::Corosync;
use super::dlm;
use crate::agents::protocol::How;
use crate::fencing::levels;
use crate::fencing::race::priority_delay;
use crate::policy::input::Primitive;
use crate::status::view::View;
use ha_base::time::Duration;

const O2CB_IDLE_TIMEOUT_MS: u64 = 30_000;
/// The time that a fence device is assumed to need until the node is off.
const DEVICE_TIME: Duration = Duration::from_secs(10);
/// Shorter delays do not separate two fencings, even with a fast device.
const LEAST_HEAD_START: Duration = Duration::from_secs(1);
const LEAST_RANDOM_DELAY: Duration = Duration::from_secs(5);

/// The settings of the running heartbeat.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Heartbeat {
    pub nodes: Vec<String>,
    pub deadtime: Duration,
    /// The time after which the quorum protocol considers a lost node fenced, if the protocol is on.
    pub quorum_delay: Option<Duration>,
}

/// The settings of one node that are not in the CIB.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Host {
    pub heartbeat: Heartbeat,
    /// corosync.conf after [`Corosync::match_names`], or why it cannot be used.
    pub corosync: Result<Corosync, String>,
    pub dlm_conf: String,
    pub is_dlm_started_at_boot: bool,
    /// The path of our dlm_stonith.
    pub helper: String,
    /// The path and text of o2cb's settings.
    pub o2cb: (String, String),
}

fn primitives<'a>(view: &'a View<'_>) -> impl Iterator<Item = &'a Primitive> {
    let configured = view.input.resources.indexed().filter(|(_, rsc)| !rsc.orphan);
    configured.filter_map(|(r, _)| view.input.primitive(r))
}

fn parameter<'a>(primitive: &'a Primitive, name: &str) -> &'a str {
    primitive.params.get(name).map_or("", |value| value)
}

/// What a resource depends on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Need {
    Dlm,
    O2cb,
    /// OCFS2 works with both.
    Either,
}

fn need(p: &Primitive) -> Option<Need> {
    match (p.kind.trim_end_matches(".service"), parameter(p, "fstype")) {
        ("Filesystem", _) if parameter(p, "options").contains("lock_nolock") => None,
        ("controld" | "dlm" | "lvmlockd" | "clvm", _) | ("Filesystem", "gfs2") => Some(Need::Dlm),
        // The OCF agent of that name selects the DLM.
        ("o2cb", _) if p.class != "ocf" => Some(Need::O2cb),
        ("Filesystem", "ocfs2") => Some(Need::Either),
        _ => None,
    }
}

pub fn needs_lock_manager(view: &View<'_>) -> bool {
    primitives(view).any(|p| need(p).is_some())
}

/// Describes each dangerous setting and its remedy. Without `host`, only the CIB is checked.
pub fn hazards(view: &View<'_>, host: Option<&Host>) -> Vec<String> {
    let mut out = Vec::new();
    if !needs_lock_manager(view) {
        return out;
    }
    let needs = |what| primitives(view).any(|p| need(p) == Some(what));
    let has_o2cb = needs(Need::O2cb)
        || (needs(Need::Either) && host.is_some_and(|host| setting(&host.o2cb.1, "O2CB_ENABLED") == Some("true")));
    let has_dlm = needs(Need::Dlm) || (!has_o2cb && host.is_some_and(|host| host.is_dlm_started_at_boot));
    let nodes: Vec<_> = view
        .members()
        .map(|(_, n)| (&*n.uname, fencing_delay(view, &n.uname)))
        .collect();
    check_fencing(view, has_dlm, &nodes, &mut out);
    if has_dlm {
        check_dlm_controld(view, host, &mut out);
    }
    if let Some(host) = host.filter(|_| has_dlm) {
        check_corosync(host, &mut out);
    }
    if let Some(host) = host.filter(|_| has_o2cb || !has_dlm) {
        let longest = nodes.iter().filter_map(|(_, delay)| Some(delay.as_ref()?.1)).max();
        check_o2cb(
            host,
            longest.unwrap_or_default().saturating_add(priority_delay(view.cib)),
            &mut out,
        );
    }
    out
}

/// The shortest and the longest delay of a fencing.
type Delay = (Duration, Duration);

/// The delay of the first device that is tried for a node, or `None` if there is no device.
fn fencing_delay(view: &View<'_>, node: &str) -> Option<Delay> {
    let levels = levels::of(view.cib, &view.input, node, How::Off, &mut Vec::new());
    let device = &levels.front()?.iter().find(|step| step.how == How::Off)?.device;
    Some(device.delay_range(node))
}

fn check_fencing(view: &View<'_>, has_dlm: bool, nodes: &[(&str, Option<Delay>)], out: &mut Vec<String>) {
    let settings = &view.input.settings;
    // Neither a witness nor priorities can decide when only corosync's connection has failed.
    let (is_decided, harm) = match has_dlm {
        false if settings.is_protected => return,
        false => (
            !priority_delay(view.cib).is_zero(),
            "OCFS2 has no fencing, so a resource can run twice",
        ),
        true => (
            false,
            "the DLM has no fencing, so a failure can block its file systems on all nodes",
        ),
    };
    if !settings.stonith {
        out.push(format!("{harm}; configure a fence device and set stonith-enabled=true"));
    } else if let Some((node, _)) = nodes.iter().find(|(_, delay)| delay.is_none()) {
        out.push(format!("{harm}; configure a fence device for {node}"));
    } else if let [(first, Some(one)), (second, Some(other))] = nodes
        && one.0.abs_diff(other.0) < LEAST_HEAD_START
        && (one.1 - one.0).max(other.1 - other.0) < LEAST_RANDOM_DELAY
        && !is_decided
    {
        out.push(format!(
            "{first} and {second} can fence each other at the same time, because no fencing delay separates them; \
             set pcmk_delay_base=\"{first}:15s;{second}:0\" on the fence devices"
        ));
    }
}

fn check_corosync(host: &Host, out: &mut Vec<String>) {
    let Heartbeat { nodes, deadtime, .. } = &host.heartbeat;
    let corosync = match &host.corosync {
        Ok(corosync) => corosync,
        Err(why) => return out.push(format!("{why}; the DLM needs this file, as described in hb_storage(7)")),
    };
    let lacks_id = corosync.members.iter().any(|member| member.id.is_none());
    if lacks_id || corosync.members.len() != nodes.len() || nodes.iter().any(|node| corosync.count(node) != 1) {
        let names: Vec<&str> = corosync.members.iter().map(|member| &*member.name).collect();
        out.push(format!(
            "the node lists of corosync.conf ({}) and ha.cf ({}) do not match, so the DLM cannot have every node \
             fenced; list exactly the nodes of ha.cf in corosync.conf, each with its name and nodeid",
            names.join(" "),
            nodes.join(" ")
        ));
    }
    if corosync.detection_time() >= *deadtime {
        out.push(format!(
            "corosync needs {} ms (token + consensus) to detect a failure, but deadtime is {} ms, so resources would \
             fail over to a blocked file system; lower token in corosync.conf or raise deadtime in ha.cf",
            corosync.detection_time().as_millis(),
            deadtime.as_millis()
        ));
    }
    if corosync.members.len() == 2 && !corosync.has_two_node_quorum {
        let text = "corosync loses quorum when one of its two nodes fails, which blocks the DLM; \
                    add \"two_node: 1\" to the quorum section of corosync.conf";
        out.push(text.to_owned());
    }
}

/// The value in the last line of the form `NAME=VALUE` or `NAME VALUE`.
fn setting<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().rev().find_map(|line| {
        let words = line.split(['=', ' ', '\t', '"', '\'']);
        let mut words = words.filter(|word| !["", "export"].contains(word));
        words.next().filter(|first| *first == name).and(words.next())
    })
}

fn check_dlm_controld(view: &View<'_>, host: Option<&Host>, out: &mut Vec<String>) {
    let conf = |name| setting(&host?.dlm_conf, name);
    let disables_fencing = |p: &Primitive| {
        let args = parameter(p, "args").replace([' ', '='], "");
        p.kind == "controld" && (args.contains("-f0") || args.contains("--enable_fencing0"))
    };
    if conf("enable_fencing") == Some("0") || primitives(view).any(disables_fencing) {
        let text = "the DLM does not wait for fencing, so a network failure can corrupt its file systems; \
                    remove enable_fencing=0 from dlm.conf and -f 0 from the args of controld";
        out.push(text.to_owned());
    }
    let Some(host) = host.filter(|_| conf("device").is_none()) else {
        return;
    };
    // Only a daemon that an agent has started finds our helper in its PATH.
    let uses_other_helper = match conf("fence_all") {
        None | Some("dlm_stonith") => host.is_dlm_started_at_boot || !dlm::is_a_resource(&view.input),
        Some(path) => path != host.helper && !path.contains("fence_"),
    };
    if uses_other_helper {
        out.push(format!(
            "dlm_controld does not use this cluster's fencing, so a failure can block or corrupt its file systems; \
             put \"fence_all {}\" into /etc/dlm/dlm.conf and restart dlm_controld",
            host.helper
        ));
    }
}

/// In a partition, o2cb resets the node with the higher number, unless the other one goes off within the idle timeout.
fn check_o2cb(host: &Host, delay: Duration, out: &mut Vec<String>) {
    let (path, text) = &host.o2cb;
    let idle = setting(text, "O2CB_IDLE_TIMEOUT_MS").and_then(|ms| ms.parse().ok());
    let idle = idle.unwrap_or(O2CB_IDLE_TIMEOUT_MS);
    let by_device = host
        .heartbeat
        .deadtime
        .saturating_add(delay)
        .saturating_add(DEVICE_TIME);
    let needed = host.heartbeat.quorum_delay.unwrap_or(by_device).as_millis();
    if u128::from(idle) <= needed {
        out.push(format!(
            "o2cb's idle timeout of {idle} ms can expire before a node is fenced, so a network failure can reset both \
             nodes; set O2CB_IDLE_TIMEOUT_MS to more than {needed} in {path} on every node"
        ));
    }
}
