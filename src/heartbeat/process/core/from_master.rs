//! Handles the master's messages to the core.

use super::{Driver, ask_for};
use crate::EditedFile;
use crate::Event;
use crate::check::edits;
use crate::groups::readiness;
use crate::messaging::quorum::agreement::Agreement;
use crate::process::link::ToCore;
use crate::supervisor::Configuration;
use ha_base::record::Record;
use ha_base::time::Duration;
use ha_ipc::log_pipe;
use ha_sys::pair::Got;
use std::io;
use std::os::fd::OwnedFd;

/// hb_monitor starts when the node becomes active, and runs its checks immediately. If it does not report, the node
/// counts as ready after this time.
const UNCHECKED_FOR: Duration = Duration::from_secs(30);

impl Driver {
    pub(super) fn read_renewals(&mut self) -> io::Result<()> {
        self.leases.flush();
        while self.awaited.is_some()
            && let Got::Message { bytes, .. } = self.leases.receive()?
        {
            if let Some(said) = ToCore::decode(&bytes) {
                self.master_said(said, None);
            }
        }
        Ok(())
    }

    pub(super) fn read_master(&mut self) -> io::Result<()> {
        loop {
            match self.master.receive()? {
                Got::Message { bytes, fd } => match ToCore::decode(&bytes) {
                    Some(said) => self.master_said(said, fd),
                    None => log::error!("core: unknown message from the master process"),
                },
                Got::Nothing => return Ok(()),
                // The heir process becomes the master, and starts its own core.
                Got::Closed => return Err(io::Error::other("the master process has exited")),
            }
        }
    }

    pub(super) fn master_said(&mut self, said: ToCore, fd: Option<OwnedFd>) {
        match said {
            ToCore::Begin { .. } => log::error!("core: the master process sent its settings twice"),
            ToCore::Opened { medium, what, .. } | ToCore::NotOpened { medium, what, .. }
                if !self.ports.is_meant(medium, &what) => {}
            ToCore::Opened { medium, to, .. } => match self.ports.opened(medium, to, fd) {
                None => self.feed(Event::MediumRestored { medium }),
                Some(why) => self.feed(Event::MediumBroken { medium, why }),
            },
            ToCore::NotOpened { medium, why, .. } => {
                self.ports.broken(medium);
                self.feed(Event::MediumBroken { medium, why });
            }
            ToCore::Ended { job, outcome } => self.feed(Event::JobEnded { job, outcome }),
            ToCore::Reload {
                configuration,
                has_lease_filter,
            } => self.reload(&configuration, has_lease_filter),
            ToCore::Stop => self.feed(Event::Stop),
            ToCore::Debug { more } => {
                let level = if more { 1 } else { 0 };
                log::set_max_level(log_pipe::filter(level));
            }
            ToCore::Clients { clients } => self.feed(Event::Programs { clients }),
            ToCore::FileFaults { faults } => self.feed(Event::FileFaults { faults }),
            ToCore::Edited {
                files,
                haresources,
                reloads,
                changes_quorum,
                mounted,
            } => {
                let haresources = haresources.and_then(|text| edits::parse_text(&text));
                let haresources = haresources.map(|haresources| EditedFile {
                    haresources,
                    reloads,
                    changes_quorum,
                    mounted,
                });
                self.feed(Event::Edited { files, haresources });
            }
            ToCore::Inspected { inspection } => self.feed(Event::Inspected { inspection }),
            ToCore::ServiceFiles { entries, number } => self.feed(Event::ServiceFiles { entries, number }),
            ToCore::Logged { rows } => self.feed(Event::Logged { rows }),
            ToCore::Unchecked { groups } => {
                for key in groups {
                    let message = readiness::unchecked(&key, UNCHECKED_FOR);
                    self.feed(Event::Local { message });
                }
            }
            ToCore::Scripts { types } => self.feed(Event::Scripts { types }),
            ToCore::Watchdog => {
                self.watchdog.replace(fd);
                self.feed_watchdog();
            }
            ToCore::Renewed { number, found } => {
                self.awaited.take_if(|newest| *newest == number);
                self.feed(Event::Renewed { number, found });
            }
            ToCore::Observed { seen } => self.feed(Event::Observed { seen }),
            ToCore::Generation { generation } => self.feed(Event::Generation { generation }),
            ToCore::WatchdogIs { state } => self.feed(Event::Watchdog { state }),
            ToCore::Stored { agreement } => {
                let agreement = Agreement::parse(&agreement, &self.me).map(Box::new);
                self.feed(Event::Stored { agreement });
            }
            ToCore::WitnessAt { host, address } => self.witness.resolved(&host, address),
            ToCore::Pong => self.feed(Event::Pong),
            ToCore::Marked => self.feed(Event::Marked),
            ToCore::End => {
                self.is_leaving = true;
                self.feed(Event::Leave);
            }
        }
    }

    fn reload(&mut self, configuration: &Configuration, has_lease_filter: bool) {
        configuration.texts.learn_secrets();
        let Some((cf, haresources, keys)) = configuration.parse(&self.me, has_lease_filter) else {
            log::error!("core: cannot parse the new files; keeping the old configuration");
            return;
        };
        log::set_max_level(log_pipe::filter(cf.debug));
        let fresh = self.ports.follow(&cf.media, cf.deadtime);
        self.feed(Event::Reload {
            cf: Box::new(cf),
            haresources,
            keys,
        });
        for medium in fresh {
            ask_for(&mut self.master, medium);
        }
        log::info!("core: the new configuration is in effect");
    }
}
