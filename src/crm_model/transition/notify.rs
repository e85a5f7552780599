//! The notification variables for the instances of a clone with notify=true.

use crate::policy::history::State;
use crate::policy::index::NodeIndex;
use crate::policy::input::{Input, ResourceIndex, Role, Shape, Verb};
use crate::policy::plan::{Plan, Task, What};
use std::collections::BTreeMap;

/// For each clone, the variable names (without `CRM_meta_`) and their values.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct NotifyVariables(BTreeMap<ResourceIndex, BTreeMap<String, String>>);

impl NotifyVariables {
    pub fn new(input: &Input, state: &State, plan: &Plan) -> Self {
        let wants = |r: &ResourceIndex| matches!(&input.resources[*r].shape, Shape::Clone(c) if c.notify);
        let clones = input.resources.indices().filter(wants);
        Self(clones.map(|r| (r, lists(input, state, plan, r))).collect())
    }

    pub fn about(&self, input: &Input, rsc: ResourceIndex) -> BTreeMap<String, String> {
        let clone = input.clone_of(rsc).map(|(r, _)| r);
        clone.and_then(|r| self.0.get(&r)).cloned().unwrap_or_default()
    }
}

/// The format that agents expect: space-separated, or a single space if the list is empty.
fn joined<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let all: Vec<&str> = words.collect();
    if all.is_empty() { " ".to_owned() } else { all.join(" ") }
}

fn lists(input: &Input, state: &State, plan: &Plan, clone: ResourceIndex) -> BTreeMap<String, String> {
    let mut out = BTreeMap::new();
    let instances = input.primitives(clone);
    let mut pairs = |word: &str, mut of: Vec<(ResourceIndex, Option<NodeIndex>)>| {
        of.sort();
        let resources = joined(of.iter().map(|(r, _)| &*input.resources[*r].id));
        out.insert(format!("notify_{word}_resource"), resources);
        let nodes = of.iter().filter_map(|(_, n)| n.map(|n| &*input.nodes[n].uname));
        out.insert(format!("notify_{word}_uname"), joined(nodes));
    };
    for (verb, task) in [
        (Verb::Start, Task::Start),
        (Verb::Stop, Task::Stop),
        (Verb::Promote, Task::Promote),
        (Verb::Demote, Task::Demote),
    ] {
        let done = plan.actions.iter().filter_map(|a| match &a.what {
            What::Run { rsc, node, task: t } if *t == task => Some((*rsc, Some(*node))),
            What::Gone { rsc, node, verb: v } if *v == verb => Some((*rsc, Some(*node))),
            _ => None,
        });
        pairs(verb.as_str(), done.filter(|(rsc, _)| instances.contains(rsc)).collect());
    }
    let with = |role: &dyn Fn(Role) -> bool| -> Vec<(ResourceIndex, Option<NodeIndex>)> {
        let on = instances
            .iter()
            .flat_map(|r| state.running_on(*r).into_iter().map(move |n| (*r, n)));
        on.filter(|(r, n)| role(state.role(*r, *n)))
            .map(|(r, n)| (r, Some(n)))
            .collect()
    };
    let promotable = input.is_promotable(clone);
    pairs("active", with(&|role| role != Role::Stopped));
    for word in ["slave", "unpromoted"] {
        pairs(
            word,
            with(&|role| promotable && matches!(role, Role::Slave | Role::Started)),
        );
    }
    for word in ["master", "promoted"] {
        pairs(word, with(&|role| role == Role::Master));
    }
    let idle = instances.iter().filter(|r| state.running_on(**r).is_empty());
    pairs("inactive", idle.map(|r| (*r, None)).collect());
    out.remove("notify_inactive_uname");
    let all = || input.nodes.indexed().filter(|(_, node)| !node.ping);
    out.insert(
        "notify_all_uname".to_owned(),
        joined(all().map(|(_, node)| &*node.uname)),
    );
    // Despite its name, this list includes the nodes that are offline.
    let is_named = |n| input.locations.iter().any(|l| l.rsc == clone && l.node == n);
    let allowed = all().filter(|(n, _)| input.settings.symmetric || is_named(*n));
    out.insert(
        "notify_available_uname".to_owned(),
        joined(allowed.map(|(_, node)| &*node.uname)),
    );
    out
}
