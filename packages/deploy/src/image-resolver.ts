import { inspectImage, resolveDigest } from "@keelson/images/internal";
import type { ServiceEntity } from "@keelson/services/client";
import { type Definition, describeConfig } from "@keelson/services/definition";
import { CoreError } from "@keelson/types";
import { memoize } from "./memoize.ts";

/** Compared when the cluster has not reported its own. */
const ARCHITECTURES = ["amd64", "arm64"];

/** What the cluster knows about the image of a service. */
export type Deployed = Pick<ServiceEntity, "name" | "image" | "history" | "architectures" | "archives" | "volumes">;

export type ResolvedImage = Pick<Definition, "imageConfig" | "isImageConfined"> & { image: string };

/**
 * Reports whether a recorded image, such as `docker.io/library/redis:7@sha256:…`, has the name and tag in a file, such
 * as `redis:7`. A name without a registry matches any registry that an admin's client has found for it.
 */
function hasTag(recorded: string, name: string, isConfined: boolean): boolean {
  const spell = (text: string) =>
    text
      .replace(/@.*/, "")
      .replace(/^docker\.io\/library\//, "docker.io/")
      .replace(/:latest$/, "");
  const wanted = spell(name.replace(/^library\//, ""));
  if (/^(?:[^/]*[.:][^/]*|localhost)\//.test(name)) return spell(recorded) === wanted;
  return spell(recorded).replace(isConfined ? /^docker\.io\// : /^[^/]+\//, "") === wanted;
}

/** Asks registries about the images of one deploy, once for each. */
export class ImageResolver {
  readonly #deployed: readonly Deployed[];
  /** @throws RegistryError */
  readonly resolveDigest: (name: string) => Promise<string>;
  readonly #inspect: (image: string) => ReturnType<typeof inspectImage>;

  constructor(deployed: readonly Deployed[], signal: AbortSignal) {
    this.#deployed = deployed;
    const architectures = deployed[0]?.architectures ?? ARCHITECTURES;
    this.resolveDigest = memoize((name) => resolveDigest(name, signal));
    this.#inspect = memoize((image) => inspectImage(image, architectures, signal));
  }

  /**
   * Returns an image with its digest. The digest of a tag changes whenever any architecture is rebuilt, so a service keeps the digest that it has while
   * the cluster's machines would run the same. With `keepsTag` it keeps that digest without a comparison. @throws RegistryError
   */
  async resolve(service: string, name: string, { keepsTag = false } = {}): Promise<ResolvedImage> {
    if (name.includes("@")) return await this.#describe(name).catch(ifUnavailable({ image: name }));
    const { image: recorded, history = [] } = this.#deployed.find((one) => one.name === service) ?? {};
    const isImageConfined = history.findLast((entry) => entry.image === recorded)?.isImageConfined;
    const previous = recorded?.includes("@") && hasTag(recorded, name, isImageConfined === true) ? recorded : undefined;
    if (previous !== undefined && keepsTag) return { ...(await this.resolve(service, previous)), isImageConfined };
    const latest = await this.resolveDigest(name);
    if (previous === undefined || previous === latest) return await this.#describe(latest);
    const { manifests } = await this.#inspect(latest);
    // The registry may have deleted the earlier image.
    const before = await this.#inspect(previous).catch(ifUnavailable(undefined));
    return await this.#describe(
      manifests.length > 0 && before?.manifests.join() === manifests.join() ? previous : latest,
    );
  }

  async #describe(image: string): Promise<ResolvedImage> {
    const known = this.#deployed
      .flatMap(({ history }) => history)
      .find((entry) => entry.image === image && entry.imageConfig);
    if (known !== undefined) return { image, imageConfig: known.imageConfig };
    const { config } = await this.#inspect(image);
    return { image, imageConfig: config && describeConfig(config) };
  }
}

const ifUnavailable =
  <T>(fallback: T) =>
  (error: unknown): T => {
    if (error instanceof CoreError) return fallback;
    throw error;
  };
