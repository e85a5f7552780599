//! A single script run: the request and its result.

use ha_base::ids::NodeName;
use ha_base::record;
use ha_base::time::Duration;
use ha_conf::ResourceSpec;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Verb {
    Start,
    Stop,
    Status,
}

impl Verb {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Start => "start",
            Self::Stop => "stop",
            Self::Status => "status",
        }
    }
}

/// Runs `SCRIPT args… VERB`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Command {
    pub resource: ResourceSpec,
    pub verb: Verb,
    /// The timeout, after which the process group gets SIGTERM and later SIGKILL.
    pub limit: Duration,
    /// The start is that of an address which this node has had. It must not bring up an interface that has been set down.
    pub is_restoration: bool,
}

impl Command {
    pub fn new(resource: ResourceSpec, verb: Verb, limit: Duration) -> Self {
        Self {
            resource,
            verb,
            limit,
            is_restoration: false,
        }
    }
}

/// How a script ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Exit {
    Code(i32),
    Signal(i32),
    /// Killed because it exceeded its timeout.
    TimedOut,
    /// The script does not exist or is not executable. The message lists the locations that were searched.
    CannotRun(String),
    /// The script never ran, for lack of processes, memory or descriptors. A retry may succeed, and a service that it
    /// should have stopped is still running.
    NotStarted(String),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Outcome {
    pub exit: Exit,
    /// The last 4 KiB of its standard output and error.
    pub output: String,
    pub took: Duration,
}

/// Half of the lines that can wait for heartbeat's log.
const MOST_LOGGED_LINES: usize = 100;

/// Logs the output of a program that was not logged while it ran.
pub fn log_output(title: &str, output: &str) {
    for line in last_lines(output) {
        log::info!("{title}: {}", ha_base::secret::scrub(line));
    }
}

fn last_lines(output: &str) -> impl Iterator<Item = &str> {
    let lines = || {
        output
            .lines()
            .filter(|line| !line.trim().is_empty() && !crate::facts::is_fact(line))
    };
    lines().skip(lines().count().saturating_sub(MOST_LOGGED_LINES))
}

impl Outcome {
    /// Whether a shortage of processes, memory or descriptors kept the program from doing its work.
    pub fn was_hindered(&self) -> bool {
        matches!(self.exit, Exit::NotStarted(_)) || crate::status::is_starved(&self.output)
    }

    /// The last line of output, which is usually the error message. Fence agents and mount follow that with a fixed hint.
    pub fn last_words(&self) -> Option<&str> {
        let mut lines = self.output.lines().map(str::trim);
        let is_hint = |line: &str| line.ends_with("Please use '-h' for usage") || line.starts_with("dmesg(1) may have");
        lines.rfind(|line| !line.is_empty() && !is_hint(line) && !crate::facts::is_fact(line))
    }

    /// Logs work that a daemon did in place of a script, as if the script had run.
    pub fn log_as_script(&self, title: &str, script: &std::path::Path, arguments: &str) {
        let Exit::Code(code) = self.exit else { return };
        log_output(title, &self.output);
        let level = if code == 0 { log::Level::Info } else { log::Level::Warn };
        let (script, took) = (script.display(), self.took.as_secs_f32());
        log::log!(
            level,
            "{title}: {script} {arguments}: exit code {code} after {took:.3} s"
        );
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FenceVerb {
    /// Outputs the list of nodes that the device can reset.
    Hosts,
    Status,
    Reset,
    /// Used only by the crm. In ha.cf, this is a device parameter.
    Off,
    /// Used only by the crm, for nodes with several power supplies.
    On,
}

impl FenceVerb {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Hosts => "hosts",
            Self::Status => "status",
            Self::Reset => "reset",
            Self::Off => "off",
            Self::On => "on",
        }
    }
}

/// A request to a fencing device.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FenceCommand {
    /// The device's index in ha.cf, and its expected `FenceDevice::title` in case a reload is in progress.
    pub device: usize,
    pub title: String,
    pub verb: FenceVerb,
    /// The node to reset.
    pub node: Option<NodeName>,
    pub limit: Duration,
}

record!(for struct Command { resource, verb, limit, is_restoration });
record!(for struct FenceCommand { device, title, verb, node, limit });
record!(for struct Outcome { exit, output, took });
record!(for enum Exit { Code(code), Signal(signal), TimedOut, CannotRun(why), NotStarted(why) });
record!(for enum Verb { Start, Stop, Status });
record!(for enum FenceVerb { Hosts, Status, Reset, Off, On });

/// What `heartbeat -t` has found out about a resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Finding {
    CannotStart(String),
    /// It would also run on a node that does not hold its group.
    RunsTwice(String),
    Advice(String),
}
