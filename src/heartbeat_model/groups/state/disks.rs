//! The DRBD resources of this node and of its peers, and their form in messages.

use super::fitness::Fitness;
use ha_base::msg::Message;
use ha_base::sorted::Map;
use ha_base::status::drbd::{Bar, Replica, State};
use ha_base::time::Instant;

/// The DRBD resources of this node.
#[derive(Debug, Default)]
pub struct Disks {
    pub replicas: Vec<Replica>,
    pub histories: Map<String, History>,
    /// When the ping node that last died had stopped responding.
    pub ping_lost_at: Option<Instant>,
}

/// What this node remembers about a resource.
#[derive(Debug, Default)]
pub struct History {
    pub lead: u64,
    /// At the last successful survey, it was primary for a group.
    pub was_in_use: Option<bool>,
    /// When a survey first found it in sync, if it still is.
    pub in_sync_since: Option<Instant>,
    /// When a survey first found that it was no longer in sync.
    pub parted_at: Option<Instant>,
    /// When it last became [`Replica::suspect`].
    pub suspected_at: Option<Instant>,
}

/// The DRBD resources of a peer, as it has last reported them.
#[derive(Debug, Default)]
pub struct PeerDisks {
    pub replicas: Vec<Replica>,
    pub leads_changed_at: Instant,
    /// The peer is stopping, was stopped, or has not reported since this daemon started.
    pub has_left: bool,
}

impl Disks {
    /// A peer may have taken over while this node was stalled or unplugged.
    pub fn was_absent(&mut self, now: Instant) {
        for history in self.histories.values_mut() {
            history.suspected_at = Some(now);
        }
    }
}

impl PeerDisks {
    pub fn read(&mut self, field: &str, now: Instant) {
        let replicas = parse(field);
        if !replicas.iter().map(|r| r.lead).eq(self.replicas.iter().map(|r| r.lead)) {
            self.leads_changed_at = now;
        }
        self.replicas = replicas;
    }
}

/// How a taker's disk compares with the owner's, from best to worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Lag {
    #[default]
    None,
    /// Neither node knows the state.
    Unknown,
    /// The taker would read the current data from the owner's disk.
    Dependent,
    Older,
    /// DRBD would refuse the promotion.
    Unusable,
}

impl Lag {
    /// Only a request with `--force` accepts any.
    pub fn accepted_by(request: &Message) -> Self {
        if Fitness::accepted_by(request) == Fitness::Dark {
            Self::Older
        } else {
            Self::None
        }
    }
}

/// Extension field: `RESOURCE,STATE,CONNECTION,DISK,FLAGS,LEAD,PERMILLE` for each replica, separated by spaces. The flags are `p`
/// for primary, `b` for behind, `s` for suspect, `f` for fenced and `z` for frozen. A barred replica has the reason as a further
/// value. Later versions may add flags and values.
pub const DRBD: &str = "hb_drbd";

pub fn field(replicas: &[Replica]) -> String {
    let word = |replica: &Replica| {
        let Replica {
            resource,
            state,
            connection,
            disk,
            lead,
            ..
        } = replica;
        let primary = if replica.primary { "p" } else { "" };
        let behind = if replica.behind { "b" } else { "" };
        let suspect = if replica.suspect { "s" } else { "" };
        let done = replica.done_permille.map(|done| done.to_string()).unwrap_or_default();
        let fenced = if replica.fenced { "f" } else { "" };
        let frozen = if replica.frozen { "z" } else { "" };
        let bar = replica.barred.map(|bar| format!(",{bar}")).unwrap_or_default();
        format!("{resource},{state},{connection},{disk},{primary}{behind}{suspect}{fenced}{frozen},{lead},{done}{bar}")
    };
    replicas.iter().map(word).collect::<Vec<_>>().join(" ")
}

fn parse(field: &str) -> Vec<Replica> {
    let replica = |word: &str| {
        let values: Vec<&str> = word.split(',').collect();
        let [resource, state, connection, disk, flags, lead, done, ..] = values[..] else {
            return None;
        };
        Some(Replica {
            primary: flags.contains('p'),
            behind: flags.contains('b'),
            suspect: flags.contains('s'),
            fenced: flags.contains('f'),
            frozen: flags.contains('z'),
            barred: values.get(7).and_then(|word| Bar::parse(word)),
            connection: connection.to_owned(),
            disk: disk.to_owned(),
            lead: lead.parse().ok()?,
            done_permille: done.parse().ok(),
            ..Replica::new(resource, State::parse(state).unwrap_or_default())
        })
    };
    field.split_ascii_whitespace().filter_map(replica).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_field_is_read_as_written_and_additions_are_ignored() {
        let text = "r0,source,SyncSource,UpToDate,p,1700000000,125 r1,down,,,bs,0, r2,connecting,,,fz,0,,peer_alone";
        assert_eq!(field(&parse(text)), text);
        assert_eq!(
            field(&parse("r0,new,,,px,7,,more r1,short r2,down,,,,x,")),
            "r0,unknown,,,p,7,"
        );
    }
}
