import { assert } from "@keelson/types";
import { formatEntryFile, formatGrubEntry } from "./entry-file.ts";
import { type EntryName, formatEntryName, parseEntryName } from "./entry-name.ts";
import { GRUBENV_BYTES, grubenvFromView, SECTOR_BYTES } from "./grubenv.ts";
import { ESP_PATHS, grubEntryPath, kernelPaths } from "./layout.ts";
import { encodeStamped, type MirrorStamp, readStamp } from "./mirror.ts";
import { type EspSnapshot, readBootState } from "./read-state.ts";
import type { BootEntry, Firmware, LoaderView } from "./state.ts";

/** Contents of an ESP that {@link planTransition} needs. */
export interface EspListing extends Required<EspSnapshot> {
  /** Names of the directories in `/keelson`. */
  readonly kernels: ReadonlySet<string>;
}

/** A change to the ESP, which must be durable before the next one. */
export type EspStep =
  | { readonly do: "write"; readonly path: string; readonly data: Uint8Array }
  /** Replaces the first sector of a file in place. */
  | { readonly do: "sector"; readonly path: string; readonly data: Uint8Array }
  | { readonly do: "rename"; readonly from: string; readonly to: string }
  | { readonly do: "remove"; readonly path: string };

/** Target state for both loaders. */
export interface BootTarget {
  /** Entries to keep: the last good one, older ones, and the trial, which is newer. Their kernels must be on the ESP. */
  readonly entries: readonly BootEntry[];
  readonly view: LoaderView;
  /** For a mirror. It changes in the same sector as the view. Default: the ESP keeps its stamp. */
  readonly stamp?: MirrorStamp | undefined;
}

/**
 * Plans the steps from the current state of an ESP to the target:
 *
 * 1. Write files that nothing refers to yet.
 * 2. Switch each loader with a single write: a sector of grubenv, or a name in `/loader/entries`.
 * 3. Remove files that no entry needs.
 *
 * `order.own` is the loader that boots this machine, and `order.first` the one to switch first. To start a trial, the own loader is last;
 * to end one, it is first.
 */
export function planTransition(
  listing: EspListing,
  target: BootTarget,
  order: { readonly own: Firmware; readonly first: "own" | "other" },
): EspStep[] {
  checkTarget(target);
  const names = planNames(listing, target);
  const grub = [...planGrubenv(listing, target)];
  const ownIsGrub = order.own !== "uefi";
  const grubFirst = (order.first === "own") === ownIsGrub;
  return [
    ...planGrubFiles(listing, target),
    ...names.prepare,
    ...(grubFirst ? [...grub, ...names.switch] : [...names.switch, ...grub]),
    ...names.remove,
    ...planRemoval(listing, target),
  ];
}

function checkTarget({ entries, view }: BootTarget): void {
  const number = (id: string) => entries.find((entry) => entry.id === id)?.number;
  const good = view.default === undefined ? undefined : number(view.default);
  assert(view.default === undefined || good !== undefined, "the last good entry stays", { default: view.default });
  for (const entry of entries) {
    const isTrial = entry.id === view.trial?.id;
    const isInOrder = good === undefined || (isTrial ? entry.number > good : entry.number <= good);
    assert(
      isInOrder,
      "systemd-boot takes the highest number, so a trial is above the last good entry and others below",
      {
        entry: entry.id,
        default: view.default,
      },
    );
  }
  assert(view.trial === undefined || number(view.trial.id) !== undefined, "the trial has an entry");
}

function planGrubFiles(listing: EspListing, { entries }: BootTarget): EspStep[] {
  return entries.flatMap((entry): EspStep[] => {
    const path = grubEntryPath(entry.id);
    const isKnown = filesOf(listing, entry).length > 0;
    // GRUB's file is written first. If systemd-boot's is missing, a power cut may have left GRUB's incomplete.
    if (isKnown && listing.grubFiles.has(baseName(path))) return [];
    return [{ do: "write", path, data: encode(formatGrubEntry(entry)) }];
  });
}

/**
 * Plans the changes to systemd-boot's files. Writes each under a name that systemd-boot ignores, renames it, and only then removes the
 * entry's files with other counters. On FAT, an interrupted rename can lose both names, so a file in use is never renamed.
 */
function planNames(listing: EspListing, { entries, view }: BootTarget) {
  const steps = { prepare: [] as EspStep[], switch: [] as EspStep[], remove: [] as EspStep[] };
  const handled = new Set<string>();
  for (const entry of entries) {
    const name = formatEntryName(nameOf(entry, view));
    handled.add(name);
    const present = filesOf(listing, entry);
    const others = present.filter((file) => file !== name);
    for (const file of others) handled.add(file);
    if (!present.includes(name)) {
      const [from, to] = [`${ESP_PATHS.entries}/${entry.id}.tmp`, `${ESP_PATHS.entries}/${name}`];
      handled.add(`${entry.id}.tmp`);
      const [model] = present;
      const text = model === undefined ? formatEntryFile(entry) : (listing.entryFiles.get(model) ?? "");
      steps.prepare.push({ do: "write", path: from, data: encode(text) });
      // A damaged file has this name.
      if (listing.entryFiles.has(name)) steps.switch.push({ do: "remove", path: to });
      steps.switch.push({ do: "rename", from, to });
    }
    for (const file of others) steps.switch.push({ do: "remove", path: `${ESP_PATHS.entries}/${file}` });
  }
  for (const file of listing.entryFiles.keys()) {
    if (handled.has(file) || !/^keelson-\d.*\.(conf|tmp)$/.test(file)) continue;
    steps.remove.push({ do: "remove", path: `${ESP_PATHS.entries}/${file}` });
  }
  return steps;
}

/** Returns the valid files of an entry for systemd-boot. After an interrupted rename there can be two. */
function filesOf(listing: EspListing, entry: BootEntry): string[] {
  return [...listing.entryFiles.keys()].filter((file) => {
    if (parseEntryName(file)?.number !== entry.number) return false;
    const one = readBootState({
      entryFiles: new Map([[file, listing.entryFiles.get(file) ?? ""]]),
      grubenv: undefined,
    });
    return one.entries.length === 1;
  });
}

function nameOf(entry: BootEntry, { trial }: LoaderView): EntryName {
  if (trial?.id !== entry.id) return { number: entry.number };
  return { number: entry.number, counters: { left: trial.triesLeft, done: trial.triesDone } };
}

function planGrubenv({ grubenv }: EspListing, { view, stamp = readStamp(grubenv) }: BootTarget): EspStep[] {
  const block = encodeStamped(grubenvFromView(view), stamp);
  if (grubenv === undefined || grubenv.length !== GRUBENV_BYTES) {
    return [{ do: "write", path: ESP_PATHS.grubenv, data: block }];
  }
  const sector = block.subarray(0, SECTOR_BYTES);
  const isThere = sector.every((byte, i) => byte === grubenv[i]);
  return isThere ? [] : [{ do: "sector", path: ESP_PATHS.grubenv, data: sector }];
}

/** Plans the removal of files that no entry of the target needs. */
function planRemoval(listing: EspListing, { entries }: BootTarget): EspStep[] {
  const grub = new Set(entries.map((entry) => baseName(grubEntryPath(entry.id))));
  const kernels = new Set(entries.map((entry) => entry.bootcsum));
  return [
    ...[...listing.grubFiles.keys()]
      .filter((file) => /^keelson-\d+\.cfg$/.test(file) && !grub.has(file))
      .map((file): EspStep => ({ do: "remove", path: `${ESP_PATHS.grub}/${file}` })),
    ...[...listing.kernels]
      .filter((name) => !kernels.has(name))
      .map((name): EspStep => ({ do: "remove", path: kernelPaths(name).directory })),
  ];
}

function baseName(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

function encode(text: string): Uint8Array {
  return Uint8Array.from(text, (c) => c.charCodeAt(0));
}
