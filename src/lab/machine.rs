//! Creates and destroys the namespaces of a node. Either can take seconds on a busy host.

use super::files::NodeFiles;
use super::keeper;
use super::network::Port;
use super::plan::{Node, Plan, Role};
use super::watchdog::Watchdog;
use ha_base::wire::links;
use ha_sys::ethernet::Tap;
use ha_sys::namespace::{self, FirstProcess, RouteSocket};
use std::io::{self, Read, Write};

/// A node that is powered on.
#[derive(Debug)]
pub(super) struct Machine {
    pub keeper: FirstProcess,
    pub frozen: bool,
    pub watchdog: Option<Watchdog>,
}

impl Machine {
    /// The machine dies with the calling thread.
    pub fn boot(plan: &Plan, node: usize) -> io::Result<Self> {
        let Node { name, role, .. } = &plan.nodes[node];
        let files = NodeFiles::of(plan, name);
        files.clear_run()?;
        let watchdog = if plan.has_watchdogs && *role == Role::Cluster {
            Some(Watchdog::make(&files.watchdog())?)
        } else {
            None
        };
        let words = ["__keeper".as_ref(), plan.directory.as_os_str(), name.as_ref()];
        let mut keeper = FirstProcess::start(&plan.program, &words)?;
        let line = first_line(&mut keeper.output)?;
        if line != keeper::READY {
            keeper.end();
            return Err(io::Error::other(match line.as_str() {
                "" => format!("node {name}: its init process died"),
                reason => reason.to_owned(),
            }));
        }
        Ok(Self {
            keeper,
            frozen: false,
            watchdog,
        })
    }

    /// Sends a command to the keeper, and waits for the acknowledgement.
    pub fn order(&mut self, order: u8) -> io::Result<u8> {
        self.keeper.input.write_all(&[order])?;
        let mut answer = [0];
        self.keeper.output.read_exact(&mut answer)?;
        match order {
            keeper::FREEZE => self.frozen = true,
            keeper::KILL | keeper::THAW => self.frozen = false,
            _ => {}
        }
        Ok(answer[0])
    }
}

/// Opens the switch's ends of the cables of a node that has booted.
pub(super) fn open_ports(plan: &Plan, node: usize, kernel: &RouteSocket) -> io::Result<Vec<Port>> {
    let mut ports = Vec::new();
    for link in &plan.nodes[node].links {
        let name = plan.port(&plan.nodes[node].name, &link.name);
        keeper::ask(kernel, &name, &links::link_up(namespace::interface_index(&name)?))?;
        ports.push(Port {
            node,
            link: link.name.clone(),
            tap: Tap::open(&name)?,
        });
    }
    Ok(ports)
}

/// What is left of a node that has lost power.
#[derive(Debug)]
pub(super) struct Remains {
    pub node: usize,
    pub ports: Vec<Port>,
    /// `None` if the keeper has exited.
    pub keeper: Option<FirstProcess>,
}

impl Remains {
    pub fn remove(self, plan: &Plan, kernel: &RouteSocket) {
        drop(self.ports);
        let node = &plan.nodes[self.node];
        for link in &node.links {
            // The kernel destroys a namespace asynchronously, but a rebooting node needs the interface names
            // immediately.
            if let Ok(index) = namespace::interface_index(&plan.port(&node.name, &link.name)) {
                let _ = keeper::ask(kernel, &link.name, &links::delete_link(index));
            }
        }
        if let Some(keeper) = self.keeper {
            keeper.end();
        }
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
