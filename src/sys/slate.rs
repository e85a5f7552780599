//! A value in memory that one process replaces, and that any process with the descriptor can read. It exists until the
//! last of them exits.
//!
//! If the writer is killed, a reader gets either the old or the new value. The new one is written beside the old, and a
//! header then points to it. The kernel does not interrupt a write within one page.

use super::files;
use ha_base::record::Record;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::fs::FileExt;

/// The size of the header, which is the range of bytes that holds the value.
const HEADER: usize = 16;

#[derive(Debug)]
pub struct Slate(File);

impl Slate {
    /// Creates a slate with an empty value.
    pub fn new(name: &str) -> io::Result<Self> {
        files::in_memory(name, &[0; HEADER]).map(Self::of)
    }

    /// Wraps a slate that was created by another process.
    pub fn of(fd: OwnedFd) -> Self {
        Self(fd.into())
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }

    fn place(&self) -> io::Result<Range<u64>> {
        let mut header = [0; HEADER];
        self.0.read_exact_at(&mut header, 0)?;
        Range::decode(&header).ok_or_else(|| io::ErrorKind::InvalidData.into())
    }

    pub fn read(&self) -> io::Result<Vec<u8>> {
        let place = self.place()?;
        let mut value = vec![0; place.clone().count()];
        self.0.read_exact_at(&mut value, place.start)?;
        Ok(value)
    }

    pub fn write(&self, value: &[u8]) -> io::Result<()> {
        let place = self.write_beside(value)?;
        self.0.write_all_at(&place.encode(), 0)
    }

    fn write_beside(&self, value: &[u8]) -> io::Result<Range<u64>> {
        let (old, first, length) = (self.place()?, HEADER as u64, value.len() as u64);
        let start = if first + length <= old.start {
            first
        } else {
            old.end.max(first)
        };
        self.0.write_all_at(value, start)?;
        Ok(start..start + length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_write_leaves_the_old_value_and_the_size_is_bounded() {
        let slate = Slate::new("test").unwrap();
        let copy = Slate::of(slate.fd().try_clone_to_owned().unwrap());
        let mut old = Vec::new();
        let lengths = [10, 10, 9000, 0, 1, 5000, 5001, 9000, 8999, 9000, 3];
        for (i, length) in lengths.into_iter().cycle().take(200).enumerate() {
            let new = vec![i as u8; length];
            slate.write_beside(&new).unwrap();
            assert_eq!(copy.read().unwrap(), old);
            slate.write(&new).unwrap();
            assert_eq!(copy.read().unwrap(), new);
            old = new;
        }
        assert!(slate.0.metadata().unwrap().len() <= 3 * 9000 + HEADER as u64);
    }
}
