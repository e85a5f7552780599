//! File locations. `HA_DIR`, `HA_VARLIB`, `HA_RUN` and `HA_LIBDIR` override the directories. This allows other
//! installation prefixes, and lets `hb_lab` run several nodes on one machine.
//!
//! # Owners and modes
//!
//! All files not listed here are owned by root and writable only by root. `tests/lab/strangers.rs` checks running nodes
//! against this table. `client` stands for the user that runs the client program. In a directory that other users can
//! write to, create files with `sys::files::put_note` and read them with `read_note`, which do not follow links.
//!
//! | Path | Owner | Mode | Written by | Read by |
//! |---|---|---|---|---|
//! | `/etc/ha.d/authkeys` | root:root | 600 | the administrator | master |
//! | `/run/heartbeat.lock` | root:root | 600 | master | master |
//! | `/run/heartbeat.renewal` | root:root | 600 | master | lrmd |
//! | `/run/heartbeat.held`, `/run/heartbeat.clients` | root:root | 600 | master | the next start |
//! | `/run/heartbeat.quorum` | root:root | 600 | core, through an inherited descriptor | master, the next core |
//! | `/run/heartbeat.haresources`, `/run/heartbeat.loaded`, `/run/heartbeat.failure` | root:root | 600 | master | commands run by root |
//! | `/run/heartbeat.scripts`, `/run/heartbeat.agents` | root:root | 700 | running scripts | the next master or lrmd |
//! | `/run/heartbeat/rsctmp` | root:root | 1755 | agents | agents |
//! | `/run/heartbeat/status` | root:haclient | 640 | master | `cl_status` |
//! | `/run/heartbeat/fifo`, `/var/lib/heartbeat/fifo` | root:root | 600 | commands run by root | core |
//! | `/run/heartbeat/register`, `/var/lib/heartbeat/register` | root:haclient | 620 | clients | core |
//! | `/run/heartbeat/api`, `/run/heartbeat/casual` | hacluster:haclient | 3730 | clients | not listable |
//! | `/run/heartbeat/api/*.req`, `/run/heartbeat/casual/*.req` | client:haclient | 640 | the client | core, through an ACL |
//! | `/run/heartbeat/api/*.rsp`, `/run/heartbeat/casual/*.rsp` | client:haclient | 620 | core, through an ACL | the client |
//! | `/run/heartbeat/dopd` | hacluster:haclient | 750 | dopd | `drbd-peer-outdater` |
//! | `/run/heartbeat/crm` | hacluster:haclient | 750 | crmd | crm tools |
//! | `/run/heartbeat/crm/register`, `/var/lib/heartbeat/crm/register` | hacluster:haclient | 620 | crm tools | crmd |
//! | `/run/heartbeat/crm/api`, `/run/heartbeat/crm/casual` | hacluster:haclient | 3730 | crm tools | not listable |
//! | `/run/heartbeat/crm/had_quorum`, `/run/heartbeat/crm/down_nodes` | hacluster:haclient | 644 | crmd | crmd |
//! | `/run/heartbeat/crm/agents` | hacluster:haclient | 644 | crmd | `heartbeat --inspect` |
//! | `/run/heartbeat/crm/lrm` | root:haclient | 750 | lrmd | crmd |
//! | `/run/heartbeat/crm/lrm/register` | root:haclient | 620 | crmd | lrmd |
//! | `/run/heartbeat/crm/lrm/api`, `/run/heartbeat/crm/lrm/casual` | hacluster:haclient | 3730 | crmd | not listable |
//! | `/run/heartbeat/crm/lrm/api/*.req` | client:haclient | 640 | crmd | lrmd |
//! | `/run/heartbeat/crm/lrm/api/*.rsp` | client:haclient | 620 | lrmd | crmd |
//! | `/var/lib/heartbeat/crm`, `/var/lib/heartbeat/pengine` | hacluster:haclient | 750 | crmd | crm tools |
//! | `/var/lib/heartbeat/crm/cib*` | hacluster:haclient | 600 | crmd | crmd |
//! | `/var/lib/heartbeat/pengine/*` | hacluster:haclient | 644 | crmd | `crm_simulate` |
//! | `/usr/lib/heartbeat/cl_status` | root:haclient | 2755 | the installer | any user, to view the status |

use std::env;
use std::path::{Path, PathBuf};

fn dir(variable: &str, default: &str) -> PathBuf {
    env::var_os(variable)
        .filter(|v| !v.is_empty())
        .map_or_else(|| PathBuf::from(default), PathBuf::from)
}

/// The configuration directory (ha.cf, haresources, authkeys, resource.d, rc.d). The default is `/etc/ha.d`.
pub fn config() -> PathBuf {
    dir("HA_DIR", "/etc/ha.d")
}

/// The directory for persistent state (hb_generation, hb_uuid, the CIB). The default is `/var/lib/heartbeat`.
pub fn state() -> PathBuf {
    dir("HA_VARLIB", "/var/lib/heartbeat")
}

/// The directory for runtime state (heartbeat.pid, heartbeat.held). The default is `/run`, as in heartbeat 3.0.6.
pub fn run() -> PathBuf {
    dir("HA_RUN", "/run")
}

/// The directory for daemons and helpers. The default is `/usr/lib/heartbeat`.
pub fn lib() -> PathBuf {
    dir("HA_LIBDIR", "/usr/lib/heartbeat")
}

/// The directory searched for resource scripts after `resource.d`. The default is `/etc/init.d`.
pub fn init_d() -> PathBuf {
    dir("HA_INITDIR", "/etc/init.d")
}

/// The directory of cluster-glue's external STONITH plugins. The default is `/usr/lib/stonith/plugins/external`.
pub fn stonith_plugins() -> PathBuf {
    dir("HA_STONITHDIR", "/usr/lib/stonith/plugins/external")
}

/// The directory of the fence-agents programs. The default is `/usr/sbin`.
pub fn fence_agents() -> PathBuf {
    dir("HA_FENCEDIR", "/usr/sbin")
}

pub fn ha_cf() -> PathBuf {
    config().join("ha.cf")
}

pub fn haresources() -> PathBuf {
    config().join("haresources")
}

/// The hb_monitor configuration file.
pub fn monitors() -> PathBuf {
    config().join("monitors")
}

pub fn authkeys() -> PathBuf {
    config().join("authkeys")
}

/// The key that this cluster shares with its witness.
pub fn witness_key() -> PathBuf {
    config().join("witness.key")
}

/// The keys of the clusters that hb_witness serves.
pub fn witness_d() -> PathBuf {
    config().join("witness.d")
}

pub fn resource_d() -> PathBuf {
    config().join("resource.d")
}

/// The FIFO directory. The default is `/run/heartbeat`, which is unaffected by a full or read-only `/var`. If
/// `HA_VARLIB` is set without `HA_RUN`, the state directory is used instead, so that a program with a private state
/// directory does not connect to the system's daemon.
pub fn fifos() -> PathBuf {
    let is_set = |variable| env::var_os(variable).is_some_and(|v| !v.is_empty());
    match is_set("HA_VARLIB") && !is_set("HA_RUN") {
        true => state(),
        false => run().join("heartbeat"),
    }
}

/// The command FIFO for scripts and tools, accessible only to root. Like the other FIFO paths here, this is the legacy
/// location; `ipc::place` derives the current one.
pub fn fifo() -> PathBuf {
    state().join("fifo")
}

/// The FIFO for client sign-on requests.
pub fn register() -> PathBuf {
    state().join("register")
}

/// The directory for the FIFO pairs of casual clients.
pub fn casual() -> PathBuf {
    state().join("casual")
}

/// The directory for the FIFO pairs of named clients.
pub fn api() -> PathBuf {
    state().join("api")
}

/// The file that the master locks while it renews the leases of the crm's addresses.
pub fn renewal_lock() -> PathBuf {
    run().join("heartbeat.renewal")
}

/// The crm state directory, which holds the CIB.
pub fn crm() -> PathBuf {
    state().join("crm")
}

/// The agents that this node may have to run, one on each line.
pub fn crm_agents() -> PathBuf {
    run().join("heartbeat/crm/agents")
}

/// An empty file that exists once the crm has had quorum, until this node leaves the cluster or heartbeat restarts.
pub fn crm_had_quorum() -> PathBuf {
    run().join("heartbeat/crm/had_quorum")
}

/// The nodes that the crm knows to be down, one per line. It lasts as long as [`crm_had_quorum`].
pub fn crm_down_nodes() -> PathBuf {
    run().join("heartbeat/crm/down_nodes")
}

/// The files that a crmd leaves for its replacement.
pub fn crm_memory() -> [PathBuf; 2] {
    [crm_had_quorum(), crm_down_nodes()]
}

/// The directory of saved policy engine inputs.
pub fn pengine() -> PathBuf {
    state().join("pengine")
}

/// The directory on which lrmd accepts clients.
pub fn lrm() -> PathBuf {
    crm().join("lrm")
}

/// Records of the running agents. Each agent writes its own, and a restarted lrmd reads them.
pub fn agents() -> PathBuf {
    run().join("heartbeat.agents")
}

pub fn generation() -> PathBuf {
    state().join("hb_generation")
}

/// The most recent log lines, for hb_report.
pub fn journal() -> PathBuf {
    state().join("hb_journal")
}

pub fn uuid() -> PathBuf {
    state().join("hb_uuid")
}

/// The known nodes, with their UUIDs, weights and sites.
pub fn hostcache() -> PathBuf {
    state().join("hostcache")
}

/// The last known incarnation of each peer.
pub fn peers() -> PathBuf {
    state().join("hb_peers")
}

/// The nodes removed by hb_delnode, which may not rejoin automatically.
pub fn delhostcache() -> PathBuf {
    state().join("delhostcache")
}

/// The leave marker: this node has shut down cleanly, and its peer may be running without the witness.
pub fn leave_marker() -> PathBuf {
    state().join("hb_left")
}

/// The quorum settings that are in force.
pub fn agreed_settings() -> PathBuf {
    state().join("hb_agreed")
}

/// The reason for a self-fencing that has not finished. Otherwise the file is empty while the watchdog is armed.
pub fn self_fenced() -> PathBuf {
    state().join("hb_self_fenced")
}

/// The groups for which this node has reset itself.
pub fn reset_for() -> PathBuf {
    state().join("hb_reset_for")
}

/// Locates one of our programs: next to this executable, as in a build directory, or else where it is installed.
pub fn command(name: &str) -> PathBuf {
    let own = env::current_exe().ok().and_then(|p| Some(p.parent()?.to_owned()));
    let usual = ["/usr/sbin", "/usr/bin", "/sbin", "/bin"].map(PathBuf::from);
    let mut places = own.into_iter().chain([lib()]).chain(usual).map(|dir| dir.join(name));
    places.find(|p| p.is_file()).unwrap_or_else(|| PathBuf::from(name))
}

/// The configuration that the running daemon has loaded, including the keys.
pub fn loaded_files() -> PathBuf {
    run().join("heartbeat.loaded")
}

/// Which nodes have DRBD data that others lack.
pub fn drbd_leads() -> PathBuf {
    state().join("hb_drbd")
}

/// Exists while the source of a resynchronization towards this node may have missed its end.
pub fn drbd_target(resource: &str) -> PathBuf {
    run().join(format!("heartbeat.target.{resource}"))
}

/// The standbys, pauses and split brains of the cluster.
pub fn marks() -> PathBuf {
    state().join("hb_marks")
}

/// The resources of the paused groups, and whether those were down.
pub fn pauses() -> PathBuf {
    state().join("hb_paused")
}

/// The checks that hb_monitor has accepted, and those that have yet to pass.
pub fn checks() -> PathBuf {
    state().join("hb_checks")
}

/// The state of the quorum lease, for the next core or master.
pub fn quorum_lease() -> PathBuf {
    run().join("heartbeat.quorum")
}

pub fn pid_file() -> PathBuf {
    run().join("heartbeat.pid")
}

/// The last status published by the daemon, as JSON. `cl_status` reads it if the daemon does not respond.
pub fn status() -> PathBuf {
    run().join("heartbeat/status")
}

/// The endpoint on which dopd accepts drbd-peer-outdater: `/run/heartbeat/dopd/outdater`, as in heartbeat 3.0.6.
pub fn outdater() -> PathBuf {
    run().join("heartbeat/dopd/outdater")
}

/// The groups that this node holds. A start after all processes were killed reads this file.
pub fn held() -> PathBuf {
    run().join("heartbeat.held")
}

/// A copy of the haresources that the running daemon has loaded.
pub fn loaded_haresources() -> PathBuf {
    run().join("heartbeat.haresources")
}

/// Records of the running scripts. Each script writes its own, and the next master reads them.
pub fn scripts() -> PathBuf {
    run().join("heartbeat.scripts")
}

/// The directories that the site's own scripts have mounted.
pub fn own_mounts() -> PathBuf {
    run().join("heartbeat.mounts")
}

/// The respawn programs and their PIDs, for the same purpose as [`held`].
pub fn respawned() -> PathBuf {
    run().join("heartbeat.clients")
}

/// Identifies a script in [`resource_d`] that hb_lab has replaced.
pub const LAB_STUB: &str = "# hb_lab stub";

/// Resolves the program in a `respawn` line. Existing configurations refer to heartbeat's own programs by various
/// distribution-specific paths, so those are mapped to this installation's copy if it exists.
pub fn program(written: &Path) -> PathBuf {
    let Some(name) = packaged(written) else {
        return written.to_owned();
    };
    let ours = lib().join(name);
    if ours.is_file() { ours } else { written.to_owned() }
}

/// Returns the program name if `written` is in one of the directories where distributions install heartbeat.
pub fn packaged(written: &Path) -> Option<&str> {
    let parts: Vec<&str> = written.iter().filter_map(|p| p.to_str()).collect();
    match parts[..] {
        ["/", "usr", "lib" | "lib64" | "libexec", "heartbeat", name]
        | ["/", "usr", "local", "lib" | "lib64" | "libexec", "heartbeat", name]
        | ["/", "usr", "lib", _, "heartbeat", name] => Some(name),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_of_old_files_are_known_by_their_directories() {
        #[rustfmt::skip]
        let table = [
            ("/usr/lib/heartbeat/ipfail",                  Some("ipfail")),
            ("/usr/lib64/heartbeat/ipfail",                Some("ipfail")),
            ("/usr/libexec/heartbeat/dopd",                Some("dopd")),
            ("/usr/lib/x86_64-linux-gnu/heartbeat/ipfail", Some("ipfail")),
            ("/usr/local/lib/heartbeat/ipfail",            Some("ipfail")),
            ("/usr/lib/heartbeat/plugins/x",               None),
            ("/opt/heartbeat/ipfail",                      None),
            ("/usr/lib/heartbeat",                         None),
        ];
        for (path, name) in table {
            assert_eq!(packaged(Path::new(path)), name, "{path}");
        }
    }
}
