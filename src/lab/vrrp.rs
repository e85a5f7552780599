//! Labs that run hb_vrrp: each node's configuration file, and the network that those files require.

use super::files::NodeFiles;
use super::plan::Plan;
use std::path::PathBuf;
use std::{fs, io};

#[cfg(feature = "vrrp")]
pub(super) mod network;

#[cfg(not(feature = "vrrp"))]
mod network {
    use std::io;

    const MISSING: &str = "this build has no VRRP support; rebuild with --features vrrp";

    pub(crate) fn advertised(_: &std::path::Path, _: &str) -> io::Result<Vec<std::net::IpAddr>> {
        Err(io::Error::other(MISSING))
    }

    pub(crate) fn site(_: &[super::Router]) -> io::Result<crate::site::Site> {
        Err(io::Error::other(MISSING))
    }
}

pub(super) use network::{advertised, site};

/// A shell script that stops hb_vrrp and, like `heartbeat -k`, waits for it to exit.
pub(super) const STOP: &str = r#"pid=$(cat /run/keepalived.pid 2>/dev/null) && kill "$pid" 2>/dev/null || exit 0
for _ in $(seq 600); do kill -0 "$pid" 2>/dev/null || exit 0; sleep 0.05; done
echo "hb_vrrp: did not exit within 30 s; if the node is frozen, thaw it" >&2; exit 1"#;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Router {
    pub name: String,
    /// The configuration file, which is read in place with its includes. If `None`, the lab generates one.
    pub file: Option<PathBuf>,
}

/// Creates one node for each `-c [NODE=]FILE` argument, and at least `least` nodes. Any extra nodes use the last file.
pub fn routers(words: &[PathBuf], least: usize) -> io::Result<Vec<Router>> {
    let mut all: Vec<Router> = Vec::new();
    for n in 0..words.len().max(least) {
        let word = words.get(n);
        let named = word.filter(|w| !w.exists()).and_then(|w| w.to_str()?.split_once('='));
        let (name, file) = match named {
            Some((name, file)) => (name.to_owned(), Some(PathBuf::from(file))),
            None => (
                format!("node{}", n + 1),
                word.or_else(|| all.last()?.file.as_ref()).cloned(),
            ),
        };
        if all.iter().any(|r| r.name == name) {
            return Err(io::Error::other(format!(
                "node {name} is listed twice; give each node a unique name"
            )));
        }
        let file = file.map(std::path::absolute).transpose()?;
        all.push(Router { name, file });
    }
    Ok(all)
}

/// Records each node's file in the plan, and generates the missing files.
pub(super) fn give_files(plan: &mut Plan, routers: &[Router]) -> io::Result<()> {
    for (n, router) in routers.iter().enumerate() {
        let own = NodeFiles::of(plan, &router.name).ha_d().join("keepalived.conf");
        if router.file.is_none() {
            let priority = 150usize.saturating_sub(n);
            let text = format!(
                "vrrp_instance lab {{\n    interface eth0\n    virtual_router_id 51\n    priority {priority}\n    \
                 virtual_ipaddress {{\n        10.77.0.100/24\n    }}\n}}\n"
            );
            fs::write(&own, text)?;
        }
        plan.nodes[n].vrrp = Some(router.file.clone().unwrap_or(own));
    }
    Ok(())
}
