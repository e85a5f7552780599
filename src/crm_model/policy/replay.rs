//! Replays a resource's history on a node in chronological order, to find its final state and the effects of its
//! failures.

use super::definition;
use super::entry::{Entry, FAILED_MASTER, MASTER, NOT_INSTALLED, NOT_RUNNING, Outcome, PENDING, outcome};
use super::failures::{has_expired, reaction};
use super::history::{Failure, OnNode, Sent};
use super::input::{Input, NodeIndex, OnFail, Primitive, ResourceIndex, Role};
use super::resets;
use crate::agents::operation::leaves_role_open;
use ha_base::time::Duration;

/// The effect of a failure beyond the resource's state on the node.
pub(super) enum Verdict {
    Failed(Box<Failure>),
    /// Bans all instances of the resource.
    Banned(&'static str),
    /// A stop failed, which bans this instance from the node.
    NotStopped,
    Nowhere,
    Standby,
    Fence,
    /// A stop failed, and [`super::resets`] decides whether the node is fenced.
    Stuck,
}

/// `left_alone` means unmanaged, by configuration or because of the history of a node that was read earlier.
pub(super) fn replay(
    input: &Input,
    r: ResourceIndex,
    primitive: &Primitive,
    node: NodeIndex,
    entries: &[Entry],
    left_alone: bool,
) -> (OnNode, Vec<Verdict>) {
    let is_set = input.is_promotable(r);
    let mut replay = Replay {
        input,
        r,
        primitive,
        node,
        started: if is_set { Role::Slave } else { Role::Started },
        has_start: entries
            .iter()
            .any(|e| ["start", "migrate_from"].contains(&&*e.operation)),
        current: (entries.iter().rev())
            .take_while(|e| !e.interval.is_zero())
            .filter(|e| !e.is_last_failure && !matches!(outcome(e), Outcome::Good | Outcome::Pending))
            .map(|e| e.call)
            .collect(),
        here: OnNode::default(),
        verdicts: Vec::new(),
        failed: None,
        left_alone,
        is_spared: false,
    };
    for e in entries {
        replay.entry(e);
    }
    replay.react();
    let Replay { mut here, verdicts, .. } = replay;
    here.failed &= here.role != Role::Stopped;
    definition::compare(input, r, node, primitive, entries, &mut here);
    (here, verdicts)
}

fn sent(e: &Entry, has_failed: bool) -> Sent {
    Sent {
        target: e.target.clone().unwrap_or_default(),
        at: e.at,
        has_failed,
    }
}

struct Replay<'a> {
    input: &'a Input,
    r: ResourceIndex,
    primitive: &'a Primitive,
    node: NodeIndex,
    /// The role after a start.
    started: Role,
    /// Whether the history contains a start.
    has_start: bool,
    /// The calls of the monitors that are still failing. Such a failure does not expire.
    current: Vec<i64>,
    here: OnNode,
    verdicts: Vec<Verdict>,
    /// The operation that failed most recently.
    failed: Option<(String, Duration)>,
    left_alone: bool,
    /// A stop has failed, and would have caused fencing without the quorum protocol.
    is_spared: bool,
}

impl Replay<'_> {
    fn entry(&mut self, e: &Entry) {
        self.here.newest = self.here.newest.max(e.at);
        // It is not a failure if an unmanaged resource stops.
        let let_go = self.left_alone && e.operation == "monitor" && e.rc == NOT_RUNNING && e.status != PENDING;
        match if let_go { Outcome::Good } else { outcome(e) } {
            Outcome::Pending => self.pending(e),
            Outcome::Good => self.good(e),
            bad @ (Outcome::Soft | Outcome::Hard | Outcome::Fatal) => self.bad(e, bad),
        }
    }

    fn pending(&mut self, e: &Entry) {
        if !e.is_probe() {
            self.here.pending = Some(e.operation.clone());
            self.here.known |= e.operation != "stop";
        }
        match &*e.operation {
            "start" => {
                self.here.role = self.here.role.max(self.started);
                self.here.recurring.clear();
                // This entry has replaced that of the stop which ended the failure.
                self.end_failure();
            }
            "promote" => self.here.role = Role::Master,
            "migrate_to" => {
                self.here.role = self.here.role.max(self.started);
                self.here.sent = Some(sent(e, false));
            }
            _ => {}
        }
    }

    fn good(&mut self, e: &Entry) {
        let here = &mut self.here;
        here.known = true;
        here.may_be_master = false;
        let clears = match &*e.operation {
            "monitor" => {
                here.role = match e.found() {
                    NOT_RUNNING => Role::Stopped,
                    MASTER | FAILED_MASTER => Role::Master,
                    _ => here.role.max(self.started),
                };
                let key = (e.operation.clone(), e.interval);
                let same = self.failed.as_ref() == Some(&key);
                if !e.interval.is_zero() {
                    here.recurring.insert(key);
                }
                same || e.found() == NOT_RUNNING
            }
            // Any other failure still needs its stop.
            "demote" => self.done(e) && self.here.on_fail == Some(OnFail::Demote),
            _ => self.done(e),
        };
        if clears {
            self.end_failure();
        }
    }

    fn end_failure(&mut self) {
        self.is_spared = false;
        if self.here.on_fail <= Some(OnFail::Block) {
            self.here.on_fail = None;
            self.here.unfit = false;
        }
    }

    /// Updates the role after an operation other than a monitor. Returns whether the operation changes roles.
    fn done(&mut self, e: &Entry) -> bool {
        let here = &mut self.here;
        match &*e.operation {
            "start" | "migrate_from" => {
                here.role = self.started;
                here.recurring.clear();
                here.sent = None;
            }
            // It still needs a stop here, whether or not it arrived. `migration_log::settle` handles that.
            "migrate_to" => {
                here.role = here.role.max(self.started);
                here.recurring.clear();
                here.sent = Some(sent(e, false));
            }
            "stop" => {
                here.role = Role::Stopped;
                here.recurring.clear();
                // This does not stop what has reached the target. A failure stays in the history after its recovery.
                here.sent.take_if(|sent| sent.has_failed);
            }
            "promote" | "demote" => {
                here.role = if e.operation == "promote" {
                    Role::Master
                } else {
                    Role::Slave
                };
                // This entry replaced the start's entry, so earlier monitors belong to another role.
                if !self.has_start {
                    here.recurring.clear();
                }
            }
            _ => return false,
        }
        here.since = e.at;
        true
    }

    fn bad(&mut self, e: &Entry, bad: Outcome) {
        self.verdicts.push(Verdict::Failed(Box::new(self.failure(e))));
        let recurs = e.operation == "monitor" && !e.interval.is_zero();
        if recurs && !e.is_last_failure {
            self.here.recurring.insert((e.operation.clone(), e.interval));
        }
        let is_role_open = !recurs && leaves_role_open(&e.operation, e.rc);
        let is_current = recurs && self.current.contains(&e.call);
        if !is_current && has_expired(self.input, self.r, e.at, [(&*e.operation, e.interval)].into_iter()) {
            if recurs {
                // The monitor's current result may be unknown, so restart the monitor.
                self.here.changed_monitors.insert((e.operation.clone(), e.interval));
            }
            // The stop that followed may have failed too, and expires later.
            self.here.may_be_master |= is_role_open;
            return;
        }
        self.here.known = true;
        let mut reaction = reaction(self.input, self.r, self.primitive, e);
        if reaction == OnFail::Ignore && e.status == NOT_INSTALLED {
            // A missing agent cannot be ignored.
            reaction = OnFail::Restart;
        }
        if reaction == OnFail::Fence && e.operation == "stop" && resets::must_help(self.input, self.r, self.node) {
            (reaction, self.is_spared) = (OnFail::Block, true);
        }
        if reaction == OnFail::Ignore {
            // Treat the operation as successful.
            self.here.ignored = true;
            self.done(e);
        } else {
            self.failed = Some((e.operation.clone(), e.interval));
            self.here.on_fail = self.here.on_fail.max(Some(reaction));
            if reaction == OnFail::Stop {
                self.verdicts.push(Verdict::Nowhere);
            }
            self.verdicts.extend(match bad {
                _ if e.operation == "stop" => Some(Verdict::NotStopped),
                Outcome::Hard => Some(Verdict::Banned("it cannot run there")),
                Outcome::Fatal => Some(Verdict::Nowhere),
                _ => None,
            });
            self.here.unfit |= e.operation == "promote";
            self.here.may_be_master |= is_role_open;
            if e.operation == "start" {
                self.here.recurring.clear();
            }
            if e.operation == "migrate_to" {
                self.here.sent = Some(sent(e, true));
                self.here.since = e.at;
            }
        }
        if reaction != OnFail::Ignore || e.operation == "monitor" {
            self.here.role = match &*e.operation {
                "promote" => Role::Master,
                // The demotion may not have happened and must not be retried, so it still counts as a master.
                "demote" if reaction == OnFail::Block => Role::Master,
                "demote" => Role::Slave,
                _ if e.is_probe() && e.rc == 5 => Role::Stopped,
                _ if e.rc == FAILED_MASTER || e.rc == MASTER => Role::Master,
                _ => self.here.role.max(self.started),
            };
        }
    }

    fn react(&mut self) {
        if self.is_spared {
            self.here.blocked = !self.input.nodes[self.node].unclean;
            self.verdicts.push(Verdict::Stuck);
        }
        let Some(reaction) = self.here.on_fail.filter(|f| *f != OnFail::Ignore) else {
            return;
        };
        // Fencing stops the failed resource, which may then start elsewhere.
        if self.input.nodes[self.node].unclean {
            return;
        }
        self.here.failed = reaction != OnFail::Demote;
        match reaction {
            OnFail::Ignore | OnFail::Restart | OnFail::RestartContainer | OnFail::Stop => {}
            OnFail::Demote => self.here.again = !self.here.unfit,
            OnFail::Block => self.here.blocked = true,
            OnFail::Migrate => self.verdicts.push(Verdict::Banned("on-fail=migrate")),
            OnFail::Standby => self.verdicts.push(Verdict::Standby),
            OnFail::Fence => self.verdicts.push(Verdict::Fence),
        }
    }

    fn failure(&self, e: &Entry) -> Failure {
        Failure {
            rsc: self.input.resources[self.r].plain.clone(),
            node: self.node,
            operation: e.operation.clone(),
            interval: e.interval,
            call: e.call,
            rc: e.rc,
            status: e.status,
            at: e.at,
            took: e.took,
            reason: e.reason.clone(),
        }
    }
}
