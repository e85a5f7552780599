//! Pacemaker features that this crm does not support, each with its fallback behaviour. crm_verify(8) has the same
//! table. `crm_verify`, `crm_simulate`, the shell's commit and crmd's log report every use.

use super::input::Primitive;
use crate::cib::{Cib, Element, Score, words};

#[derive(Debug)]
pub struct Unsupported {
    pub what: &'static str,
    pub instead: &'static str,
    found: Where,
}

/// How a use of the feature is detected.
#[derive(Debug)]
enum Where {
    Element(&'static str),
    /// An element's attribute with one of these values. An empty list matches any value.
    Attribute(&'static str, &'static str, &'static [&'static str]),
    /// A meta attribute, matched in the same way.
    Meta(&'static str, &'static [&'static str]),
    /// A cluster property that is neither false nor empty.
    Property(&'static str),
    /// Class and type of an agent.
    Agent(&'static str, &'static str),
}

use Where::{Agent, Attribute, Meta, Property};

#[rustfmt::skip]
pub const TABLE: &[Unsupported] = &[
    Unsupported { what: "bundle", found: Where::Element("bundle"),
        instead: "its containers and their resources are not started" },
    Unsupported { what: "remote node", found: Agent("ocf", "remote"),
        instead: "the resource is not started, and the remote node does not join" },
    Unsupported { what: "guest node", found: Meta("remote-node", &[]),
        instead: "the guest runs as an ordinary resource, and no resources are placed in it" },
    Unsupported { what: "nagios agent", found: Agent("nagios", ""),
        instead: "the resource is not started" },
    Unsupported { what: "select_attributes", found: Where::Element("select_attributes"),
        instead: "no alerts are sent for changes of node attributes" },
    Unsupported { what: "resource-discovery", found: Attribute("rsc_location", "resource-discovery", &["never", "exclusive"]),
        instead: "the resource is probed on every node" },
    Unsupported { what: "influence=false", found: Attribute("rsc_colocation", "influence", &["false", "no", "off", "0"]),
        instead: "the dependent resource may move the other one" },
    Unsupported { what: "critical=false", found: Meta("critical", &["false", "no", "off", "0"]),
        instead: "a failure of the resource may move the resources that it is colocated with" },
    Unsupported { what: "interval-origin", found: Attribute("op", "interval-origin", &[]),
        instead: "the first monitor runs one interval after the start" },
    Unsupported { what: "stonith-watchdog-timeout", found: Property("stonith-watchdog-timeout"),
        instead: "for self-fencing, use the witness or quorum directive in ha.cf" },
];

/// A message for each use, in document order.
pub fn uses(cib: &Cib) -> Vec<String> {
    let mut out = Vec::new();
    check(cib.configuration(), "", "", &mut out);
    out
}

/// `owner` is the nearest enclosing object that an administrator would recognise.
fn check<'a>(e: &'a Element, parent: &str, owner: &'a str, out: &mut Vec<String>) {
    for row in TABLE {
        if row.found.fits(e, parent) {
            let whose = match &*e.name {
                "nvpair" => owner,
                _ => e.id(),
            };
            let whose = if whose.is_empty() { owner } else { whose };
            out.push(format!("{whose}: {} is not supported: {}", row.what, row.instead));
        }
    }
    // The whole bundle is unsupported, so skip its contents.
    if e.name == "bundle" {
        return;
    }
    let is_set = ["meta_attributes", "operations"].contains(&&*e.name);
    let owner = if is_set || e.id().is_empty() { owner } else { e.id() };
    for child in &e.children {
        check(child, &e.name, owner, out);
    }
}

impl Where {
    fn fits(&self, e: &Element, parent: &str) -> bool {
        let one_of = |value: Option<&str>, words: &[&str]| {
            value.is_some_and(|v| words.is_empty() || words.iter().any(|w| w.eq_ignore_ascii_case(v)))
        };
        let pair = |of: &str, name: &str| e.name == "nvpair" && parent == of && e.get("name") == Some(name);
        match self {
            Self::Element(name) => e.name == *name,
            Self::Attribute(element, name, words) => e.name == *element && one_of(e.get(name), words),
            Self::Meta(name, words) => pair("meta_attributes", name) && one_of(e.get("value"), words),
            Self::Property(name) => pair("cluster_property_set", name) && e.get("value").is_some_and(is_on),
            Self::Agent(class, kind) => {
                let named = ["primitive", "template"].contains(&&*e.name) && e.get("class") == Some(class);
                named && (kind.is_empty() || e.get("type") == Some(kind))
            }
        }
    }
}

fn is_on(value: &str) -> bool {
    let none =
        words::interval(value).is_some_and(|t| t.is_zero()) || Score::parse(value).is_some_and(|s| s < Score::ZERO);
    words::truth(value).unwrap_or(!none)
}

/// Whether a resource must not start, because it depends on an unsupported feature to run safely or at all.
pub(super) fn keeps_down(primitive: &Primitive) -> bool {
    let remote = primitive.class == "ocf" && primitive.provider == "pacemaker" && primitive.kind == "remote";
    remote || primitive.class == "nagios"
}
