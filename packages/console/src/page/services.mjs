/** @import { PageRow, PageService } from "../core/services.ts" */
import { byId, each, find, fromTemplate, setLabel, setText } from "./dom.mjs";
import { drawLine, formatNumber } from "./graph.mjs";
import { openLog } from "./log.mjs";
import { act } from "./server.mjs";
import { TimelineView } from "./timeline.mjs";

/** A longer list is cut, so that the machines stay within reach. Problems come first, so they are seen. */
const LISTED_MAX = 12;
const ENDPOINTS_MAX = 2;
const times = new Intl.DateTimeFormat(undefined, {
  month: "short",
  day: "numeric",
  hour: "numeric",
  minute: "numeric",
});
const search = /** @type {HTMLInputElement} */ (byId("services-search"));
/**
 * Whether the details of a service are open. Those of the only service are at first.
 * @type {Map<string, boolean>}
 */
const opened = new Map();
/** @type {WeakMap<HTMLElement, TimelineView>} */
const timelines = new WeakMap();
/** @type {readonly PageService[]} */
let last = [];
let showsAll = false;

search.addEventListener("input", () => drawServices(last));
byId("services-more").addEventListener("click", () => {
  showsAll = !showsAll;
  drawServices(last);
});

/** @param {readonly PageService[]} services */
export function drawServices(services) {
  last = services;
  const wanted = search.value.trim().toLowerCase();
  const found = services.filter(({ name, project, status, version, day, endpoints }) =>
    [name, project, status.text, version, day, ...endpoints].join(" ").toLowerCase().includes(wanted),
  );
  for (const { name } of services) if (!opened.has(name)) opened.set(name, services.length === 1);
  byId("services-section").hidden = services.length === 0;
  search.hidden = services.length <= LISTED_MAX && wanted === "";
  setText(byId("services-title"), wanted === "" ? "Services" : `Services: ${found.length} of ${services.length}`);
  byId("services-more").hidden = found.length <= LISTED_MAX;
  setText(byId("services-more"), showsAll ? "Show fewer" : `Show all ${found.length}`);
  const listed = found.filter(({ name }, i) => showsAll || i < LISTED_MAX || opened.get(name));
  const sizes = Map.groupBy(services, ({ project }) => project);
  // The project with the worst service comes first.
  each(
    byId("services"),
    [...Map.groupBy(listed, ({ project }) => project)],
    ([project]) => project,
    () => fromTemplate("project-template"),
    (item, [project, members]) => {
      const size = sizes.get(project)?.length ?? 0;
      setText(find(item, ".project-name"), project);
      const share = members.length === size ? "" : `${members.length} of `;
      setText(find(item, ".project-size"), `${share}${size} ${size === 1 ? "service" : "services"}`);
      each(find(item, "ul"), members, ({ name }) => name, createService, drawService);
    },
  );
}

/** @param {PageService} service */
function createService({ name }) {
  const item = fromTemplate("service-template");
  const [form, log] = [/** @type {HTMLFormElement} */ (find(item, "form")), find(item, ".open-log")];
  find(item, ".service-name").addEventListener("click", () => {
    opened.set(name, !opened.get(name));
    drawServices(last);
  });
  timelines.set(item, new TimelineView(find(item, ".timeline"), name));
  log.addEventListener("click", () => openLog(`Logs of ${name}`, { service: name }, log));
  form.addEventListener("submit", (event) => {
    event.preventDefault();
    const number = form.querySelector("input")?.value ?? "";
    void act("service", { action: form.dataset["action"] ?? "", service: name, number }).then(() => form.reset());
  });
  return item;
}

/**
 * @param {HTMLElement} item
 * @param {PageService} service
 */
function drawService(item, { name, status, count, version, endpoints, requests, day, note, progress, ...details }) {
  const isOpen = opened.get(name) === true;
  item.dataset["tone"] = status.tone;
  setText(find(item, ".service-name"), name);
  find(item, ".service-name").ariaExpanded = String(isOpen);
  setLabel(find(item, ".status"), status);
  setText(find(item, ".count"), count);
  setText(find(item, ".version"), version);
  each(
    find(item, ".endpoints"),
    [...new Set(endpoints)].slice(0, isOpen ? undefined : ENDPOINTS_MAX),
    String,
    createEndpoint,
    () => {},
  );
  find(item, ".sparkline").hidden = isOpen || requests === undefined;
  drawLine(find(item, ".sparkline"), requests ?? []);
  setText(find(item, ".sparkline .value"), `${formatNumber(requests?.at(-1) ?? 0)}/s`);
  setText(find(item, ".day"), day);
  find(item, ".note").hidden = note === "";
  setText(find(item, ".note span"), note);
  Object.assign(find(item, "progress"), { hidden: progress === undefined, value: progress ?? 0 });
  find(item, ".details").hidden = !isOpen;
  if (!isOpen) return;
  const { action, wanted, isJob, rows, history } = details;
  void timelines.get(item)?.show();
  setText(find(item, ".rows-title"), isJob ? "Runs" : "Replicas");
  drawRows(find(item, ".replicas"), name, rows);
  drawRows(find(item, ".history"), name, history);
  find(item, "form").dataset["action"] = action;
  // The default value does not overwrite what somebody has typed.
  Object.assign(find(item, "input"), { hidden: action !== "scale", defaultValue: String(wanted) });
  find(item, "[type=submit]").hidden = action === undefined;
  setText(find(item, "[type=submit]"), isJob ? "Run now" : "Scale");
}

/** @param {string} endpoint */
function createEndpoint(endpoint) {
  const item = document.createElement("li");
  const link = Object.assign(document.createElement("a"), { href: endpoint, target: "_blank", textContent: endpoint });
  item.append(/^https?:\/\/[^*]/.test(endpoint) ? link : endpoint);
  return item;
}

/**
 * @param {HTMLElement} list
 * @param {string} service
 * @param {readonly PageRow[]} rows
 */
function drawRows(list, service, rows) {
  each(
    list,
    rows,
    ({ name }) => name,
    () => fromTemplate("row-template"),
    (item, { name, detail, status, atMs, rollback }) => {
      const button = find(item, "button");
      setText(find(item, ".row-name"), name);
      setText(find(item, ".row-detail"), atMs === undefined ? detail : `${times.format(atMs)} · ${detail}`);
      setLabel(find(item, ".status"), status);
      button.hidden = rollback === undefined;
      button.ariaLabel = `Roll back ${service} to ${name}`;
      button.onclick = () => void act("service", { action: "rollback", service, number: String(rollback) });
    },
  );
}
