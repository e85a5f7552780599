//! What happened in a run: the last steps or all of them, and a hash of everything that the daemons did.
//!
//! The hash must survive a restructuring of the daemon. It therefore covers no job numbers, and no `Debug` output of
//! the daemon's types, and none of its wording.

use super::plan::Fault;
use ha_base::ids::{MediumId, ResourceName};
use ha_base::msg::{Message, fields, netstring};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::Action;
use ha_heartbeat_model::groups::Task;
use ha_heartbeat_model::groups::inheritance::Goal;
use ha_heartbeat_model::groups::lookout::AddressRequest;
use ha_heartbeat_model::messaging::quorum::QuorumAction;
use ha_scripts::job::{Exit, Verb};
use std::collections::VecDeque;
use std::fmt::{self, Display};
use std::sync::Arc;

/// The number of entries that are kept, unless all are.
const KEPT: usize = 6000;
/// The number of lines in a failure report.
const SHOWN: usize = 70;

#[derive(Clone, Debug)]
pub enum Line {
    Fault(Fault),
    /// A daemon starts.
    Started,
    Fenced,
    Sent(MediumId, Arc<[u8]>),
    /// The daemon asks for a script, with its timeout.
    Run(ResourceName, Verb, Duration),
    Ended(ResourceName, Verb, Exit),
    Note(String),
    /// An action that is too frequent for a failure report.
    Routine(String),
    /// A daemon is given a packet. Only a complete trace has this, and it is not hashed.
    Received(Arc<[u8]>),
    /// The resources that may be active on the machine have changed. Only a complete trace has this, and it is not hashed.
    Occupies(Vec<ResourceName>),
}

#[derive(Clone, Debug)]
pub struct Entry {
    pub at: Instant,
    pub node: Option<usize>,
    pub line: Line,
    /// The hash of the run up to and including this entry.
    pub hash: u64,
}

#[derive(Debug)]
pub struct Trace {
    entries: VecDeque<Entry>,
    is_complete: bool,
    hash: u64,
}

impl Trace {
    pub fn new(is_complete: bool) -> Self {
        Self {
            entries: VecDeque::new(),
            is_complete,
            hash: 0xcbf2_9ce4_8422_2325,
        }
    }

    /// FNV-1a over eight bytes at a time, which is fast and good enough to detect a difference.
    fn mix(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.hash = (self.hash ^ u64::from_le_bytes(word)).wrapping_mul(0x0000_0100_0000_01b3);
            self.hash ^= self.hash >> 29;
        }
    }

    pub fn hash(&self) -> u64 {
        self.hash
    }

    pub fn entries(&self) -> impl Iterator<Item = &Entry> {
        assert!(self.is_complete, "set Config::keeps_trace");
        self.entries.iter()
    }

    pub fn add(&mut self, at: Instant, node: Option<usize>, line: Line) {
        if line.is_hashed() {
            self.mix(&at.as_millis().to_le_bytes());
            self.mix(&node.map_or(u64::MAX, |node| node as u64).to_le_bytes());
            match &line {
                Line::Sent(medium, bytes) => {
                    self.mix(&(medium.0 as u64).to_le_bytes());
                    self.mix(bytes);
                }
                Line::Note(text) | Line::Routine(text) => self.mix(text.as_bytes()),
                other => self.mix(other.to_string().as_bytes()),
            }
        }
        let hash = self.hash;
        let entry = Entry { at, node, line, hash };
        if log::log_enabled!(log::Level::Trace)
            && let Some(text) = entry.brief()
        {
            log::trace!("{text}");
        }
        if self.entries.len() == KEPT && !self.is_complete {
            self.entries.pop_front();
        }
        self.entries.push_back(entry);
    }

    pub fn note(&mut self, at: Instant, node: Option<usize>, text: String) {
        self.add(at, node, Line::Note(text));
    }

    pub fn action(&mut self, at: Instant, node: usize, action: &Action) {
        if let Some(line) = line_of_action(action) {
            self.add(at, Some(node), line);
        }
    }

    /// The last lines. Heartbeats are included only if they carry new information.
    pub fn tail(&self) -> Vec<String> {
        let mut out: Vec<String> = self.entries.iter().rev().filter_map(Entry::brief).take(SHOWN).collect();
        out.reverse();
        out
    }
}

fn line_of_action(action: &Action) -> Option<Line> {
    Some(match action {
        Action::Send { medium, bytes } => Line::Sent(*medium, bytes.clone()),
        Action::Do(task) => return line_of_task(task),
        Action::Quorum(QuorumAction::Keep(record)) => {
            Line::Routine(format!("keeps the quorum record {}", record.to_text().trim_end()))
        }
        Action::Quorum(QuorumAction::ToWitness(packet)) => {
            Line::Routine(format!("asks the witness {}", packet.escape_ascii()))
        }
        Action::Quorum(QuorumAction::Mark(is_marked)) => Line::Note(format!("sets the leave marker to {is_marked}")),
        Action::Quorum(QuorumAction::Explain(reason)) => {
            Line::Note(format!("sets the reset marker to {}", reason.is_some()))
        }
        Action::Quorum(QuorumAction::Store(agreement)) => {
            let text = agreement.as_ref().map(ToString::to_string).unwrap_or_default();
            Line::Note(format!("stores the agreement {text:?}"))
        }
        Action::Quorum(QuorumAction::Reset) => Line::Note("orders a reset".to_owned()),
        Action::RememberNodes { table } => {
            Line::Routine(format!("saves {:?}", [&table.nodes, &table.deleted, &table.peers]))
        }
        Action::NeedGeneration { above } => Line::Note(format!("needs a generation above {above}")),
        Action::Notice { message } => Line::Routine(format!("notifies rc.d: {}", all_fields(message))),
        Action::MediaChanged => Line::Note("media changed".to_owned()),
        Action::Stopped => Line::Note("stopped".to_owned()),
        // What a client does shows in the daemon's next actions.
        Action::Reply { .. } | Action::Signal { .. } | Action::DropClient { .. } => return None,
    })
}

fn line_of_task(task: &Task) -> Option<Line> {
    Some(match task {
        Task::Run { command, .. } => Line::Run(command.resource.name.clone(), command.verb, command.limit),
        // The script that it ends appears as timed out.
        Task::Ping => Line::Routine("pings its master".to_owned()),
        Task::Reset => Line::Note("orders a reset".to_owned()),
        Task::Abort { .. } => Line::Note("aborts a script".to_owned()),
        Task::Fence { command, .. } => {
            let whom = command.node.as_ref().map_or("", |n| n.as_str());
            Line::Note(format!(
                "fence with device {}: {} {whom}",
                command.device,
                command.verb.as_str()
            ))
        }
        Task::Remember { groups } => {
            let held = groups.held.iter().map(|group| {
                let goal = match group.goal {
                    Goal::Run | Goal::Arrive { .. } => "run".to_owned(),
                    Goal::Shrink { kept } => format!("keep {kept}"),
                    Goal::Stop | Goal::Move { .. } => "stop".to_owned(),
                    Goal::Undecided => "undecided".to_owned(),
                };
                format!("[{}: {goal}]", list(&group.resources))
            });
            let failed = groups.failed.iter().map(|group| format!("[{}: failed]", group.key));
            Line::Note(format!("remembers {}", list(&held.chain(failed).collect::<Vec<_>>())))
        }
        Task::LoadEdit { .. } => Line::Note("asks for the edited haresources".to_owned()),
        Task::Identify { devices } => Line::Note(format!("asks for the UUIDs of [{}]", list(devices))),
        Task::Replace { pid } => Line::Note(format!("replaces process {pid}")),
        Task::Compare { number } => Line::Note(format!("asks for comparison {number}")),
        Task::Renew { at, addresses, .. } => {
            Line::Routine(format!("renews [{}] from {} ms", list(addresses), at.as_millis()))
        }
        Task::Keep { addresses, .. } => Line::Note(format!("keeps [{}]", list(addresses))),
        Task::Survey { to_bring_up, .. } => {
            Line::Routine(format!("surveys DRBD, and brings up [{}]", list(to_bring_up)))
        }
        Task::Drop { addresses } => Line::Note(format!("drops [{}]", list(addresses))),
        Task::Lookout { ask } => Line::Routine(match ask {
            AddressRequest::Watch { held, all, connections } => {
                format!("watches [{}] of [{}], connections {connections}", list(held), list(all))
            }
            AddressRequest::Whether { addresses, .. } => format!("probes [{}]", list(addresses)),
            AddressRequest::Announce { addresses } => format!("announces [{}]", list(addresses)),
            AddressRequest::Search { nodes, ports } => format!("searches for [{}] beside {ports:?}", list(nodes)),
            AddressRequest::Tickle { connections } => format!("tickles {connections:?}"),
        }),
    })
}

fn list<T: Display>(items: &[T]) -> String {
    items.iter().map(T::to_string).collect::<Vec<_>>().join(" ")
}

fn all_fields(message: &Message) -> String {
    let field = |name: &str| format!("{name}={}", message.get(name).unwrap_or("...").escape_debug());
    list(&message.fields().iter().map(|f| field(&f.name)).collect::<Vec<_>>())
}

pub fn decode(bytes: &[u8]) -> Option<Message> {
    Some(netstring::decode(bytes).ok()?.message)
}

impl Line {
    pub fn is_hashed(&self) -> bool {
        !matches!(self, Self::Received(_) | Self::Occupies(_))
    }
}

impl Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let packet = |bytes: &[u8]| decode(bytes).map_or_else(|| bytes.escape_ascii().to_string(), |m| all_fields(&m));
        match self {
            Self::Fault(Fault::Standby(node, set)) => write!(f, "* Standby({node}, {})", set.as_str()),
            Self::Fault(Fault::Takeover(node, set)) => write!(f, "* Takeover({node}, {})", set.as_str()),
            Self::Fault(fault) => write!(f, "* {fault:?}"),
            Self::Started => f.write_str("* starts"),
            Self::Fenced => f.write_str("* is fenced"),
            Self::Sent(medium, bytes) => write!(f, "-> medium {}: {}", medium.0, packet(bytes)),
            Self::Run(name, verb, limit) => write!(f, "run {name} {} within {limit:?}", verb.as_str()),
            Self::Ended(name, verb, Exit::Code(code)) => write!(f, "end {name} {}: status {code}", verb.as_str()),
            Self::Ended(name, verb, _) => write!(f, "end {name} {}: timed out", verb.as_str()),
            Self::Note(text) | Self::Routine(text) => write!(f, "* {text}"),
            Self::Received(bytes) => write!(f, "<- {}", packet(bytes)),
            Self::Occupies(names) => write!(f, "has [{}]", list(names)),
        }
    }
}

impl Entry {
    fn with_time(&self, text: &dyn Display) -> String {
        let who = self.node.map_or_else(|| "world".to_owned(), |n| format!("n{}", n + 1));
        format!("{:>12.3} {who:<5} {text}", self.at.as_millis() as f64 / 1000.0)
    }

    /// The entry as a failure report shows it, if it is of interest there.
    fn brief(&self) -> Option<String> {
        match &self.line {
            Line::Sent(MediumId(0), bytes) => Some(self.with_time(&brief_message(&decode(bytes)?)?)),
            Line::Sent(..) | Line::Routine(_) | Line::Received(_) | Line::Occupies(_) => None,
            Line::Fault(_) | Line::Started | Line::Fenced | Line::Run(..) | Line::Ended(..) | Line::Note(_) => {
                Some(self.to_string())
            }
        }
    }
}

impl Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.with_time(&self.line))
    }
}

fn brief_message(message: &Message) -> Option<String> {
    const NAMES: [&str; 9] = [
        "rsc_hold",
        "info",
        "isstable",
        "hb_to",
        "hb_groups",
        "dest",
        "st",
        "firstseq",
        "ipaddr",
    ];
    let kind = message.kind();
    if kind == "status" && message.get(fields::STATUS) == Some("active") || ["NS_ackmsg", "NS_hb_knock"].contains(&kind)
    {
        return None;
    }
    let field = |name: &&str| Some(format!("{name}={}", message.get(name)?));
    let words: Vec<String> = NAMES.iter().filter_map(field).collect();
    Some(format!("-> {kind} {}", words.join(" | ")))
}
