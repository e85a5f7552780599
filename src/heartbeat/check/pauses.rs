//! Refuses a reload that would start or stop anything in a paused group, or end its pause by renaming it.

use super::Loaded;
use super::edits::{self, Change};
use crate::groups::marks::{self, Marks};
use ha_base::ids::ResourceName;
use ha_base::{paths, secret};
use ha_conf::{Complaint, HaCf, Haresources, Severity};

/// A paused line may be deleted, as long as nothing could be taking its place.
fn disturbed<'a>(
    old: &'a Haresources,
    new: &Haresources,
    cf: Option<&HaCf>,
    marks: &Marks,
) -> Option<&'a ResourceName> {
    let effects = edits::effects(old, new, cf);
    let adds = effects.iter().any(|effect| matches!(effect, Change::Added { .. }));
    let keys = old.groups.iter().map(|line| line.key());
    keys.filter(|key| marks::since(&marks.paused, key.as_str()).is_some())
        .find(|key| {
            let is_listed = new.groups.iter().any(|line| line.key() == *key);
            effects.iter().any(|effect| match effect {
                Change::Added { group, .. } | Change::Restarted { group, .. } => group == key,
                Change::Removed { group, .. } => group == key && (is_listed || adds),
                Change::Moved { from, to, .. } => from == key || to == key,
                Change::PreferredNode(_) | Change::Reordered(_) => false,
            })
        })
}

pub(super) fn refusal(old: &Haresources, marks: &str, new: &Loaded) -> Option<Complaint> {
    let marks = Marks::parse(marks)?;
    let key = disturbed(old, new.haresources.as_ref()?, new.cf.as_ref(), &marks)?;
    let key = secret::hide(key.as_str());
    Some(Complaint {
        file: paths::haresources(),
        line: 0,
        severity: Severity::Error,
        message: format!("the edit affects the paused group {key}; run `hb_maintenance resume {key}` first"),
        is_risk: false,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_conf::haresources;

    #[test]
    fn only_an_edit_that_leaves_a_paused_group_alone_or_deletes_it_is_accepted() {
        let file = |text| haresources::parse("f".as_ref(), text, &[]).value.unwrap();
        let marks = Marks::parse(r#"{"paused":[{"name":"10.0.0.1","on":true,"time":1}]}"#).unwrap();
        let old = file("a LVM\na 10.0.0.1 db");
        for (new, is_refused) in [
            ("a LVM\na 10.0.0.2 db", true),
            ("a LVM\na 10.0.0.2 db::new", true),
            ("a LVM\na 10.0.0.1 db web", true),
            ("a LVM::noatime\na 10.0.0.1 db", true),
            ("a LVM\na 10.0.0.1 db\na web", false),
            ("b LVM\nb 10.0.0.1 db", false),
            ("a LVM", false),
        ] {
            assert_eq!(disturbed(&old, &file(new), None, &marks).is_some(), is_refused, "{new}");
        }
    }
}
