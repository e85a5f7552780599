//! Applying an edit to some families only, so that the others keep running as they are.

use super::{GroupSpec, ResourceSpec, parse};
use ha_base::ids::NodeName;
use ha_base::sorted::Set;

fn lines_of<'a>(lines: &'a [GroupSpec], node: &'a NodeName) -> impl Iterator<Item = &'a GroupSpec> {
    lines.iter().filter(move |line| line.node == *node)
}

/// The preferred nodes whose lines differ.
pub fn changed_families(old: &[GroupSpec], new: &[GroupSpec]) -> Set<NodeName> {
    let mut nodes: Set<NodeName> = old.iter().chain(new).map(|line| line.node.clone()).collect();
    nodes.retain(|node| {
        let resources = |lines| lines_of(lines, node).map(|line| &line.resources);
        !resources(old).eq(resources(new))
    });
    nodes
}

/// The kinds of resources that a family has in one version and not in the other. One script may mean the same thing even
/// with other arguments.
fn kinds_only_in(one: &[GroupSpec], other: &[GroupSpec], node: &NodeName) -> Set<String> {
    let resources = |lines| lines_of(lines, node).flat_map(|line| &line.resources);
    let kept: Set<String> = resources(other).map(ResourceSpec::instance).collect();
    let kind = |resource: &ResourceSpec| resource.address().map_or(resource.script.clone(), |ip| ip.to_string());
    let lost = resources(one).filter(|resource| !kept.contains(&resource.instance()));
    lost.map(kind).collect()
}

fn may_move_between(old: &[GroupSpec], new: &[GroupSpec], from: &NodeName, to: &NodeName) -> bool {
    let added = kinds_only_in(new, old, to);
    kinds_only_in(old, new, from).iter().any(|kind| added.contains(kind))
}

/// The text of a file with the new lines of these families, and the old lines of the others. Returns `None` if the whole edit
/// has to be applied, because it changes no other family, or may move a resource to or from one.
pub fn partial_edit(old: &[GroupSpec], new: &[GroupSpec], families: &Set<NodeName>) -> Option<String> {
    let mut others = changed_families(old, new);
    others.retain(|node| !families.contains(node));
    let is_tied = |other: &NodeName| {
        let exchanges = |node| may_move_between(old, new, node, other) || may_move_between(old, new, other, node);
        families.iter().any(exchanges)
    };
    if others.is_empty() || others.iter().any(is_tied) {
        return None;
    }
    let edited = new.iter().filter(|line| families.contains(&line.node));
    let kept = old.iter().filter(|line| !families.contains(&line.node));
    let text: String = edited.chain(kept).map(|line| line.canonical() + "\n").collect();
    // The first resource of a line may now appear on another one too.
    parse("haresources".as_ref(), &text, &[]).value.map(|_| text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn another_family_keeps_its_lines_unless_a_resource_may_change_families() {
        let lines = |text: &str| {
            parse("f".as_ref(), &text.replace(" / ", "\n"), &[])
                .value
                .unwrap()
                .groups
        };
        let families: Set<NodeName> = ["a".parse().unwrap()].into_iter().collect();
        #[rustfmt::skip]
        let table = [
            // old                      new                                  partial
            ("a web / b db",            "a web mail / b db",                 None),
            ("a web / b db",            "b fs db / a web mail",              Some("a web mail\nb db\n")),
            ("a web / b fs::x db",      "a fs::y web / b fs::x::noatime db", Some("a fs::y web\nb fs::x db\n")),
            ("a web / b 10.0.0.1",      "a 10.0.0.2 web / b 10.0.0.3",       Some("a 10.0.0.2 web\nb 10.0.0.1\n")),
            ("a web / b 10.0.0.1 db",   "a web 10.0.0.1/24 / b db",          None),
            ("a web / b mail db::x",    "a web db::y / b mail",              None),
            ("a web db / b mail",       "a web / b mail db",                 None),
            ("a web nfs / b db nfs",    "a nfs web / b db",                  None),
        ];
        for (old, new, partial) in table {
            assert_eq!(
                partial_edit(&lines(old), &lines(new), &families).as_deref(),
                partial,
                "{new}"
            );
        }
    }
}
