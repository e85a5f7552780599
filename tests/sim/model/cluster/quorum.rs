//! The witness, the watchdogs, and the files of the quorum protocol.

use super::{Sim, What};
use crate::model::machine::Machine;
use crate::model::plan::Fault;
use crate::model::violation::Invariant;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{Key, SIZE};
use ha_conf::HaCf;
use ha_conf::ha_cf::Quorum;
use ha_conf::ha_cf::quorum::watchdog_timeout;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::messaging::quorum::QuorumAction;
use ha_heartbeat_model::messaging::quorum::agreement::{Agreement, Terms};
use ha_witness::Witness;

pub const KEY: [u8; 32] = [7; 32];
pub const OTHER_KEY: [u8; 32] = [8; 32];

/// Converts the simulation's time to that of a clock that gains `drift` per thousand.
pub fn drifted(at: Instant, drift: i64) -> Instant {
    Instant::from_millis(at.as_millis() * 1000u64.saturating_add_signed(drift) / 1000)
}

/// The earliest time of the simulation at which that clock shows `at`.
pub fn undrifted(at: Instant, drift: i64) -> Instant {
    match at {
        Instant::NEVER => at,
        _ => Instant::from_millis((at.as_millis() * 1000).div_ceil(1000u64.saturating_add_signed(drift))),
    }
}

impl Sim {
    pub fn quorum(&self) -> Option<&Quorum> {
        self.files[&0].0[0].quorum.as_ref()
    }

    pub(super) fn start_witness(&mut self) {
        if self.witness.is_none() && self.config.quorum {
            let mut witness = Witness::new(self.random.draw());
            witness.admit(
                self.witness_clock(),
                [KEY, OTHER_KEY].map(|key| ("sim".to_owned(), Key::new(&key))),
            );
            self.witness = Some(witness);
            self.net.witness_is_up = true;
        }
    }

    fn witness_clock(&self) -> Instant {
        drifted(self.now, self.config.drift.get(self.config.nodes).copied().unwrap_or(0))
    }

    pub(super) fn perform_for_quorum(&mut self, node: usize, action: QuorumAction) -> Option<Event> {
        let machine = &mut self.machines[node];
        match action {
            QuorumAction::Keep(record) => {
                machine.quorum.record = record;
                if record.needs_watchdog() && std::mem::take(&mut machine.has_stopped_watchdog) {
                    self.feed(node);
                }
            }
            QuorumAction::Mark(_) | QuorumAction::Store(_) if machine.disk_fails => {}
            QuorumAction::Store(agreement) => {
                machine.quorum.is_marked &= agreement.is_some();
                let before = self.timeout(node);
                self.machines[node].quorum.agreement = agreement.as_deref().cloned();
                self.watch.changed();
                if self.timeout(node) != before {
                    self.feed(node);
                }
                return Some(Event::Stored { agreement });
            }
            QuorumAction::Reset => {
                let life = machine.life;
                self.push(self.now, What::Reset { node, life });
            }
            QuorumAction::Mark(is_marked) => {
                machine.quorum.is_marked = is_marked;
                self.watch.changed();
                return is_marked.then_some(Event::Marked);
            }
            QuorumAction::Explain(_) => {}
            QuorumAction::ToWitness(packet) => self.carry(node, true, packet),
        }
        None
    }

    fn carry(&mut self, node: usize, is_request: bool, packet: [u8; SIZE]) {
        for at in self
            .net
            .witness_arrivals(&mut self.random, self.now, node, is_request)
            .into_iter()
            .flatten()
        {
            let what = What::Witness {
                node,
                is_request,
                packet: Box::new(packet),
            };
            self.push(at, what);
        }
    }

    pub(super) fn deliver(&mut self, node: usize, is_request: bool, packet: &[u8]) {
        let now = self.witness_clock();
        if !is_request {
            self.handle(node, Event::FromWitness { bytes: packet.to_vec() });
        } else if let Some(witness) = &mut self.witness {
            let reply = witness.answer(now, packet).expect("a valid request");
            self.carry(node, false, reply);
        }
    }

    /// As in the core, the watchdog is fed after a heartbeat if the daemon allows it.
    pub(super) fn feed_after_heartbeat(&mut self, node: usize) {
        let now = self.clock(node).mono;
        let Some(daemon) = self.machines[node].ours() else {
            return;
        };
        let (heartbeats, may_feed) = (daemon.heartbeats(), daemon.may_feed(now));
        let is_stopped = !daemon.needs_watchdog();
        let is_withdrawn = daemon.is_withdrawn();
        let machine = &mut self.machines[node];
        machine.withdrawn_since = if is_withdrawn {
            machine.withdrawn_since.or(Some(self.now))
        } else {
            None
        };
        let was_stopped = std::mem::replace(&mut machine.has_stopped_watchdog, is_stopped);
        let has_sent = std::mem::replace(&mut machine.fed, heartbeats) != heartbeats;
        if is_stopped {
            machine.reset_at = Instant::NEVER;
        } else if was_stopped || (has_sent && may_feed) {
            self.feed(node);
        }
    }

    /// The ha.cf that the daemon has loaded, or is loading.
    fn cf(&self, node: usize) -> HaCf {
        let master = self.machines[node].master.as_ref();
        let loaded = master.map(|master| master.supervisor.checkpoint().configuration.texts.clone());
        let texts = loaded.unwrap_or_else(|| self.read_files(node).texts);
        texts.parse_ha_cf(&self.names[node]).expect("a valid ha.cf")
    }

    /// The quorum settings that a node obeys.
    pub fn terms(&self, node: usize) -> Option<Terms> {
        let files = &self.machines[node].quorum;
        let agreed = files
            .agreement
            .as_ref()
            .map(|a| a.in_force(files.record.settings).clone());
        agreed.or_else(|| self.cf(node).quorum.as_ref().map(Terms::of))
    }

    fn timeout(&self, node: usize) -> Duration {
        let m = &self.machines[node];
        let deadtime = || {
            m.ours()
                .map_or_else(|| self.cf(node).deadtime, |daemon| daemon.cf().deadtime)
        };
        (m.quorum.agreement.as_ref()).map_or_else(|| watchdog_timeout(deadtime()), Agreement::watchdog)
    }

    pub(super) fn feed(&mut self, node: usize) {
        if !self.config.quorum || self.machines[node].has_dead_watchdog || self.machines[node].has_stopped_watchdog {
            return;
        }
        let at = undrifted(self.clock(node).mono + self.timeout(node), self.machines[node].drift);
        if at < std::mem::replace(&mut self.machines[node].reset_at, at) {
            self.push(at, What::Watchdog { node });
        }
    }

    pub(super) fn check_watchdog(&mut self, node: usize) {
        let Machine {
            reset_at,
            has_dead_watchdog,
            ..
        } = self.machines[node];
        if reset_at == Instant::NEVER || has_dead_watchdog {
            return;
        }
        if self.now < reset_at {
            return self.push(reset_at, What::Watchdog { node });
        }
        self.judge_and_reset(node);
    }

    pub(super) fn reset_for_fencing(&mut self, node: usize) {
        let life = self.machines[node].life;
        self.push(self.now, What::Reset { node, life });
    }

    /// Without the quorum protocol, a reset needs a fencing device and a stop that has failed or is too slow.
    fn judge_reset_for_fencing(&mut self, node: usize) {
        let excused_at = self.machines[node].excused_at;
        let is_excused = excused_at.is_some_and(|at| self.now <= at + self.config.resource_timeout * 2);
        if self.config.fencing.is_empty() || !is_excused {
            let what = format!("{} is reset without a reason", self.names[node]);
            self.broken(Invariant::NeedlessReset, what);
        }
        self.reset(node);
    }

    /// The only causes of a reset are a daemon that is dead or frozen, and a stop that fails or is too slow.
    pub(super) fn judge_and_reset(&mut self, node: usize) {
        let terms = self.terms(node);
        let Some(quorum) = terms.as_ref().map(|terms| &terms.settings).or(self.quorum()) else {
            return self.judge_reset_for_fencing(node);
        };
        if self.machines[node].quorum.record.is_for_addresses {
            self.broken(
                Invariant::NeedlessReset,
                format!("{} is reset although it has only addresses", self.names[node]),
            );
            return;
        }
        let is_excused = (self.machines[node].excused_at)
            .is_some_and(|at| self.now <= at + quorum.delay + self.config.resource_timeout);
        // Allow for an aborted script, and a stop for each resource of the longest group.
        let stops_in_time = self.config.script.1 * 5 + self.config.keepalive < quorum.stop_within;
        if self.machines[node].listens() && self.machines[node].stall.is_none() && stops_in_time && !is_excused {
            self.broken(
                Invariant::NeedlessReset,
                format!("{} is reset although it stops in time", self.names[node]),
            );
        }
        self.reset(node);
    }

    pub(super) fn confirm_if_accepted(&mut self, by: usize, node: usize) {
        if !self.machines[by].listens() {
            return;
        }
        let is_voter = |sim: &Self| {
            let status = sim.machines[by]
                .ours()
                .and_then(|daemon| daemon.status(sim.clock(by)).quorum);
            let mut peers = status.into_iter().flat_map(|quorum| quorum.peers);
            peers.any(|peer| !peer.confirmed_off && sim.names[node] == *peer.node)
        };
        let was_voter = is_voter(self);
        self.suffer(Fault::Confirm { by, node });
        if was_voter && !is_voter(self) {
            self.machines[node].power_off();
            self.machines[node].is_kept_off = true;
        }
    }

    fn reset(&mut self, node: usize) {
        self.trace.note(self.now, Some(node), "is reset".to_owned());
        self.resets += 1;
        self.machines[node].power_off();
        self.watch.upset();
        let life = self.machines[node].life;
        let boot = Duration::from_millis(5_000 + self.random.below(30_000));
        self.push(self.now + boot, What::Boots { node, life });
    }

    /// A daemon that is started from scratch opens the watchdog, or resets the machine. Returns false in that case.
    pub(super) fn open_watchdog(&mut self, node: usize) -> bool {
        let settings = self
            .config
            .quorum
            .then(|| self.terms(node))
            .flatten()
            .map(|terms| terms.checksum);
        if self.machines[node]
            .quorum
            .record
            .demands_reset(self.clock(node).mono, settings)
        {
            self.reset(node);
            return false;
        }
        self.feed(node);
        true
    }
}
