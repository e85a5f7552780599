//! System call wrappers. This is the only crate that uses `unsafe`, `libc::` or `nix::`.
//!
//! * processes: [`process`], [`child`] (scripts), [`program`] (clients), [`signals`], [`interrupt`], [`sections`],
//!   [`dead_man`];
//! * communication: [`mailbox`] (threads), [`pair`], [`fifo`], [`local`], [`mark`], [`slate`], [`poll`];
//! * networking: [`udp`], [`icmp`], [`raw_ip`], [`packet`], [`ethernet`], [`tcp`], [`netlink`], [`inet_diag`],
//!   [`namespace`];
//! * the system: [`mod@clock`], [`patience`], [`files`], [`attributes`], [`disk`], [`block`], [`mounts`], [`tty`],
//!   [`terminal`], [`watchdog`], [`reboot`], [`systemd`].
//!
//! The wrappers use `OwnedFd` and `BorrowedFd` rather than raw descriptors, and all descriptors are close-on-exec. This
//! crate contains no policy.

#![allow(unsafe_code)]

pub mod attributes;
pub mod block;
pub mod child;
pub mod clock;
pub mod dead_man;
pub mod disk;
pub mod ethernet;
pub mod fifo;
pub mod files;
pub mod icmp;
pub mod inet_diag;
pub mod inotify;
pub mod interrupt;
pub mod ipvs;
pub mod local;
pub mod mailbox;
pub mod mark;
pub mod mounts;
pub mod namespace;
pub mod netlink;
pub mod packet;
pub mod pair;
pub mod password;
pub mod patience;
pub mod poll;
pub mod process;
pub mod program;
pub mod raw_ip;
pub mod reboot;
pub mod reply;
pub mod sections;
pub mod signals;
pub mod slate;
pub mod systemd;
pub mod tcp;
pub mod terminal;
pub mod tty;
pub mod udp;
pub mod watch;
pub mod watchdog;

pub use clock::{clock, from_boot_time, now, wall};
