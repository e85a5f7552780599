//! Notes on valid configurations that do not behave as in keepalived, or as their author probably expects.

use super::tree::Statement;
use super::{Complaints, Config, Instance, Tracked};
use ha_base::sorted::Set;

pub(super) fn add(statements: &[Statement], config: &Config, complaints: &mut Complaints) {
    tracked_too_early(statements, complaints);
    for i in &config.instances {
        let mut note = |text: &str| complaints.note(&i.place, format!("({}) {text}", i.name));
        for tracked in weighted_without_preemption(i, config) {
            note(&format!(
                "a failure of {} only lowers the priority, so it causes no failover if the other routers also have \
                 nopreempt; in that case, give it weight 0",
                tracked.name()
            ));
        }
        if i.strict && i.drops_packets() {
            note("in strict mode, the virtual IPs only route and do not receive packets");
        }
    }
    for s in statements.iter().filter(|s| s.words[0] == "virtual_server") {
        let is_mark = s.word(0) == Some("fwmark");
        if !is_mark && !s.block.iter().flatten().any(|s| s.words[0] == "protocol") {
            complaints.note(
                &s.place,
                "virtual_server: the default protocol is TCP, whereas in keepalived it is UDP",
            );
        }
    }
}

/// Returns the weighted objects of an instance that does not preempt.
fn weighted_without_preemption<'c>(i: &'c Instance, config: &'c Config) -> impl Iterator<Item = &'c Tracked> {
    let groups = config.groups.iter().filter(|g| g.members.contains(&i.name));
    let all = i.tracked.iter().chain(groups.flat_map(|g| &g.tracked));
    // A file can cause a fault whatever its weight.
    all.filter(|t| !i.preempt && t.weight().value != 0 && !matches!(t, Tracked::File(..)))
}

/// keepalived ignores a reference to an object that is defined further down.
fn tracked_too_early(statements: &[Statement], complaints: &mut Complaints) {
    let definition = |s: &Statement| {
        let kind = s.words[0].trim_start_matches("vrrp_").trim_start_matches("track_");
        Some((format!("track_{kind}"), s.word(0)?.to_owned()))
    };
    let mut later: Set<(String, String)> = statements.iter().filter_map(definition).collect();
    for s in statements {
        definition(s).iter().for_each(|defined| _ = later.remove(defined));
        for list in s
            .block
            .iter()
            .flatten()
            .filter(|list| list.words[0].starts_with("track_"))
        {
            for entry in list.entries() {
                let name = &entry.words[0];
                if later.contains(&(list.words[0].clone(), name.clone())) {
                    let text = format!("{name} is tracked, whereas keepalived ignores it because it is defined later");
                    complaints.note(&entry.place, text);
                }
            }
        }
    }
}
