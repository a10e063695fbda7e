import type { AdminClient } from "@keelson/admin-client";
import { FleetClient } from "@keelson/fleet/client";

/** Returns a client of fleet's API at the server that has answered last. */
export function fleetOf(client: AdminClient): FleetClient {
  const { ca: caFile, cert: certFile, key: keyFile } = client.profile.files;
  return new FleetClient({
    endpoint: client.variables()["FLEETCTL_ENDPOINT"] ?? "",
    tls: { caFile, certFile, keyFile },
  });
}
