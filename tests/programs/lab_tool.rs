//! The lab itself: real namespaces, real frames, real processes. Needs root or user namespaces, and `ip`.

#[path = "lab_tool/drill.rs"]
mod drill;
#[path = "lab_tool/host.rs"]
mod host;
#[path = "lab_tool/power.rs"]
mod power;
#[path = "lab_tool/rehearsal.rs"]
mod rehearsal;
#[path = "../common/wait.rs"]
mod wait;

use ha::lab::{CLIENT, Config, Inside, Lab, Options, Watcher};
use std::io::Write;
use std::net::Ipv4Addr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

const VIP: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);
const BOUND: Duration = Duration::from_secs(10);

fn hb_lab() -> PathBuf {
    PathBuf::from(env!("CARGO_BIN_EXE_hb_lab"))
}

fn options(test: &str) -> Options {
    let mut options = Options::new(&format!("test-{test}-{}", std::process::id()));
    options.program = Some(hb_lab());
    options
}

/// Prints a notice and returns `None` if the machine does not allow namespaces.
fn up(options: &Options) -> Option<Lab> {
    match Lab::up(options) {
        Ok(lab) => Some(lab),
        Err(e) if e.to_string().contains("namespace") => {
            println!("SKIPPED: the lab itself: {e}");
            None
        }
        Err(e) => panic!("{e}"),
    }
}

fn run(lab: &Lab, node: &str, words: &[&str]) -> String {
    let output = lab.exec(node, words).expect("hb_lab runs");
    assert!(output.status.success(), "{node}: {words:?}: {output:?}");
    String::from_utf8(output.stdout).expect("UTF-8")
}

fn address(lab: &Lab, verb: &str, node: &str) {
    run(lab, node, &["ip", "addr", verb, "10.77.0.100/24", "dev", "eth0"]);
}

/// Whether a packet from `from` reaches `to`, and the reply comes back.
fn reaches(lab: &Lab, from: &str, to: &str) -> bool {
    let program = hb_lab().display().to_string();
    let to = lab.plan.node(to).expect("a node").links[0].addresses[0].0.to_string();
    lab.exec(from, &[&program, "__ask", &to, "7700"])
        .expect("hb_lab runs")
        .status
        .success()
}

fn serve(lab: &Lab, node: &str) -> Inside {
    let program = hb_lab().display().to_string();
    let child = lab
        .spawn(node, &[&program, "__serve", "7700", node])
        .expect("hb_lab runs");
    wait::until("the service listens", BOUND, || reaches(lab, node, node));
    child
}

#[test]
fn a_node_is_a_machine_of_its_own() {
    let Some(lab) = up(&options("own")) else { return };
    assert_eq!(run(&lab, "node1", &["uname", "-n"]), "node1\n");
    let processes = run(&lab, "node1", &["sh", "-c", "ls /proc | grep -c '^[0-9]'"]);
    assert!(processes.trim().parse::<u32>().expect("a number") < 6, "{processes}");
    let environment = run(&lab, "node2", &["env"]);
    for variable in ["HA_DIR", "HA_VARLIB", "HA_RUN", "HA_LIBDIR", "HA_INITDIR"] {
        assert!(
            environment.contains(&format!("{variable}=/")),
            "{variable}: {environment}"
        );
    }
    run(
        &lab,
        "node1",
        &[
            "sh",
            "-c",
            "echo first >/var/log/ha-log; echo x >/run/x; test -f \"$HA_RUN/x\"",
        ],
    );
    assert!(lab.log("node1").contains("first"));
    assert!(!lab.log("node2").contains("first"));
    let failed = lab
        .exec("node1", &["sh", "-c", "echo said; exit 7"])
        .expect("hb_lab runs");
    assert_eq!((failed.status.code(), &failed.stdout[..]), (Some(7), &b"said\n"[..]));
    assert!(Lab::up(&options("own")).is_err(), "there is one of that name already");
    let directory = lab.plan.directory.clone();
    drop(lab);
    assert!(!directory.exists());
}

#[test]
fn a_command_that_hangs_is_an_error_that_names_it_and_shows_the_logs() {
    let Some(lab) = up(&options("hangs")) else { return };
    run(&lab, "node2", &["sh", "-c", "echo last words >/var/log/own"]);
    let hung = lab.exec_within("node1", &["sleep", "1000"], Duration::from_millis(100));
    let said = hung.expect_err("it hangs").to_string();
    assert!(said.contains("1000") && said.contains("last words"), "{said}");
}

#[test]
fn what_is_cut_does_not_pass_and_the_rest_does() {
    let mut options = options("cut");
    options.nodes = ["a", "b", "c"].map(String::from).to_vec();
    let Some(lab) = up(&options) else { return };
    let _services = ["a", "b", "c"].map(|n| serve(&lab, n));
    assert!(reaches(&lab, "a", "b") && reaches(&lab, CLIENT, "a"));
    lab.cut("a", "b").expect("cut");
    assert!(!reaches(&lab, "a", "b") && !reaches(&lab, "b", "a"));
    assert!(reaches(&lab, "a", "c") && reaches(&lab, "c", "b") && reaches(&lab, CLIENT, "b"));
    lab.heal().expect("heal");
    wait::until("a reaches b again", BOUND, || reaches(&lab, "a", "b"));
    lab.cut_node("c").expect("cut");
    assert!(!reaches(&lab, "a", "c") && !reaches(&lab, CLIENT, "c"));
    assert!(reaches(&lab, "b", "a"));
    assert!(lab.cut("a", "nobody").is_err());
    assert!(lab.loss("a", "b", 101).is_err());
}

#[test]
fn the_watcher_sees_owners_gaps_and_double_owners() {
    let Some(lab) = up(&options("watch")) else { return };
    let watcher = lab.watch(VIP).expect("a watcher");
    assert_eq!(watcher.owner(), None);
    address(&lab, "add", "node1");
    wait::until("node1 answers", BOUND, || watcher.owners() == ["node1"]);

    let moved = Watcher::now();
    address(&lab, "del", "node1");
    assert!(watcher.wait_for_no_owner(moved, BOUND));
    address(&lab, "add", "node2");
    assert!(watcher.wait_for_owner("node2", moved, BOUND));
    let gap = watcher.longest_gap(moved).expect("a gap");
    assert_eq!((gap.before.as_str(), gap.after.as_str()), ("node1", "node2"));
    assert!(watcher.doubles(0).is_empty());

    let doubled = Watcher::now();
    address(&lab, "add", "node1");
    assert!(watcher.wait_for(BOUND, |t| t.double_time(doubled) > 10_000));
    assert_eq!(watcher.owners(), ["node1", "node2"]);
    let off = Watcher::now();
    lab.power_off("node1").expect("off");
    assert!(
        watcher.wait_for_owner("node2", off, BOUND),
        "a node without power does not answer"
    );
    assert_eq!(watcher.timeline().owners(0), ["node1", "node2", "node1,node2", "node2"]);
}

#[test]
fn killed_frozen_and_switched_off_nodes() {
    let Some(lab) = up(&options("kill")) else { return };
    let mut sleeper = lab.spawn("node1", &["sleep", "1000"]).expect("hb_lab runs");
    let state = || {
        let script = "for p in /proc/[0-9]*; do grep -qs sleep $p/comm && cut -d' ' -f3 $p/stat; done; true";
        run(&lab, "node1", &["sh", "-c", script]).trim().to_owned()
    };
    wait::until("it sleeps", BOUND, || state() == "S");
    lab.freeze("node1").expect("freeze");
    wait::until("it is stopped", BOUND, || state() == "T");
    assert!(lab.ask("status").expect("status").contains("node node1 frozen"));
    lab.thaw("node1").expect("thaw");
    wait::until("it sleeps again", BOUND, || state() == "S");
    address(&lab, "add", "node1");
    lab.kill("node1").expect("kill");
    assert!(!sleeper.wait().expect("it ended").success());
    wait::until("it is gone", BOUND, || state().is_empty());
    let addresses = || run(&lab, "node1", &["ip", "addr"]);
    assert!(
        addresses().contains("10.77.0.100"),
        "the kernel of a killed node lives on"
    );

    run(
        &lab,
        "node1",
        &["sh", "-c", "echo x >/run/pid; echo x >\"$HA_VARLIB/disk\""],
    );
    lab.power_off("node1").expect("off");
    assert!(!lab.exec("node1", &["true"]).expect("hb_lab runs").status.success());
    lab.power_on("node1").expect("on");
    assert!(!addresses().contains("10.77.0.100"), "a reboot forgets addresses");
    run(
        &lab,
        "node1",
        &["sh", "-c", "test ! -e /run/pid && test -e \"$HA_VARLIB/disk\""],
    );
    let _service = serve(&lab, "node1");
    assert!(reaches(&lab, "node2", "node1"));
}

#[test]
fn the_serial_line_carries_bytes_until_it_is_cut() {
    let mut options = options("serial");
    options.serial = true;
    let Some(lab) = up(&options) else { return };
    let line = |node: &str| lab.files(node).serial().display().to_string();
    let cf = std::fs::read_to_string(lab.files("node1").ha_d().join("ha.cf")).expect("ha.cf");
    assert!(cf.contains(&format!("serial {}", line("node1"))), "{cf}");
    let heard = format!("cat {} >>/var/log/heard", line("node2"));
    let _reader = lab.spawn("node2", &["sh", "-c", &heard]).expect("hb_lab runs");
    let say = |word: &str| run(&lab, "node1", &["sh", "-c", &format!("echo {word} >{}", line("node1"))]);
    lab.cut("node1", "node2").expect("cut");
    say("ethernet-is-cut");
    wait::until("the line carries", BOUND, || {
        lab.log("node2").contains("ethernet-is-cut")
    });
    lab.cut_serial().expect("cut");
    say("lost");
    // The data has reached the switch by now, and the switch reads the serial line before it answers any request.
    wait::until("the line is empty", BOUND, || lab.ask("status").is_ok());
    lab.heal().expect("heal");
    say("healed");
    wait::until("the line carries again", BOUND, || lab.log("node2").contains("healed"));
    assert!(!lab.log("node2").contains("lost"));
}

#[test]
fn a_sites_own_files_are_rehearsed() {
    let site = std::env::temp_dir().join(format!("hb-lab-site-{}", std::process::id()));
    std::fs::create_dir_all(site.join("resource.d")).expect("a directory");
    let write = |name: &str, text: &str| std::fs::write(site.join(name), text).expect("a file");
    write(
        "ha.cf",
        "bcast eth0 eth1\nping 192.168.31.251\nnode hello world\nwatchdog /dev/watchdog\n\
         stonith_host * external/ipmi world\nrespawn root /no/such/program\nauto_failback on\nlogfacility none\n",
    );
    write("haresources", "hello 192.168.8.240/19/eth0 httpd\n");
    write("authkeys", "auth 1\n1 crc\n");
    write("resource.d/httpd", "#!/bin/sh\n");
    std::fs::create_dir(site.join("keys")).expect("made");
    ha::sys::files::set_mode(&site.join("keys"), 0o700).expect("private");
    let mut options = options("site");
    options.config = Config::Site(site.clone());
    let lab = up(&options);
    std::fs::remove_dir_all(&site).expect("removed");
    let Some(lab) = lab else { return };
    // Lines that a rehearsal must not act on are omitted, and the files are valid without them.
    assert_eq!(lab.notes.len(), 4, "{:?}", lab.notes);
    let heartbeat = env!("CARGO_BIN_EXE_heartbeat");
    let checked = lab.exec("hello", &[heartbeat, "-t"]).expect("hb_lab runs");
    let complaints = String::from_utf8_lossy(&checked.stderr);
    assert!(checked.status.success(), "{complaints}");
    for word in ["watchdog", "external/ipmi", "program"] {
        assert!(!complaints.contains(word), "{complaints}");
    }
    let of_node = run(&lab, "hello", &["ip", "-o", "-4", "addr"]);
    assert!(
        of_node.contains("eth1") && of_node.contains("192.168.0.1/19"),
        "{of_node}"
    );
    assert!(run(&lab, CLIENT, &["ip", "-o", "-4", "addr"]).contains("192.168.31.251"));
    let ha_d = lab.files("world").ha_d();
    assert!(ha_d.join("resource.d/httpd").exists());
    let mode = |p: &Path| std::os::unix::fs::PermissionsExt::mode(&p.metadata().expect("there").permissions()) & 0o777;
    assert_eq!(mode(&ha_d.join("authkeys")), 0o600);
    assert_eq!(mode(&ha_d.join("keys")), 0o700);
}

#[test]
fn a_lab_whose_processes_were_killed_leaves_nothing() {
    let mut options = options("dead");
    let name = options.name.clone();
    let command = |verb: &str| {
        let output = Command::new(hb_lab())
            .args([verb, &name])
            .output()
            .expect("hb_lab runs");
        (
            output.status.success(),
            String::from_utf8_lossy(&output.stdout).into_owned(),
        )
    };
    options.owned = false;
    if up(&options).is_none() {
        return;
    }
    let lab = Lab::attach(&name).expect("it is there");
    let mut sleeper = lab.spawn("node1", &["sleep", "1000"]).expect("hb_lab runs");
    let socket = UnixStream::connect(lab.plan.directory.join("control")).expect("a socket");
    let switch = ha::sys::namespace::peer_process(std::os::fd::AsFd::as_fd(&socket)).expect("a process");
    drop(socket);
    let sleeps = ["sh", "-c", "grep -qs sleep /proc/[0-9]*/comm"];
    wait::until("it sleeps", BOUND, || {
        lab.exec("node1", &sleeps).is_ok_and(|o| o.status.success())
    });
    ha::sys::namespace::kill_process(switch);
    // The kernel kills the lab's keeper processes, and with them every process in the nodes.
    assert!(!sleeper.wait().expect("it ended").success());
    wait::until("the socket is dead", BOUND, || Lab::attach(&name).is_err());
    assert!(lab.plan.directory.exists());
    assert!(command("up").0, "the next one removes what is left");
    assert_eq!(command("down"), (true, format!("lab {name} has been removed\n")));
    assert!(!lab.plan.directory.exists());
    assert_eq!(command("down"), (true, format!("lab \"{name}\" does not exist\n")));
}

#[test]
fn an_owned_lab_ends_with_its_owner() {
    let options = options("owner");
    let Some(lab) = up(&options) else { return };
    // A second lab in a copy of the directory. It is owned by a pipe whose other end the test holds.
    let directory = lab.plan.directory.with_extension("copy");
    let copied = Command::new("cp")
        .arg("-a")
        .args([&lab.plan.directory, &directory])
        .status();
    assert!(copied.expect("cp runs").success());
    drop(lab);
    std::fs::remove_file(directory.join("control")).expect("removed");
    let mut switch = Command::new(hb_lab())
        .args(["__switch".as_ref(), directory.as_os_str(), "--owned".as_ref()])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .expect("hb_lab runs");
    drop(switch.stdin.take());
    assert!(switch.wait().expect("it ended").success());
    assert!(!directory.exists());
}

#[test]
fn the_demo_holds() {
    let Some(lab) = up(&options("demo")) else { return };
    drop(lab);
    let output = Command::new(hb_lab()).arg("demo").output().expect("hb_lab runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}");
    for step in [
        "power failure",
        "failback",
        "hb_standby",
        "clean shutdown",
        "There was no split brain",
    ] {
        assert!(text.contains(step), "{step}: {text}");
    }
    assert!(!text.contains('\x1b'), "colours only at a terminal");
}

#[test]
fn the_demo_runs_its_script_where_run_is_mounted_with_noexec() {
    let Some(lab) = up(&options("noexec")) else { return };
    let script = "mkdir /run/labs && mount -t tmpfs -o noexec tmpfs /run/labs && HB_LAB_DIR=/run/labs hb_lab demo";
    run(&lab, CLIENT, &["sh", "-c", script]);
}

#[test]
fn the_split_brain_demo_shows_two_writers_only_without_a_witness() {
    let Some(lab) = up(&options("demo-split")) else { return };
    drop(lab);
    let output = Command::new(hb_lab())
        .args(["demo", "split-brain"])
        .output()
        .expect("hb_lab runs");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{output:?}");
    assert!(
        text.contains("Split brain: node1 wrote") && text.contains("No writes overlapped"),
        "{text}"
    );
}

#[test]
fn the_page_of_a_node_is_reached_from_this_machine() {
    use std::io::{BufRead, BufReader, Write};
    let Some(lab) = up(&options("gui")) else { return };
    let mut command = Command::new(hb_lab());
    command.args(["gui", "-l", &lab.plan.name, "node2", "--", "--port", "0"]);
    let child = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("hb_lab runs");
    let mut gui = Inside { child };
    let mut lines = BufReader::new(gui.child.stdout.take().expect("a pipe"))
        .lines()
        .map_while(Result::ok);
    let link = lines.find(|line| line.contains("http://")).expect("a link");
    let host = link.split('/').nth(2).expect("a host");
    let mut stream = std::net::TcpStream::connect(host).expect("it listens here");
    write!(stream, "GET / HTTP/1.1\r\nHost: {host}\r\n\r\n").expect("it reads");
    let mut answer = String::new();
    BufReader::new(stream).read_line(&mut answer).expect("it answers");
    assert!(answer.starts_with("HTTP/1.1 200"), "{answer}");
    // Its checks must see the node's interfaces and routes.
    let network = "for p in /proc/[0-9]*; do if grep -qsx hb_gui $p/comm; then readlink $p/ns/net; fi; done | uniq";
    assert_eq!(
        run(&lab, "node2", &["sh", "-c", network]),
        run(&lab, "node2", &["readlink", "/proc/1/ns/net"])
    );
}

#[test]
fn the_lab_option_is_common_to_the_commands() {
    let Some(lab) = up(&options("common")) else { return };
    let name = lab.plan.name.as_str();
    for words in [["status", "-l", name], ["-l", name, "heal"], ["down", "-l", name]] {
        let output = Command::new(hb_lab()).args(words).output().expect("hb_lab runs");
        assert!(output.status.success(), "{output:?}");
    }
    assert!(!lab.plan.directory.exists());
}

/// On a busy machine, a command can be descheduled between connecting to the switch and sending its request.
#[test]
fn a_slow_control_client_does_not_interrupt_the_network() {
    let Some(lab) = up(&options("slow-client")) else { return };
    address(&lab, "add", "node1");
    let watcher = lab.watch(VIP).expect("a watcher");
    wait::until("node1 answers", BOUND, || watcher.owners() == ["node1"]);
    let since = Watcher::now();
    let mut slow = UnixStream::connect(lab.plan.directory.join("control")).expect("the switch listens");
    assert!(watcher.wait_for_owner("node1", since + 500_000, BOUND));
    slow.write_all(b"status\n").expect("the connection is still open");
    let reply = std::io::read_to_string(slow).expect("a reply");
    assert!(reply.contains("node node1 on"), "{reply}");
}

#[test]
fn crm_cluster_start_uses_systemctl_if_there_is_no_init_script() {
    let Some(lab) = up(&options("no-init")) else { return };
    let script =
        "mkdir -p /run/systemd/system && printf '#!/bin/sh\\necho $*' >/run/systemctl && chmod +x /run/systemctl
                  HA_INITDIR=/run/none PATH=/run:$PATH crm cluster start";
    assert_eq!(run(&lab, "node1", &["sh", "-c", script]), "start heartbeat\n");
}
