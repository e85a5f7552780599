//! Runs Debian's unmodified agents, handlers and servers with our crm. `tests/agents/packages` fetches any that are not
//! installed.

// The lab tests use the rest of these two modules.
#[allow(dead_code)]
#[path = "../lab/cluster.rs"]
mod cluster;
#[allow(dead_code)]
#[path = "../lab/crm/harness.rs"]
mod crm;

mod attributes;
mod calls;
#[path = "../common/observer.rs"]
mod observer;
mod servers;
mod tools;
#[path = "../common/wait.rs"]
mod wait;

use crm::Crm;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const UNPACKED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/agents");
/// A host that answers pings in each of these labs.
const ROUTER: &str = "10.77.0.250";

/// Whether all these files exist. Prints a notice if they do not.
fn have(files: &[&str]) -> bool {
    let missing = files.iter().find(|f| !std::path::Path::new(f).exists());
    missing
        .inspect(|f| cluster::skipped(&format!("{f} is not there: see tests/README.md")))
        .is_none()
}

/// A cluster without fencing that needs no quorum. Starting servers can starve it of CPU time for seconds.
fn started(test: &str, nodes: &[&'static str]) -> Option<Crm> {
    let setup = cluster::Setup {
        nodes: nodes.to_vec(),
        deadtime: "4s",
        more: "crm on\n".into(),
        haresources: String::new(),
        ping: vec![ROUTER.parse().unwrap()],
        ..Default::default()
    };
    let crm = Crm {
        c: setup.make(test)?,
        nodes: nodes.to_vec(),
    };
    nodes.iter().for_each(|node| crm.c.start(node));
    crm.wait_partition(nodes, true);
    crm.property(nodes[0], "stonith-enabled", "false");
    crm.property(nodes[0], "no-quorum-policy", "ignore");
    Some(crm)
}

impl Crm {
    /// The output of a shell command, which must succeed.
    fn typed(&self, node: &str, line: &str) -> String {
        self.c.shell(node, line).good(line).trim_end().to_owned()
    }

    fn configure(&self, text: &str) {
        self.typed(
            self.nodes[0],
            &format!("cat >/run/new.crm <<'END'\n{text}\nEND\ncrm configure load update /run/new.crm"),
        );
    }
}
