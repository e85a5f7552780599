//! Clocks and time formatting. This is the only module that reads the real time.

use ha_base::time::{Duration, Instant, Now, Wall};
use nix::time::{ClockId, clock_gettime};
use std::sync::atomic::{AtomicI64, Ordering};

/// The time since the boot in milliseconds. It keeps running during suspend, and NTP cannot change its rate.
pub fn now() -> Instant {
    Instant::from_millis(since_boot().as_millis() as u64)
}

/// Converts a recent reading of CLOCK_BOOTTIME, whose rate NTP changes by up to 10 %, to the clock of [`now`].
pub fn from_boot_time(at: Instant) -> Instant {
    let offset = (since_boot().as_nanos() as i64 - nanos(ClockId::CLOCK_BOOTTIME)) / 1_000_000;
    Instant::from_millis(at.as_millis().saturating_add_signed(offset))
}

/// Returns the time until [`now`] reaches `moment`, with nanosecond precision.
pub(super) fn until(moment: Instant) -> Duration {
    Duration::from_millis(moment.as_millis()).saturating_sub(since_boot())
}

/// CLOCK_MONOTONIC_RAW plus the time in suspend, which the other two clocks differ by.
pub(super) fn since_boot() -> Duration {
    static SUSPENDED: AtomicI64 = AtomicI64::new(i64::MIN);
    // A delay between the two readings makes the difference too small, so the largest one is the best.
    let at_least = nanos(ClockId::CLOCK_BOOTTIME) - nanos(ClockId::CLOCK_MONOTONIC);
    let suspended = SUSPENDED.fetch_max(at_least, Ordering::Relaxed).max(at_least);
    Duration::from_nanos(
        (nanos(ClockId::CLOCK_MONOTONIC_RAW) + suspended)
            .try_into()
            .unwrap_or(0),
    )
}

/// The clock of systemd's timestamps.
pub fn monotonic() -> Duration {
    Duration::from_nanos(nanos(ClockId::CLOCK_MONOTONIC) as u64)
}

fn nanos(clock: ClockId) -> i64 {
    let time = clock_gettime(clock).expect("these clocks have been available since Linux 2.6.39");
    Duration::from(time).as_nanos() as i64
}

/// Seconds since 1970.
pub fn wall() -> Wall {
    let t = clock_gettime(ClockId::CLOCK_REALTIME).expect("CLOCK_REALTIME is always available");
    Wall(u64::try_from(t.tv_sec()).unwrap_or(0))
}

/// Milliseconds since 1970.
pub fn wall_millis() -> u64 {
    let t = clock_gettime(ClockId::CLOCK_REALTIME).expect("CLOCK_REALTIME is always available");
    u64::try_from(t.tv_sec()).unwrap_or(0) * 1000 + t.tv_nsec() as u64 / 1_000_000
}

pub fn clock() -> Now {
    Now {
        mono: now(),
        wall: wall(),
    }
}

/// Formats the local time for log lines, as in `Nov 21 08:18:36`.
pub fn local_time(seconds: u64) -> String {
    let (tm, month) = broken_down(seconds);
    format!(
        "{month} {:02} {:02}:{:02}:{:02}",
        tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec
    )
}

/// Formats the local time like `ctime`, as in `Sat Nov 21 08:10:36 2026`.
pub fn local_date(seconds: u64) -> String {
    const DAYS: [&str; 7] = ["Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"];
    let (tm, month) = broken_down(seconds);
    let day = DAYS[usize::try_from(tm.tm_wday).unwrap_or(0) % 7];
    format!(
        "{day} {month} {:>2} {:02}:{:02}:{:02} {}",
        tm.tm_mday,
        tm.tm_hour,
        tm.tm_min,
        tm.tm_sec,
        tm.tm_year.saturating_add(1900)
    )
}

/// Formats the local time with strftime(3). The result is empty if it would be longer than 255 bytes.
pub fn formatted(format: &str, seconds: u64) -> String {
    let (format, tm) = (
        std::ffi::CString::new(format).unwrap_or_default(),
        broken_down(seconds).0,
    );
    let mut text = [0u8; 256];
    // SAFETY: the buffer has the given length, the format is NUL-terminated, and all pointers outlive the call.
    let length = unsafe { libc::strftime(text.as_mut_ptr().cast(), text.len(), format.as_ptr(), &raw const tm) };
    String::from_utf8_lossy(&text[..length]).into_owned()
}

/// Formats the local UTC offset, as in `+0100`.
pub fn zone(seconds: u64) -> String {
    let minutes = broken_down(seconds).0.tm_gmtoff / 60;
    let sign = if minutes < 0 { '-' } else { '+' };
    format!("{sign}{:02}{:02}", minutes.abs() / 60, minutes.abs() % 60)
}

/// Converts a local `time` (hour, minute, second) to seconds since 1970. The day is `date` (year, month, day) if given,
/// and otherwise the day that contains `on`. Returns `None` if the time does not exist.
pub fn local_seconds(on: u64, date: Option<[u16; 3]>, time: [u16; 3]) -> Option<u64> {
    let (mut tm, _) = broken_down(on);
    if let Some([year, month, day]) = date.map(|date| date.map(i32::from)) {
        (tm.tm_year, tm.tm_mon, tm.tm_mday) = (year - 1900, month - 1, day);
    }
    [tm.tm_hour, tm.tm_min, tm.tm_sec] = time.map(i32::from);
    tm.tm_isdst = -1;
    let fields = |tm: &libc::tm| [tm.tm_mon, tm.tm_mday, tm.tm_hour, tm.tm_min];
    let asked = fields(&tm);
    // SAFETY: `tm` is initialized and outlives the call.
    let seconds = unsafe { libc::mktime(&mut tm) };
    u64::try_from(seconds).ok().filter(|_| fields(&tm) == asked)
}

/// Returns the broken-down local time and the month name.
fn broken_down(seconds: u64) -> (libc::tm, &'static str) {
    const MONTHS: [&str; 12] = [
        "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec",
    ];
    // Infer the type instead of naming it, because `time_t` is due to change in musl.
    let time = seconds.try_into().unwrap_or(0);
    // SAFETY: all zeros is a valid `tm`, and both pointers outlive the call.
    let tm = unsafe {
        let mut tm: libc::tm = std::mem::zeroed();
        libc::localtime_r(&time, &mut tm);
        tm
    };
    let month = MONTHS[usize::try_from(tm.tm_mon).unwrap_or(0) % 12];
    (tm, month)
}
