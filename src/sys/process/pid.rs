//! Other processes, by pid: checking that they exist, signalling them and waiting for them to exit.

use ha_base::time::Instant;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::time::Duration;

/// Whether a process with this PID exists.
pub fn is_alive(pid: u32) -> bool {
    match i32::try_from(pid) {
        Ok(pid) if pid > 0 => !matches!(kill(Pid::from_raw(pid), None), Err(Errno::ESRCH)),
        _ => false,
    }
}

/// Sends SIGHUP to a process if `reload` is set, and SIGTERM otherwise.
pub fn signal(pid: u32, reload: bool) -> io::Result<()> {
    let signal = if reload { Signal::SIGHUP } else { Signal::SIGTERM };
    Ok(kill(Pid::from_raw(pid as i32), signal)?)
}

pub fn interrupt(pid: u32) -> io::Result<()> {
    Ok(kill(Pid::from_raw(pid as i32), Signal::SIGINT)?)
}

/// Returns a descriptor that becomes readable when the process exits.
pub fn pidfd(pid: u32) -> io::Result<OwnedFd> {
    // SAFETY: the call takes only integers. It returns a negative value or a new descriptor with no other owner.
    let raw = unsafe { libc::syscall(libc::SYS_pidfd_open, pid as libc::pid_t, 0) };
    if raw < 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: as above.
    Ok(unsafe { OwnedFd::from_raw_fd(raw as RawFd) })
}

/// Signals the process that a [`pidfd`] refers to. This is safe against PID reuse.
pub fn signal_through(process: &OwnedFd, signal: u8) -> io::Result<()> {
    let none = std::ptr::null::<libc::siginfo_t>();
    // SAFETY: the descriptor is open, and the siginfo pointer may be null.
    let answer = unsafe {
        libc::syscall(
            libc::SYS_pidfd_send_signal,
            process.as_raw_fd(),
            i32::from(signal),
            none,
            0,
        )
    };
    if answer < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

/// Waits for the process to exit. Returns false on timeout.
pub fn wait_gone(pid: u32, limit: Duration) -> bool {
    use std::os::fd::AsFd;
    let deadline = crate::now() + limit;
    let fd = match pidfd(pid) {
        Ok(fd) => fd,
        Err(e) if e.raw_os_error() == Some(libc::ESRCH) => return true,
        Err(_) => return poll_until_gone(pid, deadline),
    };
    while crate::now() < deadline {
        match crate::poll::wait(&[crate::poll::Want::read(fd.as_fd())], deadline) {
            Ok(ready) if ready[0].read => return true,
            _ => {}
        }
    }
    false
}

/// The fallback for kernels without pidfd support.
fn poll_until_gone(pid: u32, deadline: Instant) -> bool {
    while is_alive(pid) {
        if crate::now() >= deadline {
            return false;
        }
        std::thread::sleep(Duration::from_millis(50));
    }
    true
}

/// Reaps the children that have exited, and stops when it finds `child`, whose owner wants its status. The first process
/// of a container inherits every orphan.
pub fn reap_all_but(child: &std::process::Child) {
    use nix::sys::wait::{Id, WaitPidFlag, waitid, waitpid};
    let peek = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
    while let Some(pid) = waitid(Id::All, peek).ok().and_then(|status| status.pid())
        && pid.as_raw().unsigned_abs() != child.id()
    {
        let _ = waitpid(pid, None);
    }
}
