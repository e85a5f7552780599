//! What the result of a `status` or `start` script means. That depends on the group's goal.

use super::members::Finding;
use super::{Goal, is_address_script};
use crate::groups::scripts::{how, was_kept_from_running};
use ha_conf::ResourceSpec;
use ha_scripts::job::{Exit, Outcome, Verb};
use ha_scripts::status::{says_nothing, says_running, says_stopped};

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    Continue(Finding),
    /// The start has failed, but the group continues.
    Ignore(String),
    /// The same script is run again after a pause.
    Retry(String),
    /// The group is released, and counts as failed on this node.
    GiveUp(Finding, String),
    /// The group is left as it is, because there is no failover target.
    Limp(String),
    /// The group keeps running without its new resource.
    NotAdded(String),
}

/// `alone` means that there is no failover target.
pub fn verdict(goal: &Goal, resource: &ResourceSpec, verb: Verb, outcome: &Outcome, alone: bool) -> Verdict {
    let (name, ok) = (&resource.name, outcome.exit == Exit::Code(0));
    let is_lost_service = matches!(goal, Goal::Restore | Goal::Recheck) && !is_address_script(resource);
    let is_added = matches!(goal, Goal::Extend | Goal::Resume);
    let failure = || format!("{} of {name} {}", verb.as_str(), how(outcome));
    let start_unless = |runs| Verdict::Continue(if runs { Finding::Running } else { Finding::NeedsStart });
    match (verb, goal) {
        (_, Goal::Announce) => Verdict::Continue(Finding::Nothing),
        (Verb::Start, _) if ok => Verdict::Continue(Finding::Running),

        (Verb::Status, _) if is_lost_service && says_clearly_stopped(outcome) => Verdict::Continue(Finding::NeedsStart),
        (Verb::Status, _) if is_lost_service => Verdict::Continue(Finding::Nothing),
        // It may be running anyway. Some old scripts fail to start a running service and also report the wrong status.
        _ if is_lost_service => Verdict::Ignore(format!(
            "start of {name}, which was lost with the address, {}",
            how(outcome)
        )),

        // `start` is what gives an existing address its lease.
        (Verb::Status, _) if is_added => {
            start_unless(resource.address().is_none() && says_running(&outcome.exit, &outcome.output))
        }
        (_, Goal::Extend) => Verdict::NotAdded(failure()),
        (_, Goal::Resume) => Verdict::GiveUp(Finding::Nothing, failure()),

        _ if !ok && was_kept_from_running(outcome) => match (verb, &outcome.exit) {
            _ if alone => Verdict::Retry(failure()),
            // Stopping the resource would have to wait until processes are available again.
            (Verb::Status, _) | (_, Exit::NotStarted(_)) => Verdict::GiveUp(Finding::NeverBegun, failure()),
            _ => Verdict::GiveUp(Finding::Nothing, failure()),
        },
        (Verb::Status, _) => match &outcome.exit {
            Exit::CannotRun(why) => Verdict::GiveUp(Finding::Nothing, format!("{name}: {why}")),
            exit => start_unless(says_running(exit, &outcome.output)),
        },
        (_, Goal::Restart) if alone => Verdict::Limp(failure()),
        (_, Goal::Restore) => Verdict::GiveUp(
            Finding::Nothing,
            format!("start of {name}, which was lost, {}", how(outcome)),
        ),
        _ => Verdict::GiveUp(Finding::Nothing, failure()),
    }
}

fn says_clearly_stopped(outcome: &Outcome) -> bool {
    let Outcome { exit, output, .. } = outcome;
    matches!(exit, Exit::Code(code) if says_stopped(*code, output)) && !says_nothing(exit, output)
}
