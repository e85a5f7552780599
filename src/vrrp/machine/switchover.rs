//! hb_standby and hb_takeover. They change only this host's priority, so they work with any peer.
//!
//! A master that goes into standby sends priority 0 and pauses its adverts, but keeps its addresses until another
//! router advertises. Clients therefore lose nothing, even if there is no other router.

use super::running::State;
use super::{Action, Machine, all};
use ha_base::sorted::Set;
use ha_base::status::vrrp::{Request, Verb};
use ha_base::time::{Duration, Instant};

/// The highest priority that is not reserved for the address owner.
const HIGHEST: u8 = 254;

/// A change to an instance's priority.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Switch {
    /// The priority is 1, so the instance is master only if no other router can be.
    Standby,
    /// The priority is at least this, less the weights of failed checks. It ends when the instance stops being master.
    Raised(u8),
}

/// The switchover state of one instance.
#[derive(Clone, Debug, Default)]
pub(super) struct Manual {
    pub switch: Option<Switch>,
    /// Whether the master has paused its adverts, so that another router takes over.
    pub is_leaving: bool,
    /// The ID of the last request, and why it has failed.
    pub answer: (u64, Option<&'static str>),
}

impl Manual {
    /// Returns the priority to advertise. `tracked` is the usual one, which failed checks have lowered by `loss`.
    pub fn priority(&self, tracked: u8, loss: u8) -> u8 {
        match self.switch {
            _ if self.is_leaving => 1,
            Some(Switch::Standby) => 1,
            Some(Switch::Raised(to)) => to.saturating_sub(loss).max(tracked),
            None => tracked,
        }
    }

    /// The instance is no longer master.
    pub fn has_left(&mut self) {
        let is_standby = std::mem::take(&mut self.is_leaving) || self.switch == Some(Switch::Standby);
        self.switch = is_standby.then_some(Switch::Standby);
    }
}

impl Machine {
    /// The names of the instances that are in standby.
    pub fn standbys(&self) -> Vec<String> {
        let all = self.config.instances.iter().zip(&self.running);
        let all = all.filter(|(_, running)| running.manual.switch == Some(Switch::Standby));
        all.map(|(i, _)| i.name.clone()).collect()
    }

    /// Restores the standbys of an earlier run. Call this before the first event.
    pub fn restore(&mut self, standbys: &[String]) {
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            running.manual.switch = standbys.contains(&i.name).then_some(Switch::Standby);
        }
    }

    /// Applies each request to its instance and the rest of its sync group.
    pub(super) fn requests(&mut self, now: Instant, requests: &[Request], out: &mut Vec<Action>) {
        let mut taken = Set::new();
        for request in requests {
            let Some(n) = self.config.instances.iter().position(|i| i.name == request.instance) else {
                continue;
            };
            let members = self.together(n);
            let refusal = members.iter().find_map(|m| self.objection(request.verb, *m));
            if let (Some(why), false) = (refusal, request.is_dry) {
                log::info!("({}) {} refused: {why}", request.instance, request.verb.as_str());
            }
            // A backup answers priority 0 within one interval.
            let intervals = members.iter().map(|m| self.config.instances[*m].interval * 2);
            let pause_until = now + intervals.fold(Duration::from_secs(1), Duration::max);
            for m in members {
                self.running[m].manual.answer = (request.id, refusal);
                if refusal.is_some() || request.is_dry {
                    continue;
                }
                log::info!(
                    "({}) {} requested",
                    self.config.instances[m].name,
                    request.verb.as_str()
                );
                taken.remove(&m);
                match request.verb {
                    Verb::Standby => self.stand_by(m, pause_until, out),
                    Verb::Failback => self.resume(now, m, None),
                    Verb::Takeover => {
                        self.resume(now, m, self.bid(m));
                        taken.insert(m);
                    }
                }
            }
        }
        self.changed = true;
        self.judge_all(now, out);
        for n in taken {
            if matches!(self.running[n].state, State::Backup { .. }) {
                self.be_master(now, n, out);
            }
        }
    }

    fn objection(&self, verb: Verb, n: usize) -> Option<&'static str> {
        let running = &self.running[n];
        match (verb, running.state, running.master) {
            (Verb::Standby, ..) if all(&self.config.instances[n]).any(|a| self.has(&a.ip)) => {
                Some("a virtual IP is an address of this host")
            }
            (Verb::Takeover, State::Fault, _) => Some("it is in the FAULT state; see cl_status status"),
            (Verb::Takeover, State::Waiting, _) | (Verb::Takeover, State::Backup { ready: false, .. }, None) => {
                Some("the election has not finished; try again in a few seconds")
            }
            (Verb::Takeover, State::Backup { .. }, Some((_, theirs))) if theirs >= running.tracked_priority => {
                match theirs {
                    HIGHEST.. => Some("the master has the highest possible priority; run hb_standby there"),
                    _ => (running.loss > 0).then_some("a check is failing on this host; see cl_status status"),
                }
            }
            _ => None,
        }
    }

    /// Returns the switch with which the instance is, or stays, master.
    fn bid(&self, n: usize) -> Option<Switch> {
        let running = &self.running[n];
        match (running.state, running.master) {
            (State::Backup { .. }, Some((_, theirs))) => {
                (theirs >= running.tracked_priority).then(|| Switch::Raised(theirs + 1))
            }
            _ => running.manual.switch.filter(|switch| *switch != Switch::Standby),
        }
    }

    fn stand_by(&mut self, n: usize, pause_until: Instant, out: &mut Vec<Action>) {
        let running = &mut self.running[n];
        match &mut running.state {
            State::Master { .. } if running.manual.is_leaving => {}
            State::Master { advert, .. } => {
                (*advert, running.manual.is_leaving) = (pause_until, true);
                self.advertise(n, 0, out);
            }
            State::Waiting | State::Fault | State::Backup { .. } => running.manual.switch = Some(Switch::Standby),
        }
    }

    /// Replaces the switch, and ends the pause of a master.
    fn resume(&mut self, now: Instant, n: usize, switch: Option<Switch>) {
        let running = &mut self.running[n];
        (running.manual.switch, running.manual.is_leaving) = (switch, false);
        if let State::Master { advert, .. } = &mut running.state {
            *advert = now;
        }
    }

    /// Cancels a standby that no other router has answered.
    pub(super) fn end_pauses(&mut self, now: Instant, out: &mut Vec<Action>) {
        let mut has_ended = false;
        for (i, running) in self.config.instances.iter().zip(&mut self.running) {
            if running.manual.is_leaving && matches!(running.state, State::Master { advert, .. } if now >= advert) {
                log::info!("({}) standby cancelled: no other router took over", i.name);
                running.manual.answer.1 = Some("no other router took over, so it stays on this host");
                (running.manual.is_leaving, has_ended) = (false, true);
            }
        }
        if has_ended {
            self.changed = true;
            self.judge_all(now, out);
        }
    }
}
