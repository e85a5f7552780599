//! The dopd program, which connects [`crate::dopd::Dopd`] to the client API, the local socket and `drbdadm`.
//!
//! * `handlers`: the socket for drbd-peer-outdater
//! * `drbdadm`: running that program

mod drbdadm;
mod handlers;

use crate::dopd::{Action, CLIENT, Dopd, Event};
use drbdadm::Drbdadm;
use ha_base::ids::NodeName;
use ha_base::msg::request;
use ha_base::paths;
use ha_base::time::Duration;
use ha_ipc::client::{Client, ClientError, Filter};
use ha_ipc::relay;
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Want, wait};
use handlers::HandlerServer;
use std::fmt;
use std::io;
use std::path::PathBuf;

/// The API timeout. The daemon normally replies within a millisecond, but may be much slower if the machine is
/// swapping.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The interval at which the node list is refreshed, because a reload may change it.
const CHECK_AGAIN: Duration = Duration::from_secs(60);
/// The maximum number of heartbeat events per iteration, so that the socket and `drbdadm` runs are not starved.
const NEWS_A_TURN: usize = 64;

/// The reason for exiting.
#[derive(Debug)]
pub enum End {
    Heartbeat(ClientError),
    Os(PathBuf, io::Error),
}

impl From<ClientError> for End {
    fn from(error: ClientError) -> Self {
        Self::Heartbeat(error)
    }
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Heartbeat(error) => error.fmt(f),
            Self::Os(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

struct DopdDriver {
    client: Client,
    machine: Dopd,
    handlers: HandlerServer,
    drbdadm: Drbdadm,
}

/// Runs until a signal arrives (`Ok`) or an error occurs. If `drbdadm` is `None`, the program is searched for.
pub fn serve(drbdadm: Option<PathBuf>) -> Result<(), End> {
    let interrupt = Interrupts::of_interruption().map_err(|e| End::Os("signals".into(), e))?;
    // Sign on first, so that a second dopd fails before it does anything else.
    let mut client = Client::sign_on(CLIENT, TIMEOUT)?;
    client.set_filter(Filter::NEWS)?;
    let me = client.node().parse::<NodeName>();
    let me = me.map_err(|e| End::Os("heartbeat".into(), io::Error::other(e.to_string())))?;
    let drbdadm = Drbdadm::new(drbdadm);
    drbdadm.warn_about_privileges();
    let socket = paths::outdater();
    let handlers = HandlerServer::open(&socket).map_err(|e| End::Os(socket, e))?;
    let life = format!("{}-{}", ha_sys::wall().0, std::process::id());
    let mut program = DopdDriver {
        machine: Dopd::new(me, life),
        client,
        handlers,
        drbdadm,
    };
    program.check()?;
    log::info!("node {}: ready", program.client.node());
    let mut inspect = ha_sys::now() + CHECK_AGAIN;
    loop {
        program.turn()?;
        relay::flush(&mut program.client)?;
        if ha_sys::now() >= inspect {
            program.check()?;
            inspect = ha_sys::now() + CHECK_AGAIN;
        }
        let mut wants = vec![Want::read(interrupt.fd()), Want::read(program.client.fd())];
        wants.extend(program.drbdadm.fds().into_iter().map(Want::read));
        wants.extend(program.handlers.wants());
        let timers = [
            program.client.deadline(),
            program.machine.deadline(),
            program.drbdadm.deadline(),
            program.handlers.deadline(),
            inspect,
        ];
        let deadline = timers.into_iter().min().unwrap_or(inspect);
        let ready = wait(&wants, deadline).map_err(|e| End::Os("poll".into(), e))?;
        if ready[0].read {
            program.client.signoff()?;
            return Ok(());
        }
    }
}

impl DopdDriver {
    /// Does all the work that is possible without blocking.
    fn turn(&mut self) -> Result<(), End> {
        loop {
            let mut taken = 0;
            while taken < NEWS_A_TURN {
                let Some(message) = self.client.event()? else { break };
                taken += 1;
                if message.kind() == request::ANSWER {
                    log::error!("heartbeat refused a message: {:?}", message.get("info").unwrap_or(""));
                }
                self.event(Event::News(message))?;
            }
            let now = ha_sys::now();
            for event in self.drbdadm.turn(now) {
                self.event(event)?;
            }
            for event in self.handlers.turn(now) {
                self.event(event)?;
            }
            self.event(Event::Timer)?;
            if taken < NEWS_A_TURN {
                return Ok(());
            }
        }
    }

    fn check(&mut self) -> Result<(), End> {
        let known = self.client.nodes()?.into_iter();
        let nodes = known
            .filter_map(|n| Some((n.name.parse().ok()?, n.kind, n.status)))
            .collect();
        self.event(Event::Nodes(nodes))
    }

    fn event(&mut self, event: Event) -> Result<(), End> {
        let now = ha_sys::now();
        for action in self.machine.handle(now, event) {
            match action {
                Action::Answer { client, outcome } => self.handlers.answer(now, client, outcome),
                Action::Send { node, message } => self.client.send_to_node(node.as_str(), &message)?,
                Action::Run {
                    job,
                    verb,
                    resource,
                    until,
                } => self.drbdadm.start(now, job, verb, &resource, until),
            }
        }
        Ok(())
    }
}
