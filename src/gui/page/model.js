// A common model for both cluster types: nodes, services and their locations.

function build(state) {
  const heartbeat = state.heartbeat || {}, crm = state.crm, now = state.time;
  // Do not report heartbeat as missing on a host that runs only hb_vrrp.
  const router = !!(state.vrrp || state.vrrp_trouble) && !heartbeat.nodes?.length && !state.about.has_ha_cf;
  const silent = !router && (state.heartbeat_trouble || state.crm_trouble);
  const model = {
    state, now, crm: !!crm, here: heartbeat.node || state.about.host, silent, router, instances: instances(state),
    // Stale data is shown as of the time that it was last received.
    seen: state.heartbeat_trouble ? heartbeat.time : state.crm_trouble ? crm?.time : now,
    quorum: !crm || crm.quorum,
    unreachable: heartbeat.unreachable || [], maintenance: !!crm?.maintenance,
    awaited: heartbeat.quorum?.awaited || [],
    splitBrains: heartbeat.split_brains || [], protection: heartbeat.protection?.text,
    problems: heartbeat.problems || [], selfFencing: !!heartbeat.quorum?.self_fencing,
  };
  model.clock = (time, seconds) => clock(time, { zone: state.zone, now, seconds });
  model.nodes = (heartbeat.nodes || []).filter((n) => n.kind === "normal").map((n) => node(n, heartbeat, crm));
  model.services = (crm ? crmServices(crm) : groups(heartbeat)).sort((a, b) => rank(a) - rank(b));
  const namesakes = model.services.filter((s) => model.services.some((other) => other !== s && other.name === s.name));
  for (const service of namesakes) service.name = service.key;
  return model;
}

// The daemons' word for the state of a service, and how it is shown. The worst comes first.
const STATES = {
  duplicated: "running on two nodes", unknown: "in an unknown state", down: "down", blocked: "stuck", failing: "not working",
  partly_down: "only partly running", stopping: "stopping", starting: "starting",
  partly_stopped: "partly stopped", running: "running", stopped: "stopped",
};
const rank = (service) => Object.keys(STATES).indexOf(service.state);
const isOutage = (service) => rank(service) <= rank({ state: "partly_down" });

function node(node, heartbeat, crm) {
  const mode = crm?.nodes.find((n) => n.name === node.name)?.state || (node.standby ? "standby" : "online");
  const quiet = node.links.filter((l) => l.status !== "up");
  const isFencing = node.name === heartbeat.node && heartbeat.quorum?.self_fencing;
  const state = isFencing ? "self-fencing" : node.stopped ? "stopped" : node.status !== "active" ? node.status : mode === "online" ? "up" : mode.toLowerCase();
  return {
    name: node.name, state, quiet, links: node.links,
    dead: node.status === "dead" && !node.stopped, stopped: !!node.stopped, standby: mode.startsWith("standby"),
    since: node.stopped ?? (node.status === "active" && state !== "up" ? node.standby : heartbeat.time - node.since_ms / 1000),
  };
}

// A haresources group is displayed by its last service. Commands use its key, which is the first resource.
function groups(heartbeat) {
  return (heartbeat.groups || []).map((group) => {
    const key = group.key, name = group.services.at(-1) ?? group.resources.at(-1);
    return {
      key, name, kind: "group", maintenance: !!group.paused, olderDisks: group.older_disks,
      detail: (group.resources.at(-1).includes(name) ? group.resources.slice(0, -1) : group.resources).join(" → "),
      members: group.resources, preferred: group.preferred, last: group.last, failed: [...group.failed, ...(group.trouble ? [group.trouble] : [])],
      places: group.owners.map((node) => ({ node, since: group.owner_since })),
      state: group.state,
      since: group.trouble?.time ?? (group.unserved_ms == null ? null : heartbeat.time - group.unserved_ms / 1000),
    };
  });
}

function crmServices(crm) {
  return crm.resources.filter((r) => !r.orphan || parts(r).some((p) => p.on.length)).map((resource) => {
    const all = parts(resource), plain = (id) => id.split(":")[0];
    const ids = all.map((p) => plain(p.id));
    const copies = resource.kind === "clone" || resource.kind === "master";
    // A group's location is that of the last member that has one.
    const shown = resource.kind === "group" ? all.filter((p) => p.on.length).slice(-1) : all;
    const places = shown.flatMap((p) => p.on.map((o) => ({ ...o, master: o.role === "Master" })));
    const failed = crm.failures.filter((f) => ids.includes(plain(f.resource))).map((f) => ({
      node: f.node, time: f.time,
      why: `${f.operation} of ${f.resource} failed: ${f.reason || f.result}${f.status === "complete" ? "" : `, ${f.status.toLowerCase()}`}`,
    }));
    return {
      key: resource.id, name: resource.id, kind: resource.kind, members: unique(ids), places, failed,
      detail: detail(resource, ids), copies, ordered: resource.ordered,
      maintenance: crm.maintenance || resource.maintenance || !resource.managed,
      state: resource.state,
      since: failed.length ? Math.min(...failed.map((f) => f.time)) : null,
    };
  });
}
const parts = (resource) => (resource.members.length ? resource.members.flatMap(parts) : resource.agent ? [resource] : []);
function detail(resource, ids) {
  if (resource.kind === "group") return ids.join(" → ");
  if (resource.kind === "primitive") return resource.agent;
  return resource.kind === "clone" ? `${unique(ids).join(", ")} on every node` : `${unique(ids).join(", ")}, one as master`;
}
