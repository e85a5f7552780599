//! Detects other hosts that claim our addresses, either in unsolicited ARP and neighbour messages or in replies to
//! probes.
//!
//! The kernel drops all frames that do not concern our addresses. The rest are read in bounded batches, so a host that
//! sends thousands per second costs a small constant share of one CPU, and is reported ten times a second.

use super::interfaces::Interfaces;
use crate::groups::duplicates::RECHECK;
use crate::groups::lookout::AddressEvent;
use ha_base::sorted::{self, Map, Set};
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use ha_base::wire::ethernet::{ETHERTYPE_ARP, ETHERTYPE_IPV6};
use ha_base::wire::sight::{self, Sight, filter};
use ha_sys::packet::PacketSocket;
use ha_sys::poll::Want;
use std::io;
use std::net::IpAddr;

/// The number of frames per read. A socket that has more than this …
const FRAMES: usize = 64;
/// … is not read again for this long.
const REST: Duration = Duration::from_millis(5);
/// The maximum number of reads that are used to empty a socket, so that a flood cannot keep the lookout busy.
const BACKLOG_READS: usize = 64;
/// The minimum interval between reports of claims to one address.
const TELL_EVERY: Duration = Duration::from_millis(100);
/// A host on the segment replies within a millisecond, but one probe may be lost.
const ASK_AGAIN: Duration = Duration::from_millis(3);
const ANSWER_WITHIN: Duration = Duration::from_millis(8);

/// A socket for the frames of one interface.
#[derive(Debug)]
struct Port {
    socket: PacketSocket,
    addresses: Vec<IpAddr>,
    rests_until: Instant,
}

#[derive(Debug)]
struct Question {
    number: u64,
    asked: Vec<(String, IpAddr, u32)>,
    answers: Vec<(String, Mac)>,
    again: Instant,
    until: Instant,
}

/// Another host's claim to one of our addresses.
#[derive(Debug)]
struct Claim {
    mac: Mac,
    interface: String,
    times: u64,
    tell_at: Instant,
}

#[derive(Debug, Default)]
pub(super) struct ArpListener {
    /// Keyed by interface and address family.
    ports: Map<(u32, bool), Port>,
    questions: Vec<Question>,
    claims: Map<String, Claim>,
    held: Set<String>,
}

impl ArpListener {
    /// Listens only on the interfaces that the addresses are on or belong to.
    pub fn follow(&mut self, interfaces: &Interfaces) {
        let mut wanted: Map<(u32, bool), Vec<IpAddr>> = Map::new();
        for (_, ip, index) in interfaces.placements().chain(interfaces.held()) {
            if interfaces.link(index).is_some() {
                wanted.entry((index, ip.is_ipv6())).or_default().push(ip);
            }
        }
        self.ports.retain(|place, _| wanted.contains_key(place));
        self.follow_held(interfaces);
        for (place, mut addresses) in wanted {
            sorted::sort(&mut addresses);
            addresses.dedup();
            if let Err(e) = self.listen_at(place, addresses) {
                log::debug!("lookout: cannot listen on interface number {}: {e}", place.0);
                self.ports.remove(&place);
            }
        }
    }

    /// The frames that are waiting when an address is added may be the previous owner's, so they are no claims to it.
    fn follow_held(&mut self, interfaces: &Interfaces) {
        let held = interfaces.held().map(|(word, ..)| word.to_owned()).collect();
        let before = std::mem::replace(&mut self.held, held);
        if self.held.iter().any(|word| !before.contains(word)) {
            for i in 0..self.ports.len() {
                for _ in 0..BACKLOG_READS {
                    if self.listen(i, ha_sys::now(), interfaces) < FRAMES {
                        break;
                    }
                }
            }
        }
        (self.claims).retain(|word, _| before.contains(word) && self.held.contains(word));
    }

    fn listen_at(&mut self, place: (u32, bool), addresses: Vec<IpAddr>) -> io::Result<()> {
        let (index, v6) = place;
        let program = filter(v6, &addresses);
        if let Some(port) = self.ports.get_mut(&place) {
            if port.addresses != addresses {
                port.socket.set_filter(&program)?;
                port.addresses = addresses;
            }
            return Ok(());
        }
        let ethertype = if v6 { ETHERTYPE_IPV6 } else { ETHERTYPE_ARP };
        let socket = PacketSocket::listener(index, ethertype, &program)?;
        let rests_until = Instant::default();
        self.ports.insert(
            place,
            Port {
                socket,
                addresses,
                rests_until,
            },
        );
        Ok(())
    }

    /// Adds the sockets to poll now, and returns their indexes in the order of `wants`.
    pub fn wants<'a>(&'a self, now: Instant, wants: &mut Vec<Want<'a>>) -> Vec<usize> {
        let awake = self.ports.values().enumerate().filter(|(_, e)| now >= e.rests_until);
        awake
            .map(|(i, port)| {
                wants.push(Want::read(port.socket.fd()));
                i
            })
            .collect()
    }

    pub fn deadline(&self) -> Instant {
        let rests = self
            .ports
            .values()
            .map(|e| e.rests_until)
            .filter(|at| *at > ha_sys::now());
        let questions = self.questions.iter().map(|q| q.again.min(q.until));
        let claims = self.claims.values().filter(|c| c.times > 0).map(|c| c.tell_at);
        rests.chain(questions).chain(claims).min().unwrap_or(Instant::NEVER)
    }

    /// Reads the frames of socket number `i`, and returns their number.
    pub fn listen(&mut self, i: usize, now: Instant, interfaces: &Interfaces) -> usize {
        let Some((place, port)) = self.ports.iter_mut().nth(i) else {
            return 0;
        };
        let index = place.0;
        let mut sights = Vec::new();
        for n in 0.. {
            if n == FRAMES {
                port.rests_until = now + REST;
                break;
            }
            // An interface that goes down causes one error, but later frames still arrive.
            match port.socket.receive(Instant::default()) {
                Ok(Some(frame)) => sights.push(Sight::from_frame(&frame)),
                Ok(None) | Err(_) => break,
            }
        }
        let count = sights.len();
        for sight in sights.into_iter().flatten() {
            self.heard(now, index, sight, interfaces);
        }
        count
    }

    fn heard(&mut self, now: Instant, index: u32, sight: Sight, interfaces: &Interfaces) {
        if interfaces.is_own(sight.mac) {
            return;
        }
        for question in &mut self.questions {
            for (word, ip, at) in &question.asked {
                if *ip == sight.ip && *at == index && !question.answers.iter().any(|(w, _)| w == word) {
                    question.answers.push((word.clone(), sight.mac));
                }
            }
        }
        let held = interfaces.held().find(|(_, ip, at)| *ip == sight.ip && *at == index);
        let (Some((word, ..)), Some((link, _))) = (held, interfaces.link(index)) else {
            return;
        };
        let claim = self.claims.entry(word.to_owned()).or_insert_with(|| Claim {
            mac: sight.mac,
            interface: link.name.clone(),
            times: 0,
            tell_at: now,
        });
        claim.mac = sight.mac;
        claim.times = claim.times.saturating_add(1);
    }

    /// Probes the segment for all these addresses simultaneously.
    pub fn ask(&mut self, now: Instant, number: u64, addresses: &[String], interfaces: &Interfaces) {
        let here: Set<IpAddr> = interfaces.held().map(|(_, ip, _)| ip).collect();
        let addresses: Set<&str> = addresses.iter().map(String::as_str).collect();
        let asked = interfaces.placements().filter(|(word, ip, index)| {
            let running = interfaces.link(*index).is_some_and(|(link, _)| link.is_running());
            addresses.contains(word) && running && (number == RECHECK || !here.contains(ip))
        });
        let asked: Vec<(String, IpAddr, u32)> = asked.map(|(word, ip, index)| (word.to_owned(), ip, index)).collect();
        let question = Question {
            number,
            // If no probe can be sent, there is no answer.
            until: if asked.is_empty() { now } else { now + ANSWER_WITHIN },
            again: now + ASK_AGAIN,
            asked,
            answers: Vec::new(),
        };
        self.put(&question, interfaces);
        self.questions.push(question);
    }

    /// Sends a frame about `ip` through the socket that is already open, because closing a socket takes the kernel 8
    /// ms.
    pub fn send(&self, index: u32, ip: IpAddr, frame: &[u8]) -> io::Result<()> {
        let port = self.ports.get(&(index, ip.is_ipv6()));
        port.ok_or(io::ErrorKind::NotConnected)?.socket.send(frame)
    }

    fn put(&self, question: &Question, interfaces: &Interfaces) {
        for (_, ip, index) in &question.asked {
            let Some((_, mac)) = interfaces.link(*index) else {
                continue;
            };
            if let Err(e) = self.send(*index, *ip, &sight::question(*ip, mac)) {
                log::debug!("lookout: cannot probe for {ip}: {e}");
            }
        }
    }

    /// Returns the reports that are due.
    pub fn tick(&mut self, now: Instant, interfaces: &Interfaces) -> Vec<AddressEvent> {
        let mut events = Vec::new();
        for mut question in std::mem::take(&mut self.questions) {
            if now >= question.until || question.answers.len() == question.asked.len() {
                let Question { number, answers, .. } = question;
                events.push(AddressEvent::Answered { number, answers });
                continue;
            }
            if now >= question.again {
                question.again = Instant::NEVER;
                self.put(&question, interfaces);
            }
            self.questions.push(question);
        }
        for (word, claim) in &mut self.claims {
            if claim.times > 0 && now >= claim.tell_at {
                events.push(AddressEvent::Foreign {
                    address: word.clone(),
                    mac: claim.mac,
                    interface: claim.interface.clone(),
                    times: std::mem::take(&mut claim.times),
                });
                claim.tell_at = now + TELL_EVERY;
            }
        }
        events
    }
}
