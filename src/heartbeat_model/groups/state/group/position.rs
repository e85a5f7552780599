//! A group's place in the order of the stops. After a reload, it is that of the old file until everything has stopped that
//! the reload stops, because the services were started in that order.

use ha_base::ids::NodeName;
use ha_conf::GroupSpec;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Position {
    pub family: NodeName,
    pub line: usize,
}

impl Position {
    pub fn of(spec: &GroupSpec) -> Self {
        Self {
            family: spec.node.clone(),
            line: spec.line,
        }
    }

    pub fn precedes(&self, other: &Self) -> bool {
        self.line < other.line && self.family == other.family
    }
}
