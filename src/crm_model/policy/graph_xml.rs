//! A plan in the format of Pacemaker's transition graph, for `crm_simulate --save-graph`.

use super::input::Input;
use super::plan::{Plan, What};
use super::summary::{actions_xml, task_word};
use crate::cib::Element;

/// One `synapse` for each action. It contains the action and, as `inputs`, the actions that it waits for.
pub fn graph(input: &Input, plan: &Plan) -> Element {
    let summaries = actions_xml(input, plan).children;
    let actions = plan.actions.iter().zip(&summaries).enumerate();
    let events: Vec<Element> = actions
        .map(|(id, (action, summary))| event(input, id, &action.what, summary))
        .collect();
    let trigger = |before: &usize| {
        let mut reference = events[*before].clone();
        reference.children.clear();
        Element::new("trigger").holding(reference)
    };
    let synapses = plan.actions.iter().enumerate().map(|(id, action)| {
        Element::new("synapse")
            .with("id", id)
            .holding(Element::new("action_set").holding(events[id].clone()))
            .holding(Element::new("inputs").holding_all(action.after.iter().map(trigger)))
    });
    Element::new("transition_graph")
        .with("transition_id", 0)
        .holding_all(synapses)
}

fn event(input: &Input, id: usize, what: &What, summary: &Element) -> Element {
    let (rsc, node, word) = match what {
        What::Run { rsc, node, task } => (rsc, node, task_word(task)),
        What::Forget { rsc, node } => (rsc, node, "delete".to_owned()),
        What::Gone { .. } | What::Mark(_) | What::Attribute { .. } | What::Migration { .. } => {
            return other("pseudo_event", id, summary);
        }
        What::Fence { .. } | What::Shutdown(_) | What::ClearFailCount { .. } | What::Lock { .. } => {
            return other("crm_event", id, summary);
        }
    };
    let (operation, interval) = word.split_once('=').unwrap_or((&word, "0"));
    let (resource, node) = (&input.resources[*rsc], &input.nodes[*node]);
    let primitive = Element::new("primitive")
        .with("id", &resource.plain)
        .with_some("long-id", (resource.id != resource.plain).then_some(&resource.id));
    Element::new("rsc_op")
        .with("id", id)
        .with("operation", operation)
        .with("operation_key", format!("{}_{operation}_{interval}", resource.plain))
        .with("on_node", &node.uname)
        .with("on_node_uuid", &node.id)
        .holding(primitive)
}

/// An action that runs no agent. Only the summary of a fencing action has no task.
fn other(name: &str, id: usize, summary: &Element) -> Element {
    let operation = summary.get("task").unwrap_or("stonith");
    Element::new(name)
        .with("id", id)
        .with("operation", operation)
        .with("operation_key", operation)
        .with_some("on_node", summary.get("node").or(summary.get("target")))
}
