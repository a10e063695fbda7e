import { closeSync, openSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { fileLocker } from "@keelson/host/file-lock";
import { replaceFileSync } from "@keelson/host/files";
import { loadFfi } from "@keelson/log/system";
import { DirectoryLockedError, UnsupportedError } from "../errors.ts";
import { isLive, readProcessStat } from "../proc.ts";

/** Last word of the file `lock` of an owner that also holds the kernel's lock. Managers of 0.1.0 have only the file. */
const KERNEL = "kernel";

interface Owner {
  readonly pid: number;
  readonly start: string;
  readonly hasKernelLock: boolean;
}

/**
 * Locks a directory for this process. The kernel releases the lock when the process exits, also after a crash.
 *
 * @throws DirectoryLockedError while its owner is running
 */
export function lockDirectory(directory: string): Disposable {
  const path = join(directory, "lock");
  // Never removed: after that, two processes could lock two files of this name.
  const fd = openSync(join(directory, "manager.lock"), "a", 0o600);
  try {
    const isLocked = tryLock(fd);
    const owner = readOwner(path);
    if (!isLocked || (owner !== undefined && !owner.hasKernelLock && isOwnerAlive(owner)))
      throw locked(directory, owner);
    // Names the owner in errors, and keeps managers of 0.1.0 out.
    replaceFileSync(path, `${process.pid} ${startOf(process.pid)} ${KERNEL}`, { mode: 0o600, durable: false });
  } catch (error) {
    closeSync(fd);
    throw error;
  }
  return {
    [Symbol.dispose]() {
      rmSync(path, { force: true });
      closeSync(fd);
    },
  };
}

/** Locks an open file and reports whether no other one has locked it. */
function tryLock(fd: number): boolean {
  const ffi = loadFfi();
  if (ffi === undefined)
    throw new UnsupportedError(
      `this Node.js (${process.version}) has no node:ffi, which the unit manager's lock needs`,
    );
  return fileLocker(ffi)(fd, "exclusive");
}

function locked(directory: string, owner: Owner | undefined): DirectoryLockedError {
  if (owner?.pid === process.pid)
    return new DirectoryLockedError(`${directory} is already managed by this process`, { directory, pid: owner.pid });
  // The file is missing while its owner starts or ends.
  const name = owner === undefined ? "another process" : `process ${owner.pid}`;
  return new DirectoryLockedError(`${directory} is managed by ${name}; stop it first`, { directory, pid: owner?.pid });
}

function readOwner(path: string): Owner | undefined {
  try {
    const [pid = "", start = "", kernel] = readFileSync(path, "utf8").split(" ");
    return { pid: Number(pid), start, hasKernelLock: kernel === KERNEL };
  } catch {
    return undefined;
  }
}

function isOwnerAlive({ pid, start }: Owner): boolean {
  if (!Number.isSafeInteger(pid) || pid < 1 || start !== startOf(pid)) return false;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/** Returns the start time of a running process, which distinguishes processes with the same pid, or "0" when it is unknown. */
function startOf(pid: number): string {
  const stat = process.platform === "linux" ? readProcessStat(pid) : undefined;
  return String(stat !== undefined && isLive(stat) ? stat.startTicks : 0);
}
