import { join } from "node:path";
import { create } from "@bufbuild/protobuf";
import { run } from "@keelson/host/command";
import { readKernelFile } from "@keelson/host/proc";
import * as cri from "@keelson/proto/cri";
import { nanoseconds } from "../core/status.ts";
import { GROUP_FILES, type GroupFiles, groupUsage, networkUsage } from "../core/usage.ts";
import type { Container } from "./container.ts";
import { ENVIRONMENT } from "./context.ts";
import type { Sandbox } from "./sandbox.ts";

/** Age after which the files of a container are counted again. */
const COUNT_AGAIN_MS = 60_000;

interface DiskUsage {
  readonly atMs: number;
  readonly bytes: bigint;
  readonly inodes: bigint;
}

/** Measures sandboxes and containers when somebody asks. Files are counted in the background, for one container at a time. */
export class Stats {
  readonly #mountpoint: string;
  readonly #disks = new WeakMap<Container, DiskUsage>();
  readonly #waiting = new Set<Container>();

  /** @param mountpoint a directory on the file system of the containers */
  constructor(mountpoint: string) {
    this.#mountpoint = mountpoint;
  }

  container(container: Container): cri.ContainerStats {
    const { metadata, labels, annotations } = container.config;
    const { atMs, bytes, inodes } = this.#disk(container);
    const isRunning = container.state === cri.ContainerState.CONTAINER_RUNNING;
    const { cpu, memory, swap } = isRunning
      ? usageOf(container.group)
      : { cpu: undefined, memory: undefined, swap: undefined };
    return create(cri.ContainerStatsSchema, {
      attributes: { id: container.id, metadata, labels, annotations },
      cpu,
      memory,
      swap,
      writableLayer: this.filesystem(atMs, bytes, inodes),
    });
  }

  /** @throws StateError when the sandbox is not ready */
  sandbox(sandbox: Sandbox, containers: readonly Container[]): cri.PodSandboxStats {
    const { metadata, labels, annotations } = sandbox.config;
    const { cpu, memory, process } = usageOf(sandbox.slice);
    const network = networkUsage(readKernelFile(`/proc/${sandbox.pid()}/net/dev`), cpu.timestamp);
    return create(cri.PodSandboxStatsSchema, {
      attributes: { id: sandbox.id, metadata, labels, annotations },
      linux: { cpu, memory, process, network, containers: containers.map((each) => this.container(each)) },
    });
  }

  filesystem(atMs: number, bytes: bigint, inodes: bigint): cri.FilesystemUsage {
    return create(cri.FilesystemUsageSchema, {
      timestamp: nanoseconds(atMs),
      fsId: { mountpoint: this.#mountpoint },
      usedBytes: { value: bytes },
      inodesUsed: { value: inodes },
    });
  }

  #disk(container: Container): DiskUsage {
    const known = this.#disks.get(container);
    if (known === undefined || Date.now() - known.atMs > COUNT_AGAIN_MS) {
      const isIdle = this.#waiting.size === 0;
      this.#waiting.add(container);
      if (isIdle) void this.#count();
    }
    return known ?? { atMs: Date.now(), bytes: 0n, inodes: 0n };
  }

  async #count(): Promise<void> {
    for (const container of this.#waiting) {
      const directory = join(container.directory, "rootfs/upper/");
      const [bytes, inodes] = [await du(directory, "--block-size=1"), await du(directory, "--inodes")];
      this.#disks.set(container, { atMs: Date.now(), bytes, inodes });
      this.#waiting.delete(container);
    }
  }
}

/** Files may vanish while they are counted, and a container may have none. */
async function du(directory: string, unit: string): Promise<bigint> {
  const argv = ["du", "--summarize", "--one-file-system", unit, "--", directory] as const;
  const result = await run(argv, { env: ENVIRONMENT, check: false, timeoutMs: 300_000 }).catch(() => undefined);
  return BigInt(/^\d+/.exec(result?.stdout ?? "")?.[0] ?? 0);
}

function usageOf(group: string): ReturnType<typeof groupUsage> {
  const files = Object.fromEntries(GROUP_FILES.map((name) => [name, readKernelFile(join(group, name))]));
  return groupUsage(files as GroupFiles, nanoseconds(Date.now()));
}
