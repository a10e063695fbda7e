import { realpath, stat } from "node:fs/promises";
import { ESP_PATHS, PARTITION_NAMES, SECTOR_BYTES } from "@keelson/boot/core";
import { ifMissing, pathExists } from "@keelson/host/optional";
import { formatErrorChain } from "@keelson/types";
import { checkDevices, readRegions } from "./contents.ts";
import { chooseDisk, type Disk, describeDisk } from "./core/choice.ts";
import { describeOtherLosses } from "./core/contents.ts";
import { InstallError } from "./core/errors.ts";
import { describeLayout, type Layout, planLayout } from "./core/layout.ts";
import { LIVE_DIRECTORY, listDisks } from "./disks.ts";
import { readPartitions } from "./table.ts";
import { tool } from "./tool.ts";
import { type WriteOptions, writeSystem } from "./write.ts";

const BOOT_LABEL = "Keelson OS";

/** What an operator asks for. */
export interface InstallRequest extends Pick<WriteOptions, "image" | "config" | "volumeId"> {
  /** A path, or conditions. */
  readonly choice: string;
  readonly keep: readonly string[];
}

export interface InstallPlan extends InstallRequest {
  readonly disk: Disk;
  readonly layout: Layout;
  /** Lines for the operator: what is deleted, kept and created, and warnings. */
  readonly description: readonly string[];
}

/** Chooses the disk and places the partitions. It changes nothing. @throws {InstallError} */
export async function planInstall(request: InstallRequest): Promise<InstallPlan> {
  const { volumeId } = request;
  const choice = request.choice.startsWith("/")
    ? await realpath(request.choice).catch(ifMissing(request.choice))
    : request.choice;
  const disks = await listDisks(choice);
  const done = disks.find(({ contents }) => contents.some(({ uuid }) => uuid === volumeId));
  if (done !== undefined)
    throw new InstallError(
      `this medium has installed ${describeDisk(done)} already: let the machine boot from that disk`,
    );
  const disk = chooseDisk(disks, choice);
  const layout = await layoutFor(request, disk.path, disk.bytes);
  const twin = disks.find(
    (each) =>
      each !== disk &&
      each.obstacle === undefined &&
      each.contents.some(({ name }) => name === PARTITION_NAMES.bootlog),
  );
  if (twin !== undefined)
    throw new InstallError(
      `${describeDisk(twin)} has Keelson OS, too, and a boot could mix them up: remove it, or erase it with wipefs --all`,
    );
  const regions = await readRegions(disk);
  const warnings = request.config === undefined ? [] : await checkDevices(request.config, regions, layout);
  const description = [...describeOtherLosses(regions, layout), ...describeLayout(layout), ...warnings];
  return { ...request, disk, layout, description };
}

/** Reads the partitions of an image and of a target, and places the system. */
export async function layoutFor(
  { image, config = "", keep }: Omit<InstallRequest, "choice">,
  target: string,
  diskBytes: number,
): Promise<Layout> {
  const [{ size }, entries] = [await stat(image), await readPartitions(image)];
  if (entries.some((entry) => (entry.start + entry.size) * SECTOR_BYTES > size))
    throw new InstallError(`${image} is incomplete: copy it again`);
  return planLayout({
    image: entries,
    present: await readPartitions(target),
    diskBytes,
    keep,
    configBytes: Buffer.byteLength(config),
  });
}

/** Carries out a plan. */
export async function install(plan: InstallPlan, { log, signal }: Pick<WriteOptions, "log" | "signal">): Promise<void> {
  const { path, bytes } = plan.disk;
  await writeSystem({ ...plan, target: path, diskBytes: bytes, log, signal }).catch((cause: unknown) => {
    throw new InstallError(
      `the installation on ${path} is incomplete; the same command repeats it, and dmesg has errors of the disk`,
      {},
      { cause },
    );
  });
  // Another system may be writing a disk for another machine.
  if (!(await pathExists(LIVE_DIRECTORY))) return;
  await tool(["blockdev", "--rereadpt", path], { check: false });
  if (!(await pathExists("/sys/firmware/efi")))
    return log("this machine uses a BIOS: put the disk first in its boot order");
  try {
    await tool(["efibootmgr", "--quiet", "--delete-bootnum", "--label", BOOT_LABEL], { check: false });
    await tool([
      "efibootmgr",
      "--quiet",
      "--create",
      "--disk",
      path,
      "--part",
      "2",
      "--label",
      BOOT_LABEL,
      "--loader",
      ESP_PATHS.uefiLoader.replaceAll("/", "\\"),
    ]);
    log(`this machine uses UEFI: its first boot entry is ${BOOT_LABEL}`);
  } catch (error) {
    log(`UEFI took no boot entry, so choose the disk in its setup: ${formatErrorChain(error)}`);
  }
}
