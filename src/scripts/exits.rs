//! Learns from the kernel that a process of a service has ended.

use ha_sys::poll::{Want, wait};
use ha_sys::process;
use std::os::fd::{AsFd, OwnedFd};

/// Leaves enough descriptors for the scripts. Further services are polled.
const MOST_PROCESSES: usize = 256;

/// The watched processes of several services.
#[derive(Debug)]
pub struct Exits<K> {
    watched: Vec<(K, OwnedFd)>,
    /// The services that have lost a process before it could be watched.
    ended: Vec<K>,
}

impl<K> Default for Exits<K> {
    fn default() -> Self {
        Self {
            watched: Vec::new(),
            ended: Vec::new(),
        }
    }
}

impl<K: Clone + PartialEq> Exits<K> {
    /// Replaces the processes of a service. Returns false if its end would go unnoticed.
    pub fn watch(&mut self, service: &K, processes: &[u32]) -> bool {
        self.forget(service);
        if self.watched.len() + processes.len() > MOST_PROCESSES {
            return false;
        }
        let mut is_complete = !processes.is_empty();
        for pid in processes {
            match process::pidfd(*pid) {
                Ok(fd) => self.watched.push((service.clone(), fd)),
                Err(_) if !process::is_alive(*pid) => self.ended.push(service.clone()),
                Err(_) => is_complete = false,
            }
        }
        is_complete
    }

    pub fn forget(&mut self, service: &K) {
        self.watched.retain(|(other, _)| other != service);
        self.ended.retain(|other| other != service);
    }

    pub fn wants(&self) -> Vec<Want<'_>> {
        self.watched.iter().map(|(_, fd)| Want::read(fd.as_fd())).collect()
    }

    /// The services that have lost a process. They are no longer watched. Call this before waiting.
    pub fn take_ended(&mut self) -> Vec<K> {
        let mut ended = std::mem::take(&mut self.ended);
        if !self.watched.is_empty() {
            let ready = wait(&self.wants(), Default::default()).unwrap_or_default();
            let readable = self.watched.iter().zip(ready).filter(|(_, ready)| ready.read);
            ended.extend(readable.map(|((service, _), _)| service.clone()));
        }
        ended.dedup();
        ended.iter().for_each(|service| self.forget(service));
        ended
    }
}

/// Whether the process has exited, even if its parent has yet to notice.
pub fn has_exited(pid: u32) -> bool {
    let mut exits = Exits::default();
    exits.watch(&(), &[pid]);
    !exits.take_ended().is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Instant;
    use std::process::Command;

    #[test]
    fn an_exit_is_reported_once_even_if_it_precedes_the_watch() {
        let mut child = Command::new("sleep").arg("600").spawn().unwrap();
        let mut exits = Exits::default();
        assert!(exits.watch(&"web", &[std::process::id(), child.id()]));
        assert!(!exits.watch(&"mount", &[]));
        assert!(exits.take_ended().is_empty() && !has_exited(child.id()));
        child.kill().unwrap();
        wait(&exits.wants(), Instant::NEVER).unwrap();
        assert!(has_exited(child.id()));
        assert_eq!(exits.take_ended(), ["web"]);
        assert!(exits.take_ended().is_empty() && exits.wants().is_empty());
        child.wait().unwrap();
        assert!(exits.watch(&"web", &[child.id()]));
        assert_eq!(exits.take_ended(), ["web"]);
    }
}
