//! The files that keep the cluster's [`Marks`] and the state of its paused groups across a restart.

use crate::groups::marks::Marks;
use crate::process::state_writer::StateWriter;
use ha_base::paths;
use ha_sys::files;
use std::io::ErrorKind;

const LONGEST: u64 = 128 * 1024;

pub(super) fn read() -> String {
    let why = match files::read_plain(&paths::marks(), LONGEST) {
        Ok(text) if Marks::parse(&text).is_some() => return text.trim_end().to_owned(),
        Err(e) if e.kind() == ErrorKind::NotFound => return String::new(),
        Ok(_) => "it is corrupt".to_owned(),
        Err(e) => e.to_string(),
    };
    log::error!(
        "{} cannot be read ({why}); starting without it",
        paths::marks().display()
    );
    String::new()
}

pub(super) fn store(state_writer: &StateWriter, marks: &str) {
    let (file, text) = (paths::marks(), format!("{marks}\n"));
    state_writer.write("marks", file.clone(), move || {
        files::put(&file, text.as_bytes(), 0o600, true)
    });
}

pub(super) fn read_pauses() -> String {
    files::read_plain(&paths::pauses(), LONGEST).unwrap_or_default()
}

pub(super) fn store_pauses(state_writer: &StateWriter, pauses: &str) {
    let file = paths::pauses();
    let text = pauses.to_owned();
    state_writer.write("pauses", file.clone(), move || {
        files::put(&file, text.as_bytes(), 0o600, true)
    });
}
