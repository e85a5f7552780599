//! The start, stop and status operations that the core has requested. The master performs those of the built-in
//! `IPaddr` itself, and runs scripts for the rest.

use super::children::Children;
use super::own_mounts::OwnMounts;
use super::quorum::QuorumFiles;
use crate::built_in;
use crate::process::lease_thread::LeaseThread;
use crate::process::link::ToCore;
use ha_address::agent::{Action, Agent, LEASE_SECONDS, RESTORATION};
use ha_address::resident::Resident;
use ha_address::{Spec, Survey};
use ha_base::ids::{JobId, ResourceName};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_scripts::Jobs;
use ha_scripts::job::{Command, Exit, Outcome, Verb};
use ha_scripts::left::{Left, Notes};
use ha_scripts::runner::Program;
use ha_sys::netlink::Netlink;
use std::collections::VecDeque;
use std::io;
use std::net::IpAddr;
use std::os::fd::{BorrowedFd, OwnedFd};

/// After this much time spent on addresses or on starting scripts, the master reads its pending input.
const AT_A_STRETCH: Duration = Duration::from_millis(20);

pub(super) struct Orders {
    jobs: Jobs,
    /// The scripts that the previous master left running.
    left: Vec<Left>,
    own_mounts: OwnMounts,
    resident: Resident,
    netlink: Netlink,
    addresses: VecDeque<(JobId, Command, Spec)>,
    scripts: VecDeque<(JobId, Command)>,
}

impl Orders {
    /// `outputs` are those of the previous master's scripts, and of the services that they started.
    pub fn new(env: Vec<(String, String)>, outputs: Vec<(String, OwnedFd)>) -> io::Result<Self> {
        let mut jobs = Jobs::new(vec![paths::resource_d(), paths::init_d()], env);
        let mut left = Vec::new();
        match Notes::at(paths::scripts(), "master") {
            Ok(notes) => {
                left = notes.find();
                jobs.note_in(notes);
            }
            Err(e) => log::error!("{e}; a new master process would not find the running scripts"),
        }
        for (title, pipe) in outputs {
            jobs.read_on(ha_sys::now(), title, pipe);
        }
        Ok(Self {
            jobs,
            left,
            own_mounts: OwnMounts::default(),
            resident: Resident::default(),
            netlink: Netlink::open()?,
            addresses: VecDeque::new(),
            scripts: VecDeque::new(),
        })
    }

    pub fn set_env(&mut self, env: Vec<(String, String)>) {
        self.jobs.set_env(env);
    }

    pub fn deadline(&self) -> Instant {
        if !self.addresses.is_empty() || !self.scripts.is_empty() {
            return Instant::default();
        }
        let own = self.jobs.deadline().min(self.resident.deadline());
        self.left.iter().map(Left::deadline).fold(own, Instant::min)
    }

    pub fn fds(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.jobs.fds().into_iter().chain(self.left.iter().map(Left::fd))
    }

    pub fn outputs(&self) -> impl Iterator<Item = (&str, BorrowedFd<'_>)> {
        self.jobs.outputs()
    }

    pub fn add(&mut self, job: JobId, command: Command) {
        match (built_in::address(&self.resident, &command.resource), command.verb) {
            // Go backwards, because removing the first address of a subnet makes the kernel rebuild the routes of all
            // the others.
            (Some(spec), Verb::Stop) => self.addresses.push_front((job, command, spec)),
            (Some(spec), Verb::Start | Verb::Status) => self.addresses.push_back((job, command, spec)),
            (None, _) => self.scripts.push_back((job, command)),
        }
    }

    pub fn start_program(&mut self, job: JobId, program: Program) {
        self.jobs.start_program(ha_sys::now(), job, program);
    }

    pub fn abort(&mut self, job: JobId) {
        self.jobs.abort(ha_sys::now(), job);
    }

    /// Discards the requests of a core that has died. Its running scripts continue.
    pub fn disown(&mut self) {
        self.addresses.clear();
        self.scripts.clear();
        self.jobs.disown();
    }

    /// The resources for which scripts of an earlier core or master are running.
    pub fn disowned(&self) -> Vec<ResourceName> {
        let left = self.left.iter().map(|left| &left.resource);
        self.jobs.disowned().chain(left).cloned().collect()
    }

    /// Stops announcing an address that another host claims.
    pub fn be_silent(&mut self, ip: IpAddr) {
        self.resident.be_silent(ip);
    }

    pub fn drop_addresses(&mut self, leases: &LeaseThread, addresses: Vec<String>) {
        leases.lock().drop_now(&mut self.netlink, addresses);
    }

    /// Tells the core the results of its scripts.
    pub fn report_ended(&mut self, leases: &LeaseThread, children: &mut Children) {
        let now = ha_sys::now();
        for mut ended in self.jobs.tick(now) {
            self.own_mounts.end(ended.job, &mut ended.outcome);
            if !ended.wanted {
                log::info!(
                    "a script started for the previous core process has exited: {}",
                    ended.title
                );
                continue;
            }
            leases.wait_for_renewal();
            let (job, outcome) = (ended.job, ended.outcome);
            children.tell_core(&ToCore::Ended { job, outcome });
        }
        self.left.retain_mut(|left| !left.is_over(now));
    }

    pub fn start_scripts(&mut self, children: &mut Children) {
        let until = ha_sys::now() + AT_A_STRETCH;
        while ha_sys::now() < until
            && let Some((job, command)) = self.scripts.pop_front()
        {
            self.own_mounts.begin(job, &command);
            self.jobs.start(ha_sys::now(), job, command);
            children.leave_outputs_to_heir(self.jobs.newest_output());
        }
        if self.addresses.is_empty() {
            self.resident
                .announce_again(ha_sys::now(), &mut Survey::new(&mut self.netlink));
        }
    }

    /// `lifetime` is that of a lease.
    pub fn run_addresses(
        &mut self,
        lifetime: Option<Duration>,
        quorum: &QuorumFiles,
        leases: &LeaseThread,
        children: &mut Children,
    ) {
        let mut survey = Survey::new(&mut self.netlink);
        let stops = self
            .addresses
            .iter()
            .filter(|(_, command, _)| command.verb == Verb::Stop);
        survey.expect_stops(&stops.map(|(.., spec)| spec.ip).collect());
        let begun = ha_sys::now();
        let (mut leased, mut others) = (Vec::new(), Vec::new());
        while ha_sys::now() < begun + AT_A_STRETCH
            && let Some((job, command, spec)) = self.addresses.pop_front()
        {
            let lifetime = lifetime.map(|full| quorum.record().address_lifetime(ha_sys::now(), full));
            let outcome = act(&mut self.resident, begun, &mut survey, &command, &spec, lifetime);
            if command.verb == Verb::Stop {
                leases.wait_for_renewal();
            }
            tell_log(&command, &outcome);
            children.tell_core(&ToCore::Ended { job, outcome });
            // The core has the same priority, and may be waiting for this CPU.
            std::thread::yield_now();
            let has_lease = matches!(survey.find(&spec), Ok(Some(held)) if held.address.valid.is_some());
            match command.verb {
                Verb::Start if has_lease => leased.push(spec.ip),
                Verb::Start | Verb::Stop => others.push(spec.ip),
                Verb::Status => {}
            }
        }
        if !leased.is_empty() || !others.is_empty() {
            leases.lock().changed(&leased, &others);
        }
    }
}

/// The addresses of one `stretch` are re-announced together.
fn act(
    resident: &mut Resident,
    stretch: Instant,
    survey: &mut Survey<'_>,
    command: &Command,
    spec: &Spec,
    lifetime: Option<Duration>,
) -> Outcome {
    if command.verb == Verb::Start && lifetime == Some(Duration::ZERO) {
        return Outcome {
            exit: Exit::NotStarted("the quorum lease is ending".to_owned()),
            output: String::new(),
            took: Duration::ZERO,
        };
    }
    let begun = ha_sys::now();
    let (mut out, mut err) = (Vec::new(), Vec::new());
    let mut agent = Agent {
        name: &command.resource.script,
        env: &|name| match name {
            LEASE_SECONDS => lifetime.map(|lifetime| lifetime.as_secs().to_string()),
            RESTORATION => command.is_restoration.then(String::new),
            _ => None,
        },
        out: &mut out,
        err: &mut err,
    };
    let action = match command.verb {
        Verb::Start => Action::Start,
        Verb::Stop => Action::Stop,
        Verb::Status => Action::Status,
    };
    let code = resident.act(stretch, &mut agent, survey, spec, action);
    Outcome {
        exit: Exit::Code(code.into()),
        output: String::from_utf8_lossy(&[err, out].concat()).into_owned(),
        took: ha_sys::now() - begun,
    }
}

fn tell_log(command: &Command, outcome: &Outcome) {
    let (resource, verb) = (&command.resource, command.verb.as_str());
    let title = format!("resource {} {verb}", resource.name);
    let script = paths::resource_d().join(&resource.script);
    match command.verb {
        Verb::Status => log::debug!("{title}: {}", outcome.output.trim_end()),
        Verb::Start | Verb::Stop => {
            outcome.log_as_script(&title, &script, &format!("{} {verb}", resource.args.join(" ")))
        }
    }
}
