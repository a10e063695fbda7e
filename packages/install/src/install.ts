import { stat } from "node:fs/promises";
import { SECTOR_BYTES } from "@keelson/boot/core";
import { pathExists } from "@keelson/host/optional";
import type { SystemDisk } from "@keelson/ignition";
import { readBootDevice } from "./boot-device.ts";
import { checkBootDriver } from "./boot-drivers.ts";
import { checkDevices } from "./configured-devices.ts";
import { type ChangedDisk, probeDisks, readRegions } from "./contents.ts";
import { checkDistinct, chooseDisk, chooseDisks, type Disk, describeDisk } from "./core/choice.ts";
import { contentOf, describeOtherLosses, type Region } from "./core/contents.ts";
import { InstallError } from "./core/errors.ts";
import { isAmong, listPools } from "./core/evidence.ts";
import { describeLayout, type Layout, type LayoutInput, planLayout, planMirrorLayouts } from "./core/layout.ts";
import { checkKeptPartitions, checkOtherDisks } from "./core/other-disks.ts";
import { checkMarksAreReadable, checkNotInstalled } from "./core/repetition.ts";
import { isBootable, LIVE_DIRECTORY, resolveChoice } from "./disks.ts";
import { eraseDisk } from "./erase.ts";
import { addBootEntries, checkFirmware } from "./firmware.ts";
import { checkLayers, writeLayeredSystem } from "./layers/write.ts";
import { readMedium, readMediumId } from "./live-medium.ts";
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
  /** Disks that stay as they are, although they have another system or share an array with a chosen disk. */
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
  const erase = await resolve(request.erase);
  const leave = await resolve(request.leave);
  const disks = await probeDisks(...choices, ...erase, ...leave);
  if (request.volumeId !== undefined) checkNotInstalled(disks, request.volumeId);
  const chosen = chooseDisks(disks, choices, mirror !== undefined);
  if (request.volumeId !== undefined) checkMarksAreReadable(chosen);
  const others = disks.filter((disk) => !chosen.includes(disk));
  const toErase = chooseOthers(others, erase, ({ isLocked }) => isLocked !== true);
  const left = chooseOthers(others, leave, () => true);
  checkDistinct([...chosen, ...toErase, ...left]);
  if (request.image.startsWith(LIVE_DIRECTORY)) for (const disk of chosen) await checkBootDriver(disk);
  const targets = await planTargets(request, chosen, encryption.isEncrypted);
  const erased = await Array.fromAsync(toErase, planErasure);
  const changed = [...targets, ...erased];
  checkKeptPartitions(targets.flatMap(listKeptRegions), changed.flatMap(listBrokenPools));
  const unchanged = disks.filter((disk) => !isAmong([...chosen, ...toErase], disk));
  const dataDisks = unchanged.map((disk) => ({
    regions: disk.regions,
    firstPath: unchanged.find((each) => isAmong([disk], each))?.path,
    ...(isAmong(left, disk) && { keptBy: "--leave" as const }),
  }));
  const isLive = await pathExists(LIVE_DIRECTORY);
  const medium = await readMedium(request.volumeId !== undefined);
  const machine = { isLive, medium, targets, erased, unchanged: dataDisks };
  const fateOf = (disk: Disk) => {
    if (isAmong(chosen, disk)) return "system";
    return isAmong(toErase, disk) ? "erased" : "unchanged";
  };
  const warnings = [
    ...(await checkUnchanged(request, unchanged, changed, left)),
    ...(request.config === undefined ? [] : await checkDevices(request.config, machine)),
    ...(isLive ? await checkFirmware(disks.map((disk) => ({ disk, fate: fateOf(disk) }))) : []),
  ];
  const description = [
    ...targets.flatMap((target, i) => describeChanges(i === 0 ? "Install Keelson OS on" : "Mirror it on", target)),
    ...erased.flatMap((each) => describeChanges("Erase", each)),
    ...(encryption.isEncrypted ? ["The root partition is encrypted, and this machine's TPM unlocks it."] : []),
    ...warnings.map((warning) => `warning: ${warning}`),
  ];
  // An unattended installer must also recognize what the operator has installed in its shell, or it would erase that.
  const volumeId = request.volumeId ?? (await readMediumId());
  return { ...request, ...encryption, volumeId, targets, erased, description };
}

/** Returns the disks of `--erase` or `--leave`, which need not be fit for the system. */
function chooseOthers(disks: readonly Disk[], choices: readonly string[], isAllowed: (disk: Disk) => boolean): Disk[] {
  const allowed = disks.map((disk) => (isAllowed(disk) ? { ...disk, obstacle: undefined } : disk));
  const paths = choices.map((choice) => chooseDisk(allowed, choice).path);
  return disks.filter(({ path }) => paths.includes(path));
}

/** Checks the disks that a plan does not write to, and returns warnings. @throws {InstallError} */
async function checkUnchanged(
  { volumeId }: InstallRequest,
  unchanged: readonly Disk[],
  changed: readonly PlannedDisk[],
  left: readonly Disk[],
): Promise<string[]> {
  const isLive = await pathExists(LIVE_DIRECTORY);
  const others = await Array.fromAsync(unchanged, async (disk) => ({
    disk,
    // Another system may be writing a disk for another machine, so its own disks are no rivals.
    isBootable: (isLive || disk.isLocked !== true) && (await isBootable(disk)),
    isLeft: isAmong(left, disk),
  }));
  // An unattended installer has nobody who could name a disk.
  return checkOtherDisks(others, changed.flatMap(listBrokenPools), isLive && volumeId === undefined);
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

async function planErasure(disk: Disk): Promise<PlannedDisk> {
  // A layout counts sectors of 512 bytes. For another disk, the plan lists the regions instead.
  const deleted = disk.obstacle === undefined ? await readPartitions(disk.path) : [];
  return { disk, regions: await readRegions(disk), layout: { own: [], kept: [], deleted } };
}

const listKeptRegions = ({ regions, layout }: PlannedDisk): Region[] =>
  regions.filter(({ number }) => layout.kept.some((kept) => kept.number === number));

/** Returns the IDs of the arrays and pools that lose a member on this disk. */
function listBrokenPools({ regions, layout }: PlannedDisk): string[] {
  const lost = regions.filter(({ number }) => !layout.kept.some((kept) => kept.number === number));
  return listPools(lost.map(contentOf));
}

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
