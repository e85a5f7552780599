//! Whether a correct cluster would serve a line now. [`super::progress`] gives it a limited time to do so.
//!
//! A line is demanded if some node can run it, and if everything that stands in the way can be stopped or fenced. Each
//! exception here says why no cluster could do better.

use super::drbd;
use super::history::History;
use super::layout::{Layout, Line, Member, Role};
use super::machine::Machine;
use super::plan::is_on_side_link;
use super::world::World;

/// Above this packet loss, in percent, the nodes cannot learn in any bounded time what their peers hold.
const HOPELESS_LOSS: u8 = 50;
/// Above this failure rate, per thousand, no number of attempts is sure to start a line.
const HOPELESS_STARTS: u64 = 20;

/// One line of a file that a running node has loaded.
#[derive(Clone, Copy)]
pub struct Demand<'a> {
    pub world: &'a World<'a>,
    pub history: &'a History,
    pub layout: &'a Layout,
    pub line: &'a Line,
}

/// Whether the node could start lines.
pub fn can_take(world: &World, node: usize) -> bool {
    can_run(world, node) && !world.is_in_standby(node) && !world.machines[node].is_stopping()
}

fn can_run(world: &World, node: usize) -> bool {
    let has_votes = !world.config.quorum || world.has_majority(node, None);
    world.is_able(node) && has_votes && world.machines[node].can_run_scripts()
}

impl<'a> Demand<'a> {
    fn family(self) -> impl Iterator<Item = &'a Line> + Clone {
        self.layout.family(self.line)
    }

    fn siblings(self) -> impl Iterator<Item = &'a Line> + Clone {
        self.family().filter(move |line| line.id != self.line.id)
    }

    pub fn servers(self) -> impl Iterator<Item = usize> {
        self.world
            .nodes()
            .filter(move |node| self.world.machines[*node].serves(self.line))
    }

    /// Whether the line is down, or is on a node that cannot serve its clients, and a correct cluster would change that.
    pub fn is_unmet(self) -> bool {
        let world = self.world;
        let is_served = self.servers().next().is_some();
        let is_wanted_on = |node: usize| {
            if is_served {
                self.servers().all(|server| self.is_better(node, server))
            } else {
                self.is_known_to_be_down()
            }
        };
        let mut candidates = world
            .nodes()
            .filter(|node| is_wanted_on(*node) && self.is_possible_on(*node));
        candidates.next().is_some() && !self.is_left_alone() && self.can_be_decided()
    }

    /// Whether the lines of the family are running on several nodes, although nothing has separated them on purpose.
    pub fn is_apart(self) -> bool {
        let world = self.world;
        let Some(server) = self.servers().next().filter(|_| !self.history.has_edit) else {
            return false;
        };
        let is_elsewhere = |line: &Line| !world.machines[server].serves(line);
        let is_free = |line: &Line| {
            let is_healthy = world.machines.iter().any(|machine| machine.serves(line))
                && world.machines.iter().all(|machine| !machine.has_defect_in(line));
            is_healthy && !self.history.of(line).is_named() && !world.is_paused_anywhere(line)
        };
        let is_working = |node: usize| !world.machines[node].powered || can_take(world, node);
        self.family().any(is_elsewhere)
            && self.family().all(is_free)
            && world.nodes().all(is_working)
            && !self.is_divided()
    }

    /// Whether nothing could make a planned move of the family fail. A node on which a line has ever failed may still have
    /// that fault, as far as the cluster knows, and a healthy service is not put at risk for it.
    pub fn is_sure_to_move(self, owner: usize, taker: usize) -> bool {
        let world = self.world;
        let is_sure = |line: &'a Line| {
            let sibling = Self { line, ..self };
            let has_defect = |node: usize| world.machines[node].has_defect_in(line);
            world.machines[owner].serves(line)
                && !has_defect(owner)
                && !has_defect(taker)
                && !self.history.of(line).doubtful.contains(&taker)
                && sibling.can_be_decided()
                && sibling.is_possible_on(taker)
        };
        owner != taker
            && can_run(world, owner)
            && can_take(world, taker)
            && world.are_in_contact(owner, taker)
            && self.family().all(is_sure)
    }

    /// Whether no node could serve the line but one that already has a part of it.
    pub fn has_no_target(self) -> bool {
        let mut others = self
            .world
            .nodes()
            .filter(|node| !self.world.machines[*node].has_part_of(self.line));
        !others.any(|node| self.is_possible_on(node))
    }

    /// A resource that has ended by itself is noticed only by a check. Heartbeat 3.0.6 has none, and reports no failures.
    fn is_known_to_be_down(self) -> bool {
        let config = self.world.config;
        let is_checked = !config.monitors.is_empty() && config.hb3.is_empty();
        let is_unnoticed = |line: &Line| {
            let record = self.history.of(line);
            let is_broken = |machine: &Machine| {
                let has_failed_restart = record.has_single_report && !record.failed_starts.is_empty();
                (has_failed_restart && machine.has_part_of(line))
                    || line.members.iter().any(|m| machine.is_silently_broken(m))
            };
            self.world.machines.iter().any(is_broken)
        };
        is_checked || !self.awaited_lines().chain([self.line]).any(is_unnoticed)
    }

    /// A paused line fails over, but is neither repaired nor retried. The lines that need it wait with it.
    fn is_left_alone(self) -> bool {
        let world = self.world;
        let has_had_failure = self.family().any(|line| self.history.of(line).failures.is_some());
        let is_on = |m: &Machine, line: &Line| {
            m.has_part_of(line) || line.members.iter().any(|r| m.is_stopped_manually(&r.instance))
        };
        let is_held = |line: &Line| has_had_failure || world.machines.iter().any(|m| is_on(m, line));
        let is_down = |line: &Line| !world.machines.iter().any(|m| m.serves(line));
        let mut awaited = self.awaited_lines().filter(|line| is_down(line));
        // Our daemon has to trust the claim of a 3.0.6 node.
        let is_untrue = world.machines.iter().any(|m| m.is_stuck_with(self.line.key()));
        // A service on several lines is one process, so a pause of any of them leaves it to the administrator.
        let is_paused_with = |member: &Member| {
            let is_broken = |line: &Line, m: &Machine| {
                m.is_silently_broken(member) || (member.is_shared && m.has_part_of(line) && !m.works(&member.instance))
            };
            let mut lines = self.layout.find(&member.name);
            lines.any(|(line, _)| world.is_paused_anywhere(line) && world.machines.iter().any(|m| is_broken(line, m)))
        };
        is_untrue
            || self.line.members.iter().any(is_paused_with)
            || (world.is_paused_anywhere(self.line) && is_held(self.line))
            || awaited.any(|line| world.is_paused_anywhere(line) && is_held(line))
    }

    /// The lines that it needs. A line without a service may lead clients to any storage before it.
    fn awaited_lines(self) -> impl Iterator<Item = &'a Line> + Clone {
        let earlier = self.family().take_while(move |line| line.id != self.line.id);
        let served = earlier.filter(move |line| !self.line.has_dependencies() && line.has(Role::KnownStorage));
        self.layout.providers(self.line).chain(served)
    }

    /// Its own resources, and the storage without which it must not start.
    fn essentials(self) -> impl Iterator<Item = &'a Member> {
        let awaited = self.awaited_lines().flat_map(|line| {
            let last_storage = line.members.iter().rposition(|member| member.role.is_storage());
            &line.members[..last_storage.map_or(0, |at| at + 1)]
        });
        awaited.chain(&self.line.members)
    }

    /// Whether two nodes that may both run resources cannot talk to each other.
    fn is_divided(self) -> bool {
        let world = self.world;
        let may_run = |node: &usize| world.machines[*node].listens() && !self.is_outvoted(*node);
        let mut nodes = world.nodes().filter(may_run);
        nodes.any(|a| world.nodes().filter(may_run).any(|b| !world.are_in_contact(a, b)))
    }

    /// Whether the quorum protocol has excluded the node, because its packets reach no other voter.
    fn is_outvoted(self, node: usize) -> bool {
        let world = self.world;
        world.config.quorum && (world.net.is_mute(node) || !world.is_voter(node))
    }

    /// Whether the nodes can know enough to choose one of them.
    fn can_be_decided(self) -> bool {
        let world = self.world;
        let config = world.config;
        if config.start_fails > HOPELESS_STARTS || world.net.path(0, 0, 1).loss > HOPELESS_LOSS {
            return false;
        }
        if config.quorum && !world.is_agreed() {
            return false;
        }
        if self.is_edited() {
            return false;
        }
        if !self.is_divided() {
            return true;
        }
        // Nodes that cannot talk do not know which of them has failed, has the current data, or has stepped back while it keeps its votes.
        let has_failure = |line: &Line| {
            self.history.of(line).is_failing || world.machines.iter().any(|machine| machine.has_defect_in(line))
        };
        let has_stepped_back = |node: usize| {
            let may_have_votes = config.quorum && world.machines[node].listens() && !self.is_outvoted(node);
            may_have_votes && !can_take(world, node) && world.has_majority(node, None)
        };
        let has_one_disk =
            self.history.lone_writer.is_some() && self.essentials().any(|m| m.name.as_str() == drbd::RESOURCE);
        !self.family().any(has_failure) && !has_one_disk && !world.nodes().any(has_stepped_back)
    }

    /// While the files differ, or a resource that an edit has removed cannot be stopped, another name may mean the same
    /// service. Only the lines that the edit does not affect are safe then.
    fn is_edited(self) -> bool {
        let world = self.world;
        let is_affected = |layout: &Layout| {
            self.essentials()
                .any(|member| !layout.agrees_on(self.layout, &member.name))
        };
        let is_listed = |instance: &_| self.layout.members().any(|(_, member)| member.instance == *instance);
        let has_remains = |m: &Machine| {
            m.occupied()
                .any(|r| m.cannot_stop(r) && (!is_listed(r) || self.history.has_edit))
        };
        let mut running = world.nodes().filter(|node| world.machines[*node].daemon.is_some());
        running.any(|node| !std::ptr::eq(world.layout(node), self.layout) && is_affected(world.layout(node)))
            || (world.machines.iter().any(has_remains) && self.history.layouts(world).any(is_affected))
    }

    fn is_possible_on(self, node: usize) -> bool {
        let world = self.world;
        let machine = &world.machines[node];
        // A node that is leaving has to keep serving what it cannot stop.
        let has_to_stay = self.line.members.iter().any(|member| {
            member.role == Role::Service && machine.works(&member.instance) && machine.cannot_stop(&member.instance)
        });
        let is_available = can_take(world, node) || (has_to_stay && can_run(world, node));
        if !is_available || !self.essentials().all(|member| self.can_start(node, member)) {
            return false;
        }
        let mut needed = self.awaited_lines().chain([self.line]);
        if (needed.clone()).any(|line| self.history.lacks_owners_storage(world, node, line)) {
            return false;
        }
        if needed.any(|line| !machine.serves(line) && self.would_disturb(node, line)) {
            return false;
        }
        // A line of addresses serves no client without the services that it leads to, so it stays if they have to.
        let tied = if self.line.has_dependencies() {
            self.layout.tied_to(self.line)
        } else {
            self.family().collect()
        };
        let mut others = world.nodes().filter(|other| *other != node);
        others.all(|other| self.can_be_freed(other, node, tied.iter().copied()) && self.can_family_move(other, node))
    }

    /// A retry must not stop a service that is running without something that it needs, and nothing but a release may stop a
    /// paused one.
    fn would_disturb(self, node: usize, line: &'a Line) -> bool {
        let machine = &self.world.machines[node];
        let record = self.history.of(line);
        let shares = |other: &&Line| {
            let mut members = other.members.iter();
            members.any(|member| self.layout.sharers(other, member).any(|sharer| sharer.id == line.id))
        };
        let lacks_need = |other: &&Line| other.needs.iter().any(|need| !machine.works(&need.instance));
        self.layout
            .dependents(line)
            .filter(lacks_need)
            .chain(self.layout.family(line).filter(shares))
            .filter(|dependent| dependent.id != self.line.id)
            .any(|dependent| {
                let is_running = machine.has_part_of(dependent);
                (!record.failed_starts.is_empty() && is_running)
                    || ((record.is_failing || is_running) && self.world.is_paused_anywhere(dependent))
            })
    }

    fn can_start(self, node: usize, member: &Member) -> bool {
        let machine = &self.world.machines[node];
        if machine.works(&member.instance) {
            return true;
        }
        let may_lack_writes = self.history.lone_writer.is_some_and(|writer| writer != node);
        if let Some(drbd) = self.world.drbd
            && member.name.as_str() == drbd::RESOURCE
            && (!drbd.has_current_disk(node) || may_lack_writes)
        {
            return false;
        }
        // Storage must not be started beneath something that is still using what was there before.
        let is_stuck_user = |(line, user): (&Line, &Member)| {
            let needs_it = line.needs_of(user).any(|needed| needed.instance == member.instance);
            needs_it && machine.runs(&user.instance) && machine.cannot_stop(&user.instance)
        };
        if member.role == Role::KnownStorage && self.layout.members().any(is_stuck_user) {
            return false;
        }
        // What has failed is started again only after a stop.
        let is_stuck = machine.occupies(&member.instance) && machine.cannot_stop(&member.instance);
        !is_stuck && !machine.cannot_start(&member.instance)
    }

    /// Whether the node `holder` can be made to give up these lines for the node `taker`.
    fn can_be_freed(self, holder: usize, taker: usize, lines: impl Iterator<Item = &'a Line>) -> bool {
        let world = self.world;
        let machine = &world.machines[holder];
        let mut members = lines.flat_map(|line| &line.members);
        let is_stuck = if machine.listens() {
            members.any(|member| machine.may_keep(member))
        } else {
            // The kernel of a silent node keeps DRBD primary.
            members.any(|member| member.name.as_str() == drbd::RESOURCE && machine.runs(&member.instance))
        };
        let can_be_reset = world.config.quorum && world.has_majority(taker, Some(holder)) && !machine.has_dead_watchdog;
        !is_stuck || can_be_reset || !world.config.fencing.is_empty()
    }

    /// A family runs on one node. It leaves a node that serves some of it only for a node that may well serve all of it.
    fn can_family_move(self, host: usize, node: usize) -> bool {
        let world = self.world;
        let is_staying = can_take(world, host) || world.machines[host].listens() && world.net.is_filtered(host);
        let mut held = self.siblings().filter(|line| world.machines[host].has_part_of(line));
        if !is_staying || held.clone().next().is_none() {
            return true;
        }
        // Nothing is at stake for a sibling whose only service is the one that is down.
        let is_down_too = |line: &Line| {
            let mut services = line.members.iter().filter(|member| member.role == Role::Service);
            let is_ours = |member: &Member| self.line.member(&member.name).is_some();
            line.has(Role::Service)
                && services.all(|member| is_ours(member) && !world.machines[host].works(&member.instance))
        };
        let is_untried = self
            .family()
            .all(|line| !self.history.of(line).doubtful.contains(&node));
        let is_promising =
            (is_untried || held.clone().all(is_down_too)) && world.dark_addresses(node, self.family()).0 == 0;
        let can_follow = |line: &'a Line| {
            let sibling = Self { line, ..self };
            !world.is_paused_anywhere(line) && sibling.essentials().all(|member| self.can_start(node, member))
        };
        is_promising && self.can_be_freed(host, node, held.clone()) && held.all(can_follow)
    }

    /// Whether the clients would be better served by `node` than by `server`, and the nodes can tell.
    fn is_better(self, node: usize, server: usize) -> bool {
        let world = self.world;
        let (net, owner) = (world.net, &world.machines[server]);
        if node == server || !owner.listens() || owner.hb3 || net.best_loss(node, server) != Some(0) {
            return false;
        }
        if self.family().any(|line| world.machines[node].has_defect_in(line)) {
            return false;
        }
        let (ours, all) = world.dark_addresses(server, self.family());
        let (theirs, _) = world.dark_addresses(node, self.family());
        let has_ipfail = world.config.ipfail && !world.machines[node].hb3;
        // A family that is served in part is not put at risk, and stays where ipfail or a command has put it.
        let is_at_risk = |line: &Line| {
            let record = self.history.of(line);
            record.failures.is_some() || record.is_forced || record.forced_to == Some(server)
        };
        let is_worth_it = ours == all || !(has_ipfail || self.family().any(is_at_risk));
        let is_on_first_network =
            |member: &Member| member.role == Role::Address && !is_on_side_link(member.name.as_str());
        let has_lost_clients = net.is_filtered(server)
            && world.reaches_third_host(node, server)
            && self.family().flat_map(|line| &line.members).any(is_on_first_network);
        let has_lost_ping = has_ipfail && (net.ping_loss[server] == 100 || net.is_filtered(server));
        (theirs < ours && is_worth_it) || ((has_lost_clients || has_lost_ping) && (theirs < all || all == 0))
    }
}
