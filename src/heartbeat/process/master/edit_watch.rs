//! Detects configuration files that have been edited but not reloaded.

use crate::check::edits::{self, Usable};
use crate::check::{Files, Texts};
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
    haresources: Option<Usable>,
    /// The number of reloads that have asked for that file.
    reloads: u64,
}

impl EditWatch {
    pub fn new() -> Self {
        Self {
            watch: watch_files().ok(),
            due: Instant::NEVER,
            files: Vec::new(),
            haresources: None,
            reloads: 0,
        }
    }

    pub fn want(&self) -> Option<Want<'_>> {
        self.watch.as_ref().map(|watch| Want::read(watch.fd()))
    }

    pub fn deadline(&self) -> Instant {
        self.due
    }

    /// A reload has read the files, which may be newer than the last comparison. `held_back` is the haresources that it has
    /// not loaded.
    pub fn note_reload(&mut self, held_back: Option<Usable>) {
        self.reloads = if held_back.is_some() { self.reloads + 1 } else { 0 };
        self.haresources = held_back;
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
        let Some((files, haresources)) = found else {
            return false;
        };
        let digest = |file: &Option<Usable>| file.as_ref().and_then(digest_of);
        if digest(&haresources) != digest(&self.haresources) {
            self.reloads = 0;
        }
        self.files = files;
        self.haresources = haresources;
        true
    }

    pub fn report(&self, cf: &HaCf) -> ToCore {
        let changes_quorum = |file: &Usable| cf.quorum.is_some() && file.has_only_addresses != cf.has_only_addresses;
        ToCore::Edited {
            files: self.files.iter().map(|file| file.display().to_string()).collect(),
            haresources: self.haresources.as_ref().map(|file| file.text.clone()),
            reloads: self.reloads,
            changes_quorum: self.haresources.as_ref().is_some_and(changes_quorum),
            mounted: self
                .haresources
                .iter()
                .flat_map(|file| &file.mounted)
                .cloned()
                .collect(),
        }
    }

    /// Returns the edited haresources, if it still has this digest. It needs no disk.
    pub fn haresources(&self, digest: &str) -> Option<Usable> {
        let is_meant = |file: &Usable| digest_of(file).as_deref() == Some(digest);
        self.haresources.clone().filter(is_meant)
    }
}

fn digest_of(file: &Usable) -> Option<String> {
    edits::parse_text(&file.text).map(|file| haresources::digest(&file))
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
