//! The migrations that have not been completed, and what has happened during them.

use super::{Role, World};
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub(super) struct Migration {
    pub source: usize,
    pub target: usize,
    /// The cluster may recover by stopping both ends.
    pub is_interrupted: bool,
    pub has_arrived: bool,
    pub has_lost_lrmd: bool,
    pub lost_crmds: BTreeSet<usize>,
}

impl World {
    pub fn has_migrated_from(&self, rsc: &str, node: usize) -> bool {
        self.role(rsc, node) == Role::Stopped
            && self
                .migrations
                .get(rsc)
                .is_some_and(|migration| migration.source == node)
    }

    pub fn interrupt_migrations(&mut self) {
        for migration in self.migrations.values_mut() {
            migration.is_interrupted = true;
        }
    }

    pub fn interrupt_migrations_outside(&mut self, serving: &[usize]) {
        for migration in self.migrations.values_mut() {
            migration.is_interrupted |= !serving.contains(&migration.source) || !serving.contains(&migration.target);
        }
    }

    /// A migration ends with the stop on its source, or with a new start.
    pub(super) fn advance_migration(&mut self, rsc: &str, node: usize, op: &str) {
        let is_forgotten = self.is_migration_forgotten(rsc);
        let Some(migration) = self.migrations.get_mut(rsc) else {
            return;
        };
        migration.has_arrived |= op == "migrate_from";
        let is_complete = op == "stop" && node == migration.source && migration.has_arrived;
        if is_complete || op == "start" && !is_forgotten {
            self.migrations.remove(rsc);
        }
    }

    pub(super) fn is_migration_forgotten(&self, rsc: &str) -> bool {
        self.migrations
            .get(rsc)
            .is_some_and(|migration| migration.has_lost_lrmd && migration.lost_crmds.is_superset(&self.powered))
    }
}
