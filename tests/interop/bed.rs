//! The test bed: one node with each version, and the checks that scenarios run on them.

use crate::observer::{Observer, Watch};
use crate::wait;
use ha::lab::{Config, Inside, Lab, Options, Watcher};
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::process::Output;
use std::thread;
use std::time::{Duration, Instant};

/// The slowest step of heartbeat 3.0.6 (recovery from a partition) takes about 20 s.
pub const BOUND: Duration = Duration::from_secs(60);

/// Short, because waits also measure the steps of a scenario.
const PAUSE: Duration = Duration::from_millis(20);

pub const PRIMARY: &str = "node1";
pub const SECONDARY: &str = "node2";
/// The address of the group that prefers the primary and contains the service `web`.
pub const VIP: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);

/// ERROR lines that heartbeat 3.0.6 may log about itself in any scenario, and their causes. See also `Setup::known`.
const KNOWN: [(&str, &str); 1] = [(
    "Cannot lock ourselves into memory",
    "the locked-memory limit of the user who started it",
)];

/// Errors that heartbeat 3.0.6 logs when its node is powered off, because the network disappears before the processes.
pub const NETWORK_GONE: [&str; 3] = ["No such device", "Network is down", "libnet_write failed"];

/// The published table of results.
const TABLE: &str = include_str!("result.md");

pub fn skipped(why: &str) {
    println!("SKIPPED: {why}");
}

/// The configuration of a cluster.
#[derive(Clone, Debug)]
pub struct Setup {
    pub auto_failback: &'static str,
    pub keepalive: &'static str,
    pub deadtime: &'static str,
    pub initdead: &'static str,
    pub media: &'static str,
    pub authkeys: &'static str,
    pub serial: bool,
    /// A ping node, and additional lines for ha.cf.
    pub ping: Option<Ipv4Addr>,
    pub more: String,
    pub haresources: &'static str,
    /// Additional ERROR lines that heartbeat 3.0.6 logs about itself in this scenario.
    pub known: &'static [&'static str],
    /// Both nodes begin with heartbeat 3.0.6.
    pub both_hb3: bool,
}

impl Default for Setup {
    fn default() -> Self {
        Self {
            auto_failback: "on",
            keepalive: "100ms",
            deadtime: "2",
            initdead: "3",
            media: "bcast eth0",
            authkeys: "auth 1\n1 sha1 the-key-of-both\n",
            serial: false,
            ping: None,
            more: String::new(),
            haresources: "node1 10.77.0.100 web\nnode2 10.77.0.101 mail\n",
            known: &[],
            both_hb3: false,
        }
    }
}

impl Setup {
    /// Without automatic failback, a long initdead makes the nodes wait for each other even if the second starts
    /// slowly.
    pub fn failback(auto_failback: &'static str) -> Self {
        Self {
            auto_failback,
            initdead: if auto_failback == "off" { "15" } else { "3" },
            ..Self::default()
        }
    }

    pub fn ha_cf(&self) -> String {
        format!(
            "logfile /var/log/ha-log\nkeepalive {}\nwarntime 1\ndeadtime {}\ninitdead {}\nudpport 694\nbaud 115200\n{}\n\
             auto_failback {}\nnode node1\nnode node2\n{}",
            self.keepalive, self.deadtime, self.initdead, self.media, self.auto_failback, self.more
        )
    }
}

/// The measured steps of a scenario.
#[derive(Debug, Default)]
pub struct Rows(Vec<(String, Duration)>);

impl Rows {
    pub fn note(&mut self, what: impl Into<String>, took: Duration) {
        self.0.push((what.into(), took));
    }
}

/// For a scenario that treats both nodes alike. Its name decides whether this version is the primary or the secondary.
/// With `HA_TEST_COMPLETE=1`, it runs on both sides.
pub fn either_side(name: &str, setup: &Setup, scenario: impl Fn(&Pair, &mut Rows) + Sync) {
    match std::env::var_os("HA_TEST_COMPLETE") {
        Some(_) => both_sides(name, setup, scenario),
        None => on_sides(&[[PRIMARY, SECONDARY][name.len() % 2]], name, setup, scenario),
    }
}

/// Runs a scenario twice in parallel, with this version as the primary and as the secondary.
pub fn both_sides(name: &str, setup: &Setup, scenario: impl Fn(&Pair, &mut Rows) + Sync) {
    on_sides(&[PRIMARY, SECONDARY], name, setup, scenario);
}

fn on_sides(sides: &[&'static str], name: &str, setup: &Setup, scenario: impl Fn(&Pair, &mut Rows) + Sync) {
    if let Err(why) = possible() {
        skipped(&format!("tests with heartbeat 3.0.6: {why}"));
        return;
    }
    let run_side = |ours: &'static str| {
        if !sides.contains(&ours) {
            return Vec::new();
        }
        let pair = Pair::make(name, setup, ours);
        let mut rows = Rows::default();
        scenario(&pair, &mut rows);
        pair.no_complaint(pair.theirs, setup.known);
        rows.0
    };
    let (first, second) = thread::scope(|s| {
        let primary = s.spawn(|| run_side(PRIMARY));
        let secondary = s.spawn(|| run_side(SECONDARY));
        (primary.join(), secondary.join())
    });
    let side = |result: thread::Result<_>, side: &str| match result {
        Ok(rows) => rows,
        Err(why) => {
            println!("{name} failed with ours as the {side}");
            std::panic::resume_unwind(why)
        }
    };
    let (first, second) = (side(first, "primary"), side(second, "secondary"));
    let mut labels: Vec<&String> = Vec::new();
    for (label, _) in first.iter().chain(&second) {
        if !labels.contains(&label) {
            labels.push(label);
        }
    }
    for label in &labels {
        let of = |rows: &[(String, Duration)]| {
            let found = rows.iter().find(|(l, _)| l == *label);
            found.map_or("-".to_owned(), |(_, took)| format!("{:.1}", took.as_secs_f64()))
        };
        row(label, &of(&first), &of(&second));
    }
    for label in labels {
        in_the_table(label);
    }
}

/// A row of the table in result.md.
pub fn row(label: &str, primary: &str, secondary: &str) {
    println!("ROW | {label} | {primary} | {secondary}");
}

/// Asserts that result.md has this row. tests/interop/table generates the table.
pub fn in_the_table(label: &str) {
    assert!(
        TABLE.contains(&format!("\n| {label} | ")),
        "result.md has no row \"{label}\": tests/interop/table --write makes the table"
    );
}

fn programs() -> PathBuf {
    let hb_lab = Path::new(env!("CARGO_BIN_EXE_hb_lab"));
    hb_lab.parent().expect("a program is in a directory").to_owned()
}

/// Checks whether heartbeat 3.0.6 can run on this machine.
pub fn possible() -> Result<(), String> {
    let packages = ha::lab::hb3::packages(None, &programs()).map_err(|e| e.to_string())?;
    // The machine must have the libraries that the packages were built against.
    let daemon = packages.join("usr/libexec/heartbeat/heartbeat");
    let path = packages.join("usr/lib");
    let more = path.join("x86_64-linux-gnu");
    let said = std::process::Command::new(daemon)
        .arg("-V")
        .env("LD_LIBRARY_PATH", format!("{}:{}", path.display(), more.display()))
        .output()
        .map_err(|e| e.to_string())?;
    if String::from_utf8_lossy(&said.stdout).starts_with("3.0.6") {
        Ok(())
    } else {
        Err(format!(
            "its program does not run: {}",
            String::from_utf8_lossy(&said.stderr)
        ))
    }
}

/// Creates a lab whose nodes both run heartbeat 3.0.6, or both this version.
pub fn lab_of_one_version(name: &str, config: Config, ping: Vec<IpAddr>, is_hb3: bool) -> Lab {
    let version = if is_hb3 { "hb3" } else { "ours" };
    let mut options = Options::new(&format!("{name}-{version}-{}", std::process::id()));
    options.program = Some(PathBuf::from(env!("CARGO_BIN_EXE_hb_lab")));
    options.config = config;
    options.ping = ping;
    if is_hb3 {
        options.hb3 = vec![PRIMARY.into(), SECONDARY.into()];
    }
    Lab::up(&options).unwrap_or_else(|e| panic!("{e}"))
}

/// The exit status and output of a command.
#[derive(Debug)]
pub struct Said {
    pub code: Option<i32>,
    pub out: String,
    pub err: String,
}

impl From<Output> for Said {
    fn from(output: Output) -> Self {
        Self {
            code: output.status.code(),
            out: String::from_utf8_lossy(&output.stdout).into_owned(),
            err: String::from_utf8_lossy(&output.stderr).into_owned(),
        }
    }
}

#[derive(Debug)]
pub struct Pair {
    pub lab: Lab,
    pub ours: &'static str,
    pub theirs: &'static str,
    /// In legacy mode, nodes do not announce which resources they hold.
    legacy: bool,
    observer: Observer,
}

impl Pair {
    pub fn make(name: &str, setup: &Setup, ours: &'static str) -> Self {
        let side = if ours == PRIMARY { "p" } else { "s" };
        let mut options = Options::new(&format!("interop-{name}-{side}-{}", std::process::id()));
        options.program = Some(PathBuf::from(env!("CARGO_BIN_EXE_hb_lab")));
        options.config = Config::Texts {
            ha_cf: setup.ha_cf(),
            haresources: setup.haresources.into(),
            authkeys: setup.authkeys.into(),
        };
        options.serial = setup.serial;
        options.ping = setup.ping.into_iter().map(Into::into).collect();
        let theirs = if ours == PRIMARY { SECONDARY } else { PRIMARY };
        options.hb3 = vec![theirs.into()];
        if setup.both_hb3 {
            options.hb3.push(ours.into());
        }
        let lab = Lab::up(&options).unwrap_or_else(|e| panic!("{e}"));
        let legacy = setup.auto_failback == "legacy";
        let pair = Self {
            lab,
            ours,
            theirs,
            legacy,
            observer: Observer::default(),
        };
        for service in ["web", "mail"] {
            for node in [PRIMARY, SECONDARY] {
                let text = recorder(&pair.lab, node, service);
                let file = format!("ha.d/resource.d/{service}");
                pair.lab.script(node, &file, &text).expect("a script");
            }
        }
        for node in &options.hb3 {
            write_messages_whole(&pair.lab, node);
        }
        pair
    }

    pub fn run(&self, node: &str, words: &[&str]) -> Said {
        self.lab.exec(node, words).expect("hb_lab runs").into()
    }

    #[track_caller]
    pub fn good(&self, node: &str, words: &[&str]) -> String {
        let said = self.run(node, words);
        if said.code != Some(0) {
            self.failed(&format!("{words:?} on {node}: {said:?}"));
        }
        said.out
    }

    #[track_caller]
    pub fn start(&self, node: &str) {
        let said = Said::from(self.lab.start(node).expect("hb_lab runs"));
        assert_eq!(said.code, Some(0), "start on {node}: {said:?}");
    }

    #[track_caller]
    pub fn stop(&self, node: &str) {
        let said = Said::from(self.lab.stop(node).expect("hb_lab runs"));
        assert_eq!(said.code, Some(0), "stop on {node}: {said:?}");
    }

    /// Starts both nodes, and waits until each group is running on its preferred node.
    #[track_caller]
    pub fn started(&self) -> Duration {
        let begun = Instant::now();
        self.start(PRIMARY);
        self.start(SECONDARY);
        self.settled(&[(PRIMARY, "web"), (SECONDARY, "mail")], begun)
    }

    pub fn log(&self, node: &str) -> String {
        self.lab.log(node)
    }

    pub fn watch(&self) -> Watch {
        self.observer.watch(&self.lab, VIP)
    }

    /// Fails the test and prints both logs.
    #[track_caller]
    pub fn failed(&self, what: &str) -> ! {
        panic!("{what}\n{}", self.details());
    }

    /// Fails the test after an expired wait. This is a timeout only if nothing else has gone wrong.
    #[track_caller]
    fn expired(&self, what: &str, bound: Duration, mut violations: Vec<String>) -> ! {
        violations.extend(self.observer.violations(&self.lab));
        wait::expired(what, bound, &violations, &self.details())
    }

    /// The logs of both nodes. Errors come first, because long output is truncated.
    fn details(&self) -> String {
        let logs = [PRIMARY, SECONDARY].map(|n| {
            let kind = if n == self.ours { "ours" } else { "theirs" };
            format!(
                "--- {kind}, {n}\n{}--- scripts of {n}\n{}\n",
                self.log(n),
                self.calls(n).join("\n")
            )
        });
        let logs = logs.concat();
        format!("errors: {:?}\n{logs}", complaints(&logs, &[]))
    }

    /// Polls until the condition holds.
    #[track_caller]
    pub fn wait(&self, what: &str, holds: impl FnMut() -> bool) {
        self.wait_for(BOUND, what, holds);
    }

    #[track_caller]
    pub fn wait_for(&self, bound: Duration, what: &str, mut holds: impl FnMut() -> bool) {
        if wait::poll(bound, PAUSE, || holds().then_some(())).is_none() {
            self.expired(what, bound, Vec::new());
        }
    }

    #[track_caller]
    pub fn wait_log(&self, node: &str, text: &str) {
        self.wait(&format!("{node} logs \"{text}\""), || self.log(node).contains(text));
    }

    pub fn runs(&self, node: &str, service: &str) -> bool {
        self.is_on(node) && self.lab.files(node).run().join(format!("{service}.started")).exists()
    }

    pub fn is_on(&self, node: &str) -> bool {
        self.lab
            .ask("status")
            .is_ok_and(|s| s.contains(&format!("node {node} on")))
    }

    /// Waits out the first five seconds of heartbeat 3.0.6. In that time it advertises a deadtime that is two seconds
    /// longer, which delays the detection of a crash.
    pub fn grown_up(&self) {
        thread::sleep(Duration::from_secs(6));
    }

    /// The running services, as pairs such as `node1 web`.
    pub fn running(&self) -> Vec<(&'static str, &'static str)> {
        let all = [PRIMARY, SECONDARY].map(|n| ["web", "mail"].map(|s| (n, s)));
        all.concat().into_iter().filter(|(n, s)| self.runs(n, s)).collect()
    }

    pub fn rscstatus(&self, node: &str) -> String {
        self.run(node, &["cl_status", "rscstatus"]).out.trim().to_owned()
    }

    /// Waits until exactly these services are running, and then until both daemons report that they are stable and
    /// which resources they hold. Returns the time from `begun` until the services were running.
    #[track_caller]
    pub fn settled(&self, wanted: &[(&'static str, &'static str)], begun: Instant) -> Duration {
        let sorted = |mut v: Vec<(&'static str, &'static str)>| {
            v.sort_unstable();
            v
        };
        let wanted = sorted(wanted.to_vec());
        let what = format!("exactly {wanted:?} run");
        let nodes_of = |all: &[(&'static str, &str)], service: &str| -> Vec<&'static str> {
            all.iter()
                .filter(|(_, s)| *s == service)
                .map(|(node, _)| *node)
                .collect()
        };
        for service in ["web", "mail"] {
            let find = || {
                Some(
                    nodes_of(&self.running(), service)
                        .into_iter()
                        .map(str::to_owned)
                        .collect(),
                )
            };
            let nodes = nodes_of(&wanted, service);
            if let Err(violations) = self.observer.wait_for_place(service, &nodes, (BOUND, PAUSE), find) {
                self.expired(&what, BOUND, violations);
            }
        }
        // The first service may have restarted during the wait for the second.
        self.wait(&what, || sorted(self.running()) == wanted);
        let took = begun.elapsed();
        for node in [PRIMARY, SECONDARY].into_iter().filter(|_| !self.legacy) {
            let local = if node == PRIMARY { "web" } else { "mail" };
            let foreign = if node == PRIMARY { "mail" } else { "web" };
            let word = match (wanted.contains(&(node, local)), wanted.contains(&(node, foreign))) {
                (true, true) => "all",
                (true, false) => "local",
                (false, true) => "foreign",
                (false, false) => "none",
            };
            if self.lives(node) {
                self.wait(&format!("{node} says that it holds {word}"), || {
                    self.rscstatus(node) == word
                });
            }
        }
        if sorted(self.running()) != wanted {
            self.failed(&format!("{what}, and then something else: {:?}", self.running()));
        }
        took
    }

    /// The service that prefers our node, and the one that prefers the other node.
    pub fn services(&self) -> (&'static str, &'static str) {
        if self.ours == PRIMARY {
            ("web", "mail")
        } else {
            ("mail", "web")
        }
    }

    /// Whether heartbeat is running on the node.
    pub fn lives(&self, node: &str) -> bool {
        self.is_on(node) && self.run(node, &["heartbeat", "-s"]).code == Some(0)
    }

    pub fn status(&self, on: &str, node: &str) -> String {
        self.run(on, &["cl_status", "nodestatus", node]).out.trim().to_owned()
    }

    pub fn calls(&self, node: &str) -> Vec<String> {
        let text = std::fs::read_to_string(self.lab.files(node).state().join("calls")).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }

    pub fn forget_calls(&self) {
        for node in [PRIMARY, SECONDARY] {
            let _ = std::fs::remove_file(self.lab.files(node).state().join("calls"));
        }
    }

    /// Asserts that no script was called since [`forget_calls`](Self::forget_calls).
    #[track_caller]
    pub fn nothing_moved(&self) {
        for node in [PRIMARY, SECONDARY] {
            if !self.calls(node).is_empty() {
                self.failed(&format!("something moved on {node}: {:?}", self.calls(node)));
            }
        }
    }

    /// Runs a shell script on the node.
    #[track_caller]
    pub fn shell(&self, node: &str, script: &str) -> String {
        self.good(node, &["sh", "-c", script])
    }

    /// Runs a command in the background. [`output`](Self::output) returns its output.
    pub fn in_background(&self, node: &str, command: &str, out: &str) -> Inside {
        let script = format!("exec {command} >/var/log/{out} 2>&1");
        self.lab.spawn(node, &["sh", "-c", &script]).expect("hb_lab runs")
    }

    pub fn output(&self, node: &str, out: &str) -> String {
        std::fs::read_to_string(self.lab.files(node).log().join(out)).unwrap_or_default()
    }

    /// Replaces a string in a file in the node's ha.d.
    pub fn change(&self, node: &str, file: &str, old: &str, new: &str) {
        change(&self.lab, node, file, old, new);
    }

    /// Asserts that the client never saw two nodes answer for the address.
    #[track_caller]
    pub fn never_double(&self, watcher: &Watcher, since: u64) {
        watcher.settle();
        let doubles = watcher.doubles(since);
        if !doubles.is_empty() {
            let now = Watcher::now();
            let ago: Vec<String> = doubles
                .iter()
                .map(|d| format!("{} ms long, {} ms ago", (d.to - d.from) / 1000, (now - d.from) / 1000))
                .collect();
            self.failed(&format!("two nodes had the address: {ago:?}"));
        }
    }

    /// Asserts that the node's log has no unexpected errors, from heartbeat 3.0.6 or from this version on the same
    /// node.
    #[track_caller]
    pub fn no_complaint(&self, node: &str, known_here: &[&str]) {
        let log = self.log(node);
        let bad = complaints(&log, known_here);
        if !bad.is_empty() {
            self.failed(&format!("complaints on {node}:\n{}", bad.join("\n")));
        }
    }
}

fn change(lab: &Lab, node: &str, file: &str, old: &str, new: &str) {
    let text = std::fs::read_to_string(lab.files(node).ha_d().join(file)).expect("it is there");
    assert!(text.contains(old), "{old} is in\n{text}");
    lab.write(node, &format!("ha.d/{file}"), &text.replacen(old, new, 1))
        .expect("written");
}

/// The scripts of heartbeat 3.0.6 write a message to its FIFO in several pieces. On a busy machine it occasionally loses
/// one and logs "Message with zero fields". If the message from `mach_down` is lost, it stays in transition indefinitely,
/// whichever version its peer runs.
pub fn write_messages_whole(lab: &Lab, node: &str) {
    let whole = "| dd obs=4096 2>/dev/null >> $HA_FIFO";
    change(lab, node, "shellfuncs", "| cat - >> $HA_FIFO", whole);
}

/// The unexpected ERROR lines in a log.
fn complaints<'a>(log: &'a str, known_here: &[&str]) -> Vec<&'a str> {
    let known = |line: &&str| {
        let everywhere = KNOWN.iter().map(|(text, _)| text);
        everywhere.chain(known_here).any(|text| line.contains(text))
    };
    log.lines().filter(|l| l.contains("ERROR") && !known(l)).collect()
}

/// A resource script that records `NAME VERB` for each call except `status`.
fn recorder(lab: &Lab, node: &str, name: &str) -> String {
    let (state, run) = (lab.files(node).state(), lab.files(node).run());
    format!(
        r#"#!/bin/sh
calls={calls}
mark={run}/{name}.started
case $1 in
start)
	echo "{name} $1" >>"$calls"
	[ ! -e {state}/fail-{name} ] || exit 1
	: >"$mark" ;;
stop)
	echo "{name} $1" >>"$calls"
	rm -f "$mark" ;;
status) if [ -e "$mark" ]; then echo running; else echo stopped; exit 3; fi ;;
*) exit 2 ;;
esac
"#,
        calls = state.join("calls").display(),
        state = state.display(),
        run = run.display(),
    )
}
