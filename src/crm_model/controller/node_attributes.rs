//! Requests to set and list transient node attributes.

use super::changes::{Submitter, node_id, node_name};
use super::tools::refused;
use super::{Controller, Tool};
use crate::acl::Acl;
use crate::cib::{Edit, Element, schema};
use crate::protocol::{Answer, Attribute, Delay, code};
use crate::transition::history::{self, Node};

impl Controller {
    pub(super) fn set_attribute(&mut self, tool: Tool, acl: Option<&Acl>, attribute: Attribute) -> Result<(), Answer> {
        let node = attribute.node.clone().unwrap_or_else(|| self.me.to_string());
        let node = node_name(self.cib(), &node).unwrap_or(node);
        let unknown = || refused(code::NO_SUCH_OBJECT, format!("node {node}: no such node"));
        let edit = self.attribute_edit(&node, &attribute).ok_or_else(unknown)?;
        let pair = Element::new("nvpair")
            .with("name", &attribute.name)
            .with_some("value", attribute.value.as_ref());
        if let Some(fault) = schema::unwritable(&pair).next() {
            return Err(refused(code::BAD_DATA, fault.what));
        }
        self.permit(acl, vec![edit])?;
        if self.is_private(&attribute) {
            let (now, me) = (self.now.wall.0, self.me.as_str());
            let message = self.private.set(now, me, &node, &attribute.name, attribute.value);
            self.send(None, message.map_err(|why| refused(code::BAD_DATA, why))?);
        } else if let Some(attribute) = self.dampen(&node, attribute) {
            self.write_attribute(&node, &attribute, Submitter::Tool(tool));
            return Ok(());
        }
        self.answer(tool, Answer::Done(String::new()));
        Ok(())
    }

    /// Returns the value if it must be written immediately.
    fn dampen(&mut self, uname: &str, attribute: Attribute) -> Option<Attribute> {
        let id = node_id(self.cib(), uname)?;
        let written = history::attributes_of(self.cib(), Node { id: &id, uname }).remove(&attribute.name);
        let update = self.attributes.put(self.now.mono, uname, attribute, written);
        if let Some(message) = update.broadcast {
            self.send(None, message);
        }
        update.write
    }

    pub(super) fn write_dampened(&mut self) {
        let due = self.attributes.take(self.now.mono);
        let edits: Vec<Edit> = due
            .iter()
            .filter_map(|(node, value)| self.attribute_edit(node, value))
            .collect();
        if !edits.is_empty() {
            self.submit(edits, Submitter::Internal);
        }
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

    /// A user who is restricted by ACLs sees only the CIB, and none of these values.
    pub(super) fn unwritten(&self, acl: Option<&Acl>, name: &str) -> Answer {
        let private = self.private.values(name).filter(|(_, value)| value.is_some());
        let all = private.chain(self.attributes.values(name)).filter(|_| acl.is_none());
        let all = all.map(|(node, value)| Element::new("attribute").with("host", node).with_some("value", value));
        Answer::Done(Element::new("attributes").holding_all(all).to_bare())
    }

    /// Writes a transient attribute of a node.
    pub(super) fn write_attribute(&mut self, node: &str, attribute: &Attribute, why: Submitter) {
        let Some(edit) = self.attribute_edit(node, attribute) else {
            log::warn!("attribute {}: node {node} is not known", attribute.name);
            return;
        };
        self.submit(vec![edit], why);
    }

    fn attribute_edit(&self, node: &str, attribute: &Attribute) -> Option<Edit> {
        let id = node_id(self.cib(), node)?;
        let of = Node { id: &id, uname: node };
        Some(match &attribute.value {
            Some(value) => history::set(of, &[(attribute.name.clone(), value.clone())]),
            None => history::unset(of, &attribute.name),
        })
    }
}
