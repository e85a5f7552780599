//! Queries and commands systemd. A query that gets no answer is repeated.

use super::family::{Family, HEARTBEAT};
use super::state::{self, Active, Unit};
use crate::environment::SAFE_PATH;
use crate::job::Exit;
use crate::runner::{Program, run_program};
use ha_base::time::Duration;
use ha_sys::patience::Patience;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io};

/// Enough for the properties of a thousand units.
const LONGEST: usize = 4 << 20;
/// The journal only explains a failure, so it must not delay the repair for long.
const JOURNAL_WITHIN: Duration = Duration::from_secs(1);
const ERROR_WORDS: [&str; 4] = ["alert", "emerg", "error", "fatal"];
/// In characters.
const LONGEST_LINE: usize = 120;

#[derive(Clone, Copy, Debug)]
pub struct Systemd {
    pub patience: Patience,
}

impl Systemd {
    pub fn show(self, names: &[&str]) -> Result<Vec<Unit>, String> {
        let property = format!("--property={}", state::PROPERTIES);
        let query = |limit| {
            let text = run(&["show", &property], names, limit)?;
            let mut units = state::parse(&text, names.len()).ok_or("systemctl show gave an incomplete answer")?;
            for unit in units.iter_mut().filter(|unit| unit.is_inactive()) {
                unit.left_over = processes_of(unit)?;
            }
            Ok(units)
        };
        (self.patience.ask(query)).map_err(|why: String| format!("the state of {} is unknown: {why}", names[0]))
    }

    pub fn family(self, name: &str) -> Result<Family, String> {
        self.with_members(name, self.show(&[name])?)
    }

    /// Also finds out whether heartbeat's unit is being stopped. Jobs for the family then wait for that, although
    /// heartbeat waits for them.
    pub fn family_and_blockage(self, name: &str) -> Result<(Family, bool), String> {
        let mut named = self.show(&[name, HEARTBEAT])?;
        let is_blocked = named.pop().is_some_and(|own| own.active == Active::Stopping);
        Ok((self.with_members(name, named)?, is_blocked))
    }

    fn with_members(self, name: &str, named: Vec<Unit>) -> Result<Family, String> {
        let mut family = Family { members: named };
        super::alias::remember(name, &family.named().id);
        loop {
            let (missing, known) = (family.missing(), family.members.len());
            if !missing.is_empty() {
                for unit in self.show(&missing)? {
                    if family.get(&unit.id).is_none() {
                        family.members.push(unit);
                    }
                }
            }
            if family.members.len() == known {
                return Ok(family);
            }
        }
    }

    /// The last error that the unit's most recent run has logged, or else its last line. That of a process that was killed would
    /// explain nothing.
    pub fn last_words(self, unit: &Unit) -> Option<String> {
        if unit.was_killed || unit.invocation.is_empty() {
            return None;
        }
        let run = format!("_SYSTEMD_INVOCATION_ID={}", unit.invocation);
        let outcome = run_program(Program {
            path: program().with_file_name("journalctl"),
            args: ["--quiet", "--output=cat", "--lines=20", &run]
                .map(str::to_owned)
                .into(),
            limit: JOURNAL_WITHIN.min(self.patience.first_limit()),
            quiet: true,
            ..Program::default()
        });
        if outcome.exit != Exit::Code(0) {
            return None;
        }
        // The journal gives all lines of a unit's output the same priority.
        let is_error = |line: &&str| ERROR_WORDS.iter().any(|word| line.to_ascii_lowercase().contains(word));
        let line = outcome.output.lines().rfind(is_error).or(outcome.last_words())?;
        Some(line.chars().take(LONGEST_LINE).collect())
    }

    /// The units that systemd starts after heartbeat, or would if heartbeat were enabled.
    pub fn ordered_after_heartbeat(self) -> Result<Vec<String>, String> {
        let mut found = vec![HEARTBEAT.to_owned(), "multi-user.target".to_owned()];
        let mut done = 0;
        while done < found.len() {
            let units = self.show(&found[done..].iter().map(String::as_str).collect::<Vec<_>>())?;
            done = found.len();
            for later in units.into_iter().flat_map(|unit| unit.before) {
                if !found.contains(&later) {
                    found.push(later);
                }
            }
        }
        Ok(found)
    }

    /// Whether the unit's job has to wait for that of a unit that is ordered before it.
    pub fn waits_for_predecessor(self, unit: &Unit) -> Result<bool, String> {
        let earlier: Vec<&str> = unit.after.iter().map(String::as_str).collect();
        Ok(!earlier.is_empty() && self.show(&earlier)?.iter().any(|other| other.has_job))
    }

    /// Runs a command that returns without waiting for any job.
    pub fn tell(self, command: &[&str], units: &[&Unit]) -> Result<(), String> {
        if units.is_empty() {
            return Ok(());
        }
        let names: Vec<&str> = units.iter().map(|unit| &*unit.id).collect();
        run(command, &names, self.patience.first_limit()).map(drop)
    }

    /// Runs a command that waits for its job, however long that takes.
    pub fn wait_for(self, command: &str, name: &str) -> Result<(), String> {
        run(&[command], &[name], Duration::from_secs(u32::MAX.into())).map(drop)
    }

    pub fn reload(self) -> Result<(), String> {
        run(&["daemon-reload"], &[], self.patience.first_limit()).map(drop)
    }

    /// The next resource does not have to wait for this.
    pub fn reload_in_background(self) -> io::Result<()> {
        let mut command = Command::new(program());
        command.arg("daemon-reload").stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().map(drop)
    }
}

pub fn program() -> PathBuf {
    let search = format!("{}:{SAFE_PATH}", env::var("PATH").unwrap_or_default());
    let mut places = search
        .split(':')
        .map(|directory| Path::new(directory).join("systemctl"));
    (places.find(|path| path.is_absolute() && path.is_file())).unwrap_or_else(|| "/usr/bin/systemctl".into())
}

fn run(command: &[&str], names: &[&str], limit: Duration) -> Result<String, String> {
    let title = format!("systemctl {}", command[0]);
    let outcome = run_program(Program {
        title: title.clone(),
        path: program(),
        args: [command, &["--"], names]
            .concat()
            .into_iter()
            .map(str::to_owned)
            .collect(),
        env: vec![("PATH".to_owned(), SAFE_PATH.to_owned())],
        limit,
        quiet: true,
        keep: LONGEST,
        ..Program::default()
    });
    match outcome.exit {
        Exit::Code(0) => Ok(outcome.output),
        Exit::Code(code) => {
            let said = outcome.output.lines().find(|line| !line.trim().is_empty());
            Err(said.map_or_else(|| format!("{title} exited with status {code}"), str::to_owned))
        }
        Exit::Signal(signal) => Err(format!("{title} was killed by signal {signal}")),
        Exit::TimedOut => Err(format!("{title} timed out")),
        Exit::CannotRun(why) | Exit::NotStarted(why) => Err(why),
    }
}

/// The root of the control groups by which systemd tracks processes.
fn hierarchy() -> &'static Path {
    match Path::new("/sys/fs/cgroup/cgroup.controllers").exists() {
        true => Path::new("/sys/fs/cgroup"),
        false => Path::new("/sys/fs/cgroup/systemd"),
    }
}

pub fn processes_of(unit: &Unit) -> Result<Vec<u32>, String> {
    if unit.control_group.is_empty() {
        return Ok(Vec::new());
    }
    let group = hierarchy().join(unit.control_group.trim_start_matches('/'));
    processes(&group).map_err(|e| format!("{}: {e}", group.display()))
}

/// The processes in a control group and below it. systemd removes a group once it is empty.
fn processes(group: &Path) -> io::Result<Vec<u32>> {
    let read = || {
        let text = fs::read_to_string(group.join("cgroup.procs"))?;
        let mut pids: Vec<u32> = text.lines().filter_map(|line| line.parse().ok()).collect();
        for entry in fs::read_dir(group)? {
            let entry = entry?;
            if entry.file_type()?.is_dir() {
                pids.extend(processes(&entry.path())?);
            }
        }
        Ok(pids)
    };
    match read() {
        Err::<_, io::Error>(e) if e.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        result => result,
    }
}
