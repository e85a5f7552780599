//! Runs the DRBD tools from the system directories, with a clean environment and a timeout.

use crate::promotion::last_reason;
use ha_base::time::Duration;
use ha_scripts::environment::SAFE_PATH;
use ha_scripts::job::Exit;
use ha_scripts::runner::{Program, run_program};
use ha_sys::patience::Patience;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The timeout for optional details, which are queried only once. Queries normally take milliseconds, but can
/// take seconds if the machine is swapping.
pub const QUESTION: Duration = Duration::from_secs(20);
/// The timeout for changes. A promotion may wait for the fence-peer handler, which can take a minute.
pub const CHANGE: Duration = Duration::from_secs(120);
/// The maximum amount of output to keep. This is more than the longest `events2` listing that is parsed, so a
/// listing that has lost its beginning is never taken to be complete.
const LONGEST: usize = 16 << 20;

/// The exit status and output of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ran {
    /// `None` if the program was killed by a signal, including after a timeout.
    pub code: Option<i32>,
    pub text: String,
}

impl Ran {
    pub fn good(&self) -> bool {
        self.code == Some(0)
    }
}

/// A failure to run a program, or an error that it reported.
#[derive(Debug)]
pub enum Fault {
    /// The DRBD tools are not installed.
    Missing(String),
    /// The command line, and the reason why it gave no usable result.
    NoResult(String, String),
    /// The command line, exit status and reason.
    Refused(String, Option<i32>, String),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Missing(name) => write!(f, "{name}: not found in {SAFE_PATH}; install drbd-utils"),
            Self::NoResult(what, why) => write!(f, "{what}: {why}"),
            Self::Refused(what, Some(code), why) => write!(f, "{what}: {why} (exit code {code})"),
            Self::Refused(what, None, why) => write!(f, "{what}: timed out or was killed: {why}"),
        }
    }
}

impl std::error::Error for Fault {}

/// Repeats a query until it gives an answer. All queries of this process share the operation's timeout.
pub fn ask<T>(query: impl FnMut(Duration) -> Result<T, Fault>) -> Result<T, Fault> {
    static PATIENCE: LazyLock<Patience> = LazyLock::new(Patience::from_environment);
    PATIENCE.ask(query)
}

/// Returns the path of an installed program.
pub fn find(program: &str) -> Result<PathBuf, Fault> {
    let mut places = SAFE_PATH.split(':').map(|dir| Path::new(dir).join(program));
    places
        .find(|p| p.is_file())
        .ok_or_else(|| Fault::Missing(program.to_owned()))
}

/// Runs a program until it exits or times out.
pub fn run(program: &str, args: &[&str], limit: Duration) -> Result<Ran, Fault> {
    let title = format!("{program} {}", args.join(" "));
    let outcome = run_program(Program {
        title: title.clone(),
        path: find(program)?,
        args: args.iter().map(|a| (*a).to_owned()).collect(),
        env: vec![("PATH".to_owned(), SAFE_PATH.to_owned())],
        limit,
        quiet: true,
        keep: LONGEST,
        ..Program::default()
    });
    let code = match outcome.exit {
        Exit::Code(code) => Some(code),
        Exit::Signal(_) | Exit::TimedOut => None,
        Exit::CannotRun(why) | Exit::NotStarted(why) => return Err(Fault::NoResult(title, why)),
    };
    Ok(Ran {
        code,
        text: outcome.output,
    })
}

/// Like `run`, but treats a non-zero exit status as an error.
pub fn good(program: &str, args: &[&str], limit: Duration) -> Result<String, Fault> {
    let ran = run(program, args, limit)?;
    match ran.good() {
        true => Ok(ran.text),
        false => Err(Fault::Refused(
            format!("{program} {}", args.join(" ")),
            ran.code,
            last_reason(&ran.text),
        )),
    }
}
