import { LayerError } from "../errors.ts";
import { BLOCK, bytesToText } from "./header.ts";

/** An entry for {@link encodeTar}. The owner is root and the modification time 0. */
export interface WrittenEntry {
  /** Relative path of at most 100 bytes in UTF-8. */
  readonly path: string;
  /** What to create. Hard links and devices cannot be written. */
  readonly kind: "file" | "directory" | "symlink";
  /** Permission bits. Default 0755 for directories and 0644 for files. */
  readonly mode?: number;
  /** Content of a file. */
  readonly content?: Uint8Array;
  /** Target of a symlink, at most 100 bytes in UTF-8. */
  readonly target?: string;
}

/** An entry for {@link encodeTarHeader}. Names have one character for each byte. @internal */
export interface TarHeader {
  readonly name: string;
  readonly kind: "file" | "hardlink" | "symlink" | "directory";
  readonly linkName?: string;
  readonly size?: number;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeSeconds: number;
}

const NAME_BYTES_MAX = 100;
const SIZE_MAX = 8 ** 11;
const TYPES = { file: "0", hardlink: "1", symlink: "2", directory: "5" } as const;
const MODES = { file: 0o644, symlink: 0o777, directory: 0o755 } as const;
const encoder = new TextEncoder();

/**
 * Creates the tar of a layer (POSIX ustar). Equal entries give equal bytes.
 * @throws LayerError the format cannot represent a name or size
 */
export function encodeTar(entries: readonly WrittenEntry[]): Uint8Array {
  const parts = entries.flatMap((entry) => {
    const content = entry.content ?? new Uint8Array();
    return [headerOf(entry, content.length), content, new Uint8Array((BLOCK - (content.length % BLOCK)) % BLOCK)];
  });
  // Two zero blocks end the archive.
  const tar = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 2 * BLOCK));
  let at = 0;
  for (const part of parts) {
    tar.set(part, at);
    at += part.length;
  }
  return tar;
}

function headerOf(entry: WrittenEntry, size: number): Uint8Array {
  const { path, kind, mode = MODES[kind], target = "" } = entry;
  const isAbsolute = path.startsWith("/") || path.split("/").includes("..");
  if (path === "" || isAbsolute) throw new LayerError("bad-name", `${JSON.stringify(path)} is no path in a layer`);
  if (size >= SIZE_MAX) throw new LayerError("limit", `${path} is too large for a tar: ${size} bytes`);
  const toBytes = (text: string) => bytesToText(encoder.encode(checkName(text)));
  const name = toBytes(kind === "directory" ? `${path.replace(/\/$/, "")}/` : path);
  return encodeTarHeader({ name, kind, linkName: toBytes(target), size, mode, uid: 0, gid: 0, mtimeSeconds: 0 });
}

/** Returns the blocks that precede the content of an entry. What ustar cannot hold goes into a pax header. @internal */
export function encodeTarHeader(entry: TarHeader): Uint8Array {
  const { name, linkName = "", size = 0, uid, gid, mtimeSeconds } = entry;
  const records = [
    ...Object.entries({ path: name, linkpath: linkName }).filter(([, text]) => text.length > NAME_BYTES_MAX),
    ...Object.entries({ size, mtime: mtimeSeconds }).filter(([, value]) => !fits(value, 12)),
    ...Object.entries({ uid, gid }).filter(([, value]) => !fits(value, 8)),
  ].map(([key, value]) => formatRecord(` ${key}=${value}\n`));
  const own = encodeBlock(entry, TYPES[entry.kind]);
  if (records.length === 0) return own;
  const pax = textToBytes(records.join(""));
  const blocks = new Uint8Array((Math.ceil(pax.length / BLOCK) + 2) * BLOCK);
  blocks.set(encodeBlock({ ...entry, name: "PaxHeader", linkName: "", size: pax.length }, "x"));
  blocks.set(pax, BLOCK);
  blocks.set(own, blocks.length - BLOCK);
  return blocks;
}

const fits = (value: number, length: number): boolean => value >= 0 && value < 8 ** (length - 1);
const textToBytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0));

/** A record begins with its own length. */
function formatRecord(rest: string): string {
  const digits = String(rest.length + String(rest.length).length).length;
  return `${rest.length + digits}${rest}`;
}

function encodeBlock({ name, linkName = "", size = 0, mode, uid, gid, mtimeSeconds }: TarHeader, type: string) {
  const header = new Uint8Array(BLOCK);
  const text = (offset: number, value: string) => header.set(textToBytes(value.slice(0, NAME_BYTES_MAX)), offset);
  const octal = (offset: number, length: number, value: number) =>
    text(offset, `${(fits(value, length) ? value : 0).toString(8).padStart(length - 1, "0")}\0`);
  text(0, name);
  octal(100, 8, mode & 0o7777);
  octal(108, 8, uid);
  octal(116, 8, gid);
  octal(124, 12, size);
  octal(136, 12, mtimeSeconds);
  text(148, "        ");
  text(156, type);
  text(157, linkName);
  text(257, "ustar\x0000");
  octal(
    148,
    7,
    header.reduce((sum, byte) => sum + byte, 0),
  );
  return header;
}

function checkName(name: string): string {
  if (encoder.encode(name).length <= NAME_BYTES_MAX && !name.includes("\0")) return name;
  throw new LayerError(
    "bad-name",
    `${JSON.stringify(name)} is longer than ${NAME_BYTES_MAX} bytes, or has a zero byte`,
  );
}
