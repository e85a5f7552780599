//! stonith_admin: shows the fencing history and the devices for a node, and fences nodes.

use super::client::Access;
use super::local::Local;
use super::output::{self, Output};
use super::tool::{self, Failure, Outcome, date, flag, long_value, one, unsupported, value, verbose};
use ha_base::ids::JobId;
use ha_base::time::Duration;
use ha_crm_model::agents::protocol::How;
use ha_crm_model::cib::{Cib, Element};
use ha_crm_model::fencing::levels::{Device, Step};
use ha_scripts::agent::Class;
use ha_scripts::fence::Fences;
use ha_scripts::job::{Exit, FenceCommand, FenceVerb};
use ha_sys::poll::{Want, wait};

use clap::{ArgGroup, ArgMatches, Command};
use ha_crm_model::fencing::edits::fenced;
use ha_crm_model::fencing::levels;
use ha_crm_model::fencing::{Fenced, State};
use ha_crm_model::policy::unpack;
use ha_crm_model::protocol::code;
use std::fmt::Write;

const COMMANDS: [&str; 10] = [
    "list-installed",
    "history",
    "last",
    "list",
    "list-registered",
    "metadata",
    "fence",
    "unfence",
    "reboot",
    "confirm",
];
/// Default of `--timeout`, as in Pacemaker.
const USUAL_LIMIT: Duration = Duration::from_secs(120);

fn command() -> Command {
    tool::with_other_help(Command::new("stonith_admin"))
        .about("Fence nodes and show the fencing history")
        .arg(value(
            "history",
            'H',
            "NODE",
            "Show the last successful fencing of NODE, or of all nodes for *; with -V, show every attempt",
        ))
        .arg(value("last", 'h', "NODE", "Show when NODE was last fenced"))
        .arg(value("list", 'l', "NODE", "List the devices that can fence NODE"))
        .arg(flag("list-registered", 'L', "List all devices"))
        .arg(flag("metadata", 'M', "Print the meta-data of the agent given with -a"))
        .arg(value("fence", 'F', "NODE", "Power NODE off"))
        .arg(value("unfence", 'U', "NODE", "Power NODE on"))
        .arg(value("reboot", 'B', "NODE", "Power-cycle NODE"))
        .arg(value(
            "confirm",
            'C',
            "NODE",
            "Confirm that NODE has been powered off manually",
        ))
        .arg(value("agent", 'a', "AGENT", "Select the agent for -M"))
        .arg(flag("cleanup", 'c', "With -H, clear the node's history"))
        .arg(flag("broadcast", 'b', "Ignored; all nodes have the same history"))
        .arg(value(
            "timeout",
            't',
            "SECONDS",
            "Set the fencing timeout [default: 120]",
        ))
        .arg(flag(
            "quiet",
            'q',
            "With -H, print only the time, in seconds since 1970",
        ))
        .arg(flag("list-installed", 'I', "List the installed fence agents"))
        .arg(value("tag", 'T', "TAG", "Record TAG as the requester in the history"))
        .arg(long_value(
            "tolerance",
            "SECONDS",
            "Do nothing if the same action succeeded within this time",
        ))
        .args(
            [
                ("register", 'R'),
                ("deregister", 'D'),
                ("register-level", 'r'),
                ("deregister-level", 'd'),
            ]
            .map(|(name, short)| unsupported(name, short, "use crm configure to create devices and levels")),
        )
        .arg(unsupported("delay", 'y', "set pcmk_delay_base on the device"))
        .arg(unsupported(
            "query",
            'Q',
            "crm_mon shows the result of the device's monitor",
        ))
        .arg(unsupported(
            "list-targets",
            's',
            "--list shows the devices that can fence a node",
        ))
        .arg(unsupported(
            "validate",
            'K',
            "crm configure verify checks the parameters",
        ))
        .args(output::options())
        .arg(verbose())
        .group(ArgGroup::new("command-group").args(COMMANDS).required(true))
}

pub fn run(args: &[String], mut access: Access) -> Outcome {
    tool::run(command(), args, |m, out| stonith(m, &mut access, out))
}

/// How long a device may take to list its hosts.
const LIST_WITHIN: Duration = Duration::from_secs(20);

/// The devices that can fence a node. Those without a host list are asked.
fn devices(cib: &Cib, node: &str) -> Vec<String> {
    let input = unpack::unpack(cib, ha_sys::wall());
    let levels = levels::of(cib, &input, node, How::Off, &mut Vec::new());
    let is_usable = |step: &Step| step.how != How::Hosts || controls(&step.device, node).unwrap_or(step.may_fail);
    let steps = levels.into_iter().filter(|level| level.iter().all(is_usable)).flatten();
    let mut names: Vec<String> = steps.filter(|s| s.how != How::Hosts).map(|s| s.device.rsc).collect();
    names.dedup();
    names
}

/// `None` if the device does not answer.
fn controls(device: &Device, node: &str) -> Option<bool> {
    let spec = crate::lrmd::devices::device(&device.agent.name, device.params.clone().into_iter().collect()).ok()?;
    let command = FenceCommand {
        device: 0,
        title: spec.title(),
        verb: FenceVerb::Hosts,
        node: node.parse().ok(),
        limit: LIST_WITHIN,
    };
    let mut fences = Fences::new(ha_scripts::environment::of_client());
    fences.order(ha_sys::now(), &[spec], JobId(0), command);
    loop {
        if let Some((_, outcome)) = fences.tick(ha_sys::now()).pop() {
            let is_listed = outcome
                .output
                .split_whitespace()
                .any(|host| host.eq_ignore_ascii_case(node));
            return (outcome.exit == Exit::Code(0)).then_some(is_listed);
        }
        let wants: Vec<Want<'_>> = fences.fds().into_iter().map(Want::read).collect();
        wait(&wants, fences.deadline()).ok()?;
    }
}

fn known_node(cib: &Cib, name: &str) -> Result<String, Failure> {
    let node = tool::node_name(cib, name);
    node.map_err(|_| Failure::new(code::NO_SUCH_OBJECT, format!("{name}: no such node")))
}

fn found(list: &[String], out: &mut Output) {
    out.list("fence devices", Some("device"), list);
    let devices = if list.len() == 1 { "device" } else { "devices" };
    let _ = writeln!(out, "{} fence {devices} found", list.len());
}

fn stonith(m: &ArgMatches, access: &mut Access, out: &mut Output) -> Result<u8, Failure> {
    let limit = tool::time(m, "timeout")?.unwrap_or(USUAL_LIMIT);
    if m.get_flag("list-installed") {
        found(&Local::new().agents(Class::Stonith, None), out);
        return Ok(code::OK);
    }
    if let Some(tag) = one(m, "tag") {
        access.program += &format!(".{}", tag.escape_default());
    }
    for (action, how) in [("fence", How::Off), ("unfence", How::On), ("reboot", How::Reboot)] {
        if let Some(node) = one(m, action) {
            if !was_just_done(m, access, node, how)? {
                access.fence(node, how.as_str(), limit)?;
            }
            return Ok(code::OK);
        }
    }
    if let Some(node) = one(m, "history") {
        return history(m, access, node, out);
    }
    if let Some(node) = one(m, "last") {
        let all = access.fenced(None)?;
        let last = all.iter().rfind(|f| f.is_off() && f.node.eq_ignore_ascii_case(node));
        out.xml.extend(last.map(|l| {
            Element::new("last-fenced")
                .with("target", node)
                .with("when", date(l.at))
        }));
        let _ = match last {
            Some(last) => writeln!(out, "Node {node} last fenced at: {}", date(last.at)),
            None => writeln!(out, "Node {node} has never been fenced"),
        };
        return Ok(code::OK);
    }
    if m.get_flag("metadata") {
        let agent = one(m, "agent").ok_or_else(|| Failure::usage("-M needs -a AGENT"))?;
        out.text = access.meta("stonith", "", agent)?;
        out.xml.push(output::with_text(Element::new("metadata"), &out.text));
        return Ok(code::OK);
    }
    let cib = access.cib()?;
    if let Some(node) = one(m, "list") {
        found(&devices(&cib, &known_node(&cib, node)?), out);
    } else if let Some(node) = one(m, "confirm") {
        let node = known_node(&cib, node)?;
        let view = tool::view(&cib);
        if view.input.node(&node).is_some_and(|n| view.input.nodes[n].online) {
            return Err(Failure::new(
                code::UNSAFE,
                format!("{node} is not down: it is a member of the cluster"),
            ));
        }
        access.confirm_down(node.clone(), &fenced(&cib, &node))?;
    } else {
        let resources = cib.section("resources").into_iter().flat_map(|s| s.walk());
        let all = resources.filter(|r| r.name == "primitive" && r.get("class") == Some("stonith"));
        found(&all.map(|r| r.id().to_owned()).collect::<Vec<_>>(), out);
    }
    Ok(code::OK)
}

/// Implements `--tolerance`. A node that has rejoined since no longer counts as fenced.
fn was_just_done(m: &ArgMatches, access: &mut Access, node: &str, how: How) -> Result<bool, Failure> {
    let Some(within) = tool::time(m, "tolerance")? else {
        return Ok(false);
    };
    let last = access
        .fenced(None)?
        .into_iter()
        .rfind(|f| f.node.eq_ignore_ascii_case(node));
    let is_recent = |f: &Fenced| {
        ha_sys::wall()
            .0
            .checked_sub(f.at.0)
            .is_some_and(|age| age < within.as_secs())
    };
    let is_back = how != How::On && access.cluster()?.members.iter().any(|n| n.eq_ignore_ascii_case(node));
    Ok(!is_back && last.is_some_and(|f| f.state == State::Good && f.action == how.as_str() && is_recent(&f)))
}

fn history(m: &ArgMatches, access: &mut Access, node: &str, out: &mut Output) -> Result<u8, Failure> {
    if m.get_flag("cleanup") {
        access.fenced(Some(node))?;
        let _ = writeln!(
            out,
            "cleaning up fencing-history{}",
            if node == "*" {
                String::new()
            } else {
                format!(" for node {node}")
            }
        );
        return Ok(code::OK);
    }
    let every = m.get_count("verbose") > 0;
    let all = access.fenced(None)?;
    let is_meant = |f: &&Fenced| node == "*" || f.node.eq_ignore_ascii_case(node);
    let mut shown: Vec<&Fenced> = all.iter().filter(is_meant).collect();
    // The controld agent searches this list for pending fencing actions.
    out.xml.push(
        Element::new("list")
            .with("name", "events")
            .with("count", shown.len())
            .holding_all(shown.iter().map(|f| f.to_event())),
    );
    if !every {
        shown.retain(|f| f.is_off());
        let newest = |f: &&Fenced| {
            !all.iter()
                .any(|g| g.node == f.node && g.is_off() && g.number > f.number)
        };
        shown.retain(newest);
    }
    if m.get_flag("quiet") {
        let last = shown.iter().map(|f| f.at.0).max().unwrap_or(0);
        let _ = writeln!(out, "{last}");
        return Ok(code::OK);
    }
    for one in &shown {
        let _ = writeln!(out, "{}", one.describe(&date));
    }
    let events = if shown.len() == 1 { "event" } else { "events" };
    let _ = writeln!(out, "{} {events} found", shown.len());
    Ok(code::OK)
}
