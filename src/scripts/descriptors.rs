//! What the kernel says that a process has open: the files that it updates, and the sockets on which it waits for clients.

use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

const SOCKET_TABLES: [&str; 4] = ["tcp", "tcp6", "udp", "udp6"];
const TCP_LISTEN: &str = "0A";
const UDP_UNCONNECTED: &str = "07";
/// A UDP client has a socket in the same state as a server, but its port is chosen by the kernel.
const FIRST_CLIENT_PORT: u16 = 32768;
/// The mode of a descriptor's link shows how the file was opened.
const READ_AND_WRITE: u32 = 0o600;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Listener {
    pub address: SocketAddr,
    pub is_tcp: bool,
}

#[derive(Debug)]
pub struct OpenFile {
    /// As the process sees it.
    pub path: PathBuf,
    /// This leads to the file from any mount namespace.
    pub link: PathBuf,
}

fn descriptors(pid: u32) -> impl Iterator<Item = OpenFile> {
    let entries = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
    entries.filter_map(|entry| {
        let link = entry.path();
        let path = fs::read_link(&link).ok()?;
        Some(OpenFile { path, link })
    })
}

/// The files that it has open for both reading and writing. A log or a backup is only written.
pub fn updated_files(pid: u32) -> impl Iterator<Item = OpenFile> {
    let is_updated = |about: fs::Metadata| about.mode() & READ_AND_WRITE == READ_AND_WRITE;
    descriptors(pid).filter(move |file| file.path.is_absolute() && file.link.symlink_metadata().is_ok_and(is_updated))
}

/// Its sockets in the network namespace of the process `viewer`.
pub fn listeners(pid: u32, viewer: u32) -> Vec<Listener> {
    let inode = |file: OpenFile| {
        Some(
            file.path
                .to_str()?
                .strip_prefix("socket:[")?
                .strip_suffix(']')?
                .to_owned(),
        )
    };
    let inodes: Vec<String> = descriptors(pid).filter_map(inode).collect();
    let mut all = Vec::new();
    for name in SOCKET_TABLES.iter().filter(|_| !inodes.is_empty()) {
        let table = fs::read_to_string(format!("/proc/{viewer}/net/{name}")).unwrap_or_default();
        let waiting = table.lines().filter_map(waiting_socket);
        let own = waiting.filter(|(inode, _)| inodes.iter().any(|own| own == inode));
        all.extend(own.map(|(_, listener)| listener));
    }
    all
}

/// Takes a line of one of the [`SOCKET_TABLES`], and returns a socket that is waiting for clients, with its inode.
fn waiting_socket(line: &str) -> Option<(&str, Listener)> {
    let [_, address, _, state, _, _, _, _, _, inode, ..] = line.split_whitespace().collect::<Vec<_>>()[..] else {
        return None;
    };
    let (ip, port) = address.split_once(':')?;
    let address = SocketAddr::new(parse_ip(ip)?, u16::from_str_radix(port, 16).ok()?);
    let is_tcp = state == TCP_LISTEN;
    let is_waiting = is_tcp || (state == UDP_UNCONNECTED && address.port() < FIRST_CLIENT_PORT);
    is_waiting.then_some((inode, Listener { address, is_tcp }))
}

/// The kernel prints each four bytes as a number in the host's byte order.
fn parse_ip(hex: &str) -> Option<IpAddr> {
    let mut bytes = Vec::new();
    for at in (0..hex.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(hex.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    }
    match <[u8; 4]>::try_from(bytes) {
        Ok(v4) => Some(v4.into()),
        Err(bytes) => Some(IpAddr::from(<[u8; 16]>::try_from(bytes).ok()?).to_canonical()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listening_socket_is_found_with_its_address() {
        let socket = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let (address, me) = (socket.local_addr().unwrap(), std::process::id());
        assert!(listeners(me, me).contains(&Listener { address, is_tcp: true }));
    }
}
