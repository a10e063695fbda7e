import type { AdminServer } from "@keelson/admin-server";
import type { Fleetd, Reconfiguration } from "@keelson/fleet";
import { machineAddress } from "@keelson/host/address";
import type { Logger } from "@keelson/types";
import type { Config } from "./config.ts";
import { publishAddresses } from "./environment-file.ts";
import { withMtls } from "./mtls.ts";

/** Applies changed settings of machine, TTL and engine to a running fleetd. */
export class LiveSettings {
  readonly #fleetd: Pick<Fleetd, "reconfigure">;
  readonly #read: () => Config;
  readonly #logger: Logger;
  readonly #admin: Pick<AdminServer, "state" | "standby" | "moveTo" | "onChange"> | undefined;
  #current: Config;
  /** What engine and agent run with. */
  #applied = "";

  constructor(
    fleetd: Pick<Fleetd, "reconfigure">,
    current: Config,
    read: () => Config,
    logger: Logger,
    admin?: Pick<AdminServer, "state" | "standby" | "moveTo" | "onChange">,
  ) {
    this.#admin = admin;
    this.#fleetd = fleetd;
    this.#current = current;
    this.#read = read;
    this.#logger = logger;
  }

  /** Re-reads the settings. Invalid ones change nothing. */
  async reload(): Promise<void> {
    try {
      const next = this.#read();
      await this.#apply(next);
      this.#logger.info("settings reloaded", { metadata: next.machine.metadata });
    } catch (error) {
      this.#logger.error("settings not reloaded, keeping the old ones", { error });
    }
  }

  /**
   * Publishes the machine's address if it has changed and is not a setting. At boot, fleetd starts before the network has one. Source: fleet
   * machine/coreos.go, PeriodicRefresh.
   */
  async followAddress(look: (known: string) => string = machineAddress): Promise<void> {
    const { machine, isAddressFound } = this.#current;
    const publicIp = isAddressFound ? look(machine.publicIp) : "";
    if (publicIp === "" || publicIp === machine.publicIp) return;
    this.#logger.info("machine has another address", { publicIp });
    await this.#apply({ ...this.#current, machine: { ...machine, publicIp } });
  }

  /** Applies what follows from the machine's place in a cluster with mTLS whenever that changes. @param started what fleetd was started with */
  followCluster(started: Reconfiguration): void {
    this.#applied = JSON.stringify(started);
    const check = () => {
      if (JSON.stringify(this.#changes()) !== this.#applied) void this.#apply(this.#current);
    };
    this.#admin?.onChange(check);
    check();
  }

  async #apply(next: Config): Promise<void> {
    this.#current = next;
    const changes = this.#changes();
    this.#applied = JSON.stringify(changes);
    this.#admin?.moveTo(next.machine.publicIp);
    await publishAddresses(next, this.#logger);
    await this.#fleetd.reconfigure(changes);
  }

  #changes(): Reconfiguration {
    const { machine, ttlMs, hasEngine, standby } =
      this.#admin === undefined ? this.#current : withMtls(this.#current, this.#admin);
    return { machine, ttlMs, hasEngine, standby };
  }
}
