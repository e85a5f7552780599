//! The services' configuration files and the packaged scripts as values, and what makes one node's copies match another's.

use ha_base::{json_structs, words};
use std::collections::BTreeSet;
use std::path::Path;

words! {
    pub enum Kind {
        File = "file",
        Directory = "directory",
        Link = "link",
        /// A file that is too large to be copied. Its length takes the place of its contents.
        Large = "large",
    }
}

json_structs! {
    pub struct Item {
        /// Absolute for a file of a service, and relative to /etc/ha.d for a script.
        pub path: String,
        pub kind: Kind,
        /// The bytes of a file, or the target of a link, with one character for each byte.
        pub contents: String,
        pub mode: u64,
        /// Names, or else IDs.
        pub user: String,
        pub group: String,
    }

    pub struct Changes {
        pub removed: Vec<String>,
        /// Each directory precedes its entries.
        pub written: Vec<Item>,
    }
}

fn find<'a>(items: &'a [Item], path: &str) -> Option<&'a Item> {
    items.iter().find(|item| item.path == path)
}

impl Item {
    pub fn bytes(&self) -> Vec<u8> {
        self.contents.chars().map(|c| c as u8).collect()
    }

    /// Whether every user can read it, if its directories are among the items.
    fn is_public_text(&self, items: &[Item]) -> bool {
        let mut above = items
            .iter()
            .filter(|item| Path::new(&self.path).starts_with(&item.path));
        matches!(self.kind, Kind::File | Kind::Link)
            && !self.contents.contains('\0')
            && above.all(|item| item.mode & 0o004 != 0)
    }
}

impl Changes {
    /// Both lists have each directory before its entries.
    pub fn between(old: &[Item], new: &[Item]) -> Self {
        let mut changes = Self::default();
        for item in old {
            let stays = find(new, &item.path).is_some_and(|new| new.kind == item.kind);
            if !stays
                && !changes
                    .removed
                    .iter()
                    .any(|path| Path::new(&item.path).starts_with(path))
            {
                changes.removed.push(item.path.clone());
            }
        }
        let written = new.iter().filter(|item| find(old, &item.path) != Some(item));
        changes.written = written.cloned().collect();
        changes
    }

    pub fn paths(&self) -> Vec<&str> {
        let written = self.written.iter().map(|item| &item.path);
        let all: BTreeSet<&String> = self.removed.iter().chain(written).collect();
        all.into_iter().map(String::as_str).collect()
    }
}

/// How one path differs. The lines of a file are shown only if every user can read them.
pub fn difference(old: &[Item], new: &[Item], path: &str) -> String {
    let (before, after) = match (find(old, path), find(new, path)) {
        (None, _) => return "  (new)\n".to_owned(),
        (_, None) => return "  (removed)\n".to_owned(),
        (Some(before), Some(after)) => (before, after),
    };
    if before.contents == after.contents && before.kind == after.kind {
        return format!("  (owner {}:{}, mode {:o})\n", after.user, after.group, after.mode);
    }
    let mut lines = String::new();
    if before.is_public_text(old) && after.is_public_text(new) {
        let [before, after] = [before, after].map(|item| String::from_utf8_lossy(&item.bytes()).into_owned());
        lines = crate::files::changed_lines(&before, &after);
    }
    if lines.is_empty() {
        "  (changed)\n".to_owned()
    } else {
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is `DIRECTORY/` or `FILE=CONTENTS`. A name with `private` is not readable by others.
    fn items(text: &str) -> Vec<Item> {
        let item = |word: &str| {
            let (path, contents) = word.split_once('=').unwrap_or((word, ""));
            Item {
                path: path.trim_end_matches('/').to_owned(),
                kind: if word.ends_with('/') {
                    Kind::Directory
                } else {
                    Kind::File
                },
                contents: contents.to_owned(),
                mode: if path.trim_end_matches('/').ends_with("private") {
                    0o750
                } else {
                    0o755
                },
                ..Item::default()
            }
        };
        text.split(' ').map(item).collect()
    }

    #[test]
    fn a_directory_is_removed_as_a_whole_and_written_before_its_entries() {
        let old = items("/db/ /db/15/ /db/15/conf=1 /db/hba=1 /db/same=1 /db/x=1");
        let new = items("/db/ /db/17/ /db/17/conf=1 /db/hba=2 /db/same=1 /db/x/");
        let changes = Changes::between(&old, &new);
        assert_eq!(changes.removed, ["/db/15", "/db/x"]);
        assert_eq!(changes.written, items("/db/17/ /db/17/conf=1 /db/hba=2 /db/x/"));
        assert_eq!(Changes::between(&new, &new), Changes::default());
    }

    #[test]
    fn a_difference_shows_only_what_every_user_can_read() {
        let old = items("/open=1 /private=1 /d/private/ /d/private/file=1");
        let new = items("/open=2 /private=2 /d/private/ /d/private/file=2");
        assert_eq!(difference(&old, &new, "/open"), "  - 1\n  + 2\n");
        for path in ["/private", "/d/private/file"] {
            assert_eq!(difference(&old, &new, path), "  (changed)\n");
        }
    }
}
