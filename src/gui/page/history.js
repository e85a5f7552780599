// The event history, from heartbeat's transitions and the operations in the crm status.

function events(m) {
  const heartbeat = m.state.heartbeat || {}, crm = m.state.crm;
  const named = (keys) => keys.split(", ").map((key) => m.services.find((s) => s.key === key)?.name || key);
  const died = (e) => heartbeat.transitions.some((x) => x.kind === "node" && x.bad && Math.abs(x.time - e.time) < 3 && e.subject.endsWith(x.subject));
  const found = [];
  const deadLinks = new Set();
  for (const e of heartbeat.transitions || []) {
    // A move is shown by its result, a dead link only for a live node, and a working link only if it was shown as dead.
    if (e.kind === "move" || e.text === "is starting" || /^released: handed over/.test(e.text)) continue;
    if (e.kind === "link") {
      if (e.bad ? died(e) : !deadLinks.delete(e.subject)) continue;
      if (e.bad) deadLinks.add(e.subject);
    }
    const text = e.text.replace(/\bhere\b/, `on ${m.here}`).replace(/, acquired: .*/, "");
    found.push({ time: e.time, bad: e.bad, who: named(e.subject), text });
  }
  for (const e of heartbeat.vrrp_daemon?.transitions || []) found.push({ time: e.time, bad: e.bad, who: [e.subject], text: e.text });
  for (const o of crm?.operations || []) {
    const failed = o.rc !== 0, { time, node } = o;
    // Omit the cleanup stop that follows a failed start.
    const after = (x) => x.operation === "start" && x.rc && x.resource === o.resource && x.node === node && Math.abs(x.time - time) < 3;
    if (o.operation === "stop" && !failed && crm.operations.some(after)) continue;
    const tell = (text, bad) => found.push({ time, bad, who: [o.resource], text });
    if (o.operation === "start") tell(failed ? `failed to start on ${node}` : `started on ${node}`, failed);
    if (o.operation === "stop") tell(failed ? `could not be stopped on ${node}` : `stopped on ${node}`, failed);
    if (o.operation === "promote" && !failed) tell(`became master on ${node}`, false);
    if (o.operation === "monitor" && ![0, 8].includes(o.rc)) tell(`was found not running on ${node}`, true);
  }
  return together(found.map((e, i) => ({ ...e, i })).sort((a, b) => b.time - a.time || b.i - a.i));
}

// Merges identical simultaneous events into one line.
function together(events) {
  const lines = [];
  for (const e of events) {
    const same = lines.find((l) => l.time === e.time && l.text === e.text);
    if (same) same.who = unique([...e.who, ...same.who]);
    else lines.push(e);
  }
  return lines.map(({ time, bad, who, text }) => {
    const plural = who.length > 1 ? text.replace(/^runs/, "run").replace(/^is /, "are ").replace(/^was /, "were ") : text;
    return { time, bad, text: `${list(who)}${/^its /.test(text) ? ":" : ""} ${plural}` };
  });
}

const eventList = (m, events) => (events.length
  ? el("ol", { class: "events" }, events.map((e) => el("li", {}, el("time", {}, m.clock(e.time, true)), el("span", { class: e.bad ? "bad" : "" }, e.text))))
  : el("p", { class: "soft" }, "Nothing yet."));

const report = { busy: false, trouble: null };
async function download() {
  Object.assign(report, { busy: true, trouble: null });
  draw();
  try {
    const answer = await ask("api/report", null, 60);
    if (!answer.ok) throw new Error((await answer.text()).trim());
    const href = URL.createObjectURL(await answer.blob());
    el("a", { href, download: "hb_report.tar" }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60000);
  } catch (error) {
    report.trouble = error.message;
  }
  report.busy = false;
  draw();
}
const reportButton = (m) => allowed(m) && m.state.about.root && el("p", { "data-key": "report" },
  el("button", { class: "link", disabled: report.busy, onclick: download }, report.busy ? "Collecting the report…" : "Download report"),
  report.trouble && el("span", { class: "bad" }, ` ${sentence(report.trouble)}`));

// Returns the periods that a service spent on each node. The crm status records only the last start, so earlier periods
// are unknown.
function stays(m, s) {
  if (m.crm) return s.places.map((p) => ({ node: p.node, from: p.since, to: null }));
  const owners = (m.state.heartbeat.transitions || []).filter((e) => e.owner && e.subject === s.key);
  const changes = owners.filter((e, i) => e.owner !== owners[i - 1]?.owner);
  return changes.map((e, i) => ({ node: e.owner, from: e.time, to: changes[i + 1]?.time ?? null }));
}

// These cover the stays. The crm records only an outage that is still going on.
function outages(m, s, start) {
  const all = m.crm ? (isOutage(s) ? [{ from: s.since || start, until: null }] : [])
    : (m.state.heartbeat.outages || []).filter((x) => x.group === s.key && (x.until ?? Infinity) > Math.max(x.from, start));
  return all.map((x) => ({ node: "no node", from: x.from, to: x.until }));
}

function lanes(m) {
  // Nothing is known about the time since the last answer.
  const end = m.seen ?? m.now;
  const times = events(m).map((e) => e.time), start = Math.min(...times, end - 10), wide = end - start;
  const color = (node) => `var(--lane${m.nodes.findIndex((n) => n.name === node) % 4})`;
  const place = (time) => `${(Math.max(time - start, 0) / wide) * 100}%`;
  const lane = (s) => {
    const all = [...stays(m, s), ...outages(m, s, start)];
    for (const x of m.splitBrains) if (x.groups.includes(s.key) && x.until >= start)
      all.push({ node: list(x.nodes), from: x.since, to: x.until, overlap: true });
    const label = all.map((x) => `${x.node} from ${m.clock(x.from)} to ${x.to || m.silent ? m.clock(x.to || end) : "now"}`).join(", ");
    return [el("div", {}, s.name), el("div", { class: "lane", role: "img", "aria-label": label || "no data" }, all.map((x) => {
      const bar = el("span", { title: x.node, class: x.overlap && "overlap" }, (x.to || end) - x.from > wide / 12 && x.node);
      bar.style.cssText = `left: ${place(x.from)}; width: ${(((x.to || end) - Math.max(x.from, start)) / wide) * 100}%; ` +
        `background: ${x.node === "no node" || x.overlap ? "var(--bad-cell)" : color(x.node)}`;
      return bar;
    }))];
  };
  const axis = [0, 1, 2, 3, 4].map((i) => {
    const mark = el("span", {}, i === 4 && !m.silent ? "now" : m.clock(start + (wide * i) / 4, wide < 900));
    mark.style.left = `${i * 25}%`;
    return mark;
  });
  return el("div", { class: "lanes" }, m.services.filter((s) => !s.copies).map(lane), el("div"), el("div", { class: "axis", "aria-hidden": "true" }, axis));
}

const historyPage = (m) => ({
  title: `History ${m.here}`,
  body: el("section", { class: "wide" }, el("h1", {}, "Service timeline"),
    m.silent && !view.lost && el("p", { class: "note bad" }, `${verdict(m).text}${m.seen ? ` The history ends at ${m.clock(m.seen, true)}.` : ""}`), lanes(m),
    m.crm && el("p", { class: "soft" }, "Grey periods are unknown, because the cluster records only the last start and stop."),
    el("h2", {}, "Events"), eventList(m, events(m))),
});
