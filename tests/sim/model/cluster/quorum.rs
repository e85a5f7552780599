//! The witness, the watchdogs, and the files of the quorum protocol.

use super::{Sim, What};
use crate::model::machine::Machine;
use ha_base::time::{Duration, Instant};
use ha_base::wire::witness::{Key, SIZE};
use ha_conf::ha_cf::Quorum;
use ha_heartbeat_model::Event;
use ha_heartbeat_model::messaging::quorum::{QuorumAction, checksum};
use ha_witness::Witness;

pub const KEY: [u8; 32] = [7; 32];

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
        if self.witness.is_none() && self.quorum().is_some_and(|quorum| quorum.witness.is_some()) {
            let mut witness = Witness::new(self.random.draw());
            witness.admit(self.witness_clock(), [("sim".to_owned(), Key::new(&KEY))]);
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
            QuorumAction::Keep(record) => machine.quorum.record = record,
            QuorumAction::Mark(_) if machine.disk_fails => {}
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
        if std::mem::replace(&mut self.machines[node].fed, heartbeats) != heartbeats && may_feed {
            self.feed(node);
        }
    }

    pub(super) fn feed(&mut self, node: usize) {
        let Some(timeout) = self.quorum().map(|quorum| quorum.watchdog) else {
            return;
        };
        let at = undrifted(self.clock(node).mono + timeout, self.machines[node].drift);
        if std::mem::replace(&mut self.machines[node].reset_at, at) == Instant::NEVER {
            self.push(at, What::Watchdog { node });
        }
    }

    pub(super) fn check_watchdog(&mut self, node: usize) {
        let Machine {
            reset_at, excused_at, ..
        } = self.machines[node];
        if reset_at == Instant::NEVER {
            return;
        }
        if self.now < reset_at {
            return self.push(reset_at, What::Watchdog { node });
        }
        let quorum = self.quorum().expect("only then is there a watchdog");
        let is_excused = excused_at.is_some_and(|at| self.now <= at + quorum.delay + self.config.resource_timeout);
        // Allow for an aborted script, and a stop for each resource of the longest group.
        let stops_in_time = self.config.script.1 * 5 + self.config.keepalive < quorum.stop_within;
        if self.machines[node].listens() && stops_in_time && !is_excused {
            self.broken(format!("{} is reset although it stops in time", self.names[node]));
        }
        self.reset(node);
    }

    fn reset(&mut self, node: usize) {
        self.trace.note(self.now, Some(node), "is reset".to_owned());
        self.resets += 1;
        self.machines[node].power_off();
        self.watch.changed();
        self.watch.progress.restart();
        let life = self.machines[node].life;
        let boot = Duration::from_millis(5_000 + self.random.below(30_000));
        self.push(self.now + boot, What::Boots { node, life });
    }

    /// A daemon that is started from scratch opens the watchdog, or resets the machine. Returns false in that case.
    pub(super) fn open_watchdog(&mut self, node: usize) -> bool {
        let settings = self.quorum().map(checksum);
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
