import type { MachineId } from "@keelson/types";
import type { Finding } from "../conditions.ts";

/** A machine that belongs to the cluster, but whose fleetd is not registered. */
export interface Absence {
  readonly name: string;
  readonly machineId: MachineId | undefined;
  /** `planned`: it was drained or shut down. `stopped`: only its fleetd has exited. `starting`: it is joining, or the whole cluster is booting. */
  readonly reason: "planned" | "stopped" | "starting" | "unknown";
}

/** Servers with much memory can spend ten minutes in their firmware. */
const REBOOT_MS = 900_000;

const REASONS = {
  planned: {
    afterMs: 15_000,
    graceMs: REBOOT_MS,
    message: "it is offline after a planned reboot or shutdown; if it does not return, check its power and its console",
  },
  stopped: { afterMs: 30_000, message: "its fleetd has been stopped; run systemctl start fleetd on the machine" },
  starting: {
    afterMs: 15_000,
    graceMs: REBOOT_MS,
    message: "it has not registered with the cluster yet; if this lasts, check its network and the log of its fleetd",
  },
  unknown: {
    afterMs: 15_000,
    message:
      "it is lost, because it sends no heartbeats; check its power, its network and its fleetd, or remove it from the cluster",
  },
} as const;

export function describeAbsence({ name, machineId, reason }: Absence): Finding {
  return { kind: "machine", name, machineId, type: "MachineLost", severity: "problem", ...REASONS[reason] };
}
