//! A short name for a resource in messages.

use crc::{CRC_32_ISO_HDLC, Crc};
use ha_base::sorted::Set;
use ha_conf::ResourceSpec;
use std::fmt;

/// What must not run twice: an IP address however it is written, or else a script with its arguments. It is a checksum,
/// because arguments can be long and can contain passwords.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct ResourceId(u32);

impl ResourceId {
    pub fn of(resource: &ResourceSpec) -> Self {
        match resource.address() {
            Some(ip) => Self::of_text(&ip.to_string()),
            None => Self::of_text(resource.name.as_str()),
        }
    }

    fn of_text(text: &str) -> Self {
        const CRC: Crc<u32> = Crc::<u32>::new(&CRC_32_ISO_HDLC);
        Self(CRC.checksum(text.as_bytes()))
    }

    pub fn parse(word: &str) -> Option<Self> {
        u32::from_str_radix(word, 16).ok().map(Self)
    }

    /// Reads a list that is separated by spaces.
    pub fn read_all(text: &str) -> Set<Self> {
        text.split_ascii_whitespace().filter_map(Self::parse).collect()
    }
}

impl fmt::Display for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_is_the_same_resource_however_it_is_written() {
        let id = |word: &str| ResourceId::of(&ha_conf::haresources::resource(word).unwrap());
        for word in ["10.0.0.1/16", "IPaddr2::10.0.0.1/24/eth1", "OCF::IPaddr2::ip=10.0.0.1"] {
            assert_eq!(id(word), id("10.0.0.1"), "{word}");
        }
        assert_ne!(id("10.0.0.2"), id("10.0.0.1"));
        assert_ne!(id("drbddisk::r0"), id("drbddisk::r1"));
    }
}
