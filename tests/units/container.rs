//! A container with this machine's systemd and services, and a cluster of one node in it.

use crate::wait;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

const PATIENCE: Duration = Duration::from_secs(90);
const PATH: &str = "/usr/local/bin:/usr/lib/heartbeat:/usr/sbin:/usr/bin:/sbin:/bin";
const NEEDS: [&str; 3] = [
    "/usr/bin/systemd-nspawn",
    "/usr/sbin/nginx",
    "/usr/bin/pg_createcluster",
];

/// The programs that cargo has built for this test.
pub fn own_programs() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_heartbeat")).parent().unwrap()
}

pub struct Container {
    boot: Child,
    directory: PathBuf,
    /// The PID of its systemd, as this machine sees it.
    pub init: String,
}

impl Container {
    pub fn boot() -> Option<Self> {
        Self::boot_with(own_programs())
    }

    pub fn boot_with(programs: &Path) -> Option<Self> {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let missing = NEEDS.into_iter().find(|program| !Path::new(program).exists());
        if let Some(what) = missing.or((!nix::unistd::geteuid().is_root()).then_some("root")) {
            println!("SKIPPED: the tests with systemd need {what}");
            return None;
        }
        let name = format!(
            "ha-units-{}-{}",
            std::process::id(),
            COUNT.fetch_add(1, Ordering::Relaxed)
        );
        let directory = std::env::temp_dir().join(name);
        std::fs::create_dir_all(directory.join("mounts")).unwrap();
        let console = std::fs::File::create(directory.join("console")).unwrap();
        let boot = Command::new("unshare")
            .args([
                "--mount",
                "--net",
                concat!(env!("CARGO_MANIFEST_DIR"), "/tests/units/boot"),
            ])
            .arg(directory.join("mounts"))
            .args([programs, Path::new(env!("CARGO_MANIFEST_DIR"))])
            .stdin(Stdio::null())
            .stdout(console.try_clone().unwrap())
            .stderr(console)
            .spawn()
            .unwrap();
        let init = String::new();
        let mut container = Self { boot, directory, init };
        container.await_boot();
        Some(container)
    }

    fn await_boot(&mut self) {
        let found = wait::poll(PATIENCE, wait::LONGEST_PAUSE, || {
            find_systemd(&self.boot.id().to_string()).filter(|pid| *pid != self.init)
        });
        self.init = found.unwrap_or_else(|| wait::timed_out("systemd starts", PATIENCE, &self.console()));
        self.until("systemctl is-active multi-user.target");
    }

    pub fn reboot(&mut self) {
        self.try_run("touch /boot-again; systemctl --no-block poweroff");
        self.await_boot();
    }

    pub fn console(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.directory.join("console")).unwrap()).into_owned()
    }

    /// The exit status and output of a shell script.
    pub fn try_run(&self, script: &str) -> (i32, String) {
        let mut command = Command::new("nsenter");
        command.args([
            "--target",
            &self.init,
            "--all",
            "/usr/bin/timeout",
            "240",
            "/bin/sh",
            "-ec",
        ]);
        command
            .arg(format!("exec 2>&1\n{script}"))
            .env_clear()
            .env("PATH", PATH);
        let ran = command.stdin(Stdio::null()).output().unwrap();
        let text = String::from_utf8_lossy(&[ran.stdout, ran.stderr].concat()).into_owned();
        (ran.status.code().unwrap_or(-1), text.trim().to_owned())
    }

    #[track_caller]
    pub fn run(&self, script: &str) -> String {
        let (code, text) = self.try_run(script);
        assert_eq!(code, 0, "{script}: {text}\n{}", self.logs());
        text
    }

    #[track_caller]
    pub fn until(&self, script: &str) {
        if !wait::holds_within(PATIENCE, || self.try_run(script).0 == 0) {
            wait::timed_out(script, PATIENCE, &self.logs());
        }
    }

    pub fn logs(&self) -> String {
        self.try_run("journalctl -n 60 -o cat; cl_status status || :; tail -n 60 /var/log/ha-log")
            .1
    }

    pub fn write(&self, path: &str, text: &str) {
        let path = PathBuf::from(format!("/proc/{}/root{path}", self.init));
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(&path, text).unwrap();
    }

    /// Installs units or drop-ins. Their lines are separated by " | ".
    pub fn install(&self, units: &[(&str, &str)]) {
        for (name, text) in units {
            self.write(
                &format!("/etc/systemd/system/{name}"),
                &(text.replace(" | ", "\n") + "\n"),
            );
        }
        self.run("systemctl daemon-reload");
    }

    /// The PIDs of the live processes whose command line matches.
    pub fn pids(&self, pattern: &str) -> String {
        self.try_run(&format!("pgrep -r D,R,S,T -f '^{pattern}'")).1
    }

    pub fn power_off(&mut self) {
        if let Ok(None) = self.boot.try_wait()
            && let Ok(pid) = self.init.parse()
        {
            let _ = nix::sys::signal::kill(nix::unistd::Pid::from_raw(pid), nix::sys::signal::SIGKILL);
            let _ = self.boot.wait();
        }
    }

    /// Shuts the container down cleanly.
    pub fn halt(&mut self) {
        self.try_run("systemctl --no-block poweroff");
        if !wait::holds_within(PATIENCE, || self.boot.try_wait().unwrap().is_some()) {
            wait::timed_out("the container halts", PATIENCE, &self.logs());
        }
    }
}

impl Drop for Container {
    fn drop(&mut self) {
        self.power_off();
        let _ = std::fs::remove_file(self.directory.join("console"));
        let _ = std::fs::remove_dir(self.directory.join("mounts"));
        let _ = std::fs::remove_dir(&self.directory);
    }
}

fn find_systemd(pid: &str) -> Option<String> {
    if std::fs::read_to_string(format!("/proc/{pid}/comm")).ok()? == "systemd\n" {
        return Some(pid.to_owned());
    }
    let children = Command::new("pgrep").args(["-P", pid]).output().unwrap().stdout;
    String::from_utf8_lossy(&children).lines().find_map(find_systemd)
}
