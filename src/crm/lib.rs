//! The cluster resource manager: one cluster-wide document, and the actions that it implies on every node.
//!
//! * [`cib`]: the document; [`policy`]: planning actions; [`transition`]: executing them; [`membership`]: members and DC;
//! * [`controller`]: the decisions of crmd; [`agents`]: how agents are called; [`fencing`]: what was fenced;
//! * [`crmd`], [`lrmd`]: the two programs on every node; [`corosync`]: the node list for programs that expect corosync;
//! * [`protocol`]: messages between tools and crmd (pure); [`tools`]: crm_mon, crm_resource and related commands;
//! * [`mod@shell`]: the program crm; [`language`]: what its lines mean; [`status`]: the cluster as crm_mon shows it.
//!
//! The pure modules are re-exported from `ha-crm-model`. crmd and lrmd are ordinary clients of the heartbeat daemon.
//!
//! # From `crm configure` to an agent on another node
//!
//! Node1 is where you type, node2 is the DC, node3 gets the resource.
//!
//! 1. **node1, `crm`.** [`mod@shell`] (`configure.rs`) reads the line, [`language`] turns it into XML and checks it.
//!    `commit` sends the edits as a request of [`protocol`], over the connection in [`tools`] (`client.rs`).
//! 2. **node1, crmd.** `crmd/tool_server.rs` reads the request and passes it to the [`controller`], whose `changes.rs`
//!    submits it to [`membership`]. `membership/submit.rs` sends it to the DC and repeats it until it is answered.
//! 3. **node2, crmd.** `membership/dc.rs` applies the change to its [`cib`], gives it a number and sends it to all
//!    members as a commit. Every member applies it (`membership/member.rs`), has it written (`crmd/disk.rs`,
//!    `crmd/store.rs`) and acknowledges it. After the last acknowledgement the DC answers, and `commit` ends on node1.
//! 4. **node2, crmd.** `controller/watch.rs` sees the change and `controller/dc.rs` plans: [`policy`] is a function
//!    from the CIB to actions and their order. [`transition`] hands out those that wait for nothing, and
//!    `controller/planning.rs` sends each to its node.
//! 5. **node3, crmd.** `controller/local_executor.rs` receives `start` and hands it to lrmd ([`lrmd::client`]).
//! 6. **node3, lrmd.** [`agents`] (`executor.rs`) lets one operation of a resource run at a time; `lrmd/calls.rs`
//!    starts the agent's script through the crate `ha-scripts`.
//! 7. **And back.** The exit code becomes a line of node3's history in the CIB, by steps 2 and 3. The DC
//!    sees the line, and the transition sends out what waited for it. [`status`] shows the same line in
//!    `crm_mon`.
//!
//! To debug a resource that does not start, follow the same order: `crm configure show` (1 to 3), `crm_simulate -L`
//! (4), the log of the node that has it (5 to 7).

#![forbid(unsafe_code)]

pub mod corosync;
pub mod crmd;
pub mod lrmd;
pub mod shell;
mod storage;
pub mod tools;

pub use ha_crm_model::{
    acl, agents, cib, controller, fencing, language, membership, policy, protocol, status, transition,
};
