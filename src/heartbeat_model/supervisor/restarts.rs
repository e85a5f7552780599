//! The restart policy for the core, heir and lookout processes.

use ha_base::record;
use ha_base::time::{Duration, Instant};

/// A process that dies sooner than this after its start has died quickly. This is also the longest interval between
/// two starts.
const QUICK: Duration = Duration::from_secs(1);
/// This many quick deaths in a row are followed by an immediate restart.
const IMMEDIATE: u32 = 5;
/// The interval between two starts after one more quick death. It doubles with each further one.
const FIRST_INTERVAL: Duration = Duration::from_millis(25);

/// A process that the master keeps running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Child {
    Core,
    Heir,
    Lookout,
}

impl Child {
    /// In the order in which they are started.
    pub const ALL: [Self; 3] = [Self::Core, Self::Heir, Self::Lookout];

    pub fn as_str(self) -> &'static str {
        match self {
            Self::Core => "core",
            Self::Heir => "heir",
            Self::Lookout => "lookout",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Life {
    /// The time of the last start.
    started: Instant,
    /// The time of the next start, which is never while the process is running.
    due: Instant,
    quick_deaths: u32,
}

/// When each child is started. Initially, all are due.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Children {
    core: Life,
    heir: Life,
    lookout: Life,
}

record!(for struct Life { started, due, quick_deaths });
record!(for struct Children { core, heir, lookout });

impl Children {
    fn life(&mut self, child: Child) -> &mut Life {
        match child {
            Child::Core => &mut self.core,
            Child::Heir => &mut self.heir,
            Child::Lookout => &mut self.lookout,
        }
    }

    /// Returns a child that is due, and counts it as running.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<Child> {
        let child = Child::ALL.into_iter().find(|child| self.life(*child).due <= now)?;
        let life = self.life(child);
        (life.started, life.due) = (now, Instant::NEVER);
        Some(child)
    }

    /// Schedules the restart of a child that has died or could not be started. Returns the delay.
    pub(super) fn died(&mut self, now: Instant, child: Child) -> Duration {
        let life = self.life(child);
        if life.due == Instant::NEVER {
            life.quick_deaths = match now - life.started < QUICK {
                true => life.quick_deaths.saturating_add(1),
                false => 0,
            };
            let doublings = life.quick_deaths.checked_sub(IMMEDIATE + 1);
            let interval = doublings.map(|n| FIRST_INTERVAL.saturating_mul(2u32.saturating_pow(n)));
            life.due = now.max(life.started + interval.unwrap_or_default().min(QUICK));
        }
        life.due - now
    }

    pub(super) fn deadline(&self) -> Instant {
        self.core.due.min(self.heir.due).min(self.lookout.due)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restarts_are_immediate_until_a_process_keeps_dying_and_never_end() {
        #[rustfmt::skip]
        let table: [(&[u64], &[u128]); 4] = [
            // the length of each life, and the delay after it, in milliseconds
            (&[1000; 8],                          &[0; 8]),
            (&[0; 14],                            &[0, 0, 0, 0, 0, 25, 50, 100, 200, 400, 800, 1000, 1000, 1000]),
            (&[60; 9],                            &[0, 0, 0, 0, 0, 0, 0, 40, 140]),
            (&[0, 0, 0, 0, 0, 0, 0, 1000, 0, 0],  &[0, 0, 0, 0, 0, 25, 50, 0, 0, 0]),
        ];
        for child in Child::ALL {
            for (lives, want) in table {
                let (mut children, mut now) = (Children::default(), Instant::from_millis(5000));
                while children.take_due(now).is_some() {}
                let delays = lives.iter().map(|life| {
                    now += Duration::from_millis(*life);
                    let delay = children.died(now, child);
                    now += delay;
                    assert_eq!(children.deadline(), now);
                    assert_eq!([(); 2].map(|()| children.take_due(now)), [Some(child), None]);
                    delay.as_millis()
                });
                assert_eq!(delays.collect::<Vec<_>>(), want, "{child:?} {lives:?}");
            }
        }
    }
}
