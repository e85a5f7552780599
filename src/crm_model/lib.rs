//! The pure part of the cluster resource manager. The programs that use it are in the crate `ha-crm`.
//!
//! * [`cib`]: the configuration and state of the cluster; [`acl`]: access control for it;
//! * [`membership`]: the partition, its DC, and replication of the CIB;
//! * [`policy`]: placement and ordered actions; [`transition`]: executing such a plan;
//! * [`agents`]: the calling conventions of agents; [`fencing`]: fencing levels and history; [`alerts`];
//! * [`controller`]: the state machine of crmd, which connects all of the above;
//! * [`language`]: the syntax of the crm shell; [`status`]: the output of crm_mon;
//! * [`protocol`]: the requests that tools send to crmd; [`storage`]: cluster file systems.

#![forbid(unsafe_code)]

pub mod acl;
pub mod agents;
pub mod alerts;
pub mod cib;
pub mod controller;
pub mod fencing;
pub mod language;
pub mod membership;
pub mod policy;
pub mod protection;
pub mod protocol;
pub mod status;
pub mod storage;
pub mod transition;
