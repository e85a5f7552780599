//! Finds the differences between the nodes' files that would make every failover fail.

use ha_conf::{Complaint, Severity};
use ha_vrrp::conf::{Config, Instance};
use std::collections::BTreeSet;

pub(super) fn check(configs: &[Config]) -> Result<(), Complaint> {
    for (node, config) in configs.iter().enumerate() {
        let others = configs.iter().enumerate().filter(|(other, _)| *other != node);
        let others: Vec<&Instance> = others.flat_map(|(_, config)| &config.instances).collect();
        for own in &config.instances {
            if let Some(text) = difference(own, &others) {
                return Err(own.place.complaint(Severity::Error, format!("({}) {text}", own.name)));
            }
        }
    }
    Ok(())
}

fn difference(own: &Instance, others: &[&Instance]) -> Option<String> {
    let is_peer =
        |other: &&&Instance| other.id == own.id && other.is_v6() == own.is_v6() && other.interface == own.interface;
    let addresses = |instance: &Instance| BTreeSet::from_iter(instance.advertised());
    let mut peers = others.iter().filter(is_peer).peekable();
    if peers.peek().is_none() {
        return Some(format!(
            "no other node has virtual_router_id {} on this network; add the instance there",
            own.id
        ));
    }
    for peer in peers {
        let file = peer.place.file.display();
        let settings = [
            (addresses(peer) != addresses(own), "virtual_ipaddress"),
            (peer.authentication != own.authentication, "authentication"),
            (peer.version != own.version, "version"),
        ];
        if let Some((_, keyword)) = settings.iter().find(|(differs, _)| *differs) {
            return Some(format!("{keyword} differs in {file}; make it the same"));
        }
        if let Some(source) = peer.source
            && !own.peers.is_empty()
            && !own.peers.contains(&source)
        {
            return Some(format!(
                "unicast_peer lacks {source}, which is the source in {file}; add it"
            ));
        }
    }
    None
}
