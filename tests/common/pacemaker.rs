//! Pacemaker and corosync in a lab node that has the packages of `tests/bench/packages`.

/// Installs `corosync.conf` and `cib.xml` from ha.d, and hides the files of any Pacemaker on the host.
pub const INSTALL: &str = "set -e
install -D -m 644 /etc/ha.d/corosync.conf /etc/corosync/corosync.conf
rm -rf /var/lib/pacemaker/*
for name in blackbox cib cores pengine; do install -d -o hacluster -g haclient -m 750 /var/lib/pacemaker/$name; done
install -o hacluster -g haclient -m 600 /etc/ha.d/cib.xml /var/lib/pacemaker/cib/cib.xml";

/// Each node needs private shared memory, because the files in it are named after process IDs, which are not unique
/// across nodes.
pub const START: &str = "if [ ! -e /run/booted ]; then
	mount -t tmpfs tmpfs /dev/shm && install -d -o hacluster -g haclient -m 750 /run/crm && touch /run/booted || exit 1
fi
corosync || exit 1
PCMK_logfile=/var/log/pacemaker.log setsid pacemakerd >/var/log/pacemakerd.out 2>&1 </dev/null &
echo $! >/run/pacemakerd.pid
";

/// Stops the daemons as systemd does, with one signal each, Pacemaker first.
pub const STOP: &str = "for name in pacemakerd corosync; do
	pid=$(cat /run/$name.pid) && kill $pid || exit 1
	n=0
	while kill -0 $pid 2>/dev/null; do
		n=$((n + 1)); [ $n -lt 1200 ] || exit 1
		sleep 0.05
	done
done";

/// The default and minimum for consensus is 1.2 times the token timeout. A node is declared dead after the sum of both.
/// `quorum` has further lines for that section.
pub fn corosync_conf(nodes: usize, deadtime_ms: u32, quorum: &str) -> String {
    let token = deadtime_ms * 10 / 22;
    let consensus = deadtime_ms - token;
    let nodes: String = (1..=nodes)
        .map(|n| format!(" node {{\n  ring0_addr: 10.77.0.{n}\n  name: node{n}\n  nodeid: {n}\n }}\n"))
        .collect();
    format!(
        "totem {{\n version: 2\n cluster_name: side\n transport: knet\n crypto_cipher: none\n crypto_hash: none\n \
         token: {token}\n token_coefficient: 0\n consensus: {consensus}\n}}\nnodelist {{\n{nodes}}}\n\
         quorum {{\n provider: corosync_votequorum\n{quorum}}}\n\
         logging {{\n to_stderr: no\n to_syslog: no\n to_logfile: yes\n logfile: /var/log/corosync.log\n}}\n"
    )
}
