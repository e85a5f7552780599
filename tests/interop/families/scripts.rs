//! Installs the stand-in scripts of a site, and sets how each resource behaves.

use super::site::{Kind, NODES, Resource, Site};
use ha::lab::Lab;
use std::fs;
use std::path::PathBuf;

/// Filesystem kills the processes that use its mount, but it cannot kill these.
const KERNEL_SERVERS: [&str; 2] = ["nfsd", "target"];
/// This file exists on a node that has called `reboot`.
pub const REBOOTING: &str = "/run/rebooting";

/// The seconds that a start and a stop take.
fn durations(resource: &Resource) -> (f32, f32) {
    match resource.kind {
        Kind::Process if resource.name.starts_with("db") => (2.0, 1.0),
        Kind::Process => (0.5, 0.3),
        Kind::Storage => (0.3, 0.2),
        Kind::Notification | Kind::Address => (0.1, 0.1),
    }
}

/// The variables that `stand_in.sh` reads.
fn settings(site: &Site, resource: &Resource) -> String {
    let (start, stop) = durations(resource);
    let mut text = format!("start_seconds={start} stop_seconds={stop}\n");
    if resource.kind != Kind::Storage {
        return text;
    }
    let mut holders = Vec::new();
    let mut victims = Vec::new();
    for user in site.resources().filter(|user| user.uses.contains(&resource.name)) {
        let is_killable = user.kind == Kind::Process && !KERNEL_SERVERS.contains(&user.script());
        if is_killable && resource.script() == "Filesystem" {
            victims.push(user.name.as_str());
        } else {
            holders.push(user.name.as_str());
        }
    }
    text += &format!("devices='{}'\n", resource.uses.join(" "));
    text += &format!("holders='{}' victims='{}'\n", holders.join(" "), victims.join(" "));
    text
}

/// Services are init scripts, unlike a site's own mount script. Heartbeat 3.0.6 treats both alike, and its init.d is the host's.
fn directory(resource: &Resource, is_hb3: bool) -> &'static str {
    if resource.kind == Kind::Process && !is_hb3 {
        "init.d"
    } else {
        "ha.d/resource.d"
    }
}

/// The script of a resource on this node.
pub fn path(lab: &Lab, node: &str, resource: &Resource, is_hb3: bool) -> PathBuf {
    let root = lab.files(node).root;
    root.join(directory(resource, is_hb3)).join(resource.script())
}

pub fn install(lab: &Lab, site: &Site, is_hb3: bool) {
    let shared = &lab.plan.directory;
    let script = include_str!("stand_in.sh").replace("@LAB@", &shared.to_string_lossy());
    for resource in site.resources().filter(|resource| resource.kind != Kind::Address) {
        let file = shared.join(format!("resource.{}", resource.name));
        fs::write(file, settings(site, resource)).expect("a file");
        for node in NODES {
            let path = format!("{}/{}", directory(resource, is_hb3), resource.script());
            lab.script(node, &path, &script).expect("a script");
        }
    }
}

/// Heartbeat 3.0.6 reboots its node after a failed stop. Here the node never returns, because a boot takes minutes.
pub fn replace_reboot(lab: &Lab, hb3_node: &str) {
    let script = format!("#!/bin/sh\n: >{REBOOTING}\nexec sleep 600\n");
    lab.script(hb3_node, "ha.d/reboot", &script).expect("a script");
    let linked = lab.exec(hb3_node, &["ln", "-sf", "/etc/ha.d/reboot", "/usr/sbin/reboot"]);
    assert!(linked.expect("hb_lab runs").status.success());
}

/// Makes every later start of this resource fail on both nodes.
pub fn break_start(lab: &Lab, name: &str) {
    fs::write(lab.plan.directory.join(format!("broken.{name}")), "").expect("a file");
}
