//! This node's changes to the CIB, from their submission to their answer.

use super::messages::Reply;
use super::{Controller, NAME, Tool};
use crate::cib::edit::Origin;
use crate::cib::{Cib, Edit, Element};
use crate::fencing::machine as fencing;
use crate::membership::{Committed, Event, Refused};
use crate::protocol::Answer;
use ha_base::ids::NodeName;
use std::collections::BTreeMap;

/// Warning after a change without quorum.
const MAY_BE_LOST: &str = "it will be lost if another partition has had quorum in the meantime";

/// The purpose of a submitted change, which determines who receives the reply.
#[derive(Debug)]
pub(super) enum Submitter {
    /// A fencing result.
    Fencing {
        id: u64,
    },
    /// A node that the quorum protocol has fenced, for this action of a transition.
    SelfFenced {
        number: u64,
        id: usize,
        node: String,
    },
    /// The resources for which this node is about to self-fence.
    Culprits {
        reason: String,
    },
    /// The proof of membership for the restoration of an address.
    Expiry {
        rsc: String,
        id: u64,
    },
    Internal,
    /// This node's history. It must not be lost, so it is resubmitted until it has been written.
    History(Vec<Edit>),
    /// An action of a transition.
    Action {
        number: u64,
        id: usize,
    },
    /// A request from this or another crmd.
    Order {
        to: NodeName,
        reply: Reply,
    },
    /// A tool that is told the new version.
    Apply(Tool),
    /// A tool that is told only whether the change was made.
    Tool(Tool),
}

#[derive(Debug, Default)]
pub(super) struct Changes {
    unanswered: BTreeMap<u64, Submitter>,
    /// Changes of this node's history that were refused.
    refused: Vec<Vec<Edit>>,
}

impl Changes {
    pub fn are_answered(&self) -> bool {
        self.unanswered.is_empty()
    }

    pub fn is_writing_history(&self) -> bool {
        self.unanswered.values().any(|why| matches!(why, Submitter::History(_)))
    }
}

/// The id of a node in the status, or else in the configuration.
pub(super) fn node_id(cib: &Cib, uname: &str) -> Option<String> {
    let named = |e: &&Element| e.get("uname").is_some_and(|u| u.eq_ignore_ascii_case(uname));
    let of_status = cib.status().children_named("node_state").find(named);
    let configured = || cib.section("nodes")?.children_named("node").find(named);
    of_status.or_else(configured).map(|e| e.id().to_owned())
}

/// The name of a configured node, as it is written in the CIB.
pub(super) fn node_name(cib: &Cib, name: &str) -> Option<String> {
    let all = cib.section("nodes")?.children_named("node");
    let mut names = all.filter_map(|node| node.get("uname"));
    names.find(|uname| uname.eq_ignore_ascii_case(name)).map(str::to_owned)
}

impl Controller {
    pub(super) fn submit(&mut self, edits: Vec<Edit>, why: Submitter) {
        let origin = Origin {
            node: self.me.to_string(),
            client: NAME.to_owned(),
            user: "hacluster".to_owned(),
        };
        self.submit_as(edits, origin, why);
    }

    pub(super) fn submit_as(&mut self, edits: Vec<Edit>, origin: Origin, why: Submitter) {
        let id = self.next_id();
        self.changes.unanswered.insert(id, why);
        let written = (self.date)(self.now.wall.0);
        self.feed(Event::Submit {
            id,
            edits,
            origin,
            written,
        });
    }

    pub(super) fn submit_history(&mut self, edits: Vec<Edit>) {
        self.submit(edits.clone(), Submitter::History(edits));
    }

    pub(super) fn resubmit_history(&mut self) {
        for edits in std::mem::take(&mut self.changes.refused) {
            self.submit_history(edits);
        }
    }

    /// Cancels the selected changes, unless they have been committed.
    pub(super) fn withdraw(&mut self, is_selected: impl Fn(&Submitter) -> bool) {
        let selected = self.changes.unanswered.iter().filter(|(_, why)| is_selected(why));
        for id in selected.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.feed(Event::Withdraw { id });
        }
    }

    pub(super) fn answered(&mut self, id: u64, result: Result<Committed, Refused>) {
        let Some(why) = self.changes.unanswered.remove(&id) else {
            return;
        };
        let good = result.is_ok();
        match (why, result) {
            (Submitter::Internal | Submitter::History(_), Ok(_)) => {}
            (Submitter::Internal, Err(refused)) => log::warn!("a status update was refused: {refused}"),
            (Submitter::History(edits), Err(refused)) => {
                log::error!("this node's operation history was not written ({refused}); retrying");
                self.changes.refused.push(edits);
            }
            (Submitter::Action { number, id }, _) => self.action_over(number, id, good),
            (Submitter::SelfFenced { number, id, node }, _) => {
                if good {
                    let client = crate::fencing::BY_QUORUM.to_owned();
                    self.feed_fencer(fencing::Event::Confirmed { node, client });
                }
                self.action_over(number, id, good);
            }
            (Submitter::Expiry { rsc, id }, _) => self.expiry_answered(rsc, id, good),
            (Submitter::Culprits { reason }, _) => self.quorum.protection.condemn(reason),
            (Submitter::Fencing { id }, _) => self.feed_fencer(fencing::Event::Recorded { id, good }),
            (Submitter::Order { to, reply }, _) => self.tell(
                &to,
                Reply {
                    good: good && reply.good,
                    ..reply
                }
                .to_message(),
            ),
            (Submitter::Tool(tool), Ok(_)) => self.answer(tool, Answer::Done(String::new())),
            (Submitter::Apply(tool), Ok(Committed { version, quorum })) => {
                let warning = (!quorum).then(|| {
                    log::warn!("a change was made WITHOUT quorum: {MAY_BE_LOST}");
                    format!("a change was made WITHOUT quorum: {MAY_BE_LOST}")
                });
                self.answer(tool, Answer::Applied { version, warning });
            }
            (Submitter::Apply(tool) | Submitter::Tool(tool), Err(Refused { code, text })) => {
                self.answer(tool, Answer::Refused { code, text });
            }
        }
    }
}
