// Measures and deletes files without starting a worker.
import { lstat, readdir, rmdir } from "node:fs/promises";
import { join } from "node:path";
import { run } from "@keelson/host/command";
import { ifMissing, isMissing, listOptional, mayHoldFiles } from "@keelson/host/optional";
import { isScratchPath, unnamedVolumeTarget } from "@keelson/unit";
import { INVENTORY_MAX, type Inventory, type Room } from "../core/index.ts";
import { isBelow, PROJECT_DIRECTORY, VOLUME_DIRECTORY } from "../core/paths.ts";
import { measureRoom } from "../files/room.ts";
import { REQUEST_FILE } from "../log/files.ts";
import { formatWeight, nameUnit, stopUnits, WEIGHTS, wrapInUnit } from "../worker/units.ts";

/** One du for each path, since a single one would skip a volume inside another. du fails if a file vanishes, but still prints the sum. */
const MEASURE = "xargs -0 -n 1 du --summarize --null --block-size=1 --dereference-args -- || [ $? = 123 ]";

/** `cd -P` and the comparison make sure that no part of a path has become a link since it was registered. */
const CLEAN = `for link in "$1"/*.scratch; do
  [ -L "$link" ] || continue
  path=$(readlink "$link")
  if cd -P "\${path%/*}" 2>/dev/null && [ "$PWD" = "\${path%/*}" ]; then rm -rf --one-file-system "./\${path##*/}"; fi
done
rm -rf --one-file-system "$1"`;

/** Measures `paths` and the other volumes in Keelson's directories. */
export async function scanVolumes(
  paths: readonly string[],
  repositoryDirectory: string,
  signal: AbortSignal,
): Promise<Inventory> {
  const known = paths.filter((path) => path.startsWith("/"));
  const existing: string[] = [];
  for (const path of new Set([...known, ...(await findVolumes(known))])) {
    // fleetd's sandbox hides the home directories, and it cannot enter a directory of another user.
    const mayExist = await lstat(path).then(
      () => true,
      (error: unknown) => !isMissing(error) || /^(?:\/var)?\/(?:home|root)/.test(path),
    );
    if (mayExist && existing.length < INVENTORY_MAX) existing.push(path);
  }
  const output =
    existing.length === 0 ? "" : await runScript("measure volumes", [MEASURE], signal, existing.join("\0"));
  return {
    ...(await measureDisks(repositoryDirectory)),
    volumes: output
      .split("\0")
      .slice(0, -1)
      .map((line) => ({ path: line.slice(line.indexOf("\t") + 1), sizeBytes: Number.parseInt(line, 10) })),
  };
}

/** fleetd cannot enter a directory of another user, so a unit of its own has to look. */
export async function hasReplayRequest(path: string, signal: AbortSignal): Promise<boolean> {
  const script = ['cd "$1"; if [ -e "$2" ]; then echo yes; fi', "sh", path, REQUEST_FILE];
  return (await runScript("look into a restored log volume", script, signal)) !== "";
}

export async function measureDisks(repositoryDirectory: string): Promise<Room> {
  const { freeBytes, reserveBytes } = await measureRoom(repositoryDirectory);
  return {
    volumeRoomBytes: (await measureRoom(VOLUME_DIRECTORY)).freeBytes,
    repositoryRoomBytes: freeBytes,
    repositoryReserveBytes: reserveBytes,
  };
}

async function findVolumes(known: readonly string[]): Promise<string[]> {
  const found = await listDirectories(VOLUME_DIRECTORY);
  for (const pod of await listDirectories(join(VOLUME_DIRECTORY, ".units")))
    found.push(...(await listDirectories(pod)).filter((path) => !isScratchPath(unnamedVolumeTarget(path) ?? "")));
  // The directories of a project can be at any depth. An orphan is the largest one that contains no known volume.
  const pending = await listDirectories(PROJECT_DIRECTORY);
  for (const path of pending) {
    if (known.includes(path)) continue;
    if (known.some((other) => isBelow(other, path))) pending.push(...(await listDirectories(path)));
    else if (await mayHoldFiles(path)) found.push(path);
  }
  return found;
}

async function listDirectories(directory: string): Promise<string[]> {
  const entries = await readdir(directory, { withFileTypes: true }).catch((error: NodeJS.ErrnoException) =>
    error.code === "EACCES" ? [] : ifMissing([])(error),
  );
  return entries
    .filter((entry) => entry.isDirectory() && !entry.name.startsWith(".") && entry.name !== "lost+found")
    .map(({ name }) => join(directory, name));
}

/** Deletes the directory of an operation, and the temporary copies that are registered in it. */
export async function removeOperationFiles(directory: string, signal: AbortSignal): Promise<void> {
  if ((await listOptional(directory)).length === 0) await rmdir(directory).catch(ifMissing(undefined));
  else await runScript("delete temporary copies of volumes", [CLEAN, "sh", directory], signal);
}

async function runScript(
  description: string,
  script: readonly string[],
  signal: AbortSignal,
  input = "",
): Promise<string> {
  const unit = nameUnit();
  const argv = wrapInUnit(unit, description, formatWeight(WEIGHTS.background), ["sh", "-ec", ...script]);
  try {
    const options = { input, signal, check: false, timeoutMs: Number.POSITIVE_INFINITY, maxOutputBytes: 8 << 20 };
    const { exitCode, stdout, stderr } = await run(argv, options);
    if (exitCode !== 0) throw new Error(`cannot ${description}: ${stderr.trim().slice(-500)}`);
    return stdout;
  } finally {
    if (signal.aborted) await stopUnits(unit);
  }
}
