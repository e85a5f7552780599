//! The faults that have been injected into the agents.

use std::collections::BTreeSet;

/// How one call of an agent fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The operation has its effect anyway.
    pub acts: bool,
    /// The agent does not exit until it is killed at its timeout.
    pub hangs: bool,
}

/// Every call of one operation of a resource fails without having its effect. A reboot does not end this fault.
#[derive(Debug)]
pub struct Defect {
    pub rsc: &'static str,
    /// `disk` stands for the calls that use it: a start, and any other while the resource is active.
    pub op: &'static str,
    /// `None` stands for every node.
    pub node: Option<usize>,
    pub hangs: bool,
    pub until: u64,
}

#[derive(Debug, Default)]
pub struct Faults {
    /// The operations whose next call fails. `monitor` includes `probe`.
    next_calls: Vec<(&'static str, Fault)>,
    /// Each with whether a stop has met it.
    defects: Vec<(Defect, bool)>,
    /// A stop has met one of those.
    pub has_stop_failed: bool,
    /// The resources whose agents have hung.
    pub timed_out: BTreeSet<String>,
}

impl Faults {
    pub fn fail_next(&mut self, op: &'static str, fault: Fault) {
        self.next_calls.push((op, fault));
    }

    pub fn add(&mut self, defect: Defect) {
        self.defects.push((defect, false));
    }

    pub fn repair_calls(&mut self, rsc: &str, op: &str, node: Option<usize>) {
        self.defects
            .retain(|(defect, _)| (defect.rsc, defect.op, defect.node) != (rsc, op, node));
    }

    pub fn repair(&mut self) {
        self.next_calls.clear();
        self.defects.clear();
    }

    /// The fault of a call that is beginning, if it has one.
    pub fn take(&mut self, rsc: &str, node: usize, op: &str, is_active: bool, now: u64) -> Option<Fault> {
        let fault = self
            .of_defect(rsc, node, op, is_active, now)
            .or_else(|| self.of_next_call(op))?;
        if fault.hangs {
            self.timed_out.insert(rsc.to_owned());
        }
        Some(fault)
    }

    fn of_defect(&mut self, rsc: &str, node: usize, op: &str, is_active: bool, now: u64) -> Option<Fault> {
        let covers = |name: &str| name == op || name == "disk" && (is_active || op == "start");
        let (defect, has_met_stop) = self.defects.iter_mut().find(|(defect, _)| {
            covers(defect.op) && defect.rsc == rsc && defect.node.is_none_or(|on| on == node) && now < defect.until
        })?;
        *has_met_stop |= op == "stop";
        self.has_stop_failed |= *has_met_stop;
        Some(Fault {
            acts: false,
            hangs: defect.hangs,
        })
    }

    fn of_next_call(&mut self, op: &str) -> Option<Fault> {
        let matches = |name: &str| name == op || name == "monitor" && op == "probe";
        let at = self.next_calls.iter().position(|(name, _)| matches(name))?;
        Some(self.next_calls.remove(at).1)
    }

    /// Whether a stop of the resource has met a fault that has not ended yet.
    pub fn is_stop_failing(&self, rsc: &str, now: u64) -> bool {
        self.defects
            .iter()
            .any(|(defect, has_met_stop)| *has_met_stop && defect.rsc == rsc && now < defect.until)
    }
}
