import { existsSync, type FSWatcher, mkdirSync, readFileSync, watch } from "node:fs";
import { basename, dirname } from "node:path";

const POLL_MS = 10_000;

/** Waits until the file exists. Creates its directory. @throws the signal's reason */
export async function needReboot(path: string, signal: AbortSignal, pollMs: number = POLL_MS): Promise<void> {
  signal.throwIfAborted();
  mkdirSync(dirname(path), { recursive: true });
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const look = () => {
    if (existsSync(path)) resolve();
  };
  const watcher = tryWatch(dirname(path), (_event, name) => {
    if (name === null || name === basename(path)) look();
  });
  const poll = watcher === undefined ? setInterval(look, pollMs) : undefined;
  const abort = () => reject(signal.reason);
  watcher?.on("error", reject);
  signal.addEventListener("abort", abort, { once: true });
  look(); // the file may have been created before the watch
  try {
    await promise;
  } finally {
    signal.removeEventListener("abort", abort);
    watcher?.close();
    clearInterval(poll);
  }
}

/** Returns undefined when the containers of the machine use all inotify instances or watches of the user. */
function tryWatch(directory: string, listener: (event: string, name: string | null) => void): FSWatcher | undefined {
  try {
    return watch(directory, listener);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code !== "EMFILE" && code !== "ENOSPC") throw error;
    return undefined;
  }
}

/** Returns the version that the reboot is for, from a line `VERSION=…` of the file. */
export function versionIn(path: string): string | undefined {
  try {
    return /^VERSION=([\w.+~-]{1,128})$/m.exec(readFileSync(path, "utf8").slice(0, 4_096))?.[1];
  } catch {
    return undefined;
  }
}
