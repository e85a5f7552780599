//! Sites that replace only the software: files, scripts and machines with which heartbeat 3.0.6 worked.

use crate::cluster::{Cluster, Setup, VIP, skipped};
use ha::lab::{CLIENT, Watcher};

const NODES: [&str; 2] = ["hello", "web"];

fn address_of(c: &Cluster, node: &str) -> String {
    let shown = c
        .run(node, &["ip", "-o", "-4", "addr", "show", "dev", "eth0"])
        .good("ip addr");
    let first = shown.split_whitespace().find(|w| w.contains('/')).expect("an address");
    first.split('/').next().unwrap_or(first).to_owned()
}

/// Simulates a power failure of hello with these lines in ha.cf. `HELLO` is replaced by hello's own address.
fn survivor_takes_over(test: &str, media: &str, more: &str) {
    let setup = Setup {
        media: media.into(),
        more: more.into(),
        ..Setup::default()
    };
    let Some(c) = setup.make(test) else { return };
    let hello = address_of(&c, "hello");
    c.change_ha_cf("HELLO", &hello);
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    let since = Watcher::now();
    c.lab.power_off("hello").expect("off");
    c.wait_owner(&watcher, "web", since);
    assert!(!c.log("web").contains("not taking over"), "{}", c.log("web"));
}

#[test]
fn a_ping_line_with_the_peer_address_does_not_prevent_a_takeover() {
    survivor_takes_over("old-ping-node", "bcast eth0\n", "deadping 1500ms\nping HELLO\n");
    survivor_takes_over("old-ping-two", "bcast eth0 eth1\n", "deadping 1500ms\nping HELLO\n");
}

#[test]
fn a_ping_line_with_the_vip_does_not_prevent_a_takeover() {
    survivor_takes_over(
        "old-ping-vip",
        "bcast eth0\n",
        "deadping 1500ms\nping 10.77.0.100 # HELLO\n",
    );
}

#[test]
fn a_ping_node_that_never_answered_does_not_prevent_a_takeover() {
    survivor_takes_over(
        "old-ping-dead",
        "bcast eth0\n",
        "deadping 1500ms\nping 10.77.0.199 # HELLO\n",
    );
}

/// A node's configured routes, and the route to its own network.
fn routes(c: &Cluster, node: &str) -> String {
    c.run(node, &["ip", "-4", "route", "show"]).good("ip route")
}

#[test]
fn routes_that_use_a_vip_return_with_it_and_survive_a_kill_of_heartbeat() {
    let setup = Setup {
        deadtime: "4",
        ..Setup::haresources("hello 10.77.0.100/24/eth0 IPsrcaddr::10.77.0.100\n")
    };
    let Some(c) = setup.make("old-source") else { return };
    let router = address_of(&c, CLIENT);
    for node in NODES {
        c.shell(
            node,
            &format!("ip route flush default; ip route add default via {router} dev eth0"),
        )
        .good("ip route");
    }
    let before = routes(&c, "hello");
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    let set = routes(&c, "hello");
    assert!(set.contains("src 10.77.0.100"), "{set}");
    c.shell("hello", "ip addr del 10.77.0.100/24 dev eth0").good("ip addr");
    c.wait("address and routes are back", || routes(&c, "hello") == set);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.stable(&NODES);
    assert_eq!(routes(&c, "hello"), before, "as they were before heartbeat");
    c.run("hello", &["hb_takeover"]).good("hb_takeover");
    c.stable(&NODES);
    assert_eq!(routes(&c, "hello"), set);
    // The lease expires, and the kernel removes the routes with the address.
    let watcher = c.watch(VIP);
    c.lab.kill("hello").expect("killed");
    c.wait_owner(&watcher, "web", Watcher::now());
    c.wait("the lease is over", || !routes(&c, "hello").contains("10.77.0.100"));
    let way = c
        .run("hello", &["ip", "route", "get", "198.51.100.1"])
        .good("the machine is on its network");
    assert!(way.contains(&format!("via {router}")), "{way}");
    c.start("hello");
    c.all_active(&NODES);
    c.stable(&NODES);
    c.run("hello", &["hb_takeover"]).good("hb_takeover");
    c.stable(&NODES);
    c.run("hello", &["hb_standby"]).good("hb_standby");
    c.stable(&NODES);
    assert_eq!(routes(&c, "hello"), before, "as they were before heartbeat");
}

#[test]
fn heartbeat_starts_although_a_stale_pid_file_has_its_own_pid() {
    let Some(c) = Setup::default().make("old-pid-1") else {
        return;
    };
    let run = c.lab.files("hello").run();
    std::fs::write(run.join("heartbeat.pid"), format!("{:>10}\n", 1)).expect("written");
    // As in a container: heartbeat is process 1 there.
    let program = c.program("heartbeat");
    let inside = c.spawn("hello", &["unshare", "-p", "-f", "--mount-proc", &program, "-f"]);
    c.wait("hello is active", || c.node_status("hello", "hello") == "active");
    drop(inside);
}

#[test]
fn heartbeat_starts_and_serves_on_a_machine_whose_disk_is_full_or_read_only() {
    for (options, ran) in [("size=64k", true), ("size=64k,ro", true), ("size=64k", false)] {
        let Some(c) = Setup::default().make("old-disk") else {
            return;
        };
        let state = c.lab.files("hello").state().display().to_string();
        // heartbeat has either run before, while there was still space, or has never run.
        let before = match ran {
            true => format!("printf '%15s\\n' 1700000000 >{state}/hb_generation"),
            false => "true".to_owned(),
        };
        let fill = format!(
            "mount -t tmpfs -o size=64k none {state} && {before} && \
             (cat /dev/zero >{state}/full; true) 2>/dev/null && mount -o remount,{options} {state}"
        );
        c.shell("hello", &fill).good("a full disk");
        for node in NODES {
            c.start(node);
        }
        if !ran || options.ends_with("ro") {
            c.wait_log("hello", "hb_generation cannot be written");
        }
        c.all_active(&NODES);
        c.stable(&NODES);
        let watcher = c.watch(VIP);
        c.wait_owner(&watcher, "hello", 0);
        // The generation must be new at each start, or the other node would ignore hello's heartbeats.
        c.lab.kill("hello").expect("killed");
        c.wait("web misses hello", || c.node_status("web", "hello") == "dead");
        c.start("hello");
        c.all_active(&NODES);
    }
}

/// Installs a resource script on both nodes that records its calls like a recorder.
fn script(c: &Cluster, name: &str, body: &str) {
    for node in NODES {
        let state = c.lab.files(node).state().display().to_string();
        let text = format!("#!/bin/sh\n[ \"$1\" = status ] || echo \"{name} $1\" >>{state}/calls\n{body}");
        let text = text.replace("STATE", &state);
        c.lab
            .script(node, &format!("ha.d/resource.d/{name}"), &text)
            .expect("a script");
    }
}

/// Debian's PostgreSQL script prints "online" or "down", an older version always prints "Running clusters:", and a
/// site's own script has no status action.
#[test]
fn healthy_services_are_not_restarted_and_dead_ones_are_started_whatever_words_their_scripts_have() {
    let groups = "hello 10.77.0.100 cluster old mute\n";
    let setup = Setup {
        more: "respawn root /usr/lib/heartbeat/hb_monitor\n".into(),
        ..Setup::haresources(groups)
    };
    let Some(c) = setup.make("old-words") else { return };
    let body = |up: &str, down: &str| {
        format!(
            "case $1 in\nstart) : >STATE/$0.up ;;\nstop) rm -f STATE/$0.up ;;\nstatus) if [ -e STATE/$0.up ]; then {up}; \
             else {down}; exit 3; fi ;;\nesac\n"
        )
        .replace("$0", "${0##*/}")
    };
    script(
        &c,
        "cluster",
        &body("echo '15/main (port 5432): online'", "echo '15/main (port 5432): down'"),
    );
    script(
        &c,
        "old",
        &body("echo 'Running clusters: 9.1/main'", "echo 'Running clusters: '"),
    );
    script(
        &c,
        "mute",
        "case $1 in start | stop) ;; *) echo \"Usage: $0 {start|stop}\"; exit 3 ;; esac\n",
    );
    for node in NODES {
        c.lab
            .write(node, "ha.d/monitors", "* status every=200ms\n")
            .expect("written");
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    c.wait_log(
        "hello",
        "resource mute status does not report whether the service is running",
    );
    let starts = ["cluster start", "old start", "mute start"];
    std::thread::sleep(std::time::Duration::from_secs(3));
    assert_eq!(c.calls("hello"), starts, "each once, and nothing was repaired");
    assert!(!c.lab.logs().contains("resource cluster status does not report"));
    let up = c.lab.files("hello").state().join("cluster.up");
    std::fs::remove_file(&up).expect("it dies");
    c.wait("it is repaired", || up.exists());
    assert!(c.calls("web").is_empty(), "{:?}", c.calls("web"));
}

#[test]
fn hb_standby_in_a_resource_script_does_not_wait_for_the_script() {
    let Some(c) = Setup::haresources("hello 10.77.0.100 web-site\n").make("old-standby") else {
        return;
    };
    // The service is unavailable on hello, where its script hands all groups over.
    script(
        &c,
        "web-site",
        &format!(
            "case $1 in\nstart) [ \"$HA_CURHOST\" = web ] || {}; exit 0 ;;\nstatus) echo stopped ;;\nesac\n",
            c.program("hb_standby")
        ),
    );
    let watcher = c.watch(VIP);
    c.start("web");
    c.wait_owner(&watcher, "web", 0);
    c.start("hello");
    c.wait("hello gave it back", || {
        c.calls("hello") == ["web-site start", "web-site stop"]
    });
    c.stable(&NODES);
    c.wait_owner(&watcher, "web", Watcher::now());
}

#[test]
fn an_empty_haresources_stops_nothing_unless_it_is_marked_as_intended() {
    let Some(c) = Setup::default().started("old-empty") else {
        return;
    };
    let watcher = c.watch(VIP);
    c.wait_owner(&watcher, "hello", 0);
    let since = Watcher::now();
    c.lab.write("hello", "ha.d/haresources", "# ours\n").expect("written");
    let said = c.reload("hello");
    assert!(
        said.code == Some(1) && said.err.contains("no longer contains any groups"),
        "{said:?}"
    );
    // A manually sent signal is refused in the log. The same applies to the heir process, which rereads the files.
    let master = c.processes("hello", "master control process");
    c.shell("hello", &format!("kill -HUP {}", master[0])).good("kill");
    c.wait_log(
        "hello",
        "no longer contains any groups, so all running groups would be stopped",
    );
    c.shell("hello", &format!("kill -9 {}", master[0])).good("kill");
    c.wait_log("hello", "the heir process is taking over");
    c.all_active(&NODES);
    c.stable(&NODES);
    watcher.settle();
    assert_eq!(watcher.timeline().owners(since), ["hello"]);
    for node in NODES {
        c.lab.write(node, "ha.d/haresources", "# no groups\n").expect("written");
        c.reload(node).good("reload");
    }
    c.wait("it is gone", || {
        !c.run("hello", &["ip", "addr"]).good("ip addr").contains("10.77.0.100/")
    });
}

#[test]
fn a_node_with_a_new_address_is_answered_there_although_the_ucast_lines_have_the_old_one() {
    let setup = Setup {
        media: "ucast eth0 HELLO\nucast eth0 WEB\n".into(),
        ..Setup::default()
    };
    let Some(c) = setup.make("old-ucast") else { return };
    let (hello, web) = (address_of(&c, "hello"), address_of(&c, "web"));
    c.change_ha_cf("HELLO", &hello);
    c.change_ha_cf("WEB", &web);
    c.shell(
        "web",
        &format!("ip addr del {web}/24 dev eth0 && ip addr add 10.77.0.222/24 brd + dev eth0"),
    )
    .good("a new lease of DHCP");
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    c.wait_log(
        "hello",
        "node web is sending from 10.77.0.222, which is not in any ucast line in ha.cf",
    );
    assert_eq!(c.owners("web", "10.77.0.100"), ["hello"]);
    // The address changes again while both nodes are running.
    c.shell(
        "web",
        "ip addr del 10.77.0.222/24 dev eth0 && ip addr add 10.77.0.223/24 brd + dev eth0",
    )
    .good("the next lease");
    c.wait_log(
        "hello",
        "node web is sending from 10.77.0.223, which is not in any ucast line",
    );
    c.all_active(&NODES);
}

#[test]
fn the_check_rejects_the_address_of_a_node_as_a_vip() {
    let Some(c) = Setup::default().make("old-own") else {
        return;
    };
    let own = address_of(&c, "hello");
    c.lab
        .write("hello", "ha.d/haresources", &format!("hello {own}/24/eth0\n"))
        .expect("written");
    let said = c.run("hello", &[&c.program("heartbeat"), "-t"]);
    assert!(
        said.code == Some(1)
            && said.err.contains("haresources:1: address")
            && said.err.contains("eth0 on this machine"),
        "{said:?}"
    );
    // Such a configuration may have run for years, so heartbeat starts with a warning.
    let said = c.run("hello", &[&c.program("heartbeat")]);
    assert!(
        said.code == Some(0) && said.err.contains("warning: address"),
        "{said:?}"
    );
    c.wait("hello is active", || c.node_status("hello", "hello") == "active");
}

/// A node's own network configuration: addresses, routes in all tables, and rules.
fn own_network(c: &Cluster, node: &str) -> String {
    let show = "ip -4 -o addr show | sed 's/ valid_lft.*//; s/ secondary//' | sort; ip -4 route show table main; \
                ip -4 route show table 100; ip -4 rule show";
    let shown = c.shell(node, show).good("ip");
    shown
        .lines()
        .filter(|l| !l.contains("10.77.0.100") && !l.contains("10.88.0.100"))
        .map(|l| format!("{l}\n"))
        .collect()
}

/// On a machine without `promote_secondaries`, runs `HA_TEST_COUNT` random orderings of these steps: standby, takeover,
/// removal of the address, two kinds of network restart, a freeze, and a kill of all processes. The only address on
/// eth1 is the virtual IP.
#[test]
fn the_network_configuration_is_restored_after_any_sequence_of_vip_events() {
    let setup = Setup {
        deadtime: "3",
        auto_failback: "off",
        ..Setup::haresources("hello 10.77.0.100/24/eth0 10.88.0.100/24/eth1\n")
    };
    let Some(c) = setup.make("old-network") else { return };
    let (own, router) = (address_of(&c, "hello"), address_of(&c, CLIENT));
    let routes = format!(
        "ip route replace default via {router} dev eth0 metric 50 && ip route replace 198.51.100.0/24 via {router} dev eth0 \
         src {own} && ip route replace 192.0.2.0/24 via {router} dev eth0 table 100"
    );
    let over_eth1 = "ip route replace 203.0.113.0/24 dev eth1 metric 7 && ip route replace 198.18.0.0/15 via 10.88.0.7 dev eth1 onlink";
    let set_up = format!(
        "ip addr flush dev eth1; {over_eth1} && ip route flush default; for i in all eth0 eth1; do echo 0 >/proc/sys/net/ipv4/conf/$i/promote_secondaries; done; ip rule add from 192.0.2.1 \
         table 100 && {routes}"
    );
    c.shell("hello", &set_up).good("the network of hello");
    let before = own_network(&c, "hello");
    for node in NODES {
        c.start(node);
    }
    c.all_active(&NODES);
    c.stable(&NODES);
    let number = |name: &str, default: u64| std::env::var(name).ok().and_then(|v| v.parse().ok()).unwrap_or(default);
    let mut seed = number("HA_TEST_SEED", 7);
    for sequence in 1..=number("HA_TEST_COUNT", 2) {
        let began = seed;
        let mut steps = vec![
            "standby",
            "takeover",
            "taken away",
            "link down and up",
            "networking restarted",
            "frozen",
            "killed",
        ];
        while !steps.is_empty() {
            seed = seed
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1_442_695_040_888_963_407);
            let step = steps.remove((seed >> 33) as usize % steps.len());
            match step {
                "standby" => drop(c.run("hello", &["hb_standby"]).good("hb_standby")),
                "takeover" => drop(c.run("hello", &["hb_takeover"]).good("hb_takeover")),
                "taken away" => drop(c.shell(
                    "hello",
                    "ip addr del 10.77.0.100/24 dev eth0; ip addr del 10.88.0.100/24 dev eth1",
                )),
                "link down and up" => {
                    let script = format!("ip link set eth0 down && ip link set eth0 up && {routes}");
                    c.shell("hello", &script).good(step);
                }
                "networking restarted" => {
                    let script =
                        format!("ip addr flush dev eth0; sleep 0.5; ip addr add {own}/24 brd + dev eth0 && {routes}");
                    c.shell("hello", &script).good(step);
                    c.wait("hello has seen its own address return", || {
                        let problems = crate::witness::status(&c, "hello").problems;
                        !problems.iter().any(|problem| problem.text.contains("own address"))
                    });
                }
                "frozen" => {
                    c.lab.freeze("hello").expect("frozen");
                    c.wait("web has it", || c.owners("web", "10.77.0.100/24/eth0") == ["web"]);
                    c.lab.thaw("hello").expect("thawed");
                    c.wait("all routes are back", || own_network(&c, "hello") == before);
                }
                _ => {
                    c.lab.kill("hello").expect("killed");
                    // Wait until the lease has expired, and a little longer.
                    c.wait("web has it", || c.owners("web", "10.77.0.100/24/eth0") == ["web"]);
                    c.wait("the address is gone", || {
                        !c.run("hello", &["ip", "addr"]).good("ip addr").contains("10.77.0.100/")
                    });
                    // The routes over eth1 return only when a process is running that can restore them.
                    let but_eth1 = |text: &str| text.lines().filter(|l| !l.contains("dev eth1")).collect::<String>();
                    assert_eq!(
                        but_eth1(&own_network(&c, "hello")),
                        but_eth1(&before),
                        "killed: seed {began}, sequence {sequence}"
                    );
                    c.start("hello");
                }
            }
            c.all_active(&NODES);
            c.stable(&NODES);
        }
        c.run("hello", &["hb_standby"]).good("hb_standby");
        c.stable(&NODES);
        let what = format!("the network is as before: seed {began}, sequence {sequence}:\n{before}");
        c.wait(&what, || own_network(&c, "hello") == before);
    }
}

#[test]
fn the_name_of_a_node_may_have_been_written_with_notepad() {
    let setup = Setup {
        nodes: vec!["hello"],
        ..Setup::default()
    };
    let Some(c) = setup.make("old-nodeinfo") else { return };
    c.lab
        .write("hello", "ha.d/nodeinfo", "\u{feff}Hello\r\n")
        .expect("written");
    c.start("hello");
    c.all_active(&["hello"]);
}

/// Before Linux 5.3, and in containers that forbid pidfd_open, no script could be run.
#[test]
fn a_start_waits_for_its_only_medium_on_a_slow_machine() {
    let Some(c) = Setup::default().make("slow-medium") else {
        return;
    };
    if c.run("hello", &["strace", "-V"]).code != Some(0) {
        return skipped("a medium that opens slowly: strace is not installed");
    }
    // Delays the first socket option of every thread, including the one that opens the medium.
    let slow = "strace -D -f -o /dev/null -e trace=setsockopt -e inject=setsockopt:delay_enter=6000000:when=1";
    let start = format!("{slow} heartbeat >/var/log/said 2>&1 </dev/null || {{ cat /var/log/said; exit 1; }}");
    c.shell("hello", &start).good("the start");
    c.start("web");
    c.all_active(&["hello", "web"]);
}

#[test]
fn a_kernel_without_pidfd_open_is_reported_at_startup() {
    let setup = Setup {
        nodes: vec!["hello"],
        ..Setup::default()
    };
    let Some(c) = setup.make("old-kernel") else { return };
    if c.run("hello", &["strace", "-V"]).code != Some(0) {
        return skipped("a kernel without pidfd_open: strace is not installed");
    }
    for option in ["-t", "-f"] {
        let old = ["strace", "-o", "/dev/null", "-e", "inject=pidfd_open:error=ENOSYS"];
        let said = c.run("hello", &[&old[..], &[&c.program("heartbeat"), option]].concat());
        assert!(
            said.code == Some(1) && said.err.contains("heartbeat requires Linux 5.3"),
            "{option}: {said:?}"
        );
    }
}

#[test]
fn a_script_in_a_subdirectory_is_started_although_its_status_prints_the_flags_of_an_interface() {
    let Some(c) = Setup::haresources("hello site/ownip\n").make("old-own-address") else {
        return;
    };
    let flags = "if [ $verb = status ]; then echo 'eth0: flags=4163<UP,BROADCAST,RUNNING,MULTICAST>'; exit 0; fi";
    for node in ["hello", "web"] {
        c.shell(node, "mkdir $HA_DIR/resource.d/site").good("mkdir");
    }
    c.recorder_in("ha.d/resource.d/site", "ownip", flags);
    ["hello", "web"].iter().for_each(|node| c.start(node));
    c.wait("it is started", || c.calls("hello") == ["ownip start"]);
    c.stable(&["hello", "web"]);
    c.replace_process("hello", "core process");
    c.stable(&["hello", "web"]);
    assert_eq!(c.calls("hello"), ["ownip start"]);
}
