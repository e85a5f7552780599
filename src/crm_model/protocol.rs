//! The protocol between the crm tools and crmd, over the listener `crm/` (`ha_ipc::Server`).
//!
//! A request is a message of the connection's request type with `reqtype=crm-…`. The reply has the same `reqtype`,
//! `result=OK` and `rc`, which is 0 or the tool's exit status. On failure, `text` gives the reason. A CIB can exceed
//! the message size, so it is read in parts of at most [`PART`] bytes, and edits are sent in the same way. crmd keeps
//! the bounded state of a transfer in a [`Conversation`].
//!
//! Pure.

pub mod code;
mod transfer;

pub use transfer::{Conversation, MAX_EDITS, PART, cib_text, parts};

use crate::cib::document::Part;
use crate::cib::{Refusal, Version};
use ha_base::msg::{Message, fields, request};
use ha_base::time::Duration;

/// Notifies `watch` subscribers that the CIB or the membership has changed.
pub const CHANGED: &str = "crm-changed";

mod word {
    pub const OFFSET: &str = "offset";
    pub const SECTION: &str = "section";
    pub const TOTAL: &str = "total";
    pub const TEXT: &str = "text";
    pub const LAST: &str = "last";
    pub const PROGRAM: &str = "program";
    pub const RSC: &str = "rsc";
    pub const RC: &str = "rc";
    pub const NAME: &str = "name";
    pub const VALUE: &str = "value";
    pub const DAMPEN: &str = "dampen";
    pub const DELAY: &str = "delay";
    pub const PRIVATE: &str = "private";
    pub const SET: &str = "set";
    pub const CLASS: &str = "class";
    pub const PROVIDER: &str = "provider";
    pub const KIND: &str = "type";
    pub const UUID: &str = "uuid";
    pub const HOW: &str = "how";
    pub const DC: &str = "dc";
    pub const QUORUM: &str = "quorum";
    pub const MEMBERS: &str = "members";
    pub const STATE: &str = "state";
    pub const VERSION: &str = "version";
    pub const WARNING: &str = "warning";
}

/// A request from a tool.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// Opens the session. The reply is [`welcome`].
    SignOn,
    SignOff,
    Cluster,
    /// Reads the CIB text from this byte offset. Offset 0 takes a snapshot, from which later parts are served.
    Cib {
        offset: usize,
        part: Part,
    },
    /// One part of a list of edits (see [`wire`]). The last part is answered once all members have applied them.
    Apply {
        text: String,
        last: bool,
        program: String,
    },
    /// Clears failures. The reply follows the changes, and has a line for each resource and node.
    Cleanup {
        rsc: Option<String>,
        node: Option<String>,
    },
    /// Clears a resource's history, so that it is probed again.
    Refresh {
        rsc: Option<String>,
        node: Option<String>,
    },
    /// Simulates a monitor failure.
    Fail {
        rsc: String,
        node: String,
    },
    Attribute(Attribute),
    /// Lists the values of an attribute that are not in the CIB (private or dampened), as XML.
    Unwritten {
        name: String,
    },
    /// Answered when no actions are running or pending.
    Idle,
    /// Subscribes to a [`CHANGED`] message after each change.
    Watch,
    /// The meta-data of an agent, verbatim.
    Meta {
        class: String,
        provider: String,
        kind: String,
    },
    NodeRemove {
        node: String,
    },
    /// Answered when the fencing has succeeded or failed.
    Fence {
        node: String,
        /// `reboot`, `off` or `on`.
        how: String,
        program: String,
    },
    /// Adds to the fencing history that an administrator has declared a node down.
    Confirmed {
        node: String,
    },
    /// The recent fencing history, as XML. `forget` names a node, or `*`, whose entries are deleted.
    Fenced {
        forget: Option<String>,
    },
}

/// A transient node attribute, which is removed when the node leaves.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Attribute {
    pub name: String,
    /// `None` deletes the attribute.
    pub value: Option<String>,
    /// `None` means the node that receives the request.
    pub node: Option<String>,
    /// How long to wait for further changes before it is written.
    pub dampen: Duration,
    /// The id of its set. The default is `status-` followed by the node's id.
    pub set: Option<String>,
    pub delay: Delay,
    /// Shared with all nodes, but not written to the CIB.
    pub private: bool,
}

/// Which updates [`Attribute::dampen`] applies to.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Delay {
    #[default]
    This,
    ThisAndLater,
    /// Only sets the delay; the request carries no value.
    Later,
}

/// The answer to [`Request::Cluster`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Cluster {
    /// The node that answers.
    pub node: String,
    pub uuid: String,
    pub dc: Option<String>,
    pub quorum: bool,
    /// The members of this node's partition, sorted.
    pub members: Vec<String>,
    /// `S_IDLE`, `S_NOT_DC` and so on.
    pub state: String,
    pub version: Version,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    Cluster(Box<Cluster>),
    /// A part of the CIB's text, which has `total` bytes.
    Part {
        total: usize,
        text: String,
    },
    /// All members have the change.
    Applied {
        version: Version,
        /// A warning about the change, which was applied anyway.
        warning: Option<String>,
    },
    /// Success, with optional output.
    Done(String),
    /// Failure, with the exit status and the reason.
    Refused {
        code: u8,
        text: String,
    },
}

impl Answer {
    /// The refusal of a request that the ACLs forbid.
    pub fn denied(why: &str) -> Self {
        Self::Refused {
            code: code::DENIED,
            text: format!("Permission denied: {why}"),
        }
    }
}

impl From<&Refusal> for Answer {
    fn from(refusal: &Refusal) -> Self {
        Self::Refused {
            code: refusal.exit_code(),
            text: refusal.to_string(),
        }
    }
}

/// The state of a request if crmd dies before replying.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Left {
    /// The request can be repeated to the new crmd.
    Nothing,
    /// The preceding parts are lost too, so the transfer must restart.
    Part,
    /// The request may have been executed.
    PerhapsAll,
}

impl Request {
    /// The state of this request if crmd dies before replying.
    pub fn left(&self) -> Left {
        match self {
            Self::SignOn | Self::SignOff | Self::Cluster | Self::Cib { offset: 0, .. } => Left::Nothing,
            Self::Idle | Self::Watch | Self::Meta { .. } | Self::Fenced { .. } => Left::Nothing,
            Self::Unwritten { .. } => Left::Nothing,
            Self::Cib { .. } | Self::Apply { last: false, .. } => Left::Part,
            Self::Apply { last: true, .. } | Self::Cleanup { .. } | Self::Refresh { .. } => Left::PerhapsAll,
            Self::Fail { .. } | Self::Attribute(_) | Self::NodeRemove { .. } => Left::PerhapsAll,
            Self::Fence { .. } | Self::Confirmed { .. } => Left::PerhapsAll,
        }
    }

    /// The `reqtype` of the request and its reply.
    pub fn word(&self) -> &'static str {
        match self {
            Self::SignOn => request::SIGNON,
            Self::SignOff => request::SIGNOFF,
            Self::Cluster => "crm-cluster",
            Self::Cib { .. } => "crm-cib",
            Self::Apply { .. } => "crm-apply",
            Self::Cleanup { .. } => "crm-cleanup",
            Self::Refresh { .. } => "crm-refresh",
            Self::Fail { .. } => "crm-fail",
            Self::Attribute(a) if a.delay == Delay::Later => "crm-attr-delay",
            Self::Attribute(_) => "crm-attr",
            Self::Unwritten { .. } => "crm-attr-values",
            Self::Idle => "crm-idle",
            Self::Watch => "crm-watch",
            Self::Meta { .. } => "crm-meta",
            Self::NodeRemove { .. } => "crm-node-remove",
            Self::Fence { .. } => "crm-fence",
            Self::Confirmed { .. } => "crm-confirmed",
            Self::Fenced { .. } => "crm-fenced",
        }
    }

    pub fn to_message(&self) -> Message {
        let mut m = request::of(self.word());
        let mut put = |name: &str, value: &str| m.set(name, value);
        match self {
            Self::SignOn | Self::SignOff | Self::Cluster | Self::Idle | Self::Watch => {}
            Self::Cib { offset, part } => {
                put(word::OFFSET, &offset.to_string());
                if *part != Part::Whole {
                    put(word::SECTION, part.name());
                }
            }
            Self::Apply { text, last, program } => {
                put(word::TEXT, text);
                put(word::LAST, if *last { "1" } else { "0" });
                put(word::PROGRAM, program);
            }
            Self::Cleanup { rsc, node } | Self::Refresh { rsc, node } => {
                for (name, value) in [(word::RSC, rsc), (fields::NODE, node)] {
                    if let Some(value) = value {
                        put(name, value);
                    }
                }
            }
            Self::Fail { rsc, node } => {
                put(word::RSC, rsc);
                put(fields::NODE, node);
            }
            Self::Attribute(a) => {
                put(word::NAME, &a.name);
                for (name, value) in [(word::VALUE, &a.value), (fields::NODE, &a.node), (word::SET, &a.set)] {
                    if let Some(value) = value {
                        put(name, value);
                    }
                }
                put(word::DAMPEN, &a.dampen.as_millis().to_string());
                if a.delay == Delay::ThisAndLater {
                    put(word::DELAY, "1");
                }
                if a.private {
                    put(word::PRIVATE, "1");
                }
            }
            Self::Unwritten { name } => put(word::NAME, name),
            Self::Meta { class, provider, kind } => {
                put(word::CLASS, class);
                put(word::PROVIDER, provider);
                put(word::KIND, kind);
            }
            Self::NodeRemove { node } | Self::Confirmed { node } => put(fields::NODE, node),
            Self::Fence { node, how, program } => {
                put(fields::NODE, node);
                put(word::HOW, how);
                put(word::PROGRAM, program);
            }
            Self::Fenced { forget } => {
                if let Some(node) = forget {
                    put(fields::NODE, node);
                }
            }
        }
        m
    }

    /// The error describes the invalid message, for [`Answer::Refused`] with [`code::USAGE`].
    pub fn read(m: &Message) -> Result<Self, String> {
        let asked = m.get(request::field::REQTYPE).unwrap_or_default();
        let text = |name: &str| m.get(name).map(str::to_owned);
        let must = |name: &str| text(name).ok_or_else(|| format!("{asked} has no field {name}"));
        let number = |name: &str| {
            let digits = must(name)?;
            digits
                .parse::<u64>()
                .map_err(|_| format!("{asked}: {name} is not a number"))
        };
        if m.kind() != request::REQUEST {
            return Err(format!("message type {} is not a request", m.kind()));
        }
        Ok(match asked {
            request::SIGNON => Self::SignOn,
            request::SIGNOFF => Self::SignOff,
            "crm-cluster" => Self::Cluster,
            "crm-cib" => Self::Cib {
                offset: usize::try_from(number(word::OFFSET)?).unwrap_or(usize::MAX),
                part: m.get(word::SECTION).map_or(Part::Whole, Part::named),
            },
            "crm-apply" => Self::Apply {
                text: must(word::TEXT)?,
                last: must(word::LAST)? == "1",
                program: text(word::PROGRAM).unwrap_or_default(),
            },
            "crm-cleanup" => Self::Cleanup {
                rsc: text(word::RSC),
                node: text(fields::NODE),
            },
            "crm-refresh" => Self::Refresh {
                rsc: text(word::RSC),
                node: text(fields::NODE),
            },
            "crm-fail" => Self::Fail {
                rsc: must(word::RSC)?,
                node: must(fields::NODE)?,
            },
            "crm-attr-values" => Self::Unwritten {
                name: must(word::NAME)?,
            },
            "crm-attr" | "crm-attr-delay" => Self::Attribute(Attribute {
                name: must(word::NAME)?,
                value: text(word::VALUE),
                node: text(fields::NODE),
                dampen: Duration::from_millis(number(word::DAMPEN)?),
                set: text(word::SET),
                delay: match (asked, m.get(word::DELAY)) {
                    ("crm-attr-delay", _) => Delay::Later,
                    (_, Some(_)) => Delay::ThisAndLater,
                    (_, None) => Delay::This,
                },
                private: m.get(word::PRIVATE).is_some(),
            }),
            "crm-idle" => Self::Idle,
            "crm-watch" => Self::Watch,
            "crm-meta" => Self::Meta {
                class: must(word::CLASS)?,
                provider: must(word::PROVIDER)?,
                kind: must(word::KIND)?,
            },
            "crm-node-remove" => Self::NodeRemove {
                node: must(fields::NODE)?,
            },
            "crm-fence" => Self::Fence {
                node: must(fields::NODE)?,
                how: must(word::HOW)?,
                program: must(word::PROGRAM)?,
            },
            "crm-confirmed" => Self::Confirmed {
                node: must(fields::NODE)?,
            },
            "crm-fenced" => Self::Fenced {
                forget: text(fields::NODE),
            },
            other => return Err(format!("{other}: unknown request")),
        })
    }
}

/// The answer to a sign-on.
pub fn welcome(node: &str) -> Message {
    request::answer(request::SIGNON)
        .with(fields::NODE, node)
        .with(fields::RESULT, request::OK)
}

/// The notification for [`Request::Watch`]. One unread notification is as good as many, so crmd need not queue them.
pub fn changed(version: Version) -> Message {
    Message::new(CHANGED).with(word::VERSION, version.to_string())
}

impl Answer {
    /// `word` is the [`Request::word`] of the request.
    pub fn to_message(&self, word: &str) -> Message {
        let mut m = request::answer(word).with(fields::RESULT, request::OK);
        let mut put = |name: &str, value: &str| m.set(name, value);
        let mut rc = code::OK;
        match self {
            Self::Cluster(c) => {
                put(fields::NODE, &c.node);
                put(word::UUID, &c.uuid);
                if let Some(dc) = &c.dc {
                    put(word::DC, dc);
                }
                put(word::QUORUM, if c.quorum { "1" } else { "0" });
                put(word::MEMBERS, &c.members.join(" "));
                put(word::STATE, &c.state);
                put(word::VERSION, &c.version.to_string());
            }
            Self::Part { total, text } => {
                put(word::TOTAL, &total.to_string());
                put(word::TEXT, text);
            }
            Self::Applied { version, warning } => {
                put(word::VERSION, &version.to_string());
                if let Some(warning) = warning {
                    put(word::WARNING, warning);
                }
            }
            Self::Done(text) => put(word::TEXT, text),
            Self::Refused { code, text } => {
                rc = *code;
                put(word::TEXT, text);
            }
        }
        put(word::RC, &rc.to_string());
        m
    }

    /// Returns `None` if the message is not a valid reply to the request.
    pub fn read(asked: &Request, m: &Message) -> Option<Self> {
        let text = |name: &str| m.get(name).unwrap_or_default().to_owned();
        let rc: u8 = m.get(word::RC)?.parse().ok()?;
        if rc != code::OK {
            return Some(Self::Refused {
                code: rc,
                text: text(word::TEXT),
            });
        }
        let version = || m.get(word::VERSION).and_then(|v| v.parse().ok());
        Some(match asked {
            Request::Cluster => Self::Cluster(Box::new(Cluster {
                node: text(fields::NODE),
                uuid: text(word::UUID),
                dc: m.get(word::DC).map(str::to_owned),
                quorum: m.get(word::QUORUM) == Some("1"),
                members: text(word::MEMBERS).split_whitespace().map(str::to_owned).collect(),
                state: text(word::STATE),
                version: version()?,
            })),
            Request::Cib { .. } => Self::Part {
                total: m.get(word::TOTAL)?.parse().ok()?,
                text: m.get(word::TEXT)?.to_owned(),
            },
            // Only the reply to the last part has a version.
            Request::Apply { .. } | Request::NodeRemove { .. } => match version() {
                Some(version) => Self::Applied {
                    version,
                    warning: m.get(word::WARNING).map(str::to_owned),
                },
                None => Self::Done(String::new()),
            },
            _ => Self::Done(text(word::TEXT)),
        })
    }
}

#[cfg(test)]
mod tests;
