import { mkdir, open, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  type BootEntry,
  ESP_PATHS,
  encodeGrubenv,
  formatEntryFile,
  formatEntryName,
  formatGrubEntry,
  grubConfig,
  grubEntryPath,
  grubenvFromView,
  listKernelFiles,
  uefiGrubConfig,
} from "@keelson/boot";
import { EFI_NAMES } from "./flavor.ts";
import { runTool } from "./run-tool.ts";

export interface EspOptions {
  /** Path of the new file system image. */
  readonly target: string;
  readonly workDir: string;
  readonly sizeMiB: number;
  /** Volume id, eight hex digits. */
  readonly volumeId: string;
  readonly entry: BootEntry;
  readonly kernel: Uint8Array;
  readonly initramfs: Uint8Array;
  readonly uefiShim: Uint8Array;
  readonly uefiLoader: Uint8Array;
  /** Default amd64. */
  readonly architecture?: keyof typeof EFI_NAMES;
}

/** Returns shim and GRUB with the names under which the firmware and shim start them. */
export function uefiLoaders<T>(
  { uefiShim, uefiLoader }: { readonly uefiShim: T; readonly uefiLoader: T },
  architecture: keyof typeof EFI_NAMES = "amd64",
): (readonly [string, T])[] {
  const name = EFI_NAMES[architecture];
  return [
    [`BOOT${name.toUpperCase()}.EFI`, uefiShim],
    [`grub${name}.efi`, uefiLoader],
  ];
}

/** Returns the files of a new ESP: GRUB, and one boot entry, which is marked good. Versions that came with systemd-boot need its entry, too. */
export function espFiles(
  options: Omit<EspOptions, "target" | "workDir" | "sizeMiB" | "volumeId">,
): Map<string, Uint8Array> {
  const { entry, kernel, initramfs } = options;
  const text = (content: string) => new TextEncoder().encode(content);
  return new Map([
    ...uefiLoaders(options, options.architecture).map(
      ([name, data]) => [join(dirname(ESP_PATHS.uefiLoader), name), data] as const,
    ),
    [ESP_PATHS.uefiGrubConfig, text(uefiGrubConfig())],
    [`${ESP_PATHS.entries}/${formatEntryName({ number: entry.number })}`, text(formatEntryFile(entry))],
    [ESP_PATHS.grubConfig, text(grubConfig())],
    [ESP_PATHS.grubenv, encodeGrubenv(grubenvFromView({ default: entry.id }))],
    [grubEntryPath(entry.id), text(formatGrubEntry(entry))],
    ...listKernelFiles({ bootcsum: entry.bootcsum, kernel, initramfs }),
  ]);
}

/** Creates the ESP: FAT32 with clusters of 1 KiB, so that grubenv fits in one cluster. Returns its files. */
export async function writeEsp(options: EspOptions): Promise<{ path: string; bytes: number }[]> {
  await using file = await open(options.target, "w");
  await file.truncate(options.sizeMiB << 20);
  await runTool([
    "mkfs.vfat",
    "-F",
    "32",
    "-s",
    "2",
    "-n",
    "KEELSON",
    "-i",
    options.volumeId,
    "--invariant",
    options.target,
  ]);
  const files = espFiles(options);
  const tree = join(options.workDir, "esp");
  for (const [path, content] of files) {
    await mkdir(dirname(join(tree, path)), { recursive: true });
    await writeFile(join(tree, path), content);
  }
  const top = [...new Set([...files.keys()].map((path) => join(tree, path.split("/")[1] ?? "")))];
  await runTool(["mcopy", "-s", "-Q", "-i", options.target, ...top, "::/"], {
    env: { MTOOLS_SKIP_CHECK: "1" },
  });
  return [...files].map(([path, content]) => ({ path, bytes: content.length }));
}
