//! Tests of what keeps a failed run from causing a repair: restarts by others, disks and load.

use super::disks::Written;
use super::load::Sample;
use super::progress::{LocalDisk, Requests, View};
use super::*;
use ha_conf::{haresources, monitors};
use ha_scripts::facts::{self, DeviceNumber, Mount};
use std::path::Path;

/// What a machine does from the twentieth second on. Before that, everything is well.
#[derive(Clone, Copy, Default)]
struct Fault {
    /// Writes do not complete for this many seconds, and the service does not answer meanwhile.
    stall: u64,
    is_own_disk_busy: bool,
    is_own_disk_progressing: bool,
    /// The disk has pending reads, and completes this many a second.
    reads: Option<u64>,
    is_mirror_busy: bool,
    /// Only DRBD counts the requests that its disk has yet to complete.
    is_mirror_waiting_for_disk: bool,
    is_flush_held: bool,
    /// The group's stop or restart begins this many seconds after the fault.
    changes_after: Option<u64>,
    runnable: u64,
    /// The service takes this many seconds to answer.
    delay: u64,
    /// The service refuses connections for this many seconds.
    refuses: u64,
    is_unit_restarted: bool,
}

const BEGINS: u64 = 20;

/// Returns the second and the symptom of the first repair within ten minutes, and all problems.
fn simulate(fault: Fault) -> (Option<(u64, Symptom)>, Vec<Reported>) {
    let groups = "a 10.0.0.1 Filesystem::/dev/drbd0::/data systemd::db\n";
    let groups = haresources::parse(Path::new("haresources"), groups, &[]);
    let lines = "* status Filesystem systemd\n* tcp every=1s timeout=5s 80\n";
    let monitors = monitors::parse(Path::new("monitors"), lines, groups.value.as_ref());
    let mut checks = Checks::new(&monitors.value.unwrap(), 0, Trials::default());
    let group = |presence| Event::Group {
        key: "10.0.0.1".parse().unwrap(),
        presence,
    };
    let mut queue = vec![(0, group(Presence::Running))];
    queue.extend((fault.changes_after).map(|delay| (BEGINS + delay, group(Presence::Changing))));
    let mut problems = Vec::new();
    for second in 0..600 {
        let fault = if second < BEGINS { Fault::default() } else { fault };
        let sample = Sample {
            runnable: fault.runnable,
            cpus: 1,
            ..Sample::default()
        };
        queue.insert(0, (second, Event::Load(sample)));
        queue.push((second, Event::Timer));
        while let Some(at) = queue.iter().position(|(due, _)| *due <= second) {
            let now = Instant::from_millis(second * 1000);
            for action in checks.handle(now, queue.remove(at).1) {
                if let Action::Repair { failure, .. } = action {
                    return (Some((second, failure.symptom)), problems);
                }
                queue.extend(perform(&checks, &fault, second, &action));
            }
            if checks.deadline() <= now {
                queue.push((second, Event::Timer));
            }
        }
        problems.extend(checks.problems());
    }
    (None, problems)
}

fn perform(checks: &Checks, fault: &Fault, second: u64, action: &Action) -> Vec<(u64, Event)> {
    let unstalled = if fault.stall > 0 {
        second.max(BEGINS + fault.stall)
    } else {
        second
    };
    let fails = |symptom| {
        let why = String::new();
        Err(Failure { symptom, why })
    };
    match *action {
        Action::Begin { check: check @ 2, run } => {
            let (answered, timeout) = (unstalled + fault.delay, second + checks.timeout(check).as_secs());
            let (at, result) = match answered <= timeout {
                _ if second >= BEGINS && second < BEGINS + fault.refuses => (second, fails(Symptom::Failure)),
                true => (answered, Ok(())),
                false => (timeout, fails(Symptom::Timeout)),
            };
            vec![(at, Event::Ended { check, run, result })]
        }
        Action::Begin { check, run } => {
            let fact = match check {
                0 => Fact::Mount(Mount {
                    device: DeviceNumber { major: 147, minor: 0 },
                    room: None,
                }),
                _ => Fact::Unit(facts::Unit {
                    entered: fault.is_unit_restarted.into(),
                    processes: vec![7],
                    ..facts::Unit::default()
                }),
            };
            let ended = Event::Ended {
                check,
                run,
                result: Ok(()),
            };
            vec![(second, Event::Found { check, run, fact }), (second, ended)]
        }
        Action::Write { check, .. } => {
            let result = Written::Done;
            vec![(unstalled, Event::Written { check, result })]
        }
        Action::Examine { check, is_probed, .. } => {
            let view = View {
                disk: Some(LocalDisk {
                    name: "sda".to_owned(),
                    reads: Requests {
                        completed: second * fault.reads.unwrap_or(0),
                        are_pending: fault.reads.is_some(),
                    },
                    writes: Requests {
                        completed: if fault.is_own_disk_progressing { second } else { 0 },
                        are_pending: fault.is_own_disk_busy,
                    },
                    of_mirror: Requests {
                        completed: 0,
                        are_pending: fault.is_mirror_waiting_for_disk,
                    },
                }),
                is_mirrored: fault.is_mirror_busy,
                is_mirror_busy: fault.is_mirror_busy,
                is_probe_pending: is_probed && fault.is_flush_held,
            };
            vec![(second, Event::Examined { check, view })]
        }
        _ => Vec::new(),
    }
}

#[test]
fn only_a_failure_without_an_explanation_is_repaired() {
    let well = Fault::default();
    let own_disk = Fault {
        is_own_disk_busy: true,
        is_mirror_busy: true,
        ..well
    };
    let flush = Fault {
        stall: 999,
        is_flush_held: true,
        is_mirror_busy: true,
        ..well
    };
    let busy = Fault {
        is_own_disk_busy: true,
        is_own_disk_progressing: true,
        ..flush
    };
    #[rustfmt::skip]
    let table = [
        // fault                                                               repair: second, symptom        worst problem
        (well,                                                                 None,                          ""),
        (Fault { refuses: 3, ..well },                                         Some((20, Symptom::Failure)),  ""),
        (Fault { refuses: 3, is_unit_restarted: true, ..well },                None,                          ""),
        (Fault { refuses: 9, is_unit_restarted: true, ..well },                Some((25, Symptom::Failure)),  ""),
        (Fault { delay: 999, ..well },                                         Some((25, Symptom::Timeout)),  ""),
        (Fault { delay: 60, runnable: 20, ..well },                            None,                          "warning: this node is overloaded"),
        (Fault { delay: 999, runnable: 20, ..well },                           Some((179, Symptom::Overload)), "warning: this node is overloaded"),
        (Fault { refuses: 3, runnable: 20, ..well },                           Some((20, Symptom::Failure)),  ""),
        (Fault { stall: 30, ..own_disk },                                      None,                          "warning: /data is slow"),
        (Fault { stall: 999, ..own_disk },                                     Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { stall: 999, is_own_disk_progressing: true, ..own_disk },      None,                          "warning: /data is slow"),
        (Fault { stall: 999, is_own_disk_busy: false, ..own_disk },            None,                          "bad: /data is not completing writes: DRBD is waiting for the peer"),
        (Fault { stall: 999, reads: Some(9), is_mirror_busy: true, ..well },   None,                          "bad: /data is not completing writes: DRBD is waiting for the peer"),
        (Fault { stall: 999, reads: Some(0), is_mirror_busy: true, ..well },   Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { stall: 30, delay: 15, runnable: 4, ..own_disk },              None,                          "warning: /data is slow"),
        (flush,                                                                Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { is_own_disk_progressing: true, ..flush },                     Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { is_flush_held: false, is_mirror_waiting_for_disk: true, ..flush }, Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { stall: 999, changes_after: Some(15), ..own_disk },            Some((58, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { changes_after: Some(1), ..flush },                            Some((54, Symptom::HungDisk)), "warning: /data is slow"),
        (Fault { changes_after: Some(1), ..busy },                             None,                          ""),
        (Fault { stall: 30, ..well },                                          None,                          "warning: /data is not completing writes"),
        (Fault { stall: 999, ..well },                                         Some((57, Symptom::Timeout)),  "warning: /data is not completing writes"),
    ];
    for (row, (fault, repair, problem)) in table.into_iter().enumerate() {
        let (found, problems) = simulate(fault);
        assert_eq!(found, repair, "row {row}");
        let worst = problems.iter().find(|problem| problem.bad).or(problems.first());
        let shown = worst.map(|worst| format!("{}: {}", if worst.bad { "bad" } else { "warning" }, worst.text));
        let shown = shown.unwrap_or_default();
        assert!(
            shown.starts_with(problem) && shown.is_empty() == problem.is_empty(),
            "row {row}: {shown}"
        );
    }
}
