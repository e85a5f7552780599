//! How long the stop scripts of a group take on this node.

use ha_base::time::{Duration, Instant};
use ha_scripts::job::Verb;

#[derive(Debug, Default)]
pub struct StopTimes {
    /// When the running stop script was ordered.
    running_since: Option<Instant>,
    /// When the first attempt to stop the current resource was ordered.
    pub stopping_since: Instant,
    /// A stop has timed out since the last release, or the last command.
    pub has_hung: bool,
    /// The timeout of the next stop, if that does not get all of `resource_timeout`.
    pub limit: Option<Duration>,
    /// The time in stop scripts since the group last reached a goal.
    spent: Duration,
    /// Self-fencing has begun the current release, even if it has been cancelled since.
    pub has_self_fenced: bool,
    pub last_release: Duration,
}

impl StopTimes {
    pub fn script_ordered(&mut self, now: Instant, verb: Verb) {
        if verb == Verb::Stop {
            self.running_since = Some(now);
        }
    }

    pub fn script_ended(&mut self, now: Instant) {
        if let Some(since) = self.running_since.take() {
            self.spent += now - since;
        }
    }

    pub fn goal_reached(&mut self, is_release: bool) {
        self.has_self_fenced = false;
        let spent = std::mem::take(&mut self.spent);
        if is_release {
            self.last_release = spent;
        }
    }
}
