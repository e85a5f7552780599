//! The DRBD resource r0 on two machines, with or without our fencing. A primary is always being written to.
//! tests/vm/replication.rs and tests/vm/fencing.rs run the main cases on the real module.

use super::machine::Machine;
use ha_base::status::drbd::{NOTICED_WITHIN, Replica, State};
use ha_base::time::{Duration, Instant};

pub const RESOURCE: &str = "drbddisk::r0";
const PRIMARY_NOTICES: Duration = Duration::from_secs(6);
const SECONDARY_NOTICES: Duration = Duration::from_secs(10);
const RESYNC: Duration = Duration::from_secs(40);

#[derive(Debug, Default)]
pub struct Side {
    pub is_up: bool,
    /// It cannot be brought up.
    pub is_broken: bool,
    is_primary: bool,
    /// It reports a connection until this time.
    connected_until: Instant,
    /// It has writes that the other disk lacks.
    has_more: bool,
    is_inconsistent: bool,
    /// The metadata marks the peer as outdated.
    is_alone: bool,
    /// It has lost power, and has not been connected since.
    is_unverified: bool,
    /// When it was last being resynchronized, unless the connection has outlasted that.
    target_at: Option<Instant>,
}

#[derive(Debug, Default)]
pub struct Drbd {
    pub sides: [Side; 2],
    pub is_cut: bool,
    pub has_fencing: bool,
    /// The promotions after which the clients missed rows.
    pub losses: u32,
    connected_at: Option<Instant>,
    last_primary: usize,
}

impl Drbd {
    pub fn is_split(&self) -> bool {
        self.sides.iter().all(|side| side.has_more)
    }

    pub fn discard(&mut self, victim: usize) {
        self.sides[victim].has_more = false;
    }

    /// Restores the connection. After a split brain, the disk that was used last is kept.
    pub fn repair(&mut self) {
        self.is_cut = false;
        if self.is_split() {
            let primary = self.sides.iter().position(|side| side.is_primary);
            self.discard(1 - primary.unwrap_or(self.last_primary));
        }
    }

    fn can_promote(&self, node: usize) -> bool {
        if self.sides[node].is_broken {
            false
        } else if self.connected_at.is_some() {
            !self.sides[1 - node].is_primary
        } else {
            !self.sides[node].is_inconsistent && !self.needs_handler(node)
        }
    }

    /// Whether the disk has every acknowledged write, and its node can know that.
    pub fn has_current_disk(&self, node: usize) -> bool {
        let Some(side) = self.sides.get(node) else {
            return false;
        };
        let is_doubtful = side.is_unverified && self.connected_at.is_none();
        !side.is_broken && !side.is_inconsistent && !is_doubtful && !self.sides[1 - node].has_more
    }

    pub fn is_primary(&self, node: usize) -> bool {
        self.sides[node].is_primary
    }

    pub fn last_primary(&self) -> usize {
        self.last_primary
    }

    pub fn is_connected(&self) -> bool {
        self.connected_at.is_some()
    }

    pub fn is_in_sync(&self) -> bool {
        self.connected_at.is_some() && !self.sides.iter().any(|side| side.has_more)
    }

    fn needs_handler(&self, node: usize) -> bool {
        self.has_fencing && self.connected_at.is_none() && !self.sides[node].is_alone
    }

    /// No write completes, whether or not DRBD has noticed the loss of its peer.
    pub fn is_frozen(&self, node: usize) -> bool {
        self.sides[node].is_primary && self.needs_handler(node)
    }

    pub fn asks_as_primary(&self, now: Instant, node: usize) -> bool {
        self.is_frozen(node) && now >= self.sides[node].connected_until
    }

    /// An attempt to promote makes DRBD check its connection.
    pub fn asks_to_promote(&mut self, now: Instant, node: usize) -> bool {
        if !self.needs_handler(node) || self.sides[node].is_primary {
            return false;
        }
        let side = &mut self.sides[node];
        side.connected_until = side.connected_until.min(now);
        !side.is_unverified && !side.is_inconsistent
    }

    /// The handler has succeeded, or the administrator has accepted the loss.
    pub fn continue_alone(&mut self, node: usize) {
        self.sides[node].is_alone = true;
        self.sides[node].is_unverified = false;
    }

    /// Follows the machines and their scripts.
    pub fn advance(&mut self, now: Instant, machines: &mut [Machine], has_network: bool) {
        for (side, machine) in self.sides.iter_mut().zip(machines.iter()) {
            side.is_up &= machine.powered;
            side.is_primary &= machine.powered;
            side.is_unverified |= !machine.powered && !side.is_alone;
            side.target_at = side.target_at.filter(|_| machine.powered);
        }
        let has_link = has_network && !self.is_cut && self.sides.iter().all(|side| side.is_up);
        if has_link && !self.is_split() {
            self.connect(now);
        } else if self.connected_at.take().is_some() {
            for side in &mut self.sides {
                side.connected_until = now
                    + if side.is_primary {
                        PRIMARY_NOTICES
                    } else {
                        SECONDARY_NOTICES
                    };
            }
        }
        let resource = RESOURCE.parse().expect("a resource name");
        for (node, machine) in machines.iter().enumerate() {
            self.set_role(now, node, machine.runs(&resource));
        }
        for (node, machine) in machines.iter_mut().enumerate() {
            machine.cannot_promote = !self.can_promote(node);
        }
    }

    fn connect(&mut self, now: Instant) {
        let is_complete = now >= *self.connected_at.get_or_insert(now) + RESYNC;
        for node in 0..2 {
            self.sides[node].connected_until = Instant::NEVER;
            self.sides[node].has_more &= !is_complete;
            self.sides[1 - node].is_inconsistent = self.sides[node].has_more;
            self.sides[node].is_alone = self.sides[node].has_more;
            self.sides[node].is_unverified = false;
        }
        for side in &mut self.sides {
            let recent = side.target_at.filter(|at| now < *at + NOTICED_WITHIN);
            side.target_at = side.is_inconsistent.then_some(now).or(recent);
        }
    }

    /// Like `drbdadm invalidate`.
    pub fn invalidate(&mut self, now: Instant, node: usize) {
        self.sides[1 - node].has_more = true;
        self.connected_at = Some(now);
    }

    /// The target learns that its resynchronization has ended, but the source does not.
    pub fn cut_at_the_end_of_a_resynchronization(&mut self) {
        assert!(self.sides.iter().any(|side| side.is_inconsistent));
        self.is_cut = true;
        for side in &mut self.sides {
            side.is_inconsistent = false;
            side.has_more = false;
        }
    }

    fn set_role(&mut self, now: Instant, node: usize, is_primary: bool) {
        let is_alone = self.connected_at.is_none();
        let has_changed = is_primary != self.sides[node].is_primary;
        if has_changed && is_primary {
            let misses_rows = is_alone && self.last_primary != node && self.sides[1 - node].has_more;
            self.losses += u32::from(misses_rows);
            self.last_primary = node;
            if self.is_in_sync() {
                self.sides[node].target_at = None;
            }
        }
        let may_write = is_alone && !self.needs_handler(node);
        let side = &mut self.sides[node];
        // A mount or an unmount waits until DRBD has given up on the peer.
        if may_write && (has_changed || (is_primary && now >= side.connected_until)) {
            side.connected_until = now;
            side.has_more = !side.is_inconsistent;
        }
        side.is_primary = is_primary;
        side.is_up |= is_primary;
    }

    pub fn survey(&self, now: Instant, node: usize) -> Replica {
        let Some(side) = self.sides.get(node) else {
            return Replica::new("r0", State::Undefined);
        };
        if !side.is_up {
            return Replica::new("r0", State::Down);
        }
        let state = if now >= side.connected_until {
            if self.is_split() {
                State::StandAlone
            } else {
                State::Connecting
            }
        } else if side.is_inconsistent {
            State::Target
        } else if side.has_more {
            State::Source
        } else {
            State::InSync
        };
        let mut replica = Replica::new("r0", state);
        replica.primary = side.is_primary;
        replica.disk = if side.is_inconsistent {
            "Inconsistent"
        } else if side.is_unverified && self.has_fencing {
            "Consistent"
        } else {
            "UpToDate"
        }
        .to_owned();
        replica.fenced = self.has_fencing;
        replica.was_target = side.target_at.is_some();
        replica.frozen = self.asks_as_primary(now, node);
        replica.alone = side.is_alone || side.has_more;
        if matches!(state, State::Source | State::Target) {
            replica.done_permille = self
                .connected_at
                .map(|at| (now - at).as_secs() * 1000 / RESYNC.as_secs());
        }
        replica
    }
}
