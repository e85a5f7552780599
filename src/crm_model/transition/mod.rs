//! Executes a plan: dispatches the actions that are ready, and uses their results to release the next ones.
//!
//! * [`operation`]: the operations sent to nodes
//! * `notify`: the notification variables of clone instances
//! * [`history`]: the status edits for finished operations
//!
//! An action is confirmed by a history entry that carries its transition key. The status and the transition therefore
//! agree, regardless of which node wrote the entry and how it arrived. After an unexpected event, only the actions
//! that conclude completed steps are dispatched. The transition ends once its running actions have finished, and a new plan is
//! then due. Lost nodes are [fenced](Transition::fence) in the meantime.

pub mod history;
mod notify;
pub mod operation;
#[cfg(test)]
mod tests;

pub use operation::Operation;

use crate::cib::{Edit, Element};
use crate::policy::history::{Entry, State};
use crate::policy::index::NodeIndex;
use crate::policy::input::Input;
use crate::policy::plan::{Plan, Task, UNFENCE, What};
use crate::policy::{locks, migration_log};
use ha_base::time::{Duration, Instant};
use notify::NotifyVariables;
use operation::{expected, name_of};
use std::collections::BTreeSet;

/// An action's index in the plan, which identifies it in results.
pub type Id = usize;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Command {
    /// Runs an operation on its node. The result arrives through the history.
    Run {
        id: Id,
        operation: Operation,
    },
    /// Like `Run`, but the node replies directly and writes no history.
    Notify {
        id: Id,
        operation: Operation,
    },
    /// Cancels a monitor. The node replies.
    Cancel {
        id: Id,
        node: String,
        rsc: String,
        interval: Duration,
    },
    /// Deletes a resource's history on a node. The node replies.
    Forget {
        id: Id,
        node: String,
        rsc: String,
    },
    Fence {
        id: Id,
        node: String,
        action: String,
    },
    /// Allows a departing node to shut down, now that it runs no resources.
    Release {
        node: String,
    },
    /// Writes edits to the status.
    Edit {
        id: Id,
        edits: Vec<Edit>,
    },
    /// A live node did not reply in time. Record that as the operation's result.
    Lost(Operation),
    /// The transition has ended. `Some` gives the reason if it is incomplete.
    Over(Option<String>),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    Timer,
    /// An entry was added to a node's history.
    Line {
        node: String,
        line: Element,
    },
    /// An action without a history entry has finished.
    Answered {
        id: Id,
        good: bool,
    },
    NodeLost(String),
    /// Requests may have been lost and must be resent.
    Repeat,
    /// An unrelated change, with its description.
    Abort(String),
    /// The node is self-fencing, so the stops of the next plan cannot wait for a monitor's `start-delay`.
    Hurry,
}

/// The interval for resending an unanswered request. The node may have restarted, or its reply may have been lost. A
/// node that already has the request ignores the duplicate.
const AGAIN: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Course {
    Waits,
    Runs {
        until: Instant,
        /// When to resend the request if no result has arrived.
        again: Instant,
    },
    Done,
    /// Failed, or no longer runnable.
    Failed,
}

#[derive(Debug)]
struct Job {
    act: Act,
    /// The jobs that wait for this one.
    next: Vec<Id>,
    /// The number of prerequisites that are not done.
    missing: usize,
    course: Course,
    /// The job is sent even after an abort. No later plan contains the notification or record of a completed step, and
    /// a later plan might restart a resource that has already migrated instead of completing the migration.
    owed: bool,
}

impl Job {
    /// Whether this node has yet to complete the job.
    fn needs(&self, node: &str) -> bool {
        let is_there = match &self.act {
            Act::Run(operation) | Act::Notify(operation) => operation.node == node,
            Act::Cancel(on, ..) | Act::Forget(on, _) => on == node,
            Act::Nothing | Act::Fence(..) | Act::Release(_) | Act::Edit(_) => false,
        };
        is_there && matches!(self.course, Course::Runs { .. } | Course::Waits)
    }

    fn needs_command(&self) -> bool {
        !matches!(self.act, Act::Nothing)
    }
}

#[derive(Clone, Debug)]
enum Act {
    Nothing,
    Run(Box<Operation>),
    Notify(Box<Operation>),
    Cancel(String, String, Duration),
    Forget(String, String),
    Fence(String, String),
    Release(String),
    Edit(Vec<Edit>),
}

impl Act {
    /// When to resend a request that was sent at `now`. Local actions always complete and fencing must not happen
    /// twice, so neither is resent.
    fn again_at(&self, now: Instant) -> Instant {
        match self {
            Self::Run(_) | Self::Notify(_) | Self::Cancel(..) | Self::Forget(..) => now + AGAIN,
            Self::Nothing | Self::Fence(..) | Self::Release(_) | Self::Edit(_) => Instant::NEVER,
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Settings {
    /// The maximum number of concurrent actions. 0 means no limit.
    pub batch_limit: usize,
    /// The maximum number of concurrent live migrations from or to each node. 0 means no limit.
    pub migration_limit: usize,
    /// The time allowed for a reply in addition to the operation's timeout.
    pub margin: Duration,
    pub fence_timeout: Duration,
}

#[derive(Debug)]
pub struct Transition {
    number: u64,
    run: String,
    jobs: Vec<Job>,
    /// The jobs whose prerequisites are done, pseudo actions first. The flag is set for jobs that need a command.
    ready: BTreeSet<(bool, Id)>,
    /// The running jobs, by their next deadline.
    running: BTreeSet<(Instant, Id)>,
    settings: Settings,
    aborted: Option<String>,
    over: bool,
}

/// Splits a transition key into action, transition number and run.
fn parts(key: &str) -> Option<(Id, u64, &str)> {
    let mut words = key.splitn(4, ':');
    let (id, number, _, run) = (words.next()?, words.next()?, words.next()?, words.next()?);
    Some((id.parse().ok()?, number.parse().ok()?, run))
}

impl Transition {
    /// `run` identifies the current term of this DC and is part of every key.
    pub fn new(number: u64, run: &str, settings: Settings, input: &Input, state: &State, plan: &Plan) -> Self {
        let told = NotifyVariables::new(input, state, plan);
        let job = |(id, action): (Id, &crate::policy::plan::Action)| Job {
            act: act(input, &told, &action.what, &|rc| format!("{id}:{number}:{rc}:{run}")),
            next: Vec::new(),
            missing: action.after.len(),
            course: Course::Waits,
            owed: !action.after.is_empty()
                && matches!(
                    action.what,
                    What::Run {
                        task: Task::Notify { after: true, .. } | Task::MigrateFrom(_),
                        ..
                    } | What::Attribute { .. }
                        | What::Migration { source: None, .. }
                ),
        };
        let mut jobs: Vec<Job> = plan.actions.iter().enumerate().map(job).collect();
        for (id, action) in plan.actions.iter().enumerate() {
            action.after.iter().for_each(|before| jobs[*before].next.push(id));
        }
        let ready = jobs.iter().enumerate().filter(|(_, job)| job.missing == 0);
        Self {
            ready: ready.map(|(id, job)| (job.needs_command(), id)).collect(),
            running: BTreeSet::new(),
            number,
            run: run.to_owned(),
            jobs,
            settings,
            aborted: None,
            over: false,
        }
    }

    pub fn number(&self) -> u64 {
        self.number
    }

    pub fn is_over(&self) -> bool {
        self.over
    }

    /// Whether the transition has been aborted, and is waiting for an action other than fencing.
    pub fn is_draining(&self) -> bool {
        self.aborted.is_some() && self.running.len() > self.fencing().count()
    }

    /// The targets of the running fencing actions.
    pub fn fencing(&self) -> impl Iterator<Item = &str> {
        self.running.iter().filter_map(|(_, id)| match &self.jobs[*id].act {
            Act::Fence(node, action) if action != UNFENCE => Some(&**node),
            _ => None,
        })
    }

    /// Whether this node is being fenced or has been released. The transition continues without it, because no later
    /// plan would tell the clones that their instances on it have stopped.
    pub fn expects_loss(&self, node: &str) -> bool {
        let is_leaving = |job: &Job| match (&job.act, job.course) {
            (Act::Fence(target, action), Course::Runs { .. }) => target == node && action != UNFENCE,
            (Act::Release(target), Course::Done) => target == node,
            _ => false,
        };
        self.jobs.iter().any(is_leaving) && !self.jobs.iter().any(|job| job.needs(node))
    }

    /// Dispatches a fencing action that is not in the plan, regardless of the batch limit.
    pub fn fence(&mut self, now: Instant, node: &str, action: &str, out: &mut Vec<Command>) {
        self.jobs.push(Job {
            act: Act::Fence(node.to_owned(), action.to_owned()),
            next: Vec::new(),
            missing: 0,
            course: Course::Waits,
            owed: true,
        });
        self.dispatch(now, self.jobs.len() - 1, out);
    }

    /// When the next [`Event::Timer`] is due.
    pub fn deadline(&self) -> Instant {
        self.running.first().map_or(Instant::NEVER, |(at, _)| *at)
    }

    /// Dispatches the actions that have no prerequisites. Call it once.
    pub fn begin(&mut self, now: Instant) -> Vec<Command> {
        let mut out = Vec::new();
        self.go_on(now, &mut out);
        out
    }

    pub fn handle(&mut self, now: Instant, event: Event) -> Vec<Command> {
        let mut out = Vec::new();
        if self.over {
            return out;
        }
        match event {
            Event::Timer => {
                self.expire(now, &mut out);
                self.repeat(now, now, &mut out);
            }
            Event::Repeat => self.repeat(now, Instant::NEVER, &mut out),
            Event::Line { node, line } => self.line(&node, &line),
            Event::Answered { id, good } => {
                // Ignore duplicate replies.
                if !self.is_running(id) {
                    return out;
                }
                // A notification has no history, so the next plan would only repeat it.
                let good = good || matches!(self.jobs[id].act, Act::Notify(_));
                self.set_course(id, if good { Course::Done } else { Course::Failed });
                if !good {
                    self.abort(format!("action {id} failed"));
                }
            }
            Event::NodeLost(node) => self.lost(&node),
            Event::Abort(why) => self.abort(why),
            Event::Hurry => self.abandon_delayed_monitors(),
        }
        self.go_on(now, &mut out);
        out
    }

    fn abort(&mut self, why: String) {
        self.aborted.get_or_insert(why);
    }

    /// The stop of its resource cancels such a monitor.
    fn abandon_delayed_monitors(&mut self) {
        for id in 0..self.jobs.len() {
            let is_delayed =
                matches!(&self.jobs[id].act, Act::Run(o) if !o.interval.is_zero() && !o.start_delay.is_zero());
            if is_delayed && self.is_running(id) {
                self.set_course(id, Course::Failed);
                self.abort("this node is self-fencing".to_owned());
            }
        }
    }

    fn line(&mut self, node: &str, line: &Element) {
        let entry = Entry::read(line);
        // A pending entry only shows that the operation has started.
        if entry.status == crate::policy::history::PENDING {
            return;
        }
        // The last-failure entry duplicates another entry.
        if line.id().ends_with(crate::policy::record::LAST_FAILURE) {
            return;
        }
        let key = line.get("transition-key").unwrap_or_default();
        let mine = parts(key).filter(|(_, number, run)| *number == self.number && *run == self.run);
        match mine {
            Some((id, ..)) if self.is_running(id) => {
                let good = entry.rc == entry.expected && entry.status == 0;
                self.set_course(id, if good { Course::Done } else { Course::Failed });
                if !good {
                    let op = line.get("operation_key").unwrap_or_default();
                    self.abort(format!(
                        "{op} on {node} ended with {} (status {})",
                        entry.rc, entry.status
                    ));
                }
            }
            Some(_) | None => {
                let op = line.get("operation_key").unwrap_or_default();
                self.abort(format!("{op} on {node} ended unexpectedly with {}", entry.rc));
            }
        }
    }

    fn lost(&mut self, node: &str) {
        for id in 0..self.jobs.len() {
            if self.jobs[id].needs(node) {
                self.set_course(id, Course::Failed);
            }
        }
        self.abort(format!("node {node} was lost"));
    }

    fn is_running(&self, id: Id) -> bool {
        let job = self.jobs.get(id);
        job.is_some_and(|job| matches!(job.course, Course::Runs { .. }))
    }

    /// Changes the state of a job, and keeps `running` and `ready` up to date. Of the jobs that follow a failed one,
    /// only the notifications of that attempt become ready.
    fn set_course(&mut self, id: Id, course: Course) {
        let was_running = self.is_running(id);
        if let Course::Runs { until, again } = std::mem::replace(&mut self.jobs[id].course, course) {
            self.running.remove(&(until.min(again), id));
        }
        match course {
            Course::Runs { until, again } => drop(self.running.insert((until.min(again), id))),
            Course::Done => self.release_successors(id, |_| true),
            Course::Failed if was_running => self.release_successors(id, |job| matches!(job.act, Act::Notify(_))),
            Course::Waits | Course::Failed => {}
        }
    }

    fn release_successors(&mut self, id: Id, is_selected: impl Fn(&Job) -> bool) {
        for next in std::mem::take(&mut self.jobs[id].next) {
            let job = &mut self.jobs[next];
            if !is_selected(job) {
                continue;
            }
            job.missing -= 1;
            if job.missing == 0 {
                self.ready.insert((job.needs_command(), next));
            }
        }
    }

    /// The running jobs with a deadline up to `limit`, in the order of the plan.
    fn due(&self, limit: Instant) -> BTreeSet<Id> {
        self.running.range(..=(limit, Id::MAX)).map(|(_, id)| *id).collect()
    }

    fn expire(&mut self, now: Instant, out: &mut Vec<Command>) {
        for id in self.due(now) {
            if !matches!(self.jobs[id].course, Course::Runs { until, .. } if now >= until) {
                continue;
            }
            // Its result would be ignored. A new plan would only begin with the same notification.
            if matches!(self.jobs[id].act, Act::Notify(_)) {
                self.set_course(id, Course::Done);
                continue;
            }
            self.set_course(id, Course::Failed);
            if let Act::Run(operation) = &self.jobs[id].act {
                out.push(Command::Lost((**operation).clone()));
            }
            self.abort(format!("no result was received for action {id}"));
        }
    }

    /// Resends the requests that are due up to `limit`.
    fn repeat(&mut self, now: Instant, limit: Instant, out: &mut Vec<Command>) {
        for id in self.due(limit) {
            if let Course::Runs { until, again } = self.jobs[id].course
                && again <= limit
                && again != Instant::NEVER
            {
                let again = self.jobs[id].act.again_at(now);
                self.set_course(id, Course::Runs { until, again });
                out.push(self.command(id).0);
            }
        }
    }

    /// Dispatches the actions that are ready.
    fn go_on(&mut self, now: Instant, out: &mut Vec<Command>) {
        if self.over {
            return;
        }
        let batch_limit = self.settings.batch_limit;
        while let Some(&(needs_command, id)) = self.ready.iter().find(|(_, id)| !self.exceeds_migration_limit(*id)) {
            if needs_command && batch_limit > 0 && self.running.len() >= batch_limit {
                break;
            }
            self.ready.remove(&(needs_command, id));
            let job = &self.jobs[id];
            if job.course != Course::Waits || self.aborted.is_some() && !job.owed {
                continue;
            }
            self.dispatch(now, id, out);
        }
        // Any job that is still waiting follows a failure or was cancelled by an abort.
        if self.running.is_empty() {
            self.over = true;
            out.push(Command::Over(self.aborted.clone()));
        }
    }

    fn dispatch(&mut self, now: Instant, id: Id, out: &mut Vec<Command>) {
        let job = &self.jobs[id];
        let (again, mut course) = (job.act.again_at(now), Course::Done);
        if job.needs_command() {
            let (command, limit) = self.command(id);
            out.push(command);
            if let Some(until) = limit.map(|limit| now + limit) {
                course = Course::Runs { until, again };
            }
        }
        self.set_course(id, course);
    }

    fn exceeds_migration_limit(&self, id: Id) -> bool {
        let ends = |id: Id| match &self.jobs[id].act {
            Act::Run(operation) if operation.name == "migrate_to" => operation.moved().map(<[String; 2]>::from),
            _ => None,
        };
        let load = |node: &String| {
            let running = self.running.iter().filter_map(|(_, id)| ends(*id));
            running.filter(|ends| ends.contains(node)).count()
        };
        let limit = self.settings.migration_limit;
        limit > 0 && ends(id).is_some_and(|ends| ends.iter().any(|node| load(node) >= limit))
    }

    /// The command for an action and its timeout. `None` means that the action completes immediately.
    fn command(&self, id: Id) -> (Command, Option<Duration>) {
        let margin = self.settings.margin;
        let long = |o: &Operation| Some(o.timeout.saturating_add(o.start_delay).saturating_add(margin));
        match self.jobs[id].act.clone() {
            Act::Nothing => unreachable!("this action completes without being sent to a node"),
            Act::Run(operation) => {
                let limit = long(&operation);
                let operation = *operation;
                (Command::Run { id, operation }, limit)
            }
            Act::Notify(operation) => {
                let limit = long(&operation);
                let operation = *operation;
                (Command::Notify { id, operation }, limit)
            }
            Act::Cancel(node, rsc, interval) => {
                let command = Command::Cancel {
                    id,
                    node,
                    rsc,
                    interval,
                };
                (command, Some(margin))
            }
            Act::Forget(node, rsc) => (Command::Forget { id, node, rsc }, Some(margin)),
            Act::Fence(node, action) => {
                let limit = self.settings.fence_timeout.saturating_add(margin);
                (Command::Fence { id, node, action }, Some(limit))
            }
            Act::Release(node) => (Command::Release { node }, None),
            Act::Edit(edits) => (Command::Edit { id, edits }, Some(margin)),
        }
    }
}

fn act(input: &Input, told: &NotifyVariables, what: &What, key: &dyn Fn(i32) -> String) -> Act {
    let uname = |n: NodeIndex| input.nodes[n].uname.clone();
    match what {
        What::Mark(_) | What::Gone { .. } => Act::Nothing,
        What::Run { rsc, node, task } => {
            let plain = || input.resources[*rsc].plain.clone();
            if let Task::Cancel(_) = task {
                return Act::Cancel(uname(*node), plain(), name_of(task).1);
            }
            let key = key(expected(input, *rsc, task));
            let Some(operation) = Operation::of(input, told, *rsc, *node, task, key) else {
                return Act::Nothing;
            };
            match task {
                Task::Notify { .. } => Act::Notify(Box::new(operation)),
                _ => Act::Run(Box::new(operation)),
            }
        }
        What::Fence { node, action } => Act::Fence(uname(*node), action.clone()),
        What::Attribute { node, name, value } => {
            let (id, uname) = (&*input.nodes[*node].id, &*input.nodes[*node].uname);
            let node = history::Node { id, uname };
            Act::Edit(vec![match value {
                Some(value) => history::set(node, &[(name.clone(), value.clone())]),
                None => history::unset(node, name),
            }])
        }
        What::Migration { rsc, source, target } => Act::Edit(vec![migration_log::edit(input, *rsc, *target, *source)]),
        What::Shutdown(node) => Act::Release(uname(*node)),
        What::ClearFailCount { rsc, node } => Act::Edit(history::clear_counts(
            input.nodes[*node].id.as_str(),
            &input.nodes[*node].transient,
            &input.resources[*rsc].plain,
        )),
        What::Lock { rsc, node, waits } => {
            Act::Edit(vec![locks::edit(input, &input.resources[*rsc].plain, *node, *waits)])
        }
        What::Forget { rsc, node } => Act::Forget(uname(*node), input.resources[*rsc].plain.clone()),
    }
}
