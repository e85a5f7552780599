//! The documents that refer to log messages agree with the source.

use crate::root;

/// The path and code of each Rust file under `directory`, without tests and comment lines.
fn sources(directory: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(root().join(directory)).unwrap().map(Result::unwrap) {
        let path = format!("{directory}/{}", entry.file_name().display());
        if entry.path().is_dir() && !path.ends_with("/tests") {
            found.extend(sources(&path));
        } else if path.ends_with(".rs") && !path.ends_with("/tests.rs") {
            let text = std::fs::read_to_string(entry.path()).unwrap();
            let lines = text.lines().take_while(|line| *line != "mod tests {").map(str::trim);
            let code = lines.filter(|line| !line.starts_with("//"));
            found.push((path, code.map(|line| line.trim_end_matches('\\')).collect()));
        }
    }
    found
}

/// hb_troubleshoot(7) uses `.Dq` only for the fixed text of a message.
#[test]
fn every_quoted_message_exists() {
    let page = std::fs::read_to_string(root().join("man/hb_troubleshoot.7")).unwrap();
    let sources = sources("src");
    let mut quotes: Vec<&str> = page
        .lines()
        .filter(|line| line.starts_with(".Dq "))
        .map(|line| line.split('"').nth(1).expect("the argument of .Dq is in double quotes"))
        .collect();
    assert!(!quotes.is_empty());
    quotes.retain(|quote| !sources.iter().any(|(_, code)| code.contains(quote)));
    assert!(
        quotes.is_empty(),
        "hb_troubleshoot(7) quotes messages that do not exist: {quotes:?}"
    );
}

/// The index in `src/base/problem.rs` lists every file that logs five or more errors or warnings.
#[test]
fn files_with_many_messages_are_in_the_log_line_index() {
    let page = std::fs::read_to_string(root().join("src/base/problem.rs")).unwrap();
    let (_, way) = page.split_once("//! # Sources of log messages").expect("the section");
    // A name without a directory is in the same directory as the previous name.
    let mut named = std::collections::BTreeSet::new();
    for row in way.lines().filter_map(|l| l.strip_prefix("//! | `")) {
        let mut directory = "";
        for name in row
            .split(" |")
            .next()
            .unwrap_or_default()
            .split('`')
            .filter(|w| w.ends_with(".rs"))
        {
            let file = match name.rsplit_once('/') {
                Some((path, _)) => {
                    directory = path;
                    name.to_owned()
                }
                None => format!("{directory}/{name}"),
            };
            assert!(
                root().join("src").join(&file).exists(),
                "src/base/problem.rs lists {file}, which does not exist"
            );
            named.insert(format!("src/{file}"));
        }
    }
    for (file, code) in sources("src") {
        let calls = ["log::error!(", "log::warn!(", "log::log!(", ".complain(now"];
        let n: usize = calls.iter().map(|call| code.matches(call).count()).sum();
        assert!(
            n < 5 || named.contains(&file),
            "{file} has {n} messages, but src/base/problem.rs does not list it"
        );
    }
}
