//! Waiting for a condition, and the failure that a test reports when the wait expires.
//!
//! A test that fails only with [`MARKER`] may have run on a slow machine, so `tests/run` retries it once. Any other panic
//! is a violation and is never retried. If a time limit is itself the guarantee under test, assert it instead.

#![allow(dead_code, reason = "each test program uses a part of this module")]

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The beginning of the panic message of a timeout.
pub const MARKER: &str = "TIMED OUT: ";

const SHORTEST_PAUSE: Duration = Duration::from_millis(5);
pub const LONGEST_PAUSE: Duration = Duration::from_millis(200);

/// Calls `probe` until it returns a value. Returns `None` if `bound` expires first.
pub fn poll<T>(bound: Duration, longest_pause: Duration, mut probe: impl FnMut() -> Option<T>) -> Option<T> {
    let begun = Instant::now();
    loop {
        // The clock is read first, so that a stall during the probe is followed by another probe.
        let elapsed = begun.elapsed();
        let found = probe();
        if found.is_some() || elapsed >= bound {
            return found;
        }
        // The pause grows with the wait, which keeps both the relative error and the CPU cost low.
        std::thread::sleep((begun.elapsed() / 8).max(SHORTEST_PAUSE).min(longest_pause));
    }
}

/// Whether the condition becomes true within `bound`.
pub fn holds_within(bound: Duration, mut holds: impl FnMut() -> bool) -> bool {
    poll(bound, LONGEST_PAUSE, || holds().then_some(())).is_some()
}

/// Fails the test with a timeout. Tests with several nodes use [`expired`].
#[track_caller]
pub fn timed_out(what: &str, bound: Duration, details: &str) -> ! {
    assert!(
        !reports_a_crash(details),
        "VIOLATION: a program crashed\nfound after waiting {bound:?} for: {what}\n{details}"
    );
    panic!("{MARKER}{what}: not within {bound:?}\n{details}");
}

/// Whether the logs show a stack overflow, or a death from SIGILL, SIGABRT, SIGBUS or SIGSEGV. No test sends those.
/// `tests/run` itself detects panics.
pub fn reports_a_crash(logs: &str) -> bool {
    let is_fatal = |rest: &str| {
        let number = rest
            .trim_start_matches([':', ' '])
            .split(|c: char| !c.is_ascii_digit())
            .next();
        matches!(number, Some("4" | "6" | "7" | "11"))
    };
    logs.contains("has overflowed its stack") || logs.split("signal").skip(1).any(is_fatal)
}

/// Turns a timeout in `test` into a violation. Use it where the check for lost writes comes after the waits.
#[track_caller]
pub fn without_retry(test: impl FnOnce()) {
    let ended = std::panic::catch_unwind(std::panic::AssertUnwindSafe(test));
    assert!(ended.is_ok(), "the test failed, and a retry could hide a lost write");
}

/// Fails the test after an expired wait. This is a timeout only if no violation was observed.
#[track_caller]
pub fn expired(what: &str, bound: Duration, violations: &[String], details: &str) -> ! {
    assert!(
        violations.is_empty(),
        "VIOLATION: {}\nfound after waiting {bound:?} for: {what}\n{details}",
        violations.join("; ")
    );
    timed_out(what, bound, details)
}

/// Polls until the condition holds, or fails the test with a timeout.
#[track_caller]
pub fn until(what: &str, bound: Duration, holds: impl FnMut() -> bool) {
    if !holds_within(bound, holds) {
        timed_out(what, bound, "");
    }
}

/// Runs `test` for each case in its own thread. Unlike `thread::scope`, it adds no panic message of its own, which
/// would turn a timeout into a violation.
pub fn in_parallel<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    let test = &test;
    let results: Vec<_> = std::thread::scope(|scope| {
        let threads: Vec<_> = cases.into_iter().map(|case| scope.spawn(move || test(case))).collect();
        threads.into_iter().map(|thread| thread.join()).collect()
    });
    if let Some(panic) = results.into_iter().find_map(Result::err) {
        std::panic::resume_unwind(panic);
    }
}

/// Sets the flag that stops a test's own threads, even if the test panics.
pub struct SetOnDrop<'a>(pub &'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}
