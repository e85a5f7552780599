//! Inspects the file of a command, to find what would behave differently than under keepalived.

use super::call::Call;
use super::programs::program;
use std::fs;
use std::io::Read;
use std::path::Path;
use std::process::{Command, Stdio};

const LONGEST: u64 = 64 << 10;

/// Whether the kernel denies the user the execution of the file. This is false if it cannot be found out.
pub fn is_denied(user: &str, file: &Path) -> bool {
    const DENIED: i32 = 9;
    let test = Call {
        path: "/bin/sh".into(),
        args: vec!["-c".to_owned(), format!("test -x \"$0\" || exit {DENIED}")],
        user: Some(user.to_owned()),
        ..Call::default()
    };
    let (path, args) = test.program(&[file.to_string_lossy().into_owned()]);
    let status = Command::new(path).args(args).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.code() == Some(DENIED))
}

/// Whether the shell rejects the command without running it. This is false if it cannot be found out.
pub fn has_syntax_error(shell: &Call) -> bool {
    const SYNTAX_ERROR: i32 = 2;
    let mut command = Command::new(&shell.path);
    let status = command.arg("-n").args(&shell.args).stderr(Stdio::null()).status();
    status.is_ok_and(|status| status.code() == Some(SYNTAX_ERROR))
}

#[derive(Debug, Default)]
pub struct Findings {
    pub notes: Vec<&'static str>,
    /// The ways in which it tries to stop keepalived that have no effect on this daemon.
    pub missed_stops: Vec<&'static str>,
}

/// Inspects the command `line`, whose program is `file`. Returns the reason if it cannot run.
pub fn inspect(file: Option<&Path>, line: &str) -> Result<Findings, String> {
    let mut bytes = Vec::new();
    // Without the contents, there is only the line to go by.
    let is_read = file.is_some_and(|file| {
        fs::File::open(file)
            .and_then(|f| f.take(LONGEST).read_to_end(&mut bytes))
            .is_ok()
    });
    let script = Some(String::from_utf8_lossy(&bytes)).filter(|text| is_read && !text.starts_with("\x7fELF"));
    let mut notes = Vec::new();
    let mut missed_stops = Vec::new();
    match script.as_deref().map(interpreter) {
        Some(Some(name)) if name.starts_with('/') && program(name).is_none() => {
            let remedy = if name.ends_with('\r') {
                "; convert it to Unix line endings"
            } else {
                ""
            };
            return Err(format!("not run, because its interpreter {name:?} is missing{remedy}"));
        }
        Some(None) => notes.push(
            "does not begin with #!, so keepalived cannot run it and counts it as successful; hb_vrrp runs it with sh",
        ),
        Some(Some(_)) | None => {}
    }
    let lines = || {
        script
            .iter()
            .flat_map(|text| text.lines())
            .chain([line])
            .filter(|line| !line.trim_start().starts_with('#'))
    };
    if lines().any(|line| stops_service(line, "hb_vrrp")) && replaces_keepalived() && !is_aliased() {
        missed_stops.push(
            "controls the service hb_vrrp, which heartbeat-keepalived has replaced, so it causes no failover; \
             name the service keepalived",
        );
    }
    if lines().any(|line| stops_service(line, "keepalived")) && !is_our_service() {
        missed_stops.push(
            "controls the service keepalived, which is not this daemon, so it causes no failover; \
             install heartbeat-keepalived and run that service, or name the service hb_vrrp",
        );
    }
    if lines().any(searches_by_command_line) && !is_our_command() {
        let text = "looks for a command named keepalived, which is only the process name of hb_vrrp; \
                    install heartbeat-keepalived and run that service, or use pgrep -x, pkill or killall";
        if lines().any(|line| words(line).iter().any(|word| ["kill", "pkill"].contains(word))) {
            missed_stops.push(text);
        } else {
            notes.push(text);
        }
    }
    let uses_own_path = || lines().any(|line| ["$0", "${0", "BASH_SOURCE"].iter().any(|name| line.contains(name)));
    if script.is_some() && file.is_some_and(Path::is_symlink) && uses_own_path() {
        notes.push("is a link, and $0 is the path as written, whereas keepalived runs the target");
    }
    if lines().any(searches_by_old_name) {
        notes.push("looks for a process named hb_vrrp, but the process is named keepalived");
    }
    Ok(Findings { notes, missed_stops })
}

fn interpreter(script: &str) -> Option<&str> {
    let line = script.strip_prefix("#!")?.trim_start_matches([' ', '\t']);
    line.split([' ', '\t', '\n']).next()
}

/// The words of a line of shell, without directories.
fn words(line: &str) -> Vec<&str> {
    let all = line.split(|c: char| c.is_whitespace() || "'\"`();|&".contains(c));
    let names = all.map(|word| word.rsplit_once("bin/").map_or(word, |(_, name)| name));
    names.filter(|word| !word.is_empty()).collect()
}

fn stops_service(line: &str, name: &str) -> bool {
    let words = words(line);
    let has = |names: &[&str]| words.iter().any(|word| names.contains(word));
    let by_manager =
        has(&["systemctl", "service", "invoke-rc.d", "rc-service"]) && has(&[name, &format!("{name}.service")]);
    has(&["stop", "restart", "kill", "--now"]) && (by_manager || line.contains(&format!("init.d/{name}")))
}

fn searches_by_command_line(line: &str) -> bool {
    words(line)
        .windows(2)
        .any(|pair| matches!(pair, ["pidof" | "grep" | "-f", "keepalived"]))
}

fn searches_by_old_name(line: &str) -> bool {
    let words = words(line);
    words.contains(&"hb_vrrp")
        && !words.contains(&"-f")
        && ["killall", "pkill", "pgrep"].iter().any(|tool| words.contains(tool))
}

fn is_our_command() -> bool {
    super::is_named_keepalived() || replaces_keepalived()
}

fn is_our_service() -> bool {
    replaces_keepalived() || is_aliased()
}

/// Whether keepalived's command, and therefore its service, runs hb_vrrp, and this process is not another service.
fn replaces_keepalived() -> bool {
    let is_linked = fs::canonicalize("/usr/sbin/keepalived").is_ok_and(|path| path.ends_with("hb_vrrp"));
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    is_linked && !groups.lines().any(|line| line.ends_with("/hb_vrrp.service"))
}

/// Whether the name that the service manager finds first is a link to hb_vrrp's service.
fn is_aliased() -> bool {
    let units = [
        "/etc/systemd/system",
        "/usr/local/lib/systemd/system",
        "/usr/lib/systemd/system",
        "/lib/systemd/system",
    ];
    let units = units.map(|directory| format!("{directory}/keepalived.service"));
    let mut found = units
        .iter()
        .map(String::as_str)
        .chain(["/etc/init.d/keepalived"])
        .filter_map(|path| fs::canonicalize(path).ok());
    found
        .next()
        .is_some_and(|path| path.file_stem().is_some_and(|name| name == "hb_vrrp"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ways_of_stopping_keepalived_that_miss_hb_vrrp_are_recognized() {
        #[rustfmt::skip]
        let table = [
            ("pidof nginx || /usr/bin/systemctl stop keepalived.service", true,  false),
            ("service keepalived stop",                                   true,  false),
            ("/etc/init.d/keepalived restart",                            true,  false),
            ("kill $(pidof keepalived)",                                  false, true),
            ("ps ax | grep 'keepalived' | awk '{print $1}' | xargs kill", false, true),
            ("systemctl stop nginx >>/etc/keepalived/log",                false, false),
            ("pidof nginx || killall keepalived",                         false, false),
        ];
        for (line, service, command) in table {
            assert_eq!(
                (stops_service(line, "keepalived"), searches_by_command_line(line)),
                (service, command),
                "{line}"
            );
        }
    }
}
