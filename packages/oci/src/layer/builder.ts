import { encodeDevice } from "../erofs/format.ts";
import { type Attributes, InodeWriter, type Patch } from "../erofs/writer.ts";
import { LayerError } from "../errors.ts";
import { textToBytes } from "../tar/header.ts";
import { type TarEntry, type TarHandler, TarScanner } from "../tar/scanner.ts";
import { writeDirectories } from "./directories.ts";
import { keptXattrs, type LayerLimits, splitPath, whiteoutOf } from "./limits.ts";
import { type DirectoryNode, LayerTree, newDirectory } from "./tree.ts";

/** Statistics of a layer. */
export interface LayerStats {
  /** Number of entries in the tar. */
  readonly entries: number;
  /** Size of all files in bytes, with the holes of sparse ones. */
  readonly contentBytes: number;
  /** Number of extended attributes, devices and AUFS metadata entries that were dropped. */
  readonly dropped: number;
  /** Name of the first device node outside of /dev that was skipped. */
  readonly skippedDevice?: string;
}

/** Result of {@link LayerBuilder.finish}: patches to apply to the bytes that the sink received, and their total size. */
export interface BuiltLayer {
  /** Write them over the bytes that the sink received. Until then the image is not valid. */
  readonly patches: readonly Patch[];
  /** Size of the image in bytes. */
  readonly size: number;
  /** What the layer contained, and what was left out. */
  readonly stats: LayerStats;
}

/**
 * Converts the tar of a layer to an EROFS image in one pass, without a file system. Resolves names within the layer, and rejects those with `..`
 * and invalid whiteouts. Converts whiteouts to those of overlayfs. The same tar always gives the same image.
 */
export class LayerBuilder implements TarHandler {
  readonly #scanner = new TarScanner(this);
  readonly #writer: InodeWriter;
  readonly #tree: LayerTree;
  readonly #limits: Required<LayerLimits>;
  #finishFile: (() => void) | undefined;
  #contentBytes = 0;
  #entries = 0;
  #dropped = 0;
  #sparseBytes = 0;
  #skippedDevice: string | undefined;

  /** @param sink receives the image's bytes in order; they are valid only during the call */
  constructor(sink: (bytes: Uint8Array) => void, limits: LayerLimits = {}) {
    const contentBytesMax = limits.contentBytesMax ?? 64 * 2 ** 30;
    const defaults = {
      entriesMax: 1_000_000,
      contentBytesMax,
      sparseBytesMax: contentBytesMax,
      devices: "skip",
    } as const;
    this.#limits = { ...defaults, ...limits };
    this.#writer = new InodeWriter(sink);
    this.#tree = new LayerTree(this.#limits.entriesMax);
  }

  /** Processes the next bytes of the uncompressed tar. @throws LayerError, after which the builder must not be used */
  push(bytes: Uint8Array): void {
    this.#scanner.push(bytes);
  }

  /** Ends the tar and completes the image. @throws LayerError */
  finish(): BuiltLayer {
    this.#scanner.finish();
    const patches = writeDirectories(this.#writer, this.#tree.root);
    const stats = { entries: this.#entries, contentBytes: this.#contentBytes, dropped: this.#dropped };
    const skippedDevice = this.#skippedDevice;
    return {
      patches,
      size: this.#writer.position,
      stats: skippedDevice === undefined ? stats : { ...stats, skippedDevice },
    };
  }

  entry(entry: TarEntry): void {
    if (++this.#entries > this.#limits.entriesMax) {
      throw new LayerError("limit", `the layer has more than ${this.#limits.entriesMax} entries`);
    }
    this.#countContent(entry);
    this.#finishFile = undefined;
    const path = splitPath(entry.name);
    const name = path.pop();
    if (name === undefined) return this.#root(entry);
    const whiteout = isBookkeeping(path, entry.name) ? undefined : whiteoutOf(name, entry.name);
    if (whiteout === undefined || whiteout.kind === "ignored") {
      this.#dropped++;
      return;
    }
    const parent = this.#tree.directory(path, entry.name);
    if (whiteout.kind === "none") return this.#add(parent, name, entry);
    if (entry.kind === "directory") throw new LayerError("bad-whiteout", "a whiteout that is a directory", entry.name);
    if (whiteout.kind === "opaque") parent.isOpaque = true;
    else this.#hide(parent, whiteout.name);
  }

  data(bytes: Uint8Array): void {
    if (this.#finishFile !== undefined) this.#writer.content(bytes);
  }

  end(): void {
    this.#finishFile?.();
    this.#finishFile = undefined;
  }

  #countContent(entry: TarEntry): void {
    const { contentBytesMax, sparseBytesMax } = this.#limits;
    this.#contentBytes += entry.size;
    if (entry.isSparse) this.#sparseBytes += entry.size;
    if (this.#contentBytes > contentBytesMax) {
      throw new LayerError(
        "limit",
        `the layer's files hold more than the limit of ${contentBytesMax} bytes`,
        entry.name,
      );
    }
    if (this.#sparseBytes > sparseBytesMax) {
      throw new LayerError("limit", `sparse files of more than ${sparseBytesMax} bytes`, entry.name);
    }
  }

  #root(entry: TarEntry): void {
    if (entry.kind !== "directory") throw new LayerError("bad-name", `the root is a ${entry.kind}`, entry.name);
    this.#tree.root.attributes = this.#attributes(entry);
  }

  #hide(parent: DirectoryNode, name: string): void {
    parent.whiteouts.add(name);
    if (parent.whiteouts.size > this.#limits.entriesMax) throw new LayerError("limit", "too many whiteouts");
  }

  #add(parent: DirectoryNode, name: string, entry: TarEntry): void {
    const old = parent.children.get(name);
    if (entry.kind === "directory") {
      if (old?.kind === "directory") old.attributes = this.#attributes(entry);
      else this.#tree.add(parent, name, newDirectory(this.#attributes(entry)));
      return;
    }
    switch (entry.kind) {
      case "file": {
        const attributes = this.#attributes(entry);
        this.#writer.begin();
        this.#finishFile = () => {
          const inode = this.#writer.end("file", attributes);
          this.#tree.add(parent, name, { kind: "leaf", inode });
        };
        return;
      }
      case "symlink":
        return this.#symlink(parent, name, entry);
      case "hardlink": {
        const target = this.#tree.linkTarget(splitPath(entry.linkName, entry.name), entry.name);
        if (target === undefined) return this.#skipDevice(parent, name, entry);
        target.inode.links++;
        this.#tree.add(parent, name, target);
        return;
      }
      case "fifo":
        return this.#special(parent, name, entry, "fifo", 0);
      case "char":
      case "block":
        return this.#device(parent, name, entry, entry.kind);
    }
  }

  #symlink(parent: DirectoryNode, name: string, entry: TarEntry): void {
    // The target is not checked: it is resolved inside the container and never here.
    if (entry.linkName === "") throw new LayerError("bad-link", "a symlink to nothing", entry.name);
    this.#writer.begin();
    this.#writer.content(textToBytes(entry.linkName));
    const inode = this.#writer.end("symlink", { ...this.#attributes(entry), mode: 0o777 });
    this.#tree.add(parent, name, { kind: "leaf", inode, target: entry.linkName });
  }

  #device(parent: DirectoryNode, name: string, entry: TarEntry, kind: "char" | "block"): void {
    const { major, minor } = entry;
    // overlayfs treats this device as a whiteout.
    if (kind === "char" && major === 0 && minor === 0) {
      throw new LayerError("device", "a character device 0:0, which would hide a file of a lower layer", entry.name);
    }
    const { devices } = this.#limits;
    if (devices === "skip" || (devices === "refuse" && isInDev(entry))) return this.#skipDevice(parent, name, entry);
    if (devices === "refuse") {
      throw new LayerError(
        "device",
        `a ${kind} device (${major}:${minor}), which layers must not have here`,
        entry.name,
      );
    }
    if (major > 4095 || minor > 1_048_575) throw new LayerError("device", "a device number out of range", entry.name);
    this.#special(parent, name, entry, kind, encodeDevice(major, minor));
  }

  #skipDevice(parent: DirectoryNode, name: string, entry: TarEntry): void {
    this.#dropped++;
    parent.skipped ??= new Set();
    parent.skipped.add(name);
    if (!isInDev(entry)) this.#skippedDevice ??= entry.name;
  }

  #special(
    parent: DirectoryNode,
    name: string,
    entry: TarEntry,
    kind: "char" | "block" | "fifo",
    device: number,
  ): void {
    const inode = this.#writer.special(kind, this.#attributes(entry), device);
    this.#tree.add(parent, name, { kind: "leaf", inode });
  }

  #attributes(entry: TarEntry): Attributes {
    const xattrs = keptXattrs(entry.xattrs, entry.name);
    this.#dropped += entry.xattrs.size - xattrs.size;
    return { mode: entry.mode, uid: entry.uid, gid: entry.gid, mtime: entry.mtime, xattrs };
  }
}

/** Reports whether an entry is in /dev, which a container has of its own. */
function isInDev(entry: TarEntry): boolean {
  return splitPath(entry.name)[0] === "dev";
}

/** Reports whether the entry is in one of AUFS' metadata directories. @throws LayerError for any other name below a whiteout */
function isBookkeeping(path: readonly string[], of: string): boolean {
  for (const component of path) {
    const whiteout = whiteoutOf(component, of);
    if (whiteout.kind === "ignored") return true;
    if (whiteout.kind !== "none") throw new LayerError("bad-whiteout", "the name goes through a whiteout", of);
  }
  return false;
}
