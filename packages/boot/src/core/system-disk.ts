import { argumentOf } from "./entry-file.ts";

/** What can lie between the disks and the root file system. The installer decides that, and nothing changes it later. */
export const DISK_LAYERS = ["mirror", "luks"] as const;
export type DiskLayer = (typeof DISK_LAYERS)[number];

/** Path of the file in a deployment that lists the layers which its initramfs can open. */
export const DISK_LAYERS_PATH = "usr/lib/keelson/disk-layers";

/** Returns the kernel argument with which the initramfs finds a layer. */
export const layerArgument = (layer: DiskLayer, uuid: string): string => `keelson.${layer}=${uuid}`;

/** Returns the UUID of a layer in a kernel command line, or undefined if the system disk does not have that layer. */
export const findLayer = (commandLine: string, layer: DiskLayer): string | undefined =>
  argumentOf(commandLine, `keelson.${layer}`);

/** Returns the layers of a kernel command line that are not in `listed`, the text of {@link DISK_LAYERS_PATH}. */
export const findUnsupportedLayers = (commandLine: string, listed: string): DiskLayer[] =>
  DISK_LAYERS.filter((layer) => findLayer(commandLine, layer) !== undefined && !listed.split("\n").includes(layer));
