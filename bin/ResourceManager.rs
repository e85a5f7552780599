//! ResourceManager: manually lists, checks, acquires and releases the groups in haresources.

use ha::conf::GroupSpec;
use ha::tools::manager::{Manager, Runs, complain, log_to_stderr, not_configured, take_force};
use std::io::Write;
use std::process::ExitCode;

const PROGRAM: &str = "ResourceManager";
const USAGE: &str = "\
Usage: ResourceManager [--force] COMMAND [ARGUMENT]

List, check, start and stop the groups in haresources manually. A running
heartbeat is not informed, so use hb_standby and hb_takeover instead while it
runs.

Commands:
  listkeys NODE    Print the key of each of NODE's groups
  allkeys          Print the key of every group
  ourkeys          Print this node's groups, one per line
  otherkeys        Print the other nodes' groups, one per line
  status RESOURCE  Exit with status 0 if RESOURCE is running, and 3 if not
  takegroup KEY    Start the group that contains KEY, from left to right
  givegroup KEY    Stop that group, from right to left
  statgroup KEY    Print how much of that group is running: ALL, SOME or NONE
  verifyallidle    Report each group whose first resource is running, and exit
                   with the number of such groups

Options:
      --force    Start a group although it is running on another node
  -h, --help     Print help
      --version  Print version
";
const FAILED: u8 = 1;
const NOT_RUNNING: u8 = 3;

pub fn main() -> ExitCode {
    log_to_stderr(PROGRAM);
    let words = ha::cli::classic::arguments(USAGE, FAILED);
    let mut words: Vec<&str> = words.iter().map(String::as_str).collect();
    let is_forced = take_force(&mut words);
    ExitCode::from(match words[..] {
        ["-h"] => print(USAGE),
        ["allkeys" | "ourkeys" | "otherkeys" | "verifyallidle", ..]
        | ["listkeys" | "status" | "takegroup" | "givegroup" | "statgroup", _, ..] => match Manager::load() {
            Ok(mut manager) => perform(&mut manager, words[0], words.get(1).copied().unwrap_or(""), is_forced),
            Err(why) => not_configured(PROGRAM, &why),
        },
        _ => {
            if let Some(verb) = words.first() {
                let hint = ha::cli::classic::command_hint(USAGE, verb);
                complain(PROGRAM, &format!("{verb}: unknown command, or missing argument.{hint}"));
            }
            let _ = write!(std::io::stderr(), "{USAGE}");
            FAILED
        }
    })
}

fn perform(manager: &mut Manager, verb: &str, argument: &str, is_forced: bool) -> u8 {
    match verb {
        // Heartbeat 3.0.6 takes a regular expression.
        "listkeys" if argument == ".*" => print(&keys(manager.groups.iter())),
        "listkeys" => print(&keys(manager.groups_of(argument))),
        "allkeys" => print(&keys(manager.groups.iter())),
        "ourkeys" => print(&lines(manager.groups.iter().filter(|g| g.node == manager.me))),
        "otherkeys" => print(&lines(manager.groups.iter().filter(|g| g.node != manager.me))),
        "status" => status(manager, argument),
        "verifyallidle" => verify_all_idle(manager),
        verb => with_groups(manager, verb, argument, is_forced),
    }
}

fn keys<'a>(groups: impl Iterator<Item = &'a GroupSpec>) -> String {
    groups.map(|g| format!("{}\n", g.key())).collect()
}

/// Each resource followed by a space, as heartbeat 3.0.6 prints them.
fn lines<'a>(groups: impl Iterator<Item = &'a GroupSpec>) -> String {
    let line = |g: &GroupSpec| g.resources.iter().map(|r| format!("{} ", r.name)).collect::<String>() + "\n";
    groups.map(line).collect()
}

fn status(manager: &mut Manager, word: &str) -> u8 {
    match manager.resource(word).and_then(|resource| manager.status(&resource)) {
        Ok(true) => 0,
        Ok(false) => NOT_RUNNING,
        Err(why) => {
            complain(PROGRAM, &format!("{word}: {why}"));
            NOT_RUNNING
        }
    }
}

fn with_groups(manager: &mut Manager, verb: &str, key: &str, is_forced: bool) -> u8 {
    let groups = manager.groups_with(key);
    if groups.is_empty() {
        complain(
            PROGRAM,
            &format!("{key}: not in any haresources group; allkeys lists the keys"),
        );
        return FAILED;
    }
    if verb == "statgroup" {
        let runs: Vec<Runs> = groups.iter().map(|g| manager.runs(g)).collect();
        return print(match runs[..] {
            _ if runs.iter().all(|r| *r == Runs::All) => "ALL\n",
            _ if runs.iter().all(|r| *r == Runs::None) => "NONE\n",
            _ => "SOME\n",
        });
    }
    if verb == "takegroup"
        && !is_forced
        && let Err(why) = manager.check_owners(&groups)
    {
        complain(PROGRAM, &format!("{why}. --force starts it anyway"));
        return FAILED;
    }
    let mut good = true;
    for group in &groups {
        good &= if verb == "takegroup" {
            manager.take(group)
        } else {
            manager.give(group)
        };
    }
    if good { 0 } else { FAILED }
}

fn verify_all_idle(manager: &mut Manager) -> u8 {
    let mut running = 0u8;
    for group in manager.groups.clone() {
        if manager.status(&group.resources[0]).unwrap_or(false) {
            let key = group.key();
            complain(
                PROGRAM,
                &format!("CRITICAL: resource {key} is active, and should not be!"),
            );
            complain(
                PROGRAM,
                &format!("CRITICAL: stop {key} before heartbeat starts; running it on two nodes can corrupt its data"),
            );
            running = running.saturating_add(1);
        }
    }
    running
}

fn print(text: &str) -> u8 {
    match std::io::stdout().write_all(text.as_bytes()) {
        Ok(()) => 0,
        Err(_) => FAILED,
    }
}
