import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { listenOnSocket } from "@keelson/host/socket";
import { isRestricted, listSites } from "../core/sites.ts";
import {
  HELD_MAX,
  HOPS_MAX,
  hasActions,
  type ProxiedService,
  READY_PATH,
  RELEASE_INTERVAL_MS,
  type Slot,
  type Table,
} from "../core/table.ts";
import { forward, rotated, type Upstream } from "./balancer.ts";
import { Counters } from "./counters.ts";
import { RequestQueue } from "./queue.ts";

export { forward, rotated } from "./balancer.ts";

const HOPS = "x-fleet-hops";
const SERVICE = "x-fleet-service";
const HOLD_POLL_MS = 100;

const pickReady = (slot?: Slot) => slot?.local;
const pickFallback = (slot?: Slot) => slot?.fallback?.local;

/**
 * The proxy of a machine without systemd, in the process of its unit manager. It serves the first HTTP port of each service on loopback, at
 * `NAME.localhost` and at the hosts of the ingress, without TLS and WebSockets.
 */
export class EmbeddedProxyServer implements Disposable {
  readonly #runtimeDirectory: string;
  readonly #control = createServer((request, response) => {
    this.#answer(request).then(
      (body) => response.end(JSON.stringify(body)),
      () => response.writeHead(400).end(),
    );
  });
  readonly #traffic = createServer({ keepAliveTimeout: 900_000 }, (request, response) =>
    this.#serve(request, response),
  );
  readonly #counters = new Counters();
  /** Number of waiting requests, by service. */
  readonly #held = new Map<string, number>();
  readonly #turns = new Map<string, number>();
  readonly #queues = new Map<string, RequestQueue>();
  #table: Table | undefined;
  /** The services with rules that only HAProxy carries out, including access lists that they inherit from other services. */
  #unsupported = new Set<string>();

  private constructor(runtimeDirectory: string) {
    this.#runtimeDirectory = runtimeDirectory;
  }

  /** Listens for fleetd. The port for traffic opens with the first table. `runtimeDirectory` is `%t` of the units. */
  static async open(socketPath: string, runtimeDirectory: string): Promise<EmbeddedProxyServer> {
    const server = new EmbeddedProxyServer(runtimeDirectory);
    await listenOnSocket(server.#control, socketPath, { mode: 0o600 });
    return server;
  }

  [Symbol.dispose](): void {
    for (const server of [this.#control, this.#traffic]) server.close().closeAllConnections();
  }

  async #answer(request: IncomingMessage): Promise<unknown> {
    if (request.url === "/directory") return this.#runtimeDirectory;
    if (request.url === "/traffic") return this.#counters.listTraffic();
    if (request.url === "/outcomes")
      return (this.#table?.services ?? []).map(({ name, slots }) => [
        name,
        slots.map((_, i) => this.#counters.readReplica(name, i)),
      ]);
    if (request.method === "GET") {
      const [service = "", slot] = request.url?.split("/").slice(2) ?? [];
      return this.#counters.readReplica(service, Number(slot)).open;
    }
    this.#table = (await json(request)) as Table;
    const rules = this.#table.ingress?.hosts ?? [];
    const restricted = [...listSites(rules).values()].flat().filter(isRestricted);
    this.#unsupported = new Set([...rules.filter(hasActions), ...restricted].map(({ service }) => service));
    for (const queue of this.#queues.values()) queue.advance();
    this.#dropCounters(new Set(this.#table.services.map(({ name }) => name)));
    if (!this.#traffic.listening) await once(this.#traffic.listen(0, "127.0.0.1"), "listening");
    return (this.#traffic.address() as AddressInfo).port;
  }

  /** Deletes the counters of services that no longer exist. */
  #dropCounters(services: ReadonlySet<string>): void {
    this.#counters.keep(services);
    for (const counters of [this.#turns, this.#queues])
      for (const key of counters.keys()) if (!services.has(key.replace(/ .*/, ""))) counters.delete(key);
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (request.url === READY_PATH)
      return void response.writeHead(this.#table?.ingress?.isReady === true ? 200 : 503).end();
    const service = this.#serviceOf(request);
    if (service === undefined) return void response.writeHead(404).end("no service has this host and path\n");
    const hops = Number(request.headers[HOPS] ?? 0);
    const { maintenance = {} } = this.#table?.ingress ?? {};
    if (Object.hasOwn(maintenance, service.name))
      return void response
        .writeHead(503, { "content-type": "text/html; charset=utf-8" })
        .end(maintenance[service.name]?.page);
    // Passing the request on would skip its restrictions.
    if (this.#unsupported.has(service.name))
      return void response
        .writeHead(501)
        .end("Redirect=, StripPrefix=, BasicAuth= and AllowIP= need machines with HAProxy\n");
    if (hops === 0) this.#counters.countEntry(service.name, response);
    if (service.holdUntilMs === undefined) this.#admit(service, hops, request, response);
    else void this.#hold(service, response).then((current) => this.#admit(current, hops, request, response));
  }

  /** Waits until the hold of a service has ended or the client has left, and returns the service as it is then. */
  async #hold(service: ProxiedService, response: ServerResponse): Promise<ProxiedService> {
    const { name } = service;
    const find = () => this.#findService(name);
    const position = this.#held.get(name) ?? 0;
    if (position >= HELD_MAX) return service;
    this.#held.set(name, position + 1);
    while ((find()?.holdUntilMs ?? 0) > Date.now() && !response.destroyed) await delay(HOLD_POLL_MS);
    if (find()?.slots.some(({ peer }) => peer !== undefined)) await delay(position * RELEASE_INTERVAL_MS);
    const left = (this.#held.get(name) ?? 1) - 1;
    if (left === 0) this.#held.delete(name);
    else this.#held.set(name, left);
    return find() ?? service;
  }

  /** Forwards a request as soon as the service's connection limit allows. */
  #admit(service: ProxiedService, hops: number, request: IncomingMessage, response: ServerResponse): void {
    const { name, maxConnections } = service;
    if (hops === 0 || maxConnections === undefined) return this.#forward(service, hops, request, response);
    const queue = this.#queues.getOrInsertComputed(name, () => new RequestQueue());
    queue.add(response, maxConnections, () => {
      const current = this.#findService(name) ?? service;
      const pick = current.slots.some(pickReady) ? pickReady : pickFallback;
      const own = current.slots.flatMap((slot, i) => (pick(slot) === undefined ? [] : i));
      if (own.length > 0 && own.every((i) => this.#isFull(current, i))) return false;
      this.#forward(current, hops, request, response);
      return true;
    });
  }

  #isFull({ name, maxConnections = Number.POSITIVE_INFINITY }: ProxiedService, slot: number): boolean {
    return this.#counters.readReplica(name, slot).open >= maxConnections;
  }

  #findService(name: string): ProxiedService | undefined {
    return this.#table?.services.find((one) => one.name === name);
  }

  #forward(service: ProxiedService, hops: number, request: IncomingMessage, response: ServerResponse): void {
    const client = { "x-forwarded-for": request.socket.remoteAddress ?? "", "x-forwarded-proto": "http" };
    const headers = { ...(hops === 0 ? client : {}), [HOPS]: String(hops + 1), [SERVICE]: service.name };
    const key = `${service.name} ${hops === 0}`;
    const turn = (this.#turns.get(key) ?? 0) + 1;
    this.#turns.set(key, turn);
    const listPeers = (slots: readonly Slot[]) =>
      slots.flatMap(({ peer, local }) =>
        peer === undefined || hops > HOPS_MAX || (hops > 0 && local !== undefined) ? [] : { ...peer, headers },
      );
    const tiers: Upstream[][] = [
      hops === 0 ? [] : this.#replicas(service, pickReady, response),
      listPeers(service.slots),
      hops === 0 ? [] : this.#replicas(service, pickFallback, response),
      listPeers(service.slots.flatMap(({ fallback }) => fallback ?? [])),
    ];
    const upstreams = tiers.flatMap((tier) => rotated(tier, turn));
    void forward(request, response, upstreams, hops === 0).then(() => this.#queues.get(service.name)?.advance());
  }

  #replicas(service: ProxiedService, pick: typeof pickReady, response: ServerResponse): Upstream[] {
    const { name, slots } = service;
    return slots.flatMap((slot, i) => {
      const local = pick(slot);
      const port = local?.ports["h0"];
      const acquire = () => {
        // It may have been drained while the request tried others.
        if (pick(this.#findService(name)?.slots[i]) === undefined || this.#isFull(service, i)) return undefined;
        return this.#counters.countAttempt(name, i, response);
      };
      return local === undefined || port === undefined ? [] : { address: local.address, port, acquire };
    });
  }

  #serviceOf({ headers, url = "" }: IncomingMessage): ProxiedService | undefined {
    const host = (headers.host ?? "").replace(/\.?(?::\d+)?$/, "").toLowerCase();
    const matches = (this.#table?.ingress?.hosts ?? [])
      .filter(({ prefix }) => `${url.split("?")[0]}/`.startsWith(`${prefix}/`))
      .toSorted((a, b) => b.prefix.length - a.prefix.length);
    const rule =
      matches.find((one) => one.host === host) ?? matches.find((one) => one.host === host.replace(/^[^.]*/, "*"));
    const name = headers[SERVICE] ?? rule?.service ?? /^(.*)\.localhost$/.exec(host)?.[1];
    return this.#table?.services.find((service) => service.name === name);
  }
}
