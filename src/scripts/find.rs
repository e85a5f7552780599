//! Locates a resource script: the first executable file with that name in `resource.d`, then in `init.d`.

use ha_conf::haresources::is_below_directory;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// Why no script was found. The message lists the locations that were searched.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoScript {
    Missing(String),
    /// The script may exist, but its disk is not responding.
    Unknown(String),
}

/// Finds the first executable file named `script` in `places`, following symbolic links.
pub fn find(places: &[PathBuf], script: &str) -> Result<PathBuf, NoScript> {
    if !is_below_directory(script) {
        return Err(NoScript::Missing(format!(
            "invalid script name \"{script}\"; omit the path"
        )));
    }
    let mut not_executable = None;
    for place in places {
        let path = place.join(script);
        match std::fs::metadata(&path) {
            Ok(file) if file.is_file() && file.permissions().mode() & 0o111 != 0 => return Ok(path),
            Ok(file) if file.is_file() => not_executable = not_executable.or(Some(path)),
            Ok(_) => {}
            Err(e) if matches!(e.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
            Err(e) => return Err(NoScript::Unknown(format!("{}: {e}", path.display()))),
        }
    }
    Err(NoScript::Missing(match not_executable {
        Some(path) => format!("{} is not executable (run chmod 755 on it)", path.display()),
        None => format!("cannot locate resource script {script} in {}", list(places)),
    }))
}

fn list(places: &[PathBuf]) -> String {
    let names: Vec<String> = places.iter().map(|p| Path::display(p).to_string()).collect();
    names.join(" or ")
}
