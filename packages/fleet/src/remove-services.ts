import { rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";

/**
 * Stops the proxy of a machine that has left its cluster, and deletes the secrets and images of services. The machine's key stays: it may be
 * the last one that opens a snapshot.
 */
export async function removeServices(stateDirectory = "/var/lib/fleet"): Promise<void> {
  await run(["systemctl", "stop", "fleet-network.service"], { check: false, timeoutMs: 120_000 });
  const paths = ["files", "proxy", "dns", "held", "services.json", "image-sources.json"].map((name) =>
    join("/run/fleet", name),
  );
  const stored = ["last-state", "images"].map((name) => join(stateDirectory, name));
  for (const path of [...paths, ...stored]) await rm(path, { recursive: true, force: true });
}
