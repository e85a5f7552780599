//! The core's settings, which it receives from the master as text and parses itself.

use crate::Settings;
use crate::messaging::quorum::record::Record as LeaseRecord;
use crate::process::link::ToCore;
use ha_base::record::Record;
use ha_base::time::Duration;
use ha_sys::pair::{End, Got};
use ha_sys::poll::{Want, wait};
use std::io;

/// The settings arrive after the new generation has been written to disk, which may be slow. The death of the master is
/// detected immediately.
const BEGIN_WITHIN: Duration = Duration::from_secs(60);

/// Converts the master's first message to the daemon's settings.
pub(super) fn read_settings(said: ToCore, record: LeaseRecord) -> io::Result<Settings> {
    let ToCore::Begin {
        checkpoint,
        circumstances,
    } = said
    else {
        return Err(io::Error::other("the master process did not send its settings first"));
    };
    checkpoint.configuration.texts.learn_secrets();
    let settings = checkpoint.settings(&circumstances, record);
    settings.ok_or_else(|| io::Error::other("cannot parse the configuration files"))
}

/// Waits for the settings.
pub(super) fn first_message(master: &mut End) -> io::Result<ToCore> {
    let deadline = ha_sys::now() + BEGIN_WITHIN;
    while ha_sys::now() < deadline {
        wait(&[Want::read(master.fd())], deadline)?;
        match master.receive()? {
            Got::Message { bytes, .. } => {
                return ToCore::decode(&bytes)
                    .ok_or_else(|| io::Error::other("invalid message from the master process"));
            }
            Got::Nothing => {}
            Got::Closed => return Err(io::Error::other("the master process has exited")),
        }
    }
    Err(io::Error::other("no message from the master process"))
}
