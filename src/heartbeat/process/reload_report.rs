//! What `heartbeat -t` and `heartbeat -r` print about an edited haresources.

use crate::check::edits::{self, Change};
use crate::tools::host_status;
use ha_base::secret;
use ha_base::status::{Group, GroupState, NodeState, Status};
use ha_base::time::Duration;
use ha_conf::{HaCf, Haresources};
use ha_ipc::client::Client;

/// Longer lists are abbreviated.
const MAX_LINES: usize = 20;
/// `heartbeat -r` waits this long for the changes to take effect, and the second time while their scripts are running.
const WAIT: Duration = Duration::from_secs(3);
const WAIT_FOR_SCRIPTS: Duration = Duration::from_secs(60);
/// A peer reports a file that has just been copied to it within this time.
const PEERS_NOTICE_WITHIN: Duration = Duration::from_millis(700);
const POLL: Duration = Duration::from_millis(100);

fn indented(lines: Vec<String>) -> String {
    let more = lines.len().saturating_sub(MAX_LINES);
    let rest = (more > 0).then(|| format!("and {more} more"));
    let lines = lines.into_iter().take(MAX_LINES).chain(rest);
    lines.map(|line| format!("  {line}\n")).collect()
}

fn list(title: &str, changes: &[Change<'_>]) -> String {
    match changes {
        [] => String::new(),
        _ => format!(
            "heartbeat: {title}:\n{}",
            indented(changes.iter().map(Change::to_string).collect())
        ),
    }
}

pub(super) fn preview(old: &Haresources, new: &Haresources, cf: Option<&HaCf>) -> String {
    list("a reload would", &edits::effects(old, new, cf))
}

pub(super) fn dependencies(file: &Haresources, cf: Option<&HaCf>) -> String {
    let sentences = crate::check::dependencies::describe(file, &cf.map(HaCf::line_rules).unwrap_or_default());
    if sentences.is_empty() {
        return String::new();
    }
    format!("heartbeat: dependencies between lines:\n{}", indented(sentences))
}

/// How far the daemon has got with one group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Stage {
    Postponed,
    Running,
    Failed,
}

/// Waits for the daemon to act on a reload, and describes the result. It is an error if a script has failed.
pub(super) fn outcome(old: &Haresources, new: &Haresources, cf: Option<&HaCf>) -> Result<String, String> {
    let changes = edits::effects(old, new, cf);
    if changes.is_empty() {
        return Ok(String::new());
    }
    let mut text = list("reloading haresources", &changes);
    let Some(status) = await_changes(new, &changes) else {
        let names = awaited_nodes();
        if !names.is_empty() {
            return Ok(format!(
                "{}heartbeat: nothing has changed yet, because the new haresources is not on {}; make the same edit there, or run \
                 ha_propagate\n",
                list("once all nodes have this haresources, the reload will", &changes),
                names.join(", ")
            ));
        }
        return Ok(text + "heartbeat: the daemon has not confirmed the reload; see the log\n");
    };
    let (failed, waiting): (Vec<_>, Vec<_>) =
        (unfinished(&status, new, &changes).into_iter()).partition(|(stage, _)| *stage == Stage::Failed);
    let has_failed = !failed.is_empty();
    for (title, groups) in [
        ("postponed or still in progress (see cl_status status)", waiting),
        ("the file is loaded, but these changes have failed", failed),
    ] {
        if !groups.is_empty() {
            let lines = groups.into_iter().map(|(_, line)| line).collect();
            text += &format!("heartbeat: {title}:\n{}", indented(lines));
        }
    }
    for node in status.nodes.iter().filter(|n| !n.haresources_differ.is_empty()) {
        if node.status != NodeState::Dead {
            let name = &node.name;
            text += &format!(
                "heartbeat: node {name} has a different haresources; run `ha_propagate haresources` to copy this one\n"
            );
        }
    }
    if has_failed { Err(text) } else { Ok(text) }
}

fn await_changes(new: &Haresources, changes: &[Change<'_>]) -> Option<Status> {
    let (begun, mut status) = (ha_sys::now(), None);
    loop {
        std::thread::sleep(POLL);
        if edits::loaded_haresources().is_some_and(|loaded| edits::changes(&loaded, new).is_empty()) {
            status = ask_status();
        } else if ha_sys::now() >= begun + PEERS_NOTICE_WITHIN && !awaited_nodes().is_empty() {
            return None;
        }
        let patience = |(stage, _): (Stage, String)| match stage {
            Stage::Postponed => WAIT,
            Stage::Running => WAIT_FOR_SCRIPTS,
            Stage::Failed => Duration::ZERO,
        };
        let longest = |status| unfinished(status, new, changes).into_iter().map(patience).max();
        if ha_sys::now() >= begun + status.as_ref().map_or(Some(WAIT), longest).unwrap_or_default() {
            return status;
        }
    }
}

fn awaited_nodes() -> Vec<String> {
    let Some(status) = ask_status() else { return Vec::new() };
    let awaited = status
        .nodes
        .iter()
        .filter(|node| node.lacks_edit && node.name != status.node);
    awaited.map(|node| node.name.clone()).collect()
}

pub(super) fn ask_status() -> Option<Status> {
    let mut client = Client::connect(WAIT).ok()?;
    let status = host_status::ask(&mut client).ok();
    let _ = client.signoff();
    status
}

/// The affected groups that are not running as the new file defines them.
fn unfinished(status: &Status, new: &Haresources, changes: &[Change<'_>]) -> Vec<(Stage, String)> {
    let affected: ha_base::sorted::Set<_> = changes.iter().map(|c| secret::hide(c.group().as_str())).collect();
    let describe = |group: &Group| {
        let line = new.groups.iter().find(|g| secret::hide(g.key().as_str()) == group.key);
        let listed = (line.iter().flat_map(|g| &g.resources)).map(|r| secret::hide(r.name.as_str()));
        let is_applied = listed.eq(group.resources.iter().map(String::as_str));
        let failure = group.failed.iter().find(|f| f.node == status.node);
        let (stage, what) = match (group.here, &group.change_failure) {
            (_, Some(why)) => (Stage::Failed, format!("keeps running, but {why}")),
            (GroupState::Running, _) if group.changing => (Stage::Running, "is being changed".to_owned()),
            (GroupState::Running, _) if is_applied => return None,
            (GroupState::Running, _) => (Stage::Postponed, "is still running with its old resources".to_owned()),
            (GroupState::Starting | GroupState::Stopping, _) => (Stage::Running, format!("is {}", group.here)),
            (GroupState::Blocked, _) => (Stage::Failed, "is blocked".to_owned()),
            _ => match failure.map(|f| (f.unready, f.why.as_deref().unwrap_or(""))) {
                Some((false, why)) => (Stage::Failed, format!("has failed on this node: {why}")),
                _ if !group.owners.is_empty() => return None,
                _ if !status.unreachable.is_empty() => {
                    (Stage::Postponed, "is waiting for an unreachable node".to_owned())
                }
                Some((true, why)) => (Stage::Postponed, format!("is not running on any node: {why}")),
                None => (Stage::Postponed, "is not running on any node".to_owned()),
            },
        };
        Some((stage, format!("group {} {what}", group.key).escape_debug().to_string()))
    };
    let groups = status.groups.iter().filter(|g| affected.contains(g.key.as_str()));
    groups.filter_map(describe).collect()
}
