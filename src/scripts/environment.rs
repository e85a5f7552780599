//! The environment of scripts. It is built from ha.cf alone, never from the daemon's parent shell or the network.

use ha_address::agent::LEASE_SECONDS;
use ha_base::ids::NodeName;
use ha_base::paths;
use ha_conf::{AutoFailback, HaCf};
use std::collections::BTreeMap;
use std::path::Path;

/// Tells hb_standby and hb_takeover that a script is calling them. The move waits for the script, so they must not wait
/// for the move.
pub const IN_SCRIPT: &str = "HA_IN_SCRIPT";

/// Fixed, so that scripts behave the same whether the daemon was started at boot or from a user's shell.
pub const SAFE_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// The root directory of OCF agents. The OCF standard defines the name.
pub const OCF_ROOT: &str = "/usr/lib/ocf";
/// The timestamp format for the scripts' log lines, as exported by heartbeat 3.0.6.
const DATE_FORMAT: &str = "%Y/%m/%d_%T ";
/// Passed through unchanged, because they locate this installation. In a lab, the last two keep lrmd away from devices
/// that could power off the site's real machines.
const MOVED: [&str; 6] = [
    "HA_VARLIB",
    "HA_RUN",
    "HA_LIBDIR",
    "HA_INITDIR",
    "HA_STONITHDIR",
    "HA_FENCEDIR",
];

/// The `env` line with the secret URL of hb_notify's hook.
const WEBHOOK: &str = "WEBHOOK";

/// The environment of resource scripts, `harc` and `respawn` clients. Each ha.cf parameter and `env` line becomes
/// `HA_<name>`; the fixed variables override these.
pub fn script_env(cf: &HaCf, me: &NodeName) -> Vec<(String, String)> {
    let mut env = BTreeMap::new();
    for (name, value) in cf.parameters.iter().chain(&cf.env) {
        env.insert(format!("HA_{name}"), value.clone());
    }
    env.remove(&format!("HA_{WEBHOOK}"));
    if cf.debug > 0 {
        env.insert("HA_debug".to_owned(), cf.debug.to_string());
    }
    if cf.auto_failback != AutoFailback::Legacy {
        env.insert("HA_NICEFAILBACK".to_owned(), "yes".to_owned());
    }
    let mut set = |name: &str, value: &str| env.insert(name.to_owned(), value.to_owned());
    let text = |path: &Path| path.display().to_string();
    // Old scripts call helpers such as send_arp without a path.
    set("PATH", &format!("{SAFE_PATH}:{}", text(&paths::lib())));
    // A drill replaces all agents.
    set(
        "OCF_ROOT",
        &std::env::var("HA_LAB_OCF_ROOT").unwrap_or_else(|_| OCF_ROOT.to_owned()),
    );
    set("HA_DATEFMT", DATE_FORMAT);
    set("HA_CURHOST", me.as_str());
    set("HA_LOGD", "no");
    set("HA_DIR", &text(&paths::config()));
    set("HA_FUNCS", &text(&paths::config().join("shellfuncs")));
    set("HA_RSCTMP", &text(&rsctmp()));
    // Site scripts locate their helpers through these.
    set("HA_BIN", &text(&paths::lib()));
    set("HA_FIFO", &text(&paths::fifo()));
    set("HA_RCDIR", &text(&paths::config().join("rc.d")));
    set("HA_RESOURCEDIR", &text(&paths::resource_d()));
    // Some scripts write to it without checking that it is set.
    set("HA_DEBUGLOG", "/dev/null");
    if let Some(file) = &cf.logfile {
        set("HA_LOGFILE", &text(file));
    }
    if let Some(file) = &cf.debugfile {
        set("HA_DEBUGLOG", &text(file));
    }
    if let Some(facility) = &cf.logfacility {
        set("HA_LOGFACILITY", facility);
    }
    for name in MOVED {
        match std::env::var(name) {
            Ok(value) if !value.is_empty() => set(name, &value),
            Ok(_) | Err(_) => None,
        };
    }
    // A site's own `env VIP_LEASE=1` line must not be taken for a lease.
    env.remove(LEASE_SECONDS);
    env.into_iter().collect()
}

/// The environment of hb_notify and its hook. A service would inherit their secret from its script.
pub fn hook_env(cf: &HaCf, me: &NodeName) -> Vec<(String, String)> {
    let mut env = script_env(cf, me);
    let secret = cf.env.iter().find(|(name, _)| name == WEBHOOK);
    env.extend(secret.map(|(name, value)| (format!("HA_{name}"), value.clone())));
    env
}

/// The environment of resource scripts run by heartbeat, which adds the address lifetime. An address that is added
/// manually is permanent.
pub fn resource_env(cf: &HaCf, me: &NodeName) -> Vec<(String, String)> {
    let mut env = script_env(cf, me);
    env.push((IN_SCRIPT.to_owned(), "yes".to_owned()));
    if let Some(lease) = cf.lease() {
        env.push((LEASE_SECONDS.to_owned(), lease.lifetime.as_secs().to_string()));
    }
    env
}

/// The environment of scripts run by a heartbeat client: only the variables that the daemon provides, even if the
/// client was started manually.
pub fn of_client() -> Vec<(String, String)> {
    let ours = |name: &str| name.starts_with("HA_") || name == "OCF_ROOT";
    let mut env: Vec<(String, String)> = std::env::vars().filter(|(name, _)| ours(name)).collect();
    env.push(("PATH".to_owned(), format!("{SAFE_PATH}:{}", paths::lib().display())));
    env
}

/// The directory for the temporary files of resource scripts. The master creates (mode 1777) and empties it at startup.
pub fn rsctmp() -> std::path::PathBuf {
    paths::run().join("heartbeat/rsctmp")
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::ha_cf;

    fn env(text: &str) -> BTreeMap<String, String> {
        let me: NodeName = "n1".parse().unwrap();
        let text = format!("node n1 n2\nbcast eth0\n{text}");
        let parsed = ha_cf::parse(Path::new("ha.cf"), &text, &me);
        script_env(&parsed.value.unwrap(), &me).into_iter().collect()
    }

    #[test]
    fn scripts_find_the_parameters_of_ha_cf_and_fixed_names() {
        #[rustfmt::skip]
        let table = [
            // ha.cf                             name              value
            ("",                                 "PATH",           Some("/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/usr/lib/heartbeat")),
            ("",                                 "OCF_ROOT",       Some("/usr/lib/ocf")),
            ("",                                 "HA_CURHOST",     Some("n1")),
            ("",                                 "HA_NICEFAILBACK", None),
            ("auto_failback on",                 "HA_NICEFAILBACK", Some("yes")),
            ("auto_failback off",                "HA_NICEFAILBACK", Some("yes")),
            ("keepalive 500ms",                  "HA_keepalive",   Some("500ms")),
            ("deadtime 7",                       "HA_deadtime",    Some("7")),
            ("logfile /var/log/ha-log",          "HA_LOGFILE",     Some("/var/log/ha-log")),
            ("",                                 "HA_DEBUGLOG",    Some("/dev/null")),
            ("",                                 "HA_RCDIR",       Some("/etc/ha.d/rc.d")),
            ("",                                 "HA_RESOURCEDIR", Some("/etc/ha.d/resource.d")),
            ("debugfile /var/log/ha-debug",      "HA_DEBUGLOG",    Some("/var/log/ha-debug")),
            ("logfacility local0",               "HA_LOGFACILITY", Some("local0")),
            ("debug 0",                          "HA_debug",       Some("0")),
            ("debug 2",                          "HA_debug",       Some("2")),
            ("env SITE=one",                     "HA_SITE",        Some("one")),
            ("env CURHOST=somebody-else",        "HA_CURHOST",     Some("n1")),
        ];
        for (text, name, value) in table {
            assert_eq!(env(text).get(name).map(String::as_str), value, "{text}: {name}");
        }
    }

    #[test]
    fn nothing_of_the_environment_of_this_process_is_handed_on() {
        let env = env("");
        let ours = |name: &String| name.starts_with("HA_") || ["PATH", "OCF_ROOT"].contains(&name.as_str());
        assert!(env.keys().all(ours), "{env:?}");
        assert!(
            std::env::vars().count() > 0,
            "there is something that could have been handed on"
        );
    }
}
