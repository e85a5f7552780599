//! Which side wins when the halves of a cluster fence each other.
//!
//! Unless the configuration decides, the DC of two nodes wins, as it usually does in Pacemaker. The nodes agree on their last
//! DC, whereas their CIBs diverge as soon as a resource fails on one side.

use super::levels::{self, Step};
use crate::agents::protocol::How;
use crate::cib::{Cib, words};
use crate::policy::history;
use crate::policy::index::{IndexVec, NodeIndex};
use crate::policy::input::{Input, Role};
use ha_base::time::Duration;

/// How long the other node waits for the DC. The two notice a partition up to one keepalive apart, and the device needs
/// time to cut the power.
pub fn head_start(keepalive: Duration) -> Duration {
    keepalive + Duration::from_secs(1)
}

pub fn priority_delay(cib: &Cib) -> Duration {
    cib.property("priority-fencing-delay")
        .and_then(words::interval)
        .unwrap_or_default()
}

/// How long a lost node is given to fence this side first, in addition to the delay of its device. `head_start` is `None`
/// unless that node was the DC.
pub(super) fn extra_delay(cib: &Cib, input: &mut Input, node: &str, head_start: Option<Duration>) -> Duration {
    let Some(target) = input.node(node) else {
        return Duration::ZERO;
    };
    let members: Vec<NodeIndex> = input.nodes.indices().filter(|n| !input.nodes[*n].ping).collect();
    let online = members.iter().filter(|n| input.nodes[**n].online).count();
    if input.nodes[target].online || online * 2 > members.len() {
        return Duration::ZERO;
    }
    let weights = weights(cib, input);
    let least = members.iter().map(|n| weights[*n]).min();
    let most = members.iter().map(|n| weights[*n]).max();
    let by_priority = priority_delay(cib);
    if !by_priority.is_zero() && least != most {
        let is_most_important = Some(weights[target]) == most;
        return if is_most_important { by_priority } else { Duration::ZERO };
    }
    if let Some(head_start) = head_start
        && is_race(cib, input, &members)
    {
        return head_start;
    }
    Duration::ZERO
}

/// The total priority of the resources on each node.
fn weights(cib: &Cib, input: &mut Input) -> IndexVec<NodeIndex, i32> {
    let state = history::read(cib, input);
    let mut weights = input.nodes.filled(0);
    for ((rsc, on), history) in &state.on {
        let priority = input.resources[*rsc].priority.value();
        weights[*on] += match history.role {
            _ if priority == 0 => 0,
            Role::Stopped => 0,
            Role::Started | Role::Slave => priority,
            Role::Master => priority + 1,
        };
    }
    weights
}

/// Whether there are two nodes that can fence each other, and neither a witness nor the delay of any device separates them.
fn is_race(cib: &Cib, input: &Input, members: &[NodeIndex]) -> bool {
    if members.len() != 2 || input.settings.is_protected {
        return false;
    }
    let mut delays = Vec::new();
    for member in members {
        let node = &input.nodes[*member].uname;
        let levels = levels::of(cib, input, node, How::Off, &mut Vec::new());
        if levels.is_empty() {
            return false;
        }
        let delays_of = |step: &Step| <[Duration; 2]>::from(step.device.delay_range(node));
        delays.extend(levels.iter().flatten().flat_map(delays_of));
    }
    delays.iter().min() == delays.iter().max()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::draft::{Draft, Mode};
    use crate::policy::unpack::unpack;
    use ha_base::time::Wall;

    #[test]
    fn a_delay_on_any_device_replaces_the_head_start() {
        let levels = "fencing_topology one two";
        #[rustfmt::skip]
        let table = [
            ("pcmk_host_list=a",                 "pcmk_host_list=b",         "",                         true),
            ("pcmk_host_list=a delay=5",         "pcmk_host_list=b delay=5", "",                         true),
            ("x=1",                              "x=2",                      levels,                     true),
            ("pcmk_host_list=a",                 "pcmk_host_list=a",         "",                         false),
            ("pcmk_host_list=a",                 "pcmk_host_list=b delay=5", "",                         false),
            ("pcmk_delay_max=9",                 "pcmk_delay_max=9",         "",                         false),
            // These devices are asked for their nodes.
            ("x=1",                              "pcmk_delay_base=2",        "",                         false),
            ("x=1",                              "pcmk_delay_base=a:2s",     levels,                     false),
            ("x=1",                              "pcmk_delay_base=a:2s",     "fencing_topology one,two", false),
        ];
        for (one, two, topology, expected) in table {
            let text = format!(
                "node a\nnode b\nprimitive one stonith:external/x params {one}\n\
                 primitive two stonith:external/x params {two}\n{topology}\n"
            );
            let mut draft = Draft::new(Cib::empty());
            draft.load(&text, Mode::Update).unwrap();
            let cib = draft.cib();
            let input = unpack(&cib, Wall(0));
            let members: Vec<NodeIndex> = input.nodes.indices().collect();
            assert_eq!(is_race(&cib, &input, &members), expected, "{text}");
        }
    }
}
