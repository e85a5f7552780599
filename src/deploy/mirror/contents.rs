//! What a disk holds, judged by DRBD's internal metadata and the other signatures on it.

use super::MIB;
use ha_base::words;

pub const SUPERBLOCK: u64 = 4096;
const SECTOR: u64 = 512;
/// A larger disk is sampled.
const SCANNED_PIECES: u64 = 1024;

words! {
    pub enum Contents {
        /// It cannot be examined, is in use, or holds something that is not part of the mirror.
        Foreign = "foreign",
        Blank = "blank",
        /// It has our metadata without a data generation, and perhaps an unfinished copy.
        Prepared = "prepared",
        /// A synchronization towards it has not finished.
        Partial = "partial",
        Complete = "complete",
    }
}

/// Except for the node ID, these fields have the same place in the formats of DRBD 8 and 9.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Metadata {
    pub mirrored_bytes: u64,
    pub has_generation: bool,
    pub is_consistent: bool,
    /// DRBD 9 records this when it first attaches the disk, and then refuses any other.
    pub node_id: Option<u64>,
}

impl Metadata {
    pub fn parse(superblock: &[u8]) -> Option<Self> {
        const MAGIC: std::ops::RangeInclusive<u64> = 0x8374_026b..=0x8374_026d;
        const JUST_CREATED: u64 = 4;
        let number = |at: std::ops::Range<usize>| {
            let bytes = superblock.get(at)?;
            Some(bytes.iter().fold(0, |sum, byte| sum << 8 | u64::from(*byte)))
        };
        const UNSET: u64 = 0xffff_ffff;
        let magic = number(60..64)?;
        if !MAGIC.contains(&magic) {
            return None;
        }
        Some(Self {
            mirrored_bytes: number(0..8)?.saturating_mul(SECTOR),
            // The lowest bit is the role.
            has_generation: number(8..16)? & !1 != JUST_CREATED,
            is_consistent: number(56..60)? & 1 != 0,
            node_id: number(92..96).filter(|id| magic == *MAGIC.end() && *id != UNSET),
        })
    }

    pub fn contents(self) -> Contents {
        match (self.has_generation, self.is_consistent) {
            (false, false) => Contents::Prepared,
            (true, false) => Contents::Partial,
            (_, true) => Contents::Complete,
        }
    }
}

/// As listed by wipefs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Signature {
    pub kind: String,
    pub uuid: String,
}

/// What is known about a disk that is not in use.
#[derive(Debug)]
pub struct Evidence<'a> {
    pub metadata: Option<Metadata>,
    pub signatures: &'a [Signature],
    /// That of the mirror's file system, if the mirror exists.
    pub uuid: Option<&'a str>,
    /// The node has the resource file, which is written only for a blank disk or one of the mirror's.
    pub is_defined: bool,
}

impl Evidence<'_> {
    /// An error says why it must not be used. A disk is blank only if [`pieces`] are all zero, too.
    pub fn judge(&self) -> Result<Contents, String> {
        let is_ours = |signature: &Signature| self.uuid == Some(&signature.uuid);
        let has_our_file_system = self.signatures.iter().any(is_ours);
        let mut others = self.signatures.iter().filter(|s| s.kind != "drbd" && !is_ours(s));
        if let Some(other) = others.next() {
            return Err(foreign(&format!("a signature of type {}", other.kind)));
        }
        let Some(metadata) = self.metadata else {
            if self.signatures.is_empty() {
                return Ok(Contents::Blank);
            }
            let why =
                "it may hold current data, but has no DRBD metadata at its end; if you have resized it, see drbdadm(8)";
            return Err(why.to_owned());
        };
        let contents = metadata.contents();
        if has_our_file_system || (self.is_defined && contents != Contents::Complete) {
            Ok(contents)
        } else {
            Err(foreign("DRBD metadata of another resource"))
        }
    }
}

pub fn foreign(what: &str) -> String {
    format!("it holds {what}; use another disk, or if nothing on it is needed, erase it with blkdiscard -f -z")
}

pub fn superblock_offset(disk_bytes: u64) -> u64 {
    (disk_bytes / SUPERBLOCK).saturating_sub(1) * SUPERBLOCK
}

/// What remains beside DRBD's superblock, activity log and bitmap.
pub fn usable_bytes(disk_bytes: u64) -> u64 {
    let metadata = disk_bytes.div_ceil(128 * MIB) * 4096 + 72 * SECTOR;
    (disk_bytes / SUPERBLOCK * SUPERBLOCK).saturating_sub(metadata)
}

/// The offsets of the pieces of one MiB that are read to confirm that a disk is blank. They include both ends.
pub fn pieces(disk_bytes: u64) -> impl Iterator<Item = u64> {
    let last = (disk_bytes / SUPERBLOCK * SUPERBLOCK).saturating_sub(MIB);
    let step = last.div_ceil(MIB).div_ceil(SCANNED_PIECES).max(1) * MIB;
    (0..last.div_ceil(step)).map(move |i| i * step).chain([last])
}
