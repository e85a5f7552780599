//! Detects configuration files that have been edited but not reloaded.

use crate::check::{Files, Texts, edits};
use crate::process::link::ToCore;
use crate::process::state_writer::StateWriter;
use ha_base::time::{Duration, Instant};
use ha_conf::{HaCf, haresources};
use ha_sys::inotify::DirectoryWatch;
use ha_sys::poll::Want;
use std::path::{Path, PathBuf};

/// An editor may need several steps to save a file.
const SETTLE: Duration = Duration::from_millis(200);
/// The interval of the comparison if inotify is not available.
const POLL: Duration = Duration::from_secs(10);

pub(super) struct EditWatch {
    watch: Option<DirectoryWatch>,
    due: Instant,
    files: Vec<PathBuf>,
    /// The edited haresources, if it could be loaded by itself.
    haresources: Option<String>,
}

impl EditWatch {
    pub fn new() -> Self {
        Self {
            watch: watch_files().ok(),
            due: Instant::NEVER,
            files: Vec::new(),
            haresources: None,
        }
    }

    pub fn want(&self) -> Option<Want<'_>> {
        self.watch.as_ref().map(|watch| Want::read(watch.fd()))
    }

    pub fn deadline(&self) -> Instant {
        self.due
    }

    /// A reload has read the files, which may be newer than the last comparison.
    pub fn forget(&mut self) {
        self.haresources = None;
    }

    /// Makes the next [`Self::check`] compare the files.
    pub fn hurry(&mut self) {
        self.due = Instant::default();
    }

    /// Returns true if a comparison was due, and the disk has responded.
    pub fn check(&mut self, state_writer: &StateWriter, loaded: &Texts, cf: &HaCf) -> bool {
        let now = ha_sys::now();
        if self.watch.as_ref().is_some_and(DirectoryWatch::has_changed) {
            self.due = self.due.min(now + SETTLE);
        }
        if now < self.due {
            return false;
        }
        let texts = loaded.clone();
        let cf = cf.clone();
        let found = state_writer.ask("edits", move || {
            (
                edits::edited_files(&texts, cf.crm),
                edits::usable_haresources(&texts, &cf),
            )
        });
        let is_watched = found.is_some() && self.watch.is_some();
        self.due = if is_watched { Instant::NEVER } else { now + POLL };
        let Some(found) = found else { return false };
        (self.files, self.haresources) = found;
        true
    }

    pub fn report(&self) -> ToCore {
        ToCore::Edited {
            files: self.files.iter().map(|file| file.display().to_string()).collect(),
            haresources: self.haresources.clone(),
        }
    }

    /// Returns the text of the edited haresources, if it still has this digest. It needs no disk.
    pub fn haresources(&self, digest: &str) -> Option<String> {
        let is_meant = |text: &String| edits::parse_text(text).is_some_and(|file| haresources::digest(&file) == digest);
        self.haresources.clone().filter(is_meant)
    }
}

fn watch_files() -> std::io::Result<DirectoryWatch> {
    let (watch, files) = (DirectoryWatch::new()?, Files::installed());
    for file in [files.ha_cf, files.haresources, files.authkeys] {
        let target = file.canonicalize().unwrap_or_else(|_| file.clone());
        for directory in [&file, &target].into_iter().filter_map(|path| Path::parent(path)) {
            watch.add(directory)?;
        }
    }
    Ok(watch)
}
