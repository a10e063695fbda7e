import { fileLocker, type TryLock } from "@keelson/host/file-lock";
import { lazyLibc, loadFfi } from "@keelson/log/system";
import { OstreeRepoError } from "../core/errors.ts";
import type { Xattr } from "../core/objects.ts";

// Node has neither file locks nor extended attributes, so this module calls libc. See xattr(7) and ioctl_iflags(2).
const LINUX_SIGNATURES = {
  ioctl: { arguments: ["i32", "u64", "buffer"], return: "i32" },
  llistxattr: { arguments: ["buffer", "buffer", "u64"], return: "i64" },
  lgetxattr: { arguments: ["buffer", "string", "buffer", "u64"], return: "i64" },
  lsetxattr: { arguments: ["buffer", "string", "buffer", "u64", "i32"], return: "i32" },
} as const;

const linuxCalls = lazyLibc(LINUX_SIGNATURES, (reason) => new OstreeRepoError(`no extended attributes: ${reason}`));

let tryLock: TryLock | undefined;

/** Tries to lock an open file and reports whether it succeeded. Closing the file releases the lock. */
export function tryLockFd(fd: number, kind: "shared" | "exclusive"): boolean {
  if (tryLock === undefined) {
    const ffi = loadFfi();
    if (ffi === undefined)
      throw new OstreeRepoError(`this Node.js (${process.version}) has no node:ffi, which locks need`);
    tryLock = fileLocker(ffi);
  }
  return tryLock(fd, kind);
}

const ENODATA = 61;
const ENOTSUP = 95;
const ERANGE = 34;

function errno(): number {
  return linuxCalls().errno();
}

/** Calls a function with larger and larger buffers until the result fits. Returns undefined if there is no such attribute. */
function readGrowing(what: string, call: (buffer: Buffer) => bigint | number): Buffer | undefined {
  for (let size = 1_024; size <= 1024 * 1024; size *= 8) {
    const buffer = Buffer.alloc(size);
    const length = Number(call(buffer));
    if (length >= 0) return buffer.subarray(0, length);
    const code = errno();
    if (code === ENODATA || code === ENOTSUP) return undefined;
    if (code !== ERANGE) throw new OstreeRepoError(`cannot read extended attributes of ${what}`, { errno: code });
  }
  throw new OstreeRepoError(`extended attributes of ${what} are too large`);
}

/** Returns a path as C's functions need it. It may have names that are not UTF-8. */
function cPath(path: string | Buffer): Buffer {
  return typeof path === "string" ? Buffer.from(`${path}\0`) : Buffer.concat([path, Buffer.of(0)]);
}

/** Returns the extended attributes of a file, sorted by name; does not follow a symlink. Linux only. */
export function readXattrs(file: string | Buffer): Xattr[] {
  const c = linuxCalls();
  const path = cPath(file);
  const what = file.toString();
  const list = readGrowing(what, (buffer) => c.llistxattr(path, buffer, BigInt(buffer.length)));
  if (list === undefined || list.length === 0) return [];
  const names = list.toString("utf8").split("\0").slice(0, -1).sort();
  const xattrs: Xattr[] = [];
  for (const name of names) {
    const value = readGrowing(what, (buffer) => c.lgetxattr(path, name, buffer, BigInt(buffer.length)));
    // Upstream ignores attributes with an empty value.
    if (value !== undefined && value.length > 0) xattrs.push({ name, value: new Uint8Array(value) });
  }
  return xattrs;
}

/** Sets extended attributes and keeps others. Linux only. */
export function writeXattrs(file: string | Buffer, xattrs: readonly Xattr[]): void {
  if (xattrs.length === 0) return;
  const c = linuxCalls();
  const path = cPath(file);
  for (const { name, value } of xattrs) {
    if (c.lsetxattr(path, name, Buffer.from(value), BigInt(value.length), 0) !== 0) {
      throw new OstreeRepoError(`cannot set ${name} of ${file.toString()}`, { errno: errno() });
    }
  }
}

const FS_IOC_GETFLAGS = 0x80086601n;
const FS_IOC_SETFLAGS = 0x40086602n;
const FS_IMMUTABLE_FL = 0x10;
const FS_APPEND_FL = 0x20;

/** Removes the flags of `chattr +i` and `chattr +a` from an open file or directory. Linux only. */
export function clearImmutableFd(fd: number): void {
  const c = linuxCalls();
  const flags = Buffer.alloc(8);
  // Not every file system has flags.
  if (c.ioctl(fd, FS_IOC_GETFLAGS, flags) !== 0) return;
  const before = flags.readUInt32LE(0);
  const after = before & ~(FS_IMMUTABLE_FL | FS_APPEND_FL);
  if (after === before) return;
  flags.writeUInt32LE(after >>> 0, 0);
  c.ioctl(fd, FS_IOC_SETFLAGS, flags);
}
