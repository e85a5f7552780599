//! Reads keepalived.conf files, and writes new ones that have only what decides where the addresses are.

use super::Draft;
use crate::drill::blueprint::{Content, File, KEEPALIVED_CONF};
use crate::drill::cluster::{Check, Kind, Manager, Network, Part};
use crate::drill::stubs::{Stub, state_file};
use crate::plan::{Plan, same_network};
use crate::vrrp::{Router, network};
use ha_base::text::digest;
use ha_vrrp::conf::{Address, Authentication, Config, Instance, Tracked, Weight};
use std::io;
use std::net::IpAddr;
use std::time::Duration;

/// The interval of the script that replaces a tracked process.
const PROCESS_INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn read(routers: &[Router], draft: &mut Draft) -> io::Result<()> {
    let mut configs: Vec<Config> = Vec::new();
    for router in routers {
        let file = router
            .file
            .as_ref()
            .ok_or_else(|| io::Error::other("--vrrp needs -c with a keepalived.conf"))?;
        let mut config = network::read(file, &router.name)?;
        drop_untested(&mut config, draft);
        if let Some(first) = configs.first() {
            rename_interfaces(&mut config, first);
        }
        configs.push(config);
    }
    draft.blueprint.site = network::site_for(routers, &configs)?;
    draft.cluster.manager = Manager::Vrrp;
    draft.cluster.nodes = routers.iter().map(|router| router.name.clone()).collect();
    add_networks(&configs, draft);
    for (router, config) in routers.iter().zip(&configs) {
        let mut text = "global_defs {\nscript_user root\n}\n".to_owned();
        for check in checks(config) {
            text += &check.block(&router.name, config, draft);
        }
        text += &groups_and_instances(config);
        draft.blueprint.files.push(File {
            node: Some(router.name.clone()),
            path: KEEPALIVED_CONF.to_owned(),
            content: Content::Text(text),
        });
    }
    Ok(())
}

fn drop_untested(config: &mut Config, draft: &mut Draft) {
    let cluster = &mut draft.cluster;
    cluster.leave_untested("notify scripts, and whatever a check does besides checking".to_owned());
    let features = [
        (!config.servers.is_empty(), "the virtual servers and their checks"),
        (!config.files.is_empty(), "the tracked files"),
        (
            config.instances.iter().any(|i| !i.routes.is_empty()),
            "the virtual routes and rules",
        ),
        (config.instances.iter().any(|i| i.vmac.is_some()), "use_vmac"),
    ];
    for (_, what) in features.iter().filter(|(is_used, _)| *is_used) {
        cluster.leave_untested((*what).to_owned());
    }
    config.servers.clear();
    config.static_addresses.clear();
    let vmacs = config
        .instances
        .iter_mut()
        .filter_map(|i| Some((i.vmac.take()?.name, i.interface.clone())));
    let vmacs: Vec<(String, String)> = vmacs.collect();
    rename(config, &vmacs);
}

/// The interfaces of one virtual router are on the same network, whatever each host calls them.
fn rename_interfaces(config: &mut Config, first: &Config) {
    let mut names = Vec::new();
    for own in &config.instances {
        let is_same = |other: &&Instance| other.id == own.id && other.advertised() == own.advertised();
        let other = first.instances.iter().find(is_same);
        names.extend(other.map(|other| (own.interface.clone(), other.interface.clone())));
    }
    rename(config, &names);
}

fn rename(config: &mut Config, names: &[(String, String)]) {
    let mut all: Vec<&mut String> = Vec::new();
    let mut tracked: Vec<&mut Tracked> = config.groups.iter_mut().flat_map(|group| &mut group.tracked).collect();
    for instance in &mut config.instances {
        let addresses = instance.addresses.iter_mut().chain(&mut instance.excluded);
        all.extend(addresses.filter_map(|address| address.interface.as_mut()));
        all.extend(&mut instance.devices);
        all.push(&mut instance.interface);
        tracked.extend(&mut instance.tracked);
    }
    for tracked in tracked {
        if let Tracked::Interface(name, _) = tracked {
            all.push(name);
        }
    }
    for name in all {
        if let Some((_, new)) = names.iter().find(|(old, _)| old == name) {
            name.clone_from(new);
        }
    }
}

fn addresses_of(instance: &Instance) -> impl Iterator<Item = &Address> {
    let all = instance.addresses.iter().chain(&instance.excluded);
    all.filter(|address| address.interface.as_deref() != Some("lo"))
}

fn add_networks(configs: &[Config], draft: &mut Draft) {
    let network = |name: &String| Network {
        name: name.clone(),
        ..Network::default()
    };
    let mut networks: Vec<Network> = draft.blueprint.site.links.iter().map(network).collect();
    for instance in configs.iter().flat_map(|config| &config.instances) {
        for network in &mut networks {
            network.has_heartbeats |= network.name == instance.interface;
        }
        for address in addresses_of(instance) {
            let link = address.interface.as_ref().unwrap_or(&instance.interface);
            draft.add_address(address.ip, link);
            for network in &mut networks {
                network.has_clients |= network.name == *link;
            }
        }
        let takeover = instance.interval * (instance.down_adverts + 1) + instance.preempt_delay;
        draft.cluster.reaction = draft.cluster.reaction.max(takeover);
    }
    networks.sort_by_key(|network| !network.has_clients);
    draft.cluster.networks = networks;
}

/// A `vrrp_script` or `vrrp_track_process`.
#[derive(Debug)]
struct Tracker<'a> {
    /// How instances refer to it, apart from the weight.
    tracked: Tracked,
    words: &'a [String],
    interval: Duration,
    rise: u32,
    fall: u32,
}

fn checks(config: &Config) -> Vec<Tracker<'_>> {
    let scripts = config.scripts.iter().map(|script| Tracker {
        tracked: Tracked::Script(script.name.clone(), script.weight),
        words: &script.command.words,
        interval: script.interval,
        rise: script.rise,
        fall: script.fall,
    });
    let runs = |delay: Duration| 1 + (delay.as_millis() / PROCESS_INTERVAL.as_millis()) as u32;
    let processes = config.processes.iter().map(|process| Tracker {
        tracked: Tracked::Process(process.name.clone(), process.weight),
        words: &[],
        interval: PROCESS_INTERVAL,
        rise: runs(process.up_delay),
        fall: runs(process.down_delay),
    });
    scripts.chain(processes).collect()
}

/// The name of the lab's `vrrp_script` for a script or process.
fn script_name(tracked: &Tracked) -> Option<String> {
    match tracked {
        Tracked::Script(name, _) => Some(format!("script_{}", digest(name))),
        Tracked::Process(name, _) => Some(format!("process_{}", digest(name))),
        Tracked::Interface(..) | Tracked::File(..) => None,
    }
}

impl Tracker<'_> {
    /// The instances that track it, directly or through their group, and with which weight.
    fn users<'c>(&self, config: &'c Config) -> Vec<(&'c Instance, Weight)> {
        let mut users = Vec::new();
        for instance in &config.instances {
            let groups = config
                .groups
                .iter()
                .filter(|group| group.members.contains(&instance.name));
            let mut all = instance.tracked.iter().chain(groups.flat_map(|group| &group.tracked));
            let found = all.find(|tracked| script_name(tracked) == script_name(&self.tracked));
            users.extend(found.map(|tracked| (instance, tracked.weight())));
        }
        users
    }

    /// Returns the `vrrp_script` block. A ping tests a network, and any other check is assumed to test a service.
    fn block(&self, node: &str, config: &Config, draft: &mut Draft) -> String {
        let users = self.users(config);
        let is_reversed = users.iter().any(|(_, weight)| weight.reverse);
        let command = if let Some(link) = self.pinged_link(draft) {
            draft.cluster.networks[link].has_ping_node = true;
            draft.cluster.reaction += (self.interval + Duration::from_secs(1)) * self.fall;
            draft.blueprint.add("run/reach", Content::Stub(Stub::Reach));
            format!("/run/reach {}", Plan::client_address(link))
        } else if is_reversed {
            draft
                .cluster
                .leave_untested(format!("the reversed check {}", self.tracked.name()));
            "/bin/false".to_owned()
        } else {
            self.add_service(node, config, &users, draft);
            format!("/bin/ls /run/{}", state_file(self.tracked.name()))
        };
        let Self { rise, fall, .. } = self;
        let name = script_name(&self.tracked).unwrap_or_default();
        let interval = self.interval.as_secs_f64();
        format!(
            "vrrp_script {name} {{\nscript \"{command}\"\ninterval {interval}\ntimeout 10\nrise {rise}\nfall {fall}\n}}\n"
        )
    }

    fn pinged_link(&self, draft: &Draft) -> Option<usize> {
        let program = self.words.first()?.rsplit('/').next()?;
        if !["arping", "fping", "ping", "ping6"].contains(&program) {
            return None;
        }
        let host: Option<IpAddr> = self.words.iter().find_map(|word| word.parse().ok());
        let mut services = draft.blueprint.site.services.iter();
        let near = services.find(|service| {
            let prefix = if service.address.is_ipv4() { 24 } else { 64 };
            host.is_some_and(|host| same_network(host, service.address, service.prefix.unwrap_or(prefix).min(prefix)))
        });
        let link = near.and_then(|service| service.link.as_ref());
        Some(
            draft
                .cluster
                .networks
                .iter()
                .position(|network| Some(&network.name) == link)
                .unwrap_or(0),
        )
    }

    fn add_service(&self, node: &str, config: &Config, users: &[(&Instance, Weight)], draft: &mut Draft) {
        let name = self.tracked.name();
        if let Some(part) = draft.cluster.parts.iter_mut().find(|part| part.name == name) {
            if let Kind::Unmanaged { nodes, .. } = &mut part.kind {
                nodes.push(node.to_owned());
            }
            return;
        }
        let within = self.interval * self.fall;
        let check = if users.is_empty() {
            Check::Missing
        } else if users.iter().all(|(_, weight)| weight.value == 0) {
            Check::Within(within)
        } else {
            let can_preempt = users.iter().all(|(instance, _)| instance.preempt);
            Check::Weighted { within, can_preempt }
        };
        let is_served =
            |instance: &&Instance| users.is_empty() || users.iter().any(|(user, _)| user.name == instance.name);
        let addresses = config.instances.iter().filter(is_served).flat_map(addresses_of);
        draft.cluster.parts.push(Part {
            name: name.to_owned(),
            most: usize::MAX,
            kind: Kind::Unmanaged {
                check,
                nodes: vec![node.to_owned()],
                addresses: addresses.map(|address| address.ip.to_string()).collect(),
            },
        });
    }
}

fn block(keyword: &str, lines: impl IntoIterator<Item = String>) -> Option<String> {
    let lines: Vec<String> = lines.into_iter().collect();
    (!lines.is_empty()).then(|| format!("{keyword} {{\n{}\n}}", lines.join("\n")))
}

fn tracking(tracked: &[Tracked]) -> Vec<String> {
    let mut interfaces = Vec::new();
    let mut scripts = Vec::new();
    for tracked in tracked {
        let Weight { value, reverse } = tracked.weight();
        let weight = format!("weight {value}{}", if reverse { " reverse" } else { "" });
        match tracked {
            Tracked::Interface(name, _) => interfaces.push(format!("{name} {weight}")),
            _ => scripts.extend(script_name(tracked).map(|name| format!("{name} {weight}"))),
        }
    }
    block("track_interface", interfaces)
        .into_iter()
        .chain(block("track_script", scripts))
        .collect()
}

fn groups_and_instances(config: &Config) -> String {
    let instance_name = |name: &String| format!("instance_{}", digest(name));
    let mut blocks = Vec::new();
    for (number, group) in config.groups.iter().enumerate() {
        let mut lines = tracking(&group.tracked);
        lines.extend(block("group", group.members.iter().map(instance_name)));
        if group.own_weights {
            lines.push("sync_group_tracking_weight".to_owned());
        }
        blocks.extend(block(&format!("vrrp_sync_group group_{number}"), lines));
    }
    for instance in &config.instances {
        blocks.extend(block(
            &format!("vrrp_instance {}", instance_name(&instance.name)),
            instance_lines(instance),
        ));
    }
    blocks.join("\n") + "\n"
}

fn instance_lines(i: &Instance) -> Vec<String> {
    let mut lines = vec![
        format!("interface {}", i.interface),
        format!("virtual_router_id {}", i.id),
        format!("priority {}", i.priority),
        format!("version {}", i.version),
        format!("advert_int {}", i.interval.as_secs_f64()),
        format!("preempt_delay {}", i.preempt_delay.as_secs_f64()),
        format!("down_timer_adverts {}", i.down_adverts),
        format!("lower_prio_no_advert {}", !i.answer_lower),
        format!("higher_prio_send_advert {}", i.answer_higher),
        format!("skip_check_adv_addr {}", i.skip_check_addresses),
        format!("mcast_dst_ip {}", i.group),
    ];
    let switches = [
        (i.wants_master, "state MASTER"),
        (!i.preempt, "nopreempt"),
        (!i.track_interface, "dont_track_primary"),
        (i.check_unicast_source, "check_unicast_src"),
        (i.plain_checksum, "v3_checksum_as_v2"),
        (i.addresses.is_empty(), "no_virtual_ipaddress"),
    ];
    lines.extend(
        switches
            .iter()
            .filter(|(is_on, _)| *is_on)
            .map(|(_, line)| (*line).to_owned()),
    );
    // A digest shows whether the passwords agree, without storing them.
    let password = |bytes: [u8; 8]| format!("auth_pass {:.8}", digest(&format!("{bytes:?}")));
    lines.extend(match i.authentication {
        Authentication::None => None,
        Authentication::Pass(bytes) => block("authentication", ["auth_type PASS".to_owned(), password(bytes)]),
        Authentication::Ah(bytes) => block("authentication", ["auth_type AH".to_owned(), password(bytes)]),
    });
    lines.extend(i.source.map(|source| format!("unicast_src_ip {source}")));
    lines.extend(block("unicast_peer", i.peers.iter().map(IpAddr::to_string)));
    let address_line = |address: &Address| match &address.interface {
        Some(dev) if i.devices.contains(dev) => format!("{}/{} dev {dev}", address.ip, address.prefix),
        Some(dev) => format!("{}/{} dev {dev} no_track", address.ip, address.prefix),
        None => format!("{}/{}", address.ip, address.prefix),
    };
    lines.extend(block("virtual_ipaddress", i.addresses.iter().map(address_line)));
    lines.extend(block("virtual_ipaddress_excluded", i.excluded.iter().map(address_line)));
    lines.extend(tracking(&i.tracked));
    lines
}
