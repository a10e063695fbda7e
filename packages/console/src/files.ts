import { readFileSync } from "node:fs";

// scripts/bundle.ts replaces each of these calls by the text of the file, so that a bundled program needs no other files.
const HTML = readFileSync(new URL("./page/index.html", import.meta.url), "utf8");
const CSS = readFileSync(new URL("./page/style.css", import.meta.url), "utf8");
const MAIN = readFileSync(new URL("./page/main.mjs", import.meta.url), "utf8");
const DOM = readFileSync(new URL("./page/dom.mjs", import.meta.url), "utf8");
const DISMISSED = readFileSync(new URL("./page/dismissed.mjs", import.meta.url), "utf8");
const MACHINES = readFileSync(new URL("./page/machines.mjs", import.meta.url), "utf8");
const MAP = readFileSync(new URL("./page/map.mjs", import.meta.url), "utf8");
const MAP_LAYOUT = readFileSync(new URL("./page/map-layout.mjs", import.meta.url), "utf8");
const SERVICES = readFileSync(new URL("./page/services.mjs", import.meta.url), "utf8");
const SERVICES_CSS = readFileSync(new URL("./page/services.css", import.meta.url), "utf8");
const VOLUMES = readFileSync(new URL("./page/volumes.mjs", import.meta.url), "utf8");
const GRAPH = readFileSync(new URL("./page/graph.mjs", import.meta.url), "utf8");
const TIMELINE = readFileSync(new URL("./page/timeline.mjs", import.meta.url), "utf8");
const TIMELINE_CSS = readFileSync(new URL("./page/timeline.css", import.meta.url), "utf8");
const TIMES = readFileSync(new URL("./page/times.mjs", import.meta.url), "utf8");
const LOG = readFileSync(new URL("./page/log.mjs", import.meta.url), "utf8");
const SERVER = readFileSync(new URL("./page/server.mjs", import.meta.url), "utf8");

interface StaticFile {
  readonly type: "text/html" | "text/css" | "text/javascript";
  readonly text: string;
}

const script = (text: string): StaticFile => ({ type: "text/javascript", text });

/** The files of the page, by path. */
export const FILES: ReadonlyMap<string, StaticFile> = new Map([
  ["/", { type: "text/html", text: HTML }],
  ["/style.css", { type: "text/css", text: CSS }],
  ["/main.mjs", script(MAIN)],
  ["/dom.mjs", script(DOM)],
  ["/dismissed.mjs", script(DISMISSED)],
  ["/machines.mjs", script(MACHINES)],
  ["/map.mjs", script(MAP)],
  ["/map-layout.mjs", script(MAP_LAYOUT)],
  ["/services.mjs", script(SERVICES)],
  ["/services.css", { type: "text/css", text: SERVICES_CSS }],
  ["/volumes.mjs", script(VOLUMES)],
  ["/graph.mjs", script(GRAPH)],
  ["/timeline.mjs", script(TIMELINE)],
  ["/timeline.css", { type: "text/css", text: TIMELINE_CSS }],
  ["/times.mjs", script(TIMES)],
  ["/log.mjs", script(LOG)],
  ["/server.mjs", script(SERVER)],
]);
