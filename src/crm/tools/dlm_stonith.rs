//! dlm_stonith: the fence agent of dlm_controld. It exits when a failed node has been fenced.

use super::client::Access;
use super::local::output;
use super::tool::{self, Failure, Outcome, one, value};
use crate::storage;
use clap::{ArgMatches, Command};
use ha_base::time::{Duration, Instant, Wall};
use ha_crm_model::fencing::{Fenced, State};
use ha_crm_model::protocol::code;
use ha_crm_model::storage::corosync::Corosync;
use ha_crm_model::storage::dlm::{self, NodeFailure};
use ha_crm_model::storage::hazards::Heartbeat;
use ha_ipc::client::Client;
use ha_scripts::environment::SAFE_PATH;
use std::io::Read;
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::parent_id;

const NAME: &str = "dlm_stonith";
const LONGEST_INPUT: u64 = 4096;
const SHORTEST_PAUSE: Duration = Duration::from_secs(1);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
const LOG_WITHIN: Duration = Duration::from_secs(10);
/// The facility and severity for syslog.
const DAEMON_WARNING: u8 = 28;
/// The devices have their own timeouts.
const FENCE_WITHIN: Duration = Duration::from_secs(3600);

pub fn run(args: &[String], mut access: Access) -> Outcome {
    let command = Command::new(NAME)
        .about("Fence a failed node for dlm_controld")
        .arg(value("node", 'n', "ID", "Fence the node with this corosync node ID"))
        .arg(value(
            "fail-time",
            't',
            "TIME",
            "Set the time of the failure, in seconds since 1970",
        ));
    tool::run(command, args, |matches, _| Request::read(matches)?.serve(&mut access))
}

struct Request {
    id: u32,
    noticed: Wall,
    received: Instant,
}

impl Request {
    fn read(matches: &ArgMatches) -> Result<Self, Failure> {
        let mut input = String::new();
        if one(matches, "node").is_none() {
            // Unreadable input lacks the values.
            let _ = std::io::stdin().take(LONGEST_INPUT).read_to_string(&mut input);
        }
        let get = |option, key| one(matches, option).or(input.lines().find_map(|line| line.trim().strip_prefix(key)));
        let request = || {
            Some(Self {
                id: get("node", "node=")?.parse().ok()?,
                noticed: Wall(get("fail-time", "fail_time=")?.parse().ok()?),
                received: ha_sys::now(),
            })
        };
        request().ok_or_else(|| Failure::usage("expected -n ID -t TIME, or the input lines node=ID and fail_time=TIME"))
    }

    /// dlm_controld does not repeat a failed request, so this keeps trying. dlm_controld kills it if the node returns.
    fn serve(&self, access: &mut Access) -> Result<u8, Failure> {
        let (parent, mut logged) = (parent_id(), String::new());
        while parent_id() == parent {
            // corosync.conf may have been edited since it was loaded.
            let corosync = Corosync::from_keys(&ask("corosync-cmapctl", &["nodelist.", "totem."]));
            let absent = Failure::new(code::ERROR, "heartbeat is not running");
            let result = match storage::heartbeat() {
                Some(heartbeat) => self.attempt(access, &heartbeat, corosync),
                // dlm_controld passes the request to another survivor.
                None if corosync.members.len() > 2 => return Err(absent),
                None => Err(absent),
            };
            let pause = match result {
                Ok(true) => return Ok(code::OK),
                Ok(false) => SHORTEST_PAUSE,
                Err(Failure { text, .. }) => {
                    if text != logged {
                        log(self.id, &text);
                        logged = text;
                    }
                    // A long pause at first would give away the head start that the fencing delay provides.
                    ((ha_sys::now() - self.received) / 20).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)
                }
            };
            std::thread::sleep(pause);
        }
        Err(Failure::new(code::ERROR, "the calling process has exited"))
    }

    /// Returns whether the node has been fenced.
    fn attempt(&self, access: &mut Access, heartbeat: &Heartbeat, mut corosync: Corosync) -> Result<bool, Failure> {
        corosync.match_names(&heartbeat.nodes, &storage::has_address);
        let unknown = "corosync-cmapctl shows no node of ha.cf with this ID; correct the node list in corosync.conf";
        let node = corosync
            .name_of(self.id)
            .filter(|name| heartbeat.nodes.iter().any(|node| node == name));
        let cib = access.cib()?;
        let input = tool::view(&cib).input;
        let failure = NodeFailure {
            node: node.ok_or_else(|| Failure::new(code::ERROR, unknown))?,
            noticed: self.noticed,
            detection_time: corosync.detection_time(),
            membership_length: dlm::membership_length(&ask("dlm_tool", &["status"]), self.id).unwrap_or_default(),
            is_dlm_a_resource: dlm::is_a_resource(&input),
        };
        let history = access.fenced(None)?;
        if history.iter().any(|entry| failure.is_fenced_by(entry, ha_sys::wall())) {
            return Ok(true);
        }
        // A request would share the result of a running operation, which may be for an earlier failure.
        let is_running =
            |entry: &Fenced| entry.state == State::Pending && entry.node.eq_ignore_ascii_case(failure.node);
        // The quorum protocol chooses the survivor. A node that has lost the vote, or may yet lose it, must not fence.
        let has_won = |delay| ha_sys::now() >= self.received + delay && input.settings.quorate;
        if history.iter().any(is_running) || !heartbeat.quorum_delay.is_none_or(has_won) {
            return Ok(false);
        }
        access.fence(failure.node, &input.settings.fence_action, FENCE_WITHIN)?;
        Ok(true)
    }
}

/// The output of a system command. The inherited PATH would find our own corosync-cmapctl, which has other IDs.
fn ask(program: &str, args: &[&str]) -> String {
    let mut command = std::process::Command::new(program);
    command.args(args).env("PATH", SAFE_PATH);
    output(command).unwrap_or_default()
}

/// dlm_controld discards the output of its agents.
fn log(id: u32, why: &str) {
    let text = &format!("{NAME}: the DLM is blocked until node {id} is fenced: {why}");
    let text = ha_base::text::line(text);
    eprintln!("{text}");
    if Client::connect(LOG_WITHIN)
        .and_then(|mut client| client.log(log::Level::Warn, &text))
        .is_err()
        && let Ok(syslog) = UnixDatagram::unbound()
        && syslog.set_nonblocking(true).is_ok()
    {
        let _ = syslog.send_to(format!("<{DAEMON_WARNING}>{text}").as_bytes(), "/dev/log");
    }
}
