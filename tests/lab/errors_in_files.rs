//! Errors in one node's files while the other node is running. Whether or not heartbeat starts, the first three lines
//! of `cl_status status` on that node name the cause. If the start is refused, the other node reports only that its
//! peer is dead.

use crate::cluster::Setup;
use crate::errors::must_say;

const WELL: &str = "ALL IS WELL";

/// The error, the commands that introduce it in ha.d, and the expected status text.
type Row = (&'static str, &'static str, &'static str);

fn check_rows(test: &str, rows: &[Row]) {
    let Some(c) = Setup::default().make(test) else { return };
    c.start("web");
    c.shell("hello", "cp -a \"$HA_DIR\" /var/log/good").good("a copy");
    for (what, make, words) in rows {
        let verbs =
            "cf() { sed -i \"$1\" ha.cf; }; add() { echo \"$1\" >>ha.cf; }; group() { echo \"$1\" >haresources; }";
        c.shell("hello", &format!("set -e; cd \"$HA_DIR\"; {verbs}; {make}"))
            .good(what);
        c.lab.start("hello").expect("hb_lab runs");
        must_say(&c, what, "hello", words);
        let undo = "heartbeat -k && rm -r \"${HA_DIR:?}\"/* && cp -a /var/log/good/. \"$HA_DIR\" && hostname hello";
        c.shell("hello", undo).good(what);
    }
}

#[test]
fn the_first_status_lines_explain_why_heartbeat_does_not_start() {
    #[rustfmt::skip]
    check_rows("mistake-start", &[
        ("a wrong interface",            "cf s/eth0/eth7/",                        "no such interface"),
        ("a host name with its domain",  "hostname hello.example.com",             "are different names"),
        ("a key that all can read",      "chmod 644 authkeys",                     "chmod 600"),
        ("an impossible address",        "group 'hello 10.77.0.300'",              "10.77.0.300"),
        ("an impossible mask",           "group 'hello 10.77.0.100/33'",           "/33"),
        ("a path for a script",          "group 'hello 10.77.0.100 /opt/page'",    "use only the script name"),
        ("an equals sign",               "cf 's/^deadtime/deadtime =/'",           "usage: `deadtime TIME`"),
        ("a colon",                      "cf s/bcast/bcast:/",                     "unknown directive \"bcast:\""),
        ("a no-break space",             "cf 's/^deadtime /deadtime\u{a0}/'",      "U+00A0, a non-ASCII space"),
        ("quotes round a name",          "cf 's/hello/\"hello\"/'",                "add `node hello`"),
        ("a misspelt directive",         "cf s/auto_failback/auto_fallback/",      "did you mean `auto_failback"),
        ("a name that does not resolve", "cf 's/bcast eth0/ucast eth0 x.invalid/'", "its last start failed: no medium is working: ucast eth0: "),
        ("an unknown preferred node",    "group 'helo 10.77.0.100'",               "(configured nodes: hello, web)"),
        ("an address in two lines",      "echo web 10.77.0.100 >>haresources",     "line 1"),
        ("a space after a backslash",    "printf 'hello 10.77.0.100 \\\\ \\nDelay::0\\n' >haresources", "must be its last character"),
        ("mcast with parts missing",     "add 'mcast eth0 239.0.0.1'",             "mcast INTERFACE GROUP PORT TTL LOOP"),
        ("seconds meant as ms",          "cf s/100ms/500/",                        "500000ms"),
        ("ha.cf under another name",     "mv ha.cf ha.conf",                       "ha.cf: the file is missing"),
        ("no authkeys",                  "rm authkeys",                            "hb_keygen"),
        ("no auth line",                 "sed -i /^auth/d authkeys",               "auth 1"),
        ("addresses in node lines",      "cf 's/node hello/node 10.77.0.1/'",      "node hello"),
        ("no medium",                    "cf /bcast/d",                            "no medium is configured"),
        ("auth names a missing key",     "sed -i 's/auth 1/auth 2/' authkeys",     "names a key that is not in the file"),
        ("an unknown signature",         "sed -i s/sha1/sha3/ authkeys",           "authkeys:2"),
        ("a port that cannot be",        "cf s/694/69400/",                        "69400"),
        ("no haresources",               "rm haresources",                         "haresources: the file is missing"),
        ("no preferred node",            "group '10.77.0.100 Delay::0'",           "haresources:1"),
        ("an unknown user",              "add 'respawn haclutser /bin/cat'",       "haclutser"),
        ("an interface that is down",    "ip link set eth0 down",                  "interface eth0 is down"),
    ]);
}

#[test]
fn the_first_status_lines_report_nonfatal_errors_unless_they_are_harmless() {
    #[rustfmt::skip]
    check_rows("mistake-runs", &[
        ("files from Windows",           "cf '/node web/d; s/node hello/node\\thello,web/; 1s/^/\u{feff}/'; sed -i 's/$/\\r/' ha.cf haresources authkeys", WELL),
        ("a host name in capitals",      "hostname HELLO",                         WELL),
        ("no log named",                 "cf /logfile/d",                          WELL),
        ("no directory for the log",     "cf s,/var/log,/var/log/none,",           "/var/log/none/ha-log cannot be written"),
        ("udpport below the medium",     "cf /udpport/d; add 'udpport 695'",       "move that line above"),
        ("a silent ping node",           "add 'ping 10.77.0.222'",                 "ping node 10.77.0.222 is not responding"),
        ("a ping of the own address",    "add 'ping 10.77.0.1'",                   "is the local node"),
        ("a reload with an error",       "heartbeat; add 'deadtme 3'; ! heartbeat -r", "unknown directive \"deadtme\""),
        ("a restart with an error",      "heartbeat; add 'deadtme 3'; heartbeat -k", "unknown directive \"deadtme\""),
        ("a watchdog that is not there", "add 'watchdog /var/log/none/dog'",       "this machine will not be reset"),
        ("a program that exits early",   "add 'respawn root /bin/false'",          "program /bin/false"),
        ("a serial port not there",      "add 'serial /var/log/none/ttyS9'",       "ttyS9 is BROKEN"),
        ("a node line too many",         "add 'node db'",                          "make the node lines the same"),
        ("an error in monitors",         "add \"respawn root $HA_LIBDIR/hb_monitor\"; heartbeat; until grep -q 'nothing to check' /var/log/ha-log; do sleep 0.1; done; echo x y >monitors", "keeping the previous checks"),
        ("preferred nodes that differ",  "group 'web 10.77.0.100'",                "haresources:1: node web does not have"),
        ("a missing script",             "group 'hello 10.77.0.100 page'",         "script page: not found"),
        ("a script without its x bit",   "group 'hello 10.77.0.100 Delay::0'; chmod -x resource.d/Delay", "Delay is not executable"),
        ("a unit without systemd::",     "group 'hello 10.77.0.100 apt-daily'",    "script apt-daily: not found"),
        ("a wrong argument of a script", "group 'hello 10.77.0.100 Delay::1s'",    "\"1s\" is not a number of seconds"),
    ]);
}
