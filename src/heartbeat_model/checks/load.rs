//! How many times longer than usual a check may take, because this machine's CPUs, memory or disks are overloaded,
//! or because the service's unit is being throttled.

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
    pub pressures: Vec<Pressure>,
}

/// The time for which all tasks of the machine or of a unit have waited for one resource.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Pressure {
    /// The unit's `status` check.
    pub unit: Option<usize>,
    /// Names the resource, and the part of the unit.
    pub source: String,
    pub stalled_us: u64,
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

#[derive(Clone, Debug)]
struct Period {
    from: Instant,
    to: Instant,
    slowdown: f64,
    /// The units that were slower than the machine.
    units: Vec<(usize, f64)>,
}

impl Period {
    fn slowdown(&self, is_relevant: impl Fn(usize) -> bool) -> f64 {
        let units = self.units.iter().filter(|(unit, _)| is_relevant(*unit));
        units.fold(self.slowdown, |worst, (_, slowdown)| worst.max(*slowdown))
    }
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
            let mut units = Vec::new();
            for new in &sample.pressures {
                let Some(old) = old.pressures.iter().find(|old| old.source == new.source) else {
                    continue;
                };
                let waiting = pressure_slowdown(new.stalled_us.saturating_sub(old.stalled_us), now - from);
                match new.unit {
                    None => slowdown = slowdown.max(waiting),
                    Some(unit) => units.extend((waiting > slowdown).then_some((unit, waiting))),
                }
            }
            if self.periods.len() == MOST_PERIODS {
                self.periods.pop_front();
            }
            self.periods.push_back(Period {
                from,
                to: now,
                slowdown,
                units,
            });
        }
        self.last = Some((now, sample));
    }

    /// The average since then, for a check of the units that are relevant. A disk that has stalled for a long time is
    /// hung, which is not load.
    pub fn since(&self, began: Instant, now: Instant, is_relevant: impl Fn(usize) -> bool) -> Slowdown {
        if self.stalls.values().any(|since| now - *since < LONGEST_STALL) {
            return Slowdown(STALLED);
        }
        let (mut sum, mut time) = (0.0, 0.0);
        for period in self.periods.iter().filter(|period| period.to > began) {
            let length = (period.to - period.from.max(began)).as_secs_f64();
            sum += period.slowdown(&is_relevant) * length;
            time += length;
        }
        let latest = self.periods.back().map_or(1.0, |period| period.slowdown(&is_relevant));
        Slowdown(if time > 0.0 { sum / time } else { latest })
    }
}

fn pressure_slowdown(stalled_us: u64, period: Duration) -> f64 {
    let share = stalled_us as f64 / period.as_micros().max(1) as f64;
    1.0 / (1.0 - share).max(1.0 / STALLED)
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
                    pressures: Vec::new(),
                };
                load.add(Instant::from_millis(second * 1000), sample);
            }
            let slowdown = load.since(Instant::from_millis(2000), Instant::from_millis(seconds * 1000), |_| {
                true
            });
            assert_eq!(slowdown, Slowdown(expected), "row {row}");
        }
    }

    #[test]
    fn the_pressure_on_a_unit_concerns_only_its_own_checks() {
        for (unit, relevant, expected) in [(None, 1, 4.0), (Some(1), 1, 4.0), (Some(2), 1, 1.0)] {
            let mut load = Load::default();
            for second in 0..=5 {
                let pressure = Pressure {
                    unit,
                    source: "memory".to_owned(),
                    stalled_us: 750_000 * second,
                };
                let sample = Sample {
                    pressures: vec![pressure],
                    ..Sample::default()
                };
                load.add(Instant::from_millis(second * 1000), sample);
            }
            let slowdown = load.since(Instant::default(), Instant::from_millis(5000), |unit| unit == relevant);
            assert_eq!(slowdown, Slowdown(expected), "{unit:?}");
        }
    }
}
