//! The objects of a configuration: their names in the shell, their location and their display order.

use crate::cib::Element;
use crate::cib::document::share_ids;
use crate::language::print;
use std::collections::BTreeSet;

/// One object of the configuration.
#[derive(Clone, Copy, Debug)]
pub struct Listed<'a> {
    pub section: &'a str,
    pub element: &'a Element,
    /// The containing group or clone.
    pub parent: Option<&'a str>,
}

impl<'a> Listed<'a> {
    /// The name used in the shell: the id, or a node's uname.
    pub fn name(&self) -> &'a str {
        name_of(self.element)
    }

    /// Whether the object has this name. Node names are case-insensitive.
    pub fn is_called(&self, name: &str) -> bool {
        match &*self.element.name {
            "node" => self.name().eq_ignore_ascii_case(name),
            _ => self.name() == name,
        }
    }

    /// A key that is unique among all objects.
    pub fn key(&self) -> String {
        key_of(self.element)
    }

    pub fn keyword(&self) -> &'a str {
        match &*self.element.name {
            "template" => "rsc_template",
            "master" => "ms",
            "rsc_location" => "location",
            "rsc_colocation" => "colocation",
            "rsc_order" => "order",
            "acl_role" => "role",
            "cluster_property_set" => "property",
            "meta_attributes" => self.section,
            "fencing-topology" => "fencing_topology",
            name => name,
        }
    }

    /// The object as loadable text, preceded by its comments. `referred` holds the ids that are referenced.
    pub fn text(&self, referred: &BTreeSet<&str>) -> String {
        let text = print::referred_to(self.section, self.element, referred);
        format!("{}{text}", print::comments(self.element))
    }
}

/// Nodes have a separate, case-insensitive namespace, so a node may share its name with a constraint.
const NODE_KEY: &str = "node ";

/// The key of the node of that name.
pub fn node_key(name: &str) -> String {
    format!("{NODE_KEY}{}", name.to_ascii_lowercase())
}

/// The unique key of an object.
pub(super) fn key_of(element: &Element) -> String {
    match &*element.name {
        "node" => node_key(name_of(element)),
        "acl_target" | "acl_group" => format!("{} {}", element.name, name_of(element)),
        _ => name_of(element).to_owned(),
    }
}

pub(super) fn name_of(element: &Element) -> &str {
    match (&*element.name, &element.children[..]) {
        ("fencing-topology", _) => "fencing_topology",
        ("rsc_defaults" | "op_defaults", [set]) => set.id(),
        ("node", _) => element.get("uname").unwrap_or(element.id()),
        _ => element.id(),
    }
}

/// All objects, including members of groups and clones, in document order.
pub fn objects(configuration: &Element) -> Vec<Listed<'_>> {
    fn resource<'a>(element: &'a Element, parent: Option<&'a str>, out: &mut Vec<Listed<'a>>) {
        out.push(Listed {
            section: "resources",
            element,
            parent,
        });
        for child in element.children.iter().filter(|c| print::is_resource(c)) {
            resource(child, Some(element.id()), out);
        }
    }
    let mut out = Vec::new();
    for section in &configuration.children {
        match &*section.name {
            "resources" => section.children.iter().for_each(|e| resource(e, None, &mut out)),
            "fencing-topology" if section.children.is_empty() => {}
            "fencing-topology" => out.push(Listed {
                section: "configuration",
                element: section,
                parent: None,
            }),
            "crm_config" | "nodes" | "constraints" | "rsc_defaults" | "op_defaults" | "tags" | "acls" | "alerts" => {
                out.extend(section.children.iter().map(|element| Listed {
                    section: &section.name,
                    element,
                    parent: None,
                }));
            }
            // Other programs' sections are preserved but not shown.
            _ => {}
        }
    }
    out
}

/// The objects in `show` order: nodes, templates, primitives, groups, ms, clones, tags, constraints, topology,
/// settings, ACLs, alerts.
pub(super) fn in_order(configuration: &Element) -> Vec<Listed<'_>> {
    let place = |o: &Listed<'_>| match (&*o.element.name, o.section) {
        ("node", _) => 0,
        ("template", _) => 1,
        ("primitive", _) => 2,
        ("group", _) => 3,
        ("master", _) => 4,
        ("clone" | "bundle", _) => 5,
        ("tag", _) => 6,
        (_, "constraints") => 7,
        ("fencing-topology", _) => 8,
        ("cluster_property_set", _) => 9,
        (_, "rsc_defaults") => 10,
        ("acl_role", _) => 12,
        (_, "acls") => 13,
        (_, "alerts") => 14,
        _ => 11,
    };
    let mut all = objects(configuration);
    // Sets of settings keep their order, because the first set that defines a name wins.
    all.sort_by(|a, b| {
        let by_name = if place(a) < 8 {
            a.name().cmp(b.name())
        } else {
            std::cmp::Ordering::Equal
        };
        place(a).cmp(&place(b)).then(by_name)
    });
    all
}

/// Finds an object anywhere in the configuration by its id, or else a node by its uname.
pub(super) fn find<'a>(configuration: &'a Element, name: &str) -> Option<&'a Element> {
    listed(configuration, name).map(|o| o.element)
}

pub(super) fn listed<'a>(configuration: &'a Element, name: &str) -> Option<Listed<'a>> {
    let of_node = |o: &Listed<'a>| o.element.name == "node";
    let mut named: Vec<Listed<'a>> = objects(configuration)
        .into_iter()
        .filter(|o| o.is_called(name))
        .collect();
    named.sort_by_key(of_node);
    named.first().copied()
}

pub(super) fn find_mut<'a>(configuration: &'a mut Element, id: &str) -> Option<&'a mut Element> {
    fn below<'a>(parent: &'a mut Element, id: &str) -> Option<&'a mut Element> {
        let children = parent.children.iter_mut();
        let mut resources = children.filter(|e| print::is_resource(e) || e.name == "template");
        resources.find_map(|e| if e.id() == id { Some(e) } else { below(e, id) })
    }
    below(section_mut(configuration, "resources"), id)
}

/// Finds an element whose id would conflict if an element such as `like` used `id`.
pub(super) fn any_with_id<'a>(configuration: &'a Element, id: &str, like: &Element) -> Option<&'a Element> {
    configuration.walk().find(|e| e.id() == id && share_ids(e, like))
}

/// An unused id: `wish`, with the lowest free numeric suffix if necessary.
pub(super) fn free_id(configuration: &Element, wish: &str) -> String {
    let taken: BTreeSet<&str> = configuration.walk().map(Element::id).collect();
    let free = std::iter::once(wish.to_owned()).chain((0..).map(|n| format!("{wish}-{n}")));
    free.into_iter()
        .find(|id| !taken.contains(&**id))
        .expect("an unbounded range always yields an unused number")
}

pub(super) fn section_mut<'a>(configuration: &'a mut Element, name: &str) -> &'a mut Element {
    configuration.child_or_new(name)
}

pub(super) fn group_of<'a>(configuration: &'a Element, id: &str) -> Result<&'a Element, String> {
    match find(configuration, id) {
        Some(e) if e.name == "group" => Ok(e),
        Some(e) => Err(format!("{id} is not a group, but a {}", e.name)),
        None => Err(format!("object {id} does not exist")),
    }
}
