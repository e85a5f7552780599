//! hb_troubleshoot(7) has an entry for every line that the code logs as ERROR, CRIT or WARN.
//!
//! An entry's heading is part of the log line, with `...` for the variable parts. The test fails, and prints the line
//! to add, if a message has no entry. It also fails if an entry no longer matches any message.

use crate::root;
use std::path::{Path, PathBuf};

/// Log lines whose text is built elsewhere: the file, the call's template, and the headings that cover them. Rows
/// without headings pass on text from `heartbeat -t`, a script or a client.
#[rustfmt::skip]
const COMPUTED: &[(&str, &str, &[&str])] = &[
    ("src/heartbeat_model/api/mod.rs",              "",                 &["client ...: its request names another client", "only named clients may send messages", "client ...: refused message"]),
    ("src/heartbeat_model/api/mod.rs",              "{name}: {text}",   &[]),
    ("src/heartbeat_model/api/mod.rs",              "{text}",           &[]),
    ("src/heartbeat/process/lease.rs",        "{late}",           &["the leases of virtual IPs expired ... ms before their renewal"]),
    ("src/vrrp/run/addresses.rs",             "{late}",           &["the leases of virtual IPs expired ... ms before their renewal"]),
    ("src/heartbeat_model/api/sending.rs",          "",                 &["only named clients may send messages", "client ...: refused message"]),
    ("src/heartbeat_model/messaging/counters.rs",   "{what}",           &[]),
    ("src/heartbeat_model/messaging/counters.rs",   "{what} ({n} similar messages suppressed)", &[]),
    ("src/heartbeat_model/messaging/receive.rs",    "",                 &["two machines are using this name"]),
    ("src/heartbeat_model/lib.rs",                  "{}: refused: {why}", &["was not applied on this node:"]),
    ("src/heartbeat_model/groups/files.rs",         "{line}",           &["haresources: differs from the copy on node"]),
    ("src/ipc/server.rs",                     "{why}",            &["register: ignoring input that"]),
    ("src/ipc/server.rs",                     "{why} (and {} more)", &["register: ignoring input that"]),
    ("src/scripts/output.rs",                 "{}: {text}",       &[]),
    ("src/scripts/runner.rs",                 "{title}: {why}",   &[": exit code ... after"]),
    ("src/scripts/runner.rs",                 "{title}: {called}: {why}", &[": exit code ... after"]),
    ("src/crm/crmd/disk.rs",                  "{e}",              &["cib.xml"]),
    ("src/crm/crmd/disk.rs",                  "{said}",           &["cib.xml"]),
    ("src/crm_model/controller/local_executor.rs", "{} {}: {reason}",  &["failed with ... (status ..., expected ...) after"]),
    ("src/crm/crmd/mod.rs",                   "{}",               &["cib.xml"]),
    ("src/crm_model/controller/views.rs",     "{text}",           &[
        "crmd was stalled for", "its CIB differs from the DC's; sending a full copy", "has left the partition",
        "this node's own change was refused", "the state of the nodes could not be written",
        "the CIB of ... cannot be read; waiting for a new view", "... bytes is not a valid CIB",
        "the DC's copy of the CIB cannot be read; asking again", "too few disks are writable",
    ]),
    ("src/drbd/dopd/run/drbdadm.rs",          "{title}: {why}",   &[": drbdadm ...: ..."]),
    ("src/crm/lrmd/calls.rs",                 "{}: {reason}",     &["failed with ... (status ..., expected ...) after"]),
    ("src/heartbeat/process/master/begin.rs", "{complaint}",      &[]),
    ("src/heartbeat/process/master/reload.rs", "reload: {complaint}", &["keeping the running configuration"]),
    ("src/vrrp/run/daemon.rs",                "{complaint}",      &[]),
    ("src/vrrp/run/worker.rs",                "{complaint}",      &[]),
    ("src/heartbeat/monitor/mod.rs",                    "{line}",           &["keeping the previous checks"]),
];

fn sources(dir: &Path, found: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            sources(&path, found);
        } else if path.extension().is_some_and(|e| e == "rs") {
            found.push(path);
        }
    }
}

/// The literal at the start of `text`, and the text after it.
fn literal(text: &str) -> (String, &str) {
    let mut out = String::new();
    let mut rest = text.strip_prefix('"').expect("a literal");
    loop {
        let c = rest.chars().next().expect("a literal ends");
        rest = &rest[c.len_utf8()..];
        match c {
            '"' => return (out, rest),
            '\\' => {
                let escaped = rest.chars().next().expect("something is escaped");
                rest = &rest[escaped.len_utf8()..];
                match escaped {
                    '\n' => rest = rest.trim_start(),
                    'n' | 't' => out.push(' '),
                    other => out.push(other),
                }
            }
            other => out.push(other),
        }
    }
}

/// The literals inside the parentheses at the start of `text`.
fn literals(text: &str) -> (Vec<String>, &str) {
    let (mut found, mut depth, mut rest) = (Vec::new(), 0, text);
    loop {
        let c = rest.chars().next().expect("a call ends");
        if c == '"' {
            let (word, behind) = literal(rest);
            found.push(word);
            rest = behind;
            continue;
        }
        // A quote as a character: '"' and '\''.
        if let Some(behind) = rest.strip_prefix("'\"'").or_else(|| rest.strip_prefix("'\\''")) {
            rest = behind;
            continue;
        }
        rest = &rest[c.len_utf8()..];
        match c {
            '(' | '[' | '{' => depth += 1,
            ')' | ']' | '}' => depth -= 1,
            _ => {}
        }
        if depth == 0 {
            return (found, &text[..text.len() - rest.len()]);
        }
    }
}

#[derive(Debug)]
struct Line {
    file: String,
    number: usize,
    /// `{...}` marks the variable parts. Empty if the call has no literal text.
    template: String,
}

/// Every call in `text` that may write an ERROR or a WARN.
fn calls(file: &str, text: &str) -> Vec<Line> {
    // Finds an inline test module at the end of the file, not one declared in a separate file.
    let test = text.match_indices("#[cfg(test)]\nmod ").find(|(at, _)| {
        text[*at..]
            .lines()
            .nth(1)
            .is_some_and(|l| l.ends_with('{') || l.ends_with('}'))
    });
    let code = test.map_or(text, |(at, _)| &text[..at]);
    let mut found = Vec::new();
    for begin in ["log::error!(", "log::warn!(", "log::log!(", ".complain("] {
        for (at, _) in code.match_indices(begin) {
            let (words, call) = literals(&code[at + begin.len() - 1..]);
            // A program's own function of that name writes to its terminal, or forwards to the function that takes a
            // level.
            if begin == ".complain(" && !call.contains("Level::") && !file.starts_with("src/heartbeat_model/api/") {
                continue;
            }
            // A counter name is a single word. An empty literal is the object of a condition in the record's target.
            let is_message = |w: &String| !w.is_empty() && (begin != ".complain(" || w.contains(' '));
            let template = words.into_iter().find(is_message);
            found.push(Line {
                file: file.to_owned(),
                number: code[..at].lines().count(),
                template: template.unwrap_or_default(),
            });
        }
    }
    found
}

fn messages() -> Vec<Line> {
    let mut files = Vec::new();
    sources(&root().join("src"), &mut files);
    sources(&root().join("bin"), &mut files);
    files.sort();
    let mut all = Vec::new();
    for path in files {
        let name = path.strip_prefix(root()).unwrap().display().to_string();
        all.extend(calls(&name, &std::fs::read_to_string(&path).unwrap()));
    }
    all
}

/// The fixed pieces of a template, in which `{...}` marks the variable parts.
fn pieces(template: &str) -> Vec<String> {
    let mut found = vec![String::new()];
    let mut chars = template.chars().peekable();
    while let Some(c) = chars.next() {
        match c {
            '{' | '}' if chars.peek() == Some(&c) => {
                chars.next();
                found.last_mut().expect("there is one").push(c);
            }
            '{' => {
                for c in chars.by_ref() {
                    if c == '}' {
                        break;
                    }
                }
                found.push(String::new());
            }
            c => found.last_mut().expect("there is one").push(c),
        }
    }
    found
}

fn words(text: &str) -> usize {
    text.split(|c: char| !c.is_alphanumeric())
        .filter(|w| w.len() > 1)
        .count()
}

/// Whether the parts of the heading appear in order in the pieces of the template. Two parts separated by `...` must be
/// in different pieces.
fn fits(heading: &str, template: &str) -> bool {
    let pieces = pieces(template);
    let (mut piece, mut from) = (0, 0);
    for (i, part) in heading.split("...").map(str::trim).enumerate() {
        if i > 0 {
            (piece, from) = (piece + 1, 0);
        }
        if part.is_empty() {
            continue;
        }
        loop {
            let Some(text) = pieces.get(piece) else { return false };
            if let Some(at) = text[from..].find(part) {
                from += at + part.len();
                break;
            }
            (piece, from) = (piece + 1, 0);
        }
    }
    true
}

fn headings() -> Vec<String> {
    let page = std::fs::read_to_string(root().join("man/hb_troubleshoot.7")).unwrap();
    let items = page
        .lines()
        .filter_map(|l| l.strip_prefix(".It Sy \"")?.strip_suffix('"'));
    let unescape = |h: &str| h.replace("\\&", "").replace("\\(dq", "\"").replace("\\e", "\\");
    items.map(unescape).collect()
}

fn is_computed(line: &Line) -> bool {
    COMPUTED
        .iter()
        .any(|(file, says, _)| *file == line.file && *says == line.template)
}

#[test]
fn every_error_and_warning_has_its_entry() {
    let (messages, headings) = (messages(), headings());
    assert!(messages.len() > 200, "only {} are found", messages.len());
    let lacks = |m: &&Line| !is_computed(m) && !headings.iter().any(|h| fits(h, &m.template));
    let missing: Vec<String> = messages
        .iter()
        .filter(lacks)
        .map(|m| format!("  {}:{}: {:?}", m.file, m.number, m.template))
        .collect();
    assert!(
        missing.is_empty(),
        "{} message(s) have no entry in man/hb_troubleshoot.7.\nBelow the symptom they go with, write:\n\
         .It Sy \"WORDS OF THE LINE, ... FOR WHAT DIFFERS\"\nWhat it means.\nWhat to do.\n{}",
        missing.len(),
        missing.join("\n")
    );
}

#[test]
fn every_entry_is_about_a_message() {
    let (messages, headings) = (messages(), headings());
    let named: Vec<&str> = COMPUTED.iter().flat_map(|(_, _, h)| h.iter().copied()).collect();
    let mut bad = Vec::new();
    for heading in &headings {
        let about = messages.iter().filter(|m| fits(heading, &m.template)).count();
        if about == 0 && !named.contains(&heading.as_str()) {
            bad.push(format!("no message is like {heading:?}"));
        }
        // A heading that matched everything would hide missing entries.
        if about > 8 {
            bad.push(format!("{heading:?} fits {about} messages: more words, please"));
        }
        if words(heading) < 2 && !named.contains(&heading.as_str()) {
            bad.push(format!("{heading:?} has fewer than two words"));
        }
        if headings.iter().filter(|h| *h == heading).count() > 1 {
            bad.push(format!("{heading:?} stands there twice"));
        }
    }
    for (file, says, leads_to) in COMPUTED {
        if !messages.iter().any(|m| m.file == *file && m.template == *says) {
            bad.push(format!("{file} no longer logs {says:?}: strike it from COMPUTED"));
        }
        for heading in leads_to.iter().filter(|h| !headings.iter().any(|x| x == *h)) {
            bad.push(format!("{file}: {says:?}: no entry {heading:?}"));
        }
    }
    assert!(bad.is_empty(), "\n{}", bad.join("\n"));
}

/// The index in `src/base/problem.rs` lists every file that logs five or more errors or warnings.
#[test]
fn files_with_many_messages_are_in_the_log_line_index() {
    let page = std::fs::read_to_string(root().join("src/base/problem.rs")).unwrap();
    let (_, way) = page.split_once("//! # Sources of log messages").expect("the section");
    let mut count = std::collections::BTreeMap::<String, usize>::new();
    for message in messages() {
        *count.entry(message.file).or_default() += 1;
    }
    // A name without a directory is in the same directory as the previous name.
    let mut named = std::collections::BTreeSet::new();
    for row in way.lines().filter_map(|l| l.strip_prefix("//! | `")) {
        let mut directory = "";
        for name in row
            .split(" |")
            .next()
            .unwrap_or_default()
            .split('`')
            .filter(|w| w.ends_with(".rs"))
        {
            let file = match name.rsplit_once('/') {
                Some((path, _)) => {
                    directory = path;
                    name.to_owned()
                }
                None => format!("{directory}/{name}"),
            };
            assert!(
                root().join("src").join(&file).exists(),
                "src/base/problem.rs lists {file}, which does not exist"
            );
            named.insert(format!("src/{file}"));
        }
    }
    for (file, n) in count.iter().filter(|(file, n)| **n >= 5 && file.starts_with("src/")) {
        assert!(
            named.contains(file),
            "{file} has {n} messages, but src/base/problem.rs does not list it"
        );
    }
}

#[test]
fn every_entry_says_something() {
    let page = std::fs::read_to_string(root().join("man/hb_troubleshoot.7")).unwrap();
    let lines: Vec<&str> = page.lines().collect();
    for (i, line) in lines.iter().enumerate().filter(|(_, l)| l.starts_with(".It Sy \"")) {
        let next = lines[i + 1..].iter().find(|l| !l.starts_with(".It "));
        assert!(
            next.is_some_and(|l| *l != ".El" && !l.starts_with(".Ss") && !l.starts_with(".Sh")),
            "{line} has no text"
        );
    }
}

#[test]
fn calls_are_found_and_compared() {
    let code = "log::warn!(\"node {n}: has \\\"{x}\\\" \\\n    of {}\", f(\"x\"));\nc.complain(now, Level::Warn, \"gaps\", || {\n format!(\"{a} lost {b}\")\n});\n\
                self.complain(\"to the terminal\");\nlog::error!(\"{why}\");\n#[cfg(test)]\nmod tests { log::warn!(\"no\"); }";
    let found = calls("src/x.rs", code);
    let templates: Vec<&str> = found.iter().map(|l| l.template.as_str()).collect();
    assert_eq!(templates, ["{why}", "node {n}: has \"{x}\" of {}", "{a} lost {b}"]);
    #[rustfmt::skip]
    let table = [
        // heading             template                      fits
        ("is dead",            "node {}: is dead ({} ms)",   true),
        ("node ...: is dead",  "node {}: is dead ({} ms)",   true),
        ("node ...: is gone",  "node {}: is dead ({} ms)",   false),
        ("dead ... node",      "node {}: is dead ({} ms)",   false),
        ("is ... dead",        "node {}: is dead ({} ms)",   false),
        ("a { b",              "a {{ b",                     true),
        ("node n",             "node {n}",                   false),
        ("link ...: ... does", "link {}:{} does",            true),
        ("Link ... dead.",     "Link {}:{name} dead.",       true),
    ];
    for (heading, template, expected) in table {
        assert_eq!(fits(heading, template), expected, "{heading:?} {template:?}");
    }
}
