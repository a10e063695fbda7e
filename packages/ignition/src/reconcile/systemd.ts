import { readdirSync, readFileSync } from "node:fs";
import { run } from "@keelson/host/command";
import type { UnitState } from "../core/reconcile/state.ts";

const FILES = ["FragmentPath", "SourcePath", "DropInPaths"];
const SETTINGS = ["EnvironmentFiles", "LoadCredential", "ExecStartPre", "ExecStart", "ExecStartPost"];
const PROPERTIES = ["Names", "ActiveState", "UnitFileState", ...FILES, ...SETTINGS];
/** Each unit takes about 400 bytes. */
const OUTPUT_BYTES_MAX = 64 << 20;

/** Returns all units that systemd has loaded, and those with these names. Templates have no state. */
export async function readUnits(names: readonly string[]): Promise<readonly UnitState[]> {
  const units = names.filter((name) => !name.includes("@."));
  const argv = ["systemctl", "show", "--all", `--property=${PROPERTIES.join(",")}`, "--", "*", ...units] as const;
  const { stdout } = await run(argv, { maxOutputBytes: OUTPUT_BYTES_MAX });
  const states = stdout.split("\n\n").map(parseUnit);
  return [...new Map(states.map((state) => [state.names[0], state])).values()];
}

function parseUnit(text: string): UnitState {
  const properties = Map.groupBy(text.split("\n"), (line) => line.slice(0, line.indexOf("=")));
  const value = (name: string) => (properties.get(name) ?? []).map((line) => line.slice(name.length + 1)).join("\n");
  const words = (name: string) =>
    value(name)
      .split(" ")
      .filter((word) => word !== "");
  return {
    names: words("Names"),
    activity: value("ActiveState"),
    fileState: value("UnitFileState"),
    files: FILES.flatMap(words),
    settings: SETTINGS.map(value).join("\n"),
  };
}

/** Returns the service that runs this process. */
export function ownService(): string | undefined {
  return /([^/]+\.service)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"))?.[1];
}

/** Returns the names of the units that the system has itself. */
export function systemUnits(directory: string): ReadonlySet<string> {
  try {
    return new Set(readdirSync(directory));
  } catch {
    return new Set();
  }
}
