//! The line by which a DRBD resource file shows that hb_setup has written it. Such a resource is called a mirror.

/// Mirrors have numbers below this.
pub const NUMBERS: u64 = 64;
/// Begins the line that has the mount point and the UUID of the file system.
pub const MARK: &str = "# hb_setup:";

pub fn path(number: u64) -> String {
    format!("/etc/drbd.d/r{number}.res")
}

/// The mount point and the UUID.
pub fn parse(text: &str) -> Option<(&str, &str)> {
    let mut words = text.split_once(MARK)?.1.lines().next()?.split_whitespace();
    words.next().zip(words.next())
}
