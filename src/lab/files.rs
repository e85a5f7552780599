//! A lab's directories: its own state, and each node's ha.d.

use super::hb3;
use super::plan::Plan;
use super::rehearsal::{Note, Rehearsal};
use super::site::words;
use ha_sys::{files, process};
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, symlink};
use std::path::{Path, PathBuf};

pub(super) const HOST_INIT_D: &str = "/etc/init.d";
pub(super) const STUB_AGENTS: &str = "stub-agents";
pub(super) const AUTHKEYS: &str = "auth 1\n1 sha1 a-lab-is-no-secret\n";

/// The parent directory of all labs: `HB_LAB_DIR` if set, /run/hb_lab for root, or else a per-user directory.
pub fn base() -> PathBuf {
    if let Some(dir) = std::env::var_os("HB_LAB_DIR").filter(|d| !d.is_empty()) {
        return dir.into();
    }
    if process::is_root() {
        return "/run/hb_lab".into();
    }
    match std::env::var_os("XDG_RUNTIME_DIR").filter(|d| !d.is_empty()) {
        Some(dir) => PathBuf::from(dir).join("hb_lab"),
        None => std::env::temp_dir().join(format!("hb_lab-{}", files::own_user())),
    }
}

pub fn lab(name: &str) -> PathBuf {
    base().join(name)
}

/// Creates the parent directory of all labs. Its owner is checked, because it may be in a world-writable directory.
pub fn make_base() -> io::Result<()> {
    let base = base();
    let named = |e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", base.display()));
    fs::create_dir_all(&base).map_err(named)?;
    let meta = base.symlink_metadata().map_err(named)?;
    if !meta.is_dir() || meta.uid() != files::own_user() {
        return Err(io::Error::other(format!(
            "{}: not owned by the current user; set HB_LAB_DIR to another directory",
            base.display()
        )));
    }
    Ok(())
}

/// The directories of one node.
#[derive(Clone, Debug)]
pub struct NodeFiles {
    pub root: PathBuf,
}

impl NodeFiles {
    pub fn of(plan: &Plan, node: &str) -> Self {
        Self {
            root: plan.directory.join(node),
        }
    }

    pub fn ha_d(&self) -> PathBuf {
        self.root.join("ha.d")
    }

    pub fn state(&self) -> PathBuf {
        self.root.join("lib")
    }

    pub fn run(&self) -> PathBuf {
        self.root.join("run")
    }

    /// The node's /var/log.
    pub fn log(&self) -> PathBuf {
        self.root.join("log")
    }

    pub fn init_d(&self) -> PathBuf {
        self.root.join("init.d")
    }

    /// If this directory exists, it replaces /usr/lib/ocf for the crm.
    pub fn stub_agents(&self) -> PathBuf {
        self.root.join(STUB_AGENTS)
    }

    pub fn serial(&self) -> PathBuf {
        self.root.join("ttyS0")
    }

    /// The host's path to what the node sees as `/run/watchdog`.
    pub fn watchdog(&self) -> PathBuf {
        self.run().join("watchdog")
    }

    /// The environment variables with which the node's programs locate their files.
    pub fn environment(&self, plan: &Plan) -> Vec<(&'static str, PathBuf)> {
        if self.root.file_name().is_some_and(|n| plan.is_hb3(&n.to_string_lossy())) {
            return hb3::environment();
        }
        let path = std::env::var("PATH").unwrap_or_else(|_| "/usr/sbin:/usr/bin:/sbin:/bin".into());
        let mut environment = vec![
            ("HA_DIR", self.ha_d()),
            ("HA_VARLIB", self.state()),
            ("HA_RUN", self.run()),
            ("HA_LIBDIR", plan.programs.clone()),
            ("HA_INITDIR", self.init_d()),
            ("HA_LAB_WATCHDOG", WATCHDOG.into()),
            // A shared ssh connection would lead to the real node of the same name.
            ("HA_SSH", "ssh -oControlPath=none".into()),
            // Hide the real fence agents, so that a site's configuration cannot power off real machines.
            ("HA_STONITHDIR", self.root.join("stonith")),
            ("HA_FENCEDIR", self.root.join("stonith")),
            ("PATH", format!("{}:{path}", plan.programs.display()).into()),
        ];
        if self.stub_agents().exists() {
            environment.push(("HA_LAB_OCF_ROOT", self.stub_agents()));
        }
        environment
    }

    /// Empties the node's /run, as a reboot would.
    pub fn clear_run(&self) -> io::Result<()> {
        match fs::remove_dir_all(self.run()) {
            Err(e) if e.kind() != io::ErrorKind::NotFound => Err(e),
            _ => fs::create_dir_all(self.run()),
        }
    }
}

/// The contents of each node's ha.d.
#[derive(Clone, Debug, Default)]
pub struct Contents {
    pub ha_cf: String,
    pub haresources: String,
    pub authkeys: String,
    /// The site whose ha.d is copied first.
    pub rehearsal: Option<Rehearsal>,
    pub notes: Vec<Note>,
}

/// Creates the directories of all nodes.
pub fn make(plan: &Plan, contents: &Contents) -> io::Result<()> {
    let mut hosts = String::from("127.0.0.1 localhost\n::1 localhost\n");
    for node in &plan.nodes {
        if let Some((address, _)) = node.links.first().and_then(|l| l.addresses.first()) {
            hosts.push_str(&format!("{address} {}\n", node.name));
        }
        let files = NodeFiles::of(plan, &node.name);
        for dir in [files.ha_d(), files.state(), files.run(), files.log(), files.init_d()] {
            fs::create_dir_all(dir)?;
        }
    }
    fs::write(plan.directory.join("hosts"), hosts)?;
    if process::is_root() {
        make_accounts(&plan.directory)?;
    } else {
        alias_accounts(&plan.directory)?;
    }
    for node in plan.cluster() {
        let files = NodeFiles::of(plan, node);
        if plan.is_hb3(node) {
            hb3::make(&files)?;
        }
        if !contents.ha_cf.is_empty() {
            make_ha_d(plan, &files, contents)?;
        }
        // Link the host's init scripts individually, so that a test can add its own.
        link_all(Path::new(HOST_INIT_D), &files.init_d())?;
        if let Some(rehearsal) = &contents.rehearsal {
            rehearsal.apply(&files, plan.is_hb3(node))?;
        }
    }
    Ok(())
}

/// Provides heartbeat's unprivileged user and group on a machine where heartbeat has never been installed.
fn make_accounts(directory: &Path) -> io::Result<()> {
    let read = |name: &str| fs::read_to_string(name).unwrap_or_default();
    let (mut users, mut groups) = (read("/etc/passwd"), read("/etc/group"));
    let has = |text: &str, name: &str| text.lines().any(|l| l.split(':').next() == Some(name));
    let numbers = |text: &str| -> Vec<u32> {
        text.lines()
            .filter_map(|l| l.split(':').nth(2))
            .filter_map(|n| n.parse().ok())
            .collect()
    };
    if has(&users, "hacluster") || has(&groups, "haclient") {
        return Ok(());
    }
    let used = [numbers(&users), numbers(&groups)].concat();
    // Pick the highest free ID in the system account range.
    let Some(free) = (100..1000).rev().find(|n| !used.contains(n)) else {
        return Ok(());
    };
    users.push_str(&format!("hacluster:x:{free}:{free}:heartbeat:/:/usr/sbin/nologin\n"));
    groups.push_str(&format!("haclient:x:{free}:\n"));
    fs::write(directory.join("passwd"), users)?;
    fs::write(directory.join("group"), groups)
}

/// Root is the only user in an unprivileged lab, so heartbeat's user and group become other names for it.
fn alias_accounts(directory: &Path) -> io::Result<()> {
    for (file, name, rest) in [
        ("passwd", "hacluster:", "x:0:0::/:/bin/sh"),
        ("group", "haclient:", "x:0:"),
    ] {
        let host = fs::read_to_string(Path::new("/etc").join(file)).unwrap_or_default();
        let others: Vec<&str> = host.lines().filter(|line| !line.starts_with(name)).collect();
        fs::write(directory.join(file), format!("{}\n{name}{rest}\n", others.join("\n")))?;
    }
    Ok(())
}

/// The path is the same on all nodes, so that ha.cf can be copied between them.
pub(super) const WATCHDOG: &str = "/run/watchdog";

/// The resource scripts that are implemented by our binaries.
const OUR_SCRIPTS: [(&str, &str); 5] = [
    ("IPaddr", "IPaddr"),
    ("IPaddr2", "IPaddr"),
    ("IPv6addr", "IPaddr"),
    ("OCF", "OCF"),
    ("drbddisk", "drbddisk"),
];

fn make_ha_d(plan: &Plan, files: &NodeFiles, contents: &Contents) -> io::Result<()> {
    let ha_d = files.ha_d();
    let scripts = ha_d.join("resource.d");
    if let Some(Rehearsal { directory: from, .. }) = &contents.rehearsal {
        copy_all(from, &ha_d)?;
        // ha.d itself must stay accessible to the daemons' user, so its files inherit the original's privacy.
        if from.metadata()?.mode() & 0o001 == 0 {
            for entry in fs::read_dir(from)? {
                let copy = ha_d.join(entry?.file_name());
                copy.metadata()
                    .map_or(Ok(()), |about| files::set_mode(&copy, about.mode() & 0o700))?;
            }
        }
    }
    let is_hb3 = files
        .root
        .file_name()
        .is_some_and(|n| plan.is_hb3(&n.to_string_lossy()));
    let from = match &plan.packages {
        Some(packages) if is_hb3 => Some(packages.join("etc/ha.d")),
        _ => samples(&plan.programs),
    };
    if let Some(from) = from {
        for part in ["resource.d", "rc.d", "harc", "shellfuncs"] {
            copy_missing(&from.join(part), &ha_d.join(part))?;
        }
    }
    fs::create_dir_all(&scripts)?;
    for (script, program) in OUR_SCRIPTS.iter().filter(|_| !is_hb3) {
        let program = plan.programs.join(program);
        if program.exists() && !scripts.join(script).exists() {
            symlink(program, scripts.join(script))?;
        }
    }
    let mut ha_cf = String::new();
    for line in contents.ha_cf.lines() {
        // Replace the site's serial device with the lab's virtual line.
        match words(line)[..] {
            ["witness" | "quorum" | "stop_within" | "watchdog", ..] if is_hb3 => ha_cf.push('\n'),
            ["serial", ..] => ha_cf.push_str(&format!("serial {}\n", files.serial().display())),
            ["watchdog", ..] if plan.has_watchdogs => ha_cf.push_str(&format!("watchdog {WATCHDOG}\n")),
            // Root is the only user in an unprivileged lab.
            [directive @ ("respawn" | "failfast"), _, ref command @ ..] if !process::is_root() => {
                ha_cf.push_str(&format!("{directive} root {}\n", command.join(" ")));
            }
            _ => {
                ha_cf.push_str(line);
                ha_cf.push('\n');
            }
        }
    }
    fs::write(ha_d.join("ha.cf"), ha_cf)?;
    fs::write(ha_d.join("haresources"), &contents.haresources)?;
    secret(&ha_d.join("authkeys"), &contents.authkeys)
}

/// Writes a file that only its owner may read.
pub fn secret(path: &Path, text: &str) -> io::Result<()> {
    if path.exists() {
        fs::remove_file(path)?;
    }
    let mut file = fs::OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    file.write_all(text.as_bytes())
}

/// Locates the supplied scripts: in the source tree if the programs were built there, and otherwise in /etc/ha.d.
fn samples(programs: &Path) -> Option<PathBuf> {
    let built = programs.ancestors().take(4).map(|dir| dir.join("ha.d"));
    let mut places = built.chain([PathBuf::from("/etc/ha.d")]);
    places.find(|dir| dir.join("shellfuncs").exists() || dir.join("resource.d").exists())
}

fn copy_all(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        copy_missing(&entry.path(), &to.join(entry.file_name()))?;
    }
    Ok(())
}

/// Copies a file or directory. Existing files are kept, and sockets, FIFOs and devices are skipped.
fn copy_missing(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        if to.symlink_metadata().is_err() {
            // No more readable than the original, and writable for the lab.
            let mode = from.metadata()?.mode() & 0o777 | 0o700;
            fs::DirBuilder::new().recursive(true).mode(mode).create(to)?;
        }
        copy_all(from, to)
    } else if from.is_file() && to.symlink_metadata().is_err() && !is_link_to_our_program(from) {
        let name = |e: io::Error| io::Error::other(format!("cannot copy {}: {e}", from.display()));
        fs::copy(from, to).map(|_| ()).map_err(name)
    } else {
        Ok(())
    }
}

/// The lab replaces such a link with one to its own programs. The daemon would treat a copy as the site's own script.
fn is_link_to_our_program(path: &Path) -> bool {
    fs::read_link(path).is_ok_and(|target| {
        let is_ours = |(script, program): &(&str, &str)| path.ends_with(script) && target.ends_with(program);
        OUR_SCRIPTS.iter().any(is_ours) && target.is_absolute() && target.with_file_name("hb_lab").exists()
    })
}

fn link_all(from: &Path, to: &Path) -> io::Result<()> {
    let Ok(entries) = fs::read_dir(from) else {
        return Ok(());
    };
    for entry in entries.flatten() {
        let at = to.join(entry.file_name());
        if at.symlink_metadata().is_err() {
            symlink(entry.path(), at)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_to_an_installed_program_is_not_copied() {
        let root = std::env::temp_dir().join(format!("hb_lab-links-{}", std::process::id()));
        let (programs, site, copy) = (root.join("programs"), root.join("site"), root.join("copy"));
        for (directory, name) in [
            (&programs, "IPaddr"),
            (&programs, "hb_lab"),
            (&root, "OCF"),
            (&site, "own"),
        ] {
            fs::create_dir_all(directory).unwrap();
            fs::write(directory.join(name), "").unwrap();
        }
        symlink(programs.join("IPaddr"), site.join("IPaddr2")).unwrap();
        symlink(root.join("OCF"), site.join("OCF")).unwrap();
        copy_all(&site, &copy).unwrap();
        let copied = ["IPaddr2", "OCF", "own"].map(|name| copy.join(name).exists());
        fs::remove_dir_all(root).unwrap();
        assert_eq!(copied, [false, true, true]);
    }
}
