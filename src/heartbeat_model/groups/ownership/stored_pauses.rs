//! What a node stores about the paused groups, because after a restart of the whole cluster no peer can tell it: whether they
//! were down, and which resources they had in case they are renamed.
//!
//! The text has one line for each paused group: `up` or `down`, followed by its resources.

use super::maintenance;
use crate::groups::state::cluster::Cluster;
use crate::groups::state::group::Group;
use crate::groups::state::marks::{self, Marks, Switch};

const DOWN: &str = "down";

struct StoredPause<'a> {
    is_down: bool,
    key: &'a str,
    resources: Vec<&'a str>,
}

fn parse(line: &str) -> Option<StoredPause<'_>> {
    let (state, resources) = line.split_once(' ')?;
    let resources: Vec<&str> = resources.split(' ').collect();
    Some(StoredPause {
        is_down: state == DOWN,
        key: resources[0],
        resources,
    })
}

/// The text to store now.
pub(crate) fn text(cluster: &Cluster) -> String {
    if let Some(unused) = &cluster.stored_pauses {
        return unused.clone();
    }
    let mut text = String::new();
    for group in cluster.groups.iter().filter(|group| group.is_paused) {
        let state = if group.is_kept_down() { DOWN } else { "up" };
        let names: Vec<&str> = group
            .spec
            .resources
            .iter()
            .map(|resource| resource.name.as_str())
            .collect();
        text += &format!("{state} {}\n", names.join(" "));
    }
    text
}

/// Keeps those groups down that were down. The peers learn of that with the first claims.
pub(crate) fn restore(cluster: &mut Cluster, text: &str) {
    for stored in text.lines().filter_map(parse).filter(|stored| stored.is_down) {
        if let Some(i) = cluster.group_index(Some(stored.key))
            && cluster.groups[i].is_paused
        {
            cluster.groups[i].keep_down(cluster.scripts.now);
        }
    }
    cluster.stored_pauses = Some(text.to_owned());
}

/// A restart or a move on any node can load a file that renames a paused group.
pub(crate) fn note_before_edit(cluster: &mut Cluster) {
    cluster.stored_pauses = Some(text(cluster));
}

/// Passes the pauses of renamed groups on to the groups that have their resources. Call this when the peers have had time to
/// report, because they may have ended a pause.
pub(crate) fn follow_renames(cluster: &mut Cluster) {
    let Some(text) = cluster.stored_pauses.take() else {
        return;
    };
    for stored in text.lines().filter_map(parse) {
        let pauses = &cluster.marks.get().paused;
        let Some(time) = marks::since(pauses, stored.key) else {
            continue;
        };
        if cluster.group_index(Some(stored.key)).is_some() {
            continue;
        }
        let mut paused = Vec::new();
        for i in stored.resources.iter().filter_map(|name| only_line_with(cluster, name)) {
            let name = cluster.groups[i].key().to_string();
            if pauses.iter().all(|own| own.name != name || own.time <= time) {
                paused.push((i, Switch { name, on: true, time }));
            }
        }
        for (i, switch) in paused {
            if stored.is_down {
                cluster.groups[i].keep_down(cluster.scripts.now);
            }
            let paused = vec![switch];
            maintenance::merge(
                cluster,
                Marks {
                    paused,
                    ..Marks::default()
                },
            );
        }
    }
}

/// A resource of several lines says nothing.
fn only_line_with(cluster: &Cluster, name: &str) -> Option<usize> {
    let has_it = |line: &Group| {
        line.listed_resources()
            .iter()
            .any(|resource| resource.name.as_str() == name)
    };
    let mut lines = (0..cluster.groups.len()).filter(|i| has_it(&cluster.groups[*i]));
    let first = lines.next();
    if lines.next().is_none() { first } else { None }
}
