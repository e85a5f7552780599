//! CIB patches in Pacemaker's format, created by crm_diff and applied by cibadmin --patch.

use ha_crm_model::cib::{Element, version, xpath};

/// The only supported format version.
const FORMAT: &str = "2";

/// The patch that turns `old` into `new`, or `None` if they are equal. Comments are ignored. Without `versions`, the
/// patch applies to a CIB of any version.
pub fn between(old: &Element, new: &Element, versions: bool) -> Option<Element> {
    let mut new = new.clone();
    for name in version::ATTRIBUTES.into_iter().filter(|_| !versions) {
        new = new.with_some(name, old.get(name));
    }
    let mut changes = Vec::new();
    compare(old, &new, &xpath::text(&[old]), &mut changes);
    changes.sort_by_key(|c| c.get("operation") != Some("delete"));
    let version = |name, of: &Element| {
        version::ATTRIBUTES
            .iter()
            .fold(Element::new(name), |e, a| e.with(a, of.get(a).unwrap_or("1")))
    };
    let both = Element::new("version")
        .holding(version("source", old))
        .holding(version("target", &new));
    let head = Element::new("diff")
        .with("format", FORMAT)
        .holding_all(versions.then_some(both));
    (!changes.is_empty()).then(|| head.holding_all(changes))
}

fn compare(old: &Element, new: &Element, path: &str, changes: &mut Vec<Element>) {
    let change = |operation: &str, path: &str| Element::new("change").with("operation", operation).with("path", path);
    let attribute = |name: &str, operation: &str| {
        Element::new("change-attr")
            .with("name", name)
            .with("operation", operation)
    };
    let set = new
        .attributes
        .iter()
        .filter(|(name, value)| old.get(name) != Some(value));
    let unset = old.attributes.iter().filter(|(name, _)| new.get(name).is_none());
    let list = Element::new("change-list")
        .holding_all(set.map(|(name, value)| attribute(name, "set").with("value", value)))
        .holding_all(unset.map(|(name, _)| attribute(name, "unset")));
    if !list.children.is_empty() {
        let result = Element {
            attributes: new.attributes.clone(),
            ..Element::new(&new.name)
        };
        changes.push(
            change("modify", path)
                .holding(list)
                .holding(Element::new("change-result").holding(result)),
        );
    }
    let below = |child: &Element| format!("{path}{}", xpath::text(&[child]));
    let same = |a: &Element, b: &Element| a.name == b.name && a.get("id") == b.get("id");
    let (mut left, gone): (Vec<_>, Vec<_>) = old
        .children
        .iter()
        .partition(|o| new.children.iter().any(|n| same(o, n)));
    for (position, child) in new.children.iter().enumerate() {
        let Some(at) = left.iter().position(|o| same(o, child)) else {
            changes.push(change("create", path).with("position", position).holding(child.clone()));
            continue;
        };
        compare(left.remove(at), child, &below(child), changes);
        if at > 0 {
            changes.push(change("move", &below(child)).with("position", position));
        }
    }
    changes.extend(
        gone.into_iter()
            .chain(left)
            .map(|child| change("delete", &below(child))),
    );
}

/// Applies `difference` to `root`. The error names the change that does not apply.
pub fn apply(root: &mut Element, difference: &Element) -> Result<(), String> {
    if difference.name != "diff" || difference.get("format") != Some(FORMAT) {
        return Err(format!("expected a patch in format {FORMAT}, as written by crm_diff"));
    }
    let mut placed = Vec::new();
    for change in difference.children_named("change") {
        let path = change.get("path").unwrap_or_default();
        let missing = || format!("{path}: not found");
        let position = change
            .get("position")
            .and_then(|p| p.parse().ok())
            .unwrap_or(usize::MAX);
        match change.get("operation") {
            Some("create") => {
                if let Some(created) = change.children.first() {
                    placed.push((position, path, created.clone()));
                } else {
                    at(root, path)
                        .ok_or_else(missing)?
                        .comments
                        .extend(change.comments.clone());
                }
            }
            Some("modify") => {
                let result = change.child("change-result").and_then(|r| r.children.first());
                let result =
                    result.ok_or_else(|| format!("{path}: the patch does not contain the result of the change"))?;
                at(root, path)
                    .ok_or_else(missing)?
                    .attributes
                    .clone_from(&result.attributes);
            }
            Some("delete") if path.ends_with("/comment") => {}
            Some("delete") => drop(take(root, path).ok_or_else(missing)?),
            Some("move") => {
                let above = path.rsplit_once('/').map_or("", |(above, _)| above);
                placed.push((position, above, take(root, path).ok_or_else(missing)?));
            }
            other => return Err(format!("{path}: unknown operation {}", other.unwrap_or("none"))),
        }
    }
    // Insert front to back, so that each element's predecessors are in place, and top down, so that a moved element is
    // back before anything is inserted into it.
    placed.sort_by_key(|(position, path, _)| (path.matches('/').count(), *position));
    for (position, path, element) in placed {
        let parent = at(root, path).ok_or_else(|| format!("{path}: not found"))?;
        let same = |e: &Element| e.name == element.name && e.get("id").is_some() && e.get("id") == element.get("id");
        if parent.children.iter().any(same) {
            return Err(format!("{path}: {} already exists", element.id()));
        }
        let position = position.min(parent.children.len());
        parent.children.insert(position, element);
    }
    Ok(())
}

/// `primitive[@id='x']`
fn fits(element: &Element, step: &str) -> bool {
    match step.split_once("[@id='") {
        Some((name, id)) => element.name == name && Some(element.id()) == id.strip_suffix("']"),
        None => element.name == step,
    }
}

/// The element at `/cib/configuration/resources/primitive[@id='x']`.
fn at<'a>(root: &'a mut Element, path: &str) -> Option<&'a mut Element> {
    let mut steps = path.strip_prefix('/')?.split('/');
    let mut here = Some(root).filter(|r| steps.next().is_some_and(|step| fits(r, step)))?;
    for step in steps {
        here = here.children.iter_mut().find(|c| fits(c, step))?;
    }
    Some(here)
}

fn take(root: &mut Element, path: &str) -> Option<Element> {
    let (above, last) = path.rsplit_once('/')?;
    let parent = at(root, above)?;
    let place = parent.children.iter().position(|c| fits(c, last))?;
    Some(parent.children.remove(place))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;

    const CIB: &str = "<cib epoch=\"1\"><configuration><resources><group id=\"g\"><primitive id=\"a\" x=\"1\" y=\"2\"/>\
                       <primitive id=\"b\"/></group></resources></configuration></cib>";
    const GROUP: &str = "/cib/configuration/resources/group[@id='g']";

    fn tree(groups: &[(u8, Vec<(u8, u8)>)]) -> Element {
        let once = |all: Vec<Element>| {
            let mut seen = std::collections::BTreeSet::new();
            all.into_iter().filter(move |e| seen.insert(e.id().to_owned()))
        };
        let member = |(id, x): &(u8, u8)| {
            Element::new("primitive")
                .with("id", id)
                .with_some("x", x.checked_sub(1))
        };
        let group = |(id, members): &(u8, Vec<_>)| {
            Element::new("group")
                .with("id", id)
                .holding_all(once(members.iter().map(member).collect()))
        };
        Element::new("cib").holding_all(once(groups.iter().map(group).collect()))
    }

    proptest::proptest! {
        #[test]
        fn a_difference_turns_the_old_into_the_new(both in vec(vec((0..4u8, vec((0..4u8, 0..3u8), 0..5)), 0..5), 2)) {
            let (mut old, new) = (tree(&both[0]), tree(&both[1]));
            if let Some(difference) = between(&old, &new, true) {
                apply(&mut old, &difference).unwrap();
            }
            assert_eq!(old, new);
        }
    }

    /// The changes are in the format of crm_diff 2.1.5.
    #[test]
    fn changes_are_made_where_they_fit() {
        let change = |operation: &str, below: &str, more: &str, inner: &str| {
            format!("<change operation='{operation}' path=\"{GROUP}{below}\" {more}>{inner}</change>")
        };
        let a = "/primitive[@id='a']";
        let result = "<change-list/><change-result><primitive id='a' y='3'/></change-result>";
        #[rustfmt::skip]
        let table = [
            (change("create", "", "position='1'", "<primitive id='c'/>"), Ok("a c b")),
            (change("create", "", "position='9'", "<primitive id='c'/>"), Ok("a b c")),
            (change("delete", a, "", ""),                                 Ok("b")),
            (change("move", a, "position='1'", ""),                       Ok("b a")),
            (change("modify", a, "", result),                             Ok("a b")),
            (change("create", "", "position='0'", "<primitive id='a'/>"), Err("a already exists")),
            (change("delete", "/primitive[@id='z']", "", ""),             Err("not found")),
            (change("modify", a, "", ""),                                 Err("does not contain the result")),
            (change("twist", a, "", ""),                                  Err("unknown operation twist")),
        ];
        for (text, expected) in table {
            let mut root = Element::parse(CIB).unwrap();
            let difference = Element::parse(&format!("<diff format='2'>{text}</diff>")).unwrap();
            let made = apply(&mut root, &difference);
            let group = at(&mut root, GROUP).unwrap();
            let ids: Vec<&str> = group.children.iter().map(Element::id).collect();
            match expected {
                Ok(order) => assert_eq!((made, &*ids.join(" ")), (Ok(()), order), "{text}"),
                Err(why) => assert!(made.as_ref().is_err_and(|e| e.contains(why)), "{text}: {made:?}"),
            }
            if text.contains("modify") && expected.is_ok() {
                assert_eq!(group.children[0].to_bare(), "<primitive id=\"a\" y=\"3\"/>");
            }
        }
        assert!(apply(&mut Element::new("cib"), &Element::new("diff")).is_err());
    }
}
