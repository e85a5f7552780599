//! Scripts left running by a previous master or lrmd. They are found through the notes that they wrote, awaited, and
//! killed if they time out. Their exit codes are unavailable, so `status` determines whether the service is running.

use super::runner::Task;
use super::time_limit::TimeLimit;
use ha_base::ids::ResourceName;
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use ha_sys::child::Note;
use ha_sys::program::{self, Program};
use std::fs;
use std::io;
use std::os::fd::BorrowedFd;
use std::path::{Path, PathBuf};

/// The directory of notes, one for each running script.
#[derive(Debug)]
pub struct Notes {
    directory: PathBuf,
    /// Makes note names unique to this process during this boot.
    prefix: String,
    boot: String,
    whose: &'static str,
    with_output: bool,
}

/// Precedes the resource name in the name of a FIFO.
const OUTPUT: &str = ".out.";

impl Notes {
    /// `whose` names the owner of the scripts in log messages.
    pub fn at(directory: PathBuf, whose: &'static str) -> io::Result<Self> {
        let named = |e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", directory.display()));
        fs::create_dir_all(&directory).map_err(named)?;
        ha_sys::files::set_mode(&directory, 0o700).map_err(named)?;
        Ok(Self {
            directory,
            prefix: std::process::id().to_string(),
            boot: program::boot(),
            whose,
            with_output: false,
        })
    }

    /// Routes script output through FIFOs next to the notes, so that a successor process can continue reading it.
    #[must_use]
    pub fn with_output(mut self) -> Self {
        self.with_output = true;
        self
    }

    /// The FIFO of a script.
    pub fn output(&self, number: u64, task: &Task) -> Option<PathBuf> {
        let name = task.resource.as_str().replace('/', "_");
        let name: String = name.chars().take(100).collect();
        self.with_output
            .then(|| self.directory.join(format!("{}.{number}{OUTPUT}{name}", self.prefix)))
    }

    /// The existing FIFOs, each with a title.
    pub fn outputs(&self) -> Vec<(String, PathBuf)> {
        let mut all = Vec::new();
        for entry in fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            if let Some((_, resource)) = name.split_once(OUTPUT) {
                all.push((format!("resource {resource}"), entry.path()));
            }
        }
        sorted::sort(&mut all);
        all
    }

    pub fn path(&self, number: u64) -> PathBuf {
        self.directory.join(format!("{}.{number}", self.prefix))
    }

    /// The note that a script writes before it starts.
    pub fn of(&self, path: &Path, task: &Task, limit: Duration) -> Option<Note> {
        let (limit, Task { resource, verb }) = (limit.as_millis(), task);
        Note::new(path, format!("{}\n{limit} {verb} {resource}\n", self.boot))
    }

    /// Finds the scripts that are still running, and deletes stale notes.
    pub fn find(&self) -> Vec<Left> {
        let Ok(entries) = fs::read_dir(&self.directory) else {
            return Vec::new();
        };
        let mut found: Vec<Left> = Vec::new();
        for entry in entries.flatten() {
            let path = entry.path();
            // Reading a FIFO would block until it has a writer.
            if !entry.file_type().is_ok_and(|t| t.is_file()) {
                continue;
            }
            let text = fs::read_to_string(&path).unwrap_or_default();
            match self.read(&text, &path) {
                Some(left) => found.push(left),
                None => drop(fs::remove_file(&path)),
            }
        }
        sorted::sort_by(&mut found, |a, b| a.note.cmp(&b.note));
        found
    }

    fn read(&self, text: &str, path: &Path) -> Option<Left> {
        let Written {
            pid,
            at,
            boot,
            limit,
            verb,
            resource,
        } = Written::parse(text)?;
        let program = (boot == self.boot).then(|| Program::adopt_from(pid, at))??;
        let title = format!("resource {resource} {verb}");
        let whose = self.whose;
        log::warn!(
            "{title} was started by the previous {whose} and is still running [pid {pid}]; waiting for it to finish"
        );
        Some(Left {
            program,
            resource,
            title,
            whose,
            note: path.to_owned(),
            limit: TimeLimit::new(ha_sys::from_boot_time(at), limit),
        })
    }
}

#[derive(Debug, PartialEq, Eq)]
struct Written {
    pid: u32,
    at: Instant,
    boot: String,
    limit: Duration,
    verb: String,
    resource: ResourceName,
}

impl Written {
    fn parse(text: &str) -> Option<Self> {
        let mut lines = text.lines();
        let (pid, at) = lines.next()?.split_once(' ')?;
        let boot = lines.next()?.to_owned();
        let mut words = lines.next()?.splitn(3, ' ');
        Some(Self {
            pid: pid.parse().ok()?,
            at: Instant::from_millis(at.parse().ok()?),
            boot,
            limit: Duration::from_millis(words.next()?.parse().ok()?),
            verb: words.next()?.to_owned(),
            resource: words.next()?.parse().ok()?,
        })
    }
}

/// A script started by the previous master or lrmd.
#[derive(Debug)]
pub struct Left {
    program: Program,
    pub resource: ResourceName,
    title: String,
    whose: &'static str,
    note: PathBuf,
    limit: TimeLimit,
}

impl Left {
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.program.fd()
    }

    pub fn deadline(&self) -> Instant {
        self.limit.deadline()
    }

    /// Whether the script has exited or been abandoned.
    pub fn is_over(&mut self, now: Instant) -> bool {
        if self.program.ended(true).is_some() {
            log::info!(
                "{}: the script started by the previous {} has finished",
                self.title,
                self.whose
            );
            let _ = fs::remove_file(&self.note);
            return true;
        }
        self.limit.enforce(now, &self.title, &self.program)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_note_is_read_as_it_was_written() {
        let text = "17 123456\nsome-boot\n300000 start IPaddr::10.0.0.1\n";
        let want = Written {
            pid: 17,
            at: Instant::from_millis(123_456),
            boot: "some-boot".to_owned(),
            limit: Duration::from_secs(300),
            verb: "start".to_owned(),
            resource: "IPaddr::10.0.0.1".parse().unwrap(),
        };
        assert_eq!(Written::parse(text), Some(want));
        for length in 0..text.len() - "10.0.0.1\n".len() - 8 {
            assert_eq!(Written::parse(&text[..length]), None, "cut off at {length}");
        }
    }
}
