import type { Desk } from "@keelson/desk";
import { FleetClient } from "@keelson/fleet/client";

/** Returns a client of fleet's API at the voter that has answered last. */
export function fleetOf(desk: Desk): FleetClient {
  const { ca: caFile, cert: certFile, key: keyFile } = desk.profile.files;
  return new FleetClient({ endpoint: desk.variables()["FLEETCTL_ENDPOINT"] ?? "", tls: { caFile, certFile, keyFile } });
}
