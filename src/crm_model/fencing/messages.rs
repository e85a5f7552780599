//! The messages with which crmds request fencing and report its results.

use super::Fenced;
use crate::cib::Element;
use ha_base::msg::Message;

const ORDER: &str = "crmd-fence";
const REPORT: &str = "crmd-fenced";
/// Replies to other orders use the same type.
const REPLY: &str = "crmd-done";
/// The `run` field of our orders.
const RUN: &str = "fence";

/// Identifies an order. The reply repeats it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Ticket {
    /// The DC's transition, or 0 for a tool's request.
    pub transition: u64,
    pub id: u64,
    run: String,
}

impl Ticket {
    pub fn new(transition: u64, id: u64) -> Self {
        Self {
            transition,
            id,
            run: RUN.to_owned(),
        }
    }

    fn message(&self, kind: &str) -> Message {
        Message::new(kind)
            .with("number", self.transition.to_string())
            .with("id", self.id.to_string())
            .with("run", &*self.run)
    }
}

/// The target node, the action and the requesting program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Order {
    pub node: String,
    pub action: String,
    pub client: String,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum FenceMessage {
    Order(Order, Ticket),
    Reply {
        ticket: Ticket,
        good: bool,
    },
    Report(Fenced),
    /// Clear the history of a node, or of all nodes for `*`.
    Forget(String),
}

impl FenceMessage {
    pub fn encode(&self) -> Message {
        match self {
            Self::Order(Order { node, action, client }, ticket) => ticket
                .message(ORDER)
                .with("node", &**node)
                .with("action", &**action)
                .with("client", &**client),
            Self::Reply { ticket, good } => ticket.message(REPLY).with("good", if *good { "1" } else { "0" }),
            Self::Report(fenced) => Message::new(REPORT).with("xml", fenced.to_element().to_bare()),
            Self::Forget(node) => Message::new(REPORT).with("node", &**node),
        }
    }

    pub fn decode(message: &Message) -> Option<Self> {
        let text = |name: &str| message.get(name).map(str::to_owned);
        let ticket = || {
            Some(Ticket {
                transition: message.dec("number")?,
                id: message.dec("id")?,
                run: text("run").unwrap_or_default(),
            })
        };
        Some(match (message.kind(), message.get("xml")) {
            (ORDER, _) => {
                let (node, action, client) = (text("node")?, text("action")?, text("client")?);
                Self::Order(Order { node, action, client }, ticket()?)
            }
            (REPLY, _) => Self::Reply {
                ticket: ticket().filter(|ticket| ticket.run == RUN)?,
                good: message.get("good") == Some("1"),
            },
            (REPORT, Some(xml)) => Self::Report(Fenced::from_element(&Element::parse(xml).ok()?)?),
            (REPORT, None) => Self::Forget(text("node")?),
            _ => return None,
        })
    }
}
