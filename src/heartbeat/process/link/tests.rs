use super::*;
use crate::groups::inheritance::{HeldGroup, Inheritance};
use crate::groups::lookout::AddressRequest;
use crate::texts::Texts;
use ha_base::record::Record;
use ha_base::time::{Duration, Instant};
use ha_base::wire::Mac;
use ha_conf::ResourceSpec;
use ha_scripts::job::{Command, Exit, FenceCommand, FenceVerb, Verb};
use proptest::prelude::*;
use std::fmt::Debug;

fn reads_back<T: Record + PartialEq + Debug>(said: T) {
    assert_eq!(T::decode(&said.encode()), Some(said));
}

#[test]
fn every_message_round_trips() {
    let texts = Texts {
        witness_key: "key".into(),
        ha_cf: "node a\n".into(),
        haresources: "a 10.0.0.1\n".into(),
        authkeys: "auth 1\n1 crc\n".into(),
    };
    let configuration = Configuration {
        texts,
        accounts: "group b 2 3\n".into(),
        rc_scripts: vec!["status".into()],
        has_only_addresses: true,
        own_scripts: vec!["mymount".to_owned()],
        interfaces: vec!["eth0".into()],
    };
    let key: ResourceName = "10.0.0.1/24".parse().unwrap();
    let outcome = |exit| Outcome {
        exit,
        output: "Running OK\n\u{1}".into(),
        took: Duration::from_millis(5),
    };
    let to_core = [
        ToCore::Begin {
            checkpoint: Box::new(Checkpoint {
                generation: Some(Generation(9)),
                last_reset: Some("why".into()),
                ..Checkpoint::new("a".parse().unwrap(), [7; 16], configuration.clone(), 10..99)
            }),
            circumstances: Circumstances {
                is_replacement: true,
                seed: u64::MAX,
                has_lease_filter: true,
                is_marked: false,
                agreement: "settings".to_owned(),
            },
        },
        ToCore::Opened {
            medium: MediumId(3),
            what: "bcast".into(),
            to: Some("10.0.0.255:694".parse().unwrap()),
        },
        ToCore::Opened {
            medium: MediumId(0),
            what: String::new(),
            to: None,
        },
        ToCore::NotOpened {
            medium: MediumId(1),
            what: "bcast".into(),
            why: "interface eth9 does not exist".into(),
        },
        ToCore::Ended {
            job: JobId(1),
            outcome: outcome(Exit::Code(0)),
        },
        ToCore::Ended {
            job: JobId(1),
            outcome: outcome(Exit::Signal(9)),
        },
        ToCore::Ended {
            job: JobId(1),
            outcome: outcome(Exit::TimedOut),
        },
        ToCore::Ended {
            job: JobId(1),
            outcome: outcome(Exit::CannotRun("no such script".into())),
        },
        ToCore::Ended {
            job: JobId(1),
            outcome: outcome(Exit::NotStarted("no process".into())),
        },
        ToCore::Reload {
            configuration,
            has_lease_filter: true,
        },
        ToCore::Renewed {
            number: 7,
            found: vec![
                (Leased::group("10.0.0.1/24/eth0"), Found::Renewed),
                (Leased::group("10.0.0.2"), Found::Gone),
                (Leased::group("2001:db8::9/64"), Found::Permanent),
            ],
        },
        ToCore::Observed {
            seen: AddressEvent::Foreign {
                address: "10.0.0.1".into(),
                mac: Mac([2, 0, 0, 0, 0, 9]),
                interface: "eth0".into(),
                times: 3,
            },
        },
        ToCore::Stop,
        ToCore::Debug { more: true },
        ToCore::Clients {
            clients: vec![ClientReport {
                user: "hacluster".into(),
                command: "/usr/lib/heartbeat/ipfail -x".into(),
                failfast: true,
                state: ha_base::status::ProgramState::GivenUp,
                pid: 0,
                since: Instant::from_millis(5),
                restarts: 11,
                last: "exited with return code 1".into(),
            }],
        },
        ToCore::Clients { clients: vec![] },
        ToCore::Scripts {
            types: vec!["status".into(), "x".into()],
        },
        ToCore::FileFaults {
            faults: vec!["/x cannot be written".into()],
        },
        ToCore::Watchdog,
        ToCore::End,
    ];
    to_core.into_iter().for_each(reads_back);
    let resource = ResourceSpec {
        name: key.clone(),
        script: "IPaddr".into(),
        args: vec!["10.0.0.1/24".into()],
    };
    let addresses = vec!["10.0.0.1/24/eth0".to_owned(), "2001:db8::9".to_owned()];
    let fence = |verb, node| FenceCommand {
        device: 1,
        title: "external/ssh (ha.cf:12)".into(),
        verb,
        node,
        limit: Duration::from_secs(60),
    };
    let tasks = [
        Task::Run {
            job: JobId(4),
            command: Command::new(resource, Verb::Start, Duration::from_secs(300)),
        },
        Task::Fence {
            job: JobId(5),
            command: fence(FenceVerb::Reset, Some("web".parse().unwrap())),
        },
        Task::Fence {
            job: JobId(6),
            command: fence(FenceVerb::Hosts, None),
        },
        Task::Remember {
            groups: Inheritance {
                marks: "{}".to_owned(),
                pauses: "down web\n".to_owned(),
                sent_away: vec!["10.0.0.2".parse().unwrap()],
                reset_for: Vec::new(),
                drbd_leads: "a r0 1\n".to_owned(),
                held: vec![HeldGroup::leftover(vec![key])],
                failed: Vec::new(),
                unreported: vec![("node2".parse().unwrap(), crate::groups::Set::LOCAL)],
                open_move: None,
            },
        },
        Task::Renew {
            number: 7,
            at: Instant::from_millis(12_345),
            addresses: vec![
                Leased::group("10.0.0.1/24"),
                Leased::Client {
                    ip: [10, 0, 0, 2].into(),
                },
            ],
        },
        Task::Drop {
            addresses: addresses.clone(),
        },
        Task::Lookout {
            ask: AddressRequest::Watch {
                held: addresses.clone(),
                all: addresses,
                connections: true,
            },
        },
        Task::Lookout {
            ask: AddressRequest::Tickle {
                connections: vec![("[2001:db8::9]:80".parse().unwrap(), "10.0.0.7:4000".parse().unwrap())],
            },
        },
    ];
    let to_master = [
        ToMaster::Ready {
            working: 1,
            broken: vec!["link eth9: gone".into()],
        },
        ToMaster::Open { medium: MediumId(0) },
        ToMaster::Active,
        ToMaster::Notice {
            kind: "status".into(),
            fields: vec![("t".into(), "status".into()), ("info".into(), "a=b\n".into())],
        },
        ToMaster::Released,
        ToMaster::Wake {
            pair: "api/ipfail".into(),
            pid: 70,
            signal: 10,
        },
        ToMaster::Nodes {
            table: Table {
                nodes: "n1\tuuid\n".into(),
                deleted: "n2\tuuid\n".into(),
                peers: "n2\t5\t77\n".into(),
                joined: vec!["n1".parse().unwrap()],
            },
        },
        ToMaster::Stopped,
    ];
    to_master.into_iter().for_each(reads_back);
    for task in tasks {
        reads_back(ToMaster::Do { task });
    }
}

#[test]
fn an_order_reads_back() {
    let order = ClientLaunch {
        user: "root".into(),
        program: "/bin/my prog".into(),
        command: "'/bin/my prog' \"a b\" >/dev/null".into(),
        env: vec![("HA_x".into(), "a=b c".into())],
    };
    reads_back(order);
}

proptest! {
    #[test]
    fn any_bytes_are_read_without_panic(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let _ = ToCore::decode(&bytes);
        let _ = ToMaster::decode(&bytes);
        let _ = ClientLaunch::decode(&bytes);
    }
}
