//! The IPv4 interface settings that hb_vrrp changes, and restores on a clean shutdown.

use crate::conf::Instance;
use ha_base::sorted::Map;
use std::{fs, io};

fn path(family: &str, interface: &str, name: &str) -> String {
    format!("/proc/sys/net/{family}/conf/{interface}/{name}")
}

fn get(interface: &str, name: &str) -> Option<u8> {
    fs::read_to_string(path("ipv4", interface, name))
        .ok()?
        .trim()
        .parse()
        .ok()
}

pub fn set(family: &str, interface: &str, name: &str, value: u8) {
    let path = path(family, interface, name);
    // The file is missing if the host has no IPv6 or the interface no longer exists.
    if let Err(e) = fs::write(&path, value.to_string())
        && e.kind() != io::ErrorKind::NotFound
    {
        log::warn!("cannot set interface setting {path} to {value}: {e}");
    }
}

/// The original values, by interface and setting.
#[derive(Debug, Default)]
pub struct Sysctls(Map<(String, &'static str), u8>);

impl Sysctls {
    /// Prepares the parent of an IPv4 virtual MAC interface. Adverts are received on the parent.
    pub fn prepare_parent(&mut self, i: &Instance) {
        const STRICT: u8 = 1;
        const LOOSE: u8 = 2;
        // The parent must not use its own MAC address in ARP for a virtual IP.
        self.enable(&i.interface, "arp_ignore", 1);
        self.enable(&i.interface, "arp_announce", 2);
        // The route to the network may lead through the macvlan, and strict filtering would then drop every packet.
        if let Some(own) = get(&i.interface, "rp_filter")
            && own.max(get("all", "rp_filter").unwrap_or(0)) == STRICT
        {
            self.change(&i.interface, "rp_filter", own, LOOSE);
        }
        self.admit_owner(i);
    }

    /// Lets a master receive adverts from the address owner. Their source is a virtual IP, and the kernel normally
    /// drops packets that claim to come from a local address.
    pub fn admit_owner(&mut self, i: &Instance) {
        if !i.is_v6() && i.priority < 255 {
            self.enable(&i.interface, "accept_local", 1);
        }
    }

    /// Changes a setting only if it is 0.
    fn enable(&mut self, interface: &str, name: &'static str, value: u8) {
        if get(interface, name) == Some(0) {
            self.change(interface, name, 0, value);
        }
    }

    fn change(&mut self, interface: &str, name: &'static str, from: u8, to: u8) {
        log::info!("interface {interface}: setting {name} to {to}");
        set("ipv4", interface, name, to);
        self.0.insert((interface.to_owned(), name), from);
    }

    /// Restores the settings of all interfaces except those that are still needed.
    pub fn restore(&mut self, is_needed: impl Fn(&str) -> bool) {
        self.0.retain(|(interface, name), original| {
            let is_needed = is_needed(interface);
            if !is_needed {
                set("ipv4", interface, name, *original);
            }
            is_needed
        });
    }
}
