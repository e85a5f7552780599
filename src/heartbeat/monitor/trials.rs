//! Publishes the state of the [trials](crate::checks::trials): on disk, in the status, and to hb_monitor on the other nodes.

use crate::check::monitors::own_scripts;
use crate::check::site_scripts;
use crate::checks::Checks;
use crate::checks::trials::{Record, Trials};
use crate::tools::host_status;
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::msg::request::{self, field};
use ha_base::status::{Problem, ProblemKind, Reported};
use ha_base::{paths, secret};
use ha_conf::{CheckKind, Monitors};
use ha_ipc::client::{Client, ClientError};
use ha_sys::files;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// Asks whether the checks in [`IDS`] have passed on another node.
const QUESTION: &str = "checks_on_trial";
const ANSWER: &str = "checks_passed";
const IDS: &str = "ids";

/// What has been published.
pub(super) struct Published {
    record: Record,
    problems: Vec<Reported>,
}

impl Published {
    pub fn read() -> Self {
        let text = fs::read_to_string(paths::checks()).unwrap_or_default();
        Self {
            record: Record::from_json(&Json::parse(&text).unwrap_or(Json::Null)),
            problems: Vec::new(),
        }
    }

    /// The trials of a file that has just been read.
    pub fn trials(&self, client: &mut Client, monitors: &Monitors, digest: String) -> Result<Trials, ClientError> {
        let mut running = Vec::new();
        if is_edited_since_start() {
            let groups = host_status::ask(client)?.groups;
            for key in monitors.groups.iter().map(|group| &group.key) {
                let shown = secret::hide(key.as_str());
                if groups
                    .iter()
                    .any(|group| group.key == shown && !group.owners.is_empty())
                {
                    running.push(key.clone());
                }
            }
        }
        Ok(Trials::new(self.record.clone(), monitors, digest, &running))
    }

    pub fn update(&mut self, client: &mut Client, checks: &Checks) -> Result<(), ClientError> {
        let record = checks.trials.record();
        if *record != self.record && checks.trials.is_loaded() {
            answer(client, checks, self.record.on_trial.iter().map(String::as_str))?;
            self.record = record.clone();
            if let Err(e) = files::put(&paths::checks(), record.to_json().to_string().as_bytes(), 0o600, true) {
                log::warn!(
                    "{}: {e}; a restart of hb_monitor forgets which checks are new",
                    paths::checks().display()
                );
            }
        }
        let mut problems = checks.problems();
        if !checks.trials.is_loaded() {
            let problem = Problem::bad(
                ProblemKind::Program,
                "monitors",
                "no checks are running, because monitors has errors",
            );
            problems.push(problem.remedy("fix those that heartbeat -t reports").reported(None));
        }
        if problems != self.problems {
            self.problems = problems;
            self.repeat(client)?;
        }
        Ok(())
    }

    pub fn repeat(&self, client: &mut Client) -> Result<(), ClientError> {
        client.tell(&request::of(request::PROBLEM).with(field::JSON, self.problems.to_json().to_string()))
    }
}

/// Makes the contents of the site's check scripts a part of their checks.
pub(super) fn with_script_digests(mut monitors: Monitors) -> Monitors {
    let own = own_scripts();
    for check in monitors.groups.iter_mut().flat_map(|group| &mut group.checks) {
        if let CheckKind::Script { program, .. } = &check.kind
            && own.contains(program)
        {
            check.arguments += &site_scripts::digest(program).unwrap_or_default();
        }
    }
    monitors
}

/// ha.cf counts too, because the checks take effect when hb_monitor is added to it.
fn is_edited_since_start() -> bool {
    let changed = |file: PathBuf| fs::metadata(file).ok().map(|about| (about.ctime(), about.ctime_nsec()));
    let mut files = [paths::monitors(), paths::ha_cf()].into_iter().chain(own_scripts());
    files.any(|file| changed(file) > changed(paths::pid_file()))
}

pub(super) fn ask_peers(client: &mut Client, checks: &Checks) -> Result<(), ClientError> {
    send(client, QUESTION, checks.trials.record().on_trial.join(" "))
}

pub(super) fn hear(client: &mut Client, checks: &mut Checks, message: &Message) -> Result<(), ClientError> {
    let ids = message.get(IDS).unwrap_or_default().split(' ');
    match message.kind() {
        QUESTION => answer(client, checks, ids)?,
        ANSWER => ids.for_each(|id| checks.trials.passed(id)),
        _ => {}
    }
    Ok(())
}

fn answer<'a>(client: &mut Client, checks: &Checks, ids: impl Iterator<Item = &'a str>) -> Result<(), ClientError> {
    let passed: Vec<&str> = ids.filter(|id| checks.has_passed(id)).collect();
    send(client, ANSWER, passed.join(" "))
}

fn send(client: &mut Client, kind: &str, ids: String) -> Result<(), ClientError> {
    if ids.is_empty() {
        return Ok(());
    }
    client.send_to_cluster(&Message::new(kind).with(IDS, ids))
}
