//! Failures: their counts, their expiry, and the configured response.

use super::containers;
use super::entry::Entry;
use super::input::{Input, NodeIndex, OnFail, Primitive, ResourceIndex, Role};
use crate::cib::Score;
use ha_base::time::{Duration, Wall};

/// A resource's fail count, summed over all operations, and the time of its last failure.
pub fn fail_count(input: &Input, plain: &str, n: NodeIndex) -> (Score, Wall) {
    let of = |name: &str, prefix: &str| {
        let rest = name.strip_prefix(prefix)?.strip_prefix(plain)?;
        // Old versions of Pacemaker also number the instances of anonymous clones.
        let number = rest
            .strip_prefix(':')
            .filter(|_| input.resource(plain).is_some_and(|r| input.clone_of(r).is_some()));
        let rest = number.map_or(rest, |n| n.trim_start_matches(|c: char| c.is_ascii_digit()));
        (rest.is_empty() || rest.starts_with('#')).then_some(())
    };
    let (mut count, mut last) = (Score::ZERO, Wall(0));
    for (name, value) in &input.nodes[n].transient {
        if of(name, "fail-count-").is_some() {
            count = count + Score::parse(value).unwrap_or_default();
        }
        if of(name, "last-failure-").is_some() {
            last = last.max(Wall(value.parse().unwrap_or(0)));
        }
    }
    (count, last)
}

/// Failures never expire if one of the failed operations has on-fail=block, which requires an administrator. So does a
/// failed stop under the quorum protocol.
pub(super) fn has_expired<'a>(
    input: &Input,
    r: ResourceIndex,
    last: Wall,
    mut failed: impl Iterator<Item = (&'a str, Duration)>,
) -> bool {
    let rsc = &input.resources[r];
    let timeout = rsc.failure_timeout.as_secs();
    let operations = input.primitive(r).map_or(&[][..], |p| &p.operations);
    let is_blocking = |name: &str, interval| {
        let mut found = operations.iter().filter(|o| o.name == name && o.interval == interval);
        found.any(|o| o.on_fail == Some(OnFail::Block))
    };
    let blocks =
        failed.any(|(name, interval)| is_blocking(name, interval) || (name == "stop" && input.settings.is_protected));
    timeout > 0 && last.0 > 0 && !blocks && input.settings.now.0 > last.0.saturating_add(timeout)
}

/// A dead master also fails its demotion, which replaces the monitor as the last failure. The demotion therefore
/// inherits the monitor's response, unless that would leave the instance running.
fn of_master_monitor(primitive: &Primitive) -> Option<OnFail> {
    let monitors = primitive.operations.iter().filter(|o| o.name == "monitor" && o.enabled);
    monitors
        .filter(|o| o.role == Some(Role::Master) && !o.interval.is_zero())
        .filter_map(|o| o.on_fail)
        .find(|response| ![OnFail::Ignore, OnFail::Demote].contains(response))
}

/// The response to a failed operation.
pub(super) fn reaction(input: &Input, r: ResourceIndex, primitive: &Primitive, e: &Entry) -> OnFail {
    let stop = e.operation == "stop";
    let fencing = input.settings.stonith;
    let mut operations = primitive.operations.iter();
    let operation = operations.find(|o| o.name == e.operation && o.interval == e.interval);
    let mut configured = operation.and_then(|o| o.on_fail);
    if configured.is_none() && e.operation == "demote" {
        configured = of_master_monitor(primitive);
    }
    match configured {
        // Only a master can be demoted.
        Some(OnFail::Demote) if operation.is_some_and(|o| o.name != "promote" && o.role != Some(Role::Master)) => {
            OnFail::Restart
        }
        // Fencing is disabled, so the best alternative is to keep the resource stopped.
        Some(OnFail::Fence) if !fencing => OnFail::Stop,
        // Retrying a failed stop is pointless.
        Some(OnFail::Stop | OnFail::Standby) | None if stop && fencing => OnFail::Fence,
        Some(OnFail::Stop | OnFail::Standby) | None if stop => OnFail::Block,
        Some(OnFail::RestartContainer) | None if containers::of(input, r).is_some() => OnFail::RestartContainer,
        Some(OnFail::RestartContainer) | None => OnFail::Restart,
        Some(configured) => configured,
    }
}
