//! Debian's agents, handlers and servers, unchanged, with our crm. `tests/agents/packages` gets those that are not installed.

// The lab's own tests use the rest of these two.
#[allow(dead_code)]
#[path = "../lab/cluster.rs"]
mod cluster;
#[allow(dead_code)]
#[path = "../lab/crm.rs"]
mod crm;

mod attributes;
mod calls;
mod servers;
mod tools;

use crm::Crm;

const ROOT: &str = env!("CARGO_MANIFEST_DIR");
const UNPACKED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/target/agents");
/// A host of every lab here that answers pings.
const ROUTER: &str = "10.77.0.250";

/// Whether all these files are there; it is said when not.
fn have(files: &[&str]) -> bool {
    let missing = files.iter().find(|f| !std::path::Path::new(f).exists());
    missing
        .inspect(|f| cluster::skipped(&format!("{f} is not there: see tests/README.md")))
        .is_none()
}

/// A cluster without fencing that needs no quorum. Servers that start take the processor from it for seconds.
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
    /// What a line of shell prints; it has to succeed.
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
