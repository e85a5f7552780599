//! Reads and replaces this node's configuration files and scripts.

use super::{holds_within, run};
use crate::files::{Access, File, Files, NAMES, OPTIONAL, is_script};
use crate::protocol::State;
use ha_base::paths;
use ha_base::status::{GroupState, Status};
use ha_base::time::Duration;
use ha_heartbeat::check::{self, edits, site_scripts};
use ha_heartbeat::tools::host_status;
use ha_ipc::client::Client;
use ha_ipc::pid_file;
use ha_sys::files;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, chown};
use std::path::{Path, PathBuf};

const LARGEST: u64 = 256 * 1024;
const DAEMON_WITHIN: Duration = Duration::from_secs(10);
/// The directory for the last version of each file that was replaced.
pub const PREVIOUS: &str = "previous";
const STOPS_WITHIN: Duration = Duration::from_secs(240);

pub fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |e| format!("{}: {e}", path.display())
}

pub fn validate<'a>(mut names: impl Iterator<Item = &'a str>) -> Result<(), String> {
    match names.find(|name| is_script(name) && !site_scripts::is_valid_name(name)) {
        Some(name) => Err(format!("{name}: not a file of the site")),
        None => Ok(()),
    }
}

/// Reads the files in [`NAMES`], and these.
fn read<'a>(others: impl Iterator<Item = &'a str>) -> Result<Files, String> {
    let mut all = Files::default();
    for name in others.chain(NAMES) {
        let largest = if is_script(name) {
            site_scripts::MAX_SIZE
        } else {
            LARGEST
        };
        let path = paths::config().join(name);
        let about = match fs::metadata(&path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound && !path.is_symlink() => continue,
            other => other.map_err(at(&path))?,
        };
        if !about.is_file() || about.len() > largest {
            return Err(format!(
                "{}: not a regular file of at most {largest} bytes",
                path.display()
            ));
        }
        all.set(
            name,
            Some(File {
                bytes: fs::read(&path).map_err(at(&path))?,
                mode: about.mode(),
                access: access(name, &about),
            }),
        );
    }
    Ok(all)
}

/// The haresources on disk. It is empty if the file is missing or invalid.
pub fn groups() -> ha_conf::Haresources {
    let files = read([].into_iter()).unwrap_or_default();
    files.groups().unwrap_or_default()
}

fn access(name: &str, about: &fs::Metadata) -> Access {
    let directories = Path::new(name)
        .ancestors()
        .skip(1)
        .filter_map(|path| fs::metadata(paths::config().join(path)).ok());
    Access {
        user: files::user_name(about.uid()).unwrap_or_default(),
        group: files::group_name(about.gid()).unwrap_or_default(),
        directories: directories
            .fold(0o755, |mode, directory| mode & directory.mode())
            .into(),
    }
}

/// These files, with what the running daemon has loaded in their place.
fn in_effect(on_disk: &Files) -> Option<Files> {
    let (mut all, loaded) = (on_disk.clone(), edits::loaded_texts()?);
    for (name, text) in loaded.by_name() {
        let is_same = match name {
            // Without a witness, the daemon does not read it.
            "witness.key" => text.is_empty() || *text == check::quorum::bare_key(&on_disk.text(name)),
            _ => *text == on_disk.text(name),
        };
        if !is_same {
            all.set_text(name, text);
        }
    }
    Some(all)
}

fn status() -> Result<Status, String> {
    let answer = Client::connect(DAEMON_WITHIN).and_then(|mut client| host_status::ask(&mut client));
    answer.map_err(|e| e.to_string())
}

pub fn state() -> Result<State, String> {
    let scripts = site_scripts::find();
    let on_disk = read(scripts.own.iter().map(String::as_str).chain(OPTIONAL))?;
    let mut state = State {
        name: check::node_name().map_err(|e| e.to_string())?.to_string(),
        in_effect: on_disk.clone(),
        checks: check::monitors::revision(),
        on_disk,
        kept: [scripts.foreign, scripts.too_large.clone()].concat(),
        too_large: scripts.too_large,
        ..State::default()
    };
    if pid_file::running().is_some() {
        state.status = Some(status()?);
        state.in_effect =
            in_effect(&state.on_disk).ok_or("cannot read the files that heartbeat has loaded; restart it")?;
    }
    Ok(state)
}

pub fn apply(new: &Files) -> Result<(), String> {
    validate(new.names())?;
    back_up(new)?;
    install(new)?;
    reload(new, &["-R"])
}

/// Files that had been edited but not reloaded are in that state again afterwards.
pub fn restore(earlier: &State) -> Result<(), String> {
    validate(earlier.on_disk.names().chain(earlier.added.iter().map(String::as_str)))?;
    let mut old = Files::default();
    for name in NAMES {
        old.set(name, earlier.in_effect.get(name).cloned());
    }
    let current = read([].into_iter())?;
    let must_reload = !is_loaded(&old);
    let may_be_withdrawn = |name| current.get(name) != old.get(name);
    if (must_reload && earlier.on_disk != earlier.in_effect)
        || ["haresources", "monitors"].into_iter().any(may_be_withdrawn)
    {
        back_up(&old).map_err(|why| format!("cannot save the edited files: {why}"))?;
    }
    let mut reloaded = Ok(());
    if must_reload {
        if edits::statements(&old.text("haresources")).next().is_none() {
            old.set_text("haresources", "# no groups\n");
        }
        reloaded = install(&old).and_then(|()| reload(&old, &["-R", "--force"]));
    }
    // A resource that is being removed again needs its script to stop.
    if must_reload && !earlier.added.is_empty() && !holds_within(STOPS_WITHIN, &has_no_stops) {
        reloaded = reloaded.and(Err("a resource has not stopped; see cl_status status".to_owned()));
    }
    install(&earlier.on_disk).and(reloaded)?;
    for path in earlier.added.iter().map(|name| paths::config().join(name)) {
        if path.exists() {
            fs::remove_file(&path).map_err(at(&path))?;
        }
    }
    // The daemon then examines the old scripts again.
    if earlier.on_disk == earlier.in_effect && earlier.on_disk.names().any(is_script) {
        let _ = reload(&earlier.on_disk, &["-R"]);
    }
    Ok(())
}

fn has_no_stops() -> bool {
    let is_busy = |state| matches!(state, GroupState::Starting | GroupState::Stopping | GroupState::Blocked);
    status().is_ok_and(|status| !status.groups.iter().any(|group| group.changing || is_busy(group.here)))
}

fn is_loaded(all: &Files) -> bool {
    pid_file::running().is_none() || in_effect(all).as_ref() == Some(all)
}

/// Whether all files but haresources are loaded, and that is waiting for another node to get it.
fn awaits_other_node(all: &Files) -> bool {
    let is_awaited = |status: Status| {
        status
            .nodes
            .iter()
            .any(|node| node.lacks_edit && node.name != status.node)
    };
    in_effect(all).is_some_and(|loaded| loaded.differing(all) == ["haresources"]) && status().is_ok_and(is_awaited)
}

fn reload(all: &Files, options: &[&str]) -> Result<(), String> {
    if pid_file::running().is_some() {
        run(paths::command("heartbeat"), options)?;
    }
    match holds_within(DAEMON_WITHIN, &|| is_loaded(all) || awaits_other_node(all)) {
        true => Ok(()),
        false => Err("heartbeat has not loaded the files; see its log".to_owned()),
    }
}

fn back_up(new: &Files) -> Result<(), String> {
    let old = read(new.names())?;
    for name in old.differing(new) {
        let Some(file) = old.get(&name) else { continue };
        let path = paths::config().join(PREVIOUS).join(name);
        let made = DirBuilder::new()
            .mode(0o700)
            .recursive(true)
            .create(path.with_file_name(""));
        made.and_then(|()| files::put(&path, &file.bytes, file.mode, true))
            .map_err(at(&path))?;
    }
    Ok(())
}

/// The file behind a symbolic link, and a temporary name next to it.
fn places(name: &str) -> (PathBuf, PathBuf) {
    let path = paths::config().join(name);
    let target = path.canonicalize().unwrap_or(path);
    let temporary = target.with_file_name(format!(".{}.new", name.replace('/', "-")));
    (target, temporary)
}

fn write_temporary(name: &str, file: &File) -> io::Result<()> {
    let (target, temporary) = places(name);
    let mut user = None;
    let mut group = None;
    if let Ok(old) = fs::metadata(&target) {
        user = is_script(name).then(|| old.uid());
        group = Some(old.gid());
    } else if is_script(name) {
        user = files::user_id(&file.access.user);
        group = files::group(&file.access.group).map(|(id, _)| id);
    }
    let directory = target.with_file_name("");
    if !directory.exists() {
        DirBuilder::new()
            .mode(0o700 | (file.access.directories as u32 & 0o055))
            .recursive(true)
            .create(&directory)?;
        chown(&directory, None, group)?;
    }
    files::put(&temporary, &file.bytes, file.mode, true)?;
    chown(&temporary, user, group)
}

/// All files are written before any is replaced, so a full disk changes nothing.
fn install(new: &Files) -> Result<(), String> {
    let mut names = read(new.names())?.differing(new);
    // A script must be there before the file that names it.
    names.sort_by_key(|name| !is_script(name));
    let write = |name: &String| new.get(name).map_or(Ok(()), |file| write_temporary(name, file));
    let replace = |name: &String| match (new.get(name), places(name)) {
        (Some(_), (target, temporary)) => fs::rename(temporary, target),
        (None, _) => fs::remove_file(paths::config().join(name)),
    };
    let sync = |name: &String| fs::File::open(places(name).0.with_file_name("."))?.sync_all();
    let result = names
        .iter()
        .try_for_each(write)
        .and_then(|()| names.iter().try_for_each(replace))
        .and_then(|()| names.iter().try_for_each(sync));
    names.iter().for_each(|name| drop(fs::remove_file(places(name).1)));
    result.map_err(at(&paths::config()))
}
