//! Rule 2: start the first wanted resource whose dependencies are up on this node.
//!
//! Lines that arrive together take turns, and so do those that are restarted for the same resource.

use super::stops::{Change, Way};
use super::{Action, Held, Ordering, Presence, Queue, Sequencer, Wait};
use crate::groups::execution::member::{Cause, Fault, Task};
use ha_base::ids::NodeName;
use ha_base::sorted::{self, Map};
use ha_conf::haresources::Role;

fn cause(head: Held) -> Option<Cause> {
    head.member.task?.cause()
}

impl<'a> Sequencer<'a> {
    pub(super) fn plan_starts(&mut self) {
        let mut turns = Vec::new();
        for head in self.heads() {
            turns.push((self.start_rank(head), head.line, Some(head)));
        }
        for (number, _) in self.lines.iter().enumerate().filter(|(_, line)| line.is_expected) {
            let ranks = self.graph.of_line(number).map(|id| self.graph.items[id].start_rank);
            turns.push((ranks.min().unwrap_or(0), number, None));
        }
        sorted::sort_by_key(&mut turns, |(rank, number, _)| (*rank, *number));
        let unaddressed = self.unsettled_storage_without_address();
        let mut acquisitions = Queue::default();
        let mut restarts = Queue::default();
        for (_, number, head) in turns {
            let line = &self.lines[number];
            let is_arriving = line.presence == Presence::Acquiring || line.is_expected;
            let is_restarting = matches!(head.and_then(cause), Some(Cause::Repair | Cause::Interruption));
            let queue = if is_arriving { &mut acquisitions } else { &mut restarts };
            let way = match head {
                None => Way::Soon,
                Some(head) => self.start_in_turn(head, queue, unaddressed.get(&line.family).copied()),
            };
            match way {
                Way::Barred(wait) => self.decisions.waits.push((number, wait)),
                Way::Clear | Way::Soon if is_arriving || is_restarting => queue.add(line.family, number, line.ordering),
                Way::Clear | Way::Soon => {}
            }
        }
    }

    fn start_rank(&self, held: Held) -> usize {
        let item = self.graph.find(held.line, &held.member.spec.name);
        item.map_or(0, |id| self.graph.items[id].start_rank)
    }

    /// `unaddressed` is the storage of the family that a line of addresses may lead to.
    fn start_in_turn(&mut self, head: Held<'a>, queue: &Queue<'a>, unaddressed: Option<Held<'a>>) -> Way {
        let line = &self.lines[head.line];
        let Some(task) = head.member.task else {
            return Way::Clear;
        };
        if task.stops() || head.member.script.is_some() {
            return Way::Soon;
        }
        // Asking about something that has been running relies on nothing.
        if matches!(task, Task::Check(_)) && head.member.has_run() {
            self.order(head, Action::Check);
            return Way::Soon;
        }
        if (line.presence == Presence::Acquiring || task.cause() == Some(Cause::Interruption))
            && let Some(earlier) = queue.ahead_of(line.family, line.ordering)
        {
            let wait = Wait::Turn(self.lines[earlier].key.clone());
            self.decisions.waits.push((head.line, wait));
            return Way::Soon;
        }
        let is_new_address = head.member.role == Role::Address && !head.member.has_run();
        let mut way = self.prepare(head, task);
        if way == Way::Clear && is_new_address && task == Task::Start(Cause::Acquire) {
            let storage = match line.ordering {
                Ordering::WithServices => unaddressed,
                Ordering::None | Ordering::WithAll => self.unsettled_storage(head.line),
            };
            way = storage.map_or(Way::Clear, |storage| self.stop_copies_without(storage));
            if way == Way::Clear {
                way = self.stop_occupants(head.line);
            }
        }
        if way == Way::Clear {
            let action = match task {
                Task::Check(_) => Action::Check,
                Task::Start(_) | Task::Repeat(_) | Task::Restart(_) | Task::Stop => Action::Start,
            };
            self.order(head, action);
        }
        way
    }

    /// Takes the next step that has to precede the check or the start of a resource.
    fn prepare(&mut self, head: Held<'a>, task: Task) -> Way {
        let storage = match self.supplies(head) {
            Ok(storage) => storage,
            Err(missing) => return Way::Barred(Wait::Dependency(missing.clone())),
        };
        if matches!(task, Task::Check(_)) {
            return Way::Clear;
        }
        // A shared service that has failed on a paused line is left to the administrator.
        let has_failed = |twin: &Held| self.lines[twin.line].is_frozen && twin.member.fault == Some(Fault::StartFailed);
        if let Some(twin) = head.item.and_then(|id| self.twins(id).find(has_failed)) {
            return Way::Barred(Wait::Frozen(self.lines[twin.line].key.clone()));
        }
        if !self.lines[head.line].may_start {
            return Way::Soon;
        }
        // Nothing delays the remaining stops of the users, or another line would start a shared one again meanwhile.
        let has_stopped_user = self.lines[head.line]
            .members
            .has_task(|task| task.cause() == Some(Cause::Interruption));
        if has_stopped_user && task == Task::Start(Cause::Addition) {
            let way = head.item.map_or(Way::Clear, |id| self.stop_users(id, Change::Start));
            if way != Way::Clear {
                return way;
            }
        }
        if let Some(unconfirmed) = self.first_unconfirmed(head, &storage) {
            self.order(unconfirmed, Action::Confirm);
            return Way::Soon;
        }
        match head.item {
            Some(id) if matches!(task, Task::Start(_)) || self.is_storage_in_use(id) => {
                self.stop_users(id, Change::Start)
            }
            Some(_) | None => Way::Clear,
        }
    }

    /// The storage that no script has found up since the start became due. If another line has had the resource running, it
    /// has died since.
    fn first_unconfirmed(&self, head: Held<'a>, storage: &[Held<'a>]) -> Option<Held<'a>> {
        storage.first()?;
        let twins = head.item.into_iter().flat_map(|id| self.twins(id));
        let last_seen = twins.filter_map(|twin| twin.member.seen_at()).max();
        let due_at = last_seen.max(Some(self.lines[head.line].members.doubted_at));
        storage.iter().find(|held| held.member.seen_at() < due_at).copied()
    }

    /// The first resource of a line that is not known to be up, unless all of the line's storage precedes it.
    fn unsettled_storage(&self, line: usize) -> Option<Held<'a>> {
        let members = self.lines[line].members.all();
        let last_storage = members.iter().rposition(|member| member.role == Role::Storage)?;
        let is_unsettled = |at: &usize| members[*at].role.has_dependencies() && members[*at].task.is_some();
        (0..=last_storage).find(is_unsettled).map(|at| self.held(line, at))
    }

    /// The same for each family, among the lines without an address that are being acquired.
    fn unsettled_storage_without_address(&self) -> Map<&'a NodeName, Held<'a>> {
        let mut found = Map::new();
        for (number, line) in self.lines.iter().enumerate() {
            if line.presence == Presence::Acquiring
                && line.ordering == Ordering::WithAll
                && line.members.all().iter().all(|member| member.role != Role::Address)
                && let Some(storage) = self.unsettled_storage(number)
            {
                found.entry(line.family).or_insert(storage);
            }
        }
        found
    }

    /// Before an address is added, the services are stopped that are running without this storage. Clients could otherwise
    /// write to them.
    fn stop_copies_without(&mut self, storage: Held<'a>) -> Way {
        match (storage.member.task, storage.item) {
            _ if self.supplies(storage).is_err() => Way::Clear,
            (Some(Task::Check(_)), _) => {
                self.order(storage, Action::Check);
                Way::Soon
            }
            (Some(Task::Start(_)), Some(id)) => self.stop_users(id, Change::Start),
            _ => Way::Clear,
        }
    }

    /// The same for a server that no script knows, beneath the mount point of a file system that the line's address leads to.
    fn stop_occupants(&mut self, addressed: usize) -> Way {
        let mut way = Way::Clear;
        for (number, line) in self.lines.iter().enumerate() {
            if line.presence != Presence::Acquiring || line.is_frozen || !self.are_siblings(addressed, number) {
                continue;
            }
            let members = line.members.all();
            if number != addressed && members.iter().any(|member| member.role == Role::Address) {
                continue;
            }
            for at in (0..members.len()).filter(|at| members[*at].spec.mount_point().is_some()) {
                let storage = self.held(number, at);
                if storage.member.needs_probe {
                    self.order(storage, Action::Probe);
                } else if storage.member.is_occupied {
                    self.order(storage, Action::Stop);
                } else {
                    continue;
                }
                way = Way::Soon;
            }
        }
        way
    }
}
