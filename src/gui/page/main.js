// Communication with hb_gui, and rendering.

const KEY = "hb_gui token";
const WAIT = 30, STALE = 8; // seconds: hb_gui sends its state within 4
const view = { state: null, at: 0, lost: null, closed: null, sheet: null, read: null };

// Exchanges the one-time code in the URL fragment for a token, which this tab stores.
async function open() {
  const code = location.hash.slice(1);
  if (!/^[0-9a-f]{32}$/.test(code)) return;
  history.replaceState(null, "", "#status");
  const answer = await ask("api/open", code);
  if (answer.ok) sessionStorage.setItem(KEY, await answer.json());
  else if (!sessionStorage.getItem(KEY)) view.closed = await answer.text();
}

function ask(path, body, seconds = WAIT) {
  const token = sessionStorage.getItem(KEY);
  const headers = { ...(token && { Authorization: `Bearer ${token}` }), ...(body !== undefined && { "Content-Type": "application/json" }) };
  const signal = AbortSignal.timeout(seconds * 1000);
  return fetch(path, { method: body === undefined ? "GET" : "POST", headers, signal, cache: "no-store",
    body: body === undefined ? undefined : JSON.stringify(body) });
}

// Resolves to the `value` that hb_gui returns, or to an error message in `trouble`.
const answerTo = (path, body) => ask(path, body).then(async (a) => (a.ok ? { value: await a.json() } : { trouble: (await a.text()).trim() }))
  .catch(() => ({ trouble: "no response from hb_gui" }));

const pause = (ms) => new Promise((done) => setTimeout(done, ms));

// Long-polls for new state while the page is open.
async function listen() {
  for (let tries = 0; ; ) {
    try {
      const answer = await ask(`api/state?after=${view.state && !tries ? view.state.number : 0}`, undefined, STALE);
      if (answer.status === 401) {
        sessionStorage.removeItem(KEY);
        view.closed = view.closed || (await answer.text());
        return draw();
      }
      if (!answer.ok) throw new Error(await answer.text());
      [view.state, view.at, view.lost, tries] = [await answer.json(), performance.now(), null, 0];
      draw();
    } catch (error) {
      // Retry twice silently, then report that the connection is lost.
      tries += 1;
      if (tries > 2 || error.name === "TimeoutError") view.lost = true;
      draw();
      await pause(tries > 2 ? 2000 : 300);
    }
  }
}

const pages = (m) => ({ status: ["Status", statusPage], ...(allowed(m) && { configure: ["Configure", configurePage] }),
  ...(!m.router && { history: ["History", historyPage], commands: ["Commands", commandsPage] }) });
const chosen = (m) => Object.keys(pages(m)).find((key) => key === location.hash.slice(1)) || "status";

function content(model) {
  if (view.closed) {
    return { title: "hb_gui", body: band("warn", "A sign-in link is required.", [
      "Press Enter in the terminal where hb_gui is running to print a new link. Each link works only once.",
      "If hb_gui is no longer running, start it again as root on a cluster node."]) };
  }
  if (!model) return { title: "hb_gui", body: el("p", { class: "wide soft" }, view.lost ? "hb_gui is not responding." : "Loading…") };
  const page = pages(model)[chosen(model)][1](model);
  if (!view.lost) return page;
  const seen = model.clock(model.now, true);
  return { title: `✗ Connection lost ${model.here}`, body: [band("bad", "The connection to hb_gui was lost.", [
    `hb_gui on ${model.here} has exited or is unreachable. The data below is from ${seen}.`,
    "This page reconnects automatically. If hb_gui was restarted, open the link that it prints."]),
    chosen(model) === "status" ? tables(model) : page.body] };
}

function draw() {
  let model = null;
  if (view.state) {
    // Advance the clock between responses, unless the connection is lost.
    const passed = view.lost ? 0 : (performance.now() - view.at) / 1000;
    model = build({ ...view.state, time: view.state.time + passed });
    if (view.lost || view.closed) model.silent = { text: "" };
  }
  const page = content(model), about = view.state?.about, heartbeat = view.state?.heartbeat;
  const body = el("body", {},
    el("header", { "data-key": "header" }, el("div", { class: "wide" }, el("strong", {}, "heartbeat"),
      model && el("nav", { class: "pages", "aria-label": "Pages" }, Object.entries(pages(model)).map(([key, [name]]) =>
        el("a", { href: `#${key}`, "aria-current": key === chosen(model) && "page" }, name))),
      about && el("span", { class: "who" }, `${about.user} on ${model.here}`, model.crm && !model.silent && (model.quorum ? ", with quorum" : ", no quorum")))),
    el("div", { role: "status", "data-key": "doing" }, model && progress(model)),
    el("main", { "data-key": "main", tabindex: -1 }, page.body),
    el("footer", { "data-key": "footer" }, heartbeat && el("div", { class: "wide" }, el("span", {}, `heartbeat ${heartbeat.version}`),
      el("span", {}, `keepalive ${heartbeat.keepalive_ms / 1000} s, deadtime ${heartbeat.deadtime_ms / 1000} s`),
      el("span", {}, `updated at ${model.clock(view.state.time, true)}`))),
    el("dialog", { "data-key": "sheet", "aria-labelledby": "sheet-title" }, model && view.sheet && sheetBody(model)));
  keepingFocus(() => patch(document.body, body));
  if (document.title !== page.title) document.title = page.title;
}

addEventListener("hashchange", () => (/^#[0-9a-f]{32}$/.test(location.hash) ? location.reload() : ((editor.number = null), draw(), scrollTo(0, 0))));
addEventListener("beforeunload", (event) => navigator.userActivation.hasBeenActive && [...editor.drafts.values()].some(touched) && event.preventDefault());
phone.addEventListener("change", draw);
setInterval(() => document.visibilityState === "visible" && view.state && draw(), 1000);
open().catch(() => {}).finally(listen);
