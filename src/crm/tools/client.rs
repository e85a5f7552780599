//! A tool's read and write access to a cluster or a CIB file.
//!
//! As in Pacemaker, the environment variable `CIB_shadow` selects a shadow copy instead of the cluster, and `CIB_file`
//! selects a file. Everything that needs no daemon works on a file as it does on a cluster. `CIB_user` names a user
//! whose ACLs apply in addition to those that crmd enforces for the caller.

mod error;

use super::file::{apply_to_file, cluster_of, copy, read_file, transient_edit};
pub use error::AccessError;
use error::{denied, self_error, unasked};
use ha_base::paths;
use ha_base::time::{Duration, Instant};
use ha_crm_model::acl::Acl;
use ha_crm_model::cib::document::Part;
use ha_crm_model::cib::edit::Origin;
use ha_crm_model::cib::{Cib, Edit, Element, Version, wire};
use ha_crm_model::fencing::Fenced;
use ha_crm_model::protocol::{self, Answer, Attribute, Cluster, Left, Request, code};
use ha_ipc::client::{Client, ClientError};
use ha_sys::poll::{Want, wait};
use ha_sys::{files, process};
use std::ffi::OsString;
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The timeout for requests that crmd answers locally.
const ANSWER: Duration = Duration::from_secs(10);
/// The minimum timeout for signing on, however short the request's own timeout is.
const SIGN_ON: Duration = Duration::from_secs(5);
/// The timeout for a change. It needs all members to confirm, and a lost node stays a member until its deadtime.
const CHANGE: Duration = Duration::from_secs(60);
/// The timeout for agent meta-data. lrmd's own timeout is shorter.
const META: Duration = Duration::from_secs(40);
/// How long to wait for crmd, which is restarted immediately if it dies.
const BACK_WITHIN: Duration = Duration::from_secs(5);
const PROBE_EVERY: Duration = Duration::from_millis(20);
/// How often to restart an interrupted transfer of the CIB.
const TRIES: usize = 5;

/// A cluster or a file.
#[derive(Debug)]
pub struct Access {
    /// The name of the program, for `Last change`.
    pub program: String,
    source: Source,
    /// The user whose ACLs apply.
    pub user: Option<String>,
    /// An upper bound on the usual reply timeouts.
    pub limit: Option<Duration>,
}

#[derive(Debug)]
enum Source {
    /// Connects on the first request, and reconnects after a missed reply.
    Live {
        dir: PathBuf,
        client: Option<Box<Client>>,
    },
    File(PathBuf),
    /// A remote cluster, selected by this variable. Unsupported: only the local cluster can be reached.
    Remote(&'static str),
}

/// An environment variable. An empty value counts as unset.
fn variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// The shadow copy selected by `CIB_shadow`.
pub fn copy_in_use() -> Option<String> {
    variable("CIB_shadow").map(|name| name.to_string_lossy().into_owned())
}

impl Access {
    fn new(program: &str, source: Source) -> Self {
        let user = variable("CIB_user").map(|name| name.to_string_lossy().into_owned());
        Self {
            program: program.to_owned(),
            source,
            user,
            limit: None,
        }
    }

    /// The shadow copy selected by the environment, or else the original.
    pub fn live(program: &str) -> Self {
        match copy_in_use() {
            Some(name) => Self::file(program, copy(&name)),
            None => Self::original(program),
        }
    }

    /// The source of shadow copies: the local cluster, unless `CIB_file` names a file.
    pub fn original(program: &str) -> Self {
        let remote = || {
            ["CIB_server", "CIB_port", "CIB_encrypted"]
                .into_iter()
                .find(|n| variable(n).is_some())
        };
        match (variable("CIB_file"), remote()) {
            (Some(file), _) => Self::file(program, file),
            (None, None) => Self::at(program, &paths::state()),
            (None, Some(name)) => Self::new(program, Source::Remote(name)),
        }
    }

    /// The cluster whose heartbeat has this state directory.
    pub fn at(program: &str, state: &Path) -> Self {
        let dir = state.join("crm");
        Self::new(program, Source::Live { dir, client: None })
    }

    pub fn file(program: &str, path: impl Into<PathBuf>) -> Self {
        Self::new(program, Source::File(path.into()))
    }

    /// The path of the file, or `None` for a cluster.
    pub fn path(&self) -> Option<&Path> {
        match &self.source {
            Source::Live { .. } | Source::Remote(_) => None,
            Source::File(path) => Some(path),
        }
    }

    pub fn cib(&mut self) -> Result<Cib, AccessError> {
        let cib = self.whole()?;
        match self.acl(&cib) {
            Some(acl) => acl.readable(&cib).map_err(denied),
            None => Ok(cib),
        }
    }

    /// A CIB that contains at least `part`. Only a cluster omits the rest, and only if no ACLs must be evaluated here.
    pub fn part(&mut self, part: Part) -> Result<Cib, AccessError> {
        match self.path().is_some() || self.user.is_some() {
            true => self.cib(),
            false => self.pull(part),
        }
    }

    fn acl(&self, cib: &Cib) -> Option<Acl> {
        let user = self
            .user
            .as_deref()
            .filter(|u| !["root", ha_conf::access::OWN_USER].contains(u))?;
        Acl::of(cib, user, &process::groups_of(user))
    }

    /// crmd is unaware of `CIB_user`, so changes that crmd would make on its own are rejected here.
    fn refuse_with_acl(&mut self, what: &str) -> Result<(), AccessError> {
        if self.user.is_some() && self.whole().map(|cib| self.acl(&cib))?.is_some() {
            return Err(denied(format!(
                "{what} is not supported with CIB_user; unset it and run the command as that user"
            )));
        }
        Ok(())
    }

    fn whole(&mut self) -> Result<Cib, AccessError> {
        match &self.source {
            Source::File(path) => read_file(path),
            Source::Live { .. } | Source::Remote(_) => self.pull(Part::Whole),
        }
    }

    fn pull(&mut self, part: Part) -> Result<Cib, AccessError> {
        let mut whole = String::new();
        for _ in 0..TRIES {
            whole.clear();
            loop {
                let offset = whole.len();
                let answer = match self.ask(&Request::Cib { offset, part }, ANSWER) {
                    Err(AccessError::NotConnected(_)) if offset > 0 => break,
                    answer => answer?,
                };
                match answer {
                    Answer::Part { total, text } => {
                        whole += &text;
                        if whole.len() >= total {
                            return Cib::parse(&whole).map_err(|e| AccessError::Spoilt(e.to_string()));
                        }
                        if text.is_empty() {
                            break;
                        }
                    }
                    other => return Err(unasked(&other)),
                }
            }
        }
        Err(AccessError::Spoilt(format!(
            "the CIB is truncated after {} bytes",
            whole.len()
        )))
    }

    /// Applies the edits atomically. On a cluster, returns once all members have them.
    pub fn apply(&mut self, edits: &[Edit]) -> Result<Version, AccessError> {
        if self.user.is_some() {
            let cib = self.whole()?;
            if let Some(acl) = self.acl(&cib) {
                return self.send(&acl.permit(&cib, edits.to_vec()).map_err(denied)?);
            }
        }
        self.send(edits)
    }

    fn send(&mut self, edits: &[Edit]) -> Result<Version, AccessError> {
        if let Source::File(path) = &self.source {
            return apply_to_file(path, edits, &self.program);
        }
        let text = wire::to_element(edits).to_bare();
        // Reject unparsable XML here, where the error can still be related to the user's input.
        Element::parse(&text).map_err(|e| AccessError::Refused {
            code: code::BAD_DATA,
            text: format!("cannot be encoded as XML: {e}"),
        })?;
        let parts = protocol::parts(&text);
        for (i, part) in parts.iter().enumerate() {
            let last = i + 1 == parts.len();
            let request = Request::Apply {
                text: (*part).to_owned(),
                last,
                program: self.program.clone(),
            };
            let answer = match self.ask(&request, CHANGE) {
                Err(e @ AccessError::Unknown { .. }) => return self.is_made(edits).ok_or(e),
                answer => answer?,
            };
            match (answer, last) {
                (Answer::Applied { version, warning }, true) => {
                    warn(warning);
                    return Ok(version);
                }
                (Answer::Done(_), false) => {}
                (other, _) => return Err(unasked(&other)),
            }
        }
        unreachable!("the request has at least one part");
    }

    /// Checks a change during which crmd died. It was applied if applying it again would have no effect.
    fn is_made(&mut self, edits: &[Edit]) -> Option<Version> {
        let until = ha_sys::now() + BACK_WITHIN;
        let cib = loop {
            match self.pull(Part::Whole) {
                // Until there is a DC, the CIB is only this node's on-disk copy.
                Ok(cib) if cib.root().get("dc-uuid").is_some() => break cib,
                Ok(_) | Err(_) if ha_sys::now() < until => std::thread::sleep(PROBE_EVERY),
                Ok(_) | Err(_) => return None,
            }
        };
        let again = cib.clone().apply(edits, &Origin::default()).ok()?;
        (again == cib.version()).then_some(again)
    }

    /// The state of the cluster. For a file, it is taken from the status section.
    pub fn cluster(&mut self) -> Result<Cluster, AccessError> {
        if let Source::File(path) = &self.source {
            return Ok(cluster_of(&read_file(path)?));
        }
        match self.ask(&Request::Cluster, ANSWER)? {
            Answer::Cluster(cluster) => Ok(*cluster),
            other => Err(unasked(&other)),
        }
    }

    /// The cluster's name for the local node.
    pub fn local_node(&mut self) -> Result<String, AccessError> {
        match &self.source {
            Source::Live { .. } | Source::Remote(_) => Ok(self.cluster()?.node),
            Source::File(path) => files::host_name().map_err(|e| AccessError::file(path, &e)),
        }
    }

    /// Clears failures, by default for all resources and nodes. Returns a line for each one cleared.
    pub fn cleanup(&mut self, rsc: Option<&str>, node: Option<&str>) -> Result<String, AccessError> {
        let (rsc, node) = (rsc.map(str::to_owned), node.map(str::to_owned));
        self.order(&Request::Cleanup { rsc, node }, CHANGE, "cleanup")
    }

    /// Clears resource histories, which causes new probes.
    pub fn refresh(&mut self, rsc: Option<&str>, node: Option<&str>) -> Result<String, AccessError> {
        let (rsc, node) = (rsc.map(str::to_owned), node.map(str::to_owned));
        self.order(&Request::Refresh { rsc, node }, CHANGE, "refresh")
    }

    pub fn fail(&mut self, rsc: &str, node: &str) -> Result<(), AccessError> {
        let (rsc, node) = (rsc.to_owned(), node.to_owned());
        self.order(&Request::Fail { rsc, node }, CHANGE, "fail").map(drop)
    }

    /// Sets a transient attribute. For a file, it is written directly to the status.
    pub fn set_transient(&mut self, attribute: Attribute) -> Result<(), AccessError> {
        if self.path().is_some() && !attribute.private && attribute.delay != protocol::Delay::Later {
            let cib = self.cib()?;
            let node = match attribute.node {
                Some(node) => node,
                None => self.local_node()?,
            };
            let edit = transient_edit(&cib, &node, &attribute.name, attribute.value.as_deref())?;
            return self.apply(&[edit]).map(drop);
        }
        self.order(&Request::Attribute(attribute), CHANGE, "attribute")
            .map(drop)
    }

    /// The values of an attribute that are not in the CIB, as elements with `host` and, unless it is being deleted,
    /// `value`.
    pub fn unwritten(&mut self, name: &str) -> Result<Vec<Element>, AccessError> {
        match self.order(&Request::Unwritten { name: name.to_owned() }, ANSWER, "attribute") {
            Ok(text) => Ok(Element::parse(&text)
                .map_err(|e| AccessError::Spoilt(e.to_string()))?
                .children),
            // A file has none.
            Err(AccessError::NeedsCluster { .. }) => Ok(Vec::new()),
            Err(e) => Err(e),
        }
    }

    /// Fences a node and waits for the result.
    pub fn fence(&mut self, node: &str, how: &str, within: Duration) -> Result<(), AccessError> {
        let request = Request::Fence {
            node: node.to_owned(),
            how: how.to_owned(),
            program: self.program.clone(),
        };
        self.order(&request, within, "fencing").map(drop)
    }

    /// Applies the edits that declare a node down, and adds that to the fencing history, which the DLM depends on.
    pub fn confirm_down(&mut self, node: String, edits: &[Edit]) -> Result<(), AccessError> {
        // Other errors do not matter, because a file has no history.
        if let Err(refusal @ AccessError::Refused { code: code::UNSAFE, .. }) =
            self.order(&Request::Confirmed { node }, ANSWER, "fencing")
        {
            return Err(refusal);
        }
        self.apply(edits)?;
        Ok(())
    }

    /// The recent fencing history, oldest first; empty for a file. `forget` names a node, or `*`, whose entries are
    /// deleted.
    pub fn fenced(&mut self, forget: Option<&str>) -> Result<Vec<Fenced>, AccessError> {
        if self.path().is_some() && forget.is_none() {
            return Ok(Vec::new());
        }
        let forget = forget.map(str::to_owned);
        let text = self.order(&Request::Fenced { forget }, ANSWER, "fencings")?;
        let all = Element::parse(&text).map_err(|e| AccessError::Spoilt(e.to_string()))?;
        Ok(all.children.iter().filter_map(Fenced::from_element).collect())
    }

    /// Waits until the cluster is idle, and returns `false` on timeout. A file is always idle.
    pub fn wait_idle(&mut self, limit: Duration) -> Result<bool, AccessError> {
        if self.path().is_some() {
            return Ok(true);
        }
        match self.ask(&Request::Idle, limit) {
            Ok(_) => Ok(true),
            Err(AccessError::NoAnswer { .. }) => Ok(false),
            Err(e) => Err(e),
        }
    }

    /// An agent's meta-data XML.
    pub fn meta(&mut self, class: &str, provider: &str, kind: &str) -> Result<String, AccessError> {
        let [class, provider, kind] = [class, provider, kind].map(str::to_owned);
        self.order(&Request::Meta { class, provider, kind }, META, "meta-data")
    }

    pub fn remove_node(&mut self, node: &str) -> Result<(), AccessError> {
        if let Some(path) = self.path() {
            let (what, path) = ("removing a node", path.to_owned());
            return Err(AccessError::NeedsCluster { what, path });
        }
        self.refuse_with_acl("removing a node")?;
        let node = node.to_owned();
        match self.ask(&Request::NodeRemove { node }, CHANGE)? {
            Answer::Applied { warning, .. } => {
                warn(warning);
                Ok(())
            }
            other => Err(unasked(&other)),
        }
    }

    /// Subscribes to change notifications for [`Access::wait_change`].
    pub fn watch(&mut self) -> Result<(), AccessError> {
        match self.path() {
            Some(_) => Ok(()),
            None => self.ask(&Request::Watch, ANSWER).map(drop),
        }
    }

    /// Waits for a change, for `other` to become readable, or until `until`. Returns whether the CIB or membership
    /// changed. Files are not watched.
    pub fn wait_change(
        &mut self,
        other: Option<std::os::fd::BorrowedFd<'_>>,
        until: Instant,
    ) -> Result<bool, AccessError> {
        let mut changed = false;
        let client = match &mut self.source {
            Source::Live { client, .. } => client.as_mut(),
            Source::File(_) | Source::Remote(_) => None,
        };
        let Some(talk) = client else {
            let wants: Vec<Want<'_>> = other.into_iter().map(Want::read).collect();
            wait(&wants, until).map_err(|e| AccessError::Spoilt(e.to_string()))?;
            return Ok(false);
        };
        let take = |talk: &mut Client| -> Result<bool, ClientError> {
            let mut any = false;
            while let Some(event) = talk.event()? {
                any |= event.kind() == protocol::CHANGED;
            }
            Ok(any)
        };
        let lost = |e: ClientError| self_error(e, "watch", ANSWER);
        changed |= take(talk).map_err(lost)?;
        if !changed {
            let wants: Vec<Want<'_>> = [Some(Want::read(talk.fd())), other.map(Want::read)]
                .into_iter()
                .flatten()
                .collect();
            wait(&wants, until).map_err(|e| AccessError::Spoilt(e.to_string()))?;
            changed |= take(talk).map_err(lost)?;
        }
        Ok(changed)
    }

    /// Closes the connection. The next request opens a new one.
    pub fn disconnect(&mut self) {
        if let Source::Live { client, .. } = &mut self.source {
            *client = None;
        }
    }

    fn order(&mut self, request: &Request, within: Duration, what: &'static str) -> Result<String, AccessError> {
        if let Some(path) = self.path() {
            let path = path.to_owned();
            return Err(AccessError::NeedsCluster { what, path });
        }
        if request.left() == Left::PerhapsAll {
            self.refuse_with_acl(what)?;
        }
        match self.ask(request, within)? {
            Answer::Done(text) => Ok(text),
            other => Err(unasked(&other)),
        }
    }

    fn ask(&mut self, request: &Request, within: Duration) -> Result<Answer, AccessError> {
        let within = self.limit.map_or(within, |limit| limit.min(within));
        let (dir, client) = match &mut self.source {
            Source::Live { dir, client } => (dir, client),
            Source::Remote(name) => {
                return Err(AccessError::Refused {
                    code: code::NOT_CONNECTED,
                    text: format!(
                        "{name} is set, but remote clusters are not supported; unset it and log in to a cluster node"
                    ),
                });
            }
            Source::File(_) => unreachable!("requests are never sent to a file"),
        };
        let mut until = None;
        let result = loop {
            let result = converse(dir, client, request, within);
            if result.is_err() {
                // A late reply must not be mistaken for the reply to the next request.
                *client = None;
            }
            let gone = match result {
                Err(ClientError::Closed) => true,
                Err(ClientError::NotRunning) => until.is_some(),
                Ok(_) | Err(_) => false,
            };
            // If crmd died during a repeatable request, retry with its successor.
            let now = ha_sys::now();
            if !gone || request.left() != Left::Nothing || now >= *until.get_or_insert(now + BACK_WITHIN) {
                break result;
            }
            std::thread::sleep(PROBE_EVERY);
        };
        match result {
            Ok(Answer::Refused { code, text }) => Err(AccessError::Refused { code, text }),
            Ok(answer) => Ok(answer),
            Err(ClientError::Closed) if request.left() == Left::PerhapsAll => {
                Err(AccessError::Unknown { what: request.word() })
            }
            Err(e) => Err(self_error(e, request.word(), within)),
        }
    }
}

fn converse(
    dir: &Path,
    client: &mut Option<Box<Client>>,
    request: &Request,
    within: Duration,
) -> Result<Answer, ClientError> {
    let talk = match client {
        Some(talk) => talk,
        // The client name is the thread id, so each thread can have its own connection.
        None => client.insert(Box::new(Client::connect_as(
            dir,
            &process::thread_id().to_string(),
            within.clamp(SIGN_ON, ANSWER),
        )?)),
    };
    talk.set_timeout(within);
    let message = talk.ask_one(&request.to_message())?;
    Answer::read(request, &message).ok_or(ClientError::Refused {
        reqtype: request.word().to_owned(),
        info: None,
    })
}

/// Prints the warning for an applied change. Every tool prints it immediately and in the same form.
fn warn(warning: Option<String>) {
    if let Some(text) = warning {
        let _ = writeln!(io::stderr(), "WARNING: {text}");
    }
}

#[cfg(test)]
mod tests;
