//! The Filesystem script with real file systems on loop devices: what it refuses, which processes it terminates, and
//! that no data is lost.

use super::{NODE, Script, bench};
use crate::cluster::{Cluster, skipped};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

/// A file-backed loop device that is removed when the test ends.
pub struct Disk {
    pub device: String,
    file: PathBuf,
}

impl Disk {
    /// On a machine without loop devices, reports a skip and returns `None`.
    fn new(directory: &Path, megabytes: u64) -> Option<Self> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let n = COUNT.fetch_add(1, Ordering::Relaxed);
        let file = directory.join(format!("ha-disk-{}-{n}", std::process::id()));
        let image = std::fs::File::create(&file).expect("a file");
        image.set_len(megabytes << 20).expect("its size");
        let output = Command::new("losetup")
            .args(["-f", "--show"])
            .arg(&file)
            .output()
            .expect("losetup");
        let device = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        if device.is_empty() {
            let _ = std::fs::remove_file(&file);
            let why = String::from_utf8_lossy(&output.stderr).trim().to_owned();
            skipped(&format!("tests of Filesystem: no loop device can be had: {why}"));
            return None;
        }
        Some(Self { device, file })
    }

    pub fn with(megabytes: u64, mkfs: &[&str]) -> Option<Self> {
        Self::in_directory(&std::env::temp_dir(), megabytes, mkfs)
    }

    pub fn in_directory(directory: &Path, megabytes: u64, mkfs: &[&str]) -> Option<Self> {
        let disk = Self::new(directory, megabytes)?;
        let output = Command::new(mkfs[0]).args(&mkfs[1..]).arg(&disk.device).output();
        let output = output.unwrap_or_else(|e| panic!("{}: {e}", mkfs[0]));
        assert!(output.status.success(), "{output:?}");
        Some(disk)
    }

    pub fn ext4() -> Option<Self> {
        Self::with(32, &["mkfs.ext4", "-q", "-F"])
    }
}

/// A file system that holds the image of a disk. The disk hangs while it is frozen.
pub struct Controller {
    directory: String,
    _disk: Disk,
}

impl Controller {
    pub fn new(test: &str) -> Option<Self> {
        Disk::with(96, &["mkfs.ext4", "-q", "-F"]).map(|disk| Self::on(disk, test))
    }

    /// One that keeps completing writes into its page cache while this one stalls, so that only its flushes hang.
    pub fn cache(&self, test: &str) -> Option<Self> {
        let disk = Disk::in_directory(
            self.directory.as_ref(),
            64,
            &["mkfs.ext4", "-q", "-F", "-O", "^has_journal"],
        )?;
        Some(Self::on(disk, test))
    }

    fn on(disk: Disk, test: &str) -> Self {
        let directory = format!("{}/ha-{test}-{}", std::env::temp_dir().display(), std::process::id());
        assert!(host(&format!("mkdir {directory} && mount {} {directory}", disk.device)));
        Self { directory, _disk: disk }
    }

    pub fn disk(&self) -> Option<Disk> {
        Disk::in_directory(self.directory.as_ref(), 32, &["mkfs.ext4", "-q", "-F"])
    }

    /// The disk works again when the result is dropped.
    pub fn stall(&self) -> Stall<'_> {
        assert!(host(&format!("fsfreeze --freeze {}", self.directory)));
        Stall(self)
    }
}

impl Drop for Controller {
    fn drop(&mut self) {
        host(&format!("umount -l {0}; rmdir {0}", self.directory));
    }
}

pub struct Stall<'a>(&'a Controller);

impl Drop for Stall<'_> {
    fn drop(&mut self) {
        host(&format!("fsfreeze --unfreeze {}", self.0.directory));
    }
}

fn host(script: &str) -> bool {
    let status = Command::new("sh").args(["-c", script]).status();
    status.is_ok_and(|status| status.success())
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = Command::new("losetup").args(["-d", &self.device]).output();
        let _ = std::fs::remove_file(&self.file);
    }
}

/// The mount point, as seen from the node.
fn place(c: &Cluster) -> String {
    // The directory is not created here, because the script must do that.
    c.lab.files(NODE).state().join("srv/data").display().to_string()
}

fn is_mounted(c: &Cluster, place: &str) -> bool {
    c.shell(NODE, &format!("grep -q ' {place} ' /proc/self/mountinfo")).code == Some(0)
}

#[test]
fn filesystems_are_mounted_and_unmounted_and_keep_their_data() {
    #[rustfmt::skip]
    let table: [(&str, u64, &[&str], &str); 4] = [
        ("ext4",  32,  &["mkfs.ext4", "-q", "-F"],          "noatime"),
        ("ext2",  32,  &["mkfs.ext2", "-q", "-F"],          ""),
        ("xfs",   320, &["mkfs.xfs", "-q", "-f"],           ""),
        ("",      32,  &["mkfs.ext4", "-q", "-F"],          ""),
    ];
    for (kind, megabytes, mkfs, options) in table {
        let Some(c) = bench(&format!("scripts-fs-{kind}")) else {
            return;
        };
        let Some(disk) = Disk::with(megabytes, mkfs) else {
            return;
        };
        let place = place(&c);
        let script = Script::new(&c, &["Filesystem", &disk.device, &place, kind, options]);
        script.walk(&format!("{} on a loop device", mkfs[0]), || is_mounted(&c, &place));
        script.good("start");
        let shown = c.shell(NODE, &format!("grep ' {place} ' /proc/self/mountinfo")).out;
        assert!(
            shown.contains(if kind.is_empty() { "ext4" } else { kind }) && shown.contains(options),
            "{shown}"
        );
        c.shell(NODE, &format!("echo kept >{place}/file")).good("written");
        script.good("stop");
        script.good("start");
        assert_eq!(c.shell(NODE, &format!("cat {place}/file")).out, "kept\n");
        script.good("stop");
    }
}

#[test]
fn labels_links_and_files_are_found_too() {
    let Some(c) = bench("scripts-fs-names") else { return };
    let label = format!("ha{}", std::process::id());
    let Some(disk) = Disk::with(32, &["mkfs.ext4", "-q", "-F", "-L", &label]) else {
        return;
    };
    let place = place(&c);
    let link = c.lab.files(NODE).state().join("disk");
    std::os::unix::fs::symlink(&disk.device, &link).expect("a link");
    for name in [
        format!("LABEL={label}"),
        format!("-L{label}"),
        link.display().to_string(),
    ] {
        let script = Script::new(&c, &["Filesystem", &name, &place, "ext4"]);
        script.walk("a loop device by another name", || is_mounted(&c, &place));
    }
    // A symlink to a directory whose name contains a space.
    let state = c.lab.files(NODE).state();
    c.shell(
        NODE,
        &format!(
            "mkdir -p '{0}/real dir' && ln -s 'real dir' {0}/linked",
            state.display()
        ),
    )
    .good("made");
    let linked = state.join("linked").display().to_string();
    let script = Script::new(&c, &["Filesystem", &disk.device, &linked, "ext4"]);
    script.walk("a loop device at a link", || {
        c.shell(NODE, &format!("mountpoint -q '{linked}'")).code == Some(0)
    });
    // A file for which mount itself sets up a loop device.
    let image = state.join("image");
    c.shell(
        NODE,
        &format!("truncate -s 32M {0} && mkfs.ext4 -q -F {0}", image.display()),
    )
    .good("made");
    let script = Script::new(
        &c,
        &["Filesystem", &image.display().to_string(), &place, "ext4", "loop"],
    );
    script.walk("a file", || is_mounted(&c, &place));
    // No device at all.
    let script = Script::new(&c, &["Filesystem", "tmpfs", &place, "tmpfs", "size=1m"]);
    script.walk("tmpfs", || is_mounted(&c, &place));
}

/// With LVM, LUKS and multipath, the kernel's device name differs from the one in haresources, and btrfs has its own
/// device number.
#[test]
fn a_btrfs_is_found_by_whatever_name_its_device_has() {
    if Command::new("mkfs.btrfs").arg("--version").output().is_err() {
        return skipped("Filesystem with btrfs: mkfs.btrfs is not installed (Debian package btrfs-progs)");
    }
    let Some(c) = bench("scripts-fs-btrfs") else { return };
    let label = format!("ha-{}", std::process::id());
    let Some(disk) = Disk::with(128, &["mkfs.btrfs", "-q", "-f", "-L", &label]) else {
        return;
    };
    let place = place(&c);
    let alias = c.lab.files(NODE).state().join("volume").display().to_string();
    c.shell(NODE, &format!("mknod {alias} b $(stat -c '0x%t 0x%T' {})", disk.device))
        .good("mknod");
    let uuid = c
        .shell(NODE, &format!("blkid -s UUID -o value {}", disk.device))
        .good("blkid");
    let (uuid, label) = (format!("UUID={}", uuid.trim()), format!("LABEL={label}"));
    for name in [&disk.device, &alias, &uuid, &label] {
        let script = Script::new(&c, &["Filesystem", name, &place, "btrfs"]);
        script.walk(&format!("btrfs by {name}"), || is_mounted(&c, &place));
    }
}

#[test]
fn nothing_is_mounted_that_could_be_damaged_by_it() {
    let Some(c) = bench("scripts-fs-refusals") else { return };
    let (Some(disk), Some(other)) = (Disk::ext4(), Disk::ext4()) else {
        return;
    };
    let place = place(&c);
    let elsewhere = c.lab.files(NODE).state().join("elsewhere").display().to_string();
    let script = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4"]);
    c.shell(
        NODE,
        &format!("mkdir -p {elsewhere} {place} && mount {} {elsewhere}", disk.device),
    )
    .good("mount");
    script.refuses("start", "is mounted at");
    assert_eq!(script.run("status").code, Some(150), "neither running nor stopped");
    // The other node must not get a disk that is mounted anywhere on this node.
    script.refuses("stop", "unmount it there manually");
    c.shell(NODE, &format!("umount {elsewhere} && mount {} {place}", other.device))
        .good("mount");
    script.refuses("start", "refusing to mount over it");
    assert!(!script.runs(), "what is mounted there is something else");
    script.good("stop");
    assert!(is_mounted(&c, &place), "and not ours to unmount");
    c.shell(NODE, &format!("umount {place} && blockdev --setro {}", disk.device))
        .good("blockdev");
    script.refuses("start", "is read-only");
    let reader = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4", "ro"]);
    reader.walk("ext4, read-only", || is_mounted(&c, &place));
    c.shell(NODE, &format!("blockdev --setrw {}", disk.device))
        .good("blockdev");
    script.walk("ext4 again", || is_mounted(&c, &place));
    script.good("start");
    let nested = format!("{place}/nested");
    let mounts = format!("mount --bind {place} {elsewhere} && mkdir {nested} && mount -t tmpfs nested {nested}");
    c.shell(NODE, &mounts).good("mount");
    script.refuses("stop", &format!("is also mounted at {elsewhere}"));
    assert!(script.runs(), "the service could not be started here again");
    assert!(
        is_mounted(&c, &nested),
        "the service would run without a part of its data"
    );
    c.shell(NODE, &format!("umount {elsewhere}")).good("umount");
    script.good("stop");
}

#[test]
fn a_stop_accepts_exactly_those_copies_that_the_kernel_removes_with_the_mount() {
    let Some(c) = bench("scripts-fs-copies") else { return };
    let Some(disk) = Disk::ext4() else { return };
    let place = place(&c);
    let elsewhere = c.lab.files(NODE).state().join("elsewhere").display().to_string();
    c.shell(NODE, &format!("mkdir -p {elsewhere} {place}")).good("mkdir");
    let shared =
        format!("mount --bind {place} {place} && mount --make-shared {place} && mount --bind {place} {elsewhere}");
    c.shell(NODE, &format!("mkdir {place}/db && {shared}")).good("mount");
    let below = format!("{place}/db");
    let propagated = Script::new(&c, &["Filesystem", &disk.device, &below, "ext4"]);
    propagated.walk("a mount that propagates", || is_mounted(&c, &format!("{elsewhere}/db")));
    propagated.good("start");
    let stop_is_refused_after = |mounts: &str, why: &str| {
        c.shell(NODE, mounts).good("mount");
        propagated.refuses("stop", "is also mounted at");
        assert!(propagated.runs(), "{why}");
    };
    stop_is_refused_after(
        &format!("mkdir {place}/x && mount --bind {below} {place}/x"),
        "a bind mount beside it is no copy",
    );
    c.shell(NODE, &format!("umount {place}/x")).good("umount");
    let jail = format!("{elsewhere}-jail");
    let regroup = format!("mount --make-rprivate {jail} && mount --make-rshared {jail}");
    stop_is_refused_after(
        &format!("mkdir {jail} && mount --rbind {place} {jail} && {regroup}"),
        "no unmount is propagated to another peer group",
    );
    c.shell(NODE, &format!("umount -R {jail}")).good("umount");
    let (copy, child) = (format!("{elsewhere}/db"), format!("{elsewhere}/db/lost+found"));
    stop_is_refused_after(
        &format!("mount --make-slave {copy} && mount -t tmpfs own {child}"),
        "a copy with a mount of its own would remain",
    );
    c.shell(
        NODE,
        &format!("umount {child} && mount -t tmpfs nested {below}/lost+found"),
    )
    .good("mount");
    assert!(is_mounted(&c, &child), "the nested mount has a copy too");
    stop_is_refused_after(
        &format!("mount -t tmpfs own {child}"),
        "a mount on top of the nested one would remain too",
    );
    c.shell(NODE, &format!("umount {child}")).good("umount");
    let _user = c.spawn(NODE, &["sh", "-c", &format!("cd {child}; exec sleep 1000")]);
    let own = format!("umount -R {copy} {below} && mount -t tmpfs own {copy} && cd {copy} && exec sleep 2000");
    let _container = c.spawn(NODE, &["unshare", "--mount", "sh", "-c", &own]);
    let jailed = format!("import os, time; os.chdir('{copy}'); os.chroot('{elsewhere}'); time.sleep(1000)");
    let _jailed = c.spawn(
        NODE,
        &["unshare", "-m", "--propagation=slave", "python3", "-c", &jailed],
    );
    c.wait("three processes are at the path of the copy", || {
        let count = format!("ls -l /proc/[0-9]*/cwd 2>/dev/null | grep -c -- '-> {copy}'");
        c.shell(NODE, &count).out.trim() == "3"
    });
    let said = propagated.good("stop");
    assert!(said.err.contains("SIGTERM to sleep 1000"), "{said:?}");
    assert!(!said.err.contains("sleep 2000"), "{said:?}");
    assert!(!is_mounted(&c, &copy));
    let export = format!("mount --bind {below} {jail} && mount --make-slave {jail}");
    c.shell(NODE, &export).good("mount");
    propagated.walk("a mount point that is bound elsewhere", || {
        c.shell(NODE, &format!("test -d {jail}/lost+found")).code == Some(0)
    });
}

#[test]
fn fsck_repairs_minor_damage_and_serious_damage_prevents_the_mount() {
    let Some(c) = bench("scripts-fs-fsck") else { return };
    let place = place(&c);
    for (kind, choice, refused) in [
        ("ext2", None, true),
        ("ext2", Some("fsck=no"), false),
        ("ext4", Some("fsck=yes"), true),
    ] {
        let mkfs = format!("mkfs.{kind}");
        let Some(disk) = Disk::with(32, &[&mkfs, "-q", "-F"]) else {
            return;
        };
        let mut words = vec!["Filesystem", &disk.device, &place, kind];
        if let Some(choice) = choice {
            words.extend(["", choice]);
        }
        let script = Script::new(&c, &words);
        // A file system that was not cleanly unmounted is repaired automatically.
        c.shell(
            NODE,
            &format!("debugfs -w -R 'set_super_value state 0' {}", disk.device),
        )
        .good("debugfs");
        script.good("start");
        script.good("stop");
        // Clear the inode of lost+found, which is recreated, or the root inode, which needs a manual repair.
        c.shell(
            NODE,
            &format!(
                "debugfs -w -R 'clri <{1}>' {0}; debugfs -w -R 'set_super_value state 2' {0}",
                disk.device,
                if refused { 2 } else { 11 }
            ),
        )
        .good("debugfs");
        if refused {
            script.refuses("start", "Repair it manually");
            assert!(!is_mounted(&c, &place));
        } else {
            script.good("start");
            script.good("stop");
        }
    }
}

#[test]
fn users_of_the_mount_are_asked_to_end_and_then_killed() {
    let Some(c) = bench("scripts-fs-users") else { return };
    let Some(disk) = Disk::ext4() else { return };
    let place = place(&c);
    let script = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4"]);
    script.good("start");
    // One process writes a last line and exits on SIGTERM, one ignores SIGTERM, and one only has its working directory
    // there.
    let polite = format!("trap 'echo bye >{place}/polite; exit' TERM; sleep 1000 & exec 3>{place}/open; wait");
    let deaf = format!("trap '' TERM; sleep 1000 & exec 3>{place}/other; wait");
    let standing = format!("cd {place}; exec sleep 1000");
    let mut users: Vec<_> = [polite, deaf, standing]
        .iter()
        .map(|s| c.spawn(NODE, &["sh", "-c", s]))
        .collect();
    c.wait("all of them are there", || {
        c.shell(
            NODE,
            &format!("ls -l /proc/[0-9]*/fd /proc/[0-9]*/cwd 2>/dev/null | grep -c -- '-> {place}'"),
        )
        .out
        .trim()
            == "3"
    });
    let said = script.good("stop");
    assert!(!is_mounted(&c, &place));
    let (term, kill) = (
        said.err.find("SIGTERM").expect("asked"),
        said.err.find("SIGKILL").expect("killed"),
    );
    assert!(term < kill, "{said:?}");
    assert_eq!(said.err.matches("SIGTERM").count(), 3, "each is told of once: {said:?}");
    assert_eq!(
        said.err.matches("SIGKILL").count(),
        1,
        "only the one that did not listen: {said:?}"
    );
    for user in &mut users {
        user.wait().expect("it has ended");
    }
    script.good("start");
    assert_eq!(
        c.shell(NODE, &format!("cat {place}/polite")).out,
        "bye\n",
        "what it wrote at its end is kept"
    );
    script.good("stop");
}

#[test]
fn a_stop_that_cannot_unmount_fails() {
    let Some(c) = bench("scripts-fs-busy") else { return };
    let Some(disk) = Disk::ext4() else { return };
    let place = place(&c);
    let script = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4"]);
    script.good("start");
    // The kernel itself is using the file system, so there is no process to signal.
    let inner = c
        .shell(
            NODE,
            &format!("truncate -s 1M {place}/image && losetup -f --show {place}/image"),
        )
        .good("losetup");
    script.refuses("stop", &format!("{} of a file in it", inner.trim()));
    assert!(script.runs(), "it is still mounted, and says so");
    c.shell(NODE, &format!("losetup -d {}", inner.trim())).good("losetup");
    script.good("stop");
}

#[test]
fn mounts_below_it_and_in_other_namespaces_go_with_it() {
    let Some(c) = bench("scripts-fs-below") else { return };
    let Some(disk) = Disk::ext4() else { return };
    let place = place(&c);
    let script = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4"]);
    script.good("start");
    c.shell(
        NODE,
        &format!(
            "mkdir {place}/a && mount -t tmpfs tmpfs {place}/a && mkdir {place}/a/b && mount -t tmpfs tmpfs {place}/a/b"
        ),
    )
    .good("mount");
    script.good("stop");
    assert!(!is_mounted(&c, &place) && !is_mounted(&c, &format!("{place}/a")));
    // A service with its own mount namespace keeps the disk in use, although no other process sees the mount.
    script.good("start");
    let _service = c.spawn(
        NODE,
        &["unshare", "--mount", "--propagation", "private", "sleep", "1000"],
    );
    let number = c.shell(NODE, &format!("stat -c %Hr:%Lr {}", disk.device)).good("stat");
    let holders = || {
        let grep = format!(
            "grep -lw -e {} /proc/[0-9]*/mountinfo | xargs -r -n 1 dirname | xargs -r -n 1 -I% readlink %/ns/mnt | sort -u | wc -l",
            number.trim()
        );
        c.shell(NODE, &grep).out.trim().to_owned()
    };
    c.wait("it has a mount of its own", || holders() == "2");
    script.good("stop");
    assert_eq!(holders(), "0");
}

#[test]
fn only_a_server_on_the_files_beneath_the_mount_point_is_stopped_before_the_mount() {
    let Some(c) = bench("scripts-fs-beneath") else { return };
    let Some(disk) = Disk::ext4() else { return };
    let place = place(&c);
    let script = Script::new(&c, &["Filesystem", &disk.device, &place, "ext4"]);
    c.shell(NODE, &format!("mkdir -p {place}/db {place}.other /run/volume"))
        .good("mkdir");
    let listen = "python3 -c 'import socket, time; s = socket.create_server((\"\", 0)); open(\"/run/ready\", \"w\"); time.sleep(99)'";
    let idle = "sh -c ': >/run/ready; exec sleep 99'";
    let in_container = |mount: &str, directory: &str| {
        format!("unshare -m sh -c '{mount} && cd {directory} && exec \"$@\"' - {listen}")
    };
    #[rustfmt::skip]
    let table = [
        (format!("env -C {place}/db {listen}"),                                  true),
        (format!("{idle} 3>>{place}/db/row"),                                    true),
        (format!("env --ignore-signal=TERM {idle} 3>>{place}/db/row"),           true),
        (in_container(&format!("mount --bind {place}/db /run/volume"), "/run/volume"), true),
        (in_container(&format!("mount -t tmpfs none {place}"), &place),          false),
        (format!("env -C {place}/db sh -c 'while :; do \"$@\"; done' - {listen}"), true),
        (format!("{listen} 3<>{place}/db/000003.log"),                           true),
        (format!("{listen} 3>>{place}/db/access.log"),                           false),
        (format!("env -C {place}.other {listen}"),                               false),
        (format!("env -C {place}/db {idle} 3<{place}/db/row"),                   false),
        (format!("script -qc \"{idle} 3>>{place}/db/swap\" /dev/null"),          false),
    ];
    for (command, is_server) in table {
        let start = format!("rm -f /run/ready; setsid {command} >/dev/null 2>&1 </dev/null & echo $!");
        let pid = c.shell(NODE, &start).good(&command).trim().to_owned();
        c.wait(&command, || c.shell(NODE, "test -e /run/ready").code == Some(0));
        let status = script.run("status");
        assert_eq!(
            status.err.contains("beneath the mount point"),
            is_server,
            "{command}: {status:?}"
        );
        script.good("start");
        let is_alive = c
            .shell(NODE, &format!("grep -q '^State:.[RS]' /proc/{pid}/status"))
            .code
            == Some(0);
        assert_eq!(is_alive, !is_server, "{command}");
        c.shell(NODE, &format!("kill -9 {pid}"));
        script.good("stop");
    }
}

#[test]
fn a_file_system_is_mounted_where_no_search_for_servers_is_possible() {
    let Some(c) = bench("scripts-fs-chroot") else { return };
    let Some(disk) = Disk::ext4() else { return };
    // The root directory of this chroot is not in its mount table.
    let script = format!(
        r#"set -e; mkdir -p /run/jail/srv; cd /run/jail
           for name in /bin /sbin /lib* /usr /etc /dev /proc /sys "$HA_LIBDIR" "$HA_DIR"; do
               mkdir -p ".$name"; mount --rbind "$name" ".$name"
           done
           chroot . "$HA_DIR/resource.d/Filesystem" {} /srv ext4 start; ls srv"#,
        disk.device
    );
    let said = c.run(NODE, &["unshare", "-m", "sh", "-c", &script]);
    assert!(said.err.contains("its parent is not in the mount table"), "{said:?}");
    assert!(said.good("start").contains("lost+found"));
}
