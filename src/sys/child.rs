//! Starts a script in a process that inherits nothing from the daemon except its output pipe.
//!
//! Scripts get the environment that they would have at boot: stdin from /dev/null, default signal dispositions, normal
//! scheduling, umask 022 and `/` as the working directory. The daemon's locked memory, sockets and OOM protection must
//! not leak into the services that a script starts.

use nix::errno::Errno;
use nix::fcntl::OFlag;
use nix::sys::signal::{Signal, killpg};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid};
use nix::unistd::{Pid, pipe2};
use std::ffi::CString;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{Command, Stdio};

/// How a process terminated.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    Code(i32),
    Signal(i32),
}

/// Whether the error means that this machine is out of processes, memory or file descriptors. Such an error says
/// nothing about the target of the operation.
pub fn is_shortage(error: &io::Error) -> bool {
    const SHORTAGES: [i32; 5] = [libc::EAGAIN, libc::ENOMEM, libc::ENFILE, libc::EMFILE, libc::ENOBUFS];
    error.raw_os_error().is_some_and(|n| SHORTAGES.contains(&n))
}

/// A child process that has not been reaped yet.
#[derive(Debug)]
pub struct Child {
    process: std::process::Child,
    pidfd: OwnedFd,
}

impl Child {
    pub fn pid(&self) -> u32 {
        self.process.id()
    }

    /// A file descriptor that becomes readable when the process exits.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.pidfd.as_fd()
    }

    /// Whether the process has exited. It is left as a zombie, so that its process group ID cannot be reused yet.
    pub fn has_ended(&self) -> bool {
        let flags = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
        match waitid(Id::PIDFd(self.fd()), flags) {
            Ok(WaitStatus::StillAlive) | Err(Errno::EINTR) => false,
            Ok(_) | Err(_) => true,
        }
    }

    /// Returns the exit status if the process has exited. Fails if another part of this program has already reaped it.
    pub fn reap(&mut self) -> io::Result<Option<Ended>> {
        Ok(self.process.try_wait()?.map(|status| match status.code() {
            Some(code) => Ended::Code(code),
            None => Ended::Signal(status.signal().unwrap_or(0)),
        }))
    }

    /// Sends SIGTERM to the process group.
    pub fn terminate(&self) {
        self.signal(Signal::SIGTERM);
    }

    /// Sends SIGKILL to the process group.
    pub fn kill(&self) {
        self.signal(Signal::SIGKILL);
    }

    fn signal(&self, signal: Signal) {
        // The process has not been reaped, so its ID is still valid. ESRCH is fine: the group is already gone.
        let _ = killpg(Pid::from_raw(self.process.id() as i32), signal);
    }
}

/// Starts `program` in a new session, with only the given environment. Also returns the non-blocking read end of a pipe
/// connected to its stdout and stderr. A text file without `#!` is run by /bin/sh, as in a shell.
pub fn spawn(program: &Path, args: &[String], env: &[(String, String)]) -> io::Result<(Child, OwnedFd)> {
    spawn_with_input(program, args, env, None, None)
}

/// A record of a running script, for this process's successor. The file contains `PID MILLISECONDS` (by
/// CLOCK_BOOTTIME), followed by `text`. The child writes it before exec, and exits instead if its parent has died by then. No
/// script therefore runs without a record.
#[derive(Clone, Debug)]
pub struct Note {
    path: CString,
    text: Vec<u8>,
}

impl Note {
    /// Returns `None` if the path contains a NUL byte.
    pub fn new(path: &Path, text: String) -> Option<Self> {
        Some(Self {
            path: CString::new(path.as_os_str().as_bytes()).ok()?,
            text: text.into_bytes(),
        })
    }

    /// Async-signal-safe. Errors are ignored, because a full disk must not prevent the script from running.
    fn write(&self) {
        let mut now = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the arguments are integers or values that outlive the calls, and the path is NUL-terminated.
        unsafe {
            let flags = libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC | libc::O_CLOEXEC | libc::O_NOFOLLOW;
            let file = libc::open(self.path.as_ptr(), flags, 0o600);
            if file < 0 {
                return;
            }
            libc::clock_gettime(libc::CLOCK_BOOTTIME, &raw mut now);
            let millis = now.tv_sec as u64 * 1000 + now.tv_nsec as u64 / 1_000_000;
            for (number, end) in [(libc::getpid() as u64, b' '), (millis, b'\n')] {
                let mut digits = [0; 21];
                let from = decimal(number, end, &mut digits);
                libc::write(file, digits[from..].as_ptr().cast(), digits.len() - from);
            }
            libc::write(file, self.text.as_ptr().cast(), self.text.len());
            libc::close(file);
        }
    }
}

/// Writes `number` followed by `end` at the end of `out`, and returns the start index.
fn decimal(mut number: u64, end: u8, out: &mut [u8; 21]) -> usize {
    let mut from = out.len() - 1;
    out[from] = end;
    loop {
        from -= 1;
        out[from] = b'0' + (number % 10) as u8;
        number /= 10;
        if number == 0 {
            return from;
        }
    }
}

/// Like `spawn`, but provides `input` on stdin. The input must fit in a pipe, so that writing it cannot block.
pub fn spawn_with_input(
    program: &Path,
    args: &[String],
    env: &[(String, String)],
    input: Option<&[u8]>,
    note: Option<&Note>,
) -> io::Result<(Child, OwnedFd)> {
    spawn_into(program, args, env, input, note, None)
}

/// Like `spawn_with_input`. If `fifo` is given, the output goes through a new FIFO at that path, which a successor
/// process can reopen. The script has the FIFO open for both reading and writing, so it gets no SIGPIPE in the
/// meantime.
pub fn spawn_into(
    program: &Path,
    args: &[String],
    env: &[(String, String)],
    input: Option<&[u8]>,
    note: Option<&Note>,
    fifo: Option<&Path>,
) -> io::Result<(Child, OwnedFd)> {
    let unnamed = || pipe2(OFlag::O_CLOEXEC).map_err(io::Error::from);
    let ends = || match fifo {
        // Fall back to an anonymous pipe. Only a successor would need the name.
        Some(path) => named_pipe(path).or_else(|_| unnamed()),
        None => unnamed(),
    };
    match exec(program, None, args, env, input, note, ends()?) {
        Err(e) if e.raw_os_error() == Some(libc::ENOEXEC) => {
            exec(Path::new("/bin/sh"), Some(program), args, env, input, note, ends()?)
        }
        other => other,
    }
}

fn named_pipe(path: &Path) -> io::Result<(OwnedFd, OwnedFd)> {
    match super::fifo::make(path, 0o600) {
        // This is the second attempt to run the same script.
        Err(e) if e.kind() == io::ErrorKind::AlreadyExists => {}
        other => other?,
    }
    let (ours, _) = super::fifo::open_fifo(path, super::fifo::Access::Read)?;
    let flags = OFlag::O_RDWR | OFlag::O_CLOEXEC | OFlag::O_NOFOLLOW;
    let theirs = nix::fcntl::open(path, flags, nix::sys::stat::Mode::empty())?;
    Ok((ours, theirs))
}

/// Returns the read end of a pipe that contains `input` and has no writer.
fn filled(input: &[u8]) -> io::Result<OwnedFd> {
    let (theirs, ours) = pipe2(OFlag::O_CLOEXEC)?;
    nix::fcntl::fcntl(&ours, nix::fcntl::FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
    match nix::unistd::write(&ours, input) {
        Ok(n) if n == input.len() => Ok(theirs),
        Ok(_) | Err(Errno::EAGAIN) => Err(io::Error::other("its input exceeds the pipe capacity")),
        Err(e) => Err(e.into()),
    }
}

fn exec(
    program: &Path,
    script: Option<&Path>,
    args: &[String],
    env: &[(String, String)],
    input: Option<&[u8]>,
    note: Option<&Note>,
    (ours, theirs): (OwnedFd, OwnedFd),
) -> io::Result<(Child, OwnedFd)> {
    let stdin = match input {
        Some(input) => filled(input)?.into(),
        None => Stdio::null(),
    };
    // Only the read end is non-blocking. A script that writes faster than we read must block rather than fail.
    nix::fcntl::fcntl(&ours, nix::fcntl::FcntlArg::F_SETFL(OFlag::O_NONBLOCK))?;
    let mut command = Command::new(program);
    command
        .args(script)
        .args(args)
        .env_clear()
        .envs(env.iter().map(|(name, value)| (name, value)))
        .current_dir("/")
        .stdin(stdin)
        .stdout(theirs.try_clone()?)
        .stderr(theirs);
    let (note, parent) = (note.cloned(), std::process::id());
    // SAFETY: `prepare` makes only plain system calls. It does not allocate or take any lock that another thread could
    // have held at the time of the fork.
    unsafe { command.pre_exec(move || prepare(note.as_ref(), parent)) };
    let mut process = command.spawn()?;
    match super::process::pidfd(process.id()) {
        Ok(pidfd) => Ok((Child { process, pidfd }, ours)),
        Err(e) => {
            // Without a pidfd, the script's exit would go unnoticed, so kill the script and anything that it has
            // started.
            let _ = killpg(Pid::from_raw(process.id() as i32), Signal::SIGKILL);
            let _ = process.wait();
            match e.raw_os_error() {
                Some(libc::ENOSYS) => Err(io::Error::new(
                    e.kind(),
                    format!("pidfd_open (Linux 5.3 or later): {e}"),
                )),
                _ => Err(e),
            }
        }
    }
}

/// Runs in the child between fork and exec, so it may make only async-signal-safe calls. It fails if `setsid` does,
/// because a signal to the group would then reach the daemon. With a `note`, it also fails if the parent has died.
fn prepare(note: Option<&Note>, parent: u32) -> io::Result<()> {
    // SAFETY: a plain system call.
    if unsafe { libc::setsid() } < 0 {
        return Err(io::Error::last_os_error());
    }
    if let Some(note) = note {
        note.write();
        // SAFETY: a plain system call.
        if unsafe { libc::getppid() } as u32 != parent {
            return Err(io::Error::from_raw_os_error(libc::ECANCELED));
        }
    }
    as_at_boot();
    Ok(())
}

/// Resets signals, priority, OOM score, umask and file descriptors to their boot-time defaults. Async-signal-safe.
pub(super) fn as_at_boot() {
    const HIGHEST_SIGNAL: i32 = 64;
    const SIGSET_BYTES: usize = 8;
    // SAFETY: the arguments are integers, local values that outlive the calls, and NUL-terminated literals. The default
    // disposition installs no handler.
    unsafe {
        // Use the raw system call, because glibc refuses to change signals 32 and 33, which may also be inherited as
        // ignored. On every architecture, an all-zero kernel structure means SIG_DFL with no flags or mask.
        let default = [0u64; 8];
        for n in 1..=HIGHEST_SIGNAL {
            let nothing: *mut u64 = std::ptr::null_mut();
            libc::syscall(libc::SYS_rt_sigaction, n, default.as_ptr(), nothing, SIGSET_BYTES); // fails for KILL, STOP
        }
        let mut none: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut none);
        libc::sigprocmask(libc::SIG_SETMASK, &raw const none, std::ptr::null_mut());

        let _ = super::process::schedule(libc::SCHED_OTHER, 0);
        libc::setpriority(libc::PRIO_PROCESS, 0, 0);
        let score = libc::open(c"/proc/self/oom_score_adj".as_ptr(), libc::O_WRONLY | libc::O_CLOEXEC);
        if score >= 0 {
            libc::write(score, c"0".as_ptr().cast(), 1);
            libc::close(score);
        }
        libc::umask(0o022);
        // Set close-on-exec instead of closing, because std needs its own pipe to report a failed exec.
        libc::syscall(libc::SYS_close_range, 3u32, u32::MAX, libc::CLOSE_RANGE_CLOEXEC);
    }
}
