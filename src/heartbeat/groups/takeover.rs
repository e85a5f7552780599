//! A local `hb_takeover`. The groups are requested from their owners as soon as no other move is in progress, and the
//! outcome is reported to the command. Commands are served in order of arrival.

use super::group::Group;
use super::handover::names;
use super::manager::Groups;
use super::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::msg::{Message, fields};
use ha_base::time::{Duration, Instant};

/// The time within which the owner must begin the move.
const BEGIN_WITHIN: Duration = Duration::from_secs(30);
/// The delay before repeating a request to a peer running this implementation, which may not have had the group yet.
const ASK_AGAIN: Duration = Duration::from_secs(2);
/// How long an unowned group waits after its failure here has been cleared. The peers still assume that this node
/// cannot start it, and may be about to start it themselves.
pub(super) const HEARD_WITHIN: Duration = Duration::from_secs(2);
/// The timeout for a move, as in heartbeat 3.0.6. Scripts may be slow.
const MOVE_WITHIN: Duration = Duration::from_secs(3600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// Another move comes first.
    Queued,
    Asked {
        again: Instant,
    },
    /// The peer is releasing the groups, or our scripts are running.
    Begun {
        until: Instant,
    },
}

/// A takeover that is not complete yet.
#[derive(Debug)]
pub struct Wanted {
    id: Option<String>,
    /// The groups that the command names. The default is the whole set.
    named: Option<Vec<ResourceName>>,
    /// The groups that have not arrived yet. A group counts as arrived even if another command moves it away again.
    keys: Vec<ResourceName>,
    set: Set,
    step: Step,
    /// The takeover fails if no further group has arrived by this time.
    begin_by: Instant,
}

impl Groups {
    pub(super) fn takeover_command(&mut self, set: Set, named: Option<Vec<ResourceName>>, id: Option<String>) {
        if let Some(why) = self.refusal() {
            log::warn!("takeover request refused: {why}");
            self.tell_phase(&id, "refused", why, None, None, set);
            return;
        }
        let me = self.cluster.me.clone();
        log::info!("{me} wants to take over [{}]", set.as_str());
        if self.moves.is_any() || !self.moves.wanted.is_empty() {
            self.tell_phase(&id, "queued", "another move is in progress", None, Some(&me), set);
        } else if self.hb3_is_acquiring() {
            self.tell_phase(&id, "queued", "the peer is still starting", None, Some(&me), set);
        }
        self.moves.wanted.push_back(Wanted {
            id,
            named,
            keys: Vec::new(),
            set,
            step: Step::Queued,
            begin_by: Instant::NEVER,
        });
    }

    /// Cancels all takeovers, and reports the reason to the commands.
    pub(super) fn end_wanted(&mut self, why: &str) {
        for w in std::mem::take(&mut self.moves.wanted) {
            self.tell_phase(&w.id, "failed", why, None, None, w.set);
        }
    }

    pub(super) fn go_on_with_wanted(&mut self) {
        while let Some(w) = self.moves.wanted.front() {
            let verdict = match w.step {
                Step::Queued if self.moves.is_any() || self.hb3_is_acquiring() => return,
                Step::Queued => self.begin_wanted(),
                Step::Asked { .. } | Step::Begun { .. } => {
                    self.note_arrivals();
                    self.verdict_on_wanted()
                }
            };
            if let Some((phase, why)) = verdict {
                if let Some(w) = self.moves.wanted.pop_front() {
                    let me = self.cluster.me.clone();
                    self.tell_phase(&w.id, phase, &why, None, Some(&me), w.set);
                }
                continue;
            }
            let is_due = |w: &Wanted| matches!(w.step, Step::Asked { again } if self.cluster.clock.has_passed(again));
            if !self.moves.is_any() && self.moves.wanted.front().is_some_and(is_due) {
                self.ask_for_wanted();
            }
            return;
        }
    }

    /// Decides now which groups are wanted. An earlier move may have changed that.
    fn begin_wanted(&mut self) -> Option<(&'static str, String)> {
        let now = self.cluster.clock.now();
        let me = self.cluster.me.clone();
        let mut forgotten = false;
        if let Some(refused) = self.not_ready_for_wanted() {
            return Some(("refused", refused));
        }
        let w = self.moves.wanted.front_mut()?;
        for group in &mut self.cluster.groups {
            let meant = match &w.named {
                Some(keys) => keys.contains(group.key()),
                None => w.set.holds(group.spec.node == me),
            };
            if meant && !group.is_wanted_here() {
                if group.failures.forget() {
                    forgotten = true;
                    group.place.transit.postpone(now + HEARD_WITHIN);
                }
                w.keys.push(group.key().clone());
            }
        }
        if w.keys.is_empty() {
            return Some(("done", "this node already has them".to_owned()));
        }
        w.step = Step::Asked { again: now };
        w.begin_by = now + BEGIN_WITHIN;
        let (id, set) = (w.id.clone(), w.set);
        if forgotten {
            self.cluster.ask_whether_forgotten();
        }
        self.tell_phase(&id, "asked", "", None, Some(&me), set);
        None
    }

    /// Whether this node is not ready for a wanted group that another node is serving.
    fn not_ready_for_wanted(&self) -> Option<String> {
        let w = self.moves.wanted.front()?;
        let meant = |g: &&Group| self.is_meant(w.set, w.named.as_deref(), g.key(), &g.spec.node);
        let unready = |g: &&Group| g.unready.is_some() && g.place.unserved.is_none();
        let group = self.cluster.groups.iter().filter(meant).find(unready)?;
        let why = group.unready.as_ref().map_or("", |u| u.why());
        Some(format!("{}: {why}", group.key()))
    }

    fn note_arrivals(&mut self) {
        let begin_by = self.cluster.clock.now() + BEGIN_WITHIN;
        let Some(w) = self.moves.wanted.front_mut() else { return };
        let before = w.keys.len();
        w.keys
            .retain(|k| self.cluster.group(k).is_some_and(|g| !g.is_running()));
        if w.keys.len() < before {
            w.begin_by = begin_by;
        }
    }

    fn verdict_on_wanted(&self) -> Option<(&'static str, String)> {
        let w = self.moves.wanted.front()?;
        let group = |k: &ResourceName| {
            self.cluster
                .group_index(Some(k.as_str()))
                .map(|i| &self.cluster.groups[i])
        };
        let failed: Vec<&ResourceName> = w
            .keys
            .iter()
            .filter(|k| group(k).is_some_and(|g| g.has_failed()))
            .collect();
        if !failed.is_empty() {
            return Some((
                "failed",
                format!("{} could not be started here; see the log", names(failed)),
            ));
        }
        if w.keys.is_empty() {
            return Some(("done", String::new()));
        }
        match w.step {
            Step::Asked { .. } if self.cluster.clock.has_passed(w.begin_by) => Some((
                "failed",
                format!(
                    "the current owner did not begin the move within {} s",
                    BEGIN_WITHIN.as_secs()
                ),
            )),
            Step::Begun { until } if self.cluster.clock.has_passed(until) => {
                Some(("failed", "starting the resources took longer than an hour".to_owned()))
            }
            Step::Queued | Step::Asked { .. } | Step::Begun { .. } => None,
        }
    }

    /// Requests the groups from their owners. Unowned groups are placed by the usual rule, which all nodes share.
    fn ask_for_wanted(&mut self) {
        let now = self.cluster.clock.now();
        let Some(w) = self.moves.wanted.front() else { return };
        let (keys, set) = (w.keys.clone(), w.set);
        // A group that is moving to another node counts as held there, because that node may be starting it.
        let mut held = keys.iter().any(|key| {
            (self.cluster.peers.values()).any(|p| p.alive && p.holds_or_gives(key))
                || self.cluster.group(key).is_some_and(|g| g.place.moving.is_some())
        });
        // The request is repeated when a starting 3.0.6 node is ready for it.
        held &= !self.hb3_is_acquiring();
        let all_here = keys
            .iter()
            .all(|k| self.cluster.group(k).is_none_or(|g| g.is_wanted_here()));
        // A 3.0.6 node would treat a repeated request as a new one.
        let repeat = !self.cluster.has_hb3_peer();
        if let Some(w) = self.moves.wanted.front_mut()
            && let Step::Asked { .. } = w.step
        {
            w.step = match (all_here, repeat) {
                (true, _) => Step::Begun {
                    until: now + MOVE_WITHIN,
                },
                (false, true) => Step::Asked { again: now + ASK_AGAIN },
                (false, false) => Step::Asked {
                    again: if held { Instant::NEVER } else { now + ASK_AGAIN },
                },
            };
        }
        if held {
            let word = if set == Set::NONE { "none" } else { set.as_str() };
            let message = Message::new("hb_takeover").with(fields::RSC_HOLD, word).with(
                super::by_name::GROUPS,
                keys.iter().map(ResourceName::as_str).collect::<Vec<_>>().join(" "),
            );
            self.cluster.send(message);
        }
    }

    /// Reports the progress of a move to the command that is waiting for it.
    pub(super) fn wanted_phase(&mut self, phase: &str, from: &NodeName) {
        let me = self.cluster.me.clone();
        let until = self.cluster.clock.now() + MOVE_WITHIN;
        let Some(w) = self.moves.wanted.front_mut().filter(|w| w.step != Step::Queued) else {
            return;
        };
        w.step = Step::Begun { until };
        let (id, set) = (w.id.clone(), w.set);
        self.tell_phase(&id, phase, "", Some(from), Some(&me), set);
    }

    /// Requests the groups that are still missing after a move has finished.
    pub(super) fn wanted_move_over(&mut self) {
        let now = self.cluster.clock.now();
        if let Some(w) = self.moves.wanted.front_mut()
            && let Step::Begun { .. } = w.step
        {
            w.step = Step::Asked { again: now + ASK_AGAIN };
        }
    }
}
