//! Tracking, which adjusts priorities: `vrrp_script`, `vrrp_track_process`, `track_file`, and the `track_...` blocks
//! that refer to them.

use super::tree::Statement;
use super::{Command, Complaints, Config, SECOND, values};
use ha_base::time::Duration;

/// The priority adjustment for a tracked object. With weight 0, a failure puts the instance in the fault state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Weight {
    pub value: i32,
    /// Whether success and failure are swapped.
    pub reverse: bool,
}

/// An object that an instance or group tracks.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Tracked {
    Interface(String, Weight),
    Script(String, Weight),
    Process(String, Weight),
    File(String, Weight),
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Script {
    pub name: String,
    pub command: Command,
    pub interval: Duration,
    pub timeout: Option<Duration>,
    pub weight: Weight,
    pub rise: u32,
    pub fall: u32,
    /// The user and optional group.
    pub user: Vec<String>,
    /// Whether the script counts as failed until its first run.
    pub init_fail: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Process {
    pub name: String,
    /// The program name, followed by its arguments.
    pub words: Vec<String>,
    pub weight: Weight,
    pub least: u32,
    pub most: Option<u32>,
    /// How long a change in the process count must persist before it takes effect.
    pub up_delay: Duration,
    pub down_delay: Duration,
    /// Whether the program name is compared with the command line instead of the process name.
    pub whole_command: bool,
    pub arguments: Arguments,
}

/// How the configured arguments are compared with those of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Arguments {
    Ignored,
    Exact,
    /// More arguments may follow.
    Partial,
    /// More arguments may follow, and the last configured one may be longer.
    Initial,
}

/// A tracked file that contains a number.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ValueFile {
    pub name: String,
    pub path: String,
    pub weight: Weight,
    /// The value to write at startup, and whether to overwrite an existing file.
    pub initial: Option<(i64, bool)>,
}

fn reverse(word: Option<&str>) -> bool {
    word == Some("reverse")
}

/// Parses a `weight N [reverse]` statement.
pub(super) fn weight(s: &Statement, range: i64, complaints: &mut Complaints) -> Weight {
    Weight {
        value: s.number(-range..=range, complaints).unwrap_or(0) as i32,
        reverse: reverse(s.word(1)),
    }
}

fn name_of(block: &Statement, taken: bool, complaints: &mut Complaints) -> Option<String> {
    let (kind, name) = (&block.words[0], block.word(0).unwrap_or(""));
    if name.is_empty() || taken {
        let what = if taken { "duplicate name" } else { "missing name" };
        complaints.warn(&block.place, format!("{kind} {name}: {what}; ignored"));
        return None;
    }
    Some(name.to_owned())
}

pub(super) fn script(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let taken = config.scripts.iter().any(|s| Some(s.name.as_str()) == block.word(0));
    let Some(name) = name_of(block, taken, complaints) else {
        return;
    };
    let mut command = None;
    let mut script = Script {
        name,
        command: Command {
            place: block.place.clone(),
            text: String::new(),
            words: Vec::new(),
            has_operator: false,
            trailing: Vec::new(),
        },
        interval: SECOND,
        timeout: None,
        weight: Weight::default(),
        rise: 1,
        fall: 1,
        user: Vec::new(),
        init_fail: false,
    };
    for s in block.block.iter().flatten() {
        match s.words[0].as_str() {
            "script" => command = s.command(true, complaints),
            "interval" => script.interval = s.seconds(0.1, 86_400.0, complaints).unwrap_or(SECOND),
            "timeout" => script.timeout = s.seconds(0.1, 86_400.0, complaints),
            "weight" => script.weight = weight(s, 253, complaints),
            "rise" => script.rise = s.number(1..=1_000_000, complaints).map_or(1, |n| n as u32),
            "fall" => script.fall = s.number(1..=1_000_000, complaints).map_or(1, |n| n as u32),
            "user" => script.user = s.words[1..].to_vec(),
            "init_fail" => {
                script.init_fail = true;
                complaints.note(
                    &s.place,
                    "init_fail is obeyed, whereas keepalived 2.2.7 lets the first result decide",
                );
            }
            word => complaints.unknown(&s.place, word, "vrrp_script"),
        }
    }
    match command {
        Some(command) => config.scripts.push(Script { command, ..script }),
        None => complaints.warn(
            &block.place,
            format!("vrrp_script {}: missing script; ignored", script.name),
        ),
    }
}

pub(super) fn process(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let taken = config.processes.iter().any(|p| Some(p.name.as_str()) == block.word(0));
    let Some(name) = name_of(block, taken, complaints) else {
        return;
    };
    let mut process = Process {
        name,
        words: Vec::new(),
        weight: Weight::default(),
        least: 1,
        most: None,
        up_delay: Duration::ZERO,
        down_delay: Duration::ZERO,
        whole_command: false,
        arguments: Arguments::Ignored,
    };
    for s in block.block.iter().flatten() {
        let mut delay = || s.seconds(0.0, 3600.0, complaints).unwrap_or(Duration::ZERO);
        match s.words[0].as_str() {
            "process" => process.words = s.words[1..].to_vec(),
            "weight" => process.weight = weight(s, 254, complaints),
            "quorum" => process.least = s.number(1..=65_535, complaints).map_or(1, |n| n as u32),
            "quorum_max" => process.most = s.number(0..=65_535, complaints).map(|n| n as u32),
            "fork_delay" => process.up_delay = delay(),
            "terminate_delay" => process.down_delay = delay(),
            "delay" => (process.up_delay, process.down_delay) = (delay(), delay()),
            "full_command" => process.whole_command = true,
            "param_match" => match s.word(0) {
                None => process.arguments = Arguments::Exact,
                Some("partial") => process.arguments = Arguments::Partial,
                Some("initial") => process.arguments = Arguments::Initial,
                Some(other) => complaints.warn(
                    &s.place,
                    format!("param_match: invalid value \"{other}\" (expected initial or partial); ignored"),
                ),
            },
            word => complaints.unknown(&s.place, word, "vrrp_track_process"),
        }
    }
    match (process.words.len(), process.arguments) {
        (2.., Arguments::Ignored) | (1, Arguments::Partial | Arguments::Initial) => {
            process.arguments = Arguments::Exact
        }
        _ => {}
    }
    if process.words.is_empty() {
        let what = format!("vrrp_track_process {}: missing process; ignored", process.name);
        complaints.warn(&block.place, what);
    } else {
        config.processes.push(process);
    }
}

pub(super) fn file(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let taken = config.files.iter().any(|f| Some(f.name.as_str()) == block.word(0));
    let Some(name) = name_of(block, taken, complaints) else {
        return;
    };
    let mut file = ValueFile {
        name,
        path: String::new(),
        weight: Weight {
            value: 1,
            reverse: false,
        },
        initial: None,
    };
    for s in block.block.iter().flatten() {
        match s.words[0].as_str() {
            "file" => file.path = s.word(0).unwrap_or("").to_owned(),
            "weight" => file.weight = weight(s, i64::from(i32::MAX), complaints),
            "init_file" => {
                let value = s.words[1..].iter().find_map(|w| w.parse().ok()).unwrap_or(0);
                file.initial = Some((value, s.words.iter().any(|w| w == "overwrite")));
            }
            word => complaints.unknown(&s.place, word, "track_file"),
        }
    }
    if file.path.starts_with('/') {
        config.files.push(file);
    } else {
        let what = format!("track_file {}: expected an absolute file path; ignored", file.name);
        complaints.warn(&block.place, what);
    }
}

/// Applies the statement if it is a tracking block, and returns whether it was. [`tie`] fills in inherited weights
/// later.
pub(super) fn read(word: &str, s: &Statement, tracked: &mut Vec<Tracked>, complaints: &mut Complaints) -> bool {
    let kind: fn(String, Weight) -> Tracked = match word {
        "track_interface" => Tracked::Interface,
        "track_script" => Tracked::Script,
        "track_process" => Tracked::Process,
        "track_file" => Tracked::File,
        _ => return false,
    };
    for entry in s.entries() {
        let name = &entry.words[0];
        if word == "track_interface" && !values::is_interface(name) {
            let what = format!("track_interface: invalid interface name \"{name}\"; ignored");
            complaints.warn(&entry.place, what);
            continue;
        }
        if tracked.iter().any(|t| *t == kind(name.clone(), t.weight())) {
            complaints.note(
                &entry.place,
                format!("{word}: {name} is listed twice; only the first entry counts"),
            );
            continue;
        }
        let trailing: Vec<&str> = entry.words[1..].iter().map(String::as_str).collect();
        let weight = match trailing.as_slice() {
            [] => OF_ITS_OWN,
            ["weight", number, rest @ ..] => match number.parse::<i32>() {
                Ok(value) if (-254..=254).contains(&value) => Weight {
                    value,
                    reverse: reverse(rest.first().copied()),
                },
                Ok(_) | Err(_) => {
                    let what = format!(
                        "{name}: weight \"{number}\" is not a number from -253 to 253; using its default weight"
                    );
                    complaints.warn(&entry.place, what);
                    OF_ITS_OWN
                }
            },
            [other, ..] => {
                let what = format!("{name}: expected \"weight NUMBER\" instead of \"{other}\"; it is not tracked");
                complaints.warn(&entry.place, what);
                continue;
            }
        };
        tracked.push(kind(name.clone(), weight));
    }
    true
}

/// A placeholder that [`tie`] replaces with the tracked object's own weight.
const OF_ITS_OWN: Weight = Weight {
    value: i32::MIN,
    reverse: false,
};

/// Resolves inherited weights, and reports and removes references to undefined objects.
pub(super) fn tie(config: &mut Config, complaints: &mut Complaints) {
    let (scripts, processes, files) = (&config.scripts, &config.processes, &config.files);
    let own = |tracked: &Tracked| match tracked {
        Tracked::Interface(..) => Some(Weight::default()),
        Tracked::Script(name, _) => scripts.iter().find(|s| s.name == *name).map(|s| s.weight),
        Tracked::Process(name, _) => processes.iter().find(|p| p.name == *name).map(|p| p.weight),
        Tracked::File(name, _) => files.iter().find(|f| f.name == *name).map(|f| f.weight),
    };
    let instances = config.instances.iter_mut().map(|i| (&i.name, &i.place, &mut i.tracked));
    let groups = config.groups.iter_mut().map(|g| (&g.name, &g.place, &mut g.tracked));
    for (who, place, tracked) in instances.chain(groups) {
        tracked.retain_mut(|t| {
            let Some(own) = own(t) else {
                let what = format!("({who}) {} is tracked but not defined; ignored", t.name());
                complaints.warn(place, what);
                return false;
            };
            let weight = t.weight_mut();
            if *weight == OF_ITS_OWN {
                *weight = own;
            }
            true
        });
    }
}

/// Warns about weights on an address owner. Its priority never changes, so they cannot cause a failover. As in
/// keepalived, a file with the default weight causes a fault instead.
pub(super) fn name_idle_weights(config: &mut Config, complaints: &mut Complaints) {
    for i in config.instances.iter_mut().filter(|i| i.priority == 255) {
        for tracked in &mut i.tracked {
            if let Tracked::File(_, Weight { value: value @ 1, .. }) = tracked {
                *value = 0;
            }
        }
        let is_idle = |t: &&Tracked| t.weight().value != 0 && !matches!(t, Tracked::File(..));
        for tracked in i.tracked.iter().filter(is_idle) {
            let (who, name) = (&i.name, tracked.name());
            let what = format!(
                "({who}) {name} has no effect, because weights do not change priority 255; use a lower priority"
            );
            complaints.warn(&i.place, what);
        }
    }
}

impl Tracked {
    pub fn name(&self) -> &str {
        match self {
            Self::Interface(name, _) | Self::Script(name, _) | Self::Process(name, _) | Self::File(name, _) => name,
        }
    }

    pub fn weight(&self) -> Weight {
        match self {
            Self::Interface(_, weight) | Self::Script(_, weight) | Self::Process(_, weight) | Self::File(_, weight) => {
                *weight
            }
        }
    }

    pub(super) fn weight_mut(&mut self) -> &mut Weight {
        match self {
            Self::Interface(_, weight) | Self::Script(_, weight) | Self::Process(_, weight) | Self::File(_, weight) => {
                weight
            }
        }
    }
}
