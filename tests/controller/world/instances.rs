//! An agent finds its instance by the parameter `dir`, as real ones do by a pid file or a port.

use super::{Role, World};
use crate::intent::Parameters;
use crate::violation::{Symptom, Violation};
use ha_crm_model::agents::LrmOrder;

#[derive(Debug)]
pub(super) struct Instance {
    parameters: Parameters,
    is_cleaned_up: bool,
}

fn parameters_of(order: &LrmOrder) -> Parameters {
    Parameters::read(|name| order.params.get(name).map(String::as_str))
}

impl World {
    /// The parameters with which a copy was started.
    pub fn parameters(&self, rsc: &str, node: usize) -> Option<&Parameters> {
        self.instances
            .get(&(rsc.to_owned(), node))
            .map(|instance| &instance.parameters)
    }

    pub fn note_cleanup(&mut self, rsc: &str, node: usize) {
        self.lift_ban(rsc, node);
        if let Some(instance) = self.instances.get_mut(&(rsc.to_owned(), node)) {
            instance.is_cleaned_up = true;
        }
    }

    pub(super) fn create_instance(&mut self, order: &LrmOrder, node: usize) {
        let instance = Instance {
            parameters: parameters_of(order),
            is_cleaned_up: false,
        };
        self.instances.insert((order.rsc.clone(), node), instance);
    }

    /// An operation that misses the running instance would leave it running unnoticed.
    pub(super) fn check_instance(&mut self, order: &LrmOrder, node: usize, op: &str) {
        let place = (order.rsc.clone(), node);
        let is_running = self.role(&order.rsc, node) > Role::Stopped;
        let Some(instance) = self.instances.get_mut(&place) else {
            return;
        };
        if op == "probe" || op == "reload-agent" {
            instance.parameters.tuning = parameters_of(order).tuning;
        }
        // As with Pacemaker, these get the new parameters. The stop that follows must not.
        let may_miss = matches!(op, "notify" | "demote" | "monitor");
        if may_miss || !is_running || instance.parameters.dir == parameters_of(order).dir {
            return;
        }
        let is_migrating = op.starts_with("migrate") || op == "stop" && self.migrations.contains_key(&order.rsc);
        let is_cleared = op == "probe" || op == "stop" && instance.is_cleaned_up;
        let symptoms = [
            (is_migrating, Symptom::Migration),
            (is_cleared, Symptom::ClearedHistory),
        ];
        self.violate(Violation::WrongInstance(place).with_first(&symptoms));
    }
}
