//! Starting heartbeat's own processes, and setting their titles, priorities and environment.

mod memory;
mod pid;
mod privileges;

pub use memory::{end_when_panicking, forget_idle, give_memory_back, lock_memory, use_one_heap};
pub use pid::{interrupt, is_alive, pidfd, reap_all_but, signal, signal_through, wait_gone};
pub use privileges::{drop_privileges, groups_of, is_root, keep_only_raw_packets, user_and_group};

use nix::errno::Errno;
use nix::unistd::Uid;
use std::ffi::OsStr;
use std::io;
use std::os::fd::{AsRawFd, BorrowedFd, FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};

/// Inherited descriptors are numbered consecutively from this value.
const FIRST_FD: RawFd = 3;
/// Descriptors are first duplicated to this range, so that none is overwritten before it has been copied.
const PARKING: RawFd = 256;

const OWN: &str = "/proc/self/exe";

fn command(
    program: &Path,
    title: &str,
    env: &[(&str, String)],
    fds: &[BorrowedFd<'_>],
    new_session: bool,
    priority: Option<u8>,
) -> Command {
    let mut command = Command::new(program);
    command.arg0(title);
    for (name, value) in env {
        command.env(name, value);
    }
    let fds: Vec<RawFd> = fds.iter().map(|f| f.as_raw_fd()).collect();
    // SAFETY: between fork and exec only async-signal-safe calls are made: fcntl, dup2, setsid, sched_setscheduler.
    unsafe {
        command.pre_exec(move || {
            for (i, fd) in fds.iter().enumerate() {
                if libc::fcntl(*fd, libc::F_DUPFD_CLOEXEC, PARKING + i as RawFd) != PARKING + i as RawFd {
                    return Err(io::Error::last_os_error());
                }
            }
            for i in 0..fds.len() as RawFd {
                if libc::dup2(PARKING + i, FIRST_FD + i) < 0 {
                    return Err(io::Error::last_os_error());
                }
            }
            if new_session {
                libc::setsid();
            }
            if let Some(priority) = priority {
                // On failure, the child tries again after exec and logs the error.
                let _ = realtime(priority);
            }
            Ok(())
        });
    }
    command
}

/// Starts another instance of this executable. `title` is the name that `ps` shows.
pub fn spawn_own(title: &str, env: &[(&str, String)], fds: &[BorrowedFd<'_>], new_session: bool) -> io::Result<Child> {
    spawn_urgent(title, env, fds, new_session, None)
}

/// Like `spawn_own`, but sets the real-time priority before exec. On a busy machine, loading the program at normal
/// priority would take many times longer.
pub fn spawn_urgent(
    title: &str,
    env: &[(&str, String)],
    fds: &[BorrowedFd<'_>],
    new_session: bool,
    priority: Option<u8>,
) -> io::Result<Child> {
    spawn_program(OWN.as_ref(), title, env, fds, new_session, priority)
}

/// Like `spawn_urgent`, for another executable.
pub fn spawn_program(
    program: &Path,
    title: &str,
    env: &[(&str, String)],
    fds: &[BorrowedFd<'_>],
    new_session: bool,
    priority: Option<u8>,
) -> io::Result<Child> {
    let mut command = command(program, title, env, fds, new_session, priority);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    if new_session {
        command.current_dir("/");
    }
    command.spawn()
}

/// Starts another instance of this executable in a new session, with the same command line, working directory and
/// standard streams.
pub fn spawn_again(env: &[(&str, String)], fds: &[BorrowedFd<'_>]) -> io::Result<Child> {
    let mut args = std::env::args_os();
    let mut command = command(OWN.as_ref(), "", env, fds, true, None);
    command.arg0(args.next().unwrap_or_default()).args(args).spawn()
}

/// Replaces this process with another instance of this executable. Returns only on failure.
pub fn become_own(title: &str, env: &[(&str, String)], fds: &[BorrowedFd<'_>]) -> io::Error {
    command(OWN.as_ref(), title, env, fds, false, None).exec()
}

/// Replaces this process with another executable. Returns only on failure.
pub fn become_program(program: &Path, title: &str, env: &[(&str, String)]) -> io::Error {
    command(program, title, env, &[], false, None).exec()
}

/// Runs this executable again as a detached process, with `args` and with the environment variable `mark` set.
pub fn in_background(args: impl IntoIterator<Item = std::ffi::OsString>, mark: &str) -> io::Result<()> {
    let mut command = command(OWN.as_ref(), "", &[(mark, "1".to_owned())], &[], true, None);
    command.arg0(std::env::args_os().next().unwrap_or_default()).args(args);
    let nothing = Stdio::null;
    command
        .stdin(nothing())
        .stdout(nothing())
        .stderr(nothing())
        .spawn()
        .map(drop)
}

/// Takes ownership of the descriptors passed by `spawn_own`, and marks them close-on-exec. Must be called only once,
/// before any other descriptor is opened.
pub fn inherited(count: usize) -> io::Result<Vec<OwnedFd>> {
    (0..count as RawFd)
        .map(|i| {
            let raw = FIRST_FD + i;
            // SAFETY: the call takes only integers, and fails if the descriptor is not open.
            if unsafe { libc::fcntl(raw, libc::F_SETFD, libc::FD_CLOEXEC) } < 0 {
                return Err(io::Error::last_os_error());
            }
            // SAFETY: `fcntl` has just confirmed that the descriptor is open. It has no other owner, because this
            // function runs once, before any other descriptor is opened.
            Ok(unsafe { OwnedFd::from_raw_fd(raw) })
        })
        .collect()
}

/// Sets a real-time priority (SCHED_RR) that children do not inherit. May be called between fork and exec.
pub fn realtime(priority: u8) -> io::Result<()> {
    schedule(libc::SCHED_RR | libc::SCHED_RESET_ON_FORK, i32::from(priority))
}

/// Sets this thread's scheduling policy. May be called between fork and exec. This uses the raw system call, because
/// musl's wrapper always fails and its `sched_param` has extra fields. The kernel's structure is a single integer.
pub(super) fn schedule(policy: libc::c_int, priority: libc::c_int) -> io::Result<()> {
    // SAFETY: the kernel reads one integer from the pointer, which outlives the call. PID 0 means this thread.
    if unsafe { libc::syscall(libc::SYS_sched_setscheduler, 0, policy, &raw const priority) } < 0 {
        return Err(io::Error::last_os_error());
    }
    Ok(())
}

/// Requests SIGTERM when the thread that started this process exits. Changing the user cancels the request.
pub fn end_with_parent() -> io::Result<()> {
    Ok(nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM)?)
}

/// Sets the name, of up to 15 characters, that `ps -C`, `pkill` and `killall` match. Must be called by the main thread.
pub fn set_name(name: &str) {
    if let Ok(name) = std::ffi::CString::new(name) {
        let _ = nix::sys::prctl::set_name(&name);
    }
}

/// Starts a thread and, if permitted, gives it a real-time priority. Threads do not inherit the caller's priority.
pub fn urgent_thread(
    name: &str,
    stack: usize,
    priority: Option<u8>,
    work: impl FnOnce() + Send + 'static,
) -> io::Result<()> {
    use std::os::unix::thread::JoinHandleExt;
    let thread = std::thread::Builder::new()
        .name(name.to_owned())
        .stack_size(stack)
        .spawn(work)?;
    if let Some(priority) = priority {
        // SAFETY: all zeros is a valid `sched_param`, and the thread has not been joined or detached.
        unsafe {
            let mut parameters: libc::sched_param = std::mem::zeroed();
            parameters.sched_priority = priority.into();
            libc::pthread_setschedparam(thread.as_pthread_t() as libc::pthread_t, libc::SCHED_RR, &parameters);
        }
    }
    Ok(())
}

/// Restores normal scheduling, for threads that need no priority.
pub fn normal_priority() {
    let _ = schedule(libc::SCHED_OTHER, 0);
}

/// Sets the umask to 022, so that new files are not writable by other users.
pub fn usual_umask() {
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o022));
}

/// Returns the system-wide thread ID. For the main thread, this is the PID.
pub fn thread_id() -> i32 {
    nix::unistd::gettid().as_raw()
}

/// Returns the reason why heartbeat cannot run on this kernel or in this container, if there is one.
pub fn kernel_fault() -> Option<String> {
    let e = pidfd(std::process::id()).err()?;
    Some(format!(
        "cannot monitor child processes (pidfd_open: {e}), so no scripts can be run; heartbeat requires Linux 5.3 or \
         later, and a container must allow this system call"
    ))
}

/// Removes an environment variable. Must be called before any thread is started.
pub fn unset_env(name: impl AsRef<OsStr>) {
    // SAFETY: this is called at the start of `main`, when there are no other threads.
    unsafe { std::env::remove_var(name) };
}

/// Clears the environment of a setuid or setgid program, so that the invoking user cannot redirect its privileged file
/// access. Only variables that affect output formatting are kept. Must be called at the start of `main`.
pub fn distrust_environment() {
    const HARMLESS: [&str; 5] = ["COLUMNS", "LINES", "NO_COLOR", "TERM", "TZ"];
    let lent = Uid::current() != Uid::effective() || nix::unistd::getgid() != nix::unistd::getegid();
    if !lent {
        return;
    }
    for (name, _) in std::env::vars_os() {
        if !HARMLESS.iter().any(|h| name == *h) {
            unset_env(name);
        }
    }
}

/// Returns the symbolic name and description of an errno value.
pub fn error_words(number: i32) -> Option<(String, String)> {
    let name = Some(Errno::from_raw(number)).filter(|e| *e != Errno::UnknownErrno)?;
    let text = io::Error::from_raw_os_error(number).to_string();
    Some((format!("{name:?}"), text.split(" (os error").next()?.to_owned()))
}
