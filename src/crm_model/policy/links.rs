//! Keeps virtual IPs off nodes whose interface for them is down or has no carrier, unless that would stop a resource.
//! A node that has been reset for a resource is avoided in the same way.

use super::history::State;
use super::input::{Input, NodeIndex, ResourceIndex, Role};
use super::place::Places;
use super::resets;

/// Transient node attribute: a space-separated list of the resources for which the node has no working link.
pub const NO_LINK: &str = "hb-no-link";

/// Like [`NO_LINK`], for links that work again but have not been stable for long.
pub const UNSTABLE_LINK: &str = "hb-unstable-link";

pub(super) type Ban = (ResourceIndex, NodeIndex);

fn listed(input: &Input, attribute: &str) -> Vec<Ban> {
    let mut bans = Vec::new();
    for (n, node) in input.nodes.indexed() {
        let ids = node
            .transient
            .get(attribute)
            .into_iter()
            .flat_map(|ids| ids.split_whitespace());
        bans.extend(ids.filter_map(|id| Some((input.resource(id)?, n))));
    }
    bans
}

/// The resources for which a node has no working link.
pub fn dead_links(input: &Input) -> Vec<(ResourceIndex, NodeIndex)> {
    listed(input, NO_LINK)
}

/// `place` computes the placement with the given bans.
pub(super) fn avoid_dead_links(input: &Input, state: &State, place: impl Fn(&[Ban]) -> Places) -> Places {
    let dead = dead_links(input);
    let mut bans = Vec::new();
    // With neither quorum nor a link, this node is probably the isolated one, so it starts no member of the group.
    for (r, n) in dead.iter().filter(|_| !input.settings.quorate) {
        let members = input.primitives(input.top(*r));
        if members.iter().all(|member| !state.running_on(*member).contains(n)) {
            bans.extend(members.into_iter().map(|member| (member, *n)));
        }
    }
    let mut places = place(&bans);
    for wanted in [dead, resets::avoided(input, state), listed(input, UNSTABLE_LINK)] {
        places = add_harmless(&mut bans, wanted, places, &place);
    }
    places
}

/// Adds to `accepted` the `bans` that stop nothing in the `usual` placement, and returns the resulting placement.
fn add_harmless(
    accepted: &mut Vec<Ban>,
    mut bans: Vec<Ban>,
    usual: Places,
    place: &impl Fn(&[Ban]) -> Places,
) -> Places {
    let masters = |places: &Places| places.role.iter().filter(|role| **role == Role::Master).count();
    while !bans.is_empty() {
        let tried = place(&[&accepted[..], &bans].concat());
        let is_lost = |r: ResourceIndex| usual.node[r].is_some() && tried.node[r].is_none();
        let count = |places: &Places| places.node.iter().flatten().count();
        let before = bans.len();
        bans.retain(|(r, _)| !is_lost(*r));
        if bans.len() == before {
            let keeps_everything = count(&tried) >= count(&usual) && masters(&tried) >= masters(&usual);
            if !keeps_everything {
                break;
            }
            accepted.append(&mut bans);
            return tried;
        }
    }
    usual
}

#[cfg(test)]
mod tests {
    use super::super::{history, place::place, unpack::unpack};
    use crate::cib::Cib;
    use ha_base::time::Wall;

    /// The node of `web`, which is grouped with `vip` and prefers n1.
    fn node_of_web(no_link: [&str; 2], constraints: &str, quorum: u8) -> Option<String> {
        let state = |n: usize| {
            let unstable = no_link[n - 1]
                .strip_prefix("unstable ")
                .map(|ids| (super::UNSTABLE_LINK, ids));
            let (name, ids) = unstable.unwrap_or((super::NO_LINK, no_link[n - 1]));
            format!(
                "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'>\
                 <transient_attributes id='{n}'><instance_attributes id='s{n}'>\
                 <nvpair id='p{n}' name='{name}' value='{ids}'/></instance_attributes></transient_attributes></node_state>"
            )
        };
        let text = format!(
            "<cib have-quorum='{quorum}'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='f' name='stonith-enabled' value='false'/>\
             <nvpair id='q' name='no-quorum-policy' value='ignore'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/>\
             </nodes><resources><group id='g'><primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'/>\
             <primitive id='web' class='lsb' type='web'/></group></resources><constraints>\
             <rsc_location id='l' rsc='g' node='n1' score='INFINITY'/>{constraints}</constraints></configuration>\
             <status>{}{}</status></cib>",
            state(1),
            state(2)
        );
        let cib = Cib::parse(&text).unwrap();
        let mut input = unpack(&cib, Wall(0));
        let state = history::read(&cib, &mut input);
        let node = place(&input, &state).node[input.resource("web").unwrap()]?;
        Some(input.nodes[node].uname.clone())
    }

    #[test]
    fn a_group_leaves_a_dead_link_only_for_a_node_that_can_run_all_of_it() {
        let web_not_on_n2 = "<rsc_location id='b' rsc='web' node='n2' score='-INFINITY'/>";
        for (no_link, constraints, want) in [
            (["", ""], "", "n1"),
            (["vip", ""], "", "n2"),
            (["unknown vip", ""], "", "n2"),
            (["vip", "vip"], "", "n1"),
            (["unstable vip", ""], "", "n2"),
            (["vip", "unstable vip"], "", "n2"),
            (["vip", ""], web_not_on_n2, "n1"),
        ] {
            assert_eq!(
                node_of_web(no_link, constraints, 1).as_deref(),
                Some(want),
                "{no_link:?}"
            );
        }
    }

    #[test]
    fn without_quorum_a_group_is_not_started_on_a_dead_link() {
        assert_eq!(node_of_web(["vip", "vip"], "", 0), None);
        assert_eq!(node_of_web(["vip", "unstable vip"], "", 0).as_deref(), Some("n2"));
    }
}
