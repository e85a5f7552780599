//! A cluster of either manager, with a fence device. Both are operated with the same commands.

use crate::{ROOT, pacemaker, wait};
use ha::lab::{Config, Lab, Options};
use ha_crm_model::cib::{Cib, Element};
use ha_crm_model::language::draft::{Draft, Mode};
use std::path::PathBuf;
use std::time::Duration;

pub const NODES: [&str; 3] = ["node1", "node2", "node3"];
pub const BOUND: Duration = Duration::from_secs(180);
const DEADTIME_MS: u32 = 5000;

/// Pacemaker must not throttle its actions because other tests load the host.
const FIRST_CIB: &str = "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'><configuration>\
    <crm_config><cluster_property_set id='cib-bootstrap-options'>\
    <nvpair id='fencing' name='stonith-enabled' value='false'/><nvpair id='wait' name='dc-deadtime' value='2s'/>\
    <nvpair id='load' name='load-threshold' value='10000%'/><nvpair id='limit' name='node-action-limit' value='30'/>\
    </cluster_property_set></crm_config><nodes/><resources/><constraints/></configuration></cib>";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Manager {
    Ours,
    Pacemaker,
}

pub struct Bed {
    pub lab: Lab,
    pub nodes: &'static [&'static str],
    manager: Manager,
}

fn packages() -> PathBuf {
    format!("{ROOT}/target/rivals/root").into()
}

/// Reports a skip if Pacemaker cannot run here.
pub fn is_available() -> bool {
    let is_available = ha::sys::process::is_root() && packages().join("usr/sbin/pacemakerd").exists();
    if !is_available {
        println!("SKIPPED: tests with Pacemaker: they need root, and tests/bench/packages");
    }
    is_available
}

impl Bed {
    /// Starts a cluster without resources, whose DC is the last node.
    pub fn new(name: &str, manager: Manager, count: usize) -> Self {
        let nodes = &NODES[..count];
        let mut options = Options::new(&format!("{name}-{manager:?}-{}", std::process::id()));
        options.program =
            Some(std::env::var_os("HA_TEST_LAB").map_or(env!("CARGO_BIN_EXE_hb_lab").into(), PathBuf::from));
        options.config = Config::Texts {
            ha_cf: format!(
                "logfile /var/log/ha-log\nkeepalive 500ms\ndeadtime {DEADTIME_MS}ms\ninitdead {DEADTIME_MS}ms\n\
                 bcast eth0\ncrm on\nnode {}\n",
                nodes.join(" ")
            ),
            haresources: String::new(),
            authkeys: "auth 1\n1 sha1 key-of-the-lab\n".into(),
        };
        if manager == Manager::Pacemaker {
            options.hb3 = nodes.iter().map(ToString::to_string).collect();
            options.packages = Some(packages());
        }
        let lab = Lab::up(&options).unwrap();
        let bed = Self { lab, nodes, manager };
        for node in nodes {
            bed.install(node);
        }
        bed.boot(bed.console());
        bed.wait("the first node is the DC", || bed.is_idle_with(&[bed.console()]));
        for node in &nodes[..count - 1] {
            bed.boot(node);
        }
        bed.wait("all nodes have joined", || bed.is_idle());
        bed
    }

    fn install(&self, node: &str) {
        let plan = &self.lab.plan;
        let base = plan.directory.parent().unwrap().display();
        let off = format!("HB_LAB_DIR={base} {} off -l {}", plan.program.display(), plan.name);
        let root = self.lab.files(node).root;
        for (path, text) in [
            ("ocf/test/Recorder", include_str!("Recorder")),
            ("stonith/fence_lab", include_str!("fence_lab")),
        ] {
            let text = text
                .replace("@LAB@", plan.directory.to_str().unwrap())
                .replace("@OFF@", &off);
            std::fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
            self.lab.script(node, path, &text).unwrap();
        }
        if self.manager == Manager::Pacemaker {
            let quorum = if self.nodes.len() == 2 { " two_node: 1\n" } else { "" };
            let corosync = pacemaker::corosync_conf(self.nodes.len(), DEADTIME_MS, quorum);
            self.lab.write(node, "ha.d/corosync.conf", &corosync).unwrap();
            self.lab.write(node, "ha.d/cib.xml", FIRST_CIB).unwrap();
            self.run(node, pacemaker::INSTALL);
            let copy = "cp -r ocf/test /usr/lib/ocf/resource.d && cp stonith/fence_lab /usr/sbin";
            self.run(node, &format!("cd {} && {copy}", root.display()));
        }
    }

    /// Powers a node on, and starts the cluster software.
    pub fn boot(&self, node: &str) {
        self.lab.power_on(node).unwrap();
        let own = self.lab.files(node).root.join("ocf");
        let agents = "/usr/lib/ocf/resource.d";
        let start = match self.manager {
            Manager::Ours => format!(
                "mount -t overlay -o lowerdir={}:{agents} overlay {agents} && heartbeat",
                own.display()
            ),
            Manager::Pacemaker => pacemaker::START.to_owned(),
        };
        self.run(node, &start);
    }

    /// Stops the cluster software, and powers the node off. It may be fenced before that.
    pub fn shut_down(&self, node: &str) {
        let stop = match self.manager {
            Manager::Ours => "heartbeat -k",
            Manager::Pacemaker => pacemaker::STOP,
        };
        if let Err(why) = self.try_run(node, stop) {
            assert!(!self.powered().contains(&node), "{why}\n{}", self.lab.logs());
        }
        self.lab.power_off(node).unwrap();
    }

    pub fn powered(&self) -> Vec<&'static str> {
        let status = self.lab.ask("status").unwrap();
        let mut nodes = self.nodes.to_vec();
        nodes.retain(|node| !status.contains(&format!("node {node} off")));
        nodes
    }

    /// The node on which the administrator works.
    pub fn console(&self) -> &'static str {
        self.powered().last().expect("a node is running")
    }

    pub fn try_run(&self, node: &str, script: &str) -> Result<String, String> {
        let output = self.lab.exec(node, &["sh", "-c", script]).unwrap();
        if output.status.success() {
            Ok(String::from_utf8_lossy(&output.stdout).into_owned())
        } else {
            Err(format!("{:?}, {node}: {script}: {output:?}", self.manager))
        }
    }

    #[track_caller]
    pub fn run(&self, node: &str, script: &str) -> String {
        self.try_run(node, script).unwrap()
    }

    pub fn cib(&self) -> Option<Cib> {
        Cib::parse(&self.try_run(self.console(), "cibadmin -Q").ok()?).ok()
    }

    /// Enables fencing and adds objects in the language of the crm shell, all in one change.
    pub fn configure(&self, objects: &str) {
        let text = format!(
            "primitive power stonith:fence_lab params pcmk_host_list=\"{}\"\nproperty stonith-enabled=true\n{objects}",
            self.nodes.join(" ")
        );
        self.edit(|draft| draft.load(&text, Mode::Update).unwrap());
    }

    pub fn edit(&self, change: impl FnOnce(&mut Draft)) {
        let node = self.console();
        let mut draft = Draft::new(self.cib().expect("the CIB can be read"));
        self.lab
            .write(node, "run/old.xml", &draft.cib().root().to_indented())
            .unwrap();
        change(&mut draft);
        self.lab
            .write(node, "run/new.xml", &draft.cib().root().to_indented())
            .unwrap();
        self.run(
            node,
            "crm_diff --no-version -o /run/old.xml -n /run/new.xml | cibadmin --patch -p",
        );
    }

    /// Whether exactly the powered nodes are members, and the DC has nothing to do.
    pub fn is_idle(&self) -> bool {
        self.is_idle_with(&self.powered())
    }

    fn is_idle_with(&self, members: &[&str]) -> bool {
        let Some(cib) = self.cib() else { return false };
        let is_member = |state: &&Element| state.get("join") == Some("member") && state.get("crmd") == Some("online");
        let states = || cib.status().children.iter().filter(is_member);
        let mut names: Vec<&str> = states().filter_map(|state| state.get("uname")).collect();
        names.sort_unstable();
        let dc = states().find(|state| cib.root().get("dc-uuid") == Some(state.id()));
        let Some(dc) = dc.and_then(|state| state.get("uname")) else {
            return false;
        };
        names == members
            && self
                .try_run(dc, &format!("crmadmin -S {dc}"))
                .is_ok_and(|out| out.contains("S_IDLE"))
    }

    /// Polls slowly, because each query of Pacemaker costs much CPU time.
    #[track_caller]
    pub fn wait(&self, what: &str, mut holds: impl FnMut() -> bool) {
        let slowly = || {
            std::thread::sleep(Duration::from_millis(800));
            holds()
        };
        if !wait::holds_within(BOUND, slowly) {
            wait::timed_out(&format!("{}: {what}", self.lab.plan.name), BOUND, &self.lab.logs());
        }
    }
}
