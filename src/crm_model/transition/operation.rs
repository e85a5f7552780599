//! An agent operation with everything that a node needs to run it, and its message encoding.

use super::notify::NotifyVariables;
use crate::agents::operation::route;
use crate::policy::history::op_digest;
use crate::policy::input::{Input, NodeIndex, Operation as Configured, Primitive, ResourceIndex, Role};
use crate::policy::plan::Task;
use crate::policy::record::Record;
use ha_base::msg::Message;
use ha_base::time::{Duration, Wall};
use ha_scripts::status::{FAILED, NOT_RUNNING, OK as RUNNING, PROMOTED as MASTER};
use std::collections::BTreeMap;

/// The type of the message that carries an operation from the DC to a node.
pub const RUN: &str = "crmd-run";

/// An operation for a node to run.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Operation {
    pub node: String,
    /// The resource's history id.
    pub rsc: String,
    pub class: String,
    pub provider: String,
    pub kind: String,
    pub name: String,
    pub interval: Duration,
    pub timeout: Duration,
    pub start_delay: Duration,
    /// `ACTION:TRANSITION:EXPECTED-RC:UUID`
    pub key: String,
    pub digest: String,
    /// The resource's parameters and the crm's variables, without the `OCF_RESKEY_` prefix.
    pub params: BTreeMap<String, String>,
}

/// Applies new parameters without a restart. lrmd substitutes `reload` for legacy agents.
pub const RELOAD: &str = "reload-agent";

/// The expected exit code of a task.
pub fn expected(input: &Input, rsc: ResourceIndex, task: &Task) -> i32 {
    match task {
        Task::Probe => NOT_RUNNING,
        Task::Monitor(interval) if role_of(input, rsc, *interval) == Some(Role::Stopped) => NOT_RUNNING,
        Task::Monitor(interval) if role_of(input, rsc, *interval) == Some(Role::Master) => MASTER,
        _ => RUNNING,
    }
}

fn configured<'a>(primitive: &'a Primitive, name: &str, interval: Duration) -> Option<&'a Configured> {
    let mut all = primitive.operations.iter();
    all.find(|o| o.name == name && o.interval == interval)
}

fn role_of(input: &Input, rsc: ResourceIndex, interval: Duration) -> Option<Role> {
    configured(input.primitive(rsc)?, "monitor", interval)?.role
}

/// The operation's name and interval. For a cancellation, those of the cancelled operation.
pub fn name_of(task: &Task) -> (&'static str, Duration) {
    match task {
        Task::Probe => ("monitor", Duration::ZERO),
        Task::Stop => ("stop", Duration::ZERO),
        Task::Start => ("start", Duration::ZERO),
        Task::Demote => ("demote", Duration::ZERO),
        Task::Promote => ("promote", Duration::ZERO),
        Task::Reload => (RELOAD, Duration::ZERO),
        Task::MigrateTo(_) => ("migrate_to", Duration::ZERO),
        Task::MigrateFrom(_) => ("migrate_from", Duration::ZERO),
        Task::Monitor(interval) | Task::Cancel(interval) => ("monitor", *interval),
        Task::Notify { .. } => ("notify", Duration::ZERO),
    }
}

/// A probe uses the timeout of the zero-interval monitor, or else of the most frequent monitor.
fn timeout_of(input: &Input, primitive: &Primitive, task: &Task, op: Option<&Configured>) -> Duration {
    let own = op.and_then(|o| o.timeout);
    let of_monitors = || {
        let monitors = primitive.operations.iter().filter(|o| o.name == "monitor");
        monitors.min_by_key(|o| o.interval)?.timeout
    };
    let found = match task {
        Task::Probe => own.or_else(of_monitors),
        _ => own,
    };
    found.unwrap_or(input.settings.default_timeout)
}

impl Operation {
    /// Whether the resource may be running, or running in a higher role, after this operation.
    pub fn may_start(&self) -> bool {
        ["start", "promote", "migrate_from"].contains(&&*self.name)
    }

    /// Returns `None` if the resource is not a primitive.
    pub fn of(
        input: &Input,
        told: &NotifyVariables,
        rsc: ResourceIndex,
        node: NodeIndex,
        task: &Task,
        key: String,
    ) -> Option<Self> {
        let (resource, primitive) = (&input.resources[rsc], input.primitive(rsc)?);
        let (name, interval) = name_of(task);
        let op = configured(primitive, name, interval);
        let is_device_check = primitive.class == "stonith" && matches!(task, Task::Start | Task::Monitor(_));
        let of_device = primitive
            .params_on(node)
            .get("pcmk_monitor_timeout")
            .filter(|_| is_device_check);
        let of_device = of_device.and_then(|time| crate::cib::words::interval(time));
        let configured = timeout_of(input, primitive, task, op);
        let recurring = !interval.is_zero();
        let mut params = primitive.params_on(node).clone();
        if let Some(op) = op {
            params.extend(op.params.clone());
        }
        let mut meta = |name: &str, value: String| drop(params.insert(format!("CRM_meta_{name}"), value));
        meta("timeout", configured.as_millis().to_string());
        if recurring {
            meta("interval", interval.as_millis().to_string());
        }
        if let Some(op) = op {
            meta("name", name.to_owned());
            // Use the legacy role names, the only ones that Debian 12's agents understand.
            let role = op.role.map(|role| match role {
                Role::Stopped => "Stopped",
                Role::Started => "Started",
                Role::Slave => "Slave",
                Role::Master => "Master",
            });
            role.into_iter().for_each(|role| meta("role", role.to_owned()));
        }
        meta("on_node", input.nodes[node].uname.clone());
        meta("on_node_uuid", input.nodes[node].id.clone());
        if let Some((_, clones)) = input.clone_of(rsc) {
            let number = resource.id.rsplit_once(':').map_or("0", |(_, n)| n);
            meta("clone", number.to_owned());
            meta("clone_max", clones.max.to_string());
            meta("clone_node_max", clones.per_node.to_string());
            meta("globally_unique", clones.unique.to_string());
            meta("notify", clones.notify.to_string());
            if let Some((max, per_node)) = clones.promotable {
                for words in ["master", "promoted"] {
                    meta(&format!("{words}_max"), max.to_string());
                    meta(&format!("{words}_node_max"), per_node.to_string());
                }
            }
            // A monitor would keep seeing the lists of the transition that started it.
            let is_announced = matches!(
                task,
                Task::Start | Task::Stop | Task::Promote | Task::Demote | Task::Notify { .. }
            );
            if clones.notify && is_announced {
                for (name, value) in told.about(input, rsc) {
                    meta(&name, value);
                }
            }
        }
        let (source, target) = match task {
            Task::MigrateTo(target) => (node, *target),
            Task::MigrateFrom(source) => (*source, node),
            _ => (node, node),
        };
        if source != target {
            meta("migrate_source", input.nodes[source].uname.clone());
            meta("migrate_target", input.nodes[target].uname.clone());
        }
        if let Task::Notify { after, verb } = task {
            meta("notify_type", if *after { "post" } else { "pre" }.to_owned());
            meta("notify_operation", verb.as_str().to_owned());
        }
        params.insert("crm_feature_set".to_owned(), input.settings.feature_set.clone());
        Some(Self {
            node: input.nodes[node].uname.clone(),
            rsc: resource.plain.clone(),
            class: primitive.class.clone(),
            provider: primitive.provider.clone(),
            kind: primitive.kind.clone(),
            name: name.to_owned(),
            interval,
            timeout: of_device.unwrap_or(configured),
            start_delay: op.map_or(Duration::ZERO, |o| o.start_delay),
            key,
            digest: op_digest(input, primitive.params_on(node), op, recurring),
            params,
        })
    }

    /// The record for an operation whose node is alive but never reported a result.
    pub fn lost(&self, now: Wall) -> Record {
        const TIMED_OUT: i32 = 2;
        Record {
            rc: FAILED,
            status: TIMED_OUT,
            at: now,
            took: self.timeout,
            reason: "its node did not report a result".to_owned(),
            ..self.record()
        }
    }

    /// The source and target nodes of a migration.
    pub fn moved(&self) -> Option<(String, String)> {
        route(&self.params)
    }

    /// The fields of its record that are known before it runs.
    pub fn record(&self) -> Record {
        Record {
            rsc: self.rsc.clone(),
            class: self.class.clone(),
            provider: self.provider.clone(),
            kind: self.kind.clone(),
            operation: self.name.clone(),
            interval: self.interval,
            key: self.key.clone(),
            digest: self.digest.clone(),
            moved: self.moved(),
            ..Record::default()
        }
    }

    pub fn to_message(&self) -> Message {
        let ms = |d: Duration| d.as_millis().to_string();
        let mut message = Message::new(RUN)
            .with("rsc", &*self.rsc)
            .with("class", &*self.class)
            .with("provider", &*self.provider)
            .with("type", &*self.kind)
            .with("op", &*self.name)
            .with("interval", ms(self.interval))
            .with("timeout", ms(self.timeout))
            .with("start_delay", ms(self.start_delay))
            .with("key", &*self.key)
            .with("digest", &*self.digest);
        for (name, value) in &self.params {
            message.push(format!("p_{name}"), &**value);
        }
        message
    }

    /// `node` is the recipient.
    pub fn from_message(message: &Message, node: &str) -> Option<Self> {
        let text = |name: &str| message.get(name).map(str::to_owned);
        let ms = |name: &str| message.dec(name).map(Duration::from_millis);
        let params = message.fields().iter().filter_map(|f| {
            let name = f.name.strip_prefix("p_")?;
            Some((name.to_owned(), message.get(&f.name)?.to_owned()))
        });
        Some(Self {
            node: node.to_owned(),
            rsc: text("rsc")?,
            class: text("class")?,
            provider: text("provider").unwrap_or_default(),
            kind: text("type")?,
            name: text("op")?,
            interval: ms("interval")?,
            timeout: ms("timeout")?,
            start_delay: ms("start_delay")?,
            key: text("key")?,
            digest: text("digest")?,
            params: params.collect(),
        })
    }
}
