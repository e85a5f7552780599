//! Keeps a recent copy of this host's [storage settings](crate::storage). A thread reads them, because that can block.

use ha_base::time::Duration;
use ha_crm_model::storage::hazards::Host;
use ha_sys::mailbox::Mailbox;
use std::sync::Arc;

const READ_EVERY: Duration = Duration::from_secs(5);

/// The thread exits after this has been dropped.
#[derive(Debug)]
pub(super) struct HostSettings {
    latest: Arc<Mailbox<Option<Host>>>,
    pub current: Option<Host>,
}

impl HostSettings {
    pub fn start() -> Option<Self> {
        let latest = Arc::<Mailbox<Option<Host>>>::default();
        let theirs = Arc::clone(&latest);
        let read = move || {
            while Arc::strong_count(&theirs) > 1 {
                let host = crate::storage::host();
                *theirs.lock() = host;
                std::thread::sleep(READ_EVERY);
            }
        };
        std::thread::Builder::new()
            .name("storage".to_owned())
            .spawn(read)
            .ok()?;
        Some(Self { latest, current: None })
    }

    /// Returns whether `current` has changed.
    pub fn refresh(&mut self) -> bool {
        let latest = self.latest.lock().take();
        let has_changed = latest.is_some() && latest != self.current;
        if has_changed {
            self.current = latest;
        }
        has_changed
    }
}
