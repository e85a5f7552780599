//! The completion from `init/completions.sh`, tried by pressing Tab in an interactive bash and zsh.

use crate::root;
use std::path::Path;
use std::process::Command;

const PROGRAMS: [&str; 7] = [
    "cl_status",
    "crm",
    "crm_mon",
    "crm_resource",
    "hb_lab",
    "hb_takeover",
    "heartbeat",
];

/// What is typed before Tab, and what Tab must append.
const CASES: [(&str, &str); 14] = [
    ("heartbeat --fore", "ground"),
    ("cl_status hblinks", "tatus"),
    ("cl_status status --prom", "etheus"),
    ("cl_status nodestatus lon", "ely"),
    ("hb_lab fre", "eze"),
    ("hb_lab cut --one", "-way"),
    ("hb_takeover failb", "ack"),
    ("hb_takeover 192.0", ".2.7"),
    ("crm_mon --output-as=x", "ml"),
    ("crm_mon --xml-file hareso", "urces"),
    ("crm_resource -r we", "b"),
    ("crm_resource --move --node lon", "ely"),
    ("crm reso", "urce"),
    ("crm resource cleanup we", "b"),
];

const CIB: &str = "<cib><configuration><nodes><node id='1' uname='lonely'/></nodes>\
    <resources><primitive class='lsb' id='web' type='web'/></resources></configuration>\
    <status><node_state id='1' uname='lonely' in_ccm='true' crmd='online'/></status></cib>";

/// Runs a shell on a terminal. For each line, it types the line and Tab, and makes the shell record the result.
/// It waits for the shell to exit, because bash writes its history to the test's directory after the hangup.
const TYPIST: &str = r#"
import os, pty, signal, sys
signal.alarm(120)
pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[1], [sys.argv[1]] + sys.argv[2].split())
def enter(line):
    os.write(terminal, line.encode() + b"; echo DO''NE\n")
    seen = b""
    while b"DONE" not in seen:
        seen += os.read(terminal, 4096)
enter(sys.argv[3])
for line in sys.argv[4:]:
    enter(line + "\t\x01echo \x05 >>completed")
os.close(terminal)
os.waitpid(pid, 0)
"#;

fn try_in(shell: &str, options: &str, setup: &str) {
    if Command::new(shell).arg("--version").output().is_err() {
        return println!("SKIPPED: completion in {shell}: it is not installed");
    }
    let built = Path::new(env!("CARGO_BIN_EXE_heartbeat")).parent().unwrap();
    let dir = std::env::temp_dir().join(format!("ha-completion-{}-{shell}", std::process::id()));
    let generated = Command::new(root().join("init/completions.sh"))
        .args([built, &dir.join("bash"), &dir.join("zsh")])
        .args(PROGRAMS)
        .output()
        .unwrap();
    assert!(generated.status.success(), "{generated:?}");
    let me = ha::sys::files::host_name().unwrap();
    for (name, text) in [
        ("cib.xml", CIB.to_owned()),
        ("ha.cf", format!("bcast lo\nauto_failback on\nnode {me} peer\n")),
        ("haresources", format!("{me} IPaddr::192.0.2.7/24/eth0 web\n")),
    ] {
        std::fs::write(dir.join(name), text).unwrap();
    }
    let typed = Command::new("python3")
        .args(["-c", TYPIST, shell, options, setup])
        .args(CASES.map(|(line, _)| line))
        .current_dir(&dir)
        .env("PATH", format!("{}:/usr/bin:/bin", built.display()))
        .envs(["HOME", "HA_DIR", "HA_RUN", "HA_VARLIB"].map(|name| (name, &dir)))
        .envs([("CIB_file", "cib.xml"), ("TERM", "vt100")])
        .output()
        .unwrap();
    let completed = std::fs::read_to_string(dir.join("completed")).unwrap_or_default();
    std::fs::remove_dir_all(&dir).unwrap();
    let expected = CASES.map(|(line, rest)| format!("{line}{rest}"));
    assert_eq!(completed.lines().collect::<Vec<_>>(), expected, "{typed:?}");
}

#[test]
fn bash_completes_options_commands_and_names() {
    try_in("bash", "--norc -i", ". bash/crm");
}

#[test]
fn zsh_completes_options_commands_and_names() {
    let setup = "bindkey -e; fpath=($PWD/zsh $fpath); autoload compinit; compinit -u -D";
    try_in("zsh", "-f -i", setup);
}
