//! The lab API used by tests, the demo and `hb_lab`.

use super::files::{self, Contents, NodeFiles};
use super::options::{Config, Options, contents};
use super::plan::Plan;
use super::rehearsal::Note;
use super::site::Site;
use super::vrrp::Router;
use super::watch::Watcher;
use super::{CLIENT, control, hb3, keeper, vrrp, witness};
use ha_base::paths;
use ha_sys::namespace;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

/// How long to wait for killed processes to exit. Only a process stuck in the kernel takes longer.
const GONE_WITHIN: Duration = Duration::from_secs(5);
const GONE_PAUSE: Duration = Duration::from_millis(2);
const MIN_POLL_PAUSE: Duration = Duration::from_millis(10);
const MAX_POLL_PAUSE: Duration = Duration::from_millis(200);
/// The command timeout in an owned lab, where there is no user to interrupt a hung command.
const COMMAND_WITHIN: Duration = Duration::from_secs(240);

/// A running lab. An owned lab is shut down on drop.
#[derive(Debug)]
pub struct Lab {
    pub plan: Plan,
    /// What was replaced in a site's configuration, and what runs for real. Set only when the lab is created.
    pub notes: Vec<Note>,
    switch: Option<Child>,
}

impl Lab {
    /// Creates a lab. A dead lab with the same name is removed first; a running one is an error.
    pub fn up(options: &Options) -> io::Result<Self> {
        check_name("lab", &options.name)?;
        let directory = files::lab(&options.name);
        if control::alive(&directory) {
            return Err(io::Error::other(format!(
                "lab \"{}\" already exists; remove it with \"hb_lab down {}\"",
                options.name, options.name
            )));
        }
        control::remove(&directory)?;
        let program = match &options.program {
            Some(program) => program.clone(),
            None => this_program()?,
        };
        let mut contents = contents(options, &programs(&program))?;
        let (mut site, routers) = match &options.config {
            Config::Vrrp(routers) => (vrrp::site(routers)?, &routers[..]),
            Config::Plain { .. } | Config::Texts { .. } | Config::Site(_) => {
                (Site::read(&contents.ha_cf, &contents.haresources), &[][..])
            }
        };
        site.serial |= options.serial;
        site.hosts = options.ping.clone();
        if site.nodes.is_empty() {
            return Err(io::Error::other("ha.cf: no nodes are configured"));
        }
        for node in &site.nodes {
            check_name("node", node)?;
        }
        let mut plan = Plan::new(&options.name, &directory, &program, &programs(&program), &site);
        if options.witness || witness::is_configured(&contents.ha_cf) {
            if site.nodes.len() < 2 || site.nodes.iter().any(|node| node == witness::NAME) {
                return Err(io::Error::other(
                    "a lab with a witness needs at least two nodes, none of them named \"witness\"",
                ));
            }
            contents.ha_cf = witness::configure(&contents.ha_cf, site.nodes.len());
            contents
                .notes
                .retain(|note| !matches!(note, Note::Disabled { line, .. } if line.starts_with("watchdog")));
            plan.add_quorum();
        }
        if !options.hb3.is_empty() {
            let packages = hb3::packages(options.packages.as_deref(), &plan.programs)?;
            for node in &options.hb3 {
                if !plan.set_hb3(node, &packages) {
                    return Err(io::Error::other(format!("node {node} is not in ha.cf")));
                }
            }
            hb3::check_place(&plan)?;
        }
        if let Some(far) = plan
            .nodes
            .iter()
            .find(|n| n.links.iter().any(|l| l.addresses.is_empty()))
        {
            let message = format!(
                "ping node {} is not in any of the lab's networks; choose an address such as 10.77.0.250 or fd77::250",
                far.name
            );
            return Err(io::Error::new(io::ErrorKind::InvalidInput, message));
        }
        Self::launch(plan, contents, routers, options.owned)
    }

    /// Creates the directories and the hosts of a plan.
    pub(super) fn launch(mut plan: Plan, contents: Contents, routers: &[Router], owned: bool) -> io::Result<Self> {
        let directory = plan.directory.clone();
        files::make_base()?;
        fs::create_dir_all(&directory)
            .and_then(|()| files::make(&plan, &contents))
            .and_then(|()| witness::give_keys(&plan))
            .and_then(|()| vrrp::give_files(&mut plan, routers))
            .and_then(|()| fs::write(directory.join("plan"), plan.to_text()))
            .map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", directory.display())))?;
        let switch = start_switch(&plan, owned).inspect_err(|_| {
            let _ = control::remove(&directory);
        })?;
        let lab = Self {
            plan,
            notes: contents.notes,
            switch: owned.then_some(switch),
        };
        if lab.plan.has_witness() {
            lab.start(witness::NAME)?;
        }
        Ok(lab)
    }

    /// Attaches to a running lab.
    pub fn attach(name: &str) -> io::Result<Self> {
        check_name("lab", name)?;
        let directory = files::lab(name);
        if !control::alive(&directory) {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                format!("lab \"{name}\" is not up; create it with \"hb_lab up\""),
            ));
        }
        Ok(Self {
            plan: control::read_plan(&directory)?,
            notes: Vec::new(),
            switch: None,
        })
    }

    /// Shuts down and removes a running or dead lab. Returns false if it does not exist.
    pub fn remove(name: &str) -> io::Result<bool> {
        check_name("lab", name)?;
        control::remove(&files::lab(name))
    }

    pub fn ask(&self, request: &str) -> io::Result<String> {
        control::ask(&self.plan.directory, request)
    }

    pub fn files(&self, node: &str) -> NodeFiles {
        NodeFiles::of(&self.plan, node)
    }

    /// Writes a file relative to the node's directory, such as `ha.d/ha.cf`. authkeys is made readable only by its
    /// owner.
    pub fn write(&self, node: &str, file: &str, text: &str) -> io::Result<()> {
        let path = self.files(node).root.join(file);
        if file.ends_with("authkeys") {
            files::secret(&path, text)
        } else {
            fs::write(path, text)
        }
    }

    /// Writes an executable script relative to the node's directory, such as `ha.d/resource.d/hello`.
    pub fn script(&self, node: &str, file: &str, text: &str) -> io::Result<()> {
        use std::os::unix::fs::PermissionsExt;
        let path = self.files(node).root.join(file);
        // The old script may be running, or may be a link to a real binary, so it is not overwritten in place.
        let new = self.files(node).root.join(format!("{file}.new"));
        fs::write(&new, text)?;
        fs::set_permissions(&new, fs::Permissions::from_mode(0o755))?;
        fs::rename(new, path)
    }

    /// Builds a command that runs `words` in a node, with the node's environment.
    pub fn command(&self, node: &str, words: &[&str]) -> Command {
        let mut command = Command::new(&self.plan.program);
        command.args(["exec", "--lab", &self.plan.name, node, "--"]).args(words);
        if let Some(base) = self.plan.directory.parent() {
            command.env("HB_LAB_DIR", base);
        }
        command
    }

    /// Runs a command in a node and waits for it. In an owned lab, it fails on timeout with an error that includes the
    /// logs.
    pub fn exec(&self, node: &str, words: &[&str]) -> io::Result<Output> {
        let limit = self.switch.as_ref().map_or(Duration::MAX, |_| COMMAND_WITHIN);
        self.exec_within(node, words, limit)
    }

    /// Like `exec`, with a custom timeout. A command that times out keeps running until its node is shut down.
    pub fn exec_within(&self, node: &str, words: &[&str], limit: Duration) -> io::Result<Output> {
        let mut command = self.command(node, words);
        let (tell, told) = mpsc::channel();
        thread::Builder::new().spawn(move || tell.send(command.stdin(Stdio::null()).output()))?;
        told.recv_timeout(limit).unwrap_or_else(|_| {
            let text = format!(
                "node {node}: {words:?} did not finish within {limit:?}\n{}",
                self.logs()
            );
            Err(io::Error::new(io::ErrorKind::TimedOut, text))
        })
    }

    /// Starts a command in a node. The command is killed when the returned handle is dropped.
    pub fn spawn(&self, node: &str, words: &[&str]) -> io::Result<Inside> {
        let child = self.command(node, words).stdin(Stdio::null()).spawn()?;
        Ok(Inside { child })
    }

    /// Powers the node on if necessary, starts heartbeat or hb_vrrp, and returns that program's output.
    pub fn start(&self, node: &str) -> io::Result<Output> {
        self.ask(&format!("on {node}"))?;
        if self.plan.is_witness(node) {
            return self.exec(node, &["sh", "-c", witness::START]);
        }
        if let Some(file) = self.plan.vrrp_file(node) {
            let (program, file) = (self.program("hb_vrrp"), file.to_string_lossy());
            return self.exec(node, &[&program, "-f", &file, "-G", "-g", "/var/log/hb_vrrp"]);
        }
        if self.plan.is_hb3(node) {
            // The init script creates the directories that heartbeat 3.0.6 needs in /run.
            // The daemon closes every possible descriptor for each child, which is slow with a container's high limit.
            return self.exec(
                node,
                &["sh", "-c", "ulimit -S -n 1024; exec /etc/init.d/heartbeat start"],
            );
        }
        self.exec(node, &[&self.program("heartbeat")])
    }

    /// Runs `heartbeat -k`, which returns after all resources have been released.
    pub fn stop(&self, node: &str) -> io::Result<Output> {
        if self.plan.is_witness(node) {
            return self.exec(node, &["sh", "-c", witness::STOP]);
        }
        if self.plan.vrrp_file(node).is_some() {
            return self.exec(node, &["sh", "-c", vrrp::STOP]);
        }
        if self.plan.is_hb3(node) {
            return self.exec(node, &["heartbeat", "-k"]);
        }
        self.exec(node, &[&self.program("heartbeat"), "-k"])
    }

    fn program(&self, name: &str) -> String {
        let built = self.plan.programs.join(name);
        if built.exists() {
            built.display().to_string()
        } else {
            name.to_owned()
        }
    }

    /// Sends SIGKILL to all of the node's processes at once, and waits for them to exit. The node's kernel state,
    /// including its addresses, is unaffected.
    pub fn kill(&self, node: &str) -> io::Result<()> {
        self.ask(&format!("kill {node}"))?;
        let begun = Instant::now();
        // Poll from here, because the switch must keep forwarding packets.
        while begun.elapsed() < GONE_WITHIN && self.ask(&format!("runs {node}"))?.trim() == "yes" {
            thread::sleep(GONE_PAUSE);
        }
        Ok(())
    }

    /// Sends SIGSTOP to all of the node's processes.
    pub fn freeze(&self, node: &str) -> io::Result<()> {
        self.ask(&format!("freeze {node}")).map(drop)
    }

    pub fn thaw(&self, node: &str) -> io::Result<()> {
        self.ask(&format!("thaw {node}")).map(drop)
    }

    /// Simulates a power failure. Processes, kernel state, addresses and links disappear at once, but files are kept.
    pub fn power_off(&self, node: &str) -> io::Result<()> {
        self.ask(&format!("off {node}")).map(drop)
    }

    /// Boots the node with an empty /run, without starting heartbeat. The witness host starts hb_witness.
    pub fn power_on(&self, node: &str) -> io::Result<()> {
        match self.plan.is_witness(node) {
            true => self.start(node).map(drop),
            false => self.ask(&format!("on {node}")).map(drop),
        }
    }

    /// Whether the node has been reset while its watchdog was running, and has not been booted since.
    pub fn was_reset(&self, node: &str) -> io::Result<bool> {
        Ok(self
            .ask("status")?
            .lines()
            .any(|line| line == format!("node {node} reset")))
    }

    /// Blocks all Ethernet traffic between two nodes. The serial line is unaffected.
    pub fn cut(&self, a: &str, b: &str) -> io::Result<()> {
        self.fault(a, b, "*", 100)?;
        self.fault(b, a, "*", 100)
    }

    /// Blocks traffic from one node to another, in that direction only.
    pub fn cut_one_way(&self, from: &str, to: &str) -> io::Result<()> {
        self.fault(from, to, "*", 100)
    }

    /// Disconnects the node's Ethernet links from all other nodes, including the client.
    pub fn cut_node(&self, node: &str) -> io::Result<()> {
        self.cut(node, "*")
    }

    pub fn cut_serial(&self) -> io::Result<()> {
        self.fault("*", "*", "serial", 100)
    }

    /// Drops `percent` of the traffic between two nodes.
    pub fn loss(&self, a: &str, b: &str, percent: u8) -> io::Result<()> {
        self.fault(a, b, "*", percent)?;
        self.fault(b, a, "*", percent)
    }

    /// Injects loss in one direction on one interface. `serial` selects the serial line, and `*` is a wildcard.
    pub fn fault(&self, from: &str, to: &str, link: &str, percent: u8) -> io::Result<()> {
        self.ask(&format!("fault {from} {to} {link} {percent}")).map(drop)
    }

    /// Switches a network off or on, so that every node loses or regains its carrier.
    pub fn set_switch(&self, link: &str, is_on: bool) -> io::Result<()> {
        let state = if is_on { "on" } else { "off" };
        self.ask(&format!("switch {link} {state}")).map(drop)
    }

    /// Removes all network faults.
    pub fn heal(&self) -> io::Result<()> {
        self.ask("heal").map(drop)
    }

    /// Monitors from the client which nodes answer for an address, until the watcher is dropped.
    pub fn watch(&self, address: Ipv4Addr) -> io::Result<Watcher> {
        Watcher::start(&self.plan, address)
    }

    /// Returns the concatenated files in the node's /var/log.
    pub fn log(&self, node: &str) -> String {
        let Ok(entries) = fs::read_dir(self.files(node).log()) else {
            return String::new();
        };
        let mut paths: Vec<PathBuf> = entries.flatten().map(|e| e.path()).filter(|p| p.is_file()).collect();
        paths.sort();
        let text = |p: &PathBuf| String::from_utf8_lossy(&fs::read(p).unwrap_or_default()).into_owned();
        paths.iter().map(text).collect()
    }

    /// Returns the logs of all nodes, each under a heading.
    pub fn logs(&self) -> String {
        let of = |node| format!("--- log of {node}\n{}", self.log(node));
        self.plan.cluster().map(of).collect()
    }

    /// Polls until a condition holds. On timeout, the error names the condition and includes the logs.
    pub fn wait_for(&self, what: &str, bound: Duration, mut holds: impl FnMut() -> bool) -> Result<Duration, String> {
        let begun = Instant::now();
        loop {
            if holds() {
                return Ok(begun.elapsed());
            }
            if begun.elapsed() >= bound {
                return Err(format!("{what}: timed out after {bound:?}\n{}", self.logs()));
            }
            // The pause grows with the wait, which keeps both the relative error and the CPU cost low.
            thread::sleep((begun.elapsed() / 8).clamp(MIN_POLL_PAUSE, MAX_POLL_PAUSE));
        }
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if let Some(switch) = &mut self.switch {
            let _ = control::remove(&self.plan.directory);
            let _ = switch.wait();
        }
    }
}

/// A command running in a node.
#[derive(Debug)]
pub struct Inside {
    /// The `hb_lab exec` process on the host. The command dies with it.
    pub child: Child,
}

impl Inside {
    /// Waits for the command to exit, and fails on timeout.
    pub fn wait(&mut self) -> io::Result<ExitStatus> {
        let begun = Instant::now();
        while begun.elapsed() < COMMAND_WITHIN {
            match self.child.try_wait()? {
                Some(status) => return Ok(status),
                None => thread::sleep(GONE_PAUSE),
            }
        }
        let text = format!("the command did not finish within {COMMAND_WITHIN:?}");
        Err(io::Error::new(io::ErrorKind::TimedOut, text))
    }
}

impl Drop for Inside {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn start_switch(plan: &Plan, owned: bool) -> io::Result<Child> {
    let log = fs::File::create(plan.directory.join("switch.log"))?;
    let mut command = Command::new(&plan.program);
    command.arg("__switch").arg(&plan.directory);
    if owned {
        command.arg("--owned").stdin(Stdio::piped());
    } else {
        command.stdin(Stdio::null());
    }
    let mut switch = command.stdout(Stdio::piped()).stderr(log).spawn()?;
    let mut line = String::new();
    BufReader::new(switch.stdout.take().expect("standard output is a pipe")).read_line(&mut line)?;
    if line.trim_end() == keeper::READY {
        return Ok(switch);
    }
    let _ = switch.kill();
    let _ = switch.wait();
    Err(io::Error::other(match line.trim_end() {
        "" => format!("{}: the lab's switch died during startup", plan.program.display()),
        reason => reason.to_owned(),
    }))
}

/// Locates hb_lab: this executable, or a file in its directory or the parent directory. Cargo runs tests from `deps`.
pub(super) fn this_program() -> io::Result<PathBuf> {
    let me = std::env::current_exe()?;
    if me.file_name().is_some_and(|n| n == "hb_lab") {
        return Ok(me);
    }
    let near = me.ancestors().skip(1).take(2).map(|dir| dir.join("hb_lab"));
    near.into_iter().find(|p| p.exists()).ok_or_else(|| {
        io::Error::new(
            io::ErrorKind::NotFound,
            format!("{}: cannot find hb_lab near this binary", me.display()),
        )
    })
}

/// Locates the heartbeat binaries: next to hb_lab in a build directory, or else in the installation directory.
pub(super) fn programs(hb_lab: &Path) -> PathBuf {
    match hb_lab.parent() {
        Some(dir) if dir.join("heartbeat").exists() && dir.join("ResourceManager").exists() => dir.to_owned(),
        _ => paths::lib(),
    }
}

/// Validates a name. It becomes a directory name, so it must not allow path traversal or clash with the lab's own
/// files.
pub(super) fn check_name(what: &str, name: &str) -> io::Result<()> {
    let ok = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let own = what == "node" && [CLIENT, "plan", "hosts", "passwd", "group", "control", "switch.log"].contains(&name);
    if name.is_empty() || name.starts_with('.') || name.len() > 64 || !name.chars().all(ok) || own {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!(
                "invalid {what} name \"{name}\" (expected letters, digits, \".\", \"_\" and \"-\", and not a name that the lab reserves)"
            ),
        ));
    }
    Ok(())
}

/// Enters a node's namespaces, runs a command there, and returns its exit status.
pub fn run_inside(plan: &Plan, node: &str, words: &[String]) -> io::Result<ExitStatus> {
    run_at(&namespace::Namespaces::of(keeper_of(plan, node)?)?, plan, node, words)
}

/// Runs hb_gui in a node. It enters the node's network itself, once it is listening where a browser can reach it.
pub fn run_gui(plan: &Plan, node: &str, options: &[String]) -> io::Result<ExitStatus> {
    let place = namespace::Namespaces::of(keeper_of(plan, node)?)?.without_network();
    let command = ["env", "HA_LAB_GUI=yes", "hb_gui"].map(str::to_owned);
    run_at(&place, plan, node, &[&command, options].concat())
}

fn run_at(place: &namespace::Namespaces, plan: &Plan, node: &str, words: &[String]) -> io::Result<ExitStatus> {
    let files = NodeFiles::of(plan, node);
    let environment = files.environment(plan);
    place.enter()?;
    let (program, arguments) = words
        .split_first()
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, format!("node {node}: no command given")))?;
    let mut command = Command::new(program);
    if plan.is_hb3(node) {
        // Start from a clean environment, because heartbeat 3.0.6 keeps the one that it inherits.
        command.env_clear();
    }
    command.args(arguments).envs(environment).current_dir("/");
    namespace::let_die_with_us(&mut command)
        .status()
        .map_err(|e| io::Error::new(e.kind(), format!("{program}: {e}")))
}

/// Returns the host PID of a node's init process.
pub fn keeper_of(plan: &Plan, node: &str) -> io::Result<u32> {
    let answer = control::ask(&plan.directory, &format!("pid {node}"))?;
    answer
        .trim()
        .parse()
        .map_err(|_| io::Error::other(format!("node {node}: the switch did not return a pid")))
}
