//! The heir process, a spare master that runs as root, sleeps on a socket, and takes over when the master dies.
//!
//! It only holds descriptors: the checkpoint, the time of the last heartbeat, the watchdog, and the scripts' output
//! pipes, because a service dies if it writes to a pipe without a reader. The master kills it after a clean shutdown.

use super::link::ToHeir;
use super::role::{MASTER_TITLE, OUTPUTS, RESUME, ROLE};
use ha_base::record::Record;
use ha_base::time::Instant;
use ha_sys::pair::{End, Got};
use ha_sys::poll::{Want, is_hung_up, wait};
use ha_sys::{process, signals};
use std::io;
use std::os::fd::{AsFd, OwnedFd};

/// The maximum number of script and service outputs that are kept open. The newest are kept.
const MOST_OUTPUTS: usize = 128;

pub fn run() -> io::Result<()> {
    let mut fds = process::inherited(3)?;
    let mut master = End::new(fds.remove(0));
    signals::block_all_but_kill()?;
    process::forget_idle();
    let mut watchdog: Option<OwnedFd> = None;
    let mut outputs: Vec<(String, OwnedFd)> = Vec::new();
    loop {
        wait(&[Want::read(master.fd())], Instant::NEVER)?;
        match master.receive()? {
            Got::Message { bytes, fd } => match ToHeir::decode(&bytes) {
                Some(ToHeir::Watchdog) => watchdog = fd,
                Some(ToHeir::Output { title }) => {
                    outputs.retain(|(_, pipe)| !is_hung_up(pipe.as_fd()));
                    if outputs.len() == MOST_OUTPUTS {
                        outputs.remove(0);
                    }
                    outputs.extend(fd.map(|fd| (title, fd)));
                }
                None => {}
            },
            Got::Nothing => {}
            Got::Closed => {
                let mut fds: Vec<_> = fds.iter().chain(&watchdog).map(AsFd::as_fd).collect();
                let mut env = vec![(ROLE, "master".to_owned()), (RESUME, fds.len().to_string())];
                if !outputs.is_empty() {
                    let titles: Vec<&str> = outputs.iter().map(|(title, _)| title.as_str()).collect();
                    env.push((OUTPUTS, titles.join("\n")));
                    fds.extend(outputs.iter().map(|(_, pipe)| pipe.as_fd()));
                }
                return Err(process::become_own(MASTER_TITLE, &env, &fds));
            }
        }
    }
}
