//! Applies an edited haresources to the groups of this node, resource by resource.
//!
//! A running group first stops the resources that have left it, and then starts the new ones. A resource that moves to
//! another group is stopped with its old group and started with the new one. [`super::files`] says when that is safe.

use super::cluster::Phase;
use super::files::Digests;
use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::manager::Groups;
use super::peer::Peer;
use super::place::HEARD_WITHIN;
use super::readiness::{self, Cause};
use crate::view::Notice;
use ha_base::ids::NodeName;
use ha_base::time::{Duration, Instant, Now};
use ha_conf::{GroupSpec, HaCf, Haresources};

const REMOVED: &str = "it is no longer in haresources";

impl Groups {
    /// Applies changed configuration files. Groups whose lines are unchanged are not touched.
    pub fn reload(&mut self, now: Now, cf: &HaCf, haresources: Haresources) {
        self.cluster.set_time(now);
        self.cluster.touch();
        self.configure(cf);
        let digests = Digests::of(&haresources);
        let me = self.cluster.me.clone();
        self.match_groups(haresources, |spec, now| {
            let mut group = Group::new(spec, now);
            group.edited = true;
            // A node with the same file may have started it in place of this one.
            group.place.wants_failback = group.spec.node == me;
            group
        });
        self.files.load(&mut self.cluster, digests);
        let mut forgotten = false;
        for group in &mut self.cluster.groups {
            forgotten |= group.failures.forget();
        }
        if forgotten {
            self.cluster.ask_whether_forgotten();
        }
    }

    /// Whether a peer is known to have no group, and to be neither giving nor taking one.
    pub fn can_do_without(&self, node: &NodeName) -> bool {
        let is_idle = |p: &Peer| !p.claims.values().any(|c| c.holds() || c.is_moving());
        let is_known = |p: &Peer| !p.alive || self.cluster.is_known(p);
        self.cluster.groups.is_empty()
            || (self.cluster.phase != Phase::Waiting
                && self.moves.partner() != Some(node)
                && self.cluster.peers.get(node).is_none_or(|p| is_idle(p) && is_known(p)))
    }

    /// Gives each line to the group with its key. Groups without a line remain until they are stopped.
    pub(super) fn match_groups(&mut self, haresources: Haresources, new_group: impl Fn(GroupSpec, Instant) -> Group) {
        let mut old = std::mem::take(&mut self.cluster.groups);
        for spec in haresources.groups {
            self.cluster
                .groups
                .push(match old.iter().position(|g| g.key() == spec.key()) {
                    Some(i) => {
                        let mut group = old.swap_remove(i);
                        group.redefine(spec);
                        group
                    }
                    None => new_group(spec, self.cluster.clock.now()),
                });
        }
        for mut gone in old.into_iter().filter(|g| !g.is_stopped()) {
            gone.removed = true;
            if !gone.is_wanted_here() {
                gone.release(&mut self.cluster.scripts, REMOVED);
            }
            self.cluster.groups.push(gone);
        }
        self.cluster.make_index();
        self.shared.find(&self.cluster);
    }

    /// Takes the next steps of a reload, and holds back the groups that must not be started yet.
    pub(super) fn apply_file(&mut self) {
        if !self.files.is_unsettled() {
            return;
        }
        self.files.update_layout(&self.cluster);
        let confirmed = self.files.unconfirmed_peers(&self.cluster).next().is_none();
        for i in 0..self.cluster.groups.len() {
            let group = &self.cluster.groups[i];
            if group.is_leftover() && group.change().outgoing().next().is_some() {
                self.cluster.groups[i].release(&mut self.cluster.scripts, "its line has changed");
            } else if group.is_stopped() || group.is_leftover() {
                let obstacle = self.files.obstacle(&self.cluster, group, group.resources());
                self.hold_back(i, obstacle);
            } else if confirmed {
                self.change_held_group(i);
            }
            self.cluster.groups[i].edited &= !confirmed;
        }
        self.files.review(&self.cluster, confirmed);
    }

    fn hold_back(&mut self, i: usize, obstacle: Option<Obstacle>) {
        self.cluster.groups[i].held_back.clone_from(&obstacle);
        match obstacle {
            Some(Obstacle::FileConflict(why)) if self.cluster.groups[i].is_leftover() => {
                self.cluster.groups[i].release(&mut self.cluster.scripts, &why)
            }
            Some(Obstacle::FileConflict(why)) => self.set_conflict(i, Some(why)),
            Some(_) | None => self.set_conflict(i, None),
        }
    }

    /// Sets or clears the reason why a stopped group conflicts with the haresources of another node.
    fn set_conflict(&mut self, i: usize, why: Option<String>) {
        match why {
            Some(why) => readiness::set(&mut self.cluster, i, Cause::Files, &why),
            None if self.cluster.groups[i].unready.is_some() => {
                // Of two nodes whose files have become the same, the one that reloaded waits for the other's confirmation.
                let agreed = self.cluster.order.len() == 2
                    && !self
                        .cluster
                        .peers
                        .values()
                        .any(|p| super::files::has_other_file(&self.cluster, p));
                readiness::clear(
                    &mut self.cluster,
                    i,
                    Cause::Files,
                    if agreed { Duration::ZERO } else { HEARD_WITHIN },
                );
            }
            None => {}
        }
    }

    fn change_held_group(&mut self, i: usize) {
        let group = &self.cluster.groups[i];
        if group.removed {
            if group.is_wanted_here() {
                self.cluster.groups[i].release(&mut self.cluster.scripts, REMOVED);
            }
            return;
        }
        if !group.change().is_pending()
            || !group.is_idle()
            || group.place.contested
            || self.moves.takes_away(group.key())
        {
            return;
        }
        if group.change_failure.is_some() {
            return;
        }
        let permit = gate::permit(self, group, Intent::Extend);
        if group.change().outgoing().next().is_some() {
            // The reload may be waiting for this very stop.
            let can_resume = matches!(permit, Ok(_) | Err(Obstacle::Reloading));
            if can_resume || !group.change().would_interrupt() {
                self.cluster.groups[i].stop_outgoing(&mut self.cluster.scripts);
            }
        } else if let Ok(permit) = permit {
            self.cluster.groups[i].start_incoming(permit, &mut self.cluster.scripts);
        }
    }

    /// The running groups whose new lines cannot be applied.
    pub fn unapplied_lines(&self) -> Vec<Notice> {
        let notice = |group: &Group| {
            let why = match (&group.change_failure, group.change().is_pending() && !group.removed) {
                (Some((_, why)), _) => format!("{why}; fix the cause, then move the group"),
                (None, false) => return None,
                (None, true) => match self.files.obstacle(&self.cluster, group, group.change().incoming())? {
                    Obstacle::FileConflict(why) => format!("{why}; copy the file to all nodes and reload"),
                    _ => return None,
                },
            };
            Some(Notice {
                text: format!("group {}: its new line is not fully applied: {why}", group.key()),
                bad: true,
                since: None,
            })
        };
        self.cluster.groups.iter().filter_map(notice).collect()
    }
}
