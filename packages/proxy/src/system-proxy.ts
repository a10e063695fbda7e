import { formatErrorChain } from "@keelson/types";
import type { ProxyKeys, RouteId, Table } from "./core/table.ts";
import { Haproxy } from "./haproxy.ts";
import type { OutcomesBySlot, Proxy, ProxyStatus, Traffic } from "./port.ts";
import { listOwnAddresses, SystemFloatingAddress } from "./system-floating.ts";
import { SystemNames } from "./system-names.ts";
import { systemctl } from "./systemctl.ts";

/** HAProxy, dnsmasq and the packet filter, in the units `fleet-proxy`, `fleet-dns` and `fleet-network`. */
export class SystemProxy implements Proxy {
  readonly #names = new SystemNames();
  readonly #floating = new SystemFloatingAddress();
  readonly #haproxy = new Haproxy({
    directory: "/run/fleet/proxy",
    user: "fleet-proxy",
    start: () => systemctl("start", "fleet-proxy"),
  });
  readonly checks = this.#haproxy.checks;
  /** The last table, if it was applied completely. */
  #applied: { readonly table: Table; readonly keys: string; readonly status: ProxyStatus } | undefined;

  async apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus> {
    const [last, keyText] = [this.#applied, JSON.stringify(keys)];
    this.#applied = undefined;
    await this.#names.apply(table);
    const isUnchanged = last?.table === table && last.keys === keyText && this.#haproxy.isWatched;
    const status = isUnchanged ? last.status : await this.#haproxy.apply(table, keys);
    if (status.takenPorts.length === 0) this.#applied = { table, keys: keyText, status };
    // A problem with the floating address must not keep replicas from getting traffic.
    return { ...status, problem: await this.#floating.apply(table.ingress).catch(formatErrorChain) };
  }

  sessions(service: string, slot: number, routes: readonly RouteId[]): Promise<number> {
    return this.#haproxy.sessions(service, slot, routes);
  }

  countUpgraded(service: string, routes: readonly RouteId[]): Promise<number> {
    return this.#haproxy.countUpgraded(service, routes);
  }

  countOutcomes(routes: ReadonlyMap<string, readonly RouteId[]>): Promise<OutcomesBySlot> {
    return this.#haproxy.countOutcomes(routes);
  }

  listOwnAddresses(): Promise<string[]> {
    return listOwnAddresses();
  }

  traffic(): Promise<ReadonlyMap<string, Traffic>> {
    return this.#haproxy.traffic();
  }
}
