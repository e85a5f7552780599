//! The real program with real sockets: two nodes of a lab, each with ours or with Debian's keepalived.

use ha::lab::{Inside, Lab, Options};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

const BOUND: Duration = Duration::from_secs(40);
const VIP: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);
const NODES: [&str; 2] = ["node1", "node2"];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Program {
    Ours,
    Keepalived,
}

struct Pair {
    lab: Lab,
    programs: [Program; 2],
}

/// What makes an instance of a kind: lines, and its addresses.
#[derive(Clone, Copy, Debug)]
struct Kind {
    name: &'static str,
    lines: &'static str,
    addresses: &'static str,
    unicast: bool,
}

const fn kind(name: &'static str, lines: &'static str) -> Kind {
    Kind {
        name,
        lines,
        addresses: "10.77.0.100/24",
        unicast: false,
    }
}

const KINDS: [Kind; 7] = [
    kind("pass", "authentication {\nauth_type PASS\nauth_pass secret>12\n}"),
    kind("ah", "authentication {\nauth_type AH\nauth_pass secret\n}"),
    kind("v3", "version 3"),
    Kind {
        addresses: "fe80::100\n2001:db8::100/64",
        ..kind("v6", "")
    },
    Kind {
        unicast: true,
        ..kind("unicast", "authentication {\nauth_type PASS\nauth_pass x\n}")
    },
    Kind {
        unicast: true,
        ..kind("unicast-ah", "authentication {\nauth_type AH\nauth_pass x\n}")
    },
    Kind {
        unicast: true,
        ..kind("quarter", "version 3\nadvert_int 0.25")
    },
];

impl Kind {
    /// The file of a node: the first has the higher priority.
    fn file(&self, node: usize, more: &str) -> String {
        let (priority, own, peer) = (150 - 50 * node, 1 + node, 2 - node);
        let unicast = format!("unicast_src_ip 10.77.0.{own}\nunicast_peer {{\n10.77.0.{peer}\n}}\n");
        let unicast = if self.unicast { unicast } else { String::new() };
        let (lines, addresses) = (self.lines, self.addresses);
        format!(
            "vrrp_instance V {{\nstate BACKUP\ninterface eth0\nvirtual_router_id 51\npriority {priority}\n{lines}\n{unicast}\
             virtual_ipaddress {{\n{addresses}\n}}\n{more}\n}}\n"
        )
    }
}

fn built(program: &str) -> PathBuf {
    Path::new(env!("CARGO_BIN_EXE_hb_vrrp")).with_file_name(program)
}

/// Where Debian's packages are unpacked, if they can be had and run here.
fn keepalived() -> Result<PathBuf, String> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let said = Command::new(root.join("tests/interop/keepalived"))
        .output()
        .map_err(|e| e.to_string())?;
    let packages = root.join("target/keepalived/root");
    let version = Command::new(packages.join("usr/sbin/keepalived"))
        .arg("--version")
        .env("LD_LIBRARY_PATH", libraries(&packages))
        .output();
    match version {
        Ok(output) if output.status.success() => Ok(packages),
        Ok(output) => Err(String::from_utf8_lossy(&output.stderr).into_owned()),
        Err(e) => Err(format!("{e}: {}", String::from_utf8_lossy(&said.stderr))),
    }
}

fn libraries(packages: &Path) -> String {
    let both = ["usr/lib/x86_64-linux-gnu", "lib/x86_64-linux-gnu"];
    both.map(|dir| packages.join(dir).display().to_string()).join(":")
}

impl Pair {
    /// `None`, and said, where there are no namespaces.
    fn up(name: &str, programs: [Program; 2]) -> Option<Self> {
        let mut options = Options::new(&format!("vrrp-{name}-{}", std::process::id()));
        options.program = Some(built("hb_lab"));
        match Lab::up(&options) {
            Ok(lab) => Some(Self { lab, programs }),
            Err(e) if e.to_string().contains("namespace") => {
                println!("SKIPPED: VRRP on real nodes: {e}");
                None
            }
            Err(e) => panic!("{e}"),
        }
    }

    fn start(&self, node: usize, text: &str) -> Inside {
        let name = NODES[node];
        self.lab.write(name, "ha.d/keepalived.conf", text).expect("a file");
        let common = "-n -f /etc/ha.d/keepalived.conf -p /etc/ha.d/k.pid -r /etc/ha.d/v.pid";
        let command = match self.programs[node] {
            Program::Ours => format!("exec {} {common} -G -g /var/log/k.log", built("hb_vrrp").display()),
            Program::Keepalived => {
                let packages = keepalived().expect("it was there");
                let (program, libraries) = (packages.join("usr/sbin/keepalived"), libraries(&packages));
                format!(
                    "LD_LIBRARY_PATH={libraries} exec {} -P {common} -l >>/var/log/k.log 2>&1",
                    program.display()
                )
            }
        };
        self.lab.spawn(name, &["sh", "-c", &command]).expect("hb_lab runs")
    }

    fn shell(&self, node: usize, script: &str) -> String {
        let output = self.lab.exec(NODES[node], &["sh", "-c", script]).expect("hb_lab runs");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Sends a signal to the program, by its pid file.
    fn signal(&self, node: usize, signal: &str) {
        self.shell(node, &format!("kill -{signal} $(cat /etc/ha.d/k.pid)"));
    }

    fn has(&self, node: usize, address: &str) -> bool {
        self.shell(node, "ip -o address show dev eth0")
            .contains(&format!(" {address}/"))
    }

    #[track_caller]
    fn wait(&self, what: &str, holds: impl FnMut() -> bool) {
        if let Err(why) = self.lab.wait_for(what, BOUND, holds) {
            panic!("{why}");
        }
    }

    #[track_caller]
    fn owner(&self, node: usize, address: &str) {
        let what = format!("{address} is on {} alone", NODES[node]);
        self.wait(&what, || self.has(node, address) && !self.has(1 - node, address));
    }
}

/// Start, orderly stop, return and crash of the stronger one.
fn moves(kind: Kind, programs: [Program; 2]) {
    let name = format!("{}-{:?}-{:?}", kind.name, programs[0], programs[1]);
    let Some(pair) = Pair::up(&name, programs) else { return };
    let address = if kind.name == "v6" {
        "2001:db8::100"
    } else {
        "10.77.0.100"
    };
    let file = |node| kind.file(node, "");
    let mut first = pair.start(0, &file(0));
    let _second = pair.start(1, &file(1));
    pair.owner(0, address);
    pair.signal(0, "TERM");
    pair.owner(1, address);
    // keepalived takes its time, and does not begin twice.
    first.wait().expect("it ends");
    let _first = pair.start(0, &file(0));
    pair.owner(0, address);
    // keepalived leaves its addresses behind when it is killed.
    if programs[0] == Program::Ours {
        pair.signal(0, "KILL");
        pair.owner(1, address);
    }
}

#[test]
fn the_address_moves_between_two_of_ours() {
    std::thread::scope(|s| {
        for kind in KINDS {
            s.spawn(move || moves(kind, [Program::Ours; 2]));
        }
    });
}

#[test]
fn the_address_moves_between_ours_and_keepalived() {
    if let Err(why) = keepalived() {
        println!("SKIPPED: VRRP beside keepalived: {why}");
        return;
    }
    for programs in [
        [Program::Ours, Program::Keepalived],
        [Program::Keepalived, Program::Ours],
    ] {
        std::thread::scope(|s| {
            for kind in KINDS {
                s.spawn(move || moves(kind, programs));
            }
        });
    }
}

/// For how long two nodes have the address, in microseconds, after `end` has ended the first one.
fn second_owner(name: &str, kind: Kind, end: impl Fn(&Pair)) -> Option<u64> {
    let pair = Pair::up(name, [Program::Ours; 2])?;
    let watcher = pair.lab.watch(VIP).expect("the client watches");
    let _first = pair.start(0, &kind.file(0, ""));
    pair.owner(0, "10.77.0.100");
    let _second = pair.start(1, &kind.file(1, ""));
    pair.wait("the second one is a backup", || {
        pair.lab.log(NODES[1]).contains("Entering BACKUP STATE")
    });
    end(&pair);
    pair.owner(1, "10.77.0.100");
    watcher.settle();
    let doubles = watcher.doubles(0);
    Some(doubles.iter().map(|d| d.to - d.from).max().unwrap_or(0))
}

#[test]
fn a_killed_master_leaves_no_second_owner() {
    for kind in [KINDS[0], KINDS[6]] {
        let longest = second_owner(&format!("killed-{}", kind.name), kind, |pair| pair.signal(0, "KILL"));
        assert!(
            longest.is_none_or(|us| us < 100_000),
            "{} has two for {longest:?} us",
            kind.name
        );
    }
}

/// With an interval of a second the lease ends before the next master begins.
#[test]
fn all_processes_of_a_master_killed_leave_no_second_owner() {
    let longest = second_owner("all-killed", KINDS[0], |pair| {
        pair.lab.kill(NODES[0]).expect("they die")
    });
    // The kernel takes up to 0.8 s longer than the lease.
    assert!(longest.is_none_or(|us| us < 1_000_000), "two for {longest:?} us");
}

/// Nobody else would start it again.
#[test]
fn a_daemon_in_the_background_comes_back_after_a_crash() {
    let Some(pair) = Pair::up("again", [Program::Ours; 2]) else {
        return;
    };
    let (name, program) = (NODES[0], built("hb_vrrp"));
    pair.lab
        .write(name, "ha.d/keepalived.conf", &KINDS[0].file(0, ""))
        .expect("a file");
    let common = "-f /etc/ha.d/keepalived.conf -p /etc/ha.d/k.pid -r /etc/ha.d/v.pid -G -g /var/log/k.log";
    pair.shell(0, &format!("{} {common}", program.display()));
    pair.owner(0, "10.77.0.100");
    let pid = pair.shell(0, "cat /etc/ha.d/k.pid");
    pair.signal(0, "KILL");
    pair.wait("another one runs", || {
        let now = pair.shell(0, "cat /etc/ha.d/k.pid");
        now != pid && !now.is_empty()
    });
    pair.owner(0, "10.77.0.100");
    pair.signal(0, "TERM");
    pair.wait("all of it ends", || {
        !pair.shell(0, "cat /proc/[0-9]*/comm").contains("hb_vrrp")
    });
}

#[test]
fn what_somebody_removes_or_claims_is_set_and_announced_again() {
    let Some(pair) = Pair::up("removed", [Program::Ours; 2]) else {
        return;
    };
    let _first = pair.start(0, &KINDS[0].file(0, ""));
    pair.owner(0, "10.77.0.100");
    pair.shell(0, "ip address del 10.77.0.100/24 dev eth0");
    pair.owner(0, "10.77.0.100");
    let send_arp = built("send_arp");
    pair.shell(1, "ip address add 10.77.0.100/24 dev eth0");
    pair.shell(
        1,
        &format!("{} eth0 10.77.0.100 auto 10.77.0.100 ffffffffffff", send_arp.display()),
    );
    pair.wait("the claim is answered", || {
        pair.lab
            .log(NODES[0])
            .contains("another machine says that it has 10.77.0.100")
    });
}

#[test]
fn checks_weights_groups_and_commands_do_what_the_file_says() {
    let Some(pair) = Pair::up("checks", [Program::Ours; 2]) else {
        return;
    };
    let check = |weight: &str| {
        format!("vrrp_script works {{\nscript \"test ! -e /etc/ha.d/broken\"\ninterval 1\n{weight}\n}}\n")
    };
    let note = "#!/bin/sh\necho \"$@\" >>/etc/ha.d/told\n";
    let files = |node: usize, weight: &str| {
        let more =
            "track_script {\nworks\n}\nnotify \"/etc/ha.d/note all\"\nnotify_master \"/etc/ha.d/note 'it is' here\"";
        let second = KINDS[0]
            .file(node, "")
            .replace("instance V", "instance W")
            .replace("_id 51", "_id 52")
            .replace("0.100", "0.101");
        let group = "vrrp_sync_group G {\ngroup {\nV\nW\n}\nnotify \"/etc/ha.d/note group\"\n}\n";
        let group = if weight.is_empty() { group } else { "" };
        format!("{group}{}{}{second}", check(weight), KINDS[0].file(node, more))
    };
    for node in [0, 1] {
        pair.lab.script(NODES[node], "ha.d/note", note).expect("a script");
    }
    let _first = pair.start(0, &files(0, ""));
    let _second = pair.start(1, &files(1, ""));
    pair.owner(0, "10.77.0.100");
    pair.owner(0, "10.77.0.101");
    // Without a weight a failure takes the whole group away.
    pair.shell(0, "touch /etc/ha.d/broken");
    pair.owner(1, "10.77.0.100");
    pair.owner(1, "10.77.0.101");
    pair.wait("all is told", || {
        pair.shell(0, "cat /etc/ha.d/told").contains("group GROUP G FAULT 0")
    });
    let told = pair.shell(0, "cat /etc/ha.d/told");
    let of_v: Vec<&str> = told.lines().filter(|l| !l.contains("GROUP")).collect();
    let expected = [
        "all INSTANCE V BACKUP 150",
        "it is here",
        "all INSTANCE V MASTER 150",
        "all INSTANCE V FAULT 150",
    ];
    assert_eq!(of_v, expected, "{told}");
    // Now with weights and without a group: only the instance that looks at it moves.
    for node in [1, 0] {
        pair.lab
            .write(NODES[node], "ha.d/keepalived.conf", &files(node, "weight -60"))
            .expect("a file");
        pair.signal(node, "HUP");
    }
    pair.owner(1, "10.77.0.100");
    pair.owner(0, "10.77.0.101");
    pair.shell(0, "rm /etc/ha.d/broken");
    pair.owner(0, "10.77.0.100");
    // What scripts look for after a signal.
    pair.signal(0, "USR1");
    pair.wait("the state is written", || {
        pair.shell(0, "cat /tmp/keepalived.data").contains("State = MASTER")
    });
    pair.signal(0, "TERM");
    pair.owner(1, "10.77.0.100");
    pair.wait("the end is told", || {
        pair.shell(0, "cat /etc/ha.d/told").contains("all INSTANCE V STOP 150")
    });
}

#[test]
fn routes_move_with_the_address_and_cl_status_shows_who_is_master() {
    let Some(pair) = Pair::up("routes", [Program::Ours; 2]) else {
        return;
    };
    let file = |node: usize| {
        let routes = "virtual_routes {\n10.79.0.0/24 gw 10.77.0.200\n}\nvirtual_rules {\nfrom 10.79.0.0/24 table 77\n}";
        let fixed = format!("static_ipaddress {{\n10.78.0.{}/24 dev eth0\n}}\n", node + 1);
        format!("{fixed}{}", KINDS[0].file(node, routes))
    };
    // What the machine has of its own stays, whatever the file names.
    pair.shell(0, "ip route add 10.79.0.0/24 via 10.77.0.250 dev eth0");
    pair.shell(1, "ip route add 10.79.0.0/24 via 10.77.0.200 dev eth0 metric 100");
    pair.shell(1, "ip address add 10.78.0.2/24 dev eth0");
    let _programs = [pair.start(0, &file(0)), pair.start(1, &file(1))];
    let routed = |node| {
        let all = pair.shell(node, "ip route; ip rule");
        (
            all.contains("10.79.0.0/24 via 10.77.0.200 dev eth0 proto "),
            all.contains("from 10.79.0.0/24 lookup 77"),
        )
    };
    pair.wait("the first node has the routes", || {
        routed(0) == (true, true) && routed(1) == (false, false)
    });
    assert!(pair.has(0, "10.78.0.1") && pair.has(1, "10.78.0.2"));
    let status = |node, words: &str| pair.shell(node, &format!("{} status {words}", built("cl_status").display()));
    pair.wait("both say who is master", || {
        status(0, "").contains("V  MASTER") && status(1, "").contains("the master is 10.77.0.1")
    });
    let json = status(1, "--json");
    assert!(
        json.starts_with("{\"vrrp\":[{\"name\":\"V\",\"state\":\"BACKUP\""),
        "{json}"
    );
    pair.signal(0, "TERM");
    pair.wait("the second node has the routes", || {
        routed(0) == (false, false) && routed(1) == (true, true)
    });
    pair.wait("nothing is left", || {
        !pair.has(0, "10.78.0.1") && status(0, "").is_empty()
    });
    pair.signal(1, "TERM");
    pair.wait("the second one has ended", || status(1, "").is_empty());
    assert!(pair.shell(0, "ip route").contains("10.79.0.0/24 via 10.77.0.250"));
    assert!(pair.has(1, "10.78.0.2"));
    assert!(
        pair.shell(1, "ip route")
            .contains("10.79.0.0/24 via 10.77.0.200 dev eth0 metric 100")
    );
}

#[test]
fn a_master_gets_its_first_route_by_a_reload() {
    let Some(pair) = Pair::up("first-route", [Program::Ours; 2]) else {
        return;
    };
    let _first = pair.start(0, &KINDS[6].file(0, ""));
    pair.owner(0, "10.77.0.100");
    let file = KINDS[6].file(0, "virtual_routes {\n10.79.0.0/24 gw 10.77.0.200\n}");
    pair.lab.write(NODES[0], "ha.d/keepalived.conf", &file).expect("a file");
    pair.signal(0, "HUP");
    pair.wait("the route is set", || {
        pair.shell(0, "ip route").contains("10.79.0.0/24")
    });
}

/// As pairs of databases do it: the command of a dead service ends the program.
#[test]
fn a_dead_service_behind_the_address_moves_it() {
    let Some(pair) = Pair::up("service", [Program::Ours; 2]) else {
        return;
    };
    let file = |node: usize| {
        let port = 3306;
        let check = "TCP_CHECK {\nconnect_timeout 1\nnb_get_retry 1\ndelay_before_retry 1\n}";
        let down = "notify_down \"/bin/sh -c 'kill $(cat /etc/ha.d/k.pid)'\"";
        let real = format!("real_server 10.77.0.{} {port} {{\n{down}\n{check}\n}}", node + 1);
        format!(
            "{}virtual_server 10.77.0.100 {port} {{\ndelay_loop 1\n{real}\n}}\n",
            KINDS[0].file(node, "")
        )
    };
    let hb_lab = built("hb_lab").display().to_string();
    let services = NODES.map(|node| {
        pair.lab
            .spawn(node, &[&hb_lab, "__serve", "3306", node])
            .expect("hb_lab runs")
    });
    for node in [0, 1] {
        pair.wait("the service answers", || pair.shell(node, "ss -ltn").contains(":3306"));
    }
    let _programs = [pair.start(0, &file(0)), pair.start(1, &file(1))];
    pair.owner(0, "10.77.0.100");
    let [first, _second] = services;
    drop(first);
    pair.owner(1, "10.77.0.100");
    let log = pair.lab.log(NODES[0]);
    assert!(
        log.contains("service [10.77.0.1]:tcp:3306 of VS [10.77.0.100]:tcp:3306 is DOWN"),
        "{log}"
    );
}

/// The file of a load balancer on a machine without one: the addresses work all the same.
#[test]
fn a_file_with_mistakes_runs_as_far_as_it_can() {
    let Some(pair) = Pair::up("mistakes", [Program::Ours; 2]) else {
        return;
    };
    let server = "virtual_server 10.77.0.100 80 {\ndelay_loop 6\nreal_server 10.77.0.2 80 {\nweight 1\n}\n}\n";
    let broken = "vrrp_instance NO_ID {\ninterface eth0\nvirtual_ipaddress {\n10.77.0.120\n}\n}\n";
    let text = format!("{broken}{}{server}", KINDS[0].file(0, "nonsense 1")).replace("\n", "\r\n");
    let _first = pair.start(0, &text);
    pair.owner(0, "10.77.0.100");
    let log = pair.lab.log(NODES[0]);
    for line in [
        "keepalived.conf:1: (NO_ID) virtual_router_id is missing: the instance does not run",
        "nonsense: no word of vrrp_instance; left out",
        "virtual servers: connections are not balanced, because the kernel has no IPVS (module ip_vs)",
    ] {
        assert!(log.contains(line), "{line}\n{log}");
    }
}
