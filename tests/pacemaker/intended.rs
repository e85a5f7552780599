//! Recognizes the intended differences, which hb_crm(7) lists.

use crate::transcript::{Call, Period};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Intended {
    Promotion,
    Demotion,
    Groups,
    Reload,
    Probes,
    Plans,
    Stop,
    Variables,
}

/// The last call before `call` for the same instance, among those with one of these actions.
fn preceding<'a>(history: &'a [Period], call: &Call, actions: &[&str]) -> Option<&'a Call> {
    let calls = history.iter().flat_map(|period| &period.calls);
    calls
        .filter(|other| other.node == call.node && other.rsc == call.rsc && other.begin < call.begin)
        .rfind(|other| actions.contains(&&*other.action))
}

/// The call whose parameters a stop should get, if Pacemaker does not keep them.
fn disregarded<'a>(history: &'a [Period], stop: &Call) -> Option<&'a Call> {
    let origin = preceding(history, stop, &["start", "migrate_from", "reload-agent", "probe"])?;
    let is_kept = origin.result == "0" && ["start", "reload-agent"].contains(&&*origin.action);
    (stop.action == "stop" && !is_kept).then_some(origin)
}

/// Covers [`Intended::Variables`], and parts of [`Intended::Stop`] and [`Intended::Groups`].
pub fn excuses_variable(history: &[Period], theirs: &Call, ours: &Call, name: &str) -> bool {
    let expected = theirs.variables.get(name).map(String::as_str);
    let actual = ours.variables.get(name).map(String::as_str);
    match name.strip_prefix("CRM_meta_") {
        Some("on_fail" | "record_pending" | "notify_key_type" | "notify_key_operation") => actual.is_none(),
        Some("name") => expected.is_none(),
        Some("role") => matches!(
            expected.zip(actual),
            Some(("Promoted", "Master") | ("Unpromoted", "Slave"))
        ),
        Some("notify_stop_uname" | "notify_stop_resource") if theirs.action == "post-stop" => {
            let announcement = preceding(history, theirs, &["pre-stop"]);
            announcement.is_some_and(|call| call.value(name) == ours.value(name))
        }
        Some(_) => false,
        None => {
            disregarded(history, theirs).is_some_and(|origin| origin.variables.get(name) == ours.variables.get(name))
        }
    }
}

fn calls<'a>(period: &'a Period, action: &'a str) -> impl Iterator<Item = &'a Call> {
    period.calls.iter().filter(move |call| call.action == action)
}

/// Whether `one` has a successful call of this action that `other` lacks, and that meets the condition.
fn has_surplus(one: &Period, other: &Period, action: &str, condition: impl Fn(&Call) -> bool) -> bool {
    let is_shared = |call: &Call| {
        calls(other, action).any(|c| (&c.node, &c.rsc, &c.result) == (&call.node, &call.rsc, &call.result))
    };
    calls(one, action).any(|call| call.result == "0" && !is_shared(call) && condition(call))
}

fn instances(period: &Period) -> impl Iterator<Item = &String> {
    period.found.iter().filter(|text| !text.starts_with("fail-count"))
}

fn count(period: &Period, action: &str) -> usize {
    calls(period, action).count()
}

/// A step in which the managers differ.
struct Difference<'a> {
    /// The periods of Pacemaker, up to `theirs`.
    history: &'a [Period],
    theirs: &'a Period,
    ours: &'a Period,
}

impl Difference<'_> {
    fn ends_alike(&self) -> bool {
        self.theirs.found == self.ours.found
    }

    fn counts_alike(&self, actions: &[&str]) -> bool {
        actions
            .iter()
            .all(|action| count(self.theirs, action) == count(self.ours, action))
    }

    /// Whether our instances are as they were before the step.
    fn we_stay(&self) -> bool {
        let before = self.history.iter().nth_back(1);
        before.is_some_and(|before| instances(before).eq(instances(self.ours)))
    }

    /// Whether this action is the last that Pacemaker has run for the instance, and whether it has succeeded.
    fn follows(&self, call: &Call, action: &str) -> bool {
        let changes = ["start", "stop", "promote", "demote", "reload-agent", "probe"];
        preceding(self.history, call, &changes).is_some_and(|last| last.action == action && last.result == "0")
    }

    fn is_promotion(&self) -> bool {
        let found = || self.ours.found.iter();
        let has_failed = |call: &Call| found().any(|text| text.contains("#promote_0") && text.ends_with(&call.node));
        has_surplus(self.theirs, self.ours, "promote", has_failed) && found().any(|text| text.contains("promoted"))
    }

    fn is_demotion(&self) -> bool {
        let Self { theirs, ours, .. } = *self;
        let was_demoted = |call: &Call| {
            self.follows(
                &Call {
                    begin: theirs.begin,
                    ..call.clone()
                },
                "demote",
            )
        };
        let we_apply = calls(ours, "stop").chain(calls(ours, "reload-agent")).any(was_demoted);
        let pacemaker_restarts = has_surplus(theirs, ours, "stop", |call| self.follows(call, "demote"));
        let has_failed = calls(ours, "start")
            .chain(calls(ours, "stop"))
            .any(|call| call.result != "0");
        let demotes_again = has_failed
            && count(ours, "demote") > 0
            && ["demote", "pre-demote"]
                .iter()
                .any(|action| count(theirs, action) > count(ours, action))
            && self.counts_alike(&["stop", "post-stop", "promote", "post-promote"])
            && instances(theirs).eq(instances(ours));
        we_apply && ours.step.contains("Change") || pacemaker_restarts && self.ends_alike() || demotes_again
    }

    fn is_group(&self) -> bool {
        let is_group = self.history[0].calls.iter().any(|call| call.rsc == "b");
        let running = |rsc| instances(self.ours).filter(|text| text.starts_with(rsc)).count();
        let has_failed = calls(self.ours, "start")
            .chain(calls(self.ours, "stop"))
            .any(|call| call.result != "0");
        is_group
            && (running("b") < running("a") || has_failed)
            && self.counts_alike(&["start", "stop"])
            && self.ends_alike()
            && self.ours.calls.len() > self.theirs.calls.len()
    }

    fn is_reload(&self) -> bool {
        let is_banned = calls(self.theirs, "reload-agent").any(|call| ["1", "3"].contains(&&*call.result));
        let promotes_again = has_surplus(self.theirs, self.ours, "promote", |call| {
            self.follows(call, "reload-agent")
        });
        is_banned && self.we_stay() || promotes_again && self.ends_alike()
    }

    fn is_probe(&self) -> bool {
        let Self { theirs, ours, .. } = *self;
        let we_only_probe = ours
            .calls
            .iter()
            .all(|call| call.action == "probe" || call.action.starts_with("pre-"));
        let failed = calls(theirs, "probe").find(|probe| !["0", "7", "8"].contains(&&*probe.result));
        let pacemaker_hurries = failed.is_some_and(|probe| {
            calls(theirs, "start")
                .chain(calls(theirs, "stop"))
                .any(|call| call.begin < probe.end)
        });
        ours.step.contains("Refresh") && we_only_probe && self.we_stay() || pacemaker_hurries && self.ends_alike()
    }

    /// After a fencing or a failed promotion, we make all of Pacemaker's calls, and then start or promote more.
    fn is_next_plan(&self) -> bool {
        let Self { theirs, ours, .. } = *self;
        let has_cause = count(ours, "fence") > 0 || calls(ours, "promote").any(|call| call.result != "0");
        has_cause
            && self.counts_alike(&["stop", "demote", "post-stop", "post-demote"])
            && theirs
                .calls
                .iter()
                .all(|call| !has_surplus(theirs, ours, &call.action, |_| true))
            && ["start", "promote"]
                .iter()
                .any(|action| has_surplus(ours, theirs, action, |_| true))
    }

    /// Pacemaker's stop misses the instance, which keeps running.
    fn is_stop(&self) -> bool {
        let misses = |stop: &Call| {
            disregarded(self.history, stop).is_some_and(|origin| origin.value("dir") != stop.value("dir"))
        };
        !self.ends_alike() && self.ours.found.is_subset(&self.theirs.found) && calls(self.theirs, "stop").any(misses)
    }
}

/// The reason why the last period of Pacemaker's `history` has other calls or another outcome than ours.
pub fn explain(history: &[Period], ours: &Period) -> Option<Intended> {
    let theirs = history.last()?;
    let difference = Difference { history, theirs, ours };
    let reasons = [
        (Intended::Promotion, difference.is_promotion()),
        (Intended::Demotion, difference.is_demotion()),
        (Intended::Groups, difference.is_group()),
        (Intended::Reload, difference.is_reload()),
        (Intended::Probes, difference.is_probe()),
        (Intended::Plans, difference.is_next_plan()),
        (Intended::Stop, difference.is_stop()),
    ];
    reasons
        .into_iter()
        .find_map(|(reason, applies)| applies.then_some(reason))
}

#[test]
fn the_manual_lists_the_same_differences() {
    use Intended::*;
    let manual = include_str!("../../man/hb_crm.7");
    let section = manual.split(".Ss Differences in execution").nth(1).unwrap();
    let lines = section.lines().take_while(|line| *line != ".El");
    let listed: Vec<&str> = lines.filter_map(|line| line.strip_prefix(".It ")).collect();
    assert_eq!(
        listed,
        [Promotion, Demotion, Groups, Reload, Probes, Plans, Stop, Variables].map(|one| format!("{one:?}"))
    );
}
