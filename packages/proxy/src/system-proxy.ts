import { formatErrorChain } from "@keelson/types";
import type { ProxyKeys, RouteId, Table } from "./core/table.ts";
import { Haproxy } from "./haproxy.ts";
import type { Proxy, ProxyStatus, ResponsesBySlot, Traffic } from "./port.ts";
import { SystemFloatingAddress } from "./system-floating.ts";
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

  async apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus> {
    await this.#names.apply(table);
    const status = await this.#haproxy.apply(table, keys);
    // A problem with the floating address must not keep replicas from getting traffic.
    return { ...status, problem: await this.#floating.apply(table.ingress).catch(formatErrorChain) };
  }

  sessions(service: string, slot: number, routes: readonly RouteId[]): Promise<number> {
    return this.#haproxy.sessions(service, slot, routes);
  }

  countUpgraded(service: string, routes: readonly RouteId[]): Promise<number> {
    return this.#haproxy.countUpgraded(service, routes);
  }

  countResponses(expected?: ReadonlySet<string>): Promise<ResponsesBySlot> {
    return this.#haproxy.countResponses(expected);
  }

  traffic(): Promise<ReadonlyMap<string, Traffic>> {
    return this.#haproxy.traffic();
  }
}
