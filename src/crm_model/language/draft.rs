//! The working copy of the configuration, which `configure` edits until `commit` sends the difference.
//!
//! Every change is atomic: it is made on a copy, which replaces the original on success.

mod changes;
mod listed;
mod load;
mod meta;
mod positions;
mod put;
mod references;
mod trace;

pub use meta::Own;
pub use trace::Traced;

pub use listed::{Listed, node_key, objects};

use super::parse::{self, Object, Statement};
use super::print;
use super::words::Complaint;
use crate::cib::{Cib, Edit, Element};
use listed::{any_with_id, find, find_mut, free_id, group_of, in_order, listed, name_of, section_mut};
use put::{apply, put, take_member};
use std::collections::{BTreeMap, BTreeSet};

/// The configuration as it was read, and its edited version.
#[derive(Clone, Debug)]
pub struct Draft {
    base: Cib,
    /// The edited `configuration` element.
    now: Element,
}

/// How an object is added.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// The name must be new. Settings are merged with the existing ones.
    New,
    /// Replaces any object of that name. Settings are merged with the existing ones.
    Update,
    /// Like `Update`, but removes settings that are not given.
    Exact,
}

/// Side effects of a change, shown to the user as `INFO: ...`.
pub type Notes = Vec<String>;

impl Draft {
    pub fn new(base: Cib) -> Self {
        let now = base.configuration().clone();
        Self { base, now }
    }

    /// The CIB that this draft is based on.
    pub fn base(&self) -> &Cib {
        &self.base
    }

    /// The complete document, including the changes.
    pub fn cib(&self) -> Cib {
        let mut root = self.base.root().clone();
        if let Some(configuration) = root.child_mut("configuration") {
            *configuration = self.now.clone();
        }
        Cib::from_element(root).expect("the root element is still cib")
    }

    pub fn configuration(&self) -> &Element {
        &self.now
    }

    pub fn is_changed(&self) -> bool {
        self.now != *self.base.configuration() || !changes::same_comments(self.base.configuration(), &self.now)
    }

    /// The edits that `commit` sends. They fail if another client has changed one of the objects.
    pub fn edits(&self) -> Vec<Edit> {
        changes::edits(self.base.configuration(), &self.now)
    }

    /// The edits that turn the base configuration into `now`.
    pub fn edits_to(&self, now: &Element) -> Vec<Edit> {
        changes::edits(self.base.configuration(), now)
    }

    /// The edits that `commit force` sends to a cluster whose current CIB is `live`.
    pub fn forced_edits(&self, live: &Cib) -> Vec<Edit> {
        changes::forced(self.base.configuration(), &self.now, live)
    }

    /// The keys of the new and modified objects.
    pub fn changed(&self) -> BTreeSet<String> {
        let before = objects(self.base.configuration());
        let before: BTreeMap<String, &Element> = before.iter().map(|o| (o.key(), o.element)).collect();
        let now = objects(&self.now).into_iter().map(|o| (o.key(), o.element));
        now.filter(|(key, element)| before.get(key) != Some(element))
            .map(|(key, _)| key)
            .collect()
    }

    /// Applies one parsed line.
    pub fn take(&mut self, statement: Statement, mode: Mode) -> Result<Notes, Complaint> {
        let mut next = self.now.clone();
        let notes = apply(&mut next, statement, mode)?;
        references::resolve(&mut next);
        self.now = next;
        Ok(notes)
    }

    /// Adds an element, like the `xml <...>` command.
    pub fn put(&mut self, element: Element, mode: Mode) -> Result<(), Complaint> {
        let object = Object {
            element,
            members: Vec::new(),
        };
        let mut next = self.now.clone();
        put(&mut next, object, mode, &mut Notes::new())?;
        self.now = next;
        Ok(())
    }

    /// Deletes objects and their dependents. `running` reports whether a resource is active.
    pub fn delete(&mut self, ids: &[&str], running: &dyn Fn(&str) -> bool) -> Result<Notes, String> {
        let mut next = self.now.clone();
        let mut notes = Vec::new();
        for id in ids {
            let found = objects(&next).iter().any(|o| o.is_called(id));
            if !found {
                return Err(format!("object {id} does not exist"));
            }
            if running(id) {
                return Err(format!("resource {id} is running, can't delete it"));
            }
        }
        // Delete groups and clones first, which turns their members into plain resources.
        let is_container =
            |id: &&str| find(&next, id).is_some_and(|e| ["group", "clone", "master", "bundle"].contains(&&*e.name));
        let (mut order, others): (Vec<&str>, Vec<&str>) = ids.iter().copied().partition(is_container);
        order.sort_by_key(|id| find(&next, id).is_some_and(|e| e.name == "group"));
        order.extend(others);
        for id in order {
            references::delete(&mut next, id, ids, &mut notes);
        }
        self.now = next;
        Ok(notes)
    }

    pub fn rename(&mut self, old: &str, new: &str) -> Result<Notes, String> {
        if find(&self.now, old).is_none() {
            return Err(format!("object {old} does not exist"));
        }
        if !crate::cib::schema::is_xml_name(new) {
            return Err(format!(
                "\"{new}\" is not a valid name (expected letters, digits, - _ and ., not starting with a digit)"
            ));
        }
        let like = find(&self.now, old).cloned().unwrap_or_default();
        if like.name == "node" {
            return Err(format!("{old} is a node and cannot be renamed"));
        }
        if let Some(there) = any_with_id(&self.now, new, &like) {
            return Err(format!("an object with ID '{new}' already exists: a {}", there.name));
        }
        let mut notes = Notes::new();
        references::rename(&mut self.now, old, new, &mut notes);
        Ok(notes)
    }

    /// `modgroup GROUP add MEMBER [before|after OTHER]`
    pub fn add_member(&mut self, group: &str, member: &str, place: Option<(bool, &str)>) -> Result<Notes, String> {
        let mut next = self.now.clone();
        let at = {
            let group = group_of(&next, group)?;
            match place {
                None => group.children.len(),
                Some((before, other)) => {
                    let at = group
                        .children
                        .iter()
                        .position(|c| c.name == "primitive" && c.id() == other);
                    let at = at.ok_or_else(|| format!("{other} is not a member of group {}", group.id()))?;
                    at + usize::from(!before)
                }
            }
        };
        let element = take_member(&mut next, group, "group", member)?;
        if let Some(group) = find_mut(&mut next, group) {
            let at = at.min(group.children.len());
            group.children.insert(at, element);
        }
        let together: Vec<String> = group_of(&next, group)?
            .children
            .iter()
            .map(|c| c.id().to_owned())
            .collect();
        let together: Vec<&str> = together.iter().map(|id| &**id).chain([group]).collect();
        let mut notes = Notes::new();
        references::follow(&mut next, member, group, &together, &mut notes);
        self.now = next;
        Ok(notes)
    }

    /// `modgroup GROUP remove MEMBER`: the member becomes a plain resource.
    pub fn remove_member(&mut self, group: &str, member: &str) -> Result<(), String> {
        let mut next = self.now.clone();
        group_of(&next, group)?;
        let found = find_mut(&mut next, group).expect("the object was found earlier");
        let at = found
            .children
            .iter()
            .position(|c| c.name == "primitive" && c.id() == member);
        let at = at.ok_or_else(|| format!("{member} is not a member of group {group}"))?;
        if found.children_named("primitive").count() == 1 {
            return Err(format!(
                "{member} is the only member of group {group}: delete the group instead"
            ));
        }
        let element = found.children.remove(at);
        section_mut(&mut next, "resources").children.push(element);
        self.now = next;
        Ok(())
    }

    /// Removes everything except the nodes.
    pub fn erase(&mut self) {
        let kept = self.now.child("nodes").cloned();
        self.now = Cib::empty().configuration().clone();
        if let Some(kept) = kept {
            *section_mut(&mut self.now, "nodes") = kept;
        }
    }

    /// Removes the node entries, except those that satisfy `is_online`.
    pub fn erase_nodes(&mut self, is_online: &dyn Fn(&str) -> bool) {
        section_mut(&mut self.now, "nodes")
            .children
            .retain(|n| is_online(name_of(n)));
    }

    /// Selects objects by name or by a selector such as `type:KIND` or `changed`; `and` intersects selections. An empty
    /// list selects all objects. The result is in `show` order.
    pub fn select(&self, names: &[&str]) -> Result<Vec<Listed<'_>>, String> {
        let all = in_order(&self.now);
        if names.is_empty() {
            return Ok(all);
        }
        let changed = match names.contains(&"changed") {
            true => self.changed(),
            false => BTreeSet::new(),
        };
        let is_name = |n: &&&str| !["changed", "and", "or"].contains(*n) && !n.contains([':', '*']);
        for name in names.iter().filter(is_name) {
            if !all.iter().any(|o| o.is_called(name)) {
                return Err(format!("object {name} does not exist"));
            }
        }
        let tagged = |tag: &str, id: &str| {
            let tag = find(&self.now, tag).filter(|t| t.name == "tag");
            tag.is_some_and(|t| t.children.iter().any(|r| r.id() == id))
        };
        let is_meant = |o: &Listed<'_>, name: &str| match name.split_once(':') {
            Some(("type", kind)) => {
                kind.trim_end_matches('s') == o.keyword().trim_end_matches('s') || o.element.name == kind
            }
            Some(("tag", tag)) => tagged(tag, o.element.id()),
            Some(("related", id)) => {
                let tagged = o.element.name == "tag" && o.element.children.iter().any(|r| r.id() == id);
                o.is_called(id) || tagged || o.section == "constraints" && references::named(o.element).any(|n| n == id)
            }
            _ if name.contains('*') => fits(name, o.name()),
            _ => o.is_called(name),
        };
        let one = |o: &Listed<'_>, name: &str| match name {
            "changed" => changed.contains(&o.key()),
            _ => is_meant(o, name),
        };
        let wanted = |o: &Listed<'_>| {
            let mut all = names.split(|n| *n == "and");
            all.all(|any| any.iter().any(|n| one(o, n)))
        };
        Ok(all.into_iter().filter(wanted).collect())
    }

    /// The selected objects as loadable text.
    pub fn text(&self, names: &[&str]) -> Result<String, String> {
        self.text_as(names, &Element::clone)
    }

    /// Like [`Self::text`], but passes each object through `told` first.
    pub fn text_as(&self, names: &[&str], told: &dyn Fn(&Element) -> Element) -> Result<String, String> {
        let referred = self.now.walk().filter_map(|e| e.get("id-ref")).collect();
        let text = |o: &Listed<'_>| {
            let element = &told(o.element);
            format!("{}\n", Listed { element, ..*o }.text(&referred))
        };
        Ok(self.select(names)?.iter().map(text).collect())
    }

    /// The provider defaults to heartbeat. If heartbeat has no such agent, `other` supplies the provider.
    pub fn provide(&mut self, other: &dyn Fn(&str) -> Option<String>) {
        fn check(element: &mut Element, changed: &BTreeSet<String>, other: &dyn Fn(&str) -> Option<String>) {
            let of_heartbeat = element.get("class") == Some("ocf") && element.get("provider") == Some("heartbeat");
            if of_heartbeat
                && changed.contains(element.id())
                && let Some(provider) = element.get("type").and_then(other)
            {
                element.set("provider", provider);
            }
            element.children.iter_mut().for_each(|c| check(c, changed, other));
        }
        // Existing resources keep their agent.
        let existing: BTreeSet<String> = objects(self.base.configuration()).iter().map(Listed::key).collect();
        let changed = &self.changed() - &existing;
        check(section_mut(&mut self.now, "resources"), &changed, other);
    }

    /// An object-by-object diff against `next`, with `-` for removed and `+` for added lines. Each object is passed
    /// through `told` first.
    pub fn difference(&self, next: &Self, told: &dyn Fn(&Element) -> Element) -> String {
        let (before, after) = (in_order(&self.now), in_order(&next.now));
        let lines = |sign: char, o: &Listed<'_>| {
            let element = &told(o.element);
            let text = Listed { element, ..*o }.text(&BTreeSet::new());
            text.lines().map(|l| format!("{sign} {l}\n")).collect::<String>()
        };
        let mut out = String::new();
        for old in &before {
            match after.iter().find(|new| new.key() == old.key()) {
                Some(new) if print::meaning(new.element) == print::meaning(old.element) => {}
                Some(new) => out += &(lines('-', old) + &lines('+', new)),
                None => out += &lines('-', old),
            }
        }
        let added = after
            .iter()
            .filter(|new| !before.iter().any(|old| old.key() == new.key()));
        out + &added.map(|new| lines('+', new)).collect::<String>()
    }

    /// `set ID.[OPERATION.[INTERVAL.]]NAME VALUE`: changes an existing value.
    pub fn set(&mut self, path: &str, value: &str) -> Result<(), String> {
        let mut next = self.now.clone();
        // Ids may also contain dots.
        let ends: Vec<usize> = path.match_indices('.').map(|(at, _)| at).collect();
        let is_object = |id: &str| {
            objects(&self.now)
                .iter()
                .any(|o| o.element.id() == id || o.is_called(id))
        };
        let end = ends.into_iter().rev().find(|at| is_object(&path[..*at]));
        let end = end.ok_or_else(|| format!("{path}: expected ID.NAME with the ID of an object"))?;
        let (id, rest) = (&path[..end], &path[end + 1..]);
        let missing = || format!("{id} has no {rest} to change");
        let key = find(&self.now, id).map(|e| (e.name.clone(), e.id().to_owned()));
        let object = next.find_mut(&|e| key.as_ref().is_some_and(|(name, id)| e.name == *name && e.id() == id));
        let object = object.ok_or_else(missing)?;
        let parts: Vec<&str> = rest.split('.').collect();
        let of_operation = |o: &Element| match parts[..] {
            [op, _] => o.get("name") == Some(op),
            [op, every, _] => o.get("name") == Some(op) && o.get("interval") == Some(every),
            _ => false,
        };
        let all = object.children_named("operations").flat_map(|o| &o.children);
        let name = parts.last().copied().unwrap_or_default();
        let pair = |e: &Element| e.name == "nvpair" && e.get("name") == Some(name);
        let place = match all.filter(|o| of_operation(o)).count() {
            0 if parts.len() == 1 => {
                let own = |c: &&mut Element| !print::is_resource(c) && c.name != "operations";
                let mut sets = object.children.iter_mut().filter(own);
                sets.find_map(|s| s.find_mut(&pair))
            }
            1 => {
                let op = object
                    .find_mut(&|o| o.name == "op" && of_operation(o))
                    .ok_or_else(missing)?;
                if op.get(name).is_some() || parse::resources::OP_ATTRIBUTES.contains(&name) {
                    op.set(name, value);
                    self.now = next;
                    return Ok(());
                }
                op.find_mut(&pair)
            }
            0 => None,
            _ => {
                return Err(format!(
                    "{id} has several such operations; specify one, as in {id}.{}.10s.{name}",
                    parts[0]
                ));
            }
        };
        place.ok_or_else(missing)?.set("value", value);
        self.now = next;
        Ok(())
    }

    pub fn find(&self, id: &str) -> Option<&Element> {
        find(&self.now, id)
    }

    /// The names of all objects.
    pub fn names(&self) -> Vec<String> {
        in_order(&self.now).iter().map(|o| o.name().to_owned()).collect()
    }
}

/// Matches a pattern such as `vip*`, in which `*` matches any text.
fn fits(pattern: &str, name: &str) -> bool {
    match pattern.split_once('*') {
        None => pattern == name,
        Some((before, after)) => name
            .strip_prefix(before)
            .is_some_and(|rest| (0..=rest.len()).any(|at| rest.is_char_boundary(at) && fits(after, &rest[at..]))),
    }
}
