//! Loads a whole text or XML tree into the working copy.

use super::listed::{key_of, name_of, section_mut};
use super::positions::Positions;
use super::put;
use super::{Draft, Listed, Mode, Notes, objects, references};
use crate::cib::Element;
use crate::language::parse::{self, Object, Statement};
use crate::language::words::Complaint;
use crate::language::{lines, print};
use std::collections::BTreeSet;

/// An empty file is usually the result of a full disk or a failed program.
const NOTHING: &str = "the input contains no objects; use \"erase\" to remove all objects";

impl Draft {
    /// Loads a text atomically. A text without commands is rejected. Members may be defined after their group.
    /// [`Mode::Exact`] removes the objects that the text omits, except nodes, and leaves unchanged objects untouched.
    pub fn load(&mut self, text: &str, mode: Mode) -> Result<(), Vec<String>> {
        if lines::commands(text).iter().all(|c| ends_a_level(&c.text)) {
            return Err(vec![NOTHING.to_owned()]);
        }
        if text.trim_start().starts_with('<') {
            return Err(vec!["the input is XML; use \"load xml\"".to_owned()]);
        }
        let mut next = self.clone();
        let names = next.load_objects(text, mode)?;
        if mode == Mode::Exact {
            next.remove_others(&names);
        }
        *self = next;
        Ok(())
    }

    /// Like [`Self::load`], for objects given as XML.
    pub fn load_tree(&mut self, given: &Self, mode: Mode) -> Result<(), String> {
        let mut next = self.clone();
        if objects(&given.now).is_empty() {
            return Err(NOTHING.to_owned());
        }
        if mode == Mode::Exact {
            // Keep the cluster's nodes and their ids, regardless of the file.
            let nodes = next.now.child("nodes").cloned().unwrap_or_default();
            next.now = given.now.clone();
            *section_mut(&mut next.now, "nodes") = Element {
                name: "nodes".to_owned(),
                ..nodes
            };
            for node in given.now.child("nodes").into_iter().flat_map(|n| &n.children) {
                next.put(node.clone(), mode).map_err(|c| c.what)?;
            }
        } else {
            let mut positions = Positions::default();
            for object in objects(&given.now).iter().filter(|o| o.parent.is_none()) {
                let element = match object.section {
                    "rsc_defaults" | "op_defaults" => Element::new(object.section).holding(object.element.clone()),
                    _ => object.element.clone(),
                };
                let members = Vec::new();
                let statement = Statement::Object(Object { element, members });
                positions.apply(&mut next.now, statement, mode).map_err(|c| c.what)?;
            }
        }
        *self = next;
        Ok(())
    }

    /// Returns the names of the objects in the text.
    fn load_objects(&mut self, text: &str, mode: Mode) -> Result<BTreeSet<String>, Vec<String>> {
        let mut complaints = Vec::new();
        let mut statements = Vec::new();
        let mut names = BTreeSet::new();
        // Objects whose lines were rejected. References to them are not reported as further errors.
        let mut unread = BTreeSet::new();
        for command in lines::commands(text) {
            match parse::statement(&command.text) {
                Ok(Some(mut statement)) => {
                    comment(&mut statement, &command.comments);
                    if let Statement::Object(o) = &statement
                        && !names.insert(key_of(&o.element))
                        && !is_settings(&o.element)
                    {
                        let twice = Complaint::new(1, format!("{} is defined twice", name_of(&o.element)));
                        complaints.push(command.complain(&twice));
                    }
                    statements.push((command, statement));
                }
                Ok(None) if ends_a_level(&command.text) => {}
                Ok(None) => {
                    unread.extend(command.text.split_whitespace().nth(1).map(str::to_owned));
                    let expected = Complaint::new(1, format!("expected an object: {}", parse::OBJECTS.join(", ")));
                    complaints.push(command.complain(&expected));
                }
                Err(complaint) => {
                    unread.extend(command.text.split_whitespace().nth(1).map(str::to_owned));
                    complaints.push(command.complain(&complaint));
                }
            }
        }
        statements.sort_by_key(|(_, s)| rank(s));
        // Members may move between containers, so first release them from their old group or clone.
        for (_, statement) in &statements {
            if let Statement::Object(Object { element, members }) = statement
                && !members.is_empty()
            {
                let stays = |id: &str| members.iter().any(|m| m.id == id);
                put::release(&mut self.now, element.id(), &stays);
            }
        }
        let mut begun = BTreeSet::new();
        let mut positions = Positions::default();
        for (command, statement) in statements {
            // Settings are often written one per line: the first line replaces the set, and later lines add to it.
            let goes_on = match &statement {
                Statement::Object(o) if is_settings(&o.element) => !begun.insert(key_of(&o.element)),
                Statement::Object(_) | Statement::Monitor(..) => false,
            };
            let mode = if goes_on { Mode::Update } else { mode };
            let id = match &statement {
                Statement::Object(o) => o.element.id().to_owned(),
                Statement::Monitor(..) => String::new(),
            };
            let Err(complaint) = positions.apply(&mut self.now, statement, mode) else {
                continue;
            };
            match unread
                .iter()
                .any(|id| complaint.what.ends_with(&format!("missing object {id}")))
            {
                true => drop(unread.insert(id)),
                false => complaints.push(command.complain(&complaint)),
            }
        }
        references::resolve(&mut self.now);
        if complaints.is_empty() {
            Ok(names)
        } else {
            Err(complaints)
        }
    }

    /// Removes the objects that are not in `names`. Listed members of a removed group become plain resources.
    fn remove_others(&mut self, names: &BTreeSet<String>) {
        loop {
            let gone = |o: &Listed<'_>| o.section != "nodes" && !names.contains(&o.key());
            let Some(found) = objects(&self.now).into_iter().find(gone) else {
                return;
            };
            let (section, name, id) = (
                found.section.to_owned(),
                found.element.name.clone(),
                found.element.id().to_owned(),
            );
            let inner: Vec<Element> = found
                .element
                .children
                .iter()
                .filter(|c| print::is_resource(c))
                .cloned()
                .collect();
            if section == "configuration" {
                self.now.children.retain(|c| c.name != name);
                continue;
            }
            let section = section_mut(&mut self.now, &section);
            section.remove_all(&|e| e.name == name && e.id() == id);
            section.children.extend(inner);
        }
    }

    /// Applies the text returned by the editor to the objects whose keys are `given`.
    pub fn edited(&mut self, given: &[String], text: &str) -> Result<Notes, Vec<String>> {
        let mut next = self.clone();
        // Load before deleting, so that a member moved out of a deleted group is already in its new place.
        let named = next.load_objects(text, Mode::Exact)?;
        let gone = given.iter().filter(|g| !named.contains(*g));
        // A node or user may share its name with a resource, so their keys are prefixed with the kind.
        let (apart, gone): (Vec<&String>, Vec<&String>) = gone.partition(|g| g.contains(' '));
        for section in ["nodes", "acls"] {
            if let Some(section) = next.now.child_mut(section) {
                section.children.retain(|e| !apart.iter().any(|key| **key == key_of(e)));
            }
        }
        let gone: Vec<&str> = gone.into_iter().map(|g| &**g).collect();
        let notes = next.delete(&gone, &|_| false).map_err(|e| vec![e])?;
        *self = next;
        Ok(notes)
    }
}

fn is_settings(element: &Element) -> bool {
    ["cluster_property_set", "rsc_defaults", "op_defaults"].contains(&&*element.name)
}

/// Attaches the preceding comment lines to an object.
fn comment(statement: &mut Statement, comments: &[String]) {
    let Statement::Object(Object { element, .. }) = statement else {
        return;
    };
    let element = match &*element.name {
        "rsc_defaults" | "op_defaults" => element.children.first_mut(),
        _ => Some(element),
    };
    if let Some(element) = element.filter(|_| !comments.is_empty()) {
        element.comments = comments.to_vec();
    }
}

/// Pasted configurations often end with one of these commands.
fn ends_a_level(line: &str) -> bool {
    ["commit", "end", "exit", "quit", "bye", "up", "configure"].contains(&line.trim())
}

/// Sorts members before their containers.
fn rank(statement: &Statement) -> u8 {
    match statement {
        Statement::Monitor(..) => 5,
        Statement::Object(o) => match &*o.element.name {
            "node" | "template" => 0,
            "primitive" => 1,
            "group" => 2,
            "clone" | "master" | "bundle" => 3,
            _ => 4,
        },
    }
}
