//! Asks systemd, OCF agents and the supplied scripts whether the resources can start. Only commands do this, because it
//! runs programs.

use super::edits::{self, Change};
use super::machine;
use super::read::complain;
use ha_base::ids::ResourceName;
use ha_base::status::Status;
use ha_base::time::Duration;
use ha_base::{paths, secret};
use ha_conf::{Complaint, GroupSpec, HaCf, Haresources, ResourceSpec, Severity};
use ha_scripts::environment::SAFE_PATH;
use ha_scripts::job::{Exit, Finding};
use ha_scripts::ocf::{self, parameters::Declarations};
use ha_scripts::runner::{Program, run_program};
use ha_scripts::status::{BAD_ARGUMENTS, NOT_INSTALLED};
use ha_scripts::unit;

const VALIDATE_WITHIN: Duration = Duration::from_secs(5);
const LONGEST_SCRIPT: u64 = 1 << 20;

fn each_resource(groups: &Haresources) -> impl Iterator<Item = (&GroupSpec, &ResourceSpec)> {
    (groups.groups.iter()).flat_map(|group| group.resources.iter().map(move |resource| (group, resource)))
}

/// Warns of everything that [`super::load`] has not reported.
pub fn examine(groups: &Haresources) -> Vec<Complaint> {
    let (mut all, mut agents) = (Vec::new(), Declarations::default());
    for (group, resource) in each_resource(groups) {
        for Finding::CannotStart(why) | Finding::RunsTwice(why) | Finding::Advice(why) in
            findings(resource, &mut agents, true)
        {
            let message = secret::hide(&format!("{}: {why}", resource.name)).into_owned();
            complain(&mut all, &paths::haresources(), group.line, Severity::Warning, message);
        }
    }
    all
}

/// Warns of the first disk that nothing protects from a second writer.
pub fn unprotected_disk(cf: &HaCf, groups: &Haresources) -> Option<Complaint> {
    let has_drbd = each_resource(groups).any(|(_, resource)| resource.drbd_resource().is_some());
    if cf.quorum.is_some() || cf.has_fencing || has_drbd || cf.normal_nodes().nth(1).is_none() {
        return None;
    }
    let (line, message) = each_resource(groups).find_map(|(group, r)| Some((group.line, r.risk_without_fencing()?)))?;
    Some(Complaint {
        file: paths::haresources(),
        line,
        severity: Severity::Warning,
        message,
        is_risk: false,
    })
}

/// Why resources would not start on this node, or would run here without their group.
pub(super) fn faults(groups: &Haresources) -> Vec<String> {
    let mut all = Vec::new();
    let mut agents = Declarations::default();
    for (_, resource) in each_resource(groups) {
        if let Some(why) = machine::missing_program(resource) {
            all.push(why);
            continue;
        }
        for finding in findings(resource, &mut agents, false) {
            match finding {
                Finding::CannotStart(why) => all.push(format!("{}: {why}", resource.name)),
                Finding::RunsTwice(why) => all.push(why),
                Finding::Advice(_) => {}
            }
        }
    }
    all
}

/// The errors of a reload that would replace a running resource with one that cannot start.
pub fn bad_replacements(old: &Haresources, new: &Haresources, status: &Status) -> Vec<Complaint> {
    let changes = edits::changes(old, new);
    let is_running = |key: &str| {
        status
            .groups
            .iter()
            .any(|g| g.key == secret::hide(key) && !g.owners.is_empty())
    };
    let has_group = |file: &Haresources, key: &ResourceName| file.groups.iter().any(|group| group.key() == key);
    // A group gets another key if its first resource is replaced.
    let stopped_in = |key: &ResourceName| {
        let is_same = |group: &ResourceName| group == key || !(has_group(old, key) || has_group(new, group));
        changes.iter().find_map(|change| match change {
            Change::Removed { resource, group } if is_same(group) && is_running(group.as_str()) => Some(resource),
            _ => None,
        })
    };
    let (mut all, mut agents) = (Vec::new(), Declarations::default());
    let is_added = |r: &ResourceSpec| each_resource(old).all(|(_, known)| known.name != r.name);
    for (group, added) in each_resource(new).filter(|(_, resource)| is_added(resource)) {
        let Some(stopped) = stopped_in(group.key()) else {
            continue;
        };
        if let Some(why) = start_fault(added, &mut agents) {
            let message = format!(
                "a reload would stop {stopped}, and {} cannot start: {why} (heartbeat -r --force reloads anyway)",
                added.name
            );
            complain(
                &mut all,
                &paths::haresources(),
                group.line,
                Severity::Error,
                secret::hide(&message).into_owned(),
            );
        }
    }
    all
}

/// Why the resource cannot start on this node.
pub fn start_fault(resource: &ResourceSpec, agents: &mut Declarations) -> Option<String> {
    machine::missing_program(resource).or_else(|| {
        findings(resource, agents, false)
            .into_iter()
            .find_map(|finding| match finding {
                Finding::CannotStart(why) => Some(why),
                Finding::RunsTwice(_) | Finding::Advice(_) => None,
            })
    })
}

fn findings(resource: &ResourceSpec, agents: &mut Declarations, with_advice: bool) -> Vec<Finding> {
    match (resource.script.as_str(), &resource.args[..]) {
        _ if machine::is_stub(resource) => Vec::new(),
        (ocf::SCRIPT, _) => agents.check(resource).unwrap_or_default(),
        ("systemd", [name]) if unit::name::has_systemd() => unit::preflight::check(name, with_advice),
        _ => wrong_arguments(resource)
            .map(Finding::CannotStart)
            .into_iter()
            .collect(),
    }
}

/// Only a script that uses our `functions` is asked, because another might do anything for an unknown action.
fn wrong_arguments(resource: &ResourceSpec) -> Option<String> {
    let path = paths::resource_d().join(&resource.script);
    let text = ha_sys::files::read_plain(&path, LONGEST_SCRIPT).ok()?;
    let has_line = |is_it: fn(&str) -> bool| text.lines().any(is_it);
    if !has_line(|line| line.starts_with(". ") && line.contains("resource.d/functions"))
        || !has_line(|line| line == "act \"$verb\"")
    {
        return None;
    }
    let env = [
        ("PATH", SAFE_PATH.to_owned()),
        ("HA_DIR", paths::config().display().to_string()),
    ];
    let outcome = run_program(Program {
        title: resource.script.clone(),
        path,
        args: [&resource.args[..], &["validate-all".to_owned()]].concat(),
        env: env.map(|(name, value)| (name.to_owned(), value)).into(),
        limit: VALIDATE_WITHIN,
        quiet: true,
        ..Program::default()
    });
    let why = outcome.output.lines().next_back()?;
    let why = why.strip_prefix(&format!("{}: ", resource.script)).unwrap_or(why);
    matches!(outcome.exit, Exit::Code(BAD_ARGUMENTS | NOT_INSTALLED)).then(|| why.to_owned())
}
