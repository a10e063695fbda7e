import { createHash } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing, ignoreMissing, listOptional } from "@keelson/host/optional";
import { BootEntryError } from "./core/errors.ts";
import { DISK_LAYERS_PATH, findUnsupportedLayers } from "./core/system-disk.ts";
import type { BootableDeployment } from "./port.ts";

/** Maximum size of a kernel or initramfs. */
const FILE_BYTES_MAX = 64 << 20;
/** Path of the image's kernel arguments within a deployment. */
export const IMAGE_ARGUMENTS_PATH = "usr/lib/keelson/cmdline";

/** Boot files of a deployment. */
export interface BootFiles {
  readonly kernel: Uint8Array;
  readonly initramfs: Uint8Array;
  /** SHA-256 of kernel and initramfs. Entries with the same files share a directory on the ESP. */
  readonly bootcsum: string;
  /** Kernel arguments of the image. */
  readonly imageArguments: readonly string[];
}

/** @throws BootEntryError the initramfs of a deployment could not open the system disk of this machine */
export async function checkDiskLayers({ path, version, id, kernelArgs = [] }: BootableDeployment): Promise<void> {
  const listed = await readFile(join(path, DISK_LAYERS_PATH), "utf8").catch(ifMissing(""));
  const [layer] = findUnsupportedLayers(kernelArgs.join(" "), listed);
  if (layer === undefined) return;
  const disk = layer === "mirror" ? "a mirrored" : "an encrypted";
  throw new BootEntryError(`version ${version ?? id} cannot boot from ${disk} system disk. Publish a newer version`);
}

/** Reads a deployment's kernel, initramfs and arguments. @throws BootEntryError a file is missing or has an invalid size */
export async function readBootFiles(deployment: BootableDeployment): Promise<BootFiles> {
  await checkDiskLayers(deployment);
  const modules = join(deployment.path, "usr/lib/modules");
  const versions = await listOptional(modules);
  const withKernel: string[] = [];
  for (const version of versions) {
    if ((await stat(join(modules, version, "vmlinuz")).catch(ignoreMissing))?.isFile()) withKernel.push(version);
  }
  const [version] = withKernel;
  if (version === undefined || withKernel.length > 1) {
    throw new BootEntryError(
      `deployment ${deployment.id} has ${withKernel.length} kernels in usr/lib/modules; exactly one can be booted`,
    );
  }
  const kernel = await readBounded(join(modules, version, "vmlinuz"));
  const initramfs = await readBounded(join(modules, version, "initramfs.img"));
  const bootcsum = bootChecksum(kernel, initramfs);
  return { kernel, initramfs, bootcsum, imageArguments: await readImageArguments(deployment) };
}

/** Reads the kernel arguments of a deployment's image. */
export async function readImageArguments(deployment: BootableDeployment): Promise<readonly string[]> {
  const text = await readFile(join(deployment.path, IMAGE_ARGUMENTS_PATH), "utf8").catch(ifMissing(""));
  return text.split(/\s+/).filter((word) => word !== "");
}

/** Returns the SHA-256 of a kernel followed by its initramfs, in hex. */
export function bootChecksum(kernel: Uint8Array, initramfs: Uint8Array): string {
  return createHash("sha256").update(kernel).update(initramfs).digest("hex");
}

async function readBounded(path: string): Promise<Uint8Array> {
  const info = await stat(path).catch((cause: unknown) => {
    throw new BootEntryError(`cannot read ${path}`, { path }, { cause });
  });
  if (info.size === 0 || info.size > FILE_BYTES_MAX) {
    throw new BootEntryError(`${path} has ${info.size} bytes; 1 to ${FILE_BYTES_MAX} are allowed`, { path });
  }
  return await readFile(path);
}
