//! crmd, the heartbeat client that makes its node a member of the crm.
//!
//! * `dc`: the DC's plans and transitions; `watch`: status changes; `fence`: node fencing
//! * `quorum`: grants and self-fencing under `witness` or `quorum on`
//! * `local_executor`: the agents of this node, run by lrmd for the DC
//! * `tool_server`: tool requests; `cleanup`, `cleanup_report`: those that change the status
//! * `attributes`: attribute dampening
//! * `private`: attributes that are not in the CIB
//! * `leases`: the leases of this node's addresses; `links`: whether their interfaces work
//! * `acl`: what a user may read and change in the CIB
//! * `disk`: the writer thread; [`store`]: the CIB on disk
//! * `messages`: messages between crmds
//! * `perform`: carries out the actions of all these machines; `stop`: the clean shutdown of this node
//!
//! [`ha_crm_model::membership::Membership`] decides the members, the DC and the contents of the CIB.
//! [`ha_crm_model::policy`] decides what to do, and [`ha_crm_model::transition`] in which order. crmd connects them to
//! heartbeat, lrmd, the tools and the disk in a single non-blocking loop. Messages that heartbeat cannot accept yet are
//! queued.

mod attributes;
mod cleanup;
mod cleanup_report;
mod dc;
mod disk;
mod fence;
mod leases;
mod links;
mod local_executor;
mod messages;
mod peers;
mod perform;
mod private;
mod quorum;
mod reported_problems;
mod results;
mod stop;
pub mod store;
mod tool_server;
mod watch;

use crate::crmd::store::Store;
use attributes::Attributes;
use dc::Dc;
use disk::{Disk, Stored};
use fence::Fence;
use ha_base::ids::NodeName;
use ha_base::msg::request::{self, field};
use ha_base::msg::{Message, fields};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_conf::hostcache::uuid_text;
use ha_crm_model::cib::words;
use ha_crm_model::fencing::machine::{self as fencing, Reaction};
use ha_crm_model::membership::{Configured, Event, Membership, Settings};
use ha_ipc::client::{Client, ClientError, Filter};
use ha_ipc::relay;
use ha_sys::interrupt::Interrupts;
use ha_sys::poll::{Ready, Want, wait};
use leases::Addresses;
use links::Links;
use local_executor::LocalExecutor;
use perform::Submitter;
use reported_problems::ToldProblems;
use std::collections::{BTreeMap, VecDeque};
use stop::Stop;
use tool_server::{PendingRequest, ToolServer};
use watch::Watch;

/// The client name with which crmd signs on to heartbeat.
pub const NAME: &str = "crmd";
/// The daemon normally replies within a millisecond, but may take longer on a machine that is swapping.
const TIMEOUT: Duration = Duration::from_secs(10);
/// heartbeat's core process is restarted within milliseconds, and its master process slightly later.
const BACK_WITHIN: Duration = Duration::from_secs(5);
const PROBE_EVERY: Duration = Duration::from_millis(20);
/// The interval between attempts to read an unreadable CIB.
const LOAD_AGAIN: Duration = Duration::from_secs(1);
/// The maximum number of heartbeat messages handled per turn, so that other work is not starved.
const NEWS_A_TURN: usize = 64;
/// The time within which a node that has detected the loss of quorum has usually stopped its resources.
const STOP_MARGIN: Duration = Duration::from_secs(1);

struct Crmd {
    /// `None` while disconnected from heartbeat.
    client: Option<Client>,
    me: NodeName,
    uuid: String,
    membership: Membership,
    local: LocalExecutor,
    dc: Option<Dc>,
    watch: Watch,
    fence: Fence,
    quorum: quorum::Quorum,
    tools: ToolServer,
    attributes: Attributes,
    private: private::Private,
    disk: Disk,
    /// The CIB changes that have been submitted and not yet answered.
    submitted: BTreeMap<u64, Submitter>,
    /// Tool requests that are waiting for other nodes or for lrmd.
    asked: BTreeMap<u64, PendingRequest>,
    /// On the DC, the nodes that are waiting for the cluster to become idle.
    waiting: Vec<(NodeName, u64)>,
    last: u64,
    /// The DC must not start anything before this time.
    start_from: Instant,
    /// This node has agreed on the CIB with its peers. Until then, its copy on disk may be stale.
    joined: bool,
    /// This process has seen a partition with quorum.
    had_quorum: bool,
    stop: Stop,
    /// The error that ended the connection to heartbeat.
    broken: Option<ClientError>,
    again: VecDeque<Vec<ha_crm_model::cib::Edit>>,
    told: ToldProblems,
    /// The local addresses, as last reported to heartbeat.
    addresses: Addresses,
    left_alone: leases::LeftAlone,
    links: Links,
    /// The last plan assumed that a peer is not receiving this node's heartbeats.
    gives_way: bool,
    /// The nodes for which `gives_way` was decided.
    deaf: Vec<NodeName>,
    /// The DC has been idle since the current view was formed.
    was_idle: bool,
}

/// Runs until a signal or an error. Returns the reaction if this node was fenced.
pub fn run() -> Result<Option<Reaction>, ClientError> {
    let interrupt = Interrupts::of_interruption().map_err(|e| ClientError::Os("signals".into(), e))?;
    let Some(mut program) = Crmd::begin(&interrupt)? else {
        return Ok(None);
    };
    loop {
        if let Err(e) = program.turn() {
            program.broken.get_or_insert(e);
        }
        if program.fence.reaction == Some(Reaction::Panic) {
            let _ = program.flush();
            return Ok(program.fence.reaction);
        }
        if let Some(why) = program.broken.take() {
            program.reconnect(why)?;
            continue;
        }
        if program.stop == Stop::Left {
            program.flush()?;
            program.client.take().map_or(Ok(()), Client::signoff)?;
            return Ok(program.fence.reaction);
        }
        let deadline = program.deadline();
        let (interrupted, tools) = {
            let mut wants = vec![Want::read(interrupt.fd()), Want::read(program.disk.fd())];
            wants.extend(program.client.iter().map(|c| Want::read(c.fd())));
            wants.extend(program.client.iter().filter_map(Client::behind));
            wants.extend(program.links.want());
            let lrm = program.local.lrm().wants();
            let before_tools = wants.len() + lrm.len();
            wants.extend(lrm);
            wants.extend(program.tools.server.wants());
            let ready = wait(&wants, deadline).map_err(|e| ClientError::Os("events".into(), e))?;
            let tools: Vec<Ready> = ready[before_tools..].to_vec();
            (ready[0].read, tools)
        };
        if interrupted {
            program.stop_asked(&interrupt);
        }
        program.requests(&tools);
    }
}

impl Crmd {
    /// Returns `None` if it was told to exit before it could start.
    fn begin(interrupt: &Interrupts) -> Result<Option<Self>, ClientError> {
        let os = |path: std::path::PathBuf| move |e| ClientError::Os(path, e);
        let mut client = Client::sign_on(NAME, TIMEOUT)?;
        client.set_filter(Filter::NEWS)?;
        let me: NodeName = client
            .node()
            .parse()
            .map_err(|_| ClientError::BadName(client.node().to_owned()))?;
        let uuid = uuid_of(&mut client, me.as_str())?.unwrap_or_else(|| me.to_string());
        let tools = ToolServer::open(&paths::crm()).map_err(os(paths::crm()))?;
        let mut store = Store::new(paths::crm());
        let Some(found) = load(&mut store, &mut client, interrupt)? else {
            return Ok(None);
        };
        for line in &found.said {
            log::log!(line.0, "{}", line.1);
        }
        let disk = Disk::start(store).map_err(os(paths::crm()))?;
        let ms = |name, otherwise| Duration::from_millis(client.signon().hex(name).unwrap_or(otherwise));
        let now = ha_sys::now();
        let settings = Settings {
            keepalive: ms(field::KEEPALIVE, 1000),
            deadtime: ms(field::DEADTIME, 30_000),
            stop_margin: STOP_MARGIN,
            life: life(),
        };
        let (nodes, heard) = nodes_of(&mut client)?;
        let membership = Membership::new(&me, &uuid, nodes, settings, found.cib, found.mark, now);
        let mut program = Self {
            local: LocalExecutor::new(&uuid, me.as_str()),
            fence: Fence::new(me.clone(), settings.deadtime),
            client: Some(client),
            me,
            uuid,
            membership,
            dc: None,
            watch: Watch::default(),
            quorum: quorum::Quorum::default(),
            tools,
            attributes: Attributes::default(),
            private: private::Private::default(),
            disk,
            submitted: BTreeMap::new(),
            asked: BTreeMap::new(),
            waiting: Vec::new(),
            last: 0,
            start_from: now,
            joined: false,
            had_quorum: false,
            stop: Stop::No,
            broken: None,
            again: VecDeque::new(),
            told: ToldProblems::default(),
            addresses: Addresses::default(),
            left_alone: leases::LeftAlone::default(),
            links: Links::new(settings.keepalive, settings.deadtime),
            gives_way: false,
            deaf: Vec::new(),
            was_idle: false,
        };
        program.feed(Event::History {
            lrm: program.local.history(),
        })?;
        log::info!("node {} ({}): starting the crm", program.me, program.uuid);
        program.heard(heard)?;
        Ok(Some(program))
    }

    fn heard(&mut self, heard: Vec<(NodeName, bool)>) -> Result<(), ClientError> {
        for (node, alive) in heard {
            if node != self.me {
                self.feed(Event::NodeHeard { node, alive })?;
            }
        }
        Ok(())
    }

    /// Reconnects after a heartbeat process has died. Messages in transit may have been lost.
    fn reconnect(&mut self, why: ClientError) -> Result<(), ClientError> {
        // Dropping the old client removes its FIFOs, which have the same names as the new ones.
        drop(self.client.take());
        let until = ha_sys::now() + BACK_WITHIN;
        let mut client = loop {
            match Client::sign_on(NAME, TIMEOUT) {
                Ok(client) => break client,
                Err(_) if ha_sys::now() < until => std::thread::sleep(PROBE_EVERY),
                Err(_) => return Err(why),
            }
        };
        client.set_filter(Filter::NEWS)?;
        log::warn!("reconnected to heartbeat after losing the connection ({why})");
        let (nodes, heard) = nodes_of(&mut client)?;
        self.client = Some(client);
        self.quorum.protection.reconnected();
        self.tell_problems(true)?;
        self.repeat_addresses()?;
        self.feed(Event::Nodes(nodes))?;
        self.heard(heard)?;
        self.repeat_orders()
    }

    fn heartbeat(&mut self) -> Result<&mut Client, ClientError> {
        self.client.as_mut().ok_or(ClientError::Closed)
    }

    fn flush(&mut self) -> Result<(), ClientError> {
        relay::flush(self.heartbeat()?)
    }

    fn number(&mut self) -> u64 {
        self.last += 1;
        self.last
    }

    fn deadline(&self) -> Instant {
        let mut at = self.membership.deadline().min(self.local.lrm().deadline());
        at = at
            .min(self.attributes.deadline())
            .min(self.told.deadline())
            .min(self.links.deadline())
            .min(self.left_alone.deadline());
        if self.may_plan() {
            at = at.min(
                self.dc
                    .as_ref()
                    .map_or(Instant::NEVER, Dc::deadline)
                    .max(self.start_from),
            );
        }
        at.min(self.stop_deadline()).min(self.fence.machine.deadline())
    }

    fn may_plan(&self) -> bool {
        // With fencing, the plan resets a lost node instead of waiting for it, unless that has been done already.
        let has_no_fencing = || self.membership.cib().property("stonith-enabled").and_then(words::truth) == Some(false);
        let must_wait =
            |node| self.fence.machine.was_fenced(node) || (self.membership.has_quorum() && has_no_fencing());
        let is_settled = self.membership.is_active() && !self.membership.has_unconfirmed_fencing();
        let is_urgent = self.membership.is_active() && self.quorum.protection.is_self_fencing();
        self.dc.is_some() && (is_urgent || (is_settled && !self.membership.awaited().any(must_wait)))
    }

    /// Handles everything that has arrived or is due.
    fn turn(&mut self) -> Result<(), ClientError> {
        self.heartbeat()?.push()?;
        for _ in 0..NEWS_A_TURN {
            match self.heartbeat()?.event()? {
                Some(message) => self.message(&message)?,
                None => break,
            }
        }
        for Stored { token, good } in self.disk.done() {
            self.feed(match good {
                true => Event::Stored { token },
                false => Event::NotStored { token },
            })?;
        }
        self.tell_problems(false)?;
        let (now, wall) = (ha_sys::now(), ha_sys::wall());
        let met = self.local.has_met_lrmd();
        for out in self.local.turn(now, wall, self.membership.cib()) {
            self.out(out)?;
        }
        let has_just_met = !met && self.local.has_met_lrmd();
        if has_just_met {
            let lrm = self.local.history();
            self.feed(Event::History { lrm })?;
        }
        self.tell_addresses(has_just_met)?;
        self.publish_dead_links()?;
        for (node, attribute) in self.attributes.take(now) {
            self.write_attribute(&node, &attribute, Submitter::Internal)?;
        }
        if now >= self.membership.deadline() {
            self.feed(Event::Timer)?;
        }
        if now >= self.fence.machine.deadline() {
            self.feed_fencer(fencing::Event::Timer)?;
        }
        self.follow_quorum()?;
        self.plan()?;
        self.follow_quorum()?;
        self.report_idle()?;
        self.stopping()?;
        self.flush()
    }

    fn message(&mut self, message: &Message) -> Result<(), ClientError> {
        if message.kind() == request::ADDRESS_GONE {
            return self.address_gone(message);
        }
        if message.kind() == request::STANDING && message.get(fields::SRC).is_none() {
            return self.take_standing(message);
        }
        let src = message.get(fields::SRC).unwrap_or("");
        let Ok(from) = src.parse::<NodeName>() else {
            return Ok(());
        };
        let mine = from == self.me;
        match message.kind() {
            "status" | "NS_st" if !mine => {
                let alive = message.get(fields::STATUS) != Some("dead");
                self.feed(Event::NodeHeard { node: from, alive })
            }
            // A leave is not passed on. Either the peer announced it earlier, or it was killed and will be back before
            // it is missed.
            request::CLSTAT if !mine && message.get(fields::FROM_ID) == Some(NAME) => {
                match message.get(fields::STATUS) == Some("join") {
                    true => self.feed(Event::ClientOf {
                        node: from,
                        there: true,
                    }),
                    false => Ok(()),
                }
            }
            request::ANSWER => {
                let why = message.get(fields::INFO).unwrap_or("");
                log::error!("heartbeat refused a message: {why}");
                Ok(())
            }
            kind if kind.starts_with(Membership::KIND) => {
                if mine {
                    return Ok(());
                }
                let fields = message.clone();
                self.feed(Event::Message { from, fields })
            }
            kind if kind.starts_with("crmd-") => self.word(&from, message),
            _ => Ok(()),
        }
    }
}

/// Reads the CIB. An unreadable CIB is not replaced by an empty one. The error is reported, and the read is retried
/// until it succeeds. Returns `None` if crmd was told to exit.
fn load(store: &mut Store, client: &mut Client, interrupt: &Interrupts) -> Result<Option<store::Loaded>, ClientError> {
    let mut told = String::new();
    loop {
        let why = match store.load() {
            Ok(found) => {
                if !told.is_empty() {
                    reported_problems::report(client, None, &Default::default())?;
                }
                return Ok(Some(found));
            }
            Err(e) => e.to_string(),
        };
        if why != told {
            log::error!("{why}; the crm cannot start on this node until this is fixed");
            let problem = disk::Problem {
                text: why.clone(),
                bad: true,
            };
            reported_problems::report(client, Some(&problem), &Default::default())?;
            told = why;
        }
        let wants = [Want::read(interrupt.fd()), Want::read(client.fd())];
        let ready = wait(&wants, ha_sys::now() + LOAD_AGAIN).map_err(|e| ClientError::Os("events".into(), e))?;
        if ready[0].read {
            return Ok(None);
        }
        // The state of the nodes is queried later.
        while client.event()?.is_some() {}
    }
}

type Nodes = (Vec<Configured>, Vec<(NodeName, bool)>);

/// The nodes in ha.cf order, and which of them are alive according to heartbeat.
fn nodes_of(client: &mut Client) -> Result<Nodes, ClientError> {
    let (mut nodes, mut heard) = (Vec::new(), Vec::new());
    for node in client.nodes()?.into_iter().filter(|n| n.kind == "normal") {
        let uuid = uuid_of(client, &node.name)?;
        let Ok(name) = node.name.parse::<NodeName>() else {
            continue;
        };
        heard.push((name.clone(), node.status != "dead"));
        nodes.push(Configured { name, uuid });
    }
    Ok((nodes, heard))
}

/// The end of the pause after a full CIB scan. Without it, scans would consume all the time in a large cluster.
fn rested(check_begun: Instant) -> Instant {
    const TIMES_ITS_LENGTH: u32 = 30;
    /// This process may have stalled during the scan.
    const LONGEST: Duration = Duration::from_secs(10);
    let now = ha_sys::now();
    now + ((now - check_begun) * TIMES_ITS_LENGTH).min(LONGEST)
}

/// A number that distinguishes this start from all earlier ones.
fn life() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |d| u64::try_from(d.as_millis()).unwrap_or(u64::MAX))
}

/// A node's uuid in the CIB's format, or `None` until heartbeat has heard from the node.
fn uuid_of(client: &mut Client, node: &str) -> Result<Option<String>, ClientError> {
    let question = request::of(request::GETUUID).with(field::QUERYNAME, node);
    let answer = client.ask_one(&question)?;
    let uuid = answer.binary(field::QUERYUUID).and_then(|u| u.try_into().ok());
    Ok(uuid.map(|u| uuid_text(&u)))
}
