import type { Logger } from "@keelson/types";
import type { UnitManager } from "@keelson/unit";

/** The service manager that runs the units. */
export type ManagerChoice =
  | {
      readonly kind: "systemd";
      /** Directory of the unit files. */
      readonly unitsDirectory: string;
      /** D-Bus address. Default: the system bus. */
      readonly busAddress?: string;
      /** Command line of journalctl. Default `["journalctl"]`. */
      readonly journalctl?: readonly [string, ...string[]];
    }
  | {
      readonly kind: "embedded";
      /** Socket of the process that `fleetd unit-manager` runs. */
      readonly socketPath: string;
    };

/** A unit manager, and how an agent recognizes units that it started before; see `AgentOptions.launchProof`. */
export interface OpenedManager {
  readonly manager: UnitManager;
  readonly launchProof: "memory" | "invocation";
  /** Reads properties of any service of the machine. Set only if the manager is the system's systemd. */
  readonly readService?: (
    name: string,
    properties: Readonly<Record<"Unit" | "Service", readonly string[]>>,
  ) => Promise<Record<string, unknown>>;
}

/** Connects to the unit manager, which may start later. Loads only the code for the one that was chosen. */
export async function openManager(choice: ManagerChoice, logger: Logger): Promise<OpenedManager> {
  if (choice.kind === "embedded") {
    const { connectUnitManager } = await import("@keelson/linux");
    return { manager: connectUnitManager(choice.socketPath, { logger }), launchProof: "invocation" };
  }
  const { SystemdUnitManager } = await import("@keelson/dbus");
  const manager = new SystemdUnitManager({ ...choice, logger });
  return {
    manager,
    launchProof: "memory",
    readService: manager.isSystem ? manager.readService.bind(manager) : undefined,
  };
}

/** Runs an embedded unit manager in this process until SIGTERM or SIGINT, and returns when all units have ended. */
export async function runEmbeddedManager(options: {
  readonly directory: string;
  readonly socketPath: string;
  readonly machineId?: string;
  readonly hostname?: string;
  readonly alongside?: () => Promise<Disposable>;
  readonly logger: Logger;
}): Promise<void> {
  const { runUnitManager } = await import("@keelson/linux");
  await runUnitManager(options);
}
