// System calls for work on the files of a container.
import { getSystemErrorName } from "node:util";
import { lazyLibc } from "@keelson/log/system";
import { UnsupportedError } from "./errors.ts";

const libc = lazyLibc(
  {
    fchdir: { arguments: ["i32"], return: "i32" },
    chroot: { arguments: ["buffer"], return: "i32" },
    close: { arguments: ["i32"], return: "i32" },
    syncfs: { arguments: ["i32"], return: "i32" },
  } as const,
  (reason) => new UnsupportedError(reason),
);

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
