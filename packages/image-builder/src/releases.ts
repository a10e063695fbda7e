import { link, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { ifMissing } from "@keelson/host/optional";
import { isProcessAlive, readProcessStat } from "@keelson/linux";
import { generateKeys } from "@keelson/ostree";
import type { StreamReleases } from "@keelson/update/release";
import { buildCommit } from "./build.ts";
import { openBuildRepo } from "./build-repo.ts";
import { ImageBuildError } from "./errors.ts";
import { readManifest } from "./manifest.ts";
import type { SourceOptions } from "./prepare.ts";
import { type PublishedRelease, type PublishOptions, publishImage } from "./publish.ts";
import { sourceVersion } from "./source.ts";
import { readStream } from "./streams.ts";

const STREAM = "stable";
/** Default number of deltas: most machines update from the previous version. */
const DELTAS = 1;

/** Options of {@link Releases.publish}. Key and directory are those of the {@link Releases}. */
export type SetPublishOptions = Omit<PublishOptions, "root" | "privateKey" | "stream">;

/**
 * A directory with published versions of the image and their signing key. An update server serves `served/`; `key` is private. Several processes can
 * publish, one at a time.
 */
export class Releases {
  readonly directory: string;
  /** Directory for the update server, with `repo/` and `releases/`. */
  readonly root: string;
  /** Public key in base64, for updated's `keys.trusted` or, as {@link publicKeyFile}, for the option `trust` of an image. */
  readonly publicKey: string;
  readonly #privateKey: string;

  private constructor(directory: string, keys: { readonly publicKey: string; readonly privateKey: string }) {
    this.directory = directory;
    this.root = join(directory, "served");
    this.publicKey = keys.publicKey;
    this.#privateKey = keys.privateKey;
  }

  /** Creates the directory and its keys. @throws when it already has keys */
  static async create(directory: string): Promise<Releases> {
    const path = resolve(directory);
    const keys = generateKeys();
    const releases = new Releases(path, keys);
    await mkdir(releases.root, { recursive: true, mode: 0o700 });
    // An existing key is never overwritten: no machine could verify the versions that it signed.
    await writeFile(join(path, "key"), `${keys.privateKey}\n`, { flag: "wx", mode: 0o600 });
    await writeFile(releases.publicKeyFile, `${keys.publicKey}\n`, { flag: "wx" });
    return releases;
  }

  /** Opens an existing directory. @throws ImageBuildError when it is missing */
  static async open(directory: string): Promise<Releases> {
    const path = resolve(directory);
    const read = async (name: string) => (await readFile(join(path, name), "utf8")).trim();
    try {
      return new Releases(path, { privateKey: await read("key"), publicKey: await read("key.pub") });
    } catch (cause) {
      throw new ImageBuildError(`there is no set of releases in ${path}`, { directory: path }, { cause });
    }
  }

  get publicKeyFile(): string {
    return join(this.directory, "key.pub");
  }

  /** Returns the published versions, oldest first. */
  async list(): Promise<StreamReleases["releases"]> {
    return (await readStream(this.root, STREAM)).releases;
  }

  /** Publishes a version. @throws like {@link publishImage}, and ImageBuildError while another process publishes */
  async publish(options: SetPublishOptions): Promise<PublishedRelease> {
    await using _lock = await this.#lock();
    return await this.#publish(options);
  }

  /** Publishes the current state of the repository. Default version: see {@link nextVersion}. */
  async publishNext(options: SourceOptions): Promise<PublishedRelease> {
    await using _lock = await this.#lock();
    const version = options.version ?? nextVersion(await sourceVersion(options.repository), await this.#versions());
    return await this.#publish({ ...options, version });
  }

  /** Publishes the commit that a built image has deployed. */
  async publishBuilt(imageDirectory: string, options: SourceOptions & { cacheDir: string }): Promise<PublishedRelease> {
    await using _lock = await this.#lock();
    const { version, commit } = await readManifest(imageDirectory);
    await using built = await openBuildRepo(options.cacheDir);
    if (!(await built.has("commit", commit))) await rebuild({ ...options, version }, commit, imageDirectory);
    return await this.#publish({ ...options, version, commit });
  }

  async #publish(options: SetPublishOptions): Promise<PublishedRelease> {
    return await publishImage({
      deltas: DELTAS,
      ...options,
      root: this.root,
      privateKey: this.#privateKey,
      stream: STREAM,
    });
  }

  async #versions(): Promise<string[]> {
    const { releases, retired = [] } = await readStream(this.root, STREAM);
    return [...retired, ...releases].map(({ version }) => version);
  }

  /** Locks the directory, since concurrent publications would overwrite each other's metadata. */
  async #lock(): Promise<AsyncDisposable> {
    const path = join(this.directory, "publishing");
    const own = `${path}.${process.pid}`;
    await writeFile(own, `${process.pid} ${readProcessStat(process.pid)?.startTicks}\n`);
    try {
      for (let tries = 0; ; tries++) {
        // A link is created atomically, so the lock always has its owner.
        const error = await link(own, path).then(
          () => undefined,
          (cause: NodeJS.ErrnoException) => cause,
        );
        if (error === undefined) break;
        if (error.code !== "EEXIST") throw error;
        const text = await readFile(path, "utf8").catch(ifMissing("0"));
        const [owner = 0, startTicks] = text.trim().split(" ").map(Number);
        if (tries > 0 || (owner !== 0 && isProcessAlive(owner, startTicks))) {
          throw new ImageBuildError(`another version is being published (process ${owner}): wait for it`, { owner });
        }
        await rm(path, { force: true });
      }
    } finally {
      await rm(own, { force: true });
    }
    return { [Symbol.asyncDispose]: () => rm(path, { force: true }) };
  }
}

/** Rebuilds the commit when the build repository was removed. Equal inputs give an equal commit. */
async function rebuild(options: SourceOptions, wanted: string, image: string): Promise<void> {
  const { commit } = await buildCommit(options);
  if (commit === wanted) return;
  throw new ImageBuildError(
    `the commit of ${image} no longer exists, and a build creates another one: remove the image`,
    {
      wanted,
      commit,
    },
  );
}

/** Returns the source's version if it is not published yet, else the next one with suffix `.2`, `.3` and so on. */
export function nextVersion(source: string, published: readonly string[]): string {
  let version = source;
  for (let n = 2; published.includes(version); n++) version = `${source}.${n}`;
  return version;
}
