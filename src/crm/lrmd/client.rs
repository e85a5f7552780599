//! crmd's non-blocking client library for lrmd.
//!
//! lrmd may be absent or may restart. The library reconnects automatically, and reports this with [`Event::Gone`] and
//! [`Event::Connected`]. Requests that were unfinished at a `Gone` are never answered.
//!
//! ```no_run
//! use ha_crm::agents::LrmOrder;
//! use ha_crm::lrmd::client::{Event, Lrm};
//! use ha_sys::{now, poll::wait};
//!
//! # fn order() -> LrmOrder { unimplemented!() }
//! # fn main() -> std::io::Result<()> {
//! let mut lrm = Lrm::new("crmd");
//! loop {
//!     for event in lrm.turn(now()) {
//!         match event {
//!             Event::Connected { known } => println!("{} resources are known", known.len()),
//!             Event::Result(finished) => println!("{} {} {}", finished.rsc, finished.op, finished.rc),
//!             Event::Pending { .. } | Event::Refused { .. } | Event::Gone => {}
//!             Event::Meta { .. } | Event::Fenced { .. } => {}
//!         }
//!     }
//!     wait(&lrm.wants(), lrm.deadline())?;
//! #   lrm.exec(order());
//! }
//! # }
//! ```

use ha_base::msg::request;
use ha_base::msg::stream::StreamReader;
use ha_base::msg::{Message, classic, fields};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
pub use ha_crm_model::agents::protocol::LrmEvent as Event;
use ha_crm_model::agents::protocol::{Fencing, Report, Request};
use ha_crm_model::agents::{Known, LrmOrder};
use ha_ipc::client::{ClientError, Pair, open_register};
use ha_scripts::agent::Agent;
use ha_sys::fifo;
use ha_sys::poll::{Want, wait};
use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};

/// The interval between connection attempts.
const PROBE_EVERY: Duration = Duration::from_millis(500);
/// lrmd normally replies within a millisecond, but may take longer if the machine is swapping.
const ANSWER_WITHIN: Duration = Duration::from_secs(10);
/// The limit on data queued beyond the FIFO's 64 KiB, enough for requests for several thousand resources. Above it,
/// lrmd counts as gone.
const MOST_WAITING: usize = 4 * 1024 * 1024;
/// Reads per turn. The rest is left for the next turn.
const READS_A_TURN: usize = 16;

/// The state of the connection.
#[derive(Debug)]
enum State {
    Away,
    /// The sign-on was sent and has not been answered yet.
    Probing(Talk, Instant),
    /// Signed on and receiving lrmd's state. Other events are queued until it is complete.
    Asking(Talk, Vec<Known>, Vec<Event>),
    Open(Talk),
}

/// The two FIFOs.
#[derive(Debug)]
struct Talk {
    rsp: OwnedFd,
    /// Available once lrmd has opened its end.
    req: Option<OwnedFd>,
    reader: StreamReader,
    queue: VecDeque<u8>,
    files: Pair,
}

/// The connection to the local lrmd.
#[derive(Debug)]
pub struct Lrm {
    dir: PathBuf,
    name: String,
    state: State,
    probe_at: Instant,
    /// The logged reason for the last failed connection attempt.
    said: String,
}

impl Lrm {
    /// `name` is the sign-on name, which only one process can use at a time.
    pub fn new(name: &str) -> Self {
        Self::at(paths::lrm(), name)
    }

    /// Like [`Self::new`], with an explicit listener directory.
    pub fn at(dir: PathBuf, name: &str) -> Self {
        Self {
            dir,
            name: name.to_owned(),
            state: State::Away,
            probe_at: Instant::default(),
            said: String::new(),
        }
    }

    pub fn is_connected(&self) -> bool {
        matches!(self.state, State::Open(_))
    }

    /// Returns false if lrmd is not connected. The request is then lost, like those before an [`Event::Gone`].
    pub fn exec(&mut self, order: LrmOrder) -> bool {
        self.send(&Request::Exec(order))
    }

    pub fn cancel(&mut self, rsc: &str, op: &str, interval: Duration) -> bool {
        let (rsc, op) = (rsc.to_owned(), op.to_owned());
        self.send(&Request::Cancel { rsc, op, interval })
    }

    pub fn forget(&mut self, rsc: &str) -> bool {
        self.send(&Request::Forget { rsc: rsc.to_owned() })
    }

    /// Answered by [`Event::Meta`] or [`Event::Refused`].
    pub fn meta(&mut self, id: u64, agent: Agent) -> bool {
        self.send(&Request::Meta { id, agent })
    }

    /// Answered by [`Event::Fenced`] or [`Event::Refused`].
    pub fn fence(&mut self, fencing: Fencing) -> bool {
        self.send(&Request::Fence(fencing))
    }

    /// Returns false if lrmd is not connected.
    pub fn send(&mut self, request: &Request) -> bool {
        let (State::Asking(talk, ..) | State::Open(talk)) = &mut self.state else {
            return false;
        };
        talk.queue.extend(classic::encode(&request.to_message()));
        // The next turn detects any failure.
        let _ = talk.flush();
        true
    }

    /// The descriptors to poll.
    pub fn wants(&self) -> Vec<Want<'_>> {
        match &self.state {
            State::Away => Vec::new(),
            State::Probing(talk, _) | State::Asking(talk, ..) | State::Open(talk) => {
                let write = talk.req.as_ref().filter(|_| !talk.queue.is_empty());
                let write = write.map(|req| Want {
                    fd: req.as_fd(),
                    write: true,
                });
                [Want::read(talk.rsp.as_fd())].into_iter().chain(write).collect()
            }
        }
    }

    /// When [`Lrm::turn`] is due even if no descriptor is ready.
    pub fn deadline(&self) -> Instant {
        match &self.state {
            State::Away => self.probe_at,
            State::Probing(_, until) => *until,
            State::Asking(..) | State::Open(_) => Instant::NEVER,
        }
    }

    /// Reads and writes without blocking.
    pub fn turn(&mut self, now: Instant) -> Vec<Event> {
        let mut events = Vec::new();
        if matches!(self.state, State::Away) && now >= self.probe_at {
            self.probe_at = now + PROBE_EVERY;
            match Talk::begin(&self.dir, &self.name) {
                Ok(talk) => self.state = State::Probing(talk, now + ANSWER_WITHIN),
                Err(why) => self.explain(why),
            }
        }
        if let Err(why) = self.listen(now, &mut events) {
            let was = std::mem::replace(&mut self.state, State::Away);
            self.probe_at = now + PROBE_EVERY;
            self.explain(why);
            // An incomplete sign-on was never reported as a connection.
            match was {
                State::Open(_) => events.push(Event::Gone),
                State::Away | State::Probing(..) | State::Asking(..) => {}
            }
        }
        events
    }

    /// Logs a connection failure, once per reason.
    fn explain(&mut self, why: String) {
        if self.said != why {
            log::warn!("lrmd: {why}; trying again every {} ms", PROBE_EVERY.as_millis());
            self.said = why;
        }
    }

    fn listen(&mut self, now: Instant, events: &mut Vec<Event>) -> Result<(), String> {
        let messages = match &mut self.state {
            State::Away => return Ok(()),
            State::Probing(_, until) if now >= *until => {
                return Err(format!("no response within {} s", ANSWER_WITHIN.as_secs()));
            }
            State::Probing(talk, _) | State::Asking(talk, ..) | State::Open(talk) => {
                talk.flush()?;
                talk.take()?
            }
        };
        for message in messages {
            self.message(&message, events)?;
        }
        Ok(())
    }

    fn message(&mut self, message: &Message, events: &mut Vec<Event>) -> Result<(), String> {
        if message.kind() == request::ANSWER {
            return self.answered(message);
        }
        let report = Report::from_message(message).map_err(|e| format!("invalid report: {}", e.why))?;
        let event = match report {
            Report::Known(one) => {
                if let State::Asking(_, known, _) = &mut self.state {
                    known.push(one);
                }
                return Ok(());
            }
            Report::Listed { more } => {
                self.listed(more, events);
                return Ok(());
            }
            Report::Pending { id, call_id } => Event::Pending { id, call_id },
            Report::Refused { id, why } => Event::Refused { id, why },
            Report::Result(finished) => Event::Result(finished),
            Report::Meta { id, xml } => Event::Meta { id, xml },
            Report::Fenced { id, result } => Event::Fenced { id, result },
        };
        match &mut self.state {
            State::Asking(_, _, later) => later.push(event),
            State::Away | State::Probing(..) | State::Open(_) => events.push(event),
        }
        Ok(())
    }

    fn answered(&mut self, message: &Message) -> Result<(), String> {
        if message.get(fields::RESULT) != Some(request::OK) {
            return Err(format!("refuses: {}", message.get(fields::INFO).unwrap_or("")));
        }
        match std::mem::replace(&mut self.state, State::Away) {
            State::Probing(mut talk, _) => {
                talk.open_requests()?;
                self.state = State::Asking(talk, Vec::new(), Vec::new());
                self.send(&Request::List { after: None });
            }
            other => self.state = other,
        }
        Ok(())
    }

    fn listed(&mut self, more: bool, events: &mut Vec<Event>) {
        match std::mem::replace(&mut self.state, State::Away) {
            State::Asking(talk, known, later) if !more => {
                self.state = State::Open(talk);
                self.said.clear();
                events.push(Event::Connected { known });
                events.extend(later);
            }
            State::Asking(talk, known, later) => {
                let after = known.last().map(|k| k.rsc.clone());
                self.state = State::Asking(talk, known, later);
                self.send(&Request::List { after });
            }
            other => self.state = other,
        }
    }
}

impl Talk {
    fn begin(dir: &Path, name: &str) -> Result<Self, String> {
        let named = |e: ClientError| match e {
            ClientError::NotRunning => "not running".to_owned(),
            other => other.to_string(),
        };
        let (hand, register) = open_register(dir).map_err(named)?;
        let files = Pair::new(register.parent().unwrap_or(dir), name).map_err(named)?;
        let rsp = files.listen().map_err(named)?;
        fifo::write(hand.as_fd(), &files.sign_on()).map_err(|e| format!("cannot connect: {e}"))?;
        Ok(Self {
            rsp,
            req: None,
            reader: StreamReader::default(),
            queue: VecDeque::new(),
            files,
        })
    }

    fn open_requests(&mut self) -> Result<(), String> {
        self.req = Some(self.files.speak().map_err(|e| e.to_string())?);
        Ok(())
    }

    fn flush(&mut self) -> Result<(), String> {
        if self.queue.len() > MOST_WAITING {
            return Err(format!(
                "not reading requests ({} KiB are waiting)",
                self.queue.len() / 1024
            ));
        }
        let Some(req) = &self.req else { return Ok(()) };
        while !self.queue.is_empty() {
            match fifo::write(req.as_fd(), self.queue.as_slices().0) {
                Ok(n) => drop(self.queue.drain(..n)),
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                // `take` reports the exit after lrmd's last messages.
                Err(e) if e.kind() == io::ErrorKind::BrokenPipe => self.queue.clear(),
                Err(e) => return Err(format!("cannot send a request: {e}")),
            }
        }
        Ok(())
    }

    /// Reads messages. End of file is reported only after lrmd's last messages have been delivered.
    fn take(&mut self) -> Result<Vec<Message>, String> {
        let mut messages = Vec::new();
        let mut buffer = [0; 16 * 1024];
        for _ in 0..READS_A_TURN {
            // Until lrmd has opened its end, `poll` reports nothing, whereas `read` would return end of file.
            let ready = wait(&[Want::read(self.rsp.as_fd())], Instant::default()).map_err(|e| e.to_string())?;
            if !ready[0].read {
                break;
            }
            match fifo::read(self.rsp.as_fd(), &mut buffer) {
                Ok(0) if messages.is_empty() => return Err("exited".to_owned()),
                Ok(0) => break,
                Ok(n) => {
                    for message in self.reader.push(&buffer[..n]) {
                        messages.push(message.map_err(|e| format!("its reply {e}"))?);
                    }
                }
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => break,
                Err(e) => return Err(format!("cannot read a reply: {e}")),
            }
        }
        Ok(messages)
    }
}
