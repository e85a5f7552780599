//! The sections of crm_mon that follow the resources, as Pacemaker's XML. [`super::modern`] derives its text from the
//! same elements.

use super::choice::Choice;
use super::layout::Dates;
use super::summary::{HIDDEN, by_history, distinct, expected_score, lrm_resources};
use super::view::View;
use super::words;
use crate::cib::words::truth;
use crate::cib::{Element, Score};
use crate::fencing::{Fenced, State};
use crate::policy::history::{Entry, Failure, PENDING, fail_count};
use crate::policy::input::NodeIndex;
use crate::policy::rules::iso_text;
use ha_base::time::Wall;
use ha_scripts::status::{NOT_INSTALLED, NOT_RUNNING};
use std::collections::BTreeSet;

/// The nodes that are online and have something to show.
fn by_node(view: &View<'_>, choice: &Choice, name: &str, of: impl Fn(NodeIndex) -> Vec<Element>) -> Element {
    let nodes = view
        .members()
        .filter(|(n, node)| node.online && choice.shown.has_node(*n));
    let nodes = nodes.map(|(n, node)| Element::new("node").with("name", &node.uname).holding_all(of(n)));
    Element::new(name).holding_all(nodes.filter(|node| !node.children.is_empty()))
}

pub(super) fn attributes(view: &View<'_>, choice: &Choice) -> Element {
    by_node(view, choice, "node_attributes", |n| {
        let all = view.input.nodes[n].attributes.iter();
        let shown = all.filter(|(name, _)| !name.starts_with('#') && !HIDDEN.iter().any(|h| name.starts_with(h)));
        shown
            .map(|(name, value)| {
                Element::new("attribute")
                    .with("name", name)
                    .with("value", value)
                    .with_some("expected", expected_score(view, n, name))
            })
            .collect()
    })
}

pub(super) fn histories(view: &View<'_>, choice: &Choice, dates: Dates<'_>) -> Element {
    by_node(view, choice, "node_history", |n| {
        let states = view
            .cib
            .status()
            .children_named("node_state")
            .filter(|s| s.id() == view.input.nodes[n].id);
        states
            .flat_map(lrm_resources)
            .filter_map(|lines| history(view, choice, dates, n, lines))
            .collect()
    })
}

fn history(view: &View<'_>, choice: &Choice, dates: Dates<'_>, n: NodeIndex, lines: &Element) -> Option<Element> {
    let r = by_history(&view.input, lines.id()).filter(|r| choice.shown.has_resource(*r))?;
    let rsc = &view.input.resources[r];
    let (count, last) = fail_count(&view.input, &rsc.plain, n);
    let mut entries: Vec<_> = lines
        .children_named("lrm_rsc_op")
        .map(|line| (Entry::read(line), line.get("queue-time")))
        .collect();
    entries.retain(|(e, _)| choice.has("operations") && e.status != PENDING && !(e.is_probe() && e.rc == NOT_RUNNING));
    entries.sort_by_key(|(e, _)| e.call);
    // The latest failure appears twice in the history.
    entries.dedup_by_key(|(e, _)| (e.call, e.rc));
    let operation = |(e, queued): &(Entry, Option<&str>)| {
        Element::new("operation_history")
            .with("call", e.call)
            .with("task", words::operation(e))
            .with("rc", e.rc)
            .with("rc_text", words::modern_rc(e.rc))
            .with_some(
                "interval",
                (!e.interval.is_zero()).then(|| format!("{}ms", e.interval.as_millis())),
            )
            .with("last-rc-change", dates(e.at))
            .with("exec-time", format!("{}ms", e.took.as_millis()))
            .with("queue-time", format!("{}ms", queued.unwrap_or("0")))
    };
    let history = Element::new("resource_history")
        .with("id", lines.id())
        .with("orphan", rsc.orphan)
        .with(
            "migration-threshold",
            rsc.migration_threshold
                .unwrap_or(Score::INFINITY.value().unsigned_abs()),
        )
        .with_some("fail-count", Some(count.value()).filter(|c| *c > 0))
        .with_some("last-failure", (last.0 > 0).then(|| dates(last)))
        .holding_all(entries.iter().map(operation));
    (count.value() > 0 || !entries.is_empty()).then_some(history)
}

/// In Pacemaker 2.1, a probe that returns "not installed" is not a failure.
pub(super) fn failed<'a>(view: &'a View<'_>, choice: &'a Choice) -> impl Iterator<Item = &'a Failure> {
    let is_harmless = |f: &Failure| f.operation == "monitor" && f.interval.is_zero() && f.rc == NOT_INSTALLED;
    let is_meant = |f: &&Failure| {
        choice.shown.has_node(f.node) && by_history(&view.input, &f.rsc).is_none_or(|r| choice.shown.has_resource(r))
    };
    distinct(view)
        .filter(is_meant)
        .filter(move |f| choice.classic || !is_harmless(f))
}

pub(super) fn failures(view: &View<'_>, choice: &Choice, dates: Dates<'_>) -> Element {
    let one = |f: &Failure| {
        let (result, at) = if choice.classic {
            (words::rc(f.rc), dates(f.at))
        } else {
            (words::modern_rc(f.rc), iso_text(f.at))
        };
        Element::new("failure")
            .with(
                "op_key",
                format!("{}_{}_{}", f.rsc, f.operation, f.interval.as_millis()),
            )
            .with("node", &view.input.nodes[f.node].uname)
            .with("exitstatus", result)
            .with("exitreason", &f.reason)
            .with("exitcode", f.rc)
            .with("call", f.call)
            .with("status", words::status(f.status))
            .with("last-rc-change", at)
            .with("queued", 0)
            .with("exec", f.took.as_millis())
            .with("interval", f.interval.as_millis())
            .with("task", &f.operation)
    };
    Element::new("failures").holding_all(failed(view, choice).map(one))
}

pub(super) fn fencings<'a>(
    view: &'a View<'_>,
    choice: &'a Choice,
    all: &'a [Fenced],
) -> impl Iterator<Item = &'a Fenced> {
    all.iter().filter(|f| {
        let section = match f.state {
            State::Pending => "fencing-pending",
            State::Good => "fencing-succeeded",
            State::Failed(_) => "fencing-failed",
        };
        choice.has(section) && view.input.node(&f.node).is_none_or(|n| choice.shown.has_node(n))
    })
}

pub(super) fn tickets(view: &View<'_>, dates: Dates<'_>) -> Element {
    let one = |ticket: &Element| {
        let is = |name| ticket.get(name).and_then(truth).unwrap_or(false);
        let last = ticket
            .get("last-granted")
            .and_then(|t| t.parse().ok())
            .map(|t| dates(Wall(t)));
        Element::new("ticket")
            .with("id", ticket.id())
            .with("status", if is("granted") { "granted" } else { "revoked" })
            .with("standby", is("standby"))
            .with_some("last-granted", last)
    };
    Element::new("tickets").holding_all(
        view.cib
            .status()
            .children_named("tickets")
            .flat_map(|t| &t.children)
            .map(one),
    )
}

pub(super) fn bans(view: &View<'_>, choice: &Choice) -> Element {
    let (mut all, mut seen) = (Element::new("bans"), BTreeSet::new());
    for ban in view
        .input
        .locations
        .iter()
        .rev()
        .filter(|l| l.score.value() < 0 && l.id.starts_with(&choice.bans))
    {
        let rsc = &view.input.resources[ban.rsc].plain;
        if choice.shown.has_resource(ban.rsc) && seen.insert((&ban.id, rsc, ban.node)) {
            all = all.holding(
                Element::new("ban")
                    .with("id", &ban.id)
                    .with("resource", rsc)
                    .with("node", &view.input.nodes[ban.node].uname)
                    .with("weight", ban.score.value())
                    .with("promoted-only", ban.of_master)
                    .with("master_only", ban.of_master),
            );
        }
    }
    all
}
