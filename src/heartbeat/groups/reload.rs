//! Applies an edited haresources to the groups of this node, resource by resource.
//!
//! A running group first stops the resources that have left it, and then starts the new ones. A resource that moves to
//! another group is stopped with its old group and started with the new one. [`super::files`] says when that is safe.

use super::gate::{self, Intent, Obstacle};
use super::group::Group;
use super::manager::{Groups, Phase};
use super::messages::Digests;
use super::peer::Peer;
use crate::view::Notice;
use ha_base::ids::NodeName;
use ha_base::time::{Instant, Now};
use ha_conf::{GroupSpec, HaCf, Haresources};

const REMOVED: &str = "it is no longer in haresources";

impl Groups {
    /// Applies changed configuration files. Groups whose lines are unchanged are not touched.
    pub fn reload(&mut self, now: Now, cf: &HaCf, haresources: Haresources) {
        self.set_time(now);
        self.touch();
        self.mode = cf.auto_failback;
        // Only the message layer removes a node.
        let unlisted = self.order.iter().filter(|node| !cf.normal_nodes().any(|n| n == *node));
        self.order = cf.normal_nodes().chain(unlisted).cloned().collect();
        self.deadtime = cf.deadtime;
        self.initdead = cf.initdead;
        self.scripts.limit = cf.resource_timeout;
        self.set_peers();
        self.set_fencing(cf);
        self.set_lease(cf.lease());
        self.set_takeovers(cf);
        let old = std::mem::replace(&mut self.digests, Digests::of(&haresources));
        let me = self.me.clone();
        self.match_groups(haresources, |spec, now| {
            let mut group = Group::new(spec, now);
            group.edited = true;
            // A node with the same file may have started it in place of this one.
            group.place.wants_failback = group.spec.node == me;
            group
        });
        if old.file != self.digests.file {
            self.file_loaded(now, Some(&old.file));
        }
        // A resource that could not be added is tried again, even if the file is the same.
        self.files.unsettled = true;
        let mut forgotten = false;
        for group in &mut self.groups {
            forgotten |= group.failures.forget();
        }
        if forgotten {
            self.ask_whether_forgotten();
        }
        for peer in self.peers.values_mut() {
            // Its haresources is compared again with its next message.
            peer.digest = None;
        }
    }

    /// Whether a peer is known to have no group, and to be neither giving nor taking one.
    pub fn can_do_without(&self, node: &NodeName) -> bool {
        let is_idle = |p: &Peer| !p.claims.values().any(|c| c.holds() || c.is_moving());
        let is_known = |p: &Peer| !p.alive || self.is_known(p);
        self.groups.is_empty()
            || (self.phase != Phase::Waiting
                && !self.moves.involves(node)
                && self.peers.get(node).is_none_or(|p| is_idle(p) && is_known(p)))
    }

    /// Gives each line to the group with its key. Groups without a line remain until they are stopped.
    pub(super) fn match_groups(&mut self, haresources: Haresources, new_group: impl Fn(GroupSpec, Instant) -> Group) {
        let mut old = std::mem::take(&mut self.groups);
        for spec in haresources.groups {
            self.groups.push(match old.iter().position(|g| g.key() == spec.key()) {
                Some(i) => {
                    let mut group = old.swap_remove(i);
                    group.redefine(spec);
                    group
                }
                None => new_group(spec, self.clock.now()),
            });
        }
        for mut gone in old.into_iter().filter(|g| !g.is_stopped()) {
            gone.removed = true;
            if !gone.is_wanted_here() {
                gone.release(&mut self.scripts, REMOVED);
            }
            self.groups.push(gone);
        }
        self.make_index();
        self.find_shared_resources();
    }

    /// Takes the next steps of a reload, and holds back the groups that must not be started yet.
    pub(super) fn apply_file(&mut self) {
        if !self.files.unsettled {
            return;
        }
        self.update_layout();
        let confirmed = self.unconfirmed_peers().next().is_none();
        for i in 0..self.groups.len() {
            let group = &self.groups[i];
            if group.is_leftover() && group.outgoing_resources().next().is_some() {
                self.groups[i].release(&mut self.scripts, "its line has changed");
            } else if group.is_stopped() || group.is_leftover() {
                let obstacle = self.file_obstacle(group, group.resources());
                self.hold_back(i, obstacle);
            } else if confirmed {
                self.change_held_group(i);
            }
            self.groups[i].edited &= !confirmed;
        }
        let is_pending = |g: &Group| g.is_changing() || g.held_back.is_some();
        self.files.unsettled = !confirmed
            || self.groups.iter().any(is_pending)
            || self
                .peers
                .values()
                .any(|p| self.has_other_file(p) || (p.alive && p.file.is_changing()));
    }

    fn hold_back(&mut self, i: usize, obstacle: Option<Obstacle>) {
        self.groups[i].held_back.clone_from(&obstacle);
        match obstacle {
            Some(Obstacle::FileConflict(why)) if self.groups[i].is_leftover() => {
                self.groups[i].release(&mut self.scripts, &why)
            }
            Some(Obstacle::FileConflict(why)) => self.set_conflict(i, Some(why)),
            Some(_) | None => self.set_conflict(i, None),
        }
    }

    fn change_held_group(&mut self, i: usize) {
        let group = &self.groups[i];
        if group.removed {
            if group.is_wanted_here() {
                self.groups[i].release(&mut self.scripts, REMOVED);
            }
            return;
        }
        if !group.is_changing() || !group.is_idle() || group.place.contested || self.moves.takes_away(group.key()) {
            return;
        }
        if group.change_failure.is_some() {
            return;
        }
        let permit = gate::permit(self, group, Intent::Extend);
        if group.outgoing_resources().next().is_some() {
            // The reload may be waiting for this very stop.
            let can_resume = matches!(permit, Ok(_) | Err(Obstacle::Reloading));
            if can_resume || !group.would_interrupt() {
                self.groups[i].stop_outgoing(&mut self.scripts);
            }
        } else if let Ok(permit) = permit {
            self.groups[i].start_incoming(permit, &mut self.scripts);
        }
    }

    /// The running groups whose new lines cannot be applied.
    pub fn unapplied_lines(&self) -> Vec<Notice> {
        let notice = |group: &Group| {
            let why = match (&group.change_failure, group.is_changing() && !group.removed) {
                (Some((_, why)), _) => format!("{why}; fix the cause, then move the group"),
                (None, false) => return None,
                (None, true) => match self.file_obstacle(group, group.incoming_resources())? {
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
        self.groups.iter().filter_map(notice).collect()
    }
}
