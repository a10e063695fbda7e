import type { DrainOptions } from "./drain.ts";
import type { FLEET_DRAINS } from "./fleet.ts";

/** Where updated publishes its {@link DrainSettings} as JSON, beside its socket. `osctl reboot` and `osctl shutdown` drain by them, too. */
export const DRAIN_SETTINGS = "/run/keelson/drain-settings.json";

/** What a machine drains before it goes down. */
export interface DrainSettings extends Required<Pick<DrainOptions, "timeoutMs" | "blockedMs">> {
  readonly fleet: (typeof FLEET_DRAINS)[number];
  /** Empty on a machine that is no node of Kubernetes. */
  readonly kubeconfig: string;
  readonly node: string;
}
