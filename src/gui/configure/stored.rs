//! Reads the configuration from the CIB or haresources, and tests changes on a copy.

use super::{agents, groups, objects};
use crate::job::{self, Job};
use crate::plan::{self, Plan};
use crate::programs::{self, Scratch};
use ha_base::json::{Json, list, object};
use ha_base::{paths, secret};
use ha_conf::{Complaint, Severity};
use ha_crm_model::cib::Cib;
use ha_crm_model::language::draft::Draft;
use ha_crm_model::language::{complete, print, values};
use ha_heartbeat::check::{self, Files};
use ha_sys::files;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, io};

/// The suffix of the backup of a replaced file.
const OLD: &str = ".old";

#[derive(Debug)]
pub enum Stored {
    Crm(Box<Draft>),
    /// The file contents and heartbeat's status.
    Haresources(Vec<u8>, Json),
}

impl Stored {
    pub fn crm(cib: Cib) -> Self {
        Self::Crm(Box::new(Draft::new(cib)))
    }

    pub fn haresources(status: Json) -> Result<Self, String> {
        let path = paths::haresources();
        let file = fs::read(&path).map_err(|e| format!("{}: {e}", path.display()))?;
        Ok(Self::Haresources(file, status))
    }

    /// Returns the editable objects. haresources counts as a single object.
    fn objects(&self) -> Json {
        match self {
            Self::Crm(draft) => objects::all(draft),
            Self::Haresources(file, _) => Json::List(vec![object([
                ("key", "haresources".into()),
                ("text", groups::shown(file).as_str().into()),
            ])]),
        }
    }

    /// Returns the objects, and the choices that the forms offer.
    pub fn to_json(&self) -> Json {
        let setting = |name: &str| object([("name", name.into()), ("default", values::default(name).into())]);
        match self {
            Self::Crm(_) => object([
                ("objects", self.objects()),
                ("agents", agents::all()),
                ("properties", list(complete::PROPERTIES, setting)),
                ("meta", list(complete::META, setting)),
            ]),
            Self::Haresources(..) => object([("objects", self.objects())]),
        }
    }

    /// Plans an edit. The request contains the object's `key`, its original text in `was`, and the new `text`.
    pub fn plan(&self, request: &Json) -> Plan {
        let [key, was, text] = ["key", "was", "text"].map(|name| request.get(name).text());
        let all = self.objects();
        let now = all.items().iter().find(|o| o.get("key").text() == key);
        let now = now.map_or("", |o| o.get("text").text());
        if now != was {
            return Plan {
                theirs: Some(now.to_owned()),
                ..Plan::refused(
                    Job::default(),
                    &format!("another user has changed {key} since you opened it"),
                )
            };
        }
        let planned = match self {
            Self::Crm(draft) if request.get("remove").is_true() => {
                objects::removal(draft, key).and_then(|job| of_crm(draft, job))
            }
            Self::Crm(draft) => objects::job(draft, key, text).and_then(|job| of_crm(draft, job)),
            Self::Haresources(file, status) => of_haresources(file, status, text),
        };
        planned.unwrap_or_else(|why| Plan::refused(Job::default(), &why))
    }
}

fn of_crm(before: &Draft, job: Job) -> Result<Plan, String> {
    let (after, said) = programs::try_on(before.base(), &job)?;
    let known = mistyped_addresses(before.base());
    if let Some(ip) = mistyped_addresses(&after).iter().find(|ip| !known.contains(ip)) {
        return Err(format!("\"{ip}\" is not an IP address"));
    }
    let mut plan = plan::of_crm(job, before.base(), &after, ha_sys::wall());
    plan.changes = before.difference(&Draft::new(after), &print::masked);
    plan.notes.extend(secret::hide(&said).lines().map(str::to_owned));
    Ok(plan)
}

/// The agents would report these only when they are started. A host name begins with a letter.
fn mistyped_addresses(cib: &Cib) -> Vec<&str> {
    let elements = cib.configuration().walk();
    let addresses = elements.filter(|e| e.name == "primitive" && matches!(e.get("type"), Some("IPaddr" | "IPaddr2")));
    let parameters = addresses.flat_map(|primitive| primitive.walk());
    let values = parameters
        .filter(|pair| pair.get("name") == Some("ip"))
        .filter_map(|pair| pair.get("value"));
    let is_mistyped = |ip: &&str| ip.starts_with(|c: char| c.is_ascii_digit()) && ip.parse::<IpAddr>().is_err();
    values.filter(is_mistyped).collect()
}

fn of_haresources(old: &[u8], status: &Json, text: &str) -> Result<Plan, String> {
    let new = groups::restored(text, old)?;
    if new == old && !check::edits::haresources_is_edited() {
        return Err("nothing would change".to_owned());
    }
    let mut plan = checked(&new, status)?;
    let (path, shown) = (paths::haresources(), groups::shown(&new));
    let file = job::quoted(&path.to_string_lossy());
    let reload = match programs::can_propagate() {
        true => Job::of(&["ha_propagate", "haresources"]),
        false => local_reload(status, &file),
    };
    plan.changes = groups::difference(&groups::shown(old), &shown);
    let lines = job::here_document(&shown);
    plan.job = Job {
        typed: format!("cp -p {file} {file}{OLD} && cat >{file} {lines}\n{}", reload.typed),
        file: Some((path, new)),
        ..reload
    };
    Ok(plan)
}

fn local_reload(status: &Json, file: &str) -> Job {
    let (mut reload, nodes) = (Job::of(&["heartbeat", "-R"]), status.get("nodes").items().iter());
    for other in nodes.filter(|n| n.get("kind").text() == "normal" && n.get("name") != status.get("node")) {
        let node = job::quoted(other.get("name").text());
        reload.afterwards += &format!("scp -p {file} {node}:{file}\nssh {node} {}\n", reload.typed);
    }
    reload
}

/// Runs the checks of `heartbeat -t`. Errors reject the file, and warnings become notes in the plan.
fn checked(new: &[u8], status: &Json) -> Result<Plan, String> {
    let copy = Scratch::with(new)?;
    let files = Files {
        haresources: copy.file(),
        ..Files::installed()
    };
    let loaded = files.load(&check::node_name().map_err(|e| e.to_string())?);
    let mut all = [loaded.complaints.clone(), loaded.misused()].concat();
    all.extend(check::stops_all(!status.get("groups").items().is_empty(), &loaded));
    all.extend(check::edits::expected_refusal(&loaded));
    all.extend(check::monitors::complaints(
        loaded.cf.as_ref(),
        loaded.haresources.as_ref(),
    ));
    let (mut errors, mut notes) = (Vec::new(), Vec::new());
    for complaint in all {
        let ours = [copy.file(), paths::haresources()].contains(&complaint.file);
        let file = if ours { "haresources".into() } else { complaint.file };
        let complaint = Complaint { file, ..complaint };
        let said = secret::hide(&complaint.to_string()).into_owned();
        match complaint.severity {
            Severity::Error => errors.push(said),
            Severity::Note | Severity::Warning => notes.extend(ours.then_some(said)),
        }
    }
    let usable = loaded.haresources.filter(|_| errors.is_empty());
    let mut plan = groups::plan(status, &usable.ok_or_else(|| errors.join("\n"))?)?;
    plan.notes.extend(notes);
    Ok(plan)
}

/// Replaces a file and keeps a backup next to it. Returns the old contents.
pub fn replace(path: &Path, content: &[u8]) -> io::Result<Vec<u8>> {
    let old = fs::read(path)?;
    let mut backup = path.as_os_str().to_owned();
    backup.push(OLD);
    put_like(path, backup.as_ref(), &old)?;
    overwrite(path, content)?;
    Ok(old)
}

/// The write is atomic, and a symbolic link is preserved.
pub fn overwrite(path: &Path, content: &[u8]) -> io::Result<()> {
    put_like(path, &fs::canonicalize(path)?, content)
}

/// Writes a file with the owner and the mode of `model`.
fn put_like(model: &Path, path: &Path, content: &[u8]) -> io::Result<()> {
    let was = fs::metadata(model)?;
    files::put(path, content, was.mode() & 0o777, true)?;
    std::os::unix::fs::lchown(path, Some(was.uid()), Some(was.gid()))
}
