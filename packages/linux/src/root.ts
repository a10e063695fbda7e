// System calls for work on the files of a container.
import { getSystemErrorName } from "node:util";
import { lazyLibc } from "@keelson/log/system";
import { UnsupportedError } from "./errors.ts";

const libc = lazyLibc(
  {
    fchdir: { arguments: ["i32"], return: "i32" },
    chroot: { arguments: ["buffer"], return: "i32" },
    close: { arguments: ["i32"], return: "i32" },
    statx: { arguments: ["i32", "buffer", "i32", "u32", "buffer"], return: "i32" },
    syncfs: { arguments: ["i32"], return: "i32" },
  } as const,
  (reason) => new UnsupportedError(reason),
);

const AT_FDCWD = -100;
const AT_SYMLINK_NOFOLLOW = 0x100;
/** The size of `struct statx`, and the offset of its field `stx_attributes`. */
const STATX = { bytes: 256, attributes: 8 };
const STATX_ATTR_MOUNT_ROOT = 0x2000n;

function check(syscall: string, result: number): void {
  if (result < 0)
    throw Object.assign(new Error(`${syscall} failed: ${getSystemErrorName(-libc().errno())}`), { syscall });
}

/** Makes an open directory the root and the working directory of this process, and closes it. */
export function changeRoot(directory: number): void {
  check("fchdir", libc().fchdir(directory));
  check("chroot", libc().chroot(Buffer.from(".\0")));
  check("close", libc().close(directory));
}

/** Makes everything durable that was written to the file system of an open file. */
export function syncFileSystem(file: number): void {
  check("syncfs", libc().syncfs(file));
}

/** Reports whether something is mounted at an existing path, even if that mount belongs to another namespace. */
export function isMountPoint(path: Buffer): boolean {
  const status = Buffer.alloc(STATX.bytes);
  check("statx", libc().statx(AT_FDCWD, Buffer.concat([path, Buffer.of(0)]), AT_SYMLINK_NOFOLLOW, 0, status));
  return (status.readBigUInt64LE(STATX.attributes) & STATX_ATTR_MOUNT_ROOT) !== 0n;
}
