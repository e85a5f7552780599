//! Detects configuration files that have been edited but not reloaded.

use crate::check::{Files, Texts, edits};
use crate::process::state_writer::StateWriter;
use ha_base::time::{Duration, Instant};
use ha_sys::inotify::DirectoryWatch;
use ha_sys::poll::Want;
use std::path::Path;

/// An editor may need several steps to save a file.
const SETTLE: Duration = Duration::from_millis(200);
/// The interval of the comparison if inotify is not available.
const POLL: Duration = Duration::from_secs(10);

pub(super) struct EditWatch {
    watch: Option<DirectoryWatch>,
    due: Instant,
}

impl EditWatch {
    pub fn new() -> Self {
        Self {
            watch: watch_files().ok(),
            due: Instant::NEVER,
        }
    }

    pub fn want(&self) -> Option<Want<'_>> {
        self.watch.as_ref().map(|watch| Want::read(watch.fd()))
    }

    pub fn deadline(&self) -> Instant {
        self.due
    }

    /// Makes the next [`Self::check`] compare the files.
    pub fn hurry(&mut self) {
        self.due = Instant::default();
    }

    /// Returns the edited files, if a comparison was due and the disk has responded.
    pub fn check(&mut self, state_writer: &StateWriter, loaded: &Texts, crm: bool) -> Option<Vec<String>> {
        let now = ha_sys::now();
        if self.watch.as_ref().is_some_and(DirectoryWatch::has_changed) {
            self.due = self.due.min(now + SETTLE);
        }
        if now < self.due {
            return None;
        }
        let texts = loaded.clone();
        let edited = state_writer.ask("edits", move || edits::edited_files(&texts, crm));
        let is_watched = edited.is_some() && self.watch.is_some();
        self.due = if is_watched { Instant::NEVER } else { now + POLL };
        Some(edited?.iter().map(|file| file.display().to_string()).collect())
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
