//! hb_setup over real ssh. tests/units/first_day.rs covers systemd, sudo and the witness, and tests/guests/database DRBD.

use crate::cluster::{Cluster, Setup, VIP};
use crate::crm::{THREE, TWO};
use crate::scripts::disks::Disk;
use crate::ssh::{self, admin, assert_fails, files};

const COMMAND: &str = "hb_setup node1 node2 --vip 10.77.0.100 --service web";

/// Two hosts on two networks, with a service but no configuration.
fn fresh(name: &str) -> Option<Cluster> {
    fresh_hosts(name, &TWO)
}

fn fresh_hosts(name: &str, hosts: &[&'static str]) -> Option<Cluster> {
    let (nodes, media) = (hosts.to_vec(), "bcast eth0\nbcast eth1\n".into());
    let setup = Setup {
        nodes,
        media,
        ..Setup::haresources(&format!("node1 {VIP}\n"))
    };
    let c = ssh::serve(setup.make(&format!("setup-{name}"))?, hosts)?;
    c.recorder("web");
    for node in TWO {
        c.shell(node, "cd $HA_DIR && rm -f ha.cf haresources authkeys monitors")
            .good("rm");
    }
    Some(c)
}

#[test]
fn one_command_makes_a_cluster_and_a_second_run_changes_nothing() {
    let Some(c) = fresh("pair") else { return };
    TWO.iter()
        .for_each(|node| drop(c.shell(node, "$HA_DIR/resource.d/web start").good("a running service")));
    let plan = admin(&c, "node1", &format!("{COMMAND} --dry-run")).good("the dry run");
    for text in [
        "+ ucast 10.77.0.2",
        "+ ucast 10.77.1.2",
        "node2: stop web",
        "Nothing prevents split brain",
    ] {
        assert!(plan.contains(text), "{text}: {plan}");
    }
    assert_eq!(TWO.map(|node| files(&c, node)), ["", ""]);
    let output = admin(&c, "node1", COMMAND).good("hb_setup");
    assert!(
        output.contains("ALL IS WELL") && output.contains("split-brain protection: none"),
        "{output}"
    );
    c.shell("node2", "ping -c 1 10.77.0.100").good("the address");
    assert_eq!(
        TWO.map(|node| c.calls(node).join(",")),
        ["web start", "web start,web stop"]
    );
    let written = files(&c, "node1");
    assert!(
        written.contains("authkeys 600") && written.contains("1 xchacha20 "),
        "{written}"
    );

    admin(&c, "node2", &format!("{COMMAND} --test")).good("the second run");
    assert_eq!(c.calls("node1"), ["web start", "web stop", "web start"]);
    let other = COMMAND.replace(".100", ".101");
    assert_fails(
        admin(&c, "node1", &other),
        1,
        &["node2 already has a different haresources"],
    );
    assert_eq!(TWO.map(|node| files(&c, node)), [written.clone(), written]);
    admin(&c, "node1", &format!("{other} --force")).good("--force");
    c.shell("node2", "ping -c 1 10.77.0.101").good("the new address");

    // The start fails while the other node has the disk.
    let mounted = c.lab.files("node2").run().join("disk.started");
    c.recorder_in(
        "ha.d/resource.d",
        "disk",
        &format!("[ $verb != start -o ! -e {} ] || exit 1", mounted.display()),
    );
    c.shell("node2", "$HA_DIR/resource.d/disk sdb start").good("mounted");
    admin(&c, "node1", &format!("{other} --service disk::sdb --force")).good("another service");
    assert_eq!(
        TWO.map(|node| c.calls(node).pop().unwrap()),
        ["disk sdb start", "disk sdb stop"]
    );
}

#[test]
fn a_site_that_cannot_work_is_refused_before_anything_is_written() {
    let Some(c) = fresh("refusals") else { return };
    for (old, new, code, why) in [
        ("0.100", "0.2", 1, "answers for 10.77.0.2"),
        ("77.0.100", "99.0.1", 1, "not in any of its networks"),
        ("0.100", "0.255", 1, "cannot be assigned"),
        ("web", "wbe", 1, "node2: wbe: no such script"),
        ("web", "'web;touch /run/code'", 1, "invalid resource"),
        ("node2", "'node2;touch /run/code'", 3, "invalid host name"),
        (" --vip 10.77.0.100", "", 1, "--vip"),
    ] {
        assert_fails(admin(&c, "node1", &COMMAND.replace(old, new)), code, &[why]);
    }
    let block = |link| {
        c.shell(
            "node2",
            &format!("iptables -A INPUT -i {link} -p udp --dport 694 -j DROP"),
        )
        .good("iptables")
    };
    block("eth1");
    let plan = admin(&c, "node1", &format!("{COMMAND} -n")).good("one link is left");
    assert!(
        plan.contains("do not arrive on eth1") && !plan.contains("ucast 10.77.1."),
        "{plan}"
    );
    block("eth0");
    assert_fails(admin(&c, "node1", COMMAND), 1, &["open UDP port 694"]);
    assert_eq!(TWO.map(|node| files(&c, node)), ["", ""]);
}

#[test]
fn on_a_terminal_it_asks_for_what_is_missing() {
    let Some(c) = fresh("terminal") else { return };
    let said = admin(
        &c,
        "node1",
        r"printf 'node2 node1\n10.77.0.100\nweb\n\nn\n' | script -qec hb_setup /dev/null",
    )
    .out;
    assert!(
        said.contains("+ node2 10.77.0.100 web") && said.contains("nothing was changed"),
        "{said}"
    );
    assert_eq!(files(&c, "node2"), "");
}

#[test]
fn a_disk_or_a_directory_with_other_data_is_refused() {
    let Some(c) = fresh_hosts("disks", &THREE) else { return };
    let Some(disk) = Disk::with(128, &["true"]) else { return };
    let device = &disk.device;
    let command = format!("{COMMAND} --witness node3 --disk {device} --mount /run/data --force --yes --dry-run");
    let complaints = admin(&c, "node1", &command).err;
    assert!(!complaints.contains(&format!("{device}:")), "{complaints}");
    let create_md = |version| format!("mkdir -p /run/lock; drbdmeta --force 63 {version} {device} internal create-md");
    #[rustfmt::skip]
    let table = [
        (format!("mkfs.ext4 -q {device}"),                                   "signature of type ext4"),
        (format!("mkswap {device}"),                                         "signature of type swap"),
        (format!("printf '\\125\\252' | dd of={device} bs=1 seek=510"),  "it holds"),
        (format!("echo data | dd of={device} bs=1M seek=77"),                "unknown data at offset 77 MiB"),
        (format!("echo data | dd of={device} bs=512 seek=262143"),           "unknown data"),
        (create_md("v08"),                                                   "DRBD metadata of another resource"),
        (create_md("v09") + " 1",                                            "DRBD metadata of another resource"),
        (format!("mkfs.ext4 -q {device} && mkdir /run/m && mount {device} /run/m"), "it is in use"),
    ];
    for (fill, reason) in table {
        c.shell("node2", &format!("blkdiscard -f -z {device}")).good("erasing");
        c.shell("node2", &fill).good(&fill);
        assert_fails(
            admin(&c, "node1", &command),
            1,
            &[&format!("node1: {device}: "), reason],
        );
    }
    c.shell("node2", "umount /run/m").good("umount");
    c.shell("node1", "mkdir -p /run/data/wal && mount -t tmpfs none /run/data/wal")
        .good("a mount");
    c.shell(
        "node2",
        "echo 'node1 drbddisk::r7 10.77.0.100 web' >$HA_DIR/haresources",
    )
    .good("an earlier set-up");
    let without_disk = admin(&c, "node1", &format!("{COMMAND} --force"));
    assert_fails(without_disk, 1, &["node2: web keeps its data on drbddisk::r7"]);
    for (old, new, why) in [
        ("", "", "node1: /run/data/wal is a mount point"),
        ("/run/data", "/", "which each node needs"),
        ("/run/data", "run/data", "invalid path"),
        ("/run/data", "/run/a::b", "invalid path"),
        (device, "/etc/passwd", "not a block device"),
        ("--witness node3", "", "--disk requires two nodes and --witness"),
    ] {
        assert_fails(admin(&c, "node1", &command.replace(old, new)), 1, &[why]);
    }
}

/// The kernel has no DRBD here, so these are dry runs in which modinfo names a version. drbdadm is the real one.
#[test]
fn drbdadm_accepts_the_file_and_no_data_would_stay_behind() {
    let Some(c) = fresh_hosts("drafts", &THREE) else { return };
    let Some(disk) = Disk::with(128, &["true"]) else { return };
    let name = "/run/pci-0000:00:10.0-scsi-0:0:1:0";
    for node in TWO {
        c.shell(
            node,
            &format!("ln -s {} {name} && mkdir -p /run/data/users /run/export", disk.device),
        )
        .good("the disk");
    }
    c.shell("node2", "hostname Node2").good("hostname");
    let run = |version: &str| {
        let script = format!(
            r#"mkdir -p $home/bin; printf '#!/bin/sh\necho {version}\n' >$home/bin/modinfo; chmod +x $home/bin/modinfo
            PATH=$home/bin:$PATH; echo "PATH=$PATH" >$home/.bashrc
            {COMMAND} --witness node3 --disk {name} --mount /run/data --dry-run"#
        );
        admin(&c, "node1", &script)
    };
    for (version, section) in [
        ("8.4.11", "on Node2 { address"),
        ("9.2.8", "on Node2 { node-id 1; address"),
    ] {
        let plan = run(version).good(version);
        assert!(plan.contains(section), "{plan}");
    }
    #[rustfmt::skip]
    let table = [
        ("mount --bind /run/data/users /run/export",    "umount /run/export",  "/run/export is mounted from /run/data"),
        ("echo '/run/data/users /run/export none bind' >/run/fstab; mount --bind /run/fstab /etc/fstab",
                                                        "umount /etc/fstab",   "/run/export is mounted from /run/data"),
        ("ln -s /var/lib/dpkg /run/data/uploads",       "rm /run/data/uploads", "/run/data/uploads is a link to data"),
        ("mount -t tmpfs none /etc/drbd.d; echo 'common { x' >/etc/drbd.d/global_common.conf",
                                                        "umount /etc/drbd.d",  "drbdadm rejects"),
        ("chattr +a /run/data/users",                   "chattr -a /run/data/users", "/run/data/users: the copy cannot keep"),
    ];
    for (fault, repair, reason) in table {
        c.shell("node1", fault).good(fault);
        assert_fails(run("8.4.11"), 1, &["nothing was changed", reason]);
        c.shell("node1", repair).good(repair);
    }
    c.shell("node1", "ln -s /etc/passwd /dev/null /run/data")
        .good("links to the system");
    run("8.4.11").good("the last run");
}

#[test]
fn the_checks_of_the_site_are_kept_and_given_to_a_new_node() {
    let Some(c) = fresh("checks") else { return };
    c.shell("node2", "echo '* status every=7s' >$HA_DIR/monitors")
        .good("a check");
    admin(&c, "node1", COMMAND).good("hb_setup");
    assert_eq!(c.shell("node1", "cat $HA_DIR/monitors").out.trim(), "* status every=7s");
}
