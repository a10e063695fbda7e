import { existsSync } from "node:fs";
import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { makeDirectories, syncPath, syncTree } from "../../packages/host/src/files.ts";
import { readOptional } from "../../packages/host/src/optional.ts";
import { compareVersions } from "../../packages/image-builder/src/debian-version.ts";
import { tryLock } from "../../packages/ostree/src/repo/lock.ts";
import { sha256 } from "../packaging/sha256.ts";
import { listFiles } from "./files.ts";
import type { SigningKey } from "./signing-key.ts";

const SUMS = "SHA256SUMS";
const SIGNATURE = `${SUMS}.asc`;
const WORK = ".work";
/** A complete and signed stage gets this name. If a run ends while it moves these files, the next run moves the rest. */
const READY = `${WORK}/ready`;

/** Files with a version in their path. Caches and lock files rely on them, so they never change. */
const VERSIONED = /^(?:apt\/pool|archives|images|npm\/[^/]+|sbom)\//;
/** Files that lead to others, in the order in which they are published after all others. */
const ENTRY_POINTS = ["apt/dists/stable/InRelease", "install.sh", "index.html", "VERSION", SUMS, SIGNATURE];

/** The directory that a web server hosts. It stays unchanged while the next release is built in `stage`. */
export class ReleaseDirectory implements AsyncDisposable {
  readonly path: string;
  /** The new files, in the layout of the directory. */
  readonly stage: string;
  /** Room for intermediate files on the same file system. */
  readonly scratch: string;
  readonly #key: SigningKey;
  readonly #lock: Disposable;
  /** The signed checksums of the published files, by path. */
  readonly #published = new Map<string, string>();

  private constructor(path: string, key: SigningKey, lock: Disposable) {
    this.path = path;
    this.stage = join(path, WORK, "stage");
    this.scratch = join(path, WORK, "scratch");
    this.#key = key;
    this.#lock = lock;
  }

  /** Locks the directory, completes an interrupted run, and checks that this key may add this version. */
  static async open(path: string, key: SigningKey, version: string): Promise<ReleaseDirectory> {
    await makeDirectories(path);
    const isEmpty = (await readdir(path)).every((name) => name.startsWith(".") || name === "lost+found");
    if (!isEmpty && ![SIGNATURE, READY].some((name) => existsSync(join(path, name))))
      throw new Error(`${path} is neither empty nor a release directory: choose another --output`);
    const lock = tryLock(join(path, ".lock"), "exclusive");
    if (lock === undefined) throw new Error(`another release is being written to ${path}: wait until it has finished`);
    await using onFailure = new AsyncDisposableStack();
    const directory = onFailure.use(new ReleaseDirectory(path, key, lock));
    await directory.#moveReadyFiles();
    await directory.#readPublished();
    const newest = (await readOptional(join(path, "VERSION")))?.trim() ?? version;
    if (compareVersions(version, newest) < 0)
      throw new Error(
        `${path} already has version ${newest}, so apt would not install ${version}: use a higher --version`,
      );
    for (const folder of [directory.stage, directory.scratch]) await mkdir(folder, { recursive: true });
    await writeFile(join(directory.stage, "VERSION"), `${version}\n`);
    await writeFile(join(directory.stage, "keelson.asc"), key.publicKey);
    onFailure.move();
    return directory;
  }

  /** Returns the checksum of a file with a version in its path: the signed one if it is published, since it then stays as it is. */
  async sumOf(file: string): Promise<string | undefined> {
    const staged = join(this.stage, file);
    return this.#published.get(file) ?? (existsSync(staged) ? await sha256(staged) : undefined);
  }

  /** Removes the files from the stage that an earlier run has already published for this version. */
  async keepPublishedFiles(): Promise<void> {
    for (const file of await listFiles(this.stage)) {
      if (!VERSIONED.test(file) || !this.#published.has(file)) continue;
      if ((await sha256(join(this.stage, file))) !== this.#published.get(file))
        process.stderr.write(
          `release: warning: ${file} is already published and stays as it is. To ship changes, use a new version\n`,
        );
      await rm(join(this.stage, file));
    }
  }

  /** Signs the checksums of the old and new files, and moves the new ones into place. */
  async publish(): Promise<void> {
    const files = await listFiles(this.stage);
    const rebuilt = new Set(files.map(findReplaceablePart).filter(Boolean));
    const sums = new Map([...this.#published].filter(([file]) => !rebuilt.has(findReplaceablePart(file))));
    for (const file of files) sums.set(file, await sha256(join(this.stage, file)));
    await writeFile(
      join(this.stage, SUMS),
      [...sums.keys()]
        .toSorted()
        .map((file) => `${sums.get(file)}  ${file}\n`)
        .join(""),
    );
    await this.#key.sign(join(this.stage, SUMS), join(this.stage, SIGNATURE), "detach-sign");
    await syncTree(this.stage);
    // Only a moment is left, and finishing is better than stopping halfway.
    for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => {});
    await rename(this.stage, join(this.path, READY));
    await syncPath(join(this.path, WORK));
    await this.#moveReadyFiles();
    for (const file of this.#published.keys()) if (!sums.has(file)) await rm(join(this.path, file));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!existsSync(join(this.path, READY))) await rm(join(this.path, WORK), { recursive: true, force: true });
    this.#lock[Symbol.dispose]();
  }

  async #moveReadyFiles(): Promise<void> {
    const files = await listFiles(join(this.path, READY));
    for (const file of files.toSorted((a, b) => ENTRY_POINTS.indexOf(a) - ENTRY_POINTS.indexOf(b))) {
      const target = join(this.path, file);
      await makeDirectories(dirname(target));
      await rename(join(this.path, READY, file), target);
      await syncPath(dirname(target));
    }
    await rm(join(this.path, WORK), { recursive: true, force: true });
  }

  /** Reads the checksums of the last release, so that a file that was changed since then never gets a new signature. */
  async #readPublished(): Promise<void> {
    if (!existsSync(join(this.path, SIGNATURE))) return;
    await this.#key.verify(join(this.path, SUMS), join(this.path, SIGNATURE)).catch((cause: unknown) => {
      throw new Error(
        `${join(this.path, SUMS)} was changed, or signed with another key. Servers trust only the keys of the earlier releases (see --other-key)`,
        { cause },
      );
    });
    for (const [, sum = "", file = ""] of (await readFile(join(this.path, SUMS), "utf8")).matchAll(/^(\w+) {2}(.+)$/gm))
      if (existsSync(join(this.path, file))) this.#published.set(file, sum);
    for (const name of await listFiles(join(this.path, "apt/pool"))) {
      const file = join("apt/pool", name);
      if ((await sha256(join(this.path, file))) !== this.#published.get(file))
        throw new Error(`${join(this.path, file)} was added or changed after the last release: restore or delete it`);
    }
  }
}

/** Returns the part that a file belongs to, if a new build of that part replaces all of its files. */
function findReplaceablePart(file: string): "examples" | "manual" | undefined {
  if (file.startsWith("examples/")) return "examples";
  return /^(?:assets|source)\/|\.html$/.test(file) ? "manual" : undefined;
}
