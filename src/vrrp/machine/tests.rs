use super::*;
use crate::conf::{self, Site};
use ha_base::status::vrrp::Verb;
use std::net::Ipv4Addr;
use std::path::Path;

const OWN: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 1);
const OTHER: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 2);

fn config(words: &str, more: &str) -> Config {
    let text = format!(
        "vrrp_script s {{\nscript \"/s\"\nweight -100\n}}\nvrrp_instance V {{\ninterface eth0\nvirtual_router_id 1\npriority 128\n\
         virtual_ipaddress {{\n10.0.0.9\n}}\n{words}\n}}\n{more}"
    );
    let site = Site {
        id: "",
        include: &mut |_, _| Vec::new(),
    };
    conf::parse(Path::new("k"), &text, site).0
}

struct Simulation {
    machine: Machine,
    now: u64,
    told: Vec<String>,
}

impl Simulation {
    fn new(config: Config) -> Self {
        let mut sim = Self {
            machine: Machine::new(Instant::from_millis(0), config),
            now: 0,
            told: Vec::new(),
        };
        sim.interface(true);
        sim
    }

    fn event(&mut self, event: Event<'_>) {
        if let Event::Packet { interface, bytes } = event
            && self
                .machine
                .hear_again(Instant::from_millis(self.now), interface, bytes)
        {
            return;
        }
        let actions = self.machine.handle(Instant::from_millis(self.now), event);
        self.note(actions);
    }

    fn note(&mut self, actions: Vec<Action>) {
        for action in actions {
            let text = match action {
                Action::Send { packet, .. } => format!("advert {}", packet[22]),
                Action::Serve { .. } => "serve".to_owned(),
                Action::Withdraw { .. } => "withdraw".to_owned(),
                Action::Announce { times, .. } => format!("announce {times}"),
                Action::Tell(Notice {
                    name, change, priority, ..
                }) => match change {
                    Change::Entered(role) => format!("{name} {}", role.as_str()),
                    Change::Kept(role) => format!("{name} still {}", role.as_str()),
                    Change::LowerPriorityHeard => "lower".to_owned(),
                    Change::Priority { .. } => format!("priority {priority}"),
                },
            };
            self.told.push(format!("{} {text}", self.now));
        }
    }

    fn interface(&mut self, up: bool) {
        self.interface_with(up, &[OWN]);
    }

    fn interface_with(&mut self, up: bool, addresses: &[Ipv4Addr]) {
        let addresses = addresses.iter().map(|ip| IpAddr::V4(*ip)).collect();
        let eth0 = Interface {
            up,
            mac: None,
            addresses,
        };
        self.event(Event::Interfaces(BTreeMap::from([("eth0".to_owned(), eth0)])));
    }

    /// Returns why the request was refused.
    fn request(&mut self, verb: Verb) -> Option<String> {
        let (id, is_dry, instance) = (1, false, "V".to_owned());
        self.event(Event::Requests(&[Request {
            id,
            verb,
            is_dry,
            instance,
        }]));
        self.machine.status().remove(0).request_failure
    }

    fn script(&mut self, status: Status) {
        let source = Source::Script("s".to_owned());
        self.event(Event::Status { source, status });
    }

    /// Advances the time, and delivers an advert of the given priority every second.
    fn until(&mut self, end: u64, master: Option<u8>) {
        while self.now < end {
            let next = self.machine.deadline().as_millis().max(self.now);
            let advert = (self.now / 1000 + 1) * 1000;
            self.now = next.min(advert).min(end);
            match master {
                Some(priority) if self.now == advert => self.hear(priority),
                Some(_) | None => self.event(Event::Timer),
            }
        }
    }

    fn hear(&mut self, priority: u8) {
        let i = &self.machine.config().instances[0];
        let bytes = packet::advert(i, priority, OTHER.into(), i.group, packet::Numbers::default());
        self.event(Event::Packet {
            interface: "eth0",
            bytes: &bytes,
        });
    }

    /// The actions since the last call, except the periodic adverts and renewals.
    #[track_caller]
    fn expect(&mut self, expected: &[&str]) {
        let told = std::mem::take(&mut self.told);
        let told: Vec<String> = told
            .into_iter()
            .filter(|t| !t.ends_with("advert 128") && !t.ends_with("serve"))
            .collect();
        assert_eq!(told, expected);
    }
}

#[test]
fn a_silent_master_is_followed_and_a_higher_one_obeyed() {
    let mut sim = Simulation::new(config("garp_master_delay 5", ""));
    sim.until(10_000, Some(200));
    sim.expect(&["0 V BACKUP"]);
    // 3 s and a skew of 128/256 s after the last advert.
    sim.until(14_000, None);
    sim.expect(&["13500 announce 5", "13500 V MASTER"]);
    sim.until(19_000, None);
    sim.expect(&["18500 announce 5"]);
    sim.hear(200);
    sim.expect(&["19000 withdraw", "19000 V BACKUP"]);
    // The master announces that it is stopping.
    sim.hear(0);
    sim.until(20_000, None);
    sim.expect(&["19500 announce 5", "19500 V MASTER"]);
    sim.hear(100);
    sim.expect(&["20000 lower", "20000 announce 5"]);
    let actions = sim.machine.stop();
    sim.note(actions);
    sim.expect(&["20000 advert 0", "20000 withdraw", "20000 V STOP"]);
}

#[test]
fn a_master_ignores_its_own_unicast_adverts_and_yields_to_an_unlisted_sender() {
    let mut sim = Simulation::new(config("unicast_peer {\n10.0.0.1\n10.0.0.7\n}", ""));
    sim.until(4000, None);
    sim.told.clear();
    for (from, priority, want) in [(OWN, 128, &[][..]), (OTHER, 200, &["4000 withdraw", "4000 V BACKUP"])] {
        let i = &sim.machine.config().instances[0];
        let bytes = &packet::advert(i, priority, from.into(), OWN.into(), packet::Numbers::default());
        sim.event(Event::Packet {
            interface: "eth0",
            bytes,
        });
        sim.expect(want);
    }
}

/// The process stalled. The adverts that it missed are queued in its socket, after an unrelated packet.
#[test]
fn a_stall_makes_no_master_while_adverts_wait() {
    let mut sim = Simulation::new(config("", ""));
    sim.until(3000, Some(200));
    sim.now = 9000;
    let mut other = sim.machine.config().instances[0].clone();
    other.id = 7;
    let bytes = packet::advert(&other, 200, OTHER.into(), other.group, packet::Numbers::default());
    let interface = "eth0";
    sim.event(Event::Packet {
        interface,
        bytes: &bytes,
    });
    sim.hear(200);
    sim.event(Event::Timer);
    sim.expect(&["0 V BACKUP"]);
}

#[test]
fn a_lower_master_is_replaced_as_the_file_says() {
    #[rustfmt::skip]
    let table: [(&str, Option<u64>); 3] = [
        ("",                 Some(3500)),
        ("nopreempt",        None),
        // The lower-priority master is tolerated for 5 s from its first advert. The last advert in that time arrives at
        // 5 s.
        ("preempt_delay 5",  Some(8500)),
    ];
    for (words, master_at) in table {
        let mut sim = Simulation::new(config(words, ""));
        sim.until(20_000, Some(100));
        let found = sim.told.iter().find(|t| t.ends_with("V MASTER")).cloned();
        assert_eq!(found, master_at.map(|at| format!("{at} V MASTER")), "{words}");
    }
}

#[test]
fn a_failing_script_lowers_the_priority_and_a_dead_interface_ends_it() {
    let mut sim = Simulation::new(config("track_script {\ns\n}", ""));
    sim.until(4000, None);
    sim.expect(&["0 V BACKUP", "3500 announce 5", "3500 V MASTER"]);
    sim.script(Status::Bad);
    sim.until(5000, None);
    sim.expect(&["4500 advert 28"]);
    sim.script(Status::Good);
    sim.interface(false);
    sim.expect(&["5000 advert 0", "5000 withdraw", "5000 V FAULT"]);
    sim.until(8000, None);
    sim.interface(true);
    sim.expect(&["8000 V BACKUP"]);
}

#[test]
fn without_a_weight_a_script_must_have_succeeded_first() {
    let mut sim = Simulation::new(config("track_script {\ns weight 0\n}", ""));
    sim.until(10_000, None);
    sim.expect(&[]);
    sim.script(Status::Good);
    sim.expect(&["10000 V BACKUP"]);
    sim.script(Status::Bad);
    sim.expect(&["10000 V FAULT"]);
}

#[test]
fn a_group_is_master_as_a_whole_or_not_at_all() {
    let second =
        "vrrp_instance W {\ninterface eth0\nvirtual_router_id 2\npriority 128\nvirtual_ipaddress {\n10.0.0.8\n}\n}\n";
    let mut sim = Simulation::new(config(
        "",
        &format!("{second}vrrp_sync_group G {{\ngroup {{\nV\nW\n}}\n}}\n"),
    ));
    // Adverts arrive from a master of V, but not of W.
    sim.until(8000, Some(200));
    sim.expect(&["0 V BACKUP", "0 W BACKUP", "0 G BACKUP"]);
    sim.until(15_000, None);
    let told: Vec<&String> = sim.told.iter().filter(|t| t.ends_with("MASTER")).collect();
    assert_eq!(told.len(), 3, "{told:?}");
    sim.told.clear();
    sim.hear(200);
    sim.expect(&[
        "15000 withdraw",
        "15000 V BACKUP",
        "15000 withdraw",
        "15000 W BACKUP",
        "15000 G BACKUP",
    ]);
}

#[test]
fn a_reload_keeps_what_is_the_same() {
    let mut sim = Simulation::new(config("", ""));
    sim.until(4000, None);
    sim.told.clear();
    let actions = sim.machine.reload(
        Instant::from_millis(4000),
        config("virtual_ipaddress {\n10.0.0.10\n}\ngarp_master_repeat 2", ""),
    );
    sim.note(actions);
    assert_eq!(sim.told, ["4000 serve"]);
    sim.told.clear();
    let mut other = config("virtual_ipaddress {\n10.0.0.10\n}", "");
    other.instances[0].name = "X".to_owned();
    let actions = sim.machine.reload(Instant::from_millis(4000), other.clone());
    sim.note(actions);
    sim.expect(&[]);
    (other.instances[0].name, other.instances[0].id) = ("Y".to_owned(), 2);
    let actions = sim.machine.reload(Instant::from_millis(4000), other);
    sim.note(actions);
    sim.expect(&["4000 advert 0", "4000 withdraw", "4000 X DELETED", "4000 Y BACKUP"]);
}

#[test]
fn the_address_owner_is_master_without_waiting() {
    let mut sim = Simulation::new(config("state BACKUP\npriority 255", ""));
    sim.expect(&["0 advert 255", "0 announce 5", "0 V MASTER"]);
    sim.interface(false);
    sim.told.clear();
    sim.interface(true);
    sim.expect(&["0 V BACKUP", "0 advert 255", "0 announce 5", "0 V MASTER"]);
}

#[test]
fn claims_are_answered_once_a_second() {
    let mut sim = Simulation::new(config("", ""));
    sim.event(Event::Claimed(Ipv4Addr::new(10, 0, 0, 9).into()));
    sim.until(4000, None);
    sim.told.clear();
    for ip in ["10.0.0.9", "10.0.0.9", "10.0.0.7"] {
        sim.event(Event::Claimed(ip.parse().unwrap()));
    }
    sim.expect(&["4000 announce 1"]);
}

/// The repeated actions, and whether the kernel accepts renewals.
impl Again for (Vec<String>, bool) {
    fn send(&mut self, _: &str, _: IpAddr, packet: &[u8]) {
        self.0.push(format!("advert {}", packet[22]));
    }

    fn renew(&mut self, _: &[Address]) -> bool {
        self.0.push("renew".to_owned());
        self.1
    }

    fn now(&self) -> Instant {
        Instant::default()
    }
}

#[test]
fn only_what_is_the_same_is_repeated() {
    // Runs one interval, and returns "repeated actions | actions left to the timer".
    let next = |sim: &mut Simulation, renews: bool| {
        let mut driver = (Vec::new(), renews);
        let now = sim.machine.deadline();
        sim.now = now.as_millis();
        sim.told.clear();
        sim.machine.repeat(now, &mut driver);
        sim.event(Event::Timer);
        format!("{} | {}", driver.0.join(", "), sim.told.join(", "))
    };
    let mut sim = Simulation::new(config("", ""));
    sim.until(10_000, None);
    assert_eq!(next(&mut sim, true), "advert 128, renew | ");
    assert_eq!(next(&mut sim, false), "advert 128, renew | 11500 serve");
    let mut lower = config("", "");
    lower.instances[0].priority = 90;
    sim.machine.reload(Instant::from_millis(sim.now), lower);
    assert_eq!(next(&mut sim, true), " | 12500 serve, 12500 advert 90");
    assert_eq!(next(&mut sim, true), "advert 90, renew | ");
}

#[test]
fn a_lease_is_renewed_with_every_advert_and_ends_within_an_interval_of_the_takeover() {
    for interval in ["0.1", "0.2", "0.5", "0.9", "1", "1.2", "2", "5"] {
        for adverts in [3, 4, 10] {
            let words = format!("version 3\nadvert_int {interval}\ndown_timer_adverts {adverts}");
            let mut machine = Simulation::new(config(&words, "")).machine;
            let i = machine.config().instances[0].clone();
            let (lease, takeover) = (lease(&i), i.interval * adverts);
            let latest = lease
                .lease_filter
                .unwrap_or(lease.lifetime + ha_conf::lease::KERNEL_LATE);
            assert!(lease.served() >= takeover && latest <= takeover + i.interval, "{words}");
            let (mut sent, mut served) = (0, 0);
            for _ in 0..100 {
                for action in machine.handle(machine.deadline(), Event::Timer) {
                    sent += usize::from(matches!(action, Action::Send { .. }));
                    served += usize::from(matches!(action, Action::Serve { .. }));
                }
            }
            assert!(
                sent > 50 && sent == served,
                "{words}: {sent} adverts, {served} renewals"
            );
        }
    }
}

#[test]
fn a_master_is_in_fault_if_its_source_address_stays_away_for_three_intervals() {
    const NEW: Ipv4Addr = Ipv4Addr::new(10, 0, 0, 3);
    let unicast = |source| format!("unicast_src_ip {source}\nunicast_peer {{\n10.0.0.2\n}}");
    #[rustfmt::skip]
    let table: [(String, &[Ipv4Addr], bool); 7] = [
        // lines                              addresses now  in fault
        (unicast("10.0.0.1"),                 &[NEW, OWN],   false),
        (unicast("10.0.0.1"),                 &[NEW],        true),
        (unicast("10.0.0.1"),                 &[],           true),
        (unicast("192.0.2.1"),                &[NEW],        false),
        (unicast("192.0.2.1"),                &[],           true),
        ("mcast_src_ip 10.0.0.1".to_owned(),  &[],           false),
        (String::new(),                       &[],           true),
    ];
    for (lines, addresses, in_fault) in table {
        let mut sim = Simulation::new(config(&lines, ""));
        sim.until(4000, None);
        sim.told.clear();
        sim.interface_with(true, addresses);
        sim.until(6900, None);
        assert_eq!(
            sim.told.iter().filter(|t| t.ends_with("advert 128")).count(),
            3,
            "{lines}"
        );
        sim.interface(true);
        sim.until(8000, None);
        assert_eq!(sim.told.contains(&"4100 advert 128".to_owned()), in_fault, "{lines}");
        sim.expect(if in_fault { &["4000 advert 0"] } else { &[] });
        sim.interface_with(true, addresses);
        sim.until(11_000, None);
        assert_eq!(sim.machine.masters().count() == 0, in_fault, "{lines} {addresses:?}");
        assert_eq!(sim.told.contains(&"11000 advert 0".to_owned()), in_fault, "{lines}");
        sim.interface(true);
        sim.until(15_000, None);
        assert_eq!(sim.machine.masters().count(), 1, "{lines} {addresses:?}");
    }
}

#[test]
fn a_peer_with_the_same_configured_source_address_is_followed() {
    let mut sim = Simulation::new(config("mcast_src_ip 10.0.0.2", ""));
    sim.hear(200);
    assert_eq!(sim.machine.status()[0].master.as_deref(), Some("10.0.0.2"));
}

#[test]
fn a_master_in_standby_keeps_its_addresses_until_another_router_advertises() {
    let mut sim = Simulation::new(config("garp_master_delay 0", ""));
    sim.until(4000, None);
    sim.told.clear();
    sim.request(Verb::Standby);
    sim.until(9000, None);
    sim.expect(&["4000 advert 0"]);
    assert_eq!(
        (sim.machine.masters().count(), sim.machine.standbys()),
        (1, Standbys::default())
    );
    sim.request(Verb::Standby);
    sim.until(20_000, Some(100));
    sim.expect(&["9000 advert 0", "10000 withdraw", "10000 V BACKUP"]);
    // It still takes over from a master that has died.
    sim.until(24_500, None);
    sim.expect(&["23997 advert 1", "23997 announce 5", "23997 V MASTER"]);
    // It may only have been cut off.
    sim.until(30_000, Some(100));
    assert_eq!(sim.machine.masters().count(), 0);
}

#[test]
fn a_takeover_outbids_the_master_until_a_script_fails() {
    for (theirs, priority, after_failure) in [(200, 201, 28), (100, 128, 28)] {
        let mut sim = Simulation::new(config("nopreempt\ntrack_script {\ns\n}", ""));
        sim.until(5000, Some(theirs));
        sim.request(Verb::Takeover);
        let state = |sim: &Simulation| (sim.machine.masters().count(), sim.machine.status()[0].priority);
        assert_eq!(state(&sim), (1, priority));
        sim.script(Status::Bad);
        assert_eq!(state(&sim), (1, after_failure));
    }
}

#[test]
fn a_script_that_is_tracked_again_does_not_bring_its_old_status() {
    let tracking = || config("track_script {\ns weight 0\n}", "");
    let mut sim = Simulation::new(tracking());
    sim.script(Status::Bad);
    for config in [config("", ""), tracking()] {
        let actions = sim.machine.reload(Instant::from_millis(0), config);
        sim.note(actions);
    }
    sim.expect(&["0 V FAULT", "0 V BACKUP"]);
}

#[test]
fn a_takeover_never_hides_a_failed_script() {
    let mut sim = Simulation::new(config("track_script {\ns\n}", ""));
    sim.script(Status::Bad);
    sim.until(5000, Some(150));
    assert!(
        sim.request(Verb::Takeover)
            .is_some_and(|why| why.contains("a check is failing"))
    );
    sim.script(Status::Good);
    assert_eq!(sim.request(Verb::Takeover), None);
    sim.machine.reload(
        Instant::from_millis(5000),
        config("priority 240\ntrack_script {\ns\n}", ""),
    );
    sim.script(Status::Bad);
    assert_eq!(sim.machine.status()[0].priority, 140);
    sim.hear(150);
    assert_eq!(
        (sim.machine.masters().count(), sim.machine.status()[0].switch),
        (0, Default::default())
    );
}

#[test]
fn a_standby_can_always_be_undone() {
    let other = "vrrp_instance W {\ninterface eth0\nvirtual_router_id 2\nvirtual_ipaddress {\n10.0.0.8\n}\n}\n\
                 vrrp_sync_group G {\ngroup {\nV\nW\n}\n}";
    // The peer has the priority 254, or lacks a member of the sync group.
    for (words, more, theirs) in [("priority 255", "", 254), ("", other, 100)] {
        let mut sim = Simulation::new(config(words, more));
        sim.until(5000, None);
        sim.request(Verb::Standby);
        sim.until(12_000, Some(theirs));
        assert_eq!(sim.machine.masters().count(), 0);
        assert_eq!(sim.request(Verb::Takeover), None);
        assert_eq!(sim.machine.masters().count(), sim.machine.config().instances.len());
    }
}

#[test]
fn only_a_silent_master_or_a_fault_counts_as_a_failover() {
    for (last_priority, count) in [(200, 1), (0, 0)] {
        let mut sim = Simulation::new(config("", ""));
        sim.hear(200);
        sim.hear(last_priority);
        sim.until(8000, None);
        assert_eq!(
            (sim.machine.masters().count(), sim.machine.status()[0].failovers),
            (1, count)
        );
        sim.interface(false);
        assert_eq!(sim.machine.status()[0].failovers, count + 1);
    }
}

#[test]
fn a_master_announces_its_addresses_after_a_pause() {
    for (pause, expected) in [(900, &[][..]), (6000, &["16500 announce 5", "21500 announce 5"])] {
        let mut sim = Simulation::new(config("", ""));
        sim.until(10_499, None);
        sim.told.clear();
        sim.now = 10_500 + pause;
        sim.until(30_000, None);
        sim.expect(expected);
    }
}

#[test]
fn a_master_that_was_silent_is_told_that_it_had_been_replaced() {
    for (last_priority, answers) in [(200, true), (0, false)] {
        let mut sim = Simulation::new(config("", ""));
        sim.hear(200);
        sim.hear(last_priority);
        sim.until(8000, None);
        sim.told.clear();
        sim.hear(200);
        assert_eq!(sim.told.contains(&"8000 advert 128".to_owned()), answers);
        sim.expect(&["8000 withdraw", "8000 V BACKUP"]);
    }
}

#[test]
fn a_host_in_maintenance_takes_nothing_over_until_it_is_online() {
    let mut sim = Simulation::new(config("", ""));
    sim.until(4000, None);
    assert!(sim.request(Verb::Maintenance).is_some());
    sim.until(6000, Some(200));
    assert_eq!(sim.request(Verb::Maintenance), None);
    assert!(sim.request(Verb::Takeover).is_some());
    sim.request(Verb::Failback);
    sim.until(20_000, None);
    let status = sim.machine.status().remove(0);
    assert_eq!((status.state.as_str(), status.master), ("BACKUP", None));
    sim.request(Verb::Online);
    sim.until(24_000, None);
    assert_eq!(sim.machine.masters().count(), 1);
}

#[test]
fn a_master_resumes_if_its_link_returns_before_a_backup_can_have_noticed() {
    let resumes_after = |sim: &mut Simulation, down: u64| {
        sim.until(sim.now + 10_000, None);
        sim.interface(false);
        sim.until(sim.now + down, None);
        sim.interface(true);
        sim.machine.masters().count() == 1
    };
    let start = || Simulation::new(config("nopreempt", ""));
    assert!(!resumes_after(&mut start(), 2000));
    let mut sim = start();
    assert!(resumes_after(&mut sim, 1900));
    assert!(!resumes_after(&mut sim, 1900), "the link is flapping");
}

#[test]
fn the_first_fault_is_reported_with_the_priority_that_a_tracked_file_gives() {
    let config = config("track_file {\nf weight 10\n}", "track_file f {\nfile /f\n}");
    let mut sim = Simulation::new(config);
    sim.interface(false);
    sim.expect(&[]);
    sim.event(Event::Status {
        source: Source::File("f".to_owned()),
        status: Status::Value(2),
    });
    sim.expect(&["0 V FAULT"]);
    assert_eq!(sim.machine.running[0].priority, 148);
}
