//! Messages between crmds, besides those of the membership and of fencing.

use ha_base::msg::Message;
use ha_base::time::Duration;

/// The only operation without a history entry.
pub const NOTIFY: &str = "notify";

pub const CANCEL: &str = "crmd-cancel";
pub const FORGET: &str = "crmd-forget";
/// Broadcast: a new value of an attribute that is being dampened.
pub const DAMPENED: &str = "crmd-dampened";
/// Broadcast: the value of a private attribute.
pub const PRIVATE: &str = "crmd-private";
/// From the DC to a node that is shutting down: its resources have stopped, so it may leave.
pub const RELEASE: &str = "crmd-release";
/// From the DC to a member that must be fenced, under the quorum protocol.
pub const SELF_FENCE: &str = "crmd-self-fence";
pub const DONE: &str = "crmd-done";
/// A query whether the cluster is idle, and the reply once it is.
pub const IDLE: &str = "crmd-idle";
pub const IDLED: &str = "crmd-idled";

/// The result of a request that has no history entry.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reply {
    /// The transition number, or 0 for a request from a tool.
    pub number: u64,
    pub id: u64,
    /// The DC's term, as in transition keys. It is empty in replies to tools, and is then not compared.
    pub run: String,
    pub good: bool,
}

impl Reply {
    pub fn to_key(key: &str, good: bool) -> Self {
        let words: Vec<&str> = key.splitn(4, ':').collect();
        let number = |at: usize| words.get(at).and_then(|w| w.parse().ok()).unwrap_or(0);
        Self {
            number: number(1),
            id: number(0),
            run: words.get(3).copied().unwrap_or_default().to_owned(),
            good,
        }
    }

    /// A reply to a request that a tool is waiting for.
    pub fn to_tool(id: u64) -> Self {
        Self {
            number: 0,
            id,
            run: String::new(),
            good: true,
        }
    }

    pub fn to_message(&self) -> Message {
        Message::new(DONE)
            .with("number", self.number.to_string())
            .with("id", self.id.to_string())
            .with("run", &*self.run)
            .with("good", if self.good { "1" } else { "0" })
    }

    pub fn from_message(m: &Message) -> Option<Self> {
        Some(Self {
            number: m.dec("number")?,
            id: m.dec("id")?,
            run: m.get("run").unwrap_or_default().to_owned(),
            good: m.get("good") == Some("1"),
        })
    }
}

/// A request that is answered with a [`Reply`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PeerOrder {
    Cancel {
        rsc: String,
        interval: Duration,
    },
    /// Clear the resource's history. With `failures`, also clear its fail counts.
    Forget {
        rsc: String,
        failures: bool,
    },
}

impl PeerOrder {
    /// `of` identifies the requester, and is echoed in the reply.
    pub fn to_message(&self, of: &Reply) -> Message {
        let message = match self {
            Self::Cancel { rsc, interval } => Message::new(CANCEL)
                .with("rsc", &**rsc)
                .with("interval", interval.as_millis().to_string()),
            Self::Forget { rsc, failures } => Message::new(FORGET)
                .with("rsc", &**rsc)
                .with("failures", if *failures { "1" } else { "0" }),
        };
        message
            .with("number", of.number.to_string())
            .with("id", of.id.to_string())
            .with("run", &*of.run)
    }

    /// Returns the request, and the reply to send when it is complete.
    pub fn from_message(m: &Message) -> Option<(Self, Reply)> {
        let text = |name: &str| m.get(name).map(str::to_owned);
        let order = match m.kind() {
            CANCEL => Self::Cancel {
                rsc: text("rsc")?,
                interval: Duration::from_millis(m.dec("interval")?),
            },
            FORGET => Self::Forget {
                rsc: text("rsc")?,
                failures: m.get("failures") == Some("1"),
            },
            _ => return None,
        };
        let reply = Reply {
            number: m.dec("number")?,
            id: m.dec("id")?,
            run: m.get("run").unwrap_or_default().to_owned(),
            good: true,
        };
        Some((order, reply))
    }
}
