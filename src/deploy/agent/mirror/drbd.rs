//! DRBD's tools and resource files.

use crate::agent::store::at;
use crate::agent::{holds_within, run};
use crate::mirror::definition::{self, Definition, NUMBERS};
use crate::mirror::facts::{Order, Saved, Storage};
use ha_base::json::{Json, Typed};
use ha_base::paths;
use ha_base::status::drbd::Replica;
use ha_base::time::Duration;
use ha_conf::saved::decode;
use ha_sys::files;
use std::fs;
use std::path::Path;

/// DRBD tries to connect every ten seconds.
const CONNECT_WITHIN_SECONDS: &str = "35";
/// DRBD refuses a change during another, such as a handshake or a running daemon's attempt to bring the resource up.
const BUSY_FOR: Duration = Duration::from_secs(5);

fn read(number: u64) -> Option<Saved> {
    let text = decode(&fs::read(definition::path(number)).ok()?);
    Some(Saved { number, text })
}

pub fn saved() -> Vec<Saved> {
    let all = (0..NUMBERS).filter_map(read);
    all.filter(|saved| Definition::parse(saved).is_some()).collect()
}

pub fn is_saved(definition: &Definition) -> bool {
    let saved = read(definition.number).and_then(|saved| Definition::parse(&saved));
    saved.is_some_and(|saved| saved.uuid == definition.uuid)
}

/// Returns whether the file has changed.
pub fn save(definition: &Definition, text: &str) -> Result<bool, String> {
    if read(definition.number).is_some_and(|saved| saved.text == text) {
        return Ok(false);
    }
    let path = definition::path(definition.number);
    let path = Path::new(&path);
    files::put(path, text.as_bytes(), 0o600, is_saved(definition)).map_err(at(path))?;
    Ok(true)
}

pub fn examine(order: &Order, storage: &mut Storage) -> Result<(), String> {
    for (program, option, package) in [("drbdadm", "--version", "drbd-utils"), ("mkfs.ext4", "-V", "e2fsprogs")] {
        run(program, &[option]).map_err(|_| format!("cannot run {program}; install {package}"))?;
    }
    storage.host_name = files::host_name().map_err(|e| format!("cannot get the host name: {e}"))?;
    let own = order.definition.as_ref().filter(|definition| is_saved(definition));
    if let Some(own) = own {
        storage.is_file_rejected = read(own.number).is_some_and(|saved| judge(own, &saved.text).is_err());
    }
    // Such a file may make drbdadm fail for all resources, and is going to be replaced.
    let dump = dump().or_else(|why| storage.is_file_rejected.then(String::new).ok_or(why))?;
    let words: Vec<&str> = dump.split(|c: char| c.is_whitespace() || "\";".contains(c)).collect();
    let words: Vec<&str> = words.into_iter().filter(|word| !word.is_empty()).collect();
    storage.free_numbers = (0..NUMBERS).filter(|number| is_free(*number, &words)).collect();
    if let Some(resource) = user_of(&order.device, &words, own) {
        storage.faults.push(format!(
            "{} belongs to the DRBD resource {resource}; use another disk",
            order.device
        ));
    }
    if let Some(definition) = &order.definition {
        if own.is_none() && !storage.free_numbers.contains(&definition.number) {
            return Err(format!(
                "another DRBD resource has the name, the minor or the port of {}; remove it",
                definition.name()
            ));
        }
        storage.replica = Some(replica(definition)?);
    }
    storage.is_version_9 = is_version_9()?;
    Ok(())
}

pub fn is_version_9() -> Result<bool, String> {
    let version =
        fs::read_to_string("/sys/module/drbd/version").or_else(|_| run("modinfo", &["-F", "version", "drbd"]));
    let version = version.map_err(|_| "the kernel has no module drbd; install the package that provides it")?;
    Ok(version.starts_with("9."))
}

/// Asks drbdadm whether it could bring the resource up with this file, which is not installed.
pub fn judge(definition: &Definition, text: &str) -> Result<(), String> {
    const COMMON: &str = "/etc/drbd.d/global_common.conf";
    let draft = paths::run().join("heartbeat.draft.res");
    // The file's own lines keep their numbers.
    let common = if Path::new(COMMON).exists() {
        format!("include \"{COMMON}\"; ")
    } else {
        String::new()
    };
    files::write_as(&draft, (common + text).as_bytes(), 0o600).map_err(at(&draft))?;
    let draft = draft.display().to_string();
    let result = run("drbdadm", &["-d", "-c", &draft, "sh-dev", &definition.name()]);
    let _ = fs::remove_file(&draft);
    result.map(drop).map_err(|why| {
        let path = definition::path(definition.number);
        let said = why.split_once('\n').map_or(&*why, |(_, said)| said);
        let said = said.replace(&draft, &path).replace(&definition.secret, "***");
        format!("drbdadm rejects the new {path}; correct the host name, the disk's name or {COMMON}:\n{said}")
    })
}

/// A dry run does not require the addresses to exist, one of which may be about to be replaced.
fn dump() -> Result<String, String> {
    match run("drbdadm", &["-d", "dump", "all"]) {
        Err(why) if why.contains("no resources defined") => Ok(String::new()),
        // The output has the secrets of the resources.
        Err(_) => Err("drbdadm rejects its configuration; run drbdadm dump all".to_owned()),
        Ok(dump) => Ok(dump),
    }
}

fn is_free(number: u64, dump: &[&str]) -> bool {
    let mirror = Definition {
        number,
        ..Definition::default()
    };
    let port = format!(":{}", mirror.port());
    let is_defined = dump.windows(2).any(|pair| {
        pair == ["resource", &mirror.name()] || pair == ["minor", &number.to_string()] || pair[1].ends_with(&port)
    });
    let is_up = Path::new(&format!("/sys/block/drbd{number}")).exists();
    !is_defined && !is_up && !Path::new(&definition::path(number)).exists()
}

/// Another resource that names the device, even if it is down.
fn user_of<'a>(device: &str, dump: &[&'a str], own: Option<&Definition>) -> Option<&'a str> {
    let device = fs::canonicalize(device).ok()?;
    let mut resource = "";
    for pair in dump.windows(2) {
        if pair[0] == "resource" {
            resource = pair[1];
        }
        let names_it = pair[0].ends_with("disk") && fs::canonicalize(pair[1]).is_ok_and(|path| path == device);
        if names_it && own.is_none_or(|own| own.name() != resource) {
            return Some(resource);
        }
    }
    None
}

pub fn replica(definition: &Definition) -> Result<Replica, String> {
    let output = run(paths::command("drbdctl"), &["survey", &definition.name()])?;
    let json = Json::parse(&output).map_err(|e| format!("invalid output from drbdctl: {e}"))?;
    Ok(Vec::from_json(&json).pop().unwrap_or_default())
}

/// `command` is one of drbdadm's that can be repeated.
pub fn change(command: &str, definition: &Definition) -> Result<(), String> {
    let attempt = || run("drbdadm", &[command, &definition.name()]).map(drop);
    if holds_within(BUSY_FOR, &|| attempt().is_ok()) {
        return Ok(());
    }
    attempt()
}

pub fn await_peer(definition: &Definition) -> Result<(), String> {
    let name = definition.name();
    let args = ["wait", "--for", "connected", "--timeout", CONNECT_WITHIN_SECONDS, &name];
    run(paths::command("drbdctl"), &args).map(drop).map_err(|_| {
        format!(
            "DRBD does not connect; open TCP port {} between the nodes, and see dmesg",
            definition.port()
        )
    })
}

/// Creates the first data generation.
pub fn declare_valid(definition: &Definition) -> Result<(), String> {
    run("drbdadm", &["primary", "--force", &definition.name()])?;
    run(paths::command("drbddisk"), &[&definition.name(), "stop"]).map(drop)
}
