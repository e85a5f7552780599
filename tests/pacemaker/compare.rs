//! Finds the differences between two transcripts.

use crate::intended::{self, Intended};
use crate::transcript::{self, Call, Period};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default)]
pub struct Verdict {
    pub differences: Vec<String>,
    pub intended: Vec<Intended>,
    /// The comparison ends with the first step after which the clusters are in different states.
    pub steps: usize,
}

pub fn judge(theirs: &str, ours: &str) -> Verdict {
    let theirs = transcript::parse(theirs);
    let ours = transcript::parse(ours);
    assert_eq!(theirs.len(), ours.len());
    assert!(
        theirs[0].calls.iter().any(|call| call.action == "start"),
        "the case does nothing"
    );
    let mut verdict = Verdict::default();
    for (number, our_period) in ours.iter().enumerate() {
        verdict.steps += 1;
        let history = &theirs[..=number];
        let found = of_period(history, our_period);
        if found.is_empty() {
            continue;
        }
        match intended::explain(history, our_period) {
            Some(reason) => verdict.intended.push(reason),
            None => verdict
                .differences
                .extend(found.iter().map(|text| format!("{}: {text}", our_period.step))),
        }
        if theirs[number].found != our_period.found {
            break;
        }
    }
    verdict
}

/// The calls of each resource on each node, followed by its lasting monitors.
fn sequences(period: &Period) -> BTreeMap<String, Vec<&Call>> {
    let ended = period.monitors.iter().filter(|call| !call.result.is_empty());
    let monitors: BTreeMap<_, _> = ended
        .map(|call| ((&call.node, &call.rsc, &call.variables["CRM_meta_interval"]), call))
        .collect();
    let mut all: BTreeMap<String, Vec<&Call>> = BTreeMap::new();
    for call in period.calls.iter().chain(monitors.into_values()) {
        let calls = all.entry(format!("{} on {}", call.rsc, call.node)).or_default();
        // If a plan is abandoned after a pre-notification, the next one repeats it. That depends on timing.
        calls.pop_if(|last| last.action == call.action && call.action.starts_with("pre-"));
        calls.push(call);
    }
    all
}

fn summary(calls: Option<&Vec<&Call>>) -> String {
    let word = |call: &&Call| match &*call.result {
        "0" => call.action.clone(),
        result => format!("{}={result}", call.action),
    };
    calls.into_iter().flatten().map(word).collect::<Vec<_>>().join(" ")
}

fn title(call: &Call) -> String {
    format!("{} of {} on {}", call.action, call.rsc, call.node)
}

/// `history` has the periods of Pacemaker up to the one that is compared.
fn of_period(history: &[Period], ours: &Period) -> Vec<String> {
    let theirs = &history[history.len() - 1];
    let mut found = Vec::new();
    if theirs.found != ours.found {
        found.push(format!(
            "Pacemaker ends with {:?}, we with {:?}",
            theirs.found, ours.found
        ));
    }
    let has_constraints = !ours.step.ends_with("Delete");
    let theirs = sequences(theirs);
    let ours = sequences(ours);
    for place in theirs.keys().chain(ours.keys()).collect::<BTreeSet<_>>() {
        let expected = summary(theirs.get(place));
        let actual = summary(ours.get(place));
        if expected != actual {
            found.push(format!("{place}: Pacemaker calls [{expected}], we call [{actual}]"));
        }
    }
    if !found.is_empty() {
        return found;
    }
    let pairs: Vec<(&Call, &Call)> = theirs
        .into_values()
        .flatten()
        .zip(ours.into_values().flatten())
        .collect();
    for (theirs, ours) in &pairs {
        found.extend(of_variables(history, theirs, ours));
        for (their_next, our_next) in &pairs {
            if theirs.end < their_next.begin
                && ours.end > our_next.begin
                && has_constraints
                && is_ordered(theirs, their_next)
            {
                found.push(format!("{} does not wait for {}", title(our_next), title(ours)));
            }
        }
    }
    found
}

/// Whether it is more than chance that one call followed the other.
fn is_ordered(first: &Call, then: &Call) -> bool {
    if first.action == "monitor" || ["monitor", "probe"].contains(&&*then.action) {
        return false;
    }
    if first.action == then.action && (first.node != then.node || first.action.contains('-')) {
        return false;
    }
    if first.action == "probe" && then.action.starts_with("pre-") {
        return false;
    }
    let is_dependent = |call: &Call| ["x", "y"].contains(&&*call.rsc);
    let is_rising = |call: &Call| ["start", "promote", "post-start", "post-promote"].contains(&&*call.action);
    match (is_dependent(first), is_dependent(then)) {
        _ if first.action == "fence" => !then.action.starts_with("pre-"),
        _ if then.action == "fence" => false,
        (false, true) => is_rising(first) && then.action == "start",
        (true, false) => first.action == "stop" && ["demote", "stop"].contains(&&*then.action),
        (false, false) | (true, true) => true,
    }
}

fn of_variables(history: &[Period], theirs: &Call, ours: &Call) -> Vec<String> {
    let mut found = Vec::new();
    for name in theirs
        .variables
        .keys()
        .chain(ours.variables.keys())
        .collect::<BTreeSet<_>>()
    {
        let expected = theirs.value(name);
        let actual = ours.value(name);
        if expected != actual && !intended::excuses_variable(history, theirs, ours, name) {
            found.push(format!("{}: {name} is {actual:?} instead of {expected:?}", title(ours)));
        }
    }
    found
}
