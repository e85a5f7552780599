//! The command FIFO, which scripts, hb_standby, hb_takeover and hb_msg write to. Only root has access, and each message
//! is sent in a single write. The paths in this module are the legacy ones, which [`place`] maps to the current
//! location.

use super::client::ClientError;
use super::place;
use ha_base::msg::stream::StreamReader;
use ha_base::msg::{Message, classic};
use ha_base::paths;
use ha_sys::fifo;
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::path::Path;

/// Enough for 64 KiB, the capacity of the FIFO. The limit prevents a flood from delaying timers.
const READS_A_TURN: usize = 16;

/// The daemon's end of the command FIFO.
#[derive(Debug)]
pub struct CommandFifo {
    /// The FIFO, followed by the FIFO at the legacy location if that is also in use.
    ends: Vec<(OwnedFd, StreamReader)>,
}

impl CommandFifo {
    /// Creates or reuses the FIFO, and opens it so that it never returns end-of-file. The master must do this, because
    /// the FIFO has mode 0600 and the core process that reads it is unprivileged.
    pub fn create(path: &Path) -> io::Result<OwnedFd> {
        let path = match (path.parent(), path.file_name()) {
            (Some(directory), Some(name)) => place::make(directory).join(name),
            _ => path.to_owned(),
        };
        fifo::make_ours(&path, 0o600, None).map_err(|e| io::Error::new(e.kind(), format!("{}: {e}", path.display())))
    }

    pub fn new(fd: OwnedFd) -> Self {
        Self {
            ends: vec![(fd, StreamReader::default())],
        }
    }

    /// Also accepts commands from the FIFO at the legacy location. See [`place::old_end`].
    #[must_use]
    pub fn with_old(mut self, fd: OwnedFd) -> Self {
        self.ends.push((fd, StreamReader::default()));
        self
    }

    /// The first of [`CommandFifo::fds`], which is the only one unless the legacy location is in use.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.ends[0].0.as_fd()
    }

    pub fn fds(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.ends.iter().map(|(fd, _)| fd.as_fd())
    }

    /// Returns the pending messages, up to a limit per call. If more remain, a descriptor stays readable.
    pub fn read(&mut self) -> Vec<Message> {
        let (mut messages, mut spoilt) = (Vec::new(), 0);
        for (fd, reader) in &mut self.ends {
            read_end(fd.as_fd(), reader, &mut messages, &mut spoilt);
        }
        if spoilt > 1 {
            log::warn!("command FIFO: ignored {spoilt} invalid messages");
        }
        messages
    }
}

fn read_end(fd: BorrowedFd<'_>, reader: &mut StreamReader, messages: &mut Vec<Message>, spoilt: &mut u32) {
    let mut buffer = [0; fifo::ATOMIC];
    for _ in 0..READS_A_TURN {
        match fifo::read(fd, &mut buffer) {
            Ok(0) => break,
            Ok(n) => {
                for result in reader.push(&buffer[..n]) {
                    match result {
                        Ok(message) => messages.push(message),
                        Err(why) => {
                            if *spoilt == 0 {
                                log::warn!("command FIFO: ignoring input that {why}");
                            }
                            *spoilt += 1;
                        }
                    }
                }
            }
            Err(e) if e.kind() == io::ErrorKind::WouldBlock => break,
            Err(e) => {
                log::error!("command FIFO: cannot be read: {e}");
                break;
            }
        }
    }
}

/// Sends one message to the local daemon. Never blocks or creates a file.
pub fn send_command(message: &Message) -> Result<(), ClientError> {
    send_command_to(&paths::fifo(), message)
}

/// The prefix of each message in a FIFO with multiple writers. Another writer may have left an incomplete line, even
/// `>>>`. The prefix terminates that line and invalidates its message. Between messages, it is ignored.
const FRESH_START: &[u8] = b"\n!\n";

pub(crate) fn alone(message: &Message) -> Vec<u8> {
    let mut bytes = FRESH_START.to_vec();
    bytes.extend(classic::encode(message));
    bytes
}

pub fn send_command_to(path: &Path, message: &Message) -> Result<(), ClientError> {
    let bytes = alone(message);
    if bytes.len() > fifo::ATOMIC {
        return Err(ClientError::TooLong { len: bytes.len() });
    }
    let (fd, _) = place::open(path).map_err(|e| ClientError::from_open(&place::of(path), e))?;
    match fifo::write(fd.as_fd(), &bytes) {
        Ok(_) => Ok(()),
        Err(e) if e.kind() == io::ErrorKind::WouldBlock => Err(ClientError::Busy),
        Err(e) => Err(ClientError::Os(path.to_owned(), e)),
    }
}
