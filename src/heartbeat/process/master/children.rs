//! The core, heir and lookout processes, and the links to them. [`crate::supervisor`] decides when they are started.

use super::PAUSE;
use crate::groups::lookout::AddressRequest;
use crate::process::link::{ToCore, ToHeir};
use crate::process::role::{CORE_TITLE, HEIR_TITLE, LOOKOUT_TITLE, ROLE};
use crate::process::say;
use crate::supervisor::Child;
use ha_base::record::Record;
use ha_sys::pair::{End, Got, pair};
use ha_sys::poll::Want;
use ha_sys::process;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

#[derive(Debug)]
struct Running {
    process: std::process::Child,
    link: End,
}

/// Messages to a child that is not running are discarded. Its successor is told the current state.
#[derive(Debug, Default)]
pub(super) struct Children([Option<Running>; Child::ALL.len()]);

impl Children {
    fn get(&self, child: Child) -> Option<&Running> {
        self.0[child as usize].as_ref()
    }

    pub fn link(&mut self, child: Child) -> Option<&mut End> {
        self.0[child as usize].as_mut().map(|running| &mut running.link)
    }

    /// The child gets its link to the master, followed by `fds`.
    pub fn spawn(&mut self, child: Child, fds: &[BorrowedFd<'_>], priority: Option<u8>) -> io::Result<()> {
        let title = match child {
            Child::Core => CORE_TITLE,
            Child::Heir => HEIR_TITLE,
            Child::Lookout => LOOKOUT_TITLE,
        };
        let (ours, theirs) = pair()?;
        let (env, fds) = ([(ROLE, child.as_str().to_owned())], [&[theirs.as_fd()], fds].concat());
        let process = process::spawn_urgent(title, &env, &fds, false, priority)?;
        let link = End::new(ours);
        self.0[child as usize] = Some(Running { process, link });
        Ok(())
    }

    pub fn pid(&self, child: Child) -> Option<u32> {
        self.get(child).map(|running| running.process.id())
    }

    /// One for each running child, in the order of [`Child::ALL`].
    pub fn wants(&self) -> impl Iterator<Item = (Child, Want<'_>)> {
        Child::ALL.into_iter().filter_map(|child| {
            let link = &self.get(child)?.link;
            let (fd, write) = (link.fd(), link.wants_write());
            Some((child, Want { fd, write }))
        })
    }

    /// A link that fails counts as closed.
    pub fn receive(&mut self, child: Child) -> Got {
        let got = self.link(child).map(|link| link.receive().unwrap_or(Got::Closed));
        got.unwrap_or(Got::Nothing)
    }

    /// Ends the child unless it has exited, and returns its exit status. Only the core is given time for its last log
    /// lines. The heir process must be gone before its link closes, or it would take over.
    pub fn reap(&mut self, child: Child) -> Option<String> {
        let Running { mut process, link } = self.0[child as usize].take()?;
        if child == Child::Core {
            drop(link);
            process::wait_gone(process.id(), PAUSE);
        }
        let _ = process.kill();
        Some(process.wait().map_or_else(|e| e.to_string(), |s| s.to_string()))
    }

    /// Kills the children that have stopped reading. They are then replaced as if they had died.
    pub fn kill_the_hung(&mut self) {
        for (child, running) in Child::ALL.into_iter().zip(&mut self.0) {
            if let Some(running) = running.as_mut().filter(|running| running.link.is_hung()) {
                let name = child.as_str();
                log::error!("the {name} process is hung and is not reading its messages; killing it");
                let _ = running.process.kill();
            }
        }
    }

    pub fn tell_core(&mut self, said: &ToCore) {
        if let Some(link) = self.link(Child::Core) {
            say::to_core(link, said, None);
        }
    }

    /// A copy of the link, for a thread that sends one reply.
    pub fn link_to_core(&self) -> Option<End> {
        self.get(Child::Core)?.link.try_clone().ok()
    }

    pub fn ask_lookout(&mut self, ask: &AddressRequest) {
        if let Some(link) = self.link(Child::Lookout) {
            link.send_as(say::for_lookout(ask), ask.encode(), None);
        }
    }

    /// The core feeds the watchdog, and the heir process keeps it open. `None` releases it.
    pub fn share_watchdog(&mut self, child: Child, device: Option<OwnedFd>) {
        match (child, self.link(child)) {
            (Child::Core, Some(link)) => say::to_core(link, &ToCore::Watchdog, device),
            (Child::Heir, Some(link)) => say::to_heir(link, &ToHeir::Watchdog, device),
            (Child::Lookout, _) | (_, None) => {}
        }
    }

    pub fn leave_outputs_to_heir<'a>(&mut self, outputs: impl IntoIterator<Item = (&'a str, BorrowedFd<'a>)>) {
        let Some(link) = self.link(Child::Heir) else { return };
        for (title, pipe) in outputs {
            if let Ok(copy) = pipe.try_clone_to_owned() {
                let title = title.to_owned();
                say::to_heir(link, &ToHeir::Output { title }, Some(copy));
            }
        }
    }
}
