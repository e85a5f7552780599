// The status headline, and the table of services and nodes.

// Returns a headline for the worst problem. The lines below it give the cause, the time and the remedy.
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
  const [double, down, failing, partly, off] = ["double", "down", "failing", "partly", "off"].map(of), vrrp = vrrpVerdict(m);
  const up = [...of("ok"), ...m.instances.filter((i) => i.runs && !m.state.vrrp_trouble)];
  const wanted = services.length + m.instances.length - off.length;
  const names = (all) => (all.length > 6 ? `${all.length} services` : list(all.map((s) => s.name)));
  const lines = [];
  const are = (all, what) => `${names(all)} ${some(all.length, "is", "are")} ${what}.`;
  const dead = m.nodes.filter((n) => n.dead), alive = m.nodes.filter((n) => n.state === "up");
  let tone = "good", text = wanted === 0 ? "All services are stopped." : wanted === 1 ? are(up, "running")
    : `${wanted === 2 ? "Both" : `All ${wanted}`} services are running.`;
  const stopped = m.nodes.filter((n) => n.stopped), resting = m.nodes.filter((n) => n.standby);
  const paused = services.filter((s) => s.maintenance && !m.maintenance), splits = m.splitBrains.filter((x) => !x.acknowledged);
  const affected = (all) => names(unique(all.flatMap((x) => x.groups)).map((key) => services.find((s) => s.key === key) || { name: key }));
  if (paused.length) text = are(paused, "paused");
  if (!wanted && !off.length) text = "No services are configured.";
  if (dead.length) text = `${text.slice(0, -1)}, but ${are(dead, "dead")}`;
  else if (stopped.length) text = `${text.slice(0, -1)}, but ${are(stopped, "stopped")}`;
  else if (m.problems.some((p) => p.kind === "replication" && p.severity === "bad")) text = `${text.slice(0, -1)}, but the data is not mirrored.`;
  if (of("starting").length) [tone, text] = ["warn", are(of("starting"), "starting")];
  if (vrrp.text) ({ tone, text } = vrrp);
  if (splits.length) [tone, text] = ["bad", `${affected(splits)} ran on two nodes at once.`];
  if (partly.length) [tone, text] = ["bad", are(partly, "only partly running")];
  if (failing.length) [tone, text] = ["bad", are(failing, "not working")];
  if (down.length > 2) [tone, text] = ["bad", `${down.length} of ${wanted} services are down.`];
  else if (down.length) [tone, text] = ["bad", are(down, "down")];
  if (down.length && m.unreachable.length) text = `${names(down)} may be running on ${list(m.unreachable)}, which cannot be reached.`;
  if (double.length) [tone, text] = ["bad", are(double, "running on two nodes")];
  if (!m.quorum) {
    [tone, text] = ["bad", `${m.here} is cut off from the majority.`];
    lines.push("Without quorum, this node starts no services. The state of the services on the other nodes is unknown.");
  }
  const broken = [...double, ...down, ...failing, ...partly];
  for (const s of broken) lines.push(complaint(m, s, broken.length > 1));
  // The daemon's own words have the countdown, or else the remedy.
  if (m.awaited.length) lines.push(...m.state.heartbeat.problems.filter((p) => p.kind === "no_quorum").map((p) => sentence(p.text)));
  for (const x of splits) lines.push([el("b", {}, `Split brain at ${m.clock(x.since)}: `), `${affected([x])}${x.omitted ? ` and ${x.omitted} more` : ""} `,
    `ran on ${list(x.nodes)} for ${span(Math.max(x.until - x.since, 1))}. Check the data. `, acknowledgeButton(m)]);
  lines.push(...vrrp.lines);
  if (tone === "bad" && up.length && m.quorum) lines.push(are(up, "running"));
  for (const n of dead) lines.push([el("b", {}, `${n.name} is dead`), ` or cut off since ${m.clock(n.since)}.`]);
  for (const n of stopped) lines.push([el("b", {}, `${n.name} was stopped`), ` at ${m.clock(n.since)}.`]);
  for (const n of resting) lines.push([el("b", {}, `${n.name} is in standby`), " and is given no services."]);
  if (paused.length) lines.push(are(paused, "neither checked nor repaired"));
  const isReduced = dead.length + stopped.length + resting.length > 0;
  if (isReduced && alive.length === 1) lines.push(`No other node can take over from ${alive[0].name}.`);
  for (const s of [...of("ok"), ...of("starting")]) {
    const last = lastFailure(s);
    if (last) lines.push([el("b", {}, s.name), ` failed on ${list(unique(s.failed.map((f) => f.node)))} at ${m.clock(last.time)}`,
      s.places.length > 0 && ` and is running on ${list(s.places.map((p) => p.node))}`, `: ${last.why || `see the log on ${last.node}`}.`]);
    for (const note of s.notes) lines.push([el("b", {}, `${s.name}: `), note]);
  }
  for (const n of m.nodes.filter((n) => n.differs)) lines.push(el("b", {}, `The haresources files on ${m.here} and ${n.name} differ.`));
  const logged = m.problems.filter((p) => p.kind === "logged");
  for (const p of m.problems.filter((p) => !logged.includes(p))) lines.push(sentence(p.text));
  if (logged.length) lines.push(el("details", { "data-key": "logged" }, el("summary", {}, `${logged.length} ${some(logged.length, "message", "messages")} in the log`),
    logged.map((p) => el("p", {}, p.text))));
  if (m.maintenance) lines.push("Maintenance mode: services are unmanaged, and failures are not recovered.");
  for (const n of m.nodes.filter((n) => !n.dead && !n.stopped && !n.standby && n.state !== "up")) lines.push(`${n.name} is in state ${n.state}.`);
  if (off.length) lines.push(`${names(off)} ${some(off.length, "was", "were")} stopped manually.`);
  const calm = m.nodes.length === 2 ? "Both nodes are up." : `All ${m.nodes.length} nodes are up.`;
  if (!lines.length && m.nodes.length > 1) lines.push(calm);
  else if (tone === "good" && (isReduced || paused.length || m.problems.length || vrrp.lines.length || of("ok").some((s) => s.failed.length) || m.maintenance)) tone = "warn";
  if (m.protection) lines.push(`Split-brain protection: ${m.protection}.`);
  return { tone, text, lines };
}

// A node of an older release does not report its reasons.
const lastFailure = (s) => s.failed.findLast((f) => f.why) || s.failed.at(-1);

function complaint(m, s, several) {
  const failed = lastFailure(s), nodes = unique(s.failed.map((f) => f.node)).sort();
  const preferred = m.nodes.find((n) => n.name === s.preferred);
  const said = new Set(nodes), alike = nodes.filter((n) => s.failed.some((f) => f.node === n && f.why === failed.why));
  return [
    several && el("b", {}, `${s.name}: `),
    s.state === "double" && `on ${list(s.places.map((p) => p.node))}. `,
    s.state !== "double" && s.since && `Since ${m.clock(s.since)}, for ${span(m.now - s.since)}. `,
    failed && [el("b", {}, `On ${list(alike)}: `), failed.why || `see the log on ${failed.node}`, ". "],
    alike.length < nodes.length && `It failed on ${list(nodes.filter((n) => !alike.includes(n)))} too. `,
    s.whyNot?.map((why) => `${sentence(why)} `),
    s.notOn?.filter((n) => !said.has(n.node) && !m.nodes.find((x) => x.name === n.node)?.dead).map((n) => `Not on ${n.node}: ${n.why}. `),
    preferred?.dead && `Its preferred node, ${preferred.name}, is dead. `,
    s.notes.map((note) => `${note} `),
    remedy(m, s),
  ];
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
    el("tbody", {}, m.services.map((s) => el("tr", { "data-key": s.key },
      rowHead(s.name, [s.detail, ...pins(s)].filter(Boolean).join("; ")), m.nodes.map((n) => cell(m, s, n)), el("td", { class: "do" }, serviceButton(m, s))))));
}

function nodeHead(m, n) {
  const here = n.name === m.here;
  const [tone, text] = n.dead ? ["bad", `dead for ${span(m.now - n.since)}`] : n.state !== "up" ? ["warn", n.state]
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
  if (place && s.state === "failing" && !m.silent) return draw("failed", "failing", s.since && `for ${span(m.now - s.since)}`);
  if (place && s.maintenance && !m.crm && !m.silent) return draw("once", "paused", "not checked");
  if (place) {
    const word = m.silent ? "was running" : place.master ? "master" : "running";
    return draw("runs", word, place.since && !m.silent && `for ${span(m.now - place.since)}`);
  }
  if (failed) return draw(s.state === "ok" ? "once" : "failed", "failed", `${span(m.now - failed.time)} ago`);
  if (s.olderDisks?.includes(n.name) && !m.silent) return draw("once", "older data");
  return draw("idle", null, s.preferred === n.name && "preferred");
}
