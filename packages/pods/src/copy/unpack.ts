// Writes a tar archive from a sender that is not trusted. It follows no symbolic link below the destination, and never writes into an existing
// file, which may be a hard link to one elsewhere.
import { randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  fchmodSync,
  fchownSync,
  futimesSync,
  lchownSync,
  linkSync,
  lstatSync,
  lutimesSync,
  mkdirSync,
  openSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { LayerError, type TarEntry, TarScanner } from "@keelson/oci";
import { type Placement, placeCopy, splitName } from "./destination.ts";
import { CopyError, explainFailure, fromText, quotePath, toBytes } from "./names.ts";

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

export interface UnpackOptions {
  /** The name of the one file or directory that the archive may contain. See `nameSource`. Default: it may contain anything. */
  readonly source?: string | undefined;
  /** Who owns the files. Default: this process. */
  readonly owner?: Owner | "as-archived" | undefined;
  /**
   * Needed to write into another mount namespace. Linux would replace such a file instead of refusing, and the
   * container would lose its mount.
   */
  readonly isMountPoint?: (path: Buffer) => boolean;
  readonly warn: (message: string) => void;
}

/** Unpacks an archive. Each file appears complete or not at all. Returns the directory into which it has written. @throws CopyError */
export async function unpackFiles(
  input: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  destination: string,
  options: UnpackOptions,
): Promise<Buffer> {
  using writer = new EntryWriter(fromText(destination), options);
  const scanner = new TarScanner(writer);
  try {
    for await (const bytes of input) scanner.push(bytes);
  } catch (error) {
    if (!(error instanceof LayerError)) throw explainFailure("write", writer.path, error);
    throw new CopyError(`the input is not a valid tar archive: ${error.message}`);
  }
  if (!scanner.isAtEnd) throw new CopyError("the archive is incomplete");
  return toBytes(writer.finish());
}

class EntryWriter implements Disposable {
  /** What is being written. */
  path: string;
  readonly #destination: string;
  readonly #source: string | undefined;
  readonly #options: UnpackOptions;
  readonly #draftName = `.fleetctl-cp-${randomBytes(6).toString("hex")}`;
  /** They get their modes and times at the end, since one may be read-only. */
  readonly #directories = new Map<string, TarEntry>();
  #placement: Placement | undefined;
  #draft: Buffer | undefined;
  #file: { readonly fd: number; readonly entry: TarEntry } | undefined;

  constructor(destination: string, options: UnpackOptions) {
    this.path = this.#destination = destination;
    this.#source = options.source === undefined ? undefined : fromText(options.source);
    this.#options = options;
  }

  entry(entry: TarEntry): void {
    const { kind } = entry;
    const parts = this.#split(entry.name, kind);
    if (kind === "char" || kind === "block" || kind === "fifo")
      return this.#options.warn(`${quotePath(entry.name)} is left out, because it is a device or a pipe`);
    // The destination keeps its own mode and owner.
    if (parts.length === 0 && kind === "directory") return;
    if (kind === "directory") return void this.#directories.set((this.path = this.#enter(parts)), entry);
    const directory = this.#enter(parts.slice(0, -1));
    this.path = `${directory.replace(/\/$/, "")}/${parts.at(-1) ?? ""}`;
    const existing = lstatSync(toBytes(this.path), { throwIfNoEntry: false });
    if (parts.length === 0 || existing?.isDirectory())
      throw new CopyError(`cannot replace the directory ${quotePath(this.path)} with a file`);
    if (existing !== undefined && this.#options.isMountPoint?.(toBytes(this.path)))
      throw new CopyError(
        `cannot replace ${quotePath(this.path)}, because it is mounted on its own. Write into it with fleetctl exec, or change your file and deploy it`,
      );
    const draft = (this.#draft = toBytes(`${directory}/${this.#draftName}`));
    if (kind === "file") this.#file = { fd: openSync(draft, "wx", 0o600), entry };
    else if (kind === "hardlink") linkSync(this.#findLinked(entry), draft);
    else {
      symlinkSync(toBytes(entry.linkName), draft);
      this.#setOwner(entry, (uid, gid) => lchownSync(draft, uid, gid));
      lutimesSync(draft, readTime(entry), readTime(entry));
    }
  }

  data(bytes: Uint8Array): void {
    if (this.#file !== undefined) writeFileSync(this.#file.fd, bytes);
  }

  end(): void {
    if (this.#file !== undefined) this.#setAttributes(this.#file.fd, this.#file.entry);
    if (this.#draft !== undefined) renameSync(this.#draft, toBytes(this.path));
    this[Symbol.dispose]();
  }

  /** Completes the directories, and returns the topmost one. */
  finish(): string {
    for (const [path, entry] of [...this.#directories].reverse()) {
      let fd: number | undefined;
      try {
        fd = openSync(toBytes(path), constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
        this.#setAttributes(fd, entry);
      } catch (error) {
        throw explainFailure("write", path, error);
      } finally {
        if (fd !== undefined) closeSync(fd);
      }
    }
    return (this.#placement ?? placeCopy(this.#destination, undefined, "directory")).directory;
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file.fd);
    if (this.#draft !== undefined) rmSync(this.#draft, { force: true });
    this.#file = this.#draft = undefined;
  }

  /** Returns the parts of an entry's path below the directory of the placement. */
  #split(name: string, kind: TarEntry["kind"]): string[] {
    const parts = splitName(name, this.#source);
    this.#placement ??= placeCopy(this.#destination, this.#source, kind);
    return [...this.#placement.top, ...parts];
  }

  /** Creates the directories of a path that are missing, and returns it. @throws CopyError if one is something else, such as a link */
  #enter(parts: readonly string[]): string {
    let path = this.#placement?.directory ?? "";
    for (const part of parts) {
      this.path = path = `${path.replace(/\/$/, "")}/${part}`;
      const found = lstatSync(toBytes(path), { throwIfNoEntry: false });
      if (found === undefined) mkdirSync(toBytes(path), 0o755);
      else if (!found.isDirectory()) {
        const kind = found.isSymbolicLink() ? "symbolic link" : "file";
        throw new CopyError(`cannot replace the ${kind} ${quotePath(path)} with a directory`);
      }
    }
    return path;
  }

  #findLinked({ name, linkName }: TarEntry): Buffer {
    const [parts, own] = [this.#split(linkName, "file"), this.path];
    const path = toBytes(`${this.#enter(parts.slice(0, -1))}/${parts.at(-1) ?? ""}`);
    this.path = own;
    if (lstatSync(path, { throwIfNoEntry: false })?.isFile()) return path;
    throw new CopyError(`the entry ${quotePath(name)} of the archive is a hard link, but not to one of its files`);
  }

  #setAttributes(fd: number, entry: TarEntry): void {
    this.#setOwner(entry, (uid, gid) => fchownSync(fd, uid, gid));
    // No program becomes setuid or setgid.
    fchmodSync(fd, entry.mode & (entry.kind === "directory" ? 0o3777 : 0o777));
    futimesSync(fd, readTime(entry), readTime(entry));
  }

  #setOwner(entry: TarEntry, change: (uid: number, gid: number) => void): void {
    const { owner } = this.#options;
    if (owner === undefined) return;
    const { uid, gid } = owner === "as-archived" ? entry : owner;
    try {
      change(uid, gid);
    } catch (error) {
      // A user namespace has only some IDs, and a network file system may refuse them.
      if (!["EINVAL", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
      this.#options.warn(`${quotePath(entry.name)} cannot get the owner ${uid}:${gid}`);
    }
  }
}

const readTime = ({ mtime }: TarEntry): Date => new Date(mtime.seconds * 1_000);
