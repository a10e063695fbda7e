import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, rename, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { type RunResult, run } from "@keelson/host/command";
import { defaultCacheDir, findProgram, inheritedAptOptions, resolveMirror } from "@keelson/image-builder";
import { SystemdContainer, type SystemdContainerOptions, systemdContainerProblem } from "@keelson/linux";
import { scaled } from "@keelson/testkit";
import type { MemoryLimit } from "./memory-limit.ts";

export type DebianSuite = "bookworm" | "trixie";

/** Programs that every test machine has. */
const INSTALLED = ["curl", "dbus", "iproute2", "netbase", "openssl", "passwd", "systemd", "systemd-sysv"];
/** Packages in apt's cache, which can be installed without a network: dependencies of ours, programs that the manual installs, and upstream's etcd. */
export const CACHED = [
  "ca-certificates",
  "containernetworking-plugins",
  "crun",
  "dnsmasq-base",
  "etcd-client",
  "etcd-server",
  "haproxy",
  "iptables",
  "keepalived",
  "libatomic1",
  "nftables",
  "openssh-client",
  "podman",
  "procps",
  "restic",
  "rsync",
  "zstd",
];
/** Docker Engine with Compose and buildx, as Debian 13 has them. */
const DOCKER = ["busybox-static", "docker.io", "docker-buildx", "docker-cli", "docker-compose", "openssh-server"];

/** Returns why a clean Debian cannot be booted here, or undefined. */
export function whyNoDebian(): string | undefined {
  return (
    systemdContainerProblem() ?? (findProgram("mmdebstrap") === undefined ? "apt-get install mmdebstrap" : undefined)
  );
}

interface Server {
  readonly name: string;
  readonly netns: string;
  /** A directory for /var/lib/rkt. Containers need one that is not on the overlay of the machine's own files. */
  readonly containers: string;
  /** Makes it a small server. */
  readonly memory?: MemoryLimit | undefined;
  /** A directory for the files that it writes, which are otherwise kept in memory. */
  readonly overlay?: string | undefined;
  /** A directory for /var/lib/docker. With it, the machine runs Docker. */
  readonly docker?: string | undefined;
}

/** Where a small server sees the control group of its memory, which each script has to join. */
const MEMORY_GROUP = "/memory-limit";

/** A clean Debian with systemd as PID 1, by default without a network. What it writes ends with it. */
export class DebianMachine implements AsyncDisposable {
  readonly #options: SystemdContainerOptions;
  readonly #memory: MemoryLimit | undefined;
  #container: SystemdContainer;

  private constructor(container: SystemdContainer, options: SystemdContainerOptions, memory: MemoryLimit | undefined) {
    this.#container = container;
    this.#options = options;
    this.#memory = memory;
  }

  /**
   * Boots a machine that sees the directory `packages` as /packages, and `disk`, which it can write to, as /disk.
   * @param server what it needs to be part of a cluster
   * @param cached packages that it can install without a network
   */
  static async boot(
    suite: DebianSuite,
    packages: string,
    disk?: string,
    server?: Server,
    cached: readonly string[] = CACHED,
  ): Promise<DebianMachine> {
    const options: SystemdContainerOptions = {
      lowerdirs: [await debianRoot(suite, server?.docker === undefined ? [] : DOCKER, cached)],
      hostname: server?.name ?? suite,
      ...(server === undefined ? {} : { netns: server.netns }),
      overlay: server?.overlay,
      arguments: ["fstab=no", "systemd.getty_auto=no"],
      binds: [
        { source: packages, target: "/packages", readOnly: true },
        ...(disk === undefined ? [] : [{ source: disk, target: "/disk" }]),
        ...(server === undefined ? [] : [{ source: server.containers, target: "/var/lib/rkt" }]),
        ...(server?.docker === undefined ? [] : [{ source: server.docker, target: "/var/lib/docker" }]),
        ...(server?.memory === undefined ? [] : [{ source: server.memory.path, target: MEMORY_GROUP }]),
      ],
    };
    const machine = new DebianMachine(await SystemdContainer.start(options), options, server?.memory);
    await machine.#awaitBoot();
    return machine;
  }

  /** The process id of its systemd on the host. */
  get pid(): number {
    return this.#container.pid;
  }

  async cutPower(): Promise<void> {
    await this.#container.kill();
  }

  /** Shuts the machine down in order. */
  async powerOff(): Promise<void> {
    await this.#container.poweroff(scaled(180_000));
  }

  /** Boots the machine after a power cut. It still has its files only if it has an `overlay`. */
  async powerOn(): Promise<void> {
    this.#container = await SystemdContainer.start({ ...this.#options, machineId: this.#container.machineId });
    await this.#awaitBoot();
  }

  async #awaitBoot(): Promise<void> {
    await this.#memory?.add(this.#container.pid);
    await this.#container.waitBoot(scaled(60_000));
    await this.run("ip link set lo up");
  }

  /** Runs a script and returns its output. @throws Error with the output unless it succeeds */
  async run(script: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.attempt(script);
    if (exitCode !== 0)
      throw new Error(`exit code ${exitCode}: ${script}\n${stdout.slice(-4000)}${stderr.slice(-4000)}`);
    return stdout;
  }

  async exec(script: string, options: { timeoutMs?: number } = {}): Promise<RunResult> {
    return await this.attempt(script, options.timeoutMs);
  }

  async logs(): Promise<string> {
    if (!this.#container.isRunning) return "The machine has no power.\n";
    return await this.run("journalctl --lines=20000");
  }

  async attempt(script: string, timeoutMs = scaled(1_200_000)): Promise<RunResult> {
    const limit = `[ ! -d ${MEMORY_GROUP} ] || echo 0 >${MEMORY_GROUP}/cgroup.procs`;
    const command = `${limit}; export DEBIAN_FRONTEND=noninteractive\n${script}`;
    return await this.#container.exec(["bash", "-ec", command], { check: false, timeoutMs });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#container[Symbol.asyncDispose]();
  }
}

/** Returns the root directory of a clean Debian, from the cache or installed by mmdebstrap in about a minute. */
async function debianRoot(suite: DebianSuite, further: readonly string[], cached: readonly string[]): Promise<string> {
  const options = [
    "--mode=root",
    "--variant=apt",
    "--format=directory",
    // The lists of packages, and the cache below.
    "--skip=cleanup/apt",
    `--include=${[...INSTALLED, ...further].join(",")}`,
    // `apt-get purge --autoremove` keeps packages that others recommend or suggest, which would hide what ours leave.
    '--aptopt=APT::Install-Recommends "false"',
    '--aptopt=APT::AutoRemove::RecommendsImportant "false"',
    '--aptopt=APT::AutoRemove::SuggestsImportant "false"',
    ...(await inheritedAptOptions()).map((line) => `--aptopt=${line}`),
    `--customize-hook=chroot "$1" apt-get -q -y --download-only install ${cached.join(" ")}`,
  ];
  const key = createHash("sha256").update(options.join("\n")).digest("hex").slice(0, 8);
  const target = join(defaultCacheDir(), `test-root-${suite}-${key}`);
  if (!existsSync(target)) await installations.getOrInsertComputed(target, () => installRoot(suite, options, target));
  return target;
}

/** By target. The servers of a cluster boot at the same time, and share one root. */
const installations = new Map<string, Promise<void>>();

async function installRoot(suite: DebianSuite, options: readonly string[], target: string): Promise<void> {
  await mkdir(dirname(target), { recursive: true });
  const work = await mkdtemp(`${target}.work-`);
  try {
    const root = join(work, "root");
    await run(["mmdebstrap", ...options, suite, root, await resolveMirror({})], {
      timeoutMs: scaled(500_000),
      ownGroup: true,
    });
    // Another test may have finished first.
    if (!existsSync(target)) await rename(root, target);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}
