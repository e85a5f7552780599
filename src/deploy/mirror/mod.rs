//! The DRBD resource that `hb_setup --disk` creates, which is called a mirror here.
//!
//! One rule protects the data: **DRBD has a data generation only when the copy is complete.** The file system is made and
//! filled on the backing device, and the only forced promotion comes after that. Until then, nothing can mount the mirror
//! and the work may be redone. From then on, nothing is formatted, copied or forced. Each disk records on which side of
//! that point it is, so a repetition does not depend on the order of the hosts, or on which of them has been replaced.
//! The original files are moved aside only after that point too.
//!
//! * [`facts`]: what the agents report and are told; [`definition`]: the resource file;
//! * [`contents`]: what a disk holds; [`copying`]: what a copy would lose; [`plan`]: what is done, or why nothing is.

pub mod contents;
pub mod copying;
pub mod definition;
pub mod facts;
pub mod plan;
#[cfg(test)]
mod tests;

pub const MIB: u64 = 1 << 20;

pub fn size(bytes: u64) -> String {
    if bytes < 10_240 * MIB {
        format!("{} MiB", bytes.div_ceil(MIB))
    } else {
        format!("{} GiB", bytes.div_ceil(1024 * MIB))
    }
}
