//! Heartbeat's real message layer and the real witness, for sites with the quorum protocol. They carry only the votes.
//! The messages of crmd still take the links of [`crate::network`], and a cut affects both.

use super::{Cluster, Due};
use crate::site::{Setting, node_name};
use crate::{log_as, trace};
use ha_base::ids::{Generation, MediumId};
use ha_base::quorum::{Holdings, Standing};
use ha_base::time::Instant;
use ha_base::wire::witness::Key;
use ha_conf::ha_cf::quorum::watchdog_timeout;
use ha_conf::{HaCf, authkeys, ha_cf};
use ha_heartbeat_model::Settings;
use ha_heartbeat_model::messaging::Messaging;
use ha_heartbeat_model::messaging::quorum::agreement::{Agreement, Terms};
use ha_heartbeat_model::messaging::quorum::record::{Guard, Record};
use ha_heartbeat_model::messaging::quorum::{Inherited, QuorumAction, WatchdogState};
use ha_witness::Witness;
use std::path::Path;
use std::sync::Arc;

const KEYS: [[u8; 32]; 2] = [[7; 32], [8; 32]];

pub enum Input {
    Timer,
    Packet(Arc<[u8]>),
    FromWitness(Vec<u8>),
    Holdings(Holdings),
    Reload,
    Stop,
    Leave,
}

struct Core {
    messaging: Messaging,
    /// What crmd has been told.
    standing: Option<Standing>,
    /// The heartbeat after which the watchdog was last considered.
    heartbeats: u64,
    wake_at: u64,
    is_leaving: bool,
}

/// The part of a machine that concerns the protocol.
#[derive(Default)]
pub struct Voter {
    core: Option<Core>,
    frozen_core: Option<Core>,
    files: Inherited,
    /// The contents of ha.cf.
    pub setting: Setting,
    /// The ha.cf that the daemon has last loaded.
    pub loaded: Setting,
    pub lacks_watchdog: bool,
    /// When the watchdog fires, if it is armed.
    fires_at: Option<u64>,
    generation: u64,
    pub has_no_witness: bool,
    /// A migration has been heading for the node since it last had its lease and all its peers.
    pub is_migration_target: bool,
}

impl Voter {
    pub fn power_off(&mut self) {
        (self.core, self.fires_at, self.files.record) = (None, None, Record::default());
        self.frozen_core = None;
    }

    pub(super) fn kill(&mut self) {
        self.core = None;
    }

    pub(super) fn freeze(&mut self) {
        self.frozen_core = self.core.take();
    }

    pub(super) fn thaw(&mut self) {
        self.core = self.frozen_core.take();
    }

    pub fn is_running(&self) -> bool {
        self.core.is_some()
    }

    /// Whether its disk holds an unfinished change of the settings.
    pub fn is_changing_settings(&self) -> bool {
        self.files
            .agreement
            .as_ref()
            .is_some_and(|agreement| agreement.change.is_some())
    }

    pub fn is_self_fencing(&self) -> bool {
        self.files.record.guard == Guard::SelfFencing
    }

    /// Whether the node is waiting for a peer to be fenced, or for its own reset.
    pub fn is_waiting(&self) -> bool {
        let mut peers = self.core.iter().flat_map(|core| &core.standing).flat_map(|s| &s.peers);
        self.is_self_fencing() || peers.any(|peer| !peer.is_fenced && peer.report.is_none())
    }

    pub fn standing(&self) -> Option<Standing> {
        self.core.as_ref()?.standing.clone()
    }
}

impl Cluster {
    fn cf(&self, node: usize) -> HaCf {
        let setting = self.voters[node].setting;
        let (deadtime, stop_within) = match (setting, self.site.stop_within.expect("a protected site")) {
            (Setting::LongerDeadtime, seconds) => (5, seconds.max(6)),
            (Setting::LongerStop, seconds) => (4, seconds + 3),
            (_, seconds) => (4, seconds),
        };
        let protocol = match (setting, self.site.nodes) {
            (Setting::Off, _) => String::new(),
            (_, 2) => format!("witness 10.0.0.9\nstop_within {stop_within}"),
            _ => format!("quorum on\nstop_within {stop_within}"),
        };
        let nodes: Vec<String> = (0..self.site.nodes).map(node_name).collect();
        let text = format!(
            "keepalive 1\ndeadtime {deadtime}\ninitdead 10\nmsgfmt netstring\nbcast eth0\ncrm on\nnode {}\nwatchdog /dev/watchdog\n{protocol}\n",
            nodes.join(" ")
        );
        let parsed = ha_cf::parse(Path::new("ha.cf"), &text, &nodes[node].parse().unwrap());
        let mut cf = parsed.value.expect("a valid ha.cf");
        if let Some(witness) = cf.quorum.as_mut().and_then(|quorum| quorum.witness.as_mut()) {
            witness.key = Some(Key::new(&KEYS[usize::from(setting == Setting::OtherKey)]));
        }
        cf
    }

    pub fn start_witness(&mut self) {
        if self.witness.is_none() && self.site.stop_within.is_some() {
            let mut witness = Witness::new(self.random.below(u64::MAX));
            let keys = KEYS.map(|key| ("sim".to_owned(), Key::new(&key)));
            witness.admit(Instant::from_millis(self.now), keys);
            self.witness = Some(witness);
        }
    }

    /// Starts the daemon. Returns false if it has to reset the machine instead.
    pub(super) fn start_heartbeat(&mut self, node: usize) -> bool {
        self.machines[node].memory = Default::default();
        self.note_loss_of_memory(node);
        if self.site.stop_within.is_none() {
            return true;
        }
        let Inherited { record, agreement, .. } = &self.voters[node].files;
        let agreed = agreement.as_ref().map(|a| a.in_force(record.settings).checksum);
        let settings = agreed.or_else(|| Some(Terms::of(self.cf(node).quorum.as_ref()?).checksum));
        if record.demands_reset(self.clock(node).mono, settings) {
            self.self_reset(node);
            return false;
        }
        self.start_core(node, self.cf(node), false);
        true
    }

    fn start_core(&mut self, node: usize, cf: HaCf, is_replacement: bool) {
        self.voters[node].generation += 1;
        if !is_replacement {
            self.voters[node].loaded = self.voters[node].setting;
        }
        let keys = authkeys::parse(Path::new("authkeys"), "auth 1\n1 crc\n");
        let settings = Settings {
            me: node_name(node).parse().unwrap(),
            uuid: [node as u8 + 1; 16],
            generation: Generation(self.voters[node].generation),
            cf,
            haresources: Default::default(),
            keys: keys.value.expect("valid keys"),
            seed: self.random.below(u64::MAX),
            is_replacement,
            groups: Default::default(),
            remembered: Default::default(),
            quorum: self.voters[node].files.clone(),
        };
        log_as(self.now, node);
        let mut messaging = Messaging::new(self.clock(node), &settings);
        messaging.set_watchdog(self.watchdog(node));
        self.voters[node].core = Some(Core {
            messaging,
            standing: None,
            heartbeats: 0,
            wake_at: u64::MAX,
            is_leaving: false,
        });
        self.vote(node, Input::Timer);
    }

    fn watchdog(&self, node: usize) -> WatchdogState {
        WatchdogState {
            device: None,
            fault: self.voters[node].lacks_watchdog.then(|| "no device".to_owned()),
        }
    }

    /// Returns false if the core is leaving, and is left alone.
    pub(super) fn replace_core(&mut self, node: usize) -> bool {
        let Some(core) = self.voters[node].core.take_if(|core| !core.is_leaving) else {
            return false;
        };
        self.start_core(node, core.messaging.cf().clone(), true);
        true
    }

    /// The administrator confirms that a node is off. If that is accepted, it is made true.
    pub fn confirm(&mut self, by: usize, node: usize) {
        let now = self.clock(by).mono;
        let quorum = (self.voters[by].core.as_mut()).and_then(|core| core.messaging.quorum_mut());
        if quorum.and_then(|quorum| quorum.confirm_off(now, &node_name(node))) == Some(Ok(())) {
            self.power_off(node);
            self.kept_off.insert(node);
            self.confirmed.insert(node);
            self.vote(by, Input::Timer);
        }
    }

    /// Hands an input to the core, and carries out what follows.
    pub fn vote(&mut self, node: usize, input: Input) {
        let Some(mut core) = self.voters[node].core.take() else {
            return;
        };
        let (now, messaging) = (self.clock(node), &mut core.messaging);
        log_as(self.now, node);
        messaging.turn(now);
        match (input, messaging.quorum_mut()) {
            (Input::Timer, _) => messaging.timer(now),
            (Input::Packet(bytes), _) => messaging.receive(now, MediumId(0), &bytes),
            (Input::Reload, _) => {
                self.voters[node].loaded = self.voters[node].setting;
                let keys = authkeys::parse(Path::new("authkeys"), "auth 1\n1 crc\n");
                messaging.reconfigure(now, self.cf(node), keys.value.expect("valid keys"));
                messaging.set_watchdog(self.watchdog(node));
            }
            (Input::Leave, quorum) => {
                core.is_leaving = true;
                quorum.into_iter().for_each(|quorum| quorum.leave(now.mono));
            }
            (Input::FromWitness(bytes), Some(quorum)) => quorum.hear_witness(now.mono, &bytes),
            (Input::Holdings(holdings), Some(quorum)) => quorum.set_holdings(now.mono, holdings),
            (Input::Stop, Some(quorum)) => quorum.begin_shutdown(),
            (Input::FromWitness(_) | Input::Holdings(_) | Input::Stop, None) => {}
        }
        if !self.perform_for_quorum(node, &mut core.messaging) {
            return self.self_reset(node);
        }
        while core.messaging.next_event().is_some() {}
        for packet in core.messaging.take_packets() {
            for to in (0..self.site.nodes).filter(|to| *to != node) {
                if !self.links[&(node, to)].is_cut {
                    self.soon(to, 3, Due::Vote(Input::Packet(packet.bytes.clone())));
                }
            }
        }
        let standing = core.messaging.quorum().map(|quorum| quorum.standing(now.mono));
        let fenced =
            |standing: &Option<Standing>| standing.iter().flat_map(|s| &s.peers).filter(|p| p.is_fenced).count();
        if fenced(&standing) > fenced(&core.standing) {
            self.last_event_at = self.now;
        }
        if std::mem::replace(&mut core.standing, standing.clone()) != standing
            && let Some(life) = self.machines[node].crmd.as_ref().map(|crmd| crmd.life)
        {
            self.soon(node, 2, Due::Standing(life, standing));
        }
        self.feed_watchdog(node, &mut core);
        if core.is_leaving && core.messaging.quorum().is_none_or(|quorum| quorum.has_left()) {
            let voter = &mut self.voters[node];
            voter.fires_at.take_if(|_| !voter.files.record.needs_watchdog());
            if voter.files.record.guard == Guard::Idle {
                voter.files.record = Record::default();
            }
            return self.heartbeat_has_stopped(node);
        }
        let due = core.messaging.deadline().as_millis().max(self.now + 1);
        if due < core.wake_at || core.wake_at <= self.now {
            core.wake_at = due;
            self.at(due, node, Due::Wake);
        }
        self.voters[node].core = Some(core);
    }

    pub(super) fn wake(&mut self, node: usize) {
        if (self.voters[node].core.as_ref()).is_some_and(|core| core.wake_at == self.now) {
            self.vote(node, Input::Timer);
        }
    }

    /// Returns false if the daemon resets the machine.
    fn perform_for_quorum(&mut self, node: usize, messaging: &mut Messaging) -> bool {
        let now = self.clock(node);
        loop {
            messaging.negotiate(now.mono);
            let actions = messaging.take_quorum_actions(now);
            if actions.is_empty() {
                return true;
            }
            for action in actions {
                let Voter {
                    files, has_no_witness, ..
                } = &mut self.voters[node];
                match action {
                    QuorumAction::Keep(record) => files.record = record,
                    QuorumAction::Store(agreement) => {
                        files.is_marked &= agreement.is_some();
                        files.agreement = agreement.as_deref().cloned();
                        messaging.agreement_stored(now.mono, agreement);
                    }
                    QuorumAction::Mark(is_marked) => {
                        files.is_marked = is_marked;
                        let quorum = messaging.quorum_mut().filter(|_| is_marked);
                        quorum.into_iter().for_each(|quorum| quorum.marked(now.mono));
                    }
                    QuorumAction::ToWitness(packet) => {
                        if let Some(witness) = self.witness.as_mut().filter(|_| !*has_no_witness) {
                            let reply = witness.answer(now.mono, &packet).expect("a valid request");
                            self.soon(node, 5, Due::Vote(Input::FromWitness(reply.to_vec())));
                        }
                    }
                    QuorumAction::Explain(_) => self.count_event(),
                    QuorumAction::Reset => return false,
                }
            }
        }
    }

    fn feed_watchdog(&mut self, node: usize, core: &mut Core) {
        let (now, voter) = (self.clock(node).mono, &mut self.voters[node]);
        let is_new = std::mem::replace(&mut core.heartbeats, core.messaging.heartbeats()) != core.heartbeats;
        if !core.messaging.needs_watchdog() {
            voter.fires_at = None;
        } else if (is_new || voter.fires_at.is_none()) && !voter.lacks_watchdog && core.messaging.may_feed(now) {
            let usual = watchdog_timeout(core.messaging.cf().deadtime);
            let at = (now + voter.files.agreement.as_ref().map_or(usual, Agreement::watchdog)).as_millis();
            voter.fires_at = Some(at);
            self.at(at, node, Due::Watchdog);
        }
    }

    pub(super) fn check_watchdog(&mut self, node: usize) {
        if self.voters[node].fires_at == Some(self.now) {
            self.self_reset(node);
        }
    }

    fn self_reset(&mut self, node: usize) {
        trace(self.now, node, "resets itself");
        if !self.voters[node].is_migration_target {
            self.self_resets.push(node);
        }
        self.reset(node);
    }

    /// All processes of the daemon die. The resources and the watchdog keep running.
    pub fn kill_heartbeat(&mut self, node: usize) {
        if self.voters[node].core.take().is_some() {
            self.machines[node].crmd = None;
            self.machines[node].then = Some(super::Then::Restart);
            self.heartbeat_has_stopped(node);
        }
    }
}
