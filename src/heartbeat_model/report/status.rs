//! The JSON that `getstatus` returns and the status file contains.

use ha_base::json::{Json, Typed};
use ha_base::secret;
use ha_base::status::Status;

/// The JSON of a status, with secrets hidden. The members of modes that are not in use are omitted.
pub fn to_json(status: &Status) -> Json {
    let mut json = without_secrets(status.to_json(), "");
    if let Json::Object(members) = &mut json {
        members.retain(|(name, value)| *value != Json::Null || name == "awaited");
    }
    json
}

/// The members that may quote a script.
const PROSE: [&str; 6] = ["text", "remedy", "why", "reason", "last", "obstacle"];

/// Parameters in haresources and on `respawn` lines may be passwords, and any local user may ask for the status.
fn without_secrets(json: Json, name: &str) -> Json {
    match json {
        Json::Text(text) if PROSE.contains(&name) => Json::Text(secret::scrub(&text)),
        Json::Text(text) => Json::Text(secret::hide(&text).into_owned()),
        Json::List(items) => Json::List(items.into_iter().map(|item| without_secrets(item, name)).collect()),
        Json::Object(members) => {
            let members = members.into_iter();
            Json::Object(
                members
                    .map(|(name, value)| (name.clone(), without_secrets(value, &name)))
                    .collect(),
            )
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => json,
    }
}

/// The members that hold only durations, counts or times. States that differ only in these are considered equal.
const PASSING: [&str; 14] = [
    "in_ms",
    "fenced_in_ms",
    "time",
    "since_ms",
    "unserved_ms",
    "at_most_ms",
    "late_beats",
    "longest_interval_ms",
    "packets_expected",
    "packets_missed",
    "counters",
    "owner_since",
    "problems",
    "transitions",
];

/// The state without the figures that change with every heartbeat.
pub fn lasting(json: &Json) -> Json {
    match json {
        Json::Object(members) => {
            let stays = |name: &str| !PASSING.contains(&name);
            let members = members.iter().filter(|(name, _)| stays(name));
            Json::Object(members.map(|(name, value)| (name.clone(), lasting(value))).collect())
        }
        Json::List(items) => Json::List(items.iter().map(lasting).collect()),
        Json::Null | Json::Bool(_) | Json::Number(_) | Json::Text(_) => json.clone(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::sample;

    #[test]
    fn the_json_has_everything() {
        let json = to_json(&sample(|_| {}));
        assert_eq!(Json::parse(&json.to_string()).unwrap(), json);
        assert_eq!(Status::from_json(&json), sample(|_| {}));
        assert_eq!(json.get("nodes").items().len(), 3);
        let link = &json.get("nodes").items()[1].get("links").items()[0];
        assert_eq!(link.get("status").text(), "up");
        assert_eq!(link.get("packets_missed").number(), 6);
        assert_eq!(json.get("media").items()[1].get("broken").text(), "no such device");
        let group = &json.get("groups").items()[0];
        assert_eq!(group.get("owners").items()[0].text(), "n1");
        assert_eq!(group.get("owner_since").number(), 1_763_700_000);
        assert_eq!(group.get("failed").items()[0].get("node").text(), "n2");
        assert_eq!(json.get("counters").get("takeovers").number(), 2);
        assert_eq!(json.get("transitions").items().len(), 2);
        assert!(!json.get("problems").items().is_empty());
    }

    #[test]
    fn passwords_in_haresources_are_hidden() {
        let status = sample(|status| {
            let resource = "OCF::heartbeat:X::user=me::password=S3cret";
            status.groups[0].key = resource.into();
            status.groups[0].resources = vec![status.groups[0].key.clone()];
            status.groups[0].last = "failed: passwd=\"S3cret\" is wrong".to_owned();
            status.groups[0].owners.clear();
            status.nodes[1].haresources_differ = vec![format!("node n2 does not have \"{resource}\"")];
            status.clients[0].command = "/usr/bin/watch --token=S3cret".to_owned();
        });
        let text = to_json(&status).to_string();
        assert!(text.contains("user=me::password=***"), "{text}");
        assert!(!text.contains("S3cret"), "{text}");
    }

    #[test]
    fn volatile_values_do_not_change_the_state() {
        let before = to_json(&sample(|_| {}));
        let mut text = before.to_string();
        for (old, new) in [
            ("\"late_beats\":3", "\"late_beats\":4"),
            ("\"since_ms\":65000", "\"since_ms\":66000"),
        ] {
            assert!(text.contains(old), "{old}");
            text = text.replace(old, new);
        }
        assert_eq!(lasting(&Json::parse(&text).unwrap()), lasting(&before));
        let dead = Json::parse(&text.replace("\"dead\"", "\"active\"")).unwrap();
        assert_ne!(lasting(&dead), lasting(&before));
    }
}
