//! Tells a unit that has crashed from one that an administrator, a package or systemd itself is working on.

use super::family::{Family, Health};
use super::state::{Active, Kind, Unit};
use crate::facts;

/// systemd has restarted a unit this often, and its last run was shorter than this many microseconds.
const CRASH_LOOP: (u64, u64) = (3, 60_000_000);

impl Unit {
    /// systemd leaves the active state before it stops a process, but after a process has ended by itself.
    fn has_ended_by_itself(&self) -> bool {
        let was_first =
            self.main_exited <= self.exited && (self.active == Active::Failed || self.entered < self.main_exited);
        self.is_inactive() && (was_first || ["watchdog", "oom-kill"].contains(&self.result.as_str()))
    }

    fn is_in_transition(&self) -> bool {
        matches!(self.active, Active::Starting | Active::Stopping)
    }

    fn is_in_crash_loop(&self) -> bool {
        let (restarts, shortest_run) = CRASH_LOOP;
        self.is_in_transition()
            && !self.has_job
            && self.restarts >= restarts
            && self.main_exited.saturating_sub(self.main_started) < shortest_run
    }
}

impl Family {
    /// The named unit, and the parts that have been down since it became active. Other parts may be optional.
    fn affected(&self) -> impl Iterator<Item = &Unit> {
        let named = self.named();
        let is_affected = move |unit: &&Unit| unit.id == named.id || unit.exited > named.entered;
        self.essential().into_iter().filter(is_affected)
    }

    /// The unit whose own `Restart=` does not keep it running.
    pub fn crash_loop(&self) -> Option<&Unit> {
        self.affected().find(|unit| unit.is_in_crash_loop())
    }

    /// The unit whose failure is why the family is not working.
    pub fn failed(&self) -> Option<&Unit> {
        // A part whose start has failed has never been active.
        self.affected().chain(self.essential()).find(|unit| unit.has_failed())
    }

    /// The unit that has failed because its main process was killed.
    pub fn crashed(&self) -> Option<&Unit> {
        let has_crashed = |unit: &&Unit| unit.active == Active::Failed && unit.was_killed && unit.has_ended_by_itself();
        self.affected().find(has_crashed)
    }

    /// Whether the service has exited cleanly, and the next client of its socket would start it again.
    pub fn is_idle_behind_socket(&self) -> bool {
        let named = self.named();
        let is_listening =
            |trigger: &Unit| trigger.id.ends_with(".socket") && trigger.active == Active::Up && !trigger.has_job;
        named.active == Active::Inactive && named.is_down() && self.triggers().any(is_listening)
    }

    /// Whether the state is known to have been the same since this time.
    pub fn is_unchanged_since(&self, time: u64) -> bool {
        self.affected().all(|unit| (1..time).contains(&unit.changed))
    }

    /// Whether the state may be part of an external restart, which a repair must not disturb. A stop before `recently` is not.
    pub fn may_be_passing(&self, recently: u64) -> bool {
        let is_at_work = self.affected().any(|unit| unit.has_job || unit.is_in_transition());
        let was_stopped = self.health() != Health::Running && !self.affected().any(Unit::has_ended_by_itself);
        is_at_work || (was_stopped && !self.is_unchanged_since(recently))
    }

    pub fn main_processes(&self) -> impl Iterator<Item = u32> {
        self.essential().into_iter().filter_map(|unit| unit.main_process)
    }

    /// Describes a family that has not failed.
    pub fn fact(&self) -> facts::Unit {
        let essential = self.essential();
        let is_unwatchable = |unit: &&Unit| {
            let hides_its_daemon =
                unit.active == Active::Up && unit.kind == Kind::Forking && unit.main_process.is_none();
            hides_its_daemon || unit.has_job || unit.is_in_transition()
        };
        let is_down_for_now = |unit: &Unit| unit.is_in_transition() || (unit.has_job && unit.active != Active::Up);
        facts::Unit {
            is_changing: self.affected().any(is_down_for_now),
            entered: essential.iter().map(|unit| unit.entered).max().unwrap_or(0),
            processes: match essential.iter().any(is_unwatchable) {
                true => Vec::new(),
                false => self.main_processes().collect(),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_crash_is_repaired_without_waiting() {
        #[rustfmt::skip]
        let table = [
            // members                                           waits  changing  processes
            ("a up main",                                        false, false,    1),
            ("a up, b up main, c",                               false, false,    1),
            ("a up main, b up forking",                          false, false,    0),
            ("a up main, b job",                                 false, false,    0),
            ("a up main job",                                    true,  false,    0),
            ("a failed=signal entered=10 died=20 exited=21",     false, false,    0),
            ("a entered=10 died=20 exited=21",                   false, false,    0),
            ("a failed=watchdog entered=10 exited=20 died=21",   false, false,    0),
            ("a up, b failed entered=9 died=20 exited=21",       false, false,    0),
            ("a entered=10 exited=20 died=21",                   true,  false,    0),
            ("a failed=exit-code entered=10 exited=20 died=21",  true,  false,    0),
            ("a died=9 entered=10 exited=20",                    true,  false,    0),
            ("a entered=10 exited=20 died=21 changed=22",        false, false,    0),
            ("a entered=10 exited=200 died=201 changed=202",     true,  false,    0),
            ("a",                                                true,  false,    0),
            ("a up, b entered=9 exited=20 died=21",              true,  false,    0),
            ("a stopping job",                                   true,  true,     0),
            ("a up, b starting exited=20",                       true,  true,     0),
        ];
        for (text, waits, is_changing, processes) in table {
            let family = Family::sample(text);
            let fact = family.fact();
            let found = (family.may_be_passing(100), fact.is_changing, fact.processes.len());
            assert_eq!(found, (waits, is_changing, processes), "{text}");
        }
    }

    #[test]
    fn a_crash_loop_is_a_series_of_short_runs() {
        for (text, is_loop) in [
            ("a up, b starting exited=20 restarts=3 died=20", true),
            ("a starting restarts=3 died=20", true),
            ("a starting restarts=2 died=20", false),
            ("a starting restarts=3 died=90000000", false),
            ("a stopping job restarts=3 died=20", false),
            ("a up restarts=3", false),
        ] {
            assert_eq!(Family::sample(text).crash_loop().is_some(), is_loop, "{text}");
        }
    }
}
