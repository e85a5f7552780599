//! A script for a resource whose group this node does not hold.

use ha_base::ids::ResourceName;
use ha_conf::ResourceSpec;
use ha_scripts::job::Verb;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    Poll,
    Stop,
    /// `status` after a failed stop.
    Verify,
}

#[derive(Clone, Debug)]
pub struct Step {
    pub group: ResourceName,
    pub resource: ResourceSpec,
    pub action: Action,
}

impl Step {
    pub fn new(group: &ResourceName, resource: &ResourceSpec, action: Action) -> Self {
        Self {
            group: group.clone(),
            resource: resource.clone(),
            action,
        }
    }

    pub fn verb(&self) -> Verb {
        match self.action {
            Action::Poll | Action::Verify => Verb::Status,
            Action::Stop => Verb::Stop,
        }
    }
}
