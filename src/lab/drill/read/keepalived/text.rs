//! Writes the keepalived.conf of a lab node.

use ha_base::text::digest;
use ha_vrrp::conf::{Address, Authentication, Config, Instance, Tracked, Weight};
use std::net::IpAddr;
use std::time::Duration;

#[derive(Debug)]
pub(super) struct Script {
    pub name: String,
    pub command: String,
    pub interval: Duration,
    pub rise: u32,
    pub fall: u32,
}

/// The name of the lab's `vrrp_script` for a script or process.
pub(super) fn script_name(tracked: &Tracked) -> Option<String> {
    match tracked {
        Tracked::Script(name, _) => Some(format!("script_{}", digest(name))),
        Tracked::Process(name, _) => Some(format!("process_{}", digest(name))),
        Tracked::Interface(..) | Tracked::File(..) => None,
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

pub(super) fn of(config: &Config, scripts: &[Script]) -> String {
    let instance_name = |name: &String| format!("instance_{}", digest(name));
    let mut blocks = Vec::from_iter(block("global_defs", ["script_user root".to_owned()]));
    for script in scripts {
        let lines = [
            format!("script \"{}\"", script.command),
            format!("interval {}", script.interval.as_secs_f64()),
            "timeout 10".to_owned(),
            format!("rise {}", script.rise),
            format!("fall {}", script.fall),
        ];
        blocks.extend(block(&format!("vrrp_script {}", script.name), lines));
    }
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
