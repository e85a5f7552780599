//! Withholds the failure of a recurring monitor while the package manager is at work, and shows what repairs wait for.

use ha_base::problem::Condition;
use ha_crm_model::agents::executor::Ended;
use ha_crm_model::agents::operation::LrmOrder;
use ha_scripts::facts::{self, Fact};
use ha_scripts::packages::{self, Postponed};
use ha_scripts::status::{OK, PROMOTED};
use std::collections::BTreeSet;

#[derive(Debug, Default)]
pub struct Upgrades {
    /// The resources whose last reported result is that of a successful recurring monitor.
    healthy: BTreeSet<String>,
    postponed: Postponed,
    /// The units that systemd was stopping or starting for another program during their last monitor.
    changing: BTreeSet<String>,
}

impl Upgrades {
    /// Call this with every result. After a timeout, the package manager may be hanging for the same reason.
    pub fn withholds(&mut self, order: &LrmOrder, ended: &Ended, has_timed_out: bool) -> bool {
        if order.op == "notify" {
            return false;
        }
        let rsc = &order.rsc;
        let fact = facts::find(&ended.output);
        let recurs = !order.interval.is_zero();
        if recurs && [OK, PROMOTED].contains(&ended.rc) {
            self.healthy.insert(rsc.clone());
        } else if recurs
            && !has_timed_out
            && fact != Some(Fact::Crash)
            && self.healthy.contains(rsc)
            && let Some(delay) = self.postponed.postpone(ha_sys::now(), rsc, packages::busy_manager())
        {
            log::error!(target: &Condition::PostponedRepair.raise(rsc), "resource {rsc} is failing its monitor; {delay}");
            return true;
        } else {
            self.healthy.remove(rsc);
        }
        let was_waiting = self.postponed.end(rsc) | self.changing.remove(rsc);
        if matches!(fact, Some(Fact::Unit(unit)) if unit.is_changing) {
            self.changing.insert(rsc.clone());
            log::error!(
                target: &Condition::PostponedRepair.raise(rsc),
                "resource {rsc} is NOT AVAILABLE: systemd is still stopping or starting it; waiting"
            );
        } else if was_waiting {
            Condition::PostponedRepair.clear(rsc);
        }
        false
    }
}
