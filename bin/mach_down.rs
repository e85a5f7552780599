//! mach_down: manually takes over the groups of a dead node.

use ha::base::msg::{Message, fields};
use ha::ipc::client::ClientError;
use ha::ipc::command::send_command;
use ha::tools::manager::{Manager, complain, log_to_stderr, not_configured, take_force};
use std::io::Write;
use std::process::ExitCode;

const PROGRAM: &str = "mach_down";
const USAGE: &str = "\
Usage: mach_down [--force] NODE

Start NODE's resource groups on this node, and notify heartbeat if it is
running.

Arguments:
  NODE  The dead node

Options:
      --force    Start them although they are running on another node
  -h, --help     Print help
      --version  Print version
";
const FAILED: u8 = 1;
const WRONG_ARGUMENTS: u8 = 2;

pub fn main() -> ExitCode {
    log_to_stderr(PROGRAM);
    let words = ha::cli::classic::arguments(USAGE, WRONG_ARGUMENTS);
    let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
    let is_forced = take_force(&mut words);
    ExitCode::from(match words[..] {
        ["-h"] => u8::from(write!(std::io::stdout(), "{USAGE}").is_err()),
        // Called by the rc.d/status script of heartbeat 3.0.6. The daemon takes over the groups itself.
        [_] if std::env::var("HA_t").is_ok_and(|t| t == "status") => 0,
        [node] if !node.starts_with('-') => match Manager::load() {
            Ok(mut manager) => take_over(&mut manager, node, is_forced),
            Err(why) => not_configured(PROGRAM, &why),
        },
        _ => {
            let _ = write!(std::io::stderr(), "{USAGE}");
            WRONG_ARGUMENTS
        }
    })
}

fn take_over(manager: &mut Manager, node: &str, is_forced: bool) -> u8 {
    if !manager
        .cf
        .nodes
        .iter()
        .any(|n| n.name.as_str().eq_ignore_ascii_case(node))
    {
        complain(PROGRAM, &format!("{node}: not a node in ha.cf"));
        return FAILED;
    }
    if manager.me.as_str().eq_ignore_ascii_case(node) {
        complain(
            PROGRAM,
            &format!("{node} is the local node; use ResourceManager takegroup for its groups"),
        );
        return FAILED;
    }
    if manager.cf.quorum.is_some() && ha::ipc::pid_file::running().is_some() {
        let why = format!(
            "the quorum protocol would stop these groups again; if {node} is powered off, run meatclient -c {node}"
        );
        complain(PROGRAM, &why);
        return FAILED;
    }
    let groups: Vec<_> = manager.groups_of(node).cloned().collect();
    if !is_forced && let Err(why) = manager.check_owners(&groups) {
        complain(PROGRAM, &format!("{why}. --force starts it anyway"));
        return FAILED;
    }
    let mut good = true;
    for group in &groups {
        good &= manager.take(group);
    }
    let message = Message::new("resource")
        .with(fields::RSC_HOLD, "foreign")
        .with(fields::INFO, "mach_down");
    match send_command(&message) {
        Ok(()) | Err(ClientError::NotRunning) => {}
        Err(e) => {
            complain(PROGRAM, &format!("cannot notify heartbeat: {e}"));
            good = false;
        }
    }
    u8::from(!good)
}
