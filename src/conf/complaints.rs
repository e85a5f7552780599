//! Code shared by the parsers: line numbering, and collecting the diagnostics for a file.

use super::{Complaint, Parsed, Severity};
use ha_base::sorted;
use std::path::{Path, PathBuf};

/// The longest line that heartbeat 3.0.6 reads in one piece. Its source uses a 5120-byte buffer.
const HB3_LINE: usize = 5119;

/// Returns the lines, numbered from 1, without trailing CRs or a byte order mark.
pub(crate) fn lines(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    text.split('\n')
        .enumerate()
        .map(|(i, line)| (i + 1, line.strip_suffix('\r').unwrap_or(line)))
}

/// The diagnostics collected while parsing one file.
pub(crate) struct Complaints {
    file: PathBuf,
    list: Vec<Complaint>,
}

impl Complaints {
    pub(crate) fn has_error(&self) -> bool {
        self.list.iter().any(|complaint| complaint.severity == Severity::Error)
    }

    pub(crate) fn about(file: &Path) -> Self {
        Self {
            file: file.to_owned(),
            list: Vec::new(),
        }
    }

    fn add(&mut self, line: usize, severity: Severity, message: String) {
        self.list.push(Complaint {
            file: self.file.clone(),
            line,
            severity,
            message,
            is_risk: false,
        });
    }

    pub(crate) fn error(&mut self, line: usize, message: impl Into<String>) {
        self.add(line, Severity::Error, message.into());
    }

    pub(crate) fn warn(&mut self, line: usize, message: impl Into<String>) {
        self.add(line, Severity::Warning, message.into());
    }

    /// Adds a warning that is more than advice.
    pub(crate) fn risk(&mut self, line: usize, message: String) {
        self.warn(line, message);
        self.list.last_mut().into_iter().for_each(|added| added.is_risk = true);
    }

    pub(crate) fn has_errors(&self) -> bool {
        self.list.iter().any(|c| c.severity == Severity::Error)
    }

    /// Warns if heartbeat 3.0.6 would split this line.
    pub(crate) fn long_line(&mut self, number: usize, line: &str) {
        if line.len() > HB3_LINE {
            let text = format!(
                "the line is {} bytes long; shorten it, because heartbeat 3.0.6 splits lines longer than {HB3_LINE} bytes",
                line.len()
            );
            self.warn(number, text);
        }
    }

    /// Sorts the diagnostics by line, with file-level ones first. The result has a value only if there are no errors.
    pub(crate) fn finish<T>(mut self, value: impl FnOnce() -> Option<T>) -> Parsed<T> {
        sorted::sort_by_key(&mut self.list, |c| c.line);
        let good = !self.has_errors();
        Parsed {
            value: if good { value() } else { None },
            complaints: self.list,
        }
    }
}
