//! Problems with crm resources, for the problem list at the top of `cl_status` and `crm_mon`.

use super::needed_agents::excluded_tops;
use super::view::View;
use super::warnings::{two_node_rule, warnings};
use super::{summary, why, words};
use crate::cib::words::plain;
use crate::cib::{Cib, Score, schema};
use crate::fencing::{self, Fenced, State};
use crate::language::verify::unknown_properties;
use crate::membership::TwoNodeRule;
use crate::policy::failures::fail_count;
use crate::policy::history::Failure;
use crate::policy::input::{Node, ResourceIndex, Role, Shape, Target};
use crate::policy::{links, resets};
use ha_base::status::{Problem, ProblemKind as Kind, Reported};
use ha_base::text;

/// Returns the problems, with the worst first. `unreachable` names the nodes that the quorum protocol has yet to fence.
pub fn problems(view: &View<'_>, unreachable: &[String]) -> Vec<Reported> {
    let unknown = unknown_nodes(view, unreachable);
    let mut found = Vec::new();
    if view.dc().is_some() && !view.quorate() {
        found.push(Problem::bad(Kind::NoQuorum, "crm", no_quorum(view)).reported(None));
    }
    found.extend(invalid_configuration(view.cib));
    let mut told = Vec::new();
    for &top in &view.input.tops {
        for r in parts(view, top) {
            if let Some((problem, cause)) = down(view, r, &unknown) {
                found.push(problem);
                told.extend(cause.map(|f| (f.rsc.clone(), f.node, f.at)));
            }
        }
    }
    let rest = summary::distinct(view).filter(|f| !told.contains(&(f.rsc.clone(), f.node, f.at)));
    found.extend(rest.map(|f| {
        let id = plain(&f.rsc);
        // The outage of a clone has its name too.
        let clone = view
            .input
            .resource(&f.rsc)
            .or(view.input.resource(id))
            .and_then(|r| view.input.clone_of(r));
        let object = clone.map_or(id, |(clone, _)| &view.input.resources[clone].id);
        Problem::warning(Kind::RecordedFailure, object, failed(view, f))
            .on(&view.input.nodes[f.node].uname)
            .remedy(format!("fix the cause, then run crm resource cleanup {id}"))
            .reported(Some(f.at.0))
    }));
    for (n, node) in view.members() {
        for id in resets::culprits(&view.input, n).filter(|id| view.input.resource(id).is_some()) {
            let mut text = format!(
                "node {} was reset because {id} could not be stopped, and runs it only as a last resort",
                node.uname
            );
            if view.input.settings.is_protected {
                text += "; it is not reset for it again";
            }
            let problem = Problem::warning(Kind::RecordedFailure, format!("{id} reset"), text).on(&node.uname);
            let remedy = format!("fix the cause, then run crm resource cleanup {id}");
            found.push(problem.remedy(remedy).reported(None));
        }
    }
    found.extend(dead_links(view));
    found.extend(forgotten_bans(view));
    let unheeded = misspelt(view.cib)
        .chain(view.input.complaints.iter().cloned())
        .chain(warnings(view));
    found.extend(unheeded.map(|text| Problem::of_setting(text).reported(None)));
    found.sort_by_key(|p| !p.bad);
    found
}

/// The nodes that may be running resources, but cannot say so.
pub(super) fn unknown_nodes<'a>(view: &'a View<'_>, unreachable: &[String]) -> Vec<&'a str> {
    let is_unknown = |node: &&Node| {
        (node.unclean && !node.online) || unreachable.iter().any(|name| name.eq_ignore_ascii_case(&node.uname))
    };
    view.input.nodes.iter().filter(is_unknown).map(|n| &*n.uname).collect()
}

/// Only an earlier version can have accepted such a configuration.
fn invalid_configuration(cib: &Cib) -> Option<Reported> {
    let faults = schema::check(cib);
    let first = faults.first()?;
    let more = match faults.len() - 1 {
        0 => String::new(),
        others => format!(" (and {})", text::count(others, "other error")),
    };
    let text = format!("the CIB is invalid: element {}: {}{more}", first.element, first.what);
    let remedy = "save it with cibadmin -Q, correct the errors that crm_verify -x FILE lists, and run cibadmin -R -x \
                  FILE; until then, a node that is online is never fenced";
    Some(
        Problem::bad(Kind::Configuration, "cib", text)
            .remedy(remedy)
            .reported(None),
    )
}

/// The lost nodes that are still unfenced, after an attempt in `history` has failed.
pub fn failed_fencings(view: &View<'_>, history: &[Fenced]) -> Vec<Reported> {
    let mut found = Vec::new();
    for (_, node) in view.members().filter(|(_, node)| node.unclean) {
        let name = &node.uname;
        for attempt in fencing::open(history).filter(|attempt| attempt.node.eq_ignore_ascii_case(name)) {
            if let State::Failed(why) = &attempt.state {
                let problem = Problem::bad(
                    Kind::Fencing,
                    name,
                    format!("node {name}: no device could fence it ({why})"),
                );
                let remedy = format!("power it off, and only then run crm node clearstate {name}");
                found.push(problem.remedy(remedy).reported(None));
            }
        }
    }
    found
}

/// An address on a dead interface is an outage, and on another node such an interface would spoil a failover.
fn dead_links(view: &View<'_>) -> Vec<Reported> {
    let input = &view.input;
    let mut found = Vec::new();
    for (r, n) in links::dead_links(input) {
        let id = &input.resources[r].id;
        let node = &input.nodes[n];
        let name = &node.uname;
        let problem = if node.online && view.state.running_on(r).contains(&n) {
            let text = format!("clients cannot reach resource {id}: its interface on {name} is not working");
            Problem::bad(Kind::ServiceUnreachable, id, text)
        } else if node.is_usable() && view.is_enabled(r) && !excluded_tops(input, n).contains(&input.top(r)) {
            let text = format!("node {name} is not ready for a failover: the interface for {id} is not working");
            Problem::warning(Kind::NotReady, id, text).on(name)
        } else {
            continue;
        };
        found.push(
            problem
                .remedy("check the interface, the cable and the switch")
                .reported(None),
        );
    }
    found
}

/// A ban or a move that was commanded, and that leaves a resource only one node. Other constraints are meant to last.
fn forgotten_bans(view: &View<'_>) -> Vec<Reported> {
    let input = &view.input;
    let bans = || {
        input
            .locations
            .iter()
            .filter(|l| l.score == Score::BANNED && !l.of_master)
    };
    let mut found = Vec::new();
    for ban in bans().filter(|ban| is_lasting_command(view.cib, &ban.id)) {
        if !view.is_wanted(ban.rsc) || is_device(view, ban.rsc) {
            continue;
        }
        let is_allowed = |n| !bans().any(|other| other.rsc == ban.rsc && other.node == n);
        if view.members().filter(|(n, _)| is_allowed(*n)).count() == 1 {
            let id = &input.resources[ban.rsc].id;
            let node = &input.nodes[ban.node].uname;
            let text = format!("no failover target: a command has banned resource {id} from {node}");
            let problem = Problem::warning(Kind::Maintenance, id, text).on(node);
            found.push(problem.remedy(format!("run crm resource clear {id}")).reported(None));
        }
    }
    found
}

/// A ban with a lifetime ends by itself.
fn is_lasting_command(cib: &Cib, id: &str) -> bool {
    let constraints = cib.section("constraints").into_iter().flat_map(|all| &all.children);
    let mut parts = constraints
        .filter(|constraint| constraint.id() == id)
        .flat_map(|constraint| constraint.walk());
    (id.starts_with("cli-ban-") || id.starts_with("cli-standby-")) && !parts.any(|part| part.name == "date_expression")
}

fn is_device(view: &View<'_>, r: ResourceIndex) -> bool {
    let is_stonith = |p: &ResourceIndex| view.input.primitive(*p).is_some_and(|p| p.class == "stonith");
    view.input.primitives(r).iter().all(is_stonith)
}

fn no_quorum(view: &View<'_>) -> String {
    let online = view.members().filter(|(_, n)| n.online).count();
    let consequence = match view.members().find(|(_, n)| !n.online) {
        Some((_, peer)) if two_node_rule(view).is_some_and(|rule| rule != TwoNodeRule::Explicit) => format!(
            "waiting for {0}, which may be running or have newer data. To continue without it, make sure that it is \
             off, and run stonith_admin --confirm {0}",
            peer.uname
        ),
        _ => "no-quorum-policy applies".to_owned(),
    };
    format!(
        "the crm has NO QUORUM: {online} of {} nodes are online; {consequence}",
        view.votes()
    )
}

/// Reports only near misses, because other unknown properties may be site-specific.
fn misspelt(cib: &Cib) -> impl Iterator<Item = String> {
    let sets = cib.section("crm_config").into_iter().flat_map(|s| &s.children);
    sets.flat_map(unknown_properties).filter_map(|(name, meant)| {
        Some(format!(
            "property {name} has no effect: did you mean {}? crm_attribute -D -n {name} removes it",
            meant?
        ))
    })
}

/// A group is reported through its members. The first one that is down gives the cause.
pub(super) fn parts(view: &View<'_>, top: ResourceIndex) -> Vec<ResourceIndex> {
    match &view.input.resources[top].shape {
        Shape::Group(members) => members.clone(),
        Shape::Primitive(_) | Shape::Clone(_) => vec![top],
    }
}

/// Reports a resource that should be running but is down or has no master, with the failure that explains it.
pub(super) fn down<'a>(
    view: &'a View<'_>,
    r: ResourceIndex,
    unknown: &[&str],
) -> Option<(Reported, Option<&'a Failure>)> {
    let (input, rsc) = (&view.input, &view.input.resources[r]);
    let primitives = input.primitives(r);
    let places = |p: &ResourceIndex| {
        view.state
            .running_on(*p)
            .into_iter()
            .map(|n| (n, &view.state.on[&(*p, n)]))
            .collect::<Vec<_>>()
    };
    let places: Vec<_> = primitives.iter().flat_map(places).collect();
    let names = || {
        places
            .iter()
            .map(|(n, _)| &*input.nodes[*n].uname)
            .collect::<Vec<_>>()
            .join(", ")
    };
    // A lost node may still be running the resource, but it cannot be relied on.
    let working = places
        .iter()
        .filter(|(n, here)| !here.failed && !here.blocked && input.nodes[*n].online);
    let is_starting = |pending: &Option<String>| pending.as_deref() == Some("start");
    let has_failed = |p: &ResourceIndex| {
        let count = |(n, _)| fail_count(input, &input.resources[*p].plain, n).0;
        view.members().map(count).any(|count| count > Score::ZERO)
    };
    let is_abandoned = !rsc.managed && rsc.target != Target::Stopped && primitives.iter().any(has_failed);
    let strongest = working
        .filter(|(_, here)| !is_starting(&here.pending))
        .map(|(_, here)| here.role)
        .max();
    let is_moving = view.state.moving.contains_key(&r);
    let is_duplicated = input.primitive(r).is_some() && places.len() > 1 && !is_moving;
    let is_only_on_lost_nodes = places.iter().all(|(n, _)| !input.nodes[*n].online);
    let is_stopped_device = is_device(view, r) && places.is_empty();
    let (kind, what) = match strongest {
        _ if places.iter().any(|(_, here)| here.blocked) => (Kind::ServiceBlocked, format!("is stuck on {}", names())),
        _ if is_duplicated && places.iter().all(|(_, here)| here.pending.is_none() && !here.left_over) => (
            Kind::ServiceDuplicated,
            format!("is running on SEVERAL nodes: {}", names()),
        ),
        None if is_abandoned => (
            Kind::ServiceDown,
            "has FAILED, and is not recovered because it is unmanaged".to_owned(),
        ),
        _ if !view.is_wanted(r) || primitives.is_empty() => return None,
        None if !unknown.is_empty() && is_only_on_lost_nodes && !is_stopped_device => {
            let nodes = if places.is_empty() {
                unknown.join(" or ")
            } else {
                names()
            };
            (
                Kind::ServiceUnknown,
                format!("may be running on {nodes}, which is unreachable"),
            )
        }
        None if places.is_empty() => {
            let why = why::why(view, primitives[0]).line(view);
            (Kind::ServiceDown, format!("is NOT RUNNING on any node: {why}"))
        }
        None if places.iter().any(|(_, here)| is_starting(&here.pending)) => {
            (Kind::ServiceInTransition, format!("is still starting on {}", names()))
        }
        None => (Kind::ServiceFailing, format!("is NOT WORKING on {}", names())),
        Some(Role::Started | Role::Slave) if input.is_promotable(r) && rsc.target == Target::Any => {
            let is_chosen = primitives.iter().any(|p| view.plan().places.role[*p] == Role::Master);
            if is_chosen {
                (
                    Kind::ServiceInTransition,
                    "has no master: an instance is waiting to be promoted".to_owned(),
                )
            } else {
                (
                    Kind::ServiceDown,
                    "has no master: no instance has a master score of 0 or more (see crm_simulate -Ls)".to_owned(),
                )
            }
        }
        Some(_) => return None,
    };
    let is_own = |f: &&Failure| primitives.iter().any(|p| input.resources[*p].plain == plain(&f.rsc));
    let cause = view.state.failures.iter().filter(is_own).max_by_key(|f| f.at);
    // A device is often banned from its own target. The absence of the other node is reported already.
    let has_absent_node = view.members().any(|(_, node)| !node.is_usable());
    let is_broken = view
        .state
        .failures
        .iter()
        .filter(is_own)
        .any(|f| input.nodes[f.node].is_usable());
    let is_absent = matches!(kind, Kind::ServiceDown | Kind::ServiceUnknown);
    if is_device(view, r) && is_absent && has_absent_node && !is_broken {
        return None;
    }
    let noun = if is_device(view, r) { "fence device" } else { "resource" };
    let text = match cause {
        Some(f) => format!("{noun} {} {what}; {}", rsc.id, failed(view, f)),
        None => format!("{noun} {} {what}", rsc.id),
    };
    Some((Problem::bad(kind, &rsc.id, text).reported(cause.map(|f| f.at.0)), cause))
}

fn failed(view: &View<'_>, f: &Failure) -> String {
    let reason = match &*f.reason {
        "" => words::rc(f.rc),
        reason => reason,
    };
    let node = &view.input.nodes[f.node].uname;
    format!("{} of {} failed on {node}: {reason}", f.operation, plain(&f.rsc))
}

#[cfg(test)]
mod tests {
    use super::*;
    use ha_base::time::Wall;

    const CIB: &str = "<cib have-quorum='QUORUM' dc-uuid='1' epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-1.2'>\
        <configuration><crm_config><cluster_property_set id='o'>\
        <nvpair id='o-s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
        <nodes><node id='1' uname='a' type='normal'/><node id='2' uname='b' type='normal'/></nodes>\
        <resources><primitive id='web' class='ocf' provider='heartbeat' type='nginx'>META</primitive></resources><constraints/>\
        </configuration><status><node_state id='1' uname='a' crmd='online' join='member' expected='member' ha='active' in_ccm='true'>\
        <lrm id='1'><lrm_resources><lrm_resource id='web' class='ocf' provider='heartbeat' type='nginx'>\
        <lrm_rsc_op id='web_last_failure_0' operation='start' operation_key='web_start_0' call-id='5' rc-code='RC' op-status='STATUS' \
        interval='0' last-rc-change='900' exit-reason='no such file'/><lrm_rsc_op id='web_last_0' operation='LAST' \
        operation_key='web_LAST_0' call-id='6' rc-code='0' op-status='0' interval='0' last-rc-change='901'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>";

    #[test]
    fn a_commanded_ban_that_leaves_no_failover_target_is_reported() {
        for (id, is_reported) in [
            ("cli-ban-web-on-b", true),
            ("cli-restart-web", false),
            ("never-on-b", false),
        ] {
            let ban =
                format!("<constraints><rsc_location id='{id}' rsc='web' node='b' score='-INFINITY'/></constraints>");
            let cib = Cib::parse(&CIB.replace("<constraints/>", &ban).replace("META", "")).unwrap();
            let found = problems(&View::new(&cib, Wall(1000)), &[]);
            assert_eq!(
                found.iter().any(|p| p.text.contains("crm resource clear web")),
                is_reported,
                "{found:?}"
            );
        }
    }

    #[test]
    fn a_fence_device_is_down_while_a_node_is_lost_only_if_it_has_failed_on_a_usable_node() {
        const STANDBY: &str = "uname='a' type='normal'><instance_attributes id='i'>\
                               <nvpair id='s' name='standby' value='on'/></instance_attributes></node>";
        const ONLINE: &str = "uname='a' type='normal'/>";
        let table = [
            (ONLINE, "0", "0", None),
            (ONLINE, "1", "4", Some("fence device web is NOT RUNNING")),
            (STANDBY, "1", "4", None),
        ];
        for (node, rc, status, expected) in table {
            let text = CIB
                .replace(ONLINE, node)
                .replace("class='ocf' provider='heartbeat'", "class='stonith'")
                .replace("QUORUM", "1")
                .replace("META", "")
                .replace("RC", rc)
                .replace("LAST", "stop")
                .replace("STATUS", status);
            let cib = Cib::parse(&text).unwrap();
            let found = problems(&View::new(&cib, Wall(1000)), &["b".to_owned()]);
            let outage = found.iter().find(|p| p.kind.is_outage());
            assert_eq!(outage.and_then(|p| p.text.split(" on any node").next()), expected);
        }
    }

    #[test]
    fn pending_starts_and_failed_unmanaged_resources_are_problems_and_a_stopped_group_is_not() {
        let meta = |name, value| {
            format!("<meta_attributes id='m'><nvpair id='n' name='{name}' value='{value}'/></meta_attributes>")
        };
        let web = "<primitive id='web' class='ocf' provider='heartbeat' type='nginx'>";
        let first = format!(
            "<group id='g'><primitive id='ip' class='lsb' type='x'>{}</primitive>",
            meta("target-role", "Stopped")
        );
        let count = "<transient_attributes id='1'><instance_attributes id='t'><nvpair id='f' name='fail-count-web' value='1'/>\
                     </instance_attributes></transient_attributes><lrm id";
        let good = CIB.replace("QUORUM", "1").replace("RC", "0").replace("STATUS", "0");
        let stopped = good.replace("LAST", "stop");
        let pending = good.replace("LAST", "start").replace(
            "call-id='6' rc-code='0' op-status='0'",
            "call-id='-1' rc-code='193' op-status='-1'",
        );
        let pending = pending.replace(
            "id='web_last_failure_0' operation='start' operation_key='web_start_0'",
            "id='x' operation='stop' operation_key='web_stop_0'",
        );
        for (text, want) in [
            (pending, Some("is still starting on a")),
            (
                stopped
                    .replace("META", &meta("is-managed", "false"))
                    .replace("<lrm id", count),
                Some("unmanaged"),
            ),
            (stopped.replace("META", &meta("is-managed", "false")), None),
            (
                stopped
                    .replace(web, &(first + web))
                    .replace("</resources>", "</group></resources>"),
                None,
            ),
        ] {
            let cib = Cib::parse(&text.replace("META", "")).unwrap();
            let found = problems(&View::new(&cib, Wall(1000)), &[]);
            let is_right = want.map_or(found.is_empty(), |want| {
                found.iter().any(|p| p.bad && p.text.contains(want))
            });
            assert!(is_right, "{want:?}: {found:?}");
        }
    }

    #[test]
    fn an_outage_is_reported_once_with_its_cause() {
        let stopped = "<meta_attributes id='m'><nvpair id='m-t' name='target-role' value='Stopped'/></meta_attributes>";
        #[rustfmt::skip]
        let table: &[(&str, &str, &str, &str, &[&str])] = &[
            // quorum  meta     rc   status
            ("1",      "",      "0", "0",    &[]),
            ("1",      "",      "1", "4",    &["! resource web is NOT RUNNING on any node: it is being started on a; start of web \
                                                failed on a: no such file (900)"]),
            ("1",      stopped, "0", "0",    &[]),
            ("0",      "",      "0", "0",    &["! the crm has NO QUORUM: 1 of 2 nodes are online; waiting for b, which may be \
                                                running or have newer data. To continue without it, make sure that it is \
                                                off, and run stonith_admin --confirm b"]),
        ];
        for (quorum, meta, rc, status, want) in table {
            let text = CIB
                .replace("QUORUM", quorum)
                .replace("META", meta)
                .replace("RC", rc)
                .replace("LAST", if *rc == "0" { "start" } else { "stop" })
                .replace("STATUS", status);
            let cib = Cib::parse(&text).unwrap();
            let got: Vec<String> = problems(&View::new(&cib, Wall(1000)), &[])
                .into_iter()
                .map(|p| {
                    let since = p.since.map_or(String::new(), |at| format!(" ({at})"));
                    format!("{}{}{since}", if p.bad { "! " } else { "" }, p.text)
                })
                .collect();
            assert_eq!(got, *want, "{quorum} {rc} {meta}");
        }
    }
}
