//! The exit statuses of a DRBD fence-peer handler, and the interpretation of `drbdadm` results.

use ha_scripts::job::Exit;
use std::fmt;

/// The result of a request, which maps to a fence-peer handler exit status.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Outcome {
    Inconsistent,
    Outdated,
    /// The peer is no longer in the cluster, so DRBD assumes that it is dead.
    Unreachable,
    Primary,
    /// The state of the peer's data is unknown, so DRBD waits or refuses to promote.
    Failed,
    /// Another request for this resource is in progress.
    Busy,
    /// An unknown status from another version of dopd.
    Other(u8),
}

impl Outcome {
    pub fn number(self) -> u8 {
        match self {
            Self::Inconsistent => 3,
            Self::Outdated => 4,
            Self::Unreachable => 5,
            Self::Primary => 6,
            Self::Failed => 20,
            Self::Busy => 21,
            Self::Other(number) => number,
        }
    }

    /// Returns `None` if `number` is not a valid exit status, or is 0, which has no meaning to DRBD.
    pub fn of_number(number: u64) -> Option<Self> {
        Some(match u8::try_from(number).ok()? {
            0 => return None,
            3 => Self::Inconsistent,
            4 => Self::Outdated,
            5 => Self::Unreachable,
            6 => Self::Primary,
            20 => Self::Failed,
            21 => Self::Busy,
            other => Self::Other(other),
        })
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Inconsistent => f.write_str("3, its data is inconsistent"),
            Self::Outdated => f.write_str("4, its data is marked outdated"),
            Self::Unreachable => f.write_str("5, it cannot be reached"),
            Self::Primary => f.write_str("6, it is primary"),
            Self::Failed => f.write_str("20, the state of its data is unknown"),
            Self::Busy => f.write_str("21, another request is in progress"),
            Self::Other(number) => write!(f, "{number}"),
        }
    }
}

/// Maps the exit status of `drbdadm outdate` to a result. `None` means that the disk state must be checked.
pub fn of_outdate(exit: &Exit) -> Option<Outcome> {
    match exit {
        Exit::Code(0) => None,
        // The disk is already in a worse state than outdated.
        Exit::Code(5) => Some(Outcome::Inconsistent),
        Exit::Code(17) => Some(Outcome::Primary),
        Exit::Code(_) | Exit::Signal(_) | Exit::TimedOut | Exit::CannotRun(_) | Exit::NotStarted(_) => {
            Some(Outcome::Failed)
        }
    }
}

/// The local disk state, according to `drbdadm dstate`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disk {
    Outdated,
    /// Inconsistent or diskless.
    Worse,
    /// Not outdated yet. In DRBD 8.4.11, `drbdadm outdate` does nothing until DRBD notices that it is disconnected.
    Good,
    /// The command failed, or produced no recognizable output.
    Unknown,
}

/// Parses `drbdadm dstate` output, which has one line per volume with the local state before the first `/`. Returns the
/// best state, because no volume may remain promotable.
pub fn disk(exit: &Exit, output: &str) -> Disk {
    // The output may include warnings. State lines contain no spaces.
    let of_state = |l: &&str| !l.is_empty() && l.chars().all(|c| c.is_ascii_alphabetic() || c == '/');
    let lines = output.lines().map(str::trim).filter(of_state);
    let words: Vec<&str> = lines.filter_map(|l| l.split('/').next()).collect();
    if !matches!(exit, Exit::Code(0)) || words.is_empty() {
        return Disk::Unknown;
    }
    let kind = |word: &str| match word {
        "Outdated" => Disk::Outdated,
        "Diskless" | "Failed" | "Inconsistent" | "Detaching" => Disk::Worse,
        "UpToDate" | "Consistent" | "Attaching" | "Negotiating" => Disk::Good,
        _ => Disk::Unknown,
    };
    let kinds: Vec<Disk> = words.into_iter().map(kind).collect();
    [Disk::Unknown, Disk::Good, Disk::Worse]
        .into_iter()
        .find(|k| kinds.contains(k))
        .unwrap_or(Disk::Outdated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_those_of_the_contract() {
        for n in 1..=255 {
            assert_eq!(u64::from(Outcome::of_number(n).unwrap().number()), n);
        }
        assert_eq!(Outcome::of_number(0), None);
        assert_eq!(Outcome::of_number(256), None);
    }

    #[test]
    fn exit_codes_of_outdate() {
        #[rustfmt::skip]
        let table = [
            (Exit::Code(0),                None),
            (Exit::Code(5),                Some(Outcome::Inconsistent)),
            (Exit::Code(17),               Some(Outcome::Primary)),
            (Exit::Code(1),                Some(Outcome::Failed)),
            (Exit::Code(10),               Some(Outcome::Failed)),
            (Exit::Code(20),               Some(Outcome::Failed)),
            (Exit::Signal(9),              Some(Outcome::Failed)),
            (Exit::TimedOut,               Some(Outcome::Failed)),
            (Exit::CannotRun("no".into()), Some(Outcome::Failed)),
            (Exit::NotStarted("no".into()), Some(Outcome::Failed)),
        ];
        for (exit, want) in table {
            assert_eq!(of_outdate(&exit), want, "{exit:?}");
        }
    }

    #[test]
    fn states_of_the_disk() {
        #[rustfmt::skip]
        let table = [
            (0, "Outdated/DUnknown\n",              Disk::Outdated),
            (0, "Outdated\n",                       Disk::Outdated),
            (0, "Outdated/UpToDate/UpToDate\n",     Disk::Outdated),
            (0, "UpToDate/UpToDate\n",              Disk::Good),
            (0, "Consistent/DUnknown\n",            Disk::Good),
            (0, "Inconsistent/DUnknown\n",          Disk::Worse),
            (0, "Diskless\n",                       Disk::Worse),
            (0, "Outdated/DUnknown\nUpToDate/DUnknown\n", Disk::Good),
            (0, "Outdated/DUnknown\nInconsistent/DUnknown\n", Disk::Worse),
            (0, "Outdated/DUnknown\nOutdated/DUnknown\n", Disk::Outdated),
            (0, "DRBD module version: 8.4.11\n  userland version: 9.22.0\nOutdated/DUnknown\n", Disk::Outdated),
            (0, "WARN: no TTY\nUpToDate/DUnknown\n", Disk::Good),
            (0, "Unconfigured\n",                   Disk::Unknown),
            (0, "",                                 Disk::Unknown),
            (10, "Outdated\n",                      Disk::Unknown),
        ];
        for (code, output, want) in table {
            assert_eq!(disk(&Exit::Code(code), output), want, "{output:?}");
        }
        for exit in [Exit::TimedOut, Exit::Signal(9), Exit::NotStarted("no".into())] {
            assert_eq!(disk(&exit, "Outdated\n"), Disk::Unknown, "{exit:?}");
        }
    }
}
