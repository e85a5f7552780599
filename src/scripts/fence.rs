//! Queries, checks and operates STONITH devices, each by its own calling convention. Calls run as jobs with a timeout,
//! like all scripts.
//!
//! * `external/NAME`: a cluster-glue plugin, called as `PLUGIN VERB [NODE]` with the parameters in its environment,
//!   after `getconfignames` has supplied their names;
//! * `fence_NAME`: a fence-agents agent, which reads `NAME=VALUE` lines from standard input;
//! * `meatware`: a human operator; this module only reads the file of node names;
//! * `null`: like `meatware`, but a reset succeeds without doing anything (for tests).
//!
//! A [`FenceVerb::Hosts`] request that names a node yields that node if the device controls it, and nothing otherwise.
//!
//! Parameters are never logged, and passwords are masked in the programs' output.

pub mod contract;

use self::contract::{HostCheck, Metadata, Pairs, Parameters};
use super::environment::SAFE_PATH;
use super::runner::{Jobs, Program};
use crate::job::{Exit, FenceCommand, FenceVerb, Outcome};
use crate::status::is_starved;
use ha_base::ids::JobId;
use ha_base::paths;
use ha_base::secret::is_secret;
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::fencing::{agent_parameters, external_parameters, people, plugs};
use ha_conf::{FenceDevice, FenceKind, FenceParameters, saved};
use std::io::Read;
use std::os::fd::BorrowedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The directory of the shell functions that cluster-glue plugins use.
const GLUE: &str = "/usr/share/cluster-glue";
/// At most this much of a parameter file is read. It also fits in a pipe.
const LONGEST_FILE: u64 = 32 * 1024;

/// After this time the agent is assumed to be a typical one, so that slow metadata does not delay a reset.
const METADATA_WITHIN: Duration = Duration::from_secs(5);
/// Limits metadata and host lists.
const LONGEST_OUTPUT: usize = 128 * 1024;

struct Ask {
    job: JobId,
    device: FenceDevice,
    command: FenceCommand,
    stage: Stage,
}

enum Stage {
    /// A plugin is asked for the names of its parameters, or an agent for its metadata.
    Describing,
    /// The result is the result of the request.
    Acting,
    /// The output lists the device's hosts. The request asks whether one node is among them.
    Listing(Pairs),
    /// The agent is asked for the power status of one node.
    Probing,
}

/// The stage may contain passwords.
impl std::fmt::Debug for Ask {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Ask").field(&self.command).finish_non_exhaustive()
    }
}

/// The device requests in progress.
#[derive(Debug)]
pub struct Fences {
    jobs: Jobs,
    env: Pairs,
    asks: Map<JobId, Ask>,
    /// Keyed by agent name.
    metadata: Map<String, Metadata>,
    /// Internal job ids, because one request may run two programs.
    next: u64,
    /// Requests that finished without running a program.
    ended: Vec<(JobId, Outcome)>,
}

/// Keeps a plugin's warnings out of its list of parameter names. They are shown only if the plugin fails.
const NAMES_ONLY: &str =
    "{ said=$(\"$0\" \"$@\" 2>&1 >&3 3>&-); code=$?; } 3>&1; [ \"$code\" -eq 0 ] || echo \"$said\"; exit \"$code\"";

/// The parameter that tells fence_scsi which program lists the nodes.
const NODE_LIST: &str = "corosync_cmap_path";

impl Fences {
    /// `env` is the environment of resource scripts.
    pub fn new(env: Pairs) -> Self {
        Self {
            jobs: Jobs::new(Vec::new(), Vec::new()),
            env,
            asks: Map::new(),
            metadata: Map::new(),
            next: 0,
            ended: Vec::new(),
        }
    }

    pub fn set_env(&mut self, env: Pairs) {
        self.env = env;
    }

    /// Ends the program of a request, which then fails.
    pub fn abort(&mut self, now: Instant, job: JobId) {
        let Some((&number, _)) = self.asks.iter().find(|(_, ask)| ask.job == job) else {
            return;
        };
        self.asks.remove(&number);
        self.jobs.terminate(now, number);
        self.jobs.abort(now, number);
        self.end(job, Err("it was cancelled".to_owned()));
    }

    /// Ends and discards all requests, because no process is left that could cancel them.
    pub fn forget(&mut self, now: Instant) {
        let jobs: Vec<JobId> = self.asks.values().map(|ask| ask.job).collect();
        for job in jobs {
            self.abort(now, job);
        }
        self.ended.clear();
    }

    /// Starts a request from the core on one of `devices`.
    pub fn order(&mut self, now: Instant, devices: &[FenceDevice], job: JobId, command: FenceCommand) {
        let device = devices.get(command.device).filter(|d| d.title() == command.title);
        let Some(device) = device.cloned() else {
            return self.end(job, Err("ha.cf has changed".to_owned()));
        };
        let ask = Ask {
            job,
            device,
            command,
            stage: Stage::Describing,
        };
        match &ask.device.kind {
            FenceKind::External(_) => self.run(now, ask, "getconfignames", Vec::new()),
            FenceKind::Agent(name) => {
                let known = self.metadata.get(name).cloned();
                self.agent(now, ask, known);
            }
            FenceKind::Meatware | FenceKind::Null => {
                let is_query = ask.command.verb == FenceVerb::Hosts;
                if let Some(node) = ask.command.node.as_ref().filter(|_| !is_query) {
                    log::warn!("Host null-reset: {node} (STONITH device null does not reset anything; for tests only)");
                }
                let hosts = match &ask.device.parameters {
                    FenceParameters::Pairs(_) => Ok(ask.device.hosts().unwrap_or_default()),
                    FenceParameters::Words(_) | FenceParameters::File(_) => {
                        parameters(&ask.device).map(|text| people(&text))
                    }
                };
                // In the CIB, such a device without a host list controls every node.
                let asked = ask.command.node.iter().map(ToString::to_string);
                let or_asked = |hosts: Vec<String>| if hosts.is_empty() { asked.collect() } else { hosts };
                self.end(job, hosts.map(|hosts| or_asked(hosts).join("\n")));
            }
        }
    }

    /// Ends a request that needs no program.
    fn end(&mut self, job: JobId, result: Result<String, String>) {
        let (exit, output) = match result {
            Ok(output) => (Exit::Code(0), output),
            Err(why) => (Exit::CannotRun(why), String::new()),
        };
        let took = Duration::ZERO;
        self.ended.push((job, Outcome { exit, output, took }));
    }

    fn run(&mut self, now: Instant, ask: Ask, verb: &str, parameters: Pairs) {
        let path = match program(&ask.device.kind) {
            Ok(path) => path,
            Err(why) => return self.end(ask.job, Err(why)),
        };
        let secrets = secrets(&parameters);
        let mut env: Map<String, String> = self.env.iter().cloned().collect();
        env.insert("PATH".to_owned(), format!("{SAFE_PATH}:{GLUE}"));
        env.insert("HA_LOGTAG".to_owned(), format!("stonith: {}", ask.device.name()));
        let parameters = Parameters(&parameters);
        env.extend(parameters.own().cloned());
        let node = ask.command.node.as_ref().filter(|_| matches!(ask.stage, Stage::Acting));
        let mut args = vec![verb.to_owned()];
        args.extend(node.map(ToString::to_string));
        let title = format!("STONITH {} {verb}", ask.device.title());
        let mut path = path;
        if verb == "getconfignames" {
            let plugin = path.display().to_string();
            args.splice(..0, ["-c".to_owned(), NAMES_ONLY.to_owned(), plugin]);
            path = PathBuf::from("/bin/sh");
        }
        let program = Program {
            title,
            path,
            args,
            env: env.into_iter().collect(),
            secrets,
            limit: ask.command.limit,
            // The core logs failures.
            quiet: true,
            ..Program::default()
        };
        self.start(now, ask, program);
    }

    /// Runs an agent. If `metadata` is `None`, fetches the metadata first.
    fn agent(&mut self, now: Instant, mut ask: Ask, metadata: Option<Metadata>) {
        let (pairs, from_cib) = match &ask.device.parameters {
            FenceParameters::Pairs(pairs) => (Ok(pairs.clone()), true),
            FenceParameters::Words(_) | FenceParameters::File(_) => {
                (parameters(&ask.device).and_then(|text| agent_parameters(&text)), false)
            }
        };
        let pairs = match pairs {
            Ok(pairs) => pairs,
            Err(why) => return self.end(ask.job, Err(why)),
        };
        let (parameters, verb) = (Parameters(&pairs), ask.command.verb);
        let node = ask.command.node.as_ref().map(ToString::to_string);
        match &node {
            None if verb == FenceVerb::Hosts => {
                let names = |hosts: Vec<(String, _)>| hosts.into_iter().map(|(host, _)| host + "\n").collect();
                return self.end(ask.job, plugs(&pairs).map(names));
            }
            Some(node) if parameters.is_for(node, true) == Some(false) => {
                return self.end(ask.job, Err(format!("the device does not list {node} among its hosts")));
            }
            None | Some(_) => {}
        }
        let path = match program(&ask.device.kind) {
            Ok(path) => path,
            Err(why) => return self.end(ask.job, Err(why)),
        };
        let mut program = Program {
            path,
            env: self.env.clone(),
            secrets: secrets(&pairs),
            limit: ask.command.limit,
            quiet: true,
            ..Program::default()
        };
        let Some(metadata) = metadata else {
            program.title = format!("STONITH {} metadata", ask.device.title());
            program.input = Some(b"action=metadata\n".to_vec());
            // The agent is given no parameters, and masking would corrupt the document.
            (program.secrets, program.keep) = (Vec::new(), LONGEST_OUTPUT);
            if verb != FenceVerb::Hosts {
                program.limit = program.limit.min(METADATA_WITHIN);
            }
            return self.start(now, ask, program);
        };
        let (mut action, mut target) = (parameters.action(&metadata, verb, from_cib), node.as_deref());
        ask.stage = Stage::Acting;
        if let Some(node) = target.filter(|_| verb == FenceVerb::Hosts) {
            match parameters.host_check(&metadata, node) {
                HostCheck::Known(hosts) => return self.end(ask.job, Ok(hosts.join("\n"))),
                HostCheck::Unknown => {
                    let why = "the agent cannot report which node it controls; set pcmk_host_list or pcmk_host_map";
                    return self.end(ask.job, Err(why.to_owned()));
                }
                HostCheck::List => {
                    (ask.stage, target, program.keep) = (Stage::Listing(pairs.clone()), None, LONGEST_OUTPUT)
                }
                HostCheck::Status => (ask.stage, action) = (Stage::Probing, "status"),
            }
        }
        program.title = format!("STONITH {} {action}", ask.device.title());
        let mut input = parameters.agent_input(&metadata, action, target);
        if metadata.has_parameter(NODE_LIST) && parameters.get(NODE_LIST).is_none() {
            let ours = Some(paths::lib().join("corosync-cmapctl")).filter(|path| path.exists());
            input.extend(ours.map(|path| format!("{NODE_LIST}={}\n", path.display())));
        }
        program.input = Some(input.into_bytes());
        self.start(now, ask, program);
    }

    fn start(&mut self, now: Instant, ask: Ask, mut program: Program) {
        if let (Stage::Listing(pairs), Some(node)) = (&ask.stage, &ask.command.node) {
            // Masking a password that is part of the node's name would hide the node.
            let name = Parameters(pairs).name_of(node.as_str()).to_ascii_lowercase();
            program
                .secrets
                .retain(|secret| !name.contains(&secret.to_ascii_lowercase()));
        }
        self.next += 1;
        let number = JobId(self.next);
        self.asks.insert(number, ask);
        self.jobs.start_program(now, number, program);
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        self.jobs.fds()
    }

    /// Like `Jobs::tick`, but with the core's job ids.
    pub fn tick(&mut self, now: Instant) -> Vec<(JobId, Outcome)> {
        for ended in self.jobs.tick(now) {
            let Some(ask) = self.asks.remove(&ended.job) else {
                continue;
            };
            let outcome = believed(ended.outcome);
            let good = outcome.exit == Exit::Code(0);
            let node = ask.command.node.as_ref().map_or("", |node| node.as_str());
            let answer = |controls: bool| Ok(if controls { node } else { "" }.to_owned());
            match (&ask.stage, &ask.device.kind) {
                (Stage::Describing, FenceKind::Agent(name)) => {
                    let metadata = Metadata::parse(&outcome.output);
                    if good && !metadata.is_garbled {
                        self.metadata.insert(name.clone(), metadata.clone());
                    }
                    // Only the metadata can tell whether an agent is bound to one machine.
                    let is_missing = !matches!(outcome.exit, Exit::Code(_)) && ask.command.verb == FenceVerb::Hosts;
                    match is_missing {
                        true => self.ended.push((ask.job, outcome)),
                        false => self.agent(now, ask, Some(metadata)),
                    }
                }
                (Stage::Describing, _) if good => self.named(now, ask, &outcome.output),
                (Stage::Listing(pairs), _) if good => {
                    self.end(ask.job, answer(Parameters(pairs).is_listed_in(&outcome.output, node)));
                }
                // 2 means that the node is switched off.
                (Stage::Probing, _) if matches!(outcome.exit, Exit::Code(0 | 2)) => self.end(ask.job, answer(true)),
                _ => {
                    // A status check repeats, so only its caller knows whether the failure is new.
                    if !good && ask.command.verb != FenceVerb::Status {
                        crate::job::log_output(&ended.title, &outcome.output);
                    }
                    self.ended.push((ask.job, outcome));
                }
            }
        }
        std::mem::take(&mut self.ended)
    }

    /// Continues after a plugin has listed its parameter names.
    fn named(&mut self, now: Instant, mut ask: Ask, names: &str) {
        let names: Vec<&str> = names.split_ascii_whitespace().collect();
        let given = match &ask.device.parameters {
            // `names` are only the required parameters.
            FenceParameters::Pairs(pairs) => Ok(pairs.clone()),
            FenceParameters::Words(_) | FenceParameters::File(_) => {
                parameters(&ask.device).and_then(|text| external_parameters(&names, &text))
            }
        };
        match given {
            Ok(parameters) => {
                let verb = Parameters(&parameters).plugin_verb(ask.command.verb);
                ask.stage = match (ask.command.verb, &ask.command.node) {
                    (FenceVerb::Hosts, Some(_)) => Stage::Listing(parameters.clone()),
                    _ => Stage::Acting,
                };
                self.run(now, ask, verb, parameters);
            }
            Err(why) => self.end(ask.job, Err(why)),
        }
    }

    pub fn deadline(&self) -> Instant {
        if self.ended.is_empty() {
            self.jobs.deadline()
        } else {
            Instant::from_millis(0)
        }
    }
}

/// Overrides a successful exit status if the plugin's commands could not run, because it has then reset nothing.
fn believed(mut outcome: Outcome) -> Outcome {
    if outcome.exit == Exit::Code(0) && is_starved(&outcome.output) {
        let why = "it reported success, but its commands ran out of processes, memory or file descriptors";
        outcome.exit = Exit::NotStarted(why.to_owned());
    }
    outcome
}

fn secrets(parameters: &Pairs) -> Vec<String> {
    let secret = parameters.iter().filter(|(name, _)| is_secret(name));
    secret.map(|(_, value)| value.clone()).collect()
}

/// The unparsed text of the parameters.
fn parameters(device: &FenceDevice) -> Result<String, String> {
    match &device.parameters {
        FenceParameters::Words(words) => Ok(words.join(" ")),
        FenceParameters::File(file) => read(file),
        FenceParameters::Pairs(_) => Err("its parameters are not in a file".to_owned()),
    }
}

fn read(file: &Path) -> Result<String, String> {
    let named = |e: std::io::Error| format!("{}: {e}", file.display());
    // Check first, because opening a FIFO would block until it has a writer.
    if !std::fs::metadata(file).map_err(named)?.is_file() {
        return Err(format!("{}: not a regular file", file.display()));
    }
    let mut bytes = Vec::new();
    let handle = std::fs::File::open(file).map_err(named)?;
    handle.take(LONGEST_FILE + 1).read_to_end(&mut bytes).map_err(named)?;
    if bytes.len() as u64 > LONGEST_FILE {
        return Err(format!("{}: larger than {LONGEST_FILE} bytes", file.display()));
    }
    saved::decode_values(&bytes).map_err(|why| format!("{}: {why}", file.display()))
}

/// The path of a device's program, or the reason why it is unusable.
pub fn program(kind: &FenceKind) -> Result<PathBuf, String> {
    let (path, package) = match kind {
        FenceKind::External(name) => (paths::stonith_plugins().join(name), "cluster-glue"),
        FenceKind::Agent(name) => (paths::fence_agents().join(name), "fence-agents"),
        FenceKind::Meatware | FenceKind::Null => return Err("it is not a program".to_owned()),
    };
    let shown = path.display();
    let facts = match std::fs::metadata(&path) {
        Ok(facts) => facts,
        Err(e) if e.kind() == std::io::ErrorKind::NotFound => {
            return Err(format!(
                "{shown} does not exist; install {package}, or use another type"
            ));
        }
        Err(e) => return Err(format!("{shown}: {e}")),
    };
    let mode = facts.permissions().mode();
    if !facts.is_file() || mode & 0o111 == 0 {
        return Err(format!("{shown} is not executable; run chmod 755 {shown}"));
    }
    // cluster-glue also ignores such a plugin.
    if mode & 0o022 != 0 {
        return Err(format!(
            "{shown} is writable by other users, who could become root; run chmod 755 {shown}"
        ));
    }
    Ok(path)
}

/// Detects problems before the device is used: a missing program or file, or invalid parameters.
pub fn fault(device: &FenceDevice) -> Option<String> {
    if !matches!(device.kind, FenceKind::Meatware | FenceKind::Null)
        && let Err(why) = program(&device.kind)
    {
        return Some(why);
    }
    let text = match parameters(device) {
        Ok(text) => text,
        Err(why) => return Some(why),
    };
    match device.kind {
        FenceKind::External(_) => None,
        FenceKind::Agent(_) => agent_parameters(&text).and_then(|p| plugs(&p)).err(),
        FenceKind::Meatware | FenceKind::Null if people(&text).is_empty() => Some("it lists no nodes".to_owned()),
        FenceKind::Meatware | FenceKind::Null => None,
    }
}

/// Whether a node that the device has fenced boots again by itself.
pub fn reboots(device: &FenceDevice) -> bool {
    let switches_off = |pairs: Pairs| Parameters(&pairs).get("action") == Some("off");
    match device.kind {
        FenceKind::External(_) => true,
        FenceKind::Agent(_) => !parameters(device)
            .and_then(|text| agent_parameters(&text))
            .is_ok_and(switches_off),
        FenceKind::Meatware | FenceKind::Null => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_device_that_had_no_process_has_reset_nothing() {
        #[rustfmt::skip]
        let table = [
            (0, "",                                                     true),
            (0, "node2 reset",                                          true),
            (0, "/usr/lib/stonith/plugins/external/x: 9: Cannot fork",  false),
            (1, "",                                                     false),
        ];
        for (code, output, done) in table {
            let outcome = Outcome {
                exit: Exit::Code(code),
                output: output.to_owned(),
                took: Duration::ZERO,
            };
            assert_eq!(believed(outcome).exit == Exit::Code(0), done, "{code} {output:?}");
        }
    }
}
