import { LayerError } from "../errors.ts";
import { BLOCK, bytesToText, type EntryKind, isZeroBlock, parseHeader, type RawHeader } from "./header.ts";
import { parsePax, paxInteger, paxTime, XATTR_KEY } from "./pax.ts";
import { OldSparseMap, SparseContent, type SparseFile, sparseRecords } from "./sparse.ts";

/** An entry with its extended headers applied. Names have one character for each byte and are otherwise unchanged. */
export interface TarEntry {
  readonly kind: EntryKind;
  /** Path as the archive has it: it may be absolute or contain `..`. */
  readonly name: string;
  /** Target of a symlink or hard link, else "". */
  readonly linkName: string;
  /** Permission bits, including setuid, setgid and sticky. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  /** Size of the content in bytes; 0 unless it is a file. */
  readonly size: number;
  /** Whether the file is sparse: its holes are not in the archive, and `data` receives them as zeros. */
  readonly isSparse: boolean;
  /** Modification time, since the Unix epoch. */
  readonly mtime: { readonly seconds: number; readonly nanos: number };
  /** Major number of a device, else 0. */
  readonly major: number;
  /** Minor number of a device, else 0. */
  readonly minor: number;
  /** Extended attributes. Values have one character for each byte. */
  readonly xattrs: ReadonlyMap<string, string>;
  /** Offset of the content in the archive. */
  readonly offset: number;
}

/** Receives the entries of a {@link TarScanner} in order. `data` is called with chunks of any size, which are valid only during the call. */
export interface TarHandler {
  /** Begins an entry. */
  entry(entry: TarEntry): void;
  /** Receives the next part of the entry's content. */
  data(bytes: Uint8Array): void;
  /** Ends the entry. It is called for entries without content, too. */
  end(): void;
}

/** Maximum size of an extended header. */
const EXTENDED_BYTES_MAX = 1024 * 1024;
const GLOBAL_RECORDS_MAX = 64;
/** Linux' PATH_MAX, including the NUL. */
const NAME_BYTES_MAX = 4096;
const UID_MAX = 0xffff_fffe;
const KINDS: Readonly<Record<string, EntryKind>> = {
  "0": "file",
  "\0": "file",
  "7": "file",
  S: "file",
  "1": "hardlink",
  "2": "symlink",
  "3": "char",
  "4": "block",
  "5": "directory",
  "6": "fifo",
};

type Content = "entry" | "pax" | "global" | "long-name" | "long-link" | "skip";

/**
 * Parses a tar from chunks of any size. Supports ustar, GNU long names, pax with path, linkpath, size, uid, gid, mtime and xattrs, and sparse
 * files. Rejects unknown types. Does not check names; `LayerTree` does.
 */
export class TarScanner {
  readonly #handler: TarHandler;
  readonly #block = new Uint8Array(BLOCK);
  #filled = 0;
  #position = 0;
  #content: Content = "skip";
  #left = 0;
  #padding = 0;
  #zeroBlocks = 0;
  #extended: Uint8Array = new Uint8Array(0);
  #extendedFilled = 0;
  readonly #global = new Map<string, string>();
  #pax: Map<string, string> | undefined;
  #longName: string | undefined;
  #longLink: string | undefined;
  #oldSparse: OldSparseMap | undefined;
  #sparse: SparseContent | undefined;

  constructor(handler: TarHandler) {
    this.#handler = handler;
  }

  /** Number of bytes read so far. */
  get position(): number {
    return this.#position;
  }

  /** Processes the next bytes. @throws LayerError, after which the scanner must not be used */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#left > 0) {
        const piece = bytes.subarray(at, at + this.#left);
        at += piece.length;
        this.#position += piece.length;
        this.#left -= piece.length;
        this.#take(piece);
        if (this.#left === 0) this.#endContent();
      } else if (this.#padding > 0) {
        const skipped = Math.min(this.#padding, bytes.length - at);
        at += skipped;
        this.#position += skipped;
        this.#padding -= skipped;
      } else {
        const piece = bytes.subarray(at, at + BLOCK - this.#filled);
        this.#block.set(piece, this.#filled);
        this.#filled += piece.length;
        at += piece.length;
        this.#position += piece.length;
        if (this.#filled === BLOCK) {
          this.#filled = 0;
          this.#header();
        }
      }
    }
  }

  /** Whether the end of the archive was reached. Further bytes are ignored. */
  get isAtEnd(): boolean {
    return this.#zeroBlocks >= 2;
  }

  /** Number of bytes of content and padding that {@link skip} would skip. */
  get skippable(): number {
    return this.#content === "entry" || this.#left === 0 ? this.#left + this.#padding : 0;
  }

  /** Skips the content of the current entry without calling `data`. For seekable archives: the next `push` starts after the content. */
  skip(): void {
    const isContent = this.#left > 0;
    this.#position += this.skippable;
    this.#left = this.#padding = 0;
    this.#sparse = undefined;
    if (isContent) this.#endContent();
  }

  /**
   * Ends the archive. As Go's reader, accepts one without end blocks and without the padding of its last file: `umoci insert` writes those.
   * @throws LayerError it ends within an entry
   */
  finish(): void {
    const isOpen = this.#left > 0 || (this.#filled > 0 && this.#zeroBlocks < 2);
    const isPending = [this.#pax, this.#longName, this.#longLink, this.#oldSparse].some((part) => part !== undefined);
    if (isOpen || isPending) throw new LayerError("truncated", "the tar ends in the middle of an entry");
  }

  #take(piece: Uint8Array): void {
    if (this.#sparse !== undefined) this.#sparse.push(piece);
    else if (this.#content === "entry") this.#handler.data(piece);
    else if (this.#content !== "skip") {
      this.#extended.set(piece, this.#extendedFilled);
      this.#extendedFilled += piece.length;
    }
  }

  #header(): void {
    // Ignore everything after the end of the archive.
    if (this.#zeroBlocks >= 2) return;
    if (this.#oldSparse !== undefined) {
      this.#oldSparse.add(this.#block);
      return this.#endOldSparse(this.#oldSparse);
    }
    if (isZeroBlock(this.#block)) {
      this.#zeroBlocks++;
      return;
    }
    if (this.#zeroBlocks === 1) throw new LayerError("not-a-tar", "an entry follows a lone block of zeros");
    const header = parseHeader(this.#block);
    const extension = extensionOf(header.type);
    if (extension !== undefined) this.#beginExtension(extension, header);
    else if (header.type === "S") this.#endOldSparse(new OldSparseMap(header, this.#block));
    else this.#entry(header, undefined);
  }

  #endOldSparse(map: OldSparseMap): void {
    this.#oldSparse = map.isContinued ? map : undefined;
    if (!map.isContinued) this.#entry(map.header, map.finish());
  }

  #beginExtension(content: Content, header: RawHeader): void {
    const limit = content === "long-name" || content === "long-link" ? NAME_BYTES_MAX : EXTENDED_BYTES_MAX;
    if (header.size > limit) {
      throw new LayerError("limit", `an extended header is ${header.size} bytes long; the limit is ${limit}`);
    }
    this.#extended = new Uint8Array(header.size);
    this.#extendedFilled = 0;
    this.#begin(content, header.size);
  }

  #begin(content: Content, size: number): void {
    this.#content = content;
    this.#left = size;
    this.#padding = (BLOCK - (size % BLOCK)) % BLOCK;
    if (size === 0) this.#endContent();
  }

  #endContent(): void {
    switch (this.#content) {
      case "entry":
        this.#sparse?.finish();
        this.#sparse = undefined;
        this.#handler.end();
        break;
      case "pax":
        this.#pax = parsePax(this.#extended, this.#pax);
        break;
      case "global":
        parsePax(this.#extended, this.#global);
        // Global records are applied to every entry, so a small archive with many of them would take much time.
        if (this.#global.size > GLOBAL_RECORDS_MAX) throw new LayerError("limit", "too many records for all entries");
        break;
      case "long-name":
        this.#longName = cString(this.#extended);
        break;
      case "long-link":
        this.#longLink = cString(this.#extended);
        break;
      case "skip":
        break;
    }
    this.#content = "skip";
  }

  #entry(header: RawHeader, oldSparse: SparseFile | undefined): void {
    const own = this.#pax ?? NO_RECORDS;
    const found = oldSparse ?? (own.size === 0 ? undefined : sparseRecords(own));
    const records = this.#global.size === 0 ? own : new Map([...this.#global, ...own]);
    const name = found?.name ?? records.get("path") ?? this.#longName ?? header.name;
    const linkName = records.get("linkpath") ?? this.#longLink ?? header.linkName;
    this.#pax = this.#longName = this.#longLink = undefined;
    const stored = toEntry(header, records, name, linkName, this.#position);
    const sparse = stored.kind === "file" ? found : undefined;
    this.#handler.entry(sparse === undefined ? stored : { ...stored, size: sparse.size, isSparse: true });
    this.#sparse = sparse === undefined ? undefined : new SparseContent(sparse, (bytes) => this.#handler.data(bytes));
    this.#begin("entry", stored.size);
  }
}

function extensionOf(type: string): Content | undefined {
  switch (type) {
    case "x":
      return "pax";
    case "g":
      return "global";
    case "L":
      return "long-name";
    case "K":
      return "long-link";
    default:
      return undefined;
  }
}

function toEntry(
  header: RawHeader,
  records: ReadonlyMap<string, string>,
  name: string,
  linkName: string,
  offset: number,
): TarEntry {
  // Before POSIX, a directory was stored as a file whose name ends with a slash.
  const isOldDirectory = (header.type === "0" || header.type === "\0") && name.endsWith("/");
  const kind = isOldDirectory ? "directory" : Object.hasOwn(KINDS, header.type) ? KINDS[header.type] : undefined;
  if (kind === undefined)
    throw new LayerError("not-a-tar", `has the unknown type ${JSON.stringify(header.type)}`, name);
  for (const text of [name, linkName]) {
    if (text.length >= NAME_BYTES_MAX) throw new LayerError("limit", `a name is longer than ${NAME_BYTES_MAX} bytes`);
    if (text.includes("\0")) throw new LayerError("bad-name", "a name holds a NUL byte", text);
  }
  const number = (key: string, plain: number) => {
    const value = records.get(key);
    return value === undefined ? plain : paxInteger(key, value);
  };
  const size = number("size", header.size);
  const [uid, gid] = [number("uid", header.uid), number("gid", header.gid)];
  if (uid > UID_MAX || gid > UID_MAX)
    throw new LayerError("bad-attribute", `the owner ${uid}:${gid} is out of range`, name);
  const mtime = records.get("mtime");
  const isLink = kind === "symlink" || kind === "hardlink";
  return {
    kind,
    name,
    linkName: isLink ? linkName : "",
    mode: header.mode,
    uid,
    gid,
    // Other types can have a size, but no content follows, as in GNU tar, libarchive and Go.
    size: kind === "file" ? size : 0,
    isSparse: false,
    mtime: mtime === undefined ? { seconds: header.mtime, nanos: 0 } : paxTime(mtime),
    major: header.major,
    minor: header.minor,
    xattrs: xattrsOf(records),
    offset,
  };
}

const NO_RECORDS: ReadonlyMap<string, string> = new Map();
const NO_XATTRS: ReadonlyMap<string, string> = new Map();

function xattrsOf(records: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  let result: Map<string, string> | undefined;
  for (const [key, value] of records) {
    if (!key.startsWith(XATTR_KEY)) continue;
    result ??= new Map();
    result.set(key.slice(XATTR_KEY.length), value);
  }
  return result ?? NO_XATTRS;
}

function cString(bytes: Uint8Array): string {
  const end = bytes.indexOf(0);
  return bytesToText(end < 0 ? bytes : bytes.subarray(0, end));
}
