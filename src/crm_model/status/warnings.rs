//! Valid settings that will not have the effect that their administrator expects.

use super::view::View;
use crate::controller::{MAX_ESCALATION, configured_escalation};
use crate::membership::TwoNodeRule;

/// `None` unless the cluster has two nodes.
pub(super) fn two_node_rule(view: &View<'_>) -> Option<TwoNodeRule> {
    let names: Vec<&str> = view.members().map(|(_, node)| &*node.uname).collect();
    Some(TwoNodeRule::of(view.cib, &view.input, names.try_into().ok()?))
}

/// Describes each such setting and its remedy.
pub fn warnings(view: &View<'_>) -> Vec<String> {
    let mut all = Vec::new();
    let is_complete = view.members().all(|(_, node)| node.online);
    if is_complete && !view.input.tops.is_empty() && two_node_rule(view) == Some(TwoNodeRule::Missing) {
        all.push(
            "this cluster will not fail over, because its two nodes cannot fence each other; enable fencing with a \
             device for each node, or add a witness (see hb_quorum(7))"
                .to_owned(),
        );
    }
    if configured_escalation(view.cib).is_some_and(|time| time > MAX_ESCALATION) {
        all.push(format!(
            "shutdown-escalation is limited to {} minutes; remove it, and run \"crm -w node standby\" before a shutdown \
             that may take longer",
            MAX_ESCALATION.as_secs() / 60
        ));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cib::Cib;
    use ha_base::time::Wall;

    #[test]
    fn a_shutdown_escalation_that_will_not_be_obeyed_is_reported() {
        for (value, count) in [("10s", 0), ("20min", 0), ("1h", 1), ("0", 1)] {
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'>\
                 <nvpair id='e' name='shutdown-escalation' value='{value}'/>\
                 </cluster_property_set></crm_config></configuration></cib>"
            );
            let cib = Cib::parse(&text).unwrap();
            assert_eq!(warnings(&View::new(&cib, Wall(0))).len(), count, "{value}");
        }
    }
}
