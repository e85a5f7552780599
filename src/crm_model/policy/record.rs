//! What a finished operation records in the status: its history entry and its fail count.

use crate::agents::status::{DEGRADED, DEGRADED_MASTER};
use crate::cib::{Element, Score};
use ha_base::time::{Duration, Wall};

/// A finished operation.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Record {
    /// The history id, which omits the number of an anonymous instance.
    pub rsc: String,
    pub class: String,
    pub provider: String,
    pub kind: String,
    pub operation: String,
    pub interval: Duration,
    pub call: i64,
    pub rc: i32,
    /// The execution status: 0 done, 2 timed out, and so on. See [`super::history::Entry`].
    pub status: i32,
    pub took: Duration,
    pub queued: Duration,
    /// When this result first occurred.
    pub at: Wall,
    pub reason: String,
    /// `ACTION:TRANSITION:EXPECTED-RC:UUID`
    pub key: String,
    pub digest: String,
    /// The names and digest of the parameters that require a restart, if the agent can reload the others.
    pub restart: Option<(String, String)>,
    /// The source and target nodes of a migration.
    pub moved: Option<(String, String)>,
}

/// The id suffixes of the entries for the last one-shot operation and for the last failure.
pub const LAST: &str = "last_0";
pub const LAST_FAILURE: &str = "last_failure_0";

impl Record {
    pub fn is_probe(&self) -> bool {
        self.operation == "monitor" && self.interval.is_zero()
    }

    pub fn expected(&self) -> i32 {
        self.key.split(':').nth(2).and_then(|rc| rc.parse().ok()).unwrap_or(0)
    }

    /// A probe does not fail merely because it finds the resource running or stopped.
    pub fn is_failure(&self) -> bool {
        let degraded = self.operation == "monitor" && [DEGRADED, DEGRADED_MASTER].contains(&self.rc);
        let found = self.status == 0 && self.is_probe() && [0, 7, 8].contains(&self.rc) || degraded;
        !found && (self.rc != self.expected() || self.status != 0)
    }

    /// The new fail count, given the previous one. `None` if the operation did not fail.
    pub fn count(&self, before: Option<&str>, start_failure_is_fatal: bool) -> Option<String> {
        if !self.is_failure() {
            return None;
        }
        let fatal = self.operation == "stop" || self.operation == "start" && start_failure_is_fatal;
        Some(match before.and_then(Score::parse) {
            _ if fatal => "INFINITY".to_owned(),
            Some(before) if before.is_infinite() => "INFINITY".to_owned(),
            before => (before.map_or(0, Score::value).max(0) + 1).to_string(),
        })
    }

    /// The names of the fail count and last failure attributes, such as `fail-count-web#monitor_10000`.
    pub fn counters(&self) -> [String; 2] {
        ["fail-count", "last-failure"]
            .map(|what| format!("{what}-{}#{}_{}", self.rsc, self.operation, self.interval.as_millis()))
    }

    /// The id of its history entry: `web_last_0`, `web_monitor_10000`.
    pub fn id(&self) -> String {
        match self.interval.as_millis() {
            0 => format!("{}_{LAST}", self.rsc),
            ms => format!("{}_{}_{ms}", self.rsc, self.operation),
        }
    }

    /// Its entry for a node's history, with the given id.
    pub fn line(&self, id: String, node: &str) -> Element {
        let ms = self.interval.as_millis();
        let mut line = Element::new("lrm_rsc_op")
            .with("id", id)
            .with("operation_key", format!("{}_{}_{ms}", self.rsc, self.operation))
            .with("operation", &self.operation)
            .with("interval", ms)
            .with("call-id", self.call)
            .with("rc-code", self.rc)
            .with("op-status", self.status)
            .with("transition-key", &self.key)
            .with("transition-magic", format!("{}:{};{}", self.status, self.rc, self.key))
            .with("on_node", node)
            .with("last-rc-change", self.at.0)
            .with("exec-time", self.took.as_millis())
            .with("queue-time", self.queued.as_millis())
            .with("exit-reason", &self.reason)
            .with("op-digest", &self.digest);
        if let Some((names, digest)) = &self.restart {
            line.set("op-force-restart", names);
            line.set("op-restart-digest", digest);
        }
        if let Some((source, target)) = &self.moved {
            line.set("migrate_source", source);
            line.set("migrate_target", target);
        }
        line
    }

    /// The empty `lrm_resource` element that holds its resource's entries.
    pub fn resource(&self) -> Element {
        let mut e = Element::new("lrm_resource")
            .with("id", &self.rsc)
            .with("type", &self.kind)
            .with("class", &self.class);
        if !self.provider.is_empty() {
            e.set("provider", &self.provider);
        }
        e
    }
}

/// A transient node attribute, as stored in the status.
pub fn attribute(node_id: &str, name: &str, value: &str) -> Element {
    Element::new("nvpair")
        .with("id", format!("status-{node_id}-{}", name.replace('#', ".")))
        .with("name", name)
        .with("value", value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_a_failure_and_what_it_counts_as() {
        #[rustfmt::skip]
        let table = [
            // operation  ms     expected rc status  fatal  before            counts as
            ("monitor",   0,     7,       7, 0,      true,  None,             None),
            ("monitor",   0,     7,       0, 0,      true,  None,             None),
            ("monitor",   0,     7,       8, 0,      true,  None,             None),
            ("monitor",   0,     7,       1, 4,      true,  None,             Some("1")),
            ("monitor",   10000, 0,       0, 0,      true,  Some("3"),        None),
            ("monitor",   10000, 8,       8, 0,      true,  None,             None),
            ("monitor",   10000, 0,       7, 0,      true,  Some("3"),        Some("4")),
            ("monitor",   10000, 0,       7, 0,      true,  Some("INFINITY"), Some("INFINITY")),
            ("monitor",   10000, 0,       1, 2,      true,  Some("x"),        Some("1")),
            ("start",     0,     0,       0, 0,      true,  None,             None),
            ("start",     0,     0,       1, 4,      true,  None,             Some("INFINITY")),
            ("start",     0,     0,       1, 4,      false, Some("1"),        Some("2")),
            ("stop",      0,     0,       1, 4,      false, None,             Some("INFINITY")),
            ("promote",   0,     0,       1, 4,      true,  None,             Some("1")),
        ];
        for (operation, ms, expected, rc, status, fatal, before, counts) in table {
            let record = Record {
                operation: operation.into(),
                interval: Duration::from_millis(ms),
                rc,
                status,
                key: format!("1:2:{expected}:u"),
                ..Record::default()
            };
            let got = record.count(before, fatal);
            assert_eq!(
                got.as_deref(),
                counts,
                "{operation} {ms} {expected} {rc} {status} {fatal} {before:?}"
            );
        }
    }

    #[test]
    fn a_line_is_read_as_what_it_was() {
        let record = Record {
            rsc: "web".into(),
            operation: "monitor".into(),
            interval: Duration::from_secs(10),
            call: 7,
            rc: 7,
            status: 0,
            took: Duration::from_millis(12),
            at: Wall(99),
            key: "3:4:0:u".into(),
            reason: "it's gone".into(),
            ..Record::default()
        };
        let entry = crate::policy::history::Entry::read(&record.line(record.id(), "n1"));
        assert_eq!((&*entry.operation, entry.interval), ("monitor", record.interval));
        assert_eq!((entry.call, entry.rc, entry.status, entry.expected), (7, 7, 0, 0));
        assert_eq!(
            (entry.at, entry.took, &*entry.reason),
            (Wall(99), record.took, "it's gone")
        );
        assert_eq!(record.id(), "web_monitor_10000");
    }
}
