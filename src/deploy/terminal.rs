//! Output and questions. A closed terminal is not an error, because a change that has begun must be completed or undone.

use crate::{Failure, Mode};
use ha_base::{secret, text};
use std::io::{self, IsTerminal, Write};

fn print(mut to: impl Write, lines: &str) {
    let _ = writeln!(to, "{}", text::lines(&secret::hide(lines.trim_end())));
}

pub fn say(lines: &str) {
    print(io::stdout(), lines);
}

pub fn complain(lines: &str) {
    print(io::stderr(), lines);
}

pub fn is_present() -> bool {
    io::stdin().is_terminal()
}

/// `None` if questions cannot or must not be asked.
pub fn ask(mode: Mode, question: &str) -> Option<String> {
    if mode.is_confirmed || !is_present() {
        return None;
    }
    let _ = write!(io::stderr(), "{question} ");
    let mut answer = String::new();
    let _ = io::stdin().read_line(&mut answer);
    Some(answer.trim().to_owned())
}

pub fn agrees(mode: Mode, question: &str) -> Option<bool> {
    ask(mode, &format!("{question} [y/N]")).map(|answer| ["y", "yes"].contains(&&*answer.to_ascii_lowercase()))
}

pub fn confirm(mode: Mode) -> Result<(), Failure> {
    match agrees(mode, "Continue?") {
        Some(false) => Err("nothing was changed".to_owned().into()),
        Some(true) | None => Ok(()),
    }
}

/// Fails with all of these reasons, if there are any.
pub fn refuse(reasons: &[String]) -> Result<(), Failure> {
    match reasons {
        [] => Ok(()),
        _ => Err(refusal(reasons)),
    }
}

pub fn refusal(reasons: &[String]) -> Failure {
    format!("nothing was changed:\n  {}", reasons.join("\n  ")).into()
}
