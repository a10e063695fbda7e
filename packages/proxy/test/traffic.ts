// Replicas, tables and requests for the tests of the proxies.
import { hash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type RequestOptions, request, type ServerResponse } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { expect, onTestFinished } from "vitest";
import type { Ingress, ProxiedService, Table } from "../src/core/table.ts";
import { EMPTY, KEYS, type LabMachine } from "./lab.ts";

export const ADDRESS = "240.1.1.0";

/** Marks the requests of the running test. One that an earlier test has abandoned can reach a replica much later, when a proxy retries it. */
export const markTest = (): string => hash("sha256", expect.getState().currentTestName ?? "").slice(0, 8);

/** Starts a replica that answers with its name. It keeps the responses to /slow, and echoes after an upgrade. `stall` makes all requests wait, and with `workMs` they take turns. */
export async function startReplica(machine: LabMachine, name: string, port = 0) {
  const [held, seen, sockets] = [[] as ServerResponse[], [] as IncomingMessage[], new Set<Socket>()];
  const state = { healthStatus: 200, checks: 0, connections: 0, workMs: 0, healthMs: 0 };
  let worker = Promise.resolve();
  const ownMark = markTest();
  let turn = Promise.withResolvers<void>();
  turn.resolve();
  const answer = async (incoming: IncomingMessage, response: ServerResponse) => {
    await turn.promise;
    if (state.workMs > 0) await (worker = worker.then(() => delay(state.workMs)));
    if ((incoming.headers["x-test"] ?? ownMark) !== ownMark) return void response.end(name);
    if (incoming.url === "/up") state.checks++;
    if (incoming.url === "/up" && state.healthMs > 0) await delay(state.healthMs);
    if (incoming.url?.startsWith("/wait-")) await delay(Number(incoming.url.slice(6)));
    if (incoming.url === "/up") return void response.writeHead(state.healthStatus).end();
    seen.push(incoming.resume());
    if (incoming.url === "/slow") held.push(response);
    else if (incoming.url === `/crash-${name}` || incoming.url === "/crash") incoming.socket.destroy();
    else if (incoming.url?.startsWith("/status-")) response.writeHead(Number(incoming.url.slice(-3))).end();
    else if (incoming.url === "/cookies") response.setHeader("set-cookie", Array(150).fill("a=b")).end(name);
    else response.end(name);
  };
  const http = createServer((incoming, response) => void answer(incoming, response));
  http.on("upgrade", (_, socket) =>
    socket
      .on("error", () => {})
      .pipe(socket)
      .write("HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: echo\r\n\r\n"),
  );
  const server = (await machine.listen(port)).on("connection", (socket) => {
    state.connections++;
    sockets.add(socket);
    http.emit("connection", socket);
  });
  const stop = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  onTestFinished(stop);
  const stall = () => {
    turn = Promise.withResolvers();
  };
  const resume = () => turn.resolve();
  return { machine, port: (server.address() as AddressInfo).port, held, seen, state, stop, stall, resume };
}
export type Replica = Awaited<ReturnType<typeof startReplica>>;

export function serviceOn(
  here: LabMachine,
  replicas: readonly (Replica | undefined)[],
  name = "web",
  address = ADDRESS,
): ProxiedService {
  const slots = [undefined, ...replicas, undefined, undefined, undefined].slice(0, 4).map((replica) => {
    if (replica === undefined) return {};
    const local = replica.machine === here ? { address: "127.0.0.1", ports: { h0: replica.port, all: 0 } } : undefined;
    return {
      peer: replica.machine.peer,
      local,
      direct: { machine: replica.machine.peer.address, container: local?.address },
    };
  });
  return {
    name,
    address,
    names: [name],
    callers: ["default"],
    healthPath: "/up",
    routes: [
      { id: "h0", ports: [8080] },
      { id: "all", ports: [0] },
    ],
    slots,
  };
}

export function tableOn(
  here: LabMachine,
  replicas: readonly (Replica | undefined)[],
  ingress: Partial<Ingress> = {},
): Table {
  const hosts = [{ host: "shop.example", prefix: "", service: "web" }];
  return {
    ...EMPTY,
    services: [serviceOn(here, replicas)],
    ingress: { hosts, listeners: [], trusted: [], isReady: true, ...ingress },
  };
}

/** Returns the body of a response with status 200, else the status or `closed`. */
export async function send(socket: Duplex | Promise<Duplex>, options: RequestOptions = {}): Promise<string> {
  const mark = markTest();
  try {
    const connection = await socket;
    const outgoing = request({ headers: { host: "shop.example" }, ...options, createConnection: () => connection });
    if (!outgoing.headersSent) outgoing.setHeader("x-test", mark);
    const [response] = (await once(outgoing.end(options.method === "POST" ? "body" : undefined), "response")) as [
      IncomingMessage,
    ];
    const body = await text(response);
    return response.statusCode === 200 ? body : String(response.statusCode);
  } catch {
    return "closed";
  }
}

export const ask = (machine: LabMachine, options?: RequestOptions) =>
  send(machine.connect(machine.ingressPort), options);

/** Returns the distinct answers to several requests. */
export async function answers(machine: LabMachine, options?: RequestOptions): Promise<string[]> {
  const found = new Set<string>();
  for (let i = 0; i < 8; i++) found.add(await ask(machine, options));
  return [...found].sort();
}

/** Gives machines a table in which `web` has some settings, and some of its replicas are fallbacks. */
export async function applyService(
  machines: readonly LabMachine[],
  replicas: readonly (Replica | undefined)[],
  settings: Partial<ProxiedService> = {},
  fallbacks: readonly (Replica | undefined)[] = [],
): Promise<void> {
  for (const machine of machines) {
    const service = serviceOn(machine, replicas);
    const slots = service.slots.map((slot, i) => (fallbacks.includes(replicas[i - 1]) ? { fallback: slot } : slot));
    await machine.proxy.apply({ ...tableOn(machine, replicas), services: [{ ...service, slots, ...settings }] }, KEYS);
  }
}
