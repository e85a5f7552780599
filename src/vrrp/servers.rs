//! Schedules the checks of real servers in `virtual_server` blocks, and evaluates their results. This module is pure.

use super::conf::{Checker, VirtualServer, reached_at};
use ha_base::status::vrrp::RealServer;
use ha_base::time::{Duration, Instant};
use ha_base::wire::ipvs::{Server, Table};
use std::net::SocketAddr;

/// The delay after a check that could not be performed.
const SKIPPED_AGAIN: Duration = Duration::from_secs(1);

/// Identifies a check by virtual server, real server and checker index.
pub type CheckerIndex = (usize, usize, usize);

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    Server {
        up: bool,
        virtual_server: usize,
        server: usize,
    },
    /// The total weight of healthy servers has crossed the quorum threshold.
    Quorum { up: bool, virtual_server: usize },
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// `failed` counts the consecutive failures, which are still below the limit.
    Up {
        failed: u32,
    },
    Down,
}

#[derive(Clone, Copy, Debug)]
struct Running {
    state: State,
    /// The time of the next run, or `None` while the check is running.
    next: Option<Instant>,
    /// What the check adds to the weight of its server.
    adjustment: i64,
    has_result: bool,
}

#[derive(Debug, Default)]
pub struct Servers {
    all: Vec<VirtualServer>,
    checks: Vec<(CheckerIndex, Running)>,
    /// Whether each virtual server has quorum.
    quorum: Vec<bool>,
}

impl Servers {
    pub fn new(now: Instant, all: Vec<VirtualServer>) -> Self {
        let mut checks = Vec::new();
        for (v, virtual_server) in all.iter().enumerate() {
            for (s, server) in virtual_server.servers.iter().enumerate() {
                let next = Some(now);
                checks.extend(server.checkers.iter().enumerate().map(|(c, checker)| {
                    let state = if checker.alpha {
                        State::Down
                    } else {
                        State::Up { failed: 0 }
                    };
                    (
                        (v, s, c),
                        Running {
                            state,
                            next,
                            adjustment: 0,
                            has_result: false,
                        },
                    )
                }));
            }
        }
        let quorum = all.iter().map(|v| !v.alpha).collect();
        Self { all, checks, quorum }
    }

    /// Carries over the state of checks that probe the same thing, so that a reload sends no connections to a dead server.
    pub fn with_state_of(mut self, before: &Self) -> Self {
        let of = |servers: &Self, (v, s, c): CheckerIndex| {
            let (around, server) = (&servers.all[v], &servers.all[v].servers[s]);
            (
                around.title.clone(),
                server.title.clone(),
                server.checkers[c].probe.clone(),
            )
        };
        for i in 0..self.checks.len() {
            let this = of(&self, self.checks[i].0);
            if let Some((_, known)) = before.checks.iter().find(|(place, _)| of(before, *place) == this) {
                let running = &mut self.checks[i].1;
                *running = Running {
                    next: running.next,
                    ..*known
                };
            }
        }
        for (v, quorum) in self.quorum.iter_mut().enumerate() {
            // The next check result recomputes the quorum. Without checks, there is no such result.
            if !self.checks.iter().any(|((a, _, _), _)| *a == v) {
                continue;
            }
            let same = before.all.iter().position(|other| other.title == self.all[v].title);
            *quorum = same.map_or(*quorum, |at| before.quorum[at]);
        }
        self
    }

    pub fn all(&self) -> &[VirtualServer] {
        &self.all
    }

    pub fn checker(&self, (v, s, c): CheckerIndex) -> &Checker {
        &self.all[v].servers[s].checkers[c]
    }

    pub fn checker_of(&self, number: usize) -> &Checker {
        self.checker(self.checks[number].0)
    }

    pub fn deadline(&self) -> Instant {
        self.checks
            .iter()
            .filter_map(|(_, running)| running.next)
            .min()
            .unwrap_or(Instant::NEVER)
    }

    /// Marks the due checks as running, and returns their numbers and indexes.
    pub fn begin(&mut self, now: Instant) -> Vec<(usize, CheckerIndex)> {
        let due = self.checks.iter_mut().enumerate();
        due.filter_map(|(n, (place, running))| running.next.take_if(|at| now >= *at).map(|_| (n, *place)))
            .collect()
    }

    /// Reschedules a check that could not be performed locally. This does not count against the server.
    pub fn skipped(&mut self, now: Instant, number: usize) {
        let place = self.checks[number].0;
        self.checks[number].1.next = Some(now + self.checker(place).pause.max(SKIPPED_AGAIN));
    }

    pub fn checked(&mut self, now: Instant, number: usize, good: bool) -> Vec<Change> {
        let (place, mut running) = self.checks[number];
        let checker = self.checker(place);
        let (state, wait) = match (running.state, good) {
            (State::Up { .. } | State::Down, true) => (State::Up { failed: 0 }, checker.every),
            (State::Up { failed }, false) if failed < checker.retries => {
                (State::Up { failed: failed + 1 }, checker.pause)
            }
            (State::Up { .. } | State::Down, false) => (State::Down, checker.every),
        };
        running.next = Some(now + wait);
        let (v, s, _) = place;
        let before = self.is_up(v, s);
        (running.state, running.has_result) = (state, true);
        self.checks[number].1 = running;
        let up = self.is_up(v, s);
        let mut changes = Vec::new();
        if up != before {
            changes.push(Change::Server {
                up,
                virtual_server: v,
                server: s,
            });
        }
        // After a reload, the quorum may change even if no server has.
        changes.extend(self.count(v));
        changes
    }

    /// The configured weight of the server that a check belongs to.
    pub fn configured_weight(&self, number: usize) -> u32 {
        let (v, s, _) = self.checks[number].0;
        self.all[v].servers[s].weight
    }

    /// Sets what a check adds to the weight of its server, and returns whether that has changed. The quorum follows with
    /// the check's result.
    pub fn adjust(&mut self, number: usize, adjustment: i64) -> bool {
        std::mem::replace(&mut self.checks[number].1.adjustment, adjustment) != adjustment
    }

    fn weight(&self, v: usize, s: usize) -> u32 {
        let own = self.checks.iter().filter(|((a, b, _), _)| (*a, *b) == (v, s));
        let configured = i64::from(self.all[v].servers[s].weight);
        let sum = own.fold(configured, |sum, (_, running)| sum.saturating_add(running.adjustment));
        sum.clamp(0, i32::MAX.into()) as u32
    }

    /// Whether a check has not finished yet since it was configured.
    pub fn is_unchecked(&self, number: usize) -> bool {
        !self.checks[number].1.has_result
    }

    /// Returns the state of every real server. `why` gives the reason for the last failure of a check.
    pub fn status(&self, why: impl Fn(usize) -> Option<String>) -> Vec<RealServer> {
        let unchecked = |(around, quorum): (&VirtualServer, &bool)| -> Vec<RealServer> {
            let all = around.servers.iter().map(|server| RealServer {
                virtual_server: around.title.clone(),
                address: server.title.clone(),
                up: Some(true),
                why: None,
                quorum: *quorum,
            });
            all.collect()
        };
        let mut all: Vec<Vec<RealServer>> = self.all.iter().zip(&self.quorum).map(unchecked).collect();
        for (number, ((v, s, _), running)) in self.checks.iter().enumerate() {
            let server = &mut all[*v][*s];
            if running.has_result && running.state == State::Down {
                (server.up, server.why) = (Some(false), why(number).or(server.why.take()));
            } else if !running.has_result && server.up == Some(true) {
                server.up = None;
            }
        }
        all.concat()
    }

    /// Returns the desired IPVS table.
    pub fn table(&self) -> Table {
        let mut table = Table::new();
        for (v, virtual_server) in self.all.iter().enumerate() {
            let balance = &virtual_server.balance;
            let servers = self.entries(v);
            for name in &balance.names {
                let here = servers
                    .iter()
                    .map(|(at, server)| (reached_at(*at, server.forwarding, name), *server));
                table.insert(name.clone(), (balance.service.clone(), here.collect()));
            }
        }
        table
    }

    /// Returns the real servers that should be in IPVS for a virtual server.
    fn entries(&self, v: usize) -> Vec<(SocketAddr, Server)> {
        let (all, balance) = (&self.all[v].servers, &self.all[v].balance);
        let sorry = balance.sorry.filter(|_| !self.quorum[v]);
        let mut entries = Vec::new();
        for (s, server) in all.iter().enumerate() {
            let serves = sorry.is_none() && self.is_up(v, s);
            if serves || server.inhibit {
                let entry = Server {
                    forwarding: server.forwarding,
                    weight: if serves { self.weight(v, s) } else { 0 },
                    most: server.most,
                    least: server.least,
                };
                entries.push((server.address, entry));
            }
        }
        if let Some((at, own)) = balance.sorry.filter(|_| sorry.is_some() || balance.sorry_inhibit) {
            let entry = Server {
                forwarding: own.unwrap_or(balance.forwarding),
                weight: u32::from(sorry.is_some()),
                most: 0,
                least: 0,
            };
            entries.push((at, entry));
        }
        entries
    }

    /// A server without checks is always up.
    fn is_up(&self, v: usize, s: usize) -> bool {
        let mut own = self.checks.iter().filter(|((a, b, _), _)| (*a, *b) == (v, s));
        own.all(|(_, running)| running.state != State::Down)
    }

    fn count(&mut self, v: usize) -> Option<Change> {
        let server = &self.all[v];
        let up = server.servers.iter().enumerate().filter(|(s, _)| self.is_up(v, *s));
        let weight = up.map(|(s, _)| self.weight(v, s)).fold(0, u32::saturating_add);
        let needed = match self.quorum[v] {
            true => server.quorum.saturating_sub(server.hysteresis).max(1),
            false => server.quorum.saturating_add(server.hysteresis),
        };
        let enough = weight >= needed;
        (std::mem::replace(&mut self.quorum[v], enough) != enough).then_some(Change::Quorum {
            up: enough,
            virtual_server: v,
        })
    }

    /// Returns the shutdown notifications that `omega` requires.
    pub fn end(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (v, server) in self.all.iter().enumerate().filter(|(_, v)| v.omega) {
            let up = (0..server.servers.len()).filter(|s| self.is_up(v, *s));
            changes.extend(up.map(|s| Change::Server {
                up: false,
                virtual_server: v,
                server: s,
            }));
            if self.quorum[v] {
                changes.push(Change::Quorum {
                    up: false,
                    virtual_server: v,
                });
            }
        }
        changes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::{self, Site};
    use ha_base::wire::ipvs::Forwarding;
    use std::path::Path;

    fn servers(words: &str) -> Servers {
        let check = "TCP_CHECK {\nretry 2\ndelay_before_retry 1\n}";
        let text = format!(
            "virtual_server 10.0.0.9 80 {{\ndelay_loop 10\n{words}\nreal_server 10.0.0.1 80 {{\nweight 2\n{check}\n}}\n\
             real_server 10.0.0.2 80 {{\n{check}\n}}\n}}"
        );
        let site = Site {
            id: "",
            include: &mut |_, _| Vec::new(),
        };
        let (config, _) = conf::parse(Path::new("k"), &text, site);
        Servers::new(Instant::from_millis(0), config.servers)
    }

    /// `0+1-`: the first server answers, the second does not.
    fn simulate(servers: &mut Servers, results: &str) -> Vec<String> {
        let now = Instant::from_millis(0);
        let results = results.as_bytes().chunks(2).enumerate();
        let told = results.flat_map(|(at, r)| {
            let changes = servers.checked(now, usize::from(r[0] - b'0'), r[1] == b'+');
            changes.into_iter().map(move |change| match change {
                Change::Server { up, server, .. } => format!("{at}: server {server} {up}"),
                Change::Quorum { up, .. } => format!("{at}: quorum {up}"),
            })
        });
        told.collect()
    }

    #[test]
    fn a_server_goes_down_after_its_retries_and_comes_up_immediately() {
        let mut all = servers("");
        assert_eq!(
            simulate(&mut all, "0-0-0+0-0-0-0-0+"),
            ["5: server 0 false", "7: server 0 true"]
        );
    }

    #[test]
    fn the_quorum_counts_weights() {
        #[rustfmt::skip]
        let table: [(&str, &str, &[&str]); 4] = [
            ("",                        "1-1-1-0-0-0-1+", &["2: server 1 false", "5: server 0 false", "5: quorum false", "6: server 1 true", "6: quorum true"]),
            ("quorum 3",                "1-1-1-1+",       &["2: server 1 false", "2: quorum false", "3: server 1 true", "3: quorum true"]),
            ("quorum 2\nhysteresis 1", "0-0-0-0+",       &["2: server 0 false", "3: server 0 true"]),
            ("alpha",                   "0+1+",           &["0: server 0 true", "0: quorum true", "1: server 1 true"]),
        ];
        for (words, results, told) in table {
            assert_eq!(simulate(&mut servers(words), results), told, "{words}");
        }
    }

    #[test]
    fn a_failure_is_rechecked_soon() {
        let mut all = servers("");
        let at = Instant::from_millis;
        assert_eq!(all.begin(at(0)).len(), 2);
        assert_eq!(all.deadline(), Instant::NEVER);
        all.checked(at(100), 0, false);
        all.checked(at(100), 1, true);
        assert_eq!(all.begin(at(1099)), []);
        assert_eq!(all.begin(at(1100)), [(0, (0, 0, 0))]);
        assert_eq!(all.deadline(), at(10_100));
    }

    /// The servers in the kernel after some check results, each with its weight.
    #[test]
    fn the_kernel_has_the_servers_that_work_or_the_last_one() {
        let sorry = "sorry_server 10.0.0.7 80";
        #[rustfmt::skip]
        let table = [
            ("",                                      "",             "1:2 2:1"),
            ("",                                      "0-0-0-",       "2:1"),
            ("",                                      "0-0-0-1-1-1-", ""),
            ("inhibit_on_failure",                    "0-0-0-",       "1:0 2:1"),
            (sorry,                                   "0-0-0-",       "2:1"),
            (sorry,                                   "0-0-0-1-1-1-", "7:1"),
            (sorry,                                   "0-0-0-1-1-1-1+", "2:1"),
            ("quorum 3\nsorry_server 10.0.0.7 80",    "1-1-1-",       "7:1"),
            ("quorum 3",                              "1-1-1-",       "1:2"),
            ("alpha",                                 "0+",           "1:2"),
        ];
        for (words, results, expected) in table {
            let mut all = servers(words);
            simulate(&mut all, results);
            let table = all.table();
            let (service, servers) = table.values().next().unwrap();
            let shown = servers
                .iter()
                .map(|(at, s)| format!("{}:{}", at.to_string().as_bytes()[7] as char, s.weight));
            assert_eq!(shown.collect::<Vec<_>>().join(" "), expected, "{words} {results}");
            assert_eq!(service.scheduler, "wlc");
        }
        let direct = servers("lb_kind DR").all[0].clone();
        let port = |kind: &str| {
            let mut one = direct.clone();
            one.servers[0].address.set_port(3306);
            one.servers[0].forwarding = if kind == "NAT" {
                Forwarding::Nat
            } else {
                Forwarding::Direct
            };
            let all = Servers::new(Instant::default(), vec![one]);
            all.table().values().next().unwrap().1.keys().next().unwrap().port()
        };
        assert_eq!((port("NAT"), port("DR")), (3306, 80));
        let mut all = servers("");
        assert!(all.adjust(0, 7));
        assert_eq!(
            all.table().values().next().unwrap().1.values().next().unwrap().weight,
            9
        );
    }

    #[test]
    fn a_dead_server_stays_down_when_a_reload_changes_the_timing_of_its_check() {
        let mut before = servers("");
        simulate(&mut before, "0-0-0-");
        assert!(!servers("delay_loop 3").with_state_of(&before).is_up(0, 0));
    }

    #[test]
    fn omega_notifies_at_shutdown() {
        assert_eq!(servers("omega").end().len(), 3);
        assert_eq!(servers("").end(), []);
    }
}
