//! Leases against the real kernel. None of them may change the host's own network configuration.

use super::{Keeper, Renewal, Spec, Style, Survey, Wanted, add, find, remove};
use ha_base::wire::route::Address;
use ha_conf::lease::Lease;
use ha_sys::netlink::Netlink;
use nix::sched::{CloneFlags, unshare};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::process::Command;
use std::thread;
use std::time::Duration;

const LEASE: Lease = Lease {
    lifetime: Duration::from_secs(2),
    lease_filter: None,
};
/// The time after which the kernel has removed an address that was not renewed.
const EXPIRED: Duration = Duration::from_secs(3);

/// Static, DHCP-like, and with only an on-link route from a router advertisement.
const HOSTS: [&str; 3] = [
    "ip address add 10.0.0.1/24 dev lan; ip address add fd00::1/64 dev lan nodad",
    "ip address add 10.0.0.1/24 dev lan metric 100 valid_lft 90000 preferred_lft 90000; \
     ip address add fd00::1/64 dev lan nodad valid_lft 90000 preferred_lft 90000",
    "ip address add 10.0.0.1/24 dev lan; ip route add fd00::/64 dev lan proto ra metric 256 expires 90000",
];
const ADDRESSES: [&str; 8] = [
    "10.0.0.50/24/lan",
    "10.0.0.51/32/lan",
    "10.5.0.1/24/lan",
    "10.5.0.2/24/lan",
    "fd00::50/64/lan",
    "fd00::51/64/lan",
    "fd05::1/64/lan",
    "fd05::2/64/lan",
];

/// What adds the addresses: `IPaddr`, a resource agent without lease support, or the keeper itself.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Haresources,
    Crm,
    Vrrp,
}

fn shell(script: &str) -> String {
    let output = Command::new("sh").args(["-ec", script]).output().expect("sh");
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The host's addresses, routes and rules, with long lifetimes made comparable. The kernel lists expired routes until it
/// collects them.
fn snapshot() -> String {
    shell(
        "(ip -o address show lan scope global; ip route; ip -6 route | grep -v '^fe80\\|^fd05.* expires'; ip rule) | \
         sed -E 's/[89][0-9]{4}sec/long/g; s/ linkdown//'",
    )
}

/// On a busy machine, a renewal can be so late that it is rightly refused.
fn renew(keeper: &mut Keeper, wanted: &[Wanted]) {
    match keeper.renew(wanted, Some(LEASE), ha_sys::now()) {
        Ok(_) | Err(crate::hold::Error::LeaseTooShort { .. }) => {}
        Err(e) => panic!("{e}"),
    }
}

fn run_seed(seed: usize) {
    let random = |step: usize, below: usize| {
        let mut hasher = DefaultHasher::new();
        (seed, step, below).hash(&mut hasher);
        hasher.finish() as usize % below
    };
    shell(&format!(
        "ip link add lan up type veth peer name plug; ip link set plug up; {}; ip route add default via 10.0.0.254; \
         ip route add 10.9.0.0/16 via 10.0.0.253 src 10.0.0.1; ip rule add from 10.0.0.1 lookup 7",
        HOSTS[seed % 3]
    ));
    let mode = [Mode::Haresources, Mode::Crm, Mode::Vrrp][seed / 3 % 3];
    let wanted = ADDRESSES.map(|text| Wanted {
        spec: Spec {
            style: if mode == Mode::Vrrp {
                Style::Literal(Default::default())
            } else {
                Style::Derived
            },
            ..text.parse().expect(text)
        },
        adopt: mode != Mode::Haresources,
    });
    // When an agent adds a permanent IPv6 address, the kernel makes the route to its network permanent too.
    let snapshot = || snapshot().replace(" expires long", if mode == Mode::Crm { "" } else { " expires long" });
    let (before, mut netlink) = (snapshot(), Netlink::open().expect("netlink"));
    let mut keeper = Keeper::new().expect("a keeper");
    for step in 0..20 {
        let spec = &wanted[random(step, wanted.len())].spec;
        match (random(step, 21), mode) {
            (0, _) => thread::sleep(EXPIRED),
            (1, _) => drop(shell("ip link set plug down; ip link set plug up")),
            // The daemon is killed and replaced.
            (2, _) => keeper = Keeper::new().expect("a keeper"),
            (3..7, _) => renew(&mut keeper, &wanted),
            (7..11, Mode::Vrrp) => drop(keeper.remove(&mut Survey::new(&mut netlink), spec).expect("removed")),
            (7..11, _) => drop(remove(&mut netlink, spec).expect("removed")),
            (_, Mode::Haresources) => drop(add(&mut netlink, spec, Some(LEASE.lifetime)).expect("added")),
            (_, Mode::Vrrp) => drop(
                keeper
                    .add(&mut Survey::new(&mut netlink), spec, Some(LEASE))
                    .expect("added"),
            ),
            (_, Mode::Crm) => {
                let address = format!("{}/{} dev lan", spec.ip, spec.prefix.expect("a prefix"));
                let flags = match (spec.ip.is_ipv6(), seed % 3) {
                    (false, _) => "",
                    // Otherwise the agent itself would take over the advertised route, with or without a lease.
                    (true, 2) => "nodad preferred_lft 0 noprefixroute",
                    (true, _) => "nodad preferred_lft 0",
                };
                shell(&format!("ip address add {address} {flags} 2>/dev/null || true"));
                renew(&mut keeper, &wanted);
            }
        }
    }
    // As after a kill.
    for _ in 0..10 {
        thread::sleep(EXPIRED);
        if snapshot() == before {
            return;
        }
    }
    assert_eq!(snapshot(), before, "seed {seed}");
}

/// `HA_TEST_COUNT=600` is the long run, with 200 sequences in each mode.
#[test]
fn leases_leave_the_addresses_routes_and_rules_of_the_host_unchanged() {
    let count = std::env::var("HA_TEST_COUNT").ok().and_then(|n| n.parse().ok());
    let seeds: Vec<usize> = (0..count.unwrap_or(27)).collect();
    for some in seeds.chunks(27) {
        thread::scope(|scope| {
            for seed in some {
                scope.spawn(|| match unshare(CloneFlags::CLONE_NEWNET) {
                    Ok(()) => run_seed(*seed),
                    Err(e) => println!("SKIPPED: no network namespace: {e}"),
                });
            }
        });
    }
}

/// Runs a test in a thread that has its own network namespace.
fn isolated(test: impl FnOnce() + Send + 'static) {
    let run = || match unshare(CloneFlags::CLONE_NEWNET) {
        Ok(()) => test(),
        Err(e) => println!("SKIPPED: no network namespace: {e}"),
    };
    thread::spawn(run).join().expect("no panic");
}

fn own(text: &str) -> Wanted {
    let spec = text.parse().expect(text);
    Wanted { spec, adopt: false }
}

#[test]
fn an_address_that_expires_during_its_renewal_is_not_brought_back() {
    isolated(|| {
        let (mut netlink, mut keeper) = (Netlink::open().expect("netlink"), Keeper::new().expect("a keeper"));
        let lease = |seconds| {
            let lifetime = Duration::from_secs(seconds);
            Some(Lease { lifetime, ..LEASE })
        };
        for (text, is_looked_up) in [
            ("10.1.1.8/32/lo", false),
            ("10.1.1.9/32/lo", true),
            ("fd00::9/128/lo", true),
        ] {
            let wanted = [own(text)];
            match is_looked_up {
                true => add(&mut netlink, &wanted[0].spec, Some(Duration::from_secs(600))),
                false => keeper.add(&mut Survey::new(&mut netlink), &wanted[0].spec, lease(600)),
            }
            .expect(text);
            // The kernel records the creation time in hundredths of a second.
            thread::sleep(Duration::from_millis(30));
            let renewed = keeper.renew(&wanted, lease(700), ha_sys::now());
            assert_eq!(renewed.expect(text), [Renewal::Renewed], "{text}");
            let expire = |a: &Address| Netlink::open().and_then(|mut n| n.delete(a)).expect(text);
            let renewed = keeper.renew_while(&wanted, lease(800), ha_sys::now(), expire);
            assert_eq!(renewed.expect(text), [Renewal::Gone], "{text}");
            assert_eq!(find(&mut netlink, &wanted[0].spec).expect(text), None, "{text}");
        }
    });
}

#[test]
fn the_address_of_the_host_becomes_primary_again_after_a_reconfiguration() {
    isolated(|| {
        shell("ip link add lan up type veth peer name plug; ip link set plug up; ip address add 10.0.0.1/24 dev lan");
        let (mut netlink, mut keeper) = (Netlink::open().expect("netlink"), Keeper::new().expect("a keeper"));
        let wanted = [own("10.0.0.50/24/lan"), own("10.0.0.51/24/lan")];
        let lease = Lease {
            lifetime: Duration::from_secs(600),
            ..LEASE
        };
        let mut serve = || {
            for w in &wanted {
                add(&mut netlink, &w.spec, Some(lease.lifetime)).expect("added");
            }
            let renewed = keeper.renew(&wanted, Some(lease), ha_sys::now());
            assert_eq!(renewed.expect("renewed"), [Renewal::Renewed; 2]);
        };
        serve();
        shell("ip address flush dev lan");
        serve();
        shell("ip address add 10.0.0.11/24 dev lan; ip route add 10.9.0.0/16 dev plug src 10.0.0.50");
        serve();
        assert_eq!(
            shell("ip route | grep -o '^[^ ]*\\|src [^ ]*' | xargs"),
            "10.0.0.0/24 src 10.0.0.11 10.9.0.0/16 src 10.0.0.50\n"
        );
    });
}

#[test]
fn a_literal_address_is_identified_by_its_interface_index_and_prefix_length() {
    isolated(|| {
        shell("ip link add lan type veth peer name plug; ip address add 10.0.0.5/24 dev lan");
        let (mut netlink, mut keeper) = (Netlink::open().expect("netlink"), Keeper::new().expect("a keeper"));
        let spec = Spec {
            style: Style::Literal(Default::default()),
            ..own("10.0.0.5/32/lan").spec
        };
        assert!(
            keeper
                .add(&mut Survey::new(&mut netlink), &spec, None)
                .expect("added")
                .fresh
        );
        shell("ip link set lan name other");
        keeper.remove(&mut Survey::new(&mut netlink), &spec).expect("removed");
        assert_eq!(shell("ip -o -4 address | awk '{ print $4 }'"), "10.0.0.5/24\n");
    });
}

#[test]
fn a_route_that_a_router_advertises_later_outlives_the_lease() {
    isolated(|| {
        shell("ip link add lan up type veth peer name plug; ip link set plug up");
        let (mut netlink, mut keeper) = (Netlink::open().expect("netlink"), Keeper::new().expect("a keeper"));
        let wanted = [own("fd00::50/64/lan")];
        keeper
            .add(&mut Survey::new(&mut netlink), &wanted[0].spec, Some(LEASE))
            .expect("added");
        shell("ip route replace fd00::/64 dev lan proto kernel metric 256 expires 90000");
        thread::sleep(Duration::from_millis(200));
        keeper.renew(&wanted, Some(LEASE), ha_sys::now()).expect("renewed");
        keeper
            .remove(&mut Survey::new(&mut netlink), &wanted[0].spec)
            .expect("removed");
        assert!(shell("ip -6 route show fd00::/64").contains("expires 899"));
    });
}
