//! One daemon on its own host, and all of its observable state.

use super::differences::is_of_source;
use crate::dumps::blocks;
use crate::host::Host;
use crate::pair::Program;
use ha::base::wire::ethernet::ETHERTYPE_ARP;
use ha::base::wire::sight::Sight;
use ha::sys::namespace::interface_index;
use ha::sys::packet::PacketSocket;
use ha::vrrp::packet::{self, Packet};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, UdpSocket};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub const ETHERTYPES: [u16; 2] = [0x0800, 0x86dd];
const ETHERNET_HEADER: usize = 14;
/// An advert counts as current for this long, which is more than two intervals.
const CURRENT: Duration = Duration::from_millis(2200);

/// Each line of output begins with its kind.
const KERNEL: &str = r#"
ip -o address | sed 's/^[0-9]*:/address/; s/\\ *valid_lft/ valid_lft/'
for family in -4 -6; do
    ip -o $family route show table all proto 18 2>/dev/null | sed "s/^/route $family /"
    ip $family rule | sed "s/^/rule $family /"
done
(cd /proc/sys/net/ipv4/conf; grep -v '^0' */arp_announce */arp_filter */arp_ignore */accept_local */rp_filter | sed 's/^/sysctl /')
stat -c 'fifo %A %U %G' /run/fifo 2>/dev/null
grep -hsx reader /proc/[0-9]*/comm
tail -n 1 /run/checks
"#;

/// Describes how a script was called.
const CALL: &str = r#"$(printf '[%s] ' "$@")$TOKEN as $(id -u) $(id -G), umask $(umask)"#;
/// Reports what a script of the instance with the ID $1 finds.
const ORDER: &str = r#"echo "at MASTER of $1: $(ip -o address | grep -c "[.:]$1[/:]") addresses," \
    "$(ip route show table all proto 18 | grep -c "\.$1\.0/") routes, $(ip rule | grep -c "lookup $1") rules" >>/run/notes"#;
const READER: &str = r#"trap exit TERM
while [ -p "$1" ]; do while read -r line; do echo "$line" >>/run/lines; done <"$1"; done"#;
const START: &str = "TOKEN=inherited keepalived -nlGP -i here -f /run/keepalived.conf >>log 2>&1 & pid=$!";

pub struct Subject {
    pub host: Host,
    program: Program,
    /// The IPv4 and IPv6 sockets of plug0, then those of plug1.
    pub plugs: Arc<Vec<PacketSocket>>,
    local: UdpSocket,
    /// The latest advert to each destination, and when it was seen.
    adverts: BTreeMap<String, (String, Option<Instant>)>,
    /// The ARP sockets of plug0 and plug1.
    arp: Vec<PacketSocket>,
    /// The announcements. Those of virtual IPs are kept across steps, because they are repeated after a delay.
    announced: BTreeSet<String>,
}

impl Subject {
    pub fn start(program: Program, text: &str) -> Option<Self> {
        let host = Host::up()?;
        host.install(program);
        host.script("note", &format!("echo \"notify {CALL}\" >>/run/notes"));
        host.script(
            "check",
            &format!("echo \"check {CALL}\" >>/run/checks; [ ! -e /run/broken ]"),
        );
        host.script("order", ORDER);
        host.script("reader", READER);
        host.shell("touch notes checks lines; chmod 666 notes checks lines; cp -p check private; chmod 700 private; cp -p check bin");
        host.write("keepalived.conf", text);
        let (plugs, arp, local) = host.inside(|| {
            let indexes = ["plug0", "plug1"].map(|name| interface_index(name).expect("it exists"));
            let open = |index| ETHERTYPES.map(|kind| PacketSocket::receiver(index, kind).expect("a socket"));
            (
                indexes.into_iter().flat_map(open).collect(),
                indexes
                    .map(|index| PacketSocket::receiver(index, ETHERTYPE_ARP).expect("a socket"))
                    .into(),
                UdpSocket::bind("[::]:9").expect("a socket"),
            )
        });
        local.set_nonblocking(true).expect("an option");
        host.shell(START);
        let adverts = BTreeMap::new();
        Some(Self {
            host,
            program,
            plugs: Arc::new(plugs),
            local,
            adverts,
            arp,
            announced: BTreeSet::new(),
        })
    }

    /// Returns whether `-t` accepts the file, and its output.
    pub fn test(&self) -> (bool, String) {
        let said = self
            .host
            .shell("keepalived -t -i here -f /run/keepalived.conf; echo status $?");
        (said.ends_with("status 0\n"), said)
    }

    /// Ends the daemon with a signal, and starts it again. SIGKILL goes to all of its processes.
    pub fn restart(&mut self, signal: &str) {
        let children =
            "$(for p in $(cat /proc/$pid/task/*/children); do grep -qsx keepalived /proc/$p/comm && echo $p; done)";
        let others = if signal == "KILL" { children } else { "" };
        self.host.shell(&format!(
            "all=\"{others} $pid\"; kill -STOP $all; kill -{signal} $all; kill -CONT $all; wait $pid; sleep 1"
        ));
        if self.program == Program::Keepalived {
            // Unlike hb_vrrp, it does not remove the routes that a killed daemon has left.
            self.host
                .shell("for family in -4 -6; do ip $family route flush table all proto 18; done");
        }
        self.begin_step();
        self.host.shell(START);
    }

    /// Forgets the notifications and adverts of the previous step.
    pub fn begin_step(&mut self) {
        self.capture();
        self.adverts.clear();
        self.announced.retain(|fact| !is_of_source(fact));
        self.host.write("notes", "");
        self.host.write("lines", "");
    }

    pub fn capture(&mut self) {
        for (n, plug) in self.plugs.iter().chain(&self.arp).enumerate() {
            while let Ok(Some(mut frame)) = plug.receive(ha::time::Instant::default()) {
                let Some(packet) = Packet::read(&frame[ETHERNET_HEADER..]) else {
                    let sight = Sight::from_frame(&frame).filter(|_| is_announcement(&frame));
                    self.announced
                        .extend(sight.map(|s| format!("announced {} at {}", s.ip, s.mac)));
                    continue;
                };
                let key = format!("advert eth{} id {} to {}", n / 2, packet.id(), packet.to);
                let ip = &mut frame[ETHERNET_HEADER..];
                let message = match (ip[0] >> 4, ip[9]) {
                    (6, _) => 40,
                    (_, packet::AH) => 44,
                    (_, _) => 20,
                };
                if ip[0] >> 4 == 6 {
                    // The kernel picks a random flow label.
                    ip[1] &= 0xf0;
                    ip[2..4].fill(0);
                } else {
                    // The identification, the header checksum, and AH's sequence number and signature vary.
                    [4..6, 10..12, 28.min(message)..message]
                        .into_iter()
                        .for_each(|range| ip[range].fill(0));
                }
                // An advert with priority 0 is sent only once, so it stays current for the whole step.
                let seen = (ip[message + 2] != 0).then(Instant::now);
                let hex = frame
                    .chunks(2)
                    .map(|b| b.iter().map(|b| format!("{b:02x}")).collect::<String>());
                self.adverts.insert(key, (hex.collect::<Vec<_>>().join(" "), seen));
            }
        }
    }

    pub fn is_running(&self) -> bool {
        self.host.path("keepalived.pid").exists()
    }

    /// Returns the state and priority of each instance, from the data file.
    pub fn states(&self) -> Vec<String> {
        let data = self
            .is_running()
            .then(|| self.host.dump("USR1", "keepalived.data"))
            .flatten();
        let instances = blocks(&data.unwrap_or_default(), "VRRP Instance").into_iter();
        let keys = [
            "State",
            "Priority",
            "Effective priority",
            "Accept",
            "Preempt",
            "VRRP Version",
        ];
        let lines = instances.flat_map(|(name, block)| {
            let fields = block.into_iter().filter(|(key, _)| keys.contains(&key.as_str()));
            fields.map(move |(key, value)| format!("state {name}: {key} {value}"))
        });
        lines.collect()
    }

    /// Returns everything else, one fact per line. At a reload, keepalived omits some changes of priority and repeats others.
    pub fn facts(&mut self, is_reload: bool) -> Vec<String> {
        let kernel = self.host.shell(KERNEL);
        let mut all: Vec<String> = kernel
            .lines()
            .map(|l| l.split_whitespace().collect::<Vec<_>>().join(" "))
            .collect();
        let addresses = all.iter().filter(|l| l.starts_with("address") && !l.contains(" fe80:"));
        let addresses = addresses.filter_map(|l| l.split([' ', '/']).nth(3)?.parse().ok());
        let silent: Vec<IpAddr> = addresses.filter(|ip| !self.receives(*ip)).collect();
        all.extend(silent.iter().map(|ip| format!("drops packets to {ip}")));
        all.extend(self.host.read("notes").lines().map(str::to_owned));
        let mut sequences = BTreeMap::<String, String>::new();
        for line in self
            .host
            .read("lines")
            .lines()
            .filter(|line| !(is_reload && line.contains("_PRIORITY")))
        {
            let mut words = line.splitn(3, ' ').skip(1);
            let sequence = sequences.entry(words.next().unwrap_or("").to_owned()).or_default();
            // The peer causes this line several times a second, so it may precede any other.
            let before = sequence
                .rsplit_once(" MASTER_RX_LOWER_PRI")
                .map_or(sequence.as_str(), |(before, _)| before);
            *sequence = format!("{before} {},", words.next().unwrap_or(""));
        }
        all.extend(
            sequences
                .iter()
                .map(|(name, events)| format!("events of {name}:{events}")),
        );
        self.capture();
        all.extend(self.announced.iter().cloned());
        let current = self
            .adverts
            .iter()
            .filter(|(_, (_, seen))| seen.is_none_or(|at| at.elapsed() < CURRENT));
        all.extend(current.map(|(key, (bytes, _))| format!("{key}: {bytes}")));
        all
    }

    /// Local delivery is complete when the system call returns.
    fn receives(&self, ip: IpAddr) -> bool {
        self.local.send_to(b"?", (ip, 9)).is_ok() && self.local.recv(&mut [0]).is_ok()
    }
}

/// Whether the frame is a gratuitous ARP, or a neighbour advertisement to all nodes.
fn is_announcement(frame: &[u8]) -> bool {
    match frame[12..14] == ETHERTYPE_ARP.to_be_bytes() {
        true => frame[28..32] == frame[38..42],
        false => frame[0] == 0x33 && frame.get(54) == Some(&136),
    }
}
