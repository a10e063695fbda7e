// Power cuts on a machine with two ESPs, either of which may vanish, return or turn read-only.
import { fewerIfQuick, Prng } from "@keelson/testkit";
import { describe, expect, it } from "vitest";
import { readEsp } from "../src/apply.ts";
import { Bootlog } from "../src/bootlog.ts";
import { encodeHead } from "../src/core/bootlog.ts";
import { decideBoot } from "../src/core/decide.ts";
import { grubenvFromView } from "../src/core/grubenv.ts";
import { ESP_PATHS } from "../src/core/layout.ts";
import { compareEsps, encodeStamped, readStamp } from "../src/core/mirror.ts";
import { readBootState } from "../src/core/read-state.ts";
import type { EspFs } from "../src/esp-fs.ts";
import { MirroredBootControl } from "../src/mirror/control.ts";
import { MirroredSectors } from "../src/mirror/sectors.ts";
import { PowerCut, type SimEsp, SimSectors } from "../src/testing/index.ts";
import { bootFiles, deployment, espWithOne, whatBoots } from "./fixtures.ts";

const READS = ["list", "read", "space"];
/** Room for five kernels, as on a real ESP. */
const CAPACITY_BYTES = 5 * 5_120 + 64 * 1_024 + 24_000;

interface Disk {
  esp: SimEsp;
  readonly sectors: SimSectors;
  health: "good" | "read-only" | "gone";
  problem?: unknown;
}

class Server {
  readonly disks: readonly Disk[];
  /** The versions whose deployments the root file system has. */
  deployed = new Set([1]);
  /** The number of writes before the power fails. */
  writesLeft = Number.POSITIVE_INFINITY;
  control = this.#open("keelson-1");

  private constructor(disks: readonly Disk[]) {
    this.disks = disks;
  }

  static async create(): Promise<Server> {
    const options = { capacityBytes: CAPACITY_BYTES, stamp: { mirror: "m", epoch: 1, generation: 1 } };
    const disk = async (): Promise<Disk> => ({
      esp: await espWithOne(options),
      sectors: new SimSectors(),
      health: "good",
    });
    return new Server([await disk(), await disk()]);
  }

  get present(): Disk[] {
    return this.disks.filter(({ health }) => health !== "gone");
  }

  /** Returns the disk on which GRUB continues, if the firmware starts the present disk with this index. */
  async choose(first = 0): Promise<Disk> {
    const order = first === 0 ? this.present : this.present.toReversed();
    const read = await Promise.all(order.map(async (disk) => ({ disk, env: await disk.esp.read(ESP_PATHS.grubenv) })));
    return read.sort((a, b) => compareEsps(a.env, b.env))[0]?.disk as Disk;
  }

  /** Does what GRUB, the initramfs and the start of the update agent do. Returns the version that has booted. */
  async boot(first = 0): Promise<number> {
    const { esp, health } = await this.choose(first);
    const listing = await readEsp(esp);
    const state = readBootState(listing);
    // GRUB makes no try that it cannot count.
    const { entry, next } = decideBoot(
      health === "good" ? state : { ...state, grub: { default: state.grub.default } },
      "bios",
    );
    await whatBoots(esp, "bios");
    if (health === "good") {
      await esp.writeAt(ESP_PATHS.grubenv, 0, encodeStamped(grubenvFromView(next.grub), readStamp(listing.grubenv)));
      await esp.sync(ESP_PATHS.grubenv);
    }
    const sectors = new MirroredSectors(this.present.map((disk) => disk.sectors));
    const { head } = await new Bootlog(sectors).read();
    await sectors.writeSector(0, encodeHead({ ...head, next: (head?.next ?? 0) + 1, entry: entry.id, attempt: 1 }));
    this.control = this.#open(entry.id);
    const version = Number.parseInt(entry.version ?? "", 10);
    if (!this.deployed.has(version)) throw new Error(`version ${version} boots, but its deployment is deleted`);
    return version;
  }

  async update(version: number): Promise<void> {
    this.deployed.add(version);
    await this.control.writeTrial(deployment(version));
  }

  /** Deletes the deployments that the update agent would delete. */
  async cleanUp(): Promise<void> {
    const { entries, laggingDeployments = [] } = await this.control.state();
    const needed = [...entries.map((entry) => entry.deployment), ...laggingDeployments];
    this.deployed = new Set([...this.deployed].filter((version) => needed.includes(deployment(version).id)));
  }

  /** Runs `work` until the power fails, and returns whether it has ended before that. */
  async cutAfter(writes: number, random: Prng, work: () => Promise<unknown>): Promise<boolean> {
    this.writesLeft = writes;
    await work().catch((error: unknown) => {
      if (this.writesLeft >= 0) throw error;
    });
    const isComplete = this.writesLeft >= 0;
    this.writesLeft = Number.POSITIVE_INFINITY;
    for (const disk of this.disks) disk.esp = disk.esp.afterCut(random);
    return isComplete;
  }

  #open(entry: string): MirroredBootControl {
    const sectorsOf = (index: number) => ({
      read: async () => await this.#guard(index, "read").sectors.read(),
      writeSector: async (at: number, data: Uint8Array) =>
        await this.#guard(index, "write").sectors.writeSector(at, data),
    });
    const espOf = (index: number) =>
      new Proxy({} as EspFs, {
        get:
          (_, method: keyof EspFs) =>
          async (...given: unknown[]) => {
            const { esp } = this.#guard(index, method);
            return (await Reflect.apply(esp[method], esp, given)) as unknown;
          },
      });
    return new MirroredBootControl({
      mirror: "m",
      cmdline: `keelson.entry=${entry} keelson.loader=grub`,
      bootlog: new Bootlog(new MirroredSectors([0, 1].map(sectorsOf))),
      readBootFiles: bootFiles,
      readImageArguments: async () => [],
      listEsps: async () =>
        this.disks.map((disk, index) => ({ esp: espOf(index), report: async (error) => void (disk.problem = error) })),
    });
  }

  #guard(index: number, method: string): Disk {
    const disk = this.disks[index] as Disk;
    const isWrite = !READS.includes(method);
    if (isWrite) this.writesLeft--;
    if (this.writesLeft < 0) throw new PowerCut("the power was cut");
    if (disk.health === "gone") throw new Error("EIO");
    if (disk.health === "read-only" && isWrite) throw new Error("EROFS");
    return disk;
  }
}

const setHealth = (server: Server, index: number, health: Disk["health"]) => {
  (server.disks[index] as Disk).health = health;
};

async function updateAndBless(server: Server, version: number): Promise<void> {
  await server.update(version);
  expect(await server.boot()).toBe(version);
  await server.control.markGood();
  await server.cleanUp();
}

describe.each([0, 1])("with disk %i", (index) => {
  it.each(["gone", "read-only"] as const)(
    "%s, the machine updates, and that disk catches up when it is back",
    async (health) => {
      const server = await Server.create();
      setHealth(server, index, health);
      for (const version of [2, 3, 4]) await updateAndBless(server, version);
      expect(server.disks.map(({ problem }) => problem !== undefined)).toEqual([index === 0, index === 1]);
      // As long as the outdated ESP can be read, what it would boot is kept.
      expect(server.deployed.has(1)).toBe(health === "read-only");

      setHealth(server, index, "good");
      expect(await server.boot(index)).toBe(4);
      await server.control.reconcile();
      expect(server.disks.map(({ problem }) => problem)).toEqual([undefined, undefined]);
      setHealth(server, 1 - index, "gone");
      expect(await server.boot()).toBe(4);
      await server.control.rollback();
      expect(await server.boot()).toBe(3);
    },
  );

  it("away during a trial that only it knows, it loses against the disk that went on without it", async () => {
    const server = await Server.create();
    setHealth(server, 1 - index, "read-only");
    for (const version of [2, 3, 4]) await server.update(version);
    setHealth(server, index, "gone");
    setHealth(server, 1 - index, "good");
    expect(await server.boot()).toBe(1);
    await server.control.reconcile();
    await server.cleanUp();
    setHealth(server, index, "good");
    expect(await server.boot(index)).toBe(1);
  });
});

it("gives a trial three tries in all if the firmware alternates between the disks", async () => {
  const server = await Server.create();
  await server.update(2);
  expect(await Array.fromAsync([0, 1, 0, 1, 0], (first) => server.boot(first))).toEqual([2, 2, 2, 1, 1]);
  expect((await server.control.state()).rolledBack).toMatchObject({ version: "2.0.0" });
});

it("refuses a change that no ESP can take", async () => {
  const server = await Server.create();
  for (const index of [0, 1]) setHealth(server, index, "read-only");
  await expect(server.update(2)).rejects.toThrow("no ESP of the mirror can be written");
});

const onTrial = async (server: Server) => {
  await server.update(2);
  await server.boot();
};

async function withOutdatedDisk(server: Server): Promise<void> {
  setHealth(server, 0, "read-only");
  for (const version of [2, 3]) await updateAndBless(server, version);
  await server.update(4);
  setHealth(server, 0, "good");
}

it.each<[string, (server: Server) => Promise<unknown>, (server: Server) => Promise<unknown>, number[], number]>([
  ["a trial is written", async () => {}, (server) => server.update(2), [1, 2], 2],
  ["a trial is marked good", onTrial, (server) => server.control.markGood(), [2], 2],
  ["a trial is rolled back", onTrial, (server) => server.control.rollback(), [1, 2], 1],
  ["an outdated disk catches up", withOutdatedDisk, (server) => server.control.reconcile(), [1, 4], 4],
])("each disk boots the old or the new system after a power cut while %s", async (_, prepare, work, allowed, last) => {
  const seen = new Set<number>();
  let alone: number[] = [];
  for (let writes = 0, isComplete = false; !isComplete; writes++) {
    const server = await Server.create();
    await prepare(server);
    isComplete = await server.cutAfter(writes, new Prng(BigInt(writes + 1)), () => work(server));
    alone = await Promise.all(server.disks.map(({ esp }) => whatBoots(esp, "bios")));
    for (const version of alone) seen.add(version);
    // Whichever disk the firmware starts, the same system boots, and then both disks agree.
    const [first, second] = [await server.choose(0), await server.choose(1)];
    expect(await whatBoots(first.esp, "bios")).toBe(await whatBoots(second.esp, "bios"));
    await server.boot(writes % 2);
    await server.control.reconcile();
    const states = await Promise.all(server.disks.map(async ({ esp }) => readBootState(await readEsp(esp))));
    expect(states[0]).toEqual(states[1]);
  }
  expect(alone).toEqual([last, last]);
  expect([...seen].sort((a, b) => a - b)).toEqual(allowed);
});

const SEEDS = Array.from({ length: fewerIfQuick(20) }, (_, i) => i + 1);

it.each(SEEDS)("always boots a complete system with seed %i", async (seed) => {
  const random = new Prng(BigInt(seed));
  const server = await Server.create();
  let version = 1;
  for (let round = 0; round < 14; round++) {
    // One disk is always good, and a disk only fails when the other one is current.
    const [sick, health] = [random.between(0, 1), random.pick(["good", "good", "read-only", "gone"] as const)];
    const work = async () => {
      await server.control.reconcile();
      setHealth(server, sick, health);
      const { bootedIsTrial } = await server.control.state();
      if (bootedIsTrial && random.chance(0.3)) return await server.control.rollback();
      await server.control.markGood();
      await server.cleanUp();
      return await server.update(++version);
    };
    await server.cutAfter(random.chance(0.5) ? random.between(0, 120) : 10_000, random, work);
    if (random.chance(0.5)) setHealth(server, sick, "good");
    expect(await server.boot(random.between(0, 1))).toBeLessThanOrEqual(version);
    await server.control.reconcile();
    for (const index of [0, 1]) setHealth(server, index, "good");
  }
});
