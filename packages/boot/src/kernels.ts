import { crc32 } from "node:zlib";
import { removeDurably } from "./apply.ts";
import { BootStateError, EspFullError } from "./core/errors.ts";
import { ESP_PATHS, kernelCrcPath, kernelPaths } from "./core/layout.ts";
import type { BootTarget, EspListing } from "./core/plan.ts";
import type { BootEntry, LoaderView } from "./core/state.ts";
import { type BootFiles, bootChecksum } from "./deployment.ts";
import { type EspFs, writeDurably } from "./esp-fs.ts";

/** Space reserved for directories, entries and rounding to clusters. */
const ESP_SLACK_BYTES = 64 * 1024;

/** ESP to which {@link writeKernel} writes. */
export interface KernelTarget {
  readonly esp: EspFs;
  readonly listing: EspListing;
  readonly view: LoaderView;
  readonly entries: readonly BootEntry[];
  readonly booted: BootEntry | undefined;
  /** Changes the ESP to a target state, which removes the kernels of other entries. */
  readonly transition: (target: BootTarget) => Promise<void>;
}

/**
 * Writes a kernel to the ESP unless an intact copy is there. Removes old entries if there is not enough space. Returns the entries
 * that remain.
 *
 * @param keep entries to keep if there is enough space
 */
export async function writeKernel(
  target: KernelTarget,
  keep: readonly BootEntry[],
  files: BootFiles,
): Promise<readonly BootEntry[]> {
  const { esp } = target;
  if (await isIntact(esp, files.bootcsum)) return keep;
  const kept = await ensureSpace(target, keep, files);
  await writeVerifiedKernel(esp, files);
  return kept;
}

type KernelFiles = Omit<BootFiles, "imageArguments">;

/** Formats the checksum of a file for GRUB's command `hashsum`. */
function formatCrc(path: string, content: Uint8Array): Uint8Array {
  const crc = crc32(content).toString(16).padStart(8, "0");
  return Buffer.from(`${crc}  ${path}\n`);
}

/** Returns the files of a kernel's directory by their paths. */
export function listKernelFiles({ bootcsum, kernel, initramfs }: KernelFiles): Map<string, Uint8Array> {
  const paths = kernelPaths(bootcsum);
  return new Map([
    [kernelCrcPath(bootcsum), formatCrc(paths.kernel, kernel)],
    [paths.kernel, kernel],
    [paths.initramfs, initramfs],
  ]);
}

/** Writes a kernel with its initramfs, and reads them back. */
export async function writeVerifiedKernel(esp: EspFs, files: KernelFiles): Promise<void> {
  const paths = kernelPaths(files.bootcsum);
  for (const [path, content] of listKernelFiles(files)) await writeDurably(esp, path, content);
  await esp.sync(ESP_PATHS.kernels);
  if (!(await isIntact(esp, files.bootcsum))) {
    throw new BootStateError(
      `what was written to ${paths.directory} on the ESP reads back differently: check the disk`,
    );
  }
}

/** Reports whether the ESP has a kernel and its initramfs with the right checksum. */
export async function isIntact(esp: Pick<EspFs, "read">, bootcsum: string): Promise<boolean> {
  const paths = kernelPaths(bootcsum);
  const kernel = await esp.read(paths.kernel);
  const initramfs = await esp.read(paths.initramfs);
  if (kernel === undefined || initramfs === undefined || bootChecksum(kernel, initramfs) !== bootcsum) return false;
  // Versions before 0.7.0 have written no checksum for GRUB.
  const crc = await esp.read(kernelCrcPath(bootcsum));
  return crc === undefined || Buffer.compare(crc, formatCrc(paths.kernel, kernel)) === 0;
}

/** Removes entries until there is enough space for a kernel. Returns the entries that remain. */
async function ensureSpace(
  target: KernelTarget,
  keep: readonly BootEntry[],
  files: BootFiles,
): Promise<readonly BootEntry[]> {
  const { esp, view, transition } = target;
  const { clusterBytes } = await esp.space();
  const clusters = (bytes: number) => Math.ceil(bytes / clusterBytes) * clusterBytes;
  const neededBytes = clusters(files.kernel.length) + clusters(files.initramfs.length) + ESP_SLACK_BYTES;
  const fits = async () => (await esp.space()).freeBytes >= neededBytes;
  // A directory of this name is from an interrupted write. Remove it in any case.
  if (target.listing.kernels.has(files.bootcsum)) await removeDurably(esp, kernelPaths(files.bootcsum).directory);
  const isTrial = (entry: BootEntry) => entry.id === view.trial?.id;
  if (!(await fits())) {
    const entries = [...keep.filter((entry) => !isTrial(entry)), ...target.entries.filter(isTrial)];
    await transition({ entries, view });
  }
  if (await fits()) return keep;
  // As a last resort, keep only the last good and the running entry.
  const needed = keep.filter((entry) => entry.id === view.default || entry.id === target.booted?.id);
  await transition({ entries: needed, view: { default: view.default } });
  if (await fits()) return needed;
  const { freeBytes } = await esp.space();
  throw new EspFullError(
    `the ESP has ${freeBytes} bytes free, and a kernel with its initramfs needs ${neededBytes}: remove files there that are not Keelson's`,
    { freeBytes, neededBytes },
  );
}
