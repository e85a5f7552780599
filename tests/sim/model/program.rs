//! The daemon on a machine: ours, or the model of heartbeat 3.0.6.

use super::hb3::Hb3;
use ha_base::ids::MediumId;
use ha_base::time::{Instant, Now};
use ha_heartbeat_model::{Action, Daemon, Event};

#[derive(Debug)]
pub enum Program {
    Ours(Box<Daemon>),
    Hb3(Box<Hb3>),
}

impl Program {
    pub fn handle(&mut self, now: Now, event: Event) -> Vec<Action> {
        match self {
            Self::Ours(daemon) => daemon.handle(now, event),
            Self::Hb3(hb3) => hb3.handle(now, event),
        }
    }

    pub fn receive(&mut self, now: Now, medium: MediumId, bytes: &[u8]) -> Vec<Action> {
        match self {
            Self::Ours(daemon) => daemon.receive(now, medium, bytes),
            Self::Hb3(hb3) => hb3.receive(now, medium, bytes),
        }
    }

    pub fn deadline(&self) -> Instant {
        match self {
            Self::Ours(daemon) => daemon.deadline(),
            Self::Hb3(hb3) => hb3.deadline(),
        }
    }

    pub fn is_active(&self) -> bool {
        match self {
            Self::Ours(daemon) => daemon.is_active(),
            Self::Hb3(hb3) => hb3.is_active(),
        }
    }

    pub fn ours(&self) -> Option<&Daemon> {
        match self {
            Self::Ours(daemon) => Some(daemon),
            Self::Hb3(_) => None,
        }
    }

    pub fn hb3(&self) -> Option<&Hb3> {
        match self {
            Self::Ours(_) => None,
            Self::Hb3(hb3) => Some(hb3),
        }
    }
}
