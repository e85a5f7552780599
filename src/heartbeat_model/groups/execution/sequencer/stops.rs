//! Rule 1: stop the last resource that is unwanted, or that depends on one that must change.

use super::{Action, Held, Presence, Queue, Sequencer, Wait};
use crate::groups::execution::member::Task;
use ha_base::sorted::{self, Set};
use ha_conf::haresources::Role;
use std::cmp::Reverse;

/// What is about to happen to a resource.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Change {
    Start,
    Stop,
    /// A stop that a pause must not prevent, because another node is waiting for the line.
    Release,
}

/// Whether the way is clear for a script.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Way {
    Clear,
    /// Other scripts are clearing it.
    Soon,
    Barred(Wait),
}

/// The users of a resource that may be running, including indirect ones.
#[derive(Default)]
struct Users<'a> {
    serving: Vec<Held<'a>>,
    unprobed: Vec<Held<'a>>,
    /// One is on a line that this node does not hold, and has to be waited for.
    has_outsider: bool,
}

impl<'a> Sequencer<'a> {
    pub(super) fn plan_stops(&mut self) {
        let mut heads = self.heads();
        heads.retain(|head| head.member.task.is_some_and(Task::stops));
        sorted::sort_by_key(&mut heads, |head| Reverse(self.stop_rank(*head)));
        let mut queue = Queue::default();
        for head in heads {
            let line = &self.lines[head.line];
            let mut has_turn = true;
            if line.presence == Presence::Releasing {
                has_turn = queue.ahead_of(line.old_family, line.ordering).is_none();
                queue.add(line.old_family, head.line, line.ordering);
            }
            if has_turn {
                self.stop(head);
            }
        }
        self.find_released();
    }

    fn stop_rank(&self, held: Held) -> usize {
        let item = self.graph.find(held.line, &held.member.spec.name);
        item.map_or(0, |id| self.graph.items[id].stop_rank)
    }

    fn find_released(&mut self) {
        let lines = || self.lines.iter().enumerate();
        let releasing = || lines().filter(|(_, line)| line.presence == Presence::Releasing);
        let is_finished = |line: &super::Line| !line.is_in_script && line.members.next().is_none();
        let mut unfinished = Set::new();
        for (_, line) in releasing().filter(|(_, line)| !is_finished(line)) {
            unfinished.insert(line.old_family);
        }
        for (number, line) in releasing().filter(|(_, line)| is_finished(line) && !line.may_stay) {
            if line.ordering == super::Ordering::None || !unfinished.contains(&line.old_family) {
                self.decisions.released.push(number);
            }
        }
    }

    fn stop(&mut self, head: Held<'a>) {
        if head.member.needs_probe {
            return self.order(head, Action::Probe);
        }
        let Some(id) = head.item else {
            return self.order(head, Action::Stop);
        };
        let change = match self.lines[head.line].presence {
            Presence::Releasing => Change::Release,
            _ => Change::Stop,
        };
        let others = || self.twins(id).filter(|twin| twin.line != head.line);
        let is_still_used = |twin: Held| {
            let member = twin.member;
            // A sibling has the resource only because it could not be stopped.
            let has_stayed =
                self.lines[head.line].presence == Presence::Blocked && self.are_siblings(head.line, twin.line);
            member.has_run() && member.is_kept() && member.task != Some(Task::Stop) && !has_stayed
        };
        if head.member.task == Some(Task::Stop) && head.member.is_kept() && others().any(is_still_used) {
            return self.order(head, Action::Leave);
        }
        let frozen = others().find(|twin| twin.member.may_serve() && self.is_frozen(*twin));
        if let Some(frozen) = frozen {
            let wait = Wait::Frozen(self.lines[frozen.line].key.clone());
            return self.decisions.waits.push((head.line, wait));
        }
        let may_have_users = self.twins(id).any(|twin| twin.member.may_have_users());
        let way = if may_have_users {
            self.stop_users(id, change)
        } else {
            Way::Clear
        };
        match way {
            Way::Clear => self.order(head, Action::Stop),
            Way::Soon => {}
            Way::Barred(wait) => self.decisions.waits.push((head.line, wait)),
        }
    }

    /// Takes the next step towards a state in which nothing is running that depends on the item.
    pub(super) fn stop_users(&mut self, id: usize, change: Change) -> Way {
        let mut users = self.find_users(id, change);
        if change == Change::Start {
            self.drop_stopped_paused_users(id, &mut users);
        }
        // A service that has failed is repaired even if one of its users cannot be stopped. That user may need the others.
        let is_to_start = |twin: Held| twin.member.task.and_then(Task::cause).is_some();
        let is_repair = self.graph.items[id].role == Role::Service && self.twins(id).any(is_to_start);
        if is_repair && users.serving.iter().any(|user| self.is_stuck(*user)) {
            return Way::Clear;
        }
        let is_frozen = |user: &&Held| match change {
            Change::Release => self.lines[user.line].presence == Presence::Blocked,
            Change::Start | Change::Stop => self.is_frozen(**user),
        };
        if let Some(frozen) = users.serving.iter().find(is_frozen) {
            return Way::Barred(Wait::Frozen(self.lines[frozen.line].key.clone()));
        }
        for user in users.serving.iter().filter_map(|user| user.item) {
            self.is_doomed[user] = true;
        }
        if users.has_outsider || !users.unprobed.is_empty() {
            users
                .unprobed
                .into_iter()
                .for_each(|user| self.order(user, Action::Probe));
            return Way::Soon;
        }
        match self.last_user(users.serving) {
            Some(user) => {
                self.order(user, Action::Stop);
                Way::Soon
            }
            None => Way::Clear,
        }
    }

    /// The administrator may have stopped a paused user. Only a probe for this start can show that.
    fn drop_stopped_paused_users(&self, id: usize, users: &mut Users<'a>) {
        let due_at = self
            .twins(id)
            .map(|twin| self.lines[twin.line].members.doubted_at)
            .max();
        for user in std::mem::take(&mut users.serving) {
            let is_paused = self.is_frozen(user) && self.lines[user.line].presence == Presence::Running;
            if is_paused && Some(user.member.probed_at) < due_at {
                users.unprobed.push(user);
            } else if !is_paused || user.member.may_have_users() {
                users.serving.push(user);
            }
        }
    }

    /// Whether the item is storage on which a service may be running.
    pub(super) fn is_storage_in_use(&self, id: usize) -> bool {
        if self.graph.items[id].role != Role::Storage {
            return false;
        }
        let users = self.find_users(id, Change::Start);
        let mut all = users.serving.iter().chain(&users.unprobed);
        all.any(|user| user.member.role == Role::Service)
    }

    fn is_stuck(&self, user: Held) -> bool {
        let mut twins = user.item.into_iter().flat_map(|id| self.twins(id));
        self.lines[user.line].presence == Presence::Blocked || twins.any(|twin| twin.member.is_stuck)
    }

    fn is_frozen(&self, user: Held) -> bool {
        self.lines[user.line].is_frozen && !user.member.task.is_some_and(Task::stops)
    }

    /// The user to stop first. The order of the file is not enough for one that a reload has inserted.
    fn last_user(&self, mut serving: Vec<Held<'a>>) -> Option<Held<'a>> {
        sorted::sort_by_key(&mut serving, |user| Reverse(self.stop_rank(*user)));
        let is_used = |user: &Held| {
            let users = user.item.iter().flat_map(|id| &self.graph.items[*id].users);
            users
                .filter_map(|id| self.locate(*id))
                .any(|next| next.member.may_serve())
        };
        serving.iter().find(|user| !is_used(user)).or(serving.first()).copied()
    }

    fn find_users(&self, root: usize, change: Change) -> Users<'a> {
        let items = &self.graph.items;
        let mut users = Users::default();
        if items[root].twins.iter().all(|twin| items[*twin].users.is_empty()) {
            return users;
        }
        let mut is_visited = vec![false; items.len()];
        items[root].twins.iter().for_each(|id| is_visited[*id] = true);
        let mut providers: Vec<usize> = self.twins(root).filter_map(|twin| twin.item).collect();
        while let Some(provider) = providers.pop() {
            let is_direct_start = change == Change::Start && items[provider].twins == items[root].twins;
            for &id in &items[provider].users {
                if is_visited[id] || self.can_do_without(id, provider, is_direct_start) {
                    continue;
                }
                let Some(line) = items[id].line.map(|line| &self.lines[line]) else {
                    continue;
                };
                users.has_outsider |= match change {
                    Change::Start => line.is_expected,
                    Change::Stop | Change::Release => line.has_stray,
                };
                // A line that has dropped a shared resource still has to stop it for the storage that it drops next.
                if !is_direct_start && items[id].is_listed && self.locate(id).is_none() {
                    continue;
                }
                is_visited[id] = true;
                let serving = self
                    .twins(id)
                    .filter(|twin| twin.member.may_serve() && !twin.member.needs_probe);
                let serving: Vec<Held> = serving.collect();
                if !serving.is_empty() {
                    items[id].twins.iter().for_each(|twin| is_visited[*twin] = true);
                    providers.extend(serving.iter().filter_map(|twin| twin.item));
                    users.serving.extend(serving);
                } else {
                    let may_run =
                        |twin: &Held| twin.member.may_serve() || (change == Change::Start && twin.item == Some(id));
                    users
                        .unprobed
                        .extend(self.twins(id).filter(|twin| twin.member.needs_probe).find(may_run));
                }
            }
        }
        users
    }

    /// Whether a user keeps running although its provider is stopped, or else started. A start never disturbs a
    /// resource that another family is running.
    fn can_do_without(&self, id: usize, provider: usize, is_start: bool) -> bool {
        let items = &self.graph.items;
        let is_moving_in = |twin: Held| twin.member.may_serve() && twin.item.is_some_and(|twin| !items[twin].is_listed);
        if self.twins(id).any(is_moving_in) {
            return false;
        }
        let Some(number) = items[id].line else { return true };
        let line = &self.lines[number];
        // If a release waited for a blocked line of another family, no claim would show that, and a peer could keep its copy.
        let is_stuck_there =
            |twin: Held| self.lines[twin.line].presence == Presence::Blocked && !self.are_siblings(number, twin.line);
        if line.presence == Presence::Releasing && self.twins(id).any(is_stuck_there) {
            return true;
        }
        let is_for_other_family = |twin: Held| twin.member.may_serve() && !self.are_siblings(number, twin.line);
        let is_shared = self.twins(id).any(is_for_other_family);
        if is_start {
            is_shared || (line.presence == Presence::Absent && !line.is_expected)
        } else {
            is_shared && !items[provider].stops_for_all_families(&items[id])
        }
    }
}
