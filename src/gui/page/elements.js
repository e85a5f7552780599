"use strict";
// DOM and formatting helpers. Cluster data is inserted only as text nodes, so a resource name cannot inject HTML.

function el(tag, properties, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(properties || {})) {
    if (value === false || value == null) continue;
    if (name.startsWith("on") || name === "value" || name === "checked" || name === "disabled") element[name] = value;
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(9).filter((child) => child != null && child !== false && child !== ""));
  return element;
}

const ICONS = {
  good: "M24 4a20 20 0 1 0 0 40 20 20 0 0 0 0-40Zm-3.2 28.6-8.4-8.4 2.9-2.9 5.5 5.6 12-12 2.9 2.9Z",
  warn: "M24 5 3 42h42Zm-2 13h4l-.5 12h-3Zm2 19a2.4 2.4 0 1 1 0-4.8 2.4 2.4 0 0 1 0 4.8Z",
  bad: "M15.7 4h16.6L44 15.7v16.6L32.3 44H15.7L4 32.3V15.7Zm.9 10.9 7.4 7.4 7.4-7.4 2.8 2.8-7.4 7.3 7.4 7.4-2.8 " +
    "2.8-7.4-7.4-7.4 7.4-2.8-2.8 7.4-7.4-7.4-7.3Z",
};
function icon(name) {
  const make = (tag, attributes, ...children) => {
    const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [key, value] of Object.entries(attributes)) element.setAttribute(key, value);
    element.append(...children);
    return element;
  };
  const path = make("path", { d: ICONS[name], fill: "currentColor", "fill-rule": "evenodd" });
  return make("svg", { viewBox: "0 0 48 48", "aria-hidden": "true" }, path);
}

// Updates `old` to match `next`, reusing elements to preserve focus, scroll position and expanded sections. Children
// with data-key are matched even if they have moved.
const HANDLERS = ["onclick", "onchange", "oninput", "onfocus"];
function patch(old, next) {
  if (old.nodeName !== next.nodeName) return old.replaceWith(next);
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== next.data) old.data = next.data;
    return;
  }
  for (const { name } of [...old.attributes])
    if (!next.hasAttribute(name) && !["open", "style", "tabindex"].includes(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes)
    if (name !== "style" && old.getAttribute(name) !== value) old.setAttribute(name, value);
  // Set this as a property, because the Content-Security-Policy forbids style attributes.
  if (old.style && old.style.cssText !== next.style.cssText) old.style.cssText = next.style.cssText;
  for (const handler of HANDLERS) old[handler] = next[handler];
  if ("disabled" in old) old.disabled = next.disabled;
  if (old.type === "radio") old.checked = next.checked;
  const { value } = next;
  const keyed = new Map([...old.children].filter((c) => c.dataset.key).map((c) => [c.dataset.key, c]));
  let place = old.firstChild;
  for (const child of [...next.childNodes]) {
    const key = child.dataset?.key;
    let match = key ? keyed.get(key) : place;
    while (!key && match?.dataset?.key) match = match.nextSibling;
    if (!match) {
      old.insertBefore(child, place);
      continue;
    }
    keyed.delete(key);
    // Moving an element would take its focus away, so move its siblings instead.
    if (match !== place) {
      if (match.contains(document.activeElement)) while (place !== match) {
        const other = place;
        place = place.nextSibling;
        old.append(other);
      }
      else old.insertBefore(match, place);
    }
    const after = match.nextSibling;
    patch(match, child);
    place = after;
  }
  while (place) {
    const rest = place;
    place = place.nextSibling;
    rest.remove();
  }
  if (old.matches("input, select, textarea") && old.value !== value) old.value = value;
}

// If `redraw` removes the focused element, focuses its nearest remaining ancestor so that Tab continues from there.
function keepingFocus(redraw) {
  const around = [];
  for (let e = document.activeElement; e && e !== document.body; e = e.parentElement) around.push(e);
  redraw();
  const nearest = around.find((e) => e.isConnected && !e.matches(":disabled") && e.checkVisibility());
  if (!nearest || nearest === document.activeElement) return;
  if (nearest.tabIndex < 0) nearest.tabIndex = -1;
  nearest.focus({ preventScroll: true });
}

const list = (words) => (words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`);
// The name of a file or a program keeps its case.
const sentence = (text) => (text ? `${text.replace(/^[a-z](?!\S*:)/, (c) => c.toUpperCase())}${/[.?]$/.test(text) ? "" : "."}` : "");
const unique = (items) => [...new Set(items)];
const some = (count, one, many) => (count === 1 ? one : many);

// Formats an approximate duration, such as `12 min`.
function span(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor((s % 3600) / 60)} min`;
  return some(Math.floor(s / 86400), "1 day", `${Math.floor(s / 86400)} days`);
}

// Formats a time in the node's time zone, to match its log. `zone` has the form `+0100`.
function clock(time, { zone, now, seconds = false }) {
  const minutes = Number(zone.slice(1, 3)) * 60 + Number(zone.slice(3));
  const local = (t) => new Date((t + (zone[0] === "-" ? -60 : 60) * minutes) * 1000).toISOString();
  const [day, hour] = [local(time).slice(5, 10), local(time).slice(11, seconds ? 19 : 16)];
  return day === local(now).slice(5, 10) ? hour : `${day} ${hour}`;
}
