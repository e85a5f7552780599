//! The agents that add a virtual IP.

use ha_scripts::agent::{Agent, Class};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

/// The address that this agent adds, according to its parameters.
pub fn address_of(rsc: &str, agent: &Agent, params: &BTreeMap<String, String>) -> Option<IpAddr> {
    let sets_one = ["IPaddr", "IPaddr2", "IPv6addr"].contains(&&*agent.name);
    let text = match agent.class {
        Class::Ocf => params.get("ip").or_else(|| params.get("ipv6addr")),
        Class::Heartbeat => params.get("1"),
        Class::Lsb | Class::Service | Class::Stonith | Class::Systemd => None,
    };
    let is_here = params.get("network_namespace").is_none_or(String::is_empty);
    let base: IpAddr = text.filter(|_| sets_one && is_here)?.split('/').next()?.parse().ok()?;
    let is_unique = params
        .get("unique_clone_address")
        .is_some_and(|value| ["true", "yes", "on", "1"].contains(&value.to_ascii_lowercase().as_str()));
    let instance = rsc.rsplit_once(':').and_then(|(_, number)| number.parse().ok());
    match (base, instance.filter(|_| is_unique)) {
        (IpAddr::V4(base), Some(instance)) => Some(Ipv4Addr::from_bits(base.to_bits().checked_add(instance)?).into()),
        _ => Some(base),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type Params = &'static [(&'static str, &'static str)];

    #[test]
    fn the_address_of_an_agent() {
        #[rustfmt::skip]
        let table: [(&str, Params, Option<&str>); 10] = [
            ("ocf:heartbeat:IPaddr2", &[("ip", "10.0.0.1"), ("cidr_netmask", "24")], Some("10.0.0.1")),
            ("ocf:heartbeat:IPaddr",  &[("nic", "eth0"), ("ip", "10.0.0.1")],        Some("10.0.0.1")),
            ("ocf:heartbeat:IPaddr2", &[("ip", "2001:db8::9")],                      Some("2001:db8::9")),
            ("ocf:heartbeat:IPv6addr", &[("ipv6addr", "2001:db8::9/64")],            Some("2001:db8::9")),
            ("heartbeat:IPaddr",      &[("1", "10.0.0.1/24/eth0")],                  Some("10.0.0.1")),
            ("ocf:heartbeat:IPaddr2", &[("ip", "web.example.com")],                  None),
            ("ocf:heartbeat:IPsrcaddr", &[("ip", "10.0.0.1")],                       None),
            ("ocf:heartbeat:IPaddr2", &[("ip", "10.0.0.1"), ("network_namespace", "in")], None),
            ("ocf:heartbeat:IPaddr2", &[("ip", "10.0.0.1"), ("unique_clone_address", "true")], Some("10.0.0.3")),
            ("lsb:IPaddr",            &[("ip", "10.0.0.1")],                         None),
        ];
        for (agent, params, want) in table {
            let params = params.iter().map(|(n, v)| ((*n).to_owned(), (*v).to_owned())).collect();
            let found = address_of("ip:2", &agent.parse().expect(agent), &params);
            assert_eq!(found.map(|a| a.to_string()).as_deref(), want, "{agent} {params:?}");
        }
    }
}
