import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { ImageBuildError } from "./errors.ts";
import type { Flavor } from "./flavor.ts";

export const MANIFEST_VERSION = 2;

/** Content of `manifest.json`: results and inputs of a build. */
export interface ImageManifest {
  readonly manifestVersion: number;
  readonly name: string;
  readonly version: string;
  /** Absent before 0.4.0. */
  readonly flavor?: Flavor;
  readonly suite: string;
  readonly architecture: string;
  readonly kernel: string;
  readonly node: string;
  readonly packages: number;
  readonly programs: readonly { readonly name: string; readonly bytes: number }[];
  /** Checksum of the deployed OSTree commit. */
  readonly commit: string;
  /** `<commit>.<serial>`. */
  readonly deployment: string;
  /** Kernel arguments of the boot entry. */
  readonly options: string;
  /** Files of the ESP. */
  readonly esp: readonly { readonly path: string; readonly bytes: number }[];
  /** GPT id of the root partition. */
  readonly rootGuid: string;
  readonly sizes: {
    readonly rootfsBytes: number;
    readonly diskBytes: number;
    /** Allocated size of the sparse disk file. */
    readonly diskUsedBytes: number;
    readonly kernelBytes: number;
    readonly initramfsBytes: number;
  };
  readonly setuidFiles: number;
  /** Hashes of the inputs. */
  readonly inputs: {
    readonly base: string;
    readonly definition: string;
    readonly programs: string;
    /** Hash of the options: version, overlay, /init. */
    readonly variant: string;
    /** Hash of all inputs. Equal keys mean equal images. */
    readonly key: string;
  };
  readonly buildMs: number;
}

/** A built image. */
export interface ImagePaths {
  readonly directory: string;
  readonly disk: string;
  readonly kernel: string;
  readonly initramfs: string;
  readonly rootfs: string;
}

export function imagePaths(directory: string): ImagePaths {
  const at = (name: string) => join(directory, name);
  return {
    directory,
    disk: at("disk.img"),
    kernel: at("vmlinuz"),
    initramfs: at("initramfs.cpio"),
    rootfs: at("rootfs"),
  };
}

/** Reads the manifest of a built image. @throws {ImageBuildError} when there is no image */
export async function readManifest(directory: string): Promise<ImageManifest> {
  let manifest: ImageManifest;
  try {
    manifest = JSON.parse(await readFile(join(directory, "manifest.json"), "utf8")) as ImageManifest;
  } catch (cause) {
    throw new ImageBuildError(`no image in ${directory}: run osctl build`, {}, { cause });
  }
  if (manifest.manifestVersion !== MANIFEST_VERSION) {
    throw new ImageBuildError(`the image in ${directory} is of another version of osctl: run osctl build`);
  }
  return manifest;
}
