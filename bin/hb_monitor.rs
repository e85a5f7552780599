//! Monitors services, and has failed ones restarted or moved; hb_monitor(8).

use ha::ipc::client::ClientError;
use ha::ipc::relay;
use ha::monitor::{self, Cleared};
use std::io::Write;
use std::process::ExitCode;

const FAILED: u8 = 1;
const WRONG_ARGUMENTS: u8 = 2;
const NOT_PERMITTED: u8 = 4;
const NOT_RUNNING: u8 = 7;

// clap would make this program a sixth larger.
const USAGE: &str = "\
Usage: hb_monitor [--clear [GROUP]]

Check services, and restart or move those that fail. To enable hb_monitor, add
\"respawn root /usr/lib/heartbeat/hb_monitor\" to ha.cf on all nodes, and list the
checks in /etc/ha.d/monitors.

Arguments:
  [GROUP]        With --clear, select one group by its first resource or its IP
                 address

Options:
      --clear    Clear the failures on this node, so that it can run the groups
                 again
      --version  Print version
  -h, --help     Print help
";

fn main() -> ExitCode {
    if let Some(status) = monitor::write_if_asked() {
        return status.into();
    }
    let args = ha::cli::classic::arguments(USAGE, WRONG_ARGUMENTS);
    let words: Vec<&str> = args.iter().map(String::as_str).filter(|word| *word != "--").collect();
    match words[..] {
        _ if words.contains(&"-h") => {
            // A closed pipe is not an error.
            let _ = std::io::stdout().write_all(USAGE.as_bytes());
            ExitCode::SUCCESS
        }
        [] => run(),
        ["--clear"] => clear(None),
        ["--clear", group] | [group, "--clear"] if !group.starts_with('-') => clear(Some(group)),
        _ => {
            eprintln!("hb_monitor: expected no arguments, or --clear and at most one group (see hb_monitor --help)");
            ExitCode::from(WRONG_ARGUMENTS)
        }
    }
}

fn run() -> ExitCode {
    relay::init();
    match monitor::run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            relay::last_words(monitor::NAME, &error);
            code(&error)
        }
    }
}

fn clear(only: Option<&str>) -> ExitCode {
    match monitor::clear(only) {
        Ok(Cleared::Groups(groups)) => {
            if groups.is_empty() {
                println!("no failures on this node");
            }
            for group in groups {
                println!("{group}");
            }
            ExitCode::SUCCESS
        }
        Ok(Cleared::Unknown { known }) => {
            let name = only.unwrap_or("");
            eprintln!("hb_monitor: {name}: no such group (known groups: {})", known.join(", "));
            ExitCode::from(WRONG_ARGUMENTS)
        }
        Err(error) => {
            eprintln!("hb_monitor: {error}");
            code(&error)
        }
    }
}

fn code(error: &ClientError) -> ExitCode {
    ExitCode::from(match error {
        ClientError::NotRunning => NOT_RUNNING,
        ClientError::NotPermitted(_) => NOT_PERMITTED,
        _ => FAILED,
    })
}
