import { createHash } from "node:crypto";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { makeDirectories } from "@keelson/host/files";
import { ignoreMissing } from "@keelson/host/optional";
import { type Digest, digestFileName } from "@keelson/oci";
import { StoreError } from "./errors.ts";

/** Default directory of rkt's images and pods. */
export const STORE_ROOT = "/var/lib/rkt";

const DIRECTORIES = ["layers", "images", "blobs", "names", "claims", "tmp"] as const;

/** Paths of the store. Files are named by their content, so the store needs no index. */
export class StoreLayout {
  readonly root: string;

  constructor(root: string) {
    this.root = root;
  }

  /** Creates the missing directories. @throws StoreError */
  async prepare(): Promise<void> {
    try {
      for (const name of DIRECTORIES) await makeDirectories(join(this.root, name), 0o755);
    } catch (cause) {
      throw new StoreError(`the image store ${this.root} cannot be made`, { root: this.root }, { cause });
    }
  }

  /** Returns the path of a layer's EROFS image. */
  layer(diffId: Digest): string {
    return join(this.root, "layers", layerFileName(diffId));
  }

  /** Returns the path of a manifest or config. */
  blob(digest: Digest): string {
    return join(this.root, "blobs", digestFileName(digest));
  }

  /** Returns the path of an image's record. Its id is the digest of its config. */
  image(id: Digest): string {
    return join(this.root, "images", `${digestFileName(id)}.json`);
  }

  /** Returns the path of a name's record. Names contain slashes, so the file has the name's hash. */
  name(name: string): string {
    return join(this.root, "names", `${createHash("sha256").update(name).digest("hex")}.json`);
  }

  directory(name: (typeof DIRECTORIES)[number]): string {
    return join(this.root, name);
  }

  /** Returns the names of the files in a directory, or none when it is missing. */
  async list(name: (typeof DIRECTORIES)[number]): Promise<string[]> {
    const names: string[] = await readdir(this.directory(name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === "ENOENT") return [];
      throw new StoreError(`the image store ${this.root} cannot be read`, { root: this.root }, { cause: error });
    });
    return names.sort();
  }
}

/** Returns the file name of a layer: `sha256-<hex>.erofs`. */
export function layerFileName(diffId: Digest): string {
  return `${digestFileName(diffId)}.erofs`;
}

/** Returns the size of a file in bytes, or undefined when it is missing. */
export async function fileSize(path: string): Promise<number | undefined> {
  return (await stat(path).catch(ignoreMissing))?.size;
}
