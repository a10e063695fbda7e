import { mkdtemp, readFile, rmdir, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** The part of a small server's memory that its kernel keeps for itself. */
const KERNEL_MIB = 64;

/** A control group that has as much memory as a small server without swap. The page cache counts, too. Needs cgroup v1. */
export class MemoryLimit implements AsyncDisposable {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  static async create(serverMib: number): Promise<MemoryLimit> {
    const own = /^\d+:memory:(.*)/m.exec(await readFile("/proc/self/cgroup", "utf8"))?.[1];
    if (own === undefined) throw new Error("a server's memory can only be limited on a host with cgroup v1");
    const path = await mkdtemp(join("/sys/fs/cgroup/memory", own, "server-"));
    await writeFile(join(path, "memory.limit_in_bytes"), `${serverMib - KERNEL_MIB}M`);
    await writeFile(join(path, "memory.swappiness"), "0");
    return new MemoryLimit(path);
  }

  /** Moves a process into the group. The processes that it starts later are in it, too. */
  async add(pid: number): Promise<void> {
    await writeFile(join(this.path, "cgroup.procs"), String(pid));
  }

  /** Removes the group, which must be empty. @throws Error if the kernel has killed one of its processes for lack of memory */
  async [Symbol.asyncDispose](): Promise<void> {
    const kills = /^oom_kill (\d+)/m.exec(await readFile(join(this.path, "memory.oom_control"), "utf8"))?.[1];
    await rmdir(this.path);
    if (kills !== "0") throw new Error(`the server ran out of memory ${kills} times`);
  }
}
