//! Computes the digests of the services' configuration files as soon as one changes, because a move may follow an edit
//! immediately. A thread reads the files, since their disk may hang.

use crate::check::{Texts, service_files};
use crate::groups::service_files::Entry;
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_sys::inotify::DirectoryWatch;
use ha_sys::poll::Want;
use ha_sys::process;
use std::path::Path;
use std::sync::Arc;
use std::thread::{Builder, JoinHandle};

/// The interval while there are files. It covers changes of owners and modes, and a system without inotify.
const EVERY: Duration = Duration::from_secs(30);
/// The shortest and the longest pause between two looks at the thread.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
const STACK: usize = 256 * 1024;

pub(super) struct FileWatch {
    watch: Option<Arc<DirectoryWatch>>,
    due: Instant,
    /// That of the core's last request.
    number: u64,
    /// The thread, and the time at which it began.
    reader: Option<(JoinHandle<Reading>, Instant)>,
    /// What the core has been told.
    reported: Option<Reading>,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Reading {
    pub entries: Vec<Entry>,
    /// That of the last request before it began.
    pub number: u64,
}

impl FileWatch {
    pub fn new() -> Self {
        Self {
            watch: DirectoryWatch::new().ok().map(Arc::new),
            due: Instant::NEVER,
            number: 0,
            reader: None,
            reported: None,
        }
    }

    pub fn want(&self) -> Option<Want<'_>> {
        self.watch.as_ref().map(|watch| Want::read(watch.fd()))
    }

    pub fn deadline(&self) -> Instant {
        let Some((_, began)) = &self.reader else {
            return self.due;
        };
        let now = ha_sys::now();
        now + ((now - *began) / 4).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)
    }

    /// Call this when there is a new core, or another haresources.
    pub fn report_again(&mut self) {
        self.reported = None;
        self.compare(0);
    }

    pub fn compare(&mut self, number: u64) {
        self.number = number;
        self.due = ha_sys::now();
    }

    /// Returns what the core has to be told, and whether the digests have changed.
    pub fn tick(&mut self, texts: &Texts, has_crm: bool) -> Option<(Reading, bool)> {
        let now = ha_sys::now();
        if self.watch.as_deref().is_some_and(DirectoryWatch::has_changed) {
            self.due = now;
        }
        let finished = self.reader.take_if(|(thread, _)| thread.is_finished());
        let reading = finished.and_then(|(thread, _)| thread.join().ok());
        if reading.as_ref().is_some_and(|new| new.entries.is_empty()) && self.watch.is_some() && self.due > now {
            self.due = Instant::NEVER;
        }
        if self.reader.is_none() && now >= self.due {
            self.due = now + EVERY;
            self.reader = self.begin(texts.clone(), has_crm).map(|thread| (thread, now));
        }
        let new = reading.filter(|new| self.reported.as_ref() != Some(new))?;
        let old = self.reported.replace(new.clone());
        let has_changed = old.is_none_or(|old| old.entries != new.entries);
        Some((new, has_changed))
    }

    fn begin(&self, texts: Texts, has_crm: bool) -> Option<JoinHandle<Reading>> {
        let watch = self.watch.clone();
        let number = self.number;
        let read = move || {
            process::normal_priority();
            let add = |directory: &Path| watch.iter().for_each(|watch| drop(watch.add(directory)));
            add(&paths::config());
            let entries = service_files::digests(&texts.groups(has_crm), add);
            Reading { entries, number }
        };
        Builder::new()
            .name("service files".to_owned())
            .stack_size(STACK)
            .spawn(read)
            .ok()
    }
}
