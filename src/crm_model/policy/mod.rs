//! The policy engine: computes from a CIB where each resource belongs, and the ordered actions that get it there.
//!
//! * [`input`]: nodes, resources and constraints with their settings resolved;
//! * [`unpack`], `nodes`, `sets`, `constraints`: building the input from the CIB's configuration;
//! * [`properties`]: validation of cluster properties;
//! * [`rules`]: rules with expressions and dates;
//! * [`history`]: what is running where and what has failed, according to the status (`entry`: one history entry,
//!   `replay`: all entries in order, `failures`, `definition`: changed definitions);
//! * [`place`], `scores`, `wishes`, `clones`, `masters`: the node and role of each resource;
//! * `graph`, `steps`, `probes`, `monitors`, `orders`, `fencing`: all possible acts and their dependencies;
//! * [`plan`], `schedule`: the actions to execute, each with its prerequisites;
//! * `tickets`: resources that require a site ticket; `health`: node health scores; `capacity`: utilization;
//! * [`record`]: the status entries for an operation; `apply`: the status after a simulated plan;
//! * `migration`: live migration; [`migration_log`]: migrations that have not finished;
//! * [`locks`]: resources that wait for a node that was shut down;
//! * `containers`: resources that run inside another resource;
//! * `freeze`: restarts in a partition without quorum;
//! * [`resets`]: whether a failed stop resets a node under the quorum protocol;
//! * [`links`]: nodes without a working interface for a virtual IP;
//! * [`reasons`]: why a resource stays stopped;
//! * [`unsupported`]: unsupported features and their fallback behaviour;
//! * `managed`: unmanaged and blocked resources; `notify`: clone notifications;
//! * [`show`], [`summary`]: the input and the plan as text and JSON.
//!
//! Pure: the same CIB and time produce the same plan on every node and in `crm_simulate`.

pub mod ambiguity;
pub mod apply;
mod capacity;
mod clones;
mod constraints;
mod containers;
mod definition;
mod entry;
pub mod failures;
mod fencing;
mod freeze;
mod graph;
pub mod graph_xml;
mod health;
pub mod history;
pub mod index;
pub mod input;
pub mod links;
pub mod locks;
pub mod managed;
mod masters;
mod migration;
pub mod migration_log;
mod monitors;
pub mod nodes;
mod notify;
mod orders;
pub mod place;
pub mod plan;
mod probes;
pub mod properties;
pub mod reasons;
pub mod record;
pub(crate) mod references;
mod replay;
pub mod resets;
pub mod rules;
mod schedule;
mod scores;
mod sets;
pub mod show;
mod steps;
pub mod summary;
mod tickets;
pub mod unheard;
pub mod unpack;
pub mod unsupported;
mod wishes;

pub use constraints::pattern;
