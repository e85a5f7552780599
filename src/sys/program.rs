//! Client programs. They outlive the master that started them, so they may not be children of the current master.

use super::child::{as_at_boot, is_shortage};
use ha_base::time::{Duration, Instant};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::{AccessFlags, Gid, Pid, Uid, User, access, getgrouplist, setgid, setgroups, setuid};
use std::ffi::CString;
use std::fs;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Child, Command};

/// Clock ticks per second in /proc (USER_HZ), on all Linux architectures.
const TICKS: u64 = 100;

/// The retry timeout and interval for inspecting a process that another master started.
const PATIENCE: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(20);

/// How a program terminated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum End {
    Code(i32),
    Signal(i32),
    /// The exit status is unavailable, because the program was the child of a previous master.
    Skipped,
}

/// A process group leader. Dropping this value does not kill the process.
#[derive(Debug)]
pub struct Program {
    pid: u32,
    pidfd: OwnedFd,
    /// `None` if another master started the process.
    child: Option<Child>,
}

impl Program {
    /// Wraps a child that this process has just started.
    pub fn own(mut child: Child) -> io::Result<Self> {
        match super::process::pidfd(child.id()) {
            Ok(pidfd) => Ok(Self {
                pid: child.id(),
                pidfd,
                child: Some(child),
            }),
            Err(e) => {
                // Without a pidfd, the child's exit would go unnoticed, so kill it.
                let _ = child.kill();
                let _ = child.wait();
                Err(e)
            }
        }
    }

    /// Adopts a process that another master started. Returns `None` if it has exited. The start time guards against PID
    /// reuse.
    pub fn adopt(pid: u32, started: u64) -> Option<Self> {
        // Open the pidfd first. The data read afterwards then describes that process, unless it has exited.
        let pidfd = patiently(|| super::process::pidfd(pid)).ok()?;
        let program = Self {
            pid,
            pidfd,
            child: None,
        };
        (started_at(pid) == Some(started) && !program.is_over()).then_some(program)
    }

    /// Adopts the process that had this PID at time `at`. Returns `None` if it has exited, even if the PID has been
    /// reused.
    pub fn adopt_from(pid: u32, at: Instant) -> Option<Self> {
        let started = started_at(pid)?;
        let began = Duration::from_millis(started.saturating_mul(1000) / TICKS);
        let program = Self::adopt(pid, started)?;
        (Instant::from_millis(0) + began <= at).then_some(program)
    }

    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// A file descriptor that becomes readable when the process exits.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.pidfd.as_fd()
    }

    fn is_over(&self) -> bool {
        let ready = super::poll::wait(&[super::poll::Want::read(self.fd())], super::now());
        ready.is_ok_and(|r| r[0].read)
    }

    /// Returns how the process terminated, or `None` if it is still running. `with_group` first kills the rest of its
    /// group.
    pub fn ended(&mut self, with_group: bool) -> Option<End> {
        if !self.is_over() {
            return None;
        }
        if with_group && self.child.is_some() {
            // The process is a zombie until it is reaped below, so its ID is still valid.
            let _ = killpg(self.group(), Signal::SIGKILL);
        }
        let Some(child) = &mut self.child else {
            return Some(End::Skipped);
        };
        Some(match child.wait() {
            Ok(status) => match status.code() {
                Some(code) => End::Code(code),
                None => End::Signal(status.signal().unwrap_or(0)),
            },
            Err(_) => End::Skipped,
        })
    }

    pub fn terminate(&self) {
        self.signal(Signal::SIGTERM);
    }

    pub fn kill(&self) {
        self.signal(Signal::SIGKILL);
    }

    fn group(&self) -> Pid {
        Pid::from_raw(self.pid as i32)
    }

    fn signal(&self, signal: Signal) {
        // An adopted process that has exited may have been reaped, and its PID reused.
        if self.child.is_some() || !self.is_over() {
            let _ = killpg(self.group(), signal);
        }
    }
}

/// Retries briefly while the machine is out of memory or descriptors. Treating such a failure as an exit would start a
/// second copy of the program.
fn patiently<T>(check: impl Fn() -> io::Result<T>) -> io::Result<T> {
    let until = super::now() + PATIENCE;
    loop {
        match check() {
            Err(e) if is_shortage(&e) && super::now() < until => std::thread::sleep(PAUSE),
            other => return other,
        }
    }
}

/// Returns the start time of a process, in ticks since boot. Together with the PID, it identifies the process uniquely.
pub fn started_at(pid: u32) -> Option<u64> {
    let stat = patiently(|| fs::read_to_string(format!("/proc/{pid}/stat"))).ok()?;
    // The parenthesized program name may contain spaces and parentheses. Field 22 is the 20th field after it.
    stat.rsplit_once(')')?.1.split_ascii_whitespace().nth(19)?.parse().ok()
}

/// Returns the kernel's boot ID, or an empty string if it is unavailable.
pub fn boot() -> String {
    fs::read_to_string("/proc/sys/kernel/random/boot_id").map_or_else(|_| String::new(), |t| t.trim().to_owned())
}

/// Switches to `user` and its groups, then executes the shell command `command`, which runs `program`. If `user` has
/// the form `USER:GROUP`, only that group is used. Returns only on failure, with the reason. Call this in a separate
/// process, because user lookups may block.
pub fn become_program(user: &str, program: &Path, command: &str, env: &[(String, String)]) -> String {
    if let Err(why) = become_user(user) {
        return why;
    }
    if let Err(e) = access(program, AccessFlags::X_OK) {
        return format!("{}: user {user} cannot run it: {e}", program.display());
    }
    let mut shell = Command::new("/bin/sh");
    shell.arg("-c").arg(format!("exec {command}"));
    shell.env_clear().envs(env.iter().map(|(n, v)| (n, v))).current_dir("/");
    as_at_boot();
    format!("/bin/sh: {}", shell.exec())
}

/// Switches to `USER` and its groups, or to `USER:GROUP`.
pub fn become_user(account: &str) -> Result<(), String> {
    let (name, group) = account.split_once(':').map_or((account, None), |(u, g)| (u, Some(g)));
    let user = match User::from_name(name) {
        Ok(Some(user)) => user,
        Ok(None) => return Err(format!("user {name} does not exist")),
        Err(e) => return Err(format!("cannot look up user {name}: {e}")),
    };
    let find = |name| super::files::group(name).ok_or_else(|| format!("group {name} does not exist"));
    let group = group.map(find).transpose()?.map(|(id, _)| Gid::from_raw(id));
    let changed = (|| -> io::Result<()> {
        match group {
            Some(only) => setgroups(&[only])?,
            None => setgroups(&getgrouplist(&CString::new(name)?, user.gid)?)?,
        }
        setgid(group.unwrap_or(user.gid))?;
        setuid(user.uid)?;
        Ok(())
    })();
    match changed {
        // Some containers forbid these calls. That is harmless if the user is already correct.
        Err(_) if user.uid == Uid::effective() => Ok(()),
        Err(e) => Err(format!("cannot become user {name}: {e}")),
        Ok(()) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_is_identified_by_pid_and_start_time() {
        let child = Command::new("/bin/sleep").arg("60").spawn().unwrap();
        let pid = child.id();
        let mut own = Program::own(child).unwrap();
        let started = started_at(pid).unwrap();
        assert!(
            Program::adopt(pid, started + 1).is_none(),
            "another process of that number"
        );
        let mut adopted = Program::adopt(pid, started).unwrap();
        assert_eq!((own.ended(false), adopted.ended(false)), (None, None));
        // The child is not a process group leader here, so kill it directly.
        own.child.as_mut().unwrap().kill().unwrap();
        assert!(super::super::process::wait_gone(pid, Duration::from_secs(30)));
        assert_eq!(adopted.ended(false), Some(End::Skipped));
        assert_eq!(own.ended(false), Some(End::Signal(9)));
        assert!(Program::adopt(pid, started).is_none(), "it is gone");
    }
}
