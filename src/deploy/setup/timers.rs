//! The timers that hb_setup chooses for a site, and what they mean for it.

use super::site::Node;
use ha_base::time::{Duration, parse_time};
use ha_conf::HaCf;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Timers {
    pub keepalive: Duration,
    pub deadtime: Duration,
    pub stop_within: Duration,
}

/// For physical hosts with two links, where neither a switch nor a hypervisor can interrupt the heartbeats.
pub const FAST: Timers = Timers {
    keepalive: Duration::from_millis(300),
    deadtime: Duration::from_millis(2500),
    stop_within: Duration::from_secs(4),
};
pub const TOLERANT: Timers = Timers {
    keepalive: Duration::from_millis(500),
    deadtime: Duration::from_secs(5),
    stop_within: Duration::from_secs(6),
};

/// The first argument of a directive in the ha.cf that the node already has.
pub(super) fn existing(node: &Node, directive: &str) -> Option<String> {
    let text = node.state.on_disk.text("ha.cf");
    for line in text.lines() {
        let mut words = line.split_whitespace();
        if words.next() == Some(directive) {
            return words.next().map(str::to_owned);
        }
    }
    None
}

fn existing_time(node: &Node, directive: &str) -> Option<Duration> {
    parse_time(&existing(node, directive)?).ok()
}

/// The choice of an earlier run, so that a repetition changes nothing.
fn earlier(node: &Node) -> Option<Timers> {
    [FAST, TOLERANT].into_iter().find(|timers| {
        existing_time(node, "keepalive") == Some(timers.keepalive)
            && existing_time(node, "deadtime") == Some(timers.deadtime)
    })
}

impl Timers {
    pub(super) fn choose(nodes: &[Node], links: usize) -> Self {
        let mut timers = if let Some(timers) = nodes.iter().find_map(earlier) {
            timers
        } else if links > 1 && nodes.iter().all(|node| node.facts.is_physical) {
            FAST
        } else {
            TOLERANT
        };
        // The services stop no faster than they did before.
        let known = nodes.iter().filter_map(|node| existing_time(node, "stop_within"));
        timers.stop_within = known.fold(timers.stop_within, Duration::max);
        timers
    }

    /// Leaves room for a stop that is half as long again, because the services were probably idle.
    #[must_use]
    pub fn allowing(self, measured_stop: Duration) -> Self {
        let needed = Duration::from_secs((measured_stop * 3 / 2).as_secs() + 2);
        Self {
            stop_within: self.stop_within.max(needed),
            ..self
        }
    }
}

/// A time as ha.cf has it.
pub fn word(time: Duration) -> String {
    if time.subsec_millis() == 0 {
        time.as_secs().to_string()
    } else {
        format!("{}ms", time.as_millis())
    }
}

pub fn consequences(cf: &HaCf, has_services: bool) -> String {
    let takeover = match &cf.quorum {
        Some(quorum) if has_services => quorum.delay,
        Some(quorum) => quorum.for_addresses().delay,
        None => cf.deadtime,
    };
    format!(
        "The cluster survives {} s without a network; it takes over after {} s.",
        (cf.deadtime * 4 / 5).as_secs_f64(),
        takeover.as_millis().div_ceil(1000)
    )
}
