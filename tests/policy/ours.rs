//! What this policy does with a CIB, as an [`Outcome`].

use super::outcome::{Outcome, Vertex, closure, plain};
use ha_base::time::Wall;
use ha_crm_model::cib::{Cib, Element};
use ha_crm_model::policy::index::{NodeIndex, ResourceIndex};
use ha_crm_model::policy::input::{Input, Role};
use ha_crm_model::policy::plan::{Action, Task, What, plan};
use ha_crm_model::policy::{apply, history, summary, unpack};

pub fn outcome(cib: &Element) -> Outcome {
    let cib = Cib::from_element(cib.clone()).expect("a CIB");
    let mut input = unpack::unpack(&cib, Wall(0));
    let state = history::read(&cib, &mut input);
    let plan = plan(&input, &state);
    let mut out = Outcome::default();
    for action in &plan.actions {
        out.actions.extend(line(&input, &action.what));
    }
    let vertex = |action: &Action| Vertex {
        name: name(&input, &action.what),
        inputs: action.after.clone(),
    };
    out.order = closure(&plan.actions.iter().map(vertex).collect::<Vec<_>>());
    let after = apply::apply(&cib, &input, &plan);
    let mut input = unpack::unpack(&after, Wall(0));
    let state = history::read(&after, &mut input);
    // Pacemaker's crm_simulate omits an unmanaged group or clone that is active only on lost nodes.
    let hidden = |r: ResourceIndex| {
        input.resources[r].parent.is_some_and(|whole| {
            let mut nodes = input.primitives(whole).into_iter().flat_map(|p| state.running_on(p));
            !input.resources[r].managed && !nodes.any(|n| input.nodes[n].online)
        })
    };
    for ((r, n), here) in state.on.iter().filter(|((r, _), _)| !hidden(*r)) {
        let promotable = input.is_promotable(*r);
        let role = match here.role {
            Role::Stopped => continue,
            Role::Master => "Promoted",
            _ if promotable => "Unpromoted",
            _ => "Started",
        };
        out.places.insert(format!(
            "{} {role} {}",
            plain(&input.resources[*r].id),
            input.nodes[*n].uname
        ));
    }
    out
}

/// The entry in [`Outcome::actions`].
fn line(input: &Input, what: &What) -> Option<String> {
    describe(input, what, |r| plain(&input.resources[r].id), summary::task_word)
}

/// The name in [`Outcome::order`].
fn name(input: &Input, what: &What) -> Option<String> {
    let word = |task: &Task| match task {
        Task::Notify { after, verb } => format!("notify={}_{}", if *after { "post" } else { "pre" }, verb.as_str()),
        task => summary::task_word(task),
    };
    describe(input, what, |r| &input.resources[r].plain, word)
}

fn describe<'a>(
    input: &Input,
    what: &What,
    id: impl Fn(ResourceIndex) -> &'a str,
    word: impl Fn(&Task) -> String,
) -> Option<String> {
    let on = |n: NodeIndex| &input.nodes[n].uname;
    Some(match what {
        What::Run { rsc, node, task } => format!("{} {} {}", id(*rsc), word(task), on(*node)),
        What::Fence { node, action } => format!("fence {} {action}", on(*node)),
        What::ClearFailCount { rsc, node } => format!("{} clear_failcount {}", id(*rsc), on(*node)),
        What::Shutdown(n) => format!("do_shutdown {}", on(*n)),
        What::Forget { rsc, node } => format!("{} delete {}", id(*rsc), on(*node)),
        What::Gone { .. } | What::Mark(_) | What::Attribute { .. } | What::Migration { .. } | What::Lock { .. } => {
            return None;
        }
    })
}
