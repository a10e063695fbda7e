import { networkInterfaces } from "node:os";
import { pathExists, readOptional } from "@keelson/host/optional";
import { formatKeepalived } from "./core/keepalived.ts";
import type { Ingress } from "./core/table.ts";
import { ConfigDirectory } from "./directory.ts";
import { systemctl } from "./systemctl.ts";

const [UNIT, FILE] = ["fleet-floating-address", "keepalived.conf"];

/** The floating address of the ingress, which keepalived holds in the unit `fleet-floating-address`. */
export class SystemFloatingAddress {
  readonly #directory = new ConfigDirectory("/run/fleet/floating", 0o700);

  /** Returns why this machine cannot hold the address, or undefined. @throws ProxyError */
  async apply({ floating, isReady = false }: Partial<Ingress> = {}): Promise<string | undefined> {
    const isRunning = await pathExists(`/run/${UNIT}`);
    if (floating === undefined) {
      if (await readOptional(`${this.#directory.path}/${FILE}`)) {
        await systemctl("stop", UNIT);
        await this.#directory.write(new Map([[FILE, ""]]));
      }
      return undefined;
    }
    if (!(await pathExists("/usr/sbin/keepalived")))
      return "the floating address needs the package keepalived, which this machine does not have";
    const [device] =
      Object.entries(networkInterfaces()).find(([, own]) => own?.some(({ address }) => address === floating.own)) ?? [];
    if (device === undefined || !/^[\w.@-]+$/.test(device))
      return `the floating address needs a network interface with this machine's address, ${floating.own}`;
    await this.#directory.write(new Map([[FILE, formatKeepalived(floating, device, isReady)]]));
    if (!isRunning || (await this.#directory.isPending())) await systemctl("reload-or-restart", UNIT);
    await this.#directory.confirm();
    return undefined;
  }
}
