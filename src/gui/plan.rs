//! The predicted effect of a command: which services move, and in what steps. The user confirms a plan by its digest.

use super::job::Job;
use ha_base::json::{Json, list, object};
use ha_base::secret;
use ha_base::status::Status;
use ha_base::time::Wall;
use ha_crm_model::cib::Cib;
use ha_crm_model::policy::input::{ResourceIndex, Role, Shape};
use ha_crm_model::policy::plan::{Plan as Transition, Task, What, plan};
use ha_crm_model::policy::{apply, input::Input};
use ha_crm_model::status::view::View;
use ha_crm_model::status::why;
use ha_crm_model::transition::history::clear_counts;
use ha_heartbeat_model::report::evacuation::{self, Progress};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;

/// The maximum number of consecutive transitions to simulate, because one transition can enable another.
const TRANSITIONS: usize = 6;

#[derive(Clone, Debug, Default)]
pub struct Plan {
    pub job: Job,
    pub moves: Vec<Move>,
    /// The services that do not move, but are restarted.
    pub restarts: Vec<String>,
    /// The steps in order, such as `vip stops on node1`.
    pub steps: Vec<String>,
    /// The error reported by the command, if any. A refused plan cannot be run.
    pub refused: Option<String>,
    /// The changed configuration lines, each prefixed with `-` or `+`.
    pub changes: String,
    /// Warnings that do not prevent the change.
    pub notes: Vec<String>,
    /// The object's current text, if another user has changed it in the meantime.
    pub theirs: Option<String>,
}

/// Where a service is running now, and where it would run. An empty list means that it is stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Move {
    pub service: String,
    pub from: Vec<String>,
    pub to: Vec<String>,
}

impl Plan {
    pub fn refused(job: Job, why: &str) -> Self {
        Self {
            job,
            refused: Some(secret::hide(why).into_owned()),
            ..Self::default()
        }
    }

    fn body(&self) -> Json {
        let names = |names: &[String]| list(names, |n| n.as_str().into());
        object([
            ("command", self.job.typed.as_str().into()),
            (
                "moves",
                list(&self.moves, |m| {
                    object([
                        ("service", m.service.as_str().into()),
                        ("from", names(&m.from)),
                        ("to", names(&m.to)),
                    ])
                }),
            ),
            ("restarts", names(&self.restarts)),
            ("steps", names(&self.steps)),
            ("refused", self.refused.as_deref().into()),
            ("changes", self.changes.as_str().into()),
            ("notes", names(&self.notes)),
            ("afterwards", self.job.afterwards.as_str().into()),
            ("theirs", self.theirs.as_deref().into()),
        ])
    }

    /// Returns a digest that identifies the plan.
    pub fn digest(&self) -> String {
        let digest = Sha256::digest(self.body().to_string().as_bytes());
        digest.iter().take(16).map(|b| format!("{b:02x}")).collect()
    }

    pub fn to_json(&self) -> Json {
        let Json::Object(mut members) = self.body() else {
            unreachable!("a plan is an object")
        };
        members.push(("digest".to_owned(), self.digest().as_str().into()));
        Json::Object(members)
    }
}

/// Returns the nodes on which a service is running. For a group, this is the location of its last member.
fn places(view: &View<'_>, r: ResourceIndex) -> Vec<String> {
    let parts = view.input.primitives(r);
    let parts = match view.input.resources[r].shape {
        Shape::Group(_) => &parts[parts.len().saturating_sub(1)..],
        Shape::Primitive(_) | Shape::Clone(_) => &parts[..],
    };
    let mut nodes = BTreeSet::new();
    for part in parts {
        for n in view.state.running_on(*part) {
            let name = &view.input.nodes[n].uname;
            nodes.insert(match view.state.role(*part, n) {
                Role::Master => format!("{name} (master)"),
                Role::Started | Role::Slave | Role::Stopped => name.clone(),
            });
        }
    }
    nodes.into_iter().collect()
}

/// Predicts what the policy engine does with a modified CIB, assuming that all actions succeed.
pub fn of_crm(job: Job, before: &Cib, after: &Cib, now: Wall) -> Plan {
    let mut steps = Vec::new();
    let end = settled(after.clone(), now, &mut steps);
    compared(job, before, &end, steps, now)
}

/// Like `of_crm`, for a restart. `stopped` is the CIB after the stop, which is then undone. Stopped services may start
/// on another node.
pub fn of_restart(job: Job, before: &Cib, stopped: &Cib, now: Wall) -> Plan {
    let mut steps = Vec::new();
    let mut root = settled(stopped.clone(), now, &mut steps).root().clone();
    *root.child_or_new("configuration") = before.configuration().clone();
    let again = Cib::from_element(root).expect("the root element is still cib");
    let end = settled(again, now, &mut steps);
    compared(job, before, &end, steps, now)
}

/// Simulates transitions until the CIB is stable.
fn settled(mut cib: Cib, now: Wall, steps: &mut Vec<String>) -> Cib {
    for _ in 0..TRANSITIONS {
        let view = View::new(&cib, now);
        let transition = plan(&view.input, &view.state);
        let mut next = apply::apply(&cib, &view.input, &transition);
        // An edit may clear the failures that keep a resource down.
        for action in &transition.actions {
            if let What::ClearFailCount { rsc, node } = action.what {
                let node = &view.input.nodes[node];
                let id = &view.input.resources[rsc].plain;
                let edits = clear_counts(node.id.as_str(), &node.transient, id);
                let cleared = next.apply(&edits, &Default::default());
                cleared.expect("these edits of the status are never refused");
            }
        }
        if next == cib {
            break;
        }
        for step in told(&view.input, &transition) {
            if !steps.contains(&step) {
                steps.push(step);
            }
        }
        cib = next;
    }
    cib
}

fn compared(job: Job, before: &Cib, end: &Cib, steps: Vec<String>, now: Wall) -> Plan {
    let (old, new) = (View::new(before, now), View::new(end, now));
    let moves = new.input.tops.iter().filter_map(|r| {
        let service = new.input.resources[*r].id.clone();
        // For a new group or clone, use the previous location of its last member.
        let member = || {
            old.input
                .resource(&new.input.resources[*new.input.primitives(*r).last()?].plain)
        };
        let from = old
            .input
            .resource(&service)
            .or_else(member)
            .map(|was| places(&old, was));
        let to = places(&new, *r);
        // Report a new service even if it would not start.
        (from.as_ref() != Some(&to)).then(|| Move {
            service,
            from: from.unwrap_or_default(),
            to,
        })
    });
    let moves: Vec<Move> = moves.collect();
    let notes = moves.iter().filter(|m| m.to.is_empty()).filter_map(|m| {
        let parts = new.input.primitives(new.input.resource(&m.service)?);
        let stopped = parts.into_iter().find(|p| new.is_wanted(*p) && !new.is_active(*p))?;
        let why = why::why(&new, stopped).line(&new);
        Some(format!("{} would not run: {why}.", new.input.resources[stopped].plain))
    });
    Plan {
        job,
        notes: notes.collect(),
        moves,
        steps,
        ..Plan::default()
    }
}

/// Describes the steps of a transition, omitting probes and monitors because they change nothing.
fn told(input: &Input, transition: &Transition) -> Vec<String> {
    let one = |what: &What| {
        let (rsc, node, verb) = match what {
            What::Run { rsc, node, task } => (
                rsc,
                node,
                match task {
                    Task::Start => "starts on",
                    Task::Stop => "stops on",
                    Task::Promote => "becomes master on",
                    Task::Demote => "is no longer master on",
                    Task::Reload => "reloads its parameters on",
                    Task::MigrateTo(_) => "live-migrates from",
                    Task::MigrateFrom(_) => "arrives on",
                    Task::Probe | Task::Monitor(_) | Task::Cancel(_) | Task::Notify { .. } => return None,
                },
            ),
            What::Fence { node, action } => {
                return Some(format!("{} is fenced ({action})", input.nodes[*node].uname));
            }
            What::Gone { .. }
            | What::Mark(_)
            | What::Attribute { .. }
            | What::Migration { .. }
            | What::Shutdown(_)
            | What::ClearFailCount { .. }
            | What::Lock { .. }
            | What::Forget { .. } => return None,
        };
        Some(format!(
            "{} {verb} {}",
            input.resources[*rsc].plain, input.nodes[*node].uname
        ))
    };
    transition.actions.iter().filter_map(|a| one(&a.what)).collect()
}

/// For `hb_maintenance standby`. Among several takers, the node chooses when it gives the groups away.
pub fn of_standby(job: Job, status: &Status, node: &str) -> Plan {
    let keys = evacuation::groups_on(status, node);
    if let Progress::Impossible(why) = evacuation::progress(status, node, &keys) {
        return Plan::refused(job, &why);
    }
    let takers: Vec<&str> = status
        .available()
        .map(|n| &*n.name)
        .filter(|name| *name != node)
        .collect();
    let moves = keys.into_iter().map(|service| Move {
        service,
        from: vec![node.to_owned()],
        to: vec![takers.join(" or ")],
    });
    Plan {
        job,
        moves: moves.collect(),
        ..Plan::default()
    }
}

/// Builds a plan from a dry run of `hb_standby` or `hb_takeover`, which is a list of `group`, `from`, `to`, `why` and
/// `restarts`.
pub fn of_groups(job: Job, dry_run: &Json) -> Plan {
    let all = dry_run.items();
    let names = |node: &Json| match node.text() {
        "" => Vec::new(),
        name => vec![name.to_owned()],
    };
    let moves = all.iter().filter(|m| !m.get("to").text().is_empty()).map(|m| Move {
        service: m.get("group").text().to_owned(),
        from: names(m.get("from")),
        to: names(m.get("to")),
    });
    let moves: Vec<Move> = moves.collect();
    let stays = all.first().filter(|_| moves.is_empty());
    Plan {
        job,
        refused: stays.map(|m| format!("{} would stay: {}", m.get("group").text(), m.get("why").text())),
        moves,
        restarts: restarts(dry_run),
        ..Plan::default()
    }
}

pub fn restarts(dry_run: &Json) -> Vec<String> {
    let mut all = Vec::new();
    for service in dry_run.items().iter().flat_map(|m| m.get("restarts").items()) {
        let name = service.text().to_owned();
        if !all.contains(&name) {
            all.push(name);
        }
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dry_run_is_reported_and_a_different_one_has_a_different_digest() {
        let plan = |text: &str| of_groups(Job::of(&["hb_standby"]), &Json::parse(text).unwrap());
        let moves =
            plan(r#"[{"group":"a","from":"n1","to":"n2","why":""},{"group":"b","from":null,"to":null,"why":"x"}]"#);
        assert_eq!(
            (moves.moves.len(), &*moves.moves[0].to[0], &moves.refused),
            (1, "n2", &None)
        );
        let stays = plan(r#"[{"group":"a","from":"n1","to":null,"why":"node n2 is dead"}]"#);
        assert_eq!(stays.refused.as_deref(), Some("a would stay: node n2 is dead"));
        assert_eq!(plan("[]").digest(), plan("[]").digest());
        assert_ne!(moves.digest(), stays.digest());
    }
}
