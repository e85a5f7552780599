//! The connections of tools. Requests that only read are answered here, and the others are passed to the controller.

use ha_base::ids::ClientId;
use ha_base::msg::request::{Identity, field};
use ha_conf::access::OWN_USER;
use ha_crm_model::acl::{self, Acl};
use ha_crm_model::cib::document::Part;
use ha_crm_model::cib::edit::Origin;
use ha_crm_model::cib::{Cib, Version};
use ha_crm_model::controller::{Controller, Event, Tool, ToolRequest};
use ha_crm_model::fencing::Order;
use ha_crm_model::protocol::{self, Answer, Conversation, Request, cib_text, code};
use ha_ipc::place;
use ha_ipc::server::{Server, ServerEvent};
use ha_scripts::agent::Agent;
use ha_sys::files;
use ha_sys::poll::{Ready, Want};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// Messages of named clients that are taken in one turn. Tools are casual clients.
const ROOM: usize = 64;

#[derive(Debug, Default)]
struct Talk {
    conversation: Conversation,
    watches: bool,
}

/// The conversations with tools.
#[derive(Debug)]
pub(super) struct ToolServer {
    server: Server,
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
    pub fn tell_watchers(&mut self) {
        let Some(version) = self.changed.take() else { return };
        let message = protocol::changed(version);
        for (client, _) in self.talks.iter().filter(|(_, t)| t.watches) {
            self.server.reply(*client, &message);
        }
    }

    pub fn wants(&self) -> Vec<Want<'_>> {
        self.server.wants()
    }

    pub fn pump(&mut self, ready: &[Ready]) -> Vec<ServerEvent> {
        self.server.pump(ready, ROOM)
    }

    /// Returns the event for the controller, if there is one.
    pub fn serve(&mut self, controller: &Controller, event: ServerEvent) -> Option<Event> {
        let (client, who, message) = match event {
            ServerEvent::Request { client, who, message } => (client, who, message),
            ServerEvent::Gone { client, .. } => return Some(self.forget(client)),
        };
        let request = Request::read(&message).map_err(|text| Answer::Refused {
            code: code::USAGE,
            text,
        });
        match request.and_then(|request| self.request(controller, client, &who, request)) {
            Ok(event) => event,
            Err(answer) => {
                self.answer(client, message.get(field::REQTYPE).unwrap_or_default(), &answer);
                None
            }
        }
    }

    fn forget(&mut self, client: ClientId) -> Event {
        self.talks.remove(&client);
        Event::ToolGone(client)
    }

    /// `Err` is an answer that needs no decision of the controller, whether or not it is a refusal.
    fn request(
        &mut self,
        controller: &Controller,
        client: ClientId,
        who: &Identity,
        request: Request,
    ) -> Result<Option<Event>, Answer> {
        let (word, done) = (request.word(), || Answer::Done(String::new()));
        let request = match request {
            Request::SignOn => {
                self.talks.insert(client, Talk::default());
                self.server
                    .reply(client, &protocol::welcome(&controller.cluster().node));
                return Ok(None);
            }
            Request::SignOff => {
                self.server.drop_client(client);
                return Ok(Some(self.forget(client)));
            }
            Request::Cluster => return Err(Answer::Cluster(Box::new(controller.cluster()))),
            Request::Cib { offset, part } => return Err(self.read_cib(controller, client, who, offset, part)),
            Request::Watch => {
                self.talks.entry(client).or_default().watches = true;
                return Err(done());
            }
            Request::Apply { text, last, program } => {
                let talk = self.talks.entry(client).or_default();
                let edits = talk.conversation.edits(&text, last)?.ok_or_else(done)?;
                let origin = Origin {
                    node: controller.cluster().node,
                    client: program,
                    user: user(who.uid),
                };
                ToolRequest::Apply { edits, origin }
            }
            Request::Cleanup { rsc, node } => ToolRequest::Cleanup {
                only_failed: rsc.is_none(),
                rsc,
                node,
            },
            Request::Refresh { rsc, node } => ToolRequest::Cleanup {
                only_failed: false,
                rsc,
                node,
            },
            Request::Fail { rsc, node } => ToolRequest::Fail { rsc, node },
            Request::Attribute(attribute) => ToolRequest::Attribute(attribute),
            Request::Unwritten { name } => ToolRequest::Unwritten { name },
            Request::Fence { node, how, program } => ToolRequest::Fence(Order {
                node,
                action: how,
                client: program,
            }),
            Request::Confirmed { node } => ToolRequest::Confirmed { node },
            Request::Fenced { forget } => ToolRequest::Fenced { forget },
            Request::Idle => ToolRequest::Idle,
            Request::Meta { class, provider, kind } => {
                let agent = Agent::new(&class, Some(&*provider).filter(|p| !p.is_empty()), &kind);
                ToolRequest::Meta(agent.map_err(|why| Answer::Refused {
                    code: code::NO_SUCH_OBJECT,
                    text: why.to_string(),
                })?)
            }
            Request::NodeRemove { node } => ToolRequest::NodeRemove { node },
        };
        let (tool, acl) = (Tool { client, word }, self.acl(controller.cib(), who));
        Ok(Some(Event::Tool { tool, acl, request }))
    }

    /// The ACLs of a user, or `None` if the user is unrestricted.
    fn acl(&self, cib: &Cib, who: &Identity) -> Option<Acl> {
        if who.uid == 0 || Some(who.uid) == self.own_user || !acl::is_enabled(cib) {
            return None;
        }
        let user = user(who.uid);
        Acl::of(cib, &user, &ha_sys::process::groups_of(&user))
    }

    /// Offset 0 takes a snapshot of what the user may read. Other offsets continue from that snapshot.
    fn read_cib(
        &mut self,
        controller: &Controller,
        client: ClientId,
        who: &Identity,
        offset: usize,
        part: Part,
    ) -> Answer {
        let mut cib = Cow::Borrowed(controller.cib());
        if offset == 0 && !controller.has_joined() {
            cib = Cow::Owned(of_disk(&cib));
        }
        if let Some(acl) = self.acl(controller.cib(), who).filter(|_| offset == 0) {
            match acl.readable(&cib) {
                Ok(readable) => cib = Cow::Owned(readable),
                Err(why) => return Answer::denied(&why),
            }
        }
        let talk = self.talks.entry(client).or_default();
        talk.conversation.cib(offset, || match (&cib, part) {
            (Cow::Borrowed(cib), Part::Whole) => self.text.get_or_insert_with(|| cib_text(cib)).clone(),
            (cib, part) => cib_text(&cib.only(part)),
        })
    }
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

/// The CIB of a node that has not joined the cluster. It has neither quorum nor a DC.
fn of_disk(cib: &Cib) -> Cib {
    let mut root = cib.root().clone();
    root.set("have-quorum", "0");
    root.unset("dc-uuid");
    Cib::from_element(root).unwrap_or_else(|_| cib.clone())
}
