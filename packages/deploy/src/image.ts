import { RegistryError } from "@keelson/images";
import type { PushedImageEntity } from "@keelson/services/client";
import { CoreError, formatErrorChain } from "@keelson/types";
import { PushedImages } from "./image-pushed.ts";
import type { ImagePusher } from "./image-pusher.ts";
import { type Deployed, ImageResolver, type ResolvedImage } from "./image-resolver.ts";
import type { ServiceSpec } from "./spec.ts";

const repositoryOf = (image: string): string => image.replace(/(?::[\w.${}-]+)?(?:@.*)?$/, "");

const findImageName = (spec: ServiceSpec): string | undefined => spec.values("Container", "Image").at(-1)?.value;

/** A service of the deploy. */
interface ImageUser {
  readonly spec: ServiceSpec;
  readonly project: string;
}

export interface ImagesOptions {
  /** `--image`. */
  readonly image: string | undefined;
  readonly isResolving: boolean;
  /** The cluster's services. */
  readonly existing: readonly Deployed[];
  /** Default: nothing is built, and the cluster's pushed images are not used. */
  readonly pusher?: Pick<ImagePusher, "find" | "build" | "identifyLocal">;
  /** In a takeover, returns the image that Docker runs for a service of the Compose file, if it has a container. */
  readonly findRunning?: (service: string, name: string) => Promise<ResolvedImage | undefined>;
  /** `--build`. */
  readonly isBuilding?: boolean;
  readonly isOnlyFile: boolean;
  /** The service that `--service` has named, if it is the only one. Its migration may have the same image. */
  readonly named?: ServiceSpec | undefined;
  readonly signal: AbortSignal;
}

/** Gives the images of a deploy their digests, so that all replicas, and a rollback, run the same. */
export class Images {
  readonly #options: ImagesOptions;
  readonly #resolver: ImageResolver;
  readonly #pushed: PushedImages;
  /** The images that this deploy has taken over or built, by their names in the file. */
  readonly #provided = new Map<string, ResolvedImage>();
  /** The names of the images that have `build`, but are pulled instead. */
  readonly #unbuilt = new Set<string>();
  /** Whether `--image` has replaced one. */
  isReplaced = false;

  constructor(options: ImagesOptions) {
    this.#options = options;
    this.#resolver = new ImageResolver(options.existing, options.signal);
    this.#pushed = new PushedImages(options.pusher);
  }

  /** See `PushedImages.superseded`. */
  get superseded(): PushedImageEntity[] {
    return this.#pushed.superseded;
  }

  /** Takes over or builds the images that are not pulled. Several services may name the same one. @throws CoreError */
  async provide(users: readonly ImageUser[]): Promise<void> {
    const { image: override, isBuilding, findRunning } = this.#options;
    const rebuilt = users.filter(({ spec }) => isBuilding === true && spec.extras.build !== undefined);
    for (const { spec } of users) {
      const name = findImageName(spec);
      if (name === undefined) continue;
      if (override !== undefined && this.#isOverridden(name)) {
        this.#pushed.preferRegistry(override);
        continue;
      }
      if (spec.extras.isAlwaysPulled === true) this.#pushed.preferRegistry(name);
      if (rebuilt.some((other) => findImageName(other.spec) === name)) continue;
      const running = await findRunning?.(spec.stem, name);
      if (running !== undefined) this.#provided.set(name, running);
    }
    for (const user of users) await this.#build(user);
  }

  async #build({ spec, project }: ImageUser): Promise<void> {
    const { pusher, isBuilding } = this.#options;
    const { build } = spec.extras;
    const name = findImageName(spec);
    if (build === undefined || name === undefined || pusher === undefined) return;
    if (this.#provided.has(name) || this.#unbuilt.has(name) || this.#isOverridden(name)) return;
    if (build.mayPull && isBuilding !== true && (await this.#mayExist(name))) this.#unbuilt.add(name);
    else this.#provided.set(name, await pusher.build(project, name, build));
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
    const { image: override, isOnlyFile, named } = this.#options;
    if (override === undefined) return false;
    const isOfNamed = named !== undefined && name === findImageName(named);
    return isOnlyFile || isOfNamed || repositoryOf(name) === repositoryOf(override);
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
    const { image: override, isResolving } = this.#options;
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
    const isUnbuilt = this.#unbuilt.has(image);
    const pushed = this.#provided.get(image) ?? (await this.#pushed.choose(spec, project, image, { isUnbuilt }));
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
