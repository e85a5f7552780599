//! The part of the status that hb_vrrp reports, and the requests that it answers there.

use super::{Reported, Transition};
use crate::{json_structs, words};

words! {
    pub enum State {
        Init = "INIT",
        Backup = "BACKUP",
        Master = "MASTER",
        Fault = "FAULT",
    }
}

words! {
    /// What hb_standby, hb_takeover or hb_maintenance has done to an instance.
    pub enum Switch {
        None = "none",
        /// The master is waiting for another router to take over.
        Leaving = "leaving",
        Standby = "standby",
        Takeover = "takeover",
        /// The host is in a lasting standby, and takes nothing over.
        Maintenance = "maintenance",
    }
}

json_structs! {
    pub struct Instance {
        pub name: String,
        pub state: State,
        pub interface: String,
        pub id: u64,
        pub priority: u64,
        pub addresses: Vec<String>,
        /// The source address of the master that a backup is following.
        pub master: Option<String>,
        pub fault: Option<String>,
        /// Why adverts are being rejected.
        pub refused: Option<String>,
        /// The failing scripts that only lower the priority.
        pub failing: Vec<String>,
        /// The same for the tracked processes that have too few or too many instances.
        pub missing: Vec<String>,
        pub became_master: u64,
        /// The times that its master fell silent, or that it gave way because of a fault.
        pub failovers: u64,
        pub switch: Switch,
        /// The ID of the last request from hb_standby or hb_takeover, and why it has failed.
        pub request: u64,
        pub request_failure: Option<String>,
        /// Its sync group.
        pub group: Option<String>,
    }

    /// Everything except the instances.
    pub struct Daemon {
        /// False if it was killed or is suspended.
        pub running: bool,
        pub real_servers: Vec<RealServer>,
        pub reported: Vec<Reported>,
        pub transitions: Vec<Transition>,
    }

    pub struct RealServer {
        pub virtual_server: String,
        pub address: String,
        /// `None` until its first check has finished.
        pub up: Option<bool>,
        pub why: Option<String>,
        /// Whether its virtual server has quorum.
        pub quorum: bool,
    }
}

words! {
    pub enum Verb {
        Failback = "failback",
        Standby = "standby",
        Takeover = "takeover",
        /// These two begin and end a lasting standby of the whole host.
        Maintenance = "maintenance",
        Online = "online",
    }
}

/// A line in hb_vrrp's FIFO. The daemon answers in the status of the instance and of the rest of its sync group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Request {
    pub id: u64,
    pub verb: Verb,
    /// Whether only the answer is wanted.
    pub is_dry: bool,
    pub instance: String,
}

impl Request {
    pub fn line(&self) -> String {
        let mode = if self.is_dry { "try" } else { "do" };
        format!("{} {mode} {} {}\n", self.id, self.verb.as_str(), self.instance)
    }

    pub fn parse(line: &str) -> Option<Self> {
        let mut words = line.splitn(4, ' ');
        Some(Self {
            id: words.next()?.parse().ok()?,
            is_dry: words.next()? != "do",
            verb: Verb::parse(words.next()?)?,
            instance: words.next()?.to_owned(),
        })
    }
}
