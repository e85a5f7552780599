//! What `heartbeat -t` shows about the dependencies between the lines of haresources.

use ha_base::secret;
use ha_base::sorted::{self, Map};
use ha_conf::haresources::{Entry, LineRules, Role, dependencies};
use ha_conf::{Complaint, Haresources, Severity};
use std::path::Path;

/// The maximum number of resources that are named in one list. The nearest ones are chosen.
const MAX_NAMED: usize = 4;

/// One sentence for each resource that needs or follows another line. A resource on several lines of a family has one for all.
pub fn describe(file: &Haresources, rules: &LineRules) -> Vec<String> {
    let entries = dependencies(&file.groups, rules);
    let family = |entry: &Entry| {
        let own_line = if rules.are_independent { entry.line } else { 0 };
        (&file.groups[entry.line].node, own_line)
    };
    let mut resources: Vec<Vec<&Entry>> = Vec::new();
    let mut positions = Map::new();
    for entry in entries.iter().filter(|entry| entry.role.has_dependencies()) {
        let key = (family(entry), &entry.resource.name);
        let at = *positions.entry(key).or_insert(resources.len());
        if at == resources.len() {
            resources.push(Vec::new());
        }
        resources[at].push(entry);
    }
    let mut sentences = Vec::new();
    for (at, occurrences) in resources.iter().enumerate() {
        let first = occurrences[0];
        let mut needs: Vec<usize> = occurrences.iter().flat_map(|entry| entry.needs.clone()).collect();
        needs.retain(|need| occurrences.len() > 1 || entries[*need].line != first.line);
        sorted::sort(&mut needs);
        needs.dedup();
        let needed: Vec<&Entry> = needs.iter().map(|need| &entries[*need]).collect();
        let is_followed = |other: &&Entry| {
            let is_earlier = other.line != first.line && other.rank < first.rank && family(other) == family(first);
            is_earlier && first.role == Role::Service && other.role == Role::Service
        };
        let mut followed: Vec<&Entry> = resources[..at].iter().map(|all| all[0]).filter(is_followed).collect();
        followed.retain(|other| needed.iter().all(|need| need.resource != other.resource));
        let clauses = [("needs", needed), ("merely follows", followed)];
        let clauses = clauses.iter().filter(|(_, others)| !others.is_empty());
        let clauses: Vec<String> = clauses
            .map(|(verb, others)| format!("{verb} {}", list(file, others)))
            .collect();
        if !clauses.is_empty() {
            sentences.push(format!("{} {}", name(first), clauses.join("; it ")));
        }
    }
    sentences
}

/// A warning about the first resource that needs something which needs it.
pub(super) fn circle(path: &Path, file: &Haresources, rules: &LineRules) -> Option<Complaint> {
    let entries = dependencies(&file.groups, rules);
    let entry = entries.iter().find(|entry| entry.is_circular)?;
    Some(Complaint {
        file: path.to_owned(),
        line: file.groups[entry.line].line,
        severity: Severity::Warning,
        message: format!(
            "{} is on several lines, and needs a resource that needs it; list all storage before it, and list shared \
             services in the same order on each line",
            name(entry)
        ),
        is_risk: true,
    })
}

fn name(entry: &Entry) -> String {
    secret::hide(entry.resource.name.as_str()).escape_debug().to_string()
}

fn list(file: &Haresources, providers: &[&Entry]) -> String {
    let omitted = providers.len().saturating_sub(MAX_NAMED);
    let describe = |provider: &&Entry| format!("{} (line {})", name(provider), file.groups[provider.line].line);
    let mut names: Vec<String> = providers[omitted..].iter().map(describe).collect();
    if omitted > 0 {
        names.push(format!("and {omitted} more"));
    }
    names.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::haresources;

    #[test]
    fn what_a_resource_needs_or_follows_on_other_lines_is_described() {
        #[rustfmt::skip]
        let table: [(&str, &[&str]); 6] = [
            ("a 10.0.0.1 web\na 10.0.0.2 LVM db",  &["db merely follows web (line 1)"]),
            ("a mymount\na db",                    &["db needs mymount (line 1)"]),
            ("a LVM\nb db",                        &[]),
            ("a 10.0.0.1 LVM db\n\na app",         &["app needs LVM (line 1); it merely follows db (line 1)"]),
            ("a LVM nfs 10.0.0.1\na ZFS nfs 10.0.0.2", &["nfs needs LVM (line 1), ZFS (line 2)"]),
            ("a b c d e f\na g",                   &["g merely follows c (line 1), d (line 1), e (line 1), f (line 1), and 1 more"]),
        ];
        for (text, sentences) in table {
            let file = haresources::parse("f".as_ref(), text, &[]).value.unwrap();
            let rules = LineRules {
                are_independent: false,
                own_scripts: vec!["mymount".to_owned()],
            };
            assert_eq!(describe(&file, &rules), sentences, "{text}");
        }
    }
}
