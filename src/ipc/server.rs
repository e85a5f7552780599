//! The daemon's side of client connections.
//!
//! A client creates a pair of FIFOs, writes its sign-on request to `register`, and then communicates over the pair. The
//! owner of the FIFOs is the client's identity. [`place`] explains how other users are kept out.
//!
//! The daemon never blocks on a client. It reads a bounded number of requests per loop iteration, and queues a bounded
//! number of bytes for each client. It drops clients that die, stop reading or send malformed messages.
//!
//! Named clients can send messages to the cluster. If the daemon's send queue is full, messages accumulate in the
//! client's FIFO until the client blocks. Clients are served round-robin, so a flooding client cannot starve the
//! others.

use super::leftovers::Leftovers;
use super::place;
use ha_base::ids::ClientId;
use ha_base::msg::request::{self, Identity, Kind, field};
use ha_base::msg::stream::StreamReader;
use ha_base::msg::{Message, classic, fields};
use ha_base::sorted::Map;
use ha_base::time::Instant;
use ha_sys::fifo::{self, Access, Facts};
use ha_sys::files;
use ha_sys::poll::{Ready, Want, wait};
use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The group whose members may use the API, as in heartbeat 3.0.6.
pub(super) const GROUP: &str = "haclient";
/// The user that the daemon runs as when it is started by root.
const USER: &str = "hacluster";
/// The directories of the client FIFOs.
const DIRECTORIES: [&str; 2] = ["casual", "api"];
/// Each client needs two descriptors, so this stays below the usual limit of 1024. A typical node has only a few
/// clients.
const MAX_CLIENTS: usize = 256;
/// The limit for all non-root clients together. The remaining slots are reserved, so that root cannot be locked out.
const MAX_OF_OTHERS: usize = 192;
/// The limit for a single non-root user.
const MAX_OF_A_USER: usize = 32;
/// The maximum backlog of a client, in addition to the 64 KiB in its FIFO. It holds two maximum-size messages.
const MAX_QUEUE: usize = 512 * 1024;
/// The maximum backlog of all clients together. Above this, clients whose backlog exceeds `USUAL_QUEUE` are dropped.
const MAX_QUEUES: usize = 8 * 1024 * 1024;
/// A backlog up to this size is normal for a client that is reading a reply.
const USUAL_QUEUE: usize = 64 * 1024;
/// The maximum number of messages from named clients per iteration, which keeps iterations short.
const MESSAGES_A_TURN: usize = 64;
/// Fewer clients than this do not use enough memory to be worth releasing.
const CROWD: usize = 8;
/// The number of 4096-byte reads per iteration, from `register` and from each client.
const REGISTER_READS: usize = 16;
const CLIENT_READS: usize = 4;
/// The number of reads from a client that has closed its reply FIFO: enough to empty a FIFO of 64 KiB.
const LAST_READS: usize = 16;

/// An event from a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ServerEvent {
    Request {
        client: ClientId,
        who: Identity,
        message: Message,
    },
    /// The client disconnected, or the server dropped it. This is not reported for clients removed with `drop_client`.
    Gone { client: ClientId, why: &'static str },
}

/// A signal to send to a client that asked to be notified of new messages.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wake {
    /// The subdirectory and base name of the client's FIFOs, in the form that [`place::answers`] accepts.
    pub pair: String,
    pub pid: u32,
    pub signal: u8,
}

/// The state of a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Course {
    Open,
    /// The client closed its request FIFO, as `echo … >70.req` does in a shell. Its requests are still answered.
    Ending,
    /// Like `Ending`, but some of its requests are still queued. The FIFO is not polled, because it would always be
    /// ready.
    Leaving,
    /// `drop_client` was called. Queued output is still written, but requests are ignored.
    Closing,
    /// The connection is broken. The next iteration removes it and notifies the daemon.
    Lost,
}

#[derive(Debug)]
struct Conversation {
    name: String,
    /// The path of the FIFOs relative to the daemon's directory, without `.req` or `.rsp`.
    pair: String,
    kind: Kind,
    who: Identity,
    place: (u64, u64),
    req: OwnedFd,
    rsp: OwnedFd,
    reader: StreamReader,
    /// Requests that have been read but not yet passed to the daemon.
    inbox: VecDeque<Message>,
    queue: VecDeque<u8>,
    course: Course,
    /// The reason for the disconnection, as reported in the API.
    why: &'static str,
    /// The PID to notify after a write, and the signal to use.
    signal: Option<(u32, u8)>,
    written: bool,
}

/// A FIFO that accepts sign-on requests.
#[derive(Debug)]
struct Listener {
    register: OwnedFd,
    reader: StreamReader,
}

impl Listener {
    fn new(register: OwnedFd) -> Self {
        Self {
            register,
            reader: StreamReader::default(),
        }
    }
}

/// All client connections and sign-on FIFOs.
#[derive(Debug)]
pub struct Server {
    listeners: Vec<Listener>,
    /// The parent of the client FIFO directories.
    directory: PathBuf,
    talks: Map<ClientId, Conversation>,
    left: Leftovers,
    /// The peak number of clients since `crowd_has_left` last returned true.
    most: usize,
    last: u64,
    /// The client to serve first in the next iteration.
    turn_of: ClientId,
    more: bool,
}

impl Server {
    /// Creates `register` and the client FIFO directories for the daemon whose legacy directory is `state`; see
    /// [`place`]. The master calls this, because the core process that serves the clients may lack the privileges.
    pub fn create(state: &Path) -> io::Result<OwnedFd> {
        let directory = place::make(state);
        let group = fifo::group_id(GROUP);
        if group.is_none() {
            log::warn!(
                "register: group {GROUP} does not exist; only root can query heartbeat. \
                 Create the group, then restart heartbeat"
            );
        }
        let register = match create_in(&directory, group) {
            // In a container, the group ID may be unmapped.
            Err(e) if group.is_some() && e.kind() != io::ErrorKind::NotFound => {
                log::warn!("register: cannot change the group to {GROUP}: {e}; only root can query heartbeat");
                create_in(&directory, None)
            }
            other => other,
        }?;
        // For lrmd, the whole legacy directory is a link.
        let has_old = directory != state && !place::is_link(state);
        for subdirectory in DIRECTORIES.iter().filter(|_| has_old) {
            let old = state.join(subdirectory);
            place::link(&old, &directory.join(subdirectory));
        }
        Ok(register)
    }

    /// `state` has the same meaning as in [`Server::create`].
    pub fn new(register: OwnedFd, state: impl AsRef<Path>) -> Self {
        Self {
            listeners: vec![Listener::new(register)],
            directory: place::of(state.as_ref()),
            talks: Map::new(),
            left: Leftovers::default(),
            most: 0,
            last: 0,
            turn_of: ClientId(0),
            more: false,
        }
    }

    /// Also accepts sign-ons from `register` at the legacy location. See [`place::old_end`].
    #[must_use]
    pub fn with_old_register(mut self, register: OwnedFd) -> Self {
        self.listeners.push(Listener::new(register));
        self
    }

    /// Whether messages were held back only by the per-iteration limit, so that the next iteration should run
    /// immediately.
    pub fn has_more(&self) -> bool {
        self.more
    }

    /// Returns the descriptors to poll: each `register` FIFO, followed by two for each client.
    pub fn wants(&self) -> Vec<Want<'_>> {
        let mut wants: Vec<Want<'_>> = self.listeners.iter().map(|d| Want::read(d.register.as_fd())).collect();
        for talk in self.talks.values().filter(|t| t.course != Course::Leaving) {
            let ending = talk.course == Course::Ending;
            // A closed request FIFO would always be ready. Also stop reading while earlier requests are queued.
            let req = if ending || !talk.inbox.is_empty() {
                &talk.rsp
            } else {
                &talk.req
            };
            wants.push(Want::read(req.as_fd()));
            wants.push(Want {
                fd: talk.rsp.as_fd(),
                write: ending || !talk.queue.is_empty(),
            });
        }
        wants
    }

    /// Runs one iteration, and passes on at most `room` messages from named clients. `ready` must correspond to the
    /// last [`Server::wants`], in the same order. Connections are added and removed only here, so intervening replies
    /// do not affect that order. Call this in every iteration of the event loop, because it also reports connections
    /// that `reply` found to be broken.
    pub fn pump(&mut self, ready: &[Ready], room: usize) -> Vec<ServerEvent> {
        let mut events = Vec::new();
        let mut ended = Vec::new();
        let mut ready = ready.iter().copied();
        let probes: Vec<bool> = self
            .listeners
            .iter()
            .map(|_| ready.next().unwrap_or_default().read)
            .collect();
        for (&client, talk) in &mut self.talks {
            if talk.course == Course::Leaving {
                continue;
            }
            let req = ready.next().unwrap_or_default();
            let rsp = ready.next().unwrap_or_default();
            talk.turn(req, rsp);
            match talk.course {
                Course::Open | Course::Ending | Course::Leaving => {}
                Course::Closing if !talk.queue.is_empty() => {}
                Course::Closing => ended.push(client),
                Course::Lost => {
                    ended.push(client);
                    events.push(ServerEvent::Gone { client, why: talk.why });
                }
            }
        }
        for client in ended {
            if let Some(talk) = self.talks.remove(&client).filter(|t| t.kind == Kind::Casual) {
                self.left
                    .add(ha_sys::now(), &self.directory.join(&talk.pair), talk.place);
            }
        }
        if probes.contains(&true) {
            self.left.sweep(ha_sys::now());
        }
        for (listener, _) in probes.iter().enumerate().filter(|(_, probes)| **probes) {
            self.sign_ons(listener, &mut events);
        }
        self.hand_on(room, &mut events);
        for talk in self.talks.values_mut() {
            if talk.course == Course::Leaving && talk.inbox.is_empty() {
                talk.course = Course::Ending;
            }
        }
        events
    }

    /// Passes requests to the daemon: all requests from casual clients, then those from named clients round-robin, up
    /// to `room`.
    fn hand_on(&mut self, room: usize, events: &mut Vec<ServerEvent>) {
        let mut named: VecDeque<ClientId> = VecDeque::new();
        for (&client, talk) in &mut self.talks {
            let who = talk.who;
            match talk.kind {
                Kind::Casual => {
                    let all = talk.inbox.drain(..);
                    events.extend(all.map(|message| ServerEvent::Request { client, who, message }));
                }
                Kind::Named => {
                    // A request needs no room on the network, so a client can sign on while the others are paused.
                    let is_request = |message: &&Message| room == 0 && message.kind() == request::REQUEST;
                    let requests = talk.inbox.iter().take_while(is_request).count();
                    let requests = talk.inbox.drain(..requests);
                    events.extend(requests.map(|message| ServerEvent::Request { client, who, message }));
                    named.extend((!talk.inbox.is_empty()).then_some(client));
                }
            }
        }
        let first = named.iter().position(|c| *c >= self.turn_of).unwrap_or(0);
        named.rotate_left(first);
        let mut left = room.min(MESSAGES_A_TURN);
        while left > 0
            && let Some(client) = named.pop_front()
        {
            let Some(talk) = self.talks.get_mut(&client) else {
                continue;
            };
            let who = talk.who;
            if let Some(message) = talk.inbox.pop_front() {
                events.push(ServerEvent::Request { client, who, message });
                left -= 1;
            }
            if !talk.inbox.is_empty() {
                named.push_back(client);
            }
        }
        self.more = room > MESSAGES_A_TURN && !named.is_empty();
        self.turn_of = named.front().copied().unwrap_or(ClientId(0));
    }

    /// Returns true once after most of a large number of clients have left, so that their memory can be released.
    pub fn crowd_has_left(&mut self) -> bool {
        self.most = self.most.max(self.talks.len());
        let left = self.most >= CROWD && self.talks.len() <= self.most / 4;
        if left {
            self.most = self.talks.len();
        }
        left
    }

    /// Returns the clients to signal because they have new messages. Once per iteration is enough, because signals
    /// coalesce.
    pub fn wakes(&mut self) -> Vec<Wake> {
        let mut wakes = Vec::new();
        for talk in self.talks.values_mut() {
            let written = std::mem::take(&mut talk.written);
            if let (true, Some((pid, signal))) = (written, talk.signal) {
                wakes.push(Wake {
                    pair: talk.pair.clone(),
                    pid,
                    signal,
                });
            }
        }
        wakes
    }

    /// Sets the signal that `pid` receives after each later write. 0 disables it.
    pub fn set_signal(&mut self, client: ClientId, pid: u32, signal: u8) {
        if let Some(talk) = self.talks.get_mut(&client) {
            talk.signal = (signal != 0).then_some((pid, signal));
        }
    }

    /// Queues a message for a client. A client that does not read is dropped, and the next `pump` reports it.
    pub fn reply(&mut self, client: ClientId, message: &Message) {
        let Some(talk) = self.talks.get(&client) else {
            return;
        };
        match talk.course {
            Course::Open | Course::Ending | Course::Leaving => {}
            Course::Closing | Course::Lost => return,
        }
        let bytes = classic::encode(message);
        let queued = talk.queue.len();
        let all = || self.talks.values().map(|t| t.queue.len()).sum::<usize>();
        let too_much = queued + bytes.len() > MAX_QUEUE || (queued > USUAL_QUEUE && all() + bytes.len() > MAX_QUEUES);
        let Some(talk) = self.talks.get_mut(&client) else {
            return;
        };
        if too_much {
            log::warn!(
                "client {} is not reading its replies ({} KiB are waiting); disconnecting it",
                talk.name,
                queued / 1024
            );
            talk.lose("slow");
            return;
        }
        talk.queue.extend(bytes);
        talk.flush();
    }

    /// Closes a connection after its queued replies have been written.
    pub fn drop_client(&mut self, client: ClientId) {
        if let Some(talk) = self.talks.get_mut(&client) {
            talk.course = Course::Closing;
            talk.inbox.clear();
        }
    }

    fn sign_ons(&mut self, listener: usize, events: &mut Vec<ServerEvent>) {
        let mut buffer = [0; fifo::ATOMIC];
        // Any group member can write here, so log at most one line per iteration.
        let mut refused: Option<String> = None;
        let mut count = 0u32;
        for _ in 0..REGISTER_READS {
            let listener = &mut self.listeners[listener];
            let n = match fifo::read(listener.register.as_fd(), &mut buffer) {
                Ok(0) => break,
                Ok(n) => n,
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => break,
                Err(e) => {
                    log::error!("register: cannot be read: {e}");
                    break;
                }
            };
            for result in listener.reader.push(&buffer[..n]) {
                let why = match result {
                    Ok(message) => match self.sign_on(message, events) {
                        Ok(()) => continue,
                        Err(why) => why,
                    },
                    Err(why) => format!("register: ignoring input that {why}"),
                };
                refused.get_or_insert(why);
                count += 1;
            }
        }
        if let Some(why) = refused {
            match count {
                1 => log::warn!("{why}"),
                _ => log::warn!("{why} (and {} more)", count - 1),
            }
        }
    }

    fn sign_on(&mut self, message: Message, events: &mut Vec<ServerEvent>) -> Result<(), String> {
        if message.kind() != request::REQUEST || message.get(field::REQTYPE) != Some(request::SIGNON) {
            return Err("register: ignoring a message that is not a sign-on".to_owned());
        }
        let name = message.get(fields::FROM_ID).unwrap_or("").to_owned();
        let Some(kind) = request::kind_of_id(&name) else {
            return Err("register: ignoring a sign-on whose from_id is neither a pid nor a name".to_owned());
        };
        let word = message.get(place::WORD);
        if !word.is_none_or(place::is_word) {
            return Err(format!(
                "client {name}: ignoring a sign-on whose {} is not a word",
                place::WORD
            ));
        }
        let pair = format!("{}/{}", directory_of(kind), place::pair_name(&name, word));
        let open = |suffix: &str, access| {
            let path = self.directory.join(format!("{pair}.{suffix}"));
            fifo::open_fifo(&path, access).map_err(|e| format!("client {name}: {}: {e}", path.display()))
        };
        let (req, req_facts) = open("req", Access::Read)?;
        let (rsp, rsp_facts) = open("rsp", Access::Write)?;
        let refuse = |why: &str| {
            // There is no queue yet, so the client is notified only if its FIFO has space.
            let _ = fifo::write(rsp.as_fd(), &classic::encode(&request::refusal(request::SIGNON, why)));
            Err(format!("client {name}: {why}"))
        };
        if let Some(why) = unsafe_pair(&req_facts, &rsp_facts) {
            return refuse(why);
        }
        let who = Identity {
            uid: req_facts.uid,
            gid: req_facts.gid,
        };
        if self.talks.len() >= MAX_CLIENTS {
            return refuse("too many clients");
        }
        let of_this_user = self.talks.values().filter(|t| t.who.uid == who.uid).count();
        if who.uid != 0 && (of_this_user >= MAX_OF_A_USER || self.talks.len() >= MAX_OF_OTHERS) {
            return refuse("too many clients for this user");
        }
        let alive = |t: &Conversation| t.name == name && !matches!(t.course, Course::Closing | Course::Lost);
        if let Some((&client, old)) = self.talks.iter_mut().find(|(_, t)| alive(t)) {
            if old.place == req_facts.place {
                return Err(format!("client {name}: duplicate sign-on; ignored"));
            }
            if kind == Kind::Named && old.course == Course::Open && old.is_heard() {
                return refuse("duplicate add request: a client with this name is already signed on");
            }
            // The old process exited unnoticed, and a new one is using its PID or name.
            old.course = Course::Closing;
            old.queue.clear();
            old.inbox.clear();
            events.push(ServerEvent::Gone { client, why: "EOF" });
        }
        self.last += 1;
        let client = ClientId(self.last);
        self.talks.insert(
            client,
            Conversation {
                name,
                pair,
                kind,
                who,
                place: req_facts.place,
                req,
                rsp,
                reader: StreamReader::default(),
                // Queue the sign-on like any request, because a named client must be announced to the cluster.
                inbox: VecDeque::from([message]),
                queue: VecDeque::new(),
                course: Course::Open,
                why: "EOF",
                signal: None,
                written: false,
            },
        );
        Ok(())
    }
}

fn directory_of(kind: Kind) -> &'static str {
    match kind {
        Kind::Casual => DIRECTORIES[0],
        Kind::Named => DIRECTORIES[1],
    }
}

/// Creates `register` and the client FIFO directories.
fn create_in(directory: &Path, group: Option<u32>) -> io::Result<OwnedFd> {
    let named = |path: &Path, e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", path.display()));
    let me = files::own_user();
    // The core process drops root privileges. crmd and the tests keep their current user.
    let server = Some(me)
        .filter(|me| *me != 0)
        .or_else(|| files::user_id(USER))
        .unwrap_or(0);
    for subdirectory in DIRECTORIES {
        let path = directory.join(subdirectory);
        let make = || match group {
            Some(group) => fifo::make_client_dir(&path, server, group),
            None => fifo::make_dir(&path, 0o700, None).map(|()| true),
        };
        let guarded = make().or_else(|_| {
            // The directory may belong to an earlier daemon's user.
            let _ = std::fs::remove_dir_all(&path);
            make()
        });
        if !guarded.map_err(|e| named(&path, e))? {
            log::warn!(
                "{}: this file system has no ACLs; only root and {USER} can query heartbeat. \
                 Use a tmpfs with CONFIG_TMPFS_POSIX_ACL",
                path.display()
            );
        }
        // Remove the FIFOs of killed clients. Live clients create new ones after a daemon starts, and named clients
        // that run as root or the daemon's user replace their own.
        for entry in std::fs::read_dir(&path).map_err(|e| named(&path, e))?.flatten() {
            let owner = entry.metadata().map(|m| m.uid());
            if subdirectory == DIRECTORIES[0] || !owner.is_ok_and(|uid| uid == 0 || uid == server) {
                let _ = std::fs::remove_file(entry.path());
            }
        }
    }
    let register = directory.join("register");
    let mode = if group.is_some() { 0o620 } else { 0o600 };
    fifo::make_ours(&register, mode, group).map_err(|e| named(&register, e))
}

/// Returns the reason why the ownership of this FIFO pair cannot be trusted, if there is one.
fn unsafe_pair(req: &Facts, rsp: &Facts) -> Option<&'static str> {
    if req.links != 1 || rsp.links != 1 {
        return Some("its FIFOs have additional hard links");
    }
    if (req.uid, req.gid) != (rsp.uid, rsp.gid) {
        return Some("its two FIFOs do not belong to the same user");
    }
    if req.mode & 0o027 != 0 {
        return Some("its request FIFO is writable by other users; the mode must be 0640");
    }
    if rsp.mode & 0o047 != 0 {
        return Some("its answer FIFO is readable by other users; the mode must be 0620");
    }
    None
}

impl Conversation {
    /// Performs any reads and writes that are possible without blocking.
    fn turn(&mut self, req: Ready, rsp: Ready) {
        if rsp.write {
            self.flush();
        }
        if self.course == Course::Ending {
            if rsp.hangup || self.queue.is_empty() {
                self.lose("EOF");
            }
            return;
        }
        let mut at_end = false;
        // Read the client's last requests even if it has closed the reply FIFO.
        if req.read || rsp.hangup {
            let mut buffer = [0; fifo::ATOMIC];
            let reads = if rsp.hangup { LAST_READS } else { CLIENT_READS };
            for _ in 0..reads {
                match fifo::read(self.req.as_fd(), &mut buffer) {
                    Ok(0) => at_end = true,
                    Ok(n) => {
                        if self.course == Course::Open {
                            self.requests(&buffer[..n]);
                        }
                        continue;
                    }
                    Err(e) if e.kind() == io::ErrorKind::WouldBlock => at_end = rsp.hangup,
                    Err(e) => {
                        log::warn!("client {}: its request FIFO cannot be read: {e}", self.name);
                        at_end = true;
                    }
                }
                break;
            }
        }
        // If the reply FIFO is closed and the requests exceed one iteration, ignore the rest.
        let at_end = at_end || (rsp.hangup && !self.inbox.is_empty());
        if at_end {
            match self.course {
                // The daemon dropped this client, so it needs no notification.
                Course::Closing => self.queue.clear(),
                Course::Open if !self.inbox.is_empty() => self.course = Course::Leaving,
                Course::Open if !rsp.hangup => self.course = Course::Ending,
                Course::Open | Course::Ending | Course::Leaving => self.lose("EOF"),
                Course::Lost => {}
            }
        }
    }

    fn lose(&mut self, why: &'static str) {
        if self.course != Course::Lost {
            self.course = Course::Lost;
            self.why = why;
        }
    }

    /// Whether a process has the reply FIFO open.
    fn is_heard(&self) -> bool {
        let ready = wait(&[Want::read(self.rsp.as_fd())], Instant::default());
        ready.is_ok_and(|r| !r[0].hangup)
    }

    fn requests(&mut self, bytes: &[u8]) {
        for result in self.reader.push(bytes) {
            match result {
                Ok(message) => self.inbox.push_back(message),
                Err(why) => {
                    log::warn!("client {} sent input that {why}; disconnecting it", self.name);
                    // The queue is discarded with the client, so the client is notified only if its FIFO has space.
                    if self.queue.is_empty() {
                        let why = format!("badclient: its input {why}");
                        let _ = fifo::write(
                            self.rsp.as_fd(),
                            &classic::encode(&request::refusal(request::MESSAGE, &why)),
                        );
                    }
                    self.lose("badclient");
                    return;
                }
            }
        }
    }

    fn flush(&mut self) {
        while !self.queue.is_empty() {
            let (front, _) = self.queue.as_slices();
            match fifo::write(self.rsp.as_fd(), front) {
                Ok(n) => {
                    drop(self.queue.drain(..n));
                    self.written = true;
                }
                Err(e) if e.kind() == io::ErrorKind::WouldBlock => return,
                // No write error is recoverable. EPIPE means that the client has closed its reply FIFO.
                Err(e) => {
                    self.queue.clear();
                    match self.course {
                        // `turn` sees the hangup, and reads the client's last requests first.
                        Course::Open if e.kind() == io::ErrorKind::BrokenPipe => {}
                        // Its last requests are still handled.
                        Course::Closing | Course::Leaving => {}
                        Course::Open | Course::Ending | Course::Lost => self.lose("EOF"),
                    }
                    return;
                }
            }
        }
        // Release the memory that a slow client's backlog needed.
        if self.queue.capacity() > USUAL_QUEUE {
            self.queue.shrink_to_fit();
        }
    }
}
