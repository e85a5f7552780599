//! What the cluster knows about itself never comes from a client's document or from a restored file.
//!
//! The DC rewrites a client's change before it commits it. The members apply the result like any other change.

use super::change::Change;
use super::machine::Membership;
use super::mark::epochs;
use super::types::Refused;
use crate::cib::document::{FEATURE_SET, Part};
use crate::cib::{Cib, Edit, Element, Version, words};
use crate::policy::nodes::{self, HAD_QUORUM, UNHEARD};
use crate::protection::MODE;
use crate::protocol::code;
use ha_base::time::Wall;
use std::collections::BTreeSet;

/// The attributes of the `cib` element that the policy and the agents rely on.
const ATTRIBUTES: [&str; 6] = ["have-quorum", "dc-uuid", "crm_feature_set", MODE, HAD_QUORUM, UNHEARD];
/// The properties in which the DC describes the cluster.
const PROPERTIES: [&str; 3] = ["dc-version", "cluster-infrastructure", "have-watchdog"];
const PROPERTY_SET: &str = "cib-bootstrap-options";
/// The attributes of a `node_state` that tell whether the node is a member.
const MEMBERSHIP: [&str; 7] = ["uname", "ha", "in_ccm", "crmd", "join", "expected", "shutdown"];

/// The CIB with which crmd starts. Its file may have been copied from any cluster. The first commit of a view adds the
/// quorum, the DC and the status.
pub fn of_file(cib: &Cib) -> Cib {
    let mut cib = cib.only(Part::Configuration);
    for name in ATTRIBUTES {
        cib.unset(name);
    }
    cib.set("crm_feature_set", FEATURE_SET);
    cib
}

/// The edits that give a property this value in every set that has it. `None` removes it.
pub fn set_property(cib: &Cib, name: &str, value: Option<&str>) -> Vec<Edit> {
    let modify = |xml| Edit::Modify {
        section: "crm_config".to_owned(),
        xml,
        or_create: true,
    };
    let mut edits = Vec::new();
    let elements = cib.section("crm_config").into_iter().flat_map(Element::walk);
    for pair in elements.filter(|e| e.get("name").is_some_and(|other| other.replace('_', "-") == name)) {
        let xml = Element::new("nvpair").with("id", pair.id());
        match value {
            Some(value) if pair.get("value") == Some(value) => {}
            Some(value) => edits.push(modify(xml.with("value", value))),
            None => edits.push(Edit::Delete {
                section: "crm_config".to_owned(),
                xml,
            }),
        }
    }
    if let Some(value) = value
        && edits.is_empty()
        && cib.property(name).is_none()
    {
        let pair = Element::new("nvpair")
            .with("id", format!("{PROPERTY_SET}-{name}"))
            .with("name", name)
            .with("value", value);
        let set = Element::new("cluster_property_set").with("id", PROPERTY_SET);
        edits.push(modify(set.holding(pair)));
    }
    edits
}

impl Membership {
    /// Rewrites or refuses a client's change. Corrections are part of the change, because a separate commit might not
    /// reach every node, and a plan could be made before it.
    pub(super) fn keep_own_facts(&self, mut change: Change) -> Result<Change, Refused> {
        if !change.is_of_client() {
            return Ok(change);
        }
        for edit in &mut change.edits {
            keep_root(&self.cib, edit);
        }
        let touches_status = change.edits.iter().any(Edit::is_of_status);
        let mut changed = self.cib.only(if touches_status {
            Part::Whole
        } else {
            Part::WithoutHistory
        });
        if changed.apply_unvalidated(&change.edits, &change.origin).is_err() {
            // The commit reports the reason.
            return Ok(change);
        }
        if touches_status {
            check_status(&self.cib, &changed)?;
        }
        if changed.configuration() == self.cib.configuration() {
            return Ok(change);
        }
        for name in PROPERTIES {
            change
                .edits
                .extend(set_property(&changed, name, self.cib.property(name)));
        }
        let lost_nodes = self.dropped_lost_nodes(&change, &changed);
        change.edits.extend(lost_nodes);
        let members = self.missing_members(&changed);
        change
            .edits
            .extend(members.into_iter().filter(|edit| !edit.is_of_status()));
        Ok(change)
    }

    /// The edits that keep the nodes of ha.cf configured until they have been fenced, because the policy assumes that an
    /// unknown node runs nothing. A command that removes a node deletes its state too.
    fn dropped_lost_nodes(&self, change: &Change, changed: &Cib) -> Vec<Edit> {
        let has_name = |entry: &Element, name: &str| entry.get("uname").is_some_and(|u| u.eq_ignore_ascii_case(name));
        let entry_in = |cib: &Cib, name: &str| {
            let mut entries = cib.section("nodes")?.children_named("node");
            entries.find(|entry| has_name(entry, name)).cloned()
        };
        let settings = nodes::settings(&self.cib, Wall(self.settings.life / 1000));
        let mut edits = Vec::new();
        for node in nodes::nodes(&self.cib, &settings) {
            let is_named = |n: usize| self.nodes.name(n).as_str().eq_ignore_ascii_case(&node.uname);
            let is_lost = node.unclean && !node.online && (0..self.nodes.count()).any(is_named);
            let deletes_state = |edit: &Edit| match edit {
                Edit::Delete { xml, .. } if xml.name == "node_state" => {
                    xml.id() == node.id || has_name(xml, &node.uname)
                }
                _ => false,
            };
            if is_lost && entry_in(changed, &node.uname).is_none() && !change.edits.iter().any(deletes_state) {
                edits.extend(entry_in(&self.cib, &node.uname).map(|xml| Edit::Create {
                    section: "nodes".to_owned(),
                    xml,
                }));
            }
        }
        edits
    }
}

/// Gives a whole document the cluster's own attributes. An erasure becomes such a document, so that the status remains.
fn keep_root(cib: &Cib, edit: &mut Edit) {
    let ours = cib.version();
    if *edit == Edit::Erase {
        let mut erased = Cib::empty();
        for (name, value) in &cib.root().attributes {
            erased.set(name, value);
        }
        erased.set_version(Version {
            admin_epoch: ours.admin_epoch.saturating_add(1),
            ..ours
        });
        *edit = Edit::Replace {
            section: "cib".to_owned(),
            xml: erased.root().clone(),
        };
    }
    let Edit::Replace { xml, .. } = edit else { return };
    if xml.name != "cib" {
        return;
    }
    for name in ATTRIBUTES {
        match cib.root().get(name) {
            Some(value) => xml.set(name, value),
            None => drop(xml.unset(name)),
        }
    }
    // Otherwise the new configuration would count as a change of the status, which is not written to disk.
    let offered = Version::of(xml);
    if epochs(offered) == epochs(ours) && offered > ours {
        ours.write_to(xml);
    }
}

/// A client may delete from the status, set attributes and tickets, and declare an absent node to be down.
fn check_status(before: &Cib, after: &Cib) -> Result<(), Refused> {
    let nothing = Element::default();
    let is_present = |state: &Element| {
        state.get("in_ccm").and_then(words::truth) == Some(true) || state.get("crmd") == Some("online")
    };
    let operations = |state: &Element| -> BTreeSet<String> {
        let all = state.walk().filter(|e| e.name == "lrm_rsc_op");
        all.map(Element::to_bare).collect()
    };
    for new in after.status().children_named("node_state") {
        let mut states = before.status().children_named("node_state");
        let old = states.find(|old| old.id() == new.id()).unwrap_or(&nothing);
        let has_other_membership = MEMBERSHIP.iter().any(|name| old.get(name) != new.get(name));
        let what = if has_other_membership && (is_present(old) || is_present(new)) {
            "membership"
        } else if old.child("lrm") != new.child("lrm") && !operations(new).is_subset(&operations(old)) {
            "operation history"
        } else {
            continue;
        };
        let node = new.get("uname").unwrap_or(new.id());
        return Err(Refused {
            code: code::NOT_PERMITTED,
            text: format!("only the cluster writes the {what} of node {node}; omit its node_state element"),
        });
    }
    Ok(())
}
