//! Has the kernel call the fencing handler, because a security policy may forbid what root can do in a shell.
//!
//! A mirror cannot be used for that without a risk to its data or to its clients. So a small resource is made on a loop device,
//! with a consistent disk and a peer that does not exist. DRBD promotes it only if the handler succeeds.

use super::drbd;
use crate::agent::store::at;
use crate::agent::{holds_within, run};
use crate::mirror::MIB;
use crate::mirror::definition::{FIRST_PORT, HANDLERS};
use ha_base::paths;
use ha_base::status::drbd::HANDLER_TEST as NAME;
use ha_base::time::Duration;
use ha_sys::files;
use std::fs::{self, File};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

const MINOR: &str = "1000";
const BYTES: u64 = 8 * MIB;
/// A current data generation, no earlier ones, and the flags "consistent" and "was up to date".
const GENERATION: &str = "1234567812345678:0:0:0:1:1";
/// udev opens a new device for a moment.
const BUSY_FOR: Duration = Duration::from_secs(10);

fn resource_file() -> PathBuf {
    format!("/etc/drbd.d/{NAME}.res").into()
}

/// The disk is named through this directory, so a resource file that outlives a reboot leads to no device.
fn directory() -> PathBuf {
    paths::run().join(format!("heartbeat.{NAME}"))
}

/// Returns the reason if the test was not possible.
pub fn test() -> Result<Option<String>, String> {
    clean_up();
    let result = match bring_up() {
        Err(why) => Ok(Some(why)),
        Ok(()) => run("drbdadm", &["primary", NAME]).map(|_| None).map_err(|why| {
            format!(
                "DRBD cannot run its fencing handler, /usr/lib/heartbeat/drbdctl, so the loss of a node would stop the \
                 service; see dmesg, and any SELinux or AppArmor policy (--force continues anyway). {why}"
            )
        }),
    };
    clean_up();
    result
}

fn bring_up() -> Result<(), String> {
    run("modprobe", &["drbd"])?;
    // It may be built into the kernel.
    let _ = run("modprobe", &["loop"]);
    let is_version_9 = drbd::is_version_9()?;
    let directory = directory();
    let [image, disk, draft] = ["image", "disk", "draft.res"].map(|name| directory.join(name));
    fs::create_dir_all(&directory).map_err(at(&directory))?;
    let text = text(&disk, is_version_9)?;
    fs::write(&draft, &text).map_err(at(&draft))?;
    // A conflict with another resource would make drbdadm fail for all of them.
    run("drbdadm", &["-d", "-t", &draft.display().to_string(), "sh-nop"])?;
    File::create(&image)
        .and_then(|file| file.set_len(BYTES))
        .map_err(at(&image))?;
    let device = run("losetup", &["--find", "--show", &image.display().to_string()])?;
    symlink(device.trim(), &disk).map_err(at(&disk))?;
    files::put(&resource_file(), text.as_bytes(), 0o600, true).map_err(at(&resource_file()))?;
    run("drbdadm", &["create-md", NAME])?;
    let format: &[&str] = if is_version_9 {
        &["--node-id=1", MINOR, "v09"]
    } else {
        &[MINOR, "v08"]
    };
    run(
        "drbdmeta",
        &[&["--force"], format, &[device.trim(), "internal", "set-gi", GENERATION]].concat(),
    )?;
    run("drbdadm", &["up", NAME]).map(drop)
}

fn text(disk: &Path, is_version_9: bool) -> Result<String, String> {
    let host = files::host_name().map_err(|e| format!("cannot get the host name: {e}"))?;
    let (section, own_id, peer_id) = if is_version_9 {
        ("net", "node-id 0;", "node-id 1;")
    } else {
        ("disk", "", "")
    };
    Ok(format!(
        r#"# hb_setup needs this file only for a moment.
resource {NAME} {{
    device /dev/drbd{MINOR};
    disk "{}";
    meta-disk internal;
    {section} {{ fencing resource-and-stonith; }}
    {HANDLERS}
    on {host} {{ {own_id} address 127.0.0.1:{}; }}
    on no-peer {{ {peer_id} address 127.0.0.1:{}; }}
}}
"#,
        disk.display(),
        FIRST_PORT - 1,
        FIRST_PORT - 2
    ))
}

fn clean_up() {
    if resource_file().exists() {
        holds_within(BUSY_FOR, &|| run("drbdadm", &["down", NAME]).is_ok());
        let _ = fs::remove_file(resource_file());
    }
    let image = directory().join("image").display().to_string();
    let devices = run("losetup", &["--noheadings", "--output", "NAME", "--associated", &image]);
    for device in devices.unwrap_or_default().lines() {
        let _ = run("losetup", &["--detach", device.trim()]);
    }
    let _ = fs::remove_dir_all(directory());
}
