// The configuration editor: a list of objects, a form, and the equivalent text. Edits are kept until they are applied
// or discarded.

// `chosen` is an object's key, or `new KIND`. `number` is the state version at which `all` was loaded.
const editor = { all: null, trouble: null, number: null, reading: false, chosen: null, drafts: new Map(), agents: new Map() };
const touched = (draft) => draft.text !== draft.was || draft.leads === "form";

async function readConfiguration() {
  [editor.number, editor.reading] = [view.state.number, true];
  const { value, trouble } = await answerTo("api/configuration", null);
  Object.assign(editor, { all: value || editor.all, trouble, reading: false });
  for (const [name, draft] of editor.drafts) {
    const text = editor.all.objects.find((o) => o.key === draft.key)?.text ?? "";
    // A command that fails leaves the edit in place only if that has come into force.
    const hasApplied = (c) => c.number === draft.command && (c.ok || (c.ok === false && text !== draft.was));
    const applied = value && view.state.commands.some(hasApplied) && editor.number === view.state.number;
    if (applied || (!touched(draft) && text !== draft.was)) editor.drafts.delete(name);
    if (applied && editor.chosen === name) editor.chosen = draft.form?.attributes?.id || name;
  }
  draw();
}

// Queries one agent at a time, so that scrolling through the list does not run every agent.
function agentOf(name) {
  if (!editor.agents.has(name) && [...editor.agents.values()].every(Boolean)) {
    editor.agents.set(name, null);
    answerTo("api/agent", name).then(({ value, trouble }) => (editor.agents.set(name, value || { trouble }), draw()));
  }
  return editor.agents.get(name) || {};
}

function chosenDraft() {
  if (editor.drafts.has(editor.chosen)) return editor.drafts.get(editor.chosen);
  const { objects } = editor.all, kind = /^new (.*)/.exec(editor.chosen)?.[1];
  const object = kind ? { key: "", text: "" } : objects.find((o) => o.key === editor.chosen);
  if (!object) return (editor.chosen = objects[0]?.key || "new primitive"), chosenDraft();
  const draft = { key: object.key, was: object.text, text: object.text, form: kind && NEW[kind](), given: {}, edits: 0 };
  editor.drafts.set(editor.chosen, draft);
  if (!kind) follow(draft, "text");
  return draft;
}

// Synchronizes the form and the text. `leads` is the side that was edited. Only one request is in flight at a time.
async function follow(draft, leads) {
  Object.assign(draft, { leads, edits: draft.edits + 1, command: null });
  if (draft.asking) return;
  draft.asking = true;
  let answer, asked;
  while (asked !== draft.edits) {
    asked = draft.edits;
    answer = await answerTo(draft.leads === "text" ? "api/form" : "api/text", draft[draft.leads]);
  }
  if (!answer.trouble) Object.assign(draft, draft.leads === "text" ? { form: answer.value, given: {} } : { text: answer.value }, { leads: null });
  Object.assign(draft, { asking: false, trouble: answer.trouble });
  draw();
}
const changed = () => (follow(chosenDraft(), "form"), draw());

function objectList() {
  const choose = (name) => () => {
    Object.assign(editor, { chosen: name, number: null });
    editor.agents.clear();
    draw();
    document.querySelector(".object h1").focus();
  };
  const entry = (name, kind) => {
    const draft = editor.drafts.get(name), about = [kind, draft && touched(draft) && "not applied"].filter(Boolean).join(", ");
    return el("li", { "data-key": name }, el("button", { "aria-current": name === editor.chosen && "true", onclick: choose(name) },
      name, about && el("small", {}, about)));
  };
  return el("nav", { class: "objects", "aria-label": "Objects" }, el("ul", {}, editor.all.objects.map((o) => entry(o.key, o.kind))),
    el("ul", { class: "new" }, Object.keys(NEW).map((kind) => entry(`new ${kind}`))));
}

function objectPane(m, draft) {
  const type = (e) => ((draft.text = e.target.value), follow(draft, "text"), draw());
  const discard = () => (editor.drafts.delete(editor.chosen), (editor.number = null), draw());
  return el("div", { class: "object", "data-key": editor.chosen, "aria-busy": draft.asking && "true" }, el("h1", { tabindex: -1 }, editor.chosen),
    // Editing a stale form would undo changes to the text.
    el("fieldset", { "aria-label": "Form", inert: draft.leads === "text", disabled: draft.leads === "text" && !!draft.trouble },
      draft.form !== undefined && (m.crm ? objectForm : groupsForm)(draft, m)),
    el("h2", {}, el("label", { for: "text" }, m.crm ? "crm shell syntax" : "File contents")),
    el("textarea", { id: "text", value: draft.text, rows: Math.min(Math.max(draft.text.split("\n").length, 4), 24), spellcheck: "false",
      autocapitalize: "off", "aria-describedby": "error", readonly: draft.asking && draft.leads === "form", oninput: type }),
    el("div", { id: "error", "aria-live": "polite" }, draft.trouble && el("p", { class: "note" }, sentence(draft.trouble))),
    el("div", { class: "row" },
      el("button", { class: "button main", disabled: !may(m) || !touched(draft) || (draft.leads === "form" && !draft.asking),
        onclick: open_sheet({ draft }) }, "Check and preview"),
      el("button", { class: "button", disabled: !touched(draft), onclick: discard }, "Discard"),
      m.crm && draft.key && el("button", { class: "link", disabled: !may(m), onclick: open_sheet({ draft, remove: true }) }, "Delete…")),
    m.silent && el("p", { class: "note" }, "Nothing can be applied until heartbeat responds."));
}

function configurePage(m) {
  if (editor.number !== m.state.number && !editor.reading && !view.lost) readConfiguration();
  const draft = editor.all && chosenDraft();
  return { title: `Configure ${m.here}`, body: el("section", { class: "wide", "data-key": "configure" },
    editor.trouble ? el("p", { class: "note bad" }, sentence(editor.trouble)) : !draft && el("p", { class: "soft" }, "Loading…"),
    draft && el("div", { class: m.crm && "beside", "data-key": "editor" }, m.crm && objectList(), objectPane(m, draft))) };
}

// Shows both versions after another user has changed the object.
function bothVersions(draft, theirs) {
  const end = (act) => () => (act(), (editor.number = null), draw());
  return [el("h3", {}, "Current version"), el("code", { class: "command" }, theirs || "(removed)"), el("h3", {}, "Your version"), el("code", { class: "command" }, draft.text),
    el("div", { class: "row" }, el("button", { class: "button", onclick: end(() => (draft.was = theirs)) }, "Preview your version"),
      el("button", { class: "button", onclick: end(() => (editor.drafts.delete(editor.chosen), closeSheet())) }, "Keep the current version"))];
}
