import { closeSync, openSync } from "node:fs";
import { chmod } from "node:fs/promises";
import { dirname } from "node:path";
import { fileLocker } from "@keelson/host/file-lock";
import { makeDirectories, replaceFile } from "@keelson/host/files";
import { readOptional } from "@keelson/host/optional";
import { loadFfi } from "@keelson/log/system";
import { formatConfig, readConfig } from "../core/config.ts";
import { nodesOf, pathOf } from "../core/reconcile/plan-nodes.ts";
import type { Applied, NodeState, Unfinished } from "../core/reconcile/state.ts";
import { formatFinding } from "../core/report.ts";
import type { Config } from "../core/schema.ts";
import { LATEST_MINOR } from "../core/source.ts";
import { Root } from "../stages/files/root.ts";
import { readState } from "../stages/files/state.ts";
import { Users } from "../stages/files/users.ts";

export const RECORD = "/var/lib/ignition/applied.json";
const LOCK = "/var/lib/ignition/lock";

/** An {@link Applied} with its configurations as Ignition's JSON. */
interface SavedRecord {
  readonly config: unknown;
  readonly nodes: Applied["nodes"];
  readonly unfinished?: Omit<Unfinished, "config"> & { readonly config?: unknown };
}

/**
 * Records what was applied to a machine, so that it can be changed later: the configuration, which must have everything that it refers to, and
 * what its files are like now.
 *
 * @param root root directory of the machine
 */
export async function saveApplied(root: string, config: Config): Promise<void> {
  await writeRecord(new Root(root), await recordOf(new Root(root), config));
}

/** Returns the record of a configuration as its files are now. */
export async function recordOf(machine: Root, config: Config): Promise<Applied> {
  const users = new Users(machine, () => undefined);
  const nodes: Record<string, NodeState> = {};
  for (const step of nodesOf(config, users)) {
    const path = pathOf(step);
    const state = await readState(machine.resolve(path));
    if (state !== undefined) nodes[path] = state;
  }
  return { config, nodes };
}

/** Returns what was applied to a machine last; undefined if it has no record of that. */
export async function readApplied(root: string): Promise<Applied | undefined> {
  const path = new Root(root).resolve(RECORD);
  const text = await readOptional(path);
  if (text === undefined) return undefined;
  const { config, nodes, unfinished } = parseRecord(text, path);
  const next = unfinished?.config === undefined ? undefined : parseSaved(unfinished.config, path);
  return {
    config: parseSaved(config, path),
    nodes,
    ...(unfinished === undefined ? {} : { unfinished: { ...unfinished, config: next } }),
  };
}

function parseRecord(text: string, path: string): SavedRecord {
  try {
    return JSON.parse(text) as SavedRecord;
  } catch (cause) {
    throw new Error(`${path} is damaged: remove it, and apply the configuration again`, { cause });
  }
}

function parseSaved(saved: unknown, path: string): Config {
  const { config, findings } = readConfig(JSON.stringify(saved));
  if (config === undefined) throw new Error(findings.map((finding) => formatFinding(finding, path)).join("\n"));
  return config;
}

/** A merged configuration can have fields that are newer than its version. */
const toSaved = (config: Config): unknown =>
  JSON.parse(formatConfig({ ...config, ignition: { ...config.ignition, version: `3.${LATEST_MINOR}.0` } }));

/** Replaces the record of a machine. */
export async function writeRecord(root: Root, { config, nodes, unfinished }: Applied): Promise<void> {
  const path = await makeFolder(root, RECORD);
  const next = unfinished?.config === undefined ? undefined : toSaved(unfinished.config);
  const record: SavedRecord = {
    config: toSaved(config),
    nodes,
    ...(unfinished === undefined ? {} : { unfinished: { ...unfinished, config: next } }),
  };
  await replaceFile(path, `${JSON.stringify(record)}\n`, { mode: 0o600 });
}

/**
 * Keeps others from changing the machine until the result is disposed of, or this process exits.
 *
 * @throws Error somebody else changes it, or has done so since the record was read
 */
export async function lockRecord(root: Root, known: Applied | undefined): Promise<Disposable> {
  const lock = await tryLock(root);
  if (lock === undefined) throw new Error("this machine is being changed by another run: wait for its end");
  try {
    if (JSON.stringify(await readApplied(root.path)) !== JSON.stringify(known))
      throw new Error("another run has changed this machine since the plan was made: run it again");
    return lock;
  } catch (error) {
    lock[Symbol.dispose]();
    throw error;
  }
}

/** Takes the lock for changes of a machine. Returns undefined if another run has it. */
export async function tryLock(root: Root): Promise<Disposable | undefined> {
  const fd = openSync(await makeFolder(root, LOCK), "a", 0o600);
  const ffi = loadFfi();
  if (ffi === undefined || fileLocker(ffi)(fd, "exclusive")) return { [Symbol.dispose]: () => closeSync(fd) };
  closeSync(fd);
  return undefined;
}

/** Makes the folder of the record, which only root can enter, and returns the path of a file in it. */
async function makeFolder(root: Root, file: string): Promise<string> {
  const path = root.resolve(file);
  const folder = dirname(path);
  await makeDirectories(dirname(folder));
  await makeDirectories(folder, 0o700);
  await chmod(folder, 0o700);
  return path;
}
