//! Decides which messages a client may send to the cluster. A refusal is answered with its reason.

use super::Context;
use super::{Answer, Clients};
use crate::groups::health;
use crate::groups::{full_disks, readiness, repair};
use ha_base::ids::ClientId;
use ha_base::msg::request::{self, Kind, field};
use ha_base::msg::{Message, fields};
use ha_base::status::SPLIT_BRAIN;
use ha_base::time::Now;
use ha_conf::ha_cf::NodeKind;

/// Leaves room for the fields that we add, within the limit of every reader.
const MAX_FIELDS: usize = ha_base::msg::message::MAX_FIELDS - 64;
/// Types and ids are shorter than this, as in heartbeat 3.0.6.
const MAX_TYPE: usize = 31;

/// Whether only daemons may send this type. Heartbeat 3.0.6 forwards and trusts these types from any client.
fn is_of_daemons(kind: &str) -> bool {
    kind.starts_with("NS_")
        || kind.starts_with("hbapi-")
        || kind.starts_with("hb_")
        || matches!(
            kind,
            "status"
                | "reqnodes"
                | "repnodes"
                | "addnode"
                | "delnode"
                | "setweight"
                | "setsite"
                | "starting"
                | "resource"
                | "shutdone"
                | "ip-request"
                | "ip-request-resp"
                | "stonith"
                | "ifstat"
                | request::QUERY_CSTATUS
                | request::RESPOND_CSTATUS
        )
}

/// Fields that the daemon writes, or that would be mistaken for its own.
const OURS: [&str; 8] = [
    fields::SRCUUID,
    fields::DESTUUID,
    fields::SEQ,
    fields::GENERATION,
    fields::TS,
    fields::LOAD,
    fields::TTL,
    fields::AUTH,
];

impl Clients {
    /// Handles a signed-on client's message that is not a request.
    pub(super) fn message(
        &mut self,
        now: Now,
        client: ClientId,
        message: &Message,
        context: &Context<'_>,
    ) -> Vec<Answer> {
        let Some(sender) = self.signed.get(&client) else {
            return Vec::new();
        };
        let name = sender.name.clone();
        let kind = message.kind();
        let refusal = |why: &str| Answer::Reply {
            client,
            message: request::refusal(request::MESSAGE, why).with(field::MSGTYPE, kind),
        };
        if sender.kind == Kind::Casual {
            let line = format!("client {name}: only named clients may send messages; disconnecting it");
            self.complain(now, "bad_clients", &line);
            let mut answers = vec![refusal("badclient: only named clients may send messages")];
            answers.push(Answer::Drop { client });
            answers.extend(self.gone(client, "badclient"));
            return answers;
        }
        let (uid, generation) = (sender.who.uid, sender.generation);
        let trusted = context.cf.accounts.is_trusted(uid);
        match judge(message, trusted, context) {
            Ok(Way::ClientEventQueue) => {
                // The other type is requested repeatedly.
                if ![
                    repair::REPAIR,
                    readiness::READY,
                    health::HEALTHY,
                    full_disks::ROOM,
                    SPLIT_BRAIN,
                ]
                .contains(&kind)
                {
                    log::info!("client {name} requested {kind}");
                }
                vec![Answer::Order {
                    message: message.clone().with(fields::FROM_ID, name),
                }]
            }
            Ok(Way::Cluster) => {
                let mut message = message.clone();
                for field in OURS {
                    message.remove(field);
                }
                let message = message
                    .with(fields::FROM_ID, name.as_str())
                    .with(fields::TO_ID, name)
                    .with(field::CLIENT_GEN, generation.to_string());
                vec![Answer::Send {
                    client: Some(client),
                    message,
                }]
            }
            Err(why) => {
                let kind = kind.escape_debug();
                let line = format!("client {name} (uid {uid}): refused message \"{kind}\": {why}");
                self.complain(now, "refused_client_messages", &line);
                vec![refusal(&why)]
            }
        }
    }
}

enum Way {
    /// To the local resource manager, which notifies its peers.
    ClientEventQueue,
    /// To the clients of the same name.
    Cluster,
}

fn judge(message: &Message, trusted: bool, context: &Context<'_>) -> Result<Way, String> {
    let kind = message.kind();
    if kind.is_empty() || kind.len() > MAX_TYPE {
        return Err(format!(
            "{}: t is missing or longer than {MAX_TYPE} bytes",
            request::EINVAL
        ));
    }
    if message.fields().len() > MAX_FIELDS {
        return Err(format!("{}: more than {MAX_FIELDS} fields", request::EINVAL));
    }
    // The requests from ipfail, hb_monitor and crmd to the resource manager, and the counterpart of the first.
    let order = match kind {
        "ask_resources" => message.get(fields::INFO) == Some("me"),
        "hb_takeover" | repair::REPAIR | readiness::READY | health::HEALTHY | full_disks::ROOM | SPLIT_BRAIN => true,
        _ => false,
    };
    if order {
        return match trusted {
            true => Ok(Way::ClientEventQueue),
            false => Err(format!(
                "{}: only clients running as root or hacluster may move resources",
                request::EPERM
            )),
        };
    }
    if kind == "ask_resources" || is_of_daemons(kind) {
        return Err(format!("{}: this message type is reserved for daemons", request::EPERM));
    }
    match message.value(fields::DEST) {
        None => Ok(Way::Cluster),
        Some(_) => {
            let dest = message.get(fields::DEST).unwrap_or("").to_ascii_lowercase();
            let normal = |n: &&crate::messaging::node::Node| n.kind == NodeKind::Normal && n.name == *dest;
            match context.nodes.iter().find(normal) {
                Some(_) => Ok(Way::Cluster),
                None => Err(format!("{}: unknown node \"{}\"", request::EINVAL, dest.escape_debug())),
            }
        }
    }
}
