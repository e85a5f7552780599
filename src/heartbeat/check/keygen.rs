//! Generates an authkeys file with a random key.

use ha_base::auth::Method;
use ha_conf::{authkeys, saved};
use ha_sys::files;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

/// 256 bits, which matches the strongest method.
const KEY_BYTES: usize = 32;

#[derive(Debug)]
pub enum KeygenError {
    /// The file exists, and must not be replaced.
    Exists(PathBuf),
    Io(PathBuf, io::Error),
}

impl fmt::Display for KeygenError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Exists(path) => write!(
                f,
                "{} already exists, and the peer may be using its key; copy it to the peer, or replace it with \
                 --force",
                path.display()
            ),
            Self::Io(path, e) if e.kind() == io::ErrorKind::NotFound => {
                write!(
                    f,
                    "{}: the directory does not exist; create it, or install heartbeat first",
                    path.display()
                )
            }
            Self::Io(path, e) => write!(f, "{}: {e}", path.display()),
        }
    }
}

impl std::error::Error for KeygenError {}

/// The method of the active key in an existing file, if it is stronger than sha1.
pub fn strong_method(path: &Path) -> Option<&'static str> {
    let ring = authkeys::parse(path, &saved::decode(&std::fs::read(path).ok()?)).value?;
    match ring.keys.get(&ring.active)?.method() {
        Method::XChaCha20 => Some("xchacha20"),
        Method::Sha256 => Some("sha256"),
        Method::Crc | Method::Md5 | Method::Sha1 => None,
    }
}

/// The text of a file with a new key. Without a method, it is a key for the witness.
pub fn generate(method: Option<&str>) -> io::Result<String> {
    let mut bytes = [0; KEY_BYTES];
    files::random(&mut bytes)?;
    let key: String = bytes.iter().map(|b| format!("{b:02x}")).collect();
    Ok(match method {
        Some(method) => format!(
            "# Written by hb_keygen. The same file belongs on every node, mode 600.\nauth 1\n1 {method} {key}\n"
        ),
        None => format!("# Written by hb_keygen --witness. Copy this file to both nodes and to the witness.\n{key}\n"),
    })
}

/// Writes `path` with mode 600. If an existing file may be replaced, it is saved as `path.bak`, and that name is
/// returned.
///
/// The old keys are saved because the peer uses them until it has the new file. Without the copy, an accidental
/// replacement could not be undone.
pub fn write(path: &Path, method: Option<&str>, replace: bool) -> Result<Option<PathBuf>, KeygenError> {
    let failed = |path: &Path, e| KeygenError::Io(path.to_owned(), e);
    let text = generate(method).map_err(|e| failed(Path::new("/dev/urandom"), e))?;
    let mut backup = None;
    if replace {
        match std::fs::read(path) {
            Ok(old) => {
                let mut name = path.as_os_str().to_owned();
                name.push(".bak");
                let copy = PathBuf::from(name);
                files::put(&copy, &old, 0o600, true).map_err(|e| failed(&copy, e))?;
                backup = Some(copy);
            }
            Err(e) if e.kind() == io::ErrorKind::NotFound => {}
            Err(e) => return Err(failed(path, e)),
        }
    }
    files::put(path, text.as_bytes(), 0o600, replace).map_err(|e| match e.kind() {
        io::ErrorKind::AlreadyExists => KeygenError::Exists(path.to_owned()),
        _ => failed(path, e),
    })?;
    Ok(backup)
}
