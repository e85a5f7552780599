//! The crm under `witness` or `quorum on`: what the quorum protocol's standing allows this node's DC to plan, and its agents to
//! start.
//!
//! Within a view, the DC keeps resources unique. Each node publishes a checksum of its view, and whether it may be running
//! anything. Before its first start, a node needs a later report from each node that is not fenced: the same view from a
//! member, and nothing running from any other node.

use crate::cib::Element;
use crate::membership::View;
use crate::policy::record::LAST_FAILURE;
use ha_base::quorum::{Holdings, PeerStanding, Report, Standing};
use ha_base::time::Instant;
use ha_base::words;

/// The attribute that carries the [`Mode`]. It appears only in the planning input, never in the stored CIB. Any other value
/// says that the protocol is not in force.
pub const MODE: &str = "hb-quorum";

/// A transient node attribute: the node may not start anything. Its value is what the node lacks.
pub const CANNOT_START: &str = "hb-cannot-start";
pub const LEASE: &str = "quorum lease";

/// A transient attribute of a node on which a stop has failed. Its value is a [`Survivors`].
pub const SURVIVORS: &str = "hb-survivors";

words! {
    /// Who would have quorum if the node were reset.
    pub enum Survivors {
        Partition = "partition",
        /// The other of two nodes, which is unreachable but is asking the witness for its vote.
        Rival = "rival",
    }
}

words! {
    /// This replaces quorum and `no-quorum-policy` for the policy.
    pub enum Mode {
        /// A node outside the view may be running resources, so they are only restarted.
        Freeze = "freeze",
        /// All nodes outside the view are fenced or empty.
        Full = "full",
        /// This node is alone and has no lease.
        Stop = "stop",
        SelfFence = "self-fence",
    }
}

/// The answer to a request to start a resource on this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Permit {
    Start,
    Wait,
    /// This node is self-fencing.
    Cancel,
}

/// What may be running on this node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Activity {
    Nothing,
    Resources,
    /// Among them are unmanaged ones.
    PartlyUnmanaged,
    /// Only resources that this node will leave running, because it is in maintenance or is shutting down.
    Unmanaged,
}

#[derive(Debug, Default)]
pub struct Protection {
    standing: Option<Standing>,
    holdings: Holdings,
    told: Option<Holdings>,
    /// The round in which a resource last became unmanaged.
    unmanaged_since: u64,
    members: Vec<String>,
    /// No node outside the view runs anything. This lasts for the view, because such a node cannot get a grant once a
    /// member has one.
    is_cleared: bool,
    /// This lasts for as long as anything may be running, because no node outside the view gets a grant meanwhile.
    is_granted: bool,
}

impl Protection {
    pub fn standing(&self) -> Option<&Standing> {
        self.standing.as_ref()
    }

    pub fn is_self_fencing(&self) -> bool {
        self.standing().is_some_and(|standing| standing.is_self_fencing)
    }

    /// A new heartbeat core knows nothing of the holdings.
    pub fn reconnected(&mut self) {
        self.told = None;
    }

    pub fn set_standing(&mut self, standing: Option<Standing>) {
        if standing.is_none() {
            self.told = None;
        }
        self.standing = standing;
        self.check();
    }

    pub fn set_view(&mut self, now: Instant, view: &View) {
        self.members = view.members.iter().map(ToString::to_string).collect();
        let mix = |sum: u64, number: &u64| (sum ^ number).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
        self.holdings.digest = view.lives.iter().chain([&view.number]).fold(1, mix);
        self.is_cleared = false;
        self.next_round(now);
        self.check();
    }

    /// The clock makes a round higher than those of an earlier crmd.
    fn next_round(&mut self, now: Instant) {
        let known = self
            .standing()
            .map_or(0, |standing| standing.round)
            .max(self.holdings.round);
        self.holdings.round = (known + 1).max(now.as_millis());
    }

    /// A peer that votes for a later round has been in contact since this change of the configuration.
    pub fn resource_became_unmanaged(&mut self, now: Instant) {
        self.next_round(now);
        self.unmanaged_since = self.holdings.round;
    }

    pub fn runs(&self) -> bool {
        self.holdings.runs
    }

    /// Makes this node self-fence in such a way that it ends with a reset.
    pub fn condemn(&mut self, reason: String) {
        self.holdings.fault.get_or_insert(reason);
    }

    /// The nodes outside the view that may be running resources.
    pub fn unreachable(&self) -> Vec<String> {
        let peers = self.standing().into_iter().flat_map(|standing| &standing.peers);
        let unknown = peers.filter(|p| !p.is_fenced && p.report.is_none() && !self.members.contains(&p.name));
        unknown.map(|p| p.name.clone()).collect()
    }

    /// Whether recording in the CIB that the node is down would not be enough to take over its resources.
    pub fn needs_override(&self, node: &str) -> bool {
        self.unreachable().iter().any(|name| name.eq_ignore_ascii_case(node))
    }

    /// Returns the holdings if heartbeat must be told.
    pub fn update(
        &mut self,
        now: Instant,
        activity: Activity,
        has_waiting_start: bool,
        is_eager: bool,
    ) -> Option<&Holdings> {
        self.standing.as_ref()?;
        let is_active = has_waiting_start || self.holdings.fault.is_some();
        let (runs, is_unmanaged) = (
            is_active || activity != Activity::Nothing,
            !is_active && activity == Activity::Unmanaged,
        );
        if runs && (self.holdings.runs, self.holdings.is_unmanaged) != (runs, is_unmanaged) {
            self.next_round(now);
        }
        (self.holdings.runs, self.holdings.is_unmanaged) = (runs, is_unmanaged);
        self.holdings.unmanaged_since = match activity {
            Activity::PartlyUnmanaged | Activity::Unmanaged => self.unmanaged_since,
            Activity::Nothing | Activity::Resources => 0,
        };
        (self.holdings.claims, self.holdings.is_eager) = (has_waiting_start, is_eager);
        self.check();
        if self.told.as_ref() == Some(&self.holdings) {
            return None;
        }
        Some(self.told.insert(self.holdings.clone()))
    }

    fn check(&mut self) {
        let Some(standing) = self.standing().filter(|standing| standing.has_lease) else {
            (self.is_cleared, self.is_granted) = (false, false);
            return;
        };
        let Holdings {
            round, digest, runs, ..
        } = self.holdings;
        let is_member = |name: &str| self.members.iter().any(|member| member == name);
        let is_empty = |p: &PeerStanding| p.report.as_ref().is_some_and(|r| r.round >= round && !r.holds);
        let is_cleared = standing
            .peers
            .iter()
            .all(|p| is_member(&p.name) || p.is_fenced || is_empty(p));
        let agrees = |name: &str, r: &Report| if is_member(name) { r.digest == digest } else { !r.holds };
        let is_granted = standing.runs && standing.grants(round, agrees);
        self.is_cleared |= is_cleared;
        self.is_granted = runs && !self.holdings.is_unmanaged && (self.is_granted || is_granted);
    }

    /// `None` unless the protocol is in force.
    pub fn mode(&self) -> Option<Mode> {
        if self.is_self_fencing() {
            return Some(Mode::SelfFence);
        }
        Some(match self.standing()? {
            _ if self.is_cleared => Mode::Full,
            standing if !standing.has_lease && self.members.len() == 1 => Mode::Stop,
            _ => Mode::Freeze,
        })
    }

    pub fn survivors(&self) -> Option<Survivors> {
        match (self.standing()?, self.members.len()) {
            (standing, 1) => standing.has_rival.then_some(Survivors::Rival),
            (standing, _) => (!standing.is_essential).then_some(Survivors::Partition),
        }
    }

    /// Why the DC should not place anything on this node.
    pub fn lack(&self) -> Option<&'static str> {
        match self.standing()? {
            standing if standing.may_start => None,
            standing if standing.has_lease => Some("usable watchdog"),
            _ => Some(LEASE),
        }
    }

    pub fn permit(&self) -> Permit {
        match self.standing() {
            _ if self.is_self_fencing() => Permit::Cancel,
            Some(_) if self.is_granted => Permit::Start,
            Some(_) => Permit::Wait,
            None => Permit::Start,
        }
    }
}

/// Whether the history of a resource on one node allows that it is running there. `None` if the history does not tell.
pub fn may_be_running(history: &Element) -> Option<bool> {
    let call = |line: &&Element| {
        line.get("call-id")
            .and_then(|id| id.parse::<u64>().ok())
            .unwrap_or(u64::MAX)
    };
    // A recurring monitor can find an unmanaged resource. If it finds nothing, a stop is still needed.
    let has_found =
        |line: &Element| !line.id().ends_with(LAST_FAILURE) && !matches!(line.get("rc-code"), Some("5" | "7"));
    let counts = |line: &&Element| line.get("interval") == Some("0") || has_found(line);
    let last = history.children.iter().filter(counts).max_by_key(call)?;
    match (last.get("operation")?, last.get("rc-code")?) {
        // It is still pending.
        ("stop", "193") => None,
        result => Some(!matches!(result, ("stop", "0" | "7") | ("monitor", "5" | "7"))),
    }
}

pub fn has_failed_to_stop(node_state: &Element) -> bool {
    let is_failed_stop = |e: &Element| e.id().ends_with("_last_failure_0") && e.get("operation") == Some("stop");
    node_state.walk().any(is_failed_stop)
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Instant = Instant::from_millis(0);

    fn view(number: u64, members: &[&str]) -> View {
        View {
            number,
            members: members.iter().map(|name| name.parse().unwrap()).collect(),
            lives: vec![1; members.len()],
            dc: "a".parse().unwrap(),
            quorum: false,
            joined: Vec::new(),
            lost: Vec::new(),
        }
    }

    /// Heartbeat has seen the current holdings, and node b has sent this report.
    fn hear(protection: &mut Protection, is_fenced: bool, report: Option<Report>) {
        protection.set_standing(Some(Standing {
            round: protection.holdings.round,
            runs: protection.holdings.runs,
            has_lease: true,
            may_start: true,
            peers: vec![PeerStanding {
                name: "b".to_owned(),
                is_fenced,
                is_ready: true,
                report,
            }],
            ..Standing::default()
        }));
    }

    fn claiming(members: &[&str]) -> Protection {
        let mut protection = Protection::default();
        hear(&mut protection, false, None);
        protection.set_view(NOW, &view(1, members));
        protection.update(NOW, Activity::Nothing, true, true);
        protection
    }

    #[test]
    fn a_first_start_needs_a_later_report_from_each_node_that_is_not_fenced() {
        use {Mode::*, Permit::*};
        #[rustfmt::skip]
        let table = [
            // members     fenced  report: current round, holds, same view
            (&["a"][..],   true,   None,                        Full,   Start),
            (&["a"],       false,  None,                        Freeze, Wait),
            (&["a"],       false,  Some((true, false, false)),  Full,   Start),
            (&["a"],       false,  Some((false, false, false)), Freeze, Wait),
            (&["a"],       false,  Some((true, true, false)),   Freeze, Wait),
            (&["a", "b"],  false,  Some((true, true, true)),    Full,   Start),
            (&["a", "b"],  false,  Some((false, true, true)),   Full,   Wait),
            (&["a", "b"],  false,  Some((true, false, false)),  Full,   Wait),
        ];
        for (members, is_fenced, report, mode, permit) in table {
            let mut protection = claiming(members);
            let Holdings { round, digest, .. } = protection.holdings;
            let report = report.map(|(is_current, holds, is_same): (bool, bool, bool)| Report {
                round: if is_current { round } else { 0 },
                holds,
                digest: digest ^ u64::from(!is_same),
            });
            hear(&mut protection, is_fenced, report.clone());
            assert_eq!(
                (protection.mode(), protection.permit()),
                (Some(mode), permit),
                "{members:?} {report:?}"
            );
        }
    }

    #[test]
    fn unmanaged_resources_are_held_and_the_first_start_after_them_needs_a_new_grant() {
        let mut protection = claiming(&["a"]);
        hear(&mut protection, true, None);
        let round = protection.holdings.round;
        let told = protection.update(NOW, Activity::Unmanaged, false, true).unwrap();
        assert!(told.runs && told.is_unmanaged && told.round > round);
        hear(&mut protection, true, None);
        assert!(
            !protection
                .update(NOW, Activity::Unmanaged, true, true)
                .unwrap()
                .is_unmanaged
        );
        assert_eq!(protection.permit(), Permit::Wait);
        hear(&mut protection, true, None);
        assert_eq!(protection.permit(), Permit::Start);
    }

    #[test]
    fn a_recurring_monitor_can_show_that_a_resource_runs_but_not_that_it_has_stopped() {
        let entry = |id, operation, interval, call, rc| {
            let entry = Element::new("lrm_rsc_op").with("id", id).with("operation", operation);
            entry
                .with("interval", interval)
                .with("call-id", call)
                .with("rc-code", rc)
        };
        let last = |operation, call, rc| entry("r_last_0", operation, 0, call, rc);
        let monitor = |rc| entry("r_monitor_9", "monitor", 9, 2, rc);
        let failure = entry("r_last_failure_0", "monitor", 9, 2, 0);
        for (entries, expected) in [
            (vec![last("monitor", 1, 7), monitor(0)], true),
            (vec![last("monitor", 1, 7), monitor(7), failure], false),
            (vec![last("start", 1, 0), monitor(7)], true),
            (vec![last("stop", 3, 0), monitor(0)], false),
        ] {
            let history = Element::new("lrm_resource").holding_all(entries);
            assert_eq!(may_be_running(&history), Some(expected), "{history}");
        }
    }

    #[test]
    fn a_restart_needs_no_new_grant_unless_the_node_has_been_empty() {
        let mut protection = claiming(&["a"]);
        hear(&mut protection, true, None);
        hear(&mut protection, false, None);
        protection.set_view(NOW, &view(2, &["a"]));
        assert_eq!(
            (protection.mode(), protection.permit()),
            (Some(Mode::Freeze), Permit::Start)
        );
        protection.update(NOW, Activity::Nothing, false, true);
        protection.update(NOW, Activity::Nothing, true, true);
        assert_eq!(protection.permit(), Permit::Wait);
    }
}
