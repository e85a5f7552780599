//! The CPU time and memory of the node that serves nginx, with systemd and the files that people would use. All
//! clusters run at the same time, because the figures depend on the machine. `tests/bench/cost` builds the programs.

#[path = "../units/container.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod container;
#[path = "../units/hosts.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod hosts;
#[path = "../common/wait.rs"]
mod wait;

use container::{Build, Container};
use hosts::{Hosts, VIP};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// A multiple of the intervals of the checks and of heartbeat's inspections.
const PERIOD: Duration = Duration::from_secs(90);
const PERIODS: usize = 3;
/// The time for the activity after a start to end.
const SETTLED: Duration = Duration::from_secs(30);
const KEEPALIVED: &str = "LD_LIBRARY_PATH=/programs/keepalived/usr/lib/x86_64-linux-gnu:\
    /programs/keepalived/lib/x86_64-linux-gnu /programs/keepalived/usr/sbin/keepalived";

struct Site {
    title: String,
    hosts: Hosts,
    /// The systemd unit of the daemons and their checks.
    unit: &'static str,
}

impl Site {
    fn heartbeat(title: &str, build: &Build) -> Self {
        let hosts = boot(title, build);
        hosts.nodes[0].run(&format!("hb_setup n1 n2 --vip {VIP} --service nginx --witness n3"));
        Self {
            title: title.to_owned(),
            hosts,
            unit: "heartbeat",
        }
    }

    fn vrrp(title: &str, build: &Build, command: &str) -> Self {
        let hosts = boot(title, build);
        for (node, priority) in hosts.nodes.iter().zip([150, 100]) {
            node.write("/etc/keepalived/keepalived.conf", &keepalived_conf(priority));
            node.run(&format!(
                "systemctl start nginx; systemd-run --unit=vrrp env {command} --dont-fork"
            ));
        }
        Self {
            title: title.to_owned(),
            hosts,
            unit: "vrrp",
        }
    }

    fn owner(&self) -> &Container {
        &self.hosts.nodes[0]
    }

    fn check_that_it_serves(&self) {
        self.owner().until(&format!("ip -o address | grep -q {VIP}/"));
        self.hosts.third.until(&format!("curl -sf http://{VIP}/"));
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

/// Gives the first node its own copy of the programs, so that it shares their memory with no other host.
fn boot(title: &str, build: &Build) -> Hosts {
    let copy = Build {
        source: build.source.clone(),
        programs: Path::new(env!("CARGO_TARGET_TMPDIR")).join("cost").join(title),
    };
    let _ = fs::remove_dir_all(&copy.programs);
    fs::create_dir_all(copy.programs.parent().expect("a parent")).expect("a directory");
    let copied = Command::new("cp")
        .arg("-a")
        .args([&build.programs, &copy.programs])
        .status();
    assert!(copied.is_ok_and(|status| status.success()));
    Hosts::boot_with(&copy, build).expect("the containers boot")
}

/// The defaults, with a check like heartbeat's at the same interval.
fn keepalived_conf(priority: u8) -> String {
    format!(
        "global_defs {{\n script_user root\n}}\n\
         vrrp_script nginx {{\n script \"/usr/bin/systemctl is-active nginx\"\n interval 10\n}}\n\
         vrrp_instance web {{\n interface eth0\n virtual_router_id 51\n priority {priority}\n\
         virtual_ipaddress {{\n {VIP}/24\n }}\n track_script {{\n nginx\n }}\n}}\n"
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

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|word| word != "--bench").collect();
    let [programs, release, release_source, release_programs] = &arguments[..] else {
        eprintln!("cost: run tests/bench/cost");
        return;
    };
    let ours = Build {
        programs: programs.into(),
        ..Build::own()
    };
    let earlier = Build {
        source: release_source.into(),
        programs: release_programs.into(),
    };
    let sites = [
        Site::heartbeat("heartbeat", &ours),
        Site::heartbeat(&format!("heartbeat {release}"), &earlier),
        Site::vrrp("hb_vrrp", &ours, "/programs/hb_vrrp"),
        Site::vrrp("keepalived", &ours, KEEPALIVED),
    ];
    sites.iter().for_each(Site::check_that_it_serves);
    sleep(SETTLED);
    let mut samples = sites.each_ref().map(|site| vec![site.sample()]);
    for _ in 0..PERIODS {
        sleep(PERIOD);
        for (site, samples) in sites.iter().zip(&mut samples) {
            samples.push(site.sample());
        }
    }
    sites.iter().for_each(Site::check_that_it_serves);
    println!("| | CPU time of the daemons and checks (ms/min) | of the whole node (ms/min) | memory (PSS, kB) |");
    println!("|---|---:|---:|---:|");
    for (site, samples) in sites.iter().zip(&samples) {
        println!(
            "| {} | {:.0} | {:.0} | {:.0} |",
            site.title,
            per_minute(samples, |sample| sample.unit_ms),
            per_minute(samples, |sample| sample.machine_ms),
            median(samples.iter().map(|sample| sample.memory_kb))
        );
    }
}
