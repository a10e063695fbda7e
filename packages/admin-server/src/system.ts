import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseEnv } from "node:util";
import { run } from "@keelson/host/command";
import { readOptional } from "@keelson/host/optional";
import { readBootId } from "@keelson/host/proc";
import { asRoot } from "@keelson/host/stream-command";
import { parseEnvironment, parseEnvironmentFile } from "@keelson/unit";

/** Longer than systemd's own limits for stopping and starting a unit of the image. */
const UNIT_MS = 150_000;

/** Runs systemctl and returns its output. @throws CommandError */
export async function systemctl(...words: readonly string[]): Promise<string> {
  return (await run(["systemctl", ...words], { timeoutMs: UNIT_MS })).stdout;
}

/** Sets the system's clock. @throws in a container, whose clock is that of its host */
export async function setClock(nowMs: number): Promise<void> {
  if (existsSync("/run/systemd/container")) throw new Error("a container has the clock of its host");
  await run(asRoot("set the clock to the cluster's time", ["date", "-u", "-s", `@${Math.round(nowMs / 1_000)}`]));
}

/** Returns what changes with each boot, also of a container. */
export function bootId(): string {
  const startOfInit = readFileSync("/proc/1/stat", "utf8").split(" ")[21];
  return `${readBootId()}-${startOfInit}`;
}

/** A service as systemd has loaded it. */
export interface UnitSettings {
  /** Its name, which differs from the one that was asked for if that is an alias. */
  readonly id: string;
  readonly environmentFiles: readonly string[];
  /** The variables that it gets at its next start. */
  readonly variables: Readonly<Record<string, string>>;
}

export async function readUnit(name: string): Promise<UnitSettings> {
  const text = await systemctl("show", "--property=Id,Environment,EnvironmentFiles", name);
  const values = (key: string) => text.match(new RegExp(`(?<=^${key}=).+`, "gm")) ?? [];
  const environmentFiles = values("EnvironmentFiles").map((line) => line.replace(/ \(ignore_errors=\w+\)$/, ""));
  const files = await Promise.all(environmentFiles.map(readEnvironmentFile));
  const variables = Object.fromEntries([...parseEnvironment(values("Environment")[0] ?? ""), ...files.flat()]);
  return { id: values("Id")[0] ?? name, environmentFiles, variables };
}

async function readEnvironmentFile(path: string) {
  const text = await readOptional(path).catch(async (error: NodeJS.ErrnoException) => {
    // fleetd has no capabilities, so it cannot read a file that only etcd's user may.
    if (error.code !== "EACCES") throw error;
    return (await run(asRoot(`read ${path}`, ["cat", "--", path]))).stdout;
  });
  return parseEnvironmentFile(text ?? "");
}

/** Reports whether a unit is installed and not masked. */
export async function isInstalled(unit: string): Promise<boolean> {
  return (await systemctl("show", "--property=LoadState", "--value", unit)).trim() === "loaded";
}

/** Returns the version of Keelson OS, or undefined on another system. */
export function osVersion(): string | undefined {
  // Not by IMAGE_ID: an operator may give the image another name.
  if (!existsSync("/usr/lib/systemd/system/keelson-configure.service")) return undefined;
  return parseEnv(readFileSync("/usr/lib/os-release", "utf8"))["IMAGE_VERSION"];
}

const BUILD_FILE = join(dirname(process.argv[1] ?? ""), "fleetd.build");

/** The version of fleetd's package, with date and commit unless it is a release. Read once, since an upgrade replaces the file before the process. */
export const BUILD = existsSync(BUILD_FILE) ? readFileSync(BUILD_FILE, "utf8").trim() : undefined;
