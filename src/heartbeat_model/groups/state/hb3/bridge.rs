//! What is known about one heartbeat 3.0.6 node, from its messages and from the time that has passed.

use crate::groups::execution::clock::Clock;
use crate::groups::state::set::Set;
use ha_base::ids::{Generation, Seq};
use ha_base::time::{Duration, Instant};

/// A node that has been stable for this long without taking an unowned group will never take it.
const TAKES_WITHIN: Duration = Duration::from_secs(3);
/// A node that has been stable for this long without failing back to a newly started node has missed the failback.
const GIVES_WITHIN: Duration = Duration::from_secs(5);
/// A node that returns after a partition releases everything after 2 s, or later if its scripts are running then.
const GIVES_UP_WITHIN: Duration = Duration::from_secs(6);
/// A node that has not reported the end of its initial acquisition after this long is no longer waited for. After a
/// reload, it never reports that.
const ACQUIRES_WITHIN: Duration = Duration::from_secs(20);
/// A node that got no reply cancels its move after 10 s. If it has not begun to release by this time, it has done so, or
/// has ignored its own request.
const BEGINS_WITHIN: Duration = Duration::from_secs(15);
/// A node that cancels this many failbacks is stuck in an earlier move, for an hour.
const FAILBACKS: u32 = 3;

type Number = (Generation, Seq);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Event {
    Restarted,
    /// A partition has ended.
    Returned,
    Died,
    /// It is known to hold nothing.
    Emptied,
    /// It has sent `starting`.
    Starts,
    /// We have accepted its standby request, which had this sequence number.
    Accepted(Number),
    /// The same happened in the previous core, for this set of the node.
    Inherited(Set),
    /// It has sent `done`, or we no longer wait for that.
    ReleaseOver,
    /// It attempts a failback only once, so a cancelled one is requested again.
    CancelledFailback,
    /// It has kept a group that prefers this node. It may even claim a group that it has already returned.
    WonConflict,
    /// The failback has been requested, or is not needed.
    FailbackOver,
    /// We have sent `shutdone`.
    WeLeft,
}

/// A `resource` message.
#[derive(Clone, Copy, Debug)]
pub struct Report {
    pub number: Number,
    pub scope: Scope,
    pub set: Set,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    Full,
    /// The set is added to what it holds.
    Additional,
    /// It has finished taking over from this node. That adds `foreign`, and says nothing about `local`.
    Takeover,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Startup {
    /// It has sent `starting`, and has not been stable since.
    Announced,
    /// Until this time, a child process may be acquiring the groups that prefer the node. Its final report replaces the
    /// node's record of what it holds, so a move that ends at the same moment is forgotten while its groups run.
    Acquiring(Instant),
    #[default]
    Over,
}

/// A move in which the node releases groups for us.
#[derive(Clone, Copy, Debug)]
enum Release {
    /// Messages before its request belong to another move.
    Accepted {
        request: Number,
        begins_by: Instant,
    },
    /// Its next report shows whether it has begun to release this set.
    Inherited(Set),
    Begun,
    /// It began under the previous core, so its `done` may have been missed.
    BegunEarlier,
}

/// With `auto_failback on`, the groups that prefer this node are requested once after startup, and after each conflict.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Failback {
    #[default]
    Due,
    Over,
}

#[derive(Debug, Default)]
pub struct Bridge {
    /// The sets that it holds, from its own point of view.
    set: Set,
    /// What it held when it was declared dead, until it restarts or reports again. It may only have been cut off.
    presumed_free: Set,
    /// The sets that we have released for it, and that it has not reported yet. It is starting their groups.
    given: Set,
    /// When `set` or its stability last changed.
    calm_since: Instant,
    /// Until this time it may release everything and restart, regardless of ownership. If it has not done so by then,
    /// it never lost our heartbeats.
    gives_up: Option<Instant>,
    /// Its last report of a takeover.
    took_over: Number,
    /// It has reported a takeover since our `shutdone`.
    has_all: bool,
    prompted_at: Instant,
    startup: Startup,
    release: Option<Release>,
    failback: Failback,
    cancelled_failbacks: u32,
}

impl Bridge {
    pub fn note(&mut self, now: Instant, event: Event) {
        match event {
            Event::Restarted => {
                self.gives_up = None;
                self.given = Set::NONE;
                self.presumed_free = Set::NONE;
                self.release = None;
            }
            Event::Returned => self.gives_up = Some(now + GIVES_UP_WITHIN),
            Event::Died => (self.gives_up, self.release) = (None, None),
            Event::Emptied => {
                self.presumed_free = self.presumed_free.with(self.set);
                self.set = Set::NONE;
                self.given = Set::NONE;
                self.gives_up = None;
            }
            Event::Starts => (self.gives_up, self.calm_since, self.startup) = (None, now, Startup::Announced),
            Event::Accepted(request) => {
                let begins_by = now + BEGINS_WITHIN;
                self.release = Some(Release::Accepted { request, begins_by });
            }
            Event::Inherited(set) => self.release = Some(Release::Inherited(set)),
            Event::ReleaseOver => self.release = None,
            Event::CancelledFailback => {
                self.cancelled_failbacks += 1;
                if self.cancelled_failbacks < FAILBACKS {
                    self.failback = Failback::Due;
                }
            }
            Event::WonConflict => (self.failback, self.cancelled_failbacks) = (Failback::Due, 0),
            Event::FailbackOver => self.failback = Failback::Over,
            Event::WeLeft => self.has_all = false,
        }
    }

    /// Handles the `info` of a `resource` message. Each of these is sent only once, so it counts even if it is late.
    pub fn note_info(&mut self, number: Number, info: Option<&str>) {
        match (info, self.release) {
            (Some("standby"), Some(Release::Accepted { request, .. })) if request < number => {
                self.release = Some(Release::Begun);
            }
            (Some("req_our_resources()"), _) => self.startup = Startup::Over,
            _ => {}
        }
    }

    /// `stable` is the node's stability before and after the report.
    pub fn read(&mut self, now: Instant, report: Report, stable: [bool; 2]) {
        let had = self.set;
        self.set = match report.scope {
            Scope::Additional | Scope::Takeover if report.set != Set::NONE => had.with(report.set),
            Scope::Full | Scope::Additional | Scope::Takeover => report.set,
        };
        let presumed_free = std::mem::take(&mut self.presumed_free);
        if report.scope == Scope::Takeover {
            self.set = self.set.with(presumed_free);
            (self.has_all, self.took_over) = (true, report.number.max(self.took_over));
        }
        self.set.foreign |= report.number < self.took_over;
        self.given = self.given.without(self.set);
        match self.release {
            Some(Release::Inherited(set)) if self.set.without(set) == self.set => {
                self.release = Some(Release::BegunEarlier);
            }
            Some(Release::Inherited(_)) => self.note(now, Event::Accepted(report.number)),
            Some(Release::Accepted { .. } | Release::Begun | Release::BegunEarlier) | None => {}
        }
        if stable[1] && self.startup == Startup::Announced {
            self.startup = match self.set.local {
                true => Startup::Acquiring(now + ACQUIRES_WITHIN),
                false => Startup::Over,
            };
        }
        if stable[0] != stable[1] || self.set != had {
            self.calm_since = now;
        }
    }

    /// It now starts all groups of this set, including those that were not running here.
    pub fn give(&mut self, set: Set) {
        self.given = self.given.with(set);
        if set.foreign {
            self.failback = Failback::Over;
        }
    }

    /// It now holds nothing of this set, whatever it last reported.
    pub fn take(&mut self, set: Set) {
        (self.set, self.given) = (self.set.without(set), self.given.without(set));
    }

    /// Returns true once when the node has let the time pass in which it would have released everything.
    pub fn stops_giving_up(&mut self, clock: &Clock) -> bool {
        self.gives_up.take_if(|at| clock.has_passed(*at)).is_some()
    }

    /// Returns true once per `interval` for a node that has been silent since the given time.
    pub fn is_prompt_due(&mut self, clock: &Clock, silent_since: Instant, interval: Duration) -> bool {
        let is_due = clock.has_passed(silent_since.max(self.prompted_at) + interval);
        if is_due {
            self.prompted_at = clock.now();
        }
        is_due
    }

    pub fn reported(&self) -> Set {
        self.set
    }

    pub fn given(&self) -> Set {
        self.given
    }

    pub fn will_release_all(&self) -> bool {
        self.gives_up.is_some()
    }

    pub fn has_taken_all(&self) -> bool {
        self.has_all
    }

    /// Whether it has been told to release groups for us, and has not finished.
    pub fn is_giving(&self) -> bool {
        self.release.is_some()
    }

    pub fn has_begun_release(&self) -> bool {
        !matches!(self.release, None | Some(Release::Accepted { .. }))
    }

    pub fn has_cancelled_release(&self, clock: &Clock) -> bool {
        matches!(self.release, Some(Release::Accepted { begins_by, .. }) if clock.has_passed(begins_by))
    }

    /// Whether a `done` is certain to come, unless the node dies or turns out to have cancelled its move.
    pub fn will_be_done(&self, clock: &Clock) -> bool {
        matches!(self.release, Some(Release::Accepted { .. } | Release::Begun)) && !self.has_cancelled_release(clock)
    }

    /// Whether it may still start the groups that prefer it, even if it gives them up now.
    pub fn is_acquiring(&self, clock: &Clock) -> bool {
        matches!(self.startup, Startup::Acquiring(until) if !clock.has_passed(until))
    }

    pub fn has_stopped_taking(&self, clock: &Clock) -> bool {
        clock.has_passed(self.calm_since + TAKES_WITHIN)
    }

    pub fn is_failback_due(&self) -> bool {
        self.failback == Failback::Due
    }

    pub fn has_stopped_giving(&self, clock: &Clock) -> bool {
        clock.has_passed(self.calm_since + GIVES_WITHIN)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::tests::fixtures::at;

    fn number(seq: u64) -> Number {
        (Generation(1), Seq(seq))
    }

    /// Applies words at time 0: an event, an `info`, `give:SET`, `take:SET`, or `SCOPE:SET:SEQ` for a stable report.
    fn after(words: &str) -> Bridge {
        let (mut bridge, now) = (Bridge::default(), at(0).mono);
        for word in words.split_ascii_whitespace() {
            let set = |name| Set::parse(name).unwrap();
            let report = |scope, name, seq: &str| Report {
                number: number(seq.parse().unwrap()),
                scope,
                set: set(name),
            };
            match word.split(':').collect::<Vec<_>>()[..] {
                ["full", name, seq] => bridge.read(now, report(Scope::Full, name, seq), [true; 2]),
                ["add", name, seq] => bridge.read(now, report(Scope::Additional, name, seq), [true; 2]),
                ["takeover", name, seq] => bridge.read(now, report(Scope::Takeover, name, seq), [true; 2]),
                ["give", name] => bridge.give(set(name)),
                ["take", name] => bridge.take(set(name)),
                ["inherited", name] => bridge.note(now, Event::Inherited(set(name))),
                ["accepted", seq] => bridge.note(now, Event::Accepted(number(seq.parse().unwrap()))),
                [info, seq] => bridge.note_info(number(seq.parse().unwrap()), Some(info)),
                ["starts"] => bridge.note(now, Event::Starts),
                ["restarted"] => bridge.note(now, Event::Restarted),
                ["asked"] => bridge.note(now, Event::FailbackOver),
                ["cancelled"] => bridge.note(now, Event::CancelledFailback),
                ["conflict"] => bridge.note(now, Event::WonConflict),
                _ => panic!("{word}"),
            }
        }
        bridge
    }

    #[test]
    fn the_sets_follow_the_reports_and_the_moves() {
        #[rustfmt::skip]
        let table = [
            // events                              reported   given
            ("full:all:1 full:local:2",            "local",   "none"),
            ("full:local:1 add:foreign:2",         "all",     "none"),
            ("full:all:1 add:none:2",              "none",    "none"),
            // A report that was written before the takeover does not undo it.
            ("takeover:foreign:5 full:local:4",    "all",     "none"),
            ("takeover:foreign:5 full:local:6",    "local",   "none"),
            ("give:foreign full:local:1",          "local",   "foreign"),
            ("give:foreign full:all:1",            "all",     "none"),
            ("give:foreign restarted",             "none",    "none"),
            ("full:local:1 give:foreign take:all", "none",    "none"),
        ];
        for (events, reported, given) in table {
            let bridge = after(events);
            let found = (bridge.reported().as_str(), bridge.given().as_str());
            assert_eq!(found, (reported, given), "{events}");
        }
    }

    #[test]
    fn each_wait_ends_with_a_message_or_in_time() {
        type Question = fn(&Bridge, &Clock) -> bool;
        let is_failback_due: Question = |bridge, _| bridge.is_failback_due();
        #[rustfmt::skip]
        let table: [(&str, Question, u64, bool); 18] = [
            ("starts full:local:1",                       Bridge::is_acquiring,          19_999, true),
            ("starts full:local:1",                       Bridge::is_acquiring,          20_000, false),
            ("starts full:none:1 full:local:2",           Bridge::is_acquiring,          0,      false),
            ("starts full:local:1 req_our_resources():2", Bridge::is_acquiring,          0,      false),
            ("accepted:2",                                Bridge::has_cancelled_release, 14_999, false),
            ("accepted:2",                                Bridge::has_cancelled_release, 15_000, true),
            ("accepted:2 standby:3",                      Bridge::has_cancelled_release, 15_000, false),
            ("accepted:2 standby:1",                      Bridge::has_cancelled_release, 15_000, true),
            ("inherited:local",                           Bridge::has_cancelled_release, 15_000, false),
            ("inherited:local full:foreign:1",            Bridge::has_cancelled_release, 15_000, false),
            ("inherited:local full:all:1",                Bridge::has_cancelled_release, 15_000, true),
            ("accepted:2 standby:3",                      Bridge::will_be_done,          99_000, true),
            ("accepted:2",                                Bridge::will_be_done,          15_000, false),
            ("inherited:local full:foreign:1",            Bridge::will_be_done,          0,      false),
            ("asked",                                     is_failback_due,               0,      false),
            ("cancelled asked cancelled",                 is_failback_due,               0,      true),
            ("cancelled cancelled asked cancelled",       is_failback_due,               0,      false),
            ("asked conflict",                            is_failback_due,               0,      true),
        ];
        for (events, question, ms, answer) in table {
            assert_eq!(question(&after(events), &Clock::new(at(ms))), answer, "{events} {ms}");
        }
    }
}
