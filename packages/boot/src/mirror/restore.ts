// Restores the damaged files of an ESP from the running system, for when no other disk has intact ones.
import { applySteps, readEsp, removeDurably } from "../apply.ts";
import { formatEntryFile, formatGrubEntry } from "../core/entry-file.ts";
import { formatEntryName } from "../core/entry-name.ts";
import { BootStateError } from "../core/errors.ts";
import { grubenvFromView } from "../core/grubenv.ts";
import { ESP_PATHS, grubEntryPath } from "../core/layout.ts";
import { encodeStamped, type MirrorStamp, readStamp } from "../core/mirror.ts";
import type { EspListing } from "../core/plan.ts";
import { readBootState } from "../core/read-state.ts";
import type { BootEntry } from "../core/state.ts";
import type { BootFiles } from "../deployment.ts";
import { type EspFs, writeDurably } from "../esp-fs.ts";
import { isIntact, listKernelFiles } from "../kernels.ts";
import { isKnownLoader, type KnownLoaders } from "./known-loaders.ts";

/** What the running system knows about its boot. */
export interface RunningSystem {
  /** The id of the entry that has booted. */
  readonly entry: string;
  /** For an ESP that has lost its grubenv. */
  readonly stamp: MirrorStamp;
  readonly loaders: KnownLoaders;
  /** Returns the kernel and the initramfs of a deployment. */
  readBootFiles(deployment: string): Promise<BootFiles>;
}

type Reader = Pick<EspFs, "list" | "read">;

/** Writes the files again that are unreadable, missing or wrong. It touches no other file. @throws {BootStateError} */
export async function restoreBootFiles(esp: EspFs, system: RunningSystem): Promise<void> {
  const readable: Reader = {
    list: (directory) => esp.list(directory),
    read: (path) => esp.read(path).catch(() => undefined),
  };
  const listing = await readEsp(readable);
  const { entries } = readBootState(listing);
  if (!entries.some(({ id }) => id === system.entry))
    throw new BootStateError(`both files of the running entry ${system.entry} are lost`);
  const wanted = new Map([
    ...(await listLostKernels(readable, entries, system)),
    ...listEntryFiles(entries, listing),
    ...(await listLostLoaders(readable, system)),
  ]);
  // The entry that has booted is the only one that is known to work.
  if (readStamp(listing.grubenv) === undefined)
    wanted.set(ESP_PATHS.grubenv, encodeStamped(grubenvFromView({ default: system.entry }), system.stamp));
  for (const [path, content] of wanted) {
    const present = await readable.read(path);
    if (present === undefined || Buffer.compare(present, content) !== 0) await replaceDamaged(esp, path, content);
  }
  await removeUnreadableEntries(esp, await readEsp(readable));
}

async function listLostKernels(
  esp: Reader,
  entries: readonly BootEntry[],
  system: RunningSystem,
): Promise<Map<string, Uint8Array>> {
  const files = new Map<string, Uint8Array>();
  for (const { id, deployment, bootcsum } of entries) {
    if (await isIntact(esp, bootcsum)) continue;
    const original = await system.readBootFiles(deployment);
    if (original.bootcsum !== bootcsum) throw new BootStateError(`the deployment of ${id} has another kernel`);
    for (const [path, content] of listKernelFiles(original)) files.set(path, content);
  }
  return files;
}

/** Each entry has a file for GRUB and one for systemd-boot, so either can be made from the other. */
function listEntryFiles(entries: readonly BootEntry[], { entryFiles }: EspListing): Map<string, Uint8Array> {
  const intact = readBootState({ entryFiles, grubenv: undefined }).entries;
  const files = new Map<string, Uint8Array>();
  for (const entry of entries) {
    files.set(grubEntryPath(entry.id), Buffer.from(formatGrubEntry(entry)));
    if (intact.some(({ id }) => id === entry.id)) continue;
    files.set(`${ESP_PATHS.entries}/${formatEntryName({ number: entry.number })}`, Buffer.from(formatEntryFile(entry)));
  }
  return files;
}

/** An intact loader or script stays, because it may be from a newer version than the running one. */
async function listLostLoaders(esp: Reader, { loaders }: RunningSystem): Promise<Map<string, Uint8Array>> {
  const files = new Map(loaders.own);
  for (const path of files.keys()) if (isKnownLoader(loaders, path, await esp.read(path))) files.delete(path);
  return files;
}

/** The new file is written while the old one still has its clusters, so that it gets other sectors. */
async function replaceDamaged(esp: EspFs, path: string, content: Uint8Array): Promise<void> {
  const next = `${path}.new`;
  await writeDurably(esp, next, content);
  await removeDurably(esp, path);
  await applySteps(esp, [{ do: "rename", from: next, to: path }]);
}

/** The name of a trial's file has counters, so its successor has not taken its place. */
async function removeUnreadableEntries(esp: EspFs, { entryFiles }: EspListing): Promise<void> {
  for (const { name } of await esp.list(ESP_PATHS.entries))
    if (name.startsWith("keelson-") && !entryFiles.has(name)) await removeDurably(esp, `${ESP_PATHS.entries}/${name}`);
}
