//! The input events and output actions of the daemon's state machine.

use crate::groups::Task;
use crate::groups::inspection::Inspection;
use crate::groups::lease::{Found, Leased};
use crate::groups::lookout::AddressEvent;
use crate::groups::service_files;
use crate::messaging::quorum::agreement::Agreement;
use crate::messaging::quorum::{QuorumAction, WatchdogState};
use crate::messaging::{Packet, Table};
use ha_base::auth::Keyring;
use ha_base::ids::{ClientId, Generation, JobId, MediumId, ResourceName};
use ha_base::msg::Message;
use ha_base::msg::request::Identity;
use ha_base::raised::Row;
use ha_base::record;
use ha_base::status::ProgramState;
use ha_conf::{HaCf, Haresources};
use ha_scripts::job::Outcome;
use std::sync::Arc;

/// A haresources on disk that could be loaded by itself.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EditedFile {
    pub haresources: Haresources,
    /// The number of reloads that have asked for it.
    pub reloads: u64,
    /// The nodes would have to agree on other quorum settings.
    pub changes_quorum: bool,
    /// Its file systems that were mounted on this node when it was read.
    pub mounted: Vec<ResourceName>,
}

#[derive(Clone, Debug)]
pub enum Event {
    /// A raw datagram, or one message from a serial line.
    Received {
        medium: MediumId,
        bytes: Vec<u8>,
    },
    /// A medium cannot be opened, read or written.
    MediumBroken {
        medium: MediumId,
        why: String,
    },
    MediumRestored {
        medium: MediumId,
    },
    /// From the command FIFO: scripts, hb_standby, hb_takeover.
    Local {
        message: Message,
    },
    JobEnded {
        job: JobId,
        outcome: Outcome,
    },
    /// The result of a [`Task::Renew`]. It also answers all renewals with lower numbers.
    Renewed {
        number: u64,
        found: Vec<(Leased, Found)>,
    },
    /// The reply to a [`Task::Ping`].
    Pong,
    /// A report from the lookout process.
    Observed {
        seen: AddressEvent,
    },
    /// A client's message, including its sign-on.
    Request {
        client: ClientId,
        who: Identity,
        message: Message,
    },
    /// `why` uses the API's terms: `EOF`, `badclient`, …
    ClientGone {
        client: ClientId,
        why: &'static str,
    },
    /// The line of /proc/loadavg, for the `ld` field.
    Load {
        line: String,
    },
    /// The files were reloaded and are valid.
    Reload {
        cf: Box<HaCf>,
        haresources: Haresources,
        keys: Keyring,
    },
    /// The state of the `respawn` clients.
    Programs {
        clients: Vec<ClientReport>,
    },
    /// Unwritable files and full disks, one sentence each.
    FileFaults {
        faults: Vec<String>,
    },
    /// The configuration files that have been edited since they were loaded.
    Edited {
        files: Vec<String>,
        haresources: Option<EditedFile>,
    },
    Inspected {
        inspection: Inspection,
    },
    /// The digests of the services' configuration files.
    ServiceFiles {
        entries: Vec<service_files::Entry>,
        /// That of the last [`crate::groups::Task::Compare`] before they were read.
        number: u64,
    },
    /// The problems that are known only from the log.
    Logged {
        rows: Vec<Row>,
    },
    /// The message types that have a script in rc.d.
    Scripts {
        types: Vec<String>,
    },
    /// The answer to [`Action::NeedGeneration`].
    Generation {
        generation: Generation,
    },
    FromWitness {
        bytes: Vec<u8>,
    },
    Watchdog {
        state: WatchdogState,
    },
    /// This is on disk.
    Stored {
        agreement: Option<Box<Agreement>>,
    },
    /// All resources and client programs have stopped. See [`crate::Daemon::has_left`].
    Leave,
    /// The leave marker is on disk.
    Marked,
    /// SIGTERM: release everything, notify the peers, and exit.
    Stop,
    /// The sockets have been drained after a stall. See [`Daemon::must_catch_up`].
    CaughtUp,
    /// `Daemon::deadline()` has been reached. An early or repeated event does nothing.
    Timer,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// One whole message on one medium.
    Send {
        medium: MediumId,
        bytes: Arc<[u8]>,
    },
    /// For the master process.
    Do(Task),
    Quorum(QuorumAction),
    /// To a client.
    Reply {
        client: ClientId,
        message: Message,
    },
    /// Send this signal to the client after each message, or none if 0.
    Signal {
        client: ClientId,
        pid: u32,
        signal: u8,
    },
    /// Disconnect the client after sending its replies.
    DropClient {
        client: ClientId,
    },
    /// The node tables to save.
    RememberNodes {
        table: Table,
    },
    /// A peer has already seen this generation, so this node needs a higher one.
    NeedGeneration {
        above: Generation,
    },
    /// A reload may have added or removed media. Open and close them to match the new ha.cf.
    MediaChanged,
    /// A message or a change that rc.d has a script for.
    Notice {
        message: Message,
    },
    /// The clean shutdown is complete, and the process may exit.
    Stopped,
}

impl From<Packet> for Action {
    fn from(Packet { medium, bytes }: Packet) -> Self {
        Self::Send { medium, bytes }
    }
}

record! {
    /// A `respawn` or `failfast` client, as reported by the master.
    pub struct ClientReport {
        pub user: String,
        /// Program and arguments as in ha.cf.
        pub command: String,
        pub failfast: bool,
        pub state: ProgramState,
        /// 0 when there is no process.
        pub pid: u32,
        /// When it entered this state.
        pub since: ha_base::time::Instant,
        pub restarts: u64,
        /// How it exited, or why it could not be started.
        pub last: String,
    }
}
