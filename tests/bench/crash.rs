//! How long a client on another host waits after nginx has been killed, under heartbeat and under systemd alone.

#[path = "../units/container.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod container;
#[path = "../units/hosts.rs"]
#[allow(dead_code, reason = "shared with the tests")]
mod hosts;
#[path = "../common/wait.rs"]
mod wait;

use hosts::{Hosts, VIP};
use nix::sched::{CloneFlags, setns};
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

const KILLS: usize = 20;
/// The client keeps asking for this long, which includes the kill.
const OBSERVED: Duration = Duration::from_secs(3);
const PAUSE: Duration = Duration::from_millis(2);
const TIMEOUT: Duration = Duration::from_millis(100);

fn request(server: SocketAddr) -> io::Result<bool> {
    let mut stream = TcpStream::connect_timeout(&server, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(b"HEAD / HTTP/1.0\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer.starts_with("HTTP/1.1 200"))
}

/// The longest time between two replies.
fn longest_gap(hosts: &Hosts) -> Duration {
    let network = File::open(format!("/proc/{}/ns/net", hosts.third.init)).expect("the client's network");
    setns(network, CloneFlags::CLONE_NEWNET).expect("root can enter it");
    let server = format!("{VIP}:80").parse().expect("an address");
    let began = Instant::now();
    let (mut replied, mut longest) = (began, Duration::ZERO);
    while replied < began + OBSERVED {
        assert!(began.elapsed() < OBSERVED * 20, "nginx has not come back");
        if request(server).is_ok_and(|is_good| is_good) {
            longest = longest.max(replied.elapsed());
            replied = Instant::now();
        }
        thread::sleep(PAUSE);
    }
    longest
}

fn kill(hosts: &Hosts) -> Duration {
    let owner = &hosts.nodes[0];
    let master = owner.pids("nginx: master");
    let gap = thread::scope(|scope| {
        let client = scope.spawn(|| longest_gap(hosts));
        thread::sleep(TIMEOUT);
        owner.run(&format!("kill -9 {master}"));
        client.join().expect("the client ends")
    });
    assert!(![&master, ""].contains(&owner.pids("nginx: master").as_str()));
    gap
}

fn main() {
    let (Some(cluster), Some(alone)) = (Hosts::boot(), Hosts::boot()) else {
        return;
    };
    // The default limit would move the service after the third kill.
    cluster.nodes[0].write("/etc/ha.d/monitors", "* status\n* repair restarts=100\n");
    cluster.nodes[0].run(&format!("hb_setup n1 n2 --vip {VIP} --service nginx --witness n3"));
    alone.nodes[0].install(&[("nginx.service.d/restart.conf", "[Service] | Restart=always")]);
    alone.nodes[0].run(&format!("ip address add {VIP}/24 dev eth0; systemctl start nginx"));
    let mut sites = [("heartbeat", cluster), ("systemd alone", alone)].map(|(title, hosts)| (title, hosts, Vec::new()));
    for _ in 0..KILLS {
        for (_, hosts, gaps) in &mut sites {
            gaps.push(kill(hosts).as_secs_f64());
        }
    }
    println!("| | Median (s) | Longest (s) |\n|---|---:|---:|");
    for (title, _, gaps) in &mut sites {
        gaps.sort_by(f64::total_cmp);
        let median = (gaps[KILLS / 2 - 1] + gaps[KILLS / 2]) / 2.0;
        println!("| {title} | {median:.2} | {:.2} |", gaps[KILLS - 1]);
    }
}
