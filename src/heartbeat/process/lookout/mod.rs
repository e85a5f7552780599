//! The lookout process, which monitors the virtual IPs on this machine and on the network. It knows nothing about nodes
//! or groups and makes no decisions. It reports to the core, and carries out the core's requests
//! ([`crate::groups::lookout`]). Its only privilege is access to raw packets.
//!
//! No process waits for it. If it dies, the daemon keeps working, and the master starts a new one.
//!
//! * `link`: the messages to and from the core
//! * `interfaces`: the current interfaces and addresses, and their changes
//! * `arp_listener`: address claims on the network, probes and their replies
//! * `announcer`: announcements and tickle ACKs
//! * `other_ports`: heartbeats that are sent to the wrong UDP port
//! * `supervisor`: the master's supervision of this process
//! * `connections`: the established connections to held addresses

mod announcer;
mod arp_listener;
mod connections;
mod interfaces;
pub mod link;
mod other_ports;
mod own_addresses;

use self::announcer::Announcer;
use self::arp_listener::ArpListener;
use self::connections::Watch;
use self::interfaces::Interfaces;
use self::link::Begin;
use self::other_ports::OtherPorts;
use super::{logger, say};
use crate::groups::lookout::{AddressEvent, AddressRequest};
use ha_base::record::Record;
use ha_base::time::{Duration, Instant};
use ha_sys::netlink::{News, Notifications};
use ha_sys::pair::{End, Got};
use ha_sys::poll::{Want, wait};
use ha_sys::{process, signals};
use std::io;

/// Its name in `role`.
pub const ROLE_NAME: &str = "lookout";

/// Interface changes come in bursts, which one scan should cover.
const CHECK_AFTER: Duration = Duration::from_millis(20);
/// The delay for a change to a held address. It is no longer than a move, which needs the CPU.
const SOON: Duration = Duration::from_millis(2);
/// Each scan is followed by a pause of this many times its duration, because moving a thousand addresses causes a
/// thousand changes.
const REST: u32 = 10;
const BEGIN_WITHIN: Duration = Duration::from_secs(10);

pub fn run() -> io::Result<()> {
    let mut fds = process::inherited(2)?.into_iter();
    let (Some(master), Some(log)) = (fds.next(), fds.next()) else {
        return Err(io::Error::other("a file descriptor from the master process is missing"));
    };
    signals::block_all_but_kill()?;
    let mut master = End::new(master);
    let begin = first_message(&mut master)?;
    logger::init(&begin.me, log, begin.debug, false);
    if let Some(priority) = begin.priority {
        if let Err(e) = process::realtime(priority) {
            log::debug!("lookout: cannot set real-time priority ({e})");
        }
        if let Err(e) = process::lock_memory() {
            log::debug!("lookout: cannot lock memory ({e})");
        }
    }
    if process::is_root() {
        match process::keep_only_raw_packets("hacluster", "haclient") {
            Ok(Some(())) => {}
            Ok(None) => log::debug!("lookout: user hacluster or group haclient does not exist"),
            Err(e) => log::warn!("lookout: cannot become hacluster ({e}); continuing with its current privileges"),
        }
    }
    let mut lookout = Lookout {
        master,
        news: News::without_renewals()?,
        interfaces: Interfaces::new()?,
        arp: ArpListener::default(),
        announcer: Announcer::default(),
        watch: Watch::default(),
        other_ports: OtherPorts::default(),
        inspect: Instant::NEVER,
        rested: Instant::default(),
        lists: None,
    };
    lookout.tell(&AddressEvent::Began);
    while lookout.turn()? {}
    Ok(())
}

fn first_message(master: &mut End) -> io::Result<Begin> {
    let deadline = ha_sys::now() + BEGIN_WITHIN;
    while ha_sys::now() < deadline {
        wait(&[Want::read(master.fd())], deadline)?;
        match master.receive()? {
            Got::Message { bytes, .. } => {
                return Begin::decode(&bytes)
                    .ok_or_else(|| io::Error::other("invalid message from the master process"));
            }
            Got::Nothing => {}
            Got::Closed => return Err(io::Error::other("the master process has exited")),
        }
    }
    Err(io::Error::other("no message from the master process"))
}

#[derive(Debug)]
struct Lookout {
    master: End,
    news: News,
    interfaces: Interfaces,
    arp: ArpListener,
    announcer: Announcer,
    watch: Watch,
    other_ports: OtherPorts,
    inspect: Instant,
    rested: Instant,
    /// The held addresses and all addresses, for the next scan.
    lists: Option<(Vec<String>, Vec<String>)>,
}

impl Lookout {
    fn tell(&mut self, seen: &AddressEvent) {
        self.master.send_as(say::from_lookout(seen), seen.encode(), None);
    }

    /// Returns false if the master has exited.
    fn turn(&mut self) -> io::Result<bool> {
        if self.master.is_hung() {
            return Err(io::Error::other(
                "the master process is hung and is not reading its messages",
            ));
        }
        let now = ha_sys::now();
        let deadline = self.inspect.min(self.arp.deadline());
        let deadline = deadline
            .min(self.announcer.deadline())
            .min(self.watch.deadline(&self.interfaces));
        let mut wants = vec![Want {
            fd: self.master.fd(),
            write: self.master.wants_write(),
        }];
        let wants_news = !self.checks_soon();
        wants.extend(wants_news.then(|| Want::read(self.news.fd())));
        let first = wants.len();
        let open = self.arp.wants(now, &mut wants);
        let ready = wait(&wants, deadline)?;
        let heard: Vec<usize> = open
            .into_iter()
            .zip(&ready[first..])
            .filter(|(_, r)| r.read)
            .map(|(port, _)| port)
            .collect();
        let from_master = ready[0];
        let is_due = ha_sys::now() >= self.inspect;
        if from_master.write {
            self.master.flush();
        }
        // Process address changes before requests that concern the addresses.
        if is_due || (wants_news && ready[1].read) {
            self.read_news()?;
        }
        if is_due {
            self.check();
        }
        if from_master.read && !self.read_master()? {
            return Ok(false);
        }
        for port in heard {
            self.arp.listen(port, ha_sys::now(), &self.interfaces);
        }
        let now = ha_sys::now();
        for seen in self.arp.tick(now, &self.interfaces) {
            self.tell(&seen);
        }
        self.announcer.tick(now, &mut self.interfaces, &self.arp);
        if let Some(connections) = self.watch.tick(now, &self.interfaces) {
            self.tell(&AddressEvent::Connections { connections });
        }
        Ok(true)
    }

    fn read_news(&mut self) -> io::Result<()> {
        loop {
            match self.news.read()? {
                Notifications::Nothing => return Ok(()),
                Notifications::Lost => self.check_after(SOON),
                Notifications::Of(replies) if self.checks_soon() || self.interfaces.knows(&replies) => {}
                Notifications::Of(replies) => {
                    let immediate = self.interfaces.concerns_held(&replies);
                    self.check_after(if immediate { SOON } else { CHECK_AFTER });
                }
            }
        }
    }

    /// Whether the next scan is already as early as any notification could make it.
    fn checks_soon(&self) -> bool {
        self.inspect <= self.rested.max(ha_sys::now() + SOON)
    }

    fn check_after(&mut self, time: Duration) {
        self.inspect = self.inspect.min(self.rested.max(ha_sys::now() + time));
    }

    fn check(&mut self) {
        self.inspect = Instant::NEVER;
        let begun = ha_sys::now();
        if let Some((held, all)) = self.lists.take() {
            self.interfaces.set(&held, &all);
        }
        match self.interfaces.check() {
            Ok(events) => {
                for seen in events {
                    self.tell(&seen);
                }
                self.arp.follow(&self.interfaces);
                self.rested = ha_sys::now() + (ha_sys::now() - begun).min(CHECK_AFTER) * REST;
            }
            Err(e) => {
                log::debug!("lookout: cannot list the addresses ({e}); retrying");
                self.inspect = ha_sys::now() + Duration::from_secs(1);
            }
        }
    }

    fn read_master(&mut self) -> io::Result<bool> {
        loop {
            match self.master.receive()? {
                Got::Message { bytes, .. } => match AddressRequest::decode(&bytes) {
                    Some(ask) => self.asked(ask),
                    None => log::error!("lookout: unknown message from the core process"),
                },
                Got::Nothing => return Ok(true),
                Got::Closed => return Ok(false),
            }
        }
    }

    fn asked(&mut self, ask: AddressRequest) {
        if self.lists.is_some() && !matches!(ask, AddressRequest::Watch { .. }) {
            self.check();
        }
        let now = ha_sys::now();
        match ask {
            AddressRequest::Watch { held, all, connections } => {
                self.lists = Some((held, all));
                self.watch.set(now, connections);
                self.check_after(SOON);
            }
            AddressRequest::Whether { number, addresses } => self.arp.ask(now, number, &addresses, &self.interfaces),
            AddressRequest::Announce { addresses } => self.announcer.announce(now, &addresses, &self.interfaces),
            AddressRequest::Search { nodes, ports } => self.other_ports.search(nodes, ports),
            AddressRequest::Tickle { connections } => self.announcer.tickle(now, connections),
        }
    }
}
