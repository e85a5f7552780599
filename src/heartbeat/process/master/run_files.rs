//! The parts of the checkpoint that are also kept in /run, for commands and for a start after all processes were killed.

use crate::check::Texts;
use crate::process::state_writer::StateWriter;
use crate::process::{held_file, respawn_file};
use crate::supervisor::Checkpoint;
use ha_base::paths;
use ha_base::problem::IN_STATE;
use ha_sys::files;
use std::fs;
use std::sync::Arc;

#[derive(Debug)]
pub(super) struct RunFiles {
    state_writer: Arc<StateWriter>,
    /// The checkpoint has changed since the last update.
    is_stale: bool,
    /// What this master has written.
    held: Option<String>,
    clients: Option<String>,
}

impl RunFiles {
    pub fn new(state_writer: Arc<StateWriter>) -> Self {
        Self {
            state_writer,
            is_stale: false,
            held: None,
            clients: None,
        }
    }

    pub fn mark_stale(&mut self) {
        self.is_stale = true;
    }

    /// Writes the lists that have changed.
    pub fn update(&mut self, checkpoint: &Checkpoint) {
        if !std::mem::take(&mut self.is_stale) {
            return;
        }
        let held = held_file::print(&checkpoint.groups.held);
        if self.held.as_ref() != Some(&held) {
            self.held = Some(held.clone());
            self.state_writer.write("held groups", paths::held(), move || {
                held_file::write(&held).inspect_err(|e| {
                    log::error!(
                        target: IN_STATE, "{} cannot be written ({e}); if heartbeat is killed, its next start will not know which groups are held",
                        paths::held().display()
                    );
                })
            });
        }
        let clients = respawn_file::print(checkpoint.clients.all());
        if self.clients.as_ref() != Some(&clients) {
            self.clients = Some(clients.clone());
            self.state_writer.write("client programs", paths::respawned(), move || {
                respawn_file::write(&clients).inspect_err(|e| {
                    log::error!(
                        target: IN_STATE, "{} cannot be written ({e}); if heartbeat is killed, its next start will start a second copy of each client",
                        paths::respawned().display()
                    );
                })
            });
        }
    }

    /// Publishes the loaded files. With the crm, no haresources is in effect.
    pub fn write_loaded(&self, texts: &Texts, has_crm: bool) {
        let (file, all) = (paths::loaded_files(), texts.to_json());
        self.state_writer.write("loaded files", file.clone(), move || {
            files::put_legacy(&file, all.as_bytes(), 0o600)
        });
        let (file, text) = (
            paths::loaded_haresources(),
            (!has_crm).then(|| texts.haresources.clone()),
        );
        self.state_writer
            .write("loaded haresources", file.clone(), move || match &text {
                Some(text) => files::put_legacy(&file, text.as_bytes(), 0o600),
                None => fs::remove_file(&file).or(Ok(())),
            });
    }

    /// Removes the files when the master exits, except for those that list something that may still be running.
    pub fn remove(&self, checkpoint: &Checkpoint) {
        let _ = fs::remove_file(paths::loaded_files());
        if !checkpoint.clients.any_runs() {
            respawn_file::remove();
        }
        if checkpoint.groups.held.is_empty() {
            held_file::remove();
            let _ = fs::remove_file(paths::loaded_haresources());
        }
    }
}
