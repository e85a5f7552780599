//! What each node finds when it examines its own machine. The results are sent with the claims, and affect only the status.

use super::peer::Peer;
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::{json_structs, record, text};

/// Extension field: [`Inspection::faults`] as a JSON list.
const FAULTS: &str = "hb_faults";
/// Extension field: `NAME=CONTENTS` for each script, both as digests, and with a `+` if it is used.
const SCRIPTS: &str = "hb_scripts";
/// These limits keep the claims short enough for a serial line.
const MAX_FAULTS: usize = 3;
const MAX_CHARACTERS: usize = 240;
const MAX_SCRIPTS: usize = 32;

json_structs! {
    pub struct Inspection {
        /// Why a failover would not work, each with its remedy.
        pub faults: Vec<String>,
        pub scripts: Vec<Script>,
    }

    pub struct Script {
        /// Relative to /etc/ha.d.
        pub name: String,
        /// Empty for a file that belongs to this node or to a package.
        pub digest: String,
        /// Another script names it.
        pub is_used: bool,
    }
}

record!(for struct Inspection { faults, scripts });
record!(for struct Script { name, digest, is_used });

impl Inspection {
    #[must_use]
    pub fn shortened(mut self) -> Self {
        self.scripts.truncate(MAX_SCRIPTS);
        self.faults.truncate(MAX_FAULTS);
        for fault in &mut self.faults {
            *fault = text::line(fault).chars().take(MAX_CHARACTERS).collect();
        }
        self
    }

    pub(crate) fn fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        if !self.faults.is_empty() {
            fields.push((FAULTS, self.faults.to_json().to_string()));
        }
        if !self.scripts.is_empty() {
            let pairs = self.scripts.iter().map(|s| {
                format!(
                    "{}={}{}",
                    text::digest(&s.name),
                    s.digest,
                    if s.is_used { "+" } else { "" }
                )
            });
            fields.push((SCRIPTS, pairs.collect::<Vec<_>>().join(" ")));
        }
        fields
    }

    /// A peer's results, in which the scripts are named by digests.
    pub(crate) fn read(message: &Message) -> Self {
        let faults = message.get(FAULTS).and_then(|text| Json::parse(text).ok());
        let pairs = message
            .get(SCRIPTS)
            .unwrap_or_default()
            .split(' ')
            .filter_map(|pair| pair.split_once('='));
        let scripts = pairs.map(|(name, digest)| Script {
            name: name.to_owned(),
            digest: digest.trim_end_matches('+').to_owned(),
            is_used: digest.ends_with('+'),
        });
        let inspection = Self {
            faults: faults.as_ref().map(Vec::from_json).unwrap_or_default(),
            scripts: scripts.collect(),
        };
        inspection.shortened()
    }

    /// A script that only one node has is reported if another script uses it. If a configuration file does, that is a fault.
    pub(crate) fn differences(&self, peer: &Peer) -> Vec<String> {
        let node = &peer.name;
        let is_complete = [self, &peer.inspection]
            .iter()
            .all(|side| (1..MAX_SCRIPTS).contains(&side.scripts.len()));
        let is_needed = |script: &Script| is_complete && script.is_used && !script.digest.is_empty();
        let mut unmatched: Vec<&Script> = peer.inspection.scripts.iter().collect();
        let mut found = Vec::new();
        for ours in &self.scripts {
            let name = text::digest(&ours.name);
            match unmatched.extract_if(.., |theirs| theirs.name == name).next() {
                Some(theirs) if ours.digest.is_empty() || theirs.digest.is_empty() || ours.digest == theirs.digest => {}
                Some(_) => found.push(format!("{}: node {node} has a different script", ours.name)),
                None if is_needed(ours) => found.push(format!("{}: node {node} lacks this script", ours.name)),
                None => {}
            }
        }
        if unmatched.into_iter().any(is_needed) {
            found.push(format!("node {node} uses a script that this node lacks"));
        }
        found
    }
}
