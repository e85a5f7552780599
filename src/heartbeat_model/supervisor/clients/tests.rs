use super::*;
use ha_base::record::Record;

const ZERO: Instant = Instant::from_millis(0);

fn line(words: &str) -> ClientLine {
    let mut words = words.split(' ');
    ClientLine {
        failfast: words.next() == Some("failfast"),
        user: "root".to_owned(),
        program: words.next().unwrap().into(),
        args: words.map(str::to_owned).collect(),
        line: 1,
        patience: PAUSE,
    }
}

/// Carries out the orders that are due. A new process gets `pid`, which is then incremented.
fn run(clients: &mut Clients, now: Instant, pid: &mut u32) -> Vec<String> {
    let mut done = Vec::new();
    while let Some(order) = clients.take_due(now) {
        if let ClientOrder::Start { at, .. } = order {
            clients.started(now, at, Ok(Process { pid: *pid, started: 0 }));
            *pid += 1;
        }
        done.push(text(order));
    }
    done
}

fn text(order: ClientOrder) -> String {
    match order {
        ClientOrder::Start { line, .. } => format!("start {}", line.program.display()),
        ClientOrder::Adopt(process, _) => format!("adopt {}", process.pid),
        ClientOrder::Stop(process, _) => format!("stop {}", process.pid),
        ClientOrder::Reboot(_) => "reboot".to_owned(),
    }
}

/// The clients of these lines are running, with pids from 1.
fn running(lines: &[&str]) -> Clients {
    let lines: Vec<ClientLine> = lines.iter().copied().map(line).collect();
    let mut clients = Clients::new(ZERO, &lines, Vec::new());
    assert_eq!(clients.take_due(ZERO), None, "the node is not active");
    clients.begin();
    assert_eq!(run(&mut clients, ZERO, &mut 1).len(), lines.len());
    clients
}

#[test]
fn exits_and_what_follows() {
    let fast = FAST - Duration::from_millis(1);
    let not_started = |why: &str| Exit::NotStarted(why.to_owned());
    #[rustfmt::skip]
    let table = [
        // fast before, line, exit, how long it ran                      what follows, fast after
        (0,  "respawn /x",    Exit::Code(0),               FAST,  "at once",  0),
        (0,  "respawn /x",    Exit::Code(1),               fast,  "pause",    1),
        (9,  "respawn /x",    Exit::Signal(9),             fast,  "pause",    10),
        (10, "respawn /x",    Exit::Code(1),               fast,  "given up", 11),
        (10, "respawn /x",    Exit::Code(1),               FAST,  "at once",  0),
        (3,  "respawn /x",    Exit::Code(100),             FAST,  "done",     3),
        (3,  "failfast /x",   Exit::Code(100),             fast,  "done",     3),
        (0,  "failfast /x",   Exit::Code(0),               fast,  "pause",    1),
        (0,  "failfast /x",   Exit::Code(1),               FAST,  "reboot",   0),
        (0,  "failfast /x",   Exit::Signal(15),            fast,  "reboot",   0),
        (0,  "failfast /x",   Exit::Unknown,               FAST,  "at once",  0),
        (0,  "respawn /x",    Exit::Code(255),             FAST,  "at once",  0),
        (0,  "respawn /crmd", Exit::Code(255),             FAST,  "reboot",   0),
        (10, "failfast /x",   not_started("no such user"), fast,  "given up", 11),
        (10, "failfast /x",   not_started("sh: fork: Resource temporarily unavailable"), fast, "pause", 10),
    ];
    for (before, words, exit, ran, want, after) in table {
        let mut clients = running(&[words]);
        clients.list[0].fast = before;
        let now = ZERO + ran;
        let order = clients.exited(now, 1, exit.clone());
        let next = match (order, clients.deadline()) {
            (Some(order), _) => text(order),
            (None, Instant::NEVER) => clients.report().remove(0).state.to_string(),
            (None, at) => if at == now { "at once" } else { "pause" }.to_owned(),
        };
        assert_eq!(
            (&*next, clients.list[0].fast),
            (want, after),
            "{before} {words} {exit:?}"
        );
    }
}

#[test]
fn a_changed_line_starts_only_after_its_old_copy_has_exited() {
    let mut clients = running(&["respawn /a old", "respawn /b"]);
    let lines = ["respawn /a new", "respawn /b", "respawn /c"].map(line);
    let orders = clients.reload(ZERO, &lines);
    assert_eq!(orders.into_iter().map(text).collect::<Vec<_>>(), ["stop 1"]);
    assert_eq!(run(&mut clients, ZERO, &mut 3), ["start /c"]);
    assert_eq!(clients.deadline(), Instant::NEVER);
    assert_eq!(clients.exited(ZERO, 1, Exit::Signal(15)), None);
    assert_eq!(run(&mut clients, ZERO, &mut 4), ["start /a"]);
}

#[test]
fn a_shutdown_stops_one_client_at_a_time_and_the_next_master_continues_it() {
    let mut clients = running(&["failfast /a", "failfast /b"]);
    clients.stop();
    assert_eq!(run(&mut clients, ZERO, &mut 3), ["stop 2"]);
    let mut clients = Clients::decode(&clients.encode()).unwrap();
    let orders: Vec<String> = clients.take_over(ZERO).map(text).collect();
    assert_eq!(orders, ["adopt 1", "adopt 2", "stop 2"]);
    clients.begin();
    assert_eq!(clients.exited(ZERO, 2, Exit::Signal(15)), None);
    assert_eq!(run(&mut clients, ZERO, &mut 3), ["stop 1"]);
    assert!(clients.any_runs());
    assert_eq!(clients.exited(ZERO, 1, Exit::Signal(15)), None);
    assert!(!clients.any_runs());
    assert_eq!(clients.deadline(), Instant::NEVER);
}

#[test]
fn a_client_that_was_given_up_stays_so_under_the_next_master_until_a_reload() {
    let lines = ["respawn /fails", "respawn /done"];
    let mut clients = running(&lines);
    clients.list[0].fast = MOST_FAST;
    clients.exited(ZERO, 1, Exit::Code(1));
    clients.exited(ZERO, 2, Exit::Code(NOT_AGAIN));
    let mut clients = Clients::decode(&clients.encode()).unwrap();
    let states: Vec<String> = clients
        .report()
        .into_iter()
        .map(|client| client.state.to_string())
        .collect();
    assert_eq!(states, ["given up", "done"]);
    assert_eq!(clients.deadline(), Instant::NEVER);
    clients.reload(ZERO, &lines.map(line));
    assert_eq!(run(&mut clients, ZERO, &mut 3), ["start /fails"]);
}

#[test]
fn a_start_is_ordered_once_and_only_the_next_master_repeats_it() {
    let mut clients = Clients::new(ZERO, &[line("respawn /a")], Vec::new());
    clients.begin();
    assert!(clients.take_due(ZERO).is_some());
    assert_eq!(clients.take_due(ZERO + FAST), None);
    assert_eq!(clients.take_over(ZERO).count(), 0);
    assert_eq!(run(&mut clients, ZERO, &mut 1), ["start /a"]);
}

#[test]
fn a_process_that_cannot_be_created_is_tried_again_every_second() {
    let mut clients = Clients::new(ZERO, &[line("failfast /a")], Vec::new());
    clients.begin();
    for attempt in 0..2 * MOST_FAST {
        let now = ZERO + PAUSE * attempt;
        assert_eq!(clients.take_due(now).map(text).as_deref(), Some("start /a"));
        clients.started(now, 0, Err("out of processes".to_owned()));
        assert_eq!(clients.deadline(), now + PAUSE);
    }
}
