//! The results of each run, their medians, and their output as JSON and Markdown.

use crate::programs::Program;
use crate::{crm, race, recommended};
use std::fmt::Write;
use std::sync::{Mutex, MutexGuard, PoisonError};

/// One measurement of one program.
#[derive(Clone, PartialEq, Debug)]
pub struct Figure {
    pub section: &'static str,
    pub row: String,
    pub unit: &'static str,
    pub program: Program,
    pub runs: Vec<f64>,
}

impl Figure {
    pub fn sorted(&self) -> Vec<f64> {
        let mut runs = self.runs.clone();
        runs.sort_by(f64::total_cmp);
        runs
    }

    pub fn median(&self) -> f64 {
        let runs = self.sorted();
        let (low, high) = (runs[(runs.len() - 1) / 2], runs[runs.len() / 2]);
        (low + high) / 2.0
    }
}

/// Written by several threads.
#[derive(Debug, Default)]
pub struct Results(Mutex<Inner>);

#[derive(Debug, Default)]
struct Inner {
    figures: Vec<Figure>,
    failed: Vec<String>,
}

impl Results {
    fn lock(&self) -> MutexGuard<'_, Inner> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn add(&self, section: &'static str, row: &str, unit: &'static str, program: Program, value: f64) {
        let figures = &mut self.lock().figures;
        let same = |f: &Figure| f.section == section && f.row == row && f.program == program;
        match figures.iter_mut().find(|f| same(f)) {
            Some(figure) => figure.runs.push(value),
            None => figures.push(Figure {
                section,
                row: row.to_owned(),
                unit,
                program,
                runs: vec![value],
            }),
        }
    }

    /// Records a run that ended early or was skipped, so that the report lists it.
    pub fn failed(&self, what: &str) {
        eprintln!("side: {what}");
        let first = what.lines().next().unwrap_or_default().to_owned();
        self.lock().failed.push(first);
    }

    pub fn figures(&self) -> Vec<Figure> {
        self.lock().figures.clone()
    }

    pub fn failures(&self) -> Vec<String> {
        self.lock().failed.clone()
    }
}

/// When and where it was measured.
#[derive(Clone, Debug)]
pub struct Occasion {
    pub date: String,
    pub machine: String,
    pub versions: String,
    pub load_before: String,
    pub load_after: String,
    pub seconds: u64,
}

impl Occasion {
    fn said(&self) -> String {
        format!(
            "{}, {}; load average {} before and {} after, {} s; {}",
            self.date, self.machine, self.load_before, self.load_after, self.seconds, self.versions
        )
    }
}

pub fn json(occasion: &Occasion, results: &Results) -> String {
    let mut out = format!(
        "{{\n \"date\": {:?},\n \"machine\": {:?},\n \"versions\": {:?},\n \"load_before\": {:?},\n \"load_after\": {:?},\n \
         \"seconds\": {},\n \"figures\": [",
        occasion.date, occasion.machine, occasion.versions, occasion.load_before, occasion.load_after, occasion.seconds
    );
    for (n, f) in results.figures().iter().enumerate() {
        let runs: Vec<String> = f.runs.iter().map(|r| format!("{r:.3}")).collect();
        let _ = write!(
            out,
            "{}\n  {{\"section\": {:?}, \"row\": {:?}, \"unit\": {:?}, \"program\": {:?}, \"runs\": [{}]}}",
            if n == 0 { "" } else { "," },
            f.section,
            f.row,
            f.unit,
            f.program.to_string(),
            runs.join(", ")
        );
    }
    let failed: Vec<String> = results.failures().iter().map(|f| format!("\n  {f:?}")).collect();
    let _ = writeln!(out, "\n ],\n \"ended_early\": [{}]\n}}", failed.join(","));
    out
}

/// Formats a number with only its significant digits.
pub fn number(value: f64) -> String {
    match value.abs() {
        0.0 => "0".to_owned(),
        v if v < 10.0 => format!("{value:.1}"),
        v if v < 1_000_000.0 => format!("{value:.0}"),
        _ => format!("{:.1} M", value / 1e6),
    }
}

/// `median (minimum to maximum)`.
fn cell(figure: &Figure) -> String {
    let runs = figure.sorted();
    let (least, most) = (number(runs[0]), number(runs[runs.len() - 1]));
    let median = number(figure.median());
    match runs.len() {
        1 => median,
        _ if least == most => median,
        _ => format!("{median} ({least} to {most})"),
    }
}

fn head(programs: &[Program]) -> String {
    let names: Vec<String> = programs.iter().map(|p| format!(" {p} |")).collect();
    format!("| |{}\n|---|{}\n", names.concat(), "---:|".repeat(programs.len()))
}

/// All results with their ranges. Sections appear in the order of measurement.
pub fn markdown(occasion: &Occasion, results: &Results) -> String {
    let figures = results.figures();
    let mut out = format!("{}\n\nMedian (minimum to maximum).\n", occasion.said());
    for section in unique(figures.iter().map(|f| f.section)) {
        let of = |f: &&Figure| f.section == section;
        let programs: Vec<Program> = [&Program::ALL[..], &[Program::HbVrrp], &Program::MANAGERS]
            .concat()
            .into_iter()
            .filter(|p| figures.iter().filter(of).any(|f| f.program == *p))
            .collect();
        let _ = write!(out, "\n### {section}\n\n{}", head(&programs));
        let mut rows: Vec<(&str, &str)> = figures.iter().filter(of).map(|f| (&*f.row, f.unit)).collect();
        rows.sort_unstable();
        rows.dedup();
        for (row, unit) in rows {
            let _ = write!(out, "| {row}, {unit} |");
            for program in &programs {
                let found = figures
                    .iter()
                    .filter(of)
                    .find(|f| f.row == row && f.program == *program);
                let _ = write!(out, " {} |", found.map_or_else(|| "–".to_owned(), cell));
            }
            out.push('\n');
        }
    }
    out.push_str("\n### Runs that ended early\n\n");
    match &results.failures()[..] {
        [] => out.push_str("None.\n"),
        failures => failures.iter().for_each(|f| {
            let _ = writeln!(out, "- {f}");
        }),
    }
    out
}

/// The rows of the summary: section, row, and label in the summary.
const SHOWN: [(&str, &str, &str); 13] = [
    ("Downtime", "planned move, 1 s", "downtime in a planned move"),
    (
        race::SECTION,
        "idle: planned move, downtime",
        "the same, with only one cluster running",
    ),
    ("Downtime", "clean shutdown, 1 s", "downtime in a clean shutdown"),
    ("Downtime", "crash, 1 s", "downtime after a crash with a 1 s timeout"),
    (
        "Downtime",
        "crash, fastest",
        "downtime after a crash with the shortest timeout",
    ),
    ("Downtime", "failback, 1 s", "downtime in a failback"),
    (
        "Two owners",
        "kill -9 of all processes",
        "two owners after `kill -9` of all processes",
    ),
    (
        "Two owners",
        "all processes paused",
        "two owners while all processes are paused for 15 s",
    ),
    (
        "Two owners",
        "after a partition has healed",
        "two owners after a partition has healed",
    ),
    (
        "Packet loss, floods and load",
        "forged packets: moves",
        "failovers under 50,000 forged packets per second",
    ),
    (
        "Packet loss, floods and load",
        "30 % loss: moves",
        "failovers at 30 % packet loss",
    ),
    ("Cost", "PSS, media: 1", "memory (PSS)"),
    (
        "Cost",
        "CPU, interval 100 ms, media: 1",
        "CPU time at ten heartbeats per second",
    ),
];

/// The same for the clusters with a resource manager.
const SHOWN_OF_MANAGERS: [(&str, &str, &str); 8] = [
    (crm::SECTION, crm::MOVE, "downtime in a planned move"),
    (crm::SECTION, crm::STOP, "downtime in a clean shutdown"),
    (crm::SECTION, crm::CRASH, "downtime after a crash with a 1 s timeout"),
    (crm::SECTION, crm::FAILBACK, "downtime in a failback"),
    (crm::SECTION, crm::HEALED, "two owners after a partition has healed"),
    (crm::SECTION, crm::START, "startup until a lone node has the VIP"),
    (crm::SECTION, crm::PROCESSES, "processes"),
    (crm::SECTION, crm::PSS, "memory (PSS)"),
];

/// The file names and contents of the published pages. Each has one table of selected medians.
pub fn pages(occasion: &Occasion, results: &Results) -> [(&'static str, String); 3] {
    let figures = results.figures();
    let page = |title: &str, programs: &[Program], shown: &[(&str, &str, &str)]| {
        let rows: String = shown.iter().map(|shown| short_row(&figures, programs, shown)).collect();
        format!(
            "# {title}\n\nLower is better. Each figure is a median, followed by its ratio to the first column. \
             *Two owners* is the time for which\nboth nodes answer on the virtual IP. \
             [README.md](README.md) has the method, and [result.json](result.json) every measurement.\n\n\
             {}{rows}\nMeasured on {}. Measurements that ended early: {}.\n",
            head(programs),
            occasion.said(),
            results.failures().len()
        )
    };
    [
        ("recommended.md", recommended_page(occasion, results)),
        ("result.md", page("Failover of a virtual IP", &Program::ALL, &SHOWN)),
        (
            "managers.md",
            page("The crm and Pacemaker", &Program::MANAGERS, &SHOWN_OF_MANAGERS),
        ),
    ]
}

/// The source of the table in the project's README. It has every row of its stage, with the range.
fn recommended_page(occasion: &Occasion, results: &Results) -> String {
    let mut figures = results.figures();
    figures.retain(|f| f.section == recommended::SECTION);
    let mut table = head(&Program::RECOMMENDED);
    for (row, unit) in unique(figures.iter().map(|f| (&f.row, f.unit))) {
        let _ = write!(table, "| {row} ({unit}) |");
        for program in Program::RECOMMENDED {
            let found = figures.iter().find(|f| f.row == *row && f.program == program);
            let _ = write!(table, " {} |", found.map_or_else(|| "–".to_owned(), cell));
        }
        table.push('\n');
    }
    format!(
        "# Failover with the recommended timers\n\nLower is better. Each figure is a median, followed by the range. \
         [README.md](README.md) has the method and the timers.\n\n{table}\nMeasured on {}. \
         Measurements that ended early: {}.\n",
        occasion.said(),
        results.failures().len()
    )
}

/// The first program is the baseline for the others. There is no row if it lacks the measurement.
fn short_row(figures: &[Figure], programs: &[Program], (section, row, words): &(&str, &str, &str)) -> String {
    let find = |p: Program| {
        figures
            .iter()
            .find(|f| f.section == *section && f.row == *row && f.program == p)
    };
    let Some(first) = find(programs[0]) else {
        return String::new();
    };
    let mut out = format!("| {words} ({}) |", first.unit);
    for program in programs {
        let _ = match find(*program) {
            None => write!(out, " – |"),
            // A ratio to a value near zero is meaningless.
            Some(f) if *program == programs[0] || first.median() < 0.05 => write!(out, " {} |", number(f.median())),
            Some(f) => write!(out, " {} (× {:.1}) |", number(f.median()), f.median() / first.median()),
        };
    }
    out.push('\n');
    out
}

fn unique<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut out = Vec::new();
    for item in items {
        if !out.contains(&item) {
            out.push(item);
        }
    }
    out
}
