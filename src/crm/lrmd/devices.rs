//! STONITH devices: those started on this node, and the requests to any device.
//!
//! Starting a device records it and checks its status; stopping it removes the record. No process is involved, so a new
//! lrmd knows of no devices, and a probe reports them as stopped.

use ha_base::ids::JobId;
use ha_base::time::{Duration, Instant};
use ha_conf::ha_cf::fencing::fence_kind;
use ha_conf::{FenceDevice, FenceKind, FenceParameters};
use ha_crm_model::agents::executor::Ended;
use ha_crm_model::agents::protocol::{Fencing, How};
use ha_crm_model::agents::{LrmOrder, environment, status};
use ha_scripts::fence::Fences;
use ha_scripts::job::{Exit, FenceCommand, FenceVerb, Outcome, log_output};
use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::BorrowedFd;

/// The maximum number of concurrent requests, which equals the maximum number of nodes.
const MAX_CONCURRENT: usize = 100;
/// The default timeout of a request: 60 s, like `stonith-timeout`.
const USUAL_LIMIT: Duration = Duration::from_secs(60);
/// Counted against the timeout for each attempt, which bounds the number of attempts that fail immediately.
const RETRY_COST: Duration = Duration::from_secs(1);

#[derive(Debug)]
enum For {
    /// A start or a monitor, with the number of attempts that have failed.
    Operation {
        job: JobId,
        order: Box<LrmOrder>,
        failures: u32,
    },
    Fencing {
        client: ha_base::ids::ClientId,
        fencing: Box<Fencing>,
    },
}

/// An operation or a request that has ended.
#[derive(Debug)]
pub enum Over {
    Operation(JobId, Ended),
    Fenced {
        client: ha_base::ids::ClientId,
        id: u64,
        result: Result<String, String>,
    },
}

#[derive(Debug)]
pub struct Devices {
    fences: Fences,
    started: BTreeSet<String>,
    asked: BTreeMap<JobId, For>,
    next: u64,
    over: Vec<Over>,
}

impl Devices {
    pub fn new(env: Vec<(String, String)>) -> Self {
        Self {
            fences: Fences::new(env),
            started: BTreeSet::new(),
            asked: BTreeMap::new(),
            next: 0,
            over: Vec::new(),
        }
    }

    /// Runs an operation of a `stonith` resource.
    pub fn operate(&mut self, now: Instant, job: JobId, order: &LrmOrder) {
        match &*order.op {
            "stop" => {
                self.started.remove(&order.rsc);
                self.settle(job, status::OK, String::new());
            }
            _ if order.is_probe() => {
                let rc = if self.started.contains(&order.rsc) {
                    status::OK
                } else {
                    status::NOT_RUNNING
                };
                self.settle(job, rc, String::new());
            }
            _ => self.check(now, job, Box::new(order.clone()), 0),
        }
    }

    fn check(&mut self, now: Instant, job: JobId, order: Box<LrmOrder>, failures: u32) {
        let own = environment::own(&order)
            .map(|(n, v)| (n.to_owned(), v.to_owned()))
            .collect();
        match device(&order.agent.name, own) {
            Ok(device) => {
                let limit = order.limit();
                let what = For::Operation { job, order, failures };
                self.ask(now, what, device, FenceVerb::Status, None, limit);
            }
            Err(why) => self.settle(job, status::FAILED, why),
        }
    }

    fn settle(&mut self, job: JobId, rc: i32, reason: String) {
        let ended = Ended {
            rc,
            reason,
            ..Ended::default()
        };
        self.over.push(Over::Operation(job, ended));
    }

    /// Resets a node or queries a device.
    pub fn fence(&mut self, now: Instant, client: ha_base::ids::ClientId, fencing: Fencing) {
        let id = fencing.id;
        let refused = |why: String| Over::Fenced {
            client,
            id,
            result: Err(why),
        };
        if self.asked.len() >= MAX_CONCURRENT {
            return self.over.push(refused(format!(
                "{MAX_CONCURRENT} fence device requests are already pending"
            )));
        }
        let verb = match fencing.how {
            How::Reboot => FenceVerb::Reset,
            How::Off => FenceVerb::Off,
            How::On => FenceVerb::On,
            How::Hosts => FenceVerb::Hosts,
            How::Status => FenceVerb::Status,
        };
        let node = fencing.node.clone().filter(|_| fencing.how != How::Status);
        let named = match (node.as_deref().map(str::parse), fencing.how) {
            (Some(Ok(node)), _) => Some(node),
            (None, How::Hosts | How::Status) => None,
            (Some(Err(_)) | None, _) => return self.over.push(refused("no target node given".to_owned())),
        };
        let own = fencing
            .params
            .iter()
            .filter(|(n, _)| ha_crm_model::agents::operation::is_own(n));
        let own = own.map(|(n, v)| (n.clone(), v.clone())).collect();
        let limit = if fencing.timeout.is_zero() {
            USUAL_LIMIT
        } else {
            fencing.timeout
        };
        let device = device(&fencing.agent.name, own);
        match device {
            Ok(device)
                if device.kind == FenceKind::Meatware && verb != FenceVerb::Hosts && verb != FenceVerb::Status =>
            {
                let why = "reset the node manually, then confirm with crm node clearstate NODE";
                self.over.push(refused(why.to_owned()));
            }
            Ok(device) => {
                if let Some(node) = node.as_ref().filter(|_| verb != FenceVerb::Hosts) {
                    log::warn!(
                        "device {} ({}): {} of node {node}",
                        fencing.rsc,
                        device.name(),
                        fencing.how.as_str()
                    );
                }
                let fencing = Box::new(fencing);
                self.ask(now, For::Fencing { client, fencing }, device, verb, named, limit);
            }
            Err(why) => self.over.push(refused(why)),
        }
    }

    pub fn cancel(&mut self, now: Instant, asker: ha_base::ids::ClientId, id: u64) {
        for (job, what) in &self.asked {
            if matches!(what, For::Fencing { client, fencing } if *client == asker && fencing.id == id) {
                self.fences.abort(now, *job);
            }
        }
    }

    fn ask(
        &mut self,
        now: Instant,
        what: For,
        device: FenceDevice,
        verb: FenceVerb,
        node: Option<ha_base::ids::NodeName>,
        limit: Duration,
    ) {
        self.next += 1;
        let job = JobId(self.next);
        self.asked.insert(job, what);
        let command = FenceCommand {
            device: 0,
            title: device.title(),
            verb,
            node,
            limit,
        };
        self.fences.order(now, &[device], job, command);
    }

    /// The number of running fencing requests. A hung status check does not delay lrmd's exit.
    pub fn fencing(&self) -> usize {
        self.asked.values().filter(|a| matches!(a, For::Fencing { .. })).count()
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        self.fences.fds()
    }

    pub fn deadline(&self) -> Instant {
        if self.over.is_empty() {
            self.fences.deadline()
        } else {
            Instant::default()
        }
    }

    pub fn tick(&mut self, now: Instant) -> Vec<Over> {
        for (job, outcome) in self.fences.tick(now) {
            let Some(what) = self.asked.remove(&job) else {
                continue;
            };
            let over = match what {
                For::Operation {
                    job,
                    mut order,
                    failures,
                } => {
                    let attempts = order
                        .params
                        .get("pcmk_monitor_retries")
                        .and_then(|n| n.trim().parse().ok());
                    let left = order.limit().saturating_sub(outcome.took + RETRY_COST);
                    if outcome.exit != Exit::Code(0) && Some(failures + 1) < attempts && !left.is_zero() {
                        order.timeout = left;
                        self.check(now, job, order, failures + 1);
                        continue;
                    }
                    match (&*order.op, &outcome.exit) {
                        ("start", Exit::Code(0)) => drop(self.started.insert(order.rsc)),
                        ("start", _) => log_output(&format!("resource {} start", order.rsc), &outcome.output),
                        _ => {}
                    }
                    Over::Operation(job, told(outcome))
                }
                For::Fencing { client, fencing } => {
                    let (id, node) = (fencing.id, fencing.node.as_deref().unwrap_or("-"));
                    let result = match &outcome.exit {
                        Exit::Code(0) => Ok(outcome.output.clone()),
                        _ => Err(failure(&outcome)),
                    };
                    match &result {
                        Ok(_) if fencing.how == How::Hosts => {}
                        Ok(_) => log::info!("device {}: {} of node {node}: done", fencing.rsc, fencing.how.as_str()),
                        Err(why) => {
                            log::error!(
                                "device {}: {} of node {node} failed: {why}",
                                fencing.rsc,
                                fencing.how.as_str()
                            );
                        }
                    }
                    Over::Fenced { client, id, result }
                }
            };
            self.over.push(over);
        }
        std::mem::take(&mut self.over)
    }
}

fn told(outcome: Outcome) -> Ended {
    let (rc, st) = match &outcome.exit {
        Exit::Code(0) => (status::OK, None),
        Exit::Code(_) => (status::FAILED, None),
        Exit::TimedOut => (status::of_timeout().0, Some(status::of_timeout().1)),
        Exit::Signal(_) => (status::of_signal().0, Some(status::of_signal().1)),
        Exit::NotStarted(_) => (status::FAILED, None),
        Exit::CannotRun(_) => (status::of_missing().0, Some(status::of_missing().1)),
    };
    let reason = match rc {
        status::OK => String::new(),
        _ => failure(&outcome),
    };
    Ended {
        rc,
        status: st,
        took: outcome.took,
        output: status::readable(&outcome.output),
        reason,
        restart: None,
        was_hindered: outcome.was_hindered(),
        is_withheld: false,
    }
}

/// The exit code and the error message.
fn failure(outcome: &Outcome) -> String {
    let how = match &outcome.exit {
        Exit::Code(code) => format!("exit code {code}"),
        Exit::Signal(signal) => format!("killed by signal {signal}"),
        Exit::TimedOut => format!("timed out after {} s", outcome.took.as_secs()),
        Exit::CannotRun(why) | Exit::NotStarted(why) => return why.clone(),
    };
    match outcome.last_words() {
        Some(line) => format!(
            "{how}: {}",
            status::readable(line).chars().take(200).collect::<String>()
        ),
        None => how,
    }
}

pub fn device(name: &str, parameters: Vec<(String, String)>) -> Result<FenceDevice, String> {
    Ok(FenceDevice {
        kind: fence_kind(name)?,
        parameters: FenceParameters::Pairs(parameters),
        line: 0,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_of_devices() {
        for good in ["external/ssh", "fence_virt", "meatware", "null"] {
            assert!(device(good, Vec::new()).is_ok(), "{good}");
        }
        for bad in ["ssh", "external/", "x/y"] {
            assert!(device(bad, Vec::new()).is_err(), "{bad}");
        }
    }
}
