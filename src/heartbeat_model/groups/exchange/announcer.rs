//! Sends this node's claims: when they change, every [`TELL_EVERY`], and with the messages of other parts.
//!
//! While a serial line is still sending the previous message, changes of the claims are collected for the next one.

use super::messages::{AWAITS, CLAIMS, HEARS, LEASED, PINGING, PROBLEMS, RESETTING, UNHEARD, UNREADY};
use super::{changes, holdings};
use crate::groups::configuration::files::{Files, LINES, MAX_MESSAGE};
use crate::groups::ownership::by_name::GROUPS;
use crate::groups::ownership::moves::{Moves, WAIVES_STORAGE};
use crate::groups::ownership::repair;
use crate::groups::ownership::strays::Strays;
use crate::groups::protection::fencing::Fencing;
use crate::groups::state::cluster::{Cluster, Phase, TELL_EVERY};
use crate::groups::state::common_settings::SETTINGS;
use crate::groups::state::disks::{self, DRBD};
use crate::groups::state::fitness::{self, ACCEPTS, FITNESS, Fitness};
use crate::groups::state::health::{self, REASONS, Reason};
use crate::groups::state::inspection::Inspection;
use crate::groups::state::marks::MARKS;
use crate::groups::state::peer::{Claim, write_claims};
use crate::groups::state::say::{Say, TO, words};
use crate::groups::state::service_files;
use crate::groups::state::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::json::Typed;
use ha_base::msg::{Message, fields};
use ha_base::time::{Duration, Instant};
use ha_conf::AutoFailback;
use std::borrow::Cow;
use std::sync::Arc;

/// A node that is offered a group claims it within this time.
const CLAIMED_WITHIN: Duration = Duration::from_millis(200);

/// What this node last reported to its peers.
#[derive(Debug, Default)]
pub(crate) struct Announced {
    /// `None` before the first report.
    summary: Option<Summary>,
    claims: Vec<(ResourceName, Claim)>,
    /// All claims are sent early, at this time, because a group's taker may have missed an update.
    overdue_at: Option<Instant>,
    /// Until this time, the last message occupies a serial line.
    line_busy_until: Option<Instant>,
    /// The last step of a move, if it was a request. It is forgotten when the line becomes free.
    request: Option<Message>,
}

/// Everything but the claims whose change causes a report.
#[derive(PartialEq, Debug)]
struct Summary {
    set: Set,
    is_stable: bool,
    is_resetting: bool,
    leased_at: Option<String>,
    files: (u64, bool, Option<String>, String),
    comparisons: (u64, u64),
    inspection: Arc<Inspection>,
    service_files: Arc<str>,
    problems: Arc<str>,
    disks: String,
    marks: String,
    fitness: String,
    reasons: Vec<Reason>,
}

impl Announced {
    pub fn set_line_busy(&mut self, until: Option<Instant>) {
        self.line_busy_until = until;
        if until.is_some() {
            // On such a line, a late answer does not suggest a lost update.
            self.overdue_at = None;
        } else {
            self.request = None;
        }
    }

    pub fn is_stable(&self) -> bool {
        self.summary.as_ref().is_some_and(|summary| summary.is_stable)
    }
}

/// The parts that contribute to a report. They are only read.
pub(crate) struct Announcer<'a> {
    pub cluster: &'a mut Cluster,
    pub announced: &'a mut Announced,
    pub files: &'a Files,
    pub fencing: &'a Fencing,
    pub moves: &'a Moves,
    pub strays: &'a Strays,
    /// Our MAC addresses, if an answer from them for a virtual IP proves that this daemon is alive.
    pub leased_at: Option<&'a str>,
}

fn claims(cluster: &Cluster) -> impl Iterator<Item = (&ResourceName, Claim)> {
    cluster.groups.iter().filter_map(|g| Some((g.key(), g.claim()?)))
}

impl Announcer<'_> {
    pub fn say(&mut self, say: Say) {
        let message = match say {
            Say::Report(info) => return self.report(info),
            Say::Standby {
                step,
                set,
                to,
                keys,
                accepts,
                waives_storage,
            } => {
                let mut message = self.standby(step, set, &to, &keys);
                if waives_storage {
                    message.set(WAIVES_STORAGE, "1");
                }
                if accepts != Fitness::Ready {
                    message.set(ACCEPTS, accepts.to_string());
                }
                // A request is repeated in case it was lost, but this one may not even have left yet.
                if self.is_line_busy() && self.announced.request.as_ref() == Some(&message) {
                    return;
                }
                self.announced.request = (step == "me").then(|| message.clone());
                message
            }
            // The protocol has no message for this. The first `done` gives nothing, and the second ends that move.
            Say::Cancel(to) => {
                for _ in 0..2 {
                    self.cluster.send(self.standby("done", Set::NONE, &to, &[]));
                }
                return self.report(None);
            }
            Say::Message(message) => self.with_claims(message),
        };
        self.cluster.send(message);
    }

    /// Sends a report or an update if something has changed, or if one is due. The first report waits until a peer
    /// appears.
    pub fn report_if_due(&mut self) {
        let due = (self.cluster.tell_at).min(self.announced.overdue_at.unwrap_or(Instant::NEVER));
        let (is_due, mut summary) = (self.cluster.clock.has_passed(due), self.summary());
        if let Some(old) = (self.announced.summary.as_ref()).filter(|_| !self.cluster.announces_sets()) {
            summary.set = old.set;
        }
        if self.is_line_busy() && self.announced.summary.as_ref() == Some(&summary) {
            return;
        }
        let is_current = match &self.announced.summary {
            _ if is_due => false,
            None => true,
            Some(old) => *old == summary && (self.are_claims_current() || self.send_update()),
        };
        if !is_current {
            self.report(match self.cluster.phase {
                Phase::Serving if self.moves.is_releasing() => Some("standby"),
                Phase::Serving | Phase::Waiting => None,
                Phase::Stopping | Phase::Leaving { .. } | Phase::Stopped => Some("shutdown"),
            });
        }
    }

    /// Repeats our claims with the given `stable` flag. The actual state follows in the next report.
    pub fn say_stable(&mut self, is_stable: bool) {
        let set = holdings::announced_set(self.cluster, self.moves);
        self.say(Say::Message(with_set(Message::new("resource"), set, is_stable)));
        if let Some(summary) = &mut self.announced.summary {
            summary.is_stable = is_stable;
        }
    }

    fn is_line_busy(&self) -> bool {
        let until = self.announced.line_busy_until;
        until.is_some_and(|until| !self.cluster.clock.has_passed(until))
    }

    fn summary(&self) -> Summary {
        Summary {
            set: holdings::announced_set(self.cluster, self.moves),
            is_stable: holdings::is_stable(self.cluster, self.moves),
            is_resetting: self.cluster.is_resetting,
            leased_at: self.leased_at.map(str::to_owned),
            files: self.files.summary(self.cluster),
            comparisons: self.files.comparisons.numbers(),
            inspection: Arc::clone(&self.cluster.inspection),
            service_files: Arc::clone(&self.cluster.service_files_field),
            problems: Arc::clone(&self.cluster.problems_field),
            disks: disks::field(&self.cluster.disks.replicas),
            marks: self.cluster.marks.digests().to_owned(),
            fitness: fitness::write(self.cluster),
            reasons: health::reasons(self.cluster),
        }
    }

    fn are_claims_current(&self) -> bool {
        claims(self.cluster).eq(self.announced.claims.iter().map(|(key, claim)| (key, claim.clone())))
    }

    fn current_claims(&self) -> Vec<(ResourceName, Claim)> {
        claims(self.cluster).map(|(key, claim)| (key.clone(), claim)).collect()
    }

    /// Sends the changes since the last claims message. Returns false if the full list must be sent.
    fn send_update(&mut self) -> bool {
        let claims = self.current_claims();
        let Some(update) = changes::update(self.cluster, &self.announced.claims, &claims) else {
            return false;
        };
        self.cluster.send(update);
        let waits = claims.iter().any(|(_, claim)| claim.is_moving());
        self.announced.overdue_at = waits.then(|| self.cluster.clock.now() + CLAIMED_WITHIN);
        self.announced.claims = claims;
        true
    }

    fn report(&mut self, info: Option<&str>) {
        // 3.0.6 nodes in legacy mode do not support `resource` messages, and complain about them. They expect none
        // before our `starting`. After our `shutdone`, one would keep them in transition until this node is dead.
        let kind = match (self.cluster.mode, self.cluster.phase) {
            (AutoFailback::Legacy, _) | (_, Phase::Waiting | Phase::Leaving { .. }) => "hb_claims",
            (AutoFailback::On | AutoFailback::Off, _) => "resource",
        };
        let summary = self.summary();
        let mut message = with_set(Message::new(kind), summary.set, summary.is_stable);
        if let Some(info) = info {
            message.set(fields::INFO, info);
        }
        if std::mem::take(&mut self.cluster.asks) {
            let awaited = (self.cluster.peers.values()).filter(|p| p.alive && (!p.has_reported || p.is_probed));
            message.set(AWAITS, words(awaited.map(|p| p.name.as_str())));
        }
        if !self.are_claims_current() {
            self.announced.claims = self.current_claims();
        }
        (self.announced.summary, self.announced.overdue_at) = (Some(summary), None);
        self.cluster.tell_at = self.cluster.clock.now() + TELL_EVERY;
        self.say(Say::Message(message));
    }

    /// A request names its `keys` if they fit. Heartbeat 3.0.6 reads only the set.
    fn standby(&self, step: &str, set: Set, to: &NodeName, keys: &[ResourceName]) -> Message {
        let mut message = Message::new("ask_resources")
            .with(fields::RSC_HOLD, set.as_str())
            .with(fields::INFO, step);
        if self.cluster.order.len() > 2 {
            message.set(TO, to.as_str());
        }
        let mut message = self.with_claims(message);
        let keys = words(keys.iter().map(ResourceName::as_str));
        if !keys.is_empty() && text_size(&message) + keys.len() <= MAX_MESSAGE {
            message.set(GROUPS, keys);
        }
        message
    }

    /// Adds our claims and the digests of our haresources. Optional fields are added if they fit.
    fn with_claims(&self, message: Message) -> Message {
        let cluster = &*self.cluster;
        let size = |message: &Message, names: &[&str]| names.iter().filter_map(|f| message.get(f)).map(str::len).sum();
        let fits = |message: &Message, names: &[&str], more: &str| {
            let used: usize = size(message, names);
            used + more.len() <= MAX_MESSAGE
        };
        let heard = cluster.peers.values().filter(|p| p.alive);
        let mut message = message
            .with(CLAIMS, write_claims(claims(cluster).map(|(k, c)| (k, Cow::Owned(c)))))
            .with(LINES, words(cluster.file.lines.iter().map(String::as_str)))
            .with(MARKS, cluster.marks.digests())
            .with(SETTINGS, cluster.settings.field())
            .with(HEARS, words(heard.map(|p| p.name.as_str())));
        if !cluster.disks.replicas.is_empty() {
            message.set(DRBD, disks::field(&cluster.disks.replicas));
        }
        for (name, ids) in self.strays.fields() {
            message.set(name, ids);
        }
        if cluster.is_resetting {
            message.set(RESETTING, "1");
        }
        if cluster.master.owes_report {
            message.set(PINGING, "1");
        }
        if let Some(macs) = self.leased_at {
            message.set(LEASED, macs);
        }
        if cluster.groups.len() > changes::FEW {
            message.set(changes::READS, "1");
        }
        let unready = cluster.groups.iter().filter(|g| g.is_merely_unready());
        let unready = words(unready.map(|g| g.key().as_str()));
        // Without this field, the peers treat these groups as failed on this node.
        if !unready.is_empty() && fits(&message, &[CLAIMS, LINES], &unready) {
            message.set(UNREADY, unready);
        }
        let fitness = Some(fitness::write(cluster)).filter(|list| fits(&message, &[CLAIMS, LINES, UNREADY], list));
        message.set(FITNESS, fitness.unwrap_or_default());
        // A node that is not active yet fences no other.
        if let Some(names) = self
            .fencing
            .unheard(cluster)
            .filter(|_| cluster.phase != Phase::Waiting)
        {
            message.set(UNHEARD, names);
        }
        let used = size(&message, &[CLAIMS, LINES, HEARS, UNREADY, FITNESS]);
        self.files.add_to(cluster, &mut message, used);
        if let Some(reasons) = reasons_field(cluster)
            && text_size(&message) + reasons.len() <= MAX_MESSAGE
        {
            message.set(REASONS, reasons);
        }
        let mut optional = cluster.inspection.fields();
        if !cluster.problems_field.is_empty() {
            optional.insert(0, (PROBLEMS, cluster.problems_field.to_string()));
        }
        if !cluster.service_files_field.is_empty() {
            optional.push((service_files::FIELD, cluster.service_files_field.to_string()));
        }
        for (name, value) in optional {
            if text_size(&message) + value.len() <= MAX_MESSAGE {
                message.set(name, value);
            }
        }
        message
    }
}

/// The times of the retries are not a part of the summary, because they may differ by a second from one call to the next.
fn reasons_field(cluster: &Cluster) -> Option<String> {
    let mut reasons = health::reasons(cluster);
    for reason in &mut reasons {
        let group = cluster.group_index(Some(&reason.key)).map(|i| &cluster.groups[i]);
        let at = group.and_then(|group| repair::next_attempt(cluster, group));
        reason.retry_at = at.map(|at| cluster.clock.wall().0 + (at - cluster.clock.now()).as_secs());
    }
    (!reasons.is_empty()).then(|| reasons.to_json().to_string())
}

fn text_size(message: &Message) -> usize {
    let values = message.fields().iter().filter_map(|f| message.get(&f.name));
    values.map(str::len).sum()
}

fn with_set(message: Message, set: Set, is_stable: bool) -> Message {
    message
        .with(fields::RSC_HOLD, set.as_str())
        .with(fields::RTYPE, "full")
        .with(fields::ISSTABLE, if is_stable { "1" } else { "0" })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::groups::state::cluster::GroupOrder;
    use crate::groups::tests::fixtures::*;

    #[test]
    fn a_busy_line_gets_no_repeated_request_or_report() {
        let mut announcer = Announcer {
            strays: &Strays::default(),
            cluster: &mut cluster("a web\n"),
            announced: &mut Announced::default(),
            files: &Files::default(),
            fencing: &Fencing::default(),
            moves: &Moves::default(),
            leased_at: None,
        };
        announcer.say(Say::Report(None));
        announcer.announced.set_line_busy(Some(at(3000).mono));
        for (ms, messages) in [(0, 1), (2999, 0), (3000, 2)] {
            announcer.cluster.orders.clear();
            announcer.cluster.set_time(at(ms));
            announcer.say(Say::Standby {
                step: "me",
                set: Set::LOCAL,
                to: "b".parse().unwrap(),
                keys: Vec::new(),
                accepts: Fitness::Ready,
                waives_storage: false,
            });
            announcer.report_if_due();
            assert_eq!(announcer.cluster.orders.len(), messages, "at {ms} ms");
        }
    }

    #[test]
    fn a_report_is_sent_when_something_has_changed_or_it_is_due() {
        type Change = fn(&mut Cluster);
        #[rustfmt::skip]
        let table: [(Change, &str); 7] = [
            // after a report at time 0                 the next message
            (|_| {},                                    ""),
            (|c| c.set_time(at(1999)),                  ""),
            (|c| c.set_time(at(2000)),                  "resource none 1"),
            (|c| run(c, 0),                             "resource local 1"),
            (|c| c.ask_again(|_| true),                 "resource none 1 b"),
            (|c| c.phase = Phase::Stopping,             "resource none 0 shutdown"),
            (|c| { c.mode = AutoFailback::Legacy; run(c, 1) }, "hb_claims foreign 1"),
        ];
        for (row, (change, wanted)) in table.into_iter().enumerate() {
            let mut announcer = Announcer {
                strays: &Strays::default(),
                cluster: &mut cluster("a web\nb mail\n"),
                announced: &mut Announced::default(),
                files: &Files::default(),
                fencing: &Fencing::default(),
                moves: &Moves::default(),
                leased_at: None,
            };
            announcer.say(Say::Report(None));
            announcer.cluster.orders.clear();
            change(announcer.cluster);
            announcer.report_if_due();
            let names = ["t", fields::RSC_HOLD, fields::ISSTABLE, fields::INFO, AWAITS];
            let sent = match &announcer.cluster.orders[..] {
                [GroupOrder::Send(message)] => words(names.iter().filter_map(|name| message.get(name))),
                orders => orders.iter().map(|order| format!("{order:?}")).collect(),
            };
            assert_eq!(sent, wanted, "row {row}");
        }
    }
}
