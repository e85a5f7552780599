//! crm_simulate: shows what the crm would do with a CIB. It needs no daemon.

use super::client::Access;
use super::output::{self, Format, Output};
use super::tool::{self, Failure, flag, long_flag, one, several, unsupported, value};
use clap::{ArgGroup, ArgMatches, Command};
use ha_base::time::Wall;
use ha_crm_model::cib::{Cib, Element, schema, words};
use ha_crm_model::policy::apply::{self, Outcome};
use ha_crm_model::policy::input::Input;
use ha_crm_model::policy::plan::{Plan, plan};
use ha_crm_model::policy::rules::{iso_text, iso_time};
use ha_crm_model::policy::{graph_xml, show, summary};
use ha_crm_model::protection::{MODE, Mode};
use ha_crm_model::protocol::code;
use ha_crm_model::status::choice::Choice;
use ha_crm_model::status::layout::Options;
use ha_crm_model::status::view::View;
use ha_crm_model::status::{modern, status_xml};

fn command() -> Command {
    Command::new("crm_simulate")
        .about("Simulate the cluster's response to a CIB")
        .arg(value("xml-file", 'x', "FILE", "Read the CIB from FILE"))
        .arg(flag("live-check", 'L', "Use the running cluster's CIB"))
        .arg(flag("xml-pipe", 'p', "Read the CIB from standard input"))
        .group(ArgGroup::new("source").args(["xml-file", "live-check", "xml-pipe"]))
        .arg(flag(
            "simulate",
            'S',
            "Simulate the transition and show the resulting status",
        ))
        .arg(flag(
            "show-scores",
            's',
            "Show the scores of each resource on each node",
        ))
        .arg(flag("run", 'R', "Show the planned actions"))
        .arg(value("save-output", 'O', "FILE", "Write the resulting CIB to FILE"))
        .arg(value("save-input", 'I', "FILE", "Write the input CIB to FILE"))
        .arg(flag(
            "in-place",
            'X',
            "Like -S, and write the resulting CIB to the input file",
        ))
        .arg(value("quorum", 'q', "0|1", "Simulate having (1) or lacking (0) quorum"))
        .arg(value(
            "set-datetime",
            't',
            "TIME",
            "Set the time, as 2026-11-21 08:00:00Z or in seconds since 1970",
        ))
        .arg(several("node-up", 'u', "NODE", "Simulate NODE coming online"))
        .arg(several("node-down", 'd', "NODE", "Simulate a clean shutdown of NODE"))
        .arg(several("node-fail", 'f', "NODE", "Simulate a failure of NODE"))
        .arg(several("ticket-grant", 'g', "TICKET", "Simulate granting TICKET"))
        .arg(several("ticket-revoke", 'r', "TICKET", "Simulate revoking TICKET"))
        .arg(several(
            "ticket-standby",
            'b',
            "TICKET",
            "Simulate putting TICKET in standby",
        ))
        .arg(several("ticket-activate", 'e', "TICKET", "Simulate activating TICKET"))
        .arg(several(
            "op-inject",
            'i',
            "OP",
            "Inject a past result: RESOURCE_OPERATION_MS@NODE=RC",
        ))
        .arg(several(
            "op-fail",
            'F',
            "OP",
            "Make a planned operation fail: RESOURCE_OPERATION_MS@NODE=RC",
        ))
        .arg(flag("show-attrs", 'A', "Show node attributes"))
        .arg(flag("show-failcounts", 'c', "Show fail counts and failed actions"))
        .arg(flag(
            "show-utilization",
            'U',
            "Show each node's total and remaining capacity",
        ))
        .arg(value(
            "save-dotfile",
            'D',
            "FILE",
            "Write the actions and their order to FILE, for Graphviz",
        ))
        .arg(value(
            "save-graph",
            'G',
            "FILE",
            "Write the transition graph to FILE, as XML",
        ))
        .arg(unsupported(
            "all-actions",
            'a',
            "-D shows the actions that are executed",
        ))
        .arg(unsupported("watchdog", 'w', "a watchdog does not count as fencing"))
        .arg(unsupported("profile", 'P', "use time(1) to measure a run"))
        .arg(long_flag("json", "Print JSON"))
        .arg(flag("quiet", 'Q', "Print nothing"))
        .args(output::options())
        .arg(tool::verbose())
}

pub fn run(args: &[String], access: Access) -> tool::Outcome {
    tool::run(command(), args, |m, out| simulate(m, access, out).map(|()| code::OK))
}

fn failed(why: String) -> Failure {
    Failure::new(code::ERROR, why)
}

/// Reads and validates the CIB. Also returns its file name.
fn read(m: &ArgMatches, mut access: Access) -> Result<(Cib, Option<String>), Failure> {
    let cib = match one(m, "xml-file").or(m.get_flag("xml-pipe").then_some("-")) {
        Some(file) => {
            access = Access::file("crm_simulate", file);
            access.cib().map_err(|e| failed(e.to_string()))?
        }
        None if m.get_flag("live-check") || access.path().is_some() => access.cib()?,
        None => {
            return Err(Failure::usage(
                "no CIB given; use -L for the cluster's, -x FILE or -p for standard input",
            ));
        }
    };
    let file = access.path().map(|p| p.display().to_string());
    super::admin::check_root(cib.root())?;
    if let Some(file) = &file
        && cib.root().get("validate-with").is_some_and(|s| s != "none")
        && let Some(fault) = schema::check(&cib).first()
    {
        return Err(Failure::new(code::INVALID, format!("{file}:{fault}")));
    }
    Ok((cib, file.filter(|f| f != "-")))
}

fn simulate(m: &ArgMatches, access: Access, out: &mut Output) -> Result<(), Failure> {
    let is = |name: &str| m.get_flag(name);
    let (cib, file) = read(m, access)?;
    let in_place = is("in-place")
        .then(|| {
            file.as_deref()
                .ok_or_else(|| Failure::usage("-X requires an input file; use -x"))
        })
        .transpose()?;
    let now = ha_sys::wall();
    let cib = changed(m, cib, now).map_err(failed)?;
    let save = |file: &str, text: String| std::fs::write(file, text).map_err(|e| failed(format!("{file}: {e}")));
    if let Some(file) = one(m, "save-input") {
        save(file, cib.root().to_indented())?;
    }
    let view = View::new(&cib, now);
    let plan = plan(&view.input, &view.state);
    if let Some(file) = one(m, "save-dotfile") {
        save(file, summary::dot(&view.input, &plan))?;
    }
    if let Some(file) = one(m, "save-graph") {
        save(file, graph_xml::graph(&view.input, &plan).to_indented())?;
    }
    let outcomes = outcomes(m, "op-fail").map_err(failed)?;
    // Simulating the outcome takes as long as planning, so do it only on request.
    let simulate = is("simulate") || is("in-place");
    let after =
        (simulate || m.contains_id("save-output")).then(|| apply::apply_failing(&cib, &view.input, &plan, &outcomes));
    for file in one(m, "save-output").into_iter().chain(in_place) {
        save(
            file,
            after
                .as_ref()
                .expect("the result is computed whenever it is to be saved")
                .root()
                .to_indented(),
        )?;
    }
    match (is("quiet"), is("json")) {
        (true, _) => {}
        (false, true) => out.line(summary::json(&view.input, &plan)),
        (false, false) => report(
            m,
            &view,
            &plan,
            after.as_ref().filter(|_| simulate).map(|a| View::new(a, now)),
            out,
        )?,
    }
    // The process is about to exit, so let the kernel free all this memory at once.
    std::mem::forget((view, plan));
    std::mem::forget(cib);
    Ok(())
}

fn report(
    m: &ArgMatches,
    view: &View<'_>,
    plan: &Plan,
    then: Option<View<'_>>,
    out: &mut Output,
) -> Result<(), Failure> {
    let (is, View { cib, input, state, .. }) = (|name: &str| m.get_flag(name), view);
    let mut choice = Choice::of(Options {
        inactive: true,
        no_header: true,
        attributes: is("show-attrs"),
        ..Options::default()
    });
    choice
        .change("failures,failcounts", is("show-failcounts"))
        .map_err(failed)?;
    let (xml, now) = (out.format == Format::Xml, input.settings.now);
    let status = |view: &View<'_>, title: &str, name: &str, out: &mut Output| match xml {
        true => out
            .xml
            .push(Element::new(name).holding_all(status_xml::status(view, &choice, &[], now, &tool::date).children)),
        false => {
            let shown = view.cib.for_display();
            let view = &View::new(&shown, now);
            let lists: Vec<String> = modern::sections(view, &choice, &[], now, &tool::date)
                .iter()
                .map(|s| show::nested(s))
                .collect();
            out.text += &format!("{title}:\n{}", lists.join("\n"));
        }
    };
    let date = cib
        .root()
        .get("execution-date")
        .filter(|_| !m.contains_id("set-datetime"));
    if let Some(date) = date.and_then(|v| v.parse().ok()) {
        out.line(format!(
            "Using the original execution date of: {}",
            iso_text(Wall(date))
        ));
    }
    status(view, "Current cluster status", "cluster_status", out);
    if xml && (is("show-scores") || is("show-utilization")) {
        return Err(Failure::usage(
            "-s and -U support only text output; omit --output-as=xml",
        ));
    }
    if is("show-scores") {
        out.text += &format!("\nAllocation scores:\n{}", summary::scores(input, plan));
    }
    if is("show-utilization") {
        out.text += &format!("\n{}", utilization(input, plan));
    }
    if is("run") || then.is_some() || is("show-scores") {
        out.text += &format!("\nTransition Summary:\n{}", summary::transition(input, state, plan));
        out.xml.extend(xml.then(|| summary::transition_xml(input, state, plan)));
    }
    if let Some(then) = then {
        out.text += &format!("\nExecuting Cluster Transition:\n{}\n", summary::actions(input, plan));
        out.xml.extend(xml.then(|| summary::actions_xml(input, plan)));
        status(&then, "Revised Cluster Status", "revised_cluster_status", out);
    }
    out.warnings
        .extend(plan.complaints.iter().map(|c| format!("crm_simulate: {c}\n")));
    Ok(())
}

fn utilization(input: &Input, plan: &Plan) -> String {
    let mut lines = Vec::new();
    for (word, planned) in [("Original", false), ("Remaining", true)] {
        for (n, node) in input.nodes.indexed() {
            let here = input
                .resources
                .indices()
                .filter(|r| planned && plan.places.node[*r] == Some(n) && input.primitive(*r).is_some());
            let left = |(name, all): (&String, &i64)| {
                let taken = here.clone().filter_map(|r| input.resources[r].utilization.get(name));
                format!(" {name}={}", taken.fold(*all, |left, used| left.saturating_sub(*used)))
            };
            lines.push(format!(
                "{word}: {} capacity:{}",
                node.uname,
                node.capacity.iter().map(left).collect::<String>()
            ));
        }
    }
    modern::list("Utilization Information", lines)
}

fn outcomes(matches: &ArgMatches, name: &str) -> Result<Vec<Outcome>, String> {
    let words = matches.get_many::<String>(name).into_iter().flatten();
    words.map(|w| w.parse().map_err(|e| format!("--{name}: {e}"))).collect()
}

/// The CIB with the changes requested by the options.
fn changed(matches: &ArgMatches, cib: Cib, now: Wall) -> Result<Cib, String> {
    let one = |name: &str| matches.get_one::<String>(name);
    let changes = ["quorum", "set-datetime", "op-inject"];
    let others = NODES
        .iter()
        .map(|(name, _)| name)
        .chain(TICKETS.iter().map(|(name, ..)| name));
    if !changes.iter().chain(others).any(|name| matches.contains_id(name)) {
        return Ok(cib);
    }
    let mut root = cib.root().clone();
    if let Some(quorum) = one("quorum") {
        let yes =
            words::truth(quorum).ok_or_else(|| format!("--quorum: invalid value \"{quorum}\" (expected 1 or 0)"))?;
        root.set("have-quorum", u8::from(yes));
        if View::new(&cib, Wall(0)).input.settings.is_protected {
            root.set(MODE, if yes { Mode::Full } else { Mode::Stop }.as_str());
        }
    }
    if let Some(date) = one("set-datetime") {
        let time = date.parse().ok().map(Wall).or_else(|| iso_time(date));
        let time = time
            .ok_or_else(|| format!("--set-datetime: invalid time \"{date}\" (expected e.g. 2026-11-21 08:00:00Z)"))?;
        root.set("execution-date", time.0);
    }
    for (name, what, value) in TICKETS {
        for ticket in matches.get_many::<String>(name).into_iter().flatten() {
            set_ticket(&mut root, ticket, what, value);
        }
    }
    for node in tool::all(matches, "node-up") {
        let nodes = root.child_or_new("configuration").child_or_new("nodes");
        if super::changes::attributes::node(&cib, node).is_none() && nodes.children.iter().all(|n| n.id() != node) {
            nodes
                .children
                .push(Element::new("node").with("id", node).with("uname", node));
        }
    }
    let cib = Cib::from_element(root.clone()).map_err(|e| e.to_string())?;
    let check = View::new(&cib, now);
    for (name, words) in NODES {
        for node in matches.get_many::<String>(name).into_iter().flatten() {
            let n = check
                .input
                .node(node)
                .ok_or_else(|| format!("--{name}: node {node} is not in this CIB"))?;
            set_node(&mut root, &check.input.nodes[n].id, &check.input.nodes[n].uname, *words);
        }
    }
    for outcome in outcomes(matches, "op-inject")? {
        if check.input.node(&outcome.node).is_none() || check.input.resource(&outcome.rsc).is_none() {
            return Err(format!(
                "--op-inject: {}@{}: no such resource or node",
                outcome.rsc, outcome.node
            ));
        }
        apply::inject(&mut root, &check.input, &outcome);
    }
    Cib::from_element(root).map_err(|e| e.to_string())
}

/// The node state that each option sets: in_ccm, crmd, join and expected.
const NODES: &[(&str, [&str; 4])] = &[
    ("node-up", ["true", "online", "member", "member"]),
    ("node-down", ["false", "offline", "down", "down"]),
    ("node-fail", ["false", "offline", "down", "member"]),
];

/// The ticket attribute that each option sets.
const TICKETS: &[(&str, &str, &str)] = &[
    ("ticket-grant", "granted", "true"),
    ("ticket-revoke", "granted", "false"),
    ("ticket-standby", "standby", "true"),
    ("ticket-activate", "standby", "false"),
];

fn set_ticket(root: &mut Element, ticket: &str, what: &str, value: &str) {
    let tickets = root.child_or_new("status").child_or_new("tickets");
    let at = tickets
        .children
        .iter()
        .position(|t| t.id() == ticket)
        .unwrap_or_else(|| {
            tickets.children.push(Element::new("ticket_state").with("id", ticket));
            tickets.children.len() - 1
        });
    tickets.children[at].set(what, value);
}

fn set_node(root: &mut Element, id: &str, uname: &str, words: [&str; 4]) {
    let status = root.child_or_new("status");
    let at = status.children.iter().position(|e| e.id() == id).unwrap_or_else(|| {
        status
            .children
            .push(Element::new("node_state").with("id", id).with("uname", uname));
        status.children.len() - 1
    });
    let state = &mut status.children[at];
    for (name, value) in ["in_ccm", "crmd", "join", "expected"].iter().zip(words) {
        state.set(name, value);
    }
    if words[3] == "down" {
        // The node has left cleanly, so it runs no resources.
        state.children.clear();
    }
}
