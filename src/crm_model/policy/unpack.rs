//! Builds the [`Input`] from a CIB: resources with their inherited settings, and clones with their instances.

use super::constraints;
use super::containers;
use super::health;
use super::index::PerResource;
use super::input::{
    Clones, Input, MultipleActive, OnFail, Operation, Primitive, Requires, Resource, ResourceIndex, Role, Settings,
};
use super::input::{Shape, Target};
use super::nodes::{nodes, settings};
use super::references;
use super::rules::{About, RuleContext, pairs, truth};
use super::unsupported;
use crate::cib::{Cib, Element, Score, words};
use ha_base::time::Wall;
use std::collections::{BTreeMap, BTreeSet};

/// The limit per clone, which exceeds what any cluster can place. `clone-max=INFINITY` would mean a million.
const MOST_INSTANCES: usize = 1000;

pub(super) type Pairs = BTreeMap<String, String>;

/// `now` is the current time, unless the CIB has an `execution-date`.
pub fn unpack(cib: &Cib, now: Wall) -> Input {
    let cib = &*references::resolved(cib);
    let now = cib
        .root()
        .get("execution-date")
        .and_then(|v| v.parse().ok())
        .map_or(now, Wall);
    let settings = settings(cib, now);
    let mut nodes = nodes(cib, &settings);
    nodes.sort_by(|a, b| a.uname.cmp(&b.uname));
    let mut input = Input {
        settings,
        nodes: nodes.into_iter().collect(),
        resources: PerResource::default(),
        tops: Vec::new(),
        locations: Vec::new(),
        colocations: Vec::new(),
        orders: Vec::new(),
        tickets: Vec::new(),
        contents: BTreeMap::new(),
        complaints: unsupported::uses(cib),
        names: BTreeMap::new(),
    };
    Unpacker::new(cib, &mut input).resources(cib);
    input.settings.can_fence |= input
        .resources
        .iter()
        .any(|r| matches!(&r.shape, Shape::Primitive(p) if p.class == "stonith"));
    constraints::unpack(cib, &mut input);
    containers::constrain(&mut input);
    health::locations(cib, &mut input);
    input
}

pub(super) fn set_of(element: Option<&Element>, kind: &'static str, now: Wall) -> Pairs {
    let sets = element.into_iter().flat_map(|e| e.children_named(kind));
    pairs(sets, RuleContext::at(now))
}

/// Whether a history has any entry other than a successful stop or a probe that found nothing.
pub(super) fn may_be_active(history: &Element) -> bool {
    let stops = |e: &Element| e.get("operation") == Some("stop") && e.get("rc-code") == Some("0");
    let absent = |e: &Element| e.get("rc-code") == Some("7") && e.get("interval").is_none_or(|ms| ms == "0");
    history.children.iter().any(|e| !absent(e) && !stops(e))
}

/// The histories that may show an active resource, by its id without the instance number: (node, history id).
type Active<'a> = BTreeMap<&'a str, BTreeSet<(&'a str, &'a str)>>;

fn active(cib: &Cib) -> Active<'_> {
    let mut out = Active::new();
    for state in cib.status().children_named("node_state") {
        let lrm = state.child("lrm").and_then(|l| l.child("lrm_resources"));
        for rsc in lrm.iter().flat_map(|l| l.children_named("lrm_resource")) {
            if may_be_active(rsc) {
                let base = rsc.id().split(':').next().unwrap_or_default();
                out.entry(base).or_default().insert((state.id(), rsc.id()));
            }
        }
    }
    out
}

/// Unpacks the resources section, and holds the settings that apply to all resources.
struct Unpacker<'a> {
    input: &'a mut Input,
    defaults: Pairs,
    op_defaults: Pairs,
    /// The defaults sections, if their rules depend on the resource or operation.
    rsc_rules: Option<&'a Element>,
    op_rules: Option<&'a Element>,
    templates: BTreeMap<&'a str, &'a Element>,
    node_count: usize,
    active: Active<'a>,
}

impl<'a> Unpacker<'a> {
    fn new(cib: &'a Cib, input: &'a mut Input) -> Self {
        let now = input.settings.now;
        let mut defaults = set_of(cib.section("rsc_defaults"), "meta_attributes", now);
        // Pacemaker 1.0 had these as cluster properties.
        for (property, meta) in [
            ("default-resource-stickiness", "resource-stickiness"),
            ("is-managed-default", "is-managed"),
        ] {
            if let Some(value) = cib.property(property) {
                defaults.entry(meta.to_owned()).or_insert_with(|| value.to_owned());
            }
        }
        let resources = cib.section("resources");
        let with_rules = |name: &str| {
            let has = |e: &&Element| {
                e.walk()
                    .any(|e| ["rsc_expression", "op_expression"].contains(&&*e.name))
            };
            cib.section(name).filter(has)
        };
        Self {
            rsc_rules: with_rules("rsc_defaults"),
            op_rules: with_rules("op_defaults"),
            defaults,
            op_defaults: set_of(cib.section("op_defaults"), "meta_attributes", now),
            templates: resources
                .into_iter()
                .flat_map(|s| s.children_named("template"))
                .map(|t| (t.id(), t))
                .collect(),
            node_count: input.nodes.iter().filter(|n| !n.ping).count(),
            active: active(cib),
            input,
        }
    }

    fn resources(&mut self, cib: &Cib) {
        for element in &cib.section("resources").expect("every CIB has this section").children {
            if let Some(top) = self.resource(element, None, "", &Pairs::new()) {
                self.input.tops.push(top);
            }
        }
        self.orphans(cib);
        self.input.index();
    }

    /// Adds the resources that have a history but are no longer configured.
    fn orphans(&mut self, cib: &Cib) {
        let known: BTreeSet<String> = self.input.resources.iter().map(|r| r.plain.clone()).collect();
        let mut seen = BTreeSet::new();
        for state in cib.status().children_named("node_state") {
            if self.input.node(state.get("uname").unwrap_or(state.id())).is_none() {
                continue;
            }
            let lrm = state.child("lrm").and_then(|l| l.child("lrm_resources"));
            for rsc in lrm.into_iter().flat_map(|l| l.children_named("lrm_resource")) {
                let id = rsc.id();
                let base = id.split(':').next().unwrap_or(id);
                if known.contains(id) || known.contains(base) || !seen.insert(id.to_owned()) {
                    continue;
                }
                let copy = Element {
                    attributes: rsc.attributes.clone(),
                    ..Element::new("primitive")
                };
                if let Some(orphan) = self.resource(&copy, None, "", &Pairs::new()) {
                    self.input.resources[orphan].orphan = true;
                    self.input.tops.push(orphan);
                }
            }
        }
    }

    /// Unpacks a resource and its children. `suffix` is the instance number, and `inherited` the parents' meta
    /// attributes.
    fn resource(
        &mut self,
        element: &Element,
        parent: Option<ResourceIndex>,
        suffix: &str,
        inherited: &Pairs,
    ) -> Option<ResourceIndex> {
        let now = self.input.settings.now;
        let template = element.get("template").and_then(|t| self.templates.get(t).copied());
        let own = || [Some(element), template].into_iter().flatten();
        // The last set wins, and the resource's own sets override the template's.
        let written = |kind: &'static str| {
            let both = [template, Some(element)].into_iter().flatten();
            both.flat_map(move |e| e.children_named(kind))
        };
        let sets = |kind| pairs(written(kind), RuleContext::at(now));
        let mut meta = sets("meta_attributes");
        for (name, value) in inherited {
            meta.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let passed_on = meta.clone();
        let said = |name: &str| own().find_map(|e| e.get(name)).unwrap_or_default().to_owned();
        let (class, provider, kind) = (said("class"), said("provider"), said("type"));
        let about = About {
            class: &class,
            provider: &provider,
            kind: &kind,
            params: &Pairs::new(),
            meta: &Pairs::new(),
        };
        let here = RuleContext {
            resource: Some(about),
            ..RuleContext::at(now)
        };
        if let Some(section) = self.rsc_rules {
            for (name, value) in pairs(section.children_named("meta_attributes"), here) {
                meta.entry(name).or_insert(value);
            }
        }
        for (name, value) in &self.defaults {
            meta.entry(name.clone()).or_insert_with(|| value.clone());
        }
        let number = suffix.to_owned();
        let at = self.input.resources.next_index();
        let mut resource = self.common(element.id(), &number, parent, meta);
        match &*element.name {
            "primitive" => {
                let said = resource.meta.get("requires");
                resource.requires = requires(&self.input.settings, said, &class);
                resource.unfenced = match said.map(|v| v.to_ascii_lowercase()).as_deref() {
                    Some("unfencing") => self.input.settings.stonith && class != "stonith",
                    Some("nothing" | "quorum" | "fencing") => false,
                    _ => self.input.settings.stonith && self.input.settings.unfences,
                };
                resource.utilization = numbers(&sets("utilization"));
                let params = sets("instance_attributes");
                let has_rules = written("instance_attributes").any(|set| set.child("rule").is_some());
                let on = |(n, node)| (n, pairs(written("instance_attributes"), RuleContext::on(node, now)));
                let local = self.input.nodes.indexed().filter(|_| has_rules).map(on);
                resource.shape = Shape::Primitive(Primitive {
                    local_params: local.filter(|(_, local)| *local != params).collect(),
                    params,
                    operations: self.operations(own(), here),
                    class,
                    provider,
                    kind,
                });
                if matches!(&resource.shape, Shape::Primitive(p) if unsupported::keeps_down(p)) {
                    resource.target = Target::Stopped;
                }
                self.input.resources.push(resource);
            }
            "group" => {
                self.input.resources.push(resource);
                let members = element.children_named("primitive");
                let members = members
                    .filter_map(|m| self.resource(m, Some(at), suffix, &passed_on))
                    .collect();
                self.input.resources[at].shape = Shape::Group(members);
            }
            "clone" | "master" => {
                let mut clones = self.clones(&element.name, &resource.meta);
                if !resource.meta.contains_key("resource-stickiness") {
                    resource.stickiness = Score::new(1);
                }
                let mut passed_on = passed_on;
                passed_on
                    .entry("resource-stickiness".to_owned())
                    .or_insert_with(|| resource.stickiness.to_string());
                self.input.resources.push(resource);
                let child = element
                    .children
                    .iter()
                    .find(|c| ["primitive", "group"].contains(&&*c.name))?;
                // Create an instance for every running one, even beyond clone-max.
                let ids = child.walk().filter(|e| e.name == "primitive").map(|e| e.id());
                let histories = ids.filter_map(|id| self.active.get(id)).flatten();
                let running: BTreeSet<_> = histories
                    .map(|(node, id)| (node, id.split_once(':').map(|(_, number)| number)))
                    .collect();
                let count = match clones.unique {
                    true => clones.max,
                    false => running.len().max(clones.max),
                };
                let lost = running
                    .iter()
                    .filter(|(id, _)| self.input.nodes.iter().any(|n| n.unclean && n.id == **id))
                    .count();
                for i in 0..count.max(1) + lost {
                    // An instance that does not require fencing is replaced while its node is still unclean.
                    if i >= count.max(1) && !self.input.replaces_lost(&clones) {
                        break;
                    }
                    let number = format!(":{i}");
                    clones
                        .instances
                        .extend(self.resource(child, Some(at), &number, &passed_on));
                }
                if clones.unique {
                    self.number(&clones.instances);
                }
                self.input.resources[at].shape = Shape::Clone(clones);
            }
            _ => return None,
        }
        Some(at)
    }

    /// Instances of a globally unique clone keep their number in all contexts.
    fn number(&mut self, instances: &[ResourceIndex]) {
        for r in instances
            .iter()
            .flat_map(|i| self.input.primitives(*i))
            .collect::<Vec<_>>()
        {
            self.input.resources[r].plain = self.input.resources[r].id.clone();
        }
    }

    fn common(&self, id: &str, number: &str, parent: Option<ResourceIndex>, meta: Pairs) -> Resource {
        let settings = &self.input.settings;
        let score = |name: &str| meta.get(name).and_then(|v| Score::parse(v)).unwrap_or_default();
        let maintenance = settings.maintenance || truth(&meta, "maintenance", false);
        let threshold = meta.get("migration-threshold").and_then(|v| Score::parse(v));
        Resource {
            id: format!("{id}{number}"),
            plain: id.to_owned(),
            parent,
            shape: Shape::Primitive(Primitive::default()),
            orphan: false,
            managed: truth(&meta, "is-managed", true) && !maintenance,
            maintenance,
            stickiness: score("resource-stickiness"),
            priority: score("priority"),
            utilization: BTreeMap::new(),
            migration_threshold: threshold
                .filter(|t| !t.is_infinite() && t.value() > 0)
                .and_then(|t| u32::try_from(t.value()).ok()),
            failure_timeout: meta
                .get("failure-timeout")
                .and_then(|v| words::interval(v))
                .unwrap_or_default(),
            requires: Requires::Quorum,
            unfenced: false,
            target: match meta.get("target-role").map(|r| r.to_ascii_lowercase()).as_deref() {
                _ if settings.stop_all => Target::Stopped,
                Some("stopped") => Target::Stopped,
                Some("slave" | "unpromoted") => Target::Slave,
                _ => Target::Any,
            },
            multiple_active: match meta.get("multiple-active").map(|v| v.to_ascii_lowercase()).as_deref() {
                Some("stop_only") => MultipleActive::StopOnly,
                Some("stop_unexpected") => MultipleActive::StopUnexpected,
                Some("block") => MultipleActive::Block,
                _ => MultipleActive::StopStart,
            },
            meta,
        }
    }

    fn clones(&self, element: &str, meta: &Pairs) -> Clones {
        let number = |names: [&str; 2], otherwise: usize| {
            let said = names.iter().find_map(|n| meta.get(*n));
            said.and_then(|v| Score::parse(v))
                .and_then(|s| usize::try_from(s.value()).ok())
                .unwrap_or(otherwise)
        };
        let promotable = element == "master" || truth(meta, "promotable", false);
        let per_node = number(["clone-node-max", ""], 1);
        Clones {
            instances: Vec::new(),
            max: number(["clone-max", ""], self.node_count.max(1)).min(MOST_INSTANCES),
            per_node,
            min: number(["clone-min", ""], 0),
            unique: truth(meta, "globally-unique", false),
            interleave: truth(meta, "interleave", false),
            ordered: truth(meta, "ordered", false),
            notify: truth(meta, "notify", false),
            promotable: promotable.then(|| {
                (
                    number(["promoted-max", "master-max"], 1),
                    number(["promoted-node-max", "master-node-max"], 1),
                )
            }),
        }
    }

    fn operations<'e>(&self, elements: impl Iterator<Item = &'e Element>, resource: RuleContext<'_>) -> Vec<Operation> {
        let now = self.input.settings.now;
        let mut operations: Vec<Operation> = Vec::new();
        // An operation of the primitive replaces those of its template that have the same name and role.
        let mut written: Vec<&'e Element> = Vec::new();
        for element in elements {
            let key = |op: &'e Element| {
                let role = op.get("role").and_then(role);
                (
                    op.get("name"),
                    role.filter(|r| ![Role::Started, Role::Slave].contains(r)),
                )
            };
            let replaced: Vec<_> = written.iter().map(|op| key(op)).collect();
            let ops = element
                .children_named("operations")
                .flat_map(|o| o.children_named("op"));
            written.extend(ops.filter(|op| !replaced.contains(&key(op))));
        }
        for op in written {
            let meta = set_of(Some(op), "meta_attributes", now);
            let interval = op.get("interval").and_then(words::interval).unwrap_or_default();
            let of_rules = self.op_rules.map(|section| {
                let operation = Some((op.get("name").unwrap_or_default(), interval));
                pairs(
                    section.children_named("meta_attributes"),
                    RuleContext { operation, ..resource },
                )
            });
            let defaults = of_rules.as_ref().unwrap_or(&self.op_defaults);
            let said = |name: &str| {
                let own = op.get(name).or_else(|| meta.get(name).map(|v| &**v));
                own.or_else(|| defaults.get(name).map(|v| &**v))
            };
            let time = |name: &str| said(name).and_then(words::interval);
            let operation = Operation {
                name: op.get("name").unwrap_or_default().to_owned(),
                interval,
                timeout: time("timeout"),
                role: said("role").and_then(role),
                on_fail: said("on-fail").and_then(on_fail),
                enabled: said("enabled").and_then(words::truth).unwrap_or(true),
                start_delay: time("start-delay").unwrap_or_default(),
                params: set_of(Some(op), "instance_attributes", now),
            };
            let same = |o: &Operation| o.name == operation.name && o.interval == operation.interval;
            if !operations.iter().any(same) {
                operations.push(operation);
            }
        }
        // Rules in op_defaults also set the timeout of operations that are not configured.
        for name in [
            "start",
            "stop",
            "promote",
            "demote",
            "notify",
            "migrate_to",
            "migrate_from",
        ] {
            let Some(section) = self.op_rules.filter(|_| operations.iter().all(|o| o.name != name)) else {
                continue;
            };
            let operation = Some((name, Default::default()));
            let defaults = pairs(
                section.children_named("meta_attributes"),
                RuleContext { operation, ..resource },
            );
            let timeout = defaults.get("timeout").and_then(|t| words::interval(t));
            operations.push(Operation {
                name: name.to_owned(),
                timeout,
                enabled: true,
                ..Operation::default()
            });
        }
        operations
    }
}

/// The numeric values of a set. Other values are ignored.
pub(super) fn numbers(set: &Pairs) -> BTreeMap<String, i64> {
    let number = |(name, value): (&String, &String)| Some((name.clone(), value.trim().parse().ok()?));
    set.iter().filter_map(number).collect()
}

/// A fencing device does not itself require fencing.
fn requires(settings: &Settings, said: Option<&String>, class: &str) -> Requires {
    let otherwise = match settings.fencing {
        _ if class == "stonith" => Requires::Quorum,
        true => Requires::Fencing,
        false => Requires::Quorum,
    };
    match said.map(|v| v.to_ascii_lowercase()).as_deref() {
        // Each side of a partition may hold a lease, and would start the resource.
        _ if settings.is_protected && class != "stonith" => otherwise,
        Some("nothing") => Requires::Nothing,
        Some("quorum") => Requires::Quorum,
        _ => otherwise,
    }
}

pub(super) fn role(word: &str) -> Option<Role> {
    match word.to_ascii_lowercase().as_str() {
        "stopped" => Some(Role::Stopped),
        "started" => Some(Role::Started),
        "slave" | "unpromoted" => Some(Role::Slave),
        "master" | "promoted" => Some(Role::Master),
        _ => None,
    }
}

fn on_fail(word: &str) -> Option<OnFail> {
    match word.to_ascii_lowercase().as_str() {
        "ignore" | "nothing" => Some(OnFail::Ignore),
        "restart" => Some(OnFail::Restart),
        "restart-container" => Some(OnFail::RestartContainer),
        "demote" => Some(OnFail::Demote),
        "block" => Some(OnFail::Block),
        "stop" => Some(OnFail::Stop),
        "migrate" => Some(OnFail::Migrate),
        "standby" => Some(OnFail::Standby),
        "fence" => Some(OnFail::Fence),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlimited_clone_has_a_bounded_number_of_instances() {
        let text = "<cib><configuration><crm_config/><nodes><node id='1' uname='n1'/></nodes><resources><clone id='c'>\
            <meta_attributes id='m'><nvpair id='x' name='clone-max' value='INFINITY'/></meta_attributes>\
            <primitive id='p' class='ocf' provider='heartbeat' type='Dummy'/></clone></resources><constraints/>\
            </configuration><status/></cib>";
        let input = unpack(&Cib::parse(text).unwrap(), Wall(0));
        assert_eq!(input.resources.len(), 1 + MOST_INSTANCES);
    }
}
