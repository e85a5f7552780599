//! Configurations, each with the rules that the world must obey under it.

use std::collections::BTreeMap;

/// A mandatory constraint, stated independently of the policy.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rule {
    /// The first resource runs only while the second runs on the same node.
    Needs(&'static str, &'static str),
    NeedsPromoted(&'static str, &'static str),
    Apart(&'static str, &'static str),
    Banned(&'static str, usize),
    /// The first resource starts after the second, on any node.
    After(&'static str, &'static str),
}

impl Rule {
    fn pair(&self) -> Option<(&'static str, &'static str)> {
        match *self {
            Self::Needs(a, b) | Self::NeedsPromoted(a, b) | Self::Apart(a, b) | Self::After(a, b) => Some((a, b)),
            Self::Banned(..) => None,
        }
    }
}

/// Constraints and containers for the resources that they name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    /// The group `g` of `fs`, `ip` and `app`.
    Group,
    GroupAvoidsNode0,
    /// The clone `disks` of `disk`, which `vm1` needs.
    Disks,
    /// The promotable clone `dbs` of `db`, whose master `web` needs.
    Database,
    /// `vm1` and `vm2` run on different nodes.
    MachinesApart,
    /// `vm2` starts after `vm1`.
    MachinesInOrder,
    /// The group `g` of `ip` and `app`.
    Service,
    /// Like [`Part::Group`], but with constraints.
    Chain,
    /// `ip` follows `web`.
    DatabaseAddress,
    /// The groups `g` of `fs` and `ip`, and `h` of `fs2` and `ip2`. Both need the clone `disks`.
    Targets,
}

#[derive(Clone, Debug, Default)]
pub struct Site {
    pub nodes: usize,
    pub properties: BTreeMap<&'static str, &'static str>,
    /// The resources and constraints, in the language of the crm shell.
    pub objects: Vec<String>,
    /// The primitives, except the fence device.
    pub resources: Vec<&'static str>,
    pub rules: Vec<Rule>,
    pub stickiness: u64,
    /// The `on-fail` of each resource's monitor.
    pub on_fail: BTreeMap<&'static str, String>,
    /// The resources that have a `migration-threshold`.
    pub thresholds: BTreeMap<&'static str, usize>,
    /// Each location score with its node and its primitive, which for a group is the first.
    pub preferences: Vec<(&'static str, usize, u64)>,
    /// A service fails while its [`STORAGE`] is down.
    pub needs_storage: bool,
    /// The agents can reload the parameter `tuning`.
    pub can_reload: bool,
    /// In seconds. If it is set, two nodes have a witness, and more have `quorum on`.
    pub stop_within: Option<u64>,
}

/// A variant of the quorum settings in a node's ha.cf.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Setting {
    #[default]
    Original,
    LongerDeadtime,
    LongerStop,
    OtherKey,
    Off,
}

/// Enough for the longest chain of operations in any site.
pub const AMPLE: u64 = 90;

/// The resources that run on every node. `db` is promoted on one of them.
pub const CLONES: [&str; 2] = ["disk", "db"];
/// Each service with the resource that holds its data.
pub const STORAGE: [(&str, &str); 3] = [("app", "fs"), ("vm1", "disk"), ("web", "db")];
pub const MONITOR_SECONDS: u64 = 9;

/// The values that are tried besides the default. [`SWITCHES`] are changed while the cluster runs instead.
#[rustfmt::skip]
pub const PROPERTIES: &[(&str, &[&str])] = &[
    ("no-quorum-policy",         &["freeze", "ignore", "demote", "suicide"]),
    ("symmetric-cluster",        &["false"]),
    ("start-failure-is-fatal",   &["false"]),
    ("enable-startup-probes",    &["false"]),
    ("shutdown-lock",            &["true"]),
    ("shutdown-lock-limit",      &["10s"]),
    ("stonith-enabled",          &["false"]),
    ("stonith-action",           &["off"]),
    ("stonith-timeout",          &["20s"]),
    ("concurrent-fencing",       &["true"]),
    ("startup-fencing",          &["false"]),
    ("priority-fencing-delay",   &["5s"]),
    ("cluster-delay",            &["20s"]),
    ("batch-limit",              &["1", "2"]),
    ("migration-limit",          &["1"]),
    ("stop-orphan-resources",    &["false"]),
    ("stop-orphan-actions",      &["false"]),
    ("node-health-strategy",     &["migrate-on-red", "progressive"]),
    ("placement-strategy",       &["utilization", "balanced", "minimal"]),
    ("cluster-recheck-interval", &["15s"]),
    ("fence-reaction",           &["panic"]),
    ("shutdown-escalation",      &["2min"]),
];
pub const SWITCHES: [&str; 2] = ["maintenance-mode", "stop-all-resources"];

pub fn node_name(node: usize) -> String {
    format!("node{node}")
}

pub fn node_of(name: &str) -> usize {
    name["node".len()..].parse().expect("a node name")
}

impl Site {
    /// Nodes with a fence device and no other resources.
    pub fn new(nodes: usize) -> Self {
        let hosts: Vec<String> = (0..nodes).map(node_name).collect();
        let device = format!(
            "primitive st stonith:fence_sim params pcmk_host_list=\"{}\"",
            hosts.join(" ")
        );
        Self {
            nodes,
            objects: vec![device],
            properties: (nodes == 2)
                .then_some(("no-quorum-policy", "ignore"))
                .into_iter()
                .collect(),
            ..Self::default()
        }
    }

    /// `ip` is a virtual IP, and `vm1` and `vm2` migrate live.
    pub fn add(&mut self, rsc: &'static str, on_fail: &str, meta: &str) {
        let agent = match rsc {
            "ip" => "ocf:heartbeat:IPaddr2 params ip=10.0.0.1",
            _ => "ocf:test:Sim",
        };
        let migrates = rsc.starts_with("vm");
        let promoted = if rsc == "db" {
            "op monitor interval=7s role=Promoted"
        } else {
            ""
        };
        self.objects.push(format!(
            "primitive {rsc} {agent} meta allow-migrate={migrates} {meta} \
             op monitor interval={MONITOR_SECONDS}s on-fail={on_fail} {promoted}"
        ));
        self.resources.push(rsc);
        self.on_fail.insert(rsc, on_fail.to_owned());
        if let Some(count) = meta
            .split(' ')
            .find_map(|pair| pair.strip_prefix("migration-threshold="))
        {
            self.thresholds.insert(rsc, count.parse().expect("a number"));
        }
    }

    pub fn prefer(&mut self, rsc: &'static str, node: usize, score: u64) {
        let primitive = match rsc {
            "g" => "fs",
            "disks" => "disk",
            "dbs" => "db",
            other => other,
        };
        self.preferences.push((primitive, node, score));
        self.objects.push(format!(
            "location prefer-{rsc}-{node} {rsc} {score}: {}",
            node_name(node)
        ));
    }

    fn add_part(&mut self, part: Part) {
        let (lines, rules): (&[&str], &[Rule]) = match part {
            Part::Group => (
                &["group g fs ip app"],
                &[Rule::Needs("ip", "fs"), Rule::Needs("app", "ip")],
            ),
            Part::GroupAvoidsNode0 => (&["location never g -inf: node0"], &[Rule::Banned("fs", 0)]),
            Part::Disks => (
                &[
                    "clone disks disk meta interleave=true",
                    "order disk-first Mandatory: disks vm1",
                    "colocation on-disk inf: vm1 disks",
                ],
                &[Rule::Needs("vm1", "disk")],
            ),
            Part::Database => (
                &[
                    "clone dbs db meta promotable=true notify=true",
                    "order db-first Mandatory: dbs:promote web:start",
                    "colocation on-db inf: web dbs:Promoted",
                ],
                &[Rule::NeedsPromoted("web", "db")],
            ),
            Part::MachinesApart => (&["colocation apart -inf: vm2 vm1"], &[Rule::Apart("vm2", "vm1")]),
            Part::MachinesInOrder => (&["order vm1-first Mandatory: vm1 vm2"], &[Rule::After("vm2", "vm1")]),
            Part::Service => (&["group g ip app"], &[Rule::Needs("app", "ip")]),
            Part::Chain => (
                &[
                    "order fs-first Mandatory: fs ip",
                    "colocation on-fs inf: ip fs",
                    "order ip-first Mandatory: ip app",
                    "colocation on-ip inf: app ip",
                ],
                &[Rule::Needs("ip", "fs"), Rule::Needs("app", "ip")],
            ),
            Part::DatabaseAddress => (
                &["order web-first Mandatory: web ip", "colocation on-web inf: ip web"],
                &[Rule::Needs("ip", "web")],
            ),
            Part::Targets => (
                &[
                    "clone disks disk meta interleave=true",
                    "group g fs ip",
                    "group h fs2 ip2",
                    "order before-g Mandatory: disks g",
                    "order before-h Mandatory: disks h",
                    "colocation g-on-disk inf: g disks",
                    "colocation h-on-disk inf: h disks",
                ],
                &[
                    Rule::Needs("fs", "disk"),
                    Rule::Needs("ip", "fs"),
                    Rule::Needs("fs2", "disk"),
                    Rule::Needs("ip2", "fs2"),
                ],
            ),
        };
        self.objects.extend(lines.iter().map(|line| line.to_string()));
        self.rules.extend(rules);
    }

    pub fn with_properties(mut self, properties: &[(&'static str, &'static str)]) -> Self {
        self.properties.extend(properties.iter().copied());
        self
    }

    /// Each resource with the `on-fail` of its monitor and its meta attributes.
    pub fn with_resources(mut self, resources: &[(&'static str, &'static str, &str)]) -> Self {
        for (rsc, on_fail, meta) in resources {
            self.add(rsc, on_fail, meta);
        }
        self
    }

    pub fn with_parts(mut self, parts: &[Part]) -> Self {
        for part in parts {
            self.add_part(*part);
        }
        self
    }

    /// Each resource with a node and its score there.
    pub fn with_preferences(mut self, preferences: &[(&'static str, usize, u64)]) -> Self {
        for &(rsc, node, score) in preferences {
            self.prefer(rsc, node, score);
        }
        self
    }

    pub fn with_stickiness(mut self, stickiness: u64) -> Self {
        self.stickiness = stickiness;
        self
    }

    /// Turns the quorum protocol on, and removes the fence device unless it is to be kept.
    pub fn protect(mut self, stop_within: u64, keeps_device: bool) -> Self {
        self.stop_within = Some(stop_within);
        let is_of_device = |line: &str| line.starts_with("primitive st ") || line.starts_with("location prefer-st-");
        self.objects.retain(|line| keeps_device || !is_of_device(line));
        self
    }

    pub fn has(&self, property: &str, value: &str) -> bool {
        self.properties.get(property) == Some(&value)
    }

    pub fn has_device(&self) -> bool {
        self.objects[0].starts_with("primitive st ") && !self.has("stonith-enabled", "false")
    }

    pub fn is_protected(&self) -> bool {
        self.has_device() || self.stop_within.is_some()
    }

    /// Whether fencing alone decides which of two nodes continues.
    pub fn has_two_node_rule(&self) -> bool {
        self.nodes == 2 && self.has_device() && !self.has_witness() && !self.has("no-quorum-policy", "ignore")
    }

    pub fn has_witness(&self) -> bool {
        self.nodes == 2 && self.stop_within.is_some()
    }

    pub fn blocks(&self, rsc: &str) -> bool {
        self.on_fail[rsc] == "block"
    }

    /// A resource and all that must run before it can.
    pub fn prerequisites(&self, rsc: &'static str) -> Vec<&'static str> {
        let mut all = vec![rsc];
        for rule in &self.rules {
            if let Rule::Needs(id, on) | Rule::NeedsPromoted(id, on) | Rule::After(id, on) = *rule
                && id == rsc
            {
                all.extend(self.prerequisites(on));
            }
        }
        all
    }

    /// A resource and all that constraints link to it.
    pub fn family(&self, rsc: &'static str) -> Vec<&'static str> {
        let mut family = vec![rsc];
        while let Some(next) = self
            .rules
            .iter()
            .filter_map(Rule::pair)
            .find(|(a, b)| family.contains(a) != family.contains(b))
        {
            family.push(if family.contains(&next.0) { next.1 } else { next.0 });
        }
        family
    }

    /// Whether a family needs two nodes.
    pub fn has_rivals(&self, family: &[&str]) -> bool {
        self.rules
            .iter()
            .any(|rule| matches!(rule, Rule::Apart(one, _) if family.contains(one)))
    }

    /// The most that the members of a family can gain in location scores by a move.
    pub fn attraction(&self, family: &[&str], from: usize, to: usize) -> u64 {
        family
            .iter()
            .map(|rsc| self.score(rsc, to).saturating_sub(self.score(rsc, from)))
            .sum()
    }

    fn score(&self, rsc: &str, node: usize) -> u64 {
        let found = self.preferences.iter().find(|(id, on, _)| *id == rsc && *on == node);
        found.map_or(0, |(.., score)| *score)
    }

    pub fn text(&self) -> String {
        let switches = SWITCHES.iter().map(|name| (name, &"false"));
        let properties = self
            .properties
            .iter()
            .chain(switches)
            .map(|(name, value)| format!(" {name}={value}"));
        let (objects, properties) = (self.objects.join("\n"), properties.collect::<String>());
        format!(
            "{objects}\nrsc_defaults resource-stickiness={}\nproperty{properties}\n",
            self.stickiness
        )
    }
}
