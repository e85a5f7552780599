//! Random sequences of commands and script results, judged by what the scripts have done to a modelled machine.

use super::*;
use crate::groups::execution::clock::Clock;
use crate::groups::tests::fixtures::{advance, file, outcome};
use ha_base::sorted::Set;
use ha_base::time::Duration;
use ha_scripts::job::{Command, Exit, Verb};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

const OPTIONAL: [&str; 5] = ["10.0.0.2", "db", "web", "10.0.0.3", "mail"];

/// The bits of `choice` select the resources after the key.
fn line(choice: u8) -> GroupSpec {
    let selected = OPTIONAL.iter().enumerate().filter(|(bit, _)| choice >> bit & 1 == 1);
    let words: Vec<&str> = selected.map(|(_, word)| *word).collect();
    file(&format!("a 10.0.0.1 {}\n", words.join(" "))).groups.remove(0)
}

struct Machine {
    group: Group,
    scripts: ScriptQueue,
    script: Option<Command>,
    /// A service is up even after a failed start.
    up: Set<ResourceName>,
}

impl Machine {
    fn command(&mut self, kind: u8, choice: u8) {
        let (group, scripts, permit) = (&mut self.group, &mut self.scripts, Permit::unchecked());
        let can_change = group.can_change() && group.change_failure.is_none();
        match kind {
            0 | 1 => group.acquire(permit, scripts, "test"),
            2 => group.release(scripts, "test"),
            3 => group.restart(scripts, usize::from(choice % 4), "test"),
            4 => group.reclaim(scripts),
            5 => group.restore(permit, scripts, "10.0.0.2"),
            6 => {
                group.plan_check(DueCheck::AfterLinkReturned);
                group.run_due_check(permit, scripts);
            }
            7 => group.redefine(line(choice)),
            8 if group.is_blocked() && !group.is_in_script() => group.undo_stop(scripts.now.mono, false),
            8 => group.retry_now(scripts.now.mono),
            _ if !can_change => {}
            _ if group.change().outgoing().next().is_some() => group.stop_outgoing(scripts),
            _ => group.start_incoming(permit, scripts),
        }
        self.take_order(false);
    }

    fn take_order(&mut self, had_permit: bool) {
        for (_, command) in std::mem::take(&mut self.scripts.orders) {
            let is_restored = self.group.is_blocked() && command.resource.address().is_some();
            assert!(command.verb != Verb::Start || (had_permit && (self.group.is_wanted_here() || is_restored)));
            assert_eq!(self.script.replace(command), None, "two scripts at once");
        }
    }

    /// Ends the running script, or else lets the group continue.
    fn advance(&mut self, fails: bool, is_alone: bool) {
        let Some(Command { resource, verb, .. }) = self.script.take() else {
            self.scripts.now.mono += Duration::from_secs(1);
            let clock = Clock::new(self.scripts.now);
            self.group.timer(&mut self.scripts, &clock);
            self.group.unblock_if_stopped(clock.now());
            self.group.retry_stop(&clock);
            self.take_order(false);
            advance(&mut self.group, &mut self.scripts);
            return self.take_order(true);
        };
        match verb {
            Verb::Start if !fails || resource.address().is_none() => drop(self.up.insert(resource.name.clone())),
            Verb::Stop if !fails => drop(self.up.remove(&resource.name)),
            Verb::Start | Verb::Stop | Verb::Status => {}
        }
        let outcome = match verb {
            Verb::Status if self.up.contains(&resource.name) => outcome(Exit::Code(0), "running"),
            Verb::Status => outcome(Exit::Code(3), "stopped"),
            Verb::Start | Verb::Stop => outcome(Exit::Code(fails.into()), ""),
        };
        let circumstances = Circumstances {
            is_alone,
            ..Circumstances::default()
        };
        self.group.job_ended(&mut self.scripts, &outcome, circumstances);
        self.take_order(false);
    }

    /// Whatever is up would be inherited by the next core.
    fn check(&self) {
        let held = self.group.as_held().map(|held| held.resources).unwrap_or_default();
        assert!(
            self.up.iter().all(|name| held.contains(name)),
            "{:?} is up: {:?}",
            self.up,
            self.group
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(42), cases: 500, ..ProptestConfig::default() })]

    #[test]
    fn no_resource_is_forgotten_and_a_release_stops_everything(
        first in any::<u8>(),
        steps in prop::collection::vec((0..40_u8, any::<u8>()), 0..300),
    ) {
        let mut machine = Machine {
            group: Group::new(line(first), Instant::default()),
            scripts: ScriptQueue::default(),
            script: None,
            up: Set::new(),
        };
        for (kind, choice) in steps {
            match kind {
                0..12 => machine.command(kind, choice),
                _ => machine.advance(choice < 20, choice % 2 == 0),
            }
            machine.check();
        }
        machine.command(2, 0);
        (0..40).for_each(|_| machine.advance(false, false));
        prop_assert!(machine.group.is_stopped() && machine.up.is_empty(), "{:?}", machine.group);
    }
}
