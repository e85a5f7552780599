//! The words for the `needs:` line of a known failure.
//!
//! A step is named by its variant, with the operation or the switch if it has one: `Reset`, `AgentFails:stop`. A site has
//! `NAME=VALUE` for each property, `on-fail` and meta attribute, the names of its parts, and `no-stickiness`.
//! The words in [`FIXED`] cannot be removed from a schedule, so they cannot come first in that line.

use super::Case;
use crate::feature::Feature;
use crate::site::Part;
use crate::step::Step;
use std::collections::BTreeSet;
use std::fmt::Display;

pub const FIXED: [&str; 3] = ["two-nodes", "more-nodes", "QuorumProtocol"];

fn of_step(step: Step) -> Option<String> {
    match step {
        Step::Rest | Step::End | Step::Return | Step::Reconnect => None,
        Step::AgentFails(detail, _) | Step::AgentHangs(detail, _) | Step::Switch(detail, _) => {
            Some(format!("{}:{detail}", step.name()))
        }
        _ => Some(step.name().to_owned()),
    }
}

fn of_feature(feature: Feature) -> Vec<String> {
    match feature {
        Feature::Property { name, value } => vec![format!("{name}={value}")],
        Feature::Resource { on_fail, meta, .. } => {
            let on_fail = (on_fail != "restart").then(|| format!("on-fail={on_fail}"));
            meta.split_whitespace().map(str::to_owned).chain(on_fail).collect()
        }
        Feature::Part(part) => vec![format!("{part:?}")],
        Feature::Stickiness(0) => vec!["no-stickiness".to_owned()],
        Feature::QuorumProtocol { .. } => vec![feature.name().to_owned()],
        Feature::Prefer { .. } | Feature::Stickiness(_) | Feature::NeedsStorage | Feature::CanReload => Vec::new(),
    }
}

pub fn of(case: &Case) -> BTreeSet<String> {
    let size = if case.nodes == 2 { "two-nodes" } else { "more-nodes" };
    let steps = case.steps.iter().filter_map(|(_, step)| of_step(*step));
    let features = case.features.iter().flat_map(|feature| of_feature(*feature));
    steps.chain(features).chain([size.to_owned()]).collect()
}

pub fn remove(case: &Case, ingredient: &str) -> Case {
    assert!(!FIXED.contains(&ingredient), "{ingredient} cannot be removed");
    let mut rest = case.clone();
    rest.steps
        .retain(|(_, step)| of_step(*step).is_none_or(|word| word != ingredient));
    for &feature in &case.features {
        if of_feature(feature).iter().any(|word| word == ingredient) {
            rest = without_feature(&rest, feature);
        }
    }
    rest
}

/// Removes a feature, and whatever refers to it. A resource only loses its options.
pub fn without_feature(case: &Case, feature: Feature) -> Case {
    let replacement = match feature {
        Feature::Resource { rsc, .. } => Some(Feature::Resource {
            rsc,
            on_fail: "restart",
            meta: "",
        }),
        Feature::Stickiness(_) => Some(Feature::Stickiness(1000)),
        _ => None,
    };
    let replace = |other: &Feature| if *other == feature { replacement } else { Some(*other) };
    let rest = Case {
        features: case.features.iter().filter_map(replace).collect(),
        ..case.clone()
    };
    match feature {
        Feature::Part(Part::Group) => without_words(&rest, &["g", "fs", "ip", "app", "GroupAvoidsNode0", "Expire"]),
        Feature::Part(Part::Disks) => without_words(&rest, &["disks", "disk"]),
        Feature::Part(Part::Database) => without_words(&rest, &["dbs", "db", "web"]),
        Feature::CanReload => without_words(&rest, &["Tune"]),
        _ => rest,
    }
}

/// Removes the features and steps whose written form has one of these words.
pub fn without_words(case: &Case, words: &[&str]) -> Case {
    let is_kept = |item: &dyn Display| {
        !item
            .to_string()
            .split([' ', '=', ':'])
            .any(|word| words.contains(&word))
    };
    let mut rest = case.clone();
    rest.features.retain(|feature| is_kept(feature));
    rest.steps.retain(|(_, step)| is_kept(step));
    rest
}
