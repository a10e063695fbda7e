import { chmod, mkdir, mkdtempDisposable, rename, stat, truncate, writeFile } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { syncPath } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { imagePaths } from "@keelson/image-builder";
import { readBootDevice } from "../boot-device.ts";
import { parseChoice } from "../core/choice.ts";
import { InstallError } from "../core/errors.ts";
import { layoutFor } from "../install.ts";
import { writeSystem } from "../write.ts";
import { writeIso } from "./iso.ts";
import { writePxe } from "./live.ts";
import { hostTool, type MediumOptions } from "./options.ts";

export { FORMATS, type Format } from "./options.ts";

/**
 * Arguments of `qemu-img convert`. Azure takes only a fixed VHD of whole MiB, and vSphere only a VMDK for streams.
 * Of the controllers that a VMDK can name, every flavor has a driver only for IDE.
 */
const CONVERSIONS = {
  qcow2: ["qcow2", "-c"],
  vmdk: ["vmdk", "-o", "subformat=streamOptimized,adapter_type=ide"],
  vhd: ["vpc", "-o", "subformat=fixed,force_size"],
} as const;
/** Some clouds want whole GiB. */
const GIB = 2 ** 30;

/** Writes a built image in a format. The output appears when it is complete; with a configuration, only its owner can read it. */
export async function makeMedium(options: MediumOptions): Promise<void> {
  const { format, config, disk, keep } = options;
  const output = resolve(options.output);
  const isLive = format === "iso" || format === "pxe";
  if (disk !== undefined && (!isLive || config === undefined))
    throw new InstallError("--disk needs --config, and the format iso or pxe");
  if (disk === undefined && keep.length > 0) throw new InstallError("--keep needs --disk");
  if (disk !== undefined) parseChoice(disk);
  if (disk !== undefined && readBootDevice(config).isEncrypted)
    throw new InstallError(
      "an unattended installation could not hand you the recovery key: leave out --disk, and run osctl install in the live system",
    );
  const present = await stat(output).catch(ignoreMissing);
  if (present !== undefined && !(format === "pxe" ? present.isDirectory() : present.isFile()))
    throw new InstallError(
      `${output} is no ${format === "pxe" ? "directory" : "file; for a stick, write a file and copy it with dd"}`,
    );
  await mkdir(format === "pxe" ? output : dirname(output), { recursive: true });
  await using work = await mkdtempDisposable(format === "pxe" ? join(output, ".work-") : `${output}.work-`);
  const files = await (format === "pxe" ? writePxe : format === "iso" ? writeIso : writeDisk)(options, work.path);
  for (const file of files) {
    if (config !== undefined) await chmod(file, 0o600);
    await syncPath(file);
    await rename(file, format === "pxe" ? join(output, basename(file)) : output);
  }
}

async function writeDisk(options: MediumOptions, work: string): Promise<string[]> {
  const { format, config = "", signal } = options;
  const { mirror, isEncrypted } = readBootDevice(options.config);
  if (mirror !== undefined || isEncrypted)
    throw new InstallError(
      "only osctl install can mirror or encrypt a system disk: use --format iso, or remove boot_device",
    );
  const { disk: image } = imagePaths(options.image);
  const target = join(work, "raw");
  const diskBytes = Math.ceil(((await stat(image)).size + 2 * Buffer.byteLength(config) + (8 << 20)) / GIB) * GIB;
  await writeFile(target, "");
  await truncate(target, diskBytes);
  await writeSystem({
    ...options,
    image,
    target,
    diskBytes,
    layout: await layoutFor({ ...options, image }, target, diskBytes),
  });
  if (format === "qcow2" || format === "vmdk" || format === "vhd")
    await hostTool("qemu-utils", ["qemu-img", "convert", "-f", "raw", "-O", ...CONVERSIONS[format], "raw", format], {
      cwd: work,
      signal,
    });
  // GCE imports exactly this kind of archive.
  if (format === "gce")
    await hostTool(
      "tar",
      ["tar", "--format=oldgnu", "--sparse", "--transform=s/raw/disk.raw/", "-czf", format, "raw"],
      { cwd: work, signal },
    );
  return [join(work, format)];
}
