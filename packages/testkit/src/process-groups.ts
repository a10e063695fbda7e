// Kills the programs of a test process when that process ends, however it ends.
// Signal handlers are not enough for that, because vitest ends its workers with SIGKILL when a run is stopped.
import { spawn } from "node:child_process";
import type { Writable } from "node:stream";

/** Each line lists the current groups. The input ends when the test process does. */
const WATCHER = 'groups=; while read -r line; do groups=$line; done; for id in $groups; do kill -KILL "-$id"; done';

const groups = new Set<number>();
let watcher: Writable | undefined;

function startWatcher(): Writable {
  // In a session of its own, the watcher survives the Ctrl-C that ends the test.
  const child = spawn("/bin/sh", ["-c", WATCHER], { cwd: "/", stdio: ["pipe", "ignore", "ignore"], detached: true });
  child.unref();
  return child.stdin;
}

function sendGroups(): void {
  watcher ??= startWatcher();
  watcher.write(`${[...groups].join(" ")}\n`);
}

/** Makes sure that a process group is killed when this process ends. */
export function addGroup(id: number): void {
  groups.add(id);
  sendGroups();
}

/** Forgets a group that has ended, since another program may get its id. */
export function removeGroup(id: number): void {
  if (groups.delete(id)) sendGroups();
}
