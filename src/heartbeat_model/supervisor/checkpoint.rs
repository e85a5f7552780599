//! The one value that a replacement master or core inherits.

use super::clients::Clients;
use super::restarts::Children;
use crate::Settings;
use crate::groups::inheritance::{HeldGroup, Inheritance};
use crate::messaging::Table;
use crate::messaging::quorum::Inherited;
use crate::messaging::quorum::agreement::Agreement;
use crate::messaging::quorum::record::{Guard, Record};
use crate::texts::Texts;
use ha_base::auth::Keyring;
use ha_base::ids::{Generation, NodeName};
use ha_base::raised::Row;
use ha_base::record;
use ha_base::time::Instant;
use ha_conf::hostcache::{self, Remembered};
use ha_conf::{Accounts, HaCf, Haresources, authkeys, haresources, lives};
use std::ops::Range;
use std::path::Path;

record! {
    /// What a start or a reload has read from /etc. Nothing else reads it.
    #[derive(Default)]
    pub struct Configuration {
        pub texts: Texts,
        /// The users and groups that the names in `apiauth` resolve to, in the format of [`Accounts`].
        pub accounts: String,
        /// The message types that have a script in rc.d.
        pub rc_scripts: Vec<String>,
        /// See [`HaCf::has_only_addresses`], which depends on the scripts in resource.d.
        pub has_only_addresses: bool,
        /// See [`HaCf::own_scripts`].
        pub own_scripts: Vec<String>,
        /// See [`HaCf::set_interfaces`].
        pub interfaces: Vec<String>,
    }
}

record! {
    /// The state of the daemon that outlives its processes. The master saves it before it acts on a change.
    pub struct Checkpoint {
        pub me: NodeName,
        pub uuid: [u8; 16],
        pub configuration: Configuration,
        /// The generation that was used last. It is `None` until the first core begins.
        pub generation: Option<Generation>,
        /// The unused generations that are reserved on disk.
        pub reserved: Range<u64>,
        pub groups: Inheritance,
        pub nodes: Table,
        pub children: Children,
        pub clients: Clients,
        /// The problems that are known only from the log.
        pub problems: Vec<Row>,
        /// Why this machine was reset while self-fencing, if that is why it booted.
        pub last_reset: Option<String>,
        /// When a clean shutdown was requested.
        pub stopping: Option<Instant>,
    }
}

record! {
    /// What a new core is told in addition to the checkpoint.
    pub struct Circumstances {
        /// An earlier core of this daemon has run.
        pub is_replacement: bool,
        pub seed: u64,
        pub has_lease_filter: bool,
        /// The leave marker of the quorum protocol is set.
        pub is_marked: bool,
        /// The text of the stored [`Agreement`], if there is one.
        pub agreement: String,
    }
}

impl Configuration {
    /// Parses the same bytes that the master has checked.
    pub fn parse(&self, me: &NodeName, has_lease_filter: bool) -> Option<(HaCf, Haresources, Keyring)> {
        let mut cf = self.texts.parse_ha_cf(me)?;
        cf.accounts = Accounts::read(&self.accounts);
        cf.has_lease_filter = has_lease_filter;
        cf.has_only_addresses = self.has_only_addresses;
        cf.own_scripts.clone_from(&self.own_scripts);
        cf.set_interfaces(&self.interfaces);
        // While a new haresources waits for a peer, the old one may prefer a node that has left ha.cf.
        let haresources = match cf.crm {
            true => Haresources::default(),
            false => haresources::parse(Path::new("haresources"), &self.texts.haresources, &[]).value?,
        };
        let keys = authkeys::parse(Path::new("authkeys"), &self.texts.authkeys).value?;
        cf.autojoin_conflict(&haresources)
            .is_none()
            .then_some((cf, haresources, keys))
    }
}

impl Checkpoint {
    /// A daemon that has not run anything yet.
    pub fn new(me: NodeName, uuid: [u8; 16], configuration: Configuration, reserved: Range<u64>) -> Self {
        Self {
            me,
            uuid,
            configuration,
            generation: None,
            reserved,
            groups: Inheritance::default(),
            nodes: Table::default(),
            children: Children::default(),
            clients: Clients::default(),
            problems: Vec::new(),
            last_reset: None,
            stopping: None,
        }
    }

    /// The settings of a new core. The quorum `record` is separate, because the core itself writes it.
    pub fn settings(&self, circumstances: &Circumstances, record: Record) -> Option<Settings> {
        let (cf, haresources, keys) = self.configuration.parse(&self.me, circumstances.has_lease_filter)?;
        // The master has already reported any corrupt entries.
        let hosts = |name, text: &str| hostcache::parse(Path::new(name), text).value.unwrap_or_default();
        let peers = lives::parse(Path::new("hb_peers"), &self.nodes.peers);
        let mut groups = self.groups.clone();
        // No reset has followed the loss of these groups, which a hung master may not have recorded.
        if record.is_for_addresses && record.guard == Guard::Idle {
            groups.held = groups
                .held
                .into_iter()
                .map(|group| HeldGroup::leftover(group.resources))
                .collect();
        }
        Some(Settings {
            me: self.me.clone(),
            uuid: self.uuid,
            generation: self.generation?,
            cf,
            haresources,
            keys,
            seed: circumstances.seed,
            is_replacement: circumstances.is_replacement,
            groups,
            quorum: Inherited {
                record,
                agreement: Agreement::parse(&circumstances.agreement, &self.me),
                is_marked: circumstances.is_marked,
                last_reset: self.last_reset.clone(),
            },
            remembered: Remembered {
                nodes: hosts("hostcache", &self.nodes.nodes),
                deleted: hosts("delhostcache", &self.nodes.deleted),
                peers: peers.value.unwrap_or_default(),
                joined: self.nodes.joined.clone(),
            },
        })
    }
}
