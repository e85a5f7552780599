//! The lrmd program: the listener, jobs and clock around [`ha_crm_model::agents::executor`].
//!
//! * `calls`: the running agents; `devices`: STONITH devices
//! * `addresses`: the in-process agent; `misspelt`: warnings about misspelt parameters
//! * `log_relay`: the thread that forwards the log to heartbeat
//! * [`client`]: crmd's client library
//!
//! Only root and hacluster may connect. When crmd exits, recurring and running operations continue, and the next crmd
//! gets their results. If lrmd is killed, its agents run to completion, and the next lrmd leaves their resources alone
//! until then.

mod addresses;
mod calls;
pub mod client;
pub mod devices;
mod log_relay;
mod misspelt;
mod upgrades;

use calls::{Calls, Over};
use ha_base::ids::ClientId;
use ha_base::msg::request::{self, field};
use ha_base::msg::{Message, fields};
use ha_base::paths;
use ha_base::time::Instant;
use ha_conf::access::OWN_USER;
use ha_crm_model::agents::executor::{Action, Event, Executor, LONGEST_STALL};
use ha_crm_model::agents::protocol::{PREFIX, Report, Request};
use ha_ipc::{Server, ServerEvent, place, relay};
use ha_scripts::job::log_output;
use ha_scripts::left::Notes;
use ha_scripts::status::{NOT_RUNNING, OK, PROMOTED};
use ha_scripts::surroundings::Surroundings;
use ha_sys::dead_man::DeadMan;
use ha_sys::fifo;
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Ready, Want, wait};
use ha_sys::{files, process};
use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The name with which lrmd signs on to heartbeat.
pub const NAME: &str = "lrmd";
/// The group that owns the crm's files.
const GROUP: &str = "haclient";
/// No limit is needed: the listener bounds the requests per turn, and the executor rejects any excess.
const ROOM: usize = usize::MAX;

/// Why lrmd cannot run.
#[derive(Debug)]
pub enum End {
    /// Agents need root privileges.
    NotRoot,
    /// Another lrmd is serving this listener.
    Running(PathBuf),
    Os(PathBuf, io::Error),
}

impl fmt::Display for End {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotRoot => f.write_str("must run as root; heartbeat starts it if ha.cf contains `crm on`"),
            Self::Running(dir) => write!(f, "{}: another lrmd is already running", dir.display()),
            Self::Os(path, e) => write!(f, "{}: {e}", path.display()),
        }
    }
}

impl std::error::Error for End {}

struct Lrmd {
    server: Server,
    /// The signed-on clients. True if the client receives all results.
    clients: BTreeMap<ClientId, bool>,
    trusted: Vec<u32>,
    executor: Executor,
    calls: Calls,
}

/// Serves clients until a signal arrives.
pub fn run() -> Result<(), End> {
    if !process::is_root() {
        return Err(End::NotRoot);
    }
    let interrupt = Interrupts::of_interruption().map_err(|e| End::Os("signals".into(), e))?;
    let dir = paths::lrm();
    if place::served(&dir.join("register")).is_ok() {
        return Err(End::Running(dir));
    }
    let mut program = Lrmd::begin(&dir)?;
    log_relay::begin(NAME).map_err(|e| End::Os("log thread".into(), e))?;
    let timer_error = |e| End::Os("timer".into(), e);
    let mut dead_man = DeadMan::new().map_err(timer_error)?;
    let mut stopping = false;
    loop {
        dead_man.kill_after(LONGEST_STALL).map_err(timer_error)?;
        program.turn();
        if stopping && program.executor.running() == 0 && program.calls.running() == 0 {
            break;
        }
        let mut wants = program.server.wants();
        let of_server = wants.len();
        wants.extend(program.calls.fds().into_iter().map(Want::read));
        if !stopping {
            // Poll it only until the first signal, because it stays readable.
            wants.push(Want::read(interrupt.fd()));
        }
        let deadline = program.deadline().min(ha_sys::now() + LONGEST_STALL / 10);
        let ready = wait(&wants, deadline).map_err(|e| End::Os("events".into(), e))?;
        program.serve(&ready[..of_server]);
        if !stopping && ready.last().is_some_and(|r| r.read) {
            log::info!("exiting; agents still running: {}", program.executor.running());
            stopping = true;
            program.event(Event::Stop, None);
        }
    }
    log::info!("ended");
    relay::settle();
    Ok(())
}

impl Lrmd {
    fn begin(dir: &Path) -> Result<Self, End> {
        make_places(dir)?;
        let register = Server::create(dir).map_err(|e| End::Os(dir.to_owned(), e))?;
        let here = Surroundings::here();
        log::info!("listening in {} on node {}", dir.display(), here.node);
        let mut program = Self {
            server: Server::new(register, dir),
            clients: BTreeMap::new(),
            trusted: files::user_id(OWN_USER).into_iter().chain([0]).collect(),
            executor: Executor::default(),
            calls: Calls::new(here),
        };
        match Notes::at(paths::agents(), NAME) {
            Ok(notes) => {
                for rsc in program.calls.inherit(ha_sys::now(), notes.with_output()) {
                    program.event(Event::Left { rsc }, None);
                }
            }
            Err(e) => log::error!("{e}; if lrmd restarts, it will not find the agents that are still running"),
        }
        Ok(program)
    }

    fn deadline(&self) -> Instant {
        if self.server.has_more() {
            return Instant::default();
        }
        self.executor.deadline().min(self.calls.deadline())
    }

    fn turn(&mut self) {
        let now = ha_sys::now();
        for over in self.calls.tick(now) {
            match over {
                Over::Ended(job, ended) => self.event(Event::Ended { job, ended }, None),
                Over::Left(rsc) => self.event(Event::LeftOver { rsc }, None),
                Over::Exited(rsc) => self.event(Event::Exited { rsc }, None),
                Over::Fenced { client, id, result } => self.reply(client, &Report::Fenced { id, result }),
                Over::Meta { client, id, result } => self.reply(
                    client,
                    &match result {
                        Ok(xml) => Report::Meta { id, xml },
                        Err(why) => Report::Refused { id, why },
                    },
                ),
            }
        }
        if now >= self.executor.deadline() {
            self.event(Event::Timer, None);
        }
    }

    fn serve(&mut self, ready: &[Ready]) {
        for event in self.server.pump(ready, ROOM) {
            match event {
                ServerEvent::Request { client, who, message } if self.trusted.contains(&who.uid) => {
                    self.message(client, &message);
                }
                ServerEvent::Request { client, who, message } => {
                    log::warn!(
                        "refused a request from uid {}; only root and {OWN_USER} have access",
                        who.uid
                    );
                    let reqtype = message.get(field::REQTYPE).unwrap_or(request::MESSAGE);
                    self.server.reply(
                        client,
                        &request::refusal(reqtype, "only root and hacluster may use lrmd"),
                    );
                    self.server.drop_client(client);
                }
                ServerEvent::Gone { client, why } => {
                    if self.clients.remove(&client) == Some(true) {
                        log::info!("crmd has disconnected ({why}); running operations continue");
                    }
                }
            }
        }
    }

    fn message(&mut self, client: ClientId, message: &Message) {
        if message.kind().starts_with(PREFIX) && self.clients.contains_key(&client) {
            return match Request::from_message(message) {
                Ok(request) => self.request(client, request),
                Err(e) => self.reply(client, &Report::Refused { id: e.id, why: e.why }),
            };
        }
        match message.get(field::REQTYPE) {
            Some(request::SIGNON) => {
                let id = message.get(fields::FROM_ID).unwrap_or("");
                let named = request::kind_of_id(id) == Some(request::Kind::Named);
                self.clients.insert(client, named);
                if named {
                    log::info!("{id} has connected");
                }
                let answer = request::answer(request::SIGNON).with(fields::RESULT, request::OK);
                self.server.reply(client, &answer);
            }
            Some(request::SIGNOFF) => {
                self.clients.remove(&client);
                self.server.drop_client(client);
            }
            other => {
                let refusal = request::refusal(other.unwrap_or(request::MESSAGE), "unsupported request");
                self.server.reply(client, &refusal);
            }
        }
    }

    fn request(&mut self, client: ClientId, request: Request) {
        let event = match request {
            Request::Exec(order) => Event::Order(order),
            Request::Cancel { rsc, op, interval } => Event::Cancel { rsc, op, interval },
            Request::Forget { rsc } => Event::Forget { rsc },
            Request::Fail { rsc, reason } => Event::Fail { rsc, reason },
            Request::List { after } => {
                let (known, more) = self.executor.known(after.as_deref());
                for one in known {
                    self.reply(client, &Report::Known(one));
                }
                return self.reply(client, &Report::Listed { more });
            }
            Request::Meta { id, agent } => return self.calls.meta(ha_sys::now(), client, id, &agent),
            Request::CancelFencing { id } => return self.calls.cancel_fencing(ha_sys::now(), client, id),
            Request::Fence(fencing) => return self.calls.fence(ha_sys::now(), client, fencing),
        };
        self.event(event, Some(client));
    }

    /// `asker` is the client that sent the request, if the event is one.
    fn event(&mut self, event: Event, asker: Option<ClientId>) {
        let now = ha_sys::clock();
        for action in self.executor.handle(now, event) {
            match action {
                Action::Run { job, order } => self.calls.begin(now.mono, job, order),
                Action::Answer(report) => {
                    if let Some(client) = asker {
                        self.reply(client, &report);
                    }
                }
                Action::Tell(report) => {
                    // A monitor runs quietly, and is reported only when its result changes.
                    if let Report::Result(result) = &report
                        && result.op == "monitor"
                        && !matches!(result.rc, OK | PROMOTED)
                        && (result.rc != NOT_RUNNING || !result.interval.is_zero())
                    {
                        log_output(&format!("resource {} monitor", result.rsc), &result.output);
                    }
                    let message = report.to_message();
                    for (client, _) in self.clients.iter().filter(|(_, hears)| **hears) {
                        self.server.reply(*client, &message);
                    }
                }
            }
        }
    }

    fn reply(&mut self, client: ClientId, report: &Report) {
        self.server.reply(client, &report.to_message());
    }
}

/// Creates the FIFO directory that [`place`] resolves for `dir`. Its parent belongs to hacluster, and the listener to
/// lrmd.
fn make_places(dir: &Path) -> Result<(), End> {
    let named = |path: &Path, e: io::Error| End::Os(path.to_owned(), e);
    let owner = process::user_and_group(OWN_USER, GROUP);
    let parent = dir.parent().unwrap_or(dir);
    let crm = place::make(parent);
    for path in [parent, &crm] {
        match std::fs::create_dir(path) {
            Ok(()) => {}
            Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
            // If the disk is unavailable, the new location is sufficient.
            Err(_) if path != crm => continue,
            Err(e) => return Err(named(path, e)),
        }
        let theirs = owner.is_none_or(|(uid, _)| std::fs::metadata(path).is_ok_and(|m| m.uid() == uid));
        if !theirs
            && let Some((uid, gid)) = owner
            && let Err(e) = ha_sys::disk::hand_over(path, Some(uid), Some(gid), 0o750)
        {
            log::warn!(
                "{}: cannot change the owner to {OWN_USER}: {e}; the crm may not be able to write it",
                path.display()
            );
        }
    }
    let new = crm.join(dir.file_name().unwrap_or_default());
    fifo::make_dir(&new, 0o750, owner.map(|(_, gid)| gid)).map_err(|e| named(&new, e))?;
    if new != dir {
        place::link(dir, &new);
    }
    Ok(())
}
