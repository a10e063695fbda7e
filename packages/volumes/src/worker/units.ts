// The transient units in which file work runs.
import { writeFile } from "node:fs/promises";
import { run } from "@keelson/host/command";
import { readKernelFile } from "@keelson/host/proc";
import { asRoot } from "@keelson/host/stream-command";

export const UNIT_PREFIX = "keelson-volume-";
/** Tells a worker the name of its unit, without `.service`. */
export const UNIT_VARIABLE = "KEELSON_VOLUME_UNIT";
/** Weights for CPU and disk. Services have 100. */
export const WEIGHTS = { background: 20, urgent: 400 } as const;

export const formatWeight = (weight: number): string[] => [
  `--property=CPUWeight=${weight}`,
  `--property=IOWeight=${weight}`,
];

/** Returns a new name for a unit. Inside a worker it begins with the worker's name, so that one pattern stops both. */
export function nameUnit(): string {
  const parent = process.env[UNIT_VARIABLE];
  return `${parent === undefined ? UNIT_PREFIX : `${parent}-`}${crypto.randomUUID().slice(0, 8)}`;
}

/** Returns the command line that runs a program as root in a transient unit. A unit that a worker starts ends with that worker. */
export function wrapInUnit(
  unit: string,
  description: string,
  flags: readonly string[],
  argv: readonly string[],
): [string, ...string[]] {
  const parent = process.env[UNIT_VARIABLE];
  const [program, ...rest] = asRoot(description, argv, unit);
  return [program, ...flags, ...(parent === undefined ? [] : [`--property=BindsTo=${parent}.service`]), ...rest];
}

/** Stops the units whose names begin with a prefix, and waits for them. */
export async function stopUnits(prefix: string): Promise<void> {
  const { exitCode, stderr } = await run(["systemctl", "stop", `${prefix}*.service`], {
    timeoutMs: 600_000,
    check: false,
  });
  // 5 means that a unit has just ended by itself.
  if (exitCode !== 0 && exitCode !== 5) throw new Error(`cannot stop the units ${prefix}*: ${stderr.trim()}`);
}

/** Sets the weight of this worker. It bypasses systemd, which would take too long during a pause. */
export async function setWeight(weight: number): Promise<void> {
  if (process.env[UNIT_VARIABLE] === undefined) return;
  // The files are missing if the machine lacks a controller, and the work then proceeds without weights.
  await Promise.allSettled(
    ["cpu.weight", "io.weight", "io.bfq.weight"].map((file) =>
      writeFile(`/sys/fs/cgroup${readCgroup("self")}/${file}`, String(weight)),
    ),
  );
}

/** Returns the cgroup of a process, or an empty string if it has exited. */
export function readCgroup(pid: number | "self"): string {
  return /^0::(.*)$/m.exec(readKernelFile(`/proc/${pid}/cgroup`))?.[1] ?? "";
}

/** Returns what systemd knows about some units. `cgroup` is empty unless the unit has processes. */
export async function showUnits(units: readonly string[]) {
  if (units.length === 0) return [];
  const { stdout } = await run([
    "systemctl",
    "show",
    "--property=ControlGroup,InvocationID,MainPID,WatchdogUSec",
    "--",
    ...units,
  ]);
  return stdout.split("\n\n").map((block) => {
    const read = (name: string) => new RegExp(`^${name}=(.*)$`, "m").exec(block)?.[1] ?? "";
    return {
      cgroup: read("ControlGroup"),
      invocation: read("InvocationID"),
      mainPid: Number(read("MainPID")),
      watchdog: read("WatchdogUSec"),
    };
  });
}
