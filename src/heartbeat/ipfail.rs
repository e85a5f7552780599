//! The ipfail program, which connects its [`Dialogue`] to the client API.

use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_base::problem::Condition;
use ha_base::time::{Duration, parse_time};
use ha_conf::AutoFailback;
use ha_heartbeat_model::ipfail::{Dialogue, Nodes, Settings};
use ha_ipc::client::{Client, ClientError, Filter};
use ha_ipc::relay;
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Want, wait};
use std::fmt;

pub use ha_heartbeat_model::ipfail::NAME;

/// The daemon normally replies within a millisecond, but may take longer on a machine that is swapping.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the node list is read again, because a reload may have changed it.
const CHECK_AGAIN: Duration = Duration::from_secs(60);

/// Why ipfail exits.
#[derive(Debug)]
pub enum End {
    /// It has nothing to do on this node, and heartbeat must not restart it (exit status 100).
    Useless(String),
    Failed(ClientError),
}

impl From<ClientError> for End {
    fn from(error: ClientError) -> Self {
        Self::Failed(error)
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Useless(why) => f.write_str(why),
            Self::Failed(error) => error.fmt(f),
        }
    }
}

/// Runs until a signal (`Ok`) or an error.
pub fn serve() -> Result<(), End> {
    let interrupt = Interrupts::of_interruption().map_err(|e| ClientError::Os("signals".into(), e))?;
    let mut client = Client::sign_on(NAME, TIMEOUT)?;
    let mut dialogue = begin(&mut client)?;
    let mut inspect = ha_sys::now() + CHECK_AGAIN;
    loop {
        while let Some(message) = client.event()? {
            let out = match dialogue.is_about_new_node(&message) {
                true => dialogue.set_nodes(ha_sys::now(), nodes(&mut client)?),
                false => dialogue.message(ha_sys::now(), &message),
            };
            send(&mut client, out)?;
        }
        let now = ha_sys::now();
        if now >= dialogue.deadline() {
            send(&mut client, dialogue.timer(now))?;
        }
        if now >= inspect {
            let out = dialogue.set_nodes(now, nodes(&mut client)?);
            send(&mut client, out)?;
            inspect = now + CHECK_AGAIN;
        }
        let wants = [Want::read(interrupt.fd()), Want::read(client.fd())];
        let ready = wait(&wants, dialogue.deadline().min(inspect).min(client.deadline()))
            .map_err(|e| ClientError::Os("heartbeat events".into(), e))?;
        if ready[0].read {
            client.signoff()?;
            return Ok(());
        }
    }
}

fn begin(client: &mut Client) -> Result<Dialogue, End> {
    client.set_filter(Filter::NEWS)?;
    let failback = client.parameter("auto_failback")?;
    let fails_back = match failback.as_deref().and_then(AutoFailback::parse) {
        Some(AutoFailback::On) => true,
        Some(AutoFailback::Off) => false,
        Some(AutoFailback::Legacy) | None => {
            return Err(End::Useless(
                "auto_failback is legacy in ha.cf, so resources cannot be handed over; set it to on or off".into(),
            ));
        }
    };
    let time = |word: Option<String>| word.and_then(|w| parse_time(&w).ok());
    let deadtime = Duration::from_millis(client.signon().hex(field::DEADTIME).unwrap_or(30_000));
    let settings = Settings {
        keepalive: Duration::from_millis(client.signon().hex(field::KEEPALIVE).unwrap_or(1000)),
        deadping: time(client.parameter("deadping")?).unwrap_or(deadtime),
        fails_back,
    };
    let (holds, nodes) = (client.resources()?, nodes(client)?);
    if nodes.pings.is_empty() {
        log::warn!(target: &Condition::NoPingNodes.raise(""), "ha.cf has no ping nodes, so there is nothing to compare; add `ping ADDRESS` lines");
    }
    let (dialogue, out) = Dialogue::begin(ha_sys::now(), client.node(), settings, &holds, nodes);
    send(client, out)?;
    Ok(dialogue)
}

/// Reads the node list, to find the peer and the state of the ping nodes.
fn nodes(client: &mut Client) -> Result<Nodes, End> {
    let (mut others, mut pings) = (Vec::new(), Vec::new());
    for node in client.nodes()? {
        match node.kind.as_str() {
            "normal" if node.name != client.node() => others.push(node.name),
            "ping" => pings.push((node.name, node.status)),
            _ => {}
        }
    }
    match <[String; 1]>::try_from(others) {
        Ok([other]) => Ok(Nodes { other, pings }),
        Err(others) => Err(End::Useless(format!(
            "ipfail requires a two-node cluster, but ha.cf has {}",
            others.len() + 1
        ))),
    }
}

/// Sends the log lines first, so that a cause precedes its effects.
fn send(client: &mut Client, messages: Vec<Message>) -> Result<(), ClientError> {
    relay::flush(client)?;
    messages.iter().try_for_each(|message| match message.get(fields::DEST) {
        Some(node) => client.send_to_node(node, message),
        None => client.send_to_cluster(message),
    })
}
