//! Runs `IPaddr` inside a daemon. On a busy machine, a new process may wait half a second or more for the CPU, whereas
//! the system calls for a takeover take about 0.3 ms.

use super::agent::{Action, Agent};
use super::announce::{SERIES, Speaker};
use super::{Spec, Survey};
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use std::fs;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The remaining announcements of an address.
#[derive(Debug)]
struct Series {
    spec: Spec,
    begun: Instant,
    left: &'static [Duration],
}

impl Series {
    fn due(&self) -> Instant {
        self.left.first().map_or(Instant::NEVER, |after| self.begun + *after)
    }
}

#[derive(Debug)]
pub struct Resident {
    /// The path of the `IPaddr` installed with this program.
    program: Option<PathBuf>,
    speaker: Speaker,
    series: Map<IpAddr, Series>,
}

impl Default for Resident {
    fn default() -> Self {
        Self {
            program: std::env::current_exe().ok().map(|own| own.with_file_name("IPaddr")),
            speaker: Speaker::default(),
            series: Map::new(),
        }
    }
}

impl Resident {
    /// Whether `script` is the supplied `IPaddr` rather than a local replacement.
    pub fn stands_for(&self, script: &Path) -> bool {
        let file = |path: &Path| {
            fs::metadata(path)
                .ok()
                .filter(|m| m.mode() & 0o111 != 0)
                .map(|m| (m.dev(), m.ino()))
        };
        file(script).is_some_and(|it| self.program.as_deref().and_then(file) == Some(it))
    }

    /// Performs an action as the program would, and returns the exit status.
    pub fn act(
        &mut self,
        now: Instant,
        agent: &mut Agent<'_>,
        survey: &mut Survey<'_>,
        spec: &Spec,
        action: Action,
    ) -> u8 {
        agent.act_with(survey, spec, action, &mut |held| {
            self.series.insert(
                spec.ip,
                Series {
                    spec: spec.clone(),
                    begun: now,
                    left: &SERIES,
                },
            );
            self.speaker.announce(&held.link, held.address.ip)
        })
    }

    /// Cancels the remaining announcements of an address.
    pub fn be_silent(&mut self, ip: IpAddr) {
        self.series.remove(&ip);
    }

    /// The time at which [`Self::announce_again`] must next be called.
    pub fn deadline(&self) -> Instant {
        self.series.values().map(Series::due).min().unwrap_or(Instant::NEVER)
    }

    /// Sends the announcements that are due, for addresses that this host still has.
    pub fn announce_again(&mut self, now: Instant, survey: &mut Survey<'_>) {
        let mut all = std::mem::take(&mut self.series);
        all.retain(|_, series| {
            if now < series.due() {
                return true;
            }
            series.left = &series.left[1..];
            // Continue after an error, which may be transient, for example if the interface is briefly down.
            match survey.find(&series.spec) {
                Ok(None) => return false,
                Ok(Some(held)) => drop(self.speaker.announce(&held.link, held.address.ip)),
                Err(_) => {}
            }
            !series.left.is_empty()
        });
        self.series = all;
    }
}
