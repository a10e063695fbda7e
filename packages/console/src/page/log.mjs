import { byId, each, setText } from "./dom.mjs";
import { act, notice, receive } from "./server.mjs";

/** @type {EventSource | undefined} */
let source;
/** @type {() => EventSource} */
let connect;
/** @type {HTMLElement | undefined} */
let opener;
/** @type {string | undefined} */
let unit;
/** @type {Log} */
let last = {};

/** @typedef {{ text?: string, problem?: string, why?: string, actions?: readonly string[] }} Log */

const search = /** @type {HTMLInputElement} */ (byId("log-search"));
const target = /** @type {HTMLSelectElement} */ (byId("move-to"));
search.addEventListener("input", () => show(last));
byId("controls").addEventListener("click", ({ target: button }) => {
  if (!(button instanceof HTMLButtonElement) || unit === undefined) return;
  void act("control", { action: button.value, unit, machine: target.value });
});

/** @param {Log} log */
function show(log) {
  last = log;
  const text = byId("log");
  const wanted = search.value.toLowerCase();
  const lines = (log.text ?? "").split("\n").filter((line) => line.toLowerCase().includes(wanted));
  const isAtEnd = text.scrollTop + text.clientHeight >= text.scrollHeight - 8;
  setText(text, log.problem ?? (lines.join("\n") || (log.text ? "No line has this text." : "The log is empty.")));
  if (isAtEnd) text.scrollTop = text.scrollHeight;
  setText(byId("why"), log.why ?? "");
  byId("why").hidden = log.why === undefined;
  byId("controls").hidden = log.actions === undefined;
}

/**
 * Sets the machines to which a unit can be moved.
 * @param {readonly string[]} names
 */
export function offerMachines(names) {
  each(
    target,
    names,
    (name) => name,
    () => document.createElement("option"),
    setText,
  );
}

/**
 * Shows a log below the page until it is closed or another one is opened.
 * @param {string} title
 * @param {Record<string, string>} query
 * @param {HTMLElement} button the button to which the focus returns
 */
export function openLog(title, query, button) {
  disconnect();
  opener = button;
  const [section, heading, text] = [byId("log-section"), byId("log-title"), byId("log")];
  setText(heading, title);
  unit = query["unit"];
  search.value = "";
  show({ problem: "" });
  section.hidden = false;
  text.focus({ preventScroll: true });
  section.scrollIntoView({ block: "nearest" });
  connect = () => receive("log", query, show);
  source = connect();
}

// A browser has six connections to a server for all tabs, so hidden ones use none for their logs.
document.addEventListener("visibilitychange", () => {
  if (source === undefined) return;
  source.close();
  if (!document.hidden) source = connect();
});

function disconnect() {
  source?.close();
  notice("log", undefined);
}

export function closeLog() {
  if (source === undefined) return;
  disconnect();
  source = undefined;
  byId("log-section").hidden = true;
  // The button is gone when its unit has moved.
  (opener?.isConnected ? opener : byId("machines-title")).focus();
}
