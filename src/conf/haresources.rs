//! The haresources parser. Each line defines one resource group.
//!
//! The file must have the same [`shape`] on all nodes.

mod address_fields;
mod dependencies;
mod shape;

pub use address_fields::AddressFields;
pub use dependencies::{Entry, LineRules, Role, dependencies};
pub use shape::{line_identities, shape};

use super::call::{self, Call, With};
use super::{Complaints, Parsed, lines, saved};
use ha_base::ids::{BadName, NodeName, ResourceName};
use ha_base::record;
use ha_base::sorted::Map;
use sha1::{Digest, Sha1};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

/// A resource: a script and its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ResourceSpec {
    /// The resource as written, such as `192.168.8.240/19` or `Filesystem::/dev/sda1::/data::ext3`.
    pub name: ResourceName,
    /// The script name, which is `IPaddr` for a bare address.
    pub script: String,
    pub args: Vec<String>,
}

impl ResourceSpec {
    /// Whether `word` is this resource's name or, without a netmask or interface, its IP address.
    pub fn is_called(&self, word: &str) -> bool {
        self.name.as_str() == word || word.parse().is_ok_and(|ip| self.address() == Some(ip))
    }

    /// Whether this mounts a file system that is made for several nodes at once.
    fn is_cluster_file_system(&self) -> bool {
        let is_type = |word: &str| ["ocfs2", "gfs2"].contains(&word);
        match self.script.as_str() {
            _ if self.name.as_str().contains("lock_nolock") => false,
            "Filesystem" => self.args.get(2).is_some_and(|word| is_type(word)),
            "OCF" => self
                .args
                .iter()
                .filter_map(|word| word.strip_prefix("fstype="))
                .any(is_type),
            _ => false,
        }
    }

    /// Whether this is one of the known scripts, agents or units that provide a disk or a file system.
    pub fn is_storage(&self) -> bool {
        const NAMES: [&str; 12] = [
            "Filesystem",
            "ICP",
            "LVM",
            "LVM-activate",
            "LinuxSCSI",
            "Raid1",
            "ServeRAID",
            "ZFS",
            "crypt",
            "drbddisk",
            "iscsi",
            "mdraid",
        ];
        match self.script.as_str() {
            "OCF" => call::parse(&self.args).is_ok_and(|call| NAMES.contains(&call.agent.as_str())),
            "systemd" => self.args.first().is_some_and(|unit| unit.ends_with(".mount")),
            script => NAMES.contains(&script),
        }
    }

    /// The directory of a file system that the supplied script mounts.
    pub fn mount_point(&self) -> Option<&str> {
        match (self.script.as_str(), &self.args[..]) {
            ("Filesystem", [_, directory, ..]) => Some(directory),
            _ => None,
        }
    }

    /// The same, or that of the agent Filesystem or of a mount unit.
    pub fn directory(&self) -> Option<String> {
        match self.script.as_str() {
            "OCF" if self.is_storage() => {
                let directory = self.args.iter().find_map(|word| word.strip_prefix("directory="));
                directory.map(str::to_owned)
            }
            "systemd" => {
                let path = self.args.first()?.strip_suffix(".mount")?;
                Some(format!("/{}", path.replace('-', "/").replace("\\x2d", "-")))
            }
            _ => self.mount_point().map(str::to_owned),
        }
    }

    /// The device of a file system, unless a mount unit defines it.
    pub fn device(&self) -> Option<&str> {
        match self.script.as_str() {
            "Filesystem" => self.args.first().map(String::as_str),
            "OCF" => self.args.iter().find_map(|word| word.strip_prefix("device=")),
            _ => None,
        }
    }

    /// The warning for a file system on a shared disk, in a cluster that has neither fencing devices nor the quorum protocol.
    pub fn risk_without_fencing(&self) -> Option<String> {
        const DISKS: [&str; 7] = ["/dev/", "-L", "-U", "LABEL=", "UUID=", "PARTLABEL=", "PARTUUID="];
        let device = self.device()?;
        let directory = self.directory()?;
        let is_shared = DISKS.iter().any(|start| device.starts_with(start)) && !device.starts_with("/dev/drbd");
        is_shared.then(|| {
            format!(
                "if the nodes lose contact, both mount {device} on {directory}, which corrupts a shared disk; add a witness \
                 or a fencing device, as hb_quorum(7) describes"
            )
        })
    }

    /// What this acts on, without its options: an address, or else a script or an agent with its device or first argument.
    pub fn instance(&self) -> String {
        if let Some(ip) = self.address() {
            return ip.to_string();
        }
        if self.script != "OCF" {
            let words: Vec<&str> = self.name.as_str().split("::").take(2).collect();
            return words.join("::");
        }
        match (call::parse(&self.args), self.device()) {
            (Ok(call), Some(device)) => format!("{}::{device}", call.agent),
            _ => self.name.to_string(),
        }
    }

    /// The DRBD resource that this promotes.
    pub fn drbd_resource(&self) -> Option<&str> {
        if self.script != "drbddisk" {
            return None;
        }
        Some(self.args.first().map_or(ha_base::status::drbd::ALL, String::as_str))
    }

    /// Returns the virtual IP, if this resource is one.
    pub fn address(&self) -> Option<IpAddr> {
        let written = match self.script.as_str() {
            "IPaddr" | "IPaddr2" | "IPv6addr" => self.args.first()?.clone(),
            "OCF" => match call::parse(&self.args).ok()? {
                Call {
                    agent,
                    with: With::Parameters(all),
                    ..
                } if agent.starts_with("IP") => all.into_iter().find(|(name, _)| name == "ip" || name == "ipv6addr")?.1,
                Call { .. } => return None,
            },
            _ => return None,
        };
        written.split('/').next()?.parse().ok()
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupSpec {
    /// The preferred node.
    pub node: NodeName,
    /// At least one resource. They start from left to right and stop in reverse. The name of the first is the group's
    /// key.
    pub resources: Vec<ResourceSpec>,
    pub line: usize,
}

impl GroupSpec {
    /// Whether the line has anything but addresses.
    pub fn has_service(&self) -> bool {
        self.resources.iter().any(|r| r.address().is_none())
    }

    pub fn has_address(&self) -> bool {
        self.resources.iter().any(|r| r.address().is_some())
    }

    pub fn key(&self) -> &ResourceName {
        &self.resources[0].name
    }

    /// Returns the node and resources separated by single spaces. Nodes compare this form, and ResourceManager prints
    /// it.
    pub fn canonical(&self) -> String {
        let words: Vec<&str> = self.resources.iter().map(|r| r.name.as_str()).collect();
        format!("{} {}", self.node, words.join(" "))
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Haresources {
    pub groups: Vec<GroupSpec>,
}

/// Parses haresources. `nodes` lists the normal nodes in ha.cf. If it is empty because ha.cf could not be read, any
/// node name is accepted.
pub fn parse(file: &Path, text: &str, nodes: &[NodeName]) -> Parsed<Haresources> {
    let mut bad = Complaints::about(file);
    let mut found = Haresources::default();
    for logical in logical_lines(text, &mut bad) {
        found.groups.extend(group(&logical, nodes, &mut bad));
    }
    if found.groups.is_empty() && !bad.has_errors() {
        bad.warn(
            0,
            "no resource groups are configured; add a line such as `NODE 192.168.1.10 httpd`",
        );
    }
    if fits_a_packet(&found, nodes, &mut bad) {
        compare(&found, &mut bad);
    }
    bad.finish(|| Some(found))
}

/// Checks that a node's claims for all groups fit in one datagram.
fn fits_a_packet(all: &Haresources, nodes: &[NodeName], bad: &mut Complaints) -> bool {
    /// The maximum UDP payload is 65507 bytes. The remainder is reserved for other fields.
    const ROOM: usize = 64_000;
    /// The overhead per group: ` moving=`, the claim time, the line digest and separators.
    const BESIDE_NAMES: usize = 27;
    let node = nodes.iter().map(|n| n.as_str().len()).max().unwrap_or(0);
    let mut bytes = 0;
    for (before, group) in all.groups.iter().enumerate() {
        bytes += group.key().as_str().len() + node + BESIDE_NAMES;
        if bytes > ROOM {
            let why = format!(
                "too many groups: with names of this length, only {before} of {} fit in a packet; combine several \
                 addresses on one line",
                all.groups.len()
            );
            bad.error(group.line, why);
            return false;
        }
    }
    true
}

/// Whether the file contains the comment `# no groups`, which confirms that it is intentionally empty.
pub fn says_none(text: &str) -> bool {
    let is_it = |line: &str| {
        line.trim_start()
            .strip_prefix('#')
            .is_some_and(|rest| rest.trim() == "no groups")
    };
    text.lines().any(is_it)
}

/// Returns the SHA-1 digest of all groups in file order. Two files have the same digest if they differ only in comments
/// and whitespace.
pub fn digest(all: &Haresources) -> String {
    let mut sha = Sha1::new();
    for group in &all.groups {
        sha.update(group.canonical().as_bytes());
        sha.update(b"\n");
    }
    hex(&sha.finalize())
}

/// Returns eight hex digits of a line's SHA-1 digest, so that nodes can report which lines differ.
pub fn line_digest(line: &GroupSpec) -> String {
    hex(&Sha1::digest(line.canonical().as_bytes())[..4])
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|b| format!("{b:02x}")).collect()
}

/// A line together with its continuation lines. Each word records its own line number.
struct Logical {
    line: usize,
    words: Vec<(usize, String)>,
}

/// Joins continuation lines. `#` always starts a comment. Warns where heartbeat 3.0.6 would parse a line differently,
/// because a peer may still run that version.
fn logical_lines(text: &str, bad: &mut Complaints) -> Vec<Logical> {
    let mut all: Vec<Logical> = Vec::new();
    // A word that ends in `\` continues on the next line. This is `Some` during a continuation.
    let mut open: Option<String> = None;
    let mut comment_to_continue: Option<usize> = None;
    let mut last = 0;
    for (number, raw) in lines(text) {
        last = number;
        bad.long_line(number, raw);
        let (content, comment) = match raw.split_once('#') {
            Some((content, comment)) => (content, Some(comment)),
            None => (raw, None),
        };
        let continues = comment.is_none() && content.ends_with('\\');
        let content = if continues {
            &content[..content.len() - 1]
        } else {
            content
        };
        // Do not warn about a group whose lines are all commented out.
        if let Some(before) = comment_to_continue.filter(|_| !content.trim().is_empty()) {
            bad.warn(
                before,
                "the comment ends with `\\`, which heartbeat 3.0.6 may treat as a line continuation; remove it",
            );
        }
        comment_to_continue = comment.filter(|c| c.ends_with('\\')).map(|_| number);
        if comment.is_some() && open.is_some() {
            bad.warn(
                number,
                "comment inside a continued line: heartbeat 3.0.6 would read its words as resources; move it to a \
                 separate line above the group",
            );
        }
        if !continues && content.trim_end().ends_with('\\') {
            bad.error(
                number,
                "text follows the `\\`; to continue a line, `\\` must be its last character",
            );
        }
        let joined = open.take().map(|half| half + content);
        let started = joined.is_some();
        let mut words: Vec<String> = joined
            .as_deref()
            .unwrap_or(content)
            .split_ascii_whitespace()
            .map(str::to_owned)
            .collect();
        if continues {
            let glued = content.ends_with(|c: char| !c.is_ascii_whitespace());
            open = Some(if glued {
                words.pop().unwrap_or_default()
            } else {
                String::new()
            });
        }
        let words = words.into_iter().map(|w| (number, w));
        match all.last_mut() {
            Some(before) if started => before.words.extend(words),
            _ => all.push(Logical {
                line: number,
                words: words.collect(),
            }),
        }
    }
    if let Some(half) = open {
        bad.warn(last, "the file ends with a stray `\\`; remove it");
        if let (Some(before), false) = (all.last_mut(), half.is_empty()) {
            before.words.push((last, half));
        }
    }
    all
}

fn group(logical: &Logical, nodes: &[NodeName], bad: &mut Complaints) -> Option<GroupSpec> {
    let ((first_line, first), rest) = logical.words.split_first()?;
    let node = match first.parse::<NodeName>() {
        Ok(node) => node,
        Err(e) => {
            bad.error(*first_line, format!("{e} (expected `NODE RESOURCE...`)"));
            return None;
        }
    };
    if !nodes.is_empty() && !nodes.contains(&node) {
        let names: Vec<&str> = nodes.iter().map(NodeName::as_str).collect();
        let hint = match resource(first) {
            Ok(spec) if spec.script == "IPaddr" || first.contains("::") => {
                "; the first word of a line is the node, so to continue a group, end the previous line with `\\`"
            }
            _ => "",
        };
        bad.error(
            *first_line,
            format!(
                "{} is not a node in ha.cf (configured nodes: {}){hint}",
                node.as_str().escape_debug(),
                names.join(", ")
            ),
        );
    }
    let mut resources = Vec::new();
    for (line, word) in rest {
        match resource(word) {
            Ok(spec) => resources.push(spec),
            Err(why) => bad.error(*line, why),
        }
    }
    if rest.is_empty() {
        bad.warn(
            logical.line,
            format!(
                "{node} has no resources on this line, so the line is ignored (expected e.g. `{node} 192.168.1.10 httpd`)"
            ),
        );
    }
    if resources.is_empty() {
        return None;
    }
    Some(GroupSpec {
        node,
        resources,
        line: logical.line,
    })
}

/// Whether the word matches heartbeat 3.0.6's shell pattern for IPv4 addresses, `[0-9]*.[0-9]*.[0-9]*.[0-9]*`.
fn looks_like_address(word: &str) -> bool {
    let bytes = word.as_bytes();
    let dots = bytes
        .windows(2)
        .filter(|w| w[0] == b'.' && w[1].is_ascii_digit())
        .count();
    bytes.first().is_some_and(u8::is_ascii_digit) && dots >= 3
}

/// How to write `word` as a resource, if it is a bare IPv6 address.
pub fn ipv6_advice(word: &str) -> Option<String> {
    let (ip, rest) = word.split_at(word.find('/').unwrap_or(word.len()));
    let whole = ip
        .parse::<Ipv6Addr>()
        .ok()?
        .segments()
        .map(|s| format!("{s:x}"))
        .join(":");
    Some(format!("\"{word}\" is an IPv6 address; use `IPv6addr::{whole}{rest}`"))
}

/// Such as `10.0.102` or `10.0.0,102`, which no script is called.
fn is_mistyped_address(word: &str) -> bool {
    let numbers: Vec<&str> = word.split('/').next().unwrap_or_default().split(['.', ',']).collect();
    numbers.len() >= 3 && numbers.iter().all(|number| number.parse::<u32>().is_ok())
}

/// Whether a script's name leads into the directory in which it is looked up, as `db` and `site/db` do.
pub fn is_below_directory(script: &str) -> bool {
    script.split('/').all(|part| !part.is_empty() && !part.starts_with('.'))
}

pub fn resource(word: &str) -> Result<ResourceSpec, String> {
    let name: ResourceName = word.parse().map_err(|e: BadName| e.to_string())?;
    let (script, rest) = if looks_like_address(word) || is_mistyped_address(word) {
        ("IPaddr", Some(word))
    } else {
        match word.split_once("::") {
            Some((script, rest)) => (script, Some(rest)),
            None => (word, None),
        }
    };
    let narrow = saved::narrow(word).filter(|w| looks_like_address(w) || (rest.is_none() && w.contains("::")));
    if let Some(meant) = narrow {
        return Err(format!("\"{name}\" contains full-width characters; use `{meant}`"));
    }
    let parts: Vec<String> = rest.map_or_else(Vec::new, |r| r.split("::").map(str::to_owned).collect());
    if script.is_empty() {
        return Err(format!("\"{name}\" has no script name (expected `SCRIPT::ARGUMENT`)"));
    }
    // `db::a` is a valid IPv6 address, but here it means the script `db`.
    if let Some(advice) = ipv6_advice(word).filter(|_| script.contains(':')) {
        return Err(advice);
    }
    if let Some((script, argument)) = script.split_once(':').filter(|(script, _)| !script.contains('/')) {
        return Err(format!(
            "\"{name}\": separate the script from its argument with two colons, as in `{script}::{}`",
            argument.escape_debug()
        ));
    }
    if let Some((_, last)) = script.rsplit_once('/').filter(|_| !is_below_directory(script)) {
        return Err(format!(
            "\"{name}\" is outside resource.d and init.d; link it there, and use only the script name (`{}`)",
            last.escape_debug()
        ));
    }
    if script == "IPaddr" || script == "IPaddr2" {
        address(parts.iter().find(|part| !part.is_empty()).map_or("", String::as_str))?;
    }
    if script == "OCF" {
        call::parse(&parts)?;
    }
    // All versions treat `::` as a separator, even in an IPv6 address. For other scripts, `a::b` is simply two
    // arguments.
    let joined = rest
        .filter(|_| script == "IPv6addr")
        .and_then(|r| r.split('/').next())
        .and_then(|r| r.parse::<Ipv6Addr>().ok());
    if let (Some(ip), true) = (joined, parts.len() > 1) {
        let groups: Vec<String> = ip.segments().iter().map(|g| format!("{g:x}")).collect();
        return Err(format!(
            "\"{name}\": `::` separates arguments, even inside an address; use {script}::{}{}",
            groups.join(":"),
            rest.and_then(|r| r.find('/').map(|at| &r[at..])).unwrap_or("")
        ));
    }
    // Templates produce `script::` for an empty option. As in heartbeat 3.0.6, empty arguments are dropped.
    let is_kept = |part: &String| script == "OCF" || !part.is_empty();
    let args = parts.into_iter().filter(is_kept).collect();
    Ok(ResourceSpec {
        name,
        script: script.to_owned(),
        args,
    })
}

/// `IP[/MASK[/INTERFACE[:LABEL]][/BROADCAST]]`
fn address(word: &str) -> Result<(), String> {
    let wrong = |why: String| Err(format!("address \"{}\": {why}", word.escape_debug()));
    let AddressFields {
        ip, mask, broadcast, ..
    } = AddressFields::of(word);
    if ip.parse::<Ipv4Addr>().is_err() {
        return wrong(format!(
            "\"{}\" is not an IPv4 address (expected e.g. 192.168.1.10, optionally followed by /24 or /24/eth0/192.168.1.255)",
            ip.escape_debug()
        ));
    }
    if !mask.is_empty() {
        let bits = mask.bytes().all(|b| b.is_ascii_digit()) && mask.parse::<u8>().is_ok_and(|n| n <= 32);
        let dotted = mask.parse::<Ipv4Addr>().map(u32::from);
        if mask.starts_with(|c: char| c.is_ascii_alphabetic()) {
            return wrong(format!(
                "the interface must be the third field, as in {}/24/{}",
                ip.escape_debug(),
                mask.escape_debug()
            ));
        }
        if !bits && !dotted.is_ok_and(|m| m.leading_ones() == 32 - m.trailing_zeros().min(32)) {
            return wrong(format!(
                "\"{}\" is not a netmask (expected e.g. 24 or 255.255.255.0)",
                mask.escape_debug()
            ));
        }
    }
    match broadcast {
        "" | "+" | "-" => Ok(()),
        _ if broadcast.parse::<Ipv4Addr>().is_ok() => Ok(()),
        _ => wrong(format!(
            "\"{}\" is not a broadcast address (expected an IPv4 address)",
            broadcast.escape_debug()
        )),
    }
}

/// Checks for duplicate resources across all lines.
fn compare(all: &Haresources, bad: &mut Complaints) {
    let keys: Map<&ResourceName, usize> = all.groups.iter().rev().map(|g| (g.key(), g.line)).collect();
    let mut seen: Map<&ResourceName, usize> = Map::new();
    for group in &all.groups {
        let key_line = keys.get(group.key()).copied().unwrap_or(group.line);
        if key_line != group.line {
            bad.error(
                group.line,
                format!(
                    "{} also names the group on line {key_line}; a group is identified by its first resource, so \
                     start this group with a different one",
                    group.key()
                ),
            );
        }
        for (i, resource) in group.resources.iter().enumerate() {
            let name = &resource.name;
            let address = resource.args.first().filter(|_| resource.address().is_some());
            if let Some(extra) = address.and_then(|word| AddressFields::of(word).ignored) {
                let text = format!(
                    "{name}: \"{}\" is ignored, as in heartbeat 3.0.6; remove it",
                    extra.escape_debug()
                );
                bad.warn(group.line, text);
            }
            if let Some(line) = keys.get(name).filter(|l| i > 0 && **l != group.line) {
                bad.error(
                    group.line,
                    format!("{name} names the group on line {line} and also appears in this group; remove it here"),
                );
            } else if group.resources[..i].iter().any(|r| r.name == *name) {
                bad.warn(
                    group.line,
                    format!("{name} appears twice on this line; remove the duplicate"),
                );
            } else if let Some(line) = seen.get(name).filter(|_| i > 0 && !resource.is_cluster_file_system()) {
                let text = format!(
                    "{name} also appears on line {line}, so it can run on two nodes at once; to prevent that, join the two lines"
                );
                let is_in_two_families = all
                    .groups
                    .iter()
                    .any(|other| other.line == *line && other.node != group.node);
                if is_in_two_families && resource.risk_without_fencing().is_some() {
                    bad.risk(group.line, text);
                } else {
                    bad.warn(group.line, text);
                }
            }
        }
        for resource in &group.resources {
            seen.entry(&resource.name).or_insert(group.line);
        }
    }
}

record!(for struct ResourceSpec { name, script, args });

#[cfg(test)]
mod tests;
