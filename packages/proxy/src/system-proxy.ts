import { run } from "@keelson/host/command";
import { readOptional } from "@keelson/host/optional";
import { probeTcp } from "@keelson/host/tcp";
import { gatewayOf, subnetsOverlap } from "./core/addresses.ts";
import { nameFiles } from "./core/names.ts";
import type { ProxyKeys, RouteId, Table } from "./core/table.ts";
import { ConfigDirectory } from "./directory.ts";
import { Haproxy } from "./haproxy.ts";
import { type Proxy, ProxyError, type ProxyStatus, type ResponsesBySlot, type Traffic } from "./port.ts";
import { machineRoutes } from "./proc-net.ts";

/** Minimum interval between two checks of what other programs may have removed. */
const CHECK_MS = 2_000;

/** Returns why the addresses of services cannot be on this machine. */
export async function rangeProblem(range: string): Promise<string | undefined> {
  const route = (await machineRoutes()).find(({ subnet }) => subnetsOverlap(subnet, range));
  return (
    route &&
    `the service range ${range} overlaps the route ${route.subnet} of ${route.device}: choose another /12 with fleetctl deploy --service-range`
  );
}

/** HAProxy, dnsmasq and the packet filter, in the units `fleet-proxy`, `fleet-dns` and `fleet-network`. */
export class SystemProxy implements Proxy {
  readonly #names = new ConfigDirectory("/run/fleet/dns", 0o755);
  readonly #haproxy = new Haproxy({
    directory: "/run/fleet/proxy",
    user: "fleet-proxy",
    start: () => systemctl("start", "fleet-proxy"),
  });
  #checkedMs = Number.NEGATIVE_INFINITY;

  async apply(table: Table, keys: ProxyKeys): Promise<ProxyStatus> {
    const files = nameFiles(table, this.#names.path);
    const address = await readOptional(`${this.#names.path}/address`);
    if (address !== files.get("address")) {
      const problem = await rangeProblem(table.range);
      if (problem !== undefined) throw new ProxyError(problem);
      if (address !== undefined) await systemctl("stop", "fleet-network");
    }
    await this.#names.write(files);
    if ((await this.#names.isPending()) || !(await this.#isIntact(table, files.get("hosts") ?? ""))) {
      await systemctl("reload-or-restart", "fleet-network");
      await systemctl("reload-or-restart", "fleet-dns");
      await this.#names.confirm();
    }
    return await this.#haproxy.apply(table, keys);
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

  /** A firewall's `nft flush ruleset` removes the rules, and configuration management rewrites /etc/hosts. */
  async #isIntact({ range }: Table, hosts: string): Promise<boolean> {
    if (performance.now() - this.#checkedMs < CHECK_MS) return true;
    this.#checkedMs = performance.now();
    // Without the address the probe would leave the machine.
    if ((await readOptional(`${this.#names.path}/nameserver`)) === undefined) return false;
    const answer = await probeTcp(`tcp://${gatewayOf(range)}:53`, CHECK_MS);
    return answer === "open" && ((await readOptional("/etc/hosts")) ?? "").includes(hosts);
  }
}

async function systemctl(verb: string, unit: string): Promise<void> {
  // `fail`: during a shutdown the unit must not start again.
  const { exitCode, stderr } = await run(["systemctl", "--job-mode=fail", verb, `${unit}.service`], {
    timeoutMs: 120_000,
    check: false,
  });
  if (exitCode !== 0)
    throw new ProxyError(
      `${stderr.split("\n")[0]} (see: journalctl -u ${unit}; it needs the packages haproxy, dnsmasq-base and nftables)`,
    );
}
