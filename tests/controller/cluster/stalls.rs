//! Daemons and nodes that do not run for a while.
//!
//! A stalled daemon handles its events later, in order. Heartbeat and the running agents continue. On a frozen node, only
//! the watchdog runs, and packets are lost.

use super::voting::Input;
use super::{Cluster, Crmd, Due, Life, Machine};
use crate::judge::Disturbance;
use crate::network::DEADTIME;
use ha_crm_model::agents::executor::{self, Executor};

/// The milliseconds after which the kernel kills an lrmd that is not running.
const LONGEST_STALL: u64 = executor::LONGEST_STALL.as_millis() as u64;

/// The processes of a frozen node, and what has become due on it.
pub(super) struct Frozen {
    since: u64,
    crmd: Option<Crmd>,
    lrmd: Option<(Life, Executor)>,
    postponed: Vec<Due>,
}

impl Frozen {
    pub(super) fn postpone(&mut self, due: Due) {
        if !matches!(due, Due::Vote(Input::Packet(_))) {
            self.postponed.push(due);
        }
    }
}

impl Machine {
    pub(super) fn is_stalled(&self) -> bool {
        self.crmd.as_ref().is_some_and(|crmd| crmd.backlog.is_some())
            || self.lrmd.is_some() && self.lrmd_backlog.is_some()
    }
}

impl Cluster {
    pub fn stall_crmd(&mut self, node: usize, duration: u64) {
        let has_address = self.site.resources.contains(&"ip");
        assert!(
            duration <= DEADTIME / 2 || !has_address,
            "a stall does not make a lease expire here"
        );
        if let Some(crmd) = &mut self.machines[node].crmd
            && crmd.backlog.is_none()
        {
            crmd.backlog = Some(Vec::new());
            crmd.tick_at = u64::MAX;
            let life = crmd.life;
            self.at(self.now + duration, node, Due::ResumeCrmd(life));
        }
    }

    pub(super) fn resume_crmd(&mut self, node: usize, life: Life) {
        if let Some(crmd) = &mut self.machines[node].crmd
            && crmd.life == life
        {
            crmd.tick_at = self.now;
            for event in crmd.backlog.take().unwrap_or_default() {
                self.feed(node, event);
            }
        }
    }

    pub fn stall_lrmd(&mut self, node: usize, duration: u64) {
        let machine = &mut self.machines[node];
        if let Some((life, _)) = machine.lrmd
            && machine.lrmd_backlog.is_none()
        {
            machine.lrmd_backlog = Some(Vec::new());
            if duration < LONGEST_STALL {
                self.at(self.now + duration, node, Due::ResumeLrmd(life));
            } else {
                self.at(self.now + LONGEST_STALL, node, Due::ExpireLrmd(life));
            }
        }
    }

    pub(super) fn resume_lrmd(&mut self, node: usize, life: Life) {
        let machine = &mut self.machines[node];
        if machine.lrmd.as_ref().is_some_and(|lrmd| lrmd.0 == life) {
            for event in machine.lrmd_backlog.take().unwrap_or_default() {
                self.feed_lrmd(node, event);
            }
        }
    }

    pub(super) fn expire_lrmd(&mut self, node: usize, life: Life) {
        if self.machines[node].lrmd.as_ref().is_some_and(|lrmd| lrmd.0 == life) {
            self.disturb(Disturbance::Resource);
            self.kill_lrmd(node);
        }
    }

    pub fn freeze(&mut self, node: usize) {
        let machine = &mut self.machines[node];
        if machine.boot.is_some() && machine.frozen.is_none() {
            machine.frozen = Some(Frozen {
                since: self.now,
                crmd: machine.crmd.take(),
                lrmd: machine.lrmd.take(),
                postponed: Vec::new(),
            });
            self.voters[node].freeze();
        }
    }

    pub fn thaw(&mut self, node: usize) {
        let machine = &mut self.machines[node];
        let Some(frozen) = machine.frozen.take() else { return };
        machine.crmd = frozen.crmd;
        machine.lrmd = frozen.lrmd;
        self.voters[node].thaw();
        self.vote(node, Input::Timer);
        for due in frozen.postponed {
            self.at(self.now, node, due);
        }
        if self.now - frozen.since >= LONGEST_STALL {
            self.kill_lrmd(node);
        }
    }

    /// All processes of heartbeat die, and nothing starts them again. The resources and the watchdog keep running.
    pub fn kill_daemon(&mut self, node: usize) {
        if !self.has_heartbeat(node) {
            return;
        }
        self.voters[node].kill();
        let machine = &mut self.machines[node];
        machine.is_daemon_dead = true;
        machine.crmd = None;
        machine.lrmd = None;
        machine.then = None;
        self.world.lrmd_has_died(node);
        self.world.crmd_has_died(node);
    }

    /// Ends every lasting stall, and starts the daemons that are dead.
    pub fn revive_all(&mut self) {
        for node in 0..self.site.nodes {
            self.thaw(node);
            if std::mem::take(&mut self.machines[node].is_daemon_dead) {
                self.start_daemons(node);
            }
        }
    }
}
