//! ipfail and hb_monitor. Their decisions are the real ones, and they talk to the daemon through its client API.

use super::{Sim, What};
use crate::model::machine::instance;
use crate::model::violation::Invariant;
use ha_base::ids::ClientId;
use ha_base::msg::request::{self, Identity};
use ha_base::msg::{Message, fields};
use ha_base::time::{Duration, Instant};
use ha_conf::{CheckKind, monitors};
use ha_heartbeat_model::Event;
use ha_heartbeat_model::checks::progress::{LocalDisk, View};
use ha_heartbeat_model::checks::{self, Checks, Presence};
use ha_heartbeat_model::groups::health::{HEALTHY, Symptom};
use ha_heartbeat_model::groups::messages::CLAIMS;
use ha_heartbeat_model::groups::peer::read_claims;
use ha_heartbeat_model::groups::strays::{CHECKED, checked_scripts};
use ha_heartbeat_model::ipfail::{self, Dialogue, Nodes};
use std::path::Path;

const IPFAIL: ClientId = ClientId(1);
const MONITOR: ClientId = ClientId(2);
/// The time that a message takes from the daemon to a client.
const DELAY: Duration = Duration::from_millis(1);

/// The clients of one daemon. They end with it.
#[derive(Debug, Default)]
pub struct Clients {
    ipfail: Option<Dialogue>,
    checks: Option<Checks>,
    /// The deadline for which a timer has been queued.
    wake: Instant,
}

#[derive(Debug)]
pub(super) enum Input {
    /// The node has become active.
    Begin,
    /// The daemon has loaded another haresources.
    Reload,
    Message(ClientId, Message),
    Timer,
    /// A check has hung until its timeout.
    TimedOut {
        check: usize,
        run: u64,
    },
}

impl Sim {
    pub(super) fn tell_clients(&mut self, node: usize, input: Input) {
        if self.config.ipfail || !self.config.monitors.is_empty() {
            let life = self.machines[node].life;
            self.push(self.now + DELAY, What::Client { node, life, input });
        }
    }

    pub(super) fn run_clients(&mut self, node: usize, input: Input) {
        if self.machines[node].ours().is_none() {
            return;
        }
        match input {
            Input::Begin => {
                if self.config.ipfail {
                    self.sign_on(node, IPFAIL, ipfail::NAME);
                    self.begin_ipfail(node);
                }
                if !self.config.monitors.is_empty() {
                    self.sign_on(node, MONITOR, "hb_monitor");
                    self.load_checks(node);
                }
            }
            Input::Reload if self.machines[node].clients.checks.is_some() => self.load_checks(node),
            Input::Reload => {}
            Input::Message(_, answer) if answer.kind() == request::ANSWER => {
                if answer.get(fields::RESULT) != Some(request::OK) {
                    let why = answer.get(fields::INFO).unwrap_or("");
                    self.broken(
                        Invariant::Conduct,
                        format!("{} refuses a client: {why}", self.names[node]),
                    );
                }
            }
            Input::Message(IPFAIL, message) => self.with_ipfail(node, |ipfail, now| ipfail.message(now, &message)),
            Input::Message(_, message) => self.follow_claims(node, &message),
            Input::TimedOut { check, run } => {
                let result = Err(failure(Symptom::Timeout, "it does not answer"));
                self.tell_checks(node, checks::Event::Ended { check, run, result });
            }
            Input::Timer => {
                self.with_ipfail(node, Dialogue::timer);
                self.tell_checks(node, checks::Event::Timer);
            }
        }
        let (life, clients) = (self.machines[node].life, &mut self.machines[node].clients);
        let deadlines =
            (clients.ipfail.iter().map(Dialogue::deadline)).chain(clients.checks.iter().map(Checks::deadline));
        let wake = deadlines.min().unwrap_or(Instant::NEVER).max(self.now + DELAY);
        if wake != Instant::NEVER && (clients.wake <= self.now || wake < clients.wake) {
            clients.wake = wake;
            let input = Input::Timer;
            self.push(wake, What::Client { node, life, input });
        }
    }

    fn sign_on(&mut self, node: usize, client: ClientId, name: &str) {
        self.request(node, client, request::of(request::SIGNON).with(fields::FROM_ID, name));
    }

    fn request(&mut self, node: usize, client: ClientId, message: Message) {
        // The daemon may have been killed by the client's previous request.
        if self.machines[node].daemon.as_ref().is_some_and(|d| d.is_active()) {
            let who = Identity { uid: 0, gid: 0 };
            self.handle(node, Event::Request { client, who, message });
        }
    }

    fn begin_ipfail(&mut self, node: usize) {
        let Some(daemon) = self.machines[node].ours() else {
            return;
        };
        let (cf, status) = (daemon.cf(), daemon.status(self.clock(node)));
        let settings = ipfail::Settings {
            keepalive: cf.keepalive,
            deadping: cf.deadping,
            fails_back: self.config.auto_failback == "on",
        };
        let pings = (status.nodes.iter()).filter(|n| self.names.iter().all(|name| *name != *n.name));
        let nodes = Nodes {
            other: self.names[1 - node].to_string(),
            pings: pings.map(|n| (n.name.clone(), n.status.to_string())).collect(),
        };
        let (dialogue, out) = Dialogue::begin(self.now, self.names[node].as_str(), settings, &status.rsc_hold, nodes);
        self.machines[node].clients.ipfail = Some(dialogue);
        self.with_ipfail(node, |_, _| out);
    }

    fn with_ipfail(&mut self, node: usize, step: impl FnOnce(&mut Dialogue, Instant) -> Vec<Message>) {
        let out = (self.machines[node].clients.ipfail.as_mut()).map(|ipfail| step(ipfail, self.now));
        for message in out.unwrap_or_default() {
            self.request(node, IPFAIL, message);
        }
    }

    fn load_checks(&mut self, node: usize) {
        let Some(daemon) = self.machines[node].ours() else {
            return;
        };
        let groups = daemon.status(self.clock(node)).groups;
        let haresources = self.loaded_groups(node);
        let monitors = monitors::parse(Path::new("monitors"), self.config.monitors, Some(haresources)).value;
        let mut monitors = monitors.expect("the checks of the simulator are valid");
        // The file systems of the schedules name no disk.
        for check in monitors.groups.iter_mut().flat_map(|group| &mut group.checks) {
            if let CheckKind::Status(resource) = &mut check.kind
                && resource.script == "Filesystem"
            {
                resource.args = vec!["/dev/disk".to_owned(), resource.name.to_string()];
            }
        }
        self.machines[node].clients.checks = Some(Checks::new(&monitors, 0, Default::default()));
        self.request(
            node,
            MONITOR,
            Message::new(HEALTHY).with(CHECKED, checked_scripts(&monitors)),
        );
        for group in groups {
            let key = group.key.parse().expect("a resource of ours");
            let presence = group.here.into();
            self.tell_checks(node, checks::Event::Group { key, presence });
        }
    }

    fn follow_claims(&mut self, node: usize, message: &Message) {
        let is_mine = message.get(fields::SRC) == Some(self.names[node].as_str());
        let Some(claims) = message.get(CLAIMS).filter(|_| is_mine).and_then(read_claims) else {
            return;
        };
        let groups = self.loaded_groups(node).groups.iter();
        for key in groups.map(|g| g.key().clone()).collect::<Vec<_>>() {
            let presence = claims.get(&key).map_or(Presence::Absent, Presence::from);
            self.tell_checks(node, checks::Event::Group { key, presence });
        }
    }

    /// A check takes no time, unless it hangs.
    fn tell_checks(&mut self, node: usize, event: checks::Event) {
        let actions = (self.machines[node].clients.checks.as_mut()).map(|checks| checks.handle(self.now, event));
        for action in actions.unwrap_or_default() {
            let m = &self.machines[node];
            if let Some(message) = action.message() {
                self.request(node, MONITOR, message);
            } else if let (checks::Action::Examine { check, .. }, Some(checks)) = (&action, &m.clients.checks) {
                let filesystem = checks
                    .spec(*check)
                    .status_of("Filesystem")
                    .expect("only a file system has a disk");
                let mut disk = LocalDisk::default();
                disk.writes.are_pending = m.hangs(&filesystem.name);
                let view = View {
                    disk: Some(disk),
                    ..View::default()
                };
                self.tell_checks(node, checks::Event::Examined { check: *check, view });
            } else if let (checks::Action::Begin { check, run }, Some(checks)) = (action, &m.clients.checks) {
                let CheckKind::Status(resource) = &checks.spec(check).kind else {
                    unreachable!("the simulator has only status checks");
                };
                if m.hangs(&resource.name) && m.occupies(&instance(&resource.name)) {
                    let (at, life) = (self.now + checks.spec(check).timeout, m.life);
                    let input = Input::TimedOut { check, run };
                    self.push(at, What::Client { node, life, input });
                    continue;
                }
                let result = if m.passes_check(&resource.name) {
                    Ok(())
                } else {
                    Err(failure(Symptom::Failure, "stopped"))
                };
                self.tell_checks(node, checks::Event::Ended { check, run, result });
            }
        }
    }
}

fn failure(symptom: Symptom, why: &str) -> checks::Failure {
    let why = why.to_owned();
    checks::Failure { symptom, why }
}
