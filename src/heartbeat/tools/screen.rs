//! The human-readable status: one screen whose first lines show whether all is well, and what is wrong if not.
//!
//! Each section is a separate table, and [`frame`] fits them into the available height. Rows that do not fit are
//! dropped, but rows that show problems are kept.

mod sections;

use super::table::{Line, Row, Style, cut, lines};
use ha_base::status::{Problem, Severity, Status, crm, vrrp};

/// The display options.
#[derive(Clone, Debug)]
pub struct Face {
    pub width: usize,
    pub height: usize,
    /// Formats a Unix time as local date and time.
    pub clock: fn(u64) -> String,
    /// Why the state is not current, if it is not.
    pub notice: Option<String>,
    /// The number of recent transitions to show.
    pub transitions: usize,
}

/// A title row and the rows below it.
struct Section {
    title: Row,
    rows: Vec<Row>,
    /// The number of rows to keep when space is scarce.
    least: usize,
    /// The number of rows that were dropped.
    cut: usize,
}

impl Section {
    fn of<const N: usize>(title: [&str; N], rows: Vec<Row>, least: usize) -> Self {
        Self {
            title: Row::new(Style::Title, title),
            rows,
            least,
            cut: 0,
        }
    }

    fn is_last(&self) -> bool {
        self.title.cells[0] == LAST
    }
}

pub fn frame(status: &Status, face: &Face) -> Vec<Line> {
    let found = &status.problems;
    let mut top = vec![headline(status, face)];
    if let Some(notice) = &face.notice {
        top.insert(0, Line::new(Style::Bad, notice));
    }
    // Limit their number, so that the rest of the screen still shows where the resources are running.
    let room = (face.height.saturating_sub(1) / 3).max(4);
    let shown = if found.len() > room { room - 1 } else { found.len() };
    let each = (room / found.len().max(1)).max(1);
    top.extend(found[..shown].iter().flat_map(|p| problem_lines(p, status, face, each)));
    if shown < found.len() {
        top.push(Line::new(Style::Bad, format!("! .. and {} more", found.len() - shown)));
    }
    top.push(Line::new(
        Style::Plain,
        format!("split-brain protection: {}", status.protection.text),
    ));
    let sections = || sections::all(status, face);
    let room = face.height.saturating_sub(top.len());
    // Blank lines between sections may displace old transitions, but nothing else.
    let airy = fit(
        sections(),
        room.saturating_sub(sections().iter().filter(|s| !s.rows.is_empty()).count()),
    );
    let is_airy = airy.iter().all(|s| s.cut == 0 || s.is_last() && s.rows.len() > AIRY);
    for section in if is_airy { airy } else { fit(sections(), room) } {
        if is_airy {
            top.push(Line::default());
        }
        top.extend(lines(&[vec![section.title], section.rows].concat(), face.width));
    }
    top.truncate(face.height);
    for line in &mut top {
        line.text = cut(&line.text, face.width);
    }
    top
}

/// The whole screen as plain text.
pub fn text(status: &Status, clock: fn(u64) -> String) -> String {
    let face = Face {
        width: 10_000,
        height: 10_000,
        clock,
        notice: None,
        transitions: 10,
    };
    frame(status, &face).into_iter().map(|l| l.text + "\n").collect()
}

fn headline(status: &Status, face: &Face) -> Line {
    let count = |n: usize, word: &str| format!("{n} {word}{}", if n == 1 { "" } else { "S" });
    let (style, verdict) = match (status.count(Severity::Bad), status.count(Severity::Warning)) {
        (0, _) if !status.active => (Style::Warning, starting(status)),
        (0, 0) => (Style::Good, "ALL IS WELL".to_owned()),
        (0, n) => (Style::Warning, count(n, "WARNING")),
        (n, 0) => (Style::Bad, count(n, "PROBLEM")),
        (n, m) => (Style::Bad, format!("{}, {}", count(n, "PROBLEM"), count(m, "WARNING"))),
    };
    let program = if status.has_heartbeat() { "heartbeat" } else { "hb_vrrp" };
    let facts = facts(status).join(", ");
    let who = format!("{verdict}   {facts}; {program} {}", status.version);
    let time = (face.clock)(status.time);
    let who = cut(&super::table::clean(&who), face.width.saturating_sub(time.len() + 2));
    Line::new(style, format!("{who}  {time}"))
}

/// The node, its redundancy and its share of the work.
fn facts(status: &Status) -> Vec<String> {
    let (me, mut facts) = (&status.node, vec![status.node.clone()]);
    if status.members().count() > 1 && status.available().count() < 2 {
        facts.push("NO REDUNDANCY".to_owned());
    }
    let mut share =
        |here: usize, all: usize, what: &str| facts.extend((all > 0).then(|| format!("{here} of {all} {what}")));
    share(
        status.groups.iter().filter(|g| g.owners.contains(me)).count(),
        status.groups.len(),
        "groups here",
    );
    let resources = status.crm.as_ref().map_or(&[][..], |crm| &crm.resources);
    let is_here = |r: &&crm::Resource| r.on.iter().any(|place| place.node.eq_ignore_ascii_case(me));
    share(
        resources.iter().filter(is_here).count(),
        resources.len(),
        "resources here",
    );
    let instances = status.vrrp.as_deref().unwrap_or_default();
    let masters = instances.iter().filter(|i| i.state == vrrp::State::Master).count();
    share(masters, instances.len(), "instances master");
    facts
}

fn starting(status: &Status) -> String {
    match status.awaited.as_ref().filter(|awaited| !awaited.nodes.is_empty()) {
        None => "STARTING".to_owned(),
        Some(awaited) => {
            let (nodes, seconds) = (awaited.nodes.join(", "), awaited.at_most_ms.div_ceil(1000));
            format!("STARTING: waiting up to {seconds} s for {nodes}")
        }
    }
}

/// A problem, wrapped to at most `most` lines.
fn problem_lines(problem: &Problem, status: &Status, face: &Face, most: usize) -> Vec<Line> {
    let (style, mut mark) = match problem.severity {
        Severity::Bad => (Style::Bad, '!'),
        Severity::Warning => (Style::Warning, '-'),
    };
    let since = problem.since_ms.map_or(String::new(), |ms| {
        let at = status.time.saturating_sub(ms / 1000);
        let full = (face.clock)(at);
        // In `Nov 21 04:39:20`, the date is redundant if it is less than a day ago.
        let short = full.rsplit(' ').next().unwrap_or_default();
        let clock = if ms < DAY_MS { short } else { &full };
        format!(" ({}, since {clock})", span(ms))
    });
    // The start time matters more than the end of a long sentence.
    let text = super::table::clean(&problem.text);
    let (mut rest, mut out) = (&*text, Vec::new());
    let width = face.width.saturating_sub(2);
    while out.len() + 1 < most && !rest.is_empty() && rest.len() + since.len() > width {
        let end = rest
            .get(..=width)
            .map_or(Some(rest.len()), |fitting| fitting.rfind(' '));
        let Some(end) = end else { break };
        out.push(Line::new(style, format!("{mark} {}", &rest[..end])));
        (rest, mark) = (rest[end..].trim_start(), ' ');
    }
    let last = cut(rest, width.saturating_sub(since.len())) + &since;
    out.push(Line::new(style, format!("{mark} {}", last.trim_start())));
    out
}

/// Drops rows from the longest section until everything fits. A truncated section lists its problem rows first.
fn fit(sections: Vec<Section>, height: usize) -> Vec<Section> {
    let mut sections: Vec<Section> = sections.into_iter().filter(|s| !s.rows.is_empty()).collect();
    let mut quota: Vec<usize> = sections.iter().map(|s| s.rows.len()).collect();
    let total = |quota: &[usize]| quota.iter().map(|q| if *q == 0 { 0 } else { q + 1 }).sum::<usize>();
    while total(&quota) > height {
        // First shrink each section to its minimum, beginning with the last, and then shrink further if necessary.
        let over = |i: &usize| quota[*i] > sections[*i].least;
        let all = 0..quota.len();
        let pick = all
            .clone()
            .rev()
            .find(|i| sections[*i].is_last() && over(i))
            .or_else(|| all.clone().filter(over).max_by_key(|i| quota[*i]))
            .or_else(|| all.rev().find(|i| quota[*i] > 0));
        match pick {
            Some(i) => quota[i] -= 1,
            None => break,
        }
    }
    for (section, quota) in sections.iter_mut().zip(&quota) {
        let all = section.rows.len();
        if *quota == all {
            continue;
        }
        // The transitions stay in chronological order.
        if !section.is_last() {
            section.rows.sort_by_key(|r| !r.is_bad());
        }
        section.rows.truncate(quota.saturating_sub(1));
        section.cut = all - section.rows.len();
        if *quota > 0 {
            let text = format!(".. {} more", section.cut);
            section.rows.push(Row::new(Style::Plain, [text]));
        }
    }
    sections.retain(|s| !s.rows.is_empty());
    sections
}

const DAY_MS: u64 = 86_400_000;
/// The number of transitions on a screen that has room for blank lines.
const AIRY: usize = 5;
const LAST: &str = "LAST TRANSITIONS";

/// `12s`, `3m05s`, `2h04m`, `5d03h`
pub fn span(ms: u64) -> String {
    let s = ms / 1000;
    match s {
        0..60 => format!("{s}s"),
        60..3600 => format!("{}m{:02}s", s / 60, s % 60),
        3600..86_400 => format!("{}h{:02}m", s / 3600, s / 60 % 60),
        _ => format!("{}d{:02}h", s / 86_400, s / 3600 % 24),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::sample;
    use ha_base::status::{Failure, GroupState, NodeState};

    fn clock(seconds: u64) -> String {
        let day = seconds % 86_400;
        format!("Nov 21 {:02}:{:02}:{:02}", day / 3600, day / 60 % 60, day % 60)
    }

    fn shown(width: usize, height: usize, change: impl FnOnce(&mut Status)) -> Vec<Line> {
        let face = Face {
            width,
            height,
            clock,
            notice: None,
            transitions: 64,
        };
        frame(&sample(change), &face)
    }

    fn well(status: &mut Status) {
        status.nodes[1].status = NodeState::Active;
        status.nodes[1].links.pop();
        status.nodes[1].links[0].packets_missed = 0;
        status.nodes[1].haresources_differ.clear();
        status.media.pop();
        status.groups[0].failed.clear();
    }

    /// Enough of everything to fill any screen.
    fn many(status: &mut Status) {
        for n in 0..40 {
            let mut group = status.groups[0].clone();
            group.key = format!("IPaddr::10.0.{n}.1/24/eth0:with-a-long-name");
            group.last = "acquired: a reason that is much longer than what a small terminal has room for".repeat(3);
            if n == 39 {
                group.owners.clear();
            }
            status.groups.push(group);
            let mut node = status.nodes[1].clone();
            node.name = format!("node{n}");
            node.status = if n == 38 { NodeState::Dead } else { NodeState::Active };
            status.nodes.push(node);
            let transition = status.transitions[1].clone();
            status.transitions.push(transition);
        }
    }

    #[test]
    fn every_state_fits_every_screen_and_the_first_line_says_how_it_is() {
        type Change = fn(&mut Status);
        #[rustfmt::skip]
        let table: &[(&str, Change, &str, &str)] = &[
            ("well",     well, "ALL IS WELL", "RESOURCES"),
            ("medium",   |v| { well(v); v.media[0].broken = Some("no such device".into()); },
                         "1 PROBLEM", "! medium bcast eth0 is BROKEN: no such device"),
            ("node",     |v| { well(v); v.nodes[1].status = NodeState::Dead; },
                         "1 PROBLEM", "! node n2 is DEAD (1m05s, since 06:42:15)"),
            ("ping",     |v| { well(v); v.nodes[2].status = NodeState::Dead; },
                         "1 PROBLEM", "! ping node 10.0.0.254 is not responding"),
            ("resource", |v| { well(v); v.groups[0].owners.clear(); v.groups[0].here = GroupState::Failed; },
                         "1 PROBLEM", "! resource IPaddr::10.0.0.1 is NOT RUNNING on any node (2h04m, since 04:39:20)"),
            ("all",      |_| {}, "4 PROBLEMS", "! "),
            ("many",     many, "89 PROBLEMS", "! resource IPaddr::10.0.39.1/24"),
        ];
        for (name, change, verdict, line) in table {
            for (width, height) in [
                (80, 24),
                (79, 24),
                (200, 50),
                (132, 43),
                (40, 10),
                (20, 4),
                (3, 1),
                (0, 0),
            ] {
                let lines = shown(width, height, change);
                let texts: Vec<&str> = lines.iter().map(|l| l.text.as_str()).collect();
                assert!(lines.len() <= height, "{name}: {width}x{height}\n{}", texts.join("\n"));
                for l in &lines {
                    assert!(l.text.len() <= width, "{name}: {width}x{height}: {}", l.text);
                }
                if width >= 79 {
                    let whole = texts.join("\n");
                    assert!(
                        texts[0].starts_with(verdict) || *name == "all" || *name == "many",
                        "{name}: {whole}"
                    );
                    assert!(texts.iter().any(|t| t.starts_with(line)), "{name}: {line}\n{whole}");
                    for section in ["RESOURCES", "NODES, LINKS", "MEDIA", "LAST TRANSITIONS"] {
                        assert!(whole.contains(section), "{name}: {section}\n{whole}");
                    }
                }
            }
        }
    }

    #[test]
    fn a_long_problem_wraps_and_keeps_its_reason() {
        let lines = shown(80, 24, |v| {
            well(v);
            v.media[0].broken = Some(format!("{}the real reason", "some context, ".repeat(6)));
        });
        assert!(
            lines[1].text.starts_with("! medium") && lines[2].text.contains("the real reason"),
            "{lines:#?}"
        );
    }

    #[test]
    fn bad_rows_stay_when_the_others_have_no_room() {
        let lines = shown(80, 24, many);
        let whole: Vec<&str> = lines.iter().map(|l| l.text.as_str()).collect();
        let has = |a: &str, b: &str| whole.iter().any(|l| l.starts_with(a) && l.contains(b));
        assert!(has("IPaddr::10.0.39.1", "NONE"), "{whole:#?}");
        assert!(has("n2", "DEAD") || has("node38", "DEAD"), "{whole:#?}");
        assert!(has("..", "more"), "{whole:#?}");
    }

    #[test]
    fn a_group_that_is_served_elsewhere_names_its_owner_first() {
        let text: Vec<String> = shown(300, 50, |v| {
            well(v);
            v.groups[0].owners = vec!["n2".into()];
            v.groups[0].here = GroupState::Failed;
            v.groups[0].failed = vec![Failure {
                node: "n1".into(),
                time: 60,
                why: Some("start of httpd failed with exit code 1".into()),
                unready: false,
            }];
        })
        .into_iter()
        .map(|l| l.text)
        .collect();
        let row = text.iter().find(|l| l.starts_with("IPaddr::10.0.0.1")).unwrap();
        assert!(
            row.contains("n2") && row.ends_with("failed on n1 at Nov 21 00:01:00: start of httpd failed with exit code 1; to clear, run hb_monitor --clear IPaddr::10.0.0.1 there"),
            "{row}"
        );
        assert!(text[0].starts_with("1 WARNING "), "{text:#?}");
    }

    #[test]
    fn spans() {
        #[rustfmt::skip]
        let table = [(0, "0s"), (59_999, "59s"), (60_000, "1m00s"), (3_599_999, "59m59s"), (7_440_000, "2h04m"),
                     (86_400_000, "1d00h")];
        for (ms, want) in table {
            assert_eq!(span(ms), want);
        }
    }
}
