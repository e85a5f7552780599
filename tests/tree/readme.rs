//! README.md and similar documents refer only to commands, files and man pages that exist, and their example files are
//! valid.

use crate::{read, root};
use ha::base::ids::NodeName;
use ha::base::paths;
use ha::conf::{authkeys, ha_cf, haresources, monitors};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// The pages for people who read the source tree.
const PAGES: [&str; 10] = [
    "README.md",
    "CONTRIBUTING.md",
    "src/README.md",
    "init/README.md",
    "tests/README.md",
    "tests/bench/README.md",
    "tests/fuzz/README.md",
    "tests/interop/README.md",
    "tests/policy/README.md",
    "ha.d/README",
];

/// A block fenced with three backquotes and a word, its indentation removed.
fn block(readme: &str, word: &str) -> String {
    let mut lines = readme.lines().skip_while(|l| l.trim() != format!("```{word}"));
    lines.next().unwrap_or_else(|| panic!("no block {word}"));
    lines
        .take_while(|l| l.trim() != "```")
        .map(|l| format!("{}\n", l.trim()))
        .collect()
}

/// Everything in single backquotes outside the blocks.
fn quoted(text: &str) -> Vec<&str> {
    let mut fenced = false;
    let mut found = Vec::new();
    for line in text.lines() {
        if line.trim().starts_with("```") {
            fenced = !fenced;
        } else if !fenced {
            found.extend(line.split('`').skip(1).step_by(2));
        }
    }
    found
}

/// The targets of `[text](target)` links that point to files in this tree.
fn links(text: &str) -> Vec<&str> {
    let targets = text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    targets.filter(|t| !t.contains("://") && !t.starts_with('#')).collect()
}

fn programs() -> BTreeSet<String> {
    crate::programs::names().into_iter().collect()
}

#[test]
fn the_readme_begins_with_what_works_and_is_short() {
    let readme = read("README.md");
    for command in [
        "    cargo build --release && target/release/hb_lab demo",
        "    init/build.sh && init/build-deb.sh",
    ] {
        assert!(readme.lines().any(|l| l.trim() == command.trim()), "{command}");
    }
    assert!(programs().contains("hb_lab"));
    assert!(readme.lines().count() <= 150, "{} lines", readme.lines().count());
}

#[test]
fn files_are_where_the_manual_says() {
    let pages = [
        "heartbeat.8",
        "crmd.8",
        "ha.cf.5",
        "haresources.5",
        "authkeys.5",
        "monitors.5",
    ];
    let manual = pages.map(|page| read(&format!("man/{page}"))).concat();
    let real = [
        paths::ha_cf(),
        paths::haresources(),
        paths::authkeys(),
        paths::monitors(),
        paths::resource_d(),
        paths::config().join("nodeinfo"),
        paths::state(),
        paths::crm(),
        paths::pengine(),
        paths::status(),
        paths::pid_file(),
        paths::held(),
        paths::respawned(),
        paths::scripts(),
    ];
    for path in real {
        assert!(manual.contains(&format!(" {}", path.display())), "{}", path.display());
    }
}

#[test]
fn paths_of_this_tree_exist() {
    let ours = ["src/", "init/", "ha.d/", "tests/", "man/", "bin/"];
    let is_path = |word: &&str| {
        let whole = !word.contains(['*', '<']) && !word.contains("NAME") && !word.contains("DATE");
        whole && (ours.iter().any(|o| word.starts_with(o)) || word.starts_with("LICENSE"))
    };
    let (mut bad, mut count) = (Vec::new(), 0);
    for page in PAGES {
        let text = read(page);
        let named = quoted(&text).into_iter().filter_map(|q| q.split(' ').next());
        let paths = named.filter(is_path).map(PathBuf::from);
        let beside = Path::new(page).parent().unwrap();
        let linked = links(&text).into_iter().map(|l| beside.join(l));
        for path in paths.chain(linked) {
            count += 1;
            if !root().join(&path).exists() {
                bad.push(format!("{page} names {}", path.display()));
            }
        }
    }
    assert!(bad.is_empty(), "\n{}", bad.join("\n"));
    assert!(count > 40, "{count}");
}

#[test]
fn pages_that_are_named_exist() {
    let (mut bad, mut count) = (Vec::new(), 0);
    for file in PAGES {
        let text = read(file);
        for (at, _) in text.match_indices('(') {
            let mut rest = text[at + 1..].chars();
            let (Some(number @ ('1' | '5' | '7' | '8')), Some(')')) = (rest.next(), rest.next()) else {
                continue;
            };
            let name = text[..at]
                .rsplit(|c: char| !c.is_ascii_alphanumeric() && !"._-".contains(c))
                .next();
            let page = format!("man/{}.{number}", name.unwrap_or(""));
            if !root().join(&page).exists() {
                bad.push(format!("{file} names {page}"));
            }
            count += 1;
        }
    }
    assert!(bad.is_empty(), "\n{}", bad.join("\n"));
    assert!(count > 20, "{count}");
}

#[test]
fn the_files_of_the_guide_are_valid() {
    let readme = read("README.md");
    let me: NodeName = "node1".parse().unwrap();
    let parsed = ha_cf::parse(Path::new("ha.cf"), &block(&readme, "ha.cf"), &me);
    assert!(parsed.complaints.is_empty(), "{:?}", parsed.complaints);
    let nodes: Vec<NodeName> = parsed.value.expect("it is good").normal_nodes().cloned().collect();
    let parsed = haresources::parse(Path::new("haresources"), &block(&readme, "haresources"), &nodes);
    assert!(parsed.complaints.is_empty(), "{:?}", parsed.complaints);
    let groups = parsed.value.expect("it is good");
    let parsed = monitors::parse(Path::new("monitors"), &block(&readme, "monitors"), Some(&groups));
    assert!(parsed.complaints.is_empty(), "{:?}", parsed.complaints);
}

#[test]
fn the_example_files_in_section_5_are_valid() {
    let nodes: [NodeName; 2] = ["node1", "node2"].map(|name| name.parse().unwrap());
    for name in ["ha.cf", "haresources", "monitors", "authkeys"] {
        let Some(page) = crate::manual::render(&root().join(format!("man/{name}.5"))) else {
            return;
        };
        let (_, section) = page.split_once("\nEXAMPLES\n").expect(name);
        let paragraphs = section.split("\n\n").take_while(|text| text.starts_with(' '));
        let displays: Vec<&str> = paragraphs.filter(|text| text.starts_with("       ")).collect();
        assert!(!displays.is_empty(), "{name}");
        for display in displays {
            let (file, text) = (Path::new(name), &format!("{display}\n"));
            let mut complaints = match name {
                "ha.cf" => ha_cf::parse(file, text, &nodes[0]).complaints,
                "haresources" => haresources::parse(file, text, &nodes).complaints,
                "monitors" => monitors::parse(file, text, None).complaints,
                _ => authkeys::parse(file, text).complaints,
            };
            // That example is in the middle of a key rotation, which causes a warning.
            complaints.retain(|complaint| name != "authkeys" || complaint.severity == ha::conf::Severity::Error);
            assert!(complaints.is_empty(), "{text}{complaints:?}");
        }
    }
}
