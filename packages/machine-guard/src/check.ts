import type { MachineCondition, ServicesContext } from "@keelson/fleet/internal";
import { run } from "@keelson/host/command";
import type { Table } from "@keelson/proxy/core";
import type { ServiceView } from "@keelson/service-records/core";
import type { Collections, Runtime } from "@keelson/service-records/schemas";

/** Something that a machine has done to protect itself. Its message follows the name of the unit, or else the name of the machine. */
export type Action = Omit<Collections["guard"]["actions"][number], "atMs">;

/** What the guard needs to know about the replicas on its machine. The agent keeps it up to date. */
export interface LocalState {
  readonly replicas: Readonly<Record<string, { readonly runtime: Runtime; readonly hasLayerLimit?: true }>>;
  /** Projects by the subnets of their bridges. */
  readonly subnets: Readonly<Record<string, string>>;
  /** What the proxy and the name servers have last received. */
  readonly table?: Pick<Table, "groups" | "ingress">;
}

export interface CheckContext extends Pick<ServicesContext, "agent" | "clock" | "machineId" | "signal"> {
  readonly view: ServiceView;
  readonly state: LocalState;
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
