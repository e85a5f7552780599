//! `hb_lab demo`, an introduction for new users. It runs two nodes with a virtual IP and a small service, simulates
//! failures and planned moves, and measures the downtime from a client.

mod split_brain;

use super::handle::Lab;
use super::options::{Config, Options};
use super::timeline::{Micros, millis};
use super::watch::Watcher;
use super::{CLIENT, files};
use std::io::{self, IsTerminal, Write};
use std::net::Ipv4Addr;
use std::process::Output;
use std::thread;
use std::time::{Duration, Instant};

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);
const PORT: u16 = 7700;
/// The timeout for each step. A step normally takes a second or two.
const BOUND: Duration = Duration::from_secs(20);
/// The pause between steps on a terminal, which gives the user time to read.
const READING: Duration = Duration::from_secs(3);

const INTRODUCTION: &str = "Two nodes, node1 and node2, provide one service. Clients reach it at the virtual IP
10.77.0.100, whichever node holds it. heartbeat runs on both nodes and keeps the
virtual IP and the service on exactly one of them.

The nodes are simulated with Linux namespaces, but they run the real binaries. Each
node sends ten heartbeats a second. A node that is silent for half a second is declared
dead, and its peer takes over. A third machine, the client, probes the virtual IP a
thousand times a second.
";

/// Runs all steps and returns the exit status.
pub fn run(is_split_brain: bool) -> u8 {
    let mut screen = Screen::new(if is_split_brain { 2 } else { 5 });
    let topic = if is_split_brain { split_brain::run } else { failover };
    match topic(&mut screen) {
        Ok(()) => 0,
        Err(e) => {
            screen.failed(&e);
            1
        }
    }
}

fn failover(screen: &mut Screen) -> Result<(), String> {
    screen.text(INTRODUCTION);
    let name = format!("demo-{}", std::process::id());
    let mut demo = Demo::set_up(&name).map_err(|e| format!("cannot create the lab: {e}"))?;
    demo.start(screen)?;
    demo.crash(screen)?;
    demo.come_back(screen)?;
    demo.standby(screen)?;
    demo.stop(screen)?;
    demo.sum(screen)?;
    demo.clean_up(screen, &name)
}

#[derive(Debug)]
struct Demo {
    // Declared before the lab, so that it is dropped while its network still exists.
    watcher: Watcher,
    lab: Lab,
    /// The name and downtime of each step.
    gaps: Vec<(&'static str, Micros)>,
}

impl Demo {
    fn set_up(name: &str) -> io::Result<Self> {
        let mut options = Options::new(name);
        options.config = Config::Plain {
            ha_cf: String::new(),
            haresources: format!("node1 {ADDRESS} hello\n"),
        };
        let lab = Lab::up(&options)?;
        for node in ["node1", "node2"] {
            lab.script(node, "ha.d/resource.d/hello", &hello(&lab, node))?;
        }
        let watcher = lab.watch(ADDRESS)?;
        Ok(Self {
            lab,
            watcher,
            gaps: Vec::new(),
        })
    }

    fn start(&mut self, screen: &mut Screen) -> Result<(), String> {
        screen.step(1, "Both nodes start heartbeat. The service's preferred node is node1.");
        for node in ["node1", "node2"] {
            let output = self.lab.start(node);
            went_well(&format!("starting heartbeat on {node}"), output)?;
        }
        self.settled_on(screen, "node1", 0)?;
        screen.good("node1 holds the virtual IP, and the service is responding. node2 is on standby.");
        Ok(())
    }

    fn crash(&mut self, screen: &mut Screen) -> Result<(), String> {
        screen.step(2, "node1 loses power without warning.");
        let since = Watcher::now();
        self.lab.power_off("node1").map_err(|e| e.to_string())?;
        self.settled_on(screen, "node2", since)?;
        let gap = self.gap("power failure", since);
        screen.good(&format!(
            "node2 took over 500 ms after node1's last heartbeat. The downtime was {gap}, because\n      that heartbeat was sent shortly before the failure. The timeout (deadtime) is configurable."
        ));
        Ok(())
    }

    fn come_back(&mut self, screen: &mut Screen) -> Result<(), String> {
        screen.step(
            3,
            "node1 boots again, and the service fails back (with auto_failback off, it would stay on node2).",
        );
        let since = Watcher::now();
        went_well("starting heartbeat on node1", self.lab.start("node1"))?;
        self.settled_on(screen, "node1", since)?;
        let gap = self.gap("failback", since);
        screen.good(&format!("node2 handed the service back. The downtime was {gap}."));
        Ok(())
    }

    fn standby(&mut self, screen: &mut Screen) -> Result<(), String> {
        screen.step(
            4,
            "An administrator runs \"hb_standby\" on node1 to move the service away for maintenance.",
        );
        let since = Watcher::now();
        went_well("hb_standby on node1", self.lab.exec("node1", &["hb_standby"]))?;
        self.settled_on(screen, "node2", since)?;
        let gap = self.gap("hb_standby", since);
        screen.good(&format!(
            "node2 is running the service, and node1 can be powered off. The downtime was {gap}."
        ));
        Ok(())
    }

    fn stop(&mut self, screen: &mut Screen) -> Result<(), String> {
        screen.step(
            5,
            "heartbeat on node2 is stopped (\"heartbeat -k\"), as before a shutdown.",
        );
        let since = Watcher::now();
        went_well("stopping heartbeat on node2", self.lab.stop("node2"))?;
        self.settled_on(screen, "node1", since)?;
        let gap = self.gap("clean shutdown", since);
        screen.good(&format!(
            "node2 released the service, then node1 took over. The downtime was {gap}."
        ));
        Ok(())
    }

    fn sum(&mut self, screen: &mut Screen) -> Result<(), String> {
        self.watcher.settle();
        let timeline = self.watcher.timeline();
        let double = timeline.double_time(0);
        let mut text = String::from("\nWhat the client saw:\n");
        for (what, gap) in &self.gaps {
            text.push_str(&format!("  {what:<16} {:>6.0} ms of downtime\n", millis(*gap)));
        }
        text.push_str(&format!("  owner sequence   {}\n", timeline.owners(0).join(", ")));
        screen.text(&text);
        if double > 0 {
            return Err(format!(
                "split brain: two nodes answered simultaneously for {:.0} ms",
                millis(double)
            ));
        }
        screen.good("There was no split brain: the virtual IP was never on both nodes at once.");
        Ok(())
    }

    fn clean_up(self, screen: &mut Screen, name: &str) -> Result<(), String> {
        drop(self.watcher);
        drop(self.lab);
        if files::lab(name).exists() {
            return Err(format!("{} was not removed", files::lab(name).display()));
        }
        screen.text(
            "\nThe lab has been removed. To experiment, run:\n\
             hb_lab up && hb_lab start node1 && hb_lab start node2 && hb_lab watch\n\
             To test your own configuration, run \"hb_lab drill -c /etc/ha.d\"; see hb_lab(8).\n",
        );
        Ok(())
    }

    /// Waits until only `node` has the address and its service responds to the client.
    fn settled_on(&self, screen: &mut Screen, node: &str, since: Micros) -> Result<(), String> {
        let what = format!("{node} has {ADDRESS}");
        let owner = |t: &super::Timeline| t.last().is_some_and(|s| s.to > since && s.owners == [node]);
        self.wait(screen, &what, || owner(&self.watcher.timeline()))?;
        self.wait(screen, &format!("the service on {node} responds"), || {
            self.service() == node
        })?;
        self.watcher.settle();
        Ok(())
    }

    fn service(&self) -> String {
        let program = self.lab.plan.program.display().to_string();
        let words = [program.as_str(), "__ask", &ADDRESS.to_string(), &PORT.to_string()];
        let output = self.lab.exec(CLIENT, &words);
        output.map_or_else(
            |_| String::new(),
            |o| String::from_utf8_lossy(&o.stdout).trim().to_owned(),
        )
    }

    fn wait(&self, screen: &mut Screen, what: &str, holds: impl FnMut() -> bool) -> Result<(), String> {
        let begun = Instant::now();
        let mut holds = holds;
        let result = self.lab.wait_for(what, BOUND, || {
            screen.waiting(what, begun.elapsed());
            holds()
        });
        screen.clear_line();
        result.map(drop)
    }

    fn gap(&mut self, what: &'static str, since: Micros) -> String {
        let gap = self.watcher.longest_gap(since).map_or(0, |g| g.to - g.from);
        self.gaps.push((what, gap));
        format!("{:.0} ms", millis(gap))
    }
}

fn went_well(what: &str, output: io::Result<Output>) -> Result<(), String> {
    match output {
        Ok(o) if o.status.success() => Ok(()),
        Ok(o) => {
            let said = [o.stdout, o.stderr].concat();
            Err(format!("{what}: {}\n{}", o.status, String::from_utf8_lossy(&said)))
        }
        Err(e) => Err(format!("{what}: {e}")),
    }
}

/// Returns a typical resource script for the demo's service.
fn hello(lab: &Lab, node: &str) -> String {
    format!(
        r#"#!/bin/sh
# The demo's service: says which node it runs on.
pidfile={run}/hello.pid
running() {{ [ -s "$pidfile" ] && kill -0 "$(cat "$pidfile")" 2>/dev/null; }}
case $1 in
start)
	running && exit 0
	{program} __serve {PORT} {node} </dev/null >/dev/null 2>&1 &
	echo $! >"$pidfile" ;;
stop)
	running && kill "$(cat "$pidfile")"
	rm -f "$pidfile" ;;
status)
	if running; then echo running; else echo stopped; exit 3; fi ;;
*)
	echo "usage: hello start|stop|status" >&2
	exit 2 ;;
esac
"#,
        run = lab.files(node).run().display(),
        program = lab.plan.program.display(),
    )
}

/// The demo's output. Colours, progress times and pauses are used only on a terminal.
#[derive(Debug)]
struct Screen {
    out: io::Stdout,
    terminal: bool,
    steps: u8,
}

impl Screen {
    fn new(steps: u8) -> Self {
        let out = io::stdout();
        let terminal = out.is_terminal();
        Self { out, terminal, steps }
    }

    fn text(&mut self, text: &str) {
        // Ignore errors, so that the lab is cleaned up even if the output is closed.
        let _ = self.out.write_all(text.as_bytes());
        let _ = self.out.flush();
    }

    fn step(&mut self, number: u8, text: &str) {
        let steps = self.steps;
        if self.terminal {
            thread::sleep(READING);
            self.text(&format!("\n\x1b[1m[{number}/{steps}] {text}\x1b[0m\n"));
        } else {
            self.text(&format!("\n[{number}/{steps}] {text}\n"));
        }
    }

    fn waiting(&mut self, what: &str, time: Duration) {
        if self.terminal {
            self.text(&format!("\r      waiting until {what} … {:.1} s", time.as_secs_f64()));
        }
    }

    fn clear_line(&mut self) {
        if self.terminal {
            self.text("\r\x1b[K");
        }
    }

    fn good(&mut self, text: &str) {
        if self.terminal {
            self.text(&format!("\x1b[32m  ok  {text}\x1b[0m\n"));
        } else {
            self.text(&format!("  ok  {text}\n"));
        }
    }

    fn failed(&mut self, text: &str) {
        self.clear_line();
        if self.terminal {
            self.text(&format!("\x1b[31m  FAILED  {text}\x1b[0m\n"));
        } else {
            self.text(&format!("  FAILED  {text}\n"));
        }
    }
}
