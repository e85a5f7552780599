//! Moves of individually named groups, and dry runs: `hb_standby web`, `hb_takeover --dry-run`.
//!
//! These use a separate message type, so that an older daemon cannot misread them as a request to move everything.

use super::candidates;
use super::cluster::GroupOrder;
use super::manager::Groups;
use super::set::Set;
use ha_base::ids::{NodeName, ResourceName};
use ha_base::json::{Json, list, object};
use ha_base::msg::request::field;
use ha_base::msg::{Message, fields};
use ha_base::sorted;

/// The message type. `info` is `standby` or `takeover`.
pub const MOVE: &str = "hb_move";
/// The field that lists the groups, separated by spaces. A peer names a group by its key, and a command may also use
/// any of its resources.
pub const GROUPS: &str = "hb_keys";
/// The field that requests a dry run. The reply is the phase [`PLANNED`], with the plan as JSON.
pub const DRY: &str = "hb_dry_run";
pub const PLANNED: &str = "planned";

/// Whether a peer's request applies to a group. A request that names no groups applies to its whole set.
pub(super) fn selects(request: &Message) -> impl Fn(&ResourceName) -> bool {
    let keys: Option<sorted::Set<&str>> = request.get(GROUPS).map(|keys| keys.split_ascii_whitespace().collect());
    move |key| keys.as_ref().is_none_or(|keys| keys.contains(key.as_str()))
}

/// The planned outcome for one group.
struct Planned {
    key: ResourceName,
    from: Option<NodeName>,
    to: Option<NodeName>,
    /// Why the group would not move.
    why: String,
}

impl Groups {
    pub(super) fn move_command(&mut self, message: &Message, set: Set, id: Option<String>) {
        let takes = message.get(fields::INFO) == Some("takeover");
        let named = match message.get(GROUPS).map(|words| self.named(words)).transpose() {
            Ok(named) => named,
            Err(why) => return self.tell_phase(&id, "refused", &why, None, None, set),
        };
        let whole_sets = self.cluster.peers.values().any(|p| p.can_serve() && p.is_hb3());
        if named.is_some() && whole_sets {
            let why = "a heartbeat 3.0.6 node can take only whole sets; specify all, local or foreign";
            return self.tell_phase(&id, "refused", why, None, None, set);
        }
        if message.get(DRY).is_some() {
            return self.tell_plan(takes, set, named, &id);
        }
        match takes {
            true => self.takeover_command(set, named, id),
            false => self.standby_command(set, named, id, "hb_standby"),
        }
    }

    /// Resolves names to groups.
    fn named(&self, words: &str) -> Result<Vec<ResourceName>, String> {
        let mut keys = Vec::new();
        for word in words.split_ascii_whitespace() {
            let by_key = self.cluster.groups.iter().filter(|g| g.key().as_str() == word);
            let has = |g: &&super::group::Group| g.resources().any(|r| r.is_called(word));
            let mut found: Vec<&ResourceName> = by_key.map(|g| g.key()).collect();
            if found.is_empty() {
                found = self.cluster.groups.iter().filter(has).map(|g| g.key()).collect();
            }
            match found[..] {
                [one] if keys.contains(one) => {}
                [one] => keys.push(one.clone()),
                [] => {
                    let all = super::handover::names(self.cluster.groups.iter().map(|g| g.key()));
                    return Err(format!(
                        "wrong resources({word}): no such group (configured groups: {all})"
                    ));
                }
                _ => {
                    let all = super::handover::names(found);
                    return Err(format!(
                        "{word} appears in several groups; specify one by its first resource ({all})"
                    ));
                }
            }
        }
        Ok(keys)
    }

    /// Whether a group is selected, either by name or by its set as seen from this node.
    pub(super) fn is_meant(
        &self,
        set: Set,
        named: Option<&[ResourceName]>,
        key: &ResourceName,
        preferred_node: &NodeName,
    ) -> bool {
        match named {
            Some(keys) => keys.contains(key),
            None => set.holds(*preferred_node == self.cluster.me),
        }
    }

    fn tell_plan(&mut self, takes: bool, set: Set, named: Option<Vec<ResourceName>>, id: &Option<String>) {
        if let Some(why) = self.refusal() {
            return self.tell_phase(id, "refused", why, None, None, set);
        }
        let meant =
            |key: &ResourceName, preferred_node: &NodeName| self.is_meant(set, named.as_deref(), key, preferred_node);
        let groups = self.cluster.groups.iter().filter(|g| meant(g.key(), &g.spec.node));
        let plan: Vec<Planned> = groups
            .filter_map(|g| {
                let key = g.key().clone();
                let here = g.is_wanted_here();
                let holder = self
                    .cluster
                    .peers
                    .values()
                    .find(|p| p.alive && p.holds(&key))
                    .map(|p| p.name.clone());
                let from = if here { Some(self.cluster.me.clone()) } else { holder };
                let unready = g.unready.as_ref().filter(|_| from.is_some()).map(|u| u.why());
                let (to, why) = match (takes, here) {
                    (true, true) => (None, "this node already has it"),
                    (true, false) if unready.is_some() => (None, unready.unwrap_or_default()),
                    (true, false) => (Some(self.cluster.me.clone()), ""),
                    (false, true) => match candidates::successor(&self.cluster, g) {
                        Some(to) => (Some(to.name.clone()), ""),
                        None => (None, "no other node is active and able to take it"),
                    },
                    (false, false) => (None, "this node does not have it"),
                };
                // When a whole set is requested, omit the unaffected groups.
                (to.is_some() || named.is_some() || (!takes && here)).then_some(Planned {
                    key,
                    from,
                    to,
                    why: why.to_owned(),
                })
            })
            .collect();
        let name = |node: &Option<NodeName>| node.as_ref().map_or(Json::Null, |n| n.as_str().into());
        let json = list(&plan, |p| {
            object([
                ("group", p.key.as_str().into()),
                ("from", name(&p.from)),
                ("to", name(&p.to)),
                ("why", p.why.as_str().into()),
            ])
        });
        let Some(id) = id else { return };
        let answer = Message::new("hb_phase")
            .with(field::REQID, id.as_str())
            .with(field::PHASE, PLANNED)
            .with(field::JSON, json.to_string());
        self.cluster.orders.push(GroupOrder::Tell(answer));
    }
}
