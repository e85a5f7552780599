//! The sites of `sites.txt`: their haresources files, and what each service really needs.

use crate::bed::{PRIMARY, SECONDARY};
use std::collections::BTreeSet;
use std::net::Ipv4Addr;

pub const NODES: [&str; 2] = [PRIMARY, SECONDARY];
pub const ADDRESSES: [(&str, Ipv4Addr); 4] = [
    ("V", Ipv4Addr::new(10, 77, 0, 100)),
    ("W", Ipv4Addr::new(10, 77, 0, 101)),
    ("X", Ipv4Addr::new(10, 77, 0, 102)),
    ("Y", Ipv4Addr::new(10, 77, 0, 103)),
];
const STORAGE: [&str; 5] = ["drbddisk", "Filesystem", "LVM", "Raid1", "mymount"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    Address,
    Storage,
    Notification,
    Process,
}

#[derive(Debug)]
pub struct Resource {
    pub name: String,
    /// Its spelling in haresources.
    text: String,
    pub kind: Kind,
    pub uses: Vec<String>,
    pub can_break: bool,
    pub has_second_copy: bool,
}

#[derive(Debug)]
struct Line {
    node: usize,
    resources: Vec<Resource>,
}

#[derive(Debug)]
pub struct Site {
    pub name: String,
    pub has_ipfail: bool,
    lines: Vec<Line>,
}

/// What one client uses.
#[derive(Debug)]
pub struct Service {
    pub label: String,
    /// Its process, or the address of a line without one.
    pub core: String,
    pub preferred_node: usize,
    pub addresses: Vec<String>,
    pub storage: Vec<String>,
    /// Everything that must be up on one node.
    pub parts: Vec<String>,
    /// Its process is on several lines.
    pub is_shared: bool,
}

impl Resource {
    fn parse(word: &str) -> Self {
        let unmarked = word.trim_end_matches(['!', '+', ')']);
        let (written, uses) = unmarked.split_once('(').unwrap_or((unmarked, ""));
        let mut resource = Self {
            name: written.rsplit("::").next().expect("a name").to_owned(),
            text: written.to_owned(),
            kind: Kind::Process,
            uses: uses.split_terminator(',').map(str::to_owned).collect(),
            can_break: word.contains('!'),
            has_second_copy: word.contains('+'),
        };
        if written.starts_with("FS") {
            resource.text = format!("Filesystem::/dev/{written}::/srv/{written}::ext4");
        }
        if let Some((_, address)) = ADDRESSES.iter().find(|(name, _)| *name == written) {
            resource.text = format!("{address}/24/eth0");
            resource.kind = Kind::Address;
        } else if STORAGE.contains(&resource.script()) {
            resource.kind = Kind::Storage;
        } else if resource.script() == "MailTo" {
            resource.kind = Kind::Notification;
        }
        resource
    }

    pub fn script(&self) -> &str {
        self.text.split("::").next().expect("a script")
    }
}

impl Line {
    fn parse(text: &str) -> Self {
        let (node, resources) = text.split_once(' ').expect("a node and resources");
        Self {
            node: NODES.iter().position(|name| *name == node).expect("a node"),
            resources: resources.split(' ').map(Resource::parse).collect(),
        }
    }

    fn all(&self, kind: Kind) -> impl Iterator<Item = &Resource> {
        self.resources.iter().filter(move |resource| resource.kind == kind)
    }

    fn names(&self, kind: Kind) -> Vec<String> {
        self.all(kind).map(|resource| resource.name.clone()).collect()
    }

    fn has(&self, name: &str) -> bool {
        self.resources.iter().any(|resource| resource.name == name)
    }
}

pub fn parse(table: &str) -> Vec<Site> {
    let mut sites = Vec::new();
    for text in table.lines().filter(|text| !text.is_empty() && !text.starts_with('#')) {
        if text.starts_with('[') {
            sites.push(Site {
                name: text.trim_matches(['[', ']']).to_owned(),
                has_ipfail: false,
                lines: Vec::new(),
            });
            continue;
        }
        let site = sites.last_mut().expect("a name in brackets");
        if text == "ipfail" {
            site.has_ipfail = true;
        } else {
            site.lines.push(Line::parse(text));
        }
    }
    sites
}

impl Site {
    pub fn resources(&self) -> impl Iterator<Item = &Resource> {
        self.lines.iter().flat_map(|line| &line.resources)
    }

    pub fn resource(&self, name: &str) -> &Resource {
        let found = self.resources().find(|resource| resource.name == name);
        found.unwrap_or_else(|| panic!("site {} has no resource {name}", self.name))
    }

    pub fn haresources(&self) -> String {
        let mut text = String::new();
        for line in &self.lines {
            let words: Vec<&str> = line.resources.iter().map(|resource| resource.text.as_str()).collect();
            text += &format!("{} {}\n", NODES[line.node], words.join(" "));
        }
        text
    }

    /// Whether the administrator has arranged for this resource to run on both nodes.
    pub fn runs_on_both(&self, name: &str) -> bool {
        let lines = self.lines.iter().filter(|line| line.has(name));
        let nodes: BTreeSet<usize> = lines.map(|line| line.node).collect();
        nodes.len() > 1 || self.resource(name).has_second_copy
    }

    pub fn services(&self) -> Vec<Service> {
        let mut services = Vec::new();
        for line in &self.lines {
            for process in line.all(Kind::Process) {
                services.push(self.service(line, &process.name, process.uses.clone()));
            }
            if line.names(Kind::Process).is_empty()
                && let Some(address) = line.all(Kind::Address).next()
            {
                services.push(self.service(line, &address.name, line.names(Kind::Storage)));
            }
        }
        services
    }

    fn service(&self, line: &Line, core: &str, mut uses: Vec<String>) -> Service {
        let addresses = line.names(Kind::Address);
        let is_shared = self.lines.iter().filter(|line| line.has(core)).count() > 1;
        let mut storage = uses.clone();
        storage.retain(|name| self.resource(name).kind == Kind::Storage);
        let mut parts = addresses.clone();
        parts.push(core.to_owned());
        while let Some(name) = uses.pop() {
            uses.extend(self.resource(&name).uses.clone());
            parts.push(name);
        }
        let mut label = core.to_owned();
        if is_shared {
            label = format!("{core}@{}", addresses[0]);
        }
        Service {
            label,
            core: core.to_owned(),
            preferred_node: line.node,
            addresses,
            storage,
            parts,
            is_shared,
        }
    }
}
