//! FRR's vrrpd as a peer. It was written independently of keepalived, and always uses a virtual MAC address.

use crate::pair::{KINDS, Kind, NODES, Pair, Program, libraries};
use crate::wait::in_parallel;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the shell commands that make FRR usable from the directory `packages`, and set `$frr` to its programs.
fn environment(packages: &Path) -> String {
    let libraries = libraries(packages);
    let own = libraries.replace(':', "/frr:") + "/frr";
    format!(
        "export LD_LIBRARY_PATH={libraries}:{own}; frr={}/usr/lib/frr",
        packages.display()
    )
}

/// Returns where Debian's packages are unpacked, if they can be downloaded and run here.
fn frr() -> Result<PathBuf, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let said = Command::new(root.join("tests/interop/frr"))
        .output()
        .map_err(|e| e.to_string())?;
    let packages = root.join("target/frr/root");
    let version = Command::new("sh")
        .args(["-c", &format!("{}; $frr/vrrpd --version", environment(&packages))])
        .output();
    match version.map_err(|e| e.to_string())? {
        output if output.status.success() => Ok(packages),
        output => Err(String::from_utf8_lossy(&[said.stderr, output.stderr].concat()).into_owned()),
    }
}

/// FRR has priority 100 on the second node. hb_vrrp first has a lower priority, then a higher one, and then stops.
fn story(packages: &Path, kind: Kind, version: u8) {
    let Some(pair) = Pair::up(&format!("frr-{}-{version}", kind.name), [Program::Ours; 2]) else {
        return;
    };
    let address = kind.address();
    let (family, mac, mode) = if address.contains(':') {
        ("ipv6", 2, "random")
    } else {
        ("ip", 1, "none")
    };
    let configuration = format!("interface eth0\n vrrp 51 version {version}\n vrrp 51 {family} {address}\n");
    pair.lab
        .write(NODES[1], "ha.d/vrrpd.conf", &configuration)
        .expect("a file");
    // FRR writes to /var/tmp, where the packages may be too.
    let (packages, environment) = (packages.display(), environment(Path::new("/run/frr/root")));
    let script = format!(
        "exec 2>>/var/log/frr.log; set -e
        mkdir -p /run/frr/root; mount --bind {packages} /run/frr/root; mount -t tmpfs tmp /var/tmp
        {environment}
        ip link add frr link eth0 address 00:00:5e:00:0{mac}:33 type macvlan mode bridge
        ip link set frr addrgenmode {mode}; ip address add {address} dev frr; ip link set frr up
        cd /run/frr; (cat /etc/group; echo frrvty:x:499:root) >group; mount --bind group /etc/group
        options='-u root -g root -P 0 -z /run/frr/zserv --vty_socket /run/frr --log file:/var/log/frr.log'
        $frr/zebra -d $options -i zebra.pid -f /dev/null
        exec $frr/vrrpd $options -i vrrpd.pid -f /etc/ha.d/vrrpd.conf"
    );
    let _frr = pair
        .lab
        .spawn(NODES[1], &["unshare", "--mount", "sh", "-c", &script])
        .expect("hb_lab runs");
    // A backup keeps the address, but takes its interface out of service.
    let is_master = || pair.shell(1, "ip link show frr").contains("LOWER_UP");
    let file = |priority| kind.file(0, &format!("version {version}\npriority {priority}"));
    let _ours = pair.start(0, &file(50));
    pair.wait("hb_vrrp follows FRR", || {
        pair.shell(0, "cl_status status").contains("the master is") && is_master() && !pair.has(0, address)
    });
    pair.lab
        .write(NODES[0], "ha.d/keepalived.conf", &file(150))
        .expect("a file");
    pair.signal(0, "HUP");
    pair.wait("FRR follows hb_vrrp", || pair.has(0, address) && !is_master());
    pair.signal(0, "TERM");
    pair.wait("FRR takes over", || is_master() && !pair.has(0, address));
}

#[test]
fn the_address_moves_between_ours_and_frr() {
    let packages = match frr() {
        Ok(packages) if ha::sys::process::is_root() => packages,
        Ok(_) => return println!("SKIPPED: VRRP with FRR: it needs root"),
        Err(why) => return println!("SKIPPED: VRRP with FRR: {why}"),
    };
    in_parallel([(KINDS[2], 2), (KINDS[7], 3), (KINDS[3], 3)], |(kind, version)| {
        story(&packages, kind, version)
    });
}
