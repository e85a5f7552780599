// The history of commands run from the page.

const brief = (command) => command.replace(/^cp -p [^]*\n/, "").replace(/ <<[^]*/, " …");
const filesDiffer = (m) => m.state.heartbeat?.nodes?.some((n) => n.kind === "normal" && (n.lacks_edit || n.haresources_differ.length || n.status !== "active"));
const afterwards = (m, c) => c.ok && c.afterwards && filesDiffer(m) && el("div", { class: "said" }, "Then run this to update the other nodes:", el("pre", {}, c.afterwards));
const hasStars = (command) => /="?\*{3}/.test(command);
const STARS = "Replace the asterisks with the passwords first.";

// Shows the latest command on every page until it is dismissed.
function progress(m) {
  const last = (m.state.commands || []).at(-1);
  if (!last || view.read === last.number) return null;
  const lines = last.said.trim().split("\n");
  const text = last.ok === null ? ["running", el("span", { "aria-hidden": "true" }, ` for ${span(m.now - last.time)}`)] : last.ok ? `done in ${(last.ms / 1000).toFixed(1)} s` : "failed";
  return el("div", { class: `doing ${last.ok === false ? "bad" : ""}` }, el("div", { class: "wide" },
    el("code", {}, brief(last.command)), el("span", {}, text), last.ok !== true && last.said && el("span", { class: "said" }, lines.slice(-4).join("\n")),
    afterwards(m, last), last.ok !== null && el("button", { class: "link", onclick: () => ((view.read = last.number), draw()) }, "Close")));
}

function commandsPage(m) {
  const all = (m.state.commands || []).toReversed();
  const stop = all.some((c) => hasStars(c.command)) ? `echo "${STARS}" >&2; exit 1\n` : "";
  const script = () => navigator.clipboard.writeText(`#!/bin/sh\n${stop}${all.toReversed().map((c) => c.command).join("\n")}\n`);
  return { title: `Commands ${m.here}`, body: el("section", { class: "wide" }, el("h1", {}, "Command history"),
    el("p", { class: "soft" }, "Commands run from this page, newest first. The list is kept until hb_gui exits, and each command is also written to the heartbeat log. Commands run elsewhere are not listed, but their effects appear under History."),
    el("ol", { class: "log" }, all.map((c) => el("li", {}, el("time", { class: "soft" }, m.clock(c.time, true)), el("code", {}, c.command),
      el("span", { class: c.ok === false ? "bad" : "soft" }, c.ok === null ? "running" : c.ok ? `done in ${c.ms} ms` : "failed"),
      afterwards(m, c), c.said && el("details", { open: c.ok === false }, el("summary", {}, "Output"), el("pre", {}, c.said))))),
    all.length ? el("p", {}, el("button", { class: "button", onclick: script }, "Copy as a script")) : el("p", {}, "Nothing yet.")) };
}
