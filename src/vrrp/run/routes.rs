//! Adds and removes routes and rules with ip(8).

use super::call::Call;
use super::programs::program;
use super::quoted;
use crate::conf::{Config, Insertion, Route};
use ha_base::ids::JobId;
use ha_base::sorted::{Map, Set};
use ha_base::time::{Duration, Instant};
use ha_base::wire::route::VRRP_PROTOCOL;
use ha_scripts::runner::{Jobs, Program};
use ha_sys::netlink::{News, Notifications};
use std::collections::VecDeque;
use std::os::fd::BorrowedFd;

/// The timeout for one run of ip(8).
const LIMIT: Duration = Duration::from_secs(60);
/// Static routes are treated as the routes of a master with this name, which no real instance can have.
const STATIC: &str = "";
/// The delay before restoring an externally deleted route. Deletions often come in bursts, and may be repeated.
const AGAIN_AFTER: Duration = Duration::from_millis(500);

/// Applies changes sequentially, independently of notify commands.
pub struct Routes {
    jobs: Jobs,
    last: u64,
    queue: VecDeque<Program>,
    running: bool,
    /// The configured routes, by instance.
    configured: Map<String, Vec<Route>>,
    /// The routes that the kernel will have when the queue is empty.
    set: Map<String, Vec<Route>>,
    masters: Set<String>,
    /// The subscription to deletions of routes and rules, which exists while routes are configured.
    news: Option<News>,
    again_at: Instant,
}

impl Routes {
    pub fn new() -> Self {
        Self {
            jobs: Jobs::new(Vec::new(), Vec::new()),
            last: 0,
            queue: VecDeque::new(),
            running: false,
            configured: Map::new(),
            set: Map::new(),
            masters: [STATIC.to_owned()].into(),
            news: None,
            again_at: Instant::NEVER,
        }
    }

    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        self.jobs
            .fds()
            .into_iter()
            .chain(self.news.as_ref().map(News::fd))
            .collect()
    }

    pub fn deadline(&self) -> Instant {
        self.jobs.deadline().min(self.again_at)
    }

    pub fn are_set(&self) -> bool {
        self.queue.is_empty() && !self.running
    }

    /// `renamed` maps the old names of instances to their new ones.
    pub fn adopt(&mut self, config: &Config, renamed: &Map<String, String>) {
        let new = |name: String| renamed.get(&name).cloned().unwrap_or(name);
        self.masters = std::mem::take(&mut self.masters).into_iter().map(new).collect();
        let set = std::mem::take(&mut self.set).into_iter();
        for (name, routes) in set {
            self.set.entry(new(name)).or_default().extend(routes);
        }
        let of_instances = config.instances.iter().map(|i| (i.name.clone(), i.routes.clone()));
        self.configured = of_instances.collect();
        self.configured.insert(STATIC.to_owned(), config.static_routes.clone());
        let has_routes = self.configured.values().any(|routes| !routes.is_empty());
        self.news = has_routes
            .then(|| News::of_lost_routes(VRRP_PROTOCOL))
            .and_then(|news| {
                news.inspect_err(|e| log::info!("routes: deleted routes will not be restored: {e}"))
                    .ok()
            });
        self.again();
    }

    /// Adds all routes that should exist.
    pub fn again(&mut self) {
        for name in self.masters.clone() {
            self.follow(&name, true);
        }
    }

    pub fn remove_static(&mut self) {
        self.follow(STATIC, false);
    }

    /// Adds or removes an instance's routes. The first call also removes any left by a killed process.
    pub fn follow(&mut self, name: &str, master: bool) {
        let configured = self.configured.get(name).cloned().unwrap_or_default();
        let wanted = if master {
            self.masters.insert(name.to_owned());
            configured.clone()
        } else {
            self.masters.remove(name);
            Vec::new()
        };
        let is_in = |all: &[Route], route: &Route| all.iter().any(|r| r.is_same(route));
        let known = self.set.insert(name.to_owned(), wanted.clone());
        let mut gone = known.unwrap_or(configured);
        gone.retain(|r| !is_in(&wanted, r));
        if !wanted.is_empty() && program("ip").is_none() {
            log::warn!("routes: cannot add routes, because the ip command is not installed (Debian: iproute2)");
        }
        let commands = [command(&gone, false), command(&wanted, true)].into_iter().flatten();
        for (call, script) in commands {
            self.queue.push_back(Program {
                input: Some(script.into_bytes()),
                ..call.job(format!("routes {name}"), &[], LIMIT)
            });
        }
    }

    pub fn turn(&mut self, now: Instant) {
        while let Some(Ok(Notifications::Of(_) | Notifications::Lost)) = self.news.as_ref().map(News::read) {
            self.again_at = self.again_at.min(now + AGAIN_AFTER);
        }
        if now >= self.again_at {
            self.again_at = Instant::NEVER;
            self.again();
        }
        self.running &= self.jobs.tick(now).is_empty();
        if !self.running
            && let Some(program) = self.queue.pop_front()
        {
            self.running = true;
            self.last += 1;
            self.jobs.start_program(now, JobId(self.last), program);
        }
    }
}

/// Returns the shell and the script that apply all of `routes`, or `None` if there are none or ip(8) is missing.
fn command(routes: &[Route], there: bool) -> Option<(Call, String)> {
    let ip = program("ip").filter(|_| !routes.is_empty())?;
    let call = Call {
        path: "/bin/sh".into(),
        args: vec!["-s".to_owned(), ip.to_string_lossy().into_owned()],
        ..Call::default()
    };
    Some((call, script(routes, there)))
}

/// Takes precedence over a system route, whose metric is 1024. The kernel would merge IPv6 routes with equal metrics
/// into a multipath route.
const METRIC_OF_V6: &str = "metric 512";
/// An existing route or rule is left in place, because deleting and re-adding it would briefly interrupt traffic.
const BEGIN: &str = r#"ip=$1; bad=0
add() {
	line=$1; shift
	said=$("$ip" "$@" 2>&1) || case $said in
	*"File exists"*) return ;;
	*) bad=2 ;;
	esac
	[ -z "$said" ] || echo "$line: $said"
}
"#;

/// Builds the shell script. A failure names the line of the configuration, and does not stop later routes.
fn script(routes: &[Route], there: bool) -> String {
    let mut script = BEGIN.to_owned();
    if routes.iter().any(|route| route.is_rule) {
        // Without the protocol, a deletion could match one of the host's own rules. busybox does not support it.
        script += &format!(
            "case $(\"$ip\" rule help 2>&1) in *protocol*) mark='protocol {VRRP_PROTOCOL}' ;; *) mark= ;; esac\n"
        );
    }
    for route in routes {
        let mut words: Vec<String> = route.words.iter().map(|word| quoted(word)).collect();
        if route.is_rule {
            words.extend((!route.has(&["protocol"])).then(|| "$mark".to_owned()));
        } else {
            let end = route.words.iter().position(|w| w == "nexthop").unwrap_or(words.len());
            if route.v6 && !route.has(&["metric", "preference", "priority"]) {
                words.insert(end, METRIC_OF_V6.to_owned());
            }
            if !route.has(&["proto", "protocol"]) {
                words.insert(end, format!("proto {VRRP_PROTOCOL}"));
            }
        }
        let (words, family) = (words.join(" "), if route.v6 { "-6" } else { "-4" });
        let (object, verb) = match route.insertion {
            _ if route.is_rule => ("rule", "add"),
            Insertion::Prepend if !route.v6 => ("route", "prepend"),
            Insertion::Prepend | Insertion::Add => ("route", "add"),
            Insertion::Append => ("route", "append"),
        };
        if !there {
            // A route may already have been deleted with its address.
            script += &format!("$ip {family} {object} del {words} 2>/dev/null\n");
        } else {
            let line = quoted(&format!("{}:{}", route.place.file.display(), route.place.line));
            script += &format!("add {line} {family} {object} {verb} {words}\n");
        }
    }
    script + "exit $bad\n"
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::conf::{self, Site};
    use std::path::Path;
    use std::process::Command;

    #[test]
    fn each_route_is_a_call_with_its_own_arguments() {
        let text = "static_routes {\n10.1.0.0/24 gw 10.0.0.1 dev eth0 no_track\nblackhole 10.2.0.0/24 proto 7\n\
                    2001:db8:1::/64 nexthop via fe80::1 dev eth0\n}\n\
                    static_rules {\nfrom 2001:db8::/64 table 7\n}\n";
        let site = Site {
            id: "",
            include: &mut |_, _| Vec::new(),
        };
        let (config, complaints) = conf::parse(Path::new("k"), text, site);
        assert_eq!(complaints, []);
        let simulate = |there: bool| {
            let script = script(&config.static_routes, there);
            let output = Command::new("sh").args(["-c", &script, "sh", "echo"]).output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        assert_eq!(
            simulate(true),
            "k:2: -4 route prepend 10.1.0.0/24 via 10.0.0.1 dev eth0 proto 18\n\
             k:3: -4 route prepend blackhole 10.2.0.0/24 proto 7\n\
             k:4: -6 route add 2001:db8:1::/64 proto 18 metric 512 nexthop via fe80::1 dev eth0\n\
             k:7: -6 rule add from 2001:db8::/64 table 7 priority 16384\n"
        );
        assert_eq!(simulate(false).lines().count(), 4);
    }
}
