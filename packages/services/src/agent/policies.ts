import type { ServicesContext } from "@keelson/fleet/internal";
import type { KeptLayers } from "@keelson/machine-guard";
import type { ServiceView } from "@keelson/service-records/core";
import { parseReplicaUnit } from "@keelson/service-records/schemas";
import type { UnitName } from "@keelson/types";
import { formatPolicy, mayReturn } from "../replicas/core/policy.ts";
import type { Installed, ReplicaHost } from "./host.ts";

interface PoliciesOptions extends Pick<ServicesContext, "machineId"> {
  readonly view: ServiceView;
  readonly host: Pick<ReplicaHost, "state" | "setPolicy">;
}

/** Tells rkt how the replicas of Compose services restart, and which of their writable layers are still needed. */
export class Policies {
  readonly #options: PoliciesOptions;
  readonly #written = new WeakMap<Installed, string>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: PoliciesOptions) {
    this.#options = options;
  }

  /** Brings the policy of an installed replica up to date. Call it before each start. */
  async write(name: UnitName): Promise<void> {
    const { view, host } = this.#options;
    if (host.state.replicas[name]?.runtime.compose === undefined) return;
    await this.#inTurn(async () => {
      const replica = host.state.replicas[name];
      const { service = "", index = 0 } = parseReplicaUnit(name) ?? {};
      const text = replica && formatPolicy(replica, index, view.listedService(service));
      if (replica === undefined || text === undefined || text === this.#written.get(replica)) return;
      await host.setPolicy(name, text);
      this.#written.set(replica, text);
    });
  }

  /** Brings all policies up to date. */
  async refresh(): Promise<void> {
    for (const name of Object.keys(this.#options.host.state.replicas)) await this.write(name);
  }

  /** Discards the layers of replicas that have left this machine. A replica that returns meanwhile waits for its turn before it starts. */
  discardLayers(layers: Pick<KeptLayers, "discard">): Promise<void> {
    const { view, host, machineId } = this.#options;
    const isNeeded = (name: UnitName) => host.state.replicas[name] !== undefined || mayReturn(view, name, machineId);
    return this.#inTurn(() => layers.discard(isNeeded));
  }

  #inTurn(action: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(action);
    this.#turn = result.catch(() => {});
    return result;
  }
}
