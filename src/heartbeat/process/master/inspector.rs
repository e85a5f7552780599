//! Runs [`crate::check::inspection`] regularly. It has a process of its own, which a thread starts, because any of its steps
//! may hang. It costs as much CPU time as a hundred heartbeats, so it is mostly skipped while its files are unchanged.

use super::children::Children;
use crate::check::mirrors;
use crate::groups::inspection::Inspection;
use crate::process::link::ToCore;
use ha_base::ids::NodeName;
use ha_base::json::{Json, Typed};
use ha_base::paths;
use ha_base::record::Record;
use ha_base::time::{Duration, Instant};
use ha_conf::HaCf;
use ha_scripts::environment;
use ha_scripts::runner::{Program, run_program};
use ha_sys::pair::End;
use ha_sys::process;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::thread::{Builder, JoinHandle};

const EVERY: Duration = Duration::from_secs(45);
/// The interval while it finds no fault, the node has no mirror, and none of the [`DIRECTORIES`] changes.
const WHILE_UNCHANGED: Duration = Duration::from_secs(600);
/// Those of the units, devices and programs that it looks for. systemd replaces its generated units at each reload.
const DIRECTORIES: [&str; 9] = [
    "/dev",
    "/etc",
    "/etc/systemd/system",
    "/etc/systemd/system/multi-user.target.wants",
    "/lib/systemd/system",
    "/run/systemd/generator",
    "/run/systemd/generator.late",
    "/usr/bin",
    "/usr/sbin",
];
/// Each file in the configuration directory counts too, down to this depth.
const DEPTH: u32 = 2;
/// The inspection reads the copy of the loaded files, which another thread writes.
const SOON: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(300);
const STACK: usize = 128 * 1024;
const MAX_OUTPUT: usize = 64 * 1024;

/// An inspection that has found no fault.
struct Clean {
    at: Instant,
    changes: Vec<Option<(i64, i64)>>,
}

pub(super) struct Inspector {
    due: Instant,
    /// The next inspection must not be skipped.
    is_needed: bool,
    /// Those whose UUIDs the core needs.
    devices: Vec<String>,
    thread: Option<JoinHandle<Option<Clean>>>,
}

impl Inspector {
    pub fn new() -> Self {
        Self {
            due: Instant::NEVER,
            is_needed: true,
            devices: Vec::new(),
            thread: None,
        }
    }

    pub fn deadline(&self) -> Instant {
        self.due
    }

    pub fn run_now(&mut self) {
        (self.due, self.is_needed) = (ha_sys::now(), true);
    }

    pub fn run_soon(&mut self) {
        (self.due, self.is_needed) = (ha_sys::now() + SOON, true);
    }

    pub fn identify(&mut self, devices: Vec<String>) {
        self.devices = devices;
        self.run_now();
    }

    pub fn tick(&mut self, cf: &HaCf, me: &NodeName, children: &Children) {
        if ha_sys::now() < self.due {
            return;
        }
        if self.thread.as_ref().is_some_and(|thread| !thread.is_finished()) {
            return self.run_soon();
        }
        self.due = ha_sys::now() + EVERY;
        if let Some(core) = children.link_to_core() {
            let env = environment::script_env(cf, me);
            let builder = Builder::new().name("inspector".to_owned()).stack_size(STACK);
            let previous = self.thread.take().and_then(|thread| thread.join().ok()?);
            let is_needed = std::mem::take(&mut self.is_needed);
            let previous = if is_needed { None } else { previous };
            let devices = self.devices.clone();
            self.thread = builder.spawn(move || inspect(env, &devices, core, previous)).ok();
        }
    }
}

fn add_tree(path: PathBuf, depth: u32, all: &mut Vec<PathBuf>) {
    if depth > 0 && path.is_dir() {
        for entry in path.read_dir().into_iter().flatten().flatten() {
            add_tree(entry.path(), depth - 1, all);
        }
    }
    all.push(path);
}

/// When the files and directories that an inspection reads were last changed.
fn changes() -> Vec<Option<(i64, i64)>> {
    let mut all = Vec::from(DIRECTORIES.map(PathBuf::from));
    add_tree(paths::config(), DEPTH, &mut all);
    add_tree(paths::init_d(), 1, &mut all);
    add_tree(Path::new(environment::OCF_ROOT).join("resource.d"), 1, &mut all);
    all.push(paths::crm_agents());
    let changed = |path: &Path| path.metadata().ok().map(|about| (about.ctime(), about.ctime_nsec()));
    all.iter().map(|path| changed(path)).collect()
}

/// Without a result, the core keeps the previous one.
fn inspect(env: Vec<(String, String)>, devices: &[String], mut core: End, previous: Option<Clean>) -> Option<Clean> {
    process::normal_priority();
    let at = ha_sys::now();
    let changes = changes();
    if let Some(previous) = previous.filter(|old| old.changes == changes && at < old.at + WHILE_UNCHANGED) {
        return Some(previous);
    }
    let identify = devices.iter().map(|device| format!("--identify={device}"));
    let outcome = run_program(Program {
        title: "inspection".to_owned(),
        path: paths::command("heartbeat"),
        args: std::iter::once("--inspect".to_owned()).chain(identify).collect(),
        env,
        limit: TIMEOUT,
        quiet: true,
        keep: MAX_OUTPUT,
        ..Program::default()
    });
    let inspection = Inspection::from_json(&Json::parse(&outcome.output).ok()?);
    // No change of a directory shows what has happened on a disk, or beneath a mirror.
    let is_clean = inspection.faults.is_empty()
        && inspection.unmirrored.is_empty()
        && inspection.uuids.iter().all(|found| !found.uuid.is_empty())
        && mirrors::mount_points().is_empty();
    core.send(ToCore::Inspected { inspection }.encode(), None);
    is_clean.then_some(Clean { at, changes })
}
