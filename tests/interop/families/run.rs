//! Runs events on a site with one version on both nodes, and returns a journal for each event.

use super::journal::Journal;
use super::recorder::{Recorder, now};
use super::scripts;
use super::site::{NODES, Service, Site};
use crate::bed::{self, BOUND, Setup};
use crate::wait;
use ha::lab::{Config, Lab};
use std::fmt;
use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

const ROUTER: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 250);
const PAUSE: Duration = Duration::from_millis(250);

/// Every event strikes node1.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    PowerFailure,
    /// It boots again after the power failure.
    Failback,
    Standby,
    /// A power failure, after which this resource cannot start on either node.
    Broken(String),
}

impl Event {
    /// The node that should serve afterwards.
    pub fn destination(&self, service: &Service) -> usize {
        match self {
            Self::Failback => service.preferred_node,
            Self::PowerFailure | Self::Standby | Self::Broken(_) => 1,
        }
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PowerFailure => write!(f, "power"),
            Self::Failback => write!(f, "failback"),
            Self::Standby => write!(f, "standby"),
            Self::Broken(name) => write!(f, "broken-{name}"),
        }
    }
}

/// How long an event is observed.
#[derive(Clone, Copy, Debug)]
pub struct Patience {
    /// After the last change, once every service has arrived.
    pub quiet: Duration,
    /// After a takeover with a broken resource.
    pub retries: Duration,
}

pub struct Outcome {
    pub journals: Vec<Journal>,
    pub logs: String,
}

struct Run {
    services: Vec<Service>,
    recorder: Recorder,
    lab: Lab,
}

pub fn run(site: &Site, events: &[Event], patience: Patience, is_hb3: bool) -> Outcome {
    let run = Run::new(site, is_hb3);
    let begin = now();
    run.boot(0);
    run.boot(1);
    if !run.settles(&Event::Failback, Duration::from_secs(1)) {
        let details = format!("{}{}", run.recorder.since(begin), run.lab.logs());
        wait::timed_out(&format!("{} is served", run.lab.plan.name), BOUND, &details);
    }
    for resource in site.resources().filter(|resource| resource.has_second_copy) {
        let script = scripts::path(&run.lab, NODES[1], resource, is_hb3);
        run.shell(1, &format!("{} start", script.display()));
        thread::sleep(PAUSE);
    }
    Outcome {
        journals: events.iter().map(|event| run.observe(event, patience)).collect(),
        logs: run.lab.logs(),
    }
}

fn lab(site: &Site, is_hb3: bool) -> Lab {
    static COUNT: AtomicUsize = AtomicUsize::new(0);
    let mut setup = Setup {
        keepalive: "250ms",
        initdead: "4",
        ..Setup::default()
    };
    let mut ping = Vec::new();
    if site.has_ipfail {
        setup.more = format!("ping {ROUTER}\n");
        setup.more += "apiauth ipfail uid=hacluster\nrespawn hacluster /usr/libexec/heartbeat/ipfail\n";
        ping.push(ROUTER.into());
    }
    let config = Config::Texts {
        ha_cf: setup.ha_cf(),
        haresources: site.haresources(),
        authkeys: setup.authkeys.into(),
    };
    let name = format!("{}-{}", site.name, COUNT.fetch_add(1, Ordering::Relaxed));
    bed::lab_of_one_version(&name, config, ping, is_hb3)
}

impl Run {
    fn new(site: &Site, is_hb3: bool) -> Self {
        let lab = lab(site, is_hb3);
        scripts::install(&lab, site, is_hb3);
        if is_hb3 {
            for node in NODES {
                bed::write_messages_whole(&lab, node);
                scripts::replace_reboot(&lab, node);
            }
        }
        Self {
            services: site.services(),
            recorder: Recorder::start(&lab),
            lab,
        }
    }

    fn shell(&self, node: usize, script: &str) -> String {
        let output = self.lab.exec(NODES[node], &["sh", "-c", script]).expect("hb_lab runs");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    fn boot(&self, node: usize) {
        self.recorder.power_on(&self.lab, node);
        self.lab.start(NODES[node]).expect("hb_lab runs");
    }

    fn observe(&self, event: &Event, patience: Patience) -> Journal {
        let begin = now();
        match event {
            Event::PowerFailure => self.recorder.power_off(&self.lab, 0),
            Event::Failback => self.boot(0),
            Event::Standby => drop(self.shell(0, "setsid hb_standby all </dev/null >/var/log/hb_standby 2>&1 &")),
            Event::Broken(name) => {
                scripts::break_start(&self.lab, name);
                self.recorder.power_off(&self.lab, 0);
                thread::sleep(patience.retries);
                return self.recorder.since(begin);
            }
        }
        // The judge reports a service that has not arrived.
        self.settles(event, patience.quiet);
        self.recorder.since(begin)
    }

    /// Waits until every service has reached its destination, and nothing has changed for a while.
    fn settles(&self, event: &Event, quiet: Duration) -> bool {
        let is_stable = || {
            let said = self.shell(1, "cl_status rscstatus");
            ["all", "local", "foreign", "none"].contains(&said.trim())
        };
        let is_settled = || {
            let journal = self.recorder.since(0.0);
            let has_arrived = |service| journal.view(service).servers[event.destination(service)];
            journal.quiet_time() >= quiet.as_secs_f64() && self.services.iter().all(has_arrived) && is_stable()
        };
        wait::poll(BOUND, PAUSE, || is_settled().then_some(())).is_some()
    }
}
