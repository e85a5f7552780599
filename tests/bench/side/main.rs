//! Compares this toolkit with heartbeat 3.0.6, keepalived, ucarp and Pacemaker in one run. See README.md in the parent
//! directory.
//! `tests/bench/run` downloads the other programs and runs this one.

mod core;
mod cost;
mod crm;
mod crm_scale;
#[path = "../flood.rs"]
#[allow(dead_code, reason = "shared with the other benchmarks")]
mod flood;
mod gaps;
mod lanes;
mod managers;
#[path = "../../sim/model/mod.rs"]
mod model;
mod observer;
mod owners;
#[path = "../../common/pacemaker.rs"]
mod pacemaker;
mod plot;
mod programs;
mod race;
mod recommended;
mod results;
mod scale;
mod weather;
mod witness;
mod work;

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use lanes::{Bench, Phases, Slots};
use programs::Place;
use results::{Occasion, Results};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

/// The name and function of a stage.
type Stage = (&'static str, fn(&Bench, &ArgMatches));

const STAGES: [Stage; 16] = [
    ("recommended", |bench, _| recommended::run(bench)),
    ("gaps", |bench, _| gaps::run(bench)),
    ("owners", |bench, _| owners::run(bench)),
    ("crm", |bench, _| crm::run(bench)),
    ("loss", |bench, _| weather::loss(bench)),
    ("junk", |bench, _| weather::junk(bench)),
    ("busy", |bench, _| weather::busy(bench)),
    ("moves", |bench, _| race::moves(bench)),
    ("handovers", |bench, _| race::handovers(bench)),
    ("faults", |bench, _| race::faults(bench)),
    ("calm", |bench, _| race::calm(bench)),
    ("scale", |bench, _| scale::run(bench)),
    ("crm-scale", |bench, _| crm_scale::run(bench)),
    ("witness", |bench, _| witness::run(bench)),
    ("cost", |bench, _| cost::run(bench)),
    ("work", |bench, matches| {
        work::run(bench, matches.get_one::<PathBuf>("valgrind").map(PathBuf::as_path));
    }),
];

fn arguments() -> Command {
    let number = |name: &'static str, default: &'static str, help: &'static str| {
        Arg::new(name)
            .long(name)
            .value_name("N")
            .value_parser(value_parser!(u32).range(1..=100_000))
            .default_value(default)
            .help(help)
    };
    let path = |name: &'static str, help: &'static str| {
        Arg::new(name)
            .long(name)
            .value_name("PATH")
            .value_parser(value_parser!(PathBuf))
            .help(help)
    };
    Command::new("side")
        .about("Compare this toolkit with other cluster programs. Started by tests/bench/run")
        .arg(number("runs", "5", "Repeat each measurement N times"))
        .arg(number("loss", "60", "Drop 30 % of the packets for N seconds"))
        .arg(number("junk", "10", "Send each kind of junk for N seconds"))
        .arg(number("busy", "30", "Keep all cores busy for N seconds"))
        .arg(number("minutes", "65", "Start no new measurement after N minutes"))
        .arg(
            Arg::new("only")
                .long("only")
                .value_name("STAGE")
                .value_parser(STAGES.map(|(name, _)| name))
                .action(ArgAction::Append)
                .help("Run only this stage; may be repeated"),
        )
        .arg(path("packages", "Directory of the unpacked other programs").required(true))
        .arg(path(
            "programs",
            "Directory of this toolkit's programs [default: the release build]",
        ))
        .arg(path("valgrind", "Count instructions with this valgrind"))
        .arg(path("out", "Directory for the tables, plots and result.json").default_value("target/bench"))
        .arg(
            Arg::new("date")
                .long("date")
                .value_name("DATE")
                .default_value("undated")
                .help("Date to print above the results"),
        )
        .subcommand_negates_reqs(true)
        .subcommand(
            Command::new(work::SIMULATE)
                .hide(true)
                .arg(Arg::new("seconds").value_parser(value_parser!(u64))),
        )
        .subcommand(
            Command::new(core::COUNTED)
                .hide(true)
                .arg(Arg::new("seconds").value_parser(value_parser!(u64)))
                .arg(
                    Arg::new("command")
                        .num_args(1..)
                        .trailing_var_arg(true)
                        .allow_hyphen_values(true),
                ),
        )
        .subcommand(Command::new(cost::READY).hide(true).arg(Arg::new("program")))
        // cargo bench passes this option to every benchmark.
        .arg(Arg::new("bench").long("bench").action(ArgAction::SetTrue).hide(true))
}

fn main() -> ExitCode {
    let matches = arguments().get_matches();
    let out = matches.get_one::<PathBuf>("out").expect("it has a default");
    let done = match matches.subcommand() {
        Some((word, asked)) => alone(word, asked),
        None => measure(&matches, out),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(e) => {
            eprintln!("side: {e}");
            ExitCode::FAILURE
        }
    }
}

/// The internal commands that this program runs in separate processes.
fn alone(word: &str, asked: &ArgMatches) -> io::Result<()> {
    let seconds = || asked.get_one("seconds").copied().unwrap_or(1);
    match word {
        work::SIMULATE => work::simulate(seconds()).map_err(io::Error::other),
        core::COUNTED => {
            let command: Vec<String> = asked.get_many("command").into_iter().flatten().cloned().collect();
            core::run(&command, seconds())
        }
        _ => cost::ready(asked.get_one::<String>("program").map_or("heartbeat", String::as_str)),
    }
}

fn measure(matches: &ArgMatches, out: &Path) -> io::Result<()> {
    let number = |name: &str| *matches.get_one::<u32>(name).expect("it has a default");
    let seconds = |name: &str| Duration::from_secs(number(name).into());
    let packages = matches.get_one::<PathBuf>("packages").expect("it is required");
    let begun = Instant::now();
    let bench = Bench {
        place: Place {
            hb_lab: match matches.get_one::<PathBuf>("programs") {
                Some(dir) => dir.canonicalize()?.join("hb_lab"),
                None => env!("CARGO_BIN_EXE_hb_lab").into(),
            },
            packages: packages.canonicalize()?,
        },
        results: Results::default(),
        runs: number("runs"),
        slots: Slots::new(std::thread::available_parallelism().map_or(1, usize::from)),
        phases: Phases::default(),
        end: begun + seconds("minutes") * 60,
        loss: seconds("loss"),
        junk: seconds("junk"),
        busy: seconds("busy"),
    };
    let load_before = load();
    let only: Vec<&String> = matches.get_many("only").into_iter().flatten().collect();
    let written = |bench: &Bench| -> io::Result<String> {
        let occasion = Occasion {
            date: matches.get_one::<String>("date").expect("it has a default").clone(),
            machine: machine(),
            versions: programs::versions(packages),
            load_before: load_before.clone(),
            load_after: load(),
            seconds: begun.elapsed().as_secs(),
        };
        let file = |suffix: &str| out.join(format!("result.{suffix}"));
        let table = results::markdown(&occasion, &bench.results);
        fs::write(file("json"), results::json(&occasion, &bench.results))?;
        for (name, page) in results::pages(&occasion, &bench.results) {
            fs::write(out.join(name), page)?;
        }
        let title = format!("{}, {}", occasion.date, occasion.machine);
        fs::write(file("svg"), plot::svg(&title, &bench.results))?;
        if let Some(curves) = scale::svg(&bench.results) {
            fs::write(out.join("scale.svg"), curves)?;
        }
        Ok(table)
    };
    fs::create_dir_all(out).map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", out.display())))?;
    for (name, stage) in STAGES {
        if !only.is_empty() && !only.iter().any(|o| *o == name) {
            continue;
        }
        if Instant::now() >= bench.end {
            bench
                .results
                .failed(&format!("{name}: skipped, the time limit was reached"));
            continue;
        }
        let stage_begun = Instant::now();
        eprintln!("== {name}");
        stage(&bench, matches);
        eprintln!(
            "== {name}: {:.0} s, load {}",
            stage_begun.elapsed().as_secs_f32(),
            load()
        );
        // Save after each stage, so that an interrupted run keeps its results.
        written(&bench)?;
    }
    let table = written(&bench)?;
    print!("{table}");
    match bench.results.failures().len() {
        0 => Ok(()),
        n => Err(io::Error::other(format!(
            "{n} run(s) ended early: the table lists them"
        ))),
    }
}

fn load() -> String {
    let text = fs::read_to_string("/proc/loadavg").unwrap_or_default();
    text.split(' ').next().unwrap_or_default().to_owned()
}

fn machine() -> String {
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    let cpu = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = cpu
        .lines()
        .find_map(|l| l.strip_prefix("model name"))
        .unwrap_or_default();
    let model = model.trim_start_matches([' ', '\t', ':']);
    let kernel = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let version = kernel.trim().split(['-', '+']).next().unwrap_or_default();
    format!("{cores} cores ({model}), Linux {version}")
}
