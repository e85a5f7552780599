//! The part of the status that hb_vrrp reports.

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
    /// What hb_standby or hb_takeover has done to an instance.
    pub enum Switch {
        None = "none",
        /// The master is waiting for another router to take over.
        Leaving = "leaving",
        Standby = "standby",
        Takeover = "takeover",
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
        pub became_master: u64,
        pub switch: Switch,
        /// The ID of the last request from hb_standby or hb_takeover, and why it has failed.
        pub request: u64,
        pub request_failure: Option<String>,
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
