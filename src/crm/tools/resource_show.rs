//! The output of crm_resource, in the layouts of Pacemaker 2.1.5. The list is crm_mon's, without the nodes.

use super::changes::attributes;
use super::output::{Output, with_text};
use super::tool::date;
use ha_crm_model::cib::Element;
use ha_crm_model::policy::history::Entry;
use ha_crm_model::policy::input::{NodeIndex, ResourceIndex, Role, Shape, Target};
use ha_crm_model::policy::show;
use ha_crm_model::status::choice::Choice;
use ha_crm_model::status::layout::{Options, resource};
use ha_crm_model::status::summary::{by_history, lrm_resources};
use ha_crm_model::status::view::View;
use ha_crm_model::status::{status_xml, why, words};
use std::collections::BTreeSet;
use std::fmt::Write;

/// `-L`
pub fn list(view: &View<'_>, out: &mut Output) {
    let options = Options {
        no_nodes: true,
        inactive: true,
        ..Options::default()
    };
    if !out.is_classic() {
        let choice = Choice::of(options);
        out.text = show::resource_list(&view.input, &view.state, &choice.shown);
        return out.xml.push(status_xml::resources(view, &choice));
    }
    for r in view.input.tops.iter().filter(|r| view.is_shown(**r)) {
        resource(view, *r, " ", options, &mut out.text);
    }
    if out.text.is_empty() {
        out.line("NO resources configured");
    }
}

/// `-l`
pub fn raw(view: &View<'_>, out: &mut Output) {
    let all = view.input.tops.iter().flat_map(|t| view.input.primitives(*t));
    let names: Vec<String> = all
        .filter(|r| view.is_shown(*r))
        .map(|r| view.input.resources[r].id.clone())
        .collect();
    out.list("resource names", Some("resource"), &names);
}

/// The nodes on which a resource is active, with its role. For a group, the first running member on each node counts.
pub fn places(view: &View<'_>, id: &str) -> Vec<(NodeIndex, Role)> {
    let Some(r) = view.input.resource(id) else {
        return Vec::new();
    };
    let instances = match (&view.input.resources[r].shape, view.input.clone_of(r)) {
        (Shape::Clone(clones), _) => clones.instances.clone(),
        // An instance name without a number means all instances.
        (Shape::Primitive(_), Some((_, clones))) if !clones.unique && !id.contains(':') => {
            let plain = &view.input.resources[r].plain;
            let all = clones.instances.iter().flat_map(|i| view.input.primitives(*i));
            all.filter(|p| view.input.resources[*p].plain == *plain).collect()
        }
        (Shape::Primitive(_) | Shape::Group(_), _) => vec![r],
    };
    let mut all: Vec<(NodeIndex, Role)> = Vec::new();
    for part in instances.into_iter().flat_map(|i| view.input.primitives(i)) {
        for n in view.state.running_on(part) {
            if !all.iter().any(|(m, _)| *m == n) {
                all.push((n, view.state.role(part, n)));
            }
        }
    }
    all
}

/// `-W`
pub fn locate(view: &View<'_>, id: &str, quiet: bool, out: &mut Output) {
    let mut all = Element::new("nodes").with("resource", id);
    for (n, role) in places(view, id) {
        let node = &view.input.nodes[n].uname;
        let master = match (role == Role::Master, out.is_classic()) {
            (false, _) => "",
            (true, true) => " Master",
            (true, false) => " Promoted",
        };
        out.line(if quiet {
            node.clone()
        } else {
            format!("resource {id} is running on: {node}{master}")
        });
        all = all.holding(with_text(
            Element::new("node").with_some("state", (role == Role::Master).then_some("promoted")),
            node,
        ));
    }
    out.xml.push(all);
}

/// `-O` lists the operations of active resources and, in the 2.1 layout, of any resource whose last operation was not a
/// stop. `-o` lists all.
pub fn operations(view: &View<'_>, rsc: Option<&str>, node: Option<&str>, all: bool, out: &mut Output) {
    let meant = rsc.and_then(|id| view.input.resource(id)).map(|r| {
        let parts = view.input.primitives(r);
        parts
            .iter()
            .map(|p| view.input.resources[*p].plain.clone())
            .collect::<BTreeSet<_>>()
    });
    for state in view.cib.status().children_named("node_state") {
        let uname = state.get("uname").unwrap_or(state.id());
        let Some(n) = view
            .input
            .node(uname)
            .filter(|_| node.is_none_or(|wanted| wanted == uname))
        else {
            continue;
        };
        for history in lrm_resources(state) {
            let Some(r) = by_history(&view.input, history.id()) else {
                continue;
            };
            let plain = &view.input.resources[r].plain;
            if meant.as_ref().is_some_and(|m| !m.contains(plain)) {
                continue;
            }
            // Find the instance of an anonymous clone that is running on this node.
            let r = view
                .input
                .resources
                .indices()
                .find(|i| view.input.resources[*i].plain == *plain && view.state.role(*i, n) != Role::Stopped)
                .unwrap_or(r);
            let stopped = history
                .children
                .iter()
                .map(Entry::read)
                .max_by_key(|e| e.call)
                .is_some_and(|e| e.operation == "stop");
            if all || view.state.role(r, n) != Role::Stopped || !out.is_classic() && !stopped {
                operations_of(view, r, uname, history, out);
            }
        }
    }
    out.xml = vec![Element::new("operations").holding_all(std::mem::take(&mut out.xml))];
}

fn operations_of(view: &View<'_>, r: ResourceIndex, node: &str, history: &Element, out: &mut Output) {
    let mut entries: Vec<(Entry, &Element)> = history
        .children_named("lrm_rsc_op")
        .map(|e| (Entry::read(e), e))
        .collect();
    entries.sort_by_key(|(e, _)| e.call);
    let state = show::primitive(&view.input, &view.state, r, true);
    let head = state.split_once("):\t ").map_or(&*state, |(head, _)| head);
    let running = view.state.running_on(r);
    let failed = running.iter().any(|n| view.state.on[&(r, *n)].failed);
    let role = match (failed, view.state.strongest(r)) {
        (true, _) => "FAILED",
        (false, role) if out.is_classic() => words::role(&view.input, r, role),
        (false, role) => words::modern_role(words::role(&view.input, r, role)),
    };
    for (e, element) in entries {
        let key = element.get("operation_key").unwrap_or(element.id());
        out.xml.push(
            Element::new("operation")
                .with("op", key)
                .with("node", node)
                .with("call", e.call)
                .with("rc", e.rc)
                .with("status", words::status(e.status))
                .with("rsc", &view.input.resources[r].plain)
                .with_some("agent", view.input.primitive(r).map(|p| p.agent()))
                .with("last-rc-change", date(e.at))
                .with("exec-time", e.took.as_millis()),
        );
        let _ = writeln!(
            out,
            "{head}):\t {role}: {key} (node={node}, call={}, rc={}, last-rc-change='{}', exec={}ms): {}",
            e.call,
            e.rc,
            date(e.at),
            e.took.as_millis(),
            words::status(e.status)
        );
    }
}

/// `-q`, `-w`: the state, then the element.
pub fn definition(view: &View<'_>, id: &str, expanded: bool, out: &mut Output) {
    let Some(element) = attributes::resource(view.cib, id.split(':').next().unwrap_or(id)) else {
        return;
    };
    if element.name == "primitive"
        && let Some(r) = view.input.resource(id)
    {
        out.line(show::primitive(&view.input, &view.state, r, true));
    }
    let template = element.get("template").and_then(|t| attributes::resource(view.cib, t));
    let shown = match template {
        Some(template) if expanded => filled(element, template),
        _ => element.clone(),
    };
    out.text += &format!("Resource XML:\n{}", shown.to_indented());
    let state = view
        .input
        .resource(id)
        .map(|r| status_xml::resource(view, &Choice::default(), r));
    out.xml.push(
        Element::new("resource_config")
            .holding_all(state)
            .holding(with_text(Element::new("xml"), &shown.to_indented())),
    );
}

/// A resource merged with its template.
fn filled(element: &Element, template: &Element) -> Element {
    let mut whole = element.clone();
    whole.unset("template");
    for (name, value) in &template.attributes {
        if whole.get(name).is_none() {
            whole.set(name, value);
        }
    }
    whole.children.extend(template.children.iter().cloned());
    whole
}

/// `-Y`
pub fn why(view: &View<'_>, rsc: Option<&str>, node: Option<&str>, out: &mut Output) {
    let (named, only) = (
        rsc.and_then(|id| view.input.resource(id)),
        node.and_then(|name| view.input.node(name)),
    );
    let meant = named.map_or_else(|| view.input.tops.clone(), |r| vec![r]);
    let runs = |r: ResourceIndex| {
        view.input
            .primitives(r)
            .iter()
            .flat_map(|p| view.state.running_on(*p))
            .any(|n| only.is_none_or(|o| o == n))
    };
    let on = node.map(|name| format!(" on host {name}")).unwrap_or_default();
    for r in meant.iter().flat_map(|r| view.input.primitives(*r)) {
        out.line(format!(
            "Resource {} is {}running{on}",
            view.input.resources[r].id,
            if runs(r) { "" } else { "not " }
        ));
        let why = why::why(view, r);
        for reason in why.everywhere {
            out.line(format!("  * {reason}"));
        }
        for (n, reason) in why.not_on.iter().filter(|(n, _)| only.is_none_or(|o| o == *n)) {
            out.line(format!("  * not on {}: {reason}", view.input.nodes[*n].uname));
        }
    }
    let checked = |element: Element, r: ResourceIndex| {
        let rsc = &view.input.resources[r];
        let check = Element::new("check")
            .with("id", &rsc.id)
            .with_some("remain_stopped", (rsc.target == Target::Stopped).then_some(true))
            .with_some("unmanaged", (!rsc.managed).then_some(true));
        element
            .with_some("running", node.is_none().then(|| runs(r)))
            .with_some("running_on", node.filter(|_| runs(r)))
            .holding(check)
    };
    let each = meant
        .iter()
        .map(|r| checked(Element::new("resource").with("id", &view.input.resources[*r].id), *r));
    out.xml.push(match named {
        Some(r) => checked(Element::new("reason"), r),
        None => Element::new("reason").holding(Element::new("resources").holding_all(each)),
    });
}
