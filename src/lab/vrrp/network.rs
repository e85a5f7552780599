//! The interfaces and addresses that the keepalived.conf files of a lab require.

use super::Router;
use crate::site::{Service, Site, push_new};
use ha_conf::Complaint;
use ha_vrrp::conf::{Config, Instance, Tracked};
use ha_vrrp::run;
use std::io;
use std::net::IpAddr;
use std::path::Path;

/// The virtual IP addresses that this node advertises.
pub(crate) fn advertised(file: &Path, node: &str) -> io::Result<Vec<IpAddr>> {
    Ok(read(file, node)?
        .0
        .instances
        .iter()
        .flat_map(|i| i.advertised())
        .collect())
}

/// Parses the file as `node` would.
pub(crate) fn read(file: &Path, node: &str) -> io::Result<(Config, Vec<Complaint>)> {
    let named = |why: String| io::Error::other(format!("{}: {why}", file.display()));
    let (config, complaints) =
        run::read(file, node.split('.').next().unwrap_or(node)).map_err(|e| named(e.to_string()))?;
    if config.instances.is_empty() {
        return Err(named(format!(
            "no instance can run on {node}; run \"hb_vrrp -t -i {node} -f FILE\" for details"
        )));
    }
    Ok((config, complaints))
}

pub(crate) fn site(routers: &[Router]) -> io::Result<Site> {
    let configs = routers
        .iter()
        .filter_map(|r| Some(read(r.file.as_ref()?, &r.name).map(|(config, _)| config)));
    let configs: Vec<Config> = configs.collect::<io::Result<_>>()?;
    site_for(routers, &configs)
}

pub(crate) fn site_for(routers: &[Router], configs: &[Config]) -> io::Result<Site> {
    let mut site = Site {
        nodes: routers.iter().map(|r| r.name.clone()).collect(),
        ..Site::default()
    };
    configs.iter().for_each(|config| add_networks(&mut site, config));
    for (node, config) in configs.iter().enumerate() {
        for i in &config.instances {
            let Some(ip) = source(i, configs) else { continue };
            if let Some((other, ..)) = site.own.iter().find(|(n, _, a)| *a == ip && *n != node) {
                let (file, line) = (i.place.file.display(), i.place.line);
                return Err(io::Error::other(format!(
                    "{file}:{line}: {} and {} would both have {ip}; give each node its own file: -c FILE -c FILE",
                    routers[*other].name, routers[node].name
                )));
            }
            site.own.push((node, i.interface.clone(), ip));
        }
    }
    add_servers(&mut site, configs);
    Ok(site)
}

fn add_networks(site: &mut Site, config: &Config) {
    let mut links: Vec<&String> = config.static_addresses.iter().flat_map(|a| &a.interface).collect();
    let mut tracked: Vec<&Tracked> = config.groups.iter().flat_map(|g| &g.tracked).collect();
    // Skip `use_vmac` interfaces, which hb_vrrp creates itself.
    let is_cable =
        |name: &&String| *name != "lo" && config.instances.iter().flat_map(|i| &i.vmac).all(|v| v.name != **name);
    for i in &config.instances {
        links.push(&i.interface);
        links.extend(&i.devices);
        tracked.extend(&i.tracked);
        for a in i.addresses.iter().chain(&i.excluded) {
            let link = a.interface.as_ref().filter(is_cable).unwrap_or(&i.interface);
            links.push(link);
            push_new(
                &mut site.services,
                Service {
                    address: a.ip,
                    prefix: Some(a.prefix),
                    link: Some(link.clone()),
                },
            );
        }
    }
    for t in tracked {
        if let Tracked::Interface(name, _) = t {
            links.push(name);
        }
    }
    for link in links.into_iter().filter(is_cable) {
        push_new(&mut site.links, link.clone());
    }
}

/// Returns the address that a node needs for an instance: its source address, or else the peer that only other nodes
/// list.
fn source(i: &Instance, configs: &[Config]) -> Option<IpAddr> {
    let same = configs.iter().flat_map(|c| &c.instances);
    let same = same.filter(|other| (other.id, other.is_v6(), &other.interface) == (i.id, i.is_v6(), &i.interface));
    i.source.or(same
        .flat_map(|other| &other.peers)
        .find(|ip| !i.peers.contains(ip))
        .copied())
}

/// Assigns the real servers. One that appears in only one file is that node itself, as in a database pair. The client
/// provides the others.
fn add_servers(site: &mut Site, configs: &[Config]) {
    let of = |config: &Config| -> Vec<IpAddr> {
        let all = config.servers.iter().flat_map(|v| &v.servers).map(|s| s.address.ip());
        all.filter(|ip| !ip.is_loopback()).collect()
    };
    for (node, config) in configs.iter().enumerate() {
        for ip in of(config) {
            if site.own.iter().any(|(_, _, a)| *a == ip) || site.services.iter().any(|s| s.address == ip) {
                continue;
            }
            let alone = configs.iter().filter(|c| of(c).contains(&ip)).count() == 1;
            let owner = if alone { node } else { site.nodes.len() };
            site.own.push((owner, config.instances[0].interface.clone(), ip));
        }
    }
}
