//! The cluster state as Pacemaker's XML. Agents search it with grep, so the order of attributes matters.

use super::choice::Choice;
use super::layout::Dates;
use super::view::View;
use super::{records, words};
use crate::cib::Element;
use crate::cib::document::FEATURE_SET;
use crate::cib::words::interval;
use crate::fencing::Fenced;
use crate::policy::history::OnNode;
use crate::policy::input::{Node, NodeIndex, ResourceIndex, Shape, Target};
use crate::policy::show::Shown;
use ha_base::time::Wall;

pub fn status(view: &View<'_>, choice: &Choice, fenced: &[Fenced], now: Wall, dates: Dates<'_>) -> Element {
    let filled = |e: &Element| choice.classic || !e.children.is_empty();
    let sections = [
        Some(summary(view, choice, now, dates)).filter(filled),
        choice.has("nodes").then(|| nodes(view, choice)),
        choice.has("resources").then(|| resources(view, choice)).filter(filled),
        choice
            .has("attributes")
            .then(|| records::attributes(view, choice))
            .filter(filled),
        (choice.has("operations") || choice.has("failcounts")).then(|| records::histories(view, choice, dates)),
        choice
            .has("failures")
            .then(|| records::failures(view, choice, dates))
            .filter(filled),
        Some(Element::new("fence_history").holding_all(records::fencings(view, choice, fenced).map(Fenced::to_event)))
            .filter(filled),
        choice
            .has("tickets")
            .then(|| records::tickets(view, dates))
            .filter(filled),
        choice.has("bans").then(|| records::bans(view, choice)).filter(filled),
    ];
    Element::new("crm_mon")
        .with("version", env!("CARGO_PKG_VERSION"))
        .holding_all(sections.into_iter().flatten())
}

/// Whether the condition holds for any primitive of the resource on any node.
fn anywhere(view: &View<'_>, r: ResourceIndex, holds: impl Fn(&OnNode) -> bool) -> bool {
    view.input
        .primitives(r)
        .into_iter()
        .any(|p| view.state.running_on(p).iter().any(|n| holds(&view.state.on[&(p, *n)])))
}

/// The numbers of total, disabled and blocked primitive instances.
pub(super) fn counts(view: &View<'_>) -> [usize; 3] {
    let input = &view.input;
    let all = input
        .resources
        .indices()
        .filter(|r| input.primitive(*r).is_some() && !input.resources[*r].orphan && !input.is_surplus(*r));
    let disabled = all
        .clone()
        .filter(|r| input.resources[*r].target == Target::Stopped)
        .count();
    [
        all.clone().count(),
        disabled,
        all.filter(|r| anywhere(view, *r, |h| h.blocked)).count(),
    ]
}

fn summary(view: &View<'_>, choice: &Choice, now: Wall, dates: Dates<'_>) -> Element {
    let said = |name: &str| view.cib.root().get(name).unwrap_or_default();
    let dc = view
        .dc()
        .into_iter()
        .fold(Element::new("current_dc").with("present", false), |dc, (name, id)| {
            dc.with("present", true)
                .with("version", view.version())
                .with("name", name)
                .with("id", id)
                .with("with_quorum", view.quorate())
                .with("mixed_version", false)
        });
    let change = Element::new("last_change")
        .with("time", said("cib-last-written"))
        .with("user", said("update-user"))
        .with("client", said("update-client"))
        .with("origin", said("update-origin"));
    let nodes = Element::new("nodes_configured")
        .with("number", view.members().count())
        .with_some("expected_votes", choice.classic.then(|| view.votes()));
    let [all, disabled, blocked] = counts(view);
    let resources = Element::new("resources_configured")
        .with("number", if choice.classic { view.configured() } else { all })
        .with("disabled", disabled)
        .with("blocked", blocked);
    let mut parts = [
        ("stack", Element::new("stack").with("type", view.stack())),
        ("dc", dc),
        ("times", Element::new("last_update").with("time", dates(now))),
        ("times", change),
        ("counts", nodes),
        ("counts", resources),
        ("options", options(view)),
    ];
    parts.sort_by_key(|(section, _)| choice.classic && *section != "times");
    Element::new("summary").holding_all(
        parts
            .into_iter()
            .filter(|(section, _)| choice.has(section))
            .map(|(_, part)| part),
    )
}

fn options(view: &View<'_>) -> Element {
    let settings = &view.input.settings;
    let ms = |name, usual| {
        view.cib
            .property(name)
            .and_then(interval)
            .map_or(usual, |t| t.as_millis())
    };
    Element::new("cluster_options")
        .with("stonith-enabled", settings.stonith)
        .with("symmetric-cluster", settings.symmetric)
        .with(
            "no-quorum-policy",
            format!("{:?}", settings.without_quorum).to_lowercase(),
        )
        .with("maintenance-mode", settings.maintenance)
        .with("stop-all-resources", settings.stop_all)
        .with("stonith-timeout-ms", ms("stonith-timeout", 60_000))
        .with("priority-fencing-delay-ms", ms("priority-fencing-delay", 0))
}

/// The worst colour of its health attributes.
fn health(node: &Node) -> &'static str {
    let has = |colour: &&str| {
        node.attributes
            .iter()
            .any(|(name, v)| name.starts_with("#health") && v.eq_ignore_ascii_case(colour))
    };
    ["red", "yellow"].into_iter().find(has).unwrap_or("green")
}

fn nodes(view: &View<'_>, choice: &Choice) -> Element {
    let dc = view.dc().map(|(_, id)| id);
    let one = |(n, node): (NodeIndex, &Node)| {
        let mut states = view.cib.status().children_named("node_state");
        let expected = !node.shutting_down && states.any(|s| s.id() == node.id && s.get("expected") == Some("member"));
        let features = node.attributes.get("#feature-set").map_or(FEATURE_SET, |f| f);
        let below = choice
            .shown
            .on(&view.state, n)
            .into_iter()
            .filter(|_| choice.shown.by_node);
        Element::new("node")
            .with("name", &node.uname)
            .with("id", &node.id)
            .with("online", node.online)
            .with("standby", node.standby)
            .with("standby_onfail", node.standby_on_fail)
            .with("maintenance", node.maintenance)
            .with("pending", node.pending)
            .with("unclean", node.unclean)
            .with("health", health(node))
            .with_some("feature_set", node.online.then_some(features))
            .with("shutdown", node.shutting_down)
            .with("expected_up", expected)
            .with("is_dc", dc == Some(&*node.id))
            .with("resources_running", Shown::all().on(&view.state, n).len())
            .with("type", "member")
            .holding_all(below.map(|r| resource(view, choice, r)))
    };
    Element::new("nodes").holding_all(view.members().filter(|(n, _)| choice.shown.has_node(*n)).map(one))
}

pub fn resources(view: &View<'_>, choice: &Choice) -> Element {
    let tops = choice.shown.tops(&view.input, &view.state);
    Element::new("resources").holding_all(tops.into_iter().map(|r| resource(view, choice, r)))
}

pub fn resource(view: &View<'_>, choice: &Choice, r: ResourceIndex) -> Element {
    let rsc = &view.input.resources[r];
    let (disabled, target) = (rsc.target == Target::Stopped, rsc.meta.get("target-role"));
    let (failed, ignored) = (anywhere(view, r, |h| h.failed), anywhere(view, r, |h| h.ignored));
    let head = match &rsc.shape {
        Shape::Group(members) => Element::new("group")
            .with("id", &rsc.id)
            .with("number_resources", members.len())
            .with("managed", rsc.managed)
            .with("disabled", disabled),
        Shape::Clone(clones) => Element::new("clone")
            .with("id", &rsc.id)
            .with("multi_state", clones.promotable.is_some())
            .with("unique", clones.unique)
            .with("managed", rsc.managed)
            .with("disabled", disabled)
            .with("failed", failed)
            .with("failure_ignored", ignored)
            .with_some("target_role", target),
        Shape::Primitive(primitive) => {
            let (running, role) = (
                view.state.running_on(r),
                words::role(&view.input, r, view.state.strongest(r)),
            );
            let (agent, role) = match choice.classic {
                true => (words::agent(primitive), role),
                false => (primitive.agent(), words::modern_role(role)),
            };
            let role = pending_role(view, r).unwrap_or(role);
            let nodes = running.iter().map(|n| &view.input.nodes[*n]);
            let nodes = nodes.map(|n| {
                Element::new("node")
                    .with("name", &n.uname)
                    .with("id", &n.id)
                    .with("cached", n.online)
            });
            Element::new("resource")
                .with("id", &rsc.plain)
                .with("resource_agent", agent)
                .with("role", role)
                .with_some("target_role", target)
                .with("active", !running.is_empty())
                .with("orphaned", rsc.orphan)
                .with("blocked", anywhere(view, r, |h| h.blocked))
                .with("managed", rsc.managed)
                .with("failed", failed)
                .with("failure_ignored", ignored)
                .with("nodes_running_on", running.len())
                .holding_all(nodes)
        }
    };
    let parts = view
        .input
        .children(r)
        .iter()
        .filter(|part| choice.shown.has(&view.input, &view.state, **part));
    head.holding_all(parts.map(|part| resource(view, choice, *part)))
}

/// Reports a pending role change, so that an agent that is being promoted does not mistake itself for an existing
/// master.
fn pending_role(view: &View<'_>, r: ResourceIndex) -> Option<&'static str> {
    let running = view.state.running_on(r).into_iter();
    words::changing_role(running.map(|n| &view.state.on[&(r, n)]))
}
