//! crm_mon: shows the cluster state, once or continuously.

use super::client::{Access, AccessError};
use super::mon_agent::ExternalAgent;
use super::output::{self, Format, Output, html, write_file};
use super::tool::{self, Failure, Outcome, date, flag, long_flag, long_value, one, optional, several, value, verbose};
use ha_base::time::{Duration, Instant};
use ha_crm_model::status::choice::Choice;

use clap::{ArgMatches, Command};
use ha_crm_model::cib::Element;
use ha_crm_model::fencing;
use ha_crm_model::protocol::code;
use ha_crm_model::status::layout::{self, Options};
use ha_crm_model::status::{json, modern, status_xml};
use ha_sys::terminal::{Terminal, TerminalEvent};
use std::io::{self, IsTerminal, Write};

/// The maximum redraw interval, because expiring state changes without a notification.
const EVERY: Duration = Duration::from_secs(5);
/// The minimum redraw interval. Faster updates are unreadable, and each costs crmd a copy of the CIB.
const AT_MOST: Duration = Duration::from_millis(200);
/// The retry interval while the cluster is unreachable.
const AGAIN: Duration = Duration::from_secs(1);

/// The time allowed for the background process to write its pid file.
const STARTED_WITHIN: Duration = Duration::from_secs(10);
/// Set in the environment of the background process started by `-d`.
const IN_BACKGROUND: &str = "HA_CRM_MON_IN_BACKGROUND";

/// The message as it appears in published articles.
pub const NO_CONNECTION: &str = "Connection to cluster failed: connection failed";

fn command() -> Command {
    tool::with_other_help(Command::new("crm_mon"))
        .about("Show the state of the cluster")
        .arg(flag("one-shot", '1', "Print the status once and exit"))
        .arg(flag("inactive", 'r', "Include inactive resources"))
        .arg(flag("group-by-node", 'n', "Group resources by node"))
        .arg(flag("failcounts", 'f', "Show fail counts"))
        .arg(flag("operations", 'o', "Show the operation history"))
        .arg(flag("timing-details", 't', "Show the time and duration of operations"))
        .arg(flag("show-node-attributes", 'A', "Show node attributes"))
        .arg(flag("tickets", 'c', "Show tickets"))
        .arg(flag("neg-locations", 'L', "Show negative location constraints"))
        .arg(flag("brief", 'b', "Count resources by type instead of listing them"))
        .arg(flag("show-detail", 'R', "Show each clone instance"))
        .arg(flag("hide-headers", 'D', "Omit the header"))
        .arg(flag("simple-status", 's', "Print one line for a monitoring system"))
        .arg(flag("as-xml", 'X', "Print XML and exit"))
        .arg(long_flag("json", "Print JSON and exit"))
        .args(output::options())
        .arg(several("include", 'I', "SECTIONS", "Include these sections"))
        .arg(several("exclude", 'U', "SECTIONS", "Exclude these sections"))
        .arg(long_value("node", "NODE", "Show only this node, or the nodes of a tag"))
        .arg(long_value(
            "resource",
            "RSC",
            "Show only this resource, or the resources of a tag",
        ))
        .arg(
            optional(value(
                "fence-history",
                'm',
                "LEVEL",
                "Show the fencing history: 0 none, 1 failed and pending, 2 all",
            ))
            .value_parser(["", "0", "1", "2", "3"])
            .hide_possible_values(true),
        )
        .arg(flag(
            "pending",
            'j',
            "Show pending operations; the 2.1 layout always does",
        ))
        .arg(flag("quiet", 'Q', "Omit the timestamps from the header"))
        .arg(value(
            "external-agent",
            'E',
            "PROGRAM",
            "Run PROGRAM for each finished operation",
        ))
        .arg(value(
            "external-recipient",
            'e',
            "NAME",
            "Pass NAME to that program as CRM_notify_recipient",
        ))
        .arg(
            optional(value(
                "as-html",
                'h',
                "FILE",
                "Write HTML to FILE; without FILE, the same as -W",
            ))
            .visible_short_alias('w')
            .visible_alias("html"),
        )
        .arg(flag("web-cgi", 'W', "Print HTML with a CGI header and exit"))
        .arg(value("interval", 'i', "SECONDS", "Refresh at least this often"))
        .arg(flag("daemonize", 'd', "With -h or --output-to, run in the background"))
        .arg(value("pid-file", 'p', "FILE", "With -d, write the process ID to FILE"))
        .arg(flag(
            "disable-ncurses",
            'N',
            "Print each update instead of redrawing the screen",
        ))
        .arg(value(
            "xml-file",
            'x',
            "FILE",
            "Read the status from FILE instead of the cluster",
        ))
        .arg(verbose())
}

fn options(m: &ArgMatches) -> Options {
    let is = |name: &str| m.get_flag(name);
    Options {
        inactive: is("inactive"),
        by_node: is("group-by-node"),
        fail_counts: is("failcounts"),
        operations: is("operations") || is("timing-details"),
        timing: is("timing-details"),
        attributes: is("show-node-attributes"),
        tickets: is("tickets"),
        bans: is("neg-locations"),
        brief: is("brief"),
        detail: is("show-detail"),
        no_header: is("hide-headers"),
        no_nodes: false,
    }
}

/// The output and exit status of `crm status` with these arguments. Most select what is shown; three select the format.
pub fn in_words(access: &mut Access, words: &[&str]) -> Result<(String, u8), Failure> {
    let options = Options::of_words(words.iter().copied());
    if words.contains(&"simple") {
        return one_line(access);
    }
    let text = if words.contains(&"xml") {
        as_xml(&tree(access, Choice::for_xml(options, true), None, None)?)
    } else if words.contains(&"html") {
        html(&once(access, options)?, Some(EVERY))
    } else {
        once(access, options)?
    };
    Ok((text, code::OK))
}

fn one_line(access: &mut Access) -> Result<(String, u8), Failure> {
    let cib = access.cib().map_err(no_connection)?.for_display();
    Ok(layout::one_line(&cib, ha_sys::wall()))
}

fn tree(access: &mut Access, mut choice: Choice, node: Option<&str>, rsc: Option<&str>) -> Result<Element, Failure> {
    let cib = access.cib().map_err(no_connection)?;
    let view = tool::view(&cib);
    choice.narrow(&view, node, rsc);
    Ok(status_xml::status(
        &view,
        &choice,
        &access.fenced(None).unwrap_or_default(),
        ha_sys::wall(),
        &date,
    ))
}

fn as_xml(tree: &Element) -> String {
    format!("<?xml version=\"1.0\"?>\n{}", tree.to_indented())
}

/// The sections of `usual`, modified by the options in command-line order.
fn choice(m: &ArgMatches, mut usual: Choice) -> Result<Choice, Failure> {
    let mut changes = match one(m, "fence-history") {
        Some("0") => vec![(0, "fencing", false)],
        Some("1") => vec![(0, "fencing-succeeded", false)],
        Some(_) => vec![(0, "fencing", true)],
        None => Vec::new(),
    };
    changes.extend(m.get_flag("quiet").then_some((0, "times", false)));
    for name in ["include", "exclude"] {
        let given = m.indices_of(name).into_iter().flatten().zip(tool::all(m, name));
        changes.extend(given.map(|(at, list)| (at, list, name == "include")));
    }
    changes.sort();
    for (_, list, include) in changes {
        usual.change(list, include).map_err(Failure::usage)?;
    }
    Ok(usual)
}

/// Whether the parent process is pcs, as a script or as the argument of an interpreter.
fn is_called_by_pcs() -> bool {
    let line = std::fs::read(format!("/proc/{}/cmdline", std::os::unix::process::parent_id())).unwrap_or_default();
    let line = String::from_utf8_lossy(&line);
    let mut names = line.split('\0').map(|word| word.rsplit('/').next().unwrap_or(word));
    let is_pcs = |name: &str| matches!(name, "pcs" | "pcs_internal");
    let program = names.next().unwrap_or_default();
    is_pcs(program) || (program.contains("python") && names.any(is_pcs))
}

/// Renders the state once. Options that only Pacemaker 2.1 has select its layout, and so does pcs, which is made for it.
fn check(m: &ArgMatches, access: &mut Access, out: &mut Output) -> Result<(), Failure> {
    let (options, node, rsc) = (options(m), one(m, "node"), one(m, "resource"));
    let modern = ["output-as", "include", "exclude", "node", "resource", "fence-history"];
    let has_modern_option =
        modern.iter().any(|name| m.contains_id(name)) || m.get_flag("pending") || m.get_flag("quiet");
    if out.format == Format::Xml {
        out.xml = tree(access, choice(m, Choice::for_xml(options, false))?, node, rsc)?.children;
    } else if m.get_flag("as-xml") {
        out.text = as_xml(&tree(access, choice(m, Choice::for_xml(options, true))?, node, rsc)?);
    } else if has_modern_option || is_called_by_pcs() {
        let cib = access.cib().map_err(no_connection)?.for_display();
        let (view, mut choice) = (tool::view(&cib), choice(m, Choice::of(options))?);
        choice.narrow(&view, node, rsc);
        let fenced = access.fenced(None).unwrap_or_default();
        out.text = modern::sections(&view, &choice, &fenced, ha_sys::wall(), &date).join("\n");
    } else {
        out.text = once(access, options)?;
    }
    Ok(())
}

/// The output of `crm_mon -1`.
fn once(access: &mut Access, options: Options) -> Result<String, Failure> {
    let cib = access.cib().map_err(no_connection)?.for_display();
    let mut text = layout::status(&cib, options, ha_sys::wall(), &date);
    // The status is shown even if crmd cannot supply the history.
    text += &fencing::summary(&access.fenced(None).unwrap_or_default(), &date);
    Ok(text)
}

/// The well-known message, followed by the reason.
fn no_connection(e: AccessError) -> Failure {
    match e {
        AccessError::NotConnected(_) => Failure::bare(e.code(), format!("{NO_CONNECTION}\n{e}")),
        other => other.into(),
    }
}

pub fn run(args: &[String], access: Access) -> Outcome {
    tool::run(command(), args, |m, out| show(m, access, out))
}

fn show(m: &ArgMatches, mut access: Access, out: &mut Output) -> Result<u8, Failure> {
    if let Some(file) = one(m, "xml-file") {
        access = Access::file("crm_mon", file);
    }
    let every = match one(m, "interval") {
        None => EVERY,
        Some(word) => {
            let time = ha_crm_model::cib::words::interval(word).filter(|d| *d >= AT_MOST);
            time.ok_or_else(|| {
                Failure::usage(format!(
                    "-i: invalid interval \"{word}\" (expected at least 200 ms, e.g. 5, 10s or 500ms)"
                ))
            })?
        }
    };
    // Report an invalid section before going into the background.
    choice(m, Choice::default())?;
    if m.get_flag("simple-status") {
        let (line, code) = one_line(&mut access)?;
        out.text += &line;
        return Ok(code);
    }
    if m.get_flag("json") {
        let cib = access.cib().map_err(no_connection)?;
        out.text += &format!("{}\n", json::status(&cib, ha_sys::wall()));
        return Ok(code::OK);
    }
    if m.get_flag("web-cgi") || one(m, "as-html") == Some("") {
        check(m, &mut access, out)?;
        out.text = format!("Content-type: text/html\n\n{}", html(&out.text, Some(every)));
        return Ok(code::OK);
    }
    let for_programs = !out.is_classic() || out.file.is_some() || m.get_flag("as-xml");
    out.refresh = Some(every);
    if let Some(file) = one(m, "as-html") {
        (out.format, out.file) = (Format::Html, Some(file.to_owned()));
    }
    if m.get_flag("one-shot") || for_programs && !m.get_flag("daemonize") {
        return check(m, &mut access, out).map(|()| code::OK);
    }
    // From here on, output is written repeatedly instead of at exit.
    let out = std::mem::take(out);
    let agent = one(m, "external-agent").map(|program| ExternalAgent::new(program, one(m, "external-recipient")));
    let agent = agent.transpose()?;
    if m.get_flag("daemonize") && out.file.is_none() && agent.is_none() {
        return Err(Failure::usage("-d needs -h FILE, --output-to or -E"));
    }
    if m.get_flag("daemonize") && std::env::var_os(IN_BACKGROUND).is_none() {
        return daemonize(one(m, "pid-file"));
    }
    // The background process would otherwise be named after /proc/self/exe.
    ha_sys::process::set_name("crm_mon");
    if let Some(file) = one(m, "pid-file") {
        write_file(file, &format!("{}\n", std::process::id()))?;
    }
    let drawn = out.file.is_none() && io::stdout().is_terminal() && !m.get_flag("disable-ncurses");
    let terminal = match drawn {
        true => Some(Terminal::enter().map_err(|e| Failure::new(code::IO, format!("terminal error: {e}")))?),
        false => None,
    };
    Live {
        access,
        matches: m,
        every,
        out,
        terminal,
        agent,
        watched: false,
        shown: Vec::new(),
    }
    .run()
}

/// Re-executes this program, detached from the terminal.
fn daemonize(pid_file: Option<&str>) -> Result<u8, Failure> {
    let pid = || pid_file.map(|file| std::fs::read(file).ok());
    let (before, until) = (pid(), ha_sys::now() + STARTED_WITHIN);
    let failed = |e: io::Error| Failure::new(code::ERROR, format!("cannot start in the background: {e}"));
    ha_sys::process::in_background(std::env::args_os().skip(1), IN_BACKGROUND).map_err(failed)?;
    // The ClusterMon agent reads the pid file as soon as this process exits.
    while let Some(file) = pid_file
        && pid() == before
    {
        if ha_sys::now() >= until {
            return Err(Failure::new(
                code::IO,
                format!("{file} was not written; run without -d to see the error"),
            ));
        }
        std::thread::sleep(AT_MOST);
    }
    Ok(code::OK)
}

struct Live<'a> {
    access: Access,
    matches: &'a ArgMatches,
    every: Duration,
    /// An empty template that holds the format and the file.
    out: Output,
    terminal: Option<Terminal>,
    agent: Option<ExternalAgent>,
    /// Whether crmd sends change notifications.
    watched: bool,
    /// The lines currently on the terminal.
    shown: Vec<String>,
}

impl Live<'_> {
    fn run(mut self) -> Result<u8, Failure> {
        loop {
            let (text, wait) = self.check();
            if !self.draw(&text)? {
                return Ok(code::OK);
            }
            let drawn = ha_sys::now();
            if !self.wait(drawn + wait)? || !self.pause(drawn + AT_MOST)? {
                return Ok(code::OK);
            }
        }
    }

    /// The rendered state, and the time until the next refresh if no change is reported.
    fn check(&mut self) -> (String, Duration) {
        if !self.watched {
            self.watched = self.access.watch().is_ok();
        }
        if let Some(agent) = &mut self.agent
            && let Ok(cib) = self.access.cib()
        {
            agent.notify(&cib);
        }
        let mut out = self.out.clone();
        match check(self.matches, &mut self.access, &mut out) {
            Ok(()) if self.terminal.is_some() && self.access.path().is_none() => (
                super::mon_problems::lines().unwrap_or_default() + &out.render(code::OK, None),
                self.every,
            ),
            Ok(()) => (out.render(code::OK, None), self.every),
            Err(e) => {
                self.watched = false;
                out.line(&e.text);
                (out.render(e.code, Some(&e.text)), AGAIN)
            }
        }
    }

    /// Waits for a change or until `until`. Returns `false` if the program should exit.
    fn wait(&mut self, until: Instant) -> Result<bool, Failure> {
        let mut changed = false;
        while !changed && ha_sys::now() < until {
            let signals = self.terminal.as_ref().map(Terminal::signals);
            match self.access.wait_change(signals, until) {
                Ok(heard) => changed = heard,
                // The connection is lost, which must be displayed.
                Err(_) => {
                    self.access.disconnect();
                    self.watched = false;
                    changed = true;
                }
            }
            match self.signal()? {
                Some(true) => changed = true,
                Some(false) => return Ok(false),
                None => {}
            }
        }
        Ok(true)
    }

    /// Pauses briefly between redraws while still handling signals.
    fn pause(&mut self, until: Instant) -> Result<bool, Failure> {
        while ha_sys::now() < until {
            let signals = self.terminal.as_ref().map(Terminal::signals);
            let wants: Vec<_> = signals.into_iter().map(ha_sys::poll::Want::read).collect();
            let failed = |e| Failure::new(code::IO, format!("waiting: {e}"));
            ha_sys::poll::wait(&wants, until).map_err(failed)?;
            if self.signal()? == Some(false) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// `Some(true)`: redraw everything. `Some(false)`: exit.
    fn signal(&mut self) -> Result<Option<bool>, Failure> {
        let Some(terminal) = &mut self.terminal else {
            return Ok(None);
        };
        let Some(asked) = terminal.asked() else {
            return Ok(None);
        };
        match asked {
            TerminalEvent::End => return Ok(Some(false)),
            TerminalEvent::Resized => {}
            TerminalEvent::Suspend => {
                let failed = |e| Failure::new(code::IO, format!("terminal error: {e}"));
                terminal.suspend().map_err(failed)?;
            }
        }
        self.shown.clear();
        Ok(Some(true))
    }

    /// Returns `false` if the reader has gone.
    fn draw(&mut self, text: &str) -> Result<bool, Failure> {
        if let Some(file) = &self.out.file {
            write_file(file, text)?;
            return Ok(true);
        }
        let Some(terminal) = &self.terminal else {
            let mut out = io::stdout().lock();
            return Ok(writeln!(out, "{text}").and_then(|()| out.flush()).is_ok());
        };
        let (columns, rows) = terminal.size();
        let fit = |line: &str| line.replace('\t', " ").chars().take(columns).collect::<String>();
        let mut lines: Vec<String> = text.lines().map(fit).collect();
        if lines.len() > rows {
            let more = lines.len() - rows + 1;
            lines.truncate(rows.saturating_sub(1));
            lines.push(fit(&format!("({more} more lines: crm_mon -1 shows all)")));
        }
        let screen = changed_lines(&self.shown, &lines);
        self.shown = lines;
        Ok(terminal.write(&screen).is_ok())
    }
}

/// The terminal output that updates the screen from `old` to `new`. Only changed lines are written, to avoid flicker.
fn changed_lines(old: &[String], new: &[String]) -> String {
    let mut out = String::new();
    if old.is_empty() {
        out += "\x1b[2J";
    }
    for (row, line) in new.iter().enumerate() {
        if old.get(row) != Some(line) {
            out += &format!("\x1b[{};1H{line}\x1b[K", row + 1);
        }
    }
    if new.len() < old.len() {
        out += &format!("\x1b[{};1H\x1b[J", new.len() + 1);
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_lines_that_differ_are_written() {
        let lines = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let table = [
            ("", "a b", "\x1b[2J\x1b[1;1Ha\x1b[K\x1b[2;1Hb\x1b[K"),
            ("a b", "a b", ""),
            ("a b", "a c", "\x1b[2;1Hc\x1b[K"),
            ("a b c", "a", "\x1b[2;1H\x1b[J"),
            ("a", "a b", "\x1b[2;1Hb\x1b[K"),
        ];
        for (old, new, written) in table {
            assert_eq!(changed_lines(&lines(old), &lines(new)), written, "{old} -> {new}");
        }
    }
}
