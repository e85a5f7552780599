//! How many times longer than usual a check may take, because this machine's CPUs or disks are overloaded.

use super::disks::LONGEST_STALL;
use ha_base::sorted::Map;
use ha_base::time::{Duration, Instant};
use std::collections::VecDeque;

/// Timeouts are chosen with a margin, so a smaller slowdown does not explain one.
const OVERLOADED: f64 = 2.0;
/// The slowdown while a disk completes nothing.
const STALLED: f64 = 100.0;
/// A healthy disk of any kind completes a request within this many milliseconds.
const USUAL_LATENCY: f64 = 25.0;
/// A durable write of a new file needs about this many requests, one after another.
const REQUESTS_PER_WRITE: f64 = 4.0;
const MOST_PERIODS: usize = 1024;

/// The kernel's counters at one moment.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Sample {
    /// The tasks that are running or waiting for a CPU.
    pub runnable: u64,
    pub cpus: u64,
    /// All CPU time, and the part of it that a hypervisor has withheld.
    pub ticks: u64,
    pub stolen_ticks: u64,
    pub disks: Map<String, DiskCounters>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct DiskCounters {
    /// The completed requests, and the sum of their durations.
    pub requests: u64,
    pub request_ms: u64,
    pub in_flight: u64,
    /// The time with any request in flight.
    pub busy_ms: u64,
}

#[derive(Clone, Copy, PartialEq, PartialOrd, Debug, Default)]
pub struct Slowdown(f64);

impl Slowdown {
    /// What a durable write that has taken this long shows.
    pub fn of_write(took: Duration) -> Self {
        Self(took.as_secs_f64() * 1000.0 / (USUAL_LATENCY * REQUESTS_PER_WRITE))
    }

    #[must_use]
    pub fn max(self, other: Self) -> Self {
        Self(self.0.max(other.0))
    }

    pub fn is_overload(self) -> bool {
        self.0 >= OVERLOADED
    }

    /// Whether a healthy service may give no answer within `waited`, although `timeout` is normally enough.
    pub fn explains(self, waited: Duration, timeout: Duration) -> bool {
        self.is_overload() && waited.as_secs_f64() < timeout.as_secs_f64() * self.0
    }
}

#[derive(Clone, Copy, Debug)]
struct Period {
    from: Instant,
    to: Instant,
    slowdown: f64,
}

#[derive(Clone, Debug, Default)]
pub struct Load {
    last: Option<(Instant, Sample)>,
    periods: VecDeque<Period>,
    /// The disks that have requests in flight, and since when they have completed none.
    stalls: Map<String, Instant>,
}

impl Load {
    pub fn add(&mut self, now: Instant, sample: Sample) {
        if let Some((from, old)) = self.last.take() {
            let mut slowdown = cpu_slowdown(&old, &sample);
            let mut stalls = Map::new();
            for (name, new) in sample.disks.iter() {
                let Some(old) = old.disks.get(name) else { continue };
                let requests = new.requests.saturating_sub(old.requests);
                let is_busy = Duration::from_millis(new.busy_ms.saturating_sub(old.busy_ms)) >= (now - from) / 2;
                if requests == 0 && old.in_flight > 0 && new.in_flight > 0 {
                    stalls.insert(name.clone(), self.stalls.get(name).copied().unwrap_or(from));
                } else if requests > 0 && is_busy {
                    let latency = new.request_ms.saturating_sub(old.request_ms) as f64 / requests as f64;
                    slowdown = slowdown.max(latency / USUAL_LATENCY);
                }
            }
            self.stalls = stalls;
            if self.periods.len() == MOST_PERIODS {
                self.periods.pop_front();
            }
            self.periods.push_back(Period {
                from,
                to: now,
                slowdown,
            });
        }
        self.last = Some((now, sample));
    }

    /// The average since then. A disk that has stalled for a long time is hung, which is not load.
    pub fn since(&self, began: Instant, now: Instant) -> Slowdown {
        if self.stalls.values().any(|since| now - *since < LONGEST_STALL) {
            return Slowdown(STALLED);
        }
        let (mut sum, mut time) = (0.0, 0.0);
        for period in self.periods.iter().filter(|period| period.to > began) {
            let length = (period.to - period.from.max(began)).as_secs_f64();
            sum += period.slowdown * length;
            time += length;
        }
        let latest = self.periods.back().map_or(1.0, |period| period.slowdown);
        Slowdown(if time > 0.0 { sum / time } else { latest })
    }
}

fn cpu_slowdown(old: &Sample, new: &Sample) -> f64 {
    let per_cpu = (old.runnable + new.runnable) as f64 / (2 * new.cpus.max(1)) as f64;
    let ticks = new.ticks.saturating_sub(old.ticks);
    let granted = ticks.saturating_sub(new.stolen_ticks.saturating_sub(old.stolen_ticks));
    per_cpu.max(1.0) * (ticks.max(1) as f64 / granted.max(1) as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_scarcest_resource_decides() {
        #[rustfmt::skip]
        let table = [
            // each second: runnable, stolen %, requests, ms each, busy ms; seconds   slowdown
            (1,  0,  0,    0,    0,    10,  1.0),
            (16, 0,  0,    0,    0,    10,  8.0),
            (4,  75, 0,    0,    0,    10,  8.0),
            (1,  0,  9000, 1,    1000, 10,  1.0),
            (1,  0,  100,  500,  1000, 10,  20.0),
            (1,  0,  1,    100,  100,  10,  1.0),
            (1,  0,  0,    0,    1000, 30,  STALLED),
            (1,  0,  0,    0,    1000, 40,  1.0),
            (16, 0,  0,    0,    1000, 40,  8.0),
        ];
        for (row, (runnable, stolen, requests, latency, busy, seconds, expected)) in table.into_iter().enumerate() {
            let mut load = Load::default();
            for second in 0..=seconds {
                let disk = DiskCounters {
                    requests: requests * second,
                    request_ms: requests * latency * second,
                    in_flight: busy / 1000,
                    busy_ms: busy * second,
                };
                let sample = Sample {
                    runnable,
                    cpus: 2,
                    ticks: 100 * second,
                    stolen_ticks: stolen * second,
                    disks: [("sda".to_owned(), disk)].into_iter().collect(),
                };
                load.add(Instant::from_millis(second * 1000), sample);
            }
            let slowdown = load.since(Instant::from_millis(2000), Instant::from_millis(seconds * 1000));
            assert_eq!(slowdown, Slowdown(expected), "row {row}");
        }
    }
}
