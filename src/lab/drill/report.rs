//! The output of a drill, as a table and as JSON.

use super::cluster::{Cluster, Manager, Network};
use super::faults::Fault;
use super::history::{Outcome, State};
use super::verdict;
use ha_base::json_structs;
use ha_base::{secret, text};

json_structs! {
    pub struct Row {
        pub kind: String,
        pub fault: String,
        pub node: Option<String>,
        pub link: Option<String>,
        pub service: Option<String>,
        /// The duration of a fault that ends by itself, or else 0.
        pub fault_ms: u64,
        pub downtime_ms: u64,
        pub still_down: Vec<String>,
        pub twice: Vec<String>,
        pub reset: Vec<String>,
        pub good: bool,
        pub problem: Option<verdict::Problem>,
        pub advice: Option<String>,
    }

    pub struct Report {
        pub good: bool,
        pub owner: Option<String>,
        pub rows: Vec<Row>,
        pub warnings: Vec<String>,
        pub not_tested: Vec<String>,
    }
}

/// The arguments of a resource may contain a password.
pub fn shown(words: &str) -> String {
    text::line(&secret::hide(words)).into_owned()
}

impl Row {
    pub fn new(cluster: &Cluster, fault: &Fault, outcome: &Outcome) -> Self {
        let problem = verdict::problem(cluster, fault, outcome);
        let all_shown = |names: &[String]| names.iter().map(|name| shown(name)).collect();
        Self {
            kind: fault.kind().to_owned(),
            fault: shown(&fault.title(cluster)),
            node: fault.node().map(str::to_owned),
            link: fault.link().map(str::to_owned),
            service: fault.service().map(shown),
            fault_ms: fault.duration(cluster).as_millis() as u64,
            downtime_ms: outcome.downtime.as_millis() as u64,
            still_down: all_shown(&outcome.still_down),
            twice: all_shown(&outcome.twice),
            reset: verdict::resets(cluster, fault, outcome),
            good: problem.is_none(),
            problem,
            advice: problem.map(|problem| shown(&verdict::advice(cluster, fault, problem))),
        }
    }
}

/// Prints rows before the later ones are known.
#[derive(Debug)]
pub struct Table {
    fault_width: usize,
    reset_width: usize,
}

impl Table {
    pub fn new(cluster: &Cluster, faults: &[Fault]) -> Self {
        let titles = faults.iter().map(|fault| shown(&fault.title(cluster)).chars().count());
        Self {
            fault_width: titles.max().unwrap_or(0),
            reset_width: cluster.nodes.iter().map(String::len).fold("RESET".len(), usize::max),
        }
    }

    fn line(&self, [fault, downtime, twice, reset, verdict]: [&str; 5]) -> String {
        let Self {
            fault_width,
            reset_width,
        } = self;
        format!("{fault:<fault_width$}  {downtime:>11}  {twice:<9}  {reset:<reset_width$}  {verdict}\n")
    }

    pub fn heading(&self) -> String {
        self.line(["FAULT", "DOWNTIME", "RAN TWICE", "RESET", "VERDICT"])
    }

    pub fn row(&self, row: &Row) -> String {
        let downtime = if row.still_down.is_empty() {
            format!("{:.1} s", row.downtime_ms as f64 / 1000.0)
        } else {
            "no recovery".to_owned()
        };
        let twice = if row.twice.is_empty() { "no" } else { "YES" };
        let reset = if row.reset.is_empty() {
            "-".to_owned()
        } else {
            row.reset.join(",")
        };
        let verdict = if row.good { "good" } else { "BAD" };
        let mut lines = self.line([&row.fault, &downtime, twice, &reset, verdict]);
        if let (Some(problem), Some(advice)) = (row.problem, &row.advice) {
            let what = match problem {
                verdict::Problem::Twice => format!("Ran twice: {}.", some_of(&row.twice)),
                verdict::Problem::Down => format!("Stayed down: {}.", some_of(&row.still_down)),
                verdict::Problem::Reset => "A healthy node was reset.".to_owned(),
                verdict::Problem::Interrupted => "This fault should have been harmless.".to_owned(),
                verdict::Problem::Stayed => "The service did not move.".to_owned(),
            };
            lines += &format!("    {what}\n    {advice}\n");
        }
        lines
    }
}

/// Joins the first few names.
pub fn some_of(names: &[String]) -> String {
    const MOST: usize = 6;
    match names.split_at_checked(MOST) {
        Some((first, rest)) if !rest.is_empty() => format!("{} and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// Shows how the files have been understood.
pub fn introduction(cluster: &Cluster, state: &State) -> String {
    let manager = match cluster.manager {
        Manager::Haresources => "haresources",
        Manager::Crm => "the crm",
        Manager::Vrrp => "hb_vrrp",
    };
    let mut lines = format!("Cluster with {manager}, in which every service is a stub\n");
    for node in &cluster.nodes {
        let parts = cluster
            .parts
            .iter()
            .filter(|part| state.providers(part).contains(&node.as_str()));
        let names: Vec<String> = parts.map(|part| shown(&part.name)).collect();
        let role = if names.is_empty() {
            "standby".to_owned()
        } else {
            some_of(&names)
        };
        lines += &format!("  node {node}: {role}\n");
    }
    for network in &cluster.networks {
        lines += &format!("  network {}: {}\n", shown(&network.name), uses(network));
    }
    for warning in &cluster.warnings {
        lines += &format!("{}\n", shown(warning));
    }
    lines
}

fn uses(network: &Network) -> String {
    let all = [
        (network.has_clients, "clients"),
        (network.has_heartbeats, "heartbeats"),
        (network.has_witness, "witness"),
        (network.has_ping_node, "ping node"),
    ];
    let words: Vec<&str> = all
        .iter()
        .filter(|(is_used, _)| *is_used)
        .map(|(_, word)| *word)
        .collect();
    if words.is_empty() {
        "tracked".to_owned()
    } else {
        words.join(", ")
    }
}

pub fn summary(report: &Report) -> String {
    let bad = report.rows.iter().filter(|row| !row.good).count();
    let mut lines = format!(
        "\n{}: {} good, {bad} bad\n",
        text::count(report.rows.len(), "fault"),
        report.rows.len() - bad
    );
    lines += "Not tested:\n";
    for what in &report.not_tested {
        lines += &format!("  {what}\n");
    }
    lines
}
