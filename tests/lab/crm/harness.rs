//! Clusters with the crm, and the queries that tests run against them. The prefixes `s0_NN_`, `s1_NN_` and `s3_NN_`
//! refer to scenario steps.

use crate::cluster::{Cluster, Setup, VIP};
use ha::crm::cib::{Cib, Edit, Element};
use ha::crm::policy::index::ResourceIndex;
use ha::crm::policy::{history, unpack};
use ha::crm::protocol::Cluster as Seen;
use ha::crm::tools::client::Access;
use std::time::{Duration, Instant};

/// The program name under which the tests identify themselves, as a tool would.
const PROGRAM: &str = "test";
pub const THREE: [&str; 3] = ["node1", "node2", "node3"];
pub const TWO: [&str; 2] = ["node1", "node2"];

#[derive(Debug)]
pub struct Crm {
    pub c: Cluster,
    pub nodes: Vec<&'static str>,
}

pub fn xml(text: &str) -> Element {
    Element::parse(text).expect("the test writes XML")
}

/// A dummy resource whose only state is a file.
pub fn dummy(id: &str) -> String {
    format!(
        "<primitive id='{id}' class='ocf' provider='pacemaker' type='Dummy'><operations>\
         <op id='{id}-monitor' name='monitor' interval='1s' timeout='20s'/></operations></primitive>"
    )
}

/// The virtual IP resource of most tests.
pub fn vip() -> String {
    format!(
        "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='vip-p'>\
         <nvpair id='vip-ip' name='ip' value='{VIP}'/><nvpair id='vip-mask' name='cidr_netmask' value='24'/>\
         <nvpair id='vip-nic' name='nic' value='eth0'/></instance_attributes><operations>\
         <op id='vip-monitor' name='monitor' interval='2s' timeout='20s'/></operations></primitive>"
    )
}

impl Crm {
    /// Uses a keepalive of 100 ms and a deadtime of 1 s, as the issue specifies.
    pub fn make(test: &str, nodes: &[&'static str]) -> Option<Self> {
        let setup = Setup {
            nodes: nodes.to_vec(),
            deadtime: "1s",
            more: "crm on\n".into(),
            haresources: String::new(),
            ..Setup::default()
        };
        let c = setup.make(test)?;
        let nodes = nodes.to_vec();
        Some(Self { c, nodes })
    }

    /// All nodes are members of one partition with quorum, and fencing is off.
    pub fn started(test: &str, nodes: &[&'static str]) -> Option<Self> {
        let crm = Self::make(test, nodes)?;
        for node in nodes {
            crm.c.start(node);
        }
        crm.wait_partition(nodes, true);
        crm.property(nodes[0], "stonith-enabled", "false");
        Some(crm)
    }

    pub fn access(&self, node: &str) -> Access {
        Access::at(PROGRAM, &self.c.lab.files(node).state())
    }

    #[track_caller]
    pub fn apply(&self, node: &str, edits: &[Edit]) {
        if let Err(e) = self.access(node).apply(edits) {
            panic!("{node}: {e}\n{}", self.logs());
        }
    }

    pub fn logs(&self) -> String {
        self.c.lab.logs()
    }

    #[track_caller]
    pub fn property(&self, node: &str, name: &str, value: &str) {
        let set = format!(
            "<cluster_property_set id='cib-bootstrap-options'>\
             <nvpair id='cib-bootstrap-options-{name}' name='{name}' value='{value}'/></cluster_property_set>"
        );
        self.modify(node, "crm_config", &set);
    }

    #[track_caller]
    pub fn modify(&self, node: &str, section: &str, text: &str) {
        let edit = Edit::Modify {
            section: section.into(),
            xml: xml(text),
            or_create: true,
        };
        self.apply(node, &[edit]);
    }

    #[track_caller]
    pub fn create(&self, node: &str, section: &str, texts: &[&str]) {
        let create = |text: &&str| Edit::Create {
            section: section.into(),
            xml: xml(text),
        };
        self.apply(node, &texts.iter().map(create).collect::<Vec<_>>());
    }

    #[track_caller]
    pub fn delete(&self, node: &str, section: &str, text: &str) {
        let edit = Edit::Delete {
            section: section.into(),
            xml: xml(text),
        };
        self.apply(node, &[edit]);
    }

    /// The cluster state reported by crmd on this node, or `None` while crmd is not responding.
    pub fn seen(&self, on: &str) -> Option<Seen> {
        self.access(on).cluster().ok()
    }

    pub fn cib(&self, on: &str) -> Option<Cib> {
        self.access(on).cib().ok()
    }

    /// The nodes on which a primitive is running, as reported by node `on`. Includes all instances of a clone, but no
    /// instance that is still starting.
    pub fn runs(&self, on: &str, rsc: &str) -> Vec<String> {
        self.known_runs(on, rsc).unwrap_or_else(|| vec!["?".into()])
    }

    /// Like `runs`, but `None` while crmd is not responding.
    fn known_runs(&self, on: &str, rsc: &str) -> Option<Vec<String>> {
        let cib = self.cib(on)?;
        let mut input = unpack::unpack(&cib, ha::sys::wall());
        let state = history::read(&cib, &mut input);
        let of = |r: ResourceIndex| input.resources[r].plain == rsc && input.primitive(r).is_some();
        let mut nodes: Vec<String> = input
            .resources
            .indices()
            .filter(|r| of(*r))
            .flat_map(|r| state.running_on(r).into_iter().map(move |n| (r, n)))
            .filter(|place| state.on[place].pending.is_none())
            .map(|(_, n)| input.nodes[n].uname.clone())
            .collect();
        nodes.sort();
        nodes.dedup();
        Some(nodes)
    }

    /// Waits until exactly these nodes form one partition with one DC.
    #[track_caller]
    pub fn wait_partition(&self, members: &[&str], quorum: bool) {
        self.c
            .wait(&format!("{members:?} are one partition, quorum {quorum}"), || {
                self.is_partition(members, quorum)
            });
    }

    pub fn is_partition(&self, members: &[&str], quorum: bool) -> bool {
        let seen: Vec<Option<Seen>> = members.iter().map(|n| self.seen(n)).collect();
        let good = |s: &Option<Seen>| {
            let (Some(s), Some(Some(first))) = (s, seen.first()) else {
                return false;
            };
            s.members == *members
                && s.quorum == quorum
                && s.dc == first.dc
                && s.dc.is_some()
                && s.state != "S_INTEGRATION"
        };
        seen.iter().all(good)
    }

    #[track_caller]
    pub fn wait_runs(&self, rsc: &str, on: &[&str]) {
        self.c.wait_place(&format!("resource {rsc}"), on, || {
            let from = self.nodes.iter().find(|n| self.seen(n).is_some())?;
            self.known_runs(from, rsc)
        });
    }

    /// Like `wait_runs`, but queries only the node `by`.
    #[track_caller]
    pub fn wait_runs_seen(&self, by: &str, rsc: &str, on: &[&str]) {
        self.c
            .wait_place(&format!("resource {rsc}"), on, || self.known_runs(by, rsc));
    }

    /// Waits until no transition is in progress.
    #[track_caller]
    pub fn wait_idle(&self, node: &str) {
        match self.access(node).wait_idle(self.c.bound) {
            Ok(true) => {}
            Ok(false) => self.c.expired(&format!("{node} is idle"), self.c.bound, Vec::new()),
            Err(e) => panic!("{node}: {e:?}\n{}", self.logs()),
        }
    }

    /// Whether the virtual IP is assigned on a node, regardless of what the node reports.
    pub fn has_vip(&self, node: &str) -> bool {
        let out = self.c.run(node, &["ip", "-4", "addr", "show", "dev", "eth0"]).out;
        out.contains(&format!("inet {VIP}/"))
    }

    /// The nodes that have the address.
    pub fn holders(&self) -> Vec<&'static str> {
        self.nodes.iter().copied().filter(|n| self.has_vip(n)).collect()
    }

    #[track_caller]
    pub fn wait_holders(&self, on: &[&str]) {
        let holders = || Some(self.holders().into_iter().map(str::to_owned).collect());
        self.c.wait_place("the address", on, holders);
    }

    pub fn dc(&self, on: &str) -> Option<String> {
        self.seen(on)?.dc
    }
}

/// Asserts that the condition holds for the given time.
#[track_caller]
pub fn stays(what: &str, time: Duration, mut holds: impl FnMut() -> bool) {
    let begun = Instant::now();
    while begun.elapsed() < time {
        assert!(holds(), "{what}: after {:?}", begun.elapsed());
        std::thread::sleep(Duration::from_millis(50));
    }
}
