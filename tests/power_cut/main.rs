//! Tests the persistent state files against a power failure at any point while they are being written.
//!
//! The real writer is stopped before and after each of its system calls. At each stop, either the writer is killed, or
//! the disk (an ext4 image) is copied and the copy is mounted as after a reboot. A reader must then find either the old
//! or the new contents.

mod trace;

use ha::base::{ids, paths};
use ha::crm::cib::{Cib, Element, document};
use ha::crm::crmd::store::Store;
use ha::crm::membership::Mark;
use ha::heartbeat::process::{held_file, node_files, respawn_file, state, status_file};
use ha::lab::Watcher;
use ha::sys::{files, namespace, process};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};
use trace::{Next, be_watched, between_calls};

/// The environment variable that tells the writer which file to write.
const WHAT: &str = "HA_TEST_POWER_CUT";

type Write = fn();
/// The name, the file's relative path, its old contents, the writer, and a check for the new contents.
type Case = (&'static str, &'static str, &'static [u8], Write, fn(&[u8]) -> bool);

/// The CIB that crmd wrote earlier, and the mark that it is about to write.
const OLD_CIB: &str = "<?xml version=\"1.0\" ?>\n<cib epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\">\n  <configuration>\n    <crm_config/>\n    <nodes/>\n    <resources/>\n    <constraints/>\n  </configuration>\n  <status/>\n</cib>\n";
const NEW_MARK: &str = "<agreed view=\"3\" commit-view=\"3\" commit=\"1\" admin_epoch=\"0\" epoch=\"2\"/>";

fn cases() -> [Case; 8] {
    [
        (
            "generation",
            "hb_generation",
            b"           1000\n",
            || {
                state::next_generations(ids::Generation(0)).expect("written");
            },
            |new| new.len() == 16 && new.ends_with(b"\n") && new != b"           1000\n",
        ),
        // The old file is corrupt, so that it gets rewritten.
        (
            "uuid",
            "hb_uuid",
            b"short",
            || {
                let me = "node1".parse().expect("a name");
                state::uuid(&me, &[], |_| true).expect("written");
            },
            |new| new.len() == 16,
        ),
        (
            "hostcache",
            "hostcache",
            b"node1\t00000000-0000-0000-0000-000000000001\t100\n",
            || {
                node_files::put(
                    &paths::hostcache(),
                    &"node2\t00000000-0000-0000-0000-000000000002\t100\n".repeat(200),
                )
                .expect("written");
            },
            |new| new.len() == 47 * 200,
        ),
        (
            "delhostcache",
            "delhostcache",
            b"old\n",
            || node_files::put(&paths::delhostcache(), "").expect("written"),
            |new| new.is_empty(),
        ),
        (
            "held",
            "heartbeat.held",
            b"one\n",
            || {
                held_file::write("one\ntwo\n").expect("written");
            },
            |new| new == b"one\ntwo\n",
        ),
        (
            "clients",
            "heartbeat.clients",
            b"no boot\n",
            || respawn_file::write("").expect("written"),
            |new| new.len() > 30 && new.ends_with(b"\n"),
        ),
        (
            "status",
            "heartbeat/status",
            b"{\"old\":1}",
            || status_file::write(&paths::status(), &"{\"new\":2}".repeat(1000), None).expect("written"),
            |new| new.len() == 9000,
        ),
        (
            "cib",
            "crm/cib.xml",
            OLD_CIB.as_bytes(),
            || {
                let mut store = Store::new(paths::state().join("crm"));
                let loaded = store.load().expect("read");
                let text = loaded.cib.root().to_bare().replace("epoch=\"1\"", "epoch=\"2\"");
                let mark = Mark::parse(NEW_MARK).expect("a mark");
                store.write(&Cib::parse(&text).expect("a CIB"), &mark).expect("written");
            },
            |new| String::from_utf8_lossy(new).contains(" epoch=\"2\""),
        ),
    ]
}

/// The standard test harness is not used, because the writer must be the main thread of its process to be waited for.
fn main() {
    if let Ok(what) = env::var(WHAT) {
        return writer(&what);
    }
    // Like the standard harness, accept a filter and print lines that tests/run can parse.
    let filter = env::args().skip(1).find(|a| !a.starts_with('-')).unwrap_or_default();
    let mut passed = 0;
    for (name, test) in TESTS {
        if name.contains(&filter) {
            test();
            println!("test {name} ... ok");
            passed += 1;
        }
    }
    println!("test result: ok. {passed} passed; 0 failed");
}

const TESTS: [(&str, fn()); 2] = [
    (
        "a_writer_that_is_killed_between_any_two_calls_leaves_the_old_or_the_new_file",
        a_writer_that_is_killed_between_any_two_calls_leaves_the_old_or_the_new_file,
    ),
    (
        "a_power_cut_between_any_two_calls_leaves_the_old_or_the_new_file_on_the_disk",
        a_power_cut_between_any_two_calls_leaves_the_old_or_the_new_file_on_the_disk,
    ),
];

/// The traced process.
fn writer(what: &str) {
    let (.., write, _) = *cases().iter().find(|c| c.0 == what).expect("a case");
    be_watched().expect("watched");
    write();
}

fn command(what: &str, dir: &Path) -> Command {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.env(WHAT, what).env("HA_VARLIB", dir).env("HA_RUN", dir);
    command.stdout(Stdio::null()).stderr(Stdio::null());
    command
}

fn lay_out(dir: &Path, file: &str, old: &[u8]) {
    let path = dir.join(file);
    fs::create_dir_all(path.parent().expect("a file has a directory")).expect("made");
    if file.ends_with("cib.xml") {
        // Remove the files of the previous attempt, and write the digest of the old CIB.
        let dir = path.parent().expect("a file has a directory");
        fs::remove_dir_all(dir).expect("removed");
        fs::create_dir(dir).expect("made");
        let digest = document::digest(&Element::parse(OLD_CIB).expect("XML"));
        files::put(&dir.join("cib.xml.sig"), digest.as_bytes(), 0o600, true).expect("written");
    }
    files::put(&path, old, 0o600, true).expect("written");
}

/// Checks that the next crmd loads the old or the new CIB without warnings, and that the mark is never ahead of the
/// CIB.
fn check_cib(dir: &Path, file: &str, when: &str) {
    if !file.ends_with("cib.xml") {
        return;
    }
    let loaded = Store::new(dir.join("crm")).load().expect("read");
    assert_eq!(loaded.said, [], "cib: {when}");
    let (epoch, mark) = (loaded.cib.version().epoch, loaded.mark.to_text());
    assert!(epoch == 1 || epoch == 2, "cib: {when}: {epoch}");
    assert!(mark != NEW_MARK || epoch == 2, "cib: {when}: {epoch} {mark}");
}

fn own_directory(test: &str) -> PathBuf {
    let dir = env::temp_dir().join(format!("ha-{test}-{}-{}", std::process::id(), Watcher::now()));
    fs::create_dir_all(&dir).expect("made");
    dir
}

fn a_writer_that_is_killed_between_any_two_calls_leaves_the_old_or_the_new_file() {
    let dir = own_directory("killed");
    for (name, file, old, _, is_new) in cases() {
        let (mut seen_old, mut seen_new) = (0, 0);
        for kill_at in 0.. {
            lay_out(&dir, file, old);
            let stops = between_calls(&mut command(name, &dir), |stop| match stop == kill_at {
                true => Next::Kill,
                false => Next::GoOn,
            })
            .expect("watched");
            let found = fs::read(dir.join(file)).expect("it is always there");
            match (found == old, is_new(&found)) {
                (true, _) => seen_old += 1,
                (false, true) => seen_new += 1,
                (false, false) => panic!(
                    "{name}: killed at call {kill_at}: {:?}",
                    String::from_utf8_lossy(&found)
                ),
            }
            check_cib(&dir, file, &format!("killed at call {kill_at}"));
            files::sweep(&dir.join(file));
            // The writer ran to completion.
            if stops <= kill_at {
                assert!(is_new(&found), "{name}: not written");
                break;
            }
        }
        assert!(seen_old > 5 && seen_new > 1, "{name}: {seen_old} old, {seen_new} new");
    }
    fs::remove_dir_all(dir).expect("removed");
}

fn run(words: &[&str]) -> Result<(), String> {
    let said = Command::new(words[0])
        .args(&words[1..])
        .output()
        .map_err(|e| format!("{}: {e}", words[0]))?;
    match said.status.success() {
        true => Ok(()),
        false => Err(format!("{words:?}: {}", String::from_utf8_lossy(&said.stderr).trim())),
    }
}

/// Mounts an ext4 image on `disk` for this thread and its children, with options that expose a missing sync.
fn mount(image: &Path, disk: &Path) -> Result<(), String> {
    let (image, disk) = (image.display().to_string(), disk.display().to_string());
    run(&["mount", "-t", "ext4", "-o", "loop,noauto_da_alloc", &image, &disk])
}

fn a_power_cut_between_any_two_calls_leaves_the_old_or_the_new_file_on_the_disk() {
    if !process::is_root() {
        return println!("SKIPPED: power cuts: they need root to mount a disk");
    }
    let dir = own_directory("power-cut");
    let (image, cut) = (dir.join("image"), dir.join("cut"));
    let (disk, after) = (dir.join("disk"), dir.join("after"));
    for place in [&disk, &after] {
        fs::create_dir(place).expect("made");
    }
    namespace::own_network_and_mounts().expect("root may");
    fs::File::create(&image).and_then(|f| f.set_len(8 << 20)).expect("made");
    let made =
        run(&["mkfs.ext4", "-q", "-F", "-b", "1024", &image.display().to_string()]).and_then(|()| mount(&image, &disk));
    if let Err(why) = made {
        fs::remove_dir_all(dir).expect("removed");
        return println!("SKIPPED: power cuts: no ext4 in a file here: {why}");
    }
    let (mut seen_old, mut seen_new) = (0, 0);
    for (name, file, old, _, is_new) in cases() {
        lay_out(&disk, file, old);
        let mut check = |at: &str| {
            fs::copy(&image, &cut).expect("copied");
            mount(&cut, &after).expect("the copy is a disk after a power cut");
            let found = fs::read(after.join(file)).unwrap_or_else(|e| panic!("{name}: power cut {at}: {e}"));
            check_cib(&after, file, at);
            run(&["umount", &after.display().to_string()]).expect("unmounted");
            match (found == old, is_new(&found)) {
                (true, _) => seen_old += 1,
                (false, true) => seen_new += 1,
                (false, false) => panic!("{name}: power cut {at}: {} bytes that are neither", found.len()),
            }
            is_new(&found)
        };
        let stops = between_calls(&mut command(name, &disk), |stop| {
            check(&format!("at call {stop}"));
            Next::GoOn
        })
        .expect("watched");
        assert!(stops > 10, "{name}: {stops} stops");
        // Once the writer returns, the file must be on disk. Only the status file's directory entry may be written
        // later.
        assert!(
            check("at the end") || name == "status",
            "{name}: not on the disk when its writer went on"
        );
    }
    run(&["umount", &disk.display().to_string()]).expect("unmounted");
    assert!(seen_old > 20 && seen_new > 5, "{seen_old} old, {seen_new} new");
    fs::remove_dir_all(dir).expect("removed");
}
