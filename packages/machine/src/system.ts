import { existsSync, readFileSync } from "node:fs";
import { run } from "@keelson/host/command";

/** Longer than systemd's own limits for stopping and starting a unit of the image. */
const UNIT_MS = 150_000;

/**
 * Returns the command line that runs a command outside of fleetd's sandbox, as a transient unit with all rights of root.
 * @param description what the journal calls it. The command line may have passwords.
 */
export function asRoot(description: string, argv: readonly string[], unit?: string): [string, ...string[]] {
  const flags = ["--quiet", "--collect", "--wait", "--pipe", "--uid=root", "--expand-environment=no"];
  return [
    "systemd-run",
    ...flags,
    `--description=${description}`,
    ...(unit === undefined ? [] : [`--unit=${unit}`]),
    "--",
    ...argv,
  ];
}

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
  return `${readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim()}-${startOfInit}`;
}

/** A shell script that stops etcd and renames its data directory `$1`, unless that is empty. */
export const SET_DATA_ASIDE = `systemctl stop etcd
[ -z "$(ls -A "$1" 2>/dev/null)" ] || { mv "$1" "$1.before-$(date +%s)-$$" && sync -f "\${1%/*}"; }`;
