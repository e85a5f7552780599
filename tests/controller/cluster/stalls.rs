//! Daemons and nodes that do not run for a while.
//!
//! A stalled daemon handles its events later, in order. Heartbeat and the running agents continue. On a frozen node, only
//! the watchdog runs, and packets are lost.

use super::voting::Input;
use super::{Cluster, Crmd, Due, Life, Machine};
use crate::judge::Disturbance;
use crate::network::DEADTIME;
use ha_crm_model::agents::LrmOrder;
use ha_crm_model::agents::executor::Executor;

/// The default of `cluster-delay`, for which the DC waits in addition to an action's timeout.
const CLUSTER_DELAY: u64 = 60_000;

/// The processes of a frozen node, and what has become due on it.
pub(super) struct Frozen {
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
            || self.lrmd.is_some() && self.lrmd_backlog.is_some() && self.lrmd_blocked.is_none()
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
            self.at(self.now + duration, node, Due::ResumeLrmd(life));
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

    /// A stall without an end. Unlike a short one, it does not suspend the time limits.
    pub fn block_lrmd(&mut self, node: usize) {
        let machine = &mut self.machines[node];
        if machine.lrmd.is_some() && machine.lrmd_backlog.is_none() {
            machine.lrmd_backlog = Some(Vec::new());
            machine.lrmd_blocked = Some(0);
        }
    }

    pub fn is_lrmd_blocked(&self, node: usize) -> bool {
        self.machines[node].lrmd_blocked.is_some()
    }

    pub fn unblock_lrmd(&mut self, node: usize) {
        let machine = &mut self.machines[node];
        if machine.lrmd_blocked.take().is_some()
            && let Some((life, _)) = machine.lrmd
        {
            self.resume_lrmd(node, life);
        }
    }

    /// An order whose result a blocked lrmd withholds is as good as a hanging agent.
    pub(super) fn note_unanswered_order(&mut self, node: usize, order: &LrmOrder) {
        let Some(until) = &mut self.machines[node].lrmd_blocked else {
            return;
        };
        *until = (self.now + order.limit().as_millis() as u64 + CLUSTER_DELAY + DEADTIME).max(*until);
        self.world.note_lost_order(order, node);
        self.disturb(Disturbance::Resource);
    }

    pub(super) fn is_order_unanswered(&self) -> bool {
        self.machines
            .iter()
            .any(|machine| machine.lrmd_blocked > Some(self.now))
    }

    pub fn freeze(&mut self, node: usize) {
        let machine = &mut self.machines[node];
        if machine.boot.is_some() && machine.frozen.is_none() {
            machine.frozen = Some(Frozen {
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
        machine.lrmd_blocked = None;
        machine.then = None;
        self.world.lrmd_has_died(node);
        self.world.crmd_has_died(node);
    }

    /// Ends every lasting stall, and starts the daemons that are dead.
    pub fn revive_all(&mut self) {
        for node in 0..self.site.nodes {
            self.thaw(node);
            self.unblock_lrmd(node);
            if std::mem::take(&mut self.machines[node].is_daemon_dead) {
                self.start_daemons(node);
            }
        }
    }
}
