//! The hostcache, delhostcache and hb_peers files. They are read at startup, and written by a separate thread so that a
//! hung disk does not delay scripts or signals.

use super::file_faults::FileFaults;
use crate::messaging::Table;
use ha_base::paths;
use ha_base::problem::IN_STATE;
use ha_base::time::Duration;
use ha_conf::{Complaint, hostcache, lives};
use ha_sys::files;
use ha_sys::mailbox::Mailbox;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;

/// A hundred lines with the longest names and sites take 45 KB.
const LARGEST: u64 = 256 * 1024;
/// The stack is small, because it is locked into memory like everything else.
const STACK: usize = 256 * 1024;
/// The interval between attempts to write a file.
const AGAIN: Duration = Duration::from_secs(10);

/// Parses a file, and returns its valid lines, reformatted, and its errors.
type Reader = fn(&Path, &str) -> (String, Vec<Complaint>);

fn hosts(path: &Path, text: &str) -> (String, Vec<Complaint>) {
    let parsed = hostcache::parse(path, text);
    (hostcache::print(&parsed.value.unwrap_or_default()), parsed.complaints)
}

fn peers(path: &Path, text: &str) -> (String, Vec<Complaint>) {
    let parsed = lives::parse(path, text);
    (lives::print(&parsed.value.unwrap_or_default()), parsed.complaints)
}

/// Returns the valid lines of the files. A corrupt file is reported line by line and saved as `hostcache.damaged`,
/// whereas heartbeat 3.0.6 deletes it.
pub fn read() -> Table {
    Table {
        nodes: read_one(&paths::hostcache(), hosts),
        deleted: read_one(&paths::delhostcache(), hosts),
        peers: read_one(&paths::peers(), peers),
        joined: Vec::new(),
    }
}

fn read_one(path: &Path, reader: Reader) -> String {
    let mut bytes = Vec::new();
    let got = File::open(path).and_then(|file| file.take(LARGEST).read_to_end(&mut bytes));
    if let Err(e) = got {
        if e.kind() != io::ErrorKind::NotFound {
            log::error!("{} cannot be read ({e}); starting without it", path.display());
        }
        return String::new();
    }
    let (good, complaints) = reader(path, &String::from_utf8_lossy(&bytes));
    for complaint in &complaints {
        log::error!("{complaint}; the line is ignored");
    }
    if !complaints.is_empty() {
        let aside = path.with_extension("damaged");
        match fs::copy(path, &aside) {
            Ok(_) => log::error!("{} is corrupt; a copy was saved as {}", path.display(), aside.display()),
            Err(e) => log::error!(
                "{} is corrupt, and cannot be saved as {} ({e})",
                path.display(),
                aside.display()
            ),
        }
    }
    good
}

/// Whether the texts can be parsed without errors.
pub fn is_good(texts: &Table) -> bool {
    let all: [(&String, Reader); 3] = [(&texts.nodes, hosts), (&texts.deleted, hosts), (&texts.peers, peers)];
    all.iter()
        .all(|(text, reader)| text.len() as u64 <= LARGEST && reader(Path::new(""), text).1.is_empty())
}

#[derive(Default)]
struct Slot {
    /// Only the newest texts, which replace any that have not been written yet.
    next: Option<Table>,
    busy: bool,
}

/// The writer thread.
pub struct NodeFiles {
    slot: Arc<Mailbox<Slot>>,
}

impl std::fmt::Debug for NodeFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("NodeFiles")
    }
}

impl NodeFiles {
    pub fn start(faults: Arc<FileFaults>) -> io::Result<Self> {
        let slot = Arc::<Mailbox<Slot>>::default();
        let theirs = slot.clone();
        std::thread::Builder::new()
            .name("hostcache".to_owned())
            .stack_size(STACK)
            .spawn(move || write_loop(&theirs, &faults))?;
        Ok(Self { slot })
    }

    pub fn write(&self, texts: Table) {
        self.slot.update(|slot| slot.next = Some(texts));
    }

    /// Waits until everything is written, or until the timeout.
    pub fn finish(&self, longest: Duration) {
        self.slot.wait_while(longest, |slot| slot.busy || slot.next.is_some());
    }
}

/// Replaces one of the three files atomically.
pub fn put(path: &Path, text: &str) -> io::Result<()> {
    files::put(path, text.as_bytes(), 0o644, true)
}

fn write_loop(slot: &Mailbox<Slot>, faults: &FileFaults) {
    let (mut written, mut wanted) = (Table::default(), Table::default());
    loop {
        let failed = written != wanted;
        slot.update(|slot| slot.busy = false);
        if failed {
            slot.wait_while(AGAIN, |slot| slot.next.is_none());
        }
        // Assigning `is_some()` to `busy` compiles to an instruction that QEMU 7.2 gets wrong; see tests/vm/main.rs.
        let newest = |slot: &mut Slot| match slot.next.take() {
            Some(table) => {
                slot.busy = true;
                Some(table)
            }
            None => failed.then(|| wanted.clone()),
        };
        wanted = slot.take(newest);
        written.joined.clone_from(&wanted.joined);
        for (path, new, old) in [
            (paths::hostcache(), &wanted.nodes, &mut written.nodes),
            (paths::delhostcache(), &wanted.deleted, &mut written.deleted),
            (paths::peers(), &wanted.peers, &mut written.peers),
        ] {
            // There is no delhostcache until the first hb_delnode.
            if new == old && !(new.is_empty() && path == paths::delhostcache() && path.exists()) {
                continue;
            }
            let result = put(&path, new);
            faults.note(&path, &result);
            match result {
                Ok(()) => old.clone_from(new),
                Err(e) if !failed => log::error!(
                    target: IN_STATE, "{} cannot be written ({e}); this node will start without it next time",
                    path.display()
                ),
                Err(_) => {}
            }
        }
    }
}
