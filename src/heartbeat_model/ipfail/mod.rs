//! The decisions of ipfail: the node that reaches more ping nodes runs the resources.
//!
//! The two ipfail instances exchange their ping node counts, using heartbeat 3.0.6's messages. Decisions never depend
//! on a single message, but on how the two counts have compared for some time (`Relation`):
//!
//! * If ours is lower for the settle time, our groups fail over to the peer.
//! * If they are equal for a while after the peer's was lower, the groups that moved here fail back (`auto_failback
//!   on`).
//! * Otherwise, nothing moves.
//!
//! A ping node that both nodes lose therefore moves nothing, even though they notice at different times, and a flapping
//! one moves the groups less and less often. [`Dialogue`] has the messages.

mod dialogue;

pub use dialogue::{Dialogue, NAME, Nodes};

use crate::groups::Set;
use ha_base::time::{Duration, Instant};
use std::cmp::Ordering;

/// The number of keepalives for which one node must have had the lower count. Both nodes detect a dead ping node within
/// one keepalive of each other, or within three if one of them had already lost two replies.
const SETTLE_HEARTBEATS: u32 = 3;
/// The minimum, because heartbeat 3.0.6 checks for dead ping nodes only about once a second, however short the
/// keepalive.
const SETTLE_LEAST: Duration = Duration::from_millis(1500);
/// A move that did not happen is requested again after this time. It doubles with each move that was undone …
const ASK_AGAIN: Duration = Duration::from_secs(30);
/// … up to this. The same limit applies to the failback delay for a node whose ping nodes flap.
const LONGEST: Duration = Duration::from_secs(600);
/// The failback delay grows each time that the peer's count drops again within this time.
const RESTLESS: Duration = Duration::from_secs(3600);
/// The interval at which our count is repeated while the counts differ, for a peer that started late.
const TELL_AGAIN: Duration = Duration::from_secs(30);

/// The timers from ha.cf.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    pub keepalive: Duration,
    pub deadping: Duration,
    /// `auto_failback on`
    pub fails_back: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    /// The number of ping nodes that this node reaches. It is sent once all their states are known.
    Pings(usize),
    /// The same after the list of ping nodes has changed. The peer is told even if the number has not.
    NewPings(usize),
    /// The peer's ipfail has joined or left.
    Partner {
        online: bool,
    },
    /// The peer's `num_ping_nodes`.
    Told(usize),
    /// `you_are_dead`: the peer reaches more ping nodes than we reported.
    Worse,
    /// `abort_giveup`: the peer reaches as many ping nodes as we reported.
    Equal,
    /// What this node holds. `moving` is set while a move is in progress.
    Holds {
        set: Set,
        moving: bool,
    },
    Timer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// `num_ping_nodes`
    Tell(usize),
    /// `you_are_dead`
    TellWorse,
    /// `abort_giveup`
    TellEqual,
    /// `ask_resources`: this set goes to the other node.
    GiveUp(Set),
}

/// How this node's count compares with the peer's.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Relation {
    /// One of the counts is unknown.
    Unknown,
    Better,
    Equal,
    Worse,
}

#[derive(Debug)]
pub struct Ipfail {
    settings: Settings,
    online: bool,
    mine: Option<usize>,
    theirs: Option<usize>,
    /// The peer has sent a message since we last sent our count, so it is alive and `theirs` is current.
    answered: bool,
    relation: Relation,
    since: Instant,
    holds: Set,
    moving: bool,
    /// The foreign groups arrived while the peer had the lower count.
    guests: bool,
    /// When the peer's count last became the lower one.
    worse_at: Option<Instant>,
    failback_wait: Duration,
    ask_at: Instant,
    ask_again: Duration,
    /// No move has begun since our last request. Repeating a refused request interrupts nothing.
    awaits_move: bool,
    tell_at: Instant,
}

impl Ipfail {
    pub fn new(settings: Settings) -> Self {
        Self {
            settings,
            online: false,
            mine: None,
            theirs: None,
            answered: false,
            relation: Relation::Unknown,
            since: Instant::default(),
            holds: Set::NONE,
            moving: false,
            guests: false,
            worse_at: None,
            failback_wait: settings.deadping,
            ask_at: Instant::default(),
            ask_again: ASK_AGAIN,
            awaits_move: false,
            tell_at: Instant::NEVER,
        }
    }

    pub fn handle(&mut self, now: Instant, event: Event) -> Vec<Action> {
        let mut actions = Vec::new();
        match event {
            Event::Pings(alive) if self.mine == Some(alive) => {}
            Event::Pings(alive) | Event::NewPings(alive) => {
                self.mine = Some(alive);
                self.tell(now, &mut actions);
            }
            Event::Partner { online } => {
                self.online = online;
                self.theirs = None;
                self.tell(now, &mut actions);
            }
            Event::Told(theirs) => {
                // It may have signed on before we did.
                self.online = true;
                self.theirs = Some(theirs);
                self.answered = true;
                match self.mine.map(|mine| mine.cmp(&theirs)) {
                    Some(Ordering::Greater) => actions.push(Action::TellWorse),
                    Some(Ordering::Equal) => actions.push(Action::TellEqual),
                    // Make sure that the peer knows too. It replies that our count is lower.
                    Some(Ordering::Less) => self.tell(now, &mut actions),
                    None => {}
                }
            }
            Event::Worse => {
                let more = self.mine.map(|mine| self.theirs.unwrap_or(0).max(mine + 1));
                self.theirs = more.or(self.theirs);
                self.answered = true;
            }
            Event::Equal => {
                self.theirs = self.mine.or(self.theirs);
                self.answered = true;
            }
            Event::Holds { set, moving } => {
                if !set.foreign {
                    self.guests = false;
                } else if !self.holds.foreign && self.relation == Relation::Better {
                    self.guests = true;
                }
                if moving && self.awaits_move {
                    self.awaits_move = false;
                    self.ask_at = now + self.ask_again;
                    self.ask_again = (self.ask_again * 2).min(LONGEST);
                }
                self.holds = set;
                self.moving = moving;
            }
            Event::Timer => {}
        }
        self.compare(now);
        self.decide(now, &mut actions);
        if now >= self.tell_at && self.relation != Relation::Equal {
            self.tell(now, &mut actions);
        }
        actions
    }

    fn tell(&mut self, now: Instant, actions: &mut Vec<Action>) {
        if let Some(mine) = self.mine.filter(|_| self.online) {
            actions.push(Action::Tell(mine));
            self.answered = false;
        }
        self.tell_at = now + TELL_AGAIN;
    }

    fn compare(&mut self, now: Instant) {
        let relation = match (self.mine, self.theirs) {
            (Some(mine), Some(theirs)) if self.online => match mine.cmp(&theirs) {
                Ordering::Less => Relation::Worse,
                Ordering::Equal => Relation::Equal,
                Ordering::Greater => Relation::Better,
            },
            _ => Relation::Unknown,
        };
        if relation == self.relation {
            return;
        }
        self.relation = relation;
        self.since = now;
        self.ask_at = now;
        self.ask_again = ASK_AGAIN;
        self.awaits_move = false;
        match relation {
            Relation::Worse => log::warn!(
                "this node reaches fewer ping nodes than its peer ({} versus {}); its resources will fail over if this lasts for {} ms",
                self.mine.unwrap_or(0),
                self.theirs.unwrap_or(0),
                self.settle().as_millis()
            ),
            Relation::Better => {
                let again = self.worse_at.is_some_and(|at| now - at < RESTLESS);
                self.failback_wait = if again {
                    (self.failback_wait * 2).min(LONGEST).max(self.settings.deadping)
                } else {
                    self.settings.deadping
                };
                self.worse_at = Some(now);
                log::info!("this node reaches more ping nodes than its peer");
            }
            Relation::Equal => log::info!("both nodes reach the same number of ping nodes"),
            Relation::Unknown => log::info!("the peer's ping node count is unknown; not moving any resources"),
        }
    }

    fn settle(&self) -> Duration {
        (self.settings.keepalive * SETTLE_HEARTBEATS).max(SETTLE_LEAST)
    }

    fn decide(&mut self, now: Instant, actions: &mut Vec<Action>) {
        let stood = now - self.since;
        if self.moving || now < self.ask_at {
            return;
        }
        match self.relation {
            Relation::Worse if self.answered && self.holds != Set::NONE && stood >= self.settle() => {
                log::warn!("giving up all resources: the peer reaches more ping nodes");
                actions.push(Action::GiveUp(Set::ALL));
            }
            Relation::Equal if self.guests && self.settings.fails_back && stood >= self.failback_wait => {
                log::info!("the peer reaches its ping nodes again; failing back its resources");
                actions.push(Action::GiveUp(Set::FOREIGN));
            }
            Relation::Worse | Relation::Equal | Relation::Better | Relation::Unknown => return,
        }
        self.ask_at = now + ASK_AGAIN;
        self.awaits_move = true;
    }

    /// When `Timer` is next due.
    pub fn deadline(&self) -> Instant {
        let decision = match self.relation {
            Relation::Worse if self.answered && self.holds != Set::NONE => self.since + self.settle(),
            Relation::Equal if self.guests && self.settings.fails_back => self.since + self.failback_wait,
            Relation::Worse | Relation::Equal | Relation::Better | Relation::Unknown => Instant::NEVER,
        };
        let decision = if self.moving { Instant::NEVER } else { decision };
        let telling = match self.relation {
            Relation::Equal => Instant::NEVER,
            Relation::Unknown | Relation::Better | Relation::Worse if self.online => self.tell_at,
            Relation::Unknown | Relation::Better | Relation::Worse => Instant::NEVER,
        };
        telling.min(decision.max(self.ask_at))
    }
}

#[cfg(test)]
mod tests;
