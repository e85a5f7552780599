//! Recognizes a command line that runs one program, and uses shell syntax only to dispose of its output.
//!
//! keepalived passes that syntax to the program, which usually ignores it. Such a line therefore works there, and only
//! the program decides its result. It must be the same here, even if the output cannot be written.

use regex_lite::Regex;
use std::sync::LazyLock;

/// Writing is the purpose of these programs, as in `echo >/dev/tcp/127.0.0.1/80`, so its failure must count.
const WRITERS: [&str; 5] = ["cat", "date", "echo", "printf", "true"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LoggedCommand<'t> {
    /// The program and its arguments.
    command: &'t str,
    redirections: &'t str,
    /// The `tee` or `logger` command that receives the output.
    sink: Option<&'t str>,
    pub is_background: bool,
}

impl<'t> LoggedCommand<'t> {
    pub fn parse(text: &'t str) -> Option<Self> {
        static SHAPE: LazyLock<Regex> = LazyLock::new(|| {
            let redirection = r"(?:\s+\d|\s*&?)>>?\s*(?:&\d|[^\s<>|&;]+)";
            let sink = r"(?:\S*/)?(?:tee|logger)\b(?:>&|[^<|&;])*?";
            let shape = format!(r"^([^<>|&;]+?)((?:{redirection})*)(?:\s*\|\s*({sink}))?\s*([&;]?)\s*$");
            Regex::new(&shape).expect("the pattern is valid")
        });
        let masked = masked(text);
        let found = SHAPE.captures(&masked)?;
        let part = |n| found.get(n).map(|part| text[part.range()].trim());
        let command = part(1)?;
        let name = command.split_whitespace().next()?.rsplit('/').next()?;
        if WRITERS.contains(&name) {
            return None;
        }
        Some(Self {
            command,
            redirections: part(2)?,
            sink: part(3),
            is_background: part(4) == Some("&"),
        })
    }

    pub fn has_output(&self) -> bool {
        !self.redirections.is_empty() || self.sink.is_some()
    }

    /// Returns the line for bash. It ends with the program's arguments, so more can be appended.
    pub fn for_bash(&self) -> String {
        let sink = self.sink.map_or(String::new(), |sink| format!("> >({sink}) "));
        // With `command`, a redirection that fails does not end the shell.
        format!("command exec {sink}{}; {}", self.redirections, self.command)
    }
}

/// Replaces each byte that is quoted, escaped or part of a command substitution by `%`.
fn masked(text: &str) -> String {
    let mut masked = String::new();
    let mut closers = Vec::new();
    let mut is_escaped = false;
    for c in text.chars() {
        let was_plain = closers.is_empty() && !is_escaped;
        match (closers.last().copied(), c) {
            _ if is_escaped => is_escaped = false,
            (Some(closer), _) if closer == c => drop(closers.pop()),
            (Some('\''), _) => {}
            (_, '\\') => is_escaped = true,
            (Some('"'), _) => {}
            (_, '\'' | '"' | '`') => closers.push(c),
            (_, '(') => closers.push(')'),
            _ => {}
        }
        if was_plain && closers.is_empty() {
            masked.push(c);
        } else {
            masked += &"%".repeat(c.len_utf8());
        }
    }
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_disposal_of_output_is_separated() {
        #[rustfmt::skip]
        let table = [
            ("/x a >>/l 2>&1",               Some("command exec >>/l 2>&1; /x a")),
            ("/x 5 &> '/é l' &",             Some("command exec &> '/é l'; /x 5")),
            ("/x a5>/l",                     Some("command exec >/l; /x a5")),
            ("/x $(a | b) 'c;' \\& >/l;",    Some("command exec >/l; /x $(a | b) 'c;' \\&")),
            ("/x 2>&1 | tee -a /l >&2",      Some("command exec > >(tee -a /l >&2) 2>&1; /x")),
            ("/x | /usr/bin/logger -t x &",  Some("command exec > >(/usr/bin/logger -t x) ; /x")),
            ("/x &",                         Some("command exec ; /x")),
            ("/x | grep y",                  None),
            ("/x | tee /l | grep y",         None),
            ("/x >/l && /y",                 None),
            ("/x >/l a",                     None),
            ("/x </dev/null",                None),
            ("/bin/echo >/dev/tcp/::1/80",   None),
        ];
        for (text, line) in table {
            let parsed = LoggedCommand::parse(text);
            assert_eq!(parsed.map(|parsed| parsed.for_bash()).as_deref(), line, "{text}");
        }
    }
}
