//! `hb_lab drill`: rehearses a site under one fault at a time, each in a lab of its own.
//!
//! | Module | Purpose |
//! |---|---|
//! | `read` | turns the site's files into a `cluster` and a `blueprint` |
//! | `faults` | lists the faults for that cluster |
//! | `trial` | runs one fault, while the `client` and the `stubs` record events |
//! | `history`, `verdict`, `report` | replay the events, judge the outcome, and print it |

mod blueprint;
pub mod client;
mod cluster;
mod faults;
pub(crate) mod history;
mod read;
mod report;
pub mod stubs;
#[cfg(test)]
mod tests;
mod trial;
mod verdict;

pub use faults::KINDS;
pub use read::Source;
pub use report::{Report, Row};

use blueprint::Blueprint;
use cluster::Cluster;
use faults::Fault;
use ha_base::json::Typed;
use ha_base::text;
use report::{Table, shown};
use std::io::{self, Write};
use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use trial::Trial;

/// The exit status if a row is bad.
const BAD_ROW: u8 = 3;
/// A lab mostly waits for timers.
const LABS_PER_CORE: usize = 4;
const MOST_LABS: usize = 16;

#[derive(Clone, Debug)]
pub struct Options {
    pub source: Source,
    /// The kinds of faults to run. If empty, all are run.
    pub only: Vec<String>,
    pub json: bool,
}

/// Returns the exit status.
pub fn run(options: &Options) -> io::Result<u8> {
    let (mut cluster, blueprint) = read::site(&options.source)?;
    // A start without a fault shows where everything runs.
    let state = Trial::start(&cluster, &blueprint, &lab_name(0))?.settle()?;
    let mut faults = faults::list(&mut cluster, &state);
    if !options.only.is_empty() {
        faults.retain(|fault| options.only.iter().any(|kind| kind == fault.kind()));
    }
    if faults.is_empty() {
        let mut error = "--only: no such fault applies to this cluster".to_owned();
        for what in &cluster.untested {
            error += &format!("; not tested: {}", text::line(what));
        }
        return Err(io::Error::other(error));
    }
    let table = Table::new(&cluster, &faults);
    let print = |lines: &str| {
        if options.json {
            Ok(())
        } else {
            io::stdout().write_all(lines.as_bytes())
        }
    };
    print(&format!(
        "{}\n{}",
        report::introduction(&cluster, &state),
        table.heading()
    ))?;
    let rows = run_all(&cluster, &blueprint, &faults, |row| print(&table.row(row)))?;
    let report = Report {
        good: rows.iter().all(|row| row.good),
        owner: state.owner(&cluster.parts).map(str::to_owned),
        rows,
        warnings: cluster.warnings.iter().map(|what| shown(what)).collect(),
        not_tested: cluster
            .untested
            .iter()
            .map(|what| text::line(what).into_owned())
            .collect(),
    };
    print(&report::summary(&report))?;
    if options.json {
        writeln!(io::stdout(), "{}", report.to_json())?;
    }
    Ok(if report.good { 0 } else { BAD_ROW })
}

fn lab_name(number: usize) -> String {
    format!("drill-{}-{number}", std::process::id())
}

/// Runs several labs at once, and calls `finished` for each row. Returns the rows in the order of the faults.
fn run_all(
    cluster: &Cluster,
    blueprint: &Blueprint,
    faults: &[Fault],
    finished: impl Fn(&Row) -> io::Result<()>,
) -> io::Result<Vec<Row>> {
    let cores = thread::available_parallelism().map_or(1, usize::from);
    // A start takes far more CPU time than the rest, so only the holder of this lock starts a lab.
    let waiting = Mutex::new(faults.iter().enumerate());
    let next = || {
        let mut waiting = waiting.lock().unwrap_or_else(PoisonError::into_inner);
        let (index, fault) = waiting.next()?;
        Some((index, fault, Trial::start(cluster, blueprint, &lab_name(index + 1))))
    };
    let mut rows = Vec::new();
    thread::scope(|scope| {
        let (sender, receiver) = mpsc::channel();
        for _ in 0..(LABS_PER_CORE * cores).min(MOST_LABS) {
            let sender = sender.clone();
            scope.spawn(move || {
                while let Some((index, fault, trial)) = next() {
                    let row = trial.and_then(|trial| run_one(cluster, fault, &trial));
                    if sender.send((index, row)).is_err() {
                        return;
                    }
                }
            });
        }
        drop(sender);
        for (index, row) in receiver {
            let row = row?;
            finished(&row)?;
            rows.push((index, row));
        }
        io::Result::Ok(())
    })?;
    rows.sort_by_key(|(index, _)| *index);
    Ok(rows.into_iter().map(|(_, row)| row).collect())
}

fn run_one(cluster: &Cluster, fault: &Fault, trial: &Trial<'_>) -> io::Result<Row> {
    trial.settle()?;
    Ok(Row::new(cluster, fault, &trial.run(fault)?))
}
