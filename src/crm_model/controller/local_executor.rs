//! Local agent execution: the operations that the DC requests, which lrmd runs, and the resulting status changes.
//!
//! Every request produces a result, whatever happens to its resource in the meantime: either a history entry or a reply
//! to the DC. The DC repeats a request until it has the result. A duplicate request is not run twice.

use super::addresses::Addresses;
use super::messages::{self, Reply};
use super::results::{log_result, pending_record, record_of};
use crate::agents::address::address_of;
use crate::agents::operation::{
    Pending, RESTORE, identifies_instance, is_own, leaves_role_open, own, restate_failed_reload, shows_master,
};
use crate::agents::protocol::{Fencing, LrmEvent, Request};
use crate::agents::{Finished, Known, LrmOrder, Status, status};
use crate::alerts::Alert;
use crate::cib::{Cib, Edit, Element};
use crate::policy;
use crate::policy::history::Entry;
use crate::policy::input::Input;
use crate::policy::record::LAST_FAILURE;
use crate::policy::record::Record;
use crate::policy::unpack::unpack;
use crate::protection::may_be_running;
use crate::transition::history::{self, Node};
use crate::transition::operation::{Operation, RELOAD};
use ha_base::time::{Duration, Wall};
use ha_scripts::agent::Agent;
use ha_scripts::status::{FAILED, NOT_INSTALLED, NOT_RUNNING, OK};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;

/// The history's exit status for an operation that lrmd has refused.
const GENERIC: i32 = 1;
/// The maximum number of requests waiting for lrmd. It exceeds what a transition sends to one node at a time.
const MOST_HELD: usize = 4096;

/// The number of finished operations that are remembered in case the DC repeats their requests.
const MOST_ENDED: usize = 4096;

/// The maximum number of operations that a plan has for one resource on one node.
const OF_ONE_PLAN: usize = 8;

/// The operations that have an entry in the history while they are in progress.
const RECORDED_EARLY: [&str; 5] = ["start", "stop", "promote", "demote", "migrate_to"];

/// A finished operation.
#[derive(Debug)]
struct Ended {
    rsc: String,
    key: String,
    good: bool,
}

/// A result that the caller must pass on.
#[derive(Debug)]
pub(super) enum Out {
    Lrm(Request),
    Alert(Alert),
    /// Status edits.
    Write(Vec<Edit>),
    /// The reply to a request that has no history entry.
    Reply(Reply),
    /// A reply that makes the DC plan again, and must not overtake the preceding edits.
    ReplyAfterHistory(Reply),
    /// lrmd's reply to a meta-data request.
    Meta {
        id: u64,
        xml: Result<String, String>,
    },
    Fenced {
        id: u64,
        result: Result<String, String>,
    },
}

/// Runs the agents on this node.
#[derive(Debug)]
pub struct LocalExecutor {
    is_connected: bool,
    id: String,
    uname: String,
    last: u64,
    /// The operations in progress in lrmd, by transition key. A recurring operation is removed after its first result.
    running: BTreeMap<String, (u64, Operation)>,
    /// The most recently finished operations.
    ended: VecDeque<Ended>,
    /// The operations that are waiting for lrmd to connect.
    held: Vec<Operation>,
    /// The agent of each resource.
    agents: BTreeMap<String, Agent>,
    /// The parameters that each resource was started with. It is stopped with the same parameters, even if the
    /// configuration has changed.
    started_with: BTreeMap<String, BTreeMap<String, String>>,
    /// The resources that were running when they were last seen. A cleanup does not change this.
    seen_running: BTreeSet<String>,
    /// This node's own view of its part of the status, independent of the DC.
    mirror: Cib,
    /// lrmd has been connected at least once.
    met: bool,
    /// Pending meta-data and fencing requests.
    asked: BTreeSet<u64>,
    addresses: Addresses,
    revision: u64,
}

impl LocalExecutor {
    pub(super) fn new(id: &str, uname: &str, cib: &Cib) -> Self {
        // Until lrmd has answered, the state of every resource is unknown.
        let configured = cib
            .section("resources")
            .into_iter()
            .flat_map(Element::walk)
            .filter(|e| e.name == "primitive");
        let edits: Vec<Edit> = configured
            .flat_map(|e| history::cleared(cib, Node { id, uname }, e.id()))
            .collect();
        let mut mirror = Cib::empty();
        mirror
            .apply(&edits, &Default::default())
            .expect("these edits of the status are never refused");
        Self {
            is_connected: false,
            id: id.to_owned(),
            uname: uname.to_owned(),
            last: 0,
            running: BTreeMap::new(),
            ended: VecDeque::new(),
            held: Vec::new(),
            agents: BTreeMap::new(),
            started_with: BTreeMap::new(),
            seen_running: BTreeSet::new(),
            mirror,
            met: false,
            asked: BTreeSet::new(),
            addresses: Addresses::default(),
            revision: 1,
        }
    }

    pub fn has_met_lrmd(&self) -> bool {
        self.met
    }

    /// This node's `lrm` element.
    pub(super) fn history(&self) -> Element {
        let lrm = history::state_of(&self.mirror, self.node()).and_then(|s| s.child("lrm"));
        let empty = || {
            Element::new("lrm")
                .with("id", &self.id)
                .holding(Element::new("lrm_resources"))
        };
        lrm.cloned().unwrap_or_else(empty)
    }

    fn node(&self) -> Node<'_> {
        Node {
            id: &self.id,
            uname: &self.uname,
        }
    }

    fn number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    /// Applies edits to the mirror and passes them on.
    fn write(&mut self, edits: Vec<Edit>) -> Out {
        // The edit can be refused only if there is nothing to change.
        let _ = self.mirror.apply(&edits, &Default::default());
        self.revision += 1;
        Out::Write(edits)
    }

    /// The `lrm_resource` elements of this node.
    pub fn histories(&self) -> impl Iterator<Item = &Element> {
        histories(&self.mirror, self.node())
    }

    pub(super) fn is_starting(&self) -> bool {
        let mut operations = self.running.values().map(|(_, operation)| operation).chain(&self.held);
        operations.any(|operation| operation.may_start() && operation.class != "stonith")
    }

    /// Declines an operation without recording a failure. It is not run if the DC repeats the request.
    pub(super) fn reject(&mut self, operation: &Operation) -> Reply {
        self.note_end(&operation.rsc, &operation.key, false);
        Reply::to_key(&operation.key, false)
    }

    /// An earlier process may have left these resources running.
    pub(super) fn assume_running(&mut self, resources: &BTreeSet<String>) {
        self.seen_running.extend(resources.iter().cloned());
    }

    pub(super) fn assume_stopped(&mut self, resources: &[String]) {
        self.seen_running.retain(|rsc| !resources.contains(rsc));
    }

    /// A number that increases whenever the set of running resources may have changed.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// The virtual IPs that this node holds, each with its resource.
    pub fn addresses(&self) -> &BTreeMap<IpAddr, String> {
        self.addresses.held()
    }

    pub(super) fn disown_address(&mut self, rsc: &str) {
        self.addresses.remove(rsc);
    }

    /// Whether the DC is waiting for the result with this transition key.
    pub(super) fn is_awaited(&self, key: &str) -> bool {
        self.running.contains_key(key)
    }

    /// A transition key for an operation that no DC has ordered. No DC has this term, and a transition 0 would stand
    /// for a tool.
    pub(super) fn own_key(&mut self, expected: i32) -> String {
        format!("{}:1:{expected}:{}", self.number(), self.id)
    }

    /// A service does not stop because its control program is removed, so a probe must not call it "not installed".
    fn compare_with_last_sight(&mut self, record: &mut Record) {
        if record.status != 0 {
            return;
        }
        match (&*record.operation, record.rc) {
            ("start" | "monitor", OK) => drop(self.seen_running.insert(record.rsc.clone())),
            ("stop", OK) | ("monitor", NOT_RUNNING) => drop(self.seen_running.remove(&record.rsc)),
            ("monitor", NOT_INSTALLED) if record.class != "ocf" && self.seen_running.contains(&record.rsc) => {
                record.rc = FAILED;
            }
            _ => {}
        }
    }

    fn note_address(&mut self, agent: &Agent, result: &Record) {
        let params = self.started_with.get(&result.rsc);
        let address = params.and_then(|params| address_of(&result.rsc, agent, params));
        self.addresses.note(address, result);
    }

    /// The resources that are running here, or whose state is changing.
    pub fn in_use(&self) -> BTreeSet<&str> {
        let is_stopped = |e: &Element| {
            matches!(
                (e.get("operation"), e.get("rc-code")),
                (Some("stop"), Some("0")) | (_, Some("7"))
            )
        };
        let is_running = |history: &&Element| {
            history
                .children
                .iter()
                .any(|e| e.id().ends_with("_last_0") && !is_stopped(e))
        };
        let changing = self
            .running
            .values()
            .filter(|(_, o)| o.name != "monitor")
            .map(|(_, o)| &*o.rsc);
        self.histories()
            .filter(is_running)
            .map(Element::id)
            .chain(changing)
            .collect()
    }

    /// Whether the newest result in the resource's history is a failure.
    pub fn has_failed(&self, rsc: &str) -> bool {
        let results = self.histories().filter(|r| r.id() == rsc).flat_map(|r| &r.children);
        let call = |result: &&Element| result.get("call-id").and_then(|id| id.parse::<i64>().ok());
        results
            .max_by_key(call)
            .is_some_and(|result| result.get("rc-code") != Some("0"))
    }

    pub fn is_stopping(&self, rsc: &str) -> bool {
        self.running.values().any(|(_, o)| o.rsc == rsc && o.name == "stop")
    }

    /// Whether this is a new request for a resource whose history has not reached the CIB.
    pub(super) fn was_planned_blind(&self, cib: &Cib, operation: &Operation) -> bool {
        let has_history = |cib| history::lines_of(cib, self.node(), &operation.rsc).next().is_some();
        let is_repeated =
            || self.running.contains_key(&operation.key) || self.ended.iter().any(|e| e.key == operation.key);
        has_history(&self.mirror) && !has_history(cib) && !is_repeated()
    }

    /// Runs an operation for the DC.
    pub(super) fn run(&mut self, wall: Wall, cib: &Cib, mut operation: Operation) -> Vec<Out> {
        let key = &operation.key;
        if self.running.contains_key(key) || self.held.iter().any(|h| h.key == *key) {
            return Vec::new();
        }
        if let Some(ended) = self.ended.iter().find(|e| e.key == *key) {
            return vec![Out::Reply(Reply::to_key(key, ended.good))];
        }
        self.as_started(&mut operation);
        let agent = match agent_of(&operation) {
            Ok(agent) => agent,
            Err(why) => {
                return self.failed(
                    wall,
                    cib,
                    &operation,
                    NOT_INSTALLED,
                    Status::NotInstalled,
                    why.to_string(),
                );
            }
        };
        // A resource that was started with a different agent is stopped with that agent.
        let agent = match self.agents.get(&operation.rsc) {
            Some(started) if ["stop", "demote", "notify", RESTORE].contains(&&*operation.name) => started.clone(),
            _ => agent,
        };
        let id = self.number();
        self.agents.insert(operation.rsc.clone(), agent.clone());
        let order = LrmOrder {
            id,
            rsc: operation.rsc.clone(),
            agent,
            op: operation.name.clone(),
            interval: operation.interval,
            timeout: operation.timeout,
            start_delay: operation.start_delay,
            params: operation.params.clone(),
            key: operation.key.clone(),
        };
        // lrmd is started together with crmd, and restarted if it dies, so it will be available shortly.
        if !self.is_connected {
            if self.held.len() < MOST_HELD {
                self.held.push(operation);
            }
            return Vec::new();
        }
        self.revision += 1;
        let begun = self.begun(wall, &operation);
        self.running.insert(operation.key.clone(), (id, operation));
        let mut out = vec![Out::Lrm(Request::Exec(order))];
        out.extend(begun.map(|edit| self.write(vec![edit])));
        out
    }

    /// The history entry that tells a newly elected DC about an operation in progress.
    fn begun(&self, wall: Wall, operation: &Operation) -> Option<Edit> {
        RECORDED_EARLY
            .contains(&&*operation.name)
            .then(|| self.pending_line(wall, operation.record()))
    }

    fn pending_line(&self, wall: Wall, record: Record) -> Edit {
        let record = Record {
            call: -1,
            rc: status::UNKNOWN,
            status: Status::Pending.code(),
            at: wall,
            ..record
        };
        history::line(self.node(), &record, history::pending_id(&record))
    }

    /// Records the completion of an operation.
    fn note_end(&mut self, rsc: &str, key: &str, good: bool) {
        if self.ended.len() == MOST_ENDED {
            self.ended.pop_front();
        }
        let (rsc, key) = (rsc.to_owned(), key.to_owned());
        self.ended.push_back(Ended { rsc, key, good });
    }

    fn as_started(&mut self, operation: &mut Operation) {
        if identifies_instance(&operation.name, operation.interval) {
            let params = own(&operation.params);
            self.started_with.insert(operation.rsc.clone(), params);
        } else if ["stop", RESTORE].contains(&&*operation.name)
            && let Some(params) = self.started_with.get(&operation.rsc)
        {
            operation.params.retain(|name, _| !is_own(name));
            operation.params.extend(params.clone());
        }
    }

    /// Drops the requests that have not started. They came from the old DC, and the new one sends its own.
    pub(super) fn drop_held(&mut self) {
        self.held.clear();
    }

    /// The result of an operation that could not be started.
    fn failed(
        &mut self,
        wall: Wall,
        cib: &Cib,
        operation: &Operation,
        rc: i32,
        status: Status,
        reason: String,
    ) -> Vec<Out> {
        log::error!("{} {}: {reason}", operation.rsc, operation.name);
        if operation.name == messages::NOTIFY {
            return self.confirm_unrecorded(&operation.rsc, &operation.key);
        }
        self.note_end(&operation.rsc, &operation.key, false);
        let record = self.as_written(Record {
            rc,
            status: status.code(),
            at: wall,
            reason,
            ..operation.record()
        });
        self.publish(cib, &record)
    }

    /// Reports success without a history entry. A notification counts as delivered, whatever its result.
    fn confirm_unrecorded(&mut self, rsc: &str, key: &str) -> Vec<Out> {
        self.note_end(rsc, key, true);
        vec![Out::Reply(Reply::to_key(key, true))]
    }

    fn publish(&mut self, cib: &Cib, record: &Record) -> Vec<Out> {
        let mut out = vec![self.write(history::over(cib, self.node(), record))];
        out.extend(Alert::of_operation(&self.uname, record).map(Out::Alert));
        out
    }

    /// If only this monitor has detected the resource, the history is cleared, so that a probe detects it again.
    pub(super) fn cancel(&mut self, cib: &Cib, rsc: &str, interval: Duration) -> Vec<Out> {
        let is_active = |this: &Self| this.histories().find(|h| h.id() == rsc).and_then(may_be_running);
        let (before, edits) = (is_active(self), history::cancelled(self.node(), rsc, interval));
        let request = Request::Cancel {
            rsc: rsc.to_owned(),
            op: "monitor".to_owned(),
            interval,
        };
        let mut out = self.write(edits);
        if (before, is_active(self)) == (Some(true), Some(false)) {
            out = self.write(history::cleared(cib, self.node(), rsc));
        }
        vec![Out::Lrm(request), out]
    }

    /// Clears a resource's history. With `failures`, also clears its fail counts.
    pub(super) fn forget(&mut self, wall: Wall, cib: &Cib, rsc: &str, failures: bool) -> Vec<Out> {
        // If a stop that is in progress fails, no probe follows, and only the history would show that this may be a master.
        if self.running.values().any(|(_, o)| o.rsc == rsc) && self.has_failed_demotion(rsc) {
            return vec![self.write(Vec::new())];
        }
        let mut edits = history::cleared(cib, self.node(), rsc);
        // Running operations complete anyway, and their results count.
        let mut running = self.running.values().filter(|(_, o)| o.rsc == rsc).peekable();
        if running.peek().is_none() {
            self.agents.remove(rsc);
            // A stop that has been planned already can come before the next probe.
            if !self.seen_running.contains(rsc) {
                self.started_with.remove(rsc);
            }
        } else {
            edits.extend(running.filter_map(|(_, o)| self.begun(wall, o)));
        }
        if failures {
            let attributes = history::attributes_of(cib, self.node());
            edits.extend(history::clear_counts(&self.id, &attributes, rsc));
        }
        let mut out = vec![Out::Lrm(Request::Forget { rsc: rsc.to_owned() }), self.write(edits)];
        // The DC may not have seen the entries that are removed with the history.
        let ended = self.ended.iter().rev().filter(|e| e.rsc == rsc).take(OF_ONE_PLAN);
        out.extend(ended.map(|e| Out::Reply(Reply::to_key(&e.key, e.good))));
        out
    }

    fn has_failed_demotion(&self, rsc: &str) -> bool {
        let mut entries = self.histories().filter(|h| h.id() == rsc).flat_map(|h| &h.children);
        entries.any(|entry| entry.id().ends_with(LAST_FAILURE) && entry.get("operation") == Some("demote"))
    }

    /// The reply arrives as [`Out::Meta`] with the returned id. Returns `None` if lrmd is not connected.
    pub(super) fn meta(&mut self, agent: Agent) -> Option<(u64, Out)> {
        self.ask(|id| Request::Meta { id, agent })
    }

    /// The reply arrives as [`Out::Fenced`] with the returned id. Returns `None` if lrmd is not connected.
    pub(super) fn fence(&mut self, request: Fencing) -> Option<(u64, Out)> {
        self.ask(|id| Request::Fence(Fencing { id, ..request }))
    }

    fn ask(&mut self, request: impl FnOnce(u64) -> Request) -> Option<(u64, Out)> {
        let id = self.is_connected.then(|| self.number())?;
        self.asked.insert(id);
        Some((id, Out::Lrm(request(id))))
    }

    pub(super) fn handle(&mut self, wall: Wall, cib: &Cib, event: LrmEvent) -> Vec<Out> {
        match event {
            LrmEvent::Connected { known } => {
                let is_replacement = self.met;
                let mut out = self.connected(wall, cib, known);
                if is_replacement {
                    out.extend(self.probe_orphans(wall, cib));
                }
                // The DC planned the held operations without this history, so it must plan again.
                let is_outdated = !out.is_empty();
                for operation in std::mem::take(&mut self.held) {
                    match is_outdated {
                        true => out.push(Out::ReplyAfterHistory(self.reject(&operation))),
                        false => out.extend(self.run(wall, cib, operation)),
                    }
                }
                out
            }
            LrmEvent::Gone => self.gone(),
            LrmEvent::Pending { .. } => Vec::new(),
            LrmEvent::Refused { id, why } => self.refused(wall, cib, id, why),
            LrmEvent::Result(finished) => self.finished(cib, finished),
            LrmEvent::Meta { id, xml } => {
                self.asked.remove(&id);
                vec![Out::Meta { id, xml: Ok(xml) }]
            }
            LrmEvent::Fenced { id, result } => {
                self.asked.remove(&id);
                vec![Out::Fenced { id, result }]
            }
        }
    }

    fn refused(&mut self, wall: Wall, cib: &Cib, id: u64, why: String) -> Vec<Out> {
        if self.asked.remove(&id) {
            // Only one of the two tables has this number.
            let xml = Err(why.clone());
            return vec![Out::Meta { id, xml }, Out::Fenced { id, result: Err(why) }];
        }
        let key = self.running.iter().find(|(_, (i, _))| *i == id).map(|(k, _)| k.clone());
        match key.and_then(|key| self.running.remove(&key)) {
            Some((_, operation)) => self.failed(wall, cib, &operation, GENERIC, Status::Failed, why),
            None => Vec::new(),
        }
    }

    fn finished(&mut self, cib: &Cib, finished: Finished) -> Vec<Out> {
        let ours = self.running.remove(&finished.key).map(|(_, operation)| operation);
        if finished.op == RESTORE {
            self.revision += 1;
            return Vec::new();
        }
        if finished.status == Status::Cancelled {
            // The operation did not finish, so its requester must be told.
            return ours.map_or_else(Vec::new, |operation| self.cancelled(cib, &operation));
        }
        if finished.op == messages::NOTIFY {
            if finished.rc != OK {
                log::warn!("{} notify: failed with {}; ignored", finished.rsc, finished.rc);
            }
            return self.confirm_unrecorded(&finished.rsc, &finished.key);
        }
        // A reload does not reveal the role. If the history has been cleared, a probe must find it.
        let is_reloaded = finished.op == RELOAD && finished.rc == OK;
        if is_reloaded
            && history::lines_of(&self.mirror, self.node(), &finished.rsc)
                .next()
                .is_none()
        {
            return self.confirm_unrecorded(&finished.rsc, &finished.key);
        }
        // The resource may have been cleared since the request arrived.
        let agent = ours.as_ref().and_then(|o| agent_of(o).ok());
        let Some(agent) = agent.or_else(|| self.agents.get(&finished.rsc).cloned()) else {
            log::warn!(
                "{} {}: finished, but its agent is unknown on this node",
                finished.rsc,
                finished.op
            );
            return Vec::new();
        };
        let mut record = self.as_written(record_of(&finished, &agent));
        self.compare_with_last_sight(&mut record);
        self.note_address(&agent, &record);
        self.agents.insert(finished.rsc, agent);
        log_result(&record);
        if ours.is_some() || record.interval.is_zero() {
            self.note_end(
                &record.rsc,
                &record.key,
                record.status == 0 && record.rc == record.expected(),
            );
        }
        self.publish(cib, &record)
    }

    /// A successful reload is recorded as the start or promotion whose parameters it updated. A failed reload is
    /// recorded as a failed probe.
    fn as_written(&self, mut record: Record) -> Record {
        if record.operation == RELOAD {
            let lines = history::lines_of(&self.mirror, self.node(), &record.rsc).map(Entry::read);
            let last = lines
                .filter(|entry| entry.interval.is_zero())
                .max_by_key(|entry| entry.call);
            let is_promoted = last.is_some_and(|entry| shows_master(&entry.operation, entry.rc));
            let word = match (record.is_failure(), is_promoted) {
                (true, _) => "monitor",
                (false, true) => "promote",
                (false, false) => "start",
            };
            if record.is_failure() {
                restate_failed_reload(&mut record.rc, &mut record.reason, is_promoted);
            }
            record.operation = word.to_owned();
        }
        record
    }

    /// Handles a requested operation that will not run.
    fn cancelled(&mut self, cib: &Cib, operation: &Operation) -> Vec<Out> {
        let mut out = vec![Out::Reply(self.reject(operation))];
        // Its entry shows it as pending. Without a history, the DC probes the resource.
        let pending = Status::Pending.code().to_string();
        let begun = history::lines_of(&self.mirror, self.node(), &operation.rsc)
            .any(|l| l.get("transition-key") == Some(&*operation.key) && l.get("op-status") == Some(&*pending));
        if begun {
            let edits = history::cleared(cib, self.node(), &operation.rsc);
            out.push(self.write(edits));
        }
        out
    }

    /// Handles the death of lrmd. Its monitors have stopped, and running operations will produce no results.
    fn gone(&mut self) -> Vec<Out> {
        log::error!("lrmd has died; its resources will be probed again when it restarts");
        self.is_connected = false;
        let asked = std::mem::take(&mut self.asked).into_iter().flat_map(|id| {
            let why = || Err("lrmd is gone".to_owned());
            [Out::Meta { id, xml: why() }, Out::Fenced { id, result: why() }]
        });
        let mut out: Vec<Out> = asked.collect();
        for (key, _) in std::mem::take(&mut self.running) {
            out.push(Out::Reply(Reply::to_key(&key, false)));
        }
        out
    }

    /// Synchronizes the status with lrmd's state.
    fn connected(&mut self, wall: Wall, cib: &Cib, known: Vec<Known>) -> Vec<Out> {
        log::info!(
            "connected to lrmd ({} registered)",
            ha_base::text::count(known.len(), "resource")
        );
        if !self.met {
            self.mirror = Cib::empty();
        }
        (self.met, self.is_connected) = (true, true);
        let input = unpack(cib, wall);
        let kept: BTreeMap<&str, &Known> = known
            .iter()
            .filter(|k| !needs_probe(&input, k))
            .map(|k| (&*k.rsc, k))
            .collect();
        let all = [&self.mirror, cib]
            .into_iter()
            .flat_map(|cib| histories(cib, self.node()))
            .map(Element::id);
        let all: BTreeSet<&str> = all.chain(known.iter().map(|known| &*known.rsc)).collect();
        let blocked = self.blocked_resources(wall, cib);
        let mut edits = Vec::new();
        for rsc in all.into_iter().filter(|rsc| !kept.contains_key(rsc)) {
            edits.extend(history::cleared(cib, self.node(), rsc));
            if blocked.contains(rsc) {
                edits.extend(self.inherited_history(rsc));
            }
        }
        edits.extend(kept.values().flat_map(|known| self.known_history(wall, cib, known)));
        for mut known in known {
            // A restarted crmd must be able to stop a resource that is no longer configured.
            self.started_with
                .extend(known.params.take().map(|params| (known.rsc.clone(), params)));
            known.history.sort_by_key(|finished| finished.call_id);
            for finished in known
                .history
                .iter()
                .filter(|_| !known.pending.iter().any(Pending::changes_state))
            {
                self.note_address(&known.agent, &record_of(finished, &known.agent));
            }
            self.agents.insert(known.rsc, known.agent);
        }
        match edits.is_empty() {
            true => Vec::new(),
            false => vec![self.write(edits)],
        }
    }

    /// The resources that a failure has blocked on this node. A probe would hide the failure and lift the block.
    fn blocked_resources(&self, wall: Wall, cib: &Cib) -> BTreeSet<String> {
        let mut input = unpack(cib, wall);
        let state = policy::history::read(cib, &mut input);
        let me = input.node(&self.uname);
        let blocked = state.on.iter().filter(|((_, n), here)| Some(*n) == me && here.blocked);
        blocked.map(|((r, _), _)| input.resources[*r].plain.clone()).collect()
    }

    /// Restores a resource's last operation and last failure for a new lrmd, which has no monitors and counts its
    /// calls from 1. Returns `None` if the resource must be probed, because an operation was in progress.
    fn inherited_history(&self, rsc: &str) -> Option<Edit> {
        let mut resource = self.histories().find(|history| history.id() == rsc)?.clone();
        if resource.children.iter().any(|line| line.get("call-id") == Some("-1")) {
            return None;
        }
        let failure = history::last_failure_id(rsc);
        resource
            .children
            .retain(|line| line.id() == failure || line.get("interval") == Some("0"));
        // Entries with the same call id and time are read in the order of the document.
        resource.children.sort_by_key(|line| line.id() == failure);
        for line in &mut resource.children {
            line.set("call-id", "0");
        }
        Some(history::restored(self.node(), resource))
    }

    /// Probes the deleted resources whose history was lost with lrmd. The DC no longer knows of them.
    fn probe_orphans(&mut self, wall: Wall, cib: &Cib) -> Vec<Out> {
        let input = unpack(cib, wall);
        let is_orphan = |rsc: &str| {
            let plain = rsc.split(':').next().unwrap_or(rsc);
            input.resource(plain).is_none_or(|r| input.resources[r].orphan)
        };
        let mut out = Vec::new();
        for (rsc, agent) in self.agents.clone() {
            if !is_orphan(&rsc) || history::lines_of(&self.mirror, self.node(), &rsc).next().is_some() {
                continue;
            }
            let probe = Operation {
                node: self.uname.clone(),
                class: agent.class.to_string(),
                provider: agent.provider.unwrap_or_default(),
                kind: agent.name,
                name: "monitor".to_owned(),
                timeout: input.settings.default_timeout,
                key: self.own_key(NOT_RUNNING),
                params: self.started_with.get(&rsc).cloned().unwrap_or_default(),
                rsc,
                ..Operation::default()
            };
            out.extend(self.run(wall, cib, probe));
        }
        out
    }

    fn known_history(&self, wall: Wall, cib: &Cib, known: &Known) -> Vec<Edit> {
        let mut results: Vec<&Finished> = known.history.iter().filter(|f| f.op != messages::NOTIFY).collect();
        // A later result replaces an earlier one with the same id.
        results.sort_by_key(|finished| finished.call_id);
        let one_shot = results.iter().filter(|finished| finished.interval.is_zero());
        let last = one_shot.max_by_key(|finished| finished.call_id);
        let has_failed_to_stop =
            last.is_some_and(|last| last.op == "stop" && record_of(last, &known.agent).is_failure());
        let last = last.map_or(0, |finished| finished.call_id);
        let mut edits = Vec::new();
        for finished in results {
            let record = self.as_written(record_of(finished, &known.agent));
            // A failure that has been dealt with stays only as the last failure, which can be cleared.
            if !record.is_failure() || finished.call_id >= last {
                edits.push(history::line(self.node(), &record, history::final_id(&record)));
            } else if has_failed_to_stop && finished.interval.is_zero() && leaves_role_open(&finished.op, finished.rc) {
                edits.push(history::line(self.node(), &record, history::demotion_id(&record.rsc)));
            }
            // The fail count has left with the previous crmd.
            edits.extend(history::failure(cib, self.node(), &record));
        }
        for pending in known
            .pending
            .iter()
            .filter(|pending| RECORDED_EARLY.contains(&&*pending.op))
        {
            edits.push(self.pending_line(wall, pending_record(&known.rsc, &known.agent, pending)));
        }
        edits
    }
}

fn agent_of(operation: &Operation) -> Result<Agent, ha_scripts::agent::BadAgent> {
    let provider = Some(&*operation.provider).filter(|p| !p.is_empty());
    Agent::new(&operation.class, provider, &operation.kind)
}

/// Whether a new crmd has a resource probed instead of reporting lrmd's results.
fn needs_probe(input: &Input, known: &Known) -> bool {
    // A probe would hide a failure, and could not tell where a migration has taken the resource.
    let has_failed = known.history.iter().any(|f| record_of(f, &known.agent).is_failure());
    if has_failed || known.pending.iter().any(|pending| pending.op == "migrate_to") {
        return false;
    }
    let is_changing = known.pending.iter().any(Pending::changes_state);
    let is_stopped = |last: &Finished| last.op == "stop" || last.op == "monitor" && last.rc == NOT_RUNNING;
    // Another node may have sent it here, even if it has been deleted since.
    let may_have_arrived = |last| is_stopped(last) && input.resource(&known.rsc).is_none_or(|r| input.may_migrate(r));
    is_changing || known.history.first().is_none_or(may_have_arrived)
}

fn histories<'a>(cib: &'a Cib, node: Node<'_>) -> impl Iterator<Item = &'a Element> {
    let lrm = history::state_of(cib, node).and_then(|s| s.child("lrm")?.child("lrm_resources"));
    lrm.into_iter().flat_map(|r| r.children_named("lrm_resource"))
}

#[cfg(test)]
mod tests;
