import { RegistryError } from "@keelson/images";
import { CoreError, formatErrorChain } from "@keelson/types";
import { type Deployed, ImageResolver, type ResolvedImage } from "./image-resolver.ts";
import type { ServiceSpec } from "./spec.ts";

const repositoryOf = (image: string): string => image.replace(/(?::[\w.${}-]+)?(?:@.*)?$/, "");

export interface ImagesOptions {
  /** `--image`. */
  readonly image: string | undefined;
  readonly isResolving: boolean;
  /** The cluster's services. */
  readonly existing: readonly Deployed[];
  readonly isOnlyFile: boolean;
  readonly signal: AbortSignal;
}

/** Gives the images of a deploy their digests, so that all replicas, and a rollback, run the same. */
export class Images {
  readonly #options: ImagesOptions;
  readonly #resolver: ImageResolver;
  /** Whether `--image` has replaced one. */
  isReplaced = false;

  constructor(options: ImagesOptions) {
    this.#options = options;
    this.#resolver = new ImageResolver(options.existing, options.signal);
  }

  /** Edits `Image=` of a file, and returns it. */
  async pin(spec: ServiceSpec, service: string): Promise<ResolvedImage | undefined> {
    const { image: override, isResolving, isOnlyFile } = this.#options;
    for (const entry of spec.values("Container", "AutoUpdate")) {
      spec.warn(entry, "has no effect: a new image is a deploy");
      spec.edit(entry, undefined);
    }
    const entry = spec.values("Container", "Image").at(-1);
    // The conversion reports these.
    if (entry === undefined || entry.value.endsWith(".build")) return undefined;
    const imageFile = entry.value.endsWith(".image") ? (spec.findSibling(entry.value)?.text ?? "") : undefined;
    let image = imageFile === undefined ? entry.value : /^\s*Image\s*=\s*(\S+)/m.exec(imageFile)?.[1];
    if (image === undefined || imageFile?.includes("ImageTag") === true) return undefined;
    if (override !== undefined && (isOnlyFile || repositoryOf(image) === repositoryOf(override)))
      [image, this.isReplaced] = [override, true];
    const policy = spec.values("Container", "Pull").at(-1)?.value;
    const isLocal = image.startsWith("localhost/") || policy === "never";
    let imageConfig: ResolvedImage["imageConfig"];
    if (/[%$]/.test(image)) spec.warn(entry, "is resolved by each machine, since it has a variable; see --image");
    else if (isResolving && !isLocal && spec.errors.length === 0) {
      try {
        ({ image, imageConfig } = await this.#resolver.resolve(service, image, {
          keepsTag: policy === "missing" && image !== override,
        }));
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        const remedy =
          error instanceof RegistryError ? "; if only the machines can pull it, use --no-resolve-image" : "";
        return spec.refuse({ ...entry, value: image }, `cannot be resolved: ${formatErrorChain(error)}${remedy}`);
      }
    }
    // A digest never changes, so a restart must not depend on the registry.
    if ((image.includes("@") && !isLocal) || (policy === "missing" && spec.format === "compose"))
      for (const pull of spec.values("Container", "Pull")) spec.edit(pull, undefined);
    spec.edit(entry, image);
    return { image, imageConfig };
  }
}
