//! hb_standby and hb_takeover. They change only this host's priority, so they work with any peer.
//!
//! A master that goes into standby sends priority 0 and pauses its adverts, but keeps its addresses until another
//! router advertises. Clients therefore lose nothing, even if there is no other router.

use super::running::State;
use super::{Action, Machine, all};
use ha_base::time::{Duration, Instant};
use ha_ipc::vrrp_status::Request;

/// The highest priority that is not reserved for the address owner.
const HIGHEST: u8 = 254;

/// A change to an instance's priority, which lasts until it is undone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Switch {
    /// The priority is 1, so the instance is master only if no other router can be.
    Standby,
    /// The priority is higher by this much. Weights still apply, so a failed check still causes a failover.
    Raised(u8),
}

impl Machine {
    /// The switches in force, by instance.
    pub fn switches(&self) -> Vec<(String, Switch)> {
        let all = self.config.instances.iter().zip(&self.running);
        all.filter_map(|(i, running)| Some((i.name.clone(), running.switch?)))
            .collect()
    }

    /// Restores the switches of an earlier run. Call this before the first event.
    pub fn restore(&mut self, switches: &[(String, Switch)]) {
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            running.switch = switches
                .iter()
                .find(|(name, _)| *name == i.name)
                .map(|(_, switch)| *switch);
        }
    }

    /// Applies a request to an instance and the rest of its sync group.
    pub(super) fn request(&mut self, now: Instant, request: Request, name: &str, out: &mut Vec<Action>) {
        let Some(n) = self.config.instances.iter().position(|i| i.name == name) else {
            return log::info!("({name}) {} refused: unknown instance", request.as_str());
        };
        let members = self.together(n);
        if let Some(why) = members.iter().find_map(|m| self.objection(request, *m)) {
            return log::info!("({name}) {} refused: {why}", request.as_str());
        }
        log::info!("({name}) {} requested", request.as_str());
        self.changed = true;
        match request {
            Request::Standby => self.stand_by(now, &members, out),
            Request::Takeover => self.take_over(now, &members, out),
            Request::Failback => {
                for m in members {
                    (self.running[m].switch, self.running[m].is_leaving) = (None, false);
                }
                self.judge_all(now, out);
            }
        }
    }

    fn objection(&self, request: Request, n: usize) -> Option<&'static str> {
        let running = &self.running[n];
        match (request, running.state) {
            (Request::Standby, _) if all(&self.config.instances[n]).any(|a| self.has(&a.ip)) => {
                Some("a virtual IP is an address of this host")
            }
            (Request::Takeover, State::Waiting | State::Fault) => Some("an instance is not ready"),
            (Request::Takeover, State::Backup { .. }) => match running.master {
                None => Some("no master is known yet"),
                Some((_, HIGHEST..)) => Some("the master has the highest possible priority"),
                Some(_) => None,
            },
            (Request::Standby | Request::Failback, _) | (Request::Takeover, State::Master { .. }) => None,
        }
    }

    fn stand_by(&mut self, now: Instant, members: &[usize], out: &mut Vec<Action>) {
        // A backup answers priority 0 within one interval.
        let intervals = members.iter().map(|m| self.config.instances[*m].interval * 2);
        let pause = intervals.fold(Duration::from_secs(1), Duration::max);
        for m in members {
            let running = &mut self.running[*m];
            match &mut running.state {
                State::Master { .. } if running.is_leaving => {}
                State::Master { advert, .. } => {
                    (*advert, running.is_leaving) = (now + pause, true);
                    self.advertise(*m, 0, out);
                }
                State::Waiting | State::Fault | State::Backup { .. } => running.switch = Some(Switch::Standby),
            }
        }
        self.judge_all(now, out);
    }

    /// Cancels a standby that no other router has answered.
    pub(super) fn end_pauses(&mut self, now: Instant, out: &mut Vec<Action>) {
        let mut has_ended = false;
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            if running.is_leaving && matches!(running.state, State::Master { advert, .. } if now >= advert) {
                log::info!("({}) standby cancelled: no other router took over", i.name);
                (running.is_leaving, has_ended) = (false, true);
            }
        }
        if has_ended {
            self.changed = true;
            self.judge_all(now, out);
        }
    }

    fn take_over(&mut self, now: Instant, members: &[usize], out: &mut Vec<Action>) {
        for m in members {
            let running = &mut self.running[*m];
            running.is_leaving = false;
            running.switch.take_if(|switch| *switch == Switch::Standby);
            if let (State::Backup { .. }, Some((_, theirs))) = (running.state, running.master) {
                running.switch = (theirs + 1)
                    .checked_sub(running.tracked_priority)
                    .filter(|by| *by > 0)
                    .map(Switch::Raised);
            }
        }
        self.judge_all(now, out);
        for m in members {
            match &mut self.running[*m].state {
                State::Backup { .. } => self.be_master(now, *m, out),
                // This ends the pause of a standby.
                State::Master { advert, .. } => *advert = now,
                State::Waiting | State::Fault => {}
            }
        }
    }
}

impl super::Running {
    /// Returns the priority to advertise.
    pub(super) fn switched_priority(&self) -> u8 {
        match self.switch {
            _ if self.is_leaving => 1,
            Some(Switch::Standby) => 1,
            Some(Switch::Raised(by)) => self
                .tracked_priority
                .saturating_add(by)
                .min(HIGHEST)
                .max(self.tracked_priority),
            None => self.tracked_priority,
        }
    }
}
