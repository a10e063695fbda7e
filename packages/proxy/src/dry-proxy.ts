import { type HaproxyState, haproxyCommands, haproxyFiles, haproxyState } from "./core/haproxy-state.ts";
import { nameFiles, type ZoneCache } from "./core/names.ts";
import type { ProxyKeys, Table } from "./core/table.ts";
import type { Proxy, ProxyStatus, Traffic } from "./port.ts";

const HOST = { directory: "/run/fleet/proxy", threads: 1, hasIpv6: true, takenPorts: [] };

/** Calculates the same files and commands as the real proxy, but writes and runs nothing. Benchmarks use it for more machines than a host can run. */
export class DryProxy implements Proxy {
  table: Table | undefined;
  readonly #peerPort: number;
  readonly #zones: ZoneCache = {};
  #state: HaproxyState | undefined;

  constructor(peerPort: number) {
    this.#peerPort = peerPort;
  }

  async apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus> {
    nameFiles(table, HOST.directory, this.#zones);
    const state = haproxyState(table, keys, HOST, this.#state?.machines);
    if (this.#state === undefined || haproxyCommands(this.#state, state)?.length !== 0) haproxyFiles(state);
    [this.table, this.#state] = [table, state];
    return { peerPort: this.#peerPort, takenPorts: [] };
  }

  /** Returns how many health checks per second HAProxy would make with this configuration. */
  countChecks(): { readonly ofMachines: number; readonly ofReplicas: number } {
    const counts = { ofMachines: 0, ofReplicas: 0 };
    for (const { name, servers } of this.#state?.backends ?? [])
      for (const { options, endpoint } of servers) {
        const [, interval, unit] = / inter (\d+)(m?s)/.exec(options) ?? [];
        if (interval === undefined || endpoint === undefined) continue;
        counts[name.startsWith("machine-") ? "ofMachines" : "ofReplicas"] +=
          (unit === "s" ? 1 : 1_000) / Number(interval);
      }
    return counts;
  }

  async sessions(): Promise<number> {
    return 0;
  }

  async traffic(): Promise<ReadonlyMap<string, Traffic>> {
    return new Map();
  }
}
