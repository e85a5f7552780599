//! The crm tools, except for the shell.
//!
//! * [`changes`]: the effect of commands on a CIB, as edits (pure);
//! * [`client`]: read and write access to a cluster or a CIB [`mod@file`];
//! * [`local`]: the agents on this host; [`difference`]: crm_diff's patch format (pure);
//! * [`tool`]: option and error handling for all tools; [`output`]: text and XML output;
//! * [`mon`] is crm_mon, [`verify`] crm_verify, [`simulate`] crm_simulate, [`resource`] and the files `resource_*`
//!   crm_resource, [`admin`] cibadmin, [`attribute`] crm_attribute, crm_standby and crm_master, [`transient`]
//!   crm_failcount and attrd_updater, [`node`] crm_node and crmadmin, [`error`] crm_error, [`ticket`] crm_ticket,
//!   [`stonith`] stonith_admin, [`diff`] crm_diff, [`shadow`] crm_shadow, [`dates`] crm_rule and iso8601.
//!
//! A tool never waits for crmd longer than its stated timeout.

pub mod admin;
pub mod attribute;
pub mod changes;
pub mod client;
pub mod dates;
pub mod diff;
pub mod difference;
pub mod dlm_stonith;
pub mod error;
pub mod file;
pub mod local;
pub mod mon;
mod mon_agent;
mod mon_problems;
pub mod node;
mod options;
pub mod output;
pub mod report;
pub mod resource;
mod resource_agents;
mod resource_constraints;
mod resource_options;
mod resource_parameters;
mod resource_show;
pub mod shadow;
pub mod simulate;
pub mod stonith;
pub mod ticket;
pub mod tool;
pub mod transient;
pub mod verify;
