//! Debian's own plugins and fence agents, with ha.cf and with the crm. Only the last hop is replaced: ipmitool, virsh,
//! ssh and sg_persist. These note which machine was switched. sbd is the real program on a loop device, without its watcher.

use crate::cluster::{Cluster, Setup, skipped};
use crate::crm::{Crm, THREE};
use std::path::{Path, PathBuf};
use std::process::Command;

/// The management board of nodeN is at 10.77.0.20N.
const IPMITOOL: &str = r#"#!/bin/sh
all=$*
while [ "$1" != -H ]; do shift; done
machine=node${2#10.77.0.20}
case $all in
*'-P secret '* | *'-f /etc/ipmi-password '*) ;;
*) echo 'Unable to establish IPMI session'; exit 1 ;;
esac
case $all in
*'power status') if [ -e @DIR@/$machine.off ]; then echo 'Chassis Power is off'; else echo 'Chassis Power is on'; fi ;;
*'power reset') echo $machine >>@DIR@/switched ;;
*'power off') echo $machine >>@DIR@/switched; touch @DIR@/$machine.off ;;
*'power on') rm -f @DIR@/$machine.off ;;
esac
"#;

/// nodeN is the guest vmN.
const VIRSH: &str = r#"#!/bin/sh
[ "$1" != -c ] || shift 2
machine=node${2#vm}
case $1:$2 in
list:*) printf ' Id Name State\n-----\n 1 vm1 running\n 2 vm2 running\n 3 vm3 running\n' ;;
version:) ;;
domstate:vm[123]) if [ -e @DIR@/$machine.off ]; then echo 'shut off'; else echo running; fi ;;
destroy:vm[123]) echo $machine >>@DIR@/switched; touch @DIR@/$machine.off ;;
start:vm[123]) rm -f @DIR@/$machine.off ;;
*) echo "error: failed to get domain '$2'"; exit 1 ;;
esac
"#;

/// A disk with SCSI reservations. Each line of `keys` is a key and the node that registered it.
const SG_PERSIST: &str = r#"#!/bin/sh
touch @DIR@/keys
set -- $(echo "$*" | sed 's/^-n //; s/-T 5//')
case $1$2 in
-o-I) echo "$4 $(uname -n)" >>@DIR@/keys ;;
-o-R) echo "$4" >@DIR@/holder ;;
-o-A) sed -n "s/^$6 //p" @DIR@/keys >>@DIR@/switched; sed -i "/^$6 /d" @DIR@/keys; echo "$4" >@DIR@/holder ;;
-i-k) sed 's/^/    0x/; s/ node.*//' @DIR@/keys ;;
-i-r) [ ! -e @DIR@/holder ] || sed 's/^/    Key=0x/' @DIR@/holder ;;
esac
"#;

const SSH: &str = "#!/bin/sh\nprintf 'password: '\nread -r _\nPS1='[EXPECT]# ' exec sh -i\n";

/// A type, and the parameters of its devices. `@N@` makes one device for each node, and `@HOSTS@` is the mode's host
/// list.
type Device = (&'static str, &'static str);

const IPMI: Device = (
    "external/ipmi",
    "hostname=node@N@ ipaddr=10.77.0.20@N@ userid=root passwd=/etc/ipmi-password passwd_method=file interface=lan",
);
const LIBVIRT: Device = (
    "external/libvirt",
    "hostlist=node1:vm1,node2:vm2,node3:vm3 hypervisor_uri=test:///default",
);
const IPMILAN: Device = (
    "fence_ipmilan",
    "ip=10.77.0.20@N@ username=root password=secret ipmitool_path=@DIR@/ipmitool power_wait=0 @HOSTS@=node@N@",
);
const FENCE_VIRSH: Device = (
    "fence_virsh",
    "ip=10.77.0.200 username=root password=secret ssh_path=@DIR@/ssh port=vm@N@ @HOSTS@=node@N@",
);
const SBD: Device = ("fence_sbd", "devices=@DISK@ sbd_path=@SBD@ @HOSTS@=node1,node2,node3");
const SCSI: Device = (
    "fence_scsi",
    "devices=@DISK@ sg_persist_path=@DIR@/sg_persist sg_turs_path=/bin/true @HOSTS@=node1,node2,node3",
);

fn packages() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("target/agents")
}

fn are_installed() -> bool {
    let needed = [
        packages().join("usr/sbin/sbd"),
        "/usr/lib/stonith/plugins/external/ipmi".into(),
    ];
    let found = needed.iter().all(|file| file.exists()) && ha::sys::process::is_root();
    if !found {
        skipped("real fence devices: they need root, cluster-glue and tests/agents/packages");
    }
    found
}

fn output(script: &str) -> String {
    let done = Command::new("sh").args(["-ec", script]).output().expect("sh runs");
    assert!(done.status.success(), "{script}: {done:?}");
    String::from_utf8_lossy(&done.stdout).trim().to_owned()
}

/// The machine room: the stand-ins, their log, and the disk for sbd.
struct Room {
    directory: PathBuf,
    disk: Option<String>,
}

impl Room {
    fn new(c: &Cluster, with_disk: bool) -> Self {
        let directory = c.lab.plan.directory.join("room");
        let (dir, packages) = (directory.display().to_string(), packages().display().to_string());
        std::fs::create_dir(&directory).expect("a directory");
        for (name, text) in [
            ("ipmitool", IPMITOOL),
            ("virsh", VIRSH),
            ("ssh", SSH),
            ("sg_persist", SG_PERSIST),
        ] {
            std::fs::write(directory.join(name), text.replace("@DIR@", &dir)).expect("written");
        }
        output(&format!("chmod 755 {dir}/*"));
        for node in c.lab.plan.cluster() {
            std::fs::create_dir_all(c.lab.files(node).root.join("stonith")).expect("a directory");
            for (kind, _) in [IPMI, LIBVIRT, IPMILAN, FENCE_VIRSH, SBD, SCSI] {
                let (name, real) = match kind.strip_prefix("external/") {
                    Some(name) => (name, format!("/usr/lib/stonith/plugins/{kind}")),
                    None => (kind, format!("{packages}/usr/sbin/{kind}")),
                };
                let text =
                    format!("#!/bin/sh\nPATH={dir}:$PATH PYTHONPATH={packages}/usr/share/fence exec {real} \"$@\"\n");
                c.lab.script(node, &format!("stonith/{name}"), &text).expect("a script");
            }
        }
        let disk = with_disk.then(|| output(&format!("truncate -s 2M {dir}/disk; losetup -f --show {dir}/disk")));
        let room = Self { directory, disk };
        if with_disk {
            output(
                &room
                    .fill("@SBD@ -d @DISK@ -1 1 -4 2 create; for n in 1 2 3; do @SBD@ -d @DISK@ allocate node$n; done"),
            );
        }
        room
    }

    fn fill(&self, text: &str) -> String {
        text.replace("@DIR@", &self.directory.display().to_string())
            .replace("@SBD@", &packages().join("usr/sbin/sbd").display().to_string())
            .replace("@DISK@", self.disk.as_deref().unwrap_or(""))
    }

    /// The parameters of each device.
    fn devices(&self, parameters: &str, hosts: &str) -> Vec<String> {
        let text = self.fill(parameters).replace("@HOSTS@", hosts);
        let count = if text.contains("@N@") { 3 } else { 1 };
        (1..=count).map(|n| text.replace("@N@", &n.to_string())).collect()
    }

    /// The machines that were switched since the last call.
    fn take_switched(&self) -> Vec<String> {
        let mut text = output(&self.fill("cat @DIR@/switched 2>/dev/null || true; rm -f @DIR@/switched"));
        if self.disk.is_some() {
            text += &output(&self.fill("@SBD@ -d @DISK@ list | awk '$3 != \"clear\" { print $2 }'"));
        }
        let mut machines: Vec<String> = text.lines().map(str::to_owned).collect();
        machines.dedup();
        machines
    }
}

impl Drop for Room {
    fn drop(&mut self) {
        if let Some(disk) = &self.disk {
            let _ = Command::new("losetup").args(["-d", disk]).status();
        }
    }
}

fn with_ha_cf(test: &str, (kind, parameters): Device) {
    let setup = Setup {
        nodes: THREE.to_vec(),
        more: "# devices\n".into(),
        ..Setup::haresources("node2 10.77.0.100\n")
    };
    let Some(c) = are_installed().then(|| setup.make(test)).flatten() else {
        return;
    };
    let room = Room::new(&c, kind == SBD.0);
    let line = |parameters: String| format!("stonith_host node1 {kind} {parameters}\n");
    c.change_ha_cf(
        "# devices\n",
        &room
            .devices(parameters, "hosts")
            .into_iter()
            .map(line)
            .collect::<String>(),
    );
    THREE.iter().for_each(|node| c.start(node));
    c.all_active(&THREE);
    c.stable(&THREE);
    c.lab.power_off("node2").expect("off");
    c.wait("node1 has the group", || c.owners("node1", "10.77.0.100") == ["node1"]);
    assert_eq!(room.take_switched(), ["node2"], "{}", c.lab.logs());
}

#[test]
fn ha_cf_resets_the_lost_node_with_the_plugins_of_cluster_glue() {
    with_ha_cf("real-ipmi", IPMI);
    with_ha_cf("real-libvirt", LIBVIRT);
}

#[test]
fn ha_cf_resets_the_lost_node_with_fence_agents() {
    with_ha_cf("real-ipmilan", IPMILAN);
    with_ha_cf("real-virsh", FENCE_VIRSH);
    with_ha_cf("real-sbd", SBD);
}

/// Fences node2 with each kind of device in turn, and returns the machines that each has switched.
fn with_the_crm(test: &str, kinds: &[Device]) -> Option<Vec<Vec<String>>> {
    let crm = are_installed().then(|| Crm::started(test, &THREE)).flatten()?;
    let room = Room::new(&crm.c, kinds.iter().any(|(kind, _)| *kind == SBD.0));
    // A node can join before its crmd has reached lrmd, which runs the devices.
    THREE.iter().for_each(|node| crm.c.wait_log(node, "connected to lrmd"));
    crm.c.stop("node2");
    crm.wait_partition(&["node1", "node3"], true);
    // A device need not be started to be used, and its monitor would only cost time.
    crm.property("node1", "stop-all-resources", "true");
    let fence = |(kind, parameters): &Device| {
        let devices = room.devices(parameters, "pcmk_host_list");
        for (i, parameters) in devices.iter().enumerate() {
            let configure = format!("crm -F configure primitive st{i} stonith:{kind} params {parameters}");
            crm.c.shell("node1", &configure).good(&configure);
        }
        let said = crm.c.run("node1", &["stonith_admin", "--reboot", "node2"]);
        let switched = room.take_switched();
        if switched.is_empty() {
            println!("{kind} has switched nothing: {said:?}\n{}", crm.logs());
        }
        assert_eq!(
            said.code == Some(0),
            !switched.is_empty(),
            "{kind}: {said:?}\n{}",
            crm.logs()
        );
        (0..devices.len()).for_each(|i| crm.delete("node1", "resources", &format!("<primitive id='st{i}'/>")));
        switched
    };
    Some(kinds.iter().map(fence).collect())
}

#[test]
fn the_crm_resets_the_named_node_with_every_kind_of_device() {
    let listed = (
        "fence_virsh",
        "ip=10.77.0.200 username=root password=secret ssh_path=@DIR@/ssh pcmk_host_map=node2:vm2 pcmk_host_check=dynamic-list",
    );
    let sbd_listed = ("fence_sbd", "devices=@DISK@ sbd_path=@SBD@");
    for (test, kinds) in [
        ("real-crm", &[IPMI, LIBVIRT, IPMILAN, FENCE_VIRSH, listed][..]),
        ("real-crm-sbd", &[sbd_listed]),
    ] {
        let Some(switched) = with_the_crm(test, kinds) else {
            return;
        };
        assert_eq!(switched, vec![["node2"]; kinds.len()]);
    }
}

#[test]
fn the_crm_does_not_guess_which_machine_a_board_belongs_to() {
    let unnamed = (
        "fence_ipmilan",
        "ip=10.77.0.201 username=root password=secret ipmitool_path=@DIR@/ipmitool",
    );
    if let Some(switched) = with_the_crm("real-crm-unnamed", &[unnamed]) {
        assert_eq!(switched, [[""; 0]]);
    }
}

#[test]
fn with_a_delay_the_owner_wins_against_an_idle_standby() {
    let setup = Setup {
        more: "# devices\n".into(),
        nodes: vec!["node1", "node2"],
        ..Setup::haresources("node1 10.77.0.100\n")
    };
    let Some(c) = are_installed().then(|| setup.make("real-delay")).flatten() else {
        return;
    };
    let room = Room::new(&c, false);
    let devices = room.devices(IPMILAN.1, "hosts");
    let lines = format!(
        "stonith_host node2 fence_ipmilan {} delay=20\nstonith_host node1 fence_ipmilan {}\n",
        devices[0], devices[1]
    );
    c.change_ha_cf("# devices\n", &lines);
    setup.nodes.iter().for_each(|node| c.start(node));
    c.all_active(&setup.nodes);
    c.stable(&setup.nodes);
    c.lab.cut("node1", "node2").expect("cut");
    c.wait_log("node1", "node node2 now reset");
    assert_eq!(room.take_switched(), ["node2"]);
}

#[test]
fn fence_scsi_removes_the_key_of_the_lost_node_and_explains_its_errors() {
    let Some(crm) = are_installed().then(|| Crm::started("scsi", &THREE)).flatten() else {
        return;
    };
    let (c, room) = (&crm.c, Room::new(&crm.c, true));
    let parameters = room.devices(SCSI.1, "pcmk_host_list").concat();
    let configure = |parameters: &str| {
        let device = format!("primitive disk stonith:fence_scsi params {parameters} meta provides=unfencing");
        let load = format!("printf '%s\\n' '{device}' 'property stonith-enabled=true' | crm configure load update -");
        c.shell("node1", &load).good("crm");
    };
    configure(&format!("{parameters} corosync_cmap_path=/bin/true"));
    c.wait_log("node1", "Please use '-h' for usage");
    c.wait("the reason is shown", || {
        let status = c.shell("node1", "crm_mon -1").out;
        status.contains("cannot get cluster name")
    });
    configure(&parameters);
    let registered = || output(&room.fill("cut -d ' ' -f 2 @DIR@/keys | sort | xargs"));
    c.wait("all nodes are unfenced", || registered() == "node1 node2 node3");
    crm.wait_idle("node1");
    c.lab.power_off("node3").expect("the lab");
    c.wait("node3 is fenced", || registered() == "node1 node2");
    assert_eq!(room.take_switched(), ["node3"]);
}
