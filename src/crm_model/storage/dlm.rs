//! Decides whether a failure that dlm_controld reports has already been fenced.

use crate::fencing::{BY_CONFIRMATION, BY_QUORUM, Fenced};
use crate::policy::input::Input;
use ha_base::time::{Duration, Wall};

/// Whether the crm starts and stops dlm_controld with the controld agent.
pub fn is_a_resource(input: &Input) -> bool {
    (input.resources.indices()).any(|r| input.primitive(r).is_some_and(|p| p.kind == "controld"))
}

/// How long a node was a member before it failed, according to `dlm_tool status`. The node's line has the form
/// `node 2 X add 40 rem 90 fail 90 ...`, in seconds.
pub fn membership_length(status: &str, id: u32) -> Option<Duration> {
    let prefix = format!("node {id} ");
    let line = status.lines().find(|line| line.starts_with(&prefix))?;
    let time = |name| {
        line.split(' ')
            .skip_while(|word| *word != name)
            .nth(1)?
            .parse::<u64>()
            .ok()
    };
    time("fail")?.checked_sub(time("add")?).map(Duration::from_secs)
}

#[derive(Clone, Debug)]
pub struct NodeFailure<'a> {
    pub node: &'a str,
    /// When dlm_controld learned of it.
    pub noticed: Wall,
    /// See [`super::corosync::Corosync::detection_time`].
    pub detection_time: Duration,
    /// See [`membership_length`]. Zero if it is unknown.
    pub membership_length: Duration,
    /// See [`is_a_resource`]. The quorum protocol guarantees only that a node's resources have stopped.
    pub is_dlm_a_resource: bool,
}

impl NodeFailure<'_> {
    /// A fencing may end before the failure is noticed, or even be its cause. It must have begun after the node's last
    /// join, because a device can return long after it has acted.
    pub fn is_fenced_by(&self, entry: &Fenced, now: Wall) -> bool {
        let before = |time: Duration| self.noticed.0.saturating_sub(time.as_secs());
        // corosync is late on a busy host. An entry from the future may be an old one, from a node whose clock is wrong.
        let period = before(self.detection_time * 2)..=now.0.saturating_add(1);
        // Such a clock also leaves the numbers ahead of the time. A confirmation has no duration.
        let begun = match &*entry.client {
            BY_QUORUM | BY_CONFIRMATION => entry.at.0,
            _ => entry.number / 1000,
        };
        entry.is_off()
            && entry.node.eq_ignore_ascii_case(self.node)
            && begun > before(self.membership_length)
            && begun <= entry.at.0
            && period.contains(&entry.at.0)
            && (self.is_dlm_a_resource || entry.client != BY_QUORUM)
    }
}
