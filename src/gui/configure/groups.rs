//! Converts haresources between form and text, and predicts the effect of a new file. Unedited lines are preserved, and
//! passwords are masked.

use crate::plan::{Move, Plan};
use ha_base::ids::NodeName;
use ha_base::json::{Json, object};
use ha_base::secret;
use ha_conf::{GroupSpec, Haresources, Severity, haresources, saved};
use ha_heartbeat_model::groups::place;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The masks with which `secret::hide` replaces a password in a resource.
const STARS: [&str; 2] = ["=***", ":***"];

/// Returns the file with its passwords masked.
pub fn shown(file: &[u8]) -> String {
    let text = saved::decode(file);
    text.lines()
        .flat_map(|line| [secret::hide(line), "\n".into()])
        .collect()
}

/// Builds the new file from `typed`, restoring the old file's passwords and the original encoding of its comments.
pub fn restored(typed: &str, old: &[u8]) -> Result<Vec<u8>, String> {
    let text = saved::decode(old);
    let mut meant: BTreeMap<String, BTreeSet<&[u8]>> = BTreeMap::new();
    for part in text.lines().chain(text.split_whitespace()) {
        let hidden = secret::hide(part).into_owned();
        meant.entry(hidden).or_default().insert(part.as_bytes());
    }
    let only = |shown: &str| meant.get(shown).filter(|all| all.len() == 1)?.first().copied();
    let lines = old.split(|b| b"\r\n".contains(b));
    let foreign: Vec<&[u8]> = lines.filter(|l| str::from_utf8(l).is_err()).collect();
    let mut new = Vec::new();
    for (number, line) in (1..).zip(typed.lines()) {
        if let Some(same) = only(line) {
            let bytes = foreign.iter().find(|l| String::from_utf8_lossy(l).as_bytes() == same);
            new.extend(bytes.copied().unwrap_or(same));
        } else {
            for part in line.split_inclusive(char::is_whitespace) {
                let (word, blank) = part.split_at(part.trim_end().len());
                let again = || format!("line {number}: {word} has changed; replace the asterisks with its password");
                new.extend(match STARS.iter().any(|stars| word.contains(stars)) {
                    true => only(word).ok_or_else(again)?,
                    false => word.as_bytes(),
                });
                new.extend(blank.as_bytes());
            }
        }
        new.push(b'\n');
    }
    Ok(new)
}

/// Splits the text into parts, each with its original text in `written`. Groups also have `node`, `resources` and
/// `comment`.
pub fn of_text(text: &str) -> Result<Json, String> {
    let parsed = haresources::parse(Path::new("haresources"), text, &[]);
    if let Some(error) = parsed.complaints.iter().find(|c| c.severity == Severity::Error) {
        return Err(format!("line {}: {}", error.line, error.message));
    }
    let groups = parsed.value.unwrap_or_default().groups;
    let mut parts = Vec::new();
    let mut lines = (1..).zip(text.lines());
    while let Some((number, line)) = lines.next() {
        let Some(group) = groups.iter().find(|g| g.line == number) else {
            parts.push(object([("written", line.into())]));
            continue;
        };
        let mut written = line.to_owned();
        while written.ends_with('\\')
            && !written.contains('#')
            && let Some((_, more)) = lines.next()
        {
            written = format!("{written}\n{more}");
        }
        let resources: Vec<&str> = group.resources.iter().map(|r| r.name.as_str()).collect();
        parts.push(object([
            ("written", written.as_str().into()),
            ("node", group.node.as_str().into()),
            ("resources", resources.join(" ").as_str().into()),
            ("comment", written.find('#').map(|at| &written[at..]).into()),
        ]));
    }
    Ok(Json::List(parts))
}

/// Converts a form to text. A group that has been edited has no `written` field.
pub fn to_text(form: &Json) -> String {
    let line = |part: &Json| match part.get("written") {
        Json::Text(written) => format!("{written}\n"),
        _ => {
            let words = ["node", "resources", "comment"].map(|name| part.get(name).text());
            format!("{}\n", words.join(" ").trim_end())
        }
    };
    form.items().iter().map(line).collect()
}

/// Lists removed lines with the prefix `-`, and added lines with `+`.
pub fn difference(old: &str, new: &str) -> String {
    let only = |sign: &str, text: &str, other: &str| -> String {
        let other: BTreeSet<&str> = other.lines().collect();
        let lines = text.lines().filter(|line| !other.contains(line));
        lines.flat_map(|line| [sign, line, "\n"]).collect()
    };
    only("- ", old, new) + &only("+ ", new, old)
}

fn texts(list: &Json) -> Vec<String> {
    list.items().iter().map(|item| item.text().to_owned()).collect()
}

/// Returns the resource names as they appear in the status.
fn resources(group: &GroupSpec) -> Vec<String> {
    let names = group.resources.iter().map(|r| secret::hide(r.name.as_str()));
    names.map(Into::into).collect()
}

/// Predicts the effect of reloading the new file on all nodes. `status` is heartbeat's current status.
pub fn plan(status: &Json, new: &Haresources) -> Result<Plan, String> {
    let nodes = status.get("nodes").items().iter();
    let active = nodes.clone().filter(|n| n.get("status").text() == "active");
    let active: Vec<NodeName> = active.filter_map(|n| n.get("name").text().parse().ok()).collect();
    let old = status.get("groups").items();
    let was = |group: &GroupSpec| old.iter().find(|g| g.get("key").text() == resources(group)[0]);
    let mut plan = Plan::default();
    for node in nodes.filter(|n| !n.get("haresources_differ").items().is_empty()) {
        let name = node.get("name").text();
        plan.notes.push(format!(
            "{name} already has a different file, and may be running groups that this plan does not cover"
        ));
    }
    for before in old.iter().filter(|g| !g.get("owners").items().is_empty()) {
        let (key, had) = (before.get("key").text(), texts(before.get("resources")));
        let after = new.groups.iter().find(|g| resources(g)[0] == key);
        let has = after.map(resources).unwrap_or_default();
        let gains = |g: &GroupSpec, r: &String| {
            resources(g).contains(r) && !was(g).is_some_and(|g| texts(g.get("resources")).contains(r))
        };
        let mut lost = had.iter().filter(|r| !has.contains(r));
        if let Some(twice) = lost.find(|r| new.groups.iter().any(|g| gains(g, r))) {
            return Err(format!(
                "{twice} would move from group {key} to another group, and could run twice while the nodes have \
                 different files; first remove the line for {key} on all nodes, then add the new lines"
            ));
        }
        let Some(after) = after else {
            plan.moves.push(Move {
                service: key.to_owned(),
                from: texts(before.get("owners")),
                to: Vec::new(),
            });
            continue;
        };
        if has != had {
            plan.notes.push(format!(
                "{key} stays on its node: removed resources are stopped, new ones are started, and the services that \
                 depend on them are restarted"
            ));
        } else if before.get("preferred").text() != after.node.as_str() {
            plan.notes.push(format!(
                "{key} gets {} as its preferred node, but does not move now",
                after.node
            ));
        }
    }
    // A reload clears failures, so groups that are down are started again.
    let unserved = |group: &&GroupSpec| was(group).is_none_or(|g| g.get("owners").items().is_empty());
    let joins_siblings = *status.get("independent_groups") == Json::Bool(false);
    for group in new.groups.iter().filter(unserved) {
        let siblings = new.groups.iter().filter(|g| g.node == group.node);
        let mut hosts = siblings.filter_map(|g| texts(was(g)?.get("owners")).into_iter().next());
        let host = joins_siblings.then(|| hosts.next()).flatten();
        let first = || place::choose(&group.node, &active.iter().collect::<Vec<_>>()).map(ToString::to_string);
        plan.moves.push(Move {
            service: resources(group).remove(0),
            from: Vec::new(),
            to: host.or_else(first).into_iter().collect(),
        });
    }
    Ok(plan)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_not_touched_stays_and_passwords_do_not_leave() {
        let old = b"# f\xfcr alle\r\nn1\t10.0.0.1 \\\r\n  db::passwd=geheim::x=1 # why\r\n";
        let text = shown(old);
        assert!(!text.contains("geheim"));
        let form = of_text(&text).unwrap();
        assert_eq!(form.items()[1].get("comment").text(), "# why");
        assert_eq!(to_text(&form), text);
        let new = restored(&text.replace("# why", "web"), old).unwrap();
        assert_eq!(new, b"# f\xfcr alle\nn1\t10.0.0.1 \\\n  db::passwd=geheim::x=1 web\n");
        assert!(
            restored(&text.replace("x=1", "x=2"), old)
                .unwrap_err()
                .starts_with("line 3: ")
        );
        let wide: Vec<u8> = "\u{feff}# für\r\nn1 a\r\n"
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect();
        assert_eq!(restored(&shown(&wide), &wide).unwrap(), "# für\nn1 a\n".as_bytes());
    }

    #[test]
    fn stars_that_could_mean_two_passwords_are_not_guessed() {
        let old = b"n1 a db::passwd=one\nn1 b db::passwd=two\n";
        assert_eq!(restored(&shown(old), old).unwrap(), old);
        assert!(restored("n2 b db::passwd=***\n", old).is_err());
    }

    #[test]
    fn a_new_line_is_planned_on_the_node_of_its_siblings() {
        for (independent, expected) in [("false", "n2"), ("true", "n1"), ("null", "n1")] {
            let status = format!(
                r#"{{"nodes":[{{"name":"n1","status":"active"}},{{"name":"n2","status":"active"}}],
                "independent_groups":{independent},
                "groups":[{{"key":"a","resources":["a"],"preferred":"n1","owners":["n2"]}}]}}"#
            );
            let new = haresources::parse(Path::new(""), "n1 a\nn1 b", &[]).value.unwrap();
            assert_eq!(
                plan(&Json::parse(&status).unwrap(), &new).unwrap().moves[0].to,
                [expected]
            );
        }
    }

    #[test]
    fn a_resource_does_not_change_its_group_in_one_step() {
        let status = r#"{"nodes":[{"name":"n1","status":"active"},{"name":"n2","status":"dead"}],
            "groups":[{"key":"a","resources":["a","disk"],"preferred":"n1","owners":["n1"]}]}"#;
        let plan = |text: &str| {
            let new = haresources::parse(Path::new(""), text, &[]).value.unwrap();
            plan(&Json::parse(status).unwrap(), &new)
        };
        for text in ["n1 b disk", "n1 a\nn1 b disk", "n1 disk a"] {
            assert!(plan(text).unwrap_err().contains("could run twice"), "{text}");
        }
        let moves = plan("n2 b").unwrap().moves;
        let moves: Vec<_> = moves.iter().map(|m| (&*m.service, m.to.join(" "))).collect();
        assert_eq!(moves, [("a", String::new()), ("b", "n1".to_owned())]);
    }
}
