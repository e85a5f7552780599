//! The lab's main process. It forwards frames between nodes, injects faults, and is the parent of the keepers.

use super::drill::history::Change;
use super::fabric::Fault;
use super::machine::{self, Machine, Remains};
use super::network::Network;
use super::plan::Plan;
use super::{control, events, keeper};
use ha_base::time::Instant;
use ha_base::wire::links;
use ha_sys::interrupt::Interrupts;
use ha_sys::namespace::{self, FirstProcess, RouteSocket};
use ha_sys::poll::{Ready, Want, wait};
use ha_sys::process;
use std::collections::BTreeSet;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::{fs, thread};

#[derive(Debug)]
struct Switch<'a> {
    plan: &'a Plan,
    kernel: &'a RouteSocket,
    network: Network<'a>,
    running: Vec<Option<Machine>>,
    /// The nodes that their watchdogs have powered off.
    reset: BTreeSet<usize>,
    /// Removed before the next request is served.
    remains: Vec<Remains>,
    ended_keepers: Interrupts,
}

/// The switch's main function. If `owned` is set, it returns at the end of stdin, which means that the owner has
/// exited.
///
/// It prints `ready` or an error message on stdout. When it returns, the lab is down, but its directory may remain.
pub fn run(directory: &Path, owned: bool) -> io::Result<()> {
    namespace::own_session();
    // Keep forwarding latency low on a busy machine. Children do not inherit the priority, and it requires root.
    let _ = process::realtime(1);
    let plan = control::read_plan(directory).inspect_err(report)?;
    let kernel = enter_namespaces().inspect_err(report)?;
    let (switch, listener) = Switch::set_up(&plan, &kernel).inspect_err(report)?;
    writeln!(io::stdout(), "{}", keeper::READY)?;
    switch.run(&listener, owned)
}

fn report(error: &io::Error) {
    let _ = writeln!(io::stdout(), "{error}");
}

/// Returns a socket for the new network namespace.
fn enter_namespaces() -> io::Result<RouteSocket> {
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
    RouteSocket::open()
}

impl<'a> Switch<'a> {
    fn set_up(plan: &'a Plan, kernel: &'a RouteSocket) -> io::Result<(Self, UnixListener)> {
        let listener = UnixListener::bind(control::socket(&plan.directory))?;
        listener.set_nonblocking(true)?;
        let mut switch = Self {
            plan,
            kernel,
            network: Network::new(plan)?,
            running: plan.nodes.iter().map(|_| None).collect(),
            reset: BTreeSet::new(),
            remains: Vec::new(),
            ended_keepers: Interrupts::of_ended_children()?,
        };
        for node in 0..plan.nodes.len() {
            switch.switch_on(node)?;
        }
        Ok((switch, listener))
    }

    fn run(mut self, listener: &UnixListener, owned: bool) -> io::Result<()> {
        let stdin = io::stdin();
        // Control connections whose request has not arrived. Waiting for one would stall the network.
        let mut clients: Vec<UnixStream> = Vec::new();
        loop {
            let mut others = vec![listener.as_fd()];
            others.extend(clients.iter().map(UnixStream::as_fd));
            if owned {
                others.push(stdin.as_fd());
            }
            let ready = self.turn(&others)?;
            self.remove_remains()?;
            if owned && ready.last().is_some_and(|r| r.read) && stdin.lock().read(&mut [0]).unwrap_or(0) == 0 {
                break;
            }
            if let Some(at) = ready[1..=clients.len()].iter().position(|r| r.read)
                && let Some(last) = self.serve(clients.remove(at))
            {
                self.all_off();
                drop(last);
                return Ok(());
            }
            self.remove_remains()?;
            if ready[0].read {
                clients.extend(listener.accept().ok().map(|(stream, _)| stream));
            }
        }
        self.all_off();
        // The owner has died, so nothing else will remove the directory.
        control::remove_directory(&self.plan.directory)
    }

    /// Waits for one event, and does what cannot be delayed: it forwards frames and cuts the power of failed nodes.
    /// Returns the state of `others`.
    fn turn(&mut self, others: &[BorrowedFd<'_>]) -> io::Result<Vec<Ready>> {
        let mut wants = self.network.wants();
        let cables = wants.len();
        wants.push(Want::read(self.ended_keepers.fd()));
        let watchdogs = self.running.iter().flatten().filter_map(|r| r.watchdog.as_ref());
        wants.extend(watchdogs.clone().map(|w| Want::read(w.fd())));
        let others_from = wants.len();
        wants.extend(others.iter().copied().map(Want::read));
        let mut ready = wait(&wants, watchdogs.map(|w| w.fires_at).min().unwrap_or(Instant::NEVER))?;
        self.network.carry(&ready[..cables]);
        self.check_watchdogs(&ready[cables + 1..others_from]);
        if ready[cables].read {
            self.ended_keepers.clear();
            self.notice_ended_keepers();
        }
        Ok(ready.split_off(others_from))
    }

    /// Does slow work, while another thread takes the turns. A stalled network would be a fault that nobody injected.
    fn meanwhile<T>(&mut self, work: impl FnOnce(&Plan, &RouteSocket) -> T) -> io::Result<T> {
        let plan = self.plan;
        let kernel = self.kernel;
        let (finished, working) = io::pipe()?;
        thread::scope(|scope| {
            thread::Builder::new().spawn_scoped(scope, || {
                let _ = process::realtime(1);
                while self.turn(&[finished.as_fd()]).is_ok_and(|ready| !ready[0].read) {}
            })?;
            let result = work(plan, kernel);
            drop(working);
            Ok(result)
        })
    }

    fn switch_on(&mut self, node: usize) -> io::Result<()> {
        if self.running[node].is_some() {
            return Ok(());
        }
        self.reset.remove(&node);
        let (machine, ports) = self.meanwhile(|plan, kernel| {
            let machine = Machine::boot(plan, node)?;
            io::Result::Ok((machine, machine::open_ports(plan, node, kernel)))
        })??;
        self.running[node] = Some(machine);
        self.network.plug(ports?);
        Ok(())
    }

    /// Simulates a power failure, which stops the node's traffic and processes at the same instant.
    fn cut_power(&mut self, node: usize) {
        // Kill the processes first, so that they do not see their links and addresses disappear.
        let _ = self.order(node, keeper::KILL);
        let keeper = self.running[node].take().map(|machine| machine.keeper);
        self.unplug(node, keeper);
    }

    fn unplug(&mut self, node: usize, keeper: Option<FirstProcess>) {
        let ports = self.network.unplug(node);
        if !ports.is_empty() {
            // Only the labs of a drill have a record.
            let _ = events::record(&self.plan.directory, &self.plan.nodes[node].name, Change::Off, "");
        }
        self.remains.push(Remains { node, ports, keeper });
    }

    fn remove_remains(&mut self) -> io::Result<()> {
        while let Some(remains) = self.remains.pop() {
            self.meanwhile(|plan, kernel| remains.remove(plan, kernel))?;
        }
        Ok(())
    }

    fn all_off(&mut self) {
        for node in 0..self.running.len() {
            self.cut_power(node);
        }
        for remains in self.remains.drain(..) {
            remains.remove(self.plan, self.kernel);
        }
    }

    fn order(&mut self, node: usize, order: u8) -> io::Result<u8> {
        self.machine(node)?.order(order)
    }

    fn machine(&mut self, node: usize) -> io::Result<&mut Machine> {
        let name = &self.plan.nodes[node].name;
        let machine = self.running[node].as_mut();
        machine.ok_or_else(|| io::Error::other(format!("node {name} is powered off")))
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
                self.cut_power(node);
            }
        }
    }

    fn notice_ended_keepers(&mut self) {
        for node in 0..self.running.len() {
            let Some(machine) = self.running[node].take_if(|machine| machine.keeper.has_ended()) else {
                continue;
            };
            // A daemon that resets its node has left the watchdog running.
            if machine.watchdog.is_some_and(|w| w.fires_at != Instant::NEVER) {
                self.reset.insert(node);
            }
            self.unplug(node, None);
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
                self.network.faults.heal();
                Ok(String::new())
            }
            ["fault", rest @ ..] => {
                let fault: Fault = rest.join(" ").parse().map_err(io::Error::other)?;
                for node in fault.from.iter().chain(&fault.to) {
                    self.node(node)?;
                }
                self.network.faults.add(fault);
                Ok(String::new())
            }
            ["switch", link, state @ ("on" | "off")] => {
                let request = if *state == "on" {
                    links::link_up
                } else {
                    links::link_down
                };
                let ports = self.network.ports_on(link);
                self.meanwhile(|_, kernel| {
                    ports
                        .iter()
                        .try_for_each(|name| keeper::ask(kernel, name, &request(namespace::interface_index(name)?)))
                })??;
                Ok(String::new())
            }
            ["pid", node] => {
                let node = self.node(node)?;
                Ok(format!("{}\n", self.machine(node)?.keeper.id()))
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
                    "off" => {
                        self.cut_power(node);
                        self.remove_remains()?;
                    }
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
        for fault in self.network.faults.list() {
            out.push_str(&format!("fault {fault}\n"));
        }
        out
    }
}
