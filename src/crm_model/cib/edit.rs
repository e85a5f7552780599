//! The edits that cibadmin, the shell and the daemons can make to a CIB, and the reasons for rejecting them.
//!
//! A list of edits is an atomic transaction that increments the version once.

use super::document::{Cib, SECTIONS, share_ids};
use super::schema::{self, Fault};
use super::version::Version;
use super::xml::Element;
use std::collections::BTreeMap;
use std::fmt;

/// One change. `section` is a section of the configuration, `configuration`, `status` or `cib`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Edit {
    /// Adds `xml` to the section. Fails if an element with that name and id exists.
    Create { section: String, xml: Element },
    /// Merges `xml` into the element of the same name and id: attributes are set, children merged or added.
    Modify {
        section: String,
        xml: Element,
        or_create: bool,
    },
    /// Replaces the element with the same name and id, or the whole section, with `xml`.
    Replace { section: String, xml: Element },
    /// Removes the first element with the name and all the attributes of `xml`. A missing element is not an error. In
    /// the status, where ids repeat for every node, the children of `xml` form a path and only its last element is
    /// removed.
    Delete { section: String, xml: Element },
    /// Empties the configuration and the status, and increments admin_epoch. A running cluster keeps its status.
    Erase,
    /// Only increments the epoch.
    Bump,
    /// A precondition: the transaction fails unless the object with this id equals `was` (`None`: does not exist).
    Expect { id: String, was: Option<Element> },
}

/// The author of a change, for `Last change:` in the status.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Origin {
    pub node: String,
    pub client: String,
    pub user: String,
}

/// Why a transaction was rejected. The CIB is unchanged.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Refusal {
    NoSuchSection(String),
    NoSuchObject(String),
    Exists(String),
    Older {
        offered: Version,
        ours: Version,
    },
    /// The object has changed since the edit was prepared.
    Changed(String),
    Invalid(Vec<Fault>),
}

impl Refusal {
    /// The exit status of cibadmin, as in Pacemaker 2.1.5.
    pub fn exit_code(&self) -> u8 {
        match self {
            Self::Invalid(_) => 78,
            Self::Older { .. } | Self::Changed(_) => 103,
            Self::NoSuchSection(_) | Self::NoSuchObject(_) => 105,
            Self::Exists(_) => 108,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSuchSection(name) => write!(f, "{name}: no such section"),
            Self::NoSuchObject(id) => write!(f, "{id}: no such object"),
            Self::Exists(id) => write!(f, "{id} already exists"),
            Self::Older { offered, ours } => write!(
                f,
                "version {offered} is older than the cluster's, which is {ours}: Update was older than existing configuration"
            ),
            Self::Changed(id) => write!(
                f,
                "{id} was modified by another client; review it and repeat the change"
            ),
            Self::Invalid(faults) => {
                f.write_str("the configuration would not be valid")?;
                faults
                    .iter()
                    .try_for_each(|fault| write!(f, "; {}: {}", fault.element, fault.what))
            }
        }
    }
}

impl std::error::Error for Refusal {}

type Validator = fn(&Cib) -> Vec<Fault>;

impl Cib {
    /// Applies all edits atomically and increments the version, unless nothing changes.
    pub fn apply(&mut self, edits: &[Edit], origin: &Origin) -> Result<Version, Refusal> {
        self.apply_with(edits, origin, schema::check)
    }

    /// The same for the cluster's own entries about its nodes, which it must be able to write into an invalid CIB too.
    pub(crate) fn apply_unvalidated(&mut self, edits: &[Edit], origin: &Origin) -> Result<Version, Refusal> {
        self.apply_with(edits, origin, |_| Vec::new())
    }

    fn apply_with(&mut self, edits: &[Edit], origin: &Origin, validate: Validator) -> Result<Version, Refusal> {
        // The status changes often and can be much larger than the configuration, so skip the copy and validation.
        if edits.iter().all(Edit::is_of_status) {
            return self.apply_to_status(edits);
        }
        if edits.iter().any(|e| e.is_of_status() || *e == Edit::Erase) {
            return self.apply_to_copy(edits, origin, validate);
        }
        let status = std::mem::take(&mut self.status_mut().children);
        let result = self.apply_to_copy(edits, origin, validate);
        self.status_mut().children = status;
        result
    }

    fn apply_to_copy(&mut self, edits: &[Edit], origin: &Origin, validate: Validator) -> Result<Version, Refusal> {
        let (expectations, edits) =
            edits.split_at(edits.iter().take_while(|e| matches!(e, Edit::Expect { .. })).count());
        self.check_expectations(expectations)?;
        let mut next = self.clone();
        for edit in edits {
            next.make(edit)?;
        }
        if next == *self {
            return Ok(self.version());
        }
        let faults = validate(&next);
        if !faults.is_empty() {
            return Err(Refusal::Invalid(faults));
        }
        let (before, written) = (self.version(), next.version());
        let configured = next.configuration() != self.configuration() || written != before;
        next.set_version(match () {
            // A full replacement carries its own version. Erase and Bump have already incremented it.
            () if written > before => written,
            () if configured => before.next_epoch(),
            () => before.next_update(),
        });
        if configured {
            next.set("update-origin", &origin.node);
            next.set("update-client", &origin.client);
            next.set("update-user", &origin.user);
        }
        *self = next;
        Ok(self.version())
    }

    /// Checks any number of [`Edit::Expect`] in one pass over the configuration.
    fn check_expectations(&self, edits: &[Edit]) -> Result<(), Refusal> {
        let expected = edits.iter().filter_map(|edit| match edit {
            Edit::Expect { id, was } => Some((&**id, was.as_ref())),
            _ => None,
        });
        let mut found: BTreeMap<&str, Vec<&Element>> = expected.clone().map(|(id, _)| (id, Vec::new())).collect();
        for element in self.configuration().walk() {
            if let Some(all) = found.get_mut(element.id()) {
                all.push(element);
            }
        }
        let nothing = Element::default();
        for (id, was) in expected {
            // A node may share its id with another object.
            let mut all = found[id].iter().copied();
            if all.find(|e| share_ids(e, was.unwrap_or(&nothing))) != was {
                return Err(Refusal::Changed(id.to_owned()));
            }
        }
        Ok(())
    }

    fn apply_to_status(&mut self, edits: &[Edit]) -> Result<Version, Refusal> {
        let is_never_refused = |e: &Edit| matches!(e, Edit::Modify { or_create: true, .. } | Edit::Delete { .. });
        let mut undo = (!edits.iter().skip(1).all(is_never_refused)).then(|| self.status().clone());
        let mut changed = false;
        for edit in edits {
            match apply_within(self.status_mut(), edit) {
                Ok(did) => changed |= did,
                Err(refusal) => {
                    if let Some(status) = undo.take() {
                        *self.status_mut() = status;
                    }
                    return Err(refusal);
                }
            }
        }
        if changed {
            self.set_version(self.version().next_update());
        }
        Ok(self.version())
    }

    fn make(&mut self, edit: &Edit) -> Result<(), Refusal> {
        match edit {
            Edit::Replace { section, xml } if section == "cib" || xml.name == "cib" => self.replace_whole(xml),
            Edit::Erase => {
                let version = self.version();
                *self.configuration_mut() = Cib::empty().configuration().clone();
                self.status_mut().children.clear();
                self.set_version(Version {
                    admin_epoch: version.admin_epoch.saturating_add(1),
                    ..version
                });
                Ok(())
            }
            Edit::Bump => {
                self.set_version(self.version().next_epoch());
                Ok(())
            }
            Edit::Expect { .. } => self.check_expectations(std::slice::from_ref(edit)),
            Edit::Create { section, .. }
            | Edit::Modify { section, .. }
            | Edit::Replace { section, .. }
            | Edit::Delete { section, .. } => apply_within(self.target(section)?, edit).map(|_| ()),
        }
    }

    fn replace_whole(&mut self, xml: &Element) -> Result<(), Refusal> {
        let offered = Cib::from_element(xml.clone()).map_err(|e| {
            Refusal::Invalid(vec![Fault {
                line: e.line,
                element: xml.name.clone(),
                what: e.why,
            }])
        })?;
        let ours = self.version();
        if offered.version() < ours {
            return Err(Refusal::Older {
                offered: offered.version(),
                ours,
            });
        }
        // The status belongs to the cluster, so ignore the one in the file.
        let status = self.status().clone();
        *self = offered;
        *self.status_mut() = status;
        Ok(())
    }

    fn target(&mut self, section: &str) -> Result<&mut Element, Refusal> {
        match section {
            "configuration" => Ok(self.configuration_mut()),
            "status" => Ok(self.status_mut()),
            name if SECTIONS.contains(&name) => Ok(self.configuration_mut().child_or_new(name)),
            name => Err(Refusal::NoSuchSection(name.to_owned())),
        }
    }
}

impl Edit {
    pub fn is_of_status(&self) -> bool {
        section_of(self) == Some("status")
    }
}

fn section_of(edit: &Edit) -> Option<&str> {
    match edit {
        Edit::Create { section, .. }
        | Edit::Modify { section, .. }
        | Edit::Replace { section, .. }
        | Edit::Delete { section, .. } => Some(section),
        Edit::Erase | Edit::Bump | Edit::Expect { .. } => None,
    }
}

/// Applies one edit within `section` and returns whether anything changed.
fn apply_within(section: &mut Element, edit: &Edit) -> Result<bool, Refusal> {
    let same = |xml: &Element| {
        let (name, id) = (xml.name.clone(), xml.get("id").map(str::to_owned));
        move |e: &Element| e.name == name && e.get("id") == id.as_deref()
    };
    let missing = |xml: &Element| Err(Refusal::NoSuchObject(named(xml)));
    match edit {
        Edit::Create { xml, .. } => {
            if section.children.iter().any(same(xml)) {
                return Err(Refusal::Exists(named(xml)));
            }
            section.children.push(xml.clone());
            Ok(true)
        }
        Edit::Modify { xml, or_create, .. } => {
            // Find a node_state without traversing the histories of the preceding nodes.
            let state = section
                .children
                .iter()
                .position(same(xml))
                .filter(|_| xml.name == "node_state");
            if let Some(at) = state {
                return Ok(merge(&mut section.children[at], xml));
            }
            if let Some(found) = section.find_mut(&same(xml)) {
                return Ok(merge(found, xml));
            }
            if !or_create {
                return missing(xml);
            }
            section.children.push(xml.clone());
            Ok(true)
        }
        Edit::Replace { xml, .. } => {
            // Most edits name a child of the section, which can be found without searching inside its siblings.
            let found = match section.children.iter().position(same(xml)) {
                Some(at) if xml.get("id").is_some() => section.children.get_mut(at),
                Some(_) | None => section.find_mut(&same(xml)),
            };
            match found {
                // Replace an equal element too, because its comments may differ.
                Some(found) => Ok(std::mem::replace(found, xml.clone()) != *xml),
                None => missing(xml),
            }
        }
        Edit::Delete { section: of, xml } if of == "status" => Ok(remove_at_end(section, xml)),
        Edit::Delete { xml, .. } => Ok(remove_first(section, xml)),
        Edit::Erase | Edit::Bump | Edit::Expect { .. } => Ok(false),
    }
}

fn named(xml: &Element) -> String {
    match xml.get("id") {
        Some(id) => id.to_owned(),
        None => xml.name.clone(),
    }
}

/// Sets the attributes of `from` and merges its children by name and id. Returns whether anything changed.
pub fn merge(into: &mut Element, from: &Element) -> bool {
    let mut changed = false;
    if !from.comments.is_empty() {
        into.comments.clone_from(&from.comments);
    }
    for (name, value) in &from.attributes {
        if into.get(name) != Some(value) {
            into.set(name, value);
            changed = true;
        }
    }
    for child in &from.children {
        let at = into.positions_of(&child.name, child.get("id")).next();
        match at {
            Some(at) => changed |= merge(&mut into.children[at], child),
            None => {
                into.children.push(child.clone());
                changed = true;
            }
        }
    }
    changed
}

/// Follows `path` from child to child and removes the last element.
fn remove_at_end(within: &mut Element, path: &Element) -> bool {
    let Some(next) = path.children.first() else {
        return remove_first(within, path);
    };
    position_like(within, path).is_some_and(|at| remove_at_end(&mut within.children[at], next))
}

/// The index of the first child that has the name and all the attributes of `like`.
fn position_like(parent: &Element, like: &Element) -> Option<usize> {
    let fits = |e: &Element| e.name == like.name && like.attributes.iter().all(|(n, v)| e.get(n) == Some(v));
    match like.get("id") {
        None => parent.children.iter().position(fits),
        id => parent
            .positions_of(&like.name, id)
            .find(|at| fits(&parent.children[*at])),
    }
}

/// Removes the first element below `within` that has the name and all the attributes of `like`.
fn remove_first(within: &mut Element, like: &Element) -> bool {
    if let Some(at) = position_like(within, like) {
        within.children.remove(at);
        return true;
    }
    within.children.iter_mut().any(|c| remove_first(c, like))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn xml(text: &str) -> Element {
        Element::parse(text).unwrap()
    }

    fn primitive(id: &str) -> Element {
        xml(&format!("<primitive id='{id}' class='lsb' type='x'/>"))
    }

    fn create(id: &str) -> Edit {
        Edit::Create {
            section: "resources".into(),
            xml: primitive(id),
        }
    }

    fn modify(section: &str, text: &str, or_create: bool) -> Edit {
        Edit::Modify {
            section: section.into(),
            xml: xml(text),
            or_create,
        }
    }

    fn delete(text: &str) -> Edit {
        Edit::Delete {
            section: "resources".into(),
            xml: xml(text),
        }
    }

    fn with_a() -> Cib {
        let mut cib = Cib::empty();
        cib.apply(&[create("a")], &Origin::default()).unwrap();
        cib
    }

    /// The expected exit codes come from cibadmin 2.1.5.
    #[test]
    fn edits_step_the_version_or_are_refused_with_their_code() {
        let older = "<cib epoch='0' num_updates='5'/>";
        let replace = |text: &str| Edit::Replace {
            section: "cib".into(),
            xml: xml(text),
        };
        let expect = |id: &str, was: Option<Element>| Edit::Expect { id: id.into(), was };
        let state = "<node_state id='1' uname='n'/>";
        #[rustfmt::skip]
        let table: &[(&str, Vec<Edit>, Result<&str, u8>)] = &[
            ("create",              vec![create("b")], Ok("0.2.0")),
            ("create twice",        vec![create("a")], Err(108)),
            ("two, one step",       vec![create("b"), create("c")], Ok("0.2.0")),
            ("all or none",         vec![create("b"), create("a")], Err(108)),
            ("modify",              vec![modify("resources", "<primitive id='a' type='y'/>", false)], Ok("0.2.0")),
            ("modify, as it is",    vec![modify("resources", "<primitive id='a' type='x'/>", false)], Ok("0.1.0")),
            ("modify missing",      vec![modify("resources", "<primitive id='b' class='lsb' type='y'/>", false)], Err(105)),
            ("modify or create",    vec![modify("resources", "<primitive id='b' class='lsb' type='y'/>", true)], Ok("0.2.0")),
            ("no such section",     vec![modify("wishes", "<primitive id='a'/>", true)], Err(105)),
            ("invalid",             vec![modify("resources", "<primitive id='a' colour='red'/>", false)], Err(78)),
            ("delete",              vec![delete("<primitive id='a'/>")], Ok("0.2.0")),
            ("delete missing",      vec![delete("<primitive id='b'/>")], Ok("0.1.0")),
            ("replace by older",    vec![replace(older)], Err(103)),
            ("replace by newer",    vec![replace("<cib epoch='9'/>")], Ok("0.9.0")),
            ("replace by equal",    vec![replace("<cib epoch='1'/>")], Ok("0.2.0")),
            ("erase",               vec![Edit::Erase], Ok("1.1.0")),
            ("bump",                vec![Edit::Bump], Ok("0.2.0")),
            ("as expected",         vec![expect("a", Some(primitive("a"))), create("b")], Ok("0.2.0")),
            ("not as expected",     vec![expect("a", None), create("b")], Err(103)),
            ("status",              vec![modify("status", state, true)], Ok("0.1.1")),
            ("status and resource", vec![modify("status", state, true), create("b")], Ok("0.2.0")),
            ("status, no such",     vec![modify("status", state, false)], Err(105)),
            ("status, undone",      vec![modify("status", state, true), modify("status", "<x id='1'/>", false)], Err(105)),
        ];
        for (what, edits, expected) in table {
            let mut cib = with_a();
            let before = cib.clone();
            let got = cib.apply(edits, &Origin::default());
            let got = got.map(|v| v.to_string()).map_err(|r| r.exit_code());
            assert_eq!(got.as_deref(), expected.as_ref().map(|v| *v), "{what}");
            if expected.is_err() {
                assert_eq!(cib, before, "{what}");
            }
        }
    }

    #[test]
    fn in_the_status_a_path_selects_what_is_deleted() {
        let state = |n: &str, ids: &[&str]| {
            let resources: String = ids.iter().map(|i| format!("<r id='{i}'/>")).collect();
            format!("<node_state id='{n}'><lrm id='{n}'>{resources}</lrm></node_state>")
        };
        let mut cib = Cib::empty();
        for n in ["1", "2"] {
            cib.apply(&[modify("status", &state(n, &["a", "b"]), true)], &Origin::default())
                .unwrap();
        }
        let delete = |path: &str| Edit::Delete {
            section: "status".into(),
            xml: xml(path),
        };
        let path = "<node_state id='2'><lrm><r id='a'/></lrm></node_state>";
        let missing = "<node_state id='3'><lrm><r id='a'/></lrm></node_state>";
        cib.apply(&[delete(path), delete(missing)], &Origin::default()).unwrap();
        let states = cib.status().children.clone();
        assert_eq!(states, [xml(&state("1", &["a", "b"])), xml(&state("2", &["b"]))]);
    }

    #[test]
    fn the_last_change_is_signed() {
        let origin = Origin {
            node: "n1".into(),
            client: "crm".into(),
            user: "root".into(),
        };
        let mut cib = Cib::empty();
        cib.apply(&[create("a")], &origin).unwrap();
        assert_eq!(cib.root().get("update-origin"), Some("n1"));
        assert_eq!(cib.root().get("update-client"), Some("crm"));
        assert_eq!(cib.root().get("update-user"), Some("root"));
    }

    fn any_edit() -> impl Strategy<Value = Edit> {
        let id = || "[a-d]";
        let one = |id: &str| format!("<primitive id='{id}'/>");
        prop_oneof![
            id().prop_map(|i| create(&i)),
            (id(), "[xyz]", any::<bool>()).prop_map(|(i, t, c)| modify(
                "resources",
                &format!("<primitive id='{i}' class='lsb' type='{t}'/>"),
                c
            )),
            id().prop_map(move |i| delete(&one(&i))),
            id().prop_map(|i| modify("status", &format!("<node_state id='{i}'/>"), true)),
            Just(Edit::Bump),
        ]
    }

    proptest! {
        /// The invariants that replication relies on: edits are deterministic, versions never decrease, and a valid
        /// document stays valid.
        #[test]
        fn any_edits_keep_the_cib_valid_and_never_lower_its_version(transactions in proptest::collection::vec(proptest::collection::vec(any_edit(), 1..4), 0..12)) {
            let (mut one, mut other) = (Cib::empty(), Cib::empty());
            for edits in transactions {
                let before = one.version();
                let made = one.apply(&edits, &Origin::default());
                prop_assert_eq!(&made, &other.apply(&edits, &Origin::default()));
                prop_assert!(one.version() >= before);
                prop_assert_eq!(made.is_err() && one.version() != before, false);
                prop_assert_eq!(schema::check(&one), vec![]);
                prop_assert_eq!(&one, &other);
            }
        }
    }
}
