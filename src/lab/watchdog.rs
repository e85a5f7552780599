//! A node's simulated watchdog: a FIFO that the switch reads. Any byte feeds it, and `V` disarms it. Decimal digits and a
//! newline set the timeout in seconds. `D` stops the timer until an `E` or a `V`.

use ha_base::time::{Duration, Instant};
use ha_sys::fifo;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;

#[derive(Debug)]
pub(super) struct Watchdog {
    fifo: OwnedFd,
    timeout: Duration,
    digits: u64,
    is_stopped: bool,
    pub fires_at: Instant,
}

impl Watchdog {
    pub fn make(path: &Path) -> io::Result<Self> {
        Ok(Self {
            fifo: fifo::make_ours(path, 0o600, None)?,
            // The default of softdog.
            timeout: Duration::from_secs(60),
            digits: 0,
            is_stopped: false,
            fires_at: Instant::NEVER,
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.fifo.as_fd()
    }

    pub fn read(&mut self) {
        let mut bytes = [0; 256];
        while let Ok(length @ 1..) = fifo::read(self.fifo.as_fd(), &mut bytes) {
            for byte in &bytes[..length] {
                match byte {
                    b'0'..=b'9' => self.digits = self.digits.saturating_mul(10).saturating_add((byte - b'0').into()),
                    b'\n' => self.timeout = Duration::from_secs(std::mem::take(&mut self.digits)),
                    b'D' => self.is_stopped = true,
                    b'E' | b'V' => self.is_stopped = false,
                    _ => {}
                }
            }
            self.fires_at = if self.is_stopped || bytes[length - 1] == b'V' {
                Instant::NEVER
            } else {
                ha_sys::now() + self.timeout
            };
        }
    }
}
