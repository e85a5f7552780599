//! Creating and entering the namespaces of lab nodes, and support for their init processes.

use nix::errno::Errno;
use nix::fcntl::{OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::signal::{Signal, kill};
use nix::sys::socket::{MsgFlags, recv, send};
use nix::sys::stat::{Mode, fstat};
use nix::sys::statvfs::{FsFlags, statvfs};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::{Pid, getegid, geteuid};
use std::ffi::OsStr;
use std::fs;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// Takes ownership of a descriptor that a system call has just returned, or returns the call's error.
pub(super) fn owned(result: libc::c_int) -> io::Result<OwnedFd> {
    let fd = Errno::result(result)?;
    // SAFETY: callers pass only newly created descriptors, which are open and have no other owner.
    Ok(unsafe { OwnedFd::from_raw_fd(fd) })
}

/// Reads the clock of [`crate::now`] in microseconds.
pub fn now_micros() -> u64 {
    crate::clock::since_boot().as_micros() as u64
}

/// Enters a new user namespace in which the caller is root. The process must be single-threaded.
pub fn become_root_of_own_namespace() -> io::Result<()> {
    let (uid, gid) = (geteuid(), getegid());
    unshare(CloneFlags::CLONE_NEWUSER)?;
    // Without "deny" an unprivileged process may not map its group.
    fs::write("/proc/self/setgroups", "deny")?;
    fs::write("/proc/self/uid_map", format!("0 {uid} 1"))?;
    fs::write("/proc/self/gid_map", format!("0 {gid} 1"))?;
    Ok(())
}

/// Moves the calling thread and its later children to a new mount namespace.
pub fn own_mounts() -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNS)?;
    private_mounts()
}

/// Enters new network and mount namespaces. Later mounts are not visible outside.
pub fn own_network_and_mounts() -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWNS)?;
    private_mounts()
}

/// Enters new network, mount, UTS and IPC namespaces.
pub fn own_everything_but_processes() -> io::Result<()> {
    unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWUTS | CloneFlags::CLONE_NEWIPC)?;
    private_mounts()
}

fn private_mounts() -> io::Result<()> {
    let none: Option<&str> = None;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
    Ok(())
}

/// Returns a descriptor for the caller's network namespace, for use from another namespace.
pub fn this_network() -> io::Result<OwnedFd> {
    Ok(fs::File::open("/proc/self/ns/net")?.into())
}

/// The init process of a new PID namespace, with pipes to its stdin and from its stdout.
#[derive(Debug)]
pub struct FirstProcess {
    pid: Pid,
    pub input: fs::File,
    pub output: fs::File,
}

impl FirstProcess {
    /// Starts `program` as PID 1 of a new PID namespace.
    ///
    /// Using `unshare` followed by `std::process` would not work: a process that is root only in its own user namespace
    /// could not switch back to its original PID namespace for later children.
    pub fn start(program: &Path, arguments: &[&OsStr]) -> io::Result<Self> {
        let text = |s: &OsStr| std::ffi::CString::new(s.as_encoded_bytes()).map_err(io::Error::other);
        let path = text(program.as_os_str())?;
        let mut words = vec![path.clone()];
        for argument in arguments {
            words.push(text(argument)?);
        }
        // The child must not allocate, because another thread may hold the allocator's lock at the time of the clone.
        let mut pointers: Vec<*const libc::c_char> = words.iter().map(|word| word.as_ptr()).collect();
        pointers.push(std::ptr::null());
        let (its_input, input) = nix::unistd::pipe2(OFlag::O_CLOEXEC)?;
        let (output, its_output) = nix::unistd::pipe2(OFlag::O_CLOEXEC)?;
        let flags = libc::CLONE_NEWPID | libc::SIGCHLD;
        // SAFETY: without a new stack or shared memory, clone behaves like fork. The child makes only system calls, and
        // ends with exec or _exit.
        let pid = Errno::result(unsafe { libc::syscall(libc::SYS_clone, flags, 0, 0, 0, 0) })?;
        if pid == 0 {
            let ready = nix::unistd::dup2_stdin(&its_input)
                .and_then(|()| nix::unistd::dup2_stdout(&its_output))
                .is_ok();
            if ready {
                // SAFETY: the array ends with a null pointer, and its strings outlive the call.
                unsafe { libc::execv(path.as_ptr(), pointers.as_ptr()) };
            }
            // SAFETY: terminates the child without running the parent's exit handlers.
            unsafe { libc::_exit(127) }
        }
        let pid = Pid::from_raw(i32::try_from(pid).map_err(io::Error::other)?);
        Ok(Self {
            pid,
            input: input.into(),
            output: output.into(),
        })
    }

    /// The PID in the caller's namespace.
    pub fn id(&self) -> u32 {
        self.pid.as_raw().unsigned_abs()
    }

    pub fn has_ended(&self) -> bool {
        !matches!(
            waitpid(self.pid, Some(WaitPidFlag::WNOHANG)),
            Ok(WaitStatus::StillAlive) | Err(Errno::EINTR)
        )
    }

    /// Kills the process, and therefore its whole namespace, and waits for it to exit.
    pub fn end(self) {
        let _ = kill(self.pid, Signal::SIGKILL);
        while waitpid(self.pid, None) == Err(Errno::EINTR) {}
    }
}

/// The namespaces of a process.
#[derive(Debug)]
pub struct Namespaces {
    user: Option<OwnedFd>,
    others: Vec<(OwnedFd, CloneFlags)>,
}

impl Namespaces {
    pub fn of(pid: u32) -> io::Result<Self> {
        let file = |kind: &str| -> io::Result<OwnedFd> { Ok(fs::File::open(format!("/proc/{pid}/ns/{kind}"))?.into()) };
        let user = file("user")?;
        let mine = fs::File::open("/proc/self/ns/user")?;
        let same = fstat(&user)?.st_ino == fstat(&mine)?.st_ino;
        let others = [
            ("net", CloneFlags::CLONE_NEWNET),
            ("uts", CloneFlags::CLONE_NEWUTS),
            ("ipc", CloneFlags::CLONE_NEWIPC),
            ("pid", CloneFlags::CLONE_NEWPID),
            // The mount namespace must come last, because entering it replaces /proc.
            ("mnt", CloneFlags::CLONE_NEWNS),
        ];
        let others = others
            .into_iter()
            .map(|(kind, flag)| Ok((file(kind)?, flag)))
            .collect::<io::Result<Vec<_>>>()?;
        Ok(Self {
            user: (!same).then_some(user),
            others,
        })
    }

    /// Excludes the network namespace, so that `enter` leaves the caller's network unchanged.
    pub fn without_network(mut self) -> Self {
        self.others.retain(|(_, kind)| *kind != CloneFlags::CLONE_NEWNET);
        self
    }

    /// Enters the namespaces. The PID namespace applies only to later children. The process must be single-threaded.
    pub fn enter(&self) -> io::Result<()> {
        if let Some(user) = &self.user {
            setns(user, CloneFlags::CLONE_NEWUSER)?;
        }
        for (fd, kind) in &self.others {
            setns(fd, *kind)?;
        }
        Ok(())
    }

    /// Enters only the network namespace, and the user namespace if necessary.
    pub fn enter_network(&self) -> io::Result<()> {
        if let Some(user) = &self.user {
            setns(user, CloneFlags::CLONE_NEWUSER)?;
        }
        for (fd, kind) in &self.others {
            if *kind == CloneFlags::CLONE_NEWNET {
                setns(fd, *kind)?;
            }
        }
        Ok(())
    }
}

/// Enters a network namespace that was created with `ip netns add`.
pub fn enter_named_network(name: &str) -> io::Result<()> {
    let namespace = fs::File::open(Path::new("/run/netns").join(name))?;
    Ok(setns(namespace, CloneFlags::CLONE_NEWNET)?)
}

/// Recursively bind-mounts `what` on `at`.
pub fn bind_mount(what: &Path, at: &Path) -> io::Result<()> {
    let none: Option<&str> = None;
    mount(Some(what), at, none, MsFlags::MS_BIND | MsFlags::MS_REC, none)?;
    Ok(())
}

/// Makes the files below `directory` executable even if their file system is mounted with `noexec`.
pub fn allow_execution(directory: &Path) -> io::Result<()> {
    let none: Option<&str> = None;
    let current = statvfs(directory)?.flags();
    if !current.contains(FsFlags::ST_NOEXEC) {
        return Ok(());
    }
    let mut flags = MsFlags::MS_REMOUNT | MsFlags::MS_BIND;
    flags.set(MsFlags::MS_NOSUID, current.contains(FsFlags::ST_NOSUID));
    flags.set(MsFlags::MS_NODEV, current.contains(FsFlags::ST_NODEV));
    bind_mount(directory, directory)?;
    mount(none, directory, none, flags, none)?;
    Ok(())
}

/// Mounts an overlay of the `lower` directories, with the first on top. Writes go to `upper`. Paths must not contain
/// colons or commas, which are separators in the mount options.
pub fn overlay_mount(lower: &[&Path], upper: &Path, work: &Path, at: &Path) -> io::Result<()> {
    let shown: Vec<String> = lower.iter().map(|p| p.display().to_string()).collect();
    let all = [shown.join(""), upper.display().to_string(), work.display().to_string()].concat();
    if all.contains([':', ',']) {
        return Err(io::Error::new(
            io::ErrorKind::InvalidInput,
            format!("\"{all}\" contains a colon or a comma"),
        ));
    }
    let options = format!(
        "lowerdir={},upperdir={},workdir={}",
        shown.join(":"),
        upper.display(),
        work.display()
    );
    mount(
        Some("overlay"),
        at,
        Some("overlay"),
        MsFlags::empty(),
        Some(options.as_str()),
    )?;
    Ok(())
}

/// Mounts /proc for the caller's PID namespace, so that `ps` shows the node's processes.
pub fn mount_proc() -> io::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("proc"), "/proc", Some("proc"), flags, None::<&str>)?;
    Ok(())
}

/// Mounts /sys for the caller's network namespace. Some containers do not permit this.
pub fn mount_sys() -> io::Result<()> {
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV | MsFlags::MS_NOEXEC;
    mount(Some("sysfs"), "/sys", Some("sysfs"), flags, None::<&str>)?;
    Ok(())
}

pub fn set_host_name(name: &str) -> io::Result<()> {
    nix::unistd::sethostname(OsStr::new(name))?;
    Ok(())
}

/// Starts a new session, so that Ctrl-C on the terminal does not reach the caller.
pub fn own_session() {
    // This fails only for a process group leader, which is already separate.
    let _ = nix::unistd::setsid();
}

/// Arranges for the caller to be killed when its parent dies.
pub fn die_with_parent() -> io::Result<()> {
    nix::sys::prctl::set_pdeathsig(Signal::SIGKILL)?;
    Ok(())
}

/// Arranges for the child to be killed when this process dies.
pub fn let_die_with_us(command: &mut Command) -> &mut Command {
    // SAFETY: prctl is a plain system call, which is safe between fork and exec.
    unsafe { command.pre_exec(die_with_parent) }
}

/// Signals all processes in the caller's PID namespace at the same time, except for the caller and PID 1.
pub fn signal_everybody(signal: Everybody) {
    // ESRCH only means that there are no other processes.
    let _ = kill(
        Pid::from_raw(-1),
        match signal {
            Everybody::Kill => Signal::SIGKILL,
            Everybody::Freeze => Signal::SIGSTOP,
            Everybody::Thaw => Signal::SIGCONT,
        },
    );
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Everybody {
    Kill,
    Freeze,
    Thaw,
}

/// Sends SIGKILL to a process. The caller must be sure that the process is its own.
pub fn kill_process(pid: u32) {
    if let Ok(pid) = i32::try_from(pid) {
        let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
    }
}

/// Reaps all children that have exited.
pub fn reap() {
    while let Ok(status) = waitpid(None, Some(WaitPidFlag::WNOHANG)) {
        if status == WaitStatus::StillAlive {
            break;
        }
    }
}

/// Returns the PID of the peer of a Unix socket.
pub fn peer_process(socket: BorrowedFd<'_>) -> io::Result<u32> {
    let who = nix::sys::socket::getsockopt(&socket, nix::sys::socket::sockopt::PeerCredentials)?;
    u32::try_from(who.pid()).map_err(|_| io::Error::other("the kernel did not return a pid"))
}

/// A socket for configuring interfaces, in the network namespace in which it was opened.
#[derive(Debug)]
pub struct RouteSocket(OwnedFd);

impl RouteSocket {
    pub fn open() -> io::Result<Self> {
        // SAFETY: the call takes no pointers.
        let fd = owned(unsafe {
            libc::socket(
                libc::AF_NETLINK,
                libc::SOCK_RAW | libc::SOCK_CLOEXEC,
                libc::NETLINK_ROUTE,
            )
        })?;
        Ok(Self(fd))
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }

    /// Sends a request that needs no acknowledgement. If the request fails, [`Self::fd`] becomes readable.
    pub fn tell(&self, request: &[u8]) -> io::Result<()> {
        send(self.0.as_raw_fd(), request, MsgFlags::empty())?;
        Ok(())
    }

    /// Consumes one pending error, and returns whether there was one.
    pub fn was_refused(&self) -> bool {
        recv(self.0.as_raw_fd(), &mut [0], MsgFlags::MSG_DONTWAIT) != Err(nix::Error::EAGAIN)
    }

    /// Sends a request and returns the kernel's acknowledgement.
    pub fn ask(&self, request: &[u8]) -> io::Result<Vec<u8>> {
        // An unconnected netlink socket sends to the kernel.
        nix::unistd::write(&self.0, request)?;
        let mut answer = vec![0; 8192];
        let n = nix::unistd::read(&self.0, &mut answer)?;
        answer.truncate(n);
        Ok(answer)
    }
}

pub fn interface_index(name: &str) -> io::Result<u32> {
    Ok(nix::net::if_::if_nametoindex(name)?)
}

/// A pseudo-terminal that emulates one end of a serial line.
#[derive(Debug)]
pub struct Pty {
    master: OwnedFd,
    /// Kept open so that reading the master does not fail while no program has the line open.
    _slave: OwnedFd,
    /// The path of the slave device.
    pub path: String,
}

impl Pty {
    pub fn open() -> io::Result<Self> {
        let flags = OFlag::O_RDWR | OFlag::O_NOCTTY | OFlag::O_NONBLOCK | OFlag::O_CLOEXEC;
        let master = nix::pty::posix_openpt(flags)?;
        nix::pty::grantpt(&master)?;
        nix::pty::unlockpt(&master)?;
        let path = nix::pty::ptsname_r(&master)?;
        let slave = open(path.as_str(), flags, Mode::empty())?;
        let mut settings = nix::sys::termios::tcgetattr(&slave)?;
        nix::sys::termios::cfmakeraw(&mut settings);
        nix::sys::termios::tcsetattr(&slave, nix::sys::termios::SetArg::TCSANOW, &settings)?;
        // SAFETY: into_raw_fd transfers ownership of an open descriptor.
        let master = unsafe { OwnedFd::from_raw_fd(std::os::fd::IntoRawFd::into_raw_fd(master)) };
        Ok(Self {
            master,
            _slave: slave,
            path,
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.master.as_fd()
    }

    pub fn read<'b>(&self, buffer: &'b mut [u8]) -> &'b [u8] {
        let n = nix::unistd::read(&self.master, buffer).unwrap_or(0);
        &buffer[..n]
    }

    /// Excess data is dropped, as on a line without flow control.
    pub fn write(&self, bytes: &[u8]) {
        let _ = nix::unistd::write(&self.master, bytes);
    }
}

/// Returns the raw descriptor number, for use in a netlink message.
pub fn number(fd: BorrowedFd<'_>) -> u32 {
    fd.as_raw_fd() as u32
}
