//! `vrrp_sync_group`: instances that become master together or not at all.

use super::tree::Statement;
use super::{Complaints, Config, Instance, Notify, SourceLine, Tracked, Weight};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Group {
    pub place: SourceLine,
    pub name: String,
    pub members: Vec<String>,
    pub tracked: Vec<Tracked>,
    pub notify: Notify,
    /// Whether members keep their tracking weights. Otherwise, weights would separate the members.
    pub own_weights: bool,
    /// False if the group depends on an unsupported keyword.
    can_run: bool,
}

pub(super) fn read(block: &Statement, config: &mut Config, complaints: &mut Complaints) {
    let mut group = Group {
        place: block.place.clone(),
        name: block.word(0).unwrap_or("").to_owned(),
        members: Vec::new(),
        tracked: Vec::new(),
        notify: Notify::default(),
        own_weights: false,
        can_run: true,
    };
    if group.name.is_empty() || config.groups.iter().any(|g| g.name == group.name) {
        let what = format!(
            "vrrp_sync_group \"{}\": the name is missing or not unique; ignored",
            group.name
        );
        return complaints.warn(&block.place, what);
    }
    for s in block.block.iter().flatten() {
        match s.words[0].as_str() {
            "group" => group.members = s.entries().iter().flat_map(|e| e.words.iter().cloned()).collect(),
            "global_tracking" | "sync_group_tracking_weight" => group.own_weights = true,
            "track_bfd" => {
                let word = format!("({}) track_bfd", group.name);
                complaints.unsupported(&s.place, &word, "all instances in the group are disabled");
                group.can_run = false;
            }
            "notify_deleted" => complaints.not_done(&s.place, &s.words[0]),
            word if super::track::read(word, s, &mut group.tracked, complaints) => {}
            word if group.notify.read(word, s, complaints) => {}
            word => complaints.unknown(&s.place, word, "vrrp_sync_group"),
        }
    }
    config.groups.push(group);
}

/// Validates the groups. Each member must be a valid instance that is in only one group, and empty groups are dropped.
pub(super) fn tie(config: &mut Config, complaints: &mut Complaints) {
    let mut taken: Vec<String> = Vec::new();
    let instances = &mut config.instances;
    config.groups.retain_mut(|group| {
        if let Some(name) = group
            .members
            .iter()
            .find(|m| complaints.unsupported_instances.contains(m))
        {
            let what = format!(
                "({}) member {name} cannot run: all instances in the group are disabled",
                group.name
            );
            complaints.error(&group.place, what);
            group.can_run = false;
        }
        if !group.can_run {
            instances.retain(|i| !group.members.contains(&i.name));
            return false;
        }
        group.members.retain(|name| {
            let what = if taken.contains(name) {
                "is already in a group"
            } else if instances.iter().all(|i| i.name != *name) {
                "is not an enabled instance"
            } else {
                taken.push(name.clone());
                return true;
            };
            complaints.warn(&group.place, format!("({}) {name} {what}; ignored", group.name));
            false
        });
        if group.members.is_empty() {
            complaints.warn(
                &group.place,
                format!("({}) the group has no members; ignored", group.name),
            );
        }
        // As in keepalived, the group fails over instead, because the weight cannot change every member.
        let has_owner = instances
            .iter()
            .any(|i| i.priority == 255 && group.members.contains(&i.name));
        for tracked in group.tracked.iter_mut().filter(|t| has_owner && t.weight().value != 0) {
            tracked.weight_mut().value = 0;
            let what = format!(
                "({}) {}: a member has priority 255; using weight 0",
                group.name,
                tracked.name()
            );
            complaints.warn(&group.place, what);
        }
        for member in instances.iter_mut().filter(|i| group.members.contains(&i.name)) {
            if !group.own_weights {
                remove_weights(member, complaints);
            }
        }
        !group.members.is_empty()
    });
}

/// Treats weights as keepalived 2.2.7 does: that of an interface stays, a file with the default weight causes a fault,
/// and any other object with a weight is ignored.
fn remove_weights(member: &mut Instance, complaints: &mut Complaints) {
    member.tracked.retain_mut(|tracked| {
        let (is_kept, effect) = match tracked {
            _ if tracked.weight().value == 0 => return true,
            Tracked::Interface(..) => (true, "the group might not fail over"),
            Tracked::File(_, Weight { value: value @ 1, .. }) => {
                *value = 0;
                (true, "using weight 0")
            }
            Tracked::File(..) | Tracked::Script(..) | Tracked::Process(..) => (false, "it is not tracked"),
        };
        let (who, name) = (&member.name, tracked.name());
        let what = format!("({who}) {name}: a weight in a sync group needs sync_group_tracking_weight; {effect}");
        complaints.warn(&member.place, what);
        is_kept
    });
}
