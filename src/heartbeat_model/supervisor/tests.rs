use super::*;
use crate::texts::Texts;
use ha_base::record::Record;
use ha_base::time::Wall;
use proptest::prelude::*;

const START_CORE: Order = Order::Start(Child::Core);
const FIRST_CORE: Order = Order::BeginCore { is_replacement: false };
const NEXT_CORE: Order = Order::BeginCore { is_replacement: true };

fn at(millis: u64) -> Now {
    Now {
        mono: Instant::from_millis(millis),
        wall: Wall(1000),
    }
}

fn core_started() -> Input {
    Input::Started(Child::Core, Ok(()))
}

fn died(child: Child) -> Input {
    Input::Died(child, "killed".to_owned())
}

fn reload(haresources: &str, clients: usize) -> Input {
    let texts = Texts {
        haresources: haresources.to_owned(),
        ..Texts::default()
    };
    let line = |i| ClientLine {
        failfast: false,
        user: "root".to_owned(),
        program: format!("/client{i}").into(),
        args: Vec::new(),
        line: i,
        patience: Duration::ZERO,
    };
    Input::Reload {
        configuration: Configuration {
            texts,
            ..Configuration::default()
        },
        clients: (0..clients).map(line).collect(),
    }
}

/// The orders, without those that only publish the state.
fn orders(supervisor: &mut Supervisor, now: Now, input: Input) -> Vec<Order> {
    let mut orders = supervisor.handle(now, input);
    orders.retain(|order| !matches!(order, Order::Save | Order::ReportClients));
    orders
}

/// The first core is running, and one more generation is reserved.
fn running() -> Supervisor {
    let checkpoint = Checkpoint::new("a".parse().unwrap(), [1; 16], Configuration::default(), 2000..2002);
    let mut supervisor = Supervisor::new(at(0).mono, checkpoint);
    assert_eq!(
        orders(&mut supervisor, at(0), Input::Timer),
        Child::ALL.map(Order::Start)
    );
    assert_eq!(orders(&mut supervisor, at(0), core_started()), [FIRST_CORE]);
    supervisor
}

#[test]
fn inputs_and_their_orders() {
    let core = Input::Core;
    let above = |generation| core(FromCore::NeedGeneration(Generation(generation)));
    let reserve = |generation| Order::Reserve(Generation(generation));
    let raise = |generation| Order::RaiseGeneration(Generation(generation));
    #[rustfmt::skip]
    let table: [(&str, Vec<Input>, Vec<Order>); 10] = [
        ("a core is replaced without the disk",
            vec![died(Child::Core), core_started()],
            vec![START_CORE, NEXT_CORE]),
        ("the disk is asked when the generations are used up, and may fail",
            vec![died(Child::Core), core_started(), died(Child::Core), core_started(), Input::Reserved(0..0)],
            vec![START_CORE, NEXT_CORE, START_CORE, reserve(2001), NEXT_CORE]),
        ("a generation that a peer has seen is skipped",
            vec![above(3000), Input::Reserved(3001..3100)],
            vec![reserve(3000), raise(3001)]),
        ("an old or impossible generation is ignored",
            vec![above(1999), above(u64::MAX)],
            vec![]),
        ("only changed files reach the core",
            vec![reload("a web", 0), reload("a web", 0)],
            vec![Order::ReloadCore]),
        ("a core that is starting gets the files with the checkpoint",
            vec![died(Child::Core), reload("a web", 0), core_started()],
            vec![START_CORE, NEXT_CORE]),
        ("a shutdown",
            vec![Input::Stop, core(FromCore::Released), core(FromCore::Stopped), died(Child::Core)],
            vec![Order::StopCore, Order::EndCore, Order::Exit]),
        ("a shutdown outlives the core",
            vec![Input::Stop, core(FromCore::Released), died(Child::Core), core_started()],
            vec![Order::StopCore, Order::EndCore, START_CORE, NEXT_CORE, Order::StopCore]),
        ("no client starts during a shutdown",
            vec![reload("", 1), Input::Stop, core(FromCore::Active)],
            vec![Order::StopCore]),
        ("the other children are replaced without the core",
            vec![died(Child::Heir), died(Child::Lookout)],
            vec![Order::Start(Child::Heir), Order::Start(Child::Lookout)]),
    ];
    for (what, inputs, want) in table {
        let mut supervisor = running();
        let got = inputs.into_iter().flat_map(|i| orders(&mut supervisor, at(5000), i));
        assert_eq!(got.collect::<Vec<_>>(), want, "{what}");
    }
}

#[test]
fn a_child_that_cannot_be_started_or_keeps_dying_is_started_once_a_second() {
    for child in Child::ALL {
        for failure in [died(child), Input::Started(child, Err("no process".to_owned()))] {
            let (mut supervisor, mut now, mut starts) = (running(), at(0), 0);
            while now.mono < at(60_000).mono {
                let mut got = orders(&mut supervisor, now, failure.clone());
                if got.is_empty() {
                    now.mono = supervisor.deadline();
                    got = orders(&mut supervisor, now, Input::Timer);
                }
                assert_eq!(got, [Order::Start(child)]);
                starts += 1;
            }
            assert_eq!(starts, 5 + 6 + 59, "{failure:?}");
        }
    }
}

#[test]
fn the_children_of_a_master_that_keeps_dying_are_started_after_a_delay() {
    let mut checkpoint = running().checkpoint;
    for succession in 1..=6 {
        let mut supervisor = Supervisor::new(at(0).mono, checkpoint);
        let starts = orders(&mut supervisor, at(0), Input::Timer).len();
        assert_eq!(starts, if succession <= 5 { 3 } else { 0 });
        checkpoint = supervisor.checkpoint;
    }
}

#[test]
fn the_hour_for_a_shutdown_counts_from_the_request_whichever_master_got_it() {
    let mut supervisor = running();
    supervisor.handle(at(7000), Input::Stop);
    let mut heir = Supervisor::new(at(9000).mono, supervisor.checkpoint);
    heir.handle(at(9000), Input::Stop);
    assert_eq!(heir.deadline(), at(3_607_000).mono);
    assert_eq!(orders(&mut heir, at(3_607_000), Input::Timer), [Order::Exit]);
}

proptest! {
    /// The simulator has no client programs, so they are covered here.
    #[test]
    fn whenever_the_master_dies_the_saved_checkpoint_has_every_client_and_generation(
        steps in prop::collection::vec((0..9u8, 0..4usize, 0..2000u64), 0..200),
    ) {
        let mut supervisor = running();
        let (mut saved, mut millis) = (supervisor.checkpoint.encode(), 0);
        let (mut replies, mut alive, mut generations) = (Vec::new(), Vec::<(u32, ClientLine)>::new(), Vec::new());
        for (pid, (what, n, pause)) in (1..).zip(steps) {
            millis += pause;
            let input = match (what, replies.pop()) {
                (0, _) => {
                    replies.clear();
                    supervisor = Supervisor::new(at(millis).mono, Checkpoint::decode(&saved).unwrap());
                    Input::Timer
                }
                (_, Some(Order::Start(child))) => Input::Started(child, Ok(())),
                (_, Some(Order::Reserve(_))) => Input::Reserved(0..0),
                (_, Some(Order::Client(ClientOrder::Start { at, line }))) => {
                    prop_assert!(!alive.iter().any(|(_, other)| *other == line), "{line} runs twice");
                    alive.push((pid, line));
                    Input::ClientStarted(at, Ok(Process { pid, started: 0 }))
                }
                (1, _) => died(Child::ALL[n % 3]),
                (2, _) => reload("", n),
                (3 | 4, _) if n < alive.len() => Input::ClientExited(alive.remove(n).0, Exit::Code(1)),
                (5 | 6, _) => Input::Core(FromCore::Active),
                _ => Input::Timer,
            };
            for (i, order) in supervisor.handle(at(millis), input).into_iter().enumerate() {
                match order {
                    Order::Save => {
                        prop_assert_eq!(i, 0);
                        saved = supervisor.checkpoint.encode();
                    }
                    Order::BeginCore { .. } => generations.push(supervisor.checkpoint.generation),
                    Order::Start(_) | Order::Reserve(_) | Order::Client(ClientOrder::Start { .. }) => replies.push(order),
                    _ => {}
                }
            }
            prop_assert_eq!(&Checkpoint::decode(&saved).unwrap(), &supervisor.checkpoint);
            prop_assert_eq!(supervisor.checkpoint.clients.all().filter_map(|c| c.process()).count(), alive.len());
        }
        prop_assert!(generations.is_sorted_by(|a, b| a < b), "{generations:?}");
    }
}
