import { RegistryError } from "@keelson/images";
import { CoreError, formatErrorChain } from "@keelson/types";
import type { ImagePusher } from "./image-pusher.ts";
import { type Deployed, ImageResolver, type ResolvedImage } from "./image-resolver.ts";
import type { ServiceSpec } from "./spec.ts";

const repositoryOf = (image: string): string => image.replace(/(?::[\w.${}-]+)?(?:@.*)?$/, "");

export interface ImagesOptions {
  /** `--image`. */
  readonly image: string | undefined;
  readonly isResolving: boolean;
  /** The cluster's services. */
  readonly existing: readonly Deployed[];
  /** Default: nothing is built, and the cluster's pushed images are not used. */
  readonly pusher?: Pick<ImagePusher, "find" | "build">;
  /** In a takeover, returns the image that Docker runs for a service of the Compose file, if it has the name in the file. */
  readonly findRunning?: (service: string, name: string) => Promise<ResolvedImage | undefined>;
  /** `--build`. */
  readonly isBuilding?: boolean;
  readonly isOnlyFile: boolean;
  readonly signal: AbortSignal;
}

/** Gives the images of a deploy their digests, so that all replicas, and a rollback, run the same. */
export class Images {
  readonly #options: ImagesOptions;
  readonly #resolver: ImageResolver;
  /** The images of `build`, by their names in the file. Those without a value are pulled. */
  readonly #built = new Map<string, ResolvedImage | undefined>();
  /** The images of `findRunning`. */
  readonly #running = new Map<ServiceSpec, ResolvedImage | undefined>();
  /** Whether `--image` has replaced one. */
  isReplaced = false;

  constructor(options: ImagesOptions) {
    this.#options = options;
    this.#resolver = new ImageResolver(options.existing, options.signal);
  }

  /** Builds and pushes the image of a service with `build`, unless it is to be pulled. Other services may name the same image. @throws CoreError */
  async build(spec: ServiceSpec, project: string): Promise<void> {
    const { pusher, isBuilding, findRunning } = this.#options;
    const [{ build }, name] = [spec.extras, spec.values("Container", "Image").at(-1)?.value];
    if (name !== undefined && !this.#isOverridden(name) && !(isBuilding === true && build !== undefined))
      this.#running.set(spec, await findRunning?.(spec.stem, name));
    if (this.#running.get(spec) !== undefined) return;
    if (build === undefined || name === undefined || pusher === undefined) return;
    if (this.#built.has(name) || this.#isOverridden(name)) return;
    const isPulled = build.mayPull && isBuilding !== true && (await this.#mayExist(name));
    this.#built.set(name, isPulled ? undefined : await pusher.build(project, name, build));
  }

  /** A registry that does not answer is no reason to deploy something else. Docker Hub denies access to what does not exist. */
  async #mayExist(name: string): Promise<boolean> {
    if (name.startsWith("localhost/")) return false;
    if (!this.#options.isResolving) return true;
    return await this.#resolver.resolveDigest(name).then(
      () => true,
      (error: unknown) => !(error instanceof RegistryError && ["not-found", "unauthorized"].includes(error.problem)),
    );
  }

  #isOverridden(name: string): boolean {
    const { image: override, isOnlyFile } = this.#options;
    return override !== undefined && (isOnlyFile || repositoryOf(name) === repositoryOf(override));
  }

  /** Edits `Image=` of a file, and returns it. */
  async pin(spec: ServiceSpec, service: string, project: string): Promise<ResolvedImage | undefined> {
    const pinned = await this.#pin(spec, service, project);
    if (pinned === undefined || pinned.isImageConfined === true) return pinned;
    // The file has led to this image, so it does not matter that a credential has chosen the same one.
    const entries = this.#options.existing.flatMap(({ history }) => history);
    const isAlsoConfined = entries.some(({ image, isImageConfined }) => image === pinned.image && isImageConfined);
    return isAlsoConfined ? { ...pinned, isImageConfined: false } : pinned;
  }

  async #pin(spec: ServiceSpec, service: string, project: string): Promise<ResolvedImage | undefined> {
    const { image: override, isResolving, pusher } = this.#options;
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
    if (override !== undefined && this.#isOverridden(image)) [image, this.isReplaced] = [override, true];
    const pushed =
      this.#running.get(spec) ?? (this.#built.has(image) ? this.#built.get(image) : await pusher?.find(project, image));
    if (pushed !== undefined) {
      for (const pull of spec.values("Container", "Pull")) spec.edit(pull, undefined);
      spec.edit(entry, pushed.image);
      return { image: pushed.image, imageConfig: pushed.imageConfig };
    }
    const policy = spec.values("Container", "Pull").at(-1)?.value;
    const isLocal = image.startsWith("localhost/") || policy === "never";
    let resolved: ResolvedImage | undefined;
    if (/[%$]/.test(image)) spec.warn(entry, "is resolved by each machine, since it has a variable; see --image");
    else if (isResolving && !isLocal && spec.errors.length === 0) {
      try {
        const keepsTag = policy === "missing" && image !== override;
        resolved = await this.#resolver.resolve(service, image, { keepsTag });
        image = resolved.image;
      } catch (error) {
        if (!(error instanceof CoreError)) throw error;
        const ofRegistry =
          spec.extras.build === undefined
            ? "; if only the machines can pull it, use --no-resolve-image"
            : "; to build it, use --build";
        const remedy = error instanceof RegistryError ? ofRegistry : "";
        return spec.refuse({ ...entry, value: image }, `cannot be resolved: ${formatErrorChain(error)}${remedy}`);
      }
    }
    // A digest never changes, so a restart must not depend on the registry.
    if ((image.includes("@") && !isLocal) || (policy === "missing" && spec.format === "compose"))
      for (const pull of spec.values("Container", "Pull")) spec.edit(pull, undefined);
    spec.edit(entry, image);
    return resolved ?? { image };
  }
}
