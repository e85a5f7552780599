//! What `heartbeat -t` shows about the dependencies between the lines of haresources.

use ha_base::secret;
use ha_base::sorted::Map;
use ha_conf::haresources::{Entry, dependencies};
use ha_conf::{HaCf, Haresources};

/// The maximum number of dependencies that are named for one resource. The nearest ones are chosen.
const MAX_NAMED: usize = 4;

/// One sentence for each resource that depends on another line. A resource on several lines of a family has one for all.
pub fn describe(file: &Haresources, cf: Option<&HaCf>) -> Vec<String> {
    let are_independent = cf.is_some_and(|cf| cf.independent_groups);
    let entries = dependencies(&file.groups, are_independent);
    let mut resources: Vec<Vec<&Entry>> = Vec::new();
    let mut positions = Map::new();
    for entry in &entries {
        let own_line = if are_independent { entry.line } else { 0 };
        let key = (&file.groups[entry.line].node, own_line, &entry.resource.name);
        let at = *positions.entry(key).or_insert(resources.len());
        if at == resources.len() {
            resources.push(Vec::new());
        }
        resources[at].push(entry);
    }
    let mut sentences = Vec::new();
    for occurrences in resources {
        let is_shared = occurrences.len() > 1;
        let mut needs: Vec<usize> = Vec::new();
        for entry in &occurrences {
            needs.extend(
                entry
                    .needs
                    .iter()
                    .filter(|need| is_shared || entries[**need].line != entry.line),
            );
        }
        ha_base::sorted::sort(&mut needs);
        needs.dedup();
        if !needs.is_empty() {
            let providers: Vec<&Entry> = needs.iter().map(|need| &entries[*need]).collect();
            sentences.push(format!(
                "{} depends on {}",
                name(occurrences[0]),
                list(file, &providers)
            ));
        }
    }
    sentences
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
    fn only_the_dependencies_on_other_lines_are_described() {
        #[rustfmt::skip]
        let table: [(&str, &[&str]); 5] = [
            ("a 10.0.0.1 web\na 10.0.0.2 LVM db",  &[]),
            ("a LVM\nb db",                        &[]),
            ("a 10.0.0.1 LVM db\n\na app",         &["app depends on LVM (line 1), db (line 1)"]),
            ("a LVM nfs 10.0.0.1\na ZFS nfs 10.0.0.2", &["nfs depends on LVM (line 1), ZFS (line 2)"]),
            ("a b c d e f\na g",                   &["g depends on c (line 1), d (line 1), e (line 1), f (line 1), and 1 more"]),
        ];
        for (text, sentences) in table {
            let file = haresources::parse("f".as_ref(), text, &[]).value.unwrap();
            assert_eq!(describe(&file, None), sentences, "{text}");
        }
    }
}
