//! The client of a drill, which records which nodes answer for each address.

use super::history::{Change, Event};
use crate::handle::keeper_of;
use crate::timeline::{Micros, Pending};
use crate::{CLIENT, control, events, probe};
use ha_base::time::Instant;
use ha_sys::ethernet::{TAP_HEADER, Tap};
use ha_sys::namespace::{Namespaces, now_micros};
use ha_sys::poll::{Want, wait};
use std::io;
use std::net::IpAddr;
use std::os::fd::AsFd;
use std::path::Path;
use std::time::Duration;

/// Rare enough for many labs to share a core.
const INTERVAL: Micros = 50_000;
/// The reply timeout, which is long enough for a busy machine.
const PATIENCE: Micros = 500_000;
/// Events are recorded at most this long after they happened.
pub const LAG: Duration = Duration::from_micros(PATIENCE + 2 * INTERVAL);

#[derive(Debug)]
struct Target {
    /// The index of the link.
    link: usize,
    address: IpAddr,
    part: String,
    pending: Pending,
    nodes: Vec<String>,
}

impl Target {
    fn ask(&mut self, tap: &Tap, mac: [u8; 6], now: Micros) {
        let number = self.pending.ask(now);
        let frame = match self.address {
            IpAddr::V4(address) => probe::question(mac, number, address),
            IpAddr::V6(address) => probe::solicitation(mac, number, address),
        };
        tap.write(&[&[0; TAP_HEADER][..], &frame].concat());
    }

    fn answer_in(&self, frame: &[u8]) -> Option<(u32, [u8; 6])> {
        match self.address {
            IpAddr::V4(address) => probe::answer(frame, address),
            IpAddr::V6(address) => probe::advertisement(frame, address),
        }
    }

    fn record_changes(&mut self, lab: &Path, now: Micros) -> io::Result<()> {
        while let Some((at, nodes)) = self.pending.settled(now) {
            let gone = self.nodes.iter().filter(|node| !nodes.contains(node));
            let new = nodes.iter().filter(|node| !self.nodes.contains(node));
            for (node, change) in gone
                .map(|node| (node, Change::Stopped))
                .chain(new.map(|node| (node, Change::Started)))
            {
                let event = Event {
                    at: Duration::from_micros(at),
                    node: node.clone(),
                    change,
                    part: self.part.clone(),
                };
                events::append(lab, &event)?;
            }
            self.nodes = nodes;
        }
        Ok(())
    }
}

/// Runs until the end of stdin. `words` has the link, the address and the part of each target.
pub fn run(lab: &Path, words: &[&str]) -> io::Result<()> {
    let plan = control::read_plan(lab)?;
    let links = plan.node(CLIENT).map_or(&[][..], |client| &client.links);
    let mut targets = Vec::new();
    for words in words.chunks_exact(3) {
        targets.push(Target {
            link: links.iter().position(|link| link.name == words[0]).unwrap_or(0),
            address: words[1].parse().map_err(io::Error::other)?,
            part: words[2].to_owned(),
            pending: Pending::new(PATIENCE),
            nodes: Vec::new(),
        });
    }
    let _ = ha_sys::process::realtime(1);
    Namespaces::of(keeper_of(&plan, CLIENT)?)?.enter_network()?;
    let taps: Vec<Tap> = links
        .iter()
        .map(|link| Tap::open(&link.name))
        .collect::<io::Result<_>>()?;
    let stdin = io::stdin();
    let mut buffer = [0; 2048];
    loop {
        let now = now_micros();
        for (link, tap) in taps.iter().enumerate() {
            while let Some(frame) = tap.read(&mut buffer)? {
                let frame = frame.get(TAP_HEADER..).unwrap_or_default();
                for target in targets.iter_mut().filter(|target| target.link == link) {
                    if let Some((number, mac)) = target.answer_in(frame)
                        && let Some(node) = plan.owner_of(mac)
                    {
                        target.pending.answer(number, node);
                    }
                }
            }
        }
        for target in &mut targets {
            target.record_changes(lab, now)?;
            target.ask(&taps[target.link], links[target.link].mac, now);
        }
        let next = Instant::from_millis((now + INTERVAL) / 1000);
        if wait(&[Want::read(stdin.as_fd())], next)?[0].read {
            return Ok(());
        }
    }
}
