//! This node's part of a mirror; see [`crate::mirror`].
//!
//! * `drbd`: its tools and files; `device`: the disk; `directory`, `listing`: the files; `processes`: their users;
//! * `handler`: a test of the fencing; `copy`: filling the disk; `aside`: what becomes of the original files.

mod aside;
mod copy;
mod device;
mod directory;
mod drbd;
mod handler;
mod listing;
mod processes;

pub use aside::put_aside;
pub use directory::look_up;
pub use drbd::saved;
pub use handler::test as test_handler;

use super::progress::Progress;
use super::{run, services};
use crate::mirror::contents::Contents;
use crate::mirror::definition::Definition;
use crate::mirror::facts::{Order, Storage};
use ha_base::time::Duration;
use ha_heartbeat::check::mirrors::has_hidden_files;
use listing::Listing;
use std::path::Path;

pub fn examine(order: &Order) -> Storage {
    let mut storage = Storage::default();
    let results = [
        drbd::examine(order, &mut storage),
        device::examine(order).map(|disk| storage.disk = disk),
        directory::examine(order).map(|directory| storage.directory = directory),
    ];
    storage.faults.extend(results.into_iter().filter_map(Result::err));
    storage
}

fn definition(order: &Order) -> Result<&Definition, String> {
    order.definition.as_ref().ok_or("invalid request".to_owned())
}

pub fn judge_file(order: &Order) -> Result<(), String> {
    drbd::judge(definition(order)?, &order.text)
}

/// Writes the resource file, gives a blank disk its metadata, and brings the resource up. The disk is examined again,
/// because the plan may have waited for an answer.
pub fn prepare(order: &Order) -> Result<(), String> {
    let definition = definition(order)?;
    let disk = device::examine(order)?;
    let is_changed = drbd::save(definition, &order.text)?;
    run("modprobe", &["drbd"])?;
    if disk.contents == Contents::Blank {
        run("drbdadm", &["create-md", &definition.name()])?;
    }
    if is_changed || disk.contents == Contents::Blank || !drbd::replica(definition)?.state.is_connected() {
        drbd::change("adjust", definition)?;
    }
    Ok(())
}

pub fn await_peer(order: &Order) -> Result<(), String> {
    drbd::await_peer(definition(order)?)
}

/// [`fill`] may have done it already.
pub fn put_originals_aside(order: &Order) -> Result<Option<String>, String> {
    put_aside(&order.mount)?;
    let last = aside::existing(&directory::real_path(&order.mount)).last();
    Ok(last.map(|path| path.display().to_string()))
}

/// This precedes the copy, so it also fails if the files could not be put aside afterwards.
pub fn record_original(order: &Order) -> Result<(), String> {
    let mount = Path::new(&order.mount);
    if has_hidden_files(mount) {
        aside::refuse_users(mount)?;
    }
    directory::record_unused(order, definition(order)?)
}

/// Stops the services, copies their data to the disk, makes that the source of the synchronization, and puts the original
/// aside. Returns the time that the services took to stop. They are started again if the original data remains the only valid one.
pub fn fill(order: &Order) -> Result<Duration, String> {
    let definition = definition(order)?;
    let mut running = services::survey(&order.services);
    running.retain(|service| service.is_active);
    let begun = ha_sys::now();
    let stopped = running
        .iter()
        .rev()
        .try_for_each(|service| services::stop(&service.resource));
    let stop_time = ha_sys::now() - begun;
    if let Err(mut why) = stopped.and_then(|()| copy_and_connect(order, definition)) {
        why += &format!("\n{} is unchanged.", order.mount);
        for service in &running {
            match services::start(&service.resource) {
                Ok(()) => why += &format!("\n{} is running again.", service.resource),
                Err(error) => why += &format!("\n{error}"),
            }
        }
        return Err(why);
    }
    drbd::declare_valid(definition)?;
    // The caller may have gone, and the services still start at boot.
    put_aside(&order.mount)?;
    Ok(stop_time)
}

fn copy_and_connect(order: &Order, definition: &Definition) -> Result<(), String> {
    let mut progress = Progress::new();
    processes::refuse_writers(&directory::real_path(&order.mount))?;
    aside::refuse_users(Path::new(&order.mount))?;
    let original = Listing::of(&order.mount, &mut progress)?;
    drbd::change("down", definition)?;
    if device::examine(order)?.contents != Contents::Prepared {
        return Err(format!("{} has changed since it was examined", order.device));
    }
    copy::run(order, definition, &original, &mut progress)?;
    drbd::change("adjust", definition)?;
    drbd::await_peer(definition)?;
    if Listing::of(&order.mount, &mut progress)?.fingerprint != original.fingerprint {
        return Err(format!(
            "something wrote to {} during the copy; stop it, or name it with --service",
            order.mount
        ));
    }
    directory::record(definition, &original)
}
