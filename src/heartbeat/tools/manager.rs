//! The ResourceManager commands, which query and move haresources groups manually.
//!
//! The daemon does not use this module; it has its own state machine. Here, a command runs the scripts sequentially
//! and waits for each one.

use super::host_status;
use crate::check;
use ha_base::ids::NodeName;
use ha_base::time::Duration;
use ha_base::{paths, secret};
use ha_conf::{GroupSpec, HaCf, Haresources, Parsed, ResourceSpec, ha_cf, haresources, saved};
use ha_ipc::client::{Client, ClientError};
use ha_scripts::environment::script_env;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use ha_scripts::runner::{Jobs, run_to_end};
use ha_scripts::status::{is_starved, proves_running, says_stopped};
use std::io::Write;
use std::path::Path;

/// 10, as HA_STOPRETRYMAX in heartbeat 3.0.6.
const STOP_RETRIES: i64 = 10;
const STOP_PAUSE: Duration = Duration::from_secs(1);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// The local configuration, and the runner for its scripts.
#[derive(Debug)]
pub struct Manager {
    pub me: NodeName,
    pub cf: HaCf,
    pub groups: Vec<GroupSpec>,
    jobs: Jobs,
    stop_retries: i64,
}

/// How much of a group is running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Runs {
    All,
    Some,
    None,
}

impl Manager {
    /// Reads ha.cf and the haresources in effect. The error lists all problems, one per line.
    pub fn load() -> Result<Self, String> {
        let me = node_name()?;
        let cf = read(&paths::ha_cf(), |file, text| ha_cf::parse(file, text, &me))?;
        let nodes: Vec<NodeName> = cf.normal_nodes().cloned().collect();
        let Haresources { groups } = read(&check::edits::haresources_in_effect(), |file, text| {
            haresources::parse(file, text, &nodes)
        })?;
        let jobs = Jobs::new(vec![paths::resource_d(), paths::init_d()], script_env(&cf, &me));
        let stop_retries = std::env::var("HA_STOPRETRYMAX").ok().and_then(|v| v.parse().ok());
        Ok(Self {
            me,
            cf,
            groups,
            jobs,
            stop_retries: stop_retries.unwrap_or(STOP_RETRIES),
        })
    }

    /// The groups of node `name`, ignoring case.
    pub fn groups_of(&self, name: &str) -> impl Iterator<Item = &GroupSpec> {
        self.groups
            .iter()
            .filter(move |g| g.node.as_str().eq_ignore_ascii_case(name))
    }

    /// Every group that contains the word `key`. A group's key is its first word, but any of its words is accepted.
    pub fn groups_with(&self, key: &str) -> Vec<GroupSpec> {
        let has = |g: &&GroupSpec| g.resources.iter().any(|r| r.is_called(key));
        self.groups.iter().filter(has).cloned().collect()
    }

    /// Parses a resource in haresources syntax.
    pub fn resource(&self, word: &str) -> Result<ResourceSpec, String> {
        let known = self
            .groups
            .iter()
            .flat_map(|g| &g.resources)
            .find(|r| r.is_called(word));
        if let Some(resource) = known {
            return Ok(resource.clone());
        }
        let line = format!("{} {word}\n", self.me);
        let parsed = haresources::parse(Path::new("argument"), &line, std::slice::from_ref(&self.me));
        match parsed.value.map(|h| h.groups) {
            Some(groups) if groups.len() == 1 && groups[0].resources.len() == 1 => Ok(groups[0].resources[0].clone()),
            Some(_) | None => Err(format!("\"{word}\" is not a valid haresources resource")),
        }
    }

    pub fn status(&mut self, resource: &ResourceSpec) -> Result<bool, String> {
        let outcome = self.run(resource, Verb::Status);
        match &outcome.exit {
            Exit::CannotRun(why) | Exit::NotStarted(why) => Err(why.clone()),
            Exit::Code(_) | Exit::Signal(_) | Exit::TimedOut => Ok(proves_running(&outcome.exit, &outcome.output)),
        }
    }

    /// How much of the group is running. A resource whose script cannot be run counts as stopped.
    pub fn runs(&mut self, group: &GroupSpec) -> Runs {
        let mut running = 0;
        for resource in &group.resources {
            running += usize::from(self.status(resource).unwrap_or(false));
        }
        match running {
            0 => Runs::None,
            n if n == group.resources.len() => Runs::All,
            _ => Runs::Some,
        }
    }

    /// Fails if the local daemon knows that another node has one of these groups, or if it does not answer.
    pub fn check_owners(&self, groups: &[GroupSpec]) -> Result<(), String> {
        let status = match Client::connect(ANSWER_WITHIN).and_then(|mut client| host_status::ask(&mut client)) {
            Ok(status) => status,
            Err(ClientError::NotRunning) => return Ok(()),
            Err(e) => return Err(format!("heartbeat cannot say where the groups are running: {e}")),
        };
        for group in &status.groups {
            let is_wanted = groups.iter().any(|spec| secret::hide(spec.key().as_str()) == group.key);
            if let Some(owner) = group.owners.iter().find(|owner| is_wanted && **owner != status.node) {
                let key = &group.key;
                return Err(format!(
                    "{key} is running on node {owner}; run `hb_takeover {key}` to move it here"
                ));
            }
        }
        Ok(())
    }

    /// Starts the stopped resources from left to right. After a failure, the group is released.
    pub fn take(&mut self, group: &GroupSpec) -> bool {
        log::info!("group {}: acquiring", group.key());
        for resource in &group.resources {
            if self.status(resource).unwrap_or(false) {
                log::info!("resource {}: already running", resource.name);
                continue;
            }
            if self.run(resource, Verb::Start).exit != Exit::Code(0) {
                log::error!(
                    "group {}: giving up resources due to failure of {}",
                    group.key(),
                    resource.name
                );
                self.give(group);
                return false;
            }
        }
        true
    }

    /// Stops the resources from right to left, and continues if one fails to stop.
    pub fn give(&mut self, group: &GroupSpec) -> bool {
        log::info!("group {}: releasing", group.key());
        let mut good = true;
        for resource in group.resources.iter().rev() {
            good &= self.stop(resource);
        }
        good
    }

    fn stop(&mut self, resource: &ResourceSpec) -> bool {
        let mut tries = 0;
        loop {
            let outcome = self.run(resource, Verb::Stop);
            match outcome.exit {
                Exit::Code(0) if !is_starved(&outcome.output) => return true,
                // Do not retry a script that does not exist.
                Exit::CannotRun(_) => return false,
                Exit::Code(_) | Exit::Signal(_) | Exit::TimedOut | Exit::NotStarted(_) => tries += 1,
            }
            if self.stop_retries > 0 && tries >= self.stop_retries {
                break;
            }
            log::warn!(
                "resource {}: failed to stop, trying again (retry {tries})",
                resource.name
            );
            std::thread::sleep(STOP_PAUSE);
        }
        let status = self.run(resource, Verb::Status);
        match status.exit {
            Exit::Code(code) if says_stopped(code, &status.output) => {
                log::error!(
                    "resource {}: stop failed, but it is not running; its script is probably not LSB-compliant",
                    resource.name
                );
                true
            }
            _ => {
                log::error!(
                    "resource {} cannot be stopped; stop it manually before another node takes it over",
                    resource.name
                );
                false
            }
        }
    }

    fn run(&mut self, resource: &ResourceSpec, verb: Verb) -> Outcome {
        let command = Command::new(resource.clone(), verb, self.cf.resource_timeout);
        run_to_end(&mut self.jobs, command)
    }
}

/// Removes `--force` from the arguments, and returns whether it was there.
pub fn take_force(words: &mut Vec<&str>) -> bool {
    words.extract_if(.., |word| *word == "--force").count() > 0
}

pub fn complain(program: &str, what: &str) {
    let _ = writeln!(std::io::stderr(), "{program}: {what}");
}

/// The exit status after [`Manager::load`] has failed with the error `why`.
pub fn not_configured(program: &str, why: &str) -> u8 {
    const NOT_CONFIGURED: u8 = 6;
    why.lines().for_each(|line| complain(program, line));
    NOT_CONFIGURED
}

/// Commands log to stderr in the wording of heartbeat 3.0.6. With `HA_debug` set, status checks are also logged.
pub fn log_to_stderr(program: &'static str) {
    let level = match std::env::var("HA_debug").as_deref() {
        Ok("") | Ok("0") | Err(_) => log::LevelFilter::Info,
        Ok(_) => log::LevelFilter::Debug,
    };
    let line = move |out: &mut env_logger::fmt::Formatter, record: &log::Record<'_>| {
        let word = match record.level() {
            log::Level::Error => "ERROR",
            log::Level::Warn => "WARN",
            log::Level::Info => "info",
            log::Level::Debug | log::Level::Trace => "debug",
        };
        writeln!(out, "{program}: {word}: {}", record.args())
    };
    // Installing a second logger would be a bug, not a user error. Keep the first.
    let _ = env_logger::Builder::new().filter_level(level).format(line).try_init();
}

/// HA_CURHOST, which heartbeat passes to its scripts, or else the name that the daemon would use.
fn node_name() -> Result<NodeName, String> {
    match std::env::var("HA_CURHOST") {
        Ok(name) if !name.is_empty() => name.parse().map_err(|e| format!("HA_CURHOST: {e}")),
        Ok(_) | Err(_) => check::node_name().map_err(|e| e.to_string()),
    }
}

fn read<T>(file: &Path, parse: impl Fn(&Path, &str) -> Parsed<T>) -> Result<T, String> {
    let bytes = std::fs::read(file).map_err(|e| format!("{}: {e}", file.display()))?;
    let parsed = parse(file, &saved::decode(&bytes));
    parsed.value.ok_or_else(|| {
        let lines: Vec<String> = parsed.complaints.iter().map(ToString::to_string).collect();
        lines.join("\n")
    })
}
