//! What each node finds when it examines its own machine. The results are sent with the claims, and are shown in the status.

use super::peer::Peer;
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::{json_structs, record, text};

/// Extension field: [`Inspection::faults`] as a JSON list.
const FAULTS: &str = "hb_faults";
/// Extension field: `NAME=CONTENTS` for each script, both as digests, and with a `+` if it is used.
const SCRIPTS: &str = "hb_scripts";
/// Extension field: `NAME=DIGEST` for each of [`Inspection::edited`].
const EDITED: &str = "hb_patched";
/// Extension fields: [`Inspection::unmirrored`] and [`Inspection::hidden`] as JSON lists.
const UNMIRRORED: &str = "hb_unmirrored";
const HIDDEN: &str = "hb_hidden";
/// These limits keep the claims short enough for a serial line.
const MAX_FAULTS: usize = 3;
const MAX_CHARACTERS: usize = 240;
const MAX_SCRIPTS: usize = 32;

json_structs! {
    pub struct Inspection {
        /// Why a failover would not work, each with its remedy.
        pub faults: Vec<String>,
        pub scripts: Vec<Script>,
        /// The scripts of packages that have been edited. `None` before the first inspection.
        pub edited: Option<Vec<Script>>,
        /// The data of a mirrored service that is not on its mirror, each with its remedy.
        pub unmirrored: Vec<String>,
        /// The mount points of mirrors that have files beneath them.
        pub hidden: Vec<String>,
        /// See [`super::devices`].
        pub uuids: Vec<Uuid>,
    }

    pub struct Uuid {
        /// As it is written in haresources.
        pub device: String,
        /// Empty if it cannot be read.
        pub uuid: String,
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

record!(for struct Inspection { faults, scripts, edited, unmirrored, hidden, uuids });
record!(for struct Uuid { device, uuid });
record!(for struct Script { name, digest, is_used });

/// `name` gives the word for a script's name.
fn write_scripts(scripts: &[Script], name: impl Fn(&str) -> String) -> String {
    let word = |s: &Script| format!("{}={}{}", name(&s.name), s.digest, if s.is_used { "+" } else { "" });
    scripts.iter().map(word).collect::<Vec<_>>().join(" ")
}

fn read_scripts(field: &str) -> Vec<Script> {
    let pairs = field.split(' ').filter_map(|pair| pair.split_once('='));
    let scripts = pairs.map(|(name, digest)| Script {
        name: text::line(name).into_owned(),
        digest: digest.trim_end_matches('+').to_owned(),
        is_used: digest.ends_with('+'),
    });
    scripts.collect()
}

impl Inspection {
    #[must_use]
    pub fn shortened(mut self) -> Self {
        for scripts in self.edited.iter_mut().chain([&mut self.scripts]) {
            scripts.truncate(MAX_SCRIPTS);
        }
        for texts in [&mut self.faults, &mut self.unmirrored, &mut self.hidden] {
            texts.truncate(MAX_FAULTS);
            for text in texts {
                *text = text::line(text).chars().take(MAX_CHARACTERS).collect();
            }
        }
        self
    }

    pub(crate) fn fields(&self) -> Vec<(&'static str, String)> {
        let mut fields = Vec::new();
        for (name, texts) in [
            (FAULTS, &self.faults),
            (UNMIRRORED, &self.unmirrored),
            (HIDDEN, &self.hidden),
        ] {
            if !texts.is_empty() {
                fields.push((name, texts.to_json().to_string()));
            }
        }
        if !self.scripts.is_empty() {
            fields.push((SCRIPTS, write_scripts(&self.scripts, text::digest)));
        }
        if let Some(scripts) = &self.edited {
            fields.push((EDITED, write_scripts(scripts, str::to_owned)));
        }
        fields
    }

    /// A peer's results, in which the site's own scripts are named by digests.
    pub(crate) fn read(message: &Message) -> Self {
        let texts = |name| {
            let json = message.get(name).and_then(|text| Json::parse(text).ok());
            json.as_ref().map(Vec::from_json).unwrap_or_default()
        };
        let inspection = Self {
            faults: texts(FAULTS),
            scripts: read_scripts(message.get(SCRIPTS).unwrap_or_default()),
            edited: message.get(EDITED).map(read_scripts),
            unmirrored: texts(UNMIRRORED),
            hidden: texts(HIDDEN),
            uuids: Vec::new(),
        };
        inspection.shortened()
    }

    /// The scripts of packages may differ during an upgrade, so only edits count. Each text has its remedy.
    pub(crate) fn different_edits(&self, peer: &Peer) -> Vec<String> {
        let (Some(ours), Some(theirs)) = (&self.edited, &peer.inspection.edited) else {
            return Vec::new();
        };
        let only_theirs = theirs
            .iter()
            .filter(|their| ours.iter().all(|our| our.name != their.name));
        let differing = ours.iter().filter(|our| !theirs.contains(our)).chain(only_theirs);
        let describe = |Script { name, .. }: &Script| {
            format!(
                "{name}: this packaged script has been edited, and differs on node {}; run ha_propagate {name} on the node \
                 with the correct file",
                peer.name
            )
        };
        differing.map(describe).collect()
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
