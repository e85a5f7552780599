//! `enable_script_security`: root runs only programs that no other user can replace.

use super::programs::{program, search_path};
use std::fs;
use std::io::Read;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// Shell words that are followed by a command, or by nothing.
const KEYWORDS: [&str; 8] = ["if", "then", "elif", "else", "fi", "!", "exec", "time"];
/// Built-in commands that start no program.
const BUILT_IN: [&str; 8] = ["cd", "exit", "true", "false", "test", "[", "echo", ":"];
/// In a directory with this mode bit, others can add files, but cannot replace those of root.
const STICKY: u32 = 0o1000;
const MOST_LINKS: usize = 40;

/// Returns the path to execute for a program, or the reason why root must not run it.
pub fn checked_program(path: &Path) -> Result<PathBuf, String> {
    let Some(weak) = changeable(path, MOST_LINKS) else {
        return Ok(path.to_owned());
    };
    // If only a link on the way is unsafe, run its target, as keepalived does. A binary may behave differently under
    // another name: pidof is a link to killall5.
    let is_same = |target: &PathBuf| target.file_name() == path.file_name() || is_script(target);
    let target = fs::canonicalize(path).ok().filter(is_same);
    let target = target.filter(|target| changeable(target, 0).is_none());
    target.ok_or_else(|| refusal(&weak))
}

/// Returns the `PATH` assignment that must precede a shell command, or the reason why root must not run the command.
pub fn checked_search_path(text: &str) -> Result<String, String> {
    let unknown = || "its programs cannot all be identified; move the command into a script".to_owned();
    for name in command_names(text).ok_or_else(unknown)? {
        if let Some(weak) = changeable(&program(&name).ok_or_else(unknown)?, MOST_LINKS) {
            return Err(refusal(&weak));
        }
    }
    // The shell searches again, and must not find a program that another user has added since.
    let is_closed = |directory: &Path| fs::metadata(directory).is_ok_and(|about| about.mode() & STICKY == 0);
    let mut path = search_path();
    path.retain(|d| changeable(Path::new(d), MOST_LINKS).is_none() && is_closed(Path::new(d)));
    Ok(format!("PATH={}; ", super::quoted(&path.join(":"))))
}

fn refusal(weak: &Path) -> String {
    format!("a user other than root can change {}", weak.display())
}

pub fn is_script(path: &Path) -> bool {
    let mut start = [0; 2];
    fs::File::open(path)
        .and_then(|mut file| file.read_exact(&mut start))
        .is_ok()
        && start == *b"#!"
}

/// Returns the first file, directory or link on the way to `path` that someone other than root can change. Like
/// keepalived, this trusts the group root.
fn changeable(path: &Path, links: usize) -> Option<PathBuf> {
    path.ancestors().find_map(|step| {
        let Ok(about) = fs::symlink_metadata(step) else {
            return Some(step.to_owned());
        };
        if !about.is_symlink() || about.uid() != 0 {
            let others = if about.gid() == 0 { 0o002 } else { 0o022 };
            let is_open = about.mode() & others != 0 && !(about.is_dir() && about.mode() & STICKY != 0);
            return (about.uid() != 0 || is_open).then(|| step.to_owned());
        }
        match (fs::read_link(step), step.parent(), links.checked_sub(1)) {
            (Ok(target), Some(directory), Some(links)) => changeable(&directory.join(target), links),
            _ => Some(step.to_owned()),
        }
    })
}

/// Replaces each quoted or escaped byte by `%`, so that the operators that remain are real. Returns `None` for syntax
/// that can start a program or change the quoting in another way.
fn without_quoted(text: &str) -> Option<String> {
    let (mut plain, mut quote, mut chars) = (String::new(), None, text.chars().peekable());
    while let Some(c) = chars.next() {
        let mut length = c.len_utf8();
        match (quote, c) {
            (Some(open), _) if open == c => quote = None,
            (Some('\''), _) => {}
            (_, '\\') => length += chars.next()?.len_utf8(),
            (_, '`') | (None, '(' | '#') => return None,
            (_, '$') if chars.peek().is_some_and(|next| "({['".contains(*next)) => return None,
            (None, '\'' | '"') => quote = Some(c),
            (Some(_), _) => {}
            (None, _) => {
                plain.push(c);
                continue;
            }
        }
        plain += &"%".repeat(length);
    }
    Some(plain)
}

/// Returns the programs that a shell command may start, or `None` if that depends on an expansion.
fn command_names(text: &str) -> Option<Vec<String>> {
    let text = without_quoted(text)?;
    let (mut names, mut start) = (Vec::new(), 0);
    for (at, operator) in text.match_indices([';', '&', '|', '\n']).chain([(text.len(), "")]) {
        let is_redirection = operator == "&" && text[..at].ends_with(['<', '>']);
        if !is_redirection {
            names.extend(first_word(&text[start..at]).filter(|name| !BUILT_IN.contains(name)));
            start = at + 1;
        }
    }
    let is_plain = |c: char| c.is_alphanumeric() || "/._+-".contains(c);
    let is_literal = |name: &&str| name.chars().all(is_plain) && (name.starts_with('/') || !name.contains('/'));
    names
        .iter()
        .all(is_literal)
        .then(|| names.into_iter().map(str::to_owned).collect())
}

/// The first word of a simple command that is neither a keyword nor part of a redirection.
fn first_word(command: &str) -> Option<&str> {
    let mut words = command.split_whitespace();
    while let Some(word) = words.next() {
        let name = word.split(['<', '>']).next().unwrap_or(word);
        let is_redirection = name != word && name.bytes().all(|b| b.is_ascii_digit());
        if !is_redirection && !KEYWORDS.contains(&name) {
            return Some(name);
        }
        if word.ends_with(['<', '>']) {
            words.next();
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_program_of_a_command_is_found_or_the_command_is_refused() {
        #[rustfmt::skip]
        let table: [(&str, Option<&[&str]>); 15] = [
            ("/s/u/x; exit 0",                            Some(&["/s/u/x"])),
            ("/s/u/x>/dev/null",                          Some(&["/s/u/x"])),
            ("/bin/true && /s/u/x",                       Some(&["/bin/true", "/s/u/x"])),
            ("pgrep -x a >/dev/null 2>&1 || exit $?",     Some(&["pgrep"])),
            ("if ! 2> /dev/null a; then exec b; fi",      Some(&["a", "b"])),
            ("</dev/tcp/127.0.0.1/80",                    Some(&[])),
            ("echo \\>&/s/u/x",                           Some(&["/s/u/x"])),
            ("echo $(/s/u/x)",                            None),
            ("true; $X",                                  None),
            ("true; ./x",                                 None),
            ("PATH=/s/u x",                               None),
            (">'a true ' /s/u/x",                         Some(&["/s/u/x"])),
            ("pgrep -f 'a|(b)' \"c&d\" >/dev/null",       Some(&["pgrep"])),
            ("true \"$(/s/u/x)\"",                        None),
            ("'/s/u/x'; true",                            None),
        ];
        for (text, names) in table {
            assert_eq!(
                command_names(text).map(|all| all.join(" ")),
                names.map(|all| all.join(" ")),
                "{text}"
            );
        }
    }
}
