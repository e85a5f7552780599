//! The master and heir processes. The decisions are those of the real [`Supervisor`], whose orders are carried out here.

use super::quorum::{KEY, OTHER_KEY, undrifted};
use super::{Sim, What};
use crate::model::hb3::Hb3;
use crate::model::machine::{Master, Resource};
use crate::model::plan::{QuorumEdit, Victim};
use crate::model::program::Program;
use crate::model::trace::Line;
use crate::model::violation::Invariant;
use ha_base::ids::{Generation, MediumId};
use ha_base::json::Typed;
use ha_base::record::Record;
use ha_base::time::{Duration, Instant};
use ha_conf::{Haresources, haresources};
use ha_heartbeat_model::groups::inheritance::{HeldGroup, Inheritance};
use ha_heartbeat_model::groups::inspection::{Inspection, Uuid};
use ha_heartbeat_model::groups::marks::Marks;
use ha_heartbeat_model::messaging::quorum::WatchdogState;
use ha_heartbeat_model::supervisor::{
    Checkpoint, Child, Circumstances, Configuration, FromCore, Input, Order, Supervisor,
};
use ha_heartbeat_model::texts::Texts;
use ha_heartbeat_model::{Daemon, EditedFile, Event};
use std::ops::Range;

/// The time that the replacement of a killed process takes to load.
const LOAD_TIME: Duration = Duration::from_millis(5);

impl Sim {
    /// Starts the daemon from the files on disk, and powers on the machine if necessary.
    pub(super) fn start(&mut self, node: usize) {
        // Another start is like a restart of the service, if only the core is missing.
        (self.machines[node].master, self.machines[node].heir) = (None, None);
        if !self.open_watchdog(node) {
            return;
        }
        self.machines[node].powered = true;
        self.machines[node].silent = None;
        if self.lease_filter(node).is_some() {
            // A new master removes the old lease filter, along with its addresses.
            let leased = self.machines[node].resources.values_mut().filter(|r| r.lease.is_some());
            leased.for_each(Resource::vanish);
        }
        let reserved = self.reserve(node, Generation(0));
        if reserved.is_empty() {
            // "hb_generation cannot be written". Init or the administrator retries later.
            let text = "does not start: its disk fails".to_owned();
            return self.trace.note(self.now, Some(node), text);
        }
        let m = &mut self.machines[node];
        m.variant = m.edited.take().unwrap_or(m.file);
        m.file = m.variant;
        m.reloads = 0;
        let mut uuid = [0; 16];
        uuid[15] = node as u8 + 1;
        let checkpoint = Checkpoint {
            groups: Inheritance {
                held: m.held.clone(),
                reset_for: m.reset_for.clone(),
                drbd_leads: m.drbd_leads.clone(),
                marks: m.marks.to_json().to_string(),
                pauses: m.pauses.clone(),
                ..Inheritance::default()
            },
            nodes: m.nodes.clone(),
            ..Checkpoint::new(self.names[node].clone(), uuid, self.read_files(node), reserved)
        };
        self.become_master(node, checkpoint, Duration::ZERO);
    }

    /// The real master refuses a reload that would start or stop anything in a paused group.
    fn affects_a_pause(&self, node: usize, variant: usize) -> bool {
        let machine = &self.machines[node];
        let old = &self.layouts.versions[machine.loaded];
        let new = &self.layouts.versions[self.layouts.version_of(&self.config.haresources(variant))];
        let only_removes = new.members().all(|(_, member)| old.find(&member.name).next().is_some());
        let mut paused = old.lines.iter().filter(|line| machine.has_paused(line.key()));
        machine.master.is_some()
            && paused.any(|line| match new.find(line.key()).next() {
                Some((same, _)) => {
                    let mut members = line.members.iter();
                    same.members != line.members || members.any(|member| !old.has_same_needs(new, &member.name))
                }
                None => !only_removes,
            })
    }

    /// Whether a resource needs the same in this variant of haresources as in the one before it.
    pub fn keeps_needs(&self, variant: usize, resource: &str) -> bool {
        let layout = |variant| &self.layouts.versions[self.layouts.version_of(&self.config.haresources(variant))];
        layout(variant - 1).has_same_needs(layout(variant), &resource.parse().expect("a resource of ours"))
    }

    pub(super) fn reload(&mut self, node: usize, variant: usize) {
        if self.affects_a_pause(node, variant) {
            self.edit(node, variant);
            return self.trace.note(self.now, Some(node), "refuses the reload".to_owned());
        }
        let shape = |variant: usize| haresources::shape(&self.files[&variant].1);
        let is_held_back = self.machines[node].master.is_some() && shape(variant) != shape(self.machines[node].file);
        let machine = &mut self.machines[node];
        machine.variant = variant;
        if is_held_back {
            machine.edited = Some(variant);
            machine.reloads += 1;
        } else {
            machine.file = variant;
            machine.edited = None;
            machine.reloads = 0;
        }
        self.reloads += 1;
        let (configuration, clients) = (self.read_files(node), Vec::new());
        self.signal_master(node, Input::Reload { configuration, clients });
        self.handle(node, self.edit_report(node));
        self.tell_clients(node, super::clients::Input::Reload);
    }

    pub(super) fn edit(&mut self, node: usize, variant: usize) {
        let machine = &mut self.machines[node];
        if machine.edited.replace(variant) != Some(variant) {
            machine.reloads = 0;
        }
        self.handle(node, self.edit_report(node));
    }

    /// The edited haresources, as the real master would offer it to the core.
    fn usable_edit(&self, node: usize) -> Option<EditedFile> {
        let machine = &self.machines[node];
        let edited = machine.edited?;
        let has_only_addresses = |variant| self.config.quorum && self.config.has_only_addresses(variant);
        let resources = self.files[&edited].1.groups.iter().flat_map(|line| &line.resources);
        let is_manual = |name| {
            machine
                .resources
                .get(name)
                .is_some_and(|state| state.runs && !state.occupied)
        };
        let mounted = resources.filter(|resource| resource.is_storage() && is_manual(&resource.name));
        Some(EditedFile {
            haresources: self.files[&edited].1.clone(),
            reloads: machine.reloads,
            mounted: mounted.map(|resource| resource.name.clone()).collect(),
            changes_quorum: has_only_addresses(edited) != has_only_addresses(machine.file),
        })
    }

    fn edit_report(&self, node: usize) -> Event {
        Event::Edited {
            files: Vec::new(),
            haresources: self.usable_edit(node),
        }
    }

    pub(super) fn load_edit(&mut self, node: usize, digest: &str) -> Vec<Event> {
        let edit = self.usable_edit(node);
        if edit.is_none_or(|edit| haresources::digest(&edit.haresources) != digest) {
            return vec![self.edit_report(node)];
        }
        let machine = &mut self.machines[node];
        machine.file = machine.edited.take().unwrap_or(machine.file);
        machine.reloads = 0;
        let (configuration, clients) = (self.read_files(node), Vec::new());
        let events = self.supervise(node, Input::Reload { configuration, clients });
        self.tell_clients(node, super::clients::Input::Reload);
        events
    }

    pub(super) fn loaded_groups(&self, node: usize) -> &Haresources {
        &self.files[&self.machines[node].file].1
    }

    pub(super) fn read_files(&self, node: usize) -> Configuration {
        let (variant, edit) = (self.machines[node].variant, self.machines[node].settings);
        let file = self.machines[node].file;
        let key = if edit == QuorumEdit::OtherKey { OTHER_KEY } else { KEY };
        let texts = Texts {
            ha_cf: format!("{}# {}\n", self.config.edited_ha_cf(node, variant, edit), self.reloads),
            haresources: self.config.haresources(file),
            authkeys: self.config.keys.get(variant).unwrap_or(&"auth 1\n1 crc\n").to_string(),
            witness_key: key.map(|byte| format!("{byte:02x}")).concat(),
        };
        Configuration {
            has_only_addresses: self.config.has_only_addresses(file),
            own_scripts: vec![crate::model::layout::OWN_MOUNT.to_owned()],
            texts,
            ..Configuration::default()
        }
    }

    fn reserve(&mut self, node: usize, used: Generation) -> Range<u64> {
        let earliest = self.clock(node).wall.0.max(used.0 + 1);
        let m = &mut self.machines[node];
        if m.disk_fails {
            return 0..0;
        }
        let first = Generation::after(m.written, earliest).0;
        m.written = Some(Generation(first + Generation::AHEAD - 1));
        first..first + Generation::AHEAD
    }

    fn become_master(&mut self, node: usize, checkpoint: Checkpoint, load_time: Duration) {
        self.machines[node].master = Some(Master {
            saved: checkpoint.encode(),
            supervisor: Supervisor::new(self.clock(node).mono, checkpoint),
            load_time,
            wake: Instant::NEVER,
        });
        self.report_disowned(node);
    }

    pub(super) fn report_disowned(&mut self, node: usize) {
        let resources = self.machines[node].disowned_scripts().cloned().collect();
        self.signal_master(node, Input::Disowned(resources));
    }

    /// Gives the master an input that does not come from the core.
    pub(super) fn signal_master(&mut self, node: usize, input: Input) {
        for event in self.supervise(node, input) {
            self.handle(node, event);
        }
    }

    /// Returns the master's messages to the core.
    pub(super) fn tell_master(&mut self, node: usize, message: FromCore) -> Vec<Event> {
        self.supervise(node, Input::Core(message))
    }

    fn supervise(&mut self, node: usize, input: Input) -> Vec<Event> {
        let (now, drift) = (self.clock(node), self.machines[node].drift);
        self.take_step(node);
        let Some(master) = &mut self.machines[node].master else {
            return Vec::new();
        };
        let orders = master.supervisor.handle(now, input);
        let wake = undrifted(master.supervisor.deadline(), drift);
        if std::mem::replace(&mut master.wake, wake) != wake && wake != Instant::NEVER {
            self.push(wake, What::MasterTimer { node });
        }
        let mut events = Vec::new();
        for order in orders {
            self.take_step(node);
            events.extend(self.perform(node, order));
        }
        events
    }

    fn perform(&mut self, node: usize, order: Order) -> Vec<Event> {
        let m = &mut self.machines[node];
        let Some(master) = &mut m.master else { return Vec::new() };
        let checkpoint = master.supervisor.checkpoint();
        match order {
            Order::Save => {
                master.saved = checkpoint.encode();
                m.heir.iter_mut().for_each(|kept| kept.clone_from(&master.saved));
                m.reset_for.clone_from(&checkpoint.groups.reset_for);
                m.drbd_leads.clone_from(&checkpoint.groups.drbd_leads);
                m.pauses.clone_from(&checkpoint.groups.pauses);
                m.marks = Marks::parse(&checkpoint.groups.marks).unwrap_or_default();
                let held = checkpoint.groups.held.iter();
                m.held = held.map(|group| HeldGroup::leftover(group.resources.clone())).collect();
            }
            Order::Start(Child::Core) if !master.load_time.is_zero() => {
                let (at, life) = (self.now + master.load_time, m.life);
                self.push(at, What::CoreLoaded { node, life });
            }
            Order::Start(child) => {
                if child == Child::Heir {
                    m.heir = Some(master.saved.clone());
                }
                return self.supervise(node, Input::Started(child, Ok(())));
            }
            Order::Reserve(used) => {
                let reserved = self.reserve(node, used);
                return self.supervise(node, Input::Reserved(reserved));
            }
            Order::BeginCore { is_replacement } => {
                let checkpoint = checkpoint.clone();
                self.begin_core(node, &checkpoint, is_replacement);
            }
            Order::ReloadCore => {
                let parsed = checkpoint
                    .configuration
                    .parse(&checkpoint.me, self.config.has_lease_filter);
                let (cf, haresources, keys) = parsed.expect("the files of the simulator are valid");
                let cf = Box::new(cf);
                let text = checkpoint.configuration.texts.haresources.clone();
                self.note_loaded(node, &text);
                return vec![Event::Reload { cf, haresources, keys }];
            }
            Order::RaiseGeneration(generation) => return vec![Event::Generation { generation }],
            Order::StopCore => return vec![Event::Stop],
            Order::EndCore if self.config.quorum => {
                m.is_leaving = true;
                return vec![Event::Leave];
            }
            // Without the quorum protocol, the core exits immediately.
            Order::EndCore => return self.tell_master(node, FromCore::Stopped),
            Order::Run(job, command) => self.begin_script(node, job, command),
            Order::Client(_) => unreachable!("the simulator has no respawn lines"),
            Order::ReportClients => {}
            Order::Exit => self.exit(node),
        }
        Vec::new()
    }

    fn note_loaded(&mut self, node: usize, haresources: &str) {
        let version = self.layouts.version_of(haresources);
        if version != self.machines[node].loaded {
            self.observe(|watch, world| watch.storage.file_changes(world, node));
            self.machines[node].loaded = version;
            self.watch.changed();
        }
    }

    fn begin_core(&mut self, node: usize, checkpoint: &Checkpoint, is_replacement: bool) {
        self.note_loaded(node, &checkpoint.configuration.texts.haresources);
        let now = self.clock(node);
        let m = &mut self.machines[node];
        let silent = m
            .silent
            .take()
            .map_or(Duration::ZERO, |at| self.now - m.withdrawn_since.unwrap_or(at));
        m.life += 1;
        m.started_at = self.now;
        let circumstances = Circumstances {
            is_replacement,
            seed: self.random.draw(),
            has_lease_filter: self.config.has_lease_filter,
            is_marked: m.quorum.is_marked,
            agreement: m.quorum.agreement.as_ref().map(ToString::to_string).unwrap_or_default(),
        };
        let settings = checkpoint.settings(&circumstances, m.quorum.record);
        let settings = settings.expect("the files of the simulator are valid");
        self.trace.add(self.now, Some(node), Line::Started);
        let (program, actions) = if m.hb3 {
            // The model keeps no state between restarts.
            let (hb3, actions) = Hb3::new(now, settings);
            (Program::Hb3(Box::new(hb3)), actions)
        } else {
            let (mut daemon, mut actions) = Daemon::new(now, settings);
            actions.extend(daemon.was_silent(now, silent));
            if self.config.quorum {
                let state = WatchdogState {
                    device: None,
                    fault: None,
                };
                actions.extend(daemon.handle(now, Event::Watchdog { state }));
            }
            if self.config.doubtful {
                daemon.verify_idle();
            }
            (Program::Ours(Box::new(daemon)), actions)
        };
        m.wake = undrifted(program.deadline(), m.drift);
        m.daemon = Some(program);
        self.observe(|watch, world| watch.daemon_starts(world, node));
        self.after(node, actions);
        if self.machines[node].edited.is_some() {
            self.handle(node, self.edit_report(node));
        }
        for net in 0..self.net.nets() {
            if self.net.is_down(net, node) {
                let (medium, why) = (MediumId(net), "the interface is down".to_owned());
                self.handle(node, Event::MediumBroken { medium, why });
            }
        }
    }

    fn exit(&mut self, node: usize) {
        let m = &mut self.machines[node];
        (m.reset_at, m.quorum.record) = (Instant::NEVER, Default::default());
        let left: Vec<_> = m.occupied().cloned().collect();
        let again = m.daemon.as_ref().and_then(Program::hb3).and_then(Hb3::restarts_after);
        m.daemon_gone(Some(self.now));
        (m.master, m.heir, m.doomed) = (None, None, None);
        if m.hb3 {
            // heartbeat 3.0.6 kills its children when it exits.
            m.scripts.clear();
        }
        let life = m.life;
        if let Some(after) = again {
            self.push(self.now + after, What::Boots { node, life });
        }
        self.watch.changed();
        if !left.is_empty() {
            self.broken(
                Invariant::Conduct,
                format!("{} has stopped and leaves {left:?}", self.names[node]),
            );
        }
    }

    pub(super) fn doom(&mut self, node: usize, victim: Victim, steps: u64) {
        self.machines[node].doomed = Some((victim, steps.max(1)));
        if steps == 0 {
            self.dies_now(node, victim);
        }
    }

    /// Whether a [`crate::model::Fault::Kill`] has taken effect.
    pub fn has_killed(&self) -> bool {
        self.kills > 0
    }

    /// Whether the master is running with this variant of the files.
    pub fn has_loaded(&self, node: usize, variant: usize) -> bool {
        self.machines[node].master.as_ref().is_some_and(|master| {
            let texts = &master.supervisor.checkpoint().configuration.texts;
            texts.ha_cf.starts_with(&self.config.ha_cf(node, variant))
                && texts.haresources == self.config.haresources(variant)
        })
    }

    fn take_step(&mut self, node: usize) {
        if self.machines[node].master.is_some() {
            self.dies_now(node, Victim::Master);
            self.dies_now(node, Victim::Heir);
        }
    }

    /// Counts a step of the process, and kills it if its time has come.
    pub(super) fn dies_now(&mut self, node: usize, process: Victim) -> bool {
        let m = &mut self.machines[node];
        let Some((_, steps)) = m.doomed.as_mut().filter(|(victim, _)| *victim == process) else {
            return false;
        };
        *steps -= 1;
        if m.doomed.take_if(|(_, steps)| *steps == 0).is_none() {
            return false;
        }
        self.trace.note(self.now, Some(node), format!("{process:?} is killed"));
        self.watch.upset();
        self.kills += 1;
        match process {
            Victim::Core => self.kill_core(node, LOAD_TIME),
            Victim::Master if m.master.take().is_some() => {
                // The core completes the event that it is handling.
                m.disown_scripts();
                self.push(self.now, What::Succession { node });
            }
            Victim::Heir if m.heir.take().is_some() => {
                self.signal_master(node, Input::Died(Child::Heir, "killed".to_owned()));
            }
            Victim::Master | Victim::Heir => {}
        }
        true
    }

    pub(super) fn kill_core(&mut self, node: usize, load_time: Duration) {
        let m = &mut self.machines[node];
        if m.daemon.is_none() {
            return;
        }
        m.daemon_gone(Some(self.now));
        self.watch.changed();
        m.master.iter_mut().for_each(|master| master.load_time = load_time);
        self.report_disowned(node);
        self.signal_master(node, Input::Died(Child::Core, "killed".to_owned()));
    }

    pub(super) fn kill_all(&mut self, node: usize) {
        let m = &mut self.machines[node];
        (m.master, m.heir) = (None, None);
        if m.daemon.is_some() {
            m.daemon_gone(Some(self.now));
            self.watch.changed();
            // The kernel feeds the watchdog when its last descriptor is closed.
            self.feed(node);
        }
    }

    /// A new master has the haresources that its predecessor saved last, and knows of no reload.
    fn recall_file(&mut self, node: usize, checkpoint: &Checkpoint) {
        let saved = &checkpoint.configuration.texts.haresources;
        let machine = &mut self.machines[node];
        machine.reloads = 0;
        if self.config.haresources(machine.file) != *saved {
            machine.edited = machine.edited.or(Some(machine.file));
            let mut variants = self.files.keys().copied();
            let found = variants.find(|variant| self.config.haresources(*variant) == *saved);
            machine.file = found.expect("the file is one of the variants");
        }
    }

    pub(super) fn succeed_master(&mut self, node: usize) {
        let m = &mut self.machines[node];
        if m.master.is_some() {
            return;
        }
        let Some(saved) = m.heir.take() else {
            return self.kill_all(node);
        };
        // A core that was still loading has been silent since its predecessor died.
        let silent_since = m.silent.filter(|_| m.daemon.is_none()).unwrap_or(self.now);
        m.daemon_gone(Some(silent_since));
        self.watch.changed();
        let checkpoint = Checkpoint::decode(&saved).expect("the master has saved a checkpoint");
        self.recall_file(node, &checkpoint);
        self.become_master(node, checkpoint, LOAD_TIME);
    }
}

/// All devices whose names begin with `sd` are one disk, and those that begin with `nfs` have no UUID.
pub(super) fn identify(devices: Vec<String>) -> Event {
    let read = |device: String| Uuid {
        uuid: match &device {
            name if name.starts_with("sd") => "sd".to_owned(),
            name if name.starts_with("nfs") => String::new(),
            name => name.clone(),
        },
        device,
    };
    let inspection = Inspection {
        uuids: devices.into_iter().map(read).collect(),
        ..Inspection::default()
    };
    Event::Inspected { inspection }
}
