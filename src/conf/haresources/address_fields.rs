//! The fields of an address, as the scripts of heartbeat 3.0.6 find them.

/// `IP/MASK/INTERFACE/BROADCAST`, `IP/MASK/BROADCAST` or `IPV6/PREFIX/INTERFACE`. An omitted field is empty.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AddressFields<'a> {
    pub ip: &'a str,
    pub mask: &'a str,
    pub interface: &'a str,
    pub broadcast: &'a str,
    /// The first field after those.
    pub ignored: Option<&'a str>,
}

impl<'a> AddressFields<'a> {
    /// The interface without its label, if one is named.
    pub fn device(&self) -> Option<&'a str> {
        self.interface.split(':').next().filter(|name| !name.is_empty())
    }

    /// Repeated and trailing slashes are skipped, except that `IP//INTERFACE` and `IP//BROADCAST` omit the mask.
    pub fn of(word: &'a str) -> Self {
        let (ip, rest) = word.split_once('/').unwrap_or((word, ""));
        let mut fields = rest.split('/').filter(|field| !field.is_empty());
        let is_numeric = |field: &str| field.starts_with(|c: char| c.is_ascii_digit());
        let (is_v6, first) = (ip.contains(':'), fields.clone().next().unwrap_or(""));
        let mut next = || fields.next().unwrap_or("");
        let is_mask = !is_v6 && (first.parse::<u8>().is_ok() || first.starts_with("255."));
        let mask = if rest.starts_with('/') && !is_mask { "" } else { next() };
        let (interface, broadcast) = match next() {
            interface if is_v6 => (interface, ""),
            broadcast if is_numeric(broadcast) => ("", broadcast),
            interface => (interface, next()),
        };
        Self {
            ip,
            mask,
            interface,
            broadcast,
            ignored: fields.next(),
        }
    }
}
