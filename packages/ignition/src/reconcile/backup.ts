import { existsSync, lstatSync, readFileSync } from "node:fs";
import { chmod, chown, readFile, rename, rm, rmdir } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { run } from "@keelson/host/command";
import { makeDirectories, replaceFile, syncPath } from "@keelson/host/files";
import type { ChangePlan } from "../core/reconcile/plan.ts";
import type { UnitState } from "../core/reconcile/state.ts";
import { type Before, noteBefore, sysctlPaths } from "../core/reconcile/undo.ts";
import type { Config } from "../core/schema.ts";
import type { Root } from "../stages/files/root.ts";
import { RECORD } from "./applied.ts";
import type { Trial } from "./trial.ts";

/** Copies of files outside of /etc. A copy on the mount of its original is restored by a rename, which needs no free space. */
const COPIES = "/var/lib/ignition/trial";
const ACCOUNT_FILES = ["passwd", "shadow", "group", "gshadow"].map((name) => `/etc/${name}`);
const COPY_MS = 600_000;

/** What was at a path: nothing, a directory that keeps its content, or something that has a copy. */
type SavedNode = { readonly path: string } & (
  | { readonly type: "absent" }
  | { readonly type: "directory"; readonly mode: number; readonly uid: number; readonly gid: number }
  | { readonly type: "copy"; readonly copy: string }
);

/** Everything that is needed to undo the changes of a trial, without their configurations and without a network. */
export interface Backup {
  readonly id: string;
  readonly nodes: readonly SavedNode[];
  readonly before: Before;
  /** Values by their paths below /proc/sys. Removing a file of sysctl.d does not reset them. */
  readonly sysctl: Readonly<Record<string, string>>;
  readonly kernelArguments?: Config["kernelArguments"] | undefined;
}

/** A change that is about to be made. */
export interface Planned {
  readonly root: Root;
  readonly plan: ChangePlan;
  readonly units: readonly UnitState[];
  /** Those of the configuration that was applied last. */
  readonly kernelArguments: Config["kernelArguments"];
}

export async function readBackup(path: string): Promise<Backup> {
  return JSON.parse(await readFile(path, "utf8")) as Backup;
}

/** Copies what a change replaces, durably, and returns the backup. In an open trial it adds to the backup that the trial has. */
export async function makeBackup(trial: Trial, id: string, planned: Planned): Promise<Backup> {
  const { root, plan, units } = planned;
  const earlier = trial.isOpen ? await readBackup(trial.recordIn("open")) : undefined;
  if (earlier === undefined) await removeBackup(trial, root);
  const folders = { etc: trial.directory, other: root.resolve(COPIES) };
  for (const folder of Object.values(folders)) await makeDirectories(folder, 0o700);
  const changes = plan.nodes.filter(({ does }) => does !== "keep");
  const replaced = new Set(changes.flatMap(({ path, wanted }) => (wanted && wanted.is !== "directory" ? path : [])));
  const paths = new Set([
    ...changes.map(({ path }) => path),
    ...(plan.accounts.length > 0 ? ACCOUNT_FILES : []),
    RECORD,
  ]);
  const nodes = [...(earlier?.nodes ?? [])];
  for (const path of paths.difference(new Set(nodes.map((node) => node.path)))) {
    const found = stateAt(root.resolve(path));
    if (found === undefined) nodes.push({ path, type: "absent" });
    else if (found.isDirectory() && !replaced.has(path))
      nodes.push({ path, type: "directory", mode: found.mode & 0o7777, uid: found.uid, gid: found.gid });
    else {
      const copy = join(path.startsWith("/etc/") ? folders.etc : folders.other, String(nodes.length));
      await copyNode(root.resolve(path), copy);
      nodes.push({ path, type: "copy", copy });
    }
  }
  const settings = changes.flatMap(({ path, wanted }) =>
    path.startsWith("/etc/sysctl.") ? sysctlPaths(wanted?.text ?? "") : [],
  );
  return {
    id,
    nodes,
    before: noteBefore(plan.commands, { units, hostname: hostname() }, earlier?.before),
    sysctl: { ...Object.fromEntries(root.path === "/" ? settings.flatMap(readSetting) : []), ...earlier?.sysctl },
    kernelArguments: earlier?.kernelArguments ?? (plan.kernelArguments && planned.kernelArguments),
  };
}

/** Makes a backup the record of an open trial. */
export async function saveBackup(trial: Trial, backup: Backup): Promise<void> {
  await replaceFile(trial.recordIn("open"), JSON.stringify(backup), { mode: 0o600 });
}

/** Puts the files back. Can be repeated: a copy that is gone has been restored. Returns what failed. */
export async function restoreFiles(root: Root, { nodes }: Backup): Promise<string[]> {
  const outerFirst = nodes.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const { added = [], replaced = [] } = Object.groupBy(outerFirst, ({ type }) =>
    type === "absent" ? "added" : "replaced",
  );
  const problems: string[] = [];
  for (const node of [...added.toReversed(), ...replaced]) {
    await restoreNode(root.resolve(node.path), node).catch((error: Error) =>
      problems.push(`${node.path}: ${error.message}`),
    );
  }
  return problems;
}

/** Deletes the record of a trial and its copies. */
export async function removeBackup(trial: Trial, root: Root): Promise<void> {
  // The record goes last, since the undo unit starts only while its directory exists.
  for (const folder of [root.resolve(COPIES), trial.directory]) {
    if (!existsSync(folder)) continue;
    await rm(folder, { recursive: true, force: true });
    await syncPath(dirname(folder));
  }
}

async function restoreNode(path: string, node: SavedNode): Promise<void> {
  const now = stateAt(path);
  if (node.type === "absent") {
    if (now === undefined) return;
    if (!now.isDirectory()) await rm(path);
    // A program may have put files into a new directory.
    else
      await rmdir(path).catch((error: NodeJS.ErrnoException) =>
        error.code === "ENOTEMPTY" ? undefined : Promise.reject(error),
      );
  } else if (node.type === "directory") {
    if (now?.isDirectory() === false) await rm(path);
    await makeDirectories(path);
    await chown(path, node.uid, node.gid);
    await chmod(path, node.mode);
  } else {
    const copy = stateAt(node.copy);
    if (copy === undefined) return;
    if (now?.isDirectory() === true || copy.isDirectory()) await rm(path, { recursive: true, force: true });
    await makeDirectories(dirname(path));
    await rename(node.copy, path).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== "EXDEV") throw error;
      await copyNode(node.copy, path);
    });
  }
  await syncPath(dirname(path));
}

/** Copies with owners and attributes, which Node's `cp` does not keep. */
async function copyNode(from: string, to: string): Promise<void> {
  await rm(to, { recursive: true, force: true });
  await run(["cp", "-aT", "--", from, to], { timeoutMs: COPY_MS });
  if (lstatSync(to).isDirectory()) await run(["sync", "-f", to], { timeoutMs: COPY_MS });
  else if (lstatSync(to).isFile()) await syncPath(to);
  await syncPath(dirname(to));
}

function stateAt(path: string) {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTDIR") return undefined;
    throw error;
  }
}

function readSetting(name: string): [string, string][] {
  const path = join("/proc/sys", name);
  // Some settings are commands, which can only be written.
  const isReadable = ((stateAt(path)?.mode ?? 0) & 0o400) !== 0 && !name.endsWith("stable_secret");
  return isReadable ? [[name, readFileSync(path, "utf8")]] : [];
}
