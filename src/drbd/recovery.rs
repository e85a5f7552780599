//! Split-brain recovery, following the DRBD manual. Each step is derived from the current state of both nodes, so an
//! interrupted recovery can be resumed from any point.

use super::account::{Account, Situation};
use super::words::{Connection, Disk, Role};

/// A step that a node can be asked to perform.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecoveryStep {
    /// Only report the current state.
    Report,
    Disconnect,
    Unmount,
    Secondary,
    ConnectDiscarding,
    Connect,
}

impl RecoveryStep {
    pub const ALL: [Self; 6] = [
        Self::Report,
        Self::Disconnect,
        Self::Unmount,
        Self::Secondary,
        Self::ConnectDiscarding,
        Self::Connect,
    ];

    /// The step's name in cluster messages.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Report => "report",
            Self::Disconnect => "disconnect",
            Self::Unmount => "unmount",
            Self::Secondary => "secondary",
            Self::ConnectDiscarding => "connect-discarding",
            Self::Connect => "connect",
        }
    }

    pub fn of(word: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|o| o.as_str() == word)
    }

    /// The equivalent shell command.
    pub fn command(self, resource: &str) -> String {
        match self {
            Self::Report => format!("drbdadm get-gi {resource}"),
            Self::Disconnect => format!("drbdadm disconnect {resource}"),
            Self::Unmount => "umount".to_owned(),
            Self::Secondary => format!("drbdadm secondary {resource}"),
            Self::ConnectDiscarding => format!("drbdadm connect --discard-my-data {resource}"),
            Self::Connect => format!("drbdadm connect {resource}"),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Side {
    /// The node whose changes since the split are discarded.
    Victim,
    Survivor,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Next {
    Do(Side, RecoveryStep),
    /// Wait for the nodes to connect or for the resynchronization to finish.
    Wait,
    Done,
    Refuse(String),
}

/// The maximum number of connect attempts on the survivor, which may still be entering StandAlone at the first attempt.
const CONNECTS: u32 = 3;

#[derive(Clone, Debug, Default)]
pub struct Recovery {
    /// Whether the administrator has allowed unmounting.
    pub may_unmount: bool,
    /// Whether the victim has been set to discard its changes during this run.
    discarding: bool,
    /// Whether the victim has been disconnected during this run.
    disconnected: bool,
    connects: u32,
}

impl Recovery {
    pub fn new(may_unmount: bool) -> Self {
        Self {
            may_unmount,
            ..Self::default()
        }
    }

    pub fn next(&mut self, victim: &Account, survivor: &Account) -> Next {
        let (v, s) = (victim.connection(), survivor.connection());
        if v.is_up() && s.is_up() {
            let settled = [victim, survivor]
                .iter()
                .all(|a| a.sync().is_none() && a.disk() == Disk::UpToDate);
            return if settled { Next::Done } else { Next::Wait };
        }
        if self.discarding {
            return match (v, s) {
                (_, Connection::StandAlone) if self.connects < CONNECTS => {
                    self.connects += 1;
                    Next::Do(Side::Survivor, RecoveryStep::Connect)
                }
                (Connection::StandAlone, _) | (_, Connection::StandAlone) => {
                    let node = if v == Connection::StandAlone {
                        &victim.node
                    } else {
                        &survivor.node
                    };
                    Next::Refuse(format!(
                        "{node} has dropped the connection again; see its kernel log (dmesg)"
                    ))
                }
                _ => Next::Wait,
            };
        }
        let was_resynchronizing = v == Connection::StandAlone
            && victim.volumes.iter().all(|v| v.row.disk == Disk::Inconsistent)
            && survivor.disk() == Disk::UpToDate;
        match victim.situation(survivor) {
            Situation::SplitBrain => {}
            // The nodes connected just before a disconnect, with the discard flag of an interrupted run.
            Situation::Same | Situation::Behind if self.disconnected || was_resynchronizing => {
                self.discarding = true;
                return Next::Do(Side::Victim, RecoveryStep::Connect);
            }
            Situation::Same | Situation::Behind => return Next::Refuse(no_split_brain(victim, survivor)),
            Situation::Unrelated => {
                return Next::Refuse(
                    "the nodes have unrelated data; this is not a split brain, so check that the \
                     correct disks are attached"
                        .to_owned(),
                );
            }
            Situation::Unknown => {
                return Next::Refuse(
                    "cannot read the generation identifiers; check that the resource is up on both nodes".to_owned(),
                );
            }
        }
        if survivor.disk() != Disk::UpToDate {
            return Next::Refuse(format!(
                "the data on {} is {}, so that node cannot be the survivor",
                survivor.node,
                survivor.disk()
            ));
        }
        if let Some(why) = victim.in_use() {
            let only_mounted = victim
                .volumes
                .iter()
                .all(|v| v.mounted.is_some() || v.held_by.is_empty());
            if self.may_unmount && only_mounted {
                return Next::Do(Side::Victim, RecoveryStep::Unmount);
            }
            return Next::Refuse(format!(
                "{}: {why}; stop whatever is using it, then run this command again{}",
                victim.node,
                if only_mounted { " (or use --unmount)" } else { "" }
            ));
        }
        if v != Connection::StandAlone {
            self.disconnected = true;
            return Next::Do(Side::Victim, RecoveryStep::Disconnect);
        }
        if victim.role() == Role::Primary {
            return Next::Do(Side::Victim, RecoveryStep::Secondary);
        }
        self.discarding = true;
        Next::Do(Side::Victim, RecoveryStep::ConnectDiscarding)
    }
}

/// Explains why the nodes are disconnected when there is no split brain.
pub fn no_split_brain(one: &Account, other: &Account) -> String {
    let alone = |a: &Account| a.connection() == Connection::StandAlone;
    let names: Vec<&str> = [one, other]
        .into_iter()
        .filter(|a| alone(a))
        .map(|a| a.node.as_str())
        .collect();
    if names.is_empty() {
        return "this is not a split brain: no data needs to be discarded; the nodes are trying to connect, so check \
         the replication link"
            .to_owned();
    }
    format!(
        "this is not a split brain: no data needs to be discarded. {} is StandAlone after a drbdadm \
         disconnect, a wrong \
         shared-secret or different options in the net section (see dmesg); fix the cause, then run drbdadm connect {}",
        names.join(" and "),
        one.resource
    )
}

#[cfg(test)]
mod tests {
    use super::super::account::Mounted;
    use super::super::account::tests::volume;
    use super::*;

    const ONE: &str = "540CD07870CF82E5:78AB9E8AD5AA2C9D:0000000000000000:0000000000000000";
    const TWO: &str = "CA5A33C43B86D46D:78AB9E8AD5AA2C9C:0000000000000000:0000000000000000";
    const OLD: &str = "78AB9E8AD5AA2C9C:0000000000000000:0000000000000000:0000000000000000";

    fn account(node: &str, cs: &str, role: Role, gi: &str) -> Account {
        let cs = Connection::parse_any_version(cs).unwrap();
        Account {
            node: node.parse().unwrap(),
            resource: "r0".parse().unwrap(),
            volumes: vec![volume(cs, role, gi)],
        }
    }

    #[test]
    fn each_step_follows_from_what_the_nodes_say() {
        use {Next::*, RecoveryStep::*, Side::*};
        const PRI: Role = Role::Primary;
        const SEC: Role = Role::Secondary;
        #[rustfmt::skip]
        let table = [
            // victim                       survivor                       discarding  next
            (("StandAlone", PRI, ONE), ("StandAlone", PRI, TWO), false, Do(Victim, Secondary)),
            (("WFConnection", PRI, ONE), ("StandAlone", PRI, TWO), false, Do(Victim, Disconnect)),
            (("StandAlone", SEC, ONE), ("StandAlone", PRI, TWO), false, Do(Victim, ConnectDiscarding)),
            (("StandAlone", SEC, ONE), ("WFConnection", PRI, TWO), false, Do(Victim, ConnectDiscarding)),
            // Interrupted after the connect. The discard flag cannot be queried, so it is set again.
            (("WFConnection", SEC, ONE), ("StandAlone", PRI, TWO), false, Do(Victim, Disconnect)),
            (("WFConnection", SEC, ONE), ("StandAlone", PRI, TWO), true,  Do(Survivor, Connect)),
            (("WFConnection", SEC, ONE), ("WFConnection", PRI, TWO), true,  Wait),
            (("SyncTarget", SEC, ONE), ("SyncSource", PRI, TWO), false, Wait),
            (("Connected", SEC, TWO), ("Connected", PRI, TWO), false, Done),
        ];
        for ((v, v_role, v_gi), (s, s_role, s_gi), discarding, want) in table {
            let mut recovery = Recovery {
                discarding,
                ..Recovery::default()
            };
            let got = recovery.next(&account("node1", v, v_role, v_gi), &account("node2", s, s_role, s_gi));
            assert_eq!(got, want, "{v} {v_role} {s} {s_role}");
        }
    }

    #[test]
    fn nothing_is_thrown_away_without_need() {
        let refusal = |v: &Account, s: &Account| match Recovery::default().next(v, s) {
            Next::Refuse(why) => why,
            other => panic!("{other:?}"),
        };
        let one = account("node1", "StandAlone", Role::Secondary, ONE);
        let two = account("node2", "StandAlone", Role::Primary, TWO);
        // The shared secret is wrong, and both nodes have the same data.
        let same = account("node2", "StandAlone", Role::Primary, ONE);
        assert!(refusal(&one, &same).contains("not a split brain"));
        let behind = account("node2", "WFConnection", Role::Secondary, OLD);
        assert!(refusal(&one, &behind).contains("not a split brain"));
        let down = Account {
            volumes: Vec::new(),
            ..two.clone()
        };
        assert!(refusal(&one, &down).contains("is up on both nodes"));
        let other = account(
            "node2",
            "StandAlone",
            Role::Primary,
            "39C7D48E500BF85A:B030039E64D4A246:0000000000000000:0000000000000000",
        );
        assert!(refusal(&one, &other).contains("unrelated data"));
        let mut bad = two.clone();
        bad.volumes[0].row.disk = Disk::Outdated;
        assert!(refusal(&one, &bad).contains("cannot be the survivor"));
        let mut used = one.clone();
        used.volumes[0].mounted = Some(Mounted {
            place: "/mnt".into(),
            ..Mounted::default()
        });
        assert!(refusal(&used, &two).contains("node1: /dev/drbd0 is mounted on /mnt"));
        assert_eq!(
            Recovery::new(true).next(&used, &two),
            Next::Do(Side::Victim, RecoveryStep::Unmount)
        );
        used.volumes[0].mounted = None;
        used.volumes[0].held_by = "mysqld (12)".into();
        assert!(matches!(Recovery::new(true).next(&used, &two), Next::Refuse(why) if why.contains("in use by mysqld")));
    }

    /// An interrupted run has set the discard flag, and the nodes connect just before this run disconnects them.
    #[test]
    fn a_victim_that_was_disconnected_after_it_had_yielded_is_connected_again() {
        let mut recovery = Recovery::default();
        let survivor = account("node2", "WFConnection", Role::Primary, TWO);
        let mut next = |cs, gi| recovery.next(&account("node1", cs, Role::Secondary, gi), &survivor);
        assert_eq!(
            next("WFConnection", ONE),
            Next::Do(Side::Victim, RecoveryStep::Disconnect)
        );
        assert_eq!(next("StandAlone", OLD), Next::Do(Side::Victim, RecoveryStep::Connect));
        assert_eq!(next("WFConnection", OLD), Next::Wait);
    }

    /// An earlier run disconnected the victim after its resynchronization had begun, and was then interrupted.
    #[test]
    fn an_interrupted_resynchronization_is_resumed() {
        let survivor = account("node2", "WFConnection", Role::Primary, TWO);
        let mut victim = account("node1", "StandAlone", Role::Secondary, OLD);
        victim.volumes[0].row.disk = Disk::Inconsistent;
        let next = Recovery::default().next(&victim, &survivor);
        assert_eq!(next, Next::Do(Side::Victim, RecoveryStep::Connect));
    }

    #[test]
    fn a_survivor_that_drops_the_connection_is_not_retried_indefinitely() {
        let mut recovery = Recovery {
            discarding: true,
            ..Recovery::default()
        };
        let one = account("node1", "WFConnection", Role::Secondary, ONE);
        let two = account("node2", "StandAlone", Role::Primary, TWO);
        for _ in 0..CONNECTS {
            assert_eq!(
                recovery.next(&one, &two),
                Next::Do(Side::Survivor, RecoveryStep::Connect)
            );
        }
        assert!(matches!(recovery.next(&one, &two), Next::Refuse(why) if why.contains("node2 has dropped")));
    }

    #[test]
    fn names_of_orders() {
        for order in RecoveryStep::ALL {
            assert_eq!(RecoveryStep::of(order.as_str()), Some(order));
        }
        assert_eq!(RecoveryStep::of("primary --force"), None);
    }
}
