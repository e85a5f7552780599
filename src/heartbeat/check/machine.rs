//! Checks that depend on the machine: interfaces, serial devices, scripts, users and services.

use super::read::{complain, risk};
use crate::media::routes;
use crate::notify::Hook;
use ha_base::paths;
use ha_base::sorted::{Map, Set};
use ha_cli::suggestion;
use ha_conf::ha_cf::ClientLine;
use ha_conf::haresources::ipv6_advice;
use ha_conf::{ApiAuth, Complaint, HaCf, Haresources, MediumKind, MediumSpec, ResourceSpec, Severity};
use ha_scripts::{fence, ocf, unit};
use ha_sys::files::{self, Interface};
use ha_sys::watchdog;
use std::fs;
use std::io;
use std::net::ToSocketAddrs;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::{Path, PathBuf};

const SERVICES: &str = "/etc/services";

pub(super) fn ha_cf(file: &Path, cf: &HaCf, all: &mut Vec<Complaint>) {
    media(file, cf, all);
    for client in &cf.clients {
        if let Some(message) = missing_hook(client) {
            complain(all, file, client.line, Severity::Warning, message);
        }
        for (severity, message) in client_faults(client) {
            complain(all, file, client.line, severity, message);
        }
    }
    for (line, message) in apiauth_faults(&cf.apiauth) {
        complain(all, file, line, Severity::Warning, message);
    }
    if let Some(message) = missing_watchdog(cf) {
        complain(all, file, 0, Severity::Warning, message);
    }
    if let Some(device) = cf.watchdog.as_ref().filter(|device| watchdog::has_nowayout(device)) {
        let message = format!(
            "watchdog {}: the device resets this machine whenever heartbeat stops; load its driver with nowayout=0",
            device.display()
        );
        complain(all, file, 0, Severity::Warning, message);
    }
    for device in &cf.fencing {
        if let Some(why) = fence::fault(device) {
            let message = format!("{}: {why}", device.name());
            complain(all, file, device.line, Severity::Error, message);
        }
    }
    if let Some(device) = cf
        .fencing
        .iter()
        .find(|device| is_split_by_one_fault(cf) && fence::reboots(device))
    {
        let message = format!(
            "{}: if the only heartbeat link fails, the nodes reset each other again after every boot; add a second link or a \
             witness, or give a fence agent action=off",
            device.name()
        );
        risk(all, file, device.line, Severity::Warning, message);
    }
    for log in [&cf.logfile, &cf.debugfile].into_iter().flatten() {
        if let Some(dir) = log.parent().filter(|d| !d.is_dir()) {
            let message = format!(
                "log {}: directory {} does not exist; create it",
                log.display(),
                dir.display()
            );
            complain(all, file, 0, Severity::Warning, message);
        }
    }
    if let Ok(text) = fs::read_to_string(SERVICES) {
        for (line, message) in ports(cf, &text) {
            complain(all, file, line, Severity::Warning, message);
        }
    }
}

/// With haresources and without votes, a node that boots in a partition fences the nodes that it cannot reach.
fn is_split_by_one_fault(cf: &HaCf) -> bool {
    let links: Set<_> = cf.media.iter().filter(|m| !m.is_ping()).map(MediumSpec::link).collect();
    !cf.crm && cf.quorum.is_none() && links.len() == 1
}

pub(super) fn missing_watchdog(cf: &HaCf) -> Option<String> {
    let device = cf.watchdog.as_ref().filter(|device| !device.exists())?;
    Some(format!(
        "watchdog {}: no such device; load its driver (modprobe softdog), or remove the line",
        device.display()
    ))
}

/// The daemon retries a medium that does not work, so it is an error only if none works.
fn media(file: &Path, cf: &HaCf, all: &mut Vec<Complaint>) {
    let interfaces = files::interfaces();
    let faults: Vec<(usize, Option<String>)> = cf
        .media
        .iter()
        .filter(|m| !m.is_ping())
        .map(|m| (m.line, medium_fault(m, interfaces.as_ref().ok())))
        .collect();
    let works = faults.iter().any(|(_, fault)| fault.is_none()) || routes::is_awaited(cf);
    let (severity, end) = if works {
        (
            Severity::Warning,
            "the daemon will keep retrying and use the other media meanwhile",
        )
    } else {
        (Severity::Error, "none of the configured media is usable")
    };
    for (line, fault) in faults {
        if let Some(fault) = fault {
            complain(all, file, line, severity, format!("{fault}; {end}"));
        }
    }
}

fn medium_fault(medium: &MediumSpec, interfaces: Option<&Map<String, Interface>>) -> Option<String> {
    let (name, link) = (medium.medium(), medium.link());
    let dev = match &medium.kind {
        MediumKind::Serial { device, .. } => {
            return match fs::metadata(device) {
                Ok(facts) if facts.file_type().is_char_device() => None,
                Ok(_) => Some(format!("serial {link}: not a serial device (expected e.g. /dev/ttyS0)")),
                Err(e) if e.kind() == io::ErrorKind::NotFound => Some(format!(
                    "serial {link}: no such device; list the devices with `ls /dev/tty*`"
                )),
                Err(e) => Some(format!("serial {link}: {e}")),
            };
        }
        MediumKind::Bcast { dev }
        | MediumKind::Ucast { dev, .. }
        | MediumKind::Mcast { dev, .. }
        | MediumKind::Ucast6 { dev, .. }
        | MediumKind::Mcast6 { dev, .. } => dev,
        // This needs an address, but no specific interface.
        MediumKind::Ping { .. } => return None,
    };
    if dev.is_empty() {
        return Some(format!("{name} {link}: {}", routes::NO_ROUTE));
    }
    // Without the interface list, nothing can be checked.
    let interfaces = interfaces?;
    if let Some((whole, _)) = dev.split_once(':') {
        return Some(format!(
            "{name} {link}: this is an address label, not an interface; use `{name} {whole}`"
        ));
    }
    let by_other_name = || interfaces.get(&files::interface_name(dev)?);
    let Some(interface) = interfaces.get(dev).or_else(by_other_name) else {
        let names: Vec<&str> = interfaces
            .keys()
            .map(String::as_str)
            .filter(|n| *n != "lo" && !n.contains(':'))
            .collect();
        let names = if names.is_empty() {
            "none".to_owned()
        } else {
            names.join(", ")
        };
        let remedy = if medium.kind.unicast().is_some() {
            "; omit it if the nodes have different names for it"
        } else {
            ""
        };
        return Some(format!("{name} {link}: no such interface (available: {names}){remedy}"));
    };
    if medium.medium() == "bcast" && interface.broadcast.is_none() {
        return Some(format!(
            "{name} {link}: the interface has no IPv4 broadcast address; assign an address, or use mcast"
        ));
    }
    None
}

/// Reports the host names that the master would fail to resolve.
pub(super) fn host_names(file: &Path, cf: &HaCf) -> Vec<Complaint> {
    let mut all = Vec::new();
    for medium in &cf.media {
        if let MediumKind::Ucast { to, .. } | MediumKind::Ucast6 { to, .. } | MediumKind::Ping { host: to, .. } =
            &medium.kind
        {
            let host = to.split('%').next().unwrap_or(to);
            if let Err(e) = (host, medium.port).to_socket_addrs() {
                let text = format!(
                    "{} {}: cannot resolve {to} ({e}); use its address, or add it to /etc/hosts",
                    medium.medium(),
                    medium.link()
                );
                complain(&mut all, file, medium.line, Severity::Warning, text);
            }
        }
    }
    all
}

pub(super) fn missing_hook(client: &ClientLine) -> Option<String> {
    if !client.program.ends_with("hb_notify") {
        return None;
    }
    let Some(name) = client.args.first() else {
        return Some("hb_notify: missing hook (expected e.g. hb_notify mail admin@example.org)".to_owned());
    };
    let path = Hook::path(name.trim_matches(['"', '\'']));
    Some(format!("hb_notify: {}: {}", path.display(), program_fault(&path)?))
}

fn client_faults(client: &ClientLine) -> Vec<(Severity, String)> {
    let word = if client.failfast { "failfast" } else { "respawn" };
    let mut faults = Vec::new();
    if files::user_id(&client.user).is_none() {
        let message = format!(
            "{word}: user {} does not exist; create it (useradd) or name a different user",
            client.user
        );
        faults.push((Severity::Error, message));
    }
    let (written, real) = (client.program.display(), paths::program(&client.program));
    let gone = paths::packaged(&client.program).filter(|_| !real.exists());
    if let Some(name) = gone {
        // An old file may name a program that only the old package had, and the cluster must start without it.
        let message = match suggestion(name, &["dopd", "hb_monitor", "hb_notify", "ipfail"]) {
            Some(meant) => format!("{word} {written}: no such program; did you mean {meant}?"),
            None => format!("{word} {written}: this version does not include {name}; comment out the line"),
        };
        faults.push((Severity::Warning, message));
    } else if let Some(fault) = program_fault(&real) {
        faults.push((Severity::Error, format!("{word} {written}: {fault}")));
    }
    if puts_in_background(&client.args.join(" ")) {
        let message = format!(
            "{word} {written}: an unquoted & puts the program in the background, where it is killed; remove the &, or put \
             its argument in single quotes"
        );
        faults.push((Severity::Warning, message));
    }
    faults
}

/// Whether shell words have the operator `&`, as opposed to `&&` or a redirection such as `2>&1`.
fn puts_in_background(words: &str) -> bool {
    let mut quote = None;
    let mut characters = words.chars().peekable();
    while let Some(character) = characters.next() {
        match (quote, character) {
            (None | Some('"'), '\\') => drop(characters.next()),
            (Some(open), _) if character == open => quote = None,
            (None, '"' | '\'') => quote = Some(character),
            (None, '<' | '>') => drop(characters.next_if_eq(&'&')),
            (None, '&') if characters.next_if_eq(&'&').is_none() => return true,
            _ => {}
        }
    }
    false
}

/// Reports unknown users and groups. The defaults, which have no line, may name accounts that do not exist here.
fn apiauth_faults(lines: &[ApiAuth]) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    let number = |name: &str| name.parse::<u32>().is_ok();
    for auth in lines.iter().filter(|a| a.line > 0) {
        for name in auth.users.iter().filter(|n| !number(n) && files::user_id(n).is_none()) {
            let text = format!(
                "apiauth {}: user {name} does not exist, so the entry grants no access; create it (useradd) or name a different user",
                auth.client
            );
            found.push((auth.line, text));
        }
        for name in auth.groups.iter().filter(|n| !number(n) && files::group(n).is_none()) {
            let text = format!(
                "apiauth {}: group {name} does not exist, so the entry grants no access; create it (groupadd) or name a different group",
                auth.client
            );
            found.push((auth.line, text));
        }
    }
    found
}

pub(super) fn program_fault(path: &Path) -> Option<String> {
    match fs::metadata(path) {
        Ok(facts) if !facts.is_file() => Some("not a regular file (expected the path of a program)".to_owned()),
        Ok(facts) if facts.permissions().mode() & 0o111 == 0 => {
            Some(format!("not executable; run chmod +x {}", path.display()))
        }
        Ok(_) => None,
        Err(e) if e.kind() == io::ErrorKind::NotFound => {
            Some("no such program; install it, correct the path, or comment out the line".to_owned())
        }
        Err(e) => Some(e.to_string()),
    }
}

/// Reports the ports that /etc/services assigns to another service, at the medium's line.
fn ports(cf: &HaCf, services: &str) -> Vec<(usize, String)> {
    let mut names: Map<u16, &str> = Map::new();
    let mut ours = None;
    for line in services.lines() {
        let mut words = line.split('#').next().unwrap_or("").split_ascii_whitespace();
        let (Some(name), Some(at)) = (words.next(), words.next()) else {
            continue;
        };
        let Some(port) = at.strip_suffix("/udp").and_then(|p| p.parse().ok()) else {
            continue;
        };
        names.entry(port).or_insert(name);
        if name == "ha-cluster" || words.any(|alias| alias == "ha-cluster") {
            ours.get_or_insert(port);
            names.insert(port, "ha-cluster");
        }
    }
    let mut found = Vec::new();
    let mut told = Set::new();
    for medium in &cf.media {
        let shares = matches!(
            medium.kind,
            MediumKind::Bcast { .. } | MediumKind::Ucast { .. } | MediumKind::Ucast6 { .. }
        );
        if !shares || !told.insert(medium.port) {
            continue;
        }
        if let Some(name) = names.get(&medium.port).filter(|n| **n != "ha-cluster") {
            let text = format!(
                "udpport {}: {SERVICES} assigns this port to {name}; make sure that service is not running",
                medium.port
            );
            found.push((medium.line, text));
        }
        if let Some(other) = ours.filter(|p| *p != 694 && medium.port == 694) {
            let text = format!(
                "udpport: {SERVICES} assigns port {other} to ha-cluster, and heartbeat 3.0.6 uses that port by \
                 default; if the peer still runs 3.0.6, add `udpport {other}` above the media"
            );
            found.push((medium.line, text));
        }
    }
    found
}

/// Checks that each group's scripts are executable files in resource.d or init.d.
pub(super) fn haresources(file: &Path, groups: &Haresources, all: &mut Vec<Complaint>) {
    let places = [paths::resource_d(), paths::init_d()];
    let mut told = Set::new();
    for group in &groups.groups {
        for resource in &group.resources {
            if let Some((severity, message)) = agent_fault(resource) {
                complain(all, file, group.line, severity, message);
            }
            if !told.insert(&resource.script) {
                continue;
            }
            if let Some(message) = script_fault(resource, &places) {
                complain(all, file, group.line, Severity::Warning, message);
            }
        }
    }
}

/// Whether hb_lab has replaced the resource's script. The agent or unit behind it then belongs to the lab's host.
pub(super) fn is_stub(resource: &ResourceSpec) -> bool {
    let script = paths::resource_d().join(&resource.script);
    files::read_plain(&script, 4096).is_ok_and(|text| text.contains(paths::LAB_STUB))
}

/// Checks that the agent or unit behind a wrapper script exists.
fn agent_fault(resource: &ResourceSpec) -> Option<(Severity, String)> {
    match resource.script.as_str() {
        ocf::SCRIPT if resource.address().is_none() && is_stub(resource) => None,
        ocf::SCRIPT => ocf::fault(resource).map(|why| (Severity::Warning, why)),
        "systemd" => systemd_fault(resource, unit::name::has_systemd() || is_stub(resource)),
        _ => None,
    }
}

/// A unit can never work without systemd, so this is an error, unlike a script that is not installed yet.
fn systemd_fault(resource: &ResourceSpec, has_systemd: bool) -> Option<(Severity, String)> {
    let name = &resource.name;
    if resource.args.len() != 1 || resource.args[0].is_empty() {
        return Some((
            Severity::Error,
            format!("{name}: expected one unit, as in systemd::UNIT"),
        ));
    }
    (!has_systemd).then(|| {
        let why = format!(
            "{name}: this machine is not running systemd; use a script in /etc/init.d or an OCF agent (OCF::AGENT)"
        );
        (Severity::Error, why)
    })
}

/// Why the script or agent of a resource cannot be run.
pub(super) fn missing_program(resource: &ResourceSpec) -> Option<String> {
    let places = [paths::resource_d(), paths::init_d()];
    script_fault(resource, &places).or_else(|| Some(agent_fault(resource)?.1))
}

fn script_fault(resource: &ResourceSpec, places: &[PathBuf; 2]) -> Option<String> {
    let script = &resource.script;
    let mut here = None;
    for place in places {
        let path = place.join(script);
        match program_fault(&path) {
            None => return None,
            Some(_) if path.exists() => here = here.or(Some(path)),
            Some(_) => {}
        }
    }
    Some(match here {
        Some(path) => format!(
            "script {script}: {} is not executable; run chmod +x {}",
            path.display(),
            path.display()
        ),
        None => ipv6_advice(resource.name.as_str()).unwrap_or_else(|| not_found(script, places)),
    })
}

fn not_found(script: &str, places: &[PathBuf; 2]) -> String {
    let fault = format!(
        "script {script}: not found in {} or {}",
        places[0].display(),
        places[1].display()
    );
    let unit = script.strip_suffix(".service").unwrap_or(script);
    if unit::name::has_systemd() && unit::name::is_installed(unit) {
        return format!("{fault}, but a systemd unit of that name exists; use systemd::{unit}");
    }
    let entries = places.iter().flat_map(fs::read_dir).flatten().flatten();
    let names: Vec<String> = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .collect();
    match suggestion(script, &names.iter().map(String::as_str).collect::<Vec<_>>()) {
        Some(meant) => format!("{fault}; did you mean {meant}?"),
        None => format!("{fault}; install it, or correct the name"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::ha_cf;

    fn cf(lines: &str) -> HaCf {
        let text = format!("auto_failback on\nlogfacility none\n{lines}\nnode n1\n");
        let parsed = ha_cf::parse(Path::new("ha.cf"), &text, &"n1".parse().unwrap());
        parsed.value.expect("a good file")
    }

    #[test]
    fn unknown_apiauth_names_are_reported_with_their_line() {
        let cf =
            cf("apiauth a uid=root,no-such-user,7 gid=0,no-such-group\napiauth b gid=root uid=4000000000\nbcast lo");
        let faults = apiauth_faults(&cf.apiauth);
        let lines: Vec<usize> = faults.iter().map(|(line, _)| *line).collect();
        assert_eq!(lines, [3, 3], "{faults:?}");
        assert!(faults[0].1.starts_with("apiauth a: user no-such-user does not exist,"));
        assert!(
            faults[1]
                .1
                .starts_with("apiauth a: group no-such-group does not exist,")
        );
    }

    #[test]
    fn a_broken_medium_is_an_error_only_when_it_is_the_last_one() {
        #[rustfmt::skip]
        let table = [
            // media                                             severities by line
            ("ucast lo 127.0.0.1",                               vec![]),
            ("ucast no-such-dev 10.0.0.1",                       vec![(3, Severity::Error)]),
            ("ucast no-such-dev 10.0.0.1\nucast lo 127.0.0.1",   vec![(3, Severity::Warning)]),
            ("serial /dev/no-such\nbcast no-such-dev",           vec![(3, Severity::Error), (4, Severity::Error)]),
            ("serial /etc/passwd\nserial /dev/null",             vec![(3, Severity::Warning)]),
            ("ucast lo:0 127.0.0.1\nbcast lo",                   vec![(3, Severity::Error), (4, Severity::Error)]),
        ];
        for (lines, expected) in table {
            let mut all = Vec::new();
            media(Path::new("ha.cf"), &cf(lines), &mut all);
            let got: Vec<_> = all.iter().map(|c| (c.line, c.severity)).collect();
            assert_eq!(got, expected, "{lines}: {all:?}");
        }
    }

    #[test]
    fn addresses_are_not_looked_up() {
        let good = cf("ucast lo 127.0.0.1\nucast6 lo fe80::1%lo\nucast lo localhost");
        assert_eq!(host_names(Path::new("ha.cf"), &good), []);
        let bad = cf("ucast lo 127.0.0.1\nucast lo no-such-host.invalid");
        let lines: Vec<_> = host_names(Path::new("ha.cf"), &bad).iter().map(|c| c.line).collect();
        assert_eq!(lines, [4]);
    }

    #[test]
    fn ports_in_use_by_other_programs_are_reported_once() {
        let services = "ntp 123/udp # time\nha-cluster 694/udp\nha-cluster 694/tcp\nfoo\t695/udp\tbar\n";
        #[rustfmt::skip]
        let table = [
            ("bcast eth0 eth1",                services,                0),
            ("udpport 123\nbcast eth0 eth1",   services,                1),
            ("udpport 695\nbcast eth0",        services,                1),
            ("bcast eth0",                     "ha-cluster 1001/udp",   1),
            ("udpport 1001\nbcast eth0",       "ha-cluster 1001/udp",   0),
            ("bcast eth0",                     "x 694/udp ha-cluster",  0),
            ("mcast eth0 239.0.0.1 123 1 0",   services,                0),
        ];
        for (lines, services, count) in table {
            let found = ports(&cf(lines), services);
            assert_eq!(found.len(), count, "{lines}: {found:?}");
        }
    }

    #[test]
    fn units_need_systemd_and_agents_have_to_be_there() {
        #[rustfmt::skip]
        let table = [
            // resource            systemd runs  complaint
            ("systemd::nginx",     true,         None),
            ("systemd::nginx",     false,        Some("systemd::nginx: this machine is not running systemd")),
            ("systemd",            true,         Some("systemd: expected one unit")),
            ("systemd::a::b",      true,         Some("systemd::a::b: expected one unit")),
        ];
        let resource = |word: &str| {
            let mut words = word.split("::").map(str::to_owned);
            ResourceSpec {
                name: word.parse().unwrap(),
                script: words.next().unwrap(),
                args: words.collect(),
            }
        };
        for (word, runs, complaint) in table {
            let found = systemd_fault(&resource(word), runs);
            assert_eq!(
                found.as_ref().map(|(s, _)| *s),
                complaint.map(|_| Severity::Error),
                "{word}"
            );
            assert!(found.is_none_or(|(_, m)| m.starts_with(complaint.unwrap())), "{word}");
        }
        let (severity, message) = agent_fault(&resource("OCF::no-such-agent::a=1")).unwrap();
        assert_eq!(severity, Severity::Warning);
        assert!(
            message.starts_with("OCF::no-such-agent::a=1: OCF agent no-such-agent not found in "),
            "{message}"
        );
        assert_eq!(agent_fault(&resource("httpd")), None);
    }

    #[test]
    fn clients_need_a_user_and_a_program() {
        #[rustfmt::skip]
        let table = [
            ("respawn root /bin/sh -c true",        0),
            ("respawn no-such-user-here /bin/sh",   1),
            ("respawn root /etc/passwd",            1),
            ("respawn no-such-user-here /no/such",  2),
            ("failfast root /tmp",                  1),
            ("respawn root /bin/sh http://h/?a&b",  1),
            ("respawn root /bin/sh job &",          1),
            ("respawn root /bin/sh 'a&b' \"c&d\"",  0),
            ("respawn root /bin/sh a\\&b 2>&1 && c", 0),
        ];
        for (line, count) in table {
            let faults = client_faults(&cf(&format!("bcast eth0\n{line}")).clients[0]);
            assert_eq!(faults.len(), count, "{line}: {faults:?}");
        }
    }
}
