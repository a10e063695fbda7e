import {
  type Config,
  DiskConflict,
  fetchConfig,
  listDevices,
  mustFormat,
  readConfig,
  splitSystemDisk,
} from "@keelson/ignition";
import type { ChangedDisk } from "./contents.ts";
import type { KnownDisk } from "./core/contents.ts";
import { type Erasure, listErasures } from "./core/erasures.ts";
import { InstallError } from "./core/errors.ts";
import { checkErasures, checkNameIsTaken, type Medium } from "./core/kernel-names.ts";
import { findRegions, isConfiguredArray } from "./core/regions.ts";
import { checkSurvives } from "./core/survival.ts";
import { readLinks, resolveDevice } from "./device-paths.ts";
import { Rehearsal } from "./rehearsal.ts";

/** The machine on which the installer runs. */
export interface Machine {
  /** Whether it runs a live system. Another system may be writing a disk for another machine. */
  readonly isLive: boolean;
  readonly medium?: Medium | undefined;
  /** The disks that get the system. */
  readonly targets: readonly ChangedDisk[];
  readonly erased: readonly ChangedDisk[];
  readonly unchanged: readonly KnownDisk[];
}

/**
 * Checks the devices of a configuration before a disk is erased, and returns warnings for the plan.
 * @throws {InstallError | DiskConflict} if the installation would delete one, or the first boot would refuse one
 */
export async function checkDevices(text: string, machine: Machine): Promise<string[]> {
  const { isLive, medium, targets, unchanged } = machine;
  const { config, isComplete } = await readKnownConfig(text);
  const erasures = await Array.fromAsync(listErasures(config.storage), async (erasure) => ({
    ...erasure,
    path: await resolveDevice(erasure.name, medium),
  }));
  const erased = machine.erased.map((disk) => ({ ...disk, isErased: true }));
  await checkKernelNames(config, erasures, { ...machine, erased });

  // The operator and the configuration agree that the data on such a disk is not needed.
  const reused = erased.filter(({ regions: [disk] }) =>
    erasures.some(({ kind, path }) => kind !== "partitions" && path === disk?.path),
  );
  const changed = [...targets, ...erased.filter((disk) => !reused.includes(disk))];
  for (const name of listDevices(config)) await checkOnChangedDisks(name, config, changed, machine);

  const warnings = isComplete ? [] : ["the configuration downloads other files, whose disks are not checked"];
  const rehearsal = new Rehearsal([...targets.map(keptPartOf), ...erased, ...unchanged], medium);
  try {
    await rehearsal.run(config);
  } catch (error) {
    if (!(error instanceof DiskConflict) || (isComplete && isLive)) throw error;
    warnings.push(`the first boot may stop: ${error.message}`);
  }
  return [...rehearsal.warnings, ...warnings];
}

/** Returns a configuration with the files that it embeds. It is incomplete if the first boot downloads further ones. */
async function readKnownConfig(text: string): Promise<{ readonly config: Config; readonly isComplete: boolean }> {
  const { config } = readConfig(text);
  if (config === undefined) throw new InstallError("the configuration has errors: check it with ignition validate");
  let isComplete = true;
  const skipDownload = () => {
    isComplete = false;
  };
  const known = await fetchConfig(config, { log: () => {}, skipDownload });
  return { config: splitSystemDisk(known).rest, isComplete };
}

/** Returns what the first boot finds of the present contents of a system disk. */
function keptPartOf({ regions, layout }: ChangedDisk): KnownDisk {
  const remaining = regions.filter(
    ({ number }) => number === undefined || layout.kept.some((kept) => kept.number === number),
  );
  return { regions: remaining, keptBy: "--keep" };
}

async function checkKernelNames(config: Config, erasures: readonly Erasure[], machine: Machine): Promise<void> {
  const { isLive, medium, targets, erased, unchanged } = machine;
  // Outside a live system, only the disks that the operator has named are known to belong to the new machine.
  const dataDisks = [...erased, ...unchanged.filter(({ keptBy }) => isLive || keptBy !== undefined)];
  const competitors = { medium, targets, dataDisks, links: await readLinks() };
  if (isLive) for (const name of listDevices(config)) checkNameIsTaken(name, competitors);
  checkErasures(erasures, competitors);
}

async function checkOnChangedDisks(
  name: string,
  { storage }: Config,
  changed: readonly ChangedDisk[],
  { medium, unchanged }: Machine,
): Promise<void> {
  if (isConfiguredArray(name, storage.raid)) return;
  const used = { name, path: await resolveDevice(name, medium) };
  const filesystem = storage.filesystems.find(({ device, format }) => device === name && format);
  // The label of an array's file system may be on a member that does not change.
  for (const match of findRegions([...changed, ...unchanged], used)) {
    const disk = changed.find((each) => each === match.disk);
    if (disk === undefined) continue;
    checkSurvives(name, { ...match, disk });
    // A kept partition goes wherever its disk goes, so a conflict on it is certain.
    if (filesystem !== undefined && !match.isMember) mustFormat(filesystem, match.region.signature);
  }
}
