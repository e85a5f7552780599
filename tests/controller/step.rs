//! Faults and operator actions.

use crate::cluster::voting::Input;
use crate::cluster::{Cluster, Then};
use crate::judge::Disturbance;
use crate::random::Random;
use crate::site::{AMPLE, Setting, Site, node_name, node_of};
use crate::trace;
use crate::world::{Defect, Fault, Role};
use ha_crm_model::cib::edit::Origin;
use ha_crm_model::cib::{Edit, Element};
use ha_crm_model::controller::ToolRequest;
use ha_crm_model::language::draft::{Draft, Mode};
use ha_crm_model::protocol::Attribute;

/// A node, chosen when the step is taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Who {
    Node(usize),
    Dc,
    /// The node of the most recent operation or crash.
    Busy,
    /// The nodes of the most recent migration.
    Source,
    Target,
    /// The node on which a resource was last started.
    Owner(&'static str),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Step {
    /// A quiet period, which lasts until the cluster has done all that it must do.
    Rest,
    /// As the last step, this omits the final repair of all faults, and the checks that follow it.
    End,
    /// The node loses power, and not even a fence device can boot it.
    Destroy(Who),
    /// The destroyed nodes boot.
    Return,
    PowerOff(Who),
    Reset(Who),
    /// With the milliseconds until the next crmd starts.
    KillCrmd(Who, u64),
    KillEveryCrmd,
    KillLrmd(Who),
    /// With the duration in milliseconds.
    StallCrmd(Who, u64),
    StallLrmd(Who, u64),
    Isolate(Who),
    /// One direction only.
    Cut(Who, usize),
    /// Restores every link, including those to the witness.
    Reconnect,
    /// The same, and starts the witness.
    Heal,
    DeviceFails,
    /// The next call of this operation fails, after having its effect or without it. `monitor` includes `probe`.
    AgentFails(&'static str, bool),
    /// The same, but the agent hangs until its timeout.
    AgentHangs(&'static str, bool),
    /// Every stop of a resource fails on this node or on all, for this many seconds or permanently.
    StopsFail(&'static str, Option<Who>, Option<u64>),
    /// The same, but the agent hangs until its timeout.
    StopsHang(&'static str, Option<Who>, Option<u64>),
    Crash(&'static str),
    /// The lease of `ip` expires.
    Expire,
    Reboot(Who),
    /// To the node that is this many places further on.
    Move(&'static str, usize),
    Unmove(&'static str),
    Cleanup,
    Refresh(Option<Who>),
    Standby(Who, bool),
    NodeMaintenance(Who, bool),
    Switch(&'static str, bool),
    Disable(&'static str, bool),
    ChangeParameter(&'static str),
    /// Changes the parameter by which the agent finds its instance.
    ChangeInstance(&'static str),
    /// Changes a parameter that the agent can reload.
    Tune(&'static str),
    /// Removes a resource with its constraints.
    Delete(&'static str),
    /// Removes a node's entry from the configuration, or from the status.
    DeleteNode(Who),
    DeleteState(Who),
    /// Loads the original configuration again.
    Restore,
    /// The same, and ends every standby and node maintenance, all in one change.
    RestoreAll,
    // These steps are for the ordinary incidents, each of which can be repaired separately.
    /// The node stays off after its shutdown.
    Shutdown(Who),
    PowerOn(Who),
    /// The node loses the clients' network, but not the heartbeats.
    Unplug(Who),
    /// Ends that, and the node's isolation.
    PlugIn(Who),
    Freeze(Who),
    Thaw(Who),
    /// Unlike after [`Step::KillHeartbeat`], nothing starts the daemon again.
    KillDaemon(Who),
    /// Every start of a resource fails on this node or on all, and it crashes if it is running there.
    Break(&'static str, Option<Who>),
    /// The disk of a resource hangs on the node, and so do its start and every other call while it is active there.
    DiskHangs(&'static str, Who),
    /// Ends a lasting fault of this operation, or of the `disk`.
    Repair(&'static str, &'static str, Option<Who>),
    WitnessOn,
    /// Moves the resource to another node that can run it, if it is running on this one.
    MoveFrom(&'static str, Who),
    /// The same, wherever it is running. It must arrive.
    TestMove(&'static str),
    /// Breaks the resource on the node where it is running.
    TestFailover(&'static str),
    // The remaining steps are for sites with the quorum protocol.
    /// Like [`Step::Isolate`], but the node still reaches the witness.
    Split(Who),
    CutWitness(Who),
    WitnessOff,
    KillCore(Who),
    KillHeartbeat(Who),
    RestartHeartbeat(Who),
    /// The node reboots, and has no watchdog until everything is repaired.
    LoseWatchdog(Who),
    /// Edits ha.cf, and reloads it if the flag is set.
    Set(Who, Setting, bool),
    SetEverywhere(Setting),
    /// meatclient on this node, for the one that is this many places further on.
    Confirm(Who, usize),
    Unmanage(&'static str, bool),
    Terminate(Who),
}

/// Each step follows the one before after this many events, or once the cluster has been quiet for a while.
pub type Steps = Vec<(u64, Step)>;

/// Long enough for the cluster to detect a lost node.
const QUIET: u64 = 12_000;

impl Step {
    /// Whether the step is a reason to stop a healthy resource.
    pub fn may_stop(self) -> bool {
        use Step::*;
        !matches!(
            self,
            Rest | Reconnect
                | StallCrmd(..)
                | StallLrmd(..)
                | Cleanup
                | Refresh(_)
                | KillLrmd(_)
                | DeviceFails
                | DeleteNode(_)
                | WitnessOff
                | CutWitness(_)
                | KillCore(_)
                | Set(..)
                | SetEverywhere(_)
                | Confirm(..)
                | Unmanage(..)
                | WitnessOn
                | Repair(..)
        )
    }

    /// The causes for which the quorum protocol may reset a node.
    pub fn may_reset(self, site: &Site) -> bool {
        use Step::*;
        match self {
            // The daemon is dead, or the resources have no manager.
            KillHeartbeat(_) | KillDaemon(_) | Freeze(_) | KillCrmd(..) | KillEveryCrmd => true,
            // A stop fails, or a failure or the administrator orders fencing.
            AgentFails("stop", _) | AgentHangs("stop", _) | StopsFail(..) | StopsHang(..) | Terminate(_) => true,
            DiskHangs(..) => true,
            AgentFails(..) | AgentHangs(..) | Crash(_) | Expire => {
                let is_severe = |line: &String| line.contains("on-fail=fence") || line.contains("on-fail=block");
                site.objects.iter().any(is_severe)
            }
            // Unmanaged resources are never stopped.
            Unmanage(_, on) | NodeMaintenance(_, on) | Switch("maintenance-mode", on) => on,
            Delete(_) => site.has("stop-orphan-resources", "false"),
            // Otherwise the stops after a loss of the lease must have been too slow.
            _ => site.stop_within != Some(AMPLE) && self.may_fence(),
        }
    }

    /// Whether a resource that a failure has blocked must stay blocked.
    pub fn keeps_blocks(self) -> bool {
        matches!(
            self,
            Self::KillCrmd(_, ..2000)
                | Self::KillLrmd(_)
                | Self::StallCrmd(..)
                | Self::StallLrmd(..)
                | Self::Rest
                | Self::KillEveryCrmd
                | Self::Move(..)
                | Self::Standby(..)
        )
    }

    pub fn may_fence(self) -> bool {
        use Step::*;
        matches!(
            self,
            PowerOff(_)
                | Reset(_)
                | KillCrmd(..)
                | KillEveryCrmd
                | Isolate(_)
                | Cut(..)
                | AgentFails(..)
                | AgentHangs(..)
                | StopsFail(..)
                | StopsHang(..)
                | Crash(_)
                | Expire
                | Reboot(_)
                | Split(_)
                | KillHeartbeat(_)
                | RestartHeartbeat(_)
                | LoseWatchdog(_)
                | Terminate(_)
                | Shutdown(_)
                | Unplug(_)
                | Freeze(_)
                | KillDaemon(_)
                | DiskHangs(..)
        )
    }

    fn disturbance(self) -> Option<Disturbance> {
        use Step::*;
        match self {
            // These count when they take effect.
            Rest | DeviceFails | AgentFails(..) | AgentHangs(..) | StopsFail(..) | StopsHang(..) => None,
            DiskHangs(..) | Repair(..) => None,
            Crash(_) | Expire | KillLrmd(_) | Break(..) | TestFailover(_) => Some(Disturbance::Resource),
            MoveFrom(..) | TestMove(_) => Some(Disturbance::Operator),
            StallCrmd(..) | StallLrmd(..) | Move(..) | Unmove(_) | Cleanup | Refresh(_) | Standby(..)
            | NodeMaintenance(..) | Switch(..) | Disable(..) | ChangeParameter(_) | ChangeInstance(_) | Tune(_)
            | Delete(_) | Restore | RestoreAll | Unmanage(..) | DeleteNode(_) | DeleteState(_) => {
                Some(Disturbance::Operator)
            }
            _ => Some(Disturbance::Membership),
        }
    }
}

pub fn pick<T: Copy>(random: &mut Random, all: &[T]) -> T {
    all[random.below(all.len() as u64) as usize]
}

impl Cluster {
    pub fn follow(&mut self, schedule: &[(u64, Step)]) {
        for &(events, step) in schedule {
            let (enough, since) = (self.events + events, self.now);
            self.run_until(300_000, |c| {
                c.events >= enough || c.now > c.last_event_at.max(since) + QUIET
            });
            self.take(step);
        }
    }

    fn resolve(&self, who: Who) -> usize {
        let dc = || (0..self.site.nodes).find_map(|node| self.controller(node)?.cluster().dc);
        match who {
            Who::Node(node) => node,
            Who::Dc => dc().map_or(0, |name| node_of(&name)),
            Who::Busy => self.busy,
            Who::Owner(rsc) => self.world.owners.get(rsc).copied().unwrap_or(0),
            Who::Source => self.migration[0],
            Who::Target => self.migration[1],
        }
    }

    /// The node on which the operator works.
    fn console(&mut self) -> usize {
        if let Some(node) = self.console {
            return node;
        }
        let (first, nodes) = (self.random.below(self.site.nodes as u64) as usize, self.site.nodes);
        let mut all = (0..nodes).map(|n| (first + n) % nodes);
        all.find(|n| self.controller(*n).is_some_and(|c| c.is_active()))
            .unwrap_or(first)
    }

    pub fn apply(&mut self, node: usize, edits: Vec<Edit>) {
        let origin = Origin {
            client: "cibadmin".to_owned(),
            ..Origin::default()
        };
        self.ask(node, ToolRequest::Apply { edits, origin });
    }

    /// Changes the configuration as the crm shell does. A change that no longer fits the configuration is dropped.
    fn configure(&mut self, change: impl FnOnce(&mut Draft) -> bool) {
        let node = self.console();
        self.configure_on(node, change);
    }

    fn configure_on(&mut self, node: usize, change: impl FnOnce(&mut Draft) -> bool) {
        let Some(controller) = self.controller(node) else {
            return;
        };
        let mut draft = Draft::new(controller.cib().clone());
        if change(&mut draft) {
            self.apply(node, draft.edits());
        }
    }

    fn load(&mut self, text: &str) {
        self.configure(|draft| draft.load(text, Mode::Update).is_ok());
    }

    fn edit(&mut self, edit: Edit) {
        let node = self.console();
        self.apply(node, vec![edit]);
    }

    fn set_node(&mut self, who: Who, name: &str, on: bool) {
        self.edit(node_attribute(self.resolve(who), name, on));
    }

    fn set_resource(&mut self, rsc: &str, set: &str, name: &str, value: &str) {
        self.edit(pair(
            "resources",
            Element::new("primitive").with("id", rsc),
            set,
            name,
            value,
        ));
    }

    /// Loads the original configuration, with further edits in the same change.
    fn restore(&mut self, further: Vec<Edit>) {
        let node = self.console();
        let Some(controller) = self.controller(node) else {
            return;
        };
        let text = self.site.text();
        let mut draft = Draft::new(controller.cib().clone());
        if let Err(error) = draft.load(&text, Mode::Exact) {
            panic!("{error:?} in\n{text}");
        }
        self.apply(node, [draft.edits(), further].concat());
    }

    /// Only a member is deleted. For any other node, this would be the operator's word that it is off.
    fn delete(&mut self, section: &str, name: &str, who: Who) {
        let node = self.resolve(who);
        if self
            .controller(node)
            .is_some_and(|c| c.is_active() && c.cluster().members.len() == self.site.nodes)
        {
            let xml = Element::new(name).with("id", format!("uuid-{node}"));
            self.apply(
                node,
                vec![Edit::Delete {
                    section: section.to_owned(),
                    xml,
                }],
            );
        }
    }

    fn clean(&mut self, on: Option<Who>, only_failed: bool) {
        self.world.blocked.clear();
        self.world.forget_resets();
        let (console, node) = (self.console(), on.map(|who| node_name(self.resolve(who))));
        self.ask(
            console,
            ToolRequest::Cleanup {
                rsc: None,
                node,
                only_failed,
            },
        );
    }

    /// Returns the target, if there is one.
    fn move_from(&mut self, rsc: &'static str, source: usize) -> Option<usize> {
        let target = self.target_for(rsc, source)?;
        let text = format!("location cli-prefer-{rsc} {rsc} inf: {}", node_name(target));
        self.configure_on(source, |draft| draft.load(&text, Mode::Update).is_ok());
        Some(target)
    }

    fn add_defect(&mut self, rsc: &'static str, op: &'static str, node: Option<usize>, hangs: bool, until: u64) {
        self.world.faults.add(Defect {
            rsc,
            op,
            node,
            hangs,
            until,
        });
    }

    fn break_resource(&mut self, rsc: &'static str, on: Option<usize>) {
        self.add_defect(rsc, "start", on, false, u64::MAX);
        self.has_lease_expired &= rsc != "ip";
        for node in self.world.nodes_of(rsc, Role::Running) {
            if on.is_none_or(|on| on == node) {
                self.world.crash(rsc, node);
            }
        }
    }

    fn cut(&mut self, is_cut: bool, is_selected: impl Fn(usize, usize) -> bool) {
        for (_, link) in self.links.iter_mut().filter(|((from, to), _)| is_selected(*from, *to)) {
            link.is_cut = is_cut;
        }
    }

    /// The operator keeps the promise of an override: the node stays off until it can reach the others. Otherwise no
    /// cluster could prevent a second copy. A node under an override needs no contact with any voter, so its peer cannot
    /// tell it from a dead node, and must take over from a dead one.
    fn power_on(&mut self, node: usize) {
        if self.confirmed.contains(&node) && self.is_any_link_cut() {
            return;
        }
        self.confirmed.remove(&node);
        self.destroyed.remove(&node);
        self.kept_off.remove(&node);
        self.boot(node);
    }

    pub fn take(&mut self, step: Step) {
        if self.world.violation.is_some() {
            return;
        }
        trace(self.now, usize::MAX, &format!("{step:?}"));
        self.note_blocks(step);
        self.last_event_at = self.now;
        self.observer.progress.destination = None;
        self.world.may_run_twice |=
            !self.site.is_protected() && matches!(step, Step::Isolate(_) | Step::Freeze(_) | Step::KillDaemon(_));
        self.perform(step);
        if let Some(disturbance) = step.disturbance() {
            self.disturb(disturbance);
        }
        self.observer.progress.begin_period();
        self.begin_harm_period();
    }

    fn perform(&mut self, step: Step) {
        match step {
            Step::Rest | Step::End => unreachable!("the judge divides a schedule at its quiet periods"),
            Step::Destroy(who) => {
                let node = self.resolve(who);
                self.destroyed.insert(node);
                self.kept_off.insert(node);
                self.power_off(node);
            }
            Step::Return => {
                for node in self.destroyed.clone() {
                    self.power_on(node);
                }
            }
            Step::StallCrmd(who, duration) => self.stall_crmd(self.resolve(who), duration),
            Step::StallLrmd(who, duration) => self.stall_lrmd(self.resolve(who), duration),
            Step::PowerOff(who) => self.power_off(self.resolve(who)),
            Step::Reset(who) => self.reset(self.resolve(who)),
            Step::KillCrmd(who, pause) => self.kill_crmd(self.resolve(who), pause),
            Step::KillEveryCrmd => (0..self.site.nodes).for_each(|node| self.kill_crmd(node, 100)),
            Step::KillLrmd(who) => self.kill_lrmd(self.resolve(who)),
            Step::Isolate(who) | Step::Split(who) => {
                let node = self.resolve(who);
                self.voters[node].has_no_witness |= step == Step::Isolate(who);
                self.isolated.insert(node);
                self.cut(true, |from, to| from == node || to == node);
            }
            Step::Shutdown(who) => {
                let node = self.resolve(who);
                if self.controller(node).is_some() {
                    self.destroyed.insert(node);
                    self.kept_off.insert(node);
                    self.shut_down(node, Then::Reboot);
                }
            }
            Step::PowerOn(who) => self.power_on(self.resolve(who)),
            Step::Unplug(who) => self.unplug(self.resolve(who)),
            Step::PlugIn(who) => {
                let node = self.resolve(who);
                self.voters[node].has_no_witness = false;
                self.unplugged.remove(&node);
                self.isolated.remove(&node);
                let isolated = self.isolated.clone();
                self.cut(false, |from, to| !isolated.contains(&from) && !isolated.contains(&to));
            }
            Step::Freeze(who) => self.freeze(self.resolve(who)),
            Step::Thaw(who) => self.thaw(self.resolve(who)),
            Step::KillDaemon(who) => self.kill_daemon(self.resolve(who)),
            Step::Break(rsc, on) => self.break_resource(rsc, on.map(|who| self.resolve(who))),
            Step::DiskHangs(rsc, who) => self.add_defect(rsc, "disk", Some(self.resolve(who)), true, u64::MAX),
            Step::Repair(rsc, op, on) => {
                let node = on.map(|who| self.resolve(who));
                self.world.faults.repair_calls(rsc, op, node);
            }
            Step::WitnessOn => self.start_witness(),
            Step::MoveFrom(rsc, who) => drop(self.move_from(rsc, self.resolve(who))),
            Step::TestMove(rsc) => {
                let target = self.move_from(rsc, self.resolve(Who::Owner(rsc)));
                self.observer.progress.destination = target.map(|node| (rsc, node));
            }
            Step::TestFailover(rsc) => self.break_resource(rsc, Some(self.resolve(Who::Owner(rsc)))),
            Step::Cut(who, other) => {
                let node = self.resolve(who);
                self.cut(true, |from, to| from == node && to == other);
            }
            Step::Reconnect => {
                self.cut(false, |_, _| true);
                self.isolated.clear();
                self.unplugged.clear();
                self.voters.iter_mut().for_each(|voter| voter.has_no_witness = false);
            }
            Step::Heal => {
                self.perform(Step::Reconnect);
                self.start_witness();
            }
            Step::CutWitness(who) => {
                let node = self.resolve(who);
                self.voters[node].has_no_witness = true;
            }
            Step::WitnessOff => self.witness = None,
            Step::KillCore(who) => self.kill_core(self.resolve(who)),
            Step::KillHeartbeat(who) => self.kill_heartbeat(self.resolve(who)),
            Step::RestartHeartbeat(who) => self.shut_down(self.resolve(who), Then::Restart),
            Step::LoseWatchdog(who) => {
                let node = self.resolve(who);
                self.reset(node);
                self.voters[node].lacks_watchdog = true;
            }
            Step::Set(who, setting, reloads) => {
                let node = self.resolve(who);
                self.voters[node].setting = setting;
                if reloads {
                    self.vote(node, Input::Reload);
                }
            }
            Step::SetEverywhere(setting) => {
                (0..self.site.nodes).for_each(|node| self.take(Step::Set(Who::Node(node), setting, true)));
            }
            Step::Confirm(who, further) => {
                let by = self.resolve(who);
                self.confirm(by, (by + further) % self.site.nodes);
            }
            Step::Unmanage(rsc, on) => {
                // A migration that this interrupts leaves a monitor that fails.
                self.world.has_failures = true;
                self.world.release(rsc);
                self.set_resource(rsc, "meta_attributes", "is-managed", &(!on).to_string());
            }
            Step::Terminate(who) => {
                self.world.condemn(self.resolve(who));
                let (console, node) = (self.console(), Some(node_name(self.resolve(who))));
                let (name, value) = ("terminate".to_owned(), Some("true".to_owned()));
                let attribute = Attribute {
                    node,
                    name,
                    value,
                    ..Attribute::default()
                };
                self.ask(console, ToolRequest::Attribute(attribute));
            }
            Step::DeviceFails => self.device_failures += 3,
            Step::AgentFails(op, acts) => self.world.faults.fail_next(op, Fault { acts, hangs: false }),
            Step::AgentHangs(op, acts) => self.world.faults.fail_next(op, Fault { acts, hangs: true }),
            Step::StopsFail(rsc, on, seconds) | Step::StopsHang(rsc, on, seconds) => {
                let node = on.map(|who| self.resolve(who));
                let hangs = matches!(step, Step::StopsHang(..));
                let until = seconds.map_or(u64::MAX, |seconds| self.now + seconds * 1000);
                self.add_defect(rsc, "stop", node, hangs, until);
            }
            Step::Expire => {
                self.perform(Step::Crash("ip"));
                self.has_lease_expired = true;
            }
            Step::Crash(rsc) => {
                self.has_lease_expired &= rsc != "ip";
                let nodes = self.world.nodes_of(rsc, Role::Running);
                if !nodes.is_empty() {
                    let node = pick(&mut self.random, &nodes);
                    self.world.crash(rsc, node);
                    self.busy = node;
                }
            }
            Step::Reboot(who) => self.shut_down(self.resolve(who), Then::Reboot),
            Step::Move(rsc, further) => {
                let here = self.world.nodes_of(rsc, Role::Running).first().copied().unwrap_or(0);
                let target = node_name((here + further) % self.site.nodes);
                self.load(&format!("location cli-prefer-{rsc} {rsc} inf: {target}"));
            }
            Step::Unmove(rsc) => {
                self.configure(|d| d.delete(&[&format!("cli-prefer-{rsc}")], &|_| false).is_ok());
            }
            Step::Cleanup => self.clean(None, true),
            Step::Refresh(on) => self.clean(on, false),
            Step::Standby(who, on) => self.set_node(who, "standby", on),
            Step::NodeMaintenance(who, on) => self.set_node(who, "maintenance", on),
            Step::Switch(name, on) => self.load(&format!("property {name}={on}")),
            Step::Disable(rsc, on) => {
                self.set_resource(
                    rsc,
                    "meta_attributes",
                    "target-role",
                    if on { "Stopped" } else { "Started" },
                );
            }
            Step::ChangeParameter(rsc) => self.set_resource(rsc, "instance_attributes", "level", &self.now.to_string()),
            Step::ChangeInstance(rsc) => self.set_resource(rsc, "instance_attributes", "dir", &self.now.to_string()),
            Step::Tune(rsc) => self.set_resource(rsc, "instance_attributes", "tuning", &self.now.to_string()),
            Step::Delete(rsc) => {
                self.world.release(rsc);
                self.configure(|draft| draft.delete(&[rsc], &|_| false).is_ok());
            }
            Step::DeleteNode(who) => self.delete("nodes", "node", who),
            Step::DeleteState(who) => self.delete("status", "node_state", who),
            Step::Restore => self.restore(Vec::new()),
            Step::RestoreAll => {
                let release = |node| ["standby", "maintenance"].map(|name| node_attribute(node, name, false));
                self.restore((0..self.site.nodes).flat_map(release).collect());
            }
        }
    }
}

fn pair(section: &str, owner: Element, set: &str, name: &str, value: &str) -> Edit {
    let id = format!("{}-{set}", owner.id());
    let pair = Element::new("nvpair")
        .with("id", format!("{id}-{name}"))
        .with("name", name)
        .with("value", value);
    Edit::Modify {
        section: section.to_owned(),
        xml: owner.holding(Element::new(set).with("id", id).holding(pair)),
        or_create: false,
    }
}

fn node_attribute(node: usize, name: &str, on: bool) -> Edit {
    let owner = Element::new("node").with("id", format!("uuid-{node}"));
    pair("nodes", owner, "instance_attributes", name, &on.to_string())
}
