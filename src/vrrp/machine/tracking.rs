//! Converts the status of tracked scripts, processes, files and interfaces into priority adjustments and faults.

use crate::conf::{Instance, Tracked, Weight};
use ha_base::sorted::Map;

/// A tracked object, identified by its configured name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Source {
    Interface(String),
    Script(String),
    Process(String),
    File(String),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    Good,
    Bad,
    /// A script with `init_fail` that has neither passed nor failed yet. Its weight applies, but it is no fault.
    Unproven,
    /// The number read from a tracked file.
    Value(i64),
}

pub type Statuses = Map<Source, Status>;

pub(super) fn source(tracked: &Tracked) -> Source {
    let name = tracked.name().to_owned();
    match tracked {
        Tracked::Interface(..) => Source::Interface(name),
        Tracked::Script(..) => Source::Script(name),
        Tracked::Process(..) => Source::Process(name),
        Tracked::File(..) => Source::File(name),
    }
}

/// The combined effect of all tracked objects.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Verdict {
    /// The amount to add to the priority.
    pub adjustment: i64,
    /// The faults that prevent the instance from being master.
    pub faults: Vec<String>,
    /// The failing scripts that only lower the priority.
    pub failing: Vec<String>,
    /// The same for the tracked processes.
    pub missing: Vec<String>,
    /// How much higher the adjustment would be if nothing were failing.
    pub loss: i64,
    /// Whether a file, a process, or a script that could cause a fault has no result yet.
    pub open: bool,
}

/// Returns one object's priority adjustment, or `Err` if it causes a fault.
fn effect(weight: Weight, status: Status) -> Result<i64, ()> {
    let Weight { value, reverse } = weight;
    let value = i64::from(value);
    let sign = if reverse { -1 } else { 1 };
    match (status, value) {
        (Status::Good, 0) => {
            if reverse {
                Err(())
            } else {
                Ok(0)
            }
        }
        (Status::Bad | Status::Unproven, 0) => {
            if reverse {
                Ok(0)
            } else {
                Err(())
            }
        }
        (Status::Good, 1..) | (Status::Bad | Status::Unproven, ..0) => Ok(sign * value),
        (Status::Good, ..0) | (Status::Bad | Status::Unproven, 1..) => Ok(0),
        (Status::Value(number), 0) => {
            if (number != 0) != reverse {
                Err(())
            } else {
                Ok(0)
            }
        }
        (Status::Value(number), value) => {
            let sum = number.saturating_mul(value).saturating_mul(sign);
            if sum < -253 { Err(()) } else { Ok(sum.min(253)) }
        }
    }
}

/// Returns what an instance and its sync group track. If both give an object a weight, only the group's counts.
pub fn combined<'a>(own: &'a [Tracked], of_group: &'a [Tracked]) -> impl Iterator<Item = &'a Tracked> {
    let is_replaced = |t: &Tracked| t.weight().value != 0 && of_group.iter().any(|g| source(g) == source(t));
    own.iter().filter(move |t| !is_replaced(t)).chain(of_group)
}

pub fn judge<'a>(tracked: impl Iterator<Item = &'a Tracked>, statuses: &Statuses) -> Verdict {
    let mut verdict = Verdict::default();
    for t in tracked {
        let source = source(t);
        let status = match (statuses.get(&source), &source) {
            (Some(Status::Unproven), _) if t.weight().value == 0 => {
                verdict.open = true;
                continue;
            }
            (Some(status), _) => *status,
            // Every existing interface has a status, so this one is missing.
            (None, Source::Interface(_)) => Status::Bad,
            (None, Source::Script(_) | Source::Process(_) | Source::File(_)) => {
                verdict.open |= t.weight().value == 0 || !matches!(source, Source::Script(_));
                continue;
            }
        };
        match effect(t.weight(), status) {
            Ok(adjustment) => {
                verdict.adjustment += adjustment;
                let loss_against = |other| effect(t.weight(), other).map_or(0, |other| (other - adjustment).max(0));
                verdict.loss += match status {
                    Status::Value(_) => loss_against(Status::Value(0)),
                    _ => loss_against(Status::Good).max(loss_against(Status::Bad)),
                };
                match (source, loss_against(Status::Good)) {
                    (Source::Script(name), 1..) => verdict.failing.push(name),
                    (Source::Process(name), 1..) => verdict.missing.push(name),
                    _ => {}
                }
            }
            Err(()) => verdict.faults.push(match source {
                Source::Interface(name) => format!("interface {name} is down"),
                Source::Script(name) => format!("script {name} is failing"),
                Source::Process(name) => format!("process {name} has too few or too many instances"),
                Source::File(name) => format!("track file {name} reports a fault"),
            }),
        }
    }
    verdict
}

/// Returns the effective priority. An address owner's priority never changes.
pub fn priority(i: &Instance, adjustment: i64) -> u8 {
    match i.priority {
        255 => 255,
        base => (i64::from(base) + adjustment).clamp(1, 254) as u8,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_that_a_member_and_its_group_track_counts_once() {
        let script = |value| [Tracked::Script("s".to_owned(), Weight { value, reverse: false })];
        let statuses = Statuses::from([(Source::Script("s".to_owned()), Status::Good)]);
        assert_eq!(judge(combined(&script(10), &script(2)), &statuses).adjustment, 2);
    }

    #[test]
    fn weights() {
        let w = |value, reverse| Weight { value, reverse };
        #[rustfmt::skip]
        let table = [
            (w(0, false),  Status::Good,       Ok(0)),
            (w(0, false),  Status::Bad,        Err(())),
            (w(0, true),   Status::Good,       Err(())),
            (w(0, true),   Status::Bad,        Ok(0)),
            (w(5, false),  Status::Good,       Ok(5)),
            (w(5, false),  Status::Bad,        Ok(0)),
            (w(5, true),   Status::Good,       Ok(-5)),
            (w(-5, false), Status::Good,       Ok(0)),
            (w(-5, false), Status::Bad,        Ok(-5)),
            (w(-5, true),  Status::Bad,        Ok(5)),
            (w(0, false),  Status::Value(0),   Ok(0)),
            (w(0, false),  Status::Value(1),   Err(())),
            (w(2, false),  Status::Value(-7),  Ok(-14)),
            (w(1, true),   Status::Value(7),   Ok(-7)),
            (w(1, false),  Status::Value(-253), Ok(-253)),
            (w(1, false),  Status::Value(-254), Err(())),
        ];
        for (weight, status, expected) in table {
            assert_eq!(effect(weight, status), expected, "{weight:?} {status:?}");
        }
    }
}
