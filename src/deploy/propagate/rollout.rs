//! Gives each node its new files, or else restores the old ones everywhere.

use super::hazards;
use super::outcome::{self, Outcome};
use crate::Failure;
use crate::files::{Files, NAMES};
use crate::protocol::{Finding, Verb};
use crate::session::Session;
use crate::terminal::say;
use ha_base::json::Typed;
use ha_base::status::Status;
use ha_base::time::Duration;
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Want, wait};

/// hb_monitor reads its file within 5 s, and the nodes report every 2 s.
const AGREE_WITHIN: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(300);

#[derive(Debug)]
pub struct Target {
    pub session: Session,
    pub files: Files,
}

impl Target {
    pub fn is_running(&self) -> bool {
        self.session.before.status.is_some()
    }

    pub fn is_current(&self) -> bool {
        self.files == self.session.before.on_disk && self.files == self.session.before.in_effect
    }

    pub fn check(&mut self, files: &Files) -> Result<Vec<Finding>, String> {
        self.session
            .ask(Verb::Check, files.to_json())
            .map(|json| Vec::from_json(&json))
    }

    /// What [`apply`] does on this node.
    pub fn step(&self) -> String {
        let names = self.session.before.on_disk.differing(&self.files).join(", ");
        let action = match (names.is_empty(), self.is_running()) {
            (true, _) => "reload".to_owned(),
            (false, true) => format!("update {names}, and reload"),
            (false, false) => format!("update {names}"),
        };
        format!("{}: {action}", self.session.name())
    }
}

/// A mistake should show on a node that has no services.
pub fn order(targets: &mut [Target]) {
    let load = |status: &Status| {
        let places = status
            .crm
            .iter()
            .flat_map(|crm| &crm.resources)
            .flat_map(|r| &r.on)
            .map(|place| &place.node);
        let owners = status.groups.iter().flat_map(|group| &group.owners);
        owners
            .chain(places)
            .filter(|node| node.eq_ignore_ascii_case(&status.node))
            .count()
    };
    targets.sort_by_key(|t| (t.session.before.status.as_ref().map(load), t.session.is_local()));
}

pub fn hazards(targets: &[Target]) -> Vec<String> {
    hazards::find(
        &targets
            .iter()
            .map(|t| (&t.session.before, &t.files))
            .collect::<Vec<_>>(),
    )
}

/// Nodes with the same difference share one entry.
pub fn show_differences(targets: &[Target]) {
    for name in NAMES {
        let mut entries: Vec<(String, Vec<&str>)> = Vec::new();
        for Target { session, files } in targets {
            let old = [&session.before.in_effect, &session.before.on_disk].into_iter();
            for lines in old
                .filter(|old| old.get(name) != files.get(name))
                .map(|old| old.difference(files, name))
            {
                match entries.iter_mut().find(|(known, _)| *known == lines) {
                    Some((_, nodes)) if nodes.contains(&session.name()) => {}
                    Some((_, nodes)) => nodes.push(session.name()),
                    None => entries.push((lines, vec![session.name()])),
                }
            }
        }
        for (lines, nodes) in entries {
            say(&format!("{name} on {}:\n{lines}", nodes.join(", ")));
        }
    }
}

/// Signals stay blocked until this is dropped, and end the work only between two requests.
#[derive(Debug)]
pub struct Guard(Interrupts);

impl Guard {
    pub fn new() -> Result<Self, String> {
        Interrupts::of_interruption_or_hangup()
            .map(Self)
            .map_err(|e| format!("cannot catch signals: {e}"))
    }

    pub fn pause(&self, time: Duration) -> Result<(), String> {
        match wait(&[Want::read(self.0.fd())], ha_sys::now() + time).is_ok_and(|ready| ready[0].read) {
            true => Err("interrupted".to_owned()),
            false => Ok(()),
        }
    }
}

impl Drop for Guard {
    fn drop(&mut self) {
        self.0.release();
    }
}

/// Returns what is still pending, as [`settle`] does.
pub fn apply(targets: &mut [Target]) -> Result<Option<String>, Failure> {
    let (guard, mut begun) = (Guard::new()?, 0);
    let mut attempt = || {
        for (i, target) in targets.iter_mut().enumerate().filter(|(_, t)| !t.is_current()) {
            guard.pause(Duration::ZERO)?;
            say(&target.step());
            begun = i + 1;
            target.session.ask(Verb::Apply, target.files.to_json())?;
        }
        settle(targets, &guard, AGREE_WITHIN)
    };
    attempt().map_err(|why| restore(targets, begun, why))
}

/// Waits until the running nodes agree and run their groups, or have been idle for `patience`. Returns what is then still
/// pending. A node that cannot be asked is no failure, because it could not be restored either.
pub fn settle(targets: &mut [Target], guard: &Guard, patience: Duration) -> Result<Option<String>, String> {
    let ask =
        |Target { session, .. }: &mut Target| match (session.state().map(|state| state.status), &session.before.status)
        {
            (Ok(Some(status)), before) => outcome::of(before.as_ref().map_or(&[], |old| &old.groups), &status),
            (Ok(None), _) => Outcome::Done,
            (Err(why), _) => Outcome::Waiting(why),
        };
    let mut deadline = ha_sys::now() + patience;
    loop {
        guard.pause(POLL)?;
        match targets.iter_mut().map(ask).fold(Outcome::Done, Outcome::max) {
            Outcome::Differing | Outcome::Waiting(_) if ha_sys::now() < deadline => {}
            Outcome::Done | Outcome::Differing => return Ok(None),
            Outcome::Waiting(why) => return Ok(Some(why)),
            Outcome::Working => deadline = ha_sys::now() + patience,
            Outcome::Failed(why) => return Err(why),
        }
    }
}

fn restore(targets: &mut [Target], begun: usize, mut report: String) -> Failure {
    let mut is_complete = true;
    for (i, target) in targets.iter_mut().enumerate().rev() {
        let (name, earlier) = (target.session.name().to_owned(), target.session.before.to_json());
        let is_changed = i < begun && !target.is_current();
        // The first attempt may only discover that Ctrl-C has ended ssh.
        let mut undo = || target.session.ask(Verb::Restore, earlier.clone());
        let line = match is_changed.then(|| undo().or_else(|_| undo())) {
            None => format!("{name}: unchanged"),
            Some(Ok(_)) => format!("{name}: restored"),
            Some(Err(why)) => {
                is_complete = false;
                format!("{why}\n  {name}: NOT RESTORED: {}", whereabouts(target))
            }
        };
        report += &format!("\n  {line}");
    }
    match is_complete {
        true => Failure::Refused(report),
        false => Failure::Incomplete(report + "\nFix the cause, then run the command again."),
    }
}

fn whereabouts(target: &mut Target) -> String {
    let Ok(now) = target.session.state() else {
        return "it has either its old files or the new ones".to_owned();
    };
    let age = |files: &Files, old: &Files| match files {
        _ if *files == target.files => "the new files".to_owned(),
        _ if files == old => "the old files".to_owned(),
        _ => format!("a changed {}", files.differing(old).join(", ")),
    };
    let before = &target.session.before;
    format!(
        "it has {} on disk, and {} in effect",
        age(&now.on_disk, &before.on_disk),
        age(&now.in_effect, &before.in_effect)
    )
}
