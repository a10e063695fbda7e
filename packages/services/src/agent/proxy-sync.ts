import type { ServicesContext } from "@keelson/fleet/internal";
import type { Proxy } from "@keelson/proxy";
import type { ProxyKeys, Table } from "@keelson/proxy/core";
import { reconcileLoop } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";
import type { Collections, ResponseReport } from "@keelson/service-records/schemas";
import { NoKeyError, replicaUnit } from "@keelson/service-records/schemas";
import { formatErrorChain } from "@keelson/types";
import { canFailOpen } from "../replicas/core/health/readiness.ts";
import { isFaulty, isReady } from "../replicas/core/health/report.ts";
import { tableOf } from "../traffic/core/table.ts";
import { isSameTable, TableCache } from "../traffic/core/table-cache.ts";
import type { ReplicaHost } from "./host.ts";

export interface ProxySyncOptions extends ServicesContext {
  readonly view: ServiceView;
  readonly host: ReplicaHost;
  readonly proxy: Proxy;
  /** Returns the keys for this machine, with their epoch. */
  readonly keys: (isIngress: boolean) => Promise<ProxyKeys & { readonly epoch: number }>;
  readonly recipient: string;
  readonly isEmbedded: boolean;
}

/** Interval at which an unchanged table is applied again, which repairs a stopped proxy and binds ports that have become free. */
const REPEAT_MS = 3_000;
/** Time for load balancers to notice that a machine is no longer ready. A drain waits for it. */
const DEREGISTRATION_MS = 10_000;
/** Time for which a missing key is no problem. At the first deploy, the controller must be elected and create the key. */
const KEY_WAIT_MS = 60_000;

/** Returns the name of a machine that has an address on any of its interfaces. Such an address must not float, or another machine would take it. */
export function findAddressOwner(view: ServiceView, address: string): string | undefined {
  const owner = view.fleet
    .machines()
    .find(({ record }) => record.publicIp === address || view.get("proxy", record.id)?.addresses?.includes(address));
  return owner && view.nameOf(owner.record.id);
}

/** Keeps the table of this machine's proxy up to date, and publishes the proxy's state. */
export class ProxySync {
  readonly #options: ProxySyncOptions;
  readonly #cache = new TableCache();
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<void> | undefined;
  #applied = { text: "", atMs: 0 };
  #state: Collections["proxy"];
  #announcedUntilMs = 0;
  #keylessSinceMs: number | undefined;

  constructor(options: ProxySyncOptions) {
    this.#options = options;
    this.#state = {
      bootId: options.host.state.bootId,
      hasRunDetached: options.host.state.hasRunDetached,
      architecture: process.arch === "x64" ? "amd64" : process.arch,
      recipient: options.recipient,
      isEmbedded: options.isEmbedded,
      isAnnounced: false,
    };
  }

  async run(signal: AbortSignal): Promise<void> {
    using _ = this.#cache.follow(this.#options.view);
    await reconcileLoop(this.#options, "update of the proxy", signal, async () => {
      // Before, the states of this machine's replicas are not known.
      if (!this.#options.agent.isReady) return 100;
      // A dry run must not make the other machines load their services.
      if (this.#options.view.fleet.hasServices)
        await this.sync().catch((error: unknown) => {
          if (!this.#isAwaitingKey(error)) throw error;
        });
      return REPEAT_MS;
    });
  }

  /** Resolves when the proxy has a table that was made after this call. Calls during an update share the next one. */
  sync(): Promise<void> {
    if (this.#next === undefined) {
      this.#next = this.#running.then(() => {
        this.#next = undefined;
        return this.#update();
      });
      this.#running = this.#next.catch(() => {});
    }
    return this.#next;
  }

  async #update(): Promise<void> {
    const { host, proxy } = this.#options;
    try {
      if (proxy.listOwnAddresses !== undefined) {
        const addresses = await proxy.listOwnAddresses();
        this.#state = { ...this.#state, addresses };
      }
      // First: the next fleetd must know the addresses that the proxy may have.
      await host.saveState();
      await this.#apply();
      await host.saveState();
    } catch (error) {
      this.#applied.text = "";
      if (!this.#isAwaitingKey(error)) this.#state = { ...this.#state, problem: formatErrorChain(error).slice(0, 500) };
      throw error;
    } finally {
      this.#publish();
    }
  }

  /** Adds the responses of this machine's replicas to the published state. */
  publishResponses(responses: ResponseReport[]): void {
    if (JSON.stringify(responses) === JSON.stringify(this.#state.responses ?? [])) return;
    this.#state = { ...this.#state, responses: responses.length === 0 ? undefined : responses };
    this.#publish();
  }

  #publish(): void {
    const { host, agent, clock } = this.#options;
    const isAnnounced = clock.monotonicMs() < this.#announcedUntilMs;
    if (agent.isReady)
      agent.publishProxyState(JSON.stringify({ ...this.#state, peerPort: host.state.peerPort, isAnnounced }));
  }

  #isAwaitingKey(error: unknown): boolean {
    if (!(error instanceof NoKeyError)) return false;
    const nowMs = this.#options.clock.monotonicMs();
    this.#keylessSinceMs ??= nowMs;
    return nowMs - this.#keylessSinceMs < KEY_WAIT_MS;
  }

  async #apply(): Promise<void> {
    const { view, host, proxy, clock, machineId } = this.#options;
    const isUnused = view.fleet.serviceEntries("service").size === 0 && view.single("network") === undefined;
    if (host.state.table === undefined && isUnused) return;
    const keys = await this.#options.keys(view.ingressMachines.includes(machineId));
    const table = this.#table();
    const text = JSON.stringify(keys);
    const isUnchanged = table === host.state.table && text === this.#applied.text;
    if (isUnchanged && clock.monotonicMs() - this.#applied.atMs < REPEAT_MS / 2) return;
    for (const { name, shortcut } of table.services) {
      const replica = shortcut && host.state.replicas[replicaUnit(name, 1)];
      if (replica !== undefined) replica.shortcutPorts = shortcut?.ports;
    }
    const { peerPort, takenPorts, problem: ofProxy } = await proxy.apply(table, keys);
    this.#applied = { text, atMs: clock.monotonicMs() };
    const isServing = ({ ingress }: Partial<Table> = {}) =>
      ingress !== undefined && ingress.hosts.length > 0 && !takenPorts.includes(80);
    if ([table, host.state.table].some((one) => isServing(one) && one?.ingress?.isReady === true))
      this.#announcedUntilMs = clock.monotonicMs() + DEREGISTRATION_MS;
    Object.assign(host.state, { table, peerPort });
    const problem =
      takenPorts.length === 0
        ? (ofProxy ?? (table.ingress && this.#findFloatingConflict()))
        : `another program uses port ${takenPorts.join(", ")} of the ingress`;
    this.#state = {
      ...this.#state,
      epoch: keys.epoch,
      problem,
      thumbprint: isServing(table) ? table.ingress?.thumbprint : undefined,
      challengeHosts: table.ingress?.challengeHosts?.slice(),
    };
  }

  /** Returns why no machine may claim the floating address. The API checks this too, but a machine can join or get the address later. */
  #findFloatingConflict(): string | undefined {
    const { view } = this.#options;
    const address = view.single("ingress")?.floatingAddress;
    const owner = address ? findAddressOwner(view, address) : undefined;
    return owner && `the floating address ${address} is an address of ${owner}: choose one that no machine has`;
  }

  #table(): Table {
    const { view, host, machineId, clock } = this.#options;
    const { peerPort, subnets, table: previous } = host.state;
    const replicas = Object.entries(host.state.replicas).map(
      ([unit, one]) =>
        [
          unit,
          {
            ...one,
            isReady: isReady(one.readiness) && one.readiness.end === undefined,
            isUnhealthy: isFaulty(one.readiness),
            isFallback: canFailOpen(one.readiness),
          },
        ] as const,
    );
    const local = {
      machineId,
      nowMs: clock.wallMs(),
      peerPort,
      subnets: { ...subnets },
      previous,
      replicas: new Map(replicas),
    };
    let table = tableOf(view, local, this.#cache);
    if (table.ingress !== undefined && this.#findFloatingConflict() !== undefined)
      table = { ...table, ingress: { ...table.ingress, floating: undefined } };
    return previous !== undefined && isSameTable(table, previous) ? previous : table;
  }
}
