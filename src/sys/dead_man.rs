//! A timer with which the kernel kills this process. It works even if the process has been stopped by a signal.

use nix::sys::signal::{SigEvent, SigevNotify, Signal};
use nix::sys::timer::{Expiration, Timer, TimerSetTimeFlags};
use nix::time::ClockId;
use std::io;
use std::time::Duration;

/// Child processes do not inherit the timer, and dropping it cancels it.
#[derive(Debug)]
pub struct DeadMan(Timer);

impl DeadMan {
    pub fn new() -> io::Result<Self> {
        let kill = SigEvent::new(SigevNotify::SigevSignal {
            signal: Signal::SIGKILL,
            si_value: 0,
        });
        Ok(Self(Timer::new(ClockId::CLOCK_MONOTONIC, kill)?))
    }

    /// Replaces the previous deadline.
    pub fn kill_after(&mut self, time: Duration) -> io::Result<()> {
        Ok(self
            .0
            .set(Expiration::OneShot(time.into()), TimerSetTimeFlags::empty())?)
    }
}
