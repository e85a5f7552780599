//! The devices outside the cluster: the ping node and the STONITH device.

use super::{Sim, What};
use crate::model::world::World;
use ha_base::ids::{JobId, MediumId};
use ha_base::time::Duration;
use ha_scripts::job::{Exit, FenceCommand, FenceVerb, Outcome};
use std::sync::Arc;

/// The round-trip time to the ping node.
const ECHO: Duration = Duration::from_millis(2);

impl Sim {
    /// The medium after the last network belongs to the ping node, which echoes every packet.
    pub(super) fn echo(&mut self, to: usize, medium: MediumId, bytes: Arc<[u8]>) {
        let loss = u64::from(self.net.ping_loss[to]);
        if self.net.is_broken(0, to) || self.net.is_filtered(to) || (loss > 0 && self.random.below(100) < loss) {
            return;
        }
        if self.now - self.machines[to].echoed_at >= self.config.deadtime / 2 {
            // The daemon finds that the silence has lasted until the reply arrives.
            self.observe(|watch, world| {
                watch.note_reasons(&World {
                    now: world.now + ECHO,
                    ..*world
                })
            });
            self.watch.changed();
        }
        self.machines[to].echoed_at = self.now;
        self.push(self.now + ECHO, What::Packet { to, medium, bytes });
    }

    /// Simulates a device that is sometimes slow and sometimes fails. After a failure, it may or may not have acted.
    pub(super) fn fence(&mut self, by: usize, job: JobId, command: &FenceCommand) {
        self.fencings += 1;
        let fails = self.random.below(1000) < self.config.fence_fails;
        let longest = [500, 5000, command.limit.as_millis() as u64][self.random.below(3) as usize];
        let took = Duration::from_millis(1 + self.random.below(longest));
        let mut output = String::new();
        if command.verb == FenceVerb::Hosts {
            output = self.names.iter().map(|n| format!("{n}\n")).collect();
        }
        let target = self.names.iter().position(|n| Some(n) == command.node.as_ref());
        if let Some(node) = target
            && (!fails || self.random.below(4) == 0)
        {
            let hit = Duration::from_millis(self.random.below(took.as_millis() as u64 + 1));
            self.push(self.now + hit, What::FenceHits { node });
        }
        let end = self.now + took;
        if target.is_some() {
            self.device_busy_until = self.device_busy_until.max(end);
        }
        self.observe(|watch, world| watch.progress.device_request(world, by, target, end, fails));
        let exit = match fails {
            false => Exit::Code(0),
            true if self.random.below(2) == 0 => Exit::TimedOut,
            true => Exit::Code(1),
        };
        let life = self.machines[by].life;
        let outcome = Outcome { exit, output, took };
        let end = What::JobEnds {
            node: by,
            life,
            job,
            outcome,
        };
        self.push(self.now + took, end);
    }
}
