//! The drbdctl program: device status as text or JSON, role changes, waiting, and split-brain recovery.

use super::recover::{self, Bar, pause};
use super::{accept_loss, answer, disk, fence_peer, inspect, survey};
use crate::account::Volume;
use crate::assessment::{Assessment, Fitness};
use crate::dopd::{DrbdName, Outcome};
use crate::{Row, assessment, show};
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use ha_base::ids::NodeName;
use ha_base::json::Typed;
use ha_base::time::{Duration, Instant};
use ha_sys::{files, now};
use std::io::Write;

const CHECK: Duration = Duration::from_millis(500);
/// The exit status when `wait` times out, as in drbdsetup.
const LATE: u8 = 5;
/// The exit status when the resource is not up.
const NOT_UP: u8 = 7;

fn json() -> Arg {
    let flag = Arg::new("json").long("json").action(ArgAction::SetTrue);
    flag.help("Print one line of JSON")
}

/// The `overview` command, which is also the program drbd-overview.
pub fn overview_command() -> Command {
    let about = "Print each device's connection state, roles, disk states and mount point";
    Command::new("overview").about(about).arg(json())
}

pub fn command() -> Command {
    let resource = || {
        Arg::new("resource")
            .value_name("RESOURCE")
            .required(true)
            .value_parser(value_parser!(DrbdName))
            .help("The resource's name in drbd.conf")
    };
    let timeout = |default: &'static str, help: &'static str| {
        Arg::new("timeout")
            .long("timeout")
            .value_name("SECONDS")
            .default_value(default)
            .value_parser(duration)
            .help(help)
    };
    let simple = |name: &'static str, about: &'static str| Command::new(name).about(about).arg(resource());
    Command::new("drbdctl")
        .about("Show and control a cluster's DRBD resources")
        .subcommand_required(true)
        .subcommand(overview_command())
        .subcommand(
            Command::new("status")
                .about("Show the details of one resource, or of all")
                .arg(resource().required(false))
                .arg(json())
                .arg(
                    Arg::new("words")
                        .long("words")
                        .action(ArgAction::SetTrue)
                        .help("Print the volume, connection state, both roles and both disk states, for scripts"),
                ),
        )
        .subcommand(simple("role", "Print the local role and the peer's, such as Primary/Secondary").arg(json()))
        .subcommand(simple("cstate", "Print the connection state, such as Connected or StandAlone").arg(json()))
        .subcommand(
            simple(
                "dstate",
                "Print the local disk state and the peer's, such as UpToDate/UpToDate",
            )
            .arg(json()),
        )
        .subcommand(simple("primary", "Promote this node, without forcing"))
        .subcommand(simple(
            "secondary",
            "Demote this node, or report what is using the device",
        ))
        .subcommand(
            simple("wait", "Wait until the nodes are connected or synchronized")
                .arg(
                    Arg::new("for")
                        .long("for")
                        .value_name("WHAT")
                        .value_parser(["connected", "uptodate"])
                        .default_value("uptodate")
                        .help("Select the condition to wait for"),
                )
                .arg(timeout("0", "Set the timeout; 0 waits indefinitely")),
        )
        .subcommand(
            simple(
                "recover",
                "Compare both nodes and, with --victim, recover from split brain",
            )
            .arg(
                Arg::new("victim")
                    .long("victim")
                    .value_name("NODE")
                    .value_parser(value_parser!(NodeName))
                    .help("Discard the changes that NODE has made since the split"),
            )
            .arg(
                Arg::new("unmount")
                    .long("unmount")
                    .action(ArgAction::SetTrue)
                    .help("First unmount the device on the victim, without forcing"),
            )
            .arg(timeout("60", "Set the timeout for the nodes to reconnect"))
            .arg(json()),
        )
        .subcommand(simple(
            "accept-loss",
            "Make this node's disk usable, and give up the writes that only its peer has",
        ))
        .subcommand(Command::new("fence-peer").about("Act as DRBD's fence-peer handler"))
        .subcommand(Command::new("answer").hide(true).about("For rc.d/drbdctl"))
        .subcommand(Command::new("leave").hide(true).about("For the init script"))
        .subcommand(simple("assess", "For the OCF agent").hide(true))
        .subcommand(
            Command::new("survey")
                .hide(true)
                .about("For the daemon")
                .arg(Arg::new("up").long("up").action(ArgAction::Append))
                .arg(Arg::new("settings").long("settings").action(ArgAction::SetTrue))
                .arg(Arg::new("names").action(ArgAction::Append)),
        )
        .subcommand(
            Command::new("advise")
                .hide(true)
                .about("For heartbeat -t")
                .arg(Arg::new("quorum").long("quorum").action(ArgAction::SetTrue))
                .arg(Arg::new("names").action(ArgAction::Append)),
        )
}

/// Runs the command and returns its exit status.
pub fn run(matches: &ArgMatches, out: &mut dyn Write, err: &mut dyn Write) -> u8 {
    let Some((verb, args)) = matches.subcommand() else {
        return 2;
    };
    let resource = || {
        args.get_one::<DrbdName>("resource")
            .expect("clap requires this argument")
            .clone()
    };
    let json = args
        .try_get_one::<bool>("json")
        .ok()
        .flatten()
        .copied()
        .unwrap_or(false);
    let seconds = || *args.get_one::<Duration>("timeout").expect("the option has a default");
    let result = match verb {
        "overview" => overview(json, out),
        "status" if args.get_flag("words") => words(args.get_one("resource"), out),
        "status" => status(args.get_one("resource"), json, out),
        "role" => one(&resource(), json, "role", Row::roles, out),
        "cstate" => one(&resource(), json, "connection", |r| r.connection.to_string(), out),
        "dstate" => one(&resource(), json, "data", Row::disks, out),
        "primary" => Ok(u8::from(disk::start(&resource(), 1, err).is_err())),
        "secondary" if !inspect::is_loaded() => Ok(0),
        "secondary" => rows(&resource()).map(|_| u8::from(disk::stop(&resource(), 1, err).is_err())),
        "assess" => assess(&resource(), out),
        "leave" => disk::leave_primaries().map(|()| 0).map_err(|e| e.to_string()),
        "accept-loss" => accept_loss::run(&resource(), out),
        "fence-peer" => return handle_fencing(err),
        "survey" => survey::run(&list(args, "names"), &list(args, "up"), args.get_flag("settings"))
            .map_err(|e| e.to_string())
            .and_then(|replicas| print(out, &format!("{}\n", replicas.to_json()))),
        "advise" => print(
            out,
            &survey::advice(&list(args, "names"), args.get_flag("quorum")).join("\n"),
        ),
        "wait" => {
            let connected = args.get_one::<String>("for").is_some_and(|w| w == "connected");
            wait_for(&resource(), connected, seconds(), out)
        }
        "recover" => {
            let options = recover::Options {
                resource: resource(),
                victim: args.get_one("victim").cloned(),
                unmount: args.get_flag("unmount"),
                json,
                timeout: seconds(),
            };
            return recover::run(&options, out, err);
        }
        _ => {
            let me = std::env::var("HA_CURHOST")
                .or_else(|_| files::host_name())
                .unwrap_or_default();
            return answer::run(&me, |name| std::env::var(format!("HA_{name}")).ok(), out);
        }
    };
    result.unwrap_or_else(|why| {
        let _ = writeln!(err, "drbdctl: {why}");
        1
    })
}

fn list(args: &ArgMatches, id: &str) -> Vec<String> {
    args.get_many(id).into_iter().flatten().cloned().collect()
}

fn assess(resource: &DrbdName, out: &mut dyn Write) -> Result<u8, String> {
    let rows = inspect::rows_of(resource).map_err(|e| e.to_string())?;
    let mut assessment = assessment::assess(&rows);
    let has_score = matches!(assessment, Assessment::Secondary(fitness) if fitness != Fitness::Unfit);
    if has_score && fence_peer::is_barred(resource, &rows) {
        assessment = Assessment::Secondary(Fitness::Barred);
    }
    print(out, &format!("{assessment}\n"))
}

fn handle_fencing(err: &mut dyn Write) -> u8 {
    let name = std::env::var("DRBD_RESOURCE").unwrap_or_default();
    let result = match name.parse() {
        Ok(resource) => fence_peer::run(&resource).map_err(|why| format!("{resource}: {why}")),
        Err(_) => Err("fence-peer: DRBD_RESOURCE is not a resource name; only DRBD runs this command".to_owned()),
    };
    let outcome = result.unwrap_or_else(|why| {
        let _ = writeln!(err, "drbdctl: {why}");
        Outcome::Failed
    });
    outcome.number()
}

fn all() -> Result<Vec<Volume>, String> {
    let rows = inspect::all().map_err(|e| e.to_string())?;
    Ok(rows.into_iter().map(inspect::with_users).collect())
}

/// Returns the resource's rows. Fails if the resource is neither up nor in drbd.conf.
fn rows(resource: &DrbdName) -> Result<Vec<Row>, String> {
    let rows = inspect::rows_of(resource).map_err(|e| e.to_string())?;
    if rows.is_empty() && !inspect::is_defined(resource).map_err(|e| e.to_string())? {
        return Err(format!("{resource}: not defined in drbd.conf for this host"));
    }
    Ok(rows)
}

fn overview(json: bool, out: &mut dyn Write) -> Result<u8, String> {
    if !inspect::is_loaded() && !json {
        // This matches the original drbd-overview.
        return print(out, "drbd not loaded\n");
    }
    let volumes = all()?;
    match json {
        true => print(out, &format!("{}\n", show::json(&volumes))),
        false => print(out, &show::overview(&volumes)),
    }
}

fn print(out: &mut dyn Write, text: &str) -> Result<u8, String> {
    out.write_all(text.as_bytes()).map_err(|e| format!("output: {e}"))?;
    Ok(0)
}

fn status(resource: Option<&DrbdName>, json: bool, out: &mut dyn Write) -> Result<u8, String> {
    let mut volumes = all()?;
    if let Some(name) = resource {
        volumes.retain(|v| v.row.resource == name.as_str());
        if volumes.is_empty() {
            return Err(format!("{name}: not defined in drbd.conf for this host"));
        }
    }
    let up = volumes.iter().any(|v| v.row.is_configured());
    match json {
        true => print(out, &format!("{}\n", show::json(&volumes)))?,
        false => print(out, &show::status(&volumes))?,
    };
    Ok(if up || resource.is_none() { 0 } else { NOT_UP })
}

fn words(resource: Option<&DrbdName>, out: &mut dyn Write) -> Result<u8, String> {
    let rows = match resource {
        Some(name) => rows(name)?,
        None => inspect::rows().map_err(|e| e.to_string())?,
    };
    for r in &rows {
        print(
            out,
            &format!(
                "{} {} {} {} {} {}\n",
                r.volume, r.connection, r.role, r.peer_role, r.disk, r.peer_disk
            ),
        )?;
    }
    Ok(if rows.is_empty() { NOT_UP } else { 0 })
}

fn one(
    resource: &DrbdName,
    json: bool,
    name: &str,
    text: impl Fn(&Row) -> String,
    out: &mut dyn Write,
) -> Result<u8, String> {
    let rows = rows(resource)?;
    let values: Vec<String> = match rows.is_empty() {
        true => vec!["Unconfigured".to_owned()],
        false => rows.iter().map(text).collect(),
    };
    for value in values {
        match json {
            true => {
                use ha_base::json::object;
                let line = object([("resource", resource.as_str().into()), (name, value.as_str().into())]);
                print(out, &format!("{line}\n"))?
            }
            false => print(out, &format!("{value}\n"))?,
        };
    }
    Ok(if rows.is_empty() { NOT_UP } else { 0 })
}

fn wait_for(resource: &DrbdName, connected: bool, limit: Duration, out: &mut dyn Write) -> Result<u8, String> {
    let deadline = if limit.is_zero() { Instant::NEVER } else { now() + limit };
    let mut bar = Bar::new();
    loop {
        let rows = rows(resource)?;
        if rows.is_empty() {
            return Err(format!("{resource}: not up; run drbdadm up {resource}"));
        }
        let is_there = match connected {
            true => rows.iter().all(|r| r.connection.is_up()),
            false => assessment::is_in_sync(&rows),
        };
        if is_there {
            bar.end(out);
            return Ok(0);
        }
        if let Some(row) = rows.iter().find(|r| r.connection.is_sync()) {
            bar.show(row, out);
        }
        if let Some(row) = rows.iter().find(|r| r.connection == crate::Connection::StandAlone) {
            bar.end(out);
            return Err(format!(
                "{resource}: volume {} is StandAlone and will not reconnect automatically; see \
                 drbdctl recover {resource}",
                row.volume
            ));
        }
        if now() >= deadline {
            bar.end(out);
            return Ok(LATE);
        }
        pause(CHECK);
    }
}

fn duration(word: &str) -> Result<Duration, String> {
    let seconds = word.parse::<u32>().map(|n| Duration::from_secs(n.into()));
    seconds
        .or_else(|_| ha_base::time::parse_time(word))
        .map_err(|e| e.to_string())
}
