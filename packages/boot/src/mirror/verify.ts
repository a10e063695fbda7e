import { formatErrorChain } from "@keelson/types";
import { readEsp } from "../apply.ts";
import { parseGrubEntry } from "../core/entry-file.ts";
import { BootStateError } from "../core/errors.ts";
import { ESP_PATHS, grubEntryPath } from "../core/layout.ts";
import { readStamp } from "../core/mirror.ts";
import { readBootState } from "../core/read-state.ts";
import type { BootEntry } from "../core/state.ts";
import type { EspFs } from "../esp-fs.ts";
import { isIntact } from "../kernels.ts";
import { readTarget } from "./catch-up.ts";
import { isKnownLoader, type KnownLoaders } from "./known-loaders.ts";

/** Reads every file that a boot from this ESP needs. Returns what is wrong, or undefined if they are intact. */
export async function findDamage(esp: EspFs, known: KnownLoaders): Promise<string | undefined> {
  try {
    await verifyEntries(esp);
    for (const path of known.own.keys())
      if (!isKnownLoader(known, path, await esp.read(path))) throw new BootStateError(`${path} is damaged`);
    return undefined;
  } catch (error) {
    return formatErrorChain(error);
  }
}

async function verifyEntries(esp: EspFs): Promise<void> {
  const { entries } = await readTarget(esp);
  if (entries.length === 0) throw new BootStateError("no boot entry is known to be good");
  if (readStamp(await esp.read(ESP_PATHS.grubenv)) === undefined)
    throw new BootStateError(`${ESP_PATHS.grubenv} is damaged`);
  for (const entry of entries) await verifyGrubEntry(esp, entry);
  for (const [bootcsum, users] of Map.groupBy(entries, (entry) => entry.bootcsum)) {
    const files = `the kernel or the initramfs of ${users.map(({ id }) => id).join(" and ")}`;
    const isGood = await isIntact(esp, bootcsum).catch((cause: unknown) => {
      throw new BootStateError(`${files} cannot be read`, {}, { cause });
    });
    if (!isGood) throw new BootStateError(`${files} is damaged`);
  }
}

async function verifyGrubEntry(esp: EspFs, { id, number, options, bootcsum }: BootEntry): Promise<void> {
  const path = grubEntryPath(id);
  const parsed = parseGrubEntry(number, new TextDecoder().decode(await esp.read(path)));
  if (parsed.options !== options || parsed.bootcsum !== bootcsum) throw new BootStateError(`${path} is damaged`);
}

/**
 * Reports whether GRUB's file for a boot entry disagrees with the entry's own file. There is no way to tell which of
 * the two is right.
 */
export async function hasContradiction(esp: EspFs, entries: readonly BootEntry[]): Promise<boolean> {
  const { grubFiles } = await readEsp(esp);
  const forGrub = readBootState({ entryFiles: new Map(), grubenv: undefined, grubFiles }).entries;
  return entries.some(({ id, options, bootcsum }) =>
    forGrub.some((other) => other.id === id && (other.options !== options || other.bootcsum !== bootcsum)),
  );
}
