//! FIFO locations and access control.
//!
//! **Location.** All FIFOs are in `/run/heartbeat`, which is unaffected by a full, read-only or hung disk. They have
//! the same names as at their legacy location, `/var/lib/heartbeat`. Callers pass the legacy path, and [`open`] maps it
//! to the current one. Programs that know only the legacy path still work: its directories are symbolic links, and
//! `fifo` and `register` are separate FIFOs ([`old_end`]), because those programs do not follow links to FIFOs.
//!
//! **Authentication.** A FIFO does not identify its writers, so access control relies on file permissions:
//! * Only the daemon can read `register` and `fifo`.
//! * A client creates its own pair of FIFOs in a directory that the daemon owns. The owner of the pair is the client's
//!   identity.
//! * The directory has a default ACL ([`fifo::make_client_dir`]). As a result, mode 0620 on a new FIFO lets the daemon
//!   write, mode 0640 lets the daemon read, and the FIFO's group has no access. No other user can forge replies or
//!   intercept requests, regardless of which program created the FIFOs.
//! * The directory is sticky, so a FIFO can be removed only by its owner, root or the daemon's user. Programs that run
//!   as the last two can therefore replace another user's FIFO. Other clients add a random suffix to the name instead
//!   ([`super::client`]), and the daemon decides who may use the client name from the owner of the pair.
//! * Group members cannot list the directory, so they cannot discover the suffix.
//!
//! If the file system does not support ACLs, the directories are restricted to root and the daemon's user, and a
//! warning is logged.

use ha_base::msg::request::kind_of_id;
use ha_base::paths;
use ha_sys::fifo::{self, Access};
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::symlink;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};

/// The sign-on field that contains the suffix of the FIFO names.
pub(crate) const WORD: &str = "pair";
const LONGEST_WORD: usize = 32;

/// Maps a legacy path to the current location. Returns `None` for a custom path outside the state directory.
fn moved(path: &Path) -> Option<PathBuf> {
    let rest = path.strip_prefix(paths::state()).ok()?;
    let new = match rest.as_os_str().is_empty() {
        true => paths::fifos(),
        false => paths::fifos().join(rest),
    };
    (new != path).then_some(new)
}

/// Whether a legacy directory is one of our symbolic links. The state directory itself is excluded, because the administrator
/// may have made it a link.
pub(crate) fn is_link(directory: &Path) -> bool {
    directory != paths::state() && directory.is_symlink()
}

/// The location of a FIFO or a directory that is named by its legacy path.
pub(crate) fn of(path: &Path) -> PathBuf {
    moved(path).unwrap_or_else(|| path.to_owned())
}

/// Opens a daemon's FIFO for writing, and also returns its path.
pub(crate) fn open(path: &Path) -> io::Result<(OwnedFd, PathBuf)> {
    let path = of(path);
    fifo::open_fifo(&path, Access::Write).map(|(fd, _)| (fd, path))
}

/// Checks that a daemon is reading this FIFO.
#[doc(hidden)]
pub fn served(path: &Path) -> io::Result<()> {
    open(path).map(drop)
}

/// Creates and returns a daemon's FIFO directory.
#[doc(hidden)]
pub fn make(directory: &Path) -> PathBuf {
    let directory = of(directory);
    // The creation of the first FIFO reports a failure.
    let _ = fs::create_dir_all(&directory);
    directory
}

/// Replaces the legacy directory with a link to the current one, if the disk is writable.
#[doc(hidden)]
pub fn link(old: &Path, new: &Path) {
    if let Err(e) = replace_by_link(old, new) {
        say_missing(old, &e);
    }
}

fn say_missing(old: &Path, e: &io::Error) {
    log::warn!(
        "{}: {e}; clients that look for heartbeat there will not find it",
        old.display()
    );
}

fn replace_by_link(old: &Path, new: &Path) -> io::Result<()> {
    match fs::read_link(old) {
        Ok(to) if to == new => return Ok(()),
        Ok(_) => fs::remove_file(old)?,
        Err(e) if e.kind() == io::ErrorKind::NotFound => {}
        // This is an older version's directory, which contains only FIFOs.
        Err(_) => fs::remove_dir_all(old)?,
    }
    symlink(new, old)
}

/// Opens the daemon's end of `fifo` or `register` at the legacy location. If the disk is not writable, returns a
/// descriptor that never becomes readable.
pub fn old_end(old: &Path) -> io::Result<OwnedFd> {
    let made = match moved(old) {
        Some(_) if old.ends_with("register") => fifo::group_id(super::server::GROUP).map_or_else(
            || fifo::make_ours(old, 0o600, None),
            |group| fifo::make_ours(old, 0o620, Some(group)),
        ),
        Some(_) => fifo::make_ours(old, 0o600, None),
        None => Err(io::ErrorKind::Unsupported.into()),
    };
    made.or_else(|e| {
        if e.kind() != io::ErrorKind::Unsupported {
            say_missing(old, &e);
        }
        let deaf = UnixDatagram::unbound()?;
        deaf.set_nonblocking(true)?;
        Ok(deaf.into())
    })
}

/// Removes heartbeat's FIFOs and links from both locations on a clean shutdown.
pub fn remove() {
    for name in ["fifo", "register", "crm/register"] {
        let old = paths::state().join(name);
        for path in [moved(&old), Some(old)].into_iter().flatten() {
            let _ = fs::remove_file(path);
        }
    }
    for name in ["api", "casual", "crm/api", "crm/casual", "crm/lrm"] {
        // This fails for a real directory, which is not ours to remove.
        let _ = fs::remove_file(paths::state().join(name));
    }
}

/// Returns the base name of a client's FIFOs, without `.req` or `.rsp`.
pub(crate) fn pair_name(id: &str, word: Option<&str>) -> String {
    match word {
        None => id.to_owned(),
        Some(word) => format!("{id}.{word}"),
    }
}

/// Validates a suffix. It becomes part of a file name, so only letters and digits are allowed.
pub(crate) fn is_word(word: &str) -> bool {
    (1..=LONGEST_WORD).contains(&word.len()) && word.bytes().all(|b| b.is_ascii_alphanumeric())
}

/// Returns the path of a client's reply FIFO, or `None` if `pair` is not a valid heartbeat client. `pair` has the form
/// used in [`super::server::Wake`].
pub fn answers(pair: &str) -> Option<PathBuf> {
    let (subdirectory, name) = pair.split_once('/')?;
    let (id, word) = match name.split_once('.') {
        Some((id, word)) => (id, Some(word)),
        None => (name, None),
    };
    let good = ["api", "casual"].contains(&subdirectory) && kind_of_id(id).is_some() && word.is_none_or(is_word);
    good.then(|| of(&paths::state()).join(format!("{pair}.rsp")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_is_in_the_state_directory_has_moved() {
        let state = paths::state();
        assert_eq!(moved(&state), Some(paths::fifos()));
        assert_eq!(moved(&state.join("crm/api")), Some(paths::fifos().join("crm/api")));
        assert_eq!(moved(Path::new("/tmp/state/api")), None);
    }

    #[test]
    fn no_name_of_a_pair_leads_elsewhere() {
        for pair in ["api/ipfail", "api/ipfail.0a1b", "casual/70"] {
            assert!(
                answers(pair).is_some_and(|p| p.ends_with(format!("{pair}.rsp"))),
                "{pair}"
            );
        }
        for pair in [
            "../x",
            "api/../x",
            "api/x.",
            "api/x.a/b",
            "api/x.a.b",
            "crm/x",
            "api",
            "api/",
        ] {
            assert_eq!(answers(pair), None, "{pair}");
        }
    }

    #[test]
    fn the_directory_of_an_older_version_becomes_a_link() {
        let dir = std::env::temp_dir().join(format!("ha-place-{}", std::process::id()));
        let (old, new) = (dir.join("old"), dir.join("new"));
        fs::create_dir_all(&old).unwrap();
        fs::create_dir(&new).unwrap();
        fifo::make(&old.join("crmd.req"), 0o640).unwrap();
        for _ in 0..2 {
            link(&old, &new);
            assert_eq!(fs::read_link(&old).unwrap(), new);
        }
        assert!(new.is_dir());
        fs::remove_dir_all(dir).unwrap();
    }
}
