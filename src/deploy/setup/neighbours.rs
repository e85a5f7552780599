//! The other lines of an existing haresources. hb_setup manages one line, and keeps the others if it or they have a mirror.
//! The cluster's ha.cf and monitors are then extended rather than replaced.

use super::site::Site;
use super::texts;
use ha_conf::saved::statements;
use ha_conf::{GroupSpec, ResourceSpec, haresources};
use std::net::IpAddr;
use std::path::Path;

#[derive(Debug)]
pub struct Neighbours {
    own: GroupSpec,
    /// The lines of the existing file that are kept, and those that `own` replaces.
    kept: Vec<GroupSpec>,
    replaced: Vec<GroupSpec>,
}

fn groups(text: &str) -> Vec<GroupSpec> {
    let parsed = haresources::parse(Path::new("haresources"), text, &[]);
    parsed.value.unwrap_or_default().groups
}

fn disk(line: &GroupSpec) -> Option<&str> {
    line.resources.iter().find_map(ResourceSpec::drbd_resource)
}

fn words(line: &GroupSpec) -> String {
    let resources = line.resources.iter().map(|resource| format!(" {}", resource.name));
    format!("{}{}\n", line.node, resources.collect::<String>())
}

fn extended(text: &str, addition: &str) -> String {
    if addition.is_empty() {
        return text.to_owned();
    }
    format!("{}\n{addition}", text.trim_end())
}

impl Neighbours {
    pub fn of(site: &Site) -> Option<Self> {
        let own = groups(&texts::haresources(site)).pop()?;
        let is_kept = |line: &GroupSpec| {
            let is_shared = |resource: &ResourceSpec| own.resources.iter().any(|r| r.instance() == resource.instance());
            !line.resources.iter().any(is_shared) && (disk(line).is_some() || disk(&own).is_some())
        };
        let (kept, replaced) = groups(&site.existing("haresources")?).into_iter().partition(is_kept);
        Some(Self { own, kept, replaced })
    }

    pub fn are_kept(&self) -> bool {
        !self.kept.is_empty()
    }

    /// Why the line cannot be added.
    pub fn faults(&self) -> Vec<String> {
        let mut all = Vec::new();
        let Some(own_disk) = disk(&self.own) else { return all };
        for line in &self.replaced {
            if let Some(other) = disk(line).filter(|other| *other != own_disk) {
                all.push(format!(
                    "line {} of haresources has the same address or service on the mirror {other}; give a second mirror its \
                     own --vip and --service",
                    line.line
                ));
            }
        }
        let others = self.kept.iter().flat_map(|line| &line.resources);
        for other in others.filter_map(ResourceSpec::mount_point).map(Path::new) {
            for own in self
                .own
                .resources
                .iter()
                .filter_map(ResourceSpec::mount_point)
                .map(Path::new)
            {
                if own.starts_with(other) || other.starts_with(own) {
                    all.push(format!(
                        "the cluster already mounts {}; choose a directory that neither contains it nor is inside it",
                        other.display()
                    ));
                }
            }
        }
        all
    }

    /// Merges a file that has been generated for the line with the one that the cluster has.
    pub fn merge(&self, name: &str, generated: &str, existing: &str, is_forced: bool) -> String {
        let is_new = self.replaced.is_empty();
        let additions = |is_wanted: &dyn Fn(&[&str]) -> bool| {
            let wanted = statements(generated).filter(|words| is_new && is_wanted(words));
            extended(
                existing,
                &wanted.map(|words| words.join(" ") + "\n").collect::<String>(),
            )
        };
        match name {
            "haresources" if is_new => extended(existing, &words(&self.own)),
            "haresources" if self.replaced.iter().map(words).eq([words(&self.own)]) => existing.to_owned(),
            "haresources" => extended(generated, &self.kept.iter().map(words).collect::<String>()),
            "monitors" => additions(&|words| words[1] == "script" && statements(existing).all(|known| known != words)),
            _ if is_forced || !has_protection(existing, generated) => generated.to_owned(),
            _ => additions(&|words| words[0] == "resource_timeout" && value(existing, words[0]).is_none()),
        }
    }
}

fn value<'a>(ha_cf: &'a str, directive: &str) -> Option<&'a str> {
    let line = statements(ha_cf).find(|words| words[0].eq_ignore_ascii_case(directive))?;
    line.get(1).copied()
}

/// Whether the existing ha.cf has the witness and the watchdog that are needed. A witness's name cannot be compared.
fn has_protection(existing: &str, generated: &str) -> bool {
    ["witness", "watchdog"].into_iter().all(|directive| {
        match (value(generated, directive), value(existing, directive)) {
            (Some(wanted), Some(known)) => wanted == known || known.parse::<IpAddr>().is_err(),
            (wanted, _) => wanted.is_none(),
        }
    })
}
