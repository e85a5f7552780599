//! Takes both managers through the steps of a case, and compares the calls that the agents get.

use crate::bed::{self, Bed, Manager};
use crate::case::{self, Case, Fault, SHORT_TIMEOUT_SECONDS, Shape, Site, Step};
use crate::compare::{self, Verdict};
use crate::{ROOT, random, transcript, wait};
use std::fs;
use std::io::Write;
use std::path::PathBuf;
use std::sync::Mutex;
use std::thread::sleep;
use std::time::Duration;

/// Every monitor runs within this time.
const QUIET: Duration = Duration::from_secs(2);
const DAMPEN_SECONDS: u64 = 5;

fn note(bed: &Bed, line: &str) {
    let path = bed.lab.plan.directory.join("transcript");
    let mut file = fs::File::options().create(true).append(true).open(path).unwrap();
    file.write_all(format!("{line}\n").as_bytes()).unwrap();
}

fn read_transcript(bed: &Bed) -> String {
    let mut text = fs::read_to_string(bed.lab.plan.directory.join("transcript")).unwrap();
    // An agent may be writing the last line.
    text.truncate(text.rfind('\n').unwrap_or(0));
    text
}

/// The running instances, each with its node, its name in the form `RESOURCE-DIR`, and its state file.
fn instances(bed: &Bed) -> Vec<(&'static str, String, PathBuf)> {
    let mut all = Vec::new();
    for node in bed.powered() {
        for entry in fs::read_dir(bed.lab.files(node).run()).unwrap().flatten() {
            if let Some(name) = entry.file_name().to_string_lossy().strip_prefix("instance-") {
                all.push((node, name.to_owned(), entry.path()));
            }
        }
    }
    all
}

fn take(bed: &Bed, case: &Case, number: usize, step: Step) {
    let run = |command: String| drop(bed.run(bed.console(), &command));
    match step {
        Step::Load => {
            for (node, score) in bed.nodes.iter().zip([300, 200, 100]) {
                run(format!("crm_attribute -N {node} -n master-a -v {score}"));
            }
            bed.configure(&case.configuration);
        }
        Step::Wait => sleep(QUIET + Duration::from_secs(SHORT_TIMEOUT_SECONDS)),
        Step::Crash(rsc) => {
            if let Some((.., file)) = instances(bed).iter().find(|(_, name, _)| name.starts_with(rsc)) {
                fs::remove_file(file).unwrap();
            }
        }
        Step::Standby(node) => run(format!("crm_attribute -N {node} -n standby -v on")),
        Step::Return => {
            for node in bed.nodes {
                run(format!("crm_attribute -N {node} -n standby -D"));
            }
            for node in bed.nodes.iter().filter(|node| !bed.powered().contains(node)) {
                bed.boot(node);
            }
        }
        Step::Switch => run(format!("crm_attribute -N {} -n master-a -v 50000", bed.console())),
        Step::Change(rsc, name) => run(format!("crm_resource -r {rsc} -p {name} -v {number}")),
        Step::Disable(rsc) => run(format!("crm_resource -r {rsc} --meta -p target-role -v Stopped")),
        Step::Maintenance(is_on) => run(format!("crm_attribute -n maintenance-mode -v {is_on}")),
        Step::Delete => bed.edit(|draft| drop(draft.delete(&["x", "y"], &|_| false).unwrap())),
        Step::Refresh(rsc) => run(format!("crm_resource --refresh --force -r {rsc} -N node1")),
        Step::ShutDown(node) => bed.shut_down(node),
        Step::PowerOff(node) => bed.lab.power_off(node).unwrap(),
        Step::LoseGateway => {
            for value in [100_000, 0] {
                for node in bed.powered() {
                    bed.run(node, &format!("attrd_updater -n pingd -B {value} -d {DAMPEN_SECONDS}s"));
                    sleep(Duration::from_secs(1));
                }
                sleep(Duration::from_secs(DAMPEN_SECONDS));
            }
        }
    }
}

/// Waits until the cluster is idle before and after a period in which only monitors run.
fn settle(bed: &Bed) {
    let count = || transcript::parse(&read_transcript(bed)).last().unwrap().calls.len();
    let mut before = count();
    bed.wait("the cluster comes to rest", || {
        if std::mem::replace(&mut before, count()) != before || !bed.is_idle() {
            return false;
        }
        note(bed, "idle");
        sleep(QUIET);
        bed.is_idle() && count() == before
    });
}

fn note_outcome(bed: &Bed) {
    for (node, name, file) in instances(bed) {
        note(
            bed,
            &format!("found {name} {} on {node}", fs::read_to_string(file).unwrap().trim()),
        );
    }
    for state in &bed.cib().unwrap().status().children {
        for pair in state.walk() {
            if let (Some(node), Some(name), Some(value)) = (state.get("uname"), pair.get("name"), pair.get("value"))
                && name.starts_with("fail-count-")
            {
                note(bed, &format!("found {name}={value} on {node}"));
            }
        }
    }
}

/// Runs a case, and returns its transcript. That, the logs and the last CIB are also saved.
fn record(case: &Case, manager: Manager) -> String {
    let bed = Bed::new(&case.name, manager, case.nodes);
    for (number, &(step, fault)) in case.steps.iter().enumerate() {
        note(&bed, &format!("step {number} {step:?}"));
        let file = fault.map(
            |Fault {
                 node,
                 rsc,
                 action,
                 result,
             }| {
                let file = bed.lab.plan.directory.join(format!("fault-{node}-{rsc}-{action}"));
                fs::write(&file, format!("{result}\n")).unwrap();
                file
            },
        );
        take(&bed, case, number, step);
        settle(&bed);
        note_outcome(&bed);
        if let Some(file) = file {
            // The agent may have removed it.
            let _ = fs::remove_file(file);
        }
    }
    let transcript = read_transcript(&bed);
    let path = saved(case, manager);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(
        path.with_extension("log"),
        format!("{}{:?}\n{}", case.configuration, case.steps, bed.lab.logs()),
    )
    .unwrap();
    fs::write(path.with_extension("xml"), bed.cib().unwrap().root().to_indented()).unwrap();
    fs::write(path, &transcript).unwrap();
    transcript
}

fn saved(case: &Case, manager: Manager) -> PathBuf {
    format!("{ROOT}/target/pacemaker/{}-{manager:?}.txt", case.name).into()
}

/// `HA_TEST_REUSE` names the managers whose saved transcripts are used.
fn obtain(case: &Case, manager: Manager) -> String {
    let is_reused = std::env::var("HA_TEST_REUSE").is_ok_and(|names| names.contains(&format!("{manager:?}")));
    match fs::read_to_string(saved(case, manager)) {
        Ok(transcript) if is_reused => transcript,
        _ => record(case, manager),
    }
}

fn check(cases: impl Iterator<Item = Case> + Send) {
    if !bed::is_available() {
        return;
    }
    let cases = Mutex::new(cases);
    let next = || cases.lock().unwrap().next();
    let different = Mutex::new(Vec::new());
    wait::in_parallel(0..10, |_| {
        while let Some(case) = next() {
            let theirs = obtain(&case, Manager::Pacemaker);
            let ours = obtain(&case, Manager::Ours);
            let Verdict {
                differences,
                intended,
                steps,
            } = compare::judge(&theirs, &ours);
            println!(
                "{}: {steps} of {} steps compared; intended differences: {intended:?}",
                case.name,
                case.steps.len()
            );
            for text in &differences {
                println!("{}, step {text}", case.name);
            }
            if !differences.is_empty() {
                different.lock().unwrap().push(case.name);
            }
        }
    });
    assert_eq!(different.into_inner().unwrap(), [""; 0], "see target/pacemaker");
}

#[test]
fn generated_cases_are_carried_out_as_by_pacemaker() {
    check(random::seeds(2).map(case::generate));
}

const DATABASE: Site = Site {
    nodes: 2,
    shape: Shape::Promotable,
    is_group: false,
    has_dependents: true,
    notifies: true,
    on_fail: "restart",
    defaults: "resource-stickiness=1",
    timeout: 20,
};
const MACHINE: Site = Site {
    shape: Shape::Migratable,
    has_dependents: false,
    ..DATABASE
};

fn written(name: &str, site: Site, steps: &[Step]) -> Case {
    Case {
        name: name.to_owned(),
        nodes: site.nodes,
        configuration: site.configuration(),
        steps: [Step::Load].iter().chain(steps).map(|step| (*step, None)).collect(),
    }
}

#[test]
fn everyday_faults_are_handled_as_by_pacemaker() {
    let cases = [
        written("master", DATABASE, &[Step::Crash("a"), Step::PowerOff("node1")]),
        written(
            "parameter",
            Site {
                shape: Shape::Clone,
                ..DATABASE
            },
            &[Step::Change("a", "dir"), Step::LoseGateway],
        ),
    ];
    check(cases.into_iter());
}

#[test]
#[ignore = "long: each case starts two clusters"]
fn maintenance_and_every_response_to_a_failure_are_handled_as_by_pacemaker() {
    let change = |step| {
        [
            Step::Maintenance(true),
            Step::Change("a", "dir"),
            step,
            Step::Maintenance(false),
        ]
    };
    let mut cases = vec![
        written("refresh", MACHINE, &change(Step::Refresh("a"))),
        written("migration", MACHINE, &change(Step::Standby("node1"))),
    ];
    for on_fail in ["ignore", "demote", "block", "fence"] {
        cases.push(written(
            on_fail,
            Site {
                on_fail,
                has_dependents: false,
                ..DATABASE
            },
            &[Step::Crash("a")],
        ));
    }
    check(cases.into_iter());
}
