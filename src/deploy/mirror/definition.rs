//! A mirror's identity, and its file in /etc/drbd.d.

use super::facts::Saved;
use ha_base::json_structs;
use ha_conf::mirror::{self, MARK};

pub use ha_conf::mirror::{NUMBERS, path};

pub const FIRST_PORT: u64 = 7788;
pub const HANDLERS: &str = "handlers { fence-peer \"/usr/lib/heartbeat/drbdctl fence-peer\"; }";

json_structs! {
    pub struct Definition {
        /// Determines the name, the minor and the port.
        pub number: u64,
        pub mount: String,
        /// That of the file system.
        pub uuid: String,
        pub secret: String,
    }
}

/// A node's end of the connection.
#[derive(Debug)]
pub struct End<'a> {
    /// As printed by `uname -n`. DRBD 8.4 distinguishes upper and lower case.
    pub host: &'a str,
    pub ip: &'a str,
    /// Only DRBD 9 has one. It would otherwise derive it from the addresses, and refuse a disk when those change.
    pub id: Option<u64>,
}

impl Definition {
    pub fn new(number: u64, mount: &str, random: &[u8; 32]) -> Self {
        let hex = |bytes: &[u8]| -> String { bytes.iter().map(|byte| format!("{byte:02x}")).collect() };
        Self {
            number,
            mount: mount.to_owned(),
            uuid: [0..4, 4..6, 6..8, 8..10, 10..16]
                .map(|part| hex(&random[part]))
                .join("-"),
            secret: hex(&random[16..]),
        }
    }

    /// `None` if hb_setup has not written the file.
    pub fn parse(saved: &Saved) -> Option<Self> {
        let (mount, uuid) = mirror::parse(&saved.text)?;
        let statements = statements(&saved.text);
        let secret = statements.split_once("shared-secret ").map(|(_, rest)| rest);
        let secret = secret.and_then(|rest| rest.split(';').next()).unwrap_or_default();
        Some(Self {
            number: saved.number,
            mount: mount.to_owned(),
            uuid: uuid.to_owned(),
            secret: secret.trim().trim_matches('"').to_owned(),
        })
    }

    pub fn name(&self) -> String {
        format!("r{}", self.number)
    }

    pub fn device(&self) -> String {
        format!("/dev/drbd{}", self.number)
    }

    pub fn port(&self) -> u64 {
        FIRST_PORT + self.number
    }

    /// As written in haresources.
    pub fn resources(&self) -> [String; 2] {
        [
            format!("drbddisk::{}", self.name()),
            format!("Filesystem::{}::{}::ext4", self.device(), self.mount),
        ]
    }

    fn host_section(&self, end: &End<'_>) -> String {
        let End { host, ip, id } = end;
        let id = id.map(|id| format!(" node-id {id};")).unwrap_or_default();
        if ip.contains(':') {
            format!("on {host} {{{id} address ipv6 [{ip}]:{}; }}", self.port())
        } else {
            format!("on {host} {{{id} address {ip}:{}; }}", self.port())
        }
    }

    /// Some defaults are spelled out, because the site's `common` section could otherwise let DRBD discard data.
    /// With DRBD's default rates, a busy database would slow a synchronization to 250 KiB/s.
    pub fn text(&self, disk: &str, ends: &[End<'_>; 2], is_version_9: bool) -> String {
        let Self {
            mount, uuid, secret, ..
        } = self;
        let name = self.name();
        let device = self.device();
        let [first, second] = ends.each_ref().map(|end| self.host_section(end));
        let fencing = "        fencing resource-and-stonith;\n";
        let (in_net, in_disk) = if is_version_9 { (fencing, "") } else { ("", fencing) };
        format!(
            r#"# Keep the next line, which identifies the file system.
{MARK} {mount} {uuid}
resource {name} {{
    device {device};
    disk "{disk}";
    meta-disk internal;
    net {{
        protocol C;
        after-sb-0pri disconnect;
        after-sb-1pri disconnect;
        cram-hmac-alg sha256;
        shared-secret "{secret}";
{in_net}    }}
    disk {{
{in_disk}        c-min-rate 10M;
        c-fill-target 1M;
    }}
    {HANDLERS}
    {first}
    {second}
}}
"#
        )
    }

    /// Whether the file has this host and this address, with any node ID.
    pub fn has_end(&self, text: &str, host: &str, ip: &str) -> bool {
        let statements = statements(text);
        let section = |id| self.host_section(&End { host, ip, id });
        [None, Some(0), Some(1)]
            .into_iter()
            .any(|id| statements.contains(&section(id)))
    }
}

pub fn has_disk(text: &str, disk: &str) -> bool {
    statements(text).replace('"', "").contains(&format!(" disk {disk};"))
}

/// The text without its comments and layout.
fn statements(text: &str) -> String {
    let lines = text.lines().filter_map(|line| line.split('#').next());
    lines.flat_map(str::split_whitespace).collect::<Vec<_>>().join(" ")
}
