//! Waiting for many descriptors that seldom change: what waiting costs does not grow with them.

use super::now;
use crate::base::time::Instant;
use nix::errno::Errno;
use nix::sys::epoll::{Epoll, EpollCreateFlags, EpollEvent, EpollFlags, EpollTimeout};
use std::io;
use std::os::fd::BorrowedFd;

/// What is told at a time; the rest is told at the next call.
const AT_ONCE: usize = 64;

#[derive(Debug)]
pub struct Watch(Epoll);

impl Watch {
    /// Each descriptor is known by its place in the list. One that is closed is forgotten.
    pub fn new<'a>(fds: impl IntoIterator<Item = BorrowedFd<'a>>) -> io::Result<Self> {
        let epoll = Epoll::new(EpollCreateFlags::EPOLL_CLOEXEC)?;
        for (place, fd) in (0..).zip(fds) {
            epoll.add(fd, EpollEvent::new(EpollFlags::EPOLLIN, place))?;
        }
        Ok(Self(epoll))
    }

    /// The places of descriptors that have something to read or are hung up. None: the deadline has come, or a signal.
    #[inline(always)]
    pub fn wait(&self, deadline: Instant) -> io::Result<Vec<usize>> {
        let timeout = if deadline == Instant::NEVER {
            EpollTimeout::NONE
        } else {
            let ms = (deadline - now()).as_millis();
            EpollTimeout::try_from(i32::try_from(ms).unwrap_or(i32::MAX)).unwrap_or(EpollTimeout::MAX)
        };
        let mut events = [EpollEvent::empty(); AT_ONCE];
        match self.0.wait(&mut events, timeout) {
            Ok(0) => Ok(Vec::new()),
            // After SIGCONT: what came meanwhile must be read before a timer is believed.
            Err(Errno::EINTR) => self.wait(now()),
            Ok(count) => Ok(events[..count].iter().map(|e| e.data() as usize).collect()),
            Err(e) => Err(e.into()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Write;
    use std::os::fd::AsFd;
    use std::os::unix::net::UnixStream;
    use std::time::Duration;

    #[test]
    fn places_of_what_is_ready_are_told() {
        let (mut a, b) = UnixStream::pair().unwrap();
        let (c, d) = UnixStream::pair().unwrap();
        let watch = Watch::new([b.as_fd(), d.as_fd()]).unwrap();
        assert_eq!(watch.wait(now() + Duration::from_millis(2)).unwrap(), []);
        a.write_all(b"x").unwrap();
        assert_eq!(watch.wait(Instant::NEVER).unwrap(), [0]);
        drop(c);
        assert_eq!(watch.wait(Instant::NEVER).unwrap(), [0, 1]);
    }
}
