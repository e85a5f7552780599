//! The list of programs in Cargo.toml, for the tests that check each of them.

pub fn names() -> Vec<String> {
    let entries = include_str!("../../Cargo.toml")
        .lines()
        .filter(|line| line.contains("path = \"bin/"));
    let names: Vec<String> = entries.map(|line| line.split('"').nth(1).unwrap().to_owned()).collect();
    assert!(!names.is_empty());
    names
}
