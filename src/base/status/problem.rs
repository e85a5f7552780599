//! A problem is one fact about the current state. Its key identifies it for as long as it lasts, whatever its text says.
//!
//! Every view shows the list in [`super::Status::problems`]. A component that finds a problem itself creates a
//! [`Problem`] too, and passes it on as a [`Notice`] or, from another process, as a [`Reported`].

use crate::{json_structs, text, words};
use std::fmt::Display;

words! {
    /// Ordered with the worst first.
    pub enum Severity {
        /// A service is down, or would be after one more fault.
        Bad = "bad",
        /// Needs attention during working hours.
        Warning = "warning",
    }
}

words! {
    /// What a problem is about.
    pub enum ProblemKind {
        Other = "other",
        /// Raised by a log record.
        Logged = "logged",
        ServiceDown = "service_down",
        /// It is not running on a reachable node, but may be running on another.
        ServiceUnknown = "service_unknown",
        ServiceFailing = "service_failing",
        /// The interface of its address is down, or has no carrier.
        ServiceUnreachable = "service_unreachable",
        ServiceDuplicated = "service_duplicated",
        ServiceBlocked = "service_blocked",
        ServiceInTransition = "service_in_transition",
        /// A failure that has not been cleared, of a service that may be running again.
        RecordedFailure = "recorded_failure",
        NotReady = "not_ready",
        /// A new check of a group on this node has no result yet.
        CheckPending = "check_pending",
        /// A new check fails, and has never passed.
        CheckRejected = "check_rejected",
        /// A hook of hb_notify fails.
        Notification = "notification",
        NoQuorum = "no_quorum",
        /// The protection of `witness` or `quorum on` is reduced or not in force.
        Protection = "protection",
        /// One that has not been acknowledged.
        SplitBrain = "split_brain",
        /// A node in standby, or a paused service.
        Maintenance = "maintenance",
        /// It was shut down cleanly.
        NodeStopped = "node_stopped",
        NodeDead = "node_dead",
        Node = "node",
        Fencing = "fencing",
        Network = "network",
        Program = "program",
        Disk = "disk",
        /// A DRBD resource is not mirrored.
        Replication = "replication",
        Resynchronization = "resynchronization",
        Configuration = "configuration",
        VrrpStopped = "vrrp_stopped",
        VrrpFault = "vrrp_fault",
        VrrpNoMaster = "vrrp_no_master",
        VrrpAdverts = "vrrp_adverts",
        VrrpSwitched = "vrrp_switched",
        RealServer = "real_server",
    }
}

impl ProblemKind {
    /// Whether clients are not being served.
    pub fn is_outage(self) -> bool {
        matches!(
            self,
            Self::ServiceDown
                | Self::ServiceUnknown
                | Self::ServiceFailing
                | Self::ServiceUnreachable
                | Self::ServiceBlocked
                | Self::ServiceInTransition
        )
    }

    /// The first part of a key. Kinds that are stages of one condition share it.
    fn condition(self) -> &'static str {
        match self {
            _ if self.is_outage() => "outage",
            Self::Resynchronization => Self::Replication.as_str(),
            Self::CheckPending | Self::CheckRejected => Self::Configuration.as_str(),
            _ => self.as_str(),
        }
    }
}

json_structs! {
    pub struct Problem {
        pub severity: Severity,
        /// The detail, followed by the remedy.
        pub text: String,
        pub since_ms: Option<u64>,
        pub kind: ProblemKind,
        /// `CONDITION:NODE:OBJECT`
        pub key: String,
        /// Tells the problems of one kind and node apart.
        pub object: String,
        /// The node that has the problem, and without which its end cannot be observed.
        pub node: Option<String>,
        /// Only the owner of this group can observe the problem.
        pub group: Option<String>,
        pub remedy: Option<String>,
        /// No planned work explains it.
        pub urgent: bool,
    }

    /// A problem that a client program or the log reports.
    pub struct Reported {
        pub client: String,
        pub text: String,
        pub bad: bool,
        pub since: Option<u64>,
        pub kind: ProblemKind,
        pub object: String,
        pub node: Option<String>,
        pub group: Option<String>,
        pub remedy: Option<String>,
        pub urgent: bool,
    }

    /// A problem that the daemon has found in its environment.
    pub struct Notice {
        pub text: String,
        pub bad: bool,
        pub since_ms: Option<u64>,
        pub kind: ProblemKind,
        pub object: String,
        pub node: Option<String>,
        pub remedy: Option<String>,
    }
}

impl Problem {
    /// The object of the problem that stands for those that do not fit into a report.
    pub const OMITTED: &str = "omitted problems";

    pub fn new(is_bad: bool, kind: ProblemKind, object: impl Display, detail: impl Into<String>) -> Self {
        let problem = Self {
            severity: if is_bad { Severity::Bad } else { Severity::Warning },
            text: detail.into(),
            kind,
            object: object.to_string(),
            ..Self::default()
        };
        problem.with_key()
    }

    pub fn bad(kind: ProblemKind, object: impl Display, detail: impl Into<String>) -> Self {
        Self::new(true, kind, object, detail)
    }

    /// A peer runs a version from which no rolling upgrade is supported.
    pub fn outdated(node: &str) -> Self {
        let text = format!("node {node} runs a version older than 0.5.0, which cannot share a cluster with this one");
        let problem = Self::bad(ProblemKind::Configuration, "version", text).on(node);
        problem.remedy("stop heartbeat there, upgrade it, and start it again; see hb_upgrade(7)")
    }

    pub fn warning(kind: ProblemKind, object: impl Display, detail: impl Into<String>) -> Self {
        Self::new(false, kind, object, detail)
    }

    /// A warning about a setting. It has no name of its own, but its text follows from the configuration alone.
    pub fn of_setting(text: String) -> Self {
        Self::warning(ProblemKind::Configuration, text::digest(&text), text)
    }

    fn with_key(mut self) -> Self {
        let node = self.node.as_deref().unwrap_or_default();
        self.key = format!("{}:{node}:{}", self.kind.condition(), self.object);
        self
    }

    #[must_use]
    pub fn on(mut self, node: impl Display) -> Self {
        self.node = Some(node.to_string().to_ascii_lowercase());
        self.with_key()
    }

    #[must_use]
    pub fn of_group(mut self, key: impl Display) -> Self {
        self.group = Some(key.to_string());
        self
    }

    #[must_use]
    pub fn since(mut self, milliseconds: impl Into<Option<u64>>) -> Self {
        self.since_ms = milliseconds.into();
        self
    }

    #[must_use]
    pub fn remedy(mut self, remedy: impl Display) -> Self {
        self.text += &format!("; {remedy}");
        self.remedy = Some(remedy.to_string());
        self
    }

    #[must_use]
    pub fn urgent(mut self) -> Self {
        self.urgent = true;
        self
    }

    pub fn notice(self) -> Notice {
        Notice {
            text: self.text,
            bad: self.severity == Severity::Bad,
            since_ms: self.since_ms,
            kind: self.kind,
            object: self.object,
            node: self.node,
            remedy: self.remedy,
        }
    }

    /// `since` is in seconds since 1970. heartbeat fills in the name of its client.
    pub fn reported(self, since: Option<u64>) -> Reported {
        Reported {
            client: String::new(),
            text: self.text,
            bad: self.severity == Severity::Bad,
            since,
            kind: self.kind,
            object: self.object,
            node: self.node,
            group: self.group,
            urgent: self.urgent,
            remedy: self.remedy,
        }
    }
}
