//! The cables of a lab: the switch's ports and the serial line. `fabric` decides where a frame goes.

use super::fabric::{Faults, Learned, SERIAL};
use super::files::NodeFiles;
use super::plan::Plan;
use ha_sys::ethernet::{TAP_HEADER, Tap};
use ha_sys::namespace::Pty;
use ha_sys::poll::{Ready, Want};
use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::symlink;

/// Space for a 64 KiB offloaded segment and its headers.
const LARGEST_FRAME: usize = 66 * 1024;
/// The maximum number of frames per port and iteration, so that a flood on one port cannot starve the others.
const FRAMES_A_TURN: usize = 64;

/// Opening or dropping a port waits for the kernel.
#[derive(Debug)]
pub(super) struct Port {
    pub node: usize,
    pub link: String,
    pub tap: Tap,
}

#[derive(Debug)]
pub(super) struct Network<'a> {
    plan: &'a Plan,
    ports: Vec<Port>,
    serial: Option<[Pty; 2]>,
    learned: BTreeMap<String, Learned>,
    pub faults: Faults,
    buffer: Vec<u8>,
}

impl<'a> Network<'a> {
    pub fn new(plan: &'a Plan) -> io::Result<Self> {
        let serial = if plan.serial {
            Some([Pty::open()?, Pty::open()?])
        } else {
            None
        };
        for (end, node) in serial.iter().flatten().zip(plan.cluster()) {
            symlink(&end.path, NodeFiles::of(plan, node).serial())?;
        }
        Ok(Self {
            plan,
            ports: Vec::new(),
            serial,
            learned: BTreeMap::new(),
            faults: Faults::default(),
            buffer: vec![0; LARGEST_FRAME],
        })
    }

    pub fn plug(&mut self, ports: Vec<Port>) {
        self.ports.extend(ports);
    }

    pub fn unplug(&mut self, node: usize) -> Vec<Port> {
        self.ports.extract_if(.., |port| port.node == node).collect()
    }

    /// The interface names of the ports on a link.
    pub fn ports_on(&self, link: &str) -> Vec<String> {
        let ports = self.ports.iter().filter(|port| port.link == link);
        ports
            .map(|port| self.plan.port(&self.plan.nodes[port.node].name, link))
            .collect()
    }

    pub fn wants(&self) -> Vec<Want<'_>> {
        let taps = self.ports.iter().map(|port| port.tap.fd());
        let ends = self.serial.iter().flatten().map(Pty::fd);
        taps.chain(ends).map(Want::read).collect()
    }

    /// `ready` is the result of polling [`Self::wants`].
    pub fn carry(&mut self, ready: &[Ready]) {
        for at in (0..ready.len()).filter(|at| ready[*at].read) {
            match at.checked_sub(self.ports.len()) {
                None => self.forward(at),
                Some(end) => self.relay(end),
            }
        }
    }

    fn forward(&mut self, at: usize) {
        let from = &self.ports[at];
        let from_name = &self.plan.nodes[from.node].name;
        for _ in 0..FRAMES_A_TURN {
            // A read fails if the interface has been deleted. The keeper's exit is handled elsewhere.
            let Ok(Some(frame)) = from.tap.read(&mut self.buffer) else {
                return;
            };
            let Some(ethernet) = frame.get(TAP_HEADER..) else {
                continue;
            };
            let learned = self.learned.entry(from.link.clone()).or_default();
            let only = learned.route(from.node, ethernet);
            for to in &self.ports {
                let wanted = to.node != from.node && to.link == from.link && only.is_none_or(|n| n == to.node);
                if wanted && !self.faults.lost(from_name, &self.plan.nodes[to.node].name, &from.link) {
                    to.tap.write(frame);
                }
            }
        }
    }

    fn relay(&mut self, end: usize) {
        let Some(ends) = &self.serial else { return };
        let bytes = ends[end].read(&mut self.buffer);
        let from = &self.plan.nodes[end].name;
        let to = &self.plan.nodes[1 - end].name;
        if !bytes.is_empty() && !self.faults.lost(from, to, SERIAL) {
            ends[1 - end].write(bytes);
        }
    }
}
