//! A cluster: its size, its optional features, and the versions of its haresources.

use super::Dice;
use super::file::{File, Line, SHARED};
use super::notation::Node;
use crate::model::drbd;
use crate::model::layout::OWN_MOUNT;
use crate::model::machine::script_of;
use crate::model::plan::{Config, MONITORS};
use crate::schedules::text::Notation;
use crate::written_form;
use ha_base::time::Duration;
use ha_heartbeat_model::messaging::random::Random;
use std::collections::BTreeSet;
use std::fmt;

/// Without any of these, a site has one network, `auto_failback off`, a deadtime of 10 s, and scripts of up to 50 ms.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Feature {
    SecondNetwork,
    /// A deadtime of 1.9 s.
    ShortLeases,
    /// The timers and the repair rule that hb_setup chooses.
    SetupTimers,
    Failback,
    Legacy,
    /// Scripts take up to 400 ms, or up to 3 s.
    SlowScripts,
    VerySlowScripts,
    /// A few starts and stops fail or hang by chance.
    FlakyScripts,
    /// `resource_timeout` has its default of 300 s, instead of 20 s.
    DefaultTimeout,
    Independent,
    Monitors,
    Ping,
    Ipfail,
    Device,
    FlakyDevice,
    /// A witness for two nodes, and `quorum on` for more.
    Quorum,
    ClockDrift,
    DrbdFencing,
    /// The first or the second node runs heartbeat 3.0.6.
    OldFirstNode,
    OldSecondNode,
}

written_form!(Feature:
    SecondNetwork, ShortLeases, SetupTimers, Failback, Legacy, SlowScripts, VerySlowScripts, FlakyScripts, DefaultTimeout, Independent,
    Monitors, Ping, Ipfail, Device, FlakyDevice, Quorum, ClockDrift, DrbdFencing, OldFirstNode, OldSecondNode,
);

/// The ingredients that follow from the size and the files.
pub const THIRD_NODE: &str = "ThirdNode";
pub const FAMILY: &str = "Family";
pub const SHARED_SERVICE: &str = "SharedService";
/// Those that stand for a script.
pub const SCRIPTS: [(&str, &str); 3] = [(SHARED_SERVICE, SHARED), ("OwnMount", OWN_MOUNT), ("Drbd", "drbddisk")];

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Site {
    pub nodes: usize,
    pub features: BTreeSet<Feature>,
    /// The first file, and the edits.
    pub files: Vec<File>,
}

impl Default for Site {
    fn default() -> Self {
        Self {
            nodes: 2,
            features: BTreeSet::new(),
            files: vec![File::default()],
        }
    }
}

fn random_features(random: &mut Random, nodes: usize) -> BTreeSet<Feature> {
    use Feature::*;
    let mut features = BTreeSet::new();
    let protection: &[Feature] = match random.below(20) {
        0..=8 => &[Quorum],
        9 => &[Quorum, Device],
        10..=12 => &[Device],
        13 if nodes == 2 => &[OldFirstNode],
        14 if nodes == 2 => &[OldSecondNode],
        _ => &[],
    };
    features.extend(protection);
    features.extend(random.pick(&[None, None, Some(Failback), Some(Failback), Some(Legacy)]));
    features.extend(random.pick(&[None, None, Some(SlowScripts), Some(SlowScripts), Some(VerySlowScripts)]));
    #[rustfmt::skip]
    let chances = [
        (SecondNetwork, 60), (ShortLeases, 6), (FlakyScripts, 15), (DefaultTimeout, 35), (Independent, 10), (Monitors, 55),
        (Ping, 20), (Ipfail, 65), (FlakyDevice, 50), (ClockDrift, 65), (DrbdFencing, 70),
    ];
    for (feature, percent) in chances {
        if random.chance(percent) {
            features.insert(feature);
        }
    }
    features
}

impl Site {
    pub fn random(random: &mut Random) -> Self {
        // Large clusters are rare, because each costs as much as ten pairs.
        let nodes = match random.below(100) {
            0..=72 => 2,
            73..=94 => 3,
            95..=98 => 4 + random.index(2),
            _ => 6 + random.index(3),
        };
        let mut site = Self {
            nodes,
            features: random_features(random, nodes),
            files: Vec::new(),
        };
        let first = if random.chance(if site.has(Feature::Quorum) { 12 } else { 3 }) {
            File::of_addresses(random, nodes)
        } else {
            File::random(random, nodes, site.old_node().is_some())
        };
        site.files.push(first);
        // Heartbeat 3.0.6 does not reload haresources.
        for serial in (1..=2).filter(|_| site.old_node().is_none()).collect::<Vec<_>>() {
            site.files.push(site.files[serial - 1].edited(random, nodes, serial));
        }
        site.drop_useless_features();
        site
    }

    pub fn has(&self, feature: Feature) -> bool {
        self.features.contains(&feature)
    }

    pub fn old_node(&self) -> Option<usize> {
        [Feature::OldFirstNode, Feature::OldSecondNode]
            .into_iter()
            .position(|feature| self.has(feature))
    }

    pub fn has_script(&self, script: &str) -> bool {
        let mut resources = self.files.iter().flat_map(File::resources);
        resources.any(|resource| script_of(resource) == script)
    }

    pub fn has_drbd(&self) -> bool {
        self.nodes == 2 && self.has_script(script_of(drbd::RESOURCE))
    }

    /// Removes the features that need others which the site lacks, or that exclude others which it has.
    pub fn drop_useless_features(&mut self) {
        use Feature::*;
        let is_mixed = self.old_node().is_some();
        let useless = [
            // In legacy mode, 3.0.6 does not announce what it holds, so a split brain could last indefinitely.
            (Legacy, is_mixed),
            (Independent, is_mixed),
            (ShortLeases, self.has(Quorum)),
            (Ipfail, !self.has(Ping) || self.nodes > 2 || self.has(Legacy)),
            (FlakyDevice, !self.has(Device)),
            (ClockDrift, !self.has(Quorum)),
            (DrbdFencing, !self.has_drbd() || !self.has(Quorum)),
        ];
        self.features.retain(|feature| !useless.contains(&(*feature, true)));
    }

    pub fn is_valid(&self) -> bool {
        (2..=8).contains(&self.nodes)
            && self.files.len() <= 3
            && self.files.iter().all(|file| file.is_valid(self.nodes))
    }

    pub fn ingredients(&self) -> Vec<String> {
        let has_family = !self.has(Feature::Independent) && self.files.iter().any(File::has_family);
        let scripts = SCRIPTS.map(|(name, script)| (name, self.has_script(script)));
        let traits = [(THIRD_NODE, self.nodes > 2), (FAMILY, has_family)]
            .into_iter()
            .chain(scripts);
        let traits = traits.filter(|(_, is_present)| *is_present).map(|(name, _)| name);
        let features = self.features.iter().map(Feature::name);
        traits.chain(features).map(str::to_owned).collect()
    }

    pub fn config(&self) -> Config {
        use Feature::*;
        let mut config = if self.has(ShortLeases) {
            Config::fast(self.nodes)
        } else if self.has(SetupTimers) {
            Config::of_setup(self.nodes)
        } else {
            Config::slow(self.nodes)
        };
        config.groups.clear();
        config.files = self.files.iter().map(File::to_string).collect();
        config.auto_failback = "off";
        config.script.1 = Duration::from_millis(50);
        for feature in &self.features {
            match feature {
                SecondNetwork => config.nets = 2,
                Failback => config.auto_failback = "on",
                Legacy => config.auto_failback = "legacy",
                SlowScripts => config.script.1 = Duration::from_millis(400),
                VerySlowScripts => config.script.1 = Duration::from_secs(3),
                FlakyScripts => (config.start_fails, config.stop_fails) = (20, 10),
                DefaultTimeout => config.resource_timeout = Duration::from_secs(300),
                Independent => config.is_independent = true,
                Monitors if self.has(SetupTimers) => config.monitors = "* status\n",
                Monitors => config.monitors = MONITORS,
                Ping => config.ping = true,
                Ipfail => config.ipfail = true,
                Device => config.fencing = "external/sim",
                FlakyDevice => config.fence_fails = 300,
                Quorum => config.quorum = true,
                ClockDrift => {
                    config.drift = [10, -10, 0]
                        .into_iter()
                        .cycle()
                        .skip(config.nets)
                        .take(self.nodes + 1)
                        .collect()
                }
                OldFirstNode => config.hb3 = &[0],
                OldSecondNode => config.hb3 = &[1],
                ShortLeases | SetupTimers | DrbdFencing => {}
            }
        }
        config
    }

    /// Reads one line of the written form.
    pub fn read(&mut self, line: &str) -> Result<(), String> {
        let mut words = line.split_whitespace();
        match words.next().unwrap_or_default() {
            "nodes" => {
                self.nodes = words
                    .next()
                    .and_then(|count| count.parse().ok())
                    .ok_or("invalid number")?
            }
            "features" => self.features = words.map(str::parse).collect::<Result<_, _>>()?,
            "edit" => self.files.push(File::default()),
            "line" => {
                let node = words.next().and_then(Node::read).ok_or("invalid node")?;
                let resources = words.map(str::to_owned).collect();
                let file = self.files.last_mut().expect("a site has a file");
                file.lines.push(Line { node, resources });
            }
            other => return Err(format!("unknown keyword \"{other}\"")),
        }
        Ok(())
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "nodes {}", self.nodes)?;
        if !self.features.is_empty() {
            let names: Vec<&str> = self.features.iter().map(Feature::name).collect();
            writeln!(f, "features {}", names.join(" "))?;
        }
        for (version, file) in self.files.iter().enumerate() {
            if version > 0 {
                writeln!(f, "edit")?;
            }
            file.to_string()
                .lines()
                .try_for_each(|line| writeln!(f, "line {line}"))?;
        }
        Ok(())
    }
}
