//! Compares the configuration files of the services between the nodes; service-files(5).
//!
//! The digest of a directory covers everything in it. A node sends those of the top-level paths with its claims, and adds the
//! entries of each directory for which a peer has another digest. The claims therefore stay short while the files agree, and
//! every node can name the files when they do not.

use ha_base::json::Json;
use ha_base::record;
use ha_base::sorted::Map;

/// Extension field: a JSON object, which has the entries and their digests for each directory.
pub(crate) const FIELD: &str = "hb_service_files";
/// The directory of the top-level paths. Their names are absolute, or else relative to /etc/ha.d.
pub const TOP: &str = "";
/// The digest of a top-level path that does not exist.
pub const MISSING: &str = "-";
/// In bytes. A difference in a directory that does not fit is reported for the whole directory.
const MAX_FIELD: usize = 8192;

record! {
    pub struct Entry {
        pub directory: String,
        pub name: String,
        pub digest: String,
    }
}

/// The digests of one node, by directory and name. It is empty if they are not known.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tree(Map<String, Map<String, String>>);

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Difference {
    /// The top-level path that contains it.
    root: String,
    path: String,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Kind {
    Changed,
    OnlyHere,
    OnlyThere,
}

pub fn join(directory: &str, name: &str) -> String {
    match directory {
        TOP => name.to_owned(),
        _ => format!("{directory}/{name}"),
    }
}

impl Tree {
    pub fn new(entries: Vec<Entry>) -> Self {
        let mut tree = Self::default();
        tree.0.insert(TOP.to_owned(), Map::new());
        for Entry {
            directory,
            name,
            digest,
        } in entries
        {
            tree.0.entry(directory).or_default().insert(name, digest);
        }
        tree
    }

    /// The part that a peer has sent.
    pub(crate) fn read(field: Option<&str>) -> Self {
        let json = field.and_then(|text| Json::parse(text).ok()).unwrap_or(Json::Null);
        let entries = |directory: &Json| {
            let members = directory.members().iter();
            members
                .map(|(name, digest)| (name.clone(), digest.text().to_owned()))
                .collect()
        };
        let directories = json.members().iter();
        Self(
            directories
                .map(|(path, directory)| (path.clone(), entries(directory)))
                .collect(),
        )
    }

    /// Whether there is nothing to compare.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.get(TOP).is_none_or(|paths| paths.is_empty())
    }

    fn digest(&self, directory: &str, name: &str) -> Option<&str> {
        Some(self.0.get(directory)?.get(name)?)
    }

    /// The value of [`FIELD`], which is empty until the files have been read.
    pub(crate) fn field(&self, peers: &[&Self]) -> String {
        let mut sent = Vec::new();
        let mut size = 0;
        let mut pending = vec![TOP.to_owned()];
        while let Some(directory) = pending.pop() {
            let Some(entries) = self.0.get(&directory) else {
                continue;
            };
            let digests = entries
                .iter()
                .map(|(name, digest)| (name.clone(), digest.as_str().into()));
            let json = Json::Object(digests.collect());
            let length = directory.len() + json.to_string().len();
            if directory != TOP && size + length > MAX_FIELD {
                continue;
            }
            size += length;
            for (name, digest) in entries.iter() {
                let differs = |peer: &&Self| peer.digest(&directory, name).is_some_and(|theirs| theirs != digest);
                if peers.iter().any(differs) {
                    pending.push(join(&directory, name));
                }
            }
            sent.push((directory, json));
        }
        if sent.is_empty() {
            return String::new();
        }
        Json::Object(sent).to_string()
    }

    /// An absolute top-level path that only one node lists is not compared, because that node has other services.
    pub(crate) fn differences(&self, theirs: &Self) -> Vec<Difference> {
        let mut found = Vec::new();
        for root in self.names_with(theirs, TOP) {
            if !root.starts_with('/') || self.digest(TOP, root).zip(theirs.digest(TOP, root)).is_some() {
                self.compare(theirs, root, TOP, root, &mut found);
            }
        }
        found
    }

    /// The entries of either node, if both have listed the directory.
    fn names_with<'a>(&'a self, other: &'a Self, directory: &str) -> Vec<&'a String> {
        let Some((ours, theirs)) = self.0.get(directory).zip(other.0.get(directory)) else {
            return Vec::new();
        };
        let only_theirs = theirs.keys().filter(|name| !ours.contains_key(*name));
        ours.keys().chain(only_theirs).collect()
    }

    fn compare(&self, theirs: &Self, root: &str, directory: &str, name: &str, found: &mut Vec<Difference>) {
        let path = join(directory, name);
        let kind = match [self, theirs].map(|tree| tree.digest(directory, name).unwrap_or(MISSING)) {
            [here, there] if here == there => return,
            [MISSING, _] => Kind::OnlyThere,
            [_, MISSING] => Kind::OnlyHere,
            _ => Kind::Changed,
        };
        let known = found.len();
        for child in self.names_with(theirs, &path) {
            self.compare(theirs, root, &path, child, found);
        }
        if found.len() == known {
            let root = root.to_owned();
            found.push(Difference { root, path, kind });
        }
    }
}

/// One sentence with its remedy for each top-level path.
pub(crate) fn describe(differences: &[Difference], node: &str) -> Vec<String> {
    const MAX_NAMED: usize = 5;
    let name = |difference: &Difference| {
        let path = ha_base::text::line(&difference.path);
        match difference.kind {
            Kind::Changed => path.into_owned(),
            Kind::OnlyHere => format!("{path} (missing there)"),
            Kind::OnlyThere => format!("{path} (only there)"),
        }
    };
    let sentence = |all: &[Difference]| {
        let mut names: Vec<String> = all.iter().take(MAX_NAMED).map(name).collect();
        if all.len() > MAX_NAMED {
            names.push(format!("and {} more", all.len() - MAX_NAMED));
        }
        format!(
            "the configuration differs on node {node}: {}; run ha_propagate {} on the node with the correct files, or see \
             service-files(5)",
            names.join(", "),
            ha_base::text::line(&all[0].root)
        )
    };
    differences.chunk_by(|a, b| a.root == b.root).map(sentence).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is `PATH=CONTENTS`, with a path below /etc/db.
    fn tree(files: &str) -> Tree {
        let files: Vec<(&str, &str)> = files
            .split_whitespace()
            .filter_map(|word| word.split_once('='))
            .collect();
        let digest = |prefix: &str| {
            let below: Vec<_> = files.iter().filter(|(path, _)| path.starts_with(prefix)).collect();
            ha_base::text::digest(&format!("{below:?}"))
        };
        let mut entries = vec![Entry {
            directory: TOP.to_owned(),
            name: "/etc/db".to_owned(),
            digest: if files.is_empty() {
                MISSING.to_owned()
            } else {
                digest("")
            },
        }];
        for (path, _) in &files {
            let mut directory = "/etc/db".to_owned();
            for name in path.split('/') {
                let next = join(&directory, name);
                entries.push(Entry {
                    directory,
                    name: name.to_owned(),
                    digest: digest(&next["/etc/db/".len()..]),
                });
                directory = next;
            }
        }
        Tree::new(entries)
    }

    /// Exchanges the fields until they no longer change. Returns the first node's view of the second, and its field.
    fn exchange(trees: &[Tree; 2]) -> (Tree, String) {
        let mut fields = [String::new(), String::new()];
        for _ in 0..10 {
            let views = [1, 0].map(|peer| Tree::read(Some(&fields[peer])));
            let next = [0, 1].map(|node| trees[node].field(&[&views[node]]));
            if next == fields {
                return (views[0].clone(), next[0].clone());
            }
            fields = next;
        }
        panic!("the fields keep changing: {fields:?}");
    }

    #[test]
    fn the_nodes_find_the_files_that_differ() {
        let many = |last: u32| {
            (0..999)
                .map(|n| format!("a/file{n}x={} ", last * (n / 998)))
                .collect::<String>()
        };
        #[rustfmt::skip]
        let table = [
            ("15/main/hba=1 15/main/conf=1",  "15/main/hba=1 15/main/conf=1",  ""),
            ("15/main/hba=1 15/main/conf=1",  "15/main/hba=2 15/main/conf=1",  "/etc/db/15/main/hba;"),
            ("15/main/hba=1 17/main/hba=1",   "15/main/hba=1",                 "/etc/db/17 (missing there);"),
            ("a=1 b=1",                       "a=2 b=1 c=1",                   "/etc/db/a, /etc/db/c (only there);"),
            ("a=1",                           "a/b=1",                         "/etc/db/a;"),
            ("a=1",                           "",                              "/etc/db (missing there);"),
            ("a=1 b=1 c=1 d=1 e=1 f=1 g=1",   "a=2 b=2 c=2 d=2 e=2 f=2 g=2",   "/etc/db/e, and 2 more;"),
            (&many(1),                        &many(2),                        "/etc/db/a;"),
        ];
        for (ours, theirs, expected) in table {
            let trees = [tree(ours), tree(theirs)];
            let (view, field) = exchange(&trees);
            let text = describe(&trees[0].differences(&view), "b").concat();
            assert!(
                text.contains(expected) && text.is_empty() == expected.is_empty(),
                "{expected}: {text}"
            );
            assert!(
                field.len() < if expected.is_empty() { 40 } else { MAX_FIELD },
                "{field}"
            );
        }
    }

    #[test]
    fn only_what_both_nodes_know_is_compared() {
        let ours = tree("a=1");
        for field in [None, Some("{\"\":{}}"), Some("[1"), Some("{\"\":{\"/etc/web\":\"1\"}}")] {
            assert_eq!(ours.differences(&Tree::read(field)), [], "{field:?}");
        }
        let with_list = Tree::read(Some("{\"\":{\"service-files\":\"1\"}}"));
        assert_eq!(ours.differences(&with_list).len(), 1);
        assert_eq!(Tree::default().differences(&with_list), []);
    }
}
