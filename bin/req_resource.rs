//! req_resource: asks heartbeat to start one of this node's groups, unless it is already running.

use ha::base::msg::{Message, fields};
use ha::ipc::client::ClientError;
use ha::ipc::command::send_command;
use ha::tools::manager::{Manager, complain, log_to_stderr, not_configured};
use std::io::Write;
use std::process::ExitCode;

const PROGRAM: &str = "req_resource";
const USAGE: &str = "\
Usage: req_resource KEY

Ask the local heartbeat to start a group, unless it is already running.

Arguments:
  KEY  The group's first resource, or its IP address

Options:
  -h, --help     Print help
      --version  Print version
";
const FAILED: u8 = 1;
const WRONG_ARGUMENTS: u8 = 2;
const DAEMON_NOT_RUNNING: u8 = 7;

pub fn main() -> ExitCode {
    log_to_stderr(PROGRAM);
    let words = ha::cli::classic::arguments(USAGE, WRONG_ARGUMENTS);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    ExitCode::from(match words[..] {
        ["-h"] => u8::from(write!(std::io::stdout(), "{USAGE}").is_err()),
        [key] if !key.starts_with('-') => match Manager::load() {
            Ok(mut manager) => ask(&mut manager, key),
            Err(why) => not_configured(PROGRAM, &why),
        },
        _ => {
            let _ = write!(std::io::stderr(), "{USAGE}");
            WRONG_ARGUMENTS
        }
    })
}

fn ask(manager: &mut Manager, word: &str) -> u8 {
    let Some(group) = manager.groups.iter().find(|g| g.resources[0].is_called(word)).cloned() else {
        complain(
            PROGRAM,
            &format!("{word} is not the key of a group; ResourceManager allkeys lists them"),
        );
        return FAILED;
    };
    let key = group.key().as_str();
    match manager.status(&group.resources[0]) {
        Ok(true) => return 0,
        Ok(false) => {}
        Err(why) => {
            complain(PROGRAM, &format!("{key}: {why}"));
            return FAILED;
        }
    }
    if let Err(why) = manager.check_owners(std::slice::from_ref(&group)) {
        complain(PROGRAM, &why);
        return FAILED;
    }
    let message = Message::new("ip-request-resp")
        .with(fields::DEST, manager.me.as_str())
        .with(fields::IPADDR, key)
        .with(fields::WEOWN, "yes")
        .with(fields::OK, "OK");
    match send_command(&message) {
        Ok(()) => 0,
        Err(e) => {
            complain(PROGRAM, &format!("{key}: {e}"));
            if matches!(e, ClientError::NotRunning) {
                DAEMON_NOT_RUNNING
            } else {
                FAILED
            }
        }
    }
}
