//! Makes the file system on the backing device, and copies the original files into it.

use super::listing::Listing;
use crate::agent::progress::Progress;
use crate::agent::store::at;
use crate::agent::{output_of, run as run_briefly};
use crate::mirror::definition::Definition;
use crate::mirror::facts::Order;
use crate::mirror::size;
use ha_base::paths;
use ha_sys::{disk, namespace};
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

const POLL: Duration = Duration::from_millis(50);

/// The mount is private to a thread, and the programs die with it. Nothing is left behind even if the agent is killed.
pub fn run(order: &Order, definition: &Definition, original: &Listing, progress: &mut Progress) -> Result<(), String> {
    let in_private = || {
        namespace::own_mounts().map_err(|e| format!("cannot create a mount namespace: {e}"))?;
        make_file_system(order, definition, original, progress)?;
        let place = paths::run().join("heartbeat.copy");
        fs::create_dir_all(&place).map_err(at(&place))?;
        let place = place.display().to_string();
        run_briefly("mount", &["-n", "-t", "ext4", &order.device, &place])?;
        let copied = copy_files(&order.mount, &place, original.bytes, progress);
        let unmounted = run_briefly("umount", &["-n", &place]);
        let _ = fs::remove_dir(&place);
        copied.and(unmounted.map(drop))
    };
    let result = thread::scope(|scope| scope.spawn(in_private).join());
    result.unwrap_or_else(|_| Err("the copy has crashed".to_owned()))
}

fn make_file_system(
    order: &Order,
    definition: &Definition,
    original: &Listing,
    progress: &mut Progress,
) -> Result<(), String> {
    let length = format!("{}k", order.file_system_bytes / 1024);
    let mut args = vec!["-q", "-F", "-b", "4096", "-U", &definition.uuid];
    if original.has_large_attributes {
        args.extend(["-O", "ea_inode"]);
    }
    args.extend([order.device.as_str(), &length]);
    watch("mkfs.ext4", &args, progress, || "making the file system".to_owned())
}

fn copy_files(from: &str, to: &str, bytes: u64, progress: &mut Progress) -> Result<(), String> {
    // MariaDB would take this for a database. fsck creates it when it is needed.
    let lost = Path::new(to).join("lost+found");
    fs::remove_dir(&lost).map_err(at(&lost))?;
    let free = || disk::room(Path::new(to)).map_or(0, |room| room.free);
    let before = free();
    let text = || {
        format!(
            "copied {} of {}",
            size(before.saturating_sub(free()).min(bytes)),
            size(bytes)
        )
    };
    if Path::new(from).exists() {
        // -a alone would hide the loss of an attribute.
        watch(
            "cp",
            &["-a", "--preserve=xattr", &format!("{from}/."), to],
            progress,
            text,
        )?;
    }
    watch("sync", &["-f", to], progress, text)
}

/// Runs a program that may take hours, and kills it if the caller has gone.
fn watch(program: &str, args: &[&str], progress: &mut Progress, text: impl Fn() -> String) -> Result<(), String> {
    let mut command = Command::new(program);
    command.args(args).stdin(Stdio::null());
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    let child = namespace::let_die_with_us(&mut command).spawn();
    let child = child.map_err(|e| format!("cannot run {program}: {e}"))?;
    let pid = child.id();
    thread::scope(|scope| {
        let waiter = scope.spawn(|| child.wait_with_output());
        while !waiter.is_finished() {
            if let Err(why) = progress.report(&text) {
                namespace::kill_process(pid);
                return Err(why);
            }
            thread::sleep(POLL);
        }
        let ended = waiter.join().map_err(|_| format!("cannot wait for {program}"))?;
        let result = output_of(program, ended).map(drop);
        // A full disk causes an error for every remaining file.
        result.map_err(|why| why.lines().take(5).collect::<Vec<_>>().join("\n"))
    })
}
