import type { MachineCondition, ServicesContext } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import type { AgentState } from "../agent/host.ts";
import type { Collections } from "../core/schemas.ts";
import type { ServiceView } from "../core/view.ts";

/** Something that a machine has done to protect itself. Its message follows the name of the unit, or else the name of the machine. */
export type Action = Omit<Collections["guard"]["actions"][number], "atMs">;

export interface CheckContext extends Pick<ServicesContext, "agent" | "clock" | "machineId" | "signal"> {
  readonly view: ServiceView;
  readonly state: AgentState;
  /** Logs an action, and turns it into an event. */
  readonly record: (action: Action) => void;
}

/** Watches one resource of the machine. It must work without etcd, and start no process while all is well. */
export interface Check {
  /** For the log. */
  readonly name: string;
  readonly intervalMs: number;
  check(): Promise<void>;
  listConditions?(): MachineCondition[];
}

/** Kills all processes of a unit, and reports whether that succeeded. The unit's `Restart=` decides what follows. */
export async function killUnit(unit: string): Promise<boolean> {
  const { exitCode, stderr } = await run(["systemctl", "kill", "--signal=KILL", "--", unit], { check: false });
  // Some versions of systemd report an error about the other processes after they have killed the main one.
  return exitCode === 0 || stderr.includes("auxiliary");
}
