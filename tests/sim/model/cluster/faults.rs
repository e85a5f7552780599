//! Machine faults, network faults and administrator actions.

use super::{SICK_FOR, Sim};
use crate::model::defect::{Defect, DiskFault};
use crate::model::layout::{Line, Role, is_storage};
use crate::model::machine::{Machine, script_of};
use crate::model::plan::{ALL_KILLED, Config, Fault, QuorumEdit};
use crate::model::violation::Invariant;
use ha_base::ids::{MediumId, ResourceName};
use ha_base::msg::{Message, fields};
use ha_base::status::GroupState;
use ha_base::time::Duration;
use ha_conf::Repair;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::groups::fitness::{ACCEPTS, Fitness};
use ha_heartbeat_model::groups::lookout::AddressEvent;
use ha_heartbeat_model::groups::maintenance::{self, Verb};
use ha_heartbeat_model::groups::{Set, by_name, repair};
use ha_heartbeat_model::supervisor::Input;

impl Sim {
    pub(super) fn nets(&self, net: Option<usize>) -> Vec<usize> {
        net.map_or_else(|| (0..self.net.nets()).collect(), |n| vec![n])
    }

    pub(super) fn suffer(&mut self, fault: Fault) {
        match fault {
            Fault::Cut { net, from, to } => {
                for n in self.nets(net) {
                    self.net.path_mut(n, from, to).cut = true;
                }
            }
            Fault::Reconnect { net, from, to } => {
                for n in self.nets(net) {
                    self.net.path_mut(n, from, to).cut = false;
                }
            }
            Fault::Weather {
                loss,
                repeats,
                delay,
                jitter,
            } => {
                for (net, from, to) in self.all_paths() {
                    let path = self.net.path_mut(net, from, to);
                    (path.loss, path.repeats, path.delay, path.jitter) = (loss, repeats, delay, jitter);
                }
                for path in self.net.witness.iter_mut().flatten() {
                    (path.loss, path.repeats, path.delay, path.jitter) = (loss, repeats, delay, jitter);
                }
            }
            Fault::MediumBreaks { net, node } => {
                self.net.set_broken(net, node, true);
                let why = "the interface is down".to_owned();
                self.handle(
                    node,
                    Event::MediumBroken {
                        medium: MediumId(net),
                        why,
                    },
                );
            }
            Fault::MediumRecovers { net, node } => {
                self.net.set_broken(net, node, false);
                self.handle(node, Event::MediumRestored { medium: MediumId(net) });
            }
            Fault::WitnessOff => (self.witness, self.net.witness_is_up) = (None, false),
            Fault::WitnessOn => self.start_witness(),
            Fault::WitnessCut { node, requests, is_cut } => self.net.witness[node][usize::from(requests)].cut = is_cut,
            Fault::Unplug(node) => self.set_carrier(node, Some(false), None),
            Fault::Plug(node) => self.set_carrier(node, Some(true), None),
            Fault::SideLink { node, is_dark } => self.set_carrier(node, None, Some(!is_dark)),
            Fault::PingLoss { node, loss } => self.net.ping_loss[node] = loss,
            Fault::Filter { node, outbound, is_cut } => self.net.filtered[node][usize::from(outbound)] = is_cut,
            Fault::Replication { is_cut } => self.drbd.iter_mut().for_each(|drbd| drbd.is_cut = is_cut),
            Fault::Crash { group } => self.crash_everywhere(script_of(self.last_resource(group).as_str())),
            Fault::Dies { script } => self.crash_everywhere(&script),
            Fault::DiesOn { node, script } => self.crash(node, &script),
            Fault::Unstartable { node, group, fails } => {
                let name = self.last_resource(group);
                let defects = &mut self.machines[node].defects;
                defects.set(name.as_str(), Defect::StartFails, false);
                defects.set(name.as_str(), Defect::StartFails, fails);
            }
            Fault::Defect {
                node,
                script,
                defect,
                is_present,
            } => self.machines[node].defects.set(&script, defect, is_present),
            Fault::DataDisk {
                node,
                script,
                fault,
                is_present,
            } => self.set_disk_fault(node, &script, fault, is_present),
            Fault::Freeze(node) => {
                let m = &mut self.machines[node];
                if m.daemon.is_some() && !m.frozen {
                    m.frozen = true;
                    m.silent = Some(self.now);
                    m.excused_at = m.silent;
                }
            }
            Fault::Thaw(node) => self.thaw(node),
            Fault::PowerOff(node) => self.machines[node].power_off(),
            Fault::Breakdown(node) => {
                self.machines[node].power_off();
                self.machines[node].is_kept_off = true;
            }
            Fault::Return(node) => {
                self.machines[node].is_kept_off = false;
                self.suffer(Fault::Start(node));
            }
            Fault::MasterStalls(node) => self.stall_master(node),
            Fault::MasterResumes(node) => self.resume_master(node),
            Fault::StatusFails(node) => self.machines[node].status_fails = true,
            Fault::StatusRecovers(node) => self.machines[node].status_fails = false,
            Fault::ForksFail(node) => self.machines[node].forks_fail = true,
            Fault::ForksRecover(node) => self.machines[node].forks_fail = false,
            Fault::EnterStandby { by, node } => self.maintain(by, Verb::Standby, &Config::node_name(node)),
            Fault::LeaveStandby { by, node } => self.maintain(by, Verb::Online, &Config::node_name(node)),
            Fault::Pause { by, group } => self.maintain(by, Verb::Pause, self.key(group).as_str()),
            Fault::Resume { by, group } => self.maintain(by, Verb::Resume, self.key(group).as_str()),
            Fault::ManualStop { group } => self.stop_manually(group),
            Fault::DaemonDies { node, back_after } if back_after >= ALL_KILLED => self.kill_all(node),
            Fault::DaemonDies { node, back_after } => self.kill_core(node, back_after),
            Fault::Kill { node, victim, steps } => self.doom(node, victim, steps),
            Fault::Stop(node) => self.signal_master(node, Input::Stop),
            Fault::Start(node) => {
                if self.machines[node].daemon.is_none() && !self.machines[node].is_kept_off {
                    self.start(node);
                }
            }
            Fault::Standby(node, set) => self.handle(node, command("ask_resources", set, "me")),
            Fault::Sick { node, group, restarts } => self.sick(node, group, restarts),
            Fault::Takeover(node, set) => {
                let event = command("hb_takeover", set, "");
                self.handle(node, event);
            }
            Fault::Move { node, group, takes } => {
                let message = self.named_move(group, takes);
                self.handle(node, Event::Local { message });
            }
            Fault::ForcedMove { node, group, takes } => {
                let message = self.named_move(group, takes).with(ACCEPTS, Fitness::Dark.to_string());
                self.handle(node, Event::Local { message });
            }
            Fault::Request { node, group } => {
                let message = Message::new("ip-request-resp")
                    .with(fields::DEST, self.names[node].as_str())
                    .with(fields::IPADDR, self.key(group).as_str());
                self.handle(node, Event::Local { message });
            }
            Fault::AddressDeleted { node, group, seen } => self.delete_address(node, group, seen),
            Fault::Reload(variant) => {
                for node in 0..self.machines.len() {
                    let at = self.now + Duration::from_millis(node as u64 * 700);
                    self.at(at, Fault::ReloadOne(node, variant));
                }
            }
            Fault::ReloadOne(node, variant) => self.reload(node, variant),
            Fault::Edit(node, variant) => self.edit(node, variant),
            Fault::Scripts {
                start_fails,
                stop_fails,
            } => {
                (self.config.start_fails, self.config.stop_fails) = (start_fails, stop_fails);
            }
            Fault::Device { fails } => self.config.fence_fails = fails,
            Fault::Confirm { by, node } => {
                let message = Message::new("meatware").with(fields::NODE, self.names[node].as_str());
                self.handle(by, Event::Local { message });
            }
            Fault::Override { by, node } => self.confirm_if_accepted(by, node),
            Fault::Settings { node, edit, reloads } => {
                self.machines[node].settings = edit;
                if reloads {
                    self.reload(node, self.machines[node].file);
                }
            }
            Fault::WatchdogDies(node) => self.machines[node].has_dead_watchdog = true,
            Fault::ClockStep { node, seconds } => self.machines[node].skew += seconds,
            Fault::StateLost(node) => {
                let m = &mut self.machines[node];
                (m.written, m.nodes, m.quorum) = Default::default();
            }
            Fault::DiskFails(node) => self.machines[node].disk_fails = true,
            Fault::DiskRecovers(node) => self.machines[node].disk_fails = false,
            Fault::Repair => self.repair(),
            Fault::Expect { node, script } => self.expect(node, &script),
            Fault::ClearFailures => {
                for node in 0..self.machines.len() {
                    if self.machines[node].ours().is_some() {
                        let message = Message::new(repair::CLEAR);
                        self.handle(node, Event::Local { message });
                    }
                }
            }
        }
    }

    /// Runs hb_maintenance.
    pub fn maintain(&mut self, node: usize, verb: Verb, object: &str) {
        self.watch.upset();
        let message = Message::new(maintenance::COMMAND)
            .with(fields::INFO, verb.as_str())
            .with(maintenance::OBJECT, object);
        self.handle(node, Event::Local { message });
    }

    fn expect(&mut self, node: usize, script: &str) {
        let has_it = |m: &Machine| {
            m.occupied()
                .any(|name| script_of(name.as_str()) == script && m.works(name))
        };
        let found: Vec<usize> = (0..self.machines.len())
            .filter(|i| has_it(&self.machines[*i]))
            .collect();
        if found != [node] {
            let names: Vec<String> = found.into_iter().map(Config::node_name).collect();
            let what = format!("{script} is on [{}] instead of {}", names.join(" "), self.names[node]);
            self.broken(Invariant::Unexpected, what);
        }
    }

    fn named_move(&self, group: usize, takes: bool) -> Message {
        Message::new(by_name::MOVE)
            .with(fields::INFO, if takes { "takeover" } else { "standby" })
            .with(fields::RSC_HOLD, "all")
            .with(by_name::GROUPS, self.key(group).as_str())
    }

    fn line(&self, group: usize) -> &Line {
        &self.layouts.versions[0].lines[group]
    }

    pub(super) fn key(&self, group: usize) -> ResourceName {
        self.line(group).key().clone()
    }

    fn last_resource(&self, group: usize) -> ResourceName {
        self.line(group).members.last().expect("no line is empty").name.clone()
    }

    fn crash_everywhere(&mut self, script: &str) {
        (0..self.machines.len()).for_each(|node| self.crash(node, script));
    }

    fn crash(&mut self, node: usize, script: &str) {
        let mut crashed = Vec::new();
        for (name, resource) in &mut self.machines[node].resources {
            if script_of(name.as_str()) == script && std::mem::take(&mut resource.runs) {
                resource.has_crashed = true;
                crashed.push(name.clone());
            }
        }
        for name in crashed {
            self.observe(|watch, world| watch.resource_fails(world, node, &name));
        }
    }

    fn set_disk_fault(&mut self, node: usize, storage: &str, fault: DiskFault, is_present: bool) {
        let users: Vec<String> = self.layouts.users_of(storage).into_iter().map(str::to_owned).collect();
        let with_storage = || users.iter().map(String::as_str).chain([storage]);
        match fault {
            DiskFault::Fails => {
                self.machines[node].defects.set(storage, Defect::StartFails, is_present);
                with_storage()
                    .filter(|_| is_present)
                    .for_each(|script| self.crash(node, script));
            }
            DiskFault::Hangs => {
                with_storage().for_each(|script| self.machines[node].defects.set(script, Defect::Hangs, is_present));
            }
            DiskFault::IsFull => {
                for service in users.iter().filter(|user| !is_storage(user)) {
                    for machine in &mut self.machines {
                        machine.defects.set(service, Defect::StartFails, is_present);
                    }
                    if is_present {
                        self.crash_everywhere(service);
                    }
                }
            }
        }
    }

    fn stop_manually(&mut self, group: usize) {
        let key = self.key(group);
        let last = self.line(group).members.last().expect("no line is empty").clone();
        // A careful administrator does not stop what another line uses. An address is restored despite a pause.
        if last.role != Role::Service || last.is_shared {
            return;
        }
        for machine in &mut self.machines {
            if machine.has_paused(&key)
                && machine.runs(&last.instance)
                && machine.scripts.is_empty()
                && let Some(resource) = machine.resources.get_mut(&last.instance)
            {
                resource.vanish();
                resource.is_stopped_manually = true;
            }
        }
    }

    /// Requests a repair as hb_monitor does, but only on a node where the group is running.
    pub(super) fn sick(&mut self, node: usize, group: usize, restarts: u32) {
        if !self.machines[node].has_part_of(self.line(group)) {
            return;
        }
        let (key, from) = (self.key(group), self.last_resource(group));
        let rule = Repair {
            restarts,
            forget: Some(SICK_FOR),
            ..Repair::default()
        };
        self.observe(|watch, world| watch.repair_is_requested(world, node, &key));
        let message = repair::request(&key, &from, &rule, "it does not answer");
        self.handle(node, Event::Local { message });
    }

    fn delete_address(&mut self, node: usize, group: usize, seen: bool) {
        let mut members = self.line(group).members.iter();
        let Some(member) = members.find(|member| member.role == Role::Address) else {
            return;
        };
        if !self.machines[node].occupies(&member.instance) {
            return;
        }
        let address = member.name.to_string();
        self.drop_now(node, std::slice::from_ref(&address));
        if seen {
            let seen = AddressEvent::Lost { address };
            self.handle(node, Event::Observed { seen });
        }
    }

    pub(super) fn all_paths(&self) -> Vec<(usize, usize, usize)> {
        let n = self.machines.len();
        (0..self.net.nets())
            .flat_map(|net| (0..n * n).map(move |i| (net, i / n, i % n)))
            .collect()
    }

    /// Resumes a frozen daemon. It handles pending input either before or after its timer, at random.
    pub(super) fn thaw(&mut self, node: usize) {
        if !std::mem::take(&mut self.machines[node].frozen) {
            return;
        }
        self.machines[node].silent = None;
        if self.random.below(2) == 0 {
            self.handle(node, Event::Timer);
        }
        for event in std::mem::take(&mut self.machines[node].waiting) {
            self.handle(node, event);
        }
        while let Some((medium, bytes)) = self.machines[node].packets.pop_front() {
            self.receive(node, medium, &bytes);
        }
    }

    pub(super) fn repair(&mut self) {
        self.net.heal();
        self.start_witness();
        if let Some(drbd) = &mut self.drbd {
            drbd.repair();
        }
        (self.config.start_fails, self.config.stop_fails) = (0, 0);
        self.config.fence_fails = 0;
        for node in 0..self.machines.len() {
            (self.machines[node].disk_fails, self.machines[node].doomed) = (false, None);
            self.machines[node].status_fails = false;
            self.machines[node].forks_fail = false;
            self.resume_master(node);
            self.thaw(node);
            self.machines[node].is_kept_off = false;
            if std::mem::replace(&mut self.machines[node].settings, QuorumEdit::Original) != QuorumEdit::Original {
                self.reload(node, self.machines[node].file);
            }
            self.set_carrier(node, Some(true), Some(true));
            self.machines[node].defects.clear();
            for net in 0..self.net.nets() {
                self.handle(node, Event::MediumRestored { medium: MediumId(net) });
            }
            let blocked = self.machines[node].ours().is_some_and(|d| {
                d.status(self.clock(node))
                    .groups
                    .iter()
                    .any(|g| g.here == GroupState::Blocked)
            });
            if blocked {
                self.trace
                    .note(self.now, Some(node), "power cycle: it cannot stop a group".to_owned());
                self.machines[node].power_off();
            }
            self.suffer(Fault::Start(node));
        }
        self.at(self.now + self.config.resource_timeout * 2, Fault::Reload(0));
        self.at(self.now + self.config.resource_timeout * 2, Fault::ClearFailures);
    }
}

fn command(kind: &str, set: Set, info: &str) -> Event {
    let mut message = Message::new(kind).with(fields::RSC_HOLD, set.as_str());
    if !info.is_empty() {
        message.set(fields::INFO, info);
    }
    Event::Local { message }
}
