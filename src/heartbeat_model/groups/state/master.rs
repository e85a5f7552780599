//! Whether the master process can run scripts.
//!
//! The core keeps sending heartbeats while its master is blocked, so the peers cannot tell. It therefore pings the master
//! once per deadtime, and before it answers a peer that may give it a family. While a reply is overdue, this node is barred
//! from every group that it does not hold. [`crate::groups::protection::lease`] decides what becomes of those that it holds.

use super::cluster::Cluster;
use super::place::HEARD_WITHIN;
use super::readiness::{self, Cause};
use super::task::Task;
use ha_base::time::{Duration, Instant};

#[derive(Debug, Default)]
pub(crate) struct Master {
    next_ping: Instant,
    /// When the first of the unanswered pings was sent.
    awaited_since: Option<Instant>,
    is_overdue: bool,
    /// A peer is waiting for our report.
    pub owes_report: bool,
}

/// How long the master has to reply. Unlike a heartbeat, its work needs the kernel's RTNL lock, which any process that
/// configures the network may hold. The limit therefore does not follow a very short deadtime.
pub(crate) fn reply_limit(deadtime: Duration) -> Duration {
    deadtime.max(Duration::from_secs(2))
}

pub(crate) fn ping(cluster: &mut Cluster) {
    let now = cluster.clock.now();
    cluster.master.next_ping = now + reply_limit(cluster.deadtime);
    cluster.master.awaited_since.get_or_insert(now);
    cluster.task(Task::Ping);
}

/// Reports our groups as soon as the master has replied, or is overdue.
pub(crate) fn report_after_ping(cluster: &mut Cluster) {
    cluster.master.owes_report = true;
    if cluster.master.is_overdue {
        report_if_owed(cluster);
    } else {
        ping(cluster);
    }
}

fn report_if_owed(cluster: &mut Cluster) {
    if std::mem::take(&mut cluster.master.owes_report) {
        cluster.tell_at = cluster.clock.now();
        cluster.touch();
    }
}

/// Call this with each heartbeat, so that an idle node needs no further timer.
pub(crate) fn watch(cluster: &mut Cluster) {
    let now = cluster.clock.now();
    let limit = reply_limit(cluster.deadtime);
    if cluster.master.awaited_since.is_some_and(|since| now >= since + limit) {
        cluster.master.is_overdue = true;
        for i in 0..cluster.groups.len() {
            readiness::set(cluster, i, Cause::Master, "its master process is not responding");
        }
        report_if_owed(cluster);
        cluster.touch();
    }
    if now >= cluster.master.next_ping && !cluster.groups.is_empty() {
        ping(cluster);
    }
}

pub(crate) fn replied(cluster: &mut Cluster) {
    cluster.master.awaited_since = None;
    report_if_owed(cluster);
    if std::mem::take(&mut cluster.master.is_overdue) {
        for i in 0..cluster.groups.len() {
            readiness::clear(cluster, i, Cause::Master, HEARD_WITHIN);
        }
        cluster.touch();
    }
}
