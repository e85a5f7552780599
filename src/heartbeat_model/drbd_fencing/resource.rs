//! This node's stance on one resource, and the handler's request.

use super::peers::Peers;
use super::stance::Stance;
use crate::messaging::quorum::Quorum;
use ha_base::status::drbd::{Bar, Replica, State, Verdict};
use ha_base::time::{Duration, Instant};

/// A handler that has not repeated its request for this long has exited.
const REQUEST_LAPSES: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, Debug, Default)]
enum Own {
    #[default]
    Unknown,
    Mirrored {
        is_primary: bool,
    },
    /// Only a connection that a later survey finds ends this.
    Alone {
        since: Instant,
    },
}

#[derive(Clone, Copy, Debug)]
struct Request {
    began: Instant,
    repeated: Instant,
    /// The stamp of the first heartbeat that announces it.
    announced: Option<Instant>,
    stranded_since: Option<Instant>,
}

/// The handler's question, and what the rest of the daemon knows.
#[derive(Clone, Copy, Debug)]
pub struct Question<'a> {
    pub is_primary: bool,
    pub quorum: Option<&'a Quorum>,
    pub next_stamp: Instant,
    /// The clients can reach a peer, but not this node.
    pub is_stranded: bool,
}

#[derive(Debug, Default)]
pub struct Resource {
    own: Own,
    request: Option<Request>,
    pub peers: Peers,
}

impl Resource {
    pub fn stance(&self) -> Option<Stance> {
        if self.request.is_some_and(|request| request.announced.is_some()) {
            return Some(Stance::Alone);
        }
        match self.own {
            Own::Unknown => None,
            Own::Mirrored { is_primary: false } => Some(Stance::Standby),
            Own::Mirrored { is_primary: true } => Some(Stance::Primary),
            Own::Alone { .. } => Some(Stance::Alone),
        }
    }

    /// Takes the result of a survey that began at `at`. It may be given repeatedly.
    pub fn follow(&mut self, at: Instant, replica: &Replica) {
        self.peers.follow(at, replica);
        if !replica.state.is_up() {
            return;
        }
        let is_connected = replica.state.is_connected();
        if is_connected {
            self.request.take_if(|request| at > request.repeated);
        }
        let mirrored = Own::Mirrored {
            is_primary: replica.primary,
        };
        self.own = match self.own {
            // A failed disk still has its writes, and may come back.
            Own::Alone { .. } | Own::Unknown if replica.is_diskless() && !replica.superseded => self.own,
            Own::Unknown if !is_connected && replica.disk == "Inconsistent" => self.own,
            Own::Alone { since } if !is_connected || at <= since => self.own,
            Own::Alone { .. } | Own::Mirrored { .. } | Own::Unknown if replica.alone => Own::Alone { since: at },
            Own::Alone { .. } | Own::Mirrored { .. } | Own::Unknown => mirrored,
        };
    }

    /// Withdraws an announcement that cannot lead to a grant, so that it does not prevent a takeover.
    pub fn expire(&mut self, now: Instant, quorum: Option<&Quorum>) {
        self.request.take_if(|request| now >= request.repeated + REQUEST_LAPSES);
        if let Some(request) = &mut self.request
            && !quorum.is_some_and(|quorum| quorum.is_entitled(now))
        {
            request.announced = None;
        }
    }

    pub fn bar(&self, now: Instant, replica: &Replica, quorum: Option<&Quorum>) -> Option<Bar> {
        if !replica.fenced || replica.primary || replica.alone {
            return None;
        }
        match (replica.state, replica.disk.as_str()) {
            // DRBD calls any disk up to date that connects to a diskless peer, and promotes either node without the handler.
            (State::Source, _) => self.peers.bar(now, quorum),
            (State::Target, _) if replica.is_diskless() && !matches!(self.own, Own::Mirrored { .. }) => {
                Some(Bar::Incomplete)
            }
            (State::Target | State::Partial | State::InSync, _) => None,
            (State::Unknown | State::Pending | State::Undefined | State::Down, _) => None,
            (State::Connecting | State::StandAlone, "UpToDate") => self.peers.bar(now, quorum),
            (State::Connecting | State::StandAlone, "Consistent") => Some(Bar::Unverified),
            (State::Connecting | State::StandAlone, "Outdated") => Some(Bar::Outdated),
            (State::Connecting | State::StandAlone, _) => Some(Bar::Incomplete),
        }
    }

    /// Since when a primary has been kept frozen for the sake of a failover.
    pub fn stranded_since(&self) -> Option<Instant> {
        self.request?.stranded_since
    }

    pub fn answer(&mut self, now: Instant, question: Question<'_>) -> Verdict {
        let mut request = self.request.take().unwrap_or(Request {
            began: now,
            repeated: now,
            announced: None,
            stranded_since: None,
        });
        request.repeated = now;
        // A pending promotion cannot be aborted, and would hold up a node that is self-fencing.
        let lacks_quorum = question.quorum.is_some_and(|quorum| !quorum.is_entitled(now));
        let verdict = if !question.is_primary && (lacks_quorum || self.peers.bar(now, question.quorum).is_some()) {
            Verdict::Refused
        } else if let Some(quorum) = question.quorum {
            self.negotiate(now, &mut request, question, quorum)
        } else {
            // Without votes, a silent peer can only be assumed to be dead.
            Verdict::Granted
        };
        match verdict {
            Verdict::Granted => self.own = Own::Alone { since: now },
            Verdict::Pending => self.request = Some(request),
            Verdict::Refused => {}
        }
        verdict
    }

    fn negotiate(&self, now: Instant, request: &mut Request, question: Question<'_>, quorum: &Quorum) -> Verdict {
        if question.is_primary && question.is_stranded {
            request.stranded_since.get_or_insert(now);
        } else {
            request.stranded_since = None;
        }
        let since = request.announced.unwrap_or(question.next_stamp);
        let partings = quorum.partings(now, since);
        let must_hold_back = if question.is_primary {
            // The fault that has cut the replication may also have cut off the clients.
            question.is_stranded || quorum.doubts_witness(now, request.began)
        } else {
            self.peers.has_live_primary(&partings)
        };
        if must_hold_back || !quorum.is_entitled(now) {
            request.announced = None;
            return Verdict::Pending;
        }
        request.announced = Some(since);
        let is_allowed = if question.is_primary {
            // Both are alone only after the administrator has given up the peer's writes.
            matches!(self.own, Own::Alone { .. }) || self.peers.allow_writes(&partings)
        } else {
            self.peers.allow_promotion(&partings)
        };
        if is_allowed && partings.iter().all(|(_, parting)| parting.is_told) {
            Verdict::Granted
        } else {
            Verdict::Pending
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_daemon_vouches_only_for_a_disk_that_it_can_read() {
        #[rustfmt::skip]
        let table = [
            (State::Connecting, "Diskless",     None),
            (State::Target,     "Diskless",     None),
            (State::Connecting, "Inconsistent", None),
            (State::Down,       "",             None),
            (State::Target,     "Inconsistent", Some(Stance::Standby)),
            (State::Connecting, "Consistent",   Some(Stance::Standby)),
        ];
        for (state, disk, expected) in table {
            let mut resource = Resource::default();
            let replica = Replica {
                disk: disk.to_owned(),
                ..Replica::new("r0", state)
            };
            resource.follow(Instant::default(), &replica);
            assert_eq!(resource.stance(), expected, "{state} {disk}");
        }
    }

    #[test]
    fn a_disk_that_fails_after_a_resynchronization_does_not_bar_the_one_that_is_served() {
        for (superseded, expected) in [(true, Stance::Primary), (false, Stance::Alone)] {
            let mut resource = Resource::default();
            let source = Replica {
                primary: true,
                alone: true,
                ..Replica::new("r0", State::Source)
            };
            resource.follow(Instant::from_millis(1000), &source);
            let failed = Replica {
                primary: true,
                disk: "Diskless".to_owned(),
                superseded,
                ..Replica::new("r0", State::Target)
            };
            resource.follow(Instant::from_millis(3000), &failed);
            assert_eq!(resource.stance(), Some(expected));
        }
    }

    #[test]
    fn only_a_connection_after_the_grant_ends_the_stance_alone() {
        #[rustfmt::skip]
        let table = [
            // the survey began  state              alone  stance
            (9,                  State::InSync,     false, Stance::Alone),
            (10,                 State::InSync,     false, Stance::Alone),
            (11,                 State::Connecting, false, Stance::Alone),
            (11,                 State::Down,       false, Stance::Alone),
            (11,                 State::Unknown,    false, Stance::Alone),
            (11,                 State::Source,     true,  Stance::Alone),
            (11,                 State::InSync,     false, Stance::Standby),
            (11,                 State::Target,     false, Stance::Standby),
        ];
        for (began, state, alone, expected) in table {
            let mut resource = Resource::default();
            let question = Question {
                is_primary: true,
                quorum: None,
                next_stamp: Instant::default(),
                is_stranded: false,
            };
            assert_eq!(resource.answer(Instant::from_millis(10), question), Verdict::Granted);
            let replica = Replica {
                alone,
                ..Replica::new("r0", state)
            };
            resource.follow(Instant::from_millis(began), &replica);
            assert_eq!(resource.stance(), Some(expected), "{began} {state}");
        }
    }
}
