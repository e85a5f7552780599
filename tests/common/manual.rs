//! Man pages as a reader sees them.

use std::path::Path;
use std::process::Command;

/// Formats a page as plain text. Without mandoc, reports a skip and returns `None`.
pub fn render(page: &Path) -> Option<String> {
    let Ok(output) = Command::new("mandoc").args(["-T", "utf8"]).arg(page).output() else {
        println!("SKIPPED: rendered man pages: mandoc is not installed");
        return None;
    };
    assert!(output.status.success(), "{}: {output:?}", page.display());
    let mut text = String::new();
    for c in String::from_utf8(output.stdout).expect("UTF-8").chars() {
        // Bold and underlined characters are overstruck with a backspace.
        if c == '\u{8}' {
            text.pop();
        } else {
            text.push(c);
        }
    }
    Some(text)
}
