import { mkdtemp } from "node:fs/promises";
import { join } from "node:path";
import type { Services } from "@keelson/cluster";
import { clearPacketFilter } from "@keelson/cluster/container";
import { run } from "@keelson/host/command";
import { findProgram } from "@keelson/image-builder";
import { scaled, type TempDir, tempDir } from "@keelson/testkit";
import { CACHED, DebianMachine, type DebianSuite, whyNoDebian } from "./debian-machine.ts";
import { ClusterFixture } from "./fixture.ts";
import { Containers } from "./hypervisors.ts";
import { blockWith } from "./manual.ts";
import { MemoryLimit } from "./memory-limit.ts";
import { FETCH_BUSYBOX, whyNoRegistry, writeBusybox } from "./registry.ts";
import { ROOT } from "./tools.ts";

/** The packages of a server. */
export const PACKAGES = ["keelson-node", "keelson-etcd", "keelson-tools", "keelson-fleet", "keelson-rkt"];
/** What a shell keeps from one block to the next: directory, variables and functions. */
const SHELL_STATE = "/run/shell-state";

/** The memory of each server. By default, they share all of the host's. */
const SERVER_MIB = process.env["KEELSON_SERVER_MIB"];

/** The machines that the manual means by "each server". */
export const SERVERS = ["m1", "m2", "m3"];

/** Returns why the servers cannot run here, or undefined. */
export function whyNoServers(): string | undefined {
  return whyNoDebian() ?? whyNoRegistry() ?? (findProgram("patchelf") ? undefined : "apt-get install patchelf zstd");
}

/** The Debian servers of the manual, m1 to m5, in a network of their own. Each also has the address 10.0.0.N. */
export class DebianServers extends ClusterFixture<DebianMachine> {
  /** Has the network, and can boot Keelson OS in it. */
  readonly containers: Containers;
  /** A directory that all servers see as /disk. */
  readonly disk: TempDir;
  readonly #limits = new AsyncDisposableStack();

  private constructor(parts: AsyncDisposableStack, containers: Containers, disk: TempDir) {
    super({ parts, commandMs: 1_200_000 });
    parts.use(this.#limits);
    parts.defer(async () => {
      for (const name of this.byName.keys()) await this.destroy(name);
    });
    this.containers = containers;
    this.disk = disk;
  }

  /** Builds the packages and an image for containers. Boots no machine. The machines will reach `services` of the host's loopback. */
  static async create(services?: Services): Promise<DebianServers> {
    await using parts = new AsyncDisposableStack();
    const disk = parts.use(await tempDir("disk"));
    await buildPackages(disk.join("packages"), PACKAGES);
    await writeBusybox(disk.join("busybox.tar"));
    const names = [...SERVERS, "m4", "m5"];
    const containers = parts.use(await Containers.create(names, services));
    for (const name of names) await containers.changeAddress(name, "add", `10.0.0.${name.slice(1)}`, "eth0");
    return new DebianServers(parts.move(), containers, disk);
  }

  /**
   * Boots a clean machine, in place of an earlier one, and installs the packages as the manual says. `packages` is a directory in `disk`.
   * With `storage`, all files of the machine are in that directory of the host. With `hasDocker`, it also runs Docker.
   * `cached` names the packages that it can install without a network.
   */
  async install(
    name: string,
    suite: DebianSuite,
    { hasEtcd = true, packages = "packages", storage = "", hasDocker = false, cached = CACHED } = {},
  ): Promise<void> {
    await this.destroy(name);
    const memory =
      SERVER_MIB === undefined ? undefined : this.#limits.use(await MemoryLimit.create(Number(SERVER_MIB)));
    const makeDirectory = () => mkdtemp(join(storage || this.disk.path, name));
    const server = {
      name,
      memory,
      overlay: memory === undefined && storage === "" ? undefined : await makeDirectory(),
      netns: this.containers.netnsOf(name),
      containers: await makeDirectory(),
      docker: hasDocker ? await makeDirectory() : undefined,
    };
    await clearPacketFilter(server.netns, this.containers.rootfs);
    this.byName.set(name, await DebianMachine.boot(suite, this.disk.join(packages), this.disk.path, server, cached));
    await this.on(name, `ln -s /packages/*.deb .; ${hasEtcd ? "" : "rm keelson-etcd*"}`);
    await this.on(name, blockWith("apt-get install", "start/debian"));
    await this.on(name, `${FETCH_BUSYBOX} /disk/busybox.tar`);
  }

  /** Boots a machine after a power cut. It must have been installed with `storage`. */
  async powerOn(name: string): Promise<void> {
    await clearPacketFilter(this.containers.netnsOf(name), this.containers.rootfs);
    await this.machine(name).powerOn();
  }

  async destroy(name: string): Promise<void> {
    await this.byName.get(name)?.[Symbol.asyncDispose]();
    this.byName.delete(name);
  }

  /** Runs a script in root's home directory, and returns all of its output. @throws Error unless it succeeds */
  override async on(name: string, script: string): Promise<string> {
    return await super.on(name, `cd; exec 2>&1\n${script}`);
  }

  /** Copies a file between the home directories of root. */
  async copy(file: string, from: string, ...to: readonly string[]): Promise<void> {
    await this.on(from, `cp ${file} /disk`);
    for (const name of to) await this.on(name, `cp /disk/${file} .`);
  }

  /** Runs a block of the manual in a root shell of each machine that its first line names, such as `# on m1`. */
  async type(block: string): Promise<void> {
    const where = /^# on (.*)/.exec(block)?.[1];
    if (where === undefined) throw new Error(`the block does not say where it runs: ${block}`);
    for (const name of where.match(/m\d/g) ?? SERVERS) {
      const own = block.replace("name=m1 address=10.0.0.1", `name=${name} address=10.0.0.${name.slice(1)}`);
      const keep = `{ printf 'cd %q\\n' "$PWD"; declare -p name address 2>/dev/null || :; export -p; declare -f; } >${SHELL_STATE}`;
      await this.on(name, `[ ! -e ${SHELL_STATE} ] || . ${SHELL_STATE}\n${own}\n${keep}`);
    }
  }

  /** Forgets the variables of a machine's shell. */
  async logOut(name: string): Promise<void> {
    await this.on(name, `rm -f ${SHELL_STATE}`);
  }
}

/** Builds Debian packages, without compression. */
export async function buildPackages(output: string, names: readonly string[]): Promise<void> {
  await run([process.execPath, "scripts/dist.ts", `--output=${output}`, ...names], {
    cwd: ROOT,
    timeoutMs: scaled(900_000),
    env: { ...process.env, DPKG_DEB_COMPRESSOR_LEVEL: "0", ZSTD_CLEVEL: "1" },
  });
}
