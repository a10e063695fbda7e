import {
  eventually,
  freePort,
  type ProcessHandle,
  runProcess,
  startProcess,
  type TempDir,
  tempDir,
} from "@keelson/testkit";
import { expect } from "vitest";
import { PeerNetwork } from "./peer-network.ts";
import { startEtcd } from "./support.ts";

export const SIZE = 3;
const JUMP_CLOCK = { NODE_OPTIONS: `--import=${new URL("./jump-clock.ts", import.meta.url).href}` };

// The small file systems that are filled need a mount namespace.
export const canMount = (await runProcess("unshare", ["-m", "true"]).catch(() => undefined))?.code === 0;
if (!canMount) process.stderr.write("skipped: full disks need unshare -m (Linux, root)\n");

/** A small file system for each member, in a mount namespace that ends with this object. */
class Disks implements AsyncDisposable {
  readonly #holder: ProcessHandle;

  private constructor(holder: ProcessHandle) {
    this.#holder = holder;
  }

  static async mount(dirs: readonly string[]): Promise<Disks> {
    const script =
      'for d; do mkdir "$d" && mount -t tmpfs -o size=64m tmpfs "$d" || exit; done; echo mounted; sleep 1d';
    const holder = startProcess("unshare", ["-m", "sh", "-c", script, "sh", ...dirs]);
    await holder.waitForLine(/mounted/);
    return new Disks(holder);
  }

  /** Command that runs the one after it in the mount namespace. */
  get within(): string[] {
    return ["nsenter", "-m", "-t", String(this.#holder.pid)];
  }

  /** Fills a disk. */
  async fill(dir: string): Promise<void> {
    const { stderr } = await this.#run(`cat /dev/zero > ${dir}/ballast`);
    expect(stderr).toMatch(/no space left/i);
  }

  async free(dir: string): Promise<void> {
    await this.#run(`rm ${dir}/ballast`);
  }

  #run(script: string): ReturnType<typeof runProcess> {
    const [command = "", ...args] = this.within;
    return runProcess(command, [...args, "sh", "-c", script]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#holder[Symbol.asyncDispose]();
  }
}

/** Members as processes that talk to each other through a {@link PeerNetwork}. */
export class FaultyCluster implements AsyncDisposable {
  readonly network = new PeerNetwork();
  readonly endpoints: string[] = [];
  readonly #flags: string[][] = [];
  readonly #processes: ProcessHandle[] = [];
  readonly #dir: TempDir;
  readonly #disks: Disks | undefined;

  private constructor(dir: TempDir, disks: Disks | undefined) {
    this.#dir = dir;
    this.#disks = disks;
  }

  static async start(flags: readonly string[] = []): Promise<FaultyCluster> {
    const dir = await tempDir("faults");
    const disks = canMount ? await Disks.mount(Array.from({ length: SIZE }, (_, i) => dir.join(`m${i}`))) : undefined;
    const cluster = new FaultyCluster(dir, disks);
    const peers: { listen: string; advertise: string }[] = [];
    for (let i = 0; i < SIZE; i++) {
      const port = await freePort();
      peers.push({ listen: `http://127.0.0.1:${port}`, advertise: await cluster.network.add(i, port) });
      cluster.endpoints.push(`http://127.0.0.1:${await freePort()}`);
    }
    const initial = peers.map(({ advertise }, i) => `m${i}=${advertise}`).join(",");
    for (const [i, { listen, advertise }] of peers.entries()) {
      cluster.#flags.push([
        `--name=m${i}`,
        `--data-dir=${cluster.#dir.join(`m${i}`, "data")}`,
        `--listen-client-urls=${cluster.endpoints[i]}`,
        `--advertise-client-urls=${cluster.endpoints[i]}`,
        `--listen-peer-urls=${listen}`,
        `--initial-advertise-peer-urls=${advertise}`,
        `--initial-cluster=${initial}`,
        ...flags,
      ]);
    }
    await Promise.all(peers.map((_, i) => cluster.startMember(i)));
    return cluster;
  }

  async startMember(i: number): Promise<void> {
    const handle = startEtcd(this.#flags[i] as string[], JUMP_CLOCK, undefined, this.#disks?.within);
    this.#processes[i] = handle;
    await handle.waitForLine(/ready to serve client requests/, 60_000);
  }

  signal(i: number, signal: NodeJS.Signals): void {
    this.#processes[i]?.kill(signal);
  }

  async killAndRestart(i: number): Promise<void> {
    this.signal(i, "SIGKILL");
    await this.#processes[i]?.waitForExit();
    await this.startMember(i);
  }

  /** Fills a member's disk, and repeats `write` until the member has stopped. Then frees the disk and restarts the member. */
  async withFullDisk(i: number, write: () => Promise<void>): Promise<void> {
    if (this.#disks === undefined) return;
    const disk = this.#dir.join(`m${i}`);
    await this.#disks.fill(disk);
    // The journal is preallocated, so the member needs new space only after some hundred writes.
    while (this.#processes[i]?.exit === undefined) await write();
    await write();
    expect(await this.#processes[i]?.waitForExit()).toMatchObject({ code: 1 });
    expect(this.#processes[i]?.output()).toMatch(/no space left/i);
    await this.#disks.free(disk);
    await this.startMember(i);
  }

  leader(): Promise<number> {
    const leads = async (url: string) =>
      /^etcd_server_is_leader 1$/m.test(await (await fetch(`${url}/metrics`)).text());
    return eventually(async () => {
      const found = (await Promise.all(this.endpoints.map((url) => leads(url).catch(() => false)))).indexOf(true);
      return found < 0 ? undefined : { found };
    }).then(({ found }) => found);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#processes.map((p) => p[Symbol.asyncDispose]()));
    await this.network[Symbol.asyncDispose]();
    await this.#disks?.[Symbol.asyncDispose]();
    await this.#dir[Symbol.asyncDispose]();
  }
}
