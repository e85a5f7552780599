//! The hb_notify program, which polls the status, and runs a hook for each notification of [`Alarms`]. It only reads the
//! daemon's state, so a slow hook cannot delay a resource.

use crate::alarms::{Alarms, Event, Notification};
use crate::check;
use crate::tools::host_status::{self, HostStatus};
use ha_base::ids::JobId;
use ha_base::paths;
use ha_base::problem::Condition;
use ha_base::status::{Severity, Status};
use ha_base::time::{Duration, Instant};
use ha_ipc::client::{Client, ClientError};
use ha_scripts::environment;
use ha_scripts::job::{Exit, Outcome};
use ha_scripts::runner::{Jobs, Program, run_program};
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Want, wait};
use log::Level;
use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::PathBuf;

const POLL_EVERY: Duration = Duration::from_secs(2);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);
const HOOK_TIMEOUT: Duration = Duration::from_secs(30);
const RETRY_AFTER: Duration = Duration::from_secs(30);
/// The exit status with which a hook says that the receiver has rejected the notification. It is `EX_DATAERR` of sysexits.h.
const REJECTED: Exit = Exit::Code(65);
const MAX_QUEUED: usize = 64;
const JOB: JobId = JobId(0);

#[derive(Debug)]
pub struct Hook {
    /// A name in notify.d, or an absolute path.
    pub name: String,
    pub args: Vec<String>,
}

impl Hook {
    pub(crate) fn path(name: &str) -> PathBuf {
        paths::config().join("notify.d").join(name)
    }

    fn program(&self, mut env: Vec<(String, String)>, notification: &Notification) -> Program {
        let fields = [
            ("NOTIFY_EVENT", notification.event.to_string()),
            ("NOTIFY_SEVERITY", notification.severity.to_string()),
            ("NOTIFY_SUBJECT", notification.subject.clone()),
            ("NOTIFY_TIME", notification.time.to_string()),
            ("NOTIFY_JSON", notification.for_webhook().to_string()),
        ];
        env.extend(fields.map(|(name, value)| (name.to_owned(), value)));
        Program {
            title: self.name.clone(),
            path: Self::path(&self.name),
            args: self.args.clone(),
            env,
            input: Some(notification.text.clone().into_bytes()),
            limit: HOOK_TIMEOUT,
            ..Program::default()
        }
    }

    /// The arguments are not shown, because a URL may be a secret.
    fn result(&self, outcome: &Outcome) -> Result<(), String> {
        let why = match &outcome.exit {
            Exit::Code(0) => return Ok(()),
            Exit::Code(code) => {
                let first = outcome.output.lines().find(|line| !line.trim().is_empty());
                first.map_or_else(|| format!("exit status {code}"), str::to_owned)
            }
            Exit::Signal(signal) => format!("killed by signal {signal}"),
            Exit::TimedOut => format!("timed out after {} s", HOOK_TIMEOUT.as_secs()),
            Exit::CannotRun(why) | Exit::NotStarted(why) => why.clone(),
        };
        Err(format!(
            "hb_notify: {} failed: {}",
            self.name,
            ha_base::text::line(&why)
        ))
    }
}

/// Runs the hook once, in the environment that the daemon would give it.
pub fn test(hook: &Hook) -> Result<(), String> {
    let me = check::node_name().map_err(|e| e.to_string())?;
    let notification = Notification {
        event: Event::Resolved,
        severity: Severity::Warning,
        node: me.to_string(),
        time: ha_sys::wall().0,
        subject: format!("{me}: test"),
        text: format!("This is a test of hb_notify on {me}.\n"),
        changes: Vec::new(),
    };
    let env = check::load(&me)
        .cf
        .map_or_else(environment::of_client, |cf| environment::hook_env(&cf, &me));
    hook.result(&run_program(hook.program(env, &notification)))
}

/// The connection to the daemon, which is renewed after an error.
#[derive(Default)]
struct Connection(Option<Client>);

impl Connection {
    fn ask(&mut self) -> Result<Status, ClientError> {
        let mut client = self.0.take().map_or_else(|| Client::connect(ANSWER_WITHIN), Ok)?;
        while let Ok(Some(_)) = client.event() {}
        let status = host_status::ask(&mut client)?;
        self.0 = Some(client);
        Ok(status)
    }

    fn status(&mut self) -> Result<Status, String> {
        let HostStatus { status, error } = HostStatus::of(self.ask());
        match error {
            None => Ok(status),
            Some(ClientError::NotRunning) if !paths::ha_cf().exists() => Err("hb_vrrp is not running".to_owned()),
            Some(error) => Err(error.to_string()),
        }
    }

    /// A host that runs only hb_vrrp has no daemon that takes log lines.
    fn log(&mut self, level: Level, target: &str, text: &str) {
        match &mut self.0 {
            Some(client) => drop(client.ask(&Client::line(level, target, text))),
            None if text.is_empty() => {}
            None => drop(writeln!(io::stderr(), "{text}")),
        }
    }
}

/// The notifications that have yet to be delivered, in order.
struct Outbox {
    hook: Hook,
    jobs: Jobs,
    queue: VecDeque<Notification>,
    /// It is never while the hook is running.
    next_attempt: Instant,
}

impl Outbox {
    fn push(&mut self, notification: Notification) {
        if self.queue.len() == MAX_QUEUED {
            self.queue.remove(1);
        }
        self.queue.push_back(notification);
    }

    fn tick(&mut self, daemon: &mut Connection) {
        let now = ha_sys::now();
        if let Some(ended) = self.jobs.tick(now).pop() {
            let result = self.hook.result(&ended.outcome);
            self.clear_failure(daemon);
            if let Err(why) = &result {
                daemon.log(Level::Warn, &Condition::Notification.raise(&self.hook.name), why);
            }
            if result.is_ok() || ended.outcome.exit == REJECTED {
                let verb = if result.is_ok() { "sent" } else { "dropped" };
                let subject = self.queue.pop_front().unwrap_or_default().subject;
                daemon.log(
                    Level::Info,
                    "",
                    &format!("hb_notify: {}: {verb} \"{subject}\"", self.hook.name),
                );
                self.next_attempt = now;
            } else {
                self.next_attempt = now + RETRY_AFTER;
            }
        }
        if now >= self.next_attempt
            && let Some(notification) = self.queue.front()
        {
            self.next_attempt = Instant::NEVER;
            self.jobs
                .start_program(now, JOB, self.hook.program(current_env(), notification));
        }
    }

    fn clear_failure(&self, daemon: &mut Connection) {
        daemon.log(Level::Info, &Condition::Notification.clearing(&self.hook.name), "");
    }
}

/// A reload may have changed the `env` lines since this program was started.
fn current_env() -> Vec<(String, String)> {
    let loaded = || {
        let me = check::node_name().ok()?;
        Some(environment::hook_env(
            &check::edits::loaded_texts()?.parse_ha_cf(&me)?,
            &me,
        ))
    };
    loaded().unwrap_or_else(environment::of_client)
}

/// Runs until a signal.
pub fn run(hook: Hook) -> io::Result<()> {
    let interrupt = Interrupts::of_interruption()?;
    let me = check::node_name().map_err(|e| io::Error::other(e.to_string()))?;
    let mut daemon = Connection::default();
    let mut alarms = Alarms::default();
    let mut poll_at = ha_sys::now();
    let mut outbox = Outbox {
        hook,
        jobs: Jobs::new(Vec::new(), Vec::new()),
        queue: VecDeque::new(),
        next_attempt: poll_at,
    };
    loop {
        if ha_sys::now() >= poll_at {
            let answer = daemon.status();
            if let Some(notification) = alarms.observe(ha_sys::now(), ha_sys::wall().0, me.as_str(), answer) {
                outbox.push(notification);
            }
            poll_at = ha_sys::now() + POLL_EVERY;
        }
        outbox.tick(&mut daemon);
        let mut wants = vec![Want::read(interrupt.fd())];
        wants.extend(outbox.jobs.fds().into_iter().map(Want::read));
        if wait(&wants, poll_at.min(outbox.jobs.deadline()))?[0].read {
            outbox.jobs.terminate(ha_sys::now(), JOB);
            outbox.clear_failure(&mut daemon);
            return Ok(());
        }
    }
}
