//! The dopd state machine. It forwards local requests to the peer's dopd, and runs `drbdadm` for requests from peers.

use super::outcome::{Disk, Outcome, disk, of_outdate};
use super::peers::{Away, Peers};
use super::{CLIENT, DrbdName, word};
use ha_base::ids::{ClientId, JobId, NodeName};
use ha_base::msg::{Message, fields, request};
use ha_base::time::{Duration, Instant};
use ha_scripts::job::Exit;
use std::collections::BTreeMap;

/// The default timeout of drbd-peer-outdater. It is also assumed for the heartbeat 3.0.6 version, which does not send
/// its timeout.
pub const TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum timeout that a request may specify.
pub const LONGEST: Duration = Duration::from_secs(24 * 3600);
/// The time allowed for a request from a heartbeat 3.0.6 dopd, which sends no timeout. This is half of the default.
const LIMIT: Duration = Duration::from_secs(30);
/// The reply must arrive before the requester times out, so a fifth of the timeout, up to this limit, is reserved for
/// transit.
const MARGIN: Duration = Duration::from_secs(1);
/// The retry interval if the disk is not outdated yet.
const AGAIN: Duration = Duration::from_secs(1);
/// The maximum number of concurrent requests in each direction. Real hosts have far fewer resources.
const MOST: usize = 64;
/// The maximum length of an invalid resource name that is echoed in a rejection, so that the requester does not have to
/// time out.
const LONGEST_ECHO: usize = 255;
/// The maximum number of requests that can wait for one `drbdadm` run.
const MOST_ASKERS: usize = 16;

/// An input to the state machine.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// The node list: name, type and status.
    Nodes(Vec<(NodeName, String, String)>),
    /// An event from heartbeat.
    News(Message),
    /// A request on the local socket. `Left` reports that its sender has disconnected.
    Request {
        client: ClientId,
        message: Message,
    },
    Left {
        client: ClientId,
    },
    /// A `drbdadm` run has finished.
    Ran {
        job: JobId,
        exit: Exit,
        output: String,
    },
    Timer,
}

/// An action for the driver to perform.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    Answer {
        client: ClientId,
        outcome: Outcome,
    },
    Send {
        node: NodeName,
        message: Message,
    },
    /// Run `drbdadm VERB RESOURCE`, and terminate it at `until`.
    Run {
        job: JobId,
        verb: Verb,
        resource: DrbdName,
        until: Instant,
    },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verb {
    Outdate,
    DiskState,
}

impl Verb {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Outdate => "outdate",
            Self::DiskState => "dstate",
        }
    }
}

/// A local request that is waiting for the peer's reply.
#[derive(Clone, PartialEq, Eq, Debug)]
struct PendingRequest {
    client: ClientId,
    peer: NodeName,
    id: String,
    until: Instant,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    Outdate { job: JobId },
    Check { job: JobId },
    Pause { until: Instant },
}

/// An outdate operation requested by other nodes.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Work {
    /// The requesting nodes, with their request IDs if they sent any.
    askers: Vec<(NodeName, Option<String>)>,
    until: Instant,
    step: Step,
}

/// The state of a dopd.
#[derive(Clone, Debug)]
pub struct Dopd {
    peers: Peers,
    /// A prefix for request IDs, which distinguishes them from those of an earlier dopd on this node.
    life: String,
    asked: BTreeMap<DrbdName, PendingRequest>,
    work: BTreeMap<DrbdName, Work>,
    requests: u64,
    jobs: u64,
    out: Vec<Action>,
}

fn margin(time: Duration) -> Duration {
    MARGIN.min(time / 5)
}

fn milliseconds(message: &Message, name: &str, default: Duration) -> Duration {
    let given = message.dec(name).map(Duration::from_millis);
    given.unwrap_or(default).min(LONGEST)
}

impl Dopd {
    /// `life` must differ from the value used by every earlier dopd on this node.
    pub fn new(me: NodeName, life: String) -> Self {
        Self {
            peers: Peers::new(me),
            life,
            asked: BTreeMap::new(),
            work: BTreeMap::new(),
            requests: 0,
            jobs: 0,
            out: Vec::new(),
        }
    }

    pub fn handle(&mut self, now: Instant, event: Event) -> Vec<Action> {
        match event {
            Event::Nodes(nodes) => {
                self.peers.list(&nodes);
                self.forget_the_away();
            }
            Event::News(message) => self.news(now, &message),
            Event::Request { client, message } => self.request(now, client, &message),
            Event::Left { client } => self.asked.retain(|_, a| a.client != client),
            Event::Ran { job, exit, output } => self.ran(now, job, &exit, &output),
            Event::Timer => {}
        }
        self.timer(now);
        std::mem::take(&mut self.out)
    }

    /// When [`Event::Timer`] is due.
    pub fn deadline(&self) -> Instant {
        let pauses = self.work.values().filter_map(|w| match w.step {
            Step::Pause { until } => Some(until),
            Step::Outdate { .. } | Step::Check { .. } => None,
        });
        let asked = self.asked.values().map(|a| a.until);
        pauses.chain(asked).min().unwrap_or(Instant::NEVER)
    }

    fn timer(&mut self, now: Instant) {
        let late: Vec<DrbdName> = self
            .asked
            .iter()
            .filter(|(_, a)| now >= a.until)
            .map(|(r, _)| r.clone())
            .collect();
        for resource in late {
            let Some(asked) = self.asked.remove(&resource) else {
                continue;
            };
            log::error!(
                "resource {resource}: node {} is in the cluster, but its dopd did not answer in time; check that its \
                 ha.cf starts dopd, and see its log",
                asked.peer
            );
            self.answer(asked.client, &resource, &asked.peer, Outcome::Failed);
        }
        let due = |w: &Work| matches!(w.step, Step::Pause { until } if now >= until);
        let due: Vec<DrbdName> = self
            .work
            .iter()
            .filter(|(_, w)| due(w))
            .map(|(r, _)| r.clone())
            .collect();
        for resource in due {
            self.run(&resource, Verb::Outdate);
        }
    }

    fn answer(&mut self, client: ClientId, resource: &DrbdName, peer: &NodeName, outcome: Outcome) {
        log::info!("resource {resource}: result for peer {peer}: {outcome}");
        self.out.push(Action::Answer { client, outcome });
    }

    /// Handles a request from the local socket. Every request that can be parsed gets a reply.
    fn request(&mut self, now: Instant, client: ClientId, message: &Message) {
        let mut refuse = |why: String, outcome: Outcome| {
            log::warn!("request refused: {why}; answer: {}", outcome.number());
            self.out.push(Action::Answer { client, outcome });
        };
        let text = |name: &str| message.get(name).unwrap_or("");
        if message.kind() != word::OUTDATER {
            let kind: String = message.kind().chars().take(40).collect();
            return refuse(
                format!("unknown request type \"{}\"", kind.escape_debug()),
                Outcome::Failed,
            );
        }
        let resource: DrbdName = match text(word::OUTDATER_RES).parse() {
            Ok(resource) => resource,
            Err(e) => return refuse(format!("{e}"), Outcome::Failed),
        };
        let peer: NodeName = match text(word::OUTDATER_PEER).parse() {
            Ok(peer) => peer,
            Err(e) => return refuse(format!("resource {resource}: {e}"), Outcome::Unreachable),
        };
        if let Some(away) = self.peers.away(&peer) {
            log::warn!("resource {resource}: node {peer} {}", away.why());
            return self.answer(client, &resource, &peer, Outcome::Unreachable);
        }
        if let Some(other) = self.asked.get(&resource) {
            log::warn!(
                "resource {resource}: a request to node {} is already in progress",
                other.peer
            );
            return self.answer(client, &resource, &peer, Outcome::Busy);
        }
        if self.asked.len() >= MOST {
            return refuse(
                format!("resource {resource}: {MOST} requests are already in progress"),
                Outcome::Failed,
            );
        }
        let time = milliseconds(message, word::OUTDATER_TIMEOUT, TIMEOUT);
        self.requests += 1;
        let id = format!("{}-{}", self.life, self.requests);
        let until = now + time.saturating_sub(margin(time));
        log::info!("resource {resource}: asking node {peer} to mark its data outdated");
        self.asked.insert(
            resource.clone(),
            PendingRequest {
                client,
                peer,
                id,
                until,
            },
        );
        self.ask(now, &resource);
    }

    /// Sends a request to the peer's dopd. It is resent with the same ID if that dopd restarts.
    fn ask(&mut self, now: Instant, resource: &DrbdName) {
        let Some(asked) = self.asked.get(resource) else { return };
        let left = asked.until - now;
        let limit = left.saturating_sub(margin(left));
        let message = Message::new(word::START_OUTDATE)
            .with(word::DOP_RES, resource.as_str())
            .with(word::DOP_ID, asked.id.as_str())
            .with(word::DOP_LIMIT, limit.as_millis().to_string());
        self.out.push(Action::Send {
            node: asked.peer.clone(),
            message,
        });
    }

    fn news(&mut self, now: Instant, message: &Message) {
        let Ok(src) = message.get(fields::SRC).unwrap_or("").parse::<NodeName>() else {
            return;
        };
        let status = message.get(fields::STATUS).unwrap_or("");
        // Only messages from the daemons lack a client ID. Do not let a client's message pass as one of them.
        let of_client = message.get(fields::FROM_ID);
        match (message.kind(), of_client) {
            ("status" | "NS_st", None) => self.peers.status(&src, status, message.hex(fields::GENERATION)),
            ("shutdone", None) => self.peers.stopped(&src, message.hex(fields::GENERATION)),
            (request::CLSTAT, Some(CLIENT)) if status == "join" => {
                let to = |(_, a): &(&DrbdName, &PendingRequest)| a.peer == src;
                let again: Vec<DrbdName> = self.asked.iter().filter(to).map(|(r, _)| r.clone()).collect();
                for resource in again {
                    log::info!("resource {resource}: dopd on node {src} has started; repeating the request");
                    self.ask(now, &resource);
                }
            }
            (word::START_OUTDATE, Some(CLIENT)) if self.peers.is_other(&src) => self.begin(now, src, message),
            (word::OUTDATE_RC, Some(CLIENT)) if self.peers.is_other(&src) => self.answered(&src, message),
            _ => {}
        }
        self.forget_the_away();
    }

    /// Fails the pending requests to nodes that are no longer available.
    fn forget_the_away(&mut self) {
        let gone = |a: &PendingRequest| self.peers.away(&a.peer);
        let gone: Vec<(DrbdName, Away)> = self
            .asked
            .iter()
            .filter_map(|(r, a)| Some((r.clone(), gone(a)?)))
            .collect();
        for (resource, away) in gone {
            let Some(asked) = self.asked.remove(&resource) else {
                continue;
            };
            log::warn!("resource {resource}: node {} {}", asked.peer, away.why());
            self.answer(asked.client, &resource, &asked.peer, Outcome::Unreachable);
        }
    }

    /// Handles a result from a peer. It must come from the node that was asked, and must match the request ID if it has
    /// one. The heartbeat 3.0.6 dopd sends no ID, so its late reply counts for the next request.
    fn answered(&mut self, src: &NodeName, message: &Message) {
        let Ok(resource) = message.get(word::DOP_RES).unwrap_or("").parse::<DrbdName>() else {
            return log::warn!("node {src}: ignoring a result without a valid resource name");
        };
        let ours = |a: &&PendingRequest| a.peer == *src && message.get(word::DOP_ID).is_none_or(|id| id == a.id);
        let Some(asked) = self.asked.get(&resource).filter(ours).cloned() else {
            return log::info!(
                "resource {resource}: ignoring a reply from node {src} to a request that is no longer pending"
            );
        };
        let outcome = match message.dec(word::DOP_VALUE).and_then(Outcome::of_number) {
            Some(good @ (Outcome::Inconsistent | Outcome::Outdated | Outcome::Primary | Outcome::Failed)) => good,
            // A node that replies is reachable, whatever the reply says.
            other => {
                log::error!(
                    "resource {resource}: node {src} replied {other:?}, which is not a result of drbdadm outdate"
                );
                Outcome::Failed
            }
        };
        self.asked.remove(&resource);
        self.answer(asked.client, &resource, src, outcome);
    }

    /// Handles a peer's request to outdate the local data.
    fn begin(&mut self, now: Instant, src: NodeName, message: &Message) {
        let id = message.get(word::DOP_ID).map(str::to_owned);
        let text = message.get(word::DOP_RES).unwrap_or("");
        let resource: DrbdName = match text.parse() {
            Ok(resource) => resource,
            Err(e) => {
                log::warn!("node {src}: cannot outdate: {e}");
                if text.len() > LONGEST_ECHO {
                    return;
                }
                return self.reply(&src, text, id.as_deref(), Outcome::Failed);
            }
        };
        if let Some(work) = self.work.get_mut(&resource) {
            let asker = (src, id);
            if !work.askers.contains(&asker) && work.askers.len() < MOST_ASKERS {
                work.askers.push(asker);
            }
            return;
        }
        if self.work.len() >= MOST {
            log::error!("resource {resource}: not outdated: drbdadm is busy with {MOST} other resources");
            return self.reply(&src, text, id.as_deref(), Outcome::Failed);
        }
        log::info!("resource {resource}: node {src} requests that our data be marked outdated");
        let work = Work {
            askers: vec![(src, id)],
            until: now + milliseconds(message, word::DOP_LIMIT, LIMIT),
            step: Step::Pause { until: now },
        };
        self.work.insert(resource.clone(), work);
        self.run(&resource, Verb::Outdate);
    }

    fn run(&mut self, resource: &DrbdName, verb: Verb) {
        let Some(work) = self.work.get_mut(resource) else {
            return;
        };
        self.jobs += 1;
        let job = JobId(self.jobs);
        work.step = match verb {
            Verb::Outdate => Step::Outdate { job },
            Verb::DiskState => Step::Check { job },
        };
        self.out.push(Action::Run {
            job,
            verb,
            resource: resource.clone(),
            until: work.until,
        });
    }

    fn ran(&mut self, now: Instant, job: JobId, exit: &Exit, output: &str) {
        let of_job = |w: &Work| matches!(w.step, Step::Outdate { job: j } | Step::Check { job: j } if j == job);
        let Some((resource, work)) = self.work.iter_mut().find(|(_, w)| of_job(w)) else {
            return;
        };
        let resource = resource.clone();
        let outcome = match work.step {
            Step::Outdate { .. } => match of_outdate(exit) {
                Some(outcome) => outcome,
                None => return self.run(&resource, Verb::DiskState),
            },
            Step::Check { .. } | Step::Pause { .. } => match disk(exit, output) {
                Disk::Outdated => Outcome::Outdated,
                Disk::Worse => Outcome::Inconsistent,
                Disk::Good if now + AGAIN < work.until => {
                    log::info!("resource {resource}: DRBD has not detected the disconnection yet; retrying");
                    work.step = Step::Pause { until: now + AGAIN };
                    return;
                }
                Disk::Unknown if now + AGAIN < work.until => {
                    log::info!("resource {resource}: the disk state is unknown; retrying");
                    work.step = Step::Pause { until: now + AGAIN };
                    return;
                }
                Disk::Good => {
                    log::error!("resource {resource}: drbdadm outdate succeeded, but the data is not marked outdated");
                    Outcome::Failed
                }
                Disk::Unknown => {
                    log::error!("resource {resource}: drbdadm dstate did not report a disk state");
                    Outcome::Failed
                }
            },
        };
        let Some(work) = self.work.remove(&resource) else {
            return;
        };
        for (node, id) in work.askers {
            self.reply(&node, resource.as_str(), id.as_deref(), outcome);
        }
    }

    fn reply(&mut self, node: &NodeName, resource: &str, id: Option<&str>, outcome: Outcome) {
        log::info!(
            "resource {}: result for node {node}: {}",
            resource.escape_debug(),
            outcome.number()
        );
        let mut message = Message::new(word::OUTDATE_RC)
            .with(word::DOP_VALUE, outcome.number().to_string())
            .with(word::DOP_RES, resource);
        if let Some(id) = id {
            message.set(word::DOP_ID, id);
        }
        self.out.push(Action::Send {
            node: node.clone(),
            message,
        });
    }
}

/// Builds the reply for the local socket.
pub fn answer(outcome: Outcome) -> Message {
    Message::new(word::OUTDATER_RC).with(word::DOP_VALUE, outcome.number().to_string())
}
