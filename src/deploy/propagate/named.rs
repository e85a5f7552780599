//! Copies the files that ha_propagate copies only if they are named: those of the services, and the packaged scripts. A node
//! on which the administrator edits ha.cf may well have the older version of these.

use super::rollout::Target;
use crate::protocol::Verb;
use crate::terminal::{self, say};
use crate::tree::{self, Changes, Item, Kind};
use crate::{Failure, Mode};
use ha_base::json::{Json, Typed};
use ha_base::paths;
use ha_conf::service_files;
use std::collections::BTreeSet;
use std::path::Path;

fn read(target: &mut Target, name: &str) -> Result<Vec<Item>, String> {
    let reply = target.session.ask(Verb::ReadTree, name.into())?;
    Ok(Vec::from_json(&reply))
}

fn roots(target: &mut Target) -> Vec<String> {
    let reply = target.session.ask(Verb::ListTrees, Json::Null);
    Vec::from_json(&reply.unwrap_or(Json::Null))
}

/// Describes the differences from the first target, with the command that removes them. A file that cannot be read is
/// omitted.
pub fn differences(targets: &mut [Target]) -> Vec<String> {
    let mut names: BTreeSet<String> = BTreeSet::new();
    for target in targets.iter_mut() {
        names.extend(roots(target));
    }
    let mut all = Vec::new();
    let Some((source, others)) = targets.split_first_mut() else {
        return all;
    };
    for name in &names {
        let Ok(ours) = read(source, name) else { continue };
        for target in others.iter_mut() {
            if read(target, name).is_ok_and(|theirs| theirs != ours) {
                all.push(format!(
                    "{}: {name} differs, and is copied only if you name it; run ha_propagate {name} on the node with the \
                     correct version",
                    target.session.name()
                ));
            }
        }
    }
    all
}

/// Makes the other targets match the first.
pub fn copy(targets: &mut [Target], names: &[String], mode: Mode) -> Result<(), Failure> {
    let Some((source, others)) = targets.split_first_mut() else {
        return Ok(());
    };
    let ours = read_all(source, names)?;
    let our_roots = roots(source);
    let is_missing = |name: &&String| !ours.iter().any(|item| Path::new(&item.path).starts_with(name));
    if let Some(name) = names.iter().find(is_missing)
        && !mode.is_forced
    {
        terminal::refuse(&[format!(
            "{name} does not exist here; --force removes it from the other nodes"
        )])?;
    }
    let list = |target: &Target| {
        let text = target.files.text(service_files::NAME);
        service_files::parse(service_files::NAME.as_ref(), &text).value
    };
    let mut work = Vec::new();
    for target in others {
        // A file that only one node excludes would be removed or replaced.
        if list(target).is_none() || list(target) != list(source) {
            let node = target.session.name();
            let name = service_files::NAME;
            terminal::refuse(&[format!(
                "{node}: {name} is different or invalid; run ha_propagate {name} first"
            )])?;
        }
        // Each node expands a name such as /etc according to its own haresources.
        let is_named =
            |root: &String| root.starts_with('/') && names.iter().any(|name| Path::new(root).starts_with(name));
        if let Some(root) = roots(target)
            .iter()
            .find(|root| is_named(root) && !our_roots.contains(root))
        {
            let node = target.session.name();
            terminal::refuse(&[format!(
                "{node} compares {root}, but this node does not; run ha_propagate haresources first"
            )])?;
        }
        let theirs = read_all(target, names)?;
        let changes = Changes::between(&theirs, &ours);
        if let Some(large) = changes.written.iter().find(|item| item.kind == Kind::Large) {
            terminal::refuse(&[format!("{} is too large; copy it yourself, or exclude it", large.path)])?;
        }
        for path in changes.paths() {
            let difference = tree::difference(&theirs, &ours, path);
            say(&format!("{path} on {}:\n{difference}", target.session.name()));
        }
        if changes != Changes::default() {
            work.push((target, changes));
        }
    }
    if work.is_empty() {
        say(&format!("All nodes already have the same {}.", names.join(", ")));
    }
    if work.is_empty() || mode.is_dry {
        return Ok(());
    }
    terminal::confirm(mode)?;
    for (target, changes) in work {
        let unfinished = |why| Failure::Incomplete(format!("{why}\nFix the cause, then run the command again."));
        target
            .session
            .ask(Verb::WriteTree, changes.to_json())
            .map_err(unfinished)?;
        say(&format!(
            "{}: updated; the old files are in {}. No service has been reloaded.",
            target.session.name(),
            paths::config().join("previous").display()
        ));
    }
    Ok(())
}

fn read_all(target: &mut Target, names: &[String]) -> Result<Vec<Item>, String> {
    let mut all = Vec::new();
    for name in names {
        all.extend(read(target, name)?);
    }
    // One name may be part of another.
    all.sort_by(|a, b| a.path.cmp(&b.path));
    all.dedup();
    Ok(all)
}
