//! The CPU time and memory of an idle owner with systemd, compared with keepalived at equal intervals. All clusters run
//! at the same time, because the figures depend on the machine. `tests/bench/cost` builds the programs.

#[path = "../units/container.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod container;
#[path = "../units/hosts.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod hosts;
#[path = "../common/wait.rs"]
mod wait;

use container::Container;
use hosts::{Hosts, VIP};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// A multiple of the intervals of the checks and of heartbeat's inspections.
const PERIOD: Duration = Duration::from_secs(180);
const PERIODS: usize = 3;
/// The time for the activity after a start to end.
const SETTLED: Duration = Duration::from_secs(30);
const KEEPALIVED: &str = "LD_LIBRARY_PATH=/programs/keepalived/usr/lib/x86_64-linux-gnu:\
    /programs/keepalived/lib/x86_64-linux-gnu /programs/keepalived/usr/sbin/keepalived";

/// What a cluster serves, and how often it sends heartbeats.
#[derive(Clone, Copy)]
enum Load {
    /// An address and nginx with its check, at hb_setup's interval.
    Nginx,
    /// An address alone, at ten heartbeats per second.
    Address,
}

struct Site {
    title: &'static str,
    load: Load,
    hosts: Hosts,
    /// The systemd unit of the daemons and their checks.
    unit: &'static str,
}

impl Site {
    fn heartbeat_with_nginx(programs: &Path) -> Self {
        let site = Self::boot("heartbeat", Load::Nginx, "heartbeat", programs);
        site.owner()
            .run(&format!("hb_setup n1 n2 --vip {VIP} --service nginx --witness n3"));
        site.owner().run("grep -qx 'keepalive 500ms' /etc/ha.d/ha.cf");
        site
    }

    fn heartbeat_with_address(title: &'static str, deadtime: &str, programs: &Path) -> Self {
        let site = Self::boot(title, Load::Address, "heartbeat", programs);
        for (node, peer) in site.hosts.nodes.iter().zip(["10.78.0.2", "10.78.0.1"]) {
            let ha_cf = format!(
                "node n1 n2\nucast eth0 {peer}\nkeepalive 100ms\ndeadtime {deadtime}\ninitdead 30\nauto_failback on\n"
            );
            node.write("/etc/ha.d/ha.cf", &ha_cf);
            node.write("/etc/ha.d/haresources", &format!("n1 {VIP}/24\n"));
            node.write("/etc/ha.d/authkeys", "auth 1\n1 sha1 a-benchmark-is-no-secret\n");
            node.run("chmod 600 /etc/ha.d/authkeys; systemctl daemon-reload; systemctl start heartbeat");
        }
        site
    }

    fn vrrp(title: &'static str, load: Load, command: &str, programs: &Path) -> Self {
        let site = Self::boot(title, load, "vrrp", programs);
        for (node, priority) in site.hosts.nodes.iter().zip([250, 200]) {
            node.write("/etc/keepalived/keepalived.conf", &keepalived_conf(load, priority));
            if let Load::Nginx = load {
                node.run("systemctl start nginx");
            }
            node.run(&format!("systemd-run --unit=vrrp env {command} --dont-fork"));
        }
        site
    }

    /// Gives the first node its own copy of the programs, so that it shares their memory with no other host.
    fn boot(title: &'static str, load: Load, unit: &'static str, programs: &Path) -> Self {
        let copy = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("cost/{} {title}", load as u8));
        let _ = fs::remove_dir_all(&copy);
        fs::create_dir_all(copy.parent().expect("a parent")).expect("a directory");
        let copied = Command::new("cp").arg("-a").args([programs, &copy]).status();
        assert!(copied.is_ok_and(|status| status.success()));
        let hosts = Hosts::boot_with(&copy, programs).expect("the containers boot");
        Self {
            title,
            load,
            hosts,
            unit,
        }
    }

    fn owner(&self) -> &Container {
        &self.hosts.nodes[0]
    }

    fn check_that_it_serves(&self) {
        self.owner().until(&format!("ip -o address | grep -q {VIP}/"));
        self.hosts.third.until(&match self.load {
            Load::Nginx => format!("curl -sf http://{VIP}/"),
            Load::Address => format!("ping -c 1 -W 1 {VIP}"),
        });
    }

    fn machine_group(&self) -> PathBuf {
        format!("/proc/{}/root/sys/fs/cgroup", self.owner().init).into()
    }

    fn unit_group(&self) -> PathBuf {
        self.machine_group().join(format!("system.slice/{}.service", self.unit))
    }

    fn sample(&self) -> Sample {
        let pids = fs::read_to_string(self.unit_group().join("cgroup.procs")).expect("the unit is running");
        // A check may have ended in the meantime.
        let memory = |pid| field(Path::new(&format!("/proc/{pid}/smaps_rollup")), "Pss:");
        let cpu_time = |group: PathBuf| field(&group.join("cpu.stat"), "usage_usec").expect("a CPU time") / 1000.0;
        Sample {
            at: Instant::now(),
            unit_ms: cpu_time(self.unit_group()),
            machine_ms: cpu_time(self.machine_group()),
            memory_kb: pids.lines().filter_map(memory).sum(),
        }
    }
}

/// Intervals below a second need version 3 of VRRP.
fn keepalived_conf(load: Load, priority: u8) -> String {
    let (script, instance) = match load {
        Load::Nginx => (
            "vrrp_script nginx {\n script \"/usr/bin/systemctl is-active nginx\"\n interval 10\n}\n",
            "advert_int 0.5\n track_script {\n nginx\n }",
        ),
        Load::Address => ("", "advert_int 0.1"),
    };
    format!(
        "global_defs {{\n script_user root\n vrrp_version 3\n}}\n{script}\
         vrrp_instance web {{\n interface eth0\n virtual_router_id 51\n priority {priority}\n {instance}\n\
         virtual_ipaddress {{\n {VIP}/24\n }}\n}}\n"
    )
}

/// The number after `name` in a file of the kernel.
fn field(file: &Path, name: &str) -> Option<f64> {
    let text = fs::read_to_string(file).ok()?;
    let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
    rest.split_whitespace().next()?.parse().ok()
}

struct Sample {
    at: Instant,
    unit_ms: f64,
    machine_ms: f64,
    memory_kb: f64,
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut sorted: Vec<f64> = values.collect();
    sorted.sort_by(f64::total_cmp);
    sorted[sorted.len() / 2]
}

fn per_minute(samples: &[Sample], total: fn(&Sample) -> f64) -> f64 {
    median(samples.windows(2).map(|pair| {
        let minutes = (pair[1].at - pair[0].at).as_secs_f64() / 60.0;
        (total(&pair[1]) - total(&pair[0])) / minutes
    }))
}

/// The last site is keepalived, which the others are compared with.
fn print_table(title: &str, sites: &[Site], samples: &[Vec<Sample>]) {
    let whole_node = |samples: &[Sample]| per_minute(samples, |sample| sample.machine_ms);
    let keepalived = whole_node(samples.last().expect("a site"));
    println!(
        "\n| {title} | CPU time of the daemons and checks (ms/min) | of the whole node (ms/min) | ratio | memory (PSS, kB) |"
    );
    println!("|---|---:|---:|---:|---:|");
    for (site, samples) in sites.iter().zip(samples) {
        println!(
            "| {} | {:.0} | {:.0} | {:.2} | {:.0} |",
            site.title,
            per_minute(samples, |sample| sample.unit_ms),
            whole_node(samples),
            whole_node(samples) / keepalived,
            median(samples.iter().map(|sample| sample.memory_kb))
        );
    }
}

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| word != "--bench").collect();
    let [programs] = &arguments[..] else {
        eprintln!("cost: run tests/bench/cost");
        return;
    };
    let programs = Path::new(programs);
    let with_nginx = [
        Site::heartbeat_with_nginx(programs),
        Site::vrrp("hb_vrrp", Load::Nginx, "/programs/hb_vrrp", programs),
        Site::vrrp("keepalived", Load::Nginx, KEEPALIVED, programs),
    ];
    let with_address = [
        // This is keepalived's timeout. It needs the lease filter, which each heartbeat renews.
        Site::heartbeat_with_address("heartbeat, deadtime 322 ms", "322ms", programs),
        Site::heartbeat_with_address("heartbeat, deadtime 5 s", "5", programs),
        Site::vrrp("keepalived", Load::Address, KEEPALIVED, programs),
    ];
    let sites = || with_nginx.iter().chain(&with_address);
    sites().for_each(Site::check_that_it_serves);
    sleep(SETTLED);
    let mut samples: Vec<Vec<Sample>> = sites().map(|site| vec![site.sample()]).collect();
    for _ in 0..PERIODS {
        sleep(PERIOD);
        for (site, samples) in sites().zip(&mut samples) {
            samples.push(site.sample());
        }
    }
    sites().for_each(Site::check_that_it_serves);
    let (first, second) = samples.split_at(with_nginx.len());
    print_table("nginx, two heartbeats per second", &with_nginx, first);
    print_table("An address, ten heartbeats per second", &with_address, second);
}
