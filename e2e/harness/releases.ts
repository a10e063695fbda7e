import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { buildImage, type Flavor, Releases as ReleaseSet, type SourceOptions } from "@keelson/image-builder";
import { type TempDir, tempDir } from "@keelson/testkit";
import { ROOT } from "./tools.ts";

/** How a release differs from the repository's image. */
export interface Variant {
  readonly flavor?: Flavor;
  /** Contents by path in the root file system. Files that begin with `#!` are executable. */
  readonly files?: Readonly<Record<string, string>>;
  /** Script that replaces `init` of the initramfs. */
  readonly initramfsInit?: string;
  readonly kernelArguments?: string;
  /** Files of `osctl extension build`. */
  readonly extensions?: readonly string[];
}

export interface Published {
  readonly version: string;
  readonly commit: string;
  /** Size of the delta from the previous release, if there was one. */
  readonly deltaBytes: number | undefined;
  readonly seconds: number;
}

/** Publishes variants of the image as releases, signed with a key that all of them trust. */
export class Releases implements AsyncDisposable {
  readonly #set: ReleaseSet;
  readonly #work: TempDir;

  private constructor(set: ReleaseSet, work: TempDir) {
    this.#set = set;
    this.#work = work;
  }

  static async create(): Promise<Releases> {
    const work = await tempDir("releases");
    return new Releases(await ReleaseSet.create(work.join("set")), work);
  }

  /** Directory that the update server serves. */
  get root(): string {
    return this.#set.root;
  }

  /** Builds and publishes a version. */
  async publish(version: string, variant: Variant = {}): Promise<Published> {
    return await this.#timed(version, await this.#source(version, variant));
  }

  /** Publishes a version as {@link publish} does, and builds its disk image, to start machines from. */
  async publishWithImage(version: string, variant: Variant = {}): Promise<Published & { readonly image: string }> {
    const source = await this.#source(version, variant);
    const image = this.#work.join(`image-${version}`);
    const { commit } = await buildImage({ ...source, output: image });
    return { ...(await this.#timed(version, { ...source, commit })), image };
  }

  async #timed(version: string, source: SourceOptions & { commit?: string }): Promise<Published> {
    const startedMs = performance.now();
    const published = await this.#set.publish({ ...source, version });
    const seconds = (performance.now() - startedMs) / 1000;
    return { version, commit: published.commit, deltaBytes: published.deltas.at(-1)?.bytes, seconds };
  }

  /** Writes the files of a variant, and returns the options of its build. */
  async #source(version: string, variant: Variant): Promise<SourceOptions> {
    const overlay = this.#work.join(`overlay-${version}`);
    const files = { "usr/share/keelson/release-note": `this is ${version}\n`, ...variant.files };
    for (const [path, content] of Object.entries(files)) {
      await mkdir(dirname(join(overlay, path)), { recursive: true });
      await writeFile(join(overlay, path), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
    }
    const { initramfsInit, kernelArguments } = variant;
    const init = this.#work.join(`init-${version}`);
    if (initramfsInit !== undefined) await writeFile(init, initramfsInit, { mode: 0o755 });
    return {
      repository: ROOT,
      version,
      trust: [this.#set.publicKeyFile],
      overlay,
      extensions: variant.extensions,
      flavor: variant.flavor,
      ...(initramfsInit === undefined ? {} : { initramfsInit: init }),
      ...(kernelArguments === undefined ? {} : { kernelArguments }),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#work[Symbol.asyncDispose]();
  }
}
