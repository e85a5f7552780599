//! The keeper, which is PID 1 of a node. It sets up the node's network, mounts and host name, and then reaps processes.

use super::files::NodeFiles;
use super::plan::{Node, Plan, Role};
use super::{control, hb3};
use ha_base::time::Instant;
use ha_base::wire::links;
use ha_sys::interrupt::Interrupts;
use ha_sys::namespace::{self, Everybody, RouteSocket};
use ha_sys::poll::{Want, wait};
use std::fs;
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::Path;

/// The one-byte commands that a keeper reads from stdin. It echoes each byte as an acknowledgement, except that it
/// answers `ANYBODY` with `NOBODY` if the node has no processes.
pub const KILL: u8 = b'k';
pub const FREEZE: u8 = b'z';
pub const THAW: u8 = b't';
pub const ANYBODY: u8 = b'a';
pub const NOBODY: u8 = b'n';

/// The line that the keeper prints when the node is ready. Any other line is an error message.
pub const READY: &str = "ready";

/// The keeper's main function. It returns at the end of stdin, which means that the switch has exited.
pub fn run(directory: &Path, name: &str) -> io::Result<()> {
    namespace::die_with_parent()?;
    // The switch forwards nothing while it waits for a reply. Children do not inherit the priority.
    let _ = ha_sys::process::realtime(1);
    let mut out = io::stdout();
    let ends = match set_up(directory, name) {
        Ok(ends) => ends,
        Err(e) => {
            writeln!(out, "node {name}: {e}")?;
            return Err(e);
        }
    };
    writeln!(out, "{READY}")?;
    out.flush()?;
    let mut orders = io::stdin();
    loop {
        let ready = wait(&[Want::read(orders.as_fd()), Want::read(ends.fd())], Instant::NEVER)?;
        if ready[1].read {
            ends.clear();
            namespace::reap();
        }
        if ready[0].read {
            let mut order = [0];
            if orders.read(&mut order)? == 0 {
                return Ok(());
            }
            match order[0] {
                KILL => namespace::signal_everybody(Everybody::Kill),
                FREEZE => namespace::signal_everybody(Everybody::Freeze),
                THAW => namespace::signal_everybody(Everybody::Thaw),
                ANYBODY if !anybody() => order = [NOBODY],
                _ => {}
            }
            out.write_all(&order)?;
            out.flush()?;
        }
    }
}

/// Whether any other process is running in the node. Zombies do not count, because they hold no resources.
fn anybody() -> bool {
    let Ok(entries) = fs::read_dir("/proc") else {
        return false;
    };
    let me = std::process::id();
    entries.flatten().any(|entry| {
        let pid = entry.file_name().to_str().and_then(|n| n.parse::<u32>().ok());
        let dead = || {
            let stat = fs::read_to_string(entry.path().join("stat")).unwrap_or_default();
            let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
            // The main thread may exit before the other threads.
            let threads = fs::read_dir(entry.path().join("task")).map_or(0, Iterator::count);
            state.is_none_or(|s| s == 'Z' || s == 'X') && threads <= 1
        };
        pid.is_some_and(|pid| pid != me) && !dead()
    })
}

fn set_up(directory: &Path, name: &str) -> io::Result<Interrupts> {
    let plan = control::read_plan(directory)?;
    let node = plan
        .node(name)
        .ok_or_else(|| io::Error::other(format!("node {name} is not in the lab's plan")))?;
    let ends = Interrupts::of_ended_children()?;
    let outside = namespace::this_network()?;
    namespace::own_everything_but_processes()?;
    namespace::set_host_name(name)?;
    // Disable duplicate address detection, so that IPv6 addresses are usable immediately.
    let _ = fs::write("/proc/sys/net/ipv6/conf/default/accept_dad", "0");
    make_links(&plan, node, outside.as_fd())?;
    mounts(&plan, name)?;
    Ok(ends)
}

fn make_links(plan: &Plan, node: &Node, outside: BorrowedFd<'_>) -> io::Result<()> {
    let kernel = RouteSocket::open()?;
    ask(&kernel, "lo", &links::link_up(namespace::interface_index("lo")?))?;
    for link in &node.links {
        let port = plan.port(&node.name, &link.name);
        ask(
            &kernel,
            &link.name,
            &links::new_cable(&link.name, link.mac, &port, namespace::number(outside)),
        )?;
        let index = namespace::interface_index(&link.name)?;
        for (address, prefix) in &link.addresses {
            let what = format!("{} {address}/{prefix}", link.name);
            match ask(&kernel, &what, &links::new_address(index, *address, *prefix)) {
                // The lab also works on a host without IPv6.
                Err(_) if matches!(address, IpAddr::V6(_)) => {}
                result => result?,
            }
        }
        ask(&kernel, &link.name, &links::link_up(index))?;
    }
    if node.role == Role::Cluster {
        let index = namespace::interface_index(&node.links[0].name)?;
        ask(&kernel, "default route", &links::default_route(index, Plan::gateway()))?;
    }
    Ok(())
}

/// Sends one netlink request. `what` names the interface in error messages.
pub fn ask(kernel: &RouteSocket, what: &str, request: &[u8]) -> io::Result<()> {
    let answer = kernel.ask(request)?;
    links::acknowledged(&answer).map_err(|number| {
        let e = io::Error::from_raw_os_error(number);
        io::Error::new(e.kind(), format!("cannot configure interface {what}: {e}"))
    })
}

/// Mounts the node's own /proc, /run and /var/log. Its files are also mounted at the heartbeat 3.0.6 paths that exist.
fn mounts(plan: &Plan, name: &str) -> io::Result<()> {
    let files = NodeFiles::of(plan, name);
    // Debian mounts /run with noexec. Without root, the flag cannot be cleared, but the user's own directory lacks it.
    let _ = namespace::allow_execution(&files.root);
    if let (Some(packages), true) = (&plan.packages, plan.is_hb3(name)) {
        hb3::mounts(packages, &files)?;
    }
    let named = |what: &str, result: io::Result<()>| {
        result.map_err(|e| io::Error::new(e.kind(), format!("cannot mount {what}: {e}")))
    };
    let over = |what: &Path, at: &str| -> io::Result<()> {
        if Path::new(at).exists() {
            named(at, namespace::bind_mount(what, Path::new(at)))
        } else {
            Ok(())
        }
    };
    if ha_sys::process::is_root() && !Path::new("/etc/ha.d").exists() {
        // An overlay provides the mount point without changing the host. Without one, only HA_DIR names the directory.
        let (upper, work, etc) = (files.root.join("etc"), files.root.join("etc.work"), Path::new("/etc"));
        fs::create_dir_all(upper.join("ha.d"))?;
        fs::create_dir_all(&work)?;
        let _ = namespace::overlay_mount(&[etc], &upper, &work, etc);
    }
    named(
        "over the disks",
        crate::rehearsal::confinement::enforce(&files, plan.is_hb3(name)),
    )?;
    over(&files.log(), "/var/log")?;
    over(&files.ha_d(), "/etc/ha.d")?;
    over(&files.state(), "/var/lib/heartbeat")?;
    over(&plan.directory.join("hosts"), "/etc/hosts")?;
    for accounts in ["passwd", "group"] {
        let file = plan.directory.join(accounts);
        if file.exists() {
            over(&file, &format!("/etc/{accounts}"))?;
        }
    }
    if let Ok(inside) = plan.directory.strip_prefix("/run") {
        // Keep the lab's directory visible after /run is replaced.
        let at = files.run().join(inside);
        fs::create_dir_all(&at)?;
        named("the lab's directory", namespace::bind_mount(&plan.directory, &at))?;
    }
    over(&files.run(), "/run")?;
    // Do this before mounting /proc, while the inherited mount still shows the host's processes.
    let _ = namespace::mount_sys();
    named("/proc", namespace::mount_proc())
}
