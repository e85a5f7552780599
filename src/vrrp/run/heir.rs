//! The heir process, which sleeps until the daemon dies unexpectedly. It then removes the addresses, and tells the
//! backups to take over immediately. It also restarts a daemon that has no supervisor.
//!
//! The daemon sends it instructions, called the will, after each change. Each will is a series of lines that ends with
//! an empty line.

use super::vmacs;
use ha_base::wire::route::Address;
use ha_sys::netlink::Netlink;
use ha_sys::raw_ip::RawIp;
use ha_sys::{process, signals};
use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Write};
use std::net::IpAddr;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::time::Duration;

/// The environment variable that identifies a process as an unsupervised background daemon or as the heir. For the
/// heir, it also contains the command line to restart.
pub const ROLE: &str = "HB_VRRP";
const HEIR: &str = "heir";
/// The restart delay, which prevents a crash loop from overloading the machine.
const START_AFTER: Duration = Duration::from_secs(1);
/// Precedes each of the daemon's arguments.
const SEPARATOR: char = '\u{1f}';

/// A priority 0 advert: the interface, destination and packet.
pub type Farewell = (String, IpAddr, Vec<u8>);

#[derive(Debug)]
pub struct Heir {
    process: Child,
    link: UnixStream,
    told: String,
}

impl Heir {
    pub fn start() -> io::Result<Self> {
        let (ours, theirs) = UnixStream::pair()?;
        ours.set_nonblocking(true)?;
        let mut args = std::env::args();
        // Use the daemon's argv[0], because the heir may need it to restart the daemon.
        let title = args.next().unwrap_or_default();
        let mut role = HEIR.to_owned();
        if std::env::var_os(ROLE).is_some() {
            args.for_each(|arg| role.extend([&SEPARATOR.to_string(), &arg].map(String::as_str)));
        }
        let process = process::spawn_own(&title, &[(ROLE, role)], &[theirs.as_fd()], true)?;
        Ok(Self {
            process,
            link: ours,
            told: String::new(),
        })
    }

    /// A descriptor that becomes readable when the heir process dies.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.link.as_fd()
    }

    /// Sends the will if it has changed. Fails if the heir process is dead or is not reading.
    pub fn keep(&mut self, addresses: &[Address], farewells: &[Farewell], vmacs: &[u32]) -> io::Result<()> {
        let text = will(addresses, farewells, vmacs);
        if text != self.told {
            self.link.write_all(text.as_bytes())?;
            self.told = text;
        }
        Ok(())
    }

    /// Kills the heir process.
    pub fn dismiss(mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

fn will(addresses: &[Address], farewells: &[Farewell], vmacs: &[u32]) -> String {
    let addresses = addresses
        .iter()
        .map(|a| format!("address {} {} {} {}\n", a.index, a.ip, a.prefix, a.peer.unwrap_or(a.ip)));
    let farewells = farewells.iter().map(|(interface, to, packet)| {
        let bytes: String = packet.iter().map(|b| format!("{b:02x}")).collect();
        format!("advert {interface} {to} {bytes}\n")
    });
    let vmacs = vmacs.iter().map(|index| format!("vmac {index}\n"));
    addresses
        .chain(farewells)
        .chain(vmacs)
        .chain(["\n".to_owned()])
        .collect()
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Line {
    Address {
        index: u32,
        ip: IpAddr,
        prefix: u8,
        /// The address itself, unless it has a peer.
        peer: IpAddr,
    },
    Advert(Farewell),
    /// The index of an interface to bring down.
    Vmac(u32),
}

fn line(text: &str) -> Option<Line> {
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    match words[..] {
        ["address", index, ip, prefix, peer] => Some(Line::Address {
            index: index.parse().ok()?,
            ip: ip.parse().ok()?,
            prefix: prefix.parse().ok()?,
            peer: peer.parse().ok()?,
        }),
        ["advert", interface, to, hex] => {
            let bytes = (0..hex.len() / 2).map(|n| u8::from_str_radix(hex.get(2 * n..2 * n + 2)?, 16).ok());
            let bytes: Option<Vec<u8>> = bytes.collect();
            Some(Line::Advert((interface.to_owned(), to.parse().ok()?, bytes?)))
        }
        ["vmac", index] => index.parse().ok().map(Line::Vmac),
        _ => None,
    }
}

/// Reads until the daemon closes the connection, and returns the last complete will.
fn listen(link: impl BufRead) -> Vec<Line> {
    let (mut last, mut next) = (Vec::new(), Vec::new());
    for text in link.lines().map_while(Result::ok) {
        if text.is_empty() {
            last = std::mem::take(&mut next);
        } else {
            next.extend(line(&text));
        }
    }
    last
}

pub fn is_heir() -> bool {
    std::env::var(ROLE).is_ok_and(|role| role.starts_with(HEIR))
}

/// The heir's main function. `name` is the daemon's process name, so that killing by name also kills the heir.
pub fn run(name: &str) -> io::Result<()> {
    let link = process::inherited(1)?.pop().map(UnixStream::from);
    process::set_name(name);
    signals::block_all_but_kill()?;
    let Some(link) = link else { return Ok(()) };
    // The heir may sleep for months, and must not depend on the disk when it wakes.
    let _ = process::lock_memory();
    follow(&listen(BufReader::new(link)));
    let role = std::env::var(ROLE).unwrap_or_default();
    let again: Vec<OsString> = role.split(SEPARATOR).skip(1).map(OsString::from).collect();
    if !again.is_empty() {
        std::thread::sleep(START_AFTER);
        // The arguments may contain paths relative to the original working directory.
        if let Some(place) = std::env::var_os("PWD") {
            let _ = std::env::set_current_dir(place);
        }
        process::in_background(again, ROLE)?;
    }
    Ok(())
}

fn follow(will: &[Line]) {
    let netlink = &mut Netlink::open();
    for line in will {
        // Ignore errors. The lease and the backups' timeout are the fallback.
        match line {
            Line::Address {
                index,
                ip,
                prefix,
                peer,
            } => {
                let address = Address {
                    index: *index,
                    ip: *ip,
                    prefix: *prefix,
                    peer: Some(*peer),
                    broadcast: None,
                    label: None,
                    flags: 0,
                    scope: 0,
                    valid: None,
                    created: 0,
                    preferred: None,
                    protocol: 0,
                };
                let _ = netlink.as_mut().map(|netlink| netlink.delete(&address));
            }
            Line::Vmac(index) => vmacs::switch_off(*index),
            Line::Advert((interface, to, packet)) => {
                let _ = RawIp::on(interface, to.is_ipv6()).and_then(|socket| socket.send(packet, *to));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_complete_will_applies() {
        let address = |ip: &str| Address {
            index: 3,
            ip: ip.parse().unwrap(),
            prefix: 24,
            peer: None,
            broadcast: None,
            label: None,
            flags: 0,
            scope: 0,
            valid: Some(3),
            created: 7,
            preferred: None,
            protocol: 0,
        };
        let farewell = ("eth0".to_owned(), "224.0.0.18".parse().unwrap(), vec![0x45, 0, 0xff]);
        let first = will(&[address("10.0.0.1")], &[], &[]);
        let second = will(
            &[address("10.0.0.2"), address("fe80::1")],
            std::slice::from_ref(&farewell),
            &[3],
        );
        let of = |ip: &str| Line::Address {
            index: 3,
            ip: ip.parse().unwrap(),
            prefix: 24,
            peer: ip.parse().unwrap(),
        };
        let table = [
            (String::new(), vec![]),
            (first.clone(), vec![of("10.0.0.1")]),
            (
                format!("{first}{second}"),
                vec![of("10.0.0.2"), of("fe80::1"), Line::Advert(farewell), Line::Vmac(3)],
            ),
            (format!("{first}{}", &second[..second.len() - 1]), vec![of("10.0.0.1")]),
            (format!("{first}{second}\n"), vec![]),
        ];
        for (text, expected) in table {
            assert_eq!(listen(text.as_bytes()), expected, "{text}");
        }
    }
}
