//! A stalled daemon handles its events later, in order. Heartbeat and the running agents continue.

use super::{Cluster, Due, Life, Machine};
use crate::network::DEADTIME;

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
}
