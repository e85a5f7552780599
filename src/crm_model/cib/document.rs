//! The complete CIB: the `cib` element with its configuration and status.

use super::version::Version;
use super::xml::{Element, Unreadable};
use ha_base::text;
use md5::{Digest, Md5};
use std::collections::BTreeMap;

/// The schema name written into a new CIB, which is the newest of Pacemaker 2.1.5.
/// [`super::schema`] has the rules.
pub const VALIDATE_WITH: &str = "pacemaker-3.9";
/// The feature set of Pacemaker 2.1.5, which determines the digests and environment variables in use.
pub const FEATURE_SET: &str = "3.16.1";
/// The sections of `configuration`, in document order. The first four are always present.
pub const SECTIONS: [&str; 10] = [
    "crm_config",
    "nodes",
    "resources",
    "constraints",
    "acls",
    "tags",
    "fencing-topology",
    "rsc_defaults",
    "op_defaults",
    "alerts",
];
const ALWAYS: usize = 4;
/// Element types with a separate id namespace.
const APART: [&str; 3] = ["node", "acl_target", "acl_group"];
/// Elements whose id refers to another element.
const REFERENCES: [&str; 3] = ["resource_ref", "obj_ref", "role"];

/// A CIB that is guaranteed to have a configuration, a status and the first four sections.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cib {
    root: Element,
}

/// The part of a CIB that a tool requests.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Part {
    Whole,
    /// Everything except the operation histories, which make up most of a large CIB.
    WithoutHistory,
    Configuration,
    Status,
    /// One of the [`SECTIONS`].
    Section(&'static str),
}

impl Part {
    /// An unknown name means the whole CIB.
    pub fn named(name: &str) -> Self {
        let others = [Self::WithoutHistory, Self::Configuration, Self::Status];
        let mut all = others.into_iter().chain(SECTIONS.map(Self::Section));
        all.find(|part| part.name() == name).unwrap_or(Self::Whole)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Whole => "cib",
            Self::WithoutHistory => "without-history",
            Self::Configuration => "configuration",
            Self::Status => "status",
            Self::Section(name) => name,
        }
    }
}

impl Cib {
    /// A copy in which everything outside `part` is empty.
    pub fn only(&self, part: Part) -> Self {
        let bare = |element: &Element| Element {
            attributes: element.attributes.clone(),
            ..Element::new(&element.name)
        };
        let without_history = |state: &Element| {
            let kept = state.children.iter().filter(|child| child.name != "lrm");
            bare(state).holding_all(kept.cloned())
        };
        let children = match part {
            Part::Whole => return self.clone(),
            Part::WithoutHistory => {
                let states = self.status().children.iter().map(without_history);
                vec![self.configuration().clone(), bare(self.status()).holding_all(states)]
            }
            Part::Configuration => vec![self.configuration().clone()],
            Part::Status => vec![Element::new("configuration"), self.status().clone()],
            Part::Section(name) => vec![Element::new("configuration").holding_all(self.section(name).cloned())],
        };
        let mut root = bare(&self.root).holding_all(children);
        complete(&mut root);
        Self { root }
    }

    /// This CIB with the status of `other`.
    pub fn with_status_of(mut self, mut other: Self) -> Self {
        std::mem::swap(self.status_mut(), other.status_mut());
        self
    }

    /// An empty CIB, as printed by `cibadmin -a`.
    pub fn empty() -> Self {
        let mut root = Element::new("cib")
            .with("crm_feature_set", FEATURE_SET)
            .with("validate-with", VALIDATE_WITH)
            .with("epoch", 0)
            .with("num_updates", 0)
            .with("admin_epoch", 0);
        complete(&mut root);
        Self { root }
    }

    pub fn parse(text: &str) -> Result<Self, Unreadable> {
        Self::from_element(Element::parse(text)?)
    }

    pub fn from_element(mut root: Element) -> Result<Self, Unreadable> {
        if root.name != "cib" {
            return Err(Unreadable {
                line: root.line,
                why: format!("the root element is {}, not cib", root.name),
            });
        }
        complete(&mut root);
        Ok(Self { root })
    }

    /// Another node's CIB. Its sections are neither added nor sorted, because that would change its digest.
    pub fn exact_copy(root: Element) -> Option<Self> {
        let is_whole = root.name == "cib" && root.child("configuration").is_some() && root.child("status").is_some();
        is_whole.then_some(Self { root })
    }

    /// Whether the configurations are equal, apart from the order of their sections.
    pub fn has_configuration_of(&self, other: &Self) -> bool {
        self.only(Part::Configuration).configuration() == other.only(Part::Configuration).configuration()
    }

    /// A copy for line-based output, in which no value can start a line of its own.
    pub fn for_display(&self) -> Self {
        fn clean(element: &mut Element) {
            let unsafe_ones = element
                .attributes
                .iter()
                .filter(|(_, value)| value.contains(text::is_unsafe));
            let cleaned = unsafe_ones.map(|(name, value)| (name.to_owned(), text::line(value).into_owned()));
            for (name, value) in cleaned.collect::<Vec<_>>() {
                element.set(&name, value);
            }
            element.children.iter_mut().for_each(clean);
        }
        let mut copy = self.clone();
        clean(&mut copy.root);
        copy
    }

    pub fn root(&self) -> &Element {
        &self.root
    }

    /// Sets an attribute of the `cib` element, such as have-quorum, dc-uuid or the origin of the last change.
    pub fn set(&mut self, attribute: &str, value: &str) {
        self.root.set(attribute, value);
    }

    pub fn unset(&mut self, attribute: &str) {
        self.root.unset(attribute);
    }

    pub fn version(&self) -> Version {
        Version::of(&self.root)
    }

    pub fn set_version(&mut self, version: Version) {
        version.write_to(&mut self.root);
    }

    pub fn configuration(&self) -> &Element {
        self.root
            .child("configuration")
            .expect("complete() created the section")
    }

    pub(super) fn configuration_mut(&mut self) -> &mut Element {
        self.root
            .child_mut("configuration")
            .expect("complete() created the section")
    }

    pub fn status(&self) -> &Element {
        self.root.child("status").expect("complete() created the section")
    }

    pub(super) fn status_mut(&mut self) -> &mut Element {
        self.root.child_mut("status").expect("complete() created the section")
    }

    /// A section of the configuration, by its name in [`SECTIONS`].
    pub fn section(&self, name: &str) -> Option<&Element> {
        self.configuration().child(name)
    }

    /// The on-disk form: an empty status and `num_updates` of 0.
    pub fn stored(&self) -> Element {
        let mut root = Element {
            children: vec![self.configuration().clone(), Element::new("status")],
            ..Element {
                name: self.root.name.clone(),
                attributes: self.root.attributes.clone(),
                ..Element::default()
            }
        };
        root.set("num_updates", 0);
        root
    }

    /// Every element of the configuration that has an id.
    pub fn by_id(&self) -> BTreeMap<&str, &Element> {
        let all = self.configuration().walk();
        all.filter_map(|e| e.get("id").map(|id| (id, e)))
            .filter(|(_, e)| !REFERENCES.contains(&&*e.name))
            .collect()
    }

    /// The value of a cluster property, from the set with the highest score. Dashes and underscores are equivalent.
    pub fn property(&self, name: &str) -> Option<&str> {
        let mut sets: Vec<_> = self.section("crm_config")?.children.iter().collect();
        sets.sort_by_key(|s| std::cmp::Reverse(s.get("score").and_then(super::Score::parse).unwrap_or_default()));
        let same = |a: &str| a.len() == name.len() && a.replace('_', "-") == name.replace('_', "-");
        let mut pairs = sets.iter().flat_map(|s| s.children_named("nvpair"));
        pairs.find(|p| p.get("name").is_some_and(same))?.get("value")
    }
}

/// Whether the ids of two elements are in the same namespace and must therefore differ.
pub fn share_ids(one: &Element, other: &Element) -> bool {
    let is_apart = |e: &Element| APART.contains(&&*e.name);
    let refers = |e: &Element| REFERENCES.contains(&&*e.name);
    !refers(one) && !refers(other) && (one.name == other.name || !is_apart(one) && !is_apart(other))
}

/// Adds the mandatory elements and sorts the sections.
fn complete(root: &mut Element) {
    let configuration = root.child_or_new("configuration");
    for name in &SECTIONS[..ALWAYS] {
        configuration.child_or_new(name);
    }
    let place = |e: &Element| SECTIONS.iter().position(|s| *s == e.name).unwrap_or(SECTIONS.len());
    configuration.children.sort_by_key(place);
    root.child_or_new("status");
}

/// The MD5 of a space, the compact XML and a newline, as 32 hex digits. This is the format of `cib.xml.sig`.
pub fn digest(element: &Element) -> String {
    let mut hash = Md5::new();
    hash.update(b" ");
    hash.update(element.to_signed());
    hash.update(b"\n");
    let mut hex = String::with_capacity(32);
    for byte in hash.finalize() {
        let digit = |half: u8| char::from_digit(half.into(), 16).expect("a nibble is a valid hex digit");
        hex.extend([digit(byte >> 4), digit(byte & 15)]);
    }
    hex
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_contains_only_what_was_requested() {
        let text = "<cib epoch='3'><configuration><nodes><node/></nodes><tags><tag/></tags></configuration>\
                    <status><node_state><lrm/><transient_attributes/></node_state></status></cib>";
        let cib = Cib::parse(text).unwrap();
        let marks = ["node", "tag", "lrm", "transient_attributes"];
        for (name, expected) in [
            ("unknown", "node tag lrm transient_attributes"),
            ("without-history", "node tag transient_attributes"),
            ("configuration", "node tag"),
            ("status", "lrm transient_attributes"),
            ("tags", "tag"),
        ] {
            let part = cib.only(Part::named(name));
            let found = part.root().walk().map(|e| &*e.name).filter(|n| marks.contains(n));
            assert_eq!(found.collect::<Vec<_>>().join(" "), expected, "{name}");
            assert_eq!(part.version(), cib.version());
        }
    }

    /// The expected digests come from operations recorded by Pacemaker 2.1.5.
    #[test]
    fn digests_are_those_of_pacemaker() {
        let none = Element::new("parameters");
        let table = [
            (none.clone(), "f2317cad3d54cec5d7d7aa7d0bf35cf8"),
            (
                none.clone().with("CRM_meta_timeout", 30_000),
                "02a5bcf940fc8d3239701acb11438d6a",
            ),
            (
                none.with("cidr_netmask", 24).with("ip", "192.168.56.100"),
                "29190ca344de3911c6bca396a8bc055b",
            ),
        ];
        for (parameters, expected) in table {
            assert_eq!(digest(&parameters), expected, "{parameters}");
        }
    }

    #[test]
    fn an_empty_cib_and_one_that_lacks_most() {
        let skeleton = "<configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>";
        assert!(Cib::empty().root().to_bare().ends_with(skeleton));
        let cib =
            Cib::parse("<cib epoch='7' num_updates='3'><configuration><op_defaults/><nodes/></configuration></cib>");
        let names: Vec<_> = cib
            .as_ref()
            .unwrap()
            .configuration()
            .children
            .iter()
            .map(|c| &*c.name)
            .collect();
        assert_eq!(
            names,
            ["crm_config", "nodes", "resources", "constraints", "op_defaults"]
        );
        assert_eq!(cib.as_ref().unwrap().version().to_string(), "0.7.3");
        assert!(
            cib.unwrap()
                .stored()
                .to_bare()
                .starts_with("<cib epoch=\"7\" num_updates=\"0\">")
        );
        assert!(Cib::parse("<configuration/>").is_err());
    }

    #[test]
    fn the_set_with_the_higher_score_determines_the_property() {
        let cib = Cib::parse(
            "<cib><configuration><crm_config>
            <cluster_property_set id='a'><nvpair id='1' name='stonith_enabled' value='true'/></cluster_property_set>
            <cluster_property_set id='b' score='10'><nvpair id='2' name='stonith-enabled' value='false'/></cluster_property_set>
            </crm_config></configuration></cib>",
        );
        assert_eq!(cib.unwrap().property("stonith-enabled"), Some("false"));
    }
}
