//! Status output for all instances, for `cl_status`.

use super::running::Running;
use super::switchover::Switch;
use super::{Machine, Role};
use ha_base::status::vrrp::{self, Instance, State};

impl Running {
    pub(super) fn word(&self) -> &'static str {
        self.role().map_or("INIT", Role::as_str)
    }
}

impl Machine {
    /// Returns the status of all instances, for `cl_status status`.
    pub fn status(&self) -> Vec<Instance> {
        let all = self.config.instances.iter().zip(&self.running).enumerate();
        let all = all.map(|(n, (i, running))| {
            let state = State::parse(running.word()).unwrap_or_default();
            let master = running.master.filter(|_| state == State::Backup);
            let refused = running.refused.as_ref().filter(|_| running.refused_until.is_some());
            Instance {
                name: i.name.clone(),
                group: self.group_of(n).map(|group| group.name.clone()),
                state,
                interface: i.interface.clone(),
                id: i.id.into(),
                priority: running.priority.into(),
                addresses: i.addresses.iter().map(|a| a.ip.to_string()).collect(),
                master: master.map(|(ip, _)| ip.to_string()),
                request: running.manual.answer.0,
                request_failure: running.manual.answer.1.map(str::to_owned),
                switch: match running.manual.switch {
                    _ if running.manual.is_leaving => vrrp::Switch::Leaving,
                    _ if self.is_in_maintenance => vrrp::Switch::Maintenance,
                    Some(Switch::Standby { .. }) => vrrp::Switch::Standby,
                    Some(Switch::Raised(_)) => vrrp::Switch::Takeover,
                    None => vrrp::Switch::None,
                },
                fault: running.faults.first().cloned(),
                refused: refused.map(|(why, ..)| why.to_string()),
                failing: running.failing.clone(),
                missing: running.missing.clone(),
                became_master: running.counts.became_master,
                failovers: running.counts.failovers,
            }
        });
        all.collect()
    }
}
