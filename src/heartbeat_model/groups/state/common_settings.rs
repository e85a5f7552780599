//! The settings that should be the same on all nodes. They are sent with the claims, and are compared only for the status.
//! haresources, the keys and the quorum settings have their own comparisons.

use super::hb3::Ability;
use super::peer::Peer;
use super::say::words;
use ha_base::text;
use ha_conf::{AutoFailback, HaCf};

/// Extension field: `NAME=VALUE` for each setting.
pub(crate) const SETTINGS: &str = "hb_settings";
/// A field of hb_monitor's message about all groups: the digest of the checks that it has loaded.
pub const MONITORS: &str = "monitors";

/// Another such field, which also covers the scripts of the checks.
pub const REVISION: &str = "revision";

/// Not a setting of ha.cf.
const PLACES_FAMILIES: &str = "placement=families";

/// Nor is this one, which marks the supported versions. Its value never changes.
const AFTER_0_4: &str = "after=0.4";

fn has_setting(peer: &Peer, wanted: &str) -> bool {
    peer.can(Ability::ShareState) && peer.settings.split(' ').any(|setting| setting == wanted)
}

/// See [`crate::groups::selection::placement`].
pub(crate) fn places_families(peer: &Peer) -> bool {
    has_setting(peer, PLACES_FAMILIES)
}

/// Whether the peer runs a version of this program that is too old for a mixed cluster.
pub(crate) fn is_outdated(peer: &Peer) -> bool {
    peer.can(Ability::ShareState) && !has_setting(peer, AFTER_0_4)
}

#[derive(Debug, Default)]
pub(crate) struct CommonSettings {
    of_ha_cf: String,
    pub monitors: Option<String>,
    /// See [`REVISION`].
    pub revision: Option<String>,
}

impl CommonSettings {
    pub fn configure(&mut self, cf: &HaCf) {
        let word = |on| if on { "on" } else { "off" };
        let runs = |program| cf.clients.iter().any(|line| line.program.ends_with(program));
        self.monitors.take_if(|_| !runs("hb_monitor"));
        self.of_ha_cf = format!("deadtime={}ms", cf.deadtime.as_millis());
        if cf.crm {
            return;
        }
        let failback = match cf.auto_failback {
            AutoFailback::Legacy => "legacy",
            mode => word(mode == AutoFailback::On),
        };
        self.of_ha_cf += &format!(
            " auto_failback={failback} independent_groups={} hb_monitor={} ipfail={} {AFTER_0_4}",
            word(cf.independent_groups),
            word(runs("hb_monitor")),
            word(runs("ipfail"))
        );
        if !cf.independent_groups {
            self.of_ha_cf += &format!(" {PLACES_FAMILIES}");
        }
        // The order decides which of several nodes takes over.
        if cf.normal_nodes().count() > 2 {
            self.of_ha_cf += &format!(" node={}", text::digest(&words(cf.normal_nodes().map(|n| n.as_str()))));
        }
    }

    pub fn field(&self) -> String {
        let monitors = self.monitors.as_ref().map(|digest| format!(" {MONITORS}={digest}"));
        format!("{}{}", self.of_ha_cf, monitors.unwrap_or_default())
    }

    /// A setting that only one of the nodes reports is not compared.
    pub fn differences(&self, peer: &Peer) -> Vec<String> {
        let (field, node) = (self.field(), &peer.name);
        let difference = |setting: &str| {
            let (name, ours) = setting.split_once('=')?;
            let mut all = peer.settings.split(' ').filter_map(|setting| setting.split_once('='));
            let (_, theirs) = all.find(|(other, value)| *other == name && *value != ours)?;
            Some(match name {
                MONITORS => format!("monitors: node {node} has different checks"),
                "node" => format!("ha.cf: node {node} lists other nodes, or lists them in another order"),
                _ => format!("ha.cf: {name} is {ours} here, but node {node} has {theirs}"),
            })
        };
        if !peer.can(Ability::ShareState) {
            return Vec::new();
        }
        field.split(' ').filter_map(difference).collect()
    }
}
