import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { copyFile, type FileHandle, open, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { bootChecksum, emptyHead, PARTITION_NAMES } from "@keelson/boot";
import { imageRef } from "./build-repo.ts";
import { keyOf } from "./cache-key.ts";
import type { MadeCommit } from "./commit.ts";
import { ImageBuildError } from "./errors.ts";
import { writeEsp } from "./esp.ts";
import { FLAVORS } from "./flavor.ts";
import { type DiskLayout, encodeGpt, guidFrom, layOutDisk, PARTITION_TYPES, SECTOR_BYTES } from "./gpt.ts";
import { makeGrub } from "./grub.ts";
import type { ImageManifest } from "./manifest.ts";
import type { Parts } from "./prepare.ts";
import { removeTree } from "./programs.ts";
import { runTool } from "./run-tool.ts";
import { firstEntry, makeSysroot } from "./sysroot.ts";

/** Fixed partition sizes. */
const BIOS_MIB = 1;
const BOOTLOG_MIB = 1;
const ESP_NUMBER = 2;

/** Writes the kernel, the initramfs and a disk with the deployed commit to the work directory, which has the root file system in `rootfs`. */
export async function makeDisk(
  parts: Parts,
  work: string,
  { checksum, initramfs }: MadeCommit,
): Promise<Pick<ImageManifest, "deployment" | "options" | "rootGuid" | "esp">> {
  const { base, definition, progress, cacheDir, version, epoch, signal } = parts;
  const { settings, kernelArguments } = definition;
  const at = (name: string) => join(work, name);
  const kernel = await readFile(base.kernel);
  await copyFile(base.kernel, at("vmlinuz"));
  await writeFile(at("initramfs.cpio"), initramfs);

  progress.step("write the disk");
  const seed = keyOf(settings, base.lock, parts.node.version);
  const layout = planDisk({ ...settings, seed });
  const diskSectors = layout.sizeBytes / SECTOR_BYTES;
  const [sysroot, ref] = [at("sysroot"), imageRef(settings.name, "stable", FLAVORS[definition.flavor])];
  const deployment = await makeSysroot({
    cacheDir,
    target: sysroot,
    checksum,
    ref,
    var: at("rootfs/var"),
    diskSectors,
  });
  const bootcsum = bootChecksum(kernel, initramfs);
  const entry = firstEntry({ deployment: deployment.id, version, bootcsum, kernelArguments });
  const esp = await writeEsp({
    target: at("esp.img"),
    workDir: work,
    sizeMiB: settings.espMiB,
    volumeId: seed.slice(0, 8),
    entry,
    kernel,
    initramfs,
    architecture: settings.architecture,
    uefiShim: await readFile(base.uefiShim),
    uefiLoader: await readFile(base.uefiLoader),
  });
  await writeDisk({ target: at("disk.img"), workDir: work, sysroot, esp: at("esp.img"), layout, seed, epoch, signal });
  for (const name of ["sysroot", "esp", "esp.img", "grub-core.img"]) await removeTree(at(name));
  const rootGuid = partitionOf(layout, PARTITION_NAMES.root).guid;
  return { deployment: deployment.id, options: entry.options, rootGuid, esp };
}

export interface DiskOptions {
  readonly target: string;
  readonly workDir: string;
  /** Directory tree of the root partition. */
  readonly sysroot: string;
  /** Image file of the ESP. */
  readonly esp: string;
  readonly layout: DiskLayout;
  readonly seed: string;
  readonly epoch: number;
  readonly signal?: AbortSignal | undefined;
}

/** Returns the four partitions of a disk. Equal seeds give equal ids. */
export function planDisk(options: { espMiB: number; rootMiB: number; seed: string }): DiskLayout {
  const guid = (what: string) => seededGuid(options.seed, what);
  const partition = (name: string, type: string, sizeMiB: number) => ({
    name,
    type,
    guid: guid(name),
    sizeMiB,
  });
  return layOutDisk(guid("disk"), [
    partition(PARTITION_NAMES.bios, PARTITION_TYPES.biosBoot, BIOS_MIB),
    partition(PARTITION_NAMES.esp, PARTITION_TYPES.esp, options.espMiB),
    partition(PARTITION_NAMES.bootlog, PARTITION_TYPES.linuxData, BOOTLOG_MIB),
    partition(PARTITION_NAMES.root, PARTITION_TYPES.rootX64, options.rootMiB),
  ]);
}

/** Returns the partition with a name. */
export function partitionOf(layout: DiskLayout, name: string) {
  const found = layout.partitions.find((partition) => partition.name === name);
  if (found === undefined) throw new ImageBuildError(`the disk has no partition ${name}`);
  return found;
}

function seededGuid(seed: string, what: string): string {
  return guidFrom(createHash("sha256").update(`${seed}/${what}`).digest("hex"));
}

/**
 * Writes a bootable disk to a sparse file: GPT, GRUB for BIOS, the ESP, the boot log, and an ext4 root that is filled from a directory tree. It
 * needs no loop device and no mount, and root only to read the tree.
 */
export async function writeDisk(options: DiskOptions): Promise<void> {
  const { layout } = options;
  const at = (name: string) => partitionOf(layout, name);
  const bios = at(PARTITION_NAMES.bios);
  const grub = await makeGrub(options.workDir, ESP_NUMBER, bios.startBytes / SECTOR_BYTES);
  if (grub.core.length > bios.sizeBytes) throw new ImageBuildError(`GRUB's core image has ${grub.core.length} bytes`);
  await using file = await open(options.target, "w+");
  await file.truncate(layout.sizeBytes);
  for (const { offset, data } of encodeGpt(layout, grub.bootCode)) await file.write(data, 0, data.length, offset);
  await file.write(grub.core, 0, grub.core.length, bios.startBytes);
  const head = emptyHead();
  await file.write(head, 0, head.length, at(PARTITION_NAMES.bootlog).startBytes);
  await copySparse(options.esp, file, at(PARTITION_NAMES.esp).startBytes);
  await fillRoot(options);
  await file.sync();
}

async function fillRoot({ target, sysroot, layout, seed, epoch, signal }: DiskOptions): Promise<void> {
  const root = partitionOf(layout, PARTITION_NAMES.root);
  const settings = [
    `offset=${root.startBytes}`,
    `hash_seed=${seededGuid(seed, "hash")}`,
    "lazy_itable_init=0",
    "nodiscard",
  ];
  const args = [
    ["-q", "-F", "-L", "root", "-U", seededGuid(seed, "ext4"), "-m", "1"],
    // The file is new and contains only zeros, so inode tables need no initialization. The verity feature is for future use.
    ["-O", "verity", "-E", settings.join(",")],
    ["-d", sysroot, target, `${root.sizeMiB}M`],
  ];
  await runTool(["mkfs.ext4", ...args.flat()], {
    env: { E2FSPROGS_FAKE_TIME: String(epoch) },
    signal,
  });
}

/** Copies a file into another one and skips blocks of zeros. */
async function copySparse(source: string, target: FileHandle, offset: number): Promise<void> {
  let at = offset;
  const stream: AsyncIterable<Buffer> = createReadStream(source, {
    highWaterMark: 1 << 16,
  });
  for await (const chunk of stream) {
    if (!chunk.every((byte) => byte === 0)) await target.write(chunk, 0, chunk.length, at);
    at += chunk.length;
  }
}
