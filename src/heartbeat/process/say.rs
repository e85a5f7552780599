//! The queueing policy for messages while the other process is not reading: which must be kept, and which a newer one
//! replaces. A stopped process therefore costs the others a bounded amount of memory.

use super::link::{ToCore, ToHeir, ToMaster};
use crate::groups::Task;
use crate::groups::lookout::{AddressEvent, AddressRequest};
use ha_base::record::Record;
use ha_sys::pair::{End, Waits};
use std::os::fd::OwnedFd;

pub fn to_core(link: &mut End, said: &ToCore, fd: Option<OwnedFd>) {
    link.send_as(for_core(said), said.encode(), fd);
}

pub fn to_master(link: &mut End, said: &ToMaster) {
    link.send_as(for_master(said), said.encode(), None);
}

pub fn to_heir(link: &mut End, said: &ToHeir, fd: Option<OwnedFd>) {
    link.send_as(for_heir(said), said.encode(), fd);
}

fn for_core(said: &ToCore) -> Waits {
    match said {
        // The current state of the clients, scripts and files.
        ToCore::Clients { .. } => Waits::Newest("clients"),
        ToCore::Scripts { .. } => Waits::Newest("scripts"),
        ToCore::Unchecked { .. } => Waits::Newest("unchecked"),
        ToCore::FileFaults { .. } => Waits::Newest("file faults"),
        ToCore::Logged { .. } => Waits::Newest("logged"),
        ToCore::Edited { .. } => Waits::Newest("edited"),
        ToCore::Inspected { .. } => Waits::Newest("inspected"),
        ToCore::ServiceFiles { .. } => Waits::Newest("service files"),
        ToCore::Generation { .. } => Waits::Newest("generation"),
        ToCore::Reload { .. } => Waits::Newest("reload"),
        ToCore::Debug { .. } => Waits::Newest("debug"),
        ToCore::Renewed { .. } => Waits::Newest("renewed"),
        ToCore::Watchdog => Waits::Newest("watchdog"),
        ToCore::WatchdogIs { .. } => Waits::Newest("watchdog state"),
        ToCore::Stored { .. } => Waits::Newest("stored"),
        ToCore::WitnessAt { .. } => Waits::Newest("witness"),
        ToCore::Stop | ToCore::End | ToCore::Marked | ToCore::Pong => Waits::Once,
        // These are bounded by the core's requests.
        ToCore::Begin { .. } | ToCore::Opened { .. } | ToCore::NotOpened { .. } | ToCore::Ended { .. } => Waits::Each,
        ToCore::Observed { seen } => from_lookout(seen),
    }
}

fn for_master(said: &ToMaster) -> Waits {
    match said {
        ToMaster::Do { task } => match task {
            // Sent once, and not repeated with the next heartbeat.
            Task::Keep { .. } => Waits::Each,
            // A heartbeat needs only one renewal.
            Task::Renew { .. } => Waits::Newest("renew"),
            Task::Lookout { ask } => for_lookout(ask),
            Task::Drop { .. } | Task::Ping => Waits::Once,
            // The held groups are sent before the script that they are held for, and do not change until that script
            // has finished, so this order is preserved.
            Task::Remember { .. }
            | Task::LoadEdit { .. }
            | Task::Identify { .. }
            | Task::Compare { .. }
            | Task::Replace { .. }
            | Task::Run { .. }
            | Task::Abort { .. }
            | Task::Reset
            | Task::Fence { .. }
            | Task::Survey { .. } => Waits::Each,
        },
        // The node tables and the status are always complete.
        ToMaster::Nodes { .. } => Waits::Newest("nodes"),
        ToMaster::NeedGeneration { .. } => Waits::Newest("generation"),
        ToMaster::Status { .. } => Waits::Newest("status"),
        ToMaster::Mark { .. } => Waits::Newest("mark"),
        ToMaster::Explain { .. } => Waits::Newest("explain"),
        ToMaster::Store { .. } => Waits::Newest("store"),
        ToMaster::Wake { .. } | ToMaster::Open { .. } | ToMaster::LookUpWitness | ToMaster::Reset => Waits::Once,
        // Sent only to a master that is reading.
        ToMaster::Notice { .. } => Waits::Each,
        // Sent once per process.
        ToMaster::Ready { .. } | ToMaster::Active | ToMaster::Released | ToMaster::Stopped => Waits::Each,
    }
}

pub fn for_lookout(ask: &AddressRequest) -> Waits {
    match ask {
        AddressRequest::Watch { .. } => Waits::Newest("watch"),
        AddressRequest::Whether { .. }
        | AddressRequest::Announce { .. }
        | AddressRequest::Tickle { .. }
        | AddressRequest::Search { .. } => Waits::Once,
    }
}

/// Most reports are sent only on a change, so the newest must arrive.
pub fn from_lookout(seen: &AddressEvent) -> Waits {
    match seen {
        AddressEvent::NoCarrier { .. } => Waits::Newest("no carrier"),
        AddressEvent::Stranded { .. } => Waits::Newest("stranded"),
        AddressEvent::Placed { .. } => Waits::Newest("placed"),
        AddressEvent::Cards { .. } => Waits::Newest("cards"),
        AddressEvent::Connections { .. } => Waits::Newest("connections"),
        // Another host can cause any number of these, and a conflict that lasts is reported again.
        AddressEvent::Foreign { .. } => Waits::Newest("foreign"),
        // These are bounded by the addresses, the interfaces and the core's requests.
        AddressEvent::Began
        | AddressEvent::Answered { .. }
        | AddressEvent::Lost { .. }
        | AddressEvent::LinkUp { .. }
        | AddressEvent::NewMac { .. } => Waits::Once,
    }
}

fn for_heir(said: &ToHeir) -> Waits {
    match said {
        ToHeir::Watchdog => Waits::Newest("watchdog"),
        ToHeir::Output { .. } => Waits::Each,
    }
}
