//! The scripts that the groups have ordered, and the description of their results.

use super::stray_step::Step;
use ha_base::ids::JobId;
use ha_base::time::{Duration, Now};
use ha_base::{secret, text};
use ha_conf::ResourceSpec;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use ha_scripts::status::is_starved;

/// The timeout for `status`.
const STATUS_LIMIT: Duration = Duration::from_secs(20);
/// The maximum number of characters of a script's last output line that are quoted in messages.
const LONGEST_LINE: usize = 200;

/// The scripts that groups have requested, with the current time and the timeout.
#[derive(Debug, Default)]
pub struct ScriptQueue {
    pub now: Now,
    pub limit: Duration,
    pub next_job: u64,
    /// The quorum protocol is enforced.
    pub needs_grants: bool,
    /// The round of the latest claim that needed a grant.
    pub round: u64,
    /// The running script of a resource whose group is not on this node.
    pub stray_script: Option<(JobId, Step)>,
    pub aborts: Vec<JobId>,
    pub orders: Vec<(JobId, Command)>,
}

impl ScriptQueue {
    pub fn new_job(&mut self) -> JobId {
        self.next_job += 1;
        JobId(self.next_job)
    }

    pub fn order(&mut self, resource: &ResourceSpec, verb: Verb) -> JobId {
        self.order_within(resource, verb, None)
    }

    /// `stop_limit` shortens the timeout of a stop.
    pub fn order_within(&mut self, resource: &ResourceSpec, verb: Verb, stop_limit: Option<Duration>) -> JobId {
        let limit = match verb {
            Verb::Status => STATUS_LIMIT.min(self.limit),
            Verb::Start => self.limit,
            Verb::Stop => stop_limit.map_or(self.limit, |limit| limit.min(self.limit)),
        };
        let job = self.new_job();
        let resource = resource.clone();
        self.orders.push((job, Command::new(resource, verb, limit)));
        job
    }

    /// Orders the start of an address that this node has had.
    pub fn order_restoration(&mut self, resource: &ResourceSpec) -> JobId {
        let job = self.new_job();
        let command = Command {
            is_restoration: true,
            ..Command::new(resource.clone(), Verb::Start, self.limit)
        };
        self.orders.push((job, command));
        job
    }

    /// Returns the stray's script if it is for a selected resource. A `status` is aborted, because it may hang.
    pub fn cancel_stray_script(&mut self, is_selected: impl Fn(&ResourceSpec) -> bool) -> Option<JobId> {
        let (job, step) = self
            .stray_script
            .as_ref()
            .filter(|(_, step)| is_selected(&step.resource))?;
        if step.verb() == Verb::Status {
            self.aborts.push(*job);
        }
        Some(*job)
    }
}

/// Neither the exit status nor the output of such a script says anything about the service.
pub fn was_kept_from_running(outcome: &Outcome) -> bool {
    matches!(outcome.exit, Exit::NotStarted(_)) || is_starved(&outcome.output)
}

pub fn how(outcome: &Outcome) -> String {
    if was_kept_from_running(outcome) && !matches!(outcome.exit, Exit::NotStarted(_)) {
        return "could not run its commands: out of processes, memory or file descriptors".to_owned();
    }
    match &outcome.exit {
        Exit::Code(code) => {
            let said = outcome.last_words().map_or(String::new(), |line| {
                let line = secret::scrub(&text::line(line));
                format!(": {}", line.chars().take(LONGEST_LINE).collect::<String>())
            });
            format!(
                "failed with exit code {code} after {} ms{said}",
                outcome.took.as_millis()
            )
        }
        Exit::Signal(signal) => format!("was killed by signal {signal}"),
        Exit::TimedOut => format!("timed out after {} s and was killed", outcome.took.as_secs()),
        Exit::CannotRun(why) | Exit::NotStarted(why) => format!("could not be run: {why}"),
    }
}
