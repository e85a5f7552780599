//! The generator of random sites, and of the times of their incidents.

use super::incident::{self, Incident};
use super::plan::{Config, Fault, MONITORS, Plan, is_address};
use super::storage::KNOWN_DISK;
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::messaging::random::Random;

/// The kinds of fault in a random plan.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// Any fault.
    Anything,
    /// Only administrator actions. A group must never run twice.
    Planned,
    /// Any fault, with STONITH devices that sometimes fail. A group must never run twice.
    Fenced,
    /// Two nodes, one of which runs heartbeat 3.0.6.
    Hb3,
    /// Any fault, with [`Config::fast`]. Every second seed has fencing.
    Fast,
    /// Any fault, plus pulled cables, arbitrary one-way cuts and daemons that are killed and restarted. Some seeds have
    /// a ping node, fencing, short leases or a heartbeat 3.0.6 peer.
    Links,
    /// All of that with a witness or `quorum on`, clock drift, and faults of the witness. Nothing ever runs twice.
    Quorum,
    /// Any fault, and moves of named groups. Half of them kill one process at a random step. Two seeds in
    /// three have fencing or quorum.
    Processes,
    /// As `Quorum`, and the administrator edits the quorum settings and overrides the protocol at any time.
    Operator,
    /// Few and long faults of services, links and machines, so that the cluster has to cope with each of them.
    Lasting,
}

impl Kind {
    const ALL: [Self; 10] = [
        Self::Anything,
        Self::Planned,
        Self::Fenced,
        Self::Hb3,
        Self::Fast,
        Self::Links,
        Self::Quorum,
        Self::Processes,
        Self::Operator,
        Self::Lasting,
    ];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Anything => "anything",
            Self::Planned => "planned",
            Self::Fenced => "fenced",
            Self::Hb3 => "classic",
            Self::Fast => "fast",
            Self::Links => "links",
            Self::Quorum => "quorum",
            Self::Processes => "processes",
            Self::Operator => "operator",
            Self::Lasting => "lasting",
        }
    }

    pub fn parse(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|k| k.as_str() == word)
    }
}

impl Plan {
    /// Generates a fault about once per `every`, and undoes each after a while. At `until`, everything is repaired.
    pub fn random(seed: u64, nodes: usize, kind: Kind, every: Duration, until: Instant) -> Self {
        let draft = Draft::random(seed, nodes, kind, every, until, incident::OLD_KINDS);
        let mut faults = draft.faults();
        faults.push((until, Fault::Repair));
        faults.sort_by_key(|(at, _)| *at);
        Self::new(draft.config, faults)
    }
}

/// A plan from which individual incidents can still be removed.
#[derive(Clone, Debug)]
pub struct Draft {
    pub config: Config,
    pub begin: Vec<(Instant, Fault)>,
    pub incidents: Vec<Incident>,
    pub until: Instant,
}

impl Draft {
    /// The faults and their ends, in order of time.
    pub fn faults(&self) -> Vec<(Instant, Fault)> {
        let mut faults = self.begin.clone();
        faults.extend(self.incidents.iter().flat_map(Incident::faults));
        faults.sort_by_key(|(at, _)| *at);
        faults
    }

    /// Uses only the first `kinds` kinds of incident.
    pub fn random(seed: u64, nodes: usize, kind: Kind, every: Duration, until: Instant, kinds: u64) -> Self {
        let mut r = Random::new(seed ^ 0x5e_ed0f_91a5_u64);
        let variety = (kind == Kind::Links).then(|| r.below(8));
        let mut config = if kind == Kind::Fast || variety == Some(0) {
            Config::fast(nodes)
        } else {
            Config::slow(nodes)
        };
        config.auto_failback = ["on", "off", "on", "off", "legacy"][r.below(5) as usize];
        config.nets = 1 + r.below(2) as usize;
        if kind == Kind::Operator {
            // haresources must not name a node that may be removed, and the invariant on leases knows only one deadtime.
            (config.groups[1].0, config.has_leases) = (0, false);
        } else if nodes >= 3 {
            config.groups.push((2, &["10.0.0.4", "files"]));
        }
        if nodes >= 5 && kind != Kind::Operator {
            config.groups.push((4, &["10.0.0.5"]));
        }
        config.script.1 = Duration::from_millis([50, 400, 3000][r.below(3) as usize]);
        let mut begin = Vec::new();
        for i in 0..nodes {
            begin.push((Instant::from_millis(r.below(4) * 1000), Fault::Start(i)));
        }
        if kind == Kind::Planned {
            config.strict = true;
            config.deadtime = Duration::from_secs(20);
        }
        let is_fenced = match kind {
            Kind::Fast => seed % 2 == 1,
            Kind::Processes => seed % 3 == 1,
            Kind::Lasting => seed % 7 == 1,
            _ => kind == Kind::Fenced || matches!(variety, Some(1 | 2)),
        };
        if is_fenced {
            config.strict = true;
            config.fencing = "external/sim";
            config.fence_fails = [0, 300][r.below(2) as usize];
        }
        if matches!(kind, Kind::Quorum | Kind::Operator)
            || (kind == Kind::Processes && seed % 3 == 2)
            || (kind == Kind::Lasting && seed % 7 == 2)
        {
            (config.quorum, config.strict) = (true, true);
            config.drift = (0..=nodes).map(|_| [-10, 0, 10][r.below(3) as usize]).collect();
            config.fencing = ["external/sim", "", "", ""][r.below(4) as usize];
            config.fence_fails = 300;
        }
        config.ping = matches!(variety, Some(2..=4));
        if kind == Kind::Hb3 || (nodes == 2 && matches!(variety, Some(4..=6))) {
            config.hb3 = [&[0], &[1]][r.below(2) as usize];
            if config.auto_failback == "legacy" {
                // In legacy mode 3.0.6 does not announce what it holds, so split brain could last indefinitely.
                config.auto_failback = "on";
            }
        }
        if r.below(3) == 0 {
            config.start_fails = 20;
            config.stop_fails = 10;
        }
        if kinds == incident::ALL_KINDS && (kind == Kind::Lasting || r.below(2) == 0) {
            add_options(&mut config, &mut r);
            config.is_independent = seed / 10 % 3 == 1;
        }
        if kinds == incident::ALL_KINDS {
            add_storage(&mut config, &mut r, seed);
        }
        // A cluster of addresses alone, until a reload adds a service.
        if config.quorum && config.has_leases && seed % 11 < 3 {
            for (_, resources) in &mut config.groups {
                let addresses = resources.iter().take_while(|resource| is_address(resource)).count();
                *resources = &resources[..addresses];
            }
        }
        let mut incidents = Vec::new();
        let mut t = Instant::from_millis(20_000);
        loop {
            t += Duration::from_millis(1 + r.below(2 * every.as_millis() as u64));
            if t >= until {
                break;
            }
            let long = config.deadtime.as_millis() as u64;
            let lasting = Duration::from_millis(
                [
                    r.below(2000),
                    r.below(long),
                    long - 500 + r.below(1000),
                    r.below(4 * long),
                    r.below(20 * long),
                ][r.below(5) as usize],
            );
            let lasting = lasting * if kind == Kind::Lasting { 8 } else { 1 };
            let incident = if kinds == incident::ALL_KINDS && r.below(6) == 0 {
                Incident::of_routine(&mut r, &config, kind, t, lasting)
            } else {
                Incident::random(&mut r, &config, kind, kinds, t, lasting)
            };
            incidents.push(incident.beside(config.hb3));
        }
        Self {
            config,
            begin,
            incidents,
            until,
        }
    }
}

/// Adds some of these: hb_monitor, a side link, a ping node, and ipfail.
fn add_options(config: &mut Config, r: &mut Random) {
    if r.below(2) == 0 {
        config.monitors = MONITORS;
    }
    if r.below(2) == 0 {
        config.groups[0].1 = &["10.0.0.1", "10.9.0.1", "web"];
    }
    config.ping |= r.below(2) == 0;
    config.ipfail = config.ping && config.nodes == 2 && config.auto_failback != "legacy" && r.below(3) > 0;
}

/// Gives most sites a disk, either on the line of the database or on an earlier one. See [`super::storage`].
fn add_storage(config: &mut Config, r: &mut Random, seed: u64) {
    let has_side_link = config.groups[0].1.len() > 2;
    match r.below(4) {
        0 => {}
        1 if !config.is_independent && !has_side_link => {
            let is_known = seed / 8 % 2 == 1;
            config.groups[0].1 = if is_known {
                &["10.0.0.1", KNOWN_DISK]
            } else {
                &["10.0.0.1", "disk"]
            };
        }
        _ => config.groups[2].1 = &["10.0.0.3", "disk", "db"],
    }
}
