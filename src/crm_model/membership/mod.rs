//! Consensus among the nodes of a crm on the membership, the coordinator (DC) and the CIB.
//!
//! * `partition`: splits the connectivity graph into fully connected sets;
//! * `nodes`: every node broadcasts which nodes it receives from, and relays the others' reports; a set becomes a view
//!   when all its members propose the same list and number (`state_fields` parses these broadcasts);
//! * `quorum`: whether a view has quorum; `down_nodes`: the absent nodes that are known to run nothing;
//! * `outsiders`: nodes that are reachable but outside the view;
//! * `candidate_cib`: chooses which member's CIB becomes the cluster's;
//! * `change`: a CIB change, and the list of recent changes that prevents duplicates;
//! * `mark`: the point up to which a partition with quorum has committed a node's CIB;
//! * `node_state`: the DC's entries about the nodes; `own_facts`: what a client's change cannot alter;
//! * `dc`: the DC's role; `member`: the role of every member, including the DC;
//! * `submit`: this node's unanswered changes; `fragments`: texts that are too long for one message;
//! * `machine`: the state machine, whose events and actions are defined in `types`.
//!
//! Pure. Messages may be lost, duplicated or delayed, so essential ones are resent until they are answered. The module
//! guarantees that:
//!
//! * the members of a view can reach each other in both directions, and a node is in one view at a time;
//! * views are stable as long as nothing changes;
//! * a change is answered once every member has it (on disk, for a configuration change), and is never applied twice;
//! * a change that was answered in a partition with quorum is present in every later partition with quorum.
//!
//! The last guarantee holds because any two partitions with quorum share a node. That node has kept what it
//! acknowledged, and its [`Mark`] is higher than that of any CIB without the change, regardless of their versions.
//! Of two nodes, a lone one commits with quorum only while its peer is down. That peer then waits for it, unless an
//! administrator intervenes.

mod candidate_cib;
mod change;
mod dc;
mod down_nodes;
mod fragments;
mod machine;
mod mark;
mod member;
mod node_state;
mod nodes;
mod outsiders;
pub(crate) mod own_facts;
mod partition;
mod quorum;
mod state_fields;
mod submit;
mod types;

pub use machine::Membership;
pub use mark::Mark;
pub use quorum::TwoNodeRule;
pub use types::{Action, Committed, Configured, Event, Lost, Refused, Settings, View};

#[cfg(test)]
mod tests;
