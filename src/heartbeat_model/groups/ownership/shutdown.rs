//! A node leaves only when it runs nothing, and then says so with `shutdone`.
//!
//! Its peers can therefore take over without fencing it. It stays briefly afterwards, in case they need a retransmission.

use super::batched_release::BatchedRelease;
use super::moves::Moves;
use super::strays::Strays;
use crate::groups::selection::replication::lag;
use crate::groups::state::cluster::{Cluster, GroupOrder, Phase};
use crate::groups::state::group::Group;
use crate::groups::state::hb3::{self, Ability, Event};
use crate::groups::state::say::Say;
use crate::groups::state::set::Set;
use ha_base::msg::Message;
use ha_base::time::Duration;

/// How long we keep running after `shutdone`, as in heartbeat 3.0.6.
const LINGER: Duration = Duration::from_secs(1);
pub(super) const WHY: &str = "heartbeat is stopping";

#[derive(Debug, Default)]
pub(crate) struct Shutdown {
    is_requested: bool,
    release: BatchedRelease,
}

impl Shutdown {
    pub fn request(&mut self, cluster: &Cluster) {
        if !std::mem::replace(&mut self.is_requested, true) && hb3::delays_shutdown(cluster) {
            log::info!("Shutdown delayed until current resource activity finishes.");
        }
    }

    /// While a peer delays the shutdown, this node serves as usual.
    pub fn begin_if_due(&mut self, cluster: &mut Cluster, moves: &mut Moves, strays: &mut Strays) -> Option<Say> {
        let is_running = matches!(cluster.phase, Phase::Waiting | Phase::Serving);
        if !self.is_requested || !is_running || hb3::delays_shutdown(cluster) {
            return None;
        }
        log::info!("node {}: stopping; releasing all groups", cluster.me);
        moves.cancel_all(cluster, WHY);
        (cluster.phase, cluster.empty) = (Phase::Stopping, Set::NONE);
        strays.shut_down(cluster);
        for group in cluster.groups.iter_mut().filter(|group| group.is_wanted_here()) {
            group.forget_undone_stop();
        }
        let held = cluster.groups.iter().filter(|g| !g.is_stopped());
        self.release = BatchedRelease::begin(cluster, held.map(|g| g.key().clone()).collect(), WHY.to_owned());
        Some(Say::Report(Some("shutdown")))
    }

    pub fn proceed(&mut self, cluster: &mut Cluster) -> Option<Say> {
        let Phase::Leaving { since, until } = cluster.phase else {
            return self.release(cluster);
        };
        let all_taken =
            cluster.all_can(Ability::SendClaims) && cluster.groups.iter().all(|g| g.place.departure.moving.is_none());
        // The peers must not miss that their disks are older.
        let has_newer_data = cluster.groups.iter().any(|group| lag::is_only_here(cluster, group));
        let is_done = (all_taken && !has_newer_data) || !cluster.has_live_peer();
        let is_over = !is_done && cluster.clock.has_passed(until);
        if is_over && hb3::delays_exit(cluster, until - since) {
            let until = until + LINGER / 2;
            cluster.phase = Phase::Leaving { since, until };
        } else if is_done || is_over {
            cluster.phase = Phase::Stopped;
            cluster.orders.push(GroupOrder::Stopped);
        }
        None
    }

    fn release(&mut self, cluster: &mut Cluster) -> Option<Say> {
        self.release.proceed_or_finish(cluster);
        if !cluster.groups.iter().all(Group::is_stopped) || cluster.scripts.stray_script.is_some() {
            return None;
        }
        log::info!("All HA resources relinquished.");
        hb3::note_for_all(cluster, Event::WeLeft);
        let (since, until) = (cluster.clock.now(), cluster.clock.now() + LINGER);
        cluster.phase = Phase::Leaving { since, until };
        Some(Say::Message(Message::new("shutdone").with("st", "dead")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::*;
    use ha_base::time::Instant;
    use ha_scripts::job::Exit;

    #[test]
    fn the_daemon_exits_when_its_groups_are_taken_or_a_second_after_shutdone() {
        #[rustfmt::skip]
        let table = [
            // b is alive, b has taken web, time, exits
            (true,  false, 999,  false),
            (true,  false, 1000, true),
            (true,  true,  0,    true),
            (false, false, 0,    true),
        ];
        for (row, (is_alive, is_taken, ms, exits)) in table.into_iter().enumerate() {
            let (cluster, mut shutdown) = (&mut cluster("a web\n"), Shutdown::default());
            run(cluster, 0);
            shutdown.request(cluster);
            assert!(
                shutdown
                    .begin_if_due(cluster, &mut Moves::default(), &mut Strays::default())
                    .is_some()
            );
            assert_eq!(shutdown.proceed(cluster), None, "web is still stopping");
            advance(&mut cluster.groups[0], &mut cluster.scripts);
            cluster.groups[0].job_ended(&mut cluster.scripts, &outcome(Exit::Code(0), ""), Default::default());
            assert!(matches!(shutdown.proceed(cluster), Some(Say::Message(m)) if m.kind() == "shutdone"));
            cluster.peers.get_mut(&node("b")).unwrap().alive = is_alive;
            cluster.groups[0].place.departure.moving = (!is_taken).then(|| (node("b"), Instant::NEVER));
            cluster.set_time(at(ms));
            shutdown.proceed(cluster);
            assert_eq!(cluster.orders.contains(&GroupOrder::Stopped), exits, "row {row}");
        }
    }
}
