//! Puts nodes into standby, pauses groups, and acknowledges split brains; hb_maintenance(8).

use clap::{Arg, ArgAction, Command};
use ha::base::text;
use ha::heartbeat::groups::maintenance::Verb;
use ha::tools::maintenance;
use std::io::Write;
use std::process::ExitCode;

pub fn main() -> ExitCode {
    let node = || {
        Arg::new("object")
            .value_name("NODE")
            .help("Select this node [default: the local node]")
    };
    let group = || {
        let group = Arg::new("object").value_name("GROUP").required(true);
        group.help("Select the group with this service, resource or IP address")
    };
    let force = Arg::new("force").long("force").action(ArgAction::SetTrue);
    let force = force.help("Do not require that another node can take the services");
    let vrrp = Arg::new("vrrp").long("vrrp").action(ArgAction::SetTrue).global(true);
    let vrrp = vrrp.help("Act on hb_vrrp, even if this host has an ha.cf");
    let sub = |verb: Verb, about| Command::new(verb.as_str()).about(about);
    let command = Command::new("hb_maintenance")
        .about("Work on a node or a service without a failover. Without a command, list what is in maintenance.")
        .disable_help_subcommand(true)
        .arg(vrrp)
        .subcommand(sub(Verb::Standby, "Move all services off a node, and keep them off").args([node(), force]))
        .subcommand(sub(Verb::Online, "End the standby of a node").arg(node()))
        .subcommand(sub(Verb::Pause, "Stop checking and repairing a group").arg(group()))
        .subcommand(sub(Verb::Resume, "End the pause of a group").arg(group()))
        .subcommand(sub(
            Verb::Acknowledge,
            "Remove past split brains and log messages from the status",
        ));
    let matches = ha::cli::defined::matches(command, 2);
    let (verb, object, is_forced) = match matches.subcommand() {
        None => (None, None, false),
        Some((name, args)) => {
            let object = args.try_get_one::<String>("object").ok().flatten();
            let is_forced = matches!(args.try_get_one("force"), Ok(Some(true)));
            (Verb::parse(name), object.map(String::as_str), is_forced)
        }
    };
    let result = match verb {
        _ if matches.get_flag("vrrp") || maintenance::is_for_vrrp() => {
            maintenance::run_for_vrrp(verb, object, is_forced)
        }
        None => maintenance::list(),
        Some(verb) => maintenance::run(verb, object, is_forced),
    };
    match result {
        Ok(lines) => {
            // A closed pipe is not an error.
            let _ = lines
                .iter()
                .try_for_each(|line| writeln!(std::io::stdout(), "{}", text::line(line)));
            ExitCode::SUCCESS
        }
        Err(why) => {
            eprintln!("hb_maintenance: {}", text::line(&why.to_string()));
            ExitCode::FAILURE
        }
    }
}
