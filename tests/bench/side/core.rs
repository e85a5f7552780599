//! Runs the daemon's core process under valgrind. valgrind cannot follow a program that executes itself through
//! /proc/self/exe, so this benchmark replaces the master on the node. It passes the core its descriptors, opens its
//! media, and reports script results without running the scripts.

use ha::base::paths;
use ha::base::record::Record;
use ha::heartbeat::groups::Task;
use ha::heartbeat::groups::lease::Found;
use ha::heartbeat::process::link::{ToCore, ToMaster};
use ha::heartbeat::process::role::ROLE;
use ha::heartbeat::supervisor::{Checkpoint, Circumstances, Configuration};
use ha::heartbeat::{check, media};
use ha::ipc::{CommandFifo, Server};
use ha::scripts::job::{Exit, Outcome};
use ha::sys;
use ha::sys::mark::Mark;
use ha::sys::pair::{End, Got, pair};
use ha::sys::poll::{Want, wait};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The internal argument that makes this program act as the master.
pub const COUNTED: &str = "__core";
/// Sets up the core's descriptors: socket, FIFO, register, log, mark, both FIFOs at their old location, the socket
/// again for the leases, and the quorum lease.
const HAND_DOWN: &str = r#"exec 3<&0 4<>"$1" 5<>"$2" 6>>"$3" 7>&1 8<>"$1" 9<>"$2" 10<&0 11<>/run/heartbeat.quorum 0</dev/null 1>/dev/null; shift 3; exec "$@""#;

/// Runs `command`, which ends in heartbeatd, as a core process for `seconds` after its first heartbeat.
pub fn run(command: &[String], seconds: u64) -> io::Result<()> {
    let me = check::node_name().map_err(|e| io::Error::other(e.to_string()))?;
    let loaded = check::load(&me);
    let cf = loaded
        .cf
        .ok_or_else(|| io::Error::other(check::report(&loaded.complaints)))?;
    for dir in [paths::state(), paths::run()] {
        fs::create_dir_all(dir)?;
    }
    let (fifo, register) = (paths::fifos().join("fifo"), paths::fifos().join("register"));
    let _kept = (CommandFifo::create(&paths::fifo())?, Server::create(&paths::state())?);
    let (ours, theirs) = pair()?;
    let mut core = Command::new("bash")
        .args(["-c", HAND_DOWN, "sh"])
        .args([&*fifo, &*register, Path::new("/var/log/core-log")])
        .args(command)
        .env(ROLE, "core")
        .stdin(theirs)
        .stdout(Stdio::from(Mark::new()?.fd().try_clone_to_owned()?))
        .spawn()?;
    let mut link = End::new(ours);
    let configuration = Configuration {
        texts: loaded.texts,
        ..Configuration::default()
    };
    let begin = ToCore::Begin {
        checkpoint: Box::new(Checkpoint {
            generation: Some(ha::ids::Generation(sys::wall().0)),
            ..Checkpoint::new(me.clone(), [7; 16], configuration, 0..0)
        }),
        circumstances: Circumstances {
            is_replacement: false,
            seed: 1,
            has_lease_filter: false,
            is_marked: false,
            agreement: String::new(),
        },
    };
    link.send(begin.encode(), None);
    let mut stop_at = ha::base::time::Instant::NEVER;
    loop {
        wait(
            &[Want {
                fd: link.fd(),
                write: link.wants_write(),
            }],
            stop_at,
        )?;
        link.flush();
        if sys::now() >= stop_at {
            stop_at = ha::base::time::Instant::NEVER;
            link.send(ToCore::Stop.encode(), None);
        }
        let said = match link.receive()? {
            Got::Message { bytes, .. } => ToMaster::decode(&bytes),
            Got::Nothing => continue,
            Got::Closed => break,
        };
        let (answer, fd) = match said {
            Some(ToMaster::Ready { .. }) => {
                stop_at = sys::now() + Duration::from_secs(seconds);
                continue;
            }
            Some(ToMaster::Open { medium }) => {
                let spec = &cf.media[medium.0];
                let media::Opened { fd, to } = media::open(spec)?;
                let what = spec.whole();
                (ToCore::Opened { medium, what, to }, Some(fd))
            }
            Some(ToMaster::Do {
                task: Task::Run { job, .. },
            }) => {
                let outcome = Outcome {
                    exit: Exit::Code(0),
                    output: "stopped".to_owned(),
                    took: Duration::ZERO,
                };
                (ToCore::Ended { job, outcome }, None)
            }
            Some(ToMaster::Do {
                task: Task::Renew { number, addresses, .. },
            }) => {
                let found = addresses.into_iter().map(|a| (a, Found::Renewed)).collect();
                (ToCore::Renewed { number, found }, None)
            }
            Some(ToMaster::Do { task: Task::Ping }) => (ToCore::Pong, None),
            Some(ToMaster::Released) => (ToCore::End, None),
            Some(_) | None => continue,
        };
        link.send(answer.encode(), fd);
    }
    let how = core.wait()?;
    match how.success() {
        true => Ok(()),
        false => {
            let log = File::open("/var/log/core-log").and_then(io::read_to_string);
            Err(io::Error::other(format!(
                "the core: {how}\n{}",
                log.unwrap_or_default()
            )))
        }
    }
}
