//! A CIB file used in place of a cluster.

use super::client::AccessError;
use ha_base::paths;
use ha_crm_model::cib::edit::Origin;
use ha_crm_model::cib::{Cib, Edit, Element, Refusal, Version, document, schema, xml};
use ha_crm_model::protocol::{Cluster, code};
use ha_sys::{clock, files};
use std::fs::File;
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// The path of a shadow copy, named as by Pacemaker's crm_shadow. `CIB_shadow_dir` overrides the directory.
pub fn copy(name: &str) -> PathBuf {
    let moved = std::env::var_os("CIB_shadow_dir").filter(|d| !d.is_empty());
    let directory = moved.map_or_else(|| paths::state().join("crm"), PathBuf::from);
    directory.join(format!("shadow.{name}"))
}

/// Whether this is a valid name for a shadow copy.
pub fn is_copy_name(name: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    !["", "live"].contains(&name) && !name.starts_with('.') && name.chars().all(fits)
}

pub(super) fn read_file(path: &Path) -> Result<Cib, AccessError> {
    let _lock = lock(path, File::lock_shared);
    read_unlocked(path)
}

/// Locks a regular file against other tools until the result is dropped. Some file systems have no locks, so a failure
/// is ignored.
fn lock(path: &Path, how: fn(&File) -> io::Result<()>) -> Option<File> {
    let file = path.is_file().then(|| File::open(path).ok())??;
    how(&file).ok().map(|()| file)
}

/// Replaces the contents of a file and keeps its inode, because pcs reads the result through an open descriptor.
fn overwrite(path: &Path, text: &str) -> io::Result<()> {
    let file = File::options().write(true).open(path)?;
    // Reserve the space first. If the disk is full, the old document remains valid, with trailing whitespace.
    let length = file.metadata()?.len();
    let missing = text.len().saturating_sub(usize::try_from(length).unwrap_or(usize::MAX));
    file.write_all_at(&vec![b'\n'; missing], length)?;
    file.write_all_at(text.as_bytes(), 0)?;
    file.set_len(text.len() as u64)?;
    file.sync_all()
}

fn read_unlocked(path: &Path) -> Result<Cib, AccessError> {
    let bytes = super::tool::read(path).map_err(|e| AccessError::file(path, &e))?;
    let text = xml::decode(&bytes);
    text.and_then(|text| Cib::parse(&text)).map_err(|e| AccessError::File {
        path: path.to_owned(),
        why: e.to_string(),
    })
}

pub(super) fn apply_to_file(path: &Path, edits: &[Edit], program: &str) -> Result<Version, AccessError> {
    if path.as_os_str() == "-" || path.metadata().is_ok_and(|m| !m.is_file()) {
        let why = "cannot be modified, because it is not a regular file".to_owned();
        return Err(AccessError::File {
            path: path.to_owned(),
            why,
        });
    }
    let _lock = lock(path, File::lock);
    let mut cib = read_unlocked(path)?;
    let before = cib.clone();
    let origin = Origin {
        node: files::host_name().unwrap_or_default(),
        client: program.to_owned(),
        user: files::user_name(files::own_user()).unwrap_or_default(),
    };
    let refused = |r: Refusal| AccessError::Refused {
        code: r.exit_code(),
        text: r.to_string(),
    };
    let version = cib.apply(edits, &origin).map_err(refused)?;
    if cib == before {
        return Ok(version);
    }
    if cib.configuration() != before.configuration() {
        cib.set("cib-last-written", &clock::local_date(ha_sys::wall().0));
    }
    if let Some(fault) = schema::unwritable(cib.root()).next() {
        return Err(AccessError::Refused {
            code: code::INVALID,
            text: format!("{}: {}", fault.element, fault.what),
        });
    }
    write_file(path, &cib).map(|()| version)
}

/// A file with a signature is the cluster's stored CIB. It is replaced atomically, and so is the signature, without
/// which heartbeat would reject the file.
fn write_file(path: &Path, cib: &Cib) -> Result<(), AccessError> {
    let text = cib.root().to_indented();
    let mut signature = path.as_os_str().to_owned();
    signature.push(".sig");
    let signature = PathBuf::from(signature);
    if !signature.exists() {
        return overwrite(path, &text).map_err(|e| AccessError::file(path, &e));
    }
    let mode = path.metadata().map_or(0o600, |m| m.permissions().mode() & 0o777);
    let put = |path: &Path, text: &str| {
        files::put(path, text.as_bytes(), mode, true).map_err(|e| AccessError::file(path, &e))
    };
    put(path, &text)?;
    put(&signature, &document::digest(cib.root()))
}

pub(super) fn cluster_of(cib: &Cib) -> Cluster {
    let dc_id = cib.root().get("dc-uuid").unwrap_or_default();
    let nodes = || cib.section("nodes").into_iter().flat_map(|s| s.children_named("node"));
    let name = |id: &str| nodes().find(|n| n.id() == id).and_then(|n| n.get("uname"));
    let node = files::host_name().unwrap_or_default();
    let uuid = nodes()
        .find(|n| n.get("uname").is_some_and(|u| u.eq_ignore_ascii_case(&node)))
        .map(|n| n.id().to_owned());
    let there = |s: &&Element| s.get("in_ccm") == Some("true") && s.get("crmd") == Some("online");
    let states = cib.status().children_named("node_state");
    let mut members: Vec<String> = states
        .filter(there)
        .map(|s| s.get("uname").unwrap_or(s.id()).to_owned())
        .collect();
    members.sort();
    Cluster {
        uuid: uuid.unwrap_or_default(),
        node,
        dc: name(dc_id).map(str::to_owned),
        quorum: cib.root().get("have-quorum") == Some("1"),
        members,
        state: String::new(),
        version: cib.version(),
    }
}

/// The status edit that sets or deletes a transient attribute.
pub fn transient_edit(cib: &Cib, node: &str, name: &str, value: Option<&str>) -> Result<Edit, AccessError> {
    let id = super::changes::attributes::node(cib, node).map(|n| n.id().to_owned());
    let id = id.ok_or_else(|| AccessError::Refused {
        code: code::NO_SUCH_OBJECT,
        text: format!("node {node} is not in the CIB"),
    })?;
    // Reuse an existing pair, whatever its id. `#` is not allowed in a new id.
    let mut states = cib.status().children_named("node_state");
    let there = states
        .find(|s| s.id() == id)
        .and_then(|s| s.child("transient_attributes"));
    let sets = there.into_iter().flat_map(|t| t.children_named("instance_attributes"));
    let mut pairs = sets.flat_map(|s| s.children_named("nvpair").map(move |p| (s.id(), p)));
    let (set, pair_id) = match pairs.find(|(_, p)| p.get("name") == Some(name)) {
        Some((set, pair)) => (set.to_owned(), pair.id().to_owned()),
        None => (
            format!("status-{id}"),
            format!("status-{id}-{}", name.replace('#', ".")),
        ),
    };
    let pair = Element::new("nvpair").with("id", &pair_id).with("name", name);
    let section = "status".to_owned();
    Ok(match value {
        None => Edit::Delete { section, xml: pair },
        Some(value) => Edit::Modify {
            section,
            xml: Element::new("node_state").with("id", &id).holding(
                Element::new("transient_attributes").with("id", &id).holding(
                    Element::new("instance_attributes")
                        .with("id", set)
                        .holding(pair.with("value", value)),
                ),
            ),
            or_create: true,
        },
    })
}

/// The edit that replaces the status of a file.
pub(super) fn status_edit(status: &Element) -> Edit {
    Edit::Replace {
        section: "status".to_owned(),
        xml: status.clone(),
    }
}
