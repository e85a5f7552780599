//! Each node sends the serious problems of its own machine with its claims, so that every status shows them.

use crate::groups::messages::{CLAIMS, PROBLEMS};
use ha_base::json::{Json, Typed};
use ha_base::msg::Message;
use ha_base::status::{Problem, Reported, Severity, Status};
use ha_base::{secret, text};

/// These limits keep the claims short enough for a serial line.
const MAX_PROBLEMS: usize = 4;
const MAX_CHARACTERS: usize = 300;

fn shortened(line: &str) -> String {
    text::line(&secret::scrub(line)).chars().take(MAX_CHARACTERS).collect()
}

/// The field for this node's peers. It is empty if there is nothing to tell.
pub fn field(status: &Status) -> String {
    let is_own = |problem: &&Problem| match &problem.node {
        Some(node) => *node == status.node,
        None => problem.group.is_some(),
    };
    let serious = status
        .problems
        .iter()
        .filter(|problem| problem.severity == Severity::Bad);
    let shared = serious.filter(is_own).take(MAX_PROBLEMS).map(|problem| Reported {
        text: shortened(&problem.text),
        kind: problem.kind,
        object: shortened(&problem.object),
        urgent: problem.urgent,
        ..Reported::default()
    });
    match shared.collect::<Vec<_>>() {
        all if all.is_empty() => String::new(),
        all => all.to_json().to_string(),
    }
}

/// The problems of the sender, if the message is one that would have them.
pub fn read(sender: &str, message: &Message) -> Option<Vec<Reported>> {
    message.get(CLAIMS)?;
    let json = message.get(PROBLEMS).and_then(|text| Json::parse(text).ok());
    let all = json.as_ref().map(Vec::<Reported>::from_json).unwrap_or_default();
    let problems = all.into_iter().take(MAX_PROBLEMS).map(|problem| Reported {
        client: format!("node {sender}"),
        text: shortened(&problem.text),
        bad: true,
        kind: problem.kind,
        object: shortened(&problem.object),
        node: Some(sender.to_owned()),
        urgent: problem.urgent,
        ..Reported::default()
    });
    Some(problems.collect())
}
