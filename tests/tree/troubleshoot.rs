//! The log messages in hb_troubleshoot(7) agree with the source.

use crate::root;

/// The code of each Rust file under `directory`, without tests and comment lines.
fn sources(directory: &str) -> Vec<String> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(root().join(directory)).unwrap().map(Result::unwrap) {
        let path = format!("{directory}/{}", entry.file_name().display());
        if entry.path().is_dir() && !path.ends_with("/tests") {
            found.extend(sources(&path));
        } else if path.ends_with(".rs") && !path.ends_with("/tests.rs") {
            let text = std::fs::read_to_string(entry.path()).unwrap();
            let lines = text.lines().take_while(|line| *line != "mod tests {").map(str::trim);
            let code = lines.filter(|line| !line.starts_with("//"));
            found.push(code.map(|line| line.trim_end_matches('\\')).collect());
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
    quotes.retain(|quote| !sources.iter().any(|code| code.contains(quote)));
    assert!(
        quotes.is_empty(),
        "hb_troubleshoot(7) quotes messages that do not exist: {quotes:?}"
    );
}
