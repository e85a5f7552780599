//! Script output. The last 4 KiB are kept for the result, and at most 50 lines per second are logged.

use ha_base::secret;
use ha_base::sorted;
use ha_base::time::{Duration, Instant};
use std::io::Read;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::PathBuf;

/// 4 KiB: a screenful, enough to see why a script failed.
pub const KEPT: usize = 4096;
/// A line longer than this is logged in pieces.
const LONGEST_LINE: usize = 1024;
/// The log rate limit per script. Excess lines are only counted.
const LINES_A_SECOND: u32 = 50;
/// Reads per call, amounting to one full pipe, so that a script that never stops writing cannot stall the caller.
const READS_A_TURN: usize = 16;

/// The read end of a script's standard output and error.
#[derive(Debug)]
pub struct Output {
    /// `None` once every writer has closed it.
    pipe: Option<std::fs::File>,
    /// The prefix of each line: `resource NAME verb`.
    title: String,
    level: log::Level,
    kept: Vec<u8>,
    line: Vec<u8>,
    second: Instant,
    lines: u32,
    skipped: u32,
    /// Strings to mask.
    secrets: Vec<String>,
    keep: usize,
    /// The path of the FIFO, which is removed when the last writer closes it.
    file: Option<PathBuf>,
}

impl Output {
    pub fn new(now: Instant, pipe: OwnedFd, title: String, level: log::Level) -> Self {
        Self {
            pipe: Some(pipe.into()),
            title,
            level,
            kept: Vec::new(),
            line: Vec::new(),
            second: now,
            lines: 0,
            skipped: 0,
            secrets: Vec::new(),
            keep: KEPT,
            file: None,
        }
    }

    /// Keeps more than [`KEPT`] bytes.
    #[must_use]
    pub fn keeping(mut self, bytes: usize) -> Self {
        self.keep = bytes.max(KEPT);
        self
    }

    /// Sets the path of the FIFO that carries the output.
    #[must_use]
    pub fn through(mut self, file: Option<PathBuf>) -> Self {
        self.file = file;
        self
    }

    /// Masks these strings in both the logged and the kept output.
    #[must_use]
    pub fn hiding(mut self, secrets: Vec<String>) -> Self {
        self.secrets = secrets;
        // Longest first, because one secret may contain another.
        sorted::sort_by_key(&mut self.secrets, |s| std::cmp::Reverse(s.len()));
        self
    }

    fn clean(&self, text: &str) -> String {
        self.secrets
            .iter()
            .filter(|s| !s.is_empty())
            .fold(text.to_owned(), |text, s| text.replace(s.as_str(), "***"))
    }

    /// The descriptor to poll, or `None` after end of file.
    pub fn fd(&self) -> Option<BorrowedFd<'_>> {
        self.pipe.as_ref().map(AsFd::as_fd)
    }

    pub fn is_closed(&self) -> bool {
        self.pipe.is_none()
    }

    pub fn title(&self) -> &str {
        &self.title
    }

    /// Reads the available output, at most one full pipe.
    pub fn read(&mut self, now: Instant) {
        let mut buffer = [0; 4096];
        for _ in 0..READS_A_TURN {
            let Some(pipe) = &mut self.pipe else { return };
            match pipe.read(&mut buffer) {
                Ok(0) => self.close(),
                Ok(n) => self.take(now, &buffer[..n]),
                Err(e) if e.kind() == std::io::ErrorKind::Interrupted => {}
                Err(e) if e.kind() == std::io::ErrorKind::WouldBlock => return,
                Err(e) => {
                    log::warn!("{}: error reading its output: {e}", self.title);
                    self.close();
                }
            }
        }
    }

    /// Stops reading and removes the FIFO.
    pub fn close(&mut self) {
        self.pipe = None;
        if let Some(file) = self.file.take() {
            let _ = std::fs::remove_file(file);
        }
    }

    /// Logs any unterminated line and returns the kept output.
    pub fn finish(&mut self, now: Instant) -> String {
        self.end_of_line(now);
        self.tell_skipped();
        let mut kept = std::mem::take(&mut self.kept);
        // A truncated line may begin inside a secret, which would then not be recognized.
        let second_line = kept.iter().position(|b| *b == b'\n').map_or(0, |end| end + 1);
        if kept.len() == self.keep && second_line < kept.len() {
            kept.drain(..second_line);
        }
        let kept = self.clean(&String::from_utf8_lossy(&kept));
        // Truncation may split a character, leaving up to three invalid bytes at the start.
        kept.trim_start_matches(char::REPLACEMENT_CHARACTER).to_owned()
    }

    fn take(&mut self, now: Instant, bytes: &[u8]) {
        self.kept.extend_from_slice(bytes);
        let excess = self.kept.len().saturating_sub(self.keep);
        self.kept.drain(..excess);
        for &b in bytes {
            if b != b'\n' {
                self.line.push(b);
            }
            if b == b'\n' || self.line.len() >= LONGEST_LINE {
                self.end_of_line(now);
            }
        }
    }

    fn end_of_line(&mut self, now: Instant) {
        let line = std::mem::take(&mut self.line);
        let text = self.clean(&String::from_utf8_lossy(&line));
        let text = text.trim_end();
        if text.is_empty() || crate::facts::is_fact(text) {
            return;
        }
        if now - self.second >= Duration::from_secs(1) {
            self.tell_skipped();
            self.second = now;
            self.lines = 0;
        }
        self.lines += 1;
        if self.lines > LINES_A_SECOND {
            self.skipped = self.skipped.saturating_add(1);
        } else {
            // Not every program logs through the log pipe, which would do this too.
            let text = secret::scrub(text);
            let text = ha_base::text::line(&text);
            log::log!(self.level, "{}: {text}", self.title);
        }
    }

    fn tell_skipped(&mut self) {
        if self.skipped > 0 {
            let (level, title, skipped) = (self.level, &self.title, self.skipped);
            log::log!(level, "{title}: suppressed {skipped} more lines within one second");
            self.skipped = 0;
        }
    }
}
