//! An incident is a fault or an administrator action, together with its end. Failing plans are shrunk by incident.

use super::draft::Kind;
use super::plan::{ALL_KILLED, Config, Fault, QuorumEdit, Victim};
use ha_base::time::{Duration, Instant};
use ha_heartbeat_model::groups::Set;
use ha_heartbeat_model::messaging::random::Random;

/// The number of incident kinds that the plans of old seeds use.
pub const OLD_KINDS: u64 = 13;
pub const ALL_KINDS: u64 = 19;

pub const CALM: Fault = Fault::Weather {
    loss: 0,
    repeats: 0,
    delay: Duration::from_millis(1),
    jitter: Duration::ZERO,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Incident {
    pub at: Instant,
    pub lasting: Duration,
    /// Each fault, with its delay from the start of the incident.
    pub begin: Vec<(Duration, Fault)>,
    pub end: Vec<Fault>,
}

impl Incident {
    pub fn faults(&self) -> impl Iterator<Item = (Instant, Fault)> {
        let begin = self.begin.iter().map(|(after, f)| (self.at + *after, f.clone()));
        let end = self.end.iter().map(|f| (self.at + self.lasting, f.clone()));
        begin.chain(end)
    }

    fn then(&mut self, begin: Fault) {
        self.begin.push((Duration::ZERO, begin));
    }

    fn until(&mut self, begin: Fault, end: Fault) {
        self.then(begin);
        self.end.push(end);
    }

    /// Cuts the path from one node to another for the duration of the incident.
    fn cut(&mut self, net: Option<usize>, (from, to): (usize, usize)) {
        self.until(Fault::Cut { net, from, to }, Fault::Reconnect { net, from, to });
    }

    /// Adapts the incident to 3.0.6 nodes. If their processes die, their resources keep running indefinitely and the
    /// peer cannot help, so the whole machine fails instead. 3.0.6 ignores changes to haresources, so only ha.cf
    /// changes.
    #[must_use]
    pub fn beside(mut self, hb3: &[usize]) -> Self {
        if hb3.is_empty() {
            return self;
        }
        for (_, fault) in &mut self.begin {
            match fault {
                Fault::DaemonDies { node, back_after } if hb3.contains(node) => {
                    self.lasting = *back_after;
                    self.end.push(Fault::Start(*node));
                    *fault = Fault::PowerOff(*node);
                }
                Fault::Reload(variant) => *variant = *variant % 2 * 3,
                _ => {}
            }
        }
        self
    }

    /// An edit of the quorum settings or an override. In three cases of four, a fault follows within milliseconds.
    fn of_operator(
        r: &mut Random,
        config: &Config,
        (node, other): (usize, usize),
        at: Instant,
        lasting: Duration,
    ) -> Self {
        use QuorumEdit::*;
        let fault = r.below(4);
        let mut it = match fault {
            0 => Self::random(r, config, Kind::Quorum, ALL_KINDS, at, lasting),
            1 => Self::random(r, config, Kind::Processes, ALL_KINDS, at, lasting),
            _ => Self {
                at,
                lasting,
                begin: Vec::new(),
                end: Vec::new(),
            },
        };
        if fault == 2 {
            // Only a partition that outlasts the fencing delay shows what an unfinished change allows.
            it.lasting += config.deadtime * 8;
            for to in (0..config.nodes).filter(|i| *i != node) {
                it.cut(None, (node, to));
                it.cut(None, (to, node));
            }
        }
        let edits = [
            Original,
            HalfDeadtime,
            SlowTimers,
            LongStop,
            OtherKey,
            Off,
            WithoutLastNode,
            LastNodeAsReplacement,
        ];
        let edit = edits[r.below(if config.nodes > 2 { 8 } else { 6 }) as usize];
        let nodes = match r.below(8) {
            0 => {
                it.begin.push((
                    Duration::from_millis(r.below(lasting.as_millis() as u64 + 1)),
                    Fault::Override { by: node, node: other },
                ));
                return it;
            }
            // If every node wanted that, the protection would end.
            _ if edit == Off => vec![0],
            1 | 2 => vec![node],
            _ => (0..config.nodes).collect(),
        };
        let spread = [1, 8, 3000][r.below(3) as usize];
        let mut edits = Vec::new();
        for node in nodes {
            let (after, reloads) = (Duration::from_millis(r.below(spread)), r.below(6) > 0);
            edits.push((after, Fault::Settings { node, edit, reloads }));
            if !reloads {
                edits.push((
                    after,
                    [Fault::Stop(node), Fault::PowerOff(node)][r.below(2) as usize].clone(),
                ));
                it.end.push(Fault::Start(node));
            }
        }
        let delay = edits.iter().map(|(after, _)| *after).max().unwrap_or_default() + Duration::from_millis(r.below(4));
        it.begin.iter_mut().for_each(|(after, _)| *after += delay);
        it.begin.splice(..0, edits);
        it.lasting += delay;
        it
    }

    /// Maintenance, or a fault of an overloaded machine.
    pub fn of_routine(r: &mut Random, config: &Config, kind: Kind, at: Instant, lasting: Duration) -> Self {
        let node = r.below(config.nodes as u64) as usize;
        let by = r.below(config.nodes as u64) as usize;
        let group = [0, 2][r.below(2) as usize];
        let mut it = Self {
            at,
            lasting,
            begin: Vec::new(),
            end: Vec::new(),
        };
        // 3.0.6 has no marks, and its master and failing scripts are not modelled.
        if config.hb3.contains(&node) {
            return it;
        }
        let choice = match kind {
            Kind::Planned => r.below(2),
            _ if !config.hb3.is_empty() => 2 + r.below(3),
            _ => r.below(5),
        };
        match choice {
            0 => it.until(Fault::EnterStandby { by, node }, Fault::LeaveStandby { by, node }),
            1 => {
                it.lasting += Duration::from_secs(20);
                it.until(Fault::Pause { by, group }, Fault::Resume { by, group });
                it.begin.push((Duration::from_secs(3), Fault::ManualStop { group }));
            }
            2 => it.until(Fault::MasterStalls(node), Fault::MasterResumes(node)),
            3 => it.until(Fault::StatusFails(node), Fault::StatusRecovers(node)),
            _ => it.until(Fault::ForksFail(node), Fault::ForksRecover(node)),
        }
        it
    }

    pub fn random(r: &mut Random, config: &Config, kind: Kind, kinds: u64, at: Instant, lasting: Duration) -> Self {
        let n = config.nodes as u64;
        let node = r.below(n) as usize;
        let other = (node + 1 + r.below(n - 1) as usize) % config.nodes;
        let net = (config.nets > 1 && r.below(2) == 0).then(|| r.below(config.nets as u64) as usize);
        let planned = [8, 9, 9, 10, 10, 11, 12];
        let has_options = config.groups[0].1.len() > 2 || config.ping || !config.monitors.is_empty();
        let lasting_kinds = [2, 6, 6, 8, 9, 10, 19, 21, 28, 28, 29, 29, 30, 30, 31, 31, 32, 33];
        let what = match kind {
            Kind::Operator if r.below(2) == 0 => return Self::of_operator(r, config, (node, other), at, lasting),
            Kind::Operator => return Self::random(r, config, Kind::Quorum, kinds, at, lasting),
            Kind::Lasting => lasting_kinds[r.below(lasting_kinds.len() as u64) as usize],
            _ if has_options && kind != Kind::Planned && r.below(5) == 0 => 28 + r.below(6),
            Kind::Processes if r.below(3) == 0 => ALL_KINDS + 8,
            Kind::Processes if r.below(2) == 0 => planned[r.below(planned.len() as u64) as usize],
            Kind::Anything | Kind::Fenced | Kind::Hb3 | Kind::Fast | Kind::Processes => r.below(kinds),
            Kind::Quorum if r.below(4) == 0 => ALL_KINDS + 5 + r.below(3),
            Kind::Links | Kind::Quorum if r.below(2) == 0 => r.below(kinds),
            Kind::Links | Kind::Quorum => ALL_KINDS + r.below(5),
            Kind::Planned => planned[r.below(planned.len() as u64) as usize],
        };
        let mut it = Self {
            at,
            lasting,
            begin: Vec::new(),
            end: Vec::new(),
        };
        match what {
            0 | 1 => {
                let both = r.below(3) > 0;
                it.cut(net, (node, other));
                if both {
                    it.cut(net, (other, node));
                }
            }
            // A node is cut off from all others.
            2 => {
                for to in (0..config.nodes).filter(|i| *i != node) {
                    it.cut(net, (node, to));
                    it.cut(net, (to, node));
                }
            }
            3 => {
                let loss = [1, 5, 20, 40, 70][r.below(5) as usize];
                it.until(weather(r, loss), CALM);
            }
            4 => {
                let net = net.unwrap_or(0);
                it.until(Fault::MediumBreaks { net, node }, Fault::MediumRecovers { net, node });
            }
            5 => it.until(Fault::Freeze(node), Fault::Thaw(node)),
            6 => it.until(Fault::PowerOff(node), Fault::Start(node)),
            7 => {
                let back_after = Duration::from_millis([5, 200, lasting.as_millis() as u64][r.below(3) as usize]);
                it.then(Fault::DaemonDies { node, back_after });
            }
            8 => {
                it.lasting += Duration::from_secs(1);
                it.then(Fault::Stop(node));
                it.end.push(Fault::Start(node));
            }
            9 | 10 => {
                let ask = |node, set| match what {
                    9 => Fault::Standby(node, set),
                    _ => Fault::Takeover(node, set),
                };
                it.then(ask(node, random_set(r)));
                if r.below(3) == 0 {
                    let soon = Duration::from_millis(r.below(300));
                    it.begin.push((soon, ask(other, random_set(r))));
                }
            }
            11 => it.then(Fault::Reload(r.below(6) as usize)),
            12 => {
                let loss = if r.below(2) == 0 { 0 } else { 10 };
                it.until(weather(r, loss), CALM);
            }
            13 => {
                let far = [5, 3600, 86_400 * 400][r.below(3) as usize];
                let seconds = if r.below(2) == 0 { far } else { -far };
                it.then(Fault::ClockStep { node, seconds });
            }
            14 => it.until(Fault::DiskFails(node), Fault::DiskRecovers(node)),
            // The cluster splits into two partitions.
            15 => {
                let side = 1 + r.below((1 << n) - 2);
                for from in 0..config.nodes {
                    for to in 0..config.nodes {
                        if (side >> from) & 1 != (side >> to) & 1 {
                            it.cut(net, (from, to));
                        }
                    }
                }
            }
            // All nodes lose power.
            16 => {
                for node in 0..config.nodes {
                    it.until(Fault::PowerOff(node), Fault::Start(node));
                }
            }
            // A service dies on one node, or on several in turn.
            18 => {
                let group = r.below(config.groups.len() as u64) as usize;
                let restarts = r.below(3) as u32;
                for i in 0..1 + r.below(4) {
                    let node = if r.below(3) == 0 { other } else { node };
                    let after = Duration::from_millis(i * r.below(1500));
                    it.begin.push((after, Fault::Sick { node, group, restarts }));
                }
            }
            19 | 20 => it.until(Fault::Unplug(node), Fault::Plug(node)),
            // A switch reboots.
            21 => (0..config.nodes).for_each(|node| it.until(Fault::Unplug(node), Fault::Plug(node))),
            22 => {
                for (from, to) in (0..config.nodes * config.nodes).map(|i| (i / config.nodes, i % config.nodes)) {
                    if from != to && r.below(3) == 0 {
                        it.cut(net, (from, to));
                    }
                }
            }
            // All processes are killed, and init starts the daemon again.
            23 => {
                let back_after = ALL_KILLED;
                let fault = match config.hb3.contains(&node) {
                    true => Fault::PowerOff(node),
                    false => Fault::DaemonDies { node, back_after },
                };
                it.until(fault, Fault::Start(node));
            }
            24 => it.until(Fault::WitnessOff, Fault::WitnessOn),
            // A node loses the witness, and in the second kind its peers too, in one direction or both.
            25 | 26 => {
                for requests in [&[true][..], &[false], &[true, false]][r.below(3) as usize]
                    .iter()
                    .copied()
                {
                    let fault = |is_cut| Fault::WitnessCut { node, requests, is_cut };
                    it.until(fault(true), fault(false));
                    for peer in (0..config.nodes).filter(|peer| what == 26 && *peer != node) {
                        it.cut(None, if requests { (node, peer) } else { (peer, node) });
                    }
                }
            }
            27 => {
                let (group, takes) = (r.below(config.groups.len() as u64) as usize, r.below(2) == 0);
                it.then(Fault::Move { node, group, takes });
            }
            // A service cannot be started on one node, or on all.
            28 | 29 => {
                let group = [0, 2][r.below(2) as usize];
                for node in (0..config.nodes).filter(|i| (what == 29 || *i == node) && !config.hb3.contains(i)) {
                    let fault = |fails| Fault::Unstartable { node, group, fails };
                    it.until(fault(true), fault(false));
                }
                it.then(match config.monitors.is_empty() || !config.hb3.is_empty() {
                    true => Fault::Standby(other, Set::ALL),
                    false => Fault::Crash { group },
                });
            }
            // A side link fails on one node, or on all.
            30 => {
                let is_switch = r.below(3) == 0;
                for node in (0..config.nodes).filter(|i| is_switch || *i == node) {
                    let fault = |is_dark| Fault::SideLink { node, is_dark };
                    it.until(fault(true), fault(false));
                }
            }
            31 => {
                let fault = |loss| Fault::PingLoss { node, loss };
                it.until(fault([40, 100][r.below(2) as usize]), fault(0));
            }
            // A node dies while the ping node is dropping requests.
            32 => {
                let fault = |loss| Fault::PingLoss { node, loss };
                it.until(fault(50), fault(0));
                it.until(Fault::PowerOff(other), Fault::Start(other));
            }
            33 if !config.monitors.is_empty() && config.hb3.is_empty() => it.then(Fault::Crash { group: 0 }),
            // Scripts fail or hang for a while.
            _ => {
                let usual = Fault::Scripts {
                    start_fails: config.start_fails,
                    stop_fails: config.stop_fails,
                };
                let worse = Fault::Scripts {
                    start_fails: [100, 1000][r.below(2) as usize],
                    stop_fails: [0, 200][r.below(2) as usize],
                };
                it.until(worse, usual);
            }
        }
        if kind == Kind::Processes && r.below(2) == 0 {
            let (node, victim) = ([node, other][r.below(2) as usize], Victim::ALL[r.below(3) as usize]);
            let steps = r.below(30);
            it.begin
                .insert(0, (Duration::ZERO, Fault::Kill { node, victim, steps }));
        }
        it
    }
}

fn random_set(r: &mut Random) -> Set {
    [Set::ALL, Set::LOCAL, Set::FOREIGN][r.below(3) as usize]
}

fn weather(r: &mut Random, loss: u8) -> Fault {
    Fault::Weather {
        loss,
        repeats: [0, 10][r.below(2) as usize],
        delay: Duration::from_millis(r.below(30)),
        jitter: Duration::from_millis([0, 5, 100][r.below(3) as usize]),
    }
}
