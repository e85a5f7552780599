//! A node with a simulated DRBD. The programs under test run in a mount namespace in which /proc/drbd, /sys/block and
//! the system directories contain only what the test has put there.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

const ENTER: &str = r#"set -e
mount --rbind /proc "$NODE/real"
mount --bind "$NODE/block" /sys/block
mount --bind "$NODE/tools" /usr/local/sbin
for hidden in /usr/sbin /sbin; do mount --bind "$NODE/empty" $hidden; done
mount --bind "$NODE/proc" /proc
exec "$@""#;

/// Every tool begins with this. It runs the fault in `always.TOOL` or `once.TOOL` instead of its own code.
const FAULTS: &str = r#"#!/bin/sh
cd "${0%/*}" && cd "$(cat node)" || exit 99
tool=${0##*/}
[ ! -e "always.$tool" ] || . "./always.$tool"
if [ -e "once.$tool" ]; then mv "once.$tool" spent; . ./spent; fi
read -r role <role
become() {
	echo "$1" >role
	grep -qs '^version: 8' proc/drbd || return 0
	echo 'version: 8.4.11 (api:1/proto:86-101)' >proc/drbd
	[ "$1" = down ] || echo " 0: cs:Connected ro:$1/Secondary ds:UpToDate/UpToDate C r-----" >>proc/drbd
}
"#;
const DRBDSETUP: &str = r#"case $1 in
events2) [ "$role" = down ] || sed "s/ROLE/$role/" listing; echo 'exists -' ;;
down) become down ;;
esac
"#;
const DRBDADM: &str = r#"[ -e conf ] || { echo 'no resources defined!' >&2; exit 1; }
case $1/$role in
sh-resources/*) echo r0 ;;
sh-dev/*) echo /dev/drbd0 ;;
sh-minor/*) echo 0 ;;
dump-xml/*) echo '<volume vnr="0">' ;;
adjust/down) become Secondary ;;
adjust/*) ;;
down/*) become down ;;
*/down) exit 10 ;;
role/*) echo "$role" ;;
primary/*) become Primary ;;
secondary/*) become Secondary ;;
esac
"#;

/// The local disk of a volume, and the state of a peer's, as fields of `drbdsetup events2`.
pub const DISK: &str = "disk:UpToDate client:no quorum:yes";
pub const PEER: &str = "peer-disk:UpToDate peer-client:no";

/// Writes a DRBD 9 listing in the format of drbd-utils. Each volume has a local disk and one disk for each peer.
pub fn listing(resource: &str, volumes: &[(&str, &[&str])]) -> String {
    let mut text = format!("exists resource name:r0 role:ROLE {resource}\n");
    for (volume, (disk, peers)) in volumes.iter().enumerate() {
        text += &format!("exists device name:r0 volume:{volume} minor:{volume} {disk}\n");
        for (id, peer) in peers.iter().enumerate() {
            let (connection, replication) = match peer.contains("DUnknown") {
                true => ("Connecting role:Unknown", "Off"),
                false => ("Connected role:Secondary", "Established"),
            };
            let name = format!("name:r0 peer-node-id:{id} conn-name:peer{id}");
            if volume == 0 {
                text += &format!("exists connection {name} connection:{connection}\n");
            }
            text += &format!("exists peer-device {name} volume:{volume} replication:{replication} {peer}\n");
        }
    }
    text
}

#[derive(Debug)]
pub struct Said {
    /// `None` if the program was killed at its timeout.
    pub code: Option<i32>,
    pub text: String,
}

pub struct Node(PathBuf);

pub fn can_run() -> bool {
    let tried = Command::new("unshare")
        .args(["-rmpf", "mount", "--bind", "/proc", "/proc"])
        .output();
    let can = tried.is_ok_and(|o| o.status.success());
    if !can {
        eprintln!("SKIPPED: the simulated DRBD needs user, mount and PID namespaces");
    }
    can
}

impl Node {
    /// Creates a node with DRBD 8 or 9, on which r0 is `Primary`, `Secondary` or `down`.
    pub fn new(version: u32, role: &str) -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("drbd-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let node = Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name));
        for dir in ["real", "proc", "block", "tools", "empty"] {
            fs::create_dir_all(node.0.join(dir)).unwrap();
        }
        for name in ["self", "uptime"] {
            symlink(node.0.join("real").join(name), node.0.join("proc").join(name)).unwrap();
        }
        let drbdctl = format!("exec '{}' \"$@\"\n", env!("CARGO_BIN_EXE_drbdctl"));
        for (tool, code) in [
            ("drbdsetup", DRBDSETUP),
            ("drbdadm", DRBDADM),
            ("drbdctl", &drbdctl),
            ("crm_master", "echo \"$*\" >score\n"),
        ] {
            // A child process writes the script. Another thread's fork could inherit our descriptor and cause ETXTBSY.
            let path = node.0.join("tools").join(tool);
            let write = [
                "-c",
                "printf %s \"$1\" >\"$0\"",
                path.to_str().unwrap(),
                &format!("{FAULTS}{code}"),
            ];
            assert!(Command::new("sh").args(write).status().unwrap().success());
            fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        node.write("tools/node", node.0.to_str().unwrap());
        node.write("conf", "");
        node.write("score", "");
        node.write("role", &format!("{role}\n"));
        node.write("listing", &listing("suspended:no", &[(DISK, &[PEER])]));
        let mut proc = format!("version: {version}.4.11 (api:1/proto:86-101)\n");
        if role != "down" {
            node.write("block/drbd0", "");
            if version == 8 {
                proc += &format!(" 0: cs:Connected ro:{role}/Secondary ds:UpToDate/UpToDate C r-----\n");
            }
        }
        node.write("proc/drbd", &proc);
        node
    }

    pub fn write(&self, name: &str, text: &str) {
        fs::write(self.0.join(name), text).unwrap();
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.join(name)).unwrap().trim().to_owned()
    }

    pub fn remove(&self, name: &str) {
        fs::remove_file(self.0.join(name)).unwrap();
    }

    /// Runs `[NAME=VALUE...] PROGRAM ARGUMENTS...` with a timeout. Like a resource manager, kills what outlasts it.
    pub fn run(&self, seconds: u32, line: &str) -> Said {
        self.run_until(seconds + 3, seconds, line)
    }

    /// Gives the program a timeout of `seconds`, but kills it only after `kill_after` seconds.
    pub fn run_until(&self, kill_after: u32, seconds: u32, line: &str) -> Said {
        let words = line.split(' ').map(|word| match word {
            "agent" => concat!(env!("CARGO_MANIFEST_DIR"), "/ha.d/ocf/drbd"),
            "drbddisk" => env!("CARGO_BIN_EXE_drbddisk"),
            "drbdctl" => env!("CARGO_BIN_EXE_drbdctl"),
            word => word,
        });
        // The agent has to derive HA_TIMEOUT_MS, as it does under Pacemaker.
        let timeout = match line.contains("agent ") {
            true => "OCF_RESKEY_CRM_meta_timeout",
            false => "HA_TIMEOUT_MS",
        };
        let output = Command::new("timeout")
            .args(["-s", "KILL", &kill_after.to_string()])
            .args(["unshare", "-rmpf", "--kill-child", "sh", "-c", ENTER, "sh", "env"])
            .args(words)
            .env_clear()
            .env("PATH", "/usr/local/sbin:/usr/bin:/bin")
            .env("NODE", &self.0)
            .env(timeout, (seconds * 1000).to_string())
            .env("HA_LIBDIR", "/usr/local/sbin")
            .env("HA_SBIN_DIR", "/usr/local/sbin")
            .env("OCF_RESKEY_drbd_resource", "r0")
            .env("OCF_RESKEY_wfc_timeout", "0")
            .env("OCF_RESKEY_CRM_meta_interval", "10000")
            .output()
            .unwrap();
        Said {
            code: output.status.code().filter(|code| *code != 137),
            text: String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        }
    }

    /// Runs a command that must exit with `code`, and returns its output.
    #[track_caller]
    pub fn expect(&self, line: &str, code: i32) -> String {
        let said = self.run(60, line);
        assert_eq!(said.code, Some(code), "{line}: {}\n{}", said.text, self.read("listing"));
        said.text
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
