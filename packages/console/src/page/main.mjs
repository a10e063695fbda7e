/** @import { Label, Page } from "../core/page.ts" */
import { withoutDismissed } from "./dismissed.mjs";
import { byId, each, setLabel, setText } from "./dom.mjs";
import { closeLog, offerMachines } from "./log.mjs";
import { drawMachines, drawUnits } from "./machines.mjs";
import { drawMap } from "./map.mjs";
import { notice, receive } from "./server.mjs";
import { drawServices } from "./services.mjs";
import { drawVolumes } from "./volumes.mjs";

/** @import { PageService } from "../core/services.ts" */
/** @import { PageStorage } from "../core/volumes.ts" */
/** @typedef {{ readonly services: readonly PageService[], readonly storage: PageStorage, readonly conditions: readonly Label[], readonly absences: readonly Label[], readonly changes: readonly { readonly atMs: number, readonly text: string }[] }} Changes */

/** @type {(Page & Changes) | { readonly problem: string } | undefined} */
let last;
document.addEventListener("dismissed", () => last && draw(last));

/** @param {(Page & Changes) | { readonly problem: string }} page */
function draw(page) {
  last = page;
  if ("problem" in page) return notice("cluster", `The cluster cannot be read: ${page.problem}`);
  notice("cluster", undefined);
  const shown = withoutDismissed(page);
  const { name, labels, machines, units, changes } = shown;
  setText(byId("name"), name);
  document.title = `${name} – Keelson`;
  each(
    byId("labels"),
    labels,
    (_, i) => String(i),
    () => document.createElement("li"),
    (item, label) => {
      item.className = "label";
      setLabel(item, label);
    },
  );
  byId("conditions-section").hidden = page.conditions.length === 0;
  for (const id of /** @type {const} */ (["conditions", "absences"]))
    each(
      byId(id),
      page[id],
      (_, i) => String(i),
      () => document.createElement("li"),
      setLabel,
    );
  drawServices(shown.services);
  drawVolumes(page.storage);
  drawMap(shown);
  const listed = shown.table?.flatMap((one) => machines.find((machine) => machine.name === one) ?? []);
  byId("machines").classList.toggle("table", listed !== undefined);
  drawMachines(byId("machines"), listed ?? machines, units);
  offerMachines(machines.filter(({ status }) => status.tone === "good").map((machine) => machine.name));
  const waiting = units.filter(({ machine }) => machine === undefined);
  byId("waiting-section").hidden = waiting.length === 0;
  drawUnits(byId("waiting"), waiting);
  drawChanges(changes);
  const canAct = machines.some(({ actions }) => actions.length > 0);
  setText(byId("calm"), canAct ? "Nothing yet. Cut the power of a machine, and watch its units move." : "Nothing yet.");
}

/** @param {Changes["changes"]} changes */
function drawChanges(changes) {
  byId("calm").hidden = changes.length > 0;
  const create = () => {
    const item = document.createElement("li");
    item.append(document.createElement("time"), document.createElement("span"));
    return item;
  };
  each(
    byId("changes"),
    changes,
    ({ atMs, text }) => `${atMs} ${text}`,
    create,
    (item, { atMs, text }) => {
      const [time, line] = item.children;
      if (time !== undefined) setText(time, new Date(atMs).toLocaleTimeString());
      if (line !== undefined) setText(line, text);
    },
  );
}

byId("log-close").addEventListener("click", closeLog);
document.addEventListener("keydown", ({ key }) => {
  if (key === "Escape") closeLog();
});

function connect() {
  const source = receive("events", {}, draw);
  source.addEventListener("open", () => {
    notice("act", undefined);
    document.body.classList.remove("outdated");
  });
  source.addEventListener("error", () => document.body.classList.add("outdated"));
  return source;
}

/** @type {EventSource | undefined} */
let events;
let hidden = new AbortController();

/**
 * Connects a visible tab, and one hidden tab at a time: a browser has six connections to a server for all tabs. Without the hidden one, the
 * server would stop looking at the cluster, and miss what happens until a tab is visible again.
 */
function follow() {
  hidden.abort();
  events?.close();
  if (!document.hidden) {
    events = connect();
    return;
  }
  const { signal } = (hidden = new AbortController());
  const untilVisible = () => {
    events = connect();
    return new Promise((resolve) => signal.addEventListener("abort", resolve));
  };
  // The request is rejected when the tab becomes visible while it waits for another hidden one.
  navigator.locks.request("hidden tab", { signal }, untilVisible).catch(() => {});
}

document.addEventListener("visibilitychange", follow);
follow();
