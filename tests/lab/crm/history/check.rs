//! Checks the replies that clients received for consistency violations, without knowing how they were produced.
//!
//! Each register has one writer, which writes 1, 2, 3 and so on. Any client may take a lock, but only one may succeed.

use std::collections::BTreeMap;

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Answer {
    Made {
        quorum: bool,
    },
    /// The change was definitely not applied.
    Refused,
    Unknown,
}

/// What a client read.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Read {
    pub quorum: bool,
    pub registers: BTreeMap<String, u64>,
    /// The holder of each lock.
    pub locks: BTreeMap<String, String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Call {
    Write {
        register: String,
        value: u64,
        answer: Answer,
    },
    Lock {
        lock: String,
        by: String,
        answer: Answer,
    },
    Read {
        client: String,
        read: Read,
    },
    /// The partition that a node reported.
    Partition {
        quorum: bool,
        members: Vec<String>,
        nodes: usize,
    },
}

/// Returns all violations in `calls`, which are ordered by completion time. `last` is the cluster's final state.
pub fn broken(calls: &[Call], last: &Read) -> Vec<String> {
    let mut found = Vec::new();
    let mut acknowledged: BTreeMap<&str, u64> = BTreeMap::new();
    let mut answers: BTreeMap<(&str, u64), &Answer> = BTreeMap::new();
    let mut owners: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for call in calls {
        match call {
            Call::Write {
                register,
                value,
                answer,
            } => {
                answers.insert((register, *value), answer);
                if *answer == (Answer::Made { quorum: true }) {
                    let highest = acknowledged.entry(register).or_default();
                    *highest = (*highest).max(*value);
                }
            }
            Call::Lock { lock, by, answer } if *answer == (Answer::Made { quorum: true }) => {
                owners.entry(lock).or_default().push(by);
            }
            Call::Lock { .. } | Call::Read { .. } => {}
            Call::Partition { quorum, members, nodes } => {
                if *quorum && members.len() * 2 <= *nodes {
                    found.push(format!("{members:?} had quorum: not more than half of {nodes}"));
                }
            }
        }
    }
    let is_good = |register: &str, value: u64| match answers.get(&(register, value)) {
        _ if value == 0 => true,
        Some(Answer::Made { .. } | Answer::Unknown) => true,
        Some(Answer::Refused) | None => false,
    };
    let has = |read: &Read, register: &str| read.registers.get(register).copied().unwrap_or(0);
    for (register, value) in &acknowledged {
        let has = has(last, register);
        if has < *value {
            found.push(format!("{register}={value} was acknowledged, and is lost: it is {has}"));
        }
    }
    for (lock, owners) in &owners {
        let now = last.locks.get(*lock).map(String::as_str);
        if owners.len() > 1 || now != owners.first().copied() {
            found.push(format!("{lock} was given to {owners:?}, and {now:?} has it"));
        }
    }
    // A pending change may be seen and then disappear. An acknowledged change must not disappear.
    let mut seen: BTreeMap<(&str, &str), u64> = BTreeMap::new();
    let reads = calls.iter().filter_map(|call| match call {
        Call::Read { client, read } => Some((client.as_str(), read)),
        Call::Write { .. } | Call::Lock { .. } | Call::Partition { .. } => None,
    });
    for (client, read) in reads.chain([("the end", last)]) {
        for (register, value) in &read.registers {
            if !is_good(register, *value) {
                found.push(format!(
                    "{client} read {register}={value}, which was refused or never written"
                ));
            }
        }
        for register in acknowledged.keys().filter(|_| read.quorum) {
            let (value, before) = (has(read, register), seen.entry((client, register)).or_default());
            if value < *before {
                found.push(format!("{client} read {register}={value} after {before}"));
            }
            if answers.get(&(*register, value)) == Some(&&Answer::Made { quorum: true }) {
                *before = (*before).max(value);
            }
        }
    }
    found
}

#[test]
fn the_check_finds_violations() {
    const MADE: Answer = Answer::Made { quorum: true };
    let write = |value, answer| Call::Write {
        register: "r".into(),
        value,
        answer,
    };
    let lock = |by: &str, answer| Call::Lock {
        lock: "l".into(),
        by: by.into(),
        answer,
    };
    let seen = |value: u64, owner: &str| Read {
        quorum: true,
        registers: [("r".to_owned(), value)].into(),
        locks: [("l".to_owned(), owner.to_owned())].into(),
    };
    let read = |value| Call::Read {
        client: "c".into(),
        read: seen(value, "a"),
    };
    let partition = |n: usize| Call::Partition {
        quorum: true,
        members: vec!["x".into(); n],
        nodes: 4,
    };
    let good = [write(1, MADE), lock("a", MADE), lock("b", Answer::Refused)];
    let with = |more: &[Call]| good.iter().chain(more).cloned().collect::<Vec<_>>();
    #[rustfmt::skip]
    let table = [
        // what follows                                       at the end      found
        (vec![],                                              seen(1, "a"),   ""),
        (vec![write(2, Answer::Unknown)],                     seen(1, "a"),   ""),
        (vec![write(2, Answer::Unknown), read(2), read(1)],   seen(1, "a"),   ""),
        (vec![write(2, Answer::Made { quorum: false })],      seen(1, "a"),   ""),
        (vec![partition(3)],                                  seen(1, "a"),   ""),
        (vec![write(2, MADE)],                                seen(1, "a"),   "is lost"),
        (vec![write(2, Answer::Refused)],                     seen(2, "a"),   "refused or never written"),
        (vec![],                                              seen(7, "a"),   "refused or never written"),
        (vec![write(2, MADE), read(2), read(1)],              seen(2, "a"),   "read r=1 after 2"),
        (vec![lock("b", MADE)],                               seen(1, "a"),   "l was given to [\"a\", \"b\"]"),
        (vec![],                                              seen(1, "b"),   "Some(\"b\") has it"),
        (vec![partition(2)],                                  seen(1, "a"),   "not more than half"),
    ];
    for (more, last, want) in table {
        let found = broken(&with(&more), &last);
        let right = if want.is_empty() {
            found.is_empty()
        } else {
            found.iter().any(|f| f.contains(want))
        };
        assert!(right, "{more:?}: {found:?}");
    }
}
