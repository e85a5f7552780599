//! The state machine: its state, its events, and the evaluation of all groups after each event.

use super::addresses::duplicates::Duplicates;
use super::addresses::inquiry::Inquiries;
use super::addresses::losses::Losses;
use super::addresses::tickle::Connections;
use super::configuration::files::{self, Files};
use super::configuration::removals::Removals;
use super::exchange::announcer::{Announced, Announcer};
use super::lookout::Lookout;
use super::ownership::counts::Counts;
use super::ownership::moves::{Moves, Request};
use super::ownership::new_lines::NewLines;
use super::ownership::shutdown::Shutdown;
use super::ownership::strays::Strays;
use super::ownership::{carrier, conflicts, inheritance, legacy, maintenance, orphans, reload, repair, stored_pauses};
use super::protection::cut_off::{self, IsolationPolicy};
use super::protection::fencing::Fencing;
use super::protection::lease::Leases;
use super::protection::quorum::{QuorumState, SELF_FENCING};
use super::protection::resets::Resets;
use super::selection::replication::leads;
use super::selection::replication::survey::{Deferred, Surveys};
use super::state::bequest::Inheritance;
use super::state::cables::Cables;
use super::state::cluster::{Cluster, GroupOrder, Phase};
use super::state::contact::{Contact, CutOff};
use super::state::group::Group;
use super::state::hb3::{self, Event};
use super::state::inspection::Inspection;
use super::state::marks::{self, Marks, Replica};
use super::state::peer::Peer;
use super::state::peer_file::Version;
use super::state::say::Say;
use super::state::set::Set;
use super::state::task::Task;
use super::state::{families, readiness};
use crate::event::EditedFile;
use crate::transitions::Transition;
use ha_base::ids::NodeName;
use ha_base::quorum::Holdings;
use ha_base::status::crm::Crm;
use ha_base::time::{Instant, Now};
use ha_conf::{HaCf, Haresources, ResourceSpec};
use std::net::IpAddr;

/// The v1 resource manager of one node.
#[derive(Debug)]
pub struct Groups {
    pub(super) cluster: Cluster,
    pub(super) fencing: Fencing,
    pub(super) moves: Moves,
    shutdown: Shutdown,
    pub(super) files: Files,
    announced: Announced,
    /// What the master process has last been asked to save.
    remembered: Inheritance,
    pub(super) counts: Counts,
    /// If set, no evaluation is skipped, and those that unexpectedly find work are counted.
    idle_errors: Option<u64>,
    pub(super) leases: Leases,
    pub(super) lookout: Lookout,
    pub(super) cables: Cables,
    pub(super) losses: Losses,
    pub(super) duplicates: Duplicates,
    pub(super) inquiries: Inquiries,
    pub(super) connections: Connections,
    pub(super) isolation: IsolationPolicy,
    pub(super) contact: Contact,
    pub(super) strays: Strays,
    pub(super) surveys: Surveys,
    pub(super) quorum: QuorumState,
    /// This node is active, and waits for the state of its interfaces until this time at the latest.
    pub(super) serve_by: Option<Instant>,
}

impl Groups {
    pub fn new(
        now: Now,
        me: NodeName,
        cf: &HaCf,
        haresources: Haresources,
        is_replacement: bool,
        inheritance: Inheritance,
    ) -> Self {
        let mut groups = Self {
            cluster: Cluster::new(now, me, cf),
            fencing: Fencing::default(),
            moves: Moves::default(),
            shutdown: Shutdown::default(),
            files: Files::default(),
            announced: Announced::default(),
            remembered: Inheritance::default(),
            counts: Counts::default(),
            idle_errors: None,
            leases: Leases::default(),
            lookout: Lookout::default(),
            cables: Cables::default(),
            losses: Losses::default(),
            duplicates: Duplicates::default(),
            inquiries: Inquiries::default(),
            connections: Connections::default(),
            isolation: IsolationPolicy::default(),
            contact: Contact::default(),
            strays: Strays::default(),
            surveys: Surveys::default(),
            quorum: QuorumState::default(),
            serve_by: None,
        };
        groups.configure(cf);
        if is_replacement {
            hb3::note_for_all(&mut groups.cluster, Event::FailbackOver);
        }
        let version = Version::of(&haresources);
        inheritance::inherit(&mut groups.cluster, &inheritance, haresources);
        groups.cluster.marks = Replica::of(Marks::parse(&inheritance.marks).unwrap_or_default());
        maintenance::apply(&mut groups.cluster);
        stored_pauses::restore(&mut groups.cluster, &inheritance.pauses);
        groups.quorum.resets = Resets::inherit(&mut groups.cluster, &inheritance.reset_for, is_replacement);
        if let Some(open) = &inheritance.open_move {
            groups.moves.resume(&mut groups.cluster, open);
        }
        groups.remembered = inheritance;
        groups.files.removals = Removals::inherit(&groups.cluster);
        groups.files.load(&mut groups.cluster, version);
        groups
    }

    fn configure(&mut self, cf: &HaCf) {
        self.cluster.configure(cf);
        self.fencing.configure(&self.cluster, cf);
        self.leases.configure(cf.lease());
        self.inquiries.configure(cf);
        self.isolation.configure(cf);
        self.connections.configure(cf);
    }

    /// Applies changed configuration files. Groups whose lines are unchanged are not touched.
    pub fn reload(&mut self, now: Now, cf: &HaCf, haresources: Haresources) {
        self.cluster.set_time(now);
        self.cluster.touch();
        self.configure(cf);
        let new_lines = NewLines::of(&self.cluster, &haresources);
        reload::begin(&mut self.cluster, &mut self.files, haresources);
        new_lines.join_releases(&mut self.cluster);
        self.moves.add_new_lines(&self.cluster, &new_lines);
    }

    /// Records the valid haresources that is on disk, if it has been edited.
    pub fn set_edit(&mut self, file: Option<EditedFile>) {
        self.files.set_edit(&self.cluster, file);
        self.cluster.touch();
    }

    /// Handles SIGTERM by releasing everything. `GroupOrder::Stopped` follows.
    pub fn stop(&mut self, now: Now) {
        self.cluster.set_time(now);
        self.cluster.touch();
        self.shutdown.request(&self.cluster);
        let say = self
            .shutdown
            .begin_if_due(&mut self.cluster, &mut self.moves, &mut self.strays);
        self.say(say);
    }

    /// Evaluates even when idle, for the simulator. [`Self::idle_errors`] counts the evaluations that turned out to be
    /// needed.
    pub fn verify_idle(&mut self) {
        self.idle_errors = Some(0);
    }

    pub fn idle_errors(&self) -> u64 {
        self.idle_errors.unwrap_or(0)
    }

    /// Moves every group towards its proper state. Call this after every event. `caught_up` reports whether no message
    /// from a node is known to be missing.
    pub fn settle(&mut self, now: Now, caught_up: &dyn Fn(&NodeName) -> bool) {
        self.cluster.set_time(now);
        for peer in self
            .cluster
            .peers
            .values_mut()
            .filter(|p| p.has_gap == caught_up(&p.name))
        {
            peer.has_gap = !peer.has_gap;
            self.cluster.pace.touch();
        }
        if now.mono < self.cluster.pace.due() {
            return self.skip_evaluation(now);
        }
        while now.mono >= self.cluster.pace.due() {
            self.cluster.pace.begin(now.mono, self.cluster.groups.len());
            self.evaluate(now);
            self.cluster.pace.end(self.cluster.clock.next_deadline());
            if !self.cluster.orders.is_empty() || !self.cluster.scripts.orders.is_empty() {
                return self.cluster.touch();
            }
            if self.cluster.pace.is_at_rest() {
                return;
            }
        }
    }

    fn skip_evaluation(&mut self, now: Now) {
        if !self.cluster.scripts.orders.is_empty() {
            self.remember();
        }
        if let Some(errors) = self.idle_errors.filter(|_| self.cluster.pace.is_at_rest()) {
            // A lease that is due may be among them already.
            let before = (self.cluster.orders.len(), self.cluster.scripts.orders.len());
            self.evaluate(now);
            self.idle_errors =
                Some(errors + u64::from(before != (self.cluster.orders.len(), self.cluster.scripts.orders.len())));
        }
    }

    /// The order matters. Expired facts are dropped before anything is decided. Groups are stopped before any is started,
    /// and started before any is moved. Scripts are ordered before the claims are sent and the inheritance is saved.
    fn evaluate(&mut self, now: Now) {
        self.cluster.set_time(now);
        maintenance::apply(&mut self.cluster);
        self.follow_disks();
        for group in &mut self.cluster.groups {
            group.timer(&mut self.cluster.scripts, &self.cluster.clock);
        }
        let say = self
            .shutdown
            .begin_if_due(&mut self.cluster, &mut self.moves, &mut self.strays);
        self.say(say);
        repair::forget_in_time(&mut self.cluster);
        repair::forget_after_cut(&mut self.cluster);
        cut_off::check_cable(&mut self.cluster, &mut self.contact, &mut self.leases, &self.cables);
        carrier::check(
            &mut self.cluster,
            &self.cables,
            &self.contact,
            &self.fencing,
            &mut self.moves,
        );
        readiness::expire(&mut self.cluster);
        self.moves.fail_back_when_ready(&mut self.cluster, &self.fencing);
        self.isolation.release(&mut self.cluster, &self.contact, &self.fencing);
        orphans::end_reservations(&mut self.cluster);
        orphans::end_moves(&mut self.cluster);
        self.serve_when_ready();
        inheritance::stop_leftovers(&mut self.cluster);
        if self.cluster.is_self_fencing() && self.cluster.phase == Phase::Serving {
            self.moves.cancel_all(&mut self.cluster, SELF_FENCING);
        }
        // A command must not take effect hours later, when the cable is plugged in again.
        if let Some(cause @ CutOff::Unplugged) = self.contact.withdrawal() {
            self.moves.cancel_all(&mut self.cluster, &cause.to_string());
        }
        self.quorum.obey(&mut self.cluster);
        orphans::watch_claims(&mut self.cluster);
        files::note_contact(&mut self.cluster, self.contact.withdrawal().is_some());
        match self.cluster.phase {
            Phase::Waiting => {
                self.fencing.proceed(&mut self.cluster);
                // An inherited group is claimed before this node is active.
                self.settle_claims();
            }
            Phase::Stopped => {}
            Phase::Serving if cut_off::must_stay_withdrawn(&self.cluster, &self.contact) => {}
            Phase::Serving => {
                self.fencing.proceed(&mut self.cluster);
                hb3::end_waits(&mut self.cluster);
                conflicts::resolve(&mut self.cluster, &self.files, &self.contact);
                cut_off::serve_again(&mut self.cluster, &mut self.contact);
                stored_pauses::follow_renames(&mut self.cluster);
                self.apply_file();
                self.start_groups();
                self.move_groups();
                self.connections.share(&mut self.cluster);
                self.strays.poll(&mut self.cluster);
            }
            Phase::Stopping | Phase::Leaving { .. } => {
                // After a failed stop, this node may have to serve for a long time yet.
                if self
                    .cluster
                    .groups
                    .iter()
                    .any(|group| group.is_blocked() || group.undone.is_some())
                {
                    self.settle_claims();
                    if self.contact.withdrawal().is_none() {
                        self.retry_in_place();
                    }
                }
                if !self.awaits_edit() {
                    let say = self.shutdown.proceed(&mut self.cluster);
                    self.say(say);
                }
            }
        }
        self.resolve_failed_stops();
        if orphans::note_servers(&mut self.cluster) {
            self.strays.poll_soon(&self.cluster);
        }
        self.check_addresses();
        families::end_old_order(&mut self.cluster);
        self.run_due_scripts();
        if self.cluster.phase != Phase::Stopped && !self.must_catch_up() {
            marks::share(&mut self.cluster);
            self.announcer().report_if_due();
        }
        self.quorum.note_holdings(
            &self.cluster,
            self.contact.isolation().is_some(),
            self.cables.are_unplugged(),
        );
        self.remember();
    }

    /// Gives up what another node keeps, and serves the rest again if this node has withdrawn.
    fn settle_claims(&mut self) {
        if !cut_off::must_stay_withdrawn(&self.cluster, &self.contact) {
            conflicts::resolve(&mut self.cluster, &self.files, &self.contact);
            cut_off::serve_again(&mut self.cluster, &mut self.contact);
        }
    }

    fn follow_disks(&mut self) {
        for command in self.files.comparisons.take_due(&self.cluster) {
            self.obey_after_survey(command);
            self.cluster.touch();
        }
        self.surveys.begin_if_due(&mut self.cluster);
        leads::compare(&mut self.cluster);
        for deferred in self.surveys.take_due(&self.cluster) {
            match deferred {
                Deferred::Result(job, outcome) => self.script_ended(job, &outcome),
                Deferred::Command(message) => drop(self.obey(message)),
            }
            leads::compare(&mut self.cluster);
            self.cluster.touch();
        }
    }

    fn move_groups(&mut self) {
        legacy::keep_promises(&mut self.cluster);
        let say = self.moves.go_on_giving(&mut self.cluster);
        self.say(say);
        let say = self.moves.go_on_taking(&mut self.cluster);
        self.say(say);
        if hb3::has_missed_failback(&mut self.cluster, self.moves.is_under_way()) {
            (self.moves).takeover(&mut self.cluster, &self.fencing, Request::of_set(Set::LOCAL));
        }
        self.moves.offer_earlier_failures(&mut self.cluster);
        let say = self.moves.begin_next(&mut self.cluster, self.announced.is_stable());
        self.say(say);
        if hb3::is_prompt_due(&mut self.cluster) {
            self.announcer().say_stable(false);
            // Our scripts may hang for a long time, while both nodes run the other groups.
            if !self.moves.is_under_way() {
                self.announcer().say_stable(true);
            }
        }
    }

    /// Has the master save the inheritance if it has changed. That must precede the scripts that are ordered now.
    fn remember(&mut self) {
        let open_move = self.moves.open_move(&self.cluster);
        let groups = inheritance::current(&self.cluster, open_move, self.quorum.resets.culprits());
        if groups != self.remembered {
            self.remembered.clone_from(&groups);
            self.cluster.task(Task::Remember { groups });
        }
    }

    fn announcer(&mut self) -> Announcer<'_> {
        Announcer {
            cluster: &mut self.cluster,
            announced: &mut self.announced,
            files: &self.files,
            fencing: &self.fencing,
            moves: &self.moves,
            strays: &self.strays,
            leased_at: Some(self.cables.macs()).filter(|macs| self.leases.cover_all() && !macs.is_empty()),
        }
    }

    pub(super) fn say(&mut self, say: impl Into<Option<Say>>) {
        if let Some(say) = say.into() {
            self.announcer().say(say);
        }
    }

    /// Sets until when the last message occupies a serial line that a peer depends on.
    pub fn set_line_busy(&mut self, until: Option<Instant>) {
        self.announced.set_line_busy(until);
        self.cluster.touch();
    }

    pub fn set_problems_field(&mut self, field: &str) {
        if *self.cluster.problems_field != *field {
            self.cluster.problems_field = field.into();
            self.cluster.touch();
        }
    }

    pub fn set_inspection(&mut self, inspection: Inspection) {
        self.cluster.inspection = inspection.into();
        self.files.list_devices(&mut self.cluster);
        self.cluster.touch();
    }

    pub fn set_service_files(&mut self, entries: Vec<super::service_files::Entry>, number: u64) {
        self.files.comparisons.complete(number);
        super::configuration::drift::take_own_files(&mut self.cluster, entries);
        self.cluster.touch();
    }

    /// Watches the DRBD resources that the crm is running.
    pub fn follow_crm(&mut self, crm: &Crm) {
        let running = crm.resources.iter().filter(|resource| !resource.on.is_empty());
        let names: Vec<String> = running.filter_map(|resource| resource.drbd.clone()).collect();
        if names != self.surveys.of_crm {
            self.surveys.of_crm = names;
            self.cluster.touch();
        }
    }

    pub fn take_orders(&mut self) -> Vec<GroupOrder> {
        self.cluster.take_orders()
    }

    pub fn take_transitions(&mut self) -> Vec<Transition> {
        self.cluster.take_transitions()
    }

    /// Whether this is an address from haresources, which may be on any node.
    pub fn serves(&self, ip: IpAddr) -> bool {
        let resources = self.cluster.groups.iter().flat_map(Group::resources);
        resources.filter_map(ResourceSpec::address).any(|address| address == ip)
    }

    /// Whether this node has addresses whose leases depend on its heartbeats.
    pub fn renews(&self) -> bool {
        self.leases.renews()
    }

    /// Makes these client addresses permanent, so that they survive heartbeat.
    pub fn keep(&mut self, addresses: &[IpAddr]) {
        self.leases.keep(&mut self.cluster, addresses);
    }

    /// The holdings for the quorum protocol, if they have been determined since the last call.
    pub fn take_holdings(&mut self) -> Option<Holdings> {
        self.quorum.take_holdings()
    }

    /// Handles an operator's confirmation that a node is off. The error explains why it was rejected.
    pub(crate) fn confirmed(&mut self, name: &str) -> Result<(), String> {
        self.fencing.confirmed(&mut self.cluster, name)
    }

    pub fn cables(&self) -> &Cables {
        &self.cables
    }

    pub fn preferred_nodes(&self) -> Vec<NodeName> {
        self.cluster.preferred_nodes()
    }

    /// When `Timer` is next due.
    pub fn deadline(&self) -> Instant {
        self.cluster.pace.due().min(self.leases.answer_due())
    }

    /// Whether a peer is known to have no group, and to be neither giving nor taking one.
    pub fn can_do_without(&self, node: &NodeName) -> bool {
        let is_idle = |p: &Peer| !p.claims.values().any(|c| c.holds() || c.is_moving());
        let is_known = |p: &Peer| !p.alive || self.cluster.is_known(p);
        self.cluster.groups.is_empty()
            || (self.cluster.phase != Phase::Waiting
                && self.moves.partner() != Some(node)
                && self.cluster.peers.get(node).is_none_or(|p| is_idle(p) && is_known(p)))
    }
}
