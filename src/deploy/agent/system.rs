//! This node's services and watchdog, with systemd or with init scripts.

use super::run;
use crate::protocol::{Service, WATCHDOG};
use ha_base::paths;
use ha_scripts::job::{Exit, Finding};
use ha_scripts::status::says_running;
use ha_scripts::unit;
use ha_sys::files;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const UNIT: &str = "systemd::";

fn has_systemd() -> bool {
    paths::run().join("systemd/system").is_dir()
}

fn script(name: &str) -> Option<PathBuf> {
    let places = [paths::resource_d(), paths::init_d()].map(|directory| directory.join(name));
    places.into_iter().find(|path| path.is_file())
}

fn call(resource: &str, verb: &str) -> Result<String, String> {
    let spec = ha_conf::haresources::resource(resource)?;
    let args: Vec<&str> = spec.args.iter().map(String::as_str).chain([verb]).collect();
    run(script(&spec.script).unwrap_or_default(), &args)
}

/// `word` is a unit, a script, or a resource as written in haresources.
pub fn service(word: &str) -> Service {
    let name = word.split("::").next().unwrap_or(word);
    let of_unit = (word
        .strip_prefix(UNIT)
        .or((name == word && has_systemd()).then_some(word)))
    .map(of_unit);
    match (of_unit, script(name)) {
        (Some(unit), script) if unit.fault.is_none() || name != word || script.is_none() => unit,
        (_, script) => Service {
            resource: word.to_owned(),
            fault: script
                .is_none()
                .then(|| "no such script in resource.d or init.d".to_owned()),
            is_enabled: is_started_at_boot(name),
            is_active: call(word, "status").is_ok_and(|output| says_running(&Exit::Code(0), &output)),
        },
    }
}

fn of_unit(name: &str) -> Service {
    let fatal = |finding| match finding {
        Finding::CannotStart(why) => Some(why),
        Finding::Advice(_) => None,
    };
    Service {
        resource: format!("{UNIT}{name}"),
        fault: unit::check(name).into_iter().find_map(fatal),
        is_enabled: run("systemctl", &["is-enabled", "--", name]).is_ok_and(|word| word.trim() != "static"),
        is_active: run("systemctl", &["is-active", "--", name]).is_ok(),
    }
}

fn is_started_at_boot(name: &str) -> bool {
    let levels = ["rc2.d", "rc3.d", "rc5.d"].map(|level| paths::init_d().with_file_name(level));
    let mut links = levels
        .iter()
        .filter_map(|level| fs::read_dir(level).ok())
        .flatten()
        .flatten();
    links.any(|link| {
        link.file_name()
            .to_str()
            .is_some_and(|link| link.starts_with('S') && link.get(3..) == Some(name))
    })
}

pub fn disable(resource: &str) -> Result<(), String> {
    let result = match resource.strip_prefix(UNIT) {
        Some(unit) => run("systemctl", &["disable", "--", unit]),
        None => {
            run("update-rc.d", &[resource, "disable"]).or_else(|why| run("chkconfig", &[resource, "off"]).or(Err(why)))
        }
    };
    result.map(drop)
}

pub fn stop(resource: &str) -> Result<(), String> {
    let result = match resource.strip_prefix(UNIT) {
        Some(unit) => run("systemctl", &["stop", "--", unit]),
        None => call(resource, "stop"),
    };
    result.map(drop)
}

/// Without systemd, the installation has made the links that start it at boot.
pub fn start_heartbeat() -> Result<(), String> {
    let result = match paths::init_d().join("heartbeat") {
        _ if has_systemd() => run("systemctl", &["enable", "--now", "heartbeat"]),
        script if script.is_file() => run(script, &["start"]),
        _ => run(paths::command("heartbeat"), &[]),
    };
    result.map(drop)
}

/// The documented path, unless the daemon would not find the program there.
pub fn monitor() -> PathBuf {
    let usual = PathBuf::from("/usr/lib/heartbeat/hb_monitor");
    if paths::program(&usual).is_file() {
        usual
    } else {
        paths::command("hb_monitor")
    }
}

/// The file that loads softdog at boot, and its contents. systemd skips an entry in modules-load.d on distributions that
/// blacklist the watchdog drivers.
fn softdog_at_boot() -> (&'static Path, &'static str) {
    match has_systemd() {
        true => (
            Path::new("/etc/systemd/system/heartbeat.service.d/softdog.conf"),
            "# Written by hb_setup.\n[Service]\nExecStartPre=-/sbin/modprobe softdog\n",
        ),
        false => (
            Path::new("/etc/modules-load.d/heartbeat.conf"),
            "# Written by hb_setup.\nsoftdog\n",
        ),
    }
}

pub fn needs_softdog() -> bool {
    !Path::new(WATCHDOG).exists() || (Path::new("/sys/module/softdog").exists() && !softdog_at_boot().0.exists())
}

pub fn is_watchdog_busy() -> bool {
    fs::read_to_string("/sys/class/watchdog/watchdog0/state").is_ok_and(|state| state.trim() == "active")
}

pub fn is_physical() -> bool {
    if let Ok(output) = Command::new("systemd-detect-virt").output() {
        return output.stdout.trim_ascii() == b"none";
    }
    // Only x86 has these flags.
    let cpus = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    cpus.lines()
        .any(|line| line.starts_with("flags") && !line.contains(" hypervisor"))
}

pub fn load_softdog() -> Result<(), String> {
    run("modprobe", &["softdog"])?;
    let (path, text) = softdog_at_boot();
    let written =
        fs::create_dir_all(path.with_file_name("")).and_then(|()| files::put(path, text.as_bytes(), 0o644, true));
    written.map_err(|e| format!("{}: {e}", path.display()))
}
