//! The cluster status as text and as data.
//!
//! * [`view`]: the state from which every format is printed;
//! * [`layout`]: the crm_mon layout of Pacemaker 1.1.7;
//! * [`summary`]: its sections for fail counts, operations, failed actions and attributes;
//! * [`modern`]: the layout of Pacemaker 2.1; [`choice`]: the selection of its sections and those of the XML;
//! * [`records`]: attributes, histories, failures, tickets and bans as XML;
//! * [`problems`]: the problems shown in heartbeat's status;
//! * [`needed_agents`]: what a node must have installed for a failover;
//! * [`split_brain`]: what two partitions have both started;
//! * [`why`]: why a resource is not running; [`states`]: its state in one word;
//! * [`json`]: the complete status as JSON; [`status_xml`]: as Pacemaker's XML;
//! * [`words`]: the names of exit statuses and roles.
//!
//! Pure: the inputs are the CIB, the time and a time formatter.

pub mod choice;
pub mod events;
pub mod json;
pub mod layout;
pub mod modern;
pub mod needed_agents;
pub mod problems;
pub mod records;
pub mod report;
pub mod split_brain;
pub mod states;
pub mod status_xml;
pub mod summary;
pub mod view;
pub mod warnings;
pub mod why;
pub mod words;
