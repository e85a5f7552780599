//! The client API of heartbeat 1.x: the requests that clients may send to the daemon, and the replies.
//!
//! * `sending`: which messages a named client may send to its peers;
//! * [`order`]: delivers joins and leaves from other nodes in their original order;
//! * [`answers`]: computes the reply to a query from the context;
//!
//! This module does no I/O. The FIFOs are in [`ha_ipc`]. Nothing that a client writes is trusted if the kernel can
//! supply the same fact. Every request except `signoff` and `set_sendqlen` is answered.

pub mod answers;
pub mod order;
mod sending;

use crate::groups::messages::OF_NODES;
use crate::messaging::counters::Counters;
use crate::messaging::node::Node;
use ha_base::ids::ClientId;
use ha_base::ids::NodeName;
use ha_base::json::Json;
use ha_base::json::Typed;
use ha_base::msg::request::{Identity, Kind, field};
use ha_base::msg::{Message, fields};
use ha_base::problem::{self, Effect};
use ha_base::quorum::Holdings;
use ha_base::sorted::Map;
use ha_base::status::Reported;
use ha_base::status::crm::{Crm, REPORT_EVERY};
use ha_base::time::{Duration, Instant, Now};
use ha_conf::HaCf;
use std::net::IpAddr;
use std::sync::Arc;

/// The maximum number of problems that one client can report.
const MOST_PROBLEMS: usize = 16;

/// What a request may depend on.
#[derive(Clone, Copy, Debug)]
pub struct Context<'a> {
    pub me: &'a NodeName,
    pub cf: &'a HaCf,
    pub nodes: &'a [Node],
    /// The sets that this node owns, even if they are empty.
    pub rsc_hold: &'static str,
    /// The word for `cl_status rscstatus`.
    pub rscstatus: &'static str,
}

/// The result of a request or an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    Reply {
        client: ClientId,
        message: Message,
    },
    Drop {
        client: ClientId,
    },
    /// Reply with [`answers::status`]. The status is built only for this request.
    Status {
        client: ClientId,
    },
    /// Send to all nodes. `client` is notified if the message cannot be sent.
    Send {
        client: Option<ClientId>,
        message: Message,
    },
    /// Make these addresses permanent.
    Keep {
        permanent: Vec<IpAddr>,
    },
    /// The holdings of crmd, for the quorum protocol.
    Hold {
        holdings: Holdings,
    },
    /// Reply with the verdict of [`crate::drbd_fencing`].
    FenceDrbd {
        client: ClientId,
        resource: String,
        is_primary: bool,
    },
    /// For the resource manager of this node, as if it had been written into the command FIFO.
    Order {
        message: Message,
    },
    /// Send this signal to the client's process after each message, or none if 0.
    Signal {
        client: ClientId,
        pid: u32,
        signal: u8,
    },
}

/// The message classes, which are the bits of `setfilter` in heartbeat 3.0.6.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u32)]
pub enum Class {
    /// Accepted, and not just a heartbeat.
    Keep = 1,
    /// A heartbeat or a repetition of claims that reports no change.
    NoChange = 2,
    /// A client's request.
    Request = 16,
}

/// Includes the 3.0.6 classes that are never reported here: 4 (dropped), 8 (duplicate) and 32 (retransmission request).
const ALL_CLASSES: u64 = 0x3f;
/// Classes that reveal more than every client sees are restricted to root and hacluster.
const DEBUG_CLASSES: u64 = ALL_CLASSES & !(Class::Keep as u64);
/// A client may request any signal below this number except SIGKILL and SIGSTOP, as in heartbeat 3.0.6.
const SIGNALS: u64 = 32;
const KILL_AND_STOP: [u64; 2] = [9, 19];

/// The rate limit for one client's log lines.
const LINES: u32 = 100;
const LINES_TIME: Duration = Duration::from_secs(10);
/// In characters. The log truncates lines at 4000 bytes.
const LONGEST_LINE: usize = 900;

/// A client that has signed on.
#[derive(Debug)]
struct Client {
    /// The `from_id`, which is a pid or a name.
    name: String,
    kind: Kind,
    who: Identity,
    /// The pid that the client claims. It is signalled only after the kernel has confirmed it.
    pid: Option<u32>,
    /// The sequence number of a named client's sign-on to this daemon.
    generation: u64,
    /// The classes that the client wants. Casual clients start with none, so that they need not discard events.
    filter: u64,
    /// The number of lines logged in the current period, and when the period began.
    lines: u32,
    lines_since: Instant,
    /// The problems that the client has reported.
    problems: Vec<Reported>,
    /// The last report of crmd, and when it arrived.
    crm: Option<(Arc<Crm>, Instant)>,
    /// The client's virtual IPs, which need a lease.
    addresses: Vec<IpAddr>,
}

/// The clients that have signed on.
#[derive(Debug, Default)]
pub struct Clients {
    signed: Map<ClientId, Client>,
    /// The number of sign-ons by named clients.
    generations: u64,
    counters: Counters,
}

impl Clients {
    /// Handles a client's message. `room` is the number of messages that clients may currently send to the cluster.
    pub fn request(
        &mut self,
        now: Now,
        client: ClientId,
        who: Identity,
        message: &Message,
        context: &Context<'_>,
        room: usize,
    ) -> Vec<Answer> {
        let reqtype = message.get(field::REQTYPE).unwrap_or("");
        let one = |message: Message| vec![Answer::Reply { client, message }];
        let last = |message: Message| vec![Answer::Reply { client, message }, Answer::Drop { client }];
        if reqtype == ha_base::msg::request::SIGNON && message.kind() == ha_base::msg::request::REQUEST {
            if self.signed.contains_key(&client) {
                return one(ha_base::msg::request::refusal(
                    reqtype,
                    "duplicate add request: the client is already signed on",
                ));
            }
            return match self.sign_on(now, client, who, message, context) {
                Ok(joined) => {
                    let mut answers = one(answers::sign_on(context));
                    answers.extend(joined);
                    answers
                }
                Err(why) => {
                    let id = message.get(fields::FROM_ID).unwrap_or("").escape_debug().to_string();
                    self.complain(now, "refused_sign_ons", &format!("client {id}: sign-on refused: {why}"));
                    last(ha_base::msg::request::refusal(reqtype, &why))
                }
            };
        }
        let Some(signed) = self.signed.get_mut(&client) else {
            return last(ha_base::msg::request::refusal(reqtype, ha_base::msg::request::EPERM));
        };
        if message.kind() != ha_base::msg::request::REQUEST {
            return self.message(now, client, message, context);
        }
        // The FIFOs identify the client. A message that claims another identity is an error or an attack.
        if message.get(fields::FROM_ID).is_some_and(|id| id != signed.name) || signed.who != who {
            let line = format!("client {}: its request names another client; refused", signed.name);
            self.complain(now, "mismatched_requests", &line);
            return one(ha_base::msg::request::refusal(reqtype, ha_base::msg::request::EPERM));
        }
        let done = |result: Result<(), &str>| match result {
            Ok(()) => answers::done(reqtype),
            Err(why) => ha_base::msg::request::refusal(reqtype, why),
        };
        match reqtype {
            ha_base::msg::request::SIGNOFF => {
                let mut answers = vec![Answer::Drop { client }];
                answers.extend(self.gone(client, "signoff"));
                answers
            }
            ha_base::msg::request::SETFILTER => one(done(signed.set_filter(message, context))),
            ha_base::msg::request::SETSIGNAL => match signed.wants_signal(message) {
                Ok((pid, signal)) => vec![
                    Answer::Signal { client, pid, signal },
                    Answer::Reply {
                        client,
                        message: answers::done(reqtype),
                    },
                ],
                Err(why) => one(ha_base::msg::request::refusal(reqtype, why)),
            },
            ha_base::msg::request::LOG => one(done(signed.log(now.mono, message, context))),
            ha_base::msg::request::PROBLEM => one(done(signed.report(now.mono, message, context))),
            ha_base::msg::request::ADDRESSES => match signed.has_addresses(message, context) {
                Ok(permanent) => vec![
                    Answer::Keep { permanent },
                    Answer::Reply {
                        client,
                        message: answers::done(reqtype),
                    },
                ],
                Err(why) => one(ha_base::msg::request::refusal(reqtype, why)),
            },
            ha_base::msg::request::HOLDINGS => match signed.holdings(message, context) {
                Ok(holdings) => {
                    let mut answers = one(answers::done(reqtype));
                    answers.push(Answer::Hold { holdings });
                    answers
                }
                Err(why) => one(ha_base::msg::request::refusal(reqtype, why)),
            },
            ha_base::msg::request::DRBD_FENCE => match signed.fences_drbd(client, message) {
                Ok(answer) => vec![answer],
                Err(why) => one(ha_base::msg::request::refusal(reqtype, why)),
            },
            ha_base::msg::request::GETSTATUS => vec![Answer::Status { client }],
            // This belongs to heartbeat 3.0.6's socket protocol, where it has no reply.
            ha_base::msg::request::SET_SENDQLEN => Vec::new(),
            ha_base::msg::request::CLIENTSTATUS => {
                let from = signed.name.clone();
                match answers::client_status(message, context, |name| self.is_here(name)) {
                    answers::ClientStatus::Known(message) => one(message),
                    answers::ClientStatus::Ask { .. } if room == 0 => {
                        one(ha_base::msg::request::refusal(reqtype, ha_base::msg::request::EAGAIN))
                    }
                    // That node sends the reply as a separate message.
                    answers::ClientStatus::Ask { node, client: name } => vec![Answer::Send {
                        client: Some(client),
                        message: Message::new(ha_base::msg::request::QUERY_CSTATUS)
                            .with(fields::DEST, node.as_str())
                            .with(field::CLIENT, name)
                            .with(fields::FROM_ID, from),
                    }],
                }
            }
            _ => answers::question(reqtype, message, context)
                .into_iter()
                .map(|message| Answer::Reply { client, message })
                .collect(),
        }
    }

    /// The problems that clients have reported.
    pub fn reported(&self) -> Vec<Reported> {
        self.signed.values().flat_map(|c| c.problems.iter().cloned()).collect()
    }

    /// The report of crmd, unless crmd has stopped repeating it.
    pub fn crm(&self, now: Instant) -> Option<Arc<Crm>> {
        let (crm, at) = self.signed.values().find_map(|c| c.crm.clone())?;
        (now - at < REPORT_EVERY * 3).then_some(crm)
    }

    /// The client addresses whose leases are renewed with each heartbeat.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.signed.values().flat_map(|c| c.addresses.iter().copied())
    }

    /// Answers a peer's query about a local client.
    pub fn answer_query(&self, query: &Message) -> Option<Message> {
        let asker = query.get(fields::SRC)?;
        let (name, from) = (query.get(field::CLIENT)?, query.get(fields::FROM_ID)?);
        Some(
            Message::new(ha_base::msg::request::RESPOND_CSTATUS)
                .with(fields::DEST, asker)
                .with(fields::RESULT, ha_base::msg::request::OK)
                .with(field::CLIENT, name)
                .with(fields::TO_ID, from)
                .with(field::CLIENT_STATUS, answers::online(self.is_here(name))),
        )
    }

    pub fn named(&self, name: &str) -> Option<ClientId> {
        self.signed.iter().find(|(_, c)| c.name == name).map(|(id, _)| *id)
    }

    /// Whether there is no client to publish to.
    pub fn is_empty(&self) -> bool {
        self.signed.is_empty()
    }

    /// A client has left or was disconnected. The clients of the same name on all nodes are told why.
    #[must_use]
    pub fn gone(&mut self, client: ClientId, why: &str) -> Option<Answer> {
        let client = self.signed.remove(&client)?;
        client.tells("leave", why)
    }

    /// Hands an accepted message, or a change (`status`, `ifstat`, `hb_phase`), to every client that wants it.
    pub fn publish(&mut self, message: &Message) -> Vec<Answer> {
        self.publish_as(Class::Keep, message)
    }

    /// The same for messages that only debugging clients see.
    pub fn publish_as(&mut self, class: Class, message: &Message) -> Vec<Answer> {
        let to = message.get(fields::TO_ID);
        // The client that requested this message is waiting for it, regardless of its filter.
        let asked_for = message.kind() == ha_base::msg::request::RESPOND_CSTATUS && to.is_some();
        // hb_standby and similar commands wait for a phase, and could not keep up with the messages about many groups.
        let brief = || {
            let mut brief = message.clone();
            OF_NODES.iter().for_each(|field| brief.remove(field));
            brief
        };
        self.signed
            .iter()
            .filter(|(_, c)| c.filter & class as u64 != 0 || asked_for)
            .filter(|(_, c)| to.is_none_or(|to| to == c.name))
            .map(|(&client, c)| Answer::Reply {
                client,
                message: match c.kind {
                    Kind::Casual => brief(),
                    Kind::Named => message.clone(),
                },
            })
            .collect()
    }

    fn sign_on(
        &mut self,
        now: Now,
        client: ClientId,
        who: Identity,
        message: &Message,
        context: &Context<'_>,
    ) -> Result<Option<Answer>, String> {
        let name = message
            .get(fields::FROM_ID)
            .ok_or("invalid id info: from_id is missing")?;
        let kind =
            ha_base::msg::request::kind_of_id(name).ok_or("invalid id info: from_id is neither a pid nor a name")?;
        let pid = match message.get(field::PID) {
            None => None,
            Some(_) => Some(
                message
                    .dec(field::PID)
                    .and_then(|p| u32::try_from(p).ok())
                    .ok_or("bad pid")?,
            ),
        };
        if kind == Kind::Named && self.is_here(name) {
            return Err("duplicate add request: a client with this name is already signed on".to_owned());
        }
        let cf = context.cf;
        cf.accounts
            .check(&cf.apiauth, name, kind == Kind::Casual, who.uid, who.gid)?;
        let (generation, filter) = match kind {
            Kind::Casual => (0, 0),
            Kind::Named => (self.generations, Class::Keep as u64),
        };
        self.generations += u64::from(kind == Kind::Named);
        let signed = Client {
            name: name.to_owned(),
            kind,
            who,
            pid,
            generation,
            filter,
            lines: 0,
            lines_since: now.mono,
            problems: Vec::new(),
            crm: None,
            addresses: Vec::new(),
        };
        let joined = signed.tells("join", "signon");
        self.signed.insert(client, signed);
        Ok(joined)
    }

    fn is_here(&self, name: &str) -> bool {
        self.named(name).is_some()
    }

    fn complain(&mut self, now: Now, cause: &'static str, line: &str) {
        self.counters
            .complain(now.mono, log::Level::Warn, cause, || line.to_owned());
    }
}

impl Client {
    fn set_filter(&mut self, message: &Message, context: &Context<'_>) -> Result<(), &'static str> {
        let mask = message.hex(field::FMASK).ok_or(ha_base::msg::request::EINVAL)?;
        if mask & ALL_CLASSES == 0 {
            return Err(ha_base::msg::request::EINVAL);
        }
        if mask & DEBUG_CLASSES != 0 && !context.cf.accounts.is_trusted(self.who.uid) {
            return Err(ha_base::msg::request::EPERM);
        }
        self.filter = mask & ALL_CLASSES;
        Ok(())
    }

    fn report(&mut self, now: Instant, message: &Message, context: &Context<'_>) -> Result<(), &'static str> {
        if self.kind == Kind::Casual || !context.cf.accounts.is_trusted(self.who.uid) {
            return Err(ha_base::msg::request::EPERM);
        }
        let json = |name| message.get(name).map(Json::parse).transpose();
        let (Ok(several), Ok(crm)) = (json(field::JSON), json(field::CRM)) else {
            return Err(ha_base::msg::request::EINVAL);
        };
        let one = message.get(field::TEXT).filter(|t| !t.is_empty()).map(|text| Reported {
            text: text.to_owned(),
            bad: message.get(field::BAD) == Some("1"),
            object: self.name.clone(),
            ..Reported::default()
        });
        let all = several.map_or_else(|| one.into_iter().collect(), |list| Vec::<Reported>::from_json(&list));
        let clean = |text: String| text.chars().filter(|c| !c.is_control()).take(LONGEST_LINE).collect();
        let cleaned = all.into_iter().take(MOST_PROBLEMS).map(|problem| Reported {
            client: self.name.clone(),
            text: clean(problem.text),
            since: problem.since.filter(|at| *at > 0),
            object: clean(problem.object),
            node: problem.node.map(clean),
            group: problem.group.map(clean),
            remedy: problem.remedy.map(clean),
            ..problem
        });
        self.problems = cleaned.collect();
        self.crm = match crm {
            // crmd confirms its previous report.
            Some(Json::Null) => self.crm.take().map(|(crm, _)| (crm, now)),
            other => other.map(|crm| (Arc::new(Crm::from_json(&crm)), now)),
        };
        Ok(())
    }

    fn holdings(&self, message: &Message, context: &Context<'_>) -> Result<Holdings, &'static str> {
        if self.name != "crmd" || !context.cf.crm || !context.cf.accounts.is_trusted(self.who.uid) {
            return Err(ha_base::msg::request::EPERM);
        }
        let json = message.get(field::JSON).and_then(|text| Json::parse(text).ok());
        json.map(|json| Holdings::from_json(&json))
            .ok_or(ha_base::msg::request::EINVAL)
    }

    fn fences_drbd(&self, client: ClientId, message: &Message) -> Result<Answer, &'static str> {
        if self.who.uid != 0 {
            return Err(ha_base::msg::request::EPERM);
        }
        let resource = message.get(field::DRBD_RESOURCE).unwrap_or_default();
        let is_name = |c: char| c.is_ascii_alphanumeric() || "._+-".contains(c);
        if resource.is_empty() || !resource.chars().all(is_name) {
            return Err(ha_base::msg::request::EINVAL);
        }
        Ok(Answer::FenceDrbd {
            client,
            resource: resource.to_owned(),
            is_primary: message.get(field::DRBD_ROLE) == Some("primary"),
        })
    }

    /// Records the addresses that need a lease. Returns those that do not.
    fn has_addresses(&mut self, message: &Message, context: &Context<'_>) -> Result<Vec<IpAddr>, &'static str> {
        if self.kind == Kind::Casual || !context.cf.accounts.is_trusted(self.who.uid) {
            return Err(ha_base::msg::request::EPERM);
        }
        let list = |name: &str| {
            let words = message.get(name).unwrap_or_default().split_whitespace();
            let addresses: Result<Vec<IpAddr>, _> = words.map(str::parse).collect();
            addresses.map_err(|_| ha_base::msg::request::EINVAL)
        };
        let permanent = list(field::PERMANENT)?;
        self.addresses = list(field::TEXT)?;
        Ok(permanent)
    }

    /// Logs a client's text, with a rate limit. This is permitted for named clients, and for those running as root or
    /// hacluster.
    fn log(&mut self, now: Instant, message: &Message, context: &Context<'_>) -> Result<(), &'static str> {
        if self.kind == Kind::Casual && !context.cf.accounts.is_trusted(self.who.uid) {
            return Err(ha_base::msg::request::EPERM);
        }
        let (Some(text), Some(level)) = (
            message.get(field::TEXT),
            message.get(field::LEVEL).and_then(|l| l.parse().ok()),
        ) else {
            return Err(ha_base::msg::request::EINVAL);
        };
        let target = message.get(field::PROBLEM).filter(|target| problem::is_target(target));
        let target = target.unwrap_or_default();
        if let Some(Effect::Clear(condition, object)) = Effect::of(level, target) {
            if context.cf.accounts.is_trusted(self.who.uid) {
                condition.clear(object);
            }
            return Ok(());
        }
        let name = &self.name;
        if now - self.lines_since >= LINES_TIME {
            if self.lines > LINES {
                log::warn!("client {name}: {} of its log lines were suppressed", self.lines - LINES);
            }
            (self.lines_since, self.lines) = (now, 0);
        }
        self.lines = self.lines.saturating_add(1);
        if self.lines > LINES {
            return Err(ha_base::msg::request::EAGAIN);
        }
        let text: String = text.chars().take(LONGEST_LINE).collect();
        // The process ID of a command means nothing in the status.
        let is_named = self.kind == Kind::Named || target.is_empty();
        let target = problem::with_origin(level, target, || name.clone());
        if is_named {
            log::log!(target: &target, level, "{name}: {text}");
        } else {
            log::log!(target: &target, level, "{text}");
        }
        Ok(())
    }

    fn wants_signal(&self, message: &Message) -> Result<(u32, u8), &'static str> {
        let signal = message.dec(field::SIGNAL).ok_or(ha_base::msg::request::EINVAL)?;
        if signal >= SIGNALS || KILL_AND_STOP.contains(&signal) {
            return Err(ha_base::msg::request::EINVAL);
        }
        let pid = self.pid.ok_or(ha_base::msg::request::EINVAL)?;
        Ok((pid, signal as u8))
    }

    /// Builds `hbapi-clstat` for the clients of this name. Casual clients are not announced. The fields, including
    /// `src`, are in heartbeat 3.0.6's order.
    fn tells(&self, what: &str, why: &str) -> Option<Answer> {
        if self.kind == Kind::Casual {
            return None;
        }
        let message = Message::new(ha_base::msg::request::CLSTAT)
            .with(fields::STATUS, what)
            .with(fields::FROM_ID, self.name.as_str())
            .with(fields::TO_ID, self.name.as_str())
            .with(fields::SRC, "")
            .with(fields::INFO, why)
            .with(field::CLIENT_GEN, self.generation.to_string());
        Some(Answer::Send { client: None, message })
    }
}

#[cfg(test)]
pub(crate) mod tests;
