//! The cost of one hb_witness that serves many clusters. The clusters are simulated and use the loopback interface.

use crate::lanes::Bench;
use crate::programs::Program;
use ha::base::wire::witness::{Key, Reply, Request, SIZE, Stamp, Wish, cluster_of};
use ha::sys::namespace::let_die_with_us;
use std::collections::HashMap;
use std::fs;
use std::io::{self, BufRead, BufReader};
use std::net::UdpSocket;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

const CLUSTERS: u32 = 1000;
const LEASE: Duration = Duration::from_secs(5);
const DELAY: Duration = Duration::from_secs(18);
/// Each node sends four requests per lease.
const ROUNDS: u32 = 16;

pub fn run(bench: &Bench) {
    let keys = std::env::temp_dir().join(format!("side-witness-{}", std::process::id()));
    if let Err(e) = measure(bench, &keys) {
        bench.results.failed(&format!("witness: {e}"));
    }
    let _ = fs::remove_dir_all(keys);
}

fn secret(cluster: u32) -> [u8; 32] {
    std::array::from_fn(|i| cluster.to_be_bytes()[i % 4])
}

fn measure(bench: &Bench, keys: &Path) -> io::Result<()> {
    fs::create_dir(keys)?;
    for cluster in 0..CLUSTERS {
        let digits = secret(cluster).map(|byte| format!("{byte:02x}")).concat();
        fs::write(keys.join(cluster.to_string()), digits)?;
    }
    let mut command = Command::new(bench.place.hb_lab.with_file_name("hb_witness"));
    command.args(["--listen", "127.0.0.1", "--port", "0", "--keys"]);
    let mut witness = let_die_with_us(command.arg(keys).stderr(Stdio::piped())).spawn()?;
    let result = load(bench, &mut witness);
    witness.kill()?;
    witness.wait()?;
    result
}

fn load(bench: &Bench, witness: &mut Child) -> io::Result<()> {
    let mut log = BufReader::new(witness.stderr.take().expect("it is piped")).lines();
    let address = log.find_map(|line| Some(line.ok()?.split_once("listening on ")?.1.to_owned()));
    std::thread::spawn(move || log.count());
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    socket.connect(address.ok_or_else(|| io::Error::other("hb_witness did not start"))?)?;
    socket.set_nonblocking(true)?;
    let proc = |file: &str| fs::read_to_string(format!("/proc/{}/{file}", witness.id()));
    let number = |text: &str| text.split_whitespace().find_map(|w| w.parse().ok()).unwrap_or(f64::NAN);

    let keys: Vec<Key> = (0..CLUSTERS).map(|cluster| Key::new(&secret(cluster))).collect();
    let by_id: HashMap<_, _> = keys.iter().map(|key| (key.id(), key)).collect();
    let (mut quotes, mut votes, mut packet) = (HashMap::new(), 0, [0; SIZE]);
    let (begun, cpu_before) = (Instant::now(), number(&proc("schedstat")?));
    let (nodes, requests) = (CLUSTERS * 2, CLUSTERS * 2 * ROUNDS);
    for n in 0..requests {
        sleep((begun + LEASE / 4 * n / nodes).saturating_duration_since(Instant::now()));
        let (key, is_second) = (&keys[(n % nodes / 2) as usize], n % 2 == 1);
        let (life, at) = (1, ha::sys::now());
        let request = Request {
            asker: None,
            is_second,
            wish: Wish::Vote,
            stamp: Stamp { life, at },
            quote: quotes.get(&(key.id(), is_second)).copied().unwrap_or_default(),
            lease: LEASE,
            delay: DELAY,
        };
        socket.send(&request.seal(key))?;
        while socket.recv(&mut packet).is_ok() {
            let key = cluster_of(&packet).and_then(|id| by_id.get(&id));
            if let Some((key, reply)) = key.and_then(|key| Some((key, Reply::open(&packet, key, None)?))) {
                quotes.insert((key.id(), reply.is_second), reply.stamp);
                votes += u32::from(reply.is_vote);
            }
        }
    }
    let cpu = (number(&proc("schedstat")?) - cpu_before) / begun.elapsed().as_nanos() as f64;
    let status = proc("status")?;
    let memory = number(status.split_once("VmHWM:").map_or("", |(_, rest)| rest));
    // The first request of a node quotes no stamp, so it cannot get a vote.
    let voted = f64::from(votes) / f64::from(requests - nodes);
    for (row, unit, value) in [
        ("CPU", "% of a core", cpu * 100.0),
        ("peak resident memory", "kB", memory),
        ("requests that got a vote", "%", voted * 100.0),
    ] {
        let row = format!("1,000 clusters at deadtime 5: {row}");
        bench.results.add("Witness", &row, unit, Program::Ours, value);
    }
    Ok(())
}
