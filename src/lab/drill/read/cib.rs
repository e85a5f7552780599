//! Reads a saved CIB, and gives each resource an agent of the lab. Constraints, operations and options are kept.

use super::networks::Networks;
use super::{Draft, NOT_SERVICES, bytes_of, fence_devices};
use crate::drill::blueprint::Content;
use crate::drill::cluster::{Check, Kind, Manager, Part};
use crate::drill::stubs::{Stub, promoted};
use crate::plan::Plan;
use crate::site::{self, Service, is_off};
use ha_conf::HaCf;
use ha_crm_model::cib::{Cib, Element, words, xml};
use std::io;
use std::path::Path;
use std::time::Duration;

const PROVIDER: &str = "lab";
/// The time for electing a DC and for a transition.
const DECISION: Duration = Duration::from_secs(5);

pub(super) fn read(file: &Path, cf: &HaCf, draft: &mut Draft) -> io::Result<Networks> {
    let parsed = xml::decode(&bytes_of(file)?).and_then(|text| Cib::parse(&text));
    let cib = parsed.map_err(|e| {
        io::Error::other(format!(
            "{}: {e}; expected the output of \"cibadmin -Q\"",
            file.display()
        ))
    })?;
    check_nodes(file, &cib, draft)?;
    draft.cluster.manager = Manager::Crm;
    let mut root = cib.stored();
    if root.remove_all(&|element| element.name == "alert") > 0 {
        draft.cluster.leave_untested("the alerts".to_owned());
    }
    let resources = root.child_or_new("configuration").child_or_new("resources");
    expand_templates(resources);
    let mut addresses: Vec<Service> = resources.walk().filter_map(address_of).collect();
    let networks = draft.add_networks(cf, &mut addresses);
    let mut replacement = Replacement {
        draft,
        networks: &networks,
        delay: Duration::ZERO,
    };
    for resource in &mut resources.children {
        replacement.resource(resource, Context::default());
    }
    let delay = replacement.delay;
    draft.cluster.reaction += delay + DECISION;
    draft
        .blueprint
        .add("lib/crm/cib.xml", Content::Text(root.to_indented()));
    Ok(networks)
}

/// Constraints for a node with another name would silently have no effect.
fn check_nodes(file: &Path, cib: &Cib, draft: &Draft) -> io::Result<()> {
    for node in cib.section("nodes").iter().flat_map(|nodes| &nodes.children) {
        let name = node.get("uname").unwrap_or_default();
        if node.get("type") != Some("ping") && !draft.cluster.nodes.iter().any(|known| known.eq_ignore_ascii_case(name))
        {
            let text = format!(
                "{}:{}: node {name:?} is not in ha.cf; add it there",
                file.display(),
                node.line
            );
            return Err(io::Error::other(text));
        }
    }
    Ok(())
}

fn value<'a>(element: &'a Element, set: &'a str, name: &str) -> Option<&'a str> {
    let mut pairs = element.children_named(set).flat_map(|set| &set.children);
    pairs.find(|pair| pair.get("name") == Some(name))?.get("value")
}

fn parameter<'a>(element: &'a Element, name: &str) -> Option<&'a str> {
    value(element, "instance_attributes", name)
}

fn meta<'a>(element: &'a Element, names: &[&str]) -> Option<&'a str> {
    names.iter().find_map(|name| value(element, "meta_attributes", name))
}

fn time(word: Option<&str>) -> Duration {
    word.and_then(words::interval).unwrap_or_default()
}

/// Copies each template into its primitives, whose own settings come first. The template stays for its constraints.
fn expand_templates(resources: &mut Element) {
    let templates: Vec<Element> = resources.children_named("template").cloned().collect();
    let lacks_agent = |element: &Element| element.get("template").is_some() && element.get("type").is_none();
    while let Some(primitive) = resources.find_mut(&lacks_agent) {
        let template = templates
            .iter()
            .find(|template| template.get("id") == primitive.get("template"));
        let mut template = template.cloned().unwrap_or_default();
        for name in ["class", "type"] {
            primitive.set(name, template.get(name).unwrap_or_default());
        }
        prefix_ids(&mut template, primitive.id());
        for child in template.children {
            match child.name.as_str() {
                "operations" => primitive.child_or_new("operations").children.extend(child.children),
                _ => primitive.children.push(child),
            }
        }
    }
    for template in resources
        .children
        .iter_mut()
        .filter(|element| element.name == "template")
    {
        template.children.clear();
        set_agent(template, "stub");
    }
}

fn prefix_ids(element: &mut Element, prefix: &str) {
    if let Some(id) = element.get("id") {
        element.set("id", format!("{prefix}-{id}"));
    }
    element.children.iter_mut().for_each(|child| prefix_ids(child, prefix));
}

fn address_of(primitive: &Element) -> Option<Service> {
    if primitive.name != "primitive" || !["IPaddr", "IPaddr2", "IPv6addr"].contains(&primitive.get("type")?) {
        return None;
    }
    let written = ["ip", "ipv6addr", "1"]
        .into_iter()
        .find_map(|name| parameter(primitive, name))?;
    let mask = parameter(primitive, "cidr_netmask").unwrap_or_default();
    let mut address = site::by_place(&format!("{written}/{mask}"))?;
    if let Some(nic) = parameter(primitive, "nic") {
        address.link = nic.split(':').next().map(str::to_owned);
    }
    Some(address)
}

fn set_agent(primitive: &mut Element, name: &str) {
    primitive.set("class", "ocf");
    primitive.set("provider", PROVIDER);
    primitive.set("type", name);
}

/// Replaces all parameters, because the site's may include passwords.
fn set_parameters(primitive: &mut Element, parameters: Vec<(&str, String)>) {
    let id = format!("{}-lab", primitive.id());
    let pair = |(name, value): (&str, String)| {
        Element::new("nvpair")
            .with("id", format!("{id}-{name}"))
            .with("name", name)
            .with("value", value)
    };
    let set = Element::new("instance_attributes")
        .with("id", &id)
        .holding_all(parameters.into_iter().map(pair));
    primitive.children.retain(|child| child.name != "instance_attributes");
    primitive.children.push(set);
}

fn kept<'a>(primitive: &Element, names: &[&'a str]) -> Vec<(&'a str, String)> {
    names
        .iter()
        .filter_map(|name| Some((*name, parameter(primitive, name)?.to_owned())))
        .collect()
}

/// The longest interval of the enabled monitors, which may be for different roles.
fn check_of(primitive: &Element) -> Check {
    let is_monitor = |op: &&Element| op.get("name") == Some("monitor") && !op.get("enabled").is_some_and(is_off);
    let operations = primitive.children_named("operations").flat_map(|all| &all.children);
    match operations
        .filter(is_monitor)
        .map(|op| time(op.get("interval")) + time(op.get("start-delay")))
        .max()
    {
        Some(interval) if !interval.is_zero() => Check::Within(interval),
        _ => Check::Missing,
    }
}

/// What a primitive inherits from its group or clone.
#[derive(Clone, Copy, Debug, Default)]
struct Context {
    is_cloned: bool,
    /// The number of instances that may be promoted.
    promoted: usize,
    is_stopped: bool,
}

#[derive(Debug)]
struct Replacement<'a> {
    draft: &'a mut Draft,
    networks: &'a Networks,
    /// The longest delay of a fence device or a ping resource.
    delay: Duration,
}

impl Replacement<'_> {
    fn resource(&mut self, element: &mut Element, mut context: Context) {
        context.is_stopped |= meta(element, &["target-role"]).is_some_and(|role| role.eq_ignore_ascii_case("Stopped"));
        match element.name.as_str() {
            "primitive" => return self.primitive(element, context),
            "clone" | "master" => context.is_cloned = true,
            _ => {}
        }
        if element.name == "master" || meta(element, &["promotable"]).is_some_and(|word| !is_off(word)) {
            let most = meta(element, &["promoted-max", "master-max"]);
            context.promoted = most.and_then(|number| number.parse().ok()).unwrap_or(1);
        }
        for child in &mut element.children {
            self.resource(child, context);
        }
    }

    fn primitive(&mut self, primitive: &mut Element, context: Context) {
        let kind = primitive.get("type").unwrap_or_default().to_owned();
        if primitive.get("class") == Some("stonith") {
            return self.fence_device(primitive, &kind);
        }
        if let Some(address) = address_of(primitive) {
            let name = address.address.to_string();
            if !context.is_cloned && !context.is_stopped {
                let mut parameters = vec![("ip", name)];
                parameters.extend(address.prefix.map(|prefix| ("cidr_netmask", prefix.to_string())));
                parameters.extend(address.link.map(|link| ("nic", link)));
                return self.install(primitive, "IPaddr2", Content::AddressAgent, parameters);
            }
            self.draft.cluster.parts.retain(|part| part.name != name);
        }
        if ["ping", "pingd"].contains(&kind.as_str()) {
            return self.ping(primitive);
        }
        let stub = if context.promoted > 0 {
            Stub::PromotableAgent
        } else {
            Stub::Agent
        };
        self.install(primitive, stub.as_str(), Content::Stub(stub), Vec::new());
        self.draft.blueprint.services += 1 + u32::from(context.promoted > 0);
        if context.is_stopped || NOT_SERVICES.contains(&kind.as_str()) {
            return;
        }
        let parts = &mut self.draft.cluster.parts;
        parts.push(Part {
            name: primitive.id().to_owned(),
            most: if context.is_cloned { usize::MAX } else { 1 },
            kind: Kind::Stub(check_of(primitive)),
        });
        if context.promoted > 0 {
            parts.push(Part {
                name: promoted(primitive.id()),
                most: context.promoted,
                kind: Kind::Role,
            });
        }
    }

    fn install(&mut self, primitive: &mut Element, name: &str, agent: Content, parameters: Vec<(&str, String)>) {
        set_agent(primitive, name);
        set_parameters(primitive, parameters);
        self.draft
            .blueprint
            .add(format!("ocf/resource.d/{PROVIDER}/{name}"), agent);
    }

    fn ping(&mut self, primitive: &mut Element) {
        let mut hosts = Vec::new();
        for host in parameter(primitive, "host_list")
            .unwrap_or_default()
            .split_ascii_whitespace()
        {
            let link = self.networks.of_host(host);
            self.draft.cluster.networks[link].has_ping_node = true;
            hosts.push(Plan::client_address(link).to_string());
        }
        if let Check::Within(interval) = check_of(primitive) {
            self.delay = self
                .delay
                .max(interval + time(parameter(primitive, "dampen").or(Some("5s"))));
        }
        let mut parameters = kept(primitive, &["name", "multiplier", "dampen"]);
        parameters.push(("host_list", hosts.join(" ")));
        self.install(primitive, "ping", Content::Stub(Stub::PingAgent), parameters);
    }

    fn fence_device(&mut self, primitive: &mut Element, kind: &str) {
        let Some(mut parameters) = fence_devices::replace(kind, self.draft) else {
            return;
        };
        let delays = kept(primitive, &["delay", "pcmk_delay_base", "pcmk_delay_max"]);
        self.delay = self.delay.max(delays.iter().map(|(_, delay)| time(Some(delay))).sum());
        parameters.extend(delays);
        let lists = kept(primitive, &["pcmk_host_list", "pcmk_host_map", "hostname", "hostlist"]);
        let words: Vec<&str> = lists
            .iter()
            .flat_map(|(_, list)| list.split([' ', ',', ';', ':', '=']))
            .collect();
        let mut hosts = self.draft.cluster.nodes.clone();
        if !words.is_empty() {
            hosts.retain(|node| words.iter().any(|word| word.eq_ignore_ascii_case(node)));
        }
        parameters.push(("pcmk_host_list", hosts.join(" ")));
        parameters.push(("pcmk_host_check", "static-list".to_owned()));
        primitive.set("type", fence_devices::AGENT);
        set_parameters(primitive, parameters);
    }
}
