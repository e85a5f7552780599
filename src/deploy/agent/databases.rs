//! Chooses the script in check.d that finds out whether a database answers.

use crate::protocol::Check;
use ha_base::paths;
use ha_base::time::Duration;
use ha_scripts::environment::SAFE_PATH;
use ha_scripts::job::Exit;
use ha_scripts::runner::{Program, run_program};
use std::path::Path;

const TIMEOUT: Duration = Duration::from_secs(20);
/// The exit status of PostgreSQL's script during a start, a crash recovery or a shutdown.
const REJECTING: u64 = 1;

fn is_any_installed(tools: &[&str]) -> bool {
    tools.iter().any(|tool| Path::new(tool).is_file())
}

fn script(name: &str) -> String {
    paths::config().join("check.d").join(name).display().to_string()
}

/// `version` is the rest of the service's name, such as `@15-main` on Debian or `-15` with the upstream RPMs.
fn of_postgresql(version: &str) -> Option<Check> {
    if !is_any_installed(&[&format!("/usr/pgsql{version}/bin/pg_isready"), "/usr/bin/pg_isready"]) {
        return None;
    }
    let mut command = script("postgresql");
    if let Some(instance) = version.strip_prefix('@') {
        let (version, name) = instance.split_once('-')?;
        command += &format!(" --cluster {version}/{name}");
    }
    Some(Check {
        command,
        starting: Some(REJECTING),
        // Only Debian's script stops waiting for the server.
        recovers_in_start: !Path::new("/usr/bin/pg_ctlcluster").exists(),
        ..Check::default()
    })
}

fn of_mariadb() -> Option<Check> {
    is_any_installed(&["/usr/bin/mariadb-admin", "/usr/bin/mysqladmin"]).then(|| Check {
        command: script("mysql"),
        recovers_in_start: true,
        ..Check::default()
    })
}

/// `service` is the name of a unit or a script. If it is running, the check is tried.
pub fn check(service: &str, is_running: bool) -> Option<Check> {
    let name = service.strip_suffix(".service").unwrap_or(service);
    let mut check = match name.strip_prefix("postgresql") {
        Some(version) if is_version(version) => of_postgresql(version)?,
        _ if ["mariadb", "mysql", "mysqld"].contains(&name) => of_mariadb()?,
        _ => return None,
    };
    if is_running {
        check.fault = fault(&check);
    }
    Some(check)
}

fn is_version(suffix: &str) -> bool {
    let number = suffix.strip_prefix(['@', '-']);
    suffix.is_empty() || number.is_some_and(|number| number.starts_with(|c: char| c.is_ascii_digit()))
}

fn fault(check: &Check) -> Option<String> {
    let mut words = check.command.split(' ');
    let outcome = run_program(Program {
        path: words.next()?.into(),
        args: words.map(str::to_owned).collect(),
        env: vec![("PATH".to_owned(), SAFE_PATH.to_owned())],
        limit: TIMEOUT,
        quiet: true,
        ..Program::default()
    });
    (outcome.exit != Exit::Code(0)).then(|| outcome.last_words().unwrap_or("no answer").to_owned())
}
