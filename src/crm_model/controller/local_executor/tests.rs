use super::*;
use ha_scripts::status::FAILED_PROMOTED;

const NOW: Wall = Wall(1);

/// How lrmd answers an order.
#[derive(Clone, Copy, Debug)]
enum Answer {
    Exits(i32),
    Refuses,
}

fn run(executor: &mut LocalExecutor, name: &str, answer: Answer) {
    let cib = Cib::empty();
    let operation = Operation {
        rsc: "db".to_owned(),
        class: "ocf".to_owned(),
        provider: "heartbeat".to_owned(),
        kind: "Stateful".to_owned(),
        name: name.to_owned(),
        key: format!("1:{}:0:dc", executor.last),
        ..Operation::default()
    };
    let Some(Out::Lrm(Request::Exec(order))) = executor.run(NOW, &cib, operation).into_iter().next() else {
        panic!("{name} was not sent to lrmd");
    };
    let event = match answer {
        Answer::Refuses => LrmEvent::Refused {
            id: order.id,
            why: "too many operations".to_owned(),
        },
        Answer::Exits(rc) => LrmEvent::Result(Finished {
            rsc: order.rsc,
            op: order.op,
            interval: Duration::ZERO,
            call_id: order.id,
            rc,
            status: Status::Done,
            exec_time: Duration::ZERO,
            queue_time: Duration::ZERO,
            rc_change: NOW,
            output: String::new(),
            reason: String::new(),
            key: order.key,
            digest: String::new(),
            restart: None,
            moved: None,
        }),
    };
    executor.handle(NOW, &cib, event);
}

#[test]
fn the_history_shows_what_is_still_running_after_a_failed_reload() {
    for (before, answer, expected) in [
        ("start", Answer::Exits(NOT_INSTALLED), FAILED),
        ("start", Answer::Refuses, FAILED),
        ("promote", Answer::Exits(NOT_INSTALLED), FAILED_PROMOTED),
        ("promote", Answer::Refuses, FAILED_PROMOTED),
    ] {
        let mut executor = LocalExecutor::new("1", "node1", &Cib::empty());
        executor.handle(NOW, &Cib::empty(), LrmEvent::Connected { known: Vec::new() });
        run(&mut executor, before, Answer::Exits(OK));
        run(&mut executor, RELOAD, answer);

        let entries = history::lines_of(&executor.mirror, executor.node(), "db").map(Entry::read);
        let last = entries.filter(|entry| !entry.is_last_failure);
        let recorded: Vec<(String, i32)> = last.map(|entry| (entry.operation, entry.rc)).collect();
        assert_eq!(recorded, [("monitor".to_owned(), expected)], "{before}, {answer:?}");
    }
}
