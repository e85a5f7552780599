//! The node's own addresses on each interface. If they are removed, so are the routes through them. A virtual IP there still
//! answers its neighbours, but no client behind a router.

use ha_base::sorted::Set;
use ha_base::wire::route::Address;
use std::net::IpAddr;

/// The kernel's scope for an address that is valid beyond its link.
const GLOBAL: u8 = 0;

/// An interface index, and whether the address family is IPv4.
type Place = (u32, bool);

#[derive(Debug, Default)]
pub(super) struct OwnAddresses {
    present: Set<Place>,
    /// The places that had one before any resource was started. A later one may come from a script, and go with it.
    expected: Option<Set<Place>>,
}

impl OwnAddresses {
    pub fn update(&mut self, addresses: &[Address], virtual_ips: &Set<IpAddr>, holds_any: bool) {
        let is_own = |address: &&Address| address.scope == GLOBAL && !virtual_ips.contains(&address.ip);
        let own = addresses.iter().filter(is_own);
        self.present = own.map(|address| (address.index, address.ip.is_ipv4())).collect();
        if self.expected.is_none() && !virtual_ips.is_empty() {
            self.expected = Some(if holds_any { Set::new() } else { self.present.clone() });
        }
    }

    /// Whether the interface has lost its last own address of the family of this virtual IP.
    pub fn are_lost(&self, index: u32, virtual_ip: IpAddr) -> bool {
        let place = (index, virtual_ip.is_ipv4());
        self.expected.as_ref().is_some_and(|expected| expected.contains(&place)) && !self.present.contains(&place)
    }
}
