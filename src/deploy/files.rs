//! A node's configuration files, and the difference between two sets of them.

use crate::logins;
use ha_base::auth::Keyring;
use ha_base::ids::NodeName;
use ha_base::json::{Json, Typed, object};
use ha_base::json_structs;
use ha_conf::{HaCf, Haresources, authkeys, ha_cf, haresources, saved, service_files};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The files that are removed if they are missing from a set. Its other files are the [`OPTIONAL`] ones and the site's scripts.
pub const NAMES: [&str; 5] = ["ha.cf", "haresources", "monitors", "authkeys", "witness.key"];
pub const OPTIONAL: [&str; 2] = [logins::NAME, service_files::NAME];

pub fn is_key(name: &str) -> bool {
    matches!(name, "authkeys" | "witness.key")
}

pub fn is_script(name: &str) -> bool {
    !NAMES.contains(&name) && !OPTIONAL.contains(&name)
}

/// The bytes are copied as they are, in any encoding.
#[derive(Clone, Eq)]
pub struct File {
    pub bytes: Vec<u8>,
    pub mode: u32,
    pub access: Access,
}

json_structs! {
    /// Who may use a script. This applies only where it is new, and is not compared.
    pub struct Access {
        pub user: String,
        pub group: String,
        /// The permissions that all of its directories grant.
        pub directories: u64,
    }
}

impl PartialEq for File {
    fn eq(&self, other: &Self) -> bool {
        self.bytes == other.bytes && self.mode == other.mode
    }
}

#[derive(Clone, PartialEq, Eq, Default)]
pub struct Files(BTreeMap<String, File>);

impl Files {
    pub fn get(&self, name: &str) -> Option<&File> {
        self.0.get(name)
    }

    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Only root may write a file, or read a key.
    pub fn set(&mut self, name: &str, file: Option<File>) {
        match file {
            Some(file) => {
                let allowed = if is_key(name) {
                    0
                } else if is_script(name) {
                    0o155
                } else {
                    0o044
                };
                let mode = 0o600 | (file.mode & allowed);
                self.0.insert(name.to_owned(), File { mode, ..file })
            }
            None => self.0.remove(name),
        };
    }

    /// Keeps the mode of an existing file.
    pub fn set_text(&mut self, name: &str, text: &str) {
        let mode = self.get(name).map_or(0o644, |old| old.mode);
        self.set(
            name,
            Some(File {
                bytes: text.into(),
                mode,
                access: Access::default(),
            }),
        );
    }

    /// Empty for a missing file.
    pub fn text(&self, name: &str) -> String {
        self.get(name)
            .map(|file| saved::decode(&file.bytes))
            .unwrap_or_default()
    }

    /// The names of the files that are not the same in both sets.
    pub fn differing(&self, other: &Self) -> Vec<String> {
        let others: BTreeSet<&str> = self
            .names()
            .chain(other.names())
            .filter(|name| !NAMES.contains(name))
            .collect();
        let all = NAMES.into_iter().chain(others);
        all.filter(|name| self.get(name) != other.get(name))
            .map(str::to_owned)
            .collect()
    }

    pub fn ha_cf(&self, node: &NodeName) -> Option<HaCf> {
        ha_cf::parse(Path::new("ha.cf"), &self.text("ha.cf"), node).value
    }

    pub fn groups(&self) -> Option<Haresources> {
        haresources::parse(Path::new("haresources"), &self.text("haresources"), &[]).value
    }

    pub fn keys(&self) -> Option<Keyring> {
        authkeys::parse(Path::new("authkeys"), &self.text("authkeys")).value
    }

    fn is_public_text(&self, name: &str) -> bool {
        self.get(name).is_some_and(|file| {
            file.mode & 0o004 != 0 && file.access.directories & 0o001 != 0 && !file.bytes.contains(&0)
        })
    }

    /// How `new` changes a file, without any secrets.
    pub fn difference(&self, new: &Self, name: &str) -> String {
        match changed_lines(&self.text(name), &new.text(name)) {
            _ if new.get(name).is_none() => "  (removed)\n".to_owned(),
            _ if is_key(name) => "  (keys are not shown)\n".to_owned(),
            _ if is_script(name) && self.get(name).is_none() => "  (new)\n".to_owned(),
            // A password in a script cannot be recognized.
            _ if is_script(name) && !(self.is_public_text(name) && new.is_public_text(name)) => {
                "  (changed)\n".to_owned()
            }
            lines if lines.is_empty() => "  (only the order, the encoding or the mode differs)\n".to_owned(),
            lines => lines,
        }
    }
}

/// The lines that have been removed, and then those that have been added.
pub fn changed_lines(before: &str, after: &str) -> String {
    let only_in = |sign: char, text: &str, other: &str| -> String {
        let common: BTreeSet<&str> = other.lines().collect();
        let lines = text.lines().filter(|line| !common.contains(line));
        lines
            .map(|line| format!("  {sign} {}\n", without_password(line)))
            .collect()
    };
    only_in('-', before, after) + &only_in('+', after, before)
}

/// The parameters of a fence device have no names that would identify a password.
fn without_password(line: &str) -> String {
    let words: Vec<&str> = line.split_whitespace().collect();
    match words
        .iter()
        .position(|word| word.to_ascii_lowercase().ends_with("stonith_host"))
    {
        Some(at) if words.len() > at + 3 => format!("{} ***", words[..at + 3].join(" ")),
        _ => line.to_owned(),
    }
}

/// Each byte is one character of a JSON string.
impl Typed for Files {
    fn to_json(&self) -> Json {
        let file = |file: &File| {
            let bytes = Json::Text(file.bytes.iter().copied().map(char::from).collect());
            object([
                ("bytes", bytes),
                ("mode", u64::from(file.mode).into()),
                ("access", file.access.to_json()),
            ])
        };
        Json::Object(self.0.iter().map(|(name, f)| ((*name).to_owned(), file(f))).collect())
    }

    fn from_json(json: &Json) -> Self {
        let mut files = Self::default();
        for (name, file) in json.members() {
            let bytes = file.get("bytes").text().chars().map(|c| c as u8).collect();
            let mode = file.get("mode").number() as u32;
            let access = Access::from_json(file.get("access"));
            files.set(name, Some(File { bytes, mode, access }));
        }
        files
    }
}

/// Never shows the keys.
impl std::fmt::Debug for Files {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_list().entries(self.0.keys()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_byte_survives_the_transfer_in_one_line() {
        let mut files = Files::default();
        files.set(
            "ha.cf",
            Some(File {
                bytes: (0..=255).collect(),
                mode: 0o666,
                access: Access::default(),
            }),
        );
        let line = files.to_json().to_string();
        assert!(!line.contains('\n'));
        assert_eq!(Files::from_json(&Json::parse(&line).unwrap()), files);
        assert_eq!(files.get("ha.cf").unwrap().mode, 0o644);
    }

    #[test]
    fn a_difference_shows_no_secret() {
        let (mut old, mut new) = (Files::default(), Files::default());
        old.set_text("ha.cf", "node a b\r\ndebug 1\r\n");
        new.set_text("ha.cf", "node a b\n#stonith_host * baytech 10.0.0.3 me S3cret\n");
        new.set_text("authkeys", "1 sha1 S3cret\n");
        assert_eq!(
            old.difference(&new, "ha.cf"),
            "  - debug 1\n  + #stonith_host * baytech ***\n"
        );
        assert!(!old.difference(&new, "authkeys").contains("S3cret"));
    }
}
