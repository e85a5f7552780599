//! This node's addresses, and the tests of the virtual IP and of heartbeat's port.

use crate::protocol::{Address, PORT};
use ha_address::place::same_network;
use ha_base::time::Duration;
use ha_base::wire::ethernet::{ETHERTYPE_ARP, ETHERTYPE_IPV6};
use ha_base::wire::route::{Family, Link};
use ha_base::wire::sight::{self, Sight};
use ha_sys::netlink::Netlink;
use ha_sys::packet::PacketSocket;
use std::io;
use std::net::{IpAddr, SocketAddr, TcpStream, UdpSocket};

const ATTEMPTS: usize = 3;
const PAUSE: Duration = Duration::from_millis(300);
const CONNECT_WITHIN: Duration = Duration::from_secs(5);
const GLOBAL_SCOPE: u8 = 0;
const TEST_PACKET: &[u8] = b"hb_setup";

/// The addresses of the working interfaces, and the host that answers for the virtual IP.
pub fn survey(vip: IpAddr) -> io::Result<(Vec<Address>, Option<String>)> {
    let mut netlink = Netlink::open()?;
    let (links, mut found, mut answer) = (netlink.links()?, Vec::new(), None);
    let all = [
        netlink.addresses(Family::V4)?,
        netlink.addresses(Family::V6).unwrap_or_default(),
    ];
    for address in all.iter().flatten().filter(|a| a.scope == GLOBAL_SCOPE) {
        let Some(link) = links
            .iter()
            .find(|l| l.index == address.index && l.is_running() && !l.is_loopback())
        else {
            continue;
        };
        if answer.is_none() && same_network(address.ip, vip, address.prefix) {
            answer = probe(link, vip)?;
        }
        found.push(Address {
            interface: link.name.clone(),
            ip: address.ip.to_string(),
            prefix: address.prefix.into(),
            is_dynamic: address.valid.is_some(),
        });
    }
    Ok((found, answer))
}

fn probe(link: &Link, ip: IpAddr) -> io::Result<Option<String>> {
    let Some(mac) = link.mac else { return Ok(None) };
    let ethertype = if ip.is_ipv4() { ETHERTYPE_ARP } else { ETHERTYPE_IPV6 };
    let socket = PacketSocket::listener(link.index, ethertype, &sight::filter(ip.is_ipv6(), &[ip]))?;
    for _ in 0..ATTEMPTS {
        socket.send(&sight::question(ip, mac))?;
        let deadline = ha_sys::now() + PAUSE;
        while let Some(frame) = socket.receive(deadline)? {
            if let Some(seen) = Sight::from_frame(&frame).filter(|seen| seen.ip == ip && seen.mac != mac) {
                return Ok(Some(seen.mac.to_string()));
            }
        }
    }
    Ok(None)
}

/// A packet that cannot be sent is noticed by its receiver. The source port is another one, so that a stateful firewall
/// does not take the packet for a reply.
pub fn send(addresses: &[String]) {
    for _ in 0..ATTEMPTS {
        for ip in addresses.iter().filter_map(|ip| ip.parse::<IpAddr>().ok()) {
            let socket = UdpSocket::bind(if ip.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" });
            let _ = socket.and_then(|socket| socket.send_to(TEST_PACKET, (ip, PORT)));
        }
        std::thread::sleep(PAUSE);
    }
}

pub fn connect(address: &str) -> Result<(), String> {
    let address = address.parse::<SocketAddr>().map_err(|e| e.to_string())?;
    let connection = TcpStream::connect_timeout(&address, CONNECT_WITHIN);
    connection.map(drop).map_err(|e| e.to_string())
}

pub struct Listener(Vec<UdpSocket>);

impl Listener {
    /// On most hosts, the IPv6 socket also receives IPv4.
    pub fn open() -> io::Result<Self> {
        match (UdpSocket::bind(("::", PORT)), UdpSocket::bind(("0.0.0.0", PORT))) {
            (Err(_), Err(e)) => Err(e),
            (v6, v4) => Ok(Self(v6.into_iter().chain(v4).collect())),
        }
    }

    pub fn sources(self) -> Vec<String> {
        const MOST_PACKETS: usize = 10_000;
        let (mut sources, mut buffer) = (Vec::new(), [0; 16]);
        for socket in self.0.iter().filter(|socket| socket.set_nonblocking(true).is_ok()) {
            for _ in 0..MOST_PACKETS {
                let Ok((length, from)) = socket.recv_from(&mut buffer) else {
                    break;
                };
                sources.extend((buffer[..length] == *TEST_PACKET).then(|| from.ip().to_canonical().to_string()));
            }
        }
        sources
    }
}
