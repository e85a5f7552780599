//! The record of a case. The agents of all nodes and the test append these lines to one file:
//!
//! * `step TEXT`: a step begins;
//! * `begin NODE RESOURCE ACTION`, followed by tab-separated variables, and `end NODE RESOURCE RESULT`;
//! * `fenced NODE`;
//! * `idle`: the cluster has nothing to do, so the calls that follow are its lasting monitors;
//! * `found TEXT`: a running instance or a fail count at the end of the step.

use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Debug, Default)]
pub struct Call {
    pub node: String,
    pub rsc: String,
    /// For a notification, its type and operation, such as `pre-stop`.
    pub action: String,
    pub variables: BTreeMap<String, String>,
    pub result: String,
    /// Line numbers. A call that has not ended has no result.
    pub begin: usize,
    pub end: usize,
}

impl Call {
    /// A variable without what is arbitrary: the IDs of nodes, the numbers of anonymous instances, and hence their order.
    pub fn value(&self, name: &str) -> Option<Vec<&str>> {
        let value = self.variables.get(name)?;
        if name == "CRM_meta_on_node_uuid" || name == "CRM_meta_clone" {
            return Some(Vec::new());
        }
        let mut words: Vec<&str> = value.split(' ').filter_map(|word| word.split(':').next()).collect();
        words.sort_unstable();
        Some(words)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Period {
    pub step: String,
    /// The number of its first line.
    pub begin: usize,
    /// Everything except recurring monitors. A fencing is a call for the resource `power` on its target.
    pub calls: Vec<Call>,
    pub monitors: Vec<Call>,
    pub found: BTreeSet<String>,
}

fn begin(number: usize, text: &str) -> Call {
    let mut fields = text.split('\t');
    let words: Vec<&str> = fields.next().unwrap().split(' ').collect();
    let pairs = fields.filter_map(|field| field.split_once('='));
    let variables: BTreeMap<String, String> = pairs.map(|(name, value)| (name.into(), value.into())).collect();
    let action = match words[2] {
        "notify" => format!(
            "{}-{}",
            variables["CRM_meta_notify_type"], variables["CRM_meta_notify_operation"]
        ),
        other => other.to_owned(),
    };
    Call {
        node: words[0].to_owned(),
        rsc: words[1].to_owned(),
        action,
        variables,
        result: String::new(),
        begin: number,
        end: number,
    }
}

pub fn parse(text: &str) -> Vec<Period> {
    let mut periods: Vec<Period> = Vec::new();
    for (number, line) in text.lines().enumerate() {
        let (kind, rest) = line.split_once(' ').unwrap_or((line, ""));
        if kind == "step" {
            periods.push(Period {
                begin: number,
                ..Period::default()
            });
        }
        let period = periods.last_mut().expect("a step comes first");
        match kind {
            "step" => period.step = rest.to_owned(),
            "begin" => match begin(number, rest) {
                call if call.action == "monitor" => period.monitors.push(call),
                call => period.calls.push(call),
            },
            "end" => {
                let words: Vec<&str> = rest.split(' ').collect();
                let all = period.calls.iter_mut().chain(&mut period.monitors);
                let own = all.filter(|call| call.node == words[0] && call.rsc == words[1] && call.result.is_empty());
                if let Some(call) = own.max_by_key(|call| call.begin) {
                    call.result = words[2].to_owned();
                    call.end = number;
                }
            }
            "fenced" => period.calls.push(begin(number, &format!("{rest} power fence"))),
            "idle" => period.monitors.clear(),
            "found" => drop(period.found.insert(rest.to_owned())),
            _ => panic!("line {number}: {line}"),
        }
    }
    periods
}
