import { basename } from "node:path";
import { RegistryError } from "@keelson/images";
import { resolveDigest } from "@keelson/images/internal";
import { CoreError, formatErrorChain } from "@keelson/types";
import type { ServiceFile } from "./service-file.ts";

const repositoryOf = (image: string): string => image.replace(/(?::[\w.${}-]+)?(?:@.*)?$/, "");

export interface ImagesOptions {
  /** `--image`. */
  readonly image: string | undefined;
  readonly isResolving: boolean;
  readonly isOnlyFile: boolean;
  readonly signal: AbortSignal;
}

/** Gives the images of a deploy their digests, so that all replicas, and a rollback, run the same. */
export class Images {
  readonly #options: ImagesOptions;
  readonly #resolved = new Map<string, Promise<string>>();
  /** Whether `--image` has replaced one. */
  isReplaced = false;

  constructor(options: ImagesOptions) {
    this.#options = options;
  }

  /** Edits `Image=` of a file, and returns it. */
  async pin(file: ServiceFile): Promise<string | undefined> {
    const { image: override, isResolving, isOnlyFile, signal } = this.#options;
    for (const entry of file.values("Container", "AutoUpdate")) {
      file.warn(entry, "has no effect: a new image is a deploy");
      file.edit(entry, undefined);
    }
    const entry = file.values("Container", "Image").at(-1);
    // The conversion reports these.
    if (entry === undefined || entry.value.endsWith(".build")) return undefined;
    const imageFile = entry.value.endsWith(".image")
      ? (file.siblings.find(({ path }) => basename(path) === entry.value)?.text ?? "")
      : undefined;
    let image = imageFile === undefined ? entry.value : /^\s*Image\s*=\s*(\S+)/m.exec(imageFile)?.[1];
    if (image === undefined || imageFile?.includes("ImageTag") === true) return undefined;
    if (override !== undefined && (isOnlyFile || repositoryOf(image) === repositoryOf(override)))
      [image, this.isReplaced] = [override, true];
    const isLocal = image.startsWith("localhost/") || file.values("Container", "Pull").at(-1)?.value === "never";
    if (/[%$]/.test(image)) file.warn(entry, "is resolved by each machine, since it has a variable; see --image");
    else if (isResolving && !isLocal && !image.includes("@") && file.errors.length === 0) {
      try {
        image = await this.#resolved.getOrInsertComputed(image, (name) => resolveDigest(name, signal));
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        const remedy =
          error instanceof RegistryError ? "; if only the machines can pull it, use --no-resolve-image" : "";
        return file.refuse({ ...entry, value: image }, `cannot be resolved: ${formatErrorChain(error)}${remedy}`);
      }
    }
    // A digest never changes, so a restart must not depend on the registry.
    if (image.includes("@") && !isLocal)
      for (const pull of file.values("Container", "Pull")) file.edit(pull, undefined);
    file.edit(entry, image);
    return image;
  }
}
