//! Starts scripts and other programs, reads their output and enforces their timeouts.

use super::find::{NoScript, find};
use super::left::Notes;
use super::ocf;
use super::output::Output;
use super::time_limit::{TERM_TO_KILL, TimeLimit};
use crate::job::{Command, Exit, Outcome, Verb};
use crate::status::says_unknown;
use ha_base::ids::{JobId, ResourceName};
use ha_base::secret;
use ha_base::time::{Duration, Instant};
use ha_sys::child::{self, Child};
use ha_sys::fifo;
use ha_sys::patience;
use ha_sys::poll::{Want, wait};
use std::io;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::path::PathBuf;

/// The delay before retrying a program that could not start for lack of processes, memory or descriptors.
pub const START_AGAIN: Duration = Duration::from_millis(200);
/// The first delay before repeating a `status` that could not tell the state. It then grows, because the script may be asking
/// a server that limits the rate.
const ASK_AGAIN: Duration = Duration::from_millis(500);
/// After this time, the master reports to its core that a script cannot be started. Another node may then take the
/// group, and the status shows the problem. A stop is requested again.
const SCRIPT_STARTS_WITHIN: Duration = Duration::from_secs(10);
/// The limit on services that still hold their start script's output open. Each uses a descriptor.
const MOST_TAILS: usize = 64;

/// A program that has ended.
#[derive(Debug)]
pub struct Ended {
    pub job: JobId,
    /// [`Program::title`]
    pub title: String,
    pub outcome: Outcome,
    /// False after [`Jobs::disown`].
    pub wanted: bool,
}

/// A program to run. Its environment, input and arguments may hold secrets and are never logged. The exception is the
/// arguments of a [`Task`], which identify its resource.
#[derive(Default)]
pub struct Program {
    /// The prefix of each log line.
    pub title: String,
    pub path: PathBuf,
    /// Its name in the log, if `path` is only a wrapper.
    pub name: Option<String>,
    pub args: Vec<String>,
    pub env: Vec<(String, String)>,
    pub input: Option<Vec<u8>>,
    /// Strings to mask in the output.
    pub secrets: Vec<String>,
    /// The timeout, after which the process group gets SIGTERM and later SIGKILL.
    pub limit: Duration,
    /// How long to retry the start while processes, memory or descriptors are exhausted. `None` means half the timeout.
    pub start_within: Option<Duration>,
    /// For frequent checks: log the output and exit code at debug level.
    pub quiet: bool,
    /// The resource and action, by which a successor process identifies the program.
    pub task: Option<Task>,
    /// It is a `status` action, which is run again while it cannot tell the state and there is time left.
    pub repeats_unknown: bool,
    /// Bytes of output to keep, if more than the default.
    pub keep: usize,
}

/// A program's resource and action, as recorded in [`Notes`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Task {
    pub resource: ResourceName,
    pub verb: String,
}

impl Program {
    /// The command as the log shows it.
    fn called(&self) -> String {
        let name = self.name.clone().unwrap_or_else(|| self.path.display().to_string());
        match self.task {
            Some(_) => format!("{name} {}", secret::scrub(&self.args.join(" "))),
            None => name,
        }
    }
}

impl std::fmt::Debug for Program {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Program")
            .field(&self.title)
            .field(&self.called())
            .finish()
    }
}

/// A program that could not be started yet.
#[derive(Debug)]
struct Pending {
    job: JobId,
    program: Program,
    /// When it was requested.
    since: Instant,
    next_try: Instant,
}

#[derive(Debug)]
struct Job {
    job: JobId,
    program: Program,
    child: Child,
    output: Output,
    began: Instant,
    limit: TimeLimit,
    /// The note that marks it as running.
    note: Option<PathBuf>,
    wanted: bool,
}

/// The running scripts.
#[derive(Debug)]
pub struct Jobs {
    places: Vec<PathBuf>,
    env: Vec<(String, String)>,
    /// [`Program::repeats_unknown`] for the `status` of resource scripts.
    repeats_unknown: bool,
    notes: Option<Notes>,
    /// The number of notes written so far.
    noted: u64,
    running: Vec<Job>,
    pending: Vec<Pending>,
    /// Could not be started; reported at the next `tick`.
    stillborn: Vec<Ended>,
    /// Abandoned processes that are stuck in the kernel.
    stuck: Vec<Child>,
    /// Output that a service still holds open after its script has exited. Closing our end would kill the service with
    /// SIGPIPE on its next write, so the output is logged for as long as it stays open.
    tails: Vec<Output>,
}

impl Jobs {
    /// `places` is the script search path, and `env` the complete environment of scripts.
    pub fn new(places: Vec<PathBuf>, env: Vec<(String, String)>) -> Self {
        Self {
            places,
            env,
            repeats_unknown: false,
            notes: None,
            noted: 0,
            running: Vec::new(),
            pending: Vec::new(),
            stillborn: Vec::new(),
            stuck: Vec::new(),
            tails: Vec::new(),
        }
    }

    /// For a caller that would repair a resource whose state is unknown.
    #[must_use]
    pub fn repeating_unknown(mut self) -> Self {
        self.repeats_unknown = true;
        self
    }

    /// Makes scripts write notes, so that a successor process can find them.
    pub fn note_in(&mut self, notes: Notes) {
        self.notes = Some(notes);
    }

    /// Continues reading the output of a script or service, inherited from a previous process.
    pub fn read_on(&mut self, now: Instant, title: String, pipe: OwnedFd) {
        self.tails.push(Output::new(now, pipe, title, log::Level::Info));
    }

    /// Like [`Self::read_on`], for the FIFOs found by [`Notes::outputs`].
    pub fn read_on_through(&mut self, now: Instant, fifos: Vec<(String, PathBuf)>) {
        for (title, path) in fifos {
            match fifo::open_fifo(&path, fifo::Access::Read) {
                Ok((pipe, _)) if self.tails.len() < MOST_TAILS => {
                    self.tails
                        .push(Output::new(now, pipe, title, log::Level::Info).through(Some(path)));
                }
                Ok(_) | Err(_) => drop(std::fs::remove_file(&path)),
            }
        }
    }

    /// Titles and descriptors of all output that is being read.
    pub fn outputs(&self) -> impl Iterator<Item = (&str, BorrowedFd<'_>)> {
        let running = self.running.iter().map(|j| &j.output);
        running.chain(&self.tails).filter_map(|o| Some((o.title(), o.fd()?)))
    }

    /// The output of the most recently started script that is still running.
    pub fn newest_output(&self) -> Option<(&str, BorrowedFd<'_>)> {
        let output = &self.running.last()?.output;
        Some((output.title(), output.fd()?))
    }

    /// Disowns the running scripts. Their results are reported as not wanted.
    pub fn disown(&mut self) {
        for job in &mut self.running {
            job.wanted = false;
        }
        // Scripts that have not started yet are cancelled.
        for Pending { job, program, .. } in std::mem::take(&mut self.pending) {
            let why = "it was cancelled".to_owned();
            self.not_run(program.title, job, Exit::NotStarted(why));
        }
        for ended in &mut self.stillborn {
            ended.wanted = false;
        }
    }

    /// The resources whose disowned scripts are still running.
    pub fn disowned(&self) -> impl Iterator<Item = &ResourceName> {
        let running = self.running.iter().filter(|j| !j.wanted);
        running.filter_map(|j| Some(&j.program.task.as_ref()?.resource))
    }

    /// Sets the environment of scripts started from now on.
    pub fn set_env(&mut self, env: Vec<(String, String)>) {
        self.env = env;
    }

    /// Starts a resource script. If it cannot be started at all, the next `tick` reports the failure.
    pub fn start(&mut self, now: Instant, job: JobId, command: Command) {
        let Command {
            mut resource,
            verb,
            limit,
            ..
        } = command;
        let title = format!("resource {} {}", resource.name, verb.as_str());
        let title = secret::hide(&title).into_owned();
        let path = match find(&self.places, &resource.script) {
            Ok(path) => path,
            Err(NoScript::Missing(why)) => {
                // The status has the failure of the resource.
                log::error!(target: ha_base::problem::IN_STATE, "{title}: {why}");
                return self.not_run(title, job, Exit::CannotRun(why));
            }
            Err(NoScript::Unknown(why)) => return self.not_started(title, job, Exit::NotStarted(why)),
        };
        let limit = ocf::limit(&resource, verb, &self.env).unwrap_or(limit);
        let taken = ocf::take_secrets(&mut resource);
        let mut secrets = secret::values(&resource.args.join(" "));
        secrets.extend(taken.iter().flat_map(|(name, value)| secret::of_parameter(name, value)));
        let mut env = self.env.clone();
        env.extend(taken);
        let mut args = resource.args;
        args.push(verb.as_str().to_owned());
        let program = Program {
            title,
            path,
            args,
            env,
            secrets,
            limit,
            start_within: Some(SCRIPT_STARTS_WITHIN),
            quiet: verb == Verb::Status,
            repeats_unknown: self.repeats_unknown && verb == Verb::Status,
            task: Some(Task {
                resource: resource.name,
                verb: verb.as_str().to_owned(),
            }),
            ..Program::default()
        };
        self.start_program(now, job, program);
    }

    fn not_started(&mut self, title: String, job: JobId, exit: Exit) {
        if let Exit::CannotRun(why) | Exit::NotStarted(why) = &exit {
            log::error!("{title}: {why}");
        }
        self.not_run(title, job, exit);
    }

    fn not_run(&mut self, title: String, job: JobId, exit: Exit) {
        self.stillborn.push(Ended {
            job,
            title,
            outcome: Outcome {
                exit,
                output: String::new(),
                took: Duration::ZERO,
            },
            wanted: true,
        });
    }

    /// Starts an arbitrary program, supervised like a script.
    pub fn start_program(&mut self, now: Instant, job: JobId, program: Program) {
        self.try_to_start(
            now,
            Pending {
                job,
                program,
                since: now,
                next_try: now,
            },
        );
    }

    fn try_to_start(&mut self, now: Instant, mut pending: Pending) {
        let Pending {
            job,
            ref program,
            since,
            ..
        } = pending;
        let left = (since + program.limit) - now;
        let noted = self.notes.as_ref().zip(program.task.as_ref());
        let place = noted.map(|(notes, _)| notes.path(self.noted));
        let fifo = noted.and_then(|(notes, task)| notes.output(self.noted, task));
        let note = noted
            .zip(place.as_ref())
            .and_then(|((notes, task), place)| notes.of(place, task, left));
        self.noted += 1;
        let Program { path, args, env, .. } = program;
        secret::learn(program.secrets.iter().cloned().chain(secret::values(&args.join(" "))));
        let input = program.input.as_deref();
        let title = &program.title;
        let mut env = env.clone();
        env.retain(|(name, _)| name != patience::TIMEOUT);
        env.push((patience::TIMEOUT.to_owned(), left.as_millis().to_string()));
        match child::spawn_into(path, args, &env, input, note.as_ref(), fifo.as_deref()) {
            Ok((child, pipe)) => {
                log::debug!("{title}: running {} [pid {}]", program.called(), child.pid());
                let program = pending.program;
                self.running.push(Job {
                    job,
                    output: Output::new(now, pipe, program.title.clone(), level(program.quiet))
                        .hiding(program.secrets.clone())
                        .keeping(program.keep)
                        .through(fifo),
                    child,
                    began: since,
                    limit: TimeLimit::new(since, program.limit),
                    program,
                    note: place,
                    wanted: true,
                });
            }
            Err(e) => {
                if let Some(fifo) = fifo {
                    let _ = std::fs::remove_file(fifo);
                }
                let why = format!("{}: {e}", path.display());
                let patience = program.start_within.unwrap_or(program.limit / 2).min(program.limit);
                if is_permanent(&e) {
                    self.not_started(pending.program.title, job, Exit::CannotRun(why));
                } else if now >= since + patience {
                    let why = format!("{why} (tried for {} s)", patience.as_secs());
                    self.not_started(pending.program.title, job, Exit::NotStarted(why));
                } else {
                    if now == since {
                        log::warn!("{title} cannot be started yet, retrying: {why}");
                    }
                    pending.next_try = (now + START_AGAIN).min(since + patience);
                    self.pending.push(pending);
                }
            }
        }
    }

    /// Ends a running script as if it had timed out, with hardly any time to clean up.
    pub fn abort(&mut self, now: Instant, job: JobId) {
        for running in self.running.iter_mut().filter(|j| j.wanted && j.job == job) {
            running.limit = TimeLimit::end(now, &running.child, Duration::from_millis(100));
        }
    }

    /// Sends SIGTERM to a running program, as its timeout would. Returns false if there is none.
    pub fn terminate(&mut self, now: Instant, job: JobId) -> bool {
        self.pending.retain(|p| p.job != job);
        for running in self.running.iter_mut().filter(|j| j.job == job) {
            running.limit = TimeLimit::end(now, &running.child, TERM_TO_KILL);
        }
        self.running.iter().any(|j| j.job == job)
    }

    /// The descriptors to poll.
    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        let ends = self.running.iter().map(|j| j.child.fd());
        let outputs = self.running.iter().filter_map(|j| j.output.fd());
        let stuck = self.stuck.iter().map(Child::fd);
        let tails = self.tails.iter().filter_map(Output::fd);
        ends.chain(outputs).chain(stuck).chain(tails).collect()
    }

    /// Reads output, sends due signals and reports finished jobs. Never blocks. Call it whenever a descriptor is
    /// readable, after SIGCHLD, and at `deadline()`.
    pub fn tick(&mut self, now: Instant) -> Vec<Ended> {
        for pending in self.pending.extract_if(.., |p| now >= p.next_try).collect::<Vec<_>>() {
            self.try_to_start(now, pending);
        }
        let mut ended = std::mem::take(&mut self.stillborn);
        let mut i = 0;
        while i < self.running.len() {
            match self.running[i].turn(now) {
                Some(exit) => {
                    let job = self.running.remove(i);
                    ended.extend(self.bury(now, job, exit));
                }
                None => i += 1,
            }
        }
        self.stuck.retain_mut(|child| matches!(child.reap(), Ok(None)));
        for tail in &mut self.tails {
            tail.read(now);
        }
        self.tails.retain(|tail| !tail.is_closed());
        ended
    }

    /// When `tick` is due even if no descriptor is ready.
    pub fn deadline(&self) -> Instant {
        if !self.stillborn.is_empty() {
            return Instant::from_millis(0);
        }
        let due = self.running.iter().map(|j| j.limit.deadline());
        let tries = self.pending.iter().map(|p| p.next_try);
        due.chain(tries).min().unwrap_or(Instant::NEVER)
    }

    /// The number of abandoned scripts that are still stuck in the kernel.
    pub fn stuck(&self) -> usize {
        self.stuck.len()
    }

    /// The number of requested scripts whose result has not been reported yet.
    pub fn running(&self) -> usize {
        self.running.len() + self.pending.len() + self.stillborn.len()
    }

    /// Returns `None` if the program will be run again.
    fn bury(&mut self, now: Instant, mut job: Job, exit: Exit) -> Option<Ended> {
        let outcome = Outcome {
            exit,
            output: job.output.finish(now),
            took: now - job.began,
        };
        job.tell(&outcome);
        if matches!(job.child.reap(), Ok(None)) {
            self.stuck.push(job.child);
        }
        let title = job.output.title().to_owned();
        if !job.output.is_closed() {
            if self.tails.len() == MOST_TAILS {
                let mut oldest = self.tails.remove(0);
                oldest.close();
                log::warn!(
                    "{}: no longer reading its output, because too many pipes are open; \
                     redirect the output of background processes",
                    oldest.title()
                );
            }
            self.tails.push(job.output);
        }
        if let Some(note) = &job.note {
            let _ = std::fs::remove_file(note);
        }
        let is_unknown = matches!(outcome.exit, Exit::Code(code) if says_unknown(code, &outcome.output));
        let spare = (job.limit.deadline() - now).saturating_sub(ASK_AGAIN * 2);
        let next_try = now + (now - job.began).min(spare).max(ASK_AGAIN);
        let has_time = !job.limit.is_reached() && !spare.is_zero();
        if job.program.repeats_unknown && is_unknown && job.wanted && has_time {
            self.pending.push(Pending {
                job: job.job,
                program: job.program,
                since: job.began,
                next_try,
            });
            return None;
        }
        Some(Ended {
            job: job.job,
            title,
            outcome,
            wanted: job.wanted,
        })
    }
}

impl Job {
    /// Reads output and enforces the timeout. Returns the result once the script has finished.
    fn turn(&mut self, now: Instant) -> Option<Exit> {
        self.output.read(now);
        if self.child.has_ended() {
            // All output written before the exit is now in the pipe.
            self.output.read(now);
            let late = self.limit.is_reached();
            if late {
                // Kill children that survived SIGTERM. The pid cannot be reused until it is reaped below.
                self.child.kill();
            }
            return Some(match self.child.reap() {
                Ok(_) if late => Exit::TimedOut,
                Ok(Some(child::Ended::Code(code))) => Exit::Code(code),
                Ok(Some(child::Ended::Signal(signal))) => Exit::Signal(signal),
                Ok(None) => return None,
                Err(e) => {
                    log::error!("{}: its exit code was lost: {e}", self.output.title());
                    Exit::Signal(0)
                }
            });
        }
        let given_up = self.limit.enforce(now, self.output.title(), &self.child);
        given_up.then_some(Exit::TimedOut)
    }

    /// Logs one line per script, with its command, result and duration.
    fn tell(&self, outcome: &Outcome) {
        let (called, took) = (self.program.called(), outcome.took.as_secs_f32());
        let title = self.output.title();
        if self.limit.is_cancelled() {
            return log::info!("{title}: {called}: cancelled after {took:.3} s");
        }
        let level = match &outcome.exit {
            Exit::Code(0) => level(self.program.quiet),
            // "not running" is a result, not a failure.
            Exit::Code(_) if self.program.quiet => level(true),
            Exit::Code(_) | Exit::Signal(_) => log::Level::Warn,
            Exit::TimedOut | Exit::CannotRun(_) | Exit::NotStarted(_) => log::Level::Error,
        };
        match &outcome.exit {
            Exit::Code(code) => log::log!(level, "{title}: {called}: exit code {code} after {took:.3} s"),
            Exit::Signal(n) => log::log!(level, "{title}: {called}: killed by signal {n} after {took:.3} s"),
            Exit::TimedOut => log::log!(level, "{title}: {called}: timed out after {took:.3} s"),
            Exit::CannotRun(why) | Exit::NotStarted(why) => log::log!(level, "{title}: {called}: {why}"),
        }
    }
}

/// Whether the error is permanent: the program is missing or not executable. All other errors may be transient.
fn is_permanent(error: &io::Error) -> bool {
    use io::ErrorKind as Kind;
    matches!(
        error.kind(),
        Kind::NotFound
            | Kind::PermissionDenied
            | Kind::NotADirectory
            | Kind::IsADirectory
            | Kind::InvalidInput
            | Kind::InvalidFilename
            | Kind::ArgumentListTooLong
            | Kind::Unsupported
    )
}

/// The log level of a program's output and of a successful exit.
fn level(quiet: bool) -> log::Level {
    if quiet { log::Level::Debug } else { log::Level::Info }
}

/// Runs one script and waits for it. For commands only, never for the daemon.
pub fn run_to_end(jobs: &mut Jobs, command: Command) -> Outcome {
    jobs.start(ha_sys::now(), JobId(0), command);
    wait_for_end(jobs)
}

/// Like [`run_to_end`], for an arbitrary program.
pub fn run_program(program: Program) -> Outcome {
    let mut jobs = Jobs::new(Vec::new(), Vec::new());
    jobs.start_program(ha_sys::now(), JobId(0), program);
    wait_for_end(&mut jobs)
}

fn wait_for_end(jobs: &mut Jobs) -> Outcome {
    loop {
        let wants: Vec<Want<'_>> = jobs.fds().into_iter().map(Want::read).collect();
        if let Err(e) = wait(&wants, jobs.deadline()) {
            log::error!("error waiting for a script: {e}");
        }
        if let Some(ended) = jobs.tick(ha_sys::now()).pop() {
            return ended.outcome;
        }
    }
}
