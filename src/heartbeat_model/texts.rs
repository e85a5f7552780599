//! The configuration files as text, which is how they pass between processes.

use ha_base::ids::NodeName;
use ha_base::json::{Json, object};
use ha_base::{record, secret};
use ha_conf::{HaCf, authkeys, ha_cf, haresources};
use std::fmt;
use std::path::Path;

/// The files as they were read, so that a reload can tell which have changed. An unreadable file is empty.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Texts {
    pub ha_cf: String,
    pub haresources: String,
    pub authkeys: String,
    pub witness_key: String,
}

impl Texts {
    /// Parses ha.cf, and adds the key of the witness.
    pub fn parse_ha_cf(&self, me: &NodeName) -> Option<HaCf> {
        let mut cf = ha_cf::parse(Path::new("ha.cf"), &self.ha_cf, me).value?;
        if let Some(witness) = cf.quorum.as_mut().and_then(|quorum| quorum.witness.as_mut()) {
            witness.key = Some(ha_conf::witness_key::parse(Path::new("witness.key"), &self.witness_key).value?);
        }
        Some(cf)
    }

    /// The crm ignores haresources.
    pub fn groups(&self, has_crm: bool) -> ha_conf::Haresources {
        let text = if has_crm { "" } else { &self.haresources };
        haresources::parse(Path::new("haresources"), text, &[])
            .value
            .unwrap_or_default()
    }

    pub fn by_name(&self) -> [(&'static str, &String); 4] {
        [
            ("ha.cf", &self.ha_cf),
            ("haresources", &self.haresources),
            ("authkeys", &self.authkeys),
            ("witness.key", &self.witness_key),
        ]
    }

    pub fn to_json(&self) -> String {
        object(self.by_name().map(|(name, text)| (name, text.as_str().into()))).to_string()
    }

    pub fn from_json(text: &str) -> Option<Self> {
        let json = Json::parse(text).ok()?;
        let [ha_cf, haresources, authkeys, witness_key] = Self::default()
            .by_name()
            .map(|(name, _)| json.get(name).text().to_owned());
        Some(Self {
            ha_cf,
            haresources,
            authkeys,
            witness_key,
        })
    }

    pub fn has_groups(&self) -> bool {
        let parsed = haresources::parse(Path::new("haresources"), &self.haresources, &[]);
        parsed.value.is_some_and(|all| !all.groups.is_empty())
    }

    /// Keeps the secrets of these files out of this process's log and status.
    pub fn learn_secrets(&self) {
        let settings = [&self.ha_cf, &self.haresources]
            .into_iter()
            .flat_map(|text| text.lines());
        secret::learn(
            settings
                .filter(|l| !l.trim_start().starts_with('#'))
                .flat_map(secret::values),
        );
        let keys = authkeys::parse(Path::new("authkeys"), &self.authkeys).value;
        let keys = keys.iter().flat_map(|ring| ring.keys.values());
        secret::learn(keys.map(|key| String::from_utf8_lossy(key.secret()).into_owned()));
    }
}

impl fmt::Debug for Texts {
    /// Never shows the keys.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Texts")
            .field("ha_cf", &self.ha_cf)
            .field("haresources", &self.haresources)
            .finish_non_exhaustive()
    }
}

record!(for struct Texts { ha_cf, haresources, authkeys, witness_key });
