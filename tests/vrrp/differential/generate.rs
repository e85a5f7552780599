//! Generates a configuration and a sequence of events from a seed.

use super::commands;

/// SplitMix64.
pub struct Random(pub u64);

impl Random {
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        ((mixed ^ mixed >> 31) % bound as u64) as usize
    }

    fn one_in(&mut self, n: usize) -> bool {
        self.below(n) == 0
    }

    pub fn pick<T: Copy>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())]
    }

    /// Returns each of the lines with a probability of one in `n`.
    fn some(&mut self, n: usize, lines: &[&str]) -> Vec<String> {
        lines
            .iter()
            .filter(|_| self.one_in(n))
            .map(|l| (*l).to_owned())
            .collect()
    }

    fn shuffle(&mut self, all: &mut [String]) {
        (1..all.len()).for_each(|n| all.swap(n, self.below(n + 1)));
    }

    fn block(&mut self, head: &str, lines: &[String]) -> String {
        if let [line] = lines
            && !line.contains(['\n', '~'])
            && self.one_in(6)
        {
            return format!("{head} {{ {line} }}");
        }
        let open = self.pick(&[" {", " {", " {", "{", "\n{", " { # comment"]);
        let indent = self.pick(&["    ", "\t", "  ", ""]);
        let lines = lines.iter().flat_map(|l| l.lines());
        let body: String = lines
            .map(|line| {
                let end = self.pick(&["", "", "", "", "", "", " ", "\t", " # comment", " ! comment", "\n"]);
                format!("{indent}{line}{end}\n")
            })
            .collect();
        format!("{head}{open}\n{body}}}")
    }
}

#[derive(Clone, Debug)]
pub enum Event {
    /// A shell command.
    Shell(String),
    Reload(String),
    /// A peer starts advertising the first instance with this priority, or falls silent.
    Peer(Option<u8>),
    /// The daemon is ended with this signal, and started again.
    Restart(&'static str),
    Stop,
}

#[derive(Clone)]
struct Instance {
    name: String,
    statements: Vec<String>,
    /// An address that a reload can add.
    spare: String,
}

#[derive(Clone)]
struct File {
    /// Everything before the instances.
    head: String,
    /// The statements of the script.
    script: Vec<String>,
    instances: Vec<Instance>,
    /// The statements of a sync group that contains all instances.
    group: Option<Vec<String>>,
}

const PASSWORDS: [&str; 14] = [
    "1111",
    "secret",
    "longer-than-eight",
    "\"a b\"",
    "ab\"c d\"",
    "\"a\\\\b\"",
    "a\\b",
    "'ab cd'",
    "\"a#b\"",
    "a!b",
    "\"ab\"cd",
    "a$b;c",
    "two words",
    "p@ss>1",
];

fn addresses(r: &mut Random, id: usize, net: usize, v6: bool) -> Vec<String> {
    if v6 {
        let option = r.pick(&[
            "",
            "",
            " preferred_lft 0",
            " preferred_lft forever",
            " noprefixroute",
            " home",
        ]);
        let mut all = vec![format!("fe80::{id}:1/64"), format!("fd00:{net}::{id}:1/64{option}")];
        all.drain(..r.below(2));
        all.extend(r.some(3, &[&format!("fd09::{id}/112 dev eth{net}")]));
        return all;
    }
    let extra = r.pick(&["/24 noprefixroute", "/32 scope host", "/24 scope link"]);
    let prefix = r.pick(&["", "/24", "/24", "/32"]);
    let options = [
        String::new(),
        String::new(),
        format!(" dev eth{net}"),
        format!(" dev eth{net} label eth{net}:{id}"),
        format!(" brd 10.{net}.0.255 scope global"),
    ];
    let mut all = vec![format!("10.{net}.0.{id}{prefix}{}", options[r.below(options.len())])];
    all.extend(r.some(
        5,
        &[
            &format!("172.16.{id}.1/24"),
            &format!("172.22.{id}.1{extra}"),
            &format!("10.2.0.{id}/24 dev eth2"),
            &format!("10.2.1.{id}/32 dev eth2 no_track"),
            &format!("~SEQ(n, 1, 3) 172.17.{id}.${{n}}/32"),
            &format!("~LST(m, 7, 9) 172.18.{id}.${{m}}"),
        ],
    ));
    all
}

fn routes(r: &mut Random, id: usize, net: usize) -> Vec<String> {
    let (via, dev) = (format!("10.{net}.0.2"), format!("dev eth{net}"));
    let routes = r.some(
        4,
        &[
            &format!("192.168.{id}.0/24 via {via} {dev}"),
            &format!("src 10.{net}.0.1 to 192.169.{id}.0/24 gw {via} {dev} metric 7"),
            &format!("192.170.{id}.0/24 via {via} or 10.{net}.0.3"),
            &format!("192.171.{id}.0/24 nexthop via {via} weight 2 nexthop via 10.{net}.0.3"),
            &format!("192.172.{id}.0/24 {dev} scope link table {id}"),
            &format!("blackhole 192.173.{id}.0/24"),
            &format!("default via {via} {dev} table {id}"),
            &format!("0.0.0.0/0 via {via} {dev} metric {id} onlink"),
            &format!("default6 via fe80::5 {dev} table {id}"),
            &format!("fd07:{id}::/64 via fd00:{net}::2 {dev} metric 9"),
            &format!("192.174.{id}.0/24 via 10.2.0.2 dev eth2 no_track"),
        ],
    );
    let rules = r.some(
        3,
        &[
            &format!("from 10.{net}.0.{id}/32 table {id} priority {id}"),
            &format!("to 192.168.{id}.0/24 table {id}"),
            &format!("from fd07:{id}::/64 lookup {id}"),
        ],
    );
    let blocks = [("virtual_routes", routes), ("virtual_rules", rules)];
    let blocks = blocks.iter().filter(|(_, lines)| !lines.is_empty());
    blocks.map(|(head, lines)| r.block(head, lines)).collect()
}

fn tracking(r: &mut Random) -> Vec<String> {
    let weights = ["", "", " weight 10", " weight -30", " weight 0", " weight -20 reverse"];
    let mut all = Vec::new();
    for (head, name, n) in [
        ("track_script", "check", 2),
        ("track_interface", "eth2", 4),
        ("track_file", "value", 5),
    ] {
        if r.one_in(n) {
            let mut lines = vec![format!("{name}{}", r.pick(&weights))];
            if r.one_in(6) {
                lines.push(format!("{name}{}", r.pick(&weights)));
            }
            all.push(r.block(head, &lines));
        }
    }
    all
}

fn instance(r: &mut Random, n: usize) -> Instance {
    let (id, net, v6) = (51 + n, r.below(2), r.one_in(5));
    let mut all = vec![format!("interface eth{net}"), format!("virtual_router_id {id}")];
    all.extend(
        r.pick(&[
            "",
            "state BACKUP",
            "state BACKUP",
            "state MASTER",
            "state MASTER",
            "state backup",
            "state SLAVE",
        ])
        .lines()
        .map(str::to_owned),
    );
    let priorities = [
        "",
        "priority 100",
        "priority 150",
        "priority 50",
        "priority $PRIORITY",
        "priority 255",
        "@here priority 120\n@^here priority 80",
        "priority 90\npriority 110",
        "priorty 70",
        "priority 300",
        "priority 0",
        "priority 1",
        "priority \"140\"",
    ];
    all.extend(Some(r.pick(&priorities).to_owned()).filter(|line| !line.is_empty()));
    // keepalived makes such an address owner wait, which hb_vrrp(8) lists as a difference.
    if all.iter().any(|line| line == "priority 255") {
        all.retain(|line| !line.starts_with("state") || line == "state MASTER");
    }
    if v6 || r.one_in(2) {
        all.extend(
            [
                "version 3",
                r.pick(&["advert_int 0.5", "advert_int 0.75", "advert_int 1"]),
            ]
            .map(str::to_owned),
        );
    } else {
        all.extend(
            r.pick(&["", "advert_int 1", "advert_int 1", "advert_int 0.9"])
                .lines()
                .map(str::to_owned),
        );
    }
    if r.one_in(2) {
        let kind = r.pick(&["auth_type PASS", "auth_type PASS", "auth_type PASS", "auth_type AH"]);
        let lines = [kind.to_owned(), format!("auth_pass {}", r.pick(&PASSWORDS))];
        all.push(r.block("authentication", &lines));
    }
    let lines = addresses(r, id, net, v6);
    all.push(r.block("virtual_ipaddress", &lines));
    if r.one_in(4) {
        let lines = [format!("172.19.{id}.1/24"), format!("fd08:{id}::1/64")];
        all.push(r.block("virtual_ipaddress_excluded", &lines));
    }
    if r.one_in(3) {
        let host = |n| {
            if v6 {
                format!("fd00:{net}::{n}")
            } else {
                format!("10.{net}.0.{n}")
            }
        };
        let peers = r
            .pick(&[&[2][..], &[2], &[2, 3], &[1, 2]])
            .iter()
            .map(host)
            .collect::<Vec<_>>();
        all.push(r.block("unicast_peer", &peers));
        all.extend(r.some(if v6 { 1 } else { 2 }, &[&format!("unicast_src_ip {}", host(&1))]));
    } else if r.one_in(5) {
        all.push(
            r.pick(&["use_vmac", "use_vmac\nvmac_xmit_base", &format!("use_vmac mac{id}")])
                .to_owned(),
        );
    } else if !v6 {
        all.extend(r.some(5, &[&format!("mcast_src_ip 10.{net}.0.1")]));
    }
    if r.one_in(2) {
        all.extend(routes(r, id, net));
    }
    all.extend(tracking(r));
    for keyword in r.some(3, &["notify", "notify_backup", "notify_fault", "notify_stop"]) {
        all.push(commands::notification(r, &keyword));
    }
    let of_master = [
        commands::notification(r, "notify_master"),
        format!("notify_master \"/run/order {id}\" root"),
    ];
    all.extend(of_master.into_iter().nth(r.below(3)));
    all.extend(r.some(
        8,
        &[
            "nopreempt",
            "preempt_delay 1",
            "no_accept",
            "accept",
            "dont_track_primary",
            "garp_master_delay 2",
            "garp_master_refresh 10",
            "notify_deleted",
            "notify_priority_changes",
            "debug 1",
            "smtp_alert off",
            "nonsense 1",
            "promote_secondaries",
        ],
    ));
    r.shuffle(&mut all);
    Instance {
        name: format!("VI_{id}"),
        statements: all,
        spare: if v6 {
            format!("fd06::{id}/64")
        } else {
            format!("172.20.{id}.1/24")
        },
    }
}

fn head(r: &mut Random) -> String {
    let mut global = r.some(2, &["router_id here", "script_user root"]);
    global.extend(r.some(
        7,
        &[
            "vrrp_strict",
            "enable_script_security",
            "vrrp_skip_check_adv_addr",
            "vrrp_garp_interval 0",
            "vrrp_version 3",
            "vrrp_mcast_group4 224.0.0.99",
            "default_interface eth1",
            "max_auto_priority",
            "dynamic_interfaces",
            "vrrp_notify_priority_changes true",
            "umask 027",
            "vrrp_garp_interval 0.001",
            "log_unknown_vrids",
        ],
    ));
    for keyword in r.some(5, &["startup_script", "shutdown_script"]) {
        global.push(commands::notification(r, &keyword));
    }
    if r.one_in(2) {
        let user = r.pick(&["root", "nobody"]);
        global.push(format!(
            "vrrp_notify_fifo /run/fifo {user}\nvrrp_notify_fifo_script /run/reader {user}"
        ));
        global.extend(r.some(2, &["fifo_write_vrrp_states_on_reload"]));
    }
    let file = [
        "file /run/value".to_owned(),
        r.pick(&["init_file 0", "init_file 0 overwrite"]).to_owned(),
    ];
    let mut all = vec![
        "! Configuration File for keepalived\n$PRIORITY=130".to_owned(),
        r.block("global_defs", &global),
        r.block("track_file value", &file),
    ];
    for (head, line) in [
        ("static_ipaddress", "172.21.0.1/24"),
        ("static_routes", "192.175.0.0/24 via 10.0.0.3 dev eth0"),
        ("static_rules", "from 192.175.0.0/24 table 7"),
    ] {
        if r.one_in(6) {
            all.push(r.block(head, &[line.to_owned()]));
        }
    }
    all.join("\n")
}

fn script(r: &mut Random) -> Vec<String> {
    let mut all = commands::check(r);
    all.push("interval 1\ntimeout 20".to_owned());
    all.extend(r.pick(&["", "", "weight 2", "weight -20"]).lines().map(str::to_owned));
    all.extend(r.some(4, &["fall 2", "rise 2", "init_fail"]));
    all
}

fn group(r: &mut Random) -> Vec<String> {
    let mut all = r.some(
        2,
        &["notify \"/run/note group\"", "notify_fault \"/run/note group-fault\""],
    );
    all.extend(r.some(4, &["sync_group_tracking_weight", "track_script {\ncheck\n}"]));
    all
}

impl File {
    fn text(&self, r: &mut Random) -> String {
        // keepalived 2.2.7 ignores `init_fail`, which shows in the first priority if the script has a weight.
        let mut script = self.script.clone();
        let is_weighted = |s: &String| s.starts_with("weight") || s.contains("check weight");
        if script
            .iter()
            .chain(self.instances.iter().flat_map(|i| &i.statements))
            .any(is_weighted)
        {
            script.retain(|s| s != "init_fail");
        }
        let mut all = vec![self.head.clone(), r.block("vrrp_script check", &script)];
        if let Some(of_group) = &self.group {
            let names: Vec<String> = self.instances.iter().map(|i| i.name.clone()).collect();
            let lines = [vec![r.block("group", &names)], of_group.clone()].concat();
            all.push(r.block("vrrp_sync_group G", &lines));
        }
        for i in &self.instances {
            all.push(r.block(&format!("vrrp_instance {}", i.name), &i.statements));
        }
        all.join("\n") + "\n"
    }

    fn edit(&mut self, r: &mut Random) {
        let n = r.below(self.instances.len());
        let i = &mut self.instances[n];
        match r.below(9) {
            0 => i.name += "x",
            1 if !i.statements.concat().contains(&i.spare) => {
                i.statements
                    .push(r.block("virtual_ipaddress_excluded", std::slice::from_ref(&i.spare)));
            }
            2 => i
                .statements
                .retain(|s| !s.starts_with("virtual_r") || s.starts_with("virtual_router_id")),
            3 => i.statements.push("priority 77".to_owned()),
            4 if n > 0 && self.group.is_none() => drop(self.instances.remove(n)),
            5 | 6 => {
                let line = r.pick(&["timeout 21", "rise 2", "fall 2", "init_fail", "interval 0.9"]);
                self.script.push(line.to_owned());
            }
            7 => self.script[0] = self.script[0].replace("first", "second"),
            _ => {}
        }
    }
}

/// keepalived 2.2.7 sometimes notifies the members of a group twice, not at all, or with an old priority.
fn avoid_faults_of_groups(file: &mut File, kinds: &[usize; 4]) {
    let is_second_fault_after_reload = kinds[0] <= 4 && matches!(kinds[1], 6 | 7) && kinds[2] <= 4;
    let may_start_with_failed_script = kinds.contains(&3) && kinds.contains(&8);
    file.group
        .take_if(|_| is_second_fault_after_reload || may_start_with_failed_script);
    let Some(group) = &file.group else { return };
    // A group of address owners starts as a backup, which is the listed difference for priority 255.
    file.instances[1].statements.push("priority 110".to_owned());
    // The old priority appears if one object changes both the state of the group and the priority of a member.
    let has_weights = group.iter().any(|s| s == "sync_group_tracking_weight");
    for i in &mut file.instances[1..] {
        i.statements.retain(|s| !(has_weights && s.starts_with("track_script")));
        i.statements
            .retain(|s| !(has_weights && kinds.contains(&4) && s.starts_with("track_file")));
    }
    let statements = file.instances.iter_mut().flat_map(|i| &mut i.statements);
    let of_interfaces = statements.filter(|s| kinds.contains(&2) && s.starts_with("track_interface"));
    of_interfaces.for_each(|s| *s = "track_interface {\neth2\n}".to_owned());
}

/// Returns the configuration, and the events that follow the start.
pub fn scenario(seed: u64) -> (String, Vec<Event>) {
    let r = &mut Random(seed);
    let count = 1 + r.below(3);
    let mut file = File {
        head: head(r),
        script: script(r),
        instances: (0..count).map(|n| instance(r, n)).collect(),
        group: (count > 1 && r.one_in(3)).then(|| group(r)),
    };
    let (mut events, mut is_on) = (Vec::new(), [false; 6]);
    let mut kinds = [r.below(9), r.below(9), r.below(9), 0];
    // A reload while the script is failing.
    if r.one_in(6) {
        kinds[..2].copy_from_slice(&[3, 6]);
    }
    // The last event often undoes the first.
    kinds[3] = kinds[0];
    // On reload, keepalived 2.2.7 gives the weight of a failed `reverse` script the wrong sign.
    if kinds.contains(&3) && kinds.iter().any(|kind| *kind >= 6) {
        let statements = file.instances.iter_mut().flat_map(|i| &mut i.statements);
        statements.for_each(|s| *s = s.replace("check weight -20 reverse", "check weight -20"));
    }
    // It also forgets to remove an untracked route whose interface has once lost its carrier.
    if kinds.contains(&2) {
        let statements = file.instances.iter_mut().flat_map(|i| &mut i.statements);
        statements.for_each(|s| *s = s.replace("via 10.2.0.2 dev eth2 no_track", "dev lo scope link"));
    }
    // If a group and a member track the same script, it stays in the FAULT state or miscounts the weight.
    if file.group.iter().flatten().any(|s| s.starts_with("track_script")) {
        file.instances
            .iter_mut()
            .for_each(|i| i.statements.retain(|s| !s.starts_with("track_script")));
    }
    // After a kill, it takes a virtual IP with a narrow scope for the host's first address.
    if kinds.contains(&8) {
        let statements = file.instances.iter_mut().flat_map(|i| &mut i.statements);
        statements.for_each(|s| *s = s.replace(".1/24 scope link", ".1/24").replace(" scope host", ""));
    }
    avoid_faults_of_groups(&mut file, &kinds);
    let first = file.text(r);
    for kind in kinds {
        let is_on = is_on.get_mut(kind).map(|is_on| {
            *is_on = !*is_on;
            *is_on
        });
        events.push(match (kind, is_on) {
            (0..=2, Some(true)) => Event::Shell(format!("ip link set plug{kind} down")),
            (0..=2, _) => Event::Shell(format!("ip link set plug{kind} up")),
            (3, Some(true)) => Event::Shell("touch broken".to_owned()),
            (3, _) => Event::Shell("rm broken".to_owned()),
            (4, Some(true)) => Event::Shell(format!("echo {} >value", r.pick(&["1", "-3", "2 maintenance"]))),
            (4, _) => Event::Shell("echo 0 >value".to_owned()),
            (5, Some(true)) => Event::Peer(Some(r.pick(&[254, 254, 1]))),
            (5, _) => Event::Peer(None),
            (8, _) => Event::Restart(r.pick(&["TERM", "INT", "KILL", "KILL"])),
            _ => {
                file.edit(r);
                Event::Reload(file.text(r))
            }
        });
    }
    events.push(Event::Stop);
    (first, events)
}
