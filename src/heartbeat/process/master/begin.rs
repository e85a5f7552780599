//! Master startup, either from the configuration files or from the checkpoint of the previous master.

use super::children::Children;
use super::clients::ClientProcesses;
use super::edit_watch::EditWatch;
use super::file_watch::FileWatch;
use super::inspector::Inspector;
use super::orders::Orders;
use super::quorum::QuorumFiles;
use super::resets;
use super::run_files::RunFiles;
use super::{Master, PAUSE};
use crate::check::{self, Texts};
use crate::groups::inheritance::{HeldGroup, Inheritance};
use crate::messaging::Table;
use crate::process::file_faults::FileFaults;
use crate::process::lease::Leases;
use crate::process::lease_thread::LeaseThread;
use crate::process::node_files::{self, NodeFiles};
use crate::process::role::{FOREGROUND, OUTPUTS, READY, RESUME, ROLE};
use crate::process::state_writer::StateWriter;
use crate::process::status_file::StatusFile;
use crate::process::watchdog::Watchdog;
use crate::process::{access, held_file, logger, respawn_file, state};
use crate::supervisor::clients::Clients;
use crate::supervisor::{Checkpoint, Configuration, Supervisor};
use ha_address::own_routes::put_back_lost;
use ha_base::ids::{Generation, NodeName};
use ha_base::paths;
use ha_base::problem::Condition;
use ha_base::record::Record;
use ha_base::time::Duration;
use ha_conf::access::OWN_USER;
use ha_conf::hostcache::{self, uuid_of_name};
use ha_conf::{Autojoin, Complaint, HaCf, haresources};
use ha_ipc::server::Server;
use ha_ipc::{CommandFifo, pid_file, place};
use ha_scripts::environment;
use ha_scripts::fence::Fences;
use ha_scripts::rc::{self, RcScripts};
use ha_sys::disk;
use ha_sys::mark::Mark;
use ha_sys::pair::End;
use ha_sys::signals::Signals;
use ha_sys::slate::Slate;
use ha_sys::{files, process};
use std::fs;
use std::io;
use std::os::fd::OwnedFd;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::sync::Arc;

/// A dead master's lock is released well within this time.
const LOCK_WITHIN: Duration = Duration::from_secs(5);

/// The descriptors that this process was started with. A fresh start has none of those that the heir process keeps.
#[derive(Default)]
pub(super) struct Beginning {
    /// The `heartbeat` command waits on this link, unless the master runs in the foreground.
    pub ready: Option<End>,
    is_in_foreground: bool,
    slate: Option<Slate>,
    last_heartbeat: Option<Mark>,
    watchdog: Option<OwnedFd>,
    /// The outputs of scripts and of the services that they started, each with its title.
    outputs: Vec<(String, OwnedFd)>,
}

impl Beginning {
    pub(super) fn read() -> io::Result<Self> {
        let is_set = |name| std::env::var_os(name).is_some();
        let (is_awaited, is_in_foreground) = (is_set(READY), is_set(FOREGROUND));
        let kept: usize = std::env::var(RESUME).map_or(0, |count| count.parse().unwrap_or(0));
        let titles = std::env::var(OUTPUTS).unwrap_or_default();
        for name in [ROLE, RESUME, OUTPUTS, READY, FOREGROUND] {
            process::unset_env(name);
        }
        if kept == 0 {
            return Ok(Self {
                ready: process::inherited(is_awaited.into())?.pop().map(End::new),
                is_in_foreground,
                ..Self::default()
            });
        }
        let mut fds = process::inherited(kept + titles.lines().count())?;
        let outputs = titles.lines().map(str::to_owned).zip(fds.split_off(kept)).collect();
        let mut fds = fds.into_iter();
        Ok(Self {
            slate: fds.next().map(Slate::of),
            last_heartbeat: fds.next().map(Mark::of),
            watchdog: fds.next(),
            outputs,
            ..Self::default()
        })
    }

    /// Does everything that precedes starting the other processes.
    pub(super) fn begin(self) -> io::Result<Master> {
        let inherited = self.slate.as_ref().map(read_checkpoint).transpose()?;
        let resumed = inherited.is_some();
        let (me, mut cf, texts, complaints) = match &inherited {
            Some(checkpoint) => loaded_files(checkpoint)?,
            None => read_files()?,
        };
        let lock = take_lock(resumed)?;
        let signals = Signals::catch()?;
        let file_faults = Arc::<FileFaults>::default();
        let (log_pipe, log_places) = logger::start_writer(&cf, Arc::clone(&file_faults))?;
        logger::init(&me, log_pipe.try_clone()?, cf.debug, self.is_in_foreground);
        logger::start_readers(inherited.iter().flat_map(|c| c.problems.clone()).collect());
        for complaint in &complaints {
            log::warn!(target: &complaint.target(), "{complaint}");
        }
        take_place(resumed, &cf)?;
        let checkpoint = match inherited {
            Some(checkpoint) => {
                let held = ha_base::text::count(checkpoint.groups.held.len(), "held group");
                let stop = checkpoint.stopping.map_or("", |_| " and continuing the shutdown");
                log::error!("the master process died; the heir process is taking over with {held}{stop}");
                checkpoint
            }
            None => {
                // A killed heartbeat leaves these files behind, and its node may have been fenced since.
                for path in paths::crm_memory() {
                    let _ = fs::remove_file(path);
                }
                first_checkpoint(me.clone(), &cf, texts)?
            }
        };
        let priority = cf.realtime.then_some(cf.rtprio);
        let leases = LeaseThread::start(Leases::new(&mut cf, resumed)?, priority)?;
        let env = environment::script_env(&cf, &me);
        let state_writer = Arc::new(StateWriter::start(Arc::clone(&file_faults), priority)?);
        resets::reserve_room(&state_writer);
        let master = Master {
            signals,
            _lock: lock,
            slate: self.slate.map_or_else(|| Slate::new("heartbeat checkpoint"), Ok)?,
            children: Children::default(),
            clients: ClientProcesses::default(),
            orders: Orders::new(environment::resource_env(&cf, &me), self.outputs)?,
            leases,
            fences: Fences::new(env.clone()),
            rc: RcScripts::new(checkpoint.configuration.rc_scripts.clone(), env, cf.resource_timeout),
            watchdog: (self.watchdog)
                .map(|device| Watchdog::keep(device, cf.watchdog.as_deref()))
                .ok_or_else(|| "it has not been opened".to_owned()),
            quorum: QuorumFiles::open(&me, &cf, Arc::clone(&state_writer), Arc::clone(&file_faults))?,
            last_heartbeat: self.last_heartbeat.map_or_else(Mark::new, Ok)?,
            fifos: [
                CommandFifo::create(&paths::fifo())?,
                Server::create(&paths::state())?,
                place::old_end(&paths::fifo())?,
                place::old_end(&paths::register())?,
            ],
            log_pipe,
            log_places,
            run_files: RunFiles::new(Arc::clone(&state_writer)),
            node_files: NodeFiles::start(Arc::clone(&file_faults))?,
            status_file: StatusFile::start(Arc::clone(&file_faults))
                .inspect_err(|e| log::warn!("cannot start a thread to write the status file: {e}"))
                .ok(),
            state_writer,
            file_faults,
            sent_faults: Vec::new(),
            disks_at: ha_sys::now(),
            edits: EditWatch::new(),
            service_files: FileWatch::new(),
            inspector: Inspector::new(),
            ready: None,
            done: false,
            supervisor: Supervisor::new(ha_sys::now(), checkpoint),
            cf,
        };
        master.reset_unless_leased();
        Ok(master)
    }
}

type Files = (NodeName, HaCf, Texts, Vec<Complaint>);

fn read_files() -> io::Result<Files> {
    let me = check::node_name().map_err(|e| io::Error::other(e.to_string()))?;
    let loaded = check::load(&me);
    let is_usable = loaded.is_usable();
    match loaded.cf.filter(|_| is_usable) {
        Some(cf) => Ok((me, cf, loaded.texts, loaded.complaints)),
        None => Err(io::Error::other(format!(
            "configuration errors:\n{}",
            check::report(&loaded.complaints)
        ))),
    }
}

fn read_checkpoint(slate: &Slate) -> io::Result<Checkpoint> {
    Checkpoint::decode(&slate.read()?).ok_or_else(|| io::Error::other("the checkpoint is invalid"))
}

fn loaded_files(checkpoint: &Checkpoint) -> io::Result<Files> {
    let (me, texts) = (checkpoint.me.clone(), checkpoint.configuration.texts.clone());
    texts.learn_secrets();
    let cf = texts.parse_ha_cf(&me);
    let mut cf = cf.ok_or_else(|| io::Error::other("the checkpoint is invalid"))?;
    cf.set_interfaces(&checkpoint.configuration.interfaces);
    Ok((me, cf, texts, Vec::new()))
}

/// Adds what else a start or a reload reads from /etc.
pub(super) fn configuration(cf: &HaCf, texts: Texts) -> Configuration {
    Configuration {
        texts,
        accounts: access::accounts(&cf.apiauth).to_string(),
        rc_scripts: rc::installed(),
        has_only_addresses: cf.has_only_addresses,
        own_scripts: cf.own_scripts.clone(),
        interfaces: cf.routed().map(|(name, _)| name.to_owned()).collect(),
    }
}

/// Collects the state of a fresh start from disk. It includes the groups and clients of a daemon that was killed, whose
/// lists only a clean shutdown or a reboot removes.
fn first_checkpoint(me: NodeName, cf: &HaCf, texts: Texts) -> io::Result<Checkpoint> {
    log::info!(
        "Configuration validated. Starting heartbeat {}",
        env!("CARGO_PKG_VERSION")
    );
    let reserved = state::next_generations(Generation(0)).map_err(|e| {
        let why = format!("{} cannot be written: {e}", paths::generation().display());
        io::Error::new(e.kind(), why)
    })?;
    let nodes = node_files::read();
    let uuid = uuid(&me, cf, &nodes)?;
    Ok(Checkpoint {
        groups: Inheritance {
            held: leftovers(cf, &texts),
            reset_for: resets::culprits(),
            drbd_leads: super::drbd::read_leads(),
            marks: super::marks_file::read(),
            pauses: super::marks_file::read_pauses(),
            ..Inheritance::default()
        },
        nodes,
        clients: Clients::new(ha_sys::now(), &cf.clients, respawn_file::read()),
        last_reset: resets::take_reason(),
        ..Checkpoint::new(me, uuid, configuration(cf, texts), reserved)
    })
}

/// The groups that a killed daemon held. The crm has no means of stopping them.
fn leftovers(cf: &HaCf, texts: &Texts) -> Vec<HeldGroup> {
    let listed = held_file::read();
    if listed.is_empty() {
        return listed;
    }
    let loaded = check::edits::loaded_haresources();
    let current = haresources::parse(Path::new("haresources"), &texts.haresources, &[]).value;
    let complete = |group: HeldGroup| {
        let key = group.resources[0].clone();
        let group = held_file::complete(group, loaded.as_ref(), current.as_ref()).filter(|_| !cf.crm);
        if group.is_none() {
            log::warn!(target: &Condition::ForgottenGroup.raise(&key.to_string()), "group {key} was running here, but is no longer in haresources; stop it manually");
        }
        group
    };
    listed.into_iter().filter_map(complete).collect()
}

fn uuid(me: &NodeName, cf: &HaCf, remembered: &Table) -> io::Result<[u8; 16]> {
    if cf.uuid_from_name {
        return Ok(uuid_of_name(me));
    }
    let known = hostcache::parse(&paths::hostcache(), &remembered.nodes)
        .value
        .unwrap_or_default();
    let joins = cf.autojoin != Autojoin::None;
    state::uuid(me, &known, |name| joins || cf.normal_nodes().any(|n| n == name))
}

/// Sets up the directories, the priority and the pid file.
fn take_place(resumed: bool, cf: &HaCf) -> io::Result<()> {
    needed_unless(resumed, make_directories())?;
    if cf.crm {
        needed_unless(resumed, make_crm_directories())?;
    }
    if cf.realtime {
        if let Err(e) = process::realtime(cf.rtprio) {
            log::warn!("master: cannot set real-time priority ({e})");
        }
        if let Err(e) = process::lock_memory() {
            log::warn!("master: cannot lock memory ({e})");
        }
    }
    if !resumed {
        // The start fails here if the list cannot be kept.
        held_file::write(&held_file::print(&held_file::read()))?;
        put_back_lost(cf.deadtime);
    }
    needed_unless(resumed, pid_file::write())
}

/// Retries briefly. The kernel may close the socket by which the heir detects its master's death just before it
/// releases the lock, and a start right after `kill -9` can be equally fast.
fn take_lock(resumed: bool) -> io::Result<fs::File> {
    let until = ha_sys::now() + if resumed { LOCK_WITHIN } else { PAUSE };
    loop {
        match state::lock() {
            Err(_) if ha_sys::now() < until => std::thread::sleep(Duration::from_millis(2)),
            other => return other,
        }
    }
}

/// A disk failure aborts a fresh start. An heir continues anyway, because resources are running.
fn needed_unless(resumed: bool, result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(e) if resumed => {
            log::error!("{e}; continuing without it");
            Ok(())
        }
        other => other,
    }
}

/// Creates the state directories and the scripts' temporary directories. The latter are emptied at every start.
fn make_directories() -> io::Result<()> {
    let named = |path: &Path, e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", path.display()));
    let make = |dir: &Path| {
        let made = fs::create_dir_all(dir).and_then(|()| open_to_own_user(dir));
        made.map_err(|e| named(dir, e))
    };
    make(&paths::run())?;
    if let Err(e) = make(&paths::state()) {
        log::error!("CRIT: {e}; starting anyway, but state cannot be saved there");
    }
    for file in [
        paths::generation(),
        paths::uuid(),
        paths::hostcache(),
        paths::delhostcache(),
        paths::peers(),
    ] {
        files::sweep(&file);
    }
    let tmp = environment::rsctmp();
    let _ = fs::remove_dir_all(&tmp);
    fs::create_dir_all(&tmp).map_err(|e| named(&tmp, e))?;
    // Agents keep pids there and kill those processes, so only root may write, as in heartbeat 3.0.6.
    files::set_mode(&tmp, 0o1755).map_err(|e| named(&tmp, e))?;
    // For dopd, which may not be running here and lacks the privileges to create it.
    if let Err(e) = ha_ipc::outdater_socket::make_directory() {
        log::warn!("{}: {e}; dopd cannot accept requests", paths::outdater().display());
    }
    Ok(())
}

/// The core and the crm have dropped root privileges by the time they open their files. A directory that was restored
/// with a strict umask or without its mode would deny them access.
fn open_to_own_user(dir: &Path) -> io::Result<()> {
    const SEARCH: u32 = 0o011;
    let about = fs::metadata(dir)?;
    let mode = about.permissions().mode() & 0o7777;
    let own = process::user_and_group(OWN_USER, "haclient");
    let by_group = mode & 0o010 != 0 && own.is_some_and(|(_, gid)| about.gid() == gid);
    if mode & SEARCH != SEARCH && !by_group && process::is_root() {
        log::warn!(
            "{}: mode {mode:o} denied access to {OWN_USER}; changed to 755",
            dir.display()
        );
        files::set_mode(dir, 0o755)?;
    }
    Ok(())
}

/// Creates the directories that the crm writes to, because crmd lacks the privileges.
fn make_crm_directories() -> io::Result<()> {
    let named = |path: &Path, e: io::Error| io::Error::new(e.kind(), format!("{}: {e}", path.display()));
    // An unprivileged lab has no other user.
    let owner = process::user_and_group(OWN_USER, "haclient").filter(|_| process::is_root());
    for dir in [paths::crm(), paths::pengine(), paths::fifos().join("crm")] {
        fs::create_dir_all(&dir).map_err(|e| named(&dir, e))?;
        let (uid, gid) = owner.unzip();
        if let Err(e) = disk::hand_over(&dir, uid, gid, 0o750) {
            log::warn!(
                "{}: cannot change the owner to {OWN_USER}: {e}; the crm may not be able to write to it",
                dir.display()
            );
        }
    }
    if let Some((uid, gid)) = owner {
        take_over_cib(&paths::crm(), uid, gid);
    }
    Ok(())
}

/// Returns the CIB files to crmd's user, in case a restore or a `cp` by root has changed their owner.
fn take_over_cib(dir: &Path, uid: u32, gid: u32) {
    let is_number = |text: &[u8]| text.iter().all(u8::is_ascii_digit);
    let is_digest = |text: &[u8]| text.len() >= 32 && text[..32].iter().all(u8::is_ascii_hexdigit);
    let is_xml = |text: &[u8]| [&b"<?xml"[..], b"<cib", b"<agreed"].iter().any(|b| text.starts_with(b));
    for entry in fs::read_dir(dir).into_iter().flatten().flatten() {
        let name = entry.file_name().to_string_lossy().into_owned();
        if !name.starts_with("cib") {
            continue;
        }
        let fits = |text: &[u8]| match name.rsplit_once('.').map_or("", |(_, end)| end) {
            "last" => is_number(text),
            "sig" => is_digest(text),
            _ => is_xml(text),
        };
        let path = entry.path();
        if disk::give(&path, uid, gid, fits).is_ok_and(|given| given) {
            log::warn!(
                "{} was owned by another user; changed the owner to {OWN_USER}",
                path.display()
            );
        }
    }
}
