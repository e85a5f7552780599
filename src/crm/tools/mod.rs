//! The tools of the crm, but for the shell.
//!
//! * [`changes`]: what the commands do to a CIB, as edits (pure);
//! * [`client`]: a cluster, or a [`mod@file`] with a CIB, for a tool to look at and to change;
//! * [`local`]: the agents of this machine; [`difference`]: what crm_diff writes (pure);
//! * [`tool`]: what all tools have in common; [`mon`] is crm_mon, [`verify`] crm_verify, [`resource`] crm_resource
//!   (`resource_options`: its words, `resource_show`: what it only shows),
//!   [`admin`] cibadmin, [`attribute`] crm_attribute and crm_standby, [`transient`] crm_failcount, crm_master and
//!   attrd_updater, [`node`] crm_node, crmadmin and crm_error, [`ticket`] crm_ticket, [`stonith`]
//!   stonith_admin.
//!
//! Promises that a tool waits for crmd only as long as it says.

pub mod admin;
pub mod attribute;
pub mod changes;
pub mod client;
pub mod difference;
pub mod file;
pub mod local;
pub mod mon;
mod mon_problems;
pub mod node;
pub mod resource;
mod resource_options;
mod resource_show;
pub mod stonith;
pub mod ticket;
pub mod tool;
pub mod transient;
pub mod verify;
