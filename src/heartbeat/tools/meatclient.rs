//! meatclient: an operator confirms that a node is powered off, so that its groups can be taken over.

use ha_base::json::{Json, Typed};
use ha_base::msg::request::{self, field};
use ha_base::msg::{Message, fields};
use ha_base::status::quorum::Quorum;
use ha_base::time::Duration;
use ha_ipc::client::{Client, ClientError};
use ha_ipc::command::send_command_to;
use std::io::{BufRead, Write};
use std::path::Path;

pub const USAGE: &str = "\
Usage: meatclient -c NODE [-w]

Confirm that NODE has been powered off or reset manually.

Options:
  -c, --confirm NODE  Name the node that is waiting to be fenced
  -w, --yes           Do not prompt for confirmation
  -h, --help          Print help
      --version       Print version
";

const TIMEOUT: Duration = Duration::from_secs(5);
/// How long to wait for heartbeat's state to change after the confirmation.
const WITHIN: Duration = Duration::from_secs(5);
const CHECK_EVERY: Duration = Duration::from_millis(50);

struct Failure {
    code: u8,
    text: String,
}

impl From<ClientError> for Failure {
    fn from(e: ClientError) -> Self {
        let code = match e {
            ClientError::NotRunning => 7,
            ClientError::NotPermitted(_) => 4,
            _ => 1,
        };
        Self {
            code,
            text: e.to_string(),
        }
    }
}

/// Prompts for confirmation on `input` unless that is disabled. Returns the exit code.
pub fn run(args: &[String], state: &Path, input: &mut dyn BufRead, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let words: Vec<&str> = args.iter().map(String::as_str).collect();
    let (node, ask) = match words[..] {
        ["-h" | "--help"] => {
            let _ = out.write_all(USAGE.as_bytes());
            return 0;
        }
        ["-c", node] => (node, true),
        ["-c", node, "-w"] | ["-w", "-c", node] => (node, false),
        _ => {
            let _ = err.write_all(USAGE.as_bytes());
            return 2;
        }
    };
    match confirm(node, ask, state, input, out) {
        Ok(true) => {
            let _ = writeln!(out, "Meatware_client: reset confirmed.");
            0
        }
        Ok(false) => {
            let _ = writeln!(out, "Meatware_client: operation canceled.");
            1
        }
        Err(Failure { code, text }) => {
            let _ = writeln!(err, "meatclient: {text}");
            code
        }
    }
}

fn confirm(node: &str, ask: bool, state: &Path, input: &mut dyn BufRead, out: &mut dyn Write) -> Result<bool, Failure> {
    let id = std::process::id().to_string();
    let mut client = Client::connect_as(state, &id, TIMEOUT)?;
    let (name, waits) = check(&mut client, node)?.ok_or_else(|| Failure {
        code: 1,
        text: format!("node {node} is not in ha.cf"),
    })?;
    if !waits {
        return Err(Failure {
            code: 1,
            text: format!("node {name}: heartbeat is not waiting for a confirmation; see cl_status status"),
        });
    }
    if ask {
        let _ = write!(
            out,
            "\nWARNING!\n\nheartbeat will take over the resources of node \"{name}\". If that machine has not been\n\
         powered off or reset manually, two machines will use its disks and addresses, and data will be lost.\n\
         Check the node name and the state of the machine.\n\nPROCEED? [yN] "
        );
        let _ = out.flush();
        let mut line = String::new();
        let _ = input.read_line(&mut line);
        if !matches!(line.trim(), "y" | "Y" | "yes") {
            return Ok(false);
        }
    }
    let message = Message::new("meatware").with(fields::NODE, name.as_str());
    send_command_to(&state.join("fifo"), &message)?;
    let end = ha_sys::now() + WITHIN;
    while ha_sys::now() < end {
        // The confirmation may complete a change that removes the node.
        if check(&mut client, &name)?.is_none_or(|(_, waits)| !waits) {
            return Ok(true);
        }
        std::thread::sleep(CHECK_EVERY);
    }
    Err(Failure {
        code: 1,
        text: format!("node {name}: heartbeat did not accept the confirmation; see its log"),
    })
}

/// The node's name as heartbeat spells it, and whether the node is waiting to be fenced. `None` if it is unknown.
fn check(client: &mut Client, node: &str) -> Result<Option<(String, bool)>, Failure> {
    let answer = client.ask_one(&request::of(request::GETSTATUS))?;
    let status = Json::parse(answer.get(field::JSON).unwrap_or("")).map_err(|e| Failure {
        code: 1,
        text: e.to_string(),
    })?;
    // A voter that has been removed from ha.cf is no longer among the nodes.
    let voters = Quorum::from_json(status.get("quorum")).peers;
    if let Some(voter) = voters.into_iter().find(|voter| voter.node.eq_ignore_ascii_case(node)) {
        return match voter.in_contact {
            Some(who) => Err(Failure {
                code: 1,
                text: format!(
                    "node {} may be alive: {who} is in contact with it; power it off, wait a few seconds and try again",
                    voter.node
                ),
            }),
            None => Ok(Some((voter.node, !voter.confirmed_off || !voter.self_fences))),
        };
    }
    let nodes = status.get("nodes").items();
    let Some(found) = nodes.iter().find(|n| n.get("name").text().eq_ignore_ascii_case(node)) else {
        return Ok(None);
    };
    let state = found.get("fencing").get("state").text();
    let name = found.get("name").text();
    let waits = matches!(state, "needed" | "running" | "failed");
    Ok(Some((name.to_owned(), waits)))
}
