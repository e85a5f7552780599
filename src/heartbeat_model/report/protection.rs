//! What protects the cluster against split brain.

use ha_base::status::{Protection, ProtectionKind as Kind, Status};

pub fn of(status: &Status) -> Protection {
    let (kind, text) = describe(status);
    Protection { kind, text }
}

fn describe(status: &Status) -> (Kind, String) {
    if let Some(quorum) = status.quorum.as_ref().filter(|quorum| quorum.enforced) {
        let (kind, name) = match &quorum.witness {
            Some(witness) if witness.responds => (Kind::Witness, format!("witness {}", witness.host)),
            Some(witness) => (Kind::Witness, format!("witness {} (NOT RESPONDING)", witness.host)),
            None => (Kind::Quorum, format!("quorum of {} nodes", quorum.peers.len() + 1)),
        };
        return match quorum.in_force {
            true => (
                kind,
                format!("{name}, takeover after {} s", quorum.fencing_delay_ms.div_ceil(1000)),
            ),
            false => (kind, format!("{name}, NOT CONFIRMED by all nodes")),
        };
    }
    let peers = || status.members().filter(|node| node.name != status.node);
    let unfenceable: Vec<&str> = peers().filter(|n| n.fencing.is_none()).map(|n| &*n.name).collect();
    let none = |why: &str| (Kind::None, format!("none; {why}"));
    match &status.crm {
        _ if !status.has_heartbeat() => none("routers that lose contact both become master"),
        _ if peers().next().is_none() => none("a single node needs none"),
        Some(crm) => match (crm.fencing, crm.needs_quorum) {
            (None, _) => (Kind::Unknown, "unknown; crmd has not reported it".to_owned()),
            (Some(true), true) if peers().count() > 1 => {
                (Kind::Fencing, "fencing and a majority of the nodes".to_owned())
            }
            (Some(true), _) => (Kind::Fencing, "fencing".to_owned()),
            (Some(false), true) => (Kind::Majority, "majority only; a lost node is not fenced".to_owned()),
            (Some(false), false) => none("nodes that lose contact all run the services"),
        },
        None if unfenceable.is_empty() => (Kind::Fencing, "fencing".to_owned()),
        None if unfenceable.len() < peers().count() => none(&format!("no device can fence {}", unfenceable.join(", "))),
        None => none("nodes that lose contact all run the services"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::sample;
    use ha_base::status::crm::Crm;
    use ha_base::status::quorum::{Quorum, Witness};

    fn witness(status: &mut Status, enforced: bool, in_force: bool) {
        let witness = Some(Witness {
            host: "w".into(),
            responds: true,
            ..Witness::default()
        });
        status.quorum = Some(Quorum {
            enforced,
            in_force,
            witness,
            fencing_delay_ms: 8500,
            ..Quorum::default()
        });
    }

    fn crm(status: &mut Status, fencing: Option<bool>, needs_quorum: bool) {
        status.crm = Some(Crm {
            fencing,
            needs_quorum,
            ..Crm::default()
        });
    }

    #[test]
    fn only_what_is_in_force_is_named() {
        type Change = fn(&mut Status);
        #[rustfmt::skip]
        let table: [(Change, &str); 9] = [
            (|_| {},                                            "none; nodes that lose"),
            (|s| s.nodes[1].fencing = Some(Default::default()), "fencing"),
            (|s| witness(s, true, true),                        "witness w, takeover after 9 s"),
            (|s| witness(s, true, false),                       "witness w, NOT CONFIRMED"),
            (|s| witness(s, false, false),                      "none"),
            (|s| crm(s, None, false),                           "unknown"),
            (|s| crm(s, Some(true), false),                     "fencing"),
            (|s| crm(s, Some(false), true),                     "majority only"),
            (|s| crm(s, Some(false), false),                    "none"),
        ];
        for (change, start) in table {
            let text = of(&sample(change)).text;
            assert!(text.starts_with(start), "{start}: {text}");
        }
    }
}
