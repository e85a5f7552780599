//! The lab's main process. It forwards frames between nodes, injects faults, and is the parent of the keepers.

use super::drill::history::Change;
use super::fabric::{Fault, Faults, Learned, SERIAL};
use super::files::NodeFiles;
use super::plan::{Node, Plan, Role};
use super::watchdog::Watchdog;
use super::{control, events, keeper};
use ha_base::time::Instant;
use ha_base::wire::links;
use ha_sys::ethernet::{TAP_HEADER, Tap};
use ha_sys::interrupt::Interrupts;
use ha_sys::namespace::{self, FirstProcess, Pty, RouteSocket};
use ha_sys::poll::{Ready, Want, wait};
use ha_sys::process;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::AsFd;
use std::os::unix::fs::symlink;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;

/// Space for a 64 KiB offloaded segment and its headers.
const LARGEST_FRAME: usize = 66 * 1024;
/// The maximum number of frames per port and iteration, so that a flood on one port cannot starve the others.
const FRAMES_A_TURN: usize = 64;

/// A node that is powered on.
#[derive(Debug)]
struct Running {
    keeper: FirstProcess,
    frozen: bool,
    watchdog: Option<Watchdog>,
}

#[derive(Debug)]
struct Port {
    node: usize,
    link: String,
    tap: Tap,
}

#[derive(Debug)]
struct Switch {
    plan: Plan,
    running: Vec<Option<Running>>,
    /// The nodes that their watchdogs have powered off.
    reset: BTreeSet<usize>,
    ports: Vec<Port>,
    learned: BTreeMap<String, Learned>,
    faults: Faults,
    serial: Option<[Pty; 2]>,
    kernel: RouteSocket,
}

/// The switch's main function. If `owned` is set, it returns at the end of stdin, which means that the owner has
/// exited.
///
/// It prints `ready` or an error message on stdout. When it returns, the lab is down, but its directory may remain.
pub fn run(directory: &Path, owned: bool) -> io::Result<()> {
    namespace::own_session();
    // Keep forwarding latency low on a busy machine. Children do not inherit the priority, and it requires root.
    let _ = process::realtime(1);
    let mut out = io::stdout();
    match Switch::set_up(directory) {
        Ok((switch, listener)) => {
            writeln!(out, "{}", keeper::READY)?;
            out.flush()?;
            switch.run(&listener, owned)
        }
        Err(e) => {
            writeln!(out, "{e}")?;
            Err(e)
        }
    }
}

impl Switch {
    fn set_up(directory: &Path) -> io::Result<(Self, UnixListener)> {
        let plan = control::read_plan(directory)?;
        let why = |what: &str, e: io::Error| io::Error::new(e.kind(), format!("{what}: {e}"));
        if !process::is_root() {
            namespace::become_root_of_own_namespace().map_err(|e| {
                why(
                    "cannot create a user namespace (they may be disabled on this machine; root does not need one)",
                    e,
                )
            })?;
        }
        namespace::own_network_and_mounts().map_err(|e| why("cannot create a network namespace", e))?;
        // The switch's own interfaces must not send IPv6 traffic.
        let _ = fs::write("/proc/sys/net/ipv6/conf/default/disable_ipv6", "1");
        let listener = UnixListener::bind(control::socket(directory))?;
        listener.set_nonblocking(true)?;
        let serial = if plan.serial {
            Some([Pty::open()?, Pty::open()?])
        } else {
            None
        };
        if let Some(ends) = &serial {
            for (end, node) in ends.iter().zip(plan.cluster()) {
                symlink(&end.path, NodeFiles::of(&plan, node).serial())?;
            }
        }
        let count = plan.nodes.len();
        let mut switch = Self {
            plan,
            running: (0..count).map(|_| None).collect(),
            reset: BTreeSet::new(),
            ports: Vec::new(),
            learned: BTreeMap::new(),
            faults: Faults::default(),
            serial,
            kernel: RouteSocket::open()?,
        };
        for node in 0..count {
            switch.switch_on(node)?;
        }
        Ok((switch, listener))
    }

    fn switch_on(&mut self, node: usize) -> io::Result<()> {
        if self.running[node].is_some() {
            return Ok(());
        }
        let name = self.plan.nodes[node].name.clone();
        NodeFiles::of(&self.plan, &name).clear_run()?;
        self.reset.remove(&node);
        let has_watchdog = self.plan.has_watchdogs && self.plan.nodes[node].role == Role::Cluster;
        let watchdog = has_watchdog
            .then(|| Watchdog::make(&NodeFiles::of(&self.plan, &name).watchdog()))
            .transpose()?;
        let words = ["__keeper".as_ref(), self.plan.directory.as_os_str(), name.as_ref()];
        let mut keeper = FirstProcess::start(&self.plan.program, &words)?;
        let line = first_line(&mut keeper.output)?;
        if line != keeper::READY {
            keeper.end();
            return Err(io::Error::other(match line.as_str() {
                "" => format!("node {name}: its init process died"),
                reason => reason.to_owned(),
            }));
        }
        self.running[node] = Some(Running {
            keeper,
            frozen: false,
            watchdog,
        });
        for link in self.plan.nodes[node].links.clone() {
            let port = self.plan.port(&name, &link.name);
            let index = namespace::interface_index(&port)?;
            keeper::ask(&self.kernel, &port, &links::link_up(index))?;
            let tap = Tap::open(&port)?;
            self.ports.push(Port {
                node,
                link: link.name,
                tap,
            });
        }
        Ok(())
    }

    /// Simulates a power failure, which stops the node's traffic and processes at the same instant.
    fn switch_off(&mut self, node: usize) {
        let was_on = self.ports.iter().any(|p| p.node == node);
        self.ports.retain(|p| p.node != node);
        // Kill the processes first, so that they do not see their links and addresses disappear.
        let _ = self.order(node, keeper::KILL);
        let Node { name, links, .. } = &self.plan.nodes[node];
        if was_on {
            // Only the labs of a drill have a record.
            let _ = events::record(&self.plan.directory, name, Change::Off, "");
        }
        for link in links {
            // The kernel destroys a namespace asynchronously, but a rebooting node needs the interface names
            // immediately.
            if let Ok(index) = namespace::interface_index(&self.plan.port(name, &link.name)) {
                let _ = keeper::ask(&self.kernel, &link.name, &links::delete_link(index));
            }
        }
        if let Some(running) = self.running[node].take() {
            running.keeper.end();
        }
    }

    /// Sends a command to a node's keeper, and waits for the acknowledgement.
    fn order(&mut self, node: usize, order: u8) -> io::Result<u8> {
        let name = self.plan.nodes[node].name.clone();
        let Some(running) = &mut self.running[node] else {
            return Err(io::Error::other(format!("node {name} is powered off")));
        };
        running.keeper.input.write_all(&[order])?;
        let mut answer = [0];
        running.keeper.output.read_exact(&mut answer)?;
        match order {
            keeper::FREEZE => running.frozen = true,
            keeper::KILL | keeper::THAW => running.frozen = false,
            _ => {}
        }
        Ok(answer[0])
    }

    fn run(mut self, listener: &UnixListener, owned: bool) -> io::Result<()> {
        let ends = Interrupts::of_ended_children()?;
        let stdin = io::stdin();
        let mut buffer = vec![0; LARGEST_FRAME];
        // Control connections whose request has not arrived. Waiting for one would stall the network.
        let mut clients: Vec<UnixStream> = Vec::new();
        loop {
            let mut wants = vec![Want::read(listener.as_fd()), Want::read(ends.fd())];
            wants.extend(self.ports.iter().map(|p| Want::read(p.tap.fd())));
            wants.extend(self.serial.iter().flatten().map(|p| Want::read(p.fd())));
            let clients_from = wants.len();
            wants.extend(clients.iter().map(|c| Want::read(c.as_fd())));
            let watchdogs = self.running.iter().flatten().filter_map(|r| r.watchdog.as_ref());
            let watchdogs_from = wants.len();
            wants.extend(watchdogs.clone().map(|w| Want::read(w.fd())));
            if owned {
                wants.push(Want::read(stdin.as_fd()));
            }
            let ready = wait(&wants, watchdogs.map(|w| w.fires_at).min().unwrap_or(Instant::NEVER))?;
            let ports = self.ports.len();
            for at in 0..ports {
                if ready[2 + at].read {
                    self.forward(at, &mut buffer);
                }
            }
            if self.serial.is_some() {
                for end in 0..2 {
                    if ready[2 + ports + end].read {
                        self.relay(end, &mut buffer);
                    }
                }
            }
            self.check_watchdogs(&ready[watchdogs_from..]);
            if owned && ready.last().is_some_and(|r| r.read) && stdin.lock().read(&mut [0]).unwrap_or(0) == 0 {
                break;
            }
            if ready[1].read {
                ends.clear();
                self.notice_ended_keepers();
            }
            if let Some(at) = ready[clients_from..watchdogs_from].iter().position(|r| r.read)
                && let Some(last) = self.serve(clients.remove(at))
            {
                self.all_off();
                drop(last);
                return Ok(());
            }
            if ready[0].read {
                clients.extend(listener.accept().ok().map(|(stream, _)| stream));
            }
        }
        self.all_off();
        // The owner has died, so nothing else will remove the directory.
        control::remove_directory(&self.plan.directory)
    }

    fn check_watchdogs(&mut self, ready: &[Ready]) {
        let mut ready = ready.iter();
        for node in 0..self.running.len() {
            let Some(watchdog) = self.running[node].as_mut().and_then(|r| r.watchdog.as_mut()) else {
                continue;
            };
            if ready.next().is_some_and(|r| r.read) {
                watchdog.read();
            }
            if ha_sys::now() >= watchdog.fires_at {
                self.reset.insert(node);
                self.switch_off(node);
            }
        }
    }

    fn all_off(&mut self) {
        for node in 0..self.running.len() {
            self.switch_off(node);
        }
    }

    fn notice_ended_keepers(&mut self) {
        for node in 0..self.running.len() {
            if self.running[node].as_ref().is_some_and(|r| r.keeper.has_ended()) {
                // A daemon that resets its node has left the watchdog running.
                let watchdog = self.running[node].take().and_then(|running| running.watchdog);
                self.reset
                    .extend(watchdog.filter(|w| w.fires_at != Instant::NEVER).map(|_| node));
                self.switch_off(node);
            }
        }
    }

    fn forward(&mut self, at: usize, buffer: &mut [u8]) {
        let from = &self.ports[at];
        let from_name = &self.plan.nodes[from.node].name;
        for _ in 0..FRAMES_A_TURN {
            // A read fails if the interface has been deleted. The keeper's exit is handled elsewhere.
            let Ok(Some(frame)) = from.tap.read(buffer) else {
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

    fn relay(&mut self, end: usize, buffer: &mut [u8]) {
        let Some(ends) = &self.serial else { return };
        let bytes = ends[end].read(buffer);
        let (from, to) = (&self.plan.nodes[end].name, &self.plan.nodes[1 - end].name);
        if !bytes.is_empty() && !self.faults.lost(from, to, SERIAL) {
            ends[1 - end].write(bytes);
        }
    }

    /// Handles one request. For a shutdown request, returns the stream so that it can be closed when the shutdown is
    /// complete.
    fn serve(&mut self, mut stream: UnixStream) -> Option<UnixStream> {
        // Clients send their request in a single write, so these timeouts apply only to a faulty one.
        let patience = std::time::Duration::from_millis(200);
        stream.set_nonblocking(false).ok()?;
        stream.set_read_timeout(Some(patience)).ok()?;
        stream.set_write_timeout(Some(patience)).ok()?;
        let mut line = String::new();
        BufReader::new(&stream).read_line(&mut line).ok()?;
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        if words == ["down"] {
            return Some(stream);
        }
        let answer = match self.answer(&words) {
            Ok(text) => text,
            Err(e) => format!("error {e}\n"),
        };
        let _ = stream.write_all(answer.as_bytes());
        None
    }

    fn answer(&mut self, words: &[&str]) -> io::Result<String> {
        match words {
            [] => Err(io::Error::other("the request is empty")),
            ["status"] => Ok(self.status()),
            ["heal"] => {
                self.faults.heal();
                Ok(String::new())
            }
            ["fault", rest @ ..] => {
                let fault: Fault = rest.join(" ").parse().map_err(io::Error::other)?;
                for node in fault.from.iter().chain(&fault.to) {
                    self.node(node)?;
                }
                self.faults.add(fault);
                Ok(String::new())
            }
            ["switch", link, state @ ("on" | "off")] => {
                let request = if *state == "on" {
                    links::link_up
                } else {
                    links::link_down
                };
                for port in self.ports.iter().filter(|port| port.link == *link) {
                    let name = self.plan.port(&self.plan.nodes[port.node].name, link);
                    keeper::ask(&self.kernel, &name, &request(namespace::interface_index(&name)?))?;
                }
                Ok(String::new())
            }
            ["pid", node] => {
                let node = self.node(node)?;
                match &self.running[node] {
                    Some(running) => Ok(format!("{}\n", running.keeper.id())),
                    None => Err(io::Error::other(format!(
                        "node {} is powered off",
                        self.plan.nodes[node].name
                    ))),
                }
            }
            ["runs", node] => {
                let node = self.node(node)?;
                let answer = self.order(node, keeper::ANYBODY)?;
                Ok(if answer == keeper::NOBODY { "no" } else { "yes" }.to_owned())
            }
            [verb @ ("kill" | "freeze" | "thaw" | "off" | "on"), node] => {
                let node = self.node(node)?;
                match *verb {
                    "kill" => drop(self.order(node, keeper::KILL)?),
                    "freeze" => drop(self.order(node, keeper::FREEZE)?),
                    "thaw" => drop(self.order(node, keeper::THAW)?),
                    "off" => self.switch_off(node),
                    _ => self.switch_on(node)?,
                }
                Ok(String::new())
            }
            _ => Err(io::Error::other(format!("invalid lab request \"{}\"", words.join(" ")))),
        }
    }

    fn node(&self, name: &str) -> io::Result<usize> {
        self.plan.nodes.iter().position(|n| n.name == name).ok_or_else(|| {
            let all: Vec<&str> = self.plan.nodes.iter().map(|n| n.name.as_str()).collect();
            io::Error::other(format!("node {name} is not in this lab (nodes: {})", all.join(" ")))
        })
    }

    fn status(&self) -> String {
        let mut out = String::new();
        for (i, (node, running)) in self.plan.nodes.iter().zip(&self.running).enumerate() {
            let state = match running {
                None if self.reset.contains(&i) => "reset",
                None => "off",
                Some(r) if r.frozen => "frozen",
                Some(_) => "on",
            };
            out.push_str(&format!("node {} {state}\n", node.name));
        }
        for fault in self.faults.list() {
            out.push_str(&format!("fault {fault}\n"));
        }
        out
    }
}

/// Reads one line a byte at a time, so that later data is not consumed.
fn first_line(from: &mut impl Read) -> io::Result<String> {
    let mut line = Vec::new();
    let mut byte = [0];
    while from.read(&mut byte)? == 1 && byte[0] != b'\n' {
        line.push(byte[0]);
    }
    Ok(String::from_utf8_lossy(&line).into_owned())
}
