// The action sheet: the predicted effect, the command, and a descriptive confirmation button.

// Whether the hb_gui user may make changes. The server also enforces this.
const allowed = (m) => !m.router && !m.state.about.read_only && (m.crm || m.state.about.root);
const may = (m) => allowed(m) && !m.silent;

const open_sheet = (what, wanted) => () => {
  view.sheet = { ...what, wanted, chosen: null, plan: null, said: null };
  draw();
  const dialog = document.querySelector("dialog");
  dialog.onclose = () => dialog.open || closeSheet();
  dialog.showModal();
  (dialog.querySelector("input:checked") || dialog.querySelector(".x")).focus();
};

function closeSheet() {
  document.querySelector("dialog").close();
  view.sheet = null;
  draw();
  // The button that opened the sheet may no longer exist.
  if (document.activeElement.matches("body, dialog")) document.querySelector("main").focus({ preventScroll: true });
}

const serviceButton = (m, s) => may(m) && actions(m, { service: s.key }).length > 0 &&
  el("button", { class: "button", "aria-label": `Actions for ${s.name}`, onclick: open_sheet({ service: s.key }) }, "Actions");
const nodeButton = (m, n) => may(m) && actions(m, { node: n.name }).length > 0 &&
  el("button", { class: "link", "aria-label": `Actions for ${n.name}`, onclick: open_sheet({ node: n.name }) },
    n.standby ? "Online…" : "Standby…");
const clusterButton = (m) => may(m) && m.crm && el("p", {}, el("button", { class: "link", onclick: open_sheet({ cluster: true }) }, "Maintenance…"));
const acknowledgeButton = (m) => may(m) && m.state.about.root && el("button", { class: "link", onclick: open_sheet({ split: true }) }, "Acknowledge…");
const remedy = (m, s) => {
  if (m.awaited.length || m.unreachable.length || m.selfFencing) return null;
  const again = may(m) && actions(m, { service: s.key }).find((a) => ["cleanup", "start"].includes(a.do) || a.again);
  return again && el("button", { class: "link", onclick: open_sheet({ service: s.key }, again.label) }, "Try again…");
};

// `confirmLabel` is the text of the confirmation button, which includes the object's name.
function actions(m, { service, node, cluster, split, draft, remove }) {
  if (split) return [{ do: "acknowledge", label: "The data has been checked", confirmLabel: "Acknowledge the split brain" }];
  if (remove) return [{ do: "configure", label: "Delete", confirmLabel: `Delete ${draft.key}`, key: draft.key, was: draft.was, remove }];
  if (draft) return [{ do: "configure", label: "Apply", confirmLabel: view.sheet?.plan?.afterwards ? `Apply on ${m.here}` : "Apply", key: draft.key, was: draft.was, text: draft.text }];
  if (cluster) return m.maintenance
    ? [{ do: "manage-all", label: "Leave maintenance mode", confirmLabel: "Leave maintenance mode" }]
    : [{ do: "leave-all", label: "Enter maintenance mode", confirmLabel: "Enter maintenance mode", later: "Services keep running, unmanaged, until you leave maintenance mode." }];
  if (node) return nodeActions(m, m.nodes.find((n) => n.name === node));
  const s = m.services.find((x) => x.key === service);
  if (!s) return [];
  return m.crm ? crmActions(m, s) : groupActions(m, s);
}

// If there are several candidates, heartbeat chooses the node, and the plan shows which.
const where = (others) => (others.length > 1 ? "away" : `to ${others[0].name}`);

function nodeActions(m, n) {
  const name = n?.name;
  if (!n || (m.crm && (n.dead || n.stopped))) return [];
  if (m.crm) return n.standby ? [{ do: "online", node: name, label: `Allow services on ${name} again`, confirmLabel: `Put ${name} online` }]
    : [{ do: "standby", node: name, label: `Move all services off ${name}`, confirmLabel: `Put ${name} in standby`, later: `The node stays in standby until you run: crm node online ${name}` }];
  if (n.standby) return [{ do: "readmit", node: name, label: `Allow services on ${name} again`, confirmLabel: `Put ${name} online` }];
  return [{ do: "evacuate", node: name, label: `Keep all services off ${name}`, confirmLabel: `Put ${name} in standby`,
    later: "Until you put it online, the node takes nothing over, even after a restart." }, ...singleMove(m, n)];
}

function singleMove(m, n) {
  const { name } = n;
  const others = m.nodes.filter((x) => x.state === "up" && x !== n);
  if (!others.length || !m.services.some((s) => s.places.some((p) => p.node === name))) return [];
  const move = (what, to) => [{ do: what, label: `Move all ${where(to)}`, confirmLabel: `Move all ${where(to)}` }];
  if (name === m.here) return move("give-all", others);
  // With more than two nodes, this would also take a third node's groups.
  return m.nodes.length > 2 ? [] : move("take-all", [{ name: m.here }]);
}

function crmActions(m, s) {
  const all = [], resource = s.key, on = s.places.map((p) => p.node);
  const add = (what, label, confirmLabel, more) => all.push({ do: what, resource, label, confirmLabel: confirmLabel || `${label} ${s.name}`, ...more });
  if (!s.copies && on.length) for (const n of m.nodes) if (n.state === "up" && !on.includes(n.name))
    add("migrate", `Move to ${n.name}`, `Move ${s.name} to ${n.name}`,
      { node: n.name, moves: true, later: `The service stays on ${n.name} until you run: crm resource unmigrate ${resource}` });
  if (s.ordered.length) add("unmigrate", "Let the cluster choose its node again", `Release ${s.name}`);
  if (s.failed.length) add("cleanup", s.state === "running" ? "Clear failures" : "Try again", s.state === "running" ? `Clear failures of ${s.name}` : `Try ${s.name} again`);
  if (s.state === "stopped") add("start", "Start");
  else if (on.length && !s.maintenance) add("restart", "Restart"), add("stop", "Stop", null, { stops: true });
  if (!m.maintenance) {
    if (s.maintenance) add("manage", "Resume management", `Resume managing ${s.name}`);
    else add("leave", "Stop managing (maintenance)", `Stop managing ${s.name}`, { later: "The service keeps running, unmanaged." });
  }
  return all;
}

// The current owner can release a group, and the local node can take one over.
function groupActions(m, s) {
  const others = m.nodes.filter((n) => n.state === "up" && n.name !== m.here), here = s.places.some((p) => p.node === m.here);
  const move = (what, to) => [{ do: what, resource: s.key, label: `Move ${where(to)}`, confirmLabel: `Move ${s.name} ${where(to)}`, moves: true }];
  if (!s.places.length) return [{ do: "take", resource: s.key, label: `Try again on ${m.here}`, confirmLabel: `Try ${s.name} again`, again: true }];
  const failedOn = unique(s.failed.filter((f) => !f.unready).map((f) => f.node));
  const clear = failedOn.map((node) => ({ do: "clear", resource: s.key, node, label: `Clear the failure on ${node}`, confirmLabel: `Clear the failure on ${node}` }));
  const pause = s.maintenance ? { do: "resume", resource: s.key, label: "Resume checks and repairs", confirmLabel: `Resume ${s.name}` }
    : { do: "pause", resource: s.key, label: "Pause checks and repairs", confirmLabel: `Pause ${s.name}`, later: "The service still fails over if its node fails." };
  if (!here) return [...move("take", [{ name: m.here }]), ...clear, pause];
  const restart = { do: "repair", resource: s.key, label: "Restart", confirmLabel: `Restart ${s.name}`, again: s.state === "failing" };
  return [...(others.length ? move("give", others) : []), ...(s.maintenance ? [] : [restart]), ...clear, pause];
}

const request = (a) => ({ do: a.do, resource: a.resource, node: a.node, key: a.key, was: a.was, text: a.text, remove: a.remove });
const CHANGED = "The cluster state has changed, so nothing was done. This is the updated plan.";

// Refreshes the plan whenever the state changes, so that it stays current. Only one request is in flight at a time.
async function preview(sheet, action) {
  const asked = JSON.stringify(request(action)), { number, commands } = view.state;
  if (sheet.asked !== asked) Object.assign(sheet, { asked, number: null, plan: null, said: null, trouble: null });
  if (sheet.number === number || sheet.asking || sheet.busy) return;
  Object.assign(sheet, { number, asking: true });
  const { value, trouble } = await answerTo("api/plan", request(action));
  sheet.asking = false;
  if (sheet.asked === asked && !sheet.busy) {
    if (value && sheet.plan && value.digest !== sheet.plan.digest) sheet.said ||= CHANGED;
    Object.assign(sheet, { plan: value, trouble, after: commands.at(-1)?.number });
  }
  draw();
}

async function carry_out(action) {
  const sheet = view.sheet;
  if (sheet.busy) return;
  sheet.busy = true;
  draw();
  try {
    const answer = await ask("api/run", { ...request(action), plan: sheet.plan.digest, after: sheet.after });
    if (answer.status === 202) {
      const { number } = await answer.json();
      if (sheet.draft) [sheet.draft.command, editor.number] = [number, null];
      if (view.sheet === sheet) closeSheet();
    } else if (answer.headers.get("Content-Type") === "application/json") Object.assign(sheet, { plan: await answer.json(), said: CHANGED });
    else sheet.said = sentence((await answer.text()).trim());
  } catch {
    sheet.said = "hb_gui did not respond. Check the Commands page before you try again.";
  }
  Object.assign(sheet, { busy: false, number: null });
  draw();
}

function sheetBody(m) {
  const sheet = view.sheet;
  const s = m.services.find((x) => x.key === sheet.service), n = m.nodes.find((x) => x.name === sheet.node);
  const all = may(m) ? actions(m, sheet) : [];
  // The key includes the label, which names the target node. An action that becomes impossible is not silently replaced
  // by another.
  const key = (a) => `${a.do} ${a.label}`;
  if (!sheet.chosen && all.length) sheet.chosen = key(all.find((a) => a.label === sheet.wanted) || all[0]);
  const chosen = all.find((a) => key(a) === sheet.chosen);
  if (chosen) preview(sheet, chosen);
  const { plan } = sheet, running = (m.state.commands || []).find((c) => c.ok === null);
  const lost = plan && !chosen?.stops ? plan.moves.filter((x) => !x.to.length) : [];
  const idle = chosen?.moves && plan && !plan.moves.length;
  const name = (service) => m.services.find((x) => x.key === service)?.name || service;
  const row = (word, text) => text && [el("dt", {}, word), el("dd", {}, text)];
  // Heartbeat 3.0.6 does not report its reasons.
  const failed = s && (s.failed.findLast((f) => f.why) || s.failed.at(-1));
  return el("div", { class: sheet.draft ? "sheet broad" : "sheet" },
    el("div", { class: "top" }, el("h2", { id: "sheet-title" }, s?.name || n?.name || (sheet.draft ? editor.chosen : sheet.split ? "Split brain" : "Maintenance")),
      el("button", { class: "x", "aria-label": "Close", onclick: closeSheet }, "×")),
    el("dl", {},
      s && row("Running on", s.places.length ? s.places.map((p) => p.node + (p.since ? `, since ${m.clock(p.since)}` : "")).join("; ") : "no node"),
      s && row("Start order", s.members.length > 1 && !s.copies && s.members.join(", then ")),
      row("Preferred node", s?.preferred), row("Reason", s?.last),
      failed && row("Failed", `on ${failed.node} at ${m.clock(failed.time)}${failed.why ? `: ${failed.why}` : ""}`),
      n && row("State", n.since ? `${n.state}, for ${span(m.now - n.since)}` : n.state),
      n && row("Links", n.links.map((l) => `${l.name} ${l.status}${l.packets_missed ? `, lost ${l.packets_missed} of ${l.packets_expected}` : ""}`).join("; "))),
    all.length > 0 && !sheet.draft && el("fieldset", { "data-key": "actions" }, el("legend", {}, "Action"), all.map((a) => el("label", { class: "pick", "data-key": key(a) },
      el("input", { type: "radio", name: "action", checked: a === chosen, onchange: () => ((sheet.chosen = key(a)), draw()) }), a.label))),
    chosen && el("div", { class: "plan", "data-key": "plan", "aria-live": "polite" },
      el("h3", {}, "Preview"),
      sheet.said && el("p", { class: "note" }, sheet.said),
      !plan && el("p", { class: sheet.trouble ? "note" : "soft" }, sentence(sheet.trouble) || "Loading…"),
      plan && planBody(m, plan, name, { lost, idle, s, chosen })),
    !chosen && all.length > 0 && el("p", { class: "note" }, "The selected action is no longer available. Choose another action if necessary."),
    !all.length && el("p", {}, m.silent ? "No actions are available until heartbeat responds." : "No actions are available."),
    running && el("p", { class: "note" }, `Still running: ${brief(running.command)}`),
    el("div", { class: "end", "data-key": "end" }, chosen && el("button", { class: `button main ${lost.length ? "danger" : ""}`,
      disabled: !plan || !!plan.refused || idle || sheet.busy || !!running, onclick: () => carry_out(chosen) },
      chosen.confirmLabel + (lost.length ? " anyway" : "")),
      el("button", { class: "button", "data-key": "close", onclick: closeSheet }, chosen ? "Cancel" : "Close")));
}

function planBody(m, plan, name, { lost, idle, s, chosen }) {
  const nodes = (all) => (all.length ? all.join(", ") : "no node");
  const lines = (title, text) => text && [el("h3", {}, title), el("code", { class: "command" }, text)];
  const blocked = s?.failed.find((f) => f.node === chosen.node);
  return [
    el("ul", { class: "moves" }, plan.moves.map((x) => el("li", {}, el("b", {}, name(x.service)), " ", el("span", { class: "soft" }, nodes(x.from)),
      el("span", { role: "img", "aria-label": "to" }, " → "), el("span", { class: lost.includes(x) ? "bad" : "" }, nodes(x.to))))),
    plan.restarts.length > 0 && el("p", { class: "note" }, `${list(plan.restarts)} would restart.`),
    plan.steps.length > 0 && el("ol", {}, plan.steps.map((step) => el("li", {}, step))),
    plan.refused && el("p", { class: "note bad" }, plan.refused),
    idle && !plan.refused && el("p", { class: "note" }, blocked ? `Nothing would move: ${s.name} has failed too often on ${blocked.node}. Clear its failures first.` : "Nothing would move."),
    lost.length > 0 && el("p", { class: "note bad" }, `${list(lost.map((x) => name(x.service)))} would be down.`),
    !plan.refused && el("p", { class: "soft" }, plan.moves.length ? "Everything else stays where it is." : !idle && !plan.steps.length && "No service moves or stops."),
    plan.notes.map((note) => el("p", { class: "note" }, note)),
    plan.theirs !== null && bothVersions(view.sheet.draft, plan.theirs),
    lines("Changes", plan.changes), lines("Equivalent command", plan.command),
    hasStars(plan.command) && el("p", { class: "note" }, `Running this command manually? ${STARS}`), lines("Then run this to update the other nodes", plan.afterwards),
    plan.afterwards && el("p", { class: "soft" }, "The plan applies once all nodes have the new file. Until then, the status reports that the files differ."),
    chosen.later && !idle && el("p", { class: "soft" }, chosen.later),
  ];
}
