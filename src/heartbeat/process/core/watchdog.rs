//! The core's descriptor of the watchdog, with which it feeds, stops and starts the device.

use crate::process::watchdog::{DISARM, FEED, IN_LAB};
use ha_sys::{files, watchdog};
use std::io;
use std::os::fd::{AsFd, OwnedFd};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Timer {
    /// An earlier core may have stopped it.
    #[default]
    Unknown,
    Running,
    Stopped,
    /// The driver has refused to stop it, so it is only fed.
    Unstoppable,
}

#[derive(Debug, Default)]
pub(super) struct Feeder {
    device: Option<OwnedFd>,
    timer: Timer,
    is_failing: bool,
}

/// hb_lab's FIFO takes a letter instead of the ioctl.
fn set_running(device: &OwnedFd, is_running: bool) -> io::Result<()> {
    if std::env::var_os(IN_LAB).is_some_and(|path| files::path_of(device.as_fd()) == path) {
        return watchdog::write(device.as_fd(), if is_running { b'E' } else { b'D' });
    }
    watchdog::set_running(device.as_fd(), is_running)
}

impl Feeder {
    /// Each feed revokes the permission to close the device, so the process that feeds it must disarm it last.
    pub fn replace(&mut self, device: Option<OwnedFd>) {
        self.timer = Timer::Unknown;
        if let Some(old) = std::mem::replace(&mut self.device, device)
            && let Err(e) = watchdog::write(old.as_fd(), DISARM)
        {
            log::debug!("core: the watchdog cannot be disarmed: {e}");
        }
    }

    pub fn is_stopped(&self) -> bool {
        self.timer == Timer::Stopped
    }

    pub fn stop(&mut self) {
        if let Some(device) = &self.device
            && matches!(self.timer, Timer::Unknown | Timer::Running)
        {
            self.timer = match set_running(device, false) {
                Ok(()) => Timer::Stopped,
                Err(_) => Timer::Unstoppable,
            };
        }
    }

    /// This may feed the device.
    pub fn start(&mut self) -> io::Result<()> {
        let Some(device) = &self.device else { return Ok(()) };
        match self.timer {
            Timer::Running | Timer::Unstoppable => return Ok(()),
            Timer::Stopped => set_running(device, true)?,
            // A driver that lacks the command has not been stopped either.
            Timer::Unknown => drop(set_running(device, true)),
        }
        self.timer = Timer::Running;
        Ok(())
    }

    pub fn feed(&mut self) {
        let Some(device) = &self.device else { return };
        let result = watchdog::write(device.as_fd(), FEED);
        // Log once. The next heartbeat tries again.
        if let Err(e) = &result
            && !self.is_failing
        {
            log::error!("the watchdog cannot be fed ({e}); it may reset this machine");
        }
        self.is_failing = result.is_err();
    }
}
