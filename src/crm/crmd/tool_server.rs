//! Requests of tools, in the words of [`ha_crm_model::protocol`].

mod reading;

use super::Crmd;
use super::cleanup_report::CleanupReport;
use super::dc::Dc;
use super::messages;
use super::perform::{Done, Submitter};
use ha_base::ids::{ClientId, NodeName};
use ha_base::msg::Message;
use ha_base::msg::request::Identity;
use ha_conf::access::OWN_USER;
use ha_crm_model::acl::{self, Acl};
use ha_crm_model::cib::{Cib, Edit, Element, Version, schema};
use ha_crm_model::fencing::machine::{self as fencing, Requester};
use ha_crm_model::fencing::{Fenced, Order};
use ha_crm_model::policy::plan::UNFENCE;
use ha_crm_model::protocol::{self, Answer, Attribute, Cluster, Conversation, Delay, Request, code};
use ha_crm_model::transition::history::{self, Node};
use ha_ipc::client::ClientError;
use ha_ipc::place;
use ha_ipc::server::{Server, ServerEvent};
use ha_scripts::agent::Agent;
use ha_sys::files;
use ha_sys::poll::Ready;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// Messages of named clients that are taken in one turn. Tools are casual clients.
const ROOM: usize = 64;
/// Why a resource has failed that `crm_resource --fail` names.
const SAID: &str = "marked as failed by crm_resource";
/// Unanswered requests of one tool. Tools of ours have one at a time.
const MOST_ASKED: usize = 64;

#[derive(Debug, Default)]
struct Talk {
    conversation: Conversation,
    watches: bool,
}

/// The conversations with tools.
#[derive(Debug)]
pub(super) struct ToolServer {
    pub server: Server,
    talks: BTreeMap<ClientId, Talk>,
    /// The CIB as text, for all requests between two changes.
    text: Option<Arc<str>>,
    /// The version to announce to watching tools.
    changed: Option<Version>,
    /// The user of crmd, for whom no ACLs hold.
    own_user: Option<u32>,
}

impl ToolServer {
    pub fn open(directory: &Path) -> io::Result<Self> {
        Ok(Self {
            server: Server::new(Server::create(directory)?, directory)
                .with_old_register(place::old_end(&directory.join("register"))?),
            talks: BTreeMap::new(),
            text: None,
            changed: None,
            own_user: files::user_id(OWN_USER),
        })
    }

    pub fn answer(&mut self, client: ClientId, word: &str, answer: &Answer) {
        self.server.reply(client, &answer.to_message(word));
    }

    pub fn changed(&mut self, version: Version) {
        self.text = None;
        self.changed = Some(version);
    }

    /// Announces changes to watching tools, at most once a turn.
    fn tell_watchers(&mut self) {
        let Some(version) = self.changed.take() else { return };
        let message = protocol::changed(version);
        for (client, _) in self.talks.iter().filter(|(_, t)| t.watches) {
            self.server.reply(*client, &message);
        }
    }
}

pub(super) fn refused(code: u8, text: impl Into<String>) -> Answer {
    let text = text.into();
    Answer::Refused { code, text }
}

fn denied(why: String) -> Answer {
    refused(code::DENIED, format!("Permission denied: {why}"))
}

/// The name of a configured node, as it is written there.
fn cib_node(cib: &Cib, name: &str) -> Option<String> {
    let mut all = cib.section("nodes")?.children_named("node");
    let node = all.find(|n| n.get("uname").is_some_and(|u| u.eq_ignore_ascii_case(name)))?;
    node.get("uname").map(str::to_owned)
}

/// Name of a user for `Last change`; the number where /etc/passwd does not have it.
fn user(uid: u32) -> String {
    if uid == 0 {
        return "root".to_owned();
    }
    // Not the user database: it may ask a name server.
    let passwd = std::fs::read_to_string("/etc/passwd").unwrap_or_default();
    let of_line = |line: &str| {
        let words: Vec<&str> = line.split(':').collect();
        (words.get(2)?.parse() == Ok(uid)).then(|| words[0].to_owned())
    };
    passwd.lines().find_map(of_line).unwrap_or_else(|| uid.to_string())
}

impl Crmd {
    pub(super) fn requests(&mut self, ready: &[Ready]) {
        self.tools.tell_watchers();
        for event in self.tools.server.pump(ready, ROOM) {
            match event {
                ServerEvent::Gone { client, .. } => self.forget(client),
                ServerEvent::Request { client, who, message } => match Request::read(&message) {
                    Ok(request) => {
                        if let Err(e) = self.request(client, who, request) {
                            log::error!("invalid client request: {e}");
                        }
                    }
                    Err(why) => {
                        let word = message
                            .get(ha_base::msg::request::field::REQTYPE)
                            .unwrap_or_default()
                            .to_owned();
                        self.tools.answer(client, &word, &refused(code::USAGE, why));
                    }
                },
            }
        }
        self.tools.tell_watchers();
    }

    fn forget(&mut self, client: ClientId) {
        self.tools.talks.remove(&client);
        self.asked.retain(|_, a| a.client() != client);
    }

    fn request(&mut self, client: ClientId, who: Identity, request: Request) -> Result<(), ClientError> {
        let word = request.word();
        let waiting = self.asked.values().filter(|a| a.client() == client).count();
        if waiting >= MOST_ASKED && !matches!(request, Request::SignOff) {
            let answer = refused(
                code::UNAVAILABLE,
                format!("{waiting} requests from this client are already pending"),
            );
            self.tools.answer(client, word, &answer);
            return Ok(());
        }
        let answer = match request {
            Request::SignOn => {
                self.tools.talks.insert(client, Talk::default());
                self.tools.server.reply(client, &protocol::welcome(self.me.as_str()));
                return Ok(());
            }
            Request::SignOff => {
                self.forget(client);
                self.tools.server.drop_client(client);
                return Ok(());
            }
            Request::Cluster => Answer::Cluster(Box::new(self.cluster())),
            Request::Cib { offset, part } => self.read_cib(client, &who, offset, part),
            Request::Apply { text, last, program } => {
                let talk = self.tools.talks.entry(client).or_default();
                match talk.conversation.edits(&text, last) {
                    Ok(Some(edits)) => {
                        let edits = match self.permit(&who, edits) {
                            Ok(edits) => edits,
                            Err(answer) => {
                                self.tools.answer(client, word, &answer);
                                return Ok(());
                            }
                        };
                        let origin = self.origin(&program, &user(who.uid));
                        let text = None;
                        return self.submit_as(edits, origin, Submitter::Tool { client, word, text });
                    }
                    Ok(None) => Answer::Done(String::new()),
                    Err(answer) => answer,
                }
            }
            Request::Cleanup { rsc, node } => {
                return self.clean(client, word, &who, rsc.as_deref(), node.as_deref(), rsc.is_none());
            }
            Request::Refresh { rsc, node } => {
                return self.clean(client, word, &who, rsc.as_deref(), node.as_deref(), false);
            }
            Request::Fail { rsc, node } => match self.failure(&rsc, &node, SAID).and_then(|e| self.permit(&who, e)) {
                Ok(edits) => {
                    let text = Some(String::new());
                    return self.submit(edits, Submitter::Tool { client, word, text });
                }
                Err(answer) => answer,
            },
            Request::Attribute(attribute) => return self.attribute(client, word, &who, attribute),
            Request::Unwritten { name } => self.unwritten(&who, &name),
            Request::Fence { node, how, program } => {
                match self.fence_for_tool(client, word, &who, node, how, program) {
                    Ok(()) => return Ok(()),
                    Err(answer) => answer,
                }
            }
            Request::Fenced { forget } => {
                if let Some(node) = forget {
                    self.feed_fencer(fencing::Event::Forget(node))?;
                }
                let all = self.fence.machine.history().iter().map(Fenced::to_element).collect();
                let all = Element {
                    children: all,
                    ..Element::new("fence_history")
                };
                Answer::Done(all.to_bare())
            }
            Request::Idle => {
                let id = self.number();
                self.asked.insert(id, PendingRequest::Idle { client, word });
                return self.ask_idle(id);
            }
            Request::Watch => {
                self.tools.talks.entry(client).or_default().watches = true;
                Answer::Done(String::new())
            }
            Request::Meta { class, provider, kind } => match self.meta(client, word, &class, &provider, &kind) {
                Some(answer) => answer,
                None => return Ok(()),
            },
            Request::NodeRemove { node } => match self.removal(&node).and_then(|e| self.permit(&who, e)) {
                Ok(edits) => {
                    let text = None;
                    return self.submit(edits, Submitter::Tool { client, word, text });
                }
                Err(answer) => answer,
            },
        };
        self.tools.answer(client, word, &answer);
        Ok(())
    }

    /// Has a node fenced by the first member that can.
    fn fence_for_tool(
        &mut self,
        client: ClientId,
        word: &'static str,
        who: &Identity,
        node: String,
        how: String,
        program: String,
    ) -> Result<(), Answer> {
        if self.acl(who).is_some() {
            return Err(denied("users restricted by ACLs cannot fence nodes".to_owned()));
        }
        if self.membership.members().is_empty() {
            return Err(refused(
                code::UNAVAILABLE,
                "this node has not joined a partition yet; try again shortly",
            ));
        }
        let node = cib_node(self.membership.cib(), &node)
            .ok_or_else(|| refused(code::NO_SUCH_OBJECT, format!("node {node}: no such node")))?;
        let is_another = |n: &NodeName| !n.as_str().eq_ignore_ascii_case(&node);
        if how != UNFENCE && !self.membership.members().iter().any(is_another) {
            return Err(refused(code::UNAVAILABLE, format!("no other node can fence {node}")));
        }
        let id = self.number();
        let order = Order {
            node: node.clone(),
            action: how,
            client: program,
        };
        self.asked.insert(id, PendingRequest::Fence { client, word, node });
        let sent = self.feed_fencer(fencing::Event::Request(Requester::Tool(id), order));
        sent.map_err(|e| refused(code::ERROR, e.to_string()))
    }

    fn cluster(&self) -> Cluster {
        let mut members: Vec<String> = self.membership.members().iter().map(ToString::to_string).collect();
        members.sort();
        let state = match (&self.dc, self.membership.is_active()) {
            (_, false) if self.membership.members().is_empty() => "S_STARTING",
            (_, false) => "S_INTEGRATION",
            (Some(dc), true) => dc.state(),
            (None, true) => "S_NOT_DC",
        };
        Cluster {
            node: self.me.to_string(),
            uuid: self.uuid.clone(),
            dc: self.membership.dc().map(ToString::to_string),
            quorum: self.membership.has_quorum(),
            members,
            state: state.to_owned(),
            version: self.membership.cib().version(),
        }
    }

    fn meta(
        &mut self,
        client: ClientId,
        word: &'static str,
        class: &str,
        provider: &str,
        kind: &str,
    ) -> Option<Answer> {
        let provider = Some(provider).filter(|p| !p.is_empty());
        let agent = match Agent::new(class, provider, kind) {
            Ok(agent) => agent,
            Err(why) => return Some(refused(code::NO_SUCH_OBJECT, why.to_string())),
        };
        let Some(id) = self.local.meta(agent) else {
            return Some(refused(code::UNAVAILABLE, "lrmd is not running on this node"));
        };
        let key = self.number();
        self.asked.insert(key, PendingRequest::Meta { client, word, id });
        None
    }

    /// The ACLs that hold for a program of this user; `None`: it may do everything.
    fn acl(&self, who: &Identity) -> Option<Acl> {
        if who.uid == 0 || Some(who.uid) == self.tools.own_user || !acl::is_enabled(self.membership.cib()) {
            return None;
        }
        let user = user(who.uid);
        let groups = ha_sys::process::groups_of(&user);
        Acl::of(self.membership.cib(), &user, &groups)
    }

    /// The edits as they are to be made, or the answer that refuses them.
    pub(super) fn permit(&self, who: &Identity, edits: Vec<Edit>) -> Result<Vec<Edit>, Answer> {
        match self.acl(who) {
            None => Ok(edits),
            Some(acl) => acl.permit(self.membership.cib(), edits).map_err(denied),
        }
    }

    fn attribute(
        &mut self,
        client: ClientId,
        word: &'static str,
        who: &Identity,
        attribute: Attribute,
    ) -> Result<(), ClientError> {
        let node = attribute.node.clone().unwrap_or_else(|| self.me.to_string());
        if self.id_of(&node).is_none() {
            let text = format!("node {node}: no such node");
            self.tools.answer(client, word, &refused(code::NO_SUCH_OBJECT, text));
            return Ok(());
        }
        let node = cib_node(self.membership.cib(), &node).unwrap_or(node);
        let edit = self.attribute_edit(&node, &attribute);
        let pair = Element::new("nvpair")
            .with("name", &attribute.name)
            .with_some("value", attribute.value.as_ref());
        if let Some(fault) = schema::unwritable(&pair).next() {
            self.tools.answer(client, word, &refused(code::BAD_DATA, fault.what));
            return Ok(());
        }
        if let Err(answer) = self.permit(who, edit.into_iter().collect()) {
            self.tools.answer(client, word, &answer);
            return Ok(());
        }
        let answer = if self.is_private(&attribute) {
            self.set_private(&node, attribute)
        } else if let Some(attribute) = self.attributes.put(ha_sys::now(), &node, attribute) {
            let text = Some(String::new());
            return self.write_attribute(&node, &attribute, Submitter::Tool { client, word, text });
        } else {
            Answer::Done(String::new())
        };
        self.tools.answer(client, word, &answer);
        Ok(())
    }

    /// An attribute stays what it was made as, while a node has it: agents leave `--private` out when they delete one.
    fn is_private(&self, attribute: &Attribute) -> bool {
        let states = self.membership.cib().status().children.iter();
        let mut written = states
            .filter_map(|s| s.child("transient_attributes"))
            .flat_map(Element::walk);
        let asked = attribute.private || self.private.values(&attribute.name).any(|(_, v)| v.is_some());
        asked && attribute.delay != Delay::Later && !written.any(|e| e.get("name") == Some(&attribute.name))
    }

    fn set_private(&mut self, node: &str, attribute: Attribute) -> Answer {
        match self.private.set(
            ha_sys::wall().0,
            self.me.as_str(),
            node,
            &attribute.name,
            attribute.value,
        ) {
            Ok(message) => {
                self.send(None, &message);
                Answer::Done(String::new())
            }
            Err(why) => refused(code::BAD_DATA, why),
        }
    }

    /// ACLs are about the CIB: a user who has some sees only that.
    fn unwritten(&self, who: &Identity, name: &str) -> Answer {
        let private = self.private.values(name).filter(|(_, value)| value.is_some());
        let all = private
            .chain(self.attributes.values(name))
            .filter(|_| self.acl(who).is_none());
        let all = all.map(|(node, value)| Element::new("attribute").with("host", node).with_some("value", value));
        Answer::Done(Element::new("attributes").holding_all(all).to_bare())
    }

    pub(super) fn ask_idle(&mut self, id: u64) -> Done {
        let Some(dc) = self.membership.dc().cloned() else {
            return Ok(());
        };
        self.tell(&dc, Message::new(messages::IDLE).with("id", id.to_string()))
    }

    /// Answers the nodes that wait until the cluster is idle.
    pub(super) fn tell_idle(&mut self) -> Done {
        if self.waiting.is_empty() || !self.dc.as_ref().is_some_and(Dc::is_idle) || !self.submitted.is_empty() {
            return Ok(());
        }
        for (to, id) in std::mem::take(&mut self.waiting) {
            let message = Message::new(messages::IDLED).with("id", id.to_string());
            self.tell(&to, message)?;
        }
        Ok(())
    }

    /// The DC's answer: the cluster is idle.
    pub(super) fn idled(&mut self, id: u64) {
        if let Some(PendingRequest::Idle { client, word }) = self.asked.remove(&id) {
            self.tools.answer(client, word, &Answer::Done(String::new()));
        }
    }

    /// lrmd's answer to question `id`: the meta-data of an agent, or why there is none.
    pub(super) fn described(&mut self, id: u64, xml: Result<String, String>) {
        let of_this =
            |(_, asked): &(&u64, &PendingRequest)| matches!(asked, PendingRequest::Meta { id: i, .. } if *i == id);
        let Some(key) = self.asked.iter().find(of_this).map(|(key, _)| *key) else {
            return;
        };
        if let Some(PendingRequest::Meta { client, word, .. }) = self.asked.remove(&key) {
            let answer = match xml {
                Ok(xml) => Answer::Done(xml),
                Err(text) => refused(1, text),
            };
            self.tools.answer(client, word, &answer);
        }
    }

    /// An order that a tool waits for is done. The last one completes its request.
    pub(super) fn request_done(&mut self, order: u64, good: bool) {
        if let Some(PendingRequest::Fence { .. }) = self.asked.get(&order)
            && let Some(PendingRequest::Fence { client, word, node }) = self.asked.remove(&order)
        {
            let answer = match good {
                true => Answer::Done(String::new()),
                false => refused(
                    code::ERROR,
                    format!("could not confirm that node {node} was fenced; see crm_mon and the log"),
                ),
            };
            return self.tools.answer(client, word, &answer);
        }
        let refusal = "the change to the CIB was refused; see the log, and try again";
        self.cleaned(order, if good { Ok(()) } else { Err(refusal) });
    }

    fn cleaned(&mut self, order: u64, result: Result<(), &'static str>) {
        self.asked.retain(|_, asked| {
            let PendingRequest::Cleanup { client, word, report } = asked else {
                return true;
            };
            report.record(order, result);
            let Some(answer) = report.answer() else { return true };
            self.tools.answer(*client, word, &answer);
            false
        });
    }

    /// Repeats the orders that tools wait for. Nodes that have left the partition answer no more: the tool is told so.
    pub(super) fn repeat_requests(&mut self) -> Done {
        let members = self.membership.members();
        let mut open = Vec::new();
        for asked in self.asked.values() {
            if let PendingRequest::Cleanup { report, .. } = asked {
                open.extend(report.open_orders());
            }
        }
        for (id, node, order) in open {
            if members.iter().any(|m| m.as_str().eq_ignore_ascii_case(&node)) {
                self.send_order(&node, &order, &messages::Reply::to_tool(id))?;
            } else {
                self.cleaned(id, Err("the node has left the partition"));
            }
        }
        Ok(())
    }

    /// Writes a transient attribute of a node.
    pub(super) fn write_attribute(&mut self, node: &str, attribute: &Attribute, why: Submitter) -> Done {
        let Some(edit) = self.attribute_edit(node, attribute) else {
            log::warn!("attribute {}: node {node} is not known", attribute.name);
            return Ok(());
        };
        self.submit(vec![edit], why)
    }

    fn attribute_edit(&self, node: &str, attribute: &Attribute) -> Option<Edit> {
        let id = self.id_of(node)?;
        let of = Node { id: &id, uname: node };
        Some(match &attribute.value {
            Some(value) => history::set(of, &[(attribute.name.clone(), value.clone())]),
            None => history::unset(of, &attribute.name),
        })
    }
}

/// A request of a tool that waits for other crmds or for lrmd.
#[derive(Debug)]
pub(super) enum PendingRequest {
    Cleanup {
        client: ClientId,
        word: &'static str,
        report: CleanupReport,
    },
    Idle {
        client: ClientId,
        word: &'static str,
    },
    Meta {
        client: ClientId,
        word: &'static str,
        id: u64,
    },
    /// A node that another crmd, or this one, fences.
    Fence {
        client: ClientId,
        word: &'static str,
        node: String,
    },
}

impl PendingRequest {
    fn client(&self) -> ClientId {
        match self {
            Self::Cleanup { client, .. } | Self::Idle { client, .. } => *client,
            Self::Meta { client, .. } | Self::Fence { client, .. } => *client,
        }
    }
}
