//! The messages between the master and the core, the heir and the client launcher. Each message is one packet on a
//! socket pair. [`record!`] generates the type, writer and reader from one definition.

use crate::ClientReport;
use crate::groups::inspection::Inspection;
use crate::groups::lease::{Found, Leased};
use crate::groups::lookout::AddressEvent;
use crate::groups::service_files;
use crate::groups::task::Task;
use crate::messaging::Table;
use crate::messaging::quorum::WatchdogState;
use crate::supervisor::{Checkpoint, Circumstances, Configuration};
use ha_base::ids::{Generation, JobId, MediumId, ResourceName};
use ha_base::raised::Row;
use ha_base::record;
use ha_scripts::job::Outcome;
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

record! {
    /// From the master to the core.
    pub enum ToCore {
        Begin { checkpoint: Box<Checkpoint>, circumstances: Circumstances },
        /// The file descriptor accompanies the message.
        Opened {
            medium: MediumId,
            /// The [`ha_conf::MediumSpec::whole`] of the opened medium. ha.cf may be reloaded during a name lookup,
            /// which can renumber the media.
            what: String,
            to: Option<SocketAddr>,
        },
        NotOpened { medium: MediumId, what: String, why: String },
        /// A script or STONITH device from [`ToMaster::Do`] has finished.
        Ended { job: JobId, outcome: Outcome },
        Reload { configuration: Configuration, has_lease_filter: bool },
        Stop,
        Debug { more: bool },
        /// The state of the `respawn` clients.
        Clients { clients: Vec<ClientReport> },
        /// Unwritable files and full disks, one sentence each.
        FileFaults { faults: Vec<String> },
        /// The configuration files that have been edited since they were loaded, and the parts of a
        /// [`crate::EditedFile`].
        Edited { files: Vec<String>, haresources: Option<String>, reloads: u64, changes_quorum: bool, mounted: Vec<ResourceName> },
        Inspected { inspection: Inspection },
        ServiceFiles { entries: Vec<service_files::Entry>, number: u64 },
        /// The problems that are known only from the log.
        Logged { rows: Vec<Row> },
        /// The message types that have a script in rc.d.
        Scripts { types: Vec<String> },
        /// The groups whose standby checks have not run yet.
        Unchecked { groups: Vec<ResourceName> },
        /// The device accompanies the message. A message without a descriptor releases the watchdog.
        Watchdog,
        WatchdogIs { state: WatchdogState },
        /// The answer to [`ToMaster::Store`], once that text is on disk.
        Stored { agreement: String },
        /// The answer to [`ToMaster::LookUpWitness`].
        WitnessAt { host: String, address: IpAddr },
        /// The leave marker is on disk.
        Marked,
        /// The reply to [`Task::Renew`]. It is not sent if the kernel rejected the renewal.
        Renewed { number: u64, found: Vec<(Leased, Found)> },
        /// The answer to [`ToMaster::NeedGeneration`].
        Generation { generation: Generation },
        /// A report from the lookout process.
        Observed { seen: AddressEvent },
        /// Tells the core to exit, after [`ToMaster::Released`].
        End,
        /// The reply to [`Task::Ping`].
        Pong,
    }
}

record! {
    /// From the master to the heir: the descriptors that it keeps open. Everything else is in the checkpoint.
    pub enum ToHeir {
        /// As [`ToCore::Watchdog`]. While a copy is open, the death of a process does not close the device.
        Watchdog,
        /// The read end of a script's output accompanies the message. While it is open, a service that has inherited
        /// the write end can write.
        Output { title: String },
    }
}

record! {
    /// From the core to the master.
    pub enum ToMaster {
        /// The daemon is running. Reports how many media work, and why the others do not.
        Ready { working: usize, broken: Vec<String> },
        Open { medium: MediumId },
        /// Work for the groups of this node.
        Do { task: Task },
        /// A client that requested a signal has new output. See `ipc::server::Wake`.
        Wake { pair: String, pid: u32, signal: u8 },
        /// The state as JSON, for the status file.
        Status { text: String },
        /// The node is active, so clients may start.
        Active,
        /// The text fields of a message that has a script in rc.d.
        Notice { kind: String, fields: Vec<(String, String)> },
        /// A clean shutdown has released everything. Heartbeats continue until [`ToCore::End`].
        Released,
        Nodes { table: Table },
        /// A peer has already seen this generation.
        NeedGeneration { above: Generation },
        LookUpWitness,
        /// Store or remove the leave marker.
        Mark { is_marked: bool },
        /// Store or remove the reason for self-fencing.
        Explain { reason: Option<String> },
        /// Store the quorum settings that are in force, or remove them if the text is empty.
        Store { agreement: String },
        /// Self-fencing has not stopped the resources in time.
        Reset,
        Stopped,
    }
}

record! {
    /// From the master to the client launcher.
    pub struct ClientLaunch {
        pub user: String,
        pub program: PathBuf,
        /// The shell command that follows `exec`.
        pub command: String,
        pub env: Vec<(String, String)>,
    }
}

#[cfg(test)]
mod tests;
