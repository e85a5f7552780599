//! The client library: signing on and off, making requests, and exchanging messages. hb_api(7) describes the protocol.
//!
//! A *casual* client ([`Client::connect`]) can only make queries. A *named* client ([`Client::sign_on`]) can also
//! exchange messages with clients of the same name on all nodes. `apiauth` in ha.cf controls who may use each name.
//! Every client creates its own pair of FIFOs, named after its PID or name, and removes them when it is dropped. The
//! caller sets a timeout for every wait.
//!
//! ```no_run
//! # mod ha { pub use ha_base::{msg, time}; pub mod ipc { pub use ha_ipc::*; } pub mod sys { pub use ha_sys::*; } }
//! use ha::ipc::client::{Client, Filter};
//! use ha::msg::Message;
//! use ha::sys::poll::{Want, wait};
//! use ha::time::Duration;
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let mut client = Client::sign_on("ipfail", Duration::from_secs(5))?;
//! client.set_filter(Filter::NEWS)?;
//! client.send_to_node("node2", &Message::new("num_ping_nodes").with("num_ping", "1"))?;
//! loop {
//!     // First what has come, then the waiting: what is already taken from the FIFO does not make it readable.
//!     while let Some(message) = client.event()? {
//!         match message.kind() {
//!             "hbapi-clstat" => println!("{:?} {:?}", message.get("src"), message.get("st")),
//!             "num_ping_nodes" => return Ok(client.signoff()?),
//!             _ => {}
//!         }
//!     }
//!     wait(&[Want::read(client.fd())], ha::sys::now() + Duration::from_secs(1))?;
//! }
//! # }
//! ```
//!
//! With the filter [`Filter::NEWS`], a client receives these events: `status` (a node changed state: `src`, `st`),
//! `ifstat` (a link changed state: `node`, `ifname`, `st`), `resource`, and `hbapi-clstat` (a client of the same name
//! joined or left: `src`, `st`). It also receives every message sent by clients of the same name, including its own,
//! with the sending node in `src`.

use super::command::alone;
use super::place;
use ha_base::msg::request::{self, Kind, field};
use ha_base::msg::stream::StreamReader;
use ha_base::msg::{Message, MsgError, Value, classic, fields};
use ha_base::paths;
use ha_base::problem;
use ha_base::time::{Duration, Instant};
use ha_sys::fifo::{self, Access};
use ha_sys::files;
use ha_sys::poll::{Want, wait};
use std::collections::VecDeque;
use std::fmt;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::{Path, PathBuf};

/// The maximum number of events buffered while waiting for a reply. Beyond this, the oldest are dropped.
const MAX_EVENTS: usize = 10_000;
/// The number of events to read ahead when no reply is pending. Further events stay in the FIFO or in the daemon.
const ENOUGH_EVENTS: usize = 256;

/// The maximum number of bytes queued for the daemon. Beyond this, the daemon is considered unresponsive.
const MOST_QUEUED: usize = 16 * 1024 * 1024;

/// Selects the messages that a client receives. It is sent in the `setfilter` request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Filter(u32);

impl Filter {
    /// Node, link and resource changes, and messages from clients of the same name. This is the default for named
    /// clients.
    pub const NEWS: Self = Self(1);
}

/// An error in communicating with the daemon.
#[derive(Debug)]
pub enum ClientError {
    NotRunning,
    NotPermitted(PathBuf),
    /// The FIFO is full, because the daemon is not reading it.
    Busy,
    /// Another process is signed on under this name.
    NameTaken(String),
    /// The ID is neither a PID nor a name of at most 31 letters, digits, `-` and `_`.
    BadName(String),
    NoAnswer(Duration),
    /// The daemon rejected the request. `info` is the reason, if one was given.
    Refused {
        reqtype: String,
        info: Option<String>,
    },
    /// The daemon exited or closed the connection.
    Closed,
    TooLong {
        len: usize,
    },
    Spoilt(MsgError),
    Os(PathBuf, io::Error),
}

impl ClientError {
    #[doc(hidden)]
    pub fn from_open(path: &Path, error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound => Self::NotRunning,
            // The path is a regular file, probably left by a shell that wrote to it while the FIFO did not exist.
            io::ErrorKind::InvalidInput => Self::NotRunning,
            io::ErrorKind::PermissionDenied => Self::NotPermitted(path.to_owned()),
            _ if fifo::has_no_reader(&error) => Self::NotRunning,
            _ => Self::Os(path.to_owned(), error),
        }
    }
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotRunning => f.write_str("heartbeat is not running on this node"),
            Self::NotPermitted(path) => write!(
                f,
                "{}: not permitted; commands require root, and queries require the group haclient",
                path.display()
            ),
            Self::Busy => f.write_str("heartbeat is not reading its FIFO (64 KiB are waiting); is it stopped?"),
            Self::NameTaken(name) => write!(f, "client {name}: another process is signed on under this name"),
            Self::BadName(name) => write!(
                f,
                "client {}: invalid name (expected a letter followed by letters, digits, - and _, at most 31 characters)",
                name.escape_debug()
            ),
            Self::NoAnswer(time) => write!(f, "heartbeat did not answer within {} s", time.as_secs_f32()),
            Self::Refused {
                reqtype,
                info: Some(info),
            } => write!(f, "heartbeat refused {reqtype}: {info}"),
            Self::Refused { reqtype, info: None } => write!(f, "heartbeat does not support the request {reqtype}"),
            Self::Closed => {
                f.write_str("heartbeat closed the connection; check its log, and whether it is still running")
            }
            Self::TooLong { len } => write!(
                f,
                "the message is {len} bytes long, but the FIFO accepts at most {} in one write",
                fifo::ATOMIC
            ),
            Self::Spoilt(why) => write!(f, "heartbeat's reply {why}"),
            Self::Os(path, error) => write!(f, "{}: {error}", path.display()),
        }
    }
}

impl std::error::Error for ClientError {}

/// A client's two FIFOs, which are removed on drop.
#[derive(Debug)]
#[doc(hidden)]
pub struct Pair {
    directory: PathBuf,
    id: String,
    /// A random suffix for the FIFO names, used if the plain names are taken.
    word: Option<String>,
    req: PathBuf,
    rsp: PathBuf,
    made: bool,
}

/// Whether the client's plain FIFO names are in use.
enum Names {
    Free,
    /// Another process of this user is using them and has the reply FIFO open.
    Ours,
    /// They belong to another user. Only the daemon knows whether that is a real client.
    Foreign,
}

impl Pair {
    /// Creates the FIFOs under `directory`, which is the directory that contains the daemon's `register` FIFO.
    pub fn new(directory: &Path, id: &str) -> Result<Self, ClientError> {
        let subdirectory = match request::kind_of_id(id) {
            Some(Kind::Casual) => "casual",
            Some(Kind::Named) => "api",
            None => return Err(ClientError::BadName(id.to_owned())),
        };
        let mut pair = Self {
            directory: directory.join(subdirectory),
            id: id.to_owned(),
            word: None,
            req: PathBuf::new(),
            rsp: PathBuf::new(),
            made: false,
        };
        pair.name();
        let made = match pair.names() {
            Names::Ours if subdirectory == "api" => return Err(ClientError::NameTaken(id.to_owned())),
            Names::Ours | Names::Free => pair.make(),
            Names::Foreign => Err(io::ErrorKind::AlreadyExists.into()),
        };
        match made {
            // Usually another user's file has the name. A random suffix cannot be taken in advance.
            Err(_) => {
                let mut word = [0; 8];
                files::random(&mut word).map_err(|e| ClientError::from_open(&pair.directory, e))?;
                pair.word = Some(format!("{:016x}", u64::from_ne_bytes(word)));
                pair.name();
                pair.make()
            }
            made => made,
        }
        .map_err(|e| ClientError::from_open(&pair.rsp, e))?;
        Ok(pair)
    }

    fn name(&mut self) {
        let name = place::pair_name(&self.id, self.word.as_deref());
        self.req = self.directory.join(format!("{name}.req"));
        self.rsp = self.directory.join(format!("{name}.rsp"));
    }

    /// Opens the reply FIFO for reading. Call this before signing on.
    pub fn listen(&self) -> Result<OwnedFd, ClientError> {
        let (rsp, _) = fifo::open_fifo(&self.rsp, Access::Read).map_err(|e| ClientError::from_open(&self.rsp, e))?;
        Ok(rsp)
    }

    /// Returns the sign-on request to write to `register`.
    pub fn sign_on(&self) -> Vec<u8> {
        let hello = request::of(request::SIGNON)
            .with(field::PID, std::process::id().to_string())
            .with(fields::FROM_ID, self.id.as_str());
        alone(&match &self.word {
            None => hello,
            Some(word) => hello.with(place::WORD, word.as_str()),
        })
    }

    /// Opens the request FIFO for writing. Call this after the daemon has replied to the sign-on.
    pub fn speak(&self) -> Result<OwnedFd, ClientError> {
        let (req, _) = fifo::open_fifo(&self.req, Access::Write).map_err(|e| ClientError::from_open(&self.req, e))?;
        Ok(req)
    }

    fn names(&self) -> Names {
        match fifo::open_fifo(&self.rsp, Access::Write) {
            Ok((_, facts)) if facts.uid == files::own_user() => Names::Ours,
            Ok(_) => Names::Foreign,
            Err(_) => Names::Free,
        }
    }

    /// The modes allow the daemon to read requests and write replies. See [`place`].
    fn make(&mut self) -> io::Result<()> {
        for (path, mode) in [(&self.req, 0o640), (&self.rsp, 0o620)] {
            // An earlier process with the same PID may have left its FIFOs behind.
            match std::fs::remove_file(path) {
                Err(e) if e.kind() != io::ErrorKind::NotFound => return Err(e),
                Ok(()) | Err(_) => {}
            }
            fifo::make(path, mode)?;
            self.made = true;
        }
        Ok(())
    }
}

impl Drop for Pair {
    fn drop(&mut self) {
        if self.made {
            // If this fails, the next daemon removes them.
            let _ = std::fs::remove_file(&self.req);
            let _ = std::fs::remove_file(&self.rsp);
        }
    }
}

/// Opens the `register` FIFO for writing and returns its actual path, whose directory also holds the client FIFOs.
/// `state` is the daemon's legacy directory.
#[doc(hidden)]
pub fn open_register(state: &Path) -> Result<(OwnedFd, PathBuf), ClientError> {
    let register = state.join("register");
    place::open(&register).map_err(|e| ClientError::from_open(&place::of(&register), e))
}

/// A connection to the local daemon.
#[derive(Debug)]
pub struct Client {
    id: String,
    timeout: Duration,
    signon: Message,
    req: OwnedFd,
    rsp: OwnedFd,
    reader: StreamReader,
    answers: VecDeque<Message>,
    events: VecDeque<Message>,
    /// Output that does not fit in the request FIFO yet.
    queue: VecDeque<u8>,
    files: Pair,
}

impl Client {
    /// Signs on as a casual client. `timeout` applies to the sign-on and to each later reply.
    pub fn connect(timeout: Duration) -> Result<Self, ClientError> {
        Self::connect_as(&paths::state(), &std::process::id().to_string(), timeout)
    }

    /// Signs on as a named client, which can exchange messages with clients of the same name. Only one process per node
    /// can use a name, and `apiauth` in ha.cf controls who may use it.
    pub fn sign_on(name: &str, timeout: Duration) -> Result<Self, ClientError> {
        match request::kind_of_id(name) {
            Some(Kind::Named) => Self::connect_as(&paths::state(), name, timeout),
            Some(Kind::Casual) | None => Err(ClientError::BadName(name.to_owned())),
        }
    }

    /// Signs on to the daemon with the given state directory. `id` is a name, or a number for a casual client.
    pub fn connect_as(state: &Path, id: &str, timeout: Duration) -> Result<Self, ClientError> {
        let deadline = ha_sys::now() + timeout;
        if request::kind_of_id(id).is_none() {
            return Err(ClientError::BadName(id.to_owned()));
        }
        // Open this before creating any files, to distinguish "not running" from other errors.
        let (register_end, register) = open_register(state)?;
        let files = Pair::new(register.parent().unwrap_or(state), id)?;
        let rsp = files.listen()?;
        match fifo::write(register_end.as_fd(), &files.sign_on()) {
            Ok(_) => {}
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Err(ClientError::Busy),
            Err(e) => return Err(ClientError::Os(register, e)),
        }
        let (mut reader, mut answers, mut events) = (StreamReader::of_answers(), VecDeque::new(), VecDeque::new());
        let signon = loop {
            take(&rsp, &mut reader, &mut answers, &mut events, MAX_EVENTS)?;
            if let Some(answer) = answers.pop_front() {
                break good(request::SIGNON, answer)?;
            }
            pause(&rsp, deadline, timeout)?;
        };
        // This is possible only now, because the daemon opens its end when it replies.
        let req = files.speak()?;
        Ok(Self {
            id: id.to_owned(),
            timeout,
            signon,
            req,
            rsp,
            reader,
            answers,
            events,
            queue: VecDeque::new(),
            files,
        })
    }

    /// Sets the timeout for later replies.
    pub fn set_timeout(&mut self, timeout: Duration) {
        self.timeout = timeout;
    }

    /// The reply to the sign-on, with fields such as `node`, `hbversion`, `deadtime` and `keepalive`.
    pub fn signon(&self) -> &Message {
        &self.signon
    }

    /// The name of this node.
    pub fn node(&self) -> &str {
        self.signon.get(fields::NODE).unwrap_or("")
    }

    /// The client's PID or name.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// A descriptor that becomes readable when an event arrives or the daemon exits; see [`Client::event`]. It does not
    /// reflect events that are already buffered, so call [`Client::event`] until it returns `None` before waiting.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.rsp.as_fd()
    }

    /// For a caller that has not drained the events: a wait must not last while any are buffered.
    pub fn deadline(&self) -> Instant {
        if self.events.is_empty() {
            Instant::NEVER
        } else {
            Instant::default()
        }
    }

    /// Sends a request and returns all messages of the reply (`ok/more` … `OK`). Events that arrive in the meantime are
    /// buffered.
    pub fn ask(&mut self, question: &Message) -> Result<Vec<Message>, ClientError> {
        let reqtype = question.get(field::REQTYPE).unwrap_or("").to_owned();
        // Discard any late reply to an earlier request.
        self.answers.clear();
        self.send(question)?;
        let deadline = ha_sys::now() + self.timeout;
        let mut whole = Vec::new();
        loop {
            self.take(MAX_EVENTS)?;
            while let Some(answer) = self.answers.pop_front() {
                if answer.get(field::REQTYPE) != Some(&reqtype) {
                    continue;
                }
                let answer = good(&reqtype, answer)?;
                let more = answer.get(fields::RESULT) == Some(request::MORE);
                whole.push(answer);
                if !more {
                    return Ok(whole);
                }
            }
            pause(&self.rsp, deadline, self.timeout)?;
        }
    }

    /// Like [`Client::ask`], for requests that have a single reply.
    pub fn ask_one(&mut self, question: &Message) -> Result<Message, ClientError> {
        Ok(self.ask(question)?.pop().expect("ask() returns at least one message"))
    }

    /// Selects the events that this client receives. See [`Filter`].
    pub fn set_filter(&mut self, filter: Filter) -> Result<(), ClientError> {
        self.ask_one(&request::of(request::SETFILTER).with(field::FMASK, Value::hex(filter.0.into())))
            .map(drop)
    }

    /// Writes a line to heartbeat's log, prefixed with the client's name.
    pub fn log(&mut self, level: log::Level, text: &str) -> Result<(), ClientError> {
        let line = Self::line(level, "", text);
        self.ask_one(&line).map(drop)
    }

    /// Like `log`, but does not wait for the reply, which only reports rate limiting.
    pub fn note(&mut self, level: log::Level, text: &str) -> Result<(), ClientError> {
        self.tell(&Self::line(level, "", text))
    }

    /// Sends a request without waiting for the reply.
    pub fn tell(&mut self, request: &Message) -> Result<(), ClientError> {
        let request = self.request(request);
        self.queue.extend(&classic::encode(&request));
        self.push()
    }

    /// Builds the request for a log record. See [`ha_base::problem`] for `target`.
    #[doc(hidden)]
    pub fn line(level: log::Level, target: &str, text: &str) -> Message {
        let mut line = request::of(request::LOG)
            .with(field::LEVEL, level.as_str())
            .with(field::TEXT, text.replace('\n', " "));
        if problem::is_target(target) {
            line.set(field::PROBLEM, target);
        }
        line
    }

    /// Returns the next event, if there is one, without blocking.
    pub fn event(&mut self) -> Result<Option<Message>, ClientError> {
        // Discard unclaimed replies. `ask` consumes its own reply before it returns.
        self.answers.clear();
        if self.events.is_empty() {
            self.take(ENOUGH_EVENTS)?;
        }
        Ok(self.events.pop_front())
    }

    /// Waits for the next event. Returns `None` at the deadline.
    pub fn next_event(&mut self, deadline: Instant) -> Result<Option<Message>, ClientError> {
        loop {
            if let Some(event) = self.event()? {
                return Ok(Some(event));
            }
            if ha_sys::now() >= deadline {
                return Ok(None);
            }
            wait(&[Want::read(self.rsp.as_fd())], deadline).map_err(|e| ClientError::Os(self.files.rsp.clone(), e))?;
        }
    }

    /// Sends a message to the clients of this name on all nodes, including this client. Only named clients may send.
    /// Success does not imply delivery: a rejection arrives as an `hbapi-resp` event with `result=badreq` and the
    /// reason in `info`. The daemon sets the fields `from_id`, `to_id`, `client_gen` and `src`.
    pub fn send_to_cluster(&mut self, message: &Message) -> Result<(), ClientError> {
        let mut message = message.clone();
        message.remove(fields::DEST);
        self.write(&message)
    }

    /// Sends a message to the client of this name on one node.
    pub fn send_to_node(&mut self, node: &str, message: &Message) -> Result<(), ClientError> {
        let mut message = message.clone();
        message.set(fields::DEST, node);
        self.write(&message)
    }

    /// Returns whether `client` is signed on at `node`. Fails with [`ClientError::NoAnswer`] if a remote node does not
    /// reply within `wait`.
    pub fn client_status(&mut self, node: &str, client: &str, wait: Duration) -> Result<bool, ClientError> {
        self.answers.clear();
        self.send(
            &request::of(request::CLIENTSTATUS)
                .with(fields::NODE, node)
                .with(field::CLIENT, client),
        )?;
        let deadline = ha_sys::now() + wait;
        let is_it = |m: &Message| {
            m.kind() == request::RESPOND_CSTATUS
                && m.get(field::CLIENT) == Some(client)
                && m.get(fields::SRC).is_some_and(|src| src.eq_ignore_ascii_case(node))
        };
        loop {
            self.take(MAX_EVENTS)?;
            let answer = match self.events.iter().position(is_it) {
                Some(at) => self.events.remove(at),
                None => self.answers.pop_front(),
            };
            if let Some(answer) = answer {
                let answer = good(request::CLIENTSTATUS, answer)?;
                return Ok(answer.get(field::CLIENT_STATUS) == Some("online"));
            }
            pause(&self.rsp, deadline, wait)?;
        }
    }

    /// Signs off. The daemon does not reply. It is also safe to drop the client without signing off.
    pub fn signoff(mut self) -> Result<(), ClientError> {
        self.send(&request::of(request::SIGNOFF))
    }

    /// Sends a request.
    fn send(&mut self, message: &Message) -> Result<(), ClientError> {
        self.write(&self.request(message))
    }

    fn request(&self, message: &Message) -> Message {
        let mut message = message.clone();
        message.set(fields::DEST, self.node());
        message.set(field::PID, std::process::id().to_string());
        message.set(fields::FROM_ID, self.id.as_str());
        message
    }

    /// Writes a complete message. The daemon stops reading from named clients while a peer is slow to acknowledge. On
    /// timeout, the message is discarded, unless part of it has been written, in which case the rest stays at the head
    /// of the queue.
    fn write(&mut self, message: &Message) -> Result<(), ClientError> {
        let bytes = classic::encode(message);
        let deadline = ha_sys::now() + self.timeout;
        self.queue.extend(&bytes);
        loop {
            self.push()?;
            if self.queue.is_empty() {
                return Ok(());
            }
            if ha_sys::now() >= deadline {
                let Some(before) = self.queue.len().checked_sub(bytes.len()) else {
                    return Err(ClientError::NoAnswer(self.timeout));
                };
                self.queue.truncate(before);
                return Err(ClientError::Busy);
            }
            let room = Want {
                fd: self.req.as_fd(),
                write: true,
            };
            wait(&[room], deadline).map_err(|e| ClientError::Os(self.files.req.clone(), e))?;
        }
    }

    /// Queues a message for the clients of this name on one node or on all nodes, without blocking. [`Client::push`]
    /// sends any data that does not fit in the FIFO.
    pub fn queue(&mut self, node: Option<&str>, message: &Message) -> Result<(), ClientError> {
        let mut message = message.clone();
        message.remove(fields::DEST);
        if let Some(node) = node {
            message.set(fields::DEST, node);
        }
        let bytes = classic::encode(&message);
        if self.queue.len() + bytes.len() > MOST_QUEUED {
            return Err(ClientError::Busy);
        }
        self.queue.extend(&bytes);
        self.push()
    }

    /// If output is queued, returns the descriptor to poll. Call [`Client::push`] when it becomes writable.
    pub fn behind(&self) -> Option<Want<'_>> {
        let want = Want {
            fd: self.req.as_fd(),
            write: true,
        };
        (!self.queue.is_empty()).then_some(want)
    }

    /// Writes as much of the queue as the FIFO accepts.
    pub fn push(&mut self) -> Result<(), ClientError> {
        while !self.queue.is_empty() {
            let (first, _) = self.queue.as_slices();
            match fifo::write(self.req.as_fd(), first) {
                Ok(n) => drop(self.queue.drain(..n)),
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(e) if e.kind() == io::ErrorKind::BrokenPipe => return Err(ClientError::Closed),
                Err(e) => return Err(ClientError::Os(self.files.req.clone(), e)),
            }
        }
        Ok(())
    }

    fn take(&mut self, most: usize) -> Result<(), ClientError> {
        take(&self.rsp, &mut self.reader, &mut self.answers, &mut self.events, most)
    }
}

/// Reads the available input until `most` events are buffered, and separates replies from events. End-of-file is
/// reported only if this call read no messages, so that the daemon's last messages are delivered first.
fn take(
    rsp: &OwnedFd,
    reader: &mut StreamReader,
    answers: &mut VecDeque<Message>,
    events: &mut VecDeque<Message>,
    most: usize,
) -> Result<(), ClientError> {
    let mut buffer = [0; 16 * 1024];
    let before = answers.len() + events.len();
    loop {
        // Until the daemon opens its end, `read` returns end-of-file but `poll` reports nothing.
        let ready = wait(&[Want::read(rsp.as_fd())], Instant::default()).map_err(|e| os_error(&e))?;
        if !ready[0].read || (most < MAX_EVENTS && events.len() >= most) {
            return Ok(());
        }
        match fifo::read(rsp.as_fd(), &mut buffer) {
            Ok(0) if answers.len() + events.len() > before => return Ok(()),
            Ok(0) => return Err(ClientError::Closed),
            Ok(n) => {
                for result in reader.push(&buffer[..n]) {
                    let message = result.map_err(ClientError::Spoilt)?;
                    // A rejected message is not a reply to a request, so deliver the rejection as an event.
                    let unasked = message.get(field::REQTYPE) == Some(request::MESSAGE);
                    if message.kind() == request::ANSWER && !unasked {
                        answers.push_back(message);
                    } else {
                        events.push_back(message);
                        if events.len() > MAX_EVENTS {
                            events.pop_front();
                        }
                    }
                }
            }
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => return Ok(()),
            Err(e) => return Err(os_error(&e)),
        }
    }
}

fn os_error(error: &io::Error) -> ClientError {
    ClientError::Os(PathBuf::from("heartbeat replies"), io::Error::from(error.kind()))
}

fn pause(rsp: &OwnedFd, deadline: Instant, timeout: Duration) -> Result<(), ClientError> {
    if ha_sys::now() >= deadline {
        return Err(ClientError::NoAnswer(timeout));
    }
    wait(&[Want::read(rsp.as_fd())], deadline).map_err(|e| os_error(&e))?;
    Ok(())
}

fn good(reqtype: &str, answer: Message) -> Result<Message, ClientError> {
    match answer.get(fields::RESULT) {
        Some(request::OK | request::MORE) => Ok(answer),
        Some(_) | None => Err(ClientError::Refused {
            reqtype: reqtype.to_owned(),
            info: answer.get(fields::INFO).map(str::to_owned),
        }),
    }
}
