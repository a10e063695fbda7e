import { existsSync, mkdirSync, readdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { readMountTable } from "@keelson/host/proc";
import { ContainerError, UnsupportedError } from "../errors.ts";

/**
 * Returns the mount point of the cgroup2 hierarchy: `/sys/fs/cgroup`, or `/sys/fs/cgroup/unified` on hybrid machines.
 *
 * @throws UnsupportedError when there is none
 */
export function findCgroup2(): string {
  const found = readMountTable().find(({ type }) => type === "cgroup2");
  if (found !== undefined) return found.mount;
  throw new UnsupportedError(
    "no cgroup2 hierarchy is mounted; mount one with: mount -t cgroup2 cgroup2 /sys/fs/cgroup",
  );
}

/** A cgroup2 directory. */
export class Cgroup {
  readonly path: string;

  constructor(path: string) {
    this.path = path;
  }

  static create(name: string): Cgroup {
    const path = join(findCgroup2(), name);
    mkdirSync(path);
    return new Cgroup(path);
  }

  /** Freezes or thaws all processes of the cgroup and its children, and waits until it is done. */
  async setFrozen(frozen: boolean, timeoutMs = 5000): Promise<void> {
    writeFileSync(join(this.path, "cgroup.freeze"), frozen ? "1" : "0");
    const want = `frozen ${frozen ? 1 : 0}`;
    const deadline = performance.now() + timeoutMs;
    while (!readFileSync(join(this.path, "cgroup.events"), "utf8").split("\n").includes(want)) {
      if (performance.now() > deadline)
        throw new ContainerError(`${this.path} did not become "${want}" within ${timeoutMs} ms`);
      await delay(5);
    }
  }

  /**
   * Thaws the processes without waiting. Frozen processes do not handle SIGKILL, so they must be thawed before a PID namespace can end.
   */
  thaw(): void {
    const freeze = join(this.path, "cgroup.freeze");
    if (existsSync(freeze)) writeFileSync(freeze, "0");
  }

  /** Kills all processes of the cgroup and its children. */
  kill(): void {
    const kill = join(this.path, "cgroup.kill"); // since Linux 5.14
    if (existsSync(kill)) writeFileSync(kill, "1");
    this.thaw();
  }

  /** Kills the remaining processes and removes the cgroup with its children. */
  async remove(timeoutMs = 5000): Promise<void> {
    const deadline = performance.now() + timeoutMs;
    while (existsSync(this.path)) {
      try {
        this.kill();
        removeTree(this.path);
      } catch (cause) {
        // EBUSY until the kernel has released the killed processes.
        if (performance.now() > deadline)
          throw new ContainerError(`the cgroup ${this.path} cannot be removed`, { path: this.path }, { cause });
        await delay(10);
      }
    }
  }
}

/** Removes a cgroup after its children. Its files need not be removed. */
function removeTree(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    if (entry.isDirectory()) removeTree(join(path, entry.name));
  }
  rmdirSync(path);
}
