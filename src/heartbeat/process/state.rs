//! The files that carry state across processes and reboots. Each is replaced atomically, so a power failure leaves
//! either the old or the new version.

use ha_base::ids::{Generation, NodeName};
use ha_base::paths;
use ha_conf::hostcache::Entry;
use ha_sys::files;
use std::fs::{self, File, Permissions, TryLockError};
use std::io;
use std::ops::Range;
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// Reserves the next generations. They begin above both `used` and the file, and no lower than the current time. The
/// last of them is written to disk before the first is used. Peers never forget a generation, and treat an old one as a
/// replay.
///
/// heartbeat 3.0.6 uses the time only if there is no file, or if ha.cf specifies `time`. Here it always counts, because
/// a file from a backup, or a daemon that continued without its disk ([`Generation::unwritten_after`]), would otherwise
/// leave the node with an old generation.
///
/// A full or read-only disk does not keep the cluster from starting. The number is then kept in a second file, which is
/// lost at reboot.
pub fn next_generations(used: Generation) -> io::Result<Range<u64>> {
    let spare = paths::run().join("heartbeat.generation");
    next_generations_in(
        &paths::generation(),
        &spare,
        ha_sys::wall().0.max(used.0.saturating_add(1)),
    )
}

fn next_generations_in(path: &Path, spare: &Path, now: u64) -> io::Result<Range<u64>> {
    let old = written_generation(path).max(written_generation(spare));
    let first = Generation::after(old.map(Generation), now).0;
    let end = first.saturating_add(Generation::AHEAD);
    // 15 characters, right aligned, as heartbeat 3.0.6 writes it.
    let text = format!("{:>15}\n", end.saturating_sub(1));
    let put = files::put(path, text.as_bytes(), 0o644, true);
    if let Err(e) = put.or_else(|e| files::put_over(path, text.as_bytes()).map_err(|_| e)) {
        log::error!(
            "CRIT: {} cannot be written ({e}); starting anyway. Free some space, or the peers may ignore this node \
             after its next boot",
            path.display()
        );
        files::put(spare, text.as_bytes(), 0o600, true)?;
    }
    Ok(first..end)
}

fn written_generation(path: &Path) -> Option<u64> {
    let why = match fs::read(path) {
        Ok(bytes) => match std::str::from_utf8(&bytes).map(|t| t.trim().parse()) {
            Ok(Ok(old)) => return Some(old),
            Ok(Err(_)) | Err(_) => format!("is corrupt ({} bytes, not a number)", bytes.len()),
        },
        Err(e) if e.kind() == io::ErrorKind::NotFound => return None,
        Err(e) => format!("cannot be read ({e})"),
    };
    log::error!("{} {why}; using the current time instead", path.display());
    None
}

/// Takes the lock that a master holds for its lifetime. Two masters on one machine would both own the resources.
pub fn lock() -> io::Result<File> {
    let path = paths::run().join("heartbeat.lock");
    let named = |e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", path.display()));
    let file = File::options()
        .create(true)
        .write(true)
        .truncate(false)
        .mode(0o600)
        .open(&path)
        .map_err(named)?;
    // Any user who can open a file, even for reading, can lock it and so keep heartbeat from starting.
    file.set_permissions(Permissions::from_mode(0o600)).map_err(named)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(io::Error::other("another heartbeat is running or starting")),
        Err(TryLockError::Error(e)) => Err(named(e)),
    }
}

/// This node's uuid, which is generated at the first start. `known` holds the hostcache entries.
pub fn uuid(me: &NodeName, known: &[Entry], is_node: impl Fn(&NodeName) -> bool) -> io::Result<[u8; 16]> {
    let path = paths::uuid();
    let mut own = None;
    if let Ok(bytes) = fs::read(&path) {
        match bytes.try_into() {
            Ok(uuid) if uuid != [0; 16] => match owner(&uuid, me, known, is_node) {
                None => return Ok(uuid),
                Some(other) => {
                    own = known.iter().find(|e| e.name == *me).and_then(|e| e.uuid);
                    log::warn!(
                        "{} was copied from node {other}; this node {} uuid",
                        path.display(),
                        if own.is_some() {
                            "is restoring its own"
                        } else {
                            "is generating a new"
                        }
                    );
                }
            },
            Ok(_) | Err(_) => log::error!(
                "{} is corrupt (expected a 16-byte uuid); generating a new uuid",
                path.display()
            ),
        }
    }
    let uuid = match own {
        Some(own) => own,
        None => new_uuid()?,
    };
    if let Err(e) = files::put(&path, &uuid, 0o644, true) {
        log::error!(
            "{} cannot be written ({e}); this node will get a different uuid at its next start",
            path.display()
        );
    }
    Ok(uuid)
}

/// The other node that has this uuid, if the state directory was copied from it by restoring the wrong backup or
/// cloning the machine. A node that was merely renamed keeps its uuid.
fn owner<'a>(
    uuid: &[u8; 16],
    me: &NodeName,
    known: &'a [Entry],
    is_node: impl Fn(&NodeName) -> bool,
) -> Option<&'a NodeName> {
    let has_it = |e: &&Entry| e.uuid.as_ref() == Some(uuid);
    let mut owners = known.iter().filter(has_it).map(|e| &e.name);
    if owners.clone().any(|name| name == me) {
        return None;
    }
    owners.find(|name| is_node(name))
}

/// Random, version 4.
fn new_uuid() -> io::Result<[u8; 16]> {
    let mut uuid = [0; 16];
    files::random(&mut uuid)?;
    uuid[6] = uuid[6] & 0x0f | 0x40;
    uuid[8] = uuid[8] & 0x3f | 0x80;
    Ok(uuid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_uuid_copied_from_another_node_is_known_by_hostcache() {
        let node = |name: &str| name.parse::<NodeName>().unwrap();
        let entry = |name: &str, uuid: u8| Entry {
            uuid: Some([uuid; 16]).filter(|u| u[0] != 0),
            ..Entry::new(node(name))
        };
        #[rustfmt::skip]
        let table = [
            // uuid, of whom hostcache knows it                               owner
            (2, vec![],                                                       None),
            (2, vec![entry("n1", 2), entry("n2", 3)],                         None),
            // n2's state directory was copied to n1.
            (2, vec![entry("n1", 1), entry("n2", 2)],                         Some("n2")),
            // A machine that was cloned before it had a name of its own.
            (2, vec![entry("n2", 2), entry("n3", 3)],                         Some("n2")),
            // Both nodes have been running with this uuid, so it is impossible to tell which has the copy.
            (2, vec![entry("n1", 2), entry("n2", 2)],                         None),
            // This node was renamed.
            (2, vec![entry("old", 2), entry("n2", 3)],                        None),
            (2, vec![entry("n1", 0), entry("n2", 0)],                         None),
        ];
        for (uuid, known, want) in table {
            let is_node = |name: &NodeName| name.as_str() != "old";
            let found = owner(&[uuid; 16], &node("n1"), &known, is_node);
            assert_eq!(found.map(NodeName::as_str), want, "{known:?}");
        }
    }

    #[test]
    fn generations_only_grow() {
        let dir = std::env::temp_dir().join(format!("ha-generation-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let (path, spare) = (dir.join("hb_generation"), dir.join("spare"));
        #[rustfmt::skip]
        let steps = [
            // now  first
            (1000,  1000),
            (1000,  1100),
            (5000,  5000),
            (400,   5100),
            (0,     5200),
        ];
        // Possible disk corruption. The current time exceeds any counter that was incremented once per start.
        #[rustfmt::skip]
        let damaged = [&b""[..], b"          ", b"12x", b"\xff\xff\0", b"99999999999999999999999", b"-4"];
        for damage in damaged {
            fs::write(&path, damage).unwrap();
            let taken = next_generations_in(&path, &spare, 1000).unwrap();
            assert_eq!(taken.start, 1000, "{damage:?}");
            fs::remove_file(&path).unwrap();
        }
        for (now, first) in steps {
            let taken = next_generations_in(&path, &spare, now).unwrap();
            assert_eq!(taken, first..first + Generation::AHEAD);
            let last = first + Generation::AHEAD - 1;
            assert_eq!(fs::read_to_string(&path).unwrap(), format!("{last:>15}\n"));
        }
        assert!(!spare.exists());
        // No file can be created there. This simulates a read-only disk whose saved numbers are unavailable.
        let nowhere = dir.join("no/such/directory");
        for first in [7000, 7100, 7200] {
            assert_eq!(next_generations_in(&nowhere, &spare, 7000).unwrap().start, first);
        }
        assert_eq!(
            next_generations_in(&path, &spare, 7000).unwrap().start,
            7300,
            "it is back"
        );
        fs::remove_dir_all(&dir).unwrap();
    }
}
