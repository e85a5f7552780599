//! Remembers the unit name for each alias. `systemctl disable` removes aliases, even while their unit is running.

use super::state::Load;
use super::systemctl::Systemd;
use ha_sys::child::is_shortage;
use ha_sys::files::{put_note, read_note};
use std::path::PathBuf;

fn note(alias: &str) -> PathBuf {
    ha_base::paths::run().join("heartbeat/aliases").join(alias)
}

/// Errors are ignored, because any user may query a unit.
pub fn remember(name: &str, id: &str) {
    let path = note(name);
    if name != id && !read_note(&path).is_ok_and(|known| known == id) {
        let _ = path.parent().map(std::fs::create_dir_all);
        let _ = put_note(&path, id.as_bytes(), 0o644);
    }
}

/// The name under which the unit can be found now.
pub fn resolve(systemd: Systemd, name: &str) -> Result<String, String> {
    let path = note(name);
    match read_note(&path) {
        Ok(id) if systemd.show(&[name])?[0].load == Load::NotFound => Ok(id),
        Err(e) if is_shortage(&e) => Err(format!("{}: {e}", path.display())),
        _ => Ok(name.to_owned()),
    }
}
