import { stat } from "node:fs/promises";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import type { SystemDisk } from "@keelson/ignition";
import { readBootDevice } from "./boot-device.ts";
import { type ChangedDisk, checkDevices, readRegions } from "./contents.ts";
import { checkOtherDisks, chooseDisk, chooseDisks, type Disk, describeDisk, RAID_MEMBER } from "./core/choice.ts";
import { describeOtherLosses } from "./core/contents.ts";
import { InstallError } from "./core/errors.ts";
import { describeLayout, type Layout, type LayoutInput, planLayout, planMirrorLayouts } from "./core/layout.ts";
import { LIVE_DIRECTORY, listDisks, resolveChoice } from "./disks.ts";
import { eraseDisk } from "./erase.ts";
import { addBootEntries } from "./firmware.ts";
import { checkLayers, writeLayeredSystem } from "./layers/write.ts";
import { readPartitions } from "./table.ts";
import { tool } from "./tool.ts";
import { type Progress, type WriteOptions, writeSystem } from "./write.ts";

/** What an operator asks for. Each disk is a path, or conditions. */
export interface InstallRequest extends Pick<WriteOptions, "image" | "config" | "volumeId"> {
  /** One disk, or two for a mirror. Without any, those of `boot_device.mirror`. */
  readonly choices: readonly string[];
  readonly keep: readonly string[];
  /** Further disks that are erased. */
  readonly erase: readonly string[];
  /** Disks that stay as they are, although they share an array with a chosen one. */
  readonly leave: readonly string[];
}

export interface PlannedDisk extends ChangedDisk {
  readonly disk: Disk;
}

export interface InstallPlan extends InstallRequest, Omit<SystemDisk, "mirror"> {
  /** The disks that get the system. */
  readonly targets: readonly PlannedDisk[];
  readonly erased: readonly PlannedDisk[];
  /** Lines for the operator: what is deleted, kept and created, and warnings. */
  readonly description: readonly string[];
}

/** Chooses the disks and places the partitions. It changes none of their data. @throws {InstallError} */
export async function planInstall(request: InstallRequest): Promise<InstallPlan> {
  const { mirror, ...encryption } = readBootDevice(request.config);
  const resolve = (given: readonly string[]) => Promise.all(given.map(resolveChoice));
  const choices = await resolve(request.choices.length > 0 ? request.choices : (mirror ?? []));
  const [erase, leave] = [await resolve(request.erase), await resolve(request.leave)];
  const disks = await listDisks(...choices, ...erase, ...leave);
  const done = disks.find(({ contents }) => contents.some(({ uuid }) => uuid === request.volumeId));
  if (done !== undefined)
    throw new InstallError(
      `this medium has installed ${describeDisk(done)} already: let the machine boot from that disk`,
    );

  const chosen = chooseDisks(disks, choices, mirror !== undefined);
  const targets = await planTargets(request, chosen, encryption.isEncrypted);
  const others = disks.filter((disk) => !chosen.includes(disk));
  const erased = await Array.fromAsync(new Set(erase), (choice) => planErasure(chooseDisk(others, choice)));
  checkOtherDisks(
    others.filter((other) => !erased.some(({ disk }) => disk === other)),
    targets.flatMap(listBrokenArrays),
    leave.map((choice) => chooseDisk(others, choice)),
  );
  const warnings = request.config === undefined ? [] : await checkDevices(request.config, [...targets, ...erased]);
  const description = [
    ...targets.flatMap((target, i) => describeChanges(i === 0 ? "Install Keelson OS on" : "Mirror it on", target)),
    ...erased.flatMap((each) => describeChanges("Erase", each)),
    ...(encryption.isEncrypted ? ["The root partition is encrypted, and this machine's TPM unlocks it."] : []),
    ...warnings,
  ];
  return { ...request, ...encryption, targets, erased, description };
}

async function planTargets(
  request: InstallRequest,
  disks: readonly Disk[],
  isEncrypted: boolean,
): Promise<PlannedDisk[]> {
  const isLayered = disks.length > 1 || isEncrypted;
  // Such a system has its configuration in its root, where it is mirrored and encrypted, too.
  const contents = isLayered ? { ...request, config: undefined } : request;
  const inputs = await Array.fromAsync(disks, ({ path, bytes }) => readLayoutInput(contents, path, bytes));
  const layouts = disks.length > 1 ? planMirrorLayouts(inputs) : inputs.map(planLayout);
  if (isLayered) await checkLayers(request.image, layouts, isEncrypted);
  return await Array.fromAsync(disks, async (disk, i) => ({
    disk,
    layout: layouts[i] as Layout,
    regions: await readRegions(disk),
  }));
}

const planErasure = async (disk: Disk): Promise<PlannedDisk> => ({
  disk,
  regions: await readRegions(disk),
  layout: { own: [], kept: [], deleted: await readPartitions(disk.path) },
});

/** Returns the UUIDs of the arrays that lose a member on this disk. */
const listBrokenArrays = ({ regions, layout }: PlannedDisk): string[] =>
  regions
    .filter(
      ({ number, signature }) => signature?.type === RAID_MEMBER && !layout.kept.some((kept) => kept.number === number),
    )
    .flatMap(({ signature }) => signature?.uuid ?? []);

export const describeChanges = (verb: string, { disk, regions, layout }: PlannedDisk): string[] => [
  `${verb} ${describeDisk(disk)}:`,
  ...describeOtherLosses(regions, layout),
  ...describeLayout(layout),
];

type Contents = Pick<InstallRequest, "image" | "config" | "keep">;

/** Reads the partitions of an image and of a target, and places the system. */
export async function layoutFor(contents: Contents, target: string, diskBytes: number): Promise<Layout> {
  return planLayout(await readLayoutInput(contents, target, diskBytes));
}

async function readLayoutInput(
  { image, config = "", keep }: Contents,
  target: string,
  diskBytes: number,
): Promise<LayoutInput> {
  const [{ size }, entries] = [await stat(image), await readPartitions(image)];
  if (entries.some((entry) => (entry.start + entry.size) * SECTOR_BYTES > size))
    throw new InstallError(`${image} is incomplete: copy it again`);
  return {
    image: entries,
    present: await readPartitions(target),
    diskBytes,
    keep,
    configBytes: Buffer.byteLength(config),
  };
}

/** Carries out a plan. An encrypted system needs its recovery key. */
export async function install(
  plan: InstallPlan,
  options: Progress & { readonly recoveryKey?: string | undefined },
): Promise<void> {
  const paths = plan.targets.map(({ disk }) => disk.path);
  const targets = plan.targets.map(({ disk, layout }) => ({ disk, layout, target: disk.path, diskBytes: disk.bytes }));
  const [first] = targets;
  if (plan.isEncrypted && options.recoveryKey === undefined)
    throw new InstallError("an encrypted system needs a recovery key");
  try {
    for (const each of plan.erased) await eraseDisk(each, options);
    if (first !== undefined && targets.length === 1 && !plan.isEncrypted)
      await writeSystem({ ...plan, ...first, ...options });
    else
      await writeLayeredSystem({
        ...plan,
        ...options,
        targets,
        recoveryKey: plan.isEncrypted ? options.recoveryKey : undefined,
      });
  } catch (cause) {
    throw new InstallError(
      `the installation on ${paths.join(" and ")} is incomplete; the same command repeats it, and dmesg has errors of the disk`,
      {},
      { cause },
    );
  }
  // Another system may be writing a disk for another machine.
  if (!(await pathExists(LIVE_DIRECTORY))) return;
  for (const path of paths) await tool(["blockdev", "--rereadpt", path], { check: false });
  await addBootEntries(paths, options.log);
}
