//! The directives `witness`, `quorum` and `stop_within`, and the timers that follow from them; see hb_quorum(7).

use super::draft::Draft;
use super::{Autojoin, values};
use crate::Complaints;
use ha_base::ids::NodeName;
use ha_base::sorted;
use ha_base::time::Duration;
use ha_base::wire::witness::{DEFAULT_PORT, Key, MAX_DELAY};
use std::net::Ipv6Addr;

pub const NEEDS_WATCHDOG: &str = "requires a watchdog; add `watchdog /dev/watchdog` (the softdog module will do)";

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Witness {
    /// The address or host name, in lower case.
    pub host: String,
    pub port: u16,
    /// The parser leaves this to the process that reads the key file.
    pub key: Option<Key>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Quorum {
    /// `None` with `quorum on`.
    pub witness: Option<Witness>,
    /// In alphabetical order.
    pub nodes: Vec<NodeName>,
    /// How long a vote is valid.
    pub lease: Duration,
    pub watchdog: Duration,
    /// How long a node without a lease may take to stop its resources. Zero if the kernel does that for it.
    pub stop_within: Duration,
    /// The fencing delay: how long a voter waits after its last vote before it declares a node expired.
    pub delay: Duration,
}

impl Quorum {
    /// The same voters and lease, for a cluster whose resources are all leased addresses.
    ///
    /// With more than three voters, a takeover relies on several statements, which may be a whole lease apart.
    #[must_use]
    pub fn for_addresses(&self) -> Self {
        let leases = if self.nodes.len() <= 3 { 1 } else { 2 };
        Self {
            stop_within: Duration::ZERO,
            delay: with_margin(self.lease * leases),
            ..self.clone()
        }
    }

    pub fn is_for_addresses(&self) -> bool {
        self.stop_within.is_zero()
    }
}

/// The watchdog timeout: deadtime plus 10 ms, rounded up to seconds, as in heartbeat 3.0.6.
pub fn watchdog_timeout(deadtime: Duration) -> Duration {
    let seconds = (deadtime.as_millis() + 10).div_ceil(1000);
    Duration::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX))
}

/// The second watchdog timeout covers a pause between the check of the lease and the feeding.
///
/// The death of all processes also feeds the watchdog, by closing it. The delay covers that or the pause, but not both.
fn fencing_delay(lease: Duration, stop_within: Duration, watchdog: Duration) -> Duration {
    with_margin(lease + stop_within + watchdog)
}

/// The margin covers the reset itself and clocks that differ by 2 %.
fn with_margin(least: Duration) -> Duration {
    let margin = Duration::from_millis((least.as_millis() as u64).div_ceil(49));
    least + margin.max(Duration::from_secs(1))
}

/// The directives as written.
#[derive(Default)]
pub(super) struct Lines {
    witness: Option<Witness>,
    pub is_on: bool,
    pub stop_within: Option<Duration>,
}

impl Lines {
    pub fn witness(&mut self, host: &str, port: Option<&str>) -> Result<Option<String>, String> {
        if self.witness.is_some() {
            return Err("a cluster can have only one witness".to_owned());
        }
        let host = match host.parse::<Ipv6Addr>() {
            Ok(address) => address.to_string(),
            Err(_) => values::host4(host)?.to_ascii_lowercase(),
        };
        let port = port.map_or(Ok(DEFAULT_PORT), |port| values::number(port, 1, u16::MAX))?;
        self.witness = Some(Witness { host, port, key: None });
        Ok(None)
    }
}

pub(super) fn finish(draft: &Draft, bad: &mut Complaints) -> Option<Quorum> {
    let (cf, lines) = (&draft.cf, &draft.quorum);
    let line = |name: &str| draft.seen.get(name).copied().unwrap_or(0);
    let name = match (&lines.witness, lines.is_on) {
        (Some(_), _) => "witness",
        (None, true) => "quorum",
        (None, false) => {
            if lines.stop_within.is_some() && !draft.refused.contains("witness") {
                bad.warn(
                    line("stop_within"),
                    "stop_within: ignored without `witness` or `quorum on`",
                );
            }
            return None;
        }
    };
    let mut nodes: Vec<NodeName> = cf.normal_nodes().cloned().collect();
    sorted::sort(&mut nodes);
    let mut refuse = |why: String| bad.error(line(name), format!("{name}: {why}"));
    match (&lines.witness, nodes.len()) {
        (Some(_), 2) | (None, 3..) => {}
        (Some(_), n) => refuse(format!(
            "requires exactly two nodes, not {n}; use `quorum on` for three or more"
        )),
        (None, n) => refuse(format!(
            "requires at least three nodes, not {n}; use `witness HOST` for two"
        )),
    }
    let short = |host: &str| host.split('.').next().unwrap_or(host).to_owned();
    let is_node = |host: &str| {
        nodes
            .iter()
            .any(|n| short(n.as_str()) == host || n.as_str() == host || n.as_str() == short(host))
    };
    if let Some(Witness { host, .. }) = lines.witness.as_ref().filter(|w| is_node(&w.host)) {
        refuse(format!("{host} is a cluster node; run hb_witness on a third host"));
    }
    if cf.watchdog.is_none() && !cf.can_do_without_watchdog() && !draft.refused.contains("watchdog") {
        refuse(NEEDS_WATCHDOG.to_owned());
    }
    if cf.autojoin != Autojoin::None {
        refuse("requires a fixed set of nodes; use `autojoin none`".to_owned());
    }
    let watchdog = watchdog_timeout(cf.deadtime);
    let stop_within = lines.stop_within.unwrap_or(watchdog);
    let delay = fencing_delay(cf.deadtime, stop_within, watchdog);
    if delay > MAX_DELAY {
        refuse("the fencing delay would exceed one day; reduce deadtime or stop_within".to_owned());
    }
    if stop_within < watchdog {
        let least = watchdog.as_secs();
        bad.error(
            line("stop_within"),
            format!("stop_within: shorter than the watchdog timeout; use at least {least}, or reduce deadtime"),
        );
    }
    Some(Quorum {
        witness: lines.witness.clone(),
        nodes,
        lease: cf.deadtime,
        watchdog,
        stop_within,
        delay,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn parse(lines: &str) -> crate::Parsed<crate::HaCf> {
        let text = format!("logfacility local0\nauto_failback on\nbcast eth0\nkeepalive 200ms\nnode a b\n{lines}");
        crate::ha_cf::parse(Path::new("ha.cf"), &text, &"a".parse().unwrap())
    }

    #[test]
    fn the_watchdog_timeout_is_slightly_above_deadtime() {
        for (ms, seconds) in [(500, 1), (990, 1), (991, 2), (1000, 2), (30_000, 31), (29_990, 30)] {
            assert_eq!(watchdog_timeout(Duration::from_millis(ms)).as_secs(), seconds, "{ms}");
        }
    }

    #[test]
    fn the_fencing_delay_follows_from_deadtime_and_stop_within() {
        for (lines, ms) in [
            ("deadtime 2", 9000),
            ("deadtime 5", 18_000),
            ("deadtime 30", 93_878),
            ("deadtime 2\nstop_within 35", 41_000),
        ] {
            let cf = parse(&format!("witness FD00::9\nwatchdog /dev/watchdog\n{lines}\n"));
            assert_eq!(cf.value.unwrap().quorum.unwrap().delay.as_millis(), ms, "{lines}");
        }
    }

    #[test]
    fn unsafe_combinations_are_refused() {
        #[rustfmt::skip]
        let table = [
            ("witness w\ncrm on\n",                            "requires a watchdog"),
            ("witness w\nvip_lease off\n",                     "requires a watchdog"),
            ("watchdog /w\nwitness w\nnode c\n",               "exactly two nodes"),
            ("watchdog /w\nquorum on\n",                       "at least three nodes"),
            ("watchdog /w\nwitness B.example.org\n",           "is a cluster node"),
            ("watchdog /w\nwitness w\nwitness x\n",            "only one witness"),
            ("watchdog /w\nwitness w\nautojoin any\n",         "fixed set of nodes"),
            ("watchdog /w\nwitness w\nstop_within 30\n",       "use at least 31"),
            ("watchdog /w\nwitness w\nstop_within 90000\n",    "exceed one day"),
            ("watchdog /w\nwitness w 0\n",                     "witness HOST [PORT]"),
            ("watchdog /w\nwitness\n",                         "witness HOST [PORT]"),
        ];
        for (lines, expected) in table {
            let parsed = parse(lines);
            let texts: Vec<&str> = parsed.complaints.iter().map(|c| c.message.as_str()).collect();
            assert!(
                parsed.value.is_none() && texts.iter().any(|t| t.contains(expected)),
                "{lines}: {texts:?}"
            );
        }
    }
}
