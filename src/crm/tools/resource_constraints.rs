//! `crm_resource -a` and `-A`: the location constraints and colocations of a resource.

use super::output::Output;
use ha_crm_model::cib::{Element, Score};
use ha_crm_model::policy::input::{Colocation, ResourceIndex, Role, Shape};
use ha_crm_model::policy::show::nested;
use ha_crm_model::status::modern::list;
use ha_crm_model::status::view::View;
use std::collections::BTreeSet;

/// With `deep`, colocations are followed recursively.
pub(super) fn show(view: &View<'_>, r: ResourceIndex, deep: bool, out: &mut Output) {
    let mut walk = Walk {
        view,
        deep,
        seen: BTreeSet::new(),
        xml: Vec::new(),
    };
    out.text += &walk.locations(r);
    for followers in [true, false] {
        walk.seen.clear();
        out.text += &walk.colocations(r, followers);
    }
    out.xml.push(Element::new("constraints").holding_all(walk.xml));
}

struct Walk<'a> {
    view: &'a View<'a>,
    deep: bool,
    seen: BTreeSet<ResourceIndex>,
    xml: Vec<Element>,
}

fn role(role: Option<Role>) -> Option<&'static str> {
    match role? {
        Role::Master => Some("Promoted"),
        Role::Slave => Some("Unpromoted"),
        Role::Started | Role::Stopped => None,
    }
}

impl Walk<'_> {
    fn locations(&mut self, r: ResourceIndex) -> String {
        let input = &self.view.input;
        let (rsc, mut lines) = (&input.resources[r].plain, Vec::new());
        for constraint in self
            .view
            .cib
            .section("constraints")
            .into_iter()
            .flat_map(|s| s.children_named("rsc_location"))
        {
            let id = constraint.id();
            let places: Vec<(&str, Score)> = match constraint.get("node").filter(|_| constraint.get("rsc") == Some(rsc))
            {
                // Include unknown nodes, because such a name may be the error that the user is looking for.
                Some(node) => vec![(node, constraint.get("score").and_then(Score::parse).unwrap_or_default())],
                None => input
                    .locations
                    .iter()
                    .filter(|l| l.id == id && l.rsc == r)
                    .map(|l| (&*input.nodes[l.node].uname, l.score))
                    .collect(),
            };
            for (node, score) in places {
                lines.push(format!("Node {node} (score={score}, id={id}, rsc={rsc})"));
                self.xml.push(
                    Element::new("rsc_location")
                        .with("node", node)
                        .with("rsc", rsc)
                        .with("id", id)
                        .with("score", score),
                );
            }
        }
        list("Locations", lines)
    }

    /// The dependents of `r` if `followers` is set, or else its primaries.
    fn colocations(&mut self, r: ResourceIndex, followers: bool) -> String {
        let input = &self.view.input;
        let name = |r: ResourceIndex| &input.resources[r].plain;
        let ends = |c: &Colocation| if followers { (c.with, c.rsc) } else { (c.rsc, c.with) };
        let mut all: Vec<&Colocation> = input.colocations.iter().filter(|c| ends(c).0 == r).collect();
        all.sort_by_key(|c| {
            let other = &input.resources[ends(c).1];
            let kind = match other.shape {
                Shape::Clone(_) => 0,
                Shape::Group(_) => 1,
                Shape::Primitive(_) => 2,
            };
            (-other.priority.value(), kind, &other.id)
        });
        self.seen.insert(r);
        let mut items = Vec::new();
        for c in all {
            let other = ends(c).1;
            self.xml.push(
                Element::new("rsc_colocation")
                    .with("id", &c.id)
                    .with("rsc", name(c.rsc))
                    .with("with-rsc", name(c.with))
                    .with("score", c.score)
                    .with_some("node-attribute", c.attribute.as_ref())
                    .with_some("rsc-role", role(c.rsc_role))
                    .with_some("with-rsc-role", role(c.with_role)),
            );
            if self.seen.contains(&other) {
                items.push(format!("{} (id={} - loop)", name(other), c.id));
                continue;
            }
            let role =
                role(c.with_role).map(|role| format!(", {} role={role}", if followers { "needs" } else { "with" }));
            let mut item = format!(
                "{} (score={}{}, id={})\n",
                name(other),
                c.score,
                role.unwrap_or_default(),
                c.id
            );
            item += &nested(&self.locations(other));
            if self.deep {
                item += &nested(&self.colocations(other, followers));
            }
            items.push(item);
        }
        match followers {
            true => list(&format!("Resources colocated with {}", name(r)), items),
            false => list(&format!("Resources {} is colocated with", name(r)), items),
        }
    }
}
