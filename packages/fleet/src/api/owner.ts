import { once } from "node:events";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { HttpClient, type HttpRequest } from "@keelson/host/http";
import type { MachineId } from "@keelson/types";
import { formatErrorChain } from "@keelson/types";
import { UnitNotLoadedError } from "@keelson/unit";
import { ApiError } from "../errors.ts";
import type { ApiContext } from "./context.ts";
import { type ApiRequest, sendJson } from "./http.ts";
import { findServiceOf, limitJournal } from "./project-access.ts";
import { unsetVariables } from "./unset-variables.ts";

const FORWARDED = "x-fleet-forwarded";
const LINES_MAX = 10_000;
/** Time without an answer after which a machine counts as unreachable. */
const FORWARD_TIMEOUT_MS = 5_000;

/**
 * `GET /units/<n>/status`: the unit's status in the unit manager of its machine, from the fleetd there if it is
 * another one.
 */
export async function unitStatus(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  const machineId = ownerOf(context, request, name);
  if (machineId !== context.machineId) return await forward(context, request, machineId);
  const status = await context.manager.status(name);
  const unset = await unsetVariables(name, (await context.manager.content(name)) ?? "");
  const variables = unset.length === 0 ? {} : { unsetVariables: unset };
  sendJson(request.response, 200, { machineID: machineId, ...status, ...variables });
}

/** `GET /units/<n>/journal?lines=&follow=&sinceMs=`: the unit's output as text, from its machine. */
export async function unitJournal(context: ApiContext, request: ApiRequest, name: string): Promise<void> {
  limitJournal(context.registry.view, request, [name]);
  const [lines, sinceMs] = [lineCount(request), readTime(request, "sinceMs")];
  const follow = ["1", "true"].includes(request.query.get("follow") ?? "");
  const machineId = ownerOf(context, request, name);
  if (machineId !== context.machineId) return await forward(context, request, machineId);
  const { response, signal } = request;
  const journal = context.manager.journal(name, { lines, follow, sinceMs, signal });
  const start = () => {
    if (!response.headersSent) response.writeHead(200, { "Content-Type": "text/plain; charset=utf-8" }).flushHeaders();
  };
  try {
    if (follow) start();
    for await (const line of journal) {
      start();
      if (!response.write(`${line}\n`)) await once(response, "drain", { signal });
    }
  } catch (error) {
    if (signal.aborted) return;
    if (error instanceof UnitNotLoadedError) throw new ApiError(404, `unit ${name} is not loaded on ${machineId}`);
    throw error;
  }
  start();
  response.end();
}

/** `GET /journal?unit=&machineID=&lines=&sinceMs=&untilMs=&grep=`: entries of one machine's journal, also of units that have left it. `NAME@*.service` is all replicas of a service. */
export async function searchJournal(context: ApiContext, request: ApiRequest): Promise<void> {
  const {
    registry: { view },
    manager,
    clock,
  } = context;
  const { query, response, signal } = request;
  const units = query.getAll("unit");
  limitJournal(view, request, units);
  const lines = lineCount(request);
  const isKnown = (unit: string) =>
    view.unit(unit) !== undefined || view.serviceEntries("service").has(findServiceOf(unit));
  if (units.length === 0 || !units.every(isKnown)) throw new ApiError(404, "unit does not exist");
  const [sinceMs, untilMs] = [readTime(request, "sinceMs"), readTime(request, "untilMs")];
  const machineId = query.get("machineID") ?? context.machineId;
  if (machineId !== context.machineId) return await forward(context, request, machineId);
  if (manager.search === undefined) throw new ApiError(501, "this unit manager cannot search its journal");
  // A search may take longer than a client waits for the headers.
  response.writeHead(200, { "Content-Type": "application/json" }).flushHeaders();
  const nowMs = clock.wallMs();
  const grep = query.get("grep") ?? undefined;
  const found = await manager.search({ units, lines, sinceMs, untilMs, grep }, signal).then(
    (entries) => ({ nowMs, entries }),
    (error: unknown) => ({ error: { code: 400, message: formatErrorChain(error) } }),
  );
  response.end(`${JSON.stringify(found)}\n`);
}

function readTime({ query }: ApiRequest, name: "sinceMs" | "untilMs"): number | undefined {
  const ms = Number(query.get(name));
  if (Number.isFinite(ms)) return ms || undefined;
  throw new ApiError(400, `${name} must be a number`);
}

function lineCount({ query }: ApiRequest): number {
  const lines = Number(query.get("lines") ?? "10");
  if (Number.isInteger(lines) && lines >= 0 && lines <= LINES_MAX) return lines;
  throw new ApiError(400, `lines must be a whole number from 0 to ${LINES_MAX}`);
}

/** Returns the machine that the unit is on. */
export function ownerOf({ registry, machineId }: ApiContext, { query }: ApiRequest, name: string): MachineId {
  const { view } = registry;
  const unit = view.unit(name);
  if (unit === undefined) throw new ApiError(404, "unit does not exist");
  const wanted = query.get("machineID");
  if (wanted !== null) return wanted;
  if (unit.target !== undefined) return unit.target;
  const states = view.states(name);
  if (unit.requirements.global && states.has(machineId)) return machineId;
  const [first] = [...states.keys()].sort();
  if (first === undefined) throw new ApiError(409, `unit ${name} is on no machine (see: fleetctl why ${name})`);
  return first;
}

/**
 * Forwards a request to the fleetd of another machine, and its response back. A forwarded request is not forwarded
 * again.
 *
 * @param body the whole body, if the caller has read a part of it
 */
export async function forward(
  { registry, tls }: ApiContext,
  request: ApiRequest,
  machineId: MachineId,
  body: Readable = request.raw,
): Promise<void> {
  const machine = registry.view.machine(machineId);
  if (machine === undefined) throw new ApiError(404, `machine ${machineId} is not in the cluster`);
  const { apiUrl } = machine.record;
  // On another host, a socket of this name belongs to this host: the request would come back.
  const isBack = request.raw.headers[FORWARDED] !== undefined;
  if (apiUrl === undefined || isBack) {
    throw new ApiError(
      502,
      `the unit is on machine ${machineId}, whose fleetd listens for no other machine; ` +
        "ask it there, or start it with --listen http://ADDRESS:PORT or https://ADDRESS:PORT",
    );
  }
  const { pathname } = new URL(request.raw.url ?? "/", "http://fleet");
  using client = new HttpClient({ env: {}, keepAlive: false, idleMs: FORWARD_TIMEOUT_MS, connectTls: tls?.connect });
  try {
    const answer = await client.send({
      url: at(apiUrl, `${pathname}${pinned(request.query, machineId)}`),
      headers: { [FORWARDED]: "1", "Content-Type": "application/json" },
      ...(request.method === "POST" ? { method: "POST", body } : {}),
      signal: request.signal,
      bodyIdleMs: 0, // a journal that is followed
    });
    const type = answer.headers["content-type"];
    request.response.writeHead(answer.status, type === undefined ? {} : { "Content-Type": type });
    request.response.flushHeaders();
    await pipeline(answer.body, request.response);
  } catch (cause) {
    if (request.signal.aborted || request.response.headersSent) return void request.response.destroy();
    throw new ApiError(502, `machine ${machineId} cannot be reached at ${apiUrl}`, { cause });
  }
}

function at(apiUrl: string, path: string): HttpRequest["url"] {
  const url = new URL(apiUrl);
  return url.protocol === "unix:" ? { socketPath: decodeURIComponent(url.pathname), path } : new URL(path, url);
}

function pinned(given: URLSearchParams, machineId: MachineId): string {
  const query = new URLSearchParams(given);
  query.set("machineID", machineId);
  return `?${query.toString()}`;
}
