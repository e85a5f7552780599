//! The problems that crmd adds to heartbeat's list: those of the CIB's disk and of the resources.

use super::agent_list::AgentList;
use super::disk;
use super::host_settings::HostSettings;
use super::rested;
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::msg::request::{self, field};
use ha_base::status::crm::{Crm, REPORT_EVERY};
use ha_base::status::{Problem, ProblemKind, Reported};
use ha_base::time::{Duration, Instant};
use ha_crm_model::cib::Version;
use ha_crm_model::controller::Controller;
use ha_crm_model::fencing::Fenced;
use ha_crm_model::status;
use ha_crm_model::status::problems::{failed_fencings, problems};
use ha_crm_model::status::view::View;
use ha_crm_model::storage::hazards::{hazards, needs_lock_manager};
use ha_ipc::client::{Client, ClientError};

/// The delay between a change and its evaluation, so that a resource that is being moved is not reported.
const CHECK_AFTER: Duration = Duration::from_secs(1);
/// The maximum number of problems. A longer list would not be useful.
const MOST: usize = 16;

/// What the problems are derived from.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Subject {
    version: Version,
    unreachable: Vec<String>,
    outdated: Vec<ha_base::ids::NodeName>,
    urgent_stops: Vec<Reported>,
    fencings: Vec<Fenced>,
}

/// What was last reported to heartbeat, and when to evaluate again.
#[derive(Debug, Default)]
pub(super) struct ToldProblems {
    disk: Option<disk::Problem>,
    resources: Resources,
    agents: AgentList,
    /// Present while a cluster file system is configured.
    host: Option<HostSettings>,
    /// What was last evaluated, and what is pending.
    seen: Option<Subject>,
    next: Option<(Subject, Instant)>,
    pause_until: Instant,
    repeat_at: Instant,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Resources {
    problems: Vec<Reported>,
    summary: Crm,
}

impl ToldProblems {
    pub fn deadline(&self) -> Instant {
        self.next_check().min(self.repeat_at)
    }

    fn next_check(&self) -> Instant {
        self.next.as_ref().map_or(Instant::NEVER, |(_, at)| *at)
    }

    fn problems(&mut self, view: &View<'_>, subject: &Subject) -> Vec<Reported> {
        self.host = match needs_lock_manager(view) {
            true => self.host.take().or_else(HostSettings::start),
            false => None,
        };
        let mut found = failed_fencings(view, &subject.fencings);
        found.extend(problems(view, &subject.unreachable));
        for text in hazards(view, self.host.as_ref().and_then(|host| host.current.as_ref())) {
            found.push(Problem::of_setting(text).urgent().reported(None));
        }
        found.extend_from_slice(&subject.urgent_stops);
        for node in &subject.outdated {
            found.push(Problem::outdated(node.as_str()).reported(None));
        }
        found
    }

    /// `resend_all` means that heartbeat has lost the previous report.
    pub fn update(
        &mut self,
        client: &mut Client,
        controller: &Controller,
        disk: Option<disk::Problem>,
        resend_all: bool,
    ) -> Result<(), ClientError> {
        let now = ha_sys::now();
        if self.host.as_mut().is_some_and(HostSettings::refresh) {
            self.seen = None;
        }
        let subject = Subject {
            version: controller.cib().version(),
            unreachable: controller.unreachable(),
            outdated: controller.outdated_nodes(),
            urgent_stops: controller.urgent_stops(),
            fencings: ha_crm_model::fencing::open(controller.fencing_history())
                .cloned()
                .collect(),
        };
        if controller.has_joined()
            && self.seen.as_ref() != Some(&subject)
            && self.next.as_ref().is_none_or(|(next, _)| *next != subject)
        {
            // Continuous changes must not postpone the evaluation indefinitely.
            let at = self
                .next
                .take()
                .map_or(self.pause_until.max(now + CHECK_AFTER), |(_, at)| at);
            self.next = Some((subject.clone(), at));
        }
        let due = now >= self.next_check();
        let repeats = now >= self.repeat_at;
        // Reports must not pile up while heartbeat is not reading.
        let backlog = client.behind().is_some();
        if !resend_all && backlog {
            self.next = self
                .next
                .take()
                .map(|(subject, at)| (subject, at.max(now + CHECK_AFTER)));
            self.repeat_at = self.repeat_at.max(now + CHECK_AFTER);
            return Ok(());
        }
        if repeats {
            self.repeat_at = now + REPORT_EVERY;
            let message = message(self.disk.as_ref(), &self.resources.problems, &Json::Null);
            client.tell(&message)?;
        }
        if !resend_all && !due && disk == self.disk {
            return Ok(());
        }
        let resources = match due {
            true => {
                let view = View::new(controller.cib(), ha_sys::wall());
                self.agents.update(&view, client.node());
                let found = Resources {
                    problems: self.problems(&view, &subject),
                    summary: status::report::report(&view),
                };
                (self.seen, self.next, self.pause_until) = (Some(subject), None, rested(now));
                found
            }
            false => self.resources.clone(),
        };
        if !resend_all && disk == self.disk && resources == self.resources {
            return Ok(());
        }
        report(client, disk.as_ref(), &resources)?;
        (self.disk, self.resources) = (disk, resources);
        Ok(())
    }
}

/// Sets this client's lines in heartbeat's status. An empty list clears them. It does not wait for the reply, which
/// may be queued behind messages to a node that is not receiving them.
pub(super) fn report(
    client: &mut Client,
    disk: Option<&disk::Problem>,
    resources: &Resources,
) -> Result<(), ClientError> {
    client.tell(&message(disk, &resources.problems, &resources.summary.to_json()))
}

/// A null `summary` confirms the previous one, so that heartbeat need not parse every resource again.
fn message(disk: Option<&disk::Problem>, problems: &[Reported], summary: &Json) -> Message {
    let disk = disk.map(|d| Problem::new(d.bad, ProblemKind::Disk, "cib", &d.text).reported(None));
    let mut all: Vec<Reported> = disk.iter().chain(problems).cloned().collect();
    all.sort_by_key(|problem| !problem.bad);
    if all.len() > MOST {
        let omitted = all.split_off(MOST - 1);
        let text = format!("{} more problems", omitted.len());
        let problem = Problem::new(omitted[0].bad, ProblemKind::Other, Problem::OMITTED, text);
        all.push(problem.remedy("see crm status").reported(None));
    }
    request::of(request::PROBLEM)
        .with(field::JSON, all.to_json().to_string())
        .with(field::CRM, summary.to_string())
}
