//! The thread that reads and writes the master's state files after startup, so that a hung disk does not delay the
//! scripts of a failover.
//!
//! The master waits briefly for a write, so the file is normally on disk before the script that it describes starts.
//! While the disk is not responding, the master does not wait, and only the newest text of each file is kept. A write that
//! has failed is repeated until it succeeds or is replaced.

use super::file_faults::FileFaults;
use ha_base::paths;
use ha_base::problem::IN_STATE;
use ha_base::sorted::Map;
use ha_base::time::Duration;
use ha_sys::mailbox::Mailbox;
use ha_sys::process;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::channel;

/// Far longer than a busy disk takes to sync, and far shorter than any deadtime.
const PATIENCE: Duration = Duration::from_millis(250);
/// The stack is small, because it is locked into memory like everything else.
const STACK: usize = 256 * 1024;

type Work = Box<dyn FnOnce() + Send>;

struct Write {
    file: PathBuf,
    work: Box<dyn Fn() -> io::Result<()> + Send>,
}

#[derive(Default)]
struct PendingWork {
    /// Pending work by subject. Newer work replaces work that has not started.
    next: Map<&'static str, Work>,
    failed: Map<&'static str, Write>,
    hangs: bool,
}

pub struct StateWriter {
    asked: Arc<Mailbox<PendingWork>>,
    faults: Arc<FileFaults>,
}

impl std::fmt::Debug for StateWriter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("StateWriter")
    }
}

impl StateWriter {
    /// The thread runs at the priority of the master, which waits for it.
    pub fn start(faults: Arc<FileFaults>, priority: Option<u8>) -> io::Result<Self> {
        let asked = Arc::<Mailbox<PendingWork>>::default();
        let theirs = (Arc::clone(&asked), Arc::clone(&faults));
        process::urgent_thread("state files", STACK, priority, move || work_loop(&theirs.0, &theirs.1))?;
        Ok(Self { asked, faults })
    }

    /// Writes a file in the thread, and records the result for the status.
    pub fn write(&self, about: &'static str, file: PathBuf, work: impl Fn() -> io::Result<()> + Send + 'static) {
        let (asked, faults) = (Arc::clone(&self.asked), Arc::clone(&self.faults));
        let work = Box::new(work);
        self.ask(about, move || attempt(&asked, &faults, about, Write { file, work }));
    }

    /// Repeats the failed writes, and checks the free space for these directories and logs, in the thread and without waiting.
    pub fn inspect(&self, directories: Vec<PathBuf>, logs: Vec<PathBuf>) {
        let (asked, faults) = (Arc::clone(&self.asked), Arc::clone(&self.faults));
        let check = move || {
            let mut failed = std::mem::take(&mut asked.lock().failed);
            while let Some((about, write)) = failed.pop_first() {
                attempt(&asked, &faults, about, write);
            }
            directories.iter().for_each(|directory| faults.inspect(directory));
            logs.iter().for_each(|log| faults.check_log(log));
        };
        self.asked
            .update(|asked| drop(asked.next.insert("disks", Box::new(check))));
    }

    /// Runs work in the thread. Returns `None` if the disk is not responding. The work is then done later, unless newer
    /// work on the same subject replaces it.
    pub fn ask<T: Send + 'static>(&self, about: &'static str, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        let (tell, hear) = channel();
        let work = move || {
            // The receiver is gone if the wait timed out.
            let _ = tell.send(work());
        };
        let mut hung = false;
        self.asked.update(|asked| {
            hung = asked.hangs;
            asked.next.insert(about, Box::new(work));
        });
        let patience = if hung { Duration::ZERO } else { PATIENCE };
        let done = hear.recv_timeout(patience).ok();
        if done.is_none() && !hung {
            self.asked.lock().hangs = true;
            self.faults.hangs(&paths::state());
            log::error!(target: IN_STATE, "{about}: the disk is not responding; continuing without it");
        }
        done
    }
}

fn attempt(asked: &Mailbox<PendingWork>, faults: &FileFaults, about: &'static str, write: Write) {
    let result = (write.work)();
    faults.note(&write.file, &result);
    match result {
        Ok(()) => asked.lock().failed.remove(about),
        Err(_) => asked.lock().failed.insert(about, write),
    };
}

fn work_loop(asked: &Mailbox<PendingWork>, faults: &FileFaults) {
    loop {
        let (_, work) = asked.take(|asked| asked.next.pop_first());
        work();
        if std::mem::take(&mut asked.lock().hangs) {
            log::info!("the disk with the state files is responding again");
            faults.inspect(&paths::state());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::sync_channel;

    #[test]
    fn a_disk_that_hangs_is_waited_for_once_and_the_newest_is_written_when_it_answers() {
        let state_writer = StateWriter::start(Arc::default(), None).unwrap();
        while state_writer.ask("held", || 1) != Some(1) {
            std::thread::yield_now();
        }
        // The thread blocks in this write until the test releases it.
        let (go_on, hangs) = sync_channel::<()>(0);
        let (begins, has_begun) = channel();
        let write = move || begins.send(()).is_ok() && hangs.recv().is_ok();
        assert_eq!(state_writer.ask("held", write), None);
        has_begun.recv().unwrap();
        let (tell, hear) = channel();
        for n in 0..1000 {
            let tell = tell.clone();
            assert_eq!(state_writer.ask("held", move || tell.send(n).is_ok()), None);
        }
        assert_eq!(state_writer.ask("clients", || 2), None);
        assert_eq!(state_writer.asked.lock().next.len(), 2, "one of each kind");
        drop(tell);
        go_on.send(()).unwrap();
        assert_eq!(hear.iter().collect::<Vec<_>>(), [999]);
        while state_writer.ask("held", || 3) != Some(3) {
            std::thread::yield_now();
        }
        assert!(!state_writer.asked.lock().hangs);
    }
}
