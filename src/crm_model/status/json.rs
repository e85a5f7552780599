//! The cluster state as JSON, for `crm_mon --json` and hb_gui. crm_mon(8) documents the keys.

use super::summary::{distinct, lrm_resources};
use super::view::View;
use super::{states, why, words};
use crate::cib::Cib;
use crate::policy::history::{Entry, Failure, PENDING};
use crate::policy::input::{Node, NodeIndex, ResourceIndex, Shape, Target};
use ha_base::json::{Json, list, object};
use ha_base::secret;
use ha_base::time::{Duration, Wall};

pub fn status(cib: &Cib, now: Wall) -> Json {
    let view = View::new(cib, now);
    let shown = view.input.tops.iter().copied().filter(|r| view.is_shown(*r));
    object([
        ("version", view.version().into()),
        ("time", now.0.into()),
        ("dc", view.dc().map(|(name, _)| name).into()),
        ("quorum", view.quorate().into()),
        ("maintenance", view.input.settings.maintenance.into()),
        ("nodes", list(view.members(), |(_, n)| node(&view, n))),
        ("resources", list(shown, |r| resource(&view, r))),
        ("failures", list(distinct(&view), |f| failure(&view, f))),
        ("operations", Json::List(operations(&view))),
    ])
}

fn millis(d: Duration) -> Json {
    Json::Number(u64::try_from(d.as_millis()).unwrap_or(u64::MAX))
}

/// Exit statuses are never negative.
fn number(rc: i32) -> Json {
    Json::Number(u64::try_from(rc).unwrap_or(0))
}

fn node(view: &View<'_>, node: &Node) -> Json {
    object([
        ("name", node.uname.as_str().into()),
        ("state", view.mode(node).into()),
        ("online", node.online.into()),
        ("standby", node.standby.into()),
        ("maintenance", node.maintenance.into()),
        ("unclean", node.unclean.into()),
    ])
}

fn resource(view: &View<'_>, r: ResourceIndex) -> Json {
    let rsc = &view.input.resources[r];
    let (kind, agent, members): (_, _, &[ResourceIndex]) = match &rsc.shape {
        Shape::Primitive(primitive) => ("primitive", Some(primitive.agent()), &[]),
        Shape::Group(members) => ("group", None, members),
        Shape::Clone(clones) if clones.promotable.is_some() => ("master", None, &clones.instances),
        Shape::Clone(clones) => ("clone", None, &clones.instances),
    };
    let why = match rsc.shape {
        Shape::Primitive(_) => why::why(view, r),
        Shape::Group(_) | Shape::Clone(_) => why::StopReasons::default(),
    };
    object([
        ("id", rsc.id.as_str().into()),
        ("kind", kind.into()),
        (
            "state",
            view.input
                .tops
                .contains(&r)
                .then(|| states::of(view, r).as_str())
                .into(),
        ),
        ("agent", agent.as_deref().into()),
        ("managed", rsc.managed.into()),
        ("maintenance", rsc.maintenance.into()),
        ("orphan", rsc.orphan.into()),
        ("stopped", (rsc.target == Target::Stopped).into()),
        ("on", list(view.state.running_on(r), |n| place(view, r, n))),
        ("why_not", list(&why.everywhere, |w| w.as_str().into())),
        ("not_on", list(&why.not_on, |(n, why)| not_on(view, *n, why))),
        ("ordered", Json::List(ordered(view, r))),
        ("members", list(members, |m| resource(view, *m))),
    ])
}

fn place(view: &View<'_>, r: ResourceIndex, n: NodeIndex) -> Json {
    let here = &view.state.on[&(r, n)];
    object([
        ("node", view.input.nodes[n].uname.as_str().into()),
        ("role", words::role(&view.input, r, here.role).into()),
        ("since", here.since.0.into()),
        ("failed", here.failed.into()),
        ("blocked", here.blocked.into()),
        ("pending", here.pending.as_deref().into()),
    ])
}

fn not_on(view: &View<'_>, n: NodeIndex, why: &str) -> Json {
    object([("node", view.input.nodes[n].uname.as_str().into()), ("why", why.into())])
}

/// The constraints left by commands such as `crm resource migrate`, which `crm resource unmigrate` removes.
fn ordered(view: &View<'_>, r: ResourceIndex) -> Vec<Json> {
    let manual = ["cli-prefer-", "cli-ban-", "cli-standby-"];
    let all = view.input.locations.iter().filter(|l| l.rsc == r);
    all.filter(|l| manual.iter().any(|start| l.id.starts_with(start)))
        .map(|l| {
            object([
                ("node", view.input.nodes[l.node].uname.as_str().into()),
                ("away", (l.score.value() < 0).into()),
            ])
        })
        .collect()
}

fn failure(view: &View<'_>, f: &Failure) -> Json {
    object([
        ("resource", f.rsc.as_str().into()),
        ("node", view.input.nodes[f.node].uname.as_str().into()),
        ("operation", f.operation.as_str().into()),
        ("interval_ms", millis(f.interval)),
        ("time", f.at.0.into()),
        ("took_ms", millis(f.took)),
        ("rc", number(f.rc)),
        ("result", words::rc(f.rc).into()),
        ("status", words::status(f.status).into()),
        ("reason", (&*secret::hide(&f.reason)).into()),
    ])
}

/// The latest operations of each resource on each node, oldest first. The status keeps no older ones.
fn operations(view: &View<'_>) -> Vec<Json> {
    let mut all: Vec<(Wall, i64, Json)> = Vec::new();
    for state in view.cib.status().children_named("node_state") {
        let node = state.get("uname").unwrap_or(state.id());
        for history in lrm_resources(state) {
            for e in history.children_named("lrm_rsc_op").map(Entry::read) {
                if e.status == PENDING || e.operation == "notify" || e.is_probe() && e.rc == 7 {
                    continue;
                }
                let json = object([
                    ("time", e.at.0.into()),
                    ("resource", history.id().into()),
                    ("node", node.into()),
                    ("operation", words::operation(&e).into()),
                    ("interval_ms", millis(e.interval)),
                    ("rc", number(e.rc)),
                    ("took_ms", millis(e.took)),
                ]);
                all.push((e.at, e.call, json));
            }
        }
    }
    all.sort_by_key(|(at, call, _)| (*at, *call));
    all.into_iter().map(|(.., json)| json).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = "<cib have-quorum='1' dc-uuid='u1'><configuration>\
        <crm_config><cluster_property_set id='o'><nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set>\
        </crm_config><nodes><node id='u1' uname='n1'/><node id='u2' uname='n2'/></nodes>\
        <resources><group id='web'><primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'/></group>\
        <primitive id='db' class='lsb' type='db'/></resources>\
        <constraints><rsc_location id='cli-prefer-web' rsc='web' node='n1' score='INFINITY'/></constraints></configuration><status>\
        <node_state id='u1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><transient_attributes id='u1'>\
        <instance_attributes id='t'><nvpair id='t-f' name='fail-count-db' value='INFINITY'/></instance_attributes>\
        </transient_attributes><lrm id='u1'><lrm_resources>\
        <lrm_resource id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><lrm_rsc_op id='vip_start_0' operation='start' \
        interval='0' call-id='3' rc-code='0' op-status='0' last-rc-change='100' exec-time='7' transition-key='1:1:0:x'/></lrm_resource>\
        <lrm_resource id='db' class='lsb' type='db'><lrm_rsc_op id='db_last_failure_0' operation='start' interval='0' call-id='4' \
        rc-code='1' op-status='0' last-rc-change='101' exit-reason='no disk, password=abc' transition-key='2:1:0:x'/><lrm_rsc_op id='db_stop_0' \
        operation='stop' interval='0' call-id='5' rc-code='0' op-status='0' last-rc-change='102' \
        transition-key='3:1:0:x'/></lrm_resource>\
        </lrm_resources></lrm></node_state></status></cib>";

    #[test]
    fn the_state_says_who_runs_what_and_why_the_rest_does_not_run() {
        let cib = Cib::parse(CIB).unwrap();
        let json = status(&cib, Wall(200));
        assert_eq!(Json::parse(&json.to_string()).unwrap(), json);
        assert_eq!((json.get("dc").text(), json.get("quorum").is_true()), ("n1", true));
        let nodes: Vec<&str> = json
            .get("nodes")
            .items()
            .iter()
            .map(|n| n.get("state").text())
            .collect();
        assert_eq!(nodes, ["online", "OFFLINE"]);
        let [web, db] = json.get("resources").items() else {
            panic!("{json}")
        };
        let vip = &web.get("members").items()[0];
        let place = &vip.get("on").items()[0];
        assert_eq!((place.get("node").text(), place.get("since").number()), ("n1", 100));
        assert_eq!(web.get("ordered").items()[0].get("node").text(), "n1");
        assert_eq!([web, db].map(|top| top.get("state").text()), ["running", "down"]);
        assert!(db.get("on").items().is_empty());
        let not_on: Vec<&str> = db.get("not_on").items().iter().map(|n| n.get("node").text()).collect();
        assert_eq!(not_on, ["n1", "n2"], "{db}");
        let failure = &json.get("failures").items()[0];
        assert_eq!(failure.get("result").text(), "unknown error");
        assert!(!json.to_string().contains("abc"), "{json}");
        let operations = json.get("operations").items();
        assert_eq!(operations[0].get("operation").text(), "start", "{json}");
    }
}
