//! Agent operation requests and their results.

use super::status::{DEGRADED, DEGRADED_MASTER};
use crate::cib::Element;
use crate::cib::document::digest;
use ha_base::time::{Duration, Wall};
use ha_scripts::agent::{Agent, Class};
use ha_scripts::status::{FAILED, FAILED_PROMOTED, NOT_INSTALLED, NOT_RUNNING, OK, PROMOTED};
use std::collections::BTreeMap;

/// The default operation timeout: 20 s, as in every version of Pacemaker.
pub const DEFAULT_TIMEOUT: Duration = Duration::from_secs(20);
/// The prefix of parameters that belong to the cluster rather than the agent.
pub const META: &str = "CRM_meta_";
/// Tells an agent which cluster variables it can rely on.
pub const FEATURES: &str = "crm_feature_set";

/// Adds an expired address again. The agent is called with `start`, but the history does not change.
pub const RESTORE: &str = "restore";

/// A request for one operation on one resource. With an interval, the operation recurs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LrmOrder {
    /// Chosen by the client and echoed in the first reply.
    pub id: u64,
    pub rsc: String,
    pub agent: Agent,
    /// `start`, `stop`, `monitor`, `promote`, `demote`, `notify`, …
    pub op: String,
    /// Zero for a one-shot operation.
    pub interval: Duration,
    /// Measured from the start of execution, not from the request. Zero means [`DEFAULT_TIMEOUT`].
    pub timeout: Duration,
    pub start_delay: Duration,
    /// The agent's parameters, variables such as `OCF_CHECK_LEVEL`, and cluster parameters (`CRM_meta_…`).
    pub params: BTreeMap<String, String>,
    /// `ACTION:TRANSITION:EXPECTED-RC:UUID`, echoed in every result.
    pub key: String,
}

impl LrmOrder {
    pub fn limit(&self) -> Duration {
        if self.timeout.is_zero() {
            DEFAULT_TIMEOUT
        } else {
            self.timeout
        }
    }

    /// Whether this is a probe: a one-shot monitor that detects the resource's state.
    pub fn is_probe(&self) -> bool {
        self.op == "monitor" && self.interval.is_zero()
    }

    /// Whether the history entry of this operation lists the parameters whose change requires a restart.
    pub fn records_restart_parameters(&self) -> bool {
        let changes_role = ["promote", "demote"].contains(&&*self.op);
        self.agent.class == Class::Ocf && (changes_role || identifies_instance(&self.op, self.interval))
    }

    /// The parameter digest recorded in the history. See [`digest_of`].
    pub fn digest(&self) -> String {
        let own = self.params.iter().filter(|(n, _)| is_own(n));
        let mut all: BTreeMap<&str, String> = own.map(|(n, v)| (n.as_str(), v.clone())).collect();
        if !self.interval.is_zero() {
            // A fence device may run with another timeout than the operation's.
            let configured = self.params.get("CRM_meta_timeout").cloned();
            all.insert(
                "CRM_meta_timeout",
                configured.unwrap_or_else(|| self.limit().as_millis().to_string()),
            );
        }
        digest_of(all.iter().map(|(n, v)| (*n, v.as_str())))
    }

    /// The digest of the parameters whose change requires a restart.
    pub fn restart_digest(&self, names: &[String]) -> String {
        let kept = self.params.iter().filter(|(n, _)| names.contains(n));
        digest_of(kept.map(|(n, v)| (n.as_str(), v.as_str())))
    }
}

/// The agent's own parameters.
pub fn own(params: &BTreeMap<String, String>) -> BTreeMap<String, String> {
    let own = params.iter().filter(|(name, _)| is_own(name));
    own.map(|(n, v)| (n.clone(), v.clone())).collect()
}

/// Whether the operation ends the role that the resource's monitors expect.
pub fn ends_monitors(op: &str) -> bool {
    ["stop", "migrate_to", "promote", "demote"].contains(&op)
}

/// Whether the instance counts as a master after this result of a one-shot operation.
pub fn shows_master(op: &str, rc: i32) -> bool {
    op == "promote" || rc == PROMOTED || rc == FAILED_PROMOTED
}

/// Gives a failed reload the exit status that a probe would have, so that it shows what is still running.
pub fn restate_failed_reload(rc: &mut i32, reason: &mut String, is_master: bool) {
    let restated = match *rc {
        NOT_RUNNING => NOT_RUNNING,
        _ if is_master => FAILED_PROMOTED,
        // From a probe, this would mean that the resource has stopped.
        NOT_INSTALLED => FAILED,
        unchanged => unchanged,
    };
    if restated != *rc && reason.is_empty() {
        *reason = format!("its reload ended with status {rc}");
    }
    *rc = restated;
}

/// Whether the instance may be a master after this result of a one-shot operation: a demotion has failed, or a probe has not
/// found out its state.
pub fn leaves_role_open(op: &str, rc: i32) -> bool {
    let states = [
        OK,
        NOT_INSTALLED,
        NOT_RUNNING,
        PROMOTED,
        FAILED_PROMOTED,
        DEGRADED,
        DEGRADED_MASTER,
    ];
    (op == "demote" && rc != OK) || (op == "monitor" && !states.contains(&rc))
}

/// Whether the operation's parameters are those of the running instance from now on. Other operations can carry a
/// configuration that has not taken effect yet.
pub fn identifies_instance(op: &str, interval: Duration) -> bool {
    ["start", "migrate_from", "reload", "reload-agent", "monitor"].contains(&op) && interval.is_zero()
}

/// The source and target nodes in the parameters of a migration.
pub fn route(params: &BTreeMap<String, String>) -> Option<(String, String)> {
    let of = |name: &str| params.get(&format!("{META}migrate_{name}")).cloned();
    Some((of("source")?, of("target")?))
}

/// Whether the parameter belongs to the agent rather than the cluster.
pub fn is_own(name: &str) -> bool {
    !name.starts_with(META) && name != FEATURES
}

/// The digest of parameters sorted by name, as Pacemaker 2.1.5 records it in the operation history.
pub fn digest_of<'a>(sorted: impl Iterator<Item = (&'a str, &'a str)>) -> String {
    let mut element = Element::new("parameters");
    for (name, value) in sorted {
        element.set(name, value);
    }
    digest(&element)
}

/// The execution status of an operation: `op-status` in the history.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Status {
    /// Not finished yet.
    Pending,
    /// The agent ran to completion, so its exit code is valid.
    Done,
    Cancelled,
    TimedOut,
    /// The agent or the host does not support the operation.
    NotSupported,
    Failed,
    /// Do not retry on this node.
    Hard,
    /// Do not retry on any node.
    Fatal,
    NotInstalled,
}

impl Status {
    const ALL: [Self; 9] = [
        Self::Pending,
        Self::Done,
        Self::Cancelled,
        Self::TimedOut,
        Self::NotSupported,
        Self::Failed,
        Self::Hard,
        Self::Fatal,
        Self::NotInstalled,
    ];

    pub fn code(self) -> i32 {
        match self {
            Self::Pending => -1,
            Self::Done => 0,
            Self::Cancelled => 1,
            Self::TimedOut => 2,
            Self::NotSupported => 3,
            Self::Failed => 4,
            Self::Hard => 5,
            Self::Fatal => 6,
            Self::NotInstalled => 7,
        }
    }

    pub fn from_code(code: i32) -> Option<Self> {
        Self::ALL.into_iter().find(|s| s.code() == code)
    }
}

/// The result of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finished {
    pub rsc: String,
    pub op: String,
    pub interval: Duration,
    /// Increases with every operation of this lrmd.
    pub call_id: u64,
    pub rc: i32,
    pub status: Status,
    pub exec_time: Duration,
    pub queue_time: Duration,
    /// When this result first occurred.
    pub rc_change: Wall,
    /// The tail of the output, at most 4 KiB.
    pub output: String,
    /// The agent's exit reason, or why it could not be executed. Otherwise empty.
    pub reason: String,
    pub key: String,
    pub digest: String,
    /// The space-delimited names and the digest of the parameters whose change requires a restart. Present only if the
    /// agent can reload the others.
    pub restart: Option<(String, String)>,
    /// The source and target nodes of a migration.
    pub moved: Option<(String, String)>,
}

/// lrmd's complete state of a resource, for a crmd that has just connected.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Known {
    pub rsc: String,
    pub agent: Agent,
    /// The latest one-shot result, the latest failure, and the latest result of each active recurring operation. A
    /// failure that is also the latest result appears once. A demotion is followed by the result that preceded it,
    /// and so is a failed stop if that result [leaves the role open](leaves_role_open).
    pub history: Vec<Finished>,
    /// Operations that were requested and have not finished.
    pub pending: Vec<Pending>,
    /// The agent's own parameters from the latest start, reload or probe. The resource must be stopped with these,
    /// even if the configuration has changed.
    pub params: Option<BTreeMap<String, String>>,
}

/// An accepted operation that has not finished.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pending {
    pub op: String,
    pub interval: Duration,
    pub call_id: u64,
    pub key: String,
    pub digest: String,
    /// The source and target nodes of a migration.
    pub moved: Option<(String, String)>,
}

impl Pending {
    pub fn changes_state(&self) -> bool {
        !["monitor", "status", "notify"].contains(&&*self.op)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_reload_hides_neither_the_resource_nor_its_role() {
        // the agent's exit status, master, recorded status
        for (rc, is_master, expected) in [(1, false, 1), (5, false, 1), (2, true, 9), (5, true, 9), (7, true, 7)] {
            let mut restated = rc;
            let mut reason = String::new();
            restate_failed_reload(&mut restated, &mut reason, is_master);
            assert_eq!((restated, reason.is_empty()), (expected, rc == expected), "{rc}");
        }
    }

    #[test]
    fn every_error_of_a_probe_leaves_the_role_open() {
        let open = |op| Vec::from_iter((0..=9).chain([190, 191]).filter(|rc| leaves_role_open(op, *rc)));
        assert_eq!(open("monitor"), [1, 2, 3, 4, 6]);
        assert_eq!(open("start"), []);
    }

    fn order(op: &str, interval: u64, params: &[(&str, &str)]) -> LrmOrder {
        LrmOrder {
            id: 1,
            rsc: "a".into(),
            agent: "ocf:heartbeat:IPaddr2".parse().unwrap(),
            op: op.into(),
            interval: Duration::from_millis(interval),
            timeout: Duration::from_secs(30),
            start_delay: Duration::ZERO,
            params: params.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect(),
            key: String::new(),
        }
    }

    /// The expected digests come from Pacemaker 2.1.5.
    #[test]
    fn digests_omit_the_clusters_own_parameters() {
        let ip: &[_] = &[("ip", "192.168.56.100"), ("cidr_netmask", "24")];
        let meta: &[_] = &[("CRM_meta_on_node", "n1"), ("crm_feature_set", "3.16.1")];
        #[rustfmt::skip]
        let table = [
            (order("start",   0,      &[]),                     "f2317cad3d54cec5d7d7aa7d0bf35cf8"),
            (order("start",   0,      meta),                    "f2317cad3d54cec5d7d7aa7d0bf35cf8"),
            (order("monitor", 10_000, &[]),                     "02a5bcf940fc8d3239701acb11438d6a"),
            (order("monitor", 10_000, meta),                    "02a5bcf940fc8d3239701acb11438d6a"),
            (order("start",   0,      ip),                      "29190ca344de3911c6bca396a8bc055b"),
            (order("start",   0,      &[ip, meta].concat()),    "29190ca344de3911c6bca396a8bc055b"),
        ];
        for (order, digest) in table {
            assert_eq!(order.digest(), digest, "{order:?}");
        }
        let start = order("start", 0, &[("state", "/x"), ("fake", "y")]);
        assert_eq!(start.restart_digest(&[]), "f2317cad3d54cec5d7d7aa7d0bf35cf8");
        let only = order("start", 0, &[("state", "/x")]);
        assert_eq!(start.restart_digest(&["state".into()]), only.digest());
    }

    #[test]
    fn codes_of_status() {
        for code in -3..12 {
            assert_eq!(
                Status::from_code(code).map(Status::code),
                (-1..=7).contains(&code).then_some(code)
            );
        }
        let mut never = order("start", 0, &[]);
        never.timeout = Duration::ZERO;
        assert_eq!(never.limit(), DEFAULT_TIMEOUT);
    }
}
