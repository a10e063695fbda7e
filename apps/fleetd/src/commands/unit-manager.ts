import { resolve } from "node:path";
import { runEmbeddedManager } from "@keelson/fleet";
import { createLogger } from "@keelson/log";
import { EmbeddedProxyServer } from "@keelson/proxy/embedded";
import { proxySocketOf } from "../services.ts";

/** Flags of `fleetd unit-manager`. */
export interface UnitManagerFlags {
  readonly directory: string;
  readonly socket: string;
  readonly machineId?: string;
  readonly hostname?: string;
}

/** `fleetd unit-manager`: runs the machine's units as child processes. SIGTERM stops the units, then the manager. */
export async function runUnitManagerCommand(flags: UnitManagerFlags): Promise<number> {
  const logger = createLogger({ component: "unit-manager" });
  const alive = setInterval(() => {}, 1 << 30);
  const { directory, socket: socketPath, machineId, hostname } = flags;
  logger.info("unit manager starts", { directory, socket: socketPath });
  try {
    await runEmbeddedManager({
      directory,
      socketPath,
      logger,
      machineId,
      hostname,
      alongside: () => EmbeddedProxyServer.open(proxySocketOf(socketPath), resolve(directory, "run")),
    });
  } finally {
    clearInterval(alive);
  }
  logger.info("unit manager has stopped all units");
  return 0;
}
