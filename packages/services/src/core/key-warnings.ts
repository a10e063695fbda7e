import { NO_CLUSTER_KEY } from "@keelson/service-records";
import type { ServiceView } from "@keelson/service-records/core";

/** Returns what an operator must do so that secrets can be read, now and after a restore. */
export function keyWarnings(view: ServiceView): string[] {
  const keyring = view.single("keyring");
  const proxies = [...view.all("proxy").values()];
  if (keyring === undefined) return [];
  const isHeld = [...view.all("holder")].some(
    ([id, { recipient }]) => keyring.holders.includes(recipient) && view.fleet.machine(id) !== undefined,
  );
  if (!isHeld) return [NO_CLUSTER_KEY];
  const isSaved = keyring.recovery.length > 0 || keyring.exported === keyring.keys[0]?.id;
  if (isSaved || (proxies.length > 0 && proxies.every(({ isEmbedded }) => isEmbedded))) return [];
  return [
    "to restore services from an etcd snapshot, you will need the current cluster key. Save it with: fleetctl secret export-key > FILE",
  ];
}
