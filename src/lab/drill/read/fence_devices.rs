//! Replaces fence devices with one that powers off a lab node, and fails when the original would.

use super::Draft;
use crate::drill::blueprint::Content;
use crate::drill::cluster::Fencing;
use crate::drill::stubs::Stub;
use crate::plan::Plan;

pub(super) const AGENT: &str = "fence_lab";
/// Parts of the names of agents and plugins.
const ONBOARD: [&str; 11] = [
    "amt", "drac", "ilo", "imm", "ipmi", "irmc", "redfish", "riloe", "rsa", "rsb", "ssh",
];
const STORAGE: [&str; 3] = ["mpath", "sbd", "scsi"];

/// Returns the parameters for [`AGENT`] in place of a device of this type, or `None` if the device resets nothing.
pub(super) fn replace(kind: &str, draft: &mut Draft) -> Option<Vec<(&'static str, String)>> {
    let is_one_of = |words: &[&str]| words.iter().any(|word| kind.contains(word));
    let address = ("ip", Plan::client_address(0).to_string());
    let (fencing, parameters) = match kind {
        "null" => return None,
        "meatware" => (Fencing::Manual, None),
        _ if kind.contains("kdump") => (Fencing::Kdump, Some(vec![("kdump", "1".to_owned())])),
        _ if is_one_of(&STORAGE) => (Fencing::Storage, Some(Vec::new())),
        _ if is_one_of(&ONBOARD) => (Fencing::Onboard, Some(vec![address, ("onboard", "1".to_owned())])),
        _ => (Fencing::Network, Some(vec![address])),
    };
    draft.cluster.fencing = draft.cluster.fencing.max(fencing);
    if parameters.is_some() {
        draft
            .blueprint
            .add(format!("stonith/{AGENT}"), Content::Stub(Stub::Fence));
        draft
            .cluster
            .leave_untested(format!("the real fence device {kind}, and its parameters"));
    }
    parameters
}

/// A device controls the nodes that its parameters name. If they name none, it is assumed to control all.
pub(super) fn hosts(parameters: &str, nodes: &[String]) -> Vec<String> {
    let words: Vec<&str> = parameters
        .split(|c: char| c.is_whitespace() || ",;:=\"".contains(c))
        .collect();
    let is_named = |node: &&String| words.iter().any(|word| word.eq_ignore_ascii_case(node));
    let named: Vec<String> = nodes.iter().filter(is_named).cloned().collect();
    if named.is_empty() { nodes.to_vec() } else { named }
}
