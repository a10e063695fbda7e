import { chmod, chown, mkdir, readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { run } from "@keelson/host/command";
import { planBackupDirectories } from "../core/backup-directories.ts";
import type { VolumeRef, VolumeUser } from "../core/index.ts";
import { formatWeight, nameUnit, stopUnits, WEIGHTS, wrapInUnit } from "../worker/units.ts";
import type { Work } from "../worker/work.ts";
import { attachDirectory } from "./attach.ts";
import { type Entry, prepareEntry } from "./enter.ts";
import { resetScratch } from "./layout.ts";
import { resolvePath } from "./resolve.ts";
import { whileRoom } from "./room.ts";
import { runTool } from "./tools.ts";

const ACTIVITY = "running BackupCommand=";
const PROGRESS_MS = 5_000;
/** Since version 257, systemd stores the files of `DynamicUser=` under this ID. */
const NOBODY = 65_534;

/**
 * Runs the `BackupCommand=` of a unit, and returns the volumes whose staging directories it has filled. The others need an ordinary copy,
 * and so do all volumes of a unit that is not running.
 */
export async function runBackupCommand(
  { unit, mounts, backupCommand }: VolumeUser,
  volumes: readonly VolumeRef[],
  work: Work,
): Promise<VolumeRef[]> {
  if (backupCommand === undefined) return [];
  // It prints nothing for a unit that is not loaded.
  const { stdout: unitFile } = await run(["systemctl", "cat", "--", unit], { check: false });
  const targets = new Map<VolumeRef, string>();
  for (const [path, directory] of planBackupDirectories({ unit, mounts, backupCommand }, unitFile)) {
    const volume = volumes.find((one) => one.path === path);
    if (volume !== undefined) targets.set(volume, directory);
  }
  const [first] = targets.values();
  if (first === undefined) return [];
  const words = backupCommand.map((word) =>
    word.replaceAll(/\$(?:BACKUP_DIRECTORY\b|\{BACKUP_DIRECTORY\})/g, () => first),
  );
  const entry = await prepareEntry(unit, words, `BACKUP_DIRECTORY=${first}`, work.runtimeDirectory);
  if (entry === undefined) return [];
  work.report({ activity: ACTIVITY });
  const copies = new Map<VolumeRef, string>();
  {
    using attached = new DisposableStack();
    const isIdMapped =
      entry.isContainer && !/^ *0 +0 +4294967295$/m.test(await readFile(`/proc/${entry.pid}/uid_map`, "utf8"));
    for (const [volume, target] of targets) {
      const path = join(await resetScratch("staging", volume, work), "data");
      copies.set(volume, path);
      // A command that starts as root may switch to the owner of the data.
      const { uid, gid } = entry.user.uid === 0 ? await stat(resolvePath(volume.path)) : entry.user;
      await mkdir(path, 0o700);
      await chown(path, uid, gid);
      // A unit without a container shares the machine's /run, but may see it read-only.
      if (!entry.isContainer) await mkdir(target, { recursive: true });
      attached.use(attachDirectory(entry.pid, path, target, isIdMapped));
    }
    const paths = [...copies.values()];
    const guard = ([path, ...rest]: readonly string[], signal: AbortSignal): Promise<void> =>
      path === undefined
        ? runCommand(unit, entry, paths, { ...work, signal })
        : whileRoom(path, signal, (limited) => guard(rest, limited));
    await guard(paths, work.signal);
  }
  const filled: VolumeRef[] = [];
  for (const [volume, path] of copies) {
    if ((await runTool(["find", path, "-type", "f", "-size", "+0", "-print", "-quit"], work.signal)) === "") continue;
    await adoptOwner(path, volume, entry.user.uid, work.signal);
    filled.push(volume);
  }
  if (filled.length === 0)
    throw new Error(`BackupCommand= of ${unit} succeeded, but wrote no data to ${[...targets.values()].join(" or ")}`);
  return filled;
}

async function runCommand(service: string, entry: Entry, paths: readonly string[], work: Work): Promise<void> {
  const unit = nameUnit();
  // In a unit of its own, nothing of the command outlives it, and it cannot exhaust the service's memory limit.
  const flags = [...formatWeight(WEIGHTS.background), "--property=DevicePolicy=closed", "--property=TimeoutStopSec=5"];
  const ended = new AbortController();
  const measuring = Promise.allSettled([reportSize(paths, { ...work, signal: ended.signal })]);
  try {
    const options = { input: entry.input, signal: work.signal, check: false, timeoutMs: Number.POSITIVE_INFINITY };
    const { exitCode, lastOutput } = await run(
      wrapInUnit(unit, `backup command of ${service}`, flags, entry.argv),
      options,
    );
    if (exitCode !== 0)
      throw new Error(
        `BackupCommand= of ${service} failed with exit code ${exitCode}: ${lastOutput.trim().slice(-1_000) || "no output"}`,
      );
  } finally {
    ended.abort();
    await measuring;
    if (work.signal.aborted) await stopUnits(unit);
  }
}

/** Reports how much the command has written, until the signal aborts. The controller gives up a task that makes no progress. */
async function reportSize(paths: readonly string[], { signal, report }: Work): Promise<void> {
  for (;;) {
    await sleep(PROGRESS_MS, undefined, { signal });
    const { stdout } = await run(["du", "-scb", "--", ...paths], {
      signal,
      check: false,
      timeoutMs: Number.POSITIVE_INFINITY,
    });
    report({ activity: ACTIVITY, doneBytes: Number(/(\d+)\t.*\n$/.exec(stdout)?.[1] ?? 0) });
  }
}

/** Gives a copy the owner and mode of its volume. Many images start as root, and run their database as the user who owns the data. */
async function adoptOwner(path: string, volume: VolumeRef, writer: number, signal: AbortSignal): Promise<void> {
  const { uid, gid, mode } = await stat(resolvePath(volume.path));
  if (uid !== writer && (writer === 0 || uid === NOBODY))
    await runTool(["chown", "-RPh", `--from=+${writer}`, `+${uid}:+${gid}`, path], signal);
  await chown(path, uid, gid);
  await chmod(path, mode & 0o7777);
}
