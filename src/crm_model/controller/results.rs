//! Converts the results that lrmd reports to history records and log lines.

use crate::agents::operation::{Finished, Pending};
use crate::policy::record::Record;
use ha_base::problem::IN_STATE;
use ha_scripts::agent::Agent;

pub(super) fn record_of(finished: &Finished, agent: &Agent) -> Record {
    Record {
        rsc: finished.rsc.clone(),
        class: agent.class.to_string(),
        provider: agent.provider.clone().unwrap_or_default(),
        kind: agent.name.clone(),
        operation: finished.op.clone(),
        interval: finished.interval,
        call: i64::try_from(finished.call_id).unwrap_or(i64::MAX),
        rc: finished.rc,
        status: finished.status.code(),
        took: finished.exec_time,
        queued: finished.queue_time,
        at: finished.rc_change,
        reason: finished.reason.clone(),
        key: finished.key.clone(),
        digest: finished.digest.clone(),
        restart: finished.restart.clone(),
        moved: finished.moved.clone(),
    }
}

/// The fields of a record that are known for an operation that an earlier crmd has requested.
pub(super) fn pending_record(rsc: &str, agent: &Agent, pending: &Pending) -> Record {
    Record {
        rsc: rsc.to_owned(),
        class: agent.class.to_string(),
        provider: agent.provider.clone().unwrap_or_default(),
        kind: agent.name.clone(),
        operation: pending.op.clone(),
        key: pending.key.clone(),
        digest: pending.digest.clone(),
        moved: pending.moved.clone(),
        ..Record::default()
    }
}

pub(super) fn log_result(record: &Record) {
    let ms = record.interval.as_millis();
    let (rsc, op, rc) = (&record.rsc, &record.operation, record.rc);
    let (took, status) = (record.took.as_millis(), record.status);
    match record.is_failure() {
        false => log::info!("{rsc} {op} ({ms} ms): {rc}, after {took} ms"),
        true => {
            let why = match &*record.reason {
                "" => String::new(),
                why => format!(": {why}"),
            };
            log::error!(
                target: IN_STATE, "{rsc} {op} ({ms} ms): failed with {rc} (status {status}, expected {}) after {took} ms{why}",
                record.expected()
            );
        }
    }
}
