// The stores keep each layer once for all images. Anybody can write a digest into an image, so an image gets a stored
// layer or config without a download only if its own origin has delivered that content before.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pathExists } from "@keelson/host/optional";
import type { ImageReference } from "@keelson/oci";
import { PUSHED_REGISTRY } from "../cluster/sources.ts";
import { sha256 } from "../registry/blob.ts";
import { asStoreError } from "./files.ts";
import type { StoreLayout } from "./layout.ts";

/** Returns the origin of an image: its project if it was pushed into the cluster, and otherwise its repository. */
export function findOrigin({ registry, repository }: ImageReference): string {
  return `${registry}/${registry === PUSHED_REGISTRY ? repository.replace(/\/.*/, "") : repository}`;
}

/** Returns the name of the layer or config that a receipt is for. Returns the name of any other file unchanged. */
export const findSubject = (name: string): string => name.replace(/\.from-[0-9a-f]+$/, "");

/** Empty files that record what one origin has delivered. A download replaces a lost one, so none is fsynced. */
export class Receipts {
  readonly #directory: string;
  readonly #suffix: string;

  constructor(layout: StoreLayout, origin: string) {
    this.#directory = layout.directory("blobs");
    this.#suffix = `.from-${sha256(Buffer.from(origin)).slice(-32)}`;
  }

  /** Reports whether the origin has delivered the layer or config with this file name. */
  has(name: string): Promise<boolean> {
    return pathExists(join(this.#directory, name + this.#suffix));
  }

  /** Records content that came from the origin and has been verified. @throws StoreError */
  async add(name: string): Promise<void> {
    try {
      await writeFile(join(this.#directory, name + this.#suffix), "");
    } catch (error) {
      throw asStoreError(error);
    }
  }
}
