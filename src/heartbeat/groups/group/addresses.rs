//! A group's addresses: which are up, which may be, and how a lost address is restored.

use super::{ADDRESS_SCRIPTS, Group, Permit, ScriptQueue, State, Step};
use ha_base::time::Instant;
use ha_conf::ResourceSpec;

impl Group {
    /// The addresses that must remain for now, because their resources are or may be running and are not being stopped.
    pub fn addresses_up(&self) -> impl Iterator<Item = &str> {
        let resources = &self.spec.resources;
        let up = match &self.state {
            State::Stopped | State::Blocked | State::Leftover => 0,
            State::Running => resources.len(),
            State::Busy(busy) => match busy.step {
                Step::Check | Step::Start => self.last_begun(busy.at) + 1,
                Step::Announce
                | Step::SetAgain
                | Step::CheckRest
                | Step::StartAgain
                | Step::CheckNew
                | Step::StartNew => resources.len(),
                Step::Stop | Step::CheckStopped => busy.at,
            },
        };
        self.addresses(if self.lost.is_some() { 0 } else { up })
    }

    /// The addresses that may be on this machine.
    pub fn addresses_maybe_up(&self) -> impl Iterator<Item = &str> {
        self.addresses(match &self.state {
            State::Stopped => 0,
            State::Running | State::Blocked | State::Leftover => self.spec.resources.len(),
            State::Busy(busy) => match busy.step {
                Step::Check | Step::Start => self.last_begun(busy.at) + 1,
                Step::Announce
                | Step::SetAgain
                | Step::CheckRest
                | Step::StartAgain
                | Step::CheckNew
                | Step::StartNew => self.spec.resources.len(),
                Step::Stop | Step::CheckStopped => busy.at + 1,
            },
        })
    }

    /// The addresses of the first `many` resources.
    fn addresses(&self, many: usize) -> impl Iterator<Item = &str> {
        let ours = |r: &&ResourceSpec| ADDRESS_SCRIPTS.contains(&r.script.as_str());
        self.spec.resources[..many]
            .iter()
            .filter(ours)
            .filter_map(|r| r.args.first())
            .map(String::as_str)
    }

    /// The addresses that are present according to their scripts.
    pub fn addresses_set(&self) -> impl Iterator<Item = &str> {
        let resources = &self.spec.resources;
        let (set, but) = match &self.state {
            State::Stopped | State::Blocked | State::Leftover => (0, None),
            State::Running => (resources.len(), None),
            State::Busy(busy) => match busy.step {
                Step::Check | Step::Start | Step::Stop | Step::CheckStopped => (busy.at, None),
                Step::Announce | Step::CheckRest | Step::StartAgain => (resources.len(), None),
                Step::SetAgain | Step::CheckNew | Step::StartNew => (resources.len(), Some(busy.at)),
            },
        };
        let set = if self.lost.is_some() { 0 } else { set };
        let ours = resources[..set]
            .iter()
            .enumerate()
            .filter(move |(i, _)| Some(*i) != but);
        let ours = ours.filter(|(_, r)| ADDRESS_SCRIPTS.contains(&r.script.as_str()));
        ours.filter_map(|(_, r)| r.args.first()).map(String::as_str)
    }

    /// Resets the claim's time to now, because another node may have held the group while this node was stalled.
    pub fn slept(&mut self, scripts: &ScriptQueue) {
        self.stamp = scripts.now.wall.0;
    }

    /// Whether the group has an OCF agent that manages an address. Such agents do not support leases.
    pub fn has_other_address(&self) -> bool {
        let mut scripts = self.spec.resources.iter().filter(|r| r.script == "OCF");
        // `OCF::AGENT`, `OCF::PROVIDER:AGENT`
        let agent = |a: &String| {
            a.rsplit(':')
                .next()
                .is_some_and(|agent| ADDRESS_SCRIPTS.contains(&agent))
        };
        scripts.any(|r| r.args.first().is_some_and(agent))
    }

    /// Restores an address that disappeared while the group was running.
    pub fn set_again(&mut self, _: Permit, scripts: &mut ScriptQueue, address: &str) {
        if self.state != State::Running {
            return;
        }
        let is_it = |r: &ResourceSpec| {
            ADDRESS_SCRIPTS.contains(&r.script.as_str()) && r.args.first().is_some_and(|a| a == address)
        };
        if let Some(at) = self.spec.resources.iter().position(is_it) {
            log::error!(
                "group {}: address {address} has disappeared from this node; restoring it",
                self.key()
            );
            self.go(scripts, Step::SetAgain, at, None);
        }
    }

    /// Abandons the group because the master process, which renews its addresses and runs its scripts, is not
    /// responding. The leases expire at `until`. The resources are stopped once the master responds again.
    pub fn lose(&mut self, scripts: &mut ScriptQueue, until: Instant) {
        let why = "its addresses were not renewed".to_owned();
        self.last = format!("giving up: {why}");
        self.lost = Some(until);
        self.offered = false;
        match &mut self.state {
            State::Stopped => {}
            State::Busy(busy) => {
                busy.unwanted = true;
                // The whole group is stopped, and nothing is started after that.
                busy.restart = None;
                busy.failure.get_or_insert(why);
                self.stop_if_unwanted(scripts);
            }
            State::Running | State::Blocked | State::Leftover => {
                self.go(scripts, Step::Stop, self.spec.resources.len() - 1, Some(why))
            }
        }
    }
}
