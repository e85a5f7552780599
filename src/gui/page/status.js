// The status headline, and the table of services and nodes.

// Returns a headline for the worst problem. The lines below it are the problems of cl_status, and the context.
function verdict(m) {
  const trouble = m.state.heartbeat_trouble;
  if (m.silent) {
    const text = !trouble ? "The resource manager is not responding."
      : trouble.kind === "stopped" ? `Heartbeat is not running on ${m.here}.`
      : trouble.kind === "forbidden" ? `${m.state.about.user} is not permitted to view this cluster.` : "Heartbeat is not responding.";
    const seen = m.seen ? [`The last known state, from ${m.clock(m.seen, true)}, is shown below. Nothing can be moved until it responds.`] : [];
    return { tone: "bad", text, lines: [sentence(m.silent.text), ...seen] };
  }
  const { services } = m, of = (state) => services.filter((s) => s.state === state);
  const [double, unknown, down, off] = ["duplicated", "unknown", "down", "stopped"].map(of), vrrp = vrrpVerdict(m);
  const up = [...of("running"), ...m.instances.filter((i) => i.runs && !m.state.vrrp_trouble)];
  const wanted = services.length + m.instances.length - off.length;
  const names = (all) => (all.length > 6 ? `${all.length} services` : list(all.map((s) => s.name)));
  const are = (all, what) => `${names(all)} ${some(all.length, "is", "are")} ${what}.`;
  const dead = m.nodes.filter((n) => n.dead), alive = m.nodes.filter((n) => n.state === "up");
  const isBad = m.problems.some((p) => p.severity === "bad");
  let tone = "good", text = wanted === 0 ? "All services are stopped." : wanted === 1 ? are(up, "running")
    : `${wanted === 2 ? "Both" : `All ${wanted}`} services are running.`;
  const stopped = m.nodes.filter((n) => n.stopped), resting = m.nodes.filter((n) => n.standby);
  const paused = services.filter((s) => s.maintenance && !m.maintenance), splits = m.splitBrains.filter((x) => !x.acknowledged);
  const affected = (all) => names(unique(all.flatMap((x) => x.groups)).map((key) => services.find((s) => s.key === key) || { name: key }));
  if (paused.length) text = are(paused, "paused");
  if (of("partly_stopped").length) [tone, text] = ["warn", are(of("partly_stopped"), STATES.partly_stopped)];
  if (!wanted && !off.length) text = "No services are configured.";
  if (dead.length) text = `${text.slice(0, -1)}, but ${are(dead, "dead")}`;
  else if (stopped.length) text = `${text.slice(0, -1)}, but ${are(stopped, "stopped")}`;
  else if (m.problems.some((p) => p.kind === "replication" && p.severity === "bad")) text = `${text.slice(0, -1)}, but the data is not mirrored.`;
  else if (isBad) text = `${text.slice(0, -1)}, but there is a problem.`;
  for (const state of ["starting", "stopping"]) if (of(state).length) [tone, text] = ["warn", are(of(state), STATES[state])];
  if (vrrp.text) ({ tone, text } = vrrp);
  if (splits.length) [tone, text] = ["bad", `${affected(splits)} ran on two nodes at once.`];
  for (const state of ["partly_down", "failing", "blocked"]) if (of(state).length) [tone, text] = ["bad", are(of(state), STATES[state])];
  if (down.length > 2) [tone, text] = ["bad", `${down.length} of ${wanted} services are down.`];
  else if (down.length) [tone, text] = ["bad", are(down, "down")];
  if (unknown.length) {
    const lost = m.unreachable.length ? m.unreachable : m.nodes.filter((n) => n.state === "unclean" || n.dead).map((n) => n.name);
    [tone, text] = m.state.heartbeat.active ? ["bad", `${names(unknown)} may be running on ${list(lost) || "a node"}, which cannot be reached.`]
      : ["warn", `Heartbeat is starting on ${m.here}.`];
  }
  if (double.length) [tone, text] = ["bad", are(double, STATES.duplicated)];
  if (!m.quorum) [tone, text] = ["bad", `${m.here} is cut off from the majority.`];
  if (m.selfFencing) [tone, text] = ["bad", `${m.here} is fencing itself, and may reset.`];
  const lines = [...problemLines(m), ...vrrp.lines];
  if (!m.quorum) lines.push("Without quorum, this node starts no services. The state of the services on the other nodes is unknown.");
  if (tone === "bad" && up.length && m.quorum && !m.selfFencing) lines.push(are(up, "running"));
  const isReduced = dead.length + stopped.length + resting.length > 0;
  if (isReduced && alive.length === 1) lines.push(`No other node can take over from ${alive[0].name}.`);
  if (off.length) lines.push(`${names(off)} ${some(off.length, "was", "were")} stopped manually.`);
  if (!lines.length && m.nodes.length > 1 && alive.length === m.nodes.length) {
    lines.push(m.nodes.length === 2 ? "Both nodes are up." : `All ${m.nodes.length} nodes are up.`);
  }
  if (isBad) tone = "bad";
  else if (tone === "good" && (isReduced || m.problems.length)) tone = "warn";
  if (m.protection) lines.push(`Split-brain protection: ${m.protection}.`);
  return { tone, text, lines };
}

// Further problems are folded, so that the table stays in sight.
const UNFOLDED = 8;

function problemLines(m) {
  const serviceOf = (p) => m.services.find((s) => s.key === p.object || (m.crm && s.members.includes(p.object)));
  const line = (p) => {
    const service = serviceOf(p), isFirst = m.problems.find((other) => serviceOf(other) === service) === p;
    return [
      service && el("b", {}, `${service.name}: `), p.severity === "bad" ? el("strong", {}, sentence(p.text)) : sentence(p.text),
      p.since_ms != null && ` Since ${m.clock(m.state.heartbeat.time - p.since_ms / 1000)}.`, " ",
      p.kind === "split_brain" && acknowledgeButton(m),
      service && isFirst && isOutage(service) && remedy(m, service),
    ];
  };
  const rest = m.problems.slice(UNFOLDED);
  const folded = () => el("details", { "data-key": "more" }, el("summary", {}, `${rest.length} more`), rest.map((p) => el("p", {}, line(p))));
  return [...m.problems.slice(0, UNFOLDED).map(line), ...(rest.length ? [folded()] : [])];
}

// Announce only the headline to screen readers, because the other lines contain changing times.
const band = (tone, text, lines) => el("div", { class: `verdict ${tone}`, "data-key": "verdict" }, el("div", { class: "wide" }, icon(tone),
  el("div", {}, el("div", { role: "status" }, el("h1", {}, text)), el("ul", {}, lines.map((l) => el("li", {}, l))))));
const tables = (m) => [m.services.length > 0 && el("section", { class: "wide", "data-key": "services" }, matrix(m), clusterButton(m)), vrrpTable(m)];

function statusPage(m) {
  const { tone, text, lines } = verdict(m);
  return {
    title: `${{ good: "✓", warn: "!", bad: "✗" }[tone]} ${text} ${m.here}`,
    body: [
      band(tone, text, lines), tables(m),
      el("section", { class: "wide", "data-key": "recent" }, el("h2", {}, "Recent events"), eventList(m, events(m).slice(0, 6)), reportButton(m)),
    ],
  };
}

// There is no room for one column per node on a phone, or with many nodes.
const WIDE = 6, phone = matchMedia("(max-width: 46rem)");

function matrix(m) {
  const stack = m.nodes.length > WIDE || phone.matches;
  return el("table", { class: `${stack ? "stack" : ""} ${m.silent ? "old" : ""}`.trim() },
    el("caption", { class: "hidden" }, "Services by node"),
    el("thead", {}, el("tr", {}, el("th", { scope: "col" }, el("span", { class: "hidden" }, "Service")),
      m.nodes.map((n) => nodeHead(m, n)), el("td", {}))),
    el("tbody", {}, m.services.map((s) => el("tr", { "data-key": s.key, "data-state": s.state },
      rowHead(s.name, [!s.places.length && !m.silent && STATES[s.state], s.detail, ...pins(s)].filter(Boolean).join("; ")), m.nodes.map((n) => cell(m, s, n)), el("td", { class: "do" }, serviceButton(m, s))))));
}

function nodeHead(m, n) {
  const here = n.name === m.here;
  const [tone, text] = n.dead ? ["bad", `dead for ${span(m.now - n.since)}`] : n.state === "self-fencing" ? ["bad", n.state]
    : n.state !== "up" ? ["warn", n.state]
    : n.quiet.length ? ["warn", `up, but ${list(n.quiet.map((l) => l.name))} is silent`]
    : ["", here ? "up, this node" : `up, reachable via ${list(n.links.map((l) => l.name))}`];
  return el("th", { scope: "col" }, el("div", { class: "name" }, n.name),
    el("div", { class: `state ${m.silent ? "" : tone}` }, m.silent ? "unknown" : text), nodeButton(m, n));
}

const pins = (s) => (s.ordered || []).map((o) => `${o.away ? "banned from" : "pinned to"} ${o.node} by a move`);
const rowHead = (name, detail) => el("th", { scope: "row" }, el("bdi", { class: "name" }, name), detail && el("small", {}, detail));
const box = (kind, node, word, more) => el("td", { class: kind }, el("div", { class: "cell" }, el("b", { class: "on" }, node),
  word && el("b", { class: "here" }, word), el("span", {}, word && el("span", { class: "on" }, `${word} `), more || null)));

function cell(m, s, n) {
  const place = s.places.find((p) => p.node === n.name), failed = s.failed.filter((f) => f.node === n.name).at(-1);
  const draw = (kind, word, time) => box(kind + (n.dead || n.stopped ? " gone" : ""), n.name, word, time);
  if (place && !m.silent && !["running", "duplicated"].includes(s.state)) {
    const word = s.state === "failing" ? "failing" : s.state === "unknown" ? "unknown" : STATES[s.state];
    return draw(isOutage(s) ? "failed" : "once", word, s.since && (isOutage(s) || !m.crm) && `for ${span(m.now - s.since)}`);
  }
  if (place && s.maintenance && !m.crm && !m.silent) return draw("once", "paused", "not checked");
  if (place) {
    const word = m.silent ? "was running" : place.master ? "master" : "running";
    return draw("runs", word, place.since && !m.silent && `for ${span(m.now - place.since)}`);
  }
  if (failed) return draw(s.state === "running" ? "once" : "failed", "failed", `${span(m.now - failed.time)} ago`);
  if (s.olderDisks?.includes(n.name) && !m.silent) return draw("once", "older data");
  return draw("idle", null, s.preferred === n.name && "preferred");
}
