//! Routes and rules: `virtual_routes`, `virtual_rules`, `static_routes` and `static_rules`. They are translated into
//! the syntax of ip(8), which applies them.

use super::tree::Statement;
use super::{Complaints, Config, SourceLine, instance};

/// The priority that keepalived gives the first rule that has none. Each further rule gets the next lower number.
const FIRST_PRIORITY: u32 = 16_384;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Route {
    pub place: SourceLine,
    /// Whether this is a policy rule, which selects a routing table.
    pub is_rule: bool,
    pub v6: bool,
    pub insertion: Insertion,
    /// The interface without which the instance cannot be master.
    pub device: Option<String>,
    /// The arguments that follow `add` in an ip(8) command.
    pub words: Vec<String>,
}

/// Where a route goes if there is another one to the same network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Insertion {
    Prepend,
    Append,
    /// The route is not added.
    Add,
}

impl Route {
    /// Compares two routes, ignoring their locations in the file.
    pub fn is_same(&self, other: &Self) -> bool {
        (self.is_rule, self.v6, &self.words) == (other.is_rule, other.v6, &other.words)
    }

    pub fn has(&self, words: &[&str]) -> bool {
        self.words.iter().any(|w| words.contains(&w.as_str()))
    }
}

pub(super) fn read(s: &Statement, into: &mut Vec<Route>, complaints: &mut Complaints) {
    for entry in s.entries() {
        let route = translate(&s.words[0], &entry, complaints);
        if route.words.iter().any(|w| w.starts_with('-')) || route.words.is_empty() {
            let what = format!("{}: options are not allowed here; ignored", s.words[0]);
            complaints.warn(&entry.place, what);
        } else {
            into.push(route);
        }
    }
}

fn translate(block: &str, entry: &Statement, complaints: &mut Complaints) -> Route {
    let mut route = Route {
        place: entry.place.clone(),
        is_rule: block.ends_with("rules"),
        v6: false,
        insertion: Insertion::Prepend,
        device: instance::device(entry).filter(|_| !block.ends_with("rules")),
        words: Vec::new(),
    };
    let (mut words, mut alternatives) = (Vec::new(), Vec::new());
    let mut rest = entry.words.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        match word {
            // The instance parser handles this.
            "no_track" => {}
            "dev" | "iif" | "oif" | "table" | "lookup" => words.extend([word].into_iter().chain(rest.next())),
            "gw" => words.push("via"),
            "or" => alternatives.extend(rest.next()),
            "inet" | "inet6" if words.last() != Some(&"via") => route.v6 = word == "inet6",
            "default6" => {
                route.v6 = true;
                words.push("default");
            }
            "add" => route.insertion = Insertion::Add,
            "append" => route.insertion = Insertion::Append,
            "prepend" => route.insertion = Insertion::Prepend,
            "track_group" => {
                rest.next();
                complaints.not_obeyed(&entry.place, &format!("{block}: {word}"));
            }
            _ => words.push(word),
        }
    }
    // An IPv4 route may have an IPv6 gateway.
    let is_v4 = words.iter().any(|w| {
        w.split('/')
            .next()
            .is_some_and(|ip| ip.parse::<std::net::Ipv4Addr>().is_ok())
    });
    route.v6 |= !is_v4 && words.iter().any(|w| w.contains(':'));
    if !alternatives.is_empty() {
        let mut take = |name: &str| {
            let at = words.iter().position(|w| *w == name).filter(|at| at + 1 < words.len());
            at.map_or(Vec::new(), |at| words.drain(at..at + 2).collect())
        };
        let (via, device) = (take("via"), take("dev"));
        for gateway in via.iter().skip(1).chain(&alternatives) {
            words.extend(["nexthop", "via", gateway].iter().chain(&device));
        }
    }
    route.words = words.into_iter().map(str::to_owned).collect();
    route
}

/// Gives each rule without a priority the one that keepalived would, so that it has the same rank among other rules.
pub(super) fn number_rules(config: &mut Config) {
    let of_instances = config.instances.iter_mut().flat_map(|i| &mut i.routes);
    let all = config.static_routes.iter_mut().chain(of_instances);
    let mut next = [FIRST_PRIORITY; 2];
    for rule in all.filter(|r| r.is_rule && !r.has(&["priority", "preference", "pref", "prio", "order"])) {
        let next = &mut next[usize::from(rule.v6)];
        rule.words.extend(["priority".to_owned(), next.to_string()]);
        *next = next.saturating_sub(1).max(1);
    }
}
