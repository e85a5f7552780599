//! The way of the log's errors to the list of problems: the log writer finds them, and wakes the master, which tells the core.

use crate::heartbeat::report::logged::{Logged, Row};
use crate::sys;
use crate::sys::mailbox::Mailbox;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::OnceLock;

struct Shared {
    found: Mailbox<Found>,
    /// A pipe that holds one byte while `changed` is true.
    read: File,
    write: File,
}

#[derive(Default)]
struct Found {
    logged: Logged,
    changed: bool,
    /// The core process that was told last.
    told: Option<u32>,
}

static SHARED: OnceLock<Shared> = OnceLock::new();

pub fn start() -> io::Result<()> {
    let (read, write) = sys::files::pipe()?;
    SHARED.get_or_init(|| Shared {
        found: Mailbox::default(),
        read: read.into(),
        write: write.into(),
    });
    Ok(())
}

pub(super) fn take(line: &str) {
    let Some(shared) = SHARED.get() else { return };
    let mut found = shared.found.lock();
    if found.logged.take(sys::now(), line) && !found.changed {
        found.changed = (&shared.write).write_all(&[0]).is_ok();
    }
}

/// Readable when [`news`] is due.
pub fn fd<'a>() -> Option<BorrowedFd<'a>> {
    SHARED.get().map(|shared| shared.read.as_fd())
}

/// All rows, when the core process with this number does not know them.
pub fn news(core: Option<u32>) -> Option<Vec<Row>> {
    let shared = SHARED.get()?;
    let mut found = shared.found.lock();
    let changed = std::mem::take(&mut found.changed);
    if changed {
        let _ = (&shared.read).read_exact(&mut [0]);
    }
    let is_new = std::mem::replace(&mut found.told, core) != core;
    (changed || is_new).then(|| found.logged.rows().to_vec())
}
